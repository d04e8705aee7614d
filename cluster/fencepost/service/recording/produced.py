"""The outputs of a service that is given no input, each with the batch and the process that wrote it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import NamedTuple

from fencepost.base.trace.programs import ProgramStarted
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import Activity, Copy, Identity, Write
from fencepost.service.recording.records import ServiceRecord

Identify = Callable[[ServiceRecord], str]
"""Returns the ID of an output, or an empty string."""


class StoredOutput(NamedTuple):
    """An output, with the number of the service's process that wrote it. `id` may be empty."""

    batch: Write
    output: ServiceRecord
    id: str
    process: int


def find_copies(
    verify: Verify, outputs: Sequence[ServiceRecord], activity: Activity, identify: Identify
) -> Sequence[Copy]:
    """Return the outputs that are equal to an earlier one."""
    return activity.copies(identities_by_batch(stored_outputs(verify, outputs, activity, identify)))


def names_id(verify: Verify) -> bool:
    """Whether the user has said where the ID is."""
    return (verify.output_id or verify.id) != "auto"


def stored_outputs(
    verify: Verify, outputs: Sequence[ServiceRecord], activity: Activity, identify: Identify
) -> list[StoredOutput]:
    """Return the outputs whose batches are known, oldest first."""
    stored = [
        StoredOutput(
            batch, output, identify(output) if names_id(verify) else "", process_of(activity, batch.appended_us)
        )
        for output in outputs
        if (batch := activity.batch_at(output.source, output.offset))
    ]
    return sorted(stored, key=lambda stored_output: stored_output.batch.appended_us)


def starts_again(stored: Sequence[StoredOutput]) -> bool:
    """Whether a later process repeated the very first record, as a producer without any state does."""
    identities = [
        stored_output.id or (stored_output.output.key, stored_output.output.value) for stored_output in stored
    ]
    return any(
        identity == identities[0] and stored_output.process != stored[0].process
        for identity, stored_output in zip(identities, stored, strict=True)
    )


def identities_by_batch(stored: Sequence[StoredOutput]) -> dict[Write, list[Identity]]:
    """Return each batch's records in a form that is equal only for copies of one record.

    A restarted producer may number its records from the beginning. IDs are compared across a restart only if the new
    process does not repeat the very first one, and contents never are.
    """
    continues = not starts_again(stored)
    records: dict[Write, list[Identity]] = defaultdict(list)
    for batch, output, record_id, process in stored:
        scope = b"" if record_id and continues else b"%d" % process
        key, value = (b"", record_id.encode()) if record_id else (repr(output.key).encode(), output.value)
        records[batch].append(Identity(output.offset, output.timestamp, scope + b" " + key, value))
    return dict(records)


def process_of(activity: Activity, time_us: int) -> int:
    """Return how many processes had been started by a time."""
    return sum(start.time_us < time_us for start in activity.select(ProgramStarted))
