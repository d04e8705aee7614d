"""Requests that list topics and groups, with members and lag, and reset a group's offsets."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from functools import partial
from typing import Any, Literal, TypeVar

from fencepost.base.ids import TopicPartition
from fencepost.lab.errors import LabError
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.group_offsets import ResetTarget, new_offsets
from fencepost.tools.admin.group_text import GroupDescription, GroupListing, TopicAndPartition
from fencepost.tools.admin.groups import GroupCalls, LogBound, Positions
from fencepost.tools.admin.share_group_text import ShareMember
from fencepost.tools.admin.share_groups import SHARE, ShareGroupCalls
from fencepost.tools.errors import usage
from fencepost.ui.console.connection import ClusterConnection
from fencepost.ui.console.requests import ConsoleAction, ConsoleRequest, GroupName, Int32, Int64, TopicName

_T = TypeVar("_T")
_Outcomes = dict[str, dict[str, Any] | LabError]
"""By name: a group as the page gets it, or why it failed."""
_Offsets = Mapping[TopicAndPartition, int]
_Member = tuple[str, str, str, list[TopicAndPartition]]
"""A member's ID, client ID, host and partitions."""

_BEYOND_LOG = {
    "offset": "Where a log does not have that offset, the group moves to the nearest one.",
    "time": "Where a log has no record from that time on, the group moves to its end.",
}


class ClusterListing(ConsoleRequest):
    """All topics and groups. `problems` lists what may be missing."""

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        topics = [
            {"name": name, "partitions": len(partitions), "replicas": len(partitions[0].replica_nodes)}
            for name, partitions in sorted(cluster.layout.items())
            if partitions
        ]
        groups, problems = [], []
        errors: list[LabError] = []
        try:
            for name, group in describe_groups(cluster, list_groups(cluster, errors)).items():
                if isinstance(group, LabError):
                    problems.append(f"The group {name} is missing. {group.cause}")
                else:
                    groups.append(group)
        except LabError as error:
            errors.append(error)
        if errors:
            problems.append(f"Groups may be missing. {errors[-1].cause}")
        coordinators = {partition.leader_id for partition in cluster.layout.get("__consumer_offsets", {}).values()}
        if coordinators - {node.node_id for node in cluster.nodes()}:
            problems.append("A coordinator is down, so groups may be missing.")
        return {"topics": topics, "groups": groups, "brokers": len(cluster.names), "problems": problems}


def list_groups(cluster: ClusterConnection, errors: list[LabError] | None = None) -> list[GroupListing]:
    """Return the consumer groups and share groups whose coordinators are available.

    Raises LabError. With `errors`, that of a single broker is added to it instead.
    """
    shared = ShareGroupCalls(cluster).listings(errors) if cluster.serves(ApiKey.SHARE_GROUP_DESCRIBE) else []
    return sorted([*GroupCalls(cluster).listings(errors), *shared], key=lambda listing: listing.name)


def describe_groups(cluster: ClusterConnection, listings: Sequence[GroupListing]) -> _Outcomes:
    """Return each group's members and offsets, or why it failed. Raises LabError if no broker responds."""
    groups = _consumer_groups(cluster, {listing.name: listing for listing in listings if listing.type != SHARE})
    groups |= _share_groups(cluster, {listing.name: listing for listing in listings if listing.type == SHARE})
    return {listing.name: groups[listing.name] for listing in listings}


def _successful(outcomes: Mapping[str, _T | LabError], groups: _Outcomes) -> dict[str, _T]:
    """Return the outcomes that are no errors, and add the errors to `groups`."""
    groups |= {name: error for name, error in outcomes.items() if isinstance(error, LabError)}
    return {name: outcome for name, outcome in outcomes.items() if not isinstance(outcome, LabError)}


def _consumer_groups(cluster: ClusterConnection, listings: Mapping[str, GroupListing]) -> _Outcomes:
    calls = GroupCalls(cluster)
    groups: _Outcomes = {}
    described = _successful(calls.describe_each(list(listings)), groups)
    for name, positions in _successful(calls.positions(list(described.values())), groups).items():
        groups[name] = _consumer_group(listings[name], described[name], positions)
    return groups


def _consumer_group(listing: GroupListing, group: GroupDescription, positions: Positions) -> dict[str, Any]:
    """As in Kafka's tools, there is no lag without a committed offset."""
    members = [(member.consumer_id, member.client_id, member.host, list(member.assignment)) for member in group.members]
    committed, ends = {key: commit.offset for key, commit in positions.commits.items()}, positions.ends
    lags = {key: ends[key] - offset for key, offset in committed.items() if key in ends}
    return _group_json(listing, group.state, members, committed=committed, ends=ends, lags=lags)


def _share_groups(cluster: ClusterConnection, listings: Mapping[str, GroupListing]) -> _Outcomes:
    calls = ShareGroupCalls(cluster)
    groups: _Outcomes = {}
    described = _successful(calls.describe_each(list(listings)), groups)
    starts = _successful(calls.starts_of_each(list(described)), groups)
    members = {name: [_share_member(member) for member in described[name].members] for name in starts}
    committed = {
        name: {start.partition: start.offset for start in starts[name] if start.offset >= 0} for name in starts
    }
    used = {name: _used_partitions(members[name], committed[name]) for name in starts}
    for name, ends in _successful(GroupCalls(cluster).log_ends_of_each(used), groups).items():
        lags = {start.partition: start.lag for start in starts[name] if start.lag >= 0}
        groups[name] = _group_json(
            listings[name], described[name].state, members[name], committed=committed[name], ends=ends, lags=lags
        )
    return groups


def _share_member(member: ShareMember) -> _Member:
    partitions = [(topic, number) for topic, numbers in member.assignment.items() for number in numbers]
    return member.consumer_id, member.client_id, member.host, partitions


def _used_partitions(members: Sequence[_Member], committed: _Offsets) -> list[TopicAndPartition]:
    return sorted({*committed, *(key for *_, owned in members for key in owned)})


def _group_json(
    listing: GroupListing,
    state: str,
    members: Sequence[_Member],
    *,
    committed: _Offsets,
    ends: _Offsets,
    lags: _Offsets,
) -> dict[str, Any]:
    return {
        "name": listing.name,
        "protocol": listing.type.lower(),
        "state": state,
        "lag": sum(lags.values()) if lags and lags.keys() >= committed.keys() else None,
        "members": [
            {"id": member, "client": client, "host": host, "partitions": [str(TopicPartition(*key)) for key in owned]}
            for member, client, host, owned in sorted(members)
        ],
        "offsets": [
            {
                "topic": key[0],
                "partition": key[1],
                "committed": committed.get(key),
                "end": ends.get(key),
                "lag": lags.get(key),
            }
            for key in _used_partitions(members, committed)
        ],
    }


class ResetGroup(ConsoleAction):
    """Moves a group within a topic or one partition. `at` is the offset, or the time in ms."""

    group: GroupName
    topic: TopicName
    partition: Int32 | None = None
    to: Literal["earliest", "latest", "offset", "time"]
    at: Int64 = 0
    previewed: dict[Int32, Int64] | None = None
    """The offsets that the user has confirmed, by partition. The end of a log may have moved since the preview."""

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        listing = next((listing for listing in list_groups(cluster) if listing.name == self.group), None)
        if listing is None:
            raise usage(f"No available coordinator has a group {self.group}.", "Select another one, or try again.")
        group = describe_groups(cluster, [listing])[self.group]
        if isinstance(group, LabError):
            raise group
        is_share = listing.type == SHARE
        target, options = self._target()
        notes: list[str] = []
        offsets = self._offsets(cluster, target, notes)
        obstacle = "Kafka moves a group only while it has no members." if group["members"] else ""
        remedy = f"Stop the consumers of {self.group} first."
        if self.execute:
            if obstacle:
                raise usage(obstacle, remedy)
            if is_share:
                ShareGroupCalls(cluster).alter_offsets(self.group, offsets)
            else:
                self._reset(cluster, offsets)
        scope = self.topic if self.partition is None else f"{self.topic}:{self.partition}"
        arguments = "--reset-offsets", "--group", self.group, "--topic", scope, *options, "--execute"
        command = cluster.command("share-groups" if is_share else "consumer-groups", *arguments)
        if is_share and self.to == "offset":
            command = ""
            notes.append("No command moves a share group to an offset.")
        elif not self.group.isprintable():
            command = ""
            notes.append("The group's name has characters that are unsafe to paste into a terminal.")
        before = {(row["topic"], row["partition"]): row["committed"] for row in group["offsets"]}
        return {
            "command": command,
            "note": " ".join(notes),
            "obstacle": obstacle and f"{obstacle} {remedy}",
            "moves": [{"partition": key[1], "from": before.get(key), "to": offsets[key]} for key in sorted(offsets)],
        }

    def _reset(self, cluster: ClusterConnection, offsets: _Offsets) -> None:
        reset = partial(cluster.perform, "reset-offsets", group=self.group, topic=self.topic)
        if self.to == "earliest":
            reset(partition=self.partition, to="earliest")
            return
        for (_, number), offset in offsets.items():
            reset(partition=number, to=offset)

    def _offsets(
        self, cluster: ClusterConnection, target: ResetTarget, notes: list[str]
    ) -> dict[TopicAndPartition, int]:
        calls, partitions = GroupCalls(cluster), cluster.partitions(self.topic, self.partition)
        logs = {key.partition: cluster.reader(key).bounds() for key in partitions}
        if self.previewed is None:
            warnings: list[str] = []
            offsets = new_offsets(calls, self.group, partitions, target, warnings.append)
            notes += [_BEYOND_LOG[self.to]] if warnings else []
            return offsets
        if not all(log.start <= self.previewed.get(number, -1) <= log.stop for number, log in logs.items()):
            raise usage(f"{self.topic} has changed since the preview.", "Check the new offsets, and confirm again.")
        return {key: self.previewed[key.partition] for key in partitions}

    def _target(self) -> tuple[ResetTarget, list[object]]:
        if self.to == "offset":
            return ResetTarget(offset=self.at), ["--to-offset", self.at]
        if self.to != "time":
            return ResetTarget(end=LogBound(self.to)), [f"--to-{self.to}"]
        try:
            moment = datetime.fromtimestamp(self.at / 1000, UTC).isoformat(timespec="milliseconds")
        except (ValueError, OverflowError, OSError):
            raise usage("The time is out of range.", "Choose one before the year 10000.") from None
        return ResetTarget(time_ms=self.at), ["--to-datetime", moment]
