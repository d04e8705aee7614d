"""The views draw what the lessons' moments say, on a laptop's screen."""

import re

import pytest
from playwright.sync_api import expect
from tests.ui.legibility import illegible, lesson_problems
from tests.ui.lesson_page import advance, run_change
from tests.ui.lesson_page import open_lesson as open_lesson  # noqa: PLC0414 - for pytest
from tests.ui.lesson_page import pytestmark as pytestmark  # noqa: PLC0414 - for pytest

LAPTOP = {"width": 1280, "height": 800}


def labels(page):
    return page.locator("#stage text").all_text_contents()


def test_comparison_shows_the_lost_records_in_both_runs_and_its_charts_whole(open_lesson):
    page = open_lesson("acks-1-loses", 0)
    page.set_viewport_size(LAPTOP)
    advance(page)
    expect(page.locator("#stage .callout")).to_have_count(1)
    assert lesson_problems(page) == []
    run_change(page)
    original, changed = page.locator("#stage .panel").all()
    lost = original.locator("text.cell-label.danger").all_text_contents()
    expect(original.locator(".caption")).to_contain_text(f"{len(lost)} acknowledged records are lost")
    assert changed.locator("text.cell-label.saved").all_text_contents() == lost * 2, "on both live replicas"
    expect(original.locator(".saved")).to_have_count(0)
    expect(page.locator("#legend")).to_contain_text("lost in the other run")
    advance(page)
    expect(page.locator("#differences svg")).to_have_count(2)
    assert lesson_problems(page) + illegible(page) == []


def test_split_vote_is_followed_by_the_next_election_with_whole_labels(open_lesson):
    page = open_lesson("raft-election", 0)
    page.set_viewport_size(LAPTOP)
    run_change(page)
    for label in ("vote, term 2", "vote rejected: voted for itself", "RequestVote vote, term 3"):
        expect(page.locator(".sequence-picture text", has_text=label).first).to_be_in_viewport(ratio=0.99)
    assert lesson_problems(page) + illegible(page) == []


@pytest.mark.extended_except("keys-and-ordering")
@pytest.mark.parametrize(
    ("lesson", "moment", "label"), [("keys-and-ordering", 3, "Partition 1"), ("isr-of-one", 2, "in page cache")]
)
def test_marker_stands_beside_its_label(open_lesson, lesson, moment, label):
    page = open_lesson(lesson, moment)
    marker, text = (page.locator(one).first.bounding_box() for one in (".callout", f"text:has-text('{label}')"))
    gap = max(marker["x"] - text["x"] - text["width"], text["x"] - marker["x"] - marker["width"])
    assert 0 < gap < 6 and abs(marker["y"] - text["y"]) < 6
    assert illegible(page) == []


@pytest.mark.extended
def test_json_is_drawn_as_text_and_avro_as_bytes(open_lesson):
    page = open_lesson("serialization", 1)
    expect(page.locator("#stored code")).to_have_text(
        '{"order_id":"json-000002","customer":"guest","amount_cents":1240}'
    )
    assert sum(label.startswith('{"ord') for label in labels(page)) == 3
    advance(page)
    expect(page.locator("#stored code")).to_have_text("·avro-000002·guest··")


def test_producer_is_linked_to_the_stale_leader_that_it_can_reach(open_lesson):
    page = open_lesson("zombie-leader", 2)
    links = page.locator("#stage path.hit").evaluate_all("(links) => links.map((link) => link.dataset.target)")
    assert sorted(links) == ["b1 -> b2", "b3 -> b2", "p-cut -> b1", "p-main -> b2"]


@pytest.mark.extended
def test_broker_without_power_has_no_page_cache(open_lesson):
    page = open_lesson("last-replica-standing", 2)
    assert [label.partition(" ")[2] for label in labels(page) if label.endswith(("cache", "may be lost"))] == [
        "may be lost",
        "in page cache",
        "in page cache",
    ]


@pytest.mark.extended
def test_details_appear_as_the_lesson_introduces_them(open_lesson):
    page = open_lesson("leader-crash", 0)
    stage = page.locator("#stage")
    expect(stage).to_contain_text("Controllers")
    expect(stage).not_to_contain_text(re.compile("epoch|watermark|page cache|log end|min.insync|[A-Z]_[A-Z]"))
    advance(page, 3)
    assert "leader, leader epoch 1" in labels(page)
    expect(stage).not_to_contain_text("page cache")
    page.get_by_role("button", name="Show all controls").click()
    page.reload()
    expect(stage).to_contain_text("page cache")


def test_partition_view_draws_the_facts_that_the_server_computed(open_lesson):
    """`tests/course/real_state.py` compares these keys with the nodes."""
    page = open_lesson("isr-of-one", 0)

    def get(key):
        return page.evaluate("(key) => session.player.get(key)", key) or 0

    for _ in range(3):
        advance(page)
        drawn, leader = labels(page), get("partition/orders-0/elected")
        ends, durable = ([get(f"replica/orders-0/b{n}/{key}") for n in (1, 2, 3)] for key in ("end", "durable"))
        assert [label for label in drawn if label.endswith(("page cache", "all on disk"))] == [
            f"{end - on_disk} in page cache" if end > on_disk else "all on disk"
            for end, on_disk in zip(ends, durable, strict=True)
        ]
        assert {str(end - 1) for end in ends} <= set(drawn)
        assert f"high watermark {get(f'replica/orders-0/{leader}/hw')}" in [label.split(",")[0] for label in drawn]
        assert sum(label.endswith("in the ISR") for label in drawn) == len(get("partition/orders-0/isr")) - 1


def test_response_with_only_a_high_watermark_is_not_drawn_as_records(open_lesson):
    page = open_lesson("read-from-follower", 2)
    assert "its own high watermark 2" in labels(page)
    advance(page)  # to the arrival of the response, which takes 300 ms
    page.evaluate("session.seek(session.player.time - 100_000)")
    expect(page.locator("#stage .message.plain[data-target='b1 -> b3']")).to_have_count(1)


@pytest.mark.extended
def test_headline_reports_fencing(open_lesson):
    page = open_lesson("zombie-producer", 1)
    expect(page.locator("#headline")).not_to_contain_text("fenced")
    for detail in ("was aborted", "PRODUCER_FENCED"):
        advance(page)
        expect(page.locator("#headline")).to_contain_text("p2 has fenced p1")
        expect(page.locator("#detail")).to_contain_text(detail)
    run_change(page)
    assert ["fenced" in text for text in page.locator(".caption").all_text_contents()] == [True, False]


@pytest.mark.extended
def test_both_consumers_are_drawn_when_they_share_an_isolation_level(open_lesson):
    page = open_lesson("isolation-level", 1)
    run_change(page)
    changed = page.locator("#stage .panel").last
    for name in ("r-default", "r-committed"):
        expect(changed).to_contain_text(f"{name}: 4 records")
    expect(changed).not_to_contain_text("what a consumer would get")


@pytest.mark.extended
def test_delayed_request_is_drawn_until_it_opens_a_hanging_transaction(open_lesson):
    page = open_lesson("hanging-transaction", 1)
    expect(page.locator("#stage")).to_contain_text("request delayed for")
    advance(page)
    expect(page.locator("#headline")).to_contain_text("A hanging transaction")
    expect(page.locator("#stage")).not_to_contain_text("request delayed")


@pytest.mark.extended
def test_compaction_ends_at_the_active_segment(open_lesson):
    page = open_lesson("compaction", 1)
    assert {"segment", "active segment"} <= set(labels(page))
    advance(page)
    assert {"compacted", "active segment"} <= set(labels(page)) and "segment" not in labels(page)


def test_progress_within_a_polled_batch_is_not_called_the_position(open_lesson):
    page = open_lesson("commit-before-or-after", 1)
    assert "next to process 28" in labels(page)
    expect(page.locator("#stage")).not_to_contain_text("position")


@pytest.mark.extended
def test_eager_rebalance_leaves_the_partitions_of_rejoined_members_without_owner(open_lesson):
    page = open_lesson("incremental-rebalance", 1)
    run_change(page)
    modern, classic = page.locator("#stage .panel").all()
    expect(classic.locator(".caption")).to_contain_text("The rebalance of g1 waits for w2")
    assert [panel.locator("path.link.strong").count() for panel in (modern, classic)] == [3, 3], "it is cooperative"
    page.evaluate("session.compare({ ...session.changed, variant: 'classic' })")
    page.wait_for_function("() => session.other?.isComplete && session.other.head.variant === 'classic'")
    expect(classic.locator(".caption")).to_contain_text("The rebalance of g1 waits for w2")
    expect(classic.locator("path.link.strong")).to_have_count(0)


@pytest.mark.extended
def test_group_with_a_former_member_fits_the_screen(open_lesson):
    page = open_lesson("rebalance-storm", 2)
    expect(page.locator("#stage")).to_contain_text("not a member")
    assert page.evaluate("main.scrollHeight - main.clientHeight") == 0
    assert illegible(page) == []


@pytest.mark.extended
def test_comparison_has_one_legend_and_no_overlapping_labels(open_lesson):
    page = open_lesson("coordinator-is-a-partition", 1)
    run_change(page)
    expect(page.locator("#legend text")).to_have_text(["before the committed offset", "not committed by the group yet"])
    expect(page.locator("#legend")).to_be_in_viewport(ratio=0.99)
    assert illegible(page) == []


@pytest.mark.extended
def test_isr_is_drawn_beside_the_majority_with_both_waits(open_lesson):
    page = open_lesson("isr-or-majority", 3)
    expect(page.locator("#stage")).to_contain_text("The whole ISR: 3 of 3")
    assert "A majority: 2 of 3" in labels(page)
    record_ms, entry_ms = (float(label.removesuffix(" ms")) for label in labels(page) if label.endswith(" ms"))
    assert record_ms >= 200 and entry_ms < 10


def test_overview_counts_every_waiting_record(open_lesson):
    page = open_lesson("why-replicas", 2)
    sent, acked = (page.evaluate(f"session.player.get('client/p1/{key}')") for key in ("sent", "acked"))
    assert f"{sent - acked} waiting" in labels(page)


@pytest.mark.extended
def test_lesson_shows_waiting_producers_without_their_past_errors(open_lesson):
    page = open_lesson("retry-storm", 3)
    text = page.locator("#stage").inner_text()
    assert page.evaluate("session.player.get('client/p1/error').name") not in text
    assert text.count("waiting") == 4


@pytest.mark.extended
def test_requests_to_a_paused_leader_are_not_dropped_yet(open_lesson):
    drawn = labels(open_lesson("acks-0-never-knows", 2))
    assert "paused" in drawn and "Produce dropped" not in drawn


@pytest.mark.extended
def test_fast_link_of_a_comparison_is_not_called_slow(open_lesson):
    page = open_lesson("high-watermark", 1)
    run_change(page)
    assert [label for label in labels(page) if "link" in label] == ["link +2s", "link +1ms"]


@pytest.mark.extended
def test_isr_lane_counts_the_replicas_that_a_reassignment_adds(open_lesson):
    expect(open_lesson("replication-factor", 2).locator("body")).to_contain_text("1 of 3 (minimum 1)")


@pytest.mark.extended
def test_silent_broker_lesson_shows_the_reset_and_the_whole_time_without_a_leader(open_lesson):
    page = open_lesson("silent-broker", 1)
    page.set_viewport_size(LAPTOP)
    expect(page.locator(".sequence-picture text", has_text="reset").first).to_be_in_viewport()
    run_change(page)
    advance(page)
    expect(page.locator("footer text.loss")).to_have_text([re.compile(r"^(no leader|none), [\d.]+ s$")] * 2)
