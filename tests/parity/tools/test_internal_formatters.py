"""The formatters for the internal topics print what Kafka's do. `internal_formatters.json` has Kafka's output."""

import json
import os
import subprocess
from pathlib import Path
from struct import pack
from uuid import UUID

import pytest
from tests.real_clients.java_tools import java_command

from fencepost.cli.tools.record_printing import make_printer
from fencepost.lab.errors import LabError
from fencepost.protocol.wire import length, string, tagged
from fencepost.tools.records.message_formatter import ConsumedRecord
from fencepost.tools.schemas.serialization import Serialization

RECORDED = Path(__file__).with_name("internal_formatters.json")
NOW = pack(">q", 1_700_000_000_000)


def key(record_type, *texts):
    return pack(">h", record_type) + b"".join(string(text, False) for text in texts)


def offset(version, epoch=7):
    head = pack(">hq", version, 4711) + pack(">i", epoch) * (version >= 3)
    tail = {1: NOW, 4: tagged([(0, UUID(int=2**128 - 9).bytes)])}.get(version, b"")
    return head + string('a "né"\n', version == 4) + NOW + tail


def group(version):
    def texts(*values):
        return b"".join(string(value, version == 4) for value in values)

    head = pack(">h", version) + texts("consumer") + pack(">i", 3) + texts("range", "m1") + NOW * (version >= 2)
    member = texts("m1") + texts("pod-1") * (version >= 3) + texts("app", "/127.0.0.1")
    timeouts = pack(">i", 300_000) * (version >= 1) + pack(">i", 45_000)
    payloads = b"".join(length(10, version == 4) + pack(">hii", number, 0, -1) for number in (0, 1))
    return head + length(1, version == 4) + member + timeouts + payloads + b"\0\0" * (version == 4)


def transaction(version, state, topic_count, tags=()):
    flexible = version == 1
    topic = string("orders", flexible) + length(1, flexible) + pack(">i", 2) + b"\0" * flexible
    head = pack(">hqhib", version, 1000, 5, 60_000, state)
    return head + length(topic_count, flexible) + topic * topic_count + NOW + pack(">q", 17) + tagged(tags) * flexible


OFFSET_KEY = key(1, "billing", "orders") + pack(">i", 2)
EMPTY_GROUP = key(3, "") + pack(">ihhqi", 0, -1, -1, -1, 0)
TAGS = [(0, pack(">q", 999)), (1, pack(">q", 1001)), (2, pack(">h", 2))]
SKIPPED = [(None, b"x"), (key(999), None)]
GROUP_RECORDS = [
    *((OFFSET_KEY, value) for value in (*map(offset, range(5)), offset(3, epoch=-1), None)),
    (key(0) + OFFSET_KEY[2:], offset(0)),
    *((key(2, "billing"), value) for value in (*map(group, range(5)), EMPTY_GROUP, None)),
    (key(3, "modern"), None),
    *SKIPPED,
]
TRANSACTIONS = [transaction(0, 0, -1), transaction(0, 1, 1), transaction(1, 2, 1, TAGS), transaction(1, 5, 0), None]
TRANSACTION_RECORDS = [*((key(0, "shop"), value) for value in TRANSACTIONS), *SKIPPED]
CASES = {
    "org.apache.kafka.tools.consumer.OffsetsMessageFormatter": GROUP_RECORDS,
    "org.apache.kafka.tools.consumer.GroupMetadataMessageFormatter": GROUP_RECORDS,
    "org.apache.kafka.tools.consumer.TransactionLogMessageFormatter": TRANSACTION_RECORDS,
    "kafka.coordinator.group.GroupMetadataManager$OffsetsMessageFormatter": GROUP_RECORDS,
    "kafka.coordinator.group.GroupMetadataManager$GroupMetadataMessageFormatter": GROUP_RECORDS,
    "kafka.coordinator.transaction.TransactionLog$TransactionLogMessageFormatter": TRANSACTION_RECORDS,
}


def printer(class_name, *properties):
    return make_printer(class_name, None, properties, {}, (Serialization("string", None, None, None),) * 2)


def kafkas_output(class_name):
    java = java_command("kafka", ("kafka_2.13", "kafka-tools"), "3.9.1" if "$" in class_name else "4.2.0")
    parts = ["null" if part is None else part.hex() for record in CASES[class_name] for part in record]
    printed = subprocess.check_output([*java, Path(__file__).with_name("FormatRecords.java"), class_name, *parts])
    return printed.decode().split("\0")[:-1]


@pytest.mark.java
@pytest.mark.thorough
@pytest.mark.skipif(os.environ.get("PARITY") != "all", reason="`make parity` runs it")
def test_recording_is_kafkas_output(request):
    outputs = {class_name: kafkas_output(class_name) for class_name in CASES}
    if request.config.getoption("--rewrite-pinned"):
        RECORDED.write_text(json.dumps(outputs, indent=1) + "\n")
    assert outputs == json.loads(RECORDED.read_text())


@pytest.mark.parametrize("class_name", CASES)
def test_formatter_prints_kafkas_output(class_name):
    prints = printer(class_name)
    printed = [prints(ConsumedRecord(0, 0, *record)).decode() for record in CASES[class_name]]
    assert printed == json.loads(RECORDED.read_text())[class_name]


@pytest.mark.parametrize("class_name", CASES)
def test_truncated_record_is_reported_with_its_offset(class_name):
    prints = printer(class_name)
    whole_key, value = next(record for record in CASES[class_name] if prints(ConsumedRecord(0, 0, *record)))
    for record in [(whole_key[:1], value), *((whole_key, value[:size]) for size in range(len(value)))]:
        with pytest.raises(LabError, match="offset 9 of orders-3"):
            prints(ConsumedRecord(3, 9, *record, topic="orders"))


def test_property_without_effect_is_named(capsys):
    printer("OffsetsMessageFormatter", "print.offset=true")
    assert "ignores print.offset" in capsys.readouterr().err


def test_class_name_that_a_shell_cut_at_the_dollar_sign_gets_a_hint():
    with pytest.raises(LabError) as raised:
        printer("kafka.coordinator.group.GroupMetadataManager")
    assert "single quotes" in raised.value.remedy
