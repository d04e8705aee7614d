"""Isolates the tests from the caller's shell, marks slow ones, seeds generated ones, and rejects unlisted skips."""

from __future__ import annotations

import gc
import logging
import os
import re
from importlib.metadata import version
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings
from packaging.requirements import Requirement
from tests.doubles.waiting import LOG_ROOTS
from tests.suite.file_times import seconds_of
from tests.suite.results import SUITE_VARIABLES
from tests.suite.shards import files_of_other_shards, parse_shard
from tests.suite.tiers import core_functions_outside_ci

from fencepost.runtime.collector import ProcessKind, keep_existing_objects, tune_collector

pytest_plugins = ["tests.suite.result_plugin"]

CALLERS_VARIABLES = re.compile(
    r"(KAFKA|FENCEPOST|COMPOSE|SCHEMA_REGISTRY)_.*|BOOTSTRAP_SERVERS|CLUSTER_ID|(NO|FORCE)_COLOR|COLUMNS|LINES"
)
"""Variables that change what Fencepost does or prints. A test that needs one sets it."""

for variable in list(os.environ):
    if CALLERS_VARIABLES.fullmatch(variable) and variable not in SUITE_VARIABLES:
        del os.environ[variable]

tune_collector(ProcessKind.SUPERVISOR)  # at the default, collections take a seventh of the tests' time
os.environ.setdefault("GRPC_VERBOSITY", "ERROR")  # as in the command; otherwise gRPC logs every closed connection
# Importing kio makes Hypothesis build its Unicode tables, which takes seconds in each new working directory.
os.environ.setdefault("HYPOTHESIS_STORAGE_DIRECTORY", str(Path(__file__).parents[1] / ".hypothesis"))

settings.register_profile("repeatable", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.register_profile("soak", max_examples=2_000, deadline=None)
settings.load_profile("soak" if os.environ.get("FENCEPOST_SOAK") else "repeatable")

NEEDS = {
    "tests/real_clients/test_internal_topic_formats.py": "confluent-kafka>=2.16",
    "tests/real_clients/test_share_groups_tool.py": "confluent-kafka>=2.16",
    "tests/server/groups/test_share_clients.py": "confluent-kafka>=2.16",
    "tests/tools/test_confluent_serializers.py": "confluent-kafka>=2.16",
    "tests/testing/test_processed.py": "confluent-kafka>=2.16",
    "tests/tools/test_schema_compatibility.py::test_the_text_of_a_descriptor_compiles": "confluent-kafka>=2.8",
    "tests/scenario/workloads/test_workload_settings.py::test_a_consumer_with_a_rack": "aiokafka>=0.14",
    "tests/lab/faults/test_fault_hits.py::test_held_request_is_executed_after_its_retry": "aiokafka>=0.14",
    "tests/scenario/run/test_observed_counts.py": "aiokafka>=0.14",
}
"""Test ID prefixes that depend on a client's newer API or retry behavior. `make lowest` skips them."""

UNMET = {
    prefix: f"needs {requirement}"
    for prefix, requirement in zip(NEEDS, map(Requirement, NEEDS.values()), strict=True)
    if version(requirement.name) not in requirement.specifier
}


def pytest_addoption(parser):
    parser.addoption("--rewrite-pinned", action="store_true", help="store the current results in tests/pinned/results")
    parser.addoption("--no-skips", action="store_true", help="fail every skipped test, even those in ALLOWED_SKIPS")
    parser.addoption("--shard", type=parse_shard, metavar="K/N", help="collect only part K of N of the test files")
    parser.addoption("--slowest-first", action="store_true", help="start with the files whose live tests take longest")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    shard = config.getoption("--shard")
    return True if shard and collection_path in files_of_other_shards(*shard) else None


@pytest.fixture(scope="session", autouse=True)
def _name_logs_on_timeouts(tmp_path_factory):
    LOG_ROOTS.append(tmp_path_factory.getbasetemp())


@pytest.fixture
def caplog(caplog):
    """Capture warnings even if an earlier test ran a command in this process, which silences these loggers."""
    for logger in ("asyncio", "fencepost"):
        caplog.set_level(logging.NOTSET, logger)
    return caplog


class SkippedModule(pytest.Module):
    def collect(self):
        pytest.skip(UNMET[self.nodeid])


def pytest_pycollect_makemodule(module_path, parent):
    if any(module_path == parent.config.rootpath / prefix for prefix in UNMET):
        return SkippedModule.from_parent(parent, path=module_path)
    return None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for item in items:
        for prefix, reason in UNMET.items():
            if item.nodeid.startswith(prefix):
                item.add_marker(pytest.mark.skip(reason=reason))
        if "fencepost_cluster" in getattr(item, "fixturenames", ()):
            item.add_marker(pytest.mark.live)
        for suite in ("thorough", "extended", "soak"):
            exception = item.get_closest_marker(f"{suite}_except")
            if exception and not re.search(exception.args[0], item.name.removeprefix(item.originalname)):
                item.add_marker(suite)
        if item.get_closest_marker("soak") or item.get_closest_marker("extended"):
            item.add_marker("thorough")  # so that "not thorough" selects the quick tests
    if config.getoption("--shard"):  # which collects whole files, with every case of a function
        if omitted := core_functions_outside_ci(items):
            raise pytest.UsageError(f"CI must run a case of {', '.join(omitted)}. Use `extended_except`, or no marker.")
        # A shared cluster uses CPU time from its first test to the end.
        items.sort(key=lambda item: item.get_closest_marker("live") is not None)
    if config.getoption("--slowest-first"):
        items.sort(key=lambda item: -seconds_of(item.nodeid.partition("::")[0], "live"))
    keep_existing_objects()  # otherwise every full garbage collection traverses all tests and their modules


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None):
    result = yield
    if nextitem is None or nextitem.path != item.path:
        gc.collect()  # a librdkafka client reconnects until then, and a later cluster may get the same port
        if not item.get_closest_marker("live"):
            keep_existing_objects()  # otherwise later collections traverse the runs that this file has cached
    return result


ALLOWED_SKIPS = {
    "tests/lab/targets/docker/": "needs a Docker engine; `make containers` runs it",
    "tests/lab/targets/test_containers_without_docker.py::test_run_checks": "needs user and time namespaces",
    "tests/network/": "needs user and network namespaces, which many containers forbid",
    "tests/service/suite/test_compose_project": "needs a Docker engine; `make containers` runs it",
    "tests/parity/test_scenarios.py": "takes over an hour; `make parity` runs it",
    "tests/course/test_lesson_commands.py::test_commands_work_with_kafkas": "`make lessons-on-kafka` runs it",
    "tests/parity/test_releases.py::test_apache_kafka": "`make parity` runs it",
    "tests/parity/tools/test_internal_formatters.py::test_recording": "`make parity` runs it",
    "tests/parity/test_parity.py::test_every_": "needs all parity cases; `make parity` runs them",
}
"""Test ID prefixes that may be skipped when FENCEPOST_STRICT_SKIPS is set, with the reason."""


def reject_unexpected_skip(report, config):
    if not report.skipped or hasattr(report, "wasxfail"):
        return report
    if config.getoption("--no-skips"):
        remedy = "Install what the test needs."
    elif os.environ.get("FENCEPOST_STRICT_SKIPS") and not report.nodeid.startswith(tuple(ALLOWED_SKIPS)):
        remedy = "Install what the test needs, or add it to ALLOWED_SKIPS."
    else:
        return report
    report.outcome = "failed"
    report.longrepr = f"{report.longrepr[2]}\n{remedy}"
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item):
    return reject_unexpected_skip((yield), item.config)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report(collector):
    return reject_unexpected_skip((yield), collector.config)
