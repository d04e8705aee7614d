"""Run a schedule in a worker process, so that one run's analysis cannot delay another run's faults."""

from __future__ import annotations

import atexit
import shlex
from dataclasses import replace
from functools import cache
from pathlib import Path

from fencepost.lab.targets.kafka.distribution import KafkaDistribution
from fencepost.runtime.live.processes.zygote_start import StartedZygote, start_zygote
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.launch import run_on_kafka, run_on_processes
from fencepost.scenario.run.output.run_folder import RunFolder
from fencepost.service.result import ServiceResult
from fencepost.service.running.execution import LocalExecution
from fencepost.service.suite.pages import CLUSTER_PAGE
from fencepost.service.suite.scenario_checks import with_scenario_checks
from fencepost.service.suite.schedules import SERVICE


@cache
def _zygote() -> StartedZygote:
    """Return the zygote of all this worker's clusters. Its imports take most of a cluster's start."""
    zygote = start_zygote("fencepost.service.suite.preloaded_node:Node", is_reused=True)
    atexit.register(zygote.abandon)
    return zygote


def schedule_folder(directory: Path) -> RunFolder:
    """Return where a schedule's run is saved. The suite adds the schedule's own page."""
    return RunFolder(directory, has_variants=False, report_name=CLUSTER_PAGE)


def run_schedule(
    document: Document, seed: int, directory: Path, port: int = 0, kafka: KafkaDistribution | None = None
) -> ServiceResult:
    """Run a bound schedule and save the run. Raises LabError if the cluster or the service does not start."""
    execution = LocalExecution(port, directory, zygote=None if kafka else _zygote())
    plan = replace(make_plan(document), execution=execution)
    replay = ["fencepost", "run", str(directory / "scenario.yaml"), "--allow-exec"]
    if kafka is None:
        run = run_on_processes(plan, seed, shlex.join(replay))
    else:
        home = kafka.libraries.parent
        run = run_on_kafka(plan, seed, shlex.join([*replay, "--on", "kafka", "--kafka", str(home)]), home=home)
    folder = schedule_folder(directory)
    folder.add(plan, run)
    folder.finish()
    return with_scenario_checks(
        run.services[SERVICE], [check.id for check in plan.checks], run.result.to_json()["checks"]
    )
