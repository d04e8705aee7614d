"""Each comparison notices a planted bug in a run without a failover, where the bug need not harm any client."""

from __future__ import annotations

import pytest
from msgspec.structs import replace
from tests.search.state.node_comparison import with_state_compared

from fencepost.runtime.sim.disk import SimDisk
from fencepost.scenario import Trial, read_document, try_document
from fencepost.server.broker.coordinator import SHARE_GROUP_STATE, CoordinatorRuntime
from fencepost.server.groups import shard as group_shard
from fencepost.server.groups.shard import GroupShard
from fencepost.server.metadata import snapshot
from fencepost.server.node.metadata import follower
from fencepost.server.raft import RaftStorage
from fencepost.server.replication import Replicas
from fencepost.server.share import shard as share_shard
from fencepost.server.storage import log
from fencepost.server.storage.epochs import LeaderEpochs
from fencepost.server.storage.producers import ProducerStates
from fencepost.server.storage.transaction_index import TransactionIndex
from fencepost.server.transactions import shard as transaction_shard

pytestmark = pytest.mark.thorough

SCENARIO = """
lab: v2
name: state
duration: 2500ms
overtime: false  # clients would wait for minutes for a broken coordinator
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {group.initial.rebalance.delay.ms: 0}
  topics:
    orders: {config: {segment.ms: 500, flush.messages: 5}}
clients:
  p1: {produce: orders, rate: 10/s, transactional-id: job, transaction: 300ms, abort-every: 2}
  classic: {consume: orders, group: billing}
  worker: {consume: orders, share-group: workers}
steps:
  - {at: 1s, config: {topic: orders, set: {retention.ms: 1000000}}}
"""


def run() -> Trial:
    return try_document(read_document(SCENARIO), 1, "")


def skipped(original):
    return lambda *arguments, **keywords: None


def changed(**fields):
    return lambda original: lambda *arguments: replace(original(*arguments), **fields)


def never_synced(original):
    async def sync(disk, path):
        return

    return sync


def with_wrong_image(original):
    def replay_batch(*arguments):
        image, delta = original(*arguments)
        image = replace(image, next_producer_id=7)
        return image, replace(delta, image_after=image)

    return replay_batch


def without_stored_offsets(original):
    return lambda shard, key, value: None if key[:2] == b"\0\1" else original(shard, key, value)


def without_share_shards(original):
    return lambda runtime, *arguments: None if runtime.topic == SHARE_GROUP_STATE else original(runtime, *arguments)


def with_open_transactions_dropped(original):
    return lambda states: [states.drop_transaction(producer) for producer, _ in states.open_transactions()]


BUGS = {
    "raft": (RaftStorage, "save_hard_state", skipped),
    "raft-sync": (SimDisk, "sync", never_synced),
    "metadata": (follower, "replay_batch", with_wrong_image),
    "metadata-snapshot": (snapshot, "_records", lambda original: lambda image: list(original(image))[1:]),
    "replicas": (Replicas, "_reconfigure", skipped),
    "log": (log, "write_topic_id", skipped),
    "recovery-point": (SimDisk, "sync", never_synced),
    "leader-epochs": (LeaderEpochs, "truncate_from_end", lambda _: lambda epochs, offset: epochs.clear()),
    "producers": (ProducerStates, "keep_last_batches", lambda _: lambda states: states._states.clear()),
    "open-transactions": (ProducerStates, "keep_last_batches", with_open_transactions_dropped),
    "aborted-transactions": (TransactionIndex, "append", skipped),
    "stable-offset": (ProducerStates, "stable_offset", lambda _: lambda states, high_watermark: high_watermark),
    "coordinators": (CoordinatorRuntime, "_reconcile_one", without_share_shards),
    "groups": (group_shard, "read_group", changed(generation=0)),
    "offsets": (GroupShard, "replay", without_stored_offsets),
    "transactions": (transaction_shard, "read_transaction", changed(partitions=())),
    "share-state": (share_shard, "read_snapshot", changed(state_epoch=99)),
}


def test_correct_nodes_pass_and_the_run_is_unchanged() -> None:
    trial = with_state_compared(run)
    assert trial.failure is None, trial.text
    assert trial.trace_hash == run().trace_hash


@pytest.mark.extended_except(r"\[replicas\]")
@pytest.mark.parametrize("kind", BUGS)
def test_comparison_finds_its_bug(kind: str, monkeypatch: pytest.MonkeyPatch) -> None:
    owner, name, mutate = BUGS[kind]
    monkeypatch.setattr(owner, name, mutate(getattr(owner, name)))
    trial = with_state_compared(run)
    assert trial.failure is not None
    assert f"state/{kind}" in trial.failure.checks, trial.text
