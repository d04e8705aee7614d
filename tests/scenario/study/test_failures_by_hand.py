"""The table of the standard failures is no better than the same faults written by hand."""

import pytest
from tests.scenario.study.failures_by_hand import compare, design, faults

from fencepost.scenario.language.keys.failures import KINDS


def test_reference_has_every_kind_of_all():
    assert list(faults(design(1))) == [name for name, kind in KINDS.items() if kind.is_in_all]


@pytest.mark.thorough
def test_small_design_has_no_miss():
    assert compare(design(4), "consumer-crash", moments=1).misses == []
