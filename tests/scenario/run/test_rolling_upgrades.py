"""Brokers of different versions, and steps that change a feature's level."""

import pytest

from fencepost.base.features import VERSION_CONFIG
from fencepost.base.trace.events import (
    ControllerActivated,
    FeatureApplied,
    NodeConfigured,
    NodeFaulted,
    NodeReady,
    RaftRoleChanged,
    StepEnded,
)
from fencepost.base.trace.restarts import RegistrationRejected
from fencepost.lab.targets.admin_client import admin_client
from fencepost.protocol.wire import ApiKey
from fencepost.scenario import read_document, run_in, run_story
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.planner import make_plan

SOFTWARE = {"client_software_name": "test", "client_software_version": "1"}


def document(cluster, steps="[]", duration="4s"):
    base = {"brokers": 2, "controllers": 1, "profile": "fast", "topics": {"orders": {"replication-factor": 2}}}
    given = read_document(f"{{lab: v2, name: upgrade, duration: {duration}, cluster: {cluster}, steps: {steps}}}")
    return {**given, "cluster": {**base, **given["cluster"]}}


def run(*arguments, **keywords):
    return run_in("sim", make_plan(document(*arguments, **keywords)), 1, "")


def events(finished, kind, node=None):
    return [one.event for one in finished.trace if isinstance(one.event, kind) and node in (None, one.node)]


def levels(finished):
    return [(event.name, event.level) for event in events(finished, FeatureApplied, "c1")]


def outcome(finished, step):
    return next(event.outcome for event in events(finished, StepEnded) if event.step == step)


def responses(cluster, api, request):
    """Return each broker's response to one request."""
    found = []

    async def story(lab):
        with admin_client(lab._target, "probe") as client:
            found.extend([await client.request(one, api, request, timeout_s=5) for one in lab.bootstrap.split(",")])

    run_story(document(cluster), story)
    return found


def test_each_broker_advertises_the_apis_and_feature_ranges_of_its_version():
    old, new = responses("{brokers: [{id: b1, version: 4.0}, {id: b2}]}", ApiKey.API_VERSIONS, SOFTWARE)
    assert [next(api.max_version for api in one.api_keys if api.api_key == 0) for one in (old, new)] == [12, 13]
    ranges = [{each.name: each.max_version for each in one.supported_features} for one in (old, new)]
    assert [(one["metadata.version"], one.get("share.version")) for one in ranges] == [(25, None), (29, 1)]
    for one in (old, new):  # the oldest broker decides the levels of a new cluster
        finalized = {each.name: each.max_version_level for each in one.finalized_features}
        finalized.pop("kraft.version", None)
        assert finalized == {"metadata.version": 25, "group.version": 1, "transaction.version": 2}


@pytest.mark.thorough
@pytest.mark.parametrize(("level", "is_rejected"), [(0, True), (1, False)])
def test_share_group_apis_need_their_feature(level, is_rejected):
    request = {"group_ids": ["workers"], "include_authorized_operations": False}
    first, _ = responses(f"{{features: {{share.version: {level}}}}}", ApiKey.SHARE_GROUP_DESCRIBE, request)
    assert (first.groups[0].error_code == 35) == is_rejected


@pytest.mark.thorough
def test_feature_is_upgraded_only_after_the_last_broker():
    steps = """[
      {id: first, at: 100ms, restart: b1, version: 4.2},
      {id: early, at: 2s, feature: {upgrade: transaction.version, to: 2}, optional: true},
      {id: stop, at: 2500ms, stop: b2},
      {id: down, at: 3s, feature: {upgrade: transaction.version, to: 2}, optional: true},
      {id: second, at: 3500ms, start: b2, version: 4.2},
      {id: late, at: 6s, feature: {upgrade: transaction.version, to: 2}}]"""
    finished = run("{version: 3.9}", steps, duration="7s")
    assert outcome(finished, "early") == outcome(finished, "down")
    assert "Broker 2 has version 3.9, which does not support" in outcome(finished, "early")
    assert [level for name, level in levels(finished) if name == "transaction.version"] == [0, 2]
    assert finished.result.verdict == "as-expected"


@pytest.mark.parametrize("on", ["sim", pytest.param("local", marks=[pytest.mark.live, pytest.mark.thorough])])
def test_rolling_restart_changes_the_version_of_each_broker(on):
    async def roll(lab):  # a scenario's duration could end before the second broker's turn
        fault = await lab.do("rolling-restart", "brokers", version="4.2", down="10ms", up="10ms")
        while lab.active(fault.id):
            await lab.sleep("10ms")

    finished = run_story(document("{version: 4.1}"), roll, on=on)
    for name in ("b1", "b2"):
        configs = [dict(text.split("=", 1) for text in one.configs) for one in events(finished, NodeConfigured, name)]
        assert list(dict.fromkeys(one[VERSION_CONFIG] for one in configs)) == ["4.1", "4.2"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    "change",
    ["upgrade: transaction.version, to: 3", "upgrade: group.version, to: 0", "downgrade: metadata.version, to: 21"],
)
def test_invalid_level_gets_kafkas_error_and_changes_nothing(change):
    finished = run("{}", f"[{{id: bad, at: 100ms, feature: {{{change}}}}}]", duration="1s")
    assert outcome(finished, "bad").startswith("refused: INVALID_UPDATE_VERSION")
    assert levels(finished) == []
    assert finished.result.verdict == "inconclusive"


@pytest.mark.thorough
def test_broker_that_lacks_a_finalized_level_registers_only_after_a_downgrade():
    steps = """[
      {id: back, at: 100ms, restart: b2, version: 4.1},
      {id: lower, at: 3s, feature: {downgrade: metadata.version, to: 27}}]"""
    finished = run("{}", steps)
    assert events(finished, RegistrationRejected) == [
        RegistrationRejected("version 4.1 supports only levels 7 to 27 of metadata.version, which is at level 29")
    ]
    order = [
        one.event for one in finished.trace if one.node == "b2" and isinstance(one.event, FeatureApplied | NodeReady)
    ]
    assert list(map(type, order)) == [NodeReady, FeatureApplied, NodeReady]
    assert finished.result.verdict == "as-expected"


@pytest.mark.thorough
def test_rejected_broker_exits_at_its_registration_timeout_and_fails_the_run():
    cluster = "{config: {initial.broker.registration.timeout.ms: 3000}}"
    finished = run(cluster, "[{id: back, at: 100ms, restart: b2, version: 3.9}]")
    assert "downgrade the feature" in next(one.reason for one in events(finished, NodeFaulted) if one.reason)
    assert finished.result.verdict == "different"


@pytest.mark.thorough
def test_last_replica_may_stay_in_the_isr_once_elr_is_disabled():
    steps = """[
      {id: disable, at: 100ms, feature: {downgrade: eligible.leader.replicas.version, to: 0}},
      {id: stop, at: 500ms, stop: brokers}]"""
    assert run("{}", steps, duration="2s").result.verdict == "as-expected"


@pytest.mark.thorough
def test_feature_levels_outlast_the_upgrade_of_every_node():
    async def story(lab):
        await lab.do("restart", "nodes", version="4.2")
        await lab.sleep("10s")
        with admin_client(lab._target, "probe") as client:
            response = await client.request(lab.bootstrap.split(",")[0], ApiKey.API_VERSIONS, SOFTWARE, timeout_s=5)
        assert {each.name: each.max_version for each in response.supported_features}["metadata.version"] == 29
        finalized = {each.name: each.max_version_level for each in response.finalized_features}
        assert finalized == {"metadata.version": 21, "kraft.version": 1}

    run_story(document("{version: 3.9}", duration="20s"), story)


@pytest.mark.thorough
@pytest.mark.parametrize(("upgraded", "has_warning"), [("brokers", True), ("nodes", False)])
def test_result_names_the_releases_and_a_controller_that_was_left_behind(upgraded, has_warning):
    steps = f"""[
      {{id: roll, at: 100ms, rolling-restart: {upgraded}, version: 4.2, down: 10ms, up: 1s}},
      {{id: finalize, at: 7s, feature: {{upgrade: transaction.version, to: 2}}}}]"""
    result = run("{version: 3.9}", steps, duration="8s").result
    assert (result.verdict, result.to_json()["kafka_versions"]) == ("as-expected", ["3.9", "4.2"])
    assert any("transaction.version was 2 while c1 had version 3.9" in one for one in result.warnings) == has_warning


@pytest.mark.thorough
def test_controller_that_is_too_old_for_the_default_levels_gets_a_warning():
    result = run("{}", "[{id: back, at: 100ms, restart: c1, version: 4.1}]", duration="2s").result
    assert any("metadata.version was 29 while c1 had version 4.1" in one for one in result.warnings)


@pytest.mark.thorough
def test_oldest_broker_decides_the_levels_although_a_newer_one_is_the_controller():
    finished = run("{combined: true, brokers: [{id: b1, version: 4.4}, {id: b2, version: 3.9}]}", duration="1s")
    assert {one.level for one in events(finished, FeatureApplied) if one.name == "metadata.version"} == {21}
    assert finished.result.verdict == "as-expected"


@pytest.mark.thorough
@pytest.mark.parametrize(("version", "is_deposed"), [("3.9", True), ("4.0", False)])
def test_returning_voter_deposes_the_leader_unless_it_was_upgraded(version, is_deposed):
    steps = f"[{{id: upgrade, at: 100ms, restart: c3, version: {version}}}, {{id: away, at: 2s, isolate: c3, for: 2s}}]"
    finished = run("{version: 3.9, controllers: 3}", steps, duration="7s")
    terms = {one.term for one in events(finished, RaftRoleChanged, "c3")}
    assert (max(terms) > 4) == is_deposed
    assert len(events(finished, ControllerActivated)) > 1 or not is_deposed
    assert finished.result.verdict == "as-expected"


@pytest.mark.thorough
@pytest.mark.parametrize("version", ["3.9", "4.2"])
def test_old_voter_that_cannot_win_does_not_block_the_election(version):
    steps = f"""[
      {{id: upgrade, at: 100ms, restart: c2, version: {version}}},
      {{id: away, at: 1s, isolate: c3, for: 2s}},
      {{id: write, at: 1500ms, stop: b2}},
      {{id: crash, at: 2900ms, kill: c1}}]"""
    finished = run("{version: 3.9, controllers: 3}", steps, duration="6s")
    order = [one for one in finished.trace if isinstance(one.event, ControllerActivated | NodeConfigured)]
    later = [(one.node, type(one.event)) for one in reversed(order)]
    assert later.index(("c1", NodeConfigured)) < later.index(("c2", ControllerActivated))


@pytest.mark.thorough
@pytest.mark.parametrize(("version", "waits"), [("3.9", False), ("4.0", True)])
def test_restarted_broker_waits_for_its_old_session_from_4_0(version, waits):
    finished = run(f"{{version: {version}, profile: kafka}}", "[{id: a, at: 1s, restart: b2}]", duration="20s")
    assert (finished.result.slowest_start_s > 5) == waits


@pytest.mark.parametrize(
    ("cluster", "step", "problem"),
    [
        ("{version: 2.8}", "kill: b1", "write 3.9, 4.0, 4.1, 4.2, 4.3 or 4.4"),
        ("{}", "restart: b1, version: 4", "write 3.9, 4.0, 4.1, 4.2, 4.3 or 4.4"),
        ("{version: 4.0, features: {share.version: 1}}", "kill: b1", "b1 has version 4.0, which does not support"),
        ("{features: {metadata.version: 21, eligible.leader.replicas.version: 1}}", "kill: b1", "needs metadata"),
        ("{version: 3.9, config: {eligible.leader.replicas.enable: true}}", "kill: b1", "enable asks for level 1"),
        ("{version: 4.0, config: {initial.metadata.version: 29}}", "kill: b1", "only levels 7 to 25"),
        ("{}", "feature: {upgrade: transactions.version, to: 2}", "transaction.version"),
        ("{}", "feature: {upgrade: kraft.version, to: 1}", "create the cluster with voters"),
        ("{}", "feature: {to: 2}", "either upgrade or downgrade"),
        ("{}", "feature: {upgrade: group.version, to: true}", "write a level"),
    ],
)
def test_invalid_version_or_feature_is_rejected_before_the_run(cluster, step, problem):
    with pytest.raises(ScenarioError, match=problem):
        make_plan(document(cluster, f"[{{id: a, at: 1s, {step}}}]"))
