"""Lists the resources of Terraform files or of a state, with `count`, `for_each` and local modules expanded.

Attributes are evaluated only when they are read, so the rest of a project may use anything.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from fencepost.importer.inventory import Notes
from fencepost.importer.terraform.expressions import INVALID, Scope
from fencepost.importer.terraform.syntax import Block, parse_file
from fencepost.importer.terraform.values import Unresolved, entries, to_text
from fencepost.importer.yaml_values import config_text, count, load_documents, mapping, sequence
from fencepost.lab.errors import LabError
from fencepost.lab.text_files import read_text
from fencepost.tools.errors import usage

FROM_STATE = "import the state: terraform show -json | fencepost import -"
VARIABLE_FILES = (".tfvars", ".tfvars.json")


@dataclass(frozen=True)
class Resource:
    """One instance of a resource. As in a state, each kind of nested block is a list of mappings in `values`."""

    type: str
    address: str
    values: Mapping[str, Any]


class _LazyValues(Mapping[str, Any]):
    """Evaluates each value once. One that the files do not set, such as the ID of a subnet, is unresolved."""

    def __init__(self, address: str, sources: Mapping[str, Callable[[], Any]]) -> None:
        self._address = address
        self._sources = sources
        self._values: dict[str, Any] = {}

    def __getitem__(self, name: str) -> Any:
        if name not in self._values:
            self._values[name] = Unresolved(f"{self._address}.{name}")  # also the result of a circular reference
            try:
                if name in self._sources:
                    self._values[name] = self._sources[name]()
            except Unresolved as unresolved:
                self._values[name] = unresolved
            except (*INVALID, RecursionError):
                self._values[name] = Unresolved(f"an invalid expression in {self._address}.{name}")
        return self._values[name]

    def __contains__(self, name: object) -> bool:
        return name in self._sources

    def __iter__(self) -> Iterator[str]:
        return iter(self._sources)

    def __len__(self) -> int:
        return len(self._sources)


def unresolved_error(subject: str, unresolved: Unresolved) -> LabError:
    """Return the error for a value that the results depend on."""
    return usage(
        f"{subject} cannot be resolved: it depends on {unresolved}.",
        f"Give variables their values in a .tfvars file, or {FROM_STATE}",
    )


def state_resources(module: Mapping[str, Any]) -> Iterator[Resource]:
    """Yield the resources of a module in the output of `terraform show -json`."""
    for each in map(mapping, sequence(module.get("resources"))):
        yield Resource(config_text(each.get("type")), config_text(each.get("address")), mapping(each, "values"))
    for child in sequence(module.get("child_modules")):
        yield from state_resources(mapping(child))


def file_resources(texts: Mapping[Path, str], types: Collection[str], notes: Notes) -> Iterator[Resource]:
    """Yield the resources of some types that the files declare. The rest of each folder supplies what they refer to."""
    variable_files = {path: text for path, text in texts.items() if path.name.endswith(VARIABLE_FILES)}
    folders: defaultdict[Path, dict[Path, str]] = defaultdict(dict)
    for path, text in texts.items():
        if path not in variable_files:
            folders[path.parent][path] = text
    for folder, given in folders.items():
        automatic = [*sorted(folder.glob("terraform.tfvars*")), *sorted(folder.glob("*.auto.tfvars*"))]
        loaded = [(path, read_text(path)) for path in automatic if path.name.endswith(VARIABLE_FILES)]
        inputs: dict[str, Any] = {}
        for path, text in (*loaded, *variable_files.items()):
            notes.add("Read Terraform variables from", str(path))
            inputs |= _variables(path, text)
        yield from _Module((folder.resolve(),), given, inputs, notes).resources(types)


def _variables(path: Path, text: str) -> Mapping[str, Any]:
    if path.suffix == ".json":
        return mapping(next(iter(load_documents(text, str(path))), None))
    return _values_of(parse_file(text, str(path)), Scope({}, path.parent), "var")


class _Module:
    """The files of the last of `folders`; the others are its callers. Without `given`, all its files are imported."""

    def __init__(
        self,
        folders: tuple[Path, ...],
        given: Mapping[Path, str],
        inputs: Mapping[str, Any],
        notes: Notes,
        prefix: str = "",
    ) -> None:
        self._folders, self._inputs, self._notes, self._prefix = folders, inputs, notes, prefix
        names = {path.name for path in given}
        others = {path: read_text(path) for path in sorted(folders[-1].glob("*.tf")) if path.name not in names}
        self._files = {path: parse_file(text, str(path)) for path, text in {**others, **given}.items()}
        self._imported = given or others
        roots: dict[str, Any] = {"path": {"module": str(folders[-1]), "root": str(folders[0])}}
        self._scope = Scope(roots, folders[0])
        sources: defaultdict[str, dict[str, Callable[[], Any]]] = defaultdict(dict)
        for path, file in self._files.items():
            for block in file.blocks:
                if f"_{path.stem}".endswith("_override") and block.labels[0] not in ("terraform", "provider"):
                    raise usage(f"{path} overrides other Terraform files.", f"Instead, {FROM_STATE}")
                match block.labels:
                    case ["variable", name]:
                        sources["var"][name] = partial(self._variable, name, block)
                    case ["locals"]:
                        sources["local"] |= _attributes(block, self._scope)
                    case ["resource", kind, name]:
                        sources[kind][name] = partial(self._expand, block, f"{prefix}{kind}.{name}")
        roots |= {root: _LazyValues(root, each) for root, each in sources.items()}

    def resources(self, types: Collection[str]) -> Iterator[Resource]:
        for path, file in self._files.items():
            for block in file.blocks:
                match block.labels:
                    case ["resource", kind, name] if kind in types:
                        if path in self._imported or kind == "aws_msk_configuration":
                            for address, values in self._instances(block, f"{self._prefix}{kind}.{name}"):
                                yield Resource(kind, address, values)
                        else:
                            self._notes.omit("Kafka resources in files that were not given", path.name)
                    case ["resource", kind, _] if path in self._imported:
                        self._notes.omit("other kinds of resource", kind)
                    case ["module", name] if path in self._imported:
                        yield from self._called(block, f"{self._prefix}module.{name}", types)

    def _called(self, block: Block, address: str, types: Collection[str]) -> Iterator[Resource]:
        source = str(_values_of(block, self._scope, address)["source"])
        folder = (self._folders[-1] / source).resolve()
        if not source.startswith(("./", "../")) or not folder.is_dir() or folder in self._folders:
            self._notes.omit("Terraform modules that are not local; the state has their resources", address)
            return
        for instance, inputs in self._instances(block, address):
            yield from _Module((*self._folders, folder), {}, inputs, self._notes, f"{instance}.").resources(types)

    def _variable(self, name: str, block: Block) -> Any:
        declared = _values_of(block, self._scope, f"var.{name}")
        if name in self._inputs and (self._inputs[name] is not None or declared["nullable"] is not False):
            value = self._inputs[name]
        elif "default" in declared:
            self._notes.add("Used the defaults of these Terraform variables", name)
            value = declared["default"]
        else:
            raise Unresolved(f"var.{name}, which has no value")
        return self._scope.convert(value, block.attributes["type"]) if "type" in declared else value

    def _instances(self, block: Block, address: str) -> list[tuple[str, Mapping[str, Any]]]:
        expanded = _LazyValues(address, {"for_each": partial(self._expand, block, address)})["for_each"]
        if isinstance(expanded, Unresolved):
            raise unresolved_error(f"The number of instances of {address}", expanded)
        if isinstance(expanded, _LazyValues):
            return [(address, expanded)]
        return [(f"{address}[{key}]", values) for key, values in entries(expanded)]

    def _expand(self, block: Block, address: str) -> Any:
        """Return what a reference to the block is: its values, or a list or map of those of its instances."""
        scope = self._scope
        if "count" in block.attributes:
            size = count(to_text(scope.evaluate(block.attributes["count"])), f"The count of {address}", 100_000)
            return [
                _values_of(block, scope.with_names({"count": {"index": at}}), f"{address}[{at}]") for at in range(size)
            ]
        if "for_each" in block.attributes:
            collection = scope.evaluate(block.attributes["for_each"])
            pairs = (
                entries(collection)
                if isinstance(collection, Mapping)
                else [(to_text(each), each) for each in collection]
            )
            return {
                key: _values_of(block, scope.with_names({"each": {"key": key, "value": value}}), f"{address}[{key}]")
                for key, value in pairs
            }
        return _values_of(block, scope, address)


def _attributes(block: Block, scope: Scope) -> dict[str, Callable[[], Any]]:
    return {name: partial(scope.evaluate, node) for name, node in block.attributes.items()}


def _values_of(block: Block, scope: Scope, address: str) -> _LazyValues:
    nested = {inner.labels[-1]: partial(_nested, inner, scope, address) for inner in block.blocks}
    return _LazyValues(address, _attributes(block, scope) | nested)


def _nested(block: Block, scope: Scope, parent: str) -> list[_LazyValues]:
    name = block.labels[-1]
    if block.labels[0] != "dynamic":
        return [_values_of(block, scope, f"{parent}.{name}")]
    return [
        _values_of(block.blocks[0], scope.with_names({name: {"key": key, "value": value}}), f"{parent}.{name}")
        for key, value in entries(scope.evaluate(block.attributes["for_each"]))
    ]
