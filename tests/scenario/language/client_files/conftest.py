"""Plans a scenario whose one client, `app`, reads some files."""

import json

import pytest

from fencepost.scenario import make_plan
from fencepost.scenario.language.client_files.precedence import file_warnings
from fencepost.scenario.language.project_file import read_scenario

JOBS = {
    "producer": {"produce": "in"},
    "consumer": {"consume": "in", "group": "g"},
    "copier": {"consume": "in", "to": "out", "group": "g"},
    "transact": {"transact": "in", "to": "out", "group": "g"},
}


class App:
    def __init__(self, plan):
        self.plan, self.client = plan, plan.stated_clients["app"]
        self.config = self.client.config
        self.warnings = " ".join(file_warnings(plan.document, plan.scenario))


@pytest.fixture
def app(tmp_path):
    """`files` maps the names in `config-from` to their texts. `keys` are the client's other keys."""

    def plan(job, files, keys=None, *, overrides=(), variant=None):
        for name, text in files.items():
            (tmp_path / name.partition("#")[0]).write_text(text)
        document = {
            "lab": "v2",
            "name": "files",
            "cluster": {"topics": {"in": {}, "out": {}}},
            "clients": {"app": JOBS[job] | {"config-from": list(files)} | (keys or {})},
            "variants": {"other": {"patch": {"clients": {"app": variant or {}}}}},
        }
        (tmp_path / "scenario.yaml").write_text(json.dumps(document))
        planned = App(make_plan(read_scenario(tmp_path / "scenario.yaml"), variant and "other", overrides))
        assert "hunter2" not in json.dumps(planned.plan.document) + planned.warnings
        return planned

    return plan
