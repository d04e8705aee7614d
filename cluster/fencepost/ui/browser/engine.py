"""Adds the simulator to an exported site: Pyodide, and the archives of Python modules that app/engine-worker.js loads.

The worker extracts `app`, which has Fencepost and the WebAssembly packages. It imports from `libraries` and `stdlib`
in place, because most of their thousands of files are never needed.
"""

from __future__ import annotations

import io
import re
import zipfile
from collections.abc import Iterator, Mapping, Sequence
from hashlib import sha256
from pathlib import Path
from typing import Any

from fencepost.analysis.report.player import ASSETS, asset
from fencepost.course.exercises import task_text
from fencepost.lab.output_files import remove_own, require_own, write_own
from fencepost.lab.text_files import read_text
from fencepost.scenario import read_document
from fencepost.scenario.library import FOLDER
from fencepost.ui.browser import loader
from fencepost.ui.browser.bytecode import bytecode
from fencepost.ui.browser.downloads import NPM_PACKAGES, npm_files, wheels
from fencepost.ui.browser.modules import LISTED_PACKAGES, reachable_files
from fencepost.ui.browser.opening import recorded_openings

_PACKAGE = Path(__file__).resolve().parents[2]
_OMITTED = ("cli/", "testing/", "service/", "ui/frontend/", "scenarios/", "runtime/live/")
_SOURCE_SUFFIXES = (".pyc", ".pyi", ".pyx", ".pxd", ".pxi", ".c", ".h")
_UNUSED_IN_WHEELS = re.compile(r"pydantic/v1/|[^/]+\.dist-info/RECORD$")
"""Pydantic's copy of its previous major version, and the lists of files that only an installer reads."""

_STDLIB = "python_stdlib.zip"
_PARTS = ("app", "libraries", "stdlib", "worker", "unzip", "opening")


def engine_files(own: Mapping[str, Path], omitted: Sequence[Path] = ()) -> tuple[dict[str, bytes], dict[str, Any]]:
    """Return the files to add to a site, by path, and the manifest that its page needs. Raises LabError.

    `own` has the user's scenarios by name, and `omitted` the bundled ones that the site does not offer.
    """
    files = {f"vendor/{name}/{file}": data for name in NPM_PACKAGES for file, data in npm_files(name).items()}
    files |= {f"static/vendor/{path.name}": path.read_bytes() for path in sorted((ASSETS / "vendor").iterdir())}
    app, libraries, stdlib = _modules()
    del files[f"vendor/pyodide/{_STDLIB}"]
    for path in sorted(FOLDER.rglob("*.yaml")):
        if path not in omitted:
            app[f"fencepost/scenarios/{path.relative_to(FOLDER).as_posix()}"] = _for_students(path)
    app |= {f"own/{name}": _for_students(path) for name, path in own.items()}

    def add(name: str, suffix: str, data: bytes) -> str:
        path = f"engine/{name}-{sha256(data).hexdigest()[:12]}.{suffix}"  # browsers cache by name
        files[path] = data
        return path

    manifest: dict[str, Any] = {
        "app": add("app", "zip", _zipped(app)),
        "libraries": add("libraries", "zip", _zipped(libraries)),
        "stdlib": add("stdlib", "zip", _zipped(stdlib)),
        "worker": add("worker", "js", asset("app/engine-worker.js").encode()),
        "unzip": add("unzip", "js", asset("app/engine-unzip.js").encode()),
        "openings": {mission: add("opening", "bin", data) for mission, data in recorded_openings().items()},
    }
    downloads = [manifest["app"], manifest["libraries"], manifest["stdlib"], "vendor/pyodide/pyodide.asm.wasm"]
    return files, manifest | {"bytes": sum(len(files[name]) for name in downloads)}


def write_engine(directory: Path, files: Mapping[str, bytes]) -> None:
    """Write the result of `engine_files`, and remove the archives of an earlier export."""
    require_own(directory, files)
    remove_own(directory, [f"engine/{name}-{'[0-9a-f]' * 12}.*" for name in _PARTS])
    for name, data in files.items():
        write_own(directory / name, data)


def _modules() -> tuple[dict[str, bytes], dict[str, bytes], dict[str, bytes]]:
    """Return the files of `app`, `libraries` and `stdlib`, with bytecode in place of the source that it covers."""
    package = dict(_package_files())
    reachable = reachable_files({name: data for name, data in package.items() if name.endswith((".py", ".pyi"))})
    app = {name: data for name, data in package.items() if name in reachable or not name.endswith(".py")}
    libraries: dict[str, bytes] = {}
    for wheel in wheels():
        files = _unzipped(wheel.read_bytes())
        files = {name: data for name, data in files.items() if not _UNUSED_IN_WHEELS.match(name)}
        if any(name.endswith("emscripten.so") for name in files):
            app |= files
        else:
            libraries |= {name: data for name, data in files.items() if ".so" not in Path(name).suffixes}
    pyodide = npm_files("pyodide")
    stdlib = _unzipped(pyodide[_STDLIB])
    compiled = bytecode(pyodide, _zipped(app, zipfile.ZIP_STORED), _zipped(libraries, zipfile.ZIP_STORED))
    replaced = {re.sub(r"^/app/|^.*\.zip/", "", path) for path in compiled.sources}
    replaced = {name for name in replaced if not name.startswith(LISTED_PACKAGES)}
    replaced |= {name.removesuffix("c") for name in compiled.stdlib}
    for files in (app, libraries, stdlib):
        for name in replaced & files.keys():
            del files[name]
    app |= {"browser_loader.py": Path(loader.__file__).read_bytes(), loader.BUNDLE: compiled.bundle}
    return app, libraries, stdlib | dict(compiled.stdlib)


def _unzipped(data: bytes) -> dict[str, bytes]:
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        return {name: archive.read(name) for name in archive.namelist() if not name.endswith(("/", *_SOURCE_SUFFIXES))}


def _package_files() -> Iterator[tuple[str, bytes]]:
    for path in sorted(_PACKAGE.rglob("*")):
        name = path.relative_to(_PACKAGE).as_posix()
        is_used = path.name == "__init__.pyi" or not name.endswith(_SOURCE_SUFFIXES)  # that stub lists lazy exports
        if path.is_file() and is_used and not name.startswith(_OMITTED):
            yield f"fencepost/{name}", path.read_bytes()


def _for_students(path: Path) -> bytes:
    """Return a scenario file. An exercise loses its solution, and its comments, which may mention it."""
    text = read_text(path)
    if "exercise" in text and ((document := read_document(text)).get("lesson") or {}).get("exercise"):
        return task_text(document).encode()
    return text.encode()


def _zipped(files: Mapping[str, bytes], compression: int = zipfile.ZIP_DEFLATED) -> bytes:
    """Return an archive that depends only on the names and contents of its files."""
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        folders = sorted({f"{parent.as_posix()}/" for name in files for parent in Path(name).parents[:-1]})
        for folder in folders:  # namespace packages, such as `google`, need an entry
            archive.writestr(zipfile.ZipInfo(folder), b"")
        for name, data in files.items():
            archive.writestr(zipfile.ZipInfo(name), data, compression, compresslevel=9)
    return buffer.getvalue()
