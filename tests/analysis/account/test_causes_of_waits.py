"""An account follows a wait to its cause, and gives overlapping waits to the one that ends last."""

import pytest
from tests.analysis.account.waiting_runs import (
    COOPERATIVE,
    READER,
    SESSION,
    SHOP,
    main_parts,
    members,
    simulated,
)

from fencepost.analysis.account.link import Config
from fencepost.analysis.account.overlap import Overlap
from fencepost.analysis.account.reason import Now, Reason
from fencepost.analysis.account.wording import with_configs

SECOND = 1_000_000


def member(name, config="", keys=""):
    return f"{name}: {{consume: orders, group: g, {keys} config: {{auto.offset.reset: earliest, {config}}}}}"


def wait_of(run, kind="read-wait"):
    return next(account for account in run.result.accounts if account.harm.kind == kind)


def kinds(account):
    return [link.kind for link in account.links]


def meanwhile(account):
    return [" ".join((link.kind, *map(str, link.configs))) for link in account.links if link.meanwhile_s]


def blocked(kind, start_s, end_s):
    return lambda now: Reason(kind) if now.is_within(start_s * SECOND, end_s * SECOND) else None


@pytest.mark.parametrize(
    ("member_end_s", "last", "other"),
    [(15, "member", "leader"), (5, "leader", "member"), (30, "leader", "member")],
    ids=["ends later", "ends sooner", "outlasts the record"],
)
def test_overlap_belongs_to_the_need_that_is_met_last(member_end_s, last, other):
    leader, owner = blocked("leader", 0, 9), blocked("member", 0, member_end_s)
    reason = Overlap(lambda now: leader(now) or owner(now), 20 * SECOND, owner)(Now(SECOND, 20 * SECOND))
    assert (reason.kind, reason.meanwhile) == (last, (Reason(other),))


def test_wait_that_begins_after_another_has_ended_takes_none_of_its_time():
    leader, owner = blocked("leader", 0, 9), blocked("member", 10, 15)
    overlap = Overlap(lambda now: leader(now) or owner(now), 20 * SECOND, owner)
    assert overlap(Now(SECOND, 20 * SECOND)) == Reason("leader")


@pytest.mark.parametrize(
    ("name", "value", "is_risky"),
    [
        ("min.insync.replicas", "2", True),
        ("unclean.leader.election.enable", "false", True),
        ("auto.offset.reset", "earliest", True),
        ("auto.offset.reset", "latest", False),
        ("session.timeout.ms", "45000", False),
    ],
)
def test_only_a_config_that_protects_records_is_marked(name, value, is_risky):
    config = Config(name, value)
    assert config.risks_records == ("risks records" in with_configs("It waits", [config])) == is_risky


@pytest.mark.extended
@pytest.mark.parametrize(("session_ms", "is_member_last"), [(20000, True), (6000, False)])
def test_lost_leader_and_consumer_wait_for_the_longer_session(session_ms, is_member_last):
    clients = members(f"session.timeout.ms: {session_ms}, heartbeat.interval.ms: 500")
    account = wait_of(simulated(clients, "{at: 8s, kill: [w1, b1]}"))
    of_member = f"member-session session.timeout.ms={session_ms}"
    last, other = (of_member, SESSION) if is_member_last else (SESSION, of_member)
    assert (main_parts(account)[0], meanwhile(account)) == (last, [other])


@pytest.mark.thorough
def test_rebalance_waits_for_the_longer_session_of_another_member():
    clients = [SHOP, member("w1", "session.timeout.ms: 7000"), member("w2", "session.timeout.ms: 14000"), member("w3")]
    account = wait_of(simulated(", ".join(clients), "{at: 10s, kill: [w1, w2]}"))
    assert main_parts(account) == ["member-session session.timeout.ms=14000"]
    assert meanwhile(account) == ["member-session session.timeout.ms=7000"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("victims", "first"), [("[b1, b2]", "too-few-replicas min.insync.replicas=2"), ("b1", SESSION)]
)
def test_session_of_a_leader_decides_only_if_enough_replicas_remain(victims, first):
    assert main_parts(wait_of(simulated(SHOP, f"{{at: 3s, kill: {victims}, for: 15s}}"), "send-wait"))[0] == first


@pytest.mark.thorough
def test_short_request_timeout_leaves_the_wait_to_the_session_of_a_paused_leader():
    shop = "shop: {produce: orders, rate: 4/s, config: {request.timeout.ms: 2000}}"
    assert main_parts(wait_of(simulated(shop, "{at: 3s, pause: b1, for: 14s}"), "send-wait"))[0] == SESSION


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fault", "first", "beside"),
    [
        ("isolate: shop, for: 15s", "cut-off-from-successor", SESSION),
        ("isolate: shop, for: 3s", SESSION, "cut-off-from-successor"),
        ("pause: shop, for: 15s", "client-away", SESSION),
        ("pause: shop, for: 3s", SESSION, "client-away"),
    ],
)
def test_fault_of_a_producer_decides_only_if_it_outlasts_the_failover(fault, first, beside):
    account = wait_of(simulated(SHOP, f"{{at: 3s, kill: b1}}, {{at: 3300ms, {fault}}}"), "send-wait")
    assert (main_parts(account)[0], meanwhile(account)) == (first, [beside])


@pytest.mark.thorough
def test_reader_waits_for_a_paused_leader_that_the_producer_has_left():
    clients = f"shop: {{produce: orders, rate: 4/s, config: {{request.timeout.ms: 2000}}}}, {READER}"
    parts = main_parts(wait_of(simulated(clients, "{at: 3s, pause: b1, for: 16s}")))
    assert parts == ["silent-leader request.timeout.ms=30000", "former-leader request.timeout.ms=30000"]


OVERLOADS = {
    "one partition": ("rate: 4/s, partition: 1", ["hot-partition"], ("orders-1",)),
    "all partitions together": ("rate: 3/s", ["overloaded"], ("orders-0", "orders-1", "orders-2", "orders-3")),
    "burst": ("rate: 1000/s, count: 30, partition: 1", [], ()),
}


@pytest.mark.thorough
@pytest.mark.parametrize(("load", "found", "partitions"), OVERLOADS.values(), ids=OVERLOADS)
def test_busy_member_is_explained_by_the_load_that_it_cannot_process(load, found, partitions):
    clients = f"shop: {{produce: orders, {load}}}, {member('w', keys='work: 500ms,')}"
    account = wait_of(simulated(clients, "", "{partitions: 4}"))
    overloads = [link for link in account.links if link.kind in ("hot-partition", "overloaded")]
    assert [(link.kind, link.partitions) for link in overloads] == [(kind, partitions) for kind in found]
    assert max(account.parts, key=lambda part: part.wait_s).partitions == (account.harm.partition,)
    if found == ["hot-partition"]:
        assert overloads[0].text.startswith("orders-1 gets 4 records/s, and w can process 2 records/s.")


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[-")
@pytest.mark.parametrize(
    ("config", "verb", "is_told"),
    [("", "stop", True), ("group.protocol: consumer", "stop", True), ("", "kill", False)],
)
def test_member_is_said_to_be_static_only_if_that_kept_it_from_leaving(config, verb, is_told):
    run = simulated(members(f"group.instance.id: i#, {config}"), f"{{at: 12s, {verb}: [w1, w2], for: 6s}}")
    assert ("static" in kinds(wait_of(run))) == is_told


@pytest.mark.thorough
@pytest.mark.extended_except("True")
@pytest.mark.parametrize(
    ("fault", "is_held"), [("at: 5s, stop: b4, for: 10s", True), ("at: 5s, pause: job, for: 10s", False)]
)
def test_transaction_is_explained_by_the_write_that_holds_it_open(fault, is_held):
    clients = """job: {produce: orders, rate: 4/s, transactional-id: t, transaction: 4s},
        r1: {consume: orders, partition: 0, config: {isolation.level: read_committed, auto.offset.reset: earliest}}"""
    topic = "{replicas: [[b1, b2], [b3, b4]], config: {min.insync.replicas: 2}}"
    run = simulated(clients, f"{{id: root, {fault}}}", topic, "brokers: 4")
    account = wait_of(run)
    assert ("transaction-held" in kinds(account)) == is_held
    assert ("min-isr min.insync.replicas=2" in main_parts(account)) == is_held


@pytest.mark.extended
@pytest.mark.parametrize(("other", "is_throttled"), [("stop: b2", True), ("stop: b2, for: 5s", False)])
def test_commit_waits_for_a_throttle_only_if_the_throttled_replica_ends_the_wait(other, is_throttled):
    topic = "{replicas: [[b1, b2]], records: 300, record-size: 10KB, config: {min.insync.replicas: 2}}"
    move = "{id: move, at: 1s, reassign: {partition: orders-0, to: [b1, b3], throttle: 100KB/s}}"
    account = wait_of(simulated(SHOP, f"{move}, {{at: 3s, {other}}}", topic), "send-wait")
    assert (Config("leader.replication.throttled.rate", "100000") in account.configs) == is_throttled
    assert ("move" in account.steps) == is_throttled


REJECTIONS = {
    "INCONSISTENT_GROUP_PROTOCOL": (
        [
            member("w1", "session.timeout.ms: 9000, partition.assignment.strategy: range"),
            member("w2", COOPERATIVE, "joins-later: true,"),
        ],
        "{at: 8s, kill: w1}, {at: 9s, start: w2}",
        "session.timeout.ms=9000 partition.assignment.strategy=cooperative-sticky",
    ),
    "UNRELEASED_INSTANCE_ID": (
        [member("w1", "group.protocol: consumer, group.instance.id: i")],
        "{at: 8s, kill: w1, for: 1s}",
        "group.consumer.session.timeout.ms=45000 group.instance.id=i",
    ),
}


@pytest.mark.thorough
@pytest.mark.extended_except("INCONSISTENT")
@pytest.mark.parametrize("error", REJECTIONS)
def test_rejected_joins_are_a_part_of_the_wait(error):
    clients, steps, configs = REJECTIONS[error]
    account = wait_of(simulated(", ".join([SHOP, *clients]), steps))
    assert f"join-blocked {configs}" in main_parts(account)
    assert error in max(account.parts, key=lambda part: part.wait_s).text


@pytest.mark.extended
def test_round_trips_after_an_assignment_are_explained():
    run = simulated(members("", 3), "{at: 10s, restart: w1}", "{partitions: 4}", "network: {latency: 25ms}")
    assert wait_of(run).unexplained_s < 0.2
