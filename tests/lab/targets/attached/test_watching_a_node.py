"""A watcher and a stub node in one process, connected over real gRPC."""

from __future__ import annotations

import asyncio
import logging
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

import grpc
import grpc.aio
import pytest
from grpc_health.v1.health_pb2 import HealthCheckRequest, HealthCheckResponse
from grpc_health.v1.health_pb2_grpc import HealthStub
from grpc_reflection.v1alpha.reflection_pb2 import ServerReflectionRequest
from grpc_reflection.v1alpha.reflection_pb2_grpc import ServerReflectionStub
from tests.doubles.waiting import until
from tests.lab.targets.attached.stub_node import HOST, StubNode, in_event_loop

from fencepost.base.ids import TopicPartition
from fencepost.base.key_hash import key_hash
from fencepost.base.limits import NODE_LOG_LINES_KEPT, TRACE_FEED_BYTES_MAX
from fencepost.base.security.tls import NODES_NAME
from fencepost.base.trace.events import NodeConfigured, NodeReady, Traced
from fencepost.lab.errors import LabError
from fencepost.lab.security.credentials import prepare_access
from fencepost.lab.supervisor.manual_faults import BreakRequest, ManualFaults
from fencepost.lab.targets.attached import fault_notes, remote
from fencepost.lab.targets.attached import target as attached_target
from fencepost.lab.targets.attached.discovery import discover
from fencepost.lab.targets.attachment import find_target
from fencepost.lab.targets.local.rpc import open_lab_channel
from fencepost.lab.targets.trace_recording import TraceRecording
from fencepost.rpc import lab_pb2, lab_pb2_grpc, watch_pb2, watch_pb2_grpc
from fencepost.runtime.live.tracing import logical_clocks, trace_feeds, trace_sender, watch_service
from fencepost.runtime.live.tracing.trace_file import monotonic_us
from fencepost.scenario import make_plan
from fencepost.scenario.run.backends.attached_plan import adapted_plan, step_problems

pytestmark = pytest.mark.live

ISOLATE = BreakRequest("isolate", ("n0",))


@asynccontextmanager
async def watcher(node: StubNode, *, trace: bool = True) -> AsyncIterator[tuple[Any, list[Traced]]]:
    target = (await find_target(node.address))(name="", directory=None, trace=trace)
    events: list[Traced] = []
    target.subscribe(events.append)
    try:
        await target.start()
        yield target, events
    finally:
        await target.close()


def kinds(events: list[Traced]) -> list[str]:
    return [traced.event.kind for traced in events]


@pytest.mark.thorough
@in_event_loop
async def test_each_watcher_gets_the_state_once_and_tracing_ends_with_the_last(tmp_path):
    async with StubNode(tmp_path) as node:
        async with watcher(node) as (first, early):
            node.tracer.emit(NodeReady(1))
            async with watcher(node) as (second, late):
                node.tracer.emit(NodeReady(2))
                await asyncio.gather(first.settle(), second.settle())
        assert kinds(early) == ["NodeStarted", "NodeReady", "NodeReady"]
        assert kinds(late) == ["NodeStarted", "NodeReady"]
        assert first.tracing.merge.gap is None
        await until(lambda: not node.tracer.enabled)


@in_event_loop
async def test_messages_are_traced_only_on_request(tmp_path):
    async with StubNode(tmp_path) as node, watcher(node, trace=False) as (target, _):
        assert not node.tracer.enabled and not node.runtime.watch.message_tracer.enabled
        await target.tracing.capture_messages(True)
        await until(lambda: node.runtime.watch.message_tracer.enabled)
        await target.tracing.capture_messages(False)
        await until(lambda: not node.runtime.watch.message_tracer.enabled)


@pytest.mark.thorough
@in_event_loop
async def test_watcher_that_falls_behind_gets_a_gap_and_the_state(tmp_path):
    async with StubNode(tmp_path) as node, watcher(node) as (target, events):
        for _ in range(5):
            node.tracer.emit(NodeConfigured(("x" * (TRACE_FEED_BYTES_MAX // 4),)))
        await until(lambda: len(events) == 4)
        assert kinds(events) == ["NodeStarted", "TraceInterrupted", "TraceResumed", "NodeStarted"]
        assert "fell behind" in target.tracing.merge.gap.cause


@pytest.mark.thorough
@in_event_loop
async def test_stream_resumes_without_a_gap_until_the_process_ends(tmp_path):
    node = await StubNode(tmp_path).__aenter__()
    async with watcher(node) as (target, _):
        recording = target.tracing.merge.recording = TraceRecording()
        node.tracer.emit(NodeReady(1))
        await node.__aexit__()
        await until(lambda: target.is_unreachable("n0"))
        with pytest.raises(LabError, match="No node can be reached"):
            target.check_fault("isolate", ["n0"])
        node.tracer.emit(NodeReady(2))
        emitted_us = target.now_us()
        await target.settle()
        async with node:
            await until(lambda: NodeReady(2) in [traced.event for traced in recording.events])
            ready = [traced for traced in recording.events if isinstance(traced.event, NodeReady)]
            assert [traced.event for traced in ready] == [NodeReady(1), NodeReady(2)]
            assert ready[-1].time_us <= emitted_us
            assert not recording.gaps
            target.tracing.node_exited("n0")
            assert [gap.node for gap in recording.gaps] == ["n0"]


@in_event_loop
async def test_gap_of_a_start_that_is_noticed_late_begins_with_its_first_event(tmp_path, monkeypatch):
    monkeypatch.setattr(watch_service, "_START_TRACE_S", 600)
    async with StubNode(tmp_path) as node, watcher(node) as (target, _):
        target.tracing.node_exited("n0")
        recording = target.tracing.merge.recording = TraceRecording()
        node.runtime.watch.record_start()
        node.tracer.emit(NodeReady(1))
        emitted_us = target.now_us()
        target.tracing.node_runs("n0", is_starting=True)
        await until(lambda: recording.gaps)
        assert recording.gaps[0].since_us <= emitted_us


@in_event_loop
async def test_overflowed_stream_accepts_one_more_request_before_it_ends(tmp_path):
    async with StubNode(tmp_path) as node, open_lab_channel("", HOST, node.port) as channel:
        stub = watch_pb2_grpc.WatchStub(channel)
        call = stub.Trace()
        await call.write(watch_pb2.TraceRequest(watcher="slow", detail=watch_pb2.DETAIL_COMPLETE))
        await call.read()
        node.tracer.emit(NodeConfigured(("x" * TRACE_FEED_BYTES_MAX,)))
        assert not node.tracer.enabled
        assert (await stub.Identify(watch_pb2.IdentifyRequest())).watchers == ["slow"]
        await call.write(watch_pb2.TraceRequest())
        assert await call.code() == grpc.StatusCode.OK


@in_event_loop
async def test_watcher_that_ends_its_trace_is_gone_before_its_call_is_cancelled(tmp_path):
    async with StubNode(tmp_path) as node, open_lab_channel("", HOST, node.port) as channel:
        stub = watch_pb2_grpc.WatchStub(channel)
        calls = {name: stub.Trace() for name in ("leaving", "staying")}
        for name, call in calls.items():
            await call.write(watch_pb2.TraceRequest(watcher=name, feed=name, detail=watch_pb2.DETAIL_COMPLETE))
            await call.read()
        await stub.EndTrace(watch_pb2.EndTraceRequest(watcher="leaving"))
        assert (await stub.Identify(watch_pb2.IdentifyRequest())).watchers == ["staying"]
        assert await calls["leaving"].code() == grpc.StatusCode.OK
        node.tracer.emit(NodeReady(1))
        assert b"NodeReady" in (await calls["staying"].read()).events


@in_event_loop
async def test_node_stops_tracing_for_a_watcher_that_does_not_read(tmp_path):
    async with StubNode(tmp_path) as node, open_lab_channel("", HOST, node.port) as channel:
        call = watch_pb2_grpc.WatchStub(channel).Trace()
        await call.write(watch_pb2.TraceRequest(detail=watch_pb2.DETAIL_COMPLETE))
        await call.read()
        emitted_mib = 0
        while node.tracer.enabled:
            node.tracer.emit(NodeConfigured(("x" * 2**20,)))
            emitted_mib += 1
            assert emitted_mib < 100
            await asyncio.sleep(0.002)


@pytest.mark.thorough
@pytest.mark.parametrize("ahead_us", [3_600_000_000, -5_000_000])
@in_event_loop
async def test_events_of_another_clock_get_the_watchers_time(tmp_path, monkeypatch, ahead_us):
    for module in (logical_clocks, trace_feeds, trace_sender, watch_service):
        monkeypatch.setattr(module, "monotonic_us", lambda: monotonic_us() + ahead_us)
    async with StubNode(tmp_path) as node, watcher(node) as (target, events):
        before_us = target.now_us()
        await target.tracing.catch_up(timeout_s=None)
        node.tracer.emit(NodeReady(1))
        after_us = target.now_us()
        await target.settle()
        error_us = target.tracing.subscription.clock_error_us
        assert error_us > 0
        assert before_us <= events[-1].time_us <= after_us
        assert node.runtime.watch.clocks.running


@in_event_loop
async def test_second_watcher_leaves_faults_alone_until_their_owner_is_gone(tmp_path, monkeypatch):
    monkeypatch.setattr(fault_notes, "_RECONNECT_S", 0)
    async with StubNode(tmp_path) as node, watcher(node, trace=False) as (second, _):
        faults = ManualFaults(second)
        async with watcher(node) as (first, _):
            await ManualFaults(first).break_(ISOLATE)
            await faults.take_over()
            with pytest.raises(LabError, match="faults of another watcher"):
                await faults.break_(ISOLATE)
            assert (await second.other_watcher()).startswith(f"process {os.getpid()} on ")
            assert not await first.other_watcher()
            await faults.close()
            assert not faults.active and node.runtime.links.active
        await until(lambda: not node.tracer.enabled)
        await faults.take_over()
        assert [fault.request for fault in faults.active] == [ISOLATE]
        assert (await faults.break_(ISOLATE)).fault_id != faults.active[0].fault_id
        await faults.heal("all")
        assert not node.runtime.links.active


@pytest.mark.thorough
@pytest.mark.parametrize("is_healed", [False, True])
@in_event_loop
async def test_returning_watcher_neither_restores_nor_heals_adopted_faults(tmp_path, monkeypatch, is_healed):
    monkeypatch.setattr(fault_notes, "_RECONNECT_S", 0)
    async with StubNode(tmp_path) as node, watcher(node) as (first, _), watcher(node, trace=False) as (second, _):
        earlier, later = ManualFaults(first), ManualFaults(second)
        await earlier.break_(ISOLATE)
        await first.tracing.close()
        await until(lambda: not node.tracer.enabled)
        await later.take_over()
        if is_healed:
            await later.heal("all")
            first.tracing.node_runs("n0", is_starting=False)
        else:
            await earlier.heal("all")
        await until(lambda: not earlier.active)
        assert node.runtime.links.active == bool(later.active) == (not is_healed)


@pytest.mark.thorough
@in_event_loop
async def test_node_that_missed_a_heal_is_healed_when_it_returns(tmp_path):
    node = await StubNode(tmp_path).__aenter__()
    async with watcher(node) as (target, _):
        faults = ManualFaults(target)
        await faults.break_(ISOLATE)
        await node.__aexit__()
        await until(lambda: faults.node_state("n0") == "unreachable")
        await faults.heal("all")
        assert target.unhealed_nodes == ["n0"]
        assert target.tracing.staleness
        async with node:
            await until(lambda: not node.runtime.links.active)


@in_event_loop
async def test_faults_that_cannot_work_are_rejected_with_a_remedy(tmp_path):
    async with (
        StubNode(tmp_path, 7, name="east") as peer,
        StubNode(tmp_path, peer=peer) as node,
        watcher(node) as (target, _),
    ):
        with pytest.raises(LabError, match="n0 knows east as n7") as raised:
            await ManualFaults(target).break_(ISOLATE)
        assert "--names 0=n0,7=east" in raised.value.remedy
        for verb in ("kill", "pause", "wipe", "disconnect", "add-broker"):
            assert verb in target.unsupported_faults
            with pytest.raises(LabError, match="needs access to the node's process"):
                await ManualFaults(target).break_(BreakRequest(verb, ("n0",)))


@pytest.mark.thorough
@in_event_loop
async def test_scenario_may_kill_its_own_client_but_no_node(tmp_path):
    steps = [
        {"id": "network", "at": "1s", "isolate": "b1"},
        {"id": "client", "at": "1s", "kill": "p1"},
        {"id": "node", "at": "1s", "kill": "b1"},
    ]
    cluster = {"brokers": 1, "controllers": 1, "topics": {"orders": {}}}
    document = {"lab": "v2", "name": "t", "cluster": cluster, "clients": {"p1": {"produce": "orders"}}, "steps": steps}
    async with StubNode(tmp_path) as node, watcher(node) as (target, _):
        (problem,) = step_problems(adapted_plan(make_plan(document), target.spec), target)
    assert problem.startswith("steps/node: kill needs access to the node's process")


@in_event_loop
async def test_node_of_another_release_is_rejected(tmp_path, monkeypatch):
    monkeypatch.setattr(watch_service, "__version__", "0.10.0")
    async with StubNode(tmp_path) as node:
        with pytest.raises(LabError, match=r"runs Fencepost 0\.10\.0, and this is"):
            await find_target(node.address)


@pytest.mark.thorough
@in_event_loop
async def test_node_ends_timed_faults_without_their_watcher(tmp_path, monkeypatch):
    monkeypatch.setattr(attached_target, "_HEALING_GRACE_S", 0)
    monkeypatch.setattr(ManualFaults, "_heal_after", lambda *_: None)  # as if it were killed
    async with StubNode(tmp_path) as node, watcher(node) as (target, _):
        faults, node_faults = ManualFaults(target), node.runtime.faults
        await faults.break_(BreakRequest("clock", ("n0",), {"drift": 0.1}))
        lasting = node_faults._rules
        for verb, settings in (("isolate", {}), ("clock", {"bump": 5000}), ("disk-slow", {"latency": 1000})):
            await faults.break_(BreakRequest(verb, ("n0",), settings, for_ms=1000))
        assert len(node_faults._rules) > len(lasting)
        await until(lambda: not node.runtime.links.active and node_faults._rules == lasting)
        await target._push_rules(["n0"])
        assert (node.runtime.links.active, node_faults._rules) == (False, lasting)


@in_event_loop
async def test_node_that_joins_later_is_followed(tmp_path, monkeypatch):
    monkeypatch.setattr(remote, "_MEMBERS_POLL_S", 0.02)
    async with StubNode(tmp_path) as node, StubNode(tmp_path, 7) as new, watcher(node) as (target, events):
        node.config = replace(node.config, voters=(*node.config.voters, *new.config.voters))
        await until(lambda: "n7" in [traced.node for traced in events])
        assert target.node_ids == {"n0": 0, "n7": 7}
        assert "broker" in target.roles("n7")


@in_event_loop
async def test_log_shows_each_line_once_and_counts_the_missing_ones(tmp_path):
    async with StubNode(tmp_path) as node, watcher(node) as (target, _):
        for number in range(NODE_LOG_LINES_KEPT + 3):
            node.runtime.watch.log.emit(logging.makeLogRecord({"msg": number}))
        await target.fetch_logs()
        await target.fetch_logs()
        gap, *lines = (target.directory("n0") / "node.log").read_text().splitlines()
        assert gap.startswith("(3 lines are missing")
        assert lines == [str(number + 3) for number in range(NODE_LOG_LINES_KEPT)]


@in_event_loop
async def test_wrong_cluster_release_name_and_port_are_named(tmp_path, monkeypatch):
    async with StubNode(tmp_path, 1, cluster="two", name="../up") as other, StubNode(tmp_path, peer=other) as node:
        with pytest.raises(LabError, match="belongs to the cluster two, not to one"):
            await discover(node.address, "")
        with pytest.raises(LabError, match="A node is called"):
            await discover(other.address, "")
        monkeypatch.setattr(watch_service, "__version__", "99.1.0")
        with pytest.raises(LabError, match=r"runs Fencepost 99\.1\.0"):
            await discover(node.address, "")
    with pytest.raises(LabError, match=f"Cannot connect to {node.address}"):
        await discover(node.address, "")
    async with await asyncio.start_server(lambda _, writer: writer.close(), HOST, node.port):
        with pytest.raises(LabError, match="is not the RPC port"):
            await discover(node.address, "")


@pytest.mark.parametrize("text", ["a:", ":1", "a:0", "a:65536", "a:b", "http://a:1", "::1:5", "a b:1"])
def test_invalid_address_is_a_usage_error(text):
    with pytest.raises(LabError, match="is not an address"):
        asyncio.run(discover(text, ""))


@pytest.mark.parametrize("user", ["client", "admin"])
@in_event_loop
async def test_watching_and_faults_reject_a_clients_certificate(tmp_path, user):
    key = prepare_access(tmp_path, ["SSL"], users_file=None, given={}).identity
    own = tmp_path / f"{user}.pem"
    credentials = grpc.ssl_channel_credentials(
        (tmp_path / "nodes.pem").read_bytes(), own.read_bytes(), own.read_bytes()
    )
    options = [("grpc.ssl_target_name_override", NODES_NAME), ("grpc.enable_http_proxy", 0)]
    async with StubNode(tmp_path, key=key) as node, grpc.aio.secure_channel(node.address, credentials, options) as link:
        assert (await discover(node.address, key)).spec.node_names == ("n0",)
        for wrong in ("", str(own)):
            with pytest.raises(LabError, match="needs the nodes' key"):
                await discover(node.address, wrong)
        trace = watch_pb2_grpc.WatchStub(link).Trace([watch_pb2.TraceRequest()])
        fault = lab_pb2_grpc.LabStub(link).SetLinkRules(lab_pb2.SetLinkRulesRequest())
        assert await trace.code() == await fault.code() == grpc.StatusCode.UNAVAILABLE


@pytest.mark.thorough
@in_event_loop
async def test_node_is_healthy_once_it_has_joined(tmp_path):
    async with StubNode(tmp_path) as node, open_lab_channel("", HOST, node.port) as channel:
        updates = HealthStub(channel).Watch(HealthCheckRequest())
        assert (await updates.read()).status == HealthCheckResponse.NOT_SERVING
        assert (await HealthStub(channel).Check(HealthCheckRequest())).status == HealthCheckResponse.NOT_SERVING
        node.has_joined = True
        assert (await updates.read()).status == HealthCheckResponse.SERVING
        assert (await HealthStub(channel).Check(HealthCheckRequest())).status == HealthCheckResponse.SERVING


@in_event_loop
async def test_reflection_describes_every_service_that_it_lists(tmp_path):
    async with StubNode(tmp_path) as node, open_lab_channel("", HOST, node.port) as channel:
        call = ServerReflectionStub(channel).ServerReflectionInfo()
        await call.write(ServerReflectionRequest(list_services=""))
        names = {service.name for service in (await call.read()).list_services_response.service}
        assert {"fencepost.watch.Watch", "grpc.health.v1.Health"} <= names
        for name in names:
            await call.write(ServerReflectionRequest(file_containing_symbol=name))
            assert (await call.read()).HasField("file_descriptor_response")


@in_event_loop
async def test_watcher_has_its_own_transactional_ids_and_cannot_read_disks(tmp_path):
    async with StubNode(tmp_path) as node, watcher(node) as (first, _), watcher(node) as (second, _):
        ids = ["job", first.transactional_id("job"), second.transactional_id("job")]
        assert len(set(ids)) == 3
        assert first.transactional_id("job") == ids[1], "a restarted producer must fence its predecessor"
        assert len({key_hash(name) % 50 for name in ids}) == 1, "all have the same coordinator"
        with pytest.raises(LabError, match="disk of n0 cannot be read"):
            await first.read_replica("n0", TopicPartition("orders", 0))
