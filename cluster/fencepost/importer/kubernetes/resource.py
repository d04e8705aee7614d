"""A Kubernetes resource. Its API group and kind identify it together, because several operators have a `KafkaTopic`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from fencepost.importer.yaml_values import config_text, mapping, sequence


@dataclass(frozen=True, eq=False)
class Resource:
    """A document with a `kind`, whose structure has not been validated."""

    body: Mapping[str, Any]

    @property
    def kind(self) -> str:
        """Such as `KafkaTopic`."""
        return config_text(self.body.get("kind"))

    @property
    def group(self) -> str | None:
        """The API group, which is empty for Kubernetes' core resources. None if the resource has no `apiVersion`."""
        version = config_text(self.body.get("apiVersion"))
        return version.rpartition("/")[0] if version else None

    @property
    def name(self) -> str:
        """The name in its metadata."""
        return self.metadata("name")

    @property
    def title(self) -> str:
        """Its kind and name, for messages."""
        return f"{self.kind} {self.name}".strip()

    @property
    def spec(self) -> dict[str, Any]:
        """Its desired state."""
        return mapping(self.body, "spec")

    @property
    def is_unreconciled(self) -> bool:
        """Whether its status shows that the operator has not applied its `spec`."""
        status = mapping(self.body, "status")
        conditions = {
            (config_text(condition.get("type")), config_text(condition.get("status")).lower())
            for condition in map(mapping, sequence(status.get("conditions")))
        }
        is_not_ready = bool(conditions & {("Ready", "false"), ("Ready", "unknown"), ("NotReady", "true")})
        is_changing = bool(status.get("replicasChange")) or status.get("phase", "RUNNING") != "RUNNING"
        is_not_created = self.kind == "KafkaTopic" and status.get("state", "CREATED") != "CREATED"
        return is_not_ready or is_changing or is_not_created

    def metadata(self, *path: str) -> str:
        """Return a value of its metadata, such as a label or an annotation, or an empty string."""
        return config_text(mapping(self.body, "metadata", *path[:-1]).get(path[-1]))
