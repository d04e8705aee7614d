"""Every job gets the scenario that the form shows, and no edit changes a field other than its own."""

from __future__ import annotations

import random
import shlex
from collections import Counter
from pathlib import Path
from typing import Any

import pytest
from tests.cli.in_process import run_in_process
from tests.ui.experiment_jobs import form_after, job, settings, typed
from tests.ui.experiment_samples import TWO_FAULTS
from tests.ui.small_failures import SMALL_FAILURES

from fencepost.analysis.verdicts import FAIL, PASS
from fencepost.scenario import Plan
from fencepost.scenario.tune.problem import Problem
from fencepost.ui.experiment import tune_job
from fencepost.ui.experiment.draft import open_draft
from fencepost.ui.runs.plans import planned
from fencepost.ui.runs.sources import Source, parse_source

pytestmark = pytest.mark.thorough

ZONED = """lab: v2
name: zoned
duration: 2s
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b, capacity: 1GB}]
  controllers: [{id: c1, rack: a}]
  profile: fast
  topics: {orders: {partitions: 1}}
clients:
  shop: {produce: orders, rate: 5/s, acks: all, instances: 2, rack: [a, b], config: {linger.ms: 5}}
expect: [{id: quick, finally: delay(shop) < 250ms}]
"""
IN_ZONES = Source(text=ZONED).query
_FIELDS = {
    "cluster/brokers": (["3", "4", "6"], lambda plan: len(plan.cluster.brokers)),
    "cluster/controllers": (["1", "3"], lambda plan: len(plan.cluster.controllers)),
    "cluster/zones": (["1", "2"], lambda plan: len({broker.rack for broker in plan.cluster.brokers})),
    "cluster/topics/orders/partitions": (["1", "2", "3"], lambda plan: plan.cluster.topics[0].partitions),
    "clients/shop/acks": (["0", "1", "all"], lambda plan: plan.stated_clients["shop"].acks),
    "clients/shop/config/linger.ms": (["5", "9", "70"], lambda plan: plan.stated_clients["shop"].config["linger.ms"]),
}


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def shown(form: dict[str, Any]) -> dict[str, set[str]]:
    return {path: set(settings(form)[path]["values"]) for path in _FIELDS}


def values_in(*plans: Plan) -> dict[str, set[str]]:
    return {path: {str(read(plan)) for plan in plans} for path, (_, read) in _FIELDS.items()}


def plans_of(query: str) -> list[Plan]:
    study = open_draft(parse_source(query)).study()
    return list(map(study.plan_of, study.combinations))


@pytest.mark.extended_except("0")
@pytest.mark.parametrize("seed", range(4))
def test_jobs_get_the_shown_values_after_random_edits(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    rng, form = random.Random(seed), form_after(IN_ZONES)
    for _ in range(8):
        path, expected = rng.choice(list(_FIELDS)), shown(form)
        values = rng.sample(_FIELDS[path][0], 1 if path == "cluster/zones" else rng.randint(1, 2))
        expected[path] = {*values, *settings(form)[path]["values"][1:]}
        form = form_after(form["query"], typed(path, ", ".join(values)))
        assert shown(form) == expected and not form["problems"]

    assert values_in(*plans_of(form["query"])) == shown(form)
    assert values_in(*plans_of(form["link"])) == shown(form)

    def stop(problem: Problem, _report: object) -> None:
        raise StopIteration(problem)

    monkeypatch.setattr(tune_job, "run_search", stop)
    with pytest.raises(StopIteration) as stopped:
        tune_job.find_settings({"query": form["query"]}, print)
    start = values_in(*stopped.value.value.plans)
    assert all(start[path] <= shown(form)[path] for path in _FIELDS)


@pytest.mark.parametrize(
    ("edits", "racks", "client_racks"),
    [
        ([("brokers", "6")], "ababab", "ab"),
        ([("brokers", "6"), ("brokers", "3")], "aba", "ab"),
        ([("brokers", "")], "aba", "ab"),
        ([("brokers", "4"), ("zones", "3")], "abca", "abc"),
        ([("zones", "0")], "", ""),
        ([("zones", "0"), ("brokers", "3"), ("zones", "3")], "abc", ""),
    ],
)
def test_counts_keep_the_nodes_spread(edits: list[tuple[str, str]], racks: str, client_racks: str) -> None:
    (plan,) = plans_of(form_after(IN_ZONES, *(typed(f"cluster/{key}", text) for key, text in edits))["query"])
    assert "".join(broker.rack for broker in plan.cluster.brokers) == racks
    assert "".join(plan.stated_clients["shop"].racks) == client_racks
    assert plan.cluster.brokers[1].disk_bytes == 10**9


@pytest.mark.parametrize("counts", ["2,4", "2..4"])
def test_counts_in_a_link_show_the_zones_that_they_run_in(counts: str) -> None:
    form = form_after(f"{IN_ZONES}&vary=brokers%3D{counts}")
    assert settings(form)["cluster/zones"]["values"] == ["2"]
    assert [{broker.rack for broker in plan.cluster.brokers} for plan in plans_of(form["query"])] == [{"a", "b"}] * 2


@pytest.mark.parametrize(("edits", "racks"), [([], "abab"), ([typed("cluster/zones", "0")], "")])
def test_count_in_a_variant_shows_the_zones_that_it_runs_in(edits: list[Any], racks: str) -> None:
    text = ZONED.replace(", capacity: 1GB", "") + "variants: {four: {patch: {cluster: {brokers: 4}}}}\n"
    form = form_after(Source(text=text, variant="four").query, *edits)
    (plan,) = plans_of(form["query"])
    assert [broker.rack for broker in plan.cluster.brokers] == (list(racks) or [""] * 4)
    assert settings(form)["cluster/zones"]["values"] == [str(len(set(racks)))]


def test_compared_counts_label_their_rows() -> None:
    form = form_after(IN_ZONES, typed("cluster/brokers", "2, 4"))
    assert [each.values for each in open_draft(parse_source(form["query"])).study().combinations] == [("2",), ("4",)]
    assert Counter(broker.rack for broker in plans_of(form["query"])[1].cluster.brokers) == {"a": 2, "b": 2}


@pytest.mark.parametrize(
    ("key", "text"),
    [("brokers", "1"), ("brokers", "0"), ("brokers", "six"), ("brokers", "2..6"), ("zones", "3"), ("zones", "1, 2")],
)
def test_count_that_would_lose_a_zone_is_rejected(key: str, text: str) -> None:
    (message,) = job("experiment", IN_ZONES, edit=typed(f"cluster/{key}", text))
    assert message["error"]["remedy"]


def test_rack_without_a_node_is_named_at_its_field() -> None:
    warnings = [
        settings(form_after(IN_ZONES, typed("clients/shop/rack", racks)))["clients/shop/rack"]["warning"]
        for racks in ("[b, eu-1a]", "[b, a]")
    ]
    assert warnings == ["clients/shop/rack: no node is in eu-1a. The nodes are in a and b.", ""]


def test_search_does_not_pass_on_a_value_that_the_form_hides() -> None:
    form = form_after(IN_ZONES, typed("clients/shop/config/linger.ms", "400, 500"))
    end = job("tune", form["query"], failed=["clients/shop/config/linger.ms=500"])[-1]["end"]
    assert end["answer"]["headline"].startswith("No configuration was found.")
    assert "--set clients/shop/config/linger.ms=500 --vary linger.ms=400,500" in end["command"]


def test_applied_answer_keeps_a_shown_value_of_a_setting_that_it_does_not_change() -> None:
    edits = typed("clients/shop/config/linger.ms", "400, 100"), typed("cluster/topics/orders/partitions", "2, 3")
    form = form_after(IN_ZONES, *edits)
    answer = job("tune", form["query"])[-1]["end"]["answer"]
    applied = shown(form_after(form["query"], {"tuned": [*answer["kept"], *answer["settings"]]}))
    assert (applied["clients/shop/config/linger.ms"], applied["cluster/topics/orders/partitions"]) == ({"100"}, {"2"})


_EXPECTING = TWO_FAULTS.replace("  near:", "    verdicts: {quick: violated}\n  near:")


@pytest.mark.extended_except("values")
@pytest.mark.parametrize(
    "source",
    [
        Source(text=ZONED, changes=("rate=3/s",), vary=("linger.ms=5,400",)),
        Source(text=_EXPECTING, variants=("", "far"), seeds=1),
        Source(text=_EXPECTING, variants=("", "far"), seeds=1, changes=("duration=2s",)),
        Source(text=_EXPECTING, variant="far", changes=("duration=2s",), vary=("linger.ms=0,400",)),
        Source(text=f"{SMALL_FAILURES}variants: {{slow: {{patch: {{duration: 2s}}}}}}", seeds=1, changes=("rate=2/s",)),
    ],
    ids=["values", "variants", "changed-variants", "one-variant", "failures"],
)
def test_command_and_source_of_a_row_give_its_verdict(source: Source) -> None:
    form = form_after(source.query)
    table = [message for message in job("sweep", source.query, asked=True) if "comparison" in message][-1]["comparison"]
    for run in (run for row in table["rows"] for run in row["runs"]):
        exit_code = (FAIL if run["problem"] else PASS).exit_code
        for text in dict.fromkeys([form["download"], form["scenario"]["text"]]):
            Path(form["file"]).write_text(text)
            replayed = run_in_process(*shlex.split(run["replay"])[1:])
            assert replayed.returncode == exit_code, (run, replayed.stdout, replayed.stderr)
        opened = Source(text=source.text, variant=run["source"]["variant"], changes=tuple(run["source"]["set"]))
        assert planned(opened).expects_violation == (run["verdict"] == "failed as expected")
