"""Records schedules on Apache Kafka, and compares the simulator with the recordings.

    python -m tests.parity.schedules record --new 20        # the next 20 seeds, about a minute each
    python -m tests.parity.schedules record 7 empty-last-leader --keep /tmp/runs
    python -m tests.parity.schedules compare generated-007  # no Java; without names, all recordings

Both exit with 1 if there is a difference. A recording is saved either way, so that it can be investigated.
"""

from __future__ import annotations

import argparse
import logging
import sys
import tempfile
from pathlib import Path

import yaml
from tests.parity.schedules import fixtures
from tests.parity.schedules.capture import capture
from tests.parity.schedules.generator import generate
from tests.parity.schedules.replay import closest_run
from tests.parity.schedules.tolerances import loss_differences, varies_on_kafka

from fencepost.scenario import read_document


def _record(names, keep):
    for name in names:
        scenario = generate(int(name)) if name.isdecimal() else read_document(fixtures.written(name))
        with tempfile.TemporaryDirectory() as scratch:
            directory = Path(keep or scratch) / scenario["name"]
            capture(scenario, directory)
            fixtures.save(fixtures.fixture_of(directory))
        yield scenario["name"]


def _agrees(name):
    fixture = fixtures.load(name)
    differences, outcome = closest_run(fixture)
    verdict = "differs" if differences else "agrees"
    if differences and varies_on_kafka(fixture["scenario"]):
        differences, outcome = closest_run(fixture, compare=loss_differences)
        verdict = "differs" if differences else "is a race, and agrees on loss and duplicates"
    print(f"{name}: {verdict} (recorded at {fixture['load']} runnable tasks per core)")
    if differences:
        details = {"differences": differences, "kafka": fixture["outcome"], "simulator": outcome}
        print(yaml.safe_dump(details, sort_keys=False, default_flow_style=None, width=120))
    return not differences


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command", choices=("record", "compare"))
    parser.add_argument("names", nargs="*", help="record: seeds or written schedules; compare: recordings")
    parser.add_argument("--new", type=int, default=0, metavar="N", help="also record N seeds after the last one")
    parser.add_argument("--keep", metavar="DIR", help="keep Kafka's logs and the trace of each run in DIR")
    arguments = parser.parse_args()
    logging.getLogger("fencepost").addHandler(logging.NullHandler())
    recorded = fixtures.recorded_names()
    if arguments.command == "compare":
        names = arguments.names or recorded
    else:
        last = max((int(name.rpartition("-")[2]) for name in recorded if name.startswith("generated-")), default=0)
        seeds = map(str, range(last + 1, last + 1 + arguments.new))
        names = _record([*arguments.names, *seeds], arguments.keep)
    return int(sum(not _agrees(name) for name in names) > 0)


if __name__ == "__main__":
    sys.exit(main())
