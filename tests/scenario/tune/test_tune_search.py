"""The search finds a configuration, a conflict or an unmoved check. Formulas stand in for the simulator."""

import random
from collections import Counter
from decimal import Decimal

import pytest

from fencepost.analysis.report.result import Margin
from fencepost.scenario.study.ranges.values import parse_range
from fencepost.scenario.tune.probing import CheckName
from fencepost.scenario.tune.search import STAGES, Fact, next_step
from fencepost.scenario.tune.settings import FURTHER, LEAST, Choice, Move, Number, assignments_of
from fencepost.scenario.tune.trials import REJECTED, Case, Checked, TuneTrial


def number(name, own, span):
    return Number((name,), parse_range(name, span), Decimal(own))


SESSION, BROKER, DECOY = (
    number("session", 45000, "6000..180000"),
    number("broker", 9000, "1000..36000"),
    number("decoy", 100, "10..400"),
)
IDEMPOTENCE = Choice("idempotence", (("idempotence=1",),))


def under(name, figure, limit):
    return Checked(name, figure < limit, Margin(figure / 1000, limit / 1000, "s"))


class Model:
    """Each variant is a function from the settings and the seed to its checks."""

    redundant_variants = screenable_variants = ()
    seeds, plain_seeds = range(1, 21), [1]

    def __init__(self, settings=(SESSION, BROKER, DECOY), **variants):
        self.settings, self.formulas, self.variants = settings, variants, list(variants)
        self.trials, self.steps, self.failure_kinds = {}, [], {}

    def moves(self, trial):
        for setting in self.settings:
            if isinstance(setting, Choice):
                yield Move(setting, Decimal(0), 2)
            else:
                yield from (Move(setting, setting.span.low), Move(setting, setting.span.high))

    def dodges_fault(self, move, before, after):
        return False

    def added_failures(self, assignments):
        return {}

    def plain_cases_of(self, variant):
        return [Case(variant, seed) for seed in self.plain_seeds]

    def checks(self, assignments, case):
        values = {"idempotence": 0} | {each.key: int(each.own) for each in (SESSION, BROKER, DECOY)}
        values |= {name: int(value) for name, value in (text.split("=") for text in assignments)}
        return tuple(self.formulas[case.variant](**values, seed=case.seed, is_screened=case.is_screened))

    def solve(self, order=list):
        while (step := next_step(self, self.trials)).runs:
            self.steps.append(step)
            for run in order(step.runs):
                assert run not in self.trials
                self.trials[run] = TuneTrial(run, self.checks(*run))
            for run in dict.fromkeys(later for each in step.runs for later in step.needless_after(self.trials[each])):
                del self.trials[run]
        return step.finding


def zone(session, broker, seed, **_):
    return under("writes", broker + 1000 + 20 * seed, 7000), under("reads", max(session, broker) + 50 * seed, 18000)


def pause(length_ms):
    return lambda session, seed, **_: [Checked("no-rebalance", session > length_ms + 50 * seed)]


def values(finding):
    return {
        getattr(setting, "key", None) or setting.name: int(value) for setting, value in finding.configuration.items()
    }


def test_two_settings_are_found_inside_their_windows_and_the_decoy_is_left_alone():
    model = Model(zone=zone, pause=pause(8000))
    finding = model.solve()
    assert finding.kind == "confirmed" and set(values(finding)) == {"session", "broker"}
    for setting, value in finding.configuration.items():
        assert finding.windows[setting].low < value < finding.windows[setting].high
        assert value % 500 == 0
    confirming = [run.case for run in model.trials if run.assignments == assignments_of(finding.configuration)]
    assert len(set(confirming)) == 2 * 20
    assert len(model.trials) < 260


def test_window_has_only_values_that_were_tried_and_work():
    model = Model([SESSION], zone=lambda session, **_: [under("reads", session, 18000)], pause=pause(8000))
    window = model.solve().windows[SESSION]
    tried = {run.assignments for run in model.trials}
    assert all((f"session={value:f}",) in tried for value in window)
    assert window.below <= 8250 < window.low and window.high < 18000 <= window.above


def test_answer_is_confirmed_before_the_last_runs():
    model = Model(zone=zone, pause=pause(8000))
    final = model.solve()
    assert model.steps[-1].finding.kind == "confirmed"
    assert model.steps[-1].finding.configuration == final.configuration
    assert {step.stage for step in model.steps if step.finding.kind != "unconfirmed"} == {"measuring the windows"}


def test_answer_does_not_depend_on_the_order_of_results():
    generator = random.Random(1)
    shuffled = Model(zone=zone, pause=pause(8000)).solve(lambda runs: generator.sample(runs, len(runs)))
    assert shuffled == Model(zone=zone, pause=pause(8000)).solve()


def test_passing_scenario_is_confirmed_unchanged():
    model = Model(pause=pause(8000))
    finding = model.solve()
    assert (finding.kind, finding.configuration, len(model.trials)) == ("confirmed", {}, 20)


def test_seed_that_fails_the_confirmation_joins_the_search():
    finding = Model(rare=lambda session, seed, **_: [under("reads", session * (3 if seed == 17 else 1), 46000)]).solve()
    assert finding.kind == "confirmed" and 3 * values(finding)["session"] < 46000


def test_seed_that_always_fails_prevents_an_answer():
    finding = Model(rare=lambda seed, **_: [Checked("durable", seed != 17)]).solve()
    assert (finding.kind, finding.unmoved) == ("unmoved", [CheckName("rare", "durable")])


@pytest.mark.parametrize("length_ms", [20000, 60000], ids=["one check fails at first", "both fail at first"])
def test_conflict_names_both_checks_and_the_value_that_each_needs(length_ms):
    finding = Model(zone=zone, pause=pause(length_ms)).solve()
    assert finding.kind == "conflict" and finding.conflict.setting == SESSION
    needs = {side.check.id: side.value for side in (finding.conflict.wanted, finding.conflict.broken)}
    assert 16000 <= needs["reads"] < 17850
    assert length_ms + 150 < needs["no-rebalance"] <= 1.12 * length_ms
    assert set(values(finding)) == {"broker", "session"}


def test_each_bound_of_a_conflict_holds_on_every_seed():
    def rarely_longer_pause(session, seed, **_):
        return [Checked("no-rebalance", session > (26000 if seed == 17 else 20000))]

    def rarely_slower_reads(session, seed, **_):
        return [under("reads", session + (5000 if seed == 12 else 0), 18000)]

    conflict = Model([SESSION], zone=rarely_slower_reads, pause=rarely_longer_pause).solve().conflict
    needs = {side.check.id: side.value for side in (conflict.wanted, conflict.broken)}
    assert 11500 <= needs["reads"] < 13000
    assert 26000 < needs["no-rebalance"] <= 29000


def test_narrow_window_is_no_conflict():
    finding = Model(zone=zone, pause=pause(14500)).solve()
    assert finding.kind == "confirmed" and 15500 < values(finding)["session"] < 17000


def test_limit_beyond_the_reach_of_a_setting_is_no_conflict():
    finding = Model(zone=lambda session, **_: [under("reads", session, 2000)], pause=pause(8000)).solve()
    assert (finding.kind, finding.unmoved) == ("unmoved", [CheckName("zone", "reads")])


@pytest.mark.parametrize(("gain_ms", "best"), [(600, {}), (3000, {"broker": 1000})])
def test_search_without_an_answer_keeps_only_a_change_that_gains_much(gain_ms, best):
    model = Model([BROKER], zone=lambda broker, **_: [under("writes", 11000 - gain_ms * (broker == 1000), 7000)])
    finding = model.solve()
    assert (finding.kind, values(finding)) == ("unmoved", best)


def test_unmoved_check_is_named_instead_of_a_conflict_beside_it():
    finding = Model(zone=zone, pause=pause(20000), disk=lambda **_: [Checked("durable", passes=False)]).solve()
    assert (finding.kind, finding.unmoved) == ("unmoved", [CheckName("disk", "durable")])


def test_check_that_a_move_breaks_is_repaired_by_another_setting():
    def retries(broker, idempotence, **_):
        return under("writes", broker, 5000), Checked("no-duplicates", broker > 8000 or bool(idempotence))

    finding = Model([BROKER, IDEMPOTENCE], retries=retries).solve()
    assert finding.kind == "confirmed" and set(values(finding)) == {"broker", "idempotence"}


def test_timers_that_hide_each_other_are_shortened_together():
    finding = Model(both=lambda session, broker, **_: [under("reads", max(session, 5 * broker), 20000)]).solve()
    assert finding.kind == "confirmed" and set(values(finding)) == {"session", "broker"}


def test_two_settings_that_help_only_together_are_found():
    def survives(session, broker, **_):
        return [Checked("survives", session > 60000 and broker > 12000)]

    finding = Model(pause=survives).solve()
    assert finding.kind == "confirmed" and set(values(finding)) == {"session", "broker"}


def test_pair_stops_short_of_breaking_another_check():
    def both(session, idempotence, **_):
        return [Checked("survives", session > 60000 and bool(idempotence))]

    model = Model([SESSION, IDEMPOTENCE], both=both, zone=lambda session, **_: [under("reads", session, 90000)])
    finding = model.solve()
    assert finding.kind == "confirmed" and 60000 < values(finding)["session"] < 90000


def test_pair_that_dodges_the_fault_is_not_used():
    model = Model([SESSION, IDEMPOTENCE], crash=lambda idempotence, **_: [Checked("reads", bool(idempotence))])
    model.dodges_fault = lambda move, *_: move.setting == IDEMPOTENCE
    assert model.solve().kind == "unmoved"


def test_setting_that_only_the_run_of_another_move_suggests_is_tried():
    model = Model(pause=lambda session, broker, **_: [Checked("survives", session > 60000 and broker > 12000)])
    model.moves = lambda trial: [
        Move(setting, setting.span.high) for setting in [BROKER if trial.run.assignments else SESSION]
    ]
    assert model.solve().kind == "confirmed"


def test_change_that_a_later_one_makes_needless_is_dropped():
    def reads(session, idempotence, **_):
        return [under("reads", 0 if idempotence else session + 20000, 10000)]

    assert values(Model([SESSION, IDEMPOTENCE], reads=reads).solve()) == {"idempotence": 0}


def test_window_claims_no_value_in_a_hole():
    def hung(session, **_):
        return [Checked("fails-over", session <= 20000 and not 12000 < session < 16000)]

    finding = Model([SESSION], hung=hung).solve()
    window = finding.windows[SESSION]
    assert finding.kind == "confirmed" and (window.high <= 12000 or window.low >= 16000)


def test_rejected_value_is_no_gain():
    def reads(session, **_):
        return [Checked(REJECTED, passes=False)] if session < 45000 else [under("reads", session, 18000)]

    assert Model([SESSION], reads=reads).solve().configuration == {}


def test_remedy_that_dodges_the_fault_is_not_used():
    model = Model([IDEMPOTENCE], crash=lambda idempotence, **_: [Checked("reads", bool(idempotence))])
    model.dodges_fault = lambda *_: True
    assert model.solve().kind == "unmoved"


def screened(formula):
    model = Model([SESSION], crash=formula)
    model.screenable_variants = ["crash"]
    return model


def test_only_the_first_run_the_confirmation_and_the_edges_have_the_full_load():
    model = screened(lambda session, **_: [under("reads", session, 18000)])
    finding = model.solve()
    answer, window = assignments_of(finding.configuration), finding.windows[SESSION]
    at_full_load = [run.assignments for run in model.trials if not run.case.is_screened]
    assert at_full_load == [(), *[answer] * 20, (f"session={window.low:f}",), (f"session={window.high:f}",)]


def test_variant_with_other_figures_at_a_lower_load_is_not_screened():
    model = screened(lambda session, is_screened, **_: [under("reads", session * (1 if is_screened else 2), 18000)])
    assert model.solve().kind == "confirmed"
    assert sum(run.case.is_screened for run in model.trials) == 1


def test_variant_whose_wait_has_no_end_only_at_the_full_load_is_not_screened():
    def reads(session, is_screened, **_):
        is_late = session > 18000
        return [Checked("reads", not is_late, Margin(session / 1000, 18, "s", is_endless=is_late and not is_screened))]

    model = screened(reads)
    assert model.solve().kind == "confirmed"
    assert sum(run.case.is_screened for run in model.trials) == 1


def test_answer_that_holds_only_at_a_lower_load_is_not_confirmed():
    model = screened(lambda session, is_screened, **_: [under("reads", session + (0 if is_screened else 9000), 18000)])
    finding = model.solve()
    assert finding.kind == "confirmed" and values(finding)["session"] < 9000


def test_variant_without_faults_or_checks_gets_three_seeds():
    model = Model([SESSION], quiet=lambda **_: [], pause=pause(60000))
    model.redundant_variants = ["quiet"]
    model.solve()
    assert sum(run.case.variant == "quiet" for run in model.trials) == 1 + 3 + 2  # as written, answer, edges


def test_window_ends_where_a_check_of_the_variant_without_faults_breaks():
    model = Model([SESSION], quiet=lambda session, **_: [under("reads", session, 100000)], pause=pause(60000))
    window = model.solve().windows[SESSION]
    assert window.high < 100000 <= window.above


def test_variant_that_passes_is_tried_only_with_a_candidate_that_passes_the_others():
    model = Model(zone=zone, pause=pause(3000))
    model.solve()
    searching = [step for step in model.steps if step.stage in ("trying settings", "choosing values")]
    assert {run.case.variant for step in searching for run in step.runs} == {"zone"}


def test_predicted_change_is_tried_where_it_was_predicted_and_spares_the_extreme():
    def reads(limit_ms):
        return lambda session, **_: [under("reads", session, limit_ms)]

    model = Model(crash=reads(30000), zone=reads(20000))
    needed = {"crash": 25000, "zone": 15000}
    model.moves = lambda trial: [
        Move(SESSION, SESSION.span.low),
        Move(SESSION, Decimal(needed[trial.run.case.variant]), LEAST),
    ]
    model.solve()
    first = {(run.case.variant, *run.assignments) for run in model.steps[1].runs}
    assert first == {("crash", "session=25000"), ("zone", "session=15000")}
    assert ("session=6000",) not in {run.assignments for run in model.trials if run not in window_runs(model)}


def window_runs(model):
    requested = {run for step in model.steps if step.stage == "measuring the windows" for run in step.runs}
    return [run for run in model.trials if run in requested]


def test_mildest_of_two_predicted_changes_is_recommended():
    model = Model(both=lambda session, broker, **_: [under("reads", session + broker, 50000)])
    model.moves = lambda _: [Move(BROKER, Decimal(1000), LEAST), Move(SESSION, Decimal(35000), LEAST)]
    assert set(values(model.solve())) == {"session"}


def test_extreme_value_is_moved_back_to_near_the_edge_of_its_window():
    assert values(Model(crash=lambda session, **_: [under("reads", session, 40000)]).solve())["session"] >= 28000


def test_timers_that_accounts_name_one_after_another_are_shortened_together():
    def reads(session, broker, decoy, **_):
        return [under("reads", max(session, 5 * broker, 450 * decoy), 20000)]

    model = Model(silent=reads)
    model.moves = lambda trial: [Move(each := model.settings[len(trial.run.assignments) % 3], each.span.low)]
    assert set(values(model.solve())) == {"session", "broker", "decoy"}


def test_windows_of_all_settings_are_measured_in_the_same_rounds():
    model = Model(zone=zone, pause=pause(8000))
    model.solve()
    rounds = [step.runs for step in model.steps if step.stage == "measuring the windows"]
    assert [len({run.assignments for run in runs}) for runs in rounds[:2]] == [1, 4]  # all far ends, then each end


def standard_failures(**waits):
    model = Model([SESSION], **{name: lambda wait=wait, **values: wait(**values) for name, wait in waits.items()})
    model.failure_kinds = {name: name for name in waits if name != "own"}
    model.plain_seeds = model.seeds[:3]
    return model


def test_only_a_standard_failure_far_from_its_limits_is_confirmed_on_three_seeds():
    def short(**_):
        return [under("reads", 1000, 20000)]

    model = standard_failures(
        near=lambda **_: [under("reads", 11000, 20000)], far=short, own=short, loss=lambda **_: [Checked("kept", True)]
    )
    assert model.solve().brief_kinds == {"far"}
    assert Counter(run.case.variant for run in model.trials) == {"near": 20, "far": 3, "own": 20, "loss": 20}


def test_window_ends_where_any_standard_failure_breaks_a_check():
    model = standard_failures(
        steep=lambda session, **_: [under("reads", session, 20000)],
        flat=lambda session, **_: [under("reads", 16000 + session / 4, 20000)],
    )
    assert model.solve().windows[SESSION].high < 16000


def test_worst_standard_failure_stands_for_those_with_the_same_check():
    def reads(detection_ms):
        return lambda session, **_: [under("reads", session + detection_ms, 30000)]

    model = standard_failures(consumer=reads(0), zone=reads(9000), broker=reads(3000))
    assert model.solve().kind == "confirmed"
    searching = [step for step in model.steps if step.stage in ("trying settings", "choosing values")]
    assert {run.case.variant for step in searching for run in step.runs} == {"zone"}


def test_window_ends_where_a_failure_far_from_its_limits_breaks_a_check():
    model = standard_failures(
        crash=lambda session, **_: [under("reads", session, 30000)],
        pause=lambda session, **_: [under("reads", 1000 if session > 8000 else 40000, 30000)],
    )
    assert 8000 < model.solve().windows[SESSION].low <= 8800


def one_kind(**targets):
    model = standard_failures(leader=lambda session, **_: [under("reads", session, 30000)], **targets)
    model.failure_kinds = dict.fromkeys(model.variants, "silent")
    return model


@pytest.mark.parametrize("failing_seed", [1, 3])
def test_window_ends_where_another_target_of_the_same_kind_breaks_a_check(failing_seed):
    model = one_kind(follower=lambda session, seed, **_: [Checked("once", session > 17000 or seed != failing_seed)])
    window = model.solve().windows[SESSION]
    assert window.below <= 17000 < window.low <= 19000


def test_window_ends_where_only_the_full_load_breaks_a_check():
    model = screened(lambda session, is_screened, **_: [under("reads", session + (0 if is_screened else 2000), 30000)])
    assert 25000 <= model.solve().windows[SESSION].high < 28000


def test_window_ends_where_a_failure_that_only_its_edge_has_breaks_a_check():
    model = one_kind()
    model.formulas["added"] = lambda session, **_: [Checked("once", session > 17000)]
    model.added_failures = lambda assignments: (
        {"added": "silent"} if assignments and assignments < ("session=18",) else {}
    )
    assert model.solve().windows[SESSION].low > 17000


def test_window_ends_at_the_confirmed_value_if_one_edge_after_another_fails(monkeypatch):
    monkeypatch.setattr("fencepost.scenario.tune.windows._EDGE_ATTEMPTS", 1)
    finding = one_kind(follower=lambda session, **_: [Checked("once", session > 17000)]).solve()
    window = finding.windows[SESSION]
    assert window.below <= 17000 < window.low == finding.configuration[SESSION]


def many_targets(count, **others):
    return one_kind(**{f"quiet-{n}": lambda **_: [under("reads", 1000, 30000)] for n in range(count)}, **others)


@pytest.mark.parametrize(("count", "is_followed"), [(5, True), (6, False)])
def test_side_that_no_check_limits_is_followed_only_if_a_plain_run_is_cheap(count, is_followed):
    finding = many_targets(count).solve()
    window, value = finding.windows[SESSION], finding.configuration[SESSION]
    assert (window.low < value) == is_followed and window.below is None
    assert value < window.high < 30000 <= window.above


def test_side_that_a_check_limits_is_measured_although_a_plain_run_is_costly():
    model = many_targets(6, pause=lambda session, **_: [under("reads", 1000 if session > 8000 else 40000, 30000)])
    model.failure_kinds["pause"] = "pause"
    window = model.solve().windows[SESSION]
    assert 8000 < window.low <= 8800
    for edge in (window.low, window.high):
        tried = {run.case[:2] for run in model.trials if run.assignments == (f"session={edge:f}",)}
        assert tried >= {(variant, seed) for variant in model.variants for seed in model.plain_seeds}


def test_edge_that_fails_in_a_tight_case_wastes_no_plain_run():
    def follower(session, seed, **_):
        return [under("reads", 15000 if session < 27000 or seed != 3 or session == 45000 else 40000, 30000)]

    model = many_targets(10, follower=follower)
    window = model.solve().windows[SESSION]
    at_failed_edges = Counter(run.assignments for run in window_runs(model) if run.assignments > ("session=27",))
    assert window.high < 27000 and max(at_failed_edges.values()) <= 8


def test_finding_says_why_each_candidate_was_dropped():
    def reads(session, seed, **_):
        return [under("reads", session * (2 if seed == 17 else 1), 30000)]

    finding = Model([SESSION], crash=reads).solve()
    (dropped,) = finding.dropped
    assert (dropped.checks, dropped.variant, dropped.seed) == (("reads",), "crash", 17)
    assert dropped.settings != assignments_of(finding.configuration)


def test_confirmation_ends_at_the_first_failure():
    def reads(session, seed, **_):
        return [under("reads", session * (2 if seed in (11, 17) else 1), 30000)]

    model = Model([SESSION], crash=reads)
    (dropped,) = model.solve().dropped
    assert max(run.case.seed for run in model.trials if run.assignments == dropped.settings) == dropped.seed == 11


def test_confirmation_on_other_seeds_includes_a_plain_run():
    model = Model(
        [SESSION], crash=lambda session, seed, **_: [under("reads", session * (2 if seed == 1 else 1), 30000)]
    )
    model.seeds = range(101, 121)
    finding = model.solve()
    assert values(finding)["session"] <= finding.windows[SESSION].high < 15000


@pytest.mark.parametrize(
    ("margin", "is_brief"),
    [
        (Margin(3, 4), False),
        (Margin(1, 4), True),
        (Margin(0, 0), True),
        (Margin(110, 100, bound="lower"), False),
        (Margin(110, 0, bound="lower"), True),
        (Margin(3, 3, bound="exact"), True),
    ],
)
def test_failure_with_short_waits_gets_every_seed_if_a_count_is_near_its_limit(margin, is_brief):
    model = standard_failures(pause=lambda **_: [under("reads", 1000, 20000), Checked("count", True, margin)])
    assert bool(model.solve().brief_kinds) == is_brief


def test_prediction_does_not_take_back_a_setting_that_has_gone_further():
    def zone(session, broker, **_):
        return [under("reads", session, 30000), under("writes", broker, 5000)]

    model = Model(crash=lambda session, **_: [under("reads", 2 * session, 30000)], zone=zone)
    needed = {"crash": 12000, "zone": 25000}
    model.moves = lambda trial: [
        Move(SESSION, Decimal(needed[trial.run.case.variant]), LEAST),
        Move(BROKER, BROKER.span.low),
    ]
    assert model.solve().kind == "confirmed"
    repairing = [run for step in model.steps if step.stage == "trying settings" for run in step.runs]
    assert {run.assignments for run in repairing if run.case.variant == "crash"} <= {
        ("session=12000",),
        ("broker=1000", "session=12000"),
    }


def test_other_target_of_a_failing_kind_gets_its_late_seeds_before_other_kinds():
    def follower(session, seed, **_):
        return [under("reads", 2 * session if seed == 17 else 20000, 30000)]

    model = one_kind(follower=follower, other=lambda **_: [under("reads", 20000, 30000)])
    model.failure_kinds["other"] = "other"
    (dropped,) = model.solve().dropped
    wasted = [run.case for run in model.trials if run.assignments == dropped.settings]
    assert dropped.variant == "follower" and [case.seed for case in wasted if case.variant == "other"] == [1]


def test_each_fact_that_a_stage_establishes_selects_one_stage():
    established = {fact for stage in STAGES for fact in stage.establishes}
    assert Counter(stage.assumes for stage in STAGES) == Counter(established - {Fact.DONE} | {Fact.NOTHING})


def test_case_that_nothing_helps_ends_the_search_before_the_unlikely_moves_of_the_others():
    model = Model(
        disk=lambda **_: [under("reads", 90000, 10000)], crash=lambda broker, **_: [under("writes", broker, 5000)]
    )
    model.moves = lambda _: [Move(BROKER, BROKER.span.low, FURTHER)]
    assert model.solve().unmoved == [CheckName("disk", "reads")]
    assert {run.case.variant for run in model.trials if run.assignments} == {"disk"}


@pytest.mark.parametrize(("predicted", "is_kept"), [(15000, True), (19000, False), (7000, False)])
def test_predicted_value_is_kept_unless_it_is_at_the_edge_or_far_from_it(predicted, is_kept):
    model = Model(crash=lambda session, **_: [under("reads", session, 20000)])
    model.moves = lambda _: [Move(SESSION, Decimal(predicted), LEAST)]
    value = values(model.solve())["session"]
    assert 13000 <= value <= 17000 and (value == predicted) == is_kept
