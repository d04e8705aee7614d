"""`python -m tests.bench.page_sweep [SCENARIO [PAIRS]]`: a scenario's sweep in the web UI, against its command.

The page's time is from Run until the table is complete, on a new server each time. It exits with 1 above the target.
"""

from __future__ import annotations

import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

from tests.bench.baseline import in_turn
from tests.ui.exported_site import browser_page
from tests.ui.ui_server import served

RATIO_MAX = 1.2

# Playwright's own waits look only twice a second.
_UNTIL_COMPLETE = """async () => {
  while (!document.getElementById("selected-run")) await new Promise((resolve) => setTimeout(resolve, 50));
}"""


def page_s(scenario: str, folder: Path) -> float:
    with served(folder, scenario) as url, browser_page() as page:
        page.goto(url)
        page.wait_for_selector(".verdict")
        page.get_by_role("button", name="Compare its values").click()
        page.get_by_text(command_of(scenario), exact=True).wait_for()
        began_s = time.perf_counter()
        page.click("#run-experiment")
        page.evaluate(_UNTIL_COMPLETE)
        return time.perf_counter() - began_s


def command_of(scenario: str) -> str:
    return f"fencepost run {scenario} --sweep"


def command_s(scenario: str, folder: Path) -> float:
    began_s = time.perf_counter()
    command = [sys.executable, "-m", *shlex.split(command_of(scenario))]
    subprocess.run(command, cwd=folder, capture_output=True, check=True)
    return time.perf_counter() - began_s


def main(scenario: str = "producer-tuning", pairs: str = "4") -> int:
    ratios = []
    with tempfile.TemporaryDirectory() as folder:
        for repeat in range(int(pairs)):
            times_s = {side: (page_s, command_s)[side](scenario, Path(folder)) for side in in_turn(2, repeat)}
            print(f"{scenario}: {times_s[0]:.1f} s in the page, {times_s[1]:.1f} s as a command", flush=True)
            ratios.append(times_s[0] / times_s[1])
    print(f"ratio: {median(ratios):.2f} (target: at most {RATIO_MAX})")
    return int(median(ratios) > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
