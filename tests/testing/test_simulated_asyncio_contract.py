"""A simulated application can use asyncio's public API as it does on a real event loop."""

import asyncio
import math
import os
import signal
import sys
import weakref
from asyncio import all_tasks
from contextvars import Context, ContextVar

import pytest
from aiokafka import AIOKafkaProducer

import fencepost
from fencepost.runtime.sim import SimEscape, run_simulation
from fencepost.runtime.sim import loop as sim_loop

simulated = fencepost.simulated(brokers=1, controllers=1, seeds=1)


def on_loop(handler):
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, handler)


def with_signal_module(handler):
    assert signal.signal(signal.SIGTERM, lambda number, frame: handler()) is signal.SIG_DFL


@pytest.mark.thorough
@pytest.mark.parametrize("install", [on_loop, with_signal_module])
def test_stop_runs_the_sigterm_handler_of_that_client_only(install):
    log = []

    async def service(name):
        stopping = asyncio.Event()
        install(stopping.set)
        await stopping.wait()
        log.append(f"{name} shut down")

    @simulated
    async def run(sim):
        services = [asyncio.create_task(sim.client(name, lambda name=name: service(name))) for name in "xy"]
        await asyncio.sleep(1)
        await sim.stop("x")
        assert log == ["x shut down"]
        assert not services[1].done()

    real_handler = signal.getsignal(signal.SIGTERM)
    run()
    assert signal.getsignal(signal.SIGTERM) is real_handler


@pytest.mark.thorough
@pytest.mark.parametrize("handler", [lambda: sys.exit(0), lambda: asyncio.get_running_loop().stop()])
def test_handler_that_exits_or_stops_the_loop_ends_only_its_process(handler):
    log = []

    async def service():
        on_loop(handler)
        try:
            await asyncio.sleep(math.inf)
        finally:
            log.append("cleaned up")

    @simulated
    async def run(sim):
        task = asyncio.create_task(sim.client("x", service))
        await asyncio.sleep(1)
        await sim.stop("x")
        assert log == ["cleaned up"]
        await sim.create_topic("still-works")
        task.cancel()

    run()


@simulated
async def test_signal_to_own_process_runs_the_handler_until_it_is_removed(sim):
    loop, received = asyncio.get_running_loop(), asyncio.Queue()
    loop.add_signal_handler(signal.SIGUSR1, received.put_nowait, "reload")
    signal.raise_signal(signal.SIGUSR1)
    assert await received.get() == "reload"
    assert [loop.remove_signal_handler(signal.SIGUSR1) for _ in range(2)] == [True, False]
    with pytest.raises(RuntimeError, match="cannot be caught"):
        loop.add_signal_handler(signal.SIGKILL, print)


def test_os_kill_of_own_process_is_simulated():
    @simulated
    async def run(sim):
        assert not isinstance(os.kill, type(len))
        received = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGWINCH, received.set)
        os.kill(os.getpid(), signal.SIGWINCH)
        await received.wait()

    run()


@simulated
async def test_task_keeps_the_name_that_it_is_given(sim):
    named, unnamed = asyncio.create_task(asyncio.sleep(1), name="worker"), asyncio.create_task(asyncio.sleep(1))
    assert named.get_name() == "worker"
    assert unnamed.get_name().startswith("Task-")
    unnamed.set_name("renamed")
    assert unnamed.get_name() == "renamed"


@simulated
async def test_task_with_an_empty_context_belongs_to_its_process(sim):
    ticks, variable = [], ContextVar("variable", default="unset")

    async def tick():
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap):
            while True:
                ticks.append(variable.get())
                await asyncio.sleep(1)

    async def application():
        variable.set("inherited")
        await asyncio.create_task(tick(), context=Context())

    running = asyncio.create_task(sim.client("shop", application))
    await asyncio.sleep(1.5)
    await sim.fault("kill", "shop")
    await asyncio.sleep(3)
    assert ticks == ["unset", "unset"]
    running.cancel()


@simulated
async def test_all_tasks_has_only_the_tasks_of_the_calling_process(sim):
    worker = asyncio.create_task(asyncio.sleep(1))
    assert asyncio.all_tasks() == all_tasks() == {worker, asyncio.current_task()}


@simulated
async def test_task_factory_creates_only_the_tasks_of_its_process(sim):
    loop, created = asyncio.get_running_loop(), []

    def factory(loop, coro, **options):
        created.append(asyncio.Task(coro, loop=loop, **options))
        return created[-1]

    loop.set_task_factory(factory)
    task = asyncio.create_task(asyncio.sleep(1), name="worker")
    await sim.create_topic("orders")
    assert (created, task.get_name(), loop.get_task_factory()) == ([task], "worker", factory)


def test_crash_of_a_task_from_a_factory_fails_the_test():
    async def crash():
        raise KeyError("unnoticed")

    @simulated
    async def run(sim):
        asyncio.get_running_loop().set_task_factory(lambda loop, coro: asyncio.Task(coro, loop=loop))
        task = asyncio.create_task(crash())
        await asyncio.sleep(1)
        assert task.done()

    with pytest.raises(KeyError, match="unnoticed"):
        run()


def test_exception_handler_is_called_and_the_crash_still_fails_the_test():
    seen = []

    @simulated
    async def run(sim):
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(lambda loop, context: seen.append(type(context["exception"])))
        loop.call_soon(lambda: 1 / 0)
        await asyncio.sleep(1)

    with pytest.raises(ZeroDivisionError):
        run()
    assert seen == [ZeroDivisionError]


def test_unsupported_loop_method_names_a_remedy():
    async def main(simulation):
        await simulation.loop.create_datagram_endpoint(asyncio.DatagramProtocol)

    with pytest.raises(SimEscape, match=r"UDP cannot be simulated\. Use a test double"):
        run_simulation(main, 1)


def test_cycles_are_collected_at_the_same_times_in_every_run(monkeypatch):
    monkeypatch.setattr(sim_loop, "INSTANTS_PER_COLLECTION", 100)

    class Cycle:
        def __init__(self):
            self.itself = self

    async def main(simulation):
        collected_at = []
        for _ in range(1000):
            weakref.finalize(Cycle(), lambda: collected_at.append(simulation.now_us()))
            await asyncio.sleep(0.01)
        return list(collected_at)

    first, second = (run_simulation(main, 1).value for _ in range(2))
    assert len(first) >= 900
    assert first == second
