"""The form `FILE.proto#Name`, which selects a Protobuf message wherever a schema file is named."""

from __future__ import annotations

import re
from pathlib import Path

_WITH_MESSAGE = re.compile(r"(?P<file>.*\.proto)#(?P<message>[^/.]*|[\w.]+)", re.IGNORECASE)


def split_message(name: str | Path) -> tuple[Path, str | None]:
    """Return the file and the message, if one is named. Any other `#` is part of the path."""
    match = _WITH_MESSAGE.fullmatch(str(name))
    return (Path(name), None) if match is None else (Path(match["file"]), match["message"])


def is_proto_file(name: Path) -> bool:
    """Whether `#Name` can follow a file's name, or does. The console tools also read Protobuf from other files."""
    file, _ = split_message(name)
    return file.suffix.lower() == ".proto"


def with_message(file: str, message: str | None) -> str:
    """The inverse of `split_message`."""
    return file if message is None else f"{file}#{message}"
