"""Ranges behave as a set of integers."""

from random import Random

from fencepost.analysis.cluster.ranges import Ranges


def members(ranges):
    return [offset for span in ranges for offset in span]


def test_operations_agree_with_python_sets():
    rng = Random(1)
    for _ in range(300):
        one, other = ({rng.randrange(20) for _ in range(rng.randrange(20))} for _ in range(2))
        left, right = Ranges.of(one), Ranges.of(other)
        first, end = rng.randrange(20), rng.randrange(20)
        assert members(left | right) == sorted(one | other)
        assert members(left & right) == sorted(one & other)
        assert members(left - right) == sorted(one - other)
        assert members(left.within(first, end)) == sorted(one & set(range(first, end)))
        assert (len(left), first in left) == (len(one), first in one)
        assert left.next_from(first) == min((offset for offset in one if offset >= first), default=None)
        assert all((left | right) and span for span in left | right), "no range is empty"
