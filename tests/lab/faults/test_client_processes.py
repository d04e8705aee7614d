"""A coroutine client can be killed, stopped, paused and restarted like a process."""

from __future__ import annotations

import asyncio

import pytest

from fault_scripts import events, run_fault_script
from fencepost.base.trace.faults import ClientFaulted
from fencepost.lab import LabError
from fencepost.lab.targets.client_task import ClientTask
from fencepost.scenario import Lab


def test_process_faults_apply_to_a_simulated_client() -> None:
    log: list[str] = []

    async def worker() -> None:
        log.append("start")
        try:
            while True:
                await asyncio.sleep(0.7)
                log.append("work")
        finally:
            log.append("clean-up")

    async def story(lab: Lab) -> None:
        running = asyncio.create_task(lab.client("worker", worker))
        await lab.sleep("100ms")
        await lab.pause("worker")
        await lab.sleep("1s")
        await lab.kill("worker", for_="1s")
        await lab.sleep("2s")
        await lab.restart("worker")
        await lab.sleep("100ms")
        assert not running.done()
        await lab.stop("clients")
        await running

    run = run_fault_script(story, clients="{}")
    assert log[:6] == ["start", "start", "work", "clean-up", "start", "clean-up"]
    states = [each.event.state for each in events(run, ClientFaulted)]
    assert states == ["paused", "killed", "started", "stopped", "started", "stopped"]


def test_error_after_restart_is_raised_without_a_waiter() -> None:
    runs: list[None] = []

    async def worker() -> None:
        runs.append(None)
        assert len(runs) == 1, "the second run fails"
        await asyncio.Event().wait()

    async def story(lab: Lab) -> None:
        running = asyncio.create_task(lab.client("worker", worker))
        await lab.sleep("100ms")
        await lab.kill("worker")
        await running
        await lab.start("worker")
        await lab.sleep("100ms")

    with pytest.raises(AssertionError, match="the second run fails"):
        run_fault_script(story, clients="{}")


def test_client_without_process_control_cannot_be_killed() -> None:
    async def story(lab: Lab) -> None:
        with pytest.raises(LabError, match="does not control its process"):
            await lab.kill("shop", client_ids=["shop"])
        assert not lab.faults.active

    run_fault_script(story, clients="{}")


def test_in_process_client_is_paused_and_killed_with_its_tasks_and_connections() -> None:
    log: list[str] = []

    async def spin() -> None:
        while True:
            log.append("work")
            await asyncio.sleep(0)

    async def progress() -> list[str]:
        log.clear()
        for _ in range(10):
            await asyncio.sleep(0)
        return log

    async def main() -> None:
        accepted: asyncio.Queue = asyncio.Queue()
        server = await asyncio.start_server(lambda *streams: accepted.put_nowait(streams), "127.0.0.1", 0)

        async def client_main() -> None:
            _, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
            writer.write(b"hello")
            try:
                await asyncio.create_task(spin())
            finally:
                writer.write(b"goodbye")

        client = ClientTask("shop", client_main())
        reader, writer = await accepted.get()
        await reader.readexactly(5)
        client.pause()
        assert not await progress()
        client.resume()
        assert await progress()
        client.kill()
        assert await reader.read() == b""
        assert client.done and not await progress()
        await client.end()
        assert len(asyncio.all_tasks()) == 1
        writer.close()
        server.close()

    asyncio.run(main())


def test_stopping_a_live_client_runs_its_clean_up_and_raises_its_error() -> None:
    async def client_main() -> None:
        try:
            await asyncio.Event().wait()
        finally:
            raise LookupError("in the clean-up")

    async def main() -> None:
        client = ClientTask("shop", client_main())
        await asyncio.sleep(0)
        with pytest.raises(LookupError, match="in the clean-up"):
            await client.stop()
        assert client.done

    asyncio.run(main())
