"""The routes below /api/clusters/NAME that read and change records, topics and groups.

Each request class describes its parameters, which are the query of a GET and the JSON body of a POST. `messages` takes
a `PageQuery`, and responds with a line of JSON for each step of its progress. Closing the connection cancels it.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Generator
from concurrent.futures import ThreadPoolExecutor
from http import HTTPStatus
from typing import Any

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import JSONResponse, Response, StreamingResponse
from starlette.routing import Route

from fencepost.analysis.views.encoding import encode_message
from fencepost.lab.errors import LabError
from fencepost.lab.home import naming_cluster
from fencepost.ui.console import groups, outcomes, records, sending, topics
from fencepost.ui.console.browsing import PageQuery, PageScan
from fencepost.ui.console.connection import ClusterConnection
from fencepost.ui.console.requests import ConsoleRequest

REQUESTS: tuple[tuple[str, str, type[ConsoleRequest]], ...] = (
    ("GET", "listing", groups.ClusterListing),
    ("GET", "schemas", topics.TopicSchemas),
    ("GET", "configs", topics.TopicConfigs),
    ("GET", "record", records.RecordContent),
    ("GET", "copies", records.RecordCopies),
    ("GET", "outcome", outcomes.ChangeOutcome),
    ("POST", "excerpts", records.RecordExcerpts),
    ("POST", "send", sending.SendRecord),
    ("POST", "create-topic", topics.CreateTopic),
    ("POST", "configure-topic", topics.ConfigureTopic),
    ("POST", "empty-topic", topics.EmptyTopic),
    ("POST", "delete-topic", topics.DeleteTopic),
    ("POST", "reset-group", groups.ResetGroup),
)
_PREFIX = "/api/clusters/{name}/"


def console_routes(cluster_of: Callable[[Request], str]) -> list[Route]:
    """`cluster_of` returns the cluster that a request names, or raises if the request may not access it."""

    def route(method: str, path: str, kind: type[ConsoleRequest]) -> Route:
        async def endpoint(request: Request) -> Response:
            name = cluster_of(request)
            if method == "GET":
                given = kind.model_validate(dict(request.query_params))
            else:
                given = kind.model_validate_json(await request.body())
            try:
                return Response(await run_in_threadpool(_respond, name, given), media_type="application/json")
            except outcomes.UnconfirmedChange as unconfirmed:
                return JSONResponse(unconfirmed.problem, HTTPStatus.GATEWAY_TIMEOUT)

        return Route(_PREFIX + path, endpoint, methods=[method])

    async def messages(request: Request) -> Response:
        reports = page_reports(cluster_of(request), PageQuery.model_validate_json(await request.body()))
        return StreamingResponse(_lines(reports), media_type="application/x-ndjson")

    return [Route(_PREFIX + "messages", messages, methods=["POST"]), *(route(*definition) for definition in REQUESTS)]


def _respond(name: str, request: ConsoleRequest) -> str:
    with naming_cluster(name), ClusterConnection(name) as cluster:
        return encode_message(request.respond(cluster))


def page_reports(name: str, query: PageQuery) -> Generator[dict[str, Any], None, None]:
    """Yield a page as it fills. The last report `is_done`, or has an `error`."""
    try:
        with naming_cluster(name), ClusterConnection(name) as cluster:
            scan = PageScan(cluster, query)
            for _ in scan.steps():
                yield scan.report(is_done=False)
            yield scan.report(is_done=True)
    except LabError as error:
        yield {"error": {"cause": error.cause, "remedy": error.remedy}}


async def _lines(reports: Generator[dict[str, Any], None, None]) -> AsyncIterator[str]:
    """The connection has an event loop of its own, so one other thread must both run and close it."""
    thread = ThreadPoolExecutor(1)
    try:
        while report := await asyncio.wrap_future(thread.submit(lambda: next(reports, None))):
            yield encode_message(report) + "\n"
    finally:
        thread.submit(reports.close)
        thread.shutdown(wait=False)
