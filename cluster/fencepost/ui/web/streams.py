"""Keeps one recording for each source that is being watched, and the task that fills it."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

from fencepost.analysis.report.player import saved_messages
from fencepost.lab.errors import LabError
from fencepost.scenario import ScenarioError
from fencepost.scenario.run.output.run_folder import PLAYED_FILE, SUMMARY_FILE
from fencepost.ui.live.recordings import Recording
from fencepost.ui.live.tail import follow_cluster
from fencepost.ui.runs.plans import scenario_path
from fencepost.ui.runs.sources import Source, check_unchanged_cluster
from fencepost.ui.workers.jobs import Workers
from fencepost.ui.workers.worker import problem_of

_RECORDINGS_MAX = 12
_LIVE_BYTES_MAX = 12 << 20
_HASHED_BYTES_MAX = 16 << 20

_Key = tuple[Source, bytes]
"""A source and the hash of its files, so that an edited scenario runs again."""


class Streams:
    """A cache of recordings. The least recently requested one that no browser follows is dropped first."""

    def __init__(self) -> None:
        self.recordings: dict[_Key, Recording] = {}
        self.workers = Workers()
        self._tasks: dict[Recording, asyncio.Task[None]] = {}

    def open(self, source: Source) -> Recording:
        """Return the recording of a source, starting it if necessary."""
        key = source, _content_hash(source)
        recording = self.recordings.pop(key, None)
        idle = [other for other, recording in self.recordings.items() if not recording.is_followed]
        for other in idle[: max(0, len(self.recordings) + 1 - _RECORDINGS_MAX)]:
            if (task := self._tasks.get(self.recordings.pop(other))) is not None:
                task.cancel()
        if recording is None:
            recording = Recording(_LIVE_BYTES_MAX if source.cluster else None)
            self._tasks[recording] = asyncio.create_task(self._fill(key, recording))
        self.recordings[key] = recording
        return recording

    async def close(self) -> None:
        """End the workers and the recording tasks."""
        await self.workers.close()
        for task in self._tasks.values():
            task.cancel()
        await asyncio.gather(*self._tasks.values(), return_exceptions=True)

    async def _fill(self, key: _Key, recording: Recording) -> None:
        source, is_reusable = key[0], False
        try:
            if source.cluster:
                check_unchanged_cluster(source)
                await follow_cluster(source.cluster, recording)
                return
            saved = (
                await asyncio.to_thread(saved_messages, Path(source.run) / PLAYED_FILE) if source.is_saved_run else []
            )
            for text in saved:
                recording.add_encoded(text)
            if not saved:
                await self.workers.run_job(
                    "grade" if source.grade else "run", {"query": source.query}, recording.add_encoded
                )
            is_reusable = True
        except LabError as error:
            recording.add({"error": problem_of(error)})
        finally:
            del self._tasks[recording]
            if not recording.has_ended:  # otherwise the browser would keep showing stale state as current
                recording.add({"error": {"cause": "The updates have stopped.", "remedy": "Reload the page."}})
            if not is_reusable and self.recordings.get(key) is recording:
                del self.recordings[key]


def _content_hash(source: Source) -> bytes:
    """Hash the source's scenario file and, for a saved run, its result, because the folder may be overwritten."""
    if source.cluster:
        return b""
    digest = sha256()
    with suppress(OSError, ValueError, LabError, ScenarioError):  # the run reports a file that cannot be read
        folder = Path(source.run or source.scenario)
        for path in (scenario_path(source), folder / "result.json", folder / SUMMARY_FILE):
            if path.is_file():
                with path.open("rb") as file:
                    digest.update(file.read(_HASHED_BYTES_MAX))
    return digest.digest()
