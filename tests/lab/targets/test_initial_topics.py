"""A restarted cluster recognizes the topics that it already has."""

import asyncio
from dataclasses import replace
from itertools import chain, repeat
from unittest.mock import AsyncMock, Mock

import pytest

from fencepost.lab.errors import LabError
from fencepost.lab.spec import TopicSpec, numbered_cluster
from fencepost.lab.targets.local.node_status import Observation, OfflinePartition
from fencepost.lab.targets.local.provisioning import Provisioner
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.rpc.inspect_pb2 import DescribeReply, ReplicaState
from fencepost.runtime.sim.loop import START_S
from fencepost.runtime.sim.simulation import run_simulation


def test_stored_topic_is_not_new_if_the_first_listing_times_out():
    spec = replace(numbered_cluster(1, 1, combined=True), topics=(TopicSpec("orders"),))
    response = DescribeReply(known=[ReplicaState(topic="orders", leader=1, replicas=[1], isr=[1])])
    calls = AsyncMock()
    calls.describe_all.side_effect = chain([{}], repeat({"b1": response}))
    provisioner = Provisioner(spec, calls, Mock(), lambda: ["b1"])
    asyncio.run(provisioner.create_initial_topics(retry_for_s=60))
    calls.create_topics.assert_not_called()


def test_start_that_times_out_names_the_controller_that_did_not_respond(tmp_path):
    spec = numbered_cluster(1, 3, combined=False)
    observation = Observation(spec, dict.fromkeys(("b1", "c1", "c2"), DescribeReply()))
    launcher = AsyncMock(spawn=AsyncMock(side_effect=TimeoutError), pid=Mock(return_value=None))

    async def start():
        target = LocalTarget(spec, directory=tmp_path, launcher=launcher)
        target.observe = AsyncMock(return_value=observation)
        try:
            await target.start()
        finally:
            await target.close()

    with pytest.raises(LabError, match="After 60 s c3 did not become ready"):
        asyncio.run(start())


def offline_after_start(*, elected_at_s, open_logs=("b1", "b2"), elr=()):
    """Wait in virtual time for a stored partition with two replicas."""

    async def describe_all(names, _timeout_s, *, brief):
        leader = 1 if asyncio.get_running_loop().time() - START_S >= elected_at_s else -1
        state = ReplicaState(topic="orders", role="follower", leader=leader, replicas=[1, 2], elr=elr)
        return {name: DescribeReply(known=[state], partitions=[state] if name in open_logs else []) for name in names}

    spec = numbered_cluster(2, 1, combined=False)
    provisioner = Provisioner(spec, Mock(describe_all=describe_all), Mock(), lambda: ["b1", "b2"])
    return run_simulation(lambda _: provisioner.wait_for_leaders(timeout_s=60), seed=1).value


def test_start_waits_for_an_election_after_the_next_heartbeat():
    assert offline_after_start(elected_at_s=3) == []


def test_start_waits_two_sessions_only_if_a_replica_cannot_report():
    assert offline_after_start(elected_at_s=20, open_logs=["b1"]) == []
    assert offline_after_start(elected_at_s=20) == [OfflinePartition("orders-0", absent=[], awaited=[])]


def test_offline_partition_names_the_eligible_replica_that_it_waits_for():
    offline = offline_after_start(elected_at_s=100, open_logs=["b1"], elr=[2])
    assert offline == [OfflinePartition("orders-0", absent=["b2"], awaited=["b2"])]
