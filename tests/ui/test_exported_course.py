"""`fencepost export`: custom exercises, teacher's notes, a site without a simulator, and invalid arguments."""

from __future__ import annotations

import base64
import csv
import gzip
import json
import re
from pathlib import Path

import pytest
from playwright.sync_api import expect
from tests.cli.in_process import run_in_process
from tests.ui.exported_site import CHROMIUM, TIMEOUT_MS, browser_page
from tests.ui.legibility import illegible
from tests.ui.lesson_page import advance

from fencepost.scenario import read_document
from fencepost.scenario.library import known_scenario

pytestmark = pytest.mark.thorough

EXERCISE = """
lab: v1
name: own-task
duration: 2s
cluster: {brokers: 3, controllers: 1, profile: fast, topics: {"orders": {partitions: 1, replication-factor: 3}}}
clients: {p1: {produce: orders, rate: 20/s, acks: 1}}
lesson:
  chapter: Mine
  teaches: acks=all keeps <b>everything</b>.
  exercise: {task: Lose nothing., yours: [clients/p1/acks], runs: 7, solution: {clients: {p1: {acks: all}}}}
  mistakes: [People change the consumer]
"""


def test_custom_exercise_is_exported_with_its_file_and_notes(tmp_path: Path) -> None:
    (tmp_path / "own.yaml").write_text(EXERCISE)
    site = tmp_path / "site"
    private = tmp_path / "teacher" / "notes.html"
    own = (tmp_path / "own.yaml", "--only", "none", "--jobs", 1, "--solutions")
    done = run_in_process("export", site, *own, "--notes", private)
    assert (done.returncode, done.stderr) == (0, f"recorded own\nThe teacher's notes, with the answers: {private}\n")
    run = gzip.decompress(base64.b64decode((site / "runs" / "own.js").read_text().split('"')[1])).decode()
    exercise = json.loads(run.partition("\n")[0])["head"]["exercise"]
    assert exercise["commands"] == ["cp -i own.yaml my-answer.yaml", "fencepost learn own.yaml --answer my-answer.yaml"]
    assert "clients/p1/acks" in exercise["conditions"][0] and "7 runs" in exercise["conditions"][1]
    assert read_document((site / "own.yaml").read_text())["clients"] == read_document(EXERCISE)["clients"]
    for text in (run, *(path.read_text() for path in site.glob("*.*"))):
        assert not re.search(r"solution\W|acks=all keeps|People change", text)

    assert run_in_process("export", site, *own).returncode == 0
    assert not (site / "notes.html").exists()
    notes = (tmp_path / "site-notes.html").read_text()
    assert notes == private.read_text()
    for said in ("Lose nothing.", "&lt;b&gt;everything", "People change the consumer", "clients/p1/acks:</p><pre>all<"):
        assert said in notes


@pytest.mark.live
@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH")
def test_answer_on_a_site_without_a_simulator_is_kept_handed_in_and_graded(tmp_path: Path) -> None:
    (tmp_path / "own.yaml").write_text(EXERCISE.replace("runs: 7", "runs: 1"))
    exported = run_in_process("export", "site", "own.yaml", "--only", "none", "--jobs", 1, directory=tmp_path)
    assert exported.returncode == 0, exported.stderr
    with browser_page() as page:
        page.goto((tmp_path / "site" / "index.html").as_uri())
        page.get_by_role("link", name="Start", exact=True).click()
        page.locator("#answer textarea").fill("all")
        page.get_by_role("button", name="Save answer").click()
        page.reload()
        expect(page.locator("#grade")).to_contain_text("not checked: the run shown is the original", timeout=TIMEOUT_MS)
        expect(page.locator("#answer textarea")).to_have_value("all")
        assert illegible(page) == []
        page.locator("#answer textarea").fill("1")
        page.reload()
        expect(page.locator("#answer textarea")).to_have_value("1", timeout=TIMEOUT_MS)
        expect(page.locator("#grade")).to_contain_text("Your saved answer is an earlier one")

        page.get_by_role("link", name="Fencepost", exact=True).click()
        page.get_by_role("button", name="Export progress").click()
        page.get_by_label("Your name").fill(" Ann Lee ")
        with page.expect_download() as download:
            page.get_by_role("button", name="Download").click()
        download.value.save_as(tmp_path / "class" / download.value.suggested_filename)
    graded = run_in_process("grade", "class", "own.yaml", "--output", "grades.csv", directory=tmp_path)
    assert graded.returncode == 0, graded.stderr
    (row,) = csv.DictReader((tmp_path / "grades.csv").read_text(encoding="utf-8-sig").splitlines())
    assert (row["file"], row["student"], row["own"]) == ("progress-Ann-Lee.json", "Ann Lee", "solved")


def test_invalid_arguments_are_rejected_before_export(tmp_path: Path) -> None:
    site, bad, twin = tmp_path / "site", tmp_path / "bad.yaml", tmp_path / "leader-crash.yaml"
    bad.write_text("lab: v1\nduratoin: 2s\n")
    twin.write_text(known_scenario("leader-crash").path.read_text())
    for arguments, said in (
        (["--only", "leader-crush"], "did you mean leader-crash?"),
        (["--only", "none"], "nothing to write"),
        ([str(bad)], f"{bad}:2: "),
        ([str(twin), "--only", "leader-crash"], "Two lessons are called leader-crash"),
    ):
        rejected = run_in_process("export", site, *arguments)
        assert rejected.returncode == 2
        assert said in rejected.stderr
    assert not site.exists()


@pytest.mark.live
@pytest.mark.extended
@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH")
def test_site_completes_a_lesson_at_its_last_step_and_keeps_the_marks_of_earlier_releases(tmp_path: Path) -> None:
    exported = run_in_process("export", "site", "--only", "topics-and-offsets", "--jobs", 1, directory=tmp_path)
    assert exported.returncode == 0, exported.stderr
    start = (tmp_path / "site" / "index.html").as_uri()
    with browser_page() as page:
        page.goto(start)
        page.get_by_role("link", name="Start", exact=True).click()
        page.locator("button.choice").first.click()
        page.goto(start)
        page.get_by_role("link", name="Start", exact=True).click()
        page.wait_for_function("() => globalThis.session?.player.isComplete")
        expect(page.locator("#next")).to_be_enabled()
        while page.locator("#next").count():
            advance(page)
        page.goto(start)
        expect(page.locator(".cells .done")).to_have_count(1)
        page.evaluate("localStorage.removeItem('fencepost-course-unfinished')")  # earlier releases had no such key
        page.reload()
        expect(page.locator(".cells .done")).to_have_count(1)
