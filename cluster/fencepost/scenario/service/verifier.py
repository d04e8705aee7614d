"""Follow one service through a run: decide how long to wait for it, and assemble its result.

Late output is not lost output, so the run waits for as long as the service makes progress. An input is lost only if:

- its output is still missing after a quiet period and a graceful shutdown, and
- the service has moved past it: it committed a later offset or, if it never commits, processed a later record of the
  same partition. This does not count while a transaction from before the heal is open, which may hide the output.

Output that was seen and has since disappeared is also lost, unless the service stalled. Any other missing output is a
stall, or makes the result inconclusive.

For example, suppose that the input at offset 7 has no output. If the service has committed offset 10, the record is
lost. If it has committed only offset 5 and makes no more progress, the service has stalled.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import replace

import psutil

from fencepost.base.trace.clients import ProduceAppended, RecordsFetched, RequestFailed
from fencepost.base.trace.groups import ConsumerAssigned, GroupAssigned, JoinRequested, TxnOffsetCommitted
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import Target
from fencepost.scenario.language.program import Capability, Verify
from fencepost.scenario.service import causes, startup
from fencepost.scenario.service.activity import Activity
from fencepost.scenario.service.deployment import Control, Deployment
from fencepost.scenario.service.findings import Comparison, crash_findings, producer_findings
from fencepost.scenario.service.ledger import learn_yields
from fencepost.scenario.service.result import Finding, Profile, ServiceResult, Span, counted
from fencepost.scenario.service.steps import StepProgress
from fencepost.scenario.service.traffic import Traffic

TICK_S = 0.2
WORKING_RECORDS = 3

_FINAL_RECORDS = 12
_QUIET_S = 15.0
_STALL_S = 45.0  # above the default request timeout plus the longest reconnect backoff of common clients
_SESSION_S = 45.0
_TRANSACTION_S = 60.0
_COMMIT_INTERVAL_S = 35.0  # Kafka Streams commits every 30 s
_READ_BACK_S = 180.0
_RESTARTS_AWAITED = 2
_BUSY_WEIGHT = 0.2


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
    ) -> None:
        self.traffic = traffic
        self._verify = verify
        self._target = target
        self._deployment = deployment
        self._activity = activity
        self._steps = steps
        self._ledger = traffic.ledger
        self._comparison = None if verify.input is None else Comparison(verify, traffic.ledger, activity)
        self._began_us = target.now_us()
        self._timer = _IdleTimer()
        self._stall: Finding | None = None
        self._hangs: list[Finding] = []
        self._skipped = ""

    def is_working(self) -> bool:
        """Whether the service has produced output for input that was sent after the latest step."""
        return len(self._fresh_outputs_us(self._activity.changed_us)) >= WORKING_RECORDS

    def watch(self) -> bool:
        """Return whether the schedule should end now. Raises LabError if the service does not start."""
        self.traffic.raise_failure()
        faults = self._steps.faults()
        if not self.traffic.progress_us and not faults:
            self._watch_startup()
            return False
        if "scale-out" in self._verify.needs:
            self._skipped = self._scale_out_obstacle()
        is_awaited = self._steps.is_waiting_for(f"working({self._deployment.name})")
        if self._idle_s(len(self.traffic.progress_us)) > self._stall_timeout_s() and is_awaited:
            if self._comparison and not self._has_waiting_input():
                return True  # the input could not be written, so the waiting step makes the run inconclusive
            active = [fault.label for fault in faults if fault.end_us is None]
            self._stall = self._stall_finding(during="; ".join(active))
        elif is_awaited:
            self._restart_after_library_hang()
        return bool(self._skipped or self._stall) or self._steps.is_over()

    async def finish(self) -> ServiceResult:
        """Wait for the service to catch up, stop it, and check what is stored."""
        if self._skipped:
            return ServiceResult(skipped=self._skipped)
        healed_us = self._target.now_us()
        try:
            if self._stall is not None and self._stall.severity == "fail":
                self._ledger.required = len(self._ledger.entries)
                stall: Finding | None = self._stall
            else:
                stall = None if await self._catch_up(healed_us) else self._stall_finding()
            profile = self._profile()
            comparison = self._comparison
            passed = {
                entry.number
                for entry in self._ledger.entries
                if entry.offsets and comparison and comparison.is_passed(entry)
            }
            if self._has_open_transaction(healed_us):
                passed.clear()  # their output may be waiting behind it
            self.traffic.is_feeding = False
            await Control(self._deployment.instances).stop()
            await asyncio.wait_for(self.traffic.read_back(), _READ_BACK_S)
        except TimeoutError:
            return ServiceResult(
                inconclusive="Fencepost's own clients could not write the input or read it back in time"
            )
        await self._target.settle()
        return self._result(self._findings(passed, stall, healed_us), profile)

    # --- waiting -----------------------------------------------------------------------------------

    def _watch_startup(self) -> None:
        activity, deployment = self._activity, self._deployment
        milestones = (bool(activity.client_ids), bool(activity.timed(RecordsFetched)), bool(activity.commits))
        weight = _BUSY_WEIGHT if deployment.is_computing() else 1.0
        waited_s = self._timer.tick(milestones, self._target.now_us(), weight)
        is_late = waited_s > self._verify.start_timeout / US_PER_SECOND
        has_worked = activity.timed(ProduceAppended) or activity.commits
        error = None if has_worked else startup.exit_error(deployment, activity)
        if not activity.client_ids and self._target.sees_inside:
            error = error or startup.address_error(self._verify, deployment, self._target.bootstrap, waited_s)
        error = error or startup.silence_error(
            self._verify, deployment, activity, self.traffic, waited_s=waited_s, is_late=is_late
        )
        if error is not None:
            raise error

    async def _catch_up(self, healed_us: int) -> bool:
        """Wait until every input up to now, and a few more, is accounted for. Return False on a timeout."""
        if self._comparison is None:
            while len(self._fresh_outputs_us(healed_us)) < WORKING_RECORDS:
                if await self._tick(len(self.traffic.progress_us)) > self._stall_timeout_s():
                    return False
            return True
        ledger, is_learning = self._ledger, self._verify.yields == "learn"
        async with asyncio.timeout(_READ_BACK_S):
            await self.traffic.inject()
            self.traffic.queue(self.traffic.records.cycle if is_learning else _FINAL_RECORDS)
            ledger.required = len(ledger.entries)
            while not ledger.entries[ledger.required - 1].offsets:
                await self._tick(None)
        quiet_s = (self._verify.stall_timeout or 0) / US_PER_SECOND or _QUIET_S
        while missing := self._comparison.missing():
            idle_s = await self._tick(len(missing))
            has_moved_on = self._fresh_outputs_us(healed_us) and not self._has_open_transaction(healed_us)
            if idle_s > quiet_s and has_moved_on and all(map(self._comparison.is_committed, missing)):
                break
            if idle_s > self._stall_timeout_s():
                return False
        while is_learning:  # a record's second output, or the service's first commit, may still be on its way
            outputs = sum(len(entry.outputs) for entry in ledger.entries[: ledger.required])
            may_commit = self._activity.groups and not self._activity.commits
            if await self._tick(min(outputs, 100 * ledger.required)) > (_COMMIT_INTERVAL_S if may_commit else 1.0):
                break
        return True

    async def _tick(self, progress: object) -> float:
        await asyncio.sleep(TICK_S)
        self.traffic.raise_failure()
        idle_s = self._idle_s(progress)
        self._restart_after_library_hang()
        return idle_s

    def _restart_after_library_hang(self) -> None:
        """Warn about a known, random librdkafka hang and restart the service, so that its guarantee is checked."""
        if self._timer.idle_s < _STALL_S or len(self._hangs) >= _RESTARTS_AWAITED:
            return
        if cause := causes.librdkafka_hang(self._activity):
            evidence = f"no progress for {self._timer.idle_s:.0f} s, so Fencepost restarted the service."
            self._hangs.append(Finding("stall", "warn", 1, "stalled until it was restarted", cause, evidence))
            for instance in self._deployment.instances:
                instance.replace()

    def _idle_s(self, progress: object) -> float:
        # After a crash the group waits for another session timeout, but a crash loop must not wait forever.
        restarts = sum(time_us > self._activity.changed_us for time_us, _ in self._activity.exits())
        state = (progress, self._activity.changed_us, min(restarts, _RESTARTS_AWAITED), len(self._hangs))
        return self._timer.tick(state, self._target.now_us())

    def _stall_timeout_s(self) -> float:
        if self._verify.stall_timeout is not None:
            return self._verify.stall_timeout / US_PER_SECOND
        sessions_s = [event.session_timeout_ms / 1000 for event in self._activity.events(JoinRequested)]
        transaction_s = _TRANSACTION_S if self._activity.is_transactional() else 0
        return _STALL_S + max(sessions_s, default=_SESSION_S) + transaction_s + 2 * self._start_s()

    def _start_s(self) -> float:
        progress_us = self.traffic.progress_us or [time_us for time_us, _, _ in self._activity.timed(JoinRequested)]
        return self._seconds(progress_us[0]) if progress_us else self._verify.start_timeout / US_PER_SECOND

    def _has_waiting_input(self) -> bool:
        written = [entry for entry in self._ledger.entries if entry.offsets and self._ledger.expected(entry.number)]
        return bool(written) and written[-1].output_us is None

    def _has_open_transaction(self, before_us: int) -> bool:
        return any(time_us < before_us for time_us in self._activity.open_transactions_us.values())

    def _fresh_outputs_us(self, since_us: int) -> list[int]:
        if self._comparison is not None:
            return [entry.output_us for entry in self._ledger.entries if entry.output_us and entry.sent_us > since_us]
        appends = self._activity.timed(ProduceAppended)
        if self._target.sees_inside and not (appends and appends[-1][0] > since_us):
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

    def _stall_finding(self, during: str = "") -> Finding:
        now_us, since_us = self._target.now_us(), self._timer.since_us
        is_down = not self._target.is_running(self._target.spec.brokers[0].name)
        cause = causes.explain_stall(self._activity, self._activity.changed_us, now_us, first_broker_down=is_down)
        evidence = f"no progress for {(now_us - since_us) / US_PER_SECOND:.0f} s"
        if during:
            return Finding("stall", "warn", 1, "stalled until the fault ended", cause, f"{evidence} during: {during}.")
        return Finding("stall", "fail", 1, "stalled", cause, f"{evidence} with no fault active.")

    def _findings(self, passed: set[int], stall: Finding | None, healed_us: int) -> list[Finding]:
        verify, ledger, records = self._verify, self._ledger, self.traffic.records
        if self._comparison is None:
            found = list(
                producer_findings(
                    verify,
                    ledger.outputs,
                    self._activity,
                    lambda out: "".join(records.id_texts(out)) or out,
                    0 if stall else healed_us,
                )
            )
        else:
            if verify.yields == "learn" and any(counts := self._comparison.output_counts()):
                ledger.yields = learn_yields(counts, records.cycle)
            missing = self._comparison.missing()
            # Output that was seen and is gone needs no further evidence.
            lost = [e for e in missing if e.number in passed or (e.output_us and not e.outputs and stall is None)]
            found = self._comparison.findings(lost)
            stalled_us = self._timer.since_us
            waiting = [
                entry
                for entry in ledger.entries[: ledger.required]
                if entry.offsets and ledger.expected(entry.number) and entry.number not in passed
                if entry in missing or (entry.output_us or 0) > stalled_us
            ]
            if stall is not None and waiting:
                stall = replace(stall, summary=f"stalled with {counted(len(waiting), 'record')} waiting")
            elif self._fresh_outputs_us(healed_us):
                stall = None  # the wait was for records that are lost or filtered
        found += [*filter(None, [stall or self._stall]), *self._hangs, *crash_findings(verify, self._activity)]
        if verify.strict:
            found = [replace(each, severity="fail") if each.severity == "warn" else each for each in found]
        return sorted(found, key=lambda each: ("fail", "warn", "allowed").index(each.severity))

    def _result(self, findings: list[Finding], profile: Profile) -> ServiceResult:
        ledger, now_us = self._ledger, self._target.now_us()
        checked = self._comparison.checked() if self._comparison else []
        return ServiceResult(
            findings=tuple(findings),
            inconclusive=self._missing_evidence(findings),
            inputs=sum(len(entry.offsets) for entry in checked) if self._comparison else None,
            outputs=sum(len(entry.outputs) for entry in checked) if self._comparison else len(ledger.outputs),
            filtered=sum(not ledger.expected(entry.number) for entry in checked),
            recovery_s=self._recovery_s(),
            faults=tuple(
                Span(label, self._seconds(start_us), self._seconds(end_us or now_us), is_outage)
                for label, is_outage, start_us, end_us in self._steps.faults()
            ),
            output_times_s=tuple(dict.fromkeys(map(self._seconds, self.traffic.progress_us))),
            crash_times_s=tuple(self._seconds(time_us) for time_us, _ in self._activity.exits()),
            duration_s=self._seconds(now_us),
            log_tail=tuple(self._deployment.instances[0].log_tail()),
            profile=replace(profile, yields=tuple(ledger.yields), unused_outputs=self._unused_outputs()),
        )

    def _unused_outputs(self) -> tuple[str, ...]:
        used = {output.topic for output in self._ledger.outputs}
        return tuple(topic for topic in self._verify.output if topic not in used)

    def _missing_evidence(self, findings: list[Finding]) -> str:
        lost = sum(finding.count for finding in findings if finding.kind == "lost")
        if self._comparison and (undecided := len(self._comparison.missing()) - lost):
            return f"{counted(undecided, 'record')} without output may be late or lost"
        if not self._ledger.outputs:
            return "the service has no output to check"
        if (unused := self._unused_outputs()) and unused[0] == self._verify.output[0] and self._verify.backlog:
            return (  # for example, every input went to a dead-letter topic
                f"nothing reached {unused[0]}, the first output topic. "
                "If the service rejects the input, describe it with --template or --sample"
            )
        if self._comparison is None and not self._activity.timed(ProduceAppended):
            return "a producer-only service is checked by the brokers' trace, which shows none of its writes"
        if self._comparison is None and not all(
            any(self.traffic.records.id_texts(out)) for out in self._ledger.outputs
        ):
            return "some output has nothing where its ID should be; check --id"
        if self._comparison and self._verify.ordered and (doubt := self._comparison.order_doubt()):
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
            "input": self._verify.input,
            "output": self._verify.output,
            "group": is_member,
            "scale-out": is_member,
            "commits": activity.commits,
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
