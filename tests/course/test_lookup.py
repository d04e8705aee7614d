"""The glossary and the search. tests/pinned compares the indexed errors with real runs."""

import json
import subprocess
from dataclasses import asdict

import pytest
from confluent_kafka import KafkaError
from tests.course.learn_command import run_learn
from tests.frontend.node_command import node  # noqa: F401
from tests.pinned.run_errors import check_indexed_errors
from tests.tidy import generate_glossary

from fencepost.analysis.report.player import ASSETS
from fencepost.base.errors import ErrorCode
from fencepost.course.lookup.error_names import LIBRDKAFKA_LOCAL_NAMES
from fencepost.course.lookup.glossary import glossary, plain
from fencepost.course.lookup.index import RUN_ERRORS, build_index, course_index
from fencepost.course.lookup.search import for_browser, search
from fencepost.lab.errors import USAGE
from fencepost.scenario.library import KnownScenario

NAMES = {
    "isr": "ISR",
    "What are in-sync replicas?": "ISR",
    "high water mark": "High watermark (HW)",
    "acks=-1": "acks=all",
    "KAFKA_MIN_INSYNC_REPLICAS": "min.insync.replicas",
    "replica.lag.time.max.ms": "replica.lag.time.max.ms",
    "linger.ms": "linger.ms",
    "not_enough_replicas": "NOT_ENOUGH_REPLICAS",
    "org.apache.kafka.common.errors.NotEnoughReplicasException: Messages are rejected": "NOT_ENOUGH_REPLICAS",
    "Broker: Not enough in-sync replicas": "NOT_ENOUGH_REPLICAS",
    "NotEnoughReplicasAfterAppendError": "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
    "NotLeaderForPartitionException": "NOT_LEADER_OR_FOLLOWER",
    "TopicExistsException": "TOPIC_ALREADY_EXISTS",
    "Local: Message timed out": "REQUEST_TIMED_OUT",
    "RD_KAFKA_RESP_ERR__FENCED": "PRODUCER_FENCED",
    "fenced": "Fencing",
    "__consumer_offsets": "__consumer_offsets",
}
SYMPTOMS = {
    "What happens after a broker is down in a cluster?": "why-replicas",
    "What happens if all replicas leave the ISR except the leader?": "isr-of-one",
    "Why does Kafka replicate data across brokers?": "why-replicas",
    "min insync replicas vs unclean leader election": "unclean-election",
    "duplicate messages": "retries-duplicate",
    "consumer lag keeps growing": "quota-grows-lag",
    "unclean.leader.election.enable": "unclean-election",
    "NotEnoughReplicasException": "flapping-isr",
}
TERMS = [term for section in glossary().values() for term in section]


def defined(query):
    return [definition.name for definition in search(course_index(), query).definitions]


def scenario_of(page):
    return page.link.lesson if page.link else page.name


@pytest.mark.parametrize(("query", "name"), NAMES.items())
def test_name_finds_its_definition(query, name):
    assert defined(query) == [name]


@pytest.mark.parametrize(("query", "name"), SYMPTOMS.items())
def test_page_is_among_the_first_three(query, name):
    assert name in [scenario_of(page) for page in search(course_index(), query).pages[:3]]


def test_long_lesson_does_not_win_by_repeating_common_words():
    answer = search(course_index(), "Is there any way to consume from the followers not from the leader?")
    assert scenario_of(answer.pages[0]) == "read-from-follower"


def test_config_does_not_hide_another_term_but_an_error_does():
    assert defined("min.insync.replicas vs acks=all") == ["min.insync.replicas", "acks=all"]
    assert defined("NotEnoughReplicasException: The size of the current ISR is too small") == ["NOT_ENOUGH_REPLICAS"]


def test_basic_terms_are_defined_only_if_the_query_is_about_them():
    assert defined("Can I read from a follower instead of the leader?") == []
    assert defined("consumer lag keeps growing") == ["Lag"]
    assert defined("What is the difference between a leader and a follower?") == ["Leader", "Follower"]


@pytest.mark.extended
def test_every_name_in_the_glossary_finds_its_term_and_lesson():
    for term in TERMS:
        for spelling in term.spellings:
            assert defined(spelling) == [plain(term.name)]
            if term.lesson:
                assert term.lesson in [page.name for page in search(course_index(), spelling).pages], spelling


@pytest.mark.thorough
def test_errors_are_found_by_the_names_that_librdkafka_gives_them():
    for code in ErrorCode:
        name = KafkaError(code.value).name()
        if code and hasattr(KafkaError, name):
            assert defined(f"RD_KAFKA_RESP_ERR_{name}") == [code.name]
    for error, names in LIBRDKAFKA_LOCAL_NAMES.items():
        for name in names:
            assert hasattr(KafkaError, name) and defined(name) == [error]


@pytest.mark.extended
def test_every_error_of_a_run_is_explained_and_leads_to_that_run():
    stored = json.loads(RUN_ERRORS.read_text())
    assert sorted(stored) == sorted(page.name for page in course_index().pages if page.kind != "question")
    for page, errors in stored.items():
        for error in errors:
            answer = search(course_index(), error)
            assert [one for one in answer.definitions if one.text], f"add {error} to glossary.yaml"
            assert {page, answer.pages[0].name} <= answer.definitions[0].shown_in.keys()


def test_outdated_errors_fail_the_pinned_test():
    with pytest.raises(AssertionError, match="out of date"):
        check_indexed_errors("site-loss", {"": set()}, rewrite=False)


def test_browser_has_the_current_glossary():
    assert generate_glossary.MODULE.read_text() == generate_glossary.module(), "out of date: run `make generate`"


def test_own_lesson_is_indexed_without_wrong_choices_or_the_errors_of_its_namesake(tmp_path):
    path = tmp_path / "grace-period.yaml"
    path.write_text("lesson: {teaches: Zebras., choices: [Okapis, Gnus], answer: Gnus}")
    index = build_index([KnownScenario(path.stem, path)])
    answer = search(index, "zebra gnu okapi")
    assert [page.name for page in answer.pages] == [path.stem]
    assert path.stem not in search(index, "NOT_ENOUGH_REPLICAS").definitions[0].shown_in


def test_command_prints_the_definition_and_then_what_shows_it():
    result = run_learn("not", "enough", "replicas")
    text = " ".join(result.stdout.split())
    assert result.exit_code == 0
    assert text.startswith("NOT_ENOUGH_REPLICAS The ISR is smaller")
    assert "Its run produces NOT_ENOUGH_REPLICAS. $ fencepost run site-loss" in text
    assert "Its variant four-replicas produces" in " ".join(run_learn("INVALID_REPLICA_ASSIGNMENT").stdout.split())
    assert "No run of these" in " ".join(run_learn("DelegationTokenExpiredException").stdout.split())


@pytest.mark.parametrize("words", ["zebra", "", "3.99", "e99", "leader-crush", "my/leader", "leader.yaml", "x" * 300])
def test_unknown_words_and_mistyped_lessons_are_usage_errors(words):
    assert run_learn(words).exception.exit_code == USAGE


@pytest.mark.extended
def test_browser_and_terminal_give_the_same_answers(node):  # noqa: F811
    index = course_index()
    queries = [
        *NAMES,
        *SYMPTOMS,
        *(term.name for term in TERMS),
        *(page.title if page.link else page.summary for page in index.pages),
    ]
    queries += ["", "leader vs follower", "constructor __proto__", "é_fenced 副本", "(.*", "isr " * 500]
    program = f"""
        import {{ json }} from "node:stream/consumers";
        import {{ search }} from "{(ASSETS / "course/search.js").as_uri()}";
        const [index, queries] = await json(process.stdin);
        console.log(JSON.stringify(queries.map((query) => search(index, query))));
    """
    command = [*node, "--input-type=module", "--eval", program]
    output = subprocess.check_output(command, input=json.dumps([for_browser(index), queries]).encode())
    for query, answer in zip(queries, json.loads(output), strict=True):
        assert answer == asdict(search(index, query)), query
