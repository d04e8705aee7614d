"""Selecting events by kind gives the same result with and without the index."""

import dataclasses
import pickle

import pytest

from fencepost.base.trace import selection
from fencepost.base.trace.events import PhaseBegan, RecordSent, StepEnded, Traced
from fencepost.base.trace.packed import PackedEvents, _events_of
from fencepost.base.trace.selection import Trace, select, select_since

EVENTS = [Traced(at, "p1", RecordSent("t", 0, f"v{at}") if at % 3 else PhaseBegan("faults")) for at in range(10)]


@pytest.mark.parametrize(("block_size", "plain_blocks"), [(100, 1), (3, 100), (3, 1), (1, 0)])
def test_a_growing_trace_reads_like_a_list(monkeypatch, block_size, plain_blocks):
    monkeypatch.setattr(selection, "_BLOCK_SIZE", block_size)
    monkeypatch.setattr(selection, "_PLAIN_BLOCKS_MAX", plain_blocks)
    trace = Trace()
    for traced in EVENTS:
        trace.append(traced)
        assert trace[-1] == traced and trace == EVENTS[: traced.time_us + 1]
        for kinds in ((), (StepEnded,), (RecordSent,), (PhaseBegan,), (RecordSent, PhaseBegan)):
            expected = [one for one in trace if isinstance(one.event, kinds)]
            assert list(select(trace, *kinds)) == list(select(iter(trace), *kinds)) == expected
            later = [one for one in expected if one.time_us >= 5]
            assert list(select_since(trace, 5, kinds)) == list(select_since(iter(trace), 5, kinds)) == later
    assert trace[2:9:2] == EVENTS[2:9:2] and list(reversed(trace)) == EVENTS[::-1]
    with pytest.raises(IndexError):
        trace[len(EVENTS)]
    assert list(select(pickle.loads(pickle.dumps(trace)), PhaseBegan)) == EVENTS[::3]


@pytest.mark.parametrize("page_size", [1, 4, 100])
def test_packed_events_read_like_a_list_that_is_sorted_by_time(monkeypatch, page_size):
    monkeypatch.setattr("fencepost.base.trace.packed._PAGE_SIZE", page_size)
    tied = Traced(4, "p2", RecordSent("t", 1, "tied", headers=("a", "b")))
    packed = PackedEvents.of([*reversed(EVENTS), tied])
    expected = [*EVENTS[:5], tied, *EVENTS[5:]]
    assert list(packed) == expected and list(reversed(packed)) == expected[::-1]
    assert (packed[5], packed[-1]) == (tied, EVENTS[-1])
    assert list(packed[2:7][1:]) == expected[3:7] and not packed[7:2]
    assert list(packed.subset([0, 5])) == [EVENTS[0], tied]
    assert list(packed[4:7].nodes()) == ["p1", "p2", "p1"] and not PackedEvents.of([])
    assert [packed.count_by(time_us) for time_us in (-1, 3, 4)] == [0, 4, 6] and packed[2:].count_by(4) == 4


def test_events_work_with_the_dataclass_functions():
    moved = dataclasses.replace(EVENTS[0], time_us=7)
    assert dataclasses.asdict(moved) == {"time_us": 7, "node": "p1", "event": {"phase": "faults"}}


def test_reading_one_group_of_a_split_unpacks_only_its_own_pages(monkeypatch):
    monkeypatch.setattr("fencepost.base.trace.packed._PAGE_SIZE", 4)
    sends = [Traced(at, f"p{at % 2}", RecordSent("t", at % 5, f"v{at}")) for at in range(41)]
    groups = PackedEvents.of(sends).split(lambda send: send.event.partition)
    assert {key: list(own) for key, own in groups.items()} == {key: sends[key::5] for key in range(5)}
    assert groups[1].count_by(11) == 3
    _events_of.cache_clear()
    list(groups[1])
    assert _events_of.cache_info().misses == 2
