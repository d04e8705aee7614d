"""Broker loggers, whose levels clients can describe and alter at run time (KIP-412): `broker-loggers`.

These are Python loggers, named after modules. A level lasts until the process exits, and all nodes of a simulation
share it.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Mapping

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.server.broker.context import BrokerContext

BROKER_LOGGER_RESOURCE = 8
"""Kafka's `ConfigResource.Type.BROKER_LOGGER`."""

ROOT = "root"

_PACKAGE = "fencepost"

_LEVELS: Mapping[str, int] = {
    "TRACE": 5,
    "DEBUG": logging.DEBUG,
    "INFO": logging.INFO,
    "WARN": logging.WARNING,
    "ERROR": logging.ERROR,
    "FATAL": logging.CRITICAL,
}


def check_own_name(context: BrokerContext, name: str, what: str) -> None:
    """Raise KafkaError(INVALID_REQUEST) unless the resource name is this broker's ID."""
    if not re.fullmatch(r"[+-]?\d{1,10}", name):
        raise KafkaError(ErrorCode.INVALID_REQUEST, f"{what.capitalize()} id must be an integer, but it is: {name}")
    if int(name) != context.node_id:
        text = f"Unexpected {what} id, expected {context.node_id}, but received {name}"
        raise KafkaError(ErrorCode.INVALID_REQUEST, text)


def logger_levels() -> Mapping[str, str]:
    """Return the effective level of each logger."""
    names = [name for name in logging.root.manager.loggerDict if name.partition(".")[0] == _PACKAGE]
    return {name: _level_name(logging.getLogger(name)) for name in (ROOT, *sorted(names))}


def _level_name(logger: logging.Logger) -> str:
    effective = logger.getEffectiveLevel()
    return next((name for name, level in _LEVELS.items() if effective <= level), "FATAL")


def set_level(name: str, level: str | None) -> None:
    """Set a logger's level; None inherits the parent's. Call `check_level` first."""
    logging.getLogger(None if name == ROOT else name).setLevel(logging.NOTSET if level is None else _LEVELS[level])


def check_level(name: str, level: str | None) -> None:
    """Raise KafkaError if the logger or the level does not exist."""
    if name not in logger_levels():
        raise KafkaError(ErrorCode.INVALID_CONFIG, f"Logger {name} does not exist!")
    if level is None:  # inherit the parent's level
        if name == ROOT:
            text = f"Removing the log level of the {ROOT} logger is not allowed"
            raise KafkaError(ErrorCode.INVALID_REQUEST, text)
    elif level not in _LEVELS:
        text = f"Cannot set the log level of {name} to {level} as it is not a supported log level. "
        raise KafkaError(ErrorCode.INVALID_CONFIG, f"{text}Valid log levels are {', '.join(sorted(_LEVELS))}")
