"""Run the seeds of an exploration, remember which have run, and shrink each kind of failure to a small scenario."""

from __future__ import annotations

import json
import shlex
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from hashlib import blake2b
from pathlib import Path
from typing import Protocol

from fencepost.lab.output_files import free_path, write_own
from fencepost.runtime.atomic_files import write_atomically
from fencepost.runtime.worker_processes import usable_cores
from fencepost.scenario.explore.budget import explored, guarantees_of, keeps_guarantees, schedules_of
from fencepost.scenario.explore.reductions import REDUCTIONS, only_checks
from fencepost.scenario.explore.reproducer import found_text
from fencepost.scenario.explore.shrink import shrink
from fencepost.scenario.explore.trial import Failure, Trial, fails_alike, try_document
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.programs.program import Execution
from fencepost.scenario.run.output.topic_file_copies import copy_patterns, with_copied_files
from fencepost.scenario.study.pools.choice import Pool, open_pool

SHRINKING_TRIES_MAX = 300
RUNS = Path("runs")


class TrialPool(Protocol):
    """Runs the trials of an exploration."""

    @property
    def jobs(self) -> int:
        """The number of concurrent trials."""

    def tries(self, wanted: Iterable[tuple[Document, int, str, bool]]) -> Iterator[Trial]:
        """Yield trials as they complete. Each item of `wanted` holds the arguments of `try_document`."""

    def first_alike(self, documents: Sequence[Document], seed: int, failure: Failure) -> int | None:
        """Return the index of the first document that fails in the same way, or None."""


@dataclass(frozen=True, slots=True)
class SimulatedTrials:
    """Simulates trials on the workers of a pool."""

    pool: Pool

    @property
    def jobs(self) -> int:
        """The number of concurrent trials."""
        return self.pool.jobs

    def tries(self, wanted: Iterable[tuple[Document, int, str, bool]]) -> Iterator[Trial]:
        """Yield trials as they complete."""
        return self.pool.map_unordered(try_document, wanted)

    def first_alike(self, documents: Sequence[Document], seed: int, failure: Failure) -> int | None:
        """Return the index of the first document that fails in the same way, or None."""
        return self.pool.first_true(fails_alike, ((document, seed, failure) for document in documents))


@contextmanager
def simulated_trials(jobs: int | None, scheduler: str = "") -> Iterator[SimulatedTrials]:
    """Start workers, by default one for each core, or connect to a scheduler. Raises LabError."""
    with open_pool(jobs or usable_cores(), scheduler) as pool:
        yield SimulatedTrials(pool)


@dataclass(frozen=True, slots=True)
class ProgramTrials:
    """Runs the trials of a scenario with programs on real processes, one at a time."""

    execution: Execution
    jobs: int = 1

    def tries(self, wanted: Iterable[tuple[Document, int, str, bool]]) -> Iterator[Trial]:
        """Yield each trial as it ends."""
        return (try_document(*arguments, self.execution) for arguments in wanted)

    def first_alike(self, documents: Sequence[Document], seed: int, failure: Failure) -> int | None:
        """Never shrink: runs on real processes are not deterministic, so the result would depend on chance."""
        return None


@dataclass(frozen=True, slots=True)
class ShrunkFailure:
    """A shrunk failure: its scenario file, its number of steps, and a note on how many trials it took."""

    path: Path
    steps: int
    shrinking: str


class Exploration:
    """Explores one scenario's seeds on a pool of workers.

    `replay_of` returns the command that reruns a seed. If `is_hashing` is set, trials include their trace hash.
    """

    def __init__(
        self, document: Document, pool: TrialPool, replay_of: Callable[[int], str], *, is_hashing: bool = True
    ) -> None:
        self._document = document
        self._pool = pool
        self._replay_of = replay_of
        self._is_hashing = is_hashing
        self._shrunk: list[Failure] = []

    def tries(self, seeds: Iterable[int]) -> Iterator[Trial]:
        """Run the seeds and yield their trials as they complete."""
        progress = ExploredSeeds(self._document)
        schedule = schedules_of(self._document)
        wanted = ((schedule(seed), seed, self._replay_of(seed), self._is_hashing) for seed in seeds)
        for trial in self._pool.tries(wanted):
            progress.add(trial.seed)
            yield trial

    def is_shrunk(self, failure: Failure) -> bool:
        """Whether a similar failure was already shrunk. One reproducer for each kind of failure is enough."""
        return any(failure.is_like(other) for other in self._shrunk)

    def shrink(self, trial: Trial, failure: Failure) -> ShrunkFailure:
        """Minimize a failing seed's schedule, cluster and workload, and write the result to a file."""
        self._shrunk.append(failure)
        document = explored(self._document, trial.seed)
        guarantees = guarantees_of(make_plan({**document, "steps": []}))
        small = shrink(
            document,
            lambda documents: self._pool.first_alike(documents, trial.seed, failure),
            tries_max=SHRINKING_TRIES_MAX,
            batch=self._pool.jobs,
            reductions=(only_checks(failure.checks), *REDUCTIONS),
            is_allowed=partial(keeps_guarantees, guarantees),
        )
        plan = make_plan(small.document)
        path = free_path(
            RUNS / "found" / f"{small.document['name']}-{trial.seed}.yaml",
            lambda file: copy_patterns(plan, file.parent, _copies_folder(file)),
        )
        again = try_document(small.document, trial.seed, shlex.join(["fencepost", "replay", str(path)]))
        shrinking = f"Shrunk in {small.tried} trials"
        shrinking += "." if small.is_minimal else ", which is the limit."
        saved = with_copied_files(small.document, plan, path.parent, _copies_folder(path))
        write_own(path, found_text(saved, again, f"Found by: {self._replay_of(trial.seed)}\n{shrinking}"))
        return ShrunkFailure(path, len(small.document.get("steps", ())), shrinking)


def _copies_folder(reproducer: Path) -> str:
    return f"{reproducer.stem}-files"


class ExploredSeeds:
    """Tracks a scenario's first untried seed across all explorations in this directory.

    It is saved after every seed, so that an interrupted exploration can resume. A changed scenario starts over.
    """

    def __init__(self, document: Document) -> None:
        digest = blake2b(json.dumps(document, sort_keys=True).encode(), digest_size=6).hexdigest()
        self._path = RUNS / "explored" / f"{document['name']}-{digest}"
        self._beyond: set[int] = set()  # seeds that completed out of order
        self.first_untried = self._read()

    def add(self, seed: int) -> None:
        """Record that a seed was tried."""
        self._beyond.add(seed)
        if seed != self.first_untried:
            return
        while self.first_untried in self._beyond:
            self._beyond.remove(self.first_untried)
            self.first_untried += 1
        self._path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(self._path, f"{self.first_untried}\n")

    def _read(self) -> int:
        try:
            return int(self._path.read_text())
        except (FileNotFoundError, ValueError):
            return 1
