"""When new groups have usually started. That is only a default for new steps and checks, and decides no verdict."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.clients import running_members
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.setting_values import known_values

_CATCH_UP_US = 2 * US_PER_SECOND
"""Enough to connect, and to read the records that were sent during the join."""


def startup_end_us(plan: Plan, group: str | None = None, *, may_grow: bool = False) -> int:
    """Return when a new group, or else every one, has joined and caught up. Without a new group, return 0.

    A coordinator delays a group's first assignment, and does so again if a second member has arrived. With `may_grow`,
    the time also suffices if members are added to the scenario.
    """
    running = {plan.clients[name].group for name in running_members(plan.clients)}
    members = Counter(client.group for client in plan.clients.values() if client.group and not client.joins_later)
    sizes = [size for name, size in members.items() if name not in running and group in (None, name)]
    if not sizes:
        return 0
    delay_us = int(known_values(plan)["cluster/config/group.initial.rebalance.delay.ms"]) * 1000
    has_second_member = may_grow or max(sizes) > 1
    return (2 if has_second_member else 1) * delay_us + _CATCH_UP_US


def delay_check(plans: Sequence[Plan], subject: str, limit: str) -> Document:
    """Return a limit on `delay(subject)`. Like "longest wait", it omits a new group's start-up, but never a fault."""
    check: Document = {"always": f"delay({subject}) < {limit}"}
    kind, _, name = subject.partition(":")
    started_us = max(startup_end_us(plan, name) for plan in plans) if kind == "group" else 0
    # A step that follows another is no earlier than that one. Any other without a time may fire at once.
    steps_us = [step.at_us or 0 for plan in plans for step in plan.steps if step.after is None]
    since_us = min([started_us, *steps_us])
    if 0 < since_us < min(plan.scenario.duration for plan in plans):
        check["between"] = [f"{since_us / US_PER_SECOND:g}s", "end"]
    return check


def check_text(check: Document) -> str:
    """Return the keys of a `delay_check` as YAML for one line, without the braces."""
    window = f", between: [{', '.join(check['between'])}]" if "between" in check else ""
    return f'always: "{check["always"]}"{window}'
