"""Both Docker backends, on an engine whose containers are processes and whose network this machine cannot reach."""

import asyncio
import shutil
import subprocess
from dataclasses import replace
from random import Random
from types import SimpleNamespace

import msgspec
import pytest
import yaml
from tests.doubles.process_engine import ProcessEngine

from fencepost.base.security.listeners import Listener
from fencepost.lab.errors import LabError
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.spec import TopicSpec
from fencepost.lab.targets.admin_client import admin_client
from fencepost.lab.targets.attachment import find_target
from fencepost.lab.targets.docker import launcher
from fencepost.lab.targets.docker.compose import ComposeContainers
from fencepost.lab.targets.docker.project import node_in
from fencepost.lab.targets.local.clock_offset import EngineClock
from fencepost.protocol.wire import ApiKey
from fencepost.runtime.live.processes.node_record import RECORD_VARIABLE, NodeRecord
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.launch import run_in
from reserved_ports import reserved_port

INSIDE = Listener("INSIDE", 29092, advertised_host="kafka")
HOST = Listener("HOST", 9092, advertised_host="localhost", advertised_port=19092)
NODE = NodeRecord("one", 7, "n7", ("broker", "controller"), "", "kafka", 9093, (INSIDE, HOST), "/data", voters=(7,))
RESTART = """
lab: v2
name: restart
duration: 4s
cluster: {brokers: 2, controllers: 1, combined: true, topics: {orders: {replicas: [[b1, b2]]}}}
clients: {p1: {produce: orders, rate: 20/s, acks: all}}
steps: [{at: 1s, restart: b2}]
expect: [{id: durable, finally: no-lost-acks}]
"""


@pytest.fixture
def engine(monkeypatch):
    engine = ProcessEngine()
    monkeypatch.setattr("docker.from_env", lambda: engine)
    yield engine
    engine.remove_all()
    assert engine.calls_on_a_loop == []


@pytest.fixture
def add_service(engine, tmp_path):
    def add(name, record=None, command=(), *, project="shop", oneoff="False"):
        file = tmp_path / f"{name}.json"
        if record is not None:
            file.write_bytes(msgspec.json.encode(record))
        labels = {"project": project, "service": name, "oneoff": oneoff}
        return engine.create(
            "fencepost",
            command,
            entrypoint=["python", "-m", "fencepost"],
            name=name,
            labels={f"com.docker.compose.{key}": value for key, value in labels.items()},
            environment={RECORD_VARIABLE: str(file)},
        )

    return add


async def attach():
    return (await find_target("shop"))(name="", directory=None, trace=False)


def test_only_the_projects_services_that_have_run_a_node_count(add_service):
    add_service("kafka", replace(NODE, node_id=0, name="n0", roles=("broker",)))
    add_service("quorum", replace(NODE, roles=("controller",), listeners=()))
    add_service("create-topics")
    add_service("by-compose-run", NODE, oneoff="True")
    add_service("elsewhere", NODE, project="bank")
    found = ComposeContainers("shop")
    assert {name: node.service for name, node in found.nodes.items()} == {"n0": "kafka", "n7": "quorum"}
    assert (found.spec.controllers, found.spec.combined) == (("n7",), False)


@pytest.mark.parametrize(
    ("records", "error"),
    [
        ([None], "has no Fencepost node"),
        ([NODE, NODE], "do not form one cluster"),
        ([NODE, replace(NODE, node_id=8, name="n8", voters=(8,))], "do not form one cluster"),
        ([replace(NODE, voters=(7, 8))], "has run the controller 8"),
        ([replace(NODE, roles=("controller",))], "has run a broker"),
        ([replace(NODE, name="../n7")], "A node is called"),
        (["text"], "cannot be read"),
    ],
)
def test_project_that_is_not_one_whole_cluster_is_rejected(add_service, records, error):
    for number, record in enumerate(records):
        add_service(f"kafka{number}", record)
    with pytest.raises(LabError, match=error):
        ComposeContainers("shop")


@pytest.mark.parametrize(
    ("listener", "host_port", "expected"),
    [
        (HOST, "19092", ("HOST", True)),
        (HOST, "9092", ("INSIDE", False)),
        (replace(HOST, host="localhost"), "19092", ("INSIDE", False)),
        (replace(HOST, protocol="SSL"), "19092", ("INSIDE", False)),
    ],
)
def test_clients_use_a_published_listener_only_if_it_works(add_service, listener, host_port, expected):
    container = add_service("kafka", replace(NODE, listeners=(INSIDE, listener)))
    container.attrs["HostConfig"]["PortBindings"] = {"9092/tcp": [{"HostPort": host_port}]}
    found = ComposeContainers("shop")
    assert (found.listeners["n7"].name, found.is_published) == expected


@pytest.mark.parametrize(
    ("verb", "settings", "host_config", "error"),
    [
        ("torn-write", {}, {"Tmpfs": {"/data": ""}}, "on a tmpfs"),
        ("disconnect", {}, {"NetworkMode": "host"}, "no network of its own"),
        ("restart", {"version": "4.1"}, {}, "cannot change their version"),
        ("expire-certificate", {}, {}, "Cannot expire"),
        ("add-broker", {}, {}, "Cannot add a broker"),
    ],
)
def test_impossible_fault_is_rejected_before_it_begins(add_service, verb, settings, host_config, error):
    add_service("kafka", replace(NODE, listeners=(HOST,))).attrs["HostConfig"].update(host_config)

    async def main():
        target = await attach()
        try:
            FaultInjector(target, (), Random(1)).check(ResolvedFault(verb, ("n7",), settings=settings))
        finally:
            await target.close()

    with pytest.raises(LabError, match=error):
        asyncio.run(main())


@pytest.mark.live
@pytest.mark.thorough
def test_faults_never_block_the_loop_and_start_helpers_only_for_files(engine, add_service, tmp_path):
    port, data = reserved_port(2), tmp_path / "data"
    options = f"--node-id 7 --cluster-id ZmVuY2Vwb3N0LWNvbXBvcw --roles broker,controller --voters 7@127.0.0.1:{port}"
    options += f" --host 127.0.0.1 --rpc-port {port} --port {port + 1} --advertised-host kafka.invalid"
    add_service("kafka", command=["node", *options.split(), "--data-dir", str(data)]).start()
    notes = {"files": ("notes",)}

    async def main():
        engine.loop = asyncio.get_running_loop()
        target = await attach()
        faults = FaultInjector(target, (), Random(1))

        async def helpers_for(verb, settings=None):
            before = len(engine.created)
            await faults.break_(verb, ResolvedFault(verb, ("n7",), settings=settings or {}))
            await faults.heal(verb)
            return sum("volumes_from" in container.options for container in engine.created[before:])

        async def disconnect(fault_id):
            fault = await faults.break_(fault_id, ResolvedFault("disconnect", ("n7",)))
            await faults.heal(fault_id)
            return fault

        try:
            await target.start()
            await target._provisioner().wait_for_brokers()
            await target.create_topics([TopicSpec("orders")])
            with admin_client(target, "test") as client:
                metadata = await client.request(target.bootstrap, ApiKey.METADATA, {"topics": None})
            assert [broker.host for broker in metadata.brokers] == ["kafka.invalid"]
            for name in ("notes", ".gitkeep"):
                (data / name).write_text("intact")
            await faults.require_effect(ResolvedFault("bit-rot", ("n7",), settings=notes))
            assert await helpers_for("bit-rot", {**notes, "count": 5}) == 2
            assert (data / "notes").read_text() == "intact"
            assert [await helpers_for(verb) for verb in ("pause", "disconnect", "kill")] == [0, 0, 0]
            assert not (await disconnect("running")).has_missed
            await faults.break_("down", ResolvedFault("pause", ("n7",)))
            assert (await disconnect("paused")).has_missed
            await faults.heal("down")
            assert [await helpers_for(verb) for verb in ("power-off", "torn-write")] == [1, 1]
            assert await helpers_for("damage", {**notes, "way": "empty"}) == 1
            assert (data / "notes").read_text() == ""
            assert await helpers_for("wipe") == 1
            assert [(data / name).exists() for name in ("notes", ".gitkeep")] == [False, True]
        finally:
            await target.close()

    asyncio.run(main())


@pytest.mark.live
@pytest.mark.thorough
def test_run_checks_every_invariant_although_the_containers_clock_is_ahead(engine, monkeypatch):
    engine.prefix = "unshare", "--map-root-user", "--time", "--monotonic=86400"
    probe = [*engine.prefix, "cat", "/proc/self/timens_offsets"]
    if not shutil.which("unshare") or b"86400" not in subprocess.run(probe, capture_output=True, check=False).stdout:
        pytest.skip("needs time namespaces")
    monkeypatch.setattr(launcher, "container_launch_spec", lambda order: order)
    monkeypatch.setattr(launcher.ContainerLauncher, "close", lambda _self: asyncio.to_thread(engine.remove_all))
    monkeypatch.setattr(launcher.ContainerLauncher, "_connect", lambda _self: None)
    result = run_in("docker", make_plan(yaml.safe_load(RESTART)), 1, "").result
    assert {check.id: check.detail for check in result.checks if check.outcome != "holds"} == {}
    assert result.acked > 0
    assert len(engine.created) == 3


@pytest.mark.parametrize("offset_us", [0, 10**10, -(10**8)])
def test_engine_clock_keeps_the_order_of_events_that_arrive_late(offset_us):
    clock, rng, converted = EngineClock(), Random(1), []
    for sent_us in range(10**9, 10**9 + 10**7, 20_000):
        arrived_us = sent_us + rng.randrange(100, 50_000)
        clock.add(sent_us, arrived_us + offset_us, arrived_us + offset_us, arrived_us + 100)
        events_us = arrived_us, rng.randrange(10**9, arrived_us)
        converted += [(true_us, clock.watcher_us(true_us + offset_us)) for true_us in events_us]
    times_us = [time_us for _, time_us in sorted(converted)]
    assert times_us == sorted(times_us)
    assert all(0 <= true_us - time_us < 51_000 for true_us, time_us in converted)


def test_node_with_the_variables_of_fencepost_node_needs_no_record():
    variables = ["FENCEPOST_NODE_ID=2", "FENCEPOST_ROLES=broker, controller", "FENCEPOST_PORT=9000", "FENCEPOST_NAME="]
    record = node_in(SimpleNamespace(attrs={"Config": {"Env": variables}})).record
    assert (record.node_id, record.name, record.roles) == (2, "n2", ("broker", "controller"))
    assert (record.rpc_port, record.listeners) == (19092, (Listener("PLAINTEXT", 9000),))
