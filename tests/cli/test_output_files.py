"""Every command and option that writes leaves the user's files alone, and can write again where it wrote before."""

import errno
import json
import re
import resource
import shlex
from contextlib import contextmanager
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
import typer
from tests.cli.in_process import run_in_process

import fencepost
from fencepost.cli import _module
from fencepost.cli.command_list import SECTIONS
from fencepost.cli.runs import single_run
from fencepost.course.assignments.catalogue import ASSIGNMENTS
from fencepost.course.progress import save_answer
from fencepost.lab import LabError, numbered_cluster, output_files
from fencepost.lab.authorship import MANIFEST
from fencepost.lab.output_files import (
    free_path,
    replacing,
    require_own,
    safe_name,
    write_own,
    write_page,
    writing,
)
from fencepost.lab.targets.kafka import distribution
from fencepost.lab.targets.local.data_directory import DataDirectory, remove_data
from fencepost.lab.text_files import read_text, tracking_inputs
from fencepost.scenario import Failure, Trial, read_document
from fencepost.scenario.explore import search
from fencepost.service.suite.runner import SuiteRunner
from fencepost.testing.pytest_plugin import _write_report
from fencepost.tools.schemas.registry_store import SchemaStore
from fencepost.ui.course import site

SCENARIO = """\
# My own scenario
lab: v2
name: shop
duration: 1s
cluster: {controllers: 1, topics: {orders: {partitions: 1, replication-factor: 3}}}
clients: {shop: {produce: orders, rate: 5/s}}
"""
PROGRESS = {"format": "fencepost-progress", "student": "Ann", "lessons": {"acks-1-loses": "None"}}
SERVICE = "--input orders --output invoices --only baseline"

COMMANDS = [
    *(("run mine.yaml --report out", f"out/{name}") for name in ("scenario.yaml", "metrics.csv", "why.json")),
    ("run mine.yaml --report out", "out/report.html"),
    ("run variants.yaml --all-variants --report out", "out/fast/result.json"),
    ("run variants.yaml --all-variants --report out", "out/fast"),
    ("run mine.yaml --on sim,local --report out", "out/local/events.jsonl"),
    ("run mine.yaml --vary acks=1,all --report out", "out/sweep.csv"),
    ("run mine.yaml --records BUILD_NUMBER", "BUILD_NUMBER"),
    ("up --port 0 --ready-file BUILD_NUMBER", "BUILD_NUMBER"),
    ("run mine.yaml --records mine.yaml", "mine.yaml"),
    ("run mine.yaml --records other.yaml", "other.yaml"),
    ("run mine.yaml --records customers.csv", "customers.csv"),
    ("run mine.yaml --report out --summary notes.md", "notes.md"),
    ("run mine.yaml --vary acks=1,all --report out --summary notes.md", "notes.md"),
    ("run mine.yaml --why --save-variants other.yaml", "other.yaml"),
    ("run mine.yaml --summary notes.md", "notes.md"),
    ("tune checked.yaml --summary notes.md", "notes.md"),
    (f"test {SERVICE} --summary notes.md -- true", "notes.md"),
    ("learn acks-1-loses --answer 1 --report out", "out/junit.xml"),
    ("new other.yaml", "other.yaml"),
    ("export out --only isr-of-one", "out/index.html"),
    ("export out --only isr-of-one", "out/runs/isr-of-one.js"),
    ("export out --only isr-of-one", "out-notes.html"),
    ("export out --only isr-of-one --notes lecture.html", "lecture.html"),
    ("grade class --output class/ann.json", "class/ann.json"),
    ("grade class --output class/bob", "class/bob"),
    ("grade class --output lesson.yaml", "lesson.yaml"),
    ("grade class --output marks.csv", "marks.csv"),
    ("export out --only isr-of-one --notes private/notes.html", "out/index.html"),
    ("progress class/ann.json --name Ann", "class/ann.json"),
    ("progress notes.txt --name Ann", "notes.txt"),
    ("test --init", "fencepost-test.yaml"),
    ("test --copy-example out", "out/outbox/shop.py"),
    ("test --copy-suite out", "out/01-baseline.yaml"),
    ("test --copy-example out", "out/outbox"),
    ("test --init --copy-suite suite --copy-example out", "out/billing.py"),
    (f"test {SERVICE} --report out -- true", "out/result.json"),
    (f"test {SERVICE} --report out -- true", "out/baseline/service-1.log"),
    ("up --port 0 --ready-file mine.yaml", "mine.yaml"),
    ("schema-registry --port 0 --file schemas.json", "schemas.json"),
]

OTHER_WRITERS = {"assignment FILE", "up --data-dir", "node --data-dir", "node --security-dir"}
"""The first two have tests of their own. A node's directories are its storage, and not output."""

READERS = {
    "attach": "--security-dir",
    "check": "FILE",
    "configs": "--add-config-file",
    "console-producer": "--reader-config",
    "consumer-groups": "--from-file",
    "explore": "FILE",
    "export": "FILES",
    "grade": "DIRECTORY FILES",
    "import": "FILES",
    "leader-election": "--path-to-json-file",
    "producer-perf-test": "--payload-file",
    "reassign-partitions": "--reassignment-json-file --topics-to-move-json-file",
    "replay": "PATH",
    "run": "FILE --against",
    "test": "--config --config-file --compose --from --records --sample --schema --output-schema --suite --recheck",
    "trace": "SOURCE",
    "up": "--from --users",
    "validate": "FILES",
    "*": "--command-config --producer-config --consumer-config --formatter-config --key-schema --value-schema --kafka",
}


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path / "home"))
    folder = tmp_path / "project"
    (folder / "class").mkdir(parents=True)
    (folder / "class" / "ann.json").write_text(json.dumps(PROGRESS))
    (folder / "mine.yaml").write_text(SCENARIO)
    (folder / "BUILD_NUMBER").write_text("4711\n")
    (folder / "variants.yaml").write_text(SCENARIO + "variants: {fast: {patch: {}}}\n")
    (folder / "checked.yaml").write_text(SCENARIO + "expect: [{finally: delay(shop) < 1s}]\n")
    return folder


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def snapshot(folder):
    return contents(folder), set(folder.rglob("*"))


def run(project, command):
    return run_in_process(*shlex.split(command), directory=project)


@pytest.mark.thorough
@pytest.mark.parametrize(("command", "in_the_way"), COMMANDS)
def test_command_is_rejected_before_it_replaces_a_file(project, command, in_the_way):
    file = project / in_the_way
    file.parent.mkdir(parents=True, exist_ok=True)
    if not file.exists():
        file.write_text("my own work\n")
    before = snapshot(project)
    done = run(project, command)
    assert done.returncode == 2, done.stderr
    assert in_the_way in done.stderr
    assert snapshot(project) == before


@pytest.fixture
def with_records(project):
    """A scenario whose variant reads another records file."""
    for name in ("orders", "more"):
        (project / f"{name}.jsonl").write_text('{"value": "one"}\n')
    (project / "broken.jsonl").write_text("{\n")
    variants = "variants: {more: {patch: {cluster: {topics: {orders: {records: more.jsonl}}}}}}\n"
    scenario = SCENARIO.replace("partitions: 1", "partitions: 1, records: orders.jsonl")
    (project / "mine.yaml").write_text(scenario + variants)
    (project / "broken.yaml").write_text(scenario + variants.replace("more.jsonl", "broken.jsonl"))
    return project


def assert_rejected_without_change(project, command, cause):
    before = snapshot(project)
    done = run(project, command)
    assert done.returncode == 2 and cause in done.stdout + done.stderr, done.stderr
    assert "report:" not in done.stderr
    assert snapshot(project) == before
    return done


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "copy"),
    [
        ("run mine.yaml --report out", "orders.jsonl"),
        ("run mine.yaml --all-variants --jobs 1 --report out", "more.jsonl"),
    ],
)
def test_edited_copy_of_a_topic_file_is_rejected_before_the_first_run(with_records, command, copy):
    assert [run(with_records, command).returncode for _ in range(2)] == [0, 0]
    next(with_records.glob(f"out/**/{copy}")).write_text("my own work\n")
    done = assert_rejected_without_change(with_records, command, copy)
    assert "PASS" not in done.stdout


@pytest.mark.thorough
def test_other_files_among_the_copies_stay_and_outdated_copies_go(with_records):
    assert run(with_records, "run mine.yaml --report out").returncode == 0
    copies = with_records / "out/topic-files/orders-records"
    (copies / "notes.txt").write_text("mine")
    assert run(with_records, "run mine.yaml --variant more --report out").returncode == 0
    assert {path.name for path in copies.iterdir()} == {"notes.txt", "more.jsonl", MANIFEST}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("earlier", "rejected"),
    [
        ("run mine.yaml --all-variants --jobs 1 --report out", "--all-variants --jobs 1 --seed 2 --report out"),
        ("--version", "--all-variants --jobs 1 --report new/out"),
        (
            "run mine.yaml --vary acks=1,all --jobs 1 --report out",
            "--variant more --vary acks=1,all --jobs 1 --report out",
        ),
    ],
)
def test_mistake_that_only_a_run_finds_leaves_the_folder_as_it_was(with_records, earlier, rejected):
    assert run(with_records, earlier).returncode == 0
    assert_rejected_without_change(with_records, f"run broken.yaml {rejected}", "broken.jsonl")


@pytest.mark.thorough
def test_unsupported_backend_is_rejected_before_the_first_run(project):
    (project / "mine.yaml").write_text(SCENARIO + "only: [sim]\n")
    assert_rejected_without_change(project, "run mine.yaml --on sim,local", "sim only")


@pytest.mark.thorough
def test_users_file_among_the_logs_is_rejected_before_the_first_run(project):
    program = "clients: {app: {run: ['true']}}\nvariants: {late: {patch: {}}}\n"
    (project / "mine.yaml").write_text(SCENARIO.partition("clients:")[0] + program)
    (project / "out/logs/late/local").mkdir(parents=True)
    (project / "out/logs/late/local/app-1.log").write_text("my own work\n")
    assert_rejected_without_change(project, "run mine.yaml --all-variants --allow-exec --report out", "app-1.log")


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command",
    [
        "run mine.yaml --report out --summary out/report.html",
        "run mine.yaml --report out --summary out",
        "run mine.yaml --report out --records out/metrics.csv",
        f"run mine.yaml --report out --records out/{MANIFEST}",
        "run mine.yaml --report out --why --save-variants out/scenario.yaml",
        "run mine.yaml --why --records a.yaml --save-variants a.yaml",
        "run mine.yaml --records a.md --summary class/../a.md",
        "run mine.yaml --vary acks=1,all --report out --summary out/sweep.csv",
        f"test {SERVICE} --report out --summary out/junit.xml -- true",
        f"test {SERVICE} --write-contract --summary fencepost-test.yaml -- true",
    ],
)
def test_two_outputs_cannot_share_a_place(project, command):
    assert_rejected_without_change(project, command, "also another output")


@pytest.mark.thorough
def test_named_files_may_be_in_a_new_report_folder(project):
    command = "run mine.yaml --report new/out --summary new/out/answer.md --records new/records.csv"
    assert [run(project, command).returncode for _ in range(2)] == [0, 0]
    assert_rejected_without_change(project, "run mine.yaml --records new/out/events.jsonl", "did not write it")


@pytest.mark.thorough
def test_settings_file_without_room_for_a_contract_is_rejected_before_the_test(project):
    (project / "fencepost-test.yaml").write_text("{input: orders, output: invoices}\n")
    assert_rejected_without_change(project, "test --write-contract -- true", "Lines cannot be added")


@pytest.mark.thorough
def test_mistake_that_only_the_baseline_finds_leaves_the_earlier_test(project, monkeypatch):
    def reject(*_):
        for name in ("service-1.log", "service-2.log"):
            write_own(project / "out/baseline" / name, "started")
        raise LabError("The input has no ID.", "Write {id} where the ID belongs.", 2)

    monkeypatch.setattr(SuiteRunner, "_run_all", reject)
    for name in ("junit.xml", "report.html", "baseline/service-1.log", "baseline/report.html"):
        write_own(project / "out" / name, "of the earlier test")
    assert_rejected_without_change(project, f"test {SERVICE} --report out -- true", "has no ID")


@pytest.mark.thorough
def test_export_writes_nothing_until_every_lesson_is_recorded(project, monkeypatch):
    async def run_job(self, kind, arguments, on_message):
        if "acks-1" in str(arguments):
            raise LabError("This lesson cannot be run.", "Correct it.", 2)

    monkeypatch.setattr(site.Workers, "run_job", run_job)
    write_own(project / "out/runs/isr-of-one.js", "of the earlier export")
    monkeypatch.setattr(site, "engine_files", lambda *_: ({"engine/a.zip": b""}, {}))
    command = "export out --only isr-of-one --only acks-1-loses --playground --jobs 1"
    assert_rejected_without_change(project, command, "cannot be run")


EARLIER = "of the earlier run"
REPEATED = [
    "run mine.yaml --report out",
    "run variants.yaml --all-variants --jobs 1 --report out",
    "run mine.yaml --vary acks=1,all --jobs 1 --report out",
    "run failures.yaml --variant broker-crash --jobs 1 --report out",
    "learn acks-1-loses --answer 1 --report out",
    f"test {SERVICE} --report out -- true",
]


@pytest.fixture
def with_result(project):
    """A project whose folder `out` has an earlier result, and a file of the user's."""
    scenario = SCENARIO.replace("duration: 1s", "failures: [broker-crash]")
    (project / "failures.yaml").write_text(scenario + "expect: [{finally: no-lost-acks}]\n")
    for name in ("report.html", "junit.xml", "result.json"):
        write_own(project / "out" / name, EARLIER)
    (project / "out/drawing.svg").write_text("mine")
    return project


def assert_no_earlier_result(project):
    assert EARLIER.encode() not in contents(project).values()
    assert (project / "out/drawing.svg").read_text() == "mine"


@pytest.mark.thorough
@pytest.mark.parametrize("command", REPEATED)
def test_earlier_result_is_gone_before_the_work_starts(with_result, monkeypatch, command):
    is_gone = []

    def interrupt(*_, **__):
        is_gone.append(EARLIER.encode() not in contents(with_result).values())
        raise KeyboardInterrupt

    monkeypatch.setattr(single_run, "run_in", interrupt)
    monkeypatch.setattr("fencepost.scenario.study.running.open_pool", interrupt)
    monkeypatch.setattr(SuiteRunner, "_run_all", interrupt)
    done = run(with_result, command)
    assert (done.returncode, is_gone) == (130, [True]), done.stderr
    assert "report.html" not in done.stdout + done.stderr
    assert_no_earlier_result(with_result)


@pytest.mark.thorough
@pytest.mark.parametrize("full", ["TemporaryFile", "TemporaryDirectory"])
@pytest.mark.parametrize("command", REPEATED)
def test_full_disk_leaves_no_earlier_result(with_result, monkeypatch, command, full):
    def no_space(**_):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(output_files, "tempfile", SimpleNamespace(**vars(output_files.tempfile) | {full: no_space}))
    done = run(with_result, command)
    assert done.returncode == 4 and "No space left" in done.stderr and "report.html" not in done.stderr
    assert_no_earlier_result(with_result)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command",
    [
        "run mine.yaml --on kafka --kafka missing --report out",
        "run mine.yaml --on sim,kafka --kafka missing --report out",
        "run mine.yaml --on kafka --fetch-kafka 4.2 --report out",
        f"test {SERVICE} --on kafka --kafka missing --report out -- true",
    ],
)
def test_missing_kafka_leaves_no_earlier_result(with_result, monkeypatch, command):
    monkeypatch.setattr(distribution, "fetch_release", Mock(side_effect=LabError("There is no mvn.", "Install it.")))
    assert run(with_result, command).returncode == 4
    assert_no_earlier_result(with_result)


@pytest.mark.thorough
def test_misused_kafka_option_keeps_the_earlier_result(with_result):
    assert_rejected_without_change(with_result, "run mine.yaml --fetch-kafka 4.2 --report out", "--on kafka")


@pytest.mark.thorough
def test_missing_kafka_empties_the_records_unless_they_were_edited(project):
    command, records = "run mine.yaml --no-report --records records.csv", project / "records.csv"
    assert run(project, command).returncode == 0
    written = records.read_text()
    for text, left in ((written + "mine", written + "mine"), (written, "")):
        records.write_text(text)
        assert run(project, f"{command} --set cluster/version=4.1 --on kafka --kafka missing").returncode == 4
        assert records.read_text() == left


@pytest.mark.thorough
def test_interrupt_leaves_no_earlier_records(project, monkeypatch):
    command = "run mine.yaml --no-report --records records.csv"
    assert run(project, command).returncode == 0
    monkeypatch.setattr(single_run, "run_in", Mock(side_effect=KeyboardInterrupt))
    assert run(project, command).returncode == 130
    assert (project / "records.csv").read_text() == ""


@pytest.mark.thorough
def test_rejected_run_keeps_the_earlier_records(with_records):
    assert run(with_records, "run mine.yaml --no-report --records a.csv").returncode == 0
    assert_rejected_without_change(with_records, "run broken.yaml --variant more --no-report --records a.csv", "broken")


def test_restored_folder_keeps_what_the_user_wrote_meanwhile(tmp_path):
    for name in ("a.log", "b.log"):
        write_own(tmp_path / name, "earlier")
    with replacing(tmp_path, ["*.log"]) as restore:
        for name in ("a.log", "c.log"):
            write_own(tmp_path / name, "later")
        for name in ("b.log", "d.log"):
            (tmp_path / name).write_text("mine")
        restore()
    logs = {path.name: path.read_text() for path in tmp_path.glob("*.log")}
    assert logs == {"a.log": "earlier", "b.log": "mine", "d.log": "mine"}


@pytest.mark.thorough
def test_every_path_on_the_command_line_is_tested_or_only_read():
    tested = set()
    for command, _ in COMMANDS:
        name, *words = command.split()
        tested |= {f"{name} {word}" for word in (*words, "FILE", "DIRECTORY")}
    untested = [
        f"{name} {parameter}"
        for name, parameter in path_parameters()
        if parameter not in f"{READERS.get(name, '')} {READERS['*']}".split()
        and f"{name} {parameter}" not in tested | OTHER_WRITERS
    ]
    assert not untested, f"Add {untested} to COMMANDS if they write, and otherwise to READERS."


def path_parameters():
    app = typer.Typer()
    for section in SECTIONS.values():
        for name, command in section.items():
            _module(command.folder, name).register(app)
    for name, command in typer.main.get_group(app).commands.items():
        for parameter in command.params:
            if re.search("FILE|DIR", parameter.metavar or "") or "Path" in repr(parameter.type_descriptor.annotation):
                yield name, parameter.opts[-1] if parameter.param_type_name == "option" else parameter.name.upper()


@pytest.mark.thorough
@pytest.mark.live
def test_assignment_creates_its_file_but_never_changes_it(project):
    name = ASSIGNMENTS[0].name
    assert run(project, f"assignment {name}").returncode == 0
    (project / f"{name}.py").write_text("# my own work\n")
    before = contents(project)
    assert run(project, f"assignment {name}").returncode != 0
    assert contents(project) == before


@pytest.mark.thorough
@pytest.mark.parametrize("edited_file", ["*.yaml", "*/*/orders.jsonl"])
def test_explore_keeps_an_edited_reproducer(with_records, monkeypatch, edited_file):
    monkeypatch.chdir(with_records)
    monkeypatch.setattr(search, "SHRINKING_TRIES_MAX", 0)
    document = read_document(SCENARIO) | {"duration": "5s"}
    document["cluster"]["topics"]["orders"]["records"] = str(with_records / "orders.jsonl")
    trial = Trial(1, "different", Failure(checks=("no-lost-acks",)), "", 1.0, 1.0, None)
    monkeypatch.setattr(search, "try_document", lambda *_: trial)
    pool = SimpleNamespace(jobs=1, first_alike=lambda *_: None)
    exploration = search.Exploration(document, pool, lambda seed: f"fencepost explore mine.yaml --seed {seed}")
    first = exploration.shrink(trial, trial.failure).path
    assert exploration.shrink(trial, trial.failure).path == first
    next(first.parent.glob(edited_file)).write_text("# my own work\n")
    before = {path: content for path, content in contents(first.parent).items() if path.name != MANIFEST}
    assert exploration.shrink(trial, trial.failure).path != first
    assert before.items() <= contents(first.parent).items()


@pytest.mark.thorough
def test_playground_does_not_replace_a_library_of_the_users(project, monkeypatch):
    monkeypatch.setattr(site, "engine_files", lambda *_: ({"engine/a.zip": b"", "vendor/pyodide/pyodide.js": b""}, {}))
    (project / "out/vendor/pyodide").mkdir(parents=True)
    (project / "out/vendor/pyodide/pyodide.js").write_text("my own work\n")
    before = contents(project)
    done = run(project, "export out --only isr-of-one --playground")
    assert done.returncode == 2 and "pyodide.js" in done.stderr
    assert contents(project) == before


def test_pytest_plugin_replaces_only_its_own_report(project):
    config = SimpleNamespace(getoption=lambda _: "reports", invocation_params=SimpleNamespace(dir=project))
    item = SimpleNamespace(config=config, name="test_a", nodeid="test_shop.py::test_a")
    for _ in range(2):
        _write_report(item, lambda path: write_page(path, "<title>a · Fencepost</title>"))
    (report,) = project.glob("reports/*")
    report.write_text("<h1>Mine</h1>")
    before = snapshot(project)
    with pytest.raises(LabError, match=report.name):
        _write_report(item, lambda path: write_page(path, ""))
    assert snapshot(project) == before


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command",
    [
        "run mine.yaml --no-report --records own.json",
        "grade class --output class/own.md",
        "export out --only isr-of-one --jobs 1 --notes own.html",
    ],
)
def test_named_output_is_replaced_until_it_is_edited(project, command):
    assert [run(project, command).returncode for _ in range(2)] == [0, 0]
    with (project / command.split()[-1]).open("a") as file:
        file.write("my own remark\n")
    assert_rejected_without_change(project, command, "edited since")


@pytest.mark.parametrize("write", [output_files.write_signed, output_files.write_with_receipt])
@pytest.mark.parametrize("text", ["1\n", "<!-- a -->\r\nb\rc", "é" * (3 << 20)], ids=["number", "returns", "large"])
def test_file_that_is_edited_after_its_check_is_kept(project, write, text):
    path = project / "own"
    for _ in range(2):
        write(path, text)
    path.write_bytes(edited := b"2" + path.read_bytes())
    with pytest.raises(LabError, match="edited since"):
        write(path, text)
    assert path.read_bytes() == edited


def test_receipt_is_only_for_its_own_path(project):
    output_files.write_with_receipt(project / "ready", "4711\n")
    with pytest.raises(LabError, match="did not write it"):
        output_files.require_replaceable(project / "BUILD_NUMBER")


def test_unwritable_home_does_not_fail_an_output(project, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(project / "mine.yaml"))
    output_files.write_with_receipt(project / "own.csv", "a\n")
    assert (project / "own.csv").read_text() == "a\n"


@pytest.mark.thorough
def test_full_disk_of_the_records_restores_no_earlier_result(with_result, monkeypatch):
    monkeypatch.setattr(output_files, "_write_new", Mock(side_effect=OSError(errno.ENOSPC, "No space left on device")))
    assert run(with_result, "run mine.yaml --report out --records records.csv").returncode == 4
    assert_no_earlier_result(with_result)


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["replay out", "trace out", "import absent.properties", "trace mine.yaml --seed x"])
def test_command_that_only_prints_changes_nothing(project, command):
    assert run(project, "run mine.yaml --report out").returncode == 0
    before = snapshot(project)
    run(project, command)
    assert snapshot(project) == before


@pytest.mark.thorough
def test_python_api_replaces_only_its_own_files(project):
    (project / "index.html").write_text("<h1>Mine</h1>")
    (project / "sweep.csv").write_text("mine")
    before = contents(project)
    results = fencepost.sweep(project / "mine.yaml", vary={"acks": [1, "all"]}, jobs=1)
    with pytest.raises(LabError, match=r"sweep\.csv"):
        results.save(project)
    with pytest.raises(LabError, match=r"index\.html"):
        write_page(project / "index.html", "")
    assert contents(project) == before

    page = results.save(project / "out")
    plot = next(page.parent.glob("*.svg"))
    plot.write_text("retouched")
    results.save(project / "out")
    assert plot.read_text() == "retouched" and plot.with_suffix(".2.svg").exists()


@pytest.mark.thorough
@pytest.mark.parametrize("manifest", [MANIFEST, ".fencepost-files.json"], ids=["this release", "0.12.0"])
def test_own_folder_is_reused_until_a_file_is_edited(project, manifest):
    out = project / "out"
    assert run(project, "run mine.yaml --report out --records records.csv").returncode == 0
    (out / MANIFEST).rename(out / manifest)
    assert run(project, "run mine.yaml --report out --records records.csv --seed 2").returncode == 0
    assert json.loads((out / "result.json").read_text())["seed"] == 2
    assert not list(out.glob(".*"))
    repeated = run(project, "run out --report out --seed 3")
    assert repeated.returncode == 2 and "scenario.yaml is also an input" in repeated.stderr

    (out / "scenario.yaml").write_text(SCENARIO)
    assert run(project, "run mine.yaml --report out").returncode == 2


@pytest.mark.thorough
def test_variants_stay_inside_the_folder_and_apart(project):
    variants = {name: {"patch": {}} for name in ("../..", "shop", "report.html", "acks=1, 50%")}
    (project / "sent.yaml").write_text(f"{SCENARIO}variants: {json.dumps(variants)}\n")
    before = set(contents(project.parent))
    assert run(project, "run sent.yaml --all-variants --jobs 1 --report out").returncode == 0
    assert all(path.is_relative_to(project / "out") for path in set(contents(project.parent)) - before)
    assert len(list(project.glob("out/*/result.json"))) == 5
    assert (project / "out" / "acks=1, 50%").is_dir()


@pytest.mark.parametrize("name", ["", ".", "..", "/etc", "a/../..", "a\\b", "a\0", "\udc80", "é" * 200, MANIFEST])
def test_unsafe_name_becomes_one_short_component(name):
    safe = safe_name(name)
    assert safe.replace("-", "").isalnum() and len(safe.encode()) < 255


def test_progress_keeps_a_copy_of_changed_answers(project):
    save_answer("lessons", "acks-1-loses", "All")
    for _ in range(2):
        assert run(project, "progress class/ann.json --name Ann").returncode == 0
    assert [json.loads(path.read_text()) for path in project.glob("class/*.bak")] == [PROGRESS]


def test_files_of_a_killed_command_stay_its_own(tmp_path):
    unfinished = writing(tmp_path, ["*.log"])
    unfinished.__enter__()
    (tmp_path / "service-1.log").write_text("started")
    assert free_path(tmp_path / "service-1.log").name == "service-1.log"


@pytest.mark.thorough
@pytest.mark.parametrize(
    "options",
    [
        "--records orders.txt",
        "--records link.csv",
        "--records order.schema.avsc",
        "--records more.txt --set cluster/topics/orders/records=more.txt",
    ],
)
def test_file_that_a_scenario_reads_is_kept(project, options):
    topic = "partitions: 1, records: orders.txt, value-schema: order.schema.avsc"
    (project / "mine.yaml").write_text(SCENARIO.replace("partitions: 1", topic))
    (project / "order.schema.avsc").write_text('"long"')
    for name in ("orders.txt", "more.txt"):
        (project / name).write_text('{"value": 1}\n')
    (project / "link.csv").symlink_to("orders.txt")
    before = contents(project)
    done = run(project, f"run mine.yaml {options}")
    assert done.returncode == 2 and "is also an input" in done.stderr
    assert contents(project) == before


def test_own_file_is_not_replaced_by_a_command_that_reads_it(tmp_path):
    write_own(found := tmp_path / "found.yaml", SCENARIO)
    with tracking_inputs():
        read_text(found)
        assert free_path(found).name == "found.2.yaml"
    with tracking_inputs():
        assert free_path(found) == found


def test_file_is_not_recognized_by_its_content(tmp_path):
    write_own(tmp_path / "report.html", "<title>shop · Fencepost</title>")
    (tmp_path / MANIFEST).unlink()
    with pytest.raises(LabError, match=f"no {MANIFEST} lists"):
        require_own(tmp_path, ["report.html"])


@contextmanager
def files_limited_to(size_bytes):
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (size_bytes, limits[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)


def test_full_disk_leaves_no_partial_file(tmp_path):
    (tmp_path / "old.yaml").write_text("my own work\n")
    before = contents(tmp_path)
    for write, name in ((output_files.create, "new.yaml"), (output_files.write_named, "old.yaml")):
        with pytest.raises(LabError, match="cannot be written"), files_limited_to(20):
            write(tmp_path / name, SCENARIO)
    assert contents(tmp_path) == before


@pytest.mark.thorough
@pytest.mark.parametrize("options", ["--report class", "--vary acks=1,all --report class", "--records class/a.csv"])
def test_read_only_folder_is_rejected_before_the_run(project, monkeypatch, options):
    def read_only(**_):  # permissions would not stop root
        raise OSError(errno.EROFS, "Read-only file system")

    monkeypatch.setattr(output_files.tempfile, "TemporaryFile", read_only)
    done = run(project, f"run mine.yaml {options}")
    assert done.returncode in (2, 4) and "cannot be written: Read-only" in done.stderr
    assert done.stdout == ""


@pytest.mark.thorough
def test_unwritable_default_folder_does_not_change_the_verdict_of_a_sweep(project):
    (project / "runs").write_text("my own work\n")
    done = run(project, "run mine.yaml --vary acks=1,all --jobs 1")
    assert done.returncode == 0 and "was not saved" in done.stderr


def test_link_is_never_followed(tmp_path):
    write_own(tmp_path / "out" / "report.html", "page")
    (tmp_path / "out" / "report.html").rename(tmp_path / "kept.html")
    (tmp_path / "out" / "report.html").symlink_to(tmp_path / "kept.html")
    with pytest.raises(LabError, match=r"report\.html"):
        require_own(tmp_path / "out", ["report.html"])


@pytest.mark.parametrize("is_own", [True, False])
def test_purge_removes_security_and_schemas_only_if_the_cluster_wrote_them(tmp_path, is_own):
    DataDirectory(tmp_path, numbered_cluster(1, 1)).close()
    (tmp_path / "security").mkdir()
    (tmp_path / "security" / "ca.pem").write_text("a certificate")
    (tmp_path / "security" / "notes.txt").write_text("mine")
    (tmp_path / "schemas.json").write_text(json.dumps(SchemaStore().to_json() if is_own else {"schemas": []}))
    if is_own:
        (tmp_path / "security" / "librdkafka.properties").write_text("security.protocol=SSL\n")
    remove_data(tmp_path)
    kept = {path.name for path in contents(tmp_path)}
    assert kept == ({"notes.txt"} if is_own else {"notes.txt", "ca.pem", "schemas.json"})


def test_secured_cluster_does_not_replace_the_users_client_properties(tmp_path):
    spec = numbered_cluster(1, 1)
    DataDirectory(tmp_path, spec).close()
    (tmp_path / "security").mkdir()
    (tmp_path / "security" / "client.properties").write_text("sasl.password=mine")
    DataDirectory(tmp_path, spec).close()
    with pytest.raises(LabError, match=r"client\.properties"):
        DataDirectory(tmp_path, replace(spec, protocol="SASL_PLAINTEXT"))
