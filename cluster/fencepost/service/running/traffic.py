"""Feed a service with input and collect its output."""

from __future__ import annotations

import asyncio
import math
import time
from bisect import bisect_right
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence

from fencepost.base.ids import TopicPartition
from fencepost.base.input_shape import BACKLOG_RECORDS
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.programs import BatchReceived
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import Target
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.targets.interface import ObservesClients
from fencepost.lab.tasks import cancel_on_exit
from fencepost.scenario.language.programs.program import Injection, Verify
from fencepost.service.recording.live_activity import LiveActivity
from fencepost.service.recording.records import ID_BLOCK, RecordFormat, ServiceRecord, choose_first_id, readable
from fencepost.service.recording.sightings import LogLine, SinkRequest, sent_batches
from fencepost.service.recording.topic_schemas import TopicSchemas
from fencepost.service.recording.tracker import InputTracker, TrackedInput
from fencepost.service.running import topics
from fencepost.service.running.deployment import Deployment
from fencepost.service.running.pace import Pace, learned_pace, measure_pace
from fencepost.service.verdict.checks.input_checks import check_input
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.comparison.expectation import apply_contract

Submit = Callable[[TrackedInput], Awaitable[bool]]
"""Gives one input to the service directly, and returns whether the service acknowledged it. May raise LabError."""

_BATCH_S = 0.2
_WINDOW, _WINDOW_MIN, _WINDOW_S = 50, 3, 6.0
"""A service that is this many records or seconds behind gets input slowly, so that it can catch up."""

_FIRST_OUTPUT_US = 10 * US_PER_SECOND
"""After this long without output, the service may be filtering or collecting a batch, and gets a full window."""

_BACKLOG_MAX, _BACKLOG_US = 400, 4 * US_PER_SECOND
_INJECTED = 3
_LOG_LINE_MAX, _LOG_LINES_MAX = 400, 12
"""An input keeps its first and its last lines, and of a long one the part around its ID."""

_POLL_S = 1.0
_MALFORMED = (b'{"truncated": ', b"\xff\xfe\x00 not text", b"", None)


def sees_clients(target: Target) -> bool:
    """Whether a backend shows what a program fetches, writes and commits."""
    return target.sees_inside or isinstance(target, ObservesClients)


class Traffic:
    """Writes the input of one service and reads its output. `seen` holds what that has shown so far."""

    def __init__(
        self,
        verify: Verify,
        target: Target,
        deployment: Deployment,
        activity: LiveActivity,
        records: RecordFormat,
        *,
        submit: Submit | None = None,
        earlier_results: Sequence[str] = (),
    ) -> None:
        self.records = records
        yields = (1,) if verify.yields == "learn" else verify.yields
        self.tracker = InputTracker(records.first_id, yields, round_size=records.round_size)
        apply_contract(self.tracker, verify, verify.effective_contract)
        self.seen = Assessment(
            verify,
            records,
            self.tracker,
            activity,
            sees_inside=sees_clients(target),
            total=verify.learned.inputs,
            earlier_results=[_row(number, line) for number, line in enumerate(earlier_results)],
        )
        self.results_error: LabError | None = None
        self.is_feeding = True
        self.is_silent = False
        """Whether to send only the inputs that a caller has queued."""
        self.keeps_backlog = verify.keep_backlog
        self._verify = verify
        self._target = target
        self._deployment = deployment
        self._activity = activity
        self._submit = submit
        self._inputs: dict[ServiceRecord, TrackedInput] = {}
        self._queued: list[ServiceRecord] = []
        self._attempted = 0
        self._rows = {row.value for row in self.seen.earlier_results}
        self._requests: list[ServiceRecord] = []
        self._log_lines: defaultdict[int, list[LogLine]] = defaultdict(list)
        self._last_count: int | None = None
        self._polling = asyncio.Lock()
        self._tasks: list[asyncio.Task[None]] = []

    @classmethod
    async def create(
        cls,
        verify: Verify,
        target: Target,
        deployment: Deployment,
        activity: LiveActivity,
        seed: int,
        *,
        submit: Submit | None = None,
        schemas: TopicSchemas | None = None,
    ) -> Traffic:
        """Choose the run's IDs and register its schemas. Raises LabError."""
        earlier: list[str] = []
        failure = None
        if verify.results is not None:
            try:
                earlier = await deployment.query(verify.results)
            except LabError as error:  # the service may have yet to create its table
                failure = error
        first_id = verify.learned.first_id or choose_first_id(seed, earlier)
        first_time_ms = verify.learned.first_time or int(time.time()) // 60 * 60_000
        records = RecordFormat(verify, first_id, deployment.surroundings.registry_url, first_time_ms, schemas)
        check_input(verify, records)
        traffic = cls(verify, target, deployment, activity, records, submit=submit, earlier_results=earlier)
        traffic.results_error = failure  # a command that hangs may not time out again before the start-up does
        return traffic

    @property
    def pace(self) -> Pace:
        """How fast the service works without faults."""
        if not self._verify.is_baseline:
            return learned_pace(self._verify)
        return measure_pace(self.tracker, self._activity, self.seen.unmatched_us)

    def start(self) -> None:
        """Start writing and reading."""
        if self._verify.backlog and self._verify.has_input:
            self.queue(BACKLOG_RECORDS)
        if self._submit is not None:
            self._tasks.append(asyncio.create_task(self._submit_all(self._submit)))
        elif self._verify.input is not None:
            self._tasks.append(asyncio.create_task(topics.write(self._target, self._batches(), self._written)))
        self._tasks.append(asyncio.create_task(self._follow()))

    def is_ready(self) -> bool:
        """Whether the input that must precede the service's first start has been written."""
        self.raise_failure()
        is_due = self._verify.backlog and self._submit is None
        return not is_due or all(entry.offsets for entry in self.tracker.inputs[:BACKLOG_RECORDS])

    def has_sent(self, count: int) -> bool:
        """Whether the first `count` inputs have been written or submitted."""
        return self._attempted >= count

    def grown_topics(self) -> dict[str, int]:
        """Return the partition counts of the topics that have more than they were created with."""
        return {
            topic.name: count
            for topic in self._target.spec.topics
            if (count := len(self._partitions([topic.name]))) > topic.partitions
        }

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

    def queue(self, count: int, injection: Injection | None = None) -> list[ServiceRecord]:
        """Generate `count` inputs that should yield output, the filtered ones in between, and the rest of the round."""
        tracker, made = self.tracker, []
        omitted = range(BACKLOG_RECORDS, BACKLOG_RECORDS + self._verify.learned.omitted)
        while (count > 0 or len(tracker.inputs) % tracker.round_size) and len(tracker.inputs) < self._limit:
            number = len(tracker.inputs)
            entry = TrackedInput(number, self.records.make(number), self._target.now_us(), injection)
            tracker.inputs.append(entry)
            self._inputs[_content(entry.record)] = entry
            made += [] if number in omitted else [entry.record]
            count -= tracker.expected(number) > 0
        if injection != "aborted":
            self._queued += made
        return made

    def end_input(self) -> None:
        """Send what is queued, and nothing after it."""
        self._last_count = len(self.tracker.inputs)

    def on_request(self, request: ServiceRecord) -> None:
        """Record a request that a sink has accepted."""
        self._requests.append(request)
        self._output(request)

    def on_response(self, request: ServiceRecord, status: int, has_effect: bool) -> None:
        """Add any request to a sink to the timelines of its inputs."""
        line, numbers = readable(request.key), self.seen.numbers(request)
        if numbers:
            observed = SinkRequest(self._target.now_us(), request.topic, line, status, has_effect, numbers)
            self._activity.sightings.requests.append(observed)

    def on_log_line(self, source: str, line: str) -> None:
        """Add a line of the service's log to the timelines of the inputs whose IDs it has."""
        for number in self.records.numbers_in(line, len(self.tracker.inputs)):
            start = max(0, line.find(str(self.records.first_id + number)) - _LOG_LINE_MAX // 2)
            start = 0 if len(line) <= _LOG_LINE_MAX else start
            end = start + _LOG_LINE_MAX
            text = f"{'...' if start else ''}{line[start:end]}{'...' if end < len(line) else ''}"
            lines = self._log_lines[number]
            lines.append(LogLine(self._target.now_us(), source, text, number))
            if len(lines) > _LOG_LINES_MAX:
                del lines[_LOG_LINES_MAX // 2]

    def complete_timelines(self) -> None:
        """Record where the inputs were seen, once the service has stopped."""
        activity = self._activity
        self.seen.matcher.choose(self._target.now_us())
        activity.sightings.log_lines = [line for lines in self._log_lines.values() for line in lines]
        activity.sightings.batches = sent_batches(activity.select(BatchReceived), self.seen.numbers)
        for entry in self.tracker.inputs:
            if entry.offsets and (batch := activity.batch_at(entry.source, entry.offsets[0])):
                entry.stored_us = batch.appended_us

    async def inject(self) -> None:
        """Write the aborted, duplicate or malformed input that the scenario specifies."""
        if self._submit is not None and (self._verify.inject == "aborted" or self._verify.injects_malformed):
            raise LabError(f"A feed cannot submit {self._verify.inject} input.", "Use an input topic.", USAGE)
        match self._verify.inject:
            case "aborted" if self.seen.total is not None:  # the committed input must stay the same
                await topics.write_aborted(self._target, [entry.record for entry in self.tracker.inputs[:_INJECTED]])
            case "aborted":
                await topics.write_aborted(self._target, self.queue(_INJECTED, "aborted"))
            case "duplicate":
                self._queued.extend(self.queue(_INJECTED, "duplicate"))
            case "malformed":
                names = self._verify.input_topics
                self._queued += [ServiceRecord(b"malformed", value, (), name) for name in names for value in _MALFORMED]

    def provoke_dead_letter(self) -> None:
        """Write one malformed input. With several, a later one's dead letter could hide that the first has none."""
        self._queued.append(ServiceRecord(b"malformed", _MALFORMED[0], (), self._verify.input or ""))

    async def poll_results(self) -> None:
        """Run the results command, if there is one."""
        try:
            await self._read_results()
            self.results_error = None
        except LabError as error:  # the store may be locked, or not created yet; the final query must succeed
            self.results_error = error

    async def read_back(self) -> None:
        """Replace what was seen during the run with what is stored now."""
        await self.close()
        self.tracker.clear_outputs()
        for request in self._requests:
            self._output(request)
        await self._read_results()
        await topics.read(self._target, self._partitions(self._verify.output), self._output)
        for entry in self.tracker.inputs:
            entry.offsets.clear()
        await topics.read(
            self._target,
            self._partitions(self._verify.input_topics),
            lambda stored: self._written(stored, stored.partition, stored.offset),
        )

    # --- input -------------------------------------------------------------------------------------

    @property
    def _limit(self) -> int:
        return self._last_count or self.seen.total or ID_BLOCK

    async def _batches(self) -> AsyncIterator[list[ServiceRecord]]:
        due_us = 0
        while self.is_feeding:
            if self._target.now_us() >= due_us:
                count, pause_s = self._next_batch()
                self.queue(0 if self.is_silent else count)
                due_us = self._target.now_us() + int(pause_s * US_PER_SECOND)
            batch, self._queued, queued = self._queued, [], len(self.tracker.inputs)
            if batch:
                yield batch
            self._attempted = queued
            await asyncio.sleep(min(_BATCH_S, max(0, due_us - self._target.now_us()) / US_PER_SECOND))

    def _next_batch(self) -> tuple[int, float]:
        """Return how many inputs to send now, and the time until the next ones."""
        pace, rate, now_us = self.pace, self._verify.rate, self._target.now_us()
        left, backlog = self._limit - len(self.tracker.inputs), self._backlog()
        if left < self._limit / 2:  # a fixed amount of input must last for the whole schedule
            return int(left > BACKLOG_RECORDS), self._limit / 2 / max(left, BACKLOG_RECORDS)
        size = math.ceil(rate * _BATCH_S)
        if self.keeps_backlog and self.seen.progress_us and self.seen.total is None and self._needs_backlog():
            recent = len(self.seen.progress_us) - bisect_right(self.seen.progress_us, now_us - _BACKLOG_US)
            if (shortfall := min(max(recent, _WINDOW_MIN), _BACKLOG_MAX) - backlog) > 0:
                return min(shortfall, _WINDOW), _BATCH_S
        if self._is_pace_unknown():
            return self._first_inputs(), _POLL_S
        if backlog >= pace.inputs_in(_WINDOW_S, _WINDOW_MIN, max(_WINDOW, math.ceil(rate))):
            return 1, _POLL_S if self.seen.has_only_values else max(_POLL_S, 2 * pace.record_s)
        return size, size / rate

    def _needs_backlog(self) -> bool:
        activity, now_us = self._activity, self._target.now_us()
        commit_us = max(
            (commits[-1].time_us for commits in activity.commits.values()), default=self.seen.progress_us[0]
        )
        return self.pace.needs_backlog(*((now_us - us) / US_PER_SECOND for us in (activity.changed_us, commit_us)))

    def _is_pace_unknown(self) -> bool:
        """Whether the service's pace is still unmeasured. Input is limited until then, in case the service is slow."""
        if not self._verify.backlog or not self.seen.sees_inside or len(self.seen.output_times_us) >= _WINDOW_MIN:
            return False
        fetches = self._activity.select(RecordsFetched)
        return (
            not fetches
            or self._target.now_us() < max([fetches[0].time_us, *self.seen.output_times_us]) + _FIRST_OUTPUT_US
        )

    def _first_inputs(self) -> int:
        """Send single inputs until one is fetched, and then only enough to measure the time per record."""
        if not (fetches := self._activity.select(RecordsFetched)):
            return int(bool(self._activity.client_ids or self._submit))
        return max(0, _WINDOW_MIN - sum(entry.sent_us > fetches[0].time_us for entry in self.tracker.inputs))

    def _backlog(self) -> int:
        """Return how many inputs were sent after the latest one that has output."""
        latest_us = self.seen.unmatched_us[-1] if self.seen.unmatched_us and self.seen.has_only_values else -1
        count = 0
        for entry in reversed(self.tracker.inputs):
            if entry.output_us is not None or entry.sent_us < latest_us:
                break
            count += self.tracker.expected(entry.number) > 0
        return count

    async def _submit_all(self, submit: Submit) -> None:
        async for batch in self._batches():
            for entry in filter(None, map(self._inputs.get, map(_content, batch))):
                entry.sent_us = self._target.now_us()
                if await submit(entry):
                    entry.is_acknowledged, entry.acknowledged_us = True, self._target.now_us()

    def _written(self, record: ServiceRecord, partition: int, offset: int) -> None:
        if entry := self._inputs.get(_content(record)):
            entry.partition = partition
            entry.offsets.append(offset)

    # --- output ------------------------------------------------------------------------------------

    def _output(self, record: ServiceRecord) -> None:
        now_us, seen = self._target.now_us(), self.seen
        record = self.records.decode(record)
        numbers = seen.numbers(record)
        is_first = self.tracker.add_output(record, numbers, now_us)
        for number in numbers:
            self.tracker.inputs[number].arrivals_us.setdefault(record.topic, now_us)
        if not self._tasks or record.topic in self.tracker.dead_letter_topics:
            return
        if is_first or not self._verify.has_input:
            seen.progress_us.append(now_us)
        is_new = record.topic or record.value not in self._rows
        if is_new:
            seen.changed_us[record.topic] = now_us
        if is_new and self._verify.has_input and (not numbers or seen.has_only_values):
            seen.unmatched_us.append(now_us)

    def _relayed(self, record: ServiceRecord) -> None:
        for number in self.seen.numbers(record):
            self.tracker.inputs[number].relayed.append(record)

    async def _follow(self) -> None:
        """Read the output, including partitions that are added during the run."""
        followed: set[TopicPartition] = set()
        readers: list[asyncio.Task[None]] = []
        try:
            while True:
                for names, on_record in ((self._verify.output, self._output), (self._verify.via, self._relayed)):
                    if added := set(self._partitions(names)) - followed:
                        followed |= added
                        reading = topics.read(self._target, sorted(added), on_record, follow=True)
                        readers.append(asyncio.create_task(reading))
                await asyncio.sleep(_POLL_S)
                if any(reader.done() for reader in readers):
                    return
                await self.poll_results()
        finally:
            async with cancel_on_exit(*readers):
                readers.clear()

    async def _read_results(self) -> None:
        if self._verify.results is None:
            return
        async with self._polling:
            rows = [
                _row(*numbered_line) for numbered_line in enumerate(await self._deployment.query(self._verify.results))
            ]
            self.tracker.clear_outputs(rows_only=True)
            for row in rows:
                self._output(row)
            self._rows = {row.value for row in rows}

    def _partitions(self, names: Sequence[str]) -> list[TopicPartition]:
        """Return the partitions that some topics have now. A service may have added some."""
        created = [topic for topic in self._target.spec.topics if topic.name in names]
        partitions = {TopicPartition(topic.name, number) for topic in created for number in range(topic.partitions)}
        logs = self._activity.ledger.timeline.logs
        current = {key for key in logs if key.topic in names and logs[key][-1].removal is None}
        return sorted(current or partitions)


def _content(record: ServiceRecord) -> ServiceRecord:
    return ServiceRecord(record.key, record.value, record.headers, record.topic)


def _row(number: int, line: str) -> ServiceRecord:
    return ServiceRecord(None, line.encode(), offset=number)
