"""Name the checks and the kinds of faults that an exploration leaves out, so that its verdict is not overrated."""

from __future__ import annotations

from collections.abc import Iterator
from random import Random

from fencepost.analysis.wording import listed
from fencepost.base.plain_text import shown
from fencepost.scenario.explore.budget import Schedules, expectations, strongest_guarantees
from fencepost.scenario.explore.generate import ScheduleGenerator


def omissions(schedules: Schedules) -> list[str]:
    """Return a sentence for each omission."""
    checks = [f"not checked: {text}" for text in _checks(schedules)]
    return checks + [f"not injected: {text}" for text in _faults(schedules)]


def _checks(schedules: Schedules) -> Iterator[str]:
    for check, reason in schedules.stated.left_out:
        (kind,) = check.kinds
        yield f"{check.id} ({kind} {shown(check.statement(kind))}), because {shown(reason)}"
    checked = {check["id"] for check in expectations(schedules.guarantees)}
    unscoped = (check for check in schedules.stated.kept if not (check.topic or check.client or check.group))
    checked |= {check.always or check.finally_ for check in unscoped}
    relevant = (check["id"] for check in expectations(strongest_guarantees(schedules.plan)))
    if unchecked := [name for name in relevant if name not in checked]:
        yield f"{listed(unchecked)}, which the settings do not guarantee. To check one anyway, add it to `expect`"


def _faults(schedules: Schedules) -> Iterator[str]:
    plan, guarantees = schedules.plan, schedules.guarantees
    cluster = plan.scenario.cluster
    if not guarantees.losses_max:
        yield f"power-off and wipe of a broker, because Kafka may then lose records of {guarantees.loss_limit}"
    elif cluster.combined:
        yield "wipe, and power-off of all brokers, because the brokers are also controllers"
    elif not guarantees.survives_blackout:
        yield "power-off of all brokers, which needs flush.messages=1 on every topic in use"
    if not plan.cluster.log_dirs.has_several:
        yield "disk-error, disk-full and move-replica, which need several log.dirs"
    if cluster.security != "both":
        yield "expire-certificate, which needs `security: both`"
    if not plan.cluster.initial_voters or plan.programs:
        yield "changes of voters, which need `voters` and the simulator"
    if not any(broker.version for broker in plan.cluster.brokers):
        yield "upgrades, which need a `version`"
    if unsupported := ScheduleGenerator(plan, Random(0), schedules.duration_s, 0).unsupported:
        yield f"{listed(unsupported)}, because programs do not run in the simulator"
