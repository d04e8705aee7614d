"""What ten times the instances and partitions cost: `python -m tests.bench.instances`.

The target is at most 12 times the CPU time. Each partition gets the same load in both runs.
"""

from __future__ import annotations

import time

from fencepost.scenario import make_plan, read_document, run_in_simulation

SCENARIO = """
lab: v2
name: instances
duration: 30s
cluster: {{topics: {{orders: {{partitions: {partitions}, replication-factor: 3}}}}}}
clients:
  shop: {{produce: orders, rate: {instances}/s}}
  worker: {{consume: orders, group: billing, instances: {instances}, config: {{auto.offset.reset: earliest}}}}
steps: [{{at: 15s, stop: one(worker), for: 5s}}]
expect: [{{finally: worked-at-least-once}}]
"""


def cpu_s(instances: int) -> float:
    """Return the CPU time of a run with two partitions for each instance."""
    began_s = time.process_time()
    plan = make_plan(read_document(SCENARIO.format(instances=instances, partitions=2 * instances)))
    assert run_in_simulation(plan, 1, "").result.verdict == "as-expected"
    return time.process_time() - began_s


if __name__ == "__main__":
    cpu_s(1)  # loads the modules
    small_s, large_s = cpu_s(10), cpu_s(100)
    print("| 10 instances | 100 instances | ratio | target |\n| ---: | ---: | ---: | ---: |")
    print(f"| {small_s:.1f} s | {large_s:.1f} s | {large_s / small_s:.1f} | at most 12 |")
