"""Exploration keeps the guarantees that a file states, and names the checks and faults that it leaves out."""

import json

import pytest
from tests.cli.in_process import run_in_process

from fencepost.scenario import ScenarioError, explored, make_plan, read_document, try_document
from fencepost.scenario.explore.budget import TRANSACTIONS_SETTLED, schedules_of
from fencepost.scenario.explore.omissions import omissions
from fencepost.scenario.language.document import with_override

ORDERS = """
lab: v2
name: orders
duration: 8s
cluster:
  controllers: 1
  profile: fast
  topics: {orders: {replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  shop: {produce: orders, rate: 20/s}
steps:
  - {id: crash, at: 1s, kill: b1, as: victim}
"""
SCRATCH = "cluster/topics/scratch={replication-factor: 1}"


def orders(*overrides):
    document = read_document(ORDERS)
    for override in overrides:
        document = with_override(document, override)
    return document


def notes(document):
    return "\n".join(omissions(schedules_of(document)))


def checks_of(document):
    return {check.id: check for check in make_plan(explored(document, 1)).checks}


@pytest.mark.parametrize(
    ("check", "is_kept"),
    [
        ("finally: no-lost-acks", True),
        ("finally: no-duplicates, topic: orders, client: shop", True),
        ("always: isr-has-all-committed", True),
        ("finally: lost == 0", True),
        ("finally: 3 > duplicates", True),
        ("finally: lost > 0", False),
        ("finally: acked > 100", False),
        ("finally: no-lost-acks, verdict: violated", False),
        ("finally: no-lost-acks, verdict: any", False),
        ("finally: no-lost-acks, topic: later", False),
        ("always: log-matching, within: 1s, of: crash", False),
        ("always: outage(shop) < 5s", False),
        ("sometimes: leader(orders-0) != $victim", False),
    ],
)
def test_check_is_either_kept_or_named(check, is_kept):
    document = orders("clients/shop/acks=1", f"expect=[{{id: mine, {check}}}]")
    assert ("mine" in checks_of(document)) == is_kept
    assert ("not checked: mine (" in notes(document)) != is_kept


@pytest.mark.parametrize("check", ["finally: no-lost-ack", "never: lost > 0"])
def test_invalid_guarantee_is_rejected(check):
    with pytest.raises(ScenarioError, match="expect/mine: "):
        schedules_of(orders(f"expect=[{{id: mine, {check}}}]"))


def test_check_with_the_id_of_a_built_in_check_does_not_replace_it():
    checks = checks_of(orders("expect=[{id: no-lost-acks, finally: per-key-order}]"))
    assert checks["no-lost-acks"].statement == "per-key-order"
    assert checks["explore-no-lost-acks"].statement == "no-lost-acks"


def test_guarantee_that_the_settings_lack_is_named():
    assert "not checked" not in notes(orders())
    assert "not checked: no-lost-acks, " in notes(orders("clients/shop/acks=1"))


def test_topic_with_one_replica_rules_out_wipes_only_if_it_has_records():
    assert schedules_of(orders(SCRATCH)).guarantees == schedules_of(orders()).guarantees
    assert "wipe" not in notes(orders(SCRATCH))
    for use in ("clients/logger={produce: scratch}", "cluster/topics/scratch/records=5"):
        assert "wipe of a broker, because Kafka may then lose records of scratch" in notes(orders(SCRATCH, use))


def test_transactions_on_a_compacted_topic_are_checked_unless_markers_expire():
    compacted = orders(
        "cluster/topics/orders/config/cleanup.policy=compact",
        "clients/shop={produce: orders, keys: 3, transactional-id: shop, transaction: 1s}",
    )
    assert checks_of(compacted).keys() >= set(TRANSACTIONS_SETTLED)
    expiring = with_override(compacted, "cluster/topics/orders/config/delete.retention.ms=1000")
    assert all(name in notes(expiring) for name in TRANSACTIONS_SETTLED)


@pytest.mark.thorough
@pytest.mark.parametrize("statement", ["no-lost-acks", "lost == 0"])
def test_permitted_loss_fails_the_guarantee_of_the_file(statement):
    schedules = schedules_of(orders("clients/shop/acks=1", f"expect=[{{id: durable, finally: {statement}}}]"))
    trials = (try_document(schedules(seed), seed, "", is_hashing=False) for seed in range(1, 13))
    assert next(trial.failure for trial in trials if trial.failure).checks == ("durable",)


@pytest.mark.thorough
@pytest.mark.parametrize(("optional", "exit_code"), [("false", 3), ("true", 0)])
def test_guarantee_that_no_seed_decided_is_inconclusive(tmp_path, optional, exit_code):
    file = tmp_path / "orders.yaml"
    file.write_text(json.dumps(orders(f"expect=[{{id: atomic, finally: transactions-atomic, optional: {optional}}}]")))
    result = run_in_process("explore", file, "--seed", "1", directory=tmp_path)
    assert result.returncode == exit_code, result.stderr
    assert "evidence for atomic" in result.stderr
    assert "not injected: power-off of all brokers" in result.stderr
