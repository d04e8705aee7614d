"""`Cluster` and `AioCluster`: start real brokers from Python, inject faults, wait for conditions and run checks.

Each call is a request to the cluster's supervisor, a separate process (`fencepost up`) that exits when this one does.
Calls may come from any thread.

    with fencepost.Cluster(topics={"orders": 3}) as cluster:
        victim = cluster.kill("leader(orders-0)")
        cluster.wait("leader(orders-0) != $victim")
"""

from __future__ import annotations

import asyncio
import itertools
import json
import os
import subprocess
import sys
import time
import warnings
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from traceback import walk_stack
from typing import TYPE_CHECKING, Any, Self, TypeVar, Unpack

from msgspec.structs import asdict

from fencepost.base.config.configs import DEFINITIONS, SAFEGUARDS
from fencepost.base.config.ignored import ignored_configs
from fencepost.base.config.releases import config_release
from fencepost.base.features import VERSION_CONFIG
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.faults.parsing import duration_us
from fencepost.lab.faults.verbs import FaultVerbs, TopicKeys, scenario_keys, topic_keys
from fencepost.lab.output_files import write_page
from fencepost.lab.supervisor.client import is_running, send_command
from fencepost.lab.supervisor.lifetime import await_process_end
from fencepost.runtime.python_process import python_command, python_environment
from fencepost.testing.expectations import (
    CheckFailed,
    CheckKeys,
    FaultMissed,
    GoalKeys,
    Inconclusive,
    PartialPass,
    UnplannedFailover,
    expectations,
    note_extents,
    require_pass,
    warn,
)
from fencepost.testing.pending_fault import PendingFault
from fencepost.testing.processing import processed_event
from fencepost.testing.unawaited import Unawaited, must_await
from fencepost.testing.watching.libraries import watched
from fencepost.testing.watching.outbox import close_histories, flush_histories, open_recorder

if TYPE_CHECKING:
    from fencepost.scenario import Plan

_SENDS_WAIT_S, _SENDS_POLL_S = 5.0, 0.2
_TEST_RUNNERS = ("_pytest.main", "unittest.case", "unittest.suite")
_END_S = 30.0
_BROKERS = 3
_PROFILE = "fast"
_REPLICATION_FACTOR = 3

_Client = TypeVar("_Client")
_numbers = itertools.count(1)


class Fault:
    """An injected fault and its targets. A `with` statement heals it at the end of the block."""

    def __init__(self, cluster: Cluster, row: Mapping[str, Any]) -> None:
        self._cluster = cluster
        self.id: str = row["id"]
        self.verb: str = row["verb"]
        self.targets: tuple[str, ...] = tuple(row["targets"])

    def heal(self) -> None:
        """Heal the fault, unless it has already ended."""
        send_command(self._cluster.name, "heal", what=self.id, if_active=True)

    @property
    def hits(self) -> int | None:
        """The number of messages, requests or disk operations affected, or None if this verb does not count them."""
        hits: int | None = send_command(self._cluster.name, "fault", id=self.id)["hits"]
        return hits

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.heal()

    def __repr__(self) -> str:
        return f"<{self.id}: {self.verb} {', '.join(self.targets)}>"


def _plan_of(file: Path) -> Plan:
    """Raises LabError for an unreadable file, and ScenarioError for an invalid one."""
    from fencepost.scenario import make_plan
    from fencepost.scenario.language.project_file import read_scenario

    return make_plan(read_scenario(file))


class Cluster(FaultVerbs[Fault]):
    """A cluster on this machine: real brokers, on free ports of the loopback interface.

    `topics` maps names to partition counts, and `config` has broker configs. `profile` is `fast` (a tenth of Kafka's
    timeouts), `steady` (which tolerates a busy machine) or `kafka`. `kafka_version` is a release such as "3.9".

    A `with` statement or `open()` starts it. With `security` (`sasl`, `tls` or `both`), clients
    also need `client_properties`, which has entries for `java`, `librdkafka` and `python`. A check is inconclusive
    if the trace since the last `mark()` exceeds `trace_limit`. With `schema_registry`, a registry runs at
    `schema_registry_url`.

    `file` is applied as by `fencepost up --from`. It states the nodes, and its profile replaces the default one.
    """

    _default_victim = "victim"

    def __init__(
        self,
        brokers: int = _BROKERS,
        topics: Mapping[str, int] | None = None,
        *,
        config: Mapping[str, object] | None = None,
        profile: str = _PROFILE,
        controllers: int | None = None,
        racks: Sequence[str] = (),
        port: int = 0,
        name: str = "",
        security: str = "",
        trace_limit: str = "500MB",
        schema_registry: bool = False,
        kafka_version: str = "",
        file: str | os.PathLike[str] | None = None,
    ) -> None:
        self.name = name or f"python-{os.getpid()}-{next(_numbers)}"
        self.bootstrap = ""
        self.schema_registry_url = ""
        self.client_properties: Mapping[str, Mapping[str, str]] = {}
        self.was_faulted = False  # since the last mark
        self.unawaited = Unawaited()
        self._unchecked: list[str] = []  # faults that no check has covered
        self._has_timed_faults = False
        self._has_checks = False
        self._has_file = file is not None
        self._reported_failovers: set[str] = set()
        self._reported_remarks: set[str] = set()
        defaults: dict[str, object] = {SAFEGUARDS: False}
        words = ["-n", str(brokers)] if file is None or brokers != _BROKERS else []
        if file is not None:
            plan = _plan_of(Path(file))
            words += ["--from", str(Path(file).absolute())]
            brokers = sum(not broker.joins_later for broker in plan.cluster.brokers)
            defaults = {name: value for name, value in defaults.items() if name not in plan.cluster.properties}
            if profile == _PROFILE and "profile" in plan.scenario.cluster.model_fields_set:
                profile = plan.cluster.profile
        self._replicas = min(_REPLICATION_FACTOR, brokers)
        words += ["--name", self.name, "--profile", profile, "--port", str(port)]
        words += [] if controllers is None else ["--controllers", str(controllers)]
        for topic, partitions in (topics or {}).items():
            words += ["--topic", f"{topic}:{partitions}:{self._replicas}"]
        for rack in racks:
            words += ["--rack", rack]
        configs = {key: config_text(value) for key, value in {**defaults, **(config or {})}.items()}
        for key, value in configs.items():
            words += ["--config", f"{key}={value}"]
        release = config_release({VERSION_CONFIG: str(kafka_version), **configs})
        for text in ignored_configs(DEFINITIONS, configs, release):
            self._warn(text)
        words += ["--kafka-version", str(kafka_version)] if kafka_version else []
        words += ["--security", security] if security else []
        words += ["--schema-registry"] if schema_registry else []
        self._words = [*words, "--trace-limit", trace_limit]

    def open(self) -> Self:
        """Start the cluster. It accepts acks=all writes when this returns. Raises LabError."""
        if is_running(self.name):  # `up` would change that cluster, and `close` would stop it
            remedy = f"End it with `fencepost down --name {self.name}`, or choose another name."
            raise LabError(f"A cluster called {self.name} is running.", remedy)
        command = python_command("fencepost", "up", "--detach", "--json", "--trace", "--rm")
        command += ["--until-exit-of", str(os.getpid()), *self._words]
        started = subprocess.run(command, env=python_environment(), capture_output=True, text=True, check=False)
        if started.returncode != 0:
            cause, _, remedy = started.stderr.strip().removeprefix("fencepost: ").rpartition("\n")
            raise LabError(cause, remedy, started.returncode)
        ready = json.loads(started.stdout)
        self.bootstrap, self.client_properties = ready["bootstrap"], ready.get("client_properties", {})
        self.schema_registry_url = ready.get("schema_registry", "")
        if ready.get("keeps_earlier_data"):
            self._warn(f"Cluster {self.name} has earlier data, which it uses and keeps: {ready['data_directory']}")
        return self

    def close(self) -> None:
        """Stop the cluster and delete its data, unless it had earlier data. Does nothing if it is already closed."""
        if self.bootstrap:
            self.bootstrap = ""
            close_histories(self.name)
            await_process_end(send_command(self.name, "down")["supervisor_pid"], _END_S)

    def __enter__(self) -> Self:
        return self.open()

    def __exit__(self, failure: object, *_: object) -> None:
        try:
            if failure is None:
                self._report_misses()
                self.warn_of_short_faults()
                self.await_undecided_counts()
                self.warn_of_failovers()
            elif isinstance(failure, type) and not issubclass(failure, KeyboardInterrupt | SystemExit):
                self.warn_of_failovers()  # one may explain the failure
        finally:
            self.close()
        if failure is None and (error := self.unawaited.take_error()):
            raise error

    async def __aenter__(self) -> AioCluster:
        await asyncio.to_thread(self.open)
        return self.aio

    async def __aexit__(self, *failure: object) -> None:
        await asyncio.to_thread(self.__exit__, *failure)

    @property
    def aio(self) -> AioCluster:
        """The asynchronous version of this API. The blocking calls would stall an application's event loop."""
        return AioCluster(self)

    def fault(
        self,
        verb: str,
        targets: Any,
        *,
        as_: str = "",
        for_: str | None = None,
        client_ids: Sequence[str] = (),
        optional: bool = False,
        **options: object,
    ) -> Fault:
        """Inject any fault of `fencepost faults --catalogue`; each verb is also a method. Raises LabError.

        `targets` is what follows the verb in a scenario step. `as_` binds `$name` to the matched nodes, for later
        calls. The fault lasts until it is healed, or `for_` a duration. `client_ids` are Kafka client IDs that
        `targets` may name. An `optional` fault that hits nothing does not make checks inconclusive.
        """
        written = {
            "verb": verb,
            "targets": targets,
            "options": scenario_keys(options),
            "clients": [client_ids] if isinstance(client_ids, str) else list(client_ids),
            "lasts": for_,
            "optional": optional,
            "as_": as_,
        }
        self.was_faulted = True
        self._has_timed_faults |= for_ is not None
        row = self._send("break", written=written)
        fault = Fault(self, row)
        if not optional:
            self._unchecked.append(fault.id)
        states_settings = verb in ("config", "create-topic") or "version" in options
        for text in row.get("warnings", ()) if states_settings else ():
            self._warn(text)
        return fault

    def _inject(self, verb: str, argument: Any, options: dict[str, Any]) -> Fault:
        return self.fault(verb, argument, **options)

    def heal(self, what: str = "all") -> None:
        """Heal all faults, or one by its ID."""
        send_command(self.name, "heal", what=what)

    def faults(self) -> tuple[Fault, ...]:
        """Return the active faults."""
        return tuple(Fault(self, row) for row in send_command(self.name, "faults"))

    def wait(self, condition: str, timeout: str = "30s", **names: Fault | str) -> None:
        """Wait until a condition of the scenario language is true, such as `isr(orders-0).size == 3`.

        `$name` stands for the targets of a fault that was named by `as_` or by a keyword of this call. Raises
        TimeoutError with the current values, and LabError for an invalid condition.
        """
        __tracebackhide__ = True
        response = self._evaluate(condition, duration_us(timeout, "timeout") / US_PER_SECOND, names)
        if not response["is_true"]:
            standing = "\n".join(f"  {line}" for line in response["now"])
            raise TimeoutError(f"After {timeout} it was still not true that {condition}:\n{standing}")

    def is_true(self, condition: str, **names: Fault | str) -> bool:
        """Whether a condition is true now."""
        return bool(self._evaluate(condition, 0.0, names)["is_true"])

    def _evaluate(self, condition: str, timeout_s: float, names: Mapping[str, Fault | str]) -> Any:
        given = {name: (bound,) if isinstance(bound, str) else bound.targets for name, bound in names.items()}
        return self._send("wait", condition=condition, timeout_s=timeout_s, bindings=given)

    def create_topic(
        self,
        name: str | Mapping[str, Any] = "",
        partitions: int = 1,
        replication_factor: int | None = None,
        config: Mapping[str, object] | None = None,
        **keys: Unpack[TopicKeys],
    ) -> None:
        """Create a topic; every replica is in sync when this returns. Raises LabError.

        With the keys of a create-topic step, such as `topic` or `replicas`, it performs that step instead.
        """
        if keys or not isinstance(name, str):
            step = topic_keys(name, partitions, replication_factor=replication_factor, config=config, **keys)
            self.fault("create-topic", step)
            return
        configs = {key: config_text(value) for key, value in (config or {}).items()}
        factor = self._replicas if replication_factor is None else replication_factor
        topic = {"name": name, "partitions": partitions, "replication_factor": factor, "configs": configs}
        for text in send_command(self.name, "topic-create", topic=topic).get("warnings", ()):
            self._warn(text)

    def check(self, *statements: str, timeout: str = "30s", **keywords: Unpack[CheckKeys]) -> Mapping[str, Any]:
        """Assert invariants or conditions, such as `check("no-lost-acks")`, on what the brokers have observed.

        With keywords it is an entry of a scenario's `expect:`. It waits up to `timeout` for elections and replication
        that are in progress. Returns the result; raises CheckFailed, or Inconclusive if there is no evidence.
        """
        __tracebackhide__ = True
        checks, timeout_s = expectations(statements, keywords), duration_us(timeout, "timeout") / US_PER_SECOND
        result: Mapping[str, Any] = self._send("check", checks=checks, timeout_s=timeout_s)
        self._has_checks = True
        self._unchecked = []
        self.warn_of_failovers()
        self._warn_of_remarks(result)
        note_extents(result)
        return require_pass(result, result["text"])

    def verify(self, *, timeout: str = "30s", **goal: Unpack[GoalKeys]) -> Mapping[str, Any]:
        """Wait up to `timeout` until a group has finished this test's input, and assert what it made of it.

        `verify(group="billing", input="orders", output="invoices")` requires an invoice with the key of each order.
        Without output, each record must be reported with `processed`. Raises CheckFailed, Inconclusive or LabError.
        """
        __tracebackhide__ = True
        timeout_s = duration_us(timeout, "timeout") / US_PER_SECOND
        result: Mapping[str, Any] = self._send("verify", goal=goal, timeout_s=timeout_s)
        self._unchecked = []
        self.warn_of_failovers()
        self._warn_of_remarks(result)
        return require_pass(result, result["text"])

    def processed(
        self, record: object, partition: int | None = None, offset: int | None = None, *, group: str = ""
    ) -> None:
        """Report that the application has finished a record, for checks such as `worked-at-least-once`.

        `record` is a consumed record of aiokafka, confluent-kafka or kafka-python, or a topic's name followed by a
        partition and an offset. `group` is needed if several groups consume the topic. Raises LabError.
        """
        event = processed_event(record, partition, offset, group)
        self._send("processed", **asdict(event))

    def watch(self, client: _Client, config: Mapping[str, Any] | None = None) -> _Client:
        """Record what a producer or consumer is asked to do and what it returns. Use the result in its place.

        It takes a client of confluent-kafka, kafka-python or aiokafka. `config` is what the client was created with,
        from which results take its client ID and group. Raises TypeError.
        """
        recorded: _Client = watched(client, config, partial(open_recorder, self.name))
        return recorded

    def _send(self, command: str, **arguments: Any) -> Any:
        """Send a command that must follow all that watched clients have done."""
        flush_histories(self.name)
        return send_command(self.name, command, **arguments)

    def _warn(self, remark: str, stacklevel: int = 3) -> None:
        self._reported_remarks.add(remark.removesuffix("."))
        warn(remark, PartialPass, stacklevel)

    def _warn_of_remarks(self, result: Mapping[str, Any]) -> None:
        """Warn once about each remark of a pass. `require_pass` warns about a finding every time."""
        for remark in result["remarks"] if result["verdict"] == "as-expected" else ():
            is_new = remark["text"].removesuffix(".") not in self._reported_remarks
            if remark["limits_the_pass"] and remark["kind"] != "finding" and is_new:
                self._warn(remark["text"], stacklevel=4)

    def raise_if_missed(self) -> None:
        """Raise FaultMissed if a fault since the last check had no effect. Called when a test or `with` block ends."""
        __tracebackhide__ = True
        ids, self._unchecked = self._unchecked, []
        if ids and self.bootstrap and (misses := send_command(self.name, "misses", ids=ids)):
            raise FaultMissed(f"{'; '.join(misses)}. Pass optional=True if that is intended.")

    def _report_misses(self) -> None:
        """Fail a test whose fault had no effect. A plain script has no verdict that could be wrong, so it is warned."""
        __tracebackhide__ = True
        try:
            self.raise_if_missed()
        except FaultMissed as missed:
            if _is_test_running():
                raise
            warnings.warn(missed, stacklevel=3)

    def warn_of_short_faults(self) -> None:
        """Warn about faults that have not lasted for their `for_`. Called at the end of a test or `with` block."""
        has_timed_faults, self._has_timed_faults = self._has_timed_faults, False
        if has_timed_faults and self.bootstrap:
            for text in send_command(self.name, "short-faults"):
                warn(text, PartialPass, stacklevel=3)

    def await_undecided_counts(self) -> None:
        """Wait for the sends that could change a checked count. Called at the end of a test or `with` block.

        Raises Inconclusive unless they succeed.
        """
        has_checks, self._has_checks = self._has_checks, False
        if not (has_checks and self.bootstrap):
            return
        deadline_s = time.monotonic() + _SENDS_WAIT_S
        while texts := self._send("undecided-counts"):
            if time.monotonic() >= deadline_s:
                raise Inconclusive("\n".join(texts))
            time.sleep(_SENDS_POLL_S)

    def warn_of_failovers(self) -> None:
        """Warn once about each failover that no fault caused. Called by checks, and at the end of a test or block."""
        if not self.bootstrap:
            return
        new = [text for text in send_command(self.name, "failovers") if text not in self._reported_failovers]
        self._reported_failovers.update(new)
        for text in new:
            warnings.warn(text, UnplannedFailover, stacklevel=3)

    def raise_if_crashed(self) -> None:
        """Raise CheckFailed if a node has crashed since the mark. The pytest plugin calls this after each test."""
        __tracebackhide__ = True
        if self.bootstrap and (crashes := send_command(self.name, "crashes")):
            raise CheckFailed("; ".join(crashes))

    def mark(self) -> None:
        """Begin a new test: later checks ignore earlier records and faults. The pytest fixtures call this."""
        self.was_faulted, self._unchecked = False, []
        self._reported_failovers.clear()
        self._send("mark")

    def reset(self) -> None:
        """Return a `Cluster(file=)` to its file, as `fencepost up --from FILE --reset` does, and then `mark()`.

        Each topic has the file's records again, and all other topics and groups are deleted. Raises LabError before
        it deletes anything if the cluster has no file, a group has members, or a broker is down.
        """
        if not self._has_file:
            cause = f"Cluster {self.name} was not started from a file, so it has no state to return to."
            raise LabError(cause, 'Create it with Cluster(file="dev.yaml").', USAGE)
        for fault in self._send("reset")["changes"]["active_faults"]:
            self._warn(f"Fault {fault} is still active. A reset does not heal it.")
        self.mark()

    def report(self, path: str | Path, failure: str = "") -> Path:
        """Write the HTML report to a file, and return its path. With a `failure`, it shows the test as failed."""
        file = Path(path)
        write_page(file, self._send("report", failure=failure))
        return file

    def account(self, last_s: float | None = None, *, explains_harm: bool = True) -> str:
        """Return the faults, cluster events and log lines as text, since the mark or for the last `last_s` seconds.

        With `explains_harm`, the text since the mark begins with the account of the worst harm.
        """
        return str(send_command(self.name, "account", last_s=last_s, explains_harm=explains_harm))


class AioCluster(FaultVerbs[PendingFault[Fault]]):
    """The asynchronous API of a cluster. `cluster` is the blocking API."""

    _default_victim = "victim"

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.unawaited = cluster.unawaited

    @property
    def bootstrap(self) -> str:
        """Kafka's `bootstrap.servers`."""
        return self.cluster.bootstrap

    @property
    def schema_registry_url(self) -> str:
        """The URL of the schema registry, or an empty string if the cluster has none."""
        return self.cluster.schema_registry_url

    @property
    def client_properties(self) -> Mapping[str, Mapping[str, str]]:
        """The properties that clients need in order to authenticate."""
        return self.cluster.client_properties

    def fault(
        self,
        verb: str,
        targets: Any,
        *,
        as_: str = "",
        for_: str | None = None,
        client_ids: Sequence[str] = (),
        **options: Any,
    ) -> PendingFault[Fault]:
        """Inject a fault with `await`, or for the duration of an `async with` block."""
        return self._inject(verb, targets, {"as_": as_, "for_": for_, "client_ids": client_ids, **options})

    def _inject(self, verb: str, argument: Any, options: dict[str, Any]) -> PendingFault[Fault]:
        async def inject_fault() -> Fault:
            return await asyncio.to_thread(self.cluster.fault, verb, argument, **options)

        inject = self.unawaited.track(f"{verb} {argument}", inject_fault())
        return PendingFault(inject, lambda fault: asyncio.to_thread(fault.heal))

    @must_await
    async def check(self, *statements: str, timeout: str = "30s", **keywords: Unpack[CheckKeys]) -> Mapping[str, Any]:  # noqa: ASYNC109
        """Assert invariants or conditions. Raises CheckFailed or Inconclusive."""
        __tracebackhide__ = True
        return await asyncio.to_thread(self.cluster.check, *statements, timeout=timeout, **keywords)

    @must_await
    async def verify(self, *, timeout: str = "30s", **goal: Unpack[GoalKeys]) -> Mapping[str, Any]:  # noqa: ASYNC109
        """Wait until a group has finished this test's input, and assert what it made of it."""
        __tracebackhide__ = True
        return await asyncio.to_thread(self.cluster.verify, timeout=timeout, **goal)

    def processed(
        self, record: object, partition: int | None = None, offset: int | None = None, *, group: str = ""
    ) -> None:
        """Report that the application has finished a record. This is synchronous, so no other task runs in between."""
        self.cluster.processed(record, partition, offset, group=group)

    def watch(self, client: _Client, config: Mapping[str, Any] | None = None) -> _Client:
        """Record the calls of a producer or consumer. Use the result in its place."""
        return self.cluster.watch(client, config)

    async def mark(self) -> None:
        """Begin a new test: later checks ignore earlier records and faults."""
        await asyncio.to_thread(self.cluster.mark)

    @must_await
    async def reset(self) -> None:
        """Return a `Cluster(file=)` to its file, and begin a new test."""
        await asyncio.to_thread(self.cluster.reset)

    async def report(self, path: str | Path) -> Path:
        """Write the HTML report to a file, and return its path."""
        return await asyncio.to_thread(self.cluster.report, path)

    async def heal(self, what: str = "all") -> None:
        """Heal all faults, or one by its ID."""
        await asyncio.to_thread(self.cluster.heal, what)

    async def faults(self) -> tuple[Fault, ...]:
        """Return the active faults."""
        return await asyncio.to_thread(self.cluster.faults)

    @must_await
    async def wait(self, condition: str, timeout: str = "30s", **names: Fault | str) -> None:  # noqa: ASYNC109
        """Wait until a condition is true. Raises TimeoutError."""
        await asyncio.to_thread(lambda: self.cluster.wait(condition, timeout, **names))

    @must_await
    async def is_true(self, condition: str, **names: Fault | str) -> bool:
        """Whether a condition is true now."""
        return await asyncio.to_thread(lambda: self.cluster.is_true(condition, **names))

    async def create_topic(
        self,
        name: str | Mapping[str, Any] = "",
        partitions: int = 1,
        replication_factor: int | None = None,
        config: Mapping[str, object] | None = None,
        **keys: Unpack[TopicKeys],
    ) -> None:
        """Create a topic; every replica is in sync when this returns."""
        await asyncio.to_thread(self.cluster.create_topic, name, partitions, replication_factor, config, **keys)


def config_text(value: object) -> str:
    """Format a config value as Kafka does."""
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    return str(value).lower() if isinstance(value, bool) else str(value)


def _is_test_running() -> bool:
    """Whether a test runner is on the stack of any thread. Importing one shows nothing, because libraries do that."""
    frames = (frame for top in sys._current_frames().values() for frame, _ in walk_stack(top))
    return any(frame.f_globals.get("__name__") in _TEST_RUNNERS for frame in frames)
