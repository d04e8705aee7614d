"""The pytest plugin: fixtures for real brokers, one test per seed of a simulated test, and failure reports.

pytest loads this file wherever Fencepost is installed, so it imports nothing slow and uses no recent API of pytest or
pluggy, such as `StashKey` or `wrapper=True`.
"""

from __future__ import annotations

import inspect
import itertools
import re
import sys
import zlib
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

import fencepost

if TYPE_CHECKING:
    from fencepost.testing.cluster import Cluster

MARKER = "fencepost"
_TOPIC_NAME_MAX = 200

_numbers = itertools.count(1)
_open_clusters: list[Cluster] = []
_latest_arguments: dict[str, Any] = {}  # of the cluster that `fencepost_cluster` started last, with the defaults


class _WithoutRewriting:
    """Imports Fencepost's modules ahead of pytest, which would compile them again to rewrite their assertions."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, _target: object = None) -> ModuleSpec | None:
        return PathFinder.find_spec(name, path) if name.startswith("fencepost.") else None


sys.meta_path.insert(0, _WithoutRewriting)  # no hook of a plugin runs before conftest.py, which may import them


def pytest_addoption(parser: pytest.Parser) -> None:
    text = "where to write the HTML reports of failed tests (default: pytest's temporary directory)"
    parser.getgroup("fencepost").addoption("--fencepost-reports", metavar="DIR", help=text)


def pytest_configure(config: pytest.Config) -> None:
    text = "arguments of fencepost.Cluster for this test's fencepost_cluster; partitions=N for its fencepost_topic"
    config.addinivalue_line("markers", f"{MARKER}(...): {text}")


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Parametrize by seed, and by marker: tests with equal markers run consecutively and share a cluster."""
    wanted = _cluster_arguments(metafunc.definition)
    if wanted and "fencepost_cluster" in metafunc.fixturenames:
        label = "-".join(f"{name}={value}" for name, value in wanted.items())
        metafunc.parametrize("fencepost_cluster", [wanted], indirect=True, scope="session", ids=[label])
    setup = getattr(metafunc.function, "fencepost_setup", None)
    if setup is not None:
        metafunc.parametrize("fencepost_seed", setup.numbers(), ids=lambda seed: f"seed{seed}")


def pytest_itemcollected(item: Any) -> None:
    """Apply the marker of a `pytest.param`, which `pytest_generate_tests` cannot see."""
    if _case_markers(item) and "fencepost_cluster" in item.fixturenames and (wanted := _cluster_arguments(item)):
        case = item.callspec
        if scopes := getattr(case, "_arg2scope", None):  # it is private; without it, the test gets a warning
            scope_class = type(next(iter(scopes.values())))
            scopes.setdefault("fencepost_cluster", scope_class("session"))
            case.indices.setdefault("fencepost_cluster", 0)
            case.params["fencepost_cluster"] = {**case.params.get("fencepost_cluster", {}), **wanted}


@pytest.fixture(scope="session")
def fencepost_settings() -> Mapping[str, Any]:
    """The arguments of fencepost.Cluster for the session's cluster. Override this fixture to configure it."""
    return {}


@pytest.fixture(scope="session")
def fencepost_cluster(request: pytest.FixtureRequest, fencepost_settings: Mapping[str, Any]) -> Iterator[Cluster]:
    """A cluster of real brokers (fencepost.Cluster), for the whole session."""
    from fencepost.testing.cluster import Cluster

    arguments = {**fencepost_settings, **getattr(request, "param", {})}
    defaults = {name: parameter.default for name, parameter in inspect.signature(Cluster).parameters.items()}
    _latest_arguments.update(defaults | arguments)
    with Cluster(**arguments) as cluster:
        _open_clusters.append(cluster)
        yield cluster
        _open_clusters.remove(cluster)


@pytest.fixture
def fencepost_topic(request: pytest.FixtureRequest, fencepost_cluster: Cluster) -> str:
    """The name of a topic that only this test uses."""
    name = f"{_safe_name(request.node)}-{next(_numbers)}"
    fencepost_cluster.create_topic(name, _marker_arguments(request.node).get("partitions", 1))
    return name


@pytest.fixture
def fencepost_group(request: pytest.FixtureRequest) -> str:
    """The ID of a consumer group that only this test uses, so that it has no offsets or members of another."""
    return f"{_safe_name(request.node)}-{next(_numbers)}"


@pytest.fixture
def fencepost_faults(fencepost_cluster: Cluster) -> Iterator[Cluster]:
    """The cluster, with all faults healed and all replicas in sync again after the test."""
    yield fencepost_cluster
    if fencepost_cluster.was_faulted or fencepost_cluster.faults():  # replicas may still lag after a fault has ended
        fencepost_cluster.heal()
        fencepost_cluster.wait("all-partitions-led == true", timeout="60s")
        fencepost_cluster.wait("isr-full == true", timeout="60s")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Keep earlier tests out of this test's checks and reports."""
    if patches := sys.modules.get("fencepost.runtime.sim.patches"):  # it is loaded if a simulation has run
        patches.remove_stale_patches()
    if (setup := _simulated_setup(item)) is not None:
        setup.case = _case_of(item)
    for cluster in _open_clusters:
        try:
            cluster.mark()
        except fencepost.LabError:
            if "fencepost_cluster" in getattr(item, "fixturenames", ()):  # a dead cluster must not fail other tests
                raise


@pytest.hookimpl(trylast=True)  # runs after the test, and only if that passed
def pytest_runtest_call(item: pytest.Item) -> None:
    """Fail a test after a crash, an unawaited call or a fault that missed, and warn about unplanned events."""
    for cluster in _open_clusters:
        if error := cluster.unawaited.take_error():
            raise error
        cluster.raise_if_missed()
        cluster.warn_of_short_faults()
        cluster.await_undecided_counts()
        if "fencepost_cluster" in getattr(item, "fixturenames", ()):
            cluster.warn_of_failovers()
            cluster.raise_if_crashed()


@pytest.hookimpl(trylast=True)  # a warning that is an error must not prevent the teardown
def pytest_runtest_teardown(item: pytest.Item) -> None:
    """Warn about a marker that was not honored, whether the test passed or failed."""
    if item.get_closest_marker(MARKER) and (reason := _why_marker_is_ignored(item)):
        item.warn(pytest.PytestWarning(f"The {MARKER} marker was not honored: {reason}."))


def _why_marker_is_ignored(item: Any) -> str:
    if any(marker.args for marker in item.iter_markers(MARKER)):
        return 'it takes only keyword arguments, such as profile="steady"'
    # Unlike `item.fixturenames`, this has the fixtures of `getfixturevalue`, and none that were never set up.
    used_fixtures = getattr(getattr(item, "_request", None), "_fixture_defs", ())
    if "fencepost_cluster" in used_fixtures:
        differs = any(_latest_arguments.get(name) != value for name, value in _cluster_arguments(item).items())
        if differs and _latest_arguments:
            return "the cluster has other arguments. Take fencepost_cluster as a parameter, not from getfixturevalue"
    elif _simulated_setup(item) is not None and any(marker.name == MARKER for marker in item.own_markers):
        return "it configures only real brokers, so pass its arguments to @fencepost.simulated"
    return ""


@pytest.hookimpl(hookwrapper=True, tryfirst=True)  # outermost, to see the outcome after xfail
def pytest_runtest_makereport(item: pytest.Item, call: Any) -> Generator[None, Any, None]:
    """Add the faults, the cluster's events and an HTML report to the report of a failed test."""
    setup = _simulated_setup(item)
    notes = getattr(call.excinfo.value, "__notes__", []) if setup is not None and call.excinfo else []
    if setup is not None and setup.failed_run is not None and setup.failed_run.summary in notes:
        notes.remove(setup.failed_run.summary)  # a note would follow the traceback
    report = (yield).get_result()
    if report.when != "call":
        return
    if setup is not None and setup.case in setup.tallies:  # an attribute also reaches the controller of pytest-xdist
        report.fencepost_faults = [setup.case, setup.tallies[setup.case].take_last()]
    if expectations := sys.modules.get("fencepost.testing.expectations"):
        report.fencepost_extents = list(expectations.extents) if report.passed else []
        expectations.extents.clear()
    for shared in _open_clusters:
        shared.unawaited.take_error()  # a failed test's unawaited calls must not fail the next test
    if setup is not None and setup.failed_run is not None:
        run, setup.failed_run = setup.failed_run, None
        if report.failed:
            has_summary = call.excinfo is not None and call.excinfo.value is run.verdict_error
            parts: list[Callable[[], str]] = [] if has_summary else [lambda: _lead_with(report, run)]
            # by default, write one report per test, because a thousand seeds may fail
            if not setup.has_report or item.config.getoption("fencepost_reports"):
                setup.has_report = True
                parts.append(lambda: _write_report(item, run.report))
            _add_section(report, "Fencepost simulation", parts)
    cluster = (getattr(item, "funcargs", None) or {}).get("fencepost_cluster")
    if report.failed and cluster is not None:
        failure = call.excinfo.exconly() if call.excinfo else "the test was expected to fail, but passed"
        explains_harm = call.excinfo is None or not _has_account(call.excinfo.value)
        parts = [
            lambda: cluster.account(explains_harm=explains_harm),
            lambda: _write_report(item, lambda path: cluster.report(path, failure)),
        ]
        _add_section(report, f"Fencepost cluster {cluster.name}", parts)


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Say what the passing checks covered, and what the faults of `faults=` exercised over all seeds of each test."""
    seeds: dict[str, list[Any]] = {}
    reports = list(itertools.chain.from_iterable(terminalreporter.stats.values()))
    if extents := [extent for report in reports for extent in getattr(report, "fencepost_extents", ())]:
        terminalreporter.section("Fencepost checks")
        for extent in dict.fromkeys(extents):
            terminalreporter.write_line(extent)
    for report in reports:
        case, seed = getattr(report, "fencepost_faults", ("", None))
        if seed is not None:
            seeds.setdefault(case, []).append(seed)
    if seeds:
        from fencepost.testing.random_faults.hits import hits_text, summary_text

        terminalreporter.section("Fencepost faults")
        for case, summaries in seeds.items():
            terminalreporter.write_line(f"{case}: {hits_text(summaries)}")
            terminalreporter.write_line(f"  {summary_text(summaries)}")


def _simulated_setup(item: pytest.Item) -> Any:
    return getattr(getattr(item, "obj", None), "fencepost_setup", None)


def _case_of(item: pytest.Item) -> str:
    """Return a test's ID without its seed."""
    name, _, parameters = item.nodeid.partition("[")
    others = re.sub(r"(^|-)seed[0-9]+(?=[-\]])", "", parameters, count=1).lstrip("-")
    return name if others in ("", "]") else f"{name}[{others}"


def _has_account(error: BaseException) -> bool:
    """Whether an error's message explains the worst harm. The message of `verify` explains only a record's history."""
    if not isinstance(error, fencepost.CheckFailed | fencepost.Inconclusive) or not error.result:
        return False
    is_from_verify = "findings" in error.result
    if is_from_verify:
        return isinstance(error, fencepost.CheckFailed) and error.result["history"] is not None
    return any(account["harm"] for account in error.result["accounts"])


def _lead_with(report: Any, run: Any) -> str:
    """Put the seed and the faults above the traceback, and return the part of the summary that is still missing."""
    from _pytest._code.code import ReprEntryNative  # pytest has no public way to prepend to a report

    if not getattr(report.longrepr, "chain", None):
        return str(run.summary)
    traceback = report.longrepr.chain[0][0]
    traceback.reprentries = [ReprEntryNative([f"{run.headline}\n"]), *traceback.reprentries]
    return str(run.events)


def _add_section(report: pytest.TestReport, title: str, parts: list[Callable[[], str]]) -> None:
    lines = []
    for part in parts:
        try:
            lines.append(part())
        except Exception as error:  # noqa: BLE001  # shown instead: an exception in this hook would abort the session
            lines.append(f"Could not complete this report: {type(error).__name__}: {error}")
    if any(lines):
        report.sections.insert(0, (title, "\n".join(filter(None, lines))))


def _write_report(item: pytest.Item, write: Callable[[Path], Path | None]) -> str:
    config: Any = item.config
    given = config.getoption("fencepost_reports")
    directory = config.invocation_params.dir / given if given else config._tmp_path_factory.getbasetemp()
    path = write(directory / f"{_safe_name(item)}-{zlib.crc32(item.nodeid.encode()):08x}.html")
    return f"Report: {path}" if path else ""


def _safe_name(item: pytest.Item) -> str:
    return re.sub(r"[^A-Za-z0-9_-]+", "-", item.name).strip("-")[:_TOPIC_NAME_MAX]


def _marker_arguments(node: pytest.Item | Any) -> dict[str, Any]:
    """Return the marker's arguments. A case's override the test's, which override those of its class and module."""
    wanted: dict[str, Any] = {}
    for marker in (*reversed(list(node.iter_markers(MARKER))), *_case_markers(node)):
        wanted |= marker.kwargs
    return wanted


def _cluster_arguments(node: pytest.Item | Any) -> dict[str, Any]:
    return {name: value for name, value in _marker_arguments(node).items() if name != "partitions"}


def _case_markers(node: pytest.Item | Any) -> list[Any]:
    """Return the markers that a test has from `pytest.param`."""
    return [marker for marker in getattr(getattr(node, "callspec", None), "marks", ()) if marker.name == MARKER]
