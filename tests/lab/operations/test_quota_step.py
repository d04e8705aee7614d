"""The arguments of the quota step. The quota-grows-lag incident tests its effect."""

import pytest

from fencepost.lab.quantities import parse_duration_us
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.errors import ScenarioError

SCENARIO = "lab: v2\nname: limited\ncluster: {topics: {orders: {}}}\nclients: {shop: {produce: orders}}\n"


@pytest.mark.parametrize(
    ("quota", "message"),
    [
        ("{client: shopp, producer-byte-rate: 1KB/s}", "did you mean shop"),
        ("{client: shop}", "needs producer-byte-rate or consumer-byte-rate"),
        ("{producer-byte-rate: 1KB/s}", "needs a client or a user"),
        ("{user: shop, producer-byte-rate: none}", "no users"),
    ],
)
def test_quota_without_effect_is_rejected(quota, message):
    with pytest.raises(ScenarioError, match=message):
        make_plan(read_document(f"{SCENARIO}steps: [{{id: limit, at: 1s, quota: {quota}}}]"))


def test_duration_accepts_days():
    assert parse_duration_us("30d") == parse_duration_us("720h")
