"""Rehearsals choose the brokers that the standard failures hit."""

import pytest

from fencepost.base.trace.clients import FetchRedirected
from fencepost.base.trace.events import BatchAppended, PartitionRoleChanged
from fencepost.lab.errors import LabError
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.document import patched
from fencepost.scenario.study import used_brokers
from fencepost.scenario.study.cases import plans_to_validate
from fencepost.scenario.study.study import StudyRequest, cases_of, plan_study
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


def targets_by_values(document, *variations):
    study = plan_study(StudyRequest(document=document, seeds=1, variations=list(map(parse_variation, variations))))
    found = {}
    for each in study.combinations:
        found.setdefault(" ".join(each.values), []).append(each.variant.removeprefix("broker-crash-"))
    return found


def events_of(document, target, seed, kind):
    trace = run_in_simulation(make_plan(document, f"broker-crash-{target}"), seed, "", narrated=()).trace
    return [each for each in trace if isinstance(each.event, kind)]


@pytest.mark.extended
def test_progress_is_reported_before_each_rehearsal():
    reports = []
    used_brokers.used_brokers(used_brokers.Rehearsals(DESIGN, [()], range(1, 3)), lambda *each: reports.append(each))
    assert reports == [(0, 2), (1, 2)]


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


@pytest.mark.extended
def test_follower_that_is_read_is_hit_wherever_a_seed_places_it():
    topics = {"orders": {"partitions": 1}}
    clients = {"worker": {"config": {"client.rack": "c"}}}
    document = design(brokers=RACKS, config=SELECTOR, topics=topics, clients=clients)
    read = {each.event.replica for seed in (1, 2, 3) for each in events_of(document, "b1", seed, FetchRedirected)[:1]}
    assert read and {name for name in targets(document, seeds=3) if name in ALL} == {f"b{number}" for number in read}


@pytest.mark.parametrize("options", [{"backends": ["local"]}, {"seeds": 11}])
@pytest.mark.extended
def test_role_that_depends_on_the_seed_needs_every_broker_in_runs_that_were_not_rehearsed(options):
    reader = {"worker": {"config": {"client.rack": "c"}}}
    assert targets(design(brokers=RACKS, config=SELECTOR, clients=reader), **options) == ALL


@pytest.mark.extended
def test_share_coordinator_is_a_target():
    document = design(clients={"worker": {"share-group": "g"}})
    (name,) = set(targets(document)) - {"leader-orders-0", "coordinator-g"}
    appends = (each for each in events_of(document, name, 1, BatchAppended) if each.event.role == "leader")
    assert next(each.node for each in appends if each.event.topic == "__share_group_state") == name


@pytest.mark.extended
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


@pytest.mark.extended
def test_broker_that_is_down_on_some_seeds_may_be_missed():
    document = design({"at": "1s", "kill": "one(brokers)"}, brokers=3, topics={"orders": {"config": None}}) | {
        "failures": {"kinds": ["broker-crash"], "at": "10s"}
    }
    chosen = targets(document, seeds=3)
    assert any(name.endswith("-if-running") for name in chosen)
    runs = (run_in_simulation(make_plan(document, f"broker-crash-{name}"), 1, "", narrated=()) for name in chosen)
    assert "INCONCLUSIVE" not in {run.result.verdict.upper() for run in runs}


@pytest.mark.parametrize(
    ("step", "verdict"),
    [
        ({"at": "6s", "stop": "b1"}, "as-expected"),
        pytest.param(
            {"at": "6s", "stop": "leader(orders-0)", "timeout": "1s"}, "inconclusive", marks=pytest.mark.extended
        ),
    ],
)
def test_later_step_may_find_that_the_failure_has_killed_its_broker(step, verdict):
    plan = make_plan(design(step, replicas=[["b1"]], brokers=3) | {"clients": {}}, "broker-crash-b1")
    assert run_in_simulation(plan, 1, "", narrated=()).result.verdict == verdict


def test_every_broker_is_a_target_if_a_step_waits_for_an_effect_of_the_failure():
    assert targets(design({"when": "failed(shop) > 0", "timeout": "5s", "stop": "b1"})) == ALL


@pytest.mark.extended
def test_each_varied_value_adds_its_targets():
    document = design(replicas=[["b1", "b2", "b3"]], brokers=RACKS, config=SELECTOR)
    assert targets(document, variations=[parse_variation("clients/worker/config/client.rack=a,c")]) == ALL[:3]


@pytest.mark.parametrize(
    ("condition", "replicas", "expected"),
    [
        ("outage(orders-2) < 2s", None, ["leader-orders-2"]),
        pytest.param("outage(orders-1) < 2s", [["b1"], ["b2"], ["b3"]], ["b1", "b2"], marks=pytest.mark.extended),
        pytest.param("outage(b6) < 2s", None, ["b6", "leader-orders-0"], marks=pytest.mark.extended),
    ],
)
def test_broker_or_partition_that_a_check_names_is_hit(condition, replicas, expected):
    assert targets(design(replicas=replicas) | {"expect": [{"finally": condition}]}) == expected


@pytest.mark.extended
def test_leader_of_an_instance_that_a_check_names_is_hit():
    document = design(clients={"worker": {"group": "g", "committed": "end", "instances": 3}})
    assert "leader-orders-2" in targets(document | {"expect": [{"finally": "outage(worker-3) < 2s"}]})


def test_of_brokers_with_equal_roles_the_busiest_is_hit():
    assert targets(design(replicas=[["b1"], ["b2"], ["b2"], ["b3"]])) == ["b2"]


@pytest.mark.extended
def test_leader_of_the_partition_with_most_keys_is_hit():
    keys = {index: [key for key in "abcdefghijklmnop" if java_partition(key) == index] for index in (0, 2)}
    assert targets(design(clients={"shop": {"keys": [keys[0][0], *keys[2][:3]]}})) == ["leader-orders-2"]


def java_partition(key):
    return make_plan(DESIGN).clients["shop"].key_hash(key.encode()) % 3


@pytest.mark.extended
@pytest.mark.parametrize(
    "fault",
    [{"partition": {"one": ["b3", "rest"], "other": ["worker", "rest"]}}, {"slow": "brokers -> b3", "latency": "5ms"}],
)
def test_broker_that_a_network_fault_singles_out_is_a_target(fault):
    assert "b3" in targets(design({"at": "1s", **fault}, replicas=[["b1", "b2", "b3"]]))


@pytest.mark.extended
@pytest.mark.parametrize(("controllers", "steps"), [(2, []), (3, [{"at": "0s", "kill": "b3"}])])
def test_every_voter_is_a_target_if_the_quorum_cannot_spare_one(controllers, steps):
    document = design(*steps, replicas=[["b4", "b5"]], combined=True, controllers=controllers)
    assert {"b1", "b2"} <= set(targets(document))


@pytest.mark.extended
def test_kind_keeps_its_row_if_every_broker_is_down():
    document = design({"at": "0s", "kill": "brokers", "for": "9s"})
    assert targets(document) == ["b1"]


@pytest.mark.extended
def test_own_variant_cannot_replace_a_chosen_case():
    document = design(replicas=[["b2"]]) | {"variants": {"broker-crash-b2": {"patch": {"duration": "3s"}}}}
    with pytest.raises(ScenarioError, match="a standard failure has this name"):
        targets(document)


@pytest.mark.parametrize("own", [2, pytest.param(3, marks=pytest.mark.extended)])
def test_each_varied_size_has_the_cases_of_its_own_brokers(own):
    document = design(brokers=own, topics={name: {"replication-factor": 2} for name in ("orders", "a", "b")})
    assert targets_by_values(document, "cluster/brokers=2,3") == {"2": ALL[:2], "3": ALL[:3]}


@pytest.mark.extended
def test_each_varied_partition_count_has_the_leader_of_its_key():
    found = targets_by_values(design(clients={"shop": {"keys": ["a"]}}), "partitions=1,7")
    assert "leader-orders-5" in set(found["7"]) - set(found["1"])


@pytest.mark.extended
def test_role_that_needs_two_varied_values_is_found():
    selector = f"cluster/config/replica.selector.class=null,{SELECTOR['replica.selector.class']}"
    document = design(replicas=[["b1", "b2", "b3"]], brokers=RACKS)
    found = targets_by_values(document, selector, "clients/worker/config/client.rack=a,c")
    assert [own[-1] for own in found.values()] == ["b3"] * 4


@pytest.mark.extended
def test_varied_time_of_the_failure_is_rehearsed():
    document = design({"at": "10s", "stop": "b2"}, replicas=[["b1", "b2", "b3"]])
    assert "b2-if-running" in targets_by_values(document, "failures/at=2s,20s")["20s"]


@pytest.mark.parametrize(("steps", "suffix"), [([], ""), ([{"at": "1s", "stop": "b2"}], "-if-running")])
def test_every_broker_is_a_target_if_a_rehearsal_ends_with_an_error(monkeypatch, steps, suffix):
    def fail(*_):
        raise LabError("The cluster did not start.", "Try again.")

    monkeypatch.setattr(used_brokers, "rehearse", fail)
    assert targets(design(*steps)) == [name + suffix for name in ALL]


def test_only_a_study_that_has_a_choice_of_brokers_simulates(monkeypatch):
    monkeypatch.setattr(used_brokers, "rehearse", None)
    document = DESIGN | {"failures": "all"}
    assert plans_to_validate(document)[1]
    assert targets(document, variant="controller-crash") == ["controller-crash"]
    assert targets(document, variant="broker-crash-b4") == ["b4"]
