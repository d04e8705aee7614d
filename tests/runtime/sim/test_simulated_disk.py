"""What simulated disks keep after a kill or a power loss, and how they fail."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

import pytest
from toy_machines import simulate

from fencepost.base.fault_hits import HitCounter
from fencepost.base.ports import Disk, DiskError
from fencepost.runtime.faulty_disk import DiskRule
from fencepost.runtime.sim import Machine, Process, Simulation

SIZE_BYTES = 1000


async def run_on(simulation: Simulation, main: Callable[[Disk], Awaitable[None]]) -> Machine:
    """Run a coroutine on machine `b1` to its end, leaving a process behind that can be killed."""
    done = asyncio.get_running_loop().create_future()

    async def run(process: Process) -> None:
        await main(process.machine.disk)
        done.set_result(None)
        await asyncio.sleep(1e9)

    simulation.run_process("b1", run)
    await done
    return simulation.machine("b1")


async def write_two_halves(disk: Disk) -> None:
    """Append SIZE_BYTES, sync, append as many again."""
    disk.append("log/0.log", [b"s" * SIZE_BYTES])
    await disk.sync("log/0.log")
    disk.append("log/0.log", [b"u" * SIZE_BYTES])


def test_kill_keeps_unsynced_writes() -> None:
    async def main(simulation: Simulation) -> int:
        machine = await run_on(simulation, write_two_halves)
        machine.kill()
        return machine.disk.size("log/0.log")

    assert simulate(main) == 2 * SIZE_BYTES


@pytest.mark.thorough
def test_power_loss_keeps_synced_bytes_and_truncates_rest_at_any_byte() -> None:
    async def main(simulation: Simulation) -> bytes:
        machine = await run_on(simulation, write_two_halves)
        machine.power_off()
        return machine.disk.read("log/0.log", 0, 10 * SIZE_BYTES)

    contents = [simulate(main, seed) for seed in range(40)]
    assert all(content[:SIZE_BYTES] == b"s" * SIZE_BYTES for content in contents)
    lengths = [len(content.rstrip(b"\0")) - SIZE_BYTES for content in contents]
    assert all(0 <= length <= SIZE_BYTES for length in lengths)
    assert len(dict.fromkeys(lengths)) > 30, "truncation should occur at arbitrary bytes"
    assert 0 < sum(content.endswith(b"\0") for content in contents) < 20, "some files should end in zeros"


@pytest.mark.thorough
def test_old_writes_become_durable_through_writeback() -> None:
    async def main(simulation: Simulation) -> int:
        async def write(disk: Disk) -> None:
            disk.append("old", [b"x" * SIZE_BYTES])
            await asyncio.sleep(40)
            disk.append("old", [b"y" * SIZE_BYTES])

        machine = await run_on(simulation, write)
        machine.power_off()
        return machine.disk.size("old")

    sizes = [simulate(main, seed) for seed in range(20)]
    assert all(SIZE_BYTES <= size <= 2 * SIZE_BYTES for size in sizes)
    assert any(size < 2 * SIZE_BYTES for size in sizes)


@pytest.mark.thorough
def test_sync_covers_only_writes_that_preceded_it() -> None:
    async def main(simulation: Simulation) -> int:
        async def write(disk: Disk) -> None:
            disk.append("a", [b"x" * SIZE_BYTES])
            sync = asyncio.create_task(disk.sync("a"))
            await asyncio.sleep(0)
            disk.append("a", [b"y" * SIZE_BYTES])
            await sync

        machine = await run_on(simulation, write)
        machine.power_off()
        return machine.disk.size("a")

    sizes = [simulate(main, seed) for seed in range(20)]
    assert min(sizes) < SIZE_BYTES * 1.5
    assert all(size >= SIZE_BYTES for size in sizes)


@pytest.mark.thorough
def test_sync_does_not_cover_bytes_truncated_and_rewritten_meanwhile() -> None:
    async def main(simulation: Simulation) -> int:
        async def write(disk: Disk) -> None:
            disk.append("a", [b"x" * SIZE_BYTES])
            sync = asyncio.create_task(disk.sync("a"))
            await asyncio.sleep(0)
            disk.truncate("a", 10)
            disk.append("a", [b"y" * SIZE_BYTES])
            await sync

        machine = await run_on(simulation, write)
        machine.power_off()
        return machine.disk.size("a")

    assert min(simulate(main, seed) for seed in range(40)) < 100


def test_sync_of_killed_process_never_completes() -> None:
    async def main(simulation: Simulation) -> list[str]:
        ends: list[str] = []

        async def run(process: Process) -> None:
            process.machine.disk.append("a", [b"x"])
            try:
                await process.machine.disk.sync("a")
                ends.append("synced")
            finally:
                ends.append("ended")

        simulation.run_process("b1", run)
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        simulation.machine("b1").power_off()
        await asyncio.sleep(10)
        return list(ends)

    assert simulate(main) == []


def test_sync_latency_is_bounded_and_higher_on_slow_disk() -> None:
    async def main(simulation: Simulation) -> list[float]:
        loop = asyncio.get_running_loop()
        times = []

        async def write(bare: Disk) -> None:
            faults = simulation.machine("b1").faults
            disk = faults.attach_disk(bare)
            disk.append("a", [b"x"])
            for delay_ms in (0.0, 500.0):
                faults.replace([DiskRule("b1", "slow", latency_ms=delay_ms)])
                begin = loop.time()
                await disk.sync("a")
                times.append((loop.time() - begin) * 1000)

        await run_on(simulation, write)
        return times

    quick, slow = simulate(main)
    assert 0.2 <= quick <= 2.01
    assert 500.2 <= slow <= 502.01


def test_replacing_a_file_is_durable_at_once() -> None:
    async def main(simulation: Simulation) -> bytes:
        async def write(disk: Disk) -> None:
            disk.replace("vote", b"term 1")
            disk.replace("vote", b"term 2")

        machine = await run_on(simulation, write)
        machine.power_off()
        return machine.disk.read("vote", 0, 100)

    assert simulate(main) == b"term 2"


@pytest.mark.parametrize("rule", [DiskRule("b1", "full"), DiskRule("b1", "error", ("write",))], ids=["full", "error"])
def test_injected_write_error_may_leave_partial_write(rule: DiskRule) -> None:
    async def main(simulation: Simulation) -> set[int]:
        left: set[int] = set()

        async def write(bare: Disk) -> None:
            disk = simulation.machine("b1").faults.attach_disk(bare)
            disk.set_rules([rule], HitCounter())
            for number in range(50):
                with pytest.raises(DiskError):
                    disk.append(f"{number}", [b"ab", b"c"])
                left.add(disk.size(f"{number}"))

        await run_on(simulation, write)
        return left

    assert simulate(main) == {0, 1, 2, 3}


def test_files_are_listed_read_renamed_and_deleted() -> None:
    async def main(simulation: Simulation) -> None:
        async def write(disk: Disk) -> None:
            disk.append("orders-0/0.log", [b"abc", b"def"])
            disk.append("orders-0/0.index", [b"i"])
            disk.append("orders-1/0.log", [b""])
            disk.append("meta", [b"m"])
            assert disk.list("") == ["meta", "orders-0", "orders-1"]
            assert disk.list("orders-0") == ["0.index", "0.log"]
            assert disk.read("orders-0/0.log", 2, 3) == b"cde"
            assert disk.exists("orders-0")
            assert not disk.exists("orders")
            disk.rename("orders-0", "orders-0.delete")
            assert disk.list("orders-0.delete") == ["0.index", "0.log"]
            disk.delete("orders-0.delete")
            assert disk.list("") == ["meta", "orders-1"]
            assert (disk.size("missing"), disk.list("missing")) == (0, [])
            disk.delete("missing")
            for call in (lambda: disk.read("missing", 0, 1), lambda: disk.truncate("meta", 2)):
                with pytest.raises(DiskError):
                    call()

        await run_on(simulation, write)

    simulate(main)


@pytest.mark.thorough
def test_power_loss_may_revert_put_until_directory_is_synced() -> None:
    def contents(is_synced: bool) -> set[tuple[bytes, bool]]:
        async def write(disk: Disk) -> None:
            disk.replace("log/epochs", b"old")
            disk.append("log/0.log", [b"x"])
            disk.put("log/epochs", b"new")
            disk.put("log/topic", b"id")
            if is_synced:
                await disk.sync("log/0.log")

        async def main(simulation: Simulation) -> tuple[bytes, bool]:
            machine = await run_on(simulation, write)
            machine.power_off()
            return machine.disk.read("log/epochs", 0, 10), machine.disk.exists("log/topic")

        return {simulate(main, seed) for seed in range(20)}

    assert contents(is_synced=True) == {(b"new", True)}
    assert contents(is_synced=False) == {(b"old", True), (b"old", False), (b"new", True), (b"new", False)}


def test_kill_does_not_revert_put() -> None:
    async def write(disk: Disk) -> None:
        disk.replace("log/epochs", b"old")
        disk.put("log/epochs", b"new")

    async def main(simulation: Simulation) -> bytes:
        machine = await run_on(simulation, write)
        machine.kill()
        return machine.disk.read("log/epochs", 0, 10)

    assert {simulate(main, seed) for seed in range(20)} == {b"new"}
