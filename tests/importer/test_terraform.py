"""`fencepost import` reads Terraform as far as the files determine it, and reports the rest."""

import json
from pathlib import Path

import pytest

from fencepost import LabError

MSK = (Path(__file__).parent / "samples" / "msk.tf").read_text()
UNKNOWN_ZONES = MSK.replace("aws_subnet.kafka[*].id", "module.vpc.private_subnets")


def topic(name, more=""):
    return f'resource "kafka_topic" "t" {{\n name = {name}\n partitions = 1\n replication_factor = 1\n{more}\n}}\n'


def racks(document):
    return [broker.get("rack") for broker in document["cluster"]["brokers"]]


def test_cluster_has_its_brokers_zones_topics_and_the_defaults_of_msk(imported):
    document, notes = imported(MSK)
    assert racks(document) == ["zone-1", "zone-2", "zone-3"] * 2
    assert document["cluster"]["config"] == {
        "auto.create.topics.enable": False,
        "default.replication.factor": 3,
        "log.retention.hours": 72,
        "min.insync.replicas": 2,
        "unclean.leader.election.enable": True,
    }
    sizes = {name: list(map(len, each["replicas"])) for name, each in document["cluster"]["topics"].items()}
    assert sizes == {"shop.orders": [3] * 4, "shop.scratch": [1]}
    assert "cannot be resolved): retention.ms of shop.orders" in notes


def test_variable_files_override_defaults_in_terraforms_order(imported, tmp_path):
    (tmp_path / "terraform.tfvars").write_text("zones = 2")
    document, _ = imported(MSK)
    assert (racks(document), document["cluster"]["config"]["min.insync.replicas"]) == (["zone-1", "zone-2"] * 2, 1)
    (tmp_path / "prod.tfvars").write_text('zones = "3"')
    assert len(racks(imported(tmp_path / "prod.tfvars", MSK)[0])) == 6


def test_local_module_gets_its_callers_values(imported, tmp_path):
    (tmp_path / "msk").mkdir()
    (tmp_path / "msk" / "main.tf").write_text(MSK)
    (tmp_path / "locals.tf").write_text("locals { zones = 2 }")
    assert len(racks(imported('module "kafka" {\n source = "./msk"\n zones = local.zones\n}')[0])) == 4


def test_configuration_that_the_cluster_does_not_name_is_left_out(imported):
    document, notes = imported(MSK.replace("configuration_info", "other"))
    assert "log.retention.hours" not in document["cluster"]["config"]
    assert "does not name): aws_msk_configuration.shop" in notes


@pytest.mark.parametrize("instance", ['"express.m7g.large"', "data.a.b.c"])
def test_unknown_default_of_msk_is_reported(imported, instance):
    document, notes = imported(MSK.replace('"kafka.m7g.large"', instance))
    assert "unclean.leader.election.enable" not in document["cluster"]["config"]
    assert "MSK's is unknown for these brokers: unclean" in notes


def test_pinned_revision_is_reported(imported):
    assert "revision" not in imported(MSK)[1]
    assert "an earlier one" in imported(MSK.replace("aws_msk_configuration.shop.latest_revision", "1"))[1]


def test_rack_option_supplies_unresolved_zones(imported):
    assert racks(imported(UNKNOWN_ZONES, rack=["a=1,2,3", "b=4,5,6"])[0]) == [*"aaabbb"]


def test_state_is_read_with_its_modules(imported):
    nodes = [{"client_subnets": ["a", "b"], "instance_type": "kafka.m5.large"}]
    values = {
        "aws_msk_cluster": {
            "kafka_version": "3.6.0",
            "number_of_broker_nodes": 6,
            "broker_node_group_info": nodes,
            "configuration_info": [{"arn": "x"}],
        },
        "aws_msk_configuration": {"arn": "x", "server_properties": "min.insync.replicas=2"},
        "aws_msk_topic": {"name": "t", "partition_count": 1, "replication_factor": 2, "configs": '{"flush.ms": "5"}'},
    }
    module = {"resources": [{"type": kind, "address": f"{kind}.a", "values": own} for kind, own in values.items()]}
    document, notes = imported(
        json.dumps({"terraform_version": "1.9.0", "values": {"root_module": {"child_modules": [module]}}})
    )
    assert (racks(document), document["cluster"]["config"]["min.insync.replicas"]) == (["zone-1", "zone-2"] * 3, 2)
    assert document["cluster"]["topics"]["t"]["config"] == {"flush.ms": 5}
    assert "ZooKeeper" in notes


@pytest.mark.parametrize(
    ("name", "more", "names"),
    [
        ('"t${count.index}"', "count = 1 > 2 || !false ? 2 : 0", ["t0", "t1"]),
        ("each.value", 'for_each = toset(["b", "a", "b"])', ["a", "b"]),
        ("each.key", 'for_each = { for t in [{ n = "a" }, { n = "b" }] : t.n => t if t.n != "a" }', ["b"]),
        ('format("%s-%d", try({}.missing, "a"), 6 / 2)', "", ["a-3"]),
        ('join(".", [for k, v in { b = 1, a = 2 } : "${k}${v}"])', "", ["a2.b1"]),
        ('lookup(merge([{ a = "x" }, { a = "y" }]...), "a", "z")', "", ["y"]),
        ('try(element(["a", "b", "c"], 4 / 2), "guess")', "", ["c"]),
        ('lookup({ "1" = "a" }, 1, "guess")', "", ["a"]),
        ('try(["a"][-1], slice(["a"], 0, 2)[0], toset(["a"])[0], length(null), "b")', "", ["b"]),
        ('try(tostring(null), "guess") == null ? "a" : "b"', "", ["a"]),
        ('try(yamldecode("1: a")["1"], "guess")', "", ["a"]),
        ('"t${length(toset([1, 1, 2]))}${ceil(3 / 2)}${floor(3 / 2)}"', "", ["t221"]),
        ('one(distinct(compact(["a", "", "a"])))', "", ["a"]),
        ('join("", [{ n = ["a", "b"] }, { n = ["c"] }].*.n[0])', "", ["ab"]),
        ('coalesce("", "a", data.b.c.d)', "", ["a"]),
    ],
)
def test_expressions_are_evaluated(imported, name, more, names):
    assert list(imported(topic(name, more))[0]["cluster"]["topics"]) == names


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (MSK.replace("default = 3", ""), "number_of_broker_nodes .* depends on var.zones, which has no value"),
        (MSK.replace("3 * 24", "data.a.b.c"), "server_properties .* depends on data.a.b.c"),
        (MSK.replace("= aws_msk_configuration.shop.arn", "= var.arn"), "configuration that is not in the input"),
        (MSK.replace('"retention.ms"', '"min.insync.replicas"'), r"min.insync.replicas of kafka_topic.all\[orders\]"),
        (UNKNOWN_ZONES, "client_subnets"),
        (topic('try(var.missing, "guess")'), "var.missing"),
        (topic("uuid()"), r"uuid\(\), which is not supported"),
        (topic("local.a") + "locals { a = local.a }", "local.a"),
        (topic('"hunter2" + 1'), "invalid expression"),
        (topic('"t"', "count = module.a.size"), "number of instances"),
        (topic('"hunter2" ='), "line 2, is not valid Terraform"),
        ('module "msk" { source = "vendor/msk/aws" }', "has no aws_msk_cluster"),
        (topic('try(lower(3), "guess")'), r"arguments of lower\(\)"),
        (topic('coalesce(data.a.b.c, "guess")'), "data.a.b.c"),
        (MSK.replace("aws_msk_configuration.shop.arn", 'coalesce("x", aws_msk_configuration.shop.arn)'), "not in the"),
        (MSK.replace("default = 3", "default = 0"), "is 0"),
        (MSK.replace("<<-END", "<<-END "), "spaces after the heredoc"),
        (topic('\u00a0"t"'), "invisible character U.00A0"),
    ],
    ids=range(18),
)
def test_value_that_cannot_be_resolved_is_reported(imported, text, cause):
    with pytest.raises(LabError, match=cause) as raised:
        imported(text)
    assert raised.value.exit_code == 2
    assert "hunter2" not in str(raised.value)
