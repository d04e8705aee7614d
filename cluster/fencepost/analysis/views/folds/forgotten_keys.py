"""Removes the state keys of the topics, groups and transactional IDs that a running cluster's model has forgotten."""

from __future__ import annotations

from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.views.folds.frame import FrameBuilder
from fencepost.analysis.views.folds.partitions import GROUP_KEYS, KEYS_BY_PARTITION


def remove_forgotten_keys(out: FrameBuilder, gone: DeletedNames) -> None:
    """Remove them in the current frame. A page's earlier frames keep them."""
    for key, value in list(out.state.items()):
        if _is_about(key, gone):
            out.put(key, None)
        elif value and (unlisted := _unlisted(key, gone)):
            out.put(key, [name for name in value if name not in unlisted])
    drop_keys(lambda key: out.state[key] is None, out.state)


def _is_about(key: str, gone: DeletedNames) -> bool:
    kind, _, rest = key.partition("/")
    if kind in (*KEYS_BY_PARTITION, "fetched", "produced", "route", "spans"):
        partition, _, group = rest.partition("/")
        return gone.has_either(group if kind in GROUP_KEYS else None, partition.rpartition("-")[0])
    names = {"topic": gone.topics, "group": gone.groups, "member": gone.groups, "transaction": gone.transactional_ids}
    return rest.rpartition("/")[0] in names.get(kind, ())


def _unlisted(key: str, gone: DeletedNames) -> frozenset[str]:
    """Return the names to remove from a key's value, if that is a list of names."""
    if key.startswith("client/") and key.endswith(("/writes", "/reads")):
        return gone.topics
    return {"groups": gone.groups, "transactions": gone.transactional_ids}.get(key, frozenset())
