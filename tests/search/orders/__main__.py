"""Try the orders in which three replicas or voters fail and return. Exits with 1 if a case fails.

Random seeds rarely fail three nodes in a row, so this package lists those cases. Three nodes fail in each order, each
by `stop`, `kill`, `power-off` or `wipe`. They return in each order, together or apart, with a whole or a trimmed log.
CI runs 15 cases of each space.

    python -m tests.search.orders --cases 100        # the next cases of each space, as in make explore
    python -m tests.search.orders replicas --all     # about 20 minutes of CPU time
    python -m tests.search.orders voters --case 7    # one case's steps and result

- `replicas`, `min-isr-1`, `no-elr` (9,216 cases each): a partition's replicas, with `min.insync.replicas` 2 or 1, or
  without the ELR.
- `failover`, `reassignment` (9,216 cases each): the same, while the active controller fails or a replica moves at a
  random moment.
- `damage`, `coordinators` (6,912 cases each): the same, with a damaged file or with the coordinators' topics. One
  replica stays complete.
- `voters`, `dynamic-voters` (7,776 cases each): three controllers, of which at most one is wiped.
- `combined` (7,776 cases): three nodes that are both replicas and voters, of which at most one is wiped.

A case may lose records only if its schedule is outside the safeguards' promise, and it also loses records without them.
CI requires the enumerations to find the mutants in `tests/mutants/recovery_mutants.py`.
"""

from __future__ import annotations

import argparse
import logging
from collections.abc import Sequence

from tests.search.orders.spaces import SPACES, try_case

from fencepost.runtime.worker_processes import usable_cores
from fencepost.scenario import ExploredSeeds, Trial
from fencepost.scenario.explore.reproducer import found_text
from fencepost.scenario.explore.search import RUNS
from fencepost.scenario.study.pools.process_pool import ProcessPool


def save(space: str, number: int, trial: Trial) -> None:
    path = RUNS / "found" / f"{space}-{number}.yaml"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(found_text(SPACES[space].case(number).document, trial, trial.text))
    print(f"{space} --case {number}: {trial.failure}: fencepost replay {path}", flush=True)


def search(space: str, count: int, pool: ProcessPool) -> int:
    """Try the next cases of a space, and return how many failed. After its last case, a space starts again."""
    numbers = SPACES[space].shuffled()
    progress = ExploredSeeds({"name": f"orders-{space}"})
    turns = range(progress.first_untried, progress.first_untried + min(count, len(numbers)))
    turn_by_number = {numbers[(turn - 1) % len(numbers)]: turn for turn in turns}
    failures = losses = 0
    for number, trial in pool.map_unordered(try_case, ((space, number) for number in turn_by_number)):
        if trial.failure is not None:
            failures += 1
            save(space, number, trial)
        elif trial.verdict != "as-expected":
            losses += 1
        progress.add(turn_by_number[number])
    print(
        f"{space}: tried {len(turns):,} of {len(numbers):,} cases. {failures} failed; {losses} had a permitted loss.",
        flush=True,
    )
    return failures


def show(space: str, number: int) -> bool:
    """Print one case's steps and result, and return whether it failed."""
    _, trial = try_case(space, number)
    print(*SPACES[space].case(number).document["steps"], trial.text, sep="\n")
    if trial.failure is not None:
        save(space, number, trial)
    elif trial.verdict != "as-expected":
        print("The case passes: its schedule permits the loss, which also happens without the safeguards.")
    return trial.failure is not None


def main(arguments: Sequence[str] | None = None) -> bool:
    parser = argparse.ArgumentParser(
        prog="python -m tests.search.orders", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("space", nargs="?", choices=SPACES, help="by default, every space")
    amount = parser.add_mutually_exclusive_group()
    amount.add_argument("--cases", type=int, default=100, help="how many untried cases of each space to try")
    amount.add_argument("--all", action="store_true", help="try every case")
    amount.add_argument("--case", type=int, help="show only this case's steps and result")
    parser.add_argument("--jobs", type=int, default=usable_cores(), help="worker processes")
    options = parser.parse_args(arguments)
    if min(options.cases, options.jobs) < 1:
        parser.error("--cases and --jobs must be at least 1")
    sizes = {name: len(space.outages) for name, space in SPACES.items() if options.space in (name, None)}
    if options.case is not None:
        if options.space is None:
            parser.error("--case needs a space, such as replicas")
        if options.case not in range(sizes[options.space]):
            parser.error(f"{options.space} has the cases 0 to {sizes[options.space] - 1}")
        return show(options.space, options.case)
    with ProcessPool(options.jobs) as pool:
        failures = [search(name, size if options.all else options.cases, pool) for name, size in sizes.items()]
    return any(failures)


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)
    raise SystemExit(int(main()))
