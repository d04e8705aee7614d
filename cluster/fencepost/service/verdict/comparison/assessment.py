"""Queries on what a service has done, which serve both the wait for it and the verdict. Nothing here does I/O."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from fencepost.base.ids import TopicPartition
from fencepost.scenario.language.programs.contract import Latest, Total
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import Activity
from fencepost.service.recording.id_fields import FieldFinder, IdScheme
from fencepost.service.recording.recording import Recording
from fencepost.service.recording.records import RecordFormat, ServiceRecord
from fencepost.service.recording.saved_activity import SavedActivity
from fencepost.service.recording.tracker import ANYWHERE, InputTracker, TrackedInput
from fencepost.service.verdict.comparison.expectation import apply_contract, is_ignored
from fencepost.service.verdict.comparison.final_values import final_values
from fencepost.service.verdict.comparison.findings import Comparison
from fencepost.service.verdict.comparison.id_locations import OutputMatcher
from fencepost.service.verdict.comparison.missing_output import MissingOutput, lost_or_late


@dataclass(slots=True)
class Assessment:
    """One service's inputs, outputs and activity.

    If `total` is set, the run sends exactly that many inputs, and outputs without an ID are compared by value.

    `sees_inside` says whether the brokers' trace, with the service's fetches, writes and commits, is available.
    """

    verify: Verify
    records: RecordFormat
    tracker: InputTracker
    activity: Activity
    sees_inside: bool = True
    total: int | None = None
    earlier_results: Sequence[ServiceRecord] = ()
    progress_us: list[int] = field(default_factory=list)
    """The times at which an input got its first output, unless that was a dead letter."""

    unmatched_us: list[int] = field(default_factory=list)
    """The times at which new output was seen that is not checked by its ID."""

    changed_us: dict[str, int] = field(default_factory=dict)
    """When new output was last seen in each destination. Only the wait needs it, so it is not saved."""

    given_ids: IdScheme | None = None
    """The form of the IDs, unless `records` generated them."""

    matcher: OutputMatcher = field(init=False)

    def __post_init__(self) -> None:
        encoding = self.verify.effective_contract.dead_letter_encoding
        finder = FieldFinder(self.id_scheme, self.tracker.inputs, encoding)
        self.matcher = OutputMatcher(self.verify, self.tracker, finder, self.was_repeated)

    @property
    def id_scheme(self) -> IdScheme:
        """How to find the IDs of inputs."""
        return self.given_ids or self.records

    @property
    def comparison(self) -> Comparison:
        """The checker that counts outputs per input."""
        return Comparison(self.verify, self.tracker, self.activity)

    @property
    def has_only_values(self) -> bool:
        """Whether the output is checked by its values alone, and not counted per input."""
        contract = self.verify.contract
        if contract.is_complete:
            return not contract.counts_outputs
        return self.verify.compare == "values" or (self.total is not None and not self.tracker.has_matches)

    @property
    def output_times_us(self) -> list[int]:
        """The times of the outputs that show that the service is working."""
        if self.has_only_values:
            return self.unmatched_us or self.progress_us
        return self.progress_us

    def numbers(self, output: ServiceRecord) -> tuple[int, ...]:
        """Return the inputs that a record belongs to, as positions in the tracker's `inputs`."""
        return self.matcher.numbers(output)

    def was_repeated(self, entry: TrackedInput) -> bool:
        """Whether the service may have got an input more than once: it was fetched, stored or submitted again."""
        fetches = len(self.activity.deliveries(entry.source, entry.offsets[0])) if entry.offsets else 0
        return max(fetches, entry.copies, entry.submissions) > 1

    def without_output(self) -> list[TrackedInput]:
        """Return the required inputs that lack output."""
        return [entry for entry in self.comparison.checked() if self.tracker.lacks_output(entry)]

    def has_waiting_input(self, changed_us: int, now_us: int) -> bool:
        """Whether the service has yet to process its latest input normally.

        That is so if it has kept dead-lettering since `changed_us`, the time of the fault schedule's latest step, or if
        the last input that should have output has none. Where outputs are not counted per input, it is so until all
        input is consumed.
        """
        tracker = self.tracker
        is_still_dead_lettering = bool(self.unresumed(changed_us))
        if is_still_dead_lettering:
            return True
        if self.has_only_values:
            return not self.is_drained(now_us)
        needing_output = [entry for entry in tracker.inputs if entry.copies and tracker.expected(entry.number)]
        return bool(needing_output) and needing_output[-1].output_us is None

    def is_consumed(self, entry: TrackedInput, *, needs_commit: bool = True) -> bool:
        """Whether the service has consumed an input.

        If the service commits offsets, it must have committed past the input. If it does not, or without
        `needs_commit`, it must have fetched the input.

        Neither can be seen if the input has no offset, or if there is no trace of the brokers (`sees_inside`). It is
        then enough that the input was stored in its topic, or that the service acknowledged its direct submission.
        """
        activity = self.activity
        if not entry.offsets or not self.sees_inside:
            return entry.copies > 0
        # A service that has not committed in this run yet may have done so in the run without faults.
        if needs_commit and (activity.commits or self.verify.learned.commit_interval):
            return bool(activity.commit_past(entry.source, entry.offsets[-1]))
        return bool(activity.deliveries(entry.source, entry.offsets[-1]))

    def is_drained(self, now_us: int, *, needs_commit: bool = True) -> bool:
        """Whether the service has consumed all input, and all that it wrote to its own topics."""
        last = {entry.source: entry for entry in self.tracker.inputs if entry.offsets}
        has_read = all(self.is_consumed(entry, needs_commit=needs_commit) for entry in last.values())
        return has_read and not self.activity.unconsumed_topic(now_us, now_us)

    def idle_partitions(self, since_us: int) -> list[TopicPartition]:
        """Return the partitions that got input after a time, of which the service has processed nothing.

        If the service committed while it ran in the baseline, an input counts as processed once it is committed. If it
        did not, or if it has committed only in other topics, an output or a fetch is enough.
        """
        committed_topics = {partition.topic for partition in self.activity.commits}
        commits_while_running = bool(self.verify.learned.commit_interval)

        def is_processed(entry: TrackedInput) -> bool:
            if commits_while_running and (not committed_topics or entry.source.topic in committed_topics):
                return self.is_consumed(entry)
            return bool(entry.outputs) or self.is_consumed(entry, needs_commit=False)

        fresh = [entry for entry in self.tracker.inputs if entry.sent_us > since_us and entry.offsets]
        return sorted({entry.source for entry in fresh} - {entry.source for entry in fresh if is_processed(entry)})

    def has_moved_past(self, since_us: int, now_us: int) -> bool:
        """Whether every group has processed later input in each partition, and the retries that were waiting then."""
        if self.idle_partitions(since_us):
            return False
        first_offsets: dict[TopicPartition, int] = {}
        for entry in self.tracker.inputs:
            if entry.sent_us > since_us and entry.offsets:
                first_offsets.setdefault(entry.source, entry.offsets[0])
        if any(self.activity.has_group_behind(key, offset, now_us) for key, offset in first_offsets.items()):
            return False
        retry_topics = self.verify.via if self.activity.commits else ()
        return not self.activity.unconsumed_topic(since_us, now_us, retry_topics)

    def is_consuming(self, since_us: int) -> bool:
        """Whether the service has committed an input that was sent after a time."""
        fresh = (entry for entry in self.tracker.inputs if entry.sent_us > since_us and entry.offsets)
        return any(self.activity.commit_past(entry.source, entry.offsets[0]) for entry in fresh)

    def fresh_outputs_us(self, since_us: int) -> list[int]:
        """Return the times of the outputs, other than dead letters, for input that was sent after a time.

        There are three cases. Normally, each such input contributes the time of its first output. If outputs are not
        matched to inputs (`has_only_values`), every output counts from the time at which the service first fetched such
        an input. If the service has no input, every later output counts, provided that it has written since then.
        """
        fresh = [entry for entry in self.tracker.inputs if entry.sent_us > since_us]
        if self.has_only_values:
            deliveries = (self.activity.deliveries(entry.source, entry.offsets[0]) for entry in fresh if entry.offsets)
            first_deliveries = next(filter(None, deliveries), None)
            # Fetches are known only from the brokers' trace, and a feed submits its input without a topic.
            are_fetches_visible = self.sees_inside and not self.verify.feed
            if first_deliveries is None and are_fetches_visible:
                return []
            read_us = max(since_us, first_deliveries[0].time_us if first_deliveries else 0)
            return [time_us for time_us in self.output_times_us if time_us > read_us]
        if self.verify.has_input:
            return [entry.output_us for entry in fresh if entry.output_us and not self.tracker.dead_letters(entry)]
        batches = self.activity.batches
        has_written_since = bool(batches) and batches[-1].appended_us > since_us
        if self.sees_inside and not has_written_since:
            return []  # the test is only now reading output that the service wrote earlier
        return [time_us for time_us in self.progress_us if time_us > since_us]

    def resumed_us(self, since_us: int) -> int | None:
        """Return when the last of the required destinations got output for input that was sent after a time.

        It is None if there is no normal output for such input at all.
        """
        if not (times_us := self.fresh_outputs_us(since_us)):
            return None
        fresh = [entry for entry in self.tracker.inputs if entry.sent_us > since_us]
        topics = map(self.verify.topic_of, self.verify.effective_contract.counted)

        def first_arrival_us(topic: str) -> int:
            """A destination without any such output gets 0, and so does not delay the result."""
            return min(filter(None, (entry.arrivals_us.get(topic) for entry in fresh)), default=0)

        return max([min(times_us), *map(first_arrival_us, topics)])

    def unresumed(self, healed_us: int) -> list[TrackedInput]:
        """Return the inputs from after the faults that were dead-lettered, in partitions that have not recovered.

        A partition has recovered once an input from after the faults is processed normally. A partition whose inputs
        were never processed normally, even before the faults, may hold only invalid ones. It is left out, unless no
        partition has recovered.
        """
        tracker = self.tracker
        dead_lettered = [entry for entry in tracker.inputs if entry.sent_us > healed_us and tracker.dead_letters(entry)]
        normal = list(filter(self._is_normal, tracker.inputs)) if dead_lettered else []
        recovered_partitions: set[TopicPartition] = {entry.source for entry in normal if entry.sent_us > healed_us}
        if not recovered_partitions or not self.fresh_outputs_us(healed_us):
            return dead_lettered
        stuck_partitions = {entry.source for entry in normal} - recovered_partitions
        return [entry for entry in dead_lettered if entry.source in stuck_partitions]

    def _is_normal(self, entry: TrackedInput) -> bool:
        """Whether an input was processed without being dead-lettered.

        It must have all of its outputs. Where outputs are not counted per input, it is enough that it was consumed.
        """
        if self.tracker.dead_letters(entry):
            return False
        if self.has_only_values:
            return self.is_consumed(entry) and not is_ignored(self.verify.contract, entry)
        return bool(entry.outputs) and not self.tracker.incomplete(entry)

    def dropped_for_good(self, healed_us: int) -> tuple[str, list[TrackedInput]]:
        """Return a destination that has got nothing from a partition since the faults, and the inputs that it lacks.

        At-most-once permits each single loss, but not a service that never resumes. So this looks for inputs from after
        the faults that were consumed but lack output, in a partition none of whose inputs since then has output. It
        tries all destinations together (ANYWHERE) first, and then each one that the contract expects.

        The list is empty if there are no such inputs, or under another guarantee. It is also empty if outputs are not
        counted per input, or if it is not known yet how many each input should have.
        """
        verify, tracker = self.verify, self.tracker
        if verify.guarantee != "at-most-once" or self.has_only_values or verify.proposes_contract:
            return ANYWHERE, []
        sent_after_faults = [entry for entry in tracker.inputs if entry.sent_us > healed_us]
        awaited = (entry for entry in sent_after_faults if entry.number < tracker.required and self.is_consumed(entry))
        dropped = list(filter(tracker.lacks_output, awaited))
        for topic in (ANYWHERE, *map(verify.topic_of, verify.effective_contract.expect)):
            resumed_partitions = {entry.source for entry in sent_after_faults if tracker.outputs_of(entry, topic)}
            lacking = (entry for entry in dropped if topic == ANYWHERE or topic in tracker.incomplete(entry))
            if entries := [entry for entry in lacking if entry.source not in resumed_partitions]:
                return topic, entries
        return ANYWHERE, []

    def untouched(self, healed_us: int) -> list[TrackedInput]:
        """Return the inputs from after the faults, in partitions in which none of them is consumed or has output."""
        later = [entry for entry in self.comparison.checked() if entry.sent_us > healed_us]
        working = {entry.source for entry in later if entry.outputs or self.is_consumed(entry)}
        return [entry for entry in later if entry.source not in working]

    def unchanged_states(self, since_us: int) -> list[str]:
        """Return the destinations of `latest` and `totals` that have got no output since a time."""
        return [topic for topic in self._state_topics() if not self._has_changed(topic, since_us)]

    def has_lagging_state(self) -> bool:
        """Whether a destination of `latest` or `totals` has got no output since the last input that sets a value.

        Those clauses of the contract check each key's final value, which may then still change. Tombstones, ignored
        inputs and dead-lettered ones set no value.
        """
        contract = self.verify.contract
        sent_us = (
            entry.sent_us
            for entry in self.tracker.inputs
            if entry.copies and entry.record.value is not None and not is_ignored(contract, entry)
            if not self.tracker.dead_letters(entry)
        )
        last_us = max(sent_us, default=0)
        return any(self.changed_us.get(topic, 0) < last_us for topic in self._state_topics())

    def _state_topics(self) -> list[str]:
        """Return the destinations of the contract's `latest` and `totals` clauses."""
        verify = self.verify
        clauses: list[Latest | Total] = [*verify.contract.latest, *verify.contract.totals]
        return [verify.topic_of(clause.in_) if clause.in_ else verify.main_output for clause in clauses]

    def _has_changed(self, topic: str, since_us: int) -> bool:
        """Whether a destination may have got output after a time.

        For an output topic, the brokers' trace decides. Without the trace, a change cannot be ruled out. Rows of a data
        store and HTTP requests are in no trace. They have changed if a later input has one, or if output that is not
        checked by its ID was first seen later.
        """
        if topic in self.verify.output:
            batches = self.activity.batches
            return not self.sees_inside or any(
                batch.event.topic == topic and batch.appended_us > since_us for batch in batches
            )
        later_input_has_output = any(
            entry.sent_us > since_us and entry.outputs_to(topic) for entry in self.tracker.inputs
        )
        seen_without_id_us = self.output_times_us if self.has_only_values else self.unmatched_us
        return later_input_has_output or any(time_us > since_us for time_us in seen_without_id_us)

    def has_left_main_route(self, healed_us: int) -> bool:
        """Whether the main destination has got nothing since the faults, and only an inferred contract allows that.

        If the user stated no complete contract, one is proposed from the run without faults. Its `one-of` accepts
        output in any of several destinations, although the one that is still used may be a dead-letter topic.
        """
        verify, main = self.verify, self.verify.destinations[0]
        is_main_optional = any(main in alternative for alternative in verify.effective_contract.one_of)
        if verify.contract.is_complete or not is_main_optional:
            return False
        return not any(
            entry.sent_us > healed_us and entry.outputs_to(verify.main_output) for entry in self.tracker.inputs
        )

    def missing(
        self, healed_us: int, ended_us: int, stalled_us: int | None = None, *, has_waited_fully: bool = True
    ) -> MissingOutput:
        """Decide which inputs without output are lost, and which are only late.

        The faults ended at `healed_us`, and the wait for output at `ended_us`. If that wait timed out, `stalled_us` is
        the time of the last progress. `has_waited_fully` says that every destination had its full time.
        """
        checked = self.comparison.checked()
        return lost_or_late(
            self.tracker,
            self.activity,
            checked,
            healed_us=healed_us,
            ended_us=ended_us,
            stalled_us=stalled_us,
            has_waited_fully=has_waited_fully,
        )

    def final_values(self) -> dict[str, str]:
        """Return the current value of each key of the output that carries no ID."""
        return final_values(self.tracker.unmatched, self.records)


def assess(recording: Recording, verify: Verify) -> Assessment:
    """Match the outputs to the inputs, under the contract of `verify`. The recording stays unchanged."""
    records = RecordFormat.for_recording(verify, recording.first_id, recording.cycle)
    # Matching fills in each input's outputs, so it works on copies.
    inputs = [replace(entry, outputs=[]) for entry in recording.inputs]
    # The baseline (the run without faults) has yet to learn how many outputs an input yields, and assumes one.
    yields = (1,) if verify.yields == "learn" else verify.yields
    # A round has one generated input for each input topic, which a service may join. A user's own inputs have none.
    round_size = 1 if recording.given_ids else records.round_size
    tracker = InputTracker(recording.first_id, yields, inputs, required=recording.required, round_size=round_size)
    apply_contract(tracker, verify, verify.effective_contract)
    activity = SavedActivity(recording.activity)
    activity.began_us, activity.ended_us = recording.began_us, recording.ending.ended_us
    activity.faults = recording.faults
    assessment = Assessment(
        verify,
        records,
        tracker,
        activity,
        sees_inside=recording.sees_inside,
        # The fixed number of inputs matters only if the final values are compared with the baseline's.
        total=recording.total if verify.compare == "values" or verify.compares("final-values") else None,
        earlier_results=recording.earlier_results,
        progress_us=list(recording.progress_us),
        unmatched_us=list(recording.unmatched_us),
        given_ids=recording.id_scheme(records),
    )
    tracker.outputs += recording.outputs
    assessment.matcher.choose(recording.stopped_us)
    return assessment
