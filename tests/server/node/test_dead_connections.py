"""Nodes replace a connection on which a request timed out, and a link that is only slow causes no failover."""

from __future__ import annotations

from typing import Any

import pytest

from fault_scripts import assert_recovered, events, run_fault_script
from fencepost.base.trace.events import ControllerActivated
from fencepost.scenario import Lab, Run, run_story
from fencepost.server.node.peers.link import Lease

BACKENDS = ["sim", pytest.param("local", marks=[pytest.mark.live, pytest.mark.thorough])]
ORDERS = {"replicas": [["b1", "b2", "b3"]], "config": {"min.insync.replicas": 2}}
PATIENT_VOTERS = {"controller.quorum.fetch.timeout.ms": 10000, "controller.quorum.election.timeout.ms": 5000}


def run(story: Any, clients: Any = None, config: Any = None, controllers: int = 3) -> Run:
    """Run a story with Kafka's timeouts."""
    cluster = {"controllers": controllers, "config": config or {}, "topics": {"orders": ORDERS}}
    clients = clients or {"p1": {"produce": "orders", "rate": "1/s"}}
    document = {"lab": "v2", "name": "links", "duration": "200s", "cluster": cluster, "clients": clients}
    finished = run_story(document, story, seed=1)
    assert_recovered(finished)
    return finished


@pytest.mark.thorough
@pytest.mark.extended_except("silent|sim")
@pytest.mark.parametrize("on", BACKENDS)
@pytest.mark.parametrize("ending", ["reset", "silent"])
def test_cluster_recovers_while_all_its_connections_are_silent(on: str, ending: str) -> None:
    async def story(lab: Lab) -> None:
        assert await lab.wait("acked(p1) > 1")
        async with lab.fault("blackhole", "nodes -> nodes", ending=ending):
            await lab.sleep("500ms")
        async with lab.fault("blackhole", "nodes -> nodes", ending=ending) as silent:
            async with lab.fault("kill", "b1"):
                assert await lab.wait("isr(orders-0).size == 2", timeout="60s")
            assert await lab.wait("isr(orders-0).size == 3", timeout="60s")
        assert silent.hits

    assert_recovered(run_fault_script(story, on=on, controllers="3", clients="{p1: {produce: orders, rate: 5/s}}"))


@pytest.mark.thorough
@pytest.mark.parametrize(("ending", "recovers_at_heal"), [("reset", True), ("silent", False)])
def test_follower_waits_for_request_timeout_unless_connection_is_reset(ending: str, recovers_at_heal: bool) -> None:
    async def story(lab: Lab) -> None:
        assert await lab.wait("acked(p1) == 2")
        await lab.do("blackhole", "b1 -> b2", ending=ending, for_="5s")
        assert not await lab.wait("acked(p1) > 2", timeout="5s")
        assert await lab.wait("acked(p1) > 2", timeout="20s") == recovers_at_heal
        assert await lab.wait("acked(p1) > 2", timeout="7s")

    run(story, controllers=1)


@pytest.mark.thorough
def test_safeguards_replace_the_silent_connection_of_a_follower() -> None:
    async def story(lab: Lab) -> None:
        assert await lab.wait("acked(p1) == 2")
        await lab.do("blackhole", "nodes -> nodes", ending="silent")
        assert await lab.wait("acked(p1) > 3", timeout="7s")

    run(story, config={"fencepost.safeguards.enable": True}, controllers=1)


@pytest.mark.thorough
@pytest.mark.parametrize("link", ["b2 -> rest", "p1, b1 -> b2"])
def test_blackhole_that_includes_a_client_spares_connections_between_nodes(link: str) -> None:
    async def story(lab: Lab) -> None:
        assert await lab.wait("acked(p1) == 2")
        await lab.do("blackhole", link, optional=True)
        assert await lab.wait("acked(p1) > 3", timeout="5s")

    run(story, controllers=1)


@pytest.mark.thorough
def test_broker_replaces_silent_connection_before_its_session_expires() -> None:
    async def story(lab: Lab) -> None:
        await lab.do("blackhole", "b1 -> controllers")
        assert not await lab.wait("isr(orders-0).size < 3", timeout="15s")

    run(story, controllers=1)


def test_first_forwarded_request_opens_a_connection_of_its_own() -> None:
    async def story(lab: Lab) -> None:
        await lab.do("blackhole", "brokers -> controllers")
        await lab.do("reassign", {"partition": "orders-0", "to": ["b1", "b2"]})
        assert lab.now_us() < 1e6

    run(story, controllers=1)


@pytest.mark.thorough
@pytest.mark.extended_except("transactions")
@pytest.mark.parametrize(
    "clients",
    [
        {
            "p1": {"produce": "orders", "rate": "2/s", "transactional-id": "t", "transaction": "1s"},
            "r1": {"consume": "orders"},
        },
        {"p1": {"produce": "orders", "rate": "2/s"}, "r1": {"consume": "orders", "share-group": "g"}},
    ],
    ids=["transactions", "share-state"],
)
def test_coordinators_replace_silent_connections(clients: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    replaced = set()
    retire = Lease.retire

    def recording_retire(lease: Lease) -> None:
        replaced.update(stub.__name__ for stub in lease._connection.stubs)
        retire(lease)

    async def story(lab: Lab) -> None:
        assert await lab.wait("consumed(r1) > 20")
        await lab.do("blackhole", "brokers -> brokers", ending="silent")
        assert await lab.wait("consumed(r1) > 150", timeout="150s")

    monkeypatch.setattr(Lease, "retire", recording_retire)
    run(story, clients, controllers=1)
    assert replaced & {"TransactionsStub", "ShareStatesStub"}


@pytest.mark.thorough
def test_voter_that_only_responds_replaces_its_connection_without_an_election() -> None:
    async def story(lab: Lab) -> None:
        await lab.do("blackhole", "controllers -> controllers")
        await lab.sleep("20s")
        await lab.kill("b1")
        assert await lab.wait("leader(orders-0) == b2", timeout="12s")

    finished = run(story, config=PATIENT_VOTERS)
    assert len(events(finished, ControllerActivated)) == 1
    assert any("between controllers fall silent" in note for note in finished.result.warnings)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("latency", "timeout_ms", "fails_over"), [("900ms", 2000, True), ("1100ms", 2000, False), ("1800ms", 10000, True)]
)
def test_quorum_needs_round_trip_within_request_timeout(latency: str, timeout_ms: int, fails_over: bool) -> None:
    async def story(lab: Lab) -> None:
        await lab.do("slow", "controllers -> controllers", latency=latency)
        await lab.kill("b1")
        assert await lab.wait("leader(orders-0) == b2", timeout="30s") == fails_over

    run(story, config={**PATIENT_VOTERS, "controller.quorum.request.timeout.ms": timeout_ms})


@pytest.mark.thorough
@pytest.mark.parametrize(("latency", "keeps_quorum"), [("850ms", True), ("950ms", True), ("1100ms", False)])
def test_quorum_needs_round_trip_within_fetch_timeout(latency: str, keeps_quorum: bool) -> None:
    async def story(lab: Lab) -> None:
        await lab.do("slow", "controllers -> controllers", latency=latency)
        assert await lab.wait("active-controller == none", timeout="20s") != keeps_quorum

    run(story, config={"controller.quorum.request.timeout.ms": 10000})


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("verb", "target", "options", "config"),
    [
        ("slow", "nodes -> nodes", {"latency": "700ms"}, {}),
        ("slow", "b1 -> controllers", {"latency": "1800ms"}, {}),
        ("slow", "b1 -> controllers", {"latency": "1500ms"}, {"controller.quorum.request.timeout.ms": 1000}),
        ("hold", "controllers -> b1", {"apis": ["FollowMetadata"]}, {}),
        ("pause", "b1", {"for_": "6s"}, {}),
        ("pause", "c3", {"for_": "15s"}, {}),
        ("pause", "active-controller", {"for_": "1s"}, {}),
    ],
)
def test_delay_within_kafkas_timeouts_causes_no_failover(verb: str, target: str, options: Any, config: Any) -> None:
    async def story(lab: Lab) -> None:
        await lab.do(verb, target, **options)
        assert not await lab.wait("isr(orders-0).size < 3", timeout="40s")

    assert len(events(run(story, config=config), ControllerActivated)) == 1
