"""Replaces the placeholders in the steps of a schedule.

`fencepost test` places each leader where a schedule needs it. A simulated test has its own cluster, so the steps follow
the partitions and the coordinators that the application uses.
"""

from __future__ import annotations

import re

from fencepost.lab.selectors import COORDINATOR_TOPICS
from fencepost.scenario import Document
from fencepost.scenario.language.planning.plan import PlannedStep
from fencepost.service.suite.schedules import SERVICE, FaultSchedule
from fencepost.testing.schedules.application import Application
from fencepost.testing.schedules.steps import FIRST_INSTANCE

_REPLICATION = "leader(output-0) -> followers(output-0)"
_TRIGGER_KEYS = ("id", "at", "after", "when", "timeout", "optional")
_PLACEHOLDER = re.compile(rf"\b(?:(?:input|output)-0|{SERVICE}(?:-1)?)\b|leader\(__\w+-0\)")


class Binding:
    """What the placeholders of a schedule stand for in one run."""

    def __init__(self, application: Application, schedule: FaultSchedule) -> None:
        self._application, self._output = application, schedule.only_output
        self._written_steps: dict[str, Document] = {step["id"]: step for step in schedule.document["steps"]}
        self._partitions: dict[str, str] = {}

    def fault(self, step: PlannedStep) -> Document:
        """Return a step's fault as scenario keys, without its trigger, and with this run's machines and topics."""
        fault = {key: value for key, value in self._written_steps[step.id].items() if key not in _TRIGGER_KEYS}
        fault[step.verb] = self.text(fault[step.verb])
        if "clients" in fault:
            fault["clients"] = [machine.name for machine in self._application.machines]
        if "topics" in fault:
            fault["topics"] = list(map(self._topic, fault["topics"]))
        if "error" in fault:
            fault["error"] = self._possible_error(fault["error"], fault.get("apis", []))
        return fault

    def text(self, text: str) -> str:
        """Return a selector, or a condition about the cluster."""
        if text == _REPLICATION:  # the test's keys decide which leader gets the next write
            return "brokers -> brokers"
        return _PLACEHOLDER.sub(lambda found: self._name(found[0]), text)

    def _name(self, placeholder: str) -> str:
        """Return the selector that a placeholder stands for.

        service                       all machines of the application
        service-1                     one of them that has joined a group
        leader(__consumer_offsets-0)  the coordinator of its group, and likewise for transactions
        input-0, output-0             a partition of its input or output topic
        """
        application = self._application
        if placeholder == SERVICE:
            return ", ".join(machine.name for machine in application.machines)
        if placeholder == FIRST_INSTANCE:
            return application.member
        for kind, topic in COORDINATOR_TOPICS.items():
            if topic in placeholder:
                return f"coordinator({application.coordinator_key(kind)})"
        return self._partition(placeholder.removesuffix("-0"))

    def _topic(self, role: str) -> str:
        """Return the `input` or the `output`. An application that lacks it gets the other."""
        inputs, outputs = self._application.inputs, [self._output] if self._output else self._application.outputs
        return [*inputs, *outputs][0] if role == "input" else [*outputs, *inputs][0]

    def _partition(self, role: str) -> str:
        """Return the partition that had the topic's latest write when a step first named it."""
        topic = self._topic(role)
        write = self._application.last_writes.get(topic)
        return self._partitions.setdefault(role, f"{topic}-{write.partition if write else 0}")

    def _possible_error(self, error: str, apis: list[str]) -> str:
        """Replace an error that Kafka cannot return to these clients with one that has the same effect."""
        if error == "NOT_ENOUGH_REPLICAS":  # it needs acks=all, which is not aiokafka's default
            return "NOT_LEADER_OR_FOLLOWER"
        if "TxnOffsetCommit" in apis and self._application.coordinator_key("txn"):
            in_version_0 = {
                "COORDINATOR_LOAD_IN_PROGRESS": "COORDINATOR_NOT_AVAILABLE",
                "ILLEGAL_GENERATION": "GROUP_AUTHORIZATION_FAILED",
            }
            return in_version_0.get(error, error)
        return error
