"""`fencepost share-groups`: list, describe, reset and delete share groups, with Kafka's flags and columns."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.show import say, show_lines
from fencepost.cli.tools import group_commands, kafka_options
from fencepost.lab.errors import LabError
from fencepost.tools.errors import failure, usage

if TYPE_CHECKING:
    from fencepost.tools.admin.group_offsets import ResetTarget
    from fencepost.tools.admin.group_text import TopicAndPartition
    from fencepost.tools.admin.groups import GroupCalls
    from fencepost.tools.admin.share_groups import ShareGroupCalls

ListOption = Annotated[bool, typer.Option("--list", help="List all share groups.")]
DescribeOption = Annotated[bool, typer.Option("--describe", help="Show start offsets, or members, or the state.")]
DeleteOffsetsOption = Annotated[
    bool, typer.Option("--delete-offsets", help="Delete an empty group's offsets for the given topics.")
]
AllGroupsOption = Annotated[bool, typer.Option("--all-groups", help="All share groups.")]
TopicsOption = Annotated[
    list[str] | None, typer.Option("--topic", help="Topic name. --reset-offsets also takes topic:0,1.")
]
AllTopicsOption = Annotated[bool, typer.Option("--all-topics", help="Reset all topics that the group has read.")]
OffsetsOption = Annotated[bool, typer.Option("--offsets", help="Show start offsets (the default for --describe).")]
VerboseOption = Annotated[bool, typer.Option("--verbose", help="Show epochs as well.")]
DryRunOption = Annotated[bool, typer.Option("--dry-run", help="Show the new offsets without applying them.")]


def register(app: typer.Typer) -> None:
    app.command("share-groups", cls=kafka_options.kafka_command(optional_values={"--state": ""}))(share_groups)


def share_groups(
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
    members: group_commands.MembersOption = False,
    offsets: OffsetsOption = False,
    verbose: VerboseOption = False,
    dry_run: DryRunOption = False,
    execute: group_commands.ExecuteOption = False,
    to_earliest: group_commands.EarliestOption = False,
    to_latest: group_commands.LatestOption = False,
    to_datetime: group_commands.DatetimeOption = None,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = 30_000,
) -> None:
    """List, describe, reset or delete share groups, as kafka-share-groups does."""
    from fencepost.tools.admin.groups import GroupCalls
    from fencepost.tools.admin.share_groups import ShareGroupCalls

    actions = {
        "--list": list_,
        "--describe": describe,
        "--delete": delete,
        "--reset-offsets": reset_offsets,
        "--delete-offsets": delete_offsets,
    }
    action = kafka_options.only_action(actions)
    _check_groups(action, group or [], all_groups)
    table = group_commands.wanted_table(state, members=members, offsets=offsets)
    target = _target(to_earliest, to_latest, to_datetime) if reset_offsets else None
    if reset_offsets and dry_run == execute:
        raise usage("Option [reset-offsets] takes the option: [execute] or [dry-run]", "Add one of them.")
    if reset_offsets:
        group_commands.check_reset_scope(topic, all_topics=all_topics)
    if delete_offsets and not topic:
        raise usage("Option [delete-offsets] takes the following options: [topic], [group]", "Add --topic NAME.")
    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=False
    ) as client:
        calls = ShareGroupCalls(client)
        if list_:
            _list(calls, state)
            return
        names = [listing.name for listing in calls.listings()] if all_groups else sorted({*(group or [])})
        if describe:
            _describe(calls, names, table, verbose)
        elif delete:
            group_commands.print_deleted("share", names, calls.delete(names))
        elif delete_offsets:
            _delete_offsets(calls, names[0], topic or [])
        else:
            assert target is not None, "--reset-offsets always has a target"
            _reset(calls, GroupCalls(client), names[0], topic, target, execute=execute)


def _check_groups(action: str, groups: list[str], all_groups: bool) -> None:
    """Raise LabError (usage) if the selected groups do not suit the action."""
    takes_all = action in ("--describe", "--delete")
    if action == "--list":
        return
    if takes_all and bool(groups) == all_groups:
        raise usage(f"Option [{action[2:]}] takes one of these options: [all-groups], [group]", "Add --group NAME.")
    if not takes_all and (all_groups or len(groups) != 1):
        raise usage(f"Option [{action[2:]}] takes the option [group], once.", "Add --group NAME.")


def _list(calls: ShareGroupCalls, states: str | None) -> None:
    from fencepost.tools.admin.share_group_text import STATES, list_lines

    wanted = group_commands.listed_words(states, "state", STATES)
    listings = [listing for listing in calls.listings() if not wanted or listing.state.lower() in wanted]
    show_lines(list_lines(listings, with_state=states is not None))


def _describe(calls: ShareGroupCalls, names: list[str], table: str, verbose: bool) -> None:
    from fencepost.tools.admin import share_group_text

    described = calls.describe_each(names)
    errors = {name: error for name, error in described.items() if isinstance(error, LabError)}
    groups = {name: group for name, group in described.items() if not isinstance(group, LabError)}
    starts = {} if table in ("members", "state") else calls.starts_of_each(list(groups))
    for name, group in groups.items():
        if warning := share_group_text.state_warning(group):
            say(f"\n{warning}")
        if table == "members":
            show_lines(share_group_text.member_lines(group, verbose=verbose))
        elif table == "state":
            show_lines(share_group_text.state_lines(group, verbose=verbose))
        elif isinstance(own := starts[name], LabError):
            errors[name] = own
        else:
            show_lines(share_group_text.offset_lines(name, own, verbose=verbose))
    if errors:
        raise group_commands.description_failure(names, errors)


def _delete_offsets(calls: ShareGroupCalls, name: str, topics: list[str]) -> None:
    from fencepost.tools.admin.share_group_text import deletion_lines

    outcomes = calls.delete_offsets(name, topics)
    show_lines(deletion_lines(outcomes))
    if failed := [topic for topic, reason in outcomes.items() if reason]:
        raise failure(
            f"Could not delete the offsets of {name} for {', '.join(failed)}.",
            "`fencepost topics --list` shows the topics.",
        )


def _target(to_earliest: bool, to_latest: bool, to_datetime: str | None) -> ResetTarget:
    """Return the reset target. Raises LabError (usage) unless exactly one reset option is given."""
    from fencepost.tools.admin.group_offsets import ResetTarget
    from fencepost.tools.admin.group_text import parse_datetime
    from fencepost.tools.admin.groups import LogBound

    if to_earliest + to_latest + (to_datetime is not None) != 1:
        raise usage(
            "Option [reset-offsets] takes exactly one of --to-datetime, --to-earliest, --to-latest.",
            "Choose one of them.",
        )
    if to_datetime is not None:
        return ResetTarget(time_ms=parse_datetime(to_datetime))
    return ResetTarget(end=LogBound.EARLIEST if to_earliest else LogBound.LATEST)


def _reset(
    calls: ShareGroupCalls,
    topic_calls: GroupCalls,
    name: str,
    topics: list[str] | None,
    target: ResetTarget,
    *,
    execute: bool,
) -> None:
    """Print the new start offsets, after applying them if `execute` is set."""
    from fencepost.tools.admin.group_offsets import new_offsets
    from fencepost.tools.admin.group_text import parse_topics
    from fencepost.tools.admin.share_group_text import reset_lines

    group = calls.find(name)  # a reset creates a missing group
    if group is not None and group.state not in ("Empty", "Dead"):
        raise failure(
            f"Share group '{name}' is not empty: its state is {group.state}.", "Stop the group's consumers first."
        )
    partitions: list[TopicAndPartition]
    if topics is None:
        partitions = topic_calls.partitions(sorted({start.partition[0] for start in calls.starts(name)}))
    else:
        whole, partitions = parse_topics(topics)
        partitions += topic_calls.partitions(whole)
    offsets = new_offsets(topic_calls, name, partitions, target, say)
    if execute and offsets:
        calls.alter_offsets(name, offsets)
    show_lines(reset_lines((name, partition, offset) for partition, offset in sorted(offsets.items())))
