"""The broker state and ports that API handlers may use."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Container, Coroutine, Mapping
from contextlib import suppress
from copy import copy
from dataclasses import dataclass, field
from typing import Any, ClassVar, Protocol

from fencepost.base.config.configs import Configs
from fencepost.base.features import VERSION_CONFIG
from fencepost.base.ids import NodeId
from fencepost.base.kafka_releases import release_for_clients
from fencepost.base.limits import RECORDS_READ_BYTES_MAX
from fencepost.base.ports import Clock, DiskError, ListeningPort, Rng, Tracer
from fencepost.base.security.acls import CLUSTER_NAME, Operation, Resource
from fencepost.base.security.listeners import Listener
from fencepost.base.security.tls import TlsSettings
from fencepost.base.timer_phases import TimerPhases
from fencepost.base.trace.programs import TRACE_RECORDS
from fencepost.server.broker.capacity.broker_capacity import BrokerCapacity
from fencepost.server.broker.client_trace import RequestStatistics, TracedTopicNames
from fencepost.server.broker.fetching.sessions import FetchSessions
from fencepost.server.broker.forwarding.topic_creation import ControllerPort
from fencepost.server.broker.group_coordinator import GroupCoordinator
from fencepost.server.broker.requests.deadlines import Deadlines
from fencepost.server.broker.requests.quotas import ClientQuotas
from fencepost.server.broker.requests.response_cache import ResponseCache
from fencepost.server.broker.security.authenticator import Authenticator, Caller
from fencepost.server.broker.security.authorizer import AccessControl
from fencepost.server.broker.security.oauthbearer import TokenRules
from fencepost.server.broker.security.principals import PrincipalMapping, distinguished_name
from fencepost.server.broker.security.sasl import Credentials
from fencepost.server.broker.share.partitions import SharePartitions
from fencepost.server.broker.share.sessions import ShareSessions
from fencepost.server.broker.share.states import ShareCoordinator
from fencepost.server.broker.transactions.coordinator import PeerPort, TransactionCoordinator
from fencepost.server.broker.transactions.peer_queues import PeerQueues
from fencepost.server.broker.transactions.producer_ids import ProducerIdBlock
from fencepost.server.broker.transactions.producer_queues import ProducerQueues
from fencepost.server.metadata import MetadataImage, share_groups_are_enabled
from fencepost.server.replication import Partition, Replicas
from fencepost.server.request_faults import RequestFaults
from fencepost.server.ties import Ties


class BrokerRuntime(Protocol):
    """The part of `fencepost.server.node.Runtime` that the Kafka listener uses."""

    @property
    def clock(self) -> Clock: ...
    @property
    def rng(self) -> Rng: ...
    @property
    def ties(self) -> Ties: ...
    @property
    def phases(self) -> TimerPhases: ...
    @property
    def tracer(self) -> Tracer: ...

    async def listen(
        self, protocol_factory: Callable[[], asyncio.BaseProtocol], host: str, port: int, tls: TlsSettings | None
    ) -> ListeningPort:
        """Listen for Kafka clients. Raises OSError when the address is in use."""


@dataclass(slots=True)
class _ImageWait:
    predicate: Callable[[MetadataImage], bool]
    done: asyncio.Future[None]


@dataclass
class BrokerContext:
    """One broker, as its API handlers see it. Each connection has a view whose `caller` is its client.

    The node supplies these ports:
    - `image` returns the latest applied metadata. The node calls `image_changed` after each change.
    - `active_controller` returns the last known leader of the quorum.
    - `flush` makes a partition's log durable, or raises DiskError.
    - `peers` sends RPCs to other brokers.
    - `is_starting` returns whether the applied metadata has yet to show this process as unfenced.
    """

    is_controller: ClassVar[bool] = False
    """Whether the listener is a controller's. Only then is `controller_addresses` set."""

    node_id: NodeId
    cluster_id: str
    configs: Configs
    runtime: BrokerRuntime
    replicas: Replicas
    image: Callable[[], MetadataImage]
    controller: ControllerPort
    active_controller: Callable[[], NodeId]
    broker_epoch: Callable[[], int]
    flush: Callable[[Partition], Awaitable[None]]
    peers: PeerPort
    request_faults: RequestFaults | None = None
    capacity: BrokerCapacity = field(default_factory=BrokerCapacity)
    is_starting: Callable[[], bool] = lambda: False
    controller_addresses: Mapping[NodeId, tuple[str, int]] = field(default_factory=dict)
    allowed_apis: Container[int] | None = None
    """If set, any other request closes its connection, so that the client retries."""
    caller: Caller = field(default_factory=Caller)
    clock: Clock = field(init=False)
    rng: Rng = field(init=False)
    ties: Ties = field(init=False)
    phases: TimerPhases = field(init=False)
    tracer: Tracer = field(init=False)
    as_release: str = field(init=False)
    has_version: bool = field(init=False)
    """Whether `as_release` is this KRaft broker's own version. `--as-version` emulates ZooKeeper brokers up to 3.9."""
    traces_records: bool = field(init=False)
    fetch_bytes_max: int = field(init=False)
    request_timeout_ms: int = field(init=False)
    statistics: RequestStatistics = field(init=False)
    traced_topics: TracedTopicNames = field(default_factory=TracedTopicNames, init=False)
    deadlines: Deadlines = field(init=False)
    fetch_sessions: FetchSessions = field(init=False)
    groups: GroupCoordinator = field(init=False)
    transactions: TransactionCoordinator = field(init=False)
    verification_queues: PeerQueues = field(init=False)
    share_state_queues: Mapping[str, PeerQueues] = field(init=False)
    shares: ShareCoordinator = field(init=False)
    share_partitions: SharePartitions = field(init=False)
    share_sessions: ShareSessions = field(init=False)
    producer_queues: ProducerQueues = field(default_factory=ProducerQueues, init=False)
    access: AccessControl | None = field(init=False)
    producer_ids: ProducerIdBlock = field(default_factory=ProducerIdBlock, init=False)
    quotas: ClientQuotas = field(init=False)
    response_cache: ResponseCache = field(default_factory=ResponseCache, init=False)
    topics_in_creation: dict[str, None] = field(default_factory=dict, init=False)
    removed_requests_logged: dict[tuple[str, str], None] = field(default_factory=dict, init=False)
    _login_secret: bytes = field(default=b"", init=False, repr=False)
    _token_rules: TokenRules | None = field(default=None, init=False, repr=False)
    _image_waits: list[_ImageWait] = field(default_factory=list, init=False)
    _tasks: dict[asyncio.Task[object], None] = field(default_factory=dict, init=False)

    def __post_init__(self) -> None:
        self.clock, self.rng, self.tracer = self.runtime.clock, self.runtime.rng, self.runtime.tracer
        self.ties = self.runtime.ties
        self.phases = self.runtime.phases
        self.as_release = release_for_clients(self.configs.values)
        self.has_version = bool(self.configs.text(VERSION_CONFIG))
        self.traces_records = self.configs.flag(TRACE_RECORDS)
        self.fetch_bytes_max = min(self.configs.integer("fetch.max.bytes"), RECORDS_READ_BYTES_MAX)
        self.request_timeout_ms = self.configs.integer("request.timeout.ms")
        has_acls = bool(self.configs.text("authorizer.class.name"))
        self.access = AccessControl(self.configs) if has_acls else None
        self.statistics = RequestStatistics(self.tracer)
        self.deadlines = Deadlines(self.clock)
        self.fetch_sessions = FetchSessions(self.configs, self.rng)
        self.groups = GroupCoordinator(self)
        self.quotas = ClientQuotas(self.configs)
        self.transactions = TransactionCoordinator(self)
        self.verification_queues = PeerQueues(self.spawn, is_batched=True)
        self.share_state_queues = defaultdict(lambda: PeerQueues(self.spawn, is_batched=True))
        self.shares = ShareCoordinator(self)
        self.share_partitions = SharePartitions(self)
        self.share_sessions = ShareSessions(self.configs)

    def for_caller(self, listener: Listener, host: str, certificate: Mapping[str, Any] | None = None) -> BrokerContext:
        """Return a view for one client. It shares all state but the caller and the response cache."""
        view = copy(self)
        caller = Caller(listener.name, host)
        if certificate and not listener.uses_sasl:
            mapping = PrincipalMapping(self.configs.text("ssl.principal.mapping.rules"))
            caller.principal = f"User:{mapping.name_of(distinguished_name(certificate))}"
        if listener.uses_sasl:
            mechanisms = self.configs.for_listener(listener.name).text("sasl.enabled.mechanisms").split(",")
            reauth_ms = self.configs.integer("connections.max.reauth.ms")
            caller.login = Authenticator(caller, mechanisms, lambda: self._credentials(listener), reauth_ms)
        view.caller, view.response_cache = caller, ResponseCache()
        return view

    def is_authorized(self, operation: Operation, resource: Resource, name: str = CLUSTER_NAME) -> bool:
        """Whether the client may perform an operation on a resource. Always true without an authorizer."""
        caller, access = self.caller, self.access
        return access is None or access.authorizer.may(caller.principal, caller.host, operation, resource, name)

    def is_authorized_for_any(self, operation: Operation, resource: Resource) -> bool:
        """Whether the client may perform an operation on at least one resource of a type."""
        caller, access = self.caller, self.access
        return access is None or access.authorizer.may_any(caller.principal, caller.host, operation, resource)

    def image_changed(self, *, is_catching_up: bool = False) -> None:
        """Apply new metadata to the authorizer, quotas and coordinators, and wake the requests that wait for it."""
        image = self.image()
        if self.access is not None:
            self.access.image_changed(image)
        self.traced_topics.update(image.topic_names)
        if is_catching_up:
            for coordinator in (self.groups, self.transactions, self.shares):
                coordinator.reset_partition_count()
        self.groups.image_changed(image)
        self.quotas.image_changed(image)
        self.transactions.image_changed(image)
        self.shares.image_changed(image)
        has_shares = not self.share_partitions or share_groups_are_enabled(image, self.configs)
        if not has_shares:
            self.share_sessions.clear()
        self.share_partitions.image_changed(is_enabled=has_shares)
        self._wake_image_waits(image)

    def _wake_image_waits(self, image: MetadataImage) -> None:
        for wait in self._image_waits:
            if not wait.done.done() and wait.predicate(image):
                wait.done.set_result(None)

    def _credentials(self, listener: Listener) -> Credentials:
        if not self._login_secret:
            self._login_secret = self.rng.getrandbits(256).to_bytes(32, "big")
        if self._token_rules is None:
            self._token_rules = TokenRules.reload(self.configs)
        scram = self.image().scram_credentials
        return Credentials(scram, self._login_secret, self._token_rules, self.clock.wall_ms(), listener.plain_users)

    async def when_image(self, predicate: Callable[[MetadataImage], bool], timeout_ms: int) -> bool:
        """Wait until the applied metadata satisfies the predicate. Return false on timeout."""
        if predicate(self.image()):
            return True
        wait = _ImageWait(predicate, asyncio.get_running_loop().create_future())
        self._image_waits.append(wait)
        try:
            async with asyncio.timeout(timeout_ms / 1000):
                await wait.done
        except TimeoutError:
            return False
        finally:
            self._image_waits.remove(wait)
        return True

    def flush_soon(self, partition: Partition) -> None:
        """Flush in the background if the topic's flush policy requires it. Records are committed only after that."""
        if partition.flush_needed():
            self.spawn(self._flush(partition))

    async def _flush(self, partition: Partition) -> None:
        with suppress(DiskError):  # the partition goes offline, which fails the requests that wait for the commit
            await self.flush(partition)

    def spawn(self, work: Coroutine[Any, Any, object]) -> None:
        """Run a background task, which is cancelled when the listener stops."""
        task = asyncio.get_running_loop().create_task(work)
        self._tasks[task] = None
        task.add_done_callback(self._on_task_done)

    def close(self) -> None:
        """Cancel all background tasks and deadlines."""
        for task in tuple(self._tasks):
            task.cancel()
        self.deadlines.close()
        self.statistics.flush()

    def _on_task_done(self, task: asyncio.Task[object]) -> None:
        self._tasks.pop(task, None)
        error = None if task.cancelled() else task.exception()
        if error is not None:
            context = {"message": "a broker task failed", "exception": error, "task": task}
            task.get_loop().call_exception_handler(context)
