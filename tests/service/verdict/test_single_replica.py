"""The replication factor explains a stall only if the service uses a partition that has lost its only replica."""

import pytest
from tests.service.service_traces import activity_of, appended

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordsFetched
from fencepost.service.verdict.diagnosis.causes import explain_stall


def fetched(topic):
    return RecordsFetched("app", topic, 0, 0, 0, 1, 0, 1, 1)


@pytest.mark.parametrize(
    ("events", "stranded", "is_cause"),
    [
        pytest.param([fetched("in"), appended(0)], ("out", 0), True, id="written"),
        pytest.param([appended(0)], ("out", 0), True, id="written-without-input"),
        pytest.param([fetched("in"), appended(0)], ("out", 1), True, id="sibling-written"),
        pytest.param([fetched("in")], ("in", 0), True, id="read"),
        pytest.param([fetched("in"), appended(0)], ("other", 0), False, id="unused"),
        pytest.param([appended(0), fetched("in")], ("out", 0), False, id="written-only-at-the-start"),
    ],
)
def test_cause_of_a_stall(events, stranded, is_cause):
    cause = explain_stall(activity_of(events), 0, 100, first_broker_down=False, stranded=[TopicPartition(*stranded)])
    assert cause.code == ("replication-factor" if is_cause else "unknown")
    assert ("cannot see whether it was waiting" in cause.text) == is_cause
