"""The routes of the web UI. `guard` protects them, and `sources` describes the parameters that name a run.

GET  /                             the UI
GET  /api/library                  the course, scenarios, saved runs, running clusters and faults
POST /api/progress                 see `progress_route`
GET  /api/watch?SOURCE             the messages of a source as server-sent events, numbered for Last-Event-ID
GET  /api/scenario?SOURCE          a changed run, or a cluster's faults, as a scenario file
POST /api/html                     {"name": ..., "text": ..., "queries": [SOURCE]}: the parts of result/download.js
POST /api/jobs, /api/sessions      see `job_routes`
POST /api/clusters                 starts the default cluster
GET  /api/clusters/NAME/samples    its sample clients
POST /api/clusters/NAME/samples    {"action": "start", "change" or "stop", "topic": ..., "acks": ...}
POST /api/clusters/NAME/break      {"verb": ..., "targets": ..., "options": {...}, "for": "10s"}
POST /api/clusters/NAME/heal       {"id": "f1"}; without an ID, all faults
GET  /api/clusters/NAME/sequence   ?follow=election: a diagram of the Sequence view
     /api/clusters/NAME/...        the Messages view: see `console.routes`
"""

from __future__ import annotations

import asyncio
import json
import re
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import asdict
from mimetypes import guess_type
from typing import Any, Literal
from urllib.parse import quote

from pydantic import BaseModel, Field, ValidationError
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import HTMLResponse, JSONResponse, PlainTextResponse, Response, StreamingResponse
from starlette.routing import BaseRoute, Mount, Route
from starlette.staticfiles import StaticFiles
from starlette.types import ASGIApp

from fencepost.analysis.report.player import ASSETS, pack, report_page
from fencepost.course.lookup.index import course_index
from fencepost.course.lookup.search import for_browser
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.faults.parsing import fault_request
from fencepost.lab.supervisor.client import send_command
from fencepost.lab.supervisor.samples import change_samples, list_samples, start_samples, stop_samples
from fencepost.scenario import Document, ScenarioError
from fencepost.scenario.saving.document import read_experiment
from fencepost.scenario.saving.outcome import not_simulated
from fencepost.ui.browser.downloads import NPM_PACKAGES, npm_files
from fencepost.ui.console.routes import console_routes
from fencepost.ui.live.sequences import LiveSequences
from fencepost.ui.runs.library import faults, library
from fencepost.ui.runs.plans import changed_document
from fencepost.ui.runs.sources import Source, parse_source, read_source
from fencepost.ui.web.cluster_start import start_default_cluster
from fencepost.ui.web.guard import Guard
from fencepost.ui.web.job_routes import job_routes
from fencepost.ui.web.page import RELEASE_ASSETS, served_page
from fencepost.ui.web.progress_route import save_progress
from fencepost.ui.web.streams import Streams
from fencepost.ui.workers.worker import problem_of

_TOPIC = r"^[A-Za-z0-9._-]{1,249}$"


class _OtherCluster(Exception):
    """A request names a cluster that this server's token is not for."""


class _FaultBody(BaseModel):
    verb: str = ""
    targets: Any = ""
    options: dict[str, Any] | None = None
    clients: list[str] = []
    lasts: Any = Field(None, alias="for")


class _Heal(BaseModel):
    id: str | None = None


class _SampleRequest(BaseModel, extra="forbid"):
    action: Literal["start", "change", "stop"]
    topic: str | None = Field(None, pattern=_TOPIC)
    acks: str | None = None


class _Download(BaseModel):
    name: str
    text: str
    queries: list[str]


def make_app(
    port: int, token: str, *, routes: Sequence[BaseRoute] = (), cluster: str = "", any_host: bool = False
) -> ASGIApp:
    """Return the application for one port. `routes` are served too, behind the same guard.

    The server of a `cluster` gives no access to other clusters.
    """
    streams = Streams()

    @asynccontextmanager
    async def lifespan(_app: Starlette) -> AsyncIterator[None]:
        if not cluster:
            streams.workers.keep_one_ready()
        yield
        await streams.close()

    app = Starlette(
        routes=[
            *routes,
            Route("/", lambda _: HTMLResponse(served_page())),
            Route("/api/library", _library),
            Route("/api/progress", save_progress, methods=["POST"]),
            Route("/api/watch", _watch),
            Route("/api/scenario", _scenario),
            Route("/api/html", _html, methods=["POST"]),
            *job_routes(streams.workers, allows_code=not cluster),
            Route("/api/clusters", _start_cluster, methods=["POST"]),
            Route("/api/clusters/{name}/samples", _list_samples),
            Route("/api/clusters/{name}/samples", _change_samples, methods=["POST"]),
            Route("/api/clusters/{name}/break", _break, methods=["POST"]),
            Route("/api/clusters/{name}/heal", _heal, methods=["POST"]),
            Route("/api/clusters/{name}/sequence", _sequence),
            *console_routes(_cluster),
            Route("/vendor/{name}/{file:path}", _vendor),
            Mount(f"/{RELEASE_ASSETS}", StaticFiles(directory=ASSETS)),
            Mount("/static", StaticFiles(directory=ASSETS)),
        ],
        exception_handlers={
            LabError: _rejected,
            ScenarioError: _rejected,
            ValidationError: _rejected,
            _OtherCluster: _forbidden,
        },
        lifespan=lifespan,
    )
    app.state.streams, app.state.cluster = streams, cluster
    app.state.sequences = LiveSequences()
    return Guard(app, port, token, any_host=any_host)


def _streams(request: Request) -> Streams:
    streams: Streams = request.app.state.streams
    return streams


def _permitted(request: Request, name: str) -> str:
    """Return a cluster's name if this server may access it."""
    if request.app.state.cluster not in ("", name):
        raise _OtherCluster
    return name


def _cluster(request: Request) -> str:
    return _permitted(request, request.path_params["name"])


def _source(request: Request) -> Source:
    source = read_source(request.query_params.multi_items())
    if source.cluster:
        _permitted(request, source.cluster)
    return source


def _library(request: Request) -> Response:
    if request.query_params.get("only") == "faults":
        return JSONResponse({"faults": faults()})
    if request.query_params.get("only") == "search":
        return JSONResponse({"search": for_browser(course_index())})
    return JSONResponse(library(request.app.state.cluster))


def _vendor(request: Request) -> Response:
    name, file = request.path_params["name"], request.path_params["file"]
    if name not in NPM_PACKAGES or file not in NPM_PACKAGES[name].files:
        return PlainTextResponse("Not Found", 404)
    return Response(npm_files(name)[file], media_type=guess_type(file)[0])


async def _watch(request: Request) -> Response:
    source = _source(request)
    recording = _streams(request).open(source)
    # A cluster's recording may have been replaced, and its messages renumbered, so Last-Event-ID is ignored.
    # Its outdated messages have the ID `past`.
    after = "" if source.cluster else request.headers.get("last-event-id", "")

    async def events() -> AsyncIterator[str]:
        present = recording.newest if source.cluster else 0
        async for number, text in recording.follow(int(after) if re.fullmatch(r"[0-9]{1,18}", after) else -1):
            yield f"id: {'past' if number < present else number}\ndata: {text}\n\n"

    return StreamingResponse(events(), media_type="text/event-stream", headers={"Cache-Control": "no-store"})


async def _scenario(request: Request) -> Response:
    source, streams = _source(request), _streams(request)
    if source.cluster:
        experiment = await asyncio.to_thread(read_experiment, source.cluster, "by-hand")
        document = experiment.document
        try:
            text = await _checked_text(streams, experiment=asdict(experiment))
        except LabError as error:
            text = not_simulated(experiment, error.cause).text
    else:
        document = await asyncio.to_thread(changed_document, source)
        text = await _checked_text(streams, document=document)
    return PlainTextResponse(text, headers=_attachment(f"{document['name']}.yaml"))


async def _checked_text(streams: Streams, **arguments: Document) -> str:
    """Run a scenario, and return it as a file that expects the outcome. Raises LabError."""
    messages: list[str] = []
    await streams.workers.run_job("save", arguments, messages.append)
    return str(json.loads(messages[-1])["end"])


async def _html(request: Request) -> Response:
    wanted = _Download.model_validate_json(await request.body())
    packed = []
    for source in map(parse_source, wanted.queries):
        if source.cluster or source.grade:
            raise LabError("Only a finished run can be downloaded.", "Save it as a scenario instead.", USAGE)
        messages = [text async for _, text in _streams(request).open(source).follow()]
        if problem := json.loads(messages[-1]).get("error"):
            raise LabError(problem["cause"], problem["remedy"])
        packed.append(await asyncio.to_thread(pack, messages))
    page = await asyncio.to_thread(report_page, wanted.name, wanted.text, {})
    return JSONResponse({"page": page, "packed": packed})


def _attachment(name: str) -> dict[str, str]:
    return {"Content-Disposition": f'attachment; filename="{quote(name, safe="")}"'}


def _start_cluster(request: Request) -> Response:
    if request.app.state.cluster:
        raise _OtherCluster
    return JSONResponse({"name": start_default_cluster()})


def _sequence(request: Request) -> Response:
    sequences: LiveSequences = request.app.state.sequences
    return JSONResponse(sequences.diagram(_cluster(request), request.query_params.get("follow", "")))


def _list_samples(request: Request) -> Response:
    return JSONResponse({"samples": list_samples(_cluster(request))})


async def _change_samples(request: Request) -> Response:
    given, name = _SampleRequest.model_validate_json(await request.body()), _cluster(request)
    actions = {
        "start": lambda: start_samples(name, topic=given.topic, acks=given.acks),
        "change": lambda: change_samples(name, acks=given.acks),
        "stop": lambda: stop_samples(name),
    }
    return JSONResponse({"samples": await asyncio.to_thread(actions[given.action])})


async def _break(request: Request) -> Response:
    given = _FaultBody.model_validate_json(await request.body())
    fault = fault_request(given.verb, given.targets, given.options or {}, clients=given.clients, lasts=given.lasts)
    return JSONResponse(await asyncio.to_thread(send_command, _cluster(request), "break", fault=fault))


async def _heal(request: Request) -> Response:
    given = _Heal.model_validate_json(await request.body())
    return JSONResponse(await asyncio.to_thread(send_command, _cluster(request), "heal", what=given.id or "all"))


async def _rejected(_request: Request, error: Exception) -> Response:
    assert isinstance(error, LabError | ScenarioError | ValidationError)
    return JSONResponse(problem_of(error), 400)


async def _forbidden(_request: Request, _error: Exception) -> Response:
    remedy = "Use that cluster's own URL and token, or `fencepost ui`."
    return JSONResponse({"cause": "This token is for another cluster.", "remedy": remedy}, 403)
