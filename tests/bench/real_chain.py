"""Compares the simulator's chain of built-in clients with real services, under four faults and both ways to commit.

    python -m tests.bench.real_chain [FAULT ...]

They agree if both lose records or neither does, the same for repeats, and the longest waits are within 2 s or a tenth.
Each case takes about 50 s. The command fails unless all agree.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.bench import parcel_services

from fencepost.base.trace.events import RecordConsumed
from fencepost.base.trace.selection import select
from fencepost.scenario import make_plan, run_in_simulation

SETTLED = 7 * parcel_services.RATE
"""Earlier records wait for the services to start."""
TOPIC = {"replicas": [["b1", "b2", "b3"]], "config": {"min.insync.replicas": 2}}
REJECTED = {"fail": "brokers", "apis": ["Produce"], "error": "NOT_ENOUGH_REPLICAS", "clients": ["router"]}
FAULTS = {
    "writes-fail-then-crash": [{"at": "8s", **REJECTED, "for": "11s"}, {"at": "18s", "kill": "router", "for": "2s"}],
    "crash": [{"at": "13500ms", "kill": "router", "for": "2s"}],
    "pause": [{"at": "13500ms", "pause": "router", "for": "9s"}],
    "leader-crash": [{"at": "13500ms", "kill": "b1", "for": "15s"}],
}


def scenario(clients: dict, fault: str) -> dict:
    config = {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
    topics = {"scans": TOPIC, "events": TOPIC, "__consumer_offsets": TOPIC}  # b1 is always the coordinator, too
    cluster = {"brokers": 3, "controllers": 1, "config": config, "topics": topics}
    steps = FAULTS[fault]
    return {"lab": "v2", "name": "parcels", "duration": "40s", "cluster": cluster, "clients": clients, "steps": steps}


def modeled(fault: str, commit: str) -> tuple[bool, bool, float]:
    """Return whether records are lost, whether the tracker gets one twice, and the longest wait."""
    member = {"library": "librdkafka", "config": parcel_services.MEMBER}
    load = {"rate": f"{parcel_services.RATE}/s", "count": parcel_services.COUNT}
    clients = {
        "gateway": {"produce": "scans", "library": "librdkafka", **load},
        "router": {"consume": "scans", "to": "events", **member, **({} if commit == "auto" else {"commit": commit})},
        "tracker": {"consume": "events", "group": "tracker", **member},
    }
    expect = [
        {"finally": "copied-at-least-once"},
        {"always": "delay(gateway -> group:tracker) < 60s", "between": ["7s", "end"]},
    ]
    run = run_in_simulation(make_plan({**scenario(clients, fault), "expect": expect}), 1, "")
    kept, tracked = run.result.checks[:2]
    reads = (read.event for read in select(run.trace, RecordConsumed) if read.node == "tracker")
    origins = [read.value.partition("@")[0] for read in reads]
    return kept.violation_count > 0, len(set(origins)) < len(origins), tracked.margin.figure


def real(fault: str, commit: str, folder: Path) -> tuple[bool, bool, float]:
    """Return the same from the services' own logs."""
    roles = {"gateway": [], "router": [commit], "tracker": []}
    command = [sys.executable, parcel_services.__file__]
    clients = {role: {"run": [*command, role, str(folder / role), *more]} for role, more in roles.items()}
    (folder / "parcels.yaml").write_text(json.dumps(scenario(clients, fault)))
    run = [sys.executable, "-m", "fencepost", "run", "parcels.yaml", "--allow-exec", "--no-report"]
    done = subprocess.run(run, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr

    def times(role: str) -> list[tuple[int, float]]:
        rows = map(str.split, (folder / role).read_text().splitlines())
        return [(int(number), float(time_s)) for number, time_s in rows]

    sent, tracked = dict(times("gateway")), times("tracker")
    first = dict(reversed(tracked))
    longest_s = max(first[number] - sent[number] for number in first if number >= SETTLED)
    return len(first) < len(sent), len(first) < len(tracked), longest_s


def agrees(fault: str, commit: str) -> bool:
    with TemporaryDirectory() as folder:
        results = {"model": modeled(fault, commit), "real": real(fault, commit, Path(folder))}
    for name, (has_lost, has_repeated, longest_s) in results.items():
        print(f"{fault:24}{commit:7}{name:7}lost={has_lost!s:7}repeated={has_repeated!s:7}{longest_s:5.1f} s")
    (*model_harms, model_s), (*real_harms, real_s) = results.values()
    return model_harms == real_harms and abs(real_s - model_s) <= max(2, model_s / 10)


if __name__ == "__main__":
    cases = [agrees(fault, commit) for fault in sys.argv[1:] or FAULTS for commit in ("auto", "after")]
    print(f"{sum(cases)} of {len(cases)} agree")
    sys.exit(not all(cases))
