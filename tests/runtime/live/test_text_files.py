"""Text files from editors, Windows and spreadsheets are decoded. Undecodable ones are rejected with a line number."""

from __future__ import annotations

import io
from pathlib import Path

import pytest

from fencepost.lab import LabError
from fencepost.lab.text_files import FILE_BYTES_MAX, LIST_BYTES_MAX, file_lines, read_text, text_lines

TEXT = "first\nGröße\n\nlast"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_text_is_independent_of_encoding_and_line_endings(tmp_path: Path, encoding: str, end: str) -> None:
    path = tmp_path / "file"
    path.write_bytes(TEXT.replace("\n", end).encode(encoding))
    assert read_text(path) == TEXT
    assert list(file_lines(path)) == TEXT.split("\n")


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        ("a\nb\nGröße\n".encode("latin-1"), "line 3, is not UTF-8"),
        (TEXT.encode("utf-16-le"), "line 1, is not UTF-8, or UTF-16 with a byte-order mark"),
        ("a\nb".encode("utf-16-be"), "line 1, is not UTF-8"),
        ("a\nb".encode("utf-32"), "line 1, is not UTF-8"),
        ("a\n語".encode()[:-1], "line 2, is not UTF-8"),
        (b"x" * (FILE_BYTES_MAX + 1), "is larger than 16 MiB"),
    ],
)
def test_undecodable_text_is_rejected_with_line_number(tmp_path: Path, content: bytes, cause: str) -> None:
    path = tmp_path / "file"
    path.write_bytes(content)
    with pytest.raises(LabError) as rejected:
        read_text(path)
    assert cause in rejected.value.cause
    assert len(str(rejected.value)) < 300


def test_lists_have_a_lower_size_limit(tmp_path: Path) -> None:
    path = tmp_path / "file"
    path.write_bytes(b"x" * (LIST_BYTES_MAX + 1))
    with pytest.raises(LabError, match="is larger than 1 MiB"):
        read_text(path, bytes_max=LIST_BYTES_MAX)


def test_lines_before_undecodable_line_are_yielded_first() -> None:
    lines = text_lines(io.BufferedReader(io.BytesIO(b"one\ntwo\nthr\xffee\nfour\n")), "Standard input")
    assert [next(lines), next(lines)] == ["one", "two"]
    with pytest.raises(LabError, match="Standard input, line 3, is not UTF-8"):
        next(lines)


def test_piped_utf_16_without_a_mark_is_rejected_unless_nul_is_allowed() -> None:
    with pytest.raises(LabError, match="Standard input, line 1, is not UTF-8"):
        list(text_lines(io.BytesIO("a=b".encode("utf-16-le")), "Standard input"))
    assert list(text_lines(io.BytesIO(b"key\0value"), "Standard input", allows_nul=True)) == ["key\0value"]


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("text", ["a\n", "first\nsecond\n"])
def test_records_in_a_wide_encoding_are_rejected_before_the_first_is_sent(encoding: str, text: str) -> None:
    lines = text_lines(io.BytesIO(text.encode(encoding)), "Standard input", allows_nul=True)
    with pytest.raises(LabError, match="line 1, is not UTF-8"):
        next(lines)


@pytest.mark.parametrize("lines", [["k\0v"], ["", "a"], ["a", "\0"]])
def test_records_may_contain_nul(lines: list[str]) -> None:
    content = "".join(f"{line}\n" for line in lines).encode()
    assert list(text_lines(io.BytesIO(content), "Standard input", allows_nul=True)) == lines


def test_a_short_first_line_is_not_held_back() -> None:
    """Interactive input arrives one line at a time, and a line can be shorter than a three-byte byte-order mark."""

    given = [b"a\n"]

    class Typed(io.RawIOBase):
        def readable(self) -> bool:
            return True

        def readinto(self, buffer: memoryview) -> int:
            assert given, "the first line is read before the second one is requested"
            line = given.pop(0)
            buffer[: len(line)] = line
            return len(line)

    assert next(text_lines(io.BufferedReader(Typed()), "Standard input")) == "a"
