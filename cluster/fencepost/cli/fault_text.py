"""Describes a fault that the supervisor reports."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from fencepost.base.fault_catalogue import BY_VERB


def targets_text(row: Mapping[str, Any]) -> str:
    """Return what a fault acts on: `b1, b2`, the link `b1 -> b2`, or the sides `b1 | b2, b3`."""
    verb = row["verb"]
    takes = BY_VERB[verb].takes
    if takes == "link":
        return ", ".join(row["step"][verb].split(","))
    if takes == "sides":
        return " | ".join(row["step"][verb]).replace(",", ", ")
    return ", ".join(row["targets"])
