"""Turn a fault from the command line, Python or HTTP into a request for the supervisor of a running cluster."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from fencepost.base.fault_catalogue import BY_VERB, FaultKind
from fencepost.lab.argument_text import split_outside_brackets
from fencepost.lab.errors import USAGE, LabError, sentence
from fencepost.lab.faults.actions import split_targets
from fencepost.lab.faults.options import check_option_names, check_settings, parse_option
from fencepost.lab.quantities import parse_duration_us
from fencepost.lab.selectors import did_you_mean

_NAMES_MAX = 200  # the number of rules grows with the square of the number of names
_VARIABLE = re.compile(r"[A-Za-z_][A-Za-z0-9_-]*")


def fault_request(
    verb: str,
    targets: object,
    options: Mapping[str, Any],
    *,
    clients: Sequence[str] = (),
    lasts: str | None = None,
    optional: bool = False,
    as_: str | None = None,
    named: Callable[[str], str] = str,
) -> dict[str, Any]:
    """Return the fields of a `BreakRequest`. Raises LabError (usage).

    `targets` is what follows the verb in a scenario step. `as_` names the variable that it binds, which for a kill
    defaults to `victim`. `named` spells an option as the user wrote it.
    """
    kind = BY_VERB.get(verb)
    if kind is None:
        cause = sentence(f"There is no fault {verb!r}{did_you_mean(verb, BY_VERB)}")
        raise LabError(cause, "`fencepost faults --catalogue` lists them.", USAGE)
    written = {name.replace("_", "-"): value for name, value in options.items() if value not in (None, [], ())}
    lasts_us = None if lasts is None else duration_us(lasts, named("for"))
    try:
        check_option_names(verb, kind.options, list(written), named)
        settings = {name: _parse(name, value, named) for name, value in written.items()}
        check_settings(kind, settings, named)
        _check_duration(kind, lasts_us)
        if type(optional) is not bool:
            raise ValueError(f"optional: write True or False, not {optional!r}")
        if as_ and not _VARIABLE.fullmatch(as_):
            raise ValueError(f"{as_!r} is not a variable name: use letters, digits, _ and -, without $")
        check_client_ids(kind, clients, settings)
        groups = {} if kind.takes == "operation" else split_targets(kind, targets)
        lists = [
            clients,
            split_outside_brackets(",".join(groups.values())),
            *(option for option in written.values() if type(option) is list),
        ]
        if max(map(len, lists)) > _NAMES_MAX:
            raise ValueError(f"a fault can list at most {_NAMES_MAX} selectors, clients or values")
    except ValueError as error:
        raise LabError(sentence(str(error)), f"See `fencepost break {verb} --help`.", USAGE) from None
    return {
        "verb": verb,
        "selectors": list(groups.values()),
        "sides": list(groups) if kind.takes == "sides" else [],
        "variable": "victim" if as_ is None and verb == "kill" else as_ or "",
        "settings": settings,
        "clients": list(clients),
        "for_ms": (lasts_us or 0) / 1000,
        "written": {verb: targets, **written, **({"optional": True} if optional else {})},
    }


def duration_us(text: str, option: str) -> int:
    """Read a duration such as 300ms or 10s. Raises LabError (usage)."""
    try:
        return parse_duration_us(text)
    except ValueError:
        cause = f"{option} {text!r} is not a duration."
        raise LabError(cause, "Write a number and a unit, such as 300ms or 10s.", USAGE) from None


def _parse(name: str, value: object, named: Callable[[str], str]) -> Any:
    try:
        return parse_option(name, value)
    except ValueError as error:
        raise ValueError(f"{named(name)}: {error}") from None


def _check_duration(kind: FaultKind, lasts_us: int | None) -> None:
    if lasts_us is not None and not kind.is_lasting:
        raise ValueError(f"{kind.verb} has no undo, so it cannot last for a duration")
    if lasts_us == 0:
        raise ValueError("a fault that lasts 0s affects nothing")


def check_client_ids(kind: FaultKind, clients: Sequence[str], settings: Mapping[str, Any]) -> None:
    """Raise ValueError if declaring client IDs cannot affect a fault."""
    if clients and "clients" in kind.options:
        if "clients" not in settings:
            raise ValueError(f"client_ids does not restrict {kind.verb}: use clients={list(clients)}")
    elif clients and kind.group != "network":
        raise ValueError(
            f"{kind.verb} cannot affect the client {clients[0]}, because Fencepost did not start it; "
            "network faults such as isolate can"
        )
