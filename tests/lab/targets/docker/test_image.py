"""The image on a Docker engine, with a whole cluster in one container."""

from __future__ import annotations

import pytest
from tests.cli.command_line import eventually
from tests.lab.targets.docker.engine import engine_with_image

from fencepost.lab.targets.docker.engine import IMAGE

pytestmark = pytest.mark.live


@pytest.mark.parametrize("user", ["", "12345"])
def test_any_user_can_save_a_run(user):
    script = "fencepost run demo >&2 && ls runs/*/*"
    output = engine_with_image().containers.run(IMAGE, [script], entrypoint=["sh", "-c"], user=user, remove=True)
    assert b"metrics.csv" in output


def test_health_follows_the_brokers_under_an_arbitrary_user():
    command = ["-n", "1", "-c", "1", "--profile", "fast"]
    container = engine_with_image().containers.run(
        IMAGE, command, user="12345", healthcheck={"retries": 1}, detach=True
    )

    def health():
        container.reload()
        assert container.status != "exited", container.logs()
        return container.health

    try:
        eventually(lambda: health() == "healthy")
        assert container.exec_run("fencepost break kill b1").exit_code == 0
        eventually(lambda: health() == "unhealthy")
        assert container.exec_run("fencepost heal all").exit_code == 0
        eventually(lambda: health() == "healthy")
    finally:
        container.remove(force=True, v=True)
