"""Output of `consumer-groups` (Kafka: `ConsumerGroupCommand`), and parsing of reset arguments and plans."""

from __future__ import annotations

import csv
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from fencepost.base.iso_duration import iso_duration_ms
from fencepost.base.plain_text import shown
from fencepost.tools.admin.topic_text import name_problem
from fencepost.tools.errors import usage

MISSING = "-"

_REBALANCING = ("PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling")
STATES = ("Stable", "Empty", "Dead", *_REBALANCING)
TYPES = ("Classic", "Consumer")

TopicAndPartition = tuple[str, int]
"""A topic name and a partition number."""

_PLAN_FORM = "group,topic,partition,offset"


@dataclass(frozen=True, slots=True)
class MemberDescription:
    """One consumer of a group."""

    consumer_id: str
    host: str
    client_id: str
    assignment: tuple[TopicAndPartition, ...]
    instance_id: str = ""
    epoch: int | None = None
    """The member epoch in the consumer protocol. None in a classic group."""

    target: tuple[TopicAndPartition, ...] = ()
    """The member's target assignment."""


@dataclass(frozen=True, slots=True)
class GroupDescription:
    """A group's description. `state` is one word, such as Stable, and is Dead if the group does not exist."""

    name: str
    state: str
    members: tuple[MemberDescription, ...] = ()
    strategy: str = ""
    coordinator: str = ""
    """host:port  (id)."""

    epoch: int | None = None
    target_epoch: int | None = None
    """The group epoch and the target assignment epoch in the consumer protocol."""


@dataclass(frozen=True, slots=True)
class GroupListing:
    """One entry of the group list."""

    name: str
    type: str
    state: str


@dataclass(frozen=True, slots=True)
class CommittedOffset:
    """A group's position in a partition. The leader epoch is None if the consumer did not send one."""

    offset: int
    leader_epoch: int | None = None


def list_groups(listings: Sequence[GroupListing], *, with_type: bool, with_state: bool) -> list[str]:
    """Return the lines of `--list`; names alone, unless types or states are shown."""
    if not with_type and not with_state:
        return [listing.name for listing in listings]
    width = max([15, *(len(listing.name) for listing in listings)]) + 10
    rows = [GroupListing("GROUP", "TYPE", "STATE"), *listings]
    shown = []
    for row in rows:
        columns = [row.name.ljust(width)]
        columns += [f"{row.type:<20}"] if with_type else []
        columns += [f"{row.state:<20}"] if with_state else []
        shown.append(" ".join(columns))
    return shown


def describe_offsets(
    group: GroupDescription,
    committed: Mapping[TopicAndPartition, CommittedOffset],
    ends: Mapping[TopicAndPartition, int],
    *,
    verbose: bool = False,
) -> list[str]:
    """Return the table of `--describe`: each partition with its offsets, lag and consumer. It begins with a blank line.

    Consumers with the most partitions come first, then partitions that have an offset and no consumer.
    """
    rows: list[tuple[str, ...]] = []
    assigned: list[TopicAndPartition] = []
    for member in sorted(group.members, key=lambda member: -len(member.assignment)):
        consumer = (member.consumer_id, member.host, member.client_id)
        rows += [_offset_row(group.name, key, committed, ends, consumer) for key in sorted(member.assignment)]
        assigned += member.assignment
    unassigned = (MISSING, MISSING, MISSING)
    rest = sorted(key for key in committed if key not in assigned)
    rows += [_offset_row(group.name, key, committed, ends, unassigned) for key in rest]
    if not rows:
        return []
    header: tuple[str, ...] = (
        "GROUP",
        "TOPIC",
        "PARTITION",
        "LEADER-EPOCH",
        "CURRENT-OFFSET",
        "LOG-END-OFFSET",
        "LAG",
        "CONSUMER-ID",
        "HOST",
        "CLIENT-ID",
    )
    widths = [_width(rows, 0, 15), _width(rows, 1, 15), 10, 15, 15, 15, 15, _width(rows, 7, 15), _width(rows, 8, 15), 0]
    columns = [number for number, name in enumerate(header) if verbose or name != "LEADER-EPOCH"]
    cells = [[row[number] for number in columns] for row in (header, *rows)]
    return ["", *_table(cells, [widths[number] for number in columns])]


def describe_members(group: GroupDescription, *, verbose: bool) -> list[str]:
    """Return the table of `--describe --members`."""
    with_instances = any(member.instance_id for member in group.members)
    header = ["GROUP", "CONSUMER-ID", *["GROUP-INSTANCE-ID"] * with_instances, "HOST", "CLIENT-ID", "#PARTITIONS"]
    minima = [15, 15, *[17] * with_instances, 15, 15, 15]
    if verbose:
        header += ["CURRENT-EPOCH", "CURRENT-ASSIGNMENT", "TARGET-EPOCH", "TARGET-ASSIGNMENT"]
        minima += [15, 20, 15, 20]
    rows = [_member_row(group, member, with_instances=with_instances, verbose=verbose) for member in group.members]
    widths = [_width(rows, column, minimum) for column, minimum in enumerate(minima)]
    return ["", *(f"{line} " for line in _table([header, *rows], widths))]


def _member_row(
    group: GroupDescription, member: MemberDescription, *, with_instances: bool, verbose: bool
) -> tuple[str, ...]:
    count = str(len(member.assignment))
    instance = [member.instance_id] * with_instances
    row = (group.name, member.consumer_id, *instance, member.host, member.client_id, count)
    if not verbose:
        return row
    is_classic = member.epoch is None
    target = ("-", "-") if is_classic else (_number(group.target_epoch), _assignment(member.target))
    return (*row, _number(member.epoch), _assignment(member.assignment), *target)


def describe_state(group: GroupDescription, *, verbose: bool) -> list[str]:
    """Return the table of `--describe --state`; Kafka's first column is as wide as the coordinator's name."""
    header = ["GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE"]
    row = [group.name, group.coordinator, group.strategy or MISSING, group.state]
    widths = [max(15, len(group.name)), max(25, len(group.coordinator)), 20, 20]
    if verbose:
        header += ["GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH"]
        row += [_number(group.epoch), _number(group.target_epoch)]
        widths += [15, 25]
    return ["", *_table([[*header, "#MEMBERS"], [*row, str(len(group.members))]], [*widths, 0])]


def describe_reset(offsets: Iterable[tuple[str, TopicAndPartition, int]]) -> list[str]:
    """Return the table of `--reset-offsets`: the new offset of each partition."""
    rows = [(group, topic, str(partition), str(offset)) for group, (topic, partition), offset in offsets]
    header = ("GROUP", "TOPIC", "PARTITION", "NEW-OFFSET")
    return ["", *_table([header, *rows], [30, 30, 10, 15])] if rows else [""]


def describe_deletion(outcomes: Mapping[TopicAndPartition, str]) -> list[str]:
    """Return the table of `--delete-offsets`. `outcomes` has an error for each partition, empty on success."""
    rows = [
        (topic, str(partition), f"Error: {reason}" if reason else "Successful")
        for (topic, partition), reason in outcomes.items()
    ]
    return ["", *_table([("TOPIC", "PARTITION", "STATUS"), *rows], [30, 15, 15])]


def state_warning(group: GroupDescription) -> tuple[str, bool]:
    """Return the warning about a group's state, if any, and whether to print a table."""
    if group.state == "Dead":
        return f"Consumer group '{group.name}' does not exist.", False
    if group.state == "Empty":
        return f"Consumer group '{group.name}' has no active members.", True
    if group.state in _REBALANCING:
        return f"Warning: Consumer group '{group.name}' is rebalancing.", True
    return "", True


def parse_topics(texts: Sequence[str]) -> tuple[list[str], list[TopicAndPartition]]:
    """Read `--topic name` and `--topic name:0,1`; return whole topics, and partitions. Raises LabError (usage)."""
    whole, keys = [], []
    for text in texts:
        topic, colon, partitions = text.partition(":")
        if not colon:
            whole.append(topic)
            continue
        numbers = partitions.split(",")
        if not all(number.isdecimal() for number in numbers):
            raise usage(f"Invalid partition in topic arg '{text}'", "Write topic:0,1,2.")
        keys += [(topic, int(number)) for number in numbers]
    return whole, keys


def parse_datetime(text: str) -> int:
    """Return the milliseconds since 1970 of YYYY-MM-DDTHH:mm:SS.sss; without a zone it is UTC. Raises LabError."""
    try:
        moment = datetime.fromisoformat(text)
    except ValueError as error:
        raise usage(f"{text!r} is not a time.", "Write YYYY-MM-DDTHH:mm:SS.sss, with a zone such as +02:00.") from error
    return int((moment if moment.tzinfo else moment.replace(tzinfo=UTC)).timestamp() * 1000)


def parse_duration(text: str) -> int:
    """Return the milliseconds of PnDTnHnMnS. Raises LabError (usage)."""
    duration_ms = iso_duration_ms(text.removeprefix("-"))
    if duration_ms is None:
        raise usage(f"{text!r} is not a duration.", "Write PnDTnHnMnS, such as P1DT12H or PT30M.")
    return -duration_ms if text.startswith("-") else duration_ms


def parse_plan(text: str, groups: Sequence[str], file: str) -> dict[str, dict[TopicAndPartition, int]]:
    """Parse a reset plan: lines of group,topic,partition,offset, or topic,partition,offset for a single group.

    Accepts semicolons, tabs and trailing empty fields, which spreadsheets write. Raises LabError (usage) with the file
    name and line number.
    """
    plan: dict[str, dict[TopicAndPartition, int]] = {}
    if text.lstrip().startswith("{"):
        raise usage(f"{file} contains JSON, but a reset plan is CSV.", f"A reset plan has lines of {_PLAN_FORM}.")
    for number, line in enumerate(text.split("\n"), 1):
        separator = next((separator for separator in ",;\t" if separator in line), ",")
        fields = [field.strip() for field in next(csv.reader([line], delimiter=separator, skipinitialspace=True), [])]
        while fields and not fields[-1]:
            fields.pop()
        if not fields:
            continue
        if len(fields) == 3 and len(groups) == 1:
            fields.insert(0, groups[0])
        problem = _row_problem(fields, plan)
        if problem is not None:
            raise usage(f"{file}, line {number}: {problem}.", f"Write {_PLAN_FORM}; with one --group, without group.")
        group, topic, partition, offset = fields
        plan.setdefault(group, {})[topic, int(partition)] = int(offset)
    if not plan:
        raise usage(f"{file} has no line with an offset.", f"Write {_PLAN_FORM}.")
    return plan


def _row_problem(fields: Sequence[str], plan: Mapping[str, Mapping[TopicAndPartition, int]]) -> str | None:
    if len(fields) != 4:
        return f"there must be 4 fields, not {len(fields)}: {shown(', '.join(fields))}"
    group, topic, partition, offset = fields
    for name, field in (("partition", partition), ("offset", offset)):
        if not (field.isascii() and field.isdecimal()):
            return f"{field!r} is not a valid {name}"
    if (topic, int(partition)) in plan.get(group, {}):
        return f"{topic}-{partition} is listed twice"
    return name_problem(topic)


def write_plan(offsets: Sequence[tuple[str, TopicAndPartition, int]], *, one_group: bool) -> str:
    """Return the lines of `--export`."""
    start = 1 if one_group else 0
    rows = ((group, topic, str(partition), str(offset)) for group, (topic, partition), offset in offsets)
    return "".join(",".join(row[start:]) + "\n" for row in rows)


def _offset_row(
    group: str,
    key: TopicAndPartition,
    committed: Mapping[TopicAndPartition, CommittedOffset],
    ends: Mapping[TopicAndPartition, int],
    consumer: tuple[str, str, str],
) -> tuple[str, ...]:
    commit, end = committed.get(key), ends.get(key)
    offset, epoch = (None, None) if commit is None else (commit.offset, commit.leader_epoch)
    lag = None if offset is None or end is None else end - offset
    numbers = map(_number, (epoch, offset, end, lag))
    return (group, key[0], str(key[1]), *numbers, *consumer)


def _assignment(keys: Sequence[TopicAndPartition]) -> str:
    """Show partitions by topic: events:2;orders:0,1."""
    topics: dict[str, list[int]] = {}
    for topic, partition in sorted(keys):
        topics.setdefault(topic, []).append(partition)
    return ";".join(f"{topic}:{','.join(map(str, numbers))}" for topic, numbers in topics.items()) or MISSING


def _number(number: int | None) -> str:
    return MISSING if number is None else str(number)


def _width(rows: Sequence[tuple[str, ...]], column: int, minimum: int) -> int:
    return max([minimum, *(len(row[column]) for row in rows)])


def _table(rows: Sequence[Sequence[str]], widths: Sequence[int]) -> list[str]:
    return [" ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)) for row in rows]
