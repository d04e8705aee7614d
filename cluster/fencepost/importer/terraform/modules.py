"""Lists the resources of Terraform files or of a state, with `count`, `for_each` and local modules expanded.

Attributes are evaluated only when they are read, so the rest of a project may use anything.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from fencepost.importer.limits import Budget, too_large
from fencepost.importer.notes import Notes
from fencepost.importer.terraform.expressions import INVALID, Scope
from fencepost.importer.terraform.syntax import FROM_STATE, Block, parse_file, parts, source_of
from fencepost.importer.terraform.values import Unresolved, entries, to_text
from fencepost.importer.yaml_values import config_text, count, load_documents, mapping, sequence
from fencepost.lab.errors import LabError
from fencepost.lab.text_files import read_text
from fencepost.tools.errors import usage

VARIABLE_FILES = (".tfvars", ".tfvars.json")

_UNREAD_FILES = (".tf.json", ".tofu", ".tofu.json")
_WORK_MAX = 1_000_000
"""Evaluations of one syntax node. That takes a few seconds, and is enough for 10,000 instances of a module."""

_INSTANCE_COST = 10


@dataclass(frozen=True)
class Provider:
    """A configuration of a provider, such as `kafka.eu`. It has no values if the files lack its block."""

    name: str
    root: Path
    values: Mapping[str, Any]


@dataclass(frozen=True)
class Resource:
    """One instance of a resource. As in a state, each kind of nested block is a list of mappings in `values`."""

    type: str
    address: str
    values: Mapping[str, Any]
    provider: Provider | None = None
    """None in a state, which does not record it."""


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
    for resource in map(mapping, sequence(module.get("resources"))):
        yield Resource(
            config_text(resource.get("type")), config_text(resource.get("address")), mapping(resource, "values")
        )
    for child in sequence(module.get("child_modules")):
        yield from state_resources(mapping(child))


def file_resources(texts: Mapping[Path, str], types: Collection[str], notes: Notes) -> Iterator[Resource]:
    """Yield the resources that the files declare. The rest of each folder supplies what they refer to.

    Only those of the given types are expanded. Each other one is yielded once, without values.
    """
    project = _Project(types, notes)
    variable_files = {path: text for path, text in texts.items() if path.name.endswith(VARIABLE_FILES)}
    folders: defaultdict[Path, dict[Path, str]] = defaultdict(dict)
    for path, text in texts.items():
        if path.name.endswith((".tf.json", ".tofu.json")):
            raise usage(
                f"{path} is in Terraform's JSON syntax, which Fencepost does not read.", f"Instead, {FROM_STATE}"
            )
        if path not in variable_files:
            folders[path.parent][path] = text
    for folder, given in folders.items():
        automatic = [*sorted(folder.glob("terraform.tfvars*")), *sorted(folder.glob("*.auto.tfvars*"))]
        loaded = [(path, read_text(path)) for path in automatic if path.name.endswith(VARIABLE_FILES)]
        inputs: dict[str, Any] = {}
        for path, text in (*loaded, *variable_files.items()):
            notes.remark("Read Terraform variables from", str(path))
            inputs |= _variables(path, text, project.budget)
        for path in () if variable_files else sorted(folder.glob("*.tfvars*")):
            if path not in automatic and path.name.endswith(VARIABLE_FILES):
                notes.cannot_apply("Terraform variable files that were not given", path.name, unknown="topic-settings")
        root = _Call((folder.resolve(),), inputs, providers={})
        yield from _Module(project, root, project.parse_folder(folder, given), given).resources()


def _variables(path: Path, text: str, budget: Budget) -> Mapping[str, Any]:
    if path.suffix == ".json":
        return mapping(next(iter(load_documents(text, str(path))), None))
    return _values_of(parse_file(text, str(path)), Scope({}, path.parent, budget), "var")


class _Project:
    """What the modules of an import share."""

    def __init__(self, types: Collection[str], notes: Notes) -> None:
        self.types, self.notes = types, notes
        error = too_large("evaluating its Terraform takes", _WORK_MAX, "steps", f"Check its counts, or {FROM_STATE}")
        self.budget = Budget(_WORK_MAX, error)
        self._parsed: dict[Path, dict[Path, Block]] = {}

    def module_files(self, folder: Path) -> dict[Path, Block]:
        """Return the files of a called module, which is parsed once for all its instances."""
        if folder not in self._parsed:
            self._parsed[folder] = self.parse_folder(folder, {})
        return self._parsed[folder]

    def parse_folder(self, folder: Path, given: Mapping[Path, str]) -> dict[Path, Block]:
        """Parse the given files and their neighbors. A neighbor that cannot be read is noted. Raises LabError."""
        files, names = {}, {path.name for path in given}
        for path in sorted(folder.glob("*.t*")):
            if path.name in names or path.name.startswith(".") or not path.name.endswith((".tf", *_UNREAD_FILES)):
                continue
            if path.suffix == ".tf":
                with suppress(LabError):  # noted below
                    files[path] = parse_file(read_text(path), str(path))
            if path not in files and _is_override(path):
                raise _override_error(path)
            if path not in files:
                self.notes.cannot_apply(
                    "Terraform files that Fencepost cannot read; see terraform show -json",
                    path.name,
                    unknown="other-topics",
                )
        files |= {path: parse_file(text, str(path)) for path, text in given.items()}
        for path, file in files.items():
            if _is_override(path) and any(block.labels[0] not in ("terraform", "provider") for block in file.blocks):
                raise _override_error(path)
        return files


def _is_override(path: Path) -> bool:
    return f"_{path.name.removesuffix('.json').rpartition('.')[0]}".endswith("_override")


def _override_error(path: Path) -> LabError:
    return usage(f"{path} overrides other Terraform files.", f"Instead, {FROM_STATE}")


@dataclass(frozen=True)
class _Call:
    """One instance of a module. The last of `folders` is its own, and the others are those of its callers."""

    folders: tuple[Path, ...]
    inputs: Mapping[str, Any]
    providers: Mapping[str, Provider]
    prefix: str = ""


class _Module:
    """Evaluates one instance of a module. Only the resources in the `imported` files are listed."""

    def __init__(self, project: _Project, call: _Call, files: Mapping[Path, Block], imported: Collection[Path]) -> None:
        self._project, self._notes, self._call, self._files, self._imported = (
            project,
            project.notes,
            call,
            files,
            imported,
        )
        roots: dict[str, Any] = {"path": {"module": str(call.folders[-1]), "root": str(call.folders[0])}}
        self._scope = Scope(roots, call.folders[0], project.budget)
        sources: defaultdict[str, dict[str, Callable[[], Any]]] = defaultdict(dict)
        blocks = [block for file in files.values() for block in file.blocks]
        project.budget.spend(_INSTANCE_COST + sum(1 + len(block.attributes) / 10 for block in blocks))
        for block in blocks:
            match block.labels:
                case ["variable", name]:
                    sources["var"][name] = partial(self._variable, name, block)
                case ["locals"]:
                    sources["local"] |= _attributes(block, self._scope)
                case ["resource", kind, name]:
                    sources[kind][name] = partial(self._expand, block, f"{call.prefix}{kind}.{name}")
        roots |= {root: _LazyValues(root, source) for root, source in sources.items()}
        self._providers = dict(call.providers)
        for block in blocks:
            if block.labels[0] == "provider" and block.attributes.keys() - {"alias"}:
                values = _values_of(block, self._scope, "provider")
                name = f"{block.labels[-1]}.{values['alias']}" if "alias" in values else block.labels[-1]
                self._providers[name] = Provider(call.prefix + name, call.folders[0], values)

    def resources(self) -> Iterator[Resource]:
        prefix = self._call.prefix
        for path, file in self._files.items():
            for block in file.blocks:
                match block.labels:
                    case ["resource", kind, name] if kind not in self._project.types:
                        yield Resource(kind, f"{prefix}{kind}.{name}", {})
                    case ["resource", kind, name] if path in self._imported or kind == "aws_msk_configuration":
                        written = block.attributes.get("provider")
                        provider = self._provider(kind.partition("_")[0] if written is None else source_of(written))
                        for address, values in self._instances(block, f"{prefix}{kind}.{name}"):
                            yield Resource(kind, address, values, provider)
                    case ["module", name] if path in self._imported:
                        yield from self._called(block, f"{prefix}module.{name}")
                    case ["resource" | "module", *_]:
                        self._notes.cannot_apply(
                            "Kafka resources or modules in files that were not given", path.name, unknown="other-topics"
                        )

    def _provider(self, name: str) -> Provider:
        return self._providers.get(name, Provider(name, self._call.folders[0], {}))

    def _called(self, block: Block, address: str) -> Iterator[Resource]:
        source, callers = str(_values_of(block, self._scope, address)["source"]), self._call.folders
        folder = (callers[-1] / source).resolve()
        if not source.startswith(("./", "../")) or not folder.is_dir() or folder in callers:
            self._notes.cannot_apply(
                "Terraform modules that are not local; see terraform show -json", address, unknown="other-topics"
            )
            return
        providers = {name: provider for name, provider in self._providers.items() if "." not in name}
        if "providers" in block.attributes:
            pairs = next(block.attributes["providers"].find_data("object"), None)
            for inner, outer in map(parts, parts(pairs) if pairs else ()):
                providers[source_of(inner).strip('"')] = self._provider(source_of(outer).strip('"'))
        for instance, inputs in self._instances(block, address):
            files = self._project.module_files(folder)
            call = _Call((*callers, folder), inputs, providers, f"{instance}.")
            yield from _Module(self._project, call, files, files).resources()

    def _variable(self, name: str, block: Block) -> Any:
        declared = _values_of(block, self._scope, f"var.{name}")
        if name in self._call.inputs and (self._call.inputs[name] is not None or declared["nullable"] is not False):
            value = self._call.inputs[name]
        elif "default" in declared:
            self._notes.assume("Used the defaults of these Terraform variables", name, unknown="topic-settings")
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
            scope.budget.spend(size * _INSTANCE_COST)
            return [
                _values_of(block, scope.with_names({"count": {"index": at}}), f"{address}[{at}]") for at in range(size)
            ]
        if "for_each" in block.attributes:
            collection = scope.evaluate(block.attributes["for_each"])
            pairs = (
                entries(collection)
                if isinstance(collection, Mapping)
                else [(to_text(element), element) for element in collection]
            )
            scope.budget.spend(len(pairs) * _INSTANCE_COST)
            return {
                key: _values_of(block, scope.with_names({"each": {"key": key, "value": value}}), f"{address}[{key}]")
                for key, value in pairs
            }
        return _values_of(block, scope, address)


def _attributes(block: Block, scope: Scope) -> dict[str, Callable[[], Any]]:
    return {name: partial(scope.evaluate, node) for name, node in block.attributes.items()}


def _values_of(block: Block, scope: Scope, address: str) -> _LazyValues:
    by_name: defaultdict[str, list[Block]] = defaultdict(list)
    for inner in block.blocks:
        by_name[inner.labels[-1]].append(inner)
    nested = {name: partial(_nested, blocks, scope, f"{address}.{name}") for name, blocks in by_name.items()}
    return _LazyValues(address, _attributes(block, scope) | nested)


def _nested(blocks: Sequence[Block], scope: Scope, address: str) -> list[_LazyValues]:
    """Return the instances of all static and dynamic blocks with one name."""
    instances = []
    for block in blocks:
        if block.labels[0] != "dynamic":
            instances.append(_values_of(block, scope, address))
            continue
        pairs = entries(scope.evaluate(block.attributes["for_each"]))
        scope.budget.spend(len(pairs) * _INSTANCE_COST)
        for key, value in pairs:
            inner = scope.with_names({block.labels[-1]: {"key": key, "value": value}})
            instances.append(_values_of(block.blocks[0], inner, address))
    return instances
