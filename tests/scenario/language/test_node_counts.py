"""A count that an option or a patch gives to nodes with racks keeps them spread over those racks."""

import json

import pytest

from fencepost.scenario import ScenarioError, make_plan, read_document
from fencepost.scenario.language.project_file import located

ZONED = read_document("""
lab: v2
name: zoned
duration: 1s
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: [{id: c1, rack: a}]
""")


def racks(*overrides, document=ZONED, variant=None):
    cluster = make_plan(document, variant, overrides).document["cluster"]
    lists = (
        [{}] * nodes if isinstance(nodes, int) else nodes for nodes in (cluster["brokers"], cluster["controllers"])
    )
    return tuple("".join(node.get("rack", "-") for node in nodes) for nodes in lists)


@pytest.mark.parametrize(
    ("overrides", "expected"),
    [
        (["brokers=6"], ("abcabc", "a")),
        (["cluster/brokers=4"], ("abca", "a")),
        (["brokers=2"], ("ab", "a")),
        (["brokers=6", "brokers=3"], ("abc", "a")),
        (["controllers=3"], ("abc", "abc")),
        (["cluster={brokers: 5}"], ("abcab", "a")),
        (["brokers=[{id: b1}, {id: b2}]"], ("--", "a")),
    ],
)
def test_count_keeps_the_nodes_in_their_racks(overrides, expected):
    assert racks(*overrides) == expected


def test_count_adds_no_racks():
    assert racks("brokers=4", document=ZONED | {"cluster": {"controllers": 1}}) == ("----", "-")


@pytest.mark.parametrize("value", ["0", "-1", "2.5", "six", "1000000000"])
def test_invalid_count_is_rejected(value):
    with pytest.raises(ScenarioError, match="brokers"):
        racks(f"brokers={value}")


def with_variant(cluster, document=ZONED):
    return document | {"variants": {"other": {"patch": {"cluster": cluster}}}}


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"brokers": 6}, ("abcabc", "a")),
        ({"controllers": 3}, ("abc", "abc")),
        ({"brokers": 2, "controllers": 3}, ("ab", "aba")),
        ({"brokers": [{"id": "b1"}, {"id": "b2"}]}, ("--", "a")),
        ({"combined": True, "controllers": 3}, ("abc", "---")),
    ],
)
def test_variant_and_project_file_change_the_nodes_as_options_do(tmp_path, changes, expected):
    (tmp_path / "dev.yaml").write_text(json.dumps(ZONED))
    over_file = {"from": "dev.yaml", **changes}
    plain = ZONED | {"cluster": {}}
    assert racks(*(f"cluster/{key}={json.dumps(value)}" for key, value in changes.items())) == expected
    assert racks(document=with_variant(changes), variant="other") == expected
    assert racks(document=located(ZONED | {"cluster": over_file}, tmp_path)) == expected
    assert racks(document=located(with_variant(over_file, plain), tmp_path), variant="other") == expected


def test_variant_with_a_project_file_without_racks_gets_none(tmp_path):
    (tmp_path / "dev.yaml").write_text(json.dumps(ZONED | {"cluster": {"brokers": 2, "controllers": 1}}))
    (tmp_path / "prod.yaml").write_text(json.dumps(ZONED))
    document = with_variant({"from": "dev.yaml"}, ZONED | {"cluster": {"from": "prod.yaml"}})
    assert racks(document=located(document, tmp_path), variant="other") == ("--", "-")
