"""Runs a scenario's programs on this machine, once the user has consented."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from fencepost.analysis.clients.ledger import Ledger
from fencepost.base.trace.programs import TRACE_RECORDS
from fencepost.lab import Target
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.output_files import writing
from fencepost.runtime.live.processes.zygote_start import StartedZygote
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.programs.program import Execution
from fencepost.service.compose.network import private_network
from fencepost.service.recording.recording_file import recording_path
from fencepost.service.running.programs import Programs


def program_files(programs: Iterable[str]) -> list[str]:
    """Return the patterns of the logs and recordings that some programs' runs save."""
    return [pattern for name in programs for pattern in (f"{name}-[0-9]*.log", recording_path(Path(), name).name)]


@dataclass(frozen=True, slots=True)
class LocalExecution(Execution):
    """An `Execution` that implements the runner's `ProgramLauncher`."""

    zygote: StartedZygote | None = None
    """Starts the nodes of a local cluster. By default, the cluster has its own."""

    @contextmanager
    def networked(self, plan: Plan) -> Iterator[tuple[Plan, Mapping[str, Any]]]:
        files = writing(self.directory, program_files(plan.programs)) if self.directory else nullcontext()
        with files, self._with_network(plan) as prepared:
            yield prepared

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
