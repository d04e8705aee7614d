"""Routes the requests of the admin tools, which know a cluster only by its bootstrap servers."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from fencepost.base.addresses import host_and_port
from fencepost.base.errors import ErrorCode
from fencepost.lab.client.attempts import Attempts
from fencepost.lab.client.kafka_client import ConnectionClosed, KafkaClient, NoResponse
from fencepost.lab.client.router import GROUP_KEY, Rejected, Router, errors_in, without_own_effects
from fencepost.protocol.wire import ApiKey, Fields, Message

Requests = Callable[[], Awaitable[Mapping[str, Fields]]]
"""Returns the requests of one attempt, by broker address. Raises Rejected."""

_CONNECT_DELAY_S = 0.25  # between the attempts on successive bootstrap servers

_FAILOVER_ERRORS = (
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_CONTROLLER,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.OFFSET_NOT_AVAILABLE,
)
"""Errors that end once a role has moved. The tools report all others, such as a partition without a leader."""


@dataclass(frozen=True, slots=True)
class GroupQuery:
    """A request about several groups, whose response has an entry for each.

    An older version may take only one group. `request_for` must then have that version's fields too, for the first
    group, and `max_version` must be below the newest, so that the fields of other versions are dropped.
    """

    api: ApiKey
    request_for: Callable[[Sequence[str]], Fields]
    max_version: int
    entries_field: str = "groups"
    name_field: str = "group_id"


_FIND_COORDINATORS = GroupQuery(
    ApiKey.FIND_COORDINATOR,
    lambda names: {"key_type": GROUP_KEY, "coordinator_keys": tuple(names), "key": names[0]},
    max_version=4,
    entries_field="coordinators",
    name_field="key",
)


class BootstrapRouter(Router):
    """Uses the first bootstrap server that responds, until it fails.

    With `retries_closed`, a server that accepts connections and closes them is retried until the timeout. A container's
    published port does that until its broker has started.
    """

    endpoint_type = 1
    """The type of the nodes, as DescribeCluster numbers it."""

    def __init__(
        self, client: KafkaClient, bootstrap: Sequence[str], timeout_s: float, *, retries_closed: bool
    ) -> None:
        super().__init__(client, response_s=timeout_s, retry_for_s=timeout_s)
        self._bootstrap = bootstrap
        self._retries_closed = retries_closed
        self._address: str | None = None
        self._needs_controller = False

    async def any_broker(self) -> str:
        """Return a bootstrap server. Raises NoResponse if none responds, or Rejected after retries."""
        if self._address is None:
            self._address = await self._retry(self._first_to_respond)
        return self._address

    async def any_broker_or_controller(self) -> str:
        """Return the controller once a broker has declined to forward a request, as those with ZooKeeper do."""
        if self._needs_controller and (controller := (await self.metadata()).controller_id) >= 0:
            return await self._address_of(controller)
        return await self.any_broker()

    async def exchange(
        self, api: ApiKey, requests: Requests, max_version: int, *, is_needed: bool = False
    ) -> list[Message]:
        """Send requests and return their responses, whose errors the caller must check. Raises Rejected.

        After a failover error or a lost connection, all of them are routed and sent again, until the timeout.
        `is_needed` is that of `Attempts`.
        """
        attempts = Attempts(api, is_needed=is_needed)
        responses: list[Message] | None = None

        async def send(address: str, request: Fields) -> Message:
            response = await self._send(address, api, request, max_version=max_version)
            if await self._meets_own_effect(api, request, response, attempts):
                response = without_own_effects(response, attempts)
            return response

        async def attempt() -> list[Message]:
            nonlocal responses
            responses = None
            routed = (await requests()).items()
            try:
                responses = [await send(address, request) for address, request in routed]
                self._check_for_failover(api, responses)
            except Rejected as rejected:
                attempts.on_failure(rejected.code)
                raise
            return responses

        try:
            return await self._retry(attempt)
        except Rejected:
            if responses is None:
                raise
            return responses

    async def query_groups(
        self, query: GroupQuery, groups: Sequence[str], coordinators: dict[str, Message]
    ) -> dict[str, Message | Rejected]:
        """Return each group's result, whose errors the caller must check, or the reason why it has none.

        Only the groups that failed are retried, and they share one timeout. `coordinators` has the FindCoordinator
        responses by group, and is kept up to date for the caller's next query.
        """
        results: dict[str, Message | Rejected] = {}
        pending = list(dict.fromkeys(groups))

        async def attempt() -> None:
            results.update(await self._query_once(query, pending, coordinators))
            errors = {group: error for group in pending if (error := _transient_error(query.api, results[group]))}
            pending[:] = errors
            for group in pending:
                coordinators.pop(group, None)
            if pending:
                raise errors[pending[0]]

        with suppress(Rejected):  # `results` has the last error of each group
            await self._retry(attempt)
        return results

    async def _query_once(
        self, query: GroupQuery, groups: Sequence[str], coordinators: dict[str, Message]
    ) -> dict[str, Message | Rejected]:
        results: dict[str, Message | Rejected] = {}
        results |= await self._locate([group for group in groups if group not in coordinators], coordinators)
        by_address: dict[str, list[str]] = {}
        for group in groups:
            if (node := coordinators.get(group)) is not None:
                by_address.setdefault(host_and_port(node.host, node.port), []).append(group)
        for address, own in by_address.items():
            results |= await self._ask(query, own, address)
        return results

    async def _ask(
        self, query: GroupQuery, groups: Sequence[str], address: str | None
    ) -> dict[str, Message | Rejected]:
        """Ask one broker, or any, about groups. A failed request fails the rest, which could each take a timeout."""
        results: dict[str, Message | Rejected] = {}
        unanswered = Rejected(ErrorCode.UNKNOWN_SERVER_ERROR, "(the response omits the group)")
        try:
            for position, group in enumerate(groups):
                request, broker = query.request_for(groups[position:]), address or await self.any_broker()
                response = await self._send(broker, query.api, request, max_version=query.max_version)
                if (entries := getattr(response, query.entries_field, None)) is not None:
                    results |= {getattr(entry, query.name_field): entry for entry in entries}
                    break
                results[group] = response
        except Rejected as rejected:
            unanswered = rejected
        return {group: results.get(group, unanswered) for group in groups}

    async def _locate(self, groups: Sequence[str], coordinators: dict[str, Message]) -> dict[str, Rejected]:
        """Add the groups' coordinators, without retries, and return the errors of the lookups that failed."""
        errors: dict[str, Rejected] = {}
        for group, result in (await self._ask(_FIND_COORDINATORS, groups, address=None)).items():
            if isinstance(result, Rejected):
                errors[group] = result
            elif error := next(errors_in(ApiKey.FIND_COORDINATOR, result), None):
                errors[group] = error
            else:
                coordinators[group] = result
        return errors

    def _check_for_failover(self, api: ApiKey, responses: Sequence[Message]) -> None:
        for error in errors_in(api, tuple(responses)):
            if error.code in _FAILOVER_ERRORS:
                self._needs_controller |= error.code is ErrorCode.NOT_CONTROLLER
                raise error

    def _on_unresponsive(self, address: str) -> None:
        if address == self._address:
            self._address = None

    async def _first_to_respond(self) -> str:
        """Overlap the attempts, so that a paused broker does not cost a whole timeout."""

        async def connect(position: int, address: str) -> str:
            await asyncio.sleep(position * _CONNECT_DELAY_S)
            await self._client.connect(address, timeout_s=self._response_s)
            return address

        attempts = [asyncio.create_task(connect(*numbered_address)) for numbered_address in enumerate(self._bootstrap)]
        errors = []
        try:
            for attempt in asyncio.as_completed(attempts):
                try:
                    return await attempt
                except NoResponse as error:
                    errors.append(error)
        finally:
            for task in attempts:
                task.cancel()
            await asyncio.gather(*attempts, return_exceptions=True)
        failure = NoResponse(" ".join(dict.fromkeys(error.cause for error in errors)), errors[-1].remedy)
        if self._retries_closed and any(isinstance(error, ConnectionClosed) for error in errors):
            raise Rejected(ErrorCode.NETWORK_EXCEPTION, failure.cause) from failure
        raise failure


def _transient_error(api: ApiKey, result: Message | Rejected) -> Rejected | None:
    if isinstance(result, Rejected):
        return result if result.is_retriable else None
    return next((error for error in errors_in(api, result) if error.code in _FAILOVER_ERRORS), None)
