"""Turn the options of `fencepost test` into a service description, and reject bad ones before anything starts."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from pydantic import ValidationError

from fencepost.base.config.configs import Configs
from fencepost.base.errors import KafkaError
from fencepost.base.features import VERSION_CONFIG, parse_version, version_of_release
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.quantities import parse_duration_us
from fencepost.lab.schemas.formats import implied_format
from fencepost.lab.text_files import read_text
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.programs.program import Program
from fencepost.scenario.language.validation_errors import describe_error_detail
from fencepost.service.running.config_files import read_templates
from fencepost.service.suite.naming import file_name, service_name
from fencepost.service.suite.project import Project
from fencepost.service.suite.record_templates import TEMPLATES_MAX
from fencepost.service.suite.schedules import FaultSchedule, ServiceUnderTest

_JSON_START = re.compile(r"""\s*((//|#|```).*\n\s*)*(\{\s*["'}/]|\[\s*["'{\[\]/]|[{\[] *\n|\[[-\d.,\s]+\]\s*\Z)""")
"""Does not match text such as `{id},tea` or `[INFO] order {id}`."""

_VALUE_START = re.compile(r"[^\s,]")
_FLAGS = {"input-encoding": "format", "output-encoding": "output-format", "processes": "run", "sinks": "sink"}
_HELP = "See `fencepost test --help`."


def make_service(
    client: Document,
    schedules: Sequence[FaultSchedule],
    *,
    topics: Sequence[str] = (),
    outage: str | None = None,
    port: int = 0,
    name: str | None = None,
    parallel: bool | None = None,
    kafka_version: str = "",
    broker_configs: Mapping[str, str] | None = None,
    project: Project | None = None,
    unused: Sequence[str] = (),
    label: Callable[[str], str] = "--{}".format,
) -> ServiceUnderTest:
    """Check a program's scenario keys, in which options that were not given are empty. Raises LabError (usage).

    The options take precedence over the project file.
    """
    from fencepost.scenario.language.planning.planner import make_plan  # noqa: PLC0415 (slow, and --recheck plans nothing)

    client = _without_unset(client)
    if not {"output", "results", "sinks"} & set(client.get("verify", ())):
        remedy = "Name its topic with --output, or a command that prints the processed IDs with --results."
        raise LabError("Fencepost needs to know where the service writes.", remedy, USAGE)
    project = project or Project()
    kafka_version = kafka_version or project.cluster.version or ""
    broker_configs = {**project.broker_configs, **(broker_configs or {})}
    _check_cluster(kafka_version, broker_configs, label)
    try:
        program = Program.model_validate(client)
        read_templates(program)
        name = file_name(name) if name else service_name(program.run, Path(program.cwd or "."))
        service = ServiceUnderTest(name, client, _partitions(topics, project), outage, port, parallel)
        service = replace(
            service, kafka_version=kafka_version, broker_configs=broker_configs, project=project, unused=unused
        )
        parse_duration_us(outage or "0s")
        for schedule in schedules:
            make_plan(schedule.bind(service))
    except ValidationError as error:
        key = next((str(part) for part in error.errors()[0]["loc"] if part not in ("verify", "contract")), "")
        flag = f"{label(_FLAGS.get(key, key))}: " if key else ""
        raise LabError(f"{flag}{describe_problem(error)}", _HELP, USAGE) from None
    except ScenarioError as error:
        raise LabError(str(error), _HELP, USAGE) from None
    except ValueError as error:
        raise LabError(f"{label('outage')}: {error}", _HELP, USAGE) from None
    return service


def _check_cluster(version: str, configs: Mapping[str, str], label: Callable[[str], str]) -> None:
    try:
        Configs.of({**configs, VERSION_CONFIG: version and parse_version(version)})
    except KafkaError as error:
        raise LabError(f"{label('broker-config')}: {error.message}", _HELP, USAGE) from None
    except ValueError as error:
        raise LabError(f"{label('kafka-version')}: {error}", _HELP, USAGE) from None


def on_kafka(service: ServiceUnderTest, baseline: FaultSchedule, home: Path | None) -> ServiceUnderTest:
    """Return the service with the Apache Kafka in `home`, or the default one. Raises LabError."""
    from fencepost.lab.targets.kafka.distribution import find_distribution  # noqa: PLC0415

    if "compose" in service.client:
        remedy = "Remove --on kafka, or start the service with a command."
        raise LabError("Containers cannot reach the Apache Kafka that Fencepost starts.", remedy, USAGE)
    kafka = find_distribution(home)
    if service.kafka_version and service.kafka_version != version_of_release(kafka.release):
        cause = f"The test is for Kafka {service.kafka_version}, but this installation is {kafka.version}."
        raise LabError(cause, f"Pass --fetch-kafka {service.kafka_version}, or change --kafka-version.", USAGE)
    service = replace(service, kafka=kafka)
    if obstacle := baseline.kafka_obstacle(service):
        raise LabError(f"The baseline cannot run on Apache Kafka: {obstacle}.", "Correct that schedule.", USAGE)
    return service


def describe_problem(error: ValidationError) -> str:
    """Describe the first problem. YAML reads an unquoted `{bootstrap}` as a mapping."""
    problem = error.errors()[0]
    is_unquoted = isinstance(problem["input"], dict) and list(problem["input"].values()) == [None]
    return "put quotes around text that begins with {" if is_unquoted else describe_error_detail(problem)


def format_of(schema: Path | None, remedy: str = "Name it with --format or --output-format.") -> str | None:
    """Return the format that a schema file's suffix implies. Raises LabError (usage)."""
    return None if schema is None else implied_format(schema, remedy)


def read_samples(path: Path) -> list[str]:
    """Read input values: one per line, or a JSON array, or a series of JSON objects. Raises LabError (usage)."""
    text = read_text(path)
    if _JSON_START.match(text):
        samples = _json_samples(path, text)
    else:
        samples = [line for line in text.split("\n") if line.strip()]
    if not 0 < len(samples) <= TEMPLATES_MAX:
        raise LabError(f"{path} has {len(samples):,} records.", f"Use a sample of 1 to {TEMPLATES_MAX:,}.", USAGE)
    return samples


def _json_samples(path: Path, text: str) -> list[str]:
    """Parse JSON samples. Invalid JSON is an error, because its lines would look like filtered records."""
    # A bare placeholder is not JSON, so a number of the same length stands in for it.
    masked = re.sub(r"\{(id|n)\}", lambda match: "1" * len(match[0]), text)
    try:
        spans = _json_spans(masked, 0, len(masked))
        if len(spans) == 1 and masked[spans[0][0]] == "[":
            spans = _json_spans(masked, spans[0][0] + 1, spans[0][1] - 1)
    except (ValueError, RecursionError) as error:
        remedy = "Correct it, or pass input that is not JSON with --template."
        raise LabError(f"{path} is not valid JSON: {error}.", remedy, USAGE) from None
    values = [text[start:end] for start, end in spans]  # the original text keeps the digits of decimals
    return [json.loads(value) if value.startswith('"') else re.sub(r"\n\s*", "", value) for value in values]


def _json_spans(text: str, position: int, end: int) -> list[tuple[int, int]]:
    spans = []
    while value := _VALUE_START.search(text, position, end):
        _, position = json.JSONDecoder().raw_decode(text, value.start())
        spans.append((value.start(), position))
    return spans


def _without_unset(keys: Document) -> Document:
    kept: Document = {}
    for name, given in keys.items():
        value = _without_unset(given) if isinstance(given, dict) else given
        if name in ("contract", "sinks") and given:  # in these, a zero or an empty mapping is a value
            kept[name] = given
        elif name == "inputs" and given:  # a topic without settings of its own is still an input
            kept[name] = {topic: _without_unset(keys) for topic, keys in given.items()}
        elif value or value == "":
            kept[name] = str(value) if isinstance(value, Path) else value
    return kept


def _partitions(texts: Sequence[str], project: Project) -> dict[str, int]:
    """Return the partition counts of the project's topics and of those in `--topic`."""
    counts = project.partitions
    for text in texts:
        match = re.fullmatch(r"([^:]+)(?::([1-9][0-9]{0,3}))?", text)
        if match is None:
            raise LabError(f"--topic {text!r} is not valid.", "Write NAME or NAME:PARTITIONS, such as orders:6.", USAGE)
        counts[match[1]] = int(match[2] or counts.get(match[1], 2))
    return counts
