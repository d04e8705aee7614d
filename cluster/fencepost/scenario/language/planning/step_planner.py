"""Plan steps: parse their triggers, selectors and conditions, and check every name."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.features import DEFAULT_VERSION
from fencepost.base.ids import TopicPartition
from fencepost.lab.faults.actions import FaultAction, check_action, parse_action, split_targets
from fencepost.lab.faults.instances import Strategy
from fencepost.lab.faults.topic_scope import topic_scope
from fencepost.lab.operations.models import ConfigChange, MoveReplica, Quota, Reassign
from fencepost.lab.operations.validation import check_known, check_operation, check_voter_change, topics_after
from fencepost.lab.quantities import DURATION, parse_duration_us
from fencepost.lab.selectors import (
    SelectorError,
    describe,
    did_you_mean,
)
from fencepost.scenario.language.conditions.expressions import Expression, Vocabulary, parse_expression
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.rollout import RestartSettings
from fencepost.scenario.language.keys.steps import Step
from fencepost.scenario.language.planning.plan import (
    Action,
    HealAction,
    OperationAction,
    PlannedStep,
    Repetition,
    ScaleAction,
    StepTime,
)

_MOMENT = re.compile(r"(?P<step>[a-z][a-z0-9-]*)(?P<end>\.end)?(?:\s*\+\s*(?P<plus>\S+))?")


class StepPlanner:
    """Plans the steps of one scenario. `step_ids` and `bound` are the IDs and `$names` that they may use."""

    def __init__(
        self,
        vocabulary: Vocabulary,
        step_ids: Collection[str],
        bound: Collection[str],
        workloads: Mapping[str, Client] | None = None,
        release: str = DEFAULT_VERSION,
    ) -> None:
        self._release = release
        self._workloads = workloads or {}
        self.vocabulary = vocabulary
        self.step_ids = list(step_ids)
        self.bound = bound
        self.allows_any_client_id = False  # the user's own code chooses its client IDs

    def step(self, step: Step) -> PlannedStep:
        """Plan one step. Raises ValueError for an unknown name."""
        verb = step.actions[0] if step.actions else ""
        every = step.every
        if step.after is not None and DURATION.fullmatch(step.after):
            raise ValueError(f"after takes a step: write `at: {step.after}`, or `after: STEP + {step.after}`")
        return PlannedStep(
            id=step.id,
            at_us=step.at,
            after=None if step.after is None else self.moment(step.after),
            every=None if every is None else Repetition(every.period, every.jitter, every.count),
            when=None if step.when is None else self.expression(step.when),
            timeout_us=step.timeout,
            action=self.action(step, verb) if verb else None,
            verb=verb,
            lasts_us=step.for_,
            remember=step.as_,
            is_optional=step.optional,
            note=step.note,
            strategy=self._strategy(step),
            restart_settings=self._restart_settings(step),
            loses_clients=step.lost,
            fires_on_timeout=step.on_timeout == "fire",
        )

    def reads_alone(self, name: str) -> bool:
        """Whether a client is a built-in consumer without a group."""
        client = self._workloads.get(name)
        return client is not None and client.consume is not None and not client.restarts_after_crash

    def _strategy(self, step: Step) -> Strategy | None:
        for name in _rolled_names(step) if step.strategy else ():
            self._check_application(name, "surge" if step.surge else "unavailable")
        return step.strategy

    def _check_grace(self, targets: str) -> None:
        for name in map(str.strip, targets.split(",")):
            for application, declared in self.vocabulary.applications.items():
                if declared.is_program and name in (application, *declared.names):
                    raise ValueError(f"{name} is a program: set grace in clients/{application}, and not in the step")

    def _check_application(self, name: str, key: str) -> None:
        applications = self.vocabulary.applications
        if name in self._workloads and name not in applications:
            is_instance = name.rpartition("-")[0] in applications
            remedy = f"name {name.rpartition('-')[0]}" if is_instance else f"give {name} instances: 1"
            raise ValueError(f"{key} needs a client with instances: {remedy}")
        if name not in applications:
            raise ValueError(f"{key} needs a client with instances, not {name!r}{did_you_mean(name, applications)}")

    def _restart_settings(self, step: Step) -> dict[str, RestartSettings]:
        if step.set_ is None:
            return {}
        settings = {}
        for target in _rolled_names(step):
            for name in self.vocabulary.instances_of(target):
                if name not in self._workloads:
                    raise ValueError(f"set needs the names of built-in clients, and {target} is not one")
                application, _, number = name.rpartition("-")
                is_instance = name in self.vocabulary.instances_of(application)
                settings[name] = step.set_.for_instance(int(number)) if is_instance else step.set_
                settings[name].check_for(target, self._workloads[name], self.vocabulary.topics)
        return settings

    def action(self, step: Step, verb: str) -> Action:
        """Parse and validate a step's action."""
        argument = step.argument(verb)
        if verb == "heal":
            if argument != "all" and argument not in self.step_ids:
                raise ValueError(f"there is no step {argument!r}{self._heal_hint(argument)}")
            return HealAction(argument)
        if step.reconfigure is not None:
            client = step.reconfigure.client
            first = self._workloads.get(self.vocabulary.instances_of(client)[0])
            step.reconfigure.check(self._workloads if first is None else {client: first}, self.vocabulary.topics)
            return step.reconfigure
        if step.to is not None:
            self._check_application(argument, "scale")
            return ScaleAction(argument, step.to)
        if "grace" in step.settings:
            self._check_grace(argument)
        kind = BY_VERB[verb]
        words = self.vocabulary
        if kind.takes == "operation":
            client_ids = [name for name in words.clients if words.instances_of(name) == (name,)]
            users = client_ids if words.is_secured else None
            check_operation(argument, words.nodes, self._topics_for(step, argument), users, self._release)
            check_voter_change(argument, words.dynamic_controllers, "give the cluster voters: [c1, c2, c3]")
            if isinstance(argument, MoveReplica) and argument.broker in words.dedicated_controllers:
                raise ValueError(f"{argument.broker} is a controller, so it has no replicas: name a broker")
            if isinstance(argument, ConfigChange) and argument.via is not None:
                check_known(argument.via, words.dedicated_controllers, "dedicated controller")
            if isinstance(argument, Quota) and argument.client and not (words.any_client or words.programs):
                check_known(argument.client, client_ids, "client")  # a misspelled ID would limit nothing
            self.vocabulary = replace(words, topics=topics_after(argument, words.topics))
            return OperationAction(argument)
        if verb == "expire-certificate" and not words.uses_tls:
            raise ValueError("nodes of this cluster have no certificates: give it security: both")
        if not self.allows_any_client_id:
            for client in step.settings.get("clients", ()):
                check_known(client, words.clients, "client")
            scope = topic_scope(step.settings)
            for topic in (*scope.topics, *(partition.topic for partition in scope.partitions)):
                check_known(topic, words.topics, "topic")
        if "directory" in step.settings:
            words.log_dirs.find(step.settings["directory"])
        settings = dict(step.settings)
        if "clients" in settings:
            settings["clients"] = tuple(name for client in settings["clients"] for name in words.instances_of(client))
        action = parse_action(verb, split_targets(kind, argument), settings)
        try:
            check_action(action, words.nodes, words.clients, words.topics, words.racks)
        except SelectorError:
            if line := self._corrected_line(verb, argument):
                raise SelectorError(f"unknown selector {argument!r}; write `{line}`") from None
            raise
        if verb == "limit":
            self._check_brokers(action)
        for name in action.variables:
            self._check_bound(name)
        return action

    def _heal_hint(self, argument: str) -> str:
        if argument in (*self.vocabulary.nodes, *self.vocabulary.clients) or argument.startswith("$"):
            return f"; write the ID of the step to undo, `heal: all`, or `start: {argument}`"
        return did_you_mean(argument, (*self.step_ids, "all"))

    def _corrected_line(self, verb: str, argument: object) -> str:
        """Return the line for an argument that is no selector, but names a variable, a step, a topic or a partition."""
        if not isinstance(argument, str):
            return ""
        if argument in self.bound:
            return f"{verb}: ${argument}"
        if argument in self.step_ids and verb in ("start", "resume"):
            return f"heal: {argument}"
        if argument in self.vocabulary.topics:
            return f"{verb}: leader({argument}-0)"
        topic, _, index = argument.rpartition("-")
        return f"{verb}: leader({argument})" if topic in self.vocabulary.topics and index.isdecimal() else ""

    def _topics_for(self, step: Step, operation: object) -> Mapping[str, int]:
        """Return the topics that an operation may name. An optional move may name one that a program creates."""
        words = self.vocabulary
        if isinstance(operation, Reassign) and step.optional and words.programs:
            partition = TopicPartition.parse(operation.partition)
            return {partition.topic: partition.partition + 1, **words.topics}
        return words.topics

    def expression(self, text: str, *, at_end: bool = False) -> Expression:
        """Parse a condition and check its names. Raises SelectorError, also for end-of-run values unless `at_end`."""
        expression = parse_expression(text, self.vocabulary)
        if expression.at_end_only and not at_end:
            raise SelectorError(f"{text!r} is known at the end only: use it in a check with finally")
        if expression.covers_scope and not at_end:
            raise SelectorError(f"{text!r} covers all records of a check's scope: use it in a check")
        for name in expression.variables:
            self._check_bound(name)
        return expression

    def moment(self, text: str) -> StepTime:
        """Parse `STEP`, `STEP.end` or `STEP + 2s`. Raises ValueError."""
        match = _MOMENT.fullmatch(text.strip())
        if match is None:
            raise ValueError(f"{text!r} is not a step reference: write STEP, STEP.end or STEP + 2s")
        if match["step"] not in self.step_ids:
            raise ValueError(f"there is no step {match['step']!r}{did_you_mean(match['step'], self.step_ids)}")
        plus_us = 0 if match["plus"] is None else parse_duration_us(match["plus"])
        return StepTime(match["step"], match["end"] is not None, plus_us)

    def _check_brokers(self, action: FaultAction) -> None:
        controllers = self.vocabulary.dedicated_controllers
        for name in map(describe, action.selectors()):
            if controllers and name in (*controllers, "controllers", "active-controller"):
                raise ValueError(f"{name} is not a broker, and only brokers have a capacity: name one, such as b1")

    def _check_bound(self, name: str) -> None:
        if name not in self.bound:
            raise SelectorError(f"${name} is not set by any step's as:{did_you_mean(name, self.bound)}")


def _rolled_names(step: Step) -> list[str]:
    return [name.strip() for name in step.argument("rolling-restart").split(",")]


def bound_names(steps: Sequence[Step]) -> tuple[str, ...]:
    """Return the names that `as:` binds, including one for each side of a network partition."""
    bound: list[str] = []
    for step in steps:
        if step.as_ is None:
            continue
        bound.append(step.as_)
        bound += [f"{step.as_}.{side}" for side in (step.argument("partition") or {})]
    return tuple(bound)
