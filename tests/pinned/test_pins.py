"""The pins catch a changed fact, and ignore a changed wording."""

import pytest
from tests.pinned.outputs import Output
from tests.pinned.stored_results import Pins

SENTENCE = "p1 waited at least 2.5 s for orders-0@96 after NOT_ENOUGH_REPLICAS (retry.backoff.ms=100)."
DOCUMENT = {"verdict": "as-expected", "lost": 0, "trace_hash": "abc", "links": [{"kind": "fault", "text": SENTENCE}]}


def verdict_of(document):
    return document["verdict"]


def files_in(diff):
    return [line.removeprefix("--- ") for line in diff.splitlines() if line.startswith("--- ")]


@pytest.fixture
def pins(tmp_path):
    pins = Pins(tmp_path)
    for index in (pins.checksums, pins.fields):
        index.write_text("{}")
    return pins


@pytest.fixture
def changed_files(pins):
    def compare(output, case="scenarios/other"):
        pins.store(case, [Output(SENTENCE, DOCUMENT)], verdict_of)
        return files_in(pins.differences(case, [output], verdict_of))

    return compare


def with_sentence(sentence):
    return [Output(sentence, DOCUMENT), Output(SENTENCE, DOCUMENT | {"links": [{"kind": "fault", "text": sentence}]})]


@pytest.mark.parametrize("output", with_sentence(SENTENCE.replace("waited at least", "was held up for at\n  least")))
def test_wording_is_pinned_only_for_the_chosen_cases(changed_files, output):
    assert changed_files(output, "scenarios/demo") == ["wording/scenarios-demo.txt"]
    assert changed_files(output) == []


@pytest.mark.parametrize(
    "change",
    [
        ("p1", "p2"),
        ("2.5", "2.6"),
        (" s ", " ms "),
        ("@96", "@97"),
        ("at least", "up to"),
        ("NOT_", ""),
        ("retry", "x"),
    ],
)
def test_changed_fact_in_a_sentence_changes_a_checksum(changed_files, change):
    for output in with_sentence(SENTENCE.replace(*change)):
        assert changed_files(output) == ["checksums.json"]


@pytest.mark.parametrize(
    ("document", "files"),
    [
        (DOCUMENT | {"verdict": "violated"}, ["scenarios/other.txt", "checksums.json"]),
        (DOCUMENT | {"lost": None}, ["checksums.json"]),
        (DOCUMENT | {"trace_hash": "abd"}, ["checksums.json"]),
        (DOCUMENT | {"new": 0}, ["checksums.json", "fields.json"]),
        (DOCUMENT | {"links": []}, ["checksums.json", "fields.json"]),
    ],
)
def test_changed_field_is_reported(changed_files, document, files):
    assert changed_files(Output(SENTENCE, document)) == files


@pytest.mark.thorough
def test_single_run_is_compared_with_the_stored_one_at_its_position(pins):
    def summarize(document):
        return f"{verdict_of(document)}\n"

    def changed(position, output):
        return files_in(pins.differences_of_runs("scenarios/other", {position: output}, summarize))

    first, second = Output(SENTENCE, DOCUMENT), Output(SENTENCE, DOCUMENT | {"verdict": "violated"})
    pins.store("scenarios/other", [first, second], summarize)
    assert changed(0, first) == changed(1, second) == []
    assert changed(1, first) == ["scenarios/other.txt, run 2", "checksums.json, run 2"]
    assert changed(0, Output(SENTENCE, DOCUMENT | {"trace_hash": "abd"})) == ["checksums.json, run 1"]
