"""The console consumer stores only the offsets of printed records, whenever it is interrupted."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from fencepost.tools.interrupts import Interrupts
from fencepost.tools.records.record_source import consume
from fencepost.tools.records.share_source import consume_shared


class Log:
    """A fake consumer of one endless partition, which records the stored offsets."""

    def __init__(self) -> None:
        self.polled = 0
        self.stored: list[int] = []

    def poll(self, _: float) -> Any:
        offset, self.polled = self.polled, self.polled + 1
        facts = {"partition": 0, "key": None, "value": b"", "topic": "t", "headers": None, "leader_epoch": 0}
        calls = {name: lambda value=value: value for name, value in facts.items()}
        return SimpleNamespace(error=lambda: None, offset=lambda: offset, timestamp=lambda: (1, 0), **calls)

    def store_offsets(self, message: Any) -> None:
        self.stored.append(message.offset())


def test_offset_is_stored_when_the_next_record_is_requested() -> None:
    log = Log()
    with Interrupts() as interrupts:
        records = consume(log, 2, -1, print, interrupts)
        assert next(records).offset == 0
        assert log.stored == []
        assert next(records).offset == 1
        assert log.stored == [0]
        assert list(records) == []
        assert log.stored == [0, 1]


def test_share_consumer_with_a_limit_of_zero_takes_no_record() -> None:
    log = Log()
    with Interrupts() as interrupts:
        assert list(consume_shared(log, None, (0, -1), print, interrupts)) == []
    assert log.polled == 0


class LateGroup:
    """A fake consumer without an assignment."""

    def poll(self, _: float) -> None: ...

    def assignment(self) -> list[str]:
        return []


def test_timeout_before_first_assignment_is_reported() -> None:
    messages: list[str] = []
    with Interrupts() as interrupts:
        assert list(consume(LateGroup(), -1, 0, messages.append, interrupts)) == []
    assert len(messages) == 1 and "--timeout-ms" in messages[0]
