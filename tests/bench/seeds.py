"""What a seed costs: in a simulated test, in a first pytest run, in shrinking, and in `run --why`.

    python -m tests.bench.seeds [ROW ...]

Figures are CPU seconds. With BASELINE, the same work runs on that installation too, and the ratio says how many times
cheaper this one is. Both must be the `.venv` of a checkout, whose mutants give the failure to shrink.
tests/mutants/explore_benchmark.py measures `explore`; its mutants patch one version, so each checkout runs its own.
"""

from __future__ import annotations

import os
import re
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import cache
from pathlib import Path
from statistics import median

from tests.bench.baseline import in_turn, programs

EXPLORED_COST_MAX = 1.5
WHY_COST_MAX = 10
RATIO_MIN = 0.84
"""Each row may cost 1.2 times as much as in the previous release."""

RATIOS_MIN = {"scenario seed": 1.0, "billing seed with random faults": 0.67}
"""A scenario's seed may cost no more. A schedule takes longer than random faults, so that row gets 1.5."""

_environments = ExitStack()

SCENARIO_SEEDS = """
import time

from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.library import known_scenario

plan = make_plan(read_document(known_scenario("leader-crash").path.read_text()))
run_in_simulation(plan, 1, "")
began_s = time.process_time()
for seed in range(2, 7):
    run_in_simulation(plan, seed, "")
print((time.process_time() - began_s) / 5)
"""

BILLING = """
import asyncio, time

import fencepost
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer


@fencepost.simulated(topics={"orders": 1, "invoices": 1}, seeds=1)
async def test_billing(sim):
    async def billing():
        options = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
        async with (
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **options) as consumer,
            AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer,
        ):
            async for order in consumer:
                await producer.send_and_wait("invoices", order.value, key=order.key)
                await asyncio.sleep(1)
                await consumer.commit()

    service = asyncio.create_task(sim.client("billing", billing))
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as shop:
        await shop.send_and_wait("orders", b"tea", key=b"order-1")
    await sim.wait("leo(invoices-0) == 1")
    await sim.kill("billing", for_="5s")
    await sim.verify(group="billing", input="orders", output="invoices")
    service.cancel()


if __name__ == "__main__":
    test_billing(fencepost_seed=0)
    began_s = time.process_time()
    for seed in range(1, 11):
        test_billing(fencepost_seed=seed)
    print((time.process_time() - began_s) / 10)
"""

TIMING_OF_GUIDE = """
import logging, time

logging.disable()
test_billing_survives_faults(fencepost_seed=0)
began_s = time.process_time()
test_billing_survives_faults()
print((time.process_time() - began_s) / test_billing_survives_faults.fencepost_setup.seeds)
"""

SHRINKING = """
import logging, sys, time

import fencepost.runtime.without_hypothesis

import pytest

sys.path.insert(0, sys.argv[1])
from explore_benchmark import MUTANTS, scenario_for

from fencepost.scenario import Exploration, explored, fails_alike, try_document


class Here:
    jobs = 1

    def first_alike(self, documents, seed, failure):
        return next((number for number, document in enumerate(documents) if fails_alike(document, seed, failure)), None)


logging.disable()
mutant = next(mutant for mutant in MUTANTS if mutant.name == "commit-below-min-isr")
mutant.plant(pytest.MonkeyPatch())
scenario = scenario_for(mutant.feature)
trials = (try_document(explored(scenario, seed), seed, "") for seed in range(1, 10))
trial = next(trial for trial in trials if trial.failure)
began_s = time.process_time()
shrunk = Exploration(scenario, Here(), str).shrink(trial, trial.failure)
print(f"Seed {trial.seed}: {shrunk.steps} steps are left. {shrunk.shrinking}", file=sys.stderr)
print(time.process_time() - began_s)
"""

EXPLORING = """
import gc, logging, sys, time
from pathlib import Path

from fencepost.scenario import explored, read_document, try_document

logging.disable()
scenario, seeds = read_document(Path(sys.argv[1]).read_text()), range(1, 41)
try_document(explored(scenario, 0), 0, "")  # imports the brokers
gc.freeze()  # as in a worker
began_s = time.process_time()
for seed in seeds:
    try_document(explored(scenario, seed), seed, "", False)
print((time.process_time() - began_s) / len(seeds))
"""


def _run(command: Sequence[object], **environment: str) -> tuple[float, str]:
    """Return the CPU time and the output of a command, which runs in a new folder that has the billing test."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "test_billing.py").write_text(BILLING)
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        variables = {**os.environ, "FENCEPOST_HOME": folder, **environment}
        done = subprocess.run(list(map(str, command)), cwd=folder, env=variables, stdout=subprocess.PIPE, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, done.stdout.decode()


def billing_seed(program: Path) -> float:
    return float(_run([_new_environment(program) / "bin" / "python", "test_billing.py"], PYTHONPYCACHEPREFIX="")[1])


def guide_seed(program: Path) -> float:
    """Return the cost of a seed of this guide's billing example, with its schedules and random faults."""
    page = (Path(__file__).resolve().parents[2] / "docs" / "python.md").read_text()
    examples = re.findall(r"```python\n(.*?)```", page, flags=re.DOTALL)
    worker = next(example for example in examples if "AIOKafkaConsumer" in example)
    test = next(example for example in examples if "test_billing_survives_faults" in example)
    test = test.replace(", scale_out=True", "")  # 0.7.0 lacks it, and it changes no run that passes
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "billing.py").write_text(worker)
        return float(_run([program.with_name("python"), "-c", test + TIMING_OF_GUIDE], PYTHONPATH=folder)[1])


@cache
def _new_environment(program: Path) -> Path:
    """Install a checkout and pytest as a user would, and return the environment's folder.

    A developer's `.venv` has other pytest plugins. With Hypothesis, which kio imports, they double a first run.
    """
    folder = Path(_environments.enter_context(tempfile.TemporaryDirectory()))
    uv, python = Path(sys.executable).with_name("uv"), folder / "bin" / "python"
    _run([uv, "venv", "--quiet", "--python", sys.executable, folder])
    _run([uv, "pip", "install", "--quiet", "--link-mode=copy", "--python", python, program.parents[2], "pytest"])
    _run([python, "-m", "pytest", "--assert=plain"], PYTHONPYCACHEPREFIX="")  # compiles the modules, as pip does
    return folder


def first_pytest_run(program: Path) -> float:
    folder = _new_environment(program)
    for rewritten in list(folder.rglob("*-pytest-*.pyc")):
        rewritten.unlink()
    return _run([folder / "bin" / "python", "-m", "pytest"], PYTHONPYCACHEPREFIX="")[0]


def scenario_seed(program: Path) -> float:
    """Return the mean cost of a scenario's seeds, which draw the phases of the timers."""
    return float(_run([program.with_name("python"), "-c", SCENARIO_SEEDS])[1])


def shrinking(program: Path) -> float:
    mutants = program.parents[2] / "tests" / "mutants"
    return float(_run([program.with_name("python"), "-c", SHRINKING, mutants])[1])


def explored_seed(program: Path) -> float:
    scenario = Path(__file__).resolve().parents[2] / "scenarios" / "standard-cluster.yaml"
    return float(_run([program.with_name("python"), "-c", EXPLORING, scenario])[1])


ROWS: dict[str, tuple[Callable[[Path], float], int]] = {
    "scenario seed": (scenario_seed, 3),
    "billing seed": (billing_seed, 3),
    "billing seed with random faults": (guide_seed, 3),
    "first pytest run": (first_pytest_run, 3),
    "shrinking a failure": (shrinking, 1),
}
"""How to measure each row, and how many times."""


def _medians(measure: Callable[[Path], float], installed: Sequence[Path], repeats: int) -> list[float]:
    figures: list[list[float]] = [[] for _ in installed]
    for repeat in range(repeats):
        for index in in_turn(len(installed), repeat):
            figures[index].append(measure(installed[index]))
    return list(map(median, figures))


def why_cost(program: Path) -> tuple[float, float]:
    """Return the cost of `--why` and of its run alone. The pool runs in this process, so that its time is counted."""
    command = ["run", "demo", "--variant", "acks-1"]
    script = (
        "import sys, fencepost.scenario.why.experiment;"  # the pool's package differs between releases
        "next(m for name, m in sys.modules.items() if name.endswith('.process_pool'))._IS_IN_PROCESS = True;"
        "from fencepost.cli import main; main()"
    )
    return _run([program.with_name("python"), "-c", script, *command, "--why"])[0], _run([program, *command])[0]


def main(*selected: str) -> None:
    """Print the table in Markdown."""
    installed = [Path(program) for program in programs()]
    print("| CPU, s | this | compared with | ratio | target |\n| --- | ---: | ---: | ---: | ---: |")
    for name, (measure, repeats) in ROWS.items():
        if name.startswith(selected or ""):
            ours, *theirs = _medians(measure, installed, repeats)
            comparison = f"{theirs[0]:.2f} | {theirs[0] / ours:.2f}" if theirs else "|"
            print(f"| {name} | {ours:.2f} | {comparison} | at least {RATIOS_MIN.get(name, RATIO_MIN)} |", flush=True)
    if "explored".startswith(selected or ""):
        ours, *theirs = _medians(explored_seed, installed, 2)
        comparison = f"{theirs[0]:.2f} | {ours / theirs[0]:.2f}" if theirs else "|"
        print(f"| explored seed of standard-cluster | {ours:.2f} | {comparison} | at most {EXPLORED_COST_MAX} |")
    if "why".startswith(selected or ""):
        why_s, alone_s = why_cost(installed[0])
        print(
            f"| why, and its run alone | {why_s:.2f} | {alone_s:.2f} | {why_s / alone_s:.1f} | at most {WHY_COST_MAX} |"
        )


if __name__ == "__main__":
    with _environments:
        main(*sys.argv[1:])
