"""A copy is named after its original and the attempt that made it (`p1-000123@t1.7`), and may be copied again."""

from __future__ import annotations

import re

_COPY = re.compile(r"(.*?)(?:@\d+)?@[^@/]+")
"""A transactional producer's record also has a suffix, but with a slash."""


def original_name(value: str) -> str | None:
    """Return the name of the record that a value is a copy of, such as `p1-000123` for `p1-000123@t1.7`, or None."""
    match = _COPY.fullmatch(value)
    return None if match is None else match[1]
