"""Times `fencepost up --from` on a running cluster: `python -m tests.bench.project_file`.

The records are written twice, from a small file and from one ten times as large, to compare the supervisor's memory.
"""

from __future__ import annotations

import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import psutil
from tests.bench.baseline import FENCEPOST
from tests.bench.clusters import NODES, Peer, fencepost_cluster

TOPICS, TOPICS_S = 200, 5.0
RECORDS, RECORDS_S = 100_000, 10.0
UNCHANGED_S = 1.0
MEMORY_RATIO_MAX = 1.1

_POLL_S = 0.05
_FIELDS = {"id": "long", "customer": "string", "amount_cents": "long"}


def write_records(file: Path, count: int) -> dict[str, object]:
    """Write Avro records and their schema, and return the keys of a topic that has them."""
    fields = [{"name": name, "type": kind} for name, kind in _FIELDS.items()]
    file.with_name("order.avsc").write_text(json.dumps({"type": "record", "name": "Order", "fields": fields}))
    with file.open("w") as lines:
        for number in range(count):
            order = {"id": number, "customer": f"c-{number % 500}", "amount_cents": number % 9000}
            print(json.dumps({"key": order["customer"], "value": order}), file=lines)
    return {"partitions": 6, "replication-factor": NODES, "value-schema": "order.avsc", "records": file.name}


def _apply(peer: Peer, file: Path, topics: dict[str, object]) -> tuple[float, float]:
    """Return the time of the command, and the supervisor's peak memory in MB meanwhile."""
    cluster = {"brokers": NODES, "combined": True, "topics": topics}
    file.write_text(json.dumps({"lab": "v2", "name": "bench", "cluster": cluster}))
    supervisor, peak_bytes, began_s = psutil.Process(peer.pids[0]), 0, time.perf_counter()
    command = [FENCEPOST, "up", "-d", "--json", "--name", peer.cluster, "--from", str(file)]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as applying:
        while applying.poll() is None:
            peak_bytes = max(peak_bytes, supervisor.memory_info().rss)
            time.sleep(_POLL_S)
    assert applying.returncode == 0
    return time.perf_counter() - began_s, peak_bytes / 1e6


def main() -> None:
    with tempfile.TemporaryDirectory() as directory, fencepost_cluster() as peer:
        folder = Path(directory)
        file = folder / "dev.yaml"
        topics: dict[str, object] = {"small": write_records(folder / "small.jsonl", RECORDS // 10)}
        _, small_mb = _apply(peer, file, topics)
        topics["large"] = write_records(folder / "large.jsonl", RECORDS)
        records_s, large_mb = _apply(peer, file, topics)
        topics |= {f"topic-{number}": {"replication-factor": NODES} for number in range(TOPICS)}
        topics_s, _ = _apply(peer, file, topics)
        unchanged_s, _ = _apply(peer, file, topics)
    rows = [
        (f"{TOPICS} topics, s", topics_s, TOPICS_S),
        (f"{RECORDS:,} Avro records, s", records_s, RECORDS_S),
        ("the same file again, s", unchanged_s, UNCHANGED_S),
        (f"memory with 10 times the records, as a ratio to {small_mb:.0f} MB", large_mb / small_mb, MEMORY_RATIO_MAX),
    ]
    for name, measured, target in rows:
        print(f"{name}: {measured:.2f} (target: at most {target:g})")
    sys.exit(any(measured > target for _, measured, target in rows))


if __name__ == "__main__":
    main()
