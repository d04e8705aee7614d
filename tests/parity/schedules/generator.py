"""Generates fault schedules that run both in the simulator and on Apache Kafka.

Steps fire at fixed times and name their brokers, and replicas are placed explicitly, so both clusters get the same
faults whatever they elect. Timeouts are short, to save time, and fault lengths stay clear of them, to avoid races.
"""

from __future__ import annotations

from random import Random

BROKERS = ("b1", "b2", "b3")
RATE = 4
"""Records per second of each producer."""

_TIMEOUTS = {"broker.heartbeat.interval.ms": 1000, "broker.session.timeout.ms": 4000, "replica.lag.time.max.ms": 6000}
_LENGTHS_S = (2, 11, 11, 14)


def generate(seed):
    """Return the scenario of a seed: two or three overlapping faults, and often an operator step during them."""
    rng = Random(f"parity/{seed}")
    controllers = rng.choice((1, 1, 1, 3))
    available = list(BROKERS)  # a process gets one fault, because a JVM takes seconds to return
    kinds = [rng.choice((_process_fault, _process_fault, _cut, _degraded_link, _degraded_link)) for _ in range(2)]
    kinds += [_controller_fault] if controllers > 1 else rng.choice(([], [_process_fault], [_client_fault]))
    rng.shuffle(kinds)
    steps, at_s, end_s = [], 2, 0
    for number, kind in enumerate(kinds, 1):
        length_s = rng.choice(_LENGTHS_S)
        steps.append({"id": f"fault-{number}", "at": f"{at_s}s", **kind(rng, available), "for": f"{length_s}s"})
        end_s = max(end_s, at_s + length_s)
        at_s += rng.choice((2, 2, 6))
    if rng.random() < 0.6:
        steps.append({"id": "operator", "at": f"{rng.randrange(3, end_s + 1)}.5s", **_operator_step(rng)})
    config = {"min.insync.replicas": rng.choice((1, 2, 2)), "unclean.leader.election.enable": rng.random() < 0.2}
    return {
        "lab": "v2",
        "name": f"generated-{seed:03}",
        "duration": f"{end_s + 2}s",
        "cluster": {
            "brokers": len(BROKERS),
            "controllers": controllers,
            "config": dict(_TIMEOUTS),
            "topics": {
                "orders": {"replicas": [list(BROKERS)], "config": config},
                "archive": {"replicas": [["b2", "b3"]], "records": 100, "record-size": "1KB"},
            },
        },
        "clients": _producers(RATE * (end_s + 2), is_idempotent=rng.random() < 0.5),
        "steps": [{**step, "optional": True} for step in steps],
    }


def _producers(count, *, is_idempotent):
    """One producer retries, which shows duplicates. The others do not, which shows the errors that brokers return."""

    def producer(acks, config):
        # Records fail one by one and never expire unsent, so that the counts depend little on the client.
        common = {"batch.size": 0, "request.timeout.ms": 3000}
        return {"produce": "orders", "rate": f"{RATE}/s", "count": count, "acks": acks, "config": common | config}

    return {
        "retrying": producer("all", {"enable.idempotence": is_idempotent}),
        "acks-all": producer("all", {"enable.idempotence": False, "retries": 0}),
        "acks-1": producer(1, {"enable.idempotence": False, "retries": 0}),
    }


def _broker(rng, among=BROKERS):
    """Choose a broker, with a bias towards the first leader."""
    return rng.choice([*among, among[0]])


def _pair(rng):
    first = _broker(rng)
    return first, rng.choice([name for name in BROKERS if name != first])


def _process_fault(rng, available):
    broker = _broker(rng, available)
    available.remove(broker)
    return {rng.choice(("kill", "kill", "stop", "pause", "pause", "wipe")): broker}


def _cut(rng, _available):
    one, other = _pair(rng)
    return rng.choice(
        (
            {"isolate": one},
            {"partition": {"one": [one], "other": [other]}},
            {"partition": {"one": [one], "other": [f"brokers - {one}"]}},
            {"partition": {"one": [one], "other": ["controllers"]}},
            {"drop": f"controllers -> {one}"},
            {"hold": f"{one} -> {other}", "apis": ["Fetch"]},
        )
    )


def _degraded_link(rng, _available):
    one, other = _pair(rng)
    return rng.choice(
        (
            {"slow": f"{one} -> {other}", "latency": rng.choice(("500ms", "2s", "10s"))},
            {"slow": f"brokers - {one} -> {one}", "apis": ["Fetch"], "latency": rng.choice(("1s", "10s"))},
            {"slow": f"{one} -> controllers", "latency": rng.choice(("500ms", "1500ms", "6s"))},
            {"slow": f"controllers -> {one}", "latency": rng.choice(("500ms", "1500ms", "6s"))},
            {"throttle": f"{one} -> {other}", "bandwidth": rng.choice(("400B/s", "16KB/s"))},
        )
    )


def _controller_fault(rng, _available):
    return rng.choice(
        (
            {"kill": "active-controller"},
            {"pause": "active-controller"},
            {"isolate": "active-controller"},
            {"pause": "controllers - active-controller"},
            {"slow": "controllers -> controllers", "latency": "200ms"},
        )
    )


def _client_fault(rng, _available):
    return rng.choice(
        (
            {"lose-reply": "brokers", "apis": ["Produce"], "clients": ["retrying"]},
            {"hold": "brokers -> clients"},
            {"slow": "clients -> brokers", "latency": "1s"},
            {"blackhole": "clients -> brokers"},
        )
    )


def _operator_step(rng):
    return rng.choice(
        (
            {"elect": {"preferred": "orders-0"}},
            {"elect": {"unclean": rng.choice(("orders-0", "archive-0"))}},
            {"reassign": {"partition": "orders-0", "to": rng.sample(BROKERS, 2)}},
            {"reassign": {"partition": "archive-0", "to": rng.choice((["b1", "b2"], ["b3", "b1"], ["b1"]))}},
            {"reassign": {"partition": "archive-0", "to": list(BROKERS)}},
            {"config": {"topic": "orders", "set": {"min.insync.replicas": rng.choice((1, 3))}}},
        )
    )
