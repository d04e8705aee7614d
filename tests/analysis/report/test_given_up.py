"""Records without an acknowledgement: the result names the error, and when their client gave up."""

from fencepost.analysis.report import given_up
from fencepost.base.trace.events import RecordAcknowledged, RecordFailed, RecordSent, RecordUnknown, Traced


def test_errors_are_counted_by_client_with_their_times():
    place = ("orders", 0)
    trace = [Traced(second * 1_000_000, "p1", RecordSent(*place, f"p1-{second}")) for second in range(5, 9)]
    trace += [
        Traced(15_000_000, "p1", RecordUnknown(*place, "p1-5", "KafkaTimeoutError")),
        Traced(16_000_000, "p1", RecordUnknown(*place, "p1-6", "KafkaTimeoutError")),
        Traced(16_500_000, "p1", RecordFailed(*place, "p1-7", "MessageSizeTooLargeError")),
        Traced(17_000_000, "p1", RecordAcknowledged(*place, "p1-8", 0)),
    ]
    assert [one.sentence for one in given_up(trace, 5_000_000)] == [
        "p1: 2 unknown, KafkaTimeoutError: gave up 10.0 s after they were sent, from 10.0s to 11.0s",
        "p1: 1 failed, MessageSizeTooLargeError: gave up 9.5 s after it was sent, at 11.5s",
    ]
