"""What `fencepost attach` checks before it watches a node."""

import pytest
from tests.cli.command_line import run_in_home
from tests.doubles.dead_port import DEAD_ADDRESS


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [(["127.0.0.1"], "as in 127.0.0.1:19092"), (["shop", "--security-dir", "keys"], "needs an address")],
)
def test_incomplete_address_is_a_usage_error(tmp_path, arguments, problem):
    run = run_in_home(tmp_path, "attach", *arguments)
    assert (run.returncode, problem in run.stderr) == (2, True), run.stderr


def test_name_of_a_stopped_cluster_is_rejected_and_its_data_is_kept(tmp_path):
    identity = tmp_path / "default/data/b1/meta.properties"
    identity.parent.mkdir(parents=True)
    identity.write_text("cluster.id=abc\n")
    run = run_in_home(tmp_path, "attach", DEAD_ADDRESS)
    assert (run.returncode, "still has its data" in run.stderr) == (2, True), run.stderr
    assert identity.exists()


@pytest.mark.live
@pytest.mark.thorough
def test_name_of_a_killed_watcher_is_free_and_a_dead_address_is_named(tmp_path):
    log = tmp_path / "default/data/b1/node.log"
    log.parent.mkdir(parents=True)
    log.touch()
    (tmp_path / "default/data/cluster.json").write_text('{"cluster_id": "abc", "brokers": ["b1"], "controllers": []}')
    run = run_in_home(tmp_path, "attach", DEAD_ADDRESS)
    assert (run.returncode, DEAD_ADDRESS in run.stderr) == (4, True), run.stderr
    assert not log.exists()
