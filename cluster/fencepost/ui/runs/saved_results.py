"""Reads the summary of a saved run, comparison or sweep. Folders of releases up to 0.7.0 have none, and get one."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from fencepost.analysis.report.summary.of_run import run_summary
from fencepost.base.release import __version__
from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.run.output.run_folder import SUMMARY_FILE
from fencepost.scenario.study.answer.stored_runs import answer_of_stored
from fencepost.scenario.study.formats.page import led_by_incident, page_data, rerun_note
from fencepost.ui.runs.earlier_runs import restored_result
from fencepost.ui.runs.earlier_sweeps import restored_sweep


def is_sweep_folder(folder: Path) -> bool:
    """Whether `fencepost run` saved a sweep there."""
    return (folder / "sweep.csv").is_file()


def is_result_folder(folder: Path) -> bool:
    """Whether `fencepost run` saved anything there."""
    return is_sweep_folder(folder) or any((folder / name).is_file() for name in ("result.json", "junit.xml"))


@contextmanager
def reading(folder: Path) -> Iterator[None]:
    """Raise LabError (usage) for a missing or damaged file."""
    try:
        yield
    except (OSError, ValueError, LookupError, TypeError) as error:
        raise LabError(f"{folder} holds no run: {error}.", "`fencepost run` saves runs under runs/.", USAGE) from error


def saved_comparison(folder: Path) -> dict[str, Any] | None:
    """Return the summary of a sweep or of several runs, or None if the folder has a single run."""
    saved = _saved(folder)
    comparison: dict[str, Any] | None = saved.get("comparison") if saved else _compared_subfolders(folder)
    if comparison is None:
        return None
    if "scenario" in saved and saved.get("release") != __version__:
        comparison["rerun_note"] = comparison["rerun_note"] or rerun_note("with another release")
    for row in comparison["rows"]:
        for run in row["runs"]:
            # A sweep keeps no traces, so its runs are simulated from the scenario in its folder.
            subfolder = run["source"].get("run")
            run["source"] |= {"run": str(folder / subfolder)} if subfolder else {"run": "", "scenario": str(folder)}
    is_incident = not is_sweep_folder(folder) and _starts_with_incident(comparison)
    return led_by_incident(comparison) if is_incident else comparison


def _starts_with_incident(comparison: dict[str, Any]) -> bool:
    first = next(run for row in comparison["rows"] for run in row["runs"])["source"]["run"]
    return bool(_saved(Path(first)).get("summary", {}).get("incident"))


def saved_summary(folder: Path) -> dict[str, Any]:
    """Return the summary of a single run."""
    summary: dict[str, Any] = _saved(folder).get("summary") or run_summary(restored_result(folder))
    if story := summary.get("incident"):  # up to 0.9.0, only the first label identified the run of a fix
        story.setdefault("is_fixed", story["paragraphs"][0][0] == "Without the fix")
    return summary


def sweep_scenario(folder: Path) -> str:
    """Return the text of a saved sweep's scenario, or an empty string for any other path. Raises LabError."""
    with reading(folder):
        return str(_saved(folder).get("scenario", "")) if is_sweep_folder(folder) else ""


def _saved(folder: Path) -> dict[str, Any]:
    if (folder / SUMMARY_FILE).is_file():
        return dict(json.loads((folder / SUMMARY_FILE).read_text(encoding="utf-8")))
    return restored_sweep(folder) if is_sweep_folder(folder) else {}


def _compared_subfolders(folder: Path) -> dict[str, Any] | None:
    if (folder / "result.json").exists() or not is_result_folder(folder):
        return None
    places = sorted(path.parent for pattern in ("*/result.json", "*/*/result.json") for path in folder.glob(pattern))
    runs = [saved_summary(place)["compared"] for place in places]
    sources = [{"run": str(place.relative_to(folder))} for place in places]
    return page_data(answer_of_stored(runs), lambda run: sources[run.seed]) if runs else None
