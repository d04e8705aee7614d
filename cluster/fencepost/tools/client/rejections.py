"""Reports the errors that a producer retries, which librdkafka otherwise hides until the record times out.

librdkafka has no callback for them. Its `msg` debug context logs each failed batch, so this reads that log.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.tools.errors import remedy_for

_BATCH = re.compile(
    r"(?P<topic>[\w.-]+) \[(?P<partition>\d+)\]: MessageSet with \d+ message\(s\) (?:\([^)]*\) )?"
    r"(?:delivered|encountered error: (?P<error>.+?) \(actions (?P<actions>[\w,]*)\))"
)
_STALE_METADATA_ATTEMPTS = 3
"""An error that only makes the client refresh its metadata is routine, unless it persists."""


class RetriedErrors:
    """Prints each retried error of a partition once, and again after that partition has accepted a batch."""

    def __init__(self, say: Callable[[str], None]) -> None:
        from confluent_kafka import KafkaError

        self._say = say
        self._names = {KafkaError(code).str(): code.name for code in ErrorCode if code > 0}
        self._attempts: dict[str, Counter[str]] = {}

    @property
    def config(self) -> dict[str, Any]:
        """The producer's settings that send its log here."""
        return {"debug": "msg", "log_level": "7", "logger": self}

    def log(self, _level: int, template: str, *values: object) -> None:
        """Take a line of the log. confluent-kafka calls this as it would call a `logging.Logger`."""
        batch = _BATCH.search(template % values)
        if batch is None:
            return
        partition = f"{batch['topic']}-{batch['partition']}"
        if batch["error"] is None:
            self._attempts.pop(partition, None)
            return
        name, actions = self._names.get(batch["error"]), batch["actions"].split(",")
        if name is None or not {"Retry", "Refresh"} & {*actions} or "Permanent" in actions:
            return  # the client's own errors and the final ones have callbacks
        attempts = self._attempts.setdefault(partition, Counter())
        attempts[name] += 1
        if attempts[name] == (_STALE_METADATA_ATTEMPTS if "Refresh" in actions else 1):
            reason = batch["error"].removeprefix("Broker: ")
            self._say(f"The broker responds with {name} for {partition}: {reason}; retrying.\n{remedy_for(name)}")
