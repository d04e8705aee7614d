"""Generates schedules with classic, KIP-848 and share groups and transactional copiers.

Starting JVMs is most of the cost of a recording, so one schedule has many independent cases. Each has its own topic,
producer and group, and one disturbance that is aimed at a transition. All cases share one fault of the broker that
coordinates them. Producers finish early, so that every group has settled when the run ends.
"""

from __future__ import annotations

import re
from random import Random

import yaml

CASES = 20
RATE = 4
"""Records per second of each producer."""

_PRODUCING_S, _DURATION_S = 22, 44
_KINDS = ("classic", "consumer", "share", "share", "copier")
_CASE_NAME = re.compile(rf"({'|'.join(_KINDS)})-\d+")
_MOMENTS_S = {"start-up": 2, "first-commit": 7, "steady": 13}
_INTERNAL = {"replicas": [["b2", "b1"]], "config": {"cleanup.policy": "compact", "min.insync.replicas": 1}}
_CONFIG = {
    "auto.create.topics.enable": False,
    "broker.heartbeat.interval.ms": 1000,
    "broker.session.timeout.ms": 4000,
    "group.consumer.min.session.timeout.ms": 10000,
    "group.consumer.session.timeout.ms": 10000,
    "group.share.min.session.timeout.ms": 10000,
    "group.share.session.timeout.ms": 10000,
    "group.share.record.lock.duration.ms": 15000,
    "offsets.topic.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
}


def generate_group_cases(seed):
    """Return the scenario of a seed. Seeds take turns to leave the coordinators alone, kill them and pause them."""
    rng = Random(f"groups/{seed}")
    topics = dict.fromkeys(("__consumer_offsets", "__transaction_state", "__share_group_state"), _INTERNAL)
    clients, steps = {}, []
    if verb := ("pause", None, "kill")[seed % 3]:
        steps.append({"id": "coordinators", "at": f"{rng.choice((10, 16))}s", verb: "b2", "for": "8s"})
    for number in range(CASES):
        case = _Case(rng, _KINDS[number % len(_KINDS)], number)
        topics |= case.topics
        clients |= case.clients
        steps += case.steps
    return {
        "lab": "v2",
        "name": f"groups-{seed:03}",
        "duration": f"{_DURATION_S}s",
        "cluster": {"brokers": 2, "controllers": 1, "config": dict(_CONFIG), "topics": topics},
        "clients": clients,
        "steps": [{**step, "optional": True} for step in steps],
    }


def only_cases(scenario, groups):
    """Return a generated scenario without the cases of other groups. A written scenario is returned whole."""

    def is_kept(name):
        case = _CASE_NAME.match(name)
        return case is None or case[0] in groups

    topics = {name: topic for name, topic in scenario["cluster"]["topics"].items() if is_kept(name)}
    return {
        **scenario,
        "cluster": {**scenario["cluster"], "topics": topics},
        "clients": {name: client for name, client in scenario["clients"].items() if is_kept(name)},
        "steps": [step for step in scenario["steps"] if is_kept(step["id"])],
    }


def copies_of(scenario, group, count):
    """Return a scenario with independent copies of one generated case, which show how much its outcome varies."""
    text, kind = yaml.safe_dump(only_cases(scenario, [group]), sort_keys=False), group.partition("-")[0]
    copies = [yaml.safe_load(text.replace(group, f"{kind}-{number}")) for number in range(count)]
    topics = {name: topic for copy in copies for name, topic in copy["cluster"]["topics"].items()}
    return {
        **scenario,
        "name": f"{scenario['name']}-{group}",
        "cluster": {**scenario["cluster"], "topics": topics},
        "clients": {name: client for copy in copies for name, client in copy["clients"].items()},
        "steps": list({step["id"]: step for copy in copies for step in copy["steps"]}.values()),
    }


class _Case:
    """The topics, clients and steps of one group. All names begin with the group's."""

    def __init__(self, rng, kind, number):
        self._rng, self._kind = rng, kind
        self._name = name = f"{kind}-{number}"
        self._layout = {"replicas": [["b1"]] * rng.choice((1, 2))}
        self._reset = rng.choice(("earliest", "latest"))
        self._first = name if kind == "copier" else f"{name}-a"
        self.topics, self.steps = {name: self._layout}, []
        self.clients = {f"{name}-p": {"produce": name, "rate": f"{RATE}/s", "count": RATE * _PRODUCING_S}}
        self.clients[self._first] = self._member()
        if kind == "share" and self._reset == "earliest":
            self._step(1, config={"group": name, "set": {"share.auto.offset.reset": "earliest"}})
        disturbances = [self._restart, self._crash, self._freeze]
        if kind != "copier":
            disturbances += [self._crash_in_rebalance, self._recreate_topic, self._quota]
        rng.choice(disturbances)(rng.choice(list(_MOMENTS_S.values())))

    def _member(self):
        name = self._name
        if self._kind == "share":
            return {"consume": name, "share-group": name}
        if self._kind == "copier":
            self.topics[f"{name}-out"] = self._layout
            config = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 1000, "transaction.timeout.ms": 10_000}
            return {"transact": name, "to": f"{name}-out", "rate": "1/s", "config": config}
        config = {"group.protocol": self._kind, "auto.offset.reset": self._reset}
        if self._kind == "classic":
            config |= {"session.timeout.ms": 6000, "heartbeat.interval.ms": 1000}
        return {"consume": name, "group": name, "commit": "after", "config": config}

    def _step(self, at_s, **action):
        self.steps.append({"id": f"{self._name}-step-{len(self.steps)}", "at": f"{at_s}s", **action})

    def _restart(self, at_s):
        self._step(at_s, **{"stop": self._first, "for": "6s"})

    def _crash(self, at_s):
        self._step(at_s, **{"kill": self._first, "for": "6s"})

    def _freeze(self, at_s):
        self._step(at_s, **{"pause": self._first, "for": "13s"})

    def _crash_in_rebalance(self, at_s):
        self.clients[f"{self._name}-b"] = {**self._member(), "starts": f"{at_s}s"}
        self._step(at_s + 1, kill=self._first)

    def _recreate_topic(self, at_s):
        """Refill the topic with a step, because a running producer's recovery would dominate the outcome."""
        self.clients[f"{self._name}-p"]["count"] = RATE * (at_s + 2)
        self._step(at_s + 4, **{"delete-topic": self._name})
        self._step(at_s + 7, **{"create-topic": {"topic": self._name, **self._layout}})
        self._step(at_s + 10, produce={"topic": self._name, "count": 12})

    def _quota(self, at_s):
        self.clients[f"{self._name}-p"]["size"] = "1KB"
        self._step(at_s, quota={"client": self._first, "consumer-byte-rate": "2KB/s"})
