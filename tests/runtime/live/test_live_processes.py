"""Node processes start, fail and stop on request, and none outlives its cluster."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import psutil
import pytest

from fencepost.analysis.cluster.event_text import shown_state
from fencepost.base.trace.events import NodeFaulted, Traced
from fencepost.lab.errors import LabError
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.supervisor.manual_faults import BreakRequest, ManualFaults
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.runtime.links import LinkRule
from fencepost.runtime.live.processes.launcher import NodeExit
from fencepost.runtime.live.processes.zygote_start import start_zygote

pytestmark = pytest.mark.live

HERE = Path(__file__).parent
SOON_S = 10.0


@pytest.fixture(autouse=True)
def _toy_node_on_path(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONPATH", str(HERE))


@asynccontextmanager
async def toy_cluster(directory: Path | None) -> AsyncIterator[LocalTarget]:
    target = LocalTarget(numbered_cluster(2, 1, combined=True), directory=directory, node="toy_node:ToyNode")
    try:
        await target.start()
        yield target
    finally:
        await target.close()


def with_toys(directory: Path | None, claim: Callable[[LocalTarget], Awaitable[None]]) -> None:
    async def main() -> None:
        async with asyncio.timeout(30), toy_cluster(directory) as target:
            await claim(target)

    asyncio.run(main())


async def wait_for_responses(target: LocalTarget, names: list[str]) -> None:
    async with asyncio.timeout(SOON_S):
        while True:
            if list((await target.observe()).replies) == names:
                return
            await asyncio.sleep(0.01)


async def suspend(target: LocalTarget, name: str) -> None:
    """Make a node hang, without the lab's knowledge."""
    process = psutil.Process(target.pid(name))
    process.suspend()
    while process.status() != psutil.STATUS_STOPPED:  # noqa: ASYNC110
        await asyncio.sleep(0.01)


def is_alive(pid: int) -> bool:
    """Whether a process is running. A zombie is not."""
    try:
        return psutil.Process(pid).status() not in (psutil.STATUS_ZOMBIE, psutil.STATUS_DEAD)
    except psutil.NoSuchProcess:
        return False


def await_end(pids: list[int]) -> list[int]:
    """Wait for the processes to exit, and return those that are still running."""
    deadline_s = time.monotonic() + SOON_S
    while any(is_alive(pid) for pid in pids) and time.monotonic() < deadline_s:
        time.sleep(0.02)
    return [pid for pid in pids if is_alive(pid)]


@pytest.mark.thorough
def test_reused_zygote_ends_each_clusters_nodes_and_serves_the_next() -> None:
    zygote = start_zygote("toy_node:ToyNode", is_reused=True)

    async def open_files_after_a_cluster() -> int:
        target = LocalTarget(numbered_cluster(2, 1, combined=True), zygote=zygote)
        try:
            await target.start()
            assert psutil.Process(target.pid("b1")).ppid() == zygote.pid
            pids = [target.pid(name) for name in target.node_names]
            await suspend(target, "b2")
        finally:
            await target.close()
        assert not any(map(is_alive, pids))
        return psutil.Process(zygote.pid).num_fds()

    try:
        assert asyncio.run(open_files_after_a_cluster()) == asyncio.run(open_files_after_a_cluster())
    finally:
        zygote.abandon()
    assert not is_alive(zygote.pid)


def test_process_faults_take_effect_and_are_traced(tmp_path: Path) -> None:
    async def claim(target: LocalTarget) -> None:
        seen: list[Traced] = []
        target.subscribe(seen.append)
        first = target.pid("b1")
        await target.kill("b1")
        assert first is not None and not is_alive(first)
        await target.start_node("b1")
        assert target.pid("b1") not in (None, first)
        await target.pause("b2")
        await wait_for_responses(target, ["b1"])
        await target.resume("b2")
        await target.stop("b2")
        assert not target.is_running("b2")
        await target.settle()
        faults = [(event.event.target, event.event.state) for event in seen if isinstance(event.event, NodeFaulted)]
        assert faults == [
            ("b1", "killed"),
            ("b1", "started"),
            ("b2", "paused"),
            ("b2", "resumed"),
            ("b2", "stopped"),
        ]

    with_toys(tmp_path / "data", claim)


def test_impossible_fault_is_rejected_with_remedy(tmp_path: Path) -> None:
    async def claim(target: LocalTarget) -> None:
        with pytest.raises(LabError, match="b1 is running"):
            await target.start_node("b1")
        with pytest.raises(LabError, match="not paused"):
            await target.resume("b1")
        await target.pause("b1")
        with pytest.raises(LabError, match="already paused"):
            await target.pause("b1")
        await target.power_off("b1")
        assert not target.crashes, "it was stopped on purpose"
        with pytest.raises(LabError, match="not running"):
            await target.kill("b1")

    with_toys(tmp_path / "data", claim)


@pytest.mark.thorough
def test_rules_reach_running_nodes_and_those_that_start_or_resume_later(tmp_path: Path) -> None:
    def reported_links() -> list[str]:
        return [path.read_text() for path in sorted(tmp_path.rglob("link"))]

    async def claim(target: LocalTarget) -> None:
        async def links() -> list[str]:
            await wait_for_responses(target, ["b1", "b2"])
            return reported_links()

        assert await links() == ["open", "open"]
        await target.pause("b2")
        await target.set_link_rule("cut", [LinkRule("b1", "b2", cut=True)])
        await target.resume("b2")
        assert await links() == ["cut", "cut"]
        await target.kill("b1")
        await target.start_node("b1")
        assert await links() == ["cut", "cut"]
        await target.clear_link_rule("cut")
        assert await links() == ["open", "open"]

    with_toys(tmp_path / "data", claim)


def test_restarted_node_gets_its_first_request_on_a_new_connection(tmp_path: Path) -> None:
    """gRPC may not have noticed yet that the old one is closed. A request that is sent on it then fails."""

    async def claim(target: LocalTarget) -> None:
        async def next_channel() -> object:
            async with target._calls._links["b1"].lease() as lease:
                return lease.channel

        to_old_process = await next_channel()
        await target.kill("b1")
        await target.start_node("b1")
        assert await next_channel() is not to_old_process
        await target.set_link_rule("cut", [LinkRule("b1", "b2", cut=True)])

    with_toys(tmp_path / "data", claim)


@pytest.mark.thorough
def test_failed_rule_update_is_retried_without_blocking_other_heals(tmp_path: Path) -> None:
    async def claim(target: LocalTarget) -> None:
        faults = ManualFaults(target)
        await faults.break_(BreakRequest("slow", ("b1", "b2"), {"latency": 1000}))
        await faults.break_(BreakRequest("kill", ("b1",)))
        set_rules, reported = target._calls.set_rules, []

        async def set_rules_except_on_b2(name: str, *rules: Any) -> bool:
            reported.append(name)
            return name != "b2" and await set_rules(name, *rules)

        target._calls.set_rules = set_rules_except_on_b2  # type: ignore[assignment,method-assign]
        for _ in range(2):
            with pytest.raises(LabError, match="b2 does not respond"):
                await faults.heal("all")
            assert [fault.request.verb for fault in faults.active] == ["slow"]
        assert target.is_running("b1")
        target._calls.set_rules = set_rules  # type: ignore[method-assign]
        await faults.heal("all")
        assert faults.active == []
        assert reported.count("b2") == 2

    with_toys(tmp_path / "data", claim)


@pytest.mark.thorough
def test_healing_is_traced_before_any_node_is_healed(tmp_path: Path) -> None:
    async def claim(target: LocalTarget) -> None:
        faults = ManualFaults(target)
        await faults.break_(BreakRequest("slow", ("b1", "b2"), {"latency": 1000}))
        set_rules, happened = target._calls.set_rules, []

        async def record_and_set_rules(name: str, *rules: Any) -> bool:
            happened.append(name)
            return await set_rules(name, *rules)

        target._calls.set_rules = record_and_set_rules  # type: ignore[assignment,method-assign]
        target.emit = lambda _node, event: happened.append(event.kind)  # type: ignore[assignment,method-assign]
        await faults.heal("all")
        assert [each for each in happened if each != "FaultHits"] == ["HealingBegan", "b1", "b2", "StepEnded"]

    with_toys(tmp_path / "data", claim)


@pytest.mark.thorough
def test_slow_stop_is_listed_and_can_be_healed(tmp_path: Path) -> None:
    async def claim(target: LocalTarget) -> None:
        faults, first = ManualFaults(target), target.pid("b1")
        stop, began = target.stop, asyncio.Event()

        async def stop_and_record(name: str) -> None:
            began.set()
            await stop(name)

        target.stop = stop_and_record  # type: ignore[method-assign]
        breaking = asyncio.create_task(faults.break_(BreakRequest("stop", ("b1",))))
        await began.wait()
        assert [fault.targets for fault in faults.active] == [("b1",)]
        assert [fault.targets for fault in await faults.heal("all")] == [("b1",)]
        await breaking
        assert faults.active == [] and target.pid("b1") not in (None, first)

    with_toys(tmp_path / "data", claim)


def test_unexpected_node_exit_is_detected(tmp_path: Path) -> None:
    async def claim(target: LocalTarget) -> None:
        victim = target.pid("b1")
        assert victim is not None
        noticed: asyncio.Future[NodeExit] = asyncio.get_running_loop().create_future()
        target.on_crash = noticed.set_result
        os.kill(victim, signal.SIGKILL)
        # Wait for the exit event, because a process stops responding some time before it is reaped.
        end = await asyncio.wait_for(noticed, SOON_S)
        assert (end.name, end.pid, end.status) == ("b1", victim, -signal.SIGKILL)
        assert target.crashes == {"b1": end}
        assert shown_state(target.last_exits["b1"]) == "killed"
        assert not target.is_running("b1")
        await wait_for_responses(target, ["b2"])

    with_toys(tmp_path / "data", claim)


@pytest.mark.thorough
def test_hung_node_is_found_and_its_stop_is_reported_as_a_kill(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def claim(target: LocalTarget) -> None:
        faults = ManualFaults(target)
        await suspend(target, "b1")
        await suspend(target, "b2")
        asyncio.get_running_loop().call_later(1.2, os.kill, target.pid("b1"), signal.SIGCONT)  # it is only slow
        assert list((await target.observe()).replies) == ["b1"]
        assert [faults.node_state(name) for name in ("b1", "b2")] == ["running", "unreachable"]

        for timeout in ("_STOP_S", "_STOP_ALL_S"):
            monkeypatch.setattr(f"fencepost.lab.targets.local.processes.{timeout}", 0.05)
        stop = await faults.break_(BreakRequest("stop", ("b2",)))
        assert stop.warnings == ("b2 did not shut down within 0.1 s, so it was killed.",)
        assert faults.node_state("b2") == "killed"
        await faults.heal("all")
        assert faults.node_state("b2") == "running"

    with_toys(tmp_path / "data", claim)


@pytest.mark.thorough
def test_native_crash_during_a_stop_is_reported_and_leaves_a_stack(tmp_path: Path) -> None:
    async def claim(target: LocalTarget) -> None:
        (target.directory("b1") / "abort-on-stop").touch()
        await target.stop("b1")
        assert target.failed_stops == ["b1 crashed while it was shutting down: signal 6."]
        assert ManualFaults(target).node_state("b1") == shown_state(target.last_exits["b1"]) == "crashed"
        assert "in request_stop" in (target.directory("b1") / "node.log").read_text()

    with_toys(tmp_path / "data", claim)


@pytest.mark.thorough
def test_error_quotes_a_log_that_will_be_deleted() -> None:
    async def claim(target: LocalTarget) -> None:
        (target.directory("b1") / "node.log").write_text("its last line\n")
        await suspend(target, "b1")
        target._calls.set_rules = partial(target._calls.set_rules, timeout_s=0.1)  # type: ignore[method-assign]
        with pytest.raises(LabError, match="b1 does not respond") as raised:
            await target.set_link_rule("cut", [LinkRule("b1", "b2", cut=True)])
        assert raised.value.remedy == "Its log ends with:\nits last line"

    with_toys(None, claim)


def test_closing_leaves_no_process_and_no_temporary_file() -> None:
    async def main() -> tuple[list[int], Path]:
        target = LocalTarget(numbered_cluster(2, 1, combined=True), node="toy_node:ToyNode")
        await target.start()
        pids = [pid for name in target.node_names if (pid := target.pid(name)) is not None]
        await target.pause("b2")
        await target.close()
        await target.close()
        return pids, target.directory("b1").parent

    pids, directory = asyncio.run(main())
    assert len(pids) == 2
    assert await_end(pids) == []
    assert not directory.exists()


def test_two_clusters_do_not_share_a_data_directory(tmp_path: Path) -> None:
    async def claim(_target: LocalTarget) -> None:
        with pytest.raises(LabError, match="in use"):
            LocalTarget(numbered_cluster(2, 1, combined=True), directory=tmp_path / "data")

    with_toys(tmp_path / "data", claim)


def test_foreign_data_directory_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "letters").mkdir()
    (tmp_path / "letters" / "dear.txt").write_text("x")
    with pytest.raises(LabError, match=r"no Fencepost cluster: dear\.txt"):
        LocalTarget(numbered_cluster(1, 1), directory=tmp_path / "letters")

    async def claim(_target: LocalTarget) -> None:
        """Do nothing: starting the cluster creates its data directory."""

    with_toys(tmp_path / "data", claim)
    with pytest.raises(LabError, match="a different topology: -n 2 -c 1 --combined"):
        LocalTarget(numbered_cluster(3, 3), directory=tmp_path / "data")


KEEPER = """
import asyncio, psutil, sys
from pathlib import Path
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.lab.spec import numbered_cluster

async def main():
    target = LocalTarget(numbered_cluster(2, 1, combined=True), directory=Path(sys.argv[1]), node="toy_node:ToyNode")
    await target.start()
    await target.pause("b2")
    pids = [target.pid(name) for name in target.node_names]
    zygote = psutil.Process(pids[0]).ppid()
    print(zygote, *pids, flush=True)
    await target.lost.wait()
    print("lost", flush=True)

asyncio.run(main())
"""


@pytest.mark.thorough
@pytest.mark.parametrize("victim", ["supervisor", "zygote"])
@pytest.mark.parametrize("has_prctl", [True, False], ids=["prctl", "as on macOS"])
@pytest.mark.extended_except("macOS-supervisor|prctl-zygote")
def test_no_process_outlives_a_killed_parent(tmp_path: Path, victim: str, has_prctl: bool) -> None:
    """This includes paused nodes, because SIGKILL also ends a stopped process."""
    root = str(HERE.parents[2] / "cluster")
    environment = {**os.environ, "PYTHONPATH": f"{root}{os.pathsep}{HERE}"}
    if not has_prctl and sys.platform == "linux":
        environment["LD_PRELOAD"] = str(tmp_path / "no_prctl.so")
        compiler = ["cc", "-shared", "-fPIC", "-x", "c", "-o", environment["LD_PRELOAD"], "-"]
        subprocess.run(compiler, input="int prctl(void) { return -1; }", text=True, check=True)
    command = [sys.executable, "-c", KEEPER, str(tmp_path / "data")]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment) as keeper:
        assert keeper.stdout is not None
        pids = [int(word) for word in keeper.stdout.readline().split()]
        assert len(pids) == 3 and all(is_alive(pid) for pid in pids)
        os.kill(keeper.pid if victim == "supervisor" else pids[0], signal.SIGKILL)
        if victim == "zygote":
            assert keeper.stdout.readline() == "lost\n", "the supervisor should detect the zygote's exit"
        assert await_end(pids) == []


@pytest.mark.parametrize("has_memory_files", [True, False], ids=["memfd", "none"])
def test_zygote_error_output_is_captured_with_or_without_memfd(
    monkeypatch: pytest.MonkeyPatch, has_memory_files: bool
) -> None:
    if not has_memory_files:
        monkeypatch.delattr(os, "memfd_create", raising=False)
    zygote = start_zygote("nowhere:Node")
    os.waitpid(zygote.pid, 0)
    assert "No module named 'nowhere'" in zygote.output()
    zygote.abandon()
