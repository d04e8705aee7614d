"""A supervisor's memory does not grow with the number of client IDs, and a count is either right or unknown."""

import asyncio
import pickle

import pytest
from tests.analysis.outcomes.traced_partition import BEGUN, append, commit

from fencepost.analysis.clients import client_values
from fencepost.base.trace import clients, groups
from fencepost.base.trace.events import Traced
from fencepost.lab import LAB
from fencepost.lab.spec import BrokerSpec, ClusterSpec
from fencepost.lab.supervisor import trace_log
from fencepost.lab.supervisor.trace_log import MARK, TraceLog

HOUR_US = 3600 * 1_000_000


class Jobs:
    """Short-lived clients that write and read one record each, an hour apart."""

    def __init__(self, directory):
        spec = ClusterSpec(brokers=tuple(map(BrokerSpec, ("b1", "b2", "b3"))), controllers=("c1",))
        self.log, self.number = TraceLog(spec, directory, 1 << 30), 0
        self.emit(*BEGUN)

    def emit(self, *events):
        async def add():
            for node, event in events:
                self.log.on_event(Traced(self.number * HOUR_US, node, event))
            self.log.begin_segment()

        asyncio.run(add())

    def run(self, *names, disconnects=True):
        for name in names:
            number = self.number
            batch = name, "orders", 0, number, 1, 0, -1, number + 1
            self.number += 1
            self.emit(
                ("b1", clients.ClientConnected(name, number, "host")),
                append("b1", "leader", number, number),
                ("b1", clients.ProduceAppended(*batch, connection=number)),
                commit("b1", number + 1),
                ("b1", clients.ProduceCompleted(*batch, connection=number)),
                ("b1", groups.JoinRequested("billing", name, 1, 1)),
                ("b1", clients.OffsetListed(name, "orders", 0, -2, 0, number)),
                ("b1", clients.RecordsFetched(name, "orders", 0, number, number, 1, 0, number + 1, number + 1)),
                *([("b1", clients.ClientDisconnected(name, number))] if disconnects else []),
            )

    def acked(self, name):
        return client_values.count(self.log.state, name, "acked")


@pytest.fixture
def jobs(tmp_path, monkeypatch):
    monkeypatch.setattr(trace_log, "IDLE_CLIENT_IDS_MAX", 2)
    return Jobs(tmp_path)


@pytest.mark.thorough
def test_state_and_snapshot_do_not_grow_and_totals_stay_exact(jobs):
    sizes = []
    for first in (10, 30):
        jobs.run(*(f"job-{number}" for number in range(first, first + 20)))
        sizes.append((len(pickle.dumps(jobs.log.state.observed)), len(jobs.log.snapshot())))
    assert sizes[0] == sizes[1]
    totals = client_values.result_totals(jobs.log.state)
    assert totals == {"sent": 40, "acked": 40, "failed": 0, "unknown": 0, "consumed": 40}


def test_count_that_may_lack_an_evicted_client_id_is_unknown_until_the_next_mark(jobs):
    jobs.run("steady", disconnects=False)
    jobs.run("nightly", "a", "b")
    assert (jobs.acked("nightly"), jobs.acked("host")) == (1, 4)
    jobs.run("c", "d", "nightly")
    assert [jobs.acked(name) for name in ("steady", "nightly", "host")] == [1, None, None]
    assert client_values.errors(jobs.log.state, "nightly", ()) is None
    jobs.emit((LAB, MARK))
    jobs.run("nightly", "e")  # these evict only client IDs of the earlier test
    assert [jobs.acked(name) for name in ("nightly", "e", "host")] == [1, 1, 2]
    assert client_values.total(jobs.log.state, "acked") == 2
