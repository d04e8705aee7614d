"""The `reconfigure` step, which changes a built-in producer, copier or group member while it runs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Literal, Self

from pydantic import Field, model_validator

from fencepost.lab.selectors import did_you_mean
from fencepost.lab.strict_models import Strict
from fencepost.scenario.language.keys.client_configs import check_client
from fencepost.scenario.language.keys.clients import Acks, Client, Keys
from fencepost.scenario.language.keys.field_types import DurationUs, PerSecond


class ClientSettings(Strict):
    """The settings that a client can change without a restart."""

    acks: Acks | None = None
    rate: PerSecond | None = None
    partition: Annotated[int, Field(ge=0)] | Literal["all"] | None = None
    keys: Literal["none"] | Keys | None = None
    work: DurationUs | None = None
    commit: Literal["auto", "before", "after"] | None = None

    @property
    def _is_for_producer(self) -> bool:
        return any(value is not None for value in (self.acks, self.rate, self.partition, self.keys))

    @property
    def _is_for_consumer(self) -> bool:
        return self.work is not None or self.commit is not None

    def applied_to(self, client: Client) -> Client:
        """Return a client with these settings."""
        changes: dict[str, Any] = {
            name: value for name, value in self if name in ClientSettings.model_fields and value is not None
        }
        if self.partition == "all":
            changes["partition"] = None
        if self.keys == "none":
            changes["keys"] = None
        if self.commit is not None:
            is_automatic = self.commit == "auto"
            changes["commit"] = "after" if is_automatic else self.commit
            changes["config"] = {**client.config, client.stated_name("enable.auto.commit"): str(is_automatic).lower()}
        return client.model_copy(update=changes)

    def check_for(self, name: str, client: Client, topics: Mapping[str, int]) -> None:
        """Raise ValueError unless a client can have these settings."""
        if self._is_for_producer and (client.produce is None or client.is_transactional):
            raise ValueError(f"this change is for producers without transactions, and {name} is not one")
        is_group_consumer = client.consume is not None and client.group is not None
        if self.work is not None and not is_group_consumer and client.transact is None:
            raise ValueError(f"work is for copiers and for consumers in a group, and {name} is neither")
        if self.commit is not None and not is_group_consumer:
            raise ValueError(f"commit is for consumers in a group, and {name} is not one")
        if (self.acks is not None or self.commit is not None) and client.library != "java":
            raise ValueError("changing acks or commit needs library: java, the default of lab: v2")
        if client.partitioner == "sticky" and (self.partition not in (None, "all") or self.keys not in (None, "none")):
            raise ValueError(f"{name} has partitioner: sticky, which chooses the partition")
        if self.keys == "none" and (client.tombstones or None in client.values):
            raise ValueError(f"{name} sends tombstones, which need keys")
        check_client(self.applied_to(client), topics)


class Reconfiguration(ClientSettings):
    """New settings for a client. Those that are left out stay as they are."""

    client: str

    @model_validator(mode="after")
    def _changes_something(self) -> Self:
        if not (self._is_for_producer or self._is_for_consumer):
            raise ValueError("reconfigure needs acks, rate, partition or keys, or else work or commit")
        return self

    @property
    def temporary_values(self) -> str:
        """What a change with `for` sets, such as `rate=20/s`."""
        return f"rate={self.rate:g}/s" if self.work is None else f"work={self.work / 1000:g}ms"

    def check_temporary(self) -> None:
        """Raise ValueError unless the change can be limited with `for`."""
        if any(value is not None for value in (self.acks, self.partition, self.keys, self.commit)):
            raise ValueError("for: applies to a change of rate or work; change other settings back in a second step")

    def check(self, clients: Mapping[str, Client], topics: Mapping[str, int]) -> None:
        """Raise ValueError unless the client can have these settings."""
        client = clients.get(self.client)
        if client is None:
            raise ValueError(f"there is no built-in client {self.client!r}{did_you_mean(self.client, clients)}")
        self.check_for(self.client, client, topics)
