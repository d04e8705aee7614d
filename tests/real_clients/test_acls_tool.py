"""`fencepost acls` against a cluster that has an authorizer, with the properties file of Java's clients."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from secure_cluster import TOPIC, SecureCluster, produce_with_librdkafka
from tests.cli.in_process import run_in_process

pytestmark = [pytest.mark.live, pytest.mark.thorough]


@pytest.fixture(scope="module")
def secure(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecureCluster]:
    cluster = SecureCluster(tmp_path_factory.mktemp("acls"), "--security", "both")
    yield cluster
    cluster.close()


def acls(cluster: SecureCluster, *words: str, user: str = "admin", exit_code: int = 0) -> str:
    config = str(cluster.data / "security" / f"{user}.properties")
    done = run_in_process("acls", "--bootstrap-server", cluster.bootstrap, "--command-config", config, *words)
    assert done.returncode == exit_code, done
    return done.stdout + done.stderr


def test_entries_are_added_listed_and_removed(secure: SecureCluster) -> None:
    client = secure.properties("librdkafka")
    assert produce_with_librdkafka(secure.bootstrap, client) == ""
    added = acls(secure, "--add", "--allow-principal", "User:alice", "--producer", "--topic", TOPIC)
    resource = f"ResourcePattern(resourceType=TOPIC, name={TOPIC}, patternType=LITERAL)"
    assert f"Adding ACLs for resource `{resource}`" in added
    assert "principal=User:alice, host=*, operation=WRITE, permissionType=ALLOW" in acls(secure, "--list")
    assert "TOPIC_AUTHORIZATION_FAILED" in produce_with_librdkafka(secure.bootstrap, client)
    acls(secure, "--remove", "--force", "--topic", TOPIC)
    assert acls(secure, "--list") == ""
    assert produce_with_librdkafka(secure.bootstrap, client) == ""


def test_invalid_acl_options_are_usage_errors(secure: SecureCluster) -> None:
    assert "at least one resource" in acls(secure, "--add", "--allow-principal", "User:alice", exit_code=2)
    assert "Unknown operation Eat" in acls(
        secure, "--add", "--allow-principal", "User:a", "--operation", "Eat", "--topic", "t", exit_code=2
    )
    rejected = acls(
        secure, "--add", "--allow-principal", "User:a", "--operation", "Create", "--group", "g", exit_code=2
    )
    assert "Resources of type GROUP have no operation CREATE" in rejected
