"""Shrinks the failure of a simulated test to the fewest faults that still cause it, by running the test again."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from traceback import extract_tb

from fencepost.analysis.wording import count
from fencepost.scenario import Document
from fencepost.scenario.explore.application_faults import TimedFault
from fencepost.scenario.explore.reductions import fewer_steps
from fencepost.scenario.explore.shrink import shrink
from fencepost.testing.expectations import CheckFailed, Inconclusive
from fencepost.testing.random_faults.argument import FaultChoice, Listed, fault_text, faults_text, listed_choice
from fencepost.testing.simulated_run import SimulatedRun

_TRIES_MAX = 30

Failed = tuple[SimulatedRun, BaseException]


def _without_delays(document: Document) -> Iterator[Document]:
    """Fire a fault at its moment itself, where it may not need the fault that held the window open."""
    faults = document["steps"]
    for index, fault in enumerate(faults):
        if isinstance(fault, TimedFault) and fault.delay_ms:
            yield {"steps": [*faults[:index], replace(fault, delay_ms=0), *faults[index + 1 :]]}


_REDUCTIONS = (fewer_steps, _without_delays)


def shrunk_failure(
    run: SimulatedRun, error: BaseException, new_run: Callable[[FaultChoice], SimulatedRun], choice: FaultChoice
) -> Failed:
    """Return the run to report and its error, with a note on the faults. Listed faults are reported as they are."""
    injections: list[tuple[Listed, bool]] = [
        (injection.fault, injection.has_hit) for injection in run.player.injections.values()
    ]
    if playback := run.player.playback:
        injections.insert(0, (playback.schedule.name, playback.has_hit))
    hit = [fault for fault, has_hit in injections if has_hit]
    lines = [f"  {'hit' if has_hit else 'hit nothing'}: {fault_text(fault)}" for fault, has_hit in injections]
    drawn = "\n".join([f"{len(hit)} of this seed's {count(len(injections), 'fault')} hit something:", *lines])
    if choice.listed is not None or not hit:
        error.add_note(drawn if injections else "No fault had fired.")
        return run, error
    smallest: Failed | None = None

    def fails_alike(faults: Sequence[Listed]) -> bool:
        nonlocal smallest
        again = new_run(listed_choice(faults))
        other = again.execute()
        if other is None or failure_signature(other) != failure_signature(error):
            return False
        smallest = again, other
        return True

    def first_alike(candidates: Sequence[Document]) -> int | None:
        return next((number for number, kept in enumerate(candidates) if fails_alike(kept["steps"])), None)

    fired = [fault for fault, _ in injections]
    needed = shrink({"steps": fired}, first_alike, tries_max=_TRIES_MAX, reductions=_REDUCTIONS).document["steps"]
    if not needed:  # the first run is the one to trust
        conclusion = (
            "The test failed in the same way when it was run again without faults. "
            "Either it needs none, or it keeps state from one run to the next."
        )
    else:
        run, error = smallest or (run, error)
        conclusion = (
            f"The failure needs {count(len(needed), 'fault')}. To repeat it as a regression test, write\n"
            f"  {faults_text(needed)}"
        )
    error.add_note(f"{drawn}\n{conclusion}")
    return run, error


def failure_signature(error: BaseException) -> tuple[object, ...]:
    """Return what makes two failures alike: the same violated checks and findings, or the same exception and line."""
    if isinstance(error, CheckFailed | Inconclusive) and error.result:
        checks = {check["id"] for check in error.result["checks"] if check["outcome"] == "violated"}
        findings = {finding["kind"] for finding in error.result.get("findings", ()) if finding["severity"] == "fail"}
        return type(error), checks, findings
    return type(error), [(frame.filename, frame.lineno) for frame in extract_tb(error.__traceback__)[-1:]]
