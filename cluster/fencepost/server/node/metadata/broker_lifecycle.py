"""Registration, heartbeats, controlled shutdown and the clean shutdown file (Kafka: `BrokerLifecycleManager`).

As in Kafka, if a broker crashes while it starts, before it has received metadata, its previous clean shutdown counts.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from enum import Enum
from typing import Any, Protocol
from uuid import UUID

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.config.quorum import FAULT_TOLERANT_VOTERS
from fencepost.base.errors import ErrorCode, KafkaError, NodeHalted
from fencepost.base.features import VERSION_CONFIG
from fencepost.base.ids import NO_EPOCH
from fencepost.base.security.listeners import Listener
from fencepost.base.trace.events import NodeReady
from fencepost.base.trace.restarts import RegistrationRejected
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.metadata.controller_client import ControllerClient
from fencepost.server.node.metadata.follower import MetadataFollower
from fencepost.server.node.runtime import Runtime
from fencepost.server.replication import LogDirectories
from fencepost.server.restart_times import HANDOFF_TIME

_RETRY_MS = 50
"""The heartbeat interval while awaiting the first unfencing, and after the first request to shut down."""

_logger = logging.getLogger(__name__)

_BRIEF_VOTE_WAIT_MS = 5_000
_VOTE_POLL_S = 0.05


class BrokerState(Enum):
    """The state of this broker process, with Kafka's names."""

    NOT_RUNNING = "not running"
    STARTING = "starting"
    RECOVERY = "recovery"
    RUNNING = "running"
    PENDING_CONTROLLED_SHUTDOWN = "pending controlled shutdown"
    SHUTTING_DOWN = "shutting down"


TRANSITIONS: Mapping[BrokerState, tuple[BrokerState, ...]] = {
    BrokerState.NOT_RUNNING: (BrokerState.STARTING, BrokerState.SHUTTING_DOWN),
    BrokerState.STARTING: (BrokerState.RECOVERY, BrokerState.PENDING_CONTROLLED_SHUTDOWN),
    BrokerState.RECOVERY: (BrokerState.RUNNING, BrokerState.PENDING_CONTROLLED_SHUTDOWN),
    BrokerState.RUNNING: (BrokerState.PENDING_CONTROLLED_SHUTDOWN,),
    BrokerState.PENDING_CONTROLLED_SHUTDOWN: (BrokerState.SHUTTING_DOWN,),
    BrokerState.SHUTTING_DOWN: (),
}
"""STARTING: not registered. RECOVERY: registered and fenced. RUNNING: unfenced at least once."""


class LocalLogs(Protocol):
    """The log state that a broker reports to the controller if the safeguards are enabled (`Replicas`)."""

    def lost_logs(self) -> Sequence[rpc.LostLog]:
        """Return the logs that were missing records at startup."""

    def damaged_logs(self) -> Sequence[rpc.LostLog]:
        """Return the logs of ISR members in which corruption was found since startup."""

    def leaderless_logs(self) -> Sequence[rpc.ReplicaLog]:
        """Return the end offsets and epochs of the logs whose partitions await unclean recovery."""


class BrokerLifecycle:
    """The lifecycle of one broker process. `ready` is set when the controller first unfences it."""

    def __init__(
        self,
        config: NodeConfig,
        runtime: Runtime,
        configs: Configs,
        client: ControllerClient,
        follower: MetadataFollower,
        *,
        logs: LocalLogs | None = None,
        directories: LogDirectories | None = None,
    ) -> None:
        self.state = BrokerState.NOT_RUNNING
        self.broker_epoch = NO_EPOCH
        self.incarnation_id = UUID(int=runtime.rng.getrandbits(128), version=4)
        self.ready = asyncio.Event()
        self.heartbeat_phase_ms = 0
        """The part of the current heartbeat interval that a simulation has skipped."""
        self.wait_for_own_voter: Callable[[int, int], Awaitable[None]] | None = None
        """Set on a combined node. It takes the broker's metadata offset and a timeout."""
        self.has_joined_quorum: Callable[[], bool] | None = None
        """Set instead if the quorum is auto-joining."""
        self._started_empty = follower.checkpoint.end.offset == 0
        self._config = config
        self._runtime = runtime
        self._client = client
        self._follower = follower
        self._has_safeguards = configs.flag(SAFEGUARDS)
        self._logs = logs if self._has_safeguards else None
        self._interval_ms = configs.integer("broker.heartbeat.interval.ms")
        self._registration_timeout_ms = configs.integer("initial.broker.registration.timeout.ms")
        self._shutdown_timeout_ms = configs.integer("fencepost.controlled.shutdown.timeout.ms")
        self._handoff_ms = configs.integer(HANDOFF_TIME)
        self._handoff_end_ms = 0
        self._directories = directories or LogDirectories.single(runtime.disk)
        self._previous_broker_epoch = self._directories.clean_shutdown_epoch()
        self._failure_timeout_ms = configs.integer("log.dir.failure.timeout.ms")
        self._report_deadline_ms: int | None = None  # by when the controller must know of a failed log directory
        self._version = configs.text(VERSION_CONFIG)
        self.rejection = ""
        """Why the controller does not register this release. It is empty once the broker has registered."""
        self._wants_fence = False
        self._wants_shut_down = False
        self._is_shutdown_urgent = False
        self._wake = asyncio.Event()
        self._may_stop = asyncio.Event()
        self._shutdown_approved = False

    async def run(
        self, start_listeners: Callable[[], Awaitable[None]], recover: Callable[[], Awaitable[None]] | None = None
    ) -> None:
        """Register and send heartbeats until the broker may shut down, or until cancelled.

        The listeners start after registration. Until then the metadata refers to the previous incarnation, and this one
        could only reject requests. Raises NodeHalted if registration times out or gets a fatal error, such as
        INCONSISTENT_CLUSTER_ID. The broker asks to stay fenced until `recover` returns.
        """
        self._transition(BrokerState.STARTING)
        try:
            async with asyncio.timeout(self._registration_timeout_ms / 1000) as deadline:
                await self._wait_for_metadata(deadline)
                if self.wait_for_own_voter is not None:
                    await self.wait_for_own_voter(self._follower.image.offset, self._registration_timeout_ms // 2)
                # Kafka loads its logs once it has metadata (`LogManager.loadLogs`). From here on, a crash is unclean.
                self._directories.mark_running()
                await self._register()
        except TimeoutError:
            remedy = "Start it again when it can reach an active controller"
            if self.rejection:
                remedy = f"Its {self.rejection}. Start it with a newer version, or downgrade the feature"
            raise NodeHalted(
                ErrorCode.REQUEST_TIMED_OUT,
                f"broker {self._config.node_id} could not register within initial.broker.registration.timeout.ms "
                f"({self._registration_timeout_ms}). {remedy}",
            ) from None
        # Start heartbeats even if the metadata fetch is stuck. They report the current metadata offset.
        await self._follower.when(lambda image: image.offset >= self.broker_epoch, timeout_ms=self._interval_ms)
        if recover is None and self.has_joined_quorum is None:
            await start_listeners()
            await self._heartbeat_loop()
            return
        self._wants_fence = True
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._heartbeat_loop(), name="heartbeats")
            if recover is not None:
                await recover()
            if self.has_joined_quorum is not None:
                await self._wait_to_vote(self.has_joined_quorum)
            await start_listeners()
            self._wants_fence = False
            self.heartbeat_now()

    async def _wait_to_vote(self, has_joined_quorum: Callable[[], bool]) -> None:
        """Stay fenced until this node votes, because an operator takes a full ISR as the sign that another may fail.

        A broker with data waits only briefly. So does an empty one while too few others serve, because they
        may start only once it is healthy.
        """
        start_ms = self._runtime.clock.monotonic_ms()
        while len(self._follower.image.brokers) >= FAULT_TOLERANT_VOTERS:
            if has_joined_quorum() or self._may_stop.is_set():
                return
            others = sum(broker.is_active for broker in self._follower.image.brokers.values())
            expects_vote = self._started_empty and others + 1 >= FAULT_TOLERANT_VOTERS
            timeout_ms = self._registration_timeout_ms // 2 if expects_vote else _BRIEF_VOTE_WAIT_MS
            if self._runtime.clock.monotonic_ms() - start_ms >= timeout_ms:
                _logger.warning("this broker does not vote yet: that needs three connected brokers")
                return
            await asyncio.sleep(_VOTE_POLL_S)

    def heartbeat_now(self) -> None:
        """Send the next heartbeat immediately."""
        self._wake.set()

    def report_directory_failure(self) -> None:
        """Report the offline log directories now. The broker halts if that takes `log.dir.failure.timeout.ms`."""
        self._report_deadline_ms = self._runtime.clock.monotonic_ms() + self._failure_timeout_ms
        self._wake.set()

    def skip_handoff(self) -> None:
        """Stop waiting for the controller in a current or future controlled shutdown."""
        self._may_stop.set()

    async def controlled_shutdown(self, *, is_urgent: bool = False) -> bool:
        """Move all leaderships to other brokers, and return whether the controller approved the shutdown.

        The broker keeps serving while it waits, for five minutes if there is no controller. `run` returns if the
        shutdown was approved; otherwise the caller must cancel it.

        As in Kafka, the request is repeated once after 50 ms and then with the regular heartbeats. If `is_urgent`, or
        with the safeguards, it is repeated every 50 ms.
        """
        self._is_shutdown_urgent = is_urgent or self._has_safeguards
        self._wants_shut_down = True
        self._handoff_end_ms = self._runtime.clock.monotonic_ms() + self._handoff_ms
        was_registered = self.state in (BrokerState.RECOVERY, BrokerState.RUNNING)
        if self.state is not BrokerState.NOT_RUNNING:
            self._transition(BrokerState.PENDING_CONTROLLED_SHUTDOWN)
        self._wake.set()
        if was_registered:
            try:
                async with asyncio.timeout(self._shutdown_timeout_ms / 1000):
                    await self._may_stop.wait()
            except TimeoutError:
                pass  # shut down without approval
        self._may_stop.set()
        self._transition(BrokerState.SHUTTING_DOWN)
        return self._shutdown_approved

    def mark_clean_shutdown(self) -> None:
        """Write the clean shutdown file. Call this only after all logs are flushed and closed.

        The controller's approval is not required. A process that never registered has no epoch to write, so its
        shutdown is unclean if it has deleted the file. With the safeguards, it writes back the previous epoch.
        """
        assert self.state is BrokerState.SHUTTING_DOWN, "the broker has not shut down"
        epoch = self._previous_broker_epoch if self._has_safeguards else self.broker_epoch
        if epoch != NO_EPOCH:
            self._directories.mark_clean_shutdown(epoch)

    def _transition(self, state: BrokerState) -> None:
        assert state in TRANSITIONS[self.state], f"{self.state} -> {state}"
        self.state = state

    # --- registration

    async def _wait_for_metadata(self, deadline: asyncio.Timeout) -> None:
        """Wait for the first image. The deadline moves while a snapshot arrives, because a controller is reachable."""
        received = self._follower.chunks.received
        while not await self._follower.when(lambda image: image.offset > 0, timeout_ms=5 * self._interval_ms):
            previous, received = received, self._follower.chunks.received
            if received != previous:
                deadline.reschedule(asyncio.get_running_loop().time() + self._registration_timeout_ms / 1000)
                _logger.info("%s has received %d bytes of the metadata snapshot", self._config.name, received.position)
            else:
                voters = ",".join(map(str, self._config.voters))
                _logger.warning("%s waits for an active controller; its voters are %s", self._config.name, voters)

    async def _register(self) -> None:
        """Retry registration every heartbeat interval until it succeeds."""
        main, *others = [_advertised(self._config, listener) for listener in self._config.kafka_listeners]
        request = rpc.RegisterBrokerRequest(
            cluster_id=self._config.cluster_id,
            broker_id=self._config.node_id,
            incarnation_id=self.incarnation_id.bytes,
            kafka=main.endpoint,
            listeners=others,
            rpc=pb.Endpoint(host=self._config.host, port=self._config.rpc_port),
            rack=self._config.rack,
            log_dirs=self._directories.ids(online=True),
            version=self._version,
            previous_broker_epoch=self._previous_broker_epoch,
            lost_logs=None if self._logs is None else self._logs.lost_logs(),
        )
        while not self._may_stop.is_set():
            reply = await self._call("RegisterBroker", request)
            code = None if reply is None else ErrorCode(reply.status.error_code)
            if code is ErrorCode.NONE:
                self.broker_epoch = self._previous_broker_epoch = reply.broker_epoch
                self.rejection = ""
                break
            if code is ErrorCode.UNSUPPORTED_VERSION:  # as in Kafka, a downgrade of the feature still lets it in
                self._on_rejected(reply.status.error_message)
            elif code is not None and code is not ErrorCode.DUPLICATE_BROKER_REGISTRATION:
                raise NodeHalted(code, reply.status.error_message)
            await asyncio.sleep(self._interval_ms / 1000)
        if self.state is BrokerState.STARTING:
            self._transition(BrokerState.RECOVERY)

    def _on_rejected(self, reason: str) -> None:
        if not self.rejection:
            _logger.error("%s cannot register: %s", self._config.name, reason)
            if self._runtime.tracer.enabled:
                self._runtime.tracer.emit(RegistrationRejected(reason))
        self.rejection = reason

    async def _call(self, method: str, request: Any) -> Any:
        """Return the controller's response, or None if there is none within a heartbeat interval, as in Kafka."""
        try:
            return await self._client.call(method, request, timeout_ms=self._interval_ms)
        except KafkaError as error:
            _logger.debug("%s", error)
            return None

    # --- heartbeats

    async def _heartbeat_loop(self) -> None:
        """Send heartbeats until this process may stop. As in Kafka, only a restart repairs a lost registration."""
        shutdown_responses = 0
        while not self._may_stop.is_set():
            self._wake.clear()
            request = rpc.BrokerHeartbeatRequest(
                broker_id=self._config.node_id,
                broker_epoch=self.broker_epoch,
                current_metadata_offset=self._follower.image.offset,
                want_fence=self._wants_fence,
                want_shut_down=self._wants_shut_down,
                leaderless=None if self._logs is None else self._logs.leaderless_logs(),
                damaged=None if self._logs is None else self._logs.damaged_logs(),
                offline_log_dirs=self._directories.ids(online=False) if self._directories.have_ids else None,
            )
            reply = await self._call("BrokerHeartbeat", request)
            if self._report_deadline_ms is not None:
                self._check_failure_report(request, reply, self._report_deadline_ms)
            interval_ms = self._interval_ms
            if reply is not None and reply.status.error_code != ErrorCode.NONE:
                _logger.warning("the heartbeat was rejected: %s. Restart this broker", reply.status.error_message)
            elif reply is not None:
                self._on_heartbeat_response(reply)
                shutdown_responses += request.want_shut_down
                is_waiting_long = self._wants_fence or (shutdown_responses > 1 and not self._is_shutdown_urgent)
                if self.state is not BrokerState.RUNNING and not is_waiting_long:
                    interval_ms = min(_RETRY_MS, interval_ms)
                if self.state is BrokerState.RUNNING:
                    self.heartbeat_phase_ms = int(interval_ms * self._runtime.phases.elapsed("heartbeat"))
                    interval_ms -= self.heartbeat_phase_ms
                if request.want_shut_down:
                    interval_ms = max(interval_ms, self._handoff_end_ms - self._runtime.clock.monotonic_ms())
            await self._wait_for_next_heartbeat(interval_ms)

    def _check_failure_report(self, request: rpc.BrokerHeartbeatRequest, reply: Any, deadline_ms: int) -> None:
        """Raise NodeHalted if a failure is unreported for too long. Only fencing can then move the leaderships."""
        is_accepted = reply is not None and reply.status.error_code == ErrorCode.NONE
        if is_accepted and [*request.offline_log_dirs] == self._directories.ids(online=False):
            self._report_deadline_ms = None
        elif self._runtime.clock.monotonic_ms() >= deadline_ms:
            raise NodeHalted(
                ErrorCode.KAFKA_STORAGE_ERROR,
                f"broker {self._config.node_id} could not report a failed log directory within "
                f"log.dir.failure.timeout.ms ({self._failure_timeout_ms}). Start it again when it can reach an active "
                "controller",
            )

    def _on_heartbeat_response(self, reply: rpc.BrokerHeartbeatReply) -> None:
        if reply.should_shut_down:
            self._shutdown_approved = True
            self._may_stop.set()
        elif not reply.is_fenced and self.state is BrokerState.RECOVERY:
            self._transition(BrokerState.RUNNING)
            self.ready.set()
            if self._runtime.tracer.enabled:
                self._runtime.tracer.emit(NodeReady(self.broker_epoch))

    async def _wait_for_next_heartbeat(self, interval_ms: int) -> None:
        if self._may_stop.is_set():
            return
        timer = asyncio.get_running_loop().call_later(interval_ms / 1000, self._wake.set)
        try:
            await self._wake.wait()
        finally:
            timer.cancel()


def _advertised(config: NodeConfig, listener: Listener) -> pb.Listener:
    """Return a listener's advertised address."""
    host, port = listener.advertised(config.host)
    return pb.Listener(name=listener.name, endpoint=pb.Endpoint(host=host, port=port))
