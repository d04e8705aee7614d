"""Starts the processes of `sim.client`, reports how each one ends, and restarts those that crash."""

from __future__ import annotations

import asyncio
import signal
from collections import Counter
from collections.abc import Coroutine
from contextvars import copy_context
from dataclasses import dataclass
from functools import partial
from traceback import format_exception, walk_tb
from typing import Any, Literal, NoReturn

from fencepost.analysis.wording import count
from fencepost.base.own_clients import LAB
from fencepost.base.trace.events import CLIENT_EXITS, Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.programs import ProgramExited
from fencepost.lab.errors import LabError
from fencepost.runtime.sim.loop import SimLoop, current_process
from fencepost.runtime.sim.machines import Process
from fencepost.scenario import Lab
from fencepost.testing.processes.held_records import HeldRecords
from fencepost.testing.processes.namespace import Namespaces
from fencepost.testing.processes.own_code import package_of
from fencepost.testing.processes.program import InvalidProgram, Program, name_of
from fencepost.testing.processes.reliance import ProcessActivity

Restart = bool | Literal["always"]

RESTART_DELAY_S = 1


@dataclass(slots=True)
class Service:
    """One call of `sim.client`."""

    name: str
    main: Program | partial[Coroutine[Any, Any, None]]
    restart: Restart
    scale_out: bool | None = None
    copy_of: str | None = None
    """For an instance that a schedule has added: the machine that the test started."""
    process: Process | None = None
    is_restarting: bool = False


class ClientSupervisor:
    """The processes of one run. Create it on the lab's machine."""

    def __init__(self, lab: Lab, held: HeldRecords | None = None) -> None:
        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop)
        self._lab, self._loop, self._context = lab, loop, copy_context()
        self._held = held or HeldRecords()
        self._services: dict[str, Service] = {}
        self._added_instances: list[asyncio.Task[None]] = []
        self.activity = ProcessActivity()
        self.namespaces = Namespaces()
        self.fatal_errors: list[BaseException] = []
        self.unhandled_crashes: list[tuple[str, BaseException]] = []
        """Those of the fatal errors that no caller of `sim.client` has received, each with a label."""
        self.handled_crashes: dict[Process, BaseException] = {}
        lab.target.subscribe(self._on_event)

    async def run(self, service: Service) -> None:
        """Be the main task of one process of a service."""
        process = service.process = current_process()
        self._services[service.name] = service
        process.before_step = self.namespaces.switch
        self.namespaces.switch()
        if service.is_restarting:  # the new process waits, so that faults always find their target
            service.is_restarting = False
            await asyncio.sleep(RESTART_DELAY_S)
        try:
            if isinstance(service.main, Program):
                await self._run_program(service, service.main)
            else:
                self.activity.on_start(service.name, service.copy_of or service.name, name_of(service.main.func))
                await service.main()
        except (asyncio.CancelledError, GeneratorExit):
            raise
        except BaseException as error:  # noqa: BLE001  # raised, unless a restart is the response
            status = _exit_status(error)
            if status and not (service.restart and _is_crash(error)):
                self._fail(service, error)
            if status and not self._loop.is_dissolving:
                self.handled_crashes[process] = error
            self._on_exit(service, process, status)
        else:
            self._on_exit(service, process, 0)

    def scales_out(self, name: str) -> bool | None:
        """Whether a machine's program may run twice, or None if the test does not say."""
        return self._services[name].scale_out

    def start_another(self, name: str) -> str:
        """Run a machine's program on a new machine too, with the same arguments. Return that machine's name."""
        first = self._services[name]
        other = f"{name}-second-instance"
        service = Service(other, first.main, first.restart, first.scale_out, copy_of=name)
        self._added_instances.append(asyncio.create_task(self._lab.client(other, partial(self.run, service))))
        return other

    def _fail(self, service: Service, error: BaseException) -> NoReturn:
        """Raise a crash, and also record it, because after a restart there may be no task awaiting the client."""
        __tracebackhide__ = True
        if isinstance(error, SystemExit) and isinstance(service.main, Program):  # it would end the simulator's loop
            request, error = error, RuntimeError(f"{service.name} called sys.exit({error.code!r})")
            error.__cause__ = request
        self.fatal_errors.append(error)
        self.unhandled_crashes.append((f"client {service.name}", error))
        raise error

    async def _run_program(self, service: Service, program: Program) -> None:
        process = current_process()
        exits: list[SystemExit] = []

        def on_system_exit(request: SystemExit) -> None:
            assert process.main is not None
            exits.append(request)
            process.main.cancel()

        process.on_system_exit = on_system_exit
        process.on_unhandled_signal = partial(self._on_unhandled_signal, service, process)
        namespace = program.new_namespace()
        process.before_step = partial(self.namespaces.switch, namespace)
        self._loop.looks_up_processes = True
        self.namespaces.switch(namespace)
        try:
            await program.run()
        except asyncio.CancelledError:
            if exits:  # another task called `sys.exit`
                raise exits[0] from exits[0].__context__
            raise

    def _on_unhandled_signal(self, service: Service, process: Process, number: int) -> None:
        """Python handles only SIGINT by default. Any other signal ends it without running its `finally` blocks."""
        assert process.main is not None
        if number == signal.SIGINT:
            process.main.cancel()
            return
        self._on_exit(service, process, -number)
        if process.machine.process is process:
            process.machine.kill()

    def _on_exit(self, service: Service, process: Process, status: int) -> None:
        """Report the exit of a process that no fault has killed, and start the next one if that is due."""
        if self._loop.is_dissolving or service.process is not process:
            return
        self.activity.on_exit(service.name)
        if not service.restart and not isinstance(service.main, Program):
            return
        control = self._lab.client_control(service.name)
        self._examine(service)
        self._lab.target.emit(LAB, ProgramExited(service.name, status, requested=control.is_stopping))
        is_restart_due = service.restart == "always" or (service.restart and status != 0)
        if is_restart_due and not control.is_stopping:
            service.is_restarting = True
            self._context.copy().run(control.relaunch)  # the new process must inherit no context variables

    def _on_event(self, traced: Traced) -> None:
        event = traced.event
        self.activity.on_event(traced)
        if type(event) is ClientFaulted and event.state in CLIENT_EXITS and event.client in self._services:
            self.activity.on_exit(event.client)
            self._examine(self._services[event.client])

    def _examine(self, service: Service) -> None:
        """Record what an ending process had in its handlers."""
        process, service.process = service.process, None
        if process is None:
            return
        for held in self._held.at_exit(process, self._loop.unfinished_tasks(process)):
            self._lab.target.emit(LAB, held)

    def crash_notes(self) -> list[str]:
        """Describe the last crash of each machine that was restarted, because it may explain a failure."""
        counts = Counter(process.name for process in self.handled_crashes)
        latest = {process.name: error for process, error in self.handled_crashes.items()}
        return [
            f"{name} crashed {count(counts[name], 'time')}, and was restarted. The last crash:\n"
            + "".join(format_exception(error)).rstrip()
            for name, error in latest.items()
        ]


def _exit_status(error: BaseException) -> int:
    if isinstance(error, SystemExit) and isinstance(error.code, int | None):
        return error.code or 0
    return 1


def _is_crash(error: BaseException) -> bool:
    """Whether a restart is the response to an error. It must not hide a failed assertion, or a mistake in the test."""
    if isinstance(error, BaseExceptionGroup):
        return all(map(_is_crash, error.exceptions))
    if isinstance(error, AssertionError):  # aiokafka also uses them, for calls in the wrong state
        *_, (frame, _) = walk_tb(error.__traceback__)
        return package_of(frame.f_globals.get("__name__", "")) == "aiokafka"
    is_mistake_in_test = isinstance(error, InvalidProgram | ImportError | SyntaxError | LabError)
    return isinstance(error, Exception | SystemExit) and not is_mistake_in_test
