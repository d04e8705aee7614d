"""The warning of `fencepost up` about stored partitions that have no leader, or that a broker cannot open."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from fencepost.analysis.wording import count, listed
from fencepost.base.ids import is_internal_partition
from fencepost.lab.home import name_flag
from fencepost.lab.security.credentials import ADMIN, CLIENT

if TYPE_CHECKING:
    from fencepost.lab.targets.local.node_status import OfflinePartition

_NAMES_MAX = 10


def offline_warning(offline: Sequence[OfflinePartition], ready: dict[str, Any]) -> Iterator[str]:
    """Yield the lines that name the brokers and partitions, and a remedy for each cause."""
    named = name_flag(ready["name"])
    crashes = {node["name"]: node["crash"] for node in ready["nodes"] if node["crash"]}
    for broker, cause in crashes.items():
        yield f"\nWarning: {broker} could not start: {cause}."
        yield f"The cluster runs without it. `fencepost logs {broker}{named}` shows its log. After the repair, run:"
        yield f"  fencepost break start {broker}{named}"
    for broker in sorted({broker for partition in offline for broker in partition.awaited}):
        yield _headline([partition for partition in offline if broker in partition.awaited])
        if broker in crashes:
            yield f"{broker} may have records that no other broker has, so fix its files if you can."
            yield "If you move a log out instead, its partition loses them, and may need an unclean election."
        elif any(node["name"] == broker and node["state"] == "running" for node in ready["nodes"]):
            yield f"A log directory of {broker} has failed or was replaced. Repair it if you can, and then run:"
            yield f"  fencepost break restart {broker}{named}"
        else:
            yield f"{broker} has the records, but does not start with the cluster. Add it again:"
            yield f"  fencepost break add-broker {broker}{named}"
    if damaged := [partition for partition in offline if not partition.awaited]:
        yield _headline(damaged)
        yield f"No replica is known to have every record. `fencepost logs{named}` names any damaged files."
        yield "Restore those while the cluster is down, or accept the loss with an unclean election:"
        yield f"  {_election_command(ready)}"


def _headline(offline: Sequence[OfflinePartition]) -> str:
    names = sorted((partition.name for partition in offline), key=is_internal_partition)
    if len(names) > _NAMES_MAX:
        names[_NAMES_MAX:] = [count(len(names) - _NAMES_MAX, "more partition")]
    verb = "is" if len(names) == 1 else "are"
    return f"\nWarning: {listed(names)} {verb} offline, and can be neither written nor read."


def _election_command(ready: dict[str, Any]) -> str:
    words = ["fencepost", "leader-election", "--bootstrap-server", ready["bootstrap"]]
    if "client_properties" in ready:
        folder = Path(ready["data_directory"], "security")
        user = ADMIN if (folder / f"{ADMIN}.properties").exists() else CLIENT
        words += ["--command-config", str(folder / f"{user}.properties")]
    return shlex.join([*words, "--election-type", "unclean", "--all-topic-partitions"])
