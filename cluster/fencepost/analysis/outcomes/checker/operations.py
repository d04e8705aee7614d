"""Read and write client histories, one JSON object per line. docs/reference/history.md describes the format."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from difflib import get_close_matches
from operator import attrgetter
from typing import Any

import msgspec

from fencepost.analysis.outcomes.findings import Value
from fencepost.base.json_text import JsonError, read_json
from fencepost.base.plain_text import shown

INVOKE = "invoke"
OK = "ok"
FAIL = "fail"
UNKNOWN = "unknown"
SETTING = "setting"

_OUTCOMES = {OK: OK, FAIL: FAIL, UNKNOWN: UNKNOWN, "info": UNKNOWN}
"""The outcomes of an operation. Jepsen's `info` is our `unknown`."""

_OPERATIONS = ("send", "poll", "txn", "assign", "subscribe")

_encode = msgspec.json.Encoder().encode
_POLL = re.compile(r'"poll"\s*:')
_FIELDS = dict.fromkeys(("time_us", "process", "type", "operation", "id", "send", "poll", "rebalanced", "final")).keys()


class HistoryError(ValueError):
    """A line of a history is invalid. `line` is its 1-based number."""

    def __init__(self, line: int, problem: str) -> None:
        super().__init__(f"line {line}: {problem}")


class HistoryOperation(msgspec.Struct, gc=False):
    """One operation, from invocation to completion. Times are microseconds on one clock.

    - `number` orders operations by invocation.
    - `sends` are (partition, value, offset), with offset -1 if the client received none. A partition is a name such as
      `orders-0`, which the file format calls a key.
    - `polls` are (partition, records), with each record as (offset, value), in the order of delivery.
    - `final` marks the read-back at the end of the run.
    - `is_open` marks an operation that never completed.
    - `record_keys` are the Kafka record keys, parallel to `sends`, or empty.
    - `tombstones` are the values that only name a record, whose value in the log is null.
    """

    number: int
    process: str
    name: str
    outcome: str
    invoked_us: int
    ended_us: int
    sends: tuple[tuple[str, Value, int], ...] = ()
    polls: tuple[tuple[str, tuple[tuple[int, Value], ...]], ...] = ()
    rebalanced: tuple[str, ...] = ()
    final: bool = False
    is_open: bool = False
    record_keys: tuple[str | None, ...] = ()
    tombstones: tuple[Value, ...] = ()


class HistoryReader:
    """Parses lines in order, and pairs each invocation with its completion.

    `setting` holds the line of type `setting`, if there is one. It has the configs of the cluster and the clients,
    which `fencepost.analysis.causes.contract` uses.
    """

    def __init__(self) -> None:
        self.setting: dict[str, Any] | None = None
        self.setting_line = 0
        self.line = 0
        self._open: dict[tuple[str, object], HistoryOperation] = {}
        self._number = 0

    def read(self, lines: Iterable[str]) -> Iterator[HistoryOperation]:
        """Yield each operation as it completes. Incomplete ones come last, as unknown. Raises HistoryError."""
        for line in lines:
            self.line += 1
            if line.isspace() or not line:
                continue
            ended = self._read_line(line)
            if ended is not None:
                yield ended
        for incomplete in self._open.values():
            incomplete.is_open = True
            yield incomplete
        self._open.clear()

    def _read_line(self, line: str) -> HistoryOperation | None:
        """Apply one line, and return the operation that it completes, if any. Raises HistoryError."""
        try:
            # A duplicate partition in a poll would silently drop records, so polls use the slower, strict parser.
            row = read_json(line) if _POLL.search(line) else json.loads(line)
        except ValueError as error:
            if line.strip() in ("{", "[") or line.lstrip().startswith("[{"):
                raise self._error("is not JSON: a history has one object per line, and no list around them") from None
            raise self._error(f"is not JSON: {_json_problem(line) or error}") from None
        except RecursionError:
            raise self._error("is not a history: it is nested too deeply") from None
        if not isinstance(row, dict):
            raise self._error("must be an object, such as {...}: a history has one object per line")
        kind = row.get("type")
        if kind == SETTING:
            if self.setting is not None:
                raise self._error("a history may have only one setting line")
            self.setting, self.setting_line = row, self.line
            return None
        if not row.keys() <= _FIELDS:
            self._check_fields(row)
        process = self._process(row)
        pairing_key = (process, self._identity(row))
        if kind == INVOKE:
            self._begin(row, pairing_key, process)
            return None
        if not isinstance(kind, str) or kind not in _OUTCOMES:
            raise self._error(f"'type' must be invoke, ok, fail, unknown or setting, not {_shown(kind)}")
        operation = self._open.pop(pairing_key, None)
        if operation is None:
            raise self._error(f"{_who(pairing_key)} ends an operation that it did not begin")
        if row.get("operation", operation.name) != operation.name:
            raise self._error(f"{_who(pairing_key)} began {operation.name!r} and ends {row['operation']!r}")
        operation.outcome = _OUTCOMES[kind]
        operation.ended_us = self._time(row)
        if "send" in row:
            operation.sends = self._completed_sends(operation, self._sends(row["send"]))
        if "poll" in row:
            operation.polls = self._polls(row["poll"])
        operation.final = self._final(row) or operation.final
        if "rebalanced" in row:
            operation.rebalanced = self._rebalanced_partitions(row["rebalanced"])
        return operation

    def _begin(self, row: dict[str, Any], pairing_key: tuple[str, object], process: str) -> None:
        """Open the operation of an invocation. Its completion finds it by `pairing_key`: its process and its `id`."""
        name = row.get("operation")
        if name not in _OPERATIONS:
            raise self._error(f"'operation' must be one of {', '.join(_OPERATIONS)}, not {_shown(name)}")
        if pairing_key in self._open:
            raise self._error(f"{_who(pairing_key)} begins an operation before its last one ended; give each an 'id'")
        time_us = self._time(row)
        sends = self._sends(row["send"]) if "send" in row else ()
        if name == "send" and not sends:
            raise self._error('a send needs "send": [[key, value]]')
        final = self._final(row)
        self._number += 1
        begun = self._open[pairing_key] = HistoryOperation(
            self._number, process, name, UNKNOWN, time_us, time_us, sends, final=final
        )
        if "record_keys" in row:
            begun.record_keys = self._record_keys(row["record_keys"], len(sends))
        if "tombstones" in row:
            begun.tombstones = self._tombstones(row["tombstones"])

    # --- fields ------------------------------------------------------------------------------------

    def _check_fields(self, row: dict[str, Any]) -> None:
        """Reject likely misspellings of field names, which would be ignored. Other tools' fields are allowed."""
        for name in [name for name in row if name not in _FIELDS]:
            near = get_close_matches(name, _FIELDS, n=1, cutoff=0.75)
            if near:
                raise self._error(f"unknown field {name!r}; did you mean {near[0]}?")

    def _final(self, row: dict[str, Any]) -> bool:
        """Parse the flag that marks a poll as part of the read-back at the end of the run."""
        final = row.get("final", False)
        if isinstance(final, bool):
            return final
        raise self._error(f"'final' must be true or false, not {_shown(final)}")

    def _completed_sends(
        self, operation: HistoryOperation, sends: tuple[tuple[str, Value, int], ...]
    ) -> tuple[tuple[str, Value, int], ...]:
        """Return a completion's sends, which must be among those of the invocation, if it listed any."""
        if operation.sends:
            begun = [(partition, value) for partition, value, _ in operation.sends]
            for partition, value, _ in sends:
                if (partition, value) not in begun:
                    raise self._error(f"{operation.process} did not begin to send {value!r} to {partition}")
        return sends

    def _process(self, row: dict[str, Any]) -> str:
        process = row.get("process")
        if isinstance(process, str):
            return process
        if isinstance(process, int) and not isinstance(process, bool):
            return str(process)
        raise self._error(f"'process' must name the client, not {_shown(process)}")

    def _identity(self, row: dict[str, Any]) -> object:
        identity = row.get("id")
        if isinstance(identity, list | dict):
            raise self._error(f"'id' must be a number or a string, not {_shown(identity)}")
        return identity

    def _time(self, row: dict[str, Any]) -> int:
        time_us = row.get("time_us")
        if type(time_us) is int:
            return time_us
        raise self._error(f"'time_us' must be a whole number of microseconds, not {_shown(time_us)}")

    def _sends(self, given: object) -> tuple[tuple[str, Value, int], ...]:
        if not isinstance(given, list):
            raise self._error("'send' must be a list of [key, value] or [key, value, offset]")
        return tuple([self._send(item) for item in given])

    def _send(self, item: object) -> tuple[str, Value, int]:
        """Parse one send as (partition, value, offset). The offset is -1 if the client received none."""
        match item:
            case [str(partition), str() | int() as value]:
                return partition, str(value), -1
            case [str(partition), str() | int() as value, None]:
                return partition, str(value), -1
            case [str(partition), str() | int() as value, int(offset)]:
                return partition, str(value), offset
        raise self._error(f"a send is [key, value] or [key, value, offset], not {json.dumps(item)}")

    def _polls(self, given: object) -> tuple[tuple[str, tuple[tuple[int, Value], ...]], ...]:
        if not isinstance(given, dict):
            raise self._error("'poll' must be an object: {key: [[offset, value], ...]}")
        return tuple([(partition, self._records(partition, records)) for partition, records in given.items()])

    def _records(self, partition: str, given: object) -> tuple[tuple[int, Value], ...]:
        if not isinstance(given, list):
            raise self._error(f"the poll of {partition} must be a list of [offset, value]")
        return tuple([self._record(partition, item) for item in given])

    def _record(self, partition: str, item: object) -> tuple[int, Value]:
        """Parse one polled record as (offset, value). A number and its string are the same value."""
        match item:
            case [int(offset), str() | int() as value] if offset >= 0:
                return offset, str(value)
        raise self._error(f"a record of {partition} is [offset, value], not {json.dumps(item)}")

    def _record_keys(self, given: object, count: int) -> tuple[str | None, ...]:
        if (
            isinstance(given, list)
            and len(given) == count
            and all(item is None or isinstance(item, str) for item in given)
        ):
            return tuple(given)
        raise self._error("'record_keys' must be a list with a key, or null, for each record of 'send'")

    def _tombstones(self, given: object) -> tuple[Value, ...]:
        if isinstance(given, list) and all(type(item) in (str, int) for item in given):
            return tuple(map(str, given))
        raise self._error("'tombstones' must be a list of values")

    def _rebalanced_partitions(self, given: object) -> tuple[str, ...]:
        if isinstance(given, list) and all(isinstance(item, str) for item in given):
            return tuple(given)
        raise self._error("'rebalanced' must be a list of keys")

    def _error(self, problem: str) -> HistoryError:
        return HistoryError(self.line, problem)


def _json_problem(line: str) -> str | None:
    """Return a readable explanation of why a line is not valid JSON."""
    try:
        read_json(line)
    except JsonError as error:
        return str(error)
    return None


def _shown(value: object) -> str:
    """Format a value as JSON for an error message."""
    return shown(json.dumps(value, ensure_ascii=False))


def _who(pairing_key: tuple[str, object]) -> str:
    """Name the process of an operation for an error message, with the operation's `id` if it has one."""
    process, identity = pairing_key
    return process if identity is None else f"{process} (id {identity})"


class _Line(msgspec.Struct, omit_defaults=True, gc=False):
    time_us: int
    process: str
    type: str
    operation: str | None = None
    id: int | None = None
    send: Any = None
    record_keys: Any = None
    tombstones: Any = None
    final: bool = False
    poll: Any = None
    rebalanced: Any = None


def to_lines(operations: Sequence[HistoryOperation]) -> Iterator[str]:
    """Serialize operations as lines for `HistoryReader`, with invocations and completions in time order."""
    numbered = sorted(operations, key=attrgetter("number"))
    completed = (operation for operation in numbered if not operation.is_open)
    unended = sorted(completed, key=attrgetter("ended_us"))[::-1]  # a stack, with the next one to end on top
    for operation in sorted(numbered, key=attrgetter("invoked_us")):
        while unended and unended[-1].ended_us < operation.invoked_us:
            yield _completion_line(unended.pop())
        line = _Line(
            time_us=operation.invoked_us,
            process=operation.process,
            type=INVOKE,
            operation=operation.name,
            id=operation.number,
            send=[(partition, value) for partition, value, _ in operation.sends] or None,
            record_keys=operation.record_keys or None,
            tombstones=operation.tombstones or None,
            final=operation.final,
        )
        yield _encode(line).decode()
    yield from map(_completion_line, reversed(unended))


def _completion_line(operation: HistoryOperation) -> str:
    """Serialize the completion of an operation. A send whose offset is unknown (-1) is written without one."""
    sends = [
        (partition, value) if offset < 0 else (partition, value, offset) for partition, value, offset in operation.sends
    ] or None
    line = _Line(operation.ended_us, operation.process, operation.outcome, id=operation.number, send=sends)
    line.poll, line.rebalanced = dict(operation.polls) or None, operation.rebalanced or None
    return _encode(line).decode()
