"""Requests that describe, create, configure, empty and delete a topic."""

from __future__ import annotations

import shlex
from typing import Any

from pydantic import Field

from fencepost.analysis.wording import listed
from fencepost.base.ids import is_internal_topic
from fencepost.lab.errors import LabError
from fencepost.lab.supervisor.samples import list_samples
from fencepost.server.controller.topics import collision_key
from fencepost.tools.admin.configs import ConfigCalls, Entity
from fencepost.tools.admin.topics import create_topic
from fencepost.tools.errors import failure, usage
from fencepost.ui.console.connection import ClusterConnection
from fencepost.ui.console.fields import DecodedField
from fencepost.ui.console.outcomes import LogStarts, TopicExists, TopicGone, expecting
from fencepost.ui.console.requests import ConsoleAction, ConsoleRequest, TopicName
from fencepost.ui.console.templates import templates_of

_PARTITIONS_MAX = 10_000


class TopicSchemas(ConsoleRequest):
    """The newest schemas of a topic's keys and values, by Confluent's default names for their subjects."""

    topic: TopicName
    registry: str = ""

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        decoder = cluster.decoder(self.registry)
        response: dict[str, Any] = {"registry": decoder.url, "running": cluster.registries()}
        try:
            for part in ("key", "value"):
                if newest := decoder.newest_version(subject := f"{self.topic}-{part}"):
                    version, schema = newest
                    response[part] = {
                        "subject": subject,
                        "version": version,
                        "schema_id": schema.schema_id,
                        "format": schema.format,
                        "text": DecodedField(schema.text).formatted(2),
                        "messages": schema.messages(),
                        "message": decoder.message_for(subject, schema),
                        "templates": templates_of(schema),
                    }
        except LabError as error:
            response["problem"] = error.cause
        return response


class TopicConfigs(ConsoleRequest):
    """All configs of a topic. `is_set` marks those that are not inherited."""

    topic: TopicName

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        entity = Entity("topics", self.topic)
        entries = sorted(ConfigCalls(cluster, "Cannot read the configs").settings(entity), key=lambda entry: entry.name)
        return {
            "configs": [
                {"name": entry.name, "value": entry.value or "", "is_set": entry.source == entity.dynamic_source}
                for entry in entries
            ]
        }


class CreateTopic(ConsoleAction):
    """Creates a topic."""

    topic: TopicName
    partitions: int = Field(ge=1, le=_PARTITIONS_MAX)
    replicas: int = Field(ge=1, lt=2**15)
    configs: dict[str, str] = Field(default_factory=dict)

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        if self.topic in cluster.layout:
            raise usage(f"The topic {self.topic} exists.", "Choose another name.")
        if similar := [name for name in cluster.layout if collision_key(name) == collision_key(self.topic)]:
            cause = f"{self.topic} collides with the topic {similar[0]}, because Kafka treats '.' and '_' alike."
            raise usage(cause, "Choose another name.")
        if self.replicas > len(cluster.names):
            raise usage("Each replica needs a broker of its own.", f"Choose at most {len(cluster.names)}.")
        if self.execute:
            with expecting(TopicExists(topic=self.topic), f"{self.topic} was created"):
                create_topic(
                    cluster, self.topic, self.partitions, self.replicas, None, configs=self.configs, if_not_exists=False
                )
        size = "--partitions", self.partitions, "--replication-factor", self.replicas
        configs = [word for name, value in self.configs.items() for word in ("--config", f"{name}={value}")]
        return {"command": cluster.command("topics", "--create", "--topic", self.topic, *size, *configs)}


class ConfigureTopic(ConsoleAction):
    """Sets configs, resets those whose value is null, and adds partitions."""

    topic: TopicName
    configs: dict[str, str | None] = Field(default_factory=dict)
    partitions: int | None = Field(None, ge=1, le=_PARTITIONS_MAX)

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        existing, commands, notes = len(cluster.partitions(self.topic)), [], []
        partitions = self.partitions or existing
        if partitions < existing:
            raise usage("Kafka cannot remove partitions.", f"Choose at least {existing}.")
        if self.configs:
            added = {name: value for name, value in self.configs.items() if value is not None}
            deleted = [name for name in self.configs if name not in added]
            pairs = [f"{name}=[{value}]" if "," in value else f"{name}={value}" for name, value in added.items()]
            options = ["--add-config", ",".join(pairs)] if added else []
            options += ["--delete-config", ",".join(deleted)] if deleted else []
            commands.append(cluster.command("configs", "--alter", "--topic", self.topic, *options))
            if self.configs.keys() & {"retention.ms", "retention.bytes", "cleanup.policy"}:
                notes.append("This also applies to existing records, and may delete some.")
            if self.execute:
                calls = ConfigCalls(cluster, "The configs were rejected")
                change = TopicExists(topic=self.topic, configs=self.configs)
                remark = "No partitions were added." if partitions > existing else ""
                with expecting(change, f"the configs of {self.topic} were changed", remark):
                    calls.alter(Entity("topics", self.topic), added, deleted)
        if partitions > existing:
            commands.append(cluster.command("topics", "--alter", *_only(self.topic), "--partitions", partitions))
            notes.append("Partitions cannot be removed again, and keys will map to other partitions than before.")
            if self.execute:
                change = TopicExists(topic=self.topic, partitions=partitions)
                with expecting(change, f"{self.topic} was extended to {partitions} partitions"):
                    cluster.perform("add-partitions", topic=self.topic, total=partitions)
        return {"command": "\n".join(commands), "note": " ".join(notes)}


class EmptyTopic(ConsoleAction):
    """Deletes all records."""

    topic: TopicName

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        _reject_internal(self.topic)
        # Every partition must be available before the first one is emptied.
        logs = {key: cluster.reader(key).bounds() for key in cluster.partitions(self.topic)}
        configs = {entry.name: entry.value for entry in ConfigCalls(cluster).settings(Entity("topics", self.topic))}
        if configs["cleanup.policy"] == "compact":
            cause = "Kafka does not delete records from a topic that is only compacted."
            raise usage(cause, "Set cleanup.policy to compact,delete first.")
        filled = [key for key, log in logs.items() if log]
        if self.execute:
            for done, key in enumerate(filled):
                change = LogStarts(topic=key.topic, partition=key.partition, offset=logs[key].stop)
                remaining = [str(other) for other in filled[done + 1 :]]
                remark = f"Not emptied: {listed(remaining)}." if remaining else ""
                try:
                    with expecting(change, f"{key} was emptied", remark):
                        cluster.perform("delete-records", partition=str(key))
                except LabError as error:
                    cause = f"{done} of {len(filled)} partitions were emptied. {error.cause}"
                    raise failure(cause, error.remedy) from error
        commands = [
            ["fencepost", "break", "delete-records", f"partition={key}", "--name", cluster.name] for key in filled
        ]
        return {"command": "\n".join(map(shlex.join, commands)), "note": "" if filled else "It is empty already."}


class DeleteTopic(ConsoleAction):
    """Deletes a topic."""

    topic: TopicName

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        _reject_internal(self.topic)
        cluster.partitions(self.topic)
        has_samples = any(sample["topic"] == self.topic for sample in list_samples(cluster.name))
        cause, remedy = "The sample clients would create it again, without its configs.", "Stop them first."
        if self.execute:
            if has_samples:
                raise usage(cause, remedy)
            with expecting(TopicGone(topic_id=cluster.topic_ids[self.topic]), f"{self.topic} was deleted"):
                cluster.perform("delete-topic", topic=self.topic)
        return {
            "command": cluster.command("topics", "--delete", *_only(self.topic)),
            "obstacle": f"{cause} {remedy}" if has_samples else "",
        }


def _only(topic: str) -> tuple[str, str]:
    """`topics --topic` takes a regular expression, in which a dot would match other topics too."""
    return "--topic", topic.replace(".", r"\.")


def _reject_internal(topic: str) -> None:
    if is_internal_topic(topic):
        raise usage(f"The cluster keeps its own state in {topic}.", "Select another topic.")
