"""A blocking interface to three broker processes, with faults and waits for conditions."""

from __future__ import annotations

import asyncio
import re
import threading
from collections.abc import Callable, Coroutine, Mapping, Sequence
from dataclasses import replace
from itertools import count
from pathlib import Path
from types import MappingProxyType
from typing import Any, TypeVar

from tests.doubles.waiting import SOON_S, eventually

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import Traced
from fencepost.lab.spec import TopicSpec, numbered_cluster
from fencepost.lab.targets.local.node_status import Observation, unready_brokers, unready_partitions
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.lab.targets.stored_replica import StoredBatch
from fencepost.rpc import inspect_pb2
from fencepost.runtime.links import LinkRule

T = TypeVar("T")


COORDINATOR_PARTITIONS = 3
"""One for each broker. At the default of 50, most of a restart's work is for internal partitions that no test uses."""

PROPERTIES = {
    "offsets.topic.num.partitions": str(COORDINATOR_PARTITIONS),
    "share.coordinator.state.topic.num.partitions": str(COORDINATOR_PARTITIONS),
    "min.insync.replicas": "2",
    "default.replication.factor": "3",
    "num.partitions": "2",
    "log.retention.hours": "-1",  # some records have old timestamps, so a retention check would delete them mid-test
}

_LINES_SHOWN = 25
_LINKS = "links"  # the rule ID: one link fault is active at a time
_WATCHED = ("one-leader-per-epoch", "one-active-controller-per-epoch", "high-watermark-monotonic-per-epoch")


class ThreeBrokers:
    """Brokers b1, b2 and b3, which are the controllers as well."""

    def __init__(
        self,
        directory: Path,
        properties: Mapping[str, str] = MappingProxyType({}),
        racks: Sequence[str] = (),
        profile: str = "fast",
    ) -> None:
        self._profile = profile
        self._properties = {**PROPERTIES, **properties}
        self._racks = racks or ("", "", "")
        self._invariants = [INVARIANTS[name]() for name in _WATCHED]
        self._numbers = count(1)
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        # Create it on the loop's thread: gRPC binds channels to it, and the processes exit with their parent thread.
        self.target = self._do(self._make_target(directory))
        self.bootstrap = self.target.bootstrap
        try:
            self._do(self.target.start(), timeout_s=60)
        except BaseException:
            self._end()
            raise

    def close(self) -> None:
        """Stop the cluster. Raises AssertionError for an invariant violation or an error in the logs."""
        try:
            self._do(self.target.settle())
            violations = [violation for invariant in self._invariants for violation in invariant.violations]
            errors = [line for name in self.target.node_names for line in self._logged_errors(name)]
        finally:
            self._end()
        assert not violations, "\n".join(str(violation) for violation in violations)
        assert not errors, "\n".join(errors)

    # --- topics ------------------------------------------------------------------------------------

    def new_topic(self, partitions: int = 1, **configs: str) -> str:
        """Create a topic of three replicas; return its name when every broker knows it and every ISR is full."""
        name = self.new_name()
        spec = TopicSpec(name, partitions, 3, {key.replace("_", "."): value for key, value in configs.items()})
        self._do(self.target.create_topics([spec]))
        return name

    def new_name(self) -> str:
        """Return a name that no topic has."""
        return f"topic-{next(self._numbers)}"

    def high_watermark(self, partition: TopicPartition) -> int:
        """Return the leader's high watermark, or -1 if there is no leader."""
        return leader_high_watermark(self._do(self.target.observe()), partition)

    def stored_batches(self, partition: TopicPartition) -> list[StoredBatch]:
        """Wait for equal log end offsets, check that the three replicas are identical, and return their batches."""
        self.until(f"the replicas of {partition} end alike", lambda now: len(log_ends(now, partition)) == 1)
        held = [self._do(self.target.read_replica(name, partition)) for name in self.target.node_names]
        assert held[0] == held[1] == held[2], f"the replicas of {partition} differ"
        return list(held[0])

    # --- observing and waiting ---------------------------------------------------------------------

    def until(self, what: str, claim: Callable[[Observation], T], timeout_s: float = SOON_S) -> T:
        """Poll until `claim` returns a truthy value, and return it. Raises AssertionError on timeout."""

        def observe() -> Observation:
            return self._do(self.target.observe())

        def state() -> str:
            return f"it is not so that {what}: {summary(observe())}"

        return eventually(lambda: claim(observe()), state, timeout_s=timeout_s)

    def until_metadata_applied(self, *, without: str = "") -> None:
        """Wait until the running brokers have applied all changes so far. A client may use any of them next."""
        names = [name for name in self.target.node_names if self.target.is_running(name) and name != without]

        def offsets(now: Observation) -> list[int]:
            all_respond = all(name in now.replies for name in names)
            return [now.replies[name].metadata_offset for name in names] if all_respond else []

        newest = max(self.until(f"{names} respond", offsets))
        self.until(f"{names} have metadata offset {newest}", lambda now: min(offsets(now), default=-1) >= newest)

    def until_committed(self) -> None:
        """Wait until the running leaders have committed their whole logs.

        As in Kafka, a new coordinator returns older state until its high watermark has caught up.
        """
        self.until_metadata_applied()
        names = [name for name in self.target.node_names if self.target.is_running(name)]
        self.until(
            "the leaders have committed their logs",
            lambda now: all(name in now.replies and not has_uncommitted(now, name) for name in names),
        )

    def leader(self, partition: TopicPartition) -> str:
        """Wait for a running leader and return its name."""
        return self.until(f"{partition} has a leader", lambda now: now.leader(partition)) or ""

    def new_leader(self, partition: TopicPartition, old: str) -> str:
        """Wait until a broker other than `old` reports that it is the leader, and the third broker knows that."""

        def other(now: Observation) -> str | None:
            name = now.leader(partition)
            return name if name != old and is_acting_leader(now, name, partition) else None

        name = self.until(f"{partition} has another leader than {old}", other) or ""
        self.until_metadata_applied(without=old)
        return name

    def bootstrap_of(self, name: str) -> str:
        """Return one broker's address as the bootstrap servers."""
        address = self.target.addresses[name]
        return f"{address.host}:{address.kafka_port}"

    def bootstrap_without(self, name: str) -> str:
        """Return the bootstrap servers without one broker."""
        return ",".join(self.bootstrap_of(other) for other in self.target.node_names if other != name)

    def process_ids(self) -> list[int | None]:
        """Return the process ID of each broker."""
        return [self.target.pid(name) for name in self.target.node_names]

    # --- injecting and healing ---------------------------------------------------------------------

    def kill(self, name: str) -> None:
        """Kill a broker with SIGKILL."""
        self._do(self.target.kill(name))

    def stop(self, name: str) -> None:
        """Shut down a broker gracefully with SIGTERM."""
        self._do(self.target.stop(name), timeout_s=30)

    def pause(self, name: str) -> None:
        """Pause a broker with SIGSTOP."""
        self._do(self.target.pause(name))

    def isolate(self, name: str) -> None:
        """Isolate a broker from the other brokers, but not from clients."""
        others = [other for other in self.target.node_names if other != name]
        rules = [LinkRule(name, other, cut=True) for other in others]
        rules += [LinkRule(other, name, cut=True) for other in others]
        self._do(self.target.set_link_rule(_LINKS, rules))

    def slow_down_fetches_from(self, name: str, latency_ms: int = 100) -> None:
        """Delay the followers' fetches from a broker, so that it holds unreplicated records."""
        others = [other for other in self.target.node_names if other != name]
        rules = [LinkRule(other, name, latency_ms=latency_ms, apis=("Fetch",)) for other in others]
        self._do(self.target.set_link_rule(_LINKS, rules))

    def hold_fetches_from(self, name: str) -> None:
        """Hold the followers' next fetches from a broker, so that its new records stay uncommitted."""
        rules = [LinkRule(other, name, held=True, apis=("Fetch",)) for other in self.target.node_names if other != name]
        self._do(self.target.set_link_rule(_LINKS, rules))

    def block_replica_fetches(self, name: str) -> None:
        """Block a broker's replica fetches, but not its heartbeats to the controller."""
        rules = [LinkRule(name, other, cut=True, apis=("Fetch",)) for other in self.target.node_names if other != name]
        self._do(self.target.set_link_rule(_LINKS, rules))

    def heal(self) -> None:
        """Heal all faults, and wait until every broker is ready and every ISR is full."""
        assert self.target.crashes == {}, "a broker crashed unexpectedly"
        self._do(self._heal())
        self.until("every broker is in service", lambda now: not unready_brokers(now))
        self.until("every ISR is full", lambda now: not unready_partitions(now, list(now.topics())))

    # --- helpers -----------------------------------------------------------------------------------

    async def _make_target(self, directory: Path) -> LocalTarget:
        numbered = numbered_cluster(3, 3, combined=True)
        brokers = tuple(replace(each, rack=rack) for each, rack in zip(numbered.brokers, self._racks, strict=True))
        spec = replace(numbered, brokers=brokers, profile=self._profile, properties=self._properties)
        target = LocalTarget(spec, directory=directory)
        target.subscribe(self._show)
        return target

    def _end(self) -> None:
        self._do(self.target.close(), timeout_s=60)
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    async def _heal(self) -> None:
        await self.target.clear_link_rule(_LINKS)
        for name in list(self.target.paused):
            await self.target.resume(name)
        for name in self.target.node_names:
            if not self.target.is_running(name):
                await self.target.start_node(name)

    def _do(self, work: Coroutine[Any, Any, T], timeout_s: float = SOON_S) -> T:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(timeout_s)

    def _show(self, traced: Traced) -> None:
        for invariant in self._invariants:
            if traced.event.kind in invariant.handlers:
                invariant.handlers[traced.event.kind](traced, traced.event)

    def _logged_errors(self, name: str) -> list[str]:
        lines = (self.target.directory(name) / "node.log").read_text(errors="replace").splitlines()
        found = [number for number, line in enumerate(lines) if re.search(r"Traceback| (ERROR|CRITICAL) ", line)]
        return ["\n".join([f"{name}:", *lines[number : number + _LINES_SHOWN]]) for number in found]


def replica_states(now: Observation, partition: TopicPartition) -> dict[str, inspect_pb2.ReplicaState]:
    """Return the replica state that each responding broker reports."""
    return {
        name: state
        for name, reply in now.replies.items()
        for state in reply.partitions
        if (state.topic, state.partition) == (partition.topic, partition.partition)
    }


def is_acting_leader(now: Observation, name: str | None, partition: TopicPartition) -> bool:
    """Whether a broker reports that it is the leader."""
    state = replica_states(now, partition).get(name or "")
    return state is not None and state.role == "leader"


def leader_high_watermark(now: Observation, partition: TopicPartition) -> int:
    """Return the leader's high watermark, or -1 if there is no leader."""
    name = now.leader(partition)
    return replica_states(now, partition)[name].high_watermark if is_acting_leader(now, name, partition) else -1


def has_uncommitted(now: Observation, name: str) -> bool:
    """Whether a broker leads a partition with records that are not committed."""
    states = now.replies[name].partitions if name in now.replies else ()
    return any(state.role == "leader" and state.log_end_offset > state.high_watermark for state in states)


def log_ends(now: Observation, partition: TopicPartition) -> Sequence[tuple[int, int]]:
    """Return the distinct (log end offset, high watermark) pairs; empty unless all three replicas respond."""
    states = replica_states(now, partition)
    ends = {(state.log_end_offset, state.high_watermark) for state in states.values()}
    return sorted(ends) if len(states) == 3 else []


def summary(now: Observation) -> str:
    """Summarize the cluster's state in one line."""
    broken = unready_partitions(now, list(now.topics()))
    states = [
        f"{state.topic}-{state.partition}: leader {state.leader}, ISR {list(state.isr)}"
        for state in now.known()
        if f"{state.topic}-{state.partition}" in broken
    ]
    return f"answering {list(now.replies)}, unready {unready_brokers(now)}, active {now.active_controller()}, {states}"
