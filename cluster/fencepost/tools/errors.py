"""Errors of the tools, each with a cause and a remedy: exit code 2 for wrong usage, 1 for a failed operation."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from fencepost.lab.errors import USAGE, LabError

FAILED = 1

_REMEDIES = {
    **dict.fromkeys(
        ("_TIMED_OUT", "_TRANSPORT"),
        "Check the address with `fencepost ps [--name NAME]`, and whether the broker requires TLS or a login.",
    ),
    "_ALL_BROKERS_DOWN": "Check that a broker is listening there. `fencepost ps [--name NAME]` shows the addresses.",
    "UNKNOWN_TOPIC_OR_PART": "`fencepost topics --list` lists the topics.",
    "UNKNOWN_TOPIC_OR_PARTITION": "`fencepost topics --describe` shows the topics and their partitions.",
    "TOPIC_ALREADY_EXISTS": "Use --if-not-exists to ignore this.",
    "INVALID_CONFIG": "`fencepost configs --describe --all` with --topic, --broker or --group lists the configs.",
    "COORDINATOR_NOT_AVAILABLE": "Try again when the brokers have elected a leader for the coordinator's partition.",
    "GROUP_SUBSCRIBED_TO_TOPIC": "Stop the group's consumers that are subscribed to the topic first.",
    "NON_EMPTY_GROUP": "Stop the group's consumers first.",
    **dict.fromkeys(
        ("NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS_AFTER_APPEND"),
        "Too few replicas are in sync for min.insync.replicas: see `fencepost topics --describe`.",
    ),
}


def usage(cause: str, remedy: str) -> LabError:
    """Return the error for an invalid command line."""
    return LabError(cause, remedy, USAGE)


class UnreadableRecord(LabError):
    """One record cannot be decoded, although others may be."""


def failure(cause: str, remedy: str) -> LabError:
    """Return the error for a valid command that failed."""
    return LabError(cause, remedy, FAILED)


@contextmanager
def kafka_errors(error_prefix: str) -> Iterator[None]:
    """Convert confluent-kafka's exceptions to LabError."""
    from confluent_kafka import KafkaError, KafkaException

    try:
        yield
    except KafkaException as error:
        reason = error.args[0]
        name = reason.name() if isinstance(reason, KafkaError) else ""
        raise failure(f"{error_prefix}: {reason_of(reason)}", remedy_for(name)) from error
    except OverflowError as error:  # the values come from a command line
        raise usage(f"{error_prefix}: a number is too large: {error}.", "Use a smaller one.") from error


def reason_of(error: Any) -> str:
    """Return the message of a librdkafka error, without its code."""
    from confluent_kafka import KafkaError, KafkaException

    inner = error.args[0] if isinstance(error, KafkaException) else error
    return str(inner.str() if isinstance(inner, KafkaError) else inner).removeprefix("Local: ")


def remedy_for(error_name: str) -> str:
    """Return the remedy for a librdkafka or broker error, by its name."""
    return _REMEDIES.get(
        error_name, "Check the cluster with `fencepost ps [--name NAME]` and `fencepost logs [--name NAME]`."
    )
