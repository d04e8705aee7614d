"""A page that opens late shows the same cluster as one that was open all along, and as the admin API."""

import os
import random
import signal
import subprocess
import sys
from contextlib import ExitStack, closing, contextmanager

import confluent_kafka
import pytest
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from playwright.sync_api import expect
from tests.doubles.waiting import eventually
from tests.ui.exported_site import CHROMIUM, browser_page
from tests.ui.live_cluster import FENCEPOST, fencepost, running_cluster, write_transactions
from tests.ui.ui_server import served

from fencepost.lab.supervisor.client import send_command
from fencepost.ui.web.streams import _LIVE_BYTES_MAX

pytestmark = [
    pytest.mark.live,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
    pytest.mark.thorough,
]

SEED = int(os.environ.get("SEED", "1"))
MEMBERS = [("billing", "classic"), ("billing", "classic"), ("mailer", "consumer")]
LOG_SCREENS = [
    *((view, topic) for view in ("topic", "records") for topic in ("payments", "orders", "prices")),
    *(("transactions", f"payments-{number}") for number in (0, 1)),
]
SCREENS = [
    *LOG_SCREENS,
    *(("group", group) for group in ("billing", "mailer", "workers")),
    *((view, "") for view in ("cluster", "quorum", "metrics")),
    ("overview", "orders"),
    ("partition", "orders-0"),
]
USED_BY = sorted(
    [*["producer rdkafka"] * 5, *(f"member rdkafka {group}" for group in ("billing", "billing", "mailer", "workers"))]
)
CONFIGS = (
    "log.cleaner.backoff.ms=100",
    "group.share.auto.offset.reset=earliest",
    "group.share.max.record.lock.duration.ms=900000",
    "group.share.record.lock.duration.ms=900000",
)

# What the views draw from, as the page's own modules read it.
STATE = """async () => {
  const { names, partitionNames, partitionOf, placeIn, absenceAt } = await import("/static/model/state.js");
  const { groupLag } = await import("/static/views/group.js");
  const { latest: get, records } = session.player;
  const state = { writers: get("writers"), connected: get("connected") };
  for (const name of partitionNames(get)) {
    const partition = partitionOf(get, name);
    const { leader, isr, hw, lastStable, log } = partition;
    state[`leader ${name}`] = [leader, isr.toSorted()];
    state[`log ${name}`] = [log.start, hw, lastStable, log.epochs];
    state[`segments ${name}`] = log.segments.at(-1);
    state[`position ${name}`] = get(`position/${name}/rdkafka`);
    state[`records ${name}`] = Array.from({ length: hw }, (_, offset) => {
      const batch = records.batchAt(placeIn(partition, offset));
      return absenceAt(log, offset) || (batch ? (get(`span/${name}/${batch.span}`)?.outcome ?? "") : "marker");
    });
  }
  for (const group of names(get, "groups")) {
    const field = (key) => get(`group/${group}/${key}`) ?? null;
    const members = (field("roster") ?? []).map(({ id, client }) => [id, client, field("owned")[id]?.toSorted()]);
    state[`members ${group}`] = members.toSorted();
    state[`group ${group}`] = [field("protocol"), groupLag(get, group)];
    for (const name of field("partitions") ?? [])
      state[`committed ${group} ${name}`] = get(`committed/${name}/${group}`);
  }
  const { start = 0 } = get("share/jobs-0/workers") ?? {};
  const deliveries = records.shareStates("jobs-0", "workers", Infinity, session.player.length, start);
  state.locks = [...deliveries].map(([offset, one]) => [offset, one.state, one.member_id, one.deliveries]);
  return state;
}"""
HEADLINE = """async ([view, focus]) => {
  session.show(view, focus);
  await new Promise(requestAnimationFrame);
  return document.getElementById("headline").textContent;
}"""
CLIENT_DETAILS = """() => {
  const { latest, error, end, disconnected, length } = session.player;
  return JSON.stringify({ connected: latest("connected"), error, end, disconnected, length });
}"""


@contextmanager
def opened(page, directory):
    with served(directory, "--cluster", "default") as url:
        page.goto(url)
        page.wait_for_selector("#timeline")
        yield
        page.goto("about:blank")


def seen(page, screens):
    page.wait_for_function("() => globalThis.session?.player.latest('metrics')")
    headlines = {" ".join(("headline", *screen)): page.evaluate(HEADLINE, list(screen)) for screen in screens}
    return page.evaluate(STATE) | headlines


def listed(page):
    """The role, ID, group and problem of each client that the page lists."""
    clients = page.evaluate("session.player.latest('connected')")
    return sorted(" ".join(filter(None, map(client.get, ("role", "client", "group", "problem")))) for client in clients)


def wait_until_listed(page, expected):
    eventually(
        lambda: listed(page) == sorted(expected),
        state=lambda: f"the page lists {listed(page)}, not {sorted(expected)}: {page.evaluate(CLIENT_DETAILS)}",
        timeout_s=90,
    )


def assign_only_when_shared(consumer, partitions):
    """The first member of billing may briefly own both partitions. A page would list its extra fetch for a while."""
    consumer.assign(partitions if len(partitions) == 1 else [])


def use_cluster(config, stack):
    """Write, compact, delete and consume records with default client IDs. Return the outcomes of the payments."""
    rng = random.Random(SEED)
    compacted = "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0"
    fencepost("topic", "create", "prices", "--partitions", "1", *(f"--config={one}" for one in compacted))
    producer = Producer(config)
    for number in range(rng.randint(20, 40)):
        producer.produce("orders", f"tea {number}", partition=number % 2)
    for number, key in enumerate("ababc"):
        producer.produce("prices", "1", key, timestamp=1000 * (number + 1))  # each one rolls a segment
        producer.flush(60)
    admin = AdminClient(config)  # `fencepost break` would keep the cluster traced for another minute
    (deletion,) = admin.delete_records([TopicPartition("orders", 1, rng.randint(1, 4))]).values()
    deletion.result(60)
    manual = {**config, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
    consumers = [Consumer({**manual, "group.id": group, "group.protocol": protocol}) for group, protocol in MEMBERS]
    for consumer in consumers:
        stack.enter_context(closing(consumer))
    *billing, mailer = consumers
    for consumer in billing:
        consumer.subscribe(["orders"], on_assign=assign_only_when_shared)
    mailer.subscribe(["orders"])
    worker = stack.enter_context(closing(confluent_kafka.ShareConsumer({**config, "group.id": "workers"})))
    worker.subscribe(["jobs"])
    producers, outcomes = write_transactions(config, "payments", SEED)
    stack.callback(producers.clear)
    producers.append(producer)
    producers[-2].produce("orders", "milk", partition=0)  # a second producer without a producer ID
    producers[-2].flush(60)
    producer.produce("jobs", "one")
    producer.flush(60)
    eventually(lambda: len(worker.poll(0.1)), timeout_s=90)
    worker.commit_sync(60)
    producer.produce("jobs", "stays locked")
    producer.flush(60)
    eventually(lambda: len(worker.poll(0.1)), timeout_s=90)
    eventually(lambda: [(one.poll(0.05), len(one.assignment()))[1] for one in consumers] == [1, 1, 2], timeout_s=90)
    for consumer in consumers:
        offsets = consumer.assignment()
        for one in offsets:
            one.offset = rng.randint(5, 9)
        consumer.commit(offsets=offsets, asynchronous=False)
    return outcomes


def admin_state(config):
    admin, state = AdminClient(config), {}
    for topic in ("orders", "payments"):
        for one in admin.list_topics(topic, 60).topics[topic].partitions.values():
            state[f"leader {topic}-{one.id}"] = [f"b{one.leader}", sorted(f"b{node}" for node in one.isrs)]
    for group, described in admin.describe_consumer_groups(["billing", "mailer"]).items():
        state[f"members {group}"] = sorted(
            [one.member_id, one.client_id, sorted(f"orders-{own.partition}" for own in one.assignment.topic_partitions)]
            for one in described.result().members
        )
        offsets = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result()
        state |= {f"committed {group} orders-{one.partition}": one.offset for one in offsets.topic_partitions}
    return state


def has_fetched_all(state):
    return all(state[f"position {name}"] == state[f"log {name}"][1] for name in ("orders-0", "orders-1"))


def lists_all_fetches(state):
    """The brokers' reports on their connections reach a page up to a second later than the trace."""
    fetched = [partition for client in state["connected"] for partition in client["positions"]]
    return sorted(fetched) == ["orders-0", "orders-0", "orders-1", "orders-1"]


def test_late_page_equals_an_early_one_and_the_admin_api(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    options = (
        "-n2",
        "--topic=orders:2:2",
        "--topic=payments:2:2",
        "--topic=jobs:1:1",
        *(f"--config={one}" for one in CONFIGS),
    )
    with browser_page() as page:
        with running_cluster(*options) as (config, _), ExitStack() as clients:
            with opened(page, tmp_path):
                outcomes = use_cluster(config, clients)
                expected = admin_state(config) | {"records prices-0": ["compacted", "compacted", "", "", ""]}
                eventually(lambda: expected.items() <= page.evaluate(STATE).items(), timeout_s=90)
                eventually(lambda: has_fetched_all(page.evaluate(STATE)), timeout_s=90)
                wait_until_listed(page, USED_BY)
                eventually(lambda: lists_all_fetches(page.evaluate(STATE)), timeout_s=90)
                early = seen(page, SCREENS)
                assert (early["segments prices-0"], early["locks"][0][:2]) == (4, [1, "acquired"])
                assert {place: early[f"records payments-{place[0]}"][place[1]] for place in outcomes} == outcomes
                page.evaluate(HEADLINE, ["overview", "payments"])
                assert page.locator("#stage").text_content().count("acks=all") == 4

                with page.context.new_page() as second, opened(second, tmp_path):
                    assert seen(second, SCREENS) == early, "from the supervisor's snapshot"

            eventually(lambda: not list(tmp_path.glob("default/trace/*")), timeout_s=90)
            with opened(page, tmp_path):
                assert seen(page, SCREENS) == early, "from nodes that were not tracing"
                page.evaluate(HEADLINE, ["overview", "orders"])
                drawn = page.locator("#stage").text_content()
                assert all(text in drawn for text in ("Group billing", "Group mailer", "rdkafka 3"))
                page.evaluate(HEADLINE, ["partition", "orders-0"])
                drawn = page.locator("#stage").text_content()
                assert (drawn.count("0 appended since"), drawn.count("position unknown")) == (2, 0)
                page.evaluate(HEADLINE, ["cluster", ""])
                assert page.locator(".clients tr", has_text="consumer in").count() == len(MEMBERS) + 1

        with running_cluster("--ui") as (config, url):
            listing = ["consumer-groups", "--list", "--bootstrap-server", config["bootstrap.servers"]]
            subprocess.run([*FENCEPOST, *listing], check=True)  # a tool cannot run inside Playwright's event loop
            page.goto(url)
            restarted = seen(page, LOG_SCREENS)
            lasting = [key for key in early if key.startswith(("log", "segments", "records", "group", "committed"))]
            lasting += [key for key in restarted if key.startswith("headline")]
            assert {key: restarted.get(key) for key in lasting} == {key: early[key] for key in lasting}


@pytest.mark.extended
def test_log_of_a_broker_that_was_down_is_unknown_until_it_returns(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    with browser_page() as page, running_cluster("-n1", "--profile=fast", "--topic=orders:1:1") as (config, _):
        producer = Producer({**config, "enable.idempotence": True})
        producer.produce("orders", "tea")
        producer.flush(60)
        # A fault would start the trace, and so make the log known.
        os.kill(
            next(node["pid"] for node in send_command("default", "ps")["nodes"] if node["name"] == "b1"), signal.SIGKILL
        )
        with opened(page, tmp_path):
            eventually(lambda: page.evaluate("session.player.latest('node/b1/state')") == "killed", timeout_s=90)
            assert "unknown" in page.evaluate(HEADLINE, ["records", "orders"])
            fencepost("break", "start", "b1")
            eventually(lambda: page.evaluate(STATE)["log orders-0"][:2] == [0, 1], timeout_s=90)


MEMBER = """
import sys
from confluent_kafka import Consumer
member = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "billing", "log_level": 0})
member.subscribe(["orders"])
while True:
    member.poll(1)
"""


@pytest.mark.extended
def test_early_and_late_pages_list_the_clients_that_come_and_go(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    with (
        browser_page() as page,
        running_cluster("-n2", "--topic=orders:2:2") as (config, _),
        opened(page, tmp_path),
        ExitStack() as clients,
    ):

        def assert_both_list(*expected):
            wait_until_listed(page, expected)
            with page.context.new_page() as late, opened(late, tmp_path):
                wait_until_listed(late, expected)

        def consumer_without_group():
            consumer = Consumer({**config, "group.id": "never-joined", "enable.auto.commit": False})
            consumer.assign([TopicPartition("orders", number, 0) for number in (0, 1)])
            return consumer

        # The topic is empty, so no fetch returns a record, and all clients have the same ID.
        staying, leaving = clients.enter_context(closing(consumer_without_group())), consumer_without_group()
        member = clients.enter_context(subprocess.Popen([sys.executable, "-c", MEMBER, config["bootstrap.servers"]]))
        clients.callback(member.kill)
        assert_both_list("consumer rdkafka", "consumer rdkafka", "member rdkafka billing")
        expect(page.locator("#stage text", has_text="rdkafka").and_(page.locator(".inert"))).to_have_count(3)

        tool = ["--bootstrap-server", config["bootstrap.servers"], "--topic", "orders"]
        subprocess.run([*FENCEPOST, "console-producer", *tool], input=b"tea\n", check=True)
        fencepost("console-consumer", *tool, "--group", "mailer", "--from-beginning", "--max-messages", "1")
        assert staying.poll(60).value() == b"tea"
        leaving.close()
        member.kill()
        assert_both_list("consumer rdkafka", "member rdkafka billing disconnected")
        expect(page.locator("#stage text", has_text="rdkafka").and_(page.locator(".inert"))).to_have_count(1)
        expect(page.locator("#headline")).to_contain_text("A member of billing has disconnected")
        expect(page.locator("#stage")).not_to_contain_text("console-")
        page.evaluate("session.show('group', 'billing')")
        expect(page.locator("#stage")).to_contain_text("disconnected at")
        expect(page.locator("#headline")).not_to_contain_text("skipped")


KEEP_STREAMS = """
window.streams = [];
window.EventSource = class extends EventSource {
  constructor(url) {
    super(url);
    streams.push(this);
    this.addEventListener("message", (event) => (this.hasHead ||= "head" in JSON.parse(event.data)));
  }
};
"""
SEND_MEBIBYTES = """(count) => {
  const data = JSON.stringify({ steps: [], padding: "x".repeat(2 ** 20) });
  const stream = streams.at(-1);
  for (let sent = 0; sent < count && stream.readyState === EventSource.OPEN; sent++)
    stream.dispatchEvent(new MessageEvent("message", { data }));
  return streams.length;
}"""


@pytest.mark.extended
def test_live_page_starts_again_whenever_it_has_twice_the_servers_history(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    history_mib = _LIVE_BYTES_MAX >> 20
    with browser_page() as page, running_cluster("-n1", "--http=0") as (_, url):
        page.add_init_script(KEEP_STREAMS)
        page.goto(url)
        for streams in (1, 2):
            page.wait_for_function("() => streams.at(-1)?.hasHead")
            assert page.evaluate(SEND_MEBIBYTES, 2 * history_mib - 1) == streams
            assert page.evaluate(SEND_MEBIBYTES, 1) == streams + 1
