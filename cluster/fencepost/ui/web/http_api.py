"""The HTTP API of `fencepost up --http`: one table of operations, from which routes and OpenAPI are derived.

A wait that times out and a check that does not pass respond with 409, so that a test that only looks at the status
cannot pass by mistake.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from pydantic import BaseModel, TypeAdapter, ValidationError
from starlette.requests import Request
from starlette.responses import HTMLResponse, JSONResponse, Response
from starlette.routing import Route

from fencepost import __version__
from fencepost.analysis.cluster.metrics.prometheus import CONTENT_TYPE
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.faults.parsing import duration_us
from fencepost.lab.supervisor.server import Supervisor
from fencepost.testing.expectations import expectations
from fencepost.ui.web import http_schema as schema

PREFIX = "/api/v1"


class ClusterApi:
    """The operations. Each method's name is its operation ID, and its docstring its summary."""

    def __init__(self, supervisor: Supervisor, bootstrap: str = "") -> None:
        self._execute = supervisor.execute
        self._bootstrap = bootstrap

    async def get_cluster(self) -> Any:
        """Get the bootstrap servers and the state of each node."""
        status = await self._execute("ps")
        return {**status, "bootstrap": self._bootstrap or status["bootstrap"]}

    async def list_partitions(self) -> Any:
        """List all partitions with their leaders, in-sync replicas and offsets."""
        return await self._execute("topic-describe")

    async def list_faults(self) -> Any:
        """List the active faults."""
        return await self._execute("faults")

    async def add_fault(self, body: schema.FaultRequest) -> Any:
        """Inject a fault, or perform an operator step."""
        written = body.model_dump(include={"verb", "targets", "options", "optional"})
        written |= {"clients": body.client_ids, "lasts": body.for_, "as_": body.as_ or None}
        return await self._execute("break", written=written)

    async def heal_all(self) -> Any:
        """Heal all faults."""
        return await self._execute("heal", what="all")

    async def get_fault(self, fault_id: str) -> Any:
        """Get one fault and its hit count, also after it has ended."""
        return await self._execute("fault", id=fault_id)

    async def heal_fault(self, fault_id: str) -> Any:
        """Heal one fault, unless it has ended."""
        return await self._execute("heal", what=fault_id, if_active=True)

    async def wait(self, body: schema.WaitRequest) -> Any:
        """Wait until a condition is true."""
        return await self._execute("wait", condition=body.condition, **self._scope(body.timeout))

    async def run_checks(self, body: schema.ChecksRequest) -> Any:
        """Evaluate checks on what the brokers have observed since the start or the last mark."""
        checks = [expectations([check], {})[0] if isinstance(check, str) else check for check in body.checks]
        return await self._execute("check", checks=checks, **self._scope(body.timeout))

    async def verify(self, body: schema.VerifyRequest) -> Any:
        """Wait until a group has finished this test's input, and check what it made of it."""
        return await self._execute("verify", goal=body.goal, **self._scope(body.timeout))

    async def report_processed(self, body: schema.ProcessedRequest) -> Any:
        """Report that the application has finished a record."""
        return await self._execute("processed", **body.model_dump())

    async def report_histories(self, body: schema.HistoriesRequest) -> Any:
        """Report the calls of producers and consumers, and their outcomes."""
        return await self._execute("histories", **body.model_dump())

    async def mark(self) -> Any:
        """Begin a new test: later checks ignore earlier records and faults."""
        return await self._execute("mark")

    async def list_unplanned_failovers(self) -> Any:
        """Describe the failovers since the last mark that no fault caused."""
        return await self._execute("failovers")

    async def list_short_faults(self) -> Any:
        """Describe the faults since the last mark that are shorter than stated if the test ends now."""
        return await self._execute("short-faults")

    async def list_undecided_counts(self) -> Any:
        """Describe the checked counts that a waiting send could still change if the test ends now."""
        return await self._execute("undecided-counts")

    async def get_report(self) -> Any:
        """Get the HTML report."""
        return await self._execute("report")

    async def get_metrics(self, node: str | None) -> Any:
        """Get the metrics in Prometheus's text format."""
        return await self._execute("metrics", node=node)

    def _scope(self, timeout: str) -> dict[str, Any]:
        return {"timeout_s": duration_us(timeout, "timeout") / US_PER_SECOND}


@dataclass(frozen=True, slots=True)
class _ApiOperation:
    method: str
    path: str
    handler: Callable[..., Awaitable[Any]]
    response: Any
    """The type of the response's body; `str` is HTML."""
    request: type[BaseModel] | None = None
    has_passed: Callable[[Any], bool] | None = None


def _is_as_expected(result: Any) -> bool:
    return bool(result["verdict"] == "as-expected")


_OPERATIONS = (
    _ApiOperation("GET", "/cluster", ClusterApi.get_cluster, schema.ClusterStatus),
    _ApiOperation("GET", "/partitions", ClusterApi.list_partitions, list[schema.Partition]),
    _ApiOperation("GET", "/faults", ClusterApi.list_faults, list[schema.Fault]),
    _ApiOperation("POST", "/faults", ClusterApi.add_fault, schema.Fault, schema.FaultRequest),
    _ApiOperation("DELETE", "/faults", ClusterApi.heal_all, list[schema.Fault]),
    _ApiOperation("GET", "/faults/{fault_id}", ClusterApi.get_fault, schema.Fault),
    _ApiOperation("DELETE", "/faults/{fault_id}", ClusterApi.heal_fault, list[schema.Fault]),
    _ApiOperation("POST", "/wait", ClusterApi.wait, schema.WaitResult, schema.WaitRequest, lambda row: row["is_true"]),
    _ApiOperation("POST", "/checks", ClusterApi.run_checks, schema.ChecksResult, schema.ChecksRequest, _is_as_expected),
    _ApiOperation("POST", "/verify", ClusterApi.verify, schema.ChecksResult, schema.VerifyRequest, _is_as_expected),
    _ApiOperation("POST", "/processed", ClusterApi.report_processed, dict[str, Any], schema.ProcessedRequest),
    _ApiOperation("POST", "/histories", ClusterApi.report_histories, dict[str, Any], schema.HistoriesRequest),
    _ApiOperation("POST", "/mark", ClusterApi.mark, dict[str, Any]),
    _ApiOperation("GET", "/short-faults", ClusterApi.list_short_faults, list[str]),
    _ApiOperation("GET", "/undecided-counts", ClusterApi.list_undecided_counts, list[str]),
    _ApiOperation("GET", "/unplanned-failovers", ClusterApi.list_unplanned_failovers, list[str]),
    _ApiOperation("GET", "/report", ClusterApi.get_report, str),
)


def api_routes(api: ClusterApi) -> list[Route]:
    """Return the routes of the API, its OpenAPI document and the metrics."""

    async def document(_request: Request) -> Response:
        return JSONResponse(openapi())

    async def metrics(request: Request) -> Response:
        try:
            return Response(await api.get_metrics(request.query_params.get("node")), media_type=CONTENT_TYPE)
        except LookupError as error:  # the scrape of a node that is down fails, so that `up == 0` alerts fire
            return Response(f"{error}\n", 503, media_type="text/plain")

    async def not_found(request: Request) -> Response:
        # Also keeps Starlette from redirecting `DELETE /faults/`, with an empty ID, to the route that heals all.
        cause = f"There is no operation {request.method} {request.scope['path']}."
        return JSONResponse({"cause": cause, "remedy": "/openapi.json lists the operations."}, 404)

    return [
        Route("/metrics", metrics),
        Route("/openapi.json", document),
        *(_route(api, operation) for operation in _OPERATIONS),
        Route(PREFIX + "/{rest:path}", not_found, methods=["GET", "POST", "PUT", "DELETE"]),
    ]


def _route(api: ClusterApi, operation: _ApiOperation) -> Route:
    response = TypeAdapter(operation.response)

    async def endpoint(request: Request) -> Response:
        try:
            body = [] if operation.request is None else [await _body(request, operation.request)]
            result = await operation.handler(api, *body, **request.path_params)
        except LabError as error:
            status = 400 if error.exit_code == USAGE else 422
            return JSONResponse({"cause": error.cause, "remedy": error.remedy}, status)
        if operation.response is str:  # a download: the server's content security policy would block its scripts
            return HTMLResponse(result, headers={"Content-Disposition": 'attachment; filename="report.html"'})
        status = 200 if operation.has_passed is None or operation.has_passed(result) else 409
        content = response.dump_json(response.validate_python(result)) + b"\n"
        return Response(content, status, media_type="application/json")

    return Route(PREFIX + operation.path, endpoint, methods=[operation.method])


async def _body(request: Request, model: type[BaseModel]) -> BaseModel:
    keys = ", ".join(field.alias or name for name, field in model.model_fields.items())
    remedy = f"Send a JSON object in UTF-8. Its keys are: {keys}."
    content = await request.body()
    try:
        return model.model_validate_json(content.removeprefix(b"\xef\xbb\xbf"))
    except ValidationError as error:
        problems = (": ".join([*map(str, problem["loc"][:1]), problem["msg"]]) for problem in error.errors())
        raise LabError(f"{'; '.join(problems)}.", remedy, USAGE) from None


def openapi() -> dict[str, Any]:
    """Return the OpenAPI document."""
    types: list[Any] = [
        schema.Error,
        *(kind for operation in _OPERATIONS for kind in (operation.request, operation.response)),
    ]
    schemas, definitions = TypeAdapter.json_schemas(
        [(kind, "validation", TypeAdapter(kind)) for kind in dict.fromkeys(types)],
        ref_template="#/components/schemas/{model}",
    )

    def body(kind: Any, description: str) -> dict[str, Any]:
        media = "text/html" if kind is str else "application/json"
        return {"description": description, "content": {media: {"schema": schemas[kind, "validation"]}}}

    paths: dict[str, dict[str, Any]] = {}
    for definition in _OPERATIONS:
        responses = {
            "200": body(definition.response, "Success."),
            "400": body(schema.Error, "The request is invalid."),
            "403": {"description": "The token is missing or wrong."},
            "422": body(schema.Error, "The cluster cannot do this in its current state."),
        }
        entry: dict[str, Any] = {"operationId": definition.handler.__name__, "summary": definition.handler.__doc__}
        if definition.has_passed is not None:
            responses["409"] = body(definition.response, "It timed out, was violated, or is inconclusive.")
        if definition.request is not None:
            entry["requestBody"] = {"required": True, **body(definition.request, definition.request.__doc__ or "")}
        if "{fault_id}" in definition.path:
            entry["parameters"] = [{"name": "fault_id", "in": "path", "required": True, "schema": {"type": "string"}}]
        paths.setdefault(PREFIX + definition.path, {})[definition.method.lower()] = entry | {"responses": responses}
    return {
        "openapi": "3.1.0",
        "info": {"title": "Fencepost", "version": __version__},
        "security": [{"token": []}],
        "paths": paths,
        "components": {
            "schemas": definitions["$defs"],
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
        },
    }
