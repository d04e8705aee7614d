"""Replaces repeated rows by their count, and marks long waits."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence

from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.sequence.rows import SequenceRow
from fencepost.analysis.wording import count, listed
from fencepost.base.ids import is_internal_partition, is_internal_topic
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import LoginFailed
from fencepost.base.trace.events import BatchAppended, HighWatermarkAdvanced, RaftRoleChanged
from fencepost.base.trace.groups import GroupAssigned, GroupStateChanged
from fencepost.base.trace.transactions import TransactionEnded, TransactionStateChanged
from fencepost.base.trace.waits import ConnectionFailed, WorkloadFailed
from fencepost.protocol.capture.message import DELIVERED, CapturedMessage, errors_in, partitions_in, structs_in

_HEARTBEAT_APIS = ("BrokerHeartbeat", "Heartbeat", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat")
_POLLING_APIS = ("Probe", "AppendEntries", "FollowMetadata", "Fetch")
_TRAFFIC_APIS = (
    "Produce",
    "Fetch",
    "ShareFetch",
    "ShareAcknowledge",
    "OffsetCommit",
    "TxnOffsetCommit",
    "AddPartitions",
    "EndTxn",
    "WriteMarkers",
)
_TRAFFIC_EVENTS = (BatchAppended, HighWatermarkAdvanced, TransactionEnded)
_RETRY_EVENTS = (ConnectionFailed, LoginFailed, WorkloadFailed, GroupAssigned, RaftRoleChanged)
_REMEMBERED_MAX = 10_000

_STEADY_S = 2.0
"""Traffic that recurs within this time is steady. Records that a person sends by hand are further apart."""

_COUNTED_S_MAX = 5.0
"""How often a live diagram prints its count while nothing else happens."""

_LONG_WAIT_S = 0.1
_LONG_WAIT_SHARE = 0.03
"""A wait is marked if it has that length, and this share of its diagram's time."""


def folded(rows: Iterable[SequenceRow], *, folds_traffic: bool = False) -> Iterator[SequenceRow]:
    """Replace heartbeats and empty fetches by a count, if they repeat the last one on their link.

    With `folds_traffic`, so are steady writes, reads and retries.
    """
    previous: dict[Hashable, SequenceRow] = {}
    repeats: Counter[str] = Counter()
    first: SequenceRow | None = None
    for row in rows:
        if len(previous) > _REMEMBERED_MAX:
            previous.clear()
        name = _idle_repeat(row, previous)
        if folds_traffic and (_is_steady(row, previous) or name):
            name = "messages" if row.message else "state changes"
        if first is not None and (not name or (folds_traffic and row.at_s - first.at_s >= _COUNTED_S_MAX)):
            yield _fold(first, repeats)
            first, repeats = None, Counter()
        if name:
            repeats[name] += 1
            first = first or row
        else:
            yield row
    if first is not None:
        yield _fold(first, repeats)


def _idle_repeat(row: SequenceRow, previous: dict[Hashable, SequenceRow]) -> str:
    """Remember a heartbeat or a fetch. If it is empty and repeats the last one, return what it is counted as."""
    message = row.message
    if message is None or message.api not in (*_HEARTBEAT_APIS, *_POLLING_APIS):
        return ""
    link = row.lanes, message.api, message.is_response
    last, previous[link] = previous.get(link), row
    return _repeat_name(message) if last and last.text == row.text and _is_empty(message) else ""


def _is_steady(row: SequenceRow, previous: dict[Hashable, SequenceRow]) -> bool:
    """Remember a row, and return whether a recent one differed from it at most in its records and offsets."""
    pattern: Hashable
    if (message := row.message) is not None:
        content = _is_empty(message) if message.api in _TRAFFIC_APIS else row.text
        if any(struct.get("diverging") for struct in structs_in(message.fields)):
            return False
        pattern = _exchange(message), content
    elif row.event is not None and isinstance(event := row.event.event, _TRAFFIC_EVENTS):
        pattern = row.lanes, event.kind, event.topic
    elif row.event is not None and isinstance(event := row.event.event, TransactionStateChanged):
        pattern = row.lanes, event.transactional_id, event.state
    else:
        return False
    last, previous[pattern] = previous.get(pattern), row
    return last is not None and (row.at_s - last.at_s <= _STEADY_S or _is_background(row))


def _is_background(row: SequenceRow) -> bool:
    """Whether a row belongs to an offset commit or a fetch without records, which recur at any interval."""
    if (message := row.message) is not None:
        is_internal = any(is_internal_partition(name) for name, _ in partitions_in(message.fields))
        is_empty_fetch = message.api == "Fetch" and message.is_response and _is_empty(message)
        return not errors_in(message.fields) and (is_internal or is_empty_fetch or message.api == "OffsetCommit")
    event = row.event.event if row.event else None
    is_on_follower = isinstance(event, HighWatermarkAdvanced) and event.role != "leader"
    return is_on_follower or (isinstance(event, _TRAFFIC_EVENTS) and is_internal_topic(event.topic))


def _exchange(message: CapturedMessage) -> Hashable:
    link = message.source, message.target, message.api, message.is_response
    return link, message.outcome, message.fault, tuple(errors_in(message.fields))


def _is_empty(message: CapturedMessage) -> bool:
    if message.fields is None:
        return message.api in _HEARTBEAT_APIS
    return not any(struct.get("records") or struct.get("entries") for struct in structs_in(message.fields))


def _repeat_name(message: CapturedMessage) -> str:
    if message.outcome != DELIVERED:
        return f"{message.outcome} messages"
    if errors_in(message.fields):
        return "errors"
    if message.is_response:
        return "responses"
    return "empty fetches" if message.api == "Fetch" else "heartbeats"


def _fold(first: SequenceRow, repeats: Counter[str]) -> SequenceRow:
    if repeats.total() == 1:
        return first
    return SequenceRow(first.at_s, f"{repeats.total()} repeated {listed(sorted(repeats))}")


def with_waits(rows: Sequence[SequenceRow], waiting_for: Callable[[float], str]) -> Iterator[SequenceRow]:
    """Fold the retries of an episode, and mark each long wait with what `waiting_for` returns for its middle."""
    if not rows:
        return
    long_s = max(_LONG_WAIT_S, _LONG_WAIT_SHARE * (rows[-1].at_s - rows[0].at_s))
    previous_s = rows[0].at_s
    repeats: list[SequenceRow] = []
    for row, is_repeat in zip(rows, _repeats(rows), strict=True):
        if is_repeat and row is not rows[-1]:
            repeats.append(row)
            continue
        waited_s = row.at_s - previous_s
        if waited_s >= long_s and (awaited := waiting_for(previous_s + waited_s / 2)):
            counted = f" ({count(len(repeats), 'repeated row')})" if repeats else ""
            yield SequenceRow(previous_s, shown(f"{duration_text(waited_s)}: {awaited}{counted}"))
        elif len(repeats) > 1:
            yield SequenceRow(previous_s, f"{len(repeats)} repeats of earlier rows")
        else:
            yield from repeats
        yield row
        previous_s, repeats = row.at_s, []


def _repeats(rows: Sequence[SequenceRow]) -> list[bool]:
    """Return for each row whether it repeats an earlier one. A request whose response is new is no repeat."""
    keys = list(map(_retry_key, rows))
    occurrences = Counter(keys)
    seen: set[Hashable] = set()
    repeats = []
    requests: dict[int | None, int] = {}
    for index, (row, key) in enumerate(zip(rows, keys, strict=True)):
        repeats.append(key is not None and key in seen and occurrences[key] > 2)
        seen.add(key)
        if row.message is not None and not row.message.is_response:
            requests[row.message.id] = index
        elif row.message is not None and not repeats[index] and row.message.request_id in requests:
            repeats[requests[row.message.request_id]] = False
    return repeats


def _retry_key(row: SequenceRow) -> Hashable:
    """Return what a row has in common with its repeats, or None if it is never folded."""
    if (message := row.message) is not None:
        if message.outcome != DELIVERED or message.field("throttle_time_ms"):
            return _exchange(message)
        return _exchange(message), row.label
    assert row.event is not None
    if isinstance(event := row.event.event, GroupStateChanged):
        return event.group, event.state, len(event.members)
    return (row.lanes, row.text) if isinstance(event, _RETRY_EVENTS) else None
