"""Rehearsals choose the brokers that the standard failures hit."""

import pytest

from fencepost.base.trace.clients import FetchRedirected
from fencepost.base.trace.events import BatchAppended, PartitionRoleChanged
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.language.document import patched
from fencepost.scenario.study import used_brokers
from fencepost.scenario.study.cases import plans_to_validate
from fencepost.scenario.study.study import StudyRequest, cases_of
from fencepost.scenario.study.variations import parse_variation

pytestmark = pytest.mark.thorough

DESIGN = read_document("""
    lab: v2
    name: roles
    failures: [broker-crash]
    cluster:
      brokers: 6
      controllers: 1
      config: {offsets.topic.num.partitions: 1, share.coordinator.state.topic.num.partitions: 1}
      topics: {orders: {partitions: 3, replication-factor: 3, config: {min.insync.replicas: 2}}}
    clients:
      shop: {produce: orders, rate: 5/s}
      worker: {consume: orders}
""")
ALL = [f"b{number}" for number in range(1, 7)]
RACKS = [{"id": name, "rack": rack} for name, rack in zip(ALL, "abcabc", strict=True)]
SELECTOR = {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}


def design(*steps, replicas=None, clients=None, **cluster):
    if replicas:
        cluster["topics"] = {"orders": {"partitions": None, "replication-factor": None, "replicas": replicas}}
    return patched(DESIGN, {"cluster": cluster, "clients": clients or {}}) | {"steps": list(steps)}


def targets(document, seeds=1, **options):
    plans = cases_of(StudyRequest(document=document, seeds=seeds, **options)).plans
    return [plan.variant.removeprefix("broker-crash-") for plan in plans]


def events_of(document, target, seed, kind):
    trace = run_in_simulation(make_plan(document, f"broker-crash-{target}"), seed, "", narrated=()).trace
    return [each for each in trace if isinstance(each.event, kind)]


def test_like_brokers_add_no_cases():
    in_group = {"worker": {"group": "billing", "committed": "end"}}
    assert targets(design(brokers=12, clients=in_group)) == ["leader-orders-0", "coordinator-billing"]


def test_leader_is_that_of_a_partition_with_records():
    assert targets(design(clients={"shop": {"partition": 2}})) == ["leader-orders-2"]


def test_every_broker_is_tried_if_there_are_as_many_roles():
    assert targets(design(brokers=3, topics={"refunds": {"replication-factor": 2}})) == ALL[:3]


def test_stated_placement_has_a_case_for_each_combination_of_roles():
    ring = [[ALL[first], ALL[(first + 1) % 6]] for first in range(6)]
    assert targets(patched(design(replicas=ring), {"cluster": {"topics": {"logs": {"replicas": [["b5"]]}}}})) == [
        "b1",
        "b5",
    ]


def test_broker_that_is_also_a_controller_differs_from_one_that_is_not():
    assert targets(design(replicas=[["b1", "b2"], ["b3", "b4"]], combined=True)) == [*ALL[:3], "active-controller"]


@pytest.mark.parametrize(("config", "expected"), [({}, ["b1", "b2"]), (SELECTOR, ["b1", "b2", "b3"])])
def test_follower_is_a_target_only_if_it_is_read(config, expected):
    reader = {"worker": {"config": {"client.rack": "c"}}}
    assert targets(design(replicas=[["b1", "b2", "b3"]], clients=reader, brokers=RACKS, config=config)) == expected


def test_follower_that_is_read_is_hit_wherever_a_seed_places_it():
    topics = {"orders": {"partitions": 1}}
    clients = {"worker": {"config": {"client.rack": "c"}}}
    document = design(brokers=RACKS, config=SELECTOR, topics=topics, clients=clients)
    read = {each.event.replica for seed in (1, 2, 3) for each in events_of(document, "b1", seed, FetchRedirected)[:1]}
    assert read and {name for name in targets(document, seeds=3) if name in ALL} == {f"b{number}" for number in read}


@pytest.mark.parametrize("options", [{"backends": ["local"]}, {"seeds": 11}])
def test_role_that_depends_on_the_seed_needs_every_broker_in_runs_that_were_not_rehearsed(options):
    reader = {"worker": {"config": {"client.rack": "c"}}}
    assert targets(design(brokers=RACKS, config=SELECTOR, clients=reader), **options) == ALL


def test_share_coordinator_is_a_target():
    document = design(clients={"worker": {"share-group": "g"}})
    (name,) = set(targets(document)) - {"leader-orders-0", "coordinator-g"}
    appends = (each for each in events_of(document, name, 1, BatchAppended) if each.event.role == "leader")
    assert next(each.node for each in appends if each.event.topic == "__share_group_state") == name


def test_broker_of_a_topic_that_a_step_creates_is_a_target():
    create = {"at": "0s", "create-topic": {"topic": "audit", "replication-factor": 1}}
    document = design(create, replicas=[["b1", "b2", "b3"]])
    created = events_of(document, "b2", 1, PartitionRoleChanged)
    leader = next(each.node for each in created if each.event.topic == "audit")
    assert set(targets(document)) == {"b1", "b2", leader}


def test_follower_is_a_target_if_a_later_step_stops_its_leader():
    assert targets(design({"at": "12s", "stop": "b1"}, replicas=[["b1", "b2", "b3"]])) == ["b1", "b2", "b3"]


def test_step_on_a_client_adds_no_broker():
    assert targets(design({"at": "1s", "restart": "worker"})) == ["leader-orders-0"]


@pytest.mark.parametrize("verb", ["stop", "kill"])
def test_broker_that_is_down_throughout_is_no_target(verb):
    document = design({"at": "1s", verb: "b2"}, replicas=[["b1", "b2", "b3"]]) | {
        "failures": {"kinds": ["broker-crash"], "at": "10s"}
    }
    assert targets(document) == ["b1", "b3"]


def test_broker_that_is_down_on_some_seeds_may_be_missed():
    document = design({"at": "1s", "kill": "one(brokers)"}, brokers=3, topics={"orders": {"config": None}}) | {
        "failures": {"kinds": ["broker-crash"], "at": "10s"}
    }
    chosen = targets(document, seeds=3)
    assert any(name.endswith("-if-running") for name in chosen)
    runs = (run_in_simulation(make_plan(document, f"broker-crash-{name}"), 1, "", narrated=()) for name in chosen)
    assert "INCONCLUSIVE" not in {run.result.verdict.upper() for run in runs}


def test_every_broker_is_a_target_if_a_step_waits_for_an_effect_of_the_failure():
    assert targets(design({"when": "failed(shop) > 0", "timeout": "5s", "stop": "b1"})) == ALL


def test_each_varied_value_adds_its_targets():
    document = design(replicas=[["b1", "b2", "b3"]], brokers=RACKS, config=SELECTOR)
    assert targets(document, variations=[parse_variation("clients/worker/config/client.rack=a,c")]) == ALL[:3]


def test_only_a_study_that_has_a_choice_of_brokers_simulates(monkeypatch):
    monkeypatch.setattr(used_brokers, "rehearse", None)
    document = DESIGN | {"failures": "all"}
    assert plans_to_validate(document)[1]
    assert targets(document, variant="controller-crash") == ["controller-crash"]
    assert targets(document, variant="broker-crash-b4") == ["b4"]
