"""Chooses the folder in which a command saves its runs, and reports when it cannot be written."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TYPE_CHECKING

import typer

if TYPE_CHECKING:
    from fencepost.base.trace.events import Traced
    from fencepost.scenario import Plan, Run, RunFolder
    from fencepost.scenario.run.recorder import Recording


class SavedRuns:
    """The runs of one command. A folder that nobody asked for may fail to be written: that is said, no more."""

    def __init__(self, folder: RunFolder, *, is_asked_for: bool) -> None:
        self.place = folder.place
        self._folder = folder
        self._is_asked_for = is_asked_for
        self._is_broken = False

    @classmethod
    def of(
        cls, directory: Path | None, plan: Plan, seed: int, *, has_variants: bool, has_targets: bool = False
    ) -> SavedRuns:
        """Choose the folder of a command that begins with this plan.

        Raises OSError when one that was asked for cannot be created: that is better known before a run than after it.
        """
        from fencepost.scenario import RunFolder

        stamp = f"{time.strftime('%Y%m%d-%H%M%S')}-{seed}"
        if directory is not None:
            directory.mkdir(parents=True, exist_ok=True)
        place = directory or Path("runs", plan.scenario.name, stamp)
        return cls(
            RunFolder(place, has_variants=has_variants, has_targets=has_targets, may_compress=directory is None),
            is_asked_for=directory is not None,
        )

    @property
    def newest(self) -> Path | None:
        """The folder of the run that was kept last."""
        return None if self._is_broken else self._folder.newest

    def add(self, plan: Plan, done: Run, messages: Iterable[Traced] = (), recording: Recording | None = None) -> None:
        """Keep one run. Raises OSError when the folder that was asked for cannot be written."""
        self._try(lambda: self._folder.add(plan, done, messages, recording))

    def write(self) -> Path | None:
        """Write the report of what was added so far, and return where it is. Raises OSError as `add` does."""
        self._try(self._folder.finish)
        return None if self._is_broken or not self._folder.report.exists() else self._folder.report

    def finish(self) -> None:
        """Write the report, and say where. Raises OSError as `add` does."""
        report = self.write()
        if report is not None:
            typer.echo(f"report: {report}", err=True)

    def _try(self, write: Callable[[], None]) -> None:
        if self._is_broken:
            return
        try:
            write()
        except OSError as error:
            if self._is_asked_for:
                raise
            self._is_broken = True
            what = f"{error.strerror}: {error.filename}"
            typer.echo(f"The run was not saved: {what}. Choose a place with --report.", err=True)
