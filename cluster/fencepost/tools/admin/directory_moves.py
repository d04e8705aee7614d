"""The `log_dirs` of a reassignment plan: moves between the log directories of one broker (KIP-113)."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.protocol.wire import ApiKey
from fencepost.tools.client.protocol_client import ProtocolClient, check
from fencepost.tools.errors import failure

ANY_DIRECTORY = "any"

_RETRY_S = 0.1
_REMEDY = "Correct the plan. `fencepost log-dirs --describe` shows the directories of each broker."


class Replica(NamedTuple):
    """A partition's replica on one broker."""

    broker: int
    key: TopicPartition

    def __str__(self) -> str:
        return f"{self.key}-{self.broker}"


Directories = Mapping[Replica, str]


class DirectoryLayout:
    """The log directories of some brokers, and the replicas in them. Brokers that are down are left out."""

    def __init__(self, client: ProtocolClient, brokers: Iterable[int]) -> None:
        """Describe the brokers. Raises LabError."""
        self.paths: dict[int, list[str]] = {}
        self.current: dict[Replica, str] = {}
        self.future: dict[Replica, str] = {}
        wanted = set(brokers)
        if not wanted:
            return
        for node in client.nodes():
            if node.node_id not in wanted:
                continue
            response = client.send_to(node, ApiKey.DESCRIBE_LOG_DIRS, {"topics": None})
            error_code = getattr(response, "error_code", 0)
            check(error_code, None, f"Could not describe the log directories of broker {node.node_id}")
            self.paths[node.node_id] = [result.log_dir for result in response.results]
            for result in response.results:
                for topic in result.topics:
                    for part in topic.partitions:
                        replica = Replica(node.node_id, TopicPartition(topic.name, part.partition_index))
                        (self.future if part.is_future_key else self.current)[replica] = result.log_dir

    def check(self, wanted: Directories) -> None:
        """Raise LabError if a plan names a directory that its broker does not have."""
        for replica, path in sorted(wanted.items()):
            paths = self.paths.get(replica.broker)
            if paths is None:
                raise failure(f"Broker {replica.broker} is not available, so {replica.key} cannot move on it.", _REMEDY)
            if path not in paths:
                cause = f"broker {replica.broker} has no log directory {shown(path, 200)}, only {', '.join(paths)}"
                raise failure(f"Failed to alter dir for {replica}: LOG_DIR_NOT_FOUND ({cause}).", _REMEDY)

    def choices(self) -> Directories:
        """Return the directories of the replicas on brokers that have more than one."""
        return {replica: path for replica, path in self.current.items() if len(self.paths[replica.broker]) > 1}

    def status(self, wanted: Directories) -> Iterator[str]:
        """Yield the output of `--verify` for each move."""
        for replica, path in sorted(wanted.items()):
            current, future = self.current.get(replica), self.future.get(replica)
            where = f"Partition {replica.key} on broker {replica.broker}"
            if current is None:
                yield f"Partition {replica.key} is not found in any live log dir on broker {replica.broker}."
            elif future == path:
                yield f"Reassignment of replica {replica} is still in progress."
            elif future is not None:
                yield f"{where} is being moved to log dir {future} instead of {path}."
            elif current == path:
                yield f"Reassignment of replica {replica} completed successfully."
            else:
                yield f"{where} is not being moved from log dir {current} to {path}."


def start_moves(client: ProtocolClient, wanted: Directories, timeout_s: float) -> Iterator[Replica]:
    """Start moves, and yield each replica as its broker accepts it. Raises LabError.

    A replica that a reassignment is adding may not exist yet, so that is retried until the timeout.
    """
    pending, deadline_s = dict(sorted(wanted.items())), time.monotonic() + timeout_s
    while True:
        for replica, error in list(_alter(client, pending)):
            if error is ErrorCode.NONE:
                del pending[replica]
                yield replica
            elif error is not ErrorCode.REPLICA_NOT_AVAILABLE:
                raise failure(f"Failed to alter dir for {replica}: {error.name}.", _REMEDY)
        if not pending:
            return
        if time.monotonic() >= deadline_s:
            names = ",".join(map(str, pending))
            raise failure(f"Timed out before log directory moves could be started for: {names}.", _REMEDY)
        time.sleep(_RETRY_S)


def _alter(client: ProtocolClient, wanted: Directories) -> Iterator[tuple[Replica, ErrorCode]]:
    for node in client.nodes():
        by_path: dict[str, dict[str, list[int]]] = {}
        for (broker, key), path in wanted.items():
            if broker == node.node_id:
                by_path.setdefault(path, {}).setdefault(key.topic, []).append(key.partition)
        dirs = [
            {"path": path, "topics": [{"name": name, "partitions": numbers} for name, numbers in topics.items()]}
            for path, topics in by_path.items()
        ]
        if not dirs:
            continue
        for topic in client.send_to(node, ApiKey.ALTER_REPLICA_LOG_DIRS, {"dirs": dirs}).results:
            for part in topic.partitions:
                key = TopicPartition(topic.topic_name, part.partition_index)
                yield Replica(node.node_id, key), ErrorCode(part.error_code)
