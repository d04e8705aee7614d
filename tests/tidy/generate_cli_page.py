"""Writes docs/reference/cli.md from the commands' own help. Run it after changing a command."""

import textwrap
from collections import Counter
from pathlib import Path

import typer

from fencepost.cli import _module
from fencepost.cli.command_list import KAFKA_TOOLS, SECTIONS

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/cli.md"

VARIABLES = {
    "BOOTSTRAP_SERVERS": "The default of `--bootstrap-server` in Kafka's tools",
    "FENCEPOST_BROKER_WAIT_MS": "How long admin tools wait for a cluster to start. Default: 0, or 60000 in scripts",
    "FENCEPOST_HOME": "The directory for clusters and lesson progress. Default: `~/.fencepost`",
    "FENCEPOST_SEED": "Runs simulated tests with this seed only",
    "FENCEPOST_SEEDS": "The number of seeds for each simulated test",
    "FENCEPOST_TOKEN": "The token of the [HTTP API](../http.md). Default: random",
    "FENCEPOST_NODE_FILE": "The file in which a node in the image describes itself for `fencepost attach`",
    "FENCEPOST_RPC_PASSWORD": "With the variables of a Kafka image, the password that protects the gRPC port",
    "FENCEPOST_READY_FILE": "The file that `fencepost container` creates when the cluster is ready",
    "FENCEPOST_URL": "Printed by `up --http`: the address of the HTTP API",
    "FENCEPOST_RELAY_IMAGE": "The image that forwards connections to the brokers in a [Compose test](../compose.md)",
    "SCHEMA_REGISTRY_URL": "Printed by `up --schema-registry`: the address of the registry",
    "KAFKA_HOME": "An unpacked Apache Kafka, for `--on kafka`",
    "NO_COLOR": "Disables colored output",
    "XDG_CACHE_HOME": "The cache for compiled code and Kafka's jars. Default: `~/.cache`",
}
"""Environment variables that are not named after an option."""

OTHER_VARIABLES = (
    "A service under test gets `FENCEPOST_DIR`, `FENCEPOST_INSTANCE` and `FENCEPOST_UNIQUE` as "
    "[placeholders](service-tests.md#placeholders), and its `--feed` command gets `FENCEPOST_ID`. "
    "`FENCEPOST_ADMIN_PROPERTIES`, `FENCEPOST_ORDER` and `FENCEPOST_SETUP` are internal."
)

INTRODUCTION = "The [glossary](glossary.md) defines the terms on this page."

CONNECTION = ["--bootstrap-server", "--command-config", "--command-property"]

SHARED = ["--name", "--json"]
"""Options that are described once. A command in which one has another meaning or default describes it again."""

ALIASES = {"topic ls": "topic list", "topic rm": "topic delete"}
"""A command's second name, which gets no section of its own."""


def escaped(text):
    return " ".join((text or "").replace("\b", "").split()).replace("|", "\\|").replace("<", "&lt;")


def with_subcommands(path, command):
    if path not in ALIASES.values():
        yield path, command
    if path != "break":
        for name, subcommand in getattr(command, "commands", {}).items():
            yield from with_subcommands(f"{path} {name}", subcommand)


def commands_of(section):
    app = typer.Typer()
    for name, command in section.items():
        _module(command.folder, name).register(app)
    commands = typer.main.get_group(app).commands
    return [found for name in section for found in with_subcommands(name, commands[name])]


def options_of(command):
    return [each for each in command.params if each.param_type_name == "option" and not each.hidden]


def row(option):
    default = f" Default: `{option.default}`." if option.default and not option.is_flag else ""
    names = ", ".join(f"`{name}`" for name in (*option.opts, *option.secondary_opts))
    return f"| {names} | {escaped(option.help)}{default} |"


def option_table(rows):
    return ["| Option | Description |", "| --- | --- |", *rows, ""] if rows else []


def describe(path, command, shared_rows):
    arguments = [each.metavar or each.name.upper() for each in command.params if each.param_type_name == "argument"]
    yield from (f"### {path}", "")
    if arguments:
        yield from (f"`{' '.join(['fencepost', path, *arguments])}`", "")
    text, _, example = command.help.partition("\b")
    yield from (escaped(text), "")
    if example:
        yield from ("```sh", textwrap.dedent(example).strip(), "```", "")
    if path in ALIASES:
        yield from (f"`{ALIASES[path]}` is the same.", "")
    if path == "break":
        yield from ("[Faults and steps](faults.md) lists its subcommands and their options.", "")
    options = options_of(command)
    if path == "test":
        yield from ("See also the [guide](../testing-a-service.md) and the [reference](service-tests.md).", "")
    yield from option_table([row(each) for each in options if row(each) not in shared_rows])
    if shared := [f"`{each.opts[0]}`" for each in options if row(each) in shared_rows]:
        yield from (f"[Shared options](#shared-options): {', '.join(shared)}.", "")


def kafka_tools(commands):
    yield "`fencepost COMMAND --help` lists a tool's options, and [the guide](../tools.md) has examples."
    yield from (f"Tools that connect to a cluster take {', '.join(f'`{name}`' for name in CONNECTION)}.", "")
    yield from (f"The tools are {', '.join(f'`{path}`' for path, _ in commands)}.", "")


def variables(commands):
    yield from ("## Environment variables", "", "| Variable | Meaning |", "| --- | --- |")
    yield from (f"| `{name}` | {text} |" for name, text in sorted(VARIABLES.items()))
    yield from ("", OTHER_VARIABLES)
    yield from ("", "Each of these variables sets the default of the option that it is named after:", "")
    for path, command in commands:
        if names := [f"`{each.envvar}`" for each in options_of(command) if each.envvar not in (None, *VARIABLES)]:
            yield f"- For `{path}`: {', '.join(names)}."


def page():
    sections = {title: commands_of(section) for title, section in SECTIONS.items()}
    commands = [found for section in sections.values() for found in section]
    options = [option for _, command in commands for option in options_of(command)]
    shared_rows = [Counter(row(each) for each in options if name in each.opts).most_common(1)[0][0] for name in SHARED]
    lines = ["# Commands and environment variables", "", "<!-- Generated by `make generate` -->", ""]
    lines += [INTRODUCTION, ""]
    for title, section in sections.items():
        lines += [f"## {title}", ""]
        if title == KAFKA_TOOLS:
            lines += kafka_tools(section)
        else:
            lines += [line for path, command in section for line in describe(path, command, shared_rows)]
    return "\n".join([*lines, "## Shared options", "", *option_table(shared_rows), *variables(commands), ""])
