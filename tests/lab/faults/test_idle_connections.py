"""A blackhole with `idle` silences each client connection once it has carried no data for that long."""

from __future__ import annotations

import asyncio

import pytest

from fault_scripts import events, run_fault_script
from fencepost.analysis.cluster.fault_hits import describe_miss
from fencepost.analysis.cluster.steps import Steps
from fencepost.base.trace.events import StepFired
from fencepost.base.trace.faults import ConnectionSilenced, SilentConnectionUsed
from fencepost.lab import LabError, numbered_cluster
from fencepost.lab.client.kafka_client import KafkaClient, NoResponse
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.faults.rules import RuleBuilder
from fencepost.protocol.wire import ApiKey
from fencepost.scenario import Lab, ScenarioError, make_plan, read_document, run_in_simulation

BALANCER = """
lab: v2
name: balancer
duration: 16s
cluster: {brokers: 1, controllers: 1, topics: {orders: {partitions: 1}}}
clients:
  shop: {produce: orders, rate: 6/m, config: {request.timeout.ms: 3000}}
steps:
  - {id: balancer, at: 1s, blackhole: clients -> brokers, idle: 6s}
expect:
  - {id: quick, finally: delay(shop) < 1s}
"""


def run_with(*overrides: str):
    return run_in_simulation(make_plan(read_document(BALANCER), None, overrides), 1, "", is_hashing=False)


def outcome(run) -> str:
    return next(check.outcome for check in run.result.checks if check.id == "quick")


def configs(run) -> set[str]:
    return {str(config) for account in run.result.accounts for config in account.configs}


async def old_and_new_connections(lab: Lab) -> None:
    b1 = lab.bootstrap.split(",")[0]

    async def gets_response(client: KafkaClient, timeout_s: float = 30) -> bool:
        try:
            await client.request(b1, ApiKey.LIST_GROUPS, {}, timeout_s=timeout_s)
        except NoResponse:
            return False
        return True

    async def main() -> None:
        with KafkaClient("shop") as old, KafkaClient("shop") as new:
            assert await gets_response(old)
            async with lab.fault("blackhole", "clients -> b1", id="patient", idle="1h", optional=True):
                assert await gets_response(old)
            async with lab.fault("blackhole", "clients -> b1", id="balancer", idle="1s"):
                assert await gets_response(new)
                await asyncio.sleep(2)
                assert not await gets_response(old, 0.5)
                assert not await gets_response(new, 0.5)
                assert await gets_response(old), "the client should have reconnected"
            await asyncio.sleep(1.5)
            assert await gets_response(new)

    await lab.target.spawn_client("shop", main).wait()


@pytest.mark.thorough
@pytest.mark.parametrize("on", ["sim", pytest.param("local", marks=pytest.mark.live)])
def test_old_and_new_connections_fall_silent(on: str) -> None:
    run = run_fault_script(old_and_new_connections, on=on, clients="{}")
    assert len(events(run, ConnectionSilenced)) >= 2
    uses = [traced.event for traced in events(run, SilentConnectionUsed)]
    assert uses == [SilentConnectionUsed("balancer", "shop", "b1", is_request=True)] * 2
    assert list(Steps.of(run.trace).misses()) == ["patient"]
    assert {(fired.event.cuts, fired.event.silenced) for fired in events(run, StepFired)} == {((), ())}


@pytest.mark.thorough
def test_send_after_a_quiet_period_times_out_and_names_the_config() -> None:
    run = run_with()
    assert outcome(run) == "violated"
    assert "connections.max.idle.ms=540000" in configs(run)
    assert run.result.accounts[0].steps == ("balancer",)
    assert run.result.accounts[0].unexplained_s < 0.1


@pytest.mark.thorough
@pytest.mark.parametrize("change", ["clients/shop/rate=1/s", "clients/shop/config/connections.max.idle.ms=5000"])
def test_client_that_avoids_idle_connections_passes(change: str) -> None:
    run = run_with(change)
    assert run.result.verdict == "as-expected", run.result.checks
    assert not events(run, SilentConnectionUsed)


@pytest.mark.thorough
def test_unused_silent_connection_does_not_explain_another_wait() -> None:
    slow = "{id: slow, at: 10s, slow: shop -> b1, latency: 2s, for: 2s}"
    run = run_with(
        "clients/shop/rate=1/s", f"steps=[{{id: balancer, at: 1s, blackhole: shop -> b1, idle: 6s}}, {slow}]"
    )
    assert events(run, ConnectionSilenced), "the bootstrap connection is idle"
    assert run.result.accounts[0].steps == ("slow",)


@pytest.mark.thorough
def test_run_that_ends_before_the_next_send_still_tries_the_silent_connection() -> None:
    run = run_with("clients/shop/starts=2s", "duration=10s")
    assert outcome(run) == "violated"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("change", "miss"),
    [
        ("steps/balancer/for=5s", "balancer lasted 5.0s, less than its idle of 6.0s"),
        ("steps/balancer/blackhole=clients - shop -> brokers", "balancer hit nothing (clients seen: shop)"),
    ],
)
def test_fault_that_is_too_short_or_covers_no_connection_is_inconclusive(change: str, miss: str) -> None:
    run = run_with(change)
    assert run.result.verdict == "inconclusive"
    assert [*map(describe_miss, Steps.of(run.trace).misses().values())] == [miss]


@pytest.mark.thorough
def test_response_that_takes_longer_than_idle_does_not_name_the_config() -> None:
    fetch = "fetch.min.bytes: 1000000, fetch.max.wait.ms: 8000, request.timeout.ms: 10000, auto.offset.reset: earliest"
    run = run_with("clients/shop/rate=1/s", f"clients/reader={{consume: orders, config: {{{fetch}}}}}")
    assert not events(run, SilentConnectionUsed)[0].event.is_request
    links = [link for account in run.result.accounts for link in account.links]
    assert {link.configs for link in links if link.kind == "response-on-silent-connection"} == {()}


def test_idle_of_zero_is_rejected() -> None:
    with pytest.raises(ScenarioError, match="idle must be longer than 0s"):
        make_plan(read_document(BALANCER), None, ("steps/balancer/idle=0s",))


def test_idle_between_nodes_is_rejected_before_the_run() -> None:
    with pytest.raises(ScenarioError, match="idle applies to client connections only"):
        make_plan(read_document(BALANCER), None, ("steps/balancer/blackhole=brokers -> controllers",))


def test_idle_between_nodes_is_rejected() -> None:
    fault = ResolvedFault("blackhole", ("b1",), ("b2",), settings={"idle": 1_000_000})
    with pytest.raises(LabError, match="idle applies to the connections of clients"):
        RuleBuilder(numbered_cluster(3, 1), {}).build("firewall", fault)
