"""`python -m tests.bench.browser`: the size and speed of the simulator in the browser, and its trace hashes.

Run it on the Python version of Pyodide (3.14) for the speed ratio, and on any version for the hashes. It exits with 1
if a target is missed or a hash differs. Arguments name bundled scenarios; the default is the whole course.
"""

from __future__ import annotations

import gzip
import json
import platform
import sys
import tempfile
import time
from pathlib import Path

from tests.ui.exported_site import browser_page, run_job, served

from fencepost.analysis.report.player import standalone_page
from fencepost.scenario.library import known_scenarios
from fencepost.ui.browser_engine import engine_files, write_engine
from fencepost.ui.worker import execute, warm_up

SIZE_MB_MAX = 15.0
SLOWDOWN_MAX = 3.0


def native_result(arguments: dict[str, str]) -> dict:
    messages: list[str] = []
    execute(json.dumps({"job": "run", "arguments": arguments}), messages.append)
    return json.loads(messages[-1])["end"]


def main(names: list[str]) -> int:
    files, manifest = engine_files({})
    files["index.html"] = standalone_page({"library": {"scenarios": [], "chapters": []}, "engine": manifest}).encode()
    size_mb = sum(len(gzip.compress(data, 6)) for data in files.values()) / 1e6
    print(f"download, compressed: {size_mb:.1f} MB (target: under {SIZE_MB_MAX:g})")
    warm_up()
    native_s = browser_s = 0.0
    differing = []
    with tempfile.TemporaryDirectory() as folder, served(Path(folder) / "site") as url, browser_page() as page:
        write_engine(Path(folder) / "site", files)
        began_s = time.perf_counter()
        page.goto(url)
        page.wait_for_selector("#engine progress", state="detached")
        print(f"loading from localhost: {time.perf_counter() - began_s:.1f} s")
        for name in names:
            arguments = {"query": f"scenario={name}"}
            native, message = native_result(arguments), run_job(page, "run", arguments)
            if message.get("end", {}).get("trace_hash") != native["trace_hash"]:
                differing.append(name)
                print(f"{name}: {message.get('error', 'the trace hashes differ')}")
                continue
            print(f"{name}: {native['wall_s']:.2f} s, in the browser {message['end']['wall_s']:.2f} s")
            native_s, browser_s = native_s + native["wall_s"], browser_s + message["end"]["wall_s"]
    if differing:
        print(f"different in the browser: {', '.join(differing)}")
        return 1
    slowdown = browser_s / native_s
    print(f"slowdown against CPython {platform.python_version()}: {slowdown:.1f}× (target: at most {SLOWDOWN_MAX:g})")
    return int(size_mb >= SIZE_MB_MAX or slowdown > SLOWDOWN_MAX)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:] or [one.name for one in known_scenarios() if one.is_lesson or one.is_exercise]))
