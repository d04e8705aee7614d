"""`--why` and `tune` use each library's names, and change no setting without what it needs."""

import pytest

from fencepost.analysis.account.link import Config
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.why.guarantees import weakened
from fencepost.scenario.why.remedies import remedies
from fencepost.scenario.why.setting_table import added_conflicts, companions, edits_text, legal_range
from fencepost.scenario.why.tuning import shorter_timers, tuned_settings

DOCUMENT = read_document("""
lab: v2
name: shop
cluster: {topics: {orders: {}}}
clients:
  shop: {produce: orders, library: librdkafka}
  worker: {consume: orders, group: billing, work: 1s, library: librdkafka}
""")
PLAN = make_plan(DOCUMENT)
JAVA = ("shop/library=java", "worker/library=java")


def path_of(name):
    owner, _, key = name.rpartition("/")
    return ("clients", owner, "config", key) if owner else ("cluster", "config", key)


def labels(harm, *overrides):
    return [change.label for _, change in remedies(make_plan(DOCUMENT, None, overrides), [harm])]


@pytest.mark.parametrize(
    ("overrides", "name", "value", "required"),
    [
        ((), "broker.session.timeout.ms", 4000, []),
        ((), "broker.session.timeout.ms", 3600, ["broker.heartbeat.interval.ms=900"]),
        ((), "group.consumer.session.timeout.ms", 10000, ["group.consumer.min.session.timeout.ms=10000"]),
        ((), "worker/session.timeout.ms", 400000, ["max.poll.interval.ms=400000"]),
        (JAVA, "worker/session.timeout.ms", 400000, []),
        ((), "worker/max.poll.interval.ms", 30000, ["session.timeout.ms=30000"]),
        (JAVA, "worker/max.poll.interval.ms", 30000, []),
        ((), "shop/reconnect.backoff.max.ms", 50, ["reconnect.backoff.ms=50"]),
        ((), "shop/retry.backoff.ms", 2000, ["retry.backoff.max.ms=2000"]),
        (JAVA, "shop/retry.backoff.max.ms", 50, ["retry.backoff.ms=50"]),
        (JAVA, "shop/socket.connection.setup.timeout.max.ms", 3000, ["socket.connection.setup.timeout.ms=3000"]),
        (JAVA, "shop/reconnect.backoff.ms", 2000, []),
        (
            (*JAVA, "shop/reconnect.backoff.max.ms=900"),
            "shop/reconnect.backoff.ms",
            2000,
            ["reconnect.backoff.max.ms=2000"],
        ),
        (("shop/delivery.timeout.ms=500",), "shop/linger.ms", 500, ["delivery.timeout.ms=501"]),
        (("shop/message.timeout.ms=0",), "shop/linger.ms", 500, []),
        (("shop/max.in.flight=10",), "shop/enable.idempotence", True, ["max.in.flight=5"]),
        ((), "shop/enable.idempotence", True, []),
    ],
)
def test_value_brings_the_companions_that_it_needs(overrides, name, value, required):
    plan = make_plan(DOCUMENT, None, overrides)
    assert edits_text(companions(plan, {path_of(name): value})) == required


@pytest.mark.parametrize(
    ("name", "legal"),
    [
        ("shop/socket.timeout.ms", (10, 300000)),
        ("worker/socket.timeout.ms", (1500, 300000)),
        ("worker/max.poll.interval.ms", (6000, 86400000)),
        ("broker.heartbeat.interval.ms", (1, 4500)),
        ("group.share.record.lock.duration.ms", (1000, 60000)),
    ],
)
def test_legal_range_follows_from_the_library_and_the_other_settings(name, legal):
    assert legal_range(PLAN, path_of(name)) == legal


@pytest.mark.parametrize(("name", "lowest"), [("replica.socket.timeout.ms", 500), ("connections.max.idle.ms", 101)])
def test_broker_config_stays_above_the_one_that_kafka_ties_it_to(name, lowest):
    assert legal_range(PLAN, path_of(name))[0] == lowest


def test_broker_without_an_idle_limit_has_no_conflict():
    assert not added_conflicts(PLAN, make_plan(DOCUMENT, None, ("cluster/config/connections.max.idle.ms=-1",)))


def test_only_a_conflict_that_the_change_adds_counts():
    risky = make_plan(DOCUMENT, None, ("broker.session.timeout.ms=3000",))
    assert added_conflicts(PLAN, risky) and not added_conflicts(risky, risky)


def test_remedies_have_the_names_of_librdkafka_and_show_their_companions():
    of_waits = labels("wait")
    assert "with socket.timeout.ms=3000" in of_waits
    assert "with broker.session.timeout.ms=3000 and broker.heartbeat.interval.ms=750" in of_waits
    assert not [label for label in of_waits if "request.timeout.ms" in label or "max.poll.records" in label]
    assert "with enable.auto.offset.store=false" in labels("skipped")
    assert "with enable.auto.offset.store=false" not in labels("skipped", *JAVA)


def test_remedy_stays_within_the_limits_of_the_brokers():
    assert "with session.timeout.ms=10000" in labels("wait", "group.min.session.timeout.ms=10000")


def test_one_request_in_flight_is_no_cure_for_the_order_of_librdkafka():
    plan = make_plan(DOCUMENT, None, ("shop/max.in.flight=5",))
    assert not [change for change in tuned_settings(plan, [Figure("reordered")]) if "in.flight" in change.label]
    idempotent = make_plan(DOCUMENT, None, ("shop/enable.idempotence=true",))
    assert "out of order" in str(weakened(idempotent, make_plan(DOCUMENT, None, ("shop/max.in.flight=1",))))


def test_every_probe_of_librdkafka_is_valid():
    plan = make_plan(DOCUMENT, None, ("shop/queue.buffering.max.ms=0.5",))
    harms = [Figure("wait", "shop", "producer"), Figure("wait", "billing", "group")]
    timers = shorter_timers(plan, [Config("reconnect.backoff.max.ms", "10000", "worker")])
    changes = [*tuned_settings(plan, harms), *timers]
    assert "with reconnect.backoff.max.ms=1000 for worker" in [change.label for change in changes]
    assert not [each for each in changes if added_conflicts(plan, make_plan(each.applied_to(plan.document)))]


@pytest.mark.parametrize(
    ("overrides", "link", "label"),
    [
        (("clients/shop/timestamp=-8d",), "old-timestamps", "with message.timestamp.type=LogAppendTime"),
        (("offsets.topic.replication.factor=5",), "too-few-brokers", "with offsets.topic.replication.factor=3"),
        (
            ("cluster/storage/capacity=8000000B",),
            "disk-filled",
            "with retention.bytes=4000000 and segment.bytes=2000000",
        ),
    ],
)
def test_link_of_an_account_brings_its_remedy(overrides, link, label):
    plan = make_plan(DOCUMENT, None, overrides)
    changes = {change.label: change for _, change in remedies(plan, ["wait"], [link])}
    make_plan(changes[label].applied_to(plan.document))
    assert label not in labels("wait", *overrides)


def test_idle_connection_is_closed_before_the_network_drops_it():
    assert "with connections.max.idle.ms=10000" in labels(
        "wait", "steps=[{at: 1s, blackhole: clients -> brokers, idle: 20s}]"
    )


def test_slow_copier_gets_smaller_batches_or_a_longer_transaction():
    copier = "clients/copier={transact: orders, to: copies, work: 1s}"
    of_failures = labels("failed", "cluster/topics/copies={}", copier)
    assert {"with max.poll.records=1", "with transaction.timeout.ms=600000"} <= set(of_failures)
