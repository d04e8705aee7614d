"""The JUnit extension, its examples, and their page of the manual."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest
from tests.tidy.generate_java_faults import SOURCE, source

ROOT = Path(__file__).resolve().parents[2]
EXTENSION = ROOT / "cluster/junit"
EXAMPLES = "examples/src/test/java/shop"
WITHOUT_EXAMPLES = ("-Dtest=*Test,!BillingTest,!OrdersTest", "-Dsurefire.failIfNoSpecifiedTests=false")
BOTH_PROJECTS = """<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>fencepost</groupId><artifactId>both</artifactId><version>1</version><packaging>pom</packaging>
  <modules><module>junit</module><module>junit/examples</module></modules>
</project>
"""


def test_fault_methods_are_up_to_date():
    assert SOURCE.read_text() == source(), "run `make generate`"


def test_manual_shows_the_examples_and_the_version_that_are_tested():
    page = (ROOT / "docs/junit.md").read_text()
    plain, spring = re.findall(r"```java\n(.*?)```", page, re.DOTALL)[:2]
    assert plain in (EXTENSION / EXAMPLES / "OrdersTest.java").read_text()
    assert spring.removesuffix("}\n") in (EXTENSION / EXAMPLES / "BillingTest.java").read_text()
    version = ElementTree.parse(EXTENSION / "pom.xml").findtext("{*}version")
    assert f"<version>{version}</version>" in page


def run_with_maven(tmp_path, *options):
    """Run the examples and the classes in this folder. Return the number of tests, and what they printed."""
    if os.environ.get("FENCEPOST_JAVA_TESTS", "") in ("", "0") or not shutil.which("mvn"):
        pytest.skip("needs mvn, and FENCEPOST_JAVA_TESTS=1 to fetch dependencies")
    copy = shutil.copytree(EXTENSION, tmp_path / "junit", ignore=shutil.ignore_patterns("target"))
    for test in Path(__file__).parent.glob("*Test.java"):
        shutil.copy(test, copy / EXAMPLES)
    (tmp_path / "pom.xml").write_text(BOTH_PROJECTS)
    environment = {
        **os.environ,
        "FENCEPOST_HOME": str(tmp_path / "home"),
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        "JAVA_TOOL_OPTIONS": f"{os.environ.get('JAVA_TOOL_OPTIONS', '')} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
    }
    # Surefire's output files are incomplete: a @Nested class that prints overwrites the file of its outer class.
    command = ["mvn", "--batch-mode", "--quiet", *options, "test"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    reports = copy / "examples/target/surefire-reports"
    count = sum(len(ElementTree.parse(report).findall("testcase")) for report in reports.glob("TEST-*.xml"))
    return count, done.stdout + done.stderr


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.java
@pytest.mark.timeout(1200)  # the first run downloads Spring
def test_extension_passes_its_tests_with_maven(tmp_path):
    count, printed = run_with_maven(tmp_path, *WITHOUT_EXAMPLES, "-DexcludedGroups=extended")
    assert count == 20
    assert "num.network.threads=9 is ignored" in printed and "num.replica.fetchers=2 is ignored" in printed
    assert printed.count("[WARNING] Fencepost: segment.jitter.ms=7 is ignored") == 1


@pytest.mark.live
@pytest.mark.extended
@pytest.mark.java
@pytest.mark.timeout(1200)
def test_examples_and_all_other_tests_pass_in_one_jvm(tmp_path):
    count, printed = run_with_maven(tmp_path)
    assert count == 29
    assert re.search(r"\[WARNING\] Fencepost: b1 was fenced .* no fault caused that.*steady", printed)
