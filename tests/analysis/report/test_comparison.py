"""One scenario on several kinds of clusters: the table, and which differences are explained."""

from dataclasses import replace

from tests.scenario.study.sweep_runs import variants_of

from fencepost.analysis.report import Anomaly, CheckResult, RunResult, comparison_text, differences
from fencepost.cli.runs.backends_output import BackendsOutput
from fencepost.cli.runs.launcher import Launched
from fencepost.cli.runs.single_run import Finished
from fencepost.scenario import Run

DURABLE = CheckResult("durable", "finally", "no-lost-acks", "holds", "holds")
HEALED = CheckResult("healed", "eventually", "isr(orders-0).size == 3", "holds", "holds")
LEADER = CheckResult("one-leader", "always", "one-leader-per-epoch", "holds", "holds")
ONE_COPY = Anomaly("unseen", 9, True, "", "acks=1: the leader alone had to store it", "", "")


def result(target, *checks, **figures):
    given = {"lost": 0, "duplicates": 0, "leaderless_s": 9.0, "acked": 500, **figures}
    return RunResult(
        "crash", None, target, 1, "as-expected", checks, sent=500, failed=0, unknown=0, consumed=500,
        replay="", **given,
    )  # fmt: skip


def test_the_table_has_a_column_for_each_cluster():
    unseen = replace(LEADER, outcome="unknown", unseen=True)
    text = comparison_text([result("sim", DURABLE, LEADER), result("kafka", DURABLE, unseen, acked=480)])
    assert text.splitlines() == [
        "crash                  sim     kafka",
        "verdict                passed  passed",
        "durable                holds   holds",
        "one-leader             holds   not seen",
        "records lost           0       0",
        "failed sends           0       0",
        "unknown sends          0       0",
        "duplicates             0       0",
        "records acked          500     480",
        "time without a leader  9.0 s   9.0 s",
    ]


def test_permitted_loss_explains_a_difference():
    lossy = result("sim", replace(DURABLE, outcome="violated"), lost=9, anomalies=(ONE_COPY,))
    observed = differences([lossy, result("kafka", DURABLE)])
    assert [(one.what, one.values) for one in observed] == [
        ("durable", (("sim", "violated"), ("kafka", "holds"))),
        ("lost records", (("sim", "9"), ("kafka", "0"))),
    ]
    assert all("acks=1" in one.reason for one in observed)
    forbidden = replace(lossy, anomalies=(replace(ONE_COPY, permitted=False),))
    assert all(not one.reason for one in differences([forbidden, result("kafka", DURABLE)]))


def test_slow_start_is_not_taken_for_a_reason():
    late = replace(HEALED, outcome="violated")
    (difference,) = differences([result("sim", HEALED), result("kafka", late, slowest_start_s=21.0)])
    assert difference.reason == ""


def test_check_that_only_the_second_result_lists_is_compared():
    results = [result("sim", DURABLE), result("kafka", DURABLE, replace(HEALED, outcome="violated"))]
    assert [one.what for one in differences(results)] == [HEALED.id]
    assert comparison_text(results).splitlines()[3].split() == [HEALED.id, "not", "violated", "violated"]


def test_summary_names_the_difference_between_runs_that_passed():
    def findings(*results):
        outcomes = variants_of(results)
        output = BackendsOutput(study=outcomes.study, as_json=True)
        for outcome, own in zip(outcomes.all(), results, strict=True):
            output.add(outcome, Launched(Finished(own), run=Run(own, ())))
        return [cause.finding for cause in output.amended(outcomes.answer).causes]

    (finding,) = findings(result("sim", DURABLE), result("kafka", DURABLE, duplicates=3))
    assert "0 on sim, 3 on kafka" in finding
    assert not findings(result("sim", DURABLE), replace(result("sim", DURABLE, duplicates=3), variant="other"))
