"""One pinned result of each kind. `make pinned` compares all of them."""

import pytest
from tests.pinned.cases import STORED, cases, stored_path


def test_every_case_has_a_file_and_every_file_a_case():
    assert sorted(STORED.glob("*/*.txt")) == sorted(map(stored_path, cases()))


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["scenarios/demo", "services/swallow-abort", "oracle/1", "outages/0"])
def test_result_equals_the_stored_one(name):
    assert cases()[name]() == stored_path(name).read_text(encoding="utf-8"), "see `python -m tests.pinned --help`"
