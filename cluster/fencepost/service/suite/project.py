"""What `fencepost test --from` takes from a project file.

The schedules aim their faults at particular brokers, so they keep their own nodes, timing and replicas. Every key of
the file that they replace is named in a note.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.cluster import ClusterSection
from fencepost.scenario.language.project_file import read_project

_REPLICAS = 3
_APPLIED_KEYS = ("config", "version", "features", "legacy", "topics")
_PLACEMENT_KEYS = ("partitions", "replication-factor", "replicas")
_CONTENT_KEYS = ("records", "record-size")

_MIN_ISR = "min.insync.replicas"
_SCHEDULE_CONFIGS = {_MIN_ISR: "2", "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}
"""With other values, a schedule would reject no write, or kill a broker that is not the service's coordinator."""


def tested_topics(verify: Document) -> set[str]:
    """Return the topics in which a test accounts for every record."""
    return {verify.get("input") or "", *(name for key in ("inputs", "via", "output") for name in verify.get(key, ()))}


@dataclass(frozen=True, slots=True)
class Project:
    """The `cluster` of a project file, as written and as parsed. By default, the test has no such file."""

    file: Path = field(default_factory=Path)
    written: Document = field(default_factory=dict)
    cluster: ClusterSection = field(default_factory=ClusterSection)
    remarks: tuple[str, ...] = ()

    @classmethod
    def read(cls, file: Path) -> Project:
        """Read a project file, and check its schemas and records. Raises LabError (usage)."""
        # Imported here because they are slow to load, and most tests have no project file.
        from fencepost.scenario.language.planning.planner import make_plan  # noqa: PLC0415
        from fencepost.scenario.workloads.topic_files import check_files  # noqa: PLC0415

        remarks: list[str] = []
        try:
            written = read_project(file, notify=remarks.append)
        except ScenarioError as error:
            raise LabError("; ".join(error.problems), "See `fencepost validate`.", USAGE) from None
        plan = make_plan({"lab": "v2", "name": "project", "cluster": written})
        check_files(plan.scenario.cluster.topics, plan.cluster)
        return cls(file, written, plan.scenario.cluster, tuple(remarks))

    @property
    def has_schemas(self) -> bool:
        """Whether any topic has a schema."""
        return any(topic.key_schema or topic.value_schema for topic in self.cluster.topics.values())

    @property
    def partitions(self) -> dict[str, int]:
        """The partition count of each topic."""
        return {name: topic.partitions for name, topic in self.cluster.topics.items()}

    @property
    def broker_configs(self) -> dict[str, str]:
        """The broker configs, without those that the schedules depend on."""
        return {name: value for name, value in self.cluster.config.items() if _schedule_value(name) is None}

    def records_file(self, topic: str) -> Path | None:
        """Return a topic's records file, if it has one."""
        file = self.cluster.topics[topic].files.get("records") if topic in self.cluster.topics else None
        return Path(file).resolve() if file else None

    def add_to(self, cluster: Document, verify: Document) -> None:
        """Complete a schedule's cluster, which has all topics already. The test's own topics start empty."""
        for key in ("features", "legacy"):
            if key in self.written:
                cluster[key] = cluster.get(key, {}) | self.written[key]
        for name, keys in self.written.get("topics", {}).items():
            omitted = (*_PLACEMENT_KEYS, *(_CONTENT_KEYS if name in tested_topics(verify) else ()))
            topic = cluster["topics"][name]
            config = topic.get("config", {}) | keys.get("config", {})
            if _MIN_ISR in keys.get("config", {}):
                config[_MIN_ISR] = _SCHEDULE_CONFIGS[_MIN_ISR]
            topic |= {key: value for key, value in keys.items() if key not in omitted}
            topic |= {"config": config} if config else {}

    def notes(self, verify: Document, templates: Mapping[str, Path]) -> list[str]:
        """Name what the test does not apply. `templates` has the records file that gives each topic its input."""
        notes = list(self.remarks)
        if replaced := ", ".join(self._replaced_keys("kafka" if verify.get("recovery") else "fast")):
            reason = f"the schedules have their own nodes, network and timing, and {_REPLICAS} replicas"
            notes.append(f"Not applied from {self.file.name}, because {reason}: {replaced}")
        used = {name for name, file in templates.items() if file.resolve() == self.records_file(name)}
        emptied = tested_topics(verify) - used
        if unused := [name for name, topic in self.cluster.topics.items() if topic.records and name in emptied]:
            records = f"The records that {self.file.name} gives {', '.join(unused)}"
            notes.append(f"{records} are not written, because the test must know every input and output")
        return notes

    def _replaced_keys(self, profile: str) -> Iterator[str]:
        for key, value in self.written.items():
            is_as_in_schedules = (key, value) in (("brokers", _REPLICAS), ("profile", profile), ("security", "none"))
            if key not in _APPLIED_KEYS and not is_as_in_schedules:
                yield key
        for name, value in self.cluster.config.items():
            if _schedule_value(name) not in (None, value):
                yield f"config/{name}"
        for name, keys in self.written.get("topics", {}).items():
            if "replicas" in keys:
                yield f"topics/{name}/replicas"
            elif "replication-factor" in keys and self.cluster.topics[name].replication_factor != _REPLICAS:
                yield f"topics/{name}/replication-factor"
            if self.cluster.topics[name].config.get(_MIN_ISR) not in (None, _SCHEDULE_CONFIGS[_MIN_ISR]):
                yield f"topics/{name}/config/{_MIN_ISR}"


def _schedule_value(config: str) -> str | None:
    """Return the value of a broker config that the schedules depend on, or None for any other config.

    With fewer replicas than they need, a fault would stall any service.
    """
    return str(_REPLICAS) if config.endswith("replication.factor") else _SCHEDULE_CONFIGS.get(config)
