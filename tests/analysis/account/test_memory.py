"""An account does not hold a long run's events as objects."""

import tracemalloc

import pytest

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.records import waiting_record
from fencepost.analysis.account.run import Run
from fencepost.base.trace.events import RecordAcknowledged, RecordSent, Traced
from fencepost.base.trace.selection import Trace

RECORDS = 30_000


def sends():
    for number in range(RECORDS):
        yield Traced(1000 * number, "shop", RecordSent("orders", 0, f"shop-{number}"))
        yield Traced(1000 * number + 500, "shop", RecordAcknowledged("orders", 0, f"shop-{number}", number))


@pytest.mark.extended
def test_finding_a_record_keeps_less_than_the_events_of_all_records():
    trace = Trace()
    trace.compress_early()
    trace.extend(sends())
    run = Run(trace, 0)
    tracemalloc.start()
    try:
        record = waiting_record(run, Harm("send-wait", "", "shop", start_s=20, end_s=20.001))
        kept_bytes, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert (record.value, record.offset) == ("shop-20000", 20_000)
    assert kept_bytes < 200 * RECORDS, "the two events of a record take about 500 bytes as objects"
