"""A pipeline in the form, and the tables and the picture of its result."""

from __future__ import annotations

from typing import Any

import pytest
from tests.ui.experiment_jobs import form_after, job, settings, typed
from tests.ui.small_failures import SMALL_FAILURES

from fencepost.ui.experiment.draft import open_draft
from fencepost.ui.runs.sources import Source, parse_source

pytestmark = pytest.mark.thorough

DEPLOYED = Source(text=SMALL_FAILURES.replace("consumer-crash", "deploy"), seeds=1).query
TO_NEW_TOPIC = {"copy": "orders", "to": ""}
CHAIN = """lab: v2
name: chain
duration: 6s
cluster:
  brokers: 1
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, group.min.session.timeout.ms: 1000, group.initial.rebalance.delay.ms: 0}
  topics: {a: {}, b: {}}
clients:
  shop: {produce: a, rate: 2/s}
  copier: {consume: a, to: b, group: copier, committed: end, commit: after, config: {session.timeout.ms: 4000}}
  reader: {consume: b, group: reader, committed: end}
steps: [{at: 2s, pause: copier, for: 2s}]
expect: [{id: fresh, finally: "delay(shop -> group:reader) < 1s"}]
"""


def offered(form: dict[str, Any], words: str) -> dict[str, Any]:
    (check,) = (offer["check"] for offer in form["checks"] if offer["text"].startswith(words))
    return {"check": check}


def table_of(query: str, **arguments: Any) -> dict[str, Any]:
    return [each for each in job("sweep", query, asked=True, **arguments) if "comparison" in each][-1]["comparison"]


def chain_of(source: Source) -> dict[str, Any]:
    return next(message["summary"]["chain"] for message in job("run", source.query) if "summary" in message)


def test_form_adds_a_service_a_limit_on_its_chain_and_one_for_deployments() -> None:
    form = form_after(DEPLOYED, TO_NEW_TOPIC)
    form = form_after(form["query"], offered(form, "From shop to reader"), typed("expect/end-to-end/finally", "20 s"))
    form = form_after(form["query"], offered(form, "Under deploy: From shop"), typed("clients/shop/acks", "1, all"))
    assert not form["problems"]
    study = open_draft(parse_source(form["query"])).study()
    limits = {each.kind: [check.statement for check in study.plan_of(each).checks][1:] for each in study.combinations}
    usual, tighter = (f"delay(shop -> group:reader) < {limit}" for limit in ("20s", "5s"))
    assert limits == {"broker-pause": [usual], "deploy": [usual, tighter]}

    row = study.combinations[-1]
    opened = Source(text=parse_source(form["query"]).text, variant=row.variant, changes=row.overrides)
    assert settings(form_after(opened.query))["clients/shop/acks"]["values"] == ["all"]


def test_offered_services_form_no_loop_and_can_be_removed() -> None:
    form = form_after(DEPLOYED, TO_NEW_TOPIC, {"copy": "orders-out", "to": ""})
    to_existing = [offer["text"] for offer in form["services"] if offer["edit"]["to"]]
    assert to_existing == ["Copy orders to orders-out-out"] and not form["problems"]
    added = ("clients/copier", "clients/reader", "cluster/topics/orders-out")
    removed = form_after(DEPLOYED, TO_NEW_TOPIC, *({"remove": path} for path in added))
    assert removed["identity"] == form_after(DEPLOYED)["identity"]


def test_negative_limit_is_rejected() -> None:
    (message,) = job("experiment", DEPLOYED, edit=typed("expect/reads/finally", "-3s"))
    assert message["error"]["cause"] == "A limit cannot be negative."


def test_chain_has_its_wait_at_the_topic_whose_reader_was_paused() -> None:
    chain = chain_of(Source(text=CHAIN))
    first, last = chain["hops"]
    assert [(hop["topic"], hop["reader"]) for hop in chain["hops"]] == [("a", "copier"), ("b", "reader")]
    assert sum(part["share"] for part in first["parts"]) > 0.9 and last["wait"].endswith(" ms")
    assert not chain["is_endless"]


def test_chain_that_drops_a_record_has_a_wait_without_an_end() -> None:
    changes = ("copier/commit=before", "copier/work=450ms", "steps=[{at: 2.3s, kill: copier, for: 1s}]", "duration=9s")
    chain = chain_of(Source(text=CHAIN, changes=changes))
    assert chain["is_endless"] and "has no end" in chain["title"]


def test_values_are_side_by_side() -> None:
    table = table_of(Source(text=SMALL_FAILURES, seeds=1, vary=("session.timeout.ms=6000,14000",)).query)
    layout, rows = table["side_by_side"], table["rows"]
    assert layout["groups"] == ["session.timeout.ms=6000", "session.timeout.ms=14000"]
    verdicts = {line["labels"][0]: [rows[index]["verdict"] for index in line["rows"]] for line in layout["lines"]}
    assert verdicts == {"broker-pause": ["PASS", "PASS"], "consumer-crash": ["PASS", "FAIL"]}


def test_applied_settings_are_compared_with_the_earlier_ones() -> None:
    before = Source(text=SMALL_FAILURES, seeds=1).query
    table = table_of(form_after(before, {"tuned": ["session.timeout.ms=6000"]})["query"], against=before)
    assert [row["verdict"] for row in table["rows"]] == ["PASS", "FAIL → PASS"]
    assert "→" in table["rows"][1]["cells"][0]["text"]
    assert "clients/worker/config/session.timeout.ms 14000 → 6000." in table["sentences"]


@pytest.mark.extended
def test_range_marks_only_the_rows_and_the_waits_that_fail() -> None:
    table = table_of(Source(text=CHAIN.replace("< 1s", "< 3s"), vary=("steps/step-1/for=2s..3.5s",)).query)
    for row in table["rows"]:
        assert row["needs_attention"] == ("failed" in row["verdict"])
        assert row["needs_attention"] == any(cell["is_harm"] for cell in row["cells"])
