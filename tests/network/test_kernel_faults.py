"""A fault of the kernel's network has the same leaders, ISR and lost records as the built-in fault of its kind.

Every fault hits b1, the leader. The client `near` reaches only b1, and writes with acks=1 during the fault. The client
`far` writes with acks=all before, during and after it. `make parity` runs all faults, also on Apache Kafka.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from hosted_cluster import RPC_PORT, HostedCluster, wait_for
from tests.doubles.apache_kafka import kafka_distribution

from fencepost.base.ids import TopicPartition
from fencepost.scenario import Lab, run_story
from namespace_hosts import Hosts

pytestmark = [pytest.mark.live, pytest.mark.thorough]

CONFIG = {"request.timeout.ms": 5000}
OTHERS = ("c1", "b2", "b3")
FAULT_S = 12
"""Longer than a broker's session, so that a failover has happened if there is one."""

WITH_SHORT_IDLE_TIMEOUT = """
from fencepost.cli import main
from fencepost.runtime import links
links.IDLE_CONNECTION_MS = 5_000  # a connection without a stream would stay for ten minutes
main()
"""


@dataclass(frozen=True)
class Fault:
    built_in: Sequence[tuple[str, Any, dict[str, str]]]
    """The verb, target and options of each step."""
    inject: Callable[[HostedCluster], None]
    heal: Callable[[HostedCluster], None] = lambda cluster: cluster.hosts.heal()
    leader_serves: bool = True


@dataclass
class Outcome:
    during: dict[str, Any]
    after: dict[str, Any]
    lost: int


def dropping(*, outward: int = 0, inward: int = 0) -> Callable[[HostedCluster], None]:
    """Return a fault that drops these percentages of b1's packets."""

    def inject(cluster: HostedCluster) -> None:
        for other in (*OTHERS, "far"):
            if outward:
                cluster.hosts.drop("b1", other, outward)
            if inward:
                cluster.hosts.drop(other, "b1", inward)

    return inject


def restart_without_controller_name(cluster: HostedCluster) -> None:
    cluster.kill("b1")
    cluster.hosts.set_resolvable("c1", False)
    cluster.start("b1")


def vanish(cluster: HostedCluster) -> None:
    cluster.hosts.isolate("b1")
    cluster.kill("b1")


def reboot(cluster: HostedCluster) -> None:
    cluster.hosts.replace("b1")
    cluster.hosts.heal()
    cluster.start("b1")


SIDES = [["b1", "near"], ["rest"]]
FAULTS = {
    "partition": Fault([("partition", SIDES, {})], dropping(outward=100, inward=100)),
    "one-way-outward": Fault([("partition", SIDES, {"direction": "forward"})], dropping(outward=100)),
    "one-way-inward": Fault([("partition", SIDES, {"direction": "backward"})], dropping(inward=100)),
    "packet-loss": Fault(
        [("drop", "b1 -> rest", {"rate": "10%", "direction": "both"})], dropping(outward=10, inward=10)
    ),
    "changed-address": Fault(
        [("blackhole", "b1 -> nodes", {"ending": "silent"})], lambda cluster: cluster.hosts.change_address("b1")
    ),
    "unresolved-name": Fault(
        [("partition", [["b1"], ["c1"]], {}), ("kill", "b1", {"for_": "1s"})],
        restart_without_controller_name,
        lambda cluster: cluster.hosts.set_resolvable("c1", True),
        leader_serves=False,
    ),
    "vanished-host": Fault([("power-off", "b1", {})], vanish, reboot, leader_serves=False),
}

CASES = [("fencepost", "partition"), ("fencepost", "unresolved-name")]
if os.environ.get("PARITY") == "all":
    CASES = [(system, name) for name in FAULTS for system in ("fencepost", "kafka")]


def simulated_outcome(fault: Fault) -> Outcome:
    states = []

    async def story(lab: Lab) -> None:
        def record_state() -> None:
            key = TopicPartition("orders", 0)
            isr = sorted(int(name[1:]) for name in lab.state.isr(key))
            states.append({"leader": int(lab.state.leader(key)[1:]), "isr": isr})

        await lab.sleep("1s")
        for verb, target, options in fault.built_in:
            await lab.do(verb, target, **options)
        await lab.sleep("40s")
        record_state()
        await lab.heal()
        await lab.sleep("20s")
        record_state()

    clients = {"far": {"produce": "orders", "rate": "1/s", "acks": "all"}}
    if fault.leader_serves:
        clients["near"] = {"produce": "orders", "rate": "1/s", "acks": 1, "count": 1, "starts": "2s"}
    orders = {"replicas": [["b1", "b2", "b3"]], "config": {"min.insync.replicas": 2}}
    cluster = {"brokers": 3, "controllers": 1, "config": CONFIG, "topics": {"orders": orders}}
    document = {"lab": "v2", "name": "built-in", "duration": "70s", "cluster": cluster, "clients": clients}
    result = run_story(document, story, seed=1).result
    assert result.verdict == "as-expected", result
    return Outcome(*states, lost=result.lost)


@pytest.mark.extended_except("fencepost-partition")
@pytest.mark.parametrize(("system", "name"), CASES)
def test_kernel_fault_has_outcome_of_built_in_fault(system: str, name: str, tmp_path: Path) -> None:
    fault = FAULTS[name]
    expected = simulated_outcome(fault)
    kafka = kafka_distribution(fetch=True) if system == "kafka" else None
    with Hosts(tmp_path, ["b1", *OTHERS, "near", "far"]) as hosts:
        cluster = HostedCluster(hosts, ["c1"], CONFIG, kafka)

        def write_in_state(value: str, state: dict[str, Any]) -> None:
            wait_for(lambda: cluster.request("far", "b3", "write", value, "all"), True)
            wait_for(lambda: cluster.request("far", "b3", "describe"), state)

        for other in OTHERS:
            hosts.drop("near", other)
        cluster.start(*OTHERS, "b1")
        wait_for(lambda: cluster.request("far", "b3", "create", [1, 2, 3]), True)
        write_in_state("before", {"leader": 1, "isr": [1, 2, 3]})

        fault.inject(cluster)
        time.sleep(1)  # as in the simulation; an earlier record could leave in the response to a pending fetch
        if fault.leader_serves:
            wait_for(lambda: cluster.request("near", "b1", "write", "near", "1"), True)
        time.sleep(FAULT_S)
        write_in_state("during", expected.during)

        fault.heal(cluster)
        write_in_state("after", expected.after)
        stored = set(cluster.request("far", "b3", "read"))
    assert stored >= {"before", "during", "after"}
    assert int(fault.leader_serves and "near" not in stored) == expected.lost


def test_voters_with_new_addresses_reconnect_and_their_old_streams_are_released(tmp_path: Path) -> None:
    nodes = ["b1", "b2", "b3"]
    with Hosts(tmp_path, [*nodes, "far"]) as hosts:
        cluster = HostedCluster(hosts, nodes, CONFIG, None)
        cluster.entry_point = ("-c", WITH_SHORT_IDLE_TIMEOUT)
        old_address = hosts.addresses["b2"]

        def b1_serves_old_address() -> bool:
            query = ["ss", "-Htn", "state", "established", f"sport = :{RPC_PORT} and dst {old_address}"]
            return bool(hosts.run("b1", query).stdout)

        cluster.start(*nodes)
        wait_for(lambda: cluster.request("far", "b1", "create", [1, 2, 3]), True)
        wait_for(lambda: cluster.request("far", "b1", "write", "before", "all"), True)
        assert b1_serves_old_address()

        hosts.change_address("b2")
        hosts.change_address("b3")
        wait_for(lambda: cluster.request("far", "b1", "write", "after", "all"), True)
        wait_for(b1_serves_old_address, False)

        cluster.kill("b1")  # the other two must now form the quorum
        wait_for(lambda: cluster.request("far", "b2", "write", "without b1", "all"), True)
        assert set(cluster.request("far", "b2", "read")) == {"before", "after", "without b1"}
