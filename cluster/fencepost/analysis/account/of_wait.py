"""Divides a wait into parts, by asking at each moment what its record is waiting for."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial

from msgspec import structs

from fencepost.analysis.account import faults
from fencepost.analysis.account.chain import event_links, link_of
from fencepost.analysis.account.harm import Harm, HarmKind
from fencepost.analysis.account.link import UNEXPLAINED, Account, Link
from fencepost.analysis.account.of_chain import ThroughChain
from fencepost.analysis.account.of_partition import Partition, quorum_wait
from fencepost.analysis.account.of_read import ReadWait
from fencepost.analysis.account.of_rejection import expired_transaction
from fencepost.analysis.account.of_request import Requests
from fencepost.analysis.account.of_send import SendWait
from fencepost.analysis.account.overlap import SLIVER_US, Blocker
from fencepost.analysis.account.reason import Now, Reason
from fencepost.analysis.account.records import Record, failed_record, waiting_record
from fencepost.analysis.account.run import IndexedRun, reported_configs
from fencepost.analysis.account.wording import meanwhile_sentence, wait_title
from fencepost.analysis.outages.outage import Outage, OutageEvent
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import ABORTED, CLIENT_EXITS, PhaseBegan
from fencepost.base.units import US_PER_SECOND

_TOLD_SHARE = 0.05
"""The events behind a smaller part are left out, unless it is as long as an outage. Its steps are still listed."""
_PERIODS_MAX = 2
"""A reason that recurs more often is one part."""
_MEANWHILE_SHARE = 0.1
"""A shorter wait beside the parts is left out."""
_OUTAGES_MAX = 200
"""One failure can interrupt thousands of partitions alike, and each account takes milliseconds."""
_TRANSITION_S = 0.5
"""An outage does not list a shorter part."""
_ROUTINE_PARTS = (UNEXPLAINED, "linger", "retry", "rejected-again", "initializing", "no-metadata")
"""A send that is soon rejected did not fail because of these, so their settings would mislead."""
_UNKNOWN = Reason(UNEXPLAINED)


@dataclass(slots=True)
class _Part:
    reason: Reason
    start_us: int
    length_us: int
    causes: dict[Reason, None]
    periods: int = 1

    def add(self, other: _Part) -> None:
        self.length_us += other.length_us
        self.causes |= other.causes

    def meanwhile(self) -> list[_Part]:
        return [
            _Part(wait, self.start_us, self.length_us, dict.fromkeys(wait.causes)) for wait in self.reason.meanwhile
        ]


def account_of_wait(run: IndexedRun, harm: Harm) -> Account:
    """Return the account of a client's longest wait, or of an outage of a partition or of the quorum."""
    start_us, end_us = run.time_us(harm.start_s), run.time_us(harm.end_s)
    if harm.kind == "quorum-outage":
        return _account(run, harm, partial(quorum_wait, run))
    if harm.kind == "partition-outage":
        return _account(run, harm, Partition(run, TopicPartition.parse(harm.partition)).outage_blocker(end_us))
    if harm.path:
        chain = ThroughChain(run, harm)
        return _account(run, _of_record(harm, chain.record), chain, chain.copies)
    if (record := waiting_record(run, harm)) is None:
        return _account(run, harm, _without_record(run, harm))
    if harm.kind == "send-wait":
        blocker: Blocker = SendWait(
            Partition(run, record.partition), harm.client, start_us, end_us, offset=record.offset
        )
    else:
        blocker = ReadWait(run, record, harm)
    return _account(run, _of_record(harm, record), blocker, giving_up(run, record, end_us))


def _without_record(run: IndexedRun, harm: Harm) -> Blocker:
    """Return the errors that keep a client from its topics altogether, so that no record shows its wait."""
    clients = run.members(harm.group) if harm.group else [harm.client]
    topics = [Partition(run, TopicPartition(topic, -1)) for topic in harm.topics]
    requests = [Requests(topic, client, run.time_us(harm.start_s)) for topic in topics for client in clients]
    return lambda now: next(filter(None, (own.retry_wait(now) for own in requests)), None)


def with_reasons(run: IndexedRun, outages: Sequence[Outage]) -> tuple[Outage, ...]:
    """Add the parts of their accounts to the events of the first outages of partitions and of the quorum."""
    explained = (_with_parts(run, outage) for outage in outages[:_OUTAGES_MAX])
    return (*explained, *outages[_OUTAGES_MAX:])


def _with_parts(run: IndexedRun, outage: Outage) -> Outage:
    if outage.kind not in ("partition", "controllers") or outage.problem == "blocked":
        return outage
    kind: HarmKind = "partition-outage" if outage.kind == "partition" else "quorum-outage"
    harm = Harm(kind, outage.sentence, partition=outage.name, start_s=outage.start_s, end_s=outage.end_s)
    explained = (part for part in account_of_wait(run, harm).parts if part.kind != UNEXPLAINED)
    states = (OutageEvent(part.at_s, "cluster", part.text, lasted_s=part.wait_s or 0) for part in explained)
    lasting = (state for state in states if state.lasted_s >= _TRANSITION_S)
    return replace(outage, events=tuple(sorted((*outage.events, *lasting), key=lambda event: event.at_s)))


def account_of_failure(run: IndexedRun, harm: Harm, errors: set[str]) -> Account | None:
    """Return the account of a send that ended with one of some errors, if a built-in producer made it."""
    if (record := failed_record(run, harm.client, errors)) is None or record.outcome is None:
        return None
    end_us = record.outcome.time_us
    harm = replace(_of_record(harm, record), start_s=run.seconds(record.sent_us), end_s=run.seconds(end_us))
    blocker = SendWait(Partition(run, record.partition), harm.client, record.sent_us, end_us)
    last_reason = blocker(Now(end_us, end_us))  # a send can fail at once
    causes = _without_healing(run, last_reason.causes if last_reason else (), end_us)
    endings = giving_up(run, record, end_us)
    has_expired = any(config.name.endswith(".ms") for ending in endings for config in ending.configs)
    is_rejected = not has_expired and any(ending.kind == "gave-up" for ending in endings)
    rejection = blocker.rejection(Now(end_us, end_us)) if is_rejected else []
    account = _account(run, harm, blocker, [*causes, *rejection, *endings])
    is_prompt = end_us - record.sent_us < OUTAGE_US
    routine = (*_ROUTINE_PARTS, "rejected") if rejection else _ROUTINE_PARTS
    if is_rejected and is_prompt and all(part.kind in routine for part in account.parts):
        events = tuple(link for link in account.links if link.wait_s is None)
        return Account(f"Why a send of {shown(harm.client)} got no acknowledgement", events, harm)
    return account


def _without_healing(run: IndexedRun, events: Iterable[Reason], end_us: int) -> list[Reason]:
    """Omit the effects of the final healing, if the wait had ended before them."""
    healings_us = [began.time_us for began in run.of(PhaseBegan, phase="heal")]
    return [event for event in events if event.time_us <= end_us or event.time_us < min(healings_us, default=0)]


def _of_record(harm: Harm, record: Record) -> Harm:
    return replace(harm, partition=str(record.partition), offset=record.offset, value=record.value)


def giving_up(run: IndexedRun, record: Record, end_us: int) -> list[Reason]:
    """Return the failure with which a wait ended, and the configs that its producer reported for it."""
    outcome = record.outcome
    if outcome is None or not hasattr(outcome.event, "error") or abs(outcome.time_us - end_us) > SLIVER_US:
        return []
    if outcome.event.error in CLIENT_EXITS:
        return faults.absence(run, Now(outcome.time_us + SLIVER_US, 0), record.producer)
    if outcome.event.error == ABORTED:
        return [Reason("aborted", record.producer, evidence=(outcome,))]
    configs = reported_configs(record.producer, *outcome.event.limits)
    failure = Reason("gave-up", record.producer, configs=configs, detail=outcome.event.error, evidence=(outcome,))
    return [*expired_transaction(run, record.producer, record.sent_us, outcome.time_us), failure]


def _account(run: IndexedRun, harm: Harm, blocker: Blocker, endings: list[Reason] | None = None) -> Account:
    start_us, end_us = run.time_us(harm.start_s), run.time_us(harm.end_s)
    stretches = list(_stretches(blocker, start_us, end_us))
    beside = _joined([wait for stretch in stretches for wait in stretch.meanwhile()])
    beside = [wait for wait in beside if wait.length_us >= max(OUTAGE_US, _MEANWHILE_SHARE * (end_us - start_us))]
    parts = _joined(stretches)
    told: list[Reason] = []
    for part in (*parts, *beside):
        if part.length_us >= min(OUTAGE_US, _TOLD_SHARE * (end_us - start_us)):
            told += part.causes
            told += (end for cause in part.causes for end in faults.ending(run, cause, part.start_us + part.length_us))
    told = _without_healing(run, told, end_us)
    links = [*event_links(run, [*told, *(endings or ())]), *_part_links(run, parts)]
    links += (_meanwhile_link(run, wait) for wait in beside)
    wait_s = round(harm.end_s - harm.start_s, 3)
    return Account(wait_title(harm, wait_s), tuple(sorted(links, key=lambda link: link.at_s)), harm, wait_s)


def _stretches(blocker: Blocker, start_us: int, end_us: int) -> Iterator[_Part]:
    while start_us < end_us:
        now = Now(start_us, end_us)
        reason = blocker(now) or _UNKNOWN
        yield _Part(reason, start_us, now.until_us - start_us, dict.fromkeys(reason.causes))
        start_us = now.until_us


def _joined(stretches: list[_Part]) -> list[_Part]:
    """Join the stretches that say the same: those that are adjacent, and all of a reason that keeps recurring."""
    periods: list[_Part] = []
    latest: dict[object, _Part] = {}
    ends_us: dict[object, int] = {}
    for stretch in stretches:
        key = stretch.reason.statement
        if key in latest and stretch.start_us - ends_us[key] <= SLIVER_US:
            latest[key].add(stretch)
        else:
            latest[key] = stretch
            periods.append(stretch)
        ends_us[key] = stretch.start_us + stretch.length_us
    counts = Counter(period.reason.statement for period in periods)
    parts: dict[object, _Part] = {}
    for index, period in enumerate(periods):
        key = period.reason.statement
        is_recurring = counts[key] > _PERIODS_MAX or period.reason is _UNKNOWN
        part = parts.setdefault(key if is_recurring else index, period)
        if part is not period:
            is_mostly_here = period.reason is _UNKNOWN and period.length_us > part.length_us
            if part.length_us <= SLIVER_US or is_mostly_here:
                part.start_us = period.start_us
            part.add(period)
            part.periods += 1
    return list(parts.values())


def _meanwhile_link(run: IndexedRun, wait: _Part) -> Link:
    link, length_s = link_of(run, wait.reason, wait.start_us), round(wait.length_us / US_PER_SECOND, 3)
    text = meanwhile_sentence(structs.replace(wait.reason, configs=link.configs), length_s)
    return replace(link, text=text, meanwhile_s=length_s, steps=faults.steps_of(wait.causes))


def _part_links(run: IndexedRun, parts: list[_Part]) -> Iterator[Link]:
    """Round the running total, so that the parts add up to the wait."""
    total_us = 0
    for part in parts:
        wait_ms = round((total_us + part.length_us) / 1000) - round(total_us / 1000)
        total_us += part.length_us
        if wait_ms:
            link = link_of(run, part.reason, part.start_us, part.periods)
            yield replace(link, wait_s=wait_ms / 1000, steps=faults.steps_of(part.causes))
