"""List the retriable errors that Kafka can return, and that a run did not."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence

from fencepost.base.retriable_errors import RETRIABLE_ERRORS, is_withheld
from fencepost.base.trace.clients import RequestFailed
from fencepost.service.result import counted


def unreturned_errors(apis: Iterable[str], failures: Iterable[RequestFailed]) -> dict[str, tuple[str, ...]]:
    """Return the errors of each API that are not among `failures`."""
    returned = {(failure.api, failure.error) for failure in failures}
    missing = {api: tuple(name for name in _possible_errors(api) if (api, name) not in returned) for api in apis}
    return {api: errors for api, errors in missing.items() if errors}


def _possible_errors(api: str) -> list[str]:
    return [error.name for error in RETRIABLE_ERRORS.get(api, ())]


def unreturned_summary(unreturned: Mapping[str, Sequence[str]], *, withholds: bool) -> str:
    """Count those errors, and say how to list them."""
    errors = [(api, name) for api, names in unreturned.items() for name in names]
    text = f"Not returned: {counted(len(errors), 'error')} (unreturned_errors in --json lists them)."
    withheld = sum(withholds and is_withheld(api, name) for api, name in errors)
    return f"{text} To try {withheld} of them, select the schedule all-retriable-errors." if withheld else text


def unreturned_sentences(unreturned: Mapping[str, Sequence[str]], *, withholds: bool) -> Iterator[str]:
    """Yield a sentence for the errors that no request could get, and one for those that the run withheld on purpose.

    `unreturned` has the names of the errors by API. `withholds` is false if the run tried to return them all.
    """
    withheld = {
        api: [name for name in names if withholds and is_withheld(api, name)] for api, names in unreturned.items()
    }
    unmatched = {api: [name for name in names if name not in withheld[api]] for api, names in unreturned.items()}
    if text := _listed(unmatched):
        yield f"Not returned, because no request could get them: {text}."
    if text := _listed(withheld):
        yield (
            f"Not returned, because they can stall or crash a correct application: {text}. "
            "To try them, select the schedule all-retriable-errors."
        )


def _listed(errors: Mapping[str, list[str]]) -> str:
    whole_apis = [api for api, names in errors.items() if names == _possible_errors(api)]
    parts = [f"{', '.join(names)} to {api}" for api, names in errors.items() if names and api not in whole_apis]
    if whole_apis:
        parts.append(f"any error to {', '.join(whole_apis)}")
    return "; ".join(parts)
