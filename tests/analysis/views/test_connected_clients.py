"""The list of a running cluster's clients, from the connections that its brokers report."""

from dataclasses import replace

import pytest

from fencepost.analysis.views.connected_clients import OpenConnection, Origin
from fencepost.analysis.views.frames import Frames

KCAT, OTHER_KCAT = (Origin("rdkafka", "librdkafka 2.0.2", "127.0.0.1", process) for process in (11, 12))
PYTHON = Origin("rdkafka", "confluent-kafka-python 2.6", "127.0.0.1", 13)


class Page:
    """b1 leads orders-0 and coordinates the group, and b2 leads orders-1."""

    def __init__(self):
        self.frames, self.exited = Frames(), set()
        self.state = self.frames.state
        self.state |= {"partitions": ["orders-0", "orders-1"], "groups": ["billing"], "group/billing/coordinator": "b1"}
        self.state |= {"partition/orders-0/leader": "b1", "partition/orders-1/leader": "b2"}

    def assign(self, **owned):
        self.state["group/billing/roster"] = [{"id": member, "client": "rdkafka"} for member in owned]
        self.state["group/billing/owned"] = owned

    def listed(self, at_s, *connections, brokers=("b1", "b2")):
        reports = {broker: [known for known in connections if known.broker == broker] for broker in brokers}
        self.frames.begin(round(at_s * 1e6), "")
        self.frames.connections.update(reports, lambda process: process not in self.exited)
        return [
            " ".join(filter(None, [row["role"], *row["partitions"], row["problem"]])) for row in self.state["connected"]
        ]


@pytest.fixture
def page():
    return Page()


def reader(origin, number, partition=0, broker=None):
    fetched = {f"orders-{partition}": 0}
    return OpenConnection(broker or f"b{partition + 1}", number, origin, fetched=fetched, is_fetching=True)


def writer(origin, number, partition=0, producer_id=-1):
    return OpenConnection(f"b{partition + 1}", number, origin, (f"orders-{partition}",), producer_id)


def heartbeats(origin, number, member):
    return OpenConnection("b1", number, origin, membership=("billing", member))


def test_connections_of_one_process_to_different_brokers_are_one_client(page):
    assert page.listed(0, reader(KCAT, 1, 0), reader(KCAT, 1, 1)) == ["consumer orders-0 orders-1"]
    assert page.listed(1, reader(KCAT, 1, 0), reader(OTHER_KCAT, 2, 1)) == ["consumer orders-0", "consumer orders-1"]


def test_two_connections_to_one_broker_are_two_clients(page):
    assert page.listed(0, writer(PYTHON, 1), writer(PYTHON, 2)) == ["producer orders-0"] * 2


def test_producer_ids_tell_producers_at_different_brokers_apart(page):
    assert len(page.listed(0, writer(PYTHON, 1, 0, producer_id=7), writer(PYTHON, 1, 1, producer_id=8))) == 2


def test_client_that_has_neither_written_nor_read_is_idle(page):
    metadata = [OpenConnection("b1", 2, KCAT), OpenConnection("b1", 3, OTHER_KCAT), OpenConnection("b2", 3, OTHER_KCAT)]
    assert page.listed(0, writer(KCAT, 1), *metadata) == ["idle", "producer orders-0"]
    assert page.listed(1) == []


@pytest.mark.parametrize("origin", [KCAT, PYTHON])
def test_consumer_without_a_group_is_listed_beside_a_member_with_its_id(page, origin):
    page.assign(m1=["orders-0"])
    listed = page.listed(0, reader(origin, 1), heartbeats(PYTHON, 2, "m1"), reader(PYTHON, 3))
    assert listed == ["consumer orders-0", "member orders-0"]


def test_member_that_lost_its_partition_does_not_become_another_consumer(page):
    session, fetching = heartbeats(PYTHON, 1, "m1"), reader(PYTHON, 2)
    page.assign(m1=["orders-0"])
    assert page.listed(0, session, fetching) == ["member orders-0"]
    page.assign(m1=[])
    assert page.listed(1, session, fetching) == ["member"]
    assert page.listed(60, session, replace(fetching, is_fetching=False)) == ["member"]


def test_killed_member_is_disconnected_and_hides_no_other_consumer(page):
    page.assign(m1=["orders-0"])
    page.listed(0, reader(KCAT, 1), heartbeats(PYTHON, 2, "m1"), reader(PYTHON, 3))
    late = Page()
    late.assign(m1=["orders-0"])
    expected = ["consumer orders-0", "member orders-0 disconnected"]
    assert page.listed(1, reader(KCAT, 1)) == late.listed(0, reader(KCAT, 1)) == expected


def test_member_is_not_disconnected_because_its_coordinator_is_down(page):
    page.assign(m1=["orders-1"])
    assert page.listed(0, reader(PYTHON, 1, 1), brokers=["b2"]) == ["member orders-1"]


@pytest.mark.parametrize("coordinator", ["b1", "b2"])
def test_member_that_lost_its_coordinator_is_disconnected_only_when_it_exits(page, coordinator):
    page.assign(m1=[])
    page.listed(0, heartbeats(PYTHON, 1, "m1"))
    page.state["group/billing/coordinator"] = coordinator
    assert page.listed(1, brokers=["b2"]) == ["member"]
    page.exited.add(PYTHON.process)
    assert page.listed(2, brokers=["b2"]) == ["member disconnected"]


def test_member_that_joined_after_a_report_is_disconnected_only_if_the_next_lacks_it(page):
    page.listed(0)
    page.assign(m1=[])
    assert page.listed(1) == ["member"]
    assert page.listed(2) == ["member disconnected"]


def test_member_that_is_shutting_down_does_not_become_a_consumer_without_a_group(page):
    page.assign(m1=["orders-0"])
    page.listed(0, heartbeats(PYTHON, 1, "m1"), reader(PYTHON, 2))
    page.assign()
    assert page.listed(1, reader(PYTHON, 2)) == ["idle"]


def test_evicted_member_does_not_become_a_consumer_without_a_group(page):
    connections = heartbeats(PYTHON, 1, "m1"), replace(reader(PYTHON, 2), is_fetching=False)
    page.assign(m1=["orders-0"])
    assert page.listed(0, *connections) == ["member orders-0"]
    page.assign()
    assert page.listed(45, *connections) == ["idle"]


def test_client_of_a_killed_broker_is_listed_until_it_could_have_moved(page):
    page.listed(0, reader(KCAT, 1), writer(PYTHON, 2))
    page.state["partition/orders-0/leader"] = None
    assert page.listed(9, brokers=["b2"]) == ["consumer orders-0 reconnecting", "producer orders-0 reconnecting"]
    page.state["partition/orders-0/leader"] = "b2"
    moved = reader(KCAT, 1, broker="b2")
    assert page.listed(10, moved, brokers=["b2"]) == ["consumer orders-0", "producer orders-0 reconnecting"]
    assert page.listed(14, moved, brokers=["b2"]) == ["consumer orders-0"]


def test_client_that_exits_while_its_broker_is_down_is_removed(page):
    page.listed(0, reader(KCAT, 1))
    page.exited.add(KCAT.process)
    assert page.listed(1, brokers=["b2"]) == []
