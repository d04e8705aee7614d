"""The two inputs of a plan: the state that is wanted, and the state that a cluster has."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from fencepost.lab.home import DEFAULT_NAME

if TYPE_CHECKING:
    from fencepost.lab.spec import ClusterSpec
    from fencepost.lab.targets.stored_replica import StoredReplica
    from fencepost.scenario.workloads.topic_files import TopicFiles
    from fencepost.server.metadata import MetadataImage


@dataclass(frozen=True, slots=True)
class AppliedFile:
    """The topics that a file owns, and the others that the cluster had before its project's first file was applied."""

    topics: tuple[str, ...] = ()
    earlier_topics: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Applied:
    """What one `up` must remember for the next. It is stored with the cluster's settings."""

    file_configs: tuple[str, ...] = ()
    """The broker configs that came from a file. They return to their defaults when the file no longer has them."""
    dynamic_configs: tuple[str, ...] = ()
    """The broker configs for which `up` may have left a dynamic value, which would override a later static one."""
    unfilled_topics: tuple[str, ...] = ()
    """The topics whose initial records may be incomplete."""
    record_digests: dict[str, str] = field(default_factory=dict)
    """Identifies the `records` that each topic was created with, so that a later edit can be pointed out."""
    fill_digests: dict[str, str] = field(default_factory=dict)
    """For each unfilled topic, identifies everything that decided the bytes of its records."""
    messages: dict[str, str] = field(default_factory=dict)
    """By subject, the Protobuf message type that a file gives a topic's keys or values. No registry stores that."""
    files: dict[str, AppliedFile] | None = None
    """Each file that was applied, by its real path. None if that is unknown, as in a cluster of 0.13.0."""


@dataclass(frozen=True, slots=True)
class DesiredState:
    """What a cluster should be like. `contents` has the topics that a file states in full."""

    spec: ClusterSpec
    contents: Mapping[str, TopicFiles] = field(default_factory=dict)
    file: str = ""
    """The real path of the file that states it, if any."""
    states_nodes: bool = False
    config_names: Collection[str] = ()
    """The broker configs that must have the values of `spec`. Only a reset changes the others."""
    stated_fields: Mapping[str, Collection[str]] = field(default_factory=dict)
    """For each topic outside `contents`, the counts of `TopicSpec` that apply if the topic exists."""
    keeps_extra_partitions: bool = False
    """Whether a topic outside `contents` may have more partitions than it states."""
    needs_restart: Sequence[str] = ()
    """The caller's own settings that differ from the running cluster's, and that only a start can apply."""
    resets: bool = False
    """Whether to delete all records, topics and groups that are not stated."""
    adopts: bool = False
    """Whether `file` becomes the owner of all the cluster's data, in place of any other."""
    stored_configs: dict[str, str] | None = None
    """The earlier broker configs that decide what is deleted, if they are known. A start has already replaced some."""


@dataclass(frozen=True, slots=True)
class Usage:
    """What clients have left in a cluster. A reset deletes it, except for the faults."""

    offsets: Mapping[str, Sequence[range]] = field(default_factory=dict)
    """By topic, the offsets that each partition holds."""
    groups: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """By group, the client IDs of its members."""
    open_transactions: Sequence[str] = ()
    faults: Sequence[str] = ()
    """Describes each active fault."""


@dataclass(frozen=True, slots=True)
class CurrentState:
    """A cluster as it is now. `spec` is what its nodes start with."""

    spec: ClusterSpec
    applied: Applied
    image: MetadataImage
    data: Path
    broker_states: Mapping[str, str]
    """`member`, `removed` or `waiting`, by name."""
    responsive: tuple[str, ...]
    can_grow: bool = True
    unfilled_logs: Mapping[str, Sequence[StoredReplica | None]] = field(default_factory=dict)
    """The log of each partition of the topics whose fill was interrupted, or None if it has no leader."""
    usage: Usage = field(default_factory=Usage)
    """It is read only for a reset."""
    name: str = DEFAULT_NAME
