"""franz-go and Sarama pass the tests of the other libraries. They are apart because their program must be built."""

from __future__ import annotations

import pytest
import test_codecs_and_positions as common
from client_adapters import BEGINNING, CODECS, GO_LIBRARIES, NEEDS_GO, Acks, Client, Confluent, go_client
from steady_writers import IdempotentConfluentWriter
from test_leader_changes import reading, write_some
from three_brokers import ThreeBrokers, leader_high_watermark

from fencepost.base.ids import TopicPartition

pytestmark = [pytest.mark.live, pytest.mark.thorough, NEEDS_GO]

PROFILE = "fast"


@pytest.fixture(scope="module", autouse=True)
def built_program() -> None:
    """Build before the cluster starts, because idle brokers use CPU time too."""
    go_client()


@pytest.fixture(params=GO_LIBRARIES, ids=lambda library: library.name)
def client(request: pytest.FixtureRequest) -> Client:
    return request.param


@pytest.mark.extended_except("franz-go-(snappy|zstd)|sarama-(gzip|lz4)")
@pytest.mark.parametrize("codec", CODECS)
def test_each_codec(cluster: ThreeBrokers, client: Client, codec: str) -> None:
    common.test_each_codec_is_replicated_unchanged_and_consumed(cluster, client, codec)


@pytest.mark.extended_except("sarama-1")
@pytest.mark.parametrize("acks", ["0", "1", "all"])
def test_each_acks_setting(cluster: ThreeBrokers, client: Client, acks: Acks) -> None:
    common.test_records_are_delivered_with_every_acks_setting(cluster, client, acks)


@pytest.mark.extended_except("franz-go")
def test_null_empty_and_large_values(cluster: ThreeBrokers, client: Client) -> None:
    partition, count = TopicPartition(cluster.new_topic(), 0), len(common.AWKWARD)
    client.produce(cluster.bootstrap, partition, common.AWKWARD)
    for reader in (client, Confluent()):
        assert [got.given for got in reader.read(cluster.bootstrap, partition, BEGINNING, count)] == common.AWKWARD


@pytest.mark.extended_except("sarama")
def test_start_positions(cluster: ThreeBrokers, client: Client) -> None:
    common.test_a_client_reads_from_a_timestamp(cluster, client)
    common.test_consumer_starting_at_the_end_reads_only_later_records(cluster, client)


@pytest.mark.extended_except("franz-go")
def test_consumer_continues_when_the_leader_is_killed(cluster: ThreeBrokers, client: Client) -> None:
    partition, count = TopicPartition(cluster.new_topic(), 0), 1500
    reader = reading(client, cluster, partition, count)
    with IdempotentConfluentWriter(cluster.bootstrap, partition, limit=count - 1) as writer:
        write_some(cluster, partition)
        victim = cluster.leader(partition)
        cluster.kill(victim)
        assert len(writer.sent) < count, "the producer finished before the leader was killed"
        writer.limit = None
        cluster.new_leader(partition, victim)
        cluster.until("enough is written", lambda now: leader_high_watermark(now, partition) >= count)
        assert [record.value for record in reader.result(30)] == writer.sent[:count]
