"""The process that folds a run while it is simulated. `scenario/run/recorder.py` is the other side.

Standard input carries pickles: the builder's arguments, batches, and the arguments of `finish`. A batch is a list of
events and network messages, each as gzipped JSON Lines.
"""

from __future__ import annotations

import gc
import gzip
import pickle
import sys

from fencepost.analysis.model import merged
from fencepost.analysis.report.html.replay import ReplayBuilder
from fencepost.base.trace_lines import decode_lines


def main() -> None:
    """Write the pickled replay to standard output."""
    gc.disable()  # frames have no cycles
    builder = ReplayBuilder(*pickle.load(sys.stdin.buffer))
    while isinstance(item := pickle.load(sys.stdin.buffer), list):
        builder.add(merged(*map(decode_lines, map(gzip.decompress, item))))
    pickle.dump(builder.finish(*item), sys.stdout.buffer)
    sys.stdout.flush()


if __name__ == "__main__":
    main()
