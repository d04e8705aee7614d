"""Reads many groups at once, so that one that fails does not hide the others."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from fencepost.base.addresses import host_and_port
from fencepost.lab.errors import LabError
from fencepost.protocol.wire import ApiKey
from fencepost.tools.client.bootstrap_router import GroupQuery
from fencepost.tools.client.protocol_client import ProtocolClient, check_result

T = TypeVar("T")


class GroupQueries:
    """Remembers the groups' coordinators from one query to the next."""

    def __init__(self, client: ProtocolClient, error_prefix: str) -> None:
        self._client = client
        self._error_prefix = error_prefix
        self._coordinators: dict[str, Any] = {}

    def listed(self, types: Sequence[str], errors: list[LabError] | None) -> list[Any]:
        """Return the groups that all brokers list. A broker's error is added to `errors`, or raised without that."""
        groups: list[Any] = []
        for response in self._client.send_to_all(ApiKey.LIST_GROUPS, {"states_filter": (), "types_filter": types}):
            try:
                check_result(response, self._error_prefix)
            except LabError as error:
                if errors is None:
                    raise
                errors.append(error)
            groups += response.groups
        return groups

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
