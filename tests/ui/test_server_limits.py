"""A cluster's web server serves no other cluster, and rejects oversized input on every route."""

import json
from unittest.mock import Mock

import pytest
from starlette.testclient import TestClient

from fencepost.lab.quantities import parse_duration_us, parse_size_bytes
from fencepost.lab.selectors import SelectorError, parse_selector
from fencepost.scenario.language.conditions.expressions import Vocabulary, parse_expression
from fencepost.scenario.library import known_scenarios
from fencepost.tools.errors import failure, remedy_for
from fencepost.ui.console.routes import REQUESTS
from fencepost.ui.web.server import make_app
from fencepost.ui.workers.worker import execute

CLUSTER_ROUTES = [*(("POST", name) for name in ("break", "heal", "messages")), *(route[:2] for route in REQUESTS)]
POSTS = ["/api/progress", *(f"/api/clusters/mine/{name}" for method, name in CLUSTER_ROUTES if method == "POST")]


@pytest.fixture
def client(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    app = make_app(8123, "secret", cluster="mine")
    with TestClient(app, base_url="http://127.0.0.1:8123", headers={"Authorization": "Bearer secret"}) as started:
        yield started


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("/api/clusters/{}/break", {"verb": "wipe", "targets": "b1"}),
        ("/api/clusters/{}/heal", {}),
        ("/api/clusters/{}/send", {"topic": "orders", "value": {"text": "tea"}}),
        ("/api/clusters/{}/listing", None),
        ("/api/scenario?cluster={}", None),
        ("/api/watch?cluster={}", None),
    ],
)
def test_token_of_one_cluster_is_rejected_for_another(client, path, body):
    method = "GET" if body is None else "POST"
    assert client.request(method, path.format("other"), json=body).status_code == 403
    assert "No cluster called mine is running" in client.request(method, path.format("mine"), json=body).text


@pytest.mark.parametrize(
    ("query", "cause"),
    [
        ("then={at: 1s, kill: b1}", "A link cannot change a running cluster, so it cannot have then=."),
        ("set=acks=1&seed=0", "A link cannot change a running cluster, so it cannot have seed= and set=."),
        ("token=secret", "No cluster called mine is running"),
    ],
)
def test_link_to_a_cluster_names_the_parameters_that_it_cannot_apply(client, query, cause):
    assert cause in client.get(f"/api/watch?cluster=mine&{query}").text


@pytest.mark.parametrize(("method", "name"), [("GET", "listing"), ("POST", "messages")])
def test_remedy_of_a_kafka_tool_names_the_cluster_of_the_page(client, monkeypatch, method, name):
    error = failure("No broker responds.", remedy_for("_ALL_BROKERS_DOWN"))
    monkeypatch.setattr("fencepost.ui.console.routes.ClusterConnection", Mock(side_effect=error))
    response = client.request(method, f"/api/clusters/mine/{name}", json={"topic": "orders"})
    assert "`fencepost ps --name mine`" in response.text


@pytest.mark.parametrize(("method", "name"), CLUSTER_ROUTES)
def test_every_route_of_a_cluster_has_the_same_protection(client, method, name):
    def status(cluster="mine", **headers):
        body = {"verb": "kill", "targets": "b1"}
        return client.request(method, f"/api/clusters/{cluster}/{name}", json=body, headers=headers).status_code

    assert status() == 400
    assert {status("other"), status(authorization=""), status(origin="null"), status(host="localhost:1")} == {403}


@pytest.mark.parametrize("path", POSTS)
@pytest.mark.parametrize("is_chunked", [False, True])
def test_large_body_is_rejected(client, path, is_chunked):
    chunks = [b" " * (1 << 20), b"{}"]
    response = client.post(path, content=iter(chunks) if is_chunked else b"".join(chunks))
    assert (response.status_code, response.json()["cause"]) == (400, "The request is larger than 1 MiB.")


@pytest.mark.parametrize("path", POSTS)
def test_deeply_nested_body_is_rejected(client, path):
    response = client.post(path, content='{"targets": ' + "[" * 50_000 + "]" * 50_000 + "}")
    assert response.status_code == 400


@pytest.mark.parametrize("given", [{"targets": "b1," * 300 + "b1"}, {"targets": "b1", "clients": ["app"] * 300}])
def test_fault_with_too_many_names_is_rejected(client, given):
    response = client.post("/api/clusters/mine/break", json={"verb": "isolate", **given})
    assert (response.status_code, "at most 200" in response.text) == (400, True)


@pytest.mark.parametrize("text", ["one(" * 5000 + "b1" + ")" * 5000, " - ".join(["b1"] * 5000)], ids=["nested", "long"])
def test_oversized_selector_is_rejected(text):
    with pytest.raises(SelectorError, match="more than 100"):
        parse_selector(text)


@pytest.mark.parametrize("text", ["rate(" * 300 + "acked" + ")" * 300, "acked > " + "9" * 5000], ids=["nested", "long"])
def test_oversized_condition_is_rejected(text):
    with pytest.raises(SelectorError, match="more than 2000 characters or 50 brackets"):
        parse_expression(text, Vocabulary(("b1",), (), {}, ()))


@pytest.mark.parametrize(("parse", "unit"), [(parse_duration_us, "s"), (parse_size_bytes, "MB")])
def test_quantity_beyond_float_range_is_rejected(parse, unit):
    with pytest.raises(ValueError, match="is not a"):
        parse("9" * 400 + unit)


@pytest.mark.parametrize("value", ["x" * 5000, "x" * 300, "a%00b"], ids=["long-path", "long-name", "nul"])
@pytest.mark.parametrize(
    "path",
    [
        "/static/{}",
        "/vendor/pyodide/{}",
        "/api/clusters/{}/listing",
        *(f"/api/scenario?{name}={{}}" for name in ("scenario", "run", "cluster")),
    ],
)
def test_invalid_file_name_is_rejected(path, value, tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    client = TestClient(make_app(8123, "secret"), "http://127.0.0.1:8123", headers={"Authorization": "Bearer secret"})
    assert client.get(path.format(value)).status_code in (400, 404)


@pytest.mark.parametrize(
    "query",
    [
        "scenario=demo&then=" + "[" * 5000,
        "scenario=demo&set=seed=" + "[" * 5000,
        "scenario=demo&set=" + "a/" * 5000 + "b=1",
        "scenario={exercise}&answer=" + "[" * 5000,
    ],
    ids=["step", "value", "key", "answer"],
)
def test_deeply_nested_parameter_is_rejected(client, query):
    exercise = next(known.name for known in known_scenarios() if known.path.parent.name == "exercises")
    assert client.get(f"/api/scenario?{query.format(exercise=exercise)}").status_code == 400


@pytest.mark.parametrize("job", ["run", "save", "grade"])
@pytest.mark.parametrize("arguments", [{}, {"query": [[]]}])
def test_job_without_a_query_string_is_rejected(job, arguments):
    messages = []
    execute(json.dumps({"job": job, "arguments": arguments}), messages.append)
    assert json.loads(messages[-1])["error"]["cause"] == "The job has no `query` string."
