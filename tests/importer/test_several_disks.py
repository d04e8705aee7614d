"""`fencepost import` turns JBOD volumes and `log.dirs` into log directories."""

import pytest
import yaml

from fencepost.scenario import make_plan, run_in_simulation

DATA = "/var/lib/kafka/data-"


def strimzi(*volumes):
    storage = {"type": "jbod", "volumes": [{"type": "persistent-claim", **volume} for volume in volumes]}
    pool = {"replicas": 2, "roles": ["broker"], "storage": storage}
    return yaml.safe_dump_all([{"kind": "Kafka", "spec": {"kafka": {}}}, {"kind": "KafkaNodePool", "spec": pool}])


def broker(number, settings):
    return f"node.id={number}\n{settings}"


@pytest.mark.parametrize(
    ("texts", "paths", "metadata"),
    [
        ([strimzi({"id": 0})], (), ""),
        ([strimzi({"id": 10}, {"id": 2})], (f"{DATA}2", f"{DATA}10"), f"{DATA}2"),
        ([strimzi({"id": 0}, {"id": 1, "kraftMetadata": "shared"})], (f"{DATA}0", f"{DATA}1"), f"{DATA}1"),
        ([broker(1, "log.dirs=/a, /b/,")], ("/a", "/b"), "/a"),
        ([broker(1, "log.dir=/a,/b\nmetadata.log.dir=/m")], ("/a", "/b"), "/m"),
        ([broker(1, "log.dirs=/a,/b\nzookeeper.connect=z:2181")], ("/a", "/b"), "/metadata-in-zookeeper"),
        ([broker(1, "log.dirs=/a,/b,/c"), broker(2, "log.dirs=/d,/e")], ("/d", "/e"), "/d"),
        ([broker(1, "log.dirs=/a,/b"), broker(2, "log.dirs=/a")], (), ""),
        ([broker(1, "log.dirs=/a,/a")], (), ""),
    ],
    ids=range(9),
)
def test_brokers_get_the_directories_of_the_one_with_the_fewest(imported, texts, paths, metadata):
    document, notes = imported(*texts)
    assert tuple(make_plan(document).cluster.log_dirs) == (paths, metadata)
    assert ("smallest number of log directories" in notes) == (len(texts) > 1)


@pytest.mark.thorough
def test_imported_jbod_cluster_survives_a_rolling_restart(imported):
    document, _ = imported(strimzi({"id": 0}, {"id": 1}))
    assert run_in_simulation(make_plan(document, "broker-restart"), 1, "").result.verdict == "as-expected"
