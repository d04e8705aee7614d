"""Feed a service with input and collect its output into a ledger."""

from __future__ import annotations

import asyncio
import math
from collections.abc import AsyncIterator
from contextlib import suppress

from fencepost.lab import Target
from fencepost.lab.errors import LabError
from fencepost.scenario.language.program import Injection, Verify
from fencepost.scenario.service import topics
from fencepost.scenario.service.deployment import Deployment
from fencepost.scenario.service.ledger import Entry, Ledger
from fencepost.scenario.service.records import ID_BLOCK, Record, RecordFormat, choose_first_id

_BATCH_S = 0.2
_WINDOW = 50
"""A service that is this many records behind gets one record a second, so that a slow one can catch up."""

_INJECTED = 3
_RESULTS_POLL_S = 1.0
_MALFORMED = (b'{"truncated": ', b"\xff\xfe\x00 not text", b"", None)


class Traffic:
    """The input and output of one service. `progress_us` has the times at which new output was seen."""

    def __init__(self, verify: Verify, target: Target, deployment: Deployment, records: RecordFormat) -> None:
        self.records = records
        self.ledger = Ledger(records.first_id, (1,) if verify.yields == "learn" else verify.yields)
        self.progress_us: list[int] = []
        self.results_error: LabError | None = None
        self.is_feeding = True
        self._verify = verify
        self._target = target
        self._deployment = deployment
        self._entries: dict[Record, Entry] = {}
        self._queued: list[Record] = []
        self._tasks: list[asyncio.Task[None]] = []

    @classmethod
    async def create(cls, verify: Verify, target: Target, deployment: Deployment, seed: int) -> Traffic:
        """Choose the run's IDs and register its schema. Raises LabError."""
        earlier: list[str] = []
        if verify.results is not None:
            with suppress(LabError):  # the service has yet to create its table
                earlier = await deployment.query(verify.results)
        records = RecordFormat(verify, choose_first_id(seed, earlier), deployment.registry_url)
        return cls(verify, target, deployment, records)

    def start(self) -> None:
        """Start writing and reading."""
        if self._verify.input is not None:
            if self._verify.backlog:
                self.queue(self.records.cycle)
            writing = topics.write(self._target, self._verify.input, self._batches(), self._written)
            self._tasks.append(asyncio.create_task(writing))
        self._tasks.append(asyncio.create_task(self._follow()))

    def is_ready(self) -> bool:
        """Whether the input that must precede the service's first start has been written."""
        self.raise_failure()
        return not self._verify.backlog or all(entry.offsets for entry in self.ledger.entries[: self.records.cycle])

    def raise_failure(self) -> None:
        """Raise the exception that ended the writer or the reader, if any."""
        for task in self._tasks:
            if task.done():
                task.result()

    async def close(self) -> None:
        """Stop writing and reading."""
        tasks, self._tasks = self._tasks, []
        if pending := [task for task in tasks if task.cancel()]:
            await asyncio.wait(pending)

    def queue(self, count: int, injection: Injection | None = None) -> list[Record]:
        """Generate `count` inputs that should yield output, and the filtered ones in between."""
        ledger, made = self.ledger, []
        while count and len(ledger.entries) < ID_BLOCK:
            number = len(ledger.entries)
            entry = Entry(number, self.records.make(number), self._target.now_us(), injection)
            ledger.entries.append(entry)
            self._entries[entry.record] = entry
            made.append(entry.record)
            count -= ledger.expected(number) > 0
        if injection != "aborted":
            self._queued += made
        return made

    async def inject(self) -> None:
        """Write the aborted, duplicate or malformed input that the scenario specifies."""
        match self._verify.inject:
            case "aborted":
                assert self._verify.input is not None
                await topics.write_aborted(self._target, self._verify.input, self.queue(_INJECTED, "aborted"))
            case "duplicate":
                self._queued.extend(self.queue(_INJECTED, "duplicate"))
            case "malformed":
                self._queued += [Record(b"malformed", value) for value in _MALFORMED]

    async def read_back(self) -> None:
        """Replace what was seen during the run with what is stored now."""
        await self.close()
        ledger, target = self.ledger, self._target
        if self._verify.results is not None:
            await self._read_results(self._verify.results)
        else:
            ledger.clear_outputs()
            await topics.read(target, self._partitions(*self._verify.output), self._output)
        if self._verify.input is None:
            return
        for entry in ledger.entries:
            entry.offsets.clear()
        await topics.read(
            target,
            self._partitions(self._verify.input),
            lambda found: self._written(Record(found.key, found.value, found.headers), found.partition, found.offset),
        )

    async def _batches(self) -> AsyncIterator[list[Record]]:
        size = math.ceil(self._verify.rate * _BATCH_S)
        while self.is_feeding:
            is_behind = self._backlog() >= max(_WINDOW, self._verify.rate)
            self.queue(1 if is_behind else size)
            batch, self._queued = self._queued, []
            yield batch
            await asyncio.sleep(1 if is_behind else size / self._verify.rate)

    def _backlog(self) -> int:
        count = 0
        for entry in reversed(self.ledger.entries):
            if entry.output_us is not None:
                break
            count += self.ledger.expected(entry.number) > 0
        return count

    def _written(self, record: Record, partition: int, offset: int) -> None:
        if entry := self._entries.get(record):
            entry.partition = partition
            entry.offsets.append(offset)

    def _output(self, record: Record) -> None:
        now_us = self._target.now_us()
        numbers = self.records.numbers(record, len(self.ledger.entries))
        if numbers or record.topic:  # a data store may hold rows of other runs
            is_new = self.ledger.add_output(record, numbers, now_us)
            if (is_new or self._verify.input is None) and self._tasks:
                self.progress_us.append(now_us)

    async def _follow(self) -> None:
        await topics.read(self._target, self._partitions(*self._verify.output), self._output, follow=True)
        while self._verify.results is not None:
            await asyncio.sleep(_RESULTS_POLL_S)
            try:
                await self._read_results(self._verify.results)
                self.results_error = None
            except LabError as error:  # the store may be locked, or not created yet; the final query must succeed
                self.results_error = error

    async def _read_results(self, command: list[str]) -> None:
        lines = await self._deployment.query(command)
        self.ledger.clear_outputs()
        for number, line in enumerate(lines):
            self._output(Record(None, line.encode(), offset=number))

    def _partitions(self, *names: str) -> list[tuple[str, int]]:
        wanted = [topic for topic in self._target.spec.topics if topic.name in names]
        return [(topic.name, number) for topic in wanted for number in range(topic.partitions)]
