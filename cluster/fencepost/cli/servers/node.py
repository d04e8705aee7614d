"""`fencepost node`: run one node in this process, for containers and custom launchers.

Every option has an environment variable, which `docker-compose.yml` uses. Voters are written `id@host:port`, separated
by commas, as in Kafka's `controller.quorum.voters`.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, NoReturn

import typer

from fencepost.base.addresses import (
    host_and_port,
    parse_address,
    parse_host,
)
from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.config.presets import preset_configs
from fencepost.base.config.quorum import CONTROLLER_PORT
from fencepost.base.errors import KafkaError
from fencepost.base.limits import PORT_MAX
from fencepost.base.security.listeners import PLAINTEXT, Listener
from fencepost.base.security.scram import SCRAM_BY_NAME
from fencepost.cli.options import check_profile, node_configs, properties, read_listeners, version_config
from fencepost.cli.servers.container_health import READY_VARIABLE, report_health
from fencepost.cli.servers.hosts import is_loopback
from fencepost.cli.servers.service_links import CommandWithoutServiceLinks
from fencepost.cli.show import say
from fencepost.lab.errors import COULD_NOT_START, USAGE, LabError, sentence
from fencepost.lab.private_files import in_turn
from fencepost.lab.security.credentials import ClientAccess, prepare_access, security_protocol
from fencepost.lab.spec import TopicSpec

if TYPE_CHECKING:
    from fencepost.runtime.live.processes.launch_spec import LaunchSpec
    from fencepost.runtime.live.processes.node_process import Companion


def register(app: typer.Typer) -> None:
    app.command("node", cls=CommandWithoutServiceLinks)(node)


def node(
    *,
    node_id: Annotated[int, typer.Option("--node-id", envvar="FENCEPOST_NODE_ID", help="Kafka's node.id.", min=0)],
    cluster_id: Annotated[
        str, typer.Option("--cluster-id", envvar="FENCEPOST_CLUSTER_ID", help="An ID that all nodes share.")
    ],
    voters: Annotated[
        str, typer.Option("--voters", envvar="FENCEPOST_VOTERS", help="The controllers: id@host:port,id@host:port,...")
    ],
    host: Annotated[
        str, typer.Option("--host", envvar="FENCEPOST_HOST", help="Host name that other nodes connect to.")
    ],
    name: Annotated[
        str | None,
        typer.Option("--name", envvar="FENCEPOST_NAME", help="Node name in faults and traces. Default: n<id>."),
    ] = None,
    roles: Annotated[
        str, typer.Option("--roles", envvar="FENCEPOST_ROLES", help="broker, controller, or broker,controller.")
    ] = "broker",
    bind_host: Annotated[
        str | None,
        typer.Option("--bind-host", envvar="FENCEPOST_BIND_HOST", help="Address to listen on. Default: --host."),
    ] = None,
    advertised_host: Annotated[
        str,
        typer.Option(
            "--advertised-host",
            envvar="FENCEPOST_ADVERTISED_HOST",
            help="Host name advertised to clients. Default: --host.",
        ),
    ] = "",
    port: Annotated[
        int, typer.Option("--port", envvar="FENCEPOST_PORT", help="Port for Kafka clients.", min=1, max=PORT_MAX)
    ] = 9092,
    rpc_port: Annotated[
        int,
        typer.Option(
            "--rpc-port", envvar="FENCEPOST_RPC_PORT", help="Port for inter-node traffic.", min=1, max=PORT_MAX
        ),
    ] = 19092,
    listeners: Annotated[
        str, typer.Option(envvar="FENCEPOST_LISTENERS", help="Kafka's listeners, NAME://:port,..., in place of --port.")
    ] = "",
    advertised_listeners: Annotated[
        str, typer.Option(envvar="FENCEPOST_ADVERTISED_LISTENERS", help="Kafka's advertised.listeners.")
    ] = "",
    rack: Annotated[str, typer.Option("--rack", envvar="FENCEPOST_RACK", help="The rack of this node.")] = "",
    profile: Annotated[
        str,
        typer.Option(
            "--profile",
            envvar="FENCEPOST_PROFILE",
            help="kafka for Kafka's timeouts, fast for a tenth, or steady for tests.",
        ),
    ] = "kafka",
    kafka_version: Annotated[
        str,
        typer.Option(
            envvar="FENCEPOST_KAFKA_VERSION",
            metavar="RELEASE",
            help="Behave as this Kafka release, from 3.9 to 4.4. Default: 4.2.",
        ),
    ] = "",
    data_dir: Annotated[
        Path, typer.Option("--data-dir", envvar="FENCEPOST_DATA_DIR", help="Where the node keeps its data.")
    ] = Path("/var/lib/fencepost"),
    config: Annotated[
        list[str] | None, typer.Option("--config", envvar="FENCEPOST_CONFIG", help="A broker config, name=value.")
    ] = None,
    names: Annotated[
        str, typer.Option("--names", envvar="FENCEPOST_NAMES", help="Names of all nodes, for link faults: id=name,...")
    ] = "",
    security: Annotated[
        str,
        typer.Option("--security", envvar="FENCEPOST_SECURITY", help="As in `fencepost up`: sasl, tls or both."),
    ] = "",
    security_dir: Annotated[
        Path | None,
        typer.Option("--security-dir", envvar="FENCEPOST_SECURITY_DIR", help="Keys and users, shared by all nodes."),
    ] = None,
    trace: Annotated[bool, typer.Option("--trace", envvar="FENCEPOST_TRACE", help="Record all events.")] = False,
) -> None:
    """Run one node until SIGTERM or Ctrl-C."""
    from fencepost.base.ids import NodeId
    from fencepost.runtime.live.processes.launch_spec import LaunchSpec
    from fencepost.runtime.live.processes.process import prepare_for_nodes
    from fencepost.server.node.config import NodeConfig, Voter

    check_profile(profile)
    host = _host(host, "--host")
    bind_host = bind_host and _host(bind_host, "--bind-host")
    advertised_host = advertised_host and _host(advertised_host, "--advertised-host")
    wanted = [role.strip() for role in roles.split(",")]
    if not wanted or any(role not in ("broker", "controller") for role in wanted):
        raise LabError(f"{roles!r} are not roles.", "Write broker, controller, or broker,controller.", USAGE)
    protocol, given = security_protocol(security), node_configs(config or []) | version_config(kafka_version)
    has_clients = "broker" in wanted or CONTROLLER_PORT in given
    broker_listeners = read_listeners(listeners, advertised_listeners, protocol) if has_clients else ()
    if protocol == PLAINTEXT:
        _require_no_login(broker_listeners, given)
    advertised = [host, advertised_host, *(listener.advertised_host for listener in broker_listeners)]
    access = _access(protocol, security_dir, given, name or f"n{node_id}", [host for host in advertised if host])
    properties = {SAFEGUARDS: "true", **access.broker_configs, **_checked_presets(given), **given}
    node_config = NodeConfig(
        cluster_id=cluster_id,
        node_id=NodeId(node_id),
        name=name or f"n{node_id}",
        is_broker="broker" in wanted,
        is_controller="controller" in wanted,
        host=host,
        rpc_port=rpc_port,
        voters=tuple(
            Voter(NodeId(number), where, at) for number, where, at in _quorum(voters, node_id, "controller" in wanted)
        ),
        kafka_port=(broker_listeners[0].port if broker_listeners else port) if "broker" in wanted else 0,
        rack=rack,
        profile=profile,
        properties=properties,
        advertised_host=advertised_host,
        listeners=broker_listeners,
        protocol=protocol,
    )
    names_by_id = {NodeId(number): called for number, called in _names(names).items()}
    spec = LaunchSpec(
        node_config,
        str(data_dir),
        names=names_by_id,
        trace=trace,
        is_watched=True,
        bind_host=bind_host,
        identity=access.identity,
        login=access.rpc_login,
    )
    if protocol == PLAINTEXT and not is_loopback(bind_host or host):
        say(
            f"Warning: the RPC port {host_and_port(bind_host or host, rpc_port)} is unauthenticated, and reachable "
            "beyond loopback. Anyone who reaches it can read records and inject faults. Use --security tls or both."
        )
    prepare_for_nodes()  # must precede the gRPC imports
    serve(spec, dict.fromkeys(SCRAM_BY_NAME, access.users) if node_config.is_controller else {})


def _checked_presets(given: Mapping[str, str]) -> Mapping[str, str]:
    try:
        return preset_configs(given)
    except KafkaError as error:
        raise LabError(sentence(error.message), "Use Kafka's own names and values.", USAGE) from None


def _require_no_login(listeners: Sequence[Listener], configs: Mapping[str, str]) -> None:
    """Without --security, the RPC port is open, and would bypass a listener's login."""
    needs_certificate = any(name.endswith("ssl.client.auth") and value == "required" for name, value in configs.items())
    for listener in listeners:
        if listener.uses_sasl or (listener.uses_tls and needs_certificate):
            cause = f"The listener {listener.name} needs a login, but the RPC port would accept anyone."
            raise LabError(cause, "Give all nodes --security and the same --security-dir.", USAGE)


def _host(text: str, option: str) -> str:
    try:
        return parse_host(text)
    except ValueError:
        remedy = "Write a name or an IP address without a port, such as lab1 or fd00::1."
        raise LabError(f"{option}: {text!r} is not a host.", remedy, USAGE) from None


def _access(
    protocol: str, folder: Path | None, given: Mapping[str, str], name: str, hosts: Sequence[str]
) -> ClientAccess:
    """Load this node's credentials from the shared security folder. The first node to start creates them."""
    if protocol == PLAINTEXT:
        return ClientAccess()
    if folder is None:
        raise LabError("--security needs --security-dir.", "Name a folder that all nodes of the cluster share.", USAGE)
    folder = folder.absolute()
    try:
        with in_turn(folder):
            return prepare_access(
                folder, [protocol], users_file=None, given=given, hosts=hosts, keystore=f"broker-{name}.pem"
            )
    except OSError as error:
        raise LabError(f"{folder} cannot be used: {error.strerror}.", "Choose another --security-dir.") from error


def serve(
    spec: LaunchSpec,
    users: Mapping[str, Mapping[str, str]],
    companion: Companion = report_health,
    topics: Sequence[TopicSpec] = (),
) -> NoReturn:
    """Run a node in this process, and create topics and SCRAM users, by mechanism. Call `prepare_for_nodes` first."""
    from fencepost.lab.targets.local.node_with_topics import NodeWithTopics
    from fencepost.lab.targets.local.node_with_users import NodeWithUsers
    from fencepost.runtime.live.processes.launch_spec import HALTS
    from fencepost.runtime.live.processes.node_process import run_node
    from fencepost.runtime.live.processes.node_record import write_record
    from fencepost.server.node.node import Node

    write_record(spec)
    causes: list[str] = []
    with_users = partial(NodeWithUsers, users=users, identity=spec.identity, token=spec.login.token)
    factory: Callable[..., Node] = with_users if any(users.values()) else Node
    if topics:
        factory = partial(NodeWithTopics, topics=topics, **with_users.keywords)
    code = run_node(spec, factory, causes.append, companion if READY_VARIABLE in os.environ else None)
    if code in (COULD_NOT_START, *HALTS):
        raise LabError("The node failed to start or crashed.", "\n".join(causes), COULD_NOT_START)
    sys.exit(code)


def _quorum(text: str, node_id: int, is_controller: bool) -> list[tuple[int, str, int]]:
    """Parse the voters and sort them by ID. As in Kafka, they must be exactly the controllers."""
    voters = [parse_voter(part) for part in _parts(text)]
    numbers = [number for number, _, _ in voters]
    if not numbers or len(set(numbers)) < len(numbers):
        cause = "--voters names a controller twice." if numbers else "--voters names no controller."
        raise LabError(cause, "Name each controller once: id@host:port,id@host:port.", USAGE)
    if is_controller != (node_id in numbers):
        role = "a controller, but not" if is_controller else "not a controller, but"
        cause = f"Node {node_id} is {role} among the voters."
        raise LabError(cause, "List exactly the controllers in --voters, or change --roles.", USAGE)
    return sorted(voters)


def parse_voter(text: str) -> tuple[int, str, int]:
    """Parse `id@host:port`. Raises LabError (usage)."""
    number, _, address = text.partition("@")
    remedy = "Write id@host:port, such as 101@c1:19092 or 101@[fd00::1]:19092."
    malformed = LabError(f"{text!r} is not a voter.", remedy, USAGE)
    if not number.isdecimal():
        raise malformed
    try:
        return int(number), *parse_address(address)
    except ValueError:
        raise malformed from None


def _names(text: str) -> dict[int, str]:
    named = properties(_parts(text), "--names")
    for number in named:
        if not number.isdecimal():
            raise LabError(f"--names: {number!r} is not a node's id.", "Write id=name, such as 101=c1.", USAGE)
    return {int(number): name for number, name in named.items()}


def _parts(text: str) -> list[str]:
    return [part.strip() for part in text.split(",") if part.strip()]
