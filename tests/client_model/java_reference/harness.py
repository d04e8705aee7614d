"""Runs a fault schedule with a driver, and reduces what happened to a transcript that does not depend on timing."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.scenario import run_story

RECORDED = Path(__file__).with_name("recorded")
SCHEDULES = {}

# How often a client sends these depends on timing. The model does not send telemetry.
_BACKGROUND = {"API_VERSIONS", "METADATA", "HEARTBEAT", "GET_TELEMETRY_SUBSCRIPTIONS", "PUSH_TELEMETRY"}


@dataclass(frozen=True)
class Schedule:
    play: Callable
    """`async def play(lab, app)`. `await app(*commands)` executes commands of drivers.py."""
    cluster: dict
    summarize: Callable
    """Turns the requests and the trace events of the application's clients into sections of lines, by title."""


def register(play, suffix, cluster, summarize, **arguments):
    """Add a schedule that is named after its function. `arguments` are passed to that function."""
    name = play.__name__.replace("_", "-") + suffix
    # Without the safeguards, timing decides how often a client retries its first lookups.
    cluster = {"brokers": 1, "controllers": 1, **cluster, "config": {SAFEGUARDS: True, **cluster.get("config", {})}}
    SCHEDULES[name] = Schedule(partial(play, **arguments), cluster, summarize)
    return play


def recording(name):
    """Return the file with the Java client's transcript."""
    return RECORDED / f"{name}.txt"


def transcript(name, driver, on):
    """Run a schedule, and return the results of the application's calls, followed by the schedule's summary."""
    schedule, calls = SCHEDULES[name], []

    async def app(*lines):
        for line in lines:
            calls.append(f"{line} -> {await driver.execute(line)}".strip())  # noqa: PERF401

    async def story(lab):
        async def main():
            async with driver.running(lab.bootstrap):
                await schedule.play(lab, app)

        await lab.client("app", main, controllable=False)

    run = run_story({"lab": "v2", "name": name, "duration": "5m", "cluster": schedule.cluster}, story, on=on)
    events = [traced.event for traced in run.trace if getattr(traced.event, "client", "") not in OWN_CLIENTS]
    requests = [one for one in driver.requests if one[0] not in OWN_CLIENTS and one[1] not in _BACKGROUND]
    sections = {"calls": calls, **schedule.summarize(requests, events)}
    return "".join(f"{line}\n" for title, lines in sections.items() for line in (f"# {title}", *lines))
