"""Divides the test files among the independent pytest processes of `make test`.

With pytest-xdist, every worker imports every file and sends each result to a controller. The quick tests are so many
and so short that this takes a large part of their time.
"""

import re
from argparse import ArgumentTypeError
from functools import cache
from pathlib import Path


def parse_shard(text: str) -> tuple[int, int]:
    """Return the number of a shard, which starts at 1, and the number of shards."""
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if match is None or not 1 <= int(match[1]) <= int(match[2]):
        raise ArgumentTypeError(f"{text!r} is not a shard. Write K/N with K from 1 to N, such as 1/2.")
    return int(match[1]), int(match[2])


@cache
def files_of_other_shards(folder: Path, number: int, count: int) -> frozenset[Path]:
    """The shards take the files in turn, so that each gets a similar part of every package."""
    files = sorted(folder.rglob("test_*.py"))
    return frozenset(files) - {*files[number - 1 :: count]}
