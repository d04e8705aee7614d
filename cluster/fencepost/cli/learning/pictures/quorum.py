"""Draws the controllers' logs as `fencepost top` does."""

from __future__ import annotations

from fencepost.analysis.wording import listed
from fencepost.cli.learning.pictures.clients import client_lines, fault_lines, is_producer
from fencepost.cli.learning.pictures.scene import Scene
from fencepost.cli.top.lines import plain
from fencepost.cli.top.voter_logs import entry_lines, voter_lines


def quorum_lines(scene: Scene, focus: str, width: int, *, is_brief: bool) -> list[str]:
    """Draw the logs and name their last entries. If `focus` is a partition, add its ISR and how long records wait."""
    state = scene.state
    lines = [plain(line) for line in (*voter_lines(state, width), *entry_lines(state, 2, width))]
    if voters := state.get("voters"):
        lines.append(f"voters: {listed(voters)}; a majority is {len(voters) // 2 + 1}")
    producers = [client for client in scene.clients(scene.partitions(focus)) if is_producer(scene, client)]
    if (isr := state.get(f"partition/{focus}/isr")) is not None:
        lines.append(f"ISR of {focus}: {listed(isr)}")
        waits_ms = {client: state.get(f"metric/Produce latency of {client}") for client in producers}
        lines += [
            f"{client}'s last acknowledged records waited up to {ms:,.1f} ms" for client, ms in waits_ms.items() if ms
        ]
    return lines if is_brief else [*lines, *client_lines(scene, producers, ""), *fault_lines(scene)]
