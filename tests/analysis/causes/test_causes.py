"""An anomaly is permitted only by an event that concerns that record, under the configuration of that moment."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import pytest
from tests.analysis.outcomes.traced_partition import BEGUN, SETTING, Step, append, commit, down, metadata, role, up

from fencepost.analysis.causes import contract
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import (
    BatchAppended,
    BrokerConfigApplied,
    ElectionRequested,
    HighWatermarkAdvanced,
    LogStartMoved,
    NodeConfigured,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    StepFired,
    TopicConfigApplied,
    TopicDeleted,
    Traced,
)
from fencepost.base.trace.transactions import TransactionEnded

BROKERS = ("b1", "b2", "b3")
BATCH = ProduceAppended("app", "orders", 0, 0, 5, 0, -1)


def written(acks: int = -1, *, is_committed: bool = True, batch: ProduceAppended = BATCH) -> list[Step]:
    """b1 stores five records of a client that only the brokers see, and acknowledges them."""
    stored = [append("b1", "leader", 0, 4), ("b1", replace(batch, acks=acks))]
    replicated = [append("b2", "follower", 0, 4), commit("b1", 5)] if is_committed else []
    return [*stored, *replicated, ("b1", ProduceCompleted("app", "orders", 0, 0, 5, 0, acks))]


def configured(at: int, *configs: str) -> list[Step]:
    return [(node, TopicConfigApplied("orders", configs, at)) for node in BROKERS]


def deleted(below: int, reason: str = "retention") -> Step:
    return "b1", LogStartMoved("orders", 0, "leader", below, reason)


def losses(steps: Sequence[Step], anomaly: str = "unseen") -> list[tuple[int, str]]:
    """Return the number of lost records by the reason that permits it. Steps are one second apart."""
    checker = InvariantSet([], SETTING)
    started = [(node, NodeConfigured(("min.insync.replicas=2",))) for node in BROKERS]
    for second, (node, event) in enumerate([*started, *BEGUN, *steps]):
        checker.on_event(Traced(second * 1_000_000, node, event))
    checker.at_end(Evidence(checker.model.state.now_us, is_running=True))
    assert all(one.event for one in checker.summaries if one.permitted), "each permission should name its event"
    return [(one.count, one.reason if one.permitted else BUG) for one in checker.summaries if one.anomaly == anomaly]


BUG = "not permitted"
CLEAN = [metadata("b3", 3, 1, (3,), at=20), role("b3", "leader", 1, 0)]
"""b3 is elected from the ISR, and leads with an empty log."""

UNCLEAN = [metadata("b1", 1, 0, (1, 2), at=19), *CLEAN]
ALLOWED = "unclean.leader.election.enable=true"
POWER_LOSS = [down("b3", "powered-off"), up("b3")]
OTHER_POWER_LOSS = [down("b2", "powered-off"), up("b2")]
CAUGHT_UP = [metadata("b1", 1, 0, (1, 3), at=10), metadata("b1", 1, 0, at=11)]

CASES: dict[str, tuple[list[Step], str]] = {
    "acks=1 before replication": ([*written(1, is_committed=False), *CLEAN], "acks=1"),
    "acks=1 after the commit": ([*written(1), *CLEAN], BUG),
    "acks=all": ([*written(), *CLEAN], BUG),
    "unclean election": ([*written(), *configured(2, ALLOWED), *UNCLEAN], ALLOWED),
    "allowed but not held": ([*configured(2, ALLOWED), *written(), *CLEAN], BUG),
    "held but not allowed": ([*written(), *UNCLEAN], BUG),
    "no longer allowed": ([*configured(2, ALLOWED), *written(), *configured(3), *UNCLEAN], BUG),
    "allowed afterwards": ([*written(), *UNCLEAN, *configured(30, ALLOWED)], BUG),
    "allowed cluster-wide": ([*written(), ("b3", BrokerConfigApplied(-1, (ALLOWED,), 2)), *UNCLEAN], ALLOWED),
    "forced": ([*written(), ("b3", ElectionRequested("orders", 0, True)), *UNCLEAN], "an operator requested"),
    "forced elsewhere": ([*written(), ("b3", ElectionRequested("orders", 1, True)), *UNCLEAN], BUG),
    "one power loss": ([*written(), *POWER_LOSS, *CLEAN], BUG),
    "two power losses": ([*written(), *OTHER_POWER_LOSS, *POWER_LOSS, *CLEAN], "at least min.insync.replicas"),
    "two in sequence": ([*written(), *OTHER_POWER_LOSS, *CAUGHT_UP, *POWER_LOSS, *CLEAN], BUG),
    "two afterwards": ([*written(), *CLEAN, *OTHER_POWER_LOSS, *POWER_LOSS], BUG),
    "two, all synced": ([*configured(2, "flush.messages=1"), *written(), *OTHER_POWER_LOSS, *POWER_LOSS, *CLEAN], BUG),
    "disks of other brokers": ([*written(), ("lab", StepFired("s", "wipe", ("b4", "b5"))), *CLEAN], BUG),
    "minimum of one when written": (
        [*configured(2, "min.insync.replicas=1"), *written(), *configured(3), *POWER_LOSS, *CLEAN],
        "min.insync.replicas=1",
    ),
    "minimum of one earlier": (
        [*configured(2, "min.insync.replicas=1"), *configured(3), *written(), *POWER_LOSS, *CLEAN],
        BUG,
    ),
    "retention not due": ([*written(), deleted(5)], BUG),
    "retention that deleted nothing": ([*configured(2, "retention.ms=1"), *written(), *CLEAN], BUG),
}

REMOVALS: dict[str, tuple[list[Step], str]] = {
    "retention due": ([*configured(2, "retention.ms=2000"), *written(), deleted(5)], contract.RETENTION.reason),
    "old timestamps": ([*written(batch=replace(BATCH, age_ms=10**10)), deleted(5)], contract.RETENTION.reason),
    "topic deleted": ([*written(), ("b1", TopicDeleted("orders", 5))], "the topic was deleted"),
}


@pytest.mark.parametrize(("steps", "reason"), REMOVALS.values(), ids=REMOVALS)
def test_removed_records_are_not_lost(steps: list[Step], reason: str) -> None:
    assert (losses(steps), losses(steps, "removed")) == ([], [(5, reason)])


@pytest.mark.parametrize(("steps", "reason"), CASES.values(), ids=CASES)
def test_a_loss_is_permitted_only_by_its_own_cause(steps: list[Step], reason: str) -> None:
    [(count, found)] = losses(steps)
    assert count == 5
    assert found.startswith(reason)


def test_a_deletion_covers_only_the_records_below_it() -> None:
    assert losses([*written(), deleted(2, "delete-records")], "removed") == [(2, contract.DELETE_RECORDS.reason)]


def test_a_record_that_a_later_election_restores_is_not_lost() -> None:
    assert losses([*written(), *UNCLEAN, metadata("b2", 2, 2, (2,), at=21), role("b2", "leader", 2, 5)]) == []


@pytest.mark.parametrize(("is_commit", "lost"), [(True, [(5, BUG)]), (False, [])])
def test_an_aborted_transaction_cannot_be_lost(is_commit: bool, lost: list[tuple[int, str]]) -> None:
    batch = replace(BATCH, producer_id=7, transactional_id="x")
    ended = [append("b1", "leader", 5, 5), ("b1", TransactionEnded("orders", 0, 5, 7, 0, is_commit, 0))]
    assert losses([*written(batch=batch), *ended, *CLEAN]) == lost


@pytest.mark.parametrize(("fault", "reason"), [("powered-off", "replication factor 1"), ("killed", BUG)])
def test_lost_transaction_state_explains_commit_that_became_an_abort(fault: str, reason: str) -> None:
    def coordinates(epoch: int) -> list[Step]:
        state = PartitionMetadataApplied("__transaction_state", 0, 3, epoch, epoch, (3,), (3,), (), 2 + epoch)
        return [("b3", state), ("b3", PartitionRoleChanged("__transaction_state", 0, "leader", epoch, 0, 0))]

    def marker(node: str, epoch: int, *, is_commit: bool) -> list[Step]:
        return [append(node, "leader", 5, 5, epoch), (node, TransactionEnded("orders", 0, 5, 7, 0, is_commit, 0))]

    steps = [
        *coordinates(0),
        *written(batch=replace(BATCH, producer_id=7, transactional_id="x")),
        ("b3", BatchAppended("__transaction_state", 0, "leader", 0, 0, 0)),
        ("b3", HighWatermarkAdvanced("__transaction_state", 0, "leader", 1, 0)),
        *marker("b1", 0, is_commit=True),
        *(down("b3", fault), up("b3"), *coordinates(1)),
        *(metadata("b2", 2, 1, (2,), at=9), role("b2", "leader", 1, 5), *marker("b2", 1, is_commit=False)),
    ]
    assert losses(steps)[0][1].startswith(reason)
