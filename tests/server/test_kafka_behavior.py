"""Under faults, the cluster keeps and loses what Apache Kafka 4.2 does, and a result names the differences.

Each expectation follows from Kafka's source; the test's docstring or name gives the rule.
"""

from __future__ import annotations

import pytest
from tests.parity.kafka_differences import kafka_differences

from fencepost.analysis.report import RunResult, terminal_text
from fencepost.base.trace.events import (
    LogFlushed,
    NodeConfigured,
    StepFired,
    Traced,
)
from fencepost.scenario import make_plan, read_document, run_in
from fencepost.scenario.run.checks.kafka_notes import DETECTORS, kafka_notes

ORDERS = "{replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}"
SHORT_SESSIONS = "broker.session.timeout.ms: 3000, broker.heartbeat.interval.ms: 500"


def run(
    body: str, *, duration: str, config: str = "", orders: str = ORDERS, nodes: str = "controllers: 1"
) -> RunResult:
    """Run clients, steps and checks on a cluster with Kafka's timeouts, and require the expected verdicts."""
    cluster = f"{{{nodes}, topics: {{orders: {orders}}}, config: {{{config}}}}}"
    lines = ["lab: v1", "name: like-kafka", f"duration: {duration}", f"cluster: {cluster}"]
    lines += [line.removeprefix(" " * 8) for line in body.splitlines()]
    result = run_in("sim", make_plan(read_document("\n".join(lines))), 1, "").result
    assert result.verdict == "as-expected", terminal_text(result)
    return result


def differences(result: RunResult) -> str:
    return " ".join(text for text in result.warnings if text.startswith("differs from Kafka"))


@pytest.mark.thorough
@pytest.mark.parametrize(("safeguards", "verdict", "lost"), [("false", "violated", 10), ("true", "holds", 0)])
def test_last_leader_with_empty_disk_is_elected_unless_safeguarded(safeguards: str, verdict: str, lost: int) -> None:
    result = run(
        f"""
        clients: {{p1: {{produce: orders, rate: 20/s, count: 10}}}}
        steps:
          - {{id: crash, when: acked(p1) == 10, kill: "b2,b3"}}
          - {{id: disk, after: crash, when: isr(orders-0).size == 1, wipe: b1}}
          - {{id: back, after: disk, when: leader(orders-0) == none, start: "b1,b2,b3"}}
        expect: [{{id: durable, finally: no-lost-acks, verdict: {verdict}}}]
        """,
        duration="12s",
        config=f"{SHORT_SESSIONS}, fencepost.safeguards.enable: {safeguards}",
    )
    assert result.lost == lost
    assert ("safeguards" in differences(result)) == (safeguards == "true")


@pytest.mark.thorough
@pytest.mark.parametrize(("timeout_ms", "verdict"), [(30_000, "holds"), (3_000, "violated")])
def test_follower_on_thin_link_catches_up_if_a_response_fits_in_request_timeout(timeout_ms: int, verdict: str) -> None:
    run(
        f"""
        steps:
          - {{id: thin, at: 0s, throttle: b1 -> b3, bandwidth: 32KB/s}}
          - {{id: move, at: 1s, reassign: {{partition: orders-0, to: [b1, b2, b3]}}}}
        expect: [{{id: joins, eventually: b3 in isr(orders-0), within: 10s, of: move, verdict: {verdict}}}]
        """,
        duration="12s",
        orders="{replicas: [[b1, b2]], records: 20, record-size: 10KB}",
        config=f"request.timeout.ms: {timeout_ms}",
    )


@pytest.mark.thorough
@pytest.mark.parametrize(("latency", "verdict"), [("1500ms", "violated"), ("2500ms", "holds")])
def test_broker_is_fenced_and_gets_no_metadata_once_round_trip_exceeds_timeouts(latency: str, verdict: str) -> None:
    run(
        f"""
        steps: [{{id: slow, at: 1s, slow: b1 -> controllers, latency: {latency}}}]
        expect:
          - {{id: moves, sometimes: leader(orders-0) == b2, verdict: {verdict}}}
          - {{id: unaware, always: view(b1).leader(orders-0) == b1}}
        """,
        duration="18s",
    )


@pytest.mark.thorough
def test_broker_exits_if_it_cannot_register_in_time() -> None:
    run(
        """
        steps:
          - {id: down, at: 1s, kill: c1, for: 6s}
          - {id: crash, at: 1s, kill: b3, for: 1s}
        expect: [{id: stays-down, never: b3 in isr(orders-0), between: [down.end + 4s, down.end + 9s]}]
        """,
        duration="17s",
        config=f"{SHORT_SESSIONS}, initial.broker.registration.timeout.ms: 4000",
    )


@pytest.mark.thorough
def test_stopping_broker_keeps_leading_while_there_is_no_controller() -> None:
    run(
        """
        clients: {p1: {produce: orders, rate: 2/s}}
        steps:
          - {id: down, at: 1s, kill: c1, for: 14s}
          - {id: stop, at: 2s, stop: b1}
        expect: [{id: serves, always: rate(acked(p1)) > 0, between: [down + 2s, down + 13s]}]
        """,
        duration="17s",
        config=SHORT_SESSIONS,
    )


@pytest.mark.thorough
@pytest.mark.parametrize(("latency", "verdict"), [("1s", "violated"), ("1800ms", "holds")])
def test_controller_loses_leadership_when_voters_cannot_fetch_in_time(latency: str, verdict: str) -> None:
    result = run(
        f"""
        steps: [{{id: slow, at: 1s, slow: c1 -> controllers, latency: {latency}}}]
        expect: [{{id: moves, sometimes: controller-epoch > 1, verdict: {verdict}}}]
        """,
        duration="10s",
        nodes="controllers: 3",
    )
    assert ("slow links" in differences(result)) == (verdict == "holds")


@pytest.mark.thorough
@pytest.mark.parametrize(("safeguards", "verdict"), [("false", "holds"), ("true", "violated")])
def test_controller_with_empty_disk_votes_unless_safeguarded(safeguards: str, verdict: str) -> None:
    run(
        f"""
        steps:
          - {{id: down, at: 1s, kill: c1}}
          - {{id: disk, at: 1s, wipe: c2, for: 1s}}
        expect: [{{id: elects, sometimes: controller-epoch > 1, verdict: {verdict}}}]
        """,
        duration="8s",
        nodes="controllers: 3",
        config=f"fencepost.safeguards.enable: {safeguards}",
    )


@pytest.mark.thorough
@pytest.mark.parametrize("has_elr", [0, 1])
def test_lower_min_isr_commits_records_only_with_the_next_append(has_elr: int) -> None:
    """`BrokerMetadataPublisher` applies partitions before configs, and `Partition.maybeShrinkIsr` commits nothing."""
    run(
        """
        steps:
          - {id: stop, at: 0s, stop: "b2,b3"}
          - {id: write, at: 1s, produce: {topic: orders, count: 2, acks: 1}}
          - {id: lower, at: 2s, config: {topic: orders, set: {min.insync.replicas: 1}}}
          - {id: next, at: 4s, produce: {topic: orders, count: 1, acks: 1}}
        expect:
          - {id: waits, always: hw(orders-0) == 0, between: [lower, lower + 1800ms]}
          - {id: commits, eventually: hw(orders-0) == 3, within: 500ms, of: next}
        """,
        nodes=f"controllers: 1, features: {{eligible.leader.replicas.version: {has_elr}}}",
        duration="5s",
        config="replica.lag.time.max.ms: 2000",
    )


@pytest.mark.thorough
def test_min_isr_change_leaves_leaderless_partition_offline_until_unclean_election() -> None:
    run(
        """
        steps:
          - {id: crash, at: 1s, kill: "b1,b2,b3"}
          - {id: offline, after: crash, when: isr(orders-0).size == 0}
          - {id: lower, after: offline + 1s, config: {topic: orders, set: {min.insync.replicas: 1}}}
          - {id: back, after: lower + 1s, start: "b1,b2,b3"}
          - {id: force, after: back + 4s, elect: {unclean: orders-0}}
        expect: [{id: stays, always: leader(orders-0) == none, between: [back, back + 3s]}]
        """,
        nodes="brokers: 4, controllers: 1",
        duration="12s",
        config=SHORT_SESSIONS,
    )


@pytest.mark.thorough
@pytest.mark.parametrize(("config", "lost"), [("", 10), ("log.flush.scheduler.interval.ms: 100", 0)])
def test_flush_ms_needs_the_flush_scheduler(config: str, lost: int) -> None:
    result = run(
        """
        clients: {p1: {produce: orders, rate: 20/s, count: 10}}
        steps: [{id: power, at: 3s, power-off: b1}]
        """,
        duration="4s",
        orders="{replicas: [[b1]], config: {flush.ms: 100}}",
        config=config,
    )
    assert (result.lost > 0) == (lost > 0)
    assert any("flush.ms has no effect" in text for text in result.warnings) == (lost > 0)


@pytest.mark.thorough
@pytest.mark.parametrize("level", [1, 2])
def test_result_says_that_share_version_2_has_no_effect(level: int) -> None:
    result = run(
        f"steps: [{{at: 1s, feature: {{upgrade: share.version, to: {level}}}}}]",
        duration="2s",
        nodes='controllers: 1, version: "4.4"',
        config="initial.share.version: 0",
    )
    assert sum("share.version=2 has no effect" in text for text in result.warnings) == (level == 2)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("config", "verdict", "is_noted"),
    [
        ("log.retention.check.interval.ms: 1000", "holds", True),
        ("log.initial.task.delay.ms: 3000", "holds", False),
        ("log.retention.check.interval.ms: 1000, log.initial.task.delay.ms: 30000", "violated", False),
    ],
)
def test_retention_first_runs_after_initial_task_delay(config: str, verdict: str, is_noted: bool) -> None:
    result = run(
        f"expect: [{{id: deletes, sometimes: log-start(orders-0) > 0, verdict: {verdict}}}]",
        duration="5s",
        orders="{replicas: [[b1]], records: 5, config: {retention.ms: 500}}",
        config=config,
    )
    assert ("Fencepost set log.initial.task.delay.ms=1000; Kafka's default is 30000" in result.warnings) == is_noted


def test_result_reports_ignored_configs_unless_they_have_their_default() -> None:
    result = run(
        "",
        duration="1s",
        orders="{replicas: [[b1]], config: {segment.jitter.ms: 5}}",
        config="replica.fetch.min.bytes: 1000, num.io.threads: 8",
    )
    ignored = [text.partition(" is ignored")[0] for text in result.warnings]
    assert ignored == ["replica.fetch.min.bytes=1000", "segment.jitter.ms=5"]


@pytest.mark.thorough
@pytest.mark.parametrize(("verb", "can_fence"), [("pause", True), ("kill", False)])
def test_only_silent_controller_can_cost_healthy_brokers_their_sessions(verb: str, can_fence: bool) -> None:
    """A broker waits a request timeout for each fetch from a silent voter. A dead one rejects the connection."""
    text = f"""
        lab: v2
        name: failover
        duration: 9s
        cluster: {{controllers: 3, config: {{{SHORT_SESSIONS}}}, topics: {{orders: {ORDERS}}}}}
        steps: [{{id: gone, at: 1s, {verb}: active-controller}}]
        expect: [{{id: in-sync, always: isr(orders-0).size == 3}}]
        """
    verdicts = {run_in("sim", make_plan(read_document(text)), seed, "").result.verdict for seed in (1, 2, 3)}
    assert (verdicts != {"as-expected"}) == can_fence


@pytest.mark.thorough
@pytest.mark.parametrize(("config", "is_noted"), [("", True), ("offsets.topic.replication.factor: 1", False)])
def test_result_shows_replication_factor_that_fencepost_set(config: str, is_noted: bool) -> None:
    result = run(
        "clients: {r1: {consume: orders, group: g1}}",
        duration="2s",
        orders="{partitions: 1}",
        nodes="controllers: 1, brokers: 1",
        config=config,
    )
    assert result.warnings == ("Fencepost set offsets.topic.replication.factor=1; Kafka's default is 3",) * is_noted


@pytest.mark.thorough
@pytest.mark.parametrize("acks", ["1", "all"])
@pytest.mark.parametrize(("safeguards", "synced"), [("false", [1, 2, 3, 4]), ("true", [1, 4])])
def test_concurrent_appends_share_a_sync_only_with_safeguards(safeguards: str, synced: list[int], acks: str) -> None:
    """`UnifiedLog.append` flushes while it holds the log's lock."""
    producers = (f"p{n}: {{produce: orders, count: 1, acks: {acks}, starts: {1000 + 20 * n}ms}}" for n in range(4))
    text = f"""
        lab: v2
        name: syncs
        duration: 8s
        cluster:
          brokers: 1
          config: {{fencepost.safeguards.enable: {safeguards}}}
          topics: {{orders: {{partitions: 1, config: {{flush.messages: 1}}}}}}
        clients: {{{", ".join(producers)}}}
        steps: [{{id: slow, at: 0s, disk-slow: b1, latency: 300ms}}]
        """
    done = run_in("sim", make_plan(read_document(text)), 1, "")
    assert (done.result.verdict, done.result.acked) == ("as-expected", 4)
    offsets = [one.event.end_offset for one in done.trace if isinstance(one.event, LogFlushed)]
    assert offsets[: len(synced)] == synced


def test_client_configs_of_a_newer_kafka_are_ignored_with_a_note() -> None:
    result = run(
        """
        clients:
          p1: {produce: orders, library: java, count: 1, config: {client.rack: a, partitioner.rack.aware: true}}
          r1: {consume: orders, library: java, config: {client.rack: a, bootstrap.resolve.timeout.ms: 100}}
        """,
        duration="1s",
    )
    ignored = [text.partition(" is ignored: Kafka 4.4")[0] for text in result.warnings]
    assert ignored == ["client.rack of p1", "partitioner.rack.aware of p1", "bootstrap.resolve.timeout.ms of r1"]


def test_internal_topic_that_is_declared_with_few_replicas_has_no_note() -> None:
    topics = "{partitions: 1}, __consumer_offsets: {partitions: 1, replication-factor: 1}"
    result = run("clients: {r1: {consume: orders, group: g1}}", duration="2s", orders=topics)
    assert not result.warnings


@pytest.mark.thorough
def test_every_difference_that_can_change_a_result_has_a_detector() -> None:
    assert all(bool(each.risk) == bool(each.warning) for each in kafka_differences())
    assert {each.warning for each in kafka_differences() if each.risk} == set(DETECTORS)


@pytest.mark.thorough
@pytest.mark.parametrize(("library", "verdict"), [("aiokafka", "violated"), ("java", "holds")])
def test_consumer_without_leader_epochs_keeps_reading_from_the_former_leader(library: str, verdict: str) -> None:
    """A follower serves it (`FetchParams.fetchOnlyLeader`), so it gets nothing once that follower stops replicating."""
    run(
        f"""
        clients: {{p1: {{produce: orders, rate: 5/s, library: java}}, r1: {{consume: orders, library: {library}}}}}
        steps:
          - {{id: move, at: 1s, reassign: {{partition: orders-0, to: [b2, b1, b3]}}}}
          - {{id: elect, at: 2s, elect: {{preferred: orders-0}}}}
          - {{id: lag, at: 3s, hold: b1 -> b2, apis: [Fetch], for: 3s}}
        expect: [{{id: reads, eventually: consumed(r1) > 25, within: 2500ms, of: lag, verdict: {verdict}}}]
        """,
        duration="7s",
        config="replica.lag.time.max.ms: 1000",
    )


@pytest.mark.thorough
def test_stuck_marker_delays_other_transactions_on_the_same_broker() -> None:
    run(
        """
        clients:
          x: {produce: orders, partition: 0, rate: 2/s, transactional-id: x, transaction: 500ms}
          y: {produce: orders, partition: 1, rate: 4/s, transactional-id: y, transaction: 500ms}
        steps: [{id: lag, at: 2s, slow: b4 -> b1, apis: [Fetch], latency: 4s, for: 9s}]
        expect: [{id: y-runs, always: rate(acked(y)) > 0, between: [lag, lag + 9s], verdict: violated}]
        """,
        duration="12s",
        nodes="brokers: 4, controllers: 1",
        orders="{replicas: [[b1, b4], [b1, b2]]}",
        config="transaction.state.log.num.partitions: 1",
    )


@pytest.mark.thorough
@pytest.mark.parametrize(("first", "verdict"), [("[b3]", "violated"), ("[b3, b1]", "holds")])
def test_min_isr_for_the_elr_is_capped_by_the_replicas_of_partition_0(first: str, verdict: str) -> None:
    run(
        f"""
        steps:
          - {{id: resize, at: 0s, reassign: {{partition: orders-0, to: {first}}}}}
          - {{id: stop, at: 1s, stop: b2}}
          - {{id: crash, at: 2s, kill: b1}}
          - {{id: back, at: 6s, start: b2}}
        expect: [{{id: leads, eventually: leader(orders-1) == b2, within: 2s, of: back, verdict: {verdict}}}]
        """,
        duration="9s",
        orders="{replicas: [[b3, b2], [b1, b2]], config: {min.insync.replicas: 2}}",
        config=SHORT_SESSIONS,
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("config", "verdict"),
    [("log.cleaner.backoff.ms: 1000", "holds"), ("log.retention.check.interval.ms: 1000", "violated")],
)
def test_cleaner_enforces_the_retention_of_compacted_topics(config: str, verdict: str) -> None:
    result = run(
        f"""
        clients: {{p1: {{produce: orders, rate: 20/s, count: 5, keys: 5}}}}
        expect: [{{id: deletes, sometimes: log-start(orders-0) > 0, verdict: {verdict}}}]
        """,
        duration="4s",
        orders='{replicas: [[b1]], config: {cleanup.policy: "compact,delete", retention.ms: 500}}',
        config=config,
    )
    assert not differences(result)


@pytest.mark.thorough
@pytest.mark.parametrize(("replicas", "is_noted"), [("[b1]", True), ("[b1, b2]", False)])
def test_result_notes_outage_that_lasted_until_a_restart(replicas: str, is_noted: bool) -> None:
    result = run(
        "steps: [{id: crash, at: 0s, kill: b1, for: 4s}]",
        duration="5s",
        orders=f"{{replicas: [{replicas}]}}",
        config=SHORT_SESSIONS,
    )
    assert ("until a broker restarted" in differences(result)) == is_noted


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fault", "note"),
    [
        ("disk-slow: NODE, latency: 50ms, for: 1s", "a slow disk also delays"),
        ("wipe: NODE, for: 1s", "Kafka's brokers may exit"),
        ("disk-lie: NODE, for: 1s", "Kafka's brokers may exit"),
    ],
)
@pytest.mark.parametrize("node", ["c2", "b2"])
def test_result_notes_disk_faults_of_a_controller(fault: str, note: str, node: str) -> None:
    result = run(
        f"""
        clients: {{p1: {{produce: orders, rate: 5/s}}}}
        steps:
          - {{id: disk, at: 500ms, optional: true, {fault.replace("NODE", node)}}}
          - {{id: write, at: 600ms, config: {{topic: orders, set: {{retention.ms: 9000000}}}}}}
        """,
        duration="2s",
        nodes="controllers: 3",
        config=SHORT_SESSIONS,
    )
    assert (note in differences(result)) == (node == "c2")


@pytest.mark.thorough
@pytest.mark.parametrize("verb", ["damage", "bit-rot", "disk-misread"])
def test_result_notes_corrupt_files(verb: str) -> None:
    result = run(
        f'steps: [{{id: corrupt, at: 1s, {verb}: b2, files: ["orders-0/*.log"], for: 1s, optional: true}}]',
        duration="3s",
        orders="{replicas: [[b1, b2, b3]], records: 10}",
        config=SHORT_SESSIONS,
    )
    assert "batches that Kafka sends unchecked" in differences(result)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("files", "is_noted"),
    [
        ((), True),
        (("*/*.log",), True),
        (("*.log",), True),
        (("__cluster_metadata-0/*",), True),
        (("orders-0/*",), False),
    ],
)
def test_result_notes_damage_that_can_hit_the_metadata(files: tuple[str, ...], is_noted: bool) -> None:
    trace = [Traced(0, "b1", NodeConfigured(())), Traced(1, "lab", StepFired("gone", "damage", ("b1",), files=files))]
    assert any("lost its metadata log" in note.text for note in kafka_notes(trace, ("b1",))) == is_noted
