"""Turns a Kafka image's settings into a node, and runs it. Every start reads them again."""

from __future__ import annotations

import signal
from collections.abc import Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NoReturn

from fencepost.base.config.configs import DEFINITIONS, SAFEGUARDS
from fencepost.base.config.presets import REPLICATION_FACTORS, preset_configs
from fencepost.base.features import VERSION_CONFIG
from fencepost.base.ids import NodeId
from fencepost.base.kafka_releases import ZOOKEEPER_COMPATIBILITY
from fencepost.base.security.listeners import PLAINTEXT, Listener
from fencepost.base.security.rpc_login import NO_LOGIN, RpcLogin
from fencepost.base.security.scram import SCRAM_BY_NAME
from fencepost.cli.options import version_config
from fencepost.cli.servers.container_health import note_server, report_health
from fencepost.cli.servers.hosts import is_loopback
from fencepost.cli.servers.kafka_image.configs import AUTHORIZER, take_configs
from fencepost.cli.servers.kafka_image.listeners import Listeners, listener_names, rpc_address, take_listeners
from fencepost.cli.servers.kafka_image.logins import MECHANISMS, Logins, logins_of_brokers, take_logins
from fencepost.cli.servers.kafka_image.quorum import (
    StatedQuorum,
    find_in_zookeeper,
    find_quorum,
    require_same_membership,
    take_quorum,
)
from fencepost.cli.servers.kafka_image.rpc_login import PASSWORD_VARIABLE, rpc_login
from fencepost.cli.servers.kafka_image.settings import VERSION_VARIABLE, ZOOKEEPER, Settings
from fencepost.cli.servers.kafka_image.storage import (
    Membership,
    load_membership,
    save_membership,
    take_directory,
)
from fencepost.cli.servers.kafka_image.topics import take_topics
from fencepost.cli.servers.node import serve
from fencepost.cli.show import say
from fencepost.importer.images import CLUSTER_ID_VARIABLES, CONFLUENT_LOCAL
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import home
from fencepost.lab.private_files import in_turn
from fencepost.lab.security.credentials import ADMIN, node_identity
from fencepost.runtime.live.processes.launch_spec import LaunchSpec
from fencepost.runtime.live.processes.process import prepare_for_nodes
from fencepost.server.node.config import NodeConfig

if TYPE_CHECKING:
    from fencepost.runtime.live.processes.node_process import Companion

_DEFAULT_CLUSTER_ID = "5L6g3nShT-eMCtK--X86sw"  # that of Apache's image
_ZOOKEEPER_DEFAULTS = {"fencepost.controlled.shutdown.timeout.ms": "6000"}
"""The last brokers to stop have no majority that could approve it. They close their logs before Docker kills them."""
_PASSWORD_REMEDY = f"To protect it fully, set {PASSWORD_VARIABLE} to the same secret in all nodes."
_KEY_REMEDY = (
    "For mutual TLS between nodes, mount one volume at /var/lib/fencepost in all of them, and set "
    "FENCEPOST_SECURITY_DIR=/var/lib/fencepost/security."
)


@dataclass
class _ClientSecurity:
    listeners: list[Listener] = field(default_factory=list)
    configs: dict[str, str] = field(default_factory=dict)
    scram_users: dict[str, str] = field(default_factory=dict)
    inter_broker_logins: Logins | None = None


def run(settings: Settings, users: Mapping[str, Mapping[str, str]] | None = None, new_cluster_id: str = "") -> NoReturn:
    """Run the node until SIGTERM, with further `users` for each SCRAM mechanism. Raises LabError.

    `new_cluster_id` applies if neither the settings nor the data have one.
    """
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # process 1 ignores signals that have no handler
    note_server()
    prepare_for_nodes()
    added_users = {user: password for added in (users or {}).values() for user, password in added.items()}
    topics = take_topics(settings)
    uses_zookeeper = take_quorum(settings).uses_zookeeper  # before `plan` adds an image's defaults
    spec, scram_users = plan(settings, new_cluster_id or _DEFAULT_CLUSTER_ID, added_users)
    all_users = {mechanism: {**scram_users, **(users or {}).get(mechanism, {})} for mechanism in SCRAM_BY_NAME}
    companion: Companion = report_health
    if uses_zookeeper:
        from fencepost.cli.servers.kafka_image.zookeeper_member import run_member  # it imports gRPC

        companion = partial(run_member, settings, Path(spec.directory))
    serve(spec, all_users, companion, topics)


def plan(
    settings: Settings, new_cluster_id: str = _DEFAULT_CLUSTER_ID, added_users: Mapping[str, str] | None = None
) -> tuple[LaunchSpec, dict[str, str]]:
    """Prepare a node's files, and log what differs from its settings. Return it with its SCRAM users."""
    for name, version in version_config(settings.environment.get(VERSION_VARIABLE, ""), VERSION_VARIABLE).items():
        settings.put(name, version, VERSION_VARIABLE)
    stated = take_quorum(settings)
    settings.values = {**_defaults(settings, stated), **settings.values}
    if settings.values.get(ZOOKEEPER) and not stated.roles:
        settings.values.setdefault(ZOOKEEPER_COMPATIBILITY, "true")
    listeners = take_listeners(settings, is_broker=stated.is_broker)
    key_folder = home() / f"keys-{stated.node_id}"
    security = _take_client_security(settings, listeners, key_folder)
    key = _take_node_key(settings, stated, listeners, key_folder)
    rpc = rpc_address(settings, listeners, stated.node_id, stated.own_address)
    directory, log_dirs = take_directory(settings, stated.node_id)
    uses_tls = any(listener.uses_tls for listener in listeners.clients)
    configs = take_configs(
        settings, uses_tls=uses_tls, uses_sasl=any(listener.uses_sasl for listener in listeners.clients)
    )
    if key:
        login = NO_LOGIN
    elif password := settings.take_variable(PASSWORD_VARIABLE).strip():
        login = RpcLogin.of_users({ADMIN: password})
    else:
        login = rpc_login(
            security.listeners,
            configs | security.configs,
            security.inter_broker_logins,
            added_users=added_users or {},
            scram_users=security.scram_users,
            is_alone=stated.is_self_contained and not stated.uses_zookeeper,
        )

    def launch_spec(membership: Membership) -> LaunchSpec:
        node_id = NodeId(membership.node_id)
        ports = {voter.node_id: voter.rpc_port for voter in membership.voters}
        config = NodeConfig(
            cluster_id=membership.cluster_id,
            node_id=node_id,
            name=f"n{node_id}",
            is_broker=stated.is_broker,
            is_controller=node_id in ports,
            host=rpc.host,
            rpc_port=ports[node_id] if stated.uses_zookeeper else rpc.port,
            voters=membership.voters,
            auto_join=bool(membership.origin),
            kafka_port=listeners.clients[0].port if stated.is_broker else 0,
            rack=settings.take("broker.rack"),
            properties={SAFEGUARDS: "true", **preset_configs(configs), **configs, **log_dirs, **security.configs},
            listeners=tuple(security.listeners),
            protocol=listeners.clients[0].protocol if stated.is_broker else PLAINTEXT,
        )
        return LaunchSpec(
            config,
            str(directory),
            is_watched=True,
            bind_host=rpc.bind_host,
            keeps_listener_hosts=True,
            identity=key,
            login=login,
        )

    def while_waiting(provisional: Membership) -> AbstractContextManager[None]:
        from fencepost.cli.servers.kafka_image.waiting_broker import passing_health_checks  # it imports gRPC

        return passing_health_checks(launch_spec(provisional), {**security.scram_users, **(added_users or {})})

    previous = load_membership(directory)
    cluster_id = settings.take_variable(*CLUSTER_ID_VARIABLES).strip() or settings.take("cluster.id")
    cluster_id = cluster_id or (previous.cluster_id if previous else "")
    if stated.uses_zookeeper:
        membership = find_in_zookeeper(
            settings, stated, listeners, directory, cluster_id=cluster_id, key=key, while_waiting=while_waiting
        )
        membership = replace(membership, cluster_id=membership.cluster_id or new_cluster_id)
    else:
        voters = find_quorum(settings, stated, rpc, previous.voters if previous else (), key, token=login.token)
        origin = previous.origin if previous and len(previous.voters) == 1 else ""  # a single broker may drop ZooKeeper
        membership = Membership(cluster_id or new_cluster_id, stated.node_id, voters, origin)
        if previous is not None:
            require_same_membership(settings, directory, previous, membership)
    save_membership(directory, membership)
    spec = launch_spec(membership)
    _log_plan(settings, spec)
    return spec, security.scram_users


def _defaults(settings: Settings, stated: StatedQuorum) -> Mapping[str, str]:
    if stated.uses_zookeeper:
        return _ZOOKEEPER_DEFAULTS
    if settings.is_bitnami:
        return {}
    if stated.is_self_contained:
        return {} if stated.roles or stated.voters else CONFLUENT_LOCAL.defaults  # no other image starts without both
    # Unless these are set, the safeguards limit them to the brokers that have started when the first client connects.
    return {name: DEFINITIONS[name].default for name in REPLICATION_FACTORS.values()}


def _take_client_security(settings: Settings, listeners: Listeners, key_folder: Path) -> _ClientSecurity:
    security = _ClientSecurity(inter_broker_logins=None if listeners.clients else logins_of_brokers(settings))
    for listener in listeners.clients:
        plain_users = None
        if listener.uses_tls:
            from fencepost.cli.servers.kafka_image.tls import take_tls  # its imports are slow

            key_folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            security.configs |= take_tls(settings, listener, key_folder)
        if listener.uses_sasl:
            logins = take_logins(settings, listener, is_inter_broker=listener is listeners.clients[0])
            security.configs[listener_names(listener, MECHANISMS)[0]] = ",".join(logins.mechanisms)
            security.scram_users |= logins.scram_users
            plain_users = logins.plain_users
            if listener is listeners.clients[0]:
                security.inter_broker_logins = logins
        security.listeners.append(replace(listener, plain_users=plain_users))
    return security


def _take_node_key(settings: Settings, stated: StatedQuorum, listeners: Listeners, key_folder: Path) -> str:
    """Return the key file that protects the gRPC port, or an empty string if nothing asks for one."""
    shared = settings.take_variable("FENCEPOST_SECURITY_DIR")
    if not shared and listeners.controller_protocol == PLAINTEXT:
        return ""
    if not shared and not stated.is_self_contained:
        cause = f"The controller listener asks for {listeners.controller_protocol}, but the nodes have no shared key."
        raise LabError(cause, f"{_KEY_REMEDY} Or make that listener PLAINTEXT.", USAGE)
    folder = Path(shared or key_folder).absolute()
    with in_turn(folder):
        return node_identity(folder)


def _log_plan(settings: Settings, spec: LaunchSpec) -> None:
    config = spec.config
    defaults = ", with the defaults of Bitnami's image" if settings.is_bitnami else ""
    say(f"Fencepost runs node {config.node_id} ({','.join(config.roles)}){defaults}. Its data is in {spec.directory}.")
    if version := config.properties.get(VERSION_CONFIG):
        say(f"It behaves as Kafka {version}.")
    if config.auto_join:
        say("The brokers keep the metadata, not ZooKeeper. With three or more, any one of them may fail.")
    for warning in settings.warnings():
        say(warning)
    port = f"Nodes use gRPC with each other, here on port {config.rpc_port}"
    restricts_clients = AUTHORIZER in config.properties or any(
        listener.protocol != PLAINTEXT for listener in config.listeners
    )
    if spec.identity:
        say(f"{port}. It requires the key {spec.identity}.")
    elif spec.login.follows_brokers:
        say(f"{port}. It accepts any node, and the faults of anyone whom a broker accepts. {_PASSWORD_REMEDY}")
    elif spec.login.admits_nodes:
        say(f"{port}. Faults and traces need a login, but it serves records to any node. {_PASSWORD_REMEDY}")
    elif spec.login.is_required:
        say(f"{port}. It requires a login, has no ACLs, and is not encrypted.")
    elif restricts_clients and not is_loopback(spec.bind_host or config.host):
        say(
            f"Warning: {port}, without the TLS and ACLs of the listeners. Anyone who reaches that port can "
            f"read records and inject faults. {_KEY_REMEDY}"
        )
    else:
        say(f"{port}. It is unauthenticated and accepts faults, so do not publish it.")
