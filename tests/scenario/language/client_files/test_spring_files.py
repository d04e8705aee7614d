"""`spring.kafka` is read as Spring Boot binds it, and as the listener container then changes it."""

import pytest

import fencepost
from fencepost.scenario import ScenarioError

DEFAULTS = {"enable.auto.commit": "false", "isolation.level": "read_uncommitted"}
PROFILES = """
spring.kafka.producer.retries: 1
spring.profiles.group.live: [prod, eu]
---
spring: {config.activate.on-profile: prod, kafka.producer.retries: 2}
---
spring: {config.activate.on-profile: "prod & eu", kafka.producer.retries: 3}
---
spring: {profiles: "old, older", kafka.producer.retries: 4}
---
spring: {config.activate.on-profile: "!prod", kafka.producer.batch-size: 5}
"""


def properties(*lines):
    return {"application.properties": "\n".join(f"spring.kafka.{line}" for line in lines)}


@pytest.mark.parametrize(
    ("line", "name", "value"),
    [
        ("producer.batch-size=32KB", "batch.size", "32768"),
        ("producer.bufferMemory=1 MB", "buffer.memory", "1048576"),
        ("producer.properties[linger.ms]=7", "linger.ms", "7"),
        ("properties.request.timeout.ms=${T:4000}", "request.timeout.ms", "4000"),
        ("consumer.fetch_max_wait=250", "fetch.max.wait.ms", "250"),
        ("consumer.heartbeat-interval=2S", "heartbeat.interval.ms", "2000"),
        ("consumer.max-poll-interval=pt1m0.5s", "max.poll.interval.ms", "60500"),
        ("consumer.fetch-min-size=1KB", "fetch.min.bytes", "1024"),
        ("consumer.enable-auto-commit=on", "enable.auto.commit", "true"),
        ("consumer.isolation-level=read-committed", "isolation.level", "read_committed"),
    ],
)
def test_property_is_converted_to_the_unit_of_the_client(app, line, name, value):
    assert app("copier", properties(line)).config == DEFAULTS | {name: value}


def test_listener_commits_after_the_work_unless_the_file_says_otherwise(app):
    client = app("consumer", properties("bootstrap-servers=${BROKERS}")).client
    assert (client.library, client.commits_automatically, client.commit) == ("java", False, "after")
    assert app("consumer", properties("properties.enable.auto.commit=true")).client.commits_automatically


@pytest.mark.parametrize(
    ("line", "keys", "overrides", "expected"),
    [
        ("listener.ack-mode=BATCH", {}, (), "after-work"),
        ("producer.acks=all", {"commit": None}, (), "after-work"),
        ("producer.acks=all", {"commit": "after"}, (), "after"),
        ("producer.acks=all", {}, ("commit=after",), "after"),
        ("producer.acks=all", {}, ("enable.auto.commit=true",), "automatic"),
        ("producer.acks=all", {}, ("enable.auto.commit=true", "linger.ms=1"), "automatic"),
        ("listener.ack-mode=record", {"config": {"enable.auto.commit": True}}, (), "automatic"),
        ("consumer.enable-auto-commit=true", {}, (), "automatic"),
    ],
)
def test_copier_does_not_wait_for_its_sends_unless_the_scenario_says_so(app, line, keys, overrides, expected):
    client = app("copier", properties(line), keys, overrides=overrides).client
    assert ("automatic" if client.commits_automatically else client.commit) == expected
    assert client.commits_after_sends == (expected == "after")


def test_variant_that_removes_commit_gets_that_of_the_container(app):
    planned = app("copier", properties("producer.acks=all"), {"commit": "after"}, variant={"commit": None})
    assert planned.client.commit == "after-work"


def test_ack_mode_record_commits_each_record(app):
    files = properties("listener.ack-mode=RECORD")
    assert app("consumer", files).client.commit_each == "record"
    assert app("consumer", files, overrides=("commit=before",)).client.commit_each == "batch"
    later = {"later.properties": "spring.kafka.listener.ack-mode=batch"}
    assert app("consumer", files | later).client.commit_each == "batch"


@pytest.mark.parametrize(
    ("line", "key", "value"),
    [
        ("ack-mode=MANUAL_IMMEDIATE", "commit", "before"),
        ("ack-mode=count-time", "commit", "after"),
        ("ack-mode=${MODE}", "commit", "after"),
        ("concurrency=3", "instances", 6),
    ],
)
def test_listener_property_that_is_not_simulated_needs_a_key_of_a_member(app, line, key, value):
    files = properties(f"listener.{line}")
    with pytest.raises(ScenarioError, match=f"listener.{line.partition('=')[0]} in .* {key}: "):
        app("consumer", files)
    assert getattr(app("consumer", files, {key: value}).client, key) == value
    assert getattr(app("consumer", files, overrides=(f"{key}={value}",)).client, key) == value
    assert "for a member of a consumer group" in app("producer", files).warnings


def test_listener_property_without_an_effect_needs_no_key(app):
    assert app("consumer", properties("listener.concurrency=1")).warnings == ""
    assert app("transact", properties("listener.ack-mode=manual")).client.transact
    automatic = properties("listener.ack-mode=time", "consumer.enable-auto-commit=true")
    assert app("consumer", automatic).client.commits_automatically


def test_profile_that_changes_the_ack_mode_must_be_chosen(app):
    text = "spring.kafka.listener.ack-mode: batch\n---\nspring: {profiles: prod, kafka.listener.ack-mode: record}"
    with pytest.raises(ScenarioError, match="Choose one"):
        app("consumer", {"application.yml": text})


@pytest.mark.thorough
def test_varied_setting_needs_no_value_in_the_file(tmp_path):
    (tmp_path / "a.properties").write_text("spring.kafka.producer.properties.linger.ms=${LINGER}")
    scenario = tmp_path / "s.yaml"
    scenario.write_text(
        "{lab: v2, name: s, duration: 1s, cluster: {brokers: 1, controllers: 1, topics: {t: {}}},"
        " clients: {app: {produce: t, config-from: a.properties}}}"
    )
    assert len(fencepost.sweep(scenario, {"linger.ms": [1, 2]}).rows) == 2
    with pytest.raises(ScenarioError, match=r"linger\.ms in a\.properties"):
        fencepost.sweep(scenario, {"acks": [1, "all"]})


def test_properties_of_a_side_win_over_typed_ones_which_win_over_common_ones(app):
    own, typed, common = "producer.properties.retries=3", "producer.retries=2", "properties.retries=1"
    assert app("producer", properties(own, typed, common)).config == {"retries": "3"}
    assert app("producer", properties(typed, common)).config == {"retries": "2"}
    assert app("producer", properties("producer.retries=", common)).config == {"retries": "1"}
    assert app("consumer", properties("properties.isolation.level=read_committed")).config == DEFAULTS


def test_files_are_merged_before_their_placeholders_are_resolved(app):
    base = "app: {lingerMs: 1}\nversion: @version@\nspring.kafka.producer.properties:\n  linger.ms: ${app.linger-ms:9}"
    later = "app.linger-ms=2\nspring.kafka.properties.linger.ms=3"
    planned = app("producer", {"application.yml": base, "application-prod.properties": later})
    assert (planned.config, planned.warnings) == ({"linger.ms": "2"}, "")


def test_what_spring_ignores_or_the_client_lacks_is_listed(app):
    lines = ("consumer.session-timeout-ms=9", "listener.poll-timeout=3s", "producer.acks=0")
    planned = app("consumer", properties(*lines, "consumer.properties.spring.json.trusted.packages=hunter2"))
    assert planned.config == DEFAULTS
    for listed in ("consumer.session-timeout-ms (Spring Boot does not", "listener.poll-timeout", "acks (for a"):
        assert listed in planned.warnings


@pytest.mark.parametrize(
    ("profile", "expected"),
    [
        ("default", {"retries": "1", "batch.size": "5"}),
        ("prod", {"retries": "2"}),
        ("prod,eu", {"retries": "3"}),
        ("live", {"retries": "3"}),
        ("older", {"retries": "4", "batch.size": "5"}),
    ],
)
def test_chosen_profile_selects_the_documents(app, profile, expected):
    assert app("producer", {f"application.yml#{profile}": PROFILES}).config == expected


def test_profile_must_be_chosen_only_if_it_changes_this_client(app):
    with pytest.raises(ScenarioError, match=r"application\.yml#prod.*application\.yml#default for none"):
        app("producer", {"application.yml": PROFILES})
    assert app("consumer", {"application.yml": PROFILES}).config == DEFAULTS


@pytest.mark.parametrize(
    ("files", "problem"),
    [
        ({"application.yml#prd": PROFILES}, "no profile prd"),
        (properties("producer.batch-size=1", "producer.batchSize=2"), "under different spellings"),
        (properties("producer.batch-size=32kb"), "is not a size"),
        (properties("producer.retries=${spring.kafka.producer.retries}"), "refer to each other"),
        (properties("producer.transaction-id-prefix=tx-"), "turns on transactions"),
        (properties("producer.acks=1") | {"appsettings.json": '{"Acks": 1}'}, "both Spring and .NET"),
    ],
)
def test_invalid_file_names_the_cause(app, files, problem):
    with pytest.raises(ScenarioError, match=problem):
        app("producer", files)
