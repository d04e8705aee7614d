"""The main function of a node process. SIGTERM and Ctrl-C start a controlled shutdown.

SIGUSR1 announces that the whole cluster is about to stop.
"""

from __future__ import annotations

import asyncio
import logging
import signal
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Protocol

from fencepost.base.errors import KafkaError
from fencepost.base.plain_text import shown
from fencepost.runtime.live.event_loop import NodeLoop
from fencepost.runtime.live.launch_spec import LaunchSpec
from fencepost.runtime.live.runtime import LiveRuntime
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.runtime import Runtime

COULD_NOT_START = 4
CRASHED = 70  # EX_SOFTWARE: a bug of ours, with its traceback in the log


class RunningNode(Protocol):
    """The part of a node that its process sees."""

    async def run(self) -> None:
        """Serve until a stop is requested, and stop gracefully."""

    def request_stop(self) -> None:
        """Ask for that stop."""

    def expect_cluster_stop(self) -> None:
        """Note that all brokers are about to stop."""


_CALLS_END_S = 0.1
_MESSAGE_LENGTH_MAX = 4_000

NodeFactory = Callable[[NodeConfig, Runtime], RunningNode]


def run_node(order: LaunchSpec, factory: NodeFactory, say_cause: Callable[[str], None]) -> int:
    """Run a node to its end and return the exit code. `say_cause` is told why, when it ends by an error."""
    handler = logging.StreamHandler()
    handler.addFilter(on_one_line)
    form = "%(asctime)s %(levelname)s %(name)s: %(message)s"
    logging.basicConfig(level=logging.INFO, format=form, handlers=[handler], force=True)
    logging.getLogger("grpc._cython.cygrpc").addFilter(_is_no_cancellation)
    try:
        with asyncio.Runner(loop_factory=NodeLoop) as runner:
            runner.run(_serve(order, factory))
    except KeyboardInterrupt:
        raise  # before it could stop gracefully: it had not begun
    except BaseException as error:  # noqa: BLE001 - the last frame of a process: nobody else would tell
        first = _first(error)
        if not isinstance(first, KafkaError | OSError):
            traceback.print_exc()
            say_cause(f"a bug in Fencepost: {first!r}")
            return CRASHED
        cause = _cause(first)
        logging.getLogger(__name__).error("%s", cause)
        say_cause(cause)
        return COULD_NOT_START
    return 0


def on_one_line(record: logging.LogRecord) -> bool:
    """Make a message one line, whatever names of clients, groups and topics it has; a traceback follows as it is."""
    record.msg, record.args = shown(record.getMessage(), _MESSAGE_LENGTH_MAX), None
    return True


def _is_no_cancellation(record: logging.LogRecord) -> bool:
    """Drop gRPC's tracebacks of calls that a stopping server cancels: that is how they are meant to end."""
    return not (record.exc_info and isinstance(record.exc_info[1], asyncio.CancelledError))


def _cause(error: KafkaError | OSError) -> str:
    if isinstance(error, KafkaError):
        return error.message or str(error)
    reason = error.strerror or str(error)
    return f"{reason}: {error.filename}" if error.filename else reason


def _first(error: BaseException) -> BaseException:
    """Return the first error within the groups that task groups make."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error


async def _serve(order: LaunchSpec, factory: NodeFactory) -> None:
    config = order.config
    runtime = LiveRuntime(
        config.name,
        Path(order.directory),
        names=order.names,
        trace=order.trace,
        is_watched=order.is_watched,
        host=config.host,
        bind_host=order.bind_host,
        identity=order.identity,
    )
    runtime.links.replace(order.rules)
    try:
        node = factory(config, runtime)
        loop = asyncio.get_running_loop()
        for number in (signal.SIGINT, signal.SIGTERM):
            loop.add_signal_handler(number, node.request_stop)
        loop.add_signal_handler(signal.SIGUSR1, node.expect_cluster_stop)
        await node.run()
        await _let_calls_end()
    finally:
        runtime.close()


async def _let_calls_end() -> None:
    """Let calls that the stopped server has cancelled end: when the loop's end cuts them, gRPC prints tracebacks."""
    calls = [task for task in asyncio.all_tasks() if task is not asyncio.current_task()]
    if calls:
        await asyncio.wait(calls, timeout=_CALLS_END_S)
