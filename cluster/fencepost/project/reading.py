"""Reads the state of a running cluster from its nodes, and that of a stopped one from its files."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from msgspec.structs import replace

from fencepost.base.errors import DamageDetected
from fencepost.base.ids import TopicPartition
from fencepost.lab.errors import LabError, sentence
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.replica_files import read_stored_batches
from fencepost.project.state import Applied, CurrentState, DesiredState, Usage
from fencepost.project.usage import read_usage
from fencepost.rpc.metadata_pb2 import MetadataBatch
from fencepost.runtime.live.files.disk import LiveDisk
from fencepost.server.metadata import MetadataImage, PartitionState, read_snapshot, replay_batch
from fencepost.server.raft.messages import EntryKind
from fencepost.server.raft.storage import METADATA_DIRECTORY, RaftStorage

if TYPE_CHECKING:
    from fencepost.lab.supervisor.server import Supervisor
    from fencepost.lab.targets.stored_replica import StoredReplica


class UnreadableMetadata(LabError):
    """A stopped controller's files cannot be read. The cluster may still start, with the other controllers."""


async def running_state(supervisor: Supervisor, desired: DesiredState, applied: Applied, data: Path) -> CurrentState:
    """Return as much as a plan for `desired` needs. Raises LabError."""
    target, faults = supervisor.target, supervisor.faults
    usage = await read_usage(supervisor) if desired.resets else Usage()
    image, observation = await target.read_metadata(), await target.observe()
    states = {}
    for broker in target.spec.brokers:
        absence = "removed" if faults.node_state(broker.name) == "removed" else "waiting"
        states[broker.name] = "member" if faults.is_member(broker.name) else absence
    # Without a fault, a broker is fenced only for a moment.
    cut_off = [name for name in states if faults.active and observation.is_fenced(name)]
    responsive = tuple(name for name in states if faults.node_state(name) == "running" and name not in cut_off)
    logs: dict[str, list[StoredReplica | None]] = {}
    for partition in _unfilled_partitions(image, desired, applied):
        leader = observation.leader(partition)  # its disk also has the records that are not committed yet
        logs.setdefault(partition.topic, []).append(await target.read_replica(leader, partition) if leader else None)
    can_grow = target.kind == "local"
    return CurrentState(target.spec, applied, image, data, states, responsive, can_grow, logs, usage, supervisor.name)


def stopped_state(cluster: str, spec: ClusterSpec, desired: DesiredState, applied: Applied, data: Path) -> CurrentState:
    """Return the state that a new or stopped cluster has after a start with `spec`. Raises LabError."""
    image = _with_leaders(_stored_metadata([data / name for name in spec.controllers]))
    states = {}
    for broker in spec.brokers:
        absence = "removed" if broker.is_removed else "waiting"
        states[broker.name] = absence if broker.joins_later else "member"
    members = tuple(name for name, state in states.items() if state == "member")
    logs: dict[str, list[StoredReplica | None]] = {}
    for partition in _unfilled_partitions(image, desired, applied):
        logs.setdefault(partition.topic, []).append(_longest_log([data / name for name in members], partition))
    return CurrentState(spec, applied, image, data, states, members, unfilled_logs=logs, name=cluster)


def _unfilled_partitions(image: MetadataImage, desired: DesiredState, applied: Applied) -> Iterator[TopicPartition]:
    if not desired.resets:
        resumed = {*applied.unfilled_topics} & {*desired.contents}
        yield from (partition for partition, _ in image.partitions() if partition.topic in resumed)


def _longest_log(brokers: list[Path], partition: TopicPartition) -> StoredReplica:
    logs = (read_stored_batches(directory, partition) for directory in brokers)
    return max(logs, key=lambda log: log.batches[-1].last_offset if log.batches else log.head_offset)


def _stored_metadata(controllers: list[Path]) -> MetadataImage:
    """Return the metadata of the most up-to-date controller, which a start would elect."""
    images = [_replayed(directory) for directory in controllers if directory.is_dir()]
    return max(images, key=lambda image: (image.epoch, image.offset), default=MetadataImage.empty(""))


def _with_leaders(image: MetadataImage) -> MetadataImage:
    """Give each partition the leader that it is likely to get back. A graceful shutdown leaves it without one."""

    def led(state: PartitionState) -> PartitionState:
        candidates = (*state.isr, *state.eligible_leader_replicas, *state.last_known_elr)
        return replace(state, leader=candidates[0]) if candidates and not state.has_leader else state

    topics = {
        name: replace(topic, partitions=tuple(map(led, topic.partitions))) for name, topic in image.topics.items()
    }
    return replace(image, topics=topics)


def _replayed(controller: Path) -> MetadataImage:
    image = MetadataImage.empty("")
    if not (controller / METADATA_DIRECTORY).is_dir():
        return image
    try:
        with TemporaryDirectory(prefix="fencepost-") as copy:  # opening a log may truncate it
            shutil.copytree(controller / METADATA_DIRECTORY, Path(copy, METADATA_DIRECTORY))
            with closing(LiveDisk(Path(copy))) as disk:
                restored = RaftStorage(disk).restored
        if snapshot := restored.snapshot:
            image = read_snapshot(snapshot.data, snapshot.last_index, snapshot.last_term)
        for entry in restored.entries:
            if entry.index > image.offset:
                records = MetadataBatch.FromString(entry.data).records if entry.kind is EntryKind.DATA else ()
                image, _ = replay_batch(image, records, entry.index, entry.term)
    except (OSError, DamageDetected) as error:
        cause = sentence(f"The metadata in {controller} cannot be read: {error}")
        raise UnreadableMetadata(cause, "Start the cluster without --from, and try again while it runs.") from error
    return image
