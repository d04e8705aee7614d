"""Requests that list topics and groups, with members and lag, and reset a group's offsets."""

from __future__ import annotations

from contextlib import AbstractContextManager
from datetime import UTC, datetime
from functools import partial
from typing import Any, Literal

from fencepost.analysis.wording import listed
from fencepost.base.ids import TopicPartition
from fencepost.lab.errors import LabError
from fencepost.tools.admin.group_offsets import ResetTarget, new_offsets
from fencepost.tools.admin.group_text import TopicAndPartition
from fencepost.tools.admin.groups import GroupCalls, LogBound
from fencepost.tools.admin.share_groups import SHARE, ShareGroupCalls
from fencepost.tools.errors import usage
from fencepost.ui.console.connection import ClusterConnection
from fencepost.ui.console.group_descriptions import Offsets, describe_groups, list_groups
from fencepost.ui.console.outcomes import GroupAt, expecting
from fencepost.ui.console.requests import ConsoleAction, ConsoleRequest, GroupName, Int32, Int64, TopicName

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
                with self._expecting(offsets):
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

    def _reset(self, cluster: ClusterConnection, offsets: Offsets) -> None:
        reset = partial(cluster.perform, "reset-offsets", group=self.group, topic=self.topic)
        if self.to == "earliest":
            with self._expecting(offsets):
                reset(partition=self.partition, to="earliest")
            return
        remaining = dict(offsets)
        for key, offset in offsets.items():
            del remaining[key]
            remark = f"Not reset: {_named(remaining)}." if remaining else ""
            with self._expecting({key: offset}, remark):
                reset(partition=key[1], to=offset)

    def _expecting(self, offsets: Offsets, remark: str = "") -> AbstractContextManager[None]:
        change = GroupAt(group=self.group, topic=self.topic, offsets={key[1]: at for key, at in offsets.items()})
        return expecting(change, f"{self.group} was reset in {_named(offsets)}", remark)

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


def _named(offsets: Offsets) -> str:
    return listed([str(TopicPartition(*key)) for key in offsets])
