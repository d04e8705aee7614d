"""The home screen's data: the course, scenarios, saved runs, running clusters and the fault catalogue."""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path
from typing import Any

from fencepost.base.fault_catalogue import CATALOGUE
from fencepost.course.catalogue import catalogue
from fencepost.lab.errors import LabError
from fencepost.lab.home import cluster_names
from fencepost.lab.supervisor.client import is_running, send_command
from fencepost.lab.text_files import LIST_BYTES_MAX, read_text
from fencepost.ui.experiment.faults import example_options
from fencepost.ui.experiment.scenario_text import is_scenario

RUNS = Path("runs")
_RUNS_MAX = 50


def faults() -> list[dict[str, Any]]:
    """Return every fault, with the options of its example in the catalogue."""
    return [
        {"verb": kind.verb, "takes": kind.takes, "text": kind.text, "defaults": example_options(kind)}
        | {"group": kind.group, "on": kind.on, "lasts": kind.is_lasting}
        for kind in CATALOGUE
        if kind.group != "operation"
    ]


def library(cluster: str = "") -> dict[str, Any]:
    """Return the home screen's data. If `cluster` is given, other clusters are omitted."""
    running = _running([cluster] if cluster else cluster_names())
    return {
        **catalogue(),
        "runs": _runs(),
        "sweeps": _sweeps(),
        "clusters": [cluster["name"] for cluster in running],
        "running": running,
        "faults": faults(),
        "files": _scenario_files(),
    }


def _scenario_files() -> list[str]:
    """Return the scenario files in the current directory and in its folder `scenarios`, even those with mistakes."""
    paths = []
    for pattern in ("*.yaml", "*.yml", "scenarios/*.yaml", "scenarios/*.yml"):
        for path in sorted(Path().glob(pattern)):
            with suppress(LabError, OSError):  # what cannot be read is not known to be a scenario
                if (
                    str(path).isprintable()
                    and path.is_file()
                    and is_scenario(read_text(path, bytes_max=LIST_BYTES_MAX))
                ):
                    paths.append(str(path))
    return paths


def _running(names: list[str]) -> list[dict[str, Any]]:
    clusters = []
    for name in filter(is_running, names):
        try:
            status = send_command(name, "ps")
        except LabError:
            continue  # it has just stopped
        brokers = [
            {"name": node["name"], "state": node["state"]} for node in status["nodes"] if "broker" in node["roles"]
        ]
        clusters.append({"name": name, "bootstrap": status["bootstrap"], "brokers": brokers})
    return clusters


def _sweeps() -> list[dict[str, str]]:
    """Return the newest saved sweeps under the current directory."""
    folders = sorted((path.parent for path in RUNS.glob("*/*/sweep.csv")), key=lambda folder: folder.name, reverse=True)
    return [
        {"run": str(folder), "scenario": folder.parent.name, "detail": folder.name} for folder in folders[:_RUNS_MAX]
    ]


def _runs() -> list[dict[str, Any]]:
    """Return the newest saved runs under the current directory, including those of variants."""
    runs = []
    for path in sorted(RUNS.glob("*/*/**/result.json"), key=lambda path: path.parts[2], reverse=True)[:_RUNS_MAX]:
        try:
            result = json.loads(path.read_text(encoding="utf-8"))
        except (OSError, ValueError):
            result = {"scenario": str(path.parent), "verdict": "unreadable"}
        fields = {name: result.get(name) for name in ("scenario", "variant", "seed", "verdict", "lost", "target")}
        runs.append({"run": str(path.parent), **fields})
    return runs
