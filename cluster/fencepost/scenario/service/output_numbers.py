"""Find the numbers in an output of unknown format, and name them so that outputs can be compared."""

from __future__ import annotations

import re
from collections import Counter

_NUMBER = re.compile(
    r"""
    (?: \b (?P<label> [^\W\d]\w{0,99} ) ["']? \s? [:=] \s? ["']? [$€£]? )?
    (?<![\w.]) (?<!\w-) -?
    (?P<digits>
        (?: (?<=["'|$€£:=\s-]) [0-9]{1,3} (?: ,[0-9]{3} ){1,9} (?![0-9])  # elsewhere a comma separates columns
        | [0-9]{1,30} )
        (?: \.[0-9]{1,30} )?
        (?: [eE][+-]?[0-9]{1,2} \b )?
    )
    """,
    re.VERBOSE,
)
_NUMBERS_MAX = 200


def named_numbers(text: str) -> dict[str, float]:
    """Return the magnitude of each number, by its label and by how many with that label precede it.

    A number without a label is also counted from the end, because free text before it may contain others.
    """
    counts: Counter[str] = Counter()
    numbers = {}
    for label, digits in _NUMBER.findall(text)[:_NUMBERS_MAX]:
        numbers[f"{label}#{counts[label]}"] = float(digits.replace(",", ""))
        counts[label] += 1
    return numbers | {f"#{at - counts['']}": numbers[f"#{at}"] for at in range(counts[""])}
