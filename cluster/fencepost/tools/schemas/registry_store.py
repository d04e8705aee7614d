"""The state of a schema registry, with Confluent's rules and error codes: subjects, versions, IDs and configs.

A soft delete hides a version and a permanent delete removes it. The schema keeps its ID in both cases, because records
that carry the ID may still exist.
"""

from __future__ import annotations

import json
from collections import defaultdict
from dataclasses import astuple, dataclass, field, replace
from functools import lru_cache
from typing import Any, NoReturn
from uuid import NAMESPACE_OID, uuid5

from fencepost.lab.errors import LabError
from fencepost.lab.schemas.avro_format import check_declarations, parse_avro
from fencepost.lab.schemas.formats import load_schema
from fencepost.lab.schemas.numbers import read_decimals, write_decimals
from fencepost.lab.schemas.protobuf_format import ProtobufFile
from fencepost.lab.schemas.schema_tree import References, SchemaTree
from fencepost.tools.schemas.comparison import Problem, SchemaSource
from fencepost.tools.schemas.compatibility import reading_problems
from fencepost.tools.schemas.json_shapes import root_shape

LEVELS = ("NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE")
DEFAULT_LEVEL = "BACKWARD"
_LATEST = ("latest", "-1")
KINDS = {"AVRO": "avro", "JSON": "json", "PROTOBUF": "protobuf"}


class RegistryError(Exception):
    """An error with Confluent's code; its first three digits are the HTTP status."""

    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code
        self.message = message


@dataclass(frozen=True, slots=True)
class Reference:
    """A reference to another schema, with the name under which it is imported."""

    name: str
    subject: str
    version: int


@dataclass(frozen=True, slots=True)
class StoredSchema:
    """A schema as it was registered; `kind` is a key of `KINDS`."""

    kind: str
    text: str
    references: tuple[Reference, ...] = ()
    metadata: dict[str, Any] | None = None
    rule_set: dict[str, Any] | None = None

    @property
    def guid(self) -> str:
        """An ID derived from the content, which serializers can put in a record header."""
        return str(uuid5(NAMESPACE_OID, json.dumps(astuple(self), sort_keys=True)))


@dataclass(frozen=True, slots=True)
class Version:
    """A schema under a subject."""

    number: int
    schema_id: int
    is_deleted: bool = False


@dataclass(slots=True)
class _Family:
    """The schemas that have the same kind and references. Only they can be equivalent."""

    texts: dict[int, str] = field(default_factory=dict)
    imports: dict[str, str] = field(default_factory=dict)
    by_identity: dict[str, list[int]] = field(default_factory=dict)
    unparsed: list[int] = field(default_factory=list)
    """The IDs that are not in `by_identity` yet. Parsing on demand keeps the start of a registry fast."""

    def add(self, schema_id: int, text: str) -> None:
        self.texts[schema_id] = text
        self.unparsed.append(schema_id)

    def equivalent_to(self, kind: str, valid: SchemaSource) -> list[int]:
        if valid.imports != self.imports:  # a referenced version can be deleted, and its number used again
            self.imports, self.by_identity, self.unparsed = dict(valid.imports), {}, list(self.texts)
        imports = tuple(valid.imports.items())
        for schema_id in self.unparsed:
            try:
                identity = _identity(kind, self.texts[schema_id], imports)
            except (LabError, ValueError):  # stored by a release that checked less, so it differs from any valid schema
                continue
            self.by_identity.setdefault(identity, []).append(schema_id)
        self.unparsed.clear()
        return self.by_identity.get(_identity(kind, valid.text, imports), [])


@dataclass(slots=True)
class _Indexes:
    """Lookups of schema IDs. Entries are only added, because a schema is never removed."""

    by_guid: dict[str, int] = field(default_factory=dict)
    families: dict[tuple[str, tuple[Reference, ...]], _Family] = field(default_factory=lambda: defaultdict(_Family))
    referrers: dict[tuple[str, int], list[int]] = field(default_factory=dict)
    """By the subject and version that they refer to."""
    subjects: dict[int, set[str]] = field(default_factory=lambda: defaultdict(set))
    """The subjects that have ever had each schema."""

    def add(self, schema_id: int, schema: StoredSchema) -> None:
        self.by_guid.setdefault(schema.guid, schema_id)
        self.families[schema.kind, schema.references].add(schema_id, schema.text)
        for referenced in dict.fromkeys((each.subject, each.version) for each in schema.references):
            self.referrers.setdefault(referenced, []).append(schema_id)


class SchemaStore:
    """The registry's in-memory state, persisted with `to_json` and `from_json`."""

    def __init__(self) -> None:
        self._schemas: dict[int, StoredSchema] = {}
        self._subjects: dict[str, list[Version]] = {}
        self._levels: dict[str, str] = {}
        self._normalize: dict[str, bool] = {}  # by subject; "" is the global value
        self._level = DEFAULT_LEVEL
        self._indexes = _Indexes()

    def subjects(self, *, deleted: bool = False) -> list[str]:
        """Return the subjects that have a version."""
        return sorted(name for name in self._subjects if self._versions(name, deleted))

    def versions(self, subject: str, *, deleted: bool = False) -> list[int]:
        """Return the numbers of a subject's versions. Raises RegistryError."""
        return [version.number for version in self.history(subject, deleted=deleted)]

    def schema(self, schema_id: int) -> StoredSchema:
        """Return a schema. Raises RegistryError."""
        if schema_id not in self._schemas:
            raise RegistryError(40403, f"Schema {schema_id} not found")
        return self._schemas[schema_id]

    def by_guid(self, guid: str) -> StoredSchema:
        """Return a schema. Raises RegistryError."""
        if guid not in self._indexes.by_guid:
            raise RegistryError(40403, f"Schema {guid} not found")
        return self._schemas[self._indexes.by_guid[guid]]

    def source(self, schema: StoredSchema) -> SchemaSource:
        """Return a schema's text and its transitive references. Raises RegistryError if one is missing."""
        imports: dict[str, str] = {}
        for reference in schema.references:
            imported = self._schemas[self._referenced(reference).schema_id]
            imports |= {**self.source(imported).imports, reference.name: imported.text}
        return SchemaSource(schema.text, imports)

    def referring(self, subject: str, number: int) -> list[int]:
        """Return the ids of the schemas that refer to a version."""
        return [schema_id for schema_id in self._indexes.referrers.get((subject, number), []) if self.uses(schema_id)]

    def uses(self, schema_id: int, *, deleted: bool = False) -> list[tuple[str, int]]:
        """Return the subjects and versions that have a schema. Raises RegistryError."""
        self.schema(schema_id)
        return [
            (subject, version.number)
            for subject in sorted(self._indexes.subjects[schema_id])
            for version in self._versions(subject, deleted)
            if version.schema_id == schema_id
        ]

    def version(self, subject: str, number: str, *, deleted: bool = False) -> Version:
        """Return a version by its number, or `latest`. Raises RegistryError."""
        versions = self.history(subject, deleted=deleted)
        if number in _LATEST:
            return versions[-1]
        if not number.isdecimal() or int(number) < 1:
            raise RegistryError(
                42202,
                f"The specified version '{number}' is not a valid version id. "
                'Allowed values are between [1, 2^31-1] and the string "latest"',
            )
        for version in versions:
            if version.number == int(number):
                return version
        raise RegistryError(40402, f"Version {number} not found.")

    def register(self, subject: str, schema: StoredSchema) -> Version:
        """Add a schema as the subject's next version, unless it is a version already. Raises RegistryError."""
        canonical = self._inheriting(subject, self.validated(schema))
        equivalent_ids = self._with_same_indexes(canonical, self._equivalent_ids(canonical))
        for version in self._versions(subject, False):
            if version.schema_id in equivalent_ids:
                return version
        problems = self.problems(subject, canonical)
        if problems:
            raise RegistryError(
                409,
                f'Schema being registered is incompatible with an earlier schema for subject "{subject}", '
                f"details: {problems}",
            )
        if equivalent_ids:
            schema_id = equivalent_ids[0]
        else:
            schema_id = max(self._schemas, default=0) + 1
            self._add(schema_id, canonical)
        self._indexes.subjects[schema_id].add(subject)
        before = self._subjects.setdefault(subject, [])
        version = Version(before[-1].number + 1 if before else 1, schema_id)
        before.append(version)
        return version

    def register_tree(self, subject: str, kind: str, tree: SchemaTree) -> Version:
        """Register a schema after the schemas that it references. Raises RegistryError."""

        def register(subject: str, text: str, references: References) -> Version:
            listed = tuple(Reference(name, name, version) for name, version in references.items())
            return self.register(subject, StoredSchema(kind, text, listed))

        return register(subject, tree.text, tree.register_references(lambda *schema: register(*schema).number))

    def find(self, subject: str, schema: StoredSchema, *, deleted: bool = False) -> Version:
        """Return the version of a subject that has this schema. Raises RegistryError."""
        versions, schema = self.history(subject, deleted=deleted), self.validated(schema)
        for wanted in (schema, self._inheriting(subject, schema)):
            equivalent_ids = self._equivalent_ids(wanted)
            for candidates in (self._with_same_indexes(wanted, equivalent_ids), equivalent_ids):
                for version in reversed(versions):
                    if version.schema_id in candidates:
                        return version
        raise RegistryError(40403, "Schema not found")

    def problems(self, subject: str, schema: StoredSchema, number: str | None = None) -> list[str]:
        """Return a schema's incompatibilities with the subject's versions, or only `number`, at the subject's level."""
        level = self.level(subject) or self._level
        earlier = self._versions(subject, False)
        if number is not None:
            earlier = [self.version(subject, number)]
        elif not level.endswith("_TRANSITIVE"):
            earlier = earlier[-1:]
        new = self.source(self.validated(schema))
        incompatibilities: list[Problem] = []
        if level == "NONE":
            return []
        for version in reversed(earlier):
            other = self._schemas[version.schema_id]
            if other.kind != schema.kind:
                incompatibilities.append(Problem("", f"version {version.number} is {other.kind}, not {schema.kind}"))
                continue
            if level.startswith(("BACKWARD", "FULL")):
                incompatibilities += reading_problems(schema.kind, new, self.source(other))
            if level.startswith(("FORWARD", "FULL")):
                incompatibilities += reading_problems(schema.kind, self.source(other), new)
        if incompatibilities and not any(problem.is_certain for problem in incompatibilities):
            remedy = "To register it without a check, set the subject's compatibility to NONE."
            raise RegistryError(
                42201, f"Cannot decide whether the schema is compatible: {incompatibilities[0]}. {remedy}"
            )
        return [str(problem) for problem in incompatibilities]

    def delete_version(self, subject: str, number: str, *, permanent: bool) -> int:
        """Soft-delete a version, or permanently delete a soft-deleted one. Raises RegistryError."""
        version = self.version(subject, number, deleted=permanent or number not in _LATEST)
        if version.is_deleted and not permanent:
            message = f"Subject '{subject}' Version {version.number} was soft deleted."
            raise RegistryError(40406, f"{message}Set permanent=true to delete permanently")
        if permanent and not version.is_deleted:
            raise RegistryError(
                40407,
                f"Subject '{subject}' Version {version.number} was not deleted first before being permanently deleted",
            )
        self._reject_referred(subject, version.number)
        kept = [other for other in self._subjects[subject] if other != version]
        hidden = [] if permanent else [replace(version, is_deleted=True)]
        self._subjects[subject] = sorted([*kept, *hidden], key=lambda version: version.number)
        return version.number

    def delete_subject(self, subject: str, *, permanent: bool) -> list[int]:
        """Delete all versions of a subject; return their numbers. Raises RegistryError."""
        if permanent and self._versions(subject, False):
            raise RegistryError(40405, f"Subject '{subject}' was not deleted first before being permanently deleted")
        numbers = self.versions(subject, deleted=True)
        if not permanent:
            numbers = [version.number for version in self._versions(subject, False)]
            if not numbers:
                message = f"Subject '{subject}' was soft deleted.Set permanent=true to delete permanently"
                raise RegistryError(40404, message)
        for number in numbers:
            self._reject_referred(subject, number)
        for number in numbers:
            self.delete_version(subject, str(number), permanent=permanent)
        if permanent:
            del self._subjects[subject]
            self.reset_config(subject)
        return numbers

    def level(self, subject: str | None) -> str | None:
        """Return a subject's own compatibility level, if any, or the global level if `subject` is None."""
        return self._level if subject is None else self._levels.get(subject)

    def set_level(self, subject: str | None, level: str) -> None:
        """Set the compatibility level of a subject, or the global one. Raises RegistryError."""
        if level.upper() not in LEVELS:
            raise RegistryError(42203, f"Invalid compatibility level. Valid values are {', '.join(LEVELS)}")
        if subject is None:
            self._level = level.upper()
        else:
            self._levels[subject] = level.upper()

    def normalizes(self, subject: str | None) -> bool:
        """Return whether schemas are normalized by default."""
        return self._normalize.get(subject or "", self._normalize.get("", False))

    def set_normalize(self, subject: str | None, normalize: bool) -> None:
        """Set the default for normalization, for a subject or globally."""
        self._normalize[subject or ""] = normalize

    def reset_config(self, subject: str | None) -> None:
        """Remove a subject's config, or reset the global one."""
        self._normalize.pop(subject or "", None)
        if subject is None:
            self._level = DEFAULT_LEVEL
        else:
            self._levels.pop(subject, None)

    def to_json(self) -> dict[str, Any]:
        """Return the whole state in JSON-serializable form."""
        return {
            "schemas": [
                [
                    number,
                    schema.kind,
                    schema.text,
                    [[reference.name, reference.subject, reference.version] for reference in schema.references],
                    schema.metadata,
                    schema.rule_set,
                ]
                for number, schema in self._schemas.items()
            ],
            "subjects": {
                name: [[version.number, version.schema_id, version.is_deleted] for version in versions]
                for name, versions in self._subjects.items()
            },
            "levels": dict(self._levels),
            "normalize": dict(self._normalize),
            "level": self._level,
        }

    @classmethod
    def from_json(cls, content: dict[str, Any]) -> SchemaStore:
        """Restore a store from `to_json`. Raises KeyError, ValueError or TypeError for invalid content."""
        store = cls()
        store.restore(content)
        return store

    def restore(self, content: dict[str, Any]) -> None:
        """Replace the state with a result of `to_json`."""
        self._schemas, self._indexes = {}, _Indexes()
        for number, kind, text, *rest in content["schemas"]:  # older files have fewer columns
            references = tuple(Reference(*row) for row in (rest[0] if rest else ()))
            self._add(int(number), StoredSchema(kind, text, references, *rest[1:]))
        self._subjects = {name: [Version(*row) for row in rows] for name, rows in content["subjects"].items()}
        for subject, versions in self._subjects.items():
            for version in versions:
                self._indexes.subjects[version.schema_id].add(subject)
        self._levels = dict(content["levels"])
        self._level = content["level"]
        self._normalize = dict(content.get("normalize", {}))

    def validated(self, schema: StoredSchema, *, normalize: bool = False) -> StoredSchema:
        """Return a schema in the form in which it is stored. Raises RegistryError if it is invalid."""
        if schema.kind not in KINDS:
            _reject(f"unknown schema type {schema.kind}")
        if not schema.text.strip():
            _reject("it is empty")
        source = self.source(schema)
        try:
            _identity(schema.kind, source.text, tuple(source.imports.items()))
        except (LabError, ValueError, RecursionError) as error:
            _reject(error.cause if isinstance(error, LabError) else str(error))
        text = schema.text.strip()
        if schema.kind != "PROTOBUF":
            is_sorted = normalize and schema.kind == "JSON"
            text = write_decimals(read_decimals(text), separators=(",", ":"), sort_keys=is_sorted)
        # Version -1 means the latest one now, not whichever is the latest later.
        references = tuple(
            replace(reference, version=self._referenced(reference).number) for reference in schema.references
        )
        return replace(schema, text=text, references=references)

    def _referenced(self, reference: Reference) -> Version:
        try:
            return self.version(reference.subject, str(reference.version), deleted=reference.version != -1)
        except RegistryError:
            _reject(f'No schema reference found for subject "{reference.subject}" and version {reference.version}')

    def _inheriting(self, subject: str, schema: StoredSchema) -> StoredSchema:
        """Give a schema the metadata and rules of the subject's latest version, unless it has its own."""
        versions = self._versions(subject, False)
        latest = self._schemas[versions[-1].schema_id] if versions else schema
        return replace(
            schema,
            metadata=latest.metadata if schema.metadata is None else schema.metadata,
            rule_set=latest.rule_set if schema.rule_set is None else schema.rule_set,
        )

    def _add(self, schema_id: int, schema: StoredSchema) -> None:
        self._schemas[schema_id] = schema
        self._indexes.add(schema_id, schema)

    def _equivalent_ids(self, valid: StoredSchema) -> list[int]:
        """Return the IDs of the schemas that differ from this one only in their spelling, oldest first."""
        alike = self._indexes.families[valid.kind, valid.references].equivalent_to(valid.kind, self.source(valid))
        return [schema_id for schema_id in alike if replace(self._schemas[schema_id], text=valid.text) == valid]

    def _with_same_indexes(self, valid: StoredSchema, equivalent_ids: list[int]) -> list[int]:
        """Leave out the Protobuf schemas that number their nested messages differently, and so misread records."""
        if valid.kind != "PROTOBUF":
            return equivalent_ids
        imports = tuple(self.source(valid).imports.items())
        wanted = _protobuf_texts(valid.text, imports)
        return [each for each in equivalent_ids if _protobuf_texts(self._schemas[each].text, imports) == wanted]

    def _reject_referred(self, subject: str, number: int) -> None:
        if self.referring(subject, number):
            key = f"{{magic=1,keytype=SCHEMA,subject={subject},version={number}}}"
            raise RegistryError(42206, f"One or more references exist to the schema {key}.")

    def _versions(self, subject: str, deleted: bool) -> list[Version]:
        return [version for version in self._subjects.get(subject, []) if deleted or not version.is_deleted]

    def history(self, subject: str, *, deleted: bool) -> list[Version]:
        """Return a subject's versions, oldest first. Raises RegistryError if it has none."""
        versions = self._versions(subject, deleted)
        if not versions:
            raise RegistryError(40401, f"Subject '{subject}' not found.")
        return versions


@lru_cache(maxsize=4096)
def _identity(kind: str, text: str, imports: tuple[tuple[str, str], ...]) -> str:
    """Validate a schema and return a text that equivalent schemas share. Raises LabError or ValueError."""
    if kind == "PROTOBUF":
        without_indexes, _ = _protobuf_texts(text, imports)
        return without_indexes
    load_schema(KINDS[kind], text, None, dict(imports))
    if kind == "JSON":
        root_shape(SchemaSource(text, dict(imports)))
        return text
    parsed, _ = parse_avro(text, dict(imports))
    check_declarations(parsed)
    return json.dumps(_unwrapped(parsed), sort_keys=True)


@lru_cache(maxsize=4096)
def _protobuf_texts(text: str, imports: tuple[tuple[str, str], ...]) -> tuple[str, str]:
    """Return the canonical text without and with the indexes of nested messages. Raises LabError."""
    file = ProtobufFile(text, dict(imports))
    return file.canonical_text(keeps_indexes=False), file.canonical_text()


def _unwrapped(schema: Any) -> Any:
    """Return a parsed schema with "int" for {"type": "int"}."""
    if isinstance(schema, list):
        return [_unwrapped(branch) for branch in schema]
    if not isinstance(schema, dict):
        return schema
    if list(schema) == ["type"]:
        return _unwrapped(schema["type"])
    return {name: _unwrapped(child) for name, child in schema.items() if not name.startswith("__")}


def _reject(reason: str) -> NoReturn:
    raise RegistryError(42201, f"Invalid schema: {reason}")
