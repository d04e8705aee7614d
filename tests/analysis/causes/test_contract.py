"""The anomalies that a configuration permits. For each guarantee, one case lacks it and a similar case has it."""

from __future__ import annotations

from dataclasses import replace

import pytest
from tests.analysis.outcomes.checker.histories import operations_of, poll, send

from fencepost.analysis.causes.contract import (
    COMMITTED_LOST,
    ISR_UNCOVERED,
    QUORUM_DAMAGED,
    RULES,
    Circumstances,
    permission,
)
from fencepost.analysis.causes.summary import summarize_history
from fencepost.analysis.cluster.setting import (
    LEGACY,
    ClientSetting,
    Setting,
    SettingError,
    TopicSetting,
    setting_from_json,
    setting_to_json,
)
from fencepost.analysis.logs.timeline import DiskFault
from fencepost.analysis.outcomes.checker import check_history
from fencepost.analysis.outcomes.findings import ANOMALIES

STRICT = Circumstances(
    ClientSetting(acks="all", idempotence=True, transactional=True, isolation="read_committed"),
    TopicSetting(replication_factor=3, min_insync_replicas=2),
    Setting(),
    DiskFault(),
)
CALM = DiskFault()
DARK = DiskFault(power_losses=1)


def client(**changes: object) -> Circumstances:
    return replace(STRICT, client=replace(STRICT.client, **changes))  # type: ignore[arg-type]


def topic(disk_faults: DiskFault = CALM, **changes: object) -> Circumstances:
    return replace(STRICT, topic=replace(STRICT.topic, **changes), disk_faults=disk_faults)  # type: ignore[arg-type]


def legacy(*names: str) -> Circumstances:
    return replace(STRICT, setting=Setting(legacy=names))


PERMITTED: list[tuple[str, Circumstances, str]] = [
    ("unseen", client(acks="0"), "acks=0"),
    ("unseen", client(acks="1"), "acks=1"),
    ("removed", topic(retention_ms=1000), "retention.ms"),
    ("inconsistent-offsets", client(acks="1"), "acks=1"),
    ("unseen", topic(unclean_leader_election=True), "unclean.leader.election.enable"),
    (COMMITTED_LOST, topic(unclean_leader_election=True), "unclean.leader.election.enable"),
    ("vanished", topic(DARK, min_insync_replicas=1), "min.insync.replicas=1"),
    ("unseen", topic(DARK, replication_factor=1), "replication factor 1"),
    ("unseen", replace(topic(DARK), setting=Setting(eligible_leader_replicas=False)), "eligible.leader.replicas"),
    ("unseen", topic(DiskFault(power_losses=2)), "at least min.insync.replicas"),
    ("unseen", topic(DiskFault(damaged_disks=2)), "at least min.insync.replicas"),
    (QUORUM_DAMAGED, topic(DiskFault(damaged_voters=1)), "a controller's disk was damaged"),
    ("unseen", topic(retention_ms=3000), "cleanup.policy=delete"),
    ("poll-skip", topic(retention_bytes=0, cleanup_policy="compact,delete"), "cleanup.policy=delete"),
    ("duplicate", client(idempotence=False), "enable.idempotence=false"),
    ("nonmonotonic-send", client(idempotence=False), "enable.idempotence=false"),
    ("int-send-skip", STRICT, "interleave"),
    ("group-repeat", STRICT, "resumes at its committed offset"),
    ("group-skip", client(group="g", commit="before"), "commits before processing"),
    ("group-skip", client(group="g", commit="before", stores_offsets_early=True), "enable.auto.offset.store"),
    ("group-skip", client(group="g", offset_reset="latest"), "auto.offset.reset=latest"),
    ("unseen", topic(forced_election=True), "an operator requested"),
    ("group-skip", topic(retention_ms=3000), "cleanup.policy=delete"),
    ("poll-skip", replace(topic(DARK, min_insync_replicas=1), subscribed=True), "a group moved"),
    ("poll-skip", replace(STRICT, subscribed=True), "a group moved"),
    ("aborted-read", client(isolation="read_uncommitted"), "isolation.level"),
    ("g0", STRICT, "isolate writes"),
    ("g1c-with-ww", STRICT, "isolate writes"),
    ("unseen", legacy("truncation"), "legacy truncation"),
    (COMMITTED_LOST, legacy("epoch-lookup"), "legacy epoch-lookup"),
    (ISR_UNCOVERED, legacy("high-watermark"), "legacy high-watermark"),
    ("nonmonotonic-poll", legacy("consumer-fencing"), "legacy consumer-fencing"),
    ("aborted-read", legacy("transaction-verification"), "legacy transaction-verification"),
    ("vanished", legacy("transaction-verification"), "legacy transaction-verification"),
]

PROMISED: list[tuple[str, Circumstances]] = [
    *(
        (anomaly, STRICT)
        for anomaly in (*ANOMALIES, COMMITTED_LOST)
        if anomaly not in ("int-send-skip", "group-repeat", "g0", "g1c-with-ww")
    ),
    ("vanished", client(acks="1")),
    (COMMITTED_LOST, client(acks="0")),
    ("unseen", topic(min_insync_replicas=1)),
    ("unseen", topic(retention_ms=3000, cleanup_policy="compact")),
    ("inconsistent-offsets", topic(retention_ms=3000)),
    ("unseen", topic(cleanup_policy="compact,delete", delete_retention_ms=0)),
    ("unseen", topic(DARK)),
    ("unseen", topic(DARK, min_insync_replicas=1, flush_messages=1)),
    ("unseen", topic(DiskFault(damaged_disks=1))),
    ("unseen", client(idempotence=False)),
    ("int-poll-skip", replace(STRICT, subscribed=True)),
    ("group-skip", client(acks="1", group="g")),
    ("g1c", client(isolation="read_uncommitted")),
    *((anomaly, legacy(*LEGACY)) for anomaly in ("g1c", "duplicate", "int-nonmonotonic-send", QUORUM_DAMAGED)),
    (ISR_UNCOVERED, legacy("truncation", "epoch-lookup")),
    ("unseen", legacy("consumer-fencing", "eligible-leader-replicas")),
    (QUORUM_DAMAGED, topic(DiskFault(power_losses=3, damaged_disks=3))),
]


@pytest.mark.parametrize(("anomaly", "asked", "reason"), PERMITTED)
def test_anomaly_is_permitted_without_its_guarantee(anomaly: str, asked: Circumstances, reason: str) -> None:
    answer = permission(anomaly, asked)
    assert answer is not None
    assert reason in answer.reason
    assert answer.source


@pytest.mark.parametrize(("anomaly", "asked"), PROMISED)
def test_anomaly_is_not_permitted_with_its_guarantee(anomaly: str, asked: Circumstances) -> None:
    assert permission(anomaly, asked) is None


def test_every_rule_names_known_anomalies_and_has_a_test_case() -> None:
    told = {answer.reason for anomaly, asked, _ in PERMITTED if (answer := permission(anomaly, asked)) is not None}
    for rule in RULES:
        assert {*rule.anomalies} <= {*ANOMALIES, "removed", COMMITTED_LOST, ISR_UNCOVERED, QUORUM_DAMAGED}
        assert rule.permission.reason in told, f"no row shows: {rule.permission.reason}"


def test_loss_is_permitted_only_on_partition_with_disk_fault() -> None:
    history = operations_of(
        send("p1", "a", 0, key="dark-0"),
        send("p1", "b", 0, key="calm-0"),
        poll("r", key="dark-0", final=True),
        poll("r", key="calm-0", final=True),
    )
    bug, permitted = summarize_history(check_history(history), Setting(), lambda key: DARK if key == "dark-0" else CALM)
    assert (bug.first_finding.key, bug.permitted) == ("calm-0", False)
    assert (permitted.first_finding.key, permitted.permitted) == ("dark-0", True)


def test_each_producer_is_evaluated_by_its_own_acks() -> None:
    history = operations_of(
        send("p1", "a", 0),
        send("p2", "b", 1),
        send("p1", "c", 2),
        send("p1", "d", 3),
        poll("r", (0, "a"), final=True),
    )
    setting = Setting(clients={"p1": ClientSetting(acks="1"), "p2": ClientSetting(acks="all")})
    bug, permitted = summarize_history(check_history(history), setting, lambda _: CALM)
    assert (bug.count, bug.permitted) == (1, False)
    assert bug.sentence == "1 acknowledged record lost: NOT PERMITTED, " + bug.reason
    assert "b was acknowledged to p2" in bug.first
    assert (permitted.count, permitted.permitted) == (2, True)
    assert permitted.sentence.startswith("2 acknowledged records lost: permitted, acks=1: the leader acknowledges")
    assert "c was acknowledged to p1" in permitted.first


def test_setting_round_trips_through_json() -> None:
    setting = Setting(
        clients={
            "p1": ClientSetting("1", False),
            "c1": ClientSetting(isolation="read_committed", group="g", commit="before"),
        },
        topics={
            "orders": TopicSetting(3, 2, True, 1),
            "other": TopicSetting(3, 1, False, None, "compact,delete", 9, 8, 7),
        },
        default_client=ClientSetting("0", False),
        default_topic=TopicSetting(3, 2),
        eligible_leader_replicas=False,
        legacy=("truncation",),
    )
    assert setting_from_json(setting_to_json(setting)) == setting


def test_producer_without_acks_all_is_not_idempotent() -> None:
    setting = setting_from_json({"type": "setting", "default-client": {"acks": 1}})
    assert setting.client("anybody") == ClientSetting("1", False)


@pytest.mark.parametrize(
    "row",
    [
        {"client": {}},
        {"clients": []},
        {"clients": {"p1": {"acks": 2}}},
        {"clients": {"p1": {"isolation.level": "serializable"}}},
        {"clients": {"w1": {"group.id": 7}}},
        {"clients": {"w1": {"group.id": "g", "commit": "never"}}},
        {"clients": {"p1": {"enable.idempotence": "yes"}}},
        {"topics": {"t": {"replication.factor": 0}}},
        {"topics": {"t": 3}},
        {"topics": {"t": {"cleanup.policy": "keep"}}},
        {"topics": {"t": {"delete.retention.ms": -1}}},
        {"eligible.leader.replicas": 1},
        {"legacy": "truncation"},
        {"legacy": ["truncaton"]},
    ],
)
def test_invalid_setting_is_rejected(row: dict[str, object]) -> None:
    with pytest.raises(SettingError):
        setting_from_json({"type": "setting", **row})


@pytest.mark.parametrize(
    ("retention", "kept", "is_permitted"),
    [
        (TopicSetting(retention_ms=0), "c", True),
        (TopicSetting(retention_bytes=1), "c", True),
        (TopicSetting(retention_ms=604_800_000), "c", False),
        (TopicSetting(retention_ms=0), "ac", False),
        (TopicSetting(retention_bytes=1), "ab", False),
    ],
)
def test_retention_explains_only_the_oldest_records(retention: TopicSetting, kept: str, is_permitted: bool) -> None:
    sends = [send("p1", value, offset) for offset, value in enumerate("abc")]
    history = operations_of(*sends, poll("r", *(("abc".index(value), value) for value in kept), final=True))
    summaries = summarize_history(check_history(history), Setting(default_topic=retention), lambda _: CALM)
    assert {one.permitted for one in summaries} == {is_permitted}
