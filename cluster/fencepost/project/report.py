"""Describes a plan: as a list of single changes, and as the report that `up` prints."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from fencepost.analysis.wording import count
from fencepost.base.ids import is_internal_topic
from fencepost.lab.home import name_flag
from fencepost.project.brokers import broker_config_text
from fencepost.project.ownership import other_owners
from fencepost.project.plan import Plan
from fencepost.project.progress import BROKERS, Change, Step
from fencepost.project.state import CurrentState, DesiredState
from fencepost.project.topics import TopicPlanner

_NOT_IN_ROWS = (Step.ABORT_TRANSACTION, Step.DELETE_GROUP, Step.INTERIM_CONFIGS)
_OF_BROKERS = (Step.ADD_BROKERS, Step.BROKER_CONFIGS)


def changes_of(plan: Plan) -> Iterator[Change]:
    """Yield every change of a plan."""
    for name in plan.reset.transactions:
        yield Change(Step.ABORT_TRANSACTION, name, "aborted")
    for name in plan.reset.groups:
        yield Change(Step.DELETE_GROUP, name, "deleted")
    for name, held in plan.reset.topics.items():
        yield Change(Step.DELETE_TOPIC, name, f"deleted, with {held}")
    for name in plan.brokers:
        yield Change(Step.ADD_BROKERS, BROKERS, f"{name} added")
    for broker, configs in plan.configs.removals.items():
        for name, value in configs.items():
            yield Change(Step.BROKER_CONFIGS, BROKERS, f"{broker_config_text(name, value, None)} on {broker}", broker)
    for text in plan.configs.descriptions:
        yield Change(Step.BROKER_CONFIGS, BROKERS, text)
    for change in plan.topics:
        for name, value in change.interim_configs.items():
            yield Change(Step.INTERIM_CONFIGS, change.topic.name, f"{name} {value} until the topic's configs change")
        for step, text in change.descriptions:
            yield Change(step, change.topic.name, text)
    for fill in plan.fills:
        files, verb = fill.files, "completed to" if fill.is_resumed else "with"
        source = f" from {files.records_file.name}" if files.records_file else ""
        yield Change(Step.FILL, files.name, f"{verb} {count(files.checked_count())}{source}")
    for name, schemas in plan.schemas.items():
        for new in (each for each in schemas if each.schema_id is None):
            text = f"{new.schema.file.name} is version {new.version} of {new.schema.subject}"
            yield Change(Step.REGISTER_SCHEMA, name, text, new.schema.subject)


def report(state: CurrentState, desired: DesiredState, plan: Plan) -> dict[str, Any]:
    """Return the `changes` of `up --json`."""
    brokers = []
    stated = [change.topic.name for change in plan.topics]
    restored = _restored_topics(state, plan)
    topics = {name: restored.get(name, []) for name in stated}
    for change in changes_of(plan):
        is_in_restoring = change.subject in restored and change.step is not Step.REGISTER_SCHEMA
        if change.step in _OF_BROKERS:
            brokers.append(change.text)
        elif change.step not in _NOT_IN_ROWS and not is_in_restoring:
            topics.setdefault(change.subject, []).append(change.text)
    unstated = [name for name in state.image.topics if name not in topics and not is_internal_topic(name)]
    of_reset = {
        "deleted_groups": list(plan.reset.groups),
        "aborted_transactions": list(plan.reset.transactions),
        "active_faults": list(state.usage.faults),
    }
    return {
        "brokers": brokers,
        "topics": {name: descriptions for name, descriptions in topics.items() if descriptions},
        "unstated_topics": sorted(unstated) if desired.file else [],
        "notes": list(_notes(state, desired, plan)),
        **(of_reset if desired.resets else {}),
    }


def _restored_topics(state: CurrentState, plan: Plan) -> dict[str, list[str]]:
    """Describe the topics that a reset deletes and creates again."""
    planner = TopicPlanner(state.image, state.spec, plan.usable)
    counts = {fill.files.name: fill.files.checked_count() for fill in plan.fills}
    restored = {}
    for topic in (change.topic for change in plan.topics if change.topic.name in plan.reset.topics):
        result = f"back to its {count(counts[topic.name])}" if counts.get(topic.name) else "empty again"
        restored[topic.name] = [f"{result} (it had {plan.reset.topics[topic.name]})", *planner.differences(topic)]
    return restored


def _notes(state: CurrentState, desired: DesiredState, plan: Plan) -> Iterator[str]:
    for name in plan.unwritten:
        if owners := other_owners(state, desired, name):
            advice = (
                f"{name} belongs to {owners[0]}, so the records may be another project's. "
                "For a cluster of your own, add --name NAME and --port 0."
            )
        else:
            advice = "To start over, add --reset, which returns the whole cluster to the file."
        yield f"{name} was created with other records, and `up` writes them only once. {advice}"
    for fault in state.usage.faults:
        yield f"Fault {fault} is still active. A reset does not heal it: fencepost heal all{name_flag(state.name)}"
    for broker in desired.spec.brokers:
        has_own_version = broker.version not in ("", desired.spec.version)
        if state.broker_states.get(broker.name) == "removed" and not broker.joins_later:
            command = f"fencepost break add-broker {broker.name}{name_flag(state.name)}"
            yield f"{broker.name} was removed, and stays so. To undo that: {command}"
        elif broker.name in {*plan.brokers} - {*state.broker_states} and (broker.disk_bytes or has_own_version):
            yield f"{broker.name} needs a restart of the cluster to get its own capacity and version."
