"""A node that reaches another node than it meant to is rejected, and connects again."""

from __future__ import annotations

from typing import Any

import pytest

from fault_scripts import assert_recovered
from fencepost.scenario import Lab, ScenarioError, make_plan, run_story


def scenario(**keys: Any) -> dict[str, Any]:
    cluster = {"controllers": 3, "profile": "fast", "topics": {"orders": {"replicas": [["b1", "b2", "b3"]]}}}
    clients = {"p1": {"produce": "orders", "rate": "5/s"}}
    return {"lab": "v2", "name": "reuse", "duration": "60s", "cluster": cluster, "clients": clients, **keys}


@pytest.mark.thorough
@pytest.mark.parametrize("new_owner", ["c3", "b3"])
def test_voters_and_brokers_find_controllers_whose_addresses_were_reused(new_owner: str) -> None:
    async def story(lab: Lab) -> None:
        for controller in ("c1", "c2"):
            async with lab.fault("readdress", controller, reused_by=new_owner):
                await lab.sleep("3s")
        await lab.do("isolate", "c3")  # the connections to it stay open
        await lab.kill("b1")
        assert await lab.wait("leader(orders-0) == b2", timeout="20s")

    assert_recovered(run_story(scenario(), story, seed=1))


@pytest.mark.thorough
@pytest.mark.extended_except("b2")
@pytest.mark.parametrize("new_owner", ["b2", "c1"])
def test_transaction_coordinator_finds_broker_whose_address_was_reused(new_owner: str) -> None:
    async def story(lab: Lab) -> None:
        assert await lab.wait("consumed(r1) > 10")
        async with lab.fault("hold", "brokers -> b1", apis=["WriteMarkers"]):  # so that a marker is sent again
            await lab.sleep("1s")
            await lab.do("readdress", "b1", reused_by=new_owner, for_="3s")
        await lab.sleep("3s")
        assert await lab.wait("isr(orders-0).size == 3", timeout="10s")
        await lab.do("elect", {"preferred": "orders-0"})
        assert await lab.wait("consumed(r1) > 60", timeout="25s")

    clients = {
        "p1": {"produce": "orders", "rate": "5/s", "transactional-id": "t", "transaction": "200ms"},
        "r1": {"consume": "orders", "config": {"isolation.level": "read_committed"}},
    }
    assert_recovered(run_story(scenario(clients=clients), story, seed=1))


@pytest.mark.parametrize(("new_owner", "error"), [("b9", "is not a node"), ("p1", "is not a node"), ("b1", "is down")])
def test_address_can_be_reused_only_by_another_node(new_owner: str, error: str) -> None:
    with pytest.raises(ScenarioError, match=error):
        make_plan(scenario(steps=[{"id": "move", "at": "1s", "readdress": "b1", "reused-by": new_owner}]))
