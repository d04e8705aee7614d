"""Runs a scenario's programs on this machine, once the user has consented."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from fencepost.analysis.clients.ledger import Ledger
from fencepost.base.trace.programs import TRACE_RECORDS
from fencepost.lab import Target
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.output_files import writing
from fencepost.runtime.live.processes.zygote_start import StartedZygote
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.programs.program import Execution
from fencepost.scenario.language.programs.secret_values import referenced_variables, stated_values
from fencepost.service.compose.network import private_network
from fencepost.service.processes.logs import mask_log
from fencepost.service.processes.masking import Mask
from fencepost.service.recording.recording_file import recording_path
from fencepost.service.running.programs import Programs

_LOGS = "-[0-9]*.log"


def program_files(programs: Iterable[str]) -> list[str]:
    """Return the patterns of the logs and recordings that some programs' runs save."""
    return [pattern for name in programs for pattern in (name + _LOGS, recording_path(Path(), name).name)]


@dataclass(frozen=True, slots=True)
class LocalExecution(Execution):
    """An `Execution` that implements the runner's `ProgramLauncher`."""

    zygote: StartedZygote | None = None
    """Starts the nodes of a local cluster. By default, the cluster has its own."""

    @contextmanager
    def networked(self, plan: Plan) -> Iterator[tuple[Plan, Mapping[str, Any]]]:
        for name in plan.programs:
            _require_variables(plan.document["clients"][name])
        with ExitStack() as stack:
            if self.directory is not None:
                stack.enter_context(writing(self.directory, program_files(plan.programs)))
                stack.callback(_mask_logs, self.directory, plan)
            yield stack.enter_context(self._with_network(plan))

    @contextmanager
    def _with_network(self, plan: Plan) -> Iterator[tuple[Plan, Mapping[str, Any]]]:
        if any(program.verify for program in plan.programs.values()):
            properties = {TRACE_RECORDS: "true", **plan.cluster.properties}
            plan = replace(plan, cluster=replace(plan.cluster, properties=properties))
        options = {"zygote": self.zygote} if self.zygote else {}
        if not any(program.compose for program in plan.programs.values()):
            yield plan, options
            return
        with private_network(plan.cluster, self.port) as network:
            yield replace(plan, execution=replace(self, network=network)), {**options, **network.cluster_options}

    def programs(self, plan: Plan, target: Target, faults: FaultInjector, ledger: Ledger, seed: int) -> Programs:
        return Programs(plan, target, faults, ledger, seed)


def _require_variables(program: Document) -> None:
    names = [name for value in stated_values(program) for name in referenced_variables(value)]
    if unset := [name for name in dict.fromkeys(names) if name not in os.environ]:
        cause = f"The program needs environment variables that are not set: {', '.join(unset)}."
        raise LabError(cause, "Export them. Saved runs have only the names of variables and headers.", USAGE)


def _mask_logs(directory: Path, plan: Plan) -> None:
    for name in plan.programs:
        if mask := Mask.for_logs(plan.document["clients"][name]):
            for log in directory.glob(name + _LOGS):
                mask_log(log, mask)
