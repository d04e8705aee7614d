"""A project's file resets only its own topics, although projects share the default cluster name."""

import json
import os
from dataclasses import replace
from types import SimpleNamespace
from uuid import UUID

import msgspec
import pytest
from confluent_kafka import Producer
from tests.cli.command_line import QuickShell, bootstrap, produce
from tests.doubles.waiting import SOON_S

from fencepost.cli.clusters import up_spec
from fencepost.cli.clusters.applying import check_start, desired_state, preview_start
from fencepost.cli.clusters.settings import ClusterSettings, load_settings, save_settings
from fencepost.cli.clusters.up_spec import choose_cluster
from fencepost.lab import LabError
from fencepost.project.plan import plan_changes
from fencepost.project.report import report
from fencepost.project.state import Applied, CurrentState
from fencepost.server.metadata import TOPIC_RESOURCE, MetadataImage, PartitionState, TopicState
from fencepost.server.raft.storage import METADATA_DIRECTORY


def write_project(folder, *topics, **keys):
    folder.mkdir(exist_ok=True)
    cluster = {"brokers": 1, "controllers": 1, "topics": {name: {} for name in topics}, **keys}
    (folder / "dev.yaml").write_text(json.dumps({"lab": "v2", "name": "dev", "cluster": cluster}))
    return folder / "dev.yaml"


class PlannedCluster:
    """Keeps the topics and the stored settings that each plan would leave."""

    def __init__(self, data):
        self.data, self.topics, self.configs = data, set(), {}
        save_settings(data, ClusterSettings(applied=Applied(files={})))

    def up(self, file, **options):
        stored, topic_id = load_settings(self.data), UUID(int=1)
        chosen = choose_cluster({"scenario": file, **options}, None, stored, print, is_running=True)
        topics = {name: TopicState(name, topic_id, (PartitionState(topic_id, (1,), (1,), 1),)) for name in self.topics}
        image, spec = MetadataImage(1, 1, "c", topics=topics, configs=self.configs), replace(chosen.spec, topics=())
        state = CurrentState(spec, stored.applied, image, self.data, {"b1": "member"}, ("b1",))
        desired = desired_state(chosen, spec, stored)
        plan = plan_changes(state, desired)
        self.notes = "\n".join(report(state, desired, plan)["notes"])
        self.topics = (self.topics - {*plan.reset.topics}) | {topic.name for topic in chosen.spec.topics}
        self.configs |= {(TOPIC_RESOURCE, topic.name): topic.configs for topic in chosen.spec.topics}
        save_settings(self.data, replace(chosen.settings, applied=replace(chosen.settings.applied, files=plan.files)))
        return self.topics

    def reset(self, file, **options):
        return self.up(file, reset=True, **options)

    def use_settings_of_0_13(self):
        settings = msgspec.to_builtins(ClusterSettings()) | {"applied": {"started_from_file": True}}
        (self.data / "settings.json").write_text(json.dumps(settings))


@pytest.fixture
def cluster(tmp_path):
    return PlannedCluster(tmp_path)


@pytest.fixture
def shop(tmp_path, cluster):
    file = write_project(tmp_path / "shop", "orders")
    cluster.up(file)
    return file


@pytest.fixture
def payroll(tmp_path):
    return write_project(tmp_path / "payroll", "salaries")


def test_reset_deletes_topics_that_left_the_file_or_were_made_by_hand(cluster, shop):
    cluster.topics.add("scratch")
    cluster.up(write_project(shop.parent, "refunds"))
    assert cluster.reset(shop) == {"refunds"}


def test_file_that_was_never_applied_is_rejected_even_with_the_same_topics(cluster, shop, tmp_path):
    copy = write_project(tmp_path / "copy", "orders")
    with pytest.raises(LabError, match=r"(?s)never applied.*shop/dev.yaml, with orders.*--name.*moved.*--adopt"):
        cluster.reset(copy)
    cluster.up(copy)
    with pytest.raises(LabError, match=r"(?s)shop/dev.yaml: orders.*--adopt"):
        cluster.reset(copy)
    assert cluster.reset(shop) == cluster.reset(copy, adopt=True) == {"orders"}


def test_files_in_one_directory_are_one_owner(cluster, shop):
    cluster.topics.add("scratch")
    other = shop.with_name("test.yaml")
    other.write_text(shop.read_text().replace('"orders": {}', '"orders": {"config": {"retention.ms": 1}}'))
    cluster.up(other)
    assert cluster.reset(other) == cluster.reset(shop) == {"orders"}


def test_deleted_topic_belongs_to_the_project_that_creates_it_again(cluster, shop, payroll):
    cluster.up(write_project(payroll.parent, "orders"))
    cluster.topics.clear()
    cluster.up(payroll)
    cluster.up(shop)
    with pytest.raises(LabError, match=r"payroll/dev\.yaml: orders"):
        cluster.reset(shop)
    assert cluster.reset(payroll) == {"orders"}


def test_each_owner_that_0_14_recorded_for_a_topic_must_adopt_it(cluster, shop, payroll):
    files = {str(file.resolve()): {"topics": ["orders"], "earlier_topics": []} for file in (shop, payroll)}
    (cluster.data / "settings.json").write_text(json.dumps({"applied": {"files": files}}))
    for file in (shop, payroll, shop):
        cluster.up(write_project(file.parent, "orders"))
        with pytest.raises(LabError, match=r"dev\.yaml: orders"):
            cluster.reset(file)
        with pytest.raises(LabError, match=r"dev\.yaml: orders"):
            cluster.up(with_orders(file, {"retention.ms": 1}))
    cluster.up(shop, adopt=True)
    assert cluster.reset(shop) == {"orders"}


def with_orders(file, own, **keys):
    return write_project(file.parent, topics={"orders": {"config": own}}, **keys)


COMPACT = {"cleanup.policy": "compact"}


@pytest.mark.parametrize(
    ("owners", "others", "cause"),
    [
        ({}, {"retention.ms": 500}, "retention.ms"),
        ({}, {"retention.bytes": 500}, "retention.bytes"),
        ({"retention.ms": -1}, {}, "retention.ms"),
        ({}, COMPACT, "cleanup.policy"),
        (COMPACT, {}, "cleanup.policy"),
        (COMPACT | {"min.compaction.lag.ms": 9000}, COMPACT, "min.compaction.lag.ms"),
        (COMPACT, COMPACT | {"delete.retention.ms": 1}, "delete.retention.ms"),
        (COMPACT, COMPACT | {"segment.ms": 1000}, "segment.ms"),
        ({"retention.bytes": 500}, {"retention.bytes": 500, "segment.bytes": 1048576}, "segment.bytes"),
    ],
)
def test_only_the_owner_of_a_topic_sets_a_config_that_deletes(cluster, shop, owners, others, cause):
    payroll = write_project(cluster.data / "payroll")
    cluster.up(with_orders(shop, owners))
    with pytest.raises(LabError, match=rf"(?s)Changing {cause} could delete.*shop/dev.yaml: orders.*--adopt"):
        cluster.up(with_orders(payroll, others))
    cluster.up(with_orders(shop, others))
    cluster.up(with_orders(shop, owners), adopt=True)
    cluster.up(payroll, adopt=True)


@pytest.mark.parametrize(
    ("owners", "others"),
    [
        ({"retention.ms": 500}, {"retention.ms": 500}),
        ({"retention.ms": 500}, {}),
        ({}, {"retention.ms": -1, "max.message.bytes": 500, "delete.retention.ms": 1}),
        (COMPACT, COMPACT | {"retention.ms": 1}),
        ({"cleanup.policy": "compact,delete"}, COMPACT),
    ],
)
def test_another_project_may_set_a_config_that_deletes_nothing(cluster, shop, payroll, owners, others):
    cluster.up(with_orders(shop, owners))
    assert cluster.up(with_orders(payroll, others)) == {"orders"}


@pytest.mark.parametrize("config", ["log.retention.hours", "log.retention.bytes", "offsets.retention.minutes"])
def test_broker_config_does_not_delete_from_a_shared_topic(cluster, shop, payroll, config):
    with pytest.raises(LabError, match=r"(?s)could delete.*shop/dev.yaml: orders"):
        cluster.up(with_orders(payroll, {}, config={config: 1}))


def test_broker_retention_may_fall_if_the_other_topics_have_their_own(cluster, shop, payroll):
    cluster.up(with_orders(shop, {"retention.ms": -1}))
    cluster.topics.add("auto-created")
    write_project(payroll.parent, "salaries", config={"log.retention.ms": 1})
    with pytest.raises(LabError, match=r"shop/dev.yaml was in use: auto-created\n"):
        cluster.up(payroll)
    cluster.topics.remove("auto-created")
    assert cluster.up(payroll) == {"orders", "salaries"}


def test_project_does_not_expire_the_offsets_topic_of_a_shared_cluster(cluster, shop, payroll):
    cluster.topics.add("__consumer_offsets")
    cluster.configs[TOPIC_RESOURCE, "__consumer_offsets"] = COMPACT
    write_project(payroll.parent, topics={"__consumer_offsets": {"config": {"cleanup.policy": "delete"}}})
    with pytest.raises(LabError, match=r"(?s)cleanup.policy could delete.*shop/dev.yaml: orders"):
        cluster.up(payroll)


def test_reset_settings_does_not_hide_a_lower_retention(cluster, shop, payroll, monkeypatch):
    cluster.up(write_project(shop.parent, "orders", config={"log.retention.ms": -1}))
    monkeypatch.setattr(up_spec, "explicit_options", lambda _: {"scenario": payroll, "reset_settings": True})
    monkeypatch.setattr(up_spec, "is_running", lambda _: False)
    chosen = up_spec.cluster_of(SimpleNamespace(params={"name": "default"}), cluster.data)
    assert up_spec.starting_spec(chosen, None).properties["log.retention.ms"] == "-1"
    assert desired_state(chosen, chosen.spec, chosen.settings).stored_configs == {"log.retention.ms": "-1"}


def test_file_with_other_records_for_a_shared_topic_is_not_advised_to_reset(cluster, shop, tmp_path):
    def with_records(file):
        (file.parent / "orders.jsonl").write_text('{"value": "a"}\n')
        file.write_text(file.read_text().replace('"orders": {}', '"orders": {"records": "orders.jsonl"}'))
        return file

    cluster.up(with_records(shop))
    assert "add --reset" in cluster.notes and "shop/dev.yaml" not in cluster.notes
    cluster.up(with_records(write_project(tmp_path / "returns", "orders")))
    assert "add --reset" not in cluster.notes
    assert f"orders belongs to {shop.resolve()}" in cluster.notes and "--name" in cluster.notes


def test_advice_to_purge_names_the_project_that_would_lose_its_data(cluster, shop, payroll):
    spec = choose_cluster({"scenario": shop}, None, None, print).spec
    stored = load_settings(cluster.data)
    image = MetadataImage(1, 1, "c")
    state = CurrentState(spec, stored.applied, image, cluster.data, {"b1": "member"}, ("b1",))
    for folder in (shop.parent, payroll.parent):
        chosen = choose_cluster({"scenario": write_project(folder, controllers=3)}, None, None, print)
        with pytest.raises(LabError, match="--purge") as raised:
            plan_changes(state, desired_state(chosen, spec, stored))
        assert ("shop/dev.yaml, with orders" in str(raised.value)) == (folder == payroll.parent)


def test_topics_of_another_file_block_a_reset_until_they_are_deleted(cluster, shop, payroll):
    cluster.up(payroll)
    for file, other in ((shop, "payroll/dev.yaml: salaries"), (payroll, "shop/dev.yaml: orders")):
        with pytest.raises(LabError, match=other):
            cluster.reset(file)
    cluster.topics.remove("salaries")
    assert cluster.reset(shop) == {"orders"}
    cluster.topics.add("salaries")  # a client of either project may have created it
    with pytest.raises(LabError, match=r"payroll/dev\.yaml was in use: salaries"):
        cluster.reset(shop)


def test_topic_stays_with_its_project_after_it_left_the_file(cluster, shop, payroll):
    cluster.up(payroll)
    cluster.up(write_project(shop.parent))
    with pytest.raises(LabError, match=r"shop/dev\.yaml: orders"):
        cluster.reset(payroll)


def test_owner_resets_although_another_project_uses_its_topic(cluster, shop, payroll):
    cluster.topics.add("scratch")
    cluster.up(write_project(payroll.parent, "orders"))
    assert cluster.reset(shop) == {"orders"}


def test_applying_a_file_does_not_give_it_the_undeclared_topics_that_it_found(cluster, payroll):
    cluster.topics = {"auto-created", "__consumer_offsets"}
    cluster.up(payroll)
    with pytest.raises(LabError, match="first applied: auto-created\n"):
        cluster.reset(payroll)


def test_moved_checkout_adopts_its_cluster(cluster, shop, tmp_path):
    cluster.topics.add("scratch")
    moved = shop.parent.rename(tmp_path / "moved") / "dev.yaml"
    assert cluster.up(moved, adopt=True) == {"orders", "scratch"}
    assert cluster.reset(moved) == {"orders"}
    with pytest.raises(LabError, match="never applied"):
        cluster.reset(write_project(shop.parent, "orders"))


def test_every_path_to_a_file_is_the_same_file(cluster, shop, tmp_path, monkeypatch):
    (tmp_path / "link").symlink_to(shop.parent)
    (tmp_path / "link.yaml").symlink_to(shop)
    monkeypatch.chdir(shop.parent)
    for path in (tmp_path / "link/dev.yaml", tmp_path / "link.yaml", "dev.yaml", "../shop/dev.yaml"):
        assert cluster.reset(path) == {"orders"}


def test_path_that_is_not_utf8_is_stored(cluster, tmp_path):
    try:
        file = write_project(tmp_path / os.fsdecode(b"caf\xe9"), "orders")
    except OSError:
        pytest.skip("this file system has only UTF-8 names")
    cluster.up(file)
    assert cluster.reset(file) == {"orders"}


def test_cluster_of_0_13_is_adopted_by_a_file_that_declares_all_its_topics(cluster, shop, payroll):
    cluster.use_settings_of_0_13()
    with pytest.raises(LabError, match=r"no record.*: orders"):
        cluster.reset(payroll)
    assert cluster.reset(shop) == {"orders"}
    cluster.topics.add("scratch")
    assert cluster.reset(shop) == {"orders"}


def test_cluster_of_0_13_is_otherwise_adopted_only_explicitly(cluster, shop, payroll):
    cluster.use_settings_of_0_13()
    cluster.up(payroll)
    with pytest.raises(LabError, match="first applied: orders"):
        cluster.reset(payroll)
    assert cluster.reset(payroll, adopt=True) == {"salaries"}


def test_only_the_owner_of_the_topics_lowers_the_brokers_retention(cluster, shop, payroll):
    cluster.up(write_project(shop.parent, "orders", config={"log.retention.ms": -1}))
    with pytest.raises(LabError, match=r"(?s)log.retention.ms could delete.*shop/dev.yaml: orders"):
        cluster.up(payroll)
    cluster.up(write_project(shop.parent, "orders", config={"log.retention.ms": 1000}))
    assert cluster.up(payroll) == {"orders", "salaries"}


@pytest.fixture
def shell(tmp_path):
    shell = QuickShell(tmp_path / "home")
    yield shell
    shell.run("down", "--purge")


def up(shell, file, *options):
    return shell.run("up", "-d", "--port", "0", "--from", str(file), *options)


def end_offset(shell, topic):
    return shell.partition(topic)["replicas"][0]["log_end_offset"]


@pytest.mark.live
@pytest.mark.thorough
def test_rejected_up_leaves_a_stopped_cluster_byte_for_byte(shell, payroll, tmp_path):
    def files():
        return {path: path.read_bytes() for path in shell.home.rglob("*") if path.is_file()}

    shop = write_project(tmp_path / "shop", "orders")
    assert up(shell, shop, "--topic", "orders:2:1").returncode == 0
    produce(shell, "orders", ["kept"])
    assert "never applied" in up(shell, payroll, "--reset").stderr
    data = shell.run_json("down")["data_directory"]
    before = files()
    assert "never applied" in up(shell, payroll, "--reset", "--reset-settings", "--rm", "--data-dir", data).stderr
    assert "cannot reduce them" in up(shell, shop).stderr
    assert files() == before
    assert up(shell, payroll, "--reset", "--adopt").returncode == 0
    assert [row["topic"] for row in shell.run_json("topic", "describe")] == ["salaries"]


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.extended_except("900000")
@pytest.mark.parametrize("timeout_max_ms", [900000, 5000])
def test_reset_aborts_a_transaction_under_latency_and_names_the_fault(shell, tmp_path, timeout_max_ms):
    config = {"transaction.state.log.num.partitions": 1, "transaction.max.timeout.ms": timeout_max_ms}
    file = write_project(tmp_path / "shop", "orders", brokers=2, config=config)
    assert up(shell, file).returncode == 0
    settings = {"transactional.id": "job", "log_level": 0, "transaction.timeout.ms": timeout_max_ms}
    producer = Producer({"bootstrap.servers": bootstrap(shell), **settings})
    producer.init_transactions(SOON_S)
    assert shell.run("break", "slow", "brokers -> brokers", "--latency", "20ms").returncode == 0
    producer.begin_transaction()
    producer.produce("orders", b"open")
    assert producer.flush(SOON_S) == 0
    done = up(shell, file, "--reset")
    assert done.returncode == 0, done.stderr
    assert "(slow b1, b2) is still active" in done.stderr
    assert end_offset(shell, "orders") == 0
    assert shell.run("break", "kill", "b2").returncode == 0
    assert "(kill b2)" in up(shell, file, "--reset").stderr


def test_unreadable_metadata_leaves_the_check_to_the_running_cluster(cluster, shop, payroll):
    chosen = choose_cluster({"scenario": payroll, "reset": True}, None, load_settings(cluster.data), print)
    with pytest.raises(LabError, match="never applied"):
        check_start("default", chosen, None, cluster.data)
    metadata = cluster.data / "c1" / METADATA_DIRECTORY
    metadata.mkdir(parents=True)
    (metadata / "unreadable").symlink_to("missing")
    with pytest.raises(LabError, match="cannot be read"):
        preview_start("default", chosen, None, cluster.data)
    check_start("default", chosen, None, cluster.data)
