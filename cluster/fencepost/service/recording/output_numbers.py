"""Find the numbers in a text of unknown format. Every comparison of values uses this one parser."""

from __future__ import annotations

import re
from collections import Counter
from decimal import Decimal

from fencepost.service.recording.records import RecordFormat, ServiceRecord

_NUMBER = re.compile(
    r"""
    (?: \b (?P<label> [^\W\d]\w{0,99} ) ["']? \s? [:=] \s? ["']? [$€£]? )?
    (?<![A-Za-z0-9_.]) (?<!\w-)
    (?P<number>
        -?
        (?: (?: (?<=["'|\t$€£¥₹(>=-]) | (?<=\D:) | (?<=[:=]\s) | \A(?=[0-9,.]+\Z) )  # or a comma separates columns
            [0-9]{1,3} (?: ,[0-9]{3} ){1,9} (?![0-9])
        | [0-9]{1,30} )
        (?: \.[0-9]{1,30} )?
        (?: [eE][+-]?[0-9]{1,2} \b )?
    )
    """,
    re.VERBOSE,
)
_NUMBERS_MAX = 200
_END_LENGTH = 4_000


def output_text(records: RecordFormat, output: ServiceRecord) -> str:
    """Return an output's value with its IDs masked. Of a long one, only the start and the end are searched."""
    text = records.value_text(output)
    return records.without_ids(text if len(text) <= 2 * _END_LENGTH else f"{text[:_END_LENGTH]} {text[-_END_LENGTH:]}")


def as_number(text: str) -> Decimal | None:
    """Return the number that a whole text is, apart from a currency sign before or after its own sign."""
    bare = re.sub(r"\A([+-]?)[$€£¥₹]+", r"\1", text.strip()).removeprefix("+")
    match = _NUMBER.fullmatch(bare)
    return _value(match) if match and match["number"] == bare else None


def numbers_in(text: str) -> list[float]:
    """Return all numbers, in order."""
    return [float(_value(match)) for match in _NUMBER.finditer(text)]


def without_numbers(text: str) -> str:
    """Return a text with `#` in place of each number."""
    return _NUMBER.sub(lambda match: match[0].removesuffix(match["number"]) + "#", text)


def named_numbers(text: str) -> dict[str, float]:
    """Return each number by its label and by how many with that label precede it.

    A number without a label is also counted from the end, because free text before it may contain others.
    """
    counts: Counter[str] = Counter()
    numbers = {}
    for match in list(_NUMBER.finditer(text))[:_NUMBERS_MAX]:
        label = match["label"] or ""
        numbers[f"{label}#{counts[label]}"] = float(_value(match))
        counts[label] += 1
    return numbers | {f"#{at - counts['']}": numbers[f"#{at}"] for at in range(counts[""])}


def magnitudes(text: str) -> dict[str, float]:
    """Return the named numbers without their signs, so that a total of debits also grows."""
    return {name: abs(number) for name, number in named_numbers(text).items()}


def _value(match: re.Match[str]) -> Decimal:
    return Decimal(match["number"].replace(",", ""))
