"""Works around a KeyError that aiokafka 0.14 raises in place of a request timeout.

After a timeout it looks the connection up to close it, but another task may have dropped that connection already.
"""

from __future__ import annotations

from typing import Any

from aiokafka.errors import RequestTimedOutError


def report_timeouts(client: Any) -> None:
    """Make an `AIOKafkaClient` raise RequestTimedOutError for every request that times out."""
    send = client.send

    async def send_or_time_out(*arguments: Any, **options: Any) -> Any:
        try:
            return await send(*arguments, **options)
        except KeyError as error:
            if isinstance(error.__context__, TimeoutError):
                raise RequestTimedOutError from error
            raise

    client.send = send_or_time_out
