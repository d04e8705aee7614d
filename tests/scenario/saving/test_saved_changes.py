"""A saved scenario repeats every change of topics and offsets that was observed."""

import random
from dataclasses import replace

import pytest

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.lab.experiment.observer import ExperimentObserver
from fencepost.lab.experiment.recording import (
    ClusterLayout,
    ExperimentRecording,
    ObservedOperation,
    ObservedReader,
    ObservedWriter,
    TopicLayout,
)
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.saving.cluster import users_topics
from fencepost.scenario.saving.document import saved_experiment

pytestmark = pytest.mark.thorough

SECOND = 1_000_000
STATUS = {"nodes": [{"name": "c1", "roles": ["controller"]}, {"name": "b1", "roles": ["broker"]}], "profile": "fast"}
LAYOUT = ClusterLayout(100, {"orders": TopicLayout({}, [["b1"]], ["b1"], 20)}, {}, "c1")
CONFIGS = {"retention.ms": (100_000, 200_000), "max.message.bytes": (50_000, 60_000)}


def run(document):
    return run_in_simulation(make_plan(document), 1, "", is_hashing=False)


def history(at_s, verb, arguments):
    step = {"verb": verb, "step": {verb: arguments}, "targets": [], "options": {}}
    return [{"id": "f1", "since_ms": 1000 * at_s, "ended_ms": 1000 * at_s, **step}]


def random_operations(rng):
    sizes = {"a": 1, "b": 0, "c": 0}
    for _ in range(12):
        topic, name = rng.choice(list(sizes)), rng.choice(list(CONFIGS))
        value, draw = rng.choice(CONFIGS[name]), rng.random()
        if not sizes[topic]:
            sizes[topic] = rng.randint(1, 3)
            configs = {"config": {name: value}} if draw < 0.5 else {}
            yield {"create-topic": {"topic": topic, "partitions": sizes[topic], "replication-factor": 1, **configs}}
        elif draw < 0.5:
            yield {"config": {"topic": topic, "set": {name: value if draw < 0.35 else None}}}
        elif draw < 0.75:
            sizes[topic] += 1
            yield {"add-partitions": {"topic": topic, "total": sizes[topic]}}
        else:
            sizes[topic] = 0
            yield {"delete-topic": {"topic": topic}}


def observe(trace, step_s=0, lag_s=0):
    """Return the recording, with a layout before the step and one at the end."""
    model, recording = TraceModel(ClusterState(), keeps_details=False, follows_reads=False), ExperimentRecording()
    observer = ExperimentObserver(model, [], recording, 0, 0)
    for traced in trace:
        if not recording.layouts and traced.time_us > (step_s - lag_s) * SECOND:
            recording.layouts.append(observer.layout(step_s))
        if traced.node in ("b1", "c1"):
            model.apply(traced)
        recording.now_s = traced.time_us / SECOND
    recording.layouts.append(observer.layout(recording.now_s))
    return recording


def shapes(layout):
    return {name: (len(topic.replicas), topic.configs) for name, topic in users_topics(layout).items()}


@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.extended) for seed in range(2, 20))])
def test_scenario_ends_with_the_clusters_topics_partitions_and_configs(seed):
    rng = random.Random(seed)
    steps = [{"id": f"s{i}", "at": f"{300 * (i + 1)}ms", **step} for i, step in enumerate(random_operations(rng))]
    cluster = {"brokers": 1, "controllers": 1, "profile": "fast", "topics": {"a": {}, "kept": {}}}
    trace = run({"lab": "v2", "name": "done", "duration": "5s", "cluster": cluster, "steps": steps}).trace
    changes_s = [change.at_s for change in observe(trace).changes if change.topic != "kept"]
    step_s = rng.choice(changes_s[1:]) + 0.15
    recording = observe(trace, step_s, lag_s=min(rng.choice([0, 0.25, 1]), step_s - changes_s[0] - 0.05))

    saved = saved_experiment("saved", STATUS, history(step_s, "delete-records", {"partition": "kept-0"}), recording)
    repeated = run(saved.document)
    assert shapes(observe(repeated.trace).layouts[-1]) == shapes(recording.layouts[-1])
    assert not any(line.startswith("The step") and "f1" not in line for line in saved.omissions)


@pytest.mark.parametrize(("last_change_s", "verbs"), [(0, ["config", "kill"]), (99, ["kill"])])
def test_config_change_is_a_step_only_if_the_first_layout_lacks_it(last_change_s, verbs):
    layout = replace(LAYOUT, last_change_s=last_change_s)
    recording = ExperimentRecording(120, [layout], [(99, "orders", {"min.insync.replicas": "3"})])
    saved = saved_experiment("saved", STATUS, history(100, "kill", "b1"), recording)
    assert [step.verb for step in make_plan(saved.document).steps] == verbs


def replicas_of(*brokers):
    return {"topics": {"orders": TopicLayout({}, [[broker] for broker in brokers], list(brokers), 0)}}


MOVE = ("reassign", {"partition": "orders-0", "to": ["b2"]})
KILL = ("kill", "b1")
DOWNGRADE = ("feature", {"downgrade": "transaction.version", "to": 1})


@pytest.mark.parametrize("is_undone", [False, True])
@pytest.mark.parametrize(
    ("step", "change", "omitted"),
    [
        (MOVE, replicas_of("b2", "b1"), []),
        (MOVE, replicas_of("b2", "b2"), ["orders."]),
        (KILL, {"configs": {"min.insync.replicas": "3"}}, ["min.insync.replicas."]),
        (DOWNGRADE, {"features": {"transaction.version": 1}}, []),
        (KILL, {"features": {"transaction.version": 1}}, ["transaction.version."]),
    ],
)
def test_change_between_layouts_is_left_out_unless_a_step_repeats_it(step, change, omitted, is_undone):
    status = {**STATUS, "nodes": [*STATUS["nodes"], {"name": "b2", "roles": ["broker"]}]}
    first = replace(LAYOUT, features={"transaction.version": 2}, **replicas_of("b1", "b1"))
    changed = replace(first, at_s=110, **change)
    layouts = [first, changed, replace(first if is_undone else changed, at_s=120)]
    saved = saved_experiment("saved", status, history(100, *step), ExperimentRecording(120, layouts))
    assert [planned.verb for planned in make_plan(saved.document).steps] == [step[0]]
    assert [line.split()[-1] for line in saved.omissions if "other tools" in line] == omitted


def test_new_topic_starts_as_it_was_created():
    grown = TopicLayout({"retention.ms": "5"}, [["b1"]] * 2, ["b1"] * 2, 0)
    operations = [
        ObservedOperation(101, "new", "create-topic", {"topic": "new", "partitions": 1}),
        ObservedOperation(102, "new", "add-partitions", {"topic": "new", "total": 2}),
    ]
    layouts = [LAYOUT, replace(LAYOUT, at_s=120, topics={**LAYOUT.topics, "new": grown})]
    recording = ExperimentRecording(120, layouts, [(103, "new", grown.configs)], operations)
    document = saved_experiment("saved", STATUS, history(100, "kill", "b1"), recording).document
    assert document["cluster"]["topics"]["new"] == {"replicas": [["b1"]]}
    assert [step.verb for step in make_plan(document).steps] == ["kill", "add-partitions", "config"]


def test_group_that_was_stopped_for_a_reset_reads_before_and_after_it():
    reset = {"group": "billing", "topic": "orders", "to": "earliest"}
    rows = [{"name": "billing", "topic": "orders", "group": "billing"}]
    recording = ExperimentRecording(
        115,
        [LAYOUT],
        operations=[ObservedOperation(100, "orders", "reset-offsets", reset)],
        samples=[(10, rows), (50, []), (60, rows), (90, []), (103, rows)],
        readers=[ObservedReader("idle", "orders", "other", "classic", 10, 90)],
    )
    document = saved_experiment("saved", STATUS, history(100, "reset-offsets", reset), recording).document
    consumers = [client for client in document["clients"].values() if "consume" in client]
    assert [client.get("starts") for client in consumers] == [None, "13s"]
    (group,) = run(document).result.groups
    assert group.repeated >= 20


@pytest.mark.parametrize("last_write_s", [None, 80, 100], ids=["unseen", "stopped", "writing"])
def test_producer_stops_with_its_topic(last_write_s):
    deletion = ObservedOperation(100, "orders", "delete-topic", {"topic": "orders"})
    recording = ExperimentRecording(102, [LAYOUT], operations=[deletion])
    if last_write_s:
        sent = {second: (second, 5) for second in range(70, last_write_s)}
        recording.writers = [ObservedWriter("app", "orders", -1, True, 70, last_write_s, was_connected=True, sent=sent)]
    done = run(saved_experiment("saved", STATUS, history(100, "delete-topic", deletion.arguments), recording).document)
    assert users_topics(observe(done.trace).layouts[-1]) == {}
    assert done.trace[-1].time_us < 60 * SECOND
