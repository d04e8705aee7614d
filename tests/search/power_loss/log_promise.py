"""What a recovered partition log must hold, given every batch that was written to it."""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache

from tests.search.state.log_model import Batch, LogModel, batches_of, hidden_offsets, producers_of

from fencepost.protocol.records import Record, read_records
from fencepost.server.storage import Log


@dataclass(frozen=True)
class LogPromise:
    """The log has a prefix of `written` that reaches `synced_offset`, and starts at one of `starts`."""

    written: tuple[Batch, ...] = ()
    synced_offset: int = 0
    starts: tuple[int, ...] = (0,)
    saved_start: int = 0
    compacted_offset: int = 0
    """Compaction may have removed aborted and superseded records below this offset."""
    uncopied: frozenset[int] = frozenset()
    """The offsets of the batches and markers that were gone before a move. The copy has never seen them."""

    def check(self, log: Log) -> None:
        start, end = log.log_start_offset, log.log_end_offset
        assert log.data_loss is None, f"a loss is reported: {log.data_loss}"
        assert start in self.starts and start >= self.saved_start, f"the log starts at {start}"
        assert end >= self.synced_offset, f"the log ends at {end}, but was synced up to {self.synced_offset}"
        assert end in (start, *(batch.header.next_offset for batch in self.written)), f"the log ends at {end}"
        kept = [batch for batch in self.written if batch.header.next_offset <= end]
        found = read_batches(log)
        self._check_records(log, kept, found)
        self._check_epochs(log, kept, found)
        self._check_producers(log, kept)

    def _check_records(self, log: Log, kept: list[Batch], found: list[Batch]) -> None:
        model = LogModel(kept)
        readable = [batch for batch in kept if batch.header.base_offset >= log.log_start_offset]
        written, records = _records(readable), _records(found)
        assert records.items() <= written.items(), "the log has records that were not written, or were truncated"
        valid = _records([batch for batch in readable if batch.header.base_offset not in model.aborted_offsets])
        latest = {key: offset for offset, (key, _) in valid.items() if offset < self.compacted_offset}
        required = {*latest.values(), *(offset for offset in written if offset >= self.compacted_offset)}
        assert required <= records.keys(), f"records are lost: {required - records.keys()}"
        with_records = [batch for batch in found if batch.header.record_count]
        aborted = model.aborted_offsets & {batch.header.base_offset for batch in with_records}
        assert (hidden := hidden_offsets(log, with_records)) == aborted, f"aborted batches: {hidden}, not {aborted}"

    def _check_epochs(self, log: Log, kept: list[Batch], found: list[Batch]) -> None:
        epochs = {batch.header.base_offset: batch.header.leader_epoch for batch in kept}
        for offset in (batch.header.base_offset for batch in found):
            assert log.epoch_for_offset(offset) == epochs[offset], f"wrong epoch at {offset}: {log.epochs}"
        if kept and log.settings.has_safeguards and kept[-1].header.next_offset == log.log_end_offset:
            last_epoch = log.epoch_before(log.log_end_offset)  # elections compare it, even for a log without records
            assert last_epoch == kept[-1].header.leader_epoch, f"wrong epoch of the last record: {last_epoch}"
        assert all(each.start_offset <= log.log_end_offset for each in log.epochs), f"epochs remain: {log.epochs}"

    def _check_producers(self, log: Log, kept: list[Batch]) -> None:
        """As in Kafka, a log may or may not remember the batches below its start."""
        histories = [kept]
        if self.uncopied:
            histories.append([batch for batch in kept if batch.header.base_offset not in self.uncopied])
        models = [
            LogModel(batch for batch in history if batch.header.base_offset >= start)
            for history in histories
            for start in self.starts
            if start <= log.log_start_offset
        ]
        end = log.log_end_offset
        transactions = dict(log.producers.open_transactions()), log.producers.stable_offset(end)
        allowed = [(model.open, model.stable_offset(end)) for model in models]
        assert transactions in allowed, f"open transactions and last stable offset: {transactions}, not {allowed}"
        producers, expected = producers_of(log), [model.producers for model in models]
        assert producers in expected, f"producers: {producers}, not {expected}"


def read_batches(log: Log) -> list[Batch]:
    batches: list[Batch] = []
    offset = log.log_start_offset
    while offset < log.log_end_offset:
        batches += batches_of(log.read(offset, 10**6, log.log_end_offset, True))
        assert batches[-1].header.next_offset > offset, f"a reader is stuck at {offset}"
        offset = batches[-1].header.next_offset
    return batches


def _records(batches: list[Batch]) -> dict[int, tuple[bytes | None, bytes | None]]:
    return {record.offset: (record.key, record.value) for batch in batches for record in _decoded(batch.content)}


@lru_cache(maxsize=1000)
def _decoded(content: bytes) -> list[Record]:
    return list(read_records(content))
