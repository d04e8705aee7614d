"""Each adapter turns the events of its source into the same sends."""

from types import SimpleNamespace

import pytest

from fencepost.analysis.clients import client_values
from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.outages.queries.delays import delays_of
from fencepost.analysis.outages.queries.limits import longest_delay, longest_outage
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.base.trace import histories
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import PhaseBegan, RecordAcknowledged, RecordSent, RecordUnknown, Traced

SECOND = 1_000_000


def followed(*events, keeps_details=True):
    """Apply events, each given as seconds, node and event."""
    model, ended = TraceModel(ClusterState(), keeps_details=keeps_details), []
    tracker = OutageTracker(model) if keeps_details else None
    model.ledger.clients.on.ended.append(ended.append)
    for at_s, node, event in ((0, "lab", PhaseBegan("faults")), *events):
        model.apply(Traced(round(at_s * SECOND), node, event))
    return SimpleNamespace(state=model.state, clients=model.ledger.clients, tracker=tracker, ended=ended)


def opened(**fields):
    return 0, "shop#1", histories.ClientOpened("producer", "shop", **fields)


RESPONSE = 3, "b1", ProduceCompleted("shop", "orders", 0, 5, 1, 0, -1, latency_us=2 * SECOND)
SOURCES = {
    "workload": [
        (1, "shop", RecordSent("orders", 0, "v")),
        RESPONSE,
        (3, "shop", RecordAcknowledged("orders", 0, "v", 5)),
    ],
    "history": [
        opened(),
        (1, "shop#1", histories.SendCalled(0, "orders")),
        RESPONSE,
        (3, "shop#1", histories.SendEnded(0, "acknowledged", 0, 5)),
    ],
    "brokers": [RESPONSE],
}


@pytest.mark.parametrize("source", SOURCES)
def test_send_is_reported_once_by_the_best_source(source):
    (send,) = followed(*SOURCES[source]).ended
    assert (send.producer.source, send.producer.subject, str(send.partition)) == (source, "shop", "orders-0")
    assert (send.called_us, send.ended_us, send.outcome, send.offset) == (SECOND, 3 * SECOND, "acknowledged", 5)


@pytest.mark.parametrize("source", SOURCES)
def test_supervisor_keeps_no_finished_send(source):
    failure = (4, "p", RecordSent("orders", 0, "w")), (5, "p", RecordUnknown("orders", 0, "w", "Timeout"))
    clients = followed(*SOURCES[source], *failure, keeps_details=False).clients
    assert not (clients.failures or clients.histories.sends or any(client.pending for client in clients.named("shop")))


def test_limit_on_brokers_times_alone_is_inconclusive():
    longest = longest_delay(followed(RESPONSE).tracker, "client", "shop", 3 * SECOND)
    assert longest.length_us == 2 * SECOND and "history" in longest.uncertainty


@pytest.mark.parametrize(("error", "failed"), [("killed", 0), ("cancelled", 0), ("TimeoutException", 1)])
def test_end_of_a_run_is_no_failed_send(error, failed):
    events = (1, "shop", RecordSent("orders", 0, "v")), (2, "lab", PhaseBegan("heal"))
    (shop,) = delays_of(followed(*events, (4, "shop", RecordUnknown("orders", 0, "v", error))).tracker, 9 * SECOND)
    assert (shop.longest_s, shop.failed, shop.pending) == (3, failed, 1 - failed)


def test_send_that_is_repeated_after_a_full_queue_is_one_send_from_its_first_call():
    run = followed(
        opened(),
        (1, "shop#1", histories.SendCalled(0, "orders")),
        (1, "shop#1", histories.SendEnded(0, "failed", error="BufferError")),
        (2, "shop#1", histories.SendRepeated(0)),
        (2, "shop#1", histories.SendCalled(1, "orders")),
        (3, "shop#1", histories.SendEnded(1, "acknowledged", 0, 5)),
    )
    (shop,) = delays_of(run.tracker, 3 * SECOND)
    assert (shop.records, shop.failed, shop.longest_s, client_values.count(run.state, "shop", "failed")) == (1, 0, 2, 0)


@pytest.mark.parametrize("longest", [longest_delay, longest_outage])
def test_producer_that_was_not_polled_has_waited_at_least_until_its_last_poll(longest):
    run = followed(
        opened(defers_reports=True),
        (1, "shop#1", histories.SendCalled(0, "orders")),
        (3, "shop#1", histories.ReportsServed()),
        (9, "shop#1", histories.SendEnded(0, "acknowledged", 0, 5)),
    )
    found = longest(run.tracker, "client", "shop", 9 * SECOND)
    assert (found.length_us, found.worst_us) == (2 * SECOND, 8 * SECOND) and "flush()" in found.uncertainty


def test_instance_that_replaces_a_failing_one_continues_its_outage():
    events = [
        event
        for number in range(4)
        for event in (
            (number, f"shop#{number}", histories.ClientOpened("producer", "shop")),
            (number, f"shop#{number}", histories.SendCalled(0, "orders", 0)),
            (number + 0.6, f"shop#{number}", histories.SendEnded(0, "unknown" if number < 3 else "acknowledged", 0, 5)),
        )
    ]
    assert longest_outage(followed(*events).tracker, "client", "shop", 9 * SECOND)[:2] == (3_600_000, "")
