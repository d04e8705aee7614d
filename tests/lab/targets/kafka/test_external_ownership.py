"""A run on an external cluster changes only the topics that it created and groups that were unused."""

import asyncio
from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace

import pytest
from aiokafka.errors import KafkaError

from fencepost import Cluster
from fencepost.base.errors import ErrorCode
from fencepost.cli import _run as command_line
from fencepost.lab import LabError
from fencepost.lab.client.kafka_client import KafkaClient, NoResponse
from fencepost.lab.client.security import ClientSecurity
from fencepost.lab.security.credentials import java_properties_text
from fencepost.lab.targets.kafka.external import ExternalTarget, attached_spec, find_brokers
from fencepost.lab.targets.kafka.ownership import NotOwned, Ownership
from fencepost.protocol.wire import ApiKey
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.run.backends.external import ownership_problems, run_on_external
from fencepost.scenario.workloads.libraries.aiokafka_guard import new_producer
from fencepost.tools.client.protocol_client import ProtocolClient

WAIT = {"timeout": timedelta(seconds=60)}


def scenario(topic, more=""):
    topics = f"{{{topic}: {{partitions: 1, replication-factor: 1}}}}"
    return f"lab: v1\nname: external\nduration: 3s\ncluster: {{brokers: 1, topics: {topics}}}\n{more}"


def plan(topic, more=""):
    return make_plan(read_document(scenario(topic, more)))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("more", "problem"),
    [
        ("steps: [{at: 1s, config: {broker: b1, set: {log.retention.ms: 1}}}]", "broker configs"),
        ("steps: [{at: 1s, reassign: {partition: own-0, to: [b1], throttle: 1KB/s}}]", "broker configs"),
        ("steps: [{at: 1s, delete-topic: {topic: own}}]", "delete-topic is not available"),
        ("steps: [{at: 1s, create-topic: {topic: other}}]", "create-topic is not available"),
        ("steps: [{at: 1s, reset-offsets: {group: billing, topic: own, to: earliest}}]", "the group billing"),
        ("clients: {app: {run: [python, app.py]}}", "a program cannot run"),
    ],
)
def test_plan_that_could_change_foreign_resources_is_rejected(more, problem):
    (found,) = ownership_problems(plan("own", more.replace("{at:", "{id: s, at:")))
    assert problem in found


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("api", "fields"),
    [
        (ApiKey.DELETE_RECORDS, {"topics": [{"name": "theirs"}]}),
        (ApiKey.DELETE_TOPICS, {"topic_names": ["theirs"]}),
        (ApiKey.ELECT_LEADERS, {"topic_partitions": None}),
        (ApiKey.INCREMENTAL_ALTER_CONFIGS, {"resources": [{"resource_type": 4, "resource_name": ""}]}),
        (ApiKey.METADATA, {"topics": [{"name": "auto-created"}]}),
        (ApiKey.OFFSET_COMMIT, {"group_id": "theirs", "topics": []}),
    ],
)
def test_request_that_changes_foreign_resources_is_rejected(api, fields):
    with pytest.raises(NotOwned):
        asyncio.run(Ownership(KafkaClient("test"), []).check_request(api, fields))


def test_topic_that_appears_during_its_creation_may_be_the_runs_own():
    class ControllerChanges(KafkaClient):
        async def request(self, address, api, fields, **options):
            topic = SimpleNamespace(name="orders", error_code=ErrorCode.TOPIC_ALREADY_EXISTS)
            return SimpleNamespace(topics=[topic])

        async def request_any(self, addresses, api, fields, **options):
            return "b1", SimpleNamespace(topics=[])

    with pytest.raises(NotOwned, match="this run may have created it"):
        asyncio.run(Ownership(ControllerChanges("test"), []).create_topics({"topics": [{"name": "orders"}]}))


@pytest.fixture(scope="module")
def external():
    config = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
    config["fencepost.safeguards.enable"] = "true"  # a request sees the admin change before it
    config["broker.session.timeout.ms"] = 60_000  # a busy machine must not fence the broker
    with Cluster(brokers=1, controllers=1, topics={"theirs": 1}, security="both", config=config) as cluster:
        login = cluster.client_properties["librdkafka"]
        with ProtocolClient(cluster.bootstrap, 60_000, login) as admin:
            yield cluster, login, admin


@pytest.mark.thorough
@pytest.mark.live
def test_missing_credentials_error_suggests_command_config(external):
    with pytest.raises(NoResponse, match="--command-config"):
        run_on_external(plan("own"), 1, "", bootstrap=external[0].bootstrap)


@pytest.mark.thorough
@pytest.mark.live
def test_a_group_with_offsets_is_not_used(external):
    cluster, login, admin = external
    topics = [{"name": "theirs", "partitions": [{"partition_index": 0, "committed_offset": 0}]}]

    async def commit():
        with KafkaClient("test", ClientSecurity.from_properties(login)) as client:
            await Ownership(client, [cluster.bootstrap]).claim_group("billing")
            await client.request(
                cluster.bootstrap, ApiKey.OFFSET_COMMIT, {"group_id": "billing", "topics": topics}, version=7
            )

    asyncio.run(commit())
    joining = plan("own", "clients: {r1: {consume: own, group: billing}}")
    with pytest.raises(NotOwned, match="The group billing"):
        run_on_external(joining, 1, "", bootstrap=cluster.bootstrap, properties=login)
    assert ("own", 0) not in admin.leaders()


@pytest.mark.thorough
@pytest.mark.live
def test_a_recreated_topic_is_neither_written_nor_deleted(external):
    cluster, login, admin = external
    security, spec = ClientSecurity.from_properties(login), plan("recreated").cluster

    async def run():
        addresses = await find_brokers(cluster.bootstrap, security)
        target = ExternalTarget(attached_spec(spec, addresses), addresses, security, [])
        await target.start()
        async with new_producer(target, bootstrap_servers=cluster.bootstrap, **security.aiokafka_options()) as producer:
            await producer.send_and_wait("recreated", b"own")
            await asyncio.to_thread(admin.send, ApiKey.DELETE_TOPICS, {"topics": [{"name": "recreated"}], **WAIT})
            await asyncio.to_thread(
                admin.send, ApiKey.CREATE_TOPICS, {"topics": [spec.topics[0].request_fields({})], **WAIT}
            )
            with pytest.raises(KafkaError, match="recreated the topic"):
                await producer.send_and_wait("recreated", b"foreign")
        for check in (target.monitor, target.settle):
            with pytest.raises(NotOwned):
                await check()
        await target.close()

    asyncio.run(run())
    latest = {"replica_id": -1, "topics": [{"name": "recreated", "partitions": [{"timestamp": -1}]}]}
    assert admin.send(ApiKey.LIST_OFFSETS, latest).topics[0].partitions[0].offset == 0


@pytest.mark.thorough
@pytest.mark.live
def test_topic_with_unconfirmed_creation_is_not_deleted(external):
    cluster, login, admin = external

    class LosesResponse(KafkaClient):
        async def request(self, address, api, fields, **options):
            response = await super().request(address, api, fields, **options)
            if api == ApiKey.CREATE_TOPICS:
                raise NoResponse("timed out", "")
            return response

    async def run():
        with LosesResponse("test", ClientSecurity.from_properties(login)) as client:
            ownership = Ownership(client, [cluster.bootstrap])
            with pytest.raises(LabError, match="may have created unsure"):
                await ownership.create_topics({"topics": [plan("unsure").cluster.topics[0].request_fields({})], **WAIT})
            await ownership.delete_topics()

    asyncio.run(run())
    assert ("unsure", 0) in admin.leaders()


@pytest.mark.live
@pytest.mark.thorough
def test_a_run_logs_in_and_can_be_repeated(external, tmp_path):
    cluster, _, admin = external
    more = """clients:
  p1: {produce: again, rate: 10/s, transactional-id: payments, transaction: 300ms}
  r1: {consume: again, group: readers}
steps: [{id: limit, at: 0s, config: {topic: again, set: {max.message.bytes: 100000}}}]"""
    (tmp_path / "run.yaml").write_text(scenario("again", more))
    (tmp_path / "login").write_text(java_properties_text(cluster.client_properties["java"]))
    where = ["--on", "kafka", "--bootstrap-server", cluster.bootstrap, "--command-config", str(tmp_path / "login")]
    assert [command_line(["run", str(tmp_path / "run.yaml"), *where, "--no-report"]) for _ in range(2)] == [0, 0]
    used = {each.transactional_id for each in admin.send(ApiKey.LIST_TRANSACTIONS, {}).transaction_states}
    assert len(used) == 2 and "payments" not in used
    assert ("again", 0) not in admin.leaders()


@pytest.mark.thorough
def test_clients_and_steps_may_only_name_topics_that_the_run_creates():
    more = "clients: {p1: {produce: own}}\nsteps: [{id: s, at: 1s, delete-records: {partition: own-0}}]"
    assert list(ownership_problems(plan("own", more))) == []
    undeclared = replace(plan("own", more), cluster=plan("other").cluster)
    assert [each.partition(":")[0] for each in ownership_problems(undeclared)] == ["clients/p1", "steps/s"]
