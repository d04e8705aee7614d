"""One connection to a broker. Requests are pipelined, and the broker responds to them in order."""

from __future__ import annotations

import asyncio
import ssl
from collections import deque
from collections.abc import Callable
from math import ceil
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.base.errors import ErrorCode
from fencepost.base.units import NEVER
from fencepost.client.errors import ClientError, Disconnect, SslAuthentication, UnsupportedVersion
from fencepost.client.rules import JAVA, Rules
from fencepost.client.security import Security, log_in
from fencepost.client.timing import Alarm, now_ms
from fencepost.protocol.wire import (
    INT16,
    INT32,
    ApiKey,
    Fields,
    MalformedMessage,
    Message,
    api_name,
    decode_response,
    encode_request,
    version_range,
)

NEWEST = 1 << 15
"""An upper bound that allows every version of an API."""

_RESPONSE_BYTES_MAX = 1 << 28  # less than the first bytes of a TLS alert or an HTTP response, read as a size
_RENEW_LOGIN_AT = 0.9  # the fraction of the login's lifetime; Java picks between 0.85 and 0.95
_CONNECTION_ENDED = (ssl.SSLEOFError, ssl.SSLSyscallError)
_SOFTWARE = {"client_software_name": "fencepost", "client_software_version": "4.2"}


class Cutoff(Struct, frozen=True):
    """The latest time at which a request times out, even if the broker throttles the client, and its config."""

    at_ms: int
    limit: str


NO_CUTOFF = Cutoff(NEVER, "")


class _InFlight(Struct, frozen=True):
    correlation_id: int
    api: ApiKey
    version: int
    deadline_ms: int
    response: asyncio.Future[Message]
    sent_ms: int
    limit: str
    cutoff: Cutoff

    @property
    def timeout_at_ms(self) -> int:
        return min(self.deadline_ms, self.cutoff.at_ms)


class Expiry(Struct, frozen=True):
    """A timeout: the oldest request without a response, the config as `name=value`, and when its timer started."""

    api: ApiKey
    limit: str
    started_ms: int


class Connection(asyncio.Protocol):
    """Closes itself when a request times out or it has been idle for too long. It is never reopened."""

    def __init__(
        self, client_id: str, timeout_ms: int = NEVER, max_idle_ms: int = NEVER, limit: str = "", rules: Rules = JAVA
    ) -> None:
        self.on_close: Callable[[], None] = lambda: None
        self.on_timeout: Callable[[Expiry], None] = lambda _: None
        self.expiry: Expiry | None = None
        """The timeout that closed the connection, if one did."""
        self.on_progress: Callable[[], None] | None = None
        """If set, it is called once, when the next response has arrived or the socket accepts data again."""
        self.in_flight: deque[_InFlight] = deque()
        """The requests without a response, oldest first."""
        self.features: dict[str, int] = {}
        """The cluster's finalized features, such as `transaction.version`, as of `features_epoch`."""
        self.features_epoch = -1
        self.throttled_until_ms = 0
        self.renew_login_at_ms = NEVER
        """From then on, `authenticate` must precede other requests, or the broker may close the connection."""
        self.is_writable = True
        self.last_sent_ms = 0
        self.response_bytes_max = NEVER
        self.scan_phase_ms = 0
        """One of the times at which timeouts are checked, if the rules check them periodically."""
        self._rules = rules
        self._client_id = client_id
        self._timeout_ms = timeout_ms
        self._max_idle_ms = max_idle_ms
        self._transport: asyncio.Transport | None = None
        self._address = ""
        self._is_handshake_unconfirmed = False
        self._closed_by: BaseException = EOFError()
        self._versions: dict[int, tuple[int, int]] = {}
        self._negotiated: dict[tuple[ApiKey, int, int], int] = {}
        self._loop = asyncio.get_running_loop()
        self._correlation_id = 0
        self._received = bytearray()
        self._last_used_ms = 0
        self._request_limit = limit or f"request.timeout.ms={timeout_ms}"
        self._alarm = Alarm(self._check_deadlines)

    @property
    def is_open(self) -> bool:
        """Whether the socket is connected."""
        return self._transport is not None

    async def open(self, host: str, port: int, security: Security) -> None:
        """Connect the socket. Raises Disconnect or Authentication."""
        self._address = host_and_port(host, port)
        route = security.routes.get(self._address, (host, port))
        name = host if security.tls else None
        try:
            await self._loop.create_connection(lambda: self, *route, ssl=security.tls, server_hostname=name)
        except (OSError, UnicodeError) as error:  # the latter for an invalid host name
            raise _handshake_error(error, self._address) from error
        self._last_used_ms = now_ms()
        self._alarm.set(self._last_used_ms + self._max_idle_ms)  # each check schedules the next

    async def set_up(self, security: Security, api_versions_version: int = NEWEST, **timeout: Any) -> None:
        """Negotiate versions, with the `timeout` options of `send`. Log in. Raises Disconnect or Authentication."""
        version = min(api_versions_version, version_range(ApiKey.API_VERSIONS)[1])
        response = await self.send(ApiKey.API_VERSIONS, version, _SOFTWARE, **timeout)
        if response.error_code == ErrorCode.UNSUPPORTED_VERSION and version > 0:
            version = next((api.max_version for api in response.api_keys if api.api_key == ApiKey.API_VERSIONS), 0)
            response = await self.send(ApiKey.API_VERSIONS, version, _SOFTWARE, **timeout)
        if response.error_code != ErrorCode.NONE:
            raise Disconnect(ConnectionError(f"ApiVersions failed with {response.error_code.name}"))
        self._versions = {api.api_key: (api.min_version, api.max_version) for api in response.api_keys}
        self._negotiated = {}
        self.features = {
            feature.name: feature.max_version_level for feature in getattr(response, "finalized_features", ())
        }
        self.features_epoch = getattr(response, "finalized_features_epoch", -1)
        if security.mechanism:
            await self.authenticate(security)

    async def authenticate(self, security: Security) -> None:
        """Log in, or renew the login (KIP-368). Raises Disconnect or Authentication."""
        role = "controller" if self.is_to_controller else "broker"
        try:
            lifetime_ms = (await log_in(self.send, role, security)).total_seconds() * 1000
        except MalformedMessage as error:
            raise Disconnect(error) from error
        self.renew_login_at_ms = now_ms() + ceil(lifetime_ms * _RENEW_LOGIN_AT) if lifetime_ms > 0 else NEVER

    @property
    def is_to_controller(self) -> bool:
        """Whether the other side is a controller's listener (KIP-919). Every broker serves Metadata."""
        return ApiKey.DESCRIBE_QUORUM in self._versions and ApiKey.METADATA not in self._versions

    def version(self, api: ApiKey, oldest: int = 0, newest: int = NEWEST) -> int:
        """Return the newest version within the bounds that both sides support. Raises UnsupportedVersion."""
        if (api, oldest, newest) in self._negotiated:
            return self._negotiated[api, oldest, newest]
        ours, theirs = version_range(api), self._versions.get(api, (0, -1))
        version = min(newest, ours[1], theirs[1])
        if version < max(oldest, ours[0], theirs[0]):
            wanted = f" version {oldest}" if oldest == newest else ""
            raise UnsupportedVersion(f"The broker does not support {api_name(api)}{wanted}.")
        self._negotiated[api, oldest, newest] = version
        return version

    def send(
        self,
        api: ApiKey,
        version: int,
        fields: Fields,
        timeout_ms: int | None = None,
        *,
        has_response: bool = True,
        limit: str = "",
        cutoff: Cutoff = NO_CUTOFF,
    ) -> asyncio.Future[Message]:
        """Write a request. The future gets the response, or None if there is none, or fails with Disconnect.

        `limit` is the config from which `timeout_ms` is derived, as `name=value`.
        """
        response: asyncio.Future[Message] = self._loop.create_future()
        if self._transport is None:
            response.set_exception(self._error())
            return response
        self._correlation_id += 1
        request = encode_request(api, version, self._correlation_id, self._client_id, fields)
        self._last_used_ms = self.last_sent_ms = now_ms(self._loop)
        if has_response:
            deadline_ms = self._last_used_ms + (self._timeout_ms if timeout_ms is None else timeout_ms)
            limit = limit or self._request_limit
            sent = _InFlight(
                self._correlation_id, api, version, deadline_ms, response, self.last_sent_ms, limit, cutoff
            )
            self.in_flight.append(sent)
            self._alarm.set(sent.timeout_at_ms)
        else:
            response.set_result(None)
        self._transport.write(INT32.pack(len(request)) + request)
        return response

    def close(self, reason: BaseException | None = None) -> None:
        """Close the socket, and fail the requests in flight."""
        transport, self._transport = self._transport, None
        if transport is None:
            return
        if transport.get_extra_info("sslcontext") is None:
            transport.close()
        else:
            transport.abort()  # a TLS shutdown waits for the peer, which may be unreachable
        self._alarm.close()
        self._closed_by = reason or ConnectionAbortedError("the client closed the connection")
        while self.in_flight:
            if not (response := self.in_flight.popleft().response).done():
                response.set_exception(self._error())
        self.on_close()

    @property
    def was_reset(self) -> bool:
        """Whether a TCP reset closed the connection."""
        return isinstance(self._closed_by, ConnectionResetError)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Store the transport for later writes."""
        self._transport = transport  # type: ignore[assignment]  # uvloop's transports do not inherit from asyncio's
        tls = transport.get_extra_info("ssl_object")
        self._is_handshake_unconfirmed = tls is not None and tls.version() == "TLSv1.3"

    def connection_lost(self, exc: Exception | None) -> None:
        """Fail the requests in flight."""
        self.close(exc or EOFError())

    def pause_writing(self) -> None:
        """Note that the socket's buffer is full."""
        self.is_writable = False

    def resume_writing(self) -> None:
        """Note that the socket accepts data again."""
        self.is_writable = True
        if self.on_progress is not None:
            self._report_progress(self.on_progress)

    def data_received(self, data: bytes) -> None:
        """Complete the requests whose responses have arrived in full."""
        self._is_handshake_unconfirmed = False
        received = self._received
        received += data
        try:
            while received and (available := len(received)) >= INT32.size and self._transport is not None:
                (size,) = INT32.unpack_from(received)
                if not INT32.size <= size <= _RESPONSE_BYTES_MAX:
                    raise MalformedMessage("the server uses another protocol")
                if size > self.response_bytes_max:
                    raise MalformedMessage(f"a response of {size} bytes is too large")
                if available < INT32.size + size:
                    return
                frame = bytes(memoryview(received)[INT32.size : INT32.size + size])
                del received[: INT32.size + size]
                self._complete(frame)
        except MalformedMessage as error:
            self.close(error)

    def _error(self) -> ClientError:
        """With TLS 1.3, the client's handshake ends before the broker has checked the client's certificate."""
        if self._is_handshake_unconfirmed:
            return _handshake_error(self._closed_by, self._address)
        error = Disconnect(self._closed_by)
        return error.due_to(self.expiry.limit) if self.expiry else error

    def _complete(self, frame: bytes) -> None:
        (correlation_id,) = INT32.unpack_from(frame)
        if not self.in_flight or self.in_flight[0].correlation_id != correlation_id:
            raise MalformedMessage("the response belongs to another request")
        request = self.in_flight[0]
        # A broker that does not know a version of ApiVersions responds in version 0.
        is_fallback = request.api == ApiKey.API_VERSIONS and frame[4:6] == INT16.pack(ErrorCode.UNSUPPORTED_VERSION)
        response = decode_response(request.api, 0 if is_fallback else request.version, frame)
        self.in_flight.popleft()
        self._last_used_ms = now_ms(self._loop)
        if throttle := getattr(response, "throttle_time", None):  # the broker reads nothing for that long (KIP-219)
            throttle_ms = round(throttle.total_seconds() * 1000)
            self.throttled_until_ms = max(self.throttled_until_ms, self._last_used_ms + throttle_ms)
            later = [replace(request, deadline_ms=request.deadline_ms + throttle_ms) for request in self.in_flight]
            self.in_flight = deque(later)
        if not request.response.done():
            request.response.set_result(response)
        if self.on_progress is not None:
            self._report_progress(self.on_progress)

    def _report_progress(self, callback: Callable[[], None]) -> None:
        self.on_progress = None
        callback()

    def _check_deadlines(self) -> None:
        deadline_ms = min(
            [self._last_used_ms + self._max_idle_ms, *(request.timeout_at_ms for request in self.in_flight)]
        )
        noticed_ms = self._rules.next_scan_ms(deadline_ms, self.scan_phase_ms)
        if now_ms() >= noticed_ms:
            if self.in_flight:
                self.expiry = self._expiry(deadline_ms)
                self.on_timeout(self.expiry)
            self.close(TimeoutError("timed out"))
        else:
            self._alarm.set(noticed_ms)

    def _expiry(self, deadline_ms: int) -> Expiry:
        api = self.in_flight[0].api
        for request in self.in_flight:
            if request.deadline_ms == deadline_ms:
                return Expiry(api, request.limit, request.sent_ms)
            if request.cutoff.at_ms == deadline_ms:
                return Expiry(api, request.cutoff.limit, request.sent_ms)
        return Expiry(api, f"connections.max.idle.ms={self._max_idle_ms}", self._last_used_ms)


def _handshake_error(error: BaseException, address: str) -> ClientError:
    """A TLS error is fatal, unless it only says that the connection ended (Java: `SslTransportLayer`)."""
    if isinstance(error, ssl.SSLCertVerificationError):
        cause = f"Cannot verify the certificate of {address}: {getattr(error, 'verify_message', error)}."
        return SslAuthentication(cause, "Set ssl.ca.location to the certificate of the CA that signed it.")
    if isinstance(error, ssl.SSLError) and not isinstance(error, _CONNECTION_ENDED):
        cause = f"The TLS handshake with {address} failed: {getattr(error, 'reason', None) or error}."
        return SslAuthentication(cause, "Check security.protocol, and the client's certificate if one is required.")
    return Disconnect(error)
