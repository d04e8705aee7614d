"""`fencepost.run` and `fencepost.sweep` work in a notebook and in a plain script, and reject bad arguments."""

import subprocess
import sys

import pytest
from tests.doubles.manual import DOCS
from tests.scenario.study.sweep_runs import DOCUMENT

import fencepost

AGREEMENT = """
assert len(pd.DataFrame(run)) == run.figures["acked"]
assert (records.outcome == "lost").sum() == run.figures["lost"] > 0
(row,) = (row for row in sweep if (row["rate"], row["acks"]) == ("50/s", 1))
assert run.figures.items() <= row.items()
"""


@pytest.mark.extended
@pytest.mark.live
def test_notebook_runs_in_a_kernel_and_draws_both_results(tmp_path, monkeypatch):
    import nbclient  # noqa: PLC0415 - slow, and only this test needs it
    import nbformat  # noqa: PLC0415

    for variable in ("IPYTHONDIR", "JUPYTER_DATA_DIR"):
        monkeypatch.setenv(variable, str(tmp_path))
    notebook = nbformat.read(DOCS / "experiments.ipynb", as_version=4)
    notebook.cells.append(nbformat.v4.new_code_cell(AGREEMENT))
    nbclient.execute(notebook, cwd=str(tmp_path))
    outputs = [output for cell in notebook.cells for output in cell.get("outputs", ())]
    assert ["<svg" in output.data["text/html"] for output in outputs] == [True, False, True, False]


@pytest.mark.thorough
@pytest.mark.live
def test_script_without_a_main_guard_runs_the_sweep_of_a_mapping(tmp_path):
    script = f"""
import fencepost
sweep = fencepost.sweep({DOCUMENT!r}, seeds=1)
print(len(sweep), [row['acked'] for row in sweep])
"""
    (tmp_path / "script.py").write_text(script)
    done = subprocess.run([sys.executable, "script.py"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (done.stdout, done.stderr) == ("2 [5, 10]\n", "")


@pytest.mark.thorough
@pytest.mark.live
def test_run_has_the_json_and_the_closing_line_of_the_command():
    run = fencepost.run(DOCUMENT, seed=7)
    assert (run.to_json()["seed"], run.to_json()["verdict"]) == (7, "as-expected")
    assert repr(run).splitlines()[-1].startswith("PASS")


@pytest.mark.parametrize(
    ("arguments", "error", "message"),
    [
        ({"vary": {"acks": "all"}}, TypeError, "must be a list"),
        ({"vary": {"linger.ms": "9..1"}}, fencepost.ScenarioError, "from the lower value"),
        ({"vary": {"acks": []}}, fencepost.ScenarioError, "a value is missing"),
        ({"seeds": 0}, ValueError, "at least 1"),
        ({"variant": "slow"}, fencepost.ScenarioError, "unknown variant"),
    ],
)
def test_bad_argument_is_rejected(arguments, error, message):
    with pytest.raises(error, match=message):
        fencepost.sweep(DOCUMENT, **arguments)
