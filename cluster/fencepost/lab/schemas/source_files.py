"""What the readers of schemas that span files share."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path
from typing import Any

from fencepost.base.json_text import JsonError, read_exact, read_json
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.text_files import read_text

_STRING_OR_COMMENT = re.compile(r"""("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*')|//[^\n]*|/\*.*?\*/""", re.DOTALL)
_FOLDERS_MAX = 2000
"""Bounds the search for a misspelled type, which may start in a home directory."""


def read_json_file(path: Path, format_name: str) -> tuple[str, Any]:
    """Return the text and the value of a schema file. Raises LabError (usage)."""
    text = read_text(path)
    if format_name == "avro":  # Avro's Java parser allows comments, so schemas often start with a license
        text = without_comments(text)
    try:
        return text, read_exact(text) if format_name == "json" else read_json(text)
    except JsonError as error:
        remedy = f"The format {format_name} requires a JSON file."
        raise LabError(f"{path} is not JSON: {error}.", remedy, USAGE) from error


def without_comments(text: str) -> str:
    """Replace `//` and `/* */` comments with spaces, so that the rest keeps its lines and columns."""
    return _STRING_OR_COMMENT.sub(lambda match: match[1] or re.sub(r"[^\n]", " ", match[0]), text)


def absolute(path: Path) -> Path:
    """Return a path without `..`. Links are not followed, so that a linked file is beside its neighbors."""
    return Path(os.path.abspath(path))


def package_root(folder: Path, package: str) -> Path | None:
    """Return the folder that has `shop/v1`, if that is how `folder` ends and the package is `shop.v1`."""
    parts = tuple(package.split("."))
    return folder.parents[len(parts) - 1] if package and folder.parts[-len(parts) :] == parts else None


def files_below(folder: Path, suffix: str) -> Iterator[Path]:
    """Yield the files with a suffix in a folder and its subfolders, except hidden ones."""
    for parent, folders, names in islice(os.walk(folder), _FOLDERS_MAX):
        folders[:] = sorted(name for name in folders if not name.startswith("."))
        yield from (Path(parent, name) for name in sorted(names) if name.lower().endswith(suffix))


def layout(files: Iterable[Path], roots: Iterable[Path] = ()) -> dict[str, Path]:
    """Return files by their paths from the folder that has them all, and the `roots` from which they were found."""
    paths = list(files)
    top = os.path.commonpath([*(path.parent for path in paths), *roots])
    return {path.relative_to(top).as_posix(): path for path in paths}
