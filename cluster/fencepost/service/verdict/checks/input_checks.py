"""Reject input that cannot exercise a contract."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.language.programs.contract import Latest, Total
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.fields import field_text, field_texts, has_any_value
from fencepost.service.recording.records import RecordFormat, ServiceRecord
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.verdict.checks.state_checks import amount_of, is_delete
from fencepost.service.verdict.comparison.expectation import is_ignored

_ENTITY_HINT = "Put {entity} into that field of the input: three inputs in a row then share each value."
_DELETE_HINT = "Use {entity} as the key, and two or four templates of which the last one deletes."


def check_input(verify: Verify, records: RecordFormat) -> None:
    """Raise LabError (usage) if the input cannot exercise the contract, so that a pass would mean nothing."""
    contract = verify.contract
    if verify.has_tombstones and all(records.make(number).is_bare_tombstone for number in range(records.cycle)):
        raise LabError("Every input is a tombstone without an ID.", "Add a `template` with a value.", USAGE)
    # A contract that neither says what correct output is nor requires fields asks nothing of the input.
    if not contract.is_complete and not contract.require:
        return
    # The generated input repeats in cycles. Two of them show whether a field keeps getting new values.
    inputs = [records.make(number) for number in range(2 * records.cycle)]
    names = [*contract.ignore, *contract.first_per]
    names += [name for clause in contract.latest for name in (*clause.key, *clause.fields, *clause.delete)]
    names += [name for clause in contract.totals for name in (*clause.key, clause.add) if name]
    names += [name for clause in contract.totals for name in _subtracted_fields(clause)]
    names += [name for clause in contract.require for name in clause.equal]
    for name in names:
        if all(field_text(record, name) is None for record in inputs):
            example = shown(field_text(inputs[0], "value") or "")
            cause = f"The contract names the field {shown(name)}, but the input has none: {example}"
            raise LabError(cause, "Correct the name, or describe the input with `template`.", USAGE)
    kept = [
        record
        for number, record in enumerate(inputs)
        if not is_ignored(contract, TrackedInput(number, record, sent_us=0))
    ]
    if not kept:
        raise LabError("The contract ignores every input.", "Add a `template` that it does not ignore.", USAGE)
    # `first-per` says that only the first input with each key has output. That needs both repeated and new keys.
    if contract.first_per:
        keys = [field_texts(record, contract.first_per) for record in kept]
        if len(set(keys)) == len(keys):
            raise LabError("No two inputs share the field of first-per.", _ENTITY_HINT, USAGE)
        if _second_half_has_nothing_new(keys):
            raise LabError("The field of first-per runs out of new values, so output would end.", _ENTITY_HINT, USAGE)
    for latest in contract.latest:
        _check_latest(latest, kept)
    for total in contract.totals:
        _check_total(verify, total, kept)


def _check_latest(latest: Latest, inputs: Sequence[ServiceRecord]) -> None:
    """Raise LabError if a lost update or a lost delete would not show in the final values of these inputs.

    The contract's `latest` says that each key ends with the fields of its last input. `inputs` are two cycles of the
    generated input, so if the second has nothing new, neither has any later one.
    """
    states = [field_texts(record, [*latest.key, *latest.fields]) for record in inputs]
    if _second_half_has_nothing_new(states):
        cause = "The key and the fields of `latest` repeat in the input, so an old row would hide a lost update."
        raise LabError(cause, "Put {entity} into the key, or {id} into one of the fields.", USAGE)
    # For each key, whether each of its inputs is a delete. None in a key is a field that the input lacks.
    deletes: dict[tuple[str | None, ...], list[bool]] = defaultdict(list)
    for record in inputs:
        deletes[field_texts(record, latest.key)].append(is_delete(latest, record))
    if any(None in key and any(delete_flags) for key, delete_flags in deletes.items()):
        cause = "A tombstone or a delete lacks the key of `latest`."
        raise LabError(cause, "A tombstone has only the record's key, so write `key: {key: OUTPUT-FIELD}`.", USAGE)
    has_deletes = bool(latest.delete) or any(map(any, deletes.values()))
    # A lost delete shows only in a key that had a value, and whose last input is a delete.
    if has_deletes and not any(delete_flags[-1] and not all(delete_flags) for delete_flags in deletes.values()):
        cause = "No key of the input ends with a delete after a value, so a lost delete would not show."
        raise LabError(cause, _DELETE_HINT, USAGE)
    if all(delete_flags[-1] for key, delete_flags in deletes.items() if None not in key):
        raise LabError("Every key of the input ends with a delete, so no value would be checked.", _DELETE_HINT, USAGE)


def _check_total(verify: Verify, total: Total, inputs: Sequence[ServiceRecord]) -> None:
    """Raise LabError if the inputs would not change a total, never subtract from it, or lack times for its windows."""
    if not any(amount_of(total, record) for record in inputs):
        cause = f"No input has a number other than zero in the field {shown(total.add or str(total.subtract))}."
        raise LabError(cause, "Put {n} into that field of the `template`.", USAGE)
    if isinstance(total.subtract, dict) and not any(has_any_value(record, total.subtract) for record in inputs):
        raise LabError("No input has a value that `subtract` lists.", "Add a `template` that has one.", USAGE)
    # If no amount changes without `subtract`, the inputs never exercise it.
    only_added = total.model_copy(update={"subtract": None})
    adds_and_subtracts = total.add and total.subtract
    if adds_and_subtracts and all(amount_of(total, record) == amount_of(only_added, record) for record in inputs):
        raise LabError(
            "No input subtracts a number other than zero.", "Put {n} into that field of the `template`.", USAGE
        )
    if total.window and verify.event_time is None:
        remedy = "Add `event-time: 1s`. If the service reads the time from a field, put {time} into the `template`."
        raise LabError("A total per window needs inputs with event times.", remedy, USAGE)


def _second_half_has_nothing_new(values: Sequence[tuple[str | None, ...]]) -> bool:
    middle = len(values) // 2
    return set(values[middle:]) <= set(values[:middle])


def _subtracted_fields(total: Total) -> list[str]:
    """Return the input fields that `subtract` names. It is either one field, or a mapping of fields to values."""
    return [total.subtract] if isinstance(total.subtract, str) else list(total.subtract or ())
