"""Schedules are bound to a service, options are checked, and reports keep the verdict and the user's text."""

from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock
from xml.etree import ElementTree

import pytest

from fencepost.base.trace.events import PartitionMetadataApplied, StepEnded, StepFired, Traced
from fencepost.base.trace.faults import FaultHits
from fencepost.cli.experiments.test import _list, _Screen
from fencepost.lab.errors import LabError
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.programs.program import Program, Verify
from fencepost.scenario.run.backends.launch import run_in
from fencepost.service.result import Aggregates, Cause, Profile, RunningTotal, ServiceFinding, ServiceResult, Span
from fencepost.service.running.startup import address_error, foreign_address
from fencepost.service.running.steps import StepProgress
from fencepost.service.suite.catalogue import STANDARD_SUITE, schedule_text
from fencepost.service.suite.naming import service_name
from fencepost.service.suite.options import make_service, read_samples
from fencepost.service.suite.parallelism import choose_jobs
from fencepost.service.suite.report import ScheduleOutcome, SuiteReport
from fencepost.service.suite.runner import topics_without_output
from fencepost.service.suite.schedules import ServiceUnderTest, load_suite, select


@pytest.fixture(scope="module")
def suite():
    return {schedule.name: schedule for schedule in load_suite()}


def service_of(schedules=(), options=None, **verify):
    return make_service({"run": ["app"], "verify": verify}, list(schedules), **options or {})


@pytest.mark.thorough
@pytest.mark.parametrize(
    "verify",
    [{"input": "output", "output": ["input", "a.b_c-1"]}, {"output": ["Ticks"]}, {"input": "in", "results": ["ids"]}],
)
def test_every_schedule_fits_every_kind_of_service(suite, verify):
    service = service_of(**verify)
    for schedule in suite.values():
        topics = {topic.name for topic in make_plan(schedule.bind(service)).cluster.topics}
        assert topics == {verify.get("input"), *verify.get("output", ())} - {None}


@pytest.mark.thorough
def test_options_change_partitions_and_the_outage(suite):
    service = service_of(options={"topics": ["in:5", "extra"], "outage": "2m"}, input="in", output=["out"])
    plan = make_plan(suite["full-outage"].bind(service))
    assert {topic.name: topic.partitions for topic in plan.cluster.topics} == {"in": 5, "out": 1, "extra": 2}
    assert [step.after.plus_us for step in plan.steps if step.id == "outage"] == [120_000_000]


@pytest.mark.thorough
def test_faults_target_an_inner_topic_and_not_the_dead_letters_of_a_data_store(suite):
    service = service_of(input="in", results=["ids"], output=["dead"], via=["inner"])
    assert "leader(inner-0)" in str(suite["leader-loss"].bind(service)["steps"])


def test_a_schedule_file_cannot_supply_commands(tmp_path):
    text = schedule_text(STANDARD_SUITE / "01-baseline.yaml").replace("output: output", "results: [theirs]")
    (tmp_path / "a.yaml").write_text(text.replace("    run:", "    env: {PATH: theirs}\n    cwd: theirs\n    run:"))
    assert "theirs" not in str(load_suite(tmp_path)[0].bind(service_of(input="in", output=["out"])))


def test_plan_does_not_allow_exec_by_default(suite):
    with pytest.raises(ScenarioError, match="--allow-exec"):
        run_in("local", make_plan(suite["baseline"].document), 1, "")


def test_selection_keeps_the_baseline_and_rejects_a_misspelling(suite):
    schedules = list(suite.values())
    assert [each.name for each in select(schedules, ["long-pause"], [], [])] == ["baseline", "long-pause"]
    assert set(suite) - {each.name for each in select(schedules, [], ["duplicate-input"], [])} == {
        "malformed-input",
        "all-retriable-errors",
    }
    with pytest.raises(LabError, match="leader-loss"):
        select(schedules, ["leader-los"], [], [])


@pytest.mark.parametrize(
    ("verify", "message"),
    [
        ({"input": "a"}, "--output"),
        ({"input": "a", "output": ["a"]}, "different topics"),
        ({"output": ["a"], "guarantee": "once"}, "--guarantee"),
        ({"output": ["a"], "id": "body"}, "--id"),
        ({"output": ["a b"]}, "a b"),
    ],
)
def test_invalid_option_is_named_in_error(suite, verify, message):
    with pytest.raises(LabError, match=message):
        service_of([suite["baseline"]], **verify)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("text", ['{"a": "é"}\r\n\r\n{"a": 2}', '[\n {"a": "é"},\n {"a": 2}\n]\n'])
def test_samples_are_lines_or_an_array(tmp_path, text, encoding):
    (tmp_path / "sample").write_bytes(text.encode(encoding))
    assert read_samples(tmp_path / "sample") == ['{"a": "é"}', '{"a": 2}']


@pytest.mark.parametrize(
    ("text", "samples"),
    [
        ('{\n  "a": 1.10\n}\n{\n  "a": 2\n}\n', ['{"a": 1.10}', '{"a": 2}']),
        ('[\n{"id": {id}},\n{"id": "{uuid}", "n": {n}}\n]', ['{"id": {id}}', '{"id": "{uuid}", "n": {n}}']),
        ('["a {id}", "b"]', ["a {id}", "b"]),
        ("{id},tea\n[INFO] {id}", ["{id},tea", "[INFO] {id}"]),
        ("[2024-01-01] {id}", ["[2024-01-01] {id}"]),
    ],
)
def test_samples_keep_their_text(tmp_path, text, samples):
    (tmp_path / "sample").write_text(text)
    assert read_samples(tmp_path / "sample") == samples


@pytest.mark.parametrize(
    "text", ['[\n{"a": 1},\n{"a": 2', '[\n{"a": 1},\n{a: 2}]', '{"a": 1}\n{"a": 2}\n{"a"', '\n\n// note\n[{"a": 1}]']
)
def test_broken_json_is_not_read_as_lines(tmp_path, text):
    (tmp_path / "sample").write_text(text)
    with pytest.raises(LabError, match="line 3"):
        read_samples(tmp_path / "sample")


@pytest.mark.parametrize(
    ("log", "address"),
    [
        (["kafka:29092/bootstrap: failed"], "kafka:29092"),
        (["default kafka:9092", "using localhost:21000"], ""),
        (["listening on localhost:8080"], ""),
    ],
)
def test_a_wrong_broker_address_is_found_in_the_log(log, address):
    assert foreign_address(log, "127.0.0.1:21000,127.0.0.1:21001") == address


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("keys", "waited_s", "is_error"), [({}, 9, False), ({}, 10, True), ({"start-timeout": "1m"}, 10, False)]
)
def test_a_wrong_broker_address_ends_the_start_early_unless_it_has_a_timeout(keys, waited_s, is_error):
    instance = Mock(log_tail=lambda: ["trying kafka:9092"])
    deployment = Mock(instances=[instance], program=Program(run=["app"]), error=LabError)
    error = address_error(Verify.model_validate({"output": "out", **keys}), deployment, "127.0.0.1:21000", waited_s)
    assert "its log names kafka:9092" in error.cause if is_error else error is None


def test_the_service_starts_only_after_the_first_topics_exist(suite):
    steps = StepProgress(make_plan(suite["leader-loss"].document).steps)
    for name in ("offsets", "transactions"):
        steps.on_event(Traced(1, "lab", StepFired(name, "create-topic", ())))
    for topic in ("__consumer_offsets", "__transaction_state"):
        assert not steps.has_begun()
        steps.on_event(Traced(2, "c1", PartitionMetadataApplied(topic, 0, 1, 0, 0, (1,), (1,), (), 1)))
    assert steps.has_begun()


def test_schedule_is_not_over_until_rolling_restart_ends(suite):
    document = suite["baseline"].bind(service_of(output=["out"]), Profile())
    steps = StepProgress(
        make_plan({**document, "steps": [{"id": "r", "at": "1s", "rolling-restart": "brokers"}]}).steps
    )
    steps.on_event(Traced(1, "lab", StepFired("r", "rolling-restart", ())))
    assert not steps.is_over()
    steps.on_event(Traced(2, "lab", StepEnded("r", "healed")))
    assert steps.is_over()


def test_schedule_is_not_over_until_heal_completes(suite):
    plan = make_plan(suite["write-errors"].document)
    steps = StepProgress(plan.steps)
    for step in plan.steps:
        steps.on_event(Traced(1, "lab", StepFired(step.id, step.verb, ())))
    assert not steps.is_over()
    steps.on_event(Traced(2, "lab", StepEnded("reject", "healed")))
    assert steps.is_over()


def test_output_fits_80_columns(suite, capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr("fencepost.cli.experiments.test._HEARTBEAT_S", -1)
    text = "word " * 40
    screen = _Screen(list(suite), as_json=False)
    screen.show(
        ScheduleOutcome(
            "baseline", "", ServiceResult((ServiceFinding("lost", "fail", 1, text, Cause("acks", text, text), text),))
        )
    )
    screen.note(text)
    screen.running(list(suite))
    _list(list(suite.values()), as_json=False)
    printed = "".join(capsys.readouterr())
    assert printed.count("word") == 200
    assert max(map(len, printed.splitlines())) <= 80


@pytest.mark.parametrize(("yields", "topics"), [((1,), []), ((1, 0), ["b"]), ((1, 0, 1), []), ((0, 1, 0, 0), ["a"])])
def test_input_topic_that_is_filtered_entirely_is_named(yields, topics):
    service = service_of(input="a", inputs={"b": {}}, output=["out"])
    assert topics_without_output(service, Profile(yields=yields)) == topics


def test_runs_that_share_state_are_sequential():
    assert choose_jobs(service_of(output=["out"]), Profile(shared_resources=("port 8080",)))[0] == 1
    assert choose_jobs(service_of(input="in", results=["cat", "ids"]), Profile())[0] == 1
    assert choose_jobs(service_of(input="in", results=["cat", "{dir}/ids"]), Profile())[1] == ""


@pytest.mark.parametrize(("cpu_s", "jobs"), [(0.1, 4), (2.0, 3), (None, 3)])
def test_only_a_light_service_gets_a_fourth_cluster_per_core(monkeypatch, cpu_s, jobs):
    monkeypatch.setattr("os.sched_getaffinity", lambda _pid: {0}, raising=False)
    monkeypatch.setattr("psutil.virtual_memory", lambda: SimpleNamespace(available=16 << 30))
    assert choose_jobs(service_of(output=["out"]), Profile(cpu_s=cpu_s)) == (jobs, "")


DB, CACHE = {"db": "localhost:5432"}, {"cache": "localhost:6379"}
PRIVATE_DB = {"DB": "postgres://{db}/{unique}"}


@pytest.mark.parametrize(
    ("keys", "shared"),
    [
        ({}, ""),
        ({"setup": ["truncate"]}, "data store"),
        ({"dependencies": DB}, "share db."),
        ({"dependencies": {"db": "auto"}, "setup": ["serve"]}, ""),
        ({"setup": ["createdb"], "env": {"PGDATABASE": "{unique}"}}, ""),
        ({"setup": ["touch", "{dir}/db"], "teardown": ["flushall"]}, "data store"),
        ({"dependencies": DB, "env": PRIVATE_DB}, ""),
        ({"dependencies": DB | CACHE, "env": PRIVATE_DB | {"CACHE": "{cache}"}}, "share cache."),
        ({"dependencies": CACHE, "setup": ["touch", "{dir}/db"]}, "share cache."),
        ({"dependencies": {"db": "auto", **CACHE}}, "share cache."),
    ],
)
def test_runs_share_each_data_store_that_the_settings_do_not_separate(keys, shared):
    _, reason = choose_jobs(ServiceUnderTest("app", {"run": ["app"], **keys}), Profile())
    assert shared in reason
    assert bool(shared) == bool(reason)


@pytest.mark.parametrize(("parallel", "reason"), [(None, "share 127.0.0.1:6379"), (True, ""), (False, "is false")])
def test_connection_to_an_unlisted_server_is_shared_unless_the_settings_say_otherwise(parallel, reason):
    service = ServiceUnderTest("app", {"run": ["app"], "env": {"DB": "{unique}"}}, parallel=parallel)
    _, found = choose_jobs(service, Profile(other_servers=("127.0.0.1:6379",)))
    assert reason in found
    assert bool(reason) == bool(found)


@pytest.mark.parametrize(("hits", "shortfall"), [(3, ""), (0, "the fault of step lose hit nothing")])
def test_a_schedule_counts_only_if_its_fault_fired_and_hit(suite, hits, shortfall):
    steps = StepProgress(make_plan(suite["lost-responses"].document).steps)
    steps.on_event(Traced(1, "lab", StepFired("started", "when", ())))
    assert (steps.is_over(), steps.shortfall()) == (False, "step lose never ran")
    for event in (
        StepFired("lose", "lose-reply", ()),
        FaultHits("lose", hits, final=True),
        StepEnded("lose", "healed"),
    ):
        steps.on_event(Traced(2, "lab", event))
    assert (steps.is_over(), steps.shortfall()) == (True, shortfall)


TEXT = "<img src=x>\x1b[2J"


def finding(severity):
    return (ServiceFinding("crash", severity, 1, TEXT, Cause("unknown", TEXT, TEXT), TEXT),)


@pytest.mark.parametrize(
    ("result", "exit_code", "tag"),
    [
        (ServiceResult(finding("warn")), 0, "system-out"),
        (ServiceResult(finding("fail"), inconclusive=TEXT), 1, "failure"),
        (ServiceResult(finding("warn"), inconclusive=TEXT), 3, "error"),
        (ServiceResult(skipped=TEXT), 3, "skipped"),
    ],
)
def test_reports_agree_and_escape_text(result, exit_code, tag):
    outcomes = [ScheduleOutcome("baseline", "", ServiceResult()), ScheduleOutcome("fault", TEXT, result)]
    report = SuiteReport("app", Verify(output=["out"]), [], [TEXT], outcomes, 1.0)
    assert report.to_json()["exit_code"] == exit_code
    assert ElementTree.fromstring(report.to_junit()).find(".//testcase[@name='fault']")[0].tag == tag
    assert "<img" not in report.to_html()
    assert "\x1b" not in "".join(outcomes[1].lines())


def test_summary_lists_schedules_that_did_not_run():
    def report(*results):
        outcomes = [
            ScheduleOutcome(f"s{number}", "", result) for number, result in enumerate([ServiceResult(), *results])
        ]
        return SuiteReport("app", Verify(output=["out"]), [], [], outcomes, 1.0, ["other"])

    unkilled = report(ServiceResult(), ServiceResult(skipped="no group"))
    assert unkilled.footer(Path())[:2] == [
        "2 of 2 schedules passed, 1 skipped, but the service was never killed.",
        "Not tried: s2 (skipped); other (not selected).",
    ]
    assert unkilled.omissions in unkilled.to_html()
    assert report(ServiceResult(was_killed=True)).headline == "2 of 2 schedules passed."


@pytest.mark.parametrize(
    ("keys", "names"),
    [({"results": ["ids"]}, ["sigterm-working"]), ({"output": ["out"]}, ["sigterm-writing", "sigterm-working"])],
)
def test_consumer_with_one_address_gets_a_sigterm_after_which_it_can_commit(suite, keys, names):
    service = make_service({"run": ["app", "{broker}"], "verify": {"input": "in", **keys}}, [])
    profile = Profile(capabilities=("input", "commits", *keys))
    steps = {name: each.document["steps"] for name, each in suite.items() if not each.skip_reason(service, profile)}
    stops = [name for name in steps if any(step.get("stop") == "service" and "after" in step for step in steps[name])]
    assert [name for name in stops if "OffsetCommit" not in str(steps[name])] == ["broker-gone", *names]


def test_producer_gets_sigkill_schedules_and_single_address_skips_bootstrap_down(suite):
    service, profile = service_of(output=["out"]), Profile(capabilities=("output", "no-commits"))
    applicable = {name for name, each in suite.items() if not each.skip_reason(service, profile)}
    assert {"sigkill-writing", "sigkill-after-write", "sigkill-working", "bootstrap-down"} <= applicable
    single = make_service({"run": ["app", "{broker}"], "verify": {"output": ["out"]}}, [])
    assert "one broker" in suite["bootstrap-down"].skip_reason(single, profile)


@pytest.mark.parametrize(
    ("client", "has_one_address"),
    [
        ({"run": ["app"], "env": {"PORT": "{broker.port}"}}, True),
        ({"run": ["app", "{broker}", "{bootstrap}"]}, False),
        ({"run": ["app"], "setup": ["create-topics", "{broker}"]}, False),
        ({"compose": {}, "setup": ["create-topics", "{bootstrap}"]}, True),
        ({"compose": {}, "env": {"KAFKA": "{bootstrap}"}}, False),
    ],
)
def test_only_the_settings_of_the_service_decide_whether_it_has_one_address(client, has_one_address):
    assert ServiceUnderTest("app", client).has_one_address == has_one_address


@pytest.mark.parametrize(
    ("code", "exit_code", "headline", "tag"),
    [
        ("not-resent", 3, "1 of 2 schedules passed, 1 may have lost records.", "error"),
        ("no-state", 0, "2 of 2 schedules passed, 1 with warnings.", "system-out"),
    ],
)
def test_producer_that_skips_pending_records_after_a_restart_does_not_pass(code, exit_code, headline, tag):
    result = ServiceResult((ServiceFinding("dropped", "warn", 1, "", Cause(code, "")),), was_killed=True)
    outcomes = [ScheduleOutcome("baseline", "", ServiceResult()), ScheduleOutcome("kill", "", result)]
    report = SuiteReport("app", Verify(output=["out"]), [], [], outcomes, 1.0)
    assert (report.exit_code, report.headline) == (exit_code, headline)
    assert ElementTree.fromstring(report.to_junit()).find(".//testcase[@name='kill']")[0].tag == tag


@pytest.mark.parametrize(
    ("keys", "has_dependencies", "flag"),
    [
        ({"output": ["out"]}, True, "--feed."),
        ({"input": "in", "results": ["ids"]}, False, "--dependency."),
        ({"input": "in", "results": ["ids"]}, True, ""),
        ({"input": "in", "output": ["out"]}, False, ""),
    ],
)
def test_summary_names_the_setting_that_would_check_more(keys, has_dependencies, flag):
    outcomes = [ScheduleOutcome("baseline", "", ServiceResult())]
    report = SuiteReport("app", Verify(**keys), [], [], outcomes, 1.0, has_dependencies=has_dependencies)
    assert "".join(line.split()[-1] for line in report.footer(Path()) if line.startswith("Not checked")) == flag
    assert report.blind_spot in report.to_html()


@pytest.mark.parametrize(
    ("keys", "gap"),
    [
        ({"contract": {"latest": {"key": "id", "fields": ["name"]}}}, "a lost update"),
        ({"contract": {"totals": {"output": "count"}}}, "lost amounts"),
        ({"contract": {"expect": {"out": 2}}}, "a repeat in place of another output"),
        ({"guarantee": "exactly-once"}, "a duplicate that a timer sends"),
        ({"contract": {"expect": {"out": 1}, "totals": {"output": "count"}}}, ""),
    ],
)
def test_summary_names_only_the_errors_that_its_contract_could_hide(keys, gap):
    verify = Verify.model_validate({"input": "in", "output": ["out"]} | keys)
    report = SuiteReport("app", verify, [], [], [ScheduleOutcome("baseline", "", ServiceResult())], 1)
    assert report.blind_spot.count("Not checked") == report.blind_spot.count(f"Not checked: {gap}") == bool(gap)


@pytest.mark.parametrize("writer", ["baseline", "db-down"])
@pytest.mark.parametrize(("rejected", "is_named"), [((), True), (("out",), True), (("retry",), False)])
def test_summary_names_written_topics_in_which_no_write_failed(writer, rejected, is_named):
    results = {"baseline": ServiceResult(), "db-and-writes": ServiceResult(rejected_topics=rejected)}
    results[writer] = ServiceResult(profile=Profile(written_topics=("retry",), read_topics=("retry",)))
    outcomes = [ScheduleOutcome(name, "", result) for name, result in results.items()]
    report = SuiteReport("app", Verify(input="in", results=["ids"]), [], [], outcomes, 1)
    assert ("failed writes to retry." in report.blind_spot) == is_named
    assert report.blind_spot in report.to_junit()


def test_summary_counts_a_write_in_a_schedule_that_was_then_skipped():
    results = {
        "db-and-writes": ServiceResult(faults=[Mock()], profile=Profile(unused_outputs=("dead",))),
        "db-and-leader-loss-dead": ServiceResult(skipped="acks=all", profile=Profile(written_topics=("dead",))),
    }
    outcomes = [ScheduleOutcome(name, "", result) for name, result in results.items()]
    verify = Verify.model_validate({"input": "in", "output": ["out", "dead"], "contract": {"dead-letter": ["dead"]}})
    report = SuiteReport("app", verify, [], [], outcomes, 1, has_dependencies=True)
    assert report.blind_spot == "Not checked: failed writes to dead."


@pytest.mark.parametrize(
    ("profile", "rejected", "text"),
    [
        (Profile(unused_outputs=("dead",)), (), "Not checked: dead, which got no write"),
        (Profile(unused_outputs=("dead",)), ("dead",), ""),
        (Profile(written_topics=("audit",)), ("audit",), "Not checked: failed writes to audit"),
    ],
)
def test_summary_names_a_topic_that_was_never_reached_or_is_not_checked(profile, rejected, text):
    result = ServiceResult(profile=profile, rejected_topics=rejected, faults=(Span("kill db", 1, 9),))
    verify = Verify(input="in", results=["ids"], output=["dead"], contract={"dead-letter": "dead"})
    report = SuiteReport("app", verify, [], [], [ScheduleOutcome("db-down", "", result)], 1, has_dependencies=True)
    assert report.blind_spot.partition(".")[0] == text


@pytest.mark.parametrize(("compare", "is_named"), [("auto", True), ("ids", False)])
def test_summary_says_that_a_running_total_is_not_checked(compare, is_named):
    outcomes = [ScheduleOutcome("baseline", "", ServiceResult(profile=Profile(has_unchecked_total=True)))]
    report = SuiteReport("app", Verify(input="in", output=["out"], compare=compare), [], [], outcomes, 1.0)
    assert any("`totals`" in line for line in report.footer(Path())) == is_named


def test_steps_wait_for_a_long_commit_interval(suite):
    document = suite["sigkill-writing"].bind(service_of(input="in", output=["out"]), Profile(commit_interval_s=60))
    steps = {step.id: step for step in make_plan(document).steps}
    assert (steps["next-commit"].after.plus_us, steps["hit"].timeout_us) == (61_000_000, 210_000_000)


def test_learned_outputs_reach_the_other_schedules_unchanged(suite):
    contents = ("${x} {id} #", "", "007")
    document = suite["long-pause"].bind(service_of(input="in", output=["out"]), Profile(contents=contents))
    assert make_plan(document).programs["service"].verify.learned.contents == list(contents)


def test_final_values_reach_the_other_schedules_unchanged(suite):
    values = {"key ${x} in out": "{id} $y", "row": "007"}
    profile = Profile(aggregates=Aggregates(100_069_200, 600, values, is_all_output=True))
    document = suite["long-pause"].bind(service_of(input="in", output=["out"]), profile)
    verify = make_plan(document).programs["service"].verify
    assert (verify.compare, verify.learned.inputs, verify.learned.final_values) == ("values", 600, values)


@pytest.mark.parametrize(
    ("command", "name"),
    [
        (["python3", "-u", "billing.py"], "billing"),
        (["python", "-m", "billing.main"], "billing"),
        (["faststream", "run", "billing.app:app"], "billing"),
        (["java", "-jar", "target/payment-service-1.0-SNAPSHOT.jar"], "payment-service"),
        (["java", "-Xmx1g", "-cp", "libs/kafka.jar", "com.shop.WordCount"], "WordCount"),
        (["node", "stock/dist/index.js"], "stock"),
        (["node", "dist/main.js"], "shop"),
        (["sh", "-c", "cd x && exec python relay.py"], "relay"),
        (["go", "run", "./cmd/mailer"], "mailer"),
        (["./mvnw", "spring-boot:run"], "shop"),
        (["npm", "start"], "shop"),
        (["/opt/bin/mailer", "--port", "80"], "mailer"),
    ],
)
def test_report_is_named_after_the_service_and_not_the_interpreter(command, name):
    assert service_name(command, Path("/srv/shop")) == name


def test_schedule_gets_the_total_that_the_baseline_learned(suite):
    total = RunningTotal("balance#0", ((0, 2.5), (1, 0.0)))
    document = suite["sigkill-writing"].bind(service_of(input="in", output=["out"]), Profile(totals=(total,)))
    (learned,) = make_plan(document).scenario.programs["service"].verify.learned.totals
    assert (learned.field, tuple(learned.inputs)) == (total.field, total.inputs)


def test_summary_tells_findings_of_one_kind_apart_by_their_causes():
    findings = [
        ServiceFinding("lost", "fail", 1, "1 record lost", Cause("acks", "")),
        ServiceFinding("lost", "fail", 2, "2 records lost", Cause("offset-reset", "")),
        ServiceFinding("crash", "warn", 1, "1 crash", Cause("unknown", "")),
    ]
    assert ServiceResult(tuple(findings)).summary == "1 record lost (acks); 2 records lost (offset-reset); 1 crash"


@pytest.mark.thorough
def test_a_copied_schedule_is_complete_and_keeps_its_comments(suite, tmp_path):
    for path in STANDARD_SUITE.glob("*.yaml"):
        text = schedule_text(path)
        assert text.startswith("# ")
        assert "broker.session.timeout.ms" in text
        (tmp_path / path.name).write_text(text)
    assert load_suite(tmp_path) == list(suite.values())


@pytest.mark.parametrize(
    ("stated", "proposed", "line"),
    [
        (
            {},
            {"expect": {"out": 1}},
            "Proposed contract: expect: {out: 1}. It does not check: the values in the output; output in audit; order.",
        ),
        ({"check": ["mine"]}, None, "Contract: check: [mine]. It does not check: order."),
    ],
)
def test_summary_states_the_contract_and_what_it_leaves_unchecked(stated, proposed, line):
    verify = Verify.model_validate({"input": "in", "output": ["out", "audit"], "contract": stated})
    outcomes = [ScheduleOutcome("baseline", "", ServiceResult(profile=Profile(contract=proposed)))]
    report = SuiteReport("app", verify, [], [], outcomes, 1.0)
    assert line in report.footer(Path())
    assert line in report.to_html()


def test_failure_of_the_check_command_has_its_own_exit_code():
    outcome = ScheduleOutcome("baseline", "", ServiceResult(inconclusive="The check command failed.", is_error=True))
    assert SuiteReport("app", Verify(output=["out"]), [], [], [outcome], 1.0).exit_code == 4
    assert "error: The check command failed." in outcome.lines()[0]


def test_service_with_every_feature_skips_no_schedule(suite):
    features = "input input-topic output group scale-out commits classic-commits transactions transactional-commits"
    service, profile = service_of(input="in", output=["out"]), Profile(capabilities=tuple(features.split()))
    assert [name for name, schedule in suite.items() if schedule.skip_reason(service, profile)] == []
    assert suite["group-coordinator-loss"].skip_reason(service, Profile(capabilities=("group", "no-commits"))) == ""


@pytest.mark.parametrize(("address", "victim"), [("{bootstrap}", "b1"), ("{broker}", "b3")])
def test_broker_that_stays_down_has_every_role_but_is_not_the_only_address(suite, address, victim):
    service = make_service({"run": ["app", address], "verify": {"input": "in", "output": ["out"]}}, [])
    document = suite["broker-gone"].bind(service, Profile())
    internal = [step["create-topic"] for step in document["steps"] if "create-topic" in step]
    topics = [*document["cluster"]["topics"].values(), *internal]
    assert {replicas[0] for topic in topics for replicas in topic["replicas"]} == {victim}
    assert [step["kill"] for step in document["steps"] if "kill" in step] == [victim]
    assert document["clients"]["service"]["verify"]["requires-progress"]


@pytest.mark.parametrize(
    ("keys", "profile", "partitions"),
    [
        ({}, Profile(), 2),
        ({}, None, 1),
        ({}, Profile(read_topics=("in", "out")), 1),
        ({"ordered": True}, Profile(), 1),
        ({"contract": {"totals": {"output": "count"}}}, Profile(), 1),
    ],
)
def test_output_has_several_partitions_unless_its_order_may_matter(suite, keys, profile, partitions):
    document = suite["full-outage"].bind(service_of(input="in", output=["out"], **keys), profile)
    assert [replicas[0] for replicas in document["cluster"]["topics"]["out"]["replicas"]] == ["b2"] * partitions
