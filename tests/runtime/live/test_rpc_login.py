"""A node with a login rejects gRPC calls without its credentials."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import pytest
from grpc_health.v1.health_pb2 import HealthCheckRequest
from grpc_health.v1.health_pb2_grpc import HealthStub
from tests.lab.targets.attached.stub_node import HOST, StubNode, in_event_loop
from tests.runtime.live.rpc_methods import FOR_BROKERS, FOR_CONTROLLERS, METHODS, SAMPLE, admitted

from fencepost.base.security.rpc_login import NO_LOGIN, RpcLogin, password_token
from fencepost.lab.errors import LabError
from fencepost.lab.security.certificates import make_authority, make_keystore
from fencepost.lab.security.credentials import prepare_access
from fencepost.lab.targets.attachment import find_target
from fencepost.lab.targets.local.rpc import open_lab_channel
from fencepost.rpc.watch_pb2 import Member
from fencepost.runtime.live.peers import login_interceptor
from fencepost.runtime.live.peers.certificate_token import certificate_token, is_trusted_token

pytestmark = pytest.mark.live

LOGIN = RpcLogin.of_users({"admin": "teapot"})
OTHER_LOGIN = RpcLogin.of_users({"admin": "kettle"})


def node_beside(peer, folder, *, is_broker=True, login=LOGIN):
    """Return a node with a login, whose cluster has `peer` as its other member."""
    node = StubNode(folder, login=login)
    identity = node.runtime.watch.identity()
    identity.peers.append(Member(node_id=1, host=HOST, rpc_port=peer.port, is_broker=is_broker))
    node.runtime.watch.identity = lambda: identity
    return node


@in_event_loop
async def test_every_method_but_the_health_check_needs_the_token(tmp_path, caplog):
    async with StubNode(tmp_path, login=LOGIN) as node, open_lab_channel("", HOST, node.port) as channel:
        assert await admitted(node.port, "", METHODS) == set()
        for wrong in (OTHER_LOGIN.token, LOGIN.token[:-1], "~"):
            assert await admitted(node.port, wrong) == set()
        assert await admitted(node.port, password_token({"app": "pw", "admin": "teapot"})) == SAMPLE
        response = await HealthStub(channel).Check(HealthCheckRequest())
        assert response.status == response.NOT_SERVING
    assert caplog.text.count("a broker without this node's credentials was rejected") == 1


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("peer_options", "is_broker", "token", "expected"),
    [
        pytest.param({}, True, "", FOR_CONTROLLERS | FOR_BROKERS, id="open-broker"),
        pytest.param({}, False, "", FOR_CONTROLLERS, id="controller-without-credentials"),
        pytest.param({"login": OTHER_LOGIN}, True, OTHER_LOGIN.token, FOR_CONTROLLERS | FOR_BROKERS, id="other-user"),
        pytest.param({"login": OTHER_LOGIN}, True, "", set(), id="no-user"),
        pytest.param({"cluster": "other"}, True, "", set(), id="reused-address"),
        pytest.param({"cluster": ""}, True, "", {"Watch.Identify"}, id="starting-controller"),
    ],
)
@in_event_loop
async def test_token_of_another_member_opens_only_what_it_needs(tmp_path, peer_options, is_broker, token, expected):
    async with StubNode(tmp_path, 1, **peer_options) as peer, node_beside(peer, tmp_path, is_broker=is_broker) as node:
        assert await admitted(node.port, token) == expected


@in_event_loop
async def test_records_need_the_token_once_the_last_open_broker_has_stopped(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(login_interceptor, "_RESULT_LIFETIME_S", 0)
    peer = StubNode(tmp_path, 1)
    async with node_beside(peer, tmp_path) as node:
        async with peer:
            assert await admitted(node.port, "", FOR_BROKERS) == FOR_BROKERS
            with pytest.raises(LabError, match="requires a login"):
                await find_target(node.address)
        assert await admitted(node.port, "", FOR_BROKERS) == set()
    assert caplog.text.count("node 1 needs no login") == 1


@in_event_loop
async def test_node_that_admits_other_nodes_serves_no_watcher_without_a_login(tmp_path):
    async with StubNode(tmp_path, login=replace(LOGIN, admits_nodes=True)) as node:
        assert await admitted(node.port) == FOR_CONTROLLERS | FOR_BROKERS
        assert await admitted(node.port, "", {"Watch.Trace", "Watch.SetFaultNote", "Lab.LosePower"}) == set()
        with pytest.raises(LabError, match="requires a login"):
            await find_target(node.address)


@pytest.mark.parametrize("broker_login", [NO_LOGIN, LOGIN, replace(LOGIN, admits_nodes=True)])
@in_event_loop
async def test_controller_accepts_the_watchers_of_its_brokers_even_while_those_are_down(tmp_path, broker_login):
    login, fault = replace(OTHER_LOGIN, admits_nodes=True, follows_brokers=True), {"Lab.SetLinkRules"}
    of_strangers = set() if broker_login.is_required else fault
    broker = StubNode(tmp_path, 1, login=broker_login)
    async with node_beside(broker, tmp_path, login=login) as controller:
        async with broker:
            assert await admitted(controller.port, "", fault) == of_strangers
            assert await admitted(controller.port, LOGIN.token, fault) == fault
        assert await admitted(controller.port, "guessed", fault) == of_strangers
        assert await admitted(controller.port, LOGIN.token, fault) == fault


def test_open_listener_beside_a_login_does_not_open_the_port(tmp_path):
    access = prepare_access(tmp_path, ["PLAINTEXT", "SASL_PLAINTEXT"], users_file=None, given={})
    assert access.rpc_login == RpcLogin.of_users({"admin": access.users["admin"]})


@in_event_loop
async def test_attach_needs_the_super_users_password(tmp_path):
    access = prepare_access(tmp_path / "security", ["SASL_PLAINTEXT"], users_file=None, given={})
    (tmp_path / "users.properties").write_text(f"admin=wrong\nclient={access.users['client']}\n")
    async with StubNode(tmp_path, login=access.rpc_login) as node:
        with pytest.raises(LabError, match="rejected the credentials"):
            await find_target(node.address, str(tmp_path))
        target = (await find_target(node.address, str(tmp_path / "security")))(name="", directory=None, trace=True)
        try:
            await target.start()
            assert not target.tracing.problem("n0")
            assert await find_target(**target.attachment), "a scenario attaches with these arguments"
        finally:
            await target.close()


def test_certificate_token_needs_the_key_of_a_valid_trusted_certificate(tmp_path):
    def token(authority, name, **validity):
        make_keystore(tmp_path / authority / name, [HOST], **validity)
        return certificate_token((tmp_path / authority / name).read_bytes())

    for authority in ("own", "other"):
        (tmp_path / authority).mkdir()
        make_authority(tmp_path / authority, [])
    is_trusted = partial(is_trusted_token, truststore=(tmp_path / "own" / "ca.pem").read_bytes())
    valid, foreign = token("own", "valid"), token("other", "foreign")
    public_part = valid.partition(".")[2]
    assert is_trusted(valid)
    assert not is_trusted(foreign)
    assert not is_trusted(token("own", "expired", days=-1))
    assert not is_trusted(f"{foreign.partition('.')[0]}.{public_part}"), "signed with another key"
    assert not is_trusted(f"{foreign}.{public_part}"), "not issued by the next certificate"
    assert not any(map(is_trusted, ("", ".", "é", public_part, valid[:-8], LOGIN.token)))
