"""Draws operators' steps and failures of processes, and aims them at work in progress.

A sync or a cleaning takes a millisecond, so a step at a random time never meets one. An *aim* prolongs such work or
waits for it, and an *action* then interrupts it. Any aim can be combined with any action.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from random import Random

from tests.search.settings import DIRECTORIES, TOPIC, some_of, topic_config

from fencepost.scenario import Document, Plan
from fencepost.scenario.explore.generate import coordinated_partitions
from fencepost.scenario.explore.steps import LossBudget, StepList, log_uniform

ACTIONS = {"recreate": 0.5, "trim": 0.25, "reassign": 0.3, "reconfigure": 0.25, "readdress": 0.15, "strike": 0.5}
"""The fraction of seeds that use each action."""

ROUNDS, ROUND_MS = (1, 1, 2, 3), 1_000
"""Many seeds have one round, because a later step often repairs what an earlier one has broken."""

REPEATED = 0.3
"""The probability that an action may be used again."""

WITH_FINAL_RESTART = 0.75


@dataclass(frozen=True, slots=True)
class Work:
    """Work that `nodes` do on a partition, for about `lasts_ms` after a step."""

    step: str
    lasts_ms: float
    partition: str
    nodes: str


class AimedSteps:
    """Generates the steps of one seed."""

    def __init__(self, plan: Plan, rng: Random, features: list[str], losses: LossBudget) -> None:
        self._rng, self._features, self._losses = rng, features, losses
        self._rounds = rng.choice(ROUNDS)
        self.duration_ms = (self._rounds + 2) * ROUND_MS
        self._steps = StepList(self.duration_ms, prefix="a")
        self._nodes = plan.cluster.node_names
        self._brokers = [broker.name for broker in plan.cluster.brokers]
        self._partitions = [f"{TOPIC}-{number}" for number in range(plan.scenario.cluster.topics[TOPIC].partitions)]
        self._plain_producers = [name for name, one in plan.clients.items() if one.produce and not one.is_transactional]
        self._coordinated = coordinated_partitions(plan.scenario)

    def documents(self) -> list[Document]:
        """Return a few rounds of an aim and an action, often followed by a restart."""
        rng = self._rng
        actions = {
            "recreate": self._recreate,
            "trim": self._trim,
            "reassign": self._reassign,
            "reconfigure": self._reconfigure,
            "readdress": self._readdress,
            "strike": self._strike,
        }
        enabled = some_of(rng, ACTIONS)
        if "trimmed" in self._features:  # few real logs start at offset 0
            for partition in self._partitions:
                self._steps.at(400, {"delete-records": {"partition": partition}})
        for number in range(self._rounds):
            at_ms = (number + rng.uniform(0.7, 1.2)) * ROUND_MS
            work = rng.choice(self._aims())(at_ms, rng.choice(self._partitions))
            for name in rng.sample(enabled, min(len(enabled), rng.randint(1, 2))) or ["strike"]:
                actions[name](work)
                if name in enabled and rng.random() >= REPEATED:
                    enabled.remove(name)
        if rng.random() < WITH_FINAL_RESTART:  # wrong files do no harm until a broker reads them
            verb = "kill" if self._losses.allows("kill") else "stop"
            self._steps.at(self.duration_ms - rng.uniform(100, 600), {verb: "brokers"}, 50)
        return self._steps.documents()

    # --- aims ---

    def _aims(self) -> list[Callable[[float, str], Work]]:
        by_feature = {
            "compaction": self._cleaning,
            "snapshots": self._snapshot,
            "directories": self._move,
        }
        aims = [aim for feature, aim in by_feature.items() if feature in self._features]
        aims += [self._loading] if self._coordinated else []
        return [*aims, *aims, self._sync, self._sync, self._traffic, self._catching_up]

    def _traffic(self, at_ms: float, partition: str) -> Work:
        """Send a short burst of records, so that requests overlap with each other and with syncs."""
        if len(self._plain_producers) > 1:  # the requests of one connection do not overlap
            self._flush_every_append(at_ms)
        for name in self._plain_producers:
            burst = {"client": name, "rate": f"{self._rng.randint(100, 300) // len(self._plain_producers)}/s"}
            self._steps.at(at_ms, {"reconfigure": burst}, 200)
        return Work(self._steps.note(at_ms, "A burst of records"), 300, partition, self._replica(partition))

    def _catching_up(self, at_ms: float, partition: str) -> Work:
        """Keep a broker behind, so that it gets several changes at once."""
        broker, lasts_ms = self._rng.choice(self._brokers), self._rng.uniform(300, 2000)
        late_metadata = {"hold": f"controllers -> {broker}", "apis": ["FollowMetadata"]}
        fault = self._rng.choice((late_metadata, {"stop": broker}))
        return Work(self._steps.at(at_ms, fault, lasts_ms), lasts_ms, partition, self._replica(partition))

    def _sync(self, at_ms: float, partition: str) -> Work:
        """Sync every append on a slow disk, and wait for a record that this holds up."""
        self._flush_every_append(at_ms)
        latency_ms = self._rng.randint(200, 800)
        slow = self._steps.at(at_ms, {"disk-slow": "brokers", "latency": f"{latency_ms}ms"}, 2 * latency_ms)
        # What a broker does only once in a while is then due too.
        self._steps.at(at_ms, {"clock": "brokers", "bump": "2m"}, 3 * latency_ms)
        syncing = self._steps.when(slow, f"leo({partition}) > hw({partition})")
        return Work(syncing, latency_ms, partition, self._replica(partition))

    def _cleaning(self, at_ms: float, partition: str) -> Work:
        broker = self._rng.choice(self._brokers)
        slow = self._steps.at(at_ms, {"disk-slow": broker, "latency": "100ms"}, 1500)
        return Work(self._steps.when(slow, f"{broker} in compacting({partition})"), 200, partition, broker)

    def _move(self, at_ms: float, partition: str) -> Work:
        broker = self._rng.choice(self._brokers)
        slow = self._steps.at(at_ms, {"disk-slow": broker, "latency": "100ms"}, 1000)
        self._steps.at(at_ms, {"move-replica": {"partition": partition, "to": self._rng.choice(DIRECTORIES)}})
        return Work(self._steps.when(slow, f"moving({partition}).size > 0"), 200, partition, broker)

    def _snapshot(self, at_ms: float, partition: str) -> Work:
        """Change the metadata while a node is away. It then needs a snapshot, which meets a slow disk."""
        node = "one(controllers - active-controller)" if "quorum" in self._features else "one(brokers)"
        away = self._steps.at(at_ms, {self._rng.choice(("stop", "isolate")): node}, 600)
        node = self._steps.targets_of(away)
        for number in range(1, 5):
            change = {"topic": TOPIC, "set": {"max.message.bytes": self._rng.randrange(10**6, 10**7)}}
            self._steps.after(away, 100 * number, {"config": change})
        slow = self._steps.after(away, 600, {"disk-slow": node, "latency": "100ms"}, 500)
        return Work(slow, 300, partition, self._rng.choice((node, "active-controller")))

    def _loading(self, at_ms: float, _partition: str) -> Work:
        """Move a coordinator. Its successor loads for a few iterations of the event loop."""
        partition = self._rng.choice(self._coordinated)
        successor, *others = self._rng.sample(self._brokers, 3)
        preferred = self._steps.at(at_ms, {"reassign": {"partition": partition, "to": [successor, *others]}})
        self._steps.after(preferred, 1, {"elect": {"preferred": partition}})
        return Work(
            self._steps.when(preferred, f"view({successor}).role({partition}) == leader"), 0, partition, successor
        )

    def _flush_every_append(self, from_ms: float) -> None:
        self._steps.at(from_ms - 100, {"config": {"topic": TOPIC, "set": {"flush.messages": 1}}})

    # --- actions ---

    def _recreate(self, work: Work) -> None:
        deleted = self._during(work, {"delete-topic": {"topic": TOPIC}})
        topic = {"topic": TOPIC, "partitions": len(self._partitions), "replication-factor": 3}
        topic["config"] = self._other_config()
        self._steps.after(deleted, log_uniform(self._rng, 1, 200), {"create-topic": topic})

    def _trim(self, work: Work) -> None:
        before = self._rng.choice(({}, {}, {"before": self._rng.randint(1, 10)}))
        self._during(work, {"delete-records": {"partition": self._rng.choice(self._partitions), **before}})

    def _reassign(self, work: Work) -> None:
        """Reassign a partition twice, so that a broker may get back a replica that it has just deleted."""
        # Fewer replicas would survive fewer losses.
        first = self._rng.sample(self._brokers, 3 if self._losses.verb else self._rng.randint(2, 3))
        moved = self._during(work, {"reassign": {"partition": work.partition, "to": first}})
        second = {"partition": work.partition, "to": self._rng.sample(self._brokers, 3)}
        self._steps.after(moved, log_uniform(self._rng, 1, 1000), {"reassign": second})

    def _reconfigure(self, work: Work) -> None:
        defaults = dict.fromkeys(topic_config(self._rng, self._features))
        codec = {"compression.type": self._rng.choice(("producer", "gzip"))}
        other = self._other_config()
        # As in Kafka, a follower stops if one fetch from a larger segment exceeds the new size.
        other.pop("segment.bytes", None)
        self._during(work, {"config": {"topic": TOPIC, "set": defaults | codec | other}})

    def _readdress(self, work: Work) -> None:
        """Give a broker a new address, or let one node take over the address of another."""
        if self._losses.allows("kill"):
            node, successor = self._rng.sample(self._nodes, 2)
            moved, reused = {"readdress": self._replica(work.partition)}, {"readdress": node, "reused-by": successor}
            self._during(work, self._rng.choice((moved, reused, reused)), self._rng.uniform(100, 1500))

    def _strike(self, work: Work) -> None:
        # A broker with several directories would survive a disk error, and keep one offline.
        may_fail_disk = self._losses.allows("disk-error") and "directories" not in self._features
        harmless = self._losses.harmless_strikes + (("disk-error", "disk-full") if may_fail_disk else ())
        verb = self._losses.verb if self._losses.spend() else self._rng.choice(harmless)
        self._during(work, {verb: work.nodes}, log_uniform(self._rng, 10, 1500))

    def _during(self, work: Work, action: Document, lasts_ms: float = 0) -> str:
        return self._steps.after(work.step, self._rng.uniform(0, work.lasts_ms), action, lasts_ms)

    def _other_config(self) -> Document:
        return topic_config(self._rng, some_of(self._rng, dict.fromkeys(self._features, 0.5)))

    def _replica(self, partition: str) -> str:
        return self._rng.choice((f"leader({partition})", f"one(followers({partition}))"))
