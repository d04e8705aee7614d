"""`@fencepost.simulated`: runs an application's aiokafka code in virtual time, beside a simulated cluster.

The simulator is imported with this module, during collection: in a test, a timeout could interrupt the import, or a
fixture's mock of `time` could be taken for the real function.
"""

from __future__ import annotations

import functools
import inspect
import os
import sys
from collections.abc import Callable, Coroutine, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, cast

import fencepost.server.node.node  # noqa: F401
from fencepost.lab.quantities import SEEDS_MAX
from fencepost.runtime.collector import collection_postponed
from fencepost.scenario import Document
from fencepost.testing.expectations import Inconclusive, PartialPass, warn
from fencepost.testing.random_faults.argument import FaultChoice, FaultsArgument, read_faults
from fencepost.testing.random_faults.hits import (
    FaultTally,
    exercised_text,
    spared_application,
    summary_text,
    warn_of_limits,
)
from fencepost.testing.random_faults.redraws import NewRun, execute_seed
from fencepost.testing.random_faults.shrinking import shrunk_failure
from fencepost.testing.schedules.coverage import omission_warnings
from fencepost.testing.sim import Sim
from fencepost.testing.simulated_cluster import cluster_section
from fencepost.testing.simulated_run import SimulatedRun, Test

__all__ = ["Setup", "Sim", "simulated"]

SEEDS_VARIABLE = "FENCEPOST_SEEDS"
"""Overrides the decorator's number of seeds."""

SEED_VARIABLE = "FENCEPOST_SEED"
"""Selects a single seed."""

_SEEDS, _SEEDS_WITH_SCHEDULES = 20, 40
_NO_COMMIT_UNDER_LOAD = (
    "No commit happened under load, so a commit that passes unfinished work would not have been noticed. Pass 20 or "
    "more records to sim.feed, let a fake database take time with asyncio.sleep, and give verify a timeout that is "
    "longer than the commit interval."
)


@dataclass(slots=True)
class Setup:
    """The state that a simulated test shares with the pytest plugin."""

    seeds: int
    failed_run: SimulatedRun | None = None
    has_report: bool = False
    case: str = ""
    """Which parameters pytest is running the test with."""
    tallies: dict[str, FaultTally] = field(default_factory=dict)
    """The hits of `faults=` in each case, over its seeds so far."""

    def numbers(self) -> tuple[int, ...]:
        """Return the seeds to run. Raises ValueError if there are none, because the test would pass without running."""
        if os.environ.get(SEED_VARIABLE):
            return (_number(SEED_VARIABLE, os.environ[SEED_VARIABLE], 0),)
        override = os.environ.get(SEEDS_VARIABLE)
        count = _number(SEEDS_VARIABLE, override, 1) if override else _number("seeds", str(self.seeds), 1)
        if count > SEEDS_MAX:
            raise ValueError(f"a test can have at most {SEEDS_MAX:,} seeds, not {count:,}")
        return tuple(range(1, count + 1))


def _number(name: str, text: str, least: int) -> int:
    if not text.strip().isdecimal() or int(text) < least:
        raise ValueError(f"{name} must be an integer of at least {least}, not {text!r}")
    return int(text)


def _cluster_parameter(parameters: Sequence[inspect.Parameter]) -> inspect.Parameter | None:
    """Return the parameter that is named `sim`, or else annotated as `Sim`, or else the first."""
    own = [parameter for parameter in parameters if parameter.name != "self"]
    named = [parameter for parameter in own if parameter.name == "sim"]
    annotated = [parameter for parameter in own if parameter.annotation in (Sim, "Sim", "fencepost.Sim")]
    return next(iter(named or annotated or own), None)


def _conclude(tally: FaultTally, setup: Setup, new_run: NewRun, choice: FaultChoice) -> BaseException | None:
    """Return the error for faults that hit nothing on any seed, and warn about what happened on none.

    This process may have run only some of the seeds, as under pytest-xdist, so it tries the others until it knows.
    """
    __tracebackhide__ = True
    seeds = setup.numbers()
    for seed in seeds:
        has_gap = tally.lack_of_hits() is not None or tally.lacks_failed_send or tally.lacks_commit_under_load
        if seed not in tally.seeds and has_gap:
            run = execute_seed(new_run, seed, choice).run  # that seed's own test reports a failure
            tally.add(seed, run.player)
    error = tally.lack_of_hits()
    if error is None and choice.listed is None and not os.environ.get(SEED_VARIABLE):
        for text in omission_warnings(tally.seeds[seeds[-1]]["coverage"], len(seeds)):
            warn(text, PartialPass, stacklevel=1)
    if error is None and tally.lacks_failed_send:
        text = (
            f"No send failed, so the code that handles one was not tested ({exercised_text(tally.seeds.values())}). "
            "Run more seeds, and start the application with sim.client(..., restart=True)."
        )
        warn(text, PartialPass, stacklevel=1)
    if error is None and tally.lacks_commit_under_load:
        warn(_NO_COMMIT_UNDER_LOAD, PartialPass, stacklevel=1)
    return error


def _run_seed(
    setup: Setup, test: Test, document: Document, seed: int, choice: FaultChoice | None
) -> Inconclusive | None:
    """Raise the failure of one seed. The last seed is also inconclusive if the faults hit nothing on any.

    A doubt about a discarded run or about a function's memory is returned, so that it does not hide the failure of a
    later seed.
    """
    __tracebackhide__ = True
    new_run = functools.partial(SimulatedRun, test, document)
    run, error, doubt, warnings = execute_seed(new_run, seed, choice)
    if run.has_only_missed_violations and "timer-phases" not in document:
        # As in a scenario, an expected violation may need an exact race. A test states it only while it runs.
        return _run_seed(setup, test, document | {"timer-phases": "fixed"}, seed, choice)
    if error is None and doubt is None:
        doubt = run.memory_doubt()
    for text in warnings if error is None else ():
        warn(text, PartialPass, stacklevel=1)
    if choice is not None and (player := run.faults) is not None:
        tally = setup.tallies.setdefault(setup.case, FaultTally(choice))
        tally.last = tally.add(seed, player)
        if error is not None:
            run, error = shrunk_failure(run, error, functools.partial(new_run, seed), choice)
        else:
            warn_of_limits(player, has_checks=run.has_checks)
            error = spared_application(player, choice)
        if error is None and seed == setup.numbers()[-1]:
            error = _conclude(tally, setup, new_run, choice)
    run.write_requested_reports()
    if error is not None:
        setup.failed_run = run
        raise error
    return doubt


def simulated(
    brokers: int | None = None,
    topics: Mapping[str, int] | None = None,
    *,
    seeds: int | None = None,
    config: Mapping[str, object] | None = None,
    profile: str | None = None,
    controllers: int | None = None,
    limit: str = "2h",
    faults: FaultsArgument | None = None,
    timer_phases: Literal["varied", "fixed"] | None = None,
    kafka_version: str = "",
    file: str | os.PathLike[str] | None = None,
) -> Callable[[Callable[..., Coroutine[Any, Any, None]]], Callable[..., None]]:
    """Run an `async def test(sim)` in the simulation, once for each seed.

    `topics` maps names to partition counts, `config` has broker configs, and `limit` is the virtual time that a run may
    take. An exception of the test is raised with a note that gives the seed, the faults and the cluster's events.

    With `faults="random"`, the first seeds each play a schedule of `fencepost test`, and the others inject a few faults
    at critical moments of the application. A failure is shrunk to the fewest faults that cause it. A list has the kinds
    to use, or the faults that such a failure printed. `seeds` is 40 with random faults, and otherwise 20.

    `timer_phases="fixed"` starts all of the brokers' timers with the cluster, for a test that needs an exact race.
    `kafka_version` is the Kafka release of the nodes, such as "3.9".

    `file` is a project file, whose cluster the other arguments override. Where neither states them, there are three
    brokers and one controller, with the profile `kafka`.
    """
    if inspect.isfunction(cast(object, brokers)):
        raise TypeError("@fencepost.simulated needs parentheses: write @fencepost.simulated()")
    if timer_phases not in (None, "varied", "fixed"):
        raise ValueError(f'timer_phases must be "varied" or "fixed", not {timer_phases!r}')
    choice = None if faults is None else read_faults(faults)
    default_seeds = _SEEDS_WITH_SCHEDULES if choice is not None and choice.listed is None else _SEEDS
    cluster = cluster_section(
        file,
        brokers=brokers,
        controllers=controllers,
        profile=profile,
        kafka_version=kafka_version,
        config=config or {},
        topics=topics or {},
    )
    document = {"lab": "v2", "name": "application", "duration": limit, "cluster": cluster}
    if timer_phases is not None:
        document["timer-phases"] = timer_phases

    def decorate(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
        if not inspect.iscoroutinefunction(test):
            raise TypeError(f"@fencepost.simulated is for `async def {test.__name__}(sim)`: virtual time needs a loop")
        parameters = list(inspect.signature(test).parameters.values())
        receiver = _cluster_parameter(parameters)
        if receiver is None:
            raise TypeError(f"@fencepost.simulated passes the cluster: write `async def {test.__name__}(sim)`")
        position = parameters.index(receiver)
        setup = Setup(default_seeds if seeds is None else seeds)

        @functools.wraps(test)
        def run(*arguments: Any, fencepost_seed: int | None = None, **fixtures: Any) -> None:
            def call(sim: Sim) -> Coroutine[Any, Any, None]:
                if len(arguments) < position or receiver.kind is receiver.KEYWORD_ONLY:
                    return test(*arguments, **fixtures, **{receiver.name: sim})
                return test(*arguments[:position], sim, *arguments[position:], **fixtures)

            __tracebackhide__ = True
            if fencepost_seed is None:
                setup.tallies.pop(setup.case, None)
            doubt = None
            for seed in setup.numbers() if fencepost_seed is None else (fencepost_seed,):
                with collection_postponed():
                    doubt = _run_seed(setup, call, document, seed, choice) or doubt
            if doubt is not None:
                raise doubt
            if fencepost_seed is None and choice is not None and choice.listed is None:  # pytest has its own summary
                sys.stderr.write(f"{test.__name__}: {summary_text(setup.tallies[setup.case].seeds.values())}\n")

        # pytest takes the fixtures from the signature, and the test's location from __wrapped__.
        del parameters[position]
        parameters.append(inspect.Parameter("fencepost_seed", inspect.Parameter.KEYWORD_ONLY))
        run.__signature__ = inspect.Signature(sorted(parameters, key=lambda parameter: parameter.kind))  # type: ignore[attr-defined]
        run.fencepost_setup = setup  # type: ignore[attr-defined]
        return run

    return decorate
