"""What a record waits for on its way through a chain: in turn, each copier, that copier's send, and the last reader."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.of_partition import Partition
from fencepost.analysis.account.of_read import ReadWait
from fencepost.analysis.account.of_send import SendWait
from fencepost.analysis.account.overlap import Blocker
from fencepost.analysis.account.reason import Now, Reason, between, time_of
from fencepost.analysis.account.records import Record, sent_record
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.clients.copy_names import original_name
from fencepost.base.trace.events import RecordConsumed, RecordSent


class _Leg(NamedTuple):
    """Until `end_us`, the blocker knows what the record waits for."""

    end_us: int
    blocker: Blocker


class ThroughChain:
    """The wait of a harm that has a `path`. `record` is its last copy, and `copies` are the sends of all of them."""

    def __init__(self, run: IndexedRun, harm: Harm) -> None:
        self._run, self._harm = run, harm
        sends = [run.of(RecordSent, value=name)[0] for name in harm.path]
        records = [sent_record(run, sent) for sent in sends]
        self.record = records[-1]
        self.copies = [
            Reason("copy-sent", sent.node, partitions=(str(record.partition),), evidence=(sent,))
            for sent, record in zip(sends[1:], records[1:], strict=True)
        ]
        self._legs: list[_Leg] = []
        for record, copy in pairwise(records):
            for leg in self._until_copied(record, copy):
                self._legs.append(leg)  # each begins where the previous one ends
        self._legs.append(self._read(self.record, harm.group, run.time_us(harm.end_s)))

    def __call__(self, now: Now) -> Reason | None:
        """Return what the record waits for at a moment, or None if the trace does not show that."""
        leg = next((leg for leg in self._legs if now.is_before(leg.end_us)), None)
        return None if leg is None else leg.blocker(now)

    @property
    def _start_us(self) -> int:
        return self._legs[-1].end_us if self._legs else self._run.time_us(self._harm.start_s)

    def _until_copied(self, record: Record, copy: Record) -> Iterator[_Leg]:
        """Yield the legs until the send of a copy, including those of the earlier attempts that came to nothing."""
        run = self._run
        group = run.workload(copy.producer, copy.sent_us).group
        sends = (sent for member in run.members(group) for sent in run.of(RecordSent, node=member))
        earlier = (sent for sent in sends if record.sent_us <= sent.time_us < copy.sent_us)
        own = sorted((sent for sent in earlier if original_name(sent.event.value) == record.value), key=time_of)
        for attempt, following in pairwise([*(sent_record(run, sent) for sent in own), copy, None]):
            assert attempt is not None
            reads = between(run.of(RecordConsumed, value=record.value), self._start_us, attempt.sent_us)
            called_us = max((read.time_us for read in reads if read.node == attempt.producer), default=attempt.sent_us)
            yield self._read(record, group, called_us)
            ended_us = attempt.sent_us  # the wait for the next reader covers the rest of the send that succeeds
            if following is not None and attempt.outcome is not None:
                ended_us = min(attempt.outcome.time_us, following.sent_us)
            if ended_us > called_us:
                partition = Partition(run, attempt.partition)
                yield _Leg(ended_us, SendWait(partition, attempt.producer, called_us, ended_us, offset=attempt.offset))

    def _read(self, record: Record, group: str, end_us: int) -> _Leg:
        run = self._run
        harm = replace(self._harm, group=group, start_s=run.seconds(self._start_us), end_s=run.seconds(end_us))
        return _Leg(end_us, ReadWait(run, record, harm))
