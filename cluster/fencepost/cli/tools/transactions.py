"""`fencepost transactions`: list, describe and end transactions, with the flags of kafka-transactions (KIP-664)."""

from __future__ import annotations

import time
from typing import Annotated

import typer

from fencepost.cli.show import show_lines
from fencepost.cli.tools import kafka_options
from fencepost.tools.errors import usage

ACTIONS = (
    "list",
    "describe",
    "describe-producers",
    "abort",
    "find-hanging",
    "force-terminate",
    "forceTerminateTransaction",
)
"""The last is Kafka's name for force-terminate."""
_TERMINATING_ACTIONS = ("force-terminate", "forceTerminateTransaction")
_ACTIONS_ON_ONE_ID = ("describe", *_TERMINATING_ACTIONS)

ActionArgument = Annotated[str, typer.Argument(help=", ".join(ACTIONS), metavar="ACTION")]
TransactionalIdOption = Annotated[
    str | None, typer.Option("--transactional-id", "--transactionalId", help="Transactional ID.")
]
DurationOption = Annotated[int, typer.Option(help="Only transactions open for longer than this many ms.")]
PatternOption = Annotated[str | None, typer.Option(help="Only ids that match a regular expression.")]
BrokerOption = Annotated[int | None, typer.Option(help="ID of the broker to query.")]
PartitionOption = Annotated[int | None, typer.Option(help="Partition number.", min=0)]
StartOffsetOption = Annotated[int | None, typer.Option(help="First offset of the transaction to abort.", min=0)]
ProducerIdOption = Annotated[int | None, typer.Option(help="Producer ID of the transaction to abort.", min=0)]
ProducerEpochOption = Annotated[int | None, typer.Option(help="Producer epoch of the transaction to abort.", min=0)]
CoordinatorEpochOption = Annotated[
    int | None, typer.Option(help="Coordinator epoch of the transaction to abort.", min=-1)
]
LongestOption = Annotated[int, typer.Option(help="Maximum transaction timeout in minutes.", min=0)]


def register(app: typer.Typer) -> None:
    app.command("transactions")(transactions)


def transactions(
    action: ActionArgument,
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    transactional_id: TransactionalIdOption = None,
    duration_filter: DurationOption = -1,
    transactional_id_pattern: PatternOption = None,
    broker_id: BrokerOption = None,
    topic: kafka_options.TopicOption = None,
    partition: PartitionOption = None,
    start_offset: StartOffsetOption = None,
    producer_id: ProducerIdOption = None,
    producer_epoch: ProducerEpochOption = None,
    coordinator_epoch: CoordinatorEpochOption = None,
    max_transaction_timeout: LongestOption = 15,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """List, describe and end transactions, as kafka-transactions does."""
    from fencepost.tools.admin.transactions import (
        DESCRIBE_COLUMNS,
        HANGING_COLUMNS,
        LIST_COLUMNS,
        PRODUCER_COLUMNS,
        AbortTransactionSpec,
        TransactionCalls,
        hanging_row,
        producer_row,
        table,
    )

    marker_fields = (producer_id, producer_epoch, coordinator_epoch)
    _check_options(
        action,
        has_id=transactional_id is not None,
        has_partition=topic is not None and partition is not None,
        has_one_marker_source=(start_offset is None) != (None in marker_fields),
        has_scope=broker_id is not None or topic is not None,
    )
    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=False
    ) as client:
        now_ms = time.time_ns() // 1_000_000
        calls = TransactionCalls(client, now_ms)
        if action == "list":
            show_lines(table(LIST_COLUMNS, calls.listings(duration_filter, transactional_id_pattern)))
        elif action == "describe" and transactional_id is not None:
            show_lines(table(DESCRIBE_COLUMNS, [calls.describe(transactional_id)]))
        elif action in _TERMINATING_ACTIONS and transactional_id is not None:
            calls.force_terminate(transactional_id)
        elif action == "find-hanging":
            partitions = calls.partitions_to_search(broker_id, topic, partition)
            hanging = calls.hanging(partitions, broker_id, max_transaction_timeout * 60_000)
            show_lines(table(HANGING_COLUMNS, [hanging_row(*transaction, now_ms) for transaction in hanging]))
        else:
            assert topic is not None and partition is not None, "the options were validated above"
            if action == "describe-producers":
                rows = [producer_row(producer) for producer in calls.producers(topic, partition, broker_id)]
                show_lines(table(PRODUCER_COLUMNS, rows))
            elif producer_id is not None and producer_epoch is not None and coordinator_epoch is not None:
                marker = AbortTransactionSpec(producer_id, producer_epoch, max(coordinator_epoch, 0))
                calls.abort(topic, partition, marker)
            else:
                calls.abort(topic, partition, calls.marker_of(topic, partition, start_offset or 0))


def _check_options(
    action: str, *, has_id: bool, has_partition: bool, has_one_marker_source: bool, has_scope: bool
) -> None:
    """Raise LabError (usage) if the action is unknown or lacks an option that it requires."""
    if action not in ACTIONS:
        raise usage(f"Unknown action {action!r}.", f"Use one of {', '.join(ACTIONS)}.")
    if action in _ACTIONS_ON_ONE_ID and not has_id:
        raise usage(f"{action} needs --transactional-id.", "Add --transactional-id ID.")
    if action in ("describe-producers", "abort") and not has_partition:
        raise usage(f"{action} needs --topic and --partition.", "Add --topic NAME --partition NUMBER.")
    if action == "abort" and not has_one_marker_source:
        raise usage(
            "abort needs either --start-offset, or --producer-id, --producer-epoch and --coordinator-epoch.",
            "`fencepost transactions describe-producers` shows them.",
        )
    if action == "find-hanging" and not has_scope:
        raise usage("find-hanging needs --broker-id or --topic.", "Add one of them.")
