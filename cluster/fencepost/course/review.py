"""Runs a lesson or an exercise, and finds what would not work for students. `fencepost validate` reports it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from fencepost.analysis.cluster.metrics.catalogue import METRICS
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.query import QueryError, parse_query
from fencepost.base.trace.events import Traced
from fencepost.course.answers import handed_in, value_at
from fencepost.course.assignments.catalogue import ASSIGNMENTS
from fencepost.course.evidence import evidence_problems
from fencepost.course.grading import Grade, grade, simulation_problems
from fencepost.course.missions import MissionProgress, layout_problems
from fencepost.course.moments import locate_moments
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.keys.lesson import Exercise, GuidedMoment, Lesson
from fencepost.scenario.language.keys.steps import ACTIONS
from fencepost.scenario.language.planning.lesson_planner import guided_variants, named_variants, variant_moments
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.solutions import targeted_clients
from fencepost.scenario.run.backends.launch import run_in_simulation
from fencepost.scenario.run.output.capture import MessageStore

_EDITABLE = ("cluster", "clients", "steps", "duration")
_LANDMARKS = ("leader", "high-watermark", "last-stable-offset", "log-start", "page-cache", "unreplicated", "split")
_FOCUS_KINDS = {"overview": "topic", "records": "topic", "topic": "topic", "group": "group", "metrics": "metric"}
"""What each view focuses on, unless it is a partition."""


@dataclass(frozen=True, slots=True)
class LessonProblem:
    """A problem, whose text begins with its path in the file. A warning is something that may be intended."""

    text: str
    is_warning: bool = False


def review(plan: Plan) -> Iterator[LessonProblem]:
    """Yield the problems of a scenario's lesson, if it has one. Only the simulator runs."""
    lesson = plan.scenario.lesson
    if lesson is None:
        return
    if reasons := simulation_problems(plan):
        yield LessonProblem(f"{reasons[0]}, so the lesson was not run", is_warning=True)
    elif lesson.exercise is not None:
        yield from _review_exercise(plan, lesson.exercise)
    else:
        yield from _review_lesson(plan, lesson)


def _review_lesson(plan: Plan, lesson: Lesson) -> Iterator[LessonProblem]:
    moments = {f"lesson/moments/{number}": moment for number, moment in enumerate(lesson.moments)}
    opening = {} if lesson.opening is None else {"lesson/opening": lesson.opening.moment}
    assignments = [assignment.name for assignment in ASSIGNMENTS]
    if lesson.assignment and lesson.assignment not in assignments:
        hint = did_you_mean(lesson.assignment, assignments)
        yield LessonProblem(f"lesson/assignment: {lesson.assignment!r} does not exist{hint}")
    yield from _review_run(lesson, plan, "lesson", [opening, moments])
    for variant, path in named_variants(lesson).items():
        if variant in plan.scenario.variants:
            guided = variant_moments(lesson, variant) if variant in guided_variants(lesson) else {}
            moments = {f"lesson/{place}": moment for place, moment in guided.items()}
            yield from _review_run(lesson, make_plan(plan.document, variant), f"lesson/{path}", [moments])
        elif variant in lesson.cited_variants:  # a saved run has no variants
            yield LessonProblem(f"lesson/questions: no variant {variant!r}, so it was not checked", is_warning=True)


def _review_run(
    lesson: Lesson, plan: Plan, path: str, sequences: Sequence[Mapping[str, GuidedMoment]]
) -> Iterator[LessonProblem]:
    """Run a plan, and check its verdict, its answers and each sequence of moments, given by their paths."""
    store = MessageStore()
    has_messages = any(moment.messages for moments in sequences for moment in moments.values())
    attach = store.attach if has_messages else None
    run = run_in_simulation(plan, plan.scenario.seed, "", on_simulation=attach, is_hashing=False)
    if run.result.verdict != "as-expected":
        unmet = ", ".join([check.id for check in run.result.checks if not check.is_as_expected])
        yield LessonProblem(f"{path}: the run does not end as expected: {unmet or run.result.verdict}")
    state = _final_state(plan, run.trace)
    yield from map(LessonProblem, evidence_problems(lesson, plan, run))
    for number, question in enumerate(lesson.questions):
        if question.evidence[0].variant == plan.variant:
            yield from _focus_problems(f"lesson/questions/{number}", question.view, question.focus, state)
    for moments in sequences:
        located = locate_moments(plan, run.trace, list(moments.values()))
        for number, (place, moment) in enumerate(moments.items()):
            if number == len(located):
                later = " or those after it" if number + 1 < len(moments) else ""
                yield LessonProblem(f"{place}: the run ends first, so students do not see this moment{later}")
            elif number < len(located) and (failed := located[number].failed):
                when = f"{located[number].elapsed_s:.1f}s"
                yield LessonProblem(
                    f"{place}: students do not see this moment, because at {when} this is false: {failed[0]}"
                )
            elif number < len(located) and moment.messages:
                yield from _message_problems(place, located[number].messages, Conversation(run.trace, store))
            yield from _focus_problems(place, moment.view, moment.focus, state)
            yield from _point_problems(place, moment.point, state)


def _message_problems(path: str, query: str, conversation: Conversation) -> Iterator[LessonProblem]:
    try:
        draw(conversation, parse_query(query))
    except QueryError as error:
        yield LessonProblem(f"{path}/messages: {error}")


def _final_state(plan: Plan, trace: Sequence[Traced]) -> ClusterState:
    state = ClusterState(node_ids=plan.cluster.node_ids, clients=plan.expansion.names)
    for traced in trace:
        state.apply(traced)
    return state


def _subjects(state: ClusterState) -> dict[str, list[str]]:
    """Return the names of each kind of thing that a view can show."""
    return {
        "partition": [str(partition) for partition in state.partitions],
        "topic": [*{partition.topic for partition in state.partitions}, *state.incarnations.deleted],
        "group": list(state.groups),
        "metric": [
            "Overview",
            *METRICS,
            *(f"Produce latency of {client}" for client in state.workloads),
            *(f"Consumer lag of {group}" for group in state.groups),
        ],
    }


def _focus_problems(path: str, view: str, focus: str, state: ClusterState) -> Iterator[LessonProblem]:
    kind = _FOCUS_KINDS.get(view, "partition")
    subjects = _subjects(state)
    names = subjects[kind] + (subjects["topic"] if view == "cluster" else [])
    is_deleted = kind == "partition" and focus.rpartition("-")[0] in state.incarnations.deleted
    if focus and view != "quorum" and focus not in names and not is_deleted:
        yield LessonProblem(f"{path}/focus: the {view} view has no {kind} {focus!r}{did_you_mean(focus, names)}")


def _point_problems(path: str, point: str, state: ClusterState) -> Iterator[LessonProblem]:
    names = [
        *_LANDMARKS,
        *state.nodes,
        *state.workloads,
        *(name for kind in _subjects(state).values() for name in kind),
    ]
    name = point.removeprefix("known-").partition("@")[0]
    if point and name not in names:
        yield LessonProblem(f"{path}/point: nothing is called {point!r}{did_you_mean(name, names)}", is_warning=True)


def _review_exercise(plan: Plan, exercise: Exercise) -> Iterator[LessonProblem]:
    path, document = "lesson/exercise", plan.document
    if problems := list(_definition_problems(plan, exercise)):
        yield from map(LessonProblem, problems)
        return
    if exercise.view is not None and exercise.focus:
        trace = run_in_simulation(plan, plan.scenario.seed, "", is_hashing=False).trace
        yield from _focus_problems(path, exercise.view, exercise.focus, _final_state(plan, trace))
    if grade(document, exercise).solved:
        yield LessonProblem(f"{path}: it is solved without a change; add a check that fails until it is solved")
        return
    yield from _solution_problems(document, exercise)
    for name, patch in exercise.wrong.items():
        try:
            make_plan(patched(document, patch))
        except ScenarioError as error:
            yield LessonProblem(f"{path}/wrong/{name}: it cannot run: {error.problems[0]}")
        if _solves(document, exercise, patch):
            yield LessonProblem(f"{path}/wrong/{name}: this answer solves the exercise; add a check that it fails")
    for trick, patch in _tricks(document, exercise):
        if _solves(document, exercise, patch):
            yield LessonProblem(f"{path}: {trick} solves it; if that avoids its subject, add a check", is_warning=True)


def _definition_problems(plan: Plan, exercise: Exercise) -> Iterator[str]:
    complete = plan.scenario.model_dump(by_alias=True)  # with the keys that the file leaves at their defaults
    for path in exercise.yours:
        if problem := _path_problem(complete, path):
            yield f"lesson/exercise/yours: {path}: {problem}"
    for key, names, allowed in (
        ("verbs", exercise.verbs, ACTIONS),
        ("protected", exercise.protected or (), (*plan.expansion.names, *plan.stated_clients)),
    ):
        for name in names:
            if name not in allowed:
                yield f"lesson/exercise/{key}: {name!r} does not exist{did_you_mean(name, allowed)}"
    if exercise.at is not None and exercise.at > plan.scenario.duration:
        yield "lesson/exercise/at: this is after the end of the run"
    if exercise.mission is not None:
        yield from layout_problems(plan)
        try:
            MissionProgress(plan, exercise.mission)
        except ScenarioError as error:
            yield from error.problems


def _path_problem(complete: Document, path: str) -> str:
    keys = path.split("/")
    if keys[0] not in _EDITABLE:
        return f"students can change only {', '.join(_EDITABLE)}"
    for depth in range(1, len(keys)):
        parent, key = value_at(complete, "/".join(keys[:depth])), keys[depth]
        if keys[depth - 1] in ("config", "features"):
            return ""
        if isinstance(parent, list) and depth + 1 == len(keys):
            return "name the whole list, or one key of an item"
        names = (
            [item.get("id", "") for item in parent if isinstance(item, dict)] if isinstance(parent, list) else parent
        )
        names = list(names) if isinstance(names, list | dict) else []
        if key not in names:
            return f"there is no {key!r}{did_you_mean(key, names)}"
    return ""


def _solution_problems(document: Document, exercise: Exercise) -> Iterator[LessonProblem]:
    if not exercise.solution:
        yield LessonProblem("lesson/exercise: it has no solution, so it may be unsolvable", is_warning=True)
        return
    try:
        graded = _grade_patch(document, exercise, exercise.solution)
    except ScenarioError as error:
        yield LessonProblem(f"lesson/exercise/solution: students cannot give this answer: {error.problems[0]}")
        return
    if not graded.solved:
        unmet = " ".join(graded.unmet) or graded.result.verdict
        yield LessonProblem(
            f"lesson/exercise/solution: it does not solve the exercise; with seed {graded.seed}: {unmet}"
        )


def _tricks(document: Document, exercise: Exercise) -> Iterator[tuple[str, Document]]:
    """Yield answers that remove the faults, the load or a participant, which can satisfy checks by accident."""
    clients = document.get("clients") or {}
    yield "removing all steps", {"steps": []}
    yield "shortening the run", {"duration": "1s"}
    for name, client in clients.items():
        if "produce" in client:
            yield f"letting {name} write only one record", {"clients": {name: {"count": 1}}}
            yield f"slowing {name} down", {"clients": {name: {"rate": "1/s"}}}
    steps = exercise.solution.get("steps") or ()
    needed = targeted_clients(steps.values() if isinstance(steps, dict) else steps, clients)
    for target in ("brokers", *(name for name in clients if name not in needed)):
        for verb in ("isolate", "kill"):
            yield f"`{verb}: {target}`", {"steps": [{"id": "trick", "at": "1s", verb: target}]}
    yield "cutting off all clients", {"steps": [{"id": "trick", "at": "1s", "partition": ["nodes", "rest"]}]}


def _solves(document: Document, exercise: Exercise, patch: Document) -> bool:
    try:
        return _grade_patch(document, exercise, patch).solved
    except ScenarioError:
        return False  # students cannot give this answer


def _grade_patch(document: Document, exercise: Exercise, patch: Document) -> Grade:
    return grade(handed_in(document, exercise, patched(document, patch)), exercise)
