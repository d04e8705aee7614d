"""The IDs that steps, checks and clients of the bundled scenarios had in earlier releases. `--set` accepts them."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

_HEAL = {"steps/mend": "heal"}
_HEALED = {"steps/mended": "healed"}

RENAMED: Mapping[str, Mapping[str, str]] = {
    "a-mistake-that-shows": {"expect/it-shows": "p1-stops-writing"},
    "available-at-any-price": {"expect/nothing-lost": "an-acknowledged-record-is-lost"},
    "controller-minority-partition": _HEALED,
    "each-order-once": {
        "steps/answers-lost": "responses-lost",
        "expect/nothing-lost": "no-order-is-lost",
        "expect/nothing-twice": "no-order-is-stored-twice",
    },
    "isr-of-one": _HEAL,
    "keep-up": {
        "expect/keeps-up": "the-lag-stays-small",
        "expect/keys-in-order": "records-have-keys-and-stay-in-order",
    },
    "keep-writing": {
        "steps/dark": "disk-fails",
        "steps/mend": "reconnect",
        "expect/writers-go-on": "the-producer-keeps-writing",
        "expect/nothing-lost": "no-acknowledged-record-is-lost",
    },
    "last-replica-standing": _HEAL,
    "no-order-forgotten": {
        "expect/none-forgotten": "no-order-is-skipped",
        "expect/all-done": "all-orders-are-processed",
    },
    "no-split-brain": _HEALED,
    "power-loss-last-replica": _HEAL,
    "retries-duplicate": {"steps/deaf": "lost-responses"},
    "stop-the-readers": {
        "expect/reader-waits": "the-reader-falls-behind",
        "expect/writer-goes-on": "p1-keeps-writing",
        "expect/nothing-lost": "no-record-is-lost",
    },
    "the-last-one-lost-power": {
        "steps/dark": "outage",
        "steps/mend": "reconnect",
        "expect/nothing-lost": "no-acknowledged-record-is-lost",
    },
    "topics-and-offsets": {
        "clients/p1": "Shop",
        "clients/first": "Billing",
        "clients/second": "Shipping",
        "expect/second-gets-all": "shipping-gets-all",
    },
    "unclean-election": _HEAL,
    "zombie-leader": {"steps/mended": "rejoined"},
    "zombie-producer": {"clients/p1-again": "p2"},
}
"""For each scenario name, the current ID of each former `section/id`."""

_REFERENCES = ("after", "between", "heal")
"""The keys whose values name steps."""


def with_current_ids(document: Mapping[str, Any], patch: Mapping[str, Any]) -> dict[str, Any]:
    """Return a patch with current IDs. A copy of the earlier file still has the former ones, so it is not affected."""
    result = dict(patch)
    for path, current in RENAMED.get(str(document.get("name")), {}).items():
        section, former = path.split("/")
        current_ids = _ids(document.get(section))
        if former in current_ids or current not in current_ids:
            continue
        if isinstance(items := result.get(section), dict):
            result[section] = {current if name == former else name: value for name, value in items.items()}
        if section == "steps":
            result = _with_references(result, former, current, is_reference=False)
    return result


def _ids(section: Any) -> list[Any]:
    if isinstance(section, list):
        return [item.get("id") for item in section if isinstance(item, dict)]
    return list(section) if isinstance(section, dict) else []


def _with_references(value: Any, former: str, current: str, *, is_reference: bool) -> Any:
    if isinstance(value, dict):
        return {
            key: _with_references(item, former, current, is_reference=key in _REFERENCES) for key, item in value.items()
        }
    if isinstance(value, list):
        return [_with_references(item, former, current, is_reference=is_reference) for item in value]
    if isinstance(value, str) and is_reference:
        return re.sub(rf"^{re.escape(former)}(?![\w-])", current, value)
    return value
