"""Starts the processes of `sim.client`, reports how each one ends, and restarts those that crash."""

from __future__ import annotations

import asyncio
import signal
from collections import Counter
from collections.abc import Coroutine, Sequence
from contextvars import copy_context
from dataclasses import dataclass
from functools import partial
from traceback import format_exception, walk_tb
from typing import Any, Literal, NoReturn

from fencepost.analysis.cluster.wording import count
from fencepost.base.own_clients import LAB
from fencepost.base.trace.events import CLIENT_EXITS, Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.histories import RecordsPolled, SendCalled
from fencepost.base.trace.programs import ProgramExited
from fencepost.lab.errors import LabError
from fencepost.runtime.sim.loop import SimLoop, current_process
from fencepost.runtime.sim.machines import PROCESS, Process
from fencepost.scenario import Lab
from fencepost.testing.processes.forgetting import Forgetting, Suspect
from fencepost.testing.processes.held_records import HeldRecords
from fencepost.testing.processes.isolation import Copies, Isolation
from fencepost.testing.processes.module_state import ModuleState, Places, SavedVariables, names_used_by
from fencepost.testing.processes.namespace import Namespace, Namespaces
from fencepost.testing.processes.own_code import package_of
from fencepost.testing.processes.program import InvalidProgram, Program

Restart = bool | Literal["always"]

RESTART_DELAY_S = 1
_VARIABLES_SHOWN_MAX = 3


@dataclass(slots=True)
class Service:
    """One call of `sim.client`. If `main` is a function, `module` defines it."""

    name: str
    main: Program | partial[Coroutine[Any, Any, None]]
    restart: Restart
    module: str = ""
    scale_out: bool | None = None
    process: Process | None = None
    is_restarting: bool = False
    state_at_first_record: ModuleState | None = None

    @property
    def arguments(self) -> Sequence[object]:
        """The objects that a function is given, which are meant to survive a kill."""
        return [*self.main.args, *self.main.keywords.values()] if isinstance(self.main, partial) else []


class ClientSupervisor:
    """The processes of one run. Create it on the lab's machine. Without a `test_module`, module state is ignored."""

    def __init__(
        self,
        lab: Lab,
        held: HeldRecords | None = None,
        test_module: str = "",
        control: Suspect | Isolation | None = None,
    ) -> None:
        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop)
        self._lab, self._loop, self._context = lab, loop, copy_context()
        self._held = held or HeldRecords()
        self._test_module = test_module
        self._services: dict[str, Service] = {}
        self._added_instances: list[asyncio.Task[None]] = []
        self.exits_with_state: dict[int, str] = {}
        """By the time of each exit that left variables in modules: their names, and the remedy."""
        self.initial_variables: SavedVariables | None = None
        self.own_exits = 0
        """How many processes of functions have ended without a fault."""
        self.forgetting = Forgetting(control if isinstance(control, Suspect) else None)
        self._copies = Copies(control if isinstance(control, Isolation) else Isolation(()))
        self._loop.looks_up_processes |= control is not None
        self.namespaces = Namespaces()
        self.fatal_errors: list[BaseException] = []
        self.unhandled_crashes: list[tuple[str, BaseException]] = []
        """Those of the fatal errors that no caller of `sim.client` has received, each with a label."""
        self.handled_crashes: dict[Process, BaseException] = {}
        lab.target.subscribe(self._on_event)

    async def run(self, service: Service) -> None:
        """Be the main task of one process of a service."""
        earlier = self._services.get(service.name)
        if earlier is not None and earlier.state_at_first_record is not None:  # the test itself starts it again
            self._examine_modules(earlier, is_fault=False)
        process = service.process = current_process()
        self._services[service.name] = service
        process.before_step = partial(self.before_step, service.name)
        self.namespaces.switch()
        if service.is_restarting:  # the new process waits, so that faults always find their target
            service.is_restarting = False
            await asyncio.sleep(RESTART_DELAY_S)
        try:
            if isinstance(service.main, Program):
                await self._run_program(service, service.main)
            else:
                function = getattr(service.main.func, "__qualname__", service.name)
                self.forgetting.on_start(service.name, function, self._lab.target.now_us())
                self._copies.on_start(service.name)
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

    def before_step(self, machine: str = "", namespace: Namespace | None = None) -> None:
        """Prepare a step of the test or of a machine. A program that is given by name has its own `namespace`."""
        self.namespaces.switch(namespace)
        self.forgetting.before_step(machine)
        self._copies.before_step(machine)

    def scales_out(self, name: str) -> bool | None:
        """Whether a machine's program may run twice, or None if the test does not say."""
        return self._services[name].scale_out

    def start_another(self, name: str) -> str:
        """Run a machine's program on a new machine too, with the same arguments. Return that machine's name."""
        first = self._services[name]
        other = f"{name}-second-instance"
        service = Service(other, first.main, first.restart, first.module, first.scale_out)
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
        process.before_step = partial(self.before_step, service.name, program.new_namespace())
        self._loop.looks_up_processes = True
        process.before_step()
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
        if not service.restart and not isinstance(service.main, Program):
            return
        control = self._lab.client_control(service.name)
        self._examine(service, is_fault=control.is_stopping)
        self._lab.target.emit(LAB, ProgramExited(service.name, status, requested=control.is_stopping))
        is_restart_due = service.restart == "always" or (service.restart and status != 0)
        if is_restart_due and not control.is_stopping:
            service.is_restarting = True
            self._context.copy().run(control.relaunch)  # the new process must inherit no context variables

    def _on_event(self, traced: Traced) -> None:
        event = traced.event
        process = PROCESS.get(None)
        self.forgetting.on_event(traced, process.name if process else "")
        if type(event) in (RecordsPolled, SendCalled):
            self._on_record(current_process().name)
        elif type(event) is ClientFaulted and event.state in CLIENT_EXITS and event.client in self._services:
            self._examine(self._services[event.client], is_fault=True)

    def _on_record(self, machine: str) -> None:
        service = self._services.get(machine)
        if service is None or isinstance(service.main, Program):
            return
        if service.state_at_first_record is not None or not self._test_module:
            return
        state = service.state_at_first_record = ModuleState([self._test_module, service.module])
        if self.initial_variables is None:
            self.initial_variables = SavedVariables(state.entry_modules)
            if copied := self._copies.variables:
                arguments = [argument for each in self._services.values() for argument in each.arguments]
                self._copies.begin(SavedVariables(state.entry_modules, copied.__contains__, omitted=arguments))
        self.forgetting.on_first_record(self._places(service))

    def shared_variables(self) -> set[str]:
        """Return the module variables that a process has changed, and that a successor or a running peer could see."""
        self.before_step()
        variables, programs = set(self.forgetting.inherited), self.forgetting.programs
        instances = Counter(programs.values())
        for name, program in programs.items():
            service = self._services[name]
            if instances[program] > 1 and (state := service.state_at_first_record):
                variables.update(self._own_variables(service, state.changed_variables()))
        return variables

    def _places(self, service: Service) -> Places:
        return Places([self._test_module, service.module], service.arguments)

    def _own_variables(self, service: Service, changed: list[str]) -> list[str]:
        """Omit the variables of the test's module that a service's function does not name."""
        used = names_used_by(service.main.func) if isinstance(service.main, partial) else set()
        prefix = f"{self._test_module}."
        return [name for name in changed if not name.startswith(prefix) or name.removeprefix(prefix) in used]

    def _examine(self, service: Service, *, is_fault: bool) -> None:
        """Record what an ending process had in its handlers, and what it leaves in modules."""
        process, service.process = service.process, None
        if process is None:
            return
        for held in self._held.at_exit(process, self._loop.unfinished_tasks(process)):
            self._lab.target.emit(LAB, held)
        if not isinstance(service.main, Program):
            self._examine_modules(service, is_fault=is_fault)

    def _examine_modules(self, service: Service, *, is_fault: bool) -> None:
        self.own_exits += not is_fault
        self._copies.on_exit(service.name, is_fault=is_fault)
        state, service.state_at_first_record = service.state_at_first_record, None
        if state is None:
            return
        self.namespaces.switch()
        changed, now_us = state.changed_variables(), self._lab.target.now_us()
        self.forgetting.on_exit(service.name, self._places(service), self._own_variables(service, changed), now_us)
        if changed:
            self._loop.looks_up_processes = True
            self.exits_with_state[now_us] = (
                f"Module state outlived a process of {service.name}: {', '.join(changed[:_VARIABLES_SHOWN_MAX])}. "
                f'Start it by name, as in sim.client("{service.name}", "shop.worker:main"), and pass state that '
                "should survive with args=[...]"
            )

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
