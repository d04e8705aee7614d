"""`fencepost consumer-groups`: list, describe, reset and delete groups, with Kafka's flags and columns."""

from __future__ import annotations

import time
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.show import say, show_lines
from fencepost.cli.tools import group_commands, kafka_options
from fencepost.lab.errors import LabError
from fencepost.tools.errors import failure, remedy_for, usage

if TYPE_CHECKING:
    from fencepost.tools.admin.group_offsets import ResetTarget
    from fencepost.tools.admin.group_text import TopicAndPartition
    from fencepost.tools.admin.groups import GroupCalls
    from fencepost.tools.client.protocol_client import ProtocolClient

ListOption = Annotated[bool, typer.Option("--list", help="List all groups.")]
DescribeOption = Annotated[bool, typer.Option("--describe", help="Show offsets and lag, or members, or the state.")]
DeleteOffsetsOption = Annotated[
    bool, typer.Option("--delete-offsets", help="Delete a group's offsets for the given topics.")
]
AllGroupsOption = Annotated[bool, typer.Option("--all-groups", help="All groups.")]
TopicsOption = Annotated[
    list[str] | None, typer.Option("--topic", help="Offsets to reset or delete: topic, or topic:0,1.")
]
AllTopicsOption = Annotated[bool, typer.Option("--all-topics", help="Reset all partitions that have an offset.")]
TypeOption = Annotated[
    str | None, typer.Option("--type", help="With --list: show group types, or filter by them.", metavar="[TYPES]")
]
OffsetsOption = Annotated[bool, typer.Option("--offsets", help="Show offsets (the default for --describe).")]
VerboseOption = Annotated[bool, typer.Option("--verbose", help="Show each member's partitions.")]
DryRunOption = Annotated[
    bool, typer.Option("--dry-run", help="Show the new offsets without applying them (the default).")
]
ExportOption = Annotated[bool, typer.Option("--export", help="Show the new offsets as CSV.")]
ToOffsetOption = Annotated[int | None, typer.Option(help="Reset to this offset.")]
ShiftOption = Annotated[int | None, typer.Option(help="Shift offsets by this positive or negative number.")]
DurationOption = Annotated[str | None, typer.Option(help="Reset to this long ago: PnDTnHnMnS.")]
CurrentOption = Annotated[bool, typer.Option("--to-current", help="Reset to the current offset.")]
FileOption = Annotated[Path | None, typer.Option(help="Reset to the offsets in a CSV file.", metavar="FILE")]


def register(app: typer.Typer) -> None:
    parsed = kafka_options.kafka_command(optional_values={"--state": "", "--type": ""})
    app.command("consumer-groups", cls=parsed)(consumer_groups)


def consumer_groups(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    list_: ListOption = False,
    describe: DescribeOption = False,
    delete: group_commands.DeleteOption = False,
    reset_offsets: group_commands.ResetOption = False,
    delete_offsets: DeleteOffsetsOption = False,
    group: group_commands.GroupOption = None,
    all_groups: AllGroupsOption = False,
    topic: TopicsOption = None,
    all_topics: AllTopicsOption = False,
    state: group_commands.StateOption = None,
    type_: TypeOption = None,
    members: group_commands.MembersOption = False,
    offsets: OffsetsOption = False,
    verbose: VerboseOption = False,
    dry_run: DryRunOption = False,
    execute: group_commands.ExecuteOption = False,
    export: ExportOption = False,
    to_offset: ToOffsetOption = None,
    shift_by: ShiftOption = None,
    to_datetime: group_commands.DatetimeOption = None,
    by_duration: DurationOption = None,
    to_earliest: group_commands.EarliestOption = False,
    to_latest: group_commands.LatestOption = False,
    to_current: CurrentOption = False,
    from_file: FileOption = None,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = 5_000,
) -> None:
    """List, describe, delete or reset consumer groups, as kafka-consumer-groups does."""
    from fencepost.tools.admin.groups import GroupCalls

    actions = {
        "--list": list_,
        "--describe": describe,
        "--delete": delete,
        "--reset-offsets": reset_offsets,
        "--delete-offsets": delete_offsets,
    }
    action = kafka_options.only_action(actions)
    _check_groups(action, group or [], all_groups, topic)
    table = group_commands.wanted_table(state, members=members, offsets=offsets)
    reset_options = (to_offset, shift_by, to_datetime, by_duration, to_earliest, to_latest, to_current, from_file)
    target = _target(reset_options, group or []) if reset_offsets else None
    if dry_run and execute:
        raise usage("--reset-offsets only accepts one of --execute and --dry-run.", "Remove one of them.")
    if reset_offsets and not from_file:
        group_commands.check_reset_scope(topic, all_topics=all_topics)
    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=True
    ) as client:
        calls = GroupCalls(client)
        if list_:
            _list(calls, type_, state)
            return
        names = [listing.name for listing in calls.listings()] if all_groups else sorted({*(group or [])})
        if describe:
            _describe(calls, names, table, verbose)
        elif delete:
            group_commands.print_deleted("consumer", names, calls.delete(names))
        elif delete_offsets:
            _delete_offsets(calls, client, names[0], topic or [])
        else:
            assert target is not None, "--reset-offsets always has a target"
            _reset(calls, names, topic, target, execute=execute, export=export)


def _check_groups(action: str, groups: list[str], all_groups: bool, topics: list[str] | None) -> None:
    """Raise LabError (usage) if the action lacks the groups or topics that it requires."""
    if action != "--list" and not groups and not all_groups:
        raise usage(f"Option [{action[2:]}] takes one of these options: [group], [all-groups]", "Add --group NAME.")
    if groups and all_groups:
        raise usage("Only one of --group and --all-groups can be given.", "Remove one of them.")
    if action == "--delete-offsets" and (len(groups) != 1 or not topics):
        cause = "Option [delete-offsets] takes the following options: [group], [topic]"
        raise usage(cause, "Add one --group and at least one --topic.")


def _list(calls: GroupCalls, types: str | None, states: str | None) -> None:
    from fencepost.tools.admin.group_text import STATES, TYPES, list_groups

    wanted_types = group_commands.listed_words(types, "type", TYPES)
    wanted_states = group_commands.listed_words(states, "state", STATES)
    listings = [
        listing
        for listing in calls.listings()
        if (not wanted_types or listing.type.lower() in wanted_types)
        and (not wanted_states or listing.state.lower() in wanted_states)
    ]
    show_lines(list_groups(listings, with_type=types is not None, with_state=states is not None))


def _describe(calls: GroupCalls, names: list[str], table: str, verbose: bool) -> None:
    from fencepost.tools.admin import group_text

    described = calls.describe_each(names)
    errors = {name: error for name, error in described.items() if isinstance(error, LabError)}
    groups = [group for group in described.values() if not isinstance(group, LabError)]
    existing = [group for group in groups if group.state != "Dead"]
    positions = {} if table in ("members", "state") else calls.positions(existing)
    missing = []
    for group in groups:
        warning, has_table = group_text.state_warning(group)
        if not has_table:
            missing.append(warning)
            continue
        if warning:
            say(f"\n{warning}")
        if table == "members":
            lines = group_text.describe_members(group, verbose=verbose) if group.members else []
        elif table == "state":
            lines = group_text.describe_state(group, verbose=verbose)
        elif isinstance(own := positions[group.name], LabError):
            errors[group.name] = own
            continue
        else:
            lines = group_text.describe_offsets(group, own.commits, own.ends, verbose=verbose)
        show_lines(lines)
    if errors:
        raise group_commands.description_failure(names, errors, missing)
    if missing:
        raise failure("\n".join(missing), "`fencepost consumer-groups --list` lists the groups.")


def _delete_offsets(calls: GroupCalls, client: ProtocolClient, group: str, topics: list[str]) -> None:
    """Delete a group's offsets and print the result for each partition."""
    from fencepost.tools.admin.group_text import describe_deletion, parse_topics
    from fencepost.tools.admin.offset_deletion import delete_offsets

    whole, keys = parse_topics(topics)
    outcomes = delete_offsets(client, group, sorted({*keys, *calls.partitions(whole)}))
    reasons = [reason for reason in outcomes.values() if reason]
    if not reasons:
        show_lines([f"Request succeed for deleting offsets with topic {', '.join(topics)} group {group}"])
    show_lines(describe_deletion(outcomes))
    if reasons:
        raise failure("Not all of these offsets were deleted.", remedy_for(reasons[0]))


def _target(reset_options: tuple[int | str | bool | Path | None, ...], groups: list[str]) -> ResetTarget:
    """Return the reset target. Raises LabError (usage) unless exactly one reset option is given."""
    from fencepost.lab.text_files import LIST_BYTES_MAX, read_text
    from fencepost.tools.admin.group_offsets import ResetTarget
    from fencepost.tools.admin.group_text import parse_datetime, parse_duration, parse_plan
    from fencepost.tools.admin.groups import LogBound

    to_offset, shift_by, to_datetime, by_duration, to_earliest, to_latest, _, from_file = reset_options
    if sum(option is not None and option is not False for option in reset_options) != 1:
        raise usage(
            "Option [reset-offsets] requires exactly one of --to-offset, --shift-by, --to-datetime, --by-duration, "
            "--to-earliest, --to-latest, --to-current, --from-file.",
            "Choose one of them.",
        )
    if isinstance(to_datetime, str):
        return ResetTarget(time_ms=parse_datetime(to_datetime))
    if isinstance(by_duration, str):
        return ResetTarget(time_ms=time.time_ns() // 1_000_000 - parse_duration(by_duration))
    if isinstance(from_file, Path):
        return ResetTarget(plan=parse_plan(read_text(from_file, bytes_max=LIST_BYTES_MAX), groups, str(from_file)))
    if to_earliest or to_latest:
        return ResetTarget(end=LogBound.EARLIEST if to_earliest else LogBound.LATEST)
    if isinstance(to_offset, int):
        return ResetTarget(offset=to_offset)
    return ResetTarget(shift=shift_by) if isinstance(shift_by, int) else ResetTarget(current=True)


def _reset(
    calls: GroupCalls, names: list[str], topics: list[str] | None, target: ResetTarget, *, execute: bool, export: bool
) -> None:
    """Print the new offsets, after committing them if `execute` is set."""
    from fencepost.tools.admin.group_offsets import new_offsets
    from fencepost.tools.admin.group_text import describe_reset, parse_topics, write_plan

    if not execute:
        say("No offsets are changed: add --execute to change them.")
    for group_name in sorted({*(target.plan or {})} - {*names}):
        say(f"Skipping the plan's offsets for the group {group_name}, which was not selected.")
    moved: list[tuple[str, TopicAndPartition, int]] = []
    active = []
    for group in calls.describe(names):
        if group.state not in ("Empty", "Dead"):
            active.append(group)
            continue
        whole, keys = parse_topics(topics or [])
        keys += calls.partitions(whole)
        if not topics and target.plan is None:
            keys = sorted(calls.committed(group.name))
        offsets = new_offsets(calls, group.name, keys, target, say)
        if execute and offsets:
            calls.commit(group.name, offsets)
        moved += [(group.name, key, offset) for key, offset in offsets.items()]
    if export:
        typer.echo(write_plan(moved, one_group=len(names) == 1), nl=False)
    else:
        show_lines(describe_reset(moved))
    if active:
        raise failure(
            f"Assignments can only be reset if the group '{active[0].name}' is inactive, "
            f"but the current state is {active[0].state}.",
            "Stop the group's consumers first.",
        )
