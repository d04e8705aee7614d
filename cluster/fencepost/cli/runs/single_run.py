"""Runs one plan for a command: shows its progress, then its result, and saves it."""

from __future__ import annotations

import gc
import io
from collections.abc import Callable, Iterable
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.narration import Narrator
from fencepost.analysis.verdicts import BY_EXIT_CODE, worst
from fencepost.cli.runs.memory_cap import exit_at_memory_cap
from fencepost.cli.runs.run_estimate import RunEstimate
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.cli.runs.screen import ProgressLine
from fencepost.lab.output_files import write_with_receipt
from fencepost.scenario import Plan, Run, World, run_in
from fencepost.scenario.language.keys.clients import Client

if TYPE_CHECKING:
    from fencepost.scenario.run.survival.observation import Observation


@dataclass(frozen=True)
class Finished:
    """A run without its trace. Only an imported scenario has an `observation`."""

    result: RunResult
    observation: Observation | None = None


def run_and_save(
    backend: World,
    plan: Plan,
    seed: int,
    command: str,
    kept: SavedRuns | None,
    *,
    show: Callable[[Finished], None] = lambda _: None,
    shows_progress: bool = True,
    narrates: bool = False,
    records_file: Path | None = None,
    **options: Any,
) -> Run:
    """Return the run. `command` repeats it, and `options` go to `run_in`.

    With `narrates`, faults and elections are printed on standard error as they happen.
    """
    narrate = narrator_of(plan).lines if narrates else None
    if backend == "sim" and (estimate := RunEstimate(plan)).is_pending:
        narrate = estimate.lines
    progress = ProgressLine(plan.scenario.duration, narrate)
    recorder = None
    if kept is not None:
        from fencepost.scenario.run.output.run_folder import ReportRecorder

        recorder = ReportRecorder(plan, seed)
        options |= {"on_model": recorder.on_model, "on_message": recorder.on_message}
    with exit_at_memory_cap() if backend == "sim" else nullcontext():  # real nodes must be stopped in order
        try:
            done = run_in(backend, plan, seed, command, progress.listener if shows_progress else None, **options)
        finally:
            if shows_progress:
                progress.clear()
        try:
            show(Finished(done.result, done.observation))
        finally:  # save the run even if the output pipe is closed
            if kept is not None and recorder is not None:
                replay = recorder.finish(done)
                gc.collect()  # the report can reuse the memory of the cluster and the checks, which have cycles
                kept.add(plan, done, recorder.messages, replay=replay)
            if records_file is not None:
                _write_records(done, records_file)
    return done


def _write_records(done: Run, path: Path) -> None:
    from fencepost.analysis.report.csv_rows import write_csv
    from fencepost.scenario.run.output.records import RECORD_COLUMNS, records_of

    table = io.StringIO()
    write_csv(records_of(done), table, RECORD_COLUMNS)
    write_with_receipt(path, table.getvalue())


def narrator_of(plan: Plan) -> Narrator:
    """Return a narrator that knows a plan's nodes and built-in clients."""
    spare = {name for each in plan.expansion.applications.values() for name in each.names[each.initial :]}
    texts = [_client_text(name, client) for name, client in plan.clients.items() if name not in spare]
    return Narrator(plan.cluster.node_ids, texts)


def _client_text(name: str, client: Client) -> str:
    if client.produce is not None:
        return f"{name} writes to the topic {client.produce} with acks={client.acks}."
    if client.to is None:
        return f"{name} reads {', '.join(client.read_topics)}."
    sharing = "" if client.group is None else f", as a member of group {client.group}"
    return f"{name} copies {', '.join(client.read_topics)} to {client.to}{sharing}."


def worst_exit_code(codes: Iterable[int]) -> int:
    """Return the exit code for several runs. A verdict that differs outweighs an inconclusive one."""
    return worst(BY_EXIT_CODE[code] for code in codes).exit_code
