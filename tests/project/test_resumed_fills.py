"""A resumed fill writes each missing record once, or is rejected."""

import json
from uuid import UUID

import pytest

from fencepost.lab import LabError, numbered_cluster
from fencepost.lab.targets.stored_replica import StoredBatch, StoredReplica
from fencepost.project.fills import Fill, plan_fill
from fencepost.project.state import Applied, CurrentState
from fencepost.protocol.records import build_batch
from fencepost.scenario.language.keys.cluster import Topic
from fencepost.scenario.workloads.topic_files import InitialRecord, TopicFiles
from fencepost.server.metadata import MetadataImage, TopicState

SPEC = numbered_cluster(1, 1)
LINES = [{"key": f"customer-{number}", "value": f"order-{number}"} for number in range(12)]
APPLICATION = InitialRecord(0, b"other", b"from an application")


def log_of(records, **fields):
    contents = [
        bytes(build_batch([(each.key, each.value, each.headers)], timestamp_ms=each.timestamp_ms or 5))
        for each in records
    ]
    return StoredReplica(tuple(StoredBatch(0, 0, 0, 0, content) for content in contents), **fields)


@pytest.fixture
def resume(tmp_path):
    """Interrupt the fill of `before` after the records at `written`, and return what `after` then writes."""

    def files(records, partitions=2, **keys):
        if isinstance(records, list):
            (tmp_path / "orders.jsonl").write_text("".join(json.dumps(line) + "\n" for line in records))
            records = str(tmp_path / "orders.jsonl")
        return TopicFiles("orders", Topic.model_validate({"partitions": partitions, "records": records, **keys}), SPEC)

    def run(before, after, written=range(5), *, others=(), schema_ids=(1, 1), **log_fields):
        first_ids, ids = ({"orders-value": schema_id} for schema_id in schema_ids)
        first = Fill(files(**before))
        stored = [each for position, each in enumerate(first.records(first_ids)) if position in written] + [*others]
        logs = [log_of([each for each in stored if each.partition == index], **log_fields) for index in range(2)]
        applied = Applied(fill_digests={"orders": first.digest(first_ids)})
        image = MetadataImage(1, 1, "c", topics={"orders": TopicState("orders", UUID(int=1), ())})
        state = CurrentState(SPEC, applied, image, tmp_path, {}, (), unfilled_logs={"orders": logs})
        return list(plan_fill(files(**after), ids, state, {}).records(ids))

    return run


def values(records):
    return [record.value.decode() for record in records]


@pytest.mark.parametrize("partitions", [2, 3, 7])
def test_more_partitions_and_records_of_an_application_change_nothing(resume, partitions):
    missing = resume({"records": LINES}, {"records": LINES, "partitions": partitions}, others=[APPLICATION])
    assert values(missing) == [line["value"] for line in LINES[5:]]


def test_generated_records_continue_with_more_partitions_and_a_higher_count(resume):
    assert len(resume({"records": 9}, {"records": 20, "partitions": 3})) == 15


def test_reordered_and_added_lines_are_written_once(resume):
    missing = resume({"records": LINES[:8]}, {"records": LINES[::-1]})
    assert values(missing) == [line["value"] for line in LINES[:4:-1]]


def test_equal_records_are_told_apart_by_partition_and_timestamp(resume):
    same = {"records": [{"value": "tick"}] * 4}
    assert [record.partition for record in resume(same, same, written=[1, 3])] == [0, 0]
    timed = {"records": [{"value": "tick", "timestamp": 10**12 + number} for number in range(4)]}
    missing = resume(timed, {**timed, "partitions": 3}, written=[1, 3])
    assert [record.timestamp_ms % 10 for record in missing] == [0, 2]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({"records": LINES}, {"records": [{**line, "headers": {"a": "b"}} for line in LINES]}),
        ({"records": LINES}, {"records": LINES[1:]}),
        ({"records": 9}, {"records": 9, "record-size": "100B"}),
        ({"records": 9}, {"records": 9, "config": {"cleanup.policy": "compact"}}),
    ],
)
def test_edit_of_the_written_records_is_rejected(resume, before, after):
    with pytest.raises(LabError, match="were edited since"):
        resume(before, after)
    assert len(resume(before, after, written=[])) >= 9


def test_another_schema_version_is_rejected(resume, tmp_path):
    (tmp_path / "order.avsc").write_text('"string"')
    topic = {"records": LINES, "value-schema": str(tmp_path / "order.avsc")}
    with pytest.raises(LabError, match="5 records that the file would not write now"):
        resume(topic, topic, schema_ids=(1, 2))
    assert len(resume(topic, topic)) == 7


@pytest.mark.parametrize("log", [{"log_start_offset": 1}, {"head_offset": 1}, {"has_gaps": True}])
def test_log_that_has_lost_records_is_rejected(resume, log):
    with pytest.raises(LabError, match="unknown which records were written"):
        resume({"records": LINES}, {"records": LINES}, **log)
