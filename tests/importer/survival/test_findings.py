"""The runs of an imported cluster are reported by finding, for every real topic."""

import json
import re

import pytest
import yaml
from playwright.sync_api import expect, sync_playwright
from tests.importer.survival.generated_clusters import document_of, results_of, with_cases_as_variants
from tests.scenario.run.command_runs import fencepost
from tests.ui.exported_site import CHROMIUM

from fencepost.analysis.report.player import saved_messages
from fencepost.analysis.verdicts import FAIL, PASS
from fencepost.api import calls
from fencepost.importer.inventory import ImportedClient, ImportedNode, Inventory
from fencepost.importer.survival.exports import reassignment_json
from fencepost.importer.survival.summary import summarize
from fencepost.scenario import ScenarioError, make_plan, run_in_simulation
from fencepost.ui.jobs.run_jobs import play
from fencepost.ui.runs.saved_results import saved_comparison, saved_summary
from fencepost.ui.runs.sources import Source

TOPICS = {
    "fine.a": (2, ["134", "324"]),
    "fine.b": (2, ["134"]),
    "tmp.a": (1, ["1", "3"]),
    "tmp.b": (1, ["1"]),
    "strict": (3, ["234"]),
    "payments": (2, ["134", "134", "123"]),
    "__consumer_offsets": (1, ["4", "2"]),
}


def cluster(topics=TOPICS, controllers=(), **configs):
    inventory = Inventory()
    config = {"broker.session.timeout.ms": "3000", **configs}
    for number, rack in enumerate("aabc", 1):
        inventory.nodes[number] = ImportedNode(True, number in controllers, rack, config, True)
    for name, (min_isr, partitions) in topics.items():
        inventory.topic(name).config = {"min.insync.replicas": str(min_isr)}
        for index, ids in enumerate(partitions):
            inventory.add_partition(name, index, [*map(int, ids)], [*map(int, ids)])
    return inventory


def text_of(results):
    return " ".join(summarize(results, results.findings()).text().split())


@pytest.mark.thorough
def test_topic_that_is_not_simulated_is_named_with_its_own_broker():
    document = document_of(cluster())
    assert "tmp.b" not in document["cluster"]["topics"]
    text = text_of(results_of(document, ["broker-crash-b1"]))
    assert text.startswith("2 of 6 topics do not survive the loss of b1.")
    assert "they have 1 replica tmp.a (b1), tmp.b (b1)" in text
    assert "8 other failures did not run" in text


@pytest.mark.thorough
def test_topic_is_unknown_once_the_one_that_stood_for_it_is_changed():
    results = results_of(document_of(cluster()), ["broker-crash-b1"], ("cluster/topics/tmp.a/config/flush.ms=1",))
    assert results.columns[0].topics["tmp.b"].effect == "unknown"
    assert "1 topic is unknown" in text_of(results)
    assert "No acknowledged record" not in text_of(results)


@pytest.mark.thorough
def test_loss_of_a_broker_is_unknown_if_the_run_ends_before_the_failover():
    document = with_cases_as_variants(document_of(cluster({"t": (2, ["134"])})))
    document["variants"]["broker-crash-b1"]["patch"] = {
        "duration": "5s",
        "steps": [{"id": "fault", "at": "3s", "kill": "b1", "for": "8s"}],
    }
    assert "1 topic is unknown" in text_of(results_of(document, ["broker-crash-b1"]))


@pytest.mark.thorough
def test_lost_quorum_is_the_cause_for_a_well_placed_topic():
    results = results_of(document_of(cluster({"t": (2, ["134"])}, controllers=(1, 2, 3))), ["zone-crash-a"])
    assert [(each.effect, each.cause.code, each.fixes) for each in results.findings() if "t" in each.topics] == [
        ("unreadable", "no-controller", {})
    ]
    assert "Some consumer groups, some transactions and leader elections stop with" in text_of(results)


@pytest.mark.thorough
def test_only_dedicated_controller_is_a_finding_although_no_topic_stops():
    inventory = cluster({"t": (2, ["134"])})
    inventory.node(9).is_controller = True
    results = results_of(document_of(inventory), ["controller-crash-c1"])
    assert (results.without_quorum, results.findings()) == (["c1"], [])
    assert text_of(results).startswith("Leader elections stop with the loss of one controller.")


@pytest.mark.thorough
def test_all_clear_comes_with_its_assumptions_and_the_settings_that_allow_a_loss():
    inventory = cluster({"t": (2, ["134"]), "u": (1, ["134"])}, **{"vendor.placement": "x"})
    inventory.topic("t").config["unclean.leader.election.enable"] = "true"
    results = results_of(document_of(inventory), ["broker-crash-b1"])
    assert results.loss_settings() == {
        "unclean.leader.election.enable=true": ["t"],
        "min.insync.replicas=1": ["__consumer_offsets", "u"],
    }
    text = text_of(results)
    assert "That assumes 3 replicas and a minimum of 1 in sync for __consumer_offsets." in text
    assert text.startswith("2 of 2 topics survive the loss of b1, with assumed values. Some of the input was not")
    assert "--max-write-wait" in text
    for expected in ("unclean.leader.election.enable=true lets", "Assumed 3 dedicated controllers", "vendor.placement"):
        assert expected in text


@pytest.mark.thorough
def test_summary_names_failures_instead_of_variants():
    document = document_of(cluster({"t": (1, ["1"])}))
    text = text_of(results_of(document, ["broker-crash-b1", *document["imported"]["fixes"]]))
    assert "With the fixes, all simulated topics survive the loss of b1." in text
    assert "broker-crash" not in text


@pytest.mark.thorough
def test_assumed_placement_gets_no_plan():
    inventory = cluster({"t": (1, ["1"])})
    inventory.topic("t").is_placement_assumed = True
    results = results_of(document_of(inventory), ["broker-crash-b1"])
    assert "t* (b1)" in text_of(results)
    assert reassignment_json(results, results.findings()) is None


@pytest.mark.thorough
def test_broker_with_an_assumed_id_is_in_no_plan():
    inventory = Inventory(unnumbered=[ImportedNode(is_broker=True) for _ in range(3)])
    inventory.add_partition("t", 0, [1001], [1001])
    results = results_of(document_of(inventory), ["broker-crash-b1001"])
    assert "lacks the ID of a broker" in text_of(results)
    assert reassignment_json(results, results.findings()) is None


@pytest.mark.thorough
def test_replica_outside_the_real_isr_does_not_count():
    inventory = cluster(dict.fromkeys(("fine", "shrunk", "alone", "lagging"), (2, ["134"])))
    for name, isr in {"shrunk": [1, 3], "alone": [1], "lagging": [3, 4]}.items():
        inventory.add_partition(name, 0, [1, 3, 4], isr)
    results = results_of(document_of(inventory), ["broker-crash-b1"])
    assert [(each.effect, each.cause.code, each.topics) for each in results.findings()] == [
        ("unreadable", "out-of-sync", {"alone": {"b1": [0]}}),
        ("unwritable", "out-of-sync", {"shrunk": {"b1": [0]}}),
    ]
    assert "even at the import: alone." in text_of(results)


@pytest.mark.thorough
@pytest.mark.parametrize("full", [False, True])
def test_partition_with_fewer_replicas_than_the_rest_of_its_topic_is_found(full):
    results = results_of(document_of(cluster({"t": (2, ["134", "13", "314"])}), full=full), ["broker-crash-b1"])
    assert text_of(results).startswith("1 of 1 topic does not")
    assert not results.columns[0].topics["t"].is_unknown
    plan = reassignment_json(results, results.findings())
    assert plan["partitions"] == [{"topic": "t", "partition": 1, "replicas": [1, 3, 4]}]


@pytest.mark.thorough
def test_fix_names_the_failure_that_it_does_not_fix():
    results = results_of(document_of(cluster({"t": (1, ["1"])}, controllers=(1, 2, 3))), ["zone-crash-a"])
    assert "That is not enough for the loss of rack a." in text_of(results)


@pytest.mark.thorough
def test_internal_topic_without_a_placement_is_checked_by_its_configs():
    configs = {"offsets.topic.replication.factor": "2", "min.insync.replicas": "2"}
    results = results_of(document_of(cluster({"t": (2, ["134"])}, **configs)), ["broker-crash-b2"])
    assert [(each.effect, each.cause.code, list(each.topics)) for each in results.findings()] == [
        ("unwritable", "no-spare-replica", ["__consumer_offsets"])
    ]
    assert text_of(results).startswith("Some consumer groups stop with the loss of b2.")


@pytest.mark.extended
def test_group_has_formed_before_the_power_loss_and_recovers():
    inventory = cluster({"t": (2, ["134"])})
    inventory.consumers.append(ImportedClient("java", {"group.id": "g"}))
    assert run_in_simulation(make_plan(document_of(inventory), "power-loss"), 1, "").result.verdict == "as-expected"


@pytest.mark.thorough
def test_lost_disk_takes_down_only_its_own_replicas():
    document = document_of(cluster({"t": (1, ["1", "1"])}, **{"log.dirs": "/a,/b"}), full=True)
    (finding,) = results_of(document, ["disk-loss-b1-2"]).findings()
    assert (finding.effect, len(finding.topics["t"]["a disk of b1"])) == ("unreadable", 1)


@pytest.mark.thorough
def test_lost_disk_lasts_until_leaders_stop_waiting_for_its_followers():
    document = document_of(cluster({"t": (2, ["123", "213"])}, **{"log.dirs": "/a,/b"}), full=True)
    impact = results_of(document, ["disk-loss-b1-2"]).columns[0].topics["t"]
    assert impact.effect == "recovers"
    assert impact.unwritable_s > 25


@pytest.mark.thorough
@pytest.mark.parametrize(("row", "cause"), [("t 1,9", "unknown broker b9"), ("t one", "row 1")])
def test_damaged_list_of_real_topics_is_rejected(row, cause):
    document = document_of(cluster())
    document["imported"]["topics"][0]["placement"] = row
    with pytest.raises(ScenarioError, match=cause):
        results_of(document)


@pytest.mark.thorough
def test_run_passes_only_if_the_file_accepts_each_outage(tmp_path):
    document = document_of(cluster())

    def run(*accepted):
        document["imported"]["accepted-outages"] = list(accepted)
        (tmp_path / "cluster.yaml").write_text(yaml.safe_dump(document, sort_keys=False))
        options = ("--variant", "broker-crash-b1", "--no-report")
        return fencepost("run", tmp_path / "cluster.yaml", *options)

    assert "FAIL: tmp.b did not survive" in run("tmp.a").stdout
    assert run("tmp.a", "tmp.b").returncode == 0
    document["imported"]["accepted-outages"] = ["tmp.c"]
    with pytest.raises(ScenarioError, match="unknown topic"):
        results_of(document)


@pytest.fixture(scope="module")
def file(tmp_path_factory):
    path = tmp_path_factory.mktemp("findings") / "cluster.yaml"
    path.write_text(yaml.safe_dump(document_of(cluster()), sort_keys=False))
    return path


@pytest.fixture(scope="module")
def saved(file):
    """A browser reads these runs, so all their tests are live, or two stages of CI would simulate them."""
    folder = file.parent
    run = fencepost("run", file, "--seeds", "1", "--report", folder)
    assert run.returncode == 1, run.stderr
    return folder, run.stdout


@pytest.mark.live
@pytest.mark.thorough
def test_summary_names_the_weak_topics_worst_first_and_the_plan_fixes_them(saved):
    folder, out = saved
    text = " ".join(out.split())
    expected = [
        "3 of 6 topics do not survive the loss of one broker.",
        "1 more does not",
        "__consumer_offsets (b2, b4)",
        "tmp.a (b1, b3), tmp.b (b1)",
        "strict (b2, b3, b4) Fix: set min.insync.replicas=2.",
        "payments (rack a: partition 2)",
        "For the other 2 topics, the longest measured interruption of writes was",
        "With the fixes, all simulated topics survive",
        "did not survive. To accept an outage",
    ]
    assert sorted(expected, key=text.index) == expected
    assert "fine." not in text
    plan = json.loads((folder / "reassignment.json").read_text())["partitions"]
    assert {"topic": "payments", "partition": 2, "replicas": [1, 3, 4]} in plan
    assert {each["topic"] for each in plan} == {"__consumer_offsets", "payments", "tmp.a", "tmp.b"}
    assert json.loads((folder / "findings.json").read_text())["topics"].keys() == {*TOPICS, "__transaction_state"}


@pytest.mark.thorough
def test_json_of_one_failure_has_every_real_topic(file):
    result = json.loads(fencepost("run", file, "--variant", "broker-crash-b1", "--json").stdout)
    assert result["verdict"] == FAIL.run
    down = {each["topic"]: each["unreadable_until_healed"] for each in result["topics"]}
    assert down == {name: name.startswith("tmp") for name in TOPICS if name != "__consumer_offsets"}
    counts = {row["topic"]: (row["acked"], row["lost"]) for row in result["topics"]}
    assert (counts["tmp.b"], counts["tmp.a"][1]) == ((None, None), 0)


@pytest.mark.live
@pytest.mark.thorough
def test_saved_files_fail_as_the_command_does(saved):
    folder, out = saved
    assert out.splitlines()[-1].startswith("FAIL: ")
    assert re.search(r"^FAIL: .*</pre>", (folder / "report.html").read_text(), re.MULTILINE)
    assert saved_comparison(folder)["closing"].startswith("FAIL: ")
    assert "tmp.a, tmp.b did not survive" in (folder / "junit.xml").read_text()


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.parametrize(("variant", "verdict"), [("broker-crash-b1", FAIL), ("fixed-zone-crash-a", PASS)])
def test_saved_run_of_one_failure_has_its_own_verdict(saved, variant, verdict):
    folder = saved[0] / variant
    assert json.loads((folder / "result.json").read_text())["verdict"] == verdict.run
    played = map(json.loads, saved_messages(folder / "played.jsonl.gz"))
    for summary in (saved_summary(folder), next(message["summary"] for message in played if "summary" in message)):
        assert summary["short_closing"].startswith(verdict.word)
        assert summary["compared"]["verdict"] == verdict.run


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.parametrize(("accepted", "verdict"), [("[tmp.a]", FAIL), ("[tmp.a, tmp.b]", PASS)])
def test_changed_copy_of_a_saved_run_must_survive_too(saved, accepted, verdict):
    changes = (f"imported/accepted-outages={accepted}",)
    source = Source(run=str(saved[0] / "broker-crash-b1"), changes=changes)
    assert play({"query": source.query}, lambda _: None)["verdict"] == verdict.run


@pytest.mark.thorough
def test_sweep_of_a_failure_that_topics_do_not_survive_fails(file):
    options = ("--variant", "broker-crash-b1", "--seeds", "2", "--jobs", "1", "--no-report")
    sweep = fencepost("run", file, *options)
    assert sweep.returncode == FAIL.exit_code
    assert "survival" in sweep.stdout


@pytest.mark.thorough
@pytest.mark.extended_except("broker-crash-b1")
@pytest.mark.parametrize(("variant", "verdict"), [("broker-crash-b1", FAIL), ("fixed-zone-crash-a", PASS)])
def test_python_gets_the_verdict_of_the_command(file, variant, verdict):
    assert calls.run(file, variant=variant).verdict == verdict.run
    assert calls.sweep(file, variant=variant, seeds=1, jobs=1).verdict == verdict.run


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed (apt-get install chromium)")
def test_matrix_is_filtered_by_topic_failure_and_effect(saved):
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"]).new_page()
        page.goto((saved[0] / "report.html").as_uri())
        assert page.locator("main h1").first.inner_text().startswith("3 of 6 topics do not survive")
        assert page.locator(".verdict").first.inner_text().startswith("FAIL: ")
        assert page.locator("#results tbody tr").count() == len(list(saved[0].glob("*/result.json")))
        names = page.locator("#matrix tbody th")
        assert sorted(names.all_text_contents()) == sorted([*TOPICS, "__transaction_state"])
        page.select_option("#matrix [name=failure]", label="b3")
        page.select_option("#matrix [name=effect]", label="stays down")
        expect(names).to_have_text(["tmp.a", "strict"])
        page.fill("#matrix [name=topic]", "TMP")
        expect(page.locator("#matrix td")).to_have_text(["RW"])


@pytest.mark.thorough
@pytest.mark.parametrize(("duration", "effect"), [("6s", "unknown"), ("30s", "recovers")])
def test_restart_that_the_end_of_the_run_cuts_short_is_no_recovery(duration, effect):
    document = with_cases_as_variants(document_of(cluster({"t": (1, ["1"])})))
    steps = [{"id": "fault", "at": "3s", "stop": "b1", "for": "10s"}]
    document["variants"]["broker-restart"]["patch"] = {"duration": duration, "steps": steps}
    assert results_of(document, ["broker-restart"]).columns[0].topics["t"].effect == effect
