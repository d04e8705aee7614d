"""Compare whole results, as text and as JSON, with the stored ones.

python -m tests.pinned                    compare all
python -m tests.pinned 'demo|services/'   compare those whose name matches a regular expression
python -m tests.pinned --rewrite          store the current results

A refactoring changes no result. A correction rewrites them in a commit of its own, whose diff shows its effect.
"""

import argparse
import difflib
import logging
import re
import sys
from concurrent.futures import ProcessPoolExecutor

from tests.pinned.cases import STORED, cases, stored_path

from fencepost.runtime.collector import ProcessKind, keep_existing_objects, tune_collector


def _produce(name):
    return cases()[name]()


def _differs(name, current):
    """Print the difference between the stored result and the current one, and return whether there is any."""
    path = stored_path(name)
    stored = path.read_text(encoding="utf-8") if path.exists() else ""
    sys.stdout.writelines(difflib.unified_diff(stored.splitlines(True), current.splitlines(True), name, "now", n=1))
    return stored != current


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pattern", nargs="?", default="")
    parser.add_argument("--rewrite", action="store_true")
    parser.add_argument("--jobs", type=int, help="processes; one per core by default")
    options = parser.parse_args()
    names = [name for name in cases() if re.search(options.pattern, name)]
    if not names:
        parser.error(f"no name matches {options.pattern!r}; the names are the files in {STORED}")
    logging.disable()
    tune_collector(ProcessKind.SUPERVISOR)
    keep_existing_objects()
    different = []
    with ProcessPoolExecutor(options.jobs) as pool:
        for name, current in zip(names, pool.map(_produce, names), strict=True):
            if options.rewrite:
                stored_path(name).parent.mkdir(parents=True, exist_ok=True)
                stored_path(name).write_text(current, encoding="utf-8")
            elif _differs(name, current):
                different.append(name)
    if options.rewrite:
        print(f"Stored {len(names)} results.")
    else:
        print(f"{len(different)} of {len(names)} results differ.", *different)
    return 1 if different else 0


if __name__ == "__main__":
    sys.exit(main())
