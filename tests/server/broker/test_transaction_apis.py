"""The transaction APIs on one broker, from the first request to what a reader of committed records sees."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from datetime import timedelta
from typing import Any
from uuid import UUID

import pytest
from lone_broker import Client, LoneBroker, alone, batch, encoded_request, on_broker, registration, turns
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId
from fencepost.base.limits import CONNECTION_BYTES_PENDING_MAX
from fencepost.server.transactions import InitRequest

PRODUCE, FETCH, LIST_OFFSETS, OFFSET_FETCH, FIND_COORDINATOR, INIT_PRODUCER_ID = 0, 1, 2, 9, 10, 22
ADD_PARTITIONS, ADD_OFFSETS, END_TXN, WRITE_TXN_MARKERS, TXN_OFFSET_COMMIT = range(24, 29)
DESCRIBE_PRODUCERS, DESCRIBE_TRANSACTIONS, LIST_TRANSACTIONS = 61, 65, 66
PROPERTIES = {
    "offsets.topic.num.partitions": "2",
    "transaction.state.log.num.partitions": "2",
    "transaction.state.log.min.isr": "1",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "100",
}
SELDOM = {**PROPERTIES, "transaction.abort.timed.out.transaction.cleanup.interval.ms": "60000"}
SOON_S = 1.0
COMMIT_S = 5.0
"""How long a coordinator waits for its replicas: `offsets.commit.timeout.ms`."""
ONE, TWO = NodeId(1), NodeId(2)


def name_of(error_code: Any) -> str:
    name: str = error_code.name.upper()
    return name


class Transactor:
    """A transactional producer of one topic, spoken byte by byte, and a reader of committed records."""

    def __init__(self, broker: LoneBroker) -> None:
        self.broker = broker
        self.client: Client = broker.client()
        self.producer = (-1, -1)
        self._sequence = 0

    async def prepare(self, timeout_s: float = 60.0) -> None:
        self.broker.set_image(replace(self.broker.image, offset=2, brokers={1: registration(1)}))
        self.broker.add_topic("orders")
        await self.client.ask(FIND_COORDINATOR, 4, {"key_type": 1, "coordinator_keys": ("t",)})
        await self.client.ask(FIND_COORDINATOR, 4, {"key_type": 0, "coordinator_keys": ("g",)})
        await turns()
        assert await self.init(timeout_s) == "NONE"

    async def init(self, timeout_s: float = 60.0) -> str:
        fields = {"transactional_id": "t", "transaction_timeout": timedelta(seconds=timeout_s)}
        reply = await self.client.ask(INIT_PRODUCER_ID, 4, {**fields, "producer_id": -1, "producer_epoch": -1})
        self.producer, self._sequence = (reply.producer_id, reply.producer_epoch), 0
        return name_of(reply.error_code)

    @property
    def identity(self) -> dict[str, Any]:
        return {"transactional_id": "t", "producer_id": self.producer[0], "producer_epoch": self.producer[1]}

    async def add(self, topic: str = "orders") -> str:
        topics = ({"name": topic, "partitions": (0,)},)
        fields = {f"v3_and_below_{key}": value for key, value in {**self.identity, "topics": topics}.items()}
        reply = await self.client.ask(ADD_PARTITIONS, 3, fields)
        return name_of(reply.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code)

    async def send(self, *values: bytes, version: int = 9) -> str:
        reply = await self.client.ask(PRODUCE, version, self.produce(*values))
        error = name_of(reply.responses[0].partition_responses[0].error_code)
        self._sequence += len(values) if error == "NONE" else 0
        return error

    def produce(self, *values: bytes) -> dict[str, Any]:
        return self.produce_at((0, self._sequence), values=values)

    def produce_at(self, *places: tuple[int, int], values: Sequence[bytes] = (b"a",)) -> dict[str, Any]:
        """The same batch for some partitions, each with its own sequence number."""
        producer: dict[str, Any] = {"producer_id": self.producer[0], "producer_epoch": self.producer[1]}
        parts = [
            {"index": number, "records": batch(*values, **producer, base_sequence=sequence, transactional=True)}
            for number, sequence in places
        ]
        topic: dict[str, Any] = {"name": "orders", "partition_data": tuple(parts)}
        return {"transactional_id": "t", "acks": -1, "timeout": timedelta(seconds=10), "topic_data": (topic,)}

    async def errors(self, count: int) -> list[list[str]]:
        """What has become of the produce requests that were sent, partition by partition."""
        found: list[Any] = []
        while len(found) < count:
            await turns()
            found += self.client.replies()
        return [[name_of(part.error_code) for part in reply.responses[0].partition_responses] for reply in found]

    async def end(self, is_commit: bool, version: int = 3) -> str:
        reply = await self.client.ask(END_TXN, version, {**self.identity, "committed": is_commit})
        if version >= 5 and name_of(reply.error_code) == "NONE":
            self.producer, self._sequence = (reply.producer_id, reply.producer_epoch), 0
        return name_of(reply.error_code)

    async def settled(self) -> None:
        """Wait until nothing is being ended."""
        while any(row.transaction_state.startswith("Prepare") for row in await self.listed()):
            await turns()

    async def listed(self, **filters: Any) -> Sequence[Any]:
        fields = {"state_filters": (), "producer_id_filters": (), "duration_filter": -1, **filters}
        reply = await self.client.ask(LIST_TRANSACTIONS, 2, {**fields})
        assert name_of(reply.error_code) == "NONE"
        states: Sequence[Any] = reply.transaction_states
        return states

    async def fetched(self, isolation_level: int = 1) -> Any:
        reply = await self.client.ask(FETCH, 4, self.fetching(isolation_level=isolation_level))
        return reply.responses[0].partitions[0]

    def fetching(self, **more: Any) -> dict[str, Any]:
        part = {"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1 << 20, "log_start_offset": -1}
        fields = {
            "max_wait": timedelta(0),
            "min_bytes": 1,
            "max_bytes": 1 << 20,
            "isolation_level": 1,
            "topics": ({"topic": "orders", "partitions": (part,)},),
        }
        return {**fields, **more}

    async def latest(self, isolation_level: int) -> int:
        topic = {"name": "orders", "partitions": ({"partition_index": 0, "timestamp": -1},)}
        reply = await self.client.ask(LIST_OFFSETS, 2, {"isolation_level": isolation_level, "topics": (topic,)})
        offset: int = reply.topics[0].partitions[0].offset
        return offset


def transacting(test: Any, timeout_s: float = 60.0) -> None:
    async def run(broker: LoneBroker) -> None:
        transactor = Transactor(broker)
        await transactor.prepare(timeout_s)
        await test(transactor)

    on_broker(run, PROPERTIES)


def test_a_coordinator_that_leads_again_forgets_what_it_had_begun_before() -> None:
    """What it wrote then would undo what its successor did meanwhile."""

    async def test(producer: Transactor) -> None:
        assert await producer.add() == "NONE"
        broker = producer.broker
        before = broker.context.transactions.hosted_for("t")
        assert before is not None
        number = before.partition.topic_partition.partition
        for epoch, leader in ((1, 2), (2, 1)):
            broker.change_partition("__transaction_state", number, leader=NodeId(leader), leader_epoch=epoch)
        await turns()
        with pytest.raises(KafkaError) as refused:
            await before.submit(lambda shard, token, now: shard.fence(token, "t", 2, now))
        assert refused.value.code is ErrorCode.NOT_COORDINATOR
        assert await producer.end(True) == "NONE"

    transacting(test)


async def begun(broker: LoneBroker) -> Transactor:
    """Return a producer whose transaction has a record."""
    producer = Transactor(broker)
    await producer.prepare()
    assert [await producer.add(), await producer.send(b"a")] == ["NONE", "NONE"]
    await broker.news()
    return producer


def coordinating(producer: Transactor) -> int:
    """In which partition the producer's transactions are kept."""
    hosted = producer.broker.context.transactions.hosted_for("t")
    assert hosted is not None
    return hosted.partition.topic_partition.partition


async def seconds_until_complete(producer: Transactor) -> float:
    """How long the producer's next transaction has to wait for the end of the last one."""
    began_s = producer.broker.loop.time()
    while [row.transaction_state for row in await producer.listed()] != ["CompleteCommit"]:
        await producer.broker.news()
    return producer.broker.loop.time() - began_s


def test_a_transaction_is_complete_soon_after_its_coordinator_has_enough_replicas_again() -> None:
    async def test(broker: LoneBroker) -> None:
        producer = await begun(broker)
        broker.change_partition("orders", 0, leader=TWO, leader_epoch=1)  # who writes no marker
        assert await producer.end(True) == "NONE"
        number = coordinating(producer)
        broker.change_partition("__transaction_state", number, replicas=(ONE, TWO))
        broker.change_partition("orders", 0, leader=ONE, leader_epoch=2)
        while await producer.latest(1) < 2:
            await broker.news()
        assert [row.transaction_state for row in await producer.listed()] == ["PrepareCommit"]
        broker.change_partition("__transaction_state", number, replicas=(ONE,))
        assert await seconds_until_complete(producer) < SOON_S

    on_broker(test, {**SELDOM, "transaction.state.log.min.isr": "2"})


def test_a_new_coordinator_ends_transactions_soon_after_it_can_commit_what_it_has_read() -> None:
    async def test(broker: LoneBroker) -> None:
        producer = await begun(broker)
        number = coordinating(producer)
        broker.change_partition("__transaction_state", number, replicas=(ONE, TWO), isr=(ONE, TWO))
        producer.client.send(END_TXN, 3, {**producer.identity, "committed": True})  # the other replica never has it
        await turns()
        for epoch, leader in ((1, TWO), (2, ONE)):
            broker.change_partition("__transaction_state", number, leader=leader, leader_epoch=epoch)
        await asyncio.sleep(30)
        broker.change_partition("__transaction_state", number, replicas=(ONE,), isr=(ONE,))
        producer.client = broker.client()
        assert await seconds_until_complete(producer) < SOON_S + COMMIT_S

    on_broker(test, SELDOM)


def test_readers_of_committed_records_wait_for_the_end_of_a_transaction() -> None:
    async def test(producer: Transactor) -> None:
        assert await producer.add() == "NONE"
        assert await producer.send(b"a", b"b") == "NONE"
        found = await producer.fetched()
        assert (found.last_stable_offset, found.high_watermark, len(found.records or b"")) == (0, 2, 0)
        assert (await producer.latest(0), await producer.latest(1)) == (2, 0)
        assert await producer.end(True) == "NONE"
        await producer.settled()
        found = await producer.fetched()
        assert (found.last_stable_offset, found.high_watermark, found.aborted_transactions) == (3, 3, ())
        assert await producer.latest(1) == 3

    transacting(test)


def test_a_reader_that_wants_many_bytes_gets_them_when_their_transaction_is_committed() -> None:
    """The log had them already when the reader came: that it does not grow says nothing."""

    async def test(producer: Transactor) -> None:
        assert await producer.add() == "NONE"
        assert await producer.send(bytes(1000)) == "NONE"
        reader, loop = producer.broker.client(), asyncio.get_running_loop()
        reader.send(FETCH, 4, producer.fetching(max_wait=timedelta(seconds=30), min_bytes=900))
        assert await producer.end(True) == "NONE"
        ended_s = loop.time()
        assert len((await reader.reply()).responses[0].partitions[0].records) > 1000
        assert loop.time() - ended_s < 1

    transacting(test)


def test_readers_of_committed_records_are_told_what_was_aborted() -> None:
    async def test(producer: Transactor) -> None:
        assert [await producer.add(), await producer.send(b"a"), await producer.end(False)] == ["NONE"] * 3
        await producer.settled()
        (aborted,) = (await producer.fetched()).aborted_transactions
        assert (aborted.producer_id, aborted.first_offset) == (producer.producer[0], 0)
        assert (await producer.fetched(isolation_level=0)).aborted_transactions is None

    transacting(test)


def test_a_batch_of_a_transaction_that_is_not_open_is_refused() -> None:
    async def test(producer: Transactor) -> None:
        assert await producer.send(b"hanging") == "INVALID_TXN_STATE"
        assert await producer.send(b"hanging", version=11) == "TRANSACTION_ABORTABLE"
        assert await producer.latest(0) == 0
        assert await producer.send(b"implied", version=12) == "NONE", "from version 12 on the leader adds the partition"
        zombie = Transactor(producer.broker)
        zombie.producer = producer.producer
        assert await producer.init() == "CONCURRENT_TRANSACTIONS"
        await producer.settled()
        assert await producer.init() == "NONE"
        assert await zombie.add() == "PRODUCER_FENCED"
        assert await zombie.send(b"late") == "INVALID_PRODUCER_EPOCH"

    transacting(test)


def test_every_end_raises_the_epoch_of_a_new_producer() -> None:
    async def test(producer: Transactor) -> None:
        epochs = []
        for number in range(3):
            assert await producer.send(b"%d" % number, version=12) == "NONE"
            assert await producer.end(number % 2 == 0, version=5) == "NONE"
            epochs.append(producer.producer[1])
        assert epochs == [1, 2, 3]

    transacting(test)


def test_a_transaction_that_takes_too_long_is_aborted() -> None:
    async def test(producer: Transactor) -> None:
        assert [await producer.add(), await producer.send(b"a")] == ["NONE", "NONE"]
        while await producer.latest(1) == 0:
            await turns()
            await producer.broker.context.when_image(lambda _: False, 50)
        assert [row.transaction_state for row in await producer.listed()] == ["CompleteAbort"]
        assert await producer.end(True) == "PRODUCER_FENCED"

    transacting(test, timeout_s=1.0)


@pytest.mark.parametrize("is_commit", [True, False])
def test_offsets_of_a_transaction_count_when_it_is_committed(is_commit: bool) -> None:
    async def test(producer: Transactor) -> None:
        part = {"partition_index": 0, "committed_offset": 7, "committed_leader_epoch": -1, "committed_metadata": ""}
        topic = {"name": "orders", "partitions": (part,)}
        fields = {**producer.identity, "group_id": "g", "generation_id": -1, "member_id": "", "topics": (topic,)}

        async def commit() -> str:
            reply = await producer.client.ask(TXN_OFFSET_COMMIT, 3, fields)
            return name_of(reply.topics[0].partitions[0].error_code)

        async def committed(stable: bool) -> tuple[int, str]:
            asked = {"name": "orders", "partition_indexes": (0,)}
            whole = {"group_id": "g", "topics": (asked,), "require_stable": stable}
            found = (await producer.client.ask(OFFSET_FETCH, 7, whole)).topics[0].partitions[0]
            return found.committed_offset, name_of(found.error_code)

        assert await commit() == "INVALID_TXN_STATE"
        added = await producer.client.ask(ADD_OFFSETS, 3, {**producer.identity, "group_id": "g"})
        assert name_of(added.error_code) == "NONE"
        assert await commit() == "NONE"
        assert await committed(stable=False) == (-1, "NONE")
        assert await committed(stable=True) == (-1, "UNSTABLE_OFFSET_COMMIT")
        assert await producer.end(is_commit) == "NONE"
        await producer.settled()
        assert await committed(stable=True) == (7 if is_commit else -1, "NONE")

    transacting(test)


def test_admins_find_and_end_what_is_open() -> None:
    async def test(producer: Transactor) -> None:
        assert [await producer.add(), await producer.send(b"a")] == ["NONE", "NONE"]
        assert [row.transactional_id for row in await producer.listed(state_filters=("Ongoing",))] == ["t"]
        assert not await producer.listed(transactional_id_pattern="other.*")
        assert [row.transactional_id for row in await producer.listed(transactional_id_pattern="[t-v]")] == ["t"]
        described = await producer.client.ask(DESCRIBE_TRANSACTIONS, 0, {"transactional_ids": ("t", "u")})
        found, missing = described.transaction_states
        assert (found.transaction_state, found.topics[0].topic) == ("Ongoing", "orders")
        assert name_of(missing.error_code) == "TRANSACTIONAL_ID_NOT_FOUND"
        where = {"topics": ({"name": "orders", "partition_indexes": (0,)},)}

        async def open_since() -> int:
            reply = await producer.client.ask(DESCRIBE_PRODUCERS, 0, where)
            start: int = reply.topics[0].partitions[0].active_producers[0].current_txn_start_offset
            return start

        assert await open_since() == 0
        marker = {"transaction_result": False, "coordinator_epoch": 0, **where}
        identity = {"producer_id": producer.producer[0], "producer_epoch": producer.producer[1]}
        reply = await producer.client.ask(WRITE_TXN_MARKERS, 1, {"markers": ({**marker, **identity},)})
        assert name_of(reply.markers[0].topics[0].partitions[0].error_code) == "NONE"
        assert await open_since() == -1

    transacting(test)


def test_no_pattern_keeps_a_broker_busy_and_none_that_is_broken_is_taken() -> None:
    async def run(broker: LoneBroker) -> None:
        producer = Transactor(broker)
        await producer.prepare()
        name = "a" * 40 + "!"
        request = InitRequest(name, 60_000, spare_producer_id=77)
        await broker.context.transactions.decide(
            name, lambda shard, token, now: shard.init_producer_id(token, request, now)
        )
        assert not await producer.listed(transactional_id_pattern="(a+)+")
        fields = {"state_filters": (), "producer_id_filters": (), "duration_filter": -1}
        broken = {**fields, "transactional_id_pattern": "(?=a)"}
        reply = await producer.client.ask(LIST_TRANSACTIONS, 2, broken)
        assert name_of(reply.error_code) == "INVALID_REGULAR_EXPRESSION", "RE2 looks at nothing twice"

    on_broker(run, PROPERTIES)


def test_a_marker_has_its_partition_synced_where_a_topic_asks_for_that() -> None:
    """The high watermark waits for the sync, and nobody else may append for long."""

    async def run(broker: LoneBroker) -> None:
        producer = Transactor(broker)
        await producer.prepare()
        assert [await producer.add(), await producer.send(b"a")] == ["NONE", "NONE"]
        marker = {
            "producer_id": producer.producer[0],
            "producer_epoch": producer.producer[1],
            "transaction_result": True,
            "coordinator_epoch": 0,
            "topics": ({"name": "orders", "partition_indexes": (0,)},),
        }
        reply = await producer.client.ask(WRITE_TXN_MARKERS, 1, {"markers": (marker,)})
        assert name_of(reply.markers[0].topics[0].partitions[0].error_code) == "NONE"

    on_broker(run, {**PROPERTIES, "log.flush.interval.messages": "1"})


def test_requests_that_wait_for_their_coordinator_are_bounded_by_their_bytes() -> None:
    async def run(broker: LoneBroker) -> None:
        producer = Transactor(broker)
        await producer.prepare()
        client, answered = broker.client(), asyncio.Event()
        call = broker.context.peers.call

        async def answer_late(*given: Any, **named: Any) -> Any:
            await answered.wait()
            return await call(*given, **named)

        broker.context.peers.call = answer_late  # type: ignore[method-assign]
        fields = producer.produce(bytes(1 << 20))
        frame = client.frame(PRODUCE, 9, encoded_request(PRODUCE, 9, fields))
        count = CONNECTION_BYTES_PENDING_MAX // len(frame) + 5
        client.sent *= count
        client.send_bytes(frame * (count - 4))
        assert client.transport.reading_paused
        answered.set()
        while client.transport.reading_paused:
            await turns()
        client.send_bytes(frame * 4)
        while len(client.sent) > 0:
            await turns()
            client.replies()

    on_broker(run, PROPERTIES)


def test_no_request_overtakes_one_that_waits_for_the_coordinator() -> None:
    """Not even when both came with the same bytes."""

    async def test(producer: Transactor) -> None:
        producer.broker.add_topic("orders", alone(UUID(int=99)), alone(UUID(int=99)))
        producer.client.send(PRODUCE, 12, producer.produce_at((1, 0)))
        assert await producer.errors(1) == [["NONE"]]
        producer.client.send(PRODUCE, 12, producer.produce_at((0, 0), (1, 1)))
        producer.client.send(PRODUCE, 12, producer.produce_at((1, 2)))
        assert await producer.errors(2) == [["NONE", "NONE"], ["NONE"]]

    transacting(test)


@pytest.mark.parametrize("version", [9, 12])
def test_the_batch_after_one_that_the_coordinator_did_not_hear_of_is_not_the_first(version: int) -> None:
    """To a leader that does not know the producer any number looks right, and the first batch would be refused."""

    async def test(producer: Transactor) -> None:
        assert await producer.add() == "NONE"
        peers = producer.broker.context.peers
        call = peers.call

        async def fail_once(*_: Any, **__: Any) -> Any:
            peers.call = call  # type: ignore[method-assign]
            raise KafkaError(ErrorCode.NETWORK_EXCEPTION)

        peers.call = fail_once  # type: ignore[method-assign]
        for sequence in (0, 1):
            producer.client.send(PRODUCE, version, producer.produce_at((0, sequence)))
        assert await producer.errors(2) == [["NOT_ENOUGH_REPLICAS"], ["OUT_OF_ORDER_SEQUENCE_NUMBER"]]
        for sequence in (0, 1):
            producer.client.send(PRODUCE, version, producer.produce_at((0, sequence)))
        assert await producer.errors(2) == [["NONE"], ["NONE"]]

    transacting(test)


def test_a_question_about_a_transaction_that_fails_closes_the_connection() -> None:
    async def run(broker: LoneBroker) -> None:
        producer = Transactor(broker)
        await producer.prepare()

        async def fail(*_: Any, **__: Any) -> Any:
            raise ZeroDivisionError

        broker.context.peers.call = fail  # type: ignore[method-assign]
        with pytest.raises(AssertionError):
            await producer.send(b"a")
        assert producer.client.transport.is_closed, "replies behind this one would never leave"
        assert [type(problem["exception"]) for problem in broker.loop.problems] == [ZeroDivisionError]

    on_broker(run, PROPERTIES, may_fail=True)


def test_committed_reading_goes_on_where_records_of_an_open_transaction_were_deleted() -> None:
    async def test(producer: Transactor) -> None:
        assert [await producer.add(), await producer.send(b"a", b"b")] == ["NONE"] * 2
        partition = producer.broker.partition("orders")
        assert partition.delete_records(-1) == (ErrorCode.NONE, 2)
        assert await producer.latest(1) == 2, "an offset below the log's start would be out of range"

    transacting(test)


def test_offsets_that_only_a_transaction_has_committed_expire_too() -> None:
    async def run(broker: LoneBroker) -> None:
        producer = Transactor(broker)
        await producer.prepare()
        topic = {"name": "orders", "partitions": ({"partition_index": 0, "committed_offset": 7},)}
        fields = {**producer.identity, "group_id": "g", "generation_id": -1, "member_id": "", "topics": (topic,)}
        await producer.client.ask(ADD_OFFSETS, 3, {**producer.identity, "group_id": "g"})
        await producer.client.ask(TXN_OFFSET_COMMIT, 3, fields)
        assert await producer.end(True) == "NONE"
        await producer.settled()

        def committed() -> Any:
            return broker.context.groups.look_up("g", lambda shard: shard.fetch(0, "g", None)).answers[0].reply

        assert committed()
        await asyncio.sleep(8 * 60)
        assert not committed()

    expiry = {"offsets.retention.minutes": "5", "offsets.retention.check.interval.ms": "60000"}
    on_broker(run, {**PROPERTIES, **expiry})


@pytest.mark.parametrize(
    ("changes", "error"),
    [
        ({"transaction_timeout": timedelta(0)}, "INVALID_TRANSACTION_TIMEOUT"),
        ({"transaction_timeout": timedelta(milliseconds=900_001)}, "INVALID_TRANSACTION_TIMEOUT"),
        ({"transaction_timeout": timedelta(milliseconds=900_000)}, "NONE"),
        ({"transactional_id": ""}, "INVALID_REQUEST"),
        ({"producer_id": 4}, "INVALID_REQUEST"),
        ({"transactional_id": None, "producer_epoch": 4}, "INVALID_REQUEST"),
        ({"transactional_id": None, "transaction_timeout": timedelta(0)}, "NONE"),
    ],
)
def test_a_producer_that_asks_wrongly_for_its_id_is_told_what_is_wrong(changes: dict[str, Any], error: str) -> None:
    async def test(producer: Transactor) -> None:
        fields = {"transactional_id": "t", "transaction_timeout": timedelta(seconds=60)}
        asked = {**fields, "producer_id": -1, "producer_epoch": -1, **changes}
        assert name_of((await producer.client.ask(INIT_PRODUCER_ID, 5, asked)).error_code) == error

    transacting(test)


@pytest.mark.parametrize("verify_only", [True, False])
def test_a_partition_that_does_not_exist_keeps_all_others_out(verify_only: bool) -> None:
    async def test(producer: Transactor) -> None:
        async def ask(version: int, *topics: str) -> list[str]:
            asked = tuple({"name": topic, "partitions": (0,)} for topic in topics)
            whole = {**producer.identity, "verify_only": verify_only, "topics": asked}
            reply = await producer.client.ask(ADD_PARTITIONS, version, {"transactions": (whole,)})
            found = reply.results_by_transaction[0].topic_results
            return [name_of(topic.results_by_partition[0].partition_error_code) for topic in found]

        assert await ask(5, "orders", "missing") == ["OPERATION_NOT_ATTEMPTED", "UNKNOWN_TOPIC_OR_PARTITION"]
        assert await ask(4, "orders") == ["TRANSACTION_ABORTABLE" if verify_only else "NONE"]

    transacting(test)


def test_admins_who_name_what_does_not_exist_are_told_so() -> None:
    async def test(producer: Transactor) -> None:
        topics = tuple({"name": name, "partition_indexes": (0,)} for name in ("missing", "no name", "orders"))
        reply = await producer.client.ask(DESCRIBE_PRODUCERS, 0, {"topics": topics})
        errors = [name_of(topic.partitions[0].error_code) for topic in reply.topics]
        assert errors == ["UNKNOWN_TOPIC_OR_PARTITION", "INVALID_TOPIC_EXCEPTION", "NONE"]
        identity = {"producer_id": producer.producer[0], "producer_epoch": producer.producer[1]}
        marker = {**identity, "transaction_result": False, "coordinator_epoch": 0, "topics": topics[:1]}
        reply = await producer.client.ask(WRITE_TXN_MARKERS, 1, {"markers": (marker,)})
        assert name_of(reply.markers[0].topics[0].partitions[0].error_code) == "UNKNOWN_TOPIC_OR_PARTITION"

    transacting(test)


def test_an_id_whose_transaction_never_began_passes_for_one_that_takes_long() -> None:
    """As in Kafka: the time at which it began is -1."""

    async def test(producer: Transactor) -> None:
        assert [row.transactional_id for row in await producer.listed(duration_filter=3_600_000)] == ["t"]
        assert await producer.add() == "NONE"
        assert not await producer.listed(duration_filter=3_600_000)

    transacting(test)


def test_a_producer_whose_transaction_took_too_long_aborts_it_and_goes_on() -> None:
    async def test(producer: Transactor) -> None:
        assert await producer.send(b"late", version=12) == "NONE"
        while [row.transaction_state for row in await producer.listed()] != ["CompleteAbort"]:
            await producer.broker.context.when_image(lambda _: False, 50)
        assert await producer.send(b"later", version=12) == "INVALID_PRODUCER_EPOCH"
        assert await producer.end(False, version=5) == "NONE"
        assert producer.producer[1] == 1
        assert await producer.send(b"next", version=12) == "NONE"
        assert await producer.end(True, version=5) == "NONE"

    transacting(test, timeout_s=1.0)


def test_a_batch_without_a_producer_belongs_to_no_transaction_whatever_it_says() -> None:
    async def test(producer: Transactor) -> None:
        producer.producer = (-1, -1)
        records = batch(b"a", transactional=True)
        topic = {"name": "orders", "partition_data": ({"index": 0, "records": records},)}
        fields = {"transactional_id": "t", "acks": -1, "timeout": timedelta(seconds=10), "topic_data": (topic,)}
        reply = await producer.client.ask(PRODUCE, 12, fields)
        assert name_of(reply.responses[0].partition_responses[0].error_code) == "NONE"

    transacting(test)
