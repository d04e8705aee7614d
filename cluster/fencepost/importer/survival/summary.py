"""Puts the findings into words, once for the terminal and the report."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from math import ceil

from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.wording import count, first_few_text, listed
from fencepost.importer.survival import unknowns
from fencepost.importer.wait_limits import ONLY_CRASHES
from fencepost.scenario.language.keys.imported import UnknownValue
from fencepost.scenario.run.survival.classes import INTERNAL_TOPICS
from fencepost.scenario.run.survival.findings import Finding, SurvivalResults
from fencepost.scenario.run.survival.fix_planner import weakness_of
from fencepost.scenario.run.survival.matrix import Column
from fencepost.scenario.run.survival.real_cluster import RealTopic

_VERBS = {
    "loses-records": ("loses acknowledged records", "lose acknowledged records"),
    "unreadable": ("becomes unreadable", "become unreadable"),
    "unwritable": ("rejects writes", "reject writes"),
}
_CAUSES = {
    "one-replica": "{they_have} 1 replica",
    "no-spare-replica": "{they_have} {replicas} replicas, and min.insync.replicas={min_isr}",
    "shared-rack": "too many of a partition's {replicas} replicas are in one rack",
    "out-of-sync": "replicas were out of sync at the import",
    "no-controller": "the controllers lose their quorum, so nothing fails over",
    "ephemeral-storage": "every replica of a partition is erased with its ephemeral storage",
    "acks": "producers do not use acks=all",
    "unknown": "Fencepost found no cause",
}
_ADVICE = {
    "out-of-sync": "Fix: bring them back in sync. This follows from the ISR, not from a run.",
    "no-controller": "Fix: place the controllers so that a majority remains.",
    "ephemeral-storage": "Fix: use persistent volumes.",
    "acks": "Fix: set acks=all.",
    "unknown": "The report has the events of that run.",
}
_DEPENDENTS = {
    "__consumer_offsets": "consumer groups",
    "__transaction_state": "transactions",
    "__share_group_state": "share groups",
}
_CONSEQUENCES = {
    "__consumer_offsets": ("some consumer groups cannot commit or rebalance", "consumer groups lose their offsets"),
    "__transaction_state": ("some transactions cannot begin or commit", "the state of transactions is lost"),
    "__share_group_state": ("some share groups cannot acknowledge records", "share groups lose their progress"),
}
"""What happens while an internal topic is down, and if it loses records."""

_LOSS_SETTINGS = {
    "unclean.leader.election.enable=true": "lets a replica that lacks records become the leader",
    "min.insync.replicas=1": "lets a leader acknowledge records that no other broker has",
    "replication.factor=1": "keeps the only copy on one disk",
}
_LOSSES = {"broker": "one broker", "controller": "one controller", "rack": "a rack"}
_INVENTED_TOPIC = "A new topic with the brokers' defaults"
_PARTITIONS_NAMED_MAX = 5
_ALL_TOPICS_NAMED_MAX = 20
_ASSUMPTIONS = "These results rest on assumptions"
_NO_BREAK = "\0"


@dataclass(frozen=True)
class Paragraph:
    """One finding."""

    heading: str
    topics: list[str]
    fix: str


@dataclass(frozen=True)
class Summary:
    """The answer, its findings, and what else the runs showed."""

    headline: list[str]
    commands: list[str]
    """Their output would show the unknown values on which the results depend."""

    paragraphs: list[Paragraph]
    remarks: list[str]
    caveats: dict[str, list[str]]
    """By their heading, the lists that limit what the findings rule out."""

    def text(self, *, lists_assumptions: bool = True) -> str:
        """Return the summary for a terminal. A topic stays on one line with its brokers if they fit.

        The headline names the assumed values on which the findings depend, so the full list can be left out.
        """
        lines = [*wrapped(" ".join(self.headline), 0, 0)]
        if self.commands:
            lines += ["To settle what is unknown, run:", *(f"  {command}" for command in self.commands)]
        if self.paragraphs:
            lines.append("")
        for paragraph in self.paragraphs:
            topics = ", ".join(
                topic.replace(" ", _NO_BREAK) if len(wrapped(f"{topic},")) == 1 else topic for topic in paragraph.topics
            )
            lines += [*wrapped(paragraph.heading, 0, 4), *wrapped(topics, 2, 2), *wrapped(paragraph.fix)]
        lines += ["", *(line for remark in self.remarks for line in wrapped(remark, 0, 2))]
        for heading, items in self.caveats.items():
            if heading == _ASSUMPTIONS and not lists_assumptions:
                lines += ["", f"The import made {count(len(items), 'assumption')}, which --verbose lists."]
                continue
            lines += ["", f"{heading}:", *(line for item in items for line in wrapped(item, 2, 4))]
        return "\n".join(lines).replace(_NO_BREAK, " ").strip()


def summarize(results: SurvivalResults, findings: Sequence[Finding]) -> Summary:
    """Describe the failures that have run."""
    weak = {name for finding in findings for name in finding.topics}
    remarks = [*_cluster_remarks(results), *_other_topics(results, weak), *_other_coordinators(results, weak)]
    remarks += [*_restart(results, weak), *_power_loss(results)]
    for has_worked, share in ((True, "all"), (False, "not all")):
        if failures := [name for name, outcome in results.fixes.items() if outcome == has_worked]:
            remarks.append(f"With the fixes, {share} simulated topics survive the loss of {' or '.join(failures)}.")
    if weak & results.cluster.assumed:
        remarks.append(
            "The placement of topics with a * is assumed. For their real brokers and a "
            "reassignment plan, also import the output of kafka-topics --describe."
        )
    unplanned = {name for finding in findings for name, fix in finding.fixes.items() if not results.can_plan(name, fix)}
    if unplanned := unplanned - results.cluster.assumed:
        remarks.append(
            f"No reassignment is planned for {_topics(len(unplanned))}, because the input lacks the ID of a broker. "
            "Import the server.properties of each broker too."
        )
    if (seeds := min((len(column.observation.seeds) for column in results.columns), default=1)) > 1:
        remarks.append(f"Each effect and outage is the worst of {seeds} seeds, whose timers have different phases.")
    if not results.cluster.imported.limits:
        remarks.append(f"{ONLY_CRASHES}.")
    if results.missing:
        remarks.append(f"{count(len(results.missing), 'other failure')} did not run.")
    paragraphs = [*_quorum_paragraph(results), *(_paragraph(results, finding) for finding in findings)]
    unknown_in_harm = [name for finding in findings for name in unknowns.of_finding(results, finding)]
    if results.without_quorum:
        unknown_in_harm += unknowns.of_quorum(results)
    headline, unknown = _headline(results, unknown_in_harm)
    return Summary(headline, unknowns.commands(unknown), paragraphs, remarks, _caveats(results))


def _caveats(results: SurvivalResults) -> dict[str, list[str]]:
    settings = []
    for setting, names in results.loss_settings().items():
        settings.append(f"{setting} {_LOSS_SETTINGS[setting]}: {first_few_text(names, _ALL_TOPICS_NAMED_MAX)}")
    if results.has_unsafe_acks:
        settings.append("With acks=0 or acks=1, producers do not wait until their records are replicated.")
    lists = {
        "Settings that allow a loss of acknowledged records": settings,
        _ASSUMPTIONS: results.cluster.imported.assumptions,
        "Parts of the input were not applied, and could change these results": results.cluster.imported.not_understood,
    }
    return {heading: items for heading, items in lists.items() if items}


def _losses(results: SurvivalResults) -> Iterator[tuple[str, list[Column]]]:
    """Yield the failures of each kind that has run, smallest kind first, with words for losing any of them."""
    for kind, what in _LOSSES.items():
        if columns := results.of_kind(kind):
            is_complete = all(results.cluster.imported.failures[variant] != kind for variant in results.missing)
            is_as_imported = kind == "rack" or all(len(column.hits) == 1 for column in columns)
            lost = what if is_complete and is_as_imported else " or ".join(column.name for column in columns)
            yield f"the loss of {lost}", columns


def _headline(results: SurvivalResults, unknown_in_harm: list[UnknownValue]) -> tuple[list[str], list[UnknownValue]]:
    """Return the headline's sentences, and the unknown values on which they depend. A finding comes first."""
    harms, all_clear, harmed = _claims(results)
    topics = _user_topics(results.cluster.topics)
    survivors = topics if all_clear else topics - harmed
    unknown_in_survival = unknowns.of_survival(results, survivors) if survivors else []
    unknown = [*unknown_in_harm, *unknown_in_survival]
    if unknown_in_harm:
        harms = list(map(_with_assumed_values, harms))
    if unknown_in_survival:
        all_clear = list(map(_with_assumed_values, all_clear))
    if all_clear and results.cluster.imported.not_understood:
        all_clear.append("Some of the input was not understood: see below.")
    elif all_clear and results.cluster.imported.assumptions and not unknown_in_survival:
        all_clear.append("That rests on the import's assumptions.")
    caution = [unknowns.sentence(unknown)] if unknown else []
    return [*harms, *all_clear, *caution], unknown


def _with_assumed_values(claim: str) -> str:
    return f"{claim.removesuffix('.')}, with assumed values."


def _claims(results: SurvivalResults) -> tuple[list[str], list[str], set[str]]:
    """Return what stops, what does not, and the harmed topics. A harm names the smallest loss that causes it."""
    total = len(_user_topics(results.cluster.topics))
    is_invented = "topics" in results.cluster.imported.unknown
    harms: list[str] = []
    all_clear: list[str] = []
    counted: set[str] = set()
    stopped: set[str] = set()
    for loss, columns in _losses(results):
        names = {name for column in columns for name in column.harmed}
        harmed = _user_topics(names) - counted
        if harmed and is_invented:
            harms.append(f"{_INVENTED_TOPIC} would not survive {loss}.")
        elif harmed:
            subject = f"{len(harmed):,} more" if counted else f"{len(harmed):,} of {_topics(total)}"
            harms.append(f"{subject} {noun_for(len(harmed), 'does', 'do')} not survive {loss}.")
        elif not counted and columns[0].kind != "controller":
            safe = total - len(_unknown(columns))
            if not is_invented:
                all_clear.append(f"{safe:,} of {_topics(total)} {noun_for(safe, 'survives', 'survive')} {loss}.")
            elif safe:
                all_clear.append(f"{_INVENTED_TOPIC} would survive {loss}.")
        counted |= harmed
        services = [f"some {clients}" for name, clients in _DEPENDENTS.items() if name in names]
        if any(column.observation.has_lost_quorum for column in columns):
            services.append("leader elections")
        if services := [service for service in services if service not in stopped]:
            harms.append(f"{listed(services).capitalize()} stop with {loss}.")
        stopped.update(services)
    return harms, all_clear, counted


def _qualified(claim: str, unknown: Sequence[UnknownValue]) -> str:
    return f"{unknowns.sentence(unknown)} {claim}" if unknown else claim


def _quorum_paragraph(results: SurvivalResults) -> Iterator[Paragraph]:
    if results.without_quorum:
        claim = (
            "The controllers lose their quorum, so no leader fails over, no ISR changes, and no topic can be created"
        )
        yield Paragraph(
            _qualified(claim, unknowns.of_quorum(results)),
            [f"without {name}" for name in results.without_quorum],
            "Fix: run three or five controllers, with fewer than half of them in any rack.",
        )


def _other_coordinators(results: SurvivalResults, weak: set[str]) -> Iterator[str]:
    losses = [(loss, columns) for loss, columns in _losses(results) if columns[0].kind != "controller"]
    unharmed = [name for name in _DEPENDENTS if name in results.cluster.topics and name not in weak]
    measured = [
        name
        for name in unharmed
        if not any(column.topics[name].is_unknown for _, columns in losses for column in columns)
    ]
    if losses and measured:
        names = _DEPENDENTS | (
            {"__transaction_state": "transactions that commit no offsets"} if "__consumer_offsets" in weak else {}
        )
        clients = listed([names[name] for name in measured]).capitalize()
        claim = f"{clients} survive {' and '.join(loss for loss, _ in losses)}, if their topics do."
        unknown = unknowns.of_internal_topics(results, measured)
        yield _qualified(claim, unknown)
        for name in measured:
            if (topic := results.cluster.topics[name]).is_derived:
                replicas = count(len(topic.partitions[0]), "replica")
                yield f"That assumes {replicas} and a minimum of {topic.min_isr} in sync for {name}."
        yield from (f"To settle that, run: {command}" for command in unknowns.commands(unknown))


def _paragraph(results: SurvivalResults, finding: Finding) -> Paragraph:
    size, names = len(finding.topics), sorted(finding.topics)
    effect = noun_for(size, *_VERBS[finding.effect])
    cause = _CAUSES[finding.cause.code].format(
        they_have=noun_for(size, "it has", "they have"), **finding.cause._asdict()
    )
    heading = f"{count(size, 'internal topic') if finding.is_internal else _topics(size)} {effect}: {cause}"
    if finding.is_internal:
        consequences = [_CONSEQUENCES[name][finding.effect == "loses-records"] for name in names]
        heading += f". Then {', and '.join(consequences)}"
    if size > _ALL_TOPICS_NAMED_MAX and size == len(_user_topics(results.cluster.topics)):
        topics = ["All topics. The report and --json have the brokers of each."]
    else:
        topics = [f"{name}{'*' if name in results.cluster.assumed else ''} ({_where(finding, name)})" for name in names]
    heading = _qualified(heading, unknowns.of_finding(results, finding))
    return Paragraph(heading, topics, _ADVICE.get(finding.cause.code) or _fix(finding))


def _where(finding: Finding, topic: str) -> str:
    failures = dict(sorted(finding.topics[topic].items(), key=lambda pair: (len(pair[0]), pair[0])))
    if finding.cause.code != "shared-rack":
        return ", ".join(failures)
    return "; ".join(f"{name}: {_partitions(indexes)}" for name, indexes in failures.items())


def _partitions(indexes: Sequence[int]) -> str:
    if len(indexes) > _PARTITIONS_NAMED_MAX:
        return count(len(indexes), "partition")
    return f"{noun_for(len(indexes), 'partition')} {', '.join(map(str, indexes))}"


def _fix(finding: Finding) -> str:
    is_placement, fixes = finding.cause.code == "shared-rack", finding.fixes.values()
    changes = [f"set min.insync.replicas={value}" for value in sorted({fix.min_isr for fix in fixes if fix.min_isr})]
    if moved := [replicas for fix in fixes for replicas in fix.moved.values()]:
        size = max(map(len, moved))
        where = f"to {size} replicas" if size > finding.cause.replicas else "across the racks"
        changes.append(f"reassign {count(len(moved), 'partition')} {where}")
    if len(fixes) < len(finding.topics):
        changes.append(f"add a {'rack' if is_placement else 'broker'}, and put replicas there")
    limit = f" That is not enough for the loss of {' or '.join(finding.unfixed)}." if finding.unfixed else ""
    return f"Fix: {listed(changes)}.{limit}"


def _cluster_remarks(results: SurvivalResults) -> Iterator[str]:
    if names := [column.name for column in results.columns if column.observation.has_stalled_clients]:
        yield f"Clients stay stalled although their partitions are available, in these failures: {', '.join(names)}."
    if names := [name for name, real in results.cluster.topics.items() if _was_down(real)]:
        yield f"These topics had too few replicas in sync for acks=all even at the import: {', '.join(names)}."


def _was_down(real: RealTopic) -> bool:
    return any(weakness_of(real.partitions[index], real.min_isr, own) for index, own in real.out_of_sync.items())


def _other_topics(results: SurvivalResults, weak: set[str]) -> Iterator[str]:
    losses = results.of_kind("broker", "controller", "rack")
    checked = [*losses, *results.of_kind("restart")]
    if unknown := _unknown(checked) - weak:
        yield (
            f"The result of {_topics(len(unknown))} is unknown: a run was inconclusive, or wrote to no partition like "
            "theirs. After a change to a topic that stands for others, change the input and import it again."
        )
    others = _user_topics(results.cluster.topics) - weak - unknown
    if losses and others:
        longest_s = max(column.topics[name].unwritable_s for column in losses for name in others)
        article = "the other" if _user_topics(weak) or unknown else "the"
        subject = f"{article} {'topic' if len(others) == 1 else _topics(len(others))}"
        if longest_s:
            yield f"For {subject}, the longest measured interruption of writes was {ceil(longest_s)} s."
        else:
            yield f"For {subject}, no interruption of writes was measured."
    has_loss = any(
        impact.loses_records for column in (*checked, *results.of_kind("disk")) for impact in column.topics.values()
    )
    if checked and not has_loss and not _unknown(checked):
        has_exception = any(
            impact.loses_records or impact.is_unknown
            for column in results.of_kind("power")
            for impact in column.topics.values()
        )
        yield f"No acknowledged record was lost{' while the cluster had power' if has_exception else ''}."
    if any(impact.is_out_of_sync and impact.stays_unreadable for column in losses for impact in column.topics.values()):
        yield "An unclean election of a replica that is out of sync would lose records."
    for column in results.of_kind("disk"):
        harmed = sum(any(impact.harms for impact in own) for own in column.observation.by_topic.values())
        impacts = (impact for own in column.observation.by_topic.values() for impact in own)
        longest_s = max((impact.unwritable_s for impact in impacts if not impact.harms), default=0)
        outcome = f"takes down {count(harmed, 'simulated topic') if harmed else 'no simulated topic'}"
        outcome += f". Writes to other partitions were interrupted for up to {ceil(longest_s)} s" if longest_s else ""
        yield f"Losing {column.name} {outcome}. The real disk may hold other replicas."


def _restart(results: SurvivalResults, weak: set[str]) -> Iterator[str]:
    roll = f"{'Once all replicas are in sync, a' if results.cluster.imported.in_sync else 'A'} rolling restart"
    for column in results.of_kind("restart"):
        down = {name: impact.unwritable_s for name, impact in column.topics.items() if impact.unwritable_s}
        weak_topics, others = down.keys() & weak, sorted(down.keys() - weak)
        names = [f"{len(weak_topics):,} of the topics above"] if weak_topics else []
        is_every_topic = len(others) > _ALL_TOPICS_NAMED_MAX and down.keys() >= _user_topics(column.topics)
        interrupted = [_DEPENDENTS[name] for name, impact in column.topics.items() if impact.is_interrupted]
        if down:
            which = "all topics" if is_every_topic else listed(names + others)
            yield f"{roll} interrupts {which}, for up to {ceil(max(down.values()))} s at a time."
        elif not _unknown([column]):
            yield f"{roll} interrupts no topic{' except internal ones' if interrupted else ''}."
        if interrupted:
            yield f"It interrupts some {listed(interrupted)}."


def _power_loss(results: SurvivalResults) -> Iterator[str]:
    for column in results.of_kind("power"):
        if any(impact.loses_records for impact in column.topics.values()):
            yield "If all nodes lose power, acknowledged records that are not on disk yet are lost."
        elif _unknown([column]):
            yield "Whether a power loss of all nodes loses records is unknown."
        else:
            yield "A power loss of all nodes lost no acknowledged record in this run."


def _unknown(columns: Iterable[Column]) -> set[str]:
    return _user_topics(name for column in columns for name, impact in column.topics.items() if impact.is_unknown)


def _user_topics(names: Iterable[str]) -> set[str]:
    return set(names) - INTERNAL_TOPICS.keys()


def _topics(number: int) -> str:
    return f"{number:,} {noun_for(number, 'topic')}"
