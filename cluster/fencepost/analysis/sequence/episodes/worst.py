"""The worst harm of a run's result: the record that its account follows, or the period of an outage."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import UNEXPLAINED
from fencepost.analysis.account.of_partition import Partition, quorum_wait
from fencepost.analysis.clients.model import Send
from fencepost.analysis.outages.thresholds import DEGRADED_LATENCY_US
from fencepost.analysis.sequence.circumstances import Circumstances
from fencepost.analysis.sequence.conversation import Conversation, awaited
from fencepost.analysis.sequence.episodes.client_messages import client_failures, is_setback
from fencepost.analysis.sequence.episodes.election import elections, episode_of_election
from fencepost.analysis.sequence.episodes.episode import Episode
from fencepost.analysis.sequence.episodes.failover import failover_episode, failovers
from fencepost.analysis.sequence.episodes.group import rebalance_episode, rebalances
from fencepost.analysis.sequence.episodes.read import members_of, read_episode
from fencepost.analysis.sequence.episodes.record import Write, offset_episode, write_episode
from fencepost.analysis.sequence.faults import faults_in_the_way
from fencepost.analysis.sequence.followed_record import FollowedRecord, record_of, records_at
from fencepost.analysis.sequence.query import Query, QueryError
from fencepost.analysis.sequence.sends import value_of
from fencepost.base.ids import TopicPartition
from fencepost.base.units import US_PER_SECOND

_ROUNDING_US = 1000
"""A result has its times in milliseconds."""


def harm_episode(conversation: Conversation, _query: Query) -> Episode:
    """Return the episode of the worst harm. Its title begins with the figure and its reason. Raises QueryError."""
    if (harm := conversation.harm) is None:
        raise QueryError("No harm was measured. Choose a record, an election, or all messages.")
    record = _harmed_record(conversation, harm)
    if harm.kind == "final-state":
        episode = _history_episode(conversation, harm)
    elif harm.kind == "group-state":
        episode = _rebalance_episode(conversation, harm)
    elif record is None:
        episode = _outage_episode(conversation, harm)
    elif harm.kind in ("read", "read-wait") and record.copies and members_of(conversation, harm):
        episode = read_episode(conversation, harm, record)
    else:
        episode = _write_episode(conversation, harm, record)
    return replace(episode, title=" ".join(filter(None, (harm.summary, _longest_part(conversation), episode.title))))


def _longest_part(conversation: Conversation) -> str:
    """Return the part of the account that explains most of its wait, or an empty string."""
    explained = (part for part in conversation.accounts[0].parts if part.kind != UNEXPLAINED)
    notable = (part for part in explained if (part.wait_s or 0) >= DEGRADED_LATENCY_US / US_PER_SECOND)
    longest = max(notable, key=lambda part: part.wait_s or 0, default=None)
    return "" if longest is None else longest.text


def _history_episode(conversation: Conversation, harm: Harm) -> Episode:
    """Return every leader and ISR that a partition had, and the faults of its brokers."""
    circumstances, end_us = Circumstances(conversation, harm.partition), conversation.time_us(harm.end_s)
    events = faults_in_the_way(conversation, 0, end_us, {*circumstances.replicas, *conversation.controllers}, [])
    events += circumstances.changes(0, end_us)
    return Episode.of(f"These are all leaders and ISRs of {harm.partition}.", [], events, partition=harm.partition)


def _rebalance_episode(conversation: Conversation, harm: Harm) -> Episode:
    """Return the last rebalance that had begun when a group failed a check."""
    failed_us = conversation.time_us(harm.end_s) + _ROUNDING_US
    for changes in reversed(rebalances(conversation).get(harm.group, [])):
        if changes[0].time_us <= failed_us:
            return rebalance_episode(conversation, harm.group, changes)
    return _outage_episode(conversation, harm)


def _write_episode(conversation: Conversation, harm: Harm, record: FollowedRecord) -> Episode:
    if harm.kind == "order" and (later := record.send) and (earlier := _overtaken_by(conversation, later)):
        circumstances = Circumstances(conversation, str(record.partition))
        writes = [Write(conversation, written, circumstances) for written in (record_of(conversation, earlier), record)]
        offsets = f"{earlier.offset} and {later.offset}"
        return write_episode(
            f"{value_of(earlier)} is sent before {value_of(later)}, but they get the offsets {offsets}.", writes
        )
    if not record.copies:
        return offset_episode(conversation, -1, record, ())
    first = record.copies[0]
    at_offset = records_at(conversation, record.partition, first.offset) if first.loss else []
    successors = [candidate for candidate in at_offset if candidate.copies[0].append.time_us > first.append.time_us]
    return replace(
        offset_episode(conversation, first.offset, record, successors), selection=Query("record", record.name)
    )


def _overtaken_by(conversation: Conversation, send: Send) -> Send | None:
    """Return the producer's last earlier send that has a higher offset."""
    sends = list(conversation.sends.by_value.values())
    for earlier in reversed(sends[: sends.index(send)]):
        if (earlier.producer, earlier.partition) == (send.producer, send.partition) and earlier.offset > send.offset:
            return earlier
    return None


def _harmed_record(conversation: Conversation, harm: Harm) -> FollowedRecord | None:
    if (send := conversation.sends.by_value.get(harm.value)) is not None:
        return record_of(conversation, send)
    if harm.offset < 0:
        return None
    records = records_at(conversation, TopicPartition.parse(harm.partition), harm.offset)
    return records[-1 if harm.kind == "read" else 0] if records else None


def _outage_episode(conversation: Conversation, harm: Harm) -> Episode:
    """Return the election or the failover in an outage, or else its faults and its clients' setbacks."""
    start_us, end_us = conversation.time_us(harm.start_s), conversation.time_us(harm.end_s) + _ROUNDING_US
    if harm.kind == "quorum-outage":
        for changes in reversed(elections(conversation)):
            if changes[0].time_us <= end_us and changes[-1].time_us >= start_us:
                return episode_of_election(conversation, changes)
    for _, new in failovers(conversation).get(harm.partition, ()):
        if start_us <= new.time_us <= end_us:
            query = Query("failover", harm.partition, from_us=new.time_us - conversation.zero_us)
            return failover_episode(conversation, query)
    circumstances = Circumstances(conversation, harm.partition)
    clients = members_of(conversation, harm) or [harm.client]
    messages = [
        message
        for message in conversation.messages.between(start_us, end_us, parties=clients)
        if is_setback(message, "")
    ]
    parties = {*clients, *(circumstances.replicas or conversation.nodes.values()), *conversation.controllers}
    events = faults_in_the_way(conversation, start_us, end_us, parties, messages)
    events += circumstances.changes(start_us - _ROUNDING_US, end_us)
    events += client_failures(conversation, clients, start_us, end_us)
    run = conversation.run
    blocker = (
        Partition(run, TopicPartition.parse(harm.partition)).any_wait if harm.partition else partial(quorum_wait, run)
    )
    return Episode.of("", messages, events, partition=harm.partition, waiting_for=partial(awaited, blocker))
