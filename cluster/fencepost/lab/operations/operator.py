"""Carry out operator steps: the requests that each one sends."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from datetime import timedelta
from functools import partial
from uuid import UUID

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition, id_text
from fencepost.base.limits import SKIP_SETTLING_MS
from fencepost.base.log_dirs import absolute
from fencepost.base.own_clients import OPERATOR
from fencepost.base.security.scram import ScramMechanism
from fencepost.base.trace.events import REFUSED, StepEnded
from fencepost.base.trace.faults import OffsetsReset, RecordsDeleted
from fencepost.lab.client.kafka_client import KafkaClient
from fencepost.lab.client.router import Rejected, Router
from fencepost.lab.client.security import ClientSecurity
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.operations import acls, models, voters
from fencepost.lab.operations.direct_config import alter_configs_via
from fencepost.lab.operations.draining import drain
from fencepost.lab.operations.produce import StepProducer
from fencepost.lab.operations.routing import RESPONSE_S, FaultAwareRouter
from fencepost.lab.operations.segment_size import TopicConfigs, replacing_small_size, send_topic_configs
from fencepost.lab.security.credentials import ACL_CONFIGS
from fencepost.lab.targets.admin_client import admin_client, client_security
from fencepost.lab.targets.interface import LAB, RenamesDirectories, SkipsTime, Target
from fencepost.lab.targets.user_calls import new_password
from fencepost.protocol.wire import ApiKey, Fields

_TOPIC, _BROKER, _GROUP = 2, 4, 32
_SET, _DELETE, _APPEND, _SUBTRACT = range(4)
_UPGRADE, _SAFE_DOWNGRADE = 1, 2
_TIMESTAMPS = {"earliest": -2, "latest": -1}
_TIMEOUT = {"timeout": timedelta(seconds=RESPONSE_S - 1)}  # a broker that applies it times out first, and reports why
_THROTTLE_RATES = ("leader.replication.throttled.rate", "follower.replication.throttled.rate")
_REASSIGNMENT_POLL_S = 1.0

_TopicChange = models.CreateTopic | models.DeleteTopic | models.AddPartitions


class Operator:
    """The administrator of one cluster.

    `security` replaces the login that the cluster's description implies. `committed_topic_id` returns the ID that
    the active controller has for a name, or an empty string if that is not known for certain.
    """

    def __init__(
        self,
        target: Target,
        faults: FaultInjector,
        security: ClientSecurity | None = None,
        committed_topic_id: Callable[[str], str] = lambda _topic: "",
        obstacle_to_skip: Callable[[], str] = str,
    ) -> None:
        self._obstacle_to_skip = obstacle_to_skip
        self._target = target
        self._faults = faults
        self._security = security
        self._committed_topic_id = committed_topic_id
        self._turns: dict[object, asyncio.Lock] = {}
        self._producers: dict[str, StepProducer] = {}
        self._throttles: list[asyncio.Task[None]] = []
        self._partitions_after_step: dict[str, int] = {}  # by topic; 0 after its deletion
        self._deleted_topics: set[UUID] = set()
        self._throttled_moves = 0
        self._is_finishing = False
        self._lockouts: set[tuple[str | None, ...]] = set()

    @property
    def locked_out(self) -> Collection[str]:
        """The users whose password was changed, or that lack a permission which was revoked."""
        return {str(lockout[0]) for lockout in self._lockouts}

    async def perform(self, step: str, operation: models.Operation, partition_count: Callable[[str], int]) -> None:
        """Carry out an operation. Raises Rejected, after recording that in the trace.

        A repeated step waits for its previous firing. `partition_count` returns 0 for a topic that does not exist.
        """
        async with self._turns.setdefault(step, asyncio.Lock()):
            try:
                with self.router() as router:
                    await self._dispatch(router, operation, partition_count)
            except Rejected as rejected:
                # Only the message says which config is wrong, and why.
                is_about_configs = isinstance(operation, models.ConfigChange | models.CreateTopic)
                is_invalid = rejected.code in (ErrorCode.INVALID_CONFIG, ErrorCode.INVALID_REQUEST)
                detail = f" ({rejected.detail})" if is_about_configs and is_invalid and rejected.detail else ""
                self._target.emit(LAB, StepEnded(step, f"{REFUSED}{rejected.reason}{detail}"))
                raise
            self._track_lockout(operation)

    @asynccontextmanager
    async def decommissioning(self, step: str, brokers: Collection[str]) -> AsyncIterator[None]:
        """Drain brokers, let the caller stop them, and unregister them. Raises Rejected, after tracing that.

        The controller would otherwise give new partitions replicas on them. Removals take turns, so that none moves
        replicas to a broker that another has drained.
        """
        node_ids = self._target.node_ids
        leaving = [int(node_ids[name]) for name in brokers]

        def is_usable(node_id: int) -> bool:
            return all(self._faults.is_responsive(name) for name in node_ids if node_ids[name] == node_id)

        async with self._turns.setdefault(drain, asyncio.Lock()):
            try:
                with self.router() as router:
                    await drain(router, leaving, is_usable)
                    yield
                    for node_id in leaving:
                        unknown = (ErrorCode.BROKER_ID_NOT_REGISTERED,)
                        await router.request(ApiKey.UNREGISTER_BROKER, {"broker_id": node_id}, tolerated=unknown)
            except Rejected as rejected:
                self._target.emit(LAB, StepEnded(step, f"{REFUSED}{rejected.reason}"))
                raise

    def _track_lockout(self, operation: models.Operation) -> None:
        match operation:
            case models.Password():
                self._lockouts.add((operation.user,))
            case models.Revoke():
                self._lockouts.add((operation.user, operation.operation, operation.topic, operation.group))
            case models.Grant():
                self._lockouts.discard((operation.user, operation.operation, operation.topic, operation.group))

    async def produce(self, step: str, operation: models.Produce, partition_count: int) -> list[str]:
        """Send records from a client that is named after the step. Return the error of each unacknowledged one."""
        async with self._turns.setdefault(step, asyncio.Lock()):
            if step not in self._producers:
                security = self._security or client_security(self._target, step, "SCRAM-SHA-256")
                self._producers[step] = StepProducer(self._target, step, security)
            return await self._producers[step].run(operation, partition_count)

    def lift_throttles(self) -> None:
        """Remove reassignment throttles as soon as possible, so that the cluster can recover."""
        self._is_finishing = True

    @contextmanager
    def router(self) -> Iterator[FaultAwareRouter]:
        """Yield a router that sends requests as this administrator."""
        security = self._security
        with admin_client(self._target, OPERATOR) if security is None else KafkaClient(OPERATOR, security) as client:
            yield FaultAwareRouter(self._target, self._faults, client)

    async def _dispatch(
        self, router: FaultAwareRouter, operation: models.Operation, partition_count: Callable[[str], int]
    ) -> None:
        match operation:
            case models.Elect():
                await router.request(ApiKey.ELECT_LEADERS, _election_request(operation))
            case models.Reassign():
                await self._choose_directories(router, operation)
                await self._reassign(router, operation)
            case models.MoveReplica():
                await self._move_replica(router, operation)
            case models.ConfigChange():
                await self._change_config(router, operation)
            case models.CreateTopic() | models.DeleteTopic() | models.AddPartitions():
                # Steps that make the same change take turns, or one could mistake the other's effect for its own.
                async with self._turns.setdefault((type(operation), operation.topic), asyncio.Lock()):
                    await self._change_topic(router, operation, partition_count)
            case models.DeleteRecords():
                await self._delete_records(router, operation)
            case models.ResetOffsets():
                await self._reset_offsets(router, operation)
            case models.AddController():
                await voters.add_controller(router, self._target, operation.controller)
            case models.RemoveController():
                await voters.remove_controller(router, self._target, operation.controller)
            case models.AbortTransaction():
                await _abort_transaction(router, TopicPartition.parse(operation.partition))
            case models.Revoke() | models.Grant() | models.Password() | models.Quota():
                await self._change_access(router, operation)
            case models.FeatureChange():
                await _change_feature(router, operation)
            case models.SkipTime():
                await self._skip_time(operation.duration_ms)
            case _:
                raise AssertionError(operation)

    async def _skip_time(self, duration_ms: int) -> None:
        self._faults.check_backend(ResolvedFault("skip-time"))
        assert isinstance(self._target, SkipsTime), "the catalogue lists the backends that support it"
        if reason := self._obstacle_to_skip():
            raise Rejected(ErrorCode.INVALID_REQUEST, reason=reason)
        self._target.skip_time(duration_ms)
        await asyncio.sleep(SKIP_SETTLING_MS / 1000)

    async def _change_config(self, router: FaultAwareRouter, change: models.ConfigChange) -> None:
        if change.broker is not None:
            request = config_request(_BROKER, str(self._target.node_ids[change.broker]), change.set_)
            await router.request(ApiKey.INCREMENTAL_ALTER_CONFIGS, request, router.to_broker(change.broker))
        elif change.group is not None:
            await router.request(ApiKey.INCREMENTAL_ALTER_CONFIGS, config_request(_GROUP, change.group, change.set_))
        else:
            await send_topic_configs(partial(self._alter_topic, router, change), replacing_small_size(change.set_))

    async def _alter_topic(self, router: Router, change: models.ConfigChange, configs: TopicConfigs) -> None:
        assert change.topic is not None, "a config change names a broker, a group or a topic"
        request = config_request(_TOPIC, change.topic, configs)
        if change.via is None:
            await router.request(ApiKey.INCREMENTAL_ALTER_CONFIGS, request)
        else:
            await alter_configs_via(self._target, change.via, request)

    async def _change_access(
        self, router: Router, operation: models.Revoke | models.Grant | models.Password | models.Quota
    ) -> None:
        match operation:
            case models.Password():
                for mechanism in ScramMechanism:  # a request may change each user only once
                    changed = [new_password(operation.user, mechanism, "another password")]
                    await router.request(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, {"deletions": (), "upsertions": changed})
            case models.Quota():
                await router.request(ApiKey.ALTER_CLIENT_QUOTAS, _quota_request(operation))
            case _:
                await self._change_permission(router, operation)

    async def _change_topic(
        self, router: Router, operation: _TopicChange, partition_count: Callable[[str], int]
    ) -> None:
        topic, topic_id = operation.topic, None
        async with self._turns.setdefault(("lookup", topic), asyncio.Lock()):  # no later step may overtake this lookup
            if isinstance(operation, models.DeleteTopic):
                topic_id = await router.topic_id(topic, self._deleted_topics)
        observed_partitions = partition_count(topic)
        # These differ if the observation lags behind the last step, or another client has changed the topic since.
        counts = observed_partitions, self._partitions_after_step.get(topic, observed_partitions)
        match operation:
            case models.CreateTopic():
                await self._create_topic(router, operation, [count == 0 for count in counts])
                self._partitions_after_step[topic] = operation.spec().partitions
            case models.DeleteTopic():
                await self._delete_topic(router, topic, topic_id, observed_partitions > 0)
                if topic_id is not None:
                    self._deleted_topics.add(topic_id)
                self._partitions_after_step[topic] = 0
            case models.AddPartitions():
                entry = {"name": topic, "count": operation.total, "assignments": None}
                await _create(router, ApiKey.CREATE_PARTITIONS, entry, [count < operation.total for count in counts])
                self._partitions_after_step[topic] = operation.total

    async def _create_topic(self, router: Router, operation: models.CreateTopic, seems_needed: list[bool]) -> None:
        entry = operation.spec().request_fields(self._target.node_ids)

        async def create(configs: TopicConfigs) -> None:
            entry["configs"] = [{"name": name, "value": value} for name, value in configs.items()]
            await _create(router, ApiKey.CREATE_TOPICS, entry, seems_needed)

        await send_topic_configs(create, operation.config)
        await router.partitions(operation.topic)  # lets the next step find it

    async def _delete_topic(self, router: Router, topic: str, topic_id: UUID | None, is_needed: bool) -> None:
        """Delete by ID if the broker and the controller agree on it, so that a retry spares a recreated topic.

        Otherwise, delete by name. The error for a stale ID would pass for the effect of an earlier attempt.
        """
        delete = partial(router.request, ApiKey.DELETE_TOPICS, is_needed=is_needed)
        if topic_id is not None and id_text(topic_id) == self._committed_topic_id(topic):
            request = {"topics": [{"name": None, "topic_id": topic_id}], **_TIMEOUT}
            response = await delete(request, version=6, tolerated=(ErrorCode.UNKNOWN_TOPIC_ID,))
            if not response.responses[0].error_code:
                return
        await delete({"topic_names": [topic], **_TIMEOUT}, version=4)

    async def _change_permission(self, router: Router, operation: models.Revoke | models.Grant) -> None:
        configs = {**ACL_CONFIGS, **self._target.spec.properties}
        allows_unnamed = configs["allow.everyone.if.no.acl.found"].lower() == "true"
        if isinstance(operation, models.Revoke):
            entries = acls.entries_against(operation, allows_unnamed=allows_unnamed)
            await router.request(ApiKey.CREATE_ACLS, {"creations": entries})
            return
        await router.request(ApiKey.DELETE_ACLS, {"filters": [acls.deny_filter(operation)]})
        if not allows_unnamed:
            await router.request(ApiKey.CREATE_ACLS, {"creations": acls.entries_for(operation)})

    async def _delete_records(self, router: Router, operation: models.DeleteRecords) -> None:
        partition, before = TopicPartition.parse(operation.partition), operation.before
        end = await _offset(router, partition, "latest")
        if before is not None and before > end:  # checked here, or the trace would announce a deletion that fails
            raise Rejected(ErrorCode.OFFSET_OUT_OF_RANGE, f"{partition} ends at offset {end}")
        offset = max(0, end - (operation.keep or 0)) if before is None else before
        self._target.emit(LAB, RecordsDeleted(*partition, offset))
        request = {**_for_partition(partition, offset=offset), **_TIMEOUT}
        await router.request(ApiKey.DELETE_RECORDS, request, router.to_leader(partition))

    async def _reset_offsets(self, router: Router, operation: models.ResetOffsets) -> None:
        for index, offset in (await commit_offsets(router, operation)).items():
            self._target.emit(LAB, OffsetsReset(operation.group, operation.topic, index, offset))

    async def _move_replica(self, router: FaultAwareRouter, move: models.MoveReplica) -> None:
        target, partition = self._target, TopicPartition.parse(move.partition)
        brokers = [move.broker] if move.broker else []
        if not brokers:
            found = (await router.partitions(partition.topic)).get(partition.partition)
            if found is None:
                raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
            brokers = [name for name, node_id in target.node_ids.items() if node_id in found.replica_nodes]
        has_moved = False
        for name in brokers:
            has_moved |= not await self._is_only_in(router, name, partition, move.to)
            await self._alter_log_dir(router, name, partition, move.to)
        if not has_moved:  # Kafka accepts the request, but the step would pass for a move that never happened
            reason = f"{partition} is already in {absolute(move.to)} on {', '.join(brokers)}"
            raise Rejected(ErrorCode.INVALID_REQUEST, reason=reason)

    async def _is_only_in(
        self, router: FaultAwareRouter, broker: str, partition: TopicPartition, directory: str
    ) -> bool:
        """Whether a broker has its replica in a directory, and is not moving it to another."""
        request = {"topics": [{"topic": partition.topic, "partitions": [partition.partition]}]}
        failed = (ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.UNKNOWN_SERVER_ERROR)  # the errors of a failed directory
        described = await router.request(ApiKey.DESCRIBE_LOG_DIRS, request, router.to_broker(broker), tolerated=failed)
        holders = [each.log_dir for each in described.results if any(topic.partitions for topic in each.topics)]
        return holders == [self._path_on(broker, directory)]

    def _path_on(self, broker: str, directory: str) -> str:
        """Return the path by which a broker knows a log directory."""
        path = absolute(directory)
        return self._target.log_directory(broker, path) if isinstance(self._target, RenamesDirectories) else path

    async def _alter_log_dir(
        self, router: FaultAwareRouter, broker: str, partition: TopicPartition, directory: str
    ) -> None:
        path = self._path_on(broker, directory)
        entry = {"path": path, "topics": [{"name": partition.topic, "partitions": [partition.partition]}]}
        await router.request(ApiKey.ALTER_REPLICA_LOG_DIRS, {"dirs": [entry]}, router.to_broker(broker))

    async def _choose_directories(self, router: FaultAwareRouter, operation: models.Reassign) -> None:
        """Send a reassignment's `log-dirs` first. A broker remembers the directory of a replica that it lacks."""
        for broker, directory in zip(operation.to, operation.log_dirs, strict=False):
            try:
                if directory != "any":
                    await self._alter_log_dir(router, broker, TopicPartition.parse(operation.partition), directory)
            except Rejected as rejected:
                if rejected.code is not ErrorCode.REPLICA_NOT_AVAILABLE:
                    raise

    async def _reassign(self, router: Router, operation: models.Reassign) -> None:
        partition = TopicPartition.parse(operation.partition)
        replicas = [int(self._target.node_ids[name]) for name in operation.to]
        request = _for_partition(partition, replicas=replicas)
        if operation.throttle is None:
            await router.request(ApiKey.ALTER_PARTITION_REASSIGNMENTS, request)
            return
        self._throttled_moves += 1
        try:
            throttled = await _throttle(router, partition, replicas, operation.throttle)
        except BaseException:
            self._throttled_moves -= 1
            raise
        try:
            await router.request(ApiKey.ALTER_PARTITION_REASSIGNMENTS, request)
        finally:
            self._throttles.append(asyncio.create_task(self._unthrottle_when_done(partition, throttled)))

    async def _unthrottle_when_done(self, partition: TopicPartition, throttled: Mapping[str, str]) -> None:
        """Do what `kafka-reassign-partitions --verify` does. The last move to finish removes the cluster's rates."""
        with self.router() as router:
            await _retry(lambda: self._unthrottle_if_moved(router, partition, throttled))
            self._throttled_moves -= 1
            await _retry(lambda: self._remove_rates(router), delay_s=0)

    async def _unthrottle_if_moved(
        self, router: Router, partition: TopicPartition, throttled: Mapping[str, str]
    ) -> bool:
        listed = await router.request(ApiKey.LIST_PARTITION_REASSIGNMENTS, _by_index(partition))
        if not self._is_finishing and any(topic.partitions for topic in listed.topics):
            return False
        request = config_request(_TOPIC, partition.topic, throttled, _SUBTRACT)
        await router.request(ApiKey.INCREMENTAL_ALTER_CONFIGS, request)
        return True

    async def _remove_rates(self, router: Router) -> bool:
        if not self._throttled_moves:
            rates = config_request(_BROKER, "", dict.fromkeys(_THROTTLE_RATES))
            await router.request(ApiKey.INCREMENTAL_ALTER_CONFIGS, rates)
        return True


async def _create(router: Router, api: ApiKey, entry: Fields, seems_needed: list[bool]) -> None:
    """Create a topic or partitions. If the views in `seems_needed` disagree, the controller validates that first."""
    request = {"topics": [entry], "validate_only": False, **_TIMEOUT}
    if any(seems_needed) and not all(seems_needed):
        await router.request(api, {**request, "validate_only": True})
    await router.request(api, request, is_needed=any(seems_needed))


async def _retry(attempt: Callable[[], Awaitable[bool]], delay_s: float = _REASSIGNMENT_POLL_S) -> None:
    """Repeat an attempt until it returns True, or its topic is deleted. Other errors end when the cluster is healed."""
    while True:
        await asyncio.sleep(delay_s)
        delay_s = _REASSIGNMENT_POLL_S
        try:
            if await attempt():
                return
        except Rejected as rejected:
            if rejected.code is ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                return


async def _throttle(router: Router, partition: TopicPartition, replicas: list[int], rate: float) -> Mapping[str, str]:
    """Throttle a move as kafka-reassign-partitions does, and return what was added to the topic's configs."""
    found = (await router.partitions(partition.topic)).get(partition.partition)
    if found is None:
        raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    sides = {"leader": found.replica_nodes, "follower": [each for each in replicas if each not in found.replica_nodes]}
    throttled = {
        f"{side}.replication.throttled.replicas": ",".join(f"{partition.partition}:{each}" for each in ids)
        for side, ids in sides.items()
        if ids
    }
    rates = dict.fromkeys(_THROTTLE_RATES, str(max(1, round(rate))))
    # The cluster-wide default can be set while some of the brokers are down.
    await router.request(ApiKey.INCREMENTAL_ALTER_CONFIGS, config_request(_BROKER, "", rates))
    await router.request(ApiKey.INCREMENTAL_ALTER_CONFIGS, config_request(_TOPIC, partition.topic, throttled, _APPEND))
    return throttled


async def commit_offsets(router: Router, operation: models.ResetOffsets) -> dict[int, int]:
    """Commit offsets for a group without members, and return them by partition. Raises Rejected."""
    group, topic, to = operation.group, operation.topic, operation.to
    coordinator = router.to_coordinator(group)
    offsets: dict[int, int] = {}
    for index in await router.partitions(topic) if operation.partition is None else [operation.partition]:
        ends = {end: await _offset(router, TopicPartition(topic, index), end) for end in _TIMESTAMPS}
        # Like kafka-consumer-groups, move an offset outside the log to its nearest end.
        wanted = ends[to] - (operation.lag or 0) if isinstance(to, str) else to
        offsets[index] = min(max(wanted, ends["earliest"]), ends["latest"])
    partitions = [{"partition_index": index, "committed_offset": offset} for index, offset in offsets.items()]
    request = {"group_id": group, "member_id": "", "topics": [{"name": topic, "partitions": partitions}]}
    try:
        await router.request(ApiKey.OFFSET_COMMIT, request, coordinator, version=7)
    except Rejected as rejected:
        if rejected.code is ErrorCode.UNKNOWN_MEMBER_ID:
            raise Rejected(rejected.code, "stop its consumers first", f"group {group} has members") from None
        raise
    return offsets


async def _offset(router: Router, partition: TopicPartition, end: str) -> int:
    request = {"replica_id": -1, "isolation_level": 0, **_for_partition(partition, timestamp=_TIMESTAMPS[end])}
    response = await router.request(ApiKey.LIST_OFFSETS, request, router.to_leader(partition), version=5)
    return int(response.topics[0].partitions[0].offset)


async def _abort_transaction(router: Router, partition: TopicPartition) -> None:
    leader = router.to_leader(partition)
    described = await router.request(ApiKey.DESCRIBE_PRODUCERS, _by_index(partition), leader)
    producers = described.topics[0].partitions[0].active_producers
    in_transaction = [each for each in producers if each.current_txn_start_offset >= 0]
    if not in_transaction:
        raise Rejected(ErrorCode.INVALID_TXN_STATE, reason=f"{partition} has no open transaction")
    oldest = min(in_transaction, key=lambda each: int(each.current_txn_start_offset))
    marker = {
        "producer_id": oldest.producer_id,
        "producer_epoch": oldest.producer_epoch,
        "transaction_result": False,
        "coordinator_epoch": max(oldest.coordinator_epoch, 0),
        **_by_index(partition),
    }
    await router.request(ApiKey.WRITE_TXN_MARKERS, {"markers": [marker]}, leader, version=1)


def _election_request(election: models.Elect) -> Fields:
    topic, index = TopicPartition.parse(election.preferred or election.unclean or "")
    return {
        "election_type": 0 if election.preferred else 1,
        "topic_partitions": [{"topic": topic, "partitions": [index]}],
    }


async def _change_feature(router: Router, change: models.FeatureChange) -> None:
    upgrade_type = _SAFE_DOWNGRADE if change.upgrade is None else _UPGRADE
    update = {"feature": change.feature, "max_version_level": change.to, "upgrade_type": upgrade_type}
    try:
        await router.request(ApiKey.UPDATE_FEATURES, {"feature_updates": [update], "validate_only": False, **_TIMEOUT})
    except Rejected as rejected:
        if rejected.code is ErrorCode.INVALID_UPDATE_VERSION:  # only the message says which of its many causes applies
            raise Rejected(rejected.code, reason=f"{rejected.reason} ({rejected.detail})") from None
        raise


def _quota_request(quota: models.Quota) -> Fields:
    names = {"user": quota.user, "client-id": quota.client}
    rates = {"producer_byte_rate": quota.producer_byte_rate, "consumer_byte_rate": quota.consumer_byte_rate}
    entity = [{"entity_type": kind, "entity_name": name} for kind, name in names.items() if name is not None]
    changes = [
        {"key": key, "value": 0.0 if rate == "none" else float(rate), "remove": rate == "none"}
        for key, rate in rates.items()
        if rate is not None
    ]
    return {"entries": [{"entity": entity, "ops": changes}], "validate_only": False}


def _by_index(partition: TopicPartition) -> Fields:
    return {"topics": [{"name": partition.topic, "partition_indexes": [partition.partition]}]}


def _for_partition(partition: TopicPartition, **fields: object) -> Fields:
    return {"topics": [{"name": partition.topic, "partitions": [{"partition_index": partition.partition, **fields}]}]}


def config_request(kind: int, name: str, configs: Mapping[str, str | None], how: int = _SET) -> Fields:
    """Return an IncrementalAlterConfigs request for one resource. None removes a config."""
    changes = [
        {"name": key, "value": value, "config_operation": _DELETE if value is None else how}
        for key, value in configs.items()
    ]
    return {"resources": [{"resource_type": kind, "resource_name": name, "configs": changes}], "validate_only": False}
