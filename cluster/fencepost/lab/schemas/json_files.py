"""Finds the files that a JSON Schema names in `$ref`. Nothing is downloaded.

Each such file becomes a reference. A registry has one flat set of names for them, and allows no cycle. If the files do
not allow that, the result is one schema that has the others among its `definitions`.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator
from dataclasses import dataclass
from graphlib import CycleError, TopologicalSorter
from itertools import chain
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote, urldefrag, urljoin, urlsplit

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.schemas.numbers import write_decimals
from fencepost.lab.schemas.schema_tree import SchemaTree
from fencepost.lab.schemas.source_files import absolute, files_below, layout, read_json_file

_DATA_KEYWORDS = ("const", "default", "enum", "examples")
_MAP_KEYWORDS = ("properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas")
"""Their keys are the user's names, and not keywords."""


@dataclass(frozen=True, slots=True)
class _Subschema:
    """An object in a file. `base` is the URI against which it resolves references, given the file's `$id`s."""

    keywords: dict[str, Any]
    pointer: str
    base: str


class _File:
    def __init__(self, path: Path) -> None:
        self.text, self.schema = read_json_file(path, "json")
        self.path = absolute(path)
        is_draft_4 = isinstance(self.schema, dict) and "draft-04" in str(self.schema.get("$schema"))
        self.id_keyword = "id" if is_draft_4 else "$id"
        self.subschemas = list(self._walk(self.schema, "", ""))
        self.id = self.subschemas[0].base if self.subschemas else ""
        self.pointers = {self.id: ""}
        """The place of each URI that the file declares, with `$id` or as an anchor."""
        for part in self.subschemas:
            self.pointers.setdefault(part.base, part.pointer)
            declared = urldefrag(str(part.keywords.get(self.id_keyword, ""))).fragment
            for anchor in filter(None, (declared, part.keywords.get("$anchor"), part.keywords.get("$dynamicAnchor"))):
                self.pointers[f"{part.base}#{anchor}"] = part.pointer
        self.links: list[_Link] = []

    @property
    def imports(self) -> list[_Link]:
        """The links that name a file."""
        return [link for link in self.links if link.address]

    def _walk(self, value: Any, pointer: str, base: str) -> Iterator[_Subschema]:
        if isinstance(value, list):
            for index, element in enumerate(value):
                yield from self._walk(element, f"{pointer}/{index}", base)
        if not isinstance(value, dict):
            return
        if isinstance(declared := value.get(self.id_keyword), str):
            base = urljoin(base, urldefrag(declared).url)
        yield _Subschema(value, pointer, base)
        for keyword, child in value.items():
            if keyword in _MAP_KEYWORDS and isinstance(child, dict):
                for name, member in child.items():
                    yield from self._walk(member, f"{pointer}/{keyword}/{_escaped(name)}", base)
            elif keyword not in _DATA_KEYWORDS:
                yield from self._walk(child, f"{pointer}/{_escaped(keyword)}", base)

    def has(self, pointer: str) -> bool:
        value = self.schema
        for step in pointer.split("/")[1:]:
            key = step.replace("~1", "/").replace("~0", "~")
            try:
                value = value[int(key) if isinstance(value, list) else key]
            except (LookupError, ValueError, TypeError):
                return False
        return True


@dataclass(frozen=True, slots=True)
class _Link:
    """A `$ref`. `address` is its text before the `#`, or empty if the file itself declares that URI."""

    source: _Subschema
    address: str
    target: _File
    pointer: str

    @property
    def uri(self) -> str:
        """The address as the file resolves it on its own."""
        return urljoin(self.source.base, self.address)

    @property
    def name(self) -> str:
        """The name of the reference. It can stay as written if validators find the target by its `$id`."""
        return self.address if self.uri == self.target.id else self.uri


def _escaped(name: str) -> str:
    return name.replace("~", "~0").replace("/", "~1")


def read_json_schema(path: Path) -> SchemaTree:
    """Raises LabError (usage)."""
    try:
        root = _File(path)
        files = _Linker(root).link_all()
    except ValueError as error:
        cause = f"{path}: Invalid JSON Schema: a $ref or $id is not a URI: {error}."
        raise LabError(cause, "See json-schema.org.", USAGE) from error
    paths = layout(file.path for file in files)
    references = _references(files)
    return SchemaTree(_bundled(files), files=paths) if references is None else SchemaTree(root.text, references, paths)


class _Linker:
    def __init__(self, root: _File) -> None:
        self._root = root
        self._files = {root.path: root}
        self._in_use = [root]

    def link_all(self) -> list[_File]:
        """Resolve every `$ref`. Return the files, the root first."""
        for file in self._in_use:  # grows as files are found
            parts = [part for part in file.subschemas if isinstance(part.keywords.get("$ref"), str)]
            file.links = [link for part in parts if (link := self._link(file, part))]
        return self._in_use

    def _link(self, file: _File, source: _Subschema) -> _Link | None:
        written = source.keywords["$ref"]
        address, _, fragment = written.partition("#")
        uri = urljoin(source.base, address)
        if uri in file.pointers:
            address, target = "", file
        elif urlsplit(uri).hostname == "json-schema.org":  # validators have the meta-schemas
            return None
        else:
            target = self._find(file, address, uri)
            uri = uri if uri in target.pointers else target.id
        if target not in self._in_use:
            self._in_use.append(target)
        is_anchor = fragment and not fragment.startswith("/")
        pointer = target.pointers.get(f"{uri}#{fragment}") if is_anchor else target.pointers[uri] + unquote(fragment)
        if pointer is None or not target.has(pointer):
            cause = f"{file.path} refers to {written}, but {target.path.name} has no #{fragment}."
            raise LabError(cause, "Correct the $ref.", USAGE)
        return _Link(source, address, target, pointer)

    def _find(self, file: _File, address: str, uri: str) -> _File:
        relative = unquote(_relative_path(address, uri, file.id))
        path = absolute(file.path.parent / relative)
        if os.path.isfile(path):
            return self._read(path)
        for other in self._in_use:
            if uri in other.pointers:
                return other
        # Validators are often given all files of a project, and find each by its $id.
        further_out = (absolute(folder / relative) for folder in file.path.parents)
        for candidate in chain(further_out, files_below(self._root.path.parent, ".json")):
            if os.path.isfile(candidate) and self._declares(candidate, uri):
                return self._read(candidate)
        remedy = f"Nothing is downloaded. Save that schema as {path}, or correct the $ref."
        raise LabError(f"{file.path} refers to {address}, which is missing.", remedy, USAGE)

    def _declares(self, path: Path, uri: str) -> bool:
        try:
            return self._read(path).id == uri
        except (LabError, ValueError):  # the folder may have any other JSON
            return False

    def _read(self, path: Path) -> _File:
        if path not in self._files:
            self._files[path] = _File(path)
        return self._files[path]


def _relative_path(address: str, uri: str, own_id: str) -> str:
    """Return where a referenced file is expected, from the folder of the file that refers to it."""
    if address.startswith("file:"):  # file://money.json is not standard, but is common
        return address.removeprefix("file:").removeprefix("//")
    if not urlsplit(address).scheme and not address.startswith("/"):
        return address
    wanted, own = urlsplit(uri), urlsplit(own_id)
    if wanted.netloc == own.netloc and wanted.path.startswith("/") and own.path.startswith("/"):
        return posixpath.relpath(wanted.path, posixpath.dirname(own.path))
    return posixpath.basename(wanted.path)


def _references(files: list[_File]) -> dict[str, SchemaTree] | None:
    """Return the references of the first file, or None if the files cannot be references."""
    try:
        graph = {file: [link.target for link in file.imports] for file in files}
        order = list(TopologicalSorter(graph).static_order())
    except CycleError:
        return None
    if not _have_unique_names(files) or not _resolve_by_name(files[0]):
        return None
    trees: dict[_File, SchemaTree] = {}
    for file in order:
        trees[file] = SchemaTree(file.text, {link.name: trees[link.target] for link in file.imports})
    return dict(trees[files[0]].references)


def _have_unique_names(files: list[_File]) -> bool:
    by_name: dict[str, _File] = {}
    return all(by_name.setdefault(link.name, link.target) is link.target for file in files for link in file.imports)


def _resolve_by_name(root: _File) -> bool:
    """Whether validators find every file, although they resolve its `$ref`s from the URI by which they reached it."""
    reached = [(root, root.id)]
    for file, reached_as in reached:  # grows as links are followed
        for link in file.imports:
            has_own_base = link.source.base != file.id
            uri = urljoin(urljoin(reached_as, link.source.base) if has_own_base else reached_as, link.address)
            if uri not in (link.name, link.target.id):
                return False
            if (link.target, uri) not in reached:
                reached.append((link.target, uri))
    return True


def _bundled(files: list[_File]) -> str:
    """Return the first file with the others inside it, and each `$ref` as a pointer. The files' values are changed."""
    root, *others = files
    definitions = root.schema.setdefault("definitions", {})
    if not isinstance(definitions, dict):
        raise LabError(f"{root.path}: Invalid JSON Schema: definitions is no object.", "See json-schema.org.", USAGE)
    places = {root: ""}
    for file in others:
        key = re.sub(r"[^\w.-]", "_", file.path.name)
        while key in definitions:
            key += "_"
        definitions[key], places[file] = file.schema, f"/definitions/{key}"
    for file in files:
        for link in file.links:
            link.source.keywords["$ref"] = "#" + quote(places[link.target] + link.pointer, safe="/$~")
        for part in file.subschemas:
            if part.keywords is not root.schema:
                for keyword in (file.id_keyword, "$anchor", "$schema"):
                    part.keywords.pop(keyword, None)
    return write_decimals(root.schema, ensure_ascii=False)
