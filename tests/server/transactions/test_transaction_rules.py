"""The result of each request in each transaction state, and the assignment of producer epochs.

The expected results are those of Kafka 4.2 (`TransactionCoordinator`, `TransactionMetadata`), for both client versions.
"""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.ports import SilentTracer
from fencepost.server.coordination.decisions import Decision, LogRecord
from fencepost.server.coordination.moments import Moment
from fencepost.server.transactions import (
    AddRequest,
    EndRequest,
    InitRequest,
    Transaction,
    TransactionResponse,
    TransactionSettings,
    TransactionShard,
    TransactionState,
)
from fencepost.server.transactions.record_codec import read_transaction, write_transaction
from fencepost.server.transactions.states import TRANSITIONS, TransactionEvent, next_state

PARTITION = TopicPartition("orders", 0)
STATES = TransactionState
LAST_EPOCH = 2**15 - 2


EXPECTED = """
request   epoch    Empty      Ongoing     PrepareCommit  PrepareAbort  CompleteCommit  CompleteAbort
add       older    fenced     fenced      concurrent     concurrent    fenced          fenced
add       current  ok         ok          concurrent     concurrent    ok              ok
add       newer    fenced     fenced      concurrent     concurrent    fenced          fenced
verify    older    fenced     fenced      fenced         fenced        fenced          fenced
verify    current  abortable  ok          concurrent     concurrent    abortable       abortable
verify    newer    fenced     fenced      fenced         fenced        fenced          fenced
init      older    fenced     concurrent  concurrent     concurrent    last-epoch      last-epoch
init      current  ok         concurrent  concurrent     concurrent    ok              ok
init      newer    fenced     concurrent  concurrent     concurrent    fenced          fenced
init      none     ok         concurrent  concurrent     concurrent    ok              ok
commit-0  older    fenced     fenced      fenced         fenced        fenced          fenced
commit-0  current  state      ok          concurrent     concurrent    ok              state
commit-0  newer    fenced     fenced      fenced         fenced        fenced          fenced
abort-0   older    fenced     fenced      fenced         fenced        fenced          fenced
abort-0   current  state      ok          concurrent     concurrent    state           ok
abort-0   newer    fenced     fenced      fenced         fenced        fenced          fenced
commit-2  older    fenced     fenced      concurrent     concurrent    ok              state
commit-2  current  state      ok          concurrent     concurrent    state           state
commit-2  newer    fenced     fenced      concurrent     concurrent    fenced          fenced
abort-2   older    fenced     fenced      concurrent     concurrent    state           ok
abort-2   current  ok         ok          concurrent     concurrent    ok              ok
abort-2   newer    fenced     fenced      concurrent     concurrent    fenced          fenced
"""
"""The result by request, epoch and state. "last-epoch" succeeds only if EndTxn bumped the epoch, or else is fenced."""

ERRORS = {
    "ok": ErrorCode.NONE,
    "last-epoch": ErrorCode.NONE,
    "fenced": ErrorCode.PRODUCER_FENCED,
    "concurrent": ErrorCode.CONCURRENT_TRANSACTIONS,
    "abortable": ErrorCode.TRANSACTION_ABORTABLE,
    "state": ErrorCode.INVALID_TXN_STATE,
}


class Coordinator:
    """A shard whose decisions are committed immediately, and a manual clock."""

    def __init__(self) -> None:
        self.transaction_version = 2
        settings = TransactionSettings(id_expiration_ms=10_000)
        self.shard = TransactionShard(settings, SilentTracer(), lambda: self.transaction_version > 0)
        self.now_ms = 1_000_000
        self.log: list[LogRecord] = []

    @property
    def now(self) -> Moment:
        return Moment(self.now_ms, self.now_ms)

    def apply(self, decision: Decision) -> TransactionResponse:
        self.log += decision.records
        self.shard.accept(decision)
        response: TransactionResponse = decision.completions[0].reply
        return response

    def init(
        self, producer: tuple[int, int] = (-1, -1), spare: int = 7, timeout_ms: int = 60_000
    ) -> TransactionResponse:
        request = InitRequest("t", timeout_ms, *producer, spare)
        return self.apply(self.shard.init_producer_id(1, request, self.now))

    def add(self, producer: tuple[int, int], version: int = 0) -> TransactionResponse:
        return self.apply(self.shard.add_partitions(1, AddRequest("t", *producer, [PARTITION], version), self.now))

    def end(self, producer: tuple[int, int], is_commit: bool, version: int = 0, spare: int = -1) -> TransactionResponse:
        return self.apply(self.shard.end(1, EndRequest("t", *producer, is_commit, version, spare), self.now))

    def complete(self) -> None:
        self.apply(self.shard.complete(1, self.state, self.now))

    @property
    def state(self) -> Transaction:
        found = self.shard.get("t")
        assert found is not None
        return found

    def put(self, **changes: object) -> None:
        changed = replace(self.state, **changes)  # type: ignore[arg-type]
        self.shard.accept(Decision(after=(("t", changed),)))


def with_ongoing_transaction(version: int = 0) -> Coordinator:
    """Return a coordinator where producer 7 has an ongoing transaction in epoch 0."""
    coordinator = Coordinator()
    assert coordinator.init() == TransactionResponse(ErrorCode.NONE, 7, 0)
    assert coordinator.add((7, 0), version).error is ErrorCode.NONE
    return coordinator


def in_state(state: str, version: int) -> Coordinator:
    """Return a coordinator that has been driven into a state by requests. The epoch is greater than 0."""
    coordinator = Coordinator()
    coordinator.init()
    producer = (7, coordinator.init().epoch)
    if state != "Empty":
        coordinator.add(producer, version)
    if state not in ("Empty", "Ongoing"):
        coordinator.end(producer, state.endswith("Commit"), version)
    if state.startswith("Complete"):
        coordinator.complete()
    assert coordinator.state.state.value == state
    return coordinator


def send_request(coordinator: Coordinator, request: str, producer: tuple[int, int]) -> ErrorCode:
    kind, _, version = request.partition("-")
    if kind == "add":
        return coordinator.add(producer, 2).error
    if kind == "init":
        return coordinator.init(producer).error
    if kind == "verify":
        verification = AddRequest("t", *producer, [PARTITION])
        found: ErrorCode = coordinator.shard.verify_partitions(1, verification).completions[0].reply[PARTITION]
        return found
    return coordinator.end(producer, kind == "commit", int(version)).error


@pytest.mark.parametrize("version", [0, 2])
def test_result_of_each_request_in_each_state_matches_kafka(version: int) -> None:
    header, *rows = [line.split() for line in EXPECTED.strip().splitlines()]
    mismatches = []
    for request, epoch, *results in rows:
        for state, expected in zip(header[2:], results, strict=True):
            coordinator = in_state(state, version)
            current = coordinator.state.epoch
            request_epoch = {"older": current - 1, "current": current, "newer": current + 1, "none": -1}[epoch]
            error = send_request(coordinator, request, (7 if request_epoch >= 0 else -1, request_epoch))
            expected_error = ERRORS[expected]
            if expected == "last-epoch" and version == 0:
                expected_error = ErrorCode.PRODUCER_FENCED
            if error is not expected_error:
                mismatches.append(f"{request} {epoch} when {state}: {error.name}, not {expected_error.name}")
    assert mismatches == []


@pytest.mark.parametrize("request_", ["add", "verify", "init", "commit-0", "abort-0", "commit-2", "abort-2"])
def test_wrong_producer_id_is_rejected_in_every_state(request_: str) -> None:
    rejected = ErrorCode.PRODUCER_FENCED if request_ == "init" else ErrorCode.INVALID_PRODUCER_ID_MAPPING
    checks_id_first = request_ in ("verify", "commit-0", "abort-0")
    for state in ("Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"):
        is_concurrent = state.startswith("Prepare") and not checks_id_first
        expected_error = ErrorCode.CONCURRENT_TRANSACTIONS if is_concurrent else rejected
        assert send_request(in_state(state, 2), request_, (8, 1)) is expected_error, state


@pytest.mark.parametrize("request_", ["add", "verify", "commit-0", "abort-0", "commit-2", "abort-2"])
def test_unknown_transactional_id_gets_invalid_producer_id_mapping(request_: str) -> None:
    assert send_request(Coordinator(), request_, (7, 0)) is ErrorCode.INVALID_PRODUCER_ID_MAPPING


def test_transition_table_covers_every_state_and_dead_is_terminal() -> None:
    assert set(TRANSITIONS) == set(TransactionState)
    assert not TRANSITIONS[STATES.DEAD]
    with pytest.raises(AssertionError):
        next_state(STATES.PREPARE_COMMIT, TransactionEvent.ABORT)


@pytest.mark.parametrize("is_commit", [True, False])
@pytest.mark.parametrize("version", [0, 2])
def test_end_txn_moves_through_prepare_to_complete(version: int, is_commit: bool) -> None:
    coordinator = with_ongoing_transaction(version)
    response = coordinator.end((7, 0), is_commit, version)
    epoch = 1 if version == 2 else 0
    identity = (7, 1) if version == 2 else (-1, -1)
    assert (response.error, response.producer_id, response.epoch) == (ErrorCode.NONE, *identity)
    assert response.ending is not None and response.ending.partitions == (PARTITION,)
    assert coordinator.state.state is (STATES.PREPARE_COMMIT if is_commit else STATES.PREPARE_ABORT)
    assert coordinator.add((7, epoch)).error is ErrorCode.CONCURRENT_TRANSACTIONS
    assert coordinator.init().error is ErrorCode.CONCURRENT_TRANSACTIONS
    coordinator.complete()
    assert coordinator.state.state is (STATES.COMPLETE_COMMIT if is_commit else STATES.COMPLETE_ABORT)
    assert coordinator.add((7, epoch), version).error is ErrorCode.NONE


@pytest.mark.parametrize("version", [0, 2])
def test_end_txn_retry_gets_same_response(version: int) -> None:
    coordinator = with_ongoing_transaction(version)
    first = coordinator.end((7, 0), True, version)
    again = coordinator.end((7, 0), True, version)
    assert again == TransactionResponse(ErrorCode.CONCURRENT_TRANSACTIONS), "the markers are not written twice"
    coordinator.complete()
    assert coordinator.end((7, 0), True, version) == TransactionResponse(ErrorCode.NONE, first.producer_id, first.epoch)
    assert coordinator.end((7, 0), False, version).error is ErrorCode.INVALID_TXN_STATE


def test_init_producer_id_aborts_ongoing_transaction_and_fences_old_epoch() -> None:
    coordinator = with_ongoing_transaction()
    first = coordinator.init()
    assert first.error is ErrorCode.CONCURRENT_TRANSACTIONS and first.ending is not None
    assert (coordinator.state.state, coordinator.state.epoch) == (STATES.PREPARE_ABORT, 1)
    coordinator.complete()
    assert coordinator.init() == TransactionResponse(ErrorCode.NONE, 7, 2)
    assert coordinator.add((7, 0)).error is ErrorCode.PRODUCER_FENCED, "the old instance is fenced"
    assert coordinator.end((7, 0), True).error is ErrorCode.PRODUCER_FENCED


def timed_out(client_version: int, transaction_version: int, epoch: int = 0) -> Coordinator:
    """Return a coordinator that has aborted a timed-out transaction under the given transaction.version."""
    coordinator = Coordinator()
    coordinator.init()
    coordinator.put(epoch=epoch)
    coordinator.add((7, epoch), client_version)
    coordinator.now_ms += 60_000
    assert coordinator.shard.timed_out(coordinator.now_ms) == []
    coordinator.now_ms += 1
    assert coordinator.shard.timed_out(coordinator.now_ms) == ["t"]
    response = coordinator.apply(coordinator.shard.fence(1, "t", transaction_version, coordinator.now))
    assert response.ending is not None and response.ending.epoch == epoch + 1
    coordinator.complete()
    return coordinator


def test_v2_producer_recovers_from_timeout_by_aborting() -> None:
    coordinator = timed_out(2, 2)
    assert coordinator.end((7, 0), True, 2).error is ErrorCode.INVALID_TXN_STATE
    assert coordinator.end((7, 0), False, 2) == TransactionResponse(ErrorCode.NONE, 7, 1)
    assert coordinator.add((7, 1), 2).error is ErrorCode.NONE


def test_old_producer_recovers_from_timeout_with_init_producer_id() -> None:
    coordinator = timed_out(0, 2)
    assert coordinator.end((7, 0), False).error is ErrorCode.PRODUCER_FENCED
    assert coordinator.init((7, 0)) == TransactionResponse(ErrorCode.NONE, 7, 1)


def test_timeout_fences_producer_with_transaction_version_1() -> None:
    coordinator = timed_out(0, 1)
    assert coordinator.init((7, 0)).error is ErrorCode.PRODUCER_FENCED
    assert coordinator.init() == TransactionResponse(ErrorCode.NONE, 7, 2)


def test_timeout_in_last_epoch_rotates_producer_id() -> None:
    coordinator = timed_out(2, 2, LAST_EPOCH)
    assert coordinator.end((7, LAST_EPOCH + 1), False, 2, spare=9).error is ErrorCode.PRODUCER_FENCED
    assert coordinator.end((7, LAST_EPOCH), False, 2).error is ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    for _ in range(2):  # the second request is a retry
        assert coordinator.end((7, LAST_EPOCH), False, 2, spare=9) == TransactionResponse(ErrorCode.NONE, 9, 0)
    assert coordinator.add((9, 0), 2).error is ErrorCode.NONE


@pytest.mark.parametrize(
    ("producer", "expected"),
    [
        ((7, 0), TransactionResponse(ErrorCode.NONE, 7, 1)),
        ((8, 0), TransactionResponse(ErrorCode.PRODUCER_FENCED)),
        ((7, 5), TransactionResponse(ErrorCode.PRODUCER_FENCED)),
    ],
)
def test_epoch_bump_requires_current_producer_id_and_epoch(
    producer: tuple[int, int], expected: TransactionResponse
) -> None:
    coordinator = Coordinator()
    coordinator.init()
    assert coordinator.init(producer) == expected


def test_epoch_bump_retry_returns_same_epoch() -> None:
    coordinator = Coordinator()
    coordinator.init()
    assert coordinator.init((7, 0)) == TransactionResponse(ErrorCode.NONE, 7, 1)
    assert coordinator.init((7, 0)) == TransactionResponse(ErrorCode.NONE, 7, 1)
    assert coordinator.init((7, 1)) == TransactionResponse(ErrorCode.NONE, 7, 2)
    assert coordinator.init((7, 0)).error is ErrorCode.PRODUCER_FENCED


def test_init_producer_id_rotates_producer_id_when_epochs_are_exhausted() -> None:
    coordinator = Coordinator()
    coordinator.init()
    coordinator.put(epoch=LAST_EPOCH)
    assert coordinator.shard.needs_producer_id("t")
    assert coordinator.init(spare=-1).error is ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    assert coordinator.init(spare=9) == TransactionResponse(ErrorCode.NONE, 9, 0)
    assert coordinator.init((7, LAST_EPOCH), spare=10) == TransactionResponse(ErrorCode.PRODUCER_FENCED)


def test_end_txn_in_last_epoch_rotates_producer_id_and_can_be_retried() -> None:
    coordinator = Coordinator()
    coordinator.init()
    coordinator.put(epoch=LAST_EPOCH)
    coordinator.add((7, LAST_EPOCH), 2)
    response = coordinator.end((7, LAST_EPOCH), True, 2, spare=9)
    assert (response.error, response.producer_id, response.epoch) == (ErrorCode.NONE, 9, 0)
    assert response.ending is not None and (response.ending.producer_id, response.ending.epoch) == (7, LAST_EPOCH + 1)
    coordinator.complete()
    assert coordinator.end((7, LAST_EPOCH), True, 2) == TransactionResponse(ErrorCode.NONE, 9, 0)
    assert coordinator.add((9, 0), 2).error is ErrorCode.NONE


def test_abort_without_partitions_is_allowed_only_in_version_2() -> None:
    coordinator = Coordinator()
    coordinator.init()
    assert coordinator.end((7, 0), False, 0).error is ErrorCode.INVALID_TXN_STATE
    assert coordinator.end((7, 0), True, 2).error is ErrorCode.INVALID_TXN_STATE
    response = coordinator.end((7, 0), False, 2)
    assert (response.error, response.epoch) == (ErrorCode.NONE, 1)


def test_fatal_error_comes_from_cached_state_without_a_write() -> None:
    shard, now = with_ongoing_transaction().shard, Moment(0, 0)
    rejected = shard.end(1, EndRequest("t", 7, 3, True, 2), now)
    assert not rejected.records and not rejected.after
    assert rejected.completions[0].reply.error is ErrorCode.PRODUCER_FENCED


def test_verification_does_not_change_state() -> None:
    coordinator = with_ongoing_transaction()
    other = TopicPartition("orders", 1)

    def verify(producer: tuple[int, int]) -> dict[TopicPartition, ErrorCode]:
        decision = coordinator.shard.verify_partitions(1, AddRequest("t", *producer, [PARTITION, other]))
        assert not decision.after
        found: dict[TopicPartition, ErrorCode] = decision.completions[0].reply
        return found

    assert verify((7, 0)) == {PARTITION: ErrorCode.NONE, other: ErrorCode.TRANSACTION_ABORTABLE}
    assert set(verify((7, 1)).values()) == {ErrorCode.PRODUCER_FENCED}
    assert set(verify((8, 0)).values()) == {ErrorCode.INVALID_PRODUCER_ID_MAPPING}
    coordinator.end((7, 0), True)
    assert set(verify((7, 0)).values()) == {ErrorCode.CONCURRENT_TRANSACTIONS}
    coordinator.complete()
    assert set(verify((7, 0)).values()) == {ErrorCode.TRANSACTION_ABORTABLE}


def test_idle_transactional_id_expires_unless_transaction_is_ongoing() -> None:
    coordinator = with_ongoing_transaction()
    coordinator.now_ms += 10_001
    assert not coordinator.shard.expire(coordinator.now_ms).records
    coordinator.end((7, 0), True)
    coordinator.complete()
    coordinator.now_ms += 10_000
    decision = coordinator.shard.expire(coordinator.now_ms)
    assert [value for _, value in decision.records] == [None]
    coordinator.shard.accept(decision)
    assert coordinator.shard.get("t") is None


@pytest.mark.parametrize(
    ("state", "request_name"), [("Ongoing", "commit-2"), ("CompleteCommit", "add"), ("CompleteAbort", "init")]
)
def test_id_that_used_version_2_is_stuck_after_its_first_change_at_level_0(state: str, request_name: str) -> None:
    coordinator = in_state(state, 2)
    producer, written = (7, coordinator.state.epoch), list(coordinator.log)
    coordinator.transaction_version = 0
    assert send_request(coordinator, request_name, producer) is ErrorCode.UNSUPPORTED_VERSION
    coordinator.transaction_version = 2
    assert send_request(coordinator, request_name, producer) is ErrorCode.CONCURRENT_TRANSACTIONS
    assert coordinator.apply(coordinator.shard.fence(1, "t", 2, coordinator.now)).ending is None
    assert coordinator.shard.expire(coordinator.now_ms + 10**9).records == ()
    assert (coordinator.log, coordinator.state.state.value) == (written, state)


def test_transaction_that_is_fenced_at_level_0_is_stored_without_the_version_of_its_client() -> None:
    coordinator = with_ongoing_transaction(2)
    coordinator.transaction_version = 0
    coordinator.apply(coordinator.shard.fence(1, "t", 0, coordinator.now))
    coordinator.complete()
    assert coordinator.init().error is ErrorCode.NONE


def test_replay_rebuilds_state_and_pending_markers() -> None:
    coordinator = with_ongoing_transaction(2)
    coordinator.end((7, 0), True, 2)
    successor = TransactionShard(TransactionSettings(), SilentTracer())
    for key, value in coordinator.log:
        successor.replay(key, value)
    assert [replace(each, last_epoch=0) for each in successor.listed()] == [replace(coordinator.state, last_epoch=0)]
    assert [each.transactional_id for each in successor.ending()] == ["t"]


@pytest.mark.thorough
@given(
    st.builds(
        Transaction,
        st.just("t"),
        st.integers(0, 2**62),
        st.integers(0, 2**15 - 1),
        st.just(-1),
        st.integers(-1, 2**62),
        st.integers(-1, 2**62),
        st.integers(0, 2**31 - 1),
        st.sampled_from(TransactionState),
        st.lists(st.builds(TopicPartition, st.sampled_from(["a", "b"]), st.integers(0, 50)), unique=True).map(
            lambda found: tuple(sorted(found))
        ),
        st.integers(-1, 2**50),
        st.integers(-1, 2**50),
        st.sampled_from([0, 2]),
    )
)
def test_transaction_metadata_round_trips(transaction: Transaction) -> None:
    assert read_transaction("t", write_transaction(transaction)) == transaction
