"""A count that an option gives to nodes with racks keeps them spread over those racks."""

import pytest

from fencepost.scenario import ScenarioError, make_plan, read_document

ZONED = read_document("""
lab: v2
name: zoned
duration: 1s
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: [{id: c1, rack: a}]
""")


def racks(*overrides, document=ZONED):
    cluster = make_plan(document, None, overrides).document["cluster"]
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
