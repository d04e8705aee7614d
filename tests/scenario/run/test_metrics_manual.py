"""Runs the guides' examples of metrics and checks. Run this file to print the reference list."""

from __future__ import annotations

import csv
import json
import logging
import os
import re
import shutil
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit
from urllib.request import urlopen

import pytest
import yaml
from tests.cli.in_process import run_in_process
from tests.doubles.manual import DOCS, blocks
from tests.doubles.waiting import eventually

from fencepost.analysis.cluster.metrics.catalogue import METRICS
from fencepost.analysis.cluster.metrics.definition import Counter, Gauge, LatencyMetric, Metric
from fencepost.analysis.cluster.state import ClusterState
from fencepost.scenario import Run, make_plan, run_in_simulation

OUTAGE = """
lab: v1
name: outage
duration: 16s
cluster:
  profile: fast
  config: {offsets.topic.num.partitions: 1}
  topics: {t: {replicas: [[b1, b2]], config: {unclean.leader.election.enable: true}}}
clients:
  p1: {produce: t, rate: 2/s, acks: all}
  r1: {consume: t, group: g}
steps:
  - {id: follower, at: 2s, kill: b2, for: 6s}
  - {id: leader, at: 5s, kill: b1, for: 6s}
  - {id: controller, at: 13s, kill: active-controller}
expect:
  - {id: offline, sometimes: metric(OfflinePartitionsCount) == 1}
  - {id: fenced, sometimes: metric(FencedBrokerCount) == 2}
  - {id: unclean, finally: metric(UncleanLeaderElectionsPerSec) == 1}
  - {id: no-controller, sometimes: metric(ActiveControllerCount) == 0}
  - {id: silent, sometimes: "rate(metric(MessagesInPerSec, t)) == 0"}
  - {id: counted-once, finally: acked == acked(p1)}
  - {id: misspelled, never: lag(group:gg) > 0}
"""


def simulate(text: str) -> Run:
    return run_in_simulation(make_plan(yaml.safe_load(text)), 1, "", is_hashing=False)


def kind_of(metric: Metric) -> str:
    if isinstance(metric, Gauge):
        if metric.of_whole_cluster:
            return "gauge (active)"
        return "gauge" if metric.combine is sum else f"gauge ({metric.combine.__name__})"
    return "counter" if isinstance(metric, Counter) else "latency"


def reference_table() -> str:
    lists: dict[str, list[str]] = {}
    for name, metric in METRICS.items():
        heading = f"**{kind_of(metric).capitalize()}, by {', '.join(metric.labels)}**"
        lists.setdefault(heading, []).append(f"- `{name}`: {metric.description}")
    return "\n\n".join("\n".join([heading, "", *lines]) for heading, lines in lists.items())


def test_the_reference_lists_every_metric() -> None:
    assert reference_table() in (DOCS / "reference/metrics.md").read_text()


@pytest.mark.thorough
def test_example_scenario_holds_and_its_csv_shows_the_fault(tmp_path: Path) -> None:
    (tmp_path / "slow-follower.yaml").write_text(blocks("metrics.md", "yaml")[0])
    assert run_in_process("run", "slow-follower.yaml", directory=tmp_path).returncode == 0
    (table,) = tmp_path.glob("runs/*/*/metrics.csv")
    rows = {int(float(row["seconds"])): row for row in csv.DictReader(table.read_text().splitlines())}
    assert [rows[second]["UnderReplicatedPartitions"] for second in (1, 8, 13)] == ["0", "1", "0"]
    assert rows[13]["MessagesInPerSec"] == "5.0"


@pytest.mark.thorough
@pytest.mark.extended
def test_an_outage_shows_in_metrics_and_controller_logs(caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.INFO, "fencepost.server.node"):
        run = simulate(OUTAGE)
    outcomes = {check.id: check.outcome for check in run.result.checks}
    expected = {check["id"]: "holds" for check in yaml.safe_load(OUTAGE)["expect"]} | {"misspelled": "unknown"}
    assert {name: outcomes[name] for name in expected} == expected
    for line in ("voted for", "became the active controller", "broker 2 is fenced", "t-0: leader none -> 2"):
        assert line in caplog.text
    assert_changes_are_declared(run)


def assert_changes_are_declared(run: Run) -> None:
    """A check is evaluated only after the events that its metric declares, so it would miss any other change."""
    state, values = ClusterState(), dict[str, float]()
    metrics = [metric for metric in METRICS.values() if not isinstance(metric, LatencyMetric)]
    for traced in run.trace:
        state.apply(traced)
        for metric in metrics:
            value = metric.value(state, traced.time_us, {}) or 0
            assert value == values.get(metric.name, 0) or traced.event.kind in metric.kinds, (metric.name, traced)
            values[metric.name] = value


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.extended
def test_observed_client_example_runs(tmp_path: Path) -> None:
    environment = {**os.environ, "FENCEPOST_HOME": str(tmp_path)}
    subprocess.run([sys.executable, "-c", blocks("checks.md", "python")[0]], env=environment, check=True, timeout=180)


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.skipif(shutil.which("prometheus") is None, reason="Prometheus is not installed")
def test_an_alert_fires_and_clears_in_prometheus(tmp_path: Path) -> None:
    def fencepost(*words: str) -> str:
        environment = {**os.environ, "FENCEPOST_HOME": str(tmp_path)}
        return subprocess.check_output([sys.executable, "-m", "fencepost", *words], env=environment, text=True)

    def get(path: str) -> Any:
        with urlopen(f"http://127.0.0.1:{port}/api/v1/{path}", timeout=60) as response:
            return json.load(response)["data"]

    def is_healthy() -> bool:
        """A failed scrape would clear the alert too, so all three brokers must report 0."""
        series = get("query?query=kafka_server_replicamanager_underreplicatedpartitions")["result"]
        return [one["value"][1] for one in series] == ["0"] * 3 and not get("alerts")["alerts"]

    with ExitStack() as stack:
        up = blocks("metrics.md", "sh")[0].splitlines()[0].replace("9404", "0").split()[1:]
        address = urlsplit(json.loads(fencepost(*up, "--port", "0", "--json"))["http"]["url"]).netloc
        stack.callback(fencepost, "down", "--purge")
        for text in blocks("metrics.md", "yaml")[1:]:
            (tmp_path / text.split()[1]).write_text(text.replace("127.0.0.1:9404", address))
        log = tmp_path / "prometheus.log"
        options = ["--config.file=prometheus.yml", "--web.listen-address=127.0.0.1:0", "--storage.tsdb.path=tsdb"]
        options.append("--scrape.discovery-reload-interval=100ms")  # by default, the first scrape waits for 5 s
        server = subprocess.Popen(["prometheus", *options], cwd=tmp_path, stderr=stack.enter_context(log.open("w")))
        stack.callback(server.wait)
        stack.callback(server.kill)
        eventually(lambda: "Server is ready" in log.read_text(), timeout_s=120, pause_s=0.2)
        port = eventually(
            lambda: re.search(r'"Listening on" address=127.0.0.1:(\d+)', log.read_text()), timeout_s=120, pause_s=0.2
        )[1]

        eventually(is_healthy, timeout_s=120, pause_s=0.2)
        (topic,) = eventually(lambda: get("query?query=kafka_topic_partitions")["result"], timeout_s=120, pause_s=0.2)
        assert (topic["metric"]["job"], topic["metric"]["topic"]) == ("kafka-exporter", "orders")
        fencepost("break", "kill", "b2")
        (alert,) = eventually(lambda: get("alerts")["alerts"], timeout_s=120, pause_s=0.2)
        assert (alert["labels"]["alertname"], alert["state"]) == ("UnderReplicated", "firing")
        fencepost("heal", "all")
        eventually(is_healthy, timeout_s=120, pause_s=0.2)


if __name__ == "__main__":
    print(reference_table())
