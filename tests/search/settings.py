"""Draws the cluster, the settings and the clients of one seed. Each feature is enabled in only some seeds.

Sizes and intervals are tiny, so that a few dozen records roll, clean and expire segments within a few seconds.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import cycle
from random import Random

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.features import DEFAULT_VERSION, ELR_FEATURE, TRANSACTION_FEATURE
from fencepost.base.kafka_releases import is_at_least
from fencepost.scenario import Document
from fencepost.scenario.explore.generate import ITERATION_TIMES

TOPIC, COPIES = "orders", "copies"
DIRECTORIES = ("/disk1", "/disk2", "/disk3")
DURATION_MS = 8_000
LAG_MS = 1_000
CLIENT_TIMEOUT_MS = 1_500
"""The timeout of sessions, transactions and record locks."""

FEATURES = {
    "flushing": 0.35,
    "small-segments": 0.3,
    "compaction": 0.2,
    "retention": 0.12,
    "trimmed": 0.4,
    "growing": 0.15,
    "compacted-coordinators": 0.35,
    "small-fetches": 0.3,
    "snapshots": 0.45,
    "large-snapshots": 0.04,
    "safeguards": 0.4,
    "directories": 0.15,
    "spare-broker": 0.15,
    "quorum": 0.17,
    "voters": 0.08,
    "upgrade": 0.05,
    "slow-restarts": 0.05,
    "no-elr": 0.05,
    "unclean": 0.05,
    "leader-balancing": 0.15,
    "acks-1": 0.1,
    "reader": 0.3,
    "group": 0.28,
    "share-group": 0.08,
    "transactions": 0.28,
    "copier": 0.1,
}
"""The probability of each feature."""

RELEASES = {"3.9": 5, "4.0": 2, "4.1": 1, "4.3": 1, "4.4": 1}
"""The weight of each release other than the default."""

WITH_OTHER_RELEASE, WITH_UPGRADE = 0.25, 0.4

WITH_COMBINED_NODES = 0.15

WITH_SHARED_COPIERS = 0.5
"""Among the seeds with a copier."""

_EXCLUDES = {
    "unclean": ("transactions", "copier", "share-group", "group", "compaction"),  # their checks assume no loss
    "transactions": ("acks-1",),
    "copier": ("acks-1", "trimmed", "retention", "growing"),  # it must copy every record to the same partition
}

_SHORT_INTERVALS = {
    "log.cleaner.backoff.ms": 300,
    "log.retention.check.interval.ms": 500,
    "log.flush.scheduler.interval.ms": 500,
    "log.segment.delete.delay.ms": 500,
    "replica.high.watermark.checkpoint.interval.ms": 1000,
    "offsets.retention.check.interval.ms": 2000,
    "producer.id.expiration.check.interval.ms": 2000,
    "transaction.remove.expired.transaction.cleanup.interval.ms": 2000,
    "replica.lag.time.max.ms": LAG_MS,
}
_FROM_START = {"auto.offset.reset": "earliest"}
_CLASSIC_SESSION = {"session.timeout.ms": CLIENT_TIMEOUT_MS, "heartbeat.interval.ms": 400}
_TRANSACTIONAL = {"transaction.timeout.ms": CLIENT_TIMEOUT_MS, "request.timeout.ms": 1000}


def some_of(rng: Random, fractions: dict[str, float]) -> list[str]:
    """Return each name with its probability."""
    return [name for name, fraction in fractions.items() if rng.random() < fraction]


def draw_features(rng: Random) -> list[str]:
    """Return the features of a seed."""
    features = some_of(rng, FEATURES)
    if "large-snapshots" in features:
        features += ["snapshots", "quorum"]
    if "voters" in features:
        features.append("quorum")
    excluded = {other for name in features for other in _EXCLUDES.get(name, ())}
    return [name for name in FEATURES if name in features and name not in excluded]


def draw_release(rng: Random, features: list[str]) -> tuple[str, list[str]]:
    """Return the release with which a seed starts, which is empty for the default, and the features that it keeps."""
    if "upgrade" not in features and rng.random() >= WITH_OTHER_RELEASE:
        return "", features
    (release,) = rng.choices(list(RELEASES), list(RELEASES.values()))
    if "upgrade" not in features and rng.random() < WITH_UPGRADE:
        features = [*features, "upgrade"]
    has_share_groups = is_at_least(release, DEFAULT_VERSION)
    return release, [name for name in features if name != "share-group" or has_share_groups]


def draw_layout(seed: int) -> list[str]:
    """Return the features that make the brokers controllers too, or none. They change no other seed's scenario."""
    rng = Random(f"{seed}/layout")
    return ["combined", *some_of(rng, {"quorum": 0.3})] if rng.random() < WITH_COMBINED_NODES else []


def draw_sharing(seed: int, features: list[str]) -> list[str]:
    """Return the feature that puts several copiers in one group, or none. It changes no other seed's scenario."""
    return some_of(Random(f"{seed}/sharing"), {"shared-copiers": WITH_SHARED_COPIERS}) if "copier" in features else []


def draw_scenario(rng: Random, features: list[str], release: str) -> Document:
    """Return a scenario without steps and checks."""
    clients = _producers(rng, features) | _consumers(rng, features, release)
    if "shared-copiers" in features:
        clients |= _shared_copiers(rng, clients["t1"], release)
    cluster = _cluster(rng, features, release)
    return {"lab": "v2", "name": "search", "duration": f"{DURATION_MS}ms", "cluster": cluster, "clients": clients}


def _cluster(rng: Random, features: list[str], release: str) -> Document:
    spans_partitions = "group" in features or "transactions" in features
    partitions = rng.choice((1, 2, 2, 3) if spans_partitions else (1, 1, 1, 2))
    partitions += "shared-copiers" in features  # a copier without a partition does nothing
    topics = {
        TOPIC: {"partitions": partitions, "replication-factor": 3, "config": topic_config(rng, features, release)}
    }
    if "copier" in features:
        topics[COPIES] = {"partitions": partitions, "replication-factor": 3}
    if "large-snapshots" in features:  # replicas that do not exist make the metadata larger than one chunk
        padding = ",".join(f"{10**9 + number}:{10**9}" for number in range(1_489))
        topics[TOPIC]["config"] |= {
            f"{role}.replication.throttled.replicas": padding for role in ("leader", "follower")
        }
    cluster: Document = {
        "brokers": 4 if "spare-broker" in features else 3,
        "controllers": 1,
        "profile": "fast",
        "iteration-time": rng.choice(("0s", *ITERATION_TIMES)),
        # A client may recreate a deleted topic.
        "config": {"num.partitions": partitions, "default.replication.factor": 3, **_broker_config(rng, features)},
        "features": {TRANSACTION_FEATURE: rng.choice((1, 2))},
        "topics": topics,
    }
    if "combined" in features:
        count = 4 if "voters" in features else 3
        cluster |= {"combined": True, "controllers": count, "brokers": max(count, cluster["brokers"])}
    elif "quorum" in features:  # `explore` keeps controllers that are listed
        count = 4 if "voters" in features else rng.choice((3, 3, 3, 3, 4, 5))
        cluster["controllers"] = [{"id": f"c{number}"} for number in range(1, count + 1)]
    if "voters" in features:
        cluster["voters"] = ["b1", "b2", "b3"] if "combined" in features else ["c1", "c2", "c3"]
    if release:
        cluster["version"] = release
    if release == "3.9":
        cluster["features"][TRANSACTION_FEATURE] = 0
    if "no-elr" in features:
        cluster["features"][ELR_FEATURE] = 0
    if "slow-restarts" in features:
        cluster["restarts"] = {"startup-time": "300ms", "shutdown-time": "200ms", "recovery-rate": "16KB/s"}
    return cluster


def _broker_config(rng: Random, features: list[str]) -> Document:
    config: Document = {"min.insync.replicas": 2, **_SHORT_INTERVALS}
    if "safeguards" in features:
        config[SAFEGUARDS] = True
    if "unclean" in features:
        config["unclean.leader.election.enable"] = True
    if "leader-balancing" in features:
        config["leader.imbalance.check.interval.seconds"] = 1
    if "trimmed" in features:
        config["log.flush.start.offset.checkpoint.interval.ms"] = 300
    if "compacted-coordinators" in features:
        config |= {"log.roll.ms": 1000, "log.cleaner.min.cleanable.ratio": "0.01"}
    if "snapshots" in features:
        config["metadata.log.max.record.bytes.between.snapshots"] = rng.choice((1, 300))
        config["metadata.max.retention.bytes"] = rng.choice((1, 100))  # a node that lags needs a snapshot
    if "directories" in features:
        config["log.dirs"] = ",".join(DIRECTORIES[: rng.randint(2, 3)])
    if "directories" in features or "small-fetches" in features:  # catching up or moving takes several steps
        config["replica.fetch.max.bytes"] = rng.choice((200, 500))
    if "group" in features or "shared-copiers" in features:
        config["group.consumer.session.timeout.ms"] = CLIENT_TIMEOUT_MS
    if "share-group" in features:
        config |= {
            "group.share.auto.offset.reset": "earliest",
            "group.share.isolation.level": rng.choice(("read_committed", "read_uncommitted")),
            "group.share.delivery.count.limit": rng.randint(2, 3),
            "group.share.record.lock.duration.ms": CLIENT_TIMEOUT_MS,
            "group.share.session.timeout.ms": CLIENT_TIMEOUT_MS,
        }
    return config


def topic_config(rng: Random, features: list[str], release: str) -> Document:
    """Return topic configs that enable the features."""
    config: Document = {}
    if "flushing" in features:
        config |= rng.choice([{"flush.messages": 1}] * 3 + [{"flush.messages": 3}, {"flush.ms": 100}])
    if {"small-segments", "compaction", "retention"}.intersection(features):
        # As in Kafka, an upgraded broker does not start if an older release has stored so small a size.
        smallest = {"segment.bytes": 1024} if is_at_least(release or DEFAULT_VERSION, "4.1") else {"segment.ms": 100}
        config |= rng.choice((smallest, {"segment.ms": 300}, {"segment.ms": 1000}))
        config["index.interval.bytes"] = rng.choice((100, 4096))
    if "compaction" in features:
        config["cleanup.policy"] = "compact,delete" if "retention" in features else "compact"
        config |= {"min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": rng.choice((1000, 86_400_000))}
    if "retention" in features:
        config |= rng.choice(({"retention.ms": 1000}, {"retention.bytes": 1024}))
    return config


def _producers(rng: Random, features: list[str]) -> Document:
    count = rng.choice((1, 2, 2, 3))
    # A seed with a copier or a group spends its time on their commits.
    rate = 6 if {"copier", "group", "share-group"}.intersection(features) else rng.choice((6, 12, 18))
    producer: Document = {"produce": TOPIC, "rate": f"{rate // count}/s"}
    if "compaction" in features:
        producer |= {"keys": 6, "tombstones": "15%"}
    config = {"batch.size": 500, "linger.ms": rng.choice((0, 0, 5, 300))}  # a batch must fit into a segment
    if rng.random() < 0.5:  # otherwise no request to a silent broker is retried before the seed ends
        config["request.timeout.ms"] = 1000
    producers = {f"p{number}": {**producer, "config": dict(config)} for number in range(1, count + 1)}
    if "acks-1" in features:
        producers["p1"]["acks"] = 1
    if "transactions" in features:
        for name in list(producers)[: rng.randint(1, 2)]:  # the transactions of two producers overlap
            lasts = f"{rng.randint(400, 1000)}ms"
            producers[name] |= {"transactional-id": name, "transaction": lasts, "abort-every": rng.randint(2, 4)}
            producers[name]["config"] |= _TRANSACTIONAL | rng.choice(({}, {"delivery.timeout.ms": 2500}))
    if "copier" in features:
        config = _TRANSACTIONAL | _CLASSIC_SESSION
        producers["t1"] = {"transact": TOPIC, "to": COPIES, "rate": "2/s", "abort-every": 3, "config": config}
    return producers


def _shared_copiers(rng: Random, copier: Document, release: str) -> Document:
    # A transaction that outlasts the session is fenced only by the group.
    shared = _TRANSACTIONAL | {"transaction.timeout.ms": CLIENT_TIMEOUT_MS * rng.choice((1, 4, 4))}
    configs = _member_configs(rng, ("t1", "t2", "t3")[: rng.choice((2, 2, 3))], _protocols(rng, release))
    return {name: copier | {"group": "copiers", "config": shared | config} for name, config in configs}


def _consumers(rng: Random, features: list[str], release: str) -> Document:
    def reading() -> Document:
        isolation = rng.choice(("read_committed", "read_committed", "read_uncommitted"))
        # A small fetch begins and ends within transactions and segments.
        return {**_FROM_START, "isolation.level": isolation, **rng.choice(({}, {"max.partition.fetch.bytes": 200}))}

    consumers: Document = {}
    if "reader" in features:
        consumers["r1"] = {"consume": COPIES if "copier" in features else TOPIC, "config": reading()}
    if "group" in features:
        protocols, shared = _protocols(rng, release), reading()
        for name, own in _member_configs(rng, ("w1", "w2", "w3")[: rng.choice((1, 2, 2, 2, 3))], protocols):
            config = shared | own
            consumers[name] = {"consume": TOPIC, "group": "g1", "config": config, **_member_habits(rng)}
            if "commit" not in consumers[name]:
                config["auto.commit.interval.ms"] = 500
    if "share-group" in features:
        member = {"consume": TOPIC, "share-group": "workers", "release": "30%", "reject": "5%"}
        consumers |= {name: member | _member_habits(rng) for name in ("s1", "s2")[: rng.randint(1, 2)]}
    for consumer in consumers.values():
        if "work" in consumer:  # a batch must take less than a member's lifetime, poll interval and locks
            consumer.setdefault("config", {})["max.poll.records"] = 5
    return consumers


def _protocols(rng: Random, release: str) -> list[str]:
    protocols = rng.choice((["range"], ["cooperative-sticky"], ["consumer"], ["consumer"], ["range", "consumer"]))
    return ["range" if protocol == "consumer" and release == "3.9" else protocol for protocol in protocols]


def _member_configs(rng: Random, names: Iterable[str], protocols: list[str]) -> Iterator[tuple[str, Document]]:
    """Yield each member with its configs. They take the protocols in turn, and some are static."""
    for name, protocol in zip(names, cycle(protocols)):
        yield name, _group_protocol(rng, protocol) | ({"group.instance.id": name} if rng.random() < 0.3 else {})


def _group_protocol(rng: Random, protocol: str) -> Document:
    """Return a member's configs for the `consumer` protocol, or for the classic one with an assignor."""
    config: Document = rng.choice(({}, {"max.poll.interval.ms": 2 * CLIENT_TIMEOUT_MS}))
    if protocol == "consumer":
        return config | {"group.protocol": protocol, "group.remote.assignor": rng.choice(("uniform", "range"))}
    return config | _CLASSIC_SESSION | {"partition.assignment.strategy": protocol}


def _member_habits(rng: Random) -> Document:
    habits = {"commit": "after", "work": "100ms", "lifetime": "3s", "starts": f"{rng.randint(500, 2000)}ms"}
    return {key: habits[key] for key in some_of(rng, {"commit": 0.75, "work": 0.5, "lifetime": 0.2, "starts": 0.25})}
