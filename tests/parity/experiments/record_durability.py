"""Records Apache Kafka's points for `cost-of-durability`.

    python -m tests.parity.experiments.record_durability > tests/parity/experiments/cost-of-durability.csv

Kafka is slow to start, so each fault is one run, with a topic and a producer for each combination of the settings.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from functools import partial
from itertools import product
from pathlib import Path
from statistics import median

from fencepost.analysis.report.csv_rows import write_csv
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.lab.targets.kafka.distribution import fetch_release
from fencepost.scenario import Document, make_plan, read_document
from fencepost.scenario.language.document import patched
from fencepost.scenario.library import known_scenario
from fencepost.scenario.run.backends.launch import run_in
from fencepost.scenario.run.output.records import records_of

RELEASE = "4.2.0"
SETTINGS = {f"acks-{acks}-min-{min_isr}": (acks, min_isr) for acks, min_isr in product((1, "all"), (1, 2))}
HEALTHY_FROM_S, HEALTHY_TO_S = 2, 4


def side_by_side(document: Document) -> Document:
    """Return the scenario with a copy of its topic and its producer for each combination."""
    topic, producer = document["cluster"]["topics"]["orders"], document["clients"]["shop"]
    topics, clients = {}, {}
    for name, (acks, min_isr) in SETTINGS.items():
        topics[name] = patched(topic, {"config": {"min.insync.replicas": min_isr}})
        clients[name] = producer | {"produce": name, "acks": acks}
    return document | {"cluster": document["cluster"] | {"topics": topics}, "clients": clients, "step-jitter": "0s"}


def points(document: Document, kafka: Path) -> Iterator[dict[str, object]]:
    """Yield a row for each fault and combination."""
    for variant in document["variants"]:
        run = run_in("kafka", make_plan(side_by_side(document), variant), 1, "", kafka=kafka)
        figures = figures_of(run.result).by_name()
        healthy = [record for record in records_of(run) if HEALTHY_FROM_S <= record["sent_s"] < HEALTHY_TO_S]
        for name, (acks, min_isr) in SETTINGS.items():
            latency_s = median(record["ended_s"] - record["sent_s"] for record in healthy if record["client"] == name)
            yield {
                "variant": variant,
                "acks": acks,
                "min.insync.replicas": min_isr,
                "lost": figures[f"lost({name})"],
                "wait_s(shop)": figures[f"wait_s({name})"],
                "steady_p50_ms": round(1000 * latency_s, 1),
            }


if __name__ == "__main__":
    scenario = read_document(known_scenario("cost-of-durability").path.read_text())
    write_csv(points(scenario, fetch_release(RELEASE, partial(print, file=sys.stderr))), sys.stdout)
