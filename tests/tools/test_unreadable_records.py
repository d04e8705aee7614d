"""The error for a record that cannot be printed suggests only options that the tool has."""

from __future__ import annotations

from unittest.mock import Mock

import pytest
from tests.cli.in_process import run_in_process

from fencepost.tools.records.message_formatter import ConsumedRecord


@pytest.mark.parametrize(("tool", "can_skip"), [("console-consumer", True), ("console-share-consumer", False)])
@pytest.mark.parametrize(
    "option",
    ["--value-deserializer=LongDeserializer", "--value-format=json", "--formatter=OffsetsMessageFormatter"],
)
def test_skipping_is_suggested_only_by_the_tool_that_can_skip(
    monkeypatch: pytest.MonkeyPatch, tool: str, can_skip: bool, option: str
) -> None:
    record = Mock(ConsumedRecord, topic="orders", partition=0, offset=0, key=b"\0", value=b"{", headers=())
    for function in ("make_consumer", "make_share_consumer"):
        monkeypatch.setattr(f"fencepost.tools.client.clients.{function}", Mock())
    for function in ("record_source.select", "record_source.consume", "share_source.consume_shared"):
        monkeypatch.setattr(f"fencepost.tools.records.{function}", lambda *_: iter([record]))
    monkeypatch.setattr("fencepost.cli.tools.serialisation_options.with_cluster_registry", lambda *given: given[:2])
    done = run_in_process(tool, "--bootstrap-server=unused.invalid:9092", "--topic=orders", option)
    assert done.returncode == 1
    assert "\nCheck " in done.stderr
    assert ("--skip-message-on-error" in done.stderr) == can_skip
