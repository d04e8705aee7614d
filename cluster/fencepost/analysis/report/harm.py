"""The sentences that a result leads with: records lost, sends failed, the longest waits, and duplicates.

Each restates a figure of the result. None says why it happened, or that a client was not affected.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fencepost.analysis.outages.delay import Delay
from fencepost.analysis.outages.outage import CLIENT_KINDS, duration_text
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outcomes.counts import GroupRecords, ShareGroupRecords
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.result import Anomaly, RunResult
from fencepost.base.plain_text import shown
from fencepost.base.units import US_PER_SECOND

LOSSES = ("vanished", "unseen")
NOTABLE_WAIT_S = OUTAGE_US / US_PER_SECOND
"""A shorter wait is drawn, but gets no sentence."""

_CONSEQUENCES = (
    "lost-write",
    "inconsistent-offsets",
    "nonmonotonic-send",
    "poll-skip",
    "int-poll-skip",
    "nonmonotonic-poll",
)
"""Anomalies that are side effects of a lost record."""


def has_loss(result: RunResult) -> bool:
    """Whether the log lost records, or a group skipped some."""
    return any(_losses(result))


def is_loss_known(result: RunResult) -> bool:
    """Whether the outcome of the acknowledged records of every topic is known."""
    return result.is_read_back and not any(topic.acked and topic.lost is None for topic in result.topics)


def has_harm(result: RunResult) -> bool:
    """Whether anything was lost, failed, repeated, interrupted, unusually late or slower than before."""
    return bool(harms(result) or result.outages)


def harms(result: RunResult) -> list[str]:
    """Return a sentence for each kind of harm in a run, the worst first."""
    waits = [*_longest_waits(result), *_cluster_outage(result)]
    sentences = [*_losses(result), *_failures(result), *waits, *_shortfalls(result), *_repeats(result)]
    return sentences or [client.sentence for client in result.clients if client.is_degraded][:1]


def summary(result: RunResult) -> list[str]:
    """Return the harms, and what is known about loss if there was none."""
    sentences = harms(result)
    if result.lost:
        return sentences
    without_acks = [delay for delay in result.delays if delay.arrived is not None]
    if without_acks:
        return sentences or [_arrivals(without_acks)]
    if not result.acked:
        return sentences if sentences and not result.sent else [*sentences, "No record was acknowledged."]
    if not result.is_read_back:
        return [*sentences, "The records could not be read back."]
    if not is_loss_known(result):
        return [*sentences, "It is not known yet whether acknowledged records were lost."]
    if not sentences:
        return [f"None of {result.acked:,} acknowledged records was lost."]
    if has_loss(result) or any(topic.removed for topic in result.records):
        return sentences  # the log lost nothing, but saying so would contradict what the application saw
    if any(group.missed for group in result.groups):
        return [*sentences, "The log lost no record."]
    return [*sentences, f"No {'acknowledged ' if result.failed or result.unknown else ''}record was lost."]


def _losses(result: RunResult) -> Iterator[str]:
    without_acks = [delay for delay in result.delays if delay.arrived is not None]
    if result.lost:
        records = "records that counted as delivered" if without_acks else "acknowledged records"
        acked = max(result.acked, sum(topic.acked for topic in result.topics))  # with a topic's initial records
        yield f"{result.lost:,} of {acked:,} {records} {_were(result.lost)} lost."
    if incomplete := [delay for delay in without_acks if delay.arrived != delay.records]:
        yield _arrivals(incomplete)
    for group in result.groups:
        if group.skipped:
            yield f"Group {shown(group.group)} skipped {_counted(group.skipped)}."
        if archived(group):
            yield f"Group {shown(group.group)} gave up {_counted(archived(group))} at the delivery limit."


def archived(group: GroupRecords) -> int:
    """Return the records that a share group gave up at the delivery limit."""
    return group.archived if isinstance(group, ShareGroupRecords) else 0


def _arrivals(delays: Sequence[Delay]) -> str:
    arrived, sent = sum(delay.arrived or 0 for delay in delays), sum(delay.records for delay in delays)
    return f"{arrived:,} of {_counted(sent)} that {_senders(delays)} sent with acks=0 arrived."


def arrival_text(delay: Delay) -> str:
    """Return what replaces the lane of a producer with acks=0."""
    return f"acks=0: {delay.arrived:,} of {_counted(delay.records)} arrived"


def _senders(delays: Sequence[Delay]) -> str:
    return shown(delays[0].name) if len(delays) == 1 else f"{len(delays)} producers"


def _failures(result: RunResult) -> Iterator[str]:
    if failing := [delay for delay in result.delays if delay.failed]:
        failed, sent = sum(delay.failed for delay in failing), sum(delay.records for delay in failing)
        yield f"{failed:,} of {_counted(max(sent, failed), 'send')} of {_senders(failing)} failed."


def _longest_waits(result: RunResult) -> Iterator[str]:
    """Describe the longest wait of a producer, after that of a reader if the reader's is notably longer.

    A wait that a client's own settings or a group's first join account for is only drawn.
    """
    delayed = sorted((delay for delay in result.delays if delay.unusual_s), key=lambda delay: -(delay.longest_s or 0))
    producer = next((delay for delay in delayed if delay.kind == "producer"), None)
    reader = next((delay for delay in delayed if delay.kind != "producer"), None)
    if reader and (not producer or (reader.longest_s or 0) >= (producer.longest_s or 0) + NOTABLE_WAIT_S):
        yield wait_sentence(reader)
    if producer:
        yield wait_sentence(producer)


def wait_sentence(delay: Delay) -> str:
    """Return a sentence such as `Records waited up to 30 s for group pricing.`"""
    name, length = shown(delay.name), wait_text(delay.longest_s or 0)
    if delay.kind == "producer":
        wait = f"sends of {name} waited up to {length}"
    else:
        wait = f"records waited up to {length} for {'group ' if delay.kind == 'group' else ''}{name}"
    start = f"As brokers saw it, {wait}" if delay.source == "brokers" else wait[0].upper() + wait[1:]
    if not backlog(delay):
        return f"{start}."
    may_have_exited_early = delay.kind == "producer" and delay.lane.waited_s[-1] is None
    state = "had no outcome" if may_have_exited_early else f"{_were(delay.pending)} still waiting at the end"
    return f"{start}, and {delay.pending:,} {state}."


def backlog(delay: Delay) -> int:
    """Return the records that still waited at the end, or 0 if they had only just been sent."""
    last_age_s = next((age_s for age_s in reversed(delay.lane.waited_s) if age_s is not None), 0)
    return delay.pending if last_age_s >= NOTABLE_WAIT_S else 0


def wait_text(seconds: float) -> str:
    """Format a wait, such as `12 ms`, `9.1 s` or `60 s`."""
    return f"{seconds * 1000:.0f} ms" if seconds < 0.0995 else duration_text(seconds)


def _cluster_outage(result: RunResult) -> Iterator[str]:
    """Describe the cluster's longest outage, unless a client's wait is at least half as long."""
    longest_wait_s = max((delay.unusual_s for delay in result.delays), default=0)
    outages = [outage for outage in result.outages if outage.kind not in CLIENT_KINDS]
    if outages and outages[0].duration_s > 2 * longest_wait_s:
        yield outages[0].sentence


def _shortfalls(result: RunResult) -> Iterator[str]:
    for group in result.groups:
        if group.shortfall and not group.skipped:
            yield f"{group.shortfall[0].upper()}{group.shortfall[1:]}."


def _repeats(result: RunResult) -> Iterator[str]:
    if result.duplicates:
        yield f"The log has {_counted(result.duplicates, 'duplicate')}."
    for group in result.groups:
        if group.repeated:
            yield f"Group {shown(group.group)} {group.verb} {_counted(group.repeated)} more than once."


def shown_anomalies(anomalies: Sequence[Anomaly]) -> list[Anomaly]:
    """Return the anomalies, omitting side effects of a listed loss that has the same reason."""
    loss_reasons = {anomaly.reason for anomaly in anomalies if anomaly.name in LOSSES}
    return [anomaly for anomaly in anomalies if anomaly.name not in _CONSEQUENCES or anomaly.reason not in loss_reasons]


def _counted(number: int, noun: str = "record") -> str:
    return f"{number:,} {noun_for(number, noun)}"


def _were(number: int) -> str:
    return "was" if number == 1 else "were"
