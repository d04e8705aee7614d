"""Each kind of wait is divided into the right parts, with the configs that decided them and the step at the root."""

import pytest
from msgspec.structs import replace
from tests.analysis.account.waiting_runs import (
    COOPERATIVE,
    READER,
    SESSION,
    SHOP,
    main_parts,
    members,
    simulated,
)

from fencepost.analysis.account import wording
from fencepost.analysis.account.link import Move
from fencepost.analysis.account.of_wait import account_of_wait
from fencepost.analysis.account.reason import Now, Reason
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.causes import facts
from fencepost.analysis.report.harm import harms
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import PhaseBegan, RecordAcknowledged, RecordSent, Traced
from fencepost.base.trace.selection import select

OF_BROKERS = {
    "killed leader": (SHOP, "kill: b1", [SESSION]),
    "paused leader": (
        SHOP,
        "pause: b1, for: 14s",
        ["silent-leader request.timeout.ms=30000", "former-leader request.timeout.ms=30000"],
    ),
    "isolated leader": (SHOP, "isolate: b1, for: 40s", ["request-timeout request.timeout.ms=30000"]),
    "killed follower": (SHOP, "kill: b2", ["follower-timer broker.session.timeout.ms=9000"]),
    "follower that is cut off": (
        SHOP,
        "partition: [[b1], [b2]], for: 5s",
        ["follower-timer replica.lag.time.max.ms=30000"],
    ),
    "too few replicas": (SHOP, "stop: [b2, b3], for: 14s", ["min-isr min.insync.replicas=2"]),
    "client that is cut off": (f"{SHOP}, {READER}", "isolate: r1, for: 5s", ["cut-off", "after-fault"]),
    "quota": (
        "shop: {produce: orders, rate: 4/s, size: 10KB}",
        "quota: {client: shop, producer-byte-rate: 10KB/s}",
        ["quota producer_byte_rate=10000"],
    ),
}


@pytest.mark.thorough
@pytest.mark.extended_except("cut off|isolated|paused|too few")
@pytest.mark.parametrize(("clients", "fault", "parts"), OF_BROKERS.values(), ids=OF_BROKERS)
def test_wait_for_brokers(clients, fault, parts):
    account = simulated(clients, f"{{id: root, at: 3s, {fault}}}").result.accounts[0]
    assert [part for part in main_parts(account) if not part.startswith("find-leader")] == parts
    assert account.steps == ("root",)


HEARTBEAT = "heartbeat heartbeat.interval.ms=3000"
OF_GROUPS = {
    "classic": (members("session.timeout.ms: 7000"), "kill: w2", "member-session session.timeout.ms=7000", "w1"),
    "restarted": (
        members("max.poll.interval.ms: 6000"),
        "kill: w2, for: 1s",
        "rebalance-timeout max.poll.interval.ms=6000",
        "w2",
    ),
    "static": (members("group.instance.id: i#"), "stop: w2, for: 12s", "member-kept session.timeout.ms=45000", "w2"),
    "cooperative": (members(COOPERATIVE, 3, ", joins-later: true"), "start: w3", HEARTBEAT, "w3"),
    "new protocol": (
        members("group.protocol: consumer"),
        "kill: w2",
        "member-session group.consumer.session.timeout.ms=45000",
        "w1",
    ),
}


@pytest.mark.thorough
@pytest.mark.extended_except("classic|cooperative|new protocol")
@pytest.mark.parametrize(("clients", "fault", "part", "taker"), OF_GROUPS.values(), ids=OF_GROUPS)
def test_wait_for_a_group_names_its_timer_and_who_took_the_partition(clients, fault, part, taker):
    run = simulated(clients, f"{{id: root, at: 12s, {fault}}}", "{partitions: 4, replication-factor: 3}")
    account = run.result.accounts[0]
    assert part in main_parts(account)
    assert account.steps == ("root",)
    assert Move(account.harm.partition, "w2", taker) in [move for link in account.links for move in link.moves]


@pytest.mark.thorough
def test_chain_has_the_earlier_fault_and_not_the_harmless_one():
    steps = """{id: quorum, at: 1s, kill: [c1, c2], for: 8s}, {id: crash, at: 4s, kill: b1},
        {id: harmless, at: 6s, pause: b3, for: 300ms}"""
    run = simulated(SHOP, steps)
    account = run.result.accounts[0]
    assert main_parts(account)[:2] == ["no-quorum", SESSION]
    assert account.steps == ("quorum", "crash")
    zero_us = next(traced.time_us for traced in run.trace if traced.event == PhaseBegan("faults"))
    assert account_of_wait(IndexedRun(run.trace, zero_us), account.harm) == account


@pytest.mark.thorough
def test_wait_is_unexplained_without_the_events_of_brokers():
    run = simulated(SHOP, "{id: crash, at: 3s, kill: b1}")
    zero_us = next(traced.time_us for traced in run.trace if traced.event == PhaseBegan("faults"))
    records = [traced for traced in run.trace if traced.event.kind.startswith("Record")]
    account = account_of_wait(IndexedRun(records, zero_us, is_traced=False), run.result.accounts[0].harm)
    assert account.unexplained_s == account.wait_s > 5


@pytest.mark.thorough
@pytest.mark.parametrize(("pause", "is_overtaken"), [("12s", True), ("1s", False)])
def test_reader_that_retention_overtakes_is_in_the_headline(pause, is_overtaken):
    topic = "{replicas: [[b1]], config: {retention.ms: 4000, segment.ms: 1000}}"
    checks = "config: {log.retention.check.interval.ms: 1000, log.initial.task.delay.ms: 1000}"
    result = simulated(f"{SHOP}, {READER}", f"{{id: away, at: 3s, pause: r1, for: {pause}}}", topic, checks).result
    assert any("r1 missed" in sentence for sentence in harms(result)) == is_overtaken
    assert ("retention.ms=4000" in map(str, result.accounts[0].configs)) == is_overtaken


@pytest.mark.thorough
def test_result_that_is_not_printed_has_no_accounts():
    assert simulated(SHOP, "{id: crash, at: 3s, kill: b1}", narrated=()).result.accounts == ()


def test_moment_lasts_until_the_result_of_a_query_changes():
    series = [Traced(time_us, "lab", PhaseBegan("faults")) for time_us in (10, 20, 30)]
    now = Now(10, 100)
    assert (now.last(series), now.next(series), now.until_us) == (series[0], series[1], 20)
    assert now.is_before(15) and now.until_us == 15


def test_long_lists_of_names_are_counted():
    moves = tuple(Move(f"orders-{number}", "w0", f"w{number}") for number in range(1, 9))
    text = wording.sentence(Reason("assigned", moves=moves))
    assert text.endswith("w3 takes orders-3 from w0, and 5 more partitions move.")


@pytest.mark.extended
@pytest.mark.parametrize(("pause", "steps"), [("3s, for: 8s", {"away", "cap"}), ("1s, for: 2s", {"cap"})])
def test_quota_names_an_earlier_pause_only_if_its_backlog_remains(pause, steps):
    clients = f"shop: {{produce: orders, rate: 4/s, size: 10KB}}, {READER}"
    cap = "{id: cap, at: 10s, quota: {client: r1, consumer-byte-rate: 20KB/s}}"
    account = simulated(clients, f"{{id: away, pause: r1, at: {pause}}}, {cap}").result.accounts[0]
    assert {*account.steps} == steps


@pytest.mark.thorough
def test_added_partition_waits_for_the_metadata_of_a_member():
    steps = "{id: grow, at: 6s, add-partitions: {topic: orders, total: 2}}, {id: again, at: 7s, restart: shop}"
    account = simulated(members("metadata.max.age.ms: 30000", 1), steps).result.accounts[0]
    assert main_parts(account) == ["unassigned metadata.max.age.ms=30000"]
    assert account.steps == ("grow",)


@pytest.mark.thorough
def test_send_that_is_rejected_for_good_is_not_said_to_back_off():
    topic = "{replicas: [[b1]], config: {max.message.bytes: 1000}}"
    result = simulated(
        "shop: {produce: orders, count: 1, size: 5KB, acks: 1}", "{id: idle, at: 1s, pause: b2}", topic
    ).result
    kinds = [link.kind for link in result.accounts[0].links]
    assert "gave-up" in kinds and "retry" not in kinds


@pytest.mark.thorough
def test_member_is_not_said_to_outlast_its_session_if_removals_are_not_traced():
    run = simulated(members("session.timeout.ms: 7000"), "{id: root, at: 12s, kill: w2}", "{partitions: 4}")
    zero_us = next(traced.time_us for traced in run.trace if traced.event == PhaseBegan("faults"))
    older = [traced for traced in run.trace if traced.event.kind not in ("MemberRemoved", "RebalanceAwaited")]
    account = account_of_wait(IndexedRun(older, zero_us), run.result.accounts[0].harm)
    assert 0 < sum(part.wait_s for part in account.parts if part.subject == "w2") <= 7
    assert account.unexplained_s > 0


@pytest.mark.thorough
@pytest.mark.parametrize(("pause", "steps"), [("3s, for: 8s", {"away", "cap"}), ("1s, for: 300ms", {"cap"})])
def test_quota_of_a_producer_names_the_pause_that_built_its_backlog(pause, steps):
    cap = "{id: cap, at: 10s, quota: {client: shop, producer-byte-rate: 20KB/s}}"
    run = simulated("shop: {produce: orders, rate: 4/s, size: 10KB}", f"{{id: away, pause: b1, at: {pause}}}, {cap}")
    assert {*run.result.accounts[0].steps} == steps


@pytest.mark.extended
@pytest.mark.parametrize(("config", "is_eager"), [("", True), (COOPERATIVE, False)])
def test_only_an_eager_member_gets_its_own_partitions_back(config, is_eager):
    clients = members(f"session.timeout.ms: 7000, {config}")
    account = simulated(clients, "{id: root, at: 12s, kill: w2}", "{partitions: 4}").result.accounts[0]
    losers = {move.lost_by for link in account.links for move in link.moves}
    assert losers == ({"w1", "w2"} if is_eager else {"w2"})


@pytest.mark.thorough
def test_new_connection_is_not_said_to_be_held_up_by_a_blackhole():
    shop = "shop: {produce: orders, rate: 4/s, config: {request.timeout.ms: 5000}}"
    account = simulated(shop, "{id: root, at: 3s, blackhole: shop -> brokers}").result.accounts[0]
    assert [part.kind for part in account.parts if part.wait_s > 0.05] == ["request-timeout", "reconnect"]


@pytest.mark.extended
def test_wait_for_an_open_transaction_precedes_the_sends_of_its_killed_producer():
    clients = f"""{SHOP}, r1: {{consume: orders, config: {{isolation.level: read_committed}}}},
        job: {{produce: orders, rate: 4/s, transactional-id: t, transaction: 2s}}"""
    result = simulated(
        clients, "{id: root, at: 5s, kill: job, for: 8s}", cluster="config: {transaction.state.log.num.partitions: 1}"
    ).result
    assert [account.harm.kind for account in result.accounts[:2]] == ["read-wait", "failed-send"]


@pytest.mark.extended
def test_work_that_a_kill_interrupts_is_explained():
    steps = "{id: slow, at: 8s, reconfigure: {client: w1, work: 4s}, for: 4s}, {id: crash, at: 11s, kill: w1, for: 1s}"
    accounts = simulated(members("session.timeout.ms: 7000", 1), steps).result.accounts
    account = next(account for account in accounts if account.harm.kind == "read-wait")
    assert main_parts(account)[0] == "busy work=4000ms"
    assert {*account.steps} == {"slow", "crash"}


@pytest.mark.thorough
@pytest.mark.parametrize(("fault", "has_waited"), [("restart: b2", True), ("stop: b2, for: 12s", False)])
def test_broker_that_restarts_at_once_is_said_to_wait_for_its_old_session(fault, has_waited):
    (account,) = simulated(SHOP, f"{{id: root, at: 3s, {fault}}}").result.accounts
    assert ("old-session" in [link.kind for link in account.links]) == has_waited


@pytest.mark.thorough
def test_client_with_an_unknown_timeout_waits_for_the_former_leader_until_that_responds():
    run = simulated(SHOP, "{id: root, at: 3s, pause: b1, for: 14s}")
    zero_us = next(traced.time_us for traced in run.trace if traced.event == PhaseBegan("faults"))
    trace = [
        replace(one, event=replace(one.event, configs=())) if one.event.kind == "WorkloadStarted" else one
        for one in run.trace
    ]
    assert "former-leader" in main_parts(account_of_wait(IndexedRun(trace, zero_us), run.result.accounts[0].harm))


@pytest.mark.thorough
def test_account_is_about_the_longest_wait_among_sends_of_the_same_millisecond():
    shop = "shop: {produce: orders, rate: 4000/s, count: 60, starts: 3s}"
    run = simulated(shop, "{id: root, at: 3005ms, pause: b2, for: 2s}", "{replicas: [[b1], [b2], [b3]]}")
    sent_us = {one.event.value: one.time_us for one in select(run.trace, RecordSent) if one.node == "shop"}
    acks = (one for one in select(run.trace, RecordAcknowledged) if one.node == "shop")
    waits_us = {one.event.value: one.time_us - sent_us[one.event.value] for one in acks}
    harm = run.result.accounts[0].harm
    assert harm.partition == "orders-1"
    assert max(waits_us.values()) - waits_us[harm.value] <= 2000


def test_fact_in_an_account_has_no_time_and_capitalizes_only_a_word():
    when = facts.Reference(0, 1.25, (), "b1")
    delivered = facts.Delivered(when, TopicPartition("orders", 0), 7, 2, 5)
    assert delivered.text == "a member acquired orders-0@7 at 1.250s (attempt 2 of 5)"
    assert delivered.sentence == "A member acquired orders-0@7 (attempt 2 of 5)"
    assert facts.Committed(when, "g", "worker", 7).sentence == "worker committed offset 7"
    assert facts.Committed(when, "g", "", 7).sentence == "Group g committed offset 7"


@pytest.mark.thorough
def test_polled_group_waits_for_the_session_of_the_last_reader():
    run = simulated(members("session.timeout.ms: 7000"), "{id: root, at: 12s, pause: w2}", "{partitions: 4}")
    zero_us = next(traced.time_us for traced in run.trace if traced.event == PhaseBegan("faults"))
    kinds = "RecordSent", "RecordAcknowledged", "RecordConsumed", "WorkloadStarted", "GroupStateChanged"
    polled = [traced for traced in run.trace if traced.event.kind in (*kinds, "StepFired", "ClientFaulted")]
    account = account_of_wait(IndexedRun(polled, zero_us, is_traced=False), run.result.accounts[0].harm)
    assert main_parts(account) == ["member-session", "rebalance"]
    assert account.steps == ("root",)


@pytest.mark.extended
@pytest.mark.parametrize(("other_leader", "is_held_up"), [("b2", True), ("b4", False)])
def test_send_to_a_new_leader_waits_behind_a_blocked_write_only_on_the_same_connection(other_leader, is_held_up):
    topic = f"{{replicas: [[b1, b2, b3], [{other_leader}, b3, b1]]}}"
    steps = "{id: frozen, at: 3s, pause: b3, for: 5s}, {id: handover, at: 5s, stop: b1}"
    account = simulated(SHOP, steps, topic, "brokers: 4").result.accounts[0]
    assert account.harm.partition == "orders-0"
    assert ("behind-write broker.session.timeout.ms=9000" in main_parts(account)) == is_held_up
    assert account.unexplained_s < 0.1
    assert "handover" in account.steps or not is_held_up
