"""Inject each fault of the catalogue into one, a majority and all of three nodes, and then restart the cluster.

The nodes are brokers, controllers or combined nodes. Many of these faults exceed what Kafka survives, so a run may have
any verdict. A case fails if its run has no result, or breaks an invariant without a cause. CI runs a fixed few.

    python -m tests.search.catalogue                          # every case
    python -m tests.search.catalogue 'wipe*/combined/*' -v    # some cases, with their results
"""

from __future__ import annotations

import argparse
import logging
import traceback
from collections.abc import Iterator
from dataclasses import replace
from fnmatch import fnmatchcase
from itertools import product

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.fault_catalogue import CATALOGUE, DAMAGES, FaultKind
from fencepost.runtime.worker_processes import usable_cores
from fencepost.scenario import Document, Trial, try_document
from fencepost.scenario.explore.trial import crash_of
from fencepost.scenario.study.pools.process_pool import ProcessPool

NODES = {"brokers": ("b1", "b2", "b3"), "controllers": ("c1", "c2", "c3"), "combined": ("b1", "b2", "b3")}
COUNTS = {"one": 1, "majority": 2, "all": 3}

_NEEDED_OPTIONS = {
    "latency": "400ms",
    "bump": "10m",
    "bandwidth": "1KB/s",
    "rate": "50%",
    "error": "NOT_LEADER_OR_FOLLOWER",
    "request-time": "200ms",
}
_BEYOND_RESTART = {"for": "2790ms"}
_CYCLE = {"up": "200ms", "down": "100ms"}
_METADATA_LOG, _EVERY_FILE = {"files": ["__cluster_metadata-0/*.wal"]}, {"files": ["*"]}
_VARIANTS: dict[str, dict[str, Document]] = {
    "crash-loop": {"": _CYCLE},
    "rolling-restart": {"": {**_CYCLE, "for": "2500ms"}},
    "damage": {
        "": {},
        "-any-file": _EVERY_FILE,
        **{f"-metadata-{way}": {**_METADATA_LOG, "way": way} for way in DAMAGES},
    },
    "bit-rot": {"": {}, "-any-file": _EVERY_FILE | _BEYOND_RESTART},
    "disk-misread": {"": {}, "-any-file": _EVERY_FILE | _BEYOND_RESTART},
    "wipe": {"": {}, "-unseen": {}},
}
"""The options of a fault, by the suffix of the case's name. By default, disk faults spare the metadata log."""

_NOT_FAULTS = ("start", "resume", "add-broker")
_ONLY_ON_BROKERS = ("fail", "lose-reply", "limit", "remove-broker", "readdress")


def _cases() -> Iterator[tuple[str, Document]]:
    kinds = [kind for kind in CATALOGUE if "sim" in kind.on and kind.takes != "operation"]
    for kind, role, extent in product(kinds, NODES, COUNTS):
        if kind.verb in _NOT_FAULTS or (role == "controllers" and kind.verb in _ONLY_ON_BROKERS):
            continue
        if kind.verb == "ring" and (extent != "all" or role == "combined"):
            continue
        for suffix, options in _VARIANTS.get(kind.verb, {"": {}}).items():
            if role == "brokers" and (suffix.startswith("-metadata") or kind.verb == "expire-timer"):
                continue
            others = NODES[role][COUNTS[extent] :]
            targets = " - ".join(("brokers" if role == "brokers" else "controllers", *others))
            steps = [{"at": "300ms", **_fault(kind, targets), **options}]
            if suffix == "-unseen":  # the wiped nodes cannot learn what they have lost
                steps += [{"at": "250ms", "isolate": node, "for": "2200ms"} for node in others]
            if kind.verb == "disk-lie":  # a lie shows only after a power loss
                steps.append({"at": "1200ms", "power-off": targets, "for": "50ms"})
            yield f"{kind.verb}{suffix}/{role}/{extent}", _scenario(kind, role, steps)


def _fault(kind: FaultKind, nodes: str) -> Document:
    by_form = {
        "nodes": nodes,
        "link": f"{nodes} -> nodes",
        "sides": {"one": [nodes], "other": ["rest"]},
    }
    if kind.verb == "ring":  # among three nodes, all are neighbors
        by_form["nodes"] = "nodes"
    options = {name: _NEEDED_OPTIONS[name] for name in kind.needs[:1]}
    return {kind.verb: by_form[kind.takes], **options, **({"for": "1s"} if kind.is_lasting else {})}


def _scenario(kind: FaultKind, role: str, steps: list[Document]) -> Document:
    cluster = {
        "controllers": 1 if role == "brokers" else 3,
        "combined": role == "combined",
        "profile": "fast",
        "topics": {"orders": {"replicas": [list(NODES["brokers"])], "config": {"flush.messages": 2}}},
        **({"security": "both"} if kind.verb == "expire-certificate" else {}),
    }
    metadata_change = {"at": "400ms", "create-topic": {"topic": "later", "replication-factor": 1}, "optional": True}
    restart = {"at": "3s", "kill": "nodes", "for": "50ms", "optional": True}
    return {
        "lab": "v2",
        "name": "catalogue",
        "duration": "3100ms",
        "cluster": cluster,
        "clients": {"p1": {"produce": "orders", "rate": "3/s"}},
        "steps": [*steps, metadata_change, restart],
    }


CASES = dict(_cases())


def try_case(name: str, seed: int = 1) -> tuple[str, Trial]:
    """Run a case, and return it with its name. Even seeds have the safeguards."""
    document = CASES[name]
    document = document | {"cluster": document["cluster"] | {"config": {SAFEGUARDS: seed % 2 == 0}}}
    try:
        trial = try_document(document, seed, f"python -m tests.search.catalogue {name} --seed {seed} -v", False)
    except Exception as error:  # noqa: BLE001 - a bug in the analysis must not end the enumeration
        return name, Trial(seed, "crashed", crash_of(error), traceback.format_exc(), 0.0, 0.0, None)
    failed_checks = trial.failure.checks if trial.failure else ()
    is_bug = trial.verdict == "crashed" or any(
        check.startswith(("invariants/", "contract/")) for check in failed_checks
    )
    return name, trial if is_bug else replace(trial, failure=None)


def main() -> bool:
    parser = argparse.ArgumentParser(
        prog="python -m tests.search.catalogue", description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("patterns", nargs="*", default=["*"], help="cases as FAULT/ROLE/EXTENT, with wildcards")
    parser.add_argument("--seed", type=int, default=1, help="even seeds have the safeguards")
    parser.add_argument("--jobs", type=int, default=usable_cores(), help="worker processes")
    parser.add_argument("-v", "--verbose", action="store_true", help="print each result")
    options = parser.parse_args()
    names = [name for name in CASES if any(fnmatchcase(name, pattern) for pattern in options.patterns)]
    if not names:
        parser.error("no case matches; an example is wipe/controllers/majority")
    failures = 0
    with ProcessPool(options.jobs) as pool:
        for name, trial in pool.map_unordered(try_case, ((name, options.seed) for name in names)):
            failures += trial.failure is not None
            print(f"{name}: {f'FAILED: {trial.failure}' if trial.failure else trial.verdict}", flush=True)
            if options.verbose:
                print(trial.text)
    print(f"Tried {len(names)} cases. {failures} failed.")
    return failures > 0


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)
    raise SystemExit(int(main()))
