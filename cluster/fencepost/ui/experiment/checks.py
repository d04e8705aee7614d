"""The checks that the column offers, their names in words, and the limit that the user edits."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from typing import Any

from fencepost.base.units import to_seconds
from fencepost.lab.quantities import DURATION, parse_duration_us
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario import Document, Plan
from fencepost.scenario.language.keys.failures import UNDER
from fencepost.scenario.language.keys.scenario import CHECK_KINDS
from fencepost.scenario.language.planning.startup import startup_end_us
from fencepost.ui.experiment.scenario_text import one_value
from fencepost.ui.experiment.services import chains

_FIRST_LIMIT_S = 5
_DEPLOY = "deploy"
_LIMITED = re.compile(r"(?P<term>[a-z][\w-]*(?:\(.*\))?\s*[<>]=?)\s*(?P<limit>.*)")
_GROUP = re.compile(r"(?:\(\s*group:|\brebalances\((?:group:)?)\s*([^(),\s]+)")
_TITLES = {
    r"no-lost-acks": "No record is lost",
    r"no-duplicates": "No duplicates",
    r"copied-at-least-once": "Every record is copied",
    r"delay\((?:client:)?(\S+) -> (?:group:)?([^,\s]+)\) <": r"From \1 to \2 takes less than",
    r"rebalances\((.+)\) == 0": r"No rebalance of \1",
    r"delay\(group:(.+)\) <": r"Reads of \1 wait less than",
    r"outage\((?:group:|client:|topic:)?(.+)\) <": r"Outages of \1 last less than",
}


def offered_checks(document: Document, plans: Sequence[Plan], kinds: Collection[str]) -> list[dict[str, Any]]:
    """Return the common checks that a document lacks, each with its words for the menu. It tries those `kinds`."""
    offers = []
    for hint, check in (*_common_checks(plans), *(_deployment_checks(document) if _DEPLOY in kinds else ())):
        title = check_title(check, document)
        if title not in {check_title(own, document) for own in document.get("expect", ())}:
            limits = check_limits(check).values()
            offers.append({"text": " ".join([title, *limits]), "hint": hint, "check": check})
    return offers


def _common_checks(plans: Sequence[Plan]) -> Iterator[tuple[str, Document]]:
    clients = plans[0].stated_clients
    groups = list(dict.fromkeys(client.group for client in clients.values() if client.group))
    yield "the log keeps every acknowledged record", {"id": "no-loss", "finally": "no-lost-acks"}
    yield "the log has no record twice", {"id": "no-duplicates", "finally": "no-duplicates"}
    for producer, group in chains(plans[0]):
        condition = f"delay({producer} -> group:{group}) < {_FIRST_LIMIT_S}s"
        yield "through every service", {"id": "end-to-end", "finally": condition}
    if any(client.to for client in clients.values()):
        yield "by each service, at least once", {"id": "copied", "finally": "copied-at-least-once"}
    for name, client in clients.items():
        if client.produce:
            yield "from send to acknowledgement", _wait_check("write-wait", name)
        elif client.consume and not (client.group or client.share_group):
            yield "from send to processing", _wait_check("read-wait", name)
    for group in groups:
        # The limit must still hold when the user adds instances.
        startup_s = to_seconds(max(startup_end_us(plan, group, may_grow=True) for plan in plans))
        hint = "from send to processing" + (", including the new group's first join" if startup_s else "")
        yield hint, _wait_check("read-wait", f"group:{group}", max(_FIRST_LIMIT_S, startup_s))
    for group in groups:
        yield "after the group has formed", {"id": "no-rebalance", "finally": f"rebalances({group}) == 0"}


def _deployment_checks(document: Document) -> Iterator[tuple[str, Document]]:
    """Yield a second, tighter limit for each time that is limited under all kinds of failure."""
    for check in document.get("expect", ()):
        for key, limit in check_limits(check).items():
            if check.keys() == {"id", key} and " <" in check[key] and DURATION.fullmatch(limit):
                limit_s = min(_FIRST_LIMIT_S, to_seconds(parse_duration_us(limit)))
                tighter = {"id": f"{check['id']}-{_DEPLOY}", key: with_limit(check, key, f"{limit_s:g}s")}
                yield "a limit for deployments alone", tighter | {UNDER: [_DEPLOY]}


def _wait_check(check_id: str, subject: str, limit_s: float = _FIRST_LIMIT_S) -> Document:
    return {"id": check_id, "always": f"delay({subject}) < {limit_s:g}s"}


def check_title(check: Document, document: Document) -> str:
    """Return a check without its limit. Only one that must hold, for all clients and topics, is put into words."""
    if UNDER in check:
        title = check_title({key: value for key, value in check.items() if key != UNDER}, document)
        return f"Under {one_value(check[UNDER]).strip('[]')}: {title}"
    kind, statement = _statement(check)
    if limited := _LIMITED.fullmatch(statement):
        statement = limited["term"]
    is_plain = kind in ("always", "finally") and check.keys() <= {"id", kind}
    for pattern, words in _TITLES.items():
        if is_plain and (match := re.fullmatch(pattern, statement)):
            return match.expand(words)
    if is_plain and (match := re.fullmatch(r"delay\((?:client:)?(.+)\) <", statement)):
        for name, client in _clients(document):
            if name == match[1] and ("produce" in client or "consume" in client):
                return f"{'Writes' if 'produce' in client else 'Reads'} of {name} wait less than"
    return f"{check['id']}: {kind} {statement}"


def check_limits(check: Document) -> dict[str, str]:
    """Return the limit of a comparison, by the check's key. Any other check has none."""
    kind, statement = _statement(check)
    limited = _LIMITED.fullmatch(statement)
    return {kind: limited["limit"]} if limited else {}


def with_limit(check: Document, key: str, text: str) -> str:
    """Return the value of a check's key, with another limit."""
    limited = _LIMITED.fullmatch(check[key])
    assert limited is not None, "only a comparison has a field"
    return f"{limited['term']} {text}".strip()


def unknown_groups(plan: Plan) -> Iterator[str]:
    """Yield a problem for each check of a group without a client. In the simulator, no other client can join it."""
    groups = [name for client in plan.clients.values() if (name := client.group or client.share_group)]
    for check in plan.checks:
        for name in _GROUP.findall(check.statement):
            if name not in groups and check.expected == "holds" and not check.is_optional:
                yield f"expect/{check.id}: unknown group {name!r}{did_you_mean(name, groups)}"


def late_windows(plan: Plan) -> Iterator[str]:
    """Yield a problem for each check that would begin only after the run."""
    duration_us = plan.scenario.duration
    if any(step.prolongs_run for step in plan.steps):
        return
    for check in plan.checks:
        if check.between is None or check.is_optional:
            continue
        since = check.between[0]
        if not since.step and since.plus_us >= duration_us:
            begins, lasts = (f"{to_seconds(time_us):g}s" for time_us in (since.plus_us, duration_us))
            yield f"expect/{check.id}: it begins at {begins}, but the run lasts only {lasts} (duration)"


def _statement(check: Document) -> tuple[str, str]:
    return next(((kind, str(check[kind])) for kind in CHECK_KINDS if kind in check), ("", ""))


def _clients(document: Document) -> list[tuple[str, Document]]:
    clients = document.get("clients")
    return [each for each in clients.items() if isinstance(each[1], dict)] if isinstance(clients, dict) else []
