"""The table and the summary of `fencepost run`."""

import shlex

import pytest
from tests.cli.in_process import run_in_process

from fencepost.lab.output_files import write_signed

pytestmark = pytest.mark.thorough

SCENARIO = """lab: v2
name: shop
duration: 3s
cluster:
  controllers: 1
  config: {offsets.topic.num.partitions: 1, broker.session.timeout.ms: 3000, broker.heartbeat.interval.ms: 500}
  topics: {orders: {replicas: [[b1, b2, b3]]}}
clients:
  till: {produce: orders, rate: 5/s}
expect: [{id: fresh, finally: delay(till) < 2500ms}]
variants:
  crash: {patch: {steps: [{at: 1s, kill: b1}]}}
"""


@pytest.fixture
def run(tmp_path):
    (tmp_path / "shop.yaml").write_text(SCENARIO)

    def run(arguments):
        words = ["run", "shop.yaml", *shlex.split(arguments), "--no-report", "--jobs", 1, "--summary", "answer.md"]
        return run_in_process(*words, directory=tmp_path).stdout, (tmp_path / "answer.md").read_text()

    return run


def test_variants_have_one_row_each_and_a_failure_has_its_limit_and_setting(run):
    printed, summary = run("--all-variants")
    assert [line.split("  ")[0] for line in printed.splitlines() if "  seed 1  " in line] == ["shop [crash]"]
    assert printed.splitlines()[-4].split() == ["variant", "verdict", "writes", "waited", "lost"]
    assert "| crash | **FAIL: fresh** |" in summary
    (failure,) = (line for line in summary.splitlines() if line.startswith("- "))
    assert "2500ms" in failure and "broker.session.timeout.ms=3000" in failure
    assert "`fencepost run shop.yaml --on sim --seed 1 --all-variants`" in summary


def test_verbose_prints_the_variants_that_passed(run):
    printed, _ = run("--all-variants --verbose")
    assert printed.startswith("shop  seed 1") and "time that" in printed


def test_sweep_explains_a_failed_value_and_has_its_own_command(run):
    printed, summary = run("--variant crash --vary broker.session.timeout.ms=1000,4000")
    assert printed.endswith("FAIL: 1 of 2 runs did not end as expected.\n")
    assert "1 failed: fresh" in printed and "delay(till)" not in printed.split("\n\n")[1]
    assert "- **broker.session.timeout.ms=4000:** Check fresh" in summary
    assert "(broker.session.timeout.ms=4000)" in summary
    assert "--variant crash --vary broker.session.timeout.ms=1000,4000`" in summary


def test_sweep_whose_check_limits_a_delay_does_not_deny_it(run):
    printed, summary = run("--variant crash --vary broker.session.timeout.ms=1500")
    assert printed.endswith("PASS: 1 of 1 run ended as expected.\n") and summary.startswith("**PASS")


@pytest.mark.extended
def test_row_names_the_error_with_which_brokers_rejected_its_value(run):
    reader = "--set 'clients/r1={consume: orders, group: g, config: {heartbeat.interval.ms: 500}}'"
    printed, _ = run(f"{reader} --set overtime=false --vary session.timeout.ms=2000")
    assert any(line.startswith("2000 ") and "INVALID_SESSION_TIMEOUT" in line for line in printed.splitlines())


def test_summary_never_replaces_the_scenario(tmp_path):
    (tmp_path / "shop.yaml").write_text(SCENARIO)
    done = run_in_process("run", "shop.yaml", "--summary", "shop.yaml", directory=tmp_path)
    assert (done.returncode, (tmp_path / "shop.yaml").read_text()) == (2, SCENARIO)
    assert "is also an input" in done.stderr


def test_invalid_scenario_withdraws_an_earlier_pass(run, tmp_path):
    write_signed(tmp_path / "answer.md", "**PASS**\n")
    assert run("--set duration=soon")[1].startswith("**No result.**")


def test_invalid_scenario_leaves_a_file_of_the_user(run, tmp_path):
    (tmp_path / "answer.md").write_text("**PASS**\n")
    assert run("--set duration=soon")[1] == "**PASS**\n"


@pytest.mark.parametrize(
    ("unknown", "states_session", "is_named"),
    [("[broker-configs]", False, True), ("[broker-configs]", True, False), ("[racks]", False, False)],
)
def test_import_names_an_assumed_value_that_decided_a_wait(run, tmp_path, unknown, states_session, is_named):
    imported = f"imported: {{failures: {{crash: broker}}, assumptions: [Assumed defaults.], unknown: {unknown}}}\n"
    scenario = SCENARIO if states_session else SCENARIO.replace("broker.session.timeout.ms: 3000, ", "")
    (tmp_path / "shop.yaml").write_text(scenario + imported)
    for text in run("--variant crash"):
        assert ("assumed values decided a wait or a loss: broker.session" in " ".join(text.split())) == is_named
