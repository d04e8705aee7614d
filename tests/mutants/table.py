"""Run every mutant under its schedule, and rewrite the last table of `docs/reference/mutants.md`."""

from __future__ import annotations

import logging
from collections.abc import Iterable
from pathlib import Path

from mutant_catalogue import MUTANTS
from mutant_hunt import Catch, Mutant, hunt

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/mutants.md"

HEAD = """| Mutant | Bug | Schedule | Caught by | Seeds |
| --- | --- | --- | --- | ---: |
"""


def row(mutant: Mutant, catch: Catch) -> str:
    """Return a mutant's line in the table."""
    others = len(catch.checkers) - 1
    by = f"`{mutant.caught_by}`" + (f" and {others} more" if others else "")
    return f"| {mutant.name} | {mutant.meaning} | {mutant.schedule} | {by} | {catch.seed} |"


def page(catches: Iterable[tuple[Mutant, Catch]]) -> str:
    """Return the whole page."""
    text = PAGE.read_text()
    return text[: text.index(HEAD)] + HEAD + "".join(f"{row(mutant, catch)}\n" for mutant, catch in catches)


def main() -> None:
    """Print each result, and write the page if no mutant survived."""
    logging.disable(logging.CRITICAL)
    catches: list[tuple[Mutant, Catch]] = []
    for mutant in MUTANTS:
        catch = hunt(mutant)
        if catch is None:
            print(f"{mutant.name}: SURVIVED", flush=True)
            continue
        print(f"{mutant.name}: seed {catch.seed}, {', '.join(catch.checkers)}", flush=True)
        catches.append((mutant, catch))
    if len(catches) == len(MUTANTS):
        PAGE.write_text(page(catches))


if __name__ == "__main__":
    main()
