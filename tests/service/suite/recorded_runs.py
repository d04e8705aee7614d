"""Real runs of `fencepost test`, kept in `recordings/` so that their verdicts can be tested without a cluster.

To record some again: python -m tests.service.suite.recorded_runs NAME...
The outbox runs need a PostgreSQL server in PGHOST, PGPORT and PGUSER, and the Streams runs need Java and Maven.
"""

import gzip
import io
import json
import os
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import NamedTuple

from tests.real_clients.java_tools import java_command

RECORDINGS = Path(__file__).with_name("recordings")
SERVICES = Path(__file__).with_name("services")

COPY = "--input orders --output invoices"
COPIER = f"{COPY} -- python copier.py --mistake"
EXACTLY_ONCE = "--guarantee exactly-once"
AVRO = f"{COPY} --schema order.avsc --sample orders.json --id field:number --output-id field:order"
PROTOBUF = f"{COPY} --schema billing.proto --message Order --sample protobuf_orders.json --id field:order_number"
JOIN = f"{COPY} --input payments --key '{{ref}}' --key-format long --template 'payments=paid {{ref}}'"
STREAMS = "--input orders --output counts --key '{n}' --key-format long -- $JAVA CountOrders.java"
OUTBOX = "--config outbox/fencepost-test.yaml --dependency db=$PGHOST:$PGPORT --stall-timeout 30s --env MISTAKE="
SUM = """--input orders --key 'user-{n}' --template '{"id": {id}, "amount": {n}}' --stall-timeout 15s \
--results 'python totals.py --statement' -- python totals.py --mistake"""
PARKER = "--input orders --sink api --dead-letter dead {} -- python parker.py 'http://{{api}}' dead"
SUM_CONTRACT = "totals: {key: {key: column:2}, add: amount, output: column:3}"


class RecordedRun(NamedTuple):
    """`finding` is the kind and the cause of what fails in `schedule`, or None for a correct service."""

    schedule: str
    finding: tuple[str, str] | None
    arguments: str
    contract: str = ""


RUNS = {
    "acks-1": RecordedRun("leader-loss", ("lost", "acks"), f"{COPIER} acks-1"),
    "no-idempotence": RecordedRun("lost-responses", ("duplicated", "retry"), f"{EXACTLY_ONCE} {COPIER} no-idempotence"),
    "ignore-delivery-errors": RecordedRun(
        "write-errors", ("lost", "delivery-error"), f"{COPIER} ignore-delivery-errors"
    ),
    "auto-commit": RecordedRun("sigkill-writing", ("lost", "commit-before-write"), f"{COPIER} auto-commit"),
    "reset-latest": RecordedRun("baseline", ("skipped", "offset-reset"), f"{COPIER} reset-latest", "strict: true"),
    "no-flush": RecordedRun("sigterm-writing", ("lost", "commit-on-shutdown"), f"{COPIER} no-flush"),
    "one-bootstrap": RecordedRun(
        "bootstrap-down", ("stall", "one-bootstrap-server"), f"--strict --stall-timeout 15s {COPIER} one-bootstrap"
    ),
    "offsets-outside": RecordedRun(
        "sigkill-committing",
        ("duplicated", "reprocessed"),
        f"{COPY} {EXACTLY_ONCE} -- python transactional_copier.py --mistake offsets-outside",
    ),
    "join-in-memory": RecordedRun(
        "sigkill-writing", ("lost", "commit-before-write"), f"{JOIN} -- python joiner.py {{broker}} --mistake"
    ),
    "read-uncommitted": RecordedRun(
        "aborted-input", ("phantom", "read-uncommitted"), f"{COPY} -- python copier.py --mistake read-uncommitted"
    ),
    "swallow-abort": RecordedRun(
        "abortable-errors",
        ("lost", "abort-without-rewind"),
        f"{COPY} -- python transactional_copier.py --mistake swallow-abort",
    ),
    "not-idempotent": RecordedRun(
        "lost-responses", ("duplicated", "retry"), "--output ticks --strict -- python ticker.py"
    ),
    "external-offsets": RecordedRun(
        "sigkill-working",
        ("duplicated", "reprocessed"),
        "--input orders --results 'cat {dir}/orders' --guarantee exactly-once -- python checkpointer.py",
    ),
    "dead-letter-acks-1": RecordedRun("api-and-leader-loss-dead", ("lost", "acks"), f"{PARKER.format('')} acks=1"),
    "retry-acks-0": RecordedRun(
        "api-and-leader-loss-retry",
        ("lost", "acks"),
        "--input orders --sink api --via retry -- python parker.py 'http://{api}' retry acks=0",
    ),
    "gives-up": RecordedRun(
        "api-and-writes", ("lost", "delivery-error"), f"{PARKER.format('--env RETRY_S=25')} unchecked"
    ),
    "never-gives-up": RecordedRun("api-and-writes", None, PARKER.format("--env RETRY_S=inf")),
    "avro-filter": RecordedRun("baseline", None, f"{AVRO} -- python avro_billing.py"),
    "protobuf-filter": RecordedRun("baseline", None, f"{PROTOBUF} -- python protobuf_billing.py"),
    "join": RecordedRun("sigkill-working", None, f"{JOIN} -- python joiner.py {{broker}}"),
    "sum": RecordedRun("sigkill-committing", ("value", "reprocessed"), SUM, SUM_CONTRACT),
    "sum-without-ids": RecordedRun(
        "sigkill-committing", ("value", "reprocessed"), SUM.replace("--statement", "--list"), "parallel: true"
    ),
    "streams-at-least-once": RecordedRun("sigkill-committing", ("value", "reprocessed"), f"{STREAMS} at_least_once"),
    "streams-exactly-once": RecordedRun("sigkill-committing", None, f"{STREAMS} exactly_once_v2"),
    "outbox-respond-first": RecordedRun("sigkill-db", ("lost", "acknowledged-early"), f"{OUTBOX}respond-first"),
    "outbox-delete-first": RecordedRun("sigkill-writing", ("lost", "not-resent"), f"{OUTBOX}delete-first"),
    "outbox-auto-commit": RecordedRun("sigkill-db", ("lost", "commit-before-write"), f"{OUTBOX}auto-commit"),
    "outbox-not-idempotent": RecordedRun(
        "sigkill-committing", ("duplicated", "reprocessed"), f"{OUTBOX}not-idempotent"
    ),
}


def unpack(name, directory):
    """Write the saved test of a run into a directory, and return that."""
    with tarfile.open(RECORDINGS / f"{name}.tar.xz") as archive:
        archive.extractall(directory, filter="data")
    return directory


def record(name):
    """Run a service, and keep the files that `--recheck` reads."""
    run = RUNS[name]
    environment = {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    if "$JAVA" in run.arguments:
        java = shlex.join(java_command("kafka-streams", ("kafka-streams",), "4.2.0"))
        run = run._replace(arguments=run.arguments.replace("$JAVA", java))
    with tempfile.TemporaryDirectory() as directory:
        shutil.copytree(SERVICES, directory, dirs_exist_ok=True)
        if run.contract:
            Path(directory, "fencepost-test.yaml").write_text(run.contract)
        command = f"fencepost test --copy-example . && fencepost test --report saved --only {run.schedule}"
        done = subprocess.run(f"{command} {run.arguments}", shell=True, cwd=directory, env=environment, check=False)
        assert done.returncode == bool(run.finding), name
        _pack(Path(directory, "saved"), RECORDINGS / f"{name}.tar.xz")


def _pack(saved, path):
    files = {"result.json": json.dumps(json.loads((saved / "result.json").read_text()) | {"command": []}).encode()}
    for recording in sorted(saved.glob("*/*.recording.json.gz")):
        folder = recording.parent
        checks = json.loads((folder / "result.json").read_text())["checks"]
        files[f"{folder.name}/result.json"] = json.dumps({"checks": checks}).encode()
        # The archive is smaller if it can compress the text itself.
        files[f"{folder.name}/{recording.name}"] = gzip.compress(gzip.decompress(recording.read_bytes()), 0)
    with tarfile.open(path, "w:xz") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))


if __name__ == "__main__":
    for each in sys.argv[1:]:
        record(each)
