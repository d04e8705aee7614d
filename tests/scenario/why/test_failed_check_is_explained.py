"""A failed check chooses what `--why` and `trace` explain, whatever other harm the run has."""

from itertools import groupby

import pytest

from fencepost.analysis.report.terminal import terminal_text
from fencepost.analysis.report.worst_harm import ranked_harms
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.query import Query
from fencepost.base.trace.events import PartitionMetadataApplied
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.run.output.capture import MessageStore, capture_run
from fencepost.scenario.why.experiment import Experiment, observe
from fencepost.scenario.why.findings import findings_of

pytestmark = pytest.mark.thorough

MANY_HARMS = """
lab: v2
name: many-harms
duration: 7s
cluster:
  controllers: 1
  profile: fast
  topics: {logs: {replicas: [[b1]]}, audit: {replicas: [[b1]]}, orders: {replicas: [[b2, b3]]}}
clients:
  logger: {produce: logs, rate: 4/s}
  auditor: {produce: audit, rate: 2/s}
  shop: {produce: orders, rate: 4/s, config: {enable.idempotence: false}}
steps:
  - {id: reply, at: 500ms, lose-reply: b2, apis: [Produce], count: 1}
  - {id: disk, at: 1s, wipe: b1, for: 4s}
  - {id: crash, at: 3s, kill: b2, for: 3s}
"""


@pytest.mark.extended_except(r"\[(?!.*(== 0, verdict|== b1, verdict|within: 2s))")
@pytest.mark.parametrize(
    ("checks", "figure", "title"),
    [
        ("", "lost(logs)", "The run lost"),
        ("{finally: no-duplicates}", "duplicates(orders)", "The log has"),
        ("{finally: duplicates == 0, verdict: violated}", "duplicates(orders)", "The log has"),
        ("{finally: no-lost-acks, verdict: violated}, {finally: no-duplicates}", "duplicates(orders)", "The log has"),
        ("{finally: no-lost-acks, topic: audit}", "lost(audit)", "audit-0"),
        ("{finally: delay(shop) < 500ms}", "wait_s(shop)", "shop"),
        ("{never: leader(orders-0) == none}", "check(check-1)", "orders-0"),
        ("{finally: outage(audit) < 1s}", "unwritable_s(audit)", "audit-0"),
        ("{sometimes: leader(orders-0) == b1, verdict: violated}", "lost(logs)", "The run lost"),
        ("{always: isr(orders-0).size == 2, verdict: violated}", "lost(logs)", "The run lost"),
        ("{id: full, always: isr(orders-0).size == 2}", "check(full)", "Check full failed on orders-0"),
        ("{id: full, eventually: isr(orders-0).size == 2, within: 2s, of: crash}", "check(full)", "on orders-0"),
        ("{id: busy, finally: acked > 1000}", "check(busy)", "The failure of busy names no record"),
    ],
)
def test_failed_check_comes_first(checks, figure, title):
    plan = make_plan(read_document(f"{MANY_HARMS}expect: [{checks}]"))
    messages = MessageStore()
    run = run_in_simulation(plan, 1, "", on_simulation=messages.attach, is_hashing=False)
    assert Experiment(plan, run.result).studied[0].name == figure
    assert title in draw(Conversation(run.trace, messages, accounts=run.result.accounts), Query("harm")).title


def test_wrong_final_leader_is_explained_by_every_change_and_not_by_the_longest_outage():
    document = read_document(MANY_HARMS) | {
        "duration": "10s",
        "steps": [{"at": "1s", "kill": "b2", "for": "4s"}, {"at": "8s", "stop": "b3"}],
        "expect": [{"id": "moved", "finally": "leader(orders-0) == b3"}],
    }
    diagram = draw(capture_run(make_plan(document), 1, finds_harm=True), Query())
    assert diagram.title.startswith("Check moved failed: leader(orders-0) was b2.")
    leaders = [one.event.leader for one in diagram.episode.events() if isinstance(one.event, PartitionMetadataApplied)]
    assert [leader for leader, _ in groupby(leaders)] == [2, 3, 2]


def test_duplicates_precede_a_failover_without_any_check():
    plan = make_plan(read_document(MANY_HARMS), None, ("steps/disk=null",))
    result = run_in_simulation(plan, 1, "").result
    assert [figure.kind for figure in Experiment(plan, result).studied] == ["duplicates", "wait"]


def test_limit_with_a_window_is_not_explained_by_a_longer_wait_outside_it():
    document = read_document(MANY_HARMS) | {
        "duration": "12s",
        "steps": [
            {"id": "long", "at": "1s", "hold": "shop -> brokers", "for": "4s"},
            {"id": "short", "at": "8s", "hold": "shop -> brokers", "for": "2s"},
        ],
        "expect": [{"id": "prompt", "always": "delay(shop) < 1s", "within": "3s", "of": "short"}],
    }
    plan = make_plan(document)
    result = run_in_simulation(plan, 1, "").result
    assert Experiment(plan, result).studied[0].name == "check(prompt)"
    assert ranked_harms(result)[0].start_s == pytest.approx(8, abs=0.5)


@pytest.mark.parametrize(
    ("setting", "outcome"),
    [
        ("cluster/profile=kafka", "violated"),
        ("steps/crash={at: null, when: acked > 999, optional: true}", "unknown"),
    ],
    ids=["noticed in overtime", "never fired"],
)
def test_change_that_only_hides_the_fault_from_a_check_fails_it_or_says_so(setting, outcome):
    check = "{id: full, eventually: isr(orders-0).size == 2, within: 2s, of: crash}"
    plan = make_plan(read_document(f"{MANY_HARMS}expect: [{check}]"))
    experiment = Experiment(plan, run_in_simulation(plan, 1, "").result, seeds=1)
    changed = make_plan(plan.document, None, (setting,))
    assert run_in_simulation(changed, 1, "").result.checks[0].outcome == outcome
    experiment.tested[0].runs.append(observe(changed.document, 1))
    findings = findings_of(experiment)
    (row,) = (*findings.changes, *findings.others)
    assert any(remark.startswith("check full: ") for remark in row.remarks) == (outcome == "unknown")


def test_outage_of_rejected_sends_is_not_explained_by_a_usual_wait():
    document = read_document("""
lab: v2
name: rejected
duration: 6s
cluster: {brokers: 1, controllers: 1, topics: {orders: {partitions: 1}}}
clients: {shop: {produce: orders, rate: 5/s}}
steps: [{at: 1s, config: {topic: orders, set: {max.message.bytes: 10}}}]
expect: [{finally: outage(shop) < 3s}]
""")
    result = run_in_simulation(make_plan(document), 1, "").result
    harm = ranked_harms(result)[0]
    assert (harm.start_s, harm.end_s) == pytest.approx((1, result.healing_s), abs=0.5)


ABORTED_READS = """
lab: v2
name: aborted-reads
duration: 5s
cluster: {controllers: 1, profile: fast, topics: {orders: {replication-factor: 3}}}
clients:
  shop: {produce: orders, rate: 5/s, transactional-id: shop, transaction: 1s, abort-every: 2}
  r1: {consume: orders, group: g1, config: {auto.offset.reset: earliest}}
expect: [{finally: failed(shop) == 0}]
"""


def test_why_command_does_not_displace_the_history_of_a_record():
    run = run_in_simulation(make_plan(read_document(ABORTED_READS)), 1, "fencepost run a.yaml --on sim --seed 1")
    text = terminal_text(run.result)
    assert "History of" in text and "--why" in text
