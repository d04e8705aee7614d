"""The longest wait through a chain of services, divided among the topics on its way, for the Result page."""

from __future__ import annotations

from itertools import pairwise
from typing import Any

from fencepost.analysis.account.link import Account
from fencepost.analysis.report.account_text import shown_links
from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.report.result import CheckedWait, Margin, RunResult


def chain_picture(result: RunResult) -> dict[str, Any] | None:
    """Return the chain that came nearest to its limit, or went furthest beyond it. A short wait has no parts."""
    limited = [(one.margin, one.wait) for one in result.checks if one.margin and one.wait and one.wait.path]
    if not limited:
        return None
    margin, wait = max(limited, key=lambda pair: pair[0].excess)
    path = tuple(name for _, name in wait.path)
    account = next((one for one in result.accounts if one.harm and one.harm.path == path), None)
    end = f"not yet {wait.name}" if margin.is_lower_bound and not margin.is_endless else wait.name
    hops: list[dict[str, Any]] = [{"topic": topic, "reader": "", "wait": "", "parts": []} for topic, _ in wait.path]
    if account is not None:
        for hop, measured in zip(hops, _measured_hops(account, wait), strict=True):
            hop.update(measured)
    hops[-1]["reader"] = end
    return {"title": _title(wait, margin), "source": wait.source, "hops": hops, "is_endless": margin.is_endless}


def _title(wait: CheckedWait, margin: Margin) -> str:
    length, way = wait_text(wait.end_s - wait.start_s), f"from {wait.source} to {wait.name}"
    if margin.is_endless:
        return f"The wait {way} has no end, because a record never arrives. The longest of the others: {length}"
    return f"The longest wait {way}: {'over ' if margin.is_lower_bound else ''}{length}"


def _measured_hops(account: Account, wait: CheckedWait) -> list[dict[str, Any]]:
    """A hop ends when its reader sends the copy. A part that recurs counts where it began."""
    links = shown_links(account)
    copies = [link for link in links if link.kind == "copy-sent"]
    if len(copies) != len(wait.path) - 1:
        return [{} for _ in wait.path]
    times_s, total_s = [wait.start_s, *(copy.at_s for copy in copies), wait.end_s], wait.end_s - wait.start_s
    hops: list[dict[str, Any]] = [
        {"reader": reader, "wait": wait_text(end_s - start_s), "parts": []}
        for reader, (start_s, end_s) in zip([*(copy.subject for copy in copies), ""], pairwise(times_s), strict=True)
    ]
    for link in links:
        if link.wait_s is not None:
            part = {"text": link.text, "wait": wait_text(link.wait_s), "share": round(link.wait_s / (total_s or 1), 3)}
            hops[sum(copy.at_s <= link.at_s for copy in copies)]["parts"].append(part)
    return hops
