"""How long users wait for an experiment, as whole-process figures.

BASELINE may name the `fencepost` command of another installation. The two are then measured in turn.
Arguments select rows by the start of their names.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

from tests.bench.clusters import FENCEPOST

FIGURES = ("wall, s", "CPU, s", "memory, MB", "files, MB")


def failover(*, seconds: int = 30, rate: int = 50, partitions: int = 3, linger_ms: int = 0) -> list[str]:
    changes = {
        "duration": f"{seconds}s",
        "clients/p1/rate": f"{rate}/s",
        "clients/p1/config/linger.ms": linger_ms,
        "cluster/topics/t/partitions": partitions,
    }
    scenario = str(Path(__file__).with_name("failover.yaml"))
    return ["run", scenario, *(f"--set={path}={value}" for path, value in changes.items())]


ROWS = {
    "run leader-crash-acks-all": ["run", "leader-crash-acks-all"],
    "3 partitions": failover(),
    "300 partitions": failover(partitions=300),
    "five virtual minutes": failover(seconds=300),
    "5,000 records a second": failover(rate=5000, linger_ms=50),
    "explore, 100 runs": ["explore", "standard-cluster", "--first", "1", "--seeds", "100"],
}


def measure(command: Sequence[str], folder: str) -> tuple[float, ...]:
    """Run a command in a folder, and return its FIGURES."""
    started = time.perf_counter()
    environment = {**os.environ, "FENCEPOST_HOME": folder}
    process = subprocess.Popen(command, cwd=folder, env=environment, stdout=subprocess.DEVNULL)
    _, status, used = os.wait4(process.pid, 0)
    wall_s = time.perf_counter() - started
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        raise subprocess.CalledProcessError(process.returncode, command)
    size = sum(path.stat().st_size for path in Path(folder).rglob("*") if path.is_file())
    return wall_s, used.ru_utime + used.ru_stime, used.ru_maxrss / 1024, size / 1e6


def simulated(program: str, arguments: Sequence[str]) -> tuple[float, ...]:
    with tempfile.TemporaryDirectory() as folder:
        figures = measure([program, *arguments], folder)
    return figures if arguments[0] == "run" else figures[:1]  # the workers of explore are not its children


def up_and_down(program: str) -> list[float]:
    """Return the wall times of the first start, the stop, and the second start."""
    up, down = [program, "up", "-d", "--port", "0"], [program, "down"]
    with tempfile.TemporaryDirectory() as folder:
        return [measure(command, folder)[0] for command in ([*up, "--topic", "wide:1000:3"], down, up, down)][:3]


def row(name: str, ours: Sequence[float], baseline: Sequence[float] = ()) -> str:
    cells = [f"{value:.3g}" + (f" ({baseline[at] / value:.1f}×)" if baseline else "") for at, value in enumerate(ours)]
    return f"| {name} | {' | '.join(cells + [''] * (len(FIGURES) - len(cells)))} |"


def main(*selected: str) -> None:
    """Print a Markdown table. A ratio in parentheses says how many times better than the baseline a figure is."""
    programs = [FENCEPOST, *filter(None, [os.environ.get("BASELINE")])]
    print(f"| experiment | {' | '.join(FIGURES)} |\n| --- |{' ---: |' * len(FIGURES)}")
    for name, arguments in ROWS.items():
        if name.startswith(selected or ""):
            print(row(name, *(simulated(program, arguments) for program in programs)), flush=True)
    if "up".startswith(selected or ""):
        times = [up_and_down(program) for program in programs]
        for at, name in enumerate(("up", "down", "up again")):
            print(row(f"{name}, 1,000 partitions", *([each[at]] for each in times)))


if __name__ == "__main__":
    main(*sys.argv[1:])
