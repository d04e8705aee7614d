"""What `up --from` and `--topic` plan for a cluster, without running one."""

import asyncio
import json
from collections import Counter
from dataclasses import replace
from unittest.mock import AsyncMock, Mock
from uuid import UUID

import pytest

from fencepost.cli.clusters.applying import desired_state
from fencepost.cli.clusters.settings import ClusterSettings
from fencepost.cli.clusters.up_spec import choose_cluster, starting_spec
from fencepost.lab import LabError
from fencepost.project.brokers import plan_configs
from fencepost.project.execution import Execution
from fencepost.project.plan import plan_changes
from fencepost.project.progress import Progress
from fencepost.project.report import changes_of
from fencepost.project.state import AppliedFile, CurrentState, Usage
from fencepost.server.metadata import MetadataImage, PartitionState, TopicState

TOPIC_RESOURCE, BROKER_RESOURCE = 2, 4


@pytest.fixture
def plan(tmp_path):
    """Plan for a cluster that started with `before`, and has `orders` with these replicas."""

    def chosen(cluster, stored=None, **given):
        if cluster is not None:
            (tmp_path / "dev.yaml").write_text(json.dumps({"lab": "v2", "name": "dev", "cluster": cluster}))
            given["scenario"] = tmp_path / "dev.yaml"
        return choose_cluster(given, None, stored, print, is_running=stored is not None)

    def run(
        after,
        before=None,
        *,
        replicas=((1, 2), (2, 3)),
        configs=None,
        dynamic=None,
        removed=(),
        name="orders",
        usage=None,
        cluster_name="default",
        **given,
    ):
        running, topic_id = chosen(before or {}), UUID(int=1)
        orders = TopicState(name, topic_id, tuple(PartitionState(topic_id, ids, ids, ids[0]) for ids in replicas))
        all_configs = {(TOPIC_RESOURCE, name): configs or {}, (BROKER_RESOURCE, ""): dynamic or {}}
        image = MetadataImage(1, 1, "c", topics={name: orders}, configs=all_configs)
        states = {broker.name: "removed" if broker.name in removed else "member" for broker in running.spec.brokers}
        members = tuple(name for name in states if name not in removed)
        spec = replace(running.spec, topics=())
        state = CurrentState(spec, running.settings.applied, image, tmp_path, states, members, usage=usage or Usage())
        owner = {str((tmp_path / "dev.yaml").resolve()): AppliedFile()}
        state = replace(state, name=cluster_name, applied=replace(state.applied, files=owner))
        return plan_changes(state, desired_state(chosen(after, running.settings, **given), spec, running.settings))

    return run


def orders(partitions=2, replicas=2, **keys):
    return {"topics": {"orders": {"partitions": partitions, "replication-factor": replicas, **keys}}}


def test_matching_topic_needs_no_change(plan):
    throttled = {"retention.ms": "5", "leader.replication.throttled.replicas": "0:1"}
    changes = plan(orders(config={"retention.ms": 5}, records=9), configs=throttled)
    assert (changes.topics[0].descriptions, changes.fills) == ((), [])


def test_config_that_left_the_file_returns_to_its_default(plan):
    (change,) = plan(orders(config={"retention.ms": 7}), configs={"retention.ms": "5", "flush.ms": "1"}).topics
    assert change.configs == {"retention.ms": "7", "flush.ms": None}


def test_topic_option_changes_only_what_it_states(plan):
    (change,) = plan(None, topic=["orders:3"], configs={"retention.ms": "5"}).topics
    assert [text for _, text in change.descriptions] == ["partitions 2 → 3"]
    assert plan(None, topic=["orders"]).topics[0].descriptions == ()


def test_fewer_partitions_are_rejected_except_in_a_container(plan):
    with pytest.raises(LabError, match="orders has 2 partitions"):
        plan(None, topic=["orders:1:2"])
    assert plan(None, topic=["orders:1:2"], environment_configs="").topics[0].descriptions == ()


def test_fewer_replicas_keep_the_leader(plan):
    assert list(plan(orders(replicas=1)).topics[0].moves.values()) == [("b1",), ("b2",)]


def test_more_replicas_are_spread_over_the_brokers(plan):
    moves = plan(orders(4, 2), replicas=[(1,)] * 4).topics[0].moves
    assert Counter(moves.values()) == {("b1", "b2"): 2, ("b1", "b3"): 2}


def test_new_replica_goes_to_another_rack(plan):
    brokers = {"brokers": [{"id": "b1", "rack": "a"}, {"id": "b2", "rack": "a"}, {"id": "b3", "rack": "b"}]}
    assert list(plan(brokers | orders(1), brokers, replicas=[(1,)]).topics[0].moves.values()) == [("b1", "b3")]


def test_removed_broker_is_neither_added_nor_given_replicas(plan):
    changes = plan({"brokers": 5, **orders(1, 4)}, {"brokers": 4}, replicas=[(1, 2, 3)], removed=["b4"])
    assert (changes.brokers, list(changes.topics[0].moves.values())) == (["b5"], [("b1", "b2", "b3", "b5")])


def test_fewer_brokers_are_rejected_until_they_are_removed(plan):
    with pytest.raises(LabError, match="remove-broker b4 --drain"):
        plan({}, {"brokers": 4})
    assert plan({}, {"brokers": 4}, removed=["b4"]).brokers == []


@pytest.mark.parametrize(
    ("after", "command"),
    [
        ({"brokers": 2}, "fencepost break remove-broker b3 --drain --name shop"),
        ({"controllers": 5}, "`fencepost down --purge --name shop`"),
        ({"config": {"num.network.threads": 2, "auto.create.topics.enable": False}}, "`fencepost down --name shop`"),
    ],
)
def test_suggested_command_names_the_cluster(plan, after, command):
    with pytest.raises(LabError, match=command):
        plan(after, cluster_name="shop")


@pytest.mark.parametrize(("name", "flag"), [("shop", " --name shop"), ("default", "")])
def test_remedy_among_several_problems_names_the_cluster(plan, name, flag):
    with pytest.raises(LabError, match=f"`fencepost topic delete orders{flag}`"):
        plan(orders(1), cluster_name=name)


def test_broker_config_changes_dynamically_and_returns_to_its_default(plan):
    before, after = {"config": {"message.max.bytes": 5000}}, {"config": {"log.retention.ms": 7}}
    assert plan(after, before).configs.changes == {"log.retention.ms": "7", "message.max.bytes": "1048588"}


def test_dynamic_config_that_hides_the_file_is_removed_and_others_stay(plan):
    cluster = {"config": {"log.retention.ms": 7}}
    changes = plan(cluster, cluster, dynamic={"log.retention.ms": "8", "message.max.bytes": "5000"})
    assert changes.configs.changes == {"log.retention.ms": None}


def test_every_problem_is_reported_at_once(plan):
    with pytest.raises(LabError, match=r"(?s)need a restart: auto.create.topics.enable.*orders has 2.*Nothing was"):
        plan({"config": {"auto.create.topics.enable": False}, **orders(1)})


def test_name_that_collides_with_a_topic_is_rejected_before_any_change(plan):
    with pytest.raises(LabError, match="a_b collides with the topic"):
        plan({"topics": {"a_b": {}}}, name="a.b")
    assert plan({"topics": {"a-b": {}}}, name="a.b").topics[0].is_new


def test_internal_topic_stays_compacted(plan):
    topics = {"__consumer_offsets": orders(config={"flush.ms": 1})["topics"]["orders"]}
    (change,) = plan({"topics": topics}, name="__consumer_offsets", configs={"cleanup.policy": "compact"}).topics
    assert change.configs == {"flush.ms": "1"}


@pytest.mark.parametrize(
    ("before", "after", "applied_later"),
    [
        ({}, "log.retention.ms=1", {"log.retention.ms": "1"}),
        ({"log.retention.hours": "2"}, "log.retention.hours=1", {"log.retention.ms": "3600000"}),
        ({}, "log.retention.bytes=5", {"log.retention.bytes": "5"}),
        ({"log.retention.ms": "1"}, "log.retention.ms=2", {}),
        ({}, "log.retention.ms=-1", {}),
    ],
)
def test_start_lowers_retention_only_after_the_checks(before, after, applied_later):
    chosen = choose_cluster({"config": [after]}, None, ClusterSettings(config=before), print)
    configs = plan_configs(starting_spec(chosen, None), chosen.spec, {}, ["log.retention.ms", "log.retention.bytes"])
    assert (configs.changes, configs.needs_restart) == (applied_later, [])


def test_start_changes_the_cleanup_policy_only_after_the_checks():
    chosen = choose_cluster({"config": ["log.cleanup.policy=compact"]}, None, ClusterSettings(), print)
    configs = plan_configs(starting_spec(chosen, None), chosen.spec, {}, ["log.cleanup.policy"])
    assert configs.changes == {"log.cleanup.policy": "compact"}


@pytest.mark.parametrize("topic", ["orders", "new"])
def test_configs_that_conflict_are_rejected(plan, topic):
    def lags(**config):
        return {"topics": {topic: {"partitions": 2, "replication-factor": 2, "config": config}}}

    longest = {"max.compaction.lag.ms": 30}
    with pytest.raises(LabError, match=f"(?s){topic}: .*conflicts with.*Nothing was changed"):
        plan(lags(**longest, **{"min.compaction.lag.ms": 60}))
    assert plan(lags(**longest, **{"min.compaction.lag.ms": 30})).topics[0].descriptions


def test_topic_config_is_checked_against_the_new_broker_default(plan):
    topics, slow = orders(config={"max.compaction.lag.ms": 30}), {"config": {"log.cleaner.min.compaction.lag.ms": 60}}
    with pytest.raises(LabError, match="conflicts with"):
        plan(topics | slow)
    assert plan(topics, slow).topics[0].configs == {"max.compaction.lag.ms": "30"}


def test_partitions_beyond_the_cluster_limit_are_rejected(plan, monkeypatch):
    monkeypatch.setattr("fencepost.project.validation.PARTITIONS_PER_CLUSTER_MAX", 6)
    topics = {"topics": {"a": {"partitions": 2}, "b": {"partitions": 3}}}
    with pytest.raises(LabError, match="would have 7 partitions, and its limit is 6"):
        plan(topics)
    assert len(plan(topics, reset=True).topics) == 2  # orders is deleted first


@pytest.mark.parametrize(
    ("config", "dynamic", "limit"),
    [
        ({"max.message.bytes": 2000}, {}, "max.message.bytes"),
        ({"segment.bytes": 2000}, {}, "segment.bytes"),
        ({}, {"message.max.bytes": "2000"}, "max.message.bytes"),
    ],
)
def test_records_that_the_brokers_would_reject_are_rejected_first(plan, config, dynamic, limit):
    def sized(size):
        return {"topics": {"new": {"records": 3, "record-size": f"{size}B", "config": config}}}

    with pytest.raises(LabError, match=f"exceeds the {limit} of new, 2000"):
        plan(sized(2000), dynamic=dynamic)
    assert plan(sized(1500), dynamic=dynamic).fills


@pytest.mark.parametrize(
    ("stated", "usage", "deleted"),
    [
        (orders(), Usage({"orders": [range(0), range(0)]}), {}),
        (orders(3), Usage({"orders": [range(0), range(0)]}), {}),
        (orders(1), Usage({"orders": [range(0), range(0)]}), {"orders": "no records"}),
        (orders(records=1), Usage({"orders": [range(0), range(0)]}), {"orders": "no records"}),
        (orders(), Usage({"orders": [range(0), range(0)]}, open_transactions=["t"]), {"orders": "no records"}),
        (orders(), Usage({"orders": [range(4, 4), range(0)]}), {"orders": "no records"}),
        (orders(), Usage({"orders": [range(1, 3), range(1)]}), {"orders": "3 records"}),
        ({}, Usage({"orders": [range(0), range(0)]}), {"orders": "no records"}),
    ],
)
def test_reset_deletes_every_topic_that_is_not_as_new(plan, stated, usage, deleted):
    assert plan(stated, usage=usage, reset=True).reset.topics == deleted
    if stated != orders(1):
        assert plan(stated, usage=usage).reset.topics == {}


@pytest.mark.parametrize(("name", "deleted"), [("__consumer_offsets", []), ("__mine", ["__mine"])])
def test_reset_keeps_only_the_internal_topics(plan, name, deleted):
    assert list(plan({}, name=name, reset=True).reset.topics) == deleted


def test_reset_gives_only_a_bound_for_the_records_of_a_compacted_topic(plan):
    reset = plan({}, usage=Usage({"orders": [range(9)]}), configs={"cleanup.policy": "compact"}, reset=True).reset
    assert reset.topics == {"orders": "up to 9 records"}


def test_reset_removes_the_dynamic_configs_of_an_operator(plan):
    assert plan({}, dynamic={"log.retention.ms": "1"}, reset=True).configs.changes == {"log.retention.ms": None}


def test_reset_names_each_group_with_members(plan):
    with pytest.raises(LabError, match=r"Group b has 2 members: app.\nGroup c has 1 member: x.\nClose"):
        plan({}, usage=Usage(groups={"a": [], "b": ["app", "app"], "c": ["x"]}), reset=True)


@pytest.mark.parametrize(
    ("default", "stated", "held", "final"),
    [
        ({"log.retention.ms": 7}, {"retention.ms": 9}, {"retention.ms": "-1"}, {"retention.ms": "9"}),
        (
            {"log.retention.bytes": 7},
            {"cleanup.policy": "compact"},
            {"retention.bytes": "-1"},
            {"cleanup.policy": "compact", "retention.bytes": None},
        ),
        (
            {"log.cleanup.policy": "compact"},
            {"cleanup.policy": "delete"},
            {"cleanup.policy": "delete"},
            {"cleanup.policy": "delete"},
        ),
        ({"log.retention.ms": 7}, {"flush.ms": 9}, {}, {"flush.ms": "9"}),
        ({"message.max.bytes": 5000}, {"retention.ms": 9}, {}, {"retention.ms": "9"}),
    ],
)
def test_new_default_does_not_reach_a_topic_before_its_own_retention(plan, default, stated, held, final):
    (change,) = plan({"config": default, **orders(config=stated)}).topics
    assert (change.interim_configs, change.configs) == (held, final)


def test_failed_creation_reports_as_applied_only_the_topics_that_exist_as_stated(plan):
    changes = plan({"topics": {name: {"replication-factor": 1} for name in ("created", "other", "missing")}})
    partition = PartitionState(UUID(int=2), (1,), (1,), 1)
    shapes = {"created": (partition,), "other": (partition, partition)}
    topics = {name: TopicState(name, UUID(int=2), partitions) for name, partitions in shapes.items()}
    error = LabError("The connection was lost.", "Try again.")
    target = Mock(request_topics=AsyncMock(side_effect=error))
    target.read_metadata = AsyncMock(return_value=MetadataImage(2, 1, "c", topics=topics))
    progress = Progress(list(changes_of(changes)))
    with pytest.raises(LabError):
        asyncio.run(Execution(Mock(target=target), changes, progress).change_topics())
    _, *report = progress.explained(error).cause.splitlines()
    assert report == ["Applied:", "  created  created", "Not applied:", "  other  created", "  missing  created"]
