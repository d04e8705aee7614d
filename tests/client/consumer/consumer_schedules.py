"""Fault schedules for consumers, and their transcripts. Results must not depend on the speed of the machine.

`python consumer_schedules.py [SCHEDULE...]` records the Java client on processes. That needs a JDK and Kafka's jars;
see tests/clients/java_tools.py.
"""

import shutil
import subprocess
import sys
import tempfile
from importlib import import_module
from pathlib import Path

from consumer_drivers import JavaConsumers

from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.trace.clients import RequestFailed
from fencepost.scenario import run_story

HERE = Path(__file__).parent
RECORDED = HERE / "recorded"
SCHEDULES = {}

# Whether a client sends these, or gets these errors, depends on timing. The model does not send telemetry.
_BACKGROUND = {"API_VERSIONS", "METADATA", "HEARTBEAT", "GET_TELEMETRY_SUBSCRIPTIONS", "PUSH_TELEMETRY"}
_TRANSIENT = {"COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS", "NOT_COORDINATOR", "REBALANCE_IN_PROGRESS"}
_CONFIG = {
    "group.initial.rebalance.delay.ms": 0,
    "group.share.auto.offset.reset": "earliest",
    "group.share.delivery.count.limit": 2,
    "offsets.topic.num.partitions": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 1,
}
MANUAL = "group.id=g auto.offset.reset=earliest enable.auto.commit=false"
CLASSIC = "heartbeat.interval.ms=200"
_PACKAGE = "org.apache.kafka.clients.consumer"
PROTOCOLS = {
    "eager": CLASSIC,
    "cooperative": f"{CLASSIC} partition.assignment.strategy={_PACKAGE}.CooperativeStickyAssignor",
    "kip-848": "group.protocol=consumer",
}


def schedule(*protocols, partitions=1, records=4):
    """Register `async def play(lab, app)`, or `play(lab, app, configs)` once for each group protocol."""

    def register(play):
        name, topic = play.__name__.replace("_", "-"), {"partitions": partitions}
        for protocol in protocols or [""]:
            arguments = [PROTOCOLS[protocol]] if protocol else []
            SCHEDULES[f"{name}-{protocol}".rstrip("-")] = play, arguments, topic, records
        return play

    return register


@schedule()
async def positions_and_errors(lab, app):
    await app("consumer a", "read a 1", "assign a", "position a", "seek a 2", "read a 2")
    await app("consumer b auto.offset.reset=none", "assign b", "read b 1", "seek b 50", "read b 1")
    await app("consumer c auto.offset.reset=earliest", "assign c", "seek c 50", "read c 4", "close c")
    for name, error in (("d", "NOT_LEADER_OR_FOLLOWER"), ("e", "TOPIC_AUTHORIZATION_FAILED"), ("f", "CORRUPT_MESSAGE")):
        async with lab.fault("fail", "b1", apis=["Fetch"], clients=[name], error=error, count=1):
            await app(f"consumer {name}", f"assign {name}", f"seek {name} 0", f"read {name} 4")


@schedule(*PROTOCOLS, partitions=4, records=0)
async def rebalance(lab, app, configs):
    await app(f"consumer a {MANUAL} {configs}", "subscribe a", "settle 4 a")
    await app(f"consumer b {MANUAL} {configs}", "subscribe b", "settle 2 a b", "close b", "settle 4 a", "close a")


@schedule("eager", "kip-848")
async def commit_errors(lab, app, configs):
    await app(f"consumer a {MANUAL} {configs}", "subscribe a", "read a 4", "committed a")
    for error in ("NOT_COORDINATOR", "GROUP_AUTHORIZATION_FAILED", "UNKNOWN_SERVER_ERROR", "UNKNOWN_MEMBER_ID"):
        async with lab.fault("fail", "b1", apis=["OffsetCommit"], error=error, count=1):
            await app("commit a")
    await app("commit a", "committed a")


@schedule("eager", "kip-848")
async def late_poll(lab, app, configs):
    await app(f"consumer a {MANUAL} {configs} max.poll.interval.ms=2000", "subscribe a", "read a 4", "settle 1 a")
    await lab.wait("group-state(g) == Empty")
    await app("commit a", "committed a", "settle 1 a", "position a")


@schedule()
async def auto_commit_on_close(lab, app):
    await app("consumer a group.id=g auto.offset.reset=earliest max.poll.records=3", "subscribe a", "read a 3")
    await app("close a", "consumer b group.id=g", "subscribe b", "read b 1", "committed b")


@schedule()
async def share_acknowledgements(lab, app):
    await app("share a group.id=g share.acknowledgement.mode=explicit", "read a 4", "read a 1")
    await app("acknowledge a accept release reject release", "commit a", "read a 2")
    await app("acknowledge a release", "commit a", "close a")
    await lab.do("produce", {"topic": "orders", "count": 1})
    await app("share b group.id=g", "read b 1", "acknowledge b accept", "close b", "share c group.id=g", "read c 1")
    async with lab.fault("fail", "b1", apis=["ShareAcknowledge"], error="INVALID_RECORD_STATE", count=1):
        await app("commit c")


def transcript(name, driver, on):
    """Run a schedule. Return the results of the calls, the APIs that each client used, and the errors that it got."""
    play, arguments, topic, records = SCHEDULES[name]
    calls = []

    async def app(*lines):
        for line in lines:
            calls.append(f"{line} -> {await driver.execute(line)}".strip())  # noqa: PERF401

    async def story(lab):
        async def main():
            async with driver.running(lab.bootstrap):
                await play(lab, app, *arguments)

        await lab.client("app", main, controllable=False)

    topics = {"orders": {**topic, **({"records": records} if records else {})}}
    cluster = {"brokers": 1, "controllers": 1, "profile": "fast", "config": _CONFIG, "topics": topics}
    run = run_story({"lab": "v2", "name": name, "duration": "5m", "cluster": cluster}, story, on=on)
    failures = (traced.event for traced in run.trace if isinstance(traced.event, RequestFailed))
    errors = {(one.client, one.api, one.error) for one in failures if one.injected or one.error not in _TRANSIENT}
    requests = {(client, api) for client, api in driver.requests if api not in (*_BACKGROUND, "PRODUCE")}
    lines = ["# calls", *calls]
    for title, rows in (("# requests", requests), ("# errors", errors)):
        lines += [title, *(" ".join(row) for row in sorted(rows) if row[0] not in OWN_CLIENTS)]
    return "\n".join(lines) + "\n"


def record(names):
    sys.path.append(str(HERE.parents[1] / "clients"))
    java_command = import_module("java_tools").java_command
    *java, pattern = java_command("kafka-clients", ("org.slf4j:slf4j-simple:1.7.36", "kafka-clients"), "4.2.0")
    with tempfile.TemporaryDirectory() as work:
        jars = [str(jar) for jar in Path(pattern).parent.glob("*.jar") if "slf4j-nop" not in jar.name]
        classpath = ":".join([work, *jars])
        subprocess.run([shutil.which("javac"), "-cp", classpath, "-d", work, HERE / "ConsumerDriver.java"], check=True)
        for name in names:
            driver = JavaConsumers([*java, classpath, "ConsumerDriver"], Path(work) / "log")
            (RECORDED / f"{name}.txt").write_text(transcript(name, driver, "local"))
            print("recorded", name, flush=True)


if __name__ == "__main__":
    record(sys.argv[1:] or list(SCHEDULES))
