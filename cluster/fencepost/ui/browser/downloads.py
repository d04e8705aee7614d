"""Downloads pinned third-party packages for the browser with the user's npm and pip, checks them, and caches them.

The files of `NPM_PACKAGES` are at `vendor/NAME/FILE`, both in `fencepost ui` and in a site with `--playground`.
"""

from __future__ import annotations

import base64
import hashlib
import re
import shutil
import subprocess
import sys
import tarfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory

from fencepost.lab.errors import LabError
from fencepost.runtime.python_process import compiled_code_directory

WHEEL_PINS = Path(__file__).with_name("wheels.txt")
_WHEEL_OPTIONS = (
    *("--only-binary=:all:", "--python-version", "3.14", "--implementation", "cp"),
    *("--platform", "pyemscripten_2026_0_wasm32", "--platform", "manylinux2014_x86_64"),
    *("--platform", "manylinux_2_28_x86_64"),
)


@dataclass(frozen=True, slots=True)
class NpmPackage:
    """`integrity` is the output of `npm view NAME@VERSION dist.integrity`. `files` are those that pages load."""

    version: str
    integrity: str
    files: tuple[str, ...]


NPM_PACKAGES = {
    "pyodide": NpmPackage(
        "314.0.8",
        "sha512-74Wq1kXOC+CCEzAfxuRAO701nAcCMLjf8NrwvWpu8S41dVMXwXmLQ05dYB+F4e46AdnGo0oq7YHSVUpHsoarLQ==",
        ("pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "python_stdlib.zip", "pyodide-lock.json", "README.md"),
    ),
}


def cache_directory() -> Path:
    """Return the directory of downloaded packages."""
    return compiled_code_directory().with_name("downloads")


def npm_files(name: str) -> dict[str, bytes]:
    """Return the listed files of one of `NPM_PACKAGES`. Raises LabError."""
    package = NPM_PACKAGES[name]
    pin = f"{name}@{package.version}"
    digest = base64.b64decode(package.integrity.removeprefix("sha512-")).hex()
    if _cached("sha512", digest) is None:
        npm = shutil.which("npm")
        if npm is None:
            raise LabError(f"Downloading {pin} needs npm, which is not on the PATH.", "Install Node.js.")
        with _downloading("sha512") as folder:
            _run("npm", [npm, "pack", pin, "--ignore-scripts", "--pack-destination", str(folder)], pin)
    with tarfile.open(_verified("sha512", digest, pin)) as archive:
        members = {member.name.partition("/")[2]: archive.extractfile(member) for member in archive}
        return {file: content.read() for file in package.files if (content := members[file]) is not None}


def wheels() -> list[Path]:
    """Return the wheels of `WHEEL_PINS`. Raises LabError."""
    pins = re.findall(r"^(\S+) --hash=sha256:(\w+)", WHEEL_PINS.read_text(encoding="utf-8"), re.MULTILINE)
    if any(_cached("sha256", digest) is None for _, digest in pins):
        with _downloading("sha256") as folder:
            options = ["--no-deps", "--require-hashes", *_WHEEL_OPTIONS, "-r", str(WHEEL_PINS), "-d", str(folder)]
            _run("pip", [*_pip(), "download", *options], "the simulator's Python packages")
    return [_verified("sha256", digest, pin) for pin, digest in pins]


def _pip() -> list[str]:
    if find_spec("pip") is not None:
        return [sys.executable, "-m", "pip"]
    if executable := shutil.which("pip3") or shutil.which("pip"):  # uv creates environments without pip
        return [executable]
    raise LabError("Downloading the simulator's Python packages needs pip, which was not found.", "Install pip.")


def _run(tool: str, command: Sequence[str], what: str) -> None:
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
    if done.returncode != 0:
        output = "\n".join(done.stderr.strip().splitlines()[-6:])
        raise LabError(f"{tool} could not download {what}:\n{output}", f"Check your network and {tool} configuration.")


@contextmanager
def _downloading(algorithm: str) -> Iterator[Path]:
    """Yield a temporary folder, whose files then enter the cache under their hashes."""
    cache = cache_directory()
    try:
        cache.mkdir(parents=True, exist_ok=True)
        with TemporaryDirectory(dir=cache) as folder:
            yield Path(folder)
            for path in list(Path(folder).iterdir()):
                path.replace(cache / _digest(algorithm, path))
    except OSError as error:
        raise LabError(f"Cannot download to {cache}: {error}.", "Set XDG_CACHE_HOME to a writable folder.") from error


def _digest(algorithm: str, path: Path) -> str:
    return hashlib.new(algorithm, path.read_bytes()).hexdigest()


def _cached(algorithm: str, digest: str) -> Path | None:
    path = cache_directory() / digest
    return path if path.is_file() and _digest(algorithm, path) == digest else None


def _verified(algorithm: str, digest: str, pin: str) -> Path:
    path = _cached(algorithm, digest)
    if path is None:
        raise LabError(f"The download of {pin} does not have the pinned hash.", "Check your package registry.")
    return path
