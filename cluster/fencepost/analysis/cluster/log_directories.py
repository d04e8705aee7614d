"""What a trace shows of log directories (KIP-858): which are online, and which replicas they have held."""

from __future__ import annotations

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.log_dirs import LogDirectoryChanged, ReplicaPlaced


class ObservedDirectories:
    """The directories of all brokers. It is empty if each broker has only one."""

    def __init__(self) -> None:
        self.of_broker: dict[str, dict[str, LogDirectoryChanged]] = {}
        self._placements: dict[tuple[str, TopicPartition], list[tuple[int, ReplicaPlaced]]] = {}

    def on_changed(self, node: str, event: LogDirectoryChanged) -> None:
        """Record the state of a directory."""
        self.of_broker.setdefault(node, {})[event.directory] = event

    def on_placed(self, time_us: int, node: str, event: ReplicaPlaced) -> None:
        """Record where a replica is from now on."""
        placements = self._placements.setdefault((node, TopicPartition(event.topic, event.partition)), [])
        if not placements or placements[-1][1] != event:
            placements.append((time_us, event))

    def placement(self, node: str, key: TopicPartition) -> ReplicaPlaced | None:
        """Return where a broker last had its replica of a partition."""
        placements = self._placements.get((node, key))
        return placements[-1][1] if placements else None

    def offline(self, node: str) -> list[str]:
        """Return a broker's offline directories."""
        return [path for path, state in self.of_broker.get(node, {}).items() if not state.is_online]

    def may_have_held(self, node: str, key: TopicPartition, directory: str, since_us: int, until_us: int) -> bool:
        """Whether a directory had a replica's log in a period. It is True unless the trace shows otherwise.

        A copy that was on its way there counts only once it has replaced the log.
        """
        placements = self._placements.get((node, key))
        if not directory or not placements:
            return True
        before = [placed for at_us, placed in placements if at_us < since_us][-1:]
        during = [placed for at_us, placed in placements if since_us <= at_us <= until_us]
        return any(placed.directory == directory for placed in (*before, *during))

    def may_hold_metadata(self, directory: str) -> bool:
        """Whether a directory has the metadata log. It is True unless the trace shows otherwise."""
        reports = [directories[directory] for directories in self.of_broker.values() if directory in directories]
        return not reports or any(state.holds_metadata for state in reports)
