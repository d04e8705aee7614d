"""An application that copies records between topics."""

from tests.doubles.billing_clients import (
    consumer_of,
    feed,
    offsets_after,
    poll,
    process,
    producer_of,
)


async def copy(sim, reports, after_abort, *, sends_offsets=True, invoice=None):
    """Copy three batches, and abort the second one once."""

    async def transact(records, *, aborts, reports):
        process(sim, records if reports == "before" else ())
        await producer.begin_transaction()
        for record in records:
            await producer.send_and_wait("invoices", invoice or record.value)
        process(sim, records if reports == "inside" else ())
        if aborts:
            await producer.abort_transaction()
            return
        if sends_offsets:
            await producer.send_offsets_to_transaction(offsets_after(records), "billing")
        await producer.commit_transaction()
        process(sim, records if reports == "after" else ())
        if not sends_offsets:
            await consumer.commit()

    await feed(sim)
    async with consumer_of(sim) as consumer, producer_of(sim, transactional_id="billing") as producer:
        await transact(await poll(consumer, 2), aborts=False, reports=reports)
        await transact(aborted := await poll(consumer, 2), aborts=True, reports=reports)
        if after_abort == "rewinds":
            await consumer.seek_to_committed()
        elif after_abort == "gives up":
            await consumer.seek_to_committed()
            await transact(await poll(consumer, 2), aborts=True, reports=reports)
        elif after_abort == "carries over":
            process(sim, later := await poll(consumer, 2))
            await transact(aborted + later, aborts=False, reports="")
        elif after_abort != "continues":
            await transact(aborted, aborts=False, reports=reports if after_abort == "repeats" else "")
        while records := await poll(consumer, 2):
            await transact(records, aborts=False, reports=reports)
