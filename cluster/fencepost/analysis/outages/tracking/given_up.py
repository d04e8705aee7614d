"""Keeps the sends that a running producer gave up on. Their records are never acknowledged.

A built-in producer never sends a record again, unless it is a copier that waits for its sends. An application may, so
its send counts only while no later one has the same content.
"""

from __future__ import annotations

from collections.abc import Collection

from fencepost.analysis.clients.model import Send
from fencepost.base.trace.events import CLIENT_EXITS

_CANCELLED = "CancelledError"
"""The application stopped waiting, and its library may still deliver the record."""


class GivenUpSends:
    """Those of one producer. `copies_again`: it is a copier that repeats a batch if a send fails."""

    def __init__(self) -> None:
        self.copies_again = False
        self._by_record: dict[object, Send] = {}

    def on_ended(self, send: Send, *, is_run_ending: bool) -> None:
        """Note a send's outcome. One that fails during the final healing was still in flight when the run ended."""
        if self._by_record and self._repeated_by(send):
            del self._by_record[_record_of(send)]
        if send.has_failed and not is_run_ending and self._is_final(send):
            self._by_record.setdefault(_record_of(send), send)

    def without_repeated(self, pending: Collection[Send]) -> list[Send]:
        """Return them in the order of their ends, apart from those that a pending send repeats."""
        repeated = set(map(self._repeated_by, pending))
        return [send for send in self._by_record.values() if send not in repeated]

    def _repeated_by(self, later: Send) -> Send | None:
        earlier = self._by_record.get(_record_of(later))
        return earlier if earlier is not None and earlier.ended_us <= later.called_us else None

    def _is_final(self, send: Send) -> bool:
        """Whether a send that failed was the last attempt at its record, as far as its producer shows."""
        if send.producer.source == "workload":
            has_exited = send.is_cut_off or send.error in CLIENT_EXITS
            return not (has_exited or send.is_aborted_on_purpose or self.copies_again)
        has_known_content = send.checksum >= 0
        may_redo_transaction = send.producer.hides_transaction_waits
        return has_known_content and send.error != _CANCELLED and not may_redo_transaction


def _record_of(send: Send) -> object:
    """Return what identifies a send's record. A workload's values are unique."""
    return send.record.value if send.record else (send.partition.topic, send.checksum)
