"""`tune` proposes only safe settings, and gives one answer in the terminal, in JSON, in a summary and in Python."""

import json
import re

import pytest
import typer
from tests.scenario.tune.linger_scenario import LINGER
from typer.testing import CliRunner

import fencepost
from fencepost.analysis.account.link import Config
from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.result import Margin
from fencepost.cli.experiments import tune as tune_command
from fencepost.scenario import ScenarioError, read_document
from fencepost.scenario.language.planning.broker_session import (
    SHORT_SESSION_RISK,
)
from fencepost.scenario.language.planning.broker_targets import unrehearsed
from fencepost.scenario.library import known_scenario
from fencepost.scenario.study.pools import process_pool
from fencepost.scenario.study.variations import parse_variation
from fencepost.scenario.tune import problem as problem_module
from fencepost.scenario.tune import trials
from fencepost.scenario.tune.capacity import checks_needing_instances
from fencepost.scenario.tune.problem import Problem
from fencepost.scenario.tune.settings import CURE, key_of
from fencepost.scenario.tune.trials import Case, Checked, RunSpec, TuneTrial

EXAMPLE = known_scenario("zone-loss-and-pause").path.read_text()


def proposed(*configs, harms=("wait",), overrides=()):
    problem = Problem(read_document(EXAMPLE), overrides=overrides)
    trial = TuneTrial(RunSpec((), Case("zone", 1)), (Checked("check", passes=False, harms=harms),), configs, configs)
    return [tuple(move.setting.assignments(move.value)) for move in problem.moves(trial)]


def numbers(moves, name):
    return [int(move[0].partition("=")[2]) for move in moves if move[0].startswith(f"{name}=")]


@pytest.mark.thorough
def test_session_of_one_member_changes_for_its_group_within_the_limits_of_the_brokers():
    moves = proposed(Config("session.timeout.ms", "45000", "east"), overrides=("group.max.session.timeout.ms=50000",))
    assert (min(sessions := numbers(moves, "session.timeout.ms")), max(sessions)) == (6000, 50000)


@pytest.mark.thorough
def test_short_broker_session_brings_a_shorter_heartbeat():
    moves = proposed(Config("broker.session.timeout.ms", "9000"))
    assert ("broker.session.timeout.ms=4000",) in moves
    assert ("broker.session.timeout.ms=1000", "broker.heartbeat.interval.ms=250") in moves


@pytest.mark.thorough
def test_no_move_weakens_a_guarantee_or_waits_out_the_fault():
    moves = proposed(
        Config("delivery.timeout.ms", "120000", "shop"),
        Config("min.insync.replicas", "3", "orders"),
        Config("group.initial.rebalance.delay.ms", "500"),
        Config("work", "5ms", "east"),
        overrides=("orders/min.insync.replicas=3",),
    )
    assert min(numbers(moves, "delivery.timeout.ms")) > 120000
    assert max(numbers(moves, "group.initial.rebalance.delay.ms")) < 500
    assert not [move for move in moves if "min.insync" in move[0] or "work" in move[0]]


def test_group_gets_no_idle_member_for_a_fault_to_hit():
    text = """
    lab: v2
    name: workers
    cluster: {topics: {orders: {partitions: 4}, clicks: {partitions: 12}}}
    clients: {worker: {consume: orders, group: billing, instances: 2, work: 50ms}}
    steps: [{at: 5s, kill: worker-2}]
    """
    trial = TuneTrial(RunSpec((), Case(None, 1)), (Checked("check", passes=False, harms=("wait",)),))
    moves = [tuple(move.setting.assignments(move.value)) for move in Problem(read_document(text)).moves(trial)]
    assert max(int(move[0].partition("=")[2]) for move in moves if "instances=" in move[0]) == 4


@pytest.mark.parametrize(
    ("vary", "message"),
    [
        (["sesion.timeout.ms=1..2"], "no setting 'sesion.timeout.ms'"),
        (["session.timeout.ms=100..200"], "the brokers accept none of these values"),
        (["session.timeout.ms=9000..8000"], "from the lower value"),
        (["session.timeout.ms=7000..8000,9000"], "either one range or a list"),
        (["acks=1,2"], "acks"),
        (["shop/instances=1..1000000"], "instances"),
        (["linger.ms=" + ",".join(map(str, range(20000)))], "20,000 values are varied"),
        (["acks=1,all", "shop/acks=0"], "varied twice"),
    ],
)
def test_bad_variation_is_rejected_before_any_run(vary, message):
    with pytest.raises(ScenarioError, match=message):
        Problem(read_document(EXAMPLE), list(map(parse_variation, vary)))


@pytest.fixture
def command(tmp_path, monkeypatch):
    monkeypatch.setattr(process_pool, "_IS_IN_PROCESS", True)
    monkeypatch.setattr(tune_command, "prepare", lambda: None)
    monkeypatch.chdir(tmp_path)
    app = typer.Typer(add_completion=False)
    tune_command.register(app)

    def invoke(text, *options):
        (tmp_path / "shop.yaml").write_text(text)
        return CliRunner().invoke(app, ["shop.yaml", *options], catch_exceptions=False)

    return invoke


@pytest.fixture
def formulas(command, monkeypatch):
    """Run the example, in which reads resume after the session, and the pause needs a session over `pause_ms`."""

    def invoke(*options, pause_ms=8000, runs_max=None, text=EXAMPLE, unknown_up_to_ms=0):
        runs = []

        def simulate(document, overrides, run):
            runs.append(run)
            if len(runs) == runs_max:
                raise KeyboardInterrupt
            session_ms = int(dict(each.split("=") for each in run.assignments).get("session.timeout.ms", 45000))
            checks = {
                None: (),
                "zone": (Checked("reads-resume", session_ms < 22000, Margin(session_ms / 1000, 22, "s")),),
                "pause": (Checked("no-rebalance", session_ms > pause_ms, Margin(session_ms <= pause_ms, 0)),),
            }
            if session_ms <= unknown_up_to_ms:
                checks["pause"] += (Checked("caught-up", passes=False, is_unknown=True),)
            return TuneTrial(run, checks[run.case.variant], account=("Why a record waited",))

        monkeypatch.setattr(problem_module, "simulate", simulate)
        done = command(text, *options)
        return done.exit_code, " ".join(done.stdout.split())

    return invoke


SESSION = "--vary=session.timeout.ms=6000..45000"


def test_configuration_has_its_window_and_the_checks_on_both_sides(formulas):
    code, output = formulas(SESSION)
    assert code == 0 and output.startswith("Set session.timeout.ms=15000. Then every check holds in both variants")
    low, high = re.search(r"session.timeout.ms 45000 15000 (\d+) to (\d+) no-rebalance reads-resume", output).groups()
    assert 8000 < int(low) <= 8800 and 20000 <= int(high) < 22000
    assert "zone reads-resume 22 s 45 s ✖ 15 s" in output
    assert (
        "--all-variants --seeds 20 --set what-if=true --set step-times=varied --set session.timeout.ms=15000" in output
    )
    assert "trade-off" not in output


@pytest.mark.parametrize(("pause_ms", "named"), [(8000, ["no-rebalance"]), (0, ["caught-up"])])
def test_unknown_check_limits_a_window_only_if_no_other_check_fails_there(formulas, pause_ms, named):
    (change,) = json.loads(formulas(SESSION, "--json", pause_ms=pause_ms, unknown_up_to_ms=8000)[1])["changes"]
    assert change["too_low_breaks"] == named


@pytest.mark.parametrize(("lowest_ms", "is_at_edge"), [(6000, False), (19000, True)])
def test_window_that_ends_at_the_value_for_no_check_says_that_more_may_work(formulas, lowest_ms, is_at_edge):
    output = formulas(f"--vary=session.timeout.ms={lowest_ms}..45000", pause_ms=0)[1]
    assert ("values may work too" in output) == is_at_edge


def test_cost_that_no_variant_shows_is_named(formulas):
    assert "no variant showed: a shorter pause removes a member from its group" in formulas(SESSION, pause_ms=0)[1]


def test_conflict_has_the_nearest_limit(formulas):
    code, output = formulas(SESSION, pause_ms=29000)
    assert code == 1 and output.endswith("FAIL: reads-resume and no-rebalance conflict.")
    assert "reads-resume (zone) needs session.timeout.ms to be at most 20000" in output
    assert "With 30000, reads-resume measures 30 s (limit 22 s)." in output


def test_unmoved_check_has_its_account_and_the_settings_tried(formulas):
    code, output = formulas("--vary=linger.ms=1,100")
    assert code == 1 and "makes reads-resume (zone) hold" in output
    assert "Why a record waited" in output and "Tried: linger.ms." in output


def test_interrupt_prints_the_best_so_far_as_unconfirmed(formulas):
    code, output = formulas(SESSION, runs_max=30)
    assert code == 130 and "which is unconfirmed" in output and "PASS" not in output


def test_interrupt_after_the_confirmation_does_not_claim_that_no_variant_shows_a_cost(formulas):
    runs = json.loads(formulas(SESSION, "--json")[1])["runs"]
    code, output = formulas(SESSION, runs_max=runs)
    assert code == 130 and output.startswith("Set session.timeout.ms=15000.")
    assert "interrupted before it had measured the windows" in output
    assert "A trade-off: a shorter pause" in output and "no variant showed" not in output


def test_checks_that_a_variant_drops_are_named(formulas):
    output = formulas(SESSION, text=EXAMPLE + "expect: [{id: durable, finally: no-lost-acks}]\n")[1]
    assert "The patch of zone and pause drops the scenario's check durable." in output


@pytest.mark.thorough
def test_simulated_answer_is_the_same_in_json_the_summary_and_python(command, tmp_path):
    done = command(LINGER, "--seeds=2", "--json", "--summary=answer.md")
    answer = json.loads(done.stdout)
    (change,) = answer["changes"]
    assert (done.exit_code, change["name"], change["too_high_breaks"]) == (0, "linger.ms", ["quick"])
    assert int(change["value"]) < int(change["high"]) < 300
    assert f"Set linger.ms={change['value']}." in (tmp_path / "answer.md").read_text()
    tuning = fencepost.tune("shop.yaml", seeds=2, jobs=1)
    assert tuning.settings == {"linger.ms": change["value"]}
    assert f"linger.ms={change['value']}" in repr(tuning)
    assert json.loads(json.dumps(tuning.to_json())) == answer
    assert fencepost.tune("shop.yaml", jobs=1, time_limit="1us").answer == "unconfirmed"


@pytest.mark.thorough
def test_answer_names_the_key_in_the_file_of_the_client_and_edits_nothing(command, tmp_path):
    settings = '{"Kafka": {"LingerMs": 900}}'
    (tmp_path / "appsettings.json").write_text(settings)
    done = command(LINGER.replace("config: {linger.ms: 900}", 'config-from: "appsettings.json#Kafka"'), "--seeds=2")
    value = re.match(r"Set linger\.ms=(\d+)", done.stdout)[1]
    assert f'appsettings.json  Kafka    "LingerMs": {value}\n' in done.stdout
    assert (tmp_path / "appsettings.json").read_text() == settings


@pytest.mark.thorough
def test_scenario_that_holds_gets_its_margins(command):
    done = command(LINGER, "--seeds=2", "--set=linger.ms=100")
    assert done.exit_code == 0 and done.stdout.startswith("Every check already holds, on 2 of 2 seeds.")
    assert "as written  quick  0.3 s  0.1 s" in done.stdout


def suggested(client, config):
    problem = Problem(read_document(LINGER), overrides=(f"clients/shop={{produce: orders, {client}}}",))
    trial = TuneTrial(
        RunSpec((), Case(None, 1)), (Checked("sent", passes=False, harms=("failed",)),), (config,), (config,)
    )
    return [tuple(move.setting.assignments(move.value)) for move in problem.moves(trial)]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("library", "name", "value"),
    [
        ("java", "retries", 2147483647),
        ("librdkafka", "message.send.max.retries", 2147483647),
        ("java", "max.block.ms", 60000),
    ],
)
def test_setting_that_an_account_names_is_tried_from_zero(library, name, value):
    moves = suggested(f"library: {library}, config: {{{name}: 0}}", Config(name, "0", "shop"))
    assert f"{name}={value}" in [move[0] for move in moves]


def test_varied_value_shows_its_companion_and_so_does_the_edge_of_its_window(command, monkeypatch):
    def simulate(document, overrides, run):
        session_ms = int(dict(each.split("=") for each in run.assignments).get("broker.session.timeout.ms", 9000))
        return TuneTrial(run, (Checked("quick", session_ms < 3500, Margin(session_ms / 1000, 3.5, "s")),))

    monkeypatch.setattr(problem_module, "simulate", simulate)
    answer = json.loads(command(LINGER, "--vary=broker.session.timeout.ms=1000..9000", "--json").stdout)
    assert answer["settings"] == ["broker.session.timeout.ms=2500", "broker.heartbeat.interval.ms=625"]
    edge = {"setting": "broker.session.timeout.ms=1000", "needs": ["broker.heartbeat.interval.ms=250"]}
    assert edge in answer["companions"]


@pytest.fixture
def failover(command, monkeypatch):
    """Tune a wait that lasts as long as the broker session, unless a shorter request timeout ends it."""

    def invoke(*options, controllers=3, limit_s=7, has_client_cure=False):
        def simulate(document, overrides, run):
            values = {key_of(each): each.partition("=")[2] for each in run.assignments}
            session = Config("broker.session.timeout.ms", values.get("broker.session.timeout.ms", "9000"))
            request = Config("request.timeout.ms", values.get("request.timeout.ms", "30000"), "shop")
            wait_s = min(int(session.value), int(request.value) if has_client_cure else 99000) / 1000
            check = Checked("quick", wait_s < limit_s, Margin(wait_s, limit_s, "s"), harms=("wait",))
            return TuneTrial(run, (check,), (session, request), (session, request))

        monkeypatch.setattr(problem_module, "simulate", simulate)
        text = f"""
        lab: v2
        name: failover
        cluster: {{controllers: {controllers}, topics: {{orders: {{}}}}}}
        clients: {{shop: {{produce: orders}}}}
        expect: [{{id: quick, finally: delay(shop) < {limit_s}s}}]
        """
        done = command(text, *options)
        return done.exit_code, " ".join(done.stdout.partition("\n\n")[0].split())

    return invoke


@pytest.mark.thorough
def test_broker_session_is_named_with_its_risk_and_not_set_if_there_are_several_controllers(failover):
    code, headline = failover()
    assert code == 1 and "A shorter broker.session.timeout.ms would help quick" in headline
    assert SHORT_SESSION_RISK in headline
    answer = json.loads(failover("--json")[1])
    assert (answer["settings"], answer["risky_alternative"]["checks"]) == ([], ["quick"])


@pytest.mark.thorough
def test_broker_session_is_not_named_if_it_would_not_help_enough(failover):
    code, headline = failover(limit_s=0.5)
    assert code == 1 and "broker.session" not in headline


@pytest.mark.thorough
def test_client_setting_is_preferred_to_the_broker_session(failover):
    code, headline = failover(has_client_cure=True)
    assert code == 0 and "request.timeout.ms=" in headline and "broker" not in headline


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("controllers", "options"),
    [
        (1, []),
        (3, ["--vary=broker.session.timeout.ms=4000..9000"]),
        (3, ["--vary=broker.session.timeout.ms=4000,9000"]),
    ],
)
def test_answer_that_shortens_the_broker_session_states_the_risk(failover, controllers, options):
    code, headline = failover(*options, controllers=controllers)
    assert code == 0 and headline.startswith("Set broker.session.timeout.ms=") and SHORT_SESSION_RISK in headline


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("keys", "cure"),
    [
        ("library: librdkafka, config: {message.timeout.ms: 500}", "message.timeout.ms="),
        pytest.param("config: {max.request.size: 1000}, size: 2KB", "max.request.size=", marks=pytest.mark.extended),
    ],
)
def test_limit_that_a_send_breaks_by_failing_is_cured_by_the_setting_that_ended_it(command, keys, cure):
    text = f"""
    lab: v2
    name: impatient
    duration: 5s
    cluster: {{brokers: 1, controllers: 1, profile: fast, topics: {{orders: {{}}}}}}
    clients: {{shop: {{produce: orders, rate: 2/s, {keys}}}}}
    steps: [{{at: 1s, kill: b1, for: 2s}}]
    expect: [{{id: writes, finally: delay(shop) < 10s}}]
    """
    done = command(text, "--seeds=1")
    assert done.exit_code == 0 and cure in done.stdout.splitlines()[0] and "no end ✖" in done.stdout


def test_settings_that_are_legal_only_apart_are_rejected_without_a_run():
    run = RunSpec(("broker.session.timeout.ms=5000", "broker.heartbeat.interval.ms=3000"), Case(None, 1))
    assert [check.id for check in trials.simulate(read_document(LINGER), (), run).failures] == [trials.REJECTED]


def test_crash_is_reported_and_does_not_end_the_search(command, monkeypatch):
    monkeypatch.setattr("fencepost.scenario.run.backends.trial.run_in_simulation", lambda *_, **__: 1 / 0)
    done = command(LINGER, "--vary=linger.ms=1,100")
    assert done.exit_code == 3 and "Some runs crashed" in done.stdout and "Tried: linger.ms" in done.stdout


@pytest.mark.parametrize(
    ("override", "note"),
    [
        ("duration=12s", ""),
        ("timer-phases=fixed", "With timer-phases: fixed"),
        ("clients/shop/starts=1s", "moments were not varied, because a client has starts or count"),
    ],
)
def test_answer_says_what_kept_the_faults_at_their_moments(formulas, override, note):
    output = formulas(SESSION, f"--set={override}")[1]
    assert note in output and ("moment" in output) == bool(note)


def test_time_limit_ends_the_search_as_inconclusive(formulas):
    code, output = formulas(SESSION, "--for=1us")
    assert code == 3 and output.startswith("The search did not finish.")


def test_progress_names_each_stage_and_an_unmoved_check_before_the_end(command, monkeypatch):
    failed = (Checked("quick", passes=False),)
    monkeypatch.setattr(problem_module, "simulate", lambda *call: TuneTrial(call[-1], failed, account=("Why",)))
    lines = command(LINGER, "--vary=linger.ms=1,100", "--vary=acks=1,all").stderr.splitlines()
    assert lines[-3:] == [
        "trying settings",
        "No single safe setting moves quick on seed 1, so pairs come next.",
        "Why",
    ]


@pytest.fixture
def late_failure(command, monkeypatch):
    """Tune a wait that is as long as linger.ms, and twice as long on seed 4."""

    def invoke(is_interrupted=lambda run: False):
        def simulate(document, overrides, run):
            if is_interrupted(run):
                raise KeyboardInterrupt
            linger_s = int(dict(each.split("=") for each in run.assignments).get("linger.ms", 900)) / 1000
            return TuneTrial(run, quick(linger_s * (2 if run.case.seed == 4 else 1)))

        monkeypatch.setattr(problem_module, "simulate", simulate)
        return command(LINGER, "--seeds=5", "--vary=linger.ms=200,100,900")

    return invoke


def test_progress_shows_the_best_so_far_and_why_a_candidate_was_dropped(late_failure):
    assert late_failure().stderr.splitlines()[2:6] == [
        "confirming (best so far: linger.ms=200)",
        "Dropped linger.ms=200, because quick did not hold on seed 4.",
        "trying settings (best so far: linger.ms=200)",
        "confirming (best so far: linger.ms=100)",
    ]


def test_interrupt_says_that_the_best_so_far_has_failed(late_failure):
    done = late_failure(lambda run: run == RunSpec((), Case(None, 4)))
    assert "The best so far is linger.ms=200, but quick did not hold on seed 4." in " ".join(done.stdout.split())


@pytest.mark.thorough
def test_standard_failures_have_one_row_for_each_check(command, monkeypatch):
    def simulate(document, overrides, run):
        wait_s = 0.2 if run.case.variant == "broker-restart" else 0.1
        return TuneTrial(run, (Checked("quick", True, Margin(wait_s, 0.3, "s")),))

    monkeypatch.setattr(problem_module, "simulate", simulate)
    output = " ".join(command(LINGER + "failures: [broker-pause, broker-restart]\n").stdout.split())
    assert (
        "under broker-pause and broker-restart: on 3 seeds for 1 kind far from every limit, and on 20 for the" in output
    )
    assert output.count("quick") == 1 and "quick 0.3 s 0.2 s broker-restart" in output


@pytest.fixture
def lingering(command, monkeypatch):
    """Tune linger.ms under standard failures. `checks_of` takes its value in seconds, and the case."""

    def invoke(checks_of, *options, text=LINGER + "failures: [broker-restart]\n", **fields_of):
        def simulate(document, overrides, run):
            linger_s = int(dict(each.split("=") for each in run.assignments).get("linger.ms", 900)) / 1000
            fields = {name: field_of(linger_s, run.case) for name, field_of in fields_of.items()}
            return TuneTrial(run, checks_of(linger_s, run.case), **fields)

        monkeypatch.setattr(problem_module, "simulate", simulate)
        return " ".join(command(text, "--seeds=5", "--vary=linger.ms=100,900", *options).stdout.split())

    return invoke


def quick(wait_s):
    return (Checked("quick", wait_s < 0.3, Margin(wait_s, 0.3, "s")),)


@pytest.mark.thorough
def test_was_is_the_worst_figure_of_a_plain_run_and_each_check_counts_once(lingering):
    output = lingering(lambda linger_s, case: quick(linger_s * {3: 2, 4: 2.5}.get(case.seed, 1)))
    assert "quick 0.3 s 1.8 s ✖" in output and "ithout changes" not in output
    assert output.endswith("meets 1 check.")


@pytest.mark.thorough
def test_was_names_its_seed_if_a_plain_run_passes(lingering):
    output = lingering(lambda linger_s, case: quick(linger_s if case[:2] == ("broker-restart", 5) else 0.2))
    assert "quick 0.3 s 0.9 s ✖" in output
    assert "quick (broker-restart) fails on seed 5, outside a plain run." in output


@pytest.mark.thorough
@pytest.mark.parametrize("option", ["--seed=100", "--seeds=1"])
def test_was_is_the_figure_of_a_plain_run_whichever_seeds_confirm_the_answer(lingering, option):
    output = lingering(lambda linger_s, case: quick(linger_s * (2 if case.seed == 3 else 1)), option)
    assert "quick 0.3 s 1.8 s ✖" in output and "ithout changes" not in output


@pytest.mark.thorough
def test_plain_run_has_the_written_step_times_and_the_seed_of_each_variant(command, monkeypatch):
    simulated = set()

    def simulate(document, overrides, run):
        simulated.add((run.case.variant, run.case.seed, "step-times=varied" in overrides))
        return TuneTrial(run, quick(0.2))

    monkeypatch.setattr(problem_module, "simulate", simulate)
    own = "variants: {own: {patch: {seed: 7, steps: [{at: 1s, pause: b1, for: 1s}]}}}\n"
    assert command(LINGER + "failures: [broker-restart]\n" + own, "--seeds=3").exit_code == 0
    assert {("own", 7, True), ("own", 8, False), ("own", 9, False)} < simulated
    assert all(is_varied for variant, _, is_varied in simulated if variant != "own")


@pytest.mark.thorough
def test_made_worse_has_the_figures_of_plain_runs(lingering):
    def failed_sends(linger_s, case):
        return {Figure("failed", "shop"): Amount(case.seed * (10 if linger_s < 0.9 else 1) if case.variant else 0)}

    def checks(linger_s, case):
        return quick(linger_s if case[:2] == ("broker-restart", 5) else 0.2)

    assert "failed sends of shop 3 30 broker-restart" in lingering(checks, figures=failed_sends)


@pytest.mark.thorough
def test_search_without_an_answer_names_the_seed_of_its_figures(lingering):
    assert "some cases ran only on seed 1," in lingering(lambda *_: quick(1))


@pytest.mark.thorough
def test_answer_does_not_claim_a_check_under_the_kinds_that_it_omits(lingering):
    text = LINGER.replace("id: quick,", "id: quick, under: [no-failure],") + "failures: [broker-restart]\n"
    output = lingering(lambda linger_s, case: quick(linger_s) if case.variant == "no-failure" else (), text=text)
    assert output.startswith(
        "Set linger.ms=100. Then every check holds where it applies, under broker-restart and with"
    )
    assert "Check quick applies only under no-failure." in output and output.endswith("meets 1 check.")


@pytest.mark.parametrize(
    ("links", "is_endless", "shortage"),
    [
        ({"overloaded"}, True, "instances"),
        ({"hot-partition"}, True, "partitions"),
        ({"overloaded", "uneven"}, True, None),
        ({"overloaded"}, False, None),
        (set(), True, None),
    ],
)
def test_search_without_an_answer_says_what_a_reader_that_never_catches_up_lacks(
    lingering, links, is_endless, shortage
):
    checks = (Checked("quick", False, Margin(60, 0.3, "s", is_endless=is_endless)),)
    output = lingering(lambda *_: checks, text=LINGER, links=lambda *_: frozenset(links))
    assert re.findall(r"Only more (\w+)", output) == ([shortage] if shortage else [])


@pytest.mark.parametrize(
    ("waits_s", "needing"),
    [({"linger.ms=1": 9}, ["quick"]), ({"linger.ms=1": 0.1}, []), ({}, [])],
    ids=["another setting fails", "another setting helps", "no other setting was tried"],
)
def test_only_instances_help_if_other_settings_were_tried_in_vain(waits_s, needing):
    answer = ("worker/instances=3",)
    waits_s = {(): 9, answer: 0.1} | {(setting,): wait_s for setting, wait_s in waits_s.items()}
    runs = {RunSpec(settings, Case(None, 1)): quick(wait_s) for settings, wait_s in waits_s.items()}
    assert checks_needing_instances({run: TuneTrial(run, checks) for run, checks in runs.items()}) == needing


@pytest.mark.thorough
@pytest.mark.parametrize(("own", "wanted"), [(1, 3), (3, 1)])
def test_answer_says_that_only_more_instances_help(command, monkeypatch, own, wanted):
    def simulate(document, overrides, run):
        return TuneTrial(run, quick(0.1 if f"shop/instances={wanted}" in run.assignments else 9))

    monkeypatch.setattr(problem_module, "simulate", simulate)
    done = command(LINGER, f"--set=clients/shop/instances={own}", "--vary=linger.ms=1,900", "--vary=shop/instances=1,3")
    output = " ".join(done.stdout.split())
    assert done.exit_code == 0 and ("quick held only with more instances" in output) == (wanted > own)


@pytest.mark.thorough
def test_answer_shows_what_it_made_worse(lingering):
    def failed_sends(linger_s, case):
        return {Figure("failed", "shop"): Amount(4 if linger_s < 0.9 and case.variant else 0)}

    def output(*options):
        return lingering(lambda linger_s, _: quick(linger_s), *options, figures=failed_sends)

    assert "made worse was now most in failed sends of shop 0 4 broker-restart" in output()
    (effect,) = json.loads(output("--json"))["side_effects"]
    assert (effect["figure"], effect["before"]["value"], effect["after"]["value"]) == ("failed(shop)", 0, 4)


def test_remedy_that_removes_the_cause_comes_before_a_shorter_timeout():
    idle = "steps=[{at: 1s, blackhole: clients -> brokers, idle: 20s}]"
    timeout = Config("request.timeout.ms", "30000", "shop")
    failed = (Checked("quick", passes=False, harms=("wait",)),)
    trial = TuneTrial(RunSpec((), Case(None, 1)), failed, (timeout,), (timeout,), needed_shares=((timeout, 0.5),))
    moves = sorted(Problem(read_document(LINGER), overrides=(idle,)).moves(trial), key=lambda move: move.rank)
    first = [next(move.setting.assignments(move.value)) for move in moves[:2]]
    assert first == ["connections.max.idle.ms=10000", "request.timeout.ms=15000"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("vary", "settings"),
    [
        (["replication-factor=1,3"], None),
        (["replication-factor=1,3", "acks=1,all"], ["acks=all", "replication-factor=3"]),
    ],
)
def test_confirmation_includes_the_standard_failures_that_only_its_settings_have(command, monkeypatch, vary, settings):
    """Only a topic with followers has the cases in which they lag, and in those acks=1 loses records."""

    def simulate(document, overrides, run):
        variant = run.case.variant or ""
        is_offline = bool(variant) and "replication-factor=3" not in run.assignments
        return TuneTrial(run, (Checked("kept", "lagging" not in variant), Checked("quick", not is_offline)))

    monkeypatch.setattr(problem_module, "simulate", simulate)
    text = """
    lab: v2
    name: single
    cluster: {topics: {orders: {replication-factor: 1}}}
    clients: {shop: {produce: orders, rate: 2/s, acks: 1}}
    failures: [broker-crash]
    expect: [{id: quick, finally: delay(shop) < 30s}, {id: kept, finally: no-lost-acks}]
    """
    answer = json.loads(command(text, "--json", *(f"--vary={each}" for each in vary)).stdout)
    assert (answer["settings"] if answer["answer"] == "confirmed" else None) == settings


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("library", "name", "value", "cures"),
    [
        ("librdkafka", "message.timeout.ms", 8000, ["message.timeout.ms=300000"]),
        ("java", "delivery.timeout.ms", 40000, ["delivery.timeout.ms=120000"]),
        ("java", "delivery.timeout.ms", 120000, []),
    ],
)
def test_shortened_delivery_timeout_is_restored_before_the_brokers_change(library, name, value, cures):
    text = LINGER.replace("config: {linger.ms: 900}", f"library: {library}, config: {{{name}: {value}}}")
    configs = Config("broker.session.timeout.ms", "9000"), Config(name, str(value), "shop")
    trial = TuneTrial(RunSpec((), Case(None, 1)), (Checked("sent", passes=False, harms=("failed",)),), configs, configs)
    moves = Problem(read_document(text)).moves(trial)
    assert [next(move.setting.assignments(move.value)) for move in moves if move.rank == CURE] == cures


@pytest.mark.thorough
@pytest.mark.parametrize(("is_endless", "skipped", "is_tried"), [(True, 1, True), (True, 0, False), (False, 1, False)])
def test_chain_without_an_end_gets_the_remedies_of_the_record_that_went_missing(is_endless, skipped, is_tried):
    text = """
    lab: v2
    name: pipeline
    cluster: {topics: {raw: {}, clean: {}}}
    clients:
      shop: {produce: raw}
      etl: {consume: raw, to: clean, group: etl, library: librdkafka}
      sink: {consume: clean, group: sink}
    """
    chain = Checked("chain", False, Margin(48, 25, "s", is_endless=is_endless))
    trial = TuneTrial(RunSpec((), Case(None, 1)), (chain,), figures={Figure("skipped", "etl"): Amount(skipped)})
    moves = [next(move.setting.assignments(move.value)) for move in Problem(read_document(text)).moves(trial)]
    assert ("etl/commit=after" in moves) == is_tried and "session.timeout.ms=6000" in moves


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("assignment", "rehearsals"), [("linger.ms=5", 0), ("shop/request.timeout.ms=5000", 0), ("partitions=2", 1)]
)
def test_client_timeout_needs_no_rehearsal_of_its_own(monkeypatch, assignment, rehearsals):
    requests = []
    monkeypatch.setattr(problem_module, "used_brokers", lambda request: requests.append(request) or unrehearsed)
    Problem(read_document(LINGER + "failures: [broker-crash]\n")).added_failures((assignment,))
    assert len(requests) == 1 + rehearsals
