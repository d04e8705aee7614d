"""Diagnose a program that fails to start working, as early as the evidence allows."""

from __future__ import annotations

import re

from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import ProduceAppended, RecordsFetched
from fencepost.lab.errors import LabError
from fencepost.scenario.language.program import Verify
from fencepost.scenario.service.activity import Activity
from fencepost.scenario.service.deployment import Deployment
from fencepost.scenario.service.findings import describe_status
from fencepost.scenario.service.traffic import Traffic

ADDRESS_HINT = "Read the address from BOOTSTRAP_SERVERS, pass {bootstrap} as an argument, or use --port 9092."
_INPUT_HINT = "If it expects other input, describe that with --template or --sample."
_EXITS_MAX = 2
_UNMATCHED_MAX = 20
_AFTER_COMMIT_S = 15.0
_WRONG_ADDRESS_S = 10.0
_USUAL_ADDRESS = re.compile(r"[\w.-]+:[1-3]?909[2-4]\b")


def foreign_address(log: list[str], bootstrap: str) -> str:
    """Return a broker address in a log that is not the cluster's, unless the log also has one that is."""
    ports = [address.rpartition(":")[2] for address in bootstrap.split(",")]
    text = "\n".join(log)
    found = _USUAL_ADDRESS.search(text)
    return "" if found is None or any(f":{port}" in text for port in ports) else found[0]


def address_error(verify: Verify, deployment: Deployment, bootstrap: str, waited_s: float) -> LabError | None:
    """Return an error for a program that has not connected and seems to look for Kafka elsewhere."""
    if waited_s < _WRONG_ADDRESS_S or "start_timeout" in verify.model_fields_set:
        return None
    if not (address := foreign_address(deployment.instances[0].log_tail(), bootstrap)):
        return None
    cause = f"The program did not connect, and its log names {address}, which is not the test cluster."
    return deployment.error(cause, f"{ADDRESS_HINT} To wait longer, set --start-timeout.")


def exit_error(deployment: Deployment, activity: Activity) -> LabError | None:
    """Return an error for a program that keeps failing, or that failed on its first input."""
    exits = [event for _, event in activity.exits()]
    has_input = bool(activity.timed(RecordsFetched))
    if len(exits) < (1 if has_input else _EXITS_MAX):
        return None
    stage = "before its first output" if activity.client_ids else "before it connected"
    remedy = _INPUT_HINT if has_input else f"It must keep running in the foreground. {ADDRESS_HINT}"
    return deployment.error(f"The program exited with {describe_status(exits[-1].status)} {stage}.", remedy)


def silence_error(
    verify: Verify, deployment: Deployment, activity: Activity, traffic: Traffic, *, waited_s: float, is_late: bool
) -> LabError | None:
    """Return an error for a program without usable output, `waited_s` after its latest start-up milestone."""
    unmatched = traffic.ledger.unmatched
    if unmatched and (is_late or len(unmatched) >= _UNMATCHED_MAX):
        example = f"key {shown(repr(unmatched[0].key))}, value {shown(traffic.records.value_text(unmatched[0]))}"
        cause = f"The program's output carries no input's ID (such as {traffic.records.first_id}): {example}"
        remedy = "Say where the ID is with --id or --output-id, and how to decode it with --output-format."
        return LabError(f"{cause}\n{traffic.records.decoding_error}".rstrip(), remedy)
    written = sorted({batch.topic for batch in activity.events(ProduceAppended)})
    fetched = sorted({fetch.topic for fetch in activity.events(RecordsFetched)})
    is_idle = activity.commits and set(written).isdisjoint([*fetched, *verify.output]) and waited_s > _AFTER_COMMIT_S
    if not is_late and not is_idle:
        return None
    if not activity.client_ids:
        remedy = f"{ADDRESS_HINT} If it starts slowly, raise --start-timeout."
        return deployment.error(f"The program did not connect within {waited_s:.0f} s.", remedy)
    if verify.input is not None and verify.input not in fetched:
        remedy = "Check --input, and create other topics that it needs with --topic."
        return deployment.error(f"The program connected, but read nothing from {verify.input}.", remedy)
    if verify.results is not None:
        cause = f"The results command prints no input's ID (such as {traffic.records.first_id})."
        return traffic.results_error or deployment.error(cause, f"Check --results. {_INPUT_HINT}")
    cause = f"The program wrote nothing to {', '.join(verify.output)}"
    if not set(written).isdisjoint(verify.output):
        return deployment.error(f"{cause} that it committed.", "Check that it commits its transactions.")
    if written:
        return deployment.error(f"{cause}, but it wrote to {', '.join(written)}.", "Check --output.")
    return deployment.error(f"{cause}.", _INPUT_HINT if verify.input else "If it reads a topic, name it with --input.")
