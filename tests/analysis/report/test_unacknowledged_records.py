"""Records without an acknowledgement: the result names the error, and when their client gave up."""

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.report import given_up
from fencepost.base.trace.events import PhaseBegan, RecordAcknowledged, RecordFailed, RecordSent, RecordUnknown, Traced


def failures_in(trace):
    clients = Clients()
    clients.follow(trace)
    return clients.failures


def test_errors_are_counted_by_client_with_their_times():
    place = ("orders", 0)
    trace = [Traced(second * 1_000_000, "p1", RecordSent(*place, f"p1-{second}")) for second in range(5, 9)]
    trace += [
        Traced(15_000_000, "p1", RecordUnknown(*place, "p1-5", "KafkaTimeoutError")),
        Traced(16_000_000, "p1", RecordUnknown(*place, "p1-6", "KafkaTimeoutError")),
        Traced(16_500_000, "p1", RecordFailed(*place, "p1-7", "MessageSizeTooLargeError")),
        Traced(17_000_000, "p1", RecordAcknowledged(*place, "p1-8", 0)),
    ]
    assert [one.sentence for one in given_up(failures_in(trace), 5_000_000)] == [
        "p1: 2 unknown, KafkaTimeoutError: gave up 10.0 s after they were sent, from 10.0s to 11.0s",
        "p1: 1 failed, MessageSizeTooLargeError: got the error 9.5 s after it was sent, at 11.5s",
    ]


def test_records_in_flight_at_client_exit_are_not_reported_as_timeouts():
    trace = [
        Traced(2_000_000, "p1", RecordUnknown("orders", 0, "p1-1", "killed")),
        Traced(5_000_000, "lab", PhaseBegan("heal")),
        *(Traced(9_000_000, "p1", RecordUnknown("orders", 0, value, "killed")) for value in ("p1-2", "p1-3")),
    ]
    assert [one.sentence for one in given_up(failures_in(trace), 0)] == [
        "p1: 1 unknown: still waiting for a response when it was killed at 2.0s",
        "p1: 2 unknown: still waiting for a response when the run ended at 9.0s",
    ]


def test_different_waits_are_stated_as_a_range():
    trace = [Traced(0, "p1", RecordSent("orders", 0, value)) for value in ("a", "b", "c")]
    ends = {"a": 1_000_000, "b": 5_000_000, "c": 9_000_000}
    trace += [Traced(time_us, "p1", RecordUnknown("orders", 0, value, "Timeout")) for value, time_us in ends.items()]
    (records,) = given_up(failures_in(trace), 0)
    assert records.sentence == "p1: 3 unknown, Timeout: gave up 1.0 to 9.0 s after they were sent, from 1.0s to 9.0s"
    assert records.waited_s == 5.0
