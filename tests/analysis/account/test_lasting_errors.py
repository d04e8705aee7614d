"""A retry is never the cause: an account names what makes the error, and a config that does not fit the cluster."""

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

SHOP = "shop: {produce: orders, rate: 2/s}"
CLERK = "clerk: {produce: orders, rate: 2/s, transactional-id: clerk, transaction: 1s}"
EARLIEST = "config: {auto.offset.reset: earliest}"
SHARES_EARLIEST = "group.share.auto.offset.reset: earliest"
ALONE = "brokers: 1, controllers: 1, topics: {orders: {partitions: 2}}"
PAIR = "brokers: 2, controllers: 1, topics: {orders: {replicas: [[b1, b2]]}}"


def result_of(cluster, clients, steps="", duration="5s", expect=""):
    scenario = f"""
        lab: v2
        name: lasting
        duration: {duration}
        overtime: false
        cluster: {{{cluster}}}
        clients: {{{clients}}}
        steps: [{steps}]
        expect: [{expect}]"""
    return run_in_simulation(make_plan(read_document(scenario), None, ()), 1, "", is_hashing=False).result


def seconds_of(account, kind):
    return sum(part.wait_s for part in account.parts if part.kind == kind)


def named(account, kind):
    return {str(config) for link in account.links if link.kind == kind for config in link.configs}


def failing(api, error, length="4s"):
    return f"{{id: root, at: 1s, fail: brokers, apis: [{api}], error: {error}, for: {length}}}"


LASTING = {
    "transaction topic": (
        f"{ALONE}, config: {{transaction.state.log.replication.factor: 3}}",
        CLERK,
        "",
        "too-few-brokers transaction.state.log.replication.factor=3",
    ),
    "offsets topic": (
        f"{ALONE}, config: {{offsets.topic.replication.factor: 2}}",
        f"{SHOP}, w: {{consume: orders, group: g, {EARLIEST}}}",
        "",
        "too-few-brokers offsets.topic.replication.factor=2",
    ),
    "share topic": (
        f"{ALONE}, config: {{share.coordinator.state.topic.replication.factor: 3, {SHARES_EARLIEST}}}",
        f"{SHOP}, w: {{consume: orders, share-group: g}}",
        "",
        "too-few-brokers share.coordinator.state.topic.replication.factor=3",
    ),
    "share sessions": (
        f"{ALONE}, config: {{group.share.max.share.sessions: 1, group.share.max.size: 1, {SHARES_EARLIEST}}}",
        f"{SHOP}, w: {{consume: orders, share-group: g}}, v: {{consume: orders, share-group: h}}",
        "",
        "rejected-again group.share.max.share.sessions=1",
    ),
    "topic that is not created on demand": (
        f"{ALONE}, config: {{auto.create.topics.enable: false}}",
        "shop: {produce: later, rate: 2/s}",
        "{at: 4s, create-topic: {topic: later}}",
        "no-topic auto.create.topics.enable=false",
    ),
    "topic with too many replicas": (
        f"{ALONE}, config: {{default.replication.factor: 3}}",
        "shop: {produce: later, rate: 2/s}",
        "{at: 4s, create-topic: {topic: later, replication-factor: 1}}",
        "too-few-brokers default.replication.factor=3",
    ),
    "transaction log below its minimum": (
        f"{PAIR}, config: {{transaction.state.log.replication.factor: 2, transaction.state.log.min.isr: 2}}",
        CLERK,
        "{at: 1s, stop: b2, for: 4s}",
        "min-isr transaction.state.log.min.isr=2",
    ),
    "injected into writes": (ALONE, SHOP, failing("Produce", "NOT_ENOUGH_REPLICAS"), "rejected-again"),
    "injected into commits": (ALONE, CLERK, failing("EndTxn", "CONCURRENT_TRANSACTIONS"), "rejected-again"),
}


@pytest.mark.extended_except("injected into writes|on demand|too many")
@pytest.mark.parametrize(("cluster", "clients", "steps", "expected"), LASTING.values(), ids=LASTING)
def test_wait_behind_a_repeated_error_goes_to_its_reason(cluster, clients, steps, expected):
    accounts = result_of(cluster, clients, steps, "15s" if "share" in clients else "6s").accounts
    longest = max(accounts[0].parts, key=lambda part: part.wait_s)
    assert " ".join((longest.kind, *map(str, longest.configs))) == expected
    assert all(seconds_of(one, "retry") < one.wait_s / 2 for one in accounts if one.wait_s)


def test_backoff_keeps_the_time_after_the_error_has_gone():
    shop = "shop: {produce: orders, rate: 2/s, config: {retry.backoff.ms: 3000, retry.backoff.max.ms: 3000}}"
    account = result_of(ALONE, shop, failing("Produce", "NOT_ENOUGH_REPLICAS", "600ms")).accounts[0]
    assert seconds_of(account, "retry") > 0.7 * account.wait_s


def test_wait_behind_earlier_requests_is_no_part_of_one_commit():
    steps = "{at: 1s, slow: b1 -> b2, latency: 400ms, for: 8s}, {at: 1s, slow: b2 -> b1, latency: 400ms, for: 8s}"
    account = result_of(PAIR, "shop: {produce: orders, rate: 10/s}", steps, "10s").accounts[0]
    assert 0.5 < seconds_of(account, "follower") < 1.3
    assert seconds_of(account, "earlier-requests") > 2
    assert named(account, "earlier-requests") == {"max.in.flight.requests.per.connection=5"}


@pytest.mark.parametrize(("timestamp", "retention_ms", "is_backdated"), [("-30d", 60000, True), ("0s", 1000, False)])
def test_deletion_names_the_timestamps_only_if_they_made_it_early(timestamp, retention_ms, is_backdated):
    timers = "log.retention.check.interval.ms: 500, log.initial.task.delay.ms: 500, log.roll.ms: 500"
    cluster = f"{ALONE}, config: {{log.retention.ms: {retention_ms}, {timers}}}"
    clients = f"shop: {{produce: orders, rate: 4/s, timestamp: {timestamp}}}, r: {{consume: orders, {EARLIEST}}}"
    accounts = result_of(cluster, clients, "{at: 1s, pause: r, for: 5s}", "7s").accounts
    history = next(account for account in accounts if account.harm.kind == "read")
    configs = {config.name for config in history.configs}
    assert ("message.timestamp.type" in configs, "retention.ms" in configs) == (is_backdated, not is_backdated)


def test_full_disk_names_the_topic_that_filled_it():
    cluster = f"{ALONE}, storage: {{capacity: 2MB}}, config: {{log.retention.bytes: 1500000}}"
    account = result_of(cluster, "shop: {produce: orders, rate: 10/s, size: 100KB}").accounts[0]
    assert named(account, "disk-filled") == {"retention.bytes=1500000"}
    assert "replication.factor" not in {config.name for config in account.configs}


def test_disk_that_a_step_fills_is_not_put_down_to_retention():
    account = result_of(ALONE, SHOP, "{id: root, at: 1s, disk-full: b1, for: 3s}").accounts[0]
    assert account.steps == ("root",)
    assert not named(account, "disk-filled")


def test_share_group_without_its_topic_is_named_although_no_record_waited():
    cluster = f"{ALONE}, config: {{share.coordinator.state.topic.replication.factor: 3}}"
    result = result_of(cluster, f"{SHOP}, w: {{consume: orders, share-group: g}}")
    assert "share.coordinator.state.topic.replication.factor=3, with 1 broker" in result.obstacles[0]
    assert [check.id for check in result.checks if check.outcome == "violated"] == ["clients-recover"]


@pytest.mark.parametrize("steps", ["", "{at: 3s, delete-topic: {topic: idle}}"], ids=["kept", "deleted"])
@pytest.mark.extended_except("deleted")
def test_share_member_with_nothing_to_read_recovers(steps):
    cluster = "brokers: 1, controllers: 1, topics: {orders: {partitions: 1}, idle: {partitions: 1}}"
    result = result_of(cluster, f"{SHOP}, w: {{consume: idle, share-group: g, instances: 2}}", steps)
    assert result.verdict == "as-expected", result.checks


@pytest.mark.parametrize(("strategy", "is_named"), [("range", True), ("roundrobin", False)])
def test_overload_names_the_assignor_that_gave_one_member_every_topic(strategy, is_named):
    cluster = "brokers: 1, controllers: 1, topics: {a: {partitions: 1}, b: {partitions: 1}}"
    config = f"config: {{auto.offset.reset: earliest, partition.assignment.strategy: {strategy}}}"
    workers = f"w: {{consume: [a, b], group: g, instances: 2, work: 200ms, {config}}}"
    clients = f"p: {{produce: a, rate: 4/s}}, q: {{produce: b, rate: 4/s}}, {workers}"
    account = result_of(cluster, clients, "", "15s", "{id: quick, finally: delay(group:g) < 1s}").accounts[0]
    assert bool(named(account, "uneven")) == is_named


@pytest.mark.parametrize(("replicas", "is_noted"), [("b1", True), ("b1, b2", False)])
def test_minimum_isr_of_a_single_replica_is_noted(replicas, is_noted):
    topic = f"orders: {{replicas: [[{replicas}]], config: {{min.insync.replicas: 2}}}}"
    result = result_of(f"brokers: 2, controllers: 1, topics: {{{topic}}}", SHOP, "", "1s")
    assert any("protects nothing in orders" in remark.text for remark in result.run_remarks) == is_noted
    assert not any(remark.limits_the_pass for remark in result.run_remarks)


@pytest.mark.extended
def test_rejected_transaction_timeout_names_the_brokers_limit():
    account = result_of(f"{ALONE}, config: {{transaction.max.timeout.ms: 5000}}", CLERK, "", "2s").accounts[0]
    timeout, limit = sorted(named(account, "rejected"), reverse=True)
    assert timeout.startswith("transaction.timeout.ms=")
    assert limit == "transaction.max.timeout.ms=5000"


@pytest.mark.parametrize("limit", ["group.min.session.timeout.ms: 50000", "group.max.session.timeout.ms: 30000"])
@pytest.mark.extended
def test_rejected_session_timeout_names_the_limit_that_it_passes(limit):
    clients = f"{SHOP}, w: {{consume: orders, group: g, {EARLIEST}}}"
    account = result_of(f"{ALONE}, config: {{{limit}}}", clients, "", "2s").accounts[0]
    assert named(account, "join-rejected") == {"session.timeout.ms=45000", limit.replace(": ", "=")}


def test_unstable_offsets_name_the_transaction_that_holds_them():
    cluster = "brokers: 1, controllers: 1, topics: {orders: {partitions: 1}, out: {partitions: 1}}"
    copier = "a: {transact: orders, to: out, rate: 2/s, config: {transaction.timeout.ms: 20000}}"
    reader = "w: {consume: orders, group: a, joins-later: true, config: {isolation.level: read_committed}}"
    steps = "{at: 5s, drop: a -> b1, apis: [EndTxn], for: 3s}, {at: 7500ms, kill: a}, {at: 8s, start: w}"
    check = "{id: quick, finally: delay(group:a) < 10s}"
    account = result_of(cluster, f"{SHOP}, {copier}, {reader}", steps, "35s", check).accounts[0]
    assert named(account, "pending-offsets") == {"transaction.timeout.ms=20000"}
    assert seconds_of(account, "retry") < 1.3


@pytest.mark.extended_except("False")
@pytest.mark.parametrize(("timeout_ms", "expires"), [(3000, True), (30000, False)])
def test_copier_whose_batch_outlasts_its_transaction_names_that_timeout(timeout_ms, expires):
    cleanup = "transaction.abort.timed.out.transaction.cleanup.interval.ms: 1000"
    cluster = f"brokers: 1, controllers: 1, topics: {{orders: {{}}, out: {{}}}}, config: {{{cleanup}}}"
    config = f"transaction.timeout.ms: {timeout_ms}, session.timeout.ms: 8000"
    copier = f"job: {{transact: orders, to: out, group: g, committed: end, work: 400ms, config: {{{config}}}}}"
    clients, check = f"shop: {{produce: orders, rate: 2/s, count: 30}}, {copier}", "{always: delay(group:g) < 9s}"
    steps = "{at: 1s, kill: job, for: 1s}, {at: 20s, reconfigure: {client: job, work: 1ms}}"
    account = result_of(cluster, clients, steps, "25s", check).accounts[0]
    assert ("transaction.timeout.ms=3000" in named(account, "transaction-expired")) == expires
