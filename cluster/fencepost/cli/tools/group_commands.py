"""Options, validation and output that `consumer-groups` and `share-groups` share."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Annotated

import typer

from fencepost.cli.show import show_lines
from fencepost.lab.errors import LabError
from fencepost.tools.errors import failure, usage

DeleteOption = Annotated[bool, typer.Option("--delete", help="Delete groups that have no members.")]
ResetOption = Annotated[bool, typer.Option("--reset-offsets", help="Reset the offsets of a group that has no members.")]
GroupOption = Annotated[list[str] | None, typer.Option(help="Group ID; repeatable.")]
StateOption = Annotated[
    str | None, typer.Option(help="Show group states. With --list, filter by them.", metavar="[STATES]")
]
MembersOption = Annotated[bool, typer.Option("--members", help="Show members.")]
ExecuteOption = Annotated[bool, typer.Option("--execute", help="Change the offsets.")]
EarliestOption = Annotated[bool, typer.Option("--to-earliest", help="Reset to the earliest offset.")]
LatestOption = Annotated[bool, typer.Option("--to-latest", help="Reset to the latest offset.")]
DatetimeOption = Annotated[str | None, typer.Option(help="Reset to this time: YYYY-MM-DDTHH:mm:SS.sss.")]


def wanted_table(state: str | None, *, members: bool, offsets: bool) -> str:
    """Return the table for `--describe`: offsets, members or state. Raises LabError (usage) if several are selected."""
    if (state is not None) + members + offsets > 1:
        raise usage("--describe takes at most one of --members, --offsets, --state.", "Use only one of them.")
    return "members" if members else "state" if state is not None else "offsets"


def check_reset_scope(topics: Sequence[str] | None, *, all_topics: bool) -> None:
    """Raise LabError (usage) unless exactly one of `--topic` and `--all-topics` is given."""
    if all_topics == bool(topics):
        raise usage("One of the reset scopes should be defined: --all-topics, --topic.", "Add one of them.")


def listed_words(text: str | None, noun: str, valid: Sequence[str]) -> list[str]:
    """Parse a filter such as `Stable,Empty` into lower-case words. Raises LabError (usage) for an invalid one."""
    words = [word.strip().lower() for word in (text or "").split(",") if word.strip()]
    if not {*words} <= {choice.lower() for choice in valid}:
        raise usage(f"Invalid {noun} list '{text}'.", f"Valid {noun}s are: {', '.join(valid)}.")
    return words


def print_deleted(kind: str, names: Sequence[str], outcomes: Mapping[str, str]) -> None:
    """Print the deleted groups. Raises LabError if `outcomes` has an error for any group."""
    failed = {name: reason for name, reason in outcomes.items() if reason}
    deleted = ", ".join(f"'{name}'" for name in names if name not in failed)
    if not failed:
        show_lines([f"Deletion of requested {kind} groups ({deleted}) was successful."])
        return
    if deleted:
        show_lines(["", f"These {kind} groups were deleted successfully: {deleted}"])
    reasons = "".join(f"\n* Group '{name}' could not be deleted due to: {reason}" for name, reason in failed.items())
    raise failure(f"Deletion of some {kind} groups failed:{reasons}", "A group with members cannot be deleted.")


def description_failure(names: Sequence[str], errors: Mapping[str, LabError], missing: Sequence[str] = ()) -> LabError:
    """Return one error for the groups that could not be described. `missing` are lines about unknown groups."""
    first = next(iter(errors.values()))
    if len(names) == 1:
        return first
    causes = [f"Could not describe '{name}'. {error.cause}" for name, error in errors.items()]
    return failure("\n".join([*missing, *causes]), first.remedy)
