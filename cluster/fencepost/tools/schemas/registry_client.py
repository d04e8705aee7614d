"""A client for the parts of Confluent's schema registry REST API that the console tools use."""

from __future__ import annotations

import base64
import json
import urllib.error
import urllib.parse
import urllib.request
from typing import Any
from uuid import UUID

from fencepost.lab.http_proxy import open_url
from fencepost.lab.schemas.schema_tree import References, SchemaTree
from fencepost.tools.errors import failure, usage

TIMEOUT_S = 10.0
_CONTENT = "application/vnd.schemaregistry.v1+json"


class SchemaRegistry:
    """A registry client. The URL may contain a user name and password."""

    def __init__(self, url: str) -> None:
        """Raises LabError (usage) for an invalid URL."""
        parts = urllib.parse.urlsplit(url)
        if parts.scheme not in ("http", "https") or not parts.hostname:
            raise usage(f"{url!r} is not a schema registry URL.", "Write http://host:port.")
        host = parts.netloc.rpartition("@")[2]
        self._base = f"{parts.scheme}://{host}{parts.path.rstrip('/')}"
        self._headers = {"Accept": _CONTENT, "Content-Type": _CONTENT}
        if parts.username:
            secret = f"{urllib.parse.unquote(parts.username)}:{urllib.parse.unquote(parts.password or '')}"
            self._headers["Authorization"] = f"Basic {base64.b64encode(secret.encode()).decode()}"

    def register(self, subject: str, kind: str, tree: SchemaTree) -> int:
        """Register a schema (AVRO, JSON, PROTOBUF) under a subject; return its id. Raises LabError.

        Its references are registered first, each under its own name, as Confluent's serializers do.
        """

        def register_reference(name: str, text: str, references: References) -> int:
            self._post(name, kind, text, references)
            path = f"/subjects/{urllib.parse.quote(name, safe='')}"
            return int(self._call("POST", path, _schema(kind, text, references))["version"])

        return self._post(subject, kind, tree.text, tree.register_references(register_reference))

    def _post(self, subject: str, kind: str, text: str, references: References) -> int:
        path = f"/subjects/{urllib.parse.quote(subject, safe='')}/versions"
        return int(self._call("POST", path, _schema(kind, text, references))["id"])

    def find(self, schema_id: int, kind: str) -> tuple[str, dict[str, str]]:
        """Return a schema's text and its references by name, in dependency order.

        Raises LabError if the schema does not exist or has another type.
        """
        actual_format, text, imports = self.lookup(schema_id)
        if actual_format != kind:
            raise failure(
                f"The schema {schema_id} is {actual_format}, not {kind}.",
                "Choose --key-format or --value-format to match.",
            )
        return text, imports

    def lookup(self, schema_id: int | UUID) -> tuple[str, str, dict[str, str]]:
        """Return a schema's type, followed by what `find` returns. Raises LabError."""
        collection = "guids" if isinstance(schema_id, UUID) else "ids"
        response = self._call("GET", f"/schemas/{collection}/{schema_id}", None)
        return response.get("schemaType", "AVRO"), str(response["schema"]), self._imports(response)

    def subjects(self) -> list[str]:
        """Return the names of all subjects. Raises LabError."""
        return list(self._call("GET", "/subjects", None))

    def latest(self, subject: str) -> tuple[int, int] | None:
        """Return the number and the schema ID of a subject's newest version, if it has one. Raises LabError."""
        if subject not in self.subjects():
            return None
        response = self._call("GET", f"/subjects/{urllib.parse.quote(subject, safe='')}/versions/latest", None)
        return int(response["version"]), int(response["id"])

    def _imports(self, response: Any) -> dict[str, str]:
        imports: dict[str, str] = {}
        for reference in response.get("references") or ():
            subject = urllib.parse.quote(reference["subject"], safe="")
            imported = self._call("GET", f"/subjects/{subject}/versions/{reference['version']}?deleted=true", None)
            imports |= {**self._imports(imported), reference["name"]: str(imported["schema"])}
        return imports

    def _call(self, method: str, path: str, body: Any) -> Any:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self._base + path, data, self._headers, method=method)
        try:
            with open_url(request, TIMEOUT_S) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise failure(
                f"The schema registry rejected {method} {path}: {_reason(error)}",
                "Check the schema and the subject's config.",
            ) from error
        except (OSError, ValueError) as error:
            raise failure(f"No response from a schema registry at {self._base}: {error}", "Check the URL.") from error


def _schema(kind: str, text: str, references: References) -> dict[str, Any]:
    body: dict[str, Any] = {"schema": text} if kind == "AVRO" else {"schema": text, "schemaType": kind}
    listed = [{"name": name, "subject": name, "version": version} for name, version in references.items()]
    return {**body, "references": listed} if references else body


def _reason(error: urllib.error.HTTPError) -> str:
    try:
        return str(json.load(error)["message"])
    except (ValueError, KeyError, TypeError):
        return f"{error.code} {error.reason}"
