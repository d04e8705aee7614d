"""Why a copier has not copied a record, or has copied it twice."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from fencepost.analysis.account import faults
from fencepost.analysis.account.chain import event_links
from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Account, Config, Link
from fencepost.analysis.account.of_record import account_of_record, group_history
from fencepost.analysis.account.of_wait import account_of_failure, giving_up
from fencepost.analysis.account.reason import Now, Reason, last_by
from fencepost.analysis.account.records import Record, sent_record
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.clients.copy_names import original_name
from fencepost.analysis.logs.record_paths import record_paths
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import POISON
from fencepost.base.trace.clients import OffsetListed
from fencepost.base.trace.events import (
    ConsumerPlaced,
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    Traced,
)
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.waits import WorkloadStarted


def account_of_copy(run: IndexedRun, harm: Harm) -> Account | None:
    """Return the account of a record that lacks a copy, or of a second copy, if a copier is the cause."""
    return _of_plain_copies(run, harm) or _of_failed_transactions(run, harm)


def _of_failed_transactions(run: IndexedRun, harm: Harm) -> Account | None:
    """Return the account of a failed send, if a copier has tried to copy a harm's record and never succeeded."""
    starts = run.all(WorkloadStarted)
    copiers = dict.fromkeys(start.node for start in starts if start.event.reads and start.event.transactional_id)
    outcomes = [
        outcome
        for copier in copiers
        for outcome in run.of(RecordAcknowledged, RecordFailed, RecordUnknown, node=copier)
        if original_name(outcome.event.value) == harm.value
    ]
    copied_to = {outcome.event.topic for outcome in outcomes if isinstance(outcome.event, RecordAcknowledged)}
    failures = [outcome for outcome in outcomes if outcome.event.topic not in copied_to]
    if not failures:
        return None
    copier = failures[0].node
    errors = {failure.event.error for failure in failures if failure.node == copier}
    return account_of_failure(run, Harm("failed-send", harm.summary, copier), errors)


def _of_plain_copies(run: IndexedRun, harm: Harm) -> Account | None:
    """Return the history of a record in the first group of copiers that left no copy of it, or else several."""
    starts = (start.event for start in run.all(WorkloadStarted))
    copiers = {start.group: start for start in starts if start.reads and start.writes and not start.transactional_id}
    if not copiers or not harm.value:
        return None
    topic = TopicPartition.parse(harm.partition).topic
    missing = [_Copies(run, group, harm.value) for group, copier in copiers.items() if topic in copier.read_topics]
    original = original_name(harm.value) or ""
    repeated = [_Copies(run, group, original) for group, copier in copiers.items() if topic == copier.writes]
    harmed = [one for one in missing if not one.stored_count] + [one for one in repeated if one.stored_count > 1]
    return harmed[0].account(harm) if harmed else None


class _Copies:
    """What one group of copiers without transactions did with one record."""

    def __init__(self, run: IndexedRun, group: str, name: str) -> None:
        self._run, self._group, self._name = run, group, name
        self._members = run.members(group)
        self._reads = [read for read in run.of(RecordConsumed, value=name) if read.node in self._members]
        sends = (sent for member in self._members for sent in run.of(RecordSent, node=member))
        self._attempts = [sent_record(run, sent) for sent in sends if original_name(sent.event.value) == name]
        self.stored_count = sum(map(self._is_stored, self._attempts))

    def account(self, harm: Harm) -> Account | None:
        """Return the record's history, or None if the trace has none."""
        run = self._run
        if not (places := self._reads or run.of(RecordAcknowledged, value=self._name)):
            return None
        place = places[0].event
        key = TopicPartition(place.topic, place.partition)
        harm = replace(harm, partition=str(key), offset=place.offset, value=self._name)
        commits = run.of(OffsetCommitted, partition=key)
        passing = (one for one in commits if one.event.group == self._group and one.event.offset > place.offset)
        commit = next(passing, None)
        events = [event for attempt in self._attempts for event in self._of_attempt(attempt)]
        events += self._repetitions(commit) if self.stored_count else self._losses(commit, key, place.offset)
        if not (links := event_links(run, events)):
            return None
        history = group_history(run, replace(harm, group=self._group), max(link.at_s for link in links))
        return account_of_record(harm, f"{key}@{place.offset} ({self._name})", _distinct([*history, *links]))

    def _is_stored(self, copy: Record) -> bool:
        return any(read.event.final for read in self._run.of(RecordConsumed, value=copy.value))

    def _is_poison(self) -> bool:
        return any(sent.event.payload.startswith(POISON.hex()) for sent in self._run.of(RecordSent, value=self._name))

    def _of_attempt(self, copy: Record) -> Iterator[Reason]:
        run, copier, outcome = self._run, copy.producer, copy.outcome
        partitions = (str(copy.partition),)
        yield Reason("copy-sent", copier, partitions=partitions, evidence=tuple(run.of(RecordSent, value=copy.value)))
        if outcome is None or self._is_stored(copy):
            return
        yield from giving_up(run, copy, outcome.time_us)
        if not isinstance(outcome.event, RecordAcknowledged):
            return
        acks = run.setting.client(copier).acks
        configs = () if acks == "all" else (Config("acks", acks, copier),)
        yield Reason("copy-acknowledged", copier, configs=configs, evidence=(outcome,))
        for path in record_paths(run.trace, copy.partition, copy.offset):
            is_own = copy.sent_us <= path.append.time_us <= outcome.time_us
            if is_own and path.loss is not None:
                yield from faults.last_absence(run, Now(path.loss.time_us, 0), path.append.node, copy.sent_us)
                yield Reason("copy-lost", partitions=partitions, evidence=(path.loss,))

    def _losses(self, commit: Traced[Any] | None, key: TopicPartition, offset: int) -> Iterator[Reason]:
        run = self._run
        if not self._reads:
            lookups = (one for one in run.of(OffsetListed, partition=key) if one.event.client in self._members)
            if lookup := next((one for one in lookups if one.event.offset > offset), None):
                configs = run.client_configs(lookup.event.client, "auto.offset.reset")
                yield Reason("started-beyond", lookup.event.client, (), (str(key),), configs, evidence=(lookup,))
            return
        last_read = self._reads[-1]
        copier = last_read.node
        skips = tuple(config for config in run.client_configs(copier, "on-poison") if config.value == "skip")
        if skips and not self._attempts and self._is_poison():
            yield Reason("not-copied", copier, configs=skips, evidence=(last_read,))
        elif not any(isinstance(one.outcome and one.outcome.event, RecordAcknowledged) for one in self._attempts):
            configs = self._commit_configs(copier)[:1]
            yield from [Reason("early-commit", copier, configs=configs, evidence=(commit,))] if commit else []

    def _repetitions(self, commit: Traced[Any] | None) -> Iterator[Reason]:
        for read in self._reads[1:]:
            assignment = last_by(self._run.of(ConsumerPlaced, node=read.node), read.time_us) or read
            if commit is not None and commit.time_us < assignment.time_us:
                yield Reason("lost-commit", read.node, evidence=(read,))
            else:
                yield Reason("uncommitted-copy", read.node, configs=self._commit_configs(read.node), evidence=(read,))

    def _commit_configs(self, copier: str) -> tuple[Config, ...]:
        return self._run.client_configs(copier, "commit", "enable.auto.commit", "auto.commit.interval.ms")


def _distinct(links: list[Link]) -> list[Link]:
    """Keep the last link about each event. A copier's history and that of its group have some in common."""
    return list({(link.at_s, repr(link.events[-1:])): link for link in links}.values())
