"""Finds the short windows in which a standard failure does its worst. Each is a further case, which waits for it.

The windows follow from the clients' settings alone, so that a design without one gets no such case.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from fencepost.base.config.configs import Configs
from fencepost.lab.argument_text import as_argument
from fencepost.scenario.language.keys.client_configs import heartbeat_and_session_ms
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.library_configs import value_in_effect
from fencepost.scenario.language.planning import failure_targets as targets
from fencepost.scenario.language.planning.broker_targets import leaders_written_by, transaction_coordinator
from fencepost.scenario.language.planning.failure_own_steps import topic_size
from fencepost.scenario.language.planning.failure_targets import Target, Zone
from fencepost.scenario.language.planning.plan import Plan

_AUTO_COMMIT_MS = 5000
_LATE_HEARTBEAT_MS = 1000
"""How late a heartbeat may be, as when the member must first connect again."""


class Window(NamedTuple):
    """`name` ends the name of a case, whose failure comes when `condition` is true."""

    name: str
    condition: str
    slow_member: str = ""
    slow_work_us: int = 0
    """How long that member works on a record until the failure, so that a timer's commit falls into its work."""


def of_member(plan: Plan, name: str, *, is_crash: bool) -> Iterator[Window]:
    """Yield the windows of one instance of a member or copier."""
    client = plan.clients[name]
    if client.is_transactional:
        yield _in_transaction(name, client)
    elif client.is_plain_copier and not _commits_early(client):
        if client.acks != 0:
            yield Window("at-work", f"unanswered({name}) > 0")
    elif client.group is not None and is_crash and _commits_early(client):
        yield _after_early_commit(name, client)
    elif (client.group or client.share_group) and client.work:
        yield Window("at-work", f"commit-lag({name}) > 0")


def racing_members(plan: Plan, names: Iterable[str], silence_us: int) -> list[str]:
    """Return the members whose session outlasts a silence only if it begins soon after a heartbeat."""
    configs = Configs.of({**plan.cluster.presets, **plan.cluster.properties}, plan.cluster.profile)

    def is_racing(client: Client) -> bool:
        if client.share_group is not None or client.has_member_epochs:
            prefix = "group.consumer" if client.share_group is None else "group.share"
            heartbeat_ms = configs.integer(f"{prefix}.heartbeat.interval.ms")
            session_ms = configs.integer(f"{prefix}.session.timeout.ms")
        else:
            heartbeat_ms, session_ms = heartbeat_and_session_ms(client)
        spare_ms = session_ms - silence_us / 1000
        return 0 < spare_ms < heartbeat_ms + _LATE_HEARTBEAT_MS

    return [name for name in names if is_racing(plan.clients[name])]


def _commits_early(member: Client) -> bool:
    """Whether a member can commit a record that it is still working on, or whose copy it has yet to deliver."""
    if not member.commits_automatically:
        return member.commit != "after"
    has_timer = member.library != "java"
    if has_timer:
        return not member.stores_after_work and (member.is_plain_copier or member.work > 0)
    return member.is_plain_copier


def _after_early_commit(name: str, member: Client) -> Window:
    window = Window("at-work", f"commit-lag({name}) < 0")
    if not member.commits_automatically:
        return window
    interval_us = 1000 * int(value_in_effect(member, "auto.commit.interval.ms") or _AUTO_COMMIT_MS)
    return (
        window if member.work > interval_us else window._replace(slow_member=name, slow_work_us=interval_us + 100_000)
    )


def _in_transaction(name: str, client: Client) -> Window:
    return Window("in-transaction", f"txn-partitions({as_argument(client.transactional_id or name)}) > 0")


def of_brokers(plan: Plan, *, keeps_leader: bool) -> Iterator[tuple[Target, Window]]:
    """Yield the windows of the writers, each with a broker that has a part in it.

    If the broker `keeps_leader`ship, a write needs no replica to be stored twice.
    """
    for stated, name in _writers(plan).items():
        client = plan.clients[name]
        leaders = leaders_written_by(plan, client)
        if client.is_transactional:
            window = _in_transaction(name, client)._replace(name=f"{stated}-in-transaction")
            yield from ((target, window) for target in leaders)
            yield transaction_coordinator(plan, name), window._replace(name="in-transaction")
        elif _may_duplicate(plan, client, keeps_leader=keeps_leader):
            yield from ((target, _unanswered(stated, target.selector)) for target in leaders)


def of_zone(plan: Plan, zone: Zone) -> Iterator[Window]:
    """Yield the windows of the clients that are lost with a zone, and of the others' writes to its brokers."""
    lost = _representatives(plan, zone.clients)
    for name in lost:
        client = plan.clients[name]
        is_open_anyway = client.commits_automatically and not _commits_early(client)  # until its next commit
        if not is_open_anyway:
            yield from (own._replace(name=f"{name}-{own.name}") for own in of_member(plan, name, is_crash=True))
    if set(zone.nodes).isdisjoint(targets.first_brokers(plan)):
        return
    for stated, name in _writers(plan, without=zone.clients).items():
        client = plan.clients[name]
        if client.is_transactional and stated not in map(plan.stated_name, lost):
            yield _in_transaction(name, client)._replace(name=f"{name}-in-transaction")
        elif _may_duplicate(plan, client, keeps_leader=False):
            yield _unanswered(name, f"rack({zone.name})")


def _unanswered(writer: str, brokers: str) -> Window:
    return Window(f"{writer}-unanswered", f"unanswered({writer}, {brokers}) > 0")


def _may_duplicate(plan: Plan, writer: Client, *, keeps_leader: bool) -> bool:
    if writer.is_idempotent or writer.acks == 0:
        return False
    is_replicated = topic_size(plan, writer.writes).replication_factor > 1
    return keeps_leader or (writer.acks == "all" and is_replicated)


def _writers(plan: Plan, without: Sequence[str] = ()) -> dict[str, str]:
    """Return the first running instance of each stated client that writes."""
    writers: dict[str, str] = {}
    for name, client in targets.running_clients(plan).items():
        if client.writes and name not in without:
            writers.setdefault(plan.stated_name(name), name)
    return writers


def _representatives(plan: Plan, names: Sequence[str]) -> list[str]:
    """Return one instance of each stated client, or all if some may get no records."""
    first = {plan.stated_name(name): name for name in reversed(names)}
    return [name for name in names if name in first.values() or targets.may_be_idle(plan, plan.clients[name])]
