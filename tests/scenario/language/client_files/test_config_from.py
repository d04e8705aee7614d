"""`config-from` gives a client the settings of a file, and the scenario's own keys win."""

import json

import pytest

from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.language.project_file import located
from fencepost.scenario.language.setting_names import with_setting

LIBRDKAFKA = {"library": "librdkafka"}
UNNEEDED = """
bootstrap.servers=hunter2:9092
client.id=hunter2
group.id=hunter2
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\
  username="shop" password="hunter2";
ssl.truststore.password=${NO_DEFAULT}
value.serializer=com.hunter2.Mine
schema.registry.url=https://hunter2
basic.auth.user.info=a:hunter2
"""


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("a.properties", "linger.ms = 7 \nacks: 1"),
        ("a.properties#kafka", "kafka.linger.ms=7\nkafka.producer.acks=1\nhttp.retries=3"),
        ("a.ini", "linger.ms=7\n[producer]\n  retry.backoff.ms=100 ; ms\n  acks=1\n[consumer]\nlinger.ms=8"),
        ("a.conf#Orders", "[DEFAULT]\nlinger.ms=7\n[orders]\nacks=1\n[audit]\nacks=0"),
        ("a.json", '{"linger.ms": 7.0, "acks": 1}'),
        ("a.json#kafka/out", '{"kafka": {"out": {"linger.ms": "7", "acks": "1"}, "in": {"acks": 0}}}'),
        ("a.yaml#kafka", "base: &base {acks: 1}\nkafka:\n  <<: *base\n  linger: {ms: 7}"),
        ("a.toml#kafka", '[kafka]\n"linger.ms" = 7\nacks = 1'),
    ],
)
def test_each_format_gives_the_same_client(app, name, text):
    planned = app("producer", {name: text})
    assert (planned.client.acks, planned.config["linger.ms"]) == (1, "7")


@pytest.mark.parametrize("job", ["producer", "consumer"])
def test_addresses_logins_and_serializers_are_neither_saved_nor_listed(app, job):
    planned = app(job, {"a.properties": UNNEEDED})
    assert (planned.config, planned.warnings) == ({}, "")


def test_what_is_not_used_is_listed_without_its_value(app):
    text = "session.timeout.ms=9000\npartitioner.class=com.hunter2.P\ntopic.name=hunter2\nclient.dns.lookup=x\nhunter2"
    planned = app("producer", {"a.properties": text})
    assert planned.config == {}
    for listed in ("session.timeout.ms (for a consumer)", "partitioner.class (it names a class)", "topic.name", "dns"):
        assert listed in planned.warnings


def test_keys_of_the_application_are_listed(app):
    planned = app("producer", {"a": "acks=1\nmongo.uri=mongodb://hunter2\nserver.port=80\nthreads=4"})
    assert "mongo.uri, server.port, threads (no setting" in planned.warnings


def test_only_an_assignor_of_the_user_is_left_out(app):
    name = "partition.assignment.strategy"
    assert app("consumer", {"a": f"{name}=com.example.Mine"}).config == {}
    assert name in app("consumer", {"a": f"{name}=org.apache.kafka.clients.consumer.RangeAssignor"}).config


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("linger.ms=soon", r"config/linger.ms: 'soon'.*a\.properties"),
        ("socket.timeout.ms=5000", "it needs library: librdkafka"),
        ("acks=1\nlinger_ms=5", "linger_ms in a.properties is not the library's name for linger.ms"),
        ("acks=1\nmax.such.config=hunter2", "max.such.config in a.properties is not a config"),
        ("acks=1\nno.such.config=5", "no.such.config in a.properties is not a config"),
        ("acks=2", "acks in a.properties is not 0, 1 or all"),
        ("transactional.id=job", "turns on transactions"),
        ("linger.ms=${LINGER}", r"linger.ms in a.properties is \$\{LINGER\}, which has no default"),
        ("linger.ms=${env:LINGER}", "which has no default"),
        ("linger.ms={{ linger }}", "placeholder of a template"),
        ("acks=${ACKS:-1}", "1 to a shell"),
        ("server.port=80", "has no Kafka client setting"),
        ("", "has no Kafka client setting"),
    ],
)
def test_setting_that_cannot_be_applied_is_an_error(app, monkeypatch, text, problem):
    monkeypatch.setenv("LINGER", "5")
    with pytest.raises(ScenarioError, match=problem) as error:
        app("producer", {"a.properties": text})
    assert "hunter2" not in str(error.value)


@pytest.mark.parametrize(
    ("name", "text", "problem"),
    [
        ("a.json", '{"a": {"acks": 1}, "b": {"group.id": "g"}, "c": {}}', r"has some: a\.json#a, a\.json#b\."),
        ("a.json#c", '{"a": {"acks": 1}, "c": {"level": 1}}', r"a\.json#c has no Kafka client setting.*a\.json#a"),
        ("a.yml", "debug: true\nkafka: {acks: 1}", r"has some: a\.yml#kafka\."),
        ("a.ini", "[default]\nacks=1\n[prod]\nacks=0", r"several sections.*a\.ini#prod"),
        ("a.json", '{"acks": 1,\n"sasl.password": hunter2}', "line 2, is not valid JSON"),
        ("a.json", '{"acks": 1, "acks": 0}', "'acks' twice"),
        ("a.yml", "k:\n  acks: 1\n  acks: 0", "'acks' twice"),
        ("a.yml", "acks: 1\npassword: [hunter2", "is not valid YAML"),
        ("a.yml", "kafka:\n\tacks: 1", "line 2, is not valid YAML. Indent with spaces"),
        ("a.yml", "a: &a [*a]", "nested too deeply"),
        ("a.ini", "[producer]\nacks=1\nhunter2", "line 3, is not valid INI"),
        pytest.param("a.json", " " * 300_000, "larger than 256 KiB", id="large"),
    ],
)
def test_file_that_cannot_be_read_names_the_cause(app, name, text, problem):
    with pytest.raises(ScenarioError, match=problem) as error:
        app("producer", {name: text})
    assert "hunter2" not in str(error.value)


def test_later_files_win_and_the_scenario_wins_over_all(app):
    files = {"a": "acks=0\nlinger.ms=1\nretries=1\nbatch.size=1", "b": "acks=1\nlinger.ms=2\nretries=2"}
    planned = app("producer", files, {"acks": "all", "config": {"retries": 3}})
    assert (planned.client.acks, planned.config) == ("all", {"linger.ms": "2", "retries": "3", "batch.size": "1"})


def test_scenario_and_override_win_under_an_alias(app):
    files = {"a": "queue.buffering.max.ms=1"}
    assert app("producer", files, LIBRDKAFKA | {"config": {"linger.ms": 2}}).config == {"linger.ms": "2"}
    assert app("producer", files, LIBRDKAFKA, overrides=("linger.ms=3",)).config == {"linger.ms": "3"}


def test_commit_key_wins_over_automatic_commits(app):
    files = {"a": "enable.auto.commit=true"}
    assert app("consumer", files).client.commits_automatically
    assert not app("consumer", files, {"commit": "after"}).client.commits_automatically


def test_null_leaves_a_setting_out(app):
    files = {"a": "no.such.config=1\nlinger.ms=${X}\ntransactional.id=x\nretries=1"}
    keys = {"transactional-id": None, "config": {"no.such.config": None, "linger.ms": None}}
    assert app("producer", files, keys).config == {"retries": "1"}


@pytest.mark.parametrize("default", ["${LINGER:7}", "${LINGER:-7}", "${LINGER:${OTHER:7}}"])
def test_default_of_a_placeholder_is_reported_while_it_applies(app, monkeypatch, default):
    monkeypatch.setenv("LINGER", "5")
    files = {"a": f"linger.ms={default}"}
    assert "app has linger.ms=7, from the default of ${LINGER}" in app("producer", files).warnings
    assert app("producer", files, overrides=("linger.ms=9",)).warnings == ""


def test_unknown_value_is_settled_by_a_key_or_an_override_or_by_the_other_side(app):
    files = {"a": "linger.ms=${LINGER}"}
    assert app("producer", files, {"config": {"linger.ms": 1}}).config == {"linger.ms": "1"}
    assert app("producer", files, overrides=("linger.ms=2",)).config == {"linger.ms": "2"}
    assert app("consumer", files).config == {}


def test_transactional_id_sets_the_key_of_a_producer_and_suits_a_transact_copier(app):
    files = {"a": "transactional.id=job\nacks=all\nenable.idempotence=true\nenable.auto.commit=false"}
    assert app("producer", files, {"transaction": "1s"}).client.transactional_id == "job"
    assert app("transact", files).config == {}
    with pytest.raises(ScenarioError, match="Write transact in place of consume"):
        app("copier", files)


def test_copier_keeps_the_settings_of_its_sides_apart(app):
    files = {
        "producer.properties": "acks=1\nrequest.timeout.ms=4000\nretry.backoff.ms=9",
        "consumer.properties": "max.poll.records=7\nretry.backoff.ms=9",
    }
    common = {"retry.backoff.ms": "9", "max.poll.records": "7"}
    assert app("copier", files).config == common | {"producer.request.timeout.ms": "4000"}
    overridden = app("copier", files, overrides=("clients/app/config/request.timeout.ms=5000",))
    assert overridden.config == common | {"request.timeout.ms": "5000"}


def test_file_that_is_named_after_the_other_side_still_applies(app):
    assert app("consumer", {"producer.properties": "request.timeout.ms=4000"}).config == {"request.timeout.ms": "4000"}


def test_only_file_of_a_copier_gives_the_other_side_only_its_own_settings(app):
    planned = app("copier", {"consumer.properties": "acks=1\nrequest.timeout.ms=4000"})
    assert (planned.client.acks, planned.config) == (1, {"consumer.request.timeout.ms": "4000"})


def test_damaged_record_of_a_saved_run_is_rejected_with_its_place(app):
    saved = resolved_document(app("producer", {"a": "linger.ms=1"}).plan, 1)
    saved["client-files"]["app"]["origins"][0]["place"] = "a"
    for use in (make_plan, lambda document: with_setting(document, "clients/app/acks=1")):
        with pytest.raises(ScenarioError, match=r"^client-files/app/origins/0/place: write a mapping"):
            use(saved)


def test_variant_reads_another_file(app, tmp_path):
    (tmp_path / "b").write_text("retries=2")
    planned = app("producer", {"a": "linger.ms=1\nacks=1"}, variant={"config-from": "b"})
    assert (planned.client.acks, planned.config) == ("all", {"retries": "2"})
    assert planned.plan.scenario.client_files["app"].files == ["b"]
    assert not any("client-files" in change for change in planned.plan.changes)


@pytest.mark.parametrize("extra", [{}, {"lesson": {"teaches": "Files."}}], ids=["request", "lesson"])
def test_document_that_is_no_scenario_file_reads_nothing(tmp_path, extra):
    (tmp_path / "a").write_text("acks=1")
    clients = {"app": {"produce": "in", "config-from": str(tmp_path / "a")}}
    document = {"lab": "v2", "name": "x", "cluster": {"topics": {"in": {}}}, "clients": clients} | extra
    with pytest.raises(ScenarioError, match="only a scenario's own file"):
        make_plan(located(document, tmp_path) if extra else document)


@pytest.mark.thorough
def test_saved_scenario_runs_without_the_file_and_repeats_its_warnings(app, tmp_path):
    plan = app("producer", {"a": "linger.ms=${LINGER:7}"}, overrides=("duration=1s",)).plan
    (tmp_path / "a").unlink()
    saved = make_plan(located(read_document(json.dumps(resolved_document(plan, 1))), tmp_path))
    assert saved.clients == plan.clients
    assert any("${LINGER}" in remark.text for remark in run_in_simulation(saved, 1, "").result.remarks)


@pytest.mark.parametrize(
    ("job", "keys", "is_assumed"),
    [("copier", {}, True), ("copier", {"commit": "after"}, False), ("consumer", {}, False), ("transact", {}, False)],
)
def test_result_says_that_a_copier_with_manual_commits_is_assumed_to_wait(app, job, keys, is_assumed):
    warnings = app(job, {"app.properties": "enable.auto.commit=false"}, keys).warnings
    assert ("assumed to wait for its sends" in warnings) == is_assumed
