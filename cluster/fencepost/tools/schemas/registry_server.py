"""Serves a schema store with Confluent's REST API. Contexts and modes other than READWRITE are not supported."""

from __future__ import annotations

import json
import socket
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from typing import Any
from urllib.parse import unquote

import uvicorn
from pydantic import BaseModel, Field, ValidationError
from starlette.applications import Starlette
from starlette.datastructures import QueryParams
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route
from starlette.types import ASGIApp, Receive, Scope, Send

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.lab.schemas.protobuf_format import ProtobufFile, is_serialized
from fencepost.runtime.live.port_conflicts import create_server
from fencepost.tools.schemas.registry_store import KINDS, Reference, RegistryError, SchemaStore, StoredSchema, Version

OnChange = Callable[[dict[str, Any]], None]
"""Saves the result of the store's `to_json` after a request has changed it. May raise OSError."""

_CONTENT_TYPE = "application/vnd.schemaregistry.v1+json"
_BODY_BYTES_MAX = 16 << 20


@contextmanager
def serve_registry(store: SchemaStore, host: str, port: int, on_change: OnChange | None = None) -> Iterator[str]:
    """Serve the store from a background thread, and yield its URL. Raises OSError if the port cannot be bound."""
    with create_server(host, port) as listener:
        # Inherited by connections. Without it, each body waits 40 ms for the headers to be acknowledged.
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        url = f"http://{host_and_port(host, listener.getsockname()[1])}"
        config = uvicorn.Config(
            make_app(store, on_change), loop="asyncio", lifespan="off", log_config=None, timeout_graceful_shutdown=2
        )
        server = uvicorn.Server(config)
        thread = threading.Thread(target=server.run, args=([listener],), name="schema-registry", daemon=True)
        thread.start()
        try:
            yield url
        finally:
            server.should_exit = True
            thread.join()


def make_app(store: SchemaStore, on_change: OnChange | None = None) -> ASGIApp:
    """Return the application. Handlers run on the event loop, so the store needs no lock."""
    saved = store.to_json()

    def save_changes(save: OnChange) -> None:
        nonlocal saved
        current = store.to_json()
        if current == saved:  # serializers register their schemas again at each start
            return
        try:
            save(current)
        except OSError as error:
            store.restore(saved)  # an ID that was not saved would be assigned again after a restart
            raise RegistryError(50001, f"Error in the backend data store: {error.strerror}") from error
        saved = current

    def route(method: str, path: str, handler: Callable[[_RegistryRequest], Any]) -> Route:
        async def endpoint(request: Request) -> Response:
            names = {name: unquote(str(value)) for name, value in request.path_params.items()}
            call = _RegistryRequest(store, names, request.query_params, await _read_body(request))
            content = handler(call)
            may_change = method not in ("GET", "POST") or handler is _register
            if on_change is not None and may_change:
                save_changes(on_change)
            return _response(200, content)

        return Route(path, endpoint, methods=[method])

    handlers = dict.fromkeys((RegistryError, HTTPException, ValidationError), _error_response)
    app = Starlette(routes=[route(*definition) for definition in _ROUTES], exception_handlers=handlers)

    async def route_by_raw_path(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "http":  # subjects of Protobuf imports contain %2F
            scope["path"] = scope["raw_path"].decode().partition("?")[0].rstrip("/") or "/"
        await app(scope, receive, send)

    return route_by_raw_path


async def _read_body(request: Request) -> bytes:
    body = bytearray()
    async for chunk in request.stream():
        body += chunk
        if len(body) > _BODY_BYTES_MAX:
            raise HTTPException(413)
    return bytes(body).removeprefix(b"\xef\xbb\xbf")


def _response(status: int, content: Any) -> Response:
    return Response(content if isinstance(content, str) else json.dumps(content), status, media_type=_CONTENT_TYPE)


async def _error_response(_: Request, error: Exception) -> Response:
    if isinstance(error, HTTPException):
        code, message = error.status_code, f"HTTP {error.status_code} {error.detail}"
    elif isinstance(error, ValidationError):
        first = error.errors()[0]
        code, message = 42201, f"Invalid request: {'.'.join(map(str, first['loc'])) or 'body'}: {first['msg']}"
    else:
        assert isinstance(error, RegistryError)
        code, message = error.code, error.message
    return _response(code if code < 1000 else code // 100, {"error_code": code, "message": message})


class _SchemaMetadata(BaseModel, extra="allow"):
    properties: dict[str, Any] | None = None


class _SchemaBody(BaseModel):
    text: str = Field(alias="schema")
    kind: str | None = Field(None, alias="schemaType")
    references: list[Reference] | None = None
    metadata: _SchemaMetadata | None = None
    rule_set: dict[str, Any] | None = Field(None, alias="ruleSet")


class _ConfigBody(BaseModel, extra="allow"):
    compatibility: str | None = None
    level_as_read: str | None = Field(None, alias="compatibilityLevel", exclude=True)
    """The name that the level has in a response. A client that edits a config it has read can send both."""
    normalize: bool | None = None


@dataclass(frozen=True, slots=True)
class _RegistryRequest:
    """One request, with accessors for its parameters."""

    store: SchemaStore
    path: Mapping[str, str]
    query: QueryParams
    body: bytes

    @property
    def subject(self) -> str:
        return self.path["subject"]

    def flag(self, name: str) -> bool:
        return self.query.get(name, "").lower() == "true"

    @property
    def subject_prefix(self) -> str:
        return self.query.get("subjectPrefix", "").removeprefix(":*:")  # the wildcard for all contexts

    def page(self, items: list[Any], *, limit_min: int = 0) -> list[Any]:
        """Return the requested page. A limit below `limit_min` means no limit."""
        try:
            offset, limit = int(self.query.get("offset", 0)), int(self.query.get("limit", -1))
        except ValueError as error:
            raise RegistryError(400, "offset and limit must be integers") from error
        return items[offset:] if limit < limit_min else items[offset : offset + limit]

    def submitted(self) -> StoredSchema:
        body = _SchemaBody.model_validate_json(self.body)
        metadata = None if body.metadata is None else body.metadata.model_dump()
        schema = StoredSchema(
            body.kind or "AVRO",
            body.text,
            tuple(body.references or ()),
            _without_empty(metadata),
            _without_empty(body.rule_set),
        )
        return self.store.validated(schema, normalize=self.flag("normalize") or self.store.normalizes(self.subject))

    def show_schema(self, schema: StoredSchema, *, serialized: bool = False) -> dict[str, Any]:
        text, serialized = schema.text, serialized or self.query.get("format") == "serialized"
        if schema.kind == "PROTOBUF" and serialized != is_serialized(text):
            file = ProtobufFile(text, self.store.source(schema).imports)
            text = file.descriptor() if serialized else file.canonical_text()
        optional = {
            "schemaType": schema.kind != "AVRO" and schema.kind,
            "references": [asdict(reference) for reference in schema.references],
            "metadata": schema.metadata,
            "ruleSet": schema.rule_set,
        }
        return {"guid": schema.guid, **{name: value for name, value in optional.items() if value}, "schema": text}

    def show_version(
        self, version: Version, submitted: StoredSchema | None = None, subject: str = ""
    ) -> dict[str, Any]:
        # Confluent's Python client caches the schema in a response, and can only read the form that it submitted.
        serialized = submitted is not None and submitted.kind == "PROTOBUF" and is_serialized(submitted.text)
        schema = self.show_schema(self.store.schema(version.schema_id), serialized=serialized)
        return {"subject": subject or self.subject, "version": version.number, "id": version.schema_id, **schema}


def _without_empty(value: Any) -> Any:
    """Drop empty members, which clients add or omit when they send back what they received."""
    if isinstance(value, dict):
        return {name: _without_empty(child) for name, child in value.items() if child not in (None, [], {})}
    return [_without_empty(element) for element in value] if isinstance(value, list) else value


def _subjects(call: _RegistryRequest) -> Any:
    only_deleted = call.flag("deletedOnly")
    hidden = call.store.subjects() if only_deleted else []
    subjects = call.store.subjects(deleted=only_deleted or call.flag("deleted"))
    prefix = call.subject_prefix
    return call.page([subject for subject in subjects if subject.startswith(prefix) and subject not in hidden])


def _schemas(call: _RegistryRequest) -> Any:
    deleted = call.flag("deleted")
    listed: list[tuple[str, Version]] = []
    for subject in call.store.subjects(deleted=deleted):
        if subject.startswith(call.subject_prefix):
            history = call.store.history(subject, deleted=deleted)
            listed += [(subject, version) for version in (history[-1:] if call.flag("latestOnly") else history)]
    return [call.show_version(version, subject=subject) for subject, version in call.page(listed, limit_min=1)]


def _versions(call: _RegistryRequest) -> Any:
    only_deleted = call.flag("deletedOnly")
    versions = call.store.history(call.subject, deleted=only_deleted or call.flag("deleted"))
    return call.page([version.number for version in versions if version.is_deleted or not only_deleted])


def _version(call: _RegistryRequest) -> Any:
    return call.show_version(call.store.version(call.subject, call.path["version"], deleted=call.flag("deleted")))


def _latest_with_metadata(call: _RegistryRequest) -> Any:
    wanted = list(zip(call.query.getlist("key"), call.query.getlist("value"), strict=False))
    for version in reversed(call.store.history(call.subject, deleted=call.flag("deleted"))):
        properties = (call.store.schema(version.schema_id).metadata or {}).get("properties", {})
        if all(key in properties and str(properties[key]) == value for key, value in wanted):
            return call.show_version(version)
    raise RegistryError(40403, "Schema not found")


def _register(call: _RegistryRequest) -> Any:
    schema = call.submitted()
    return call.show_version(call.store.register(call.subject, schema), schema)


def _find(call: _RegistryRequest) -> Any:
    schema = call.submitted()
    return call.show_version(call.store.find(call.subject, schema, deleted=call.flag("deleted")), schema)


def _by_id(call: _RegistryRequest) -> Any:
    return call.show_schema(call.store.schema(int(call.path["id"])))


def _uses(call: _RegistryRequest) -> list[dict[str, Any]]:
    uses = call.store.uses(int(call.path["id"]), deleted=call.flag("deleted"))
    return [{"subject": subject, "version": version} for subject, version in uses]


def _referenced_by(call: _RegistryRequest) -> Any:
    version = call.store.version(call.subject, call.path["version"], deleted=True)
    return call.page(call.store.referring(call.subject, version.number))


def _delete(call: _RegistryRequest) -> Any:
    if "version" in call.path:
        return call.store.delete_version(call.subject, call.path["version"], permanent=call.flag("permanent"))
    return call.store.delete_subject(call.subject, permanent=call.flag("permanent"))


def _compatible(call: _RegistryRequest) -> Any:
    number = call.path.get("version")
    if number in ("latest", "-1") and call.subject not in call.store.subjects():
        number = None  # the first version of a subject is always compatible
    problems = call.store.problems(call.subject, call.submitted(), number)
    return {"is_compatible": not problems, **({"messages": problems} if call.flag("verbose") else {})}


def _config(call: _RegistryRequest) -> Any:
    subject = call.path.get("subject")
    if call.store.level(subject) is None and not call.flag("defaultToGlobal"):
        raise RegistryError(40408, f"Subject '{subject}' does not have subject-level compatibility configured")
    return _effective_config(call.store, subject)


def _effective_config(store: SchemaStore, subject: str | None) -> dict[str, Any]:
    level = store.level(subject) or store.level(None)
    return {"compatibilityLevel": level, **({"normalize": True} if store.normalizes(subject) else {})}


def _set_config(call: _RegistryRequest) -> Any:
    body, subject = _ConfigBody.model_validate_json(call.body), call.path.get("subject")
    if body.compatibility is None:
        body.compatibility = body.level_as_read
    unsupported = [name for name, value in (body.model_extra or {}).items() if value]
    if unsupported or (body.compatibility, body.normalize) == (None, None):
        raise RegistryError(42203, f"Only compatibility and normalize can be set, not {unsupported or 'nothing'}")
    if body.compatibility is not None:
        body.compatibility = body.compatibility.upper()
        call.store.set_level(subject, body.compatibility)
    if body.normalize is not None:
        call.store.set_normalize(subject, body.normalize)
    return body.model_dump(exclude_none=True)


def _reset_config(call: _RegistryRequest) -> Any:
    before = _effective_config(call.store, call.path.get("subject"))
    call.store.reset_config(call.path.get("subject"))
    return before


_ROUTES: tuple[tuple[str, str, Callable[[_RegistryRequest], Any]], ...] = (
    ("GET", "/", lambda _: {}),
    ("GET", "/contexts", lambda _: ["."]),
    ("GET", "/subjects", _subjects),
    ("POST", "/subjects/{subject}", _find),
    ("DELETE", "/subjects/{subject}", _delete),
    ("GET", "/subjects/{subject}/metadata", _latest_with_metadata),
    ("GET", "/subjects/{subject}/versions", _versions),
    ("POST", "/subjects/{subject}/versions", _register),
    ("GET", "/subjects/{subject}/versions/{version}", _version),
    ("DELETE", "/subjects/{subject}/versions/{version}", _delete),
    ("GET", "/subjects/{subject}/versions/{version}/schema", lambda call: _version(call)["schema"]),
    ("GET", "/subjects/{subject}/versions/{version}/referencedby", _referenced_by),
    ("GET", "/schemas", _schemas),
    ("GET", "/schemas/types", lambda _: sorted(KINDS)),
    ("GET", "/schemas/guids/{guid}", lambda call: call.show_schema(call.store.by_guid(call.path["guid"]))),
    ("GET", "/schemas/ids/{id:int}", _by_id),
    ("GET", "/schemas/ids/{id:int}/schema", lambda call: _by_id(call)["schema"]),
    ("GET", "/schemas/ids/{id:int}/subjects", lambda call: call.page(sorted({use["subject"] for use in _uses(call)}))),
    ("GET", "/schemas/ids/{id:int}/versions", lambda call: call.page(_uses(call))),
    ("POST", "/compatibility/subjects/{subject}/versions", _compatible),
    ("POST", "/compatibility/subjects/{subject}/versions/{version}", _compatible),
    ("GET", "/config", _config),
    ("PUT", "/config", _set_config),
    ("DELETE", "/config", _reset_config),
    ("GET", "/config/{subject}", _config),
    ("PUT", "/config/{subject}", _set_config),
    ("DELETE", "/config/{subject}", _reset_config),
    ("GET", "/mode", lambda _: {"mode": "READWRITE"}),
    ("GET", "/mode/{subject}", lambda _: {"mode": "READWRITE"}),
)
