"""The results that are pinned, and how each is produced and stored."""

import json
import tempfile
from contextlib import chdir
from dataclasses import replace
from functools import partial
from pathlib import Path

import typer
from tests.analysis.outages import test_generated_outages
from tests.oracle.designs import draw_full
from tests.oracle.trials import try_with_and_without_histories
from tests.service.suite import recorded_runs
from typer.testing import CliRunner

from fencepost.analysis.report import terminal_text
from fencepost.cli.experiments import test as test_command
from fencepost.scenario import make_all_plans, read_document, run_in_simulation
from fencepost.scenario.library import known_scenarios

STORED = Path(__file__).with_name("results")
ORACLE_SEEDS = range(1, 41)
OUTAGE_SEEDS = range(12)


def cases():
    """Return a function for each name, such as `scenarios/demo`, that produces the text of its file."""
    scenarios = [known for known in known_scenarios() if not known.is_exercise and not known.is_mission]
    return {
        **{f"scenarios/{known.name}": partial(_scenario, known.path) for known in scenarios},
        **{f"services/{name}": partial(_service, name) for name in recorded_runs.RUNS},
        **{f"oracle/{seed}": partial(_oracle, seed) for seed in ORACLE_SEEDS},
        **{f"outages/{seed}": partial(_outages, seed) for seed in OUTAGE_SEEDS},
    }


def stored_path(name):
    return STORED / f"{name}.txt"


def _scenario(path):
    plans = make_all_plans(read_document(path.read_text(encoding="utf-8")))
    return "".join(_run_text(run_in_simulation(plan, 1, "").result) for plan in plans)


def _oracle(seed):
    return "".join(_run_text(trial.result) for trial in try_with_and_without_histories(draw_full(seed)))


def _outages(seed):
    result, _ = test_generated_outages.compare(seed)
    return _run_text(result)


def _service(name):
    app = typer.Typer(add_completion=False)
    test_command.register(app)
    with tempfile.TemporaryDirectory() as directory, chdir(directory):
        Path("fencepost-test.yaml").write_text(recorded_runs.RUNS[name].contract or "{}")
        arguments = ["--recheck", str(recorded_runs.unpack(name, Path("saved")))]
        text = CliRunner().invoke(app, arguments, catch_exceptions=False).stdout
        document = CliRunner().invoke(app, ["--json", *arguments], catch_exceptions=False).stdout
        return _section(text, json.loads(document)).replace(directory, ".")


def _run_text(result):
    result = replace(result, wall_s=0.0)  # the only field that differs between two runs
    return _section(terminal_text(result), result.to_json())


def _section(text, document):
    return "\n".join([text.rstrip(), "", *_json_lines(document), "", ""])


def _json_lines(document):
    """Give each field, and each object in a list, a line of its own, so that a diff shows what changed."""
    for field, value in document.items():
        is_list_of_objects = isinstance(value, list | tuple) and value and isinstance(value[0], dict)
        for item in value if is_list_of_objects else [value]:
            yield f"{field}{'[]' if is_list_of_objects else ''}: {json.dumps(item, separators=(',', ':'))}"
