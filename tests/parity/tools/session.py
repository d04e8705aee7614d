"""Runs all cases with one set of tools on a new cluster, and returns results that do not depend on that cluster."""

from __future__ import annotations

import io
import re
import sys
from collections import Counter
from contextlib import redirect_stderr, redirect_stdout
from unittest.mock import patch

from tests.parity.tools.cases import CASES, FILES, WITHOUT_BROKERS
from tests.parity.tools.cluster_state import state
from tests.parity.tools.prepared_cluster import prepared_cluster

from fencepost.cli import _run as command_line


def _numbered(cases):
    """Name each case by its command. A repeated command gets a number."""
    seen = Counter()
    for case in cases:
        seen[case.command] += 1
        yield case.command + (f" #{seen[case.command]}" if seen[case.command] > 1 else ""), case


NAMED_CASES = dict(_numbered([*CASES, *WITHOUT_BROKERS]))

_WITHOUT_TIMEOUT = ("acls", "console-", "consumer-perf", "producer-perf", "dump-log")
_VARYING = (
    (r"TopicId: [\w-]{22}", "TopicId: <id>"),
    (r"\tEpoch: \d+", "\tEpoch: <offset>"),
    (r"HighWatermark: \d+", "HighWatermark: <offset>"),
    (r'(?m)^3\tA{22}\t.*|, \{"id": 3\b[^}]*\}', ""),  # the quorum forgets the stopped broker after a while
    (r"\t\d+\t\d+(\t\d{13}){2}(?=\t[A-Z])", "\t<offset>\t<lag>\t<time>\t<time>"),
    (r"\t\d+\t\d+(\t\d+ ms ago){2}", "\t<offset>\t<lag>\t<age> ms ago\t<age> ms ago"),
    (r"\t\d{13}\t\d+(?=\tpayments)", "\t<time>\t<duration>"),
    (r"(?m)^(payments\t.*\t\d{13})\t\d+", r"\1\t<duration>"),
    (r"[\d.]+(?= (records/sec|MB/sec|ms (avg|max|\d)))", "<measured>"),
    (
        r"([\d-]{10} [\d:]{12}, ){2}([\d.]+), [\d.]+, (\d+)(, -?[\d.]+){5}",
        r"<start>, <end>, \2, <rate>, \3, <5 figures>",
    ),
)
"""Output that depends on the clock or on chance."""


def our_tools(words, lines):
    """Run one of our tools in this process. A long timeout keeps a busy machine from changing the result."""
    timeout = [] if words[0].startswith(_WITHOUT_TIMEOUT) else ["--timeout", "120000"]
    stdin, out, err = (io.TextIOWrapper(io.BytesIO(text), write_through=True) for text in (lines.encode(), b"", b""))
    with patch.object(sys, "stdin", stdin), redirect_stdout(out), redirect_stderr(err):
        code = command_line([*words, *timeout])
    return code, out.buffer.getvalue().decode(), err.buffer.getvalue().decode()


def run_cases(tools, directory):
    """Return the exit code, output and effect of each case, by name."""
    results = {}
    with prepared_cluster(directory / "home") as cluster:
        names = {**cluster.names, **{name: str(directory / name) for name in FILES}, "files": str(directory)}
        for name, text in FILES.items():
            (directory / name).write_text(_filled(text, names))
        tool, after = None, set()
        for number, (name, case) in enumerate(NAMED_CASES.items()):
            if number == len(CASES):
                cluster.stop_brokers()
                tool = None
            before = after if case.tool == tool else state(cluster, case.tool)
            tool, *arguments = (case.ours if tools is our_tools and case.ours else case.command).split()
            if tool != "dump-log" and "--bootstrap-controller" not in arguments:
                arguments = ["--bootstrap-server", "<b1>", *arguments]
            if tool in ("console-consumer", "console-share-consumer"):
                arguments += ["--timeout-ms", "60000"]  # so that a missing record fails one case, not the session
            code, out, err = tools([tool, *(_filled(each, names) for each in arguments)], case.lines)
            after = state(cluster, tool)
            effect = [f"- {fact}" for fact in sorted(before - after)] + [f"+ {fact}" for fact in sorted(after - before)]
            results[name] = {"exit": code, "out": _lines(out, names), "err": _lines(err, names), "effect": effect}
    return results


def _filled(text, names):
    return re.sub(r"<([\w.-]+)>", lambda match: names[match[1]], text)


def _lines(text, names):
    """Return output without padding, blank lines, Kafka's help and stack frames, and the values that vary."""
    text = re.split(r"(?m)^Option +Description", text)[0]
    for name, value in sorted(names.items(), key=lambda item: -len(item[1])):
        text = text.replace(value, f"<{name}>")
    text = re.sub(r" +(?=[ \t\n])", "", text)
    for pattern, replacement in _VARYING:
        text = re.sub(pattern, replacement, text)
    return [line for line in text.splitlines() if line.strip() and not re.match(r"\tat |\t\.\.\. \d+ more", line)]
