"""Follow one service through a run: wait for as long as it makes progress, stop it, and return a recording."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import replace

from fencepost.base.ids import TopicPartition
from fencepost.base.input_shape import RECOVERY_RECORDS
from fencepost.base.trace.clients import RecordsFetched, RequestFailed
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import Target
from fencepost.lab.errors import LabError
from fencepost.scenario.language.programs.contract import Contract
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import InjectedFault
from fencepost.service.recording.live_activity import LiveActivity
from fencepost.service.recording.produced import names_id
from fencepost.service.recording.recording import OUTAGE, Ending, Recording, Silence
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.result import Profile, ServiceFinding, ServiceResult, Severity
from fencepost.service.running import pace, startup
from fencepost.service.running.deployment import Control, Deployment
from fencepost.service.running.error_path import GiveUpWait, why_acks_need_no_test
from fencepost.service.running.feed import Feeder
from fencepost.service.running.pace import WORKING_RECORDS
from fencepost.service.running.probe import CommitProbe
from fencepost.service.running.profiling import measure_profile, start_s
from fencepost.service.running.steps import StepProgress
from fencepost.service.running.traffic import Traffic
from fencepost.service.verdict.backlog import uncommitted_topics
from fencepost.service.verdict.checks import dead_letters
from fencepost.service.verdict.checks.state_checks import check_state
from fencepost.service.verdict.checks.windows import inputs_to_close_windows
from fencepost.service.verdict.comparison.expectation import apply_contract
from fencepost.service.verdict.comparison.final_values import has_updates
from fencepost.service.verdict.comparison.first_start import skipped_at_first_start
from fencepost.service.verdict.comparison.required_fields import wrong_fields
from fencepost.service.verdict.diagnosis import causes
from fencepost.service.verdict.proposal import propose

TICK_S = 0.2

_FINAL_S = 6.0
_CYCLE_S = 20.0
_AGGREGATED_INPUTS, _AGGREGATED_INPUTS_MIN, _AGGREGATED_S = 600, 120, 60.0
_READ_BACK_S = 180.0
_RESTARTS_AWAITED = 2
_FAULT_DELAY_US = 2 * US_PER_SECOND
_REMATCH_US = 2 * US_PER_SECOND
_BUSY_WEIGHT = 0.2
_OVERTAKING_MAX = 100
"""A slow service may finish a batch from one partition before it turns to the next."""

_STORE_PROBES = 5
"""Writes to a topic can be blocked, which exposes an early commit. With a data store, only a freeze can."""


class _IdleTimer:
    """Counts the time since something last changed. It counts ticks, so it slows down on an overloaded machine."""

    def __init__(self) -> None:
        self.idle_s = 0.0
        self.since_us = 0
        self._state: object = None

    def tick(self, state: object, now_us: int, weight: float = 1.0) -> float:
        if state != self._state:
            self._state, self.idle_s, self.since_us = state, 0.0, now_us
        self.idle_s += TICK_S * weight
        return self.idle_s


class Verifier:
    """Call `watch` every tick while the schedule runs, and `finish` once the cluster has recovered."""

    def __init__(
        self,
        verify: Verify,
        target: Target,
        deployment: Deployment,
        *,
        activity: LiveActivity,
        steps: StepProgress,
        traffic: Traffic,
        feeder: Feeder | None = None,
    ) -> None:
        self.traffic = traffic
        attempts = 1 if verify.results is None and not verify.sinks else _STORE_PROBES
        self.probe = CommitProbe(target, Control(deployment.instances), activity, traffic, attempts)
        self._verify = verify
        self._target = target
        self._deployment = deployment
        self._activity = activity
        self._steps = steps
        self._tracker = traffic.tracker
        self._seen = traffic.seen
        self._began_us = target.now_us()
        self._has_awaited_state = False
        self._has_waited_fully = False
        self._has_provoked = False
        self._timer = _IdleTimer()
        self._matched_us = 0
        self._stall: ServiceFinding | None = None
        self._stall_us: int | None = None
        self._has_stalled_without_fault = False
        self._silence: Silence | None = None
        self._hangs: list[ServiceFinding] = []
        self._skipped = ""
        self._feeder = feeder
        self._feed_failure = ""
        self._is_established = not verify.learned.committing_groups
        self._commit_timer = _IdleTimer()
        self._give_up = GiveUpWait(self._seen, activity, steps, feeder)
        self._unsettled_s = 0.0

    def is_working(self) -> bool:
        """Whether the service is established, and has output for input that was sent after the latest step."""
        if not self._is_established:
            return False
        needed = 1 if self._seen.has_only_values else WORKING_RECORDS
        return len(self._seen.fresh_outputs_us(self._activity.changed_us)) >= needed and not self._idle_partitions()

    def is_settled(self) -> bool:
        """Whether the service has moved past the latest step, has stopped consuming, or has had its stall timeout."""
        step_us, now_us = self._activity.changed_us, self._target.now_us()
        has_moved_on = self.is_working() and self._seen.has_moved_past(step_us, now_us)
        if has_moved_on or self._activity.has_left_groups():
            return True
        waited_s = (now_us - step_us) / US_PER_SECOND
        waited_s += self._give_up.silent_s
        is_overdue = waited_s > self._stall_timeout_s()
        if is_overdue:
            self._unsettled_s = waited_s
        return is_overdue

    def has_given_up(self) -> bool:
        """Whether the service is done with its denied writes, or has had its time for them."""
        return self._give_up.is_over(self._target.now_us())

    def _idle_partitions(self) -> list[TopicPartition]:
        """Return the input partitions that must yet recover during a fault. A fixed input may end before a commit."""
        # A step that healed the fault for a partition that is still waiting would shorten the measured recovery.
        awaits_all = self._verify.requires_progress or self._verify.recovery is not None
        is_required = awaits_all and self._seen.total is None and self._steps.faults()
        return self._seen.idle_partitions(self._activity.changed_us) if is_required else []

    def _progress(self) -> int:
        """Count the outputs. Those for new input count only up to a limit while a partition is idle."""
        outputs = len(self._seen.output_times_us)
        if not self._idle_partitions():
            return outputs
        return outputs - max(0, len(self._seen.fresh_outputs_us(self._activity.changed_us)) - _OVERTAKING_MAX)

    def watch(self) -> bool:
        """Return whether the schedule should end now. Raises LabError if the service does not start."""
        self.traffic.raise_failure()
        faults, outputs_us = self._steps.faults(), self._seen.output_times_us
        if not outputs_us and not faults:
            if error := self._startup_error():
                raise startup.with_facts(
                    error, self._activity, self._tracker.inputs, sees_inside=self._seen.sees_inside
                )
            return False
        if outputs_us and not self._is_established:
            self._watch_first_commits()
        if self._verify.inject == "dead-letter" and not self._has_provoked and self._is_fault_in_force(faults):
            self._has_provoked = True
            self.traffic.provoke_dead_letter()
        if "scale-out" in self._verify.needs:
            self._skipped = self._scale_out_obstacle()
        if (topic := self._verify.needs_weak_acks) and faults:
            has_waited = self._steps.has_fired(OUTAGE) or self._steps.is_over()
            is_routine = topic in self._verify.learned.written_topics
            self._skipped = why_acks_need_no_test(
                self._activity, topic, faults[0].start_us, has_waited=has_waited, is_routine=is_routine
            )
        if self._steps.is_waiting_for(f"probed({self._deployment.name})"):
            self.probe.start()
        is_awaited = self._steps.is_waiting_for(f"working({self._deployment.name})")
        # A client may need a session timeout after each error, so the wait starts again with each new kind.
        errors = {(failure.api, failure.error) for failure in self._activity.events(RequestFailed)}
        if self._idle_s((self._progress(), len(errors))) > self._stall_timeout_s() and is_awaited:
            has_waiting_input = self._seen.has_waiting_input(self._activity.changed_us, self._target.now_us())
            if self._verify.has_input and not has_waiting_input and not self._idle_partitions():
                return True  # the input could not be written, so the waiting step makes the run inconclusive
            active = [fault.label for fault in faults if fault.end_us is None]
            self._stall, self._has_stalled_without_fault = self._stall_finding(during="; ".join(active)), not active
            self._stall_us = self._target.now_us()
        elif is_awaited:
            self._restart_after_library_hang()
        return bool(self._skipped or self._stall) or self._steps.is_over()

    def _is_fault_in_force(self, faults: Sequence[InjectedFault]) -> bool:
        """Whether the first fault has had time to reach every broker."""
        return bool(faults) and self._target.now_us() > faults[0].start_us + _FAULT_DELAY_US

    async def finish(self) -> Recording | ServiceResult:
        """Let the service catch up, stop it, and read what is stored. Without a recording, a result says why."""
        await self.probe.close()
        if self._skipped:
            written = Profile(written_topics=tuple(sorted(self._activity.written_topics())))
            return ServiceResult(skipped=self._skipped, profile=written)
        healed_us, self.traffic.keeps_backlog = self._target.now_us(), False
        try:
            if self._has_stalled_without_fault:
                self._tracker.required = len(self._tracker.inputs)
                stall: ServiceFinding | None = self._stall
            else:
                stall = None if await self._catch_up(healed_us) else self._stall_finding()
            profile = self._profile()  # a silence would count as time between commits
            if stall is None and not await self._end_in_silence(healed_us):
                stall = self._stall_finding()
            ended_us, self.traffic.is_feeding = self._target.now_us(), False
            await Control(self._deployment.instances).stop()
            await self._target.settle()
            await asyncio.wait_for(self.traffic.read_back(), _READ_BACK_S)
        except TimeoutError:
            return ServiceResult(
                inconclusive="Fencepost's own clients could not write the input or read it back in time"
            )
        await self._target.settle()
        self.traffic.complete_timelines()
        progress_us, has_waited = self._timer.since_us, self._has_waited_fully or stall is not None
        ending = Ending(
            healed_us,
            ended_us,
            progress_us,
            stall,
            self._stall,
            self._hangs,
            self._has_awaited_state,
            has_waited,
            self._silence,
            undecided_s=self._give_up.expired_s,
            unsettled_s=self._unsettled_s,
            earlier_stall_us=self._stall_us,
        )
        return self._recording(ending, profile)

    def _profile(self) -> Profile:
        measured = self.traffic.pace
        return replace(
            measure_profile(self._seen, self._activity, self._deployment, self._began_us),
            record_s=measured.record_s,
            output_delay_s=measured.delay_s,
            commit_interval_s=measured.commit_interval_s,
            grown_topics=self.traffic.grown_topics(),
        )

    def _recording(self, ending: Ending, profile: Profile) -> Recording:
        seen, tracker = self._seen, self._tracker
        return Recording(
            first_id=tracker.first_id,
            cycle=seen.records.cycle,
            inputs=[replace(entry, outputs=[]) for entry in tracker.inputs],
            required=tracker.required,
            outputs=tracker.outputs,
            ending=ending,
            began_us=self._activity.began_us or self._began_us,
            stopped_us=self._target.now_us(),
            faults=self._steps.faults(),
            shortfall=self._steps.shortfall(
                actions_only=self._stall is not None
            ),  # a stall explains an unmet condition
            doubt=self._feed_failure or self._why_signal_proves_nothing(),
            retriable_apis=self._steps.retriable_apis(),
            withholds_errors=self._steps.withholds_errors(),
            total=seen.total,
            earlier_results=seen.earlier_results,
            progress_us=seen.progress_us,
            unmatched_us=seen.unmatched_us,
            sees_inside=seen.sees_inside,
            profile=replace(profile, holds_records=self._silence is not None),
            log_tail=self._deployment.instances[0].log_tail(),
        )

    def _why_signal_proves_nothing(self) -> str:
        if self._deployment.program.compose is not None:  # all processes of a container end with it
            return ""
        signal = self._activity.missed_signal(self._deployment.setup_ports(), is_consumer=bool(self._verify.input))
        return signal and (
            f"{signal} closed none of the service's connections, so it did not reach the process that uses Kafka. "
            "Run that in the foreground, or use --compose for containers"
        )

    # --- waiting -----------------------------------------------------------------------------------

    def _watch_first_commits(self) -> None:
        """Hold back the faults until the service has committed where it did in the baseline, or a timeout."""
        verify = self._verify
        committed = self._activity.committing_groups([*verify.input_topics, *verify.via])
        awaited = [name for name, count in verify.learned.committing_groups.items() if committed.get(name, 0) < count]
        waited_s = self._commit_timer.tick(awaited, self._target.now_us())
        self._is_established = not awaited or waited_s > pace.next_commit_timeout_s(self.traffic.pace)

    def _startup_error(self) -> LabError | None:
        """Advance the wait for the first output, and return why it is in vain once that is clear."""
        activity, deployment, verify = self._activity, self._deployment, self._verify
        milestones = (bool(activity.client_ids), bool(activity.select(RecordsFetched)), bool(activity.commits))
        weight = _BUSY_WEIGHT if deployment.is_computing() else 1.0
        waited_s = self._timer.tick(milestones, self._target.now_us(), weight)
        is_late = waited_s > verify.start_timeout / US_PER_SECOND
        has_unknown_output = startup.has_only_unknown_output(activity, self.traffic, is_late=is_late)
        if has_unknown_output and self._may_aggregate() and self._has_keyed_output():
            self._fix_input()
            return None
        if has_unknown_output and verify.main_output and (is_late or self._seen.total is None):
            return startup.unknown_output_error(self.traffic)
        has_worked = bool(activity.batches or activity.commits)
        keeps_exiting = is_late and len(activity.exits()) > 1
        error = startup.exit_error(deployment, activity) if keeps_exiting or not has_worked else None
        if is_late and self._feeder is not None:
            error = error or self._feeder.failure
        if not activity.client_ids and self._seen.sees_inside and not deployment.program.compose:
            error = error or startup.address_error(verify, deployment, self._target.bootstrap, waited_s)
        return error or startup.silence_error(
            verify, deployment, activity, self.traffic, waited_s=waited_s, is_late=is_late
        )

    def _may_aggregate(self) -> bool:
        """Whether this run may switch to comparing output by value. Only the first baseline can."""
        verify = self._verify
        is_allowed = verify.compare == "values" or (verify.compares("final-values") and not names_id(verify))
        return is_allowed and verify.input is not None and verify.is_baseline and self._seen.total is None

    def _has_keyed_output(self) -> bool:
        return any(output.key is not None or not output.topic for output in self._tracker.unmatched)

    def _fix_input(self) -> None:
        rounds = self.traffic.pace.inputs_in(_AGGREGATED_S, _AGGREGATED_INPUTS_MIN, _AGGREGATED_INPUTS)
        fewest = len(self._tracker.inputs) + RECOVERY_RECORDS
        self._seen.total = self._tracker.round_size * max(rounds, fewest, 2 * self.traffic.records.cycle)

    async def _catch_up(self, healed_us: int) -> bool:
        """Wait until every input up to now, and a few more, is accounted for. Return False on a timeout."""
        verify, tracker = self._verify, self._tracker
        if not verify.has_input:
            while len(self._seen.fresh_outputs_us(healed_us)) < WORKING_RECORDS:
                if await self._tick(len(self._seen.progress_us)) > self._stall_timeout_s():
                    return False
            return True
        if self._feeder is not None and not await self._await_feed(self._feeder, healed_us):
            tracker.required = len(tracker.inputs)
            return True
        await asyncio.wait_for(self.traffic.inject(), _READ_BACK_S)
        if self._seen.total is None and verify.compare != "values":
            await self._send(self._last_inputs())
            if not await self._await_outputs(healed_us) or not await self._await_normal_output(healed_us):
                return False
            await self._await_fields()
            await self._await_first_commit()
            await self._await_regular_output()
        if self._may_aggregate() and (verify.compare == "values" or has_updates(tracker.unmatched)):
            self._fix_input()
        await self._await_dead_letter()
        if self._seen.total is None:
            return await self._await_state(healed_us)
        await self._send(self._seen.total)
        await self._await_first_commit()
        return (
            await self._await_values() and await self._await_outputs(healed_us) and await self._await_state(healed_us)
        )

    async def _end_in_silence(self, healed_us: int) -> bool:
        """Stop the input, and wait for the output of all of it. Return False if the service stalls.

        If some does not come, the input is resumed. That tells held records from lost ones, and from a stall.
        """
        verify, seen, traffic = self._verify, self._seen, self.traffic
        has_input_ended = seen.total is not None or verify.contract.checks_state or bool(self._feed_failure)
        is_known_to_hold = verify.contract.held_records == "allow" or verify.learned.holds_records
        if not verify.has_input or has_input_ended or is_known_to_hold:
            return True
        if verify.proposes_contract:
            if (proposal := propose(seen)).misfit:
                return True
            apply_contract(self._tracker, verify, Contract.model_validate(proposal.keys))  # it knows what is filtered
        if self._without_output():  # the service loses records, so there may be nothing to wait for
            return True
        traffic.is_silent, began_us = True, self._target.now_us()
        self._silence = await self._await_last_outputs(count=0)
        # The input may have ended exactly with a full batch. One more record shows that, if it costs little time.
        is_prompt = self._target.now_us() - began_us < _FINAL_S * US_PER_SECOND
        if self._silence is None and verify.is_baseline and is_prompt:
            self._silence = await self._await_last_outputs(count=1)
        if self._silence is None:
            return True
        traffic.is_silent = False
        traffic.queue(sum(bool(entry.outputs) for entry in self._tracker.inputs))  # that many filled a batch before
        return await self._await_outputs(healed_us)

    async def _await_last_outputs(self, count: int) -> Silence | None:
        """Send `count` more inputs, and wait until all have their output. On a timeout, return those that do not."""
        await self._send(count)
        began_us = self._target.now_us()
        while waiting := self._without_output():
            if await self._tick(("silence", began_us, len(waiting))) > self._stall_timeout_s():
                return Silence(began_us, self._target.now_us(), [entry.number for entry in waiting])
        return None

    async def _await_feed(self, feeder: Feeder, healed_us: int) -> bool:
        """Wait until the service accepts input again. Otherwise a service that rejects everything would pass."""
        while not any(entry.is_acknowledged and entry.sent_us > healed_us for entry in self._tracker.inputs):
            if await self._tick(None) > self._stall_timeout_s():
                reason = f": {feeder.failure.cause}" if feeder.failure else ""
                self._feed_failure = f"no input was accepted after the faults ended{reason}"
                return False
        return True

    def _last_inputs(self) -> int:
        """Return how many more inputs to send. The baseline needs two cycles, which are short for a slow service."""
        measured, records, sent = self.traffic.pace, self.traffic.records, len(self._tracker.inputs)
        if not self._verify.is_baseline:
            return measured.inputs_in(_FINAL_S, WORKING_RECORDS, RECOVERY_RECORDS)
        if not self._verify.contract.has_lists:
            records.shorten_cycle(measured.inputs_in(_CYCLE_S, sent, records.cycle))
        skipped = skipped_at_first_start(self._tracker, self._activity)
        unchecked = self._tracker.round_of(skipped[-1])[-1].number + 1 if skipped else 0
        return max(unchecked + 2 * records.cycle - sent, WORKING_RECORDS)

    async def _send(self, count: int) -> None:
        self.traffic.queue(count)
        self._tracker.required = len(self._tracker.inputs)
        async with asyncio.timeout(_READ_BACK_S):
            while not self.traffic.has_sent(self._tracker.required):
                await self._tick(None)

    async def _await_outputs(self, healed_us: int) -> bool:
        """Wait until each destination has every input, has moved past it, or has had its full time."""
        seen = self._seen
        while not seen.has_only_values and (missing := self._still_without_output()):
            # The time starts again when the service consumes one of them, as after a slow rejoin.
            lacking = sum(len(self._tracker.incomplete(entry)) for entry in missing)
            idle_s = await self._tick((lacking, sum(map(seen.is_consumed, missing))))
            is_quiet = idle_s > pace.quiet_timeout_s(self._verify, self.traffic.pace)
            is_timed_out = idle_s > self._stall_timeout_s()
            # Before a proposal, nothing says that these inputs should have output at all.
            has_waited = self._has_waited_fully = is_timed_out or (is_quiet and self._verify.proposes_contract)
            # A later output is weaker evidence than a commit, so a service without commits gets the full timeout.
            has_commits = self._activity.commits and self._verify.input is not None
            is_working = self._verify.proposes_contract or seen.fresh_outputs_us(healed_us)
            has_moved_on = is_quiet and has_commits and is_working
            if has_moved_on and not seen.missing(healed_us, self._target.now_us(), has_waited_fully=has_waited).late:
                break
            if is_timed_out:
                return False
        return True

    def _without_output(self) -> list[TrackedInput]:
        """Return the inputs to wait for. That another output mentions one does not end the wait."""
        self._seen.matcher.choose(self._target.now_us())
        self._matched_us = self._target.now_us()
        return self._seen.without_output()

    def _still_without_output(self) -> list[TrackedInput]:
        """The same for a long wait, which matching all outputs again in every tick would prolong."""
        is_match_recent = self._target.now_us() < self._matched_us + _REMATCH_US
        if is_match_recent and (missing := self._seen.without_output()):
            return missing
        return self._without_output()

    async def _await_normal_output(self, healed_us: int) -> bool:
        """Wait until the service does more than dead-letter or drop its new input. Return False on a timeout."""
        seen, has_faults = self._seen, bool(self._steps.faults())
        while (
            seen.unresumed(healed_us)
            or seen.dropped_for_good(healed_us)[1]
            or (has_faults and seen.has_left_main_route(healed_us))
            or (seen.has_only_values and not seen.fresh_outputs_us(healed_us))
        ):
            if await self._tick("normal output") > self._stall_timeout_s():
                return False
        return True

    async def _await_state(self, healed_us: int) -> bool:
        """End the input, and wait until the final values are right or have stopped changing."""
        seen, contract = self._seen, self._verify.contract
        if not contract.checks_state:
            return True
        self.traffic.queue(inputs_to_close_windows(self._verify))
        self.traffic.end_input()
        await self._send(0)
        if not await self._await_outputs(healed_us) or not await self._await_drained():
            return False
        await self._await_fields()
        # A check command cannot say that output is still due, so it gets the whole wait.
        while contract.check or check_state(seen) != ([], ""):
            progress = min(len(seen.progress_us) + len(seen.unmatched_us), 10 * self._tracker.required)
            idle_s = await self._tick(progress)
            is_quiet = idle_s > pace.quiet_timeout_s(self._verify, self.traffic.pace)
            # A destination that has not caught up gets its full time, whatever the others do.
            may_be_late = seen.has_lagging_state() or (not contract.check and uncommitted_topics(self._activity))
            if is_quiet and (not may_be_late or idle_s > self._stall_timeout_s()):
                break
        self._has_awaited_state = True
        return True

    async def _await_dead_letter(self) -> None:
        """Wait for the dead letter of the malformed input, if the brokers have rejected one."""
        while dead_letters.rejected_dead_letter(self._seen) and not dead_letters.has_malformed_input(self._seen):
            if await self._tick("dead letter") > self._stall_timeout_s():
                break

    async def _await_fields(self) -> None:
        """Wait while rows lack required fields, because a service may store a row first and complete it later."""
        while rows := sum(not topic for _, topic in wrong_fields(self._verify, self._tracker)):
            if await self._tick(("fields", rows)) > pace.quiet_timeout_s(self._verify, self.traffic.pace):
                break

    async def _await_first_commit(self) -> None:
        """In the baseline, wait for a record's second output, or the service's first commit."""
        tracker = self._tracker
        while self._verify.is_baseline:
            outputs = sum(len(entry.outputs) for entry in tracker.inputs[: tracker.required])
            may_commit = self._activity.groups and not self._activity.commits
            timeout_s = pace.first_commit_timeout_s(self._verify) if may_commit else 1.0
            if await self._tick(min(outputs, 100 * tracker.required)) > timeout_s:
                break

    async def _await_regular_output(self) -> None:
        """Before a proposal, wait for outputs that follow an input's first one with a delay, as from an outbox."""
        tracker = self._tracker
        while self._verify.proposes_contract and not self._seen.without_output() and propose(self._seen).misfit:
            outputs = sum(len(entry.outputs) for entry in tracker.inputs[: tracker.required])
            if await self._tick(min(outputs, 100 * tracker.required)) > pace.quiet_timeout_s(
                self._verify, self.traffic.pace
            ):
                break

    async def _await_drained(self) -> bool:
        """Wait until the service has consumed all input. Return False on a timeout."""
        while not self._seen.is_drained(self._target.now_us()):
            commits = sum(map(len, self._activity.commits.values()))
            if await self._tick((commits, len(self._activity.select(RecordsFetched)))) > self._stall_timeout_s():
                # A service that commits after a number of records never commits the last ones.
                return self._seen.is_drained(self._target.now_us(), needs_commit=False)
        return True

    async def _await_values(self) -> bool:
        """Wait until the service has consumed all input, and then until its values are as expected or a timeout."""
        if not await self._await_drained():
            return False
        # Without commits, the service may still be working on what it has fetched.
        is_traced = bool(self._activity.commits)
        while self._seen.final_values() != self._verify.learned.final_values:
            progress = None if is_traced else min(len(self._seen.unmatched_us), 10 * self._tracker.required)
            if await self._tick(progress) > pace.quiet_timeout_s(self._verify, self.traffic.pace):
                break
        return True

    async def _tick(self, progress: object) -> float:
        await asyncio.sleep(TICK_S)
        self.traffic.raise_failure()
        idle_s = self._idle_s(progress)
        self._restart_after_library_hang()
        return idle_s

    def _restart_after_library_hang(self) -> None:
        """Restart a service whose stall looks like a known, random librdkafka hang, so that a loss is still found."""
        if self._timer.idle_s < pace.STALL_S or len(self._hangs) >= _RESTARTS_AWAITED:
            return
        if cause := causes.librdkafka_hang(self._activity):
            evidence = f"no progress for {self._timer.idle_s:.0f} s, so Fencepost restarted the service."
            self._hangs.append(ServiceFinding("stall", "warn", 1, "stalled until it was restarted", cause, evidence))
            for instance in self._deployment.instances:
                instance.replace()

    def _idle_s(self, progress: object) -> float:
        # After a crash the group waits for another session timeout, but a crash loop must not wait forever.
        restarts = sum(time_us > self._activity.changed_us for time_us, _ in self._activity.exits())
        state = (progress, self._activity.changed_us, min(restarts, _RESTARTS_AWAITED), len(self._hangs))
        return self._timer.tick(state, self._target.now_us())

    def _stall_timeout_s(self) -> float:
        return pace.stall_timeout_s(
            self._verify, self.traffic.pace, self._activity, start_s(self._seen, self._began_us)
        )

    def _scale_out_obstacle(self) -> str:
        """Return why the program, as it is configured, cannot run twice."""
        activity = self._activity
        errors = {failure.error for failure in activity.events(RequestFailed)}
        hint = "give each its own with {instance} or FENCEPOST_INSTANCE"
        if "FENCED_INSTANCE_ID" in errors:
            return f"the instances share one group.instance.id; {hint}"
        names = {event.transactional_id for event in activity.events(TransactionStateChanged)}
        if len(names) == 1 and errors & {"PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH"}:
            return f"the instances share one transactional.id and fence each other; {hint}"
        if self._steps.is_waiting_for(f"joined({activity.name})"):
            exits = [event for _, event in activity.exits() if event.instance != self._deployment.instances[0].name]
            if len(exits) > 1:
                return f"a second instance cannot start on this machine: {exits[-1].last_line}"
        return ""

    def _stall_finding(self, during: str = "") -> ServiceFinding:
        now_us, since_us = self._target.now_us(), self._timer.since_us
        is_down = not self._target.is_running(self._target.spec.brokers[0].name)
        activity = self._activity
        stranded = activity.ledger.timeline.model.stranded_partitions()
        cause = causes.explain_stall(
            activity, activity.changed_us, now_us, first_broker_down=is_down, stranded=stranded
        )
        evidence = f"no progress for {(now_us - since_us) / US_PER_SECOND:.0f} s"
        if during:
            idle = ", ".join(map(str, self._idle_partitions()))
            evidence += f" during: {during}." + (f" No new input of {idle} was finished." if idle else "")
            # After a complete failover, the cluster would be usable if the service's topic had more replicas.
            is_own_fault = cause.code == "replication-factor" and self._steps.has_awaited("electable-partitions-led")
            severity: Severity = "fail" if is_own_fault else "warn"
            return ServiceFinding("stall", severity, 1, "stalled until the fault ended", cause, evidence)
        return ServiceFinding("stall", "fail", 1, "stalled", cause, f"{evidence} with no fault active.")
