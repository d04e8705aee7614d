"""Installs a commit under build/releases, and runs uses on it. Results are kept, so a comparison can be resumed."""

import hashlib
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

from tests.released.comparison.outcomes import read_outcome
from tests.released.comparison.uses import SCENARIO_FILE

ROOT = Path(__file__).parents[3]
RELEASES = ROOT / "build/releases"
API_TESTS = (
    "tests/testing/test_*.py",
    "tests/application/test_*.py",
    "tests/scenario/api/test_*.py",
    "tests/scenario/run/test_lab_in_python.py",
    "tests/scenario/run/test_metrics_manual.py",
)
PACKAGING_TEST = "test_installed.py"
"""It installs its own commit, so it cannot test another."""


@dataclass(frozen=True)
class Installation:
    source: Path
    python: Path
    results: Path

    def run(self, use):
        digest = hashlib.sha256(repr(use).encode()).hexdigest()[:8]
        directory = self.results / f"{use.name}-{digest}"
        if not (directory / "exit-code").exists():
            _make_empty(directory)
            (directory / SCENARIO_FILE).write_text(use.scenario)
            done = self._run_module("fencepost", *use.arguments, directory=directory)
            suffix = {"--json": "json", "--csv": "csv"}.get(use.options[-1], "txt")
            (directory / f"stdout.{suffix}").write_text(done.stdout)
            (directory / "stderr").write_text(done.stderr)
            (directory / "exit-code").write_text(str(done.returncode))
        return read_outcome(directory)

    def api_test_files(self):
        """Yield the tests of the Python API and of its examples. Some also use internal names, which may change."""
        for pattern in API_TESTS:
            for path in sorted(self.source.glob(pattern)):
                if path.name != PACKAGING_TEST:
                    yield path.relative_to(self.source)

    def unsuccessful_tests(self, release, file):
        """Run a test file of `release` on this installation. Return why each test failed or was skipped."""
        report = self.results / f"tests-of-{release.source.parent.name}" / file.with_suffix(".xml")
        if not report.exists():
            unfinished = report.with_suffix(".unfinished")
            options = ["-m", "not soak", "--junitxml", unfinished]
            done = self._run_module("pytest", file, *options, directory=self.with_tests_of(release))
            assert unfinished.exists(), f"pytest could not run {file}:\n{done.stdout}{done.stderr}"
            unfinished.rename(report)
        reasons = {}
        for case in ElementTree.parse(report).iter("testcase"):
            for result in case:
                if result.tag in ("failure", "error", "skipped"):
                    reasons[case.get("name")] = result.get("message", result.tag).partition("\n")[0]
        return reasons

    def with_tests_of(self, release):
        """Return a copy of `release` that has this installation's code.

        Tests put the `cluster` folder beside them on the import path, also for their child processes.
        """
        tree = self.results / f"tree-of-{release.source.parent.name}"
        if not (tree / "cluster").is_symlink():
            _make_empty(tree)
            ignored = shutil.ignore_patterns(".venv", "__pycache__")
            shutil.copytree(release.source, tree, ignore=ignored, symlinks=True, dirs_exist_ok=True)
            shutil.rmtree(tree / "cluster")
            (tree / "cluster").symlink_to(self.source / "cluster")
        return tree

    def _run_module(self, *arguments, directory):
        environment = os.environ | {"PATH": f"{self.python.parent}{os.pathsep}{os.environ['PATH']}"}
        command = [self.python, "-m", *arguments]
        return subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)


def checkout():
    """Return the working tree. Its earlier results are discarded, because its code may have changed."""
    results = RELEASES / "checkout"
    _make_empty(results)
    return Installation(ROOT, Path(sys.executable), results)


def install(revision):
    """Install a commit with the dependencies of its own lock file."""
    command = ["git", "rev-parse", "--verify", "--quiet", "--short=12", f"{revision}^{{commit}}"]
    commit = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout.strip()
    if not commit:
        sys.exit(f"{revision} is not a commit of this repository. Check the name, or run `git fetch --tags`.")
    source = RELEASES / commit / "source"
    if not (source / ".venv/.ready").exists():
        _make_empty(source)
        archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=archive, cwd=source, check=True)
        command = ["make", "--silent", ".venv/.ready", "VENV=.venv", f"PYTHON={sys.executable}"]
        subprocess.run(command, cwd=source, stdout=sys.stderr, check=True)
    return Installation(source, source / ".venv/bin/python", source.with_name("results"))


def _make_empty(directory):
    if directory.exists():
        shutil.rmtree(directory)
    directory.mkdir(parents=True)
