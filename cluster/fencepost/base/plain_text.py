"""Escapes and truncates client-supplied text for logs and terminals.

Newlines could forge log lines, terminal codes could hide them, and a very long name would crowd out the rest.
"""

from __future__ import annotations

import re

SHOWN_LENGTH_MAX = 200
"""Characters shown of one name. Topic names can have 249, which is too long to read."""

_CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")
"""What a terminal acts on, including changes of the text's direction. Tabs and line feeds are layout."""


def without_controls(text: str) -> str:
    """Return lines for a terminal, with control characters escaped as in Python."""
    return _CONTROL.sub(lambda control: ascii(control[0])[1:-1], text)


def shown(text: str | None, length_max: int = SHOWN_LENGTH_MAX) -> str:
    """Return text on one line, with unprintable characters escaped as in Python, truncated if it is long."""
    if text is None:
        return "(no name)"
    plain = text[:length_max]
    if not plain.isprintable():
        plain = "".join(character if character.isprintable() else ascii(character)[1:-1] for character in plain)
    return plain if len(text) <= length_max else f"{plain}... ({len(text)} characters)"


def spreadsheet_text(text: str) -> str:
    """Return text for a CSV cell, with a leading apostrophe if a spreadsheet would evaluate it as a formula."""
    return f"'{text}" if text.lstrip().startswith(("=", "+", "-", "@")) or text.startswith(("\t", "\r")) else text
