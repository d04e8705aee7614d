"""Runs the scenario commands as a script would."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from tests.cli.in_process import run_in_process

SCENARIOS = Path(__file__).resolve().parents[3] / "scenarios"
COMMAND = (sys.executable, "-c", "from fencepost.cli import main; main()")

SHORT = """
lab: v1
name: short
duration: 4s
cluster:
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 20/s}
steps:
  - {id: crash, at: 1s, kill: leader(orders-0), as: victim}
  - {id: elected, after: crash, when: leader(orders-0) != $victim, timeout: 2s}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: gone, sometimes: leader(orders-0) == none}
  - {id: recovered, eventually: all-partitions-led, within: 1s, of: elected}
variants:
  wrong: {verdicts: {durable: violated}}
  vague: {patch: {steps: {elected: {timeout: 100ms}}}}
"""


def fencepost(*arguments: str | Path, directory: Path = SCENARIOS.parent) -> subprocess.CompletedProcess[str]:
    kept = ["--no-report"] if arguments[0] == "run" and "--report" not in arguments else []
    return run_in_process(*arguments, *kept, directory=directory)
