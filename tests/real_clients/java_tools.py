"""Runs Kafka's command-line tools from their jars.

`FENCEPOST_KAFKA_JARS` names a directory with `kafka-VERSION/*.jar` for 3.9.1, 4.0.0 and 4.2.0, and
`kafka-streams-4.2.0/*.jar`. With `FENCEPOST_JAVA_TESTS=1`, Maven fetches missing jars into it or into the user's cache.
"""

from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
import threading
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

TIMEOUT_S = 120.0
_FETCH_TIMEOUT_S = 900.0

_POM = """<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>fencepost</groupId><artifactId>tools</artifactId><version>1</version>
  <dependencies>
    {of_kafka}
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
"""

_DEPENDENCY = "<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>"

TOOLS = {
    "acls": "org.apache.kafka.tools.AclCommand",
    "cluster": "org.apache.kafka.tools.ClusterTool",
    "configs": "kafka.admin.ConfigCommand",
    "console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
    "console-producer": "org.apache.kafka.tools.ConsoleProducer",
    "console-share-consumer": "org.apache.kafka.tools.consumer.ConsoleShareConsumer",
    "consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
    "consumer-perf-test": "org.apache.kafka.tools.ConsumerPerformance",
    "dump-log": "kafka.tools.DumpLogSegments",
    "features": "org.apache.kafka.tools.FeatureCommand",
    "get-offsets": "org.apache.kafka.tools.GetOffsetShell",
    "leader-election": "org.apache.kafka.tools.LeaderElectionCommand",
    "log-dirs": "org.apache.kafka.tools.LogDirsCommand",
    "metadata-quorum": "org.apache.kafka.tools.MetadataQuorumCommand",
    "producer-perf-test": "org.apache.kafka.tools.ProducerPerformance",
    "reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
    "share-groups": "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
    "topics": "org.apache.kafka.tools.TopicCommand",
    "transactions": "org.apache.kafka.tools.TransactionsCommand",
}
"""The class behind each script of Kafka's bin directory, without `kafka-`."""

_OTHERWISE = {"3": {"console-producer": "kafka.tools.ConsoleProducer"}}
"""Earlier class names, by major version."""


class JavaTools:
    """The tools of one Kafka version. Skips the calling test if Java or the jars are missing.

    With `shares_classes`, the first run saves its loaded classes, and later ones start up to three times as fast.
    """

    def __init__(self, version: str, *, shares_classes: bool = True) -> None:
        self._classes = {**TOOLS, **_OTHERWISE.get(version.partition(".")[0], {})}
        self._java = java_command("kafka", ("kafka_2.13", "kafka-tools"), version)
        self._version = version
        self._shares_classes = shares_classes

    def run(self, tool: str, *words: str, lines: str = "", exit_code: int = 0) -> str:
        """Run a tool and return its combined stdout and stderr. An unexpected exit code fails the test."""
        main_class = self._classes[tool]
        family = main_class.partition(".")[0]  # the Scala tools load other classes than the Java ones
        archive = Path(_archives().name) / f"{self._version}-{family}.jsa"
        partial = archive.with_suffix(f".{threading.get_ident()}")
        option = f"-XX:SharedArchiveFile={archive}" if archive.exists() else f"-XX:ArchiveClassesAtExit={partial}"
        done = subprocess.run(
            [*self._java, *(["-Xlog:disable", option] if self._shares_classes else []), main_class, *words],
            input=lines, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, timeout=TIMEOUT_S,
        )  # fmt: skip
        if partial.exists():
            partial.replace(archive)
        assert done.returncode == exit_code, f"{tool} {words} ended with {done.returncode}: {done.stdout}"
        return "\n".join(line for line in done.stdout.splitlines() if not _is_slf4j_warning(line)) + "\n"


@contextmanager
def tools_in_one_jvm(version: str) -> Iterator[Callable[[Sequence[str], str], tuple[int, str, str]]]:
    """Yield a function that runs a command with some input, and returns its exit code, stdout and stderr.

    All commands share one JVM, so each takes milliseconds. The command's first word is a key of `TOOLS`.
    """
    java = java_command("kafka", ("kafka_2.13", "kafka-tools"), version)
    source = Path(__file__).with_name("ManyTools.java")
    with subprocess.Popen([*java, source], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:

        def run(words: Sequence[str], lines: str) -> tuple[int, str, str]:
            fields = (lines, TOOLS[words[0]], *words[1:])
            process.stdin.write(b",".join(b64encode(each.encode()) for each in fields) + b"\n")
            response = process.stdout.readline()
            assert response, f"the JVM ended during {words}"
            code, out, err = response.split(b",")
            return int(code), b64decode(out).decode(), b64decode(err).decode()

        try:
            yield run
        finally:
            process.kill()


class SharedJvm:
    """The interface of `JavaTools` for the function of `tools_in_one_jvm`. It runs one tool at a time."""

    def __init__(self, run: Callable[[Sequence[str], str], tuple[int, str, str]]) -> None:
        self._run = run

    def run(self, tool: str, *words: str, lines: str = "", exit_code: int = 0) -> str:
        """Run a tool and return its stdout, followed by its stderr. An unexpected exit code fails the test."""
        code, out, err = self._run((tool, *words), lines)
        assert code == exit_code, f"{tool} {words} ended with {code}: {out}{err}"
        return out + err


@cache
def _archives() -> TemporaryDirectory[str]:
    return TemporaryDirectory()


def _is_slf4j_warning(line: str) -> bool:
    """Whether a line is an SLF4J warning. Kafka 3's jars include a second logging binding."""
    return line.startswith("SLF4J:")


def java_command(name: str, artifacts: Sequence[str], version: str) -> list[str]:
    """Return the command for a small JVM with the Kafka artifacts in the directory `name-version`.

    Skips the calling test if Java or the jars are missing.
    """
    java = shutil.which("java")
    if java is None:
        pytest.skip("there is no java on the PATH")
    jars = f"{_jars(f'{name}-{version}', artifacts, version)}/*"
    return [java, "-Xmx192m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", jars]


def _jars(name: str, artifacts: Sequence[str], version: str) -> Path:
    given = os.environ.get("FENCEPOST_KAFKA_JARS", "")
    may_fetch = os.environ.get("FENCEPOST_JAVA_TESTS", "") not in ("", "0")
    directory = (Path(given) if given else Path.home() / ".cache" / "fencepost" / "jars") / name
    main_jar = f"{artifacts[-1]}-*.jar"
    if any(directory.glob(main_jar)):
        return directory
    if not may_fetch:
        pytest.skip(f"no jars in {name}: set FENCEPOST_KAFKA_JARS, or FENCEPOST_JAVA_TESTS=1 to fetch them")
    maven = shutil.which("mvn")
    if maven is None:
        pytest.skip("there is no mvn on the PATH to fetch Kafka's jars with")
    directory.mkdir(parents=True, exist_ok=True)
    with (directory.parent / "fetch.lock").open("w") as lock, TemporaryDirectory(dir=directory) as unfinished:
        fcntl.flock(lock, fcntl.LOCK_EX)  # test workers share Maven's repository, which Maven 3.8 does not lock
        if not any(directory.glob(main_jar)):
            _fetch(maven, Path(unfinished), artifacts, version)
            # The main jar comes last, because other workers use the directory as soon as they see it.
            for jar in sorted(Path(unfinished).glob("*.jar"), key=lambda jar: jar.match(main_jar)):
                jar.replace(directory / jar.name)
    return directory


def _fetch(maven: str, directory: Path, artifacts: Sequence[str], version: str) -> None:
    pom = directory / "pom.xml"
    coordinates = [one.split(":") if ":" in one else ("org.apache.kafka", one, version) for one in artifacts]
    pom.write_text(_POM.format(of_kafka="".join(_DEPENDENCY.format(*one) for one in coordinates)))
    goal = ["dependency:copy-dependencies", f"-DoutputDirectory={directory}", "-DincludeScope=runtime"]
    subprocess.run([maven, "-q", "-B", "-f", str(pom), *goal], check=True, timeout=_FETCH_TIMEOUT_S)
