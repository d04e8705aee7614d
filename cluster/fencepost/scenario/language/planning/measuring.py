"""Validates the keys of a throughput experiment: the `measure` window, and producers with `rate: max`."""

from __future__ import annotations

from fencepost.client.producer.config import ProducerConfig
from fencepost.lab.quantities import seconds_text
from fencepost.lab.spec import ClusterSpec
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.cluster import ClusterSection
from fencepost.scenario.language.keys.scenario import Measure

_BUFFERED_RECORDS_MAX = 50_000
_RECORD_OVERHEAD_BYTES = 20


def check_window(window: Measure, duration_us: int) -> None:
    """Raise ValueError unless the window is a part of the run."""
    until_us = duration_us if window.until is None else window.until
    if until_us > duration_us:
        raise ValueError(f"until is after the run's end at {seconds_text(duration_us)}: lower it, or raise duration")
    if (window.from_ or 0) >= until_us:
        raise ValueError(f"the period is empty: from must be before its end at {seconds_text(until_us)}")


def check_max_rate(client: Client, cluster: ClusterSection, spec: ClusterSpec) -> None:
    """Raise ValueError if nothing that the scenario states would limit a producer, or its buffer is too large."""
    has_latency = "latency" in cluster.network.model_fields_set and cluster.network.latency > 0
    if not (has_latency or cluster.capacity.rule is not None or _waits_for_rack_link(client, spec)):
        raise ValueError(
            "nothing would limit rate: max. State a latency, such as cluster/network/latency: 25ms, "
            "or a capacity, such as cluster/capacity/bandwidth: 1MB/s"
        )
    record_bytes = client.size + _RECORD_OVERHEAD_BYTES
    buffered = int(client.config.get("buffer.memory", ProducerConfig.buffer_memory)) // record_bytes
    if min(buffered, client.count or buffered) > _BUFFERED_RECORDS_MAX:
        raise ValueError(
            f"rate: max would fill buffer.memory with more than {_BUFFERED_RECORDS_MAX:,} records at once: "
            "give them a size, such as 1KB, or lower buffer.memory, such as to 262144"
        )


def _waits_for_rack_link(client: Client, spec: ClusterSpec) -> bool:
    """Whether a link with a latency joins a broker to the producer or, with acks=all, to another broker."""
    broker_racks = {broker.rack for broker in spec.brokers}
    sources = {*client.racks, *(broker_racks if client.acks == "all" else ())}
    delayed = [{link.one, link.other} for link in spec.rack_latencies if link.latency_ms]
    return any({source, rack} in delayed for source in sources for rack in broker_racks)
