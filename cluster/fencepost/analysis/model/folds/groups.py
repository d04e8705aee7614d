"""The state keys of consumer groups.

    groups                   all group IDs
    group/g1/...             protocol, state, generation, coordinator, leader, members, roster, owned, partitions,
                             external
    member/g1/ID             the client ID of a share group's member
    client/w1/...            group, session-timeout
    owner/orders-0/g1        a member of the roster: {id, client, label}, and whether it `is_revoking`
    committed/orders-0/g1    the committed offset
    cursor/orders-0/g1       the position of the member that read the partition last
    repeated/orders-0/g1     {total, ranges} of the records that were processed again; only the newest ranges
    skipped/orders-0/g1      the same for records that the group passed over

`protocol` is consumer (KIP-848) or share, and absent for a classic group. A KIP-848 member owns a partition from its
assignment until it reports that it has revoked it.

Brokers cannot see processing, so for an `external` group these describe fetches. A fetch does not name its group: it
is attributed by client ID and partition, and ignored if that matches several groups.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from fencepost.analysis.model.entities import Group
from fencepost.analysis.model.event_text import generation_text
from fencepost.analysis.model.folds.frame import FrameBuilder, Handlers
from fencepost.analysis.model.folds.transactions import TransactionFold
from fencepost.base.ids import TopicPartition
from fencepost.base.trace import groups
from fencepost.base.trace.clients import OffsetListed, RecordsFetched
from fencepost.base.trace.events import RecordConsumed, TopicDeleted, Traced
from fencepost.base.trace.shares import ShareMemberAssigned

Range = tuple[int, int]

_RANGES_SHOWN = 8
_MEMBER_SUFFIX = len("-00000000-0000-0000-0000-000000000000")
"""A classic member ID is the client ID or the instance ID, followed by a UUID."""


def _without(ranges: list[Range], holes: Iterable[Range]) -> list[Range]:
    for low, high in holes:
        parts = (part for first, end in ranges for part in ((first, min(end, low)), (max(first, high), end)))
        ranges = [(first, end) for first, end in parts if first < end]
    return ranges


def _joined(ranges: list[Range]) -> list[Range]:
    joined: list[Range] = []
    for first, end in sorted(ranges):
        if joined and first <= joined[-1][1]:
            joined[-1] = joined[-1][0], max(end, joined[-1][1])
        else:
            joined.append((first, end))
    return joined


@dataclass(slots=True)
class _Progress:
    """What a group has read of one partition: everything from `first` to `end`, except for the gaps."""

    first: int
    end: int
    gaps: list[Range] = field(default_factory=list)
    skipped: list[Range] = field(default_factory=list)
    repeated: list[Range] = field(default_factory=list)


@dataclass(slots=True)
class _Member:
    """A member of a KIP-848 or share group."""

    client: str = ""
    assigned: tuple[str, ...] = ()
    reported: tuple[str, ...] = ()


class GroupFold:
    """Follows membership, ownership and progress."""

    def __init__(self, out: FrameBuilder, transactions: TransactionFold) -> None:
        self._out = out
        self._transactions = transactions
        self._progress: dict[tuple[str, str], _Progress] = {}
        self._members: dict[str, dict[str, _Member]] = defaultdict(dict)
        self._readers: dict[tuple[str, str], dict[str, None]] = defaultdict(dict)  # groups, by client and partition

    def handlers(self) -> Handlers:
        assignments = groups.ConsumerAssigned, groups.ConsumerReported, ShareMemberAssigned
        return {
            **dict.fromkeys((groups.GroupStateChanged, groups.GroupAssigned), self._on_group),
            **dict.fromkeys(assignments, self._on_member),
            groups.ConsumerGone: self._on_member_gone,
            OffsetListed: self._on_listed,
            **dict.fromkeys((groups.OffsetCommitted, groups.TxnOffsetResolved, groups.OffsetRemoved), self._on_offset),
            groups.JoinRequested: self._on_join,
            RecordConsumed: self._on_consumed,
            RecordsFetched: self._on_fetched,
            TopicDeleted: self._on_topic_deleted,
        }

    def _on_join(self, traced: Traced, event: groups.JoinRequested) -> None:
        self._out.put(f"client/{event.client}/session-timeout", event.session_timeout_ms * 1000)

    def _on_member(
        self, traced: Traced, event: groups.ConsumerAssigned | groups.ConsumerReported | ShareMemberAssigned
    ) -> None:
        member = self._members[event.group].setdefault(event.member, _Member())
        if isinstance(event, groups.ConsumerReported):
            member.reported = event.partitions
        else:
            member.assigned, member.client = event.partitions, event.client or member.client
        if isinstance(event, ShareMemberAssigned):
            self._out.put(f"member/{event.group}/{event.member}", event.client)
        self._out.put(
            f"group/{event.group}/protocol", "share" if isinstance(event, ShareMemberAssigned) else "consumer"
        )
        self._on_group(traced, event)

    def _on_member_gone(self, traced: Traced, event: groups.ConsumerGone) -> None:
        self._members[event.group].pop(event.member, None)
        self._on_group(traced, event)

    def _on_group(self, traced: Traced, event: Any) -> None:
        out, group = self._out, self._out.cluster.group(event.group)
        prefix, modern = f"group/{group.name}/", self._members[group.name]
        if group.leader:  # only a classic group has one
            out.put(prefix + "protocol", None)
        protocol = out.state.get(prefix + "protocol")
        roster = _roster(group, modern if protocol else None)
        owned = {member: list(partitions) for member, partitions in group.owned.items()}
        owned |= {key: list(dict.fromkeys((*one.assigned, *one.reported))) for key, one in modern.items()}
        out.include("groups", group.name)
        if group.members and group.generation > max(0, out.state.get(prefix + "generation", 0)):
            out.mark("rebalance", generation_text(group), group.name)
        keys = {
            "state": group.state,
            "generation": group.generation,
            "coordinator": traced.node,
            "leader": group.leader,
            "members": list(group.members),
            "roster": roster,
            "owned": owned,
        }
        for key, value in keys.items():
            out.put(prefix + key, value)
        owners: dict[str, dict[str, Any]] = {}
        for member in roster:
            out.put(f"client/{member['client']}/group", group.name)
            for partition in owned.get(member["id"], ()):
                out.include(prefix + "partitions", partition)
                if protocol != "share":
                    is_revoking = member["id"] in modern and partition not in modern[member["id"]].assigned
                    owners[partition] = {**member, "is_revoking": True} if is_revoking else member
                    self._readers[member["client"], partition][group.name] = None
        for partition in out.state.get(prefix + "partitions", ()):
            out.put(f"owner/{partition}/{group.name}", owners.get(partition))

    def _on_listed(self, traced: Traced, event: OffsetListed) -> None:
        """A member that has neither a committed offset nor a position starts at the offset that it looks up."""
        out, partition = self._out, f"{event.topic}-{event.partition}"
        for group in self._readers.get((event.client, partition), ()):
            if all(out.state.get(f"{kind}/{partition}/{group}") is None for kind in ("cursor", "committed")):
                out.put(f"cursor/{partition}/{group}", event.offset if event.offset >= 0 else None)

    def _on_offset(self, traced: Traced, event: Any) -> None:
        out, key = self._out, TopicPartition(event.topic, event.partition)
        offset = out.cluster.group(event.group).committed.get(key)
        out.put(f"committed/{key}/{event.group}", offset)
        if offset is not None:
            out.include("groups", event.group)
            out.include(f"group/{event.group}/partitions", str(key))
            out.put(f"group/{event.group}/coordinator", traced.node)

    def _on_topic_deleted(self, traced: Traced, event: TopicDeleted) -> None:
        out, existing = self._out, set(self._out.state["partitions"])
        self._progress = {key: progress for key, progress in self._progress.items() if key[0] in existing}
        for key in [f"group/{group}/partitions" for group in out.state.get("groups", ())]:
            out.put(key, [name for name in out.state.get(key, ()) if name in existing])

    def _on_consumed(self, traced: Traced, event: RecordConsumed) -> None:
        if self._readers and not event.final:
            self._read(traced.node, event, event.offset, event.offset + 1)

    def _on_fetched(self, traced: Traced, event: RecordsFetched) -> None:
        if self._readers and self._out.is_external(event.client):
            self._read(event.client, event, event.first_offset, event.last_offset + 1)

    def _read(self, client: str, event: RecordConsumed | RecordsFetched, first: int, end: int) -> None:
        out, partition = self._out, f"{event.topic}-{event.partition}"
        candidates = list(self._readers.get((client, partition), ()))
        if is_external := isinstance(event, RecordsFetched):  # unrelated programs may share a default client ID
            candidates = [name for name in candidates if out.state.get(f"owner/{partition}/{name}")]
        if len(candidates) != 1:
            for name in candidates:
                out.put(f"cursor/{partition}/{name}", None)
                self._progress.pop((partition, name), None)
            return
        (group,) = candidates
        out.put(f"group/{group}/external", is_external)
        out.put(f"cursor/{partition}/{group}", end)
        progress = self._progress.setdefault((partition, group), _Progress(first, first))
        if first != progress.end:
            self._jumped(progress, event, first, end)
            for kind, ranges in (("repeated", progress.repeated), ("skipped", progress.skipped)):
                newest = [{"first": low, "end": high} for low, high in ranges[-_RANGES_SHOWN:]]
                out.put(
                    f"{kind}/{partition}/{group}", {"total": sum(high - low for low, high in ranges), "ranges": newest}
                )
        progress.end = max(progress.end, end)

    def _jumped(self, progress: _Progress, event: RecordConsumed | RecordsFetched, first: int, end: int) -> None:
        undelivered = self._transactions.undelivered(event.topic, event.partition, min(first, progress.end))
        if first > progress.end:
            cluster, key = self._out.cluster, TopicPartition(event.topic, event.partition)
            # Compaction leaves gaps too, as do aborted records that an older trace does not identify.
            if not cluster.compactions(key) and (cluster.observed or not undelivered):
                progress.skipped += _without([(progress.end, first)], undelivered)
            return
        if first < progress.first:
            progress.gaps.append((first, progress.first))
            progress.first = first
        again = _without([(first, min(end, progress.end))], (*progress.gaps, *progress.skipped, *undelivered))
        progress.repeated = _joined(progress.repeated + again)
        progress.gaps = _without(progress.gaps, [(first, end)])
        progress.skipped = _without(progress.skipped, [(first, end)])


def _roster(group: Group, modern: dict[str, _Member] | None) -> list[dict[str, str]]:
    """Return the members under the IDs that assignments use, labelled by client ID and numbered if they share one."""
    clients: dict[str, str] = {}
    for member in group.members:
        if modern is not None:
            if member in modern:
                clients[member] = modern[member].client or "joining"
            continue
        stem = member[:-_MEMBER_SUFFIX] or member
        key = stem if stem in group.owned else member
        clients[key] = group.clients.get(key) or stem
    shared, seen = Counter(clients.values()), Counter[str]()
    roster = []
    for key, client in clients.items():
        seen[client] += 1
        roster.append(
            {"id": key, "client": client, "label": f"{client} {seen[client]}" if shared[client] > 1 else client}
        )
    return roster
