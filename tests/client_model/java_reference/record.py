"""Records the Java client's transcripts on processes: `python record.py [SCHEDULE...]`, by default all.

With `--compare`, runs our client on processes instead, and prints how it differs from the recordings.
Recording needs a JDK and the jars; see tests/real_clients/java_tools.py.
"""

import difflib
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import consumer_schedules  # noqa: F401  # registers its schedules
import producer_schedules  # noqa: F401  # registers its schedules
from drivers import JavaDriver, ModelDriver
from harness import SCHEDULES, recording, transcript

HERE = Path(__file__).parent


def record(names):
    sys.path.append(str(HERE.parents[1] / "real_clients"))
    from java_tools import java_command  # noqa: PLC0415

    *java, pattern = java_command("kafka-clients", ("org.slf4j:slf4j-simple:1.7.36", "kafka-clients"), "4.2.0")
    with tempfile.TemporaryDirectory() as work:
        jars = [str(jar) for jar in Path(pattern).parent.glob("*.jar") if "slf4j-nop" not in jar.name]
        classpath = ":".join([work, *jars])
        subprocess.run([shutil.which("javac"), "-cp", classpath, "-d", work, *HERE.glob("*.java")], check=True)
        for name in names:
            driver = JavaDriver([*java, classpath, "Driver"], Path(work) / "log")
            recording(name).write_text(transcript(name, driver, "local"))
            print("recorded", name, flush=True)


def compare(names):
    differences = []
    for name in names:
        java, ours = recording(name).read_text(), transcript(name, ModelDriver(), "local")
        differences += difflib.unified_diff(java.splitlines(), ours.splitlines(), name, "ours", lineterm="")
    print("\n".join(differences) or f"{len(names)} transcripts are identical")
    return bool(differences)


if __name__ == "__main__":
    chosen = [word for word in sys.argv[1:] if word != "--compare"] or list(SCHEDULES)
    sys.exit(compare(chosen) if "--compare" in sys.argv else record(chosen))
