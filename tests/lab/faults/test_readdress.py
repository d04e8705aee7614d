"""The readdress fault restarts a broker at a new address."""

import pytest

from fault_scripts import more_acks
from fencepost.analysis.report import terminal_text
from fencepost.base.trace.clients import ClientConnected
from fencepost.lab.errors import LabError
from fencepost.scenario import ScenarioError, read_document, run_story


def run(backend, target, *, is_stable=False):
    text = f"""
        lab: v2
        name: moved
        duration: 60s
        cluster:
          controllers: 1
          profile: fast
          config: {{broker.session.timeout.ms: 3000}} # a busy machine must not fence b1 again
          network: {{stable-bootstrap: {is_stable}}}
          topics: {{orders: {{replicas: [[b1, b2, b3]]}}}}
        clients: {{p1: {{produce: orders, rate: 10/s}}}}
        expect: [{{id: back, finally: leader(orders-0) == b1}}, {{id: durable, finally: no-lost-acks}}]
        """

    async def story(lab):
        await more_acks(lab, 1)
        await lab.do("readdress", target, for_="200ms")
        assert await lab.wait("leader(orders-0) != b1")
        assert await lab.wait("isr(orders-0).size == 3")
        await lab.do("elect", {"preferred": "orders-0"})
        assert await lab.wait("leader(orders-0) == b1")
        await more_acks(lab, 10)

    return run_story(read_document(text), story, on=backend)


@pytest.mark.thorough
@pytest.mark.extended_except("sim|local-True")
@pytest.mark.parametrize("is_stable", [False, True])
@pytest.mark.parametrize("backend", ["sim", pytest.param("local", marks=pytest.mark.live)])
def test_clients_learn_the_new_address_from_the_other_brokers(backend, is_stable):
    finished = run(backend, "b1", is_stable=is_stable)
    assert finished.result.verdict == "as-expected", terminal_text(finished.result)
    connections = [one for one in finished.trace if one.node == "b1" and isinstance(one.event, ClientConnected)]
    assert len({one.event.port for one in connections}) > 1


def test_controller_cannot_be_readdressed():
    with pytest.raises(LabError, match="c1 is not a broker"):
        run("sim", "c1")


def test_client_cannot_be_readdressed():
    with pytest.raises(ScenarioError, match="p1 is a client; readdress applies to nodes"):
        run("sim", "p1")
