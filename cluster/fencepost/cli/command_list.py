"""The commands, by section of `fencepost --help`. Each has a module with `register(app)` in its section's folder."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Annotated, Any, NamedTuple

import typer
from typer.core import TyperGroup

from fencepost import __version__


class Section(NamedTuple):
    """Commands of one kind: the folder that holds their files, and their names."""

    folder: str
    commands: Sequence[str]


SECTIONS: Mapping[str, Section] = {
    "Your own service": Section("scenarios", ("test",)),
    "A cluster on this machine": Section("clusters", ("up", "attach", "ps", "topic", "logs", "down")),
    "Faults": Section("faults", ("break", "faults", "heal")),
    "Scenarios": Section(
        "scenarios",
        ("learn", "scenarios", "run", "explore", "replay", "check", "new", "import", "validate", "schema", "export"),
    ),
    "Kafka's command-line tools": Section(
        "tools",
        (
            "console-producer",
            "console-consumer",
            "console-share-consumer",
            "topics",
            "configs",
            "acls",
            "consumer-groups",
            "share-groups",
            "transactions",
            "get-offsets",
            "reassign-partitions",
            "leader-election",
            "metadata-quorum",
            "features",
            "log-dirs",
            "dump-log",
            "producer-perf-test",
            "consumer-perf-test",
        ),
    ),
    "Services": Section("services", ("ui", "schema-registry", "node", "container")),
}
_SENTENCE_MAX = 200
COMMANDS: Mapping[str, str] = {name: section.folder for section in SECTIONS.values() for name in section.commands}
"""Each command's name, and the folder of its file."""


def _show_version(is_asked: bool) -> None:
    if is_asked:
        typer.echo(f"fencepost {__version__}")
        raise typer.Exit


def root(
    version: Annotated[
        bool, typer.Option("--version", help="Show the version.", is_eager=True, callback=_show_version)
    ] = False,
) -> None:
    """A Kafka-compatible cluster you can break."""


_ELSEWHERE: Mapping[str, str] = {
    "start": "up",
    "create": "up",
    "stop": "down",
    "delete": "down",
    "purge": "down --purge",
    "status": "ps",
    "list": "ps",
    "kill": "break kill",
    "produce": "console-producer",
    "consume": "console-consumer",
}
"""What other tools call our commands."""


class FullHelpGroup(TyperGroup):
    """A command group whose help does not truncate the descriptions of its subcommands."""

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """Write them, in the order in which they were added."""
        write_section(formatter, "Commands", self.commands)


class CommandList(TyperGroup):
    """The `fencepost` command, whose help lists the others by what they are for."""

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Find the command. A word of other tools leads to ours."""
        if args and args[0] in _ELSEWHERE and args[0] not in self.commands:
            ctx.fail(f"No such command '{args[0]}'. Did you mean '{_ELSEWHERE[args[0]]}'?")
        return super().resolve_command(ctx, args)

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """Write the sections."""
        for title, section in SECTIONS.items():
            write_section(formatter, title, {name: self.commands[name] for name in section.commands})


def write_section(formatter: Any, title: str, commands: Mapping[str, Any]) -> None:
    """Write a section of a command's help: each command with its first sentence, however long."""
    with formatter.section(title):
        formatter.write_dl([(name, each.get_short_help_str(limit=_SENTENCE_MAX)) for name, each in commands.items()])
