"""Finds the command or option that a user probably meant, where spelling alone would suggest a wrong one or none."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

_COMMANDS = {
    **dict.fromkeys(("start", "create"), "up"),
    **dict.fromkeys(("stop", "delete"), "down"),
    "purge": "down --purge",
    **dict.fromkeys(("status", "list", "ls", "nodes", "brokers"), "ps"),
    **dict.fromkeys(("watch", "monitor", "dashboard", "view", "show"), "top"),
    **dict.fromkeys(("produce", "producer"), "console-producer"),
    **dict.fromkeys(("consume", "consumer"), "console-consumer"),
    **dict.fromkeys(("undo", "fix", "recover", "restore"), "heal"),
    **dict.fromkeys(("save", "snapshot", "backup"), "down --help"),
    "config": "configs",
    "describe": "topic describe",
    "groups": "consumer-groups",
    "scale": "break add-broker",
}
"""The names that other tools use for these commands."""


def meant_command(word: str, commands: Collection[str]) -> str | None:
    """Return the command line that an unknown command stands for, if it is not just a misspelling."""
    from fencepost.base.fault_catalogue import BY_VERB

    kafka_tool = word.removeprefix("kafka-").removesuffix(".sh")
    if kafka_tool in commands:
        return kafka_tool
    return _COMMANDS.get(word) or (f"break {word}" if word in BY_VERB else None)


def meant_options(unknown: str, command: Any) -> list[str]:
    """Return the options that contain an unknown one as whole words, or that set the Kafka config of that name."""
    words = unknown.lstrip("-").replace(".", "-").replace("_", "-")
    if len(words) < 2:
        return []
    return [
        option.opts[-1]
        for option in command.params
        if option.param_type_name == "option" and not option.hidden
        if any(f"-{words}-" in f"{name}-" for name in option.opts) or _config_of(option) == words
    ]


def _config_of(option: Any) -> str:
    """The help of an option that sets a client config begins with that config's name, as in `linger.ms: how long`."""
    first = (option.help or "").partition(" ")[0].rstrip(".,:;")
    return first.replace(".", "-") if "." in first else ""
