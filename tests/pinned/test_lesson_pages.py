"""In a terminal, the picture of a lesson's step shows what its text names, and fits the screen."""

import io
import re
import sys

import pytest
from tests.pinned.bundled_runs import about

from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import ConnectionReset
from fencepost.cli.learning import lesson_pages
from fencepost.cli.learning.pictures.views import pictures
from fencepost.course.chapters import chapters
from fencepost.scenario.library import known_scenarios

pytestmark = pytest.mark.thorough


@pytest.fixture(autouse=True)
def small_terminal(monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")


SHOWS = {
    "topics-and-offsets": {0: "value tea jam rice milk figs oats ▲ next for Shipping", 2: "Shipping 12 read"},
    "keys-and-ordering": {1: "orders-1 empty orders-2 offset 0 1 key carol carol"},
    "batching": {0: "8 sent, 8 waiting", 2: "offset 0–9 10–19 20–29 batch [10 records]"},
    "where-consumers-start": {1: "██████████····· ends at 15, lag 5 ▲ committed offset 10"},
    "sharing-work": {0: "─ before it started", 2: "w3 no partition"},
    "serialization": {0: '"customer":"guest"', 1: "avro 20 ·avro-000002·guest"},
    "serialization/malformed-record": {0: "is not text) 0 json"},
    "retention": {1: "0–2 3–5 6 7"},
    "compaction": {1: "value (compacted) $1 (compacted) $4", 2: "from 6 (active)"},
    "why-replicas": {0: "no copy", 1: "offline: orders-0"},
    "latency-of-the-slowest": {2: "RemoteTimeMs (ms, p99 of Produce): now 5"},
    "retries-duplicate": {1: "stored more than once"},
    "commit-before-or-after": {1: "not committed: 20–29", 2: "processed again: 20–29"},
    "commit-before-or-after/commit-before": {0: "never processed: 30–39"},
    "share-groups": {1: "done locked done", 2: "delivery 2"},
    "isolation-level": {0: "▲ last stable offset 0", 2: "state committed COMMIT aborted ABORT"},
    "zombie-producer": {2: "PRODUCER_FENCED"},
    "zombie-leader": {1: "of epoch 1", 2: "truncated"},
    "crash-is-not-power-loss": {1: "not flushed from the page cache: 0–"},
}
"""By lesson or variant, and by step. Runs of whitespace count as one space."""


OTHERS = [known.name for known in known_scenarios() if known.is_lesson and known.name not in SHOWS]


@pytest.mark.extended_except("batching|compaction|isolation|keys|retries|serialization|share-groups|zombie-leader")
@pytest.mark.parametrize(
    ("name", "variant"),
    [
        *(case.partition("/")[::2] for case in SHOWS),
        *(pytest.param(name, "", marks=pytest.mark.soak) for name in OTHERS),
    ],
)
def test_each_step_has_its_own_picture_that_shows_its_subject_and_fits(name, variant, run_of, monkeypatch):
    case, run = f"{name}/{variant}" if variant else name, run_of(variant or None)
    plan, moments = run.plan, run.moments()
    drawn = pictures(plan, run.trace, moments, lesson_pages.picture_width())
    texts = [" ".join(" ".join(picture).split()) for picture in drawn]
    for step, wanted in SHOWS.get(case, {}).items():
        assert wanted in texts[step]
    assert len(set(texts)) == len(texts)
    if case in SHOWS:
        assert "COORDINATOR_" not in "".join(texts), "errors from the cluster's start are not the lesson's subject"
    pages = lesson_pages.outcome(plan.scenario.lesson, list(zip(moments, drawn, strict=True)), run.result, None)
    assert max(map(len, pages)) < 24
    assert max(len(line) for page in pages for line in page) <= 80
    output = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(output, "ascii"))
    lesson_pages.print_page(texts)
    assert not re.search(rb"\?|\\[ux]", output.getvalue()), "every mark has a replacement"


@about("keys-and-ordering")
def test_unchanged_picture_is_not_repeated(run_of):
    run = run_of()
    plan, moment = run.plan, run.moments()[0]
    steps = [(moment, ["first picture"]), (moment, ["first picture"]), (moment, ["second picture"])]
    pages = lesson_pages.outcome(plan.scenario.lesson, steps, run.result, None)
    drawn = [line.strip() for page in pages for line in page if "picture" in line]
    assert drawn == ["first picture", "(The picture has not changed.)", "second picture"]


@about("silent-broker")
def test_crash_shows_a_reset_and_cut_cable_shows_requests_without_a_response(run_of):
    run = run_of()
    plan, moments = run.plan, run.moments()
    drawn = pictures(plan, run.trace, moments, lesson_pages.picture_width(), run.conversation())
    crash, _, silence, timeout = map("\n".join, drawn)
    assert "p1 loses its connection to b1: it was reset" in crash and "Metadata → orders-0: leader b1" in crash
    assert silence.count("(dropped by cut)") == 5
    assert [word for word in ("→", "Metadata", "connection") if word in silence] == []
    assert "b2: Produce timed out" in timeout and "Metadata → orders-0: leader b1" in timeout
    resets = [traced.event for traced in select(run.trace, ConnectionReset) if traced.node == "p1"]
    assert resets == [ConnectionReset(1)], "a connection that the client closes after a timeout is not reset"
    pages = lesson_pages.outcome(plan.scenario.lesson, list(zip(moments, drawn, strict=True)), run.result, None)
    assert max(map(len, pages)) < 24


RAFT_SHOWS = {
    "raft-election": ["→ vote granted"],
    "majority-commits": ["create topic invoices  (on 1 of 3", "create topic invoices  (committed in 60"],
    "rejected-vote": ["pre-vote rejected", "rejected: no match"],
    "log-repair": ["stale leader", "term 1  orders: change retention.ms", "term 2  begin term 2"],
    "pre-vote": ["RequestVote  pre-vote, term 2"],
    "figure-8": ["term 1  create topic invoices  (on 3 of 5, no commit known)", "rejected: no match"],
    "isr-or-majority": ["Produce → ", "waited up to 2"],
}


@about(*RAFT_SHOWS)
def test_raft_pages_show_the_deciding_messages_and_fit_the_screen(name, run_of):
    run = run_of()
    plan, moments = run.plan, run.moments()
    drawn = pictures(plan, run.trace, moments, lesson_pages.picture_width(), run.conversation())
    pages = lesson_pages.outcome(plan.scenario.lesson, list(zip(moments, drawn, strict=True)), run.result, None)
    lines = [line for page in pages for line in page]
    assert [wanted for wanted in RAFT_SHOWS[name] if wanted not in "\n".join(lines)] == []
    assert max(map(len, lines)) <= 80
    assert ["\n".join(page) for page in pages if len(page) >= 24] == []


def test_raft_is_the_tenth_chapter():
    assert [entry.name for entry in chapters()[9].entries] == list(RAFT_SHOWS)
