"""Compare a service's output with its guarantee. These functions only read what a finished run recorded."""

from __future__ import annotations

import zlib
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence

from fencepost.base.trace.clients import ProduceCompleted, RecordsFetched
from fencepost.base.trace.programs import ProgramExited
from fencepost.scenario.language.program import Verify
from fencepost.scenario.service import causes
from fencepost.scenario.service.activity import Activity
from fencepost.scenario.service.ledger import Entry, Ledger
from fencepost.scenario.service.records import Record
from fencepost.scenario.service.result import Cause, Cell, Finding, Kind, Severity, counted

_CELLS, _CELLS_BEFORE = 24, 4


class Comparison:
    """The findings for a service that has an input topic."""

    def __init__(self, verify: Verify, ledger: Ledger, activity: Activity) -> None:
        assert verify.input is not None
        self._topic = verify.input
        self._verify = verify
        self._ledger = ledger
        self._activity = activity

    def checked(self) -> list[Entry]:
        """Return the inputs to account for. Those before the service's first fetch count only with `backlog`."""
        stored = [entry for entry in self._ledger.entries[: self._ledger.required] if entry.offsets]
        if self._verify.backlog:
            return stored
        fetches = [(t, fetch) for t, _, fetch in self._activity.timed(RecordsFetched) if fetch.topic == self._topic]
        starts = {fetch.partition: fetch.first_offset for _, fetch in reversed(fetches)}
        return [e for e in stored if e.offsets[0] >= starts.get(e.partition, 0) or e.sent_us > fetches[0][0]]

    def order_doubt(self) -> str:
        """Return why the output cannot show that order was kept, or an empty string."""
        streams: dict[Hashable, list[int]] = defaultdict(list)
        for entry in self._ledger.entries:
            for topic, partition in sorted({(output.topic, output.partition) for output in entry.outputs}):
                streams[entry.record.key, topic].append(partition)
        if any(len(set(partitions)) > 1 for partitions in streams.values()):
            return "the output for one input key is spread over partitions, which have no common order"
        if all(len(partitions) == 1 for partitions in streams.values()):
            return "no two processed records share a key, so there is no order to check"
        return ""

    def missing(self) -> list[Entry]:
        """Return the checked inputs that lack output."""
        return [entry for entry in self.checked() if self._ledger.lacks_output(entry)]

    def output_counts(self) -> list[int]:
        """Return each input's number of outputs. One that the service never read was not filtered, and counts as 1."""
        return [
            entry.distinct_outputs or int(not self._was_read(entry))
            for entry in self._ledger.entries[: self._ledger.required]
        ]

    def _was_read(self, entry: Entry) -> bool:
        return bool(entry.offsets) and bool(
            self.is_committed(entry) or self._activity.fetch_times_us(self._topic, entry.partition, entry.offsets[0])
        )

    def is_committed(self, entry: Entry) -> bool:
        """Whether the service committed an offset past an input."""
        return self._activity.commit_past(self._topic, entry.partition, entry.offsets[-1]) is not None

    def is_passed(self, entry: Entry) -> bool:
        """Whether there is evidence that the service has moved past an input and will not process it again."""
        return self.is_committed(entry) if self._activity.commits else self._ledger.is_overtaken(entry)

    def findings(self, lost: Sequence[Entry]) -> list[Finding]:
        """Return all findings about records."""
        return [*self._lost(lost), *self._duplicated(), *self._reordered(), *self._phantoms()]

    def _lost(self, lost: Sequence[Entry]) -> Iterator[Finding]:
        for cause, entries in _by_cause(
            lost, lambda e: causes.explain_loss(self._activity, self._ledger, self._topic, e)
        ):
            commit = self._activity.commit_past(self._topic, entries[0].partition, entries[0].offsets[0])
            proof = f"the service committed offset {commit[1]}" if commit else "later records were processed"
            summary = f"{counted(len(entries), 'record')} lost"
            yield self._finding(
                "lost",
                _loss_severity(self._verify, cause),
                summary,
                cause,
                entries,
                evidence=f"lacks output, but {proof}",
            )

    def _surplus(self, entry: Entry) -> int:
        copies = 1 if entry.injection == "duplicate" else len(entry.offsets)
        return len(entry.outputs) - copies * max(self._ledger.expected(entry.number), 1) if entry.offsets else 0

    def _duplicated(self) -> Iterator[Finding]:
        repeated = [entry for entry in self._ledger.entries if self._surplus(entry) > 0]
        for cause, entries in _by_cause(repeated, lambda e: causes.explain_duplicate(self._activity, self._topic, e)):
            count, severity = sum(map(self._surplus, entries)), _duplicate_severity(self._verify, cause)
            evidence = f"has {len(entries[0].outputs)} outputs"
            yield self._finding(
                "duplicated", severity, counted(count, "duplicate"), cause, entries, evidence=evidence, count=count
            )

    def _reordered(self) -> Iterator[Finding]:
        """Compare first outputs only: a replay after a restart is duplication, not reordering."""
        if not self._verify.ordered:
            return
        earliest: dict[Hashable, int] = {}
        late: dict[int, Entry] = {}
        stored = [entry for entry in self._ledger.entries if len(entry.offsets) == 1]
        for entry in sorted(stored, key=lambda each: -each.offsets[0]):
            firsts = {(entry.record.key, out.topic, out.partition): out.offset for out in reversed(entry.outputs)}
            for stream, offset in firsts.items():
                earliest[stream] = min(earliest.get(stream, offset), offset)
                if offset > earliest[stream]:
                    late[entry.number] = entry
        for cause, entries in _by_cause(
            [late[n] for n in sorted(late)], lambda e: causes.explain_reordering(self._activity, e)
        ):
            summary = f"{counted(len(entries), 'record')} out of order"
            yield self._finding(
                "reordered", "fail", summary, cause, entries, evidence="was output after a later record with its key"
            )

    def _phantoms(self) -> Iterator[Finding]:
        ledger = self._ledger
        if ids := tuple(ledger.first_id + e.number for e in ledger.entries if e.injection == "aborted" and e.outputs):
            evidence = f"ID {ids[0]} was part of an aborted transaction in {self._topic}, but has output."
            cause = causes.explain_phantom(self._activity, self._topic)
            yield Finding("phantom", "fail", len(ids), counted(len(ids), "phantom record"), cause, evidence, ids)
        if extra := [
            e for e in ledger.entries[: ledger.required] if e.offsets and e.outputs and not ledger.expected(e.number)
        ]:
            summary = counted(len(extra), "unexpected output")
            yield self._finding(
                "phantom",
                "warn",
                summary,
                causes.UNKNOWN,
                extra,
                evidence="has output, but was filtered in the baseline",
            )
        if ledger.unmatched and self._verify.inject != "malformed":
            first, count = ledger.unmatched[0], len(ledger.unmatched)
            evidence = f"{first.topic}-{first.partition} offset {first.offset} carries the ID of no input."
            # Unless the user specified where the ID is, such an output may be a heartbeat or a summary.
            severity: Severity = "warn" if (self._verify.output_id or self._verify.id) == "auto" else "fail"
            yield Finding("phantom", severity, count, counted(count, "phantom record"), causes.UNKNOWN, evidence)

    def _finding(
        self,
        kind: Kind,
        severity: Severity,
        summary: str,
        cause: Cause,
        entries: Sequence[Entry],
        *,
        evidence: str,
        count: int = 0,
    ) -> Finding:
        ledger, first = self._ledger, entries[0]
        numbers = {entry.number for entry in entries}
        row = [each for each in ledger.entries if each.offsets and each.partition == first.partition]
        cells = tuple(
            Cell(
                ledger.first_id + e.number, e.offsets[0], ledger.expected(e.number), len(e.outputs), e.number in numbers
            )
            for e in row[max(0, row.index(first) - _CELLS_BEFORE) :][:_CELLS]
        )
        ids = tuple(ledger.first_id + entry.number for entry in entries)
        partition = f"{self._topic}-{first.partition}"
        evidence = f"{partition} offset {first.offsets[0]} (ID {ids[0]}) {evidence}."
        return Finding(kind, severity, count or len(entries), summary, cause, evidence, ids, partition, cells)


def producer_findings(
    verify: Verify, outputs: Sequence[Record], activity: Activity, identify: Callable[[Record], Hashable], until_us: int
) -> Iterator[Finding]:
    """Check a service without input by the brokers' trace. A write rejected after `until_us` may yet be retried."""
    if truncated := [write for write in activity.truncated_writes() if write[1].topic in verify.output]:
        count, cause = sum(batch.count for _, batch in truncated), causes.explain_truncation(truncated)
        yield Finding("lost", _loss_severity(verify, cause), count, f"{counted(count, 'record')} lost", cause)
    yield from _producer_duplicates(verify, outputs, activity, identify)
    stored = {zlib.crc32((output.key or b"") + (output.value or b"")) for output in outputs}
    dropped = {
        batch.first_record: batch
        for time_us, _, batch in activity.timed(ProduceCompleted)
        if batch.topic in verify.output and batch.error != "NONE" and time_us < until_us
        if batch.first_record >= 0 and batch.first_record not in stored
    }
    if dropped:
        # Not a proven loss: the service may have reported the error to its own caller.
        severity: Severity = "allowed" if verify.guarantee == "at-most-once" else "warn"
        summary = f"{counted(len(dropped), 'rejected batch', 'rejected batches')} never stored"
        yield Finding(
            "dropped", severity, len(dropped), summary, causes.explain_rejection(next(iter(dropped.values())))
        )


def _producer_duplicates(
    verify: Verify, outputs: Sequence[Record], activity: Activity, identify: Callable[[Record], Hashable]
) -> Iterator[Finding]:
    """Find duplicates. Equal content counts only after a missing acknowledgement, unless the user named an ID."""
    has_id = (verify.output_id or verify.id) != "auto"
    exits_us = [time_us for time_us, _, _ in activity.timed(ProgramExited)]
    previous: dict[Hashable, Record] = {}
    repeats: list[tuple[Cause, Record, Record]] = []
    for output in outputs:
        identity = (output.topic, identify(output) if has_id else (output.key, output.value))
        before, previous[identity] = previous.get(identity), output
        if before is None:
            continue
        first, second = (activity.write_of(each.topic, each.partition, each.offset) for each in (before, output))
        if first is None or second is None or any(first[0] < time_us < second[0] for time_us in exits_us):
            continue  # a restarted producer may number its records from the beginning
        is_retry = first != second and first[1].acks != 0 and not activity.was_acknowledged(first[1])
        repeats.append((causes.explain_retry(first[1]) if is_retry else causes.UNKNOWN, before, output))
    # Where equal content is normal, as with heartbeats, only an equal timestamp shows that it is the same record.
    is_unique = has_id or all(cause != causes.UNKNOWN for cause, _, _ in repeats)
    found: dict[Cause, list[Record]] = defaultdict(list)
    for cause, before, output in repeats:
        if is_unique or (cause != causes.UNKNOWN and before.timestamp == output.timestamp):
            found[cause].append(output)
    for cause, copies in found.items():
        evidence = f"{copies[0].topic}-{copies[0].partition} offset {copies[0].offset} repeats an earlier record."
        severity = _duplicate_severity(verify, cause)
        yield Finding("duplicated", severity, len(copies), counted(len(copies), "duplicate"), cause, evidence)


def crash_findings(verify: Verify, activity: Activity) -> Iterator[Finding]:
    """Report exits that the run did not request. A producer that exits with status 0 has simply finished."""
    if crashes := [(time_us, event) for time_us, event in activity.exits() if event.status or verify.input]:
        time_us, first = crashes[0]
        evidence = f"{first.instance} exited with {describe_status(first.status)}"
        evidence += f": {first.last_line}" if first.last_line else "."
        summary = counted(len(crashes), "crash", "crashes")
        yield Finding("crash", "warn", len(crashes), summary, causes.explain_crash(activity, time_us), evidence)


def describe_status(status: int) -> str:
    """Return `status 1` or `signal 9`."""
    return f"signal {-status}" if status < 0 else f"status {status}"


def _loss_severity(verify: Verify, cause: Cause) -> Severity:
    if verify.guarantee != "at-most-once":
        return "fail"
    return "warn" if cause.code in ("acks", "offset-reset") else "allowed"


def _duplicate_severity(verify: Verify, cause: Cause) -> Severity:
    if verify.guarantee != "at-least-once":
        return "fail"
    return "allowed" if cause.code in ("reprocessed", "unknown") else "warn"


def _by_cause(entries: Sequence[Entry], explain: Callable[[Entry], Cause]) -> list[tuple[Cause, list[Entry]]]:
    groups: dict[str, tuple[Cause, list[Entry]]] = {}
    for entry in entries:
        cause = explain(entry)
        groups.setdefault(cause.code, (cause, []))[1].append(entry)
    return list(groups.values())
