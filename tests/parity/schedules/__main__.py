"""Records schedules on Apache Kafka, and compares the simulator with the recordings.

    python -m tests.parity.schedules record --new 20        # the next 20 seeds, about a minute each
    python -m tests.parity.schedules record 7 empty-last-leader --keep /tmp/runs
    python -m tests.parity.schedules record groups-004      # twenty cases with consumers, on one cluster
    python -m tests.parity.schedules record groups-001-share-3  # eight copies of one case
    python -m tests.parity.schedules compare generated-007  # no Java; without names, all recordings

Both exit with 1 if there is a difference. A recording is saved either way, so that it can be investigated.
"""

from __future__ import annotations

import argparse
import logging
import re
import sys
import tempfile
from pathlib import Path

import yaml
from tests.parity.schedules import fixtures
from tests.parity.schedules.capture import capture
from tests.parity.schedules.generator import generate
from tests.parity.schedules.group_cases import copies_of, generate_group_cases
from tests.parity.schedules.races import varies_on_kafka
from tests.parity.schedules.replay import closest_run, loss_differences, unreproduced_groups

from fencepost.scenario import read_document

_COPIES = 8


def _scenario(name):
    if name.isdecimal():
        return generate(int(name))
    if not (match := re.fullmatch(r"groups-(\d+)(?:-(.+))?", name)):
        return read_document(fixtures.written(name))
    scenario = generate_group_cases(int(match[1]))
    return copies_of(scenario, match[2], _COPIES) if match[2] else scenario


def _record(names, keep):
    for name in names:
        scenario = _scenario(name)
        with tempfile.TemporaryDirectory() as scratch:
            directory = Path(keep or scratch) / scenario["name"]
            capture(scenario, directory)
            fixtures.save(fixtures.fixture_of(directory))
        yield scenario["name"]


def _groups_agree(name, fixture):
    differing, count = unreproduced_groups(fixture), len(fixture["outcome"]["groups"])
    print(f"{name}: {count - len(differing)} of {count} cases agree (recorded at {fixture['load']} tasks per core)")
    for sentences in differing.values():
        print(*sentences, sep="\n")
    return not differing


def _agrees(name):
    fixture = fixtures.load(name)
    if name.startswith("groups-"):
        return _groups_agree(name, fixture)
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
        names = arguments.names or [*recorded, *fixtures.recorded_names(fixtures.WITH_GROUPS)]
    else:
        last = max((int(name.rpartition("-")[2]) for name in recorded if name.startswith("generated-")), default=0)
        seeds = map(str, range(last + 1, last + 1 + arguments.new))
        names = _record([*arguments.names, *seeds], arguments.keep)
    return int(sum(not _agrees(name) for name in names) > 0)


if __name__ == "__main__":
    sys.exit(main())
