"""What the commits and fetches of each partition show: their order, a lack of progress, and a returning owner."""

from dataclasses import replace

import pytest
from tests.service.service_traces import FETCH, RESTART, activity_of
from tests.service.simulated_services import simulate

from fencepost.base.trace.clients import ClientConnected, ClientDisconnected, RecordsFetched, RequestFailed
from fencepost.base.trace.events import Traced
from fencepost.base.trace.groups import GroupAssigned, GroupStateChanged, OffsetCommitted
from fencepost.base.trace.programs import ProgramStarted
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.result import ServiceFinding
from fencepost.service.verdict.checks.commit_order import commit_order_findings
from fencepost.service.verdict.checks.group_change import group_change_findings
from fencepost.service.verdict.comparison.assessment import assess
from fencepost.service.verdict.diagnosis.causes import UNKNOWN, explain_wrong_value

REJECTED = RequestFailed("app", "OffsetCommit", "COORDINATOR_LOAD_IN_PROGRESS")


def commit(offset, generation=1, group="g"):
    return OffsetCommitted(group, generation, "in", 0, offset, 0, "app")


def test_commits_that_go_backwards_are_shown():
    (finding,) = commit_order_findings(activity_of([REJECTED, FETCH, *map(commit, (3, 2, 1, 3))]))
    assert (finding.severity, finding.summary) == ("warn", "2 commits went backwards")
    assert finding.evidence == "in generation 1, group g committed offsets 3, 2, 1, 3 of in-0."


@pytest.mark.parametrize(
    "events",
    [
        pytest.param([commit(2), commit(2), commit(3)], id="repeated"),
        pytest.param([commit(3), commit(2, generation=2)], id="next generation"),
        pytest.param([commit(3), commit(2, group="other")], id="other group"),
        pytest.param([commit(3, generation=-1), commit(0, generation=-1)], id="reset"),
        pytest.param([commit(3), FETCH, commit(1)], id="seek"),
        pytest.param([REJECTED, commit(3), commit(2)], id="retry"),
        pytest.param([ClientDisconnected("app", 1), commit(3), commit(2)], id="lost connection"),
    ],
)
def test_commits_of_a_service_that_works_in_order_get_no_warning(events):
    assert list(commit_order_findings(activity_of([FETCH, *events]))) == []


def test_fetch_of_the_next_owner_is_no_seek():
    rebalance = GroupStateChanged("g", "Stable", 2, ("m2",), "m2")
    (finding,) = commit_order_findings(activity_of([FETCH, commit(3), commit(1), rebalance, FETCH]))
    assert finding.summary == "1 commit went backwards"


def test_commit_that_goes_backwards_reaches_the_verdict():
    run = simulate("copy")
    commits = [at for at, traced in enumerate(run.events) if isinstance(traced.event, OffsetCommitted)]
    first, last = run.events[commits[0]], run.events[-1]
    run.events.append(Traced(last.time_us, first.node, first.event))
    assert (run.result().status, run.result(strict=True).status) == ("warn", "fail")


@pytest.mark.parametrize(("requires_progress", "status"), [(False, "warn"), (True, "fail")])
def test_stall_during_a_fault_fails_only_if_progress_is_required(requires_progress, status):
    run, stall = simulate("copy"), ServiceFinding("stall", "warn", 1, "stalled until the fault ended", UNKNOWN)
    run.recording = replace(run.recording, ending=replace(run.recording.ending, earlier_stall=stall))
    assert run.result(**{"requires-progress": requires_progress}).status == status


@pytest.mark.parametrize(("commit_interval", "idle"), [("1s", ["orders-1"]), ("0s", [])])
def test_partition_without_commits_is_idle_if_the_service_normally_commits(commit_interval, idle):
    run = simulate("copy")
    run.events = [
        traced for traced in run.events if not (isinstance(traced.event, OffsetCommitted) and traced.event.partition)
    ]
    verify = run.verify(learned={"commit-interval": commit_interval})
    assert list(map(str, assess(run.recorded(verify), verify).idle_partitions(0))) == idle


def takes_over(number, offset):
    fetch = RecordsFetched("app", "in", 0, offset, offset, 1, 0, 3, 3, connection=number)
    return [GroupAssigned("g", offset + 1, f"m{number}", ("in-0",), "app"), fetch]


SECOND = ProgramStarted("service-2")


@pytest.mark.parametrize(
    ("events", "blamed"),
    [
        ([*RESTART, *takes_over(2, 1)], "A new process"),
        ([SECOND, *takes_over(2, 1)], "A partition's next owner"),
        ([SECOND, *takes_over(2, 1), *takes_over(1, 2)], "Process service-1 read in-0 again after Process service-2"),
        ([SECOND, *takes_over(2, 1), *RESTART, *takes_over(1, 2)], "A partition's next owner"),
    ],
)
def test_lost_state_is_blamed_on_a_new_process_only_after_a_restart(events, blamed):
    connections = [ClientConnected(client="app", host="", connection=number, port=number) for number in (1, 2)]
    activity = activity_of([ProgramStarted("service-1"), *connections, *takes_over(1, 0), *events])
    activity.sightings.processes.update({1: "service-1", 2: "service-2"})
    assert blamed in explain_wrong_value(Verify(input="in", output=["out"]), activity, -1, ["out"]).text


@pytest.mark.parametrize(
    ("events", "topic", "warns"),
    [
        ([*RESTART, commit(1, group="other")], "in", True),
        ([*RESTART, commit(1, group="other")], "orders", False),
        ([*RESTART, commit(1, group="other"), commit(3)], "in", False),
        ([*RESTART, commit(3)], "in", False),
        ([commit(1, group="other")], "in", False),
    ],
)
def test_only_a_restart_that_replaces_the_group_of_the_input_warns(events, topic, warns):
    assert bool(list(group_change_findings(activity_of([FETCH, commit(2), *events]), [topic]))) == warns
