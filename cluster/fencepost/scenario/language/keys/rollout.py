"""The settings that a rolling restart gives to the built-in clients that it restarts."""

from __future__ import annotations

from collections.abc import Mapping

from pydantic import Field

from fencepost.lab.strict_models import ConfigText
from fencepost.scenario.language.keys.clients import Client, with_numbered_id
from fencepost.scenario.language.keys.cluster import KafkaVersion
from fencepost.scenario.language.keys.reconfiguration import ClientSettings


class RestartSettings(ClientSettings):
    """The keys that restarted clients get. Those that are left out stay as they are."""

    config: dict[str, ConfigText | None] = Field(default_factory=dict, description="null removes a config.")
    version: KafkaVersion | None = None

    def applied_to(self, client: Client) -> Client:
        """Return a client with these settings."""
        client = super().applied_to(client)
        config = {name: value for name, value in (client.config | self.config).items() if value is not None}
        return client.model_copy(update={"config": config, "version": self.version or client.version})

    def check_for(self, name: str, client: Client, topics: Mapping[str, int]) -> None:
        """Raise ValueError unless a client can have these settings."""
        if self.version is not None and client.library != "java":
            raise ValueError("version needs library: java, the default of lab: v2")
        super().check_for(name, client, topics)

    def for_instance(self, number: int) -> RestartSettings:
        """Return the settings of one instance, whose static membership needs an ID of its own."""
        return self.model_copy(update={"config": with_numbered_id(self.config, number)})
