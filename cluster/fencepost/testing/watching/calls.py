"""What the wrappers of confluent-kafka and kafka-python have in common."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any, Literal

from fencepost.base.trace.recorder import Recorder


def error_name(error: BaseException) -> str:
    """Return the library's name for an error. confluent-kafka has one exception class, whose argument has the name."""
    name = getattr(error.args[0], "name", None) if error.args else None
    return str(name()) if callable(name) else type(error).__name__


@contextmanager
def on_error(report: Callable[[str], None]) -> Iterator[None]:
    """Report the name of an error, and raise it again."""
    try:
        yield
    except Exception as error:
        report(error_name(error))
        raise


def argument(arguments: tuple[Any, ...], keywords: dict[str, Any], index: int, name: str) -> Any:
    """Return an argument that was passed by position or by name, or None. The library rejects an invalid call."""
    return arguments[index] if index < len(arguments) else keywords.get(name)


def number(value: object) -> int:
    """Return a partition, an offset or a timestamp, or -1 if there is none."""
    return value if isinstance(value, int) and 0 <= value < 2**63 else -1


class RecordingClass:
    """The base of the classes that record a client's methods. `_unwatched` has the library's own methods.

    Their methods are copied into the application's class hierarchy, so the names of private ones have a prefix.
    """

    _fencepost: Recorder
    _unwatched: Any


class RecordedClient(RecordingClass):
    """Records the methods that the blocking clients of confluent-kafka and kafka-python share."""

    def close(self, *arguments: Any, **keywords: Any) -> Any:
        try:
            return self._unwatched.close(*arguments, **keywords)
        finally:
            self._fencepost.closed()

    def __exit__(self, *failure: object) -> Any:
        try:
            return self._unwatched.__exit__(*failure)
        finally:
            self._fencepost.closed()  # a class that is written in C does not call `close`


class RecordedTransactions(RecordedClient):
    """Records the beginning and the end of a producer's transactions."""

    def begin_transaction(self, *arguments: Any, **keywords: Any) -> Any:
        with on_error(partial(self._fencepost.call_failed, "begin_transaction")):
            result = self._unwatched.begin_transaction(*arguments, **keywords)
        self._fencepost.transaction_began()
        return result

    def commit_transaction(self, *arguments: Any, **keywords: Any) -> Any:
        return self._fencepost_end("committed", partial(self._unwatched.commit_transaction, *arguments, **keywords))

    def abort_transaction(self, *arguments: Any, **keywords: Any) -> Any:
        return self._fencepost_end("aborted", partial(self._unwatched.abort_transaction, *arguments, **keywords))

    def _fencepost_end(self, outcome: Literal["committed", "aborted"], call: Callable[[], Any]) -> Any:
        with on_error(partial(self._fencepost.transaction_finished, "unknown")):
            result = call()
        self._fencepost.transaction_finished(outcome)
        return result
