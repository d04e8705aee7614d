"""Search for bugs in the brokers with random settings, operators' steps and faults. Exits with 1 if a seed fails."""

from __future__ import annotations

import argparse
import logging
from collections import defaultdict
from collections.abc import Iterable
from functools import partial
from itertools import count, islice

from tests.search.reach import printing_unreached
from tests.search.settings import draw_layout
from tests.search.swarm import fails_alike, scenario_of, try_scenario, try_seed

from fencepost.runtime.worker_processes import usable_cores
from fencepost.scenario import Document, ExploredSeeds, Failure, Trial, make_plan
from fencepost.scenario.explore.budget import guarantees_of, keeps_guarantees
from fencepost.scenario.explore.reproducer import found_text
from fencepost.scenario.explore.search import RUNS, SHRINKING_TRIES_MAX
from fencepost.scenario.explore.shrink import shrink
from fencepost.scenario.study.pools.process_pool import ProcessPool

FIRST_UNSEARCHED = 26_001
"""Where a new checkout continues. Raise it after a search."""

SEEDS_SHOWN_MAX = 10


def report(trials: Iterable[Trial], progress: ExploredSeeds) -> bool:
    """Print and save each failure, then list the seeds by kind of failure. Return whether any failed."""
    seeds_by_kind: defaultdict[str, list[int]] = defaultdict(list)
    tried = []
    for trial in trials:
        tried.append(trial.seed)
        if trial.failure is not None:
            seeds_by_kind[str(trial.failure)].append(trial.seed)
            print(f"seed {trial.seed}: {trial.failure}: {save(scenario_of(trial.seed), trial)}", flush=True)
        for stall in trial.stalled:
            print(f"seed {trial.seed}: {'' if trial.failure else 'as on Kafka, '}{stall}", flush=True)
        progress.add(trial.seed)
    print(f"Seeds {min(tried)} to {max(tried)}: {sum(map(len, seeds_by_kind.values()))} failed.")
    for kind, seeds in sorted(seeds_by_kind.items(), key=lambda item: -len(item[1])):
        print(f"{len(seeds):6}  {kind}: seeds {', '.join(map(str, seeds[:SEEDS_SHOWN_MAX]))}")
    return bool(seeds_by_kind)


def save(document: Document, trial: Trial) -> str:
    """Write a failure as a scenario, with its result as a comment. Return the command that replays it."""
    path = RUNS / "found" / f"search-{trial.seed}.yaml"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(found_text(document, trial, trial.text))
    return f"fencepost replay {path}"


def shrunk(seed: int, failure: Failure) -> Document:
    """Return a small scenario that fails as the seed does."""
    document = scenario_of(seed)
    return shrink(
        document,
        lambda documents: 0 if fails_alike(documents[0], seed, failure) else None,
        tries_max=SHRINKING_TRIES_MAX,
        batch=1,
        is_allowed=partial(keeps_guarantees, guarantees_of(make_plan({**document, "steps": []}))),
    ).document


def show(seed: int, *, is_shrinking: bool) -> bool:
    """Print one seed's result, and return whether it failed."""
    document, trial = scenario_of(seed), try_seed(seed, is_hashing=True)
    if trial.failure is not None and is_shrinking:
        document = shrunk(seed, trial.failure)
        trial = try_scenario(document, seed, is_hashing=True)
    print(*document["steps"], trial.text, sep="\n")
    if trial.failure is not None:
        print(save(document, trial))
    return trial.failure is not None


def main(arguments: list[str] | None = None) -> bool:
    parser = argparse.ArgumentParser(prog="python -m tests.search", description=__doc__)
    parser.add_argument("--seeds", type=int, default=300, help="how many seeds to try")
    parser.add_argument("--first", type=int, help="the first seed; by default the first that has not been tried")
    parser.add_argument("--combined", action="store_true", help="try only the seeds with combined nodes; needs --first")
    parser.add_argument("--jobs", type=int, default=usable_cores(), help="worker processes")
    parser.add_argument("--unreached", action="store_true", help="list the functions of server/ that no seed called")
    parser.add_argument("--seed", type=int, help="show only this seed's steps and result")
    parser.add_argument("--shrink", action="store_true", help="with --seed: reduce its failure to a small scenario")
    options = parser.parse_args(arguments)
    if min(options.seeds, options.jobs) < 1:
        parser.error("--seeds and --jobs must be at least 1")
    if options.seed is not None:
        return show(options.seed, is_shrinking=options.shrink)
    if options.shrink:
        parser.error("--shrink needs --seed")
    if options.combined and options.first is None:
        parser.error("--combined needs --first, because the seeds that it skips stay untried")
    progress = ExploredSeeds({"name": "search"})
    progress.first_untried = max(progress.first_untried, FIRST_UNSEARCHED)
    first = progress.first_untried if options.first is None else options.first
    seeds = islice((seed for seed in count(first) if draw_layout(seed) or not options.combined), options.seeds)
    if options.unreached:
        with printing_unreached():
            return report(map(try_seed, seeds), progress)
    with ProcessPool(options.jobs) as pool:
        return report(pool.map_unordered(try_seed, zip(seeds)), progress)


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)
    raise SystemExit(int(main()))
