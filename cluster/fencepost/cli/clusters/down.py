"""`fencepost down`: stop a cluster gracefully; `--purge` removes its data as well."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from fencepost.cli.options import DEFAULT, JsonOption, NameOption
from fencepost.cli.show import say, show_json
from fencepost.lab.errors import LabError
from fencepost.lab.home import cluster_home, last_data_directory, last_end_warnings, name_flag, remove_cluster_home
from fencepost.lab.supervisor.client import is_running, send_command
from fencepost.lab.supervisor.lifetime import await_process_end

_WAIT_S = 45.0


def register(app: typer.Typer) -> None:
    app.command("down")(down)


def down(
    name: NameOption = DEFAULT,
    purge: Annotated[bool, typer.Option("--purge", help="Remove the cluster's data as well.")] = False,
    as_json: JsonOption = False,
) -> None:
    """Stop a cluster; its data is kept unless you give --purge.

    To save the data, copy the directory that `down` prints. To use the saved data without changing it, start a
    cluster on a second copy, which --rm deletes afterwards:

    \b
      fencepost down
      cp -r ~/.fencepost/default/data saved
      mkdir copy && cp -r saved/. copy && fencepost up -d --data-dir copy --rm
    """
    directory = cluster_home(name)
    data = last_data_directory(name)
    was_running = is_running(name)
    owns_data = True
    unhealed = ""
    if was_running:
        ended = send_command(name, "down")
        data = Path(ended["data_directory"])
        purge = purge or not ended["is_kept"]
        owns_data = ended["owns_data"]
        unhealed = ended.get("unhealed", "")
        if not await_process_end(ended["supervisor_pid"], _WAIT_S):
            cause = f"Cluster {name} did not stop within {_WAIT_S:g} s."
            raise LabError(cause, f"`fencepost ps{name_flag(name)}` shows what still runs.")
        for warning in last_end_warnings(name):
            say(f"Warning: {warning}")
    elif not purge or not directory.exists():
        send_command(name, "down")  # raises an error that lists the running clusters
    if purge:
        from fencepost.lab.targets.local.data_directory import remove_data  # slow to import

        remove_data(data, name)
        remove_cluster_home(name)
    if unhealed:
        say(f"Warning: {unhealed}")
    if as_json:
        show_json({"name": name, "data_directory": str(data), "purged": purge and owns_data})
    elif not owns_data:
        say(f"Detached from {name}. It is {'' if unhealed else 'healed and '}still running, and keeps its data.")
    else:
        say(f"Cluster {name} is down; its data is {'removed' if purge else f'kept in {data}'}.")
