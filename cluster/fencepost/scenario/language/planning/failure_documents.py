"""The forms of a scenario with `failures` that have no case: its baseline, and one to generate the cases from."""

from __future__ import annotations

import re
from collections.abc import Mapping

from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.failures import FAILURE_STEP, FAILURES, UNDER, as_mapping
from fencepost.scenario.language.keys.field_types import IDENTIFIER
from fencepost.scenario.language.keys.scenario import check_schema
from fencepost.scenario.language.setting_names import with_setting

_RESERVED_STEPS = (
    FAILURE_STEP,
    "followers-lag",
    "lost-clients",
    "input-waits",
    "clients-ready",
    "heartbeat-due",
    "slow-work",
    "usual-work",
    "stated-duration",
)


def sets_failures(override: str) -> bool:
    """Whether an override changes `failures`."""
    return override.partition("=")[0].strip("/").partition("/")[0] == FAILURES


def with_long_form(document: Document) -> Document:
    """Return a document in which an override can address the numbers of `failures`."""
    return document | {FAILURES: as_mapping(document[FAILURES])} if FAILURES in document else document


def with_early_overrides(document: Document, overrides: tuple[str, ...]) -> tuple[Document, tuple[str, ...]]:
    """Apply the overrides on which the cases depend. Return the others, which can only be about a case's own steps."""
    later = []
    for override in overrides:
        try:
            document = with_setting(with_long_form(document), override)
        except ScenarioError:  # it is raised again if the case lacks that setting too
            later.append(override)
    return document, tuple(later)


def _without_key(document: Document) -> Document:
    """Return a document without `failures`."""
    return {key: value for key, value in document.items() if key != FAILURES}


def without_under(check: Document) -> Document:
    """Return a check that applies to any run."""
    return {key: value for key, value in check.items() if key != UNDER}


def with_placeholder(document: Document) -> Document:
    """Return a valid document with a stand-in for the failure, so that all its steps and checks can be planned."""
    steps = document.get("steps", [])
    if taken := [step["id"] for step in steps if step["id"] in _RESERVED_STEPS]:
        raise ScenarioError([f"steps/{name}: `failures` uses this ID itself: choose another" for name in taken])
    placeholder = {"id": FAILURE_STEP, "at": "0s", "pause": "brokers", "for": "1ms"}
    started = _with_start_times(document, check_schema(document).clients)
    checks = [without_under(check) for check in document.get("expect", [])]
    return _without_key(started) | {"steps": [*steps, placeholder], "expect": checks, "duration": "365d"}


def _with_start_times(document: Document, clients: Mapping[str, Client]) -> Document:
    """Give `starts` to each client that waits for a timed step, so that the failures come after it and include it."""
    waiting = [name for name, client in clients.items() if client.joins_later]
    times: dict[str, str] = {}
    for step in document.get("steps", []):
        if "start" in step and "at" in step:
            names = step["start"] if isinstance(step["start"], list) else [step["start"]]
            times |= {name: step["at"] for name in names if name in waiting and name not in times}
    changes = {name: {"joins-later": None, "starts": at} for name, at in times.items()}
    return patched(document, {"clients": changes}) if changes else document


def without_failure(document: Document) -> Document:
    """Return a valid document without `failures`. Unless it has the step `failure`, omit what depends on that step.

    A check with `under` is omitted too. The cases to which it applies have removed that key.
    """
    steps = document.get("steps", [])
    checks = [check for check in document.get("expect", []) if check.get(UNDER) is None]
    missing = {FAILURE_STEP}.difference(step["id"] for step in steps)
    while dependents := {step["id"] for step in steps if _refers_to(step, missing)} - missing:
        missing |= dependents
    kept = {
        "steps": [step for step in steps if step["id"] not in missing],
        "expect": [check for check in checks if not _refers_to(check, missing)],
    }
    return _without_key(document) | {key: items for key, items in kept.items() if key in document}


def omission_warnings(stated: Document, kept: Document) -> tuple[str, ...]:
    """Return what a run without a standard failure does not show. `kept` is the result of `without_failure`."""
    omitted = [item["id"] for key in ("steps", "expect") for item in stated.get(key, ()) if item not in kept[key]]
    if omitted:
        return (f"a run without the step {FAILURE_STEP} leaves out {', '.join(omitted)}",)
    if not kept.get("steps"):
        return ("a run without steps has no failure. To try the standard ones with other settings, use --set",)
    return ()


def _refers_to(item: Document, step_ids: set[str]) -> bool:
    moments = (item.get("after"), item.get("heal"), item.get("of"), *(item.get("between") or ()))
    names = (re.match(IDENTIFIER, moment.strip()) for moment in moments if moment)
    return any(name[0] in step_ids for name in names if name)
