"""Splits a JSON Schema into shapes that each have one kind of constraint, and resolves `$ref`.

Confluent's registry compares schemas in this form: `{"type": "string", "enum": [...]}` is the `allOf` of a string and
an enum, and a list of types is an `anyOf`.
"""

from __future__ import annotations

import json
from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any
from urllib.parse import urljoin

from referencing import Registry, Specification
from referencing.exceptions import Unresolvable
from referencing.jsonschema import DRAFT7, DRAFT201909, DRAFT202012, specification_with

from fencepost.tools.schemas.comparison import SchemaSource

COMBINATIONS = ("allOf", "anyOf", "oneOf")

_IMPLIED_TYPES = {
    "object": "properties required minProperties maxProperties additionalProperties patternProperties propertyNames "
    "dependencies dependentRequired dependentSchemas unevaluatedProperties",
    "array": "items prefixItems additionalItems minItems maxItems uniqueItems contains unevaluatedItems",
    "number": "minimum maximum exclusiveMinimum exclusiveMaximum multipleOf",
    "string": "minLength maxLength pattern format",
}
"""Without `type`, these keywords make a schema count as one of that type."""


@dataclass(frozen=True, slots=True)
class Shape:
    """One constraint of the schema object `keywords`.

    `kind` is a JSON type, `anything`, `nothing`, or the keyword that holds the constraint.
    """

    kind: str
    keywords: Mapping[str, Any]
    resolver: Any = field(repr=False)
    draft: Specification[Any]
    implicit_parts: tuple[Shape, ...] = ()

    @property
    def identity(self) -> Hashable:
        """Equal for two shapes made from the same place in a schema."""
        return self.kind, id(self.keywords), bool(self.implicit_parts)

    @property
    def parts(self) -> list[Shape]:
        """The distinct members of an `allOf`, `anyOf` or `oneOf`."""
        if self.implicit_parts:
            return list(self.implicit_parts)
        distinct = {json.dumps(branch, sort_keys=True): branch for branch in self.keywords[self.kind]}
        return [self.child(branch) for branch in distinct.values()]

    def child(self, schema: Any) -> Shape:
        """Return the shape of a subschema. Raises ValueError if its `$ref` cannot be resolved."""
        if isinstance(schema, bool):
            return _shape(schema, self.resolver, self.draft)
        return _shape(schema, self.resolver.in_subresource(self.draft.create_resource(schema)), self.draft)

    def references(self, schema: Any) -> Iterator[Shape]:
        """Yield the target of each `$ref` in a subschema."""
        if isinstance(schema, dict):
            if "$ref" in schema:
                yield self.child({"$ref": schema["$ref"]})
            for subschema in self.draft.subresources_of(schema):
                if isinstance(subschema, dict):
                    resolver = self.resolver.in_subresource(self.draft.create_resource(subschema))
                    yield from replace(self, resolver=resolver).references(subschema)


def draft_of(schema: Any, default: Specification[Any] = DRAFT7) -> Specification[Any]:
    """Return the draft that `$schema` names. Like Confluent's registry, assume draft 7 without it."""
    dialect = schema.get("$schema", "") if isinstance(schema, dict) else ""
    return specification_with(dialect, specification_with(dialect.replace("http:", "https:"), default))


def root_shape(source: SchemaSource) -> Shape:
    """Return the shape of a whole schema. Raises ValueError if a `$ref` cannot be resolved; none is downloaded."""
    schema = json.loads(source.text)
    draft = draft_of(schema)
    root = draft.create_resource(schema)
    registry: Registry[Any] = Registry()
    for name, text in source.imports.items():
        imported = json.loads(text)
        resource = draft_of(imported, draft).create_resource(imported)
        registry = registry.with_resources([(name, resource), (urljoin(root.id() or "", name), resource)])
    resolver = registry.resolver_with_root(root)
    list(Shape("anything", {}, resolver, draft).references(schema))
    return _shape(schema, resolver, draft)


def _shape(schema: Any, resolver: Any, draft: Specification[Any]) -> Shape:
    if isinstance(schema, bool):
        return Shape("anything" if schema else "nothing", {}, resolver, draft)
    if not isinstance(schema, dict):
        raise ValueError(f"{schema!r} is not a schema")
    whole = Shape("anything", schema, resolver, draft_of(schema, draft))
    parts = []
    if "$ref" in schema:
        try:
            target = resolver.lookup(schema["$ref"])
        except Unresolvable as error:
            raise ValueError(f"cannot resolve $ref {schema['$ref']}; add it to the references") from error
        parts.append(_shape(target.contents, target.resolver, whole.draft))
        if whole.draft not in (DRAFT201909, DRAFT202012):  # older drafts ignore the keywords next to $ref
            return parts[0]
    kinds = [
        key for key in (*COMBINATIONS, "enum", "const", "not", "if", "$dynamicRef", "$recursiveRef") if key in schema
    ]
    types = schema.get("type")
    if isinstance(types, list):
        parts.append(replace(whole, kind="anyOf", implicit_parts=tuple(replace(whole, kind=kind) for kind in types)))
    elif types is None:
        kinds += [kind for kind, keywords in _IMPLIED_TYPES.items() if schema.keys() & keywords.split()]
    else:
        kinds.append(types)
    parts += [replace(whole, kind=kind) for kind in kinds]
    if len(parts) > 1:
        return replace(whole, kind="allOf", implicit_parts=tuple(parts))
    return parts[0] if parts else whole
