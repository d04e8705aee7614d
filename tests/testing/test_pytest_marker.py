"""The marker configures a test's cluster, or a warning says that it did not."""

import re

import pytest
from tests.testing.inner_pytest import run_pytest

SUITE = """
import pytest
import fencepost.testing.cluster

mark = pytest.mark.fencepost

class Cluster:
    def __init__(self, brokers=3, profile="fast"):
        self.arguments, self.unawaited = (brokers, profile), self
    def __enter__(self): return self
    def __exit__(self, *error): pass
    def __getattr__(self, name): return lambda: None

fencepost.testing.cluster.Cluster = Cluster
CASES = [pytest.param(5, marks=mark(brokers=5)), 3]

@pytest.fixture(scope="session")
def application(fencepost_cluster):
    return fencepost_cluster.arguments

@pytest.mark.parametrize("brokers", CASES)
def test_case(application, brokers):
    assert application == (brokers, "fast")

@mark(brokers=3, profile="steady")
@pytest.mark.parametrize("brokers", CASES)
def test_case_overrides_function(application, brokers):
    assert application == (brokers, "steady")

@mark("steady")
def test_positional(fencepost_cluster): pass

@pytest.mark.xfail
@mark(brokers=5)
def test_dynamic(request):
    assert request.getfixturevalue("application") == (5, "fast")

@mark(brokers=3)
def test_dynamic_with_equal_arguments(request):
    request.getfixturevalue("fencepost_cluster")

@mark(brokers=5)
@fencepost.simulated(brokers=1, seeds=1)
async def test_simulated(sim): pass

@mark(brokers=5)
class TestMixed:
    def test_without_cluster(self): pass

    @fencepost.simulated(brokers=1, seeds=1)
    async def test_inherited(self, sim): pass
"""


@pytest.mark.thorough
def test_marker_is_honored_or_named(tmp_path):
    (tmp_path / "test_application.py").write_text(SUITE)
    output = run_pytest(tmp_path).stdout
    assert "9 passed, 1 xfailed" in output, output
    warned = re.findall(r"::(test_\w+).*\n.*fencepost marker", output)
    assert sorted(warned) == ["test_dynamic", "test_positional", "test_simulated"]
