"""Starts and stops the workloads of one run together."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Mapping
from functools import partial

from fencepost.lab import Target
from fencepost.runtime.sim.phases import seeded_phases
from fencepost.scenario.language.keys.clients import Client, running_members
from fencepost.scenario.language.keys.reconfiguration import ClientSettings
from fencepost.scenario.workloads.base import Workload
from fencepost.scenario.workloads.group_consumers import longest_hold_up_s
from fencepost.scenario.workloads.registry import kind_of


class Workloads:
    """The built-in clients of a run. `controls` holds each one by name, for faults to act on."""

    def __init__(
        self, target: Target, clients: Mapping[str, Client], seed: int, was_deleted: Callable[[str], bool]
    ) -> None:
        self.controls = {name: kind_of(client)(target, name, client, seed) for name, client in clients.items()}
        for workload in self.controls.values():
            workload.was_deleted = was_deleted
            workload.meet(self.controls.values())
        self._initial = dict(clients)
        self._changes: dict[object, tuple[str, ClientSettings]] = {}
        self._with_changed_rate: set[str] = set()

    def vary_phases(self) -> None:
        """Let the seed draw the timers' phases of the clients that are there from the beginning."""
        for name, workload in self.controls.items():
            if workload.client.starts_with_run:
                workload.phases = seeded_phases(workload.seed, name)

    def running_members(self) -> list[Workload]:
        """Return the members that are in their group already when the run begins."""
        names = running_members(self._initial)
        return [workload for name, workload in self.controls.items() if name in names]

    def start(self) -> None:
        """Let every client work that does not wait for a `start` step."""
        for workload in self.controls.values():
            if not workload.client.joins_later:
                workload.begin_run()

    def reconfigure(self, name: str, change: ClientSettings) -> Callable[[], None]:
        """Change the settings of a client. Return a function that undoes this change and keeps all others."""
        workload, key = self.controls[name], object()
        self._changes[key] = name, change
        if change.rate is not None:
            self._with_changed_rate.add(name)
        workload.reconfigure(change.applied_to(workload.client))

        def undo() -> None:
            del self._changes[key]
            client = self._initial[name]
            for changed, other in self._changes.values():
                if changed == name:
                    client = other.applied_to(client)
            workload.reconfigure(client)

        return undo

    def fixed_rate(self, name: str) -> float | None:
        """Return the records per second that a client offers, if that has been one number throughout."""
        client = self._initial[name]
        is_fixed = client.produce is not None and not client.has_max_rate and name not in self._with_changed_rate
        return client.rate if is_fixed else None

    def end_duration(self) -> None:
        """Make every further record a probe."""
        for workload in self.controls.values():
            workload.is_duration_over = True

    def stop_load(self) -> None:
        """Let every client run on, but without new records."""
        for workload in self.controls.values():
            workload.is_load_over = True

    def try_fault(self, fault_us: int) -> float:
        """Have the producers send where they have not since a fault. Return the most seconds until they do."""
        return max((workload.try_fault(fault_us) for workload in self.controls.values()), default=0.0)

    def stop_sending(self, behind: Collection[str], awaits_records: Callable[[str], bool]) -> None:
        """Let every client finish its outstanding work and begin nothing new.

        A consumer stays while it `awaits_records`, or a copier may write more. One that is `behind` only has to show
        that it works, because catching up after the healing proves nothing. A copier always catches up, so that a
        record without a copy is a lost one.
        """
        for name, workload in self.controls.items():
            workload.stop_sending()
            catches_up = name not in behind or workload.client.is_plain_copier
            if workload.client.consume is not None and catches_up:
                workload.awaits_records = partial(self._awaits_records, workload, awaits_records)

    def _awaits_records(self, reader: Workload, awaits_records: Callable[[str], bool]) -> bool:
        copiers = (other for other in self.controls.values() if other.client.to in reader.client.read_topics)
        return any(copier.state == "running" for copier in copiers) or awaits_records(reader.name)

    async def finish(self, timeout_s: float) -> None:
        """Wait for the clients to recover and exit, and kill those that exceed the timeout.

        A recovering client may still write, so a client finishes after those that write its input.
        """
        waiting = list(self.controls.values())
        while waiting:
            written = {control.client.writes for control in waiting}
            ready = [control for control in waiting if written.isdisjoint(control.client.read_topics)]
            ready = ready or waiting  # copiers may form a cycle
            await asyncio.gather(*(control.finish(timeout_s + self._extra_recovery_s(control)) for control in ready))
            waiting = [control for control in waiting if control not in ready]

    def _extra_recovery_s(self, workload: Workload) -> float:
        group = workload.client.group
        members = [member for member in self.controls.values() if group is not None and member.client.group == group]
        return workload.extra_recovery_s + max(map(longest_hold_up_s, members), default=0.0)

    def copied_topics(self) -> list[tuple[str, str]]:
        """Return the input and output topic of each copier that ran."""
        return [
            (topic, control.client.to)
            for control in self.controls.values()
            if control.client.to and control.has_run
            for topic in control.client.read_topics
        ]

    def stalled(self) -> dict[str, str]:
        """After `finish`, return the clients that did not recover, each with its symptom."""
        return {name: workload.problem for name, workload in self.controls.items() if workload.problem}

    async def close(self) -> None:
        """Kill any remaining clients, regardless of how the run ended."""
        for workload in self.controls.values():
            await workload.kill()
