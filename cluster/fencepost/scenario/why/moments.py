"""Moves the faults of a scenario to other moments, to show whether a remedy depends on one."""

from __future__ import annotations

from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.step_jitter import common_delay_max_us, duration_patch, movable_steps

_DELAYS = (0.62, 0.23, 0.87)
"""Shares of the greatest delay. None is a multiple of another, so no period gives them one phase."""


def other_moments(plan: Plan) -> list[Document]:
    """Return patches that each delay all steps by the same time, which keeps any race between them.

    There are none with `step-jitter`, because each seed then has its own moments.
    """
    delay_max_us = common_delay_max_us(plan)
    return [_delayed(plan, round(share * delay_max_us)) for share in _DELAYS] if delay_max_us else []


def _delayed(plan: Plan, delay_us: int) -> Document:
    steps = {step: {"at": f"{time_us + delay_us}us"} for step, time_us in movable_steps(plan).items()}
    return {**duration_patch(plan, plan.scenario.duration + delay_us), "steps": steps}
