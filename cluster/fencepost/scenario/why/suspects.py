"""The steps, settings and clients that a run's accounts name. An experiment tests these first.

They also separate remedies from luck. Whether a record is lost, repeated or fails depends on what is in flight at the
fault, so any timer or size can spare it on a few seeds. Such a setting counts only if it decides a link of an account.
A wait needs no such rule: it is the sum of its parts, so whatever shortens it has changed one.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import TypeVar

from fencepost.analysis.account.link import UNEXPLAINED, Account, Config, Link
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.base.config.client_configs import NUMBERS, tagged
from fencepost.base.trace.events import base_step
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.why.changes import Change, Path, paths_of
from fencepost.scenario.why.harm import DAMAGE, SEND_ERRORS
from fencepost.scenario.why.setting_table import java_name
from fencepost.scenario.why.tuning import CURES

_Key = TypeVar("_Key")

_WAIT_SHARE_MIN = 0.15
"""What decided less of a wait, such as a backoff after a failover, is no suspect."""

_OPEN_ENDED_PARTS = (
    *("backlog", "full-fetch", "send-queue", "busy", "capacity", "quota"),
    *("link", "follower", "slow-follower", "earlier-requests", "rejected-again", UNEXPLAINED),
)
"""No timer ends these waits. Any size of a batch or a buffer may change them."""

_TIMING_KEYS = ("profile", "compression.type", "partitioner")
_DECIDED_WITH = {
    **tagged("with"),
    "broker.session.timeout.ms": ("profile",),
    "replica.lag.time.max.ms": ("profile",),
    "retention.ms": ("log.retention.ms", "segment.ms", "log.retention.check.interval.ms"),
}
"""The other settings that decide whether a timer expires."""


@dataclass(frozen=True, slots=True)
class Suspects:
    """Clients have the names that the scenario states, and not those of their instances."""

    steps: frozenset[str]
    configs: tuple[Config, ...]
    main_configs: tuple[Config, ...]
    """Those that decided most of a wait."""
    clients: frozenset[str]
    """Those that a record waited for, alone or with their group."""
    is_complete: bool
    """Whether the accounts can be expected to name the timers that matter."""
    links: frozenset[str]
    """The kinds of all links."""
    deciding_records: frozenset[str]
    """The names of the settings that decide any link of a harmed record's account."""
    deciding_failures: frozenset[str] | None
    """The same for the failed sends, or None unless timers explain those."""

    @classmethod
    def of(cls, plan: Plan, accounts: Sequence[Account]) -> Suspects:
        """Return the suspects of all harms of a run."""
        of_events = [config for one in accounts for link in one.links if link.wait_s is None for config in link.configs]
        of_waits = _awaited(accounts, lambda part: part.configs)
        main_configs = _awaited(accounts, lambda part: part.configs, share_min=0.5)
        subjects = {_stated(plan, subject) for subject in _awaited(accounts, lambda part: [part.subject])}
        clients = [
            name
            for name, client in plan.stated_clients.items()
            if not subjects.isdisjoint((name, client.group, client.share_group))
        ]
        is_open_ended = any(_awaited(accounts, lambda part: [part.kind in _OPEN_ENDED_PARTS]))
        of_records = [one for one in accounts if one.harm and one.harm.kind in ("write", "order", "read")]
        of_failures = [one for one in accounts if _names_cause_of_failure(one)]
        return cls(
            frozenset(base_step(firing) for account in accounts for firing in account.steps),
            _with_stated_owners(plan, (*of_events, *of_waits)),
            _with_stated_owners(plan, main_configs),
            frozenset(clients),
            is_complete=any(account.harm for account in accounts) and not is_open_ended,
            links=frozenset(link.kind for account in accounts for link in account.links),
            deciding_records=_deciding(of_records or accounts),
            deciding_failures=_deciding(of_failures) if of_failures and not is_open_ended else None,
        )

    def is_unrelated(self, change: Change, harm: Figure) -> bool:
        """Whether a change could reduce a harm to records or sends only by lucky timing."""
        deciding = self.deciding_failures if harm.kind in SEND_ERRORS else self.deciding_records
        is_lost_copy = harm.kind == "check" and "early-commit" in self.links
        is_about_records = is_lost_copy or harm.kind in (*DAMAGE, *SEND_ERRORS, "repeated")
        if deciding is None or not is_about_records or not change.can_be_cure:
            return False
        keys = {java_name(path[-1]) for path in paths_of(change.patch)}
        changes_only_timing = all(key in NUMBERS or key.endswith(".ms") or key in _TIMING_KEYS for key in keys)
        is_known_cure = harm.kind in change.cures or any(harm.kind in CURES.get(key, ()) for key in keys)
        return changes_only_timing and not is_known_cure and deciding.isdisjoint(keys)

    def include(self, change: Change) -> bool:
        """Whether a change omits suspected steps, sets a suspected config, or is a remedy for a suspected client."""
        if change.kind == "step":
            return self.steps.issuperset(change.steps)
        is_for_suspected_step = not self.steps.isdisjoint(change.patch.get("steps", ()))
        if change.origin == "standard" and (change.links or is_for_suspected_step or self.include_client_of(change)):
            return True
        return any(_is_at(config, path) for config in self.configs for path in paths_of(change.patch))

    def include_main_config_of(self, change: Change) -> bool:
        """Whether a change sets a config that decided most of a wait."""
        return any(_is_at(config, path) for config in self.main_configs for path in paths_of(change.patch))

    def include_client_of(self, change: Change) -> bool:
        """Whether a change is to a suspected client."""
        return not self.clients.isdisjoint(change.patch.get("clients", ()))


def _names_cause_of_failure(account: Account) -> bool:
    """A broker can also reject a send because of a setting that no link names, such as a transaction's timeout."""
    return any(link.kind == "gave-up" and link.configs for link in account.links)


def _deciding(accounts: Sequence[Account]) -> frozenset[str]:
    named = frozenset(java_name(config.name) for account in accounts for config in account.configs)
    return named.union(*(_DECIDED_WITH.get(name, ()) for name in named))


def _awaited(
    accounts: Sequence[Account], keys_of: Callable[[Link], Iterable[_Key]], share_min: float = _WAIT_SHARE_MIN
) -> Iterator[_Key]:
    """Yield the keys whose parts add up to a share of a wait."""
    for account in accounts:
        waited_s: dict[_Key, float] = defaultdict(float)
        for part in account.parts:
            for key in keys_of(part):
                waited_s[key] += part.wait_s or 0
        yield from (key for key, wait_s in waited_s.items() if wait_s >= share_min * (account.wait_s or 0))


def _with_stated_owners(plan: Plan, configs: Iterable[Config]) -> tuple[Config, ...]:
    return tuple(dict.fromkeys(replace(config, owner=_stated(plan, config.owner)) for config in configs))


def _stated(plan: Plan, name: str) -> str:
    return plan.stated_name(name) if name in plan.clients else name


def _is_at(config: Config, path: Path) -> bool:
    match path:
        case ("clients", client, *_, key):
            return (client, key) == (config.owner, config.name)
        case ("cluster", "topics", topic, "replication-factor"):
            return (topic, "replication.factor") == (config.owner, config.name)
    return path[-1] == config.name
