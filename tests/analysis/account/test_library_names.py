"""An account names a config as the client's library does, in the user's spelling."""

import pytest
from tests.analysis.account.worker_runs import PROMPT_READS, WORKER, simulated, story

from fencepost.analysis.account.run import IndexedRun
from fencepost.base.trace.events import Traced
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.workloads.waits import started

PRODUCER, CONSUMER = {"produce": "orders"}, {"consume": "orders"}


@pytest.mark.parametrize(
    ("library", "role", "config", "java_name", "named"),
    [
        ("java", PRODUCER, {}, "request.timeout.ms", ["request.timeout.ms=30000"]),
        ("librdkafka", PRODUCER, {"request.timeout.ms": 5000}, "request.timeout.ms", ["socket.timeout.ms=60000"]),
        ("librdkafka", PRODUCER, {"queue.buffering.max.ms": 900}, "linger.ms", ["queue.buffering.max.ms=900"]),
        ("librdkafka", CONSUMER, {}, "fetch.max.wait.ms", ["fetch.wait.max.ms=500"]),
        ("librdkafka", CONSUMER, {}, "metadata.max.age.ms", ["topic.metadata.refresh.interval.ms=300000"]),
        ("librdkafka", CONSUMER, {"max.poll.records": 5}, "max.poll.records", []),
    ],
)
def test_config_has_its_name_in_the_library(library, role, config, java_name, named):
    client = Client.model_validate({**role, "library": library, "config": config})
    run = IndexedRun([Traced(time_us=0, node="shop", event=started("shop", client))], 0)
    assert list(map(str, run.client_configs("shop", java_name))) == named


@pytest.mark.thorough
def test_member_that_drops_its_id_waits_for_its_old_session():
    member = f"w: {{{WORKER}, instances: 2, library: librdkafka, config: {{session.timeout.ms: 12000}}}}"
    clients = f"shop: {{produce: orders, rate: 3/s, count: 24, config: {{request.timeout.ms: 2000}}}}, {member}"
    pause = "{at: 2s, pause: coordinator(group:g)}"
    topic = "{partitions: 3, replication-factor: 3}"
    run = simulated(clients, PROMPT_READS, steps=pause, cluster="brokers: 3", topic=topic, duration="30s")
    assert {"dropped-id", "member-session session.timeout.ms=12000"} <= {*story(run)}
    assert not {"unexplained", "rejoined"} & {*story(run)}, "it was not removed before it joined"


@pytest.mark.thorough
def test_stuck_member_that_has_not_left_is_named_and_commits_its_record():
    config = "config: {group.protocol: consumer, max.poll.interval.ms: 2000}"
    member = "w: {consume: orders, group: g, committed: end, commit: after, work: 1ms, library: librdkafka"
    clients = f"shop: {{produce: orders, rate: 2/s, count: 8}}, {member}, {config}}}"
    run = simulated(
        clients, PROMPT_READS, steps="{at: 1s, reconfigure: {client: w, work: 8s}, for: 1s}", duration="14s"
    )
    assert "poll-timeout max.poll.interval.ms=2000" in story(run)
    assert not run.result.groups[0].repeated
