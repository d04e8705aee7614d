"""Lists and removes the groups and open transactions that clients have left in a running cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from datetime import timedelta

from fencepost.analysis.wording import listed
from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TRANSACTION_TOPIC, is_internal_topic
from fencepost.lab.client.kafka_client import UnsupportedApi
from fencepost.lab.client.router import TRANSACTION_KEY, Rejected, Route, Router
from fencepost.lab.errors import LabError
from fencepost.lab.supervisor.server import Supervisor
from fencepost.lab.targets.local.node_status import Observation
from fencepost.project.state import Usage
from fencepost.protocol.wire import ApiKey, Message

_WAIT_S = 15.0
_POLL_S = 0.03
_OPEN_STATES = ("Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence")
_DESCRIBE_BY_TYPE = {"consumer": ApiKey.CONSUMER_GROUP_DESCRIBE, "share": ApiKey.SHARE_GROUP_DESCRIBE}
_HEAL = (
    "Nothing was changed. `fencepost ps [--name NAME]` and `fencepost faults [--name NAME]` show why. "
    "Heal the cluster, and try again."
)


async def read_usage(supervisor: Supervisor) -> Usage:
    """Raises LabError unless every broker serves, because each one knows only its own groups and transactions."""
    brokers = [broker.name for broker in supervisor.target.spec.brokers if supervisor.faults.is_member(broker.name)]
    observation = await _when_serving(supervisor, brokers)
    groups: dict[str, Sequence[str]] = {}
    transactions: list[str] = []
    with supervisor.faults.operator.router() as router:
        for name in brokers:
            try:
                groups |= await _groups_on(router, router.to_broker(name))
                if TRANSACTION_TOPIC in observation.topics():
                    transactions += await _open_transactions_on(router, router.to_broker(name))
            except Rejected as rejected:
                error = LabError(rejected.as_error(f"Listing the groups of {name}").cause, _HEAL)
                raise with_faults(error, _active_faults(supervisor)) from None
    return Usage(_offsets(observation), dict(sorted(groups.items())), sorted(transactions), _active_faults(supervisor))


def _active_faults(supervisor: Supervisor) -> list[str]:
    return [f"{fault.fault_id} ({fault.request.verb} {', '.join(fault.targets)})" for fault in supervisor.faults.active]


def with_faults(error: LabError, faults: Sequence[str]) -> LabError:
    """Return an error that also names the active faults, which may have caused it."""
    if not faults:
        return error
    return LabError(f"{error.cause}\nStill active: {listed(faults)}.", error.remedy, error.exit_code)


async def _when_serving(supervisor: Supervisor, brokers: Sequence[str]) -> Observation:
    """Wait for the brokers that a heal has just brought back, but not for those that a fault keeps away."""
    loop = asyncio.get_running_loop()
    deadline_s = loop.time() + _WAIT_S
    while True:
        observation = await supervisor.target.observe()
        absent = [name for name in brokers if name not in observation.replies or observation.is_fenced(name)]
        internal = [state for state in observation.known() if is_internal_topic(state.topic)]
        leaderless = [f"{state.topic}-{state.partition}" for state in internal if state.leader < 0]
        if not absent and not leaderless:
            return observation
        if supervisor.faults.active or loop.time() > deadline_s:
            unavailable = listed(absent) if absent else leaderless[0]
            error = LabError(f"A reset needs every broker and coordinator. Not available: {unavailable}.", _HEAL)
            raise with_faults(error, _active_faults(supervisor))
        await asyncio.sleep(_POLL_S)


def _offsets(observation: Observation) -> dict[str, list[range]]:
    """Take each partition's offsets from its longest replica, because it may have no leader."""
    offsets = {topic: [range(0)] * partitions for topic, partitions in observation.topics().items()}
    for reply in observation.replies.values():
        for replica in reply.partitions:
            held = offsets.get(replica.topic, [])
            if replica.partition < len(held):
                own = range(replica.log_start_offset, replica.log_end_offset)
                held[replica.partition] = max(held[replica.partition], own, key=lambda each: (each.stop, each.start))
    return offsets


async def _groups_on(router: Router, broker: Route) -> dict[str, Sequence[str]]:
    groups = (await router.request(ApiKey.LIST_GROUPS, {}, broker)).groups
    return {group.group_id: await _members(router, broker, group) for group in groups}


async def _members(router: Router, broker: Route, group: Message) -> list[str]:
    """A broker of an old release lists neither states nor types, and has only classic groups."""
    if getattr(group, "group_state", "") == "Empty":
        return []
    api = _DESCRIBE_BY_TYPE.get(getattr(group, "group_type", ""), ApiKey.DESCRIBE_GROUPS)
    ids = "groups" if api is ApiKey.DESCRIBE_GROUPS else "group_ids"
    request = {ids: [group.group_id], "include_authorized_operations": False}
    (described,) = (await router.request(api, request, broker, tolerated=(ErrorCode.GROUP_ID_NOT_FOUND,))).groups
    return [member.client_id for member in described.members]


async def _open_transactions_on(router: Router, broker: Route) -> list[str]:
    request = {"state_filters": _OPEN_STATES, "producer_id_filters": ()}
    try:
        response = await router.request(ApiKey.LIST_TRANSACTIONS, request, broker, version=0)
    except UnsupportedApi as error:
        remedy = "Nothing was changed. Restart the cluster with an --as-version of 3.0 or later."
        raise LabError(
            "This cluster has had transactions, and its release cannot list the open ones.", remedy
        ) from error
    return [state.transactional_id for state in response.transaction_states]


async def abort_transaction(router: Router, transactional_id: str, configs: Configs) -> None:
    """Fence a producer as a new instance would, and wait until its transaction has ended. Raises Rejected."""
    # The coordinator also waits this long for its log to be replicated.
    timeout = min(timedelta(seconds=_WAIT_S), timedelta(milliseconds=configs.integer("transaction.max.timeout.ms")))
    request = {
        "transactional_id": transactional_id,
        "transaction_timeout": timeout,
        "producer_id": -1,
        "producer_epoch": -1,
    }
    coordinator, busy = router.to_coordinator(transactional_id, TRANSACTION_KEY), ErrorCode.CONCURRENT_TRANSACTIONS
    loop = asyncio.get_running_loop()
    deadline_s = loop.time() + _WAIT_S
    while (await router.request(ApiKey.INIT_PRODUCER_ID, request, coordinator, tolerated=(busy,))).error_code:
        if loop.time() > deadline_s:
            raise Rejected(ErrorCode.REQUEST_TIMED_OUT, "its markers are not written yet")
        await asyncio.sleep(_POLL_S)


async def delete_group(router: Router, group: str) -> None:
    """Delete a group of any type, with its offsets. Raises Rejected."""
    request, missing = {"groups_names": [group]}, (ErrorCode.GROUP_ID_NOT_FOUND,)
    await router.request(ApiKey.DELETE_GROUPS, request, router.to_coordinator(group), tolerated=missing)
