"""Describes the workloads that did not recover, and finds those that their scenario stalls on purpose.

An intended stall is the experiment's result, so it fails a run only if the scenario checks `clients-recover`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from typing import NamedTuple

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.base.trace.clients import LoginFailed, RequestFailed
from fencepost.base.trace.events import RecordConsumed, Traced
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.workloads.group_consumers import batch_exceeds_poll_interval

_LOGIN = "SaslAuthenticate"
_DENIALS = {code.name for code in ErrorCode if code.name.endswith("_AUTHORIZATION_FAILED")}


class ReceivedError(NamedTuple):
    """An error that a broker sent, `at_s` seconds after the faults began."""

    error: str
    api: str
    at_s: float


class Stall(Struct, frozen=True):
    """What the trace shows of a stalled workload: its errors, and whether it still consumed after healing."""

    name: str
    errors: Sequence[ReceivedError]
    has_consumed: bool

    @classmethod
    def of(cls, name: str, trace: Sequence[Traced], start_us: int, healed_us: int) -> Stall:
        """Read it from a trace."""
        errors = []
        for traced in select(trace, RequestFailed, LoginFailed):
            event = traced.event
            if isinstance(event, RequestFailed | LoginFailed) and event.client == name:
                api = event.api if isinstance(event, RequestFailed) else _LOGIN
                errors.append(ReceivedError(event.error, api, (traced.time_us - start_us) / US_PER_SECOND))
        has_consumed = any(
            traced.node == name and traced.time_us >= healed_us for traced in select(trace, RecordConsumed)
        )
        return cls(name, errors, has_consumed)

    def describe(self, symptom: str) -> str:
        """Return the workload's own symptom, with the latest error that it got more than once."""
        counts = Counter((failure.error, failure.api) for failure in self.errors)
        for error, api, at_s in reversed(self.errors):
            is_routine = error == ErrorCode.MEMBER_ID_REQUIRED.name  # every new member gets it
            if (times := counts[error, api]) > 1 and not is_routine:
                return f"{symptom}; its last repeated error was {error} from {api} ({times:,} times until {at_s:.1f}s)"
        return symptom


def intended_cause(stall: Stall, client: Client, locked_out: Collection[str], lost_from: Collection[str]) -> str:
    """Return why the scenario itself keeps a client from recovering, or an empty string.

    `locked_out` has the users that lost a password or a permission, and `lost_from` the topics that lost records. Each
    cause also needs its symptom, so that it cannot excuse a client that stalled for another reason.
    """
    is_denied = any(failure.api == _LOGIN or failure.error in _DENIALS for failure in stall.errors)
    if stall.name in locked_out and is_denied:
        return "a step changed its password or revoked a permission"
    if client.group and batch_exceeds_poll_interval(client) and stall.has_consumed:
        return "its work on a full batch exceeds max.poll.interval.ms"
    is_out_of_sequence = any(failure.error == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER.name for failure in stall.errors)
    if client.writes in lost_from and client.library != "java" and is_out_of_sequence:
        return f"the cluster lost acknowledged records, and {client.library} does not reset its sequence numbers"
    return ""
