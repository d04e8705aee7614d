"""Input keys with a schema, and null keys."""

import pytest
from tests.service.service_traces import mentioned_inputs

from fencepost.lab.errors import LabError
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.fields import field_text
from fencepost.service.recording.records import RecordFormat, ServiceRecord, choose_first_id

FIRST_ID = choose_first_id(0)


def verify_with(keys):
    return Verify.model_validate({"input": "in", "output": "out", **keys})


def test_id_is_found_in_an_avro_key_also_once_the_schema_is_gone(tmp_path):
    schema = tmp_path / "key.avsc"
    schema.write_text('{"type": "record", "name": "Key", "fields": [{"name": "ride", "type": "int"}]}')
    keys = {"key-encoding": {"format": "avro", "schema": str(schema)}, "id": "key"}
    with pytest.raises(LabError, match="Set --key"):
        RecordFormat(verify_with(keys), FIRST_ID)
    verify = verify_with(keys | {"key": '{"ride": {id}}'})
    records = RecordFormat(verify, FIRST_ID)
    sent = records.make(1)
    output = records.decode(ServiceRecord(sent.key, b"done", (), "out"))
    assert b"ride" not in sent.key
    assert field_text(sent, "key") == field_text(output, "key") == f'{{"ride": {FIRST_ID + 1}}}'
    schema.unlink()
    assert mentioned_inputs(RecordFormat.for_recording(verify, FIRST_ID, 60), output, 3) == (1,)


def test_one_topic_can_have_null_keys():
    records = RecordFormat(verify_with({"key": "k", "inputs": {"other": {"key-format": "none"}}}), FIRST_ID)
    assert [records.make(number).key for number in range(2)] == [b"k", None]


@pytest.mark.parametrize("keys", [{"key": "k"}, {"ordered": True}, {"id": "key"}, {"key-encoding": {"format": "json"}}])
def test_null_keys_reject_settings_that_need_a_key(keys):
    with pytest.raises(LabError, match=r"Null keys|both"):
        RecordFormat(verify_with({"key-format": "none", **keys}), FIRST_ID)
