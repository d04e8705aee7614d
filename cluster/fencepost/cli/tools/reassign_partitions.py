"""`fencepost reassign-partitions`: move replicas to other brokers, with kafka-reassign-partitions' flags and output."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.analysis.plurals import noun_for
from fencepost.cli.show import say, show_lines
from fencepost.cli.tools import kafka_options
from fencepost.lab.errors import LabError
from fencepost.tools.errors import failure, usage

if TYPE_CHECKING:
    from fencepost.base.ids import TopicPartition
    from fencepost.tools.admin.directory_moves import Directories, DirectoryLayout
    from fencepost.tools.admin.reassignments import Plan, ReassignmentCalls
    from fencepost.tools.client.protocol_client import ProtocolClient

GenerateOption = Annotated[bool, typer.Option("--generate", help="Propose a reassignment plan without applying it.")]
ExecuteOption = Annotated[bool, typer.Option("--execute", help="Start the reassignments in a plan.")]
VerifyOption = Annotated[bool, typer.Option("--verify", help="Show the progress of a plan.")]
CancelOption = Annotated[bool, typer.Option("--cancel", help="Cancel the reassignments in a plan.")]
ListOption = Annotated[bool, typer.Option("--list", help="List active reassignments.")]
PlanOption = Annotated[
    Path | None, typer.Option("--reassignment-json-file", help="JSON file with the reassignment plan.", metavar="FILE")
]
TopicsOption = Annotated[
    Path | None, typer.Option("--topics-to-move-json-file", help="JSON file with the topics to move.", metavar="FILE")
]
BrokersOption = Annotated[str | None, typer.Option("--broker-list", help="Target broker IDs: 1,2,3.", metavar="LIST")]
RackOption = Annotated[bool, typer.Option("--disable-rack-aware", help="Ignore racks when generating a plan.")]
ThrottleOption = Annotated[
    int | None, typer.Option("--throttle", min=-1, help="Limit the moves to this many bytes per second and broker.")
]
MoveThrottleOption = Annotated[
    int | None,
    typer.Option(
        "--replica-alter-log-dirs-throttle", min=-1, help="Limit moves between log directories, in bytes per second."
    ),
]
PreserveOption = Annotated[
    bool, typer.Option("--preserve-throttles", help="Keep the throttle after --verify or --cancel.")
]
AdditionalOption = Annotated[bool, typer.Option("--additional", help="Start even if other reassignments are active.")]


def register(app: typer.Typer) -> None:
    app.command("reassign-partitions")(reassign_partitions)


def reassign_partitions(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    bootstrap_controller: kafka_options.BootstrapControllerOption = None,
    generate: GenerateOption = False,
    execute: ExecuteOption = False,
    verify: VerifyOption = False,
    cancel: CancelOption = False,
    list_: ListOption = False,
    reassignment_json_file: PlanOption = None,
    topics_to_move_json_file: TopicsOption = None,
    broker_list: BrokersOption = None,
    disable_rack_aware: RackOption = False,
    additional: AdditionalOption = False,
    throttle: ThrottleOption = None,
    replica_alter_log_dirs_throttle: MoveThrottleOption = None,
    preserve_throttles: PreserveOption = False,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """Move replicas to other brokers or log directories, as kafka-reassign-partitions does."""
    from fencepost.tools.admin import reassignments as parts

    if throttle is not None and not execute:
        say("--throttle has no effect without --execute.")
    if replica_alter_log_dirs_throttle is not None and not execute:
        say("--replica-alter-log-dirs-throttle has no effect without --execute.")
    actions = {"--generate": generate, "--execute": execute, "--verify": verify, "--cancel": cancel, "--list": list_}
    action = kafka_options.only_action(actions)
    brokers = _brokers(broker_list)
    topics = parts.read_topics(_given(topics_to_move_json_file, "topics-to-move-json-file")) if generate else []
    needs_plan = action not in ("--generate", "--list")
    plan = parts.read_plan(_given(reassignment_json_file, "reassignment-json-file")) if needs_plan else {}
    directories = parts.read_directories(_given(reassignment_json_file, "reassignment-json-file")) if needs_plan else {}
    needs_brokers = not (list_ or (cancel and preserve_throttles and not directories))
    if bootstrap_controller is not None and needs_brokers:
        cause = (
            "Controllers serve only --list, and --cancel with --preserve-throttles for a plan without log directories."
        )
        raise usage(cause, "Use --bootstrap-server.")
    if generate and not brokers:
        raise usage('Missing required argument "[broker-list]"', "For example: --broker-list 1,2,3.")
    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=False, controllers=bootstrap_controller
    ) as client:
        calls = parts.ReassignmentCalls(client)
        if generate:
            typer.echo(f"Current partition replica assignment\n{_current_json(client, calls.current(topics))}\n")
            proposed = calls.propose(topics, brokers, rack_aware=not disable_rack_aware)
            typer.echo(f"Proposed partition reassignment configuration\n{parts.plan_json(proposed)}")
        elif execute:
            _layout(client, directories).check(directories)  # first, so that a wrong path changes nothing
            _execute(client, calls, plan, additional, throttle)
            _move(client, directories, replica_alter_log_dirs_throttle, timeout / 1000)
        elif verify:
            # List these first, or a reassignment that completes between the two requests looks failed.
            moves = calls.moves()
            show_lines(parts.verification(plan, calls.current(sorted({key.topic for key in plan})), moves))
            layout = _layout(client, directories)
            show_lines(layout.status(directories))
            if not moves and not layout.future and not preserve_throttles:
                _clear_throttle(client, plan, directories)
        elif cancel:
            _cancel(calls, plan)
            _cancel_moves(client, directories, timeout / 1000)
            if not preserve_throttles and not calls.moves():
                _clear_throttle(client, plan, directories)
        else:
            show_lines(parts.listing(calls.moves()))


def _execute(client: ProtocolClient, calls: ReassignmentCalls, plan: Plan, additional: bool, rate: int | None) -> None:
    from fencepost.tools.admin.replication_throttles import set_throttle

    if not additional and calls.moves():
        raise failure(
            "Cannot execute because there is an existing partition assignment.",
            "Use --additional to override this and create a new partition assignment in addition to the existing one.",
        )
    current = calls.current(sorted({key.topic for key in plan}))
    calls.check_plan(plan, current)
    before = {key: current[key] for key in plan}
    typer.echo(f"Current partition replica assignment\n\n{_current_json(client, before)}\n")
    typer.echo("Save this to use as the --reassignment-json-file option during rollback")
    if rate is not None and rate >= 0:  # -1 is Kafka's default, and means no throttle
        set_throttle(client, plan, current, calls.moves(), rate)
        typer.echo("Warning: the throttle stays until --verify finds the reassignment completed.")
        typer.echo(f"The inter-broker throttle limit was set to {rate} B/s")
    _raise_problems("Error reassigning partition(s)", calls.alter(dict(plan)))
    typer.echo(f"Successfully started partition {noun_for(len(plan), 'reassignment')} for {_names(plan)}")


def _layout(client: ProtocolClient, directories: Directories) -> DirectoryLayout:
    from fencepost.tools.admin.directory_moves import DirectoryLayout

    return DirectoryLayout(client, (replica.broker for replica in directories))


def _current_json(client: ProtocolClient, current: Plan) -> str:
    from fencepost.tools.admin.directory_moves import DirectoryLayout
    from fencepost.tools.admin.reassignments import plan_json

    try:
        layout = DirectoryLayout(client, (broker for replicas in current.values() for broker in replicas))
    except LabError as error:  # replicas must be able to move away from a broker that does not respond
        say(f"The current log directories are not shown. {error.cause}")
        return plan_json(current)
    return plan_json(current, layout.choices())


def _move(client: ProtocolClient, directories: Directories, rate: int | None, timeout_s: float) -> None:
    from fencepost.tools.admin.directory_moves import start_moves
    from fencepost.tools.admin.replication_throttles import set_move_throttle

    if not directories:
        return
    if rate is not None and rate >= 0:
        set_move_throttle(client, {replica.broker for replica in directories}, rate)
        typer.echo(f"The replica-alter-dir throttle limit was set to {rate} B/s")
    for replica in start_moves(client, directories, timeout_s):
        moving = f"to {directories[replica]} for replica {replica.key} with broker id: {replica.broker}"
        show_lines([f"Successfully started moving log directory {moving}"])


def _cancel_moves(client: ProtocolClient, directories: Directories, timeout_s: float) -> None:
    """Cancel each active move of a plan by moving its replica to the directory that it is in."""
    from fencepost.tools.admin.directory_moves import start_moves

    if not directories:
        return
    layout = _layout(client, directories)
    active = {
        replica: path for replica, path in layout.current.items() if replica in directories and replica in layout.future
    }
    if cancelled := [str(replica) for replica in start_moves(client, active, timeout_s)]:
        moves = noun_for(len(cancelled), "move")
        typer.echo(f"Successfully cancelled the log directory {moves} for: {','.join(cancelled)}")
    else:
        typer.echo("None of the specified partition moves are active.")


def _cancel(calls: ReassignmentCalls, plan: Mapping[TopicPartition, tuple[int, ...]]) -> None:
    moves = calls.moves()
    active = [key for key in plan if key in moves]
    if not active:
        typer.echo("None of the specified partition reassignments are active.")
        return
    _raise_problems("Error cancelling partition reassignment(s)", calls.alter(dict.fromkeys(active)))
    typer.echo(f"Successfully cancelled partition {noun_for(len(active), 'reassignment')} for: {_names(active)}")


def _clear_throttle(client: ProtocolClient, plan: Plan, directories: Directories) -> None:
    from fencepost.tools.admin.replication_throttles import clear_throttle, set_move_throttle, throttled_topics

    if directories:
        set_move_throttle(client, {replica.broker for replica in directories}, None)
    if topics := throttled_topics(client, plan):
        brokers = clear_throttle(client, topics)
        typer.echo(f"\nClearing broker-level throttles on {noun_for(len(brokers), 'broker')} {','.join(brokers)}")
        typer.echo(f"Clearing topic-level throttles on {noun_for(len(topics), 'topic')} {','.join(topics)}")


def _raise_problems(error_prefix: str, problems: Mapping[TopicPartition, str]) -> None:
    if problems:
        texts = "; ".join(f"{key}: {problem}" for key, problem in sorted(problems.items()))
        raise failure(
            f"{error_prefix}: {texts}", "Correct the plan. `fencepost topics --describe` shows the current replicas."
        )


def _names(keys: Collection[TopicPartition]) -> str:
    return ",".join(str(key) for key in sorted(keys))


def _given(path: Path | None, option: str) -> Path:
    if path is None:
        raise usage(f'Missing required argument "[{option}]"', f"Name the file: --{option} plan.json.")
    return path


def _brokers(text: str | None) -> list[int]:
    if text is None:
        return []
    words = [word.strip() for word in text.split(",")]
    if not all(word.isdigit() for word in words):
        raise usage(
            f"--broker-list {text} is not a list of broker IDs.",
            "Write 1,2,3; `fencepost ps [--name NAME]` shows the ids.",
        )
    if len({*words}) < len(words):
        raise usage(f"Broker list contains duplicate entries: {text}", "Name each broker once.")
    return [int(word) for word in words]
