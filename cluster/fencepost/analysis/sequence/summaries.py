"""One-line summaries of messages. Any other API is summarized by its errors and partitions."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from fencepost.analysis.cluster.event_text import Name
from fencepost.analysis.wording import count, first_few, span
from fencepost.protocol.capture.message import CapturedMessage, Fields, errors_in, partitions_in, structs_in

_ITEMS_MAX = 3
_OFFSET_NAMES = {-1: "latest", -2: "earliest"}


def summary(message: CapturedMessage, name: Name, partition: str = "") -> str:
    """Return what a message contains. With a `partition`, others are left out and its name is not repeated."""
    fields = message.fields
    if not fields:
        return ""
    key = message.api, message.is_response
    parts = [(where, part) for where, part in partitions_in(fields) if partition in ("", where)]
    if key in _OF_PARTITION and parts:
        texts = [(where, _errors(part) or _OF_PARTITION[key](part, name)) for where, part in parts]
        text = _few(text if partition else f"{where}: {text}" for where, text in texts)
        return f"{text}, acks={'all' if fields['acks'] < 0 else fields['acks']}" if "acks" in fields else text
    if errors := _errors(fields):
        return errors
    if key in _OF_MESSAGE:
        return _OF_MESSAGE[key](fields, name)
    return "ok" if message.is_response else _few(where for where, _ in parts)


def _errors(fields: Fields) -> str:
    return ", ".join(errors_in(fields))


def _few(texts: Iterable[str]) -> str:
    distinct = list(dict.fromkeys(texts))
    return "; ".join(first_few(distinct, _ITEMS_MAX))


def _isr(members: Iterable[int], name: Name) -> str:
    return f"ISR [{', '.join(map(name, members))}]"


def _leader(node_id: int, name: Name) -> str:
    return "no leader" if node_id < 0 else f"leader {name(node_id)}"


def _entries(indexes: list[int]) -> str:
    if not indexes:
        return "no entries"
    return f"{'entry' if len(indexes) == 1 else 'entries'} {span(indexes[0], indexes[-1] + 1)}"


def _fetched(part: Fields, _: Name) -> str:
    if part.get("diverging"):
        return f"diverges: leader epoch {part['diverging_epoch']} ends at {part['diverging_end_offset']}"
    records = "no records"
    if batches := part["records"]:
        first, last = batches[0]["base_offset"], batches[-1]["last_offset"]
        records = f"{'record' if first == last else 'records'} {span(first, last + 1)}"
    return f"{records}, high watermark {part['high_watermark']}"


def _committed(part: Fields, _: Name) -> str:
    return "no committed offset" if part["committed_offset"] < 0 else f"offset {part['committed_offset']}"


def _vote(fields: Fields) -> str:
    return "pre-vote" if fields["pre_vote"] else "vote"


def _vote_request(fields: Fields, _: Name) -> str:
    last_entry = f"{fields['last_log_index']} of term {fields['last_log_term']}"
    return f"{_vote(fields)}, term {fields['term']}, last entry {last_entry}"


def _append(fields: Fields, _: Name) -> str:
    entries = _entries([entry["index"] for entry in fields["entries"]])
    if fields["entries"]:
        entries += f" after {fields['prev_log_index']} of term {fields['prev_log_term']}"
    return f"term {fields['term']}, {entries}, commit {fields['leader_commit']}"


def _install_snapshot(fields: Fields, _: Name) -> str:
    if part := fields.get("part"):
        return f"up to entry {part['last_index']}, {_chunk(part['chunk'])}"
    return f"up to entry {fields['snapshot']['last_index']}"


def _chunk(chunk: Fields) -> str:
    return f"from byte {chunk['position']} of {chunk['total_bytes']}" if chunk["data"] else "heartbeat"


def _appended(fields: Fields, _: Name) -> str:
    if position := fields.get("received", {}).get("position"):
        return f"has {position} bytes of the snapshot"
    if fields["success"]:
        return f"has up to {fields['match_index']}"
    if fields["reject_index"]:
        return f"rejected: no match at entry {fields['reject_index']}"
    return f"rejected: the term is {fields['term']}"


def _heartbeat_response(fields: Fields, _: Name) -> str:
    if fields["should_shut_down"]:
        return "may shut down"
    return "fenced" if fields["is_fenced"] else "not fenced"


def _partition_change(part: Fields, name: Name) -> str:
    changes = [_leader(part["leader"], name)] if "leader" in part else []
    if (isr := part.get("isr")) is not None:
        changes.append(_isr(isr["ids"] if isinstance(isr, dict) else isr, name))
    return ", ".join(changes) or "replicas changed"


def _metadata_update(fields: Fields, _: Name) -> str:
    chunk = f", {_chunk(fields['chunk'])}" if "chunk" in fields else ""
    if fields["snapshot_offset"]:
        return f"snapshot up to entry {fields['snapshot_offset']}{chunk}"
    entries = _entries([entry["offset"] for entry in fields["entries"]])
    records = [record for struct in structs_in(fields) for record in struct.get("records", ())]
    kinds = _few(kind.replace("_", " ") for record in records for kind in record)
    return f"{entries}: {kinds}" if kinds else entries + chunk


def _joined(fields: Fields, _: Name) -> str:
    generation = f"generation {fields['generation_id']}"
    return f"{generation}, leads {count(len(fields['members']), 'member')}" if fields["members"] else generation


def _sync(fields: Fields, _: Name) -> str:
    generation = f"generation {fields['generation_id']}"
    return f"{generation}, {count(len(fields['assignments']), 'assignment')}" if fields["assignments"] else generation


def _partition_lists(topics: object) -> str:
    """Describe structs that have a topic and a list of partition numbers."""
    structs = (struct for struct in structs_in(topics) if "partitions" in struct)
    lists = (
        f"{topic.get('topic') or topic.get('name') or topic.get('topic_id')} {topic['partitions']}" for topic in structs
    )
    return _few(lists) or "nothing"


def _member_heartbeat(fields: Fields, _: Name) -> str:
    epoch = fields["member_epoch"]
    if epoch <= 0:
        return "leaves" if epoch else "joins"
    owned = fields.get("topic_partitions")
    return f"epoch {epoch}" if owned is None else f"epoch {epoch}, owns {_partition_lists(owned)}"


def _member_assignment(fields: Fields, _: Name) -> str:
    epoch, assignment = fields["member_epoch"], fields["assignment"]
    return f"epoch {epoch}" if assignment is None else f"epoch {epoch}, gets {_partition_lists(assignment)}"


def _coordinators(fields: Fields, name: Name) -> str:
    return _few(f"coordinator {name(struct['node_id'])}" for struct in structs_in(fields) if "node_id" in struct)


def _markers(fields: Fields, _: Name) -> str:
    return f"{'commit' if fields['is_commit'] else 'abort'} in {_few(where for where, _ in partitions_in(fields))}"


_Summaries = dict[tuple[str, bool], Callable[[Fields, Name], str]]
"""By API and whether the message is a response."""

_OF_PARTITION: _Summaries = {
    ("Produce", False): lambda part, _: count(sum(batch["count"] for batch in part["records"] or ())),
    ("Produce", True): lambda part, _: f"stored at offset {part['base_offset']}",
    ("Fetch", False): lambda part, _: f"offset {part['fetch_offset']}" if "fetch_offset" in part else "removed",
    ("Fetch", True): _fetched,
    ("AlterPartition", False): lambda part, name: _isr((member["broker_id"] for member in part["new_isr"]), name),
    ("AlterPartition", True): lambda part, name: _isr(part["isr"], name),
    ("FollowMetadata", True): _partition_change,
    ("Metadata", True): lambda part, name: _leader(part["leader_id"], name),
    ("OffsetCommit", False): lambda part, _: f"offset {part['committed_offset']}",
    ("TxnOffsetCommit", False): lambda part, _: f"offset {part['committed_offset']}",
    ("ListOffsets", False): lambda part, _: _OFFSET_NAMES.get(part["timestamp"], f"timestamp {part['timestamp']}"),
    ("ListOffsets", True): lambda part, _: f"offset {part.get('offset')}",
    ("OffsetFetch", True): _committed,
}

_OF_MESSAGE: _Summaries = {
    ("Fetch", False): lambda *_: "same offsets",
    ("Fetch", True): lambda *_: "no records",
    ("RequestVote", False): _vote_request,
    ("RequestVote", True): lambda fields, _: f"{_vote(fields)} {'granted' if fields['granted'] else 'rejected'}",
    ("AppendEntries", False): _append,
    ("AppendEntries", True): _appended,
    ("InstallSnapshot", False): _install_snapshot,
    ("TimeoutNow", False): lambda fields, _: f"term {fields['term']}",
    ("RegisterBroker", True): lambda fields, _: f"broker epoch {fields['broker_epoch']}",
    ("BrokerHeartbeat", False): lambda fields, _: "wants to shut down" if fields["want_shut_down"] else "",
    ("BrokerHeartbeat", True): _heartbeat_response,
    ("FollowMetadata", False): lambda fields, _: f"from entry {fields['next_offset']}",
    ("FollowMetadata", True): _metadata_update,
    ("CreateTopics", False): lambda fields, _: _few(topic["name"] for topic in fields["topics"]),
    ("FindCoordinator", True): _coordinators,
    ("JoinGroup", False): lambda fields, _: fields["group_id"] + ("" if fields["member_id"] else ", as a new member"),
    ("JoinGroup", True): _joined,
    ("SyncGroup", False): _sync,
    ("SyncGroup", True): lambda *_: "its assignment",
    ("Heartbeat", False): lambda fields, _: f"generation {fields['generation_id']}",
    ("LeaveGroup", False): lambda fields, _: fields["group_id"],
    ("ConsumerGroupHeartbeat", False): _member_heartbeat,
    ("ConsumerGroupHeartbeat", True): _member_assignment,
    ("ShareGroupHeartbeat", False): _member_heartbeat,
    ("ShareGroupHeartbeat", True): _member_assignment,
    ("InitProducerId", False): lambda fields, _: fields["transactional_id"] or "",
    ("InitProducerId", True): lambda fields, _: f"producer {fields['producer_id']}, epoch {fields['producer_epoch']}",
    ("AddPartitionsToTxn", False): lambda fields, _: _partition_lists(fields),
    ("AddOffsetsToTxn", False): lambda fields, _: f"group {fields['group_id']}",
    ("EndTxn", False): lambda fields, _: "commit" if fields["committed"] else "abort",
    ("WriteMarkers", False): _markers,
}
