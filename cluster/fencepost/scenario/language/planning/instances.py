"""Expands the clients that have `instances`, so that the runner sees ordinary clients."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from fencepost.analysis.scenario_defaults import instance_count, instance_names, peak_instances
from fencepost.lab.faults.instances import Application
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.conditions.chain_arguments import Route
from fencepost.scenario.language.keys.scenario import Client, Scenario
from fencepost.scenario.language.programs.program import PROGRAM_INSTANCES_MAX, Program

_INSTANCE_NAMES_MAX = 2000


class Expansion(NamedTuple):
    """A scenario's clients, with every instance that its steps may need."""

    applications: Mapping[str, Application]
    """The programs, and the workloads that have `instances`."""
    workloads: Mapping[str, Client]
    names: tuple[str, ...]
    """Every client that a fault can affect: workloads, programs, and their instances and dependencies."""

    @property
    def routes(self) -> dict[str, Route]:
        """What each workload reads and writes."""
        stated = {instance: name for name, each in self.applications.items() for instance in each.names}
        return {name: _route(name, stated.get(name, name), client) for name, client in self.workloads.items()}


def _route(name: str, application: str, client: Client) -> Route:
    own_group = name if client.transact is not None else ""
    return Route(application, client.group or client.share_group or own_group, client.read_topics, client.writes or "")


def expand(scenario: Scenario) -> Expansion:
    """Raises ScenarioError if a client may need too many instances."""
    applications = _applications(scenario)
    workloads: dict[str, Client] = {}
    names: list[str] = []
    for name, client in scenario.all_clients.items():
        if isinstance(client, Program):
            names.append(name)
            continue
        own = {name: client}
        if client.instances is not None:
            numbered = enumerate(applications[name].names, start=1)
            own = {each: client.instance(number, applications[name].slot_of(each)) for number, each in numbered}
        workloads |= own
        names += own
    names += [instance for program in scenario.programs for instance in applications[program].names]
    names += dict.fromkeys(proxy for program in scenario.programs.values() for proxy in program.proxy_names)
    return Expansion(applications, workloads, tuple(names))


def _applications(scenario: Scenario) -> dict[str, Application]:
    keys = {"scale", "to", "rolling_restart", "surge", "unavailable", "every"}
    steps = [step.model_dump(by_alias=True, include=keys) for step in scenario.steps if step.scale or step.strategy]
    applications = {}
    for name, client in scenario.all_clients.items():
        if client.instances is None:
            continue
        count, is_program = instance_count(name, client.instances, steps), isinstance(client, Program)
        if count > (limit := PROGRAM_INSTANCES_MAX if is_program else _INSTANCE_NAMES_MAX):
            problem = f"scale and surge may need {count} instances in all, and the limit is {limit}"
            raise ScenarioError([f"clients/{name}: {problem}: use fewer instances or surges"])
        joins_later = not isinstance(client, Program) and client.joins_later
        spans_racks = not isinstance(client, Program) and len(client.racks) > 1
        slots = peak_instances(name, client.instances, steps) if spans_racks else 1
        applications[name] = Application(instance_names(name, count), client.instances, is_program, joins_later, slots)
    return applications
