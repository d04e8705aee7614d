"""Tries the numeric configs of the harmed clients at ten times and at a tenth of their values, and suspected timers."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from fencepost.analysis.account.link import Config
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.base.config.client_configs import JAVA, tagged
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.why.changes import Change, Origin, Path, names_text, patch_of
from fencepost.scenario.why.harm import DAMAGE
from fencepost.scenario.why.setting_table import (
    CLIENT_KINDS,
    IN_FLIGHT,
    companions,
    edits_text,
    is_number,
    java_name,
    nearest_legal,
    trade_off_of_value,
)
from fencepost.scenario.why.values import own_name, own_number

_FACTOR = 10

_PROBED = sorted(tagged("probed"), key=lambda name: int(JAVA[name].tags["probed"][0]))
CURES = tagged("cures")
SLOW_TIMERS = tagged("slow")
_TIMERS_WITH_REMEDIES = ("broker.session.timeout.ms", "replica.lag.time.max.ms", "retention.ms")


def tuned_settings(plan: Plan, harms: Sequence[Figure], suspected: Sequence[Config] = ()) -> Iterator[Change]:
    """Yield the changes, some of which may be invalid. Clients of one role that share a value change together."""
    clients = plan.stated_clients
    harmed_readers = [client for name, client in clients.items() if client.read_topics and harms_of(plan, name, harms)]
    named = {java_name(config.name) for config in suspected}
    sharing = defaultdict(list)
    for name, client in clients.items():
        kinds = harms_of(plan, name, harms)
        if kinds or any(client.writes in reader.read_topics for reader in harmed_readers):
            role = client.writes, client.read_topics, client.group, client.share_group, client.library
            for config in _configs(client, kinds, named):
                if (value := own_number(client, config)) is not None:
                    sharing[config, value, config in client.config, role].append(name)
    for (config, value, *_), names in sharing.items():
        cures = tuple(kind for kind in CURES.get(java_name(config), ()) if kind in harms_of(plan, names[0], harms))
        for new in _other_values(plan, ("clients", names[0], "config", config), value):
            yield replace(_change(plan, names, config, new, trade_off_of_value(config, value, new)), cures=cures)


def shorter_timers(plan: Plan, suspected: Sequence[Config]) -> Iterator[Change]:
    """Yield a tenth of each suspected timer that is at its default, and that no other change covers."""
    owners = defaultdict(list)
    for config in suspected:
        if config.name.endswith(".ms") and java_name(config.name) not in (*_PROBED, *_TIMERS_WITH_REMEDIES):
            owners[config.name, int(float(config.value)) // _FACTOR].append(config.owner)
    for (name, value), names in owners.items():
        trade_off = trade_off_of_value(name, value + 1, value)
        clients = [owner for owner in names if owner in plan.stated_clients]
        if clients and name not in plan.stated_clients[clients[0]].config:
            legal = nearest_legal(plan, ("clients", clients[0], "config", name), value)
            yield _change(plan, clients, name, legal, trade_off)
        elif "" in names:
            path: Path = "cluster", "config", name
            edits = {path: nearest_legal(plan, path, value)}
            edits |= companions(plan, edits)
            label = f"with {' and '.join(edits_text(edits))}"
            yield Change("remedy", label, patch_of(edits), names_value=True, trade_off=trade_off, origin="probe")


def harms_of(plan: Plan, name: str, harms: Sequence[Figure]) -> set[str]:
    """Return the kinds of harm that a stated client had. That of a topic is its producers'."""
    client = plan.stated_clients[name]

    def concerns(harm: Figure) -> bool:
        if harm.definition.subject == "topic":
            return client.writes == harm.subject
        if harm.kind == "reordered":
            return client.writes is not None
        subject = plan.stated_name(harm.subject) if harm.subject in plan.clients else harm.subject
        return harm.kind == "check" or subject in (name, client.group, client.share_group)

    return {harm.kind for harm in harms if concerns(harm)}


def _configs(client: Client, harms: set[str], named: set[str]) -> Iterator[str]:
    """Yield the numeric configs that a client states, and then the others that can matter to its harms."""
    # librdkafka's retries reorder records even with one request in flight, so that could help only by luck.
    useless = (IN_FLIGHT,) if client.library == "librdkafka" else ()
    yield from (name for name in client.config if is_number(client, name) and java_name(name) not in useless)
    names = []
    for config in _PROBED:
        can_help = config not in useless and any(harm not in DAMAGE or harm in CURES.get(config, ()) for harm in harms)
        is_suspected = config in named or "if-named" not in JAVA[config].tags
        if can_help and is_suspected and all(CLIENT_KINDS[kind](client) for kind in JAVA[config].tags.get("for", ())):
            names.append(own_name(client, config))
    yield from (name for name in dict.fromkeys(names) if name and name not in client.config)


def _other_values(plan: Plan, path: Path, value: int) -> Iterator[int]:
    """Yield a higher and a lower value. Two times that both outlast the run would give the same result."""
    config, duration_ms = path[-1], plan.scenario.duration // 1000
    lower = min(value, duration_ms) // _FACTOR if java_name(config) in SLOW_TIMERS else value // _FACTOR
    for wanted in (max(value, 1) * _FACTOR, lower):
        new = nearest_legal(plan, path, wanted)
        outlasts_run = config.endswith(".ms") and min(new, value) > duration_ms
        if new != value and not outlasts_run:
            yield new


def _change(plan: Plan, names: Sequence[str], config: str, value: int, trade_off: str) -> Change:
    edits: dict[Path, int] = {("clients", name, "config", config): value for name in names}
    required = companions(plan, edits)
    label = f"with {' and '.join(edits_text(required | edits))} for {names_text(names)}"
    origin: Origin = "stated" if config in plan.stated_clients[names[0]].config else "probe"
    return Change("remedy", label, patch_of(edits | required), names_value=True, trade_off=trade_off, origin=origin)
