"""`fencepost attach`: make a cluster that is already running available to the commands that watch and break one."""

from __future__ import annotations

import shlex
import sys
from collections.abc import Callable, Mapping
from contextlib import nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, cast

import typer

from fencepost.cli.clusters import prestart
from fencepost.cli.options import DEFAULT, HttpOption
from fencepost.cli.show import say
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import SUPERVISOR_LOG, cluster_home, last_data_directory, name_flag, own_data_directory
from fencepost.lab.supervisor.client import is_running

if TYPE_CHECKING:
    from fencepost.lab.supervisor.server import Supervisor
    from fencepost.lab.targets.attached.target import AttachedTarget


def register(app: typer.Typer) -> None:
    app.command("attach")(attach)


def attach(
    where: Annotated[
        str,
        typer.Argument(
            metavar="HOST:RPC_PORT|PROJECT",
            help="The address of a node, or several with commas. Or a project that `docker compose ls` lists.",
        ),
    ],
    *,
    name: Annotated[
        str | None, typer.Option("--name", help="The cluster's name. Default: the project, or `default`.")
    ] = None,
    security_dir: Annotated[
        Path | None, typer.Option(help="With an address: a copy of the nodes' --security-dir.")
    ] = None,
    http: HttpOption = None,
    http_host: Annotated[str, typer.Option(help="The address that --http listens on.")] = "127.0.0.1",
    detach: Annotated[bool, typer.Option("-d", "--detach", help="Return when ready for faults.")] = False,
) -> None:
    """Watch and break nodes on other hosts, or a Docker Compose project. Ctrl-C heals and leaves them running."""
    is_address = ":" in where
    if "." in where and not is_address:  # Compose allows no dot in a project's name
        raise LabError(f"{where} has no port.", f"Give the node's --rpc-port, as in {where}:19092.", USAGE)
    if security_dir is not None and not is_address:
        raise LabError("--security-dir needs an address.", "Leave it out: a project's keys are read from it.", USAGE)
    cluster = name or (DEFAULT if is_address else where)
    if detach:
        prestart.detach()
    import asyncio

    from fencepost.lab.targets.attachment import find_target

    _claim_name(cluster)
    server = None
    if http is not None:
        from fencepost.ui.web.cluster_server import ClusterServer

        server = ClusterServer(http_host, http)

    async def supervise() -> None:
        supervisor = _supervisor(cluster, await find_target(where, str(security_dir or "")), trace=server is not None)

        def on_ready(ready: dict[str, Any]) -> None:
            with prestart.tolerating_closed_output():
                _announce(supervisor, ready, has_processes=not is_address, detach=detach)
            if detach:
                prestart.release(cluster_home(cluster) / SUPERVISOR_LOG)

        async with server.serving(supervisor, "") if server else nullcontext():
            await supervisor.run(on_ready)

    asyncio.run(supervise())
    say(f"Detached from {cluster}, which is still running.")


def _claim_name(name: str) -> None:
    """Remove what a killed watcher has left. Raises LabError for a stopped cluster, whose data `down` would delete."""
    from fencepost.lab.targets.local.data_directory import holds_node_data, remove_data

    if is_running(name):
        return
    if holds_node_data(last_data_directory(name)) or holds_node_data(own_data_directory(name)):
        raise LabError(f"A stopped cluster called {name} still has its data.", "Choose another --name.", USAGE)
    remove_data(own_data_directory(name), name)


def _supervisor(name: str, make_target: Callable[..., AttachedTarget], *, trace: bool) -> Supervisor:
    from fencepost.cli.clusters.sample_service import SampleService
    from fencepost.lab import ClusterSpec
    from fencepost.lab.supervisor.lifetime import Lifetime
    from fencepost.lab.supervisor.server import Supervisor
    from fencepost.lab.supervisor.zookeeper_differences import quorum_weakness

    supervisor = Supervisor(
        name,
        ClusterSpec((), ()),  # the target finds the topology
        kafka_port=0,
        trace=trace,
        make_target=lambda _spec, directory, **_: make_target(name=name, directory=directory, trace=trace),
        lifetime=Lifetime(is_temporary=True),
        command=shlex.join(["fencepost", *sys.argv[1:]]),
    )

    async def check_quorum() -> None:
        target = cast("AttachedTarget", supervisor.target)
        target.remarks += [f"Warning: {text}" for text in quorum_weakness(await target.observe())]

    supervisor.before_ready.append(check_quorum)
    SampleService(supervisor)
    if trace:
        from fencepost.testing.condition_service import ConditionService

        supervisor.commands.update(ConditionService(supervisor).commands)
        supervisor.before_ready.append(lambda: supervisor.execute("mark"))  # checks exclude the nodes' earlier state
    return supervisor


def _announce(supervisor: Supervisor, ready: Mapping[str, Any], *, has_processes: bool, detach: bool) -> None:
    from fencepost.analysis.wording import count

    spec, named = supervisor.target.spec, name_flag(supervisor.name)
    roles = f"{count(len(spec.brokers), 'broker')} and {count(len(spec.controllers), 'controller')}"
    say(f"Attached to {supervisor.name}: {', '.join(spec.node_names)} ({roles})")
    for remark in cast("AttachedTarget", supervisor.target).remarks:
        say(remark)
    for node in ready["nodes"]:
        if "unreachable" in node:
            say(f"{node['name']} is unreachable at {node['rpc']}: {node['unreachable']}.")
    if not has_processes:
        say("Network faults work. kill needs access to the processes.")
    if left := supervisor.faults.active:
        say(f"An earlier watcher left {count(len(left), 'fault')}: fencepost faults{named}")
    if "client_properties" in ready:
        say(f"Client credentials: {ready['data_directory']}/security")
    if supervisor.http:
        typer.echo(f"export FENCEPOST_URL={shlex.quote(supervisor.http['url'])}")
        typer.echo(f"export FENCEPOST_TOKEN={shlex.quote(supervisor.http['token'])}")
        say(f"Web UI: {supervisor.http['ui']}")
    say(f"See it: fencepost top{named}")
    say(f"Break it: fencepost break {'kill' if has_processes else 'isolate'} {spec.brokers[0].name}{named}")
    say(f"Heal and detach: fencepost down{named}" if detach else "Ctrl-C heals and detaches.")
