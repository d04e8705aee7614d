"""What a transactional id may be asked, state by state, and which epoch a producer is given.

The answers are those of Kafka 4.2 (`TransactionCoordinator`, `TransactionMetadata`), for producers of both kinds.
"""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from fencepost.base.decisions import Decision, LogRecord
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.moments import Moment
from fencepost.base.ports import SilentTracer
from fencepost.server.transactions import (
    TRANSITIONS,
    AddRequest,
    EndRequest,
    InitRequest,
    Transaction,
    TransactionEvent,
    TransactionResponse,
    TransactionSettings,
    TransactionShard,
    TransactionState,
    next_state,
    read_transaction,
    write_key,
    write_transaction,
)

PARTITION = TopicPartition("orders", 0)
STATES = TransactionState
LAST_EPOCH = 2**15 - 2


ANSWERS = """
request   epoch    Empty      Ongoing     PrepareCommit  PrepareAbort  CompleteCommit  CompleteAbort
add       older    fenced     fenced      concurrent     concurrent    fenced          fenced
add       current  ok         ok          concurrent     concurrent    ok              ok
add       newer    fenced     fenced      concurrent     concurrent    fenced          fenced
verify    older    fenced     fenced      fenced         fenced        fenced          fenced
verify    current  abortable  ok          concurrent     concurrent    abortable       abortable
verify    newer    fenced     fenced      fenced         fenced        fenced          fenced
init      older    fenced     concurrent  concurrent     concurrent    remembered      remembered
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
"""The answer by request, epoch and state. "remembered": only when the transaction raised the epoch, else fenced."""

ERRORS = {
    "ok": ErrorCode.NONE,
    "remembered": ErrorCode.NONE,
    "fenced": ErrorCode.PRODUCER_FENCED,
    "concurrent": ErrorCode.CONCURRENT_TRANSACTIONS,
    "abortable": ErrorCode.TRANSACTION_ABORTABLE,
    "state": ErrorCode.INVALID_TXN_STATE,
}


class Coordinator:
    """A shard whose decisions are written at once, and the clock."""

    def __init__(self) -> None:
        self.shard = TransactionShard(TransactionSettings(id_expiration_ms=10_000), SilentTracer())
        self.now_ms = 1_000_000
        self.log: list[LogRecord] = []

    @property
    def now(self) -> Moment:
        return Moment(self.now_ms, self.now_ms)

    def take(self, decision: Decision) -> TransactionResponse:
        self.log += decision.records
        self.shard.accept(decision)
        reply: TransactionResponse = decision.answers[0].reply
        return reply

    def init(
        self, producer: tuple[int, int] = (-1, -1), spare: int = 7, timeout_ms: int = 60_000
    ) -> TransactionResponse:
        request = InitRequest("t", timeout_ms, *producer, spare)
        return self.take(self.shard.init_producer_id(1, request, self.now))

    def add(self, producer: tuple[int, int], version: int = 0) -> TransactionResponse:
        return self.take(self.shard.add_partitions(1, AddRequest("t", *producer, [PARTITION], version), self.now))

    def end(self, producer: tuple[int, int], is_commit: bool, version: int = 0, spare: int = -1) -> TransactionResponse:
        return self.take(self.shard.end(1, EndRequest("t", *producer, is_commit, version, spare), self.now))

    def complete(self) -> None:
        self.take(self.shard.complete(1, self.state, self.now))

    @property
    def state(self) -> Transaction:
        found = self.shard.get("t")
        assert found is not None
        return found

    def put(self, **changes: object) -> None:
        changed = replace(self.state, **changes)  # type: ignore[arg-type]
        self.shard.accept(Decision(after=(("t", changed),)))


def begun(version: int = 0) -> Coordinator:
    """A producer with id 7 and epoch 0 that has begun a transaction."""
    coordinator = Coordinator()
    assert coordinator.init() == TransactionResponse(ErrorCode.NONE, 7, 0)
    assert coordinator.add((7, 0), version).error is ErrorCode.NONE
    return coordinator


def in_state(state: str, version: int) -> Coordinator:
    """A producer whose transactional id has come to a state by what it asked; its epoch is not the first."""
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


def answer(coordinator: Coordinator, request: str, producer: tuple[int, int]) -> ErrorCode:
    kind, _, version = request.partition("-")
    if kind == "add":
        return coordinator.add(producer, 2).error
    if kind == "init":
        return coordinator.init(producer).error
    if kind == "verify":
        asked = AddRequest("t", *producer, [PARTITION])
        found: ErrorCode = coordinator.shard.verify_partitions(1, asked).answers[0].reply[PARTITION]
        return found
    return coordinator.end(producer, kind == "commit", int(version)).error


@pytest.mark.parametrize("version", [0, 2])
def test_every_state_answers_every_request_as_kafka_does(version: int) -> None:
    header, *rows = [line.split() for line in ANSWERS.strip().splitlines()]
    wrong = []
    for request, epoch, *answers in rows:
        for state, expected in zip(header[2:], answers, strict=True):
            coordinator = in_state(state, version)
            known = coordinator.state.epoch
            asked = {"older": known - 1, "current": known, "newer": known + 1, "none": -1}[epoch]
            error = answer(coordinator, request, (7 if asked >= 0 else -1, asked))
            right = ERRORS[expected]
            if expected == "remembered" and version == 0:
                right = ErrorCode.PRODUCER_FENCED
            if error is not right:
                wrong.append(f"{request} {epoch} when {state}: {error.name}, not {right.name}")
    assert wrong == []


@pytest.mark.parametrize("request_", ["add", "verify", "init", "commit-0", "abort-0", "commit-2", "abort-2"])
def test_another_producer_id_is_refused_unless_the_last_transaction_is_still_ending(request_: str) -> None:
    refused = ErrorCode.PRODUCER_FENCED if request_ == "init" else ErrorCode.INVALID_PRODUCER_ID_MAPPING
    checks_id_first = request_ in ("verify", "commit-0", "abort-0")
    for state in ("Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"):
        is_hidden = state.startswith("Prepare") and not checks_id_first
        right = ErrorCode.CONCURRENT_TRANSACTIONS if is_hidden else refused
        assert answer(in_state(state, 2), request_, (8, 1)) is right, state


@pytest.mark.parametrize("request_", ["add", "verify", "commit-0", "abort-0", "commit-2", "abort-2"])
def test_an_id_that_no_producer_has_initialised_has_no_producer(request_: str) -> None:
    assert answer(Coordinator(), request_, (7, 0)) is ErrorCode.INVALID_PRODUCER_ID_MAPPING


def test_the_table_knows_every_state_and_nothing_leaves_the_dead() -> None:
    assert set(TRANSITIONS) == set(TransactionState)
    assert not TRANSITIONS[STATES.DEAD]
    with pytest.raises(AssertionError):
        next_state(STATES.PREPARE_COMMIT, TransactionEvent.ABORT)


@pytest.mark.parametrize("is_commit", [True, False])
@pytest.mark.parametrize("version", [0, 2])
def test_a_transaction_ends_as_its_producer_says(version: int, is_commit: bool) -> None:
    coordinator = begun(version)
    reply = coordinator.end((7, 0), is_commit, version)
    epoch = 1 if version == 2 else 0
    told = (7, 1) if version == 2 else (-1, -1)
    assert (reply.error, reply.producer_id, reply.epoch) == (ErrorCode.NONE, *told)
    assert reply.ending is not None and reply.ending.partitions == (PARTITION,)
    assert coordinator.state.state is (STATES.PREPARE_COMMIT if is_commit else STATES.PREPARE_ABORT)
    assert coordinator.add((7, epoch)).error is ErrorCode.CONCURRENT_TRANSACTIONS
    assert coordinator.init().error is ErrorCode.CONCURRENT_TRANSACTIONS
    coordinator.complete()
    assert coordinator.state.state is (STATES.COMPLETE_COMMIT if is_commit else STATES.COMPLETE_ABORT)
    assert coordinator.add((7, epoch), version).error is ErrorCode.NONE


@pytest.mark.parametrize("version", [0, 2])
def test_an_end_that_is_repeated_gets_the_same_answer(version: int) -> None:
    coordinator = begun(version)
    first = coordinator.end((7, 0), True, version)
    again = coordinator.end((7, 0), True, version)
    assert again == TransactionResponse(ErrorCode.CONCURRENT_TRANSACTIONS), "and no second set of markers"
    coordinator.complete()
    assert coordinator.end((7, 0), True, version) == TransactionResponse(ErrorCode.NONE, first.producer_id, first.epoch)
    assert coordinator.end((7, 0), False, version).error is ErrorCode.INVALID_TXN_STATE


def test_a_producer_that_comes_back_aborts_what_it_left_open_and_gets_its_own_epoch() -> None:
    coordinator = begun()
    first = coordinator.init()
    assert first.error is ErrorCode.CONCURRENT_TRANSACTIONS and first.ending is not None
    assert (coordinator.state.state, coordinator.state.epoch) == (STATES.PREPARE_ABORT, 1)
    coordinator.complete()
    assert coordinator.init() == TransactionResponse(ErrorCode.NONE, 7, 2)
    assert coordinator.add((7, 0)).error is ErrorCode.PRODUCER_FENCED, "the zombie"
    assert coordinator.end((7, 0), True).error is ErrorCode.PRODUCER_FENCED


def timed_out(client_version: int, transaction_version: int, epoch: int = 0) -> Coordinator:
    """A transaction that was aborted because it took too long, in a cluster with that transaction.version."""
    coordinator = Coordinator()
    coordinator.init()
    coordinator.put(epoch=epoch)
    coordinator.add((7, epoch), client_version)
    coordinator.now_ms += 60_000
    assert coordinator.shard.timed_out(coordinator.now_ms) == []
    coordinator.now_ms += 1
    assert coordinator.shard.timed_out(coordinator.now_ms) == ["t"]
    reply = coordinator.take(coordinator.shard.fence(1, "t", transaction_version, coordinator.now))
    assert reply.ending is not None and reply.ending.epoch == epoch + 1
    coordinator.complete()
    return coordinator


def test_a_producer_whose_transaction_took_too_long_may_abort_it_and_go_on() -> None:
    coordinator = timed_out(2, 2)
    assert coordinator.end((7, 0), True, 2).error is ErrorCode.INVALID_TXN_STATE
    assert coordinator.end((7, 0), False, 2) == TransactionResponse(ErrorCode.NONE, 7, 1)
    assert coordinator.add((7, 1), 2).error is ErrorCode.NONE


def test_an_older_producer_whose_transaction_took_too_long_asks_for_its_next_epoch() -> None:
    coordinator = timed_out(0, 2)
    assert coordinator.end((7, 0), False).error is ErrorCode.PRODUCER_FENCED
    assert coordinator.init((7, 0)) == TransactionResponse(ErrorCode.NONE, 7, 1)


def test_with_an_older_transaction_version_a_transaction_that_took_too_long_shuts_its_producer_out() -> None:
    coordinator = timed_out(0, 1)
    assert coordinator.init((7, 0)).error is ErrorCode.PRODUCER_FENCED
    assert coordinator.init() == TransactionResponse(ErrorCode.NONE, 7, 2)


def test_a_transaction_that_took_too_long_under_the_last_epoch_leaves_its_producer_another_id() -> None:
    coordinator = timed_out(2, 2, LAST_EPOCH)
    assert coordinator.end((7, LAST_EPOCH + 1), False, 2, spare=9).error is ErrorCode.PRODUCER_FENCED
    assert coordinator.end((7, LAST_EPOCH), False, 2).error is ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    for _ in range(2):  # the second time because its answer was lost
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
def test_only_the_producer_itself_may_raise_its_epoch(producer: tuple[int, int], expected: TransactionResponse) -> None:
    coordinator = Coordinator()
    coordinator.init()
    assert coordinator.init(producer) == expected


def test_a_raised_epoch_whose_answer_was_lost_is_told_again() -> None:
    coordinator = Coordinator()
    coordinator.init()
    assert coordinator.init((7, 0)) == TransactionResponse(ErrorCode.NONE, 7, 1)
    assert coordinator.init((7, 0)) == TransactionResponse(ErrorCode.NONE, 7, 1)
    assert coordinator.init((7, 1)) == TransactionResponse(ErrorCode.NONE, 7, 2)
    assert coordinator.init((7, 0)).error is ErrorCode.PRODUCER_FENCED


def test_when_epochs_are_used_up_the_producer_gets_another_id() -> None:
    coordinator = Coordinator()
    coordinator.init()
    coordinator.put(epoch=LAST_EPOCH)
    assert coordinator.shard.needs_producer_id("t")
    assert coordinator.init(spare=-1).error is ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    assert coordinator.init(spare=9) == TransactionResponse(ErrorCode.NONE, 9, 0)
    assert coordinator.init((7, LAST_EPOCH), spare=10) == TransactionResponse(ErrorCode.PRODUCER_FENCED)


def test_an_end_with_the_last_epoch_brings_another_id_and_can_be_repeated() -> None:
    coordinator = Coordinator()
    coordinator.init()
    coordinator.put(epoch=LAST_EPOCH)
    coordinator.add((7, LAST_EPOCH), 2)
    reply = coordinator.end((7, LAST_EPOCH), True, 2, spare=9)
    assert (reply.error, reply.producer_id, reply.epoch) == (ErrorCode.NONE, 9, 0)
    assert reply.ending is not None and (reply.ending.producer_id, reply.ending.epoch) == (7, LAST_EPOCH + 1)
    coordinator.complete()
    assert coordinator.end((7, LAST_EPOCH), True, 2) == TransactionResponse(ErrorCode.NONE, 9, 0)
    assert coordinator.add((9, 0), 2).error is ErrorCode.NONE


def test_an_abort_without_a_partition_raises_the_epoch_of_new_producers_only() -> None:
    coordinator = Coordinator()
    coordinator.init()
    assert coordinator.end((7, 0), False, 0).error is ErrorCode.INVALID_TXN_STATE
    assert coordinator.end((7, 0), True, 2).error is ErrorCode.INVALID_TXN_STATE
    reply = coordinator.end((7, 0), False, 2)
    assert (reply.error, reply.epoch) == (ErrorCode.NONE, 1)


def test_a_refusal_waits_until_what_is_known_is_committed_once_more() -> None:
    """A coordinator that was replaced without knowing cannot commit it, and so refuses nobody."""
    shard, now = begun().shard, Moment(0, 0)
    refused = shard.end(1, EndRequest("t", 7, 3, True, 2), now)
    assert refused.waits_for_commit and not refused.after
    ((key, value),) = refused.records
    assert key == write_key("t") and value == write_transaction(shard.get("t"))
    unknown = shard.end(2, EndRequest("u", 7, 0, True, 2), now)
    assert unknown.records == ((write_key("u"), None),)
    asked_again = shard.init_producer_id(3, InitRequest("t", 60_000), now)
    assert asked_again.after and asked_again.answers[0].reply.error is ErrorCode.CONCURRENT_TRANSACTIONS


def test_what_is_asked_about_partitions_changes_nothing() -> None:
    coordinator = begun()
    other = TopicPartition("orders", 1)

    def ask(producer: tuple[int, int]) -> dict[TopicPartition, ErrorCode]:
        decision = coordinator.shard.verify_partitions(1, AddRequest("t", *producer, [PARTITION, other]))
        assert not decision.after
        found: dict[TopicPartition, ErrorCode] = decision.answers[0].reply
        return found

    assert ask((7, 0)) == {PARTITION: ErrorCode.NONE, other: ErrorCode.TRANSACTION_ABORTABLE}
    assert set(ask((7, 1)).values()) == {ErrorCode.PRODUCER_FENCED}
    assert set(ask((8, 0)).values()) == {ErrorCode.INVALID_PRODUCER_ID_MAPPING}
    coordinator.end((7, 0), True)
    assert set(ask((7, 0)).values()) == {ErrorCode.CONCURRENT_TRANSACTIONS}
    coordinator.complete()
    assert set(ask((7, 0)).values()) == {ErrorCode.TRANSACTION_ABORTABLE}


def test_an_id_that_is_not_used_is_forgotten_but_not_in_the_middle_of_something() -> None:
    coordinator = begun()
    coordinator.now_ms += 10_001
    assert not coordinator.shard.expire(coordinator.now_ms).records
    coordinator.end((7, 0), True)
    coordinator.complete()
    coordinator.now_ms += 10_000
    decision = coordinator.shard.expire(coordinator.now_ms)
    assert [value for _, value in decision.records] == [None]
    coordinator.shard.accept(decision)
    assert coordinator.shard.get("t") is None


def test_the_log_alone_makes_the_same_state() -> None:
    coordinator = begun(2)
    coordinator.end((7, 0), True, 2)
    successor = TransactionShard(TransactionSettings(), SilentTracer())
    for key, value in coordinator.log:
        successor.replay(key, value)
    assert [replace(each, last_epoch=0) for each in successor.listed()] == [replace(coordinator.state, last_epoch=0)]
    decision = successor.ending(1)
    assert [each.transactional_id for each in decision.answers[0].reply] == ["t"]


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
def test_a_transaction_survives_the_log(transaction: Transaction) -> None:
    assert read_transaction("t", write_transaction(transaction)) == transaction
