"""Protobuf serialization: binary in records, the JSON mapping on the console, and a .proto file as the schema.

A schema can define several messages. Confluent's wire format selects one with a path of indexes, outermost first: the
count and then each index, as zigzag varints. A single zero byte is shorthand for the first message.

The hidden entry message of a map field has an index too. Generated code has it at the place of the field, but
Confluent's parser of .proto text puts it after the nested messages. Where that matters, text spells the entry out.
"""

from __future__ import annotations

import base64
import importlib.util
import json
import os
import re
import tempfile
from collections.abc import Iterator, Mapping
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any

from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.installation import install_advice
from fencepost.lab.schemas.message_names import with_message
from fencepost.lab.schemas.source_files import without_comments

if TYPE_CHECKING:
    from google.protobuf.descriptor import Descriptor
    from google.protobuf.descriptor_pb2 import DescriptorProto, FileDescriptorProto, FileDescriptorSet

_FILE = "fencepost-schema.proto"  # must not be the name of an import
_REASON = re.compile(rf"{re.escape(_FILE)}:(\d+):(\d+): (?!Interpreting non ascii)(.*)")
_IMPORT = re.compile(r"""\bimport\s*(?:public\s*|weak\s*)?["']([^"']+)["']\s*;""")
_MAP_FIELD = re.compile(r"\bmap\s*<")
_EXPLICIT_ENTRY = re.compile(r"(\bmessage\s+(\w+Entry)\s*\{[^{}]*?)option\s+map_entry\s*=\s*true\s*;")

_PACKAGES = {"google/protobuf/": "", "google/type/": "", "confluent/": "confluent_kafka.schema_registry."}
"""Imports that need no reference, and the Python package that has their descriptors."""


class ProtobufFile:
    """A compiled .proto file with its imports."""

    def __init__(self, text: str, imports: Mapping[str, str], *, is_generated: bool = False) -> None:
        """`text` and each of `imports` is a .proto file or its descriptor in base64. Raises LabError (usage).

        `is_generated` numbers the messages as the code that is generated from `text` does.
        """
        from google.protobuf.descriptor_pool import DescriptorPool

        self.text = text
        self._pool = DescriptorPool()
        files: dict[str, FileDescriptorProto] = {}
        for name, imported in imports.items():
            _describe(imported, name, files)
        self._proto = _describe(text, _FILE, files, is_generated=is_generated)
        try:
            for file in files.values():
                self._pool.Add(file)
        except TypeError as error:
            raise LabError(
                f"Invalid Protobuf descriptor: {error}", "Correct the schema or its references.", USAGE
            ) from error
        self.file = self._pool.FindFileByName(_FILE)

    def descriptor(self) -> str:
        """Return the file's descriptor in base64, the form that Confluent's Python client uses."""
        return base64.b64encode(self._proto.SerializeToString()).decode()

    def canonical_text(self, *, keeps_indexes: bool = True) -> str:
        """Return the file as text that does not depend on comments, layout or the form in which it was given."""
        from fencepost.lab.schemas.protobuf_text import proto_text

        return proto_text(self._proto, self._pool, keeps_indexes=keeps_indexes)


def as_generated(text: str, imports: Mapping[str, str]) -> str:
    """Return the text to register for a .proto file, so that its indexes are those that serializers write.

    Raises LabError (usage).
    """
    if not _MAP_FIELD.search(text):
        return text
    file = ProtobufFile(text, imports, is_generated=True)
    explicit = file.canonical_text()
    return text if explicit == file.canonical_text(keeps_indexes=False) else explicit


def imported_names(text: str) -> list[str]:
    """Return the names of the files that a .proto file imports."""
    return _IMPORT.findall(without_comments(text))


class ProtobufSchema(ProtobufFile):
    """A .proto file and the message type of the records."""

    def __init__(self, text: str, message: str | None, imports: Mapping[str, str]) -> None:
        """`message` defaults to the first one. Raises LabError (usage)."""
        super().__init__(text, imports)
        self._messages = list(_messages(self.file))
        if not self._messages:
            raise LabError("The .proto file has no message.", "Write one: message Order { string id = 1; }", USAGE)
        self._is_default = message is None
        self._chosen = self._messages[0][1] if message is None else self.named(message)
        self._indexes = write_indexes(next(indexes for indexes, each in self._messages if each is self._chosen))

    @property
    def message(self) -> str:
        """The full name of the message type that it encodes."""
        return str(self._chosen.full_name)

    def encode(self, text: str, *, framed: bool) -> bytes:
        """Turn JSON into Protobuf. Raises ValueError."""
        from google.protobuf.json_format import ParseError
        from google.protobuf.message import EncodeError

        message = _new(self._chosen)
        try:
            self._parse(text, message)
            content: bytes = message.SerializeToString()
        except (ParseError, EncodeError) as error:
            raise ValueError(str(error)) from error
        return self._indexes + content if framed else content

    def _parse(self, text: str, message: Any) -> None:
        from google.protobuf.json_format import Parse

        Parse(text, message, descriptor_pool=self._pool)

    def decode(self, payload: bytes, *, framed: bool) -> str:
        """Convert Protobuf to JSON. If `framed`, leading indexes select the message type. Raises ValueError."""
        from google.protobuf.json_format import MessageToDict
        from google.protobuf.message import DecodeError

        descriptor, start = self._chosen, 0
        if framed:
            indexes, start = read_indexes(payload)
            descriptor = self._indexed(indexes)
        message = _new(descriptor)
        try:
            message.ParseFromString(payload[start:])
            value = MessageToDict(message, always_print_fields_with_no_presence=True, descriptor_pool=self._pool)
        except (DecodeError, TypeError) as error:  # TypeError: an Any holds a message that the schema lacks
            raise ValueError(str(error)) from error
        return self._format(value, descriptor)

    def _format(self, value: Any, descriptor: Descriptor) -> str:
        return json.dumps(value, ensure_ascii=False, separators=(",", ":"))

    def messages(self) -> dict[str, Descriptor]:
        """Return all messages by their full names."""
        return {descriptor.full_name: descriptor for _, descriptor in self._messages}

    def named(self, name: str) -> Descriptor:
        """Find a message by its full name, its name in the package, or any unique ending. Raises LabError (usage)."""
        messages = self.messages()
        for full_name in (name.removeprefix("."), f"{self.file.package}.{name}"):
            if full_name in messages:
                return messages[full_name]
        matches = [full_name for full_name in messages if full_name.endswith(f".{name}")]
        if len(matches) > 1:
            raise LabError(f"The .proto file has several messages {name}.", f"Write {' or '.join(matches)}.", USAGE)
        if not matches:
            cause = f"The .proto file has no message {shown(name)}." if name else "The name of the message is empty."
            raise LabError(cause, f"The file has {', '.join(messages)}.", USAGE)
        return messages[matches[0]]

    def selection_advice(self, file_name: str, text: str) -> str:
        """For a value that does not fit the default message, say how to select another. Empty if there is none."""
        if not self._is_default:
            return ""
        others = [descriptor for _, descriptor in self._messages[1:]]
        fitting = (descriptor for descriptor in others if self._fits(text, descriptor))
        top_level = (descriptor for descriptor in others if descriptor.containing_type is None)
        if (example := next(chain(fitting, top_level), None)) is None:
            return ""
        name = with_message(file_name, example.full_name.removeprefix(f"{self.file.package}."))
        return f"{self._chosen.name} is the first message of {file_name}. To use another, name it, as in {name}."

    def _fits(self, text: str, descriptor: Descriptor) -> bool:
        from google.protobuf.json_format import ParseError

        try:
            self._parse(text, _new(descriptor))
        except (ParseError, ValueError, RecursionError):
            return False
        return True

    def _indexed(self, indexes: list[int]) -> Descriptor:
        for message_indexes, descriptor in self._messages:
            if message_indexes == indexes:
                return descriptor
        raise ValueError(f"the schema has no message with the indexes {indexes}")


def write_indexes(indexes: list[int]) -> bytes:
    """Encode message indexes in Confluent's wire format."""
    if indexes == [0]:
        return b"\0"
    return b"".join(_varint(number << 1) for number in (len(indexes), *indexes))


def read_indexes(payload: bytes) -> tuple[list[int], int]:
    """Return the message indexes and the position of the message. Raises ValueError if they are truncated."""
    position = 0

    def number() -> int:
        nonlocal position
        value = shift = 0
        while True:
            if position >= len(payload):
                raise ValueError("the message indexes are truncated")
            byte = payload[position]
            position += 1
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return (value >> 1) ^ -(value & 1)

    count = number()
    return ([number() for _ in range(count)] if count else [0]), position


def _varint(number: int) -> bytes:
    encoded = bytearray()
    while number >= 0x80:
        encoded.append(number & 0x7F | 0x80)
        number >>= 7
    encoded.append(number)
    return bytes(encoded)


def _messages(container: Any, outer: tuple[int, ...] = ()) -> Iterator[tuple[list[int], Descriptor]]:
    """Yield every message of a file and those inside it, each with its indexes, in the file's order."""
    inner = container.nested_types if outer else container.message_types_by_name.values()
    for index, message in enumerate(inner):
        if not message.GetOptions().map_entry:
            yield [*outer, index], message
            yield from _messages(message, (*outer, index))


def _new(descriptor: Descriptor) -> Any:
    from google.protobuf.message_factory import GetMessageClass

    return GetMessageClass(descriptor)()


def _describe(
    text: str, name: str, files: dict[str, FileDescriptorProto], *, is_generated: bool = False
) -> FileDescriptorProto:
    """Return a file's descriptor; add it to `files`, after those that it imports."""
    described = _parse_descriptor(text)
    for imported in imported_names(text) if described is None else described.dependency:
        _add_well_known(imported, files)
    if described is None:
        *needed, described = _compiled(_EXPLICIT_ENTRY.sub(r"\1", text), name, files).file  # protoc rejects the option
        explicit = {entry for _, entry in _EXPLICIT_ENTRY.findall(text)}
        for message in described.message_type:
            _place_map_entries(message, explicit, is_generated=is_generated)
        for file in needed:
            files.setdefault(file.name, file)
    described.name = name
    return files.setdefault(name, described)


def _place_map_entries(message: DescriptorProto, explicit: set[str], *, is_generated: bool) -> None:
    """Mark the entries that the text spells out, and move the others to where Confluent's parser puts them."""
    if not is_generated:
        message.nested_type.sort(key=lambda nested: nested.options.map_entry)
    for nested in message.nested_type:
        if nested.name in explicit and [field.name for field in nested.field] == ["key", "value"]:
            nested.options.map_entry = True
        _place_map_entries(nested, explicit, is_generated=is_generated)


def is_serialized(text: str) -> bool:
    """Return whether a schema is a descriptor in base64 instead of a .proto file."""
    return _parse_descriptor(text) is not None


def _parse_descriptor(text: str) -> FileDescriptorProto | None:
    """Read a descriptor in base64, which is what some clients register."""
    from google.protobuf.descriptor_pb2 import FileDescriptorProto
    from google.protobuf.message import DecodeError

    try:
        return FileDescriptorProto.FromString(base64.b64decode(text, validate=True))
    except (ValueError, DecodeError):
        return None


def is_well_known(name: str) -> bool:
    """Whether an import is a standard file, such as google/type/date.proto."""
    return name.startswith(tuple(_PACKAGES))


def is_installed(name: str) -> bool:
    """Whether an import is a standard file that needs no copy."""
    try:
        return is_well_known(name) and importlib.util.find_spec(_module_of(name)) is not None
    except ImportError:  # not even its package is installed
        return False


def _module_of(name: str) -> str:
    package = next(package for prefix, package in _PACKAGES.items() if name.startswith(prefix))
    return package + name.removesuffix(".proto").replace("/", ".") + "_pb2"


def _add_well_known(name: str, files: dict[str, FileDescriptorProto]) -> None:
    """If an import is a standard file such as google/type/date.proto, add it to `files` after its own imports."""
    from google.protobuf.descriptor_pb2 import FileDescriptorProto

    if name in files or not is_well_known(name):
        return
    try:
        module = importlib.import_module(_module_of(name))
    except ImportError as error:
        remedy = f"Supply the file, or install the standard ones. {install_advice('confluent-kafka[protobuf]>=2.8')}"
        raise LabError(f"The imported file {name} is missing.", remedy, USAGE) from error
    file = FileDescriptorProto.FromString(module.DESCRIPTOR.serialized_pb)
    for imported in file.dependency:
        _add_well_known(imported, files)
    file.name = name
    files[name] = file


def _compiled(text: str, name: str, compiled_files: Mapping[str, FileDescriptorProto]) -> FileDescriptorSet:
    """Return the descriptors of a file and of all that it imports, itself last. Raises LabError (usage)."""
    import grpc_tools
    from google.protobuf.descriptor_pb2 import FileDescriptorSet

    well_known = Path(grpc_tools.__file__).parent / "_proto"
    with tempfile.TemporaryDirectory() as directory:
        source, imports, target = (Path(directory) / name for name in (_FILE, "imports", "descriptors"))
        source.write_text(text, encoding="utf-8")
        imports.write_bytes(FileDescriptorSet(file=compiled_files.values()).SerializeToString())
        reason = _run_compiler(
            [
                "protoc",
                f"-I{directory}",
                f"-I{well_known}",
                f"--descriptor_set_in={imports}",
                "--include_imports",
                f"--descriptor_set_out={target}",
                _FILE,
            ]
        )
        if reason is not None:
            file = "The .proto file" if name == _FILE else f"{name}, which it imports,"
            raise LabError(f"{file} does not compile: {reason}", "Correct the schema: protobuf.dev.", USAGE)
        return FileDescriptorSet.FromString(target.read_bytes())


def _run_compiler(arguments: list[str]) -> str | None:
    """Run protoc and return its first error, or None. It is C++ code that writes directly to file descriptor 2."""
    from grpc_tools import protoc

    with tempfile.TemporaryFile() as output:
        stderr = os.dup(2)
        os.dup2(output.fileno(), 2)
        try:
            code = protoc.main(arguments)
        finally:
            os.dup2(stderr, 2)
            os.close(stderr)
        if code == 0:
            return None
        output.seek(0)
        reasons = output.read().decode(errors="replace")
    match = _REASON.search(reasons)
    return shown(reasons) if match is None else f"line {match[1]}, column {match[2]}: {match[3]}"
