"""`cluster: {from: FILE}`, and the copies of a topic's files in a saved run."""

import json
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.cli.in_process import run_in_process

import fencepost
from fencepost.scenario import ScenarioError, make_plan
from fencepost.scenario.explore import search
from fencepost.scenario.explore.trial import Failure
from fencepost.scenario.language.project_file import read_scenario
from fencepost.ui.runs.plans import planned
from fencepost.ui.runs.sources import Source

PROJECT = """\
lab: v2
name: dev
cluster:
  controllers: 1
  profile: steady
  config: {log.retention.hours: 5}
  topics:
    orders: {partitions: 2, records: data/orders.jsonl, config: {retention.ms: -1, segment.ms: 60000}}
    refunds: {partitions: 4}
"""


@pytest.fixture
def project(tmp_path):
    folder = tmp_path / "project"
    (folder / "data").mkdir(parents=True)
    (folder / "faults").mkdir()
    (folder / "dev.yaml").write_text(PROJECT)
    (folder / "data" / "orders.jsonl").write_text('{"key": "a", "value": {"id": 1}}\n')
    return folder


def scenario(project, cluster=None, **rest):
    path = project / "faults" / "crash.yaml"
    cluster = {"from": "../dev.yaml", **(cluster or {})}
    path.write_text(json.dumps({"lab": "v2", "name": "crash", "duration": "1s", "cluster": cluster, **rest}))
    return path


def test_own_keys_are_merged_over_those_of_the_file(project):
    topics = {"orders": {"config": {"segment.ms": None}}, "refunds": None, "own": {"records": "own.jsonl"}}
    cluster = make_plan(read_scenario(scenario(project, {"profile": "fast", "topics": topics}))).scenario.cluster
    assert (cluster.profile, cluster.controllers, cluster.config) == ("fast", 1, {"log.retention.hours": "5"})
    assert {name: topic.config for name, topic in cluster.topics.items()} == {
        "orders": {"retention.ms": "-1"},
        "own": {},
    }
    paths = [Path(topic.records).resolve() for topic in cluster.topics.values()]
    assert paths == [project / "data" / "orders.jsonl", project / "faults" / "own.jsonl"]


def test_variant_and_override_change_the_topics_of_the_file(project):
    variants = {"one": {"patch": {"cluster": {"topics": {"refunds": None}}}}}
    plan = make_plan(read_scenario(scenario(project, variants=variants)), "one", ("orders/partitions=7",))
    assert [(topic.name, topic.partitions) for topic in plan.cluster.topics] == [("orders", 7)]


def test_variant_replaces_the_file_and_keeps_the_keys_of_the_scenario(project):
    (project / "other.yaml").write_text("{lab: v2, name: other, cluster: {topics: {orders: {partitions: 9}}}}")
    variants = {"other": {"patch": {"cluster": {"from": "../other.yaml", "brokers": 5}}}}
    plan = make_plan(read_scenario(scenario(project, {"profile": "fast"}, variants=variants)), "other")
    assert plan.document["cluster"] == {"profile": "fast", "brokers": 5, "topics": {"orders": {"partitions": 9}}}


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (PROJECT.replace("partitions: 4", "partitons: 4"), r"cluster/from: .*dev.yaml:9: .*partitons"),
        ("{lab: v2, name: dev, cluster: {from: dev.yaml}}", "dev.yaml includes itself"),
        ("{lab: v2, name: dev, cluster: {from: missing.yaml}}", "missing.yaml cannot be read"),
        ("{lab: v2, name: dev, cluster: {from: [a, b]}}", "name one file"),
        ("{lab: v2, name: dev}", "dev.yaml has no `cluster`"),
    ],
)
def test_problem_of_the_project_file_names_that_file(project, text, problem):
    (project / "dev.yaml").write_text(text)
    with pytest.raises(ScenarioError, match=problem):
        read_scenario(scenario(project))


def test_web_ui_override_and_lesson_read_no_project_file(project):
    path, refusal = scenario(project, {"from": str(project / "dev.yaml")}), "cluster/from: a project file is read only"
    for source in (Source(text=path.read_text()), Source(scenario=str(path))):
        with pytest.raises(ScenarioError, match=refusal):
            planned(source)
    with pytest.raises(ScenarioError, match=refusal):
        make_plan(read_scenario(path), None, ("cluster/from=dev.yaml",))
    with pytest.raises(ScenarioError, match=refusal):
        make_plan(read_scenario(scenario(project, lesson={"teaches": "x"})))


@pytest.mark.thorough
@pytest.mark.extended
def test_python_reads_the_project_file_of_a_mapping_from_the_current_directory(project, monkeypatch):
    monkeypatch.chdir(project)
    run = fencepost.run({"lab": "v2", "name": "x", "duration": "1s", "cluster": {"from": "dev.yaml"}})
    assert [record["key"] for record in run] == ["a"]


@pytest.mark.thorough
def test_moved_run_replays_without_the_project(project, tmp_path):
    schemas = project / "proto" / "shop"
    schemas.mkdir(parents=True)
    (schemas / "item.proto").write_text('syntax = "proto3"; package shop; message Item {string name = 1;}')
    order = 'syntax = "proto3"; package shop; import "shop/item.proto"; message Order {int32 id = 1; Item item = 2;}'
    (schemas / "order.proto").write_text(order)
    shutil.move(project / "data" / "orders.jsonl", schemas)
    files = "value-schema: proto/shop/order.proto, records: proto/shop/"
    (project / "dev.yaml").write_text(PROJECT.replace("records: data/", files))
    assert run_in_process("run", str(scenario(project)), "--report", str(tmp_path / "run")).returncode == 0
    shutil.rmtree(project)
    assert run_in_process("replay", str((tmp_path / "run").rename(tmp_path / "moved"))).returncode == 0


@pytest.mark.thorough
@pytest.mark.extended
def test_moved_failure_of_explore_runs_without_the_project(project, tmp_path, monkeypatch):
    monkeypatch.chdir(project)
    trial = SimpleNamespace(seed=1, failure=Failure(("no-lost-acks",)), trace_hash="")
    monkeypatch.setattr(search, "try_document", lambda *_: trial)
    pool = SimpleNamespace(jobs=1, first_alike=lambda *_: None)
    exploration = search.Exploration(read_scenario(scenario(project, duration="20s")), pool, str)
    found = exploration.shrink(trial, trial.failure).path
    moved = found.parent.rename(tmp_path / "moved") / found.name
    monkeypatch.chdir(tmp_path)
    shutil.rmtree(project)
    assert [record["key"] for record in fencepost.run(moved)] == ["a"]
