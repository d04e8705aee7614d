"""The jobs of the experiment's column: edits, commands, links and guards."""

from __future__ import annotations

import base64
import json
import re
import zlib
from pathlib import Path
from typing import Any

import pytest
from tests.ui.experiment_jobs import form_after, job, settings, typed
from tests.ui.experiment_samples import OWN, TWO_FAULTS, csv_of_command

from fencepost.scenario import make_plan, read_document
from fencepost.scenario.language.document import with_override
from fencepost.scenario.library import known_scenario, known_scenarios
from fencepost.scenario.run.output.run_folder import save_summary
from fencepost.ui.experiment.draft import open_draft
from fencepost.ui.experiment.edits import edited
from fencepost.ui.experiment.faults import fault_targets
from fencepost.ui.runs.library import library
from fencepost.ui.runs.sources import Source, parse_source

pytestmark = pytest.mark.thorough_except("is_rejected|link")

KEYS = "sasl.oauthbearer.jwks.endpoint.url"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("edits", "options"),
    [
        ([typed("clients/p1/acks", "1")], "--set clients/p1/acks=1"),
        ([typed("clients/p1/acks", "1"), typed("clients/p1/acks", "all")], ""),
        ([typed("clients/p1/acks", "0, 1, all")], "--vary acks=0,1,all"),
        ([typed("clients/p1/config/linger.ms", "1..50")], "--vary linger.ms=1..50"),
        ([typed("clients/p1/acks", "1"), typed("clients/p1/acks", "0", 1)], "--vary acks=1,0"),
        ([typed("clients/p1/acks", "0,1"), typed("clients/p1/acks", "")], "--set clients/p1/acks=1"),
        ([typed("clients/p1/config/linger.ms", "50", 1), {"seeds": "3"}], "--vary linger.ms=5,50 --seeds 3"),
        ([typed("steps/crash/for", "")], "--set steps/crash/for=null"),
        ([typed("steps/lag/latency", "1s,2s"), {"remove": "steps/lag"}], "--set steps/lag=null"),
        ([{"verb": "pause", "target": "r1"}], "--set 'steps/pause={id: pause, at: 4s, pause: r1}'"),
        ([{"verb": "pause", "target": "r1"}, typed("steps/pause/at", "1s"), {"remove": "steps/pause"}], ""),
        ([{"variants": ["", "acks-1"]}], "--seeds 1 --all-variants"),
        (
            [{"variants": ["acks-1"]}, typed("clients/p1/acks", "all")],
            "--set clients/p1/acks=all --set what-if=true --variant acks-1",
        ),
    ],
)
def test_edits_become_options(edits: list[dict[str, Any]], options: str) -> None:
    form = form_after("scenario=demo", *edits)
    assert form["command"] == f"fencepost run demo {options}".strip()
    assert (form["identity"] == form_after("scenario=demo")["identity"]) == (not options)


def test_varied_name_keeps_meaning_one_setting() -> None:
    form = form_after(Source(text=OWN, vary=("latency=1ms,2ms",)).query, typed("clients/p1/acks", "0,1"))
    assert form["command"].endswith("--vary latency=1ms,2ms --vary p1/acks=0,1")
    form = form_after(form["query"], {"verb": "slow", "target": "b3"})
    assert "--vary steps/step-1/latency=1ms,2ms" in form["command"]


def test_invalid_value_stays_until_a_second_edit_makes_it_valid() -> None:
    form = form_after("scenario=demo", typed("cluster/brokers", "2"))
    assert form["problems"] and not form["command"]
    assert settings(form)["cluster/brokers"]["values"] == ["2"]
    assert not form_after(form["query"], typed("cluster/topics/orders/replication-factor", "2"))["problems"]


WAIT_FROM_50_S = {"id": "late", "always": "delay(shop) < 5s", "between": ["50s", "end"]}


@pytest.mark.parametrize(
    ("edits", "mistaken"),
    [
        ([typed("cluster/brokers", "2"), typed("clients/shop/rate", "5/s")], ["cluster/brokers"]),
        ([typed("clients/shop/acks", "1, 2"), typed("duration", "9s")], ["clients/shop/acks"]),
        ([typed("clients/shop/config/linger.ms", "x")], ["clients/shop/config/linger.ms"]),
        ([typed("cluster/network/latency", "25")], ["cluster/network/latency"]),
        ([{"verb": "kill", "target": "b1"}, typed("steps/kill/at", "500s")], ["steps/kill/at"]),
        ([{"check": {"id": "c", "always": "delay(shop) < 1s"}}, typed("expect/c/always", "")], ["expect/c/always"]),
        ([typed("clients/shop/config/linger.ms", "1..9")], []),
        ([{"seeds": "100000"}, typed("duration", "9s")], ["seeds"]),
        ([{"seeds": "3"}, {"verb": "kill", "target": "b1"}, typed("duration", "2s")], ["duration"]),
        ([{"check": WAIT_FROM_50_S}, typed("duration", "50s")], ["duration"]),
    ],
)
def test_mistake_marks_only_its_own_field(edits: list[dict[str, Any]], mistaken: list[str]) -> None:
    form = form_after("scenario=starter", *edits)
    assert form["problems"] and form["mistaken"] == mistaken


def test_fields_stay_in_place_while_they_are_empty_or_another_is_wrong() -> None:
    before = settings(form_after("scenario=starter"))
    after = settings(form_after("scenario=starter", typed("clients/billing/work", ""), typed("clients/shop/acks", "2")))
    assert after["clients/billing/work"]["is_shown"]
    assert list(after) == list(before)


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        ("1,000", "Write 1000 for one, or 1, 0 for several."),
        ("5..10,000", "Write 10000 for one, or 10, 0 for several."),
        ("6s..45s", "Write 6000..45000."),
        ("500ms, 1.5s", "Write 500, 1500."),
        *((text, None) for text in ("0,100", "5, 100", "10,100,1000", "1000,200")),
    ],
)
def test_number_that_could_be_misread_gets_its_spelling(text: str, remedy: str | None) -> None:
    (message,) = job("experiment", "scenario=starter", edit=typed("clients/shop/config/linger.ms", text))
    assert message.get("error", {}).get("remedy") == remedy


@pytest.mark.parametrize(
    ("condition", "problem"),
    [("delay(group:biling) < 5s", "did you mean billing?"), ("delay < 5s", "needs an argument, such as delay(shop)")],
)
def test_mistake_in_a_check_is_found_before_the_run(condition: str, problem: str) -> None:
    form = form_after("scenario=starter", {"check": {"id": "own", "always": condition}})
    assert form["problems"][0]["text"].endswith(problem)


@pytest.mark.extended
@pytest.mark.parametrize(("committed", "limit", "fault_at"), [("end", "5s", "3s"), ("null", "8s", "8s")])
def test_offered_checks_and_new_faults_allow_for_the_first_join_of_only_a_new_group(committed, limit, fault_at) -> None:
    settings_query = f"set=duration=12s&set=rate=5/s&set=billing/instances=3&set=billing/committed={committed}"
    form = form_after(f"scenario=starter&{settings_query}")
    form = form_after(form["query"], *({"check": offer["check"]} for offer in form["checks"]))
    checks = open_draft(parse_source(form["query"])).plan.checks
    assert not form["checks"] and len(checks) == 5 and not any(check.between for check in checks)
    assert settings(form)["expect/read-wait/always"]["values"] == [limit]
    assert unexpected(form["query"]) == []
    strict = form_after(form["query"], typed("expect/read-wait/always", "1s"))
    assert unexpected(strict["query"]) == ([] if committed == "end" else ["read-wait"])

    form = form_after(form["query"], {"verb": "kill", "target": "b1"})
    assert settings(form)["steps/kill/at"]["values"] == [fault_at]


EDITS_OF_FAR = typed("expect/quick/finally", "300ms"), typed("steps/step-1/latency", "20ms"), typed("duration", "2s")


def test_found_settings_leave_the_edits_of_a_variants_items_in_that_variant() -> None:
    form = form_after(Source(text=TWO_FAULTS, variant="far").query, *EDITS_OF_FAR, {"tuned": ["linger.ms=100"]})
    assert not form["problems"]
    draft = open_draft(parse_source(form["query"]))
    far, near = (draft.changed(variant=name).document for name in ("far", "near"))
    assert far["expect"][0]["finally"] == "delay(shop) < 300ms"
    assert [(each["steps"][0]["latency"], each["duration"]) for each in (far, near)] == [("20ms", "2s"), ("1ms", "2s")]


def test_found_settings_keep_an_option_only_for_an_item_that_all_variants_share() -> None:
    text = TWO_FAULTS.replace("      expect: [{id: quick, finally: delay(shop) < 1ms}]\n", "")
    text += "steps: [{at: 0s, slow: shop -> b1, latency: 5ms}]\nexpect: [{id: quick, finally: delay(shop) < 1ms}]\n"
    form = form_after(Source(text=text).query, *EDITS_OF_FAR[:2], {"tuned": []})
    draft = open_draft(parse_source(form["query"]))
    latencies = [draft.changed(variant=name).document["steps"][0]["latency"] for name in ("", "far", "near")]
    assert latencies == ["20ms", "10ms", "1ms"]
    assert draft.changed_paths == ["expect/quick/finally"]


@pytest.mark.thorough
def test_search_for_settings_uses_a_variants_edited_limit() -> None:
    form = form_after(Source(text=TWO_FAULTS, variant="far", vary=("linger.ms=350,380",)).query, *EDITS_OF_FAR)
    (checks,) = job("tune", form["query"])[-1]["end"]["answer"]["tables"]
    assert [list(row[:3]) for row in checks["rows"]] == [["far", "quick", "0.3 s"]]


def test_link_with_a_range_and_no_check_runs_nothing() -> None:
    (message,) = job("sweep", "scenario=starter&vary=linger.ms=1..9", asked=True)
    assert "+ Check" in message["end"]["obstacle"]


def test_loss_with_acks_0_adds_up_with_the_arrivals() -> None:
    messages = job("run", Source(text=LOSING, changes=("acks=0", "rate=200/s", "cluster/network/latency=25ms")).query)
    sentences = next(message["summary"] for message in messages if "summary" in message)["sentences"]
    lost, dropped, later = map(int, re.findall(r"(\d+) (?:of|never|were lost)", " ".join(sentences[:2])))
    assert lost == dropped + later


def test_removing_a_fault_does_not_drop_the_check_that_needs_it() -> None:
    form = form_after("scenario=demo", {"remove": "steps/crash"})
    assert "victim" in form["problems"][0]["text"]
    assert not form_after(form["query"], {"remove": "expect/failover"})["problems"]


def test_default_is_the_value_that_applies() -> None:
    found = settings(form_after("scenario=demo&variant=acks-1"))
    assert found["cluster/config/broker.session.timeout.ms"]["default"] == "900"  # the profile's
    assert found["clients/p1/config/enable.idempotence"]["default"] == "false"  # because of acks=1


def test_default_follows_the_release_and_is_hidden_if_that_varies() -> None:
    path = "cluster/config/log.message.timestamp.after.max.ms"
    queries = ("set=version=3.9", "set=version=4.2", "vary=version=3.9,4.2")
    defaults = [settings(form_after(f"scenario=demo&{query}"))[path]["default"] for query in queries]
    assert defaults == [str(2**63 - 1), "3600000", ""]


def test_value_behind_varied_ones_is_no_mistake() -> None:
    edits = typed("cluster/topics/orders/replication-factor", "1,2"), typed("cluster/brokers", "2")
    form = form_after("scenario=starter", *edits)
    assert form["command"] == "fencepost run starter-edited.yaml --vary replication-factor=1,2"


def test_sweep_of_one_variant_shows_its_values() -> None:
    assert settings(form_after("scenario=demo&variants=acks-1"))["clients/p1/acks"]["values"] == ["1"]


def test_fault_is_not_said_to_last_to_the_end_if_a_step_undoes_it() -> None:
    assert settings(form_after("scenario=leader-crash-acks-all"))["steps/crash/for"]["placeholder"] == "until undone"


def test_every_offered_fault_is_valid() -> None:
    draft = open_draft(Source(scenario="starter"))
    for target in fault_targets(draft.plan):
        for verb in target["faults"]:
            assert edited(draft, {"verb": verb, "target": target["target"]}).plan.steps[0].verb == verb


@pytest.mark.parametrize("name", [one.name for one in known_scenarios() if one.path.parent.name == "experiments"])
def test_stated_sweep_has_the_short_command(name: str) -> None:
    assert form_after(f"scenario={name}", {"stated": True})["command"] == f"fencepost run {name} --sweep"


def test_edits_in_the_form_keep_the_comments_of_the_text() -> None:
    edits = typed("cluster/brokers", "4"), typed("clients/p2/acks", "1"), {"verb": "stop", "target": "b3"}
    form = form_after(Source(text=OWN).query, *edits, {"remove": "steps/step-1"})
    assert re.findall("#.*", form["text"]) == re.findall("#.*", OWN)
    assert read_document(form["text"]) == open_draft(parse_source(form["query"])).document


@pytest.mark.parametrize(("path", "options"), [("clients/p2/acks", []), ("clients/p1/acks", ["clients/p1/acks=0"])])
def test_typed_variants_survive_a_change_to_one_of_them(path: str, options: list[str]) -> None:
    variants = "variants:\n  weak: {patch: {clients: {p1: {acks: 1}}}}\n  long: {patch: {duration: 2s}}\n"
    form = form_after(Source(text=OWN + variants, variant="weak").query, typed(path, "0"))
    form = form_after(form["query"], {"text": form["text"]})
    assert form["text"].endswith(variants)
    assert (settings(form)[path]["values"], form["options"]) == (["0"], ["variant weak", *options])


def test_added_fault_does_not_replace_that_of_a_variant() -> None:
    text = OWN + "variants: {other: {patch: {steps: [{id: kill, at: 1ms, kill: b1}, {at: 2ms, pause: b2}]}}}"
    form = form_after(Source(text=text).query, {"verb": "kill", "target": "b3"}, {"variants": ["other"]})
    assert {"kill b1", "kill b3"} <= {group["title"] for group in form["groups"]}


def test_seed_that_overrides_the_text_is_stated_and_can_be_removed() -> None:
    form = form_after("scenario=demo&seed=3", {"text": f"{OWN}seed: 77"})
    assert form["options"] == ["seed 3"]
    assert form_after(form["query"], {"plain": True})["command"] == "fencepost run own-edited.yaml"


def warning_after(query: str, path: str, text: str) -> str:
    form = form_after(query, typed(path, text))
    assert not form["problems"]
    return settings(form)[path]["warning"]


def test_broker_config_that_the_topic_overrides_has_a_warning() -> None:
    path = "cluster/config/min.insync.replicas"
    assert "has no effect on a topic that overrides it" in warning_after("scenario=starter", path, "3")
    assert not warning_after(Source(text=OWN).query, path, "1")


def test_minimum_isr_above_the_replication_factor_has_a_warning() -> None:
    path = "cluster/topics/orders/config/min.insync.replicas"
    assert warning_after("scenario=starter", path, "4").endswith("4 acts as 3, because orders has 3 replicas")
    assert not warning_after("scenario=starter", path, "3")


def test_check_that_begins_before_the_end_of_the_run_is_no_mistake() -> None:
    assert not form_after("scenario=starter", {"check": WAIT_FROM_50_S}, typed("duration", "51s"))["problems"]


def test_offered_limit_of_a_new_group_also_covers_the_join_of_added_instances() -> None:
    def offered(*edits: dict[str, Any]) -> list[str]:
        return [offer["text"] for offer in form_after("scenario=starter", *edits)["checks"]]

    assert "Reads of billing wait less than 5s" in offered()
    new_group = typed("clients/billing/committed", "")
    assert "Reads of billing wait less than 8s" in offered(new_group)
    assert offered(new_group) == offered(new_group, typed("clients/billing/instances", "3"))


@pytest.mark.parametrize(("addition", "file"), [("", "starter"), ("seed: 2\n", "starter-edited.yaml")])
def test_saved_sweep_needs_a_download_only_if_its_scenario_is_not_bundled(addition: str, file: str) -> None:
    Path("sweep.csv").write_text("rows")
    save_summary(Path(), scenario=known_scenario("starter").path.read_text() + addition)
    form = form_after("run=.&seeds=2")
    assert (form["command"], form["csv"]) == (f"fencepost run {file} --seeds 2", "rows")


def test_run_does_not_offer_the_csv_of_a_sweep_that_it_replaced() -> None:
    Path("sweep.csv").write_text("rows")
    Path("scenario.yaml").write_text(OWN)
    save_summary(Path(), summary={})
    assert not form_after("run=.")["csv"]


def test_change_to_an_aliased_value_changes_one_client() -> None:
    text = OWN.replace("p1: {", "p1: &shop {").replace("p2: {produce: orders}", "p2: *shop")
    form = form_after(Source(text=text).query, typed("clients/p1/acks", "1"))
    assert [client["acks"] for client in read_document(form["text"])["clients"].values()] == [1, "all"]


def test_download_has_the_variant_and_the_change_on_top_of_it() -> None:
    form = form_after("scenario=demo&variant=acks-1", typed("clients/p1/acks", "0"))
    plan = make_plan(read_document(form["download"]))
    assert (plan.clients["p1"].acks, plan.checks[0].expected) == (0, "holds")


@pytest.mark.parametrize(
    ("old", "new", "line", "message"),
    [
        ("profile", "profil", 8, "did you mean"),
        ("kill: b2", "kill: b9", 17, "b9"),
        ("  profile", "\tprofile", 8, "tab"),
        ("controllers", "brokers", 7, "twice"),
        *(("fast", f"!!{tag} x", 8, f"not a valid {tag}") for tag in ("int", "bool", "timestamp")),
        ("steps:", "variants: {bad: {patch: {duration: long}}}\nsteps:", 14, "variant bad"),
    ],
)
def test_mistake_has_its_line_and_keeps_the_text(old: str, new: str, line: int, message: str) -> None:
    text = OWN.replace(old, new)
    form = form_after("scenario=demo", {"text": text})
    (problem,) = form["problems"]
    assert (problem["line"], form["text"], form["download"]) == (line, text, text)
    assert message in problem["text"]


@pytest.mark.extended_except("source1")
@pytest.mark.live
@pytest.mark.parametrize("source", [Source(text=OWN, seed=7), Source(scenario="-it's $(touch ran).yaml")])
def test_command_prints_the_same_csv(source: Source, tmp_path: Path) -> None:
    Path(source.scenario or "unused").write_text(OWN)
    policies = typed("cluster/topics/orders/config/cleanup.policy", 'delete, "compact,delete"')
    keys = [typed(f"clients/{name}/keys", "[a, b]") for name in ("p1", "p2")]
    form = form_after(source.query, {"remove": "steps/step-1"}, *keys, policies)
    Path(form["file"]).write_text(form["download"])
    assert job("sweep", form["query"])[-2]["progress"]["csv"] == csv_of_command(form["command"], tmp_path)
    assert not Path("ran").exists()


def test_copied_query_needs_no_file() -> None:
    Path("own.yaml").write_text(OWN)
    form = form_after("scenario=own.yaml", typed("clients/p1/acks", "0,1"), typed("duration", "2s"), {"seeds": "2"})
    Path("own.yaml").unlink()
    assert form_after(form["link"])["identity"] == form["identity"]


def test_truncated_or_oversized_link_is_an_error() -> None:
    huge = base64.urlsafe_b64encode(zlib.compress(f"{OWN}{'#' * (1 << 20)}".encode())).decode()
    for query in (Source(text=OWN).query[:-4], f"text={huge}", "text=é"):
        assert "damaged" in job("experiment", query)[-1]["error"]["cause"]


@pytest.mark.parametrize("options", ["seeds=21", "seeds=7&vary=acks=0,1,all", "vary=duration=6s,1h&asked=true"])
def test_link_does_not_start_a_large_sweep(options: str) -> None:
    (message,) = job("sweep", f"scenario=demo&{options}")
    assert message["end"]["unasked"] > 1


@pytest.mark.parametrize("options", ["seeds=10001", f"vary=linger.ms={','.join(map(str, range(1001)))}"], ids=len)
def test_sweep_beyond_the_limits_is_rejected(options: str) -> None:
    (message,) = job("sweep", f"scenario=demo&{options}", asked=True)
    assert "the limit is" in message["error"]["cause"]
    assert "the limit is" in form_after(f"scenario=demo&{options}")["problems"][0]["text"]


@pytest.mark.parametrize(
    ("path", "value", "reason"),
    [
        ("clients/app", "{run: [touch, ran]}", "never start programs"),
        (f"cluster/config/{KEYS}", "keys.json", "never read a file"),
        ("clients/p1/config/bootstrap.servers", "nowhere", "not a config of this client"),
    ],
)
def test_no_route_leaves_the_simulator(path: str, value: str, reason: str) -> None:
    change = f"{path}={value}"
    document = read_document(OWN)
    with_variant = json.dumps(document | {"variants": {"bad": {"patch": with_override({}, change)}}})
    runs = [
        Source(text=json.dumps(with_override(document, change))),
        Source(text=OWN, changes=(change,)),
        Source(text=with_variant, variant="bad"),
    ]
    sweeps = [Source(text=OWN, vary=(f"{path}=null,{value}",)), Source(text=with_variant, variants=("", "bad"))]
    for source in [*runs, *sweeps]:
        for name in ("sweep", "tune"):
            (message,) = job(name, source.query, asked=True)
            assert reason in message["error"]["cause"]
        assert reason in form_after(source.query)["problems"][0]["text"]
    for source in runs:
        for name, kind in (("run", "job"), ("save", "job"), ("why", "job"), ("sequence", "session")):
            assert reason in job(name, source.query, kind)[-1]["error"]["cause"]
    assert not Path("ran").exists()


LOSING = """
lab: v2
name: losing
duration: 3s
cluster: {brokers: 2, controllers: 1, profile: fast, topics: {orders: {replication-factor: 2}}}
clients: {p1: {produce: orders, rate: 20/s, acks: 1}}
steps:
  - {at: 500ms, slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 300ms, for: 1s}
  - {at: 1s, kill: leader(orders-0), for: 1s}
expect: [{id: durable, finally: no-lost-acks, verdict: violated}, {id: busy, finally: sent(p1) > 20}]
"""


def unexpected(query: str) -> list[str]:
    checks = job("run", query)[-1]["end"]["checks"]
    return [check["id"] for check in checks if check["expected"] not in ("any", check["outcome"])]


@pytest.mark.parametrize(
    ("options", "failed"),
    [
        ("", []),
        ("&set=acks=all", []),
        ("&then={at: 0s, pause: p1, for: 1500ms}", []),
        ("&set=p1/linger.ms=1", ["durable"]),
        ("&set=acks=all&set=rate=2/s", ["busy"]),
        ("&set=acks=all&set=what-if=false", ["durable"]),
        ("&set=seed=2", []),
        ("&set=seed=2&set=acks=all", []),
        ("&set=rate=2/s&set=acks=all&set=expect/durable/verdict=holds&set=expect/busy/verdict=violated", []),
    ],
)
def test_changed_run_drops_only_the_expected_failure(options: str, failed: list[str]) -> None:
    assert unexpected(Source(text=LOSING).query + options) == failed


def test_edited_text_drops_the_expected_failure_unless_it_runs_the_same() -> None:
    original = Source(text=LOSING).query
    cured = form_after(original, {"text": LOSING.replace("acks: 1", "acks: all")}, {"since": original})
    assert "what-if: true" in cured["text"]
    assert unexpected(cured["query"]) == []
    assert "what-if" not in form_after(original, {"text": f"{LOSING}# a remark\n"}, {"since": original})["text"]


def test_sweep_drops_the_expected_failure_as_its_command_and_rows_do() -> None:
    Path("losing.yaml").write_text(LOSING)
    query = "scenario=losing.yaml&vary=acks=1,all"
    report = job("sweep", query)[-2]
    assert [row["verdict"] for row in report["comparison"]["rows"]] == ["1 failed", "1 passed"]
    assert all("what-if=true" in row["runs"][0]["source"]["set"] for row in report["comparison"]["rows"])
    assert form_after(query)["command"] == "fencepost run losing.yaml --set what-if=true --vary acks=1,all"


@pytest.mark.parametrize(
    ("options", "command"),
    [("seeds=2", "--seeds 2"), ("vary=linger.ms=1,2", "--set what-if=false --sweep")],
)
def test_other_seeds_and_a_stated_sweep_keep_the_expected_failure(options: str, command: str) -> None:
    Path("losing.yaml").write_text(f"{LOSING}sweep: {{vary: {{linger.ms: [1, 2]}}, seeds: 1}}\n")
    query = f"scenario=losing.yaml&{options}"
    assert form_after(query)["command"] == f"fencepost run losing.yaml {command}"
    comparison = job("sweep", query)[-2]["comparison"]
    assert comparison["closing"].startswith("PASS")
    changes = comparison["rows"][0]["runs"][0]["source"]["set"]
    assert unexpected(Source(scenario="losing.yaml", changes=tuple(changes)).query) == []


def test_real_clients_and_clusters_are_out_of_reach() -> None:
    unmodeled = "scenario=demo&set=library=librdkafka&set=socket.max.fails=3"
    assert "lacks socket.max.fails" in job("run", unmodeled)[-1]["error"]["cause"]
    assert "not for sim" in job("sweep", "scenario=demo&vary=only=[local],[kafka]")[-1]["error"]["cause"]
    assert "needs a scenario" in job("sweep", "cluster=none&seeds=2")[-1]["error"]["cause"]


def test_python_tag_is_rejected() -> None:
    tag = "!!python/object/apply:os.mkdir [ran]"
    for source in (Source(text=f"{OWN}description: {tag}"), Source(text=OWN, vary=(f"description=a,{tag}",))):
        assert "not YAML" in form_after(source.query)["problems"][0]["text"]
    assert not Path("ran").exists()


def test_control_character_for_the_command_is_rejected() -> None:
    form = form_after(Source(scenario="demo", changes=("description=a\r b",)).query)
    assert "invisible" in form["problems"][0]["text"] and not form["command"]


def test_link_shows_no_other_file() -> None:
    Path("secrets.yaml").write_text("password: hunter2")
    (message,) = job("experiment", "scenario=secrets.yaml")
    assert message["error"]["cause"] == "secrets.yaml is not a scenario."


def test_exercise_is_shown_without_its_solution() -> None:
    assert "solution:" in known_scenario("each-order-once").path.read_text()
    assert "solution:" not in json.dumps(form_after("scenario=each-order-once"))


def test_home_lists_scenario_files_even_with_mistakes() -> None:
    for name, text in {"own.yaml": OWN, "broken.yml": f"{OWN}[", "compose.yaml": "services: {}"}.items():
        Path(name).write_text(text)
    Path("binary.yaml").write_bytes(b"\xff\x00\xfe")
    assert library("none")["files"] == ["own.yaml", "broken.yml"]
