"""JSON Schema compatibility, by the rules of Confluent's registry.

Whether one schema accepts everything that another does cannot be decided in general, so the rules compare structure.
A change in a keyword that has no rule is reported as undecided, never as compatible.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from fractions import Fraction
from typing import Any

from fencepost.tools.schemas.comparison import Comparisons, Problem, SchemaSource
from fencepost.tools.schemas.json_shapes import COMBINATIONS, Shape, root_shape

_NUMBER_LIMITS = ("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf")
_LIMITS = {
    "string": ("minLength", "maxLength", "pattern"),
    "number": _NUMBER_LIMITS,
    "integer": _NUMBER_LIMITS,
    "object": ("minProperties", "maxProperties"),
    "array": ("minItems", "maxItems", "uniqueItems"),
}
_WITHOUT_RULE = {
    "object": ("propertyNames", "unevaluatedProperties"),
    "array": ("contains", "minContains", "maxContains", "unevaluatedItems"),
    "if": ("if", "then", "else"),
}


def json_problems(reader: SchemaSource, writer: SchemaSource) -> list[Problem]:
    """Return why `reader` may reject documents that `writer` accepts."""
    if reader == writer:
        return []
    return _ShapeComparer().compare(root_shape(reader), root_shape(writer), "#")


class _ShapeComparer:
    def __init__(self) -> None:
        self._comparisons = Comparisons()

    def compare(self, reader: Shape, writer: Shape, path: str) -> list[Problem]:
        if reader.kind == "anything" or writer.kind == "nothing":
            return []
        return self._comparisons.once((reader.identity, writer.identity), self._problems(reader, writer, path))

    def _problems(self, reader: Shape, writer: Shape, path: str) -> Iterator[Problem]:
        if reader.kind in COMBINATIONS or writer.kind in COMBINATIONS:
            yield from self._combinations(reader, writer, path)
        elif reader.kind == writer.kind or (reader.kind, writer.kind) == ("number", "integer"):
            yield from _limits(reader, writer, path)
            yield from self._same_kind(reader, writer, path)
            yield from self._without_rule(reader, writer, path)
        elif not reader.keywords.get("connect.type") == writer.keywords.get("connect.type") == "bytes":
            yield _other_kind(reader, writer, path)

    def _same_kind(self, reader: Shape, writer: Shape, path: str) -> Iterator[Problem]:
        match reader.kind:
            case "object":
                yield from self._properties(reader, writer, path)
                yield from self._requirements(reader, writer, path)
            case "array":
                yield from self._items(reader, writer, path)
            case "enum" | "const":
                accepted = [_typed(value) for value in _values(reader)]
                if missing := [value for value in _values(writer) if _typed(value) not in accepted]:
                    yield Problem(f"{path}/{reader.kind}", f"the reader does not accept {missing}")
            case "not":
                excluded = writer.child(writer.keywords["not"]), reader.child(reader.keywords["not"])
                for problem in self.compare(*excluded, path):
                    yield Problem(f"{path}/not", "the reader excludes more than the writer", problem.is_certain)
            case "$dynamicRef" | "$recursiveRef":
                yield Problem(path, f"{reader.kind} is not supported", is_certain=False)

    def _combinations(self, reader: Shape, writer: Shape, path: str) -> Iterator[Problem]:
        """Each alternative of the writer, or each constraint of the reader, needs a counterpart of its own."""
        read, written = (shape.parts if shape.kind in COMBINATIONS else [shape] for shape in (reader, writer))
        reads = reader.kind if len(read) > 1 else None
        writes = writer.kind if len(written) > 1 else None
        if (writes, reads) in (("allOf", "oneOf"), ("anyOf", "oneOf"), ("anyOf", "allOf"), ("oneOf", "allOf")):
            yield _other_kind(reader, writer, path)
            return
        results = [[self.compare(branch, other, path) for branch in read] for other in written]
        needed = len(read) if reads == "allOf" else min(len(read), len(written)) if writes == "allOf" else len(written)
        if _matching_size([[not problems for problems in row] for row in results]) >= needed:
            return
        possible = [[not any(problem.is_certain for problem in problems) for problems in row] for row in results]
        if _matching_size(possible) >= needed:
            yield from (
                problem for row in results for problems in row for problem in problems if not problem.is_certain
            )
            return
        yield Problem(path, "the reader adds a constraint or drops an alternative")
        for other, row in zip(written, results, strict=True):
            similar = [problems for branch, problems in zip(read, row, strict=True) if branch.kind == other.kind]
            if len(similar) == 1:
                yield from similar[0]

    def _properties(self, reader: Shape, writer: Shape, path: str) -> Iterator[Problem]:
        read, written = (shape.keywords.get("properties", {}) for shape in (reader, writer))
        for name in {**written, **read}:
            child_path = f"{path}/properties/{name}"
            problems = self.compare(_property(reader, name), _property(writer, name), child_path)
            if problems and name not in written and _is_open(writer):
                yield Problem(child_path, "the writer allows any value here, because additionalProperties is not false")
            else:
                yield from problems
        if _is_open(writer) and isinstance(reader.keywords.get("additionalProperties"), dict):  # even an empty schema
            yield Problem(f"{path}/additionalProperties", "only the reader has a schema for additional properties")
        others = [shape.child(shape.keywords.get("additionalProperties", True)) for shape in (reader, writer)]
        yield from self.compare(others[0], others[1], f"{path}/additionalProperties")
        read, written = (shape.keywords.get("patternProperties", {}) for shape in (reader, writer))
        for pattern in {**written, **read}:
            read_shape = reader.child(read[pattern]) if pattern in read else others[0]
            other = writer.child(written[pattern]) if pattern in written else others[1]
            yield from self.compare(read_shape, other, f"{path}/patternProperties/{pattern}")

    def _requirements(self, reader: Shape, writer: Shape, path: str) -> Iterator[Problem]:
        added = set(reader.keywords.get("required", ())) - set(writer.keywords.get("required", ()))
        for name, schema in reader.keywords.get("properties", {}).items():  # Confluent ignores undeclared names
            if name in added and not (isinstance(schema, dict) and "default" in schema):
                yield Problem(f"{path}/required", f"only the reader requires {name}, and it has no default")
        promised = _dependencies(writer)
        for (name, is_list), needed in _dependencies(reader).items():
            child_path, given = f"{path}/dependencies/{name}", promised.get((name, is_list))
            if given is None or (is_list and not set(needed) <= set(given)):
                yield Problem(child_path, "the reader adds a dependency")
            elif not is_list:
                yield from self.compare(reader.child(needed), writer.child(given), child_path)

    def _items(self, reader: Shape, writer: Shape, path: str) -> Iterator[Problem]:
        (read, read_all, read_rest), (written, written_all, written_rest) = _item_rules(reader), _item_rules(writer)
        if read_all is not None and written_all is None:
            yield Problem(f"{path}/items", "only the reader has a schema for all items")
        elif read_all is not None:
            yield from self.compare(reader.child(read_all), writer.child(written_all), f"{path}/items")
        for index in range(max(len(read), len(written))):
            read_shape = read[index] if index < len(read) else read_rest
            other = written[index] if index < len(written) else written_rest
            yield from self.compare(reader.child(read_shape), writer.child(other), f"{path}/items/{index}")
        yield from self.compare(reader.child(read_rest), writer.child(written_rest), f"{path}/additionalItems")

    def _without_rule(self, reader: Shape, writer: Shape, path: str) -> Iterator[Problem]:
        for keyword in _WITHOUT_RULE.get(reader.kind, ()):
            if keyword not in reader.keywords:
                continue
            read, written = reader.keywords[keyword], writer.keywords.get(keyword)
            if keyword.startswith("unevaluated") and _evaluated(reader) != _evaluated(writer):
                yield Problem(f"{path}/{keyword}", f"what {keyword} applies to has changed", is_certain=False)
            # References may differ although the text is the same.
            if _typed(read) != _typed(written) or any(
                self.compare(reference, other, path) or self.compare(other, reference, path)
                for reference, other in zip(reader.references(read), writer.references(read), strict=False)
            ):
                yield Problem(f"{path}/{keyword}", f"there is no rule for a change of {keyword}", is_certain=False)


def _evaluated(shape: Shape) -> Any:
    """Return the keywords that decide which properties and items count as unevaluated."""
    others = ("patternProperties", "additionalProperties", "items", "$ref", "then", "else", *COMBINATIONS)
    keywords = shape.keywords
    return set(keywords.get("properties", ())), len(keywords.get("prefixItems", ())), [*map(keywords.get, others)]


def _other_kind(reader: Shape, writer: Shape, path: str) -> Problem:
    return Problem(path, f"the reader accepts {reader.kind}, but the writer allows {writer.kind}")


def _limits(reader: Shape, writer: Shape, path: str) -> Iterator[Problem]:
    for keyword in _LIMITS.get(reader.kind, ()):
        read, written = reader.keywords.get(keyword, False), writer.keywords.get(keyword, False)
        if read is not False and (written is False or not _is_no_stricter(keyword, read, written)):
            before = "none" if written is False else written
            yield Problem(f"{path}/{keyword}", f"the reader has {keyword} {read}, and the writer has {before}")


def _is_no_stricter(keyword: str, read: Any, written: Any) -> bool:
    if isinstance(read, str | bool) or isinstance(written, bool):
        return bool(_typed(read) == _typed(written))
    if keyword == "multipleOf":
        return Fraction(str(written)) % Fraction(str(read)) == 0
    return bool(read <= written if "min" in keyword.lower() else read >= written)


def _values(shape: Shape) -> list[Any]:
    return list(shape.keywords["enum"]) if shape.kind == "enum" else [shape.keywords["const"]]


def _typed(value: Any) -> Any:
    """Return a JSON value in a form in which true does not equal 1."""
    if isinstance(value, dict):
        return {key: _typed(child) for key, child in value.items()}
    return [_typed(element) for element in value] if isinstance(value, list) else (isinstance(value, bool), value)


def _is_open(shape: Shape) -> bool:
    return shape.keywords.get("additionalProperties", True) is True and not shape.keywords.get("patternProperties")


def _property(shape: Shape, name: str) -> Shape:
    keywords = shape.keywords
    if name in keywords.get("properties", {}):
        return shape.child(keywords["properties"][name])
    for pattern, schema in keywords.get("patternProperties", {}).items():
        if re.search(pattern, name):
            return shape.child(schema)
    # Confluent treats a name that matches none of the patterns as forbidden, even if the object is open.
    others = keywords.get("additionalProperties", True)
    return shape.child(_is_open(shape) if others is True else others)


def _dependencies(shape: Shape) -> Mapping[tuple[str, bool], Any]:
    """Return the dependencies by property name and by whether they are a list of names."""
    return {
        (name, isinstance(needed, list)): needed
        for keyword in ("dependencies", "dependentRequired", "dependentSchemas")
        for name, needed in shape.keywords.get(keyword, {}).items()
        if needed != []
    }


def _item_rules(shape: Shape) -> tuple[list[Any], Any, Any]:
    """Return the schemas of a tuple's positions, of all items (or None), and of the items after the tuple."""
    items, rest = shape.keywords.get("items"), shape.keywords.get("additionalItems", True)
    if isinstance(items, list):
        return items, None, rest
    if "prefixItems" in shape.keywords or isinstance(items, bool):
        return shape.keywords.get("prefixItems", []), None, rest if items is None else items
    return [], items, rest


def _matching_size(fits: Sequence[Sequence[bool]]) -> int:
    """Return how many rows can each get a different column that fits (maximum bipartite matching)."""
    row_of: dict[int, int] = {}

    def assign(row: int, tried: set[int]) -> bool:
        for column, is_fit in enumerate(fits[row]):
            if is_fit and column not in tried:
                tried.add(column)
                if column not in row_of or assign(row_of[column], tried):
                    row_of[column] = row
                    return True
        return False

    return sum(assign(row, set()) for row in range(len(fits)))
