"""Every claim of a lesson is true of its run. `make lessons` checks fifty seeds (LESSON_SEEDS sets the number)."""

from __future__ import annotations

import os
import re
from collections import Counter
from functools import cache
from pathlib import Path

import pytest
from tests.course.lesson_claims import false_claims

from fencepost.analysis.cluster.metrics.catalogue import METRICS
from fencepost.course.chapters import chapters
from fencepost.course.moments import locate_moments
from fencepost.course.progress import former_choices
from fencepost.course.settings import changed_settings, variant_in_words
from fencepost.scenario import Lesson, Plan, ScenarioError, make_all_plans, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.planning.lesson_planner import guided_variants
from fencepost.scenario.language.planning.planner import check_lesson
from fencepost.scenario.library import known_scenario, known_scenarios

LESSONS = [known.path for known in known_scenarios() if known.is_lesson]
SEED_OFFSETS = range(int(os.environ.get("LESSON_SEEDS", "1")))
DETAIL_TERMS = {
    "controllers": "controller",
    "isr": "ISR",
    "min-isr": "min.insync.replicas",
    "high-watermark": "high watermark",
    "epochs": "leader epoch",
    "elr": "ELR",
    "page-cache": "page cache",
}
each_lesson = pytest.mark.parametrize("path", LESSONS, ids=lambda path: path.stem)


@cache
def plans_of(path: Path) -> tuple[Plan, ...]:
    return make_all_plans(read_document(path.read_text()))


def lesson_of(path: Path) -> Lesson:
    return plans_of(path)[0].scenario.lesson


def all_moments(lesson: Lesson) -> list:
    return [moment for variant in (None, *guided_variants(lesson)) for moment in lesson.moments_of(variant)]


def every_variant() -> list[object]:
    return [
        pytest.param(path, number, id=f"{path.stem}-{plan.variant or 'as-written'}")
        for path in LESSONS
        for number, plan in enumerate(plans_of(path))
    ]


@pytest.mark.soak_except("28-topics-and-offsets-as-written")  # tests/pinned checks one seed of each
@pytest.mark.parametrize("offset", SEED_OFFSETS)
@pytest.mark.parametrize(("path", "number"), every_variant())
def test_lesson_verdicts_and_moments_hold(path: Path, number: int, offset: int) -> None:
    plan = plans_of(path)[number]
    run = run_in_simulation(plan, plan.scenario.seed + offset, "")
    assert run.result.verdict == "as-expected", [check for check in run.result.checks if not check.is_as_expected]
    assert false_claims(lesson_of(path), plan, run.trace) == []


@pytest.mark.thorough
def test_false_moment_fails_and_unreached_moment_is_omitted() -> None:
    document = read_document(known_scenario("topics-and-offsets").path.read_text())
    document["lesson"]["moments"][2]["when"] = "consumed(Shipping) > 100"
    plan = make_plan(document, overrides=("clients/Shop/count=11",))
    first, second = locate_moments(plan, run_in_simulation(plan, 1, "").trace)
    assert first.failed == ()
    assert second.failed[0].startswith("leo(orders-1) == 6") and 17 <= second.elapsed_s < 17.1


@pytest.mark.parametrize(
    ("override", "error"),
    [
        ("lesson/answer-check=durabel", "lesson/answer-check: unknown check 'durabel'"),
        ("lesson/change/variant=other", "lesson/change: unknown variant 'other'"),
        ("steps/elected=null", "lesson/moments/2: "),
    ],
)
def test_a_broken_reference_fails_validation_but_does_not_prevent_a_run(override: str, error: str) -> None:
    plan = make_plan(read_document(known_scenario("leader-crash").path.read_text()), overrides=(override,))
    with pytest.raises(ScenarioError, match=error):
        check_lesson(plan)
    assert locate_moments(plan, []) == []


@pytest.mark.parametrize(
    ("override", "error"),
    [
        ("lesson/change/after=crush", "lesson/change: "),
        ("lesson/change/view=null", "needs a view and a trigger"),
        ("lesson/opening/check=[nothing]", "lesson/opening: "),
        ("lesson/details=null", "give it details too"),
        ("lesson/details=[epoch]", "epochs"),
    ],
)
def test_invalid_change_or_opening_fails_validation(override: str, error: str) -> None:
    with pytest.raises(ScenarioError, match=error):
        check_lesson(make_plan(read_document(known_scenario("leader-crash").path.read_text()), overrides=(override,)))


def test_settings_list_only_what_differs_from_kafkas_defaults() -> None:
    def settings(name: str) -> list[str]:
        return changed_settings(plans_of(known_scenario(name).path)[0].scenario)

    assert settings("batching") == ["p1: linger.ms=1900, batch.size=2100"]
    assert settings("isr-of-one") == ["brokers: the page cache is written back within 5 s"]
    assert settings("incremental-rebalance") == [
        "p1: writes to the partitions in turn",
        "w1, w2, w3: group.protocol=consumer, enable.auto.commit=false",
    ]
    assert settings("coordinator-is-a-partition") == [
        "brokers: offsets.topic.replication.factor=1",
        "orders: min.insync.replicas=2",
        "worker: enable.auto.commit=false",
    ]


@pytest.mark.parametrize(
    ("lesson", "variant", "words"),
    [
        ("acks-1-loses", "acks-all", "p1: acks=all"),
        ("isr-of-one", "min-isr-2", "orders: min.insync.replicas=2"),
        ("topics-and-offsets", "one-partition", "one partition"),
        ("no-split-brain", "majority-is-cut-off", "majority is cut off"),
    ],
)
def test_variant_is_shown_as_kafka_settings_or_by_name(lesson: str, variant: str, words: str) -> None:
    assert variant_in_words(plans_of(known_scenario(lesson).path)[0].scenario, variant) == words


@each_lesson
def test_the_suggested_change_reverses_a_verdict(path: Path) -> None:
    base, *variants = plans_of(path)
    changed = [check for plan in variants if plan.variant in guided_variants(lesson_of(path)) for check in plan.checks]
    before = {check.id: check.expected for check in base.checks}
    assert any({check.expected, before[check.id]} == {"holds", "violated"} for check in changed)


@each_lesson
def test_lesson_has_all_required_sections(path: Path) -> None:
    plan, lesson = plans_of(path)[0], lesson_of(path)
    check_lesson(plan)
    assert path.stem.partition("-")[2] == plan.scenario.name
    assert lesson.predict.endswith("?") and len(lesson.choices) >= 3
    assert len(lesson.moments) in (3, 4)
    assert lesson.title and lesson.teaches and lesson.explains and lesson.mistakes and lesson.opening
    assert lesson.in_production.metric and lesson.in_production.config
    assert any(source.startswith("Kafka documentation: ") for source in lesson.read)
    assert lesson.branches or (lesson.change.result and lesson.change.moment)
    assert all(len(screen.terms) <= 2 for screen in (lesson, *lesson.moments))
    assert plan.scenario.cluster.profile == "kafka"
    assert {client.library for client in plan.scenario.clients.values()} == {"java"}
    assert lesson.commands or lesson.chapter != chapters()[0].title


@each_lesson
def test_every_claim_has_a_check(path: Path) -> None:
    lesson, checks = lesson_of(path), {check.id: check for check in plans_of(path)[0].checks}
    assert all(check.expected != "any" for check in checks.values())
    assert lesson.answer_check and lesson.in_production.check and not lesson.observe
    for moment in all_moments(lesson):
        assert moment.when or set(moment.check) - set(checks), "a moment needs a condition on its own point in time"
        for error in re.findall(r"\b[A-Z]+_[A-Z_]+\b", moment.text):
            assert error in " ".join(moment.check)
    statements = " ".join(checks[name].statement for name in lesson.in_production.check)
    for word in re.findall(r"[\w-]+", lesson.in_production.metric):
        if word in METRICS or re.fullmatch(r"(?:[A-Z][a-z]+){2,}", word):
            assert f"metric({word}" in statements


def test_no_lesson_uses_a_term_before_its_first_definition() -> None:
    earlier, defined, premature = "", set(), []
    for lesson in map(lesson_of, LESSONS):
        terms = [term for screen in (lesson, *all_moments(lesson)) for term in screen.terms if term not in defined]
        defined.update(terms)
        premature += [term for term in terms if re.search(rf"\b{re.escape(term)}(s|d|ed)?\b", earlier)]
        texts = (lesson.teaches, lesson.predict, lesson.explains, (lesson.change or lesson.branches).text)
        earlier += " ".join(("", *texts, *lesson.choices, *(moment.text for moment in all_moments(lesson))))
    assert premature == []


@each_lesson
def test_picture_has_the_details_that_its_text_names(path: Path) -> None:
    for plan in plans_of(path):
        lesson = lesson_of(path).of_variant(plan.variant)
        for moment in lesson.moments_of(plan.variant):
            named = {detail for detail, term in DETAIL_TERMS.items() if term in moment.text or detail == moment.point}
            if moment.view in ("partition", "overview"):
                assert lesson.details is not None and named <= set(lesson.details_at(moment))


def test_answers_have_a_reduced_picture() -> None:
    lessons = [lesson for lesson in map(lesson_of, LESSONS) if lesson.details is None]
    assert [one.ask for lesson in lessons for one in lesson.questions if one.view in ("partition", "overview")] == []


def test_no_picture_has_a_detail_before_its_term_is_defined() -> None:
    defined = set()
    for lesson in map(lesson_of, LESSONS):
        for screen in (lesson, *lesson.moments):
            defined |= set(screen.terms)
            assert {DETAIL_TERMS[one] for one in screen.details or () if one in DETAIL_TERMS} <= defined, lesson.title


def test_course_starts_with_basics_and_lesson_numbers_are_stable() -> None:
    numbers = [entry.number for chapter in chapters() for entry in chapter.entries if entry.is_lesson]
    assert sorted(numbers) == list(range(1, 55))
    assert numbers == [known.number for known in known_scenarios() if known.is_lesson]
    assert [known_scenario(name).position for name in ("topics-and-offsets", "leader-crash", "acks-1-loses")] == [
        "1.1",
        "3.2",
        "4.2",
    ]
    assert all(chapter.question for chapter in chapters())


def test_correct_answers_are_spread_evenly_over_choices() -> None:
    positions = Counter(lesson.choices.index(lesson.answer) for lesson in map(lesson_of, LESSONS))
    assert len(positions) == 3 and max(positions.values()) - min(positions.values()) <= 2


def test_predictions_saved_by_a_browser_keep_their_meaning() -> None:
    for known in known_scenarios():
        if 1 <= known.number <= 28:
            lesson = lesson_of(known.path)
            assert set(former_choices(known.name, lesson).values()) == set(lesson.choices)
    lesson = lesson_of(known_scenario("high-watermark").path)
    assert former_choices("high-watermark", lesson)["Every record two seconds late"] == lesson.answer
