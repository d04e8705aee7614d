"""Give a service its input by a command or an HTTP request. Success is an acknowledgement that the service must honor.

A failure is never a lost record. It is expected while the service starts and once a fault has fired, and the input then
counts as unacknowledged. At any other time it is an error.
"""

from __future__ import annotations

import asyncio
import http.client
from collections.abc import Awaitable, Callable, Mapping
from contextlib import closing
from dataclasses import replace
from itertools import count
from typing import NamedTuple
from urllib.parse import quote, urlsplit

from fencepost.base.plain_text import shown
from fencepost.lab.errors import LabError
from fencepost.scenario.language.programs.feed import Feed
from fencepost.service.processes.commands import run_command, with_output
from fencepost.service.processes.process import Instance
from fencepost.service.recording.placeholders import fill
from fencepost.service.recording.records import ServiceRecord, lossy_text
from fencepost.service.running.deployment import Deployment

_TIMEOUT_S = 30.0
_RETRY_S = 0.2
_BODY_BYTES_MAX = 4096
_VARIABLE_MAX = 30_000  # Linux limits a variable to 128 KiB
_CANNOT_EXECUTE = (126, 127)
_RETRIABLE_STATUSES = (408, 425, 429)
_URL_CHARACTERS = "%/:=&?~+!$,;'@()*[]"


class _SubmitFailure(NamedTuple):
    error: LabError
    is_permanent: bool = False


class Feeder:
    """`failure` is the error of the latest submission, or None if that was acknowledged after `attempts` tries."""

    def __init__(self, feed: Feed, deployment: Deployment, has_faults: Callable[[], Awaitable[bool]]) -> None:
        self.failure: LabError | None = None
        self.attempts = 0
        self._has_succeeded = False
        self._feed = feed
        self._deployment = deployment
        self._has_faults = has_faults

    async def submit(self, record: ServiceRecord, placeholders: Mapping[str, object]) -> bool:
        """Return whether the service acknowledged an input. Raises LabError for an unexpected failure.

        The first input is repeated until the service is ready. It then counts as unacknowledged, because the service
        may have received it more than once.
        """
        for attempt in count(1):
            number, instance = self._instance()
            send = self._execute if self._feed.run else self._request
            failure = await send(number, record, placeholders)
            self.failure, self.attempts = failure.error if failure else None, attempt
            if failure is None:
                self._has_succeeded = True
                return attempt == 1
            if instance.state != "running" or await self._has_faults():
                break
            if self._has_succeeded or failure.is_permanent:
                raise failure.error
            await asyncio.sleep(_RETRY_S)
        return False

    def _instance(self) -> tuple[int, Instance]:
        """Choose a running instance, as a load balancer would."""
        instances = list(enumerate(self._deployment.instances, start=1))
        return next((entry for entry in instances if entry[1].state == "running"), instances[0])

    async def _execute(
        self, number: int, record: ServiceRecord, placeholders: Mapping[str, object]
    ) -> _SubmitFailure | None:
        assert self._feed.run is not None
        values = {**placeholders, "key": lossy_text(record.key), "value": lossy_text(record.value)}
        launch = self._deployment.surroundings.helper(self._feed.run, number, values)
        variables = {f"FENCEPOST_{name.upper().replace('-', '_')}": str(value) for name, value in values.items()}
        usable = {name: text for name, text in variables.items() if "\0" not in text and len(text) < _VARIABLE_MAX}
        launch = replace(launch, environment={**launch.environment, **usable})
        done = await run_command(launch, _TIMEOUT_S, data=record.value or b"")
        if done.status == 0:
            return None
        error = done.error("The feed command", "It must submit one input, and exit with 0 if that was accepted.")
        return _SubmitFailure(error, done.status in _CANNOT_EXECUTE)

    async def _request(
        self, number: int, record: ServiceRecord, placeholders: Mapping[str, object]
    ) -> _SubmitFailure | None:
        assert self._feed.url is not None
        *method, template = self._feed.url.split()
        values = {
            **placeholders,
            "key": quote(record.key or b"", safe=""),
            "value": quote(record.value or b"", safe=""),
        }
        url = fill(template, {**self._deployment.surroundings.values(number), **values})
        subject, remedy = f"The feed request to {shown(url, 300)}", "Check the URL, and the body in --template."
        try:
            status, body = await asyncio.to_thread(_send, next(iter(method), "POST"), url, record)
        except (ValueError, http.client.InvalidURL) as error:
            return _SubmitFailure(LabError(f"{subject} is not valid: {shown(str(error), 300)}.", remedy), True)
        except (OSError, http.client.HTTPException) as error:
            return _SubmitFailure(self._deployment.error(f"{subject} failed: {shown(str(error), 300)}.", remedy))
        if 200 <= status < 300:
            return None
        is_permanent = status < 500 and status not in _RETRIABLE_STATUSES
        body = self._deployment.surroundings.mask.in_text(body)
        return _SubmitFailure(LabError(with_output(f"{subject} got status {status}.", body), remedy), is_permanent)


def _send(method: str, url: str, record: ServiceRecord) -> tuple[int, str]:
    """Send a request without proxies or redirects, and return the status and the start of the response."""
    parts, body = urlsplit(url), record.value or b""
    is_json = body.lstrip()[:1] in (b"{", b"[")
    headers = {"content-type": b"application/json" if is_json else b"text/plain; charset=utf-8"}
    headers |= {name.lower(): value or b"" for name, value in record.headers}
    kind = http.client.HTTPSConnection if parts.scheme == "https" else http.client.HTTPConnection
    path = quote(parts._replace(scheme="", netloc="", fragment="").geturl() or "/", safe=_URL_CHARACTERS)
    with closing(kind(parts.hostname or "", parts.port, timeout=_TIMEOUT_S)) as connection:
        connection.request(method, path, None if method == "GET" else body, headers)
        with connection.getresponse() as response:
            return response.status, lossy_text(response.read(_BODY_BYTES_MAX))
