"""The supervisor's commands that create, delete and describe topics. They use gRPC, not the Kafka protocol."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from dataclasses import asdict
from typing import Any

from fencepost.base.config.configs import TOPIC_DEFINITIONS
from fencepost.base.config.ignored import ignored_configs
from fencepost.lab.errors import LabError
from fencepost.lab.spec import TopicSpec, check_topic
from fencepost.lab.supervisor.manual_faults import ManualFaults
from fencepost.lab.targets.local.node_status import Observation
from fencepost.lab.targets.local.rpc import TooFewBrokers
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.lab.topic_names import topic_remedy

_UNFENCE_TIMEOUT_S = 15.0
_POLL_S = 0.1


class TopicCommands:
    """`commands` has a handler for each command name. Requests and results are JSON values."""

    def __init__(self, target: LocalTarget, faults: ManualFaults) -> None:
        self._target = target
        self._faults = faults
        self.commands: dict[str, Callable[[dict[str, Any]], Awaitable[Any]]] = {
            "topic-create": self._topic_create,
            "topic-rm": self._topic_rm,
            "topic-describe": self._topic_describe,
        }

    async def _topic_create(self, request: dict[str, Any]) -> dict[str, Any]:
        topic = TopicSpec(**request["topic"])
        check_topic(topic, len(self._target.spec.brokers), self._target.spec.config_release)
        try:
            async with asyncio.timeout(request.get("timeout_s", 30)):
                await self._create_when_unfenced(topic)
        except TimeoutError:
            if topic.name not in (await self._target.observe()).topics():
                remedy = (
                    "`fencepost ps [--name NAME]` shows whether enough brokers have joined, and a controller is active."
                )
                raise LabError(f"Creating {topic.name} timed out.", remedy) from None
            remedy = (
                "`fencepost topic describe [--name NAME]` and `fencepost faults [--name NAME]` show what is missing."
            )
            raise LabError(f"{topic.name} is created, but not all its replicas are in sync.", remedy) from None
        warnings = ignored_configs(TOPIC_DEFINITIONS, topic.configs, self._faults.newest_release)
        return asdict(topic) | ({"warnings": warnings} if warnings else {})

    async def _create_when_unfenced(self, topic: TopicSpec) -> None:
        """Healthy brokers are fenced for a moment after a heal, and when a busy machine delays their heartbeats."""
        deadline_s = time.monotonic() + _UNFENCE_TIMEOUT_S
        while True:
            try:
                return await self._target.create_topics([topic])
            except TooFewBrokers:
                running = sum(self._target.is_running(broker.name) for broker in self._target.spec.brokers)
                if self._faults.active or running < topic.replication_factor or time.monotonic() > deadline_s:
                    raise
            await asyncio.sleep(_POLL_S)

    async def _topic_rm(self, request: dict[str, Any]) -> dict[str, Any]:
        name = request["topic"]
        try:
            await self._target.delete_topics([name])
        except LabError as error:
            topics = (await self._target.observe()).topics()
            if topics and name not in topics:
                remedy = topic_remedy(name, topics, "fencepost topic ls [--name NAME]")
                raise LabError(error.cause, remedy, error.exit_code) from None
            raise
        return {"topic": request["topic"]}

    async def _topic_describe(self, _request: dict[str, Any]) -> list[dict[str, Any]]:
        observation = await self._target.observe()
        if not observation.replies:
            raise LabError(
                "No node responds.", "`fencepost ps [--name NAME]` and `fencepost faults [--name NAME]` show why."
            )
        return _partition_rows(observation)


def _partition_rows(observation: Observation) -> list[dict[str, Any]]:
    """Return every partition with its replicas' log end offsets and high watermarks, as reported by each node."""
    local = {
        (name, state.topic, state.partition): state
        for name, reply in observation.replies.items()
        for state in reply.partitions
    }
    rows = []
    for state in observation.known():
        replicas = []
        for name in observation.names(state.replicas):
            own = local.get((name, state.topic, state.partition))
            replicas.append(
                {
                    "node": name,
                    "role": None if own is None else own.role,
                    "leader_epoch": None if own is None else own.leader_epoch,
                    "log_start_offset": None if own is None else own.log_start_offset,
                    "log_end_offset": None if own is None else own.log_end_offset,
                    "high_watermark": None if own is None else own.high_watermark,
                }
            )
        leader = observation.names([state.leader])[0] if state.leader >= 0 else None
        on_leader = local.get((leader or "", state.topic, state.partition))
        rows.append(
            {
                "topic": state.topic,
                "partition": state.partition,
                "leader": leader,
                "leader_epoch": state.leader_epoch,
                "partition_epoch": state.partition_epoch,
                "isr": observation.names(state.isr),
                "elr": observation.names(state.elr),
                "min_isr": on_leader.min_isr if on_leader and on_leader.min_isr else None,
                "replicas": replicas,
            }
        )
    return sorted(rows, key=lambda row: (row["topic"], row["partition"]))
