"""Checks that the JSON, headline, lanes, tables and CSV of one result state the same figures.

It runs on every pinned result as that is produced, so it needs no run of its own.
"""

import csv
import io
import re

from tests.scenario.study.sweep_runs import Results, variants_of

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.report.comparison import comparison_table
from fencepost.analysis.report.csv_rows import write_csv
from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.analysis.report.harm import harms
from fencepost.analysis.report.html.lane_chart import lane_chart
from fencepost.analysis.report.terminal import counts_line
from fencepost.scenario.study.answer.rows import rows_of
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.study import Study

STATED_COUNTS = {
    "lost": r"([\d,]+) of [\d,]+ [a-z ]+ (?:was|were) lost\.",
    "failed": r"([\d,]+) of [\d,]+ sends? of .+ failed\.",
    "unknown": r"([\d,]+) of [\d,]+ sends? of .+ had an unknown outcome\.",
    "unsent": r"([\d,]+) of [\d,]+ records? due from .+ never sent\.",
    "duplicates": r"The log has ([\d,]+) duplicates?\.",
    "skipped": r"Group .+ (?:skipped|gave up) ([\d,]+) record",
    "repeated": r"Group .+ ([\d,]+) records? more than once\.",
}


def assert_outputs_agree(result):
    figures = figures_of(result, ())
    _json_and_lanes_agree(result, figures.by_name())
    _headline_agrees(result, figures)
    _tables_and_csv_agree(result, figures)


def _json_and_lanes_agree(result, named):
    document = result.to_json()
    for name in ("acked", "failed", "unknown", "duplicates", "leaderless_s"):
        assert named[name] == document[name], name
    assert (named["lost"] or 0) == (document["lost"] or 0)
    assert counts_line(result).startswith("acked {acked} · failed {failed} · unknown {unknown} ".format_map(named))
    for topic in document["topics"]:
        assert named[f"unwritable_s({topic['topic']})"] == topic["unwritable_s"]
    drawn = {(row.name, row.verb): row.curves[0].longest for row in lane_chart(result).clients}
    for delay, measured in zip(document["delays"], result.delays, strict=True):
        prefix, verb = ("", "writes") if delay["kind"] == "producer" else (f"{delay['kind']}:", "reads")
        wait_s = named.get(f"wait_s({prefix}{delay['name']})")
        assert wait_s == delay["longest_s"] or (not measured.unusual_s and wait_s < delay["longest_s"])  # its start-up
        if delay["longest_s"] is not None and (delay["name"], verb) in drawn:
            assert drawn[delay["name"], verb] == Amount(wait_s, delay["is_lower_bound"]).text(wait_text)


def _headline_agrees(result, figures):
    sentences, named = harms(result), figures.by_name()
    for kind, pattern in STATED_COUNTS.items():
        matches = filter(None, (re.match(pattern, sentence) for sentence in sentences))
        stated = sum(int(match[1].replace(",", "")) for match in matches)
        assert stated == sum(map(figures.amount, figures.harms(kind))), (kind, sentences)
        assert stated <= (named.get(kind) or 0), (kind, sentences, counts_line(result))
    waits = {wait.text(figures.amount(wait)) for wait in figures.harms("wait")}
    assert set(re.findall(r"waited (?:up to|at least) ([\d,.]+ m?s)", " ".join(sentences))) <= waits


def _tables_and_csv_agree(result, figures):
    combination = Combination(result.variant, (), ())
    study = Study({}, [combination], range(1), is_sweep=True)
    sweep = Results(study, [Outcome(combination, 0, result.verdict, figures)])
    stream = io.StringIO()
    write_csv(sweep.rows(), stream)
    (row,) = csv.DictReader(stream.getvalue().splitlines())
    of_variants, of_seeds = variants_of([result]).answer.tables.wide, rows_of(sweep).table()
    of_backends = [" ".join(line.split()) for line in comparison_table([result])]
    harmful_kinds = {figure.kind for figure in figures.harmful} - {"downtime"}
    assert harmful_kinds <= {figure.kind for figure in of_variants.columns}
    for figure in filter(figures.amount, set(of_variants.columns).difference(of_variants.leading)):
        cell = of_variants.rows[0].cell(figure)
        is_lower_bound = figure.name in row["lower_bounds"].split("; ")
        assert cell.startswith(Amount(float(row[figure.name]), is_lower_bound).text(figure.text))
        assert figure in of_seeds.columns and of_seeds.rows[0].cell(figure) == cell
        assert f"{figure.title} {cell}" in of_backends
