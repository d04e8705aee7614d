"""Runs a seed again with other faults if its failure shows no mistake of the application.

    The feeder stored an input twice.    `verify` cannot evaluate that. The next draw spares the feeder.
    At-most-once was left undecided.     A kill at its early commit can drop all input. No kill is aimed next.
    A failed send ended a process.       That is correct under a supervisor, but the test has none. No send fails next.
    Failed sends left a goal undecided.  For example, all input became dead letters. No send fails next.
    A schedule broke the test's client.  The test's own code need not survive an outage.
    A process started during an outage.  aiokafka cannot, and the test has no supervisor to try again.
    A check lacked evidence.             A process was killed or stopped, perhaps before its first acknowledgement.
    The application returned when idle.  It may be meant to end with its input, and nothing restarts it.
    The test timed out in a long wait.   Its own time limit is shorter than the minute that a schedule lets pass.
    The test timed out on old metadata.  aiokafka asks a former leader for its first offset, for up to five minutes.
    The test waits for a broker.         It passes if the broker returns after the application has finished.
    The test asserts on end offsets.     It fails in the same way with gaps that the application never meets.

The next run plays no schedule. In these cases, the seed is inconclusive even if that run passes:

    A second instance caused a failure.  The program may not be meant to run twice, and the test does not say.
    The test timed out without a broker. It may wait for less time than the application is allowed.
    Gaps in offsets broke the test.      Either the application or an assertion relies on consecutive offsets.
    A rejected write broke a producer.   aiokafka does not reuse the batch's sequence numbers, so brokers reject all its
                                         later writes. That cannot happen to a first batch, so only those fail next.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace
from typing import NamedTuple

from aiokafka.errors import KafkaConnectionError, KafkaError

from fencepost.testing.expectations import CheckFailed, Inconclusive
from fencepost.testing.random_faults.argument import FaultChoice
from fencepost.testing.random_faults.shrinking import failure_signature
from fencepost.testing.schedules.selection import IDLE_KILL, INPUT_GAPS, LONG_SCHEDULES, LONG_WAIT_S
from fencepost.testing.simulated_run import SimulatedRun

_DRAWS_MAX = 5

_ENDED = (
    "A failed send ended the application, so its recovery was not tested. "
    "If production restarts it, pass restart=True to sim.client. Otherwise, handle the error."
)
_SECOND_INSTANCE = (
    "The test failed when a second instance of the application ran ({}). If production can run two, even during a "
    "deployment, pass scale_out=True to sim.client to see that failure. Otherwise, pass scale_out=False."
)
_GAPS = (
    "The test failed when the input's offsets had gaps ({}). Transactions and compaction leave such gaps, so neither "
    "the application nor an assertion should rely on consecutive offsets. "
    'To see that failure, pass faults=[{{"schedule": "input-gaps"}}].'
)
_RETURNED_WHEN_IDLE = (
    f"The application returned within {LONG_WAIT_S} s without input, so {IDLE_KILL} could not test it. "
    "If it is a service, keep polling."
)
_NO_BROKER_AT_START = (
    "In the schedule {0}, the application was restarted, and then exited because it could reach no broker. "
    "If production restarts it, pass restart=True to sim.client. Otherwise, handle KafkaConnectionError."
)
_TIMED_OUT = (
    "The test timed out while the schedule {0} kept a broker down. Either the application did not finish without "
    'that broker, or the timeout is too short for a failover. To see that failure, pass faults=[{{"schedule": "{0}"}}].'
)
_STALE_METADATA = (
    "The test timed out while aiokafka retried ListOffsets on a former leader, so the seed was repeated with other "
    "faults. aiokafka does that until its metadata expires. Lower metadata_max_age_ms to shorten the stall."
)
_NO_EVIDENCE = (
    "A check lacked evidence after a process was killed or stopped, so the seed was repeated with other faults."
)
_BROKEN_PRODUCER = (
    "The application did not recover from a rejected write. After one, an idempotent aiokafka producer fails every "
    "send to that partition with OutOfOrderSequenceNumber. Create a new producer, or exit without committing."
)

NewRun = Callable[[int, FaultChoice | None], SimulatedRun]
"""Creates a run of one test, for a seed."""


class SeedOutcome(NamedTuple):
    """The run that counts, and its failure. Without a failure, `doubt` and `warnings` apply."""

    run: SimulatedRun
    error: BaseException | None
    doubt: Inconclusive | None
    warnings: list[str]


def execute_seed(new_run: NewRun, seed: int, choice: FaultChoice | None) -> SeedOutcome:
    """Run one seed until it passes, or has a failure that stands."""
    warnings, doubt = [], None
    while True:
        run = new_run(seed, choice)
        error = run.execute()
        if error is None or choice is None or choice.listed is not None:
            break
        playback = run.player.playback
        if playback is not None and playback.is_unstated_scale_out and playback.shared_identity:
            reason = f"the instances share one {playback.shared_identity}"
        elif _is_own_failure_with_gaps(run, error):
            reason = "the test asserts on end offsets"
            if not _fails_without_meeting_gaps(new_run(seed, replace(choice, is_control=True)), error):
                reason, doubt = "it failed", Inconclusive(_GAPS.format(_headline(error)))
        elif feeders := run.feeders_of_repeated_input():
            reason = "an input was stored twice"
            if choice.draw + 1 >= _DRAWS_MAX:
                break
            choice = replace(choice, draw=choice.draw + 1, spared=choice.spared | feeders)
        elif _is_undecided_by_aimed_kill(run, error):
            choice, reason = replace(choice, aims_kills=False), "a kill left at-most-once undecided"
        elif _has_stalled_on_broken_producer(run, error) and choice.failing_sends != "none":
            choice = replace(choice, failing_sends="first" if choice.failing_sends == "any" else "none")
            reason, doubt = "a rejected write broke the producer", Inconclusive(_BROKEN_PRODUCER)
        elif warning := _failed_send_warning(run, error):
            choice, reason = replace(choice, failing_sends="none"), "see the warning about failed sends"
            warnings.append(warning)
        elif playback is not None and _is_error_of_tests_client(run, error):
            reason = f"a client of the test itself raised {type(error).__name__}"
        elif _timed_out_in_long_wait(run, error):
            reason = f"the test timed out during the schedule's wait of {LONG_WAIT_S} s"
        elif schedule_warning := _outage_warning(run, error) or _idle_warning(run, error):
            reason = "see its warning"
            warnings.append(schedule_warning)
        elif playback is not None and _timed_out_without_broker(run, error):
            reason = "the test waits for the broker that is down"
            control = new_run(seed, replace(choice, is_control=True))
            if control.execute() is not None and not control.lacks_only_evidence:
                reason, doubt = "the test timed out", Inconclusive(_TIMED_OUT.format(playback.schedule.name))
        elif (draw_warning := _draw_warning(run, error)) and choice.draw + 1 < _DRAWS_MAX:
            choice, reason = replace(choice, draw=choice.draw + 1), "see its warning"
            warnings.append(draw_warning)
        elif playback is not None and playback.is_unstated_scale_out:
            reason = "it failed, and sim.client has no scale_out=True"
            doubt = Inconclusive(_SECOND_INSTANCE.format(_headline(error)))
        else:
            break
        if playback is not None:
            choice = replace(choice, schedule="", abandoned=((playback.schedule.name, reason),))
    return SeedOutcome(run, error, doubt, [*warnings, *run.warnings])


def _headline(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}".partition("\n")[0]


def _is_own_failure_with_gaps(run: SimulatedRun, error: BaseException) -> bool:
    playback = run.player.playback
    is_failed_goal = isinstance(error, CheckFailed) and "findings" in error.result
    return playback is not None and playback.schedule.name == INPUT_GAPS and not is_failed_goal and not run.fatal_errors


def _fails_without_meeting_gaps(control: SimulatedRun, error: BaseException) -> bool:
    """Whether an assertion fails in the control run too. A timeout may be an application that waits for the end."""
    if not isinstance(error, AssertionError):
        return False
    other = control.execute()
    return other is not None and failure_signature(other) == failure_signature(error)


def _is_error_of_tests_client(run: SimulatedRun, error: BaseException) -> bool:
    return isinstance(error, KafkaError) and not (run.fatal_errors or run.has_crashes or run.has_violated_check)


def _timed_out_in_long_wait(run: SimulatedRun, error: BaseException) -> bool:
    playback = run.player.playback
    is_waiting = playback is not None and playback.schedule.name in LONG_SCHEDULES and not playback.has_hit
    has_failed = bool(run.fatal_errors) or run.has_crashes or run.has_violated_check
    return is_waiting and isinstance(error, TimeoutError) and not has_failed


def _idle_warning(run: SimulatedRun, error: BaseException) -> str:
    """Return the warning for an application that ends with its input. Empty if the failure stands."""
    playback = run.player.playback
    has_ended = playback is not None and playback.schedule.name == IDLE_KILL and playback.has_found_no_process
    has_failed = bool(run.fatal_errors) or run.has_crashes or run.has_violated_check or _shows_harm(error)
    is_unfinished = isinstance(error, CheckFailed | Inconclusive | TimeoutError)
    return _RETURNED_WHEN_IDLE if has_ended and is_unfinished and not has_failed else ""


def _outage_warning(run: SimulatedRun, error: BaseException) -> str:
    """Return the warning for a test that was not written for its schedule's outage. Empty if the failure stands."""
    playback = run.player.playback
    if playback is None or not playback.strikes_brokers or run.has_violated_check or _shows_harm(error):
        return ""
    cannot_connect = run.fatal_errors and all(isinstance(crash, KafkaConnectionError) for crash in run.fatal_errors)
    if cannot_connect and playback.strikes_all_brokers and _has_ended_process(run):
        return _NO_BROKER_AT_START.format(playback.schedule.name)
    return ""


def _timed_out_without_broker(run: SimulatedRun, error: BaseException) -> bool:
    playback = run.player.playback
    if playback is None or not playback.strikes_brokers or not run.player.ended_without_broker:
        return False
    return isinstance(error, TimeoutError) and not (run.has_crashes or run.has_violated_check or playback.stall)


def _draw_warning(run: SimulatedRun, error: BaseException) -> str:
    """Return the warning for faults whose timing kept the test from a verdict. Empty if the failure stands."""
    if run.lacks_only_evidence and _has_ended_process(run):
        return _NO_EVIDENCE
    is_only_timeout = isinstance(error, TimeoutError) and not run.has_crashes and not run.has_violated_check
    return _STALE_METADATA if is_only_timeout and run.player.ended_with_stale_metadata else ""


def _has_ended_process(run: SimulatedRun) -> bool:
    counts = run.player.exercised_counts()
    return bool(counts["kill"] or counts["stop"])


def _is_undecided_by_aimed_kill(run: SimulatedRun, error: BaseException) -> bool:
    is_only_undecided = isinstance(error, Inconclusive) and not run.has_crashes and not run.has_violated_check
    return is_only_undecided and run.player.has_aimed_at_permitted_commit


def _has_harmless_failed_sends(run: SimulatedRun, error: BaseException) -> bool:
    has_failed_sends = run.player.has_aimed_at_sends and bool(run.player.exercised.send_errors)
    return has_failed_sends and not run.has_violated_check and not _shows_harm(error)


def _has_stalled_on_broken_producer(run: SimulatedRun, error: BaseException) -> bool:
    """Whether the application went on using a producer that can never write again, and did not finish."""
    is_unfinished = isinstance(error, CheckFailed | Inconclusive | TimeoutError)
    is_only_unfinished = is_unfinished and not run.has_crashes and not run.fatal_errors
    has_retried = run.player.exercised.sends_on_broken_producer > 0
    return has_retried and is_only_unfinished and _has_harmless_failed_sends(run, error)


def _failed_send_warning(run: SimulatedRun, error: BaseException) -> str:
    """Return the warning for failed sends that kept the test from a verdict. Empty if the failure stands."""
    if not _has_harmless_failed_sends(run, error):
        return ""
    if any(_is_caused_by(crash, run.player.exercised.send_errors) for crash in run.fatal_errors):
        return _ENDED
    if isinstance(error, Inconclusive) and not run.has_crashes:
        return f"A run with failed sends was inconclusive, and was repeated without them. {error}"
    return ""


def _shows_harm(error: BaseException) -> bool:
    """Whether a check has found more than unfinished work."""
    if not isinstance(error, CheckFailed):
        return False
    findings, invariants = error.result.get("findings", ()), error.result.get("checks", ())[1:]
    has_wrong_output = any(finding["severity"] == "fail" and finding["kind"] != "stall" for finding in findings)
    return not error.result or has_wrong_output or any(check["outcome"] == "violated" for check in invariants)


def _is_caused_by(error: BaseException, names: Collection[str]) -> bool:
    """Whether an exception has one of these class names, or was raised because of one that has."""
    if type(error).__name__ in names:
        return True
    if isinstance(error, BaseExceptionGroup):
        return all(_is_caused_by(part, names) for part in error.exceptions)
    cause = error.__cause__ or error.__context__
    return cause is not None and not isinstance(error, AssertionError) and _is_caused_by(cause, names)
