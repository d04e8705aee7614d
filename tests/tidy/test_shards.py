"""The processes of `make test` together run every test file once."""

from argparse import ArgumentTypeError

import pytest
from tests.shards import files_of_other_shards, parse_shard


@pytest.mark.parametrize("count", [1, 2, 3, 8])
def test_each_file_is_in_exactly_one_shard(tmp_path, count):
    files = [tmp_path / package / f"test_{name}.py" for package in ("raft", "storage/log") for name in "abc"]
    for path in files:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
    ignored = [files_of_other_shards(tmp_path, *parse_shard(f"{number}/{count}")) for number in range(1, count + 1)]
    assert [path for path in files for others in ignored if path not in others] == files


@pytest.mark.parametrize("text", ["0/2", "3/2", "1/0", "1", "1/", "-1/2"])
def test_invalid_shard_is_rejected(text):
    with pytest.raises(ArgumentTypeError, match="such as 1/2"):
        parse_shard(text)
