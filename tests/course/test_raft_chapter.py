"""The lessons on Raft show the messages that decide their questions, beside logs that fit a terminal."""

import pytest

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.cli.learning import lesson_pages
from fencepost.cli.learning.pictures.views import pictures
from fencepost.course.assignments.catalogue import find_assignment
from fencepost.course.assignments.grading import grade
from fencepost.course.chapters import chapters
from fencepost.course.moments import locate_moments
from fencepost.course.review import review
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.library import known_scenario
from fencepost.scenario.run.output.capture import MessageStore

SHOWS = {
    "raft-election": ["→ vote granted"],
    "majority-commits": ["create topic invoices  (on 1 of 3", "create topic invoices  (committed in 60"],
    "rejected-vote": ["pre-vote rejected", "rejected: no match"],
    "log-repair": ["stale leader", "term 1  orders: change retention.ms", "term 2  begin term 2"],
    "pre-vote": ["RequestVote  pre-vote, term 2"],
    "figure-8": ["term 1  create topic invoices  (on 3 of 5, no commit known)", "rejected: no match"],
    "isr-or-majority": ["Produce → ", "waited up to 2"],
}


def document_of(name):
    return read_document(known_scenario(name).path.read_text())


def test_raft_is_the_tenth_chapter():
    assert [entry.name for entry in chapters()[9].entries] == list(SHOWS)


@pytest.mark.thorough_except("rejected-vote")
@pytest.mark.parametrize("name", SHOWS)
def test_pages_show_the_deciding_messages_and_fit_the_screen(name, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    plan, store = make_plan(document_of(name)), MessageStore()
    run = run_in_simulation(plan, 1, "", on_simulation=store.attach)
    moments = locate_moments(plan, run.trace)
    drawn = pictures(plan, run.trace, moments, lesson_pages.picture_width(), Conversation(run.trace, store))
    pages = lesson_pages.outcome(plan.scenario.lesson, list(zip(moments, drawn, strict=True)), run.result, None)
    lines = [line for page in pages for line in page]
    assert [wanted for wanted in SHOWS[name] if wanted not in "\n".join(lines)] == []
    assert max(map(len, lines)) <= 80
    assert ["\n".join(page) for page in pages if len(page) >= 24] == []


@pytest.mark.thorough
def test_validate_reports_messages_and_an_assignment_that_do_not_exist():
    document = document_of("rejected-vote")
    document["lesson"]["moments"][0]["messages"] = "apis=InstallSnapshot"
    document["lesson"]["assignment"] = "raft-votes"
    places = [problem.text.partition(":")[0] for problem in review(make_plan(document))]
    assert places == ["lesson/assignment", "lesson/moments/0/messages"]


@pytest.mark.thorough
@pytest.mark.parametrize(("name", "api"), [("raft-vote", "RequestVote"), ("raft-commit", "AppendEntries")])
def test_failed_assignment_has_the_messages_of_the_deciding_node(name, api):
    assignment = find_assignment(name)
    *_, failed = grade(assignment, assignment.starter)
    messages = [row for row in failed.diagnosis.messages["rows"] if "api" in row]
    assert {row["api"] for row in messages} == {api}
    assert all(failed.diagnosis.call.node in (row["source"], row["target"]) for row in messages)
