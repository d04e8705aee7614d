"""A command that starts an imported cluster for the user's own clients names what the import left out."""

import json
from itertools import product

import pytest

from fencepost.cli.clusters.up_spec import choose_cluster
from fencepost.cli.runs.scenario_files import load
from fencepost.scenario.language.project_file import read_project


def write_project(file, source, **keys):
    file.write_text(json.dumps({"lab": "v2", "name": "dev", "cluster": {"from": source.name}, **keys}))
    return file


@pytest.fixture(params=product(["up", "test"], [0, 1, 2]), ids=lambda each: "{} through {} files".format(*each))
def notices(request, tmp_path):
    command, depth = request.param

    def read(topics, placement, **keys):
        cluster = {"brokers": 1, "topics": {name: {"partitions": count} for name, count in topics.items()}}
        imported = {"topics": [{"placement": placement}], **keys}
        file, lines = tmp_path / "imported.yaml", []
        file.write_text(json.dumps({"lab": "v2", "name": "real", "cluster": cluster, "imported": imported}))
        for level in range(depth):
            file = write_project(tmp_path / f"dev-{level}.yaml", file)
        if command == "up":
            choose_cluster({"scenario": file}, None, None, lines.append)
        else:
            read_project(file, notify=lines.append)
        return lines

    return read


def test_missing_topics_partitions_and_brokers_are_named(notices):
    placement = "orders 1 2 1\nrefunds 1\naudit 2\nusers 1\n__consumer_offsets 1 2"
    (notice,) = notices({"orders": 2, "users": 1}, placement, **{"stand-ins": {"b1": "b1", "b2": "b1"}})
    assert "--full" in notice
    assert "It lacks 2 topics (audit, refunds), partitions (orders has 2 of 3) and 1 broker (b2)" in notice


def test_topic_that_the_user_has_completed_is_not_named(notices):
    assert notices({"orders": 3}, "orders 1 1 1") == []


def test_topic_that_is_only_split_by_replica_count_is_not_reduced(notices):
    parts = {"orders.with-2-replicas": "orders"}
    assert notices({"orders": 1, "orders.with-2-replicas": 1}, "orders 1 1,2", parts=parts) == []


def test_scenario_names_the_omissions_of_its_cluster_once(tmp_path, capsys):
    cluster, imported = {"brokers": 1, "topics": {"orders": {}}}, {"topics": [{"placement": "orders 1\naudit 1"}]}
    source = tmp_path / "imported.yaml"
    source.write_text(json.dumps({"lab": "v2", "name": "real", "cluster": cluster, "imported": imported}))
    variants = {"again": {"patch": {"cluster": {"from": source.name}}}}
    load(write_project(tmp_path / "shop.yaml", source, variants=variants))
    assert capsys.readouterr().err.count("It lacks 1 topic (audit).") == 1
