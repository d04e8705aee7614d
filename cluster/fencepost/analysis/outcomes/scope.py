"""The topic, client or group that a check is limited to."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from fencepost.base.plain_text import shown


@dataclass(frozen=True, slots=True)
class CheckScope:
    """An empty field does not limit the check. `client` is a client ID, or the name of a machine or program."""

    topic: str = ""
    client: str = ""
    group: str = ""
    is_since_mark: bool = False
    """Whether a group's work on the records of earlier tests is left out."""
    instances: tuple[str, ...] = ()
    """The built-in clients that `client` stands for."""

    def includes(self, topic: str = "", clients: Collection[str] = (), group: str = "") -> bool:
        """Whether something is in scope. An attribute that is not given does not exclude it."""
        is_other_topic = bool(self.topic and topic) and topic != self.topic
        is_other_client = bool(self.client and clients) and {self.client, *self.instances}.isdisjoint(clients)
        is_other_group = bool(self.group and group) and group != self.group
        return not (is_other_topic or is_other_client or is_other_group)

    @property
    def fields(self) -> dict[str, str]:
        """The fields that are set."""
        fields = {"topic": self.topic, "client": self.client, "group": self.group}
        return {name: value for name, value in fields.items() if value}

    def __str__(self) -> str:
        return " and ".join(f"{name} {shown(value)}" for name, value in self.fields.items())
