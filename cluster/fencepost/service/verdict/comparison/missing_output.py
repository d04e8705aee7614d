"""Decide whether missing output is lost or late.

An input without output is lost only if all of these are true:

    moved past    Each of its groups committed a later offset, or started after it. Where there are no commits,
                  because the service makes none or the input was submitted to it directly, a later input of the
                  same partition has output.
    waited for    Each destination that lacks it has output for a later input of its partition, or has had its full
                  time. A commit does not show that: the output may still be in an outbox.
    nothing holds No transaction from before the heal is open, and the service has consumed what it wrote to its own
                  topics, such as retry topics.

Output that was seen and has since disappeared is also lost, unless the service stalled. Anything else is late.

For example, suppose that the input at offset 7 has no output. If the service has committed offset 10 and offset 8 has
output, the record is lost. If it has committed only offset 5 and makes no more progress, the service has stalled.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from fencepost.service.recording.activity import Activity
from fencepost.service.recording.tracker import InputTracker, TrackedInput
from fencepost.service.verdict.backlog import uncommitted_topics, unstarted_retry_topics


@dataclass(frozen=True, slots=True)
class MissingOutput:
    """`stalled` are the inputs that the service left waiting. `retry_topic` may still hold the `late` ones."""

    lost: Sequence[TrackedInput] = ()
    late: Sequence[TrackedInput] = ()
    stalled: Sequence[TrackedInput] = ()
    retry_topic: str = ""


def lost_or_late(
    tracker: InputTracker,
    activity: Activity,
    inputs: Sequence[TrackedInput],
    *,
    healed_us: int,
    ended_us: int,
    stalled_us: int | None = None,
    has_waited_fully: bool = True,
) -> MissingOutput:
    """Classify those of `inputs` that lack output as lost or late.

    An input is lost if the service has moved past it, the run waited long enough for its output, and neither an open
    transaction nor a retry topic may still hold that. The wait was long enough if every destination had its full time
    (`has_waited_fully`), or if each one that lacks the output has output for a later input. An input whose output was
    seen and has disappeared is lost too, unless the service stalled.

    The faults ended at `healed_us`, and the wait at `ended_us`. Later output counts, but later commits do not: a
    stalled service may commit on shutdown. If the wait timed out, `stalled_us` is the time of the last progress, and
    the result also lists the inputs that the service left waiting.
    """
    has_open_transaction = activity.has_open_transaction(healed_us, ended_us)

    def passed_us(entry: TrackedInput) -> int | None:
        """Return when the service had moved past an input and those it may be joined with, or None if not certain."""
        times_us = [_passed_us(tracker, activity, peer, ended_us) for peer in tracker.round_of(entry) if peer.copies]
        known_us = [time_us for time_us in times_us if time_us is not None and time_us <= ended_us]
        return max(known_us) if not has_open_transaction and len(known_us) == len(times_us) else None

    missing = {entry: passed_us(entry) for entry in inputs if tracker.lacks_output(entry)}
    passed = {entry: time_us for entry, time_us in missing.items() if time_us is not None}
    retry_topic = ""
    if passed:
        # A topic that the service writes and is assigned, but has never committed in, may be a changelog or a retry
        # topic. Until the wait is over, any of them may still hold the output. After that, only those that look like
        # retry topics may.
        uncommitted = unstarted_retry_topics(tracker, activity) if has_waited_fully else uncommitted_topics(activity)
        retry_topic = activity.unconsumed_topic(max(passed.values()), ended_us, uncommitted)
    lost: list[TrackedInput] = []
    late: list[TrackedInput] = []
    for entry in missing:
        was_waited_for = has_waited_fully or all(
            tracker.has_moved_past(entry, topic) for topic in tracker.incomplete(entry)
        )
        was_passed_over = entry in passed and was_waited_for and not retry_topic
        has_disappeared = entry.output_us is not None and not entry.outputs and stalled_us is None
        (lost if was_passed_over or has_disappeared else late).append(entry)
    if stalled_us is None:
        return MissingOutput(lost=lost, late=late, retry_topic=retry_topic)
    # The service stalled. Find the inputs that it left waiting, even if their output came later, as on shutdown.
    output_after_stall = [entry for entry in inputs if entry not in missing and (entry.output_us or 0) > stalled_us]
    waiting_at_stall = (entry for entry in (*late, *output_after_stall) if tracker.expected(entry.number))
    stalled = [entry for entry in waiting_at_stall if passed_us(entry) is None]
    return MissingOutput(lost=lost, late=late, stalled=stalled, retry_topic=retry_topic)


def _passed_us(tracker: InputTracker, activity: Activity, entry: TrackedInput, ended_us: int) -> int | None:
    """Return when the service moved past an input, or None if it or one of its groups has not.

    A commit shows that, or a start at the latest offset. If the input has no offset or the service never commits, a
    later input's output does.
    """
    if entry.offsets and activity.has_group_behind(entry.source, entry.offsets[-1], ended_us):
        return None
    if not entry.offsets:
        return tracker.overtaken_us(entry)
    if commit := activity.commit_past(entry.source, entry.offsets[-1]):
        return commit.time_us
    overtaken_us = None if activity.commits else tracker.overtaken_us(entry)
    return overtaken_us or activity.skipped_by_reset_us(entry.source, entry.offsets[-1])
