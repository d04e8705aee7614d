"""Requests that list topics and groups, with members and lag, and reset a group's offsets."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from functools import partial
from typing import Any, Literal

from fencepost.base.ids import TopicPartition
from fencepost.lab.errors import LabError
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.group_offsets import ResetTarget, new_offsets
from fencepost.tools.admin.group_text import GroupDescription, GroupListing, TopicAndPartition
from fencepost.tools.admin.groups import GroupCalls, LogBound, Positions
from fencepost.tools.admin.share_groups import SHARE, ShareGroupCalls
from fencepost.tools.errors import usage
from fencepost.ui.console.connection import ClusterConnection
from fencepost.ui.console.requests import ConsoleAction, ConsoleRequest, GroupName, Int32, Int64, TopicName

_Offsets = Mapping[TopicAndPartition, int]
_Member = tuple[str, str, str, list[TopicAndPartition]]
"""A member's ID, client ID, host and partitions."""

_BEYOND_LOG = {
    "offset": "Where a log does not have that offset, the group moves to the nearest one.",
    "time": "Where a log has no record from that time on, the group moves to its end.",
}


class ClusterListing(ConsoleRequest):
    """All topics and groups. `problems` says what may be missing."""

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        topics = [
            {"name": name, "partitions": len(partitions), "replicas": len(partitions[0].replica_nodes)}
            for name, partitions in sorted(cluster.layout.items())
            if partitions
        ]
        groups, problems = [], []
        try:
            for name, group in describe_groups(cluster, list_groups(cluster)).items():
                if isinstance(group, LabError):
                    problems.append(f"The group {name} is missing. {group.cause}")
                else:
                    groups.append(group)
        except LabError as error:
            problems.append(f"Groups may be missing. {error.cause}")
        coordinators = {partition.leader_id for partition in cluster.layout.get("__consumer_offsets", {}).values()}
        if coordinators - {node.node_id for node in cluster.nodes()}:
            problems.append("A coordinator is down, so groups may be missing.")
        return {"topics": topics, "groups": groups, "brokers": len(cluster.names), "problems": problems}


def list_groups(cluster: ClusterConnection) -> list[GroupListing]:
    """Return the consumer groups and share groups whose coordinators are available. Raises LabError."""
    shared = ShareGroupCalls(cluster).listings() if cluster.serves(ApiKey.SHARE_GROUP_DESCRIBE) else []
    return sorted([*GroupCalls(cluster).listings(), *shared], key=lambda listing: listing.name)


def describe_groups(
    cluster: ClusterConnection, listings: Sequence[GroupListing]
) -> dict[str, dict[str, Any] | LabError]:
    """Return each group's members and offsets, or why it failed. Raises LabError if no broker responds."""
    calls = GroupCalls(cluster)
    described = calls.describe_each([listing.name for listing in listings if listing.type != SHARE])
    positions = calls.positions([group for group in described.values() if not isinstance(group, LabError)])
    groups: dict[str, dict[str, Any] | LabError] = {}
    for listing in listings:
        name = listing.name
        if listing.type == SHARE:
            try:
                groups[name] = _share_group(cluster, listing)
            except LabError as error:
                groups[name] = error
        elif isinstance(group := described[name], LabError):
            groups[name] = group
        elif isinstance(own := positions[name], LabError):
            groups[name] = own
        else:
            groups[name] = _consumer_group(listing, group, own)
    return groups


def _consumer_group(listing: GroupListing, group: GroupDescription, positions: Positions) -> dict[str, Any]:
    """As in Kafka's tools, there is no lag without a committed offset."""
    members = [(member.consumer_id, member.client_id, member.host, list(member.assignment)) for member in group.members]
    committed, ends = {key: commit.offset for key, commit in positions.commits.items()}, positions.ends
    lags = {key: ends[key] - offset for key, offset in committed.items() if key in ends}
    return _group_json(listing, group.state, members, committed=committed, ends=ends, lags=lags)


def _share_group(cluster: ClusterConnection, listing: GroupListing) -> dict[str, Any]:
    shares = ShareGroupCalls(cluster)
    group, starts = shares.describe(listing.name), shares.starts(listing.name)
    members = [
        (
            member.consumer_id,
            member.client_id,
            member.host,
            [(topic, n) for topic, own in member.assignment.items() for n in own],
        )
        for member in group.members
    ]
    committed = {start.partition: start.offset for start in starts if start.offset >= 0}
    lags = {start.partition: start.lag for start in starts if start.lag >= 0}
    ends = GroupCalls(cluster).log_ends(_used_partitions(members, committed))
    return _group_json(listing, group.state, members, committed=committed, ends=ends, lags=lags)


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
