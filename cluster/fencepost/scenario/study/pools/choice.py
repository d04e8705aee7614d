"""Chooses where many simulations run: in processes on this machine, or on the workers of a Dask scheduler."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeAlias

from fencepost.lab.errors import COULD_NOT_START, LabError
from fencepost.lab.installation import install_advice
from fencepost.scenario.study.pools.process_pool import ProcessPool

if TYPE_CHECKING:
    from fencepost.scenario.study.pools.dask_pool import DaskPool

Pool: TypeAlias = "ProcessPool | DaskPool"


def open_pool(jobs: int, scheduler: str = "") -> Pool:
    """Return a pool for a `with` statement. `jobs` applies without a scheduler. Raises LabError."""
    if not scheduler:
        return ProcessPool(jobs)
    try:
        from fencepost.scenario.study.pools.dask_pool import DaskPool  # noqa: PLC0415 - Dask is optional
    except ModuleNotFoundError as error:
        cause = f"--scheduler needs Dask, which is not installed here: {error.name}."
        raise LabError(cause, install_advice("distributed"), COULD_NOT_START) from None
    return DaskPool(scheduler)
