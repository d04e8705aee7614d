"""The lessons' questions. tests/pinned checks the evidence for each bundled answer."""

import re

import pytest
from tests.course.learn_command import run_learn
from tests.tidy.generate_questions import bundled_questions

from fencepost.course.lookup.index import course_index
from fencepost.course.lookup.search import search
from fencepost.course.progress import learned
from fencepost.course.review import review
from fencepost.scenario import ScenarioError, make_plan, read_document
from fencepost.scenario.language.planning.planner import check_lesson

LESSON = """
lab: v2
name: own
duration: 1s
cluster: {brokers: 1, controllers: 1, topics: {orders: {partitions: 1}}}
expect: [{id: led, always: all-partitions-led}]
variants: {wider: {patch: {cluster: {topics: {orders: {partitions: 2}}}}}}
lesson:
  teaches: Leaders.
  questions: [{ask: Who leads, answer: b1., view: partition, evidence: [EVIDENCE]}]
"""


def plan_with(*evidence):
    return make_plan(read_document(LESSON.replace("EVIDENCE", ", ".join(evidence))))


@pytest.mark.parametrize(
    ("query", "answer"),
    [
        ("Does Kafka make a new replica when a broker goes down?", "No. The partition has one copy fewer"),
        ("How does a producer find the leader?", "It asks any broker for metadata"),
        ("Are records lost when leadership is moved?", "With acks=all, no acknowledged record is lost."),
        ("Do more replicas slow a producer?", "With acks=all, they can"),
        ("When does a follower leave the ISR?", "When it has not caught up"),
    ],
)
def test_answer_is_the_first_result(query, answer):
    results = search(course_index(), query)
    assert results.definitions == [] and results.pages[0].summary.startswith(answer)


def test_answers_do_not_begin_with_yes_or_no():
    """A search for "is acks=1 safe" finds "Can acks=1 lose a record?", where "Yes" would mislead."""
    questions = [page for page in course_index().pages if page.kind == "question"]
    yes_or_no = [page.title for page in questions if re.match(r"(Yes|No|Not)\b", page.summary)]
    assert yes_or_no == ["Does Kafka replace a replica whose broker is down?"]  # none of its other wordings inverts it


def test_error_finds_the_answer_that_names_it():
    pages = search(course_index(), "can I still consume when there are not enough replicas").pages
    assert "What still works when the ISR is below min.insync.replicas?" in [page.title for page in pages[:2]]


def test_variant_shows_all_of_its_answers_in_the_order_of_time():
    document = read_document(LESSON.replace("EVIDENCE", "{variant: wider, at: 900ms, check: isr-full}"))
    questions = document["lesson"]["questions"]
    questions.append({**questions[0], "evidence": [{"variant": "wider", "at": "500ms", "check": "isr-full"}]})
    assert [moment.at for moment in make_plan(document).scenario.lesson.moments_of("wider")] == [500_000, 900_000]


@pytest.mark.thorough
def test_every_way_to_ask_finds_a_short_answer():
    missed = []
    for question, page in bundled_questions():
        assert 1 <= len(re.findall(r"\.(?: |$)", question.answer)) <= 3 and len(question.also) >= 3, question.ask
        missed += [
            text for text in (question.ask, *question.also) if page not in search(course_index(), text).pages[:3]
        ]
    assert missed == []


@pytest.mark.thorough
def test_printed_command_runs_the_variant_that_shows_the_answer(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    question, *_, command = run_learn("is a write forwarded by a follower").stdout.split("\n\n")[0].splitlines()
    assert question == "Can a producer write to a follower?"
    watched = run_learn(*command.removeprefix("  Watch it: fencepost learn").split(), "--no-report")
    assert watched.exit_code == 0 and "A producer sends each record only to" in " ".join(watched.stdout.split())
    assert watched.stderr.count("Simulating") == 1 and learned() == {}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("options", "piped", "runs", "is_saved"),
    [
        ("--question 1", "1\n", 1, False),
        ("--variant wider", "", 1, False),
        ("--variant wider", "1\n", 2, True),
        ("--variant wider --answer 1", "", 2, True),
    ],
)
def test_lesson_runs_and_counts_only_with_a_prediction(tmp_path, monkeypatch, *, options, piped, runs, is_saved):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    quiz = "  predict: Guess\n  choices: [b1, b2]\n  answer: b1\n"
    (tmp_path / "own.yaml").write_text(LESSON.replace("EVIDENCE", "{at: 500ms, check: isr-full}") + quiz)
    shown = run_learn(str(tmp_path / "own.yaml"), *options.split(), "--no-report", piped=piped)
    assert (shown.exit_code, shown.stderr.count("Simulating")) == (0, runs)
    assert ("Guess" in shown.stdout) == any(tmp_path.glob("*.json")) == is_saved


def test_unknown_question_is_an_error():
    assert run_learn("4.2", "--question", "99").exception.cause == "acks-1-loses has no question 99."


def test_every_search_ends_with_the_list_of_questions():
    found = run_learn("is a follower able to lead").stdout
    assert "reference/questions" in found.splitlines()[-1] and "Not found" not in found
    assert "reference/questions" in run_learn("zebra").exception.remedy


def test_review_names_all_evidence_that_a_run_does_not_confirm():
    unconfirmed = {
        "{at: 500ms, check: leader(orders-0) == none}": "at 0.5s this is false",
        "{at: 5s, check: isr-full}": "the run ends before",
        "{at: 500ms, check: led}": "led",
        "{verdicts: {led: violated}}": "is 'holds', not 'violated'",
        "{verdicts: {lead: holds}}": "unknown check 'lead'",
        "{variant: wider, at: 500ms, check: metric(LeaderCount) == 1}": "this is false",
    }
    problems = review(plan_with("{at: 500ms, check: metric(LeaderCount) == 1, verdicts: {led: holds}}", *unconfirmed))
    for position, (problem, cause) in enumerate(zip(problems, unconfirmed.values(), strict=True), 1):
        assert problem.text.startswith(f"lesson/questions/0/evidence/{position}: ") and cause in problem.text


@pytest.mark.parametrize(
    ("evidence", "error"),
    [
        ("", "evidence"),
        ("{at: 1s}", "needs a check or verdicts"),
        ("{check: isr-full}", "needs one time"),
        ("{verdicts: {led: holds}}", "needs at and check"),
        ("{variant: wide, at: 1s, check: isr-full}", "unknown variant 'wide'"),
    ],
)
def test_answer_without_usable_evidence_is_invalid(evidence, error):
    with pytest.raises(ScenarioError, match=error):
        check_lesson(plan_with(evidence))
