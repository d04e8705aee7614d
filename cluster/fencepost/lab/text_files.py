"""Decode the files that users provide, and standard input.

Accepted are UTF-8 with or without a byte-order mark, and UTF-16 with one. Anything else is rejected with its line
number, because a wrong guess would silently store garbage.

A file that is read here is an input of the current command, so `output_files` does not replace it.
"""

from __future__ import annotations

import codecs
import gzip
import io
import os
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from itertools import chain
from pathlib import Path
from typing import BinaryIO, cast

import webencodings

from fencepost.lab.errors import USAGE, LabError

FILE_BYTES_MAX = 16 << 20
"""The maximum size of a scenario or a schema. Histories and piped lines have no such limit."""

LIST_BYTES_MAX = 1 << 20
"""The maximum size of a `.properties` file or a plan, which are parsed line by line."""

LINE_CHARACTERS_MAX = 64 << 20
"""The maximum length of one line of a history or of standard input."""

_BYTE_ORDER_MARK = "\ufeff"
_CHUNK_BYTES = 1 << 16

_inputs: ContextVar[set[Path]] = ContextVar("inputs")


class UnreadableFile(LabError):
    """A file cannot be read as text. `problem` is the cause without the file's name and the full stop."""

    problem = ""


@contextmanager
def tracking_inputs() -> Iterator[None]:
    """Remember the files that are read during one command."""
    token = _inputs.set(set())
    try:
        yield
    finally:
        _inputs.reset(token)


def note_input(path: Path) -> None:
    """Count a file as an input although it is read later, in another process or by another program."""
    _inputs.get(set()).add(path.absolute())


def is_input(path: Path) -> bool:
    """Whether the current command reads a file, under this name or through a link."""
    return os.path.exists(path) and any(os.path.exists(read) and path.samefile(read) for read in _inputs.get(set()))


def read_text(path: Path, *, bytes_max: int = FILE_BYTES_MAX) -> str:
    """Return a file's text, with `\\n` between its lines. Raises LabError (usage) if it cannot be read."""
    note_input(path)
    try:
        with path.open("rb") as file:
            content = file.read(bytes_max + 1)
    except OSError as error:
        raise _cannot_be_read(path, error) from error
    if len(content) > bytes_max:
        raise _unreadable(f"{path} ", f"is larger than {bytes_max >> 20} MiB", "Check the file name.")
    return "".join(_decoded(io.BytesIO(content), str(path)))


def text_lines(stream: BinaryIO, name: str, *, allows_nul: bool = False) -> Iterator[str]:
    """Yield the lines of a stream as they arrive, without line endings.

    Raises LabError (usage) at the first undecodable line, after yielding all lines before it.
    """
    pending = ""
    for text in _decoded(stream, name, allows_nul=allows_nul):
        *lines, rest = text.split("\n")
        for line in lines:
            yield pending + line
            pending = ""
        pending += rest
        if len(pending) > LINE_CHARACTERS_MAX:
            raise LabError(f"{name} has a line of more than {LINE_CHARACTERS_MAX >> 20} MiB.", "Split the line.", USAGE)
    if pending:
        yield pending


def plain_or_gzipped(path: Path) -> Path:
    """Return a path, or its `.gz` form if only that exists."""
    gzipped = Path(f"{path}.gz")
    return gzipped if gzipped.exists() and not path.exists() else path


def file_lines(path: Path) -> Iterator[str]:
    """Yield the lines of a file of any size, as `text_lines` does. It may be gzipped. Raises LabError (usage)."""
    note_input(path)
    try:
        with gzip.open(path) if path.suffix == ".gz" else path.open("rb") as file:
            yield from text_lines(cast("BinaryIO", file), str(path))
    except (EOFError, zlib.error, gzip.BadGzipFile) as error:
        raise LabError(f"{path} is not a valid gzip file: {error}.", "Copy or create it again.", USAGE) from error
    except OSError as error:
        raise _cannot_be_read(path, error) from error


def _decoded(stream: BinaryIO, name: str, *, allows_nul: bool = False) -> Iterator[str]:
    """Yield the text of a stream, with `\\n` for every end of a line."""
    chunks = iter(lambda: stream.readline(_CHUNK_BYTES), b"")
    first = next(chunks, b"")
    _, encoding = webencodings.decode(first, webencodings.UTF8)  # its iter_decode would hold back a short typed line
    newlines = io.IncrementalNewlineDecoder(None, translate=True)
    line = 1
    try:
        for index, chunk in enumerate(codecs.iterdecode(chain([first], chunks), encoding.name)):
            text = newlines.decode(chunk if index else chunk.removeprefix(_BYTE_ORDER_MARK))
            starts_half_nul = index == 0 and text.count("\0") >= len(text) // 2  # as a wider encoding does
            if "\0" in text and (starts_half_nul or not allows_nul):
                raise _not_text(name, line + text.count("\n", 0, text.index("\0")))
            line += text.count("\n")
            yield text
    except UnicodeDecodeError as error:
        raise _not_text(name, line) from error
    yield newlines.decode("", final=True)


def _not_text(name: str, line: int) -> UnreadableFile:
    return _unreadable(f"{name}, ", f"line {line}, is not UTF-8, or UTF-16 with a byte-order mark", "Save it as UTF-8.")


def _cannot_be_read(path: Path, error: OSError) -> UnreadableFile:
    return _unreadable(f"{path} ", f"cannot be read: {error.strerror or error}", "Name a text file.")


def _unreadable(subject: str, problem: str, remedy: str) -> UnreadableFile:
    error = UnreadableFile(f"{subject}{problem}.", remedy, USAGE)
    error.problem = problem
    return error
