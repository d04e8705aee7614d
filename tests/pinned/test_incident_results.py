"""An incident's headline, story, table and diagram show its harm, its cause and its fix."""

import re
from dataclasses import replace
from itertools import pairwise

import pytest
from tests.analysis.sequence.runs import messages_of
from tests.pinned.bundled_runs import INCIDENTS_WITH_MESSAGES, about, plans_of
from tests.scenario.study.sweep_runs import variants_of

from fencepost.analysis.report.html.lane_chart import lane_chart
from fencepost.analysis.report.summary.of_run import run_summary
from fencepost.analysis.report.terminal import closing_line, headline, verdict_label
from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.query import Query, parse_query
from fencepost.cli.runs.study_output import ResultsOutput
from fencepost.protocol.capture.message import errors_in
from fencepost.scenario import make_plan
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.run.phases.incidents import with_incident

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize(
    ("name", "variant", "words"),
    [
        ("reordered-retries", None, "1 record out of order"),
        ("late-end-txn", None, "6 of its 8 records can be read"),
        ("topic-recreated", None, "needs consumed(r1) == 50, but consumed(r1) was 0 to 30"),
        ("rebalance-loop", None, "worker-1 did not recover"),
        ("poison-record", None, "Reads had not resumed"),
        ("election-timeouts", None, "no election"),
        ("election-timeouts", "crash", "no active controller for"),
    ],
)
def test_first_sentence_names_the_harm(variant, words, run_of):
    assert words in headline(run_of(variant).result)[0]


@about("late-end-txn")
def test_symptom_that_a_fix_removes_leads_only_if_it_was_required(run_of):
    result = run_of("fix").result
    assert "ErrorsPerSec" not in " ".join(headline(result))
    required = tuple(replace(check, expected="holds") for check in result.checks)
    assert "ErrorsPerSec" in headline(replace(result, verdict="different", checks=required, delays=()))[0]


@about("deployment-rebalances")
def test_headline_picture_and_trace_show_the_rebalance_that_failed_a_check(run_of):
    summary = run_summary(run_of().result)
    sentence = "Check group-undisturbed failed at 10.0s: group-state(g1) was PreparingRebalance."
    assert (summary["sentences"][0], summary["harm"]["group"]) == (sentence, "g1")
    diagram = draw(run_of().conversation(finds_harm=True), Query())
    assert diagram.title.startswith(f"{sentence} The group g1 rebalances to 2 members")


@about("poison-record", "idle-connection-dropped", "late-end-txn")
@pytest.mark.parametrize("variant", [None, "fix"])
def test_incident_has_its_story_and_fails_only_without_the_fix(variant, run_of):
    plan, result = run_of(variant).plan, run_of(variant).result
    assert result.verdict == "as-expected", [check for check in result.checks if not check.is_as_expected]
    written = plan.scenario.incident
    assert [text for _, text in result.incident.paragraphs] == [written.symptom, written.cause, written.fix]
    for verdict in (verdict_label(result), closing_line([result])):
        assert ("failed" in verdict) == (plan.variant is None)


@about("idle-connection-dropped")
def test_only_an_unchanged_run_has_the_story(name, run_of):
    plan, fixed = plans_of(name).values()
    result, document = run_of().result, plan.document
    own = {**document, "duration": "30s", "incident": {**document["incident"], "cause": "Our firewall."}}

    def first_label(other):
        story = with_incident(result, other).incident
        return story and story.paragraphs[0][0]

    for unchanged in ({**document, "name": "copy"}, resolved_document(plan, 2), own):
        assert first_label(make_plan(unchanged)) == "Symptom"
    assert first_label(make_plan(resolved_document(fixed, 1))) == "Without the fix"
    overridden = make_plan(own, None, ("clients/p1/acks=1",))
    for changed in (overridden, make_plan({**document, "duration": "30s"})):
        assert first_label(changed) is None
    assert "incident" not in resolved_document(overridden, 1)
    assert with_incident(replace(result, verdict="different"), plan).incident is None


@about("site-loss")
def test_outage_with_two_phases_has_separate_boxes_and_a_headline_about_the_last(run_of):
    result = run_of().result
    boxes = sorted(next(row.boxes for row in lane_chart(result).boxes if row.name == "orders-0"))
    assert [box.text for box in boxes if box.tone == "harm"] == ["offline", "acks=all blocked"]
    assert all(earlier.left + earlier.width <= later.left + 0.002 for earlier, later in pairwise(boxes[:3]))
    assert headline(result)[0].endswith("were waiting for b1 and b2 in orders-0.")


@pytest.fixture
def ending(name, run_of, capsys):
    """The story and the table that end the output of all variants."""
    results = [run_of(variant).result for variant in plans_of(name)]
    outcomes = variants_of(results)
    ResultsOutput(study=outcomes.study, results=results).finish(outcomes.answer, outcomes, None)
    story, table = capsys.readouterr().out.split("\n\n")
    return story, table


@pytest.mark.parametrize(
    ("name", "settings", "written", "fixed"),
    [
        (
            "deployment-rebalances",
            ["worker: group.instance.id=worker"],
            ["7 at the end", "0.3 s"],
            ["1 at the end", "3.0 s"],
        ),
        ("idle-connection-dropped", ["p1: connections.max.idle.ms=3000 (was 540000)"], ["up to 10 s"], ["up to 0.1 s"]),
        ("late-end-txn", ["transaction.version=2 (was 1)"], ["8 at the end"], ["0 at the end"]),
    ],
)
def test_ending_has_the_settings_and_each_figure_once(settings, written, fixed, ending):
    story, table = ending
    assert re.findall(r"^ {4}(.+)", story, flags=re.MULTILINE) == settings
    rows = re.findall(r"^(?:as written|fix) .+", table, flags=re.MULTILINE)
    assert [re.split(" {2,}", row)[2:] for row in rows] == [written, fixed]


@about("poison-record")
def test_table_names_the_times_that_its_figures_omit(ending):
    _, table = ending
    assert table.splitlines()[-2:] == [
        "The first figure ends with the duration, at 22 s. It omits overtime.",
        "The longest wait omits the usual start-up, such as a group's first join.",
    ]


DIAGRAMS = {
    "broker-loss-overload": ("kill b3", "at the limit of its capacity (outbound)"),
    "brokers-at-new-addresses": ("readdress", "The attempts of p1 to connect keep failing"),
    "controller-with-new-disk": ("wipe c3", "rejected: it has a new disk"),
    "degraded-disk": ("disk-slow b3", "The commit waits for b3"),
    "expired-offsets": ("never processes", "expired", "no committed offset"),
    "idempotent-producer-stall": ("stop b2", "OUT_OF_ORDER_SEQUENCE_NUMBER"),
    "idle-connection-dropped": ("blackhole", "(dropped by balancer)", "until its Produce request to b1 times out"),
    "late-end-txn": ("(held by delayed)", "(took 6,000 ms: delayed)", "PrepareCommit", "INVALID_TXN_STATE"),
    "one-directory-fills": ("reassign", "its disk is full", "waits for b2, its only replica"),
    "poison-record": ("has not processed orders-0@40", "crashes on the poison record"),
    "quota-grows-lag": ("consumer-byte-rate", "throttles worker"),
    "rebalance-loop": ("worker-1 is busy", "max.poll.interval.ms"),
    "recovery-restart-loop": ("kill b3", "waits for b3"),
    "reordered-retries": ("is sent before", "NOT_ENOUGH_REPLICAS"),
    "replica-catch-up": ("wipe b3", "at the limit of its capacity (outbound)"),
    "replicas-in-one-zone": ("kill b1, b2", "no other replica is eligible"),
    "retention-outruns-consumer": ("deletes the records before", "OFFSET_OUT_OF_RANGE"),
    "retries-outlast-stall": ("pause b1", "at the limit of its capacity (handlers)"),
    "site-loss": ("kill b1, b2, c1", "too few replicas in sync"),
    "topic-fills-disk": ("disk-full", "its disk is full"),
    "topic-recreated": ("delete-topic", "create-topic", "never processes"),
    "unreplicated-offsets-topic": ("kill b2", "COORDINATOR_NOT_AVAILABLE"),
    "unthrottled-reassignment": ("reassign", "waits for b2"),
}


@pytest.mark.soak_except("|".join(INCIDENTS_WITH_MESSAGES))
@about(*DIAGRAMS)
def test_diagram_shows_the_cause(name, run_of):
    diagram = draw(run_of().conversation(finds_harm=True), Query())
    lines = [diagram.title, *(row.text for row in diagram.rows())]
    assert [part for part in DIAGRAMS[name] if not any(part in line for line in lines)] == []
    assert len(lines) <= 45


@about("topic-recreated")
def test_records_of_a_recreated_topic_each_have_their_own_request(run_of):
    messages = messages_of(draw(run_of().conversation(finds_harm=True), parse_query("record=orders-0@0")))
    stored = [one for one in messages if one.api == "Produce" and one.is_response and not errors_in(one.fields)]
    assert len(stored) == 2
