"""Find or download Apache Kafka's jars, and build the Java commands that run them."""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import subprocess
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import takewhile
from pathlib import Path

from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.runtime.python_process import cache_directory

VERSION = "4.2.0"
"""The release that Fencepost is compared with."""

_OLDEST = (3, 9)
_SERVER_JAR = "kafka_2.1[23]-*.jar"
_FETCH_LIMIT_S = 900.0
_FETCH_REMEDY = "Check the release's number and Maven's connection, or unpack a release and pass --kafka DIR."
_JVM_NOTICES = ("Picked up ", "NOTE: Picked up ", "WARNING: ")
_PROGRAMS = {"java": "a Java runtime (version 17 or later) to run Apache Kafka", "mvn": "Maven to download a release"}

_POM = """<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>fencepost</groupId><artifactId>kafka</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>{version}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>{version}</version></dependency>
    <dependency>
      <groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.25.3</version>
    </dependency>
  </dependencies>
</project>
"""

IGNORE_UNKNOWN_OPTIONS = "-XX:+IgnoreUnrecognizedVMOptions"
"""Java before 13 has no class archives."""

SMALL_JVM = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:CICompilerCount=1")
SERVER_JVM = (
    "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent",
)  # fmt: skip
"""The JVM options that kafka-server-start.sh uses."""


@dataclass(frozen=True)
class KafkaDistribution:
    """Apache Kafka's jars, and the Java that runs them."""

    libraries: Path
    java: str

    @property
    def version(self) -> str:
        """The release, such as 4.2.0, from the name of the server's jar."""
        jars = " ".join(jar.name for jar in self.libraries.glob(_SERVER_JAR))
        return str(re.findall(r"-(\d+(?:\.\d+)+)", f"{jars} -{VERSION}")[0])

    @property
    def release(self) -> tuple[int, int]:
        """The major and minor version."""
        major, minor, *_ = self.version.split(".")
        return int(major), int(minor)

    @property
    def classes(self) -> Path:
        """Return the path of the JVM class archive, which halves a node's startup time."""
        java = Path(self.java).resolve()
        parts = (str(self.libraries.resolve()), str(java), str(java.stat().st_mtime_ns))
        return _cache() / f"classes-{hashlib.sha256(' '.join(parts).encode()).hexdigest()[:16]}.jsa"

    def class_options(self) -> list[str]:
        """Return the JVM options that use the class archive, or none if it does not exist yet."""
        return [IGNORE_UNKNOWN_OPTIONS, f"-XX:SharedArchiveFile={self.classes}"] if self.classes.exists() else []

    def command(
        self, main_class: str, *words: str, heap_mb: int = 256, jvm: Sequence[str] = SMALL_JVM,
        options: Sequence[str] = (),
    ) -> list[str]:  # fmt: skip
        """Return the command that runs one of Kafka's classes, by default in a small JVM."""
        return [self.java, f"-Xmx{heap_mb}m", *jvm, *options, "-cp", f"{self.libraries}/*", main_class, *words]


def _cache() -> Path:
    return cache_directory() / "kafka"


def find_distribution(home: Path | None = None) -> KafkaDistribution:
    """Find Apache Kafka in `home`, in KAFKA_HOME, or as cached Maven artifacts. Raises LabError."""
    (java,) = _find_programs("java")
    home = home or (Path(os.environ["KAFKA_HOME"]) if os.environ.get("KAFKA_HOME") else None)
    if home is not None:
        libraries = home / "libs"
        if not any(libraries.glob(_SERVER_JAR)):
            raise LabError(
                f"{home} has no libs/kafka_2.13-*.jar.", "Give the directory of an unpacked Apache Kafka release."
            )
        kafka = KafkaDistribution(libraries, java)
        if kafka.release < _OLDEST:
            cause = f"{home} has Apache Kafka {kafka.release[0]}.{kafka.release[1]}; Fencepost starts 3.9 and later."
            raise LabError(cause, "Use a newer release, or start the cluster yourself and pass --bootstrap-server.")
        return kafka
    libraries = _cache() / VERSION / "libs"
    if not libraries.is_dir():
        raise LabError(
            f"Apache Kafka was not found: KAFKA_HOME is not set and {libraries} does not exist.",
            f"Add --fetch-kafka {VERSION}, which needs Maven. Or unpack a release from "
            "https://kafka.apache.org/downloads, and set KAFKA_HOME or pass --kafka DIR.",
        )
    return KafkaDistribution(libraries, java)


def fetch_release(release: str, announce: Callable[[str], None]) -> Path:
    """Return the directory of a release, which Maven downloads unless it is cached. Raises LabError."""
    match = re.fullmatch(r"([0-9]{1,3})\.([0-9]{1,3})(\.[0-9]{1,3})?", release)
    if match is None or (int(match[1]), int(match[2])) < _OLDEST:
        cause = f"{shown(release)!r} is not a release of Apache Kafka that Fencepost can start."
        raise LabError(cause, f"Name 3.9 or a later one, such as {VERSION}.", USAGE)
    version = release if match[3] else f"{release}.0"
    home = _cache() / version
    if not (home / "libs").is_dir():
        _find_programs("java", "mvn")
        announce(f"Downloading Apache Kafka {version} to {home}.")
        _fetch(home / "libs", version)
    return home


def _find_programs(*names: str) -> list[str]:
    """Return the paths of some programs. Raises LabError, which names all that are missing."""
    paths = {name: path for name in names if (path := shutil.which(name))}
    if missing := [name for name in names if name not in paths]:
        remedy = f"Install {', and '.join(_PROGRAMS[name] for name in missing)}."
        if "mvn" in missing:
            remedy += " Or unpack one from https://kafka.apache.org/downloads, and pass --kafka DIR instead."
        raise LabError(f"There is no {' and no '.join(missing)} on the PATH.", remedy)
    return list(paths.values())


def _maven_error(output: str) -> str:
    """Return Maven's first error. The JVM prints its notices and warnings before that."""
    lines = [line.strip() for line in re.sub(r"\x1b\[[0-9;]*m", "", output).splitlines()]
    lines = [line for line in lines if line and not line.startswith(_JVM_NOTICES)]
    errors = [line.removeprefix("[ERROR]").strip() for line in lines if line.startswith("[ERROR]")]
    # Maven 3.9 puts the cause on the indented lines below its first error, and its advice after an empty one.
    return " ".join(takewhile(bool, errors)) or " ".join(lines) or "it printed no message"


def _fetch(libraries: Path, version: str) -> None:
    (maven,) = _find_programs("mvn")
    unfinished = libraries.with_name(f"libs-{os.getpid()}")
    unfinished.mkdir(parents=True)
    try:
        pom = unfinished / "pom.xml"
        pom.write_text(_POM.format(version=version))
        goal = ["dependency:copy-dependencies", f"-DoutputDirectory={unfinished}", "-DincludeScope=runtime"]
        done = subprocess.run(
            [maven, "-q", "-B", "--strict-checksums", "-f", str(pom), *goal],
            check=False, timeout=_FETCH_LIMIT_S, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        )  # fmt: skip
        if done.returncode:
            reason = shown(_maven_error(done.stdout), 600)
            raise LabError(f"Maven could not fetch Apache Kafka {version}: {reason}", _FETCH_REMEDY)
        with suppress(OSError):  # another process finished the download first
            unfinished.rename(libraries)
    except subprocess.TimeoutExpired:
        raise LabError(f"Maven did not finish within {_FETCH_LIMIT_S:g} s.", _FETCH_REMEDY) from None
    finally:
        shutil.rmtree(unfinished, ignore_errors=True)
