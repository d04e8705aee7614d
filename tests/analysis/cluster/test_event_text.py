"""A step's text lists its targets."""

import pytest

from fencepost.analysis.cluster.event_text import step_text
from fencepost.base.trace.events import StepFired


@pytest.mark.parametrize(
    ("targets", "text"),
    [
        (("",), "kill"),
        (("w-1", "w-2"), "kill w-1, w-2"),
        ((*(f"w-{number}" for number in range(1, 13)), "b1"), "kill w-1 to w-12, b1"),
    ],
    ids=["empty name", "few instances", "many instances"],
)
def test_targets_are_listed_with_ranges_of_instances(targets, text):
    assert step_text(StepFired("crash", "kill", targets)) == text
