"""Run `fencepost test` on releases of client libraries before and after a fix, and print a table of the results.

It needs Node and Go. A second run continues the first, so delete the results after a change to Fencepost.
"""

import argparse
import sys
from pathlib import Path

from tests.library_bugs.release_runs import ReleaseRuns, default_schedules
from tests.library_bugs.releases import BUGS, BUILD, OTHER_FAILURES, ROLES, release_of


def differences(labels: dict[str, str], schedules: list[str], must_fail: set[str], may_fail: set[str]) -> list[str]:
    """Return how the results of one release differ from bugs.yaml."""
    found = []
    for name in schedules:
        label = labels.get(name, "INCONCLUSIVE")
        if label == "INCONCLUSIVE":
            found.append(f"{name} has no verdict")
        elif name in must_fail and label != "FAIL":
            found.append(f"{name} did not find the bug")
        elif label == "FAIL" and name not in must_fail | may_fail:
            found.append(f"{name} failed for a reason that is not listed")
    return found


def main() -> int:
    """Return 1 if a result differs from bugs.yaml."""
    parser = argparse.ArgumentParser(prog="python -m tests.library_bugs", description=__doc__)
    parser.add_argument("--bug", nargs="+", choices=BUGS, default=list(BUGS))
    parser.add_argument("--release", nargs="+", choices=ROLES, default=ROLES)
    parser.add_argument("--only", nargs="+", metavar="SCHEDULE", help="run only these schedules")
    parser.add_argument("--jobs", help="parallel clusters")
    parser.add_argument("--results", type=Path, default=BUILD / "results", help="default: %(default)s")
    options = parser.parse_args()
    fencepost_test = [sys.executable, "-m", "fencepost", "test", *(["--jobs", options.jobs] if options.jobs else [])]
    suite = default_schedules(fencepost_test)
    if unknown := set(options.only or ()) - set(suite):
        parser.error(f"there is no default schedule {min(unknown)}; see `fencepost test --list`")

    rows, problems = [], []
    for bug in options.bug:
        for role in options.release:
            release, schedules = release_of(bug, role), options.only or suite
            runs = ReleaseRuns(release, options.results.resolve())
            finders = {BUGS[bug].get("found-by")}.intersection(schedules) if role == "broken" else set()
            schedules = list(finders) or schedules  # one failure decides a suite
            runs.run(fencepost_test, schedules)
            failed = ", ".join(runs.named("FAIL")) or "none"
            rows.append(f"{bug:20}{role:9}{release!s:24}{len(runs.labels):2} of {len(suite)}   {failed}")
            may_fail = set(OTHER_FAILURES.get(str(release), ()))
            problems += [f"{release}: {each}." for each in differences(runs.labels, schedules, finders, may_fail)]
    print(f"\n{'BUG':20}{'RELEASE':33}SCHEDULES  FAILED", *rows, *dict.fromkeys(problems), sep="\n")
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
