"""What the admin tools conclude from a broker's responses. The expected results are those of Kafka 4.2's tools."""

import time
from unittest.mock import Mock

import pytest

from fencepost.base.errors import ErrorCode
from fencepost.base.features import BROKER_VERSIONS, STREAMS_FEATURE, supported_features
from fencepost.cli import _run as command_line
from fencepost.lab.errors import LabError
from fencepost.protocol.wire import ApiKey, decode_response, encode_response
from fencepost.tools.admin.cluster import update_features
from fencepost.tools.admin.quorum_text import QuorumInfo, QuorumReplica, status_lines
from fencepost.tools.admin.release_levels import levels_of_release
from scripted_broker import ScriptedBroker

pytestmark = [pytest.mark.live, pytest.mark.thorough]


@pytest.fixture
def broker():
    with ScriptedBroker() as broker:
        yield broker


@pytest.fixture
def tool(broker, capsys):
    def run(command, exit_code=0):
        assert command_line([*command.split(), "--bootstrap-server", broker.address, "--timeout", "60000"]) == exit_code
        return [line.split() for line in capsys.readouterr().out.splitlines() if line]

    return run


def for_partition(**fields):
    return {"topics": [{"name": "t", "partitions": [{"partition_index": 0, **fields}]}]}


def script_open_transaction(broker, age_minutes, state="Empty", leader=1, **description):
    written_ms = int(time.time() - 60 * age_minutes) * 1000
    producer = {"producer_id": 7, "last_timestamp": written_ms, "current_txn_start_offset": 3}
    listing = {"transactional_id": "shop", "producer_id": 7, "transaction_state": state}
    broker.script |= {
        ApiKey.METADATA: [broker.metadata() | for_partition(leader_id=leader, replica_nodes=[1, 2])],
        ApiKey.DESCRIBE_PRODUCERS: [for_partition(active_producers=[producer])],
        ApiKey.LIST_TRANSACTIONS: [{"transaction_states": [listing] if state else []}],
        ApiKey.DESCRIBE_TRANSACTIONS: [{"transaction_states": [listing | description]}],
    }


@pytest.mark.parametrize(
    ("age_minutes", "state", "description", "is_hanging"),
    [
        (1, "Empty", {}, False),
        (16, "Empty", {}, True),
        (60, None, {}, True),
        (60, "Empty", {"error_code": ErrorCode.TRANSACTIONAL_ID_NOT_FOUND}, True),
        (60, "Ongoing", {"topics": [{"topic": "other", "partitions": [0]}]}, True),
        (60, "Ongoing", {"topics": [{"topic": "t", "partitions": [1]}]}, True),
        (60, "Ongoing", {"topics": [{"topic": "t", "partitions": [0]}]}, False),
        (60, "PrepareCommit", {"topics": [{"topic": "t", "partitions": [0]}]}, False),
    ],
)
def test_old_transaction_hangs_unless_its_coordinator_has_the_partition(
    broker, tool, *, age_minutes, state, description, is_hanging
):
    script_open_transaction(broker, age_minutes, state, **description)
    assert [row[:3] for row in tool("transactions find-hanging --topic t")[1:]] == [["t", "0", "7"]] * is_hanging


def test_find_hanging_searches_the_partitions_that_a_broker_follows(broker, tool):
    script_open_transaction(broker, 60, leader=2)
    assert tool("transactions find-hanging --broker-id 1")[1][:3] == ["t", "0", "7"]


def test_find_hanging_fails_for_what_it_cannot_search(broker, tool):
    script_open_transaction(broker, 60, leader=-1)
    assert tool("transactions find-hanging --topic t", exit_code=1) == []
    assert tool("transactions find-hanging --topic t --partition 9", exit_code=1) == []
    unknown = {"name": "t", "error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
    broker.script[ApiKey.METADATA] = [broker.metadata() | {"topics": [unknown]}]
    assert tool("transactions find-hanging --topic t", exit_code=1) == []


def test_abort_accepts_the_unknown_coordinator_epoch_that_find_hanging_prints(broker, tool):
    script_open_transaction(broker, 60)
    broker.script[ApiKey.WRITE_TXN_MARKERS] = [{"markers": [for_partition()]}]
    tool("transactions abort --topic t --partition 0 --producer-id 7 --producer-epoch 0 --coordinator-epoch -1")
    assert broker.requests(ApiKey.WRITE_TXN_MARKERS)[0].markers[0].coordinator_epoch == 0


@pytest.mark.parametrize(("epoch", "shown"), [(-1, "-"), (0, "0"), (4, "4")])
def test_verbose_group_description_has_the_committed_leader_epoch(broker, tool, epoch, shown):
    broker.script[ApiKey.DESCRIBE_GROUPS] = [{"groups": [{"group_id": "g", "group_state": "Empty"}]}]
    broker.script[ApiKey.OFFSET_FETCH] = [for_partition(committed_offset=9, committed_leader_epoch=epoch)]
    assert tool("consumer-groups --describe --group g --verbose")[1][:5] == ["g", "t", "0", shown, "9"]


def test_share_group_is_described_although_a_partition_has_no_leader(broker, tool):
    partitions = [{"start_offset": 10, "lag": 20}, {"partition_index": 1, "error_code": ErrorCode.LEADER_NOT_AVAILABLE}]
    topics = [{"topic_name": "t", "partitions": partitions}]
    broker.script[ApiKey.SHARE_GROUP_DESCRIBE] = [{"groups": [{"group_id": "g", "group_state": "Empty"}]}]
    broker.script[ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS] = [{"groups": [{"group_id": "g", "topics": topics}]}]
    assert tool("share-groups --describe --group g")[1:] == [["g", "t", "0", "10", "20"], ["g", "t", "1", "-", "-"]]


def test_replica_that_is_being_added_does_not_make_a_partition_under_replicated(broker, tool):
    broker.script |= {
        ApiKey.METADATA: [broker.metadata() | for_partition(leader_id=1, replica_nodes=[2, 1], isr_nodes=[1])],
        ApiKey.DESCRIBE_CONFIGS: [{"results": [{"configs": [{"name": "min.insync.replicas", "value": "1"}]}]}],
        ApiKey.LIST_PARTITION_REASSIGNMENTS: [for_partition(replicas=[2, 1], adding_replicas=[2])],
    }
    assert tool("topics --describe")[0][6:8] == ["ReplicationFactor:", "1"]
    assert tool("topics --describe --under-replicated-partitions") == []
    for response in {}, {"error_code": ErrorCode.CLUSTER_AUTHORIZATION_FAILED}:
        broker.script[ApiKey.LIST_PARTITION_REASSIGNMENTS] = [response]
        assert len(tool("topics --describe --under-replicated-partitions")) == 1


@pytest.mark.parametrize(("end_offset", "caught_up_ms", "shown"), [(-1, -1, "-1"), (9, 700, "0"), (8, 700, "300")])
def test_lag_time_is_that_of_the_voter_with_the_shortest_log(end_offset, caught_up_ms, shown):
    voters = QuorumReplica(1, 9, 1000, 1000), QuorumReplica(2, end_offset, caught_up_ms, caught_up_ms)
    assert ["MaxFollowerLagTimeMs:", shown] in map(str.split, status_lines(QuorumInfo("c", 1, 1, 9, voters, ())))


def test_plan_is_generated_for_brokers_of_which_only_some_have_a_rack(broker, tool, tmp_path):
    topics = tmp_path / "topics.json"
    topics.write_text('{"topics": [{"topic": "t"}]}')
    brokers = [broker.node, broker.node | {"node_id": 2, "rack": "a"}]
    broker.script[ApiKey.METADATA] = [{"brokers": brokers} | for_partition(leader_id=1, replica_nodes=[1])]
    broker.script[ApiKey.DESCRIBE_LOG_DIRS] = [{}]
    command = f"reassign-partitions --generate --topics-to-move-json-file {topics} --broker-list 1,2"
    assert "Proposed" in [row[0] for row in tool(command)]
    assert "Proposed" in [row[0] for row in tool(f"{command} --disable-rack-aware")]


def test_error_of_one_feature_fails_the_command():
    result = {"feature": "metadata.version", "error_code": ErrorCode.INVALID_UPDATE_VERSION}
    client = Mock(
        send=lambda api, _: decode_response(api, 1, bytes(5) + encode_response(api, 1, {"results": [result]}))
    )
    with pytest.raises(LabError, match=r"Could not change metadata\.version"):
        update_features(client, {"metadata.version": 29}, 1, validate_only=False)


@pytest.mark.parametrize("version", BROKER_VERSIONS)
def test_finalized_upgrade_has_the_levels_of_a_new_cluster(version):
    finalized = {name: level for name, level in levels_of_release(version).items() if level and name != STREAMS_FEATURE}
    initial = {name: feature.initial for name, feature in supported_features(version).items() if feature.initial}
    without_effect = {"share.version": 2} if version == "4.4" else {}
    assert finalized == initial | without_effect


def test_feature_may_be_named_twice_with_the_same_level(broker, tool):
    broker.script[ApiKey.UPDATE_FEATURES] = [{}]
    assert tool("features upgrade --feature share.version=1 --feature share.version=1")
    tool("features upgrade --feature share.version=1 --feature share.version=0", exit_code=2)


@pytest.mark.parametrize(("operation", "exit_code"), [("Read", 0), ("Describe", 2), ("Write", 2)])
def test_acl_role_accepts_only_an_operation_that_it_grants_on_every_resource(broker, operation, exit_code):
    broker.script[ApiKey.CREATE_ACLS] = [{"results": [{}, {}, {}]}]
    command = f"acls --add --allow-principal User:a --consumer --topic t --group g --operation {operation}"
    assert command_line([*command.split(), "--bootstrap-server", broker.address]) == exit_code


@pytest.mark.parametrize(
    "options", ["--idempotent --operation IdempotentWrite", "--topic t --operation Read --principal User:a"]
)
def test_acl_is_added_despite_a_redundant_option(broker, options):
    broker.script[ApiKey.CREATE_ACLS] = [{"results": [{}]}]
    command = f"acls --add --allow-principal User:a {options}"
    assert command_line([*command.split(), "--bootstrap-server", broker.address]) == 0


@pytest.mark.parametrize(
    ("code", "remedy"),
    [
        (ErrorCode.CLUSTER_AUTHORIZATION_FAILED, "Grant the user AlterConfigs"),
        (ErrorCode.INVALID_REQUEST, "Only producer_byte_rate"),
        (ErrorCode.REQUEST_TIMED_OUT, "Check the cluster"),
    ],
)
def test_remedy_for_a_rejected_quota_change_depends_on_the_error(broker, capsys, code, remedy):
    broker.script[ApiKey.ALTER_CLIENT_QUOTAS] = [{"entries": [{"error_code": code, "error_message": None}]}]
    change = ["--alter", "--client", "app", "--add-config", "producer_byte_rate=1"]
    assert command_line(["configs", *change, "--bootstrap-server", broker.address]) == 1
    assert f"{code.name}\n{remedy}" in capsys.readouterr().err
