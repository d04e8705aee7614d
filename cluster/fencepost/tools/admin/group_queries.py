"""Reads many groups at once, so that one that fails does not hide the others."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from fencepost.base.addresses import host_and_port
from fencepost.lab.errors import LabError
from fencepost.tools.client.bootstrap_router import GroupQuery
from fencepost.tools.client.protocol_client import ProtocolClient

T = TypeVar("T")


class GroupQueries:
    """Remembers the groups' coordinators from one query to the next."""

    def __init__(self, client: ProtocolClient, error_prefix: str) -> None:
        self._client = client
        self._error_prefix = error_prefix
        self._coordinators: dict[str, Any] = {}

    def read(self, query: GroupQuery, names: Sequence[str], read: Callable[[Any], T]) -> dict[str, T | LabError]:
        """Return what `read` makes of each group's result, or the error of the request or of `read`."""
        outcomes: dict[str, T | LabError] = {}
        for name, result in self._client.query_groups(query, names, self._coordinators, self._error_prefix).items():
            try:
                outcomes[name] = read(or_raise(result))
            except LabError as error:
                outcomes[name] = error
        return outcomes

    def coordinator(self, name: str) -> str:
        """Return the coordinator of a group that has been read, as Kafka's tools print it."""
        node = self._coordinators[name]
        return f"{host_and_port(node.host, node.port)}  ({node.node_id})"


def or_raise(outcome: T | LabError) -> T:
    """Return an outcome, or raise it if it is an error."""
    if isinstance(outcome, LabError):
        raise outcome
    return outcome
