"""Each client's peak latency or lag, before the first fault and since."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fencepost.analysis.outages.delay import Delay
from fencepost.analysis.outages.explanation import Explanation
from fencepost.analysis.outages.outage import ClientService, Outage
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.producers import ProducerWaits
from fencepost.analysis.outages.reader import Reader
from fencepost.analysis.outages.thresholds import DEGRADED_FACTOR, DEGRADED_LATENCY_US, OUTAGE_US, STARTUP_US

_SAMPLES = 100
"""Lag is sampled this often in a run, and at the end of each outage."""


def client_services(
    explanation: Explanation, outages: Sequence[Outage], delays: Sequence[Delay]
) -> Iterator[ClientService]:
    """Yield the producers that report their sends, and then the readers. A name stands for its worst instance."""
    tracker = explanation.tracker
    services = [
        _latency(explanation, producer)
        for producer in tracker.sends.producers.values()
        if producer.counts_records and producer.peak_us >= 0 and producer.name not in tracker.one_time_producers
    ]
    services += [_lag(explanation, reader) for reader in tracker.reads.readers() if reader.positions]
    without_delay = {(delay.kind, delay.name) for delay in delays if _was_prompt(delay)}
    prompt = without_delay - {(outage.kind, outage.name) for outage in outages}
    rejected = explanation.rejected_clients()
    rejected |= {reader.name for reader in tracker.reads.readers() if not rejected.isdisjoint(reader.names)}
    worst: dict[tuple[str, str], ClientService] = {}
    for service in services:
        subject: tuple[str, str] = service.kind, service.name
        worst[subject] = max(worst.get(subject, service), service, key=lambda instance: instance.peak)
    for subject, service in worst.items():
        yield replace(service, is_affected=subject not in prompt or service.name in rejected)


def _was_prompt(delay: Delay) -> bool:
    is_measured = delay.longest_s is not None and delay.source != "brokers"
    return is_measured and not (delay.unusual_s or delay.failed or delay.pending)


def _latency(explanation: Explanation, producer: ProducerWaits) -> ClientService:
    before_us, slowest = producer.peak_before_us, producer.slowest
    before = None if before_us < 0 else before_us / 1000
    service = ClientService("producer", producer.name, "latency", "ms", before, producer.peak_us / 1000)
    usual_us = producer.shortest_us if before is None else max(DEGRADED_FACTOR * before_us, DEGRADED_LATENCY_US)
    if producer.peak_us < usual_us:
        return service
    return replace(service, is_degraded=True, events=explanation.events_at_peak(slowest, sorted(producer.names)))


def _lag(explanation: Explanation, reader: Reader) -> ClientService:
    """The backlog of a first join is left out."""
    fault_us = explanation.tracker.first_fault_us
    end_us = explanation.tracker.observed_until_us(reader, explanation.now_us)
    began_us = max(
        (position.times_us[0] for position in reader.positions.values() if position.times_us), default=end_us
    )
    began_us = min(began_us + OUTAGE_US, reader.began_us + STARTUP_US, end_us)
    times_us = {began_us + (end_us - began_us) * index // _SAMPLES for index in range(_SAMPLES + 1)}
    times_us.update(stall.ended_us for stall in reader.stalls if stall.ended_us >= began_us)
    lags = [(sum(reader.lag(key, time_us) for key in reader.positions), time_us) for time_us in sorted(times_us)]
    before = max((lag for lag, time_us in lags if fault_us is not None and time_us < fault_us), default=None)
    peak, peak_us = max(((lag, time_us) for lag, time_us in lags if time_us >= (fault_us or 0)), default=(0, end_us))
    age_us = OUTAGE_US + reader.delay_us
    has_waited = any(reader.lag(key, peak_us, age_us) for key in reader.positions)
    is_settled = fault_us is not None or peak_us > reader.began_us + STARTUP_US
    service = ClientService(reader.kind, reader.name, "lag", "records", before, peak)
    if not (has_waited and is_settled and peak >= DEGRADED_FACTOR * (before or lags[0][0])):
        return service
    events = explanation.events_at_peak(Period(peak_us - age_us, peak_us), sorted(reader.names))
    return replace(service, is_degraded=True, events=events)
