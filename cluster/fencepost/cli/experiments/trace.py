"""`fencepost trace`: print the messages of a scenario, a saved run or a running cluster as a sequence diagram."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.base.plain_text import shown
from fencepost.cli.options import DEFAULT, NameOption
from fencepost.cli.runs.process_setup import prepare
from fencepost.cli.runs.run_paths import saved_run_folder
from fencepost.cli.runs.scenario_files import SetOption, exit_with_problems, load
from fencepost.cli.show import print_error
from fencepost.lab.errors import USAGE
from fencepost.runtime.collector import keep_existing_objects

if TYPE_CHECKING:
    from fencepost.analysis.sequence.conversation import Conversation

_ERROR_LENGTH_MAX = 2000


def register(app: typer.Typer) -> None:
    app.command("trace")(trace)


def trace(
    source: Annotated[
        Path | None,
        typer.Argument(metavar="[FILE|NAME|DIR]", help="A scenario or a saved run. Default: the running cluster."),
    ] = None,
    *,
    record: Annotated[
        str | None, typer.Option(metavar="PARTITION@OFFSET", help="Follow a record, such as orders-0@5.")
    ] = None,
    election: Annotated[bool, typer.Option("--election", help="Follow a controller election.")] = False,
    failover: Annotated[str | None, typer.Option(metavar="PARTITION", help="Follow a change of leader.")] = None,
    group: Annotated[str | None, typer.Option(metavar="ID", help="Follow a rebalance of this group.")] = None,
    transaction: Annotated[
        str | None, typer.Option(metavar="ID", help="Follow a transaction with this transactional ID.")
    ] = None,
    everything: Annotated[bool, typer.Option("--all", help="Show every message.")] = False,
    node: Annotated[
        list[str] | None, typer.Option(metavar="NAME,...", help="Only the messages of one node, or among several.")
    ] = None,
    api: Annotated[list[str] | None, typer.Option(metavar="NAME,...", help="Only these APIs, such as Fetch.")] = None,
    start: Annotated[str | None, typer.Option("--from", metavar="TIME", help="Begin at a time, such as 2.5s.")] = None,
    end: Annotated[str | None, typer.Option("--to", metavar="TIME", help="End at a time.")] = None,
    seed: Annotated[int | None, typer.Option(help="The random seed. Default: the scenario's.")] = None,
    variant: Annotated[str | None, typer.Option(help="Run a variant of the scenario.")] = None,
    override: SetOption = None,
    name: NameOption = DEFAULT,
    as_json: Annotated[bool, typer.Option("--json", help="Print one JSON object per line, with all fields.")] = False,
    as_mermaid: Annotated[bool, typer.Option("--mermaid", help="Print a Mermaid diagram.")] = False,
) -> None:
    """Show the messages that nodes and clients exchanged, as a sequence diagram."""
    from fencepost.analysis.sequence.diagram import draw
    from fencepost.analysis.sequence.query import Query, QueryError, parse_time_us, split_names
    from fencepost.cli.runs.sequence_output import SequenceOutput

    if source is not None:
        source = saved_run_folder(source) or source
    subjects = {"record": record, "failover": failover, "group": group, "transaction": transaction}
    chosen = [(kind, subject) for kind, subject in subjects.items() if subject is not None]
    chosen += [(kind, "") for kind, is_given in (("election", election), ("all", everything)) if is_given]
    overrides = tuple(override or ())
    scenario_options = _scenario_options(seed, variant, overrides)
    for is_misused, message in (
        (len(chosen) > 1, f"Choose one of {' and '.join(f'--{kind}' for kind, _ in chosen)}."),
        (name != DEFAULT and source is not None, "--name selects a running cluster: omit the scenario."),
        (as_json and as_mermaid, "--json and --mermaid are mutually exclusive."),
        (scenario_options and (source is None or source.is_dir()), "--seed, --variant and --set need a scenario."),
    ):
        if is_misused:
            raise typer.BadParameter(message)
    kind, subject = chosen[0] if chosen else ("", "")
    nodes, apis = split_names(",".join(node or ())), split_names(",".join(api or ()))
    output = SequenceOutput(as_json=as_json, as_mermaid=as_mermaid)
    try:
        query = Query(kind, subject, nodes, apis, parse_time_us(start), parse_time_us(end))
        if source is None:
            from fencepost.cli.runs.live_sequence import follow_cluster

            follow_cluster(name, query, output)
            return
        conversation = _conversation(source, seed, variant, overrides, finds_harm=query == Query())
        if conversation.limitation:
            print_error(shown(conversation.limitation, _ERROR_LENGTH_MAX))
        diagram = draw(conversation, query)
    except QueryError as error:
        print_error(shown(str(error), _ERROR_LENGTH_MAX))
        raise typer.Exit(USAGE) from None
    output.print_diagram(diagram)
    if query == Query():
        output.print_other_commands(diagram, shlex.join(["fencepost", "trace", str(source), *scenario_options]))


def _scenario_options(seed: int | None, variant: str | None, overrides: tuple[str, ...]) -> list[str]:
    options = [("--seed", seed), ("--variant", variant), *(("--set", override) for override in overrides)]
    return [word for name, value in options if value is not None for word in (name, str(value))]


def _conversation(
    source: Path, seed: int | None, variant: str | None, overrides: tuple[str, ...], *, finds_harm: bool
) -> Conversation:
    from fencepost.scenario import ScenarioError, make_plan
    from fencepost.scenario.language.planning.target_support import unsupported_features
    from fencepost.scenario.run.output.capture import capture_run

    prepare()
    keep_existing_objects()
    if source.is_dir():
        from fencepost.scenario.run.output.saved_conversation import saved_conversation

        return saved_conversation(source, finds_harm=finds_harm)
    try:
        plan = make_plan(load(source), variant, overrides)
        if plan.programs or (plan.scenario.only and "sim" not in plan.scenario.only):
            raise ScenarioError(
                ["it cannot be simulated; without a scenario, `fencepost trace` follows a real cluster"]
            )
        if problems := unsupported_features(plan, "sim", is_attached=False):
            raise ScenarioError(problems)
        return capture_run(plan, plan.scenario.seed if seed is None else seed, finds_harm=finds_harm)
    except ScenarioError as error:
        exit_with_problems(source, error.problems, overrides)
