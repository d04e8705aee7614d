"""The IDs of input that a user's test wrote. They can be any text, so the test's goal says where they are."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import re2

from fencepost.service.recording.fields import field_text
from fencepost.service.recording.records import IdMatch, ServiceRecord, location_of
from fencepost.service.recording.value_formats import json_field, json_text


@dataclass(frozen=True, slots=True)
class GivenIdFormat:
    """The fields that hold the ID. If there is a `pattern`, its first group, or else its whole match, is the ID."""

    input_field: str
    output_field: str
    dead_letter_field: str | None = None
    pattern: str = ""


class GivenIds:
    """The `IdScheme` of a goal. `numbers` has the input for each ID."""

    def __init__(self, id_format: GivenIdFormat, numbers: Mapping[str, int]) -> None:
        self._format = id_format
        self._numbers = numbers
        self._pattern = re2.compile(id_format.pattern) if id_format.pattern else None

    def input_id(self, record: ServiceRecord) -> str | None:
        """Return the ID of an input, or None if it has none."""
        text = field_text(record, self._format.input_field)
        return None if text is None else next((candidate for _, _, candidate in self._candidates(text)), None)

    def id_parts(self, record: ServiceRecord, *, anywhere: bool = False) -> list[tuple[str, str]]:
        """Return the field that the goal names. A dead letter is usually a copy of its input, so it may use either."""
        id_format = self._format
        names = [id_format.output_field]
        if anywhere:
            stated = id_format.dead_letter_field
            names = [stated] if stated else [id_format.input_field, id_format.output_field]
        texts = {name: field_text(record, name) for name in names}
        return [(location_of(name), text) for name, text in texts.items() if text is not None]

    def find_ids(self, text: str, count: int) -> list[IdMatch]:
        """Return the IDs of inputs in a text."""
        candidates = self._candidates(text)
        if self._pattern is None and text not in self._numbers and isinstance(items := json_field(text, ""), list):
            candidates = [(0, 0, json_text(item)) for item in items]
        return [
            IdMatch(start, end, self._numbers[candidate])
            for start, end, candidate in candidates
            if candidate in self._numbers
        ]

    def _candidates(self, text: str) -> Sequence[tuple[int, int, str]]:
        if self._pattern is None:
            return [(0, len(text), text)]
        group = min(1, self._pattern.groups)
        return [(match.start(), match.end(), match.group(group)) for match in self._pattern.finditer(text)]
