"""An asyncio client that sends single Kafka requests to given nodes. It also runs in the simulator.

The client connects, authenticates and negotiates versions. It neither retries nor interprets responses. A missing
response is an exception, so that a caller cannot mistake it for an empty result.
"""

from __future__ import annotations

import asyncio
import os
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress

from fencepost.base.addresses import (
    parse_bootstrap_server,
)
from fencepost.client.connection import NEWEST, Connection
from fencepost.client.errors import Authentication, Disconnect, UnsupportedVersion
from fencepost.lab.client.security import NO_SECURITY, ClientSecurity
from fencepost.lab.errors import USAGE, LabError
from fencepost.protocol.wire import ApiKey, Fields, Message

Guard = Callable[[ApiKey, Fields], Awaitable[None]]
"""Called before each request. Raises LabError to prevent it from being sent."""

TIMEOUT_S = 10.0

_CHECK_ADDRESS = (
    "Check that a {role} is listening there. `fencepost ps [--name NAME]` shows the addresses of a local cluster."
)
_USE_BROKER = "Use a broker's address, or --bootstrap-controller if the command has that option."
_USE_NEWER_BROKER = "Use a newer broker, or one without an older `version` or --as-version."
_CHECK_SECURITY = "If the cluster requires TLS or a SASL login, pass the client properties with --command-config FILE."
_CHECK_GRPC = (
    "The controller listener of a Fencepost container serves only gRPC: use --bootstrap-server, or "
    "`fencepost-health` as the health check."
)
_CHECK_CONTROLLER = (
    "The broker forwards this request to the controller, and keeps trying for a minute, so it may still take effect. "
    "`fencepost ps [--name NAME]` shows whether a local cluster has an active controller."
)
_CHECK_QUORUM = (
    "The controller waits for a majority of the voters, so this request may still take effect. "
    "`fencepost ps [--name NAME]` shows which controllers of a local cluster are running."
)

_FORWARDED = (
    ApiKey.ALTER_PARTITION_REASSIGNMENTS,
    ApiKey.CREATE_PARTITIONS,
    ApiKey.CREATE_TOPICS,
    ApiKey.DELETE_TOPICS,
    ApiKey.ELECT_LEADERS,
    ApiKey.ALTER_CLIENT_QUOTAS,
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS,
    ApiKey.CREATE_ACLS,
    ApiKey.DELETE_ACLS,
    ApiKey.INCREMENTAL_ALTER_CONFIGS,
    ApiKey.UPDATE_FEATURES,
)
"""The changes that a broker passes on to the controller."""


class NoResponse(LabError):
    """A node did not respond. The request may or may not have taken effect."""


class ConnectionClosed(NoResponse):
    """The server closed the connection instead of responding."""


class AuthenticationFailed(LabError):
    """The broker rejected the client's credentials, or the client rejected the broker's."""


class UnsupportedApi(LabError):
    """A node supports no version of an API that this client can use."""


def split_address(address: str) -> tuple[str, int]:
    """Parse `host:port`, `[::1]:port` or `PLAINTEXT://host:port`. Raises LabError (usage)."""
    try:
        return parse_bootstrap_server(address)
    except ValueError:
        remedy = "Write host:port, such as localhost:9092."
        raise LabError(f"{address!r} is not a broker address.", remedy, USAGE) from None


class KafkaClient:
    """Keeps one connection per address (`host:port`), with one request in flight on each.

    With `uses_controllers`, errors describe the nodes as controllers.
    """

    def __init__(
        self,
        client_id: str,
        security: ClientSecurity = NO_SECURITY,
        guard: Guard | None = None,
        *,
        uses_controllers: bool = False,
    ) -> None:
        self._client_id = client_id
        self._security = security
        self._guard = guard
        self._uses_controllers = uses_controllers
        self._connections: dict[str, Connection] = {}
        self._locks: dict[str, asyncio.Lock] = {}

    def __enter__(self) -> KafkaClient:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def request(
        self,
        address: str,
        api: ApiKey,
        fields: Fields,
        *,
        version: int | None = None,
        max_version: int = NEWEST,
        timeout_s: float = TIMEOUT_S,
    ) -> Message:
        """Send a request and return the response. `version` defaults to the newest up to `max_version`.

        Raises NoResponse, AuthenticationFailed or UnsupportedApi.
        """
        if self._guard is not None:
            await self._guard(api, fields)
        is_sent = False
        try:
            async with self._connected(address, timeout_s) as connection:
                bounds = (0, max_version) if version is None else (version, version)
                is_sent = True
                return await connection.send(api, connection.version(api, *bounds), fields)
        except NoResponse as error:
            if is_sent and api in _FORWARDED and isinstance(error.__cause__, TimeoutError):
                raise NoResponse(error.cause, _CHECK_QUORUM if self._uses_controllers else _CHECK_CONTROLLER) from error
            raise

    async def request_any(
        self, addresses: Sequence[str], api: ApiKey, fields: Fields, *, version: int | None = None
    ) -> tuple[str, Message]:
        """Send a repeatable request to each node until one responds. Return its address and the response."""
        for address in addresses[:-1]:
            with suppress(NoResponse):
                return address, await self.request(address, api, fields, version=version)
        return addresses[-1], await self.request(addresses[-1], api, fields, version=version)

    async def connect(self, address: str, *, timeout_s: float = TIMEOUT_S) -> None:
        """Connect and authenticate now instead of at the first request. Raises as `request` does."""
        async with self._connected(address, timeout_s):
            return

    async def version(self, address: str, api: ApiKey, *, timeout_s: float = TIMEOUT_S) -> int:
        """Return the newest version of an API that both sides support. Raises as `request` does."""
        async with self._connected(address, timeout_s) as connection:
            return connection.version(api)

    def close(self) -> None:
        """Close all connections."""
        for address in list(self._connections):
            self._disconnect(address)

    @asynccontextmanager
    async def _connected(self, address: str, timeout_s: float) -> AsyncIterator[Connection]:
        async with self._locks.setdefault(address, asyncio.Lock()):
            try:
                async with asyncio.timeout(timeout_s):
                    pooled = self._connections.get(address)
                    yield pooled if pooled is not None and pooled.is_open else await self._connect(address)
            except BaseException as error:
                connection = self._connections.get(address)
                self._disconnect(address)  # a late response must not reach the next request
                if isinstance(error, UnsupportedVersion):
                    if connection is not None and connection.is_to_controller:
                        raise UnsupportedApi(f"{address} is a controller, not a broker.", _USE_BROKER) from error
                    raise UnsupportedApi(str(error), _USE_NEWER_BROKER) from error
                if isinstance(error, Authentication):
                    raise AuthenticationFailed(error.cause, error.remedy) from error
                if isinstance(error, Disconnect | TimeoutError):
                    reason = error.reason if isinstance(error, Disconnect) else error
                    role = "controller" if self._uses_controllers else "broker"
                    raise _explain(reason, role, address, was_connected=connection is not None) from error
                raise

    async def _connect(self, address: str) -> Connection:
        self._disconnect(address)
        connection = Connection(self._client_id)
        await connection.open(*split_address(address), self._security)
        self._connections[address] = connection
        await connection.set_up(self._security, api_versions_version=0)
        return connection

    def _disconnect(self, address: str) -> None:
        connection = self._connections.pop(address, None)
        if connection is not None:
            connection.close()


def _explain(error: BaseException, role: str, address: str, *, was_connected: bool) -> LabError:
    check_address = _CHECK_ADDRESS.format(role=role)
    reason, remedy = str(error), _CHECK_SECURITY if was_connected else check_address
    if isinstance(error, TimeoutError):
        reason, remedy = "timed out", f"{check_address} {_CHECK_SECURITY}" if was_connected else check_address
    elif isinstance(error, EOFError | ConnectionResetError | ssl.SSLError):
        reason, remedy = getattr(error, "reason", f"the {role} closed the connection"), _CHECK_SECURITY
    elif isinstance(error, ConnectionError) and error.errno:
        reason = os.strerror(error.errno)
    if role == "controller" and was_connected:
        remedy = f"{_CHECK_GRPC} {remedy}"
    kind = ConnectionClosed if isinstance(error, EOFError | ConnectionResetError) else NoResponse
    return kind(f"No response from a {role} at {address} ({reason}).", remedy)
