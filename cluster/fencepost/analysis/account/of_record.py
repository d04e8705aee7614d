"""The accounts that are no waits: a record's history, rebalances, a reader that was overtaken, a run without harm."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import islice
from sys import maxsize
from typing import Any

from fencepost.analysis.account import faults
from fencepost.analysis.account.chain import event_links
from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Account, Config, Link
from fencepost.analysis.account.of_group import GroupWait, ownerships, reassignments
from fencepost.analysis.account.of_partition import Partition
from fencepost.analysis.account.of_topic import early_expiry
from fencepost.analysis.account.reason import Now, Reason, between, last_by
from fencepost.analysis.account.record_event import RecordEvent
from fencepost.analysis.account.records import appends_of
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.account.wording import with_configs
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.wording import count
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import NO_NODE, TopicPartition, is_internal_topic
from fencepost.base.own_clients import is_probe
from fencepost.base.plain_text import shown
from fencepost.base.trace import events
from fencepost.base.trace.clients import ProduceCompleted, RequestFailed
from fencepost.base.trace.events import Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import GroupStateChanged, MemberRemoved, OffsetRemoved
from fencepost.base.trace.restarts import BrokerPhaseBegan
from fencepost.base.trace.shares import ShareRecordProcessed

_LISTED_MAX = 6
_REBALANCES_MAX = 3
_MARKERS = ("when", "note", "heal")


def history_link(run: IndexedRun, event: RecordEvent, partition: str) -> Link:
    """Return an event of a record's history, with the step and the settings behind it."""
    traced = event.traced
    configs = _deciding_configs(run, traced)
    return Link(
        event.kind,
        run.seconds(traced.time_us),
        with_configs(event.clause, configs),
        subject="" if event.step else event.subject,
        parties=event.step.targets if event.step else (),
        partitions=(partition,),
        steps=_steps_behind(run, traced),
        configs=configs,
        events=(traced.to_json(),),
    )


def fact_link(run: IndexedRun, kind: str, at_s: float, clause: str, rows: tuple[dict[str, Any], ...]) -> Link:
    """Return a fact of an anomaly's cause. `causes.facts` has its kind and its wording."""
    evidence = list(map(Traced.from_json, rows))
    configs = next(filter(None, (_deciding_configs(run, traced) for traced in evidence)), ())
    steps = tuple(step for traced in evidence for step in _steps_behind(run, traced))
    return Link(kind, round(at_s, 3), with_configs(clause, configs), steps=steps, configs=configs, events=rows)


def _steps_behind(run: IndexedRun, traced: Traced[Any]) -> tuple[str, ...]:
    if isinstance(traced.event, events.NodeFaulted | ClientFaulted):
        return faults.process_event(run, traced).steps
    return (traced.event.step,) if isinstance(traced.event, events.StepFired) else ()


def _deciding_configs(run: IndexedRun, traced: Traced[Any]) -> tuple[Config, ...]:
    match event := traced.event:
        case events.RecordAcknowledged(offset=-1):
            return (Config("acks", "0", traced.node),)
        case events.RecordAcknowledged():
            response = last_by(run.of(ProduceCompleted, client=traced.node), traced.time_us)
            return (Config("acks", "1", traced.node),) if response and response.event.acks == 1 else ()
        case events.LogStartMoved(reason="retention") if not early_expiry(run, traced):
            setting = run.topic_setting(event.topic, traced.node, traced.time_us)
            limits = {"retention.ms": setting.retention_ms, "retention.bytes": setting.retention_bytes}
            return tuple(Config(name, str(limit), event.topic) for name, limit in limits.items() if limit is not None)
        case OffsetRemoved(reason="expired"):
            return run.broker_configs(traced.node, traced.time_us, "offsets.retention.minutes")
    return ()


def expiry_links(run: IndexedRun, links: list[Link]) -> list[Link]:
    """Return the old timestamps behind the first deletion among some links, if they caused it."""
    rows = (row for link in links for row in link.events if row["kind"] == events.LogStartMoved.kind)
    expiries = (early_expiry(run, Traced.from_json(row)) for row in rows)
    return event_links(run, islice(filter(None, expiries), 1))


def account_of_record(harm: Harm, subject: str, links: list[Link]) -> Account:
    """Return the account of a record that was lost, skipped, repeated or reordered."""
    ordered = tuple(sorted(links, key=lambda link: link.at_s))
    if ordered:
        harm = replace(harm, start_s=ordered[0].at_s, end_s=ordered[-1].at_s)
    return Account(f"History of {subject}", ordered, harm)


def group_history(run: IndexedRun, harm: Harm, end_s: float) -> list[Link]:
    """Return who processed a record, and what happened to its group's members from its send until a time."""
    key, end_us = TopicPartition.parse(harm.partition), run.time_us(end_s) + 1000
    appends = appends_of(run, key, harm.offset, 0, maxsize)
    start_us, members = appends[0].time_us if appends else end_us, run.members(harm.group)
    reads = run.of(events.RecordConsumed, ShareRecordProcessed, partition=key)
    own = [read for read in reads if read.node in members and read.event.offset == harm.offset]
    found = [Reason("processed", read.node, evidence=(read,)) for read in own[:2]]
    for name in members:
        found += faults.absence(run, Now(start_us, 0), name)
        found += (faults.process_event(run, one) for one in between(faults.processes(run, name), start_us, end_us))
    group = GroupWait(run, harm.group, harm.partition, start_us)
    for removal in between(run.of(MemberRemoved, group=harm.group), start_us, end_us):
        found += group.removal_events(removal, with_timer=True)
    return event_links(run, found)


def account_of_rebalances(run: IndexedRun, harm: Harm) -> Account | None:
    """Return what began the last rebalances of a group before its state failed a check."""
    rebalances = GroupWait(run, harm.group, "", run.zero_us).rebalance_causes(run.time_us(harm.end_s) + 1000)
    links = event_links(run, (event for causes in rebalances[-_REBALANCES_MAX:] for event in causes))
    return Account(f"Why group {shown(harm.group)} rebalanced", tuple(links), harm) if links else None


def overtaken_readers(run: IndexedRun) -> Iterator[Account]:
    """Yield an account for each built-in consumer without a group whose next records were deleted."""
    errors = [one for one in run.of(RequestFailed, error="OFFSET_OUT_OF_RANGE") if one.event.api == "Fetch"]
    for reader in dict.fromkeys(error.event.client for error in errors):
        workload = run.workload(reader, run.zero_us)
        if workload.group or not workload.reads:
            continue
        own = (error for error in errors if error.event.client == reader)
        gaps = [gap for error in own for name in error.event.partitions if (gap := _gap(run, error, name))]
        if missed := {(ack.event.topic, ack.event.partition, ack.event.offset) for acks, _ in gaps for ack in acks}:
            (first, *_), causes = gaps[0]
            summary = f"{shown(reader)} missed {count(len(missed))}, because the log was deleted beyond its position."
            partition = str(TopicPartition(first.event.topic, first.event.partition))
            harm = Harm("read", summary, reader, "", partition, first.event.offset, first.event.value)
            yield account_of_record(harm, f"{partition}@{harm.offset} ({harm.value})", event_links(run, causes))


def _gap(run: IndexedRun, error: Traced[RequestFailed], name: str) -> tuple[list[Traced[Any]], list[Reason]] | None:
    """Return the acknowledged records that a reader passed over after an error, and the events that led to that."""
    key, reader, then = TopicPartition.parse(name), error.event.client, Now(error.time_us, 0)
    reads = [read for read in run.of(events.RecordConsumed, partition=key) if read.node == reader]
    last, following = then.last(reads), then.next(reads)
    if last is None:
        return None
    deletions = between(run.of(events.LogStartMoved, partition=key), 0, error.time_us)
    passing = [
        one for one in deletions if one.node == error.node and one.event.log_start_offset > last.event.offset + 1
    ]
    if not passing:
        return None
    end = following.event.offset if following else passing[-1].event.log_start_offset
    acks = run.of(events.RecordAcknowledged, partition=key)
    missed = [ack for ack in acks if last.event.offset < ack.event.offset < end and not is_probe(ack.event.value)]
    deletion = passing[0]
    configs = _deciding_configs(run, deletion)
    expiry = early_expiry(run, deletion)
    requested = [] if configs or expiry else faults.operations(run, deletion.time_us, "delete-records")
    policy = run.client_configs(reader, "auto.offset.reset")
    causes = [
        *faults.last_absence(run, then, reader, last.time_us),
        *faults.past_faults(run, then, reader, error.node, last.time_us),
        *requested,
        Reason("deleted", deletion.node, (reader,), (name,), configs, evidence=(deletion,)),
        *([expiry] if expiry else []),
        Reason("skipped", reader, configs=policy, detail=count(len(missed)), evidence=(error,)),
    ]
    return (missed, causes) if missed else None


def what_happened(run: IndexedRun, end_us: int, harm: Harm | None = None) -> Account:
    """Return a short list of the faults and of the cluster's reactions, for a run or a harm without a chain."""
    links = event_links(run, (event for event in _changes(run) if run.zero_us <= event.time_us < end_us))
    title = "What happened" if len(links) <= _LISTED_MAX else f"The first {_LISTED_MAX} of {len(links)} events"
    return Account(title, tuple(links[:_LISTED_MAX]), harm)


def _changes(run: IndexedRun) -> Iterator[Reason]:
    for change in run.all(events.NodeFaulted, ClientFaulted):
        yield faults.process_event(run, change)
    for start in run.of(events.NodeFaulted, state="started"):
        yield from _old_session(run, start)
    for step in run.steps:
        kind = kind_of(step.event.action)
        if not (kind.interrupts_process or step.event.action in (*faults.PLAIN_ACTIONS, *_MARKERS)):
            yield faults.step_event(run, step)
    for activated in run.all(events.ControllerActivated):
        yield Reason("controller", activated.node, evidence=(activated,))
    yield from _elections(run)
    for group in dict.fromkeys(state.event.group for state in run.all(GroupStateChanged)):
        yield from reassignments(group, ownerships(run, group))


def _elections(run: IndexedRun) -> Iterator[Reason]:
    """Yield the new leaders of users' partitions, if they were running."""
    leaders: dict[TopicPartition, int] = {}
    for state in run.all(events.PartitionMetadataApplied):
        key, leader = TopicPartition(state.event.topic, state.event.partition), state.event.leader
        has_changed = leaders.setdefault(key, leader) != leader
        leaders[key] = leader
        if not has_changed or leader == NO_NODE or is_internal_topic(key.topic):
            continue
        is_first_to_apply = last_by(run.states(key), state.time_us) is state
        if is_first_to_apply and not faults.absence(run, Now(state.time_us, 0), run.name(leader)):
            yield Partition(run, key).election_event(state)


def _old_session(run: IndexedRun, start: Traced[events.NodeFaulted]) -> Iterator[Reason]:
    """Yield why a broker that restarted at once stayed out of service."""
    broker, then = start.event.target, Now(start.time_us, 0)
    ready, active = then.next(run.of(events.NodeReady, node=broker)), then.last(run.all(events.ControllerActivated))
    if ready is None or active is None or broker in run.voters or ready.time_us - start.time_us < OUTAGE_US:
        return
    if between(run.of(BrokerPhaseBegan, node=broker), start.time_us, ready.time_us):
        return  # its start-up takes time, too
    ended_us = faults.last_absence(run, then, broker)[0].time_us
    for session in run.broker_configs(active.node, start.time_us, "broker.session.timeout.ms"):
        is_most_of_session_left = start.time_us - ended_us < 1000 * int(session.value) // 2
        if is_most_of_session_left:
            yield Reason("old-session", broker, configs=(session,), evidence=(start,))
            yield Reason("ready", broker, evidence=(ready,))
