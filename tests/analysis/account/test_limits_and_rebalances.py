"""Accounts of harms that no broker's timer decides: size limits, round trips, long transactions and rebalances."""

from unittest.mock import patch

import pytest
from tests.analysis.account.account_links import links
from tests.analysis.account.waiting_runs import main_parts
from tests.analysis.account.worker_runs import DISTANT, NONE_FAILED, PROMPT_READS, WORKER, simulated, story

from fencepost.analysis.account import of_group
from fencepost.analysis.report import harm
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadEnded, WorkloadFailed

pytestmark = pytest.mark.thorough

SHOP = "shop: {produce: orders, rate: 4/s}"


def test_record_that_a_broker_finds_too_large_names_only_the_limit_of_its_topic():
    client = "shop: {produce: orders, rate: 1/s, count: 1, size: 2KB}"
    run = simulated(client, NONE_FAILED, topic="{config: {max.message.bytes: 1000}}", duration="2s")
    assert story(run) == ["send-rejected max.message.bytes=1000", "gave-up"]


@pytest.mark.parametrize(
    ("timestamp", "config", "limits"),
    [
        ("2h", "", "message.timestamp.after.max.ms=3600000"),
        (
            "-2h",
            f"message.timestamp.before.max.ms: 5000, message.timestamp.after.max.ms: {2**63 - 1}",
            "message.timestamp.before.max.ms=5000",
        ),
    ],
)
def test_record_with_an_invalid_timestamp_names_the_limits_of_its_topic(timestamp, config, limits):
    client = f"shop: {{produce: orders, rate: 1/s, count: 1, timestamp: {timestamp}}}"
    run = simulated(client, NONE_FAILED, topic=f"{{config: {{{config}}}}}", duration="2s")
    assert story(run) == [f"send-rejected {limits}", "gave-up"]


def test_writes_that_are_rejected_at_once_wait_for_no_partition():
    client = "shop: {produce: orders, rate: 1/s, size: 2KB}"
    run = simulated(client, NONE_FAILED, topic="{config: {max.message.bytes: 1000}}", duration="3s")
    assert harm.harms(run.result)[0] == "Writes had not resumed when the run ended."


def test_send_that_a_former_leader_rejects_names_the_change_of_leader():
    client = "shop: {produce: orders, rate: 200/s, acks: 1, config: {retries: 0}}"
    topic = "{replicas: [[b1, b2]]}"
    run = simulated(client, NONE_FAILED, steps="{at: 1s, stop: b1}", cluster="brokers: 3", topic=topic, duration="2s")
    assert story(run) == ["stopped", "elected", "send-rejected", "gave-up retries=0"]


def test_distant_consumer_that_falls_behind_names_the_size_of_its_fetches():
    worker = f"w: {{{WORKER}, rack: far, config: {{max.partition.fetch.bytes: 4096}}}}"
    run = simulated(
        f"shop: {{produce: orders, rate: 8/s, size: 3KB, rack: a}}, {worker}", PROMPT_READS, cluster=DISTANT
    )
    assert main_parts(run.result.accounts[0]) == ["full-fetch max.partition.fetch.bytes=4096"]


@pytest.mark.parametrize(
    ("keys", "queues"),
    [("size: 10KB", [["batch.size=16384", "max.in.flight.requests.per.connection=1"]]), ("size: 100B", [])],
    ids=["full batches", "small batches"],
)
def test_distant_producer_names_its_batches_only_if_they_queue(keys, queues):
    config = "max.in.flight.requests.per.connection: 1"
    client = f"shop: {{produce: orders, rate: 8/s, {keys}, rack: far, config: {{{config}}}}}"
    run = simulated(client, "always: delay(shop) < 400ms, between: [4s, end]", cluster=DISTANT)
    assert [list(map(str, link.configs)) for link in links(run, "send-queue")][:1] == queues


@pytest.mark.parametrize(
    ("step", "part"),
    [("", "transaction transaction=6s"), ("{at: 2s, kill: shop}", "transaction transaction.timeout.ms=9000")],
    ids=["long", "abandoned"],
)
def test_open_transaction_names_its_length_only_if_its_producer_ends_it(step, part):
    writer = "produce: orders, rate: 2/s, transactional-id: t, transaction: 6s, config: {transaction.timeout.ms: 9000}"
    reader = f"w: {{{WORKER}, config: {{isolation.level: read_committed}}}}"
    other = ", other: {produce: orders, rate: 2/s}" if step else ""
    run = simulated(f"shop: {{{writer}}}, {reader}{other}", PROMPT_READS, steps=step)
    assert main_parts(run.result.accounts[0])[-1] == part
    assert not any(link.wait_s > 0.01 for link in links(run, "linger"))


def test_failed_limit_on_rebalances_names_the_session_that_expired():
    workers = f"w: {{{WORKER}, instances: 2, config: {{session.timeout.ms: 6000, heartbeat.interval.ms: 500}}}}"
    run = simulated(
        f"{SHOP}, {workers}",
        "always: rebalances(g) < 2, between: [3s, end]",
        steps="{at: 4s, pause: w-2, for: 7s}",
        duration="14s",
    )
    assert story(run)[:2] == ["paused", "removed session.timeout.ms=6000"]


def test_group_does_not_wait_for_a_member_whose_coordinator_is_isolated():
    steps = "{at: 4s, isolate: 'coordinator(group:g)', for: 12s}"
    clients, topic = f"{SHOP}, w: {{{WORKER}}}", "{partitions: 3, replication-factor: 3}"
    run = simulated(clients, PROMPT_READS, steps=steps, cluster="brokers: 3", topic=topic, duration="18s")
    assert run.result.accounts[0].harm.kind == "read-wait"
    assert links(run, "member-away") == []


def test_account_of_a_deployment_grows_linearly_with_the_members_of_its_group():
    def lookups(members):
        # The deployment must overlap a rebalance, and the first join of a new group provides one.
        member = "consume: orders, group: g, config: {auto.offset.reset: earliest}"
        clients = f"shop: {{produce: orders, rate: 12/s}}, w: {{{member}, instances: {members}}}"
        check = "always: delay(group:g) < 1s, between: [3s, end]"
        step = "{at: 3s, rolling-restart: w, surge: 100%, up: 0s}"
        with patch.object(of_group, "last_by", wraps=of_group.last_by) as last_by:
            run = simulated(clients, check, steps=step, topic=f"{{partitions: {members}}}")
        assert links(run, "assigned") and links(run, "shut-down")
        return last_by.call_count

    assert lookups(32) < 5 * lookups(8)


@pytest.mark.extended
def test_aiokafka_member_whose_poll_is_cancelled_by_its_library_restarts():
    workers = f"w: {{{WORKER}, library: aiokafka, instances: 2, work: 14s, config: {{max.poll.interval.ms: 10000}}}}"
    clients = f"shop: {{produce: orders, rate: 1/s, count: 2, starts: 8s}}, {workers}"
    run = simulated(clients, "always: rebalances(g) < 9", topic="{partitions: 2}", duration="30s")
    assert "cannot read orders: CancelledError" in {one.event.problem for one in select(run.trace, WorkloadFailed)}
    assert not any("stuck" in one.event.problem for one in select(run.trace, WorkloadEnded))
