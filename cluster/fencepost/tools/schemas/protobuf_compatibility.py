"""Protobuf compatibility, by the rules of Confluent's registry: fields are matched by number, messages by name."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from google.protobuf.descriptor_pb2 import DescriptorProto
from google.protobuf.descriptor_pb2 import FieldDescriptorProto as Field

from fencepost.lab.schemas.protobuf_format import ProtobufFile
from fencepost.tools.schemas.comparison import Comparisons, Problem, SchemaSource

_TEXT = (Field.TYPE_STRING, Field.TYPE_BYTES)
_SAME_ENCODING = (
    (Field.TYPE_INT32, Field.TYPE_INT64, Field.TYPE_UINT32, Field.TYPE_UINT64, Field.TYPE_BOOL, Field.TYPE_ENUM),
    (Field.TYPE_SINT32, Field.TYPE_SINT64),
    (Field.TYPE_FIXED32, Field.TYPE_SFIXED32),
    (Field.TYPE_FIXED64, Field.TYPE_SFIXED64),
    _TEXT,
)


def protobuf_problems(reader: SchemaSource, writer: SchemaSource) -> Iterator[Problem]:
    """Yield why messages written with `writer` cannot be read with `reader`."""
    read, written = (ProtobufFile(source.text, source.imports).file for source in (reader, writer))
    if read.package != written.package:
        yield Problem(
            "package", f"the reader has {read.package or 'none'}, and the writer has {written.package or 'none'}"
        )
    yield from _declared(read.message_types_by_name, written.message_types_by_name, Comparisons())


def _declared(read: Any, written: Any, comparisons: Comparisons) -> Iterator[Problem]:
    for name, message in written.items():
        if _is_map(message):
            continue
        if name in read:
            yield from _compare(read[name], message, comparisons)
        else:
            yield Problem(message.full_name, "the reader does not have this message")


def _compare(reader: Any, writer: Any, comparisons: Comparisons) -> list[Problem]:
    return comparisons.once((reader.full_name, writer.full_name), _message(reader, writer, comparisons))


def _message(reader: Any, writer: Any, comparisons: Comparisons) -> Iterator[Problem]:
    read, written = reader.fields_by_number, writer.fields_by_number
    for number in sorted({*read, *written}):
        path = f"{writer.full_name}/{number}"
        if number in read and number in written:
            yield from _field(read[number], written[number], path, comparisons)
        elif _label(read[number] if number in read else written[number]) == "required":
            yield Problem(path, f"only the {'reader' if number in read else 'writer'} has this required field")
    before = _oneofs(writer)
    for name, numbers in _oneofs(reader).items():
        path = f"{writer.full_name}/{name}"
        origins = {
            next((old for old in before if number in before[old]), number) for number in numbers if number in written
        }
        if len(origins) > 1:
            yield Problem(path, "the reader's oneof combines fields that the writer can set together")
        renamed = [number for old in before if old in origins for number in before[old] if number not in read]
        for number in before.get(name, renamed):
            if number not in numbers:
                yield Problem(path, f"the reader's oneof does not have field {number}")
    yield from _declared(reader.nested_types_by_name, writer.nested_types_by_name, comparisons)


def _field(reader: Any, writer: Any, path: str, comparisons: Comparisons) -> Iterator[Problem]:
    labels = _label(reader), _label(writer)
    if reader.type != writer.type and not any(
        reader.type in types and writer.type in types for types in _SAME_ENCODING
    ):
        read, written = (Field.Type.Name(field.type).removeprefix("TYPE_").lower() for field in (reader, writer))
        yield Problem(path, f"the reader's type {read} cannot read the writer's {written}")
    elif reader.message_type is not None:
        read, written = _local_name(reader.message_type), _local_name(writer.message_type)
        if read == written:
            yield from _compare(reader.message_type, writer.message_type, comparisons)
        else:
            yield Problem(path, f"the reader's type {read} is not the writer's {written}")
    elif reader.type not in _TEXT and labels[0] != labels[1] and (all(labels) or labels[1] == "repeated"):
        yield Problem(path, f"the reader's numeric field is {labels[0] or 'singular'}, and the writer's is {labels[1]}")


def _label(field: Any) -> str:
    """Return the label that the field has in the .proto file, if any."""
    declared = _declaration(field.containing_type).field[field.index]
    if declared.label != Field.LABEL_OPTIONAL:
        return "required" if declared.label == Field.LABEL_REQUIRED else "repeated"
    return "optional" if declared.proto3_optional or (field.has_presence and not field.containing_oneof) else ""


def _oneofs(message: Any) -> dict[str, list[int]]:
    """Return the field numbers of each oneof, except the synthetic oneofs of proto3's optional fields."""
    return {
        oneof.name: [field.number for field in oneof.fields] for oneof in message.oneofs if not _label(oneof.fields[0])
    }


def _declaration(message: Any) -> DescriptorProto:
    declaration = DescriptorProto()
    message.CopyToProto(declaration)
    return declaration


def _is_map(message: Any) -> bool:
    return bool(message.GetOptions().map_entry)


def _local_name(message: Any) -> str:
    return "<map>" if _is_map(message) else str(message.full_name.removeprefix(f"{message.file.package}."))
