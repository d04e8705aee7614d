"""The schemas of the API versions that Kafka 4.0 removed (KIP-896), and of those that releases after 4.2 added.

kio has the schemas of Kafka 4.2. Each of the others is derived from the nearest of those, by a list of changes.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field, fields, make_dataclass
from types import GenericAlias, MappingProxyType
from typing import Any, NamedTuple, get_args
from uuid import UUID

from kio import index

from fencepost.protocol.wire.api_keys import ApiKey
from fencepost.protocol.wire.schema import default_of, without_none


class _Added(NamedTuple):
    """A field that the base version lacks. It takes the position of the field that it `replaces`, or else the last."""

    annotation: Any
    kafka_type: str
    default: Any
    replaces: str = ""
    before: str = ""
    """If set, the field precedes this one."""


_DROPPED = None

_Changes = Mapping[str, _Added | None]
"""By the path of a field, such as `topics.partitions.offset`. A request still has the default of a dropped field."""


class _Derivation(NamedTuple):
    base_version: int
    request: _Changes = MappingProxyType({})
    response: _Changes = MappingProxyType({})
    drops_tagged_fields: bool = False


_NO_THROTTLE: _Changes = {"throttle_time": _DROPPED}
_TOPIC_ID: _Changes = {"topics.topic_id": _Added(UUID | None, "uuid", None, replaces="name")}
_NO_CURRENT_EPOCH: _Changes = {"topics.partitions.current_leader_epoch": _DROPPED}
_NO_TRANSACTIONAL_ID: _Changes = {"transactional_id": _DROPPED}
_NO_APPEND_TIME: _Changes = {"responses.partition_responses.log_append_time": _DROPPED}
_NO_FETCH_LIMIT: _Changes = {"max_bytes": _DROPPED, "isolation_level": _DROPPED}
_NO_TRANSACTIONS: _Changes = {
    "responses.partitions.last_stable_offset": _DROPPED,
    "responses.partitions.aborted_transactions": _DROPPED,
}

DERIVATIONS: Mapping[tuple[int, int], _Derivation] = {
    # --- removed in 4.0 ---
    (ApiKey.PRODUCE, 0): _Derivation(3, _NO_TRANSACTIONAL_ID, {**_NO_THROTTLE, **_NO_APPEND_TIME}),
    (ApiKey.PRODUCE, 1): _Derivation(3, _NO_TRANSACTIONAL_ID, _NO_APPEND_TIME),
    (ApiKey.PRODUCE, 2): _Derivation(3, _NO_TRANSACTIONAL_ID),
    (ApiKey.FETCH, 0): _Derivation(4, _NO_FETCH_LIMIT, {**_NO_THROTTLE, **_NO_TRANSACTIONS}),
    (ApiKey.FETCH, 1): _Derivation(4, _NO_FETCH_LIMIT, _NO_TRANSACTIONS),
    (ApiKey.FETCH, 2): _Derivation(4, _NO_FETCH_LIMIT, _NO_TRANSACTIONS),
    (ApiKey.FETCH, 3): _Derivation(4, {"isolation_level": _DROPPED}, _NO_TRANSACTIONS),
    (ApiKey.LIST_OFFSETS, 0): _Derivation(
        1,
        {"topics.partitions.max_num_offsets": _Added(int, "int32", 1)},
        {
            "topics.partitions.timestamp": _DROPPED,
            "topics.partitions.old_style_offsets": _Added(tuple[int, ...], "int64", (), replaces="offset"),
        },
    ),
    (ApiKey.OFFSET_COMMIT, 0): _Derivation(
        2, dict.fromkeys(("generation_id_or_member_epoch", "member_id", "retention_time"), _DROPPED)
    ),
    (ApiKey.OFFSET_COMMIT, 1): _Derivation(
        2,
        {
            "retention_time": _DROPPED,
            "topics.partitions.commit_timestamp": _Added(int, "int64", -1, before="committed_metadata"),
        },
    ),
    (ApiKey.OFFSET_FETCH, 0): _Derivation(1),
    (ApiKey.CREATE_TOPICS, 0): _Derivation(
        2, {"validate_only": _DROPPED}, {**_NO_THROTTLE, "topics.error_message": _DROPPED}
    ),
    (ApiKey.CREATE_TOPICS, 1): _Derivation(2, response=_NO_THROTTLE),
    (ApiKey.DELETE_TOPICS, 0): _Derivation(1, response=_NO_THROTTLE),
    (ApiKey.OFFSET_FOR_LEADER_EPOCH, 0): _Derivation(
        2, _NO_CURRENT_EPOCH, {**_NO_THROTTLE, "topics.partitions.leader_epoch": _DROPPED}
    ),
    (ApiKey.OFFSET_FOR_LEADER_EPOCH, 1): _Derivation(2, _NO_CURRENT_EPOCH, _NO_THROTTLE),
    (ApiKey.WRITE_TXN_MARKERS, 0): _Derivation(1, drops_tagged_fields=True),
    (ApiKey.DESCRIBE_ACLS, 0): _Derivation(1, {"pattern_type_filter": _DROPPED}, {"resources.pattern_type": _DROPPED}),
    (ApiKey.CREATE_ACLS, 0): _Derivation(1, {"creations.resource_pattern_type": _DROPPED}),
    (ApiKey.DELETE_ACLS, 0): _Derivation(
        1, {"filters.pattern_type_filter": _DROPPED}, {"filter_results.matching_acls.pattern_type": _DROPPED}
    ),
    (ApiKey.DESCRIBE_CONFIGS, 0): _Derivation(
        1,
        {"include_synonyms": _DROPPED},
        {
            "results.configs.is_default": _Added(bool, "bool", False, replaces="config_source"),
            "results.configs.synonyms": _DROPPED,
        },
    ),
    (ApiKey.ALTER_REPLICA_LOG_DIRS, 0): _Derivation(1),
    (ApiKey.DESCRIBE_LOG_DIRS, 0): _Derivation(1),
    # --- added in 4.3 ---
    (ApiKey.DESCRIBE_LOG_DIRS, 5): _Derivation(4, response={"results.is_cordoned": _Added(bool, "bool", False)}),
    # --- added in 4.4 ---
    (ApiKey.API_VERSIONS, 5): _Derivation(
        4, {"cluster_id": _Added(str | None, "string", None), "node_id": _Added(int, "int32", -1)}
    ),
    (ApiKey.TXN_OFFSET_COMMIT, 6): _Derivation(5, _TOPIC_ID, _TOPIC_ID),
    (ApiKey.DELETE_GROUPS, 3): _Derivation(2, response={"results.error_message": _Added(str | None, "string", None)}),
}
"""By API key and version."""


def derived_request(api_key: int, version: int) -> Any:
    """Return the class of a request in `DERIVATIONS`."""
    derivation = DERIVATIONS[api_key, version]
    base = index.load_request_schema(api_key, derivation.base_version)
    return _derived_class(
        base, derivation.request, is_flexible=base.__flexible__ and not derivation.drops_tagged_fields
    )


def derived_response(api_key: int, version: int) -> Any:
    """Return the class of a response in `DERIVATIONS`."""
    derivation = DERIVATIONS[api_key, version]
    base = index.load_response_schema(api_key, derivation.base_version)
    return _derived_class(
        base, derivation.response, is_flexible=base.__flexible__ and not derivation.drops_tagged_fields
    )


def _derived_class(base: Any, changes: _Changes, *, is_flexible: bool) -> Any:
    """Return a message class like kio's `base`, with the changes applied to it and to its nested structs."""
    declared = {
        base_field.name: (
            _derived_type(base_field.type, _nested(changes, base_field.name), is_flexible=is_flexible),
            field(default=base_field.default, metadata=base_field.metadata),
        )
        for base_field in fields(base)
    }
    defaults = {base_field.name: default_of(base_field) for base_field in fields(base)}
    names = list(declared)
    attributes: dict[str, Any] = {"__flexible__": is_flexible}
    for name, added in changes.items():
        if "." in name:
            continue
        if added is None:
            names.remove(name)
            attributes[name] = defaults[name]
            continue
        declared[name] = added.annotation, field(default=added.default, metadata={"kafka_type": added.kafka_type})
        if added.replaces:
            names[names.index(added.replaces)] = name
        else:
            names.insert(names.index(added.before) if added.before else len(names), name)
    specifications = [(name, *declared[name]) for name in names]
    return make_dataclass(base.__name__, specifications, namespace=attributes, frozen=True, slots=True, kw_only=True)


def _nested(changes: _Changes, name: str) -> _Changes:
    prefix = f"{name}."
    return {path.removeprefix(prefix): change for path, change in changes.items() if path.startswith(prefix)}


def _derived_type(annotation: Any, changes: _Changes, *, is_flexible: bool) -> Any:
    """Return a field's type. In these APIs, every nested struct is the element of an array."""
    array, is_nullable = without_none(annotation)
    element = next(iter(get_args(array)), None)
    if not hasattr(element, "__flexible__"):
        return annotation
    derived = GenericAlias(tuple, (_derived_class(element, changes, is_flexible=is_flexible), ...))
    return derived | None if is_nullable else derived
