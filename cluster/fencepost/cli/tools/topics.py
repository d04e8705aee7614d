"""`fencepost topics`: create, list, describe, alter and delete topics, with kafka-topics' flags and columns."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.min_isr_note import MIN_ISR, note_capped_min_isr
from fencepost.cli.show import say, show_lines
from fencepost.cli.tools import kafka_options
from fencepost.lab.errors import LabError
from fencepost.lab.topic_names import topic_remedy
from fencepost.tools.errors import failure, usage

if TYPE_CHECKING:
    from fencepost.tools.admin.topic_text import Report
    from fencepost.tools.client.protocol_client import ProtocolClient

_PARTITIONS_MAX, _REPLICAS_MAX = 100_000, 10_000
_OTHER_BROKERS_WAIT_S = 5.0
"""Init jobs often wait for only one broker. With Kafka, the others join while the next tool's JVM starts."""

CreateOption = Annotated[bool, typer.Option("--create", help="Create a topic.")]
ListOption = Annotated[bool, typer.Option("--list", help="List all topics.")]
DescribeOption = Annotated[bool, typer.Option("--describe", help="Show partitions, leaders, replicas, ISR.")]
AlterOption = Annotated[bool, typer.Option("--alter", help="Add partitions.")]
DeleteOption = Annotated[bool, typer.Option("--delete", help="Delete topics.")]
PatternOption = Annotated[
    str | None, typer.Option("--topic", help="Topic name. A regular expression, except with --create.")
]
PartitionsOption = Annotated[
    int | None, typer.Option(help="Number of partitions. Default: num.partitions.", min=1, max=_PARTITIONS_MAX)
]
FactorOption = Annotated[
    int | None, typer.Option(help="Number of replicas. Default: default.replication.factor.", min=1, max=_REPLICAS_MAX)
]
AssignmentOption = Annotated[
    str | None, typer.Option(help="Brokers of each partition: broker:broker,broker:broker.", metavar="LIST")
]
ConfigOption = Annotated[list[str] | None, typer.Option(help="A config of the new topic, name=value; repeatable.")]
IfNotExistsOption = Annotated[bool, typer.Option("--if-not-exists", help="Do not fail if the topic already exists.")]
IfExistsOption = Annotated[bool, typer.Option("--if-exists", help="Do not fail if the topic does not exist.")]
ExcludeOption = Annotated[bool, typer.Option("--exclude-internal", help="Exclude internal topics.")]
UnderReplicatedOption = Annotated[
    bool, typer.Option("--under-replicated-partitions", help="Only partitions with replicas out of sync.")
]
UnavailableOption = Annotated[bool, typer.Option("--unavailable-partitions", help="Only partitions without a leader.")]
UnderMinOption = Annotated[
    bool,
    typer.Option("--under-min-isr-partitions", help="Only partitions whose ISR is smaller than min.insync.replicas."),
]
AtMinOption = Annotated[
    bool, typer.Option("--at-min-isr-partitions", help="Only partitions whose ISR size equals min.insync.replicas.")
]
OverridesOption = Annotated[bool, typer.Option("--topics-with-overrides", help="Only topics with config overrides.")]


def register(app: typer.Typer) -> None:
    app.command("topics")(topics)


def topics(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    create: CreateOption = False,
    list_: ListOption = False,
    describe: DescribeOption = False,
    alter: AlterOption = False,
    delete: DeleteOption = False,
    topic: PatternOption = None,
    partitions: PartitionsOption = None,
    replication_factor: FactorOption = None,
    replica_assignment: AssignmentOption = None,
    config: ConfigOption = None,
    if_not_exists: IfNotExistsOption = False,
    if_exists: IfExistsOption = False,
    exclude_internal: ExcludeOption = False,
    under_replicated_partitions: UnderReplicatedOption = False,
    unavailable_partitions: UnavailableOption = False,
    under_min_isr_partitions: UnderMinOption = False,
    at_min_isr_partitions: AtMinOption = False,
    topics_with_overrides: OverridesOption = False,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """Create, list, describe, alter or delete topics, as kafka-topics does."""
    from fencepost.tools.admin.topic_text import Report, matching, parse_assignment, parse_topic_configs
    from fencepost.tools.admin.topics import ERROR_PREFIX, add_partitions, create_topic, delete_topics, replica_count

    actions = {"--create": create, "--list": list_, "--describe": describe, "--alter": alter, "--delete": delete}
    action = kafka_options.only_action(actions)
    filters = {
        "--under-replicated-partitions": under_replicated_partitions,
        "--unavailable-partitions": unavailable_partitions,
        "--under-min-isr-partitions": under_min_isr_partitions,
        "--at-min-isr-partitions": at_min_isr_partitions,
    }
    _check(
        action,
        {
            "--partitions": (partitions is not None, ("--create", "--alter")),
            "--replication-factor": (replication_factor is not None, ("--create",)),
            "--replica-assignment": (replica_assignment is not None, ("--create", "--alter")),
            "--config": (bool(config), ("--create",)),
            "--if-not-exists": (if_not_exists, ("--create",)),
            "--if-exists": (if_exists, ("--alter", "--delete", "--describe")),
            "--exclude-internal": (exclude_internal, ("--list", "--describe")),
            "--topics-with-overrides": (topics_with_overrides, ("--describe",)),
            **{option: (is_given, ("--describe",)) for option, is_given in filters.items()},
        },
    )
    if topics_with_overrides:
        kafka_options.reject_with("--topics-with-overrides", filters)
    if action not in ("--list", "--describe"):
        kafka_options.required_topic(topic)
    if alter and partitions is None:
        raise usage(
            'Missing required argument "[partitions]"',
            "--alter adds partitions; `fencepost configs --alter` changes a topic's configs.",
        )
    assignment = None if replica_assignment is None else parse_assignment(replica_assignment)
    if create and assignment:
        contradicts = {
            "--partitions": partitions not in (None, len(assignment)),
            "--replication-factor": replication_factor not in (None, len(assignment[0])),
        }
        kafka_options.reject_with("--replica-assignment", contradicts)

    def chosen(existing: list[str]) -> list[str]:
        names = matching(existing, topic, exclude_internal=exclude_internal)
        if topic is not None and not names and not if_exists and not list_:
            raise failure(f"{ERROR_PREFIX}: Topic '{topic}' does not exist as expected", topic_remedy(topic, existing))
        return names

    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=True
    ) as client:
        if create:
            from fencepost.cli.ignored_configs import warn_if_cluster_ignores

            assert topic is not None, "the options were validated above"
            _warn_of_colliding(topic)
            configs = parse_topic_configs(config or [])
            shape = (partitions, replication_factor, assignment)
            wait_s = min(kafka_options.broker_wait_s(), _OTHER_BROKERS_WAIT_S)
            if create_topic(client, topic, *shape, configs=configs, if_not_exists=if_not_exists, broker_wait_s=wait_s):
                typer.echo(f"Created topic {topic}.")
                warn_if_cluster_ignores(client, "topics", configs)
                if MIN_ISR in configs:
                    note_capped_min_isr(topic, configs, replication_factor or replica_count(client, topic))
            return
        names = chosen(client.topics())
        if list_:
            typer.echo("\n".join(names))
        elif describe:
            report = Report(
                under_replicated_partitions, unavailable_partitions, under_min_isr_partitions, at_min_isr_partitions
            )
            _describe(client, names, report, topics_with_overrides)
        elif names and alter:
            assert partitions is not None, "the options were validated above"
            add_partitions(client, names, partitions, assignment)
        elif names:
            delete_topics(client, names)


def _check(action: str, options: dict[str, tuple[bool, tuple[str, ...]]]) -> None:
    misplaced = {option: given and action not in allowed for option, (given, allowed) in options.items()}
    kafka_options.reject_with(action, misplaced)


def _describe(client: ProtocolClient, names: list[str], report: Report, only_overridden: bool) -> None:
    from fencepost.tools.admin.topic_text import describe_topic
    from fencepost.tools.admin.topics import describe_topics, with_reassignments

    live_brokers = [node.node_id for node in client.nodes()]
    described = describe_topics(client, names)
    try:
        described = with_reassignments(client, described)
    except LabError as error:  # describing a topic needs neither a controller nor a permission on the cluster
        say(f"Replicas that a reassignment is adding count toward the replication factor. {error.cause}")
    for topic in described:
        if only_overridden and not topic.configs:
            continue
        show_lines(describe_topic(topic, report, live_brokers, with_partitions=not only_overridden))


def _warn_of_colliding(topic: str) -> None:
    if "." in topic or "_" in topic:
        say(
            "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could "
            "collide. To avoid issues it is best to use either, but not both."
        )
