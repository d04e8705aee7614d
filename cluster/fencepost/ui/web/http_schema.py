"""The request and response bodies of the HTTP API. They validate requests and generate the OpenAPI document."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.testing.expectations import DEFAULT_CHECK
from fencepost.testing.watching.intake import EVENTS

_HISTORY_EVENTS = dict.fromkeys(kind for kinds in EVENTS.values() for kind in kinds)


class _RequestBody(BaseModel):
    model_config = ConfigDict(extra="forbid", strict=True)  # a misspelled key must not weaken a test


class FaultRequest(_RequestBody):
    """A fault or an operator step, written as in a scenario."""

    verb: str = Field(json_schema_extra={"enum": [*BY_VERB]})
    targets: str | list[Any] | dict[str, Any] = Field(
        description="A selector, a link (SOURCE -> TARGET), the sides of a partition, or an operator step's mapping.",
        examples=["leader(orders-0)"],
    )
    options: dict[str, Any] = Field(default={}, examples=[{"latency": "300ms"}])
    for_: str | None = Field(default=None, alias="for", description="Heal it after this long.", examples=["10s"])
    as_: str | None = Field(default=None, alias="as", description="Bind $NAME to its targets. A kill binds $victim.")
    client_ids: list[str] = Field(default=[], description="Kafka client IDs that `targets` names.")
    optional: bool = Field(default=False, description="Let checks pass even if it hits nothing.")


class WaitRequest(_RequestBody):
    """A condition of the scenario language."""

    condition: str = Field(examples=["leader(orders-0) != $victim"])
    timeout: str = "30s"


class ChecksRequest(_RequestBody):
    """Invariants, conditions that must be true now, or entries of a scenario's `expect:`."""

    checks: list[str | dict[str, Any]] = Field(default=[DEFAULT_CHECK], min_length=1, max_length=200)
    timeout: str = Field(default="30s", description="How long to wait for elections and replication in progress.")


class VerifyRequest(_RequestBody):
    """What a consumer group must do with the input of this test."""

    goal: dict[str, Any] = Field(
        description="group and input, and optionally output, id, guarantee and the contract keys of `fencepost test`.",
        examples=[{"group": "billing", "input": "orders", "output": "invoices"}],
    )
    timeout: str = Field(default="30s", description="How long the application may take to finish.")


class ProcessedRequest(_RequestBody):
    """The position of a record that the application has finished."""

    topic: str
    partition: int = Field(ge=0, lt=2**31)
    offset: int = Field(ge=0, lt=2**63)
    group: str = Field(default="", description="The consumer group. Needed if several groups consume the topic.")
    timestamp: int = Field(default=-1, ge=-1, lt=2**63, description="It identifies the record if its offset is reused.")
    checksum: int = Field(default=-1, ge=-1, lt=2**32, description="The CRC-32 of its key, followed by its value.")


class HistoriesRequest(_RequestBody):
    """The calls of producers and consumers, and their results, in chronological order."""

    instances: dict[str, dict[str, str]] = Field(
        description="Each client object's role, and optionally its client, group, transactional_id and reset_policy.",
        examples=[{"shop#1": {"role": "producer", "client": "shop"}}],
    )
    events: list[dict[str, Any]] = Field(
        description="Each has an instance, a kind, and the fields of that kind: "
        + "; ".join(f"{kind.kind}({', '.join(kind.__struct_fields__)})" for kind in _HISTORY_EVENTS),
        examples=[[{"instance": "shop#1", "kind": "SendCalled", "serial": 0, "topic": "orders"}]],
    )


class Node(BaseModel):
    """A broker or a controller."""

    name: str
    id: int
    roles: list[str]
    state: str = Field(description="running, paused, unreachable, killed, stopped, removed or crashed")


class ClusterStatus(BaseModel):
    """The cluster and its nodes."""

    name: str
    bootstrap: str = Field(description="Kafka's bootstrap.servers")
    active_controller: str | None
    nodes: list[Node]


class Replica(BaseModel):
    """One replica. The offsets are null while its broker does not respond."""

    node: str
    log_end_offset: int | None
    high_watermark: int | None


class Partition(BaseModel):
    """A partition's leader and replicas."""

    topic: str
    partition: int
    leader: str | None
    leader_epoch: int
    isr: list[str]
    replicas: list[Replica]


class Fault(BaseModel):
    """An injected fault."""

    id: str
    verb: str
    targets: list[str] = Field(description="The nodes and clients that its selectors matched.")
    since_ms: int
    until_ms: int | None
    hits: int | None = Field(
        description="Affected messages, requests or disk operations; null if this verb does not count them."
    )
    clients_seen: list[str]
    warnings: list[str] = Field(default=[], description="What did not happen as stated, such as an ignored config.")


class WaitResult(BaseModel):
    """Whether the condition became true."""

    is_true: bool
    now: list[str] = Field(default=[], description="After a timeout: the condition's values and the partitions' state.")


class CheckOutcome(BaseModel):
    """The result of one check."""

    id: str
    statement: str
    outcome: str
    detail: str
    evidence: str


class ChecksResult(BaseModel):
    """The verdict. It also has the other fields of a run's result.json."""

    model_config = ConfigDict(extra="allow")

    verdict: Literal["as-expected", "different", "inconclusive"]
    checks: list[CheckOutcome]
    text: str = Field(description="The human-readable result, with the history of a lost or duplicated record.")


class Error(BaseModel):
    """Why a request was rejected."""

    cause: str
    remedy: str
