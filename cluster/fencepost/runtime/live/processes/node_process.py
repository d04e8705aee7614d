"""The main function of a node process. SIGTERM and Ctrl-C start a controlled shutdown.

SIGUSR1 announces that the whole cluster is about to stop.
"""

from __future__ import annotations

import asyncio
import logging
import signal
import traceback
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Protocol

from fencepost.base.errors import KafkaError, LogUnreadable, NodeHalted
from fencepost.base.plain_text import shown
from fencepost.runtime.live.files.node_log import NodeLogHandler
from fencepost.runtime.live.processes.event_loop import NodeLoop
from fencepost.runtime.live.processes.launch_spec import HALTED, LOG_FILE, LOG_UNREADABLE, LaunchSpec
from fencepost.runtime.live.processes.stack_dumps import dump_stacks_on_crash, watching_loop
from fencepost.runtime.live.runtime import LiveRuntime
from fencepost.runtime.live.tracing.watch_service import WatchedNode
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.runtime import Runtime

COULD_NOT_START = 4
CRASHED = 70  # EX_SOFTWARE: an internal error, with its traceback in the log


class RunningNode(WatchedNode, Protocol):
    """The interface that a node offers to its process."""

    async def run(self) -> None:
        """Serve until a stop is requested, and stop gracefully."""

    def request_stop(self) -> None:
        """Request a graceful stop."""

    def expect_cluster_stop(self) -> None:
        """Note that all brokers are about to stop."""


_LOG_FORMAT = "%(asctime)s %(levelname)s %(name)s: %(message)s"
_CALLS_END_S = 0.1
_MESSAGE_LENGTH_MAX = 4_000

NodeFactory = Callable[[NodeConfig, Runtime], RunningNode]
Companion = Callable[[RunningNode], Coroutine[None, None, None]]
"""Runs beside a node until the node stops. Its error ends the node."""


def run_node(
    order: LaunchSpec, factory: NodeFactory, report_cause: Callable[[str], None], companion: Companion | None = None
) -> int:
    """Run a node until it stops and return the exit code. If it fails, `report_cause` receives the reason."""
    dump_stacks_on_crash()
    handler = NodeLogHandler(Path(order.directory) / LOG_FILE)
    handler.addFilter(on_one_line)
    logging.basicConfig(level=logging.INFO, format=_LOG_FORMAT, handlers=[handler], force=True)
    logging.getLogger("grpc._cython.cygrpc").addFilter(_is_not_cancellation)
    try:
        with asyncio.Runner(loop_factory=NodeLoop) as runner, watching_loop(runner.get_loop()):
            runner.run(_serve(order, factory, companion))
    except KeyboardInterrupt:
        raise  # interrupted before the signal handlers were installed
    except BaseException as error:  # noqa: BLE001 - the top frame of the process must report it
        first = _first(error)
        if not isinstance(first, KafkaError | OSError):
            report_cause(f"a bug in Fencepost: {first!r}")  # first, because the log's disk may be full
            traceback.print_exc()
            return CRASHED
        cause = _cause(first)
        logging.getLogger(__name__).error("%s", cause)
        report_cause(cause)
        if isinstance(first, LogUnreadable) or isinstance(first.__cause__, LogUnreadable):
            return LOG_UNREADABLE
        return HALTED if isinstance(first, NodeHalted) else COULD_NOT_START
    return 0


def on_one_line(record: logging.LogRecord) -> bool:
    """Escape a log message onto one line, whatever client, group or topic names it contains. Tracebacks are kept."""
    record.msg, record.args = shown(record.getMessage(), _MESSAGE_LENGTH_MAX), None
    return True


def _is_not_cancellation(record: logging.LogRecord) -> bool:
    """Filter out gRPC's tracebacks for calls that end because this node or the caller stops, which is expected."""
    error = record.exc_info[1] if record.exc_info else None
    was_closed_before_response = type(error).__name__ == "ExecuteBatchError"  # gRPC does not export the class
    return not (isinstance(error, asyncio.CancelledError) or was_closed_before_response)


def _cause(error: KafkaError | OSError) -> str:
    if isinstance(error, KafkaError):
        return error.message or str(error)
    reason = error.strerror or str(error)
    return f"{reason}: {error.filename}" if error.filename else reason


def _first(error: BaseException) -> BaseException:
    """Return the first leaf of nested exception groups."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error


async def _serve(order: LaunchSpec, factory: NodeFactory, companion: Companion | None) -> None:
    config = order.config
    runtime = LiveRuntime(
        config.name,
        Path(order.directory),
        names=order.names,
        trace=order.trace,
        host=config.host,
        bind_host=order.bind_host,
        keeps_listener_hosts=order.keeps_listener_hosts,
        identity=order.identity,
        login=order.login,
    )
    runtime.links.replace(order.rules)
    if order.is_watched:
        runtime.watch.record_start()
    runtime.watch.log.setFormatter(logging.Formatter(_LOG_FORMAT))
    logging.getLogger().addHandler(runtime.watch.log)  # after the handler that escapes the message
    try:
        node = runtime.watch.node = factory(config, runtime)
        loop = asyncio.get_running_loop()
        for number in (signal.SIGINT, signal.SIGTERM):
            loop.add_signal_handler(number, node.request_stop)
        loop.add_signal_handler(signal.SIGUSR1, node.expect_cluster_stop)
        async with asyncio.TaskGroup() as tasks:
            beside = None if companion is None else tasks.create_task(companion(node))
            await node.run()
            if beside is not None:
                beside.cancel()
        await _wait_for_cancelled_calls()
    finally:
        runtime.close()


async def _wait_for_cancelled_calls() -> None:
    """Wait for cancelled calls to finish. gRPC prints tracebacks if the loop closes first."""
    calls = [task for task in asyncio.all_tasks() if task is not asyncio.current_task()]
    if calls:
        await asyncio.wait(calls, timeout=_CALLS_END_S)
