"""The `reconfigure` step, which changes a built-in producer while it runs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Literal, Self

from pydantic import Field, model_validator

from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.language.client_configs import check_client
from fencepost.scenario.language.client_schema import Acks, Client
from fencepost.scenario.language.field_types import PerSecond, Strict


class Reconfiguration(Strict):
    """New settings for a producer. Those that are left out stay as they are."""

    client: str
    acks: Acks | None = None
    rate: PerSecond | None = None
    partition: Annotated[int, Field(ge=0)] | Literal["all"] | None = None

    @model_validator(mode="after")
    def _changes_something(self) -> Self:
        if self.acks is None and self.rate is None and self.partition is None:
            raise ValueError("reconfigure needs acks, rate or partition")
        return self

    def applied_to(self, client: Client) -> Client:
        """Return a client with these settings."""
        changes = {name: value for name, value in self if name != "client" and value is not None}
        return client.model_copy(update=changes | ({"partition": None} if self.partition == "all" else {}))

    def check(self, clients: Mapping[str, Client], topics: Mapping[str, int]) -> None:
        """Raise ValueError unless the client is a producer that can have these settings."""
        client = clients.get(self.client)
        if client is None:
            raise ValueError(f"there is no built-in client {self.client!r}{did_you_mean(self.client, clients)}")
        if client.produce is None or client.is_transactional:
            raise ValueError(f"reconfigure is for producers without transactions, and {self.client} is not one")
        if self.acks is not None and client.library != "java":
            raise ValueError("changing acks needs library: java, the default of lab: v2")
        if self.partition not in (None, "all") and client.partitioner == "sticky":
            raise ValueError(f"{self.client} has partitioner: sticky, which chooses the partition")
        check_client(self.applied_to(client), topics)
