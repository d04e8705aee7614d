"""Translates the properties of Spring's listener container to the keys of a group's member.

The container commits when the listener returns (Spring: `KafkaMessageListenerContainer.processCommits`). It does not
wait for what the listener has sent with a `KafkaTemplate`. A property that the built-in member cannot follow leaves a
key unknown, so that the scenario must state it.
"""

from __future__ import annotations

from fencepost.scenario.language.client_files import names
from fencepost.scenario.language.client_files.entries import EntryReader
from fencepost.scenario.language.client_files.placeholders import Resolver, UnknownValueError
from fencepost.scenario.language.client_files.profiles import relaxed
from fencepost.scenario.language.client_files.settings import Setting
from fencepost.scenario.language.keys.config_from import Place

_COMMIT, _COMMIT_EACH, _INSTANCES = "commit", "commit-each", "instances"
_KEYS = {"listener.ackmode": (_COMMIT, _COMMIT_EACH), "listener.concurrency": (_INSTANCES,)}
_ACK_MODE_PROBLEMS = {
    **dict.fromkeys(("time", "count", "counttime"), "commits less often than after each batch, which is not simulated"),
    **dict.fromkeys(("manual", "manualimmediate"), "leaves it to your listener when to commit"),
}


def default_commit(section: Place) -> Setting:
    """Return when the container commits if the file has no `ack-mode`."""
    place = section.model_copy(update={"key": "listener.ack-mode"})
    return Setting(_COMMIT, "after-work", place, "consumer", is_implied=True)


def add_listener_property(reader: EntryReader, key: str, value: str) -> None:
    """Add a property of the container. It replaces an earlier value, such as that of another profile."""
    client_keys = _KEYS.get(relaxed(key.split(".")))
    if client_keys is None:
        reader.add_unused("the built-in consumer has no such setting", key)
        return
    resolver = Resolver(reader.lookup)
    try:
        resolved = resolver.resolve(value).strip()
        meaning = _concurrency(resolved) if _INSTANCES in client_keys else _ack_mode(resolved)
    except UnknownValueError as error:
        meaning = client_keys[0], None, str(error)
    for name in client_keys:
        reader.reading.listener.pop(name, None)
    if meaning is not None:
        name, own_value, problem = meaning
        place = reader.section.model_copy(update={"key": key})
        variables = tuple(resolver.defaults_used)
        reader.reading.listener[name] = Setting(name, own_value, place, "consumer", problem, variables)


def _ack_mode(value: str) -> tuple[str, str | None, str] | None:
    """Return a client's key, its value and why that is unknown, or None for the container's default."""
    mode = names.letters(value)
    if mode == "batch":
        return None
    if mode == "record":
        return _COMMIT_EACH, "record", ""
    return _COMMIT, None, _ACK_MODE_PROBLEMS.get(mode, "is none of Spring's modes")


def _concurrency(value: str) -> tuple[str, str | None, str] | None:
    """The file does not say how many processes there are, so it settles the number of consumers only for one each."""
    return None if value == "1" else (_INSTANCES, None, "runs several consumers in each process")
