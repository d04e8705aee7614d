"""The bundled exercises pass their review, and answers are read in every notation.

LESSON_SEEDS raises the number of runs that a solution must pass.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

import pytest

from fencepost.course.answers import editable_parts, handed_in, with_parts
from fencepost.course.chapters import chapters
from fencepost.course.exercises import solved, step_syntax, task_text
from fencepost.course.feedback import feedback, unmet_condition
from fencepost.course.grading import grade
from fencepost.course.reasons import reason
from fencepost.course.review import review
from fencepost.scenario import ScenarioError, check_schema, make_plan, read_document
from fencepost.scenario.language.conditions.expressions import ExtraValue, Vocabulary, parse_expression
from fencepost.scenario.language.document import patched
from fencepost.scenario.run.checks.verdicts import checks_of_steps

SCENARIOS = Path(__file__).resolve().parents[2] / "scenarios"
EXERCISES = sorted((SCENARIOS / "exercises").glob("*.yaml"))
RUNS_MIN = int(os.environ.get("LESSON_SEEDS", "1"))


def exercise_of(number):
    document = read_document(EXERCISES[number - 1].read_text())
    return document, check_schema(document).lesson.exercise


@pytest.mark.thorough
@pytest.mark.extended_except("keep-every-price")
@pytest.mark.parametrize("path", EXERCISES, ids=lambda path: path.stem)
def test_exercise_is_solved_only_by_its_solution(path):
    document, exercise = exercise_of(EXERCISES.index(path) + 1)
    document = patched(document, {"lesson": {"exercise": {"runs": max(exercise.runs, RUNS_MIN)}}})
    assert list(review(make_plan(document))) == []


@pytest.mark.thorough
@pytest.mark.parametrize("path", EXERCISES, ids=lambda path: path.stem)
def test_exercise_is_unsolved_as_given_and_solved_by_its_solution(path):
    """Grading stops at the first counterexample. The verdict that needs every seed is checked with one."""
    document, exercise = exercise_of(EXERCISES.index(path) + 1)
    one_seed = exercise.model_copy(update={"runs": 1})
    assert not grade(document, one_seed if exercise.breaks else exercise).solved
    assert grade(solved(document, exercise), exercise if exercise.breaks else one_seed).solved


@pytest.mark.thorough
def test_exercises_use_kafkas_defaults_and_have_hints_and_a_view():
    for number in range(1, len(EXERCISES) + 1):
        document, exercise = exercise_of(number)
        assert document["lab"] == "v2" and "profile" not in document["cluster"]
        assert exercise.hints and exercise.view and exercise.wrong


@pytest.mark.thorough
def test_every_chapter_has_an_exercise_or_leads_to_assignments():
    *others, raft = chapters()
    assert all([entry.is_exercise for entry in chapter.entries].count(True) == 1 for chapter in others)
    lessons = [read_document(entry.path.read_text())["lesson"] for entry in raft.entries]
    assert [lesson["assignment"] for lesson in lessons if "assignment" in lesson] == ["raft-vote", "raft-commit"]


@pytest.mark.thorough
def test_reason_is_the_headline_that_the_browser_opens_on():
    document, exercise = exercise_of(1)
    text = reason(grade(document, exercise), exercise, make_plan(document))
    assert text.startswith("At 14.0 s: orders-0 rejects acks=all writes: 2 replicas in sync, min.insync.replicas is 3.")


@pytest.mark.thorough
def test_grading_stops_at_the_first_counterexample():
    runs = []
    graded = grade(*exercise_of(3), runs.append)
    assert (graded.solved, graded.seed, runs) == (False, 1, [1])
    assert graded.unmet == [
        f'The goal "no order is lost" is not met. {graded.result.lost} of 20 acknowledged records were lost.',
        f'The goal "no order is stored twice" is not met. The log has {graded.result.duplicates} duplicates.',
    ]


@pytest.mark.thorough
@pytest.mark.extended_except("never-retry")
@pytest.mark.parametrize(
    ("number", "wrong", "text"),
    [
        (1, "reject-all-records", r"the cluster recovers .* be read. is not met\. orders-0 rejects writes: \w+\.$"),
        (2, "kill-everything", r"is not met\. The goal needs the number of lost records to be above 0, but it was 0\."),
        (3, "never-retry", r"is acknowledged. is not met\. \d+ of 20 sends of p1 had an unknown outcome\.$"),
        (4, "smaller-batches", r"records that worker read to be at least 60, but it was 57\.$"),
        (4, "only-commit-after", r"the committed offset of g1 to be 60, but it was 0\.$"),
        (6, "unclean-election", r"the metric Unclean\w+ never to be above 0, but at [\d.]+ s it was 1\."),
        (8, "only-keys", r"The goal needs the lag of shop to be below 30, but at [\d.]+ s it was \d+\."),
        (8, "no-keys", r"The run cannot show it: 0 keyed records checked\.$"),
        (9, "both-policies", r"The run has \d+ violations\. The first: salt-000000"),
    ],
)
def test_feedback_says_what_happened_for_each_kind_of_goal(number, wrong, text):
    document, exercise = exercise_of(number)
    graded = grade(patched(document, exercise.wrong[wrong]), exercise.model_copy(update={"runs": 1}))
    assert any(re.search(text, line) for line in graded.unmet), graded.unmet


@pytest.mark.parametrize(
    ("condition", "observed", "text"),
    [
        ("rate(acked(p1)) == 0", "rate(acked(p1)) was 5", "the records per second acknowledged to p1 to be 0, but it"),
        ("hw(orders-0) >= 8", "hw(orders-0) was 5", "hw(orders-0) to be at least 8, but it"),
        ("acked(p1) == sent(p1)", "acked(p1) was 5", "acked(p1) == sent(p1), but acked(p1)"),
        ("lag(group:g1) < 0.5", "lag(group:g1) was 5", "the lag of g1 to be below 0.5, but it"),
        ("waiting(p1) <= 2", "waiting(p1) was 5", "the number of waiting records of p1 to be at most 2, but it"),
        ("acked >= 9", "acked was 5", "the number of records acknowledged to all clients to be at least 9, but it"),
        ("isr(orders-0).size == 3", "isr(orders-0).size was 5", "isr(orders-0).size to be 3, but it"),
        ("latency(p1, p99) < 1ms", "latency(p1, p99) was 5", "latency(p1, p99) < 1ms, but latency(p1, p99)"),
    ],
)
def test_condition_is_quoted_only_where_it_has_no_words(condition, observed, text):
    vocabulary = Vocabulary(("b1",), ("p1",), {"orders": 1}, extra_values={"waiting(p1)": ExtraValue(lambda: 5)})
    assert unmet_condition(parse_expression(condition, vocabulary), observed, "5") == f"The goal needs {text} was 5."


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("acks", "config"),
    [
        ("all", "enable.idempotence: true"),
        ("acks=all", "enable.idempotence=true"),
        ("all", "enable.idempotence:true"),
        ("acks: all", " enable.idempotence = true \r\n"),
        ("1", "acks=all\nenable.idempotence=true"),
        ("1", "acks=all, enable.idempotence=true"),
        ("1", "acks: all\nenable.idempotence=true"),
        ("all", "{enable.idempotence=true}"),
        ("all", "# no duplicates\n- enable.idempotence=true"),
    ],
)
def test_settings_are_accepted_in_yaml_and_in_the_notation_of_the_lessons(acks, config):
    document, exercise = exercise_of(3)
    parts = {"clients/p1/acks": acks, "clients/p1/config": config}
    assert with_parts(document, exercise, parts) == solved(document, exercise)


@pytest.mark.thorough
def test_edited_file_accepts_the_notation_of_the_lessons():
    document, exercise = exercise_of(3)
    text = (
        EXERCISES[2]
        .read_text()
        .replace("1, config: {enable.idempotence: false", "all, config: {enable.idempotence=true")
    )
    assert handed_in(document, exercise, read_document(text)) == solved(document, exercise)


@pytest.mark.thorough
def test_parts_of_a_solution_can_be_read_back():
    for number in range(1, len(EXERCISES) + 1):
        document, exercise = exercise_of(number)
        solution = solved(document, exercise)
        assert with_parts(document, exercise, editable_parts(solution, exercise.yours)) == solution


@pytest.mark.thorough
@pytest.mark.parametrize("number", [2, 5])
def test_step_that_is_shown_as_an_example_is_a_valid_answer(number):
    document, exercise = exercise_of(number)
    assert with_parts(document, exercise, {"steps": step_syntax(exercise)[1]})["steps"][0]["id"] == "step-1"


@pytest.mark.thorough
def test_steps_are_accepted_one_per_line_without_a_dash():
    document, exercise = exercise_of(2)
    text = editable_parts(solved(document, exercise), ["steps"])["steps"].replace("- {", "{")
    assert with_parts(document, exercise, {"steps": text}) == solved(document, exercise)


def test_step_that_is_inserted_before_numbered_steps_gets_a_free_id():
    document, exercise = exercise_of(2)
    example = step_syntax(exercise)[1]
    earlier = editable_parts(with_parts(document, exercise, {"steps": example}), ["steps"])["steps"]
    answer = with_parts(document, exercise, {"steps": f"{example}\n{earlier}"})
    assert [step["id"] for step in answer["steps"]] == ["step-1b", "step-1"]


@pytest.mark.thorough
def test_an_answer_copied_from_an_earlier_release_is_graded_by_the_current_checks():
    document, exercise = exercise_of(7)
    older = patched(document, {"steps": {"end": {"note": "Other words"}}, "expect": {"producer-recovers": None}})
    assert handed_in(document, exercise, older) == document
    older = patched(document, {"lab": "v1", "duration": "45s", "cluster": {"profile": "fast"}})
    assert handed_in(document, exercise, older) == document
    older = patched(document, {"lesson": {"exercise": {"task": "An earlier task."}}, "duration": "45s"})
    assert handed_in(document, exercise, older) == document


@pytest.mark.thorough
def test_answer_that_changes_fixed_parts_is_rejected():
    document, exercise = exercise_of(3)
    other = read_document(EXERCISES[2].read_text().replace("kill: leader(orders-0)", "stop: leader(orders-0)"))
    with pytest.raises(
        ScenarioError, match="steps: this part of the exercise is fixed; you can change: clients/p1/acks"
    ):
        handed_in(document, exercise, other)
    with pytest.raises(ScenarioError, match="expect: this part of the exercise is fixed"):
        with_parts(document, exercise, {"expect": "[]"})
    document, exercise = exercise_of(2)
    with pytest.raises(ScenarioError, match="steps/weak: reconfigure is not allowed here"):
        with_parts(document, exercise, {"steps": "[{id: weak, at: 1s, reconfigure: {client: p1, acks: 0}}]"})
    with pytest.raises(ScenarioError, match="steps/gone: wipe is not allowed here"):
        handed_in(document, exercise, {**document, "steps": [{"id": "gone", "at": "2s", "wipe": "brokers"}]})


@pytest.mark.thorough
@pytest.mark.parametrize(
    "action", ["isolate: r1", "isolate: clients", "hold: brokers->r1", "drop: brokers -> rest", "partition: [r1, rest]"]
)
def test_step_cannot_target_a_measured_client_even_in_a_copy_without_the_solution(action):
    document, exercise = exercise_of(5)
    for copy in (document, read_document(task_text(document))):
        with pytest.raises(ScenarioError, match="the exercise measures r1"):
            with_parts(copy, exercise, {"steps": f"{{at: 4s, {action}}}"})


@pytest.mark.thorough
def test_students_copy_has_no_solution_wrong_answers_or_variants():
    document, exercise = exercise_of(1)
    text = task_text(document | {"variants": {"fixed": {"patch": exercise.solution}}})
    assert "min.insync.replicas: 2" not in text and "one-copy" not in text and "With 2" not in text


def test_feedback_on_a_fault_that_missed_does_not_advise_editing_its_step():
    (check,) = checks_of_steps([], ["step crash hit nothing"], [])
    assert feedback(check, None) == 'The goal "faults" is not met. The run cannot show it: step crash hit nothing.'
