"""A node with a port on which the test JVM reads the state that Kafka's tests read from Java objects."""

import asyncio
import inspect
import json
import traceback
from base64 import b64decode, b64encode
from errno import EIO

from google.protobuf.json_format import MessageToDict, ParseDict
from tests.upstream.node_logins import HOST, Logins

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.errors import NO_ERROR
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.event import Traced
from fencepost.rpc import controller_pb2
from fencepost.server.node.node import Node

_REQUEST_TIMEOUT_MS = 20_000


class ProbedNode(Node):
    """Serves one call of a `Probe` method per connection, as a line of JSON in each direction."""

    def __init__(self, config, runtime, *, probe_port, principal_ports):
        trace = None
        if not config.is_broker:
            trace = runtime.tracer = _Trace(config.name, runtime.clock)
        super().__init__(config, runtime)
        self._probe_port = probe_port
        self._probe = Probe(self, runtime.clock, trace, principal_ports)

    async def run(self):
        async with await asyncio.start_server(self._serve, HOST, self._probe_port):
            await super().run()

    async def _serve(self, reader, writer):
        name, arguments = json.loads(await reader.readline())
        try:
            value = getattr(self._probe, name)(*arguments)
            response = json.dumps({"value": await value if inspect.isawaitable(value) else value})
        except Exception:  # noqa: BLE001 - the JVM fails the test with it
            response = json.dumps({"error": traceback.format_exc()})
        writer.write(response.encode() + b"\n")
        writer.close()


class _Trace:
    """Keeps a controller's events, from which Fencepost derives its metrics."""

    enabled = True

    def __init__(self, name, clock):
        self._name, self._clock = name, clock
        self.events = []

    def emit(self, event):
        self.events.append(Traced(1000 * self._clock.monotonic_ms(), self._name, event))


class Probe:
    """The calls that the JVM can make. They run on the node's event loop."""

    def __init__(self, node, clock, trace, principal_ports):
        self._node, self._clock, self._trace = node, clock, trace
        self._replicas = node.replicas
        if node.broker_role is not None:
            self._context = node.broker_role._context
            self._logins = Logins(self._context, principal_ports)
        else:
            admin = node.controller_role.admin_listener
            ports = dict(zip([admin._listener.name], principal_ports.values(), strict=False))  # its name can differ
            self._logins = Logins(admin._context, ports)

    # --- metadata ---------------------------------------------------------------------------------

    def status(self):
        node = self._node
        return {
            "ready": node.ready,
            "offset": node.image.offset,
            "controller": node.active_controller,
            "epoch": node.controller_epoch,
            "brokers": [number for number, broker in node.image.brokers.items() if not broker.fenced],
        }

    def topic_ids(self):
        return {name: str(topic.topic_id) for name, topic in self._node.image.topics.items()}

    def partition_count(self, name):
        topic = self._node.image.topics.get(name)
        return topic and len(topic.partitions)

    def partition(self, topic, number):
        state = self._node.image.partition(TopicPartition(topic, number))
        fields = ("leader", "leader_epoch", "replicas", "isr", "partition_epoch")
        return state and {name: getattr(state, name) for name in fields}

    def overrides(self, resource_type, name):
        return dict(self._node.image.configs.get((resource_type, name), {}))

    def has_credential(self, user, mechanism):
        return any((user, mechanism) == (name, each.sasl_name) for name, each in self._node.image.scram_credentials)

    async def call_controller(self, method, fields):
        request = ParseDict(fields, getattr(controller_pb2, f"{method}Request")())
        return MessageToDict(await self._context.controller.call(method, request, timeout_ms=_REQUEST_TIMEOUT_MS))

    # --- metrics and quotas -----------------------------------------------------------------------

    def controller_meter(self, name):
        model = TraceModel(ClusterState())
        model.apply(*self._trace.events)
        return sum(meter.count for meter in model.state.meters[name].values())

    def login_count(self, name):
        return self._logins.counts[name]

    def client_quota(self, kind, principal, client_id):
        sensor = self._context.quotas.sensor(kind, principal, client_id)
        return sensor and sensor.limit

    def throttle(self, kind):
        throttle, now_ms = getattr(self._replicas, f"{kind}_throttle"), self._clock.monotonic_ms()
        rate = throttle._rate
        return {"limit": throttle._limit, "rate": 1000 * rate.amount(now_ms) / rate.simple_span_ms(now_ms)}

    # --- replicas ---------------------------------------------------------------------------------

    def online_directories(self):
        return [directory.path for directory in self._replicas.directories.online]

    def fail_directory(self, path):
        self._replicas.fail_directory(self._replicas.directories.find(path), OSError(EIO, "failed by the test"))

    def checkpoint_high_watermarks(self):
        self._replicas.checkpoint_high_watermarks()

    def replica(self, topic, number):
        replica = self._replica(topic, number)
        if replica is None or not replica.is_online:
            return None
        log = replica.log
        return {
            "is_leader": replica.is_leader,
            "leader": replica.leader,
            "leader_epoch": replica.leader_epoch,
            "isr": replica.isr,
            "high_watermark": replica.high_watermark,
            "throttled": {"leader": replica.is_throttled_as_leader, "follower": replica.is_throttled_as_follower},
            "directory": self._replicas.directories.holding(replica.topic_partition).path,
            "start": log.log_start_offset,
            "end": log.log_end_offset,
            "size": log.size_bytes,
            "cleaned": log.cleaning.cleaned_offset,
            "segment_sizes": [segment.size_bytes for segment in log.segments],
            "producer_epochs": {producer_id: state.epoch for producer_id, state in log.producers},
        }

    def read_segment(self, topic, number, index, offset, max_bytes):
        segment = self._replica(topic, number).log.segments[index]
        return b64encode(segment.read(offset, max_bytes, segment.next_offset, False)[0]).decode()

    def append(self, topic, number, batch):
        content = memoryview(bytearray(b64decode(batch)))
        outcome = self._replica(topic, number).append(content, 1, self._clock.monotonic_ms(), self._clock.wall_ms())
        assert outcome.error is NO_ERROR, outcome

    def flush(self, topic, number):
        return self._context.flush(self._replica(topic, number))

    def roll(self, topic, number):
        self._replica(topic, number).log.roll()

    def _replica(self, topic, number):
        return self._replicas.get(TopicPartition(topic, number))
