"""A meter's rate covers exactly its window."""

from __future__ import annotations

from fencepost.analysis.cluster.meters import RATE_WINDOW_US, Meter


def test_rate_counts_the_marks_in_its_window_before_and_after_old_ones_are_dropped() -> None:
    meter, marks = Meter(), []
    for amount, now_us in enumerate(range(0, 6 * RATE_WINDOW_US, RATE_WINDOW_US // 4), start=1):
        meter.mark(now_us, amount)
        marks.append((now_us, amount))
        for at_us in (now_us, now_us + RATE_WINDOW_US - 1, now_us + RATE_WINDOW_US):
            recent = sum(count for time_us, count in marks if time_us > at_us - RATE_WINDOW_US)
            assert meter.rate(at_us) == recent * 1_000_000 / RATE_WINDOW_US
