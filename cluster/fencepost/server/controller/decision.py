"""The result of a controller handler: records to write and a response.

Handlers are pure functions of the metadata image. Only `apply_batch` changes state, and the response is sent once the
records are committed.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Generic, TypeVar

from msgspec import Struct

from fencepost.base.config.configs import Configs
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.metadata import MetadataImage

Reply = TypeVar("Reply")


class Decision(Struct, Generic[Reply], frozen=True):
    """Records to commit together or not at all, and the reply that becomes true with them."""

    records: tuple[pb.MetadataRecord, ...]
    reply: Reply


def topic_settings(
    image: MetadataImage, configs: Configs, topic: str, overrides: Mapping[str, str] | None = None
) -> Configs:
    """Return the configs that hold for a topic: its own over the cluster's run-time values over the static ones.

    `overrides` replaces the topic's own values, for a topic that is about to change.
    """
    defaults = Configs({**configs.values, **image.broker_configs(None)})
    return defaults.for_topic(image.topic_configs(topic) if overrides is None else overrides)
