"""The web server's connection to a running cluster, as its administrator."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Self

from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import OPERATOR
from fencepost.client.connection import NEWEST
from fencepost.lab.client.attempts import UNKNOWN_OUTCOMES
from fencepost.lab.client.kafka_client import NoResponse
from fencepost.lab.client.router import Route, errors_in, is_change
from fencepost.lab.errors import UnknownOutcome
from fencepost.lab.faults.parsing import fault_request
from fencepost.lab.supervisor.client import send_command
from fencepost.protocol.wire import ApiKey, Fields
from fencepost.tools.client.protocol_client import BrokerNode, ProtocolClient, RoutingFailed
from fencepost.tools.errors import failure, usage
from fencepost.tools.records.partition_reader import PartitionReader
from fencepost.tools.schemas.running_registries import running_registries
from fencepost.ui.console.fields import FieldDecoder, require_local_registry

CHECK_CLUSTER = "The Nodes tab shows what is down."
_TIMEOUT_MS = 10_000


class ClusterConnection(ProtocolClient):
    """Serves one HTTP request, and does not wait for brokers that are known to be down. All calls raise LabError.

    It has the operator's client ID, so that an open page neither suffers nor uses up a fault meant for applications.
    """

    def __init__(self, name: str) -> None:
        access = send_command(name, "admin-access", needs_login=True)
        brokers = [node for node in access["nodes"] if "broker" in node["roles"]]
        # A broker that is cut off from the controllers still responds, with leaders that may have been replaced.
        brokers.sort(key=lambda node: access["metadata_offsets"].get(node["name"], -1), reverse=True)
        running = [node["kafka"] for node in brokers if node["state"] == "running" and node["kafka"]]
        if not running:
            raise failure("No broker is reachable.", CHECK_CLUSTER)
        self.name = name
        self.names: dict[int, str] = {node["id"]: node["name"] for node in brokers}
        self.down: dict[int, str] = {node["id"]: node["state"] for node in brokers if node["state"] != "running"}
        """Why each unavailable broker is so, by its ID."""
        self.properties: dict[str, str] = {**access["properties"], "bootstrap.servers": ",".join(running)}
        self.layout: dict[str, dict[int, Any]] = {}
        """The metadata of each partition when the connection opened, by topic and number."""
        self.topic_ids: dict[str, str] = {}
        self._registered: list[BrokerNode] = []
        self._access = access
        self.routes = {address: (host, port) for address, (host, port) in access.get("routes", {}).items()}
        super().__init__(",".join(running), _TIMEOUT_MS, {**self.properties, "client.id": OPERATOR}, routes=self.routes)

    def __enter__(self) -> Self:
        try:
            metadata = self.send(ApiKey.METADATA, {"topics": None})
        except BaseException:
            self.__exit__()
            raise
        self._registered = [
            BrokerNode(broker.node_id, broker.host, broker.port, broker.rack) for broker in metadata.brokers
        ]
        for topic in metadata.topics:
            self.topic_ids[topic.name] = str(getattr(topic, "topic_id", None) or topic.name)  # IDs came with Kafka 2.8
            self.layout[topic.name] = dict(
                sorted((partition.partition_index, partition) for partition in topic.partitions)
            )
        return self

    def partitions(self, topic: str, only: int | None = None) -> list[TopicPartition]:
        """Return a topic's partitions, or one of them."""
        if topic not in self.layout:
            raise usage(f"There is no topic {topic}.", "Select another one.")
        if only is not None and only not in self.layout[topic]:
            raise usage(f"{topic} has no partition {only}.", f"Choose one from 0 to {len(self.layout[topic]) - 1}.")
        return [TopicPartition(topic, number) for number in self.layout[topic] if only in (None, number)]

    def nodes(self) -> list[BrokerNode]:
        """Return the brokers that are registered and not known to be down."""
        return [node for node in self._registered if node.node_id not in self.down]

    def reader(self, key: TopicPartition, replica: int | None = None) -> PartitionReader:
        """Return a reader of a partition's leader, or of another replica."""
        self.partitions(*key)
        wanted = self._leader(key) if replica is None else replica
        for node in self.nodes():
            if node.node_id == wanted:
                return PartitionReader(self, node, key)
        reason = f"{self.names[wanted]} is {self.down.get(wanted, 'fenced')}" if wanted >= 0 else "it has no leader"
        raise failure(f"Cannot read {key}: {reason}.", CHECK_CLUSTER)

    def registries(self) -> list[str]:
        """Return the URLs that a user can choose from: the cluster's own registry, and those without a cluster."""
        return [*filter(None, [self._access.get("schema_registry")]), *running_registries()]

    def decoder(self, chosen_registry: str) -> FieldDecoder:
        """Return a decoder with the registry that the user chose, or else with the cluster's own, if it has one."""
        if chosen_registry and chosen_registry not in self.registries():
            require_local_registry(chosen_registry)
        stated = self._access.get("stated_messages", {})
        return FieldDecoder(chosen_registry.rstrip("/") or self._access.get("schema_registry", ""), stated)

    def send_to(self, node: BrokerNode, api_key: int, fields: Fields, *, max_version: int = NEWEST) -> Any:
        """Send a request once. A broker that does not respond counts as down from then on."""
        try:
            return super().send_to(node, api_key, fields, max_version=max_version)
        except NoResponse:
            self.down[node.node_id] = "not responding"
            raise

    def send_to_all(self, api_key: int, fields: Fields) -> list[Any]:
        """Return the responses of the available brokers."""
        return self._send_each(api_key, dict.fromkeys(self.nodes(), fields))

    def send_to_leaders(
        self,
        partitions: Collection[TopicPartition],
        api_key: int,
        request_for: Callable[[Sequence[TopicPartition]], Fields],
    ) -> list[Any]:
        """Return the responses of the available leaders."""
        led = {node: [key for key in partitions if self._leader(key) == node.node_id] for node in self.nodes()}
        return self._send_each(api_key, {node: request_for(keys) for node, keys in led.items() if keys})

    def command(self, tool: str, *arguments: object) -> str:
        """Return the shell command that runs one of Kafka's tools on this cluster."""
        words = ["fencepost", tool, "--bootstrap-server", self._access["bootstrap"]]
        if self._access["properties"]:
            login = Path(self._access["data_directory"], "security", "admin.properties")
            words += ["--command-config", login if login.exists() else login.with_stem("client")]
        return shlex.join(map(str, [*words, *arguments]))

    def perform(self, verb: str, **arguments: object) -> None:
        """Make a change as an operator step, so that checks know of it and a saved scenario repeats it."""
        send_command(self.name, "break", fault=fault_request(verb, arguments, {}))

    def _send_routed(self, route: Route, api_key: int, fields: Fields, *arguments: Any, **options: Any) -> Any:
        """Raise UnknownOutcome for a change that was neither confirmed nor rejected."""
        api, send = ApiKey(api_key), partial(super()._send_routed, route, api_key, fields, *arguments, **options)
        if not is_change(api, fields):
            return send()
        try:
            response = send()
        except (NoResponse, RoutingFailed) as error:
            raise UnknownOutcome(error.cause, CHECK_CLUSTER) from error
        for rejected in errors_in(api, response):
            if rejected.code in UNKNOWN_OUTCOMES:
                raise UnknownOutcome(rejected.reason, CHECK_CLUSTER)
        return response

    def _leader(self, key: TopicPartition) -> int:
        partition = self.layout.get(key.topic, {}).get(key.partition)
        return -1 if partition is None else int(partition.leader_id)

    def _send_each(self, api_key: int, requests: dict[BrokerNode, Fields]) -> list[Any]:
        responses = []
        for node, fields in requests.items():
            with suppress(NoResponse):  # `down` reports it
                responses.append(self.send_to(node, api_key, fields))
        return responses
