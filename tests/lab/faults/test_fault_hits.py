"""Link and request faults count their hits, end when spent, and apply to the clients that they name."""

from __future__ import annotations

from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any

import pytest
from aiokafka import AIOKafkaProducer

from fault_scripts import events, run_fault_script
from fencepost.analysis.cluster.fault_hits import describe_miss
from fencepost.analysis.cluster.steps import Steps
from fencepost.base.fault_hits import ANY_CLIENT, HitCounter
from fencepost.base.own_clients import OPERATOR
from fencepost.base.trace.faults import FaultHits
from fencepost.lab import USAGE, LabError, numbered_cluster
from fencepost.lab.client.kafka_client import KafkaClient, NoResponse
from fencepost.lab.faults.actions import parse_action, resolve_action
from fencepost.lab.faults.parsing import fault_request
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.faults.rules import RuleBuilder
from fencepost.protocol.wire import ApiKey
from fencepost.runtime.links import verdict_for
from fencepost.runtime.live.faults.hit_ledger import LedgerHitCounter
from fencepost.scenario import Lab, ScenarioError, make_plan
from fencepost.server.request_faults import RequestFaults, RequestRule

BACKENDS = ["sim", pytest.param("local", marks=[pytest.mark.live, pytest.mark.thorough])]


async def gets_response(client: KafkaClient, address: str, timeout_s: float = 30) -> bool:
    try:
        await client.request(address, ApiKey.LIST_GROUPS, {}, timeout_s=timeout_s)
    except NoResponse:
        return False
    return True


async def connection_story(lab: Lab) -> None:
    """Faults on a client that no fault names. Requests that must fail get a short timeout, all others a long one."""

    addresses = lab.bootstrap.split(",")
    b1 = addresses[0]

    async def main() -> None:
        with KafkaClient("shop") as old, KafkaClient("shop") as new:
            lost = await lab.lose_reply("brokers", apis=["ListGroups"], count=2)
            assert [await gets_response(old, each) for each in addresses * 2] == [False] * 2 + [True] * (
                2 * len(addresses) - 2
            )
            await lab.faults.refresh_hits()
            assert (lost.hits, lab.active(lost.id)) == (2, False)

            async with lab.fault("blackhole", "clients -> b1") as silent:
                assert await gets_response(new, b1)
                assert not await gets_response(old, b1, 0.5)
                assert await gets_response(old, b1), "the client should have reconnected"
            assert silent.hits

            async with lab.fault("hold", "clients -> b1", apis=["ListGroups"], count=1) as held:
                assert not await gets_response(old, b1, 0.5)
                assert await gets_response(old, b1), "the retry should succeed"
                assert lab.active(held.id)
            assert held.hits == 1

            async with lab.fault("slow", "typo -> b1", id="missed", latency="1h", client_ids=["typo"]):
                assert await gets_response(old, b1)

            for verb, argument in (("isolate", "b1"), ("partition", ["rest", "nodes"])):
                async with lab.fault(verb, argument) as cut:
                    assert not await gets_response(old, b1, 0.5), verb
                assert cut.hits
                assert await gets_response(old, b1)

    await lab.target.spawn_client("shop", main).wait()


@pytest.mark.thorough
@pytest.mark.parametrize("on", BACKENDS)
@pytest.mark.extended_except("sim")
def test_faults_also_affect_unnamed_clients(on: str) -> None:
    run = run_fault_script(connection_story, on=on, clients="{}")
    assert [*map(describe_miss, Steps.of(run.trace).misses().values())] == ["missed hit nothing (clients seen: shop)"]


@pytest.mark.thorough
def test_link_faults_count_only_affected_messages() -> None:
    async def story(lab: Lab) -> None:
        await lab.slow("controllers -> controllers", id="all", latency="1ms")
        for verb in ("drop", "duplicate", "reorder"):
            await lab.do(verb, "controllers -> controllers", id=verb, rate="10%")
        await lab.throttle("p1 -> brokers", id="throttle", bandwidth="1MB/s")
        await lab.ring("brokers", id="ring")
        await lab.sleep("4s")

    run = run_fault_script(story, controllers="3")
    hits = {each.event.step: each.event for each in events(run, FaultHits) if each.event.final}
    assert all(0 < hits[verb].hits < hits["all"].hits / 3 for verb in ("drop", "duplicate", "reorder")), hits
    assert hits["throttle"].clients_hit == ("p1",)
    assert list(Steps.of(run.trace).misses()) == ["ring"]


@pytest.mark.thorough
def test_held_request_is_executed_after_its_retry_and_client_disconnect() -> None:
    async def story(lab: Lab) -> None:
        async def send(value: bytes) -> int:
            async with AIOKafkaProducer(
                bootstrap_servers=lab.bootstrap, request_timeout_ms=1000, enable_idempotence=False
            ) as producer:
                return (await producer.send_and_wait("orders", value)).offset

        async def main() -> None:
            async with lab.fault("hold", "app -> brokers", apis=["Produce"], count=1):
                assert await send(b"retried") == 0
                async with lab.fault("slow", "app -> brokers", apis=["Metadata"], latency="1ms"):
                    assert await send(b"second") == 1, "another fault must not release it"
            await lab.sleep("1s")
            assert await send(b"third") == 3

        await lab.client("app", main)

    run_fault_script(story, clients="{}")


def test_overlapping_request_faults_count_hits_independently() -> None:
    faults = RequestFaults(Random(1), HitCounter())
    errors = [RequestRule("b1", name, error=name, count=1) for name in ("ONE", "TWO")]
    faults.replace([RequestRule("b1", "hold", holds=True), *errors])
    assert faults.verdict_for("shop", "Produce").holds == ("hold",)
    assert faults.verdict_for(OPERATOR, "Produce") is None
    faults.replace(errors)
    assert [faults.verdict_for("shop", "Produce").error for _ in errors] == ["ONE", "TWO"]
    assert faults.verdict_for("shop", "Produce") is None


def test_program_name_resolves_to_its_client_ids() -> None:
    ids = {"billing": (ANY_CLIENT,), "billing-1": (ANY_CLIENT,), "p1": ("p1",), "silent": ()}
    builder = RuleBuilder(numbered_cluster(2, 1), ids)
    facts = SimpleNamespace(brokers=("b1", "b2"), controllers=("c1",), clients=tuple(ids))
    action = parse_action("partition", {"one": "billing,b1", "other": "rest"}, {})
    rules = builder.build("f1", resolve_action(action, facts, ("c1", "b1", "b2", *ids), Random(1))).links
    cut = [
        (one, to)
        for one in ("rdkafka", "", "p1", OPERATOR)
        for to in facts.brokers
        if verdict_for(rules, one, to, None).cut
    ]
    assert cut == [("rdkafka", "b2"), ("", "b2"), ("p1", "b1")]
    assert not builder.build("f2", ResolvedFault("lose-reply", ("b1",), settings={"clients": ["silent"]})).nodes


def plan(**step: Any) -> None:
    cluster = {"brokers": 3, "topics": {"orders": {}}}
    steps = [{"id": "it", "at": "1s", **step}]
    make_plan({"lab": "v1", "name": "x", "cluster": cluster, "clients": {"p1": {"produce": "orders"}}, "steps": steps})


@pytest.mark.parametrize(
    ("verb", "argument", "options", "message"),
    [
        ("clock", "b1", {"bump": "1s", "period": "1s"}, "period has no effect without strobe"),
        ("clock", "b1", {"bump": "1s", "strobe": "1s"}, "bump has no effect"),
        ("slow", "b1 -> b2", {"latency": "1s", "distribution": "exponential"}, "without jitter"),
        ("hold", "b1", {}, "not a link"),
        ("drop", "b1 -> b2", {"rate": "0%"}, "affects nothing"),
        ("drop", "b1 -> b2", {"rate": "nan"}, "percentage"),
        ("fail", "b1", {"error": "NONE"}, "not an error"),
        ("lose-reply", "b1", {"count": 0}, "whole number"),
        ("lose-reply", "b1", {"count": True}, "whole number"),
        ("lose-reply", "b1", {"apis": [3]}, "write a name"),
        ("disk-error", "b1", {"operations": ["wirte"]}, "did you mean write"),
        ("kill", [], {}, "write a selector"),
        ("kill", "b1", {"rate": "5%"}, "not an option of kill"),
    ],
)
def test_scenarios_and_running_clusters_reject_the_same_invalid_faults(
    verb: str, argument: Any, options: Any, message: str
) -> None:
    with pytest.raises(ScenarioError, match=message):
        plan(**{verb: argument}, **options)
    with pytest.raises(LabError, match=message) as raised:
        fault_request(verb, argument, options)
    assert raised.value.exit_code == USAGE


@pytest.mark.parametrize(
    ("step", "message"),
    [
        ({"hold": "b1 -> b2", "apis": ["Produce"]}, "only clients send Produce"),
        ({"hold": "p1 -> b2", "apis": ["Deliver"]}, "only nodes send Deliver"),
        ({"hold": "b1 -> b2", "count": 1}, "client connections only"),
        ({"hold": "brokers -> controllers", "count": 1}, "client connections only"),
        ({"hold": "p1 -> clients"}, "one end of a link must be a node"),
        ({"reorder": "p1 -> b1", "rate": "5%"}, "TCP stream"),
        ({"disk-full": ["b1", "p1"]}, "p1 is a client"),
    ],
)
def test_a_fault_that_cannot_affect_its_targets_is_rejected(step: Any, message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        plan(**step)


@pytest.mark.parametrize(
    ("verb", "scope", "message"),
    [
        ("kill", {"clients": ["shop"]}, "did not start it"),
        ("lose-reply", {"clients": ["shop"]}, "does not restrict"),
        ("restart", {"lasts": "1s"}, "no undo"),
        ("kill", {"lasts": "0s"}, "affects nothing"),
    ],
)
def test_a_scope_without_effect_is_rejected(verb: str, scope: Any, message: str) -> None:
    with pytest.raises(LabError, match=message):
        fault_request(verb, "b1", {}, **scope)


def test_brokers_share_the_count_of_a_fault_through_its_ledger(tmp_path: Path) -> None:
    one, other, ledger = LedgerHitCounter(), LedgerHitCounter(), str(tmp_path / "f1")
    assert [broker.claim("f1", 3, ledger) for broker in (one, other, other, one, other)] == [True] * 3 + [False] * 2
