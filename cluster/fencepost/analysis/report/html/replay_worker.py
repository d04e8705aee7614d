"""The process that folds a run while it is simulated. `scenario/run/background_replay.py` is the other side.

Standard input carries pickles: the builder's arguments, batches of events as JSON Lines, and the arguments of `finish`.
"""

from __future__ import annotations

import gc
import pickle
import sys

from fencepost.analysis.report.html.replay import ReplayBuilder
from fencepost.base.trace_lines import decode_line


def main() -> None:
    """Write the pickled replay to standard output."""
    gc.disable()  # frames have no cycles
    builder = ReplayBuilder(*pickle.load(sys.stdin.buffer))
    while isinstance(item := pickle.load(sys.stdin.buffer), bytes):
        builder.add(map(decode_line, item.splitlines()))
    pickle.dump(builder.finish(*item), sys.stdout.buffer)
    sys.stdout.flush()


if __name__ == "__main__":
    main()
