"""Runs `fencepost test` on a release, and keeps each schedule's result so that an interrupted suite can continue."""

import json
import re
import subprocess
from collections.abc import Sequence
from pathlib import Path

from tests.library_bugs.releases import Release

_TOPICS = ("--input", "orders", "--output", "invoices")
_VERDICT_LINE = re.compile(r"(PASS|WARN|FAIL|SKIP|INCONCLUSIVE)  (\S+)")


class ReleaseRuns:
    """The schedules that have run on one release. `labels` has their results, such as PASS."""

    def __init__(self, release: Release, results: Path) -> None:
        self._release = release
        self._directory = results / str(release)
        self._file = self._directory / "labels.json"
        self.labels: dict[str, str] = json.loads(self._file.read_text()) if self._file.exists() else {}

    def named(self, label: str) -> list[str]:
        return [name for name, found in self.labels.items() if found == label]

    def run(self, fencepost_test: Sequence[str], schedules: Sequence[str]) -> None:
        """Run the schedules that have no verdict yet. Raises CalledProcessError."""
        waiting = [name for name in schedules if self.labels.get(name, "INCONCLUSIVE") == "INCONCLUSIVE"]
        if not waiting:
            return
        self._directory.mkdir(parents=True, exist_ok=True)
        report = self._directory / f"run-{len(list(self._directory.glob('run-*'))) + 1}"
        options = [*_TOPICS, "--name", str(self._release), "--only", ",".join(waiting), "--report", str(report)]
        command = [*fencepost_test, *options, "--", *self._release.install()]
        with subprocess.Popen(command, cwd=self._directory, stdout=subprocess.PIPE, text=True) as test:
            for line in test.stdout:
                print(line, end="", flush=True)
                if verdict := _VERDICT_LINE.match(line):
                    label, name = verdict.groups()
                    # The other schedules are skipped after a bad baseline, although they apply.
                    if label != "SKIP" or self.labels["baseline"] in ("PASS", "WARN"):
                        self.labels[name] = label
                        self._file.write_text(json.dumps(self.labels, indent=1))
        if test.returncode not in (0, 1, 3):
            raise subprocess.CalledProcessError(test.returncode, command)


def default_schedules(fencepost_test: Sequence[str]) -> list[str]:
    """Return the schedules that run unless the user selects others."""
    listed = subprocess.run([*fencepost_test, *_TOPICS, "--list", "--json"], stdout=subprocess.PIPE, check=True)
    return [schedule["name"] for schedule in json.loads(listed.stdout) if not schedule["on_request"]]
