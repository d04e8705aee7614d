"""`fencepost up`: start a cluster, print its address, and supervise it until Ctrl-C or in the background.

By the time this module is imported, `prestart` has detached the process and begun to load the nodes' code.
"""

from __future__ import annotations

import asyncio
import shlex
import sys
from collections.abc import Callable, Sequence
from contextlib import nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

import typer

from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.units import US_PER_SECOND
from fencepost.cli.clusters import prestart
from fencepost.cli.clusters.announcement import announce, show_addresses, suggest_next
from fencepost.cli.clusters.companions import REGISTRY_PORT, Companions, Health, Registry
from fencepost.cli.clusters.offline_partitions import offline_warning
from fencepost.cli.clusters.published import with_published
from fencepost.cli.clusters.running_cluster import change_running_cluster, portable_options, show_changes, show_plan
from fencepost.cli.clusters.settings import ClusterSettings, explicit_options, save_settings
from fencepost.cli.clusters.up_spec import cluster_of, starting_spec
from fencepost.cli.command_list import with_option_sections
from fencepost.cli.ignored_configs import warn_of_ignored
from fencepost.cli.min_isr_note import note_capped_min_isr
from fencepost.cli.options import DEFAULT, HttpOption, JsonOption, NameOption, read_listeners
from fencepost.cli.show import say, show_json
from fencepost.lab import USAGE, LabError
from fencepost.lab.faults.parsing import duration_us
from fencepost.lab.home import SCHEMAS_FILE, SUPERVISOR_LOG, cluster_home, name_flag, own_data_directory
from fencepost.lab.quantities import parse_size_bytes
from fencepost.lab.supervisor import samples
from fencepost.lab.supervisor.client import is_running
from fencepost.lab.supervisor.lifetime import Lifetime
from fencepost.lab.targets.docker.engine import IMAGE
from fencepost.lab.targets.local.data_directory import holds_data, stored_topology
from fencepost.runtime.collector import ProcessKind, keep_existing_objects, tune_collector

if TYPE_CHECKING:
    from fencepost.lab.supervisor.server import Supervisor
    from fencepost.lab.targets.local.node_status import OfflinePartition
    from fencepost.lab.targets.local.target import LocalTarget
    from fencepost.runtime.live.processes.launcher import NodeExit
    from fencepost.ui.web.cluster_server import ClusterServer

_INTERRUPTED = 130
_TRACE_LIMIT_BYTES_MIN = 1_000_000


_SECTIONS = {
    "Options": ("detach", "brokers", "sample", "topic", "profile", "rack", "ui", "name", "port"),
    "Nodes and configs": ("controllers", "combined", "voters", "config"),
    "Project file": ("scenario", "variant", "dry_run", "reset", "adopt"),
    "Kafka release": ("kafka_version", "as_version"),
    "Data and lifetime": ("data_dir", "reset_settings", "temporary", "until_exit_of", "for_"),
    "Security and listeners": ("security", "users", "listeners", "advertised_listeners", "published"),
    "Schema registry, trace and HTTP API": ("schema_registry", "trace", "trace_limit", "http", "http_host"),
    "Containers": ("on", "image"),
}


def register(app: typer.Typer) -> None:
    app.command("up", cls=with_option_sections(_SECTIONS))(up)


def up(
    context: typer.Context,
    *,
    brokers: Annotated[int, typer.Option("-n", "--brokers", help="Number of brokers.")] = 3,
    controllers: Annotated[
        int | None, typer.Option("-c", "--controllers", help="Number of controllers. Default: up to 3.")
    ] = None,
    voters: Annotated[
        str, typer.Option(help="A new cluster's first voters, such as c1,c2,c3. More can be added later.")
    ] = "",
    combined: Annotated[bool, typer.Option("--combined", help="Brokers are the controllers as well.")] = False,
    scenario: Annotated[
        Path | None,
        typer.Option(
            "--from", metavar="SCENARIO", help="Make a new, stopped or running cluster match this file's `cluster:`."
        ),
    ] = None,
    variant: Annotated[str | None, typer.Option(help="With --from: the scenario's variant.")] = None,
    dry_run: Annotated[
        bool, typer.Option("--dry-run", help="With --from: print the plan, and change nothing.")
    ] = False,
    reset: Annotated[
        bool,
        typer.Option("--reset", help="With --from: delete all records, topics and groups that the file does not have."),
    ] = False,
    adopt: Annotated[
        bool, typer.Option("--adopt", help="With --from: make this file the only owner of the cluster and its data.")
    ] = False,
    port: Annotated[
        int, typer.Option("--port", help="Port of the first broker; the others follow it. 0 picks free ports.")
    ] = 9092,
    listeners: Annotated[
        str, typer.Option(help="The first broker's listeners as in Kafka, NAME://host:port,..., in place of --port.")
    ] = "",
    advertised_listeners: Annotated[str, typer.Option(help="The first broker's advertised.listeners.")] = "",
    published: Annotated[
        str, typer.Option(help="HOST:PORT,...: each broker's advertised address for the last of --listeners.")
    ] = "",
    name: NameOption = DEFAULT,
    on: Annotated[
        Literal["local", "docker"], typer.Option(help="Run nodes as local processes or Docker containers.")
    ] = "local",
    image: Annotated[str, typer.Option(help="With --on docker: the image of every node.")] = IMAGE,
    data_dir: Annotated[Path | None, typer.Option("--data-dir", help="Where the nodes keep their data.")] = None,
    profile: Annotated[
        str, typer.Option("--profile", help="kafka for Kafka's timeouts, fast for a tenth, or steady for tests.")
    ] = "kafka",
    topic: Annotated[
        list[str] | None, typer.Option("--topic", help="name:partitions:replication-factor; repeatable.")
    ] = None,
    config: Annotated[list[str] | None, typer.Option("--config", help="A broker config, name=value.")] = None,
    security: Annotated[
        str, typer.Option("--security", help="Require authentication: sasl (passwords), tls, both, or none.")
    ] = "",
    users: Annotated[
        Path | None, typer.Option("--users", help="With --security: a file with a line name=password for each user.")
    ] = None,
    rack: Annotated[
        list[str] | None,
        typer.Option("--rack", help="Racks, such as a,b,c, which the brokers get in turn; repeatable."),
    ] = None,
    sample: Annotated[
        bool, typer.Option("--sample", help="Add the topic orders, with the producer shop and the group billing.")
    ] = False,
    schema_registry: Annotated[
        bool, typer.Option(show_default=False, help="Serve a schema registry, and keep its schemas with the data.")
    ] = False,
    kafka_version: Annotated[
        str, typer.Option(metavar="RELEASE", help="Behave as this Kafka release, from 3.9 to 4.4. Default: 4.2.")
    ] = "",
    as_version: Annotated[
        str,
        typer.Option(
            "--as-version", help="For old clients: only the requests of a release, such as 2.8. See --kafka-version."
        ),
    ] = "",
    environment_configs: Annotated[str, typer.Option(hidden=True)] = "",  # from `fencepost container`
    reset_settings: Annotated[
        bool,
        typer.Option("--reset-settings", help="Do not reuse the stored settings. Unlike --reset, it keeps the data."),
    ] = False,
    trace: Annotated[
        bool, typer.Option("--trace", help="Record a trace of the nodes' events, which checks need.")
    ] = False,
    trace_limit: Annotated[
        str, typer.Option(metavar="SIZE", help="Disk space for the trace; older events are deleted.")
    ] = "50MB",
    ui: Annotated[bool, typer.Option("--ui", help="Serve the web UI and print its URL.")] = False,
    http: HttpOption = None,
    http_host: Annotated[
        str, typer.Option(help="The address that --http and --schema-registry listen on.")
    ] = "127.0.0.1",
    detach: Annotated[bool, typer.Option("-d", "--detach", help="Return when the cluster is ready.")] = False,
    until_exit_of: Annotated[
        int | None, typer.Option("--until-exit-of", metavar="PID", min=1, help="Stop when this process exits.")
    ] = None,
    for_: Annotated[str | None, typer.Option("--for", help="Stop after this long, such as 30m.")] = None,
    temporary: Annotated[
        bool, typer.Option("--rm", help="Remove the data when the cluster ends, if it is new or in --data-dir.")
    ] = False,
    ready_file: Annotated[Path | None, typer.Option(help="Create this file when the cluster is ready.")] = None,
    as_json: JsonOption = False,
) -> None:
    """Start a cluster, which is ready once it accepts writes. If it already has data, it reuses its last settings."""
    data = data_dir.absolute() if data_dir else own_data_directory(name)
    if (dry_run or reset) and not scenario:
        remedy = "Name the file with --from." + (" To drop stored options, use --reset-settings." if reset else "")
        raise LabError(f"{'--reset' if reset else '--dry-run'} needs --from.", remedy, USAGE)
    if adopt and not scenario:
        raise LabError("--adopt needs --from.", "Name the file with --from.", USAGE)
    if (scenario or topic) and is_running(name):
        _abandon_zygote()
        change_running_cluster(name, explicit_options(context))
        return
    chosen = cluster_of(context, data)
    spec, settings = chosen.spec, chosen.settings
    spec.check()
    warn_of_ignored(DEFINITIONS, spec.properties, spec.config_release)
    for created in spec.topics:
        warn_of_ignored(TOPIC_DEFINITIONS, created.configs, spec.config_release)
        note_capped_min_isr(created.name, {**spec.properties, **created.configs}, created.replication_factor)
    if not spec.topics:
        note_capped_min_isr("a topic on every broker", spec.properties, len(spec.brokers))
    several = read_listeners(settings.listeners, settings.advertised_listeners, spec.protocol)
    if published:
        several = with_published(several, published, len(spec.brokers))
    keeps_earlier_data = temporary and data_dir is None and holds_data(data)
    for_s = None if for_ is None else duration_us(for_, "--for") / US_PER_SECOND
    lifetime = Lifetime(until_exit_of, for_s, is_temporary=temporary and not keeps_earlier_data)
    lifetime.check()
    trace_limit_bytes = _trace_limit_bytes(trace_limit)
    topology = stored_topology(data)
    is_new = not holds_data(data)
    if is_new:  # there is nothing to reset
        chosen = chosen._replace(given={**chosen.given, "reset": False})
    if dry_run:
        from fencepost.cli.clusters.applying import preview_start

        _abandon_zygote()
        show_plan(name, "new" if is_new else "stopped", preview_start(name, chosen, topology, data), chosen.given)
        return
    if scenario or (topic and not is_new):
        from fencepost.cli.clusters.applying import check_start

        check_start(name, chosen, topology, data)
    # The nodes of a new cluster create the topics of --topic as they start, which is faster.
    applies = bool(scenario or (topic and not is_new) or settings.applied.dynamic_configs)
    if detach and not prestart.is_detached():
        prestart.detach()  # `-d` was combined with other flags, as in -dn3, so `prestart` missed it
    server = None
    if ui or http is not None:
        from fencepost.ui.web.cluster_server import ClusterServer

        server = ClusterServer(http_host, http or 0)

    health = None if ready_file is None else Health(ready_file)
    registry = Registry(http_host, REGISTRY_PORT if settings.port else 0, data / SCHEMAS_FILE)
    options = portable_options({**context.params, "data_dir": data})
    given = portable_options(chosen.given)
    companions = Companions(data, settings, options, given, chosen if applies else None, registry, sample, health)

    def on_ready(ready: dict[str, Any], offline: Sequence[OfflinePartition]) -> None:
        _store(data, companions.settings)
        changes = companions.changes if scenario or topic else None
        if changes:
            ready["changes"] = changes
        if offline:
            ready["offline_partitions"] = [partition.name for partition in offline]
        if keeps_earlier_data:
            ready["keeps_earlier_data"] = True
            _log(f"Cluster {name} has earlier data, which --rm keeps: {data}")
        if server is not None and (http is not None or as_json):
            ready["http"] = server.access(name)
        with prestart.tolerating_closed_output():
            if as_json:
                show_json(ready)
            else:
                announce(ready)
                if changes:
                    show_changes("It", changes, scenario)
                show_addresses(ready)
                if server is not None and ui:
                    typer.echo(server.ui_url(name))
                if sample:
                    say(samples.describe(companions.sample_topic, samples.ACKS[0], samples.RATE, has_group=True))
                topics = [companions.sample_topic] if sample else [created.name for created in spec.topics]
                running = (node["name"] for node in ready["nodes"] if "broker" in node["roles"] and node["pid"])
                victim = next(running, spec.brokers[0].name)
                suggest_next(name, next(iter(topics), ""), victim, is_attached=not detach)
            for line in offline_warning(offline, ready):
                say(line)
        if health is not None:
            health.announce()
        if detach:
            prestart.release(cluster_home(name) / SUPERVISOR_LOG)

    kept = "removed" if lifetime.is_temporary else "kept"
    image, trace = image if on == "docker" else "", trace or http is not None
    had_stated_ports = chosen.stored is not None and bool(chosen.stored.port or chosen.stored.listeners)
    from fencepost.lab.supervisor.server import Supervisor

    make_supervisor = partial(
        Supervisor,
        name,
        starting_spec(chosen, topology) if applies else spec,
        data_directory=data,
        kafka_port=settings.port,
        reuses_ports=not had_stated_ports,
        listeners=several,
        users_file=users,
        trace=trace,
        trace_limit_bytes=trace_limit_bytes,
        is_watched=ui,
        make_target=_target_type(image),
        on_crash=partial(_report_crash, name),
        lifetime=lifetime,
        command=shlex.join(["fencepost", *sys.argv[1:]]),
    )
    keep_existing_objects()
    tune_collector(ProcessKind.SUPERVISOR)
    was_ready = asyncio.run(_supervise(make_supervisor, companions, server, published, on_ready, trace=trace))
    keep_existing_objects()  # `down` waits for this process, and the collection at exit is slow
    if not was_ready:
        say(f"Interrupted before the cluster was ready; the data is {kept if is_new else 'kept'}.")
        raise typer.Exit(_INTERRUPTED)
    _log(f"Stopped; the data is {kept}.")


def _abandon_zygote() -> None:
    """End the process that was to start the nodes."""
    if (zygote := prestart.take()) is not None:
        zygote.abandon()


def _trace_limit_bytes(text: str) -> int:
    try:
        limit_bytes = parse_size_bytes(text)
    except ValueError:
        limit_bytes = 0
    if limit_bytes < _TRACE_LIMIT_BYTES_MIN:
        raise LabError(f"--trace-limit {text!r} is not a size of 1MB or more.", "Write a size such as 200MB.", USAGE)
    return limit_bytes


def _store(data: Path, settings: ClusterSettings) -> None:
    try:
        save_settings(data, settings)
    except OSError as error:
        _log(f"The settings could not be stored: {error.strerror}. Give all options again at the next start.")


async def _supervise(
    make_supervisor: Callable[[], Supervisor],
    companions: Companions,
    server: ClusterServer | None,
    published: str,
    on_ready: Callable[[dict[str, Any], Sequence[OfflinePartition]], None],
    *,
    trace: bool,
) -> bool:
    """Supervise the cluster until it stops. Return whether it ever became ready."""
    supervisor = make_supervisor()
    companions.add_to(supervisor)
    service = None
    if trace:
        from fencepost.testing.condition_service import ConditionService

        service = ConditionService(supervisor)
        supervisor.commands.update(service.commands)

    def ready(status: dict[str, Any]) -> None:
        if service is not None:
            service.on_ready()
        on_ready(status, supervisor.target.offline_at_start)

    async with server.serving(supervisor, published) if server else nullcontext():
        was_ready = await supervisor.run(ready)
    for warning in supervisor.stop_warnings:
        _log(f"Warning: {warning}")
    return was_ready


def _report_crash(name: str, end: NodeExit) -> None:
    command = f"fencepost break start {end.name}{name_flag(name)}"
    _log(f"{end.name} exited unexpectedly: {end.description}. Restart it: {command}")


def _log(text: str) -> None:
    """Print a diagnostic if possible: the disk of the log may be full, or the terminal gone."""
    with suppress(OSError):
        say(text)


def _target_type(image: str) -> Callable[..., LocalTarget]:
    """Return the target factory: for local processes, using the started zygote, or for containers of `image`."""
    if not image:
        from fencepost.lab.targets.local.target import LocalTarget

        return partial(LocalTarget, zygote=prestart.take())
    _abandon_zygote()
    from fencepost.lab.targets.docker.engine import open_engine_with
    from fencepost.lab.targets.docker.target import DockerTarget

    return partial(DockerTarget, engine=open_engine_with(image), image=image)
