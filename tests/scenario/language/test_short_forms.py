"""What a new user writes first: no IDs, `slow` without an arrow, `FALSE`, and a consumer of several topics."""

from collections import Counter

import pytest

from fencepost.base.trace.events import RecordConsumed
from fencepost.base.trace.shares import ShareRecordProcessed
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in
from fencepost.scenario.language.keys.scenario import json_schema
from fencepost.scenario.language.validation_errors import line_of

SCENARIO = """\
lab: v2
name: first
duration: 8s
cluster:
  controllers: 1
  profile: fast
  topics: {orders: {replicas: [[b1]]}, refunds: {replicas: [[b2]]}}
clients:
  shop: {produce: orders, rate: 5/s}
  desk: {produce: refunds, rate: 5/s}
steps:
  - {at: 1s, kill: b1}
  - {at: 2s, kill: b2}
expect:
  - {finally: no-lost-acks}
variants:
  stopped: {patch: {steps: [{at: 1s, stop: b3}]}, verdicts: {check-1: any}}
"""


def planned(*overrides, variant=None):
    return make_plan(read_document(SCENARIO), variant, overrides)


def outcomes(run):
    return [check.outcome for check in run.result.checks if check.id.startswith("check-")]


def test_default_id_survives_the_removal_of_an_earlier_step():
    plan = planned("steps/step-1=null", "step-2/at=3s")
    assert [(step.id, step.at_us) for step in plan.steps] == [("step-2", 3_000_000)]


def test_steps_of_a_variant_get_default_ids():
    plan = planned("step-1/at=4s", variant="stopped")
    assert plan.document["steps"] == [{"id": "step-1", "at": "4s", "stop": "b3"}]
    assert [(check.id, check.expected) for check in plan.checks] == [("check-1", "any")]


def test_default_id_does_not_take_a_stated_one():
    plan = planned("steps=[{at: 1s, kill: b1}, {id: step-1, at: 2s, kill: b2}]")
    assert [step.id for step in plan.steps] == ["step-1b", "step-1"]


@pytest.mark.parametrize("mistake", ["kill: b9", "kil: b2"])
def test_error_in_a_step_without_id_has_its_line(mistake):
    text = SCENARIO.replace("kill: b2", mistake)
    with pytest.raises(ScenarioError) as raised:
        make_plan(read_document(text))
    assert line_of(text, raised.value.problems[0]) == 13


@pytest.mark.thorough
def test_json_schema_requires_no_id():
    models = json_schema()["$defs"]
    assert ["id" in models[name].get("required", ()) for name in ("Step", "Check")] == [False, False]


@pytest.mark.parametrize("word", ["FALSE", "False", "TRUE", "True"])
def test_boolean_may_have_capitals_and_text_keeps_them(word):
    unclean = "unclean.leader.election.enable"
    plan = planned(
        f"clients/shop={{joins-later: {word}, values: [{word}]}}",
        f"cluster/config/{unclean}={word}",
        f"cluster/topics/orders/config/{unclean}={word}",
        f"steps=[{{at: 1s, config: {{topic: orders, set: {{{unclean}: {word}}}}}}}]",
    )
    assert plan.clients["shop"].joins_later is plan.document["clients"]["shop"]["joins-later"] is (word[0] == "T")
    assert plan.clients["shop"].values == plan.document["clients"]["shop"]["values"] == [word]
    assert plan.cluster.properties[unclean] == plan.cluster.topics[0].configs[unclean] == word.lower()
    assert plan.steps[0].action.operation.set_ == {unclean: word.lower()}


@pytest.mark.thorough
@pytest.mark.parametrize("replicas", ["[b2]", "[b1, b2]"])
def test_slow_node_delays_its_clients_and_its_leader(replicas):
    plan = planned(
        f"refunds/replicas=[{replicas}]",
        "profile=kafka",  # with short timeouts, b2 would be fenced
        "steps=[{at: 1s, slow: b2, latency: 200ms}]",
        "expect=[{finally: 'latency(desk, p50) < 200ms'}, {finally: 'latency(shop, p50) < 200ms'}]",
    )
    assert outcomes(run_in("sim", plan, 1, "")) == ["violated", "holds"]


def test_consumer_of_one_topic_has_it_as_a_string():
    reader = planned("clients/reader={consume: orders}").clients["reader"]
    assert reader.consume == reader.topic == reader.reads == "orders"


CONSUMERS = [
    "library: java",
    "library: aiokafka",
    "group: g",
    "group: g, library: aiokafka",
    "group: g, config: {group.protocol: consumer}",
    "share-group: g",
]


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!group: g, )")
@pytest.mark.parametrize("keys", CONSUMERS)
def test_consumer_reads_each_of_its_topics(keys):
    reader = f"clients/reader={{consume: [orders, refunds], {keys}}}"
    producers = [f"clients/{name}={{starts: 12s, count: 5}}" for name in ("shop", "desk")]
    run = run_in("sim", planned(reader, *producers, "steps=[]", "duration=15s"), 1, "")
    events = [traced.event for traced in run.trace if traced.node == "reader"]
    topics = Counter(event.topic for event in events if isinstance(event, RecordConsumed | ShareRecordProcessed))
    assert (run.result.verdict, topics) == ("as-expected", {"orders": 5, "refunds": 5})


@pytest.mark.thorough
@pytest.mark.parametrize(("broker", "outcome"), [("b1", "violated"), ("b2", "violated"), ("b3", "holds")])
def test_delay_of_a_consumer_covers_each_of_its_topics(broker, outcome):
    plan = planned(
        "clients/reader={consume: [orders, refunds]}",
        f"steps=[{{at: 2s, hold: {broker} -> reader, for: 4s, optional: true}}]",
        "expect=[{finally: delay(reader) < 2s}]",
    )
    assert outcomes(run_in("sim", plan, 1, "")) == [outcome]


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("consume: []", "consume needs a topic"),
        ("consume: [orders, orders]", "names a topic twice"),
        ("consume: [orders, refund]", "did you mean refunds"),
        ("consume: [orders, refunds], partition: 0", "partition is for a consumer of one topic"),
        ("consume: [orders, later]", "a step creates later"),
    ],
)
def test_invalid_list_of_topics_is_rejected(keys, message):
    with pytest.raises(ScenarioError, match=message):
        planned(f"clients/reader={{{keys}}}", "steps=[{at: 1s, create-topic: {topic: later}}]")
