"""The sentences that a result leads with: records lost or reordered, sends failed, the longest waits, and duplicates.

Each restates a figure of the result. None says why it happened, or that a client was not affected.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from operator import attrgetter

from fencepost.analysis.clients.dropped_copies import DroppedCopies
from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.outages.delay import Delay
from fencepost.analysis.outages.outage import CLUSTER_HARMS, Outage
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.figures.definitions import LOST, Figure, wait_text
from fencepost.analysis.report.figures.measurement import (
    NOTABLE_WAIT_S,
    Figures,
    archived,
    client_outages,
    figures_of,
    worst_downtime,
)
from fencepost.analysis.report.result import Anomaly, CheckResult, Overtime, RunResult
from fencepost.analysis.wording import listed, some_of
from fencepost.base.plain_text import shown

LOSSES = ("vanished", "unseen")

_DOWNTIME = Figure("downtime")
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
    """Whether the log lost records, a group skipped some, or a copier lost some of its output."""
    return any(_losses(result, figures_of(result)))


def has_harm(result: RunResult) -> bool:
    """Whether anything was lost, failed, repeated, interrupted, unusually late or slower than before."""
    return bool(harms(result) or result.outages)


def harms(result: RunResult) -> list[str]:
    """Return a sentence for each kind of harm in a run, the worst first."""
    figures = figures_of(result)
    kinds = (
        _losses,
        _overtaken,
        _disorder,
        _unresumed,
        _failures,
        _longest_waits,
        _downtime,
        _reader_outage,
        _overtime,
        _shortfalls,
        _repeats,
        _unsent,
    )
    sentences = list(dict.fromkeys(sentence for describe in kinds for sentence in describe(result, figures)))
    return sentences or [client.sentence for client in result.clients if client.is_degraded][:1]


def harms_found_by(check: CheckResult, result: RunResult) -> list[str]:
    """Return the sentences of `harms` that state the figures which a check limits."""
    figures = figures_of(result)
    by_kind = {
        _losses: ("lost", "skipped"),
        _disorder: ("aborted", "reordered"),
        _failures: ("failed", "unknown"),
        _longest_waits: ("wait",),
        _repeats: ("duplicates", "repeated"),
    }
    found = {figure.kind for figure in figures.harmful if check.is_about(figure)}
    describers = [describe for describe, kinds in by_kind.items() if found.intersection(kinds)]
    return [sentence for describe in describers for sentence in describe(result, figures)]


def summary(result: RunResult) -> list[str]:
    """Return the harms, what is known about loss if there was none, and the checked topics if there are others."""
    sentences = [*_harms_and_loss(result), *_rebalances(result), *_near_miss(result), *_overtime_span(result)]
    if topics := result.checked_topics:
        names = ", ".join(map(shown, topics))
        sentences.append(f"Only the {noun_for(len(topics), 'topic')} {names} {_were(len(topics))} checked.")
    return sentences


def _harms_and_loss(result: RunResult) -> list[str]:
    sentences = harms(result)
    if result.lost or (result.overtime and result.overtime.lost):
        return sentences
    without_acks = [delay for delay in result.delays if delay.arrived is not None]
    if without_acks:
        return sentences or [_arrivals(without_acks)]
    if not (sentences or result.sent or result.acked or result.delays):
        return [*_quorum(figures_of(result)), "No send was observed."]
    if not result.acked:
        return sentences if sentences and not result.sent else [*sentences, "No record was acknowledged."]
    if not result.is_read_back:
        return [*sentences, "The records could not be read back."]
    if figures_of(result).values[LOST] is None:
        return [*sentences, "It is not known yet whether acknowledged records were lost."]
    if not sentences:
        return [f"None of {result.acked:,} acknowledged records was lost."]
    if has_loss(result) or any(topic.removed for topic in result.records):
        return sentences  # the log lost nothing, but saying so would contradict what the application saw
    if any(group.missed for group in result.groups):
        return [*sentences, "The log lost no record."]
    return [*sentences, f"No {'acknowledged ' if result.failed or result.unknown else ''}record was lost."]


def _rebalances(result: RunResult) -> Iterator[str]:
    """Describe the group that rebalanced most often. That is no harm by itself."""
    changes = max(result.timeline.groups, key=lambda changes: changes.rebalances or 0, default=None)
    if changes is None or not changes.rebalances:
        return
    start = f"Group {shown(changes.group)} rebalanced {_times(changes.rebalances)}"
    if changes.moved is None or not changes.has_had_several_members:
        yield f"{start}."
        return
    if not changes.moved:
        moves = "no partition moved"
    elif changes.rebalances == 1 and changes.moved <= changes.partitions:
        moves = f"{changes.moved:,} of {_counted(changes.partitions, 'partition')} moved"
    else:
        moves = f"{'its partition' if changes.partitions == 1 else 'partitions'} moved {_times(changes.moved)}"
    yield f"{start}, and {moves}."


def _times(number: int) -> str:
    return {1: "once", 2: "twice"}.get(number, f"{number:,} times")


def _near_miss(result: RunResult) -> Iterator[str]:
    has_lost = result.lost or (result.overtime and result.overtime.lost)
    if (alone := result.near_miss) and result.is_read_back and not has_lost:
        setting = "acks=1" if alone.has_acks_1 else "an ISR of one"
        cause = f"After {alone.lost_by} had lost its copy" if alone.lost_by else f"With {setting}"
        length = Amount(alone.seconds, alone.is_lower_bound).phrase(wait_text, exact_prefix="up to ")
        length = "less than 1 ms" if alone.seconds < 0.001 else length
        yield f"{cause}, acknowledged records were on only one replica for {length}."


def _losses(result: RunResult, figures: Figures) -> Iterator[str]:
    without_acks = [delay for delay in result.delays if delay.arrived is not None]
    if lost := figures.amount(LOST):
        records = "records that counted as delivered" if without_acks else "acknowledged records"
        acked = max(result.acked, sum(topic.acked for topic in result.topics))  # with a topic's initial records
        yield f"{lost:,} of {acked:,} {records} {_were(lost)} lost."
        yield from _lost_before_arrival(result, figures, without_acks)
    if incomplete := [delay for delay in without_acks if Figure("dropped", delay.name) in figures.harmful]:
        yield _arrivals(incomplete)
    for group in result.groups:
        if group.skipped:
            yield f"Group {shown(group.group)} skipped {_counted(group.skipped)}."
        if archived(group):
            yield f"Group {shown(group.group)} gave up {_counted(archived(group))} at the delivery limit."
    yield from map(dropped_copies_sentence, result.dropped_copies)


def dropped_copies_sentence(dropped: DroppedCopies) -> str:
    """Describe the output that a copier has lost."""
    records = f"{_counted(dropped.records)} that group {shown(dropped.group)} processed"
    return f"{records} {'has' if dropped.records == 1 else 'have'} no copy in {shown(dropped.topic)}."


def _lost_before_arrival(result: RunResult, figures: Figures, without_acks: Sequence[Delay]) -> Iterator[str]:
    """Relate the loss to the count of arrivals, if the producers with acks=0 sent all that counted as delivered."""
    delivered = sum(delay.records - delay.failed for delay in without_acks if delay.source == "workload")
    dropped = sum(figures.amount(Figure("dropped", delay.name)) for delay in without_acks)
    later = figures.amount(LOST) - dropped
    if delivered == result.acked and dropped > 0 and later > 0:
        yield f"Of those, {dropped:,} never arrived, and {later:,} {_were(later)} lost after arriving."


def _overtaken(result: RunResult, _figures: Figures) -> Iterator[str]:
    """Describe the records that a consumer without a group has missed. No figure counts them."""
    harms = (account.harm for account in result.accounts)
    yield from (harm.summary for harm in harms if harm and harm.kind == "read" and harm.client)


def _disorder(_result: RunResult, figures: Figures) -> Iterator[str]:
    for aborted in figures.harms("aborted"):
        yield f"Group {shown(aborted.subject)} processed {_counted(figures.amount(aborted), 'aborted record')}."
    if reordered := figures.amount(Figure("reordered")):
        yield f"The log has {_counted(reordered)} out of order."


def _quorum(figures: Figures) -> Iterator[str]:
    """Describe the controllers, even if their downtime is too short to be an outage."""
    inactive = Figure("inactive")
    if inactive_s := figures.amount(inactive):
        yield f"The cluster had no active controller for {inactive.text(inactive_s)}."
    if (elections := figures.values.get(Figure("elections"))) is not None:
        yield f"The controllers held {_counted(elections, 'election') if elections else 'no election'}."


def _arrivals(delays: Sequence[Delay]) -> str:
    arrived, sent = sum(delay.arrived or 0 for delay in delays), sum(delay.records for delay in delays)
    return f"{arrived:,} of {_counted(sent)} that {_senders(delays)} sent with acks=0 arrived."


def arrival_text(delay: Delay) -> str:
    """Return what replaces the lane of a producer with acks=0."""
    return f"acks=0: {delay.arrived:,} of {_counted(delay.records)} arrived"


def _senders(delays: Sequence[Delay]) -> str:
    return shown(delays[0].name) if len(delays) == 1 else f"{len(delays)} producers"


def _failures(result: RunResult, figures: Figures) -> Iterator[str]:
    producers = {delay.name: delay for delay in result.delays if delay.kind == "producer"}
    for kind, predicate in (("failed", "failed"), ("unknown", "had an unknown outcome")):
        if harmed := figures.harms(kind):
            delays = [producers[figure.subject] for figure in harmed]
            number = sum(map(figures.amount, harmed))
            sent = sum(max(delay.records, delay.failed) for delay in delays)
            yield f"{number:,} of {_counted(sent, 'send')} of {_senders(delays)} {predicate}."


def _unsent(result: RunResult, figures: Figures) -> Iterator[str]:
    if delays := [delay for delay in result.delays if Figure("unsent", delay.name) in figures.harmful and delay.unsent]:
        unsent = sum(delay.unsent or 0 for delay in delays)
        due = unsent + sum(delay.records for delay in delays)
        yield f"{unsent:,} of {_counted(due)} due from {_senders(delays)} {_were(unsent)} never sent."


def _unresumed(result: RunResult, _figures: Figures) -> Iterator[str]:
    """Say what was still without service when the final healing began, and for how long the run watched that."""
    if result.healing_s is None:
        return
    waiting = {(delay.kind, delay.name) for delay in result.delays if delay.is_lower_bound}
    outages = [outage for outage in result.outages if outage.is_lower_bound]
    of_clients = [outage for outage in outages if (outage.kind, outage.name) in waiting]
    of_cluster = [
        outage for outage in outages if outage.kind in ("partition", "controllers") and not outage.is_internal
    ]
    frozen = {name for kind, name in waiting if kind == "producer"}  # a paused producer has no outage
    if of_clients:
        yield _unresumed_clients(result, of_clients)
    elif frozen and result.has_outlasted_timeouts:
        yield f"Sends of {_names(frozen)} were still waiting when the run ended."
    elif of_cluster:
        yield of_cluster[0].sentence
        if not result.has_outlasted_timeouts:
            yield "It had not recovered when the run ended."
    else:
        return
    watched_s = 0 if result.overtime is None else result.overtime.until_s - result.overtime.from_s
    if result.has_outlasted_timeouts and watched_s > NOTABLE_WAIT_S:
        yield f"{'Service' if of_clients or frozen else 'It'} did not recover in {wait_text(watched_s)} of overtime."


def _overtime(result: RunResult, _figures: Figures) -> Iterator[str]:
    """Describe the backlog with which the duration ended, and the probes that were lost after it."""
    if (overtime := result.overtime) is None:
        return
    if _had_backlog(result, overtime):
        if backlog := max(overtime.backlogs, key=attrgetter("records"), default=None):
            total = next(own.records for own in result.delays if (own.kind, own.name) == (backlog.kind, backlog.name))
            reader, done = f"{backlog.kind} {shown(backlog.name)}", total - backlog.records
            # A record that is skipped or removed later is in the backlog, but not in the total.
            has_gaps = done < 0 or has_loss(result) or any(topic.removed for topic in result.records)
            progress = f"processed only {done:,} of {_counted(total)}"
            state = f"a backlog of {_counted(backlog.records)}" if has_gaps else progress
            yield f"At {overtime.from_s:,.0f} s, {reader} had {state}."
        has_load = any(delay.kind == "producer" for delay in result.delays)
        after = "the load had stopped" if has_load else "the duration"
        yield f"After {after}, the backlog took {wait_text(overtime.backlog_s)} to clear."
    if overtime.lost:
        yield f"{_counted(overtime.lost, 'acknowledged probe')} sent after the duration {_were(overtime.lost)} lost."


def _overtime_span(result: RunResult) -> Iterator[str]:
    """Say why the run went on beyond its duration, if that shows in its waits or its load."""
    if (overtime := result.overtime) is None or not overtime.from_s:  # release 0.10.0 saved no start
        return
    ends_s = [outage.end_s for outage in result.outages if not outage.is_internal]
    ends_s += (delay.longest_end_s for delay in result.delays if delay.unusual_s)
    if checks := overtime.loaded_checks:
        names = f"{noun_for(len(checks), 'check')} {_names(set(checks))}"
        yield f"The load went on, uncounted, until {overtime.load_until_s:,.0f} s for {names}."
    elif max(ends_s, default=0) - overtime.from_s >= NOTABLE_WAIT_S and not _had_backlog(result, overtime):
        effect = "kept the faults" if _has_step_after(result, overtime.from_s) else "extended the run"
        yield f"Overtime {effect} from {overtime.from_s:,.0f} s to {overtime.until_s:,.0f} s."


def _has_step_after(result: RunResult, time_s: float) -> bool:
    return any(end_s > time_s for step in result.timeline.steps for _, end_s in step.periods)


def _had_backlog(result: RunResult, overtime: Overtime) -> bool:
    """Whether clients needed long to catch up without load. The time in which partitions were out does not count."""
    stop_s = overtime.load_until_s or result.healing_s or 0.0
    ongoing = [outage for outage in result.outages if outage.start_s <= stop_s < outage.end_s]
    ends_s = [outage.end_s for outage in ongoing if outage.kind == "partition" and not outage.is_lower_bound]
    catching_up_s = overtime.backlog_s - (max(ends_s, default=stop_s) - stop_s)
    return catching_up_s >= NOTABLE_WAIT_S and any(delay.unusual_s for delay in result.delays)


def _actions(outages: Sequence[Outage]) -> str:
    actions = {"writes" if outage.kind == "producer" else "reads" for outage in outages}
    return listed(sorted(actions, reverse=True)).capitalize()


def _is_rejected_at_once(result: RunResult, outage: Outage) -> bool:
    """Whether the sends in a producer's outage all failed without waiting for anything, as too large ones do."""
    has_only_failures = outage.kind == "producer" and outage.failed == outage.records
    waits_s = [records.longest_s for records in result.given_up if records.client == outage.name]
    fails_quickly = bool(waits_s) and max(waits_s) < NOTABLE_WAIT_S
    return has_only_failures and fails_quickly and not outage.waited_for


def _unresumed_clients(result: RunResult, outages: Sequence[Outage]) -> str:
    start = f"{_actions(outages)} had not resumed when the run ended"
    interrupted_partitions = {one.name for one in result.downtimes if one.kind == "partition"}
    partitions = {name for outage in outages if not _is_rejected_at_once(result, outage) for name in outage.partitions}
    awaited = {name for outage in outages for name in outage.waited_for if name not in outage.no_longer_awaited}
    partitions |= awaited & interrupted_partitions  # such as a coordinator's
    missing = awaited - partitions
    if missing and partitions:
        return f"{start}, and were waiting for {_names(missing)} in {_names(partitions)}."
    return f"{start}, and were waiting for {_names(missing | partitions)}." if missing or partitions else f"{start}."


def _names(names: set[str]) -> str:
    return some_of(sorted(map(shown, names)))


def _longest_waits(result: RunResult, figures: Figures) -> Iterator[str]:
    """Describe the longest wait of a producer, after that of a reader if the reader's is notably longer.

    A wait that a client's own settings or a group's first join account for is only drawn.
    """
    unusual = {Figure("wait", delay.name, delay.kind): delay for delay in result.delays if delay.unusual_s}
    waits = [wait for wait in figures.harms("wait") if wait in unusual]
    producer = next((wait for wait in waits if wait.role == "producer"), None)
    reader = next((wait for wait in waits if wait.role != "producer"), None)
    if reader and (not producer or figures.amount(reader) >= figures.amount(producer) + NOTABLE_WAIT_S):
        yield _wait_sentence(reader, unusual[reader], figures)
    if producer:
        yield _wait_sentence(producer, unusual[producer], figures)


def wait_clause(wait: Figure, seconds: Amount) -> str:
    """Return a clause such as `records waited up to 30 s for group pricing`."""
    name, length = shown(wait.subject), seconds.phrase(wait_text, exact_prefix="up to ")
    if wait.role == "producer":
        return f"sends of {name} waited {length}"
    return f"records waited {length} for {'group ' if wait.role == 'group' else ''}{name}"


def _wait_sentence(wait: Figure, delay: Delay, figures: Figures) -> str:
    clause = wait_clause(wait, figures.measured(wait))
    start = f"As brokers saw it, {clause}" if delay.source == "brokers" else clause[0].upper() + clause[1:]
    pending = wait._replace(kind="pending")
    if pending not in figures.harmful:
        return f"{start}."
    backlog = delay.pending
    may_have_exited_early = delay.kind == "producer" and delay.lane.waited_s[-1] is None
    state = "had no outcome" if may_have_exited_early else f"{_were(backlog)} still waiting at the end"
    return f"{start}, and {backlog:,} {state}."


def _downtime(result: RunResult, figures: Figures) -> Iterator[str]:
    """Describe the cluster's worst downtime, unless a client's wait is at least half as long."""
    if _DOWNTIME in figures.harmful and (downtime := worst_downtime(result)) and (outage := downtime.longest):
        total = f"{downtime.total.phrase(_DOWNTIME.text)} in total, in {downtime.periods} periods"
        yield (
            f"{outage.subject} {CLUSTER_HARMS[outage.problem]} for {total}."
            if downtime.periods > 1
            else outage.sentence
        )


def _reader_outage(result: RunResult, figures: Figures) -> Iterator[str]:
    """Describe the longest outage of a reader, if it is notably longer than the times that are already stated."""
    stated = figures.harmful.intersection([*figures.harms("wait"), _DOWNTIME])
    stated_s = max(map(figures.amount, stated), default=0)
    for stall in figures.harms("stall")[:1]:
        if stated_s < NOTABLE_WAIT_S or figures.amount(stall) >= stated_s + NOTABLE_WAIT_S:
            own = client_outages(result)[stall.role, stall.subject]
            yield own[0].sentence
            if len(own) > 1:
                yield f"That was the longest of its {len(own)} outages."


def _shortfalls(result: RunResult, figures: Figures) -> Iterator[str]:
    for group in result.groups:
        if Figure("missed", group.group) in figures.harmful:
            yield f"{group.shortfall[0].upper()}{group.shortfall[1:]}."


def _repeats(result: RunResult, figures: Figures) -> Iterator[str]:
    if duplicates := figures.amount(Figure("duplicates")):
        yield f"The log has {_counted(duplicates, 'duplicate')}."
    for group in result.groups:
        if repeated := figures.amount(Figure("repeated", group.group)):
            yield f"Group {shown(group.group)} {group.verb} {_counted(repeated)} more than once."


def shown_anomalies(anomalies: Sequence[Anomaly]) -> list[Anomaly]:
    """Return the anomalies, omitting side effects of a listed loss that has the same reason."""
    loss_reasons = {anomaly.reason for anomaly in anomalies if anomaly.name in LOSSES}
    return [anomaly for anomaly in anomalies if anomaly.name not in _CONSEQUENCES or anomaly.reason not in loss_reasons]


def _counted(number: float, noun: str = "record") -> str:
    return f"{number:,} {noun_for(int(number), noun)}"


def _were(number: float) -> str:
    return "was" if number == 1 else "were"
