"""Decode the files that users provide, and standard input.

Accepted are UTF-8 with or without a byte-order mark, UTF-16 with one, and Latin-1 for `.properties` files, as in Java.
Anything else is rejected with its line number, because a wrong guess would silently store garbage.
"""

from __future__ import annotations

import codecs
import gzip
import io
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import BinaryIO, cast

from fencepost.lab.errors import USAGE, LabError

FILE_BYTES_MAX = 16 << 20
"""The maximum size of a scenario or a schema. Histories and piped lines have no such limit."""

LIST_BYTES_MAX = 1 << 20
"""The maximum size of a `.properties` file or a plan, which are parsed line by line."""

LINE_CHARACTERS_MAX = 64 << 20
"""The maximum length of one line of a history or of standard input."""

_MARKS = ((codecs.BOM_UTF8, "utf-8"), (codecs.BOM_UTF16_LE, "utf-16-le"), (codecs.BOM_UTF16_BE, "utf-16-be"))
_CHUNK_BYTES = 1 << 16


def read_text(path: Path, *, or_latin_1: bool = False, bytes_max: int = FILE_BYTES_MAX) -> str:
    """Return a file's text, with `\\n` between its lines. Raises LabError (usage) if it cannot be read."""
    try:
        with path.open("rb") as file:
            content = file.read(bytes_max + 1)
    except OSError as error:
        raise LabError(f"{path} cannot be read: {error.strerror or error}.", "Name a text file.", USAGE) from error
    if len(content) > bytes_max:
        raise LabError(f"{path} is larger than {bytes_max >> 20} MiB.", "Check the file name.", USAGE)
    try:
        return "".join(_decoded(iter([content]), str(path)))
    except LabError:
        if or_latin_1 and b"\0" not in content:
            return _normalize_newlines(content.decode("latin-1"))
        raise


def text_lines(stream: BinaryIO, name: str) -> Iterator[str]:
    """Yield the lines of a stream as they arrive, without line endings.

    Raises LabError (usage) at the first undecodable line, after yielding all lines before it.
    """
    pending = ""
    for text in _decoded(iter(lambda: _read_some(stream), b""), name):
        *lines, rest = text.split("\n")
        for line in lines:
            yield pending + line
            pending = ""
        pending += rest
        if len(pending) > LINE_CHARACTERS_MAX:
            raise LabError(f"{name} has a line of more than {LINE_CHARACTERS_MAX >> 20} MiB.", "Split the line.", USAGE)
    if pending:
        yield pending


def _read_some(stream: BinaryIO) -> bytes:
    """Return the available bytes without waiting for more, because input may be interactive."""
    return stream.read1(_CHUNK_BYTES) if isinstance(stream, io.BufferedReader) else stream.read(_CHUNK_BYTES)


def plain_or_gzipped(path: Path) -> Path:
    """Return a path, or its `.gz` form if only that exists."""
    gzipped = Path(f"{path}.gz")
    return gzipped if gzipped.exists() and not path.exists() else path


def file_lines(path: Path) -> Iterator[str]:
    """Yield the lines of a file of any size, as `text_lines` does. It may be gzipped. Raises LabError (usage)."""
    try:
        with gzip.open(path) if path.suffix == ".gz" else path.open("rb") as file:
            yield from text_lines(cast("BinaryIO", file), str(path))
    except (EOFError, zlib.error, gzip.BadGzipFile) as error:
        raise LabError(f"{path} is not a valid gzip file: {error}.", "Copy or create it again.", USAGE) from error
    except OSError as error:
        raise LabError(f"{path} cannot be read: {error.strerror or error}.", "Name a text file.", USAGE) from error


def _decoded(chunks: Iterator[bytes], name: str) -> Iterator[str]:
    """Yield the text of some bytes, with `\\n` for every end of a line."""
    first = next(chunks, b"")
    while first and any(mark != first and mark.startswith(first) for mark, _ in _MARKS):
        more = next(chunks, b"")
        if not more:
            break
        first += more
    if first.startswith(codecs.BOM_UTF32_LE):
        raise _decode_error(name, 1, "is UTF-32")
    mark, encoding = next(((mark, encoding) for mark, encoding in _MARKS if first.startswith(mark)), (b"", "utf-8"))
    first = first.removeprefix(mark)
    if not mark and _looks_like_utf_16(first):
        raise _decode_error(name, 1, "is UTF-16 without a byte-order mark")
    decoder = io.IncrementalNewlineDecoder(codecs.getincrementaldecoder(encoding)(), translate=True)
    line = 1
    for chunk, is_last in _until_last(first, chunks):
        text, error = _decode(decoder.decode, chunk, is_last)
        yield text
        line += text.count("\n")
        if error is not None:
            raise _decode_error(name, line, f"is not {encoding.upper()}: {error}")


def _decode(decode: Callable[[bytes, bool], str], chunk: bytes, is_last: bool) -> tuple[str, str | None]:
    """Return the text of a chunk, and the reason if decoding stopped early."""
    try:
        return decode(chunk, is_last), None
    except UnicodeDecodeError as error:
        # `error.object` includes any bytes that the decoder buffered from the previous chunk.
        sound = error.object[: error.start].decode(error.encoding)
        wrong = " ".join(f"0x{byte:02X}" for byte in error.object[error.start : error.end])
        return _normalize_newlines(sound), f"{error.reason} ({wrong})"


def _until_last(first: bytes, chunks: Iterator[bytes]) -> Iterator[tuple[bytes, bool]]:
    yield first, False
    for chunk in chunks:
        yield chunk, False
    yield b"", True


def _looks_like_utf_16(start: bytes) -> bool:
    """Whether every other byte is zero, as in UTF-16 of Western text."""
    start = start[:64]
    return len(start) >= 4 and (not any(start[::2]) or not any(start[1::2]))


def _normalize_newlines(text: str) -> str:
    return text.replace("\r\n", "\n").replace("\r", "\n")


def _decode_error(name: str, line: int, reason: str) -> LabError:
    return LabError(f"{name}, line {line}, {reason}.", "Save it as UTF-8.", USAGE)
