"""Whatever a node can rebuild from its files must equal what it holds in memory.

Such a difference harms a client only after the next restart or failover, which a seed may not have. A node is compared
each second during the faults, before a fault ends its process, and at the end. That does not change the run.

- A voter's term, vote, entries and voters: compared with its files, and their synced part.
- A metadata image: compared with the replayed log, its own snapshot, and other nodes' images at that offset.
- A replica's role, ISR and configs: compared with the broker's image.
- Segments, epochs, producers, transactions and the last stable offset: compared with a reopened copy of the log, and a
  model of its batches.
- Groups, offsets, transactional IDs and share state: compared with a new coordinator that loads the log.

The comparison skips damaged disks, a share partition's locks, and two cases in which Kafka's memory differs from its
log: a classic group during a rebalance, and a transaction's write that timed out.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from typing import Any
from unittest.mock import patch

from tests.search.state.coordinators import compare_coordinators
from tests.search.state.field_differences import Difference
from tests.search.state.files import copy_directory, copy_log
from tests.search.state.log_model import stored_batches
from tests.search.state.logs import compare_log
from tests.search.state.metadata import MetadataHistory, compare_replicas

from fencepost.lab.targets.sim import SimTarget
from fencepost.runtime.sim.disk import SimDisk
from fencepost.scenario import Failure, Trial
from fencepost.scenario.run.checks.observer import Observer
from fencepost.scenario.run.phases.runner import _Runner
from fencepost.server.node.node import Node
from fencepost.server.raft import METADATA_DIRECTORY
from fencepost.server.transactions.shard import TransactionShard
from fencepost.server.transactions.transaction import Transaction

INTERVAL_US = 1_000_000


def with_state_compared(run: Callable[[], Trial]) -> Trial:
    """Run one simulated trial. Each kind of difference fails it as the check `state/KIND`."""
    comparison = _Comparison()
    with ExitStack() as stack:
        stack.enter_context(_calling_first(_Runner, "_phase", comparison.on_phase))
        stack.enter_context(_calling_first(Observer, "sample", comparison.on_sample))
        stack.enter_context(_calling_first(TransactionShard, "_forget", comparison.on_failed_write))
        for ends_process in ("kill", "power_off", "stop_within"):
            stack.enter_context(_calling_first(SimTarget, ends_process, comparison.compare))
        trial = run()
    if not comparison.found:
        return trial
    failure = trial.failure or Failure()
    return replace(
        trial,
        verdict="crashed" if failure.error else "different",
        failure=replace(failure, checks=(*failure.checks, *comparison.found)),
        text="\n".join([trial.text, *(f"FAILED  {check}  {text}" for check, text in comparison.found.items())]),
    )


def _calling_first(owner: type, method: str, hook: Callable[[Any, Any], None]) -> Any:
    original = getattr(owner, method)

    def hooked(instance: Any, first: Any, *others: Any) -> Any:
        hook(instance, first)
        return original(instance, first, *others)

    return patch.object(owner, method, hooked)


class _Comparison:
    _target: SimTarget

    def __init__(self) -> None:
        self.found: dict[str, str] = {}
        """The first difference of each check."""
        self._metadata = MetadataHistory()
        self._due_us = 0
        self._failed_writes: list[Transaction] = []

    def on_failed_write(self, _: TransactionShard, written: Transaction) -> None:
        self._failed_writes.append(written)

    def on_phase(self, runner: _Runner, phase: str) -> None:
        self._target = runner._target
        if phase in ("heal", "end"):
            self._compare_all()

    def on_sample(self, _: Observer, now_us: int) -> None:
        """By the end, groups are empty and transactions have finished, so the end alone would show little of them."""
        if now_us >= self._due_us:
            self._due_us = now_us + INTERVAL_US
            self._compare_all()

    def _compare_all(self) -> None:
        for name in self._target.node_names:
            self.compare(self._target, name)

    def compare(self, target: SimTarget, name: str) -> None:
        node = target._nodes.get(name)
        if node is None:
            return
        machine = target._simulation.machine(name)
        if node._runtime._process is not machine.process or machine.disk.has_rotted:
            return
        for kind, text in self._differences(node, machine.disk):
            self.found.setdefault(f"state/{kind}", f"{name} at {target.now_us() / 1e6:.3f} s: {text}")

    def _differences(self, node: Node, disk: SimDisk) -> Iterator[Difference]:
        voter, broker = node.controller_role, node.broker_role
        if voter is not None and voter.quorum._is_running:
            yield from self._metadata.compare_voter(voter, copy_directory(disk, METADATA_DIRECTORY))
        if broker is None:
            return
        yield from self._metadata.compare_image(node.image)
        logs = {}
        for partition in broker.replicas:
            if partition.log.is_open and partition.log.data_loss is None:
                files = copy_log(disk, partition.log)
                batches = logs[partition.topic_partition] = stored_batches(files, partition.log)
                yield from compare_log(partition, files, batches, node._runtime.clock.wall_ms())
        if node.ready:
            yield from compare_replicas(broker.replicas, node.image, node.config.node_id)
            yield from compare_coordinators(broker._context, logs, self._failed_writes)
