"""`fencepost attach`: make a Docker Compose cluster available to the fault commands."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Any

import typer

from fencepost.cli.clusters import prestart
from fencepost.cli.show import say
from fencepost.lab.home import SUPERVISOR_LOG, cluster_home


def register(app: typer.Typer) -> None:
    app.command("attach")(attach)


def attach(
    project: Annotated[str, typer.Argument(help="The Compose project, as listed by `docker compose ls`.")],
    detach: Annotated[bool, typer.Option("-d", "--detach", help="Return when ready for faults.")] = False,
) -> None:
    """Let `fencepost break` work on a Docker Compose project. Ctrl-C undoes the faults and leaves it running."""
    if detach:
        prestart.detach()
    import asyncio

    from fencepost.cli.clusters.sample_service import SampleService
    from fencepost.lab import ClusterSpec
    from fencepost.lab.supervisor.lifetime import Lifetime
    from fencepost.lab.supervisor.server import Supervisor
    from fencepost.lab.targets.docker.compose import ComposeTarget

    def target(_spec: ClusterSpec, *, directory: Path, **_: Any) -> ComposeTarget:
        return ComposeTarget(project, directory)

    def announce(ready: dict[str, Any]) -> None:
        say(f"Attached to {project}: {', '.join(node['name'] for node in ready['nodes'])}")
        if "client_properties" in ready:
            say(f"Client credentials: {ready['data_directory']}/security")
        say(f"Break it: fencepost break kill b1 --name {project}")
        say(f"Heal and detach: fencepost down --name {project}" if detach else "Ctrl-C heals and detaches.")

    def on_ready(ready: dict[str, Any]) -> None:
        with prestart.tolerating_closed_output():
            announce(ready)
        if detach:
            prestart.release(cluster_home(project) / SUPERVISOR_LOG)

    async def supervise() -> None:
        supervisor = Supervisor(
            project,
            ClusterSpec((), ()),  # the topology is read from the containers
            kafka_port=0,
            trace=False,
            make_target=target,
            lifetime=Lifetime(is_temporary=True),
            command=f"fencepost attach {project}",
        )
        SampleService(supervisor)
        await supervisor.run(on_ready)

    asyncio.run(supervise())
    say(f"{project} is healed and still running.")
