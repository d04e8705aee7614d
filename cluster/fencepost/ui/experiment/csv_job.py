"""The job that returns the figures of single runs as CSV, with the columns of a sweep."""

from __future__ import annotations

import io
from collections.abc import Mapping
from functools import partial
from typing import Any

from fencepost.analysis.report.csv_rows import write_csv
from fencepost.scenario.study.pools.process_pool import ProcessPool
from fencepost.scenario.study.ranges.rounds import simulate_all
from fencepost.scenario.study.results import SweepResults
from fencepost.ui.experiment.commands import replay_of
from fencepost.ui.experiment.draft import open_draft
from fencepost.ui.runs.sources import parse_source
from fencepost.ui.workers.job_table import Emit


def runs_csv(arguments: Mapping[str, Any], _emit: Emit) -> str:
    """Repeat the `runs`, each of which has a `query`. Its `name`, if it has one, replaces the variant."""
    rows = []
    for wanted in arguments["runs"]:
        draft = open_draft(parse_source(wanted.get("query")))
        sweep, _ = draft.sweep()
        results = SweepResults(sweep, "sim", partial(replay_of, draft))
        with ProcessPool(1) as pool:
            for run in simulate_all(sweep, pool):
                results.add(run)
        rows += [row | {"variant": wanted.get("name") or row["variant"]} for row in results.rows()]
    columns = dict.fromkeys(name for row in rows for name in row)  # a change may add or remove a client's figures
    text = io.StringIO()
    write_csv((columns | row for row in rows), text)
    return text.getvalue()
