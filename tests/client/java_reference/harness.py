"""Runs a fault schedule with a driver, and reduces what happened to a transcript that does not depend on timing."""

from dataclasses import dataclass
from itertools import groupby
from pathlib import Path

from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.trace.clients import ProduceCompleted, RequestFailed
from fencepost.base.trace.events import RecordConsumed
from fencepost.scenario import run_story

RECORDED = Path(__file__).with_name("recorded")
SCHEDULES = {}

# How often a client sends these depends on timing. The model does not send telemetry.
_BACKGROUND = {"API_VERSIONS", "METADATA", "FIND_COORDINATOR", "GET_TELEMETRY_SUBSCRIPTIONS", "PUSH_TELEMETRY"}
_WHILE_STARTING = {
    "COORDINATOR_NOT_AVAILABLE",
    "COORDINATOR_LOAD_IN_PROGRESS",
    "NOT_COORDINATOR",
    "CONCURRENT_TRANSACTIONS",
}
_CONFIG = {
    "offsets.topic.num.partitions": 1,
    "offsets.topic.replication.factor": 1,
    "transaction.state.log.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 200,
    "group.initial.rebalance.delay.ms": 0,
}


@dataclass(frozen=True)
class Schedule:
    name: str
    play: object
    cluster: dict

    @property
    def recorded(self):
        return RECORDED / f"{self.name}.txt"


def schedule(suffix="", **cluster):
    """Register `async def play(lab, app)`. `await app(*commands)` executes commands and returns the last result."""

    def register(play):
        name = play.__name__.replace("_", "-") + suffix
        SCHEDULES[name] = Schedule(name, play, cluster)
        return play

    return register


def transcript(one, driver, on):
    """Run a schedule, and return what the application, the brokers and a final reader saw."""
    calls = []

    async def app(*lines):
        for line in lines:
            result = await driver.execute(line)
            calls.append(f"{line} -> {result}".strip())
        return result

    async def story(lab):
        async def main():
            async with driver.running(lab.bootstrap):
                await one.play(lab, app)

        await lab.client("app", main, controllable=False)

    cluster = {"brokers": 1, "controllers": 1, "topics": {"orders": {}}, **one.cluster}
    cluster["config"] = _CONFIG | cluster.get("config", {})
    run = run_story({"lab": "v2", "name": one.name, "duration": "5m", "cluster": cluster}, story, on=on)
    events = [traced.event for traced in run.trace if getattr(traced.event, "client", "") not in OWN_CLIENTS]
    clients = sorted({client for client, _, _ in driver.requests} - OWN_CLIENTS)
    sections = {
        "calls": calls,
        "requests": [
            f"{client} {api} v{version}"
            for client in clients
            for sender, api, version in driver.requests
            if sender == client and api not in _BACKGROUND
        ],
        "batches": [_batch(event) for event in events if isinstance(event, ProduceCompleted)],
        "other errors": [
            f"{event.client} {event.api} {event.error}"
            for event in events
            if isinstance(event, RequestFailed) and event.api != "Produce"
            if event.injected or event.error not in _WHILE_STARTING
        ],
        "committed records": sorted(
            f"{event.partition}@{event.offset} {event.value.rstrip('.')}"
            for event in events
            if isinstance(event, RecordConsumed) and event.final
        ),
    }
    sections["batches"].sort(key=lambda line: line.split()[:2])  # the order between partitions is not defined
    text = ""
    for title, lines in sections.items():
        kept = lines if title == "calls" else [line for line, _ in groupby(lines)]  # the number of retries varies
        text += "".join(f"{line}\n" for line in (f"# {title}", *kept))
    return text


def _batch(event):
    identity = f" epoch {event.producer_epoch} sequence {event.base_sequence}" if event.producer_id >= 0 else ""
    outcome = f"offset {event.base_offset}" if event.error == "NONE" else event.error
    notes = " duplicate" * event.duplicate + " no-response" * (not event.responded)
    batch = f"{event.topic}-{event.partition} acks {event.acks}{identity} count {event.count}"
    return f"{event.client} {batch}: {outcome}{notes}"
