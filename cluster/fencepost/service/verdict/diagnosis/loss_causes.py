"""Explain missing output from the timeline of its input.

The writes that carry the input's ID decide first. If none failed, the cause is what interrupted the service between its
last fetch of the input and the commit, unless the service also loses records without any fault.

A record that expires inside a producer reaches no broker. It leaves a *gap* between the inputs that have output, and
the writes within and around that gap show what blocked it. No write is matched to an input by its time.
"""

from __future__ import annotations

import signal
from collections.abc import Iterable
from dataclasses import replace
from functools import cached_property
from itertools import chain, pairwise

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import OffsetListed, RecordsFetched
from fencepost.base.trace.events import NodeFaulted
from fencepost.base.trace.groups import JoinRequested, OffsetCommitted, OffsetFetched, TxnOffsetCommitted
from fencepost.base.trace.histories import LATEST
from fencepost.base.trace.programs import RecordsHeld
from fencepost.service.recording.activity import NEVER_US
from fencepost.service.recording.tracker import ANYWHERE, TrackedInput
from fencepost.service.result import Cause, Kind
from fencepost.service.verdict.diagnosis import causes
from fencepost.service.verdict.diagnosis.advice import reset_remedy, setting
from fencepost.service.verdict.evidence import facts
from fencepost.service.verdict.evidence.facts import because
from fencepost.service.verdict.evidence.timeline import FactTimeline, Stage, Timelines
from fencepost.service.verdict.evidence.write_facts import RETRIABLE_ERROR_NAMES, batch_key

_TIMER_INTERVAL_US = 500_000
"""Input arrives several times a second, so a service that commits after each batch does so more often than this."""

_RETRY_OR_EXIT = "retry until the write succeeds, or exit without committing."


def destination_to_explain(timelines: Timelines, entry: TrackedInput) -> str:
    """Choose among the destinations that lack an input: one to which a write of it failed, or one with a cause.

    A finding has one cause for each input, so it uses the destination with the best evidence.
    """

    def evidence(topic: str) -> tuple[bool, bool]:
        loss = _Loss(timelines, timelines.of(entry, topic))
        return bool(loss.failed_attempts), loss.cause("lost").code not in ("unknown", "not-processed")

    topics = timelines.tracker.incomplete(entry) or [ANYWHERE]
    return max(topics, key=evidence) if len(topics) > 1 else topics[0]


def explain_loss(timelines: Timelines, timeline: FactTimeline) -> Cause:
    """Explain why an input has no output, or too little, in the destination of its timeline.

    If the cause is unknown, `not-processed` or a dependency's error, and the service wrote the input's ID to a topic
    that nobody reads, the fix asks whether that is a dead-letter topic.
    """
    entry, verify = timeline.entry, timelines.verify
    has_disappeared = entry.output_us is not None and not entry.outputs
    brokers_lost_output = bool(verify.output and timelines.activity.lost_batches())
    if has_disappeared and verify.results is not None and not brokers_lost_output:
        text = "the results command printed their IDs during the run, but not after the service had stopped."
        fix = "store them durably, and read them in a way that needs no service."
        return because("rows-disappeared", text, fix, *timeline.select(facts.RowSeen))
    cause = _cause_for_any_group(timelines, timeline, "lost")
    may_be_dead_lettered = cause.code in ("unknown", "not-processed", "dependency-error")
    if may_be_dead_lettered and (topic := _unlisted_topic(timelines, timeline)):
        hint = f"the service wrote their IDs to {topic}. If that is a dead-letter topic, name it with "
        hint += f"{verify.setting_name('dead-letter')}."
        return replace(cause, fix=f"{hint} Otherwise, {cause.fix}" if cause.fix else hint)
    return cause


def explain_lost_update(timelines: Timelines, entry: TrackedInput, topic: str) -> tuple[FactTimeline, Cause]:
    """Explain an input that left its key's value unchanged, and return its timeline with the cause.

    The cause is sought among the faults in a period that begins when the input was sent. For other losses, that period
    ends when a later input's output arrives. A key's value may name no input, so commits are used here instead: the
    period ends at the next commit after the one that covered the input. If there is no next one, it ends at the
    covering commit.
    """
    timeline = timelines.of(entry, topic)
    # The last stage is the last topic from which the service was to read the input.
    if not timeline.stages or (commit := timeline.stages[-1].commit) is None:
        return timeline, causes.UNKNOWN
    following = timelines.activity.commit_past(commit.partition, commit.offset)
    timeline = timelines.of(entry, topic, (following or commit).time_us)
    return timeline, _cause_for_any_group(timelines, timeline, "value")


def _cause_for_any_group(timelines: Timelines, timeline: FactTimeline, kind: Kind) -> Cause:
    """Return the cause of a loss, unless the fastest and the slowest group's commits lead to different ones.

    Brokers cannot see which of several groups writes a destination. For each topic from which the input was read (a
    stage), `commit` is the fastest group's commit past it, and `last_commit` the slowest one's. If only one of them
    leads to a known cause, that is the result.
    """
    by_fastest = _Loss(timelines, timeline).cause(kind)
    if all(stage.commit == stage.last_commit for stage in timeline.stages):
        return by_fastest
    slowest = [replace(stage, commit=stage.last_commit) for stage in timeline.stages]
    by_slowest = _Loss(timelines, replace(timeline, stages=slowest)).cause(kind)
    if by_fastest.code == "unknown":
        return by_slowest
    return by_fastest if by_slowest.code in (by_fastest.code, "unknown") else causes.SEVERAL_GROUPS


def _unlisted_topic(timelines: Timelines, timeline: FactTimeline) -> str:
    """Return a topic that no client reads, and to which the service wrote the input."""
    read = {*timelines.verify.output, *timelines.verify.via, *timelines.fetched_topics}
    topics = (write.partition.topic for write in timeline.select(facts.WriteStored))
    return next((topic for topic in topics if topic not in read), "")


def _is_final_failure(write: facts.WriteFact) -> bool:
    """Whether a write failed in a way that no producer retries."""
    if isinstance(write, facts.WriteRejected):
        return write.event.acks == 0 or write.event.error not in RETRIABLE_ERROR_NAMES
    return isinstance(write, facts.WriteDropped)


class _Loss:
    """The last attempt of the service to process an input: from its last fetch until it was passed over.

    `cause` tries the rules in order. Each returns a cause if the facts prove it, and otherwise None. They share:

        _topics_on_way         the topics that the missing output had yet to reach
        _failed_writes         the input's writes to those topics that did not take effect
        _rejected_writes       those of them that got an error
        _failures_without_ids  failed writes to those topics whose IDs are not known, if the input has none of its own
        _stage                 the part of the service that lost the input, or None if it was submitted and not fetched
        _commit                that part's commit past the input
        _moved_on_us           the time of that commit, or else of later output
        _timeline.passed_us    when the destination moved past the input, normally by a later input's output
        _fetches               that part's fetches of the input until then
        _poll                  its last poll that returned the input, if the clients' own calls are recorded
        _first_fetch_us        the time of its first poll or fetch or, without any, when the input was sent
        _last_fetch_us         the same for the last
    """

    def __init__(self, timelines: Timelines, timeline: FactTimeline) -> None:
        """Collect the facts about the service's last attempt to process an input whose output is missing."""
        self._timelines = timelines
        self._activity = timelines.activity
        self._timeline = timeline
        self._entry = entry = timeline.entry
        self._topics_on_way = self._find_topics_on_way()
        """The topics that the output had yet to reach: its destination, and any on the way, such as a retry topic."""
        self._failed_writes = self._find_failed_writes()
        """The writes with the input's ID to those topics that did not take effect."""
        # A stage is the service's fetches and commits of the input in one topic: the input topic, or one to which the
        # service forwarded it. This is the one in which it was lost, or None, as for input submitted without a topic.
        self._stage = stage = self._responsible_stage()
        self._commit = stage.commit if stage else None
        """The first commit past the input in that topic, if there was one."""
        self._moved_on_us = self._commit.time_us if self._commit else timeline.passed_us
        """When the service left the input behind: at that commit, or else when a later input's output arrived."""
        self._fetches = [fetch for fetch in stage.fetches if fetch.time_us <= self._moved_on_us] if stage else []
        self._polls = [poll for poll in stage.polls if poll.time_us <= self._moved_on_us] if stage else []
        # A client library fetches ahead, so a poll dates an attempt better. Without either, it began with the input.
        received_us = [received.time_us for received in self._polls or self._fetches] or [entry.sent_us]
        self._first_fetch_us, self._last_fetch_us = received_us[0], received_us[-1]
        self._failures_without_ids = [] if self._failed_writes else self._find_failures_without_ids()
        """If the input has no failed write of its own, those whose IDs are not known, and that may have been its."""
        self._rejected_writes = [write for write in self._failed_writes if isinstance(write, facts.WriteRejected)]
        self._poll = stage.polls[-1] if stage and stage.polls else None
        self._failed_sends = [send for send in timeline.select(facts.SendRaised) if send.topic in self._topics_on_way]
        self._failed_requests = timelines.failed_requests(timeline)
        self.failed_attempts: list[facts.InputFact] = [
            *self._failed_writes,
            *self._failed_sends,
            *self._failed_requests,
        ]
        """The failed writes and requests with the input's ID."""

    def cause(self, kind: Kind) -> Cause:
        """Return the cause of an input's missing output: that of the first rule below whose facts the timeline has.

        `kind` is the kind of the finding. The faults are not blamed if none of the input's writes or requests failed,
        and the baseline (the run without faults) has an unexplained finding of that kind too.
        """
        if cause := self._acknowledged_early() or self._started_at_latest() or self._never_polled():
            return cause
        # The input is in a topic, but the service never got it. All further rules are about an attempt to process it.
        was_never_fetched = self._stage is not None and not self._fetches
        if was_never_fetched:
            return causes.UNKNOWN
        baseline_has_same_failure = kind in self._timelines.verify.learned.unexplained
        if not self.failed_attempts and baseline_has_same_failure:
            return causes.ALSO_WITHOUT_FAULTS
        rules = (
            self._dropped_by_brokers,
            self._dropped_without_ids,
            self._skipped_without_ids,
            self._aborted,
            self._skipped_on_redelivery,
            self._process_ended,
            self._producer_gave_up,
            self._send_raised,
            self._held_by_slower_handler,
            self._sought_past,
            self._rejected_without_ids,
            self._leader_down,
            self._disconnected_without_acks,
            self._dependency_failed,
            self._interrupted,
            *([self._not_processed] if kind == "lost" else []),  # a wrong value may have been processed
        )
        cause = next((cause for rule in rules if (cause := rule())), causes.UNKNOWN)
        cause = self._with_both_failures(cause)
        has_no_offset_to_commit = self._stage is None and self._timelines.verify.feed is not None
        if cause.code == "delivery-error" and has_no_offset_to_commit:
            return replace(cause, fix=causes.ACKNOWLEDGE_LATER)
        return cause

    def _with_both_failures(self, cause: Cause) -> Cause:
        """If a dependency failed and a write was rejected, add both and the commit to the proof."""
        rejected = self._rejected_writes or self._timeline.select(facts.WriteRejected)
        if not rejected or not cause.proof:
            return cause
        first_failure = self._failed_requests[-1] if self._failed_requests else self._dependency_outage()
        if first_failure is None:
            return cause
        lines = (fact.line for fact in (first_failure, rejected[-1], self._commit) if fact is not None)
        return replace(cause, proof=tuple(dict.fromkeys([*cause.proof, *lines])))

    def _find_topics_on_way(self) -> set[str]:
        """Return the topics that the missing output had yet to reach. Another destination is not on its way.

        They are its destination with any alternatives, and those of the service's internal, consumed and dead-letter
        topics that do not have the input's ID yet. A retry topic must get it again after each failed attempt.
        """
        timelines, stored = self._timelines, self._timeline.select(facts.WriteStored)
        reached = {output.topic for output in self._entry.outputs}
        reached |= {write.partition.topic for write in stored if write.outcome == "kept"}
        fetches = self._timeline.select(facts.Fetched)
        last_writes = {write.partition.topic: write for write in stored}
        for topic, write in last_writes.items():
            is_next_round = any(fetch.partition.topic == topic and fetch.time_us < write.time_us for fetch in fetches)
            if is_next_round and write.outcome == "truncated":
                reached.discard(topic)
        on_the_way = {*timelines.verify.via, *timelines.read_topics, *timelines.tracker.dead_letter_topics}
        return {*timelines.alternatives(self._timeline.topic), *(on_the_way - reached)}

    def _find_failures_without_ids(self) -> list[facts.WriteDropped | facts.WriteRejected]:
        """Return the failed writes with unknown IDs that may be this input's: those since its last fetch."""

        def last_attempt_us(failure: facts.WriteDropped | facts.WriteRejected) -> int:
            return failure.last_us if isinstance(failure, facts.WriteRejected) else failure.lost.write.appended_us

        return [
            failure
            for failure in self._timelines.writes.failed_without_ids
            if failure.partition.topic in self._topics_on_way and last_attempt_us(failure) >= self._last_fetch_us
        ]

    def _find_failed_writes(self) -> list[facts.WriteFact]:
        """Return the input's writes that did not take effect, without those whose retry did."""
        stored = self._timeline.select(facts.WriteStored)
        appended = {batch_key(write.write.event) for write in stored}
        return [
            fact
            for fact in self._timeline.facts
            if isinstance(fact, facts.WriteFact) and fact.partition.topic in self._topics_on_way
            if not (isinstance(fact, facts.WriteStored) and fact.outcome == "kept")
            if not (isinstance(fact, facts.WriteRejected) and batch_key(fact.event) in appended)
        ]

    def _responsible_stage(self) -> Stage | None:
        """Return the stage in which the input was lost, or None if there is no such stage.

        A stage is the service's fetches and commits of the input in one topic: first the input topic, and then any to
        which it forwarded the input, such as a retry topic. The result is the last stage that had fetched it by the
        time of its first failed write or, without such a write, the last that it reached.
        """
        stages = self._timeline.stages
        if self._failed_writes:
            stages = [
                stage
                for stage in stages
                if stage.fetches and stage.fetches[0].time_us <= self._failed_writes[0].time_us
            ]
        return stages[-1] if stages else None

    # --- the rules, in order -----------------------------------------------------------------------

    def _acknowledged_early(self) -> Cause | None:
        """The service acknowledged a submitted input while a dependency was unreachable, so it had not stored it.

        This applies only to an input that the test sent to the service's URL (`feed`), and not through a topic
        (`_stage`). If the service tried to write the input's output, that write's failure is the better explanation.
        """
        entry, feed = self._entry, self._timelines.verify.feed
        if self._stage is not None or self._failed_writes or not (feed and feed.url):
            return None
        for outage in self._timeline.select(facts.DependencyFailed):
            if not outage.is_reachable and outage.time_us <= entry.sent_us <= entry.acknowledged_us <= outage.end_us:
                text = f"the service acknowledged these inputs while {outage.clause}, so it cannot have stored them"
                proof = outage, *self._timeline.select(facts.InputSubmitted)
                return because(
                    "acknowledged-early", f"{text} there.", "respond only after the input is stored.", *proof
                )
        return None

    def _started_at_latest(self) -> Cause | None:
        """Return the cause if the consumer started at the end of the partition, past the input, or else None."""
        # `_stage` has the reads of the topic in which the input was lost. It is None if the input came without a topic.
        if self._stage is None or (reset := self._stage.reset or self._restart_at_latest()) is None:
            return None
        has_moved_on = self._timeline.passed_us < reset.time_us
        if has_moved_on and any(map(_is_final_failure, self._failed_writes)):
            return None  # it was already lost, and would have been committed
        text = f"the service looked up the latest offset of {reset.partition.topic} and started there,"
        fix = reset_remedy(self._activity)
        if self._had_committed_offset(reset):
            fix = "its group had a committed offset, so continue there, and do not seek to the end."
        return because("offset-reset", f"{text} past these records.", fix, reset)

    def _never_polled(self) -> Cause | None:
        """No poll returned the input, because a seek or a commit had moved the consumer past it.

        Only a complete history of the clients' calls shows that. A commit is not blamed if an operator made it, or if a
        later input already had output.
        """
        if self._stage is None or self._poll is not None or not self._timelines.calls.is_complete:
            return None
        seek, commit = self._stage.seek, self._commit
        if seek and seek.time_us <= self._moved_on_us:
            return causes.explain_seek(seek, None)
        if commit is None or self._timeline.passed_us < commit.time_us or not self._is_by_member(commit):
            return None
        text = f"the service committed offset {commit.offset} of {commit.partition}, past records that it never polled."
        fix = "in each partition, commit the offset of its last finished record plus one."
        return because("committed-offset", text, fix, commit)

    def _dropped_by_brokers(self) -> Cause | None:
        """The brokers stored the input's write and then lost it, or it failed under acks=0, which reports no errors."""
        stored = [write for write in self._failed_writes if isinstance(write, facts.WriteStored)]
        for failure in self._failed_writes:
            if isinstance(failure, facts.WriteDropped):
                appended = (write for write in stored if write.write.event == failure.lost.write.event)
                return causes.explain_lost_batch(self._activity, failure.lost, *appended, failure)
            if isinstance(failure, facts.WriteRejected | facts.WriteUnanswered) and failure.event.acks == 0:
                return causes.explain_no_acks(self._activity, failure.event.client, failure)
        return None

    def _dropped_without_ids(self) -> Cause | None:
        """Return the cause if an election dropped writes whose inputs are not known, and they match the loss in size.

        The dropped writes must have held exactly as many records as all inputs together lack in this destination. If
        the numbers differ, the writes are named, but the cause is unknown. Without such writes, the result is None.
        """
        dropped = next(
            (failure for failure in self._failures_without_ids if isinstance(failure, facts.WriteDropped)), None
        )
        if dropped is None:
            return None
        tracker, topic = self._timelines.tracker, self._timeline.topic
        failures = self._timelines.writes.failed_without_ids
        batches = (failure.lost.write.event for failure in failures if isinstance(failure, facts.WriteDropped))
        dropped_record_count = sum(batch.count for batch in batches if batch.topic in self._topics_on_way)
        # Output is due only for the inputs that the run waited for, and that the service was given (`copies`).
        awaited = tracker.inputs[: tracker.required]
        lacking = (entry for entry in awaited if entry.copies and tracker.lacks_output(entry))
        missing_output_count = sum(
            max(0, tracker.due(entry).get(topic, 0) - tracker.count(entry, topic)) for entry in lacking
        )
        if dropped_record_count == missing_output_count:
            return causes.explain_lost_batch(self._activity, dropped.lost, dropped)
        return causes.unproven(dropped)

    def _skipped_without_ids(self) -> Cause | None:
        """The service skipped records in one of its own topics. That proves nothing, but rules out blaming others."""
        if self.failed_attempts or not (topics := self._timelines.writes.skipped_topics):
            return None
        text = f"unknown. The service skipped its own writes to {min(topics)} by starting at the latest offset,"
        return Cause("unknown", f"{text} but the IDs in them are not known.")

    def _aborted(self) -> Cause | None:
        """The service aborted a transaction between its last fetch of the input and the commit, without a rewind."""
        aborts = self._timeline.select(facts.TransactionAborted, self._last_fetch_us, self._moved_on_us)
        if not aborts or self._commit is None:
            return None
        text = "the service fetched them, aborted a transaction, and then committed past them without a new fetch."
        fix = "after an abort, seek the consumer back to its committed offsets."
        return because("abort-without-rewind", text, fix, self._fetches[-1], aborts[0], self._commit)

    def _skipped_on_redelivery(self) -> Cause | None:
        """The service took a redelivered input for a duplicate, although its first attempt had not finished.

        For example, it marks the input as handled, fails to write the output, fetches the input again, and commits it.

        The first attempt must have ended in a failed write or request, or in an exit. The service must not have tried
        again after its last fetch. If only an exit shows the first attempt, there must also be no other fault that
        could have hidden a second attempt.
        """
        attempts = self.failed_attempts
        exits = self._timeline.select(facts.ProcessEnded, self._first_fetch_us, self._last_fetch_us)
        attempts_us = [
            attempt.last_us if isinstance(attempt, facts.WriteRejected) else attempt.time_us for attempt in attempts
        ]
        was_redelivered_unfinished = self._is_redelivered() and bool(exits or attempts)
        was_tried_again = any(time_us > self._last_fetch_us for time_us in attempts_us)
        # A second write may be among the failed writes whose inputs are not known. It may also have expired inside the
        # producer while it waited behind a rejected write.
        may_have_hidden_write = self._failures_without_ids or self._rejections_it_waited_behind()
        # If the first attempt's failure was recorded, that of a second one would be expected to show too.
        may_have_failed_unseen = not attempts and bool(
            self._exit_while_pending() or self._dependency_outage() or may_have_hidden_write
        )
        if not was_redelivered_unfinished or was_tried_again or may_have_failed_unseen or self._commit is None:
            return None
        text = "the service fetched them again, and committed them without writing their output."
        fix = "mark an input as handled only after its output is confirmed, or store both in one transaction."
        proof = *attempts[-1:], *exits[-1:], self._fetches[-1], *self._polls[-1:], self._commit
        return because("skipped-on-redelivery", f"after a restart, {text}" if exits else text, fix, *proof)

    def _process_ended(self) -> Cause | None:
        """The process ended after it had accepted or committed the input, and before the output was stored.

        A crash during a dependency's outage, and a write that had already failed for good or was being denied, are left
        to later rules.
        """
        ended, commit = self._exit_while_pending(), self._commit
        if ended is None:
            return None
        has_crashed_in_outage = not ended.event.requested and self._dependency_outage() is not None
        if has_crashed_in_outage:
            return None
        if self._stage is None:  # the input was submitted to the service, so it has no offset to commit
            error = self._rejected_writes[-1].event.error if self._rejected_writes else ""
            return causes.explain_unsent(error, *self._failed_writes[-1:], ended)
        if commit is None or self._was_rejected_for_good(commit) or self._standing_denial():
            return None
        # The process that committed may have crashed before the test restarted its successor.
        exits = self._timeline.select(facts.ProcessEnded, commit.time_us, ended.time_us)
        own_exit = next((each for each in exits if each.process == commit.process), ended)
        proof = *self._failed_writes[-1:], *self._failed_sends[-1:], commit, own_exit
        stops = self._timeline.select(facts.StopRequested, self._last_fetch_us, commit.time_us)
        # A process that the signal itself ends has no shutdown code, so that commit was already on its way.
        has_shutdown_code = ended.event.status != -signal.SIGTERM
        if stops and has_shutdown_code:
            end = "was then killed" if ended.event.status == -signal.SIGKILL else "exited"
            text = f"after SIGTERM the service committed their offsets and {end}, although their output was not stored."
            fix = "on shutdown, flush first, and commit only if that succeeded."
            return because("commit-on-shutdown", text, fix, stops[0], *proof)
        text = "the service committed their offsets although their output was not stored, and then its process ended."
        fix = "wait until each write is confirmed before you commit, or before the handler returns."
        if commit.outlived:
            text += " The commit was sent before that, and took effect afterwards."
        if self._rejected_writes:  # brokers cannot see whether the producer had given up, or was about to retry
            text += f" Their writes had been rejected with {self._rejected_writes[-1].event.error}."
            fix += " If one fails, retry it or exit without committing."
        if self._has_rows_in_data_store():
            text += " Their rows were stored."
            fix += " In an outbox, mark an event as sent only once it is confirmed."
        is_join = self._timelines.tracker.round_size > 1
        if is_join:
            fix += " In a join, store a record that waits for its match before you commit it."
        if self._commits_periodically(commit):
            fix += f" If its commits are automatic, set {setting(self._activity, 'manual-commit')}."
        return because("commit-before-write", text, fix, *proof)

    def _producer_gave_up(self) -> Cause | None:
        """The producer gave up after a broker had rejected the input's write, or one behind which it waited."""
        if self._failed_sends and not self._rejected_writes:  # its own send says more than its neighbors' writes
            return None
        if not (rejected := self._rejected_writes or self._rejections_it_waited_behind() or self._standing_denial()):
            return None
        cause = causes.explain_rejection(self._activity, rejected[-1])
        if cause.code == "delivery-error" and self._has_rows_in_data_store():
            fix = "send the record also when its row already exists. In an outbox, keep it until Kafka confirms it."
            return replace(cause, text=f"{cause.text} Their rows were stored.", fix=fix)
        return cause

    def _send_raised(self) -> Cause | None:
        """The send of the input's output failed in the producer, and the service moved on."""
        if not self._failed_sends:
            return None
        text = f"{self._failed_sends[-1].clause}, and the service moved on without sending it again."
        return because("delivery-error", text, causes.CHECK_SENDS, self._failed_sends[-1], self._commit)

    def _held_by_slower_handler(self) -> Cause | None:
        """Later inputs were finished and committed, and the process ended while a handler still had this one."""
        if self._commit is None:
            return None
        fetch, run = self._fetches[-1], self._timelines.run
        exits = {(ended.event.instance, ended.time_us): ended for ended in run.exits}
        # When a process ends, the simulator reports the records that its handlers hold or have queued.
        for traced in self._activity.select(RecordsHeld):
            held = traced.event
            has_input = (held.topic, held.partition) == fetch.partition and fetch.offset in held.offsets
            was_overtaken = max(fetch.time_us, self._timeline.passed_us) <= traced.time_us
            ended = exits.get((held.instance, traced.time_us))
            if has_input and was_overtaken and ended:
                text = "the service committed past them while a slower handler still held them, and its process ended."
                fix = "commit an offset only when all earlier records of its partition are finished."
                return because("commit-before-write", text, fix, self._commit, facts.StillHeld(run.of(traced)), ended)
        return None

    def _sought_past(self) -> Cause | None:
        """The service sought past the input, before it had committed it or finished a later one."""
        seek = self._stage.seek if self._stage else None
        if seek is None or seek.time_us > min(self._moved_on_us, self._timeline.passed_us):
            return None
        return causes.explain_seek(seek, self._poll)

    def _rejected_without_ids(self) -> Cause | None:
        """A write failed that may have been the input's. It is named, but not as a proven cause."""
        if not self._failures_without_ids:
            return None
        failure = self._failures_without_ids[0]
        has_earlier_cause = failure.time_us > self._moved_on_us and self._dependency_outage() is not None
        return None if has_earlier_cause else causes.unproven(failure)

    def _leader_down(self) -> Cause | None:
        """A partition's leader went down after it had received a write, and the output continued without this input.

        That write is the input's own or, if it has none, that of the nearest earlier input with output. The leader must
        have failed before the write of the nearest later input with output.
        """
        input_before, input_after = self._neighbors_with_output
        own_writes = [
            write for write in self._failed_writes if isinstance(write, facts.WriteStored | facts.WriteUnanswered)
        ]
        for last_write in own_writes or self._stored_writes_of(input_before):
            partition = last_write.partition
            event = last_write.write.event if isinstance(last_write, facts.WriteStored) else last_write.event
            later = (write for write in self._stored_writes_of(input_after) if write.partition.topic == partition.topic)
            resumed_us = min((write.time_us for write in later), default=NEVER_US)
            for traced in self._activity.select(NodeFaulted):
                broker, state = traced.event.target, traced.event.state
                is_leader_down = broker == last_write.when.node and state not in ("started", "resumed")
                if not is_leader_down or not last_write.time_us <= traced.time_us <= resumed_us:
                    continue
                down = facts.Faulted(self._timelines.run.of(traced), broker, state)
                if event.acks == 0:
                    return causes.explain_no_acks(self._activity, event.client, down)
                outage = f"{broker}, the leader of {partition}, was {state}"
                text = f"{outage}, and the service's output continued without them."
                return because("delivery-error", text, causes.CHECK_SENDS, *own_writes[-1:], down, self._commit)
        return None

    def _disconnected_without_acks(self) -> Cause | None:
        """A fault closed the connection of the previous input's write, and with acks=0 the next write went nowhere."""
        input_before, _ = self._neighbors_with_output
        faults = self._timeline.select(facts.TrafficFaulted)
        for write in self._stored_writes_of(input_before):
            batch = write.write.event
            closed_us = self._timelines.run.closed_us(write.time_us, write.write.leader, batch.connection)
            if batch.acks == 0 and faults and closed_us < self._timeline.passed_us:
                return causes.explain_no_acks(self._activity, batch.client, faults[0])
        return None

    def _dependency_failed(self) -> Cause | None:
        """The service moved on after a sink had refused the input's request, or while a dependency was failing."""
        if requests := self._failed_requests:
            request = requests[-1].request
            text = f"{request.sink} responded to their requests with status {request.status}, and the service moved on."
            return because("dependency-error", text, _RETRY_OR_EXIT, requests[-1], self._commit)
        if (outage := self._dependency_outage()) is None:
            return None
        text = f"the service moved on without output for them while {outage.clause}."
        if outage.end_us < self._last_fetch_us:
            text = f"{outage.clause}. The service had not resumed its output yet when it moved on without theirs."
        return because("dependency-error", text, _RETRY_OR_EXIT, outage, self._commit)

    def _interrupted(self) -> Cause | None:
        """A rebalance began, or a commit failed, while the input was pending, and the service committed past it."""
        if self._commit is None:
            return None
        # Once the consumer's connection has closed, the member that joins may be its successor.
        if joins := self._timeline.select(facts.Rejoined, self._last_fetch_us, self._fetches[-1].closed_us):
            text = "the service had fetched them when a rebalance began, and committed past them without their output."
            fix = "when partitions are revoked, finish pending records before you commit."
            return because("dropped-on-revoke", text, fix, self._fetches[-1], joins[0], self._commit)
        if errors := self._timeline.select(facts.ErrorReturned, self._last_fetch_us, self._moved_on_us):
            text = f"a commit failed with {errors[0].event.error} while they were pending, and the service moved on"
            fix = "store a record's output before you commit it, and do not drop a record because a commit failed."
            return because("skipped-on-commit-error", f"{text} without their output.", fix, errors[0], self._commit)
        return None

    def _not_processed(self) -> Cause | None:
        """A poll returned the input, and the service moved on without an attempt to write its output."""
        if self._poll is None or self.failed_attempts:
            return None
        meanwhile = self._timelines.first_interruption(
            self._poll.time_us, min(self._moved_on_us, self._timeline.passed_us)
        )
        sequel = "committed past it" if self._commit else "continued with later records"
        return causes.explain_unprocessed(self._poll, sequel, meanwhile, self._commit)

    # --- conditions --------------------------------------------------------------------------------

    def _restart_at_latest(self) -> facts.StartedAtLatest | None:
        """Return the lookup of the latest offset at which the consumer began again, if it had only fetched the input.

        The ledger sees no reset if the consumer had fetched everything, because the position does not change. A lookup
        that follows neither an exit nor a rebalance only measures the lag.
        """
        was_only_fetched = self._fetches and not self._commit and not self.failed_attempts
        if not was_only_fetched:
            return None
        partition = self._fetches[-1].partition
        restarted_us = self._consumer_restart_us(partition)
        for traced in self._activity.select(OffsetListed):
            lookup = traced.event
            is_latest = (lookup.topic, lookup.partition) == partition and lookup.timestamp == LATEST
            is_after_restart = restarted_us < traced.time_us <= self._timeline.passed_us
            if is_latest and is_after_restart and lookup.offset == self._next_fetched_offset(partition, traced.time_us):
                return facts.StartedAtLatest(self._timelines.run.of(traced), partition, lookup.offset)
        return None

    def _consumer_restart_us(self, partition: TopicPartition) -> int:
        """Return the time of the first exit, rejoin or new assignment since the input's last fetch, or NEVER_US."""
        times_us = [
            *(ended.time_us for ended in self._timelines.run.exits),
            *(join.time_us for join in self._activity.select(JoinRequested)),
            *(cursor.owned_since_us or 0 for cursor in self._activity.cursors(partition)),
        ]
        return min((time_us for time_us in times_us if time_us >= self._last_fetch_us), default=NEVER_US)

    def _next_fetched_offset(self, partition: TopicPartition, since_us: int) -> int | None:
        fetches = (fetch.event for fetch in self._activity.select(RecordsFetched) if fetch.time_us > since_us)
        return next((fetch.first_offset for fetch in fetches if (fetch.topic, fetch.partition) == partition), None)

    def _exit_while_pending(self) -> facts.ProcessEnded | None:
        """Return the end of a process that may have taken the input's unwritten output with it, or None.

        The process must have ended after the input's commit or, without a commit, after its last fetch. It must also
        have ended after the input's rejected writes, and before a later input's output arrived (`passed_us`). If
        several ended in that period, the first that the test stopped or killed is preferred to one that ended by
        itself.
        """
        if self._commit and (outlived := self._commit.outlived) and outlived.time_us <= self._timeline.passed_us:
            return outlived  # this process sent the commit, and ended before it took effect
        accepted_us = self._commit.time_us if self._commit else self._last_fetch_us
        start_us = max([accepted_us, *(rejection.time_us for rejection in self._rejected_writes)])
        exits = self._timeline.select(facts.ProcessEnded, start_us, self._timeline.passed_us)
        return min(exits, key=lambda ended: not ended.event.requested, default=None)

    def _dependency_outage(self) -> facts.DependencyFailed | None:
        """Return the first failure of a dependency, such as a database, that may have affected the input's processing.

        The failure must have begun before the service moved on from the input. It counts even if it ended before the
        input's last fetch, because a client notices a broken connection only at its next use. But such an earlier
        failure is disregarded in three cases:

        - The service had resumed: an earlier input of this partition, sent after the failure, has output.
        - The destination has no output at all, so nothing could show whether the service had resumed.
        - This input was redelivered.
        """
        inputs, topic = self._timelines.tracker.inputs, self._timeline.topic
        for outage in self._timelines.run.outages:
            sent_since_outage = (entry for entry in inputs[: self._entry.number] if entry.sent_us > outage.end_us)
            has_resumed = any(
                entry.arrival_us(topic) for entry in sent_since_outage if entry.source == self._entry.source
            )
            has_any_output = any(entry.arrival_us(topic) for entry in inputs)
            ended_before_attempt = outage.end_us < self._last_fetch_us
            is_over = ended_before_attempt and (has_resumed or not has_any_output or self._is_redelivered())
            if outage.time_us <= self._moved_on_us and not is_over:
                return outage
        return None

    def _was_rejected_for_good(self, commit: facts.Committed) -> bool:
        """Whether a write had failed before the commit, with an error that no producer retries.

        The process then had no pending write to lose, whenever it ended.
        """
        return any(
            _is_final_failure(write) and self._last_fetch_us <= write.last_us <= commit.time_us
            for write in self._rejected_writes
        )

    def _is_by_member(self, commit: facts.Committed) -> bool:
        """Whether a member of the group made a commit, unlike an operator's reset."""
        return any(
            traced.time_us == commit.time_us and traced.event.generation >= 0
            for traced in self._activity.select(OffsetCommitted)
        )

    def _is_redelivered(self) -> bool:
        if self._timelines.calls.is_complete:
            return len(self._polls) > 1
        return any(fetch.is_again for fetch in self._fetches)

    @cached_property
    def _neighbors_with_output(self) -> tuple[TrackedInput | None, TrackedInput | None]:
        """The nearest inputs before and after this one that have output, from its own partition if that has any."""
        entry, tracker = self._entry, self._timelines.tracker
        topics = self._timelines.alternatives(self._timeline.topic)

        def nearest(inputs: Iterable[TrackedInput]) -> TrackedInput | None:
            done = (other for other in inputs if any(map(other.outputs_to, topics)))
            done = (other for other in done if set(topics).isdisjoint(tracker.incomplete(other)))
            first = next(done, None)
            return first and next((other for other in chain([first], done) if other.source == entry.source), first)

        return nearest(reversed(tracker.inputs[: entry.number])), nearest(tracker.inputs[entry.number + 1 :])

    def _stored_writes_of(self, other: TrackedInput | None) -> list[facts.WriteStored]:
        """Return another input's stored writes to the topics on the missing output's way."""
        writes = self._timelines.writes.of(other) if other else ()
        return [
            write
            for write in writes
            if isinstance(write, facts.WriteStored) and write.partition.topic in self._topics_on_way
        ]

    def _rejections_it_waited_behind(self) -> list[facts.WriteRejected]:
        """Return the rejected writes that may have held up the input's output, if it has no failed write of its own.

        A record that expires inside a producer reaches no broker, so only the writes of its neighbors show what held it
        up. For example, if inputs 3 and 7 have output and 4 to 6 have none, the result for input 6 is the rejected
        writes of inputs 4 and 5.

        A rejection after the service had moved on counts only if the output may still have been queued behind that
        write. That is not so if the write is for a later input, or if a dependency was failing before it.
        """
        if self._failed_writes:
            return []
        before, after = self._neighbors_with_output
        inputs, writes, number = self._timelines.tracker.inputs, self._timelines.writes, self._entry.number
        first = before.number + 1 if before else 0
        in_gap = writes.rejected_and_never_stored(inputs[first : after.number if after else None])
        earlier = writes.rejected_and_never_stored(inputs[first:number]) or self._rejections_in_alternatives()
        # What blocked an earlier attempt, or the producer of an earlier process, does not count.
        since_us = self._last_fetch_us if self._is_redelivered() else self._previous_exit_us()

        def relevant(rejected: Iterable[facts.WriteRejected]) -> list[facts.WriteRejected]:
            return [
                each for each in rejected if each.partition.topic in self._topics_on_way and each.last_us >= since_us
            ]

        in_time = [write for write in relevant(in_gap) or relevant(earlier) if write.time_us <= self._moved_on_us]
        return in_time if in_time or self._dependency_outage() else relevant(earlier)

    def _standing_denial(self) -> list[facts.WriteRejected]:
        """Return the denial with which the service's last write to the destination had ended when it committed.

        After a denial, librdkafka itself fails the sends to that topic, so they reach no broker. This uses the order of
        the brokers' events, because a service with a backlog does not process its inputs in the order of their sending.
        If a dependency failed for the input, a retry or dead-letter topic counts as a destination.
        """
        if self._failed_writes or self._failed_sends or self._commit is None:
            return []
        committed_us = self._commit.time_us
        exits_us = [ended.time_us for ended in self._timelines.run.exits if ended.time_us < committed_us]
        started_us = max(exits_us, default=0)  # a new producer knows of no denial
        needs_error_path = bool(self._failed_requests or self._dependency_outage())
        destinations = self._timelines.alternatives(self._timeline.topic)
        topics = sorted(self._topics_on_way) if needs_error_path else destinations
        return [
            denial
            for topic in topics
            for denial in self._timelines.writes.last_if_denied(topic, started_us, committed_us)
        ]

    def _rejections_in_alternatives(self) -> list[facts.WriteRejected]:
        """Return the rejected writes of earlier inputs to each alternative destination, since that one's last output.

        After a denial, librdkafka itself fails later sends to that topic, while the output in the others continues.
        """
        topics = self._timelines.alternatives(self._timeline.topic)
        earlier = self._timelines.tracker.inputs[: self._entry.number]
        rejected: list[facts.WriteRejected] = []
        for topic in topics if len(topics) > 1 else ():
            last_done = max((other.number for other in earlier if other.outputs_to(topic)), default=-1)
            writes = self._timelines.writes.rejected_and_never_stored(earlier[last_done + 1 :])
            rejected += [write for write in writes if write.partition.topic == topic]
        return rejected

    def _previous_exit_us(self) -> int:
        """Return when the predecessor of the process that polled the input ended, or 0 if none is known."""
        if not self._polls:
            return 0
        poll = self._polls[-1]
        exits_us = (ended.time_us for ended in self._timelines.run.exits if ended.event.instance == poll.host)
        return max((time_us for time_us in exits_us if time_us < poll.time_us), default=0)

    def _had_committed_offset(self, reset: facts.StartedAtLatest) -> bool:
        """Whether the last offset that the group fetched before it started at the end was one it could have used."""
        earlier = (traced.event for traced in self._activity.select(OffsetFetched) if traced.time_us <= reset.time_us)
        offsets = [fetched.offset for fetched in earlier if (fetched.topic, fetched.partition) == reset.partition]
        if not offsets:  # a consumer that is assigned the end does not ask for its offset
            commits = self._activity.commits.get(reset.partition, ())
            offsets = [commit.offset for commit in commits if commit.time_us < reset.time_us]
        return bool(offsets) and 0 <= offsets[-1] <= reset.offset

    def _has_rows_in_data_store(self) -> bool:
        """Whether the input has rows in the data store, while the output that it lacks belongs somewhere else."""
        return bool(self._entry.outputs_to("")) and self._timeline.topic not in ("", ANYWHERE)

    def _commits_periodically(self, commit: facts.Committed) -> bool:
        """Whether the commits in a partition are far enough apart to come from a timer, as automatic commits do.

        Brokers cannot see whether a client has enable.auto.commit. But a service whose commits usually follow each
        other within `_TIMER_INTERVAL_US` is taken to commit after each batch.
        """
        activity = self._activity
        # The intervals run from the first fetch of the partition to the first commit, and then between commits.
        cursors = activity.cursors(commit.partition)
        first_fetches_us = (fetch.time_us for cursor in cursors for fetch in cursor.deliveries[:1])
        times_us = [
            min(first_fetches_us, default=self._first_fetch_us),
            *(committed.time_us for committed in activity.commits[commit.partition]),
        ]
        gaps_us = sorted(end - start for start, end in pairwise(times_us))
        if activity.select(TxnOffsetCommitted):  # a commit in a transaction is never automatic
            return False
        median_gap_us = gaps_us[len(gaps_us) // 2]
        return median_gap_us >= _TIMER_INTERVAL_US
