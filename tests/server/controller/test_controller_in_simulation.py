"""Controllers and brokers in the simulator: elections, network partitions, crashes and clean shutdowns."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

import pytest
from controlled_cluster import ControlledCluster, new_topic

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_NODE, TopicPartition
from fencepost.base.trace.events import ControllerActivated, NodeReady
from fencepost.rpc import controller_pb2 as rpc
from fencepost.runtime.sim import Simulation, run_simulation
from fencepost.server.metadata import TOPIC_RESOURCE
from fencepost.server.replication.log_directory import CLEAN_SHUTDOWN_FILE

ORDERS = TopicPartition("orders", 0)


def simulate(scenario: Callable[[ControlledCluster], Awaitable[None]], seed: int = 1, **properties: str) -> None:
    async def main(simulation: Simulation) -> None:
        await scenario(ControlledCluster(simulation, **properties))

    result = run_simulation(main, seed, virtual_time_limit_s=120)
    assert result.errors == ()


def test_brokers_register_and_are_unfenced_within_a_second() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        image = cluster.image()
        assert [broker.fenced for broker in image.brokers.values()] == [False] * 3
        epochs = [broker.broker_epoch for broker in image.brokers.values()]
        assert len(set(epochs)) == 3
        ready = [traced for traced in cluster.simulation.trace.events if isinstance(traced.event, NodeReady)]
        assert len(ready) == 3 and max(traced.time_us for traced in ready) < 1_000_000

    simulate(scenario)


def test_metadata_change_reaches_every_broker() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        reply = await cluster.brokers["b1"].client.call("CreateTopics", new_topic("orders"), timeout_ms=1000)
        assert reply.topics[0].error_code == ErrorCode.NONE
        for broker in cluster.brokers.values():
            assert await broker.follower.when(lambda image: image.partition(ORDERS) is not None, 1000)
            assert broker.follower.active_controller == cluster.controllers[cluster.active].controller.node_id

    simulate(scenario)


def test_killed_leader_is_fenced_after_session_timeout_and_registers_again() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        await cluster.brokers["b1"].client.call("CreateTopics", new_topic("orders"), timeout_ms=1000)
        leader = cluster.image().topics["orders"].partitions[0].leader
        epoch = cluster.image().brokers[leader].broker_epoch
        loop, killed_s = asyncio.get_running_loop(), asyncio.get_running_loop().time()
        cluster.kill(f"b{leader}")
        await cluster.until(lambda: cluster.image().brokers[leader].fenced)
        assert 0.6 < loop.time() - killed_s < 1.1, "one session of the fast profile, 900 ms after the last heartbeat"
        state = cluster.image().topics["orders"].partitions[0]
        assert state.leader not in (leader, NO_NODE) and leader not in state.isr
        cluster.start(f"b{leader}")
        await cluster.until_ready(f"b{leader}")
        assert cluster.image().brokers[leader].broker_epoch > epoch

    simulate(scenario)


def test_immediately_restarted_broker_waits_for_previous_session() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        before = cluster.image().brokers[1]
        cluster.kill("b1")
        cluster.start("b1")
        await cluster.until_ready("b1")
        after = cluster.image().brokers[1]
        assert after.incarnation_id != before.incarnation_id and after.broker_epoch > before.broker_epoch

    simulate(scenario)


@pytest.mark.parametrize("fault", ["kill", "isolate"])
def test_brokers_find_new_controller_after_failover(fault: str) -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        old = cluster.active
        if fault == "kill":
            cluster.kill(old)
        else:
            cluster.isolate(old)
        await cluster.until(lambda: cluster.active not in ("", old))
        reply = await cluster.brokers["b1"].client.call("CreateTopics", new_topic("orders"), timeout_ms=5000)
        assert reply.topics[0].error_code == ErrorCode.NONE
        for broker in cluster.brokers.values():
            assert await broker.follower.when(lambda image: image.partition(ORDERS) is not None, 5000)
        assert not [broker for broker in cluster.image().brokers.values() if broker.fenced], "no session expired"
        if fault == "isolate":
            stale = cluster.controllers[old].controller
            await cluster.until(lambda: stale.term is None)
            cluster.heal(old)
            await cluster.until(lambda: "orders" in stale.committed.topics)

    simulate(scenario)


@pytest.mark.soak_except(r"\[0")
@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(6))
def test_controller_failover_loses_no_acknowledged_change(seed: int) -> None:
    """Topics are created continuously while active controllers are isolated or killed."""

    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        acknowledged: list[str] = []
        is_over = False

        async def create_topics(name: str) -> None:
            client = cluster.client(name)
            number = 0
            while not is_over:
                number += 1
                topic = f"{name}-{number}"
                try:
                    reply = await client.call("CreateTopics", new_topic(topic, factor=1), timeout_ms=700)
                except KafkaError:
                    continue
                if reply.status.error_code == ErrorCode.NONE and reply.topics[0].error_code == ErrorCode.NONE:
                    acknowledged.append(topic)
                await asyncio.sleep(0.02)
            await client.close()

        creators = [asyncio.create_task(create_topics(f"p{number}")) for number in (1, 2, 3)]
        rng = cluster.simulation.rng("faults")
        for _ in range(4):
            await asyncio.sleep(0.3 + rng.random())
            target = cluster.active
            if not target:
                continue
            if rng.random() < 0.5:
                cluster.isolate(target)
                await asyncio.sleep(0.4 + rng.random())
                cluster.heal(target)
            else:
                cluster.kill(target)
                await asyncio.sleep(rng.random())
                cluster.start(target)
        is_over = True
        await asyncio.gather(*creators)
        final = cluster.client("p9")
        assert (await final.call("CreateTopics", new_topic("last", factor=1), timeout_ms=10_000)).topics
        await cluster.until(lambda: bool(cluster.active) and "last" in cluster.image().topics)
        assert len(acknowledged) > 20
        assert [topic for topic in acknowledged if topic not in cluster.image().topics] == []
        for broker in cluster.brokers.values():
            assert await broker.follower.when(lambda image: "last" in image.topics, 5000)
            assert [topic for topic in acknowledged if topic not in broker.follower.image.topics] == []
        await final.close()

    simulate(scenario, seed)


def test_controlled_shutdown_moves_leadership_and_writes_clean_shutdown_file() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        await cluster.brokers["b1"].client.call("CreateTopics", new_topic("orders"), timeout_ms=1000)
        leader = cluster.image().topics["orders"].partitions[0].leader
        name = f"b{leader}"
        lifecycle = cluster.brokers[name].lifecycle
        began_s = asyncio.get_running_loop().time()
        assert await lifecycle.controlled_shutdown()
        assert asyncio.get_running_loop().time() - began_s < 0.9, "it does not wait for a session timeout"
        lifecycle.mark_clean_shutdown()
        disk = cluster.simulation.machine(name).disk
        assert disk.read(CLEAN_SHUTDOWN_FILE, 0, 99) == str(lifecycle.broker_epoch).encode()
        state = cluster.image().topics["orders"].partitions[0]
        assert state.leader not in (leader, NO_NODE) and cluster.image().brokers[leader].fenced
        await cluster.until(lambda: not cluster.simulation.machine(name).is_alive)
        cluster.start(name)
        await cluster.until_ready(name)
        assert not disk.exists(CLEAN_SHUTDOWN_FILE)
        assert asyncio.get_running_loop().time() - began_s < 1.5

    simulate(scenario)


def test_controlled_shutdown_without_controller_times_out() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        for name in list(cluster.controllers):
            cluster.kill(name)
        assert not await cluster.brokers["b1"].lifecycle.controlled_shutdown()

    simulate(scenario)


def test_paused_broker_is_fenced_then_unfenced_with_same_epoch() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        process = cluster.simulation.machine("b2").process
        assert process is not None
        epoch = cluster.image().brokers[2].broker_epoch
        process.pause()
        await cluster.until(lambda: cluster.image().brokers[2].fenced)
        process.resume()
        await cluster.until(lambda: not cluster.image().brokers[2].fenced)
        assert cluster.image().brokers[2].broker_epoch == epoch

    simulate(scenario)


def test_unregistered_broker_does_not_register_again_until_restarted() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        request = rpc.UnregisterBrokerRequest(broker_id=2)
        await cluster.brokers["b1"].client.call("UnregisterBroker", request, timeout_ms=1000)
        await asyncio.sleep(5)
        assert 2 not in cluster.image().brokers
        cluster.kill("b2")
        cluster.start("b2")
        await cluster.until_ready("b2")

    simulate(scenario)


@pytest.mark.thorough
def test_broker_behind_log_start_receives_snapshot() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready("b1", "b2", "b3")
        cluster.kill("b3")
        for number in range(30):
            request = new_topic(f"t{number}", factor=1, partitions=10)
            await cluster.brokers["b1"].client.call("CreateTopics", request, timeout_ms=2000)
        cluster.start("b3")
        await cluster.until_ready("b3")
        broker = cluster.brokers["b3"]
        assert await broker.follower.when(lambda image: "t29" in image.topics, 5000)
        assert broker.follower.image.topics == cluster.image().topics

    simulate(scenario, metadata_log_max_record_bytes_between_snapshots="2000")


@pytest.mark.thorough
def test_auto_leader_rebalance_restores_preferred_leader() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        activations = [
            traced for traced in cluster.simulation.trace.events if isinstance(traced.event, ControllerActivated)
        ]
        assert len(activations) == 1
        await cluster.brokers["b1"].client.call("CreateTopics", new_topic("orders"), timeout_ms=1000)
        state = cluster.image().topics["orders"].partitions[0]
        await alter_isr(cluster, state.replicas)
        cluster.kill(f"b{state.leader}")
        await cluster.until(lambda: cluster.image().topics["orders"].partitions[0].leader != state.leader)
        cluster.start(f"b{state.leader}")
        await cluster.until_ready(f"b{state.leader}")
        await alter_isr(cluster, state.replicas)
        assert cluster.image().topics["orders"].partitions[0].leader != state.leader
        await cluster.until(lambda: cluster.image().topics["orders"].partitions[0].leader == state.leader)

    simulate(scenario, leader_imbalance_check_interval_seconds="5")


def test_enabling_unclean_election_takes_effect_within_interval() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        client = cluster.brokers["b1"].client
        await client.call("CreateTopics", new_topic("orders", factor=2), timeout_ms=1000)
        follower, leader = reversed(cluster.image().topics["orders"].partitions[0].replicas)
        for node in (follower, leader):
            cluster.kill(f"b{node}")
            await cluster.until(lambda node=node: cluster.image().brokers[node].fenced)
        cluster.start(f"b{follower}")
        await cluster.until_ready(f"b{follower}")
        assert not cluster.image().topics["orders"].partitions[0].has_leader
        change = rpc.AlterConfig(name="unclean.leader.election.enable", value="true")
        resource = rpc.AlterConfigsResource(resource_type=TOPIC_RESOURCE, resource_name="orders", configs=[change])
        request = rpc.IncrementalAlterConfigsRequest(resources=[resource])
        await cluster.brokers[f"b{follower}"].client.call("IncrementalAlterConfigs", request, timeout_ms=1000)
        await cluster.until(lambda: cluster.image().topics["orders"].partitions[0].leader == follower, limit_s=5)

    simulate(scenario, unclean_leader_election_interval_ms="4000")


async def alter_isr(cluster: ControlledCluster, isr: tuple[int, ...]) -> None:
    """Send the AlterPartition request that the leader would send once all followers have caught up."""
    image = cluster.image()
    state = image.topics["orders"].partitions[0]
    request = rpc.AlterPartitionRequest(
        broker_id=state.leader,
        broker_epoch=image.brokers[state.leader].broker_epoch,
        partitions=[
            rpc.AlterPartitionData(
                topic_id=state.topic_id.bytes,
                leader_epoch=state.leader_epoch,
                partition_epoch=state.partition_epoch,
                new_isr=[
                    rpc.BrokerState(broker_id=node, broker_epoch=image.brokers[node].broker_epoch) for node in isr
                ],
            )
        ],
    )
    reply = await cluster.brokers[f"b{state.leader}"].client.call("AlterPartition", request, timeout_ms=1000)
    assert reply.partitions[0].error_code == ErrorCode.NONE


def test_broker_logs_error_when_controllers_lose_metadata(caplog: pytest.LogCaptureFixture) -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        for number in range(10):
            await cluster.brokers["b1"].client.call("CreateTopics", new_topic(f"t{number}"), timeout_ms=1000)
        assert not caplog.records
        for name in ("c1", "c2", "c3"):
            cluster.kill(name)
            cluster.simulation.machine(name).disk.clear()
            cluster.start(name)
        await cluster.until(lambda: "most controllers lost __cluster_metadata-0" in caplog.text)
        assert not cluster.image().brokers, "as in Kafka, a running broker does not register again"

    simulate(scenario)


def test_describe_quorum_reports_offsets_and_wall_clock_times() -> None:
    async def scenario(cluster: ControlledCluster) -> None:
        await cluster.until_ready()
        await cluster.brokers["b1"].client.call("CreateTopics", new_topic("orders"), timeout_ms=1000)
        await asyncio.sleep(1)
        role = cluster.controllers[cluster.active]
        standby = next(name for name in cluster.controllers if name != cluster.active)
        cluster.kill(standby)
        await asyncio.sleep(0.3)
        wall_ms = cluster.simulation.runtime(cluster.simulation.machine("b1").process).clock.wall_ms()  # type: ignore[arg-type]
        reply = await cluster.brokers["b1"].client.call("DescribeQuorum", rpc.DescribeQuorumRequest(), timeout_ms=1000)
        assert reply.status.leader_id == role.controller.node_id
        assert reply.high_watermark == role.controller.committed.offset + 1
        behind = {voter.replica_id: wall_ms - voter.last_caught_up_timestamp_ms for voter in reply.voters}
        gone = int(standby[1:]) + 100
        assert sorted(behind) == [101, 102, 103] and behind[gone] >= 250
        assert all(-50 <= late_ms < 200 for node, late_ms in behind.items() if node != gone)
        assert all(voter.log_end_offset == reply.high_watermark for voter in reply.voters)
        assert [observer.replica_id for observer in reply.observers] == [1, 2, 3]
        assert [(node.node_id, node.rpc.host) for node in reply.nodes] == [(101, "c1"), (102, "c2"), (103, "c3")]

    simulate(scenario)
