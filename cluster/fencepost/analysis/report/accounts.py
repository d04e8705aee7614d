"""Gives each harm of a result its account."""

from __future__ import annotations

from dataclasses import replace
from itertools import chain

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Account
from fencepost.analysis.account.of_copy import account_of_copy
from fencepost.analysis.account.of_partition import account_of_replicas
from fencepost.analysis.account.of_record import (
    account_of_rebalances,
    account_of_record,
    expiry_links,
    fact_link,
    group_history,
    history_link,
    overtaken_readers,
    what_happened,
)
from fencepost.analysis.account.of_wait import account_of_failure, account_of_wait
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.outcomes.findings import REORDERINGS
from fencepost.analysis.report.result import Anomaly, RecordStory, RunResult
from fencepost.analysis.report.worst_harm import ranked_harms

_OF_RECORDS = ("write", "order", "read")
_WAITS = ("send-wait", "read-wait", "partition-outage", "quorum-outage")


def accounts_of(result: RunResult, run: IndexedRun, end_us: int) -> tuple[Account, ...]:
    """Return the accounts of a result's harms, the worst first. `end_us` is when the final healing began."""
    distinct: dict[object, Account] = {}
    for harm in ranked_harms(result):  # a check and a figure may lead to the same record
        account = _account(result, run, harm, end_us)
        distinct.setdefault((account.title, account.links), account)
    accounts = list(distinct.values())
    if not result.failed_checks:
        accounts = _longer_wait_first(accounts)
    is_first_urgent = bool(result.failed_checks or result.lost)
    urgent, others = (accounts[:1], accounts[1:]) if is_first_urgent else ([], accounts)
    return (*urgent, *overtaken_readers(run), *others) or (what_happened(run, end_us),)


def _longer_wait_first(accounts: list[Account]) -> list[Account]:
    """A send that was merely in progress when its producer exited needs less explaining than a much longer wait."""
    if not accounts or not _has_ended_with_producer(accounts[0]):
        return accounts
    longest = max(accounts, key=lambda account: account.wait_s or 0)
    if (longest.wait_s or 0) <= 2 * (accounts[0].wait_s or 0):
        return accounts
    return [longest, *(account for account in accounts if account is not longest)]


def _has_ended_with_producer(account: Account) -> bool:
    harm = account.harm
    if harm is None or harm.kind != "failed-send":
        return False
    exits = (link for link in account.links if link.kind in ("killed", "stopped", "powered-off"))
    return any(harm.client in link.parties for link in exits)


def _account(result: RunResult, run: IndexedRun, harm: Harm, end_us: int) -> Account:
    account = None
    if harm.kind in _WAITS:
        account = account_of_wait(run, harm)
    elif harm.kind == "failed-send":
        errors = {errors.error for delay in result.delays if delay.name == harm.client for errors in delay.errors}
        account = account_of_failure(run, harm, errors)
    elif harm.kind == "partition-state":
        account = account_of_replicas(run, harm)
    elif harm.kind == "group-state":
        account = account_of_rebalances(run, harm)
    elif harm.kind in _OF_RECORDS:
        of_copy = None if _anomalies_of(result, harm) else account_of_copy(run, harm)
        account = of_copy or _of_record(result, run, harm)
    return account or what_happened(run, end_us, harm)


def _of_record(result: RunResult, run: IndexedRun, harm: Harm) -> Account | None:
    """Return a record's history, the facts of its cause that the history lacks, and what its group did meanwhile."""
    anomalies = _anomalies_of(result, harm)
    if harm.kind == "order" and anomalies:
        harm = replace(harm, offset=anomalies[0].offset, value=anomalies[0].value)
    of_same_side = (one for one in anomalies if bool(one.group) == (harm.kind == "read"))
    anomaly = next(chain(of_same_side, anomalies), None)
    story = _story_of(result, harm)
    links = [history_link(run, entry.source, harm.partition) for entry in story.entries if entry.source]
    stated = [row for link in links for row in link.events]
    proof = anomaly.proof if anomaly else ()
    further = [fact for fact in proof if not any(row in stated for row in fact.events)]
    links += (fact_link(run, fact.kind, fact.at_s, fact.sentence, fact.events) for fact in further)
    if not links:
        return None
    links += expiry_links(run, links)
    if anomaly and anomaly.group:
        harm = replace(harm, kind="read", group=harm.group or anomaly.group)
    if harm.group:
        links += group_history(run, harm, max(link.at_s for link in links))
    return account_of_record(harm, story.subject, links)


def _anomalies_of(result: RunResult, harm: Harm) -> list[Anomaly]:
    """Return the anomalies of a harm's record. Of two reordered records, a check may have seen the other one."""
    in_partition = [one for one in result.anomalies if one.partition == harm.partition]
    own = [one for one in in_partition if one.offset == harm.offset]
    if own or harm.kind != "order":
        return own
    return [one for one in in_partition if one.name in REORDERINGS]


def _story_of(result: RunResult, harm: Harm) -> RecordStory:
    """Return the result's history if that is about a harm's record, or else an empty one."""
    story = result.history
    if story and story.partition == harm.partition and (harm.offset in story.offsets or story.value == harm.value):
        return story
    return RecordStory(harm.partition, (harm.offset,) if harm.offset >= 0 else (), harm.value, ())
