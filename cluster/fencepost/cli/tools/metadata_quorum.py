"""`fencepost metadata-quorum`: describe or change the quorum, with kafka-metadata-quorum's flags and output."""

from __future__ import annotations

import time
from functools import partial
from typing import Annotated

import typer

from fencepost.cli.show import show_lines
from fencepost.cli.tools import kafka_options
from fencepost.tools.errors import usage

ACTIONS = ("describe", "add-controller", "remove-controller")

ActionArgument = Annotated[str, typer.Argument(help="describe, add-controller or remove-controller.")]
ControllerOption = Annotated[
    int | None,
    typer.Option("--controller-id", "-i", min=0, max=2**31 - 1, help="The node ID of the controller to add or remove."),
]
DirectoryOption = Annotated[str | None, typer.Option("--controller-directory-id", "-d", help="Its directory ID.")]
DryRunOption = Annotated[bool, typer.Option("--dry-run", help="Print the change without making it.")]
StatusOption = Annotated[bool, typer.Option("--status", help="A summary of the quorum.")]
ReplicationOption = Annotated[
    bool, typer.Option("--replication", "--re", help="Show the replication progress of each node.")
]
ReadableOption = Annotated[bool, typer.Option("--human-readable", "-hr", help="Show ages instead of timestamps.")]


def register(app: typer.Typer) -> None:
    app.command("metadata-quorum")(metadata_quorum)


def metadata_quorum(
    action: ActionArgument,
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    bootstrap_controller: kafka_options.BootstrapControllerOption = None,
    status: StatusOption = False,
    replication: ReplicationOption = False,
    human_readable: ReadableOption = False,
    controller_id: ControllerOption = None,
    controller_directory_id: DirectoryOption = None,
    dry_run: DryRunOption = False,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """Describe the metadata quorum or change its voters, as kafka-metadata-quorum does."""
    from fencepost.tools.admin import voters
    from fencepost.tools.admin.cluster import describe_quorum
    from fencepost.tools.admin.quorum_text import replication_lines, status_lines

    connect = partial(
        kafka_options.admin_client,
        bootstrap_server,
        command_config,
        command_property,
        timeout,
        is_strict=False,
        controllers=bootstrap_controller,
    )
    changes = {"add-controller": voters.add_controller, "remove-controller": voters.remove_controller}
    if action in changes:
        if controller_id is None or controller_directory_id is None:
            remedy = "`fencepost metadata-quorum describe --replication` lists both."
            raise usage(f"{action} needs --controller-id and --controller-directory-id.", remedy)
        if status or replication or human_readable:
            raise usage("--status, --replication and --human-readable belong to describe.", "Remove the option.")
        directory_id = voters.parse_directory_id(controller_directory_id)
        with connect() as client:
            show_lines([changes[action](client, controller_id, directory_id, is_dry_run=dry_run)])
        return
    if action not in ACTIONS:
        raise usage(f"Unknown action {action!r}.", "Write describe, add-controller or remove-controller.")
    if controller_id is not None or controller_directory_id is not None or dry_run:
        raise usage("describe shows the whole quorum.", "Remove the options that name a controller, and --dry-run.")
    if status == replication:
        raise usage("Exactly one of --status and --replication is needed.", "Add --status or --replication.")
    if human_readable and status:
        raise usage("--human-readable requires --replication.", "Remove the option.")
    with connect() as client:
        quorum = describe_quorum(client)
    now_ms = int(time.time() * 1000) if human_readable else None
    show_lines(status_lines(quorum) if status else replication_lines(quorum, now_ms))
