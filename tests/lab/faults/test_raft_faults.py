"""Faults on single kinds of Raft message leave the rest of the stream alone, and election timers can be expired."""

from __future__ import annotations

from typing import Any

import pytest

from fault_scripts import events
from fencepost.base.trace.events import RaftRoleChanged, StepFired
from fencepost.lab.faults.api_names import check_apis, kafka_names
from fencepost.protocol.capture.rpc_types import RAFT_APIS, RPC_METHODS
from fencepost.protocol.wire import api_name
from fencepost.rpc.raft_pb2 import RaftMessage
from fencepost.runtime.links import RAFT_MESSAGES, LinkRule, raft_message_name, verdict_for
from fencepost.scenario import Lab, Plan, ScenarioError, make_plan, run_in_simulation, run_story
from fencepost.scenario.language.planning.target_support import unsupported_features
from fencepost.server.broker.registry import APIS

BACKENDS = ["sim", pytest.param("local", marks=[pytest.mark.live, pytest.mark.thorough])]
QUORUM = {"lab": "v2", "name": "quorum", "duration": "120s", "cluster": {"brokers": 1, "controllers": 3}}
LINKS = "controllers -> controllers"


def plan(**step: Any) -> Plan:
    return make_plan(QUORUM | {"steps": [{"id": "it", "at": "1s", **step}]})


def test_every_kind_of_message_has_the_name_of_its_type() -> None:
    fields = RaftMessage.DESCRIPTOR.oneofs_by_name["body"].fields
    names = [raft_message_name(RaftMessage(**{field.name: {}})) for field in fields]
    assert names == [field.message_type.name for field in fields] == list(RAFT_MESSAGES)


@pytest.mark.parametrize("apis", [(), ("Deliver",)])
def test_rule_on_the_whole_stream_also_covers_a_named_kind(apis: tuple[str, ...]) -> None:
    assert verdict_for([LinkRule("c1", "c2", drop_rate=1, apis=apis)], "c1", "c2", "RequestVote").cut


@pytest.mark.parametrize("on", BACKENDS)
@pytest.mark.extended_except("sim")
def test_only_the_named_kind_is_affected(on: str) -> None:
    async def story(lab: Lab) -> None:
        async with lab.fault("drop", LINKS, apis=["RequestVote"]) as dropped:
            async with lab.fault("duplicate", LINKS, apis=["AppendEntries"], rate="100%") as doubled:
                await lab.create_topic(topic="orders", partitions=1, replication_factor=1)
            await lab.kill("active-controller")
            await wait_for_hit(lab, dropped)
            held = await lab.hold(LINKS, apis=["RequestVoteReply"])
            assert doubled.hits
        await wait_for_hit(lab, held)
        assert lab.is_true("active-controller == none")
        await lab.heal(held.id)
        assert await lab.wait("active-controller != none", timeout="60s")

    result = run_story(QUORUM, story, on=on).result
    assert result.verdict == "as-expected", str([check for check in result.checks if not check.is_as_expected])


async def wait_for_hit(lab: Lab, fault: Any) -> None:
    while not fault.hits:
        await lab.sleep("200ms")
        await lab.faults.refresh_hits()


def test_other_kinds_pass_a_held_message() -> None:
    async def story(lab: Lab) -> None:
        async with lab.fault("hold", LINKS, apis=["AppendEntries"]):
            await lab.sleep("8s")

    roles = [traced.event for traced in events(run_story(QUORUM, story), RaftRoleChanged)]
    assert len({role.term for role in roles if role.role == "leader"}) > 2, "votes should elect leader after leader"


@pytest.mark.parametrize(
    ("step", "message"),
    [
        ({"drop": LINKS, "apis": ["Vote"]}, "did you mean 'RequestVote'"),
        ({"drop": "clients -> b1", "apis": ["RequestVote"]}, "only nodes send"),
        ({"lose-reply": "b1", "apis": ["RequestVote"]}, "only controllers send"),
    ],
)
def test_wrong_use_is_explained(step: dict[str, Any], message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        plan(**step)


def test_every_name_that_a_diagram_prints_is_accepted() -> None:
    assert kafka_names() == tuple(api_name(api.key) for api in APIS)
    check_apis([*RAFT_APIS, *RPC_METHODS])


def test_apache_kafka_lacks_single_kinds() -> None:
    (problem,) = unsupported_features(plan(drop=LINKS, apis=["RequestVote"]), "kafka")
    assert "do not send RequestVote" in problem


@pytest.mark.parametrize("on", BACKENDS)
def test_expired_timer_makes_a_follower_request_pre_votes(on: str) -> None:
    async def story(lab: Lab) -> None:
        await lab.expire_timer("controllers - active-controller")

    run = run_story(QUORUM, story, on=on)
    (fired,) = events(run, StepFired)
    later = [traced for traced in events(run, RaftRoleChanged) if traced.time_us >= fired.time_us]
    assert {traced.node for traced in later if traced.event.role == "pre-candidate"} >= set(fired.event.targets)
    assert run.result.verdict == "as-expected"


@pytest.mark.parametrize("target", ["active-controller", "b1"])
def test_node_without_an_election_timer_makes_the_run_inconclusive(target: str) -> None:
    document = QUORUM | {"duration": "2s", "steps": [{"id": "it", "at": "1s", "expire-timer": target}]}
    assert run_in_simulation(make_plan(document), 1, "").result.verdict == "inconclusive"
