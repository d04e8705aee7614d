"""An import with limits on waits checks them under the standard failures."""

from pathlib import Path

import pytest
import yaml
from tests.cli.in_process import run_in_process

from fencepost.lab.errors import LabError
from fencepost.scenario import make_plan, run_in_simulation

TOPICS = Path(__file__).parent / "samples" / "topics.txt"
RACKS = ["a=101", "b=102", "c=103"]
LIMITS = {"max_write_wait": "15s", "max_read_wait": "30s"}
WRITES = {"write-orders", "write-payments", "write-audit-log"}


def limits_in(document, variant, *overrides):
    return {check.id for check in make_plan(document, variant, overrides).checks} - {"durable"}


def test_import_without_limits_names_the_options(imported):
    document, notes = imported(TOPICS)
    assert [check["id"] for check in document["expect"]] == ["durable"]
    assert "those of a crash" in notes and "--max-write-wait and --max-read-wait" in notes


@pytest.mark.thorough
def test_limits_apply_to_every_failure_but_a_power_loss(imported):
    document, notes = imported(TOPICS, **LIMITS)
    assert document["failures"] == ["all", "power-loss"]
    assert {check["finally"] for check in document["expect"]} >= {
        "delay(write-orders) <= 15s",
        "delay(group:app) <= 30s",
    }
    for variant in ("broker-silent-b101", "broker-crash-b101", "broker-restart"):
        assert limits_in(document, variant) == {*WRITES, "read-app"}
    assert limits_in(document, "power-loss") == set()
    assert "Assumed one consumer group" in notes and "those of a crash" not in notes


@pytest.mark.thorough
def test_limits_leave_out_accepted_outages(imported):
    document, _ = imported(TOPICS, **LIMITS)
    for variant in ("broker-crash-b103", "broker-silent-b103"):
        accepted = "imported/accepted-outages=[audit.log]"
        assert limits_in(document, variant, accepted) == {"write-orders", "write-payments", "read-app"}
        assert make_plan(document, variant, (accepted,)).clients["read-app-1"].read_topics == ("orders", "payments")
    assert limits_in(document, "broker-crash-b103", "imported/accepted-outages=[orders, payments, audit.log]") == set()
    assert limits_in(document, "broker-crash-b103", "imported/accepted-outages=[__consumer_offsets]") == WRITES


@pytest.mark.thorough
@pytest.mark.parametrize(("racks", "expected"), [(RACKS, ["a", "b", "c"]), (None, ["", ""])])
def test_each_group_has_a_member_in_every_rack_and_at_least_two(imported, racks, expected):
    files = "group.id=Billing.v2\ngroup.instance.id=one", "group.id=a (b)", "max.poll.records=7"
    document, notes = imported(TOPICS, *files, rack=racks, max_read_wait="30s")
    clients = make_plan(document).clients.values()
    for group in ("Billing.v2", "a-b", "app"):
        assert [client.rack for client in clients if client.group == group] == expected
    assert limits_in(document, "broker-crash-b101") == {"read-billing-v2", "read-a-b", "read-app"}
    assert f"with {len(expected)} members" in notes and "Assumed one consumer group" not in notes


@pytest.mark.thorough
def test_write_limit_skips_lagging_followers_and_names_a_producer_without_acks(imported):
    document, _ = imported(TOPICS, "acks=1", max_write_wait="15s")
    assert (limits_in(document, "broker-crash-b101-lagging"), limits_in(document, "broker-crash-b101")) == (
        set(),
        WRITES,
    )
    document, notes = imported(TOPICS, "acks=0", max_write_wait="15s")
    assert limits_in(document, "broker-crash-b101") == set() and "does not apply with acks=0" in notes


@pytest.mark.parametrize("text", ["15", "0s", "-1s", ""])
def test_invalid_limit_is_rejected(imported, text):
    with pytest.raises(LabError, match="--max-read-wait"):
        imported(TOPICS, max_read_wait=text)


@pytest.mark.thorough
@pytest.mark.parametrize(("variant", "outcome"), [("broker-crash-b101", "holds"), ("broker-silent-b101", "violated")])
def test_limit_that_a_crash_meets_is_broken_by_a_silent_broker(imported, variant, outcome):
    document, _ = imported(TOPICS, topic="orders", max_write_wait="15s")
    result = run_in_simulation(make_plan(document, variant), 1, "").result
    assert {check.id: check.outcome for check in result.checks}["write-orders"] == outcome


@pytest.mark.thorough
def test_answer_with_limits_leads_to_the_findings(imported, tmp_path):
    document, _ = imported(TOPICS, topic="audit.log", max_write_wait="15s")
    document |= {"failures": {"kinds": ["broker-crash"], "broker-crash": {"down": "15s"}}, "variants": {}}
    (tmp_path / "mine.yaml").write_text(yaml.safe_dump(document))
    command = "run", "mine.yaml", "--seeds", 1, "--jobs", 1
    assert "--verbose adds which topics survive" in run_in_process(*command, "--no-report", directory=tmp_path).stdout
    done = run_in_process(*command, "--verbose", "--report", "out", directory=tmp_path)
    assert "1 topic becomes unreadable" in done.stdout and done.returncode == 1
    assert (tmp_path / "out" / "findings.json").exists() and (tmp_path / "out" / "report.html").exists()
