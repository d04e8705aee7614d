"""A late voter or broker copies much metadata over a slow link, in about the time that its bytes need."""

import asyncio
from types import SimpleNamespace

import pytest
from controlled_cluster import ControlledCluster

from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.runtime.links import LinkRule
from fencepost.runtime.sim import run_simulation

pytestmark = pytest.mark.thorough

ACLS, ACL_BYTES = 100, 30_000
BYTES_PER_S = 125_000
TRANSFER_S = ACLS * ACL_BYTES / BYTES_PER_S
KAFKA_TIMEOUTS = {
    "controller.quorum.request.timeout.ms": "2000",
    "controller.quorum.fetch.timeout.ms": "2000",
    "controller.quorum.election.timeout.ms": "1000",
}
SNAPSHOTS = {"metadata.log.max.record.bytes.between.snapshots": "500", "metadata.max.retention.bytes": "1000"}


async def cluster_without(simulation, late, config, acls_per_entry=1):
    """Return a cluster that has committed 3 MB while one node was down."""
    cluster = ControlledCluster(simulation, brokers=1, **KAFKA_TIMEOUTS, **config)
    await cluster.until_ready()
    cluster.kill(late)
    fields = {
        "resource_type": 2,
        "pattern_type": 3,
        "principal": "User:a",
        "host": "*",
        "operation": 3,
        "permission": 3,
    }
    acls = [pb.AccessControlEntry(resource_name=str(number).ljust(ACL_BYTES, "x"), **fields) for number in range(ACLS)]
    for first in range(0, ACLS, acls_per_entry):
        request = rpc.CreateAclsRequest(creations=acls[first : first + acls_per_entry])
        await cluster.controllers["c1"]._service.CreateAcls(request, None)
    await asyncio.sleep(3)  # the messages that were queued for the late node expire
    assert len(cluster.image().acls) == ACLS
    is_compacted = cluster.controllers["c1"].controller.quorum.term_at(10) is None
    assert is_compacted == (SNAPSHOTS.items() <= config.items())
    return cluster


def start_on_slow_link(cluster, late):
    cluster.simulation.network.set_rules("slow", [LinkRule("c1", late, bandwidth=BYTES_PER_S)])
    cluster.start(late)


async def until_caught_up(cluster, late, limit_s):
    await cluster.until(lambda: late in cluster.brokers or late in cluster.controllers)

    def image():
        return cluster.brokers[late].follower.image if late == "b1" else cluster.controllers[late].controller.committed

    offset = cluster.image().offset
    await cluster.until(lambda: image().offset >= offset, limit_s)
    assert image().acls == cluster.image().acls
    await cluster.until_ready()


@pytest.mark.extended_except(r"\[(?!broker-log)")
@pytest.mark.parametrize(
    ("late", "config", "acls_per_entry"),
    [
        pytest.param("c3", SNAPSHOTS, 10, id="voter-snapshot"),
        pytest.param("c3", {}, 1, id="voter-log"),
        pytest.param("b1", SNAPSHOTS | {"initial.broker.registration.timeout.ms": "10000"}, 10, id="broker-snapshot"),
        pytest.param("b1", {}, 1, id="broker-log"),
        pytest.param("b1", {}, 25, id="broker-large-entries"),
    ],
)
def test_late_node_catches_up(late, config, acls_per_entry):
    async def main(simulation):
        cluster = await cluster_without(simulation, late, config, acls_per_entry)
        start_on_slow_link(cluster, late)
        await until_caught_up(cluster, late, 1.2 * TRANSFER_S)
        assert cluster.controllers["c1"].controller.term == 1

    run_simulation(main, 1)


@pytest.mark.parametrize("late", ["c3", "b1"])
def test_snapshot_resumes_after_a_silent_connection(late):
    async def main(simulation):
        config = SNAPSHOTS | {"initial.broker.registration.timeout.ms": "60000"}
        cluster = await cluster_without(simulation, late, config, acls_per_entry=10)
        start_on_slow_link(cluster, late)
        await asyncio.sleep(0.7 * TRANSFER_S)
        simulation.network.set_rules("silent", [LinkRule("c1", late, blackholes=True)])
        await until_caught_up(cluster, late, 0.7 * TRANSFER_S)

    run_simulation(main, 1)


def test_caller_that_accepts_no_chunks_gets_the_whole_snapshot():
    async def main(simulation):
        cluster = await cluster_without(simulation, "b1", SNAPSHOTS, acls_per_entry=10)
        role = cluster.controllers["c1"]
        no_headers = SimpleNamespace(invocation_metadata=tuple)
        updates = role._service.FollowMetadata(rpc.FollowMetadataRequest(broker_id=1, next_offset=1), no_headers)
        update = await anext(updates)
        await updates.aclose()
        assert update.snapshot == role.controller.quorum.snapshot().data
        assert not update.has_more

    run_simulation(main, 1)
