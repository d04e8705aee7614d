"""Each client's peak latency or lag, before the first fault and since."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fencepost.analysis.outages.explanation import Explanation
from fencepost.analysis.outages.outage import ClientService, Outage
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.producers import ProducerWaits
from fencepost.analysis.outages.reader import Reader
from fencepost.analysis.outages.thresholds import DEGRADED_FACTOR, DEGRADED_LATENCY_US, OUTAGE_US, STARTUP_US

_SAMPLES = 100
"""Lag is sampled this often in a run, and at the end of each outage."""


def client_services(explanation: Explanation, outages: Sequence[Outage]) -> Iterator[ClientService]:
    """Yield the producers that report their sends, and then the groups and consumers."""
    tracker = explanation.tracker
    names = {one.name for one in outages} | tracker.faulted_clients | explanation.rejected_clients()
    topics = {one.topic for one in outages if one.topic}
    topics |= {one.rpartition("-")[0] for outage in outages if outage.kind == "producer" for one in outage.partitions}
    for name, producer in tracker.sends.producers.items():
        if producer.counts_records and producer.peak_us >= 0 and name not in tracker.one_time_producers:
            has_failed = producer.has_failures
            is_blind = producer.is_unacknowledged or not producer.is_complete
            is_affected = not names.isdisjoint(producer.names) or has_failed or is_blind
            yield replace(_latency(explanation, producer), is_affected=is_affected)
    for reader in tracker.reads.readers():
        if reader.positions:
            is_starved = (
                not reader.progress or bool(reader.unread()) or any(key.topic in topics for key in reader.positions)
            )
            is_affected = is_starved or not names.isdisjoint((reader.name, *reader.names))
            yield replace(_lag(explanation, reader), is_affected=is_affected)


def _latency(explanation: Explanation, producer: ProducerWaits) -> ClientService:
    before_us, slowest = producer.peak_before_us, producer.slowest
    before = None if before_us < 0 else before_us / 1000
    service = ClientService("producer", producer.name, "latency", "ms", before, producer.peak_us / 1000)
    usual_us = producer.shortest_us if before is None else max(DEGRADED_FACTOR * before_us, DEGRADED_LATENCY_US)
    if producer.peak_us < usual_us:
        return service
    account = explanation.linker.of_peak(slowest, producer.names, slowest.partition)
    return replace(service, is_degraded=True, events=explanation.events(account))


def _lag(explanation: Explanation, reader: Reader) -> ClientService:
    """The backlog of a first join is left out."""
    fault_us = explanation.tracker.first_fault_us
    end_us = explanation.tracker.observed_until_us(reader, explanation.now_us)
    began_us = max((one.times_us[0] for one in reader.positions.values() if one.times_us), default=end_us)
    began_us = min(began_us + OUTAGE_US, reader.began_us + STARTUP_US, end_us)
    times_us = {began_us + (end_us - began_us) * index // _SAMPLES for index in range(_SAMPLES + 1)}
    times_us.update(one.ended_us for one in reader.stalls if one.ended_us >= began_us)
    lags = [(sum(reader.lag(key, time_us) for key in reader.positions), time_us) for time_us in sorted(times_us)]
    before = max((lag for lag, time_us in lags if fault_us is not None and time_us < fault_us), default=None)
    peak, peak_us = max((one for one in lags if one[1] >= (fault_us or 0)), default=(0, end_us))
    age_us = OUTAGE_US + reader.delay_us
    has_waited = any(reader.lag(key, peak_us, age_us) for key in reader.positions)
    is_settled = fault_us is not None or peak_us > reader.began_us + STARTUP_US
    service = ClientService(reader.kind, reader.name, "lag", "records", before, peak)
    if not (has_waited and is_settled and peak >= DEGRADED_FACTOR * (before or lags[0][0])):
        return service
    account = explanation.linker.of_peak(Period(peak_us - age_us, peak_us), reader.names)
    return replace(service, is_degraded=True, events=explanation.events(account))
