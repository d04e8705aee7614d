"""Kafka messages are named correctly wherever the network splits them."""

from fencepost.scenario import make_plan, read_document, run_in_simulation

SCENARIO = """
lab: v1
name: split
duration: 2s
cluster: {profile: fast, brokers: 1, controllers: 1, topics: {t: {partitions: 1, replication-factor: 1}}}
clients: {p1: {produce: t, rate: 50/s}}
"""


def test_a_message_that_is_split_inside_its_header_is_traced_once(monkeypatch):
    monkeypatch.setattr("fencepost.runtime.sim.tcp.SPLIT_ONE_IN", 1)
    messages = []
    run = run_in_simulation(make_plan(read_document(SCENARIO)), 1, "", on_message=messages.append)
    produces = [one for one in messages if one.event.kind == "MessageArrived" and one.event.api == "Produce"]
    seen = [(one.event.source, one.event.is_reply) for one in produces if "p1" in (one.node, one.event.source)]
    assert run.result.acked >= 90
    assert seen == [("p1", False), ("b1", True)] * run.result.acked
