"""Compares a voter's memory with its files, every node's metadata with the log, and a broker's replicas with that."""

from __future__ import annotations

from collections.abc import Iterator

from tests.doubles.memory_disk import MemoryDisk
from tests.search.state.field_differences import Difference, differences

from fencepost.rpc.metadata_pb2 import MetadataBatch
from fencepost.server.metadata import MetadataImage, apply_batch, read_snapshot, write_snapshot
from fencepost.server.node.controller.role import ControllerRole
from fencepost.server.raft import Entry, EntryKind, RaftStorage
from fencepost.server.raft.log import RaftLog
from fencepost.server.raft.settings import HardState, Restored
from fencepost.server.raft.state import RaftState
from fencepost.server.replication import Replicas
from fencepost.server.storage.settings import LogSettings


class MetadataHistory:
    """The image at each offset and epoch of one run, from the first node that showed it."""

    def __init__(self) -> None:
        self._images: dict[tuple[int, int], MetadataImage] = {}
        self._entries: dict[tuple[int, int], Entry] = {}

    def compare_image(self, image: MetadataImage) -> Iterator[Difference]:
        """An image must equal every other one at its position, and survive a snapshot."""
        position, name = (image.offset, image.epoch), f"the image at {image.offset}"
        if position in self._images:
            yield from differences("metadata", name, image, self._images[position])
        else:
            self._images[position] = image
            yield from differences("metadata-snapshot", name, image, read_snapshot(write_snapshot(image), *position))

    def compare_voter(self, role: ControllerRole, files: MemoryDisk) -> Iterator[Difference]:
        controller, state = role.controller, role.quorum._node._state
        restored = RaftStorage(files.copy()).restored
        yield from _compare_raft(state, restored, files)
        image = MetadataImage.empty(controller.committed.cluster_id)
        if (snapshot := restored.snapshot) is not None:
            image = read_snapshot(snapshot.data, snapshot.last_index, snapshot.last_term)
            yield from self.compare_image(image)
        for entry in restored.entries[image.offset - restored.base_index :]:
            position = entry.index, entry.term
            if position in self._entries:
                yield from differences("raft", f"entry {entry.index}", entry, self._entries[position])
                image = self._images[position]
            else:
                self._entries[position] = entry
                records = MetadataBatch.FromString(entry.data).records if entry.kind is EntryKind.DATA else ()
                image, _ = apply_batch(image, records, *position)
                yield from self.compare_image(image)
        yield from differences("metadata", "the applied offset", controller.committed.offset, state.commit_index)
        yield from self.compare_image(controller.committed)
        if controller.term is not None and image.offset == state.log.last_index:
            yield from differences("metadata", "the proposed image", controller._speculative, image, ["offset"])


def _compare_raft(state: RaftState, restored: Restored, files: MemoryDisk) -> Iterator[Difference]:
    log, snapshot = state.log, restored.snapshot
    hard_state = HardState(state.term, state.voted_for, state.directory_id, state.is_dynamic)
    saved = tuple(entry for entry in log.after(log.base_index) if entry.index < log._unsaved_from)
    held = Restored(hard_state, state.snapshot, log.base_index, log.base_term, saved)
    yield from differences("raft", "the voter", held, restored)
    voters = snapshot.voters if snapshot else ()
    rebuilt = RaftLog(log.base_index, log.base_term, log.after(log.base_index), log.base_index, voters)
    yield from differences("raft", "the voters", log.voter_disks.latest, rebuilt.voter_disks.latest)
    files.lose_power(survivors_percent=0)
    durable = RaftStorage(files).restored.entries
    stable_count = log.stable_index - log.base_index
    if tuple(durable[:stable_count]) != saved[:stable_count]:
        yield Difference("raft-sync", f"the log is not synced up to entry {log.stable_index}")


def compare_replicas(replicas: Replicas, image: MetadataImage, node_id: int) -> Iterator[Difference]:
    """A broker applies changes one by one. The result must be what it would build from the whole image."""
    for partition in replicas:
        if not partition.is_online:
            continue
        name, state = str(partition.topic_partition), image.partition(partition.topic_partition)
        if state is None or node_id not in state.replicas:
            yield Difference("replicas", f"{name} is open, but not assigned to this broker")
            continue
        expected = {
            "topic_id": state.topic_id,
            "leader": state.leader,
            "leader_epoch": state.leader_epoch,
            "is_leader": state.leader == node_id,
        }
        if partition.partition_epoch <= state.partition_epoch:  # an AlterPartition response can arrive first
            expected |= {"partition_epoch": state.partition_epoch}
            yield from differences("replicas", f"{name}: the ISR", set(partition.isr), set(state.isr))
        configs = replicas.configs.for_topic(image.topic_configs(partition.topic_partition.topic))
        expected["min_insync_replicas"] = configs.integer("min.insync.replicas")
        yield from differences("replicas", name, {key: getattr(partition, key) for key in expected}, expected)
        yield from differences("replicas", f"{name}: settings", partition.log.settings, LogSettings.of(configs))
