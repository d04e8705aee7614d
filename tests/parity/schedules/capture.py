"""Runs a schedule on Apache Kafka, and saves the run's trace, the nodes' logs and the metadata log in a directory."""

from __future__ import annotations

import json
import os
import shutil
import time
from unittest.mock import patch

import yaml
from tests.doubles.apache_kafka import kafka_distribution

from fencepost.base.trace.events import PhaseBegan
from fencepost.lab.targets.kafka import poller
from fencepost.lab.targets.kafka.target import KafkaTarget
from fencepost.scenario import read_document
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.launch import run_in_real_time

_POLL_S = 0.5
"""Leaders and ISRs are read from the metadata log afterwards, so frequent polls would only load the machine."""


class _CapturingTarget(KafkaTarget):
    def __init__(self, spec, directory):
        super().__init__(spec, kafka_distribution(fetch=True))
        self._capture = directory
        self._loads = []
        self.subscribe(self._sample_load)

    def _sample_load(self, traced):
        if isinstance(traced.event, PhaseBegan):
            self._loads.append(os.getloadavg()[0] / os.cpu_count())

    async def close(self):
        if not self._is_closed:
            run = {"began_s": time.time() - self.now_us() / 1e6, "load": max(self._loads, default=0)}
            (self._capture / "run.json").write_text(json.dumps(run))
            for name, node in self._nodes.items():
                shutil.copy(node.log, self._capture / f"{name}.log")
                if node.is_controller:
                    segments = sorted(node.data.glob("__cluster_metadata-0/*.log"))
                    (self._capture / f"{name}.metadata").write_bytes(b"".join(one.read_bytes() for one in segments))
        await super().close()


def capture(scenario, directory):
    """Run a scenario on a new Apache Kafka cluster. `trace.jsonl` is written last, and only if the run finished."""
    directory.mkdir(parents=True)
    text = yaml.safe_dump(scenario, sort_keys=False)
    (directory / "scenario.yaml").write_text(text)
    plan = make_plan(read_document(text))
    with patch.object(poller, "INTERVAL_S", _POLL_S):
        run = run_in_real_time(lambda: _CapturingTarget(plan.cluster, directory), plan, 1, "")
    (directory / "trace.jsonl").write_text("".join(json.dumps(traced.to_json()) + "\n" for traced in run.trace))
