"""Follow a service while a schedule strikes its error path: the writes to its retry and dead-letter topics."""

from __future__ import annotations

from fencepost.base.units import US_PER_SECOND
from fencepost.service.recording.activity import NEVER_US, Activity, Write
from fencepost.service.recording.live_activity import LiveActivity
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.running.feed import Feeder
from fencepost.service.running.steps import StepProgress
from fencepost.service.verdict.checks import dead_letters
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.evidence.write_facts import RETRIABLE_ERROR_NAMES

GIVE_UP_S = 30
"""How long a service gets to give up on a denied write. One that retries forever costs this time in each schedule."""


class GiveUpWait:
    """The condition `gave-up`. If its limit ended the wait, `expired_s` is how long writes had been denied."""

    def __init__(self, seen: Assessment, activity: LiveActivity, steps: StepProgress, feeder: Feeder | None) -> None:
        self.expired_s = 0.0
        self.silent_s = 0.0
        """For how much of that wait the service had stopped writing. It counts toward the wait for it to move on."""
        self._began_us: int | None = None
        self._seen = seen
        self._activity = activity
        self._steps = steps
        self._feeder = feeder
        self._passed: list[TrackedInput] | None = None
        """The inputs that the service had fetched and committed when it was first seen to move on."""

    def is_over(self, now_us: int) -> bool:
        """Whether a longer denial would show nothing more, or has reached its limit."""
        denials_us = self._denials_us()
        if not denials_us or self._has_given_up(min(denials_us), now_us):
            return True
        self._began_us = self._began_us or now_us
        denied_s = (now_us - min(denials_us)) / US_PER_SECOND
        if denied_s >= GIVE_UP_S:
            self.expired_s = denied_s
            if not self._is_on_error_path():
                self.silent_s = (now_us - max(self._began_us, *denials_us)) / US_PER_SECOND
        return bool(self.expired_s)

    def _denials_us(self) -> list[int]:
        """Return when a fault denied writes. Other rejections, as of an oversized record, do not count."""
        starts_us = self._steps.injected_errors()
        return [
            time_us
            for time_us, event in self._activity.rejections()
            if event.error not in RETRIABLE_ERROR_NAMES and time_us >= starts_us.get(event.error, NEVER_US)
        ]

    def _is_on_error_path(self) -> bool:
        """Whether the denied writes follow another failure: that of a dependency, or of an invalid input."""
        verify = self._seen.verify
        return len(self._steps.faults()) > 1 or "dead-letters" in verify.needs or verify.inject == "dead-letter"

    def _has_given_up(self, denied_us: int, now_us: int) -> bool:
        seen, activity = self._seen, self._activity
        has_exited = any(time_us > denied_us for time_us, _ in activity.exits())
        # An automatic commit can cover a record that a handler is still retrying, so only later input counts.
        has_committed = seen.is_consuming(denied_us) if seen.verify.input else bool(activity.commits)
        # On the error path, the first failure may be why the service refuses input.
        has_refused_input = bool(self._feeder and self._feeder.failure) and not self._is_on_error_path()
        has_moved_on = (has_committed or has_refused_input) and seen.has_moved_past(denied_us, now_us)
        return has_exited or activity.has_left_groups() or (has_moved_on and not self._owes_output())

    def _owes_output(self) -> bool:
        """Whether an input that the service moved past has no output yet. It may be retrying that in the background.

        Inputs that it commits later do not count, because the output of the newest ones is always still on its way.
        """
        seen = self._seen
        if seen.has_only_values or seen.verify.guarantee == "at-most-once":
            return False
        if self._passed is None:
            fetched = (entry for entry in seen.tracker.inputs if seen.is_consumed(entry, needs_commit=False))
            self._passed = list(filter(seen.is_consumed, fetched))
        owes_malformed_input = dead_letters.rejected_dead_letter(seen) and not dead_letters.has_malformed_input(seen)
        return owes_malformed_input or any(map(seen.tracker.lacks_output, self._passed))


def weak_writes(activity: Activity, topic: str | None, since_us: int) -> int:
    """Count the batches with acks=0 or acks=1 since a time, in one topic or in all."""
    return sum(batch.event.acks >= 0 for batch in _writes(activity, topic, since_us))


def why_acks_need_no_test(activity: Activity, topic: str, since_us: int, *, has_waited: bool, is_routine: bool) -> str:
    """Return why the loss of a topic's leader would show nothing, or an empty string if it may.

    `is_routine` says that the topic also gets writes without a fault, as for invalid input. Those may come from another
    producer than the ones that the fault causes, so one write with acks=all then proves nothing.
    """
    if weak_writes(activity, topic, since_us):
        return ""
    has_written = bool(_writes(activity, topic, since_us))
    if has_written and not is_routine:
        return f"the service writes to {topic} with acks=all"
    if not has_waited:
        return ""
    written = f"only with acks=all to {topic}" if has_written else f"nothing to {topic}"
    return f"the service wrote {written} during the fault; if it retries first, raise --outage"


def _writes(activity: Activity, topic: str | None, since_us: int) -> list[Write]:
    return [batch for batch in activity.batches if batch.appended_us > since_us and topic in (None, batch.event.topic)]
