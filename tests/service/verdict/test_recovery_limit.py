"""How long a service takes to recover, and the limit on that. Times are seconds, and a run lasts 100."""

import re
from dataclasses import replace

import pytest

from fencepost.base.trace.clients import ClientConnected, RequestFailed, ShareRecordsFetched
from fencepost.base.trace.events import BrokerStateChanged, NodeConfigured, NodeFaulted, StepFired
from fencepost.base.trace.groups import GroupStateChanged, JoinRequested, MemberRemoved, RebalanceAwaited
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import InjectedFault
from fencepost.service.recording.recording import Ending, Recording
from fencepost.service.recording.records import ServiceRecord, choose_first_id
from fencepost.service.recording.saved_activity import ActivityExtract
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.result import Cause, ServiceFinding
from fencepost.service.verdict.evaluation import evaluate

FIRST_ID = choose_first_id(0)
KILL = ("kill service", 10, 10.1)
JOIN = (1, JoinRequested("g", "app", 30_000, 300_000))
STALL = ServiceFinding("stall", "warn", 1, "stalled until the fault ended", Cause("unknown", ""))


def us(seconds):
    return round(seconds * 1_000_000)


def run(faults, silent, *, partitions=(0, 1), events=(), every=1, stalled_at=None):
    """Record a copier whose output for some partitions waits during the period `silent`."""
    inputs, outputs = [], []
    for number, sent_s in enumerate(range(0, 99, every)):
        text, partition = b'{"id": %d}' % (FIRST_ID + number), number % 2
        is_delayed = partition in partitions and silent[0] <= sent_s + 0.5 < silent[1]
        entry = TrackedInput(number, ServiceRecord(None, text, (), "in"), us(sent_s + 0.5), None, partition, [number])
        inputs.append(replace(entry, output_us=us(silent[1] if is_delayed else sent_s + 0.51)))
        outputs.append(ServiceRecord(None, text, (), "out", 0, number))
    ending = Ending(us(max(end for *_, end in faults)), us(100))
    if stalled_at:
        ending = replace(ending, earlier_stall=STALL, earlier_stall_us=us(stalled_at))
    return Recording(
        FIRST_ID,
        60,
        inputs,
        len(inputs),
        outputs,
        ending,
        stopped_us=us(101),
        faults=[InjectedFault(label, False, us(start), us(end)) for label, start, end in faults],
        progress_us=sorted(entry.output_us for entry in inputs),
        activity=ActivityExtract(events=[(us(at_s), "b1", event) for at_s, event in events]),
    )


def result_of(recording, limit="18s", **keys):
    return evaluate(recording, Verify.model_validate({"input": "in", "output": "out", "recovery": limit, **keys}))


@pytest.mark.parametrize(("limit", "status"), [("18s", "fail"), ("29.9s", "pass"), (None, "pass")])
def test_recovery_fails_only_above_its_limit(limit, status):
    result = result_of(run([KILL], (10, 40)), limit)
    assert (result.status, result.recovery_s) == (status, 29.9)
    assert result.summary.endswith("recovered in 29.9 s (limit 18 s)" if status == "fail" else "recovered in 29.9 s")


def test_one_waiting_partition_prolongs_the_recovery():
    result = result_of(run([("pause service-1", 10, 50)], (10, 40), partitions=[1]))
    assert (result.status, result.recovery_s) == ("fail", 30)


@pytest.mark.parametrize(("resumed_s", "status"), [(62, "pass"), (80, "fail")])
def test_deliberate_outage_counts_only_from_its_end(resumed_s, status):
    result = result_of(run([("kill brokers", 10, 60)], (10, resumed_s)))
    assert (result.status, result.recovery_s) == (status, resumed_s - 60)


def test_service_that_needs_the_final_healing_fails():
    result = result_of(run([("kill b1", 10, 70)], (10, 71), stalled_at=69))
    assert (result.status, result.recovery_s) == ("fail", None)
    assert result.findings[0].summary == "not recovered after 60.0 s (limit 18 s)"


def test_stall_within_the_limit_is_inconclusive():
    result = result_of(run([("kill b1", 10, 20)], (10, 21), stalled_at=19))
    assert (result.status, result.recovery_s) == ("inconclusive", None)
    assert "when the test stopped waiting" in result.inconclusive


@pytest.mark.parametrize(
    ("restart_s", "keys", "status"), [(40, {}, "fail"), (15, {}, "pass"), (40, {"may-exit": True}, "pass")]
)
def test_next_fault_does_not_hide_an_unfinished_recovery(restart_s, keys, status):
    recording = run([KILL, ("restart service", restart_s, restart_s)], (10, restart_s + 1))
    assert result_of(recording, **keys).status == status


def test_first_start_is_no_recovery():
    result = result_of(run([("fail FindCoordinator", 0.1, 2)], (0, 40)))
    assert (result.status, result.recovery_s) == ("pass", None)


@pytest.mark.parametrize(("is_injected", "recovery_s"), [(True, 2), (False, 30)])
def test_recovery_starts_at_the_last_injected_error(is_injected, recovery_s):
    error = RequestFailed("app", "Fetch", "KAFKA_STORAGE_ERROR", injected=is_injected)
    assert result_of(run([("fail Fetch", 10, 60)], (10, 40), events=[(38, error)])).recovery_s == recovery_s


def test_time_without_input_decides_nothing():
    result = result_of(run([KILL], (0, 0), every=40))
    assert result.status == "inconclusive"
    assert "raise --rate" in result.inconclusive


def test_recovery_without_the_session_wait_is_no_pass():
    assert result_of(replace(run([KILL], (10, 12)), removed_members=1)).status == "inconclusive"


def removed(reason="session", at_s=39.5, timeout_ms=30_000):
    return at_s, MemberRemoved("g", "old", "app", reason, timeout_ms)


def members(at_s, *names, state="Stable"):
    return at_s, GroupStateChanged("g", state, 1, names, "")


def cause_of(events):
    return result_of(run([KILL], (10, 40), events=events)).findings[0].cause


POLLED_KILL = [JOIN, members(2, "old"), (10, ProgramExited("service-1", -9, True))]
FENCING = [(10, NodeFaulted("b1", "killed")), (39, BrokerStateChanged(1, 1, "fenced", 1))]
LONG_BROKER_SESSION = NodeConfigured(("broker.session.timeout.ms=29000",))
SHARE_FETCH = ShareRecordsFetched(*[0] * len(ShareRecordsFetched.__struct_fields__))


@pytest.mark.parametrize(
    ("events", "code", "named"),
    [
        ([JOIN, removed()], "member-timeout", "(session.timeout.ms=30000)"),
        ([JOIN, removed("rebalance")], "member-timeout", "(max.poll.interval.ms=30000)"),
        ([removed()], "member-timeout", "(group.consumer.session.timeout.ms=30000)"),
        ([(1, SHARE_FETCH), removed()], "member-timeout", "(group.share.session.timeout.ms=30000)"),
        ([*POLLED_KILL, members(40.1, "new")], "member-timeout", "(session.timeout.ms=30000)"),
        (FENCING, "broker-session", "(broker.session.timeout.ms)"),
        ([(0, NodeConfigured(())), *FENCING], "broker-session", "(broker.session.timeout.ms=9000)"),
        ([(0, LONG_BROKER_SESSION), *FENCING], "broker-session", "(broker.session.timeout.ms=29000)"),
        (
            [(11, RebalanceAwaited("g", "initial-delay")), members(39, "new", state="CompletingRebalance")],
            "initial-delay",
            "(group.initial.rebalance.delay.ms)",
        ),
        (
            [(10.1, ProgramStarted("service-1")), (39, ClientConnected("app", 1))],
            "slow-start",
            "for 28.9 s, the service was starting",
        ),
    ],
)
def test_failure_names_the_wait_and_its_setting(events, code, named):
    cause = cause_of(events)
    assert (cause.code, named in cause.text, bool(cause.fix)) == (code, True, True)


@pytest.mark.parametrize(
    ("timeout_ms", "started_s", "verb"), [(6000, 10.1, "set"), (6000, 0, ""), (7000, 10.1, "lower")]
)
def test_shortest_session_is_not_to_be_lowered(timeout_ms, started_s, verb):
    events = [JOIN, (started_s, ProgramStarted("service-1")), removed(at_s=16, timeout_ms=timeout_ms)]
    assert result_of(run([KILL], (10, 17), events=events), "3s").findings[0].cause.fix.partition(" ")[0] == verb


def test_waits_that_follow_each_other_are_both_named():
    failover = [(10, NodeFaulted("b1", "killed")), (19, BrokerStateChanged(1, 1, "fenced", 1))]
    start = [(10.1, ProgramStarted("service-1")), (16, ClientConnected("app", 1))]
    cause = cause_of([JOIN, *failover, *start, removed(timeout_ms=20_000)])
    assert re.findall(r"for ([\d.]+) s, (the \w+)", cause.text) == [("20.0", "the group"), ("8.9", "the controller")]


@pytest.mark.parametrize(
    "events",
    [
        pytest.param([JOIN], id="no-removal"),
        pytest.param([JOIN, removed("left")], id="left"),
        pytest.param([JOIN, removed(at_s=60)], id="after-the-recovery"),
        pytest.param([JOIN, removed(at_s=16, timeout_ms=6000)], id="short-session"),
        pytest.param(
            [(10, NodeFaulted("b2", "killed")), (39, BrokerStateChanged(1, 1, "fenced", 1))], id="other-broker"
        ),
        pytest.param([*POLLED_KILL, members(12, "new")], id="static-member-on-kafka"),
    ],
)
def test_session_that_did_not_decide_the_recovery_is_not_blamed(events):
    cause = cause_of(events)
    assert (cause.code, cause.fix) == ("unknown", "")


def shutdown(exit_s, start_s, verb="stop", expired_grace_s=None):
    """The events of SIGTERM at 10 s."""
    return [
        (1, ProgramStarted("service-1")),
        (10, StepFired("signal", verb, ("service",))),
        (exit_s, ProgramExited("service-1", 0, True, expired_grace_s=expired_grace_s)),
        (start_s, ProgramStarted("service-1")),
        (100.5, ProgramExited("service-1", 0, True)),
    ]


@pytest.mark.parametrize(
    ("verb", "end_s", "silent", "recovery_s"),
    [
        pytest.param("stop", 18, (10, 20), 10, id="stops-working-at-the-signal"),
        pytest.param("stop", 18, (12, 20), 8.5, id="works-for-a-while"),
        pytest.param("stop", 18, (18, 20), 2, id="works-until-its-exit"),
        pytest.param("stop", 50, (10, 52), 10, id="kept-down-on-purpose"),
        pytest.param("stop", 50, (10, 13), 3, id="another-instance-takes-over"),
        pytest.param("restart", 10, (10, 20), 10, id="restart"),
        pytest.param("restart", 10, (12, 20), 8.5, id="restart-after-some-work"),
    ],
)
def test_recovery_includes_the_shutdown_since_the_service_stopped_working(verb, end_s, silent, recovery_s):
    recording = run([(f"{verb} service", 10, end_s)], silent, events=shutdown(18, max(18, end_s), verb))
    result = result_of(recording, "7s")
    assert (result.status, result.recovery_s) == ("fail" if recovery_s > 7 else "pass", recovery_s)


def test_failure_names_a_slow_shutdown():
    (finding,) = result_of(run([("stop service", 10, 18)], (10, 20), events=shutdown(18, 18)), "7s").findings
    assert (finding.cause.code, finding.cause.text) == ("slow-shutdown", "for 8.0 s, the service was shutting down.")
    assert finding.evidence.endswith("Before that, it had processed none for 8.0 s of its shutdown.")


@pytest.mark.parametrize("silent_from_s", [10, 20])
def test_shutdown_that_outlasts_the_grace_is_blamed_for_the_session_wait(silent_from_s):
    events = [JOIN, *shutdown(20, 20, expired_grace_s=10), removed(at_s=48)]
    cause = result_of(run([("stop service", 10, 20)], (silent_from_s, 49), events=events)).findings[0].cause
    assert cause.code == "slow-shutdown"
    assert cause.text.startswith("the shutdown outlasted the grace period of 10 s, so the service got SIGKILL. For 28")
    assert "SIGTERM" in cause.fix and "session" not in cause.fix


@pytest.mark.parametrize(
    ("affects_traffic", "silent_from_s", "status"), [(True, 10, "pass"), (False, 5, "pass"), (False, 10, "fail")]
)
def test_shutdown_that_another_fault_may_hold_up_does_not_count(affects_traffic, silent_from_s, status):
    recording = run([("other", 5, 18), ("stop service", 10, 18)], (silent_from_s, 20), events=shutdown(18, 18))
    other, stop = recording.faults
    recording = replace(recording, faults=[other._replace(affects_traffic=affects_traffic), stop])
    assert result_of(recording, "7s").status == status
