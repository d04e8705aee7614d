"""Pinned downloads: the hash check, the cache and the errors. A script stands in for npm."""

from __future__ import annotations

import base64
import hashlib
import io
import shutil
import tarfile

import pytest

from fencepost.lab.errors import LabError
from fencepost.ui.browser import downloads
from fencepost.ui.browser.downloads import NPM_PACKAGES, NpmPackage, cache_directory, npm_files


@pytest.fixture
def archive(tmp_path, monkeypatch):
    """The file that npm delivers. The package is pinned to its initial content."""
    path = tmp_path / "editor.tgz"
    with tarfile.open(path, "w:gz") as tar:
        member = tarfile.TarInfo("package/editor.js")
        member.size = 4
        tar.addfile(member, io.BytesIO(b"code"))
    integrity = "sha512-" + base64.b64encode(hashlib.sha512(path.read_bytes()).digest()).decode()
    monkeypatch.setitem(NPM_PACKAGES, "editor", NpmPackage("1.0.0", integrity, ("editor.js",)))
    (tmp_path / "npm").write_text(f'#!/bin/sh\nexec {shutil.which("cp")} "{path}" "$5"\n')
    (tmp_path / "npm").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return path


def test_cached_package_needs_no_download_unless_it_is_damaged(archive):
    assert npm_files("editor") == {"editor.js": b"code"}
    archive.unlink()
    assert npm_files("editor") == {"editor.js": b"code"}
    (cached,) = cache_directory().iterdir()
    cached.write_bytes(b"damaged")
    with pytest.raises(LabError, match="npm could not download editor@1"):
        npm_files("editor")


def test_download_with_another_hash_is_rejected(archive):
    archive.write_bytes(b"something else")
    with pytest.raises(LabError, match="does not have the pinned hash"):
        npm_files("editor")


def test_missing_npm_is_reported(archive):
    archive.with_name("npm").unlink()
    with pytest.raises(LabError, match="needs npm"):
        npm_files("editor")


def test_wheels_are_downloaded_with_the_pip_on_the_path_if_the_environment_has_none(archive, monkeypatch):
    monkeypatch.setattr(downloads, "find_spec", lambda _name: None)
    with pytest.raises(LabError, match="needs pip"):
        downloads.wheels()
    pip = archive.with_name("pip")
    pip.write_text('#!/bin/sh\necho "cannot $1" >&2\nexit 1\n')
    pip.chmod(0o755)
    with pytest.raises(LabError, match="cannot download"):
        downloads.wheels()
