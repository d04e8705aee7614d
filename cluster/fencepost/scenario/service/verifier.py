"""Follow one service through a run: wait for as long as it makes progress, stop it, and assemble its result."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import replace

import psutil

from fencepost.base.trace.clients import RecordsFetched, RequestFailed
from fencepost.base.trace.groups import ConsumerAssigned, GroupAssigned, JoinRequested, TxnOffsetCommitted
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import Target
from fencepost.scenario.language.program import Capability, Verify
from fencepost.scenario.service import aggregates, causes, pace, startup
from fencepost.scenario.service.activity import Activity
from fencepost.scenario.service.deployment import Control, Deployment
from fencepost.scenario.service.feed import Feeder
from fencepost.scenario.service.findings import Comparison, crash_findings
from fencepost.scenario.service.probe import CommitProbe
from fencepost.scenario.service.producer_findings import producer_findings
from fencepost.scenario.service.result import Aggregates, Profile, ServiceFinding, ServiceResult, Span, counted
from fencepost.scenario.service.steps import StepProgress
from fencepost.scenario.service.tracker import learn_yields
from fencepost.scenario.service.traffic import Traffic
from fencepost.scenario.service.verdict import MissingOutput, lost_or_late

TICK_S = 0.2
WORKING_RECORDS = 3

_FINAL_RECORDS, _FINAL_S = 12, 6.0
_CYCLE_S = 20.0
_AGGREGATED_INPUTS, _AGGREGATED_INPUTS_MIN, _AGGREGATED_S = 600, 120, 60.0
_READ_BACK_S = 180.0
_RESTARTS_AWAITED = 2
_BUSY_WEIGHT = 0.2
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
        activity: Activity,
        steps: StepProgress,
        traffic: Traffic,
        feeder: Feeder | None = None,
    ) -> None:
        self.traffic = traffic
        attempts = 1 if verify.results is None else _STORE_PROBES
        self.probe = CommitProbe(target, Control(deployment.instances), activity, traffic, attempts)
        self._verify = verify
        self._target = target
        self._deployment = deployment
        self._activity = activity
        self._steps = steps
        self._tracker = traffic.tracker
        self._comparison = Comparison(verify, traffic.tracker, activity)
        self._began_us = target.now_us()
        self._timer = _IdleTimer()
        self._stall: ServiceFinding | None = None
        self._hangs: list[ServiceFinding] = []
        self._skipped = ""
        self._feeder = feeder
        self._feed_failure = ""

    def is_working(self) -> bool:
        """Whether the service has produced output for input that was sent after the latest step."""
        needed = 1 if self.traffic.has_only_values else WORKING_RECORDS
        return len(self._fresh_outputs_us(self._activity.changed_us)) >= needed

    def watch(self) -> bool:
        """Return whether the schedule should end now. Raises LabError if the service does not start."""
        self.traffic.raise_failure()
        faults, outputs_us = self._steps.faults(), self.traffic.output_times_us
        if not outputs_us and not faults:
            self._watch_startup()
            return False
        if "scale-out" in self._verify.needs:
            self._skipped = self._scale_out_obstacle()
        if self._steps.is_waiting_for(f"probed({self._deployment.name})"):
            self.probe.start()
        is_awaited = self._steps.is_waiting_for(f"working({self._deployment.name})")
        if self._idle_s(len(outputs_us)) > self._stall_timeout_s() and is_awaited:
            if self._verify.has_input and not self._has_waiting_input():
                return True  # the input could not be written, so the waiting step makes the run inconclusive
            active = [fault.label for fault in faults if fault.end_us is None]
            self._stall = self._stall_finding(during="; ".join(active))
        elif is_awaited:
            self._restart_after_library_hang()
        return bool(self._skipped or self._stall) or self._steps.is_over()

    async def finish(self) -> ServiceResult:
        """Wait for the service to catch up, stop it, and check what is stored."""
        await self.probe.close()
        if self._skipped:
            return ServiceResult(skipped=self._skipped)
        healed_us, self.traffic.keeps_backlog = self._target.now_us(), False
        try:
            if self._stall is not None and self._stall.severity == "fail":
                self._tracker.required = len(self._tracker.inputs)
                stall: ServiceFinding | None = self._stall
            else:
                stall = None if await self._catch_up(healed_us) else self._stall_finding()
            profile, ended_us, self.traffic.is_feeding = self._profile(), self._target.now_us(), False
            await Control(self._deployment.instances).stop()
            await self._target.settle()
            await asyncio.wait_for(self.traffic.read_back(), _READ_BACK_S)
        except TimeoutError:
            return ServiceResult(
                inconclusive="Fencepost's own clients could not write the input or read it back in time"
            )
        await self._target.settle()
        findings, missing = self._findings(stall, healed_us, ended_us)
        return self._result(findings, missing, profile)

    # --- waiting -----------------------------------------------------------------------------------

    def _watch_startup(self) -> None:
        activity, deployment, verify = self._activity, self._deployment, self._verify
        milestones = (bool(activity.client_ids), bool(activity.timed(RecordsFetched)), bool(activity.commits))
        weight = _BUSY_WEIGHT if deployment.is_computing() else 1.0
        waited_s = self._timer.tick(milestones, self._target.now_us(), weight)
        is_late = waited_s > verify.start_timeout / US_PER_SECOND
        has_unknown_output = startup.has_only_unknown_output(activity, self.traffic, is_late=is_late)
        if has_unknown_output and self._may_aggregate() and self._has_keyed_output():
            self._fix_input()
            return
        if has_unknown_output and verify.output and (is_late or self.traffic.total is None):
            raise startup.unknown_output_error(self.traffic)
        error = None if activity.batches or activity.commits else startup.exit_error(deployment, activity)
        if is_late and self._feeder is not None:
            error = error or self._feeder.failure
        if not activity.client_ids and self._target.sees_inside and not deployment.program.compose:
            error = error or startup.address_error(verify, deployment, self._target.bootstrap, waited_s)
        error = error or startup.silence_error(
            verify, deployment, activity, self.traffic, waited_s=waited_s, is_late=is_late
        )
        if error is not None:
            raise error

    def _may_aggregate(self) -> bool:
        """Whether this is a first baseline, which may find that the service's output must be compared by value."""
        verify = self._verify
        has_id_location = (verify.output_id or verify.id) != "auto"
        is_allowed = verify.compare == "values" or (verify.compare == "auto" and not has_id_location)
        return is_allowed and verify.input is not None and verify.is_baseline and self.traffic.total is None

    def _has_keyed_output(self) -> bool:
        return any(output.key is not None or not output.topic for output in self._tracker.unmatched)

    def _fix_input(self) -> None:
        rounds = self.traffic.pace.inputs_in(_AGGREGATED_S, _AGGREGATED_INPUTS_MIN, _AGGREGATED_INPUTS)
        fewest = len(self._tracker.inputs) + _FINAL_RECORDS
        self.traffic.total = self._tracker.round_size * max(rounds, fewest, 2 * self.traffic.records.cycle)

    async def _catch_up(self, healed_us: int) -> bool:
        """Wait until every input up to now, and a few more, is accounted for. Return False on a timeout."""
        verify, tracker = self._verify, self._tracker
        if not verify.has_input:
            while len(self._fresh_outputs_us(healed_us)) < WORKING_RECORDS:
                if await self._tick(len(self.traffic.progress_us)) > self._stall_timeout_s():
                    return False
            return True
        if self._feeder is not None and not await self._await_feed(self._feeder, healed_us):
            tracker.required = len(tracker.inputs)
            return True
        await asyncio.wait_for(self.traffic.inject(), _READ_BACK_S)
        if self.traffic.total is None and verify.compare != "values":
            await self._send(self._last_inputs())
            if not await self._await_outputs(healed_us):
                return False
            await self._await_first_commit()
        if self._may_aggregate() and (verify.compare == "values" or aggregates.has_updates(tracker.unmatched)):
            self._fix_input()
        if self.traffic.total is None:
            return True
        await self._send(self.traffic.total)
        await self._await_first_commit()
        return await self._await_values() and (self.traffic.has_only_values or await self._await_outputs(healed_us))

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
            return measured.inputs_in(_FINAL_S, WORKING_RECORDS, _FINAL_RECORDS)
        records.shorten_cycle(measured.inputs_in(_CYCLE_S, sent, records.cycle))
        return max(2 * records.cycle - sent, WORKING_RECORDS)

    async def _send(self, count: int) -> None:
        self.traffic.queue(count)
        self._tracker.required = len(self._tracker.inputs)
        async with asyncio.timeout(_READ_BACK_S):
            while not self.traffic.has_sent(self._tracker.required):
                await self._tick(None)

    async def _await_outputs(self, healed_us: int) -> bool:
        while missing := [entry for entry in self._comparison.checked() if self._tracker.lacks_output(entry)]:
            idle_s = await self._tick(len(missing))
            is_quiet = idle_s > pace.quiet_timeout_s(self._verify, self.traffic.pace)
            # A later output is weaker evidence than a commit, so without commits the wait is the full one.
            has_commits = self._activity.commits and self._verify.input is not None
            has_moved_on = is_quiet and has_commits and self._fresh_outputs_us(healed_us)
            if has_moved_on and not self._missing(healed_us, self._target.now_us()).late:
                break
            if idle_s > self._stall_timeout_s():
                return False
        return True

    async def _await_first_commit(self) -> None:
        """In the baseline, wait for a record's second output, or the service's first commit."""
        tracker = self._tracker
        while self._verify.is_baseline:
            outputs = sum(len(entry.outputs) for entry in tracker.inputs[: tracker.required])
            may_commit = self._activity.groups and not self._activity.commits
            timeout_s = pace.first_commit_timeout_s(self._verify) if may_commit else 1.0
            if await self._tick(min(outputs, 100 * tracker.required)) > timeout_s:
                break

    async def _await_values(self) -> bool:
        """Wait until the service has consumed all input, and then until its values are as expected or a timeout."""
        while not self._is_drained():
            commits = sum(map(len, self._activity.commits.values()))
            if await self._tick((commits, len(self._activity.timed(RecordsFetched)))) > self._stall_timeout_s():
                return False
        # Without commits, the service may still be working on what it has fetched.
        is_traced = bool(self._activity.commits)
        while self._final_values() != self._verify.learned.final_values:
            progress = None if is_traced else min(len(self.traffic.unmatched_us), 10 * self._tracker.required)
            if await self._tick(progress) > pace.quiet_timeout_s(self._verify, self.traffic.pace):
                break
        return True

    def _is_drained(self) -> bool:
        activity, now_us = self._activity, self._target.now_us()
        commits = activity.commits or self._verify.learned.commit_interval
        consumed = activity.commit_past if commits else activity.deliveries
        last = {entry.source: entry.offsets[-1] for entry in self._tracker.inputs if entry.offsets}
        has_read = not self._target.sees_inside or all(consumed(*position) for position in last.items())
        return has_read and not activity.unconsumed_topic(now_us, now_us)

    async def _tick(self, progress: object) -> float:
        await asyncio.sleep(TICK_S)
        self.traffic.raise_failure()
        idle_s = self._idle_s(progress)
        self._restart_after_library_hang()
        return idle_s

    def _restart_after_library_hang(self) -> None:
        """Warn about a known, random librdkafka hang and restart the service, so that its guarantee is checked."""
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
        return pace.stall_timeout_s(self._verify, self.traffic.pace, self._activity, self._start_s())

    def _start_s(self) -> float:
        times_us = self.traffic.output_times_us or [time_us for time_us, _, _ in self._activity.timed(JoinRequested)]
        return self._seconds(times_us[0]) if times_us else self._verify.start_timeout / US_PER_SECOND

    def _has_waiting_input(self) -> bool:
        if self.traffic.has_only_values:
            return not self._is_drained()
        given = [entry for entry in self._tracker.inputs if entry.copies and self._tracker.expected(entry.number)]
        return bool(given) and given[-1].output_us is None

    def _fresh_outputs_us(self, since_us: int) -> list[int]:
        fresh = [entry for entry in self._tracker.inputs if entry.sent_us > since_us]
        if self.traffic.has_only_values:
            read = (self._activity.deliveries(entry.source, entry.offsets[0]) for entry in fresh if entry.offsets)
            if (runs := next(filter(None, read), None)) is None and self._target.sees_inside:
                return []
            read_us = max(since_us, runs[0].time_us if runs else 0)
            return [time_us for time_us in self.traffic.unmatched_us if time_us > read_us]
        if self._verify.has_input:
            return [entry.output_us for entry in fresh if entry.output_us]
        batches = self._activity.batches
        if self._target.sees_inside and not (batches and batches[-1].appended_us > since_us):
            return []  # the reader is only catching up with older output
        return [time_us for time_us in self.traffic.progress_us if time_us > since_us]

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

    # --- the result --------------------------------------------------------------------------------

    def _stall_finding(self, during: str = "") -> ServiceFinding:
        now_us, since_us = self._target.now_us(), self._timer.since_us
        is_down = not self._target.is_running(self._target.spec.brokers[0].name)
        cause = causes.explain_stall(self._activity, self._activity.changed_us, now_us, first_broker_down=is_down)
        evidence = f"no progress for {(now_us - since_us) / US_PER_SECOND:.0f} s"
        if during:
            return ServiceFinding(
                "stall", "warn", 1, "stalled until the fault ended", cause, f"{evidence} during: {during}."
            )
        return ServiceFinding("stall", "fail", 1, "stalled", cause, f"{evidence} with no fault active.")

    def _missing(self, healed_us: int, ended_us: int, stalled_us: int | None = None) -> MissingOutput:
        return lost_or_late(
            self._tracker,
            self._activity,
            self._comparison.checked(),
            healed_us=healed_us,
            ended_us=ended_us,
            stalled_us=stalled_us,
        )

    def _final_values(self) -> dict[str, str]:
        return aggregates.final_values(self._tracker.unmatched, self.traffic.records)

    def _findings(
        self, stall: ServiceFinding | None, healed_us: int, ended_us: int
    ) -> tuple[list[ServiceFinding], MissingOutput]:
        verify, tracker, records = self._verify, self._tracker, self.traffic.records
        found: list[ServiceFinding] = []
        missing, stalled_us = MissingOutput(), None if stall is None else self._timer.since_us
        if not verify.has_input:
            until_us = 0 if stall else healed_us
            found += producer_findings(
                verify, tracker.outputs, self._activity, lambda out: "".join(records.id_texts(out)), until_us
            )
        elif not self.traffic.has_only_values:
            missing = self._missing(healed_us, ended_us, stalled_us)
            if verify.yields == "learn" and not missing.retry_topic and any(counts := self._comparison.output_counts()):
                tracker.yields = learn_yields(counts, records.cycle)
                missing = self._missing(healed_us, ended_us, stalled_us)
            found += self._comparison.findings(missing.lost, expects_aggregates=self.traffic.total is not None)
            if stall is not None and missing.stalled:
                stall = replace(stall, summary=f"stalled with {counted(len(missing.stalled), 'record')} waiting")
            elif self._fresh_outputs_us(healed_us) and (self.traffic.total is None or self._is_drained()):
                stall = None  # the wait was for records that are lost, filtered or in a retry topic
        if self.traffic.total is not None and stall is None and not self._value_doubt():
            found += aggregates.value_findings(verify, self._final_values(), self._activity)
        found += [*filter(None, [stall or self._stall]), *self._hangs, *crash_findings(verify, self._activity)]
        if verify.strict:
            found = [replace(each, severity="fail") if each.severity == "warn" else each for each in found]
        return sorted(found, key=lambda each: ("fail", "warn", "allowed").index(each.severity)), missing

    def _result(self, findings: list[ServiceFinding], missing: MissingOutput, profile: Profile) -> ServiceResult:
        traffic, tracker, now_us = self.traffic, self._tracker, self._target.now_us()
        checked, is_matched = self._comparison.checked(), self._verify.has_input and not traffic.has_only_values
        if self._activity.commits:  # its first commit may have been on shutdown
            capabilities = [name for name in profile.capabilities if name not in ("commits", "no-commits")]
            profile = replace(profile, capabilities=(*capabilities, "commits"))
        measured = traffic.pace
        return ServiceResult(
            findings=tuple(findings),
            inconclusive=self._missing_evidence(missing),
            inputs=sum(entry.copies for entry in checked) if self._verify.has_input else None,
            outputs=sum(len(entry.outputs) for entry in checked) if is_matched else len(tracker.outputs),
            filtered=sum(not tracker.expected(entry.number) for entry in checked),
            recovery_s=self._recovery_s(),
            faults=tuple(
                Span(label, self._seconds(start_us), self._seconds(end_us or now_us), is_outage)
                for label, is_outage, start_us, end_us in self._steps.faults()
            ),
            output_times_s=tuple(dict.fromkeys(map(self._seconds, traffic.output_times_us))),
            crash_times_s=tuple(self._seconds(time_us) for time_us, _ in self._activity.exits()),
            duration_s=self._seconds(now_us),
            log_tail=tuple(self._deployment.instances[0].log_tail()),
            profile=replace(
                profile,
                yields=tuple(tracker.yields),
                unused_outputs=self._unused_outputs(),
                cycle=traffic.records.cycle,
                record_s=measured.record_s,
                output_delay_s=measured.delay_s,
                commit_interval_s=measured.commit_interval_s,
                aggregates=None
                if traffic.total is None
                else Aggregates(tracker.first_id, traffic.total, self._final_values(), traffic.has_only_values),
            ),
            was_killed=self._activity.was_killed(),
        )

    def _unused_outputs(self) -> tuple[str, ...]:
        used = {output.topic for output in self._tracker.outputs}
        return tuple(topic for topic in self._verify.output if topic not in used)

    def _value_doubt(self) -> str:
        """Return why the final values cannot be compared with the baseline's, or an empty string."""
        learned, inputs = self._verify.learned, self._tracker.inputs
        is_repeated = any(len(entry.offsets) > 1 and entry.injection is None for entry in inputs)
        if is_repeated or sum(bool(entry.offsets) for entry in inputs) != (self.traffic.total or 0) - learned.omitted:
            return "Fencepost could not write the same input as in the baseline"
        if not self._final_values() and not learned.final_values:
            return "the service has no final values to compare"
        is_guessed = self._verify.compare == "auto" and self._verify.output and self.traffic.has_only_values
        if is_guessed and not aggregates.has_updates(self._tracker.unmatched):  # a duplicate would go unnoticed
            return f"the output carries no input's ID, and no key was updated. {startup.ID_HINT}"
        if aggregates.final_values(self.traffic.earlier_results, self.traffic.records) == learned.final_values:
            return "the results had the baseline's values before the service started; keep its data in {dir}"
        return ""

    def _missing_evidence(self, missing: MissingOutput) -> str:
        verify, outputs = self._verify, self._tracker.outputs
        if self._feed_failure:
            return self._feed_failure
        if missing.retry_topic:
            late = counted(len(missing.late), "record")
            return f"{late} without output may still be in {missing.retry_topic}; to wait longer, set --stall-timeout"
        if missing.late:
            return f"{counted(len(missing.late), 'record')} without output may be late or lost"
        if not outputs or (verify.has_input and not self.traffic.has_only_values and not self._tracker.has_matches):
            return "the service has no output to check"
        if (unused := self._unused_outputs()) and unused[0] == verify.output[0] and verify.backlog:
            return (  # for example, every input went to a dead-letter topic
                f"nothing reached {unused[0]}, the first output topic. "
                "If the service rejects the input, describe it with --template or --sample"
            )
        if unused_via := sorted(set(verify.via) - {batch.event.topic for batch in self._activity.batches}):
            return f"the service wrote nothing to {unused_via[0]}; check --via"
        if not verify.has_input and not self._activity.batches:
            return "a producer-only service is checked by the brokers' trace, which shows none of its writes"
        if not verify.has_input and not all(any(self.traffic.records.id_texts(out)) for out in outputs):
            return "some output has nothing where its ID should be; check --id"
        if self.traffic.total is not None and (doubt := self._value_doubt()):
            return doubt
        if verify.compare == "values" and not verify.is_baseline and verify.learned.final_values is None:
            return "there is no baseline whose final values could be compared"
        if verify.ordered and (doubt := self._comparison.order_doubt()):
            return doubt
        return self._steps.shortfall(actions_only=self._stall is not None)  # a stall explains an unmet condition

    def _recovery_s(self) -> float | None:
        """Return the longest time from a fault's start or end until the service was processing new input again."""
        changes_us = sorted(
            {t for fault in self._steps.faults() for t in (fault.start_us, fault.end_us) if t is not None}
        )
        delays_us = []
        for change_us, next_us in zip(changes_us, [*changes_us[1:], self._target.now_us()], strict=False):
            resumed_us = min(self._fresh_outputs_us(change_us), default=next_us)
            if resumed_us < next_us:
                delays_us.append(resumed_us - change_us)
        return round(max(delays_us) / US_PER_SECOND, 1) if delays_us else None

    def _profile(self) -> Profile:
        activity = self._activity
        is_member = bool(activity.timed(GroupAssigned) or activity.timed(ConsumerAssigned))
        has: dict[Capability, object] = {
            "input": self._verify.has_input,
            "input-topic": self._verify.input,
            "output": self._verify.output or self._verify.via,
            "group": is_member,
            "scale-out": is_member,
            "no-commits": not activity.commits,
            "transactional-commits": activity.timed(TxnOffsetCommitted),
            "transactions": activity.is_transactional(),
        }
        memory_bytes = 0
        for process in self._deployment.processes():
            with suppress(psutil.Error):
                memory_bytes += process.memory_info().rss
        return Profile(
            client_ids=tuple(sorted(activity.client_ids)),
            groups=tuple(sorted(activity.groups)),
            capabilities=tuple(name for name, present in has.items() if present),
            shared_resources=tuple(self._deployment.shared_resources()),
            start_s=self._start_s(),
            memory_bytes=memory_bytes,
        )

    def _seconds(self, time_us: int) -> float:
        return round(max(0, time_us - self._began_us) / US_PER_SECOND, 1)
