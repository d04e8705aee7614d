"""An import runs the standard failures, and its findings are the worst of their runs."""

import json
from pathlib import Path

import pytest
from tests.cli.in_process import run_in_process
from tests.importer.survival.generated_clusters import document_of, results_of

from fencepost.importer.inventory import ImportedClient, ImportedNode, Inventory
from fencepost.importer.survival.summary import summarize
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.planning.planner import standard_failures
from fencepost.scenario.run.survival.findings import SurvivalResults
from fencepost.scenario.run.survival.observation import UNAFFECTED, Impact, Observation, observe

EARLIER = Path(__file__).parents[1] / "samples" / "imported-by-0.14.0.yaml"
RESTARTS = ["broker-restart", "power-loss"]


def cluster(replicas=(1, 2, 3), *, racks=("", "", ""), ephemeral=(), **configs):
    inventory, config = Inventory(), {"broker.session.timeout.ms": "3000", **configs}
    for number, rack in enumerate(racks, 1):
        inventory.nodes[number] = ImportedNode(True, False, rack, config, True)
        inventory.nodes[number].is_ephemeral = number in ephemeral
    inventory.add_partition("t", 0, list(replicas), list(replicas))
    return inventory


def cases_of(document, *overrides):
    return [case.name for case in standard_failures(document, overrides).cases]


def test_every_broker_has_a_case_even_if_it_is_like_another_or_holds_nothing():
    document = document_of(cluster(racks=[""] * 4))
    assert cases_of(document) == [*(f"broker-crash-b{number}" for number in (1, 2, 3, 4)), *RESTARTS]
    assert list(document["imported"]["failures"]) == cases_of(document)


@pytest.mark.thorough
def test_further_moments_and_disks_need_a_check_that_they_could_break():
    inventory = cluster(**{"log.dirs": "/a,/b"})
    inventory.producers.append(ImportedClient("java", {"enable.idempotence": "false"}))
    document = document_of(inventory)
    assert cases_of(document) == list(document["imported"]["failures"])
    document["expect"].append({"id": "once", "finally": "no-duplicates"})
    further = set(cases_of(document)) - set(document["imported"]["failures"])
    assert {name.split("-")[0] for name in further} == {"broker", "disk"}


def test_all_omits_a_loss_of_power_or_of_a_disk_unless_they_are_named():
    design = {key: value for key, value in document_of(cluster()).items() if key != "imported"}
    assert "power-loss" not in cases_of(design | {"failures": "all"})
    assert cases_of(design | {"failures": ["all", "power-loss"]}) == [
        *cases_of(design | {"failures": "all"}),
        "power-loss",
    ]
    with pytest.raises(ScenarioError, match="disk-loss does not apply: the brokers have only one directory"):
        cases_of(design | {"failures": ["all", "disk-loss"]})


@pytest.mark.thorough
def test_power_loss_may_take_records_only_in_an_import():
    document = document_of(cluster())
    design = {key: value for key, value in document.items() if key != "imported"}
    results = [run_in_simulation(make_plan(each, "power-loss"), 1, "").result for each in (document, design)]
    assert [(result.lost > 0, result.verdict) for result in results] == [(True, "as-expected"), (True, "different")]


def test_failure_gets_the_worst_of_its_cases_and_seeds():
    def seen(impact, seed):
        return Observation({"b1": "kill"}, {"t": [impact]}, {}, False, False, frozenset([seed]))

    results = SurvivalResults(make_plan(document_of(cluster(), full=True)))
    down, lost = Impact(stays_unwritable=True), Impact(loses_records=True)
    runs = [("", UNAFFECTED, 1), ("", down, 2), ("-lagging", lost, 1), ("-lagging", UNAFFECTED, 2)]
    results.add_worst((f"broker-crash-b1{suffix}", seen(impact, seed)) for suffix, impact, seed in runs)
    (column,) = results.columns
    assert column.topics["t"].harms == ["loses-records", "unwritable"]
    assert "worst of 2 seeds" in " ".join(summarize(results, results.findings()).remarks)


@pytest.mark.thorough
@pytest.mark.parametrize("case", ["broker-crash-b1", "zone-crash-a", "broker-restart"])
def test_node_with_ephemeral_storage_loses_it(case):
    results = results_of(document_of(cluster([1], racks="aab", ephemeral=[1])), [case])
    assert results.columns[0].hits["b1"] == "wipe"
    assert results.columns[0].hits.get("b2") != "wipe"
    assert ("loses-records", "ephemeral-storage") in {(each.effect, each.cause.code) for each in results.findings()}


@pytest.mark.thorough
def test_outage_that_the_end_of_the_run_cut_short_is_no_recovery():
    plan = make_plan(read_document(EARLIER.read_text()), "lose-b1", ("duration=6s",))
    run = run_in_simulation(plan, 1, "", is_hashing=False)
    observed = (observe(plan, run.result, run.trace, kind) for kind in ("broker", "restart", "power"))
    assert [seen.by_topic["audit"][0].effect for seen in observed] == ["unknown"] * 3


@pytest.mark.thorough
def test_file_of_an_earlier_release_has_its_findings(tmp_path):
    done = run_in_process("run", EARLIER, "--all-variants", "--jobs", 1, "--no-report", directory=tmp_path)
    assert done.returncode == 1
    assert "1 of 1 topic does not survive the loss of one broker" in done.stdout


@pytest.mark.thorough
def test_json_of_each_case_has_its_effect_on_the_topics(tmp_path):
    (tmp_path / "mine.yaml").write_text(json.dumps(document_of(cluster([1], racks=["", ""]))))
    options = "--variant", "broker-crash", "--seeds", 1, "--jobs", 1, "--no-report", "--json"
    runs = map(json.loads, run_in_process("run", "mine.yaml", *options, directory=tmp_path).stdout.splitlines())
    effects = {run["variant"]: run["topics"][0]["effect"] for run in runs}
    assert effects == {"broker-crash-b1": "unreadable", "broker-crash-b2": "unaffected"}
