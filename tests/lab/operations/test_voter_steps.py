"""The steps that change a dynamic quorum's voters, in scenarios and on a local cluster."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from uuid import UUID

import pytest

from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.report import terminal_text
from fencepost.base.errors import ErrorCode
from fencepost.lab.targets.admin_client import admin_client
from fencepost.protocol.wire import ApiKey
from fencepost.scenario import ScenarioError, explored, make_plan, read_document, run_in_simulation

SOAK = Path(__file__).resolve().parents[2] / "soak/scenarios/dynamic-quorum.yaml"
DYNAMIC = {"controllers": 4, "voters": ["c1", "c2", "c3"]}


def plan_of(cluster, steps=(), *conditions, **keys):
    return make_plan(
        {
            "lab": "v2",
            "name": "voters",
            "duration": "4s",
            "cluster": {"brokers": 1, "profile": "fast", "topics": {"orders": {}}, **cluster},
            "steps": [{"id": f"s{number}", **step} for number, step in enumerate(steps)],
            "expect": [{"id": f"e{number}", "finally": text} for number, text in enumerate(conditions)],
            **keys,
        }
    )


def result_of(*arguments, **keys):
    return run_in_simulation(plan_of(*arguments, **keys), 1, "").result


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("cluster", "prefix"), [({}, "c"), ({"brokers": 4, "combined": True}, "b"), ({"version": "3.9"}, "c")]
)
def test_leader_is_replaced_by_an_observer(cluster, prefix):
    cluster = {**cluster, "controllers": 4, "voters": [f"{prefix}{number}" for number in (1, 2, 3)]}
    steps = [{"at": "0s", "add-controller": f"{prefix}4"}, {"at": "2s", "remove-controller": "active-controller"}]
    conditions = f"{prefix}4 in voters", f"{prefix}1 in observers", "voters.size == 3", "active-controller in voters"
    result = result_of(cluster, steps, *conditions)
    assert result.verdict == "as-expected", terminal_text(result)


@pytest.mark.thorough
def test_controller_is_added_with_its_new_disk_although_the_old_one_is_still_listed():
    steps = [{"at": "1s", "wipe": "c4", "for": "500ms"}, {"after": "s0", "add-controller": "c4"}]
    result = result_of(DYNAMIC, steps, "voters.size == 4", "observers.size == 0")
    assert result.verdict == "as-expected", terminal_text(result)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("step", "error"),
    [
        ({"remove-controller": "c1"}, "VOTER_NOT_FOUND"),
        ({"remove-controller": "c2"}, "VOTER_NOT_FOUND"),
        ({"add-controller": "c1"}, "DUPLICATE_VOTER"),
    ],
)
def test_rejected_change_is_inconclusive_and_changes_nothing(step, error):
    run = run_in_simulation(plan_of({"controllers": 2, "voters": ["c1"]}, [{"at": "1s", **step}]), 1, "")
    assert run.result.verdict == "inconclusive" and error in terminal_text(run.result)
    assert {one.event.voters for one in run.trace if hasattr(one.event, "voters")} == {(), (101,)}


@pytest.mark.thorough
def test_quorum_that_lost_most_of_its_disks_does_not_recover():
    result = result_of(DYNAMIC, [{"at": "1s", "wipe": "c1, c2"}])
    assert {check.id for check in result.checks if check.outcome == "violated"} >= {"recovered"}
    assert "there is no active controller" in terminal_text(result)


@pytest.mark.thorough
@pytest.mark.parametrize("cluster", [DYNAMIC, {}], ids=["dynamic", "static"])
def test_controller_that_restarts_from_a_snapshot_leaves_no_node_behind(cluster):
    cluster = {**cluster, "config": {"metadata.log.max.record.bytes.between.snapshots": 1}}
    steps = [
        *(
            {"at": f"{number}00ms", "config": {"topic": "orders", "set": {"retention.ms": 10**9 + number}}}
            for number in range(3)
        ),
        {"at": "2s", "kill": "c2", "for": "100ms"},
    ]
    result = result_of(cluster, steps)
    assert result.verdict == "as-expected", terminal_text(result)


@pytest.mark.parametrize(
    ("cluster", "step", "problem"),
    [
        ({}, {"remove-controller": "c1"}, "the quorum is static"),
        (DYNAMIC, {"add-controller": "b1"}, "unknown controller 'b1'"),
        (DYNAMIC, {"add-controller": "active-controller"}, "unknown controller"),
        ({"voters": ["c4"]}, {"note": "x"}, "'c4' is not a controller"),
        ({"voters": ["c1", "c1"]}, {"note": "x"}, "listed twice"),
        ({"voters": []}, {"note": "x"}, "cluster/voters"),
        ({"config": {"fencepost.initial.voters": "7"}}, {"note": "x"}, "choose from 101, 102, 103"),
    ],
)
def test_invalid_scenario_names_the_problem(cluster, step, problem):
    with pytest.raises(ScenarioError, match=problem):
        plan_of(cluster, [{"at": "1s", **step}])


@pytest.mark.thorough
def test_client_may_be_called_voters():
    result = result_of({}, [], "acked(voters) > 0", clients={"voters": {"produce": "orders"}})
    assert result.verdict == "as-expected", terminal_text(result)


@pytest.mark.thorough
def test_explore_changes_the_voters_only_of_a_dynamic_quorum():
    def verbs(document):
        return {
            key for seed in range(20) for step in make_plan(explored(document, seed)).document["steps"] for key in step
        }

    document = read_document(SOAK.read_text())
    assert {"add-controller", "remove-controller", "wipe"} <= verbs(document)
    assert "add-controller" in verbs({**document, "cluster": {**document["cluster"], "version": "3.9"}})
    del document["cluster"]["voters"]
    assert not {"add-controller", "remove-controller"} & verbs(document)


def test_static_quorum_rejects_a_request_to_change_it():
    responses = []

    async def script(lab):
        request = {"cluster_id": None, "voter_id": 101, "voter_directory_id": UUID(int=1)}
        with admin_client(lab.target, "admin") as client:
            responses.append(await client.request(lab.bootstrap, ApiKey.REMOVE_RAFT_VOTER, request, timeout_s=5))

    run_in_simulation(replace(plan_of({}), script=script), 1, "")
    assert [response.error_code for response in responses] == [ErrorCode.UNSUPPORTED_VERSION]


@pytest.mark.thorough
def test_view_has_the_term_of_each_entry_on_a_new_disk():
    steps = [{"at": "0s", "remove-controller": "c1"}, {"at": "1s", "wipe": "c4", "for": "100ms"}]
    state = ClusterState()
    for traced in run_in_simulation(plan_of(DYNAMIC, steps), 1, "").trace:
        state.apply(traced)
    new, old = (state.node(name).voter.log.runs() for name in ("c4", "c2"))
    assert new == old and [term for _, _, term in old] == [0, 1, 2]


@pytest.mark.thorough
def test_addition_succeeds_if_another_request_adds_the_same_disk_first():
    steps = [{"at": "0s", "add-controller": "c2"}] * 2
    result = result_of({"controllers": 2, "voters": ["c1"]}, steps, "c2 in voters")
    assert result.verdict == "as-expected", terminal_text(result)
