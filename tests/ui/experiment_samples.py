"""A scenario for the experiment's column, and the CSV that its command prints."""

from __future__ import annotations

import shlex
import subprocess
import sys
from pathlib import Path

OWN = """\
# Why we lost orders.
lab: v2
name: own
duration: 1s  # short
cluster:
  brokers: 3  # as in production
  controllers: 1
  profile: fast
  topics:
    orders: {replication-factor: 3}
clients:
  p1: {produce: orders, acks: all}
  p2: {produce: orders}  # the second shop
steps:
  # The outage.
  - {at: 100ms, slow: b1, latency: 5ms}
  - at: 500ms
    kill: b2  # the old machine
"""
TWO_FAULTS = """lab: v2
name: two-faults
duration: 1s
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {orders: {replication-factor: 1}}}
clients: {shop: {produce: orders, rate: 10/s, config: {linger.ms: 400}}}
variants:
  far:
    patch:
      steps: [{at: 0s, slow: shop -> b1, latency: 10ms}]
      expect: [{id: quick, finally: delay(shop) < 1ms}]
  near: {patch: {steps: [{at: 0s, slow: shop -> b1, latency: 1ms}]}}
"""


def csv_of_command(command: str, folder: Path) -> str:
    """Run a printed command in a shell, which also tests its quoting."""
    line = f"{shlex.quote(sys.executable)} -m {command} --csv --jobs 1"
    done = subprocess.run(["sh", "-c", line], cwd=folder, capture_output=True, text=True, check=False)
    assert done.stdout, done.stderr
    return done.stdout
