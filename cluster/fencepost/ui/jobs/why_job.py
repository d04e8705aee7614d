"""The job behind the web UI's "Why?" button: the experiment of `fencepost run --why`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from fencepost.runtime.worker_processes import usable_cores
from fencepost.scenario import run_in_simulation
from fencepost.scenario.why.experiment import Experiment
from fencepost.scenario.why.findings import findings_of, suggested_check
from fencepost.scenario.why.variants import variants_text
from fencepost.ui.runs.plans import planned, seed_of
from fencepost.ui.runs.sources import parse_source
from fencepost.ui.workers.job_table import Emit


def explain(arguments: Mapping[str, Any], emit: Emit) -> Mapping[str, Any]:
    """Return the `findings` for the source in `query`, and a scenario file with their `variants`.

    After each run it emits the same for the trials so far, so that the page keeps them if the user stops the job.
    """
    source = parse_source(arguments.get("query"))
    plan = planned(source)
    experiment = Experiment(plan, run_in_simulation(plan, seed_of(source, plan), "", is_hashing=False).result)

    def state() -> dict[str, Any]:
        findings = findings_of(experiment)
        variants = variants_text(experiment) if findings.changes else ""
        return {"findings": findings.to_json(), "variants": variants, "check": suggested_check(experiment)}

    experiment.run(usable_cores(), lambda: emit(state()))
    return state()
