"""`remove-broker` in the simulator."""

import pytest

from fault_scripts import run_fault_script, states

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize(
    ("verb", "options"),
    [("kill", {"for_": "1s"}), ("restart", {}), ("rolling-restart", {"up": "1s"}), ("crash-loop", {"for_": "3s"})],
)
def test_fault_on_all_brokers_does_not_start_a_removed_one(verb, options):
    async def story(lab):
        await lab.do("remove-broker", "b1")
        await lab.do(verb, "brokers", **options)
        await lab.sleep("8s")

    run = run_fault_script(story)
    assert states(run, "b1") == ["stopped"]
    assert "started" in states(run, "b2")
