"""`Sim`: the cluster API of a simulated test."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping, Sequence
from contextvars import copy_context
from functools import partial
from pathlib import Path
from typing import Any, TypeVar, Unpack

from msgspec.structs import replace

from fencepost.base.own_clients import LAB
from fencepost.lab.faults.verbs import FaultVerbs, TopicKeys, topic_keys
from fencepost.lab.operations.propagation import wait_until_in_effect
from fencepost.lab.output_files import require_replaceable, write_named
from fencepost.lab.selectors import SelectorError
from fencepost.lab.targets.sim import SimTarget
from fencepost.runtime.sim.loop import current_process
from fencepost.scenario import Broken, Lab
from fencepost.scenario.language.keys.scenario import CHECK_KINDS
from fencepost.testing.expectations import CheckFailed, CheckKeys, GoalKeys, Inconclusive, expectations, require_pass
from fencepost.testing.feeding.feeds import Feeds
from fencepost.testing.feeding.records import GivenRecord
from fencepost.testing.goals.goal import Goal, read_goal
from fencepost.testing.goals.in_simulation import simulated_result
from fencepost.testing.pending_fault import PendingFault
from fencepost.testing.processes.program import Program
from fencepost.testing.processes.supervisor import ClientSupervisor, Restart, Service
from fencepost.testing.processing import processed_event, require_partition
from fencepost.testing.unawaited import Unawaited, must_await
from fencepost.testing.undecided_counts import UndecidedCounts

APPLICATION = "app"
"""The machine on which the test runs. Faults on it affect all of the test's own clients."""

_T = TypeVar("_T")


class Sim(FaultVerbs[PendingFault[Broken]]):
    """The cluster of a simulated test. It has the methods of `AioCluster`, including one for each fault verb."""

    _default_victim = "victim"

    def __init__(
        self,
        lab: Lab,
        seed: int,
        wind_down: Callable[[GoalKeys | None, str], Awaitable[None]] | None = None,
        supervisor: ClientSupervisor | None = None,
        feeds: Feeds | None = None,
        *,
        restore_brokers: Callable[[], Awaitable[None]] | None = None,
    ) -> None:
        self._restore_brokers = restore_brokers
        self._supervisor = supervisor or ClientSupervisor(lab)
        self._wind_down = wind_down
        self._feeds = feeds
        self.seed = seed
        self.bootstrap = lab.bootstrap
        self.report_paths: list[Path] = []
        self.goal_with_repeated_input: Goal | None = None
        self.checked: set[str] = set()
        """The invariants and conditions that the test has passed to `check`."""
        self.undecided_counts = UndecidedCounts()
        self.verified_groups: set[str] = set()
        self._lab = lab
        self.injected: dict[str, Broken] = {}
        self._context = copy_context()  # the lab machine's context, whose tasks outlive the test's
        self._checks: list[dict[str, Any]] = []
        self.unawaited = Unawaited()

    def fault(self, verb: str, targets: Any, **options: Any) -> PendingFault[Broken]:
        """Inject a fault as a scenario step does. Options are the step's keys, with `as_` and `for_`."""
        return self._inject(verb, targets, options)

    def _inject(self, verb: str, argument: Any, options: dict[str, Any]) -> PendingFault[Broken]:
        async def perform() -> Broken:
            await asyncio.sleep(0)  # let a client task that was just created start first
            if self._restore_brokers is not None:
                await self._restore_brokers()
            broken = await self._lab.do(verb, argument, **options)
            if broken.error is not None:  # the cluster rejected an operator step
                raise broken.error
            self.injected[broken.id] = broken
            target = self._lab.target
            assert isinstance(target, SimTarget)
            await wait_until_in_effect(verb, target.spec, self._lab.faults, target.describe_nodes)
            return broken

        inject = self.unawaited.track(f"{verb} {argument}", self._in_lab(perform))
        return PendingFault(inject, lambda broken: self.heal(broken.id))

    async def heal(self, what: str = "all") -> None:
        """Heal all faults, or one by its ID."""
        await self._in_lab(lambda: self._lab.heal(what))

    async def faults(self) -> tuple[Broken, ...]:
        """Return the active faults."""
        await self._in_lab(self._lab.faults.refresh_hits)
        return tuple(broken for broken in self.injected.values() if self._lab.active(broken.id))

    async def create_topic(
        self,
        name: str | Mapping[str, Any] = "",
        partitions: int = 1,
        replication_factor: int | None = None,
        config: Mapping[str, object] | None = None,
        **keys: Unpack[TopicKeys],
    ) -> None:
        """Create a topic. It also takes the keys of a create-topic step, such as `replicas`."""
        await self.fault(
            "create-topic", topic_keys(name, partitions, replication_factor=replication_factor, config=config, **keys)
        )

    @must_await
    async def wait(self, condition: str, timeout: str = "30s", **names: Broken) -> None:  # noqa: ASYNC109
        """Wait until a condition is true. `$name` stands for the targets of a fault. Raises TimeoutError."""
        __tracebackhide__ = True
        self._lab.bindings.update({name: broken.targets for name, broken in names.items()})
        if not await self._in_lab(lambda: self._lab.wait(condition, timeout)):
            raise TimeoutError(f"After {timeout} it was still not true that {condition}{self._values(condition)}.")

    def _values(self, condition: str) -> str:
        values = self._lab.describe_values(condition)
        return f": {values}" if values else ""

    def is_true(self, condition: str) -> bool:
        """Whether a condition is true now."""
        return self._lab.is_true(condition)

    def check(self, id: str | None = None, *more: str, **statement: Unpack[CheckKeys]) -> None:  # noqa: A002
        """Require an invariant such as `no-lost-acks` to hold for the whole run, or a condition to be true now.

        With keywords it is an entry of a scenario's `expect:`: `check("led", always="all-partitions-led")`.
        """
        __tracebackhide__ = True
        for entry in expectations(more if id is None else (id, *more), statement):
            self.checked.update(str(entry[key]) for key in CHECK_KINDS if key in entry)
            if statement or not self._assert_now(entry["finally"]):
                if entry not in self._checks:
                    self._lab.check(**entry)
                self._checks.append(entry)

    def _assert_now(self, statement: str) -> bool:
        """Raise CheckFailed for a false condition. Return False if it can only be evaluated when the run ends."""
        __tracebackhide__ = True
        try:
            result = self._lab.evaluate(statement, self.undecided_counts.on_pass)
        except SelectorError:  # an invariant, or an invalid statement that Lab.check reports
            return False
        if result is None:
            return False
        if result.outcome == "violated":
            raise CheckFailed(f"It is not true that {statement}{self._values(statement)}.")
        if result.outcome == "unknown":
            doubt = "is true so far, but" if result.pending else "proves nothing, because there is"
            raise Inconclusive(f"{statement} {doubt} {result.detail}.")
        return True

    @must_await
    async def feed(self, topic: str, records: Iterable[GivenRecord]) -> None:
        """Write records to a topic in their order, at a pace that the seed chooses.

        This returns once the first ones are stored as a backlog. More arrive while the application runs, and `verify`
        sends the last ones after the faults. A record is a value, a `(key, value)` tuple, or a dict with `value` and
        any of `key`, `headers`, `partition` and `timestamp_ms`.
        """
        __tracebackhide__ = True
        assert self._feeds is not None, "only a test of @fencepost.simulated has feeds"
        await self._in_lab(partial(self._feeds.start, topic, records))

    @must_await
    async def finish_input(self, *, timeout: str = "2m") -> None:  # noqa: ASYNC109
        """End the faults of `faults=` and send the last records of `feed`, for a test that does not call `verify`.

        `timeout` is how long an idle application may take to commit.
        """
        __tracebackhide__ = True
        if self._wind_down is not None:
            await self._in_lab(partial(self._wind_down, None, timeout))

    @must_await
    async def verify(self, *, timeout: str = "2m", **goal: Unpack[GoalKeys]) -> Mapping[str, Any]:  # noqa: ASYNC109
        """Wait until a group has finished its input, and assert what it made of it. See `Cluster.verify`."""
        __tracebackhide__ = True
        if self._wind_down is not None:
            await self._in_lab(partial(self._wind_down, goal, timeout))
        stated = read_goal(goal, sorted({key.topic for key in self._lab.partitions}))
        result = await self._in_lab(lambda: simulated_result(self._lab, self.seed, stated, timeout))
        self.goal_with_repeated_input = stated if result.has_repeated_input else None
        self.verified_groups.add(stated.group)
        passed = require_pass(result.to_json(), result.text)
        self._supervisor.activity.on_goal_met(stated, result.assessment)
        if self._restore_brokers is not None:
            await self._in_lab(self._restore_brokers)
        return passed

    def processed(
        self, record: object, partition: int | None = None, offset: int | None = None, *, group: str = ""
    ) -> None:
        """Report that the application has finished a record, for checks such as `worked-at-least-once`.

        `record` is a consumed record of aiokafka, confluent-kafka or kafka-python, or a topic's name followed by a
        partition and an offset. `group` is needed if several groups consume the topic. Raises LabError.
        """
        event = processed_event(record, partition, offset, group)
        require_partition(event, self._lab.partitions)
        self._lab.target.emit(LAB, replace(event, host=current_process().name))

    def watch(self, client: _T, config: Mapping[str, Any] | None = None) -> _T:
        """Return the client, because a simulation records every one. This lets a test run on real brokers too."""
        return client

    def report(self, path: str | Path) -> None:
        """Write the HTML report to this file once the run has ended."""
        require_replaceable(Path(path))
        if Path(path).is_file():  # if the run is interrupted, an earlier report must not pass for its own
            write_named(Path(path), "")
        self.report_paths.append(Path(path).absolute())

    @must_await
    async def client(
        self,
        name: str,
        main: str | Callable[..., Coroutine[Any, Any, None]],
        *,
        args: Sequence[Any] = (),
        kwargs: Mapping[str, Any] | None = None,
        env: Mapping[str, str] | None = None,
        restart: Restart = False,
        shared: Sequence[str] = (),
        fresh: Sequence[str] = (),
        scale_out: bool | None = None,
    ) -> None:
        """Run a program on its own simulated machine, which faults can target by name, and wait for it to end.

        `main` is `"shop.worker:main"`, or `"shop.worker"` as for `python -m`. Each start imports the application's own
        modules afresh, except those in `shared`, and also the installed packages in `fresh`. `env` adds environment
        variables. `args` and `kwargs` go to the function, and survive a kill. `restart=True` restarts the program after
        a crash, and `"always"` after any exit.

        The schedule `second-instance` runs the program twice. A failure there fails the test if `scale_out` is True,
        and is inconclusive by default. False omits the schedule.

        `main` can also be an async function, which shares its modules and its environment with the test. If that
        memory can have mattered to a pass, the test is inconclusive.
        """
        for option, value in {"args": args, "shared": shared, "fresh": fresh}.items():
            if not isinstance(value, list | tuple):
                raise TypeError(f"sim.client takes a list as {option}: write {option}=[...]")
        if restart not in (False, True, "always"):
            raise ValueError(f'restart={restart!r} is not valid. Write True, False or "always".')
        if not isinstance(scale_out, bool | None):
            raise TypeError(f"scale_out={scale_out!r} is not valid. Write True or False.")
        if isinstance(main, str):
            program = Program(main, args=args, kwargs=kwargs or {}, env=env or {}, fresh=fresh, shared=shared)
            service = Service(name, program, restart, scale_out=scale_out)
        elif env or shared or fresh:
            raise TypeError('env, shared and fresh need a program that is given by name, such as "shop.worker:main"')
        else:
            service = Service(name, partial(main, *args, **kwargs or {}), restart, scale_out)
        supervisor, caller = self._supervisor, current_process()
        caller.before_step = caller.before_step or supervisor.namespaces.switch
        try:
            await self._in_lab(lambda: self._lab.client(name, partial(supervisor.run, service)))
        except BaseException as error:
            supervisor.unhandled_crashes = [crash for crash in supervisor.unhandled_crashes if crash[1] is not error]
            raise

    async def _in_lab(self, call: Callable[[], Awaitable[_T]]) -> _T:
        async def run() -> _T:
            return await call()

        return await asyncio.get_running_loop().create_task(run(), context=self._context)
