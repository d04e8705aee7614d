"""One page of a topic's records over all partitions, optionally only those that contain a text.

Partitions are read one after another, and each is merged into the page by timestamp. Memory use therefore depends on
neither the number of records nor that of partitions. A partition's records stay in offset order whatever their
timestamps, so the offsets that remain in each partition are enough to continue with the next page.
"""

from __future__ import annotations

from collections.abc import Iterator
from heapq import merge
from itertools import islice
from typing import Any, Literal, NamedTuple

from pydantic import BaseModel, Field

from fencepost.base.ids import TopicPartition
from fencepost.lab.errors import LabError
from fencepost.protocol.records import Record
from fencepost.tools.records.partition_reader import FetchedBatch, PartitionReader
from fencepost.ui.console.connection import ClusterConnection
from fencepost.ui.console.fields import fold
from fencepost.ui.console.requests import Int32, Int64, TopicName

_PROGRESS_BYTES = 1 << 20
_PROGRESS_RECORDS = 5000


class PageQuery(BaseModel, extra="forbid"):
    """`at` is the offset, or the time in ms, for those values of `start`."""

    topic: TopicName
    partition: Int32 | None = None
    start: Literal["newest", "oldest", "offset", "time"] = "newest"
    at: Int64 = 0
    text: str = Field("", max_length=10_000)
    registry: str = ""
    size: int = Field(50, ge=1, le=100)
    within: dict[Int32, tuple[Int64, Int64]] | None = None
    """The `rest` of the previous page."""
    after: dict[Int32, Int64] = {}
    """The `settled` offsets of an earlier response, to search only what may have changed since."""


class FoundRecord(NamedTuple):
    """A record on a page."""

    partition: int
    record: Record
    epoch: int
    transaction: str


class PageScan:
    """Fills `page` while `steps` is iterated. A partition that cannot be read is listed in `problems`."""

    def __init__(self, cluster: ClusterConnection, query: PageQuery) -> None:
        self.decoder = cluster.decoder(query.registry)
        self.page: list[FoundRecord] = []
        self.problems: list[LabError] = []
        self.matches = self.searched = 0
        self._cluster = cluster
        self._query = query
        self._folded = fold(query.text)
        self._is_backwards = query.start == "newest"
        self._counts_matches = bool(query.text) and query.within is None
        self._ranges: dict[int, range] = {}
        self._settled: dict[int, int] = {}
        self._found: dict[int, int] = {}
        self._offsets_read = 0

    def steps(self) -> Iterator[None]:
        """Yield whenever there is progress to report, which is also when a search can be cancelled."""
        query = self._query
        for key in self._cluster.partitions(query.topic, query.partition):
            if query.within is None or key.partition in query.within:
                try:
                    self._ranges[key.partition] = self._range_of(key.partition, self._cluster.reader(key))
                except LabError as error:
                    self.problems.append(error)
        for number, offsets in self._ranges.items():
            try:
                yield from self._scan(number, offsets)
            except LabError as error:
                self.problems.append(error)
                self._settled.pop(number, None)

    def report(self, *, is_done: bool) -> dict[str, Any]:
        """Return the page so far."""
        total = sum(map(len, self._ranges.values()))
        return {
            "rows": [self._row(hit) for hit in self.page],
            "is_done": is_done,
            "progress": 1 if is_done else self._offsets_read / max(1, total),
            "matches": self.matches,
            "searched": self.searched,
            "undecoded": self.decoder.undecoded,
            "problems": [error.cause for error in self.problems],
            "rest": self._rest() if is_done else {},
            "settled": self._settled,
        }

    def _range_of(self, number: int, reader: PartitionReader) -> range:
        query = self._query
        if query.text:
            self._settled[number] = reader.last_stable_offset()
        log = reader.bounds()
        first, end = query.after.get(number, 0), log.stop
        if query.within is not None:
            first, end = query.within[number]
        elif query.start == "offset":
            first = query.at
        elif query.start == "time":
            first = offset_at_time if (offset_at_time := reader.offset_at(query.at)) >= 0 else end
        return range(max(first, log.start), min(end, log.stop))

    def _scan(self, number: int, offsets: range) -> Iterator[None]:
        reader = self._cluster.reader(TopicPartition(self._query.topic, number))
        others, read_before, own = self.page, self._offsets_read, list[FoundRecord]()
        wanted = self._query.size + 1  # one more shows whether there is a next page
        unreported_bytes, reported = 0, self.searched
        for batch in reader.backwards(offsets) if self._is_backwards else reader.forwards(offsets):
            header = batch.header
            records = self._select(batch, offsets, wanted - len(own))
            own += [FoundRecord(number, record, header.leader_epoch, batch.transaction) for record in records]
            if len(own) == wanted and not self._counts_matches:
                break
            unreported_bytes += header.size_bytes
            if self._folded and (unreported_bytes > _PROGRESS_BYTES or self.searched - reported > _PROGRESS_RECORDS):
                passed = offsets.stop - header.base_offset if self._is_backwards else header.next_offset - offsets.start
                self._offsets_read = read_before + min(passed, len(offsets))
                self.page = self._merged(others, own)
                unreported_bytes, reported = 0, self.searched
                yield
        self.page = self._merged(others, own)
        self._found[number], self._offsets_read = len(own), read_before + len(offsets)
        if self._folded and offsets:
            yield

    def _select(self, batch: FetchedBatch, offsets: range, count: int) -> list[Record]:
        """Return the first `count` matching records of a batch, in the direction of the scan."""
        header = batch.header
        has_gaps = header.record_count < header.next_offset - header.base_offset
        if not self._folded and not has_gaps:  # a batch can have many thousands of records
            offsets = range(max(offsets.start, header.base_offset), min(offsets.stop, header.next_offset))
            offsets = offsets[-count:] if self._is_backwards else offsets[:count]
        selected: list[Record] = []
        for record in batch.records(offsets):
            self.searched += 1
            if not self._folded or self.decoder.matches(record, self._folded):
                self.matches += 1
                selected.insert(0 if self._is_backwards else count, record)
                del selected[count:]
        return selected

    def _merged(self, *parts: list[FoundRecord]) -> list[FoundRecord]:
        merged = merge(*parts, key=lambda hit: hit.record.timestamp, reverse=self._is_backwards)
        return list(islice(merged, self._query.size))

    def _rest(self) -> dict[int, tuple[int, int]]:
        """Return the offsets beyond this page, for the partitions that have more to show."""
        rest = {}
        for number, count in self._found.items():
            shown = [hit.record.offset for hit in self.page if hit.partition == number]
            first, end = self._ranges[number].start, self._ranges[number].stop
            if shown:
                first, end = (first, shown[-1]) if self._is_backwards else (shown[-1] + 1, end)
            if len(shown) < count:
                rest[number] = first, end
        return rest

    def _row(self, hit: FoundRecord) -> dict[str, Any]:
        record = hit.record
        return {
            "partition": hit.partition,
            "offset": record.offset,
            "epoch": hit.epoch,
            "timestamp": record.timestamp,
            "transaction": hit.transaction,
            **self.decoder.excerpts(record, self._folded),
        }
