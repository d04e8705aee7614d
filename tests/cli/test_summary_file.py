"""The Markdown of `--summary`, and the files that it may replace."""

import html
import re
import shlex
from dataclasses import replace

import pytest
from markdown_it import MarkdownIt
from tests.cli.in_process import run_in_process

from fencepost.analysis.report.markdown import Failure, MarkdownSummary, SummaryRow, SummaryTable
from fencepost.analysis.verdicts import FAIL
from fencepost.cli.summary_file import prepare_summary, withdraw_summary, write_summary
from fencepost.lab.errors import LabError

SUMMARY = MarkdownSummary(verdict=FAIL, reason="1 of 2.", basis="Simulated.", command="fencepost run a.yaml")
RENDERER = MarkdownIt("commonmark").enable(["table", "strikethrough"])


def with_text(text):
    table = SummaryTable([text, "lost"], [SummaryRow([text, "0"], needs_attention=True)])
    return replace(SUMMARY, reason=text, tables=[table], failures=[Failure(text, text)], notes=[text], command=text)


def tags_and_text(summary):
    page = RENDERER.render(summary.markdown())
    return re.findall(r"<(?!/?code)[^>]*>", page), html.unescape(re.sub("<[^>]*>", "", page))


@pytest.mark.parametrize(
    "text",
    [
        "a|b", "a\\|b", "<img src=x>", "[a](b)", "![a](b)", "*a* _b_ __c__ ~~d~~", "`a` ``", "# a", "- a", "1. a",
        "---", "> a", "&amp;", "a\\", "@team", "`@team`", "https://example.com/a_b|c", "$a$", "<!-- a",
    ],
)  # fmt: skip
def test_users_text_stays_text(text):
    tags, rendered = tags_and_text(with_text(text))
    assert tags == tags_and_text(with_text("plain"))[0]
    assert rendered.count(text) == 7


def test_line_break_does_not_end_a_row():
    assert tags_and_text(with_text("a\n\n# b"))[0] == tags_and_text(with_text("plain"))[0]


def test_mentions_are_code_and_error_names_can_be_searched_for():
    markdown = replace(SUMMARY, notes=["@team saw INVALID_SESSION_TIMEOUT at orders-0@5 in #12."]).markdown()
    assert "`@team` saw INVALID_SESSION_TIMEOUT at orders-0@5 in `#12`." in markdown


def test_long_table_keeps_the_rows_that_failed():
    rows = [SummaryRow([f"row {index}"], needs_attention=index == 99) for index in range(100)]
    markdown = replace(SUMMARY, tables=[SummaryTable(["variant"], rows)]).markdown()
    assert "| **row 99** |" in markdown
    assert "The table omits 70 rows, of which 70 passed." in markdown


def test_secret_is_masked_before_it_is_escaped(tmp_path):
    secret, path = "s3cr3t_*Zq|81xK", tmp_path / "answer.md"
    write_summary(path, with_text(f"login {secret}"), [{"run": "app", "env": {"DB_PASSWORD": secret}}])
    assert "login" in path.read_text()
    assert "s3cr3t" not in path.read_text()


@pytest.mark.parametrize("line_end", [b"\n", b"\r\n"])
def test_own_file_is_withdrawn_and_then_replaced(tmp_path, line_end):
    path = tmp_path / "answer.md"
    write_summary(path, SUMMARY)
    path.write_bytes(path.read_bytes().replace(b"\n", line_end))
    withdraw_summary(path)
    assert path.read_text().startswith("**No result.**")
    write_summary(path, replace(SUMMARY, reason="2 of 2."))
    assert path.read_text().startswith("**FAIL: 2 of 2.**")


@pytest.mark.parametrize("name", ["answer.md", "notes.txt"])
@pytest.mark.parametrize("edit", ["Mine\n", "Mine\n{}", "{}Mine\n"])
def test_users_file_is_kept(tmp_path, name, edit):
    path = tmp_path / name
    write_summary(path, SUMMARY)
    path.write_text(content := edit.format(path.read_text()))
    withdraw_summary(path)
    with pytest.raises(LabError, match="did not write it, or it was edited"):
        prepare_summary(path)
    assert path.read_text() == content


def summary_after(folder, command):
    write_summary(folder / "answer.md", SUMMARY)
    done = run_in_process(*shlex.split(command), directory=folder)
    return done, (folder / "answer.md").read_text()


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command",
    [
        "run demo --on nowhere --summary answer.md",
        "run demo --seeds 0 --summary=answer.md",
        "run demo --unknown --summary answer.md",
        "run demo --seeds --summary answer.md",
        "run demo --summary answer.md --seeds",
        "run demo --summary answer.md --report ''",
        "run --summary answer.md",
        "--unknown run demo --summary answer.md",
        "--summary answer.md run demo",
        "tune demo --jobs x --summary answer.md",
        "tune demo --jobs 1 --scheduler a --summary answer.md",
        "test --on nowhere --summary answer.md -- true",
        "test --unknown value --summary answer.md true",
        "test --quick --input --summary answer.md -- true",
        "test --input a b --summary answer.md -- true",
    ],
)
def test_usage_error_withdraws_the_summary(tmp_path, command):
    done, text = summary_after(tmp_path, command)
    assert done.returncode == 2
    assert text.startswith("**No result.**")


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command",
    [
        "run --summary answer.md --help",
        "--help run --summary answer.md",
        "--unknown ps --summary answer.md",
        "test --summary answer.md --list",
        "test --on nowhere -- app --summary answer.md",
        "test --on nowhere --quick app --summary answer.md",
    ],
)
def test_summary_stays_if_the_command_would_not_write_it(tmp_path, command):
    assert summary_after(tmp_path, command)[1].startswith("**FAIL")


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["run demo", "tune demo", "test"])
def test_usage_error_neither_creates_a_summary_nor_changes_another_file(tmp_path, command):
    (tmp_path / "notes.md").write_text("PASS, says my own note")
    for name in ("notes.md", "absent.md", "."):
        assert run_in_process(*command.split(), "--summary", name, "--unknown", directory=tmp_path).returncode == 2
    assert [path.read_text() for path in tmp_path.iterdir()] == ["PASS, says my own note"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command", ["run demo --summary ''", "tune demo --summary=", "test --summary '' -- true", "run demo --report ''"]
)
def test_empty_path_is_called_empty(tmp_path, command):
    done, _ = summary_after(tmp_path, command)
    assert done.returncode == 2 and "The value is empty" in done.stderr


def test_step_summary_is_appended_to(tmp_path, monkeypatch):
    path = tmp_path / "step"
    path.write_text("Built.")
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(path))
    for _ in range(2):
        prepare_summary(path)
        write_summary(path, SUMMARY)
    assert path.read_text().startswith("Built.\n\n**FAIL")
    assert path.read_text().count("**FAIL") == 2
