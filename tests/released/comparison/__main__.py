"""Run the same uses on earlier releases and on the checkout, and list what a user's program would notice."""

import argparse
import sys
from collections import defaultdict

from tests.released.comparison.installations import RELEASES, checkout, install
from tests.released.comparison.outcomes import differences
from tests.released.comparison.uses import scenario_uses, sweep_uses

VERDICT_EXIT_CODES = (0, 1, 3)


def compare_commands(old, new, uses):
    for use in uses:
        print(f"Running {use.name}", file=sys.stderr)
        reference = old.run(use)
        if reference.exit_code not in VERDICT_EXIT_CODES:
            yield use.name, f"not compared: the earlier release exits with {reference.exit_code}"
            continue
        for difference in differences(reference, new.run(use)):
            yield use.name, difference


def compare_api_tests(old, new):
    for file in old.api_test_files():
        print(f"Running {file}", file=sys.stderr)
        for test, reason in new.unsuccessful_tests(old, file).items():
            if test in old.unsuccessful_tests(old, file):
                yield f"{file}::{test}", "not compared: the test passes on neither release"
            else:
                yield f"{file}::{test}", f"no longer passes: {reason}"


def print_differences(release, found):
    names_by_difference = defaultdict(list)
    for name, difference in found:
        names_by_difference[difference].append(name)
    print(f"Differences from {release}: {len(names_by_difference)}")
    for difference, names in sorted(names_by_difference.items()):
        print(f"  {difference}\n    in {len(names)}: {', '.join(names)}")


def main():
    parser = argparse.ArgumentParser(prog="make compare-releases", description=__doc__)
    parser.add_argument("releases", nargs="+", metavar="RELEASES", help="the commits or tags to compare with")
    parser.add_argument("--new", metavar="COMMIT", help="test this commit instead of the checkout")
    parser.add_argument("--scenarios", type=int, default=150, metavar="N", help="how many to generate (default: 150)")
    parser.add_argument("--only", choices=("commands", "api"), help="run only one part")
    options = parser.parse_args()
    releases = {name: install(name) for name in options.releases}
    new = install(options.new) if options.new else checkout()
    exit_code = 0
    for name, old in releases.items():
        found = []
        if options.only != "api":
            found += compare_commands(old, new, [*sweep_uses(), *scenario_uses(options.scenarios)])
        if options.only != "commands":
            found += compare_api_tests(old, new)
        print_differences(name, found)
        if found:
            exit_code = 1
    print(f"The inputs and outputs are in {RELEASES}.")
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
