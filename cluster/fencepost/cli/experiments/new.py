"""`fencepost new`: create a scenario file from a template, another scenario or a running cluster."""

from __future__ import annotations

import re
import shlex
from pathlib import Path
from typing import Annotated

import typer

from fencepost.base.units import US_PER_SECOND
from fencepost.cli.options import DEFAULT, NameOption
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.output_files import create, write_named

_STARTER = """\
# Run it:      fencepost run {file}
# Variants:    fencepost run {file} --all-variants
# Other seeds: fencepost run {file} --seeds 20
# On real processes instead of the simulator: --on local
# To state only limits, and get the standard failures: fencepost new FILE --from game-day
# Available faults: fencepost faults --catalogue
lab: v2
name: {name}
duration: 75s                       # afterwards, all faults are healed and all records are read back
step-jitter: 500ms                  # each seed delays each step with `at` by up to this much

cluster:
  brokers: 3
  controllers: 3
  profile: kafka                    # Kafka's own timeouts; `fast` has about a tenth of them
  topics:
    orders: {{partitions: 1, replication-factor: 3, config: {{min.insync.replicas: 2}}}}

clients:                            # every record is unique, so losses and duplicates can be counted
  p1: {{produce: orders, rate: 25/s, acks: all}}
  r1: {{consume: orders, group: billing, committed: end}}         # a group that has been running, and has offsets

steps:                              # each: a trigger (at, after, every, when), one action, optionally for: and as:
  - {{id: crash, at: 5s, kill: leader(orders-0), as: victim}}
  - {{id: elected, after: crash, when: leader(orders-0) != $victim, timeout: 15s, note: A new leader is elected}}
  - {{id: back, after: elected + 5s, start: $victim}}

expect:                             # each: always, never, sometimes, eventually or finally
  - {{id: durable, finally: no-lost-acks}}
  - {{id: one-leader, always: one-leader-per-epoch}}
  - {{id: outage-seen, sometimes: leader(orders-0) == none}}     # proves that the fault had an effect
  - {{id: failover, eventually: leader(orders-0) != $victim, within: 12s, of: crash}}

variants:                           # a change to the scenario, and the verdicts that it changes
  acks-1:
    patch: {{clients: {{p1: {{acks: 1}}}}}}
    verdicts: {{durable: any}}        # holds, violated or any
"""


def register(app: typer.Typer) -> None:
    app.command("new")(new)


def new(
    file: Annotated[Path, typer.Argument(metavar="FILE", help="File to create, such as my-outage.yaml.")],
    source: Annotated[
        str | None, typer.Option("--from", metavar="NAME", help="Copy a bundled scenario, such as game-day.")
    ] = None,
    *,
    from_cluster: Annotated[
        bool, typer.Option("--from-cluster", help="Save a running cluster's latest experiment, and simulate it once.")
    ] = False,
    last: Annotated[
        str | None, typer.Option(metavar="DURATION", help="With --from-cluster: save this period instead, such as 10m.")
    ] = None,
    cluster: NameOption = DEFAULT,
) -> None:
    """Create a scenario file from a commented template, a bundled scenario, or what you did to a running cluster."""
    if from_cluster and source is not None:
        raise LabError("--from and --from-cluster name two sources.", "Leave one out.", USAGE)
    if last is not None and not from_cluster:
        raise LabError("--last chooses a period of a running cluster.", "Add --from-cluster.", USAGE)
    name = re.sub(r"[^a-z0-9]+", "-", file.stem.lower()).strip("-")
    if not re.fullmatch(r"[a-z][a-z0-9-]*", name):
        raise LabError(f"{file.stem!r} is not a valid scenario name.", "Begin it with a letter.", USAGE)
    if from_cluster:
        _save_experiment(file, name, cluster, None if last is None else _period_s(last))
        return
    shown = shlex.quote(str(file))
    create(file, _STARTER.format(file=shown, name=name) if source is None else _copy(source, name))
    typer.echo(f"{file}: run it with `fencepost run {shown}`")


def _save_experiment(file: Path, name: str, cluster: str, last_s: float | None) -> None:
    from fencepost.analysis.report.layout import wrapped
    from fencepost.cli.runs.process_setup import prepare
    from fencepost.scenario.saving.document import read_experiment
    from fencepost.scenario.saving.outcome import not_simulated, simulated

    prepare()
    experiment = read_experiment(cluster, name, last_s)
    draft = not_simulated(experiment, "the command was interrupted.").text
    create(file, draft)
    typer.echo(f"Saved {file}.")
    saved = simulated(experiment)
    if file.is_file() and file.read_bytes() != draft.encode():
        cause = f"{file} was edited during its simulation, and keeps that edit."
        raise LabError(cause, "To save the simulated version too, repeat the command with another name.", USAGE)
    write_named(file, saved.text)
    notes = [line for note in saved.notes for line in wrapped(note, 0, 2)]
    verdict = [line for remark in saved.verdict for line in wrapped(remark, 0, 2)]
    typer.echo("\n".join([*saved.comparison, "", *notes, "", *verdict]))
    typer.echo(f"Next: fencepost run {shlex.quote(str(file))} --why")


def _period_s(text: str) -> float:
    from fencepost.lab.experiment.recording import RETENTION_S
    from fencepost.lab.quantities import parse_duration_us

    remedy = "Write a period such as 90s or 10m."
    try:
        period_s = parse_duration_us(text) / US_PER_SECOND
    except ValueError:
        raise LabError(f"--last {text!r} is not a duration.", remedy, USAGE) from None
    if not 0 < period_s <= RETENTION_S:
        raise LabError(f"--last must be above 0, and at most {RETENTION_S / 60:g}m.", remedy, USAGE)
    return period_s


def _copy(source: str, name: str) -> str:
    """Return a known scenario's text under another name. Raises LabError."""
    from fencepost.scenario import ScenarioError
    from fencepost.scenario.library import known_scenario

    try:
        bundled = known_scenario(source)
    except ScenarioError as error:
        raise LabError(f"--from: {error}.", "Without --from you get a commented template.", USAGE) from None
    text = re.sub(r"^name: .*$", f"name: {name}", bundled.path.read_text(), count=1, flags=re.MULTILINE)
    # An exercise's lesson section contains the solution.
    return (
        re.sub(r"^lesson:\n(?:[ \n].*\n?)+", "", text, flags=re.MULTILINE)
        if bundled.is_exercise or bundled.is_mission
        else text
    )
