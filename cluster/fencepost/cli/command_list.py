"""The commands, by section of `fencepost --help`. Each has a module with `register(app)` in its section's folder."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Annotated, Any, NamedTuple

import typer
from typer.core import TyperCommand, TyperGroup

from fencepost import __version__
from fencepost.cli.suggestions import meant_command, meant_options


class Command(NamedTuple):
    """The folder of a command's module, and its summary, so that `fencepost --help` imports no command."""

    folder: str
    summary: str


KAFKA_TOOLS = "Kafka's command-line tools, with the same flags"

SECTIONS: Mapping[str, Mapping[str, Command]] = {
    "Run a local cluster": {
        "up": Command("clusters", "Start a cluster."),
        "top": Command("clusters", "Watch its replicas and clients, and break it with keys."),
        "ps": Command("clusters", "Show its nodes and bootstrap servers."),
        "topic": Command("clusters", "Create, list, describe and remove its topics."),
        "sample": Command("clusters", "Start and stop a sample producer and consumer."),
        "logs": Command("clusters", "Print its nodes' logs."),
        "ui": Command("clusters", "Open the web UI for clusters, runs and lessons."),
        "down": Command("clusters", "Stop a cluster, and keep, copy or remove its data."),
    },
    "Experiment with faults": {
        "test": Command("experiments", "Test whether your service loses or duplicates records."),
        "break": Command("experiments", "Inject a fault, add a broker or move a partition."),
        "faults": Command("experiments", "List the active faults."),
        "heal": Command("experiments", "Undo a fault."),
        "scenarios": Command("experiments", "List the bundled scenarios and incidents."),
        "run": Command("experiments", "Run a scenario and check its result."),
        "tune": Command("experiments", "Find settings that survive all faults of a scenario."),
        "new": Command("experiments", "Create a scenario file."),
        "import": Command("experiments", "Print a scenario that models your own Kafka cluster."),
        "validate": Command("experiments", "Find mistakes in a scenario file."),
        "explore": Command("experiments", "Search for failures with random faults."),
        "replay": Command("experiments", "Repeat a saved run from its seed."),
        "trace": Command("experiments", "Show the messages between nodes as a sequence diagram."),
        "check": Command("experiments", "Find anomalies in a file of clients' sends and polls."),
        "schema": Command("experiments", "Print the JSON Schema of scenarios."),
    },
    "Learn Kafka": {
        "learn": Command("learning", "Take a lesson or solve an exercise."),
        "progress": Command("learning", "Export your answers, to hand them in."),
        "assignment": Command("learning", "Write a replication rule, and test it in the brokers."),
        "export": Command("learning", "Write the course as a static website."),
        "grade": Command("learning", "Grade a folder of students' answers into CSV."),
    },
    "Containers and services": {
        "attach": Command("servers", "Attach to a Compose project to inject faults."),
        "container": Command("servers", "Run the container image's entry point."),
        "node": Command("servers", "Run a single node."),
        "schema-registry": Command("servers", "Serve a schema registry."),
    },
    KAFKA_TOOLS: {
        "console-producer": Command("tools", "Send a record for each line of input."),
        "console-consumer": Command("tools", "Print the records of a topic."),
        "console-share-consumer": Command("tools", "Print records as a member of a share group."),
        "topics": Command("tools", "Create, list, describe, alter or delete topics."),
        "configs": Command("tools", "Describe or alter configs, quotas and credentials."),
        "acls": Command("tools", "List, add or remove access control lists."),
        "consumer-groups": Command("tools", "List, describe, reset or delete consumer groups."),
        "share-groups": Command("tools", "List, describe, reset or delete share groups."),
        "transactions": Command("tools", "List, describe or abort transactions."),
        "get-offsets": Command("tools", "Print the offsets of partitions."),
        "reassign-partitions": Command("tools", "Move replicas to other brokers."),
        "leader-election": Command("tools", "Elect partition leaders."),
        "metadata-quorum": Command("tools", "Describe or change the controller quorum."),
        "features": Command("tools", "Describe or change feature levels."),
        "log-dirs": Command("tools", "Describe log directories."),
        "dump-log": Command("tools", "Print segments, indexes and producer snapshots."),
        "producer-perf-test": Command("tools", "Measure producer throughput and latency."),
        "consumer-perf-test": Command("tools", "Measure consumer throughput."),
    },
}
COMMANDS: Mapping[str, Command] = {name: command for section in SECTIONS.values() for name, command in section.items()}

_COMMON_COMMANDS = frozenset(
    {"up", "top", "ps", "topic", "ui", "down", "test", "break", "heal", "scenarios", "run", "tune", "learn"}
)
"""`fencepost --help` describes these and only names the others, so that it fits on one screen."""

_SENTENCE_MAX = 200
_TYPE_NAME = re.compile(r" <(?:list\[)?(int|float|str|path|file|directory|filename)(?: range)?\]?>$")
_PLACEHOLDERS = {"int": "N", "float": "NUMBER", "str": "TEXT", "directory": "DIR", "filename": "FILE"}


def _show_version(is_requested: bool) -> None:
    if is_requested:
        typer.echo(f"fencepost {__version__}")
        raise typer.Exit


def root(
    version: Annotated[
        bool, typer.Option("--version", help="Show the version.", is_eager=True, callback=_show_version)
    ] = False,
) -> None:
    """A Kafka-compatible cluster you can break. Every command has its own --help.

    Start with `fencepost run demo` to see a failover, `fencepost up --sample` to get a cluster, or `fencepost learn` to
    take the course.
    """


class FullHelpGroup(TyperGroup):
    """A command group whose help does not truncate the descriptions of its subcommands."""

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """Write each subcommand with its first sentence, in the order in which they were added."""
        self.write_commands("Commands", list(self.commands), formatter)

    def write_commands(self, title: str, names: Sequence[str], formatter: Any) -> None:
        """Write one section of subcommands."""
        with formatter.section(title):
            formatter.write_dl([(name, self.commands[name].get_short_help_str(_SENTENCE_MAX)) for name in names])


def with_option_sections(
    sections: Mapping[str, Sequence[str]], *, example: str = "", base: type[TyperCommand] = TyperCommand
) -> type[TyperCommand]:
    """Return the class of a command whose help groups its options, after an example.

    `sections` lists parameter names by title. The parameters that it omits come last.
    """

    class SectionedCommand(base):  # type: ignore[valid-type,misc]
        def format_options(self, ctx: Any, formatter: Any) -> None:
            if example:
                with formatter.section("Example"):
                    _write_lines([example], formatter)
            records = {parameter.name: parameter.get_help_record(ctx) for parameter in self.get_params(ctx)}
            listed = {title: [records.pop(name) for name in names] for title, names in sections.items()}
            for title, section in {**listed, "Other options": list(records.values())}.items():
                with formatter.section(title):
                    formatter.write_dl([record for record in section if record is not None], col_max=24)

    return SectionedCommand


class CommandList(TyperGroup):
    """The `fencepost` command, whose help groups the subcommands by use."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parse the options before the command's name. An unknown one must leave no old `--summary` behind either."""
        try:
            return super().parse_args(ctx, list(args))  # the parser empties its list
        except Exception as error:
            if _is_unknown_option(error):
                self._withdraw_summary(args)
            raise

    def _withdraw_summary(self, args: list[str]) -> None:
        from fencepost.cli.summary_file import SummaryCommand

        name = next((word for word in args if word in self.commands), "")
        if isinstance(command := self.commands.get(name), SummaryCommand):
            context = command.context_class(command, **command.context_settings)
            position = args.index(name)
            command.withdraw_named_summary(context, args[:position] + args[position + 1 :])

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Find the command, or suggest the one that another tool's name stands for."""
        if args and args[0] not in COMMANDS and (meant := meant_command(args[0], COMMANDS)):
            ctx.fail(f"No such command '{args[0]}'. Did you mean '{meant}'?")
        command = COMMANDS.get(args[0]) if args else None
        takes_brokers = command is not None and (command.folder == "tools" or args[0] == "import")
        if takes_brokers and any(word.partition("=")[0] == "--zookeeper" for word in args):
            ctx.fail("Kafka 4 has no ZooKeeper. Replace --zookeeper with a broker: --bootstrap-server localhost:9092")
        return super().resolve_command(ctx, args)

    def invoke(self, ctx: Any) -> Any:
        """Run the command, with better suggestions for an unknown option."""
        try:
            return super().invoke(ctx)
        except Exception as error:
            if _is_unknown_option(error):
                _improve_suggestions(error)
            raise

    def get_command(self, ctx: Any, cmd_name: str) -> Any:
        """Return a command whose help shows no Python type names."""
        command = super().get_command(ctx, cmd_name)
        if command is not None:
            _hide_type_names(command)
        return command

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """Write each section's common commands with their summaries, and then the names of its other commands."""
        for title, section in SECTIONS.items():
            rows = [(name, command.summary) for name, command in section.items() if name in _COMMON_COMMANDS]
            others = ", ".join(name for name in section if name not in _COMMON_COMMANDS)
            with formatter.section(title):
                if rows:
                    formatter.write_dl(rows)
                if others:
                    _write_names(f"Also: {others}" if rows else others, formatter)


def _is_unknown_option(error: Exception) -> bool:
    """NoSuchOption is Click's class or Typer's own, depending on Typer's version."""
    return type(error).__name__ == "NoSuchOption"


def _write_names(text: str, formatter: Any) -> None:
    """Write a paragraph of names. The formatter's own wrapping would split them at their hyphens."""
    _write_lines(textwrap.wrap(text, formatter.width - formatter.current_indent, break_on_hyphens=False), formatter)


def _write_lines(lines: Sequence[str], formatter: Any) -> None:
    indent = " " * formatter.current_indent
    for line in lines:
        formatter.write(f"{indent}{line}\n")


def _improve_suggestions(error: Any) -> None:
    if error.ctx is not None and (meant := meant_options(error.option_name, error.ctx.command)):
        error.possibilities = meant


def _hide_type_names(command: Any) -> None:
    """Typer shows `--seeds <int range>` for a parameter without a metavar, and has no setting to change that."""
    for parameter in command.params:
        parameter.get_help_record = partial(_plain_help_record, parameter)
    for subcommand in getattr(command, "commands", {}).values():
        _hide_type_names(subcommand)


def _plain_help_record(parameter: Any, ctx: Any) -> tuple[str, str] | None:
    def placeholder(match: re.Match[str]) -> str:
        return "" if parameter.param_type_name == "argument" else f" {_PLACEHOLDERS.get(match[1], match[1].upper())}"

    record = type(parameter).get_help_record(parameter, ctx)
    return None if record is None else (_TYPE_NAME.sub(placeholder, record[0]), record[1])
