"""A rewritten Compose project has no Kafka services, and is isolated from other projects and from the host."""

import asyncio
import json
import re
import socket
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest

from fencepost.lab.errors import LabError
from fencepost.lab.targets.docker.routes import is_local
from fencepost.scenario.language.programs.program import Compose
from fencepost.service.compose.dockerfile import rename_images
from fencepost.service.compose.keys import REMOVED_KEYS
from fencepost.service.compose.model import ComposeModel
from fencepost.service.compose.network import PrivateNetwork, gateway_of
from fencepost.service.compose.project import ComposeProject
from fencepost.service.processes.masking import Mask
from fencepost.service.processes.proxy import Address, Proxy

STARTED = {"condition": "service_started"}
LISTENERS = "INTERNAL://broker.local:29092,EXTERNAL://localhost:9092"


def model_of(app=(), dependencies=(), more=(), profiles=(), **keys):
    services = {
        "zk": {"image": "confluentinc/cp-zookeeper:7.5.0"},
        "kafka": {"image": "mirror/broker", "environment": {"KAFKA_ADVERTISED_LISTENERS": LISTENERS}},
        "topics": {"image": "apache/kafka:3.9.1", "depends_on": {"kafka": STARTED, "zk": STARTED}},
        "schemas": {"image": "confluentinc/cp-schema-registry"},
        "ui": {"image": "provectuslabs/kafka-ui"},
        "cache": {"image": "redis"},
        "db": {"image": "postgres", "container_name": "shop-db", "ports": [{"target": 5432, "published": "5432"}]},
        "migrate": {"image": "flyway", "depends_on": {"db": STARTED}},
        "app": {
            "image": "acme/kafka-consumer",
            "restart": "always",
            "depends_on": {
                "topics": {"condition": "service_completed_successfully"},
                "migrate": {"condition": "service_completed_successfully"},
                "schemas": STARTED,
            },
            **dict(app),
        },
        **dict(more),
    }
    document = {
        "name": "shop",
        "services": services,
        "volumes": {"data": {"name": "production", "external": True}},
        "networks": {"default": {"name": "shared", "external": True}},
    }
    compose = Compose.model_validate({"files": "f", "services": "app", **keys})
    return ComposeModel(document, compose, dependencies, profiles)


def services_of(app=(), **keys):
    return model_of(app, **keys).isolated("n", "172.20.0.1")["services"]


def project_of(model, tmp_path, instances=1):
    """Return a project as if Compose had created its containers, and its services."""
    project = ComposeProject(model, PrivateNetwork("n", "172.20.0.1"), tmp_path / "compose.json", tmp_path)
    project.add_instances(instances)
    project._containers = {name: f"id-{name}" for name in project._services}
    return project, project._services


def test_only_tested_services_and_what_they_need_run():
    assert (model_of().tested, model_of().support) == (["app"], ["migrate", "db"])
    assert "cache" in model_of(support="cache").support
    assert "cache" in model_of(dependencies=["cache"]).support
    assert model_of(replace="migrate").support == []


def test_names_and_ports_of_replaced_services_lead_to_the_gateway():
    model = model_of({"extra_hosts": ["kafka=10.0.0.1", "other=10.0.0.2"]})
    app = model.isolated("n", "172.20.0.1")["services"]["app"]
    assert app["extra_hosts"] == [
        "other=10.0.0.2",
        *(f"{host}=172.20.0.1" for host in ("kafka", "broker.local", "topics", "schemas")),
    ]
    assert (model.kafka_ports, model.registry_ports) == ({29092}, {8081})
    assert (list(app["depends_on"]), app["restart"]) == (["migrate"], "no")


def test_names_ports_volumes_and_networks_are_private():
    document = model_of().isolated("n", "172.20.0.1")
    db = document["services"]["db"]
    assert db.keys().isdisjoint({"container_name", "ports"})
    assert db["networks"]["default"] == {"aliases": ["db", "shop-db"]}
    assert document["volumes"] == {"data": {}}
    assert document["networks"] == {"default": {"internal": False}, "fencepost": {"external": True, "name": "n"}}


def test_host_files_are_never_writable(tmp_path):
    (tmp_path / "code.py").touch()
    mounts = [{"type": "bind", "source": str(source), "target": "/x"} for source in (tmp_path, tmp_path / "new")]
    document = model_of({"volumes": mounts}).isolated("n", "172.20.0.1")
    code, data = document["services"]["app"]["volumes"]
    assert code["read_only"]
    assert (data["type"], document["volumes"][data["source"]]) == ("volume", {})


def test_unknown_service_is_a_usage_error():
    with pytest.raises(LabError, match=r"no service 'ap'.*app"):
        model_of(services="ap")


def test_directory_with_only_finder_files_counts_as_empty(tmp_path):
    (tmp_path / ".DS_Store").touch()
    app = services_of({"volumes": [{"type": "bind", "source": str(tmp_path), "target": "/x"}]})["app"]
    assert app["volumes"][0]["type"] == "volume"


def built(app, more, directory=Path("unused"), **keys):
    """Return the services of a project with its builds, and those that are built first."""
    model = model_of(app, more=more, **keys)
    services = model.isolated("n", "172.20.0.1")["services"]
    return services, model.add_builds(services, directory)


@pytest.mark.parametrize(
    ("image", "builder"),
    [
        ("shop-app", {"image": "shop-app", "build": {"context": "api"}}),
        ("docker.io/library/shop-app:latest", {"image": "shop-app", "build": {"context": "api"}}),
        ("host:5000/app", {"image": "host:5000/app:latest", "build": {"context": "api"}}),
        ("shop-api", {"build": {"context": "api"}}),
        ("extra:1", {"image": "shop-app", "build": {"context": "api", "tags": ["extra:1"]}}),
    ],
)
@pytest.mark.parametrize("support", [[], ["api"]])
def test_image_that_another_service_builds_is_built_under_a_name_for_tests(image, builder, support):
    services, _ = built({"image": image, "pull_policy": "always"}, {"api": builder}, support=support)
    app, api = services["app"], services["api"]
    assert (app["image"], app["pull_policy"]) == (api["image"], "never")
    assert api["image"].startswith("fencepost-shop-api:")
    assert (api["build"], api["pull_policy"], api.get("scale")) == ({"context": "api"}, "build", None if support else 0)


def test_two_checkouts_of_a_project_build_different_names():
    assert len({built({"build": {"context": path}}, {})[0]["app"]["image"] for path in ("/a", "/b")}) == 2


def test_other_tag_of_a_built_image_is_left_alone():
    services, _ = built({"image": "shop-app:1"}, {"api": {"image": "shop-app", "build": {"context": "api"}}})
    assert (services["app"]["image"], "api" in services) == ("shop-app:1", False)


def test_services_that_build_one_image_name_in_different_ways_run_their_own_builds():
    app, more = {"image": "one", "build": {"target": "app"}}, {"api": {"image": "one", "build": {"target": "api"}}}
    services, _ = built(app, more, support="api")
    assert services["app"]["image"] != services["api"]["image"]
    assert "api" not in built(app, more)[0]


def test_image_with_two_different_builds_is_rejected_unless_profiles_decide():
    more = {name: {"image": "shop-app", "build": {"target": name}} for name in ("dev", "prod")}
    with pytest.raises(LabError, match="dev and prod build the image shop-app"):
        built({"image": "shop-app"}, more)
    more["dev"]["profiles"] = ["dev"]
    assert built({"image": "shop-app"}, more)[0].keys() & more.keys() == {"prod"}


def test_services_that_a_build_is_based_on_are_built_and_do_not_run():
    def based_on(name):
        return {"build": {"additional_contexts": {"base": f"service:{name}", "files": "/files"}}}

    services, _ = built(based_on("middle"), {"middle": based_on("root"), "root": {"build": {"context": "root"}}})
    assert (services["middle"]["scale"], services["root"]["scale"]) == (0, 0)


def test_images_that_a_dockerfile_names_are_built_first(tmp_path):
    (tmp_path / "Dockerfile").write_text("FROM shop-middle\n")
    (tmp_path / "Dockerfile.dockerignore").write_text("secrets\n")
    more = {
        "middle": {"build": {"dockerfile_inline": "FROM debian\nRUN echo $$HOME"}},
        "root": {"image": "debian", "build": {"dockerfile_inline": "FROM debian"}},
    }
    services, bases = built({"build": {"context": str(tmp_path), "pull": True}}, more, tmp_path)
    app, middle, root = (services[name] for name in ("app", "middle", "root"))
    assert bases == ["root", "middle"]
    assert Path(app["build"]["dockerfile"]).read_text() == f"FROM {middle['image']}\n"
    assert Path(app["build"]["dockerfile"] + ".dockerignore").read_text() == "secrets\n"
    assert "pull" not in app["build"]
    assert middle["build"]["dockerfile_inline"] == f"FROM {root['image']}\nRUN echo $$HOME"
    assert root["build"]["dockerfile_inline"] == "FROM debian"
    assert (tmp_path / "Dockerfile").read_text() == "FROM shop-middle\n"


def test_contexts_hooks_and_mounts_use_the_new_build():
    app = {
        "build": {"context": "app", "additional_contexts": {"base": "docker-image://tools"}},
        "pre_start": [{"image": "tools"}],
        "volumes": [{"type": "image", "source": source} for source in ("tools", "builder")],
    }
    services, bases = built(app, {"builder": {"image": "tools", "build": {"context": "tools"}}})
    app, image = services["app"], services["builder"]["image"]
    assert (bases, app["build"]["additional_contexts"]) == (["builder"], {"base": f"docker-image://{image}"})
    assert [app["pre_start"][0]["image"], *(mount["source"] for mount in app["volumes"])] == [image] * 3


@pytest.mark.parametrize(
    "dockerfile",
    [
        "from <base> as build\nFROM build",
        "FROM --platform=$BUILDPLATFORM \\\n  <base>\n",
        "FROM debian\nCOPY --link --from=<base> /a /b\nRUN --mount=type=bind,from=<base>,target=/a echo --from=base",
        'ARG NAME=base\nARG IMAGE="${NAME}"\nFROM <$IMAGE>',
        "ARG GIVEN=debian\nFROM <${GIVEN}>\nFROM <${UNSET:-base}>",
        "FROM <base> AS base\nFROM base\nCOPY --from=base /a /b",
        "FROM context\n# FROM base\nRUN psql -c 'SELECT 1 \\\n# comment\nFROM base '\nFROM <base>",
        "FROM debian\nRUN python <<'END'\nfrom base import main\nEND\nFROM <base>",
    ],
)
def test_only_images_are_renamed_in_a_dockerfile(dockerfile):
    """The words in angle brackets refer to the image `base`."""
    before, after = (re.sub(r"<([\w${}:-]+)>", word, dockerfile) for word in (r"\1", "new"))
    names = {"base": "new", "context": "wrong"}
    assert rename_images(before, {"GIVEN": "base"}, ["context"], lambda name: names.get(name, name)) == after


def test_link_aliases_lead_to_running_replaced_and_intercepted_services(tmp_path):
    model = model_of({"links": ["db:database", "kafka:bus"]}, dependencies=["database"])
    project, services = project_of(model, tmp_path)
    project.intercept(model.service_at("database"))
    assert services["app"]["links"] == ["db:database"]
    assert {"bus=172.20.0.1", "database=172.20.0.1"} <= set(services["app"]["extra_hosts"])
    assert "bus=172.20.0.1" not in services["db"]["extra_hosts"]


@pytest.mark.parametrize(
    ("command", "kafka_ports", "registry_ports"),
    [
        ("redpanda start", {9092}, {8081}),
        ("redpanda start --advertise-kafka-addr rp:1 --schema-registry-addr 0.0.0.0:2", {1}, {2}),
        ("redpanda start --advertise-kafka-addr=in://rp:1,out://localhost:3 --rpc-addr rp:4", {1}, {8081}),
        ("rpk redpanda start --kafka-addr 0.0.0.0:1 --schema-registry-addr a://0.0.0.0:2,b://0.0.0.0:3", {1}, {2, 3}),
        ("rpk topic create orders", {9092}, set()),
    ],
)
def test_redpanda_ports_come_from_its_flags(command, kafka_ports, registry_ports):
    services = {"app": {}, "rp": {"image": "redpandadata/redpanda:v25", "entrypoint": ["sh", "-c", command]}}
    model = ComposeModel({"services": services}, Compose(files=["f"], services=["app"]))
    assert (model.kafka_ports, model.built_in_registry_ports) == (kafka_ports, registry_ports)


def test_taken_port_is_an_error_unless_it_is_that_of_a_built_in_registry(tmp_path, capsys):
    async def expose(service):
        model = ComposeModel({"services": {"app": {}, "other": service}}, Compose(files=["f"], services=["app"]))
        project = ComposeProject(model, PrivateNetwork("n", "127.0.0.1"), tmp_path / "compose.json", tmp_path)
        await project.expose_registry(Proxy("registry", []))

    with socket.create_server(("127.0.0.1", 0)) as server:
        address = f"0.0.0.0:{server.getsockname()[1]}"
        asyncio.run(expose({"image": "redpanda", "command": ["--schema-registry-addr", address]}))
        warning = capsys.readouterr().err
        assert ("is not replaced" in warning, "cannot listen" in warning) == (True, True)
        with pytest.raises(LabError, match="cannot listen"):
            asyncio.run(expose({"image": "schema-registry", "environment": {"SCHEMA_REGISTRY_LISTENERS": address}}))


def test_broker_without_advertised_listeners_has_the_ports_of_its_client_listeners():
    variables = {"KAFKA_LISTENERS": "A://:1,RAFT://:2", "KAFKA_CONTROLLER_LISTENER_NAMES": "RAFT"}
    assert model_of(more={"kafka": {"image": "apache/kafka", "environment": variables}}).kafka_ports == {1}


def test_optional_dependency_runs_only_if_its_profile_is_enabled():
    app = {"depends_on": {"debug": {**STARTED, "required": False}}}
    more = {"debug": {"image": "debug", "profiles": ["tools"]}}
    assert model_of(app, more=more).support == []
    assert model_of(app, more=more, profiles=["tools"]).support == ["debug"]


@pytest.mark.parametrize(
    ("app", "more", "reason"),
    [
        ({"network_mode": "service:kafka"}, {}, "kafka, which does not run"),
        ({"volumes_from": ["kafka:ro"]}, {}, "kafka, which does not run"),
        ({"provider": {"type": "cloud"}}, {}, "has a provider"),
    ],
)
def test_service_that_cannot_be_isolated_is_rejected_with_the_reason(app, more, reason):
    with pytest.raises(LabError, match=reason):
        services_of(app, more=more)


@pytest.mark.parametrize("entry", ["container:data", "container:data:rw"])
def test_writable_volumes_of_a_container_outside_the_test_are_rejected(entry):
    with pytest.raises(LabError, match="could write to data outside the test"):
        services_of({"volumes_from": [entry]})
    assert services_of({"volumes_from": [entry.replace("data", "shop-db")]})["app"]["volumes_from"][0].startswith("db")


def test_container_outside_the_test_is_still_shared():
    keys = {"network_mode": "container:vpn", "pid": "container:agent", "volumes_from": ["container:data:ro"]}
    app = services_of(keys)["app"]
    assert keys.items() <= app.items()
    assert app.keys().isdisjoint({"extra_hosts", "networks"})  # the engine rejects them with this network mode


def test_restart_waits_for_a_shared_namespace_but_not_for_depends_on(tmp_path):
    app = {"pid": "service:cache", "depends_on": {"ui": {"condition": "service_healthy"}}}
    project, _ = project_of(model_of(app, services=["app", "cache", "ui"]), tmp_path)
    inspected = []

    async def state(name):
        inspected.append(name)
        return "running", "healthy", 0

    project._state = state
    for _ in range(2):
        asyncio.run(project.launches(1, has_own_grace=False)[0].wait_for_dependencies())
    assert inspected == ["cache", "ui", "cache"]


def test_waiting_for_a_tested_service_to_finish_ends_once_it_has_started(tmp_path):
    project, _ = project_of(model_of(services=["app", "migrate"]), tmp_path)
    statuses = ["exited"]

    async def state(_):
        return statuses.pop(), "healthy", 0

    project._state = state
    asyncio.run(project.launches(1, has_own_grace=False)[0].wait_for_dependencies())
    assert statuses == []


def test_seccomp_profile_is_relative_to_the_users_project(tmp_path):
    options = ["seccomp=unconfined", "seccomp:/etc/a.json", "label=disable"]
    _, services = project_of(model_of({"security_opt": [*options, "seccomp=./b.json"]}), tmp_path)
    assert services["app"]["security_opt"] == [*options, f"seccomp={tmp_path}/b.json"]


def test_socket_that_only_the_engines_machine_has_is_mounted():
    mount = {"type": "bind", "source": "/run/host-services/ssh-auth.sock", "target": "/x"}
    assert services_of({"volumes": [mount]})["app"]["volumes"] == [{**mount, "read_only": True}]


def test_shared_namespaces_follow_container_names_and_instances(tmp_path):
    more = {"sidecar": {"network_mode": "service:app", "volumes_from": ["container:shop-db:ro"]}}
    project, services = project_of(model_of(more=more, services=["app", "sidecar"]), tmp_path, instances=2)
    project.publish("sidecar", 2, 80, Address("127.0.0.1", 1))
    second = services["sidecar-instance-2"]
    assert (second["network_mode"], second["volumes_from"]) == ("service:app-instance-2", ["db:ro"])
    assert services["app-instance-2"]["ports"] == ["127.0.0.1:1:80"]


@pytest.mark.parametrize("key", ["configs", "secrets", "post_start", "pre_stop", "a_later_key", "stop_signal"])
def test_compose_starts_and_stops_a_container_unless_the_engine_has_all_its_keys(tmp_path, key):
    (launch,) = project_of(model_of({key: []}), tmp_path)[0].launches(1, has_own_grace=False)
    uses_compose = ["compose" in " ".join(command) for command in (launch.command, launch.container.stop)]
    assert uses_compose == [key != "stop_signal"] * 2


def test_stop_grace_period_applies_unless_the_test_sets_its_own(tmp_path):
    project, _ = project_of(model_of({"stop_grace_period": "1m30.5s"}), tmp_path)
    assert [project.launches(1, has_own_grace=own)[0].grace_s for own in (False, True)] == [90.5, None]


@pytest.mark.parametrize(
    ("network", "gateway"),
    [
        ({"IPAM": {"Config": [{"Gateway": "fd00::1"}, {"Gateway": "10.0.0.1"}]}}, "10.0.0.1"),
        ({"subnets": [{"gateway": "10.0.0.1"}]}, "10.0.0.1"),
        ({"subnets": [{"subnet": "10.0.0.0/24"}]}, ""),
        ({"IPAM": {"Config": None}}, ""),
    ],
)
def test_gateway_is_read_from_docker_and_podman(network, gateway):
    assert gateway_of(network) == gateway


@pytest.mark.parametrize(
    ("interface", "expected"),
    [("br-" + "a" * 12, True), ("podman1", True), ("br-" + "b" * 12, False), ("docker0", False)],
)
def test_gateway_on_another_engines_bridge_is_not_local(monkeypatch, interface, expected):
    monkeypatch.setattr(psutil, "net_if_addrs", lambda: {interface: [SimpleNamespace(address="127.0.0.1")]})
    assert is_local("127.0.0.1", "a" * 64) == expected


def test_reference_lists_every_removed_key():
    page = (Path(__file__).parents[3] / "docs/reference/compose.md").read_text()
    assert REMOVED_KEYS - set(re.findall(r"`(\w+)`", page)) == set()


def test_variable_reaches_the_container_and_no_error(tmp_path, monkeypatch):
    secret = "example-$password"
    docker = tmp_path / "docker"
    docker.write_text(f"#!/bin/sh\necho 'cannot log in with {secret}'\n[ \"$2\" = logs ]\n")
    docker.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    mask = Mask.for_logs({"env": {"DB_PASSWORD": secret}})
    project = ComposeProject(model_of(), PrivateNetwork("n", "172.20.0.1"), tmp_path / "compose.json", tmp_path, mask)
    project.set_variables(1, {"DB_PASSWORD": secret})
    assert project._services["app"]["environment"]["DB_PASSWORD"] == "example-$$password"

    with pytest.raises(LabError) as failed_start:
        asyncio.run(project.start())
    for error in (failed_start.value, asyncio.run(project._error("db", "is unhealthy"))):
        assert f"cannot log in with {'*' * len(secret)}" in error.cause


def is_ready(tmp_path, name, state):
    """Return whether a support service is ready, if `docker inspect` reports this state."""

    async def docker(command, *_):
        return json.dumps(state) if command == "inspect" else "the last line"

    project, _ = project_of(model_of(), tmp_path)
    project._docker = docker
    return asyncio.run(project._is_ready(name))


@pytest.mark.parametrize(
    ("name", "state", "expected"),
    [
        ("db", {"Status": "created"}, False),
        ("db", {"Status": "running"}, True),
        ("db", {"Status": "running", "Health": {"Status": "starting"}}, False),
        ("db", {"Status": "running", "Health": {"Status": "healthy"}}, True),
        ("migrate", {"Status": "running"}, False),
        ("migrate", {"Status": "exited", "ExitCode": 0}, True),
    ],
)
def test_support_service_is_ready_when_healthy_and_a_job_when_finished(tmp_path, name, state, expected):
    assert is_ready(tmp_path, name, state) is expected


@pytest.mark.parametrize(
    ("state", "problem"),
    [
        ({"Status": "exited", "ExitCode": 3}, "exited with status 3"),
        ({"Status": "running", "Health": {"Status": "unhealthy"}}, "is unhealthy"),
    ],
)
def test_failed_support_service_is_reported_with_its_log(tmp_path, state, problem):
    with pytest.raises(LabError, match=rf"(?s)service db {problem}.*the last line"):
        is_ready(tmp_path, "db", state)
