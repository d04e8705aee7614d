"""The names of settings in `--set` and `--vary`: a whole path, the end of one, or a pattern with `*`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase

from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.lab.selectors import near_miss
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.client_files.precedence import without_replaced
from fencepost.scenario.language.document import Document, with_override
from fencepost.scenario.language.keys.client_configs import accepted_configs
from fencepost.scenario.language.keys.scenario import Scenario, check_schema
from fencepost.scenario.language.node_counts import with_racks_kept

_SECTIONS = ("cluster", "clients", "steps", "expect")
_TOP_LEVEL_KEYS = tuple(field.alias or name.replace("_", "-") for name, field in Scenario.model_fields.items())


def with_setting(document: Document, assignment: str) -> Document:
    """Apply one `NAME=VALUE`. Raises ScenarioError."""
    return with_settings(document, [assignment])[0]


def with_settings(document: Document, assignments: Sequence[str]) -> tuple[Document, tuple[str, ...]]:
    """Apply each `NAME=VALUE` in turn, and also return the paths that they set. Raises ScenarioError."""
    paths: list[str] = []
    for assignment in assignments:
        name, equals, value = assignment.partition("=")
        if not equals or not name.strip("/"):
            with_override(document, assignment)  # raises an error that explains the syntax
        for path in full_paths(name, document):
            document = with_racks_kept(document, with_override(document, f"{path}={value}"))
            paths.append(path)
        document = without_replaced(document)
    return document, tuple(paths)


def full_paths(name: str, document: Document) -> list[str]:
    """Return the paths that a name such as `acks`, `shop/acks` or `worker-*/work` stands for. Raises ScenarioError."""
    name = name.strip("/")
    is_pattern = "*" in name
    if is_pattern and not name.strip("*/"):
        raise ScenarioError([f"{name!r} matches every setting: name the one that you mean, as in '*/acks'"])
    if name.partition("/")[0] in _TOP_LEVEL_KEYS and not is_pattern:
        return [name]
    scenario = check_schema(document)
    written = [path for section in _SECTIONS for path in _paths(document.get(section), section)]
    of_clients, of_cluster = list(_client_paths(scenario)), list(_cluster_paths(scenario))
    # Brokers share some configs' names with clients, but a user who names no owner means the clients'.
    matches = _matching(name, written) or ([] if is_pattern else _matching(name, of_clients))
    matches = matches or _matching(name, [*of_clients, *of_cluster])
    matches = matches or _matching(name, list(_topic_paths(scenario)))
    if not matches:
        raise ScenarioError([_unknown(name, [*written, *of_clients, *of_cluster])])
    # Other clients, or the other topics of a pattern, may have the same setting at its default.
    settings = set(map(_without_owner, matches))
    defaults = _matching(name, [*of_clients, *_topic_paths(scenario)] if is_pattern else of_clients)
    matches += [path for path in defaults if path not in matches and _without_owner(path) in settings]
    is_one_client_setting = len(settings) == 1 and matches[0].startswith("clients/")
    if len(matches) > 1 and not is_pattern and not is_one_client_setting:
        raise ScenarioError([f"{name!r} could mean {' or '.join(matches)}: write the path that you mean"])
    return matches


def setting_paths(scenario: Scenario) -> list[str]:
    """Return the settings of the cluster, topics and clients that have a short name even if they are not written."""
    return [*_cluster_paths(scenario), *_topic_paths(scenario), *_client_paths(scenario)]


def _unknown(name: str, paths: Sequence[str]) -> str:
    known_names = sorted({*_TOP_LEVEL_KEYS, *(part for path in paths for part in path.split("/"))})
    guesses = (near_miss(part, known_names) for part in name.split("/") if part not in known_names)
    guess = next(filter(None, guesses), None)
    remedy = f"; did you mean {guess}?" if guess else ": write its whole path, such as clients/NAME/work"
    return f"the scenario has no setting {name!r}{remedy}"


def _without_owner(path: str) -> tuple[str, ...]:
    """Return the parts of a path, without the name of its client or topic."""
    match parts := path.split("/"):
        case ["clients" as owners, _, *rest] | ["cluster", "topics" as owners, _, *rest]:
            return (owners, *rest)
    return tuple(parts)


def _matching(name: str, paths: Sequence[str]) -> list[str]:
    """Return the paths that end with a name, which may leave out `config/`. A `*` does not match a slash."""
    patterns = f"/{name}".replace("/config/", "/").split("/")[1:]

    def matches(path: str) -> bool:
        ending = path.replace("/config/", "/").split("/")[-len(patterns) :]
        return len(ending) == len(patterns) and all(map(fnmatchcase, ending, patterns))

    return list(filter(matches, dict.fromkeys(paths)))


def _paths(value: object, path: str) -> Iterator[str]:
    """Yield the path of everything inside a value. Steps and checks go by their IDs."""
    if isinstance(value, list):
        value = {item["id"]: item for item in value if isinstance(item, dict) and "id" in item}
    if isinstance(value, dict):
        for key, inner in value.items():
            yield f"{path}/{key}"
            yield from _paths(inner, f"{path}/{key}")


def _client_paths(scenario: Scenario) -> Iterator[str]:
    for name, client in scenario.clients.items():
        keys = [f"config/{config}" for config in sorted(accepted_configs(client, client.library))]
        keys += ["instances", "library", "rack", "grace"]
        keys += ["restart-backoff"] if client.restarts_after_crash else []
        keys += ["acks", "rate", "size"] if client.produce else []
        keys += ["acks"] if client.is_plain_copier else []
        keys += ["compression-ratio"] if client.size else []
        keys += ["work", "commit"] if client.consume and client.group else []
        keys += ["committed"] if client.group else []
        yield from (f"clients/{name}/{key}" for key in keys)


def _cluster_paths(scenario: Scenario) -> Iterator[str]:
    """A config that both brokers and topics have is the brokers', which is the default of every topic."""
    yield from (f"cluster/{key}" for key in ("brokers", "controllers", "profile", "version"))
    yield from (f"cluster/config/{config}" for config in DEFINITIONS)
    yield from (path for path in _topic_paths(scenario) if path.rpartition("/")[2] not in DEFINITIONS)


def _topic_paths(scenario: Scenario) -> Iterator[str]:
    keys = [f"config/{config}" for config in TOPIC_DEFINITIONS]
    for topic in scenario.cluster.topics:
        yield from (f"cluster/topics/{topic}/{key}" for key in ("partitions", "replication-factor", *keys))
