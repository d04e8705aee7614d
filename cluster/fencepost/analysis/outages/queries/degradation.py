"""Each client's peak latency or lag, before the first fault and since."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from fencepost.analysis.outages.delay import Delay
from fencepost.analysis.outages.outage import ClientService, Outage
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.queries.explanation import Explanation
from fencepost.analysis.outages.thresholds import DEGRADED_FACTOR, DEGRADED_LATENCY_US, OUTAGE_US, STARTUP_US
from fencepost.analysis.outages.tracking.producers import ProducerWaits
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.outages.wait_times import Window

_SAMPLES = 100
"""Lag is sampled this often in a run, and at the end of each outage."""


class _LagSample(NamedTuple):
    records: int
    time_us: int


def client_services(
    explanation: Explanation, outages: Sequence[Outage], delays: Sequence[Delay]
) -> Iterator[ClientService]:
    """Yield the peak latency of each producer that reports its sends, and the peak lag of each group or consumer.

    If several instances share a name, the one with the highest peak is reported. Producers of a single `produce` step,
    and those without a measured latency, are left out.
    """
    tracker = explanation.tracker
    since_fault = Window(since_us=tracker.first_fault_us or 0)
    services = [
        _latency(explanation, producer, slowest)
        for producer in tracker.sends.producers.values()
        if producer.reports_its_sends and producer.name not in tracker.one_time_producers
        if (slowest := producer.slowest(since_fault))
    ]
    services += [_lag(explanation, reader) for reader in tracker.reads.readers() if reader.positions]

    # A client is unaffected only if none of its records was late, it had no outage, and no broker rejected it.
    without_delay = {(delay.kind, delay.name) for delay in delays if _was_prompt(delay)}
    without_delay_or_outage = without_delay - {(outage.kind, outage.name) for outage in outages}
    rejected = explanation.rejected_clients()
    rejected |= {reader.name for reader in tracker.reads.readers() if not rejected.isdisjoint(reader.names)}
    worst: dict[tuple[str, str], ClientService] = {}
    for service in services:
        subject: tuple[str, str] = service.kind, service.name
        worst[subject] = max(worst.get(subject, service), service, key=lambda instance: instance.peak)
    for subject, service in worst.items():
        yield replace(service, is_affected=subject not in without_delay_or_outage or service.name in rejected)


def _was_prompt(delay: Delay) -> bool:
    """Whether a client's own times were measured, and no record of it was late, failed or is still pending."""
    is_measured = delay.longest_s is not None and delay.source != "brokers"
    return is_measured and not (delay.unusual_s or delay.failed or delay.pending)


def _latency(explanation: Explanation, producer: ProducerWaits, slowest: Period) -> ClientService:
    """Return a producer's peak latency. It is degraded if that is well above the peak before the first fault.

    If nothing was measured before that fault, a latency as long as an outage counts as degraded.
    """
    service = ClientService("producer", producer.name, "latency", "ms", None, slowest.length_us / 1000)
    degraded_from_us = producer.shortest_outage_us
    if before := producer.slowest(Window(until_us=explanation.tracker.first_fault_us or 0)):
        service = replace(service, before=before.length_us / 1000)
        degraded_from_us = max(DEGRADED_FACTOR * before.length_us, DEGRADED_LATENCY_US)
    if slowest.length_us < degraded_from_us:
        return service
    return replace(service, is_degraded=True, events=explanation.step_events(slowest))


def _lag(explanation: Explanation, reader: Reader) -> ClientService:
    """Return the peak lag of a group or consumer, before the first fault and since.

    It is degraded if the lag has multiplied, and some of its records had waited as long as an outage. In a run without
    faults, a peak during its start does not count. If it had no lag before the fault, the first sample is compared
    instead.
    """
    fault_us = explanation.tracker.first_fault_us
    end_us = explanation.tracker.observed_until_us(reader, explanation.now_us)
    samples = _lag_samples(explanation.tracker, reader, end_us, explanation.now_us)
    before_fault = (sample.records for sample in samples if fault_us is not None and sample.time_us < fault_us)
    peak_before = max(before_fault, default=None)
    peak = max((sample for sample in samples if sample.time_us >= (fault_us or 0)), default=_LagSample(0, end_us))
    service = ClientService(reader.kind, reader.name, "lag", "records", peak_before, peak.records)

    # A record is old if it has waited as long as an outage, beyond the delay that the client's own settings cause.
    old_after_us = OUTAGE_US + max(reader.read_delays_us)
    had_old_records = any(reader.lag(key, peak.time_us, age_us=old_after_us) for key in reader.positions)
    may_be_startup = not reader.was_running and fault_us is None and peak.time_us <= reader.began_us + STARTUP_US
    has_multiplied = peak.records >= DEGRADED_FACTOR * (peak_before or samples[0].records)
    if not had_old_records or may_be_startup or not has_multiplied:
        return service
    events = explanation.step_events(Period(peak.time_us - old_after_us, peak.time_us))
    return replace(service, is_degraded=True, events=events)


def _lag_samples(tracker: OutageTracker, reader: Reader, end_us: int, now_us: int) -> list[_LagSample]:
    """Return the total lag of a group or consumer at regular times, and where it peaks: when work resumes.

    The lag that builds up while it first joins is normal, so that time is not sampled.
    """
    first_moves_us = (position.waits.served_us[0] for position in reader.positions.values() if position.offsets)
    all_moving_us = max(first_moves_us, default=end_us)
    # Sampling begins a second after it has moved in every partition, or when the time for its start is over.
    began_us = min(all_moving_us + OUTAGE_US, reader.began_us + STARTUP_US, end_us)
    if reader.was_running:
        began_us = reader.began_us
    times_us = {began_us + (end_us - began_us) * index // _SAMPLES for index in range(_SAMPLES + 1)}
    for key, position in reader.positions.items():
        for stall in reader.stalls(key, now_us):
            resumed_us = [stall.ended_us, *(work.began_us for work in position.stay_during(stall).other_work)]
            times_us.update(time_us for time_us in resumed_us if time_us >= began_us)
    return [_LagSample(tracker.counted_lag(reader, reader.positions, time_us), time_us) for time_us in sorted(times_us)]
