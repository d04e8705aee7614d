"""A large snapshot reaches a follower in chunks, despite losses and restarts."""

from random import Random

import pytest
from lone_voter import LoneVoter, disk, disks, elected
from msgspec.structs import replace

from fencepost.base.limits import METADATA_CHUNK_BYTES_MAX as CHUNK_BYTES
from fencepost.server.raft import HardState, Snapshot
from fencepost.server.raft.chunks import ChunkBuffer, ChunkSource
from fencepost.server.raft.messages import InstallSnapshotChunk
from fencepost.server.raft.settings import Restored

DATA = Random(1).randbytes(3 * CHUNK_BYTES + 1)


def leader_with(data):
    snapshot = Snapshot(5, 1, data, disks(1, 2, 3))
    return elected(restored=Restored(HardState(1, directory_id=disk(1)), snapshot, 5, 1))


def empty_follower():
    return LoneVoter(node_id=2, restored=Restored(HardState(2, directory_id=disk(2))))


def exchange(leader, follower, request):
    """Deliver a request and its response, and return the leader's next request, if any."""
    [reply] = follower.receive(1, request)[1]
    [following] = leader.receive(2, reply).get(2, [None])
    return following


def heartbeat(leader):
    [request] = leader.tick()[2]
    return request


def deliver_two_chunks():
    """Return a leader, its follower, and the third chunk."""
    leader, follower = leader_with(DATA), empty_follower()
    request = heartbeat(leader)
    for _ in range(4):  # the rejected append and an empty chunk come first
        request = exchange(leader, follower, request)
    return leader, follower, request


def finish(leader, follower, request):
    """Return the numbers of the chunks that it takes to install the snapshot."""
    numbers = []
    while follower.node.snapshot is None:
        if isinstance(request, InstallSnapshotChunk) and request.chunk.data:
            numbers.append(request.chunk.position // CHUNK_BYTES)
        request = exchange(leader, follower, request)
    return numbers


def test_lost_chunk_is_sent_again_after_a_heartbeat():
    leader, follower, _ = deliver_two_chunks()
    assert finish(leader, follower, heartbeat(leader)) == [2, 3]
    assert follower.node.snapshot == leader.node.snapshot


def test_slow_or_duplicated_chunk_causes_no_retransmission():
    leader, follower, third = deliver_two_chunks()
    behind_it = [third, heartbeat(leader), heartbeat(leader)]
    fourth = exchange(leader, follower, third)
    assert [exchange(leader, follower, request) for request in behind_it] == [None] * 3
    assert finish(leader, follower, fourth) == [3]


def test_restarted_follower_gets_all_chunks():
    leader, _, _ = deliver_two_chunks()
    assert finish(leader, empty_follower(), heartbeat(leader)) == [0, 1, 2, 3]


@pytest.mark.parametrize(("data", "numbers"), [(DATA, [2, 3]), (DATA[::-1], [0, 1, 2, 3])], ids=["same", "other"])
def test_new_leader_resumes_only_the_same_bytes(data, numbers):
    _, follower, _ = deliver_two_chunks()
    successor = leader_with(data)
    assert finish(successor, follower, heartbeat(successor)) == numbers
    assert follower.node.snapshot.data == data


@pytest.mark.parametrize(("entries_kept", "installed_index"), [(10, 5), (0, 6)])
def test_transfer_continues_while_the_log_follows_its_snapshot(monkeypatch, entries_kept, installed_index):
    monkeypatch.setattr("fencepost.server.raft.node.RAFT_ENTRIES_KEPT", entries_kept)
    leader, follower, _ = deliver_two_chunks()
    leader.accepted(3, 6)
    leader.node.compact(DATA[::-1])
    finish(leader, follower, heartbeat(leader))
    assert follower.node.snapshot.last_index == installed_index


def test_bytes_that_do_not_match_their_checksum_are_requested_again():
    chunk, buffer = ChunkSource(b"state").chunk_at(0), ChunkBuffer()
    assert buffer.add(replace(chunk, data=b"stale")) is None
    assert buffer.received.position == 0
    assert buffer.add(chunk) == b"state"
