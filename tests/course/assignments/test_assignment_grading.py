"""Correct rules pass, wrong rules fail with their decisive call, and a test without evidence is not a pass."""

from dataclasses import replace

import pytest
from assignment_answers import COMMIT, CORRECT, GUARD, WRONG, all_rules, source_of

from fencepost.course.assignments import grading, random_schedules
from fencepost.course.assignments.answer import Answer
from fencepost.course.assignments.catalogue import ASSIGNMENTS, SAFETY_TITLE, WrittenSchedule, find_assignment
from fencepost.course.assignments.contracts import HIGH_WATERMARK, TRUNCATE
from fencepost.course.assignments.grading import grade

WATERMARK = find_assignment("high-watermark")


def outcomes(assignment, source, random_runs=1):
    return [outcome for outcome in grade(assignment, source, random_runs) if outcome]


def only(assignment, *names):
    return replace(assignment, schedules=tuple(one for one in assignment.schedules if one.name in names))


def cases(answers):
    return [(assignment, name) for assignment, named in answers.items() for name in named]


@pytest.mark.thorough
@pytest.mark.extended_except("hesitates|raft-vote-paper")
@pytest.mark.parametrize(("name", "answer"), cases(CORRECT))
@pytest.mark.parametrize("random_runs", [1, pytest.param(3, marks=pytest.mark.soak)])
def test_correct_rule_passes(name, answer, random_runs):
    assignment = find_assignment(name)
    results = outcomes(assignment, source_of(name, CORRECT[name][answer]), random_runs)
    assert [(one.title, one.verdict) for one in results] == [(title, "passed") for title in assignment.titles]


@pytest.mark.thorough
@pytest.mark.extended_except("^(?!.*counts-up)")
@pytest.mark.parametrize(("name", "answer"), cases(CORRECT))
def test_correct_rule_passes_the_direct_calls(name, answer):
    outcome = next(grade(only(find_assignment(name)), source_of(name, CORRECT[name][answer])))
    assert (outcome.title, outcome.verdict) == (SAFETY_TITLE, "passed")


@pytest.mark.extended
def test_unusual_correct_rules_pass_together():
    source = all_rules(
        high_watermark=CORRECT["high-watermark"]["commits-what-all-have"],
        truncation=CORRECT["truncation"]["one-at-a-time"],
        election=CORRECT["election"]["last"],
    )
    assignment = find_assignment("replication")
    assert [one.verdict for one in outcomes(assignment, source)] == ["passed"] * len(assignment.titles)


@pytest.mark.thorough
@pytest.mark.extended_except("^(?!.*(counts-joining|exactly-at|unknown-epoch-to))")
@pytest.mark.parametrize(("name", "answer"), cases(WRONG))
@pytest.mark.parametrize("schedules", ["decisive", pytest.param("all", marks=pytest.mark.extended)])
def test_wrong_rule_fails_at_its_decisive_call(name, answer, schedules):
    body, where, kind = WRONG[name][answer]
    assignment = find_assignment(name)
    if schedules == "decisive" and where not in (None, "safety"):
        assignment = only(assignment, where)
    if where == "probes":  # the schedules would repeat the runs of the correct rule
        assignment, where = replace(assignment, schedules=()), "safety"
    results = outcomes(assignment, source_of(name, body))
    stages = [*(schedule.name for schedule in assignment.schedules), "safety", "random"]
    diagnosis = results[-1].diagnosis
    assert (results[-1].verdict, diagnosis.kind) == ("failed", kind)
    assert where in (None, stages[len(results) - 1])
    assert where == "safety" or results[-1].replay.calls[diagnosis.call.index] is diagnosis.call
    assert diagnosis.line == diagnosis.call.line > 1
    assert (diagnosis.steps[0].kind, diagnosis.steps[-1].kind) == ("call", "harm")


@pytest.mark.thorough
def test_counting_replicas_of_an_old_term_ends_with_the_entry_overwritten():
    source = source_of("raft-commit", WRONG["raft-commit"]["any-term"][0])
    failed = outcomes(only(find_assignment("raft-commit"), "figure-8"), source)[-1]
    assert [step.label for step in failed.diagnosis.steps] == ["this call", "c5 elected", "overwritten"]
    index, term = failed.diagnosis.records[0]
    assert failed.replay.frames[-1].replicas["c1"].runs[1] == (term, index)


@pytest.mark.thorough
def test_one_wrong_rule_among_four_is_blamed():
    source = all_rules(truncation="return my_high_watermark", election=CORRECT["election"]["last"])
    failed = outcomes(only(find_assignment("replication"), "late-commit"), source)[-1]
    assert (failed.diagnosis.kind, failed.diagnosis.call.rule) == ("loss", TRUNCATE)


@pytest.mark.extended
def test_loss_is_traced_to_the_call_that_committed_the_records():
    source = source_of("high-watermark", WRONG["high-watermark"]["ignores-joining"][0])
    diagnosis = outcomes(only(WATERMARK, "growing-isr"), source)[-1].diagnosis
    call = diagnosis.call
    assert call.arguments["joining"] == ["b3"]
    assert [offset for offset, _ in diagnosis.records] == list(range(call.arguments["log_ends"]["b3"], call.result))
    assert [step.label for step in diagnosis.steps] == ["this call", "b1 killed", "b3 elected"]


@pytest.mark.thorough
@pytest.mark.parametrize("assignment", ASSIGNMENTS, ids=lambda one: one.name)
def test_starter_code_runs_and_fails(assignment):
    assert outcomes(assignment, assignment.starter)[-1].diagnosis.kind in ("loss", "stall")


@pytest.mark.thorough
def test_schedule_that_misses_its_situation_is_inconclusive():
    assignment = replace(WATERMARK, schedules=(WrittenSchedule("new-leader", HIGH_WATERMARK, lambda _: False),))
    assert [one.verdict for one in outcomes(assignment, all_rules())] == ["inconclusive"]


@pytest.mark.thorough
def test_rule_that_is_never_called_is_inconclusive(monkeypatch):
    truncation = replace(find_assignment("truncation"), schedules=(WrittenSchedule("idle-return"),))
    assert [one.verdict for one in outcomes(truncation, all_rules())] == ["inconclusive"]
    monkeypatch.setattr(grading, "_EXTRA_SEEDS_MAX", 0)
    monkeypatch.setattr(random_schedules, "explored", lambda base, seed: base)
    assert outcomes(replace(truncation, schedules=()), all_rules())[-1].verdict == "inconclusive"


def test_failure_caused_by_an_earlier_call_mentions_state():
    body = "seen.append(high_watermark) | return follower_end >= max(*seen, epoch_start)"
    source = "seen = []\n" + source_of("join-isr", body)
    (failed,) = outcomes(only(find_assignment("join-isr")), source)
    assert "keep state" in failed.diagnosis.context


@pytest.mark.thorough
def test_random_failure_is_shrunk_to_the_same_failure(monkeypatch):
    monkeypatch.setattr(grading, "probe_calls", lambda rule: ())  # they would find this mistake first
    source = source_of(
        "high-watermark", f"{GUARD} | if 45 < current < 99: return max(log_ends[b] or 0 for b in isr) | {COMMIT}"
    )
    failed = outcomes(replace(WATERMARK, schedules=()), source, random_runs=8)[-1]
    assert (failed.title, failed.diagnosis.line) == (WATERMARK.titles[-1], 3)
    assert len(failed.replay.faults) <= 2


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("body", "line", "message"),
    [
        ("x = 1 | return current +", 3, "SyntaxError"),
        ("x = 1 | return log_ends['b9']", 3, "KeyError: 'b9'"),
        ("def inner(): return 1 / 0 | return inner()", 2, "ZeroDivisionError"),
        ("raise SystemExit", 2, "SystemExit"),
        ("return high_watermark(current, log_ends, isr, joining, min_isr)", 2, "RecursionError"),
        ("while True: pass", 2, "endless loop"),
        ("while True: |     try: current += 1 |     except Exception: pass", None, "endless loop"),
        ("while True: |     try: |         while True: pass |     except: pass", 2, "endless loop"),
        ("pass", 2, "Is a return statement missing?"),
        ("x = 1 | return 0.0", 3, "must return an offset"),
        ("return False", 2, "must return an offset"),
        ("return 10**5000", 2, "must return an offset"),
        ("import time | time.sleep(100)", 3, "sleep"),
    ],
)
def test_error_points_at_the_students_line(body, line, message):
    (failed,) = outcomes(WATERMARK, source_of("high-watermark", body))
    diagnosis = failed.diagnosis
    assert (diagnosis.kind, diagnosis.line) == ("error", line or diagnosis.line)
    assert message in (diagnosis.steps[-1].text if diagnosis.steps else diagnosis.context)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("source", "line", "message"),
    [
        ("", 0, "does not define high_watermark"),
        ("\ndef high_watermark(a, b): pass", 2, "def high_watermark(current, log_ends, isr, joining, min_isr)"),
        ("x = 1\nwhile x: x += 1", 2, "endless loop"),
        ("import no_such_module", 1, "ModuleNotFoundError"),
        ("\0", None, "null bytes"),
        ("#" * 60_000, 0, "characters"),
    ],
    ids=["empty", "signature", "loop", "import", "nul", "long"],
)
def test_file_that_cannot_be_loaded_is_explained(source, line, message):
    (failed,) = outcomes(WATERMARK, source)
    assert line in (None, failed.diagnosis.line)
    assert message in failed.diagnosis.context


@pytest.mark.parametrize(
    "preamble",
    [
        "from __future__ import annotations\nimport dataclasses, typing\n"
        "@dataclasses.dataclass(slots=True)\nclass A:\n    b: typing.ClassVar[int] = 1\n    c: A | None = None\n"
        "typing.get_type_hints(A)",
        "import enum, pickle\nclass A(enum.Enum):\n    B = 1\nassert pickle.loads(pickle.dumps(A.B)) is A.B",
        "import pathlib, sys\nHERE = pathlib.Path(__file__).parent\nassert sys.modules[__name__].HERE == HERE",
        "import inspect\ndef a(): pass\nassert 'pass' in inspect.getsource(a)",
        "import sys\nsys.stdout.reconfigure(encoding='utf-8')\nsys.stdout.buffer.write(b'a')\nsys.stdout.close()",
        "SQUARES = {n: n * n for n in range(60_000)}",
        "if __name__ == '__main__':\n    input()",
    ],
    ids=["dataclass", "pickle", "file", "source", "streams", "table", "script"],
)
def test_ordinary_module_loads(preamble):
    answer = Answer(f"{preamble}\ndef rule(a): return a", {"rule": ["a"]})
    assert answer.call("rule", {"a": 1}).value == 1


@pytest.mark.parametrize(
    ("name", "body", "summary"),
    [("raft-vote", "return False", "no leader"), ("raft-commit", "return current", "entries are never committed")],
)
def test_raft_rule_that_never_acts_fails_the_direct_calls(name, body, summary):
    (outcome,) = outcomes(only(find_assignment(name)), source_of(name, body))
    assert (outcome.verdict, outcome.diagnosis.kind, outcome.summary) == ("failed", "stall", summary)
    assert "No schedule reached this state" in outcome.diagnosis.context
