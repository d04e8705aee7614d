"""The lines below a picture: what each client has done so far, and the active faults."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.base.fault_catalogue import kind_of
from fencepost.base.trace.cuts import EVERYONE
from fencepost.base.trace.events import base_step
from fencepost.cli.learning.pictures.layout import table
from fencepost.cli.learning.pictures.scene import Scene

_CLIENTS_MAX = 4
_WAIT_SHOWN_US = 100_000
_TROUBLES = {"kill": "killed", "stop": "stopped", "pause": "paused"}


def client_lines(scene: Scene, clients: Sequence[str], point: str) -> list[str]:
    """Return a line for each of the first clients, which include the one that the moment points at."""
    chosen = sorted(clients, key=lambda client: client != point)[:_CLIENTS_MAX]
    lines = table([(client, activity(scene, client)) for client in clients if client in chosen])
    return lines if len(chosen) == len(clients) else [*lines, f"and {len(clients) - len(chosen)} more clients"]


def activity(scene: Scene, client: str, verb: str = "read") -> str:
    """Return a client's counts, its fault, and its current error."""
    parts = [_trouble(scene, client)]
    if is_producer(scene, client):
        parts += _writes(scene, client)
    else:
        parts.append(f"{scene.state.get(f'client/{client}/read') or 0} {verb}")
    if scene.state.get(f"client/{client}/failing"):
        parts.append(scene.state[f"client/{client}/error"]["name"])
    return ", ".join(filter(None, parts))


def is_producer(scene: Scene, client: str) -> bool:
    """Whether a client writes records."""
    return "produce" in scene.workloads.get(client, ()) or bool(scene.state.get(f"client/{client}/sent"))


def _writes(scene: Scene, client: str) -> list[str]:
    sent, acked, unconfirmed, failed, unknown = (
        scene.state.get(f"client/{client}/{key}") or 0 for key in ("sent", "acked", "unconfirmed", "failed", "unknown")
    )
    outcomes = {
        "acknowledged": acked - unconfirmed,
        "counted as delivered": unconfirmed,
        "failed or aborted" if scene.workloads[client].get("transactional-id") else "failed": failed,
        "unknown": unknown,
    }
    parts = [f"{sent} sent", *(f"{records} {outcome}" for outcome, records in outcomes.items() if records)]
    waiting = [record for record in scene.records.waiting.values() if record.client == client]
    if waiting and scene.now_us - waiting[0].sent_us >= _WAIT_SHOWN_US:
        parts.append(f"{len(waiting)} waiting ({scene.age(waiting[0].sent_us)})")
    return parts


def _trouble(scene: Scene, client: str) -> str:
    """Return why a client does not work, such as `killed`, or an empty string."""
    for _, verb, targets, _, _, cuts, _ in scene.state.get("faults") or ():
        if any(client in sources and EVERYONE in others for sources, others, _ in cuts):
            return "disconnected"
        if client in targets and verb in _TROUBLES:
            return _TROUBLES[verb]
    return ""


def fault_lines(scene: Scene) -> list[str]:
    """Name the active faults, except those that show as the state of a process."""
    texts = []
    for step_id, verb, *_, text in scene.state.get("faults") or ():
        if kind_of(verb).spares_processes:
            step = scene.steps.get(base_step(step_id), {})
            texts.append(f"{text} by {step['latency']}" if step.get("latency") else text)
    return [f"fault: {'; '.join(dict.fromkeys(texts))}"] if texts else []
