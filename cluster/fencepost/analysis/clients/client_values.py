"""Counts, rates and latencies of any client.

Built-in workloads report application-level outcomes, which brokers cannot see, so their own numbers are used. Other
clients are measured at the brokers. A client that has not been seen has no values, so a misspelled name cannot satisfy
`failed(name) == 0`.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Collection, Iterable, Sequence
from typing import TypeVar

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import Client
from fencepost.analysis.cluster.entities import WorkloadReport
from fencepost.analysis.cluster.meters import RATE_WINDOW_US, Timer, quantile_ms
from fencepost.analysis.cluster.observed_clients import RECORD_COUNTS, ObservedClient
from fencepost.analysis.cluster.state import ClusterState

_Number = TypeVar("_Number", int, float)

_RECORDED_LATENCY_MS_MIN = 1000
"""Below this, brokers' times are used even with a history. On real brokers, a history's events may be traced late."""


def _observed(state: ClusterState, name: str) -> list[ObservedClient]:
    """Return what brokers saw of the client IDs that a name means, except for those of earlier tests."""
    present = (client for client in state.observed.values() if client.is_current or client.connections)
    names = {name, *state.setting.instances(name)}
    return [client for client in present if client.name in names or name in client.owners]


def _counted(state: ClusterState, name: str) -> list[ObservedClient]:
    """Return the same client IDs, or none if the name may also mean one whose counts have been evicted."""
    clients = _observed(state, name)
    may_mean_evicted = bool(state.evicted_counts) and any(
        client.may_lack_counts or client.name != name for client in clients
    )
    return [] if may_mean_evicted else clients


def _sources(state: ClusterState, name: str) -> Sequence[WorkloadReport | ObservedClient]:
    """Return the counts to use for a name: a workload's own report, or else those of the brokers."""
    if instances := state.setting.instances(name):
        return [source for instance in instances for source in _sources(state, instance)]
    return [state.client(name)] if state.reports_itself(name) else _counted(state, name)


def count(state: ClusterState, name: str, counter: str) -> int | None:
    """Return a client's sent, acked, failed, unknown or consumed records, or its `size_bytes` or `batches`."""
    sources = _counted(state, name) if counter == "batches" else _sources(state, name)
    return sum(getattr(source, counter) for source in sources) if sources else None


def _sum_of_known(values: Iterable[_Number | None]) -> _Number | None:
    """Add up the values of an application's instances. One that has not started has none."""
    known = [value for value in values if value is not None]
    return sum(known) if known else None


def _workloads(state: ClusterState) -> list[WorkloadReport]:
    return [report for report in state.workloads.values() if not report.fills_topics]


def _applications(state: ClusterState) -> list[ObservedClient]:
    return [seen for name, seen in state.observed.items() if not (seen.is_verifier or state.reports_itself(name))]


def total(state: ClusterState, counter: str) -> int:
    """Return the sum of a counter, such as `sent` or `failed`, over all clients.

    The clients that only prepare or verify the run are left out. A built-in client is counted by its own report, and
    any other by what the brokers saw.
    """
    counted: int = sum(getattr(client, counter) for client in (*_workloads(state), *_applications(state)))
    counted += state.evicted_counts[counter]
    # A producer that records its own calls can report failures before its client ID is known. Brokers may have counted
    # the same failures under that ID, so the result is the larger of the two numbers, and not their sum.
    unidentified = sum(errors["failed"] for errors in state.unidentified_errors.values()) if counter == "failed" else 0
    return max(counted, unidentified)


def unsuccessful_sends(state: ClusterState, name: str, *, reported_only: bool) -> int:
    """Return the sends that failed or have an unknown outcome, of one client, or of all if `name` is empty.

    `reported_only` leaves out the unknown outcomes that only brokers saw, because their producer may have had no error.
    """
    count = 0
    everyone: list[WorkloadReport | ObservedClient] = [*_workloads(state), *_applications(state)]
    for source in _sources(state, name) if name else everyone:
        if isinstance(source, WorkloadReport):
            count += source.failed + source.unknown
        else:
            at_brokers = source.failed if reported_only else source.failed + source.unknown
            count += max(at_brokers, source.send_errors["failed"] + source.send_errors["unknown"])
    unidentified = () if name else state.unidentified_errors.values()
    return max(count, sum(errors["failed"] + errors["unknown"] for errors in unidentified))


def result_totals(state: ClusterState) -> dict[str, int]:
    """Return the totals of a result, in which a send is unknown if its producer's history says so.

    Brokers count such a send as failed if they rejected its last attempt, although an earlier one may be stored.
    Conditions keep the brokers' count, so that a rejection still violates `failed == 0`.
    """
    totals = {counter: total(state, counter) for counter in RECORD_COUNTS}
    applications = _applications(state)
    rejected_but_unknown = sum(max(0, seen.send_errors["unknown"] - seen.unknown) for seen in applications)
    # Brokers may have counted the sends of a history without a client ID, under an ID that has no reported errors.
    candidates = [seen for seen in applications if not seen.send_errors]
    unidentified = sum(errors["unknown"] for errors in state.unidentified_errors.values())
    uncounted = max(0, unidentified - sum(seen.unknown for seen in candidates))
    rejected_and_uncounted = min(uncounted, sum(seen.outcomes.rejected.total() for seen in candidates))
    histories = [*state.unidentified_errors.values(), *(seen.send_errors for seen in applications)]
    reported_failures = sum(errors["failed"] for errors in histories)
    reported_failures += sum(report.failed for report in _workloads(state))
    totals["failed"] = max(reported_failures, totals["failed"] - rejected_but_unknown - rejected_and_uncounted)
    totals["unknown"] += rejected_but_unknown + uncounted
    totals["sent"] = max(totals["sent"], totals["acked"] + totals["failed"] + totals["unknown"])
    return totals


def rate(state: ClusterState, name: str, counter: str, now_us: int) -> float | None:
    """Return a client's recent records per second, or None if it has not been seen.

    `counter` is `acked` or `consumed`. A built-in client reports the time of each record itself. For any other client,
    the rate is that of the brokers' acknowledgements or fetch responses.
    """
    if instances := state.setting.instances(name):
        return _sum_of_known(rate(state, instance, counter, now_us) for instance in instances)
    if state.reports_itself(name):
        own = state.client(name)
        times = own.ack_times_us if counter == "acked" else own.consume_times_us
        return (bisect_right(times, now_us) - bisect_right(times, now_us - RATE_WINDOW_US)) * 1e6 / RATE_WINDOW_US
    meters = [client.acks if counter == "acked" else client.fetches for client in _observed(state, name)]
    return sum(meter.rate(now_us) for meter in meters) if meters else None


def latency_ms(
    state: ClusterState, clients: Clients | None, name: str, fraction: float, now_us: int, *, window_us: int | None
) -> float | None:
    """Return a quantile, such as 0.99 (`fraction`), of the time that a producer's records took to succeed or fail.

    Brokers time only the requests that reach them, so to them a producer that is cut off looks fast. If an
    application's producer recorded its own calls, and their quantile shows a long wait, that is therefore the result.
    Otherwise the brokers' times are used. A workload (one of Fencepost's built-in clients) reports its own times.
    """
    if instances := state.setting.instances(name):
        of_each = (latency_ms(state, clients, each, fraction, now_us, window_us=window_us) for each in instances)
        return max((value for value in of_each if value is not None), default=None)
    since_us = None if window_us is None else now_us - window_us
    named = [] if clients is None else list(clients.named(name))
    recorded = [client for client in named if client.role == "producer"]
    timers = [client.latency for client in recorded if client.latency is not None]
    recorded_ms = _with_pending_ms(timers, recorded, fraction, now_us, since_us)
    if recorded_ms is not None and recorded_ms >= _RECORDED_LATENCY_MS_MIN:
        return recorded_ms
    timers = [source.latency for source in _sources(state, name)]
    # A workload that has reported no record yet may still have timed a call that was blocked, waiting for metadata.
    if name in state.workloads and not state.reports_itself(name):
        timers.append(state.client(name).latency)
    workloads = [client for client in named if client.source == "workload"]
    return _with_pending_ms(timers, workloads, fraction, now_us, since_us)


def _with_pending_ms(
    timers: Sequence[Timer], producers: Sequence[Client], fraction: float, now_us: int, since_us: int | None
) -> float | None:
    """Return a latency quantile in milliseconds, with the pending sends included if that raises it.

    `timers` have only the sends that ended, so by them alone a stalled producer would look fast. A pending send counts
    with the time that it has waited so far.
    """
    pending_ages = Timer()
    for producer in producers:
        for send in producer.pending.values():
            pending_ages.at(now_us).add(max(0, producer.known_until_us(now_us) - send.called_us))
    quantiles = quantile_ms(timers, fraction, since_us), quantile_ms([*timers, pending_ages], fraction, since_us)
    return max((quantile for quantile in quantiles if quantile is not None), default=None)


def errors(state: ClusterState, name: str, wanted: Collection[str]) -> int | None:
    """Count the error responses to a client that match all API and error names in `wanted`."""
    clients = _counted(state, name)
    counts = (
        number
        for client in clients
        for api_and_error, number in client.errors.items()
        if all(word in api_and_error for word in wanted)
    )
    return sum(counts) if clients else None


def assigned(state: ClusterState, name: str) -> int | None:
    """Return the number of partitions assigned to a consumer, by its groups or else manually."""
    if instances := state.setting.instances(name):
        return _sum_of_known(assigned(state, instance) for instance in instances)
    clients = _observed(state, name)
    if any(client.groups for client in clients):
        return sum(
            len(partitions)
            for client in clients
            for group in map(state.group, client.groups)
            for member, partitions in group.owned.items()
            if group.clients.get(member) == client.name
        )
    if state.reports_itself(name):
        return len(state.client(name).owned or ())
    return sum(len(client.positions) for client in clients) if clients else None


def lag(state: ClusterState, name: str) -> int | None:
    """Return the committed records that a consumer has not received; None before its first record."""
    if instances := state.setting.instances(name):
        if group := state.setting.client(instances[0]).group:
            return state.shared_lag(group, set(instances))
        return _sum_of_known(lag(state, instance) for instance in instances)
    if state.reports_itself(name):
        return state.consumer_lag(name)
    lags = [state.fetch_lag(client) for client in _observed(state, name) if client.positions]
    return sum(lags) if lags else None
