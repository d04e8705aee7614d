"""The commands and scenario files on which releases are compared."""

from dataclasses import dataclass
from random import Random

import yaml
from tests.analysis.outages import test_reference
from tests.parity.schedules import generator

SCENARIO_FILE = "scenario.yaml"

DEGRADATIONS = (
    {"slow": "b1", "latency": "100ms"},
    {"slow": "b1", "latency": "500ms"},
    {"slow": "p -> brokers", "latency": "1200ms"},
    {"slow": "brokers -> r", "latency": "800ms"},
    {"drop": "p -> brokers", "rate": "20%"},
    {"drop": "b2 -> b1", "rate": "10%"},
)


@dataclass(frozen=True)
class Use:
    name: str
    scenario: str
    options: tuple[str, ...] = ()

    @property
    def arguments(self):
        return ["run", SCENARIO_FILE, "--report", "saved", *self.options]


def recovering(seed):
    """One or two faults that end, on a cluster with a producer and a consumer."""
    document = test_reference.generate(seed).document
    del document["measure"]
    return document


def degraded(seed):
    """A cluster that stays slow or lossy until the end."""
    return recovering(seed) | {"steps": [{"at": "3s", "optional": True, **Random(seed).choice(DEGRADATIONS)}]}


def overlapping(seed):
    """Overlapping faults and an operator's step, on a cluster with three producers."""
    return generator.generate(seed)


def with_distant_limits(document, *, should_fail=False):
    """Return the scenario as YAML, with limits that a small change of timing cannot cross."""
    conditions = []
    for name, client in document["clients"].items():
        conditions.append(f"delay({name}) < 10m")
        if "produce" in client:
            conditions += [f"outage({name}) < 10m", f"failed({name}) < 100000"]
            if should_fail:
                conditions.append(f"acked({name}) > 100000")
    checks = [{"finally": condition} for condition in conditions]
    return yaml.safe_dump(document | {"expect": checks}, sort_keys=False)


def scenario_uses(count):
    generators = (degraded, recovering, degraded, recovering, overlapping)
    for seed in range(count):
        generate = generators[seed % len(generators)]
        scenario = with_distant_limits(generate(seed), should_fail=seed % 7 == 6)
        output = ("--json",) if seed % 4 == 3 else ()
        yield Use(f"{generate.__name__}-{seed}", scenario, ("--seed", str(seed), *output))


def sweep_uses():
    document = {
        "lab": "v2",
        "name": "sweep",
        "duration": "12s",
        "cluster": {"controllers": 1, "topics": {"t": {"replicas": [["b1", "b2", "b3"]]}}},
        "clients": {"p": {"produce": "t", "rate": "5/s", "acks": "all"}, "r": {"consume": "t"}},
    }
    slow_followers = {"at": "2s", "slow": "b1 -> followers(t-0)", "latency": "400ms"}
    crash = {"at": "4s", "kill": "b1", "for": "3s"}
    sweeps = {
        "slow": ([slow_followers], "--vary latency=50ms,400ms,2s"),
        "loss": ([slow_followers | {"for": "3s"}, crash], "--vary acks=1,all --vary latency=100ms,800ms"),
        "failover": ([crash], "--vary for=2s,5s"),
        "seeds": ([crash], "--seeds 2 --vary acks=1,all"),
    }
    for name, (steps, options) in sweeps.items():
        scenario = with_distant_limits(document | {"steps": steps})
        for output in ("csv", "json"):
            yield Use(f"sweep-{name}-{output}", scenario, (*options.split(), "--jobs", "1", f"--{output}"))
