"""Grades an answer with written schedules, then progress under tolerable faults, then random schedules.

Each test is a simulated run with the student's functions in the nodes, and grading stops at the first that does not
pass. A test passes only if the rule was called in the situation that the test is about.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Literal

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.report import RunResult
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.wording import count, listed
from fencepost.course.assignments import diagnosis
from fencepost.course.assignments.answer import Answer, AnswerError
from fencepost.course.assignments.catalogue import (
    RANDOM_TITLE,
    SAFETY_TITLE,
    ProgrammingAssignment,
    WrittenSchedule,
)
from fencepost.course.assignments.contracts import COMMIT, ELECT, PARAMETERS, Call, make_call
from fencepost.course.assignments.diagnosis import Diagnosis
from fencepost.course.assignments.families import RuleFamily, family_of
from fencepost.course.assignments.probes import probe_calls
from fencepost.course.assignments.recording import RecordedFault, RecordedFrame, RunRecorder
from fencepost.course.assignments.student_rules import StudentRules
from fencepost.course.message_excerpts import excerpt_of
from fencepost.lab.targets.sim import SimTarget, latency_of
from fencepost.runtime.sim import Simulation, run_simulation
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.explore.reductions import fewer_steps, fewer_triggers, shorter
from fencepost.scenario.explore.shrink import shrink
from fencepost.scenario.explore.trial import names_of
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.output.capture import MessageStore
from fencepost.scenario.run.phases.runner import run_plan
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.node import Node
from fencepost.server.node.runtime import Runtime

RANDOM_RUNS = 8
_WRITTEN_SEEDS_MAX = 3
"""How many seeds a written schedule may take to reach its situation."""

_EXTRA_SEEDS_MAX = 30
"""How many more random schedules are tried while a rule has not been called in any."""

_REPEATS_MAX = 200
"""How often a direct call is repeated before it counts as blocked. A rule may hesitate, since followers fetch again."""

_DIAGRAM_WIDTH = 80
_SHRINKING_TRIES_MAX = 25
_KAFKA_ONLY = ("invariants/commit-needs-min-isr", "invariants/raft-commits-held-by-majority")
"""Kafka's rules satisfy these invariants, but correct ones need not.

It is safe to commit what every replica has, or an entry of an old term that no other leader can overwrite. Each call
is checked for those conditions instead.
"""


class GradedReplay(Struct, frozen=True):
    """What the page needs to step through a run."""

    calls: list[Call]
    frames: list[RecordedFrame]
    faults: list[RecordedFault]
    acks: str


class GradedTest(Struct, frozen=True):
    """The result of one test. An inconclusive test did not exercise the rule, and is not a pass."""

    title: str
    verdict: Literal["passed", "failed", "inconclusive"]
    summary: str
    diagnosis: Diagnosis | None = None
    replay: GradedReplay | None = None


@dataclass(frozen=True, slots=True)
class _GradedRun:
    family: RuleFamily
    recording: RunRecorder
    result: RunResult | None
    """None if the run was stopped early."""
    messages: MessageStore

    @property
    def replay(self) -> GradedReplay:
        return GradedReplay(
            self.recording.calls, self.recording.frames, list(self.recording.faults.values()), self.recording.acks
        )


class _StoppedError(Exception):
    """Ends a run whose outcome is known."""

    def __init__(self, recording: RunRecorder) -> None:
        super().__init__()
        self.recording = recording


def grade(
    assignment: ProgrammingAssignment, source: str, random_runs: int = RANDOM_RUNS
) -> Iterator[GradedTest | None]:
    """Yield the outcomes of `assignment.titles`, up to the first that does not pass. This executes `source`.

    None is yielded after each run within a longer test, so that a caller with a time limit sees progress.
    """
    for outcome in _outcomes(assignment, source, random_runs):
        if outcome is not None and outcome.verdict != "passed":
            yield _with_state_note(outcome, source)
            return
        yield outcome


def _with_state_note(outcome: GradedTest, source: str) -> GradedTest:
    """Add a note if the arguments alone do not explain the decisive call's result."""
    finding = outcome.diagnosis
    # A call that failed in a simulation may depend on it: there, time.sleep() raises an exception.
    if finding is None or finding.call is None or (outcome.replay is not None and not finding.call.has_returned):
        return outcome
    again = replace(finding.call, result=None, has_returned=False)
    with suppress(AnswerError):  # the file loaded before, so this would not be the failure to explain
        make_call(_load(source, (again.rule,)), again)
    if not again.has_returned or (finding.call.has_returned and again.result == finding.call.result):
        return outcome
    note = f"A fresh copy of your code returns {again.result!r} here. Does it keep state, or use random numbers?"
    return replace(outcome, diagnosis=replace(finding, context=f"{finding.context} {note}"))


def _outcomes(assignment: ProgrammingAssignment, source: str, random_runs: int) -> Iterator[GradedTest | None]:
    titles, runs = iter(assignment.titles), []
    title = next(titles)
    try:
        for schedule in assignment.schedules:
            outcome, run = _run_written(assignment, schedule, source)
            runs.append(run)
            yield outcome
            title = next(titles)
        yield _check_calls(runs, source, assignment.rules)
        title = RANDOM_TITLE
        yield from _run_random(assignment.rules, source, random_runs)
    except AnswerError as error:
        yield _failed(title, diagnosis.code_error(str(error), error.line), None)


def _run_written(
    assignment: ProgrammingAssignment, schedule: WrittenSchedule, source: str
) -> tuple[GradedTest, _GradedRun]:
    run = _simulate(schedule.document, 1, source, assignment.rules)
    outcome = _evaluate(schedule, run, assignment.rules)
    # A schedule expects Kafka's choices from the rules that it does not test. Another correct choice, such as a
    # different leader, can take it off course, so it is repeated with only its own rule replaced.
    rules = (schedule.rule,) if schedule.rule else assignment.rules
    if rules != assignment.rules and outcome.diagnosis is not None and outcome.diagnosis.kind == "stall":
        run = _simulate(schedule.document, 1, source, rules)
        outcome = _evaluate(schedule, run, rules)
    for seed in range(1 if rules != assignment.rules else 2, _WRITTEN_SEEDS_MAX + 1):
        if outcome.verdict != "inconclusive" or not _is_off_course(run):
            break
        run = _simulate(schedule.document, seed, source, rules)
        outcome = _evaluate(schedule, run, rules)
    return outcome, run


def _is_off_course(run: _GradedRun) -> bool:
    """Whether nothing went wrong in an inconclusive run, except that it did not follow its schedule."""
    return run.recording.loss is None and set(_failed_checks(run)) <= {"steps"}


def _evaluate(schedule: WrittenSchedule, run: _GradedRun, rules: Collection[str]) -> GradedTest:
    calls = run.recording.calls
    finding = _harm(run) or (diagnosis.first_decrease(calls) if schedule.forbids_retreat else None)
    if finding is not None:
        return _failed(schedule.title, finding, run)
    problem = _unexplained(run)
    if problem and (finding := _unsafe_call(run)):
        return _failed(schedule.title, finding, run)
    if not problem and not any(schedule.is_situation(call) for call in calls if call.rule in rules):
        problem = "the run did not reach the situation that it tests"
    if problem:
        return GradedTest(schedule.title, "inconclusive", problem, replay=run.replay)
    return GradedTest(schedule.title, "passed", count(len(calls), "call"), replay=run.replay)


def _check_calls(runs: Sequence[_GradedRun], source: str, rules: Collection[str]) -> GradedTest:
    for run in runs:
        if finding := _unsafe_call(run):
            return _failed(SAFETY_TITLE, finding, run)
    answer, probes = _load(source, rules), [call for rule in rules for call in probe_calls(rule)]
    for call in probes:
        if finding := _probe(answer, call):
            return _failed(SAFETY_TITLE, finding, None)
    return GradedTest(
        SAFETY_TITLE, "passed", count(len(probes) + sum(len(run.recording.calls) for run in runs), "call")
    )


def _probe(answer: Answer, call: Call) -> Diagnosis | None:
    family = family_of([call.rule])
    for _ in range(1 if call.rule in (ELECT, COMMIT) else _REPEATS_MAX):  # a controller does not repeat these calls
        call.result, call.has_returned = None, False
        if problem := make_call(answer, call):
            return diagnosis.failed_call(call, problem)
        if (finding := family.first_unsafe([call])) or not family.blocks_progress(call):
            return finding
    return family.explain_blocked(call)


def _run_random(rules: Collection[str], source: str, runs: int) -> Iterator[GradedTest | None]:
    uncalled = set(rules)
    for seed in range(1, runs + _EXTRA_SEEDS_MAX + 1):
        document = family_of(rules).random_schedule(seed)
        run = _simulate(document, seed, source, rules)
        if finding := _harm(run) or _unsafe_call(run):
            yield None
            yield _shrunk(document, seed, source, rules, _failed(RANDOM_TITLE, finding, run))
            return
        if problem := _unexplained(run):
            yield GradedTest(RANDOM_TITLE, "inconclusive", f"seed {seed}: {problem}", replay=run.replay)
            return
        uncalled -= {call.rule for call in run.recording.calls}
        if seed >= runs and not uncalled:
            yield GradedTest(RANDOM_TITLE, "passed", count(seed, "schedule"), replay=run.replay)
            return
        yield None
    yield GradedTest(RANDOM_TITLE, "inconclusive", f"{listed(sorted(uncalled))} was never called")


def _shrunk(document: Document, seed: int, source: str, rules: Collection[str], original: GradedTest) -> GradedTest:
    """Remove faults while the same rule fails in the same way. The cluster and the producer stay as they are."""
    smallest, wanted = original, original.diagnosis
    assert wanted is not None

    def first_alike(documents: Sequence[Document]) -> int | None:
        nonlocal smallest
        with suppress(ScenarioError):  # such as a step that follows a removed one
            run = _simulate(documents[0], seed, source, rules)
            finding = _harm(run) or _unsafe_call(run)
            if finding is not None and finding.is_like(wanted):
                smallest = _failed(RANDOM_TITLE, finding, run)
                return 0
        return None

    shrink(document, first_alike, tries_max=_SHRINKING_TRIES_MAX, reductions=(fewer_steps, fewer_triggers, shorter))
    return smallest


def _harm(run: _GradedRun) -> Diagnosis | None:
    recording = run.recording
    if recording.loss is not None:
        return run.family.explain_loss(recording, recording.loss)
    if recording.error:
        return diagnosis.failed_call(recording.calls[-1], recording.error)
    return run.family.explain_stall(recording) if recording.missed_goal else None


def _unsafe_call(run: _GradedRun) -> Diagnosis | None:
    return run.family.first_unsafe(run.recording.calls)


def _unexplained(run: _GradedRun) -> str:
    """Return what went wrong in a run although no call is to blame, or an empty string."""
    if run.recording.loss is not None:
        return "committed records were lost, but no call explains it"
    if run.recording.missed_goal:
        return f"the run got stuck, but no call explains it. {run.recording.missed_goal}"
    failed = _failed_checks(run)
    return f"no call explains why these checks did not hold: {listed(failed)}" if failed else ""


def _failed_checks(run: _GradedRun) -> list[str]:
    failed = [check for check in (run.result.checks if run.result else ()) if not check.is_as_expected]
    return [name for check in failed for name in names_of(check.id, check.violations) if name not in _KAFKA_ONLY]


def _failed(title: str, finding: Diagnosis, run: _GradedRun | None) -> GradedTest:
    if run is None:
        return GradedTest(title, "failed", finding.summary, finding)
    return GradedTest(title, "failed", finding.summary, _with_messages(finding, run), run.replay)


def _with_messages(finding: Diagnosis, run: _GradedRun) -> Diagnosis:
    select = run.family.deciding_messages
    if select is None or finding.call is None:
        return finding
    excerpt = excerpt_of(Conversation((), run.messages), str(select(finding.call)))
    if excerpt is None:
        return finding
    return replace(finding, messages=excerpt.to_json(), message_lines=tuple(excerpt.lines(_DIAGRAM_WIDTH)))


def _load(source: str, rules: Collection[str]) -> Answer:
    return Answer(source, {rule: tuple(PARAMETERS[rule]) for rule in rules})


def _simulate(document: Document, seed: int, source: str, rules: Collection[str]) -> _GradedRun:
    """Run a schedule with `rules` replaced by the student's. Raises AnswerError if the source cannot be loaded."""
    answer = _load(source, rules)
    plan = make_plan(document)
    family = family_of(rules)
    names: dict[int, str] = {plan.cluster.node_ids[name]: name for name in family.nodes(plan.cluster)}
    messages = MessageStore()

    async def main(simulation: Simulation) -> _GradedRun:
        if family.deciding_messages is not None:
            messages.attach(simulation)
        recording = family.recorder(
            document, names, lambda: simulation.loop.fail(_StoppedError(recording)), simulation.now_us
        )

        def new_node(config: NodeConfig, runtime: Runtime) -> Node:
            return Node(config, runtime, StudentRules(config.name, answer, rules, recording))

        simulation.subscribe(recording.on_event)
        run = await run_plan(plan, SimTarget(simulation, plan.cluster, new_node), seed, "")
        return _GradedRun(family, recording, run.result, messages)

    try:
        return run_simulation(main, seed, latency=latency_of(plan.cluster), is_hashing=False).value
    except _StoppedError as stopped:
        return _GradedRun(family, stopped.recording, None, messages)
