"""A fixture that judges the hand-written outputs of a service."""

from dataclasses import replace

import pytest
from tests.service.verdict.input_ids import COUNT, FIRST_ID, FIRST_TIME_MS

from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.recording import Ending, Recording
from fencepost.service.recording.records import RecordFormat
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.suite.options import make_service
from fencepost.service.suite.program_keys import program_keys
from fencepost.service.suite.settings_file import read_settings
from fencepost.service.verdict.checks.input_checks import check_input
from fencepost.service.verdict.evaluation import evaluate


@pytest.fixture
def check(tmp_path):
    """Return the result for a service, which is a function from all inputs to all outputs."""

    def run(settings, service, required=COUNT, topics="in", healed_us=0, *, partitions=1, **verify_keys):
        (tmp_path / "settings.yaml").write_text(f"run: [app]\ninput: {topics}\n{settings}")
        client = make_service(program_keys(read_settings(tmp_path / "settings.yaml")), []).client
        verify = Verify.model_validate(client["verify"] | verify_keys)
        records = RecordFormat(verify, FIRST_ID, first_time_ms=FIRST_TIME_MS)
        check_input(verify, records)
        inputs = [TrackedInput(n, records.make(n), 1, None, n % partitions, [n // partitions]) for n in range(COUNT)]
        outputs = [replace(one, offset=at) for at, one in enumerate(service([entry.record for entry in inputs]))]
        ending = Ending(healed_us, 9, has_awaited_state=True)
        return evaluate(
            Recording(FIRST_ID, 60, inputs, required, outputs, ending, stopped_us=9, sees_inside=False), verify
        )

    return run
