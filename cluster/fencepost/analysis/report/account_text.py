"""Lays out an account as the rows that the terminal, the pages and a failed test show.

Why shop waited for 30 s
   2.0s  c1 and c2 are killed.
  10.0s  b1 is killed. No successor can be elected.            20 s
  30.2s  The controller waits for the session of b1.          9.0 s
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from fencepost.analysis.account.link import Account, Link
from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.report.layout import WIDTH, wrapped
from fencepost.analysis.wording import count
from fencepost.base.columns import columns_of

_SAME_TIME_S = 0.05
_MINOR_SHARE = 0.1
"""A long result sums up the parts that are shorter than this share of the wait."""
_NEGLIGIBLE_SHARE = 0.01
_ROUTINE_KINDS = ("sent", "replicated", "healed", "overwritten")
"""The events in a record's history that decide nothing about it."""


class AccountRow(NamedTuple):
    """Events that happened together, and the part of the wait that began then. `wait` is empty without a part."""

    at_s: float
    kind: str
    text: str
    wait: str = ""


def account_rows(account: Account) -> list[AccountRow]:
    """Return the rows of a page."""
    return _rows(shown_links(account))


def shown_links(account: Account) -> list[Link]:
    """Return the links with the lengths that the rows state, which a text beside them must repeat."""
    return _without_excess(_without_negligible_parts(account))


def _without_negligible_parts(account: Account) -> list[Link]:
    """These parts would be rounded to nothing beside the others."""
    least_s = min(_SAME_TIME_S, _NEGLIGIBLE_SHARE * (account.wait_s or 0))
    return [link for link in account.links if link.wait_s is None or link.wait_s >= least_s]


def _without_excess(links: list[Link]) -> list[Link]:
    """Shorten the longest part by as much as rounding each part to tenths adds to their sum."""
    lengths_s = [link.wait_s for link in links if link.wait_s is not None and link.wait_s >= _SAME_TIME_S]
    excess_s = round(sum(round(length_s, 1) for length_s in lengths_s) - round(sum(lengths_s), 1), 1)
    if excess_s <= 0 or max(lengths_s) <= 2 * excess_s:
        return links
    longest = max(links, key=lambda link: link.wait_s or 0)
    return [replace(link, wait_s=max(lengths_s) - excess_s) if link is longest else link for link in links]


def _rows(links: Sequence[Link]) -> list[AccountRow]:
    """Return a row for each link, except that a part shares the row of the event with which it begins."""
    rows: list[AccountRow] = []
    for link in sorted(links, key=_time_in_order):
        if link.wait_s is None:
            rows.append(AccountRow(link.at_s, "fault" if link.steps else "cluster", link.text))
        elif rows and not rows[-1].wait and abs(link.at_s - rows[-1].at_s) < _SAME_TIME_S:
            rows[-1] = rows[-1]._replace(text=f"{rows[-1].text} {link.text}", wait=wait_text(link.wait_s))
        else:
            rows.append(AccountRow(link.at_s, "cluster", link.text, wait_text(link.wait_s)))
    return rows


def _time_in_order(link: Link) -> float:
    """A wait that runs meanwhile follows the part with which it begins."""
    return link.at_s + (_SAME_TIME_S if link.meanwhile_s else 0)


def account_lines(account: Account, *, verbose: bool = False, is_brief: bool = False) -> Iterator[str]:
    """Yield the terminal's lines. A brief account omits routine events, and has the sum of its minor parts."""
    links = _without_excess(list(account.links)) if verbose else shown_links(account)
    omitted = _minor_parts(links, account.wait_s or 0) if is_brief else []
    is_about_record = account.harm is not None and account.wait_s is None
    if is_brief and is_about_record:
        links = [link for link in links if link.kind not in _ROUTINE_KINDS]
    rows = _rows([link for link in links if link not in omitted])
    decimals = 3 if is_about_record else 1  # its events are milliseconds apart
    if rows:
        yield from wrapped(account.title)
    for row in rows:
        time = f"{row.at_s:{decimals + 4}.{decimals}f}s"
        yield from _with_wait(f"{time}  {row.text}", row.wait, hanging=len(time) + 5)
    if omitted:
        total = wait_text(sum(part.wait_s or 0 for part in omitted))
        yield from _with_wait(f"{'':8}In {count(len(omitted), 'shorter part')} (see --verbose).", total, hanging=11)


def harm_lines(accounts: Sequence[Account]) -> list[str]:
    """Return the account of the worst harm for a failed test, or nothing if there was no harm."""
    return list(account_lines(accounts[0])) if accounts and accounts[0].harm else []


def _minor_parts(links: Sequence[Link], wait_s: float) -> list[Link]:
    """A single one is kept, because its sum would take a line as well."""
    minor = [link for link in links if link.wait_s is not None and link.wait_s < _MINOR_SHARE * wait_s]
    return minor if len(minor) > 1 else []


def _with_wait(text: str, wait: str, hanging: int) -> list[str]:
    """Wrap a row, and put its wait at the right end of its last line."""
    if not wait:
        return wrapped(text, 3, hanging)
    width = WIDTH - len(wait) - 2
    *first, last = wrapped(text, 3, hanging, width)
    return [*first, f"{last}{' ' * (width - columns_of(last))}  {wait}"]
