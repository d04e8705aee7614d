"""Random faults make sends and commits fail. An application passes if it does what it can about them."""

import asyncio
import re
import warnings
from contextlib import suppress

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import CommitFailedError, KafkaError
from tests.testing.small_producer import SMALL
from tests.testing.unguided_bugs import bill

from fencepost import CheckFailed, Inconclusive, PartialPass, simulated
from fencepost.testing.random_faults import error_faults
from fencepost.testing.schedules import selection

pytestmark = pytest.mark.thorough


async def ignore_errors(producer, order):
    with suppress(KafkaError):
        await bill(producer, order)


async def retry(producer, order):
    while True:
        with suppress(KafkaError):
            return await bill(producer, order)


@pytest.fixture(autouse=True)
def _only_random_errors_in_every_seed(monkeypatch):
    monkeypatch.setattr(error_faults, "_SEND_IN_PLAY", 1)
    monkeypatch.setattr(error_faults, "_COMMIT_IN_PLAY", 1)
    monkeypatch.setattr(selection, "catalogue", tuple)


def warnings_of(send, *, restart=True, faults=("fail",), seeds=2, **options):
    """Test a worker that calls `send` for each order. `options` are its producer's."""

    async def main():
        settings = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
        async with AIOKafkaConsumer("orders", **settings) as consumer, AIOKafkaProducer(**options) as producer:
            async for order in consumer:
                await send(producer, order)
                with suppress(CommitFailedError):
                    await consumer.commit()

    @simulated(1, {"orders": 1, "invoices": 1}, seeds=seeds, faults=faults, **SMALL)
    async def test(sim):
        async with AIOKafkaProducer() as shop:
            for number in range(12):
                await shop.send_and_wait("orders", b"tea", b"order-%d" % number)
        service = asyncio.create_task(sim.client("billing", main, restart=restart))
        await sim.verify(group="billing", input="orders", output="invoices", timeout="15s")
        service.cancel()

    with warnings.catch_warnings(record=True, action="always", category=PartialPass) as caught:
        test()
    return "\n".join(str(one.message) for one in caught if one.category is PartialPass)


@pytest.mark.parametrize(
    "options", [{"enable_idempotence": True}, {"request_timeout_ms": 2000, "faults": ["partition"], "seeds": 20}]
)
@pytest.mark.extended_except("options1")
def test_worker_that_ignores_a_failed_send_fails(options):
    with pytest.raises(CheckFailed, match="lost"):
        warnings_of(ignore_errors, **options)


@pytest.mark.parametrize(("send", "is_idempotent"), [(bill, True), (retry, False)])
@pytest.mark.extended_except("bill")
def test_worker_that_exits_or_retries_passes_with_a_summary(send, is_idempotent, capsys):
    assert not warnings_of(send, enable_idempotence=is_idempotent)
    assert re.search(r"2 seeds: no kill, \d+ failed sends?, .*, 2 failed commits", capsys.readouterr().err)


def test_exit_without_a_restart_warns_and_so_does_the_lack_of_a_failed_send():
    text = warnings_of(bill, restart=False, enable_idempotence=True)
    assert "A failed send ended" in text and "No send failed" in text


def test_endless_retries_on_a_producer_that_aiokafka_has_broken_do_not_pass():
    with pytest.raises(Inconclusive, match="OutOfOrderSequenceNumber"):
        warnings_of(retry, enable_idempotence=True)


def test_worker_that_exits_after_many_retries_on_a_broken_producer_passes():
    async def retry_and_exit(producer, order):
        for _ in range(50):
            with suppress(KafkaError):
                return await bill(producer, order)
        return await bill(producer, order)

    assert not warnings_of(retry_and_exit, enable_idempotence=True)
