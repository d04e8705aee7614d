"""Which requests of a classic member renew its session, as in the Kafka class that the table names."""

import pytest
from driven_groups import GROUP, ORDERS, SESSION_MS, DrivenGroups

from fencepost.base.errors import ErrorCode
from fencepost.server.groups import CommitOffset, MemberIdentity


def heartbeat(groups, member_id):
    return groups.heartbeat(member_id, 1)


def repeated_join(groups, member_id):
    return groups.response(groups.join(member_id)).error


def repeated_sync(groups, member_id):
    return groups.response(groups.sync(member_id, 1)).error


def commit(groups, member_id):
    return groups.commit(7, member_id, 1)


def transactional_commit(groups, member_id):
    identity, commits = MemberIdentity(member_id, None, 1), {ORDERS: CommitOffset(7)}
    token = groups.submit(
        lambda token: groups.shard.commit(token, GROUP, identity, commits, groups.now, producer=(5, 0))
    )
    return groups.response(token)[ORDERS]


@pytest.mark.parametrize(
    ("kafka_class", "send", "renews"),
    [
        ("GroupMetadataManager", heartbeat, True),
        ("GroupMetadataManager", repeated_join, False),
        ("GroupMetadataManager", repeated_sync, False),
        ("OffsetMetadataManager", commit, True),
        ("OffsetMetadataManager", transactional_commit, False),
    ],
)
def test_session_of_a_follower_in_a_stable_group(kafka_class, send, renews):
    groups = DrivenGroups()
    leader, follower = groups.form(2)
    groups.sleep(SESSION_MS - 1000)
    assert heartbeat(groups, leader) is send(groups, follower) is ErrorCode.NONE
    groups.sleep(2000)
    assert heartbeat(groups, follower) is (ErrorCode.NONE if renews else ErrorCode.UNKNOWN_MEMBER_ID)
