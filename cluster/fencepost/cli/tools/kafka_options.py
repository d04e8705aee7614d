"""Options and argument parsing shared by the equivalents of Kafka's tools.

Typer supports neither optional values (`--compression-codec`, joptsimple) nor options that take all values up to the
next option (`--producer-props a=b c=d`, argparse4j). `kafka_command` rewrites both into forms that it supports.
"""

from __future__ import annotations

import os
import shlex
import sys
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer
from typer.core import TyperCommand

from fencepost.base.addresses import (
    host_and_port,
    parse_bootstrap_server,
)
from fencepost.cli.show import say
from fencepost.lab.errors import LabError
from fencepost.lab.home import DEFAULT_NAME
from fencepost.tools.errors import usage
from fencepost.tools.property_files import file_properties, parse_pairs

if TYPE_CHECKING:
    from fencepost.tools.client.protocol_client import ProtocolClient

BootstrapOption = Annotated[
    str | None,
    typer.Option(
        "--bootstrap-server",
        help="The brokers to connect to, host:port,host:port. Default: the running cluster.",
        envvar="BOOTSTRAP_SERVERS",
        metavar="SERVER",
    ),
]
BootstrapControllerOption = Annotated[
    str | None,
    typer.Option(
        help="The controllers to connect to, instead of brokers. They need the config fencepost.controller.port.",
        metavar="SERVER",
    ),
]
BrokerListOption = Annotated[
    str | None, typer.Option("--broker-list", help="Deprecated name of --bootstrap-server.", metavar="SERVER")
]
TopicOption = Annotated[str | None, typer.Option("--topic", help="Topic name.")]
IncludeOption = Annotated[
    str | None, typer.Option(help="Consume the topics that match this regular expression.", metavar="REGEX")
]
ProducerConfigOption = Annotated[
    Path | None,
    typer.Option("--producer.config", "--producer-config", help="A file with client properties.", metavar="FILE"),
]
CommandConfigOption = Annotated[
    Path | None, typer.Option("--command-config", help="A file of client properties.", metavar="FILE")
]
CommandPropertyOption = Annotated[
    list[str] | None,
    typer.Option("--command-property", help="A client property, name=value; repeatable (KIP-1147).", metavar="PROP"),
]
DEFAULT_TIMEOUT_MS = 15_000
BROKER_WAIT = "FENCEPOST_BROKER_WAIT_MS"

_TIMEOUT_MS_MAX = 3_600_000

TimeoutOption = Annotated[int, typer.Option("--timeout", help="Request timeout in ms.", min=1, max=_TIMEOUT_MS_MAX)]


def kafka_command(
    *, optional_values: Mapping[str, str] | None = None, several_values: Sequence[str] = ()
) -> type[TyperCommand]:
    """Return the class of a command whose options are parsed as Kafka's are.

    `optional_values` gives the value that an option has when none follows it; `several_values` names the options
    that take every word up to the next option.
    """

    class KafkaCommand(TyperCommand):
        def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
            return super().parse_args(ctx, expand_arguments(args, optional_values or {}, several_values))

    return KafkaCommand


def expand_arguments(
    arguments: Sequence[str], optional_values: Mapping[str, str], several_values: Sequence[str]
) -> list[str]:
    """Return the arguments with every option next to exactly one value."""
    result: list[str] = []
    option = ""  # the option that the following values belong to
    for word, following in zip(arguments, [*arguments, "--"][1:], strict=True):
        if word.startswith("--"):
            option = word
            is_alone = following.startswith("--")
            result.append(f"{word}={optional_values[word]}" if word in optional_values and is_alone else word)
        elif option in several_values and result[-1] != option:
            result += [option, word]
        else:
            result.append(word)
    return result


def with_servers(given: Mapping[str, str], server: str | None, broker_list: str | None = None) -> dict[str, str]:
    """Return client properties with the `bootstrap.servers` of either option. Raises LabError (usage).

    Without an address, they are those of the running cluster, with its default login unless `given` has its own. An
    empty option, or an address in the properties, suggests that another cluster was meant, so it is an error.
    """
    from fencepost.tools.client.local_cluster import NO_ADDRESS, running_cluster

    if servers := broker_list or server:  # `server` may come from the environment
        return {**given, "bootstrap.servers": _addresses(servers)}
    if "" in (server, broker_list, os.environ.get("BOOTSTRAP_SERVERS")) or "bootstrap.servers" in given:
        raise usage(
            NO_ADDRESS,
            "Pass --bootstrap-server or set BOOTSTRAP_SERVERS. `fencepost ps [--name NAME]` shows the addresses.",
        )
    cluster = running_cluster()
    if cluster.name != DEFAULT_NAME:
        say(f"Using the running cluster {cluster.name}.")
    login = {} if "security.protocol" in given else client_properties([cluster.login], {})
    return {**login, **given, "bootstrap.servers": cluster.bootstrap}


def _addresses(servers: str, role: str = "broker", example: str = "localhost:9092") -> str:
    addresses = []
    for address in map(str.strip, servers.split(",")):
        has_only_port = address.rfind(":") == 0  # Java resolves the empty host name to loopback
        try:
            addresses.append(
                host_and_port(*parse_bootstrap_server(f"localhost{address}" if has_only_port else address))
            )
        except ValueError:
            raise usage(f"{address!r} is not a {role} address.", f"Write host:port, such as {example}.") from None
    return ",".join(addresses)


def required_topic(topic: str | None) -> str:
    """Return the topic. Raises LabError (usage) when there is none."""
    if not topic:
        raise usage('Missing required argument "[topic]"', "For example: --topic orders.")
    return topic


def client_properties(files: Sequence[Path | None], texts: Mapping[str, Sequence[str] | None]) -> dict[str, str]:
    """Merge properties from files and options. Options override files, and later options override earlier ones.

    Raises LabError (usage), with the file and line, for a value that Kafka's clients reject.
    """
    from fencepost.tools.client.client_properties import checked

    merged: dict[str, str] = {}
    origins: dict[str, str] = {}
    for path in files:
        for line, name, value in file_properties(path):
            merged[name] = value
            origins[name] = f"{path}, line {line}"
    for option, values in texts.items():
        for name, value in parse_pairs(values or [], option).items():
            merged[name] = value
            origins[name] = option
    for name, value in merged.items():
        try:
            checked(name, value)
        except LabError as error:
            raise usage(f"{origins[name]}: {error.cause}", error.remedy) from error
    return merged


def warn_of_unknown(properties: Mapping[str, str], supported: Sequence[str], client: str) -> None:
    """Warn about an unknown `--property`, which Kafka's tools ignore silently. `client` is producer or consumer."""
    from difflib import get_close_matches

    for name in (name for name in properties if name not in supported):
        from fencepost.client.consumer.config import ConsumerConfig
        from fencepost.client.producer.config import ProducerConfig

        if name in (ProducerConfig if client == "producer" else ConsumerConfig).names():
            flag = f"--{client}-property {shlex.quote(f'{name}={properties[name]}')}"
            say(f"--property {name} has no effect. It is a config of the {client}: write {flag}")
        elif close := get_close_matches(name, supported, 1):
            say(f"--property {name} has no effect; did you mean {close[0]}?")
        else:
            say(f"--property {name} has no effect. A config of the {client} belongs in --{client}-property.")


def only_action(actions: Mapping[str, bool]) -> str:
    """Return the one action that was chosen. Raises LabError (usage) when none was, or several were."""
    chosen = [name for name, is_chosen in actions.items() if is_chosen]
    if len(chosen) != 1:
        *others, last = actions
        raise usage(
            f"Command must include exactly one action: {', '.join(others)} or {last}",
            f"You passed {', '.join(chosen)}." if chosen else "Add one of them.",
        )
    return chosen[0]


def reject_with(option: str, others: Mapping[str, object]) -> None:
    """Raise LabError (usage) if any of the options that conflict with `option` has a value."""
    for other, value in others.items():
        if value:
            raise usage(f'Option "[{other[2:]}]" can\'t be used with option "[{option[2:]}]"', f"Leave {other} out.")


def admin_client(
    server: str | None,
    config: Path | None,
    properties: Sequence[str] | None,
    timeout_ms: int,
    *,
    is_strict: bool,
    controllers: str | None = None,
    may_wait: bool = True,
) -> ProtocolClient:
    """Create the client of an admin tool. Raises LabError, or exits once a child process has run the command.

    The strict tools reject an unknown property, and wait for a broker that is starting. The others only warn about
    an unknown property. Scripts may rely on either. With `may_wait`, it first waits for `broker_wait_s`.
    """
    from fencepost.tools.client import openssl_config
    from fencepost.tools.client.clients import check_admin_properties, check_algorithm_lists
    from fencepost.tools.client.protocol_client import ProtocolClient

    if controllers is not None:
        _check_controllers(controllers, server)
        server = _addresses(controllers, "controller", "localhost:9192")
    given = openssl_config.inherited_properties()
    if given is not None:
        servers = with_servers({}, server)["bootstrap.servers"]
    else:
        stated = client_properties([config], {"--command-property": properties})
        complete = with_servers(stated, server)
        servers = complete.pop("bootstrap.servers")
        given = _translated(complete | stated)
        try:
            check_admin_properties(given)
        except LabError as error:
            if is_strict:
                raise
            say(f"Warning: {error.cause} {error.remedy}")
        if openssl_config.needs_openssl_config(given):
            check_algorithm_lists(given)
            raise typer.Exit(openssl_config.run_configured(sys.argv[1:], given))
    defaults = {"client.id": "admin"} if is_strict else {}
    client = ProtocolClient(
        servers, timeout_ms, defaults | given, waits_for_startup=is_strict, uses_controllers=controllers is not None
    )
    with ExitStack() as on_error:
        on_error.enter_context(client)
        if may_wait and controllers is None and (wait_s := broker_wait_s()):
            client.wait_for_brokers(1, wait_s)
        on_error.pop_all()
    return client


def broker_wait_s() -> float:
    """Return how long a tool waits for a cluster that has not started. Raises LabError (usage)."""
    text = os.environ.get(BROKER_WAIT) or "0"
    if not text.isdecimal():
        raise usage(f"{BROKER_WAIT} is {text!r}, not a number.", "Give milliseconds, such as 60000.")
    return int(text) / 1000


def _check_controllers(controllers: str, server: str | None) -> None:
    if server not in (None, os.environ.get("BOOTSTRAP_SERVERS")):
        raise usage("Only one of --bootstrap-server and --bootstrap-controller can be given.", "Remove one of them.")
    if not controllers:
        remedy = (
            "Start the cluster with --config fencepost.controller.port=9192. "
            "`fencepost ps [--name NAME]` shows the addresses."
        )
        raise usage("--bootstrap-controller has no address.", remedy)


def admin_properties(config: Path | None) -> dict[str, str]:
    """Return --command-config as librdkafka's properties. Raises LabError (usage)."""
    return _translated(client_properties([config], {}))


def _translated(properties: Mapping[str, str]) -> dict[str, str]:
    from fencepost.tools.client.client_properties import Role, translate

    translated = translate(properties, Role.ADMIN)
    for note in translated.notes:
        say(note)
    return translated.properties
