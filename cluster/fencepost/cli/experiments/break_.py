"""`fencepost break`: one subcommand for each fault and operator step of the catalogue."""

from __future__ import annotations

import inspect
import re
import shlex
from collections.abc import Callable
from typing import TYPE_CHECKING, Annotated, Any

import typer
from typer.core import TyperCommand

from fencepost.base.fault_catalogue import BY_VERB, CATALOGUE, OPTIONS, FaultKind, Option
from fencepost.cli.command_list import FullHelpGroup
from fencepost.cli.experiments.break_examples import example_command, flag_of, is_list, needed_flags
from fencepost.cli.fault_text import targets_text
from fencepost.cli.min_isr_note import MIN_ISR, note_capped_min_isr
from fencepost.cli.options import DEFAULT, JsonOption, NameOption
from fencepost.cli.show import say, show_json
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.faults.parsing import fault_request
from fencepost.lab.home import name_flag
from fencepost.lab.supervisor.client import send_command

if TYPE_CHECKING:
    from pydantic.fields import FieldInfo

_HELP = {
    "nodes": "One or more of b1, leader(orders-0), followers(orders-0), brokers, ...",
    "link": "One direction of a link between nodes, or with a client's ID: 'b1 -> b2', 'shop -> brokers'.",
    "sides": "Two or more sides, each a selector or several with commas.",
    "operation": "The step's keys as in a scenario: a YAML mapping, or KEY=VALUE words.",
}
_DEFAULT_RATE = {"drop": "100%"}
_COMMON = ("kill", "stop", "pause", "start", "isolate", "partition", "slow", "add-broker", "reassign")
_TITLES = {
    "process": "Processes",
    "network": "Network",
    "disk": "Disks",
    "requests": "Client requests",
    "clock": "Clocks",
    "operation": "Operator steps",
}
"""The section of `--help` for each group of the catalogue."""


class _Verbs(FullHelpGroup):
    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """Write the common faults, and then the others by group."""
        others = [kind for kind in CATALOGUE if kind.verb not in _COMMON]
        groups = {title: [kind.verb for kind in others if kind.group == group] for group, title in _TITLES.items()}
        for title, verbs in {"Common": _COMMON, **groups}.items():
            self.write_commands(title, verbs, formatter)

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Find the fault, or suggest a command that is not one."""
        if args[0] in ("heal", "faults"):
            ctx.fail(f"No such command '{args[0]}'. Did you mean 'fencepost {args[0]}'?")
        return super().resolve_command(ctx, args)


class _FaultCommand(TyperCommand):
    def format_epilog(self, ctx: Any, formatter: Any) -> None:
        """Write an operator step's keys, and the example on one line, so that it can be copied."""
        from fencepost.lab.operations.models import OPERATIONS

        if operation := OPERATIONS.get(ctx.command.name):
            with formatter.section("Keys"):
                formatter.write_dl([_key(field) for field in operation.model_fields.values()])
        formatter.write(f"\nExample:\n  {example_command(BY_VERB[ctx.command.name])}\n")


class _LinkCommand(_FaultCommand):
    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Explain an unquoted arrow, of which the shell passes on only the minus sign."""
        if any(word.endswith("-") and word != "--" for word in args) and not any("->" in word for word in args):
            raise LabError(
                "The link has no destination. Without quotes, the shell takes the > of an arrow as a redirection, "
                "and creates an empty file.",
                f"Quote the link: {_completed(BY_VERB[str(self.name)], ['b1 -> b2'])}",
                USAGE,
            )
        return super().parse_args(ctx, [" ->" if word == "->" else word for word in args])  # it is not an option


class _SidesCommand(_FaultCommand):
    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Explain an unquoted arrow between the sides."""
        has_minus_sign = "-" in args
        remaining = super().parse_args(ctx, args)
        if has_minus_sign:
            raise LabError(
                "A minus sign is not a side. If you typed an arrow, the shell took its > as a redirection.",
                f"Give each side as one argument: fencepost break {self.name} b1 b2{name_flag(ctx.params['name'])}",
                USAGE,
            )
        return remaining


_COMMAND_CLASSES: dict[str, type[TyperCommand]] = {"link": _LinkCommand, "sides": _SidesCommand}


def register(app: typer.Typer) -> None:
    group = typer.Typer(
        cls=_Verbs,
        no_args_is_help=True,
        help="Inject a fault into a running cluster, or make an admin change. `fencepost heal` undoes faults.",
    )
    for kind in CATALOGUE:
        group.command(kind.verb, help=_help(kind), cls=_COMMAND_CLASSES.get(kind.takes, _FaultCommand))(_command(kind))
    app.add_typer(group, name="break")


def _help(kind: FaultKind) -> str:
    """Return a fault's help text: its effect and its limitations."""
    return " ".join(_sentence(text) for text in (kind.text, kind.limits) if text)


def _sentence(text: str) -> str:
    return f"{text[0].upper()}{text[1:]}."


def _key(field: FieldInfo) -> tuple[str, str]:
    """Return the name and the help text of an operator step's key."""
    return str(field.alias), f"{field.description}  [required]" if field.is_required() else str(field.description)


def _command(kind: FaultKind) -> Callable[..., None]:
    """Build a fault's command. The options come from the catalogue, so the signature for Typer is generated."""

    def command(**given: Any) -> None:
        _break(kind, given)

    parameters = {"targets": _targets(kind)}
    parameters |= {name.replace("-", "_"): _option(kind, OPTIONS[name]) for name in kind.options}
    if kind.group == "network":
        text = "A Kafka client.id that selectors may name although it is not connected yet; repeatable."
        parameters["client"] = (Annotated[list[str] | None, typer.Option("--client", help=text)], None)
    if kind.is_lasting:
        text = "Heal automatically after this time, such as 10s."
        parameters["for_"] = (Annotated[str | None, typer.Option("--for", help=text)], None)
        text = "Let checks pass even if it hits nothing."
        parameters["optional"] = (Annotated[bool, typer.Option("--optional", help=text)], False)
    if kind.takes != "operation":
        text = "Save the targets as $NAME, for later selectors."
        parameters["as_"] = (Annotated[str | None, typer.Option("--as", metavar="NAME", help=text)], None)
    parameters |= {"name": (NameOption, DEFAULT), "as_json": (JsonOption, False)}
    signature = [
        inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, annotation=annotation, default=default)
        for name, (annotation, default) in parameters.items()
    ]
    command.__annotations__ = {name: annotation for name, (annotation, _) in parameters.items()}
    command.__signature__ = inspect.Signature(signature)  # type: ignore[attr-defined]  # overrides the real one
    return command


def _targets(kind: FaultKind) -> tuple[Any, Any]:
    if kind.verb == "add-broker":
        text = "The new broker. Default: the next free name, such as b4."
        return Annotated[list[str] | None, typer.Argument(metavar="[BROKER]", help=text)], None
    if kind.takes == "sides":
        return Annotated[list[str], typer.Argument(help=_HELP["sides"])], inspect.Parameter.empty
    if kind.takes == "operation":
        return Annotated[list[str], typer.Argument(metavar="KEYS", help=_HELP["operation"])], inspect.Parameter.empty
    metavar = "LINK" if kind.takes == "link" else "SELECTOR"
    return Annotated[list[str], typer.Argument(metavar=metavar, help=_HELP[kind.takes])], inspect.Parameter.empty


def _option(kind: FaultKind, option: Option) -> tuple[Any, Any]:
    text = _sentence(option.text)
    if option.default and kind.takes != "sides":  # a network partition has its own default direction
        text += f" Default: {option.default}."
    if is_list(option):
        return Annotated[list[str] | None, typer.Option(flag_of(option), help=f"{text} Repeatable.")], None
    if option.kind == "flag":
        return Annotated[bool | None, typer.Option(f"--{option.name}", help=text)], None
    if option.kind == "count":
        return Annotated[int | None, typer.Option(f"--{option.name}", min=1, help=text)], None
    default = _DEFAULT_RATE.get(kind.verb) if option.name == "rate" else None
    return Annotated[str | None, typer.Option(f"--{option.name}", help=text)], default


def _mapping(words: list[str]) -> object:
    """Read an operator step's keys. Scalars stay text, so that a topic may be called `on` or `007`."""
    import yaml

    class Loader(yaml.SafeLoader):
        yaml_implicit_resolvers = {"n": [("tag:yaml.org,2002:null", re.compile("null$"))]}  # noqa: RUF012

    pairs = [re.fullmatch(r"([a-z-]+)=(.*)", word, re.DOTALL) for word in words]
    try:
        if all(pairs):
            return {pair[1]: yaml.load(pair[2], Loader) for pair in pairs if pair}
        return yaml.load(" ".join(words), Loader)
    except yaml.YAMLError:
        remedy = "Write a quoted YAML mapping such as '{topic: orders}', or words such as topic=orders."
        raise LabError(f"Cannot read {' '.join(words)!r}.", remedy, USAGE) from None


def _argument(kind: FaultKind, words: list[str]) -> Any:
    """Return what follows the verb in a scenario step."""
    if kind.takes == "operation":
        return _mapping(words)
    if kind.takes == "sides":
        return words
    text = " ".join(words)
    if kind.takes == "link" or "-" in words:  # an arrow or a minus sign may be a word of its own
        return text
    return ",".join(word.strip(",") for word in words) if len(words) > 1 else text


def _completed(kind: FaultKind, words: list[str]) -> str:
    """Return the command line for these targets, with example values for the options that the fault needs."""
    return shlex.join(["fencepost", "break", kind.verb, *words, *needed_flags(kind)])


def _require_complete(kind: FaultKind, given: dict[str, Any]) -> None:
    """Raise LabError with a command line that works, if the arrow of a link or a needed option is missing."""
    words, named = given["targets"], name_flag(given["name"])
    needs_arrow = kind.takes == "link" and not (kind.default_destination and len(words) == 1)
    if needs_arrow and "->" not in " ".join(words) and len(words) <= 2:
        link = " -> ".join([*words, "brokers"][:2])
        cause = f"{' '.join(words)!r} is not a link: {kind.verb} needs an arrow, such as b1 -> b2."
        raise LabError(cause, f"For example: {_completed(kind, [link])}{named}", USAGE)
    if kind.needs and all(given[name.replace("-", "_")] is None for name in kind.needs):
        if kind.takes == "link":  # the shell needs the arrow in quotes
            words = [" ".join(word.strip() for word in words)]
        cause = f"{kind.verb} needs {' or '.join(flag_of(OPTIONS[name]) for name in kind.needs)}."
        raise LabError(cause, f"For example: {_completed(kind, words)}{named}", USAGE)


def _perform(kind: FaultKind, cluster: str, fault: dict[str, Any]) -> Any:
    try:
        return send_command(cluster, "break", fault=fault)
    except LabError as error:
        # The supervisor's example is a scenario step. No example helps if only the simulator has the step.
        if kind.takes == "operation" and error.exit_code == USAGE and "local" in kind.on:
            raise LabError(error.cause, f"Example: {example_command(kind)}{name_flag(cluster)}", USAGE) from None
        raise


def _note_min_isr(cluster: str, keys: dict[str, Any]) -> None:
    configs = keys.get("set") or keys.get("config")
    if isinstance(configs, dict) and MIN_ISR in configs and "topic" in keys:
        rows = [row for row in send_command(cluster, "topic-describe") if row["topic"] == keys["topic"]]
        note_capped_min_isr(keys["topic"], configs, max((len(row["replicas"]) for row in rows), default=0))


def _next_broker(cluster: str) -> str:
    """Return the first broker that is declared to join later, or else a new name."""
    brokers = [node for node in send_command(cluster, "ps")["nodes"] if "broker" in node["roles"]]
    absent = (str(node["name"]) for node in brokers if node["state"] == "absent")
    return next(absent, f"b{len(brokers) + 1}")


def _break(kind: FaultKind, given: dict[str, Any]) -> None:
    if kind.verb == "add-broker" and not given["targets"]:
        given["targets"] = [_next_broker(given["name"])]
    _require_complete(kind, given)
    argument = _argument(kind, given["targets"])
    fault = fault_request(
        kind.verb,
        argument,
        {name: given[name.replace("-", "_")] for name in kind.options},
        clients=given.get("client") or [],
        lasts=given.get("for_"),
        optional=given.get("optional", False),
        as_=given.get("as_"),
        named=lambda name: f"--{name.removesuffix('s')}",
    )
    row = _perform(kind, given["name"], fault)
    for warning in row.get("warnings", ()):
        say(f"Warning: {warning}")
    if isinstance(argument, dict):
        _note_min_isr(given["name"], argument)
    if given["as_json"]:
        show_json(row)
        return
    targets = targets_text(row)
    if not kind.is_lasting:
        typer.echo(f"{row['verb']} {targets or 'done'}")
        return
    typer.echo(f"{row['id']} {row['verb']} {targets}")
    say(f"Heal it with: fencepost heal {row['id']}{name_flag(given['name'])}")
