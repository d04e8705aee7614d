"""A scenario is fully validated before it runs, and each error names the mistake and suggests a correction."""

from __future__ import annotations

from pathlib import Path

import pytest

from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import patch_in_words, patched, read_document, told_patch, with_override
from fencepost.scenario.language.planning.planner import make_all_plans, make_plan, with_failures

SCENARIOS = sorted((Path(__file__).resolve().parents[4] / "scenarios").glob("*.yaml"))

SOUND = """
lab: v1
name: sound
duration: 20s
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 10/s}
steps:
  - {id: crash, at: 5s, kill: leader(orders-0), as: victim}
  - {id: back, after: crash + 2s, start: $victim}
  - {id: apart, after: back, partition: {one: [b1], others: [rest]}, as: side, for: 3s}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: elected, eventually: leader(orders-0) != $victim, within: 12s, of: crash}
  - {id: trapped, sometimes: leader(orders-0) in $side.others, between: [apart, apart.end]}
variants:
  acks-1: {patch: {clients: {p1: {acks: 1}}}, verdicts: {durable: any}}
"""


def validation_error(text: str) -> str:
    with pytest.raises(ScenarioError) as raised:
        make_all_plans(read_document(text))
    return str(raised.value)


def test_valid_scenario_is_accepted() -> None:
    plan, acks_1 = make_all_plans(read_document(SOUND))
    assert [step.id for step in plan.steps] == ["crash", "back", "apart"]
    assert plan.steps[1].after is not None
    assert plan.steps[1].after.plus_us == 2_000_000
    assert plan.clients["p1"].acks == "all"
    assert acks_1.clients["p1"].acks == 1
    assert [check.expected for check in acks_1.checks] == ["any", "holds", "holds"]


@pytest.mark.parametrize("path", SCENARIOS, ids=lambda path: path.stem)
def test_bundled_scenarios_and_their_variants_are_valid(path: Path) -> None:
    document = read_document(path.read_text())
    assert len(make_all_plans(document)) == 1 + len(with_failures(document).get("variants", {}))


@pytest.mark.parametrize(
    ("written", "instead", "expected"),
    [
        ("kill: leader", "kil: leader", "steps/crash: unknown key 'kil'; did you mean kill?"),
        ("duration: 20s", "durration: 20s", "unknown key 'durration'; did you mean duration?"),
        ("duration: 20s", "duration: 20", "write a number and its unit"),
        ("duration: 20s", "duration: 1:30", "'1:30' is not a duration"),
        ("duration: 20s", "duration: 1w", "1h or 7d"),
        ("at: 5s", "at: 5", "steps/crash/at: 5 is not a duration"),
        ("at: 5s,", "", "a step needs a trigger"),
        ("at: 5s", "at: 5s, every: 5", "5 is not a duration"),
        ("at: 5s", "at: 5s, every: {period: 5s, cuont: 2}", "did you mean count?"),
        ("kill: leader(orders-0)", "kill: leader(order-0)", "unknown topic 'order'; did you mean orders?"),
        ("kill: leader(orders-0)", "kill: leeder(orders-0)", "unknown selector leeder(); did you mean leader?"),
        ("kill: leader(orders-0)", "wipe: p1", "p1 is a client"),
        ("kill: leader(orders-0)", "kill: b1, stop: b2", "a step has one action, not kill and stop"),
        ("after: crash + 2s", "after: crush + 2s", "there is no step 'crush'; did you mean crash?"),
        ("after: crash + 2s", "after: crash + 2", "2' is not a duration"),
        ("start: $victim", "start: $victem", "$victem is not set by any step's as:; did you mean victim?"),
        ("in $side.others", "in $side.other", "$side.other is not set by any step's as:; did you mean side.others?"),
        ("of: crash", "of: cresh", "expect/elected: there is no step 'cresh'; did you mean crash?"),
        ("no-lost-acks", "no-lost-ack", "unknown invariant 'no-lost-ack'; did you mean no-lost-acks?"),
        ("finally: no-lost-acks", "sometimes: no-lost-acks", "is an invariant: use always or finally"),
        ("finally: no-lost-acks", "finally: lag(p1) == 0", "clients have exited by the end; use eventually"),
        ("finally: no-lost-acks", "finally: rate(acked(p1)) > 9", "clients have exited by the end; use eventually"),
        ("leader(orders-0) != $victim", "leeder(orders-0) != $victim", "did you mean leader?"),
        ("leader(orders-0) != $victim", "leader(orders-0) ! $victim", "is not understood"),
        ("at: 5s", "when: lost > 0", "is known at the end only"),
        ("start: $victim", "disk-error: b1, files: [ordrs-0/*.log]", "matches no partition; did you mean orders-0"),
        ("start: $victim", "disk-error: b1, files: [orders-0]", "matches no file"),
        ("start: $victim", "produce: {topic: orders, partition: 1}", "steps/back: there is no orders-1"),
        ("start: $victim", "config: {broker: b1, set: {min.isr: 2}}", "steps/back: unknown config 'min.isr'"),
        ("produce: orders", "produce: order", "clients/p1: unknown topic 'order'; did you mean orders?"),
        ("rate: 10/s", "rate: 10", "10 is not a rate"),
        ("rate: 10/s", "acks: 2", "clients/p1/acks"),
        ("clients:\n", "clients:\n  c1: {consume: orders}\n", "clients/c1: the nodes are called"),
        ("rate: 10/s", "keys: 0", "clients/p1/keys"),
        ("rate: 10/s", "tombstones: 10%", "tombstones needs keys"),
        ("rate: 10/s", "keys: 9, tombstones: 10", "clients/p1/tombstones"),
        ("rate: 10/s", "keys: 9, transactional-id: x, transaction: 1s", "transactional-id needs acks: all"),
        ("replication-factor: 3", "config: {cleanup.policy: compact}", "clients/p1: orders is compacted"),
        ("rate: 10/s", "config: {enable.idempotense: true}", "did you mean enable.idempotence?"),
        ("replication-factor: 3", "replication-factor: 4", "needs 4 replicas"),
        ("replication-factor: 3", "config: {min.isr: 2}", "Unknown topic config name: min.isr"),
        ("verdicts: {durable: any}", "verdicts: {durible: any}", "did you mean durable?"),
        ("{clients: {p1: {acks: 1}}}", "{steps: {krash: null}}", "names 'krash', which does not exist; did you mean"),
        ("{clients: {p1: {acks: 1}}}", "{steps: {crash: null}}", "variant acks-1: steps/back: there is no step"),
        ("id: back", "id: crash", "the step id 'crash' appears twice"),
        ("brokers: 3", "legacy: {truncation: offset}", "write high-watermark to disable this part of KIP-101"),
        ("brokers: 3", "legacy: {trunkation: high-watermark}", "no such switch; did you mean truncation?"),
        ("brokers: 3", "features: {transaction.version: 3}", "transaction.version: 3 is not supported"),
        ("start: $victim", "scale: p1, to: true", "to: write a number, not true"),
        ("partitions: 1", "partitions: true", "partitions: write a number, not true"),
        ("brokers: 3", "combined: off", "write true or false"),
        ("name: sound", "name: sound\nname: twice", "the key 'name' appears twice"),
        ("name: sound", "on: 3\nname: sound", "unknown key 'on'"),
    ],
)
def test_invalid_scenario_is_rejected_with_specific_message(written: str, instead: str, expected: str) -> None:
    assert written in SOUND
    assert expected in validation_error(SOUND.replace(written, instead))


def test_ambiguous_yaml_scalars_stay_strings() -> None:
    document = read_document("{version: 4.10, octal: 010, time: 1:30, word: off, acks: all, flag: true, number: 12}")
    assert document == {
        "version": "4.10",
        "octal": "010",
        "time": "1:30",
        "word": "off",
        "acks": "all",
        "flag": True,
        "number": 12,
    }


def test_variant_patch_is_summarized_as_readable_text() -> None:
    patch = {
        "steps": {"crash": {"kill": None, "stop": "b1"}, "later": None},
        "clients": {"p1": {"acks": 1, "retry": {"backoff": "1s"}}},
        "cluster": {"topics": {"config": {"config": {"min.insync.replicas": 2}}}, "legacy": None, "controllers": 5},
        "expect": {"in-order": None},
    }
    assert patch_in_words(patch) == (
        "crash: stop=b1 · controllers=5, Kafka's current behavior, without later · p1: acks=1, retry backoff=1s "
        "· config: min.insync.replicas=2"
    )


def test_variant_patch_is_listed_as_equivalent_overrides() -> None:
    _, acks_1 = make_all_plans(read_document(SOUND))
    assert acks_1.changes == ("clients/p1/acks=1",)
    patch = {"steps": {"crash": {"kill": None, "stop": "b1"}}, "x": {"on": True, "list": ["a", 1], "none": {}}}
    changes = ["steps/crash/kill=null", "steps/crash/stop=b1", "x/on=true", 'x/list=["a", 1]', "x/none={}"]
    assert list(told_patch(patch)) == changes
    document = {"steps": [{"id": "crash", "kill": "b2"}], "x": {}}
    for change in changes:
        document = with_override(document, change)
    assert document == patched({"steps": [{"id": "crash", "kill": "b2"}], "x": {}}, patch)


def test_patch_merges_deletes_on_null_and_addresses_items_by_id() -> None:
    document = {"steps": [{"id": "a", "kill": "b1"}, {"id": "b", "at": "1s"}], "x": {"y": 1}}
    patch = {"steps": {"a": {"kill": None, "stop": "b1"}, "b": None}, "x": {"z": 2}}
    assert patched(document, patch) == {"steps": [{"id": "a", "stop": "b1"}], "x": {"y": 1, "z": 2}}
    assert document["steps"] == [{"id": "a", "kill": "b1"}, {"id": "b", "at": "1s"}]


def test_patch_of_a_list_keeps_the_items_that_are_not_mappings() -> None:
    assert patched({"only": ["sim"]}, {"only": {}}) == {"only": ["sim"]}
    with pytest.raises(ScenarioError, match="steps/0: write a mapping"):
        make_plan(read_document(SOUND), None, ("steps=[oops]", "steps/crash={at: 1s, kill: b1}"))


def test_override_path_uses_slashes_so_config_names_can_contain_dots() -> None:
    plan = make_plan(read_document(SOUND), None, ("cluster/topics/orders/config/min.insync.replicas=2",))
    assert plan.cluster.topics[0].configs == {"min.insync.replicas": "2"}
    assert with_override({"steps": [{"id": "a"}]}, "steps/a/at=3s") == {"steps": [{"id": "a", "at": "3s"}]}
    with pytest.raises(ScenarioError, match="write a path"):
        with_override({}, "seed")


def test_feature_version_sets_corresponding_config() -> None:
    text = SOUND.replace("brokers: 3", "brokers: 3\n  features: {eligible.leader.replicas.version: 0}")
    assert make_plan(read_document(text)).cluster.properties == {"eligible.leader.replicas.enable": "false"}
