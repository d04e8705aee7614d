"""Splits a wait into parts."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import UNEXPLAINED, Account, Config, Link
from fencepost.analysis.outages.outage import duration_text
from fencepost.base.trace.events import BrokerStateChanged, NodeFaulted, NodeStarted, StepFired, Traced
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND


def account_of_wait(harm: Harm, trace: Sequence[Traced], zero_us: int, session_ms: int) -> Account:
    """Return the account of a wait that began with the loss of a broker, up to the end of its session."""

    def seconds(traced: Traced) -> float:
        return round((traced.time_us - zero_us) / US_PER_SECOND, 3)

    names = {started.event.node_id: started.node for started in select(trace, NodeStarted)}
    links, at_s = [], harm.start_s
    for fenced in select(trace, BrokerStateChanged):
        name = names.get(fenced.event.broker, "")
        kills = [
            fault
            for fault in select(trace, NodeFaulted)
            if (fault.event.target, fault.event.state) == (name, "killed") and fault.time_us < fenced.time_us
        ]
        if fenced.event.state == "fenced" and kills and at_s < seconds(fenced) <= harm.end_s:
            kill, config = kills[-1], Config("broker.session.timeout.ms", str(session_ms))
            steps = tuple(step.event.step for step in select(trace, StepFired) if step.time_us == kill.time_us)
            text = f"The controller waits for the session of {name} to expire ({config})."
            links += [
                Link("process", seconds(kill), f"{name} is killed.", None, name, steps=steps, events=(kill.to_json(),)),
                Link("broker-session", at_s, text, round(seconds(fenced) - at_s, 3), configs=(config,)),
            ]
            at_s = seconds(fenced)
            break
    links.append(Link(UNEXPLAINED, at_s, "Unexplained.", round(harm.end_s - at_s, 3)))
    wait_s = round(harm.end_s - harm.start_s, 3)
    return Account(f"Why {harm.client or harm.group} waited for {duration_text(wait_s)}", tuple(links), harm, wait_s)
