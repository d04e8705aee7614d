"""The rows of an account in the terminal."""

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Account, Link
from fencepost.analysis.report.account_text import account_lines
from fencepost.analysis.report.failures import cause_of


def lines_of(*links, **options):
    wait_s = sum(link.wait_s or 0 for link in links)
    return list(account_lines(Account("Why", links, Harm("send-wait", ""), wait_s), **options))[1:]


def words_of(*links, **options):
    return [" ".join(line.split()) for line in lines_of(*links, **options)]


KILL, SESSION = Link("killed", 2.0, "b1 is killed."), Link("broker-session", 2.01, "It stays the leader.", 9.0)
MINOR = Link("find-leader", 11.0, "Finding.", 0.6), Link("retry", 11.6, "Retrying.", 0.3)


def test_part_shares_the_row_of_the_event_with_which_it_begins():
    assert words_of(KILL, SESSION, MINOR[0]) == [
        "2.0s b1 is killed. It stays the leader. 9.0 s",
        "11.0s Finding. 0.6 s",
    ]


def test_part_that_begins_later_has_its_own_row():
    assert words_of(KILL, MINOR[0]) == ["2.0s b1 is killed.", "11.0s Finding. 0.6 s"]


def test_omitted_parts_leave_their_sum_and_every_event():
    elected = Link("elected", 11.0, "b2 leads.")
    assert words_of(KILL, SESSION, elected, *MINOR, is_brief=True)[1:] == [
        "11.0s b2 leads.",
        "In 2 shorter parts (see --verbose). 0.9 s",
    ]


def test_only_a_verbose_account_has_a_part_that_rounds_to_nothing():
    sliver = Link("follower", 11.0, "Committing.", 0.002)
    assert words_of(SESSION, sliver) == ["2.0s It stays the leader. 9.0 s"]
    assert words_of(SESSION, sliver, verbose=True)[-1] == "11.0s Committing. 2 ms"
    assert words_of(sliver) == ["11.0s Committing. 2 ms"]


def test_long_sentence_wraps_before_the_column_of_waits():
    *first, last = lines_of(Link("quota", 1.0, "word " * 40, 120.0))
    assert len(last) == 80 and last.endswith("  120 s")
    assert first and max(map(len, first)) <= 80 - len("  120 s")


def test_rounded_parts_do_not_exceed_the_wait():
    parts = Link("broker-session", 2.0, "Session.", 8.46), Link("find-leader", 10.46, "Finding.", 0.56)
    assert words_of(*parts) == ["2.0s Session. 8.4 s", "10.5s Finding. 0.6 s"]
    assert cause_of(Account("Why", parts, Harm("send-wait", ""), 9.02)) == "Session. That took 8.4 s."


def test_wait_that_runs_meanwhile_follows_the_part():
    beside = Link("member-session", 2.0, "Meanwhile, it waits.", meanwhile_s=5.0)
    assert words_of(KILL, beside, SESSION) == [
        "2.0s b1 is killed. It stays the leader. 9.0 s",
        "2.0s Meanwhile, it waits.",
    ]
