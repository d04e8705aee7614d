"""`kafka-storage` and `kafka-server-start`, for containers that start their node from their own script.

A node formats its directory when it starts. `kafka-storage format` therefore only saves its arguments for that start.
"""

from __future__ import annotations

import argparse
import json
import os
import re
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Annotated

import typer

from fencepost.base.security.scram import SCRAM_BY_NAME
from fencepost.cli.servers.container_health import has_started_server
from fencepost.cli.show import say
from fencepost.lab.home import home
from fencepost.lab.private_files import write_privately
from fencepost.tools.errors import failure, usage
from fencepost.tools.property_files import load_properties, parse_pairs

_CONFLUENT_FILE = "etc/kafka/kafka.properties"
_BITNAMI_FILE = "opt/bitnami/kafka/config/server.properties"
"""Those images generate these two files from the container's variables."""

_FORMAT_FILE = "kafka-storage.json"
_SCRAM = re.compile(r"(SCRAM-SHA-(?:256|512))=\[(.*)\]")


@dataclass
class _Format:
    cluster_id: str = ""
    voters: str = ""
    users: dict[str, dict[str, str]] = field(default_factory=dict)
    """Passwords by SCRAM mechanism and user."""

    def add_user(self, text: str, name: str = "") -> None:
        match = _SCRAM.fullmatch(text)
        fields = dict(pair.strip().partition("=")[::2] for pair in match[2].split(",")) if match else {}
        name = fields.get("name", name)
        if not match or not name or not fields.get("password"):
            remedy = "Write SCRAM-SHA-512=[name=alice,password=secret]."
            raise usage("A SCRAM user needs a name and a password.", remedy)
        if unused := sorted(fields.keys() & {"iterations", "salt"}):
            say(f"Warning: no effect on the SCRAM user {name}: {', '.join(unused)}")
        self.users.setdefault(match[1], {})[name.strip('"')] = fields["password"].strip('"')

    def save(self) -> None:
        home().mkdir(parents=True, exist_ok=True)
        write_privately(home() / _FORMAT_FILE, json.dumps(asdict(self)))


def register(app: typer.Typer) -> None:
    storage = typer.Typer(help="Prepare a node's storage.", rich_markup_mode=None)
    storage.command("random-uuid")(random_uuid)
    storage.command("format")(format_storage)
    app.add_typer(storage, name="storage")
    app.command("server-start")(server_start)
    app.command("zookeeper-server-start", context_settings={"allow_extra_args": True})(zookeeper_server_start)


def random_uuid() -> None:
    """Print a new cluster ID."""
    from fencepost.lab.targets.local.data_directory import new_cluster_id

    typer.echo(new_cluster_id())


def format_storage(
    *,
    cluster_id: Annotated[str, typer.Option("--cluster-id", "-t", help="The ID of a new cluster.")],
    config: Annotated[Path, typer.Option("--config", "-c", help="The node's properties.")],
    scram: Annotated[list[str] | None, typer.Option("--add-scram", "-S", help="A user; repeatable.")] = None,
    controllers: Annotated[str, typer.Option("--initial-controllers", "-I", help="id@host:port:directory,...")] = "",
    _keeps_data: Annotated[bool, typer.Option("--ignore-formatted", "-g", help="Data is always kept.")] = False,
    _finds_voters: Annotated[
        bool, typer.Option("--standalone", "-s", "--no-initial-controllers", "-N", help="The configs give the voters.")
    ] = False,
    features: Annotated[list[str] | None, typer.Option("--feature", "-f", "--release-version", "-r")] = None,
) -> None:
    """Set the cluster ID, voters and users of the node that this container starts next."""
    if not cluster_id:
        raise usage("--cluster-id is empty.", "`kafka-storage random-uuid` prints one.")
    if not config.match(_BITNAMI_FILE):
        load_properties(config)
    if features:
        say(f"Warning: no effect (features have their default levels): {', '.join(features)}")
    voters = ",".join(controller.rpartition(":")[0] for controller in controllers.split(","))
    saved = _Format(cluster_id, voters, _saved_format().users)
    for text in scram or ():
        saved.add_user(text)
    saved.save()
    typer.echo("Formatting is left to the node. These arguments apply only to a node that starts in this container.")


def save_zookeeper_user(words: list[str]) -> bool:
    """Handle `kafka-configs --zookeeper` if it adds a SCRAM user before this container's broker starts.

    That is ZooKeeper's counterpart of `--add-scram`. Return False for any other call. Raises LabError.
    """
    from fencepost.cli.servers.kafka_image.settings import of_container
    from fencepost.tools.admin.configs import parse_added

    parser = argparse.ArgumentParser("kafka-configs", add_help=False, allow_abbrev=False)
    parser.add_argument("--alter", action="store_true")
    for option in ("--zookeeper", "--add-config", "--entity-type", "--entity-name"):
        parser.add_argument(option, nargs="?")
    given, others = parser.parse_known_args(words)
    alters_user = given.alter and given.entity_type == "users" and given.entity_name and given.add_config
    if not given.zookeeper or not alters_user or others or has_started_server():
        return False
    added = parse_added(given.add_config)
    will_start_broker = {"listeners", "advertised.listeners"} & of_container(os.environ).sources.keys()
    if not will_start_broker or not added.keys() <= SCRAM_BY_NAME.keys():
        return False
    saved = _saved_format()
    for mechanism, fields in added.items():
        saved.add_user(f"{mechanism}=[{fields}]", given.entity_name)
    saved.save()
    typer.echo(f"The broker that starts in this container will create the user {given.entity_name}.")
    return True


def _saved_format() -> _Format:
    path = home() / _FORMAT_FILE
    return _Format(**json.loads(path.read_text(encoding="utf-8"))) if path.exists() else _Format()


def server_start(
    file: Annotated[Path, typer.Argument(help="The node's properties.")],
    override: Annotated[list[str] | None, typer.Option(help="A property, name=value; repeatable.")] = None,
) -> None:
    """Run a node until SIGTERM or Ctrl-C."""
    from fencepost.cli.servers.kafka_image import node
    from fencepost.cli.servers.kafka_image.quorum import VOTERS
    from fencepost.cli.servers.kafka_image.settings import of_container, of_file

    is_bitnamis = file.match(_BITNAMI_FILE)  # `of_container` reads that file, if it is mounted
    settings = of_file(Path(os.devnull) if is_bitnamis else file, parse_pairs(override or [], "--override"), os.environ)
    if is_bitnamis or file.match(_CONFLUENT_FILE):
        added, settings = settings, of_container(os.environ)
        for name, value in added.values.items():
            settings.put(name, value, added.source(name))
    saved = _saved_format()
    if saved.voters:
        settings.put(VOTERS, saved.voters, "--initial-controllers")
    node.run(settings, saved.users, saved.cluster_id)


def zookeeper_server_start() -> None:
    """Fail with a remedy. Testcontainers runs this in the background, and then starts a broker without it."""
    raise failure(
        "This image has no ZooKeeper, and a single broker needs none.",
        "If another service needs ZooKeeper, run it from its previous image.",
    )
