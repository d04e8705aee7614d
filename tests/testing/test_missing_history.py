"""A check on a running cluster never passes because a part of its history is gone."""

import pytest
from confluent_kafka import Producer

import fencepost

pytestmark = [pytest.mark.live, pytest.mark.thorough]


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    return tmp_path_factory.mktemp("home")


@pytest.fixture(scope="module")
def cluster(home):
    topics = {"orders": 1, "invoices": 1}
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(home))
        with fencepost.Cluster(1, topics, controllers=1, profile="kafka", trace_limit="1MB") as started:
            yield started


def produce(cluster, values, topic="orders"):
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "batch.num.messages": 1})
    for value in values:
        producer.produce(topic, b"%d" % value)
    assert producer.flush(60) == 0


def test_check_is_inconclusive_once_its_events_are_deleted_until_the_next_mark(cluster, tmp_path):
    cluster.mark()
    produce(cluster, range(4000))
    with pytest.raises(fencepost.Inconclusive, match=r"reached\s+its\s+limit"):
        cluster.check("no-lost-acks")
    assert cluster.is_true("acked == 4000")
    assert "reached its limit" in cluster.report(tmp_path / "report.html").read_text()

    cluster.mark()
    produce(cluster, [1, 2])
    assert cluster.check("no-lost-acks", "no-duplicates", "hw(orders-0) == 4002")["acked"] == 2
    produce(cluster, [2])  # found by content, at the end of a long segment
    with pytest.raises(fencepost.CheckFailed, match="stored again"):
        cluster.check("no-duplicates")


def test_nothing_passes_while_a_node_cannot_write_its_trace(cluster, home):
    marker = home / cluster.name / "data" / "b1" / "trace.jsonl.delayed"
    cluster.mark()
    produce(cluster, [1], "invoices")
    marker.touch()
    with pytest.raises(fencepost.Inconclusive, match="disk may be full"):
        cluster.check("no-lost-acks")
    with pytest.raises(TimeoutError, match="cannot write its trace"):
        cluster.wait("isr-full", timeout="100ms")

    marker.unlink()
    cluster.mark()
    produce(cluster, [2], "invoices")
    assert cluster.check("no-lost-acks")["acked"] == 1
