"""An account names the timer, and the reason for a join or a leave, that the client has traced, and no other."""

import pytest
from msgspec.structs import replace
from tests.analysis.account.account_links import links
from tests.analysis.account.waiting_runs import main_parts, members, simulated

from fencepost.analysis.account.of_group import GroupWait
from fencepost.analysis.account.of_partition import Partition
from fencepost.analysis.account.of_wait import account_of_failure, account_of_wait
from fencepost.analysis.account.reason import Now
from fencepost.analysis.account.run import IndexedRun
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.base.trace.groups import JoinDecided, LeaveDecided, MemberRemoved
from fencepost.base.trace.selection import select

pytestmark = pytest.mark.thorough

ONE_REPLICA = "{replicas: [[b1]]}"
SMALL = "controllers: 1"


def shop(config, keys="rate: 1/s"):
    return f"shop: {{produce: orders, {keys}, config: {{{config}}}}}"


def limits(run):
    return list(map(str, links(run, "gave-up")[0].configs))


def rerun(run, trace):
    return IndexedRun(trace, next(traced.time_us for traced in run.trace if traced.event == PhaseBegan("faults")))


def as_earlier_release(trace):
    """Drop the facts that release 0.12.0 did not trace."""
    added = "limits", "limit", "phase", "waited_us", "is_to_coordinator"

    def without_facts(traced):
        if traced.event.kind not in ("ConnectionFailed", "RecordFailed", "RecordUnknown"):
            return traced
        return Traced.from_json({name: value for name, value in traced.to_json().items() if name not in added})

    return [without_facts(one) for one in trace if one.event.kind not in ("JoinDecided", "LeaveDecided", "MemberAdded")]


ALIKE = "max.block.ms: 3000, delivery.timeout.ms: 3000, request.timeout.ms: 2000"
KILL, PAUSE = "{at: 3s, kill: b1, for: 6s}", "{at: 3s, pause: b1, for: 6s}"
FAILED_SENDS = {
    "queued": (shop(ALIKE), KILL, ["delivery.timeout.ms=3000"]),
    "full buffer": (
        shop("max.block.ms: 500, buffer.memory: 20000", "rate: 1/s, size: 15KB"),
        KILL,
        ["max.block.ms=500", "buffer.memory=20000"],
    ),
    "no retries": (
        shop("retries: 0, request.timeout.ms: 2000, max.block.ms: 2000"),
        PAUSE,
        ["request.timeout.ms=2000", "retries=0"],
    ),
    "aiokafka": (shop("request.timeout.ms: 2000", "rate: 1/s, library: aiokafka"), KILL, ["request.timeout.ms=2000"]),
    "rejected by aiokafka": (shop("max.request.size: 100", "rate: 1/s, size: 1KB, library: aiokafka"), KILL, []),
    "rejected": (shop("retries: 0, max.request.size: 100", "rate: 1/s, size: 1KB"), PAUSE, ["max.request.size=100"]),
}


@pytest.mark.parametrize(("client", "step", "configs"), FAILED_SENDS.values(), ids=FAILED_SENDS)
def test_failed_send_names_what_made_its_producer_give_up(client, step, configs):
    assert limits(simulated(client, step, ONE_REPLICA, SMALL)) == configs


def test_blocked_send_names_max_block_ms_beside_an_equal_timer():
    steps = "{at: 1s, kill: b1, for: 9s}, {at: 2s, start: shop}"
    run = simulated(shop(ALIKE, "rate: 1/s, joins-later: true"), steps, ONE_REPLICA, "brokers: 1, controllers: 1")
    assert limits(run) == ["max.block.ms=3000"]


def test_aborted_transaction_names_the_timer_of_the_send_that_failed():
    client = shop(ALIKE, "rate: 2/s, transactional-id: t, transaction: 1s")
    cluster = "controllers: 1, config: {transaction.state.log.num.partitions: 1}"
    assert limits(simulated(client, "{at: 3s, stop: b1, for: 8s}", ONE_REPLICA, cluster)) == [
        "delivery.timeout.ms=3000"
    ]


@pytest.mark.parametrize(
    ("fault", "part"),
    [
        ("pause", "handshake-timeout request.timeout.ms=7000"),
        ("isolate", "connect-timeout socket.connection.setup.timeout.ms=10000"),
    ],
)
def test_attempt_to_connect_names_the_timer_of_its_phase(fault, part):
    run = simulated(shop("request.timeout.ms: 7000"), f"{{at: 3s, {fault}: b1}}", cluster=SMALL)
    assert part in main_parts(run.result.accounts[0])


def test_run_of_an_earlier_release_names_no_timer_that_it_did_not_trace():
    run = simulated(shop(ALIKE), PAUSE, ONE_REPLICA, SMALL)
    (account,) = (one for one in run.result.accounts if one.harm.kind == "failed-send")
    older = account_of_failure(rerun(run, as_earlier_release(run.trace)), account.harm, {"TimeoutException"})
    assert [link.configs for link in older.links if link.kind == "gave-up"] == [()]


SLOW = "max.poll.interval.ms: 2000"
LEAVES = {
    "stopped": ("", "stop: w2", "stopped", "shut-down"),
    "late": (SLOW, "reconfigure: {client: w2, work: 3s}, for: 2s", "poll-timeout", "evicted"),
    "late in the new protocol": (
        f"{SLOW}, group.protocol: consumer",
        "reconfigure: {client: w2, work: 3s}, for: 2s",
        "poll-timeout",
        "evicted",
    ),
}


@pytest.mark.extended_except(r"late\]|stopped")
@pytest.mark.parametrize(("config", "fault", "reason", "kind"), LEAVES.values(), ids=LEAVES)
def test_member_leaves_for_the_reason_that_it_traced(config, fault, reason, kind):
    run = simulated(members(config), f"{{id: root, at: 12s, {fault}}}", "{partitions: 4}", SMALL)
    assert next(one.event.reason for one in select(run.trace, LeaveDecided) if one.node == "w2") == reason
    assert {link.subject for link in links(run, kind)} == {"w2"}
    assert run.result.accounts[0].steps == ("root",)


def test_member_that_exits_during_its_work_is_not_said_to_be_evicted():
    clients = members("", last=", work: 200ms, lifetime: 12s")
    run = simulated(clients, "{at: 1s, pause: c1, for: 100ms}", "{partitions: 4}", SMALL)
    removal = next(select(run.trace, MemberRemoved))
    group = GroupWait(rerun(run, run.trace), "g", "orders-0", 0)
    assert [event.kind for event in group.removal_events(removal)] == ["left"]


def test_member_that_its_coordinator_removed_says_so():
    steps = "{at: 8s, pause: w2, for: 8s}"
    run = simulated(members("session.timeout.ms: 6000"), steps, "{partitions: 4}", SMALL)
    reasons = [one.event.reason for one in select(run.trace, JoinDecided) if one.node == "w2"]
    assert reasons[0] == "started"
    assert "removed" in reasons


def test_rebalance_timeout_of_a_client_with_unknown_configs_names_no_setting():
    run = simulated(members("max.poll.interval.ms: 6000"), "{at: 12s, kill: w2, for: 1s}", "{partitions: 4}", SMALL)
    trace = [
        replace(one, event=replace(one.event, configs=())) if one.event.kind == "WorkloadStarted" else one
        for one in as_earlier_release(run.trace)
    ]
    account = account_of_wait(rerun(run, trace), run.result.accounts[0].harm)
    assert "rebalance-timeout" in main_parts(account)
    assert {config.name for config in account.configs} <= {"session.timeout.ms"}


@pytest.mark.extended_except("4000")
@pytest.mark.parametrize(("timeout_ms", "configs"), [(4000, ["transaction.timeout.ms=4000"]), (60000, [])])
def test_transaction_timeout_is_named_only_if_the_coordinator_aborts_for_it(timeout_ms, configs):
    job = shop(f"transaction.timeout.ms: {timeout_ms}", "rate: 4/s, transactional-id: t, transaction: 1s")
    clients = f"{job}, p1: {{produce: orders}}, r1: {{consume: orders, config: {{isolation.level: read_committed}}}}"
    cluster = "controllers: 1, config: {transaction.state.log.num.partitions: 1}"
    run = simulated(clients, "{at: 5500ms, isolate: shop, for: 8s}", ONE_REPLICA, cluster)
    (account,) = (one for one in run.result.accounts if one.harm.kind == "read-wait")
    assert [str(config) for config in account.configs if config.name == "transaction.timeout.ms"] == configs


def test_send_of_an_expired_transaction_names_its_timeout():
    job = shop("transaction.timeout.ms: 2000", "rate: 4/s, transactional-id: t, transaction: 1s")
    cluster = "controllers: 1, config: {transaction.state.log.num.partitions: 1}"
    run = simulated(job, "{at: 5500ms, isolate: shop, for: 8s}", ONE_REPLICA, cluster)
    (account,) = (one for one in run.result.accounts if one.harm.kind == "failed-send")
    assert "transaction.timeout.ms=2000" in map(str, account.configs)


@pytest.mark.extended_except("w1")
@pytest.mark.parametrize("victim", ["w1", "w2"])
def test_member_that_is_killed_during_its_first_join_is_awaited_for_one_session(victim):
    clients = members("session.timeout.ms: 35000")
    run = simulated(clients, f"{{id: root, at: 1500ms, kill: {victim}, for: 1s}}", "{partitions: 4}", SMALL)
    account = run.result.accounts[0]
    assert [part.kind for part in account.parts if part.wait_s > 1] == ["initial-delay", "member-session"]
    assert max(part.wait_s for part in account.parts) == pytest.approx(35, abs=0.1)
    assert account.steps == ("root",)


def test_commit_waits_for_a_slow_follower_that_is_about_to_join_the_isr():
    slow = "{id: root, at: 2s, disk-slow: b3, operations: [write], files: [orders-0/*.log], latency: 300ms, jitter: 5s}"
    cluster = "controllers: 1, config: {replica.lag.time.max.ms: 3000}"
    run = simulated(shop("", "rate: 4/s"), slow, cluster=cluster)
    traced, partition = rerun(run, run.trace), TopicPartition("orders", 0)
    waits = [
        Partition(traced, partition).commit_wait(Now(held_us, 0), batch.event.base_offset, held_us - 100_000)
        for batch in traced.of(ProduceCompleted, partition=partition)
        if batch.event.latency_us > 200_000
        for held_us in [batch.time_us - batch.event.latency_us + 100_000]
    ]
    assert {(wait.kind, wait.parties) for wait in waits} >= {("joining-follower", ("b3",))}
