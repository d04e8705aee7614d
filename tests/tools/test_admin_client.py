"""Routing, retries and client properties of the admin tools, against scripted brokers."""

from contextlib import nullcontext

import pytest

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.cli import _run as command_line
from fencepost.client.consumer.wire import write_assignment
from fencepost.lab import LabError
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.group_text import GroupListing
from fencepost.tools.admin.groups import GroupCalls, LogBound
from fencepost.tools.admin.reassignments import ReassignmentCalls
from fencepost.tools.admin.scram_users import alter_passwords
from fencepost.tools.admin.share_groups import SHARE, ShareGroupCalls
from fencepost.tools.admin.topics import add_partitions, create_topic, delete_topics
from fencepost.tools.client.protocol_client import ProtocolClient
from fencepost.ui.console.group_descriptions import describe_groups, list_groups
from scripted_broker import DISCONNECT, SILENCE, ScriptedBroker

TIMEOUT_MS = 60_000


@pytest.fixture(autouse=True)
def _no_backoff(monkeypatch):
    monkeypatch.setattr("fencepost.lab.client.router._BACKOFF_S", 0)


@pytest.fixture
def broker():
    with ScriptedBroker() as broker:
        yield broker


@pytest.fixture
def other():
    with ScriptedBroker(2) as broker:
        yield broker


@pytest.fixture
def client(broker):
    with ProtocolClient(broker.address, TIMEOUT_MS) as client:
        yield client


def for_partitions(*partitions):
    return {"topics": [{"name": "t", "partitions": partitions}]}


def committed(offset, error=ErrorCode.NONE):
    return for_partitions({"partition_index": 0, "committed_offset": offset, "metadata": "", "error_code": error})


@pytest.mark.parametrize("failure", [{"error_code": ErrorCode.NOT_COORDINATOR}, DISCONNECT], ids=["error", "closed"])
def test_request_follows_the_coordinator_to_another_broker(broker, other, client, failure):
    broker.script |= {
        ApiKey.METADATA: [broker.metadata(other)],
        ApiKey.FIND_COORDINATOR: [{"error_code": ErrorCode.COORDINATOR_NOT_AVAILABLE}, broker.node, other.node],
        ApiKey.OFFSET_FETCH: [failure],
    }
    other.script[ApiKey.OFFSET_FETCH] = [{"error_code": ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}, committed(7)]
    assert GroupCalls(client).committed("g") == {("t", 0): 7}


def test_request_goes_to_the_controller_if_a_broker_does_not_forward_it(broker, other, client):
    broker.script[ApiKey.METADATA] = [broker.metadata(other, controller_id=2)]
    broker.script[ApiKey.DELETE_TOPICS] = [{"responses": [{"name": "t", "error_code": ErrorCode.NOT_CONTROLLER}]}]
    other.script[ApiKey.DELETE_TOPICS] = [{"responses": [{"name": "t"}]}]
    delete_topics(client, ["t"])
    assert [request.topic_names for request in other.requests(ApiKey.DELETE_TOPICS)] == [("t",)]


def test_failover_error_is_reported_after_the_timeout(broker, client):
    broker.script[ApiKey.OFFSET_FETCH] = [{"error_code": ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}]
    client._router._retry_for_s = 0
    with pytest.raises(LabError, match="COORDINATOR_LOAD_IN_PROGRESS"):
        GroupCalls(client).committed("g")


def test_denied_coordinator_lookup_is_not_retried(broker, client):
    broker.script[ApiKey.FIND_COORDINATOR] = [{"error_code": ErrorCode.GROUP_AUTHORIZATION_FAILED}]
    with pytest.raises(LabError, match="g: GROUP_AUTHORIZATION_FAILED") as raised:
        GroupCalls(client).committed("g")
    assert (raised.value.exit_code, len(broker.requests(ApiKey.FIND_COORDINATOR))) == (1, 1)


def test_denied_group_does_not_prevent_deleting_the_others(broker, client):
    broker.script[ApiKey.FIND_COORDINATOR] = [{"error_code": ErrorCode.GROUP_AUTHORIZATION_FAILED}, broker.node]
    broker.script[ApiKey.DELETE_GROUPS] = [{"results": [{"group_id": "b"}]}]
    broker.script[ApiKey.LIST_GROUPS] = [{"groups": [{"group_id": "b"}]}]
    assert GroupCalls(client).delete(["a", "b"]) == {"a": "GROUP_AUTHORIZATION_FAILED", "b": ""}


def test_denied_acl_listing_is_not_shown_as_empty(broker, capsys):
    broker.script[ApiKey.DESCRIBE_ACLS] = [{"error_code": ErrorCode.CLUSTER_AUTHORIZATION_FAILED}]
    assert command_line(["acls", "--list", "--bootstrap-server", broker.address]) == 1
    assert "CLUSTER_AUTHORIZATION_FAILED" in capsys.readouterr().err


def test_partition_error_is_not_shown_as_a_missing_offset(broker, client):
    broker.script[ApiKey.OFFSET_FETCH] = [committed(-1, ErrorCode.REQUEST_TIMED_OUT)]
    with pytest.raises(LabError, match="REQUEST_TIMED_OUT"):
        GroupCalls(client).committed("g")


def test_group_listing_timeout_suggests_tls_or_login(broker):
    broker.next_response = lambda _api: SILENCE
    with ProtocolClient(broker.address, 50) as client, pytest.raises(LabError, match="timed out") as raised:
        GroupCalls(client).listings()
    assert "requires TLS or a SASL login" in raised.value.remedy


def test_listing_has_the_consumer_groups_of_all_brokers(broker, other, client):
    def group(name, protocol_type, kind, state):
        return {"group_id": name, "protocol_type": protocol_type, "group_type": kind, "group_state": state}

    broker.script[ApiKey.METADATA] = [broker.metadata(other)]
    broker.script[ApiKey.LIST_GROUPS] = [
        {"groups": [group("b", "consumer", "consumer", "Assigning"), group("queue", "share", "share", "Empty")]}
    ]
    other.script[ApiKey.LIST_GROUPS] = [
        {"groups": [group("a", "", "classic", "Empty"), group("workers", "connect", "classic", "Stable")]}
    ]
    assert GroupCalls(client).listings() == [
        GroupListing("a", "Classic", "Empty"),
        GroupListing("b", "Consumer", "Assigning"),
    ]


@pytest.mark.parametrize(
    ("protocol_type", "encoded", "assignment"),
    [
        ("consumer", write_assignment([TopicPartition("t", 1)]), (("t", 1),)),
        ("consumer", b"", ()),
        ("connect", b"another format", ()),
    ],
)
def test_classic_group_is_described_without_consumer_group_describe(broker, client, protocol_type, encoded, assignment):
    members = [{"member_id": "m", "member_assignment": encoded}]
    group = {"group_id": "g", "group_state": "Stable", "protocol_type": protocol_type, "members": members}
    broker.script[ApiKey.DESCRIBE_GROUPS] = [{"groups": [group]}]
    (described,) = GroupCalls(client).describe(["g"])
    assert (described.coordinator, described.members[0].assignment) == (f"{broker.address}  (1)", assignment)


def test_leaderless_partition_does_not_hide_other_offsets(broker, client):
    broker.script[ApiKey.METADATA] = [broker.metadata(t=[-1, 1])]
    broker.script[ApiKey.LIST_OFFSETS] = [
        for_partitions({"partition_index": 1, "error_code": ErrorCode.NOT_LEADER_OR_FOLLOWER}),
        for_partitions({"partition_index": 1, "offset": 7}),
    ]
    calls, partitions = GroupCalls(client), [("t", 0), ("t", 1)]
    assert calls.log_ends_of_each({"g": partitions}) == {"g": {("t", 1): 7}}
    with pytest.raises(LabError, match="without a leader: t-0"):
        calls.ends(partitions, LogBound.LATEST)
    with pytest.raises(LabError, match="there is no partition u-0"):
        calls.ends([*partitions, ("u", 0)], LogBound.LATEST)
    assert not any(request.allow_auto_topic_creation for request in broker.requests(ApiKey.METADATA) if request.topics)


REJECTING = ["topics --describe", "topics --list", "configs --describe --entity-type topics", "acls --list"]


def run(broker, command, *properties):
    broker.script |= {ApiKey.DESCRIBE_ACLS: [{}], ApiKey.LIST_GROUPS: [{}]}
    given = [f"--command-property={each}" for each in properties]
    return command_line([*command.split(), "--bootstrap-server", broker.address, *given])


@pytest.mark.parametrize("command", [*REJECTING, "consumer-groups --list", "share-groups --list"])
def test_requests_carry_the_configured_client_id(broker, command):
    assert run(broker, command, "client.id=billing") == 0
    assert {client_id for _, client_id, _ in broker.received} == {"billing"}


@pytest.mark.parametrize("command", [*REJECTING, "consumer-groups --list"])
def test_unknown_property_is_rejected_before_connecting(broker, command, capsys):
    assert run(broker, command, "security.protocl=SSL") == 2
    assert "Did you mean security.protocol?" in capsys.readouterr().err
    assert broker.received == []


@pytest.mark.parametrize("command", ["share-groups --list", "configs --describe --entity-type clients"])
def test_other_tools_warn_about_an_unknown_property(broker, command, capsys):
    broker.script[ApiKey.DESCRIBE_CLIENT_QUOTAS] = [{"entries": []}]
    assert run(broker, command, "security.protocl=SSL") == 0
    assert "Did you mean security.protocol?" in capsys.readouterr().err


def test_properties_of_other_clients_are_accepted(broker, capsys):
    assert run(broker, "topics --list", "acks=all", "request.timeout.ms=2147483647", "ssl.curves.list=X25519") == 0
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("command", [*REJECTING, "consumer-groups --list"])
def test_starting_broker_that_closes_connections_is_retried(broker, command):
    failures, respond = [DISCONNECT] * 3, broker.next_response
    broker.next_response = lambda api: failures.pop() if failures else respond(api)
    assert run(broker, command) == 0


def test_server_that_keeps_closing_connections_is_reported_after_the_timeout(broker, capsys):
    broker.next_response = lambda _api: DISCONNECT
    assert run(broker, "topics --list --timeout 50") == 1
    assert f"No response from a broker at {broker.address}" in capsys.readouterr().err


def with_partitions(count):
    return for_partitions(*({"partition_index": index, "replica_nodes": [1]} for index in range(count)))


@pytest.mark.parametrize(
    ("lookup", "lost", "is_created"),
    [
        (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, [DISCONNECT], True),
        (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, [], False),
        (ErrorCode.NONE, [DISCONNECT], False),
        (ErrorCode.TOPIC_AUTHORIZATION_FAILED, [DISCONNECT], False),
    ],
    ids=["own-effect", "another-client", "existed", "unknown"],
)
def test_existing_topic_counts_as_created_only_by_a_lost_attempt(broker, client, lookup, lost, is_created):
    broker.script[ApiKey.METADATA] = [{"topics": [{"name": "t", "error_code": lookup}]}, with_partitions(1)]
    exists = {"topics": [{"name": "t", "error_code": ErrorCode.TOPIC_ALREADY_EXISTS}]}
    broker.script[ApiKey.CREATE_TOPICS] = [*lost, exists]
    assert create_topic(client, "t", 1, 1, None, configs={}, if_not_exists=True) == is_created


@pytest.mark.parametrize(("partitions", "is_created"), [(None, True), (2, True), (3, False)])
def test_retried_creation_succeeds_only_if_the_topic_is_as_stated(broker, client, partitions, is_created):
    unknown = {"topics": [{"name": "t", "error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}]}
    exists = {"topics": [{"name": "t", "error_code": ErrorCode.TOPIC_ALREADY_EXISTS}]}
    broker.script[ApiKey.METADATA] = [unknown, unknown, with_partitions(2)]  # the broker lags once
    broker.script[ApiKey.CREATE_TOPICS] = [DISCONNECT, exists]
    assert create_topic(client, "t", partitions, None, None, configs={}, if_not_exists=True) == is_created


@pytest.mark.parametrize(
    ("found", "assignment", "is_added"),
    [(2, None, True), (3, None, False), (2, [[1], [1]], True), (2, [[1], [2]], False)],
)
def test_retried_addition_succeeds_only_if_the_partitions_are_as_stated(broker, client, found, assignment, is_added):
    invalid = {"results": [{"name": "t", "error_code": ErrorCode.INVALID_PARTITIONS}]}
    broker.script[ApiKey.METADATA] = [with_partitions(count) for count in (1, 1, found)]  # the broker lags once
    broker.script[ApiKey.CREATE_PARTITIONS] = [DISCONNECT, invalid]
    with nullcontext() if is_added else pytest.raises(LabError, match="INVALID_PARTITIONS"):
        add_partitions(client, ["t"], 2, assignment)


@pytest.mark.parametrize("listed", ["g", "other"])
def test_retried_deletion_of_a_group_succeeds_only_if_it_existed(broker, client, listed):
    broker.script[ApiKey.LIST_GROUPS] = [{"groups": [{"group_id": listed}]}]
    gone = {"results": [{"group_id": "g", "error_code": ErrorCode.GROUP_ID_NOT_FOUND}]}
    broker.script[ApiKey.DELETE_GROUPS] = [DISCONNECT, gone]
    assert (GroupCalls(client).delete(["g"]) == {"g": ""}) == (listed == "g")


@pytest.mark.parametrize("existed", [False, True])
def test_retried_deletion_of_a_password_succeeds_only_if_it_existed(broker, client, existed):
    credentials = [{"mechanism": 1, "iterations": 4096}] if existed else []
    described = {"results": [{"user": "u", "credential_infos": credentials}]}
    gone = {"results": [{"user": "u", "error_code": ErrorCode.RESOURCE_NOT_FOUND, "error_message": "no password"}]}
    broker.script[ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS] = [described]
    broker.script[ApiKey.ALTER_USER_SCRAM_CREDENTIALS] = [DISCONNECT, gone]
    with nullcontext() if existed else pytest.raises(LabError, match="no password"):
        alter_passwords(client, "u", {}, ["SCRAM-SHA-256"])


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.parametrize("moving", [0, 1])
def test_retried_cancellation_succeeds_only_if_the_partition_was_moving(broker, client, moving):
    broker.script[ApiKey.LIST_PARTITION_REASSIGNMENTS] = [for_partitions({"partition_index": moving, "replicas": [1]})]
    gone = for_partitions({"partition_index": 0, "error_code": ErrorCode.NO_REASSIGNMENT_IN_PROGRESS})
    broker.script[ApiKey.ALTER_PARTITION_REASSIGNMENTS] = [DISCONNECT, {"responses": gone["topics"]}]
    errors = ReassignmentCalls(client).alter({TopicPartition("t", 0): None})
    assert bool(errors) == (moving != 0)


def descriptions(*names, **errors):
    groups = [{"group_id": name, "group_state": "Empty", "protocol_type": "consumer"} for name in names]
    return {"groups": [*groups, *({"group_id": name, "error_code": error} for name, error in errors.items())]}


def test_groups_are_described_together_and_only_a_moved_one_is_retried(broker, other, client):
    broker.script[ApiKey.FIND_COORDINATOR] = [broker.node, broker.node, broker.node, other.node]
    broker.script[ApiKey.DESCRIBE_GROUPS] = [descriptions("a", "c", b=ErrorCode.NOT_COORDINATOR)]
    other.script[ApiKey.DESCRIBE_GROUPS] = [descriptions("b")]
    groups = GroupCalls(client).describe(["a", "b", "c"])
    assert [(group.name, group.coordinator[-3:]) for group in groups] == [("a", "(1)"), ("b", "(2)"), ("c", "(1)")]
    assert [request.groups for request in broker.requests(ApiKey.DESCRIBE_GROUPS)] == [("a", "b", "c")]
    assert len(broker.requests(ApiKey.FIND_COORDINATOR)) == 4


def test_unavailable_coordinator_does_not_hide_other_groups(broker, other, client):
    unavailable = {"error_code": ErrorCode.COORDINATOR_NOT_AVAILABLE}
    broker.script[ApiKey.FIND_COORDINATOR] = [unavailable, other.node, broker.node]
    other.script[ApiKey.DESCRIBE_GROUPS] = [DISCONNECT]
    broker.script[ApiKey.DESCRIBE_GROUPS] = [descriptions("c")]
    client._router._retry_for_s = 0
    described = GroupCalls(client).describe_each(["a", "b", "c"])
    assert [isinstance(group, LabError) for group in described.values()] == [True, True, False]


def test_unreachable_leader_fails_only_the_groups_that_read_from_it(broker, other, client):
    broker.script |= {
        ApiKey.METADATA: [broker.metadata(other, t=[2, 1])],
        ApiKey.DESCRIBE_GROUPS: [descriptions("a", "b")],
        ApiKey.OFFSET_FETCH: [committed(3), for_partitions({"partition_index": 1, "committed_offset": 4})],
        ApiKey.LIST_OFFSETS: [for_partitions({"partition_index": 1, "offset": 7})],
    }
    other.script[ApiKey.LIST_OFFSETS] = [DISCONNECT]
    client._router._retry_for_s = 0
    calls = GroupCalls(client)
    positions = calls.positions(calls.describe(["a", "b"]))
    assert isinstance(positions["a"], LabError)
    assert positions["b"].ends == {("t", 1): 7}


def test_command_prints_the_other_groups_and_names_those_that_failed(broker, capsys):
    denied = ErrorCode.GROUP_AUTHORIZATION_FAILED
    broker.script |= {
        ApiKey.METADATA: [broker.metadata(t=[1])],
        ApiKey.FIND_COORDINATOR: [{"error_code": denied}, broker.node],
        ApiKey.DESCRIBE_GROUPS: [descriptions("c", "d", b=denied)],
        ApiKey.OFFSET_FETCH: [{"error_code": denied}, committed(3)],
        ApiKey.LIST_OFFSETS: [for_partitions({"partition_index": 0, "offset": 7})],
    }
    groups = [f"--group={name}" for name in "abcd"]
    assert command_line(["consumer-groups", "--describe", *groups, "--bootstrap-server", broker.address]) == 1
    output = capsys.readouterr()
    assert output.out.splitlines()[-1].split()[:6] == ["d", "t", "0", "3", "7", "4"]
    assert [f"Could not describe '{name}'" in output.err for name in "abcd"] == [True, True, True, False]


def test_web_listing_keeps_the_groups_after_one_that_failed(broker, client):
    broker.script |= {
        ApiKey.METADATA: [broker.metadata(t=[1])],
        ApiKey.DESCRIBE_GROUPS: [descriptions("b", a=ErrorCode.GROUP_AUTHORIZATION_FAILED)],
        ApiKey.OFFSET_FETCH: [committed(3)],
        ApiKey.LIST_OFFSETS: [for_partitions({"partition_index": 0, "offset": 7})],
    }
    groups = describe_groups(client, [GroupListing(name, "Classic", "Empty") for name in "ab"])
    assert isinstance(groups["a"], LabError)
    assert groups["b"]["lag"] == 4


def test_coordinators_and_offsets_take_one_request_for_all_groups(broker, client):
    denied = {"error_code": ErrorCode.GROUP_AUTHORIZATION_FAILED}
    located = [{"key": "a", **denied}, *({"key": name, **broker.node} for name in "bcd")]
    fetched = [{"group_id": "b", **denied}, {"group_id": "d", **committed(5)}, {"group_id": "c", **committed(3)}]
    broker.max_versions.clear()
    broker.script |= {
        ApiKey.METADATA: [broker.metadata(t=[1])],
        ApiKey.FIND_COORDINATOR: [{"coordinators": located}],
        ApiKey.DESCRIBE_GROUPS: [descriptions("b", "c", "d")],
        ApiKey.OFFSET_FETCH: [{"groups": fetched}],
        ApiKey.LIST_OFFSETS: [for_partitions({"partition_index": 0, "offset": 7})],
    }
    groups = describe_groups(client, [GroupListing(name, "Classic", "Empty") for name in "abcd"])
    assert [None if isinstance(group, LabError) else group["lag"] for group in groups.values()] == [None, None, 4, 2]
    assert [len(broker.requests(api)) for api in (ApiKey.FIND_COORDINATOR, ApiKey.OFFSET_FETCH)] == [1, 1]


def test_share_groups_are_described_together_and_a_missing_one_hides_no_other(broker, capsys):
    missing = {"group_id": "a", "error_code": ErrorCode.GROUP_ID_NOT_FOUND}
    existing = [{"group_id": name, "group_state": "Empty"} for name in ("first", "second")]
    broker.script[ApiKey.SHARE_GROUP_DESCRIBE] = [{"groups": [missing, *existing]}]
    groups = ["--group=a", "--group=first", "--group=second"]
    assert command_line(["share-groups", "--describe", "--state", *groups, "--bootstrap-server", broker.address]) == 1
    output = capsys.readouterr()
    assert "first" in output.out and "second" in output.out
    assert "there is no share group 'a'" in output.err
    assert len(broker.requests(ApiKey.SHARE_GROUP_DESCRIBE)) == 1


def share_starts(**offsets):
    def topics(offset):
        return [{"topic_name": "t", "partitions": [{"partition_index": 0, "start_offset": offset, "lag": 7 - offset}]}]

    return {"groups": [{"group_id": name, "topics": topics(offset)} for name, offset in offsets.items()]}


def test_web_listing_asks_for_share_groups_together(broker, client):
    denied = {"group_id": "a", "error_code": ErrorCode.GROUP_AUTHORIZATION_FAILED}
    script = {
        ApiKey.SHARE_GROUP_DESCRIBE: [{"groups": [denied, {"group_id": "b"}, {"group_id": "c"}]}],
        ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS: [share_starts(b=3, c=5)],
        ApiKey.LIST_OFFSETS: [for_partitions({"partition_index": 0, "offset": 7})],
    }
    broker.script |= {ApiKey.METADATA: [broker.metadata(t=[1])], **script}
    groups = describe_groups(client, [GroupListing(name, SHARE, "Empty") for name in "abc"])
    assert isinstance(groups["a"], LabError)
    assert [(groups[name]["lag"], groups[name]["offsets"][0]["end"]) for name in "bc"] == [(4, 7), (2, 7)]
    assert [len(broker.requests(api)) for api in script] == [1, 1, 1]


def test_share_group_whose_offsets_time_out_hides_no_other(broker, client):
    broker.script[ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS] = [DISCONNECT, DISCONNECT, share_starts(b=3)]
    client._router._retry_for_s = 0
    starts = ShareGroupCalls(client).starts_of_each(["a", "b"])
    assert isinstance(starts["a"], LabError)
    assert [start.offset for start in starts["b"]] == [3]


def test_web_listing_keeps_the_groups_of_other_brokers_while_one_is_loading(broker, other, client):
    broker.script[ApiKey.METADATA] = [broker.metadata(other)]
    broker.script[ApiKey.LIST_GROUPS] = [{"error_code": ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}]
    other.script[ApiKey.LIST_GROUPS] = [{"groups": [{"group_id": "g", "protocol_type": "consumer"}]}]
    client._router._retry_for_s, errors = 0, []
    assert [listing.name for listing in list_groups(client, errors)] == ["g"]
    assert ["COORDINATOR_LOAD_IN_PROGRESS" in error.cause for error in errors] == [True]
    with pytest.raises(LabError):
        list_groups(client)
