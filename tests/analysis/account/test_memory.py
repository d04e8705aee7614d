"""An account does not hold a long run's events as objects."""

import tracemalloc

import pytest

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.records import waiting_record
from fencepost.analysis.account.run import IndexedRun
from fencepost.base.trace.events import RecordAcknowledged, RecordSent, Traced
from fencepost.base.trace.packed import PackedEvents
from fencepost.base.trace.selection import Trace

RECORDS = 30_000


def sends(count=RECORDS):
    for number in range(count):
        yield Traced(1000 * number, "shop", RecordSent("orders", 0, f"shop-{number}"))
        yield Traced(1000 * number + 500, "shop", RecordAcknowledged("orders", 0, f"shop-{number}", number))


@pytest.mark.extended
def test_finding_a_record_keeps_less_than_the_events_of_all_records():
    trace = Trace()
    trace.compress_early()
    trace.extend(sends())
    run = IndexedRun(trace, 0)
    tracemalloc.start()
    try:
        record = waiting_record(run, Harm("send-wait", "", "shop", start_s=20, end_s=20.001))
        kept_bytes, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert (record.value, record.offset) == ("shop-20000", 20_000)
    assert kept_bytes < 200 * RECORDS, "the two events of a record take about 500 bytes as objects"


@pytest.mark.parametrize(("start_s", "reads_all_sends"), [(0.099, False), (-1, True)])
def test_only_a_wait_without_a_send_at_its_start_unpacks_the_other_sends(monkeypatch, start_s, reads_all_sends):
    unpacked, unpack = [], PackedEvents._unpack
    monkeypatch.setattr(PackedEvents, "_unpack", lambda *args: unpacked.append(unpack(*args)) or unpacked[-1])
    record = waiting_record(IndexedRun(list(sends(100)), 0), Harm("send-wait", "", "shop", start_s=start_s, end_s=0.1))
    assert record.value == ("shop-98" if reads_all_sends else "shop-99")
    assert sum(isinstance(one.event, RecordSent) for one in unpacked) == (100 if reads_all_sends else 3)
