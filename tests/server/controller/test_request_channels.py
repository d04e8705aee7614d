"""Each kind of request from a broker has a connection of its own, and notices a failure only by itself."""

import asyncio
from types import SimpleNamespace

import pytest
from controlled_cluster import PORT, ControlledCluster

from fencepost.base.errors import KafkaError
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import transactions_pb2, transactions_pb2_grpc
from fencepost.runtime.links import LinkRule
from fencepost.runtime.sim import run_simulation
from fencepost.server.node.peers.peer_client import PeerClient

pytestmark = pytest.mark.thorough

TIMEOUT_S = 5
CONFIG = {"controller.socket.timeout.ms": str(TIMEOUT_S * 1000), "fencepost.safeguards.enable": "false"}
REQUESTS = {
    "AlterPartition": rpc.AlterPartitionRequest(),
    "AssignReplicasToDirs": rpc.AssignReplicasToDirsRequest(),
    "DescribeQuorum": rpc.DescribeQuorumRequest(),
}


async def wait_s(cluster, method):
    """Return the whole seconds that a request of b1 waits for its response."""
    loop = asyncio.get_running_loop()
    began_s = loop.time()
    call = cluster.brokers["b1"].client.call(method, REQUESTS[method], timeout_ms=60_000)
    await cluster.simulation.machine("b1").process.spawn(call)
    return round(loop.time() - began_s)


async def cluster_with_used_connections(simulation, controllers, config=CONFIG):
    cluster = ControlledCluster(simulation, controllers, brokers=1, **config)
    await cluster.until_ready()
    assert [await wait_s(cluster, method) for method in REQUESTS] == [0, 0, 0]
    return cluster


def test_each_kind_of_request_waits_once_on_its_silent_connection_to_the_controller():
    async def main(simulation):
        cluster = await cluster_with_used_connections(simulation, 1)
        simulation.network.set_rules("silent", [LinkRule("b1", "c1", blackholes=True)])
        await asyncio.sleep(TIMEOUT_S)
        for expected_s in (TIMEOUT_S, 0):
            assert [await wait_s(cluster, method) for method in REQUESTS] == [expected_s] * 3

    run_simulation(main, 1)


def test_later_forwarded_request_is_retried_when_the_first_one_times_out():
    async def main(simulation):
        cluster = await cluster_with_used_connections(simulation, 1)
        simulation.network.set_rules("silent", [LinkRule("b1", "c1", blackholes=True)])
        first = asyncio.create_task(wait_s(cluster, "DescribeQuorum"))
        await asyncio.sleep(3)
        assert (await wait_s(cluster, "DescribeQuorum"), await first) == (TIMEOUT_S - 3, TIMEOUT_S)

    run_simulation(main, 1)


@pytest.mark.parametrize(("safeguards", "first_wait_s"), [("false", TIMEOUT_S), ("true", 0)])
def test_each_kind_of_request_first_fails_at_the_old_controller_unless_safeguarded(safeguards, first_wait_s):
    async def main(simulation):
        config = CONFIG | {"fencepost.safeguards.enable": safeguards}
        cluster = await cluster_with_used_connections(simulation, 3, config)
        client = cluster.brokers["b1"].client
        old = client.target
        cluster.isolate(cluster.active)
        await cluster.until(lambda: client.target != old)
        for expected_s in (first_wait_s, 0):
            assert [await wait_s(cluster, method) for method in REQUESTS] == [expected_s] * 3

    run_simulation(main, 1)


class Responder(transactions_pb2_grpc.TransactionsServicer):
    async def WriteMarkers(self, request, context):
        return transactions_pb2.PartitionErrors()

    AddPartitions = WriteMarkers


def test_marker_that_times_out_does_not_replace_the_connection_for_verification():
    requests = {
        "WriteMarkers": transactions_pb2.WriteMarkersRequest(),
        "AddPartitions": transactions_pb2.AddPartitionsRequest(),
    }
    image = SimpleNamespace(cluster_id="c", brokers={2: SimpleNamespace(rpc=SimpleNamespace(host="b2", port=PORT))})

    async def main(simulation):
        sender, receiver = (simulation.machine(name).start() for name in ("b1", "b2"))

        def register(server):
            transactions_pb2_grpc.add_TransactionsServicer_to_server(Responder(), server)

        await receiver.spawn(simulation.runtime(receiver).serve_rpc("b2", PORT, register))
        client = PeerClient(1, simulation.runtime(sender), lambda: image)
        client.register_service(transactions_pb2_grpc.TransactionsStub, None, tuple(requests))

        async def succeeds(method):
            try:
                await client.call(2, method, requests[method], timeout_ms=1000)
            except KafkaError:
                return False
            return True

        async def outcomes():
            return [await sender.spawn(succeeds(method)) for method in requests]

        assert await outcomes() == [True, True]
        simulation.network.set_rules("silent", [LinkRule("b1", "b2", blackholes=True)])
        assert await outcomes() == [False, False]
        assert await outcomes() == [True, True]

    run_simulation(main, 1)
