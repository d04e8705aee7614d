"""Runs `fencepost import` in this process."""

from pathlib import Path

import pytest

from fencepost.cli.experiments.import_ import import_cluster
from fencepost.scenario import make_all_plans, read_document


@pytest.fixture
def imported(tmp_path, capsys):
    """Imports sample files or literal texts, and returns the scenario and the notes."""

    def run(*inputs, **options):
        paths = [each if isinstance(each, Path) else tmp_path / f"input-{at}" for at, each in enumerate(inputs)]
        for path, each in zip(paths, inputs, strict=True):
            if isinstance(each, str):
                path.write_text(each)
        import_cluster(paths, **options)
        out, err = capsys.readouterr()
        assert "hunter2" not in out + err
        document = read_document(out)
        variants = {plan.variant for plan in make_all_plans(document)}
        assert variants >= document["imported"]["failures"].keys()
        return document, " ".join(err.split())

    return run
