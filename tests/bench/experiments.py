"""How long users wait for an experiment, as whole-process figures. It takes about six minutes with a baseline.

With BASELINE, the two installations are measured in turn, and a ratio in parentheses says how many times better this
one is. The targets that depend on a baseline are in `production.py`.

Arguments select tables or rows by the start of their names. `up` and `waits` run only if they are selected.
"""

from __future__ import annotations

import ctypes
import json
import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

import yaml
from tests.bench.baseline import in_turn, programs

FAILOVER = Path(__file__).with_name("failover.yaml")
EXPLORED_SEEDS = 200
STALLED_SHARE_MAX = 0.005
WIDE_COST_MAX = 1.4
UP_COST_MAX = 1.05
UP_REPEATS = 5

COMMANDS = {"run demo": 5, "run leader-crash-acks-all": 3, "run starter --no-report": 3}  # repeats
FAST_FILES_MB_MAX = 12

FIRST_DEMO = "first run demo"  # as in a new container: installed bytecode, PYTHONDONTWRITEBYTECODE and an empty cache
INCIDENT = str(FAILOVER.with_name("incident.yaml"))
WAITS = {  # repeats, and the arguments
    "validate": (5, ["validate", INCIDENT]),
    FIRST_DEMO: (5, ["run", "demo"]),
    "failover of 60 s": (3, ["run", INCIDENT]),
    "why of that failover": (1, ["run", INCIDENT, "--why", "--jobs=1"]),
}
_PR_SET_CHILD_SUBREAPER = 36

USUAL, WIDE, FAST = "3 partitions", "300 partitions", "500 records a second"
SIZES = {  # repeats, and the overrides of failover.yaml; the longest runs come first
    "five virtual minutes": (1, ["duration=300s"]),
    FAST: (1, ["clients/p1/rate=500/s"]),
    "30 brokers": (1, ["cluster/brokers=30", "cluster/topics/t/partitions=30"]),
    WIDE: (2, ["cluster/topics/t/partitions=300"]),
    "5,000 records a second in batches": (1, ["clients/p1/rate=5000/s", "clients/p1/config/linger.ms=50"]),
    USUAL: (2, []),
    "30 partitions": (1, ["cluster/topics/t/partitions=30"]),
}


class Usage(NamedTuple):
    """What a command cost. CPU time includes its workers, and memory is that of the largest process."""

    wall_s: float
    cpu_s: float
    memory_mb: float
    files_mb: float


def measure(command: Sequence[str], folder: str, exit_codes: Sequence[int] = (0,)) -> Usage:
    """Run a command in a folder. Raises CalledProcessError if it has another exit code."""
    environment = {**os.environ, "FENCEPOST_HOME": folder}
    with tempfile.TemporaryFile() as output:
        started = time.perf_counter()
        process = subprocess.Popen(command, cwd=folder, env=environment, stdout=output, stderr=output)
        _, status, used = os.wait4(process.pid, 0)
        wall_s = time.perf_counter() - started
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode not in exit_codes:
            output.seek(0)
            sys.stderr.buffer.write(output.read())
            raise subprocess.CalledProcessError(process.returncode, command)
    size = sum(path.stat().st_size for path in Path(folder).rglob("*") if path.is_file())
    return Usage(wall_s, used.ru_utime + used.ru_stime, used.ru_maxrss / 1024, size / 1e6)


def compare(commands: Sequence[Sequence[str]], repeats: int) -> list[Usage]:
    """Run the commands in turn, and return the medians of each. Raises ValueError if their scenarios differ."""
    seen: list[list[Usage]] = [[] for _ in commands]
    work = []
    for repeat in range(repeats):
        for index in in_turn(len(commands), repeat):
            with tempfile.TemporaryDirectory() as folder:
                seen[index].append(measure(commands[index], folder))
                work.append([_work_of(path) for path in Path(folder).rglob("scenario.yaml")])
    if other := next((one for one in work if one != work[0]), None):
        raise ValueError(f"the installations ran different scenarios: {work[0]} and {other}")
    return [Usage(*map(median, zip(*usages, strict=True))) for usages in seen]


def _work_of(scenario: Path) -> list[Any]:
    document = yaml.safe_load(scenario.read_text())
    rates = {name: client.get("rate") for name, client in document["clients"].items()}
    return [document["duration"], document["cluster"], document["steps"], rates]


def commands_table(installed: Sequence[str], names: Sequence[str]) -> None:
    _head("command", "wall, s", "CPU, s")
    for name in names:
        repeats = COMMANDS[name]
        wall_s, cpu_s, *_ = zip(*compare([[program, *name.split()] for program in installed], repeats), strict=True)
        _row(name, _cell(wall_s), _cell(cpu_s))


def waits_table(installed: Sequence[str], names: Sequence[str]) -> None:
    """The CPU time includes workers that a command does not wait for, which needs Linux."""
    ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    _head("wait", "CPU, s")
    for name in names:
        repeats, arguments = WAITS[name]
        prefix = []
        if name == FIRST_DEMO:
            prefix = ["env", "PYTHONPYCACHEPREFIX="]
            compare([[*prefix, program, *arguments] for program in installed], 1)  # compiles the modules, as pip does
            prefix += ["PYTHONDONTWRITEBYTECODE=1", "XDG_CACHE_HOME=cache"]
        times_s: list[list[float]] = [[] for _ in installed]
        for repeat in range(repeats):
            for index in in_turn(len(installed), repeat):
                before_s = _descendants_cpu_s()
                compare([[*prefix, installed[index], *arguments]], 1)
                times_s[index].append(_descendants_cpu_s() - before_s)
        _row(name, _cell([*map(median, times_s)]))


def _descendants_cpu_s() -> float:
    with suppress(ChildProcessError):  # none is left
        while True:
            os.wait()
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def explore_table(installed: Sequence[str], _names: Sequence[str]) -> None:
    """Each installation generates its own faults, so the table also shows how long its runs are."""
    hours, trials = zip(*(_explore(program, EXPLORED_SEEDS) for program in installed), strict=True)
    _head(f"explore standard-cluster, {EXPLORED_SEEDS} seeds", "this", "baseline", "target")

    def show(name: str, values: Sequence[str], target: str = "") -> None:
        _row(name, *[*values, ""][:2], target)

    rates = [f"{EXPLORED_SEEDS / one:,.0f}" for one in hours]
    show("runs an hour", [rates[0] + _ratio(hours), *rates[1:]])
    stalled = [sum(bool(trial["stalled"]) for trial in each) / len(each) for each in trials]
    target = _met(f"under {STALLED_SHARE_MAX:.1%}", stalled[0] < STALLED_SHARE_MAX)
    show("runs with a stalled client", [f"{share:.1%}" for share in stalled], target)
    show("runs not as expected", [str(sum(trial["verdict"] != "as-expected" for trial in each)) for each in trials])
    show("mean virtual time, s", [f"{sum(trial['virtual_s'] for trial in each) / len(each):.1f}" for each in trials])


def _explore(program: str, seeds: int) -> tuple[float, list[dict[str, Any]]]:
    """Return the wall time in hours, and the trials."""
    command = [program, "explore", "standard-cluster", f"--seeds={seeds}", "--keep-going", "--no-shrink", "--json"]
    with tempfile.TemporaryDirectory() as folder:
        started = time.perf_counter()
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        hours = (time.perf_counter() - started) / 3600
    trials = [json.loads(line) for line in done.stdout.splitlines()]
    if len(trials) != seeds:
        raise RuntimeError(f"{program} explored {len(trials)} of {seeds} seeds:\n{done.stderr}")
    return hours, trials


def sizes_table(installed: Sequence[str], names: Sequence[str]) -> None:
    """Two rows run at a time, so that the table takes minutes. It therefore shows CPU time, not wall time."""

    def run(name: str) -> list[Usage]:
        repeats, overrides = SIZES[name]
        options = [f"--set={one}" for one in overrides]
        return compare([[*_failover(program), *options] for program in installed], repeats)

    _head("failover.yaml", "CPU, s", "memory, MB", "files, MB", "target")
    costs = {}
    with ThreadPoolExecutor(2) as pool:
        for name, usages in zip(names, pool.map(run, names), strict=True):
            _, costs[name], memory_mb, files_mb = zip(*usages, strict=True)
            target = _met(f"under {FAST_FILES_MB_MAX} MB", files_mb[0] < FAST_FILES_MB_MAX) if name == FAST else ""
            _row(name, _cell(costs[name]), _cell(memory_mb), _cell(files_mb), target)
    if USUAL in costs and WIDE in costs:
        ours, *theirs = (wide / usual for wide, usual in zip(costs[WIDE], costs[USUAL], strict=True))
        cell = f"{ours:.2f}" + "".join(f", baseline {one:.2f}" for one in theirs)
        _row(f"{WIDE} / {USUAL}", cell, "", "", _met(f"at most {WIDE_COST_MAX:g}", ours <= WIDE_COST_MAX))


def _failover(program: str) -> list[str]:
    return [program, "run", str(FAILOVER)]


def up_table(installed: Sequence[str], _names: Sequence[str]) -> None:
    _head("1,000 partitions", "wall, s", "target")
    rounds: list[list[list[float]]] = [[] for _ in installed]
    for repeat in range(UP_REPEATS):
        for index in in_turn(len(installed), repeat):
            rounds[index].append(_up_and_down(installed[index]))
    for step, name in enumerate(("up", "down", "up again")):
        times = [median(one[step] for one in measured) for measured in rounds]
        target = _met(f"at most {UP_COST_MAX:g} of the baseline", times[0] <= UP_COST_MAX * times[-1])
        _row(name, _cell(times), target if len(times) > 1 else "")


def _up_and_down(program: str) -> list[float]:
    up, down = [program, "up", "-d", "--port", "0", "--until-exit-of", str(os.getpid())], [program, "down"]
    with tempfile.TemporaryDirectory() as folder:
        return [measure(command, folder).wall_s for command in ([*up, "--topic", "wide:1000:3"], down, up, down)]


def _cell(costs: Sequence[float]) -> str:
    """Format this installation's cost, then the baseline's and their ratio."""
    return " against ".join(f"{cost:.3g}" for cost in costs) + _ratio(costs)


def _ratio(costs: Sequence[float]) -> str:
    return f" ({costs[1] / costs[0]:.2f}×)" if len(costs) > 1 else ""


def _met(text: str, is_met: bool) -> str:
    return f"{text}: {'met' if is_met else 'missed'}"


def _head(*titles: str) -> None:
    print(f"\n| {' | '.join(titles)} |\n| --- |{' ---: |' * (len(titles) - 1)}")


def _row(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def main(*selected: str) -> None:
    """Print the tables in Markdown."""
    tables: dict[str, tuple[Callable[[Sequence[str], Sequence[str]], None], Sequence[str]]] = {
        "commands": (commands_table, list(COMMANDS)),
        "explore": (explore_table, ["explore"]),
        "sizes": (sizes_table, list(SIZES)),
        "up": (up_table, ["up"]),
        "waits": (waits_table, list(WAITS)),
    }
    selected = selected or ("commands", "explore", "sizes")
    chosen = [
        (table, names)
        for title, (table, rows) in tables.items()
        if (names := [name for name in rows if title in selected or name.startswith(selected)])
    ]
    if not chosen:
        sys.exit(f"No such table or row. Choose from: {'; '.join([*tables, *COMMANDS, *SIZES, *WAITS])}")
    installed = programs()
    for program in installed:  # fill the bytecode cache
        compare([[*_failover(program), "--set=duration=6s", "--set=steps=[]"]], 1)
        _explore(program, 1)
    for table, names in chosen:
        table(installed, names)


if __name__ == "__main__":
    main(*sys.argv[1:])
