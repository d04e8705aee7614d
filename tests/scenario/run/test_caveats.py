"""A check that holds says what it did not cover, however the scenario was run."""

import pytest

import fencepost
from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

CLUSTER = """
lab: v2
name: caveats
duration: 5s
cluster: {brokers: 3, controllers: 1, topics: {orders: {replicas: [[b1]]}}}
"""
PRODUCER = "clients: {shop: {produce: orders, rate: 4/s}}"


def caveats(text):
    result = run_in_simulation(make_plan(read_document(CLUSTER + text)), 1, "").result
    assert result.verdict == "as-expected"
    return result.caveats


def test_never_says_that_its_value_was_missing():
    text = f"""{PRODUCER}
steps: [{{at: 2s, kill: b1}}]
expect: [{{never: lag(orders-0) > 5}}, {{never: acked(shop) > 100}}]
"""
    assert caveats(text) == {"check-1": "It could not fail while a value in it was missing, first at 2.0s."}


def test_invariant_says_that_its_scope_was_cut_short():
    text = f"""{PRODUCER}
steps: [{{at: 2s, pause: b2}}]
expect: [{{always: no-lost-acks, within: 60s, of: step-1}}, {{always: no-lost-acks, within: 3s, of: step-1}}]
"""
    assert caveats(text) == {"check-1": "Its scope was cut short at 5.0s. Raise `duration`."}


def test_consumer_without_a_group_is_named_if_it_read_aborted_records():
    text = """
clients:
  shop: {produce: orders, rate: 4/s, transactional-id: shop, transaction: 1s, abort-every: 2}
  careless: {consume: orders}
  careful: {consume: orders, config: {isolation.level: read_committed}}
expect: [{finally: aborted-never-read}, {finally: aborted-never-read, client: careful}]
"""
    found = caveats(text)
    assert list(found) == ["check-1"]
    assert found["check-1"].startswith("Consumer careless processed aborted records, but was not checked")


def test_sweeps_and_python_keep_the_caveat_of_a_check(tmp_path):
    path = tmp_path / "undisturbed.yaml"
    path.write_text(f"""{CLUSTER}{PRODUCER}
steps: [{{at: 1s, pause: b2}}]
expect: [{{eventually: all-partitions-led, within: 2s, of: step-1}}]
""")
    caveat = "It was already true at 1.0s and stayed true until 5.0s, so it shows no recovery"
    assert fencepost.run(path).warnings == [f"check check-1: {caveat}."]
    swept = fencepost.sweep(path, vary={"step-1/at": ["1s", "2s"]}, jobs=1)
    assert swept.warnings == [f"check check-1, for example: {caveat} (all rows)"]
