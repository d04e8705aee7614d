"""Black-box checks of a client history: its format, its anomalies and their detection."""

from __future__ import annotations

from fencepost.analysis.outcomes.history.anomalies import ANOMALIES, Finding, Findings
from fencepost.analysis.outcomes.history.operations import HistoryError, HistoryOperation, HistoryReader, to_lines
from fencepost.analysis.outcomes.history.report import HistoryReport, check_history
from fencepost.analysis.outcomes.history.trace_history import check_trace, history_of

__all__ = [
    "ANOMALIES",
    "Finding",
    "Findings",
    "HistoryError",
    "HistoryOperation",
    "HistoryReader",
    "HistoryReport",
    "check_history",
    "check_trace",
    "history_of",
    "to_lines",
]
