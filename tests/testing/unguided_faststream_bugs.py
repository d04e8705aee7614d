"""More pairs for `unguided_bugs`, written with FastStream 0.7, which you must install first.

python -m tests.testing.unguided_faststream_bugs SEEDS [NAME ...]
"""

import asyncio
import sys

from faststream import AckPolicy
from faststream.kafka import KafkaBroker, KafkaMessage
from tests.testing.unguided_bugs import application, main


async def serve(sim, ack_policy, timeout_s=None):
    broker = KafkaBroker(sim.bootstrap.split(","), enable_idempotence=True, logger=None)

    @broker.subscriber("orders", group_id="billing", auto_offset_reset="earliest", ack_policy=ack_policy)
    async def bill(order: bytes, message: KafkaMessage):
        await asyncio.sleep(0.3)
        async with asyncio.timeout(timeout_s):
            await broker.publish(order, "invoices", key=message.raw_message.key)

    try:
        await broker.start()
        await asyncio.Event().wait()
    finally:
        await broker.stop()


@application()
async def faststream_acknowledges_first(sim, is_fixed):
    """ag2ai/faststream 171. ACK_FIRST is the default."""
    await serve(sim, AckPolicy.NACK_ON_ERROR if is_fixed else AckPolicy.ACK_FIRST)


@application()
async def faststream_moves_past_an_error(sim, is_fixed):
    """ag2ai/faststream 1980 and 2618"""
    await serve(sim, AckPolicy.NACK_ON_ERROR if is_fixed else AckPolicy.REJECT_ON_ERROR, timeout_s=2)


if __name__ == "__main__":
    seeds, *names = sys.argv[1:]
    main(seeds, *(names or [faststream_acknowledges_first.__name__, faststream_moves_past_an_error.__name__]))
