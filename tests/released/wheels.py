"""Check that each supported platform and Python version installs Fencepost without compiling a dependency.

pip takes the newest allowed release even if that has no wheel. So versions are chosen first, and must then have wheels.
Both the newest versions, which users get, and those of the lock file, which `make demo` gets, are checked.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from itertools import product
from pathlib import Path

ROOT = Path(__file__).parents[2]
PLATFORMS = ("x86_64-manylinux_2_28", "aarch64-manylinux_2_28", "x86_64-apple-darwin", "aarch64-apple-darwin")
VERSIONS = {"newest": (), "locked": ("--group", "dev", "--constraint", "tests/requirements.lock")}


def oldest_macos(python: str) -> str:
    """The releases of RE2 for Python 3.15 have no wheels for macOS 14."""
    return "15.0" if int(python.removeprefix("3.")) >= 15 else "14.0"


def resolve(platform: str, python: str, *arguments: str, stdin: str = "") -> str:
    """Return pinned requirements. Raises CalledProcessError."""
    command = [sys.executable, "-m", "uv", "pip", "compile", "--quiet", "--python", sys.executable]
    command += ["--python-platform", platform, "--python-version", python, *arguments]
    environment = {**os.environ, "MACOSX_DEPLOYMENT_TARGET": oldest_macos(python)}
    run = subprocess.run(command, cwd=ROOT, env=environment, input=stdin, capture_output=True, text=True, check=True)
    return run.stdout


def main() -> int:
    pythons = re.findall(r"Python :: (3\.\d+)", (ROOT / "pyproject.toml").read_text())
    exit_code = 0
    for platform, python, versions in product(PLATFORMS, pythons, VERSIONS):
        print(f"{platform}, Python {python}, {versions}: ", end="", flush=True)
        try:
            chosen = resolve(platform, python, "pyproject.toml", "--all-extras", *VERSIONS[versions])
            resolve(platform, python, "-", "--only-binary", ":all:", stdin=chosen)
        except subprocess.CalledProcessError as error:
            print(f"FAILED\n{error.stderr}")
            exit_code = 1
        else:
            print("ok")
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
