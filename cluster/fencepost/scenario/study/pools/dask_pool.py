"""Run trials on the workers of a Dask scheduler, which reassigns the trials of a worker that is lost."""

from __future__ import annotations

import asyncio
import logging
import pickle
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import CancelledError
from contextlib import contextmanager
from itertools import islice
from types import TracebackType
from typing import Any, TypeVar

from distributed import Client, KilledWorker, as_completed

from fencepost.lab.errors import COULD_NOT_START, LabError
from fencepost.scenario.study.pools.dask_subprocess import call_with_same_code, different_code_error, source_digest

_CONNECT_S = 10

_Result = TypeVar("_Result")


class DaskPool:
    """The workers of one Dask scheduler. Use it in a `with` statement."""

    def __init__(self, address: str) -> None:
        """Connect. Raises LabError if the scheduler is unreachable, has no workers, or their version differs."""
        self._address = address
        for name in ("distributed", "distributed.client", "tornado"):  # they log each attempt to reconnect
            logging.getLogger(name).setLevel(logging.CRITICAL + 1)
        try:
            self._client = Client(address, timeout=_CONNECT_S, set_as_default=False)
        except (OSError, ValueError) as error:
            cause = f"No Dask scheduler responds at {address}: {error}."
            raise LabError(cause, "Start one: dask scheduler. It prints its address.", COULD_NOT_START) from error
        try:
            with self._reporting_losses():
                self._check_workers(address)
        except BaseException:
            self._client.close()
            raise

    @property
    def jobs(self) -> int:
        """The current number of concurrent trials. It changes as workers join and leave."""
        with self._reporting_losses():
            threads: dict[str, int] = self._client.nthreads()
        return max(1, sum(threads.values()))

    def __enter__(self) -> DaskPool:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._client.close()

    def map_unordered(self, function: Callable[..., _Result], calls: Iterable[tuple[Any, ...]]) -> Iterator[_Result]:
        """Call a function with each tuple of arguments, and yield the results as they complete."""
        waiting = iter(calls)
        with self._reporting_losses():
            running = as_completed(loop=self._client.loop)
            while True:
                for arguments in islice(waiting, max(0, 2 * self.jobs - running.count())):
                    running.add(self._submit(function, *arguments))
                if running.is_empty():
                    return
                yield next(running).result()

    def first_true(self, predicate: Callable[..., bool], calls: Iterable[tuple[Any, ...]]) -> int | None:
        """Return the index of the first tuple of arguments for which a function is true, or None."""
        with self._reporting_losses():
            futures = [self._submit(predicate, *arguments) for arguments in calls]
            try:
                return next((number for number, future in enumerate(futures) if future.result()), None)
            finally:
                self._client.cancel(futures)

    def _submit(self, function: Callable[..., object], *arguments: object) -> Any:
        return self._client.submit(
            call_with_same_code, source_digest(), pickle.dumps((function, *arguments)), pure=False
        )

    @contextmanager
    def _reporting_losses(self) -> Iterator[None]:
        """Raise LabError for a lost scheduler. Dask's own exception depends on the moment of the loss."""
        try:
            yield
        except KilledWorker as error:
            raise LabError("Several Dask workers died during the same run.", "Check their logs and memory.") from error
        except (Exception, asyncio.CancelledError) as error:
            is_lost = isinstance(error, OSError | CancelledError | asyncio.CancelledError)
            if not is_lost and self._client.status == "running":
                raise
            cause = f"The connection to the Dask scheduler at {self._address} was lost."
            raise LabError(cause, "The runs that finished are kept. Start the scheduler, and run again.") from error

    def _check_workers(self, address: str) -> None:
        """Reject workers with different source code, which could produce different runs for the same seed."""
        digests = self._client.run(source_digest, on_error="return")
        if not digests:
            raise LabError(f"The scheduler at {address} has no workers.", f"Start some: dask worker {address}")
        unlike = [worker for worker, digest in digests.items() if digest != source_digest()]
        if unlike:
            raise different_code_error(", ".join(unlike))
