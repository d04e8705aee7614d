"""Prints sequence diagrams in the format that `fencepost trace` was given."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterable
from dataclasses import dataclass

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.diagram import SequenceDiagram
from fencepost.analysis.sequence.exports import mermaid_lines, row_json
from fencepost.analysis.sequence.folding import folded
from fencepost.analysis.sequence.rows import SequenceRow
from fencepost.analysis.sequence.suggestions import suggestions
from fencepost.analysis.sequence.terminal import ASCII_ARROWS, diagram_lines, row_lines
from fencepost.base.plain_text import shown
from fencepost.cli.show import needs_ascii

_WIDTH_MIN = 40


@dataclass(frozen=True, kw_only=True)
class SequenceOutput:
    """Text, unless another format is chosen."""

    as_json: bool
    as_mermaid: bool

    def print_diagram(self, diagram: SequenceDiagram) -> None:
        """Print a whole diagram."""
        if self.as_json:
            self.print_rows(diagram.all_rows(), diagram.conversation)
        else:
            _print(mermaid_lines(diagram) if self.as_mermaid else diagram_lines(diagram, _width()))

    def print_rows(
        self, rows: Iterable[SequenceRow], conversation: Conversation, *, folds_traffic: bool = False
    ) -> None:
        """Print rows as they arrive. See `folded` for `folds_traffic`."""
        if self.as_json:
            _print(json.dumps(row_json(row, conversation)) for row in rows)
        else:
            _print(row_lines(folded(rows, folds_traffic=folds_traffic), sorted(conversation.nodes.values()), _width()))

    def print_other_commands(self, diagram: SequenceDiagram, command: str) -> None:
        """Print the commands for the run's other episodes."""
        if self.as_json or self.as_mermaid:
            return
        drawn = diagram.episode.selection or diagram.query
        if others := [query for query in suggestions(diagram.conversation) if query.kind not in ("harm", drawn.kind)]:
            intro = f"This was {shown(drawn.options())}. " if drawn.options() else ""
            _print(["", f"{intro}The run also has:"])
            _print(f"  {command} {shown(query.options())}" for query in others)


def _width() -> int:
    return max(_WIDTH_MIN, shutil.get_terminal_size().columns)


def _print(lines: Iterable[str]) -> None:
    if needs_ascii():
        table = str.maketrans(ASCII_ARROWS)
        lines = (line.translate(table).encode("ascii", "replace").decode() for line in lines)
    for line in lines:
        print(line, flush=True)
