"""Diagnose a program that fails to start working, as early as the evidence allows."""

from __future__ import annotations

import re
from collections.abc import Sequence

from fencepost.base.addresses import split_host_and_port
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import ClientDisconnected, RecordsFetched
from fencepost.lab.errors import LabError
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.live_activity import LiveActivity
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.running.deployment import Deployment
from fencepost.service.running.surroundings import BOOTSTRAP_VARIABLES
from fencepost.service.running.traffic import Traffic
from fencepost.service.verdict.comparison.final_values import ID_HINT, has_updates
from fencepost.service.verdict.evidence.facts import describe_status
from fencepost.service.verdict.observed import observed_facts

ADDRESS_HINT = "Read the address from BOOTSTRAP_SERVERS, pass {bootstrap} as an argument, or use --port 9092."
_INPUT_HINT = "If it expects other input, describe that with --template or --sample."
_DELAY_HINT = "If its output is delayed, raise --start-timeout."
_EXITS_MAX = 2
_EXITS_MAX_AFTER_BASELINE = 4
_UNMATCHED_MAX = 20
_AFTER_COMMIT_S = 15.0
_WRONG_ADDRESS_S = 10.0
_USUAL_ADDRESS = re.compile(r"[\w.-]+:[1-3]?909[2-4]\b")


def with_facts(
    error: LabError, activity: LiveActivity, inputs: Sequence[TrackedInput], *, sees_inside: bool
) -> LabError:
    """Add what the program did to a start-up error."""
    facts = observed_facts(activity, inputs, sees_inside=sees_inside)
    return LabError(f"{error.cause}\n{facts}", error.remedy, error.exit_code)


def address_hint(deployment: Deployment) -> str:
    """Say how the program was given the cluster's address, because a list of brokers can be what broke it."""
    program = deployment.program
    automatic = [] if program.compose else [name for name in BOOTSTRAP_VARIABLES if name not in program.env]
    names = [*automatic, *(name for name, value in program.env.items() if "{bootstrap}" in value)]
    if not names:
        return ADDRESS_HINT
    return (
        f"Fencepost set {', '.join(names)} to a list of brokers. If the program takes only one address, "
        "pass {broker}, as in --env KAFKA_BROKERS={broker}. If it reads none of these variables, pass {bootstrap} "
        "as an argument or in --env, or use --port 9092."
    )


def foreign_address(log: list[str], bootstrap: str) -> str:
    """Return a broker address in a log that is not the cluster's, unless the log also has one that is."""
    ports = [split_host_and_port(address)[1] for address in bootstrap.split(",")]
    text = "\n".join(log)
    match = _USUAL_ADDRESS.search(text)
    return "" if match is None or any(f":{port}" in text for port in ports) else match[0]


def address_error(verify: Verify, deployment: Deployment, bootstrap: str, waited_s: float) -> LabError | None:
    """Return an error for a program that has not connected and seems to look for Kafka elsewhere."""
    if waited_s < _WRONG_ADDRESS_S or "start_timeout" in verify.model_fields_set:
        return None
    if not (address := foreign_address(deployment.instances[0].log_tail(), bootstrap)):
        return None
    cause = f"The program did not connect, and its log names {address}, which is not the test cluster."
    return deployment.error(cause, f"{address_hint(deployment)} To wait longer, set --start-timeout.")


def exit_error(deployment: Deployment, activity: LiveActivity) -> LabError | None:
    """Return an error for a program that keeps failing, or that failed on its first input."""
    exits = [event for _, event in activity.exits()]
    has_input = bool(activity.select(RecordsFetched))
    # After a baseline, the service is known to accept its input, so an early exit is a crash like any other.
    verify = deployment.program.verify
    has_worked = verify is not None and verify.learned.cycle is not None
    if len(exits) < (_EXITS_MAX_AFTER_BASELINE if has_worked else 1 if has_input else _EXITS_MAX):
        return None
    stage = "before its first output" if activity.client_ids else "before it connected"
    remedy = "It must keep running in the foreground."
    remedy = _INPUT_HINT if has_input else remedy if activity.client_ids else f"{remedy} {address_hint(deployment)}"
    cause = f"The program exited with {describe_status(exits[-1].status)} {stage}."
    return _error(deployment, activity, cause, remedy)


def _error(deployment: Deployment, activity: LiveActivity, cause: str, remedy: str) -> LabError:
    """Return an error that names a request for which a broker closed the connection, if there was one."""
    closed = [event for event in activity.events(ClientDisconnected) if event.reason]
    if not closed:
        return deployment.error(cause, remedy)
    for_removed_requests = [event for event in closed if event.older_release]
    last = (for_removed_requests or closed)[-1]
    remedy = "Apache Kafka 4 rejects such a request too. Upgrade the client, or turn off the feature that sends it."
    if last.older_release:
        remedy = (
            f"Apache Kafka 4 rejects such a request too, but {last.older_release} serves it. "
            f"Pass --kafka-version {last.older_release}, or upgrade the client."
        )
    return deployment.error(f"{cause} A broker closed its connection: {shown(last.reason, 300)}.", remedy)


def has_only_unknown_output(activity: LiveActivity, traffic: Traffic, *, is_late: bool) -> bool:
    """Whether there is enough evidence that the program's output carries no IDs."""
    count = len(traffic.seen.unmatched_us)
    is_updating = bool(activity.commits) and has_updates(traffic.tracker.unmatched)
    return count >= _UNMATCHED_MAX or (count > 0 and is_late) or is_updating


def unknown_output_error(traffic: Traffic) -> LabError:
    """Return the error for output that carries no IDs and is not an aggregate."""
    first, records = traffic.tracker.unmatched[0], traffic.records
    example = f"key {shown(repr(first.key))}, value {shown(records.value_text(first))}"
    cause = f"The program's output carries no input's ID (such as {records.first_id}): {example}"
    return LabError(f"{cause}\n{records.decoding_error}".rstrip(), ID_HINT)


def silence_error(
    verify: Verify, deployment: Deployment, activity: LiveActivity, traffic: Traffic, *, waited_s: float, is_late: bool
) -> LabError | None:
    """Return an error for a program without output, `waited_s` after its latest start-up milestone."""
    written = sorted({batch.event.topic for batch in activity.batches})
    fetched = sorted({fetch.topic for fetch in activity.events(RecordsFetched)})
    writes_elsewhere = written and activity.commits and set(written).isdisjoint([*fetched, *verify.output])
    is_misdirected = writes_elsewhere and verify.main_output and "start_timeout" not in verify.model_fields_set
    if not is_late and not (is_misdirected and waited_s > _AFTER_COMMIT_S):
        return None
    if not activity.client_ids:
        cause = f"The program did not connect within {waited_s:.0f} s."
        remedy = f"{address_hint(deployment)} If it starts slowly, raise --start-timeout."
    elif verify.input is not None and verify.input not in fetched:
        cause = f"The program connected, but read nothing from {verify.input}."
        remedy = "Check --input, and create other topics that it needs with --topic."
    elif letters := [output for entry in traffic.tracker.inputs for output in traffic.tracker.dead_letters(entry)]:
        cause = f"The program has no normal output, and sent its input to {letters[0].topic}."
        remedy = _INPUT_HINT
    elif verify.results is not None:
        if traffic.results_error:
            return traffic.results_error
        cause = f"The results command prints no input's ID (such as {traffic.records.first_id})."
        remedy = f"Check --results. {_INPUT_HINT} {_DELAY_HINT}"
    else:
        cause, remedy = _explain_no_output(verify, written)
    return _error(deployment, activity, cause, remedy)


def _explain_no_output(verify: Verify, written: list[str]) -> tuple[str, str]:
    cause = f"The program wrote nothing to {', '.join(verify.destinations)}"
    if not set(written).isdisjoint(verify.output):
        return f"{cause} that it committed.", "Check that it commits its transactions."
    if verify.sinks and not written:
        address = f"http://{{{next(iter(verify.sinks))}}}"
        return f"{cause}.", f"Give it the address {address}. Only requests such as POST or PUT count. {_INPUT_HINT}"
    if written:
        return f"{cause}, but it wrote to {', '.join(written)}.", f"Check --output. {_DELAY_HINT}"
    hint = _INPUT_HINT if verify.has_input else "If it reads a topic, name it with --input."
    return f"{cause}.", f"{hint} {_DELAY_HINT}"
