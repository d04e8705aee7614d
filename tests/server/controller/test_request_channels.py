"""Each kind of request from a broker has a connection of its own, and notices a failure only by itself."""

import asyncio
from functools import partial
from types import SimpleNamespace

import pytest
from controlled_cluster import PORT, ControlledCluster
from google.protobuf.message_factory import GetMessageClass

from fencepost.base.errors import KafkaError
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import sharing_pb2, sharing_pb2_grpc, transactions_pb2, transactions_pb2_grpc
from fencepost.runtime.links import LinkRule
from fencepost.runtime.sim import run_simulation
from fencepost.server.node.peers.peer_client import _CHANNELS, PeerClient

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


SAFEGUARDED = {"controller.socket.timeout.ms": "30000", "fencepost.safeguards.enable": "true"}


@pytest.mark.parametrize("method", REQUESTS)
@pytest.mark.parametrize(("idle_s", "expected_s"), [(2, 3), (10, 0)])
def test_safeguards_replace_a_silent_connection_to_the_controller(method, idle_s, expected_s):
    async def main(simulation):
        cluster = await cluster_with_used_connections(simulation, 1, SAFEGUARDED)
        simulation.network.set_rules("silent", [LinkRule("b1", "c1", blackholes=True)])
        await asyncio.sleep(idle_s)
        assert [await wait_s(cluster, method), await wait_s(cluster, method)] == [expected_s, 0]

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


class EveryMethod:
    """Serves all requests between brokers with `response`, after a delay."""

    def __init__(self):
        self.delay_s, self.requests, self.response = 0, 0, None

    def __getattr__(self, method):
        return self.respond

    async def respond(self, request, context):
        self.requests += 1
        await asyncio.sleep(self.delay_s)
        return self.response


async def two_brokers(simulation, method):
    """Return b2's service, and a function that sends it a request from b1 and returns the outcome and its time."""
    sender, receiver = (simulation.machine(name).start() for name in ("b1", "b2"))
    image = SimpleNamespace(cluster_id="c", brokers={2: SimpleNamespace(rpc=SimpleNamespace(host="b2", port=PORT))})
    service = EveryMethod()
    is_transactional = hasattr(transactions_pb2_grpc.TransactionsServicer, method)
    module, name = (transactions_pb2_grpc, "Transactions") if is_transactional else (sharing_pb2_grpc, "ShareStates")
    messages = transactions_pb2 if is_transactional else sharing_pb2
    descriptor = messages.DESCRIPTOR.services_by_name[name].methods_by_name[method]
    service.response = GetMessageClass(descriptor.output_type)()
    register = partial(getattr(module, f"add_{name}Servicer_to_server"), service)
    await receiver.spawn(simulation.runtime(receiver).serve_rpc("b2", PORT, register))
    client = PeerClient(1, simulation.runtime(sender), lambda: image, has_safeguards=True)
    client.register_service(getattr(module, f"{name}Stub"), None, [method])

    async def send():
        loop = asyncio.get_running_loop()
        began_s, outcome = loop.time(), "served"
        try:
            await client.call(2, method, GetMessageClass(descriptor.input_type)(), timeout_ms=30_000)
        except KafkaError:
            outcome = "failed"
        return outcome, round(loop.time() - began_s)

    await sender.spawn(send())
    return service, lambda: sender.spawn(send())


@pytest.mark.parametrize("method", _CHANNELS)
def test_safeguards_replace_a_silent_connection_between_brokers(method):
    async def main(simulation):
        _, send = await two_brokers(simulation, method)
        simulation.network.set_rules("silent", [LinkRule("b1", "b2", blackholes=True)])
        assert [await send(), await send()] == [("failed", 4), ("served", 0)]

    run_simulation(main, 1)


@pytest.mark.parametrize(
    ("delay_s", "rule"), [(20, {}), (0, {"latency_ms": 1500}), (0, {"latency_ms": 8000}), (0, {"cut": True})]
)
def test_safeguards_keep_the_connection_to_a_busy_distant_or_unreachable_broker(delay_s, rule):
    async def main(simulation):
        service, send = await two_brokers(simulation, "WriteMarkers")
        service.delay_s = delay_s
        simulation.network.set_rules("fault", [LinkRule("b1", "b2", **rule)])
        sent = send()
        await asyncio.sleep(12)
        simulation.network.set_rules("fault", [])
        outcome, _ = await sent
        assert (outcome, service.requests) == ("served", 2)

    run_simulation(main, 1)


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
