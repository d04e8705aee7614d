"""The values of variables and headers reach a program, and no saved file."""

import base64
import gzip
import html
import json
import os
import re
import shlex
import subprocess
import sys
from urllib.parse import quote, quote_plus

import pytest
from tests.scenario.study.sweep_runs import planned

from fencepost.base.plain_text import shown
from fencepost.cli.experiments.setting_flags import repeatable_flags
from fencepost.lab.errors import LabError
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.programs.broker_secrets import with_broker_secrets
from fencepost.scenario.language.programs.secret_values import (
    saved_override,
    saved_program,
    saved_value,
    unset_variables,
    with_secrets,
    without_secrets,
)
from fencepost.scenario.study.study import StudyRequest, plan_study
from fencepost.scenario.study.variations import parse_variation
from fencepost.service.processes.logs import LogReader
from fencepost.service.processes.masking import Mask
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.suite.schedules import EXAMPLE

PASSWORD, TOKEN = "example-password-1", "example-token-2"
AWKWARD = 'ex@mple\'s "pä$s"/w\\ord&1'


@pytest.fixture(autouse=True)
def clean_environment(monkeypatch):
    for name in set(os.environ) - {"PATH", "HOME", "TMPDIR", "PYTHONPATH"}:
        monkeypatch.delenv(name)


@pytest.mark.parametrize(
    ("value", "saved"),
    [("1", "{env:X}"), ("db://me:pw@{db}", "{env:X}"), ("http://{api}", "http://{api}"), ("a {env:Y}", "a {env:Y}")],
)
def test_only_placeholders_are_saved(value, saved):
    assert saved_value("X", value, is_header=False) == saved


def test_variants_topics_and_overrides_have_no_values():
    program = {"env": {"A": PASSWORD}, "verify": {"inputs": {"orders": {"headers": {"X-Key": TOKEN}}}}}
    document = {"clients": {"app": program}, "variants": {"other": {"patch": {"clients": {"app": program}}}}}
    saved = str(without_secrets(document))
    assert "example" not in saved and "{env:HEADER_X_KEY}" in saved
    assert program["env"] == {"A": PASSWORD}
    assert saved_override(f"clients/app/env/A={PASSWORD}") == 'clients/app/env/A="{env:A}"'


def test_log_is_masked_in_place_except_for_short_values_and_topics(tmp_path):
    env = {"RETRIES": "1", "LEVEL": "debug", "TOPIC": "invoices", "URL": "postgres://me:hunter22@{db}/shop"}
    mask = Mask.for_logs({"env": env, "verify": {"output": ["invoices"]}})
    log = tmp_path / "app-1.log"
    log.write_text("debug: 1 record for invoices, password hunter22\n")
    assert LogReader(log, mask=mask).new_lines() == log.read_text().splitlines()
    assert log.read_text() == "debug: 1 record for invoices, password ********\n"


def test_records_keep_their_topics_words_and_numbers():
    mask = Mask.for_records({"env": {"A": PASSWORD, "FIELD": "amount", "LIMIT": "100000"}}, [])
    record = ServiceRecord(None, b'{"amount": 100000}', (("auth", PASSWORD.encode()),), PASSWORD)
    assert mask.in_data(record) == ServiceRecord(None, record.value, (("auth", b"*" * len(PASSWORD)),), PASSWORD)


@pytest.mark.parametrize(
    ("env", "value", "saved"),
    [
        ({"DB_PASSWORD": "sunshine"}, '{"login": "sunshine"}', '{"login": "********"}'),
        ({"DB": "postgres://me:lamp@db/shop"}, '["lamp", "lampshade"]', '["****", "lampshade"]'),
        ({"PIN": "123456"}, '{"id": 112345678, "pin": 123456}', '{"id": 112345678, "pin": 999999}'),
        ({"A": "Silver-1", "B": "Silver-2"}, '["Silver-1", "Silver-2"]', '["********", "*******a"]'),
        ({"RATE": "0.0825", "FIELD": "tax_rate", "USE_TOKEN": "true"}, '{"tax_rate": [0.0825, true]}', None),
        ({"DB_PASSWORD": "invoices"}, '{"topic": "invoices"}', None),
    ],
)
def test_masked_record_has_no_credential_and_reads_as_before(env, value, saved):
    record = ServiceRecord(None, value.encode())
    mask = Mask.for_records({"env": env, "verify": {"output": "invoices"}}, [record])
    assert mask.in_data(record).value.decode() == (saved or value)


def test_findings_keep_their_words_but_no_part_of_a_secret():
    mask = Mask.for_records({"env": {"DB_PASSWORD": "service", "API": TOKEN}}, [ServiceRecord(None, TOKEN.encode())])
    assert mask.in_text(f"the service wrote {shown(TOKEN, 10)}") == "the service wrote **********... (15 characters)"


def test_commands_and_data_refer_to_the_programs_variables(monkeypatch):
    env = {"DB_PASSWORD": "sunshine", "URL": "https://me:hunter22@shop", "MODE": "serial"}
    verify = {
        "output": "invoices",
        "results": "query -psunshine",
        "templates": ['{"id": {id}, "login": "hunter22"}'],
        "learned": {"final-values": {"key sunshine in totals": "hunter22"}},
    }
    program = {"run": ["app", env["URL"], "serial"], "env": env, "verify": verify}
    saved = saved_program(program)
    assert saved["run"] == ["app", "https://{env:URL.1}", "serial"]
    assert (
        without_secrets({"clients": {"app": {**program, "run": ["{env:URL}"]}}})["clients"]["app"]["env"]
        == saved["env"]
    )
    assert not re.search("sunshine|hunter22", str(saved))
    for name, value in env.items():
        monkeypatch.setenv(name, value)
    assert with_secrets(saved) == program


@pytest.mark.parametrize("secret", [PASSWORD, "postgres", "test", "1234", "ab1"])
@pytest.mark.parametrize(
    ("command", "variable"),
    [
        ("app --db-password=%s --verbose", "DB_PASSWORD"),
        ("app --api-token %s", "API_TOKEN"),
        ("java -Dspring.datasource.password=%s -jar test.jar", "SPRING_DATASOURCE_PASSWORD"),
        ("psql postgres://postgres2:%s@{db}/shop", "PASSWORD"),
        ("mysql -u shop -p%s", "PASSWORD"),
        ("curl -u shop:%s http://localhost:8080/a@b", "PASSWORD"),
        ("curl -H 'Authorization: Bearer %s'", "AUTHORIZATION"),
        ("app 'jdbc:mysql://db/shop?password=%s&ssl=true'", "PASSWORD"),
        ("app 'Server=db;Pwd=%s;Database=shop'", "PASSWORD"),
        ("""app '{"password": "%s"}'""", "PASSWORD"),
        ("""sh -c 'PGPASSWORD=%s psql -f test_1234.sql'""", "PGPASSWORD"),
        ("""sh -c 'app --password "%s" && redis-cli ping'""", "PASSWORD"),
    ],
)
def test_saved_command_names_the_variable_to_set(monkeypatch, command, variable, secret):
    program = {"run": ["app"], "setup": shlex.split(command % secret)}
    saved = saved_program(program)
    assert saved["setup"] == shlex.split(command % f"{{env:{variable}}}")
    assert (unset_variables(program), unset_variables(saved)) == ([], [variable])
    monkeypatch.setenv(variable, secret)
    assert with_secrets(saved) == program and saved_program(saved) == saved


@pytest.mark.parametrize(
    "command",
    [
        "app --partition-key=customer_id --password-file /run/secret --use-token app.py",
        "app --token=false --max-tokens 4096",
        "docker run -p 8080:80 -u 1000:1000 --rm secret:latest app@sha256:0123456789abcdef",
        "app --password={unique} http://{api}/login http://localhost:{port}/users/a@b",
        """sh -c 'mkdir -p out; psql "$DATABASE_URL" --password="$PASSWORD" --token ${TOKEN}'""",
        "npm test",
        "app -url=http://localhost:8080/orders -upstream=db:5432 -use:fast",
        "app --message-key orders.created.v2.eu --partition-key=customer_address_line_1",
        "app --password-topic=resets-v2 --token-group=payment-tokens-v2-eu --secret-table=vault_entries_2024",
    ],
)
def test_command_without_a_secret_is_saved_as_it_is(monkeypatch, command):
    monkeypatch.setenv("DB_PASSWORD", "test")
    assert saved_program({"run": shlex.split(command)}) == {"run": shlex.split(command)}


def test_expanded_variable_is_saved_by_its_name(monkeypatch):
    monkeypatch.setenv("DATABASE_URL", url := f"postgres://shop:{PASSWORD}@db/shop")
    monkeypatch.setenv("TOKEN", "another-token-3")
    program = {"run": ["app", f"--token={TOKEN}"], "setup": ["sh", "-c", f"psql {url}"]}
    saved = saved_program(program)
    assert saved == {"run": ["app", "--token={env:TOKEN_2}"], "setup": ["sh", "-c", "psql {env:DATABASE_URL}"]}
    monkeypatch.setenv("TOKEN_2", TOKEN)
    assert with_secrets(saved) == program


@pytest.mark.parametrize(
    "form",
    [
        str,
        repr,
        ascii,
        json.dumps,
        quote,
        quote_plus,
        html.escape,
        shlex.quote,
        lambda text: json.dumps(text, ensure_ascii=False).replace("/", "\\/"),
        lambda text: repr(text.encode()),
        lambda text: json.dumps(json.dumps(text)),
        lambda text: repr({"password": json.dumps(text)}),
    ],
)
def test_log_is_masked_in_the_encodings_that_programs_print(form):
    mask = Mask.for_logs({"env": {"URL": f"postgres://shop:{quote(AWKWARD, safe='')}@db/shop"}})
    masked = mask.in_text(f"login {form(AWKWARD)} failed")
    assert re.fullmatch(r"login \S*( \S*)?\*{20}\S* failed", masked) and not re.search("mple|ord&", masked)


@pytest.mark.parametrize("user", ["a", "ab", "abc"])
def test_log_is_masked_in_basic_authentication(user):
    header = base64.b64encode(f"{user}:{PASSWORD}".encode()).decode()
    assert "*" * 22 in Mask.for_logs({"run": ["app", "--password", PASSWORD]}).in_text(header)


@pytest.mark.parametrize(
    "text",
    [
        "db.password=%s",
        "db:\n  password: %s  # ours",
        '{"db": {"secret": "%s"}}',
        "<password>%s</password>",
        'sasl.jaas.config=Module required username="shop" password="%s";',
        "url = amqp://shop:%s@queue",
    ],
)
def test_secret_in_a_config_file_is_masked(tmp_path, text):
    (tmp_path / "app.conf").write_text("group.id=billing-1\n" + text % PASSWORD)
    mask = Mask.for_logs({"cwd": str(tmp_path), "config-files": ["app.conf"]})
    assert mask.in_text(f"billing-1 {PASSWORD}") == f"billing-1 {'*' * len(PASSWORD)}"


@pytest.mark.parametrize(
    ("name", "value", "is_masked"),
    [
        ("MY_API_TOKEN", "%s", True),
        ("MYSQL_PWD", "%s", True),
        ("STRIPE_KEY", "%s", True),
        ("DB", "Server=db;Pwd=%s", True),
        ("SETTINGS", '{"password": "%s"}', True),
        ("PWD", "%s", False),
        ("OLDPWD", "%s", False),
        ("REGION", "%s", False),
    ],
)
def test_inherited_variable_counts_by_its_name_or_its_content(monkeypatch, name, value, is_masked):
    monkeypatch.setenv(name, value % PASSWORD)
    assert (PASSWORD not in Mask.for_logs({"run": ["app"]}).in_text(f"using {PASSWORD}.")) == is_masked


@pytest.mark.parametrize("secret", ["1234", "0000", "4000", "00000000", "123456", "test", "postgres"])
def test_common_password_changes_no_id_or_amount(secret):
    uuid = "00000000-0000-4000-8000-fff100123456"
    fields = {"id": 100123456, "uuid": uuid, "amount": int(secret) if secret.isdigit() else 1, "status": secret}
    record = ServiceRecord(secret.encode(), json.dumps(fields).encode())
    login = ServiceRecord(None, json.dumps({"password": secret}).encode())
    program = {"env": {"DB_PASSWORD": secret}}
    mask = Mask.for_records(program, [record, login])
    assert mask.in_data(record) == record and secret.encode() not in mask.in_data(login).value
    assert Mask.for_logs(program).in_text(f"100123456 {uuid} {secret}") == f"100123456 {uuid} {'*' * len(secret)}"


def test_id_in_a_field_with_the_name_of_a_credential_is_not_masked():
    record = ServiceRecord(None, b'{"token": 12, "pin": 12}')
    mask = Mask.for_records({"env": {"DB_PASSWORD": "12"}, "verify": {"id": "field:token"}}, [record])
    assert mask.in_data(record).value == b'{"token": 12, "pin": 99}'


@pytest.mark.parametrize(("second", "unset"), [(TOKEN, ["TOKEN"]), (PASSWORD, [])])
def test_token_in_templates_is_a_secret_unless_it_varies(second, unset):
    templates = [json.dumps({"token": token}) for token in (TOKEN, second)]
    assert unset_variables(saved_program({"verify": {"templates": templates}})) == unset


def test_secret_that_the_baseline_learned_stays_a_secret():
    contents = [json.dumps({"login": AWKWARD})]
    program = {"run": ["app", "--password", AWKWARD], "verify": {"learned": {"contents": contents}}}
    assert "mple" not in str(saved_program(program)) + Mask.for_logs(program).in_text(AWKWARD)
    later = {**program, "verify": saved_program(program)["verify"]}
    assert unset_variables(later) == [] and with_secrets(later) == program


def test_different_values_of_one_name_get_different_variables():
    values = {"a": "first", "b": "second", "c": "first", "d": "{env:X_2}"}
    saved = without_secrets({"clients": {name: {"env": {"X": value}} for name, value in values.items()}})
    assert [keys["env"]["X"] for keys in saved["clients"].values()] == ["{env:X}", "{env:X_3}", "{env:X}", "{env:X_2}"]


@pytest.mark.parametrize(
    "override",
    [
        "app/TOKEN=%s",
        "TOKEN=%s",
        "clients/app/env={TOKEN: %s}",
        "headers/X-Key=%s",
        "clients/app/run=[app, --token, %s]",
        "clients/app/run/1=--token=%s",
        "clients/app={run: [app, --token=%s]}",
    ],
)
def test_no_form_of_an_override_is_saved(override):
    assert TOKEN not in saved_override(override % TOKEN)


def test_variants_and_sweeps_name_no_credential():
    document = {
        "lab": "v2",
        "name": "shop",
        "duration": "1s",
        "clients": {"app": {"run": ["true"], "env": {"TOKEN": TOKEN, "MODE": "safe"}}},
        "variants": {"other": {"patch": {"clients": {"app": {"env": {"TOKEN": PASSWORD}}}}}},
        "sweep": {"vary": {"TOKEN": [TOKEN, PASSWORD]}},
    }
    plan = make_plan(document, "other")
    variations = [parse_variation(f"TOKEN={TOKEN},{PASSWORD}"), parse_variation("MODE=read_committed,fast")]
    sweep = plan_study(StudyRequest(document=document, variations=variations, checks_backends=False))
    assert "example" not in str([plan.changes, plan.varied, sweep.variations, without_secrets(document)])
    assert sweep.combinations[2].values == ("secret 2", "read_committed")
    assert f"clients/app/env/TOKEN={PASSWORD}" in sweep.combinations[2].overrides


@pytest.mark.thorough
@pytest.mark.live
def test_saved_test_has_no_secret_and_can_be_checked_again(tmp_path):
    def fencepost(*words):
        command = [sys.executable, "-m", "fencepost", *words]
        environment = {**os.environ, "FENCEPOST_HOME": str(tmp_path / "home")}
        return subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)

    source = (EXAMPLE / "billing.py").read_text()
    (tmp_path / "billing.py").write_text(source.replace('"billed"', 'os.environ["DB_PASSWORD"]'))
    billing = shlex.join([sys.executable, "billing.py"])
    (tmp_path / "start.sh").write_text(f'echo "logging in with $1"\nexec {billing}\n')
    secrets = ("--env", f"DB_PASSWORD={PASSWORD}", "--header", f"Authorization=Bearer {TOKEN}")
    topics = ("--input", "orders", "--output", "invoices")
    command = ("sh", "start.sh", PASSWORD)
    done = fencepost("test", *topics, "--only", "baseline", *secrets, "--report", "out", "--", *command)
    assert done.returncode == 0, done.stdout + done.stderr
    assert f"logging in with {'*' * len(PASSWORD)}\n" in (tmp_path / "out/baseline/service-1.log").read_text()
    for path in filter(os.path.isfile, (tmp_path / "out").rglob("*")):
        content = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
        content += b"".join(
            base64.b64decode(text + b"==") for text in re.findall(rb"(?:[A-Za-z0-9+/]{4}){5,}", content)
        )
        assert not re.search(rb"example-(pass|tok)", content), path

    assert fencepost("test", "--recheck", "out").returncode == 0
    (tmp_path / "fencepost-test.yaml").write_text("check: 'true'\n")
    refused = fencepost("test", "--recheck", "out")
    assert refused.returncode == 2 and "have masks" in refused.stderr
    repeated = fencepost("run", "out/baseline/scenario.yaml", "--allow-exec", "--no-report")
    assert repeated.returncode == 2 and "DB_PASSWORD, HEADER_AUTHORIZATION" in repeated.stderr


@pytest.mark.parametrize(
    "command",
    [
        "app --dbPass=%s",
        "app --basic-auth=admin:%s",
        "app -X basic.auth.user.info=key:%s",
        "app --jwt %s",
        "app --secret-key-base=%s",
        "app --password-for-shop=%s",
        "keytool -storepass %s",
        "curl -ushop:%s localhost",
        "curl -H apikey:%s localhost",
        "docker login -p %s",
        "docker exec api curl -u shop:%s localhost",
        "app --user shop:%s",
        "app /password:%s",
        "psql postgres://shop@server:%s@db/shop",
        r"sh -c 'app --password=a\;%s'",
    ],
)
def test_less_common_form_of_a_password_is_not_saved(command):
    program = {"run": shlex.split(command % "Example-77")}
    assert "Example" not in str(saved_program(program)) + Mask.for_logs(program).in_text(command % "Example-77")


@pytest.mark.parametrize(
    ("name", "value", "word", "is_masked"),
    [
        ("DB_PASSWORD_PROD", "%s", "sunshine", True),
        ("PASSWORD_DB", "%s", "S3cr!t#x", True),
        ("ENCRYPTION_KEY", "%s", "S3cr!t#xS3cr!t#x", True),
        ("DBPASS", "%s", "sunshine", True),
        ("BASIC_AUTH_USER_INFO", "key:%s", PASSWORD, True),
        ("CI_COMMIT_MESSAGE", "Use pg://me:%s@db", PASSWORD, True),
        ("CI_COMMIT_MESSAGE", "Fix token: %s ones are rejected", "expired", False),
        ("SECRET_NAME", "%s", "prod-billing-db-v2", False),
        ("PASSWORD_ENCODER", "%s", "argon2id", False),
        ("AUTH", "%s", "keycloak:8080", False),
        ("PYTHONPATH", "src:%s@corp/lib", "/home/me", False),
        ("CONTACT", "mailto:%s@example.com", "orders", False),
    ],
)
def test_inherited_password_differs_from_text_about_one(monkeypatch, name, value, word, is_masked):
    monkeypatch.setenv(name, value % word)
    assert (word not in Mask.for_logs({"run": ["app"]}).in_text(f"using {word}.")) == is_masked


@pytest.mark.parametrize(
    "files",
    [
        {"compose.yaml": "services: {app: {env_file: app.env}}", "app.env": "DB_PASSWORD='%s' # ours"},
        {"compose.yaml": "services: {app: {env_file: [{path: '${FILE:-a}'}]}}", "a": "URL=pg://me:%s@db"},
        {"compose.yaml": "", "compose.override.yml": "services: {app: {env_file: !override [a]}}", "a": "TOKEN=%s"},
        {"compose.yaml": "include: [db/c.yaml]", "db/c.yaml": "services: {db: {env_file: a}}", "db/a": "TOKEN=%s"},
        {"compose.yaml": "services: {app: {extends: {file: a}}}", "a": "include: [compose.yaml]\nTOKEN: %s"},
        {"compose.yaml": "secrets: {db: {file: db.txt}}", "db.txt": "%s\n"},
        {"compose.yaml": "services:\n  app:\n    environment:\n      DB_PASSWORD: ${DB_PASSWORD:-%s}"},
        {"compose.yaml": "password: %s\n]not yaml"},
    ],
)
def test_secret_in_a_file_of_a_compose_project_is_masked(tmp_path, files):
    (tmp_path / "db").mkdir()
    for name, text in files.items():
        (tmp_path / name).write_text(text.replace("%s", PASSWORD))
    mask = Mask.for_logs({"cwd": str(tmp_path), "compose": {"files": ["compose.yaml"], "services": ["app"]}})
    assert mask.in_text(f"services {PASSWORD}") == f"services {'*' * len(PASSWORD)}"


def test_password_of_the_brokers_is_saved_as_a_variable(monkeypatch):
    config = {"ssl.key.password": PASSWORD, "num.partitions": "2"}
    variants = {"other": {"patch": {"cluster": {"config": {"ssl.key.password": TOKEN}}}}}
    document = {"lab": "v2", "name": "shop", "duration": "1s", "cluster": {"config": config}, "variants": variants}
    plan = make_plan(document, "other")
    sweep = planned(f"ssl.key.password={TOKEN},{PASSWORD}", document=document, checks_backends=False)
    flags = repeatable_flags({"broker_config": [f"ssl.key.password={PASSWORD}"]}, str)
    overrides = [f"ssl.key.password={TOKEN}", f"cluster={{config: {{ssl.key.password: {TOKEN}}}}}"]
    shown_texts = [plan.changes, plan.varied, sweep.variations, flags, *map(saved_override, overrides)]
    assert "example" not in str([*shown_texts, without_secrets(document)])

    saved = make_plan(without_secrets(document))
    assert saved.document["cluster"]["config"] == config | {"ssl.key.password": "{env:SSL_KEY_PASSWORD}"}
    with pytest.raises(LabError, match="not set: SSL_KEY_PASSWORD"):
        with_broker_secrets(saved.cluster)
    monkeypatch.setenv("SSL_KEY_PASSWORD", PASSWORD)
    assert with_broker_secrets(saved.cluster) == make_plan(document).cluster


def test_password_in_a_step_is_saved_as_a_variable():
    steps = [{"at": "1s", "config": {"broker": "b1", "set": {"ssl.key.password": PASSWORD}}}]
    saved = without_secrets({"steps": steps})
    assert saved["steps"][0]["config"]["set"] == {"ssl.key.password": "{env:SSL_KEY_PASSWORD}"}
    assert PASSWORD not in saved_override(f"steps={json.dumps(steps)}")


def test_invalid_variant_does_not_keep_a_scenario_from_being_saved():
    document = {"variants": {"other": {"patch": {"clients": {"app": {"compose": "a.yaml", "setup": ["true"]}}}}}}
    assert without_secrets(document) == document


def test_rejected_broker_config_does_not_show_its_password():
    with pytest.raises(ScenarioError, match="config cannot be set") as raised:
        make_plan({"lab": "v2", "name": "a", "duration": "1s", "cluster": {"config": {"sasl.jaas.config": PASSWORD}}})
    assert PASSWORD not in str(raised.value)


LOGINS = [
    "app -u shop -p %s",
    "app -p %s -u shop",
    "app -u shop -p%s",
    "app -ushop -p%s",
    "app -u=shop -p=%s",
    "app -U shop -p %s",
    "app --user shop -p %s",
    "app --username=shop@example.com -p %s",
    "app --db-user shop -p %s",
    "app -user shop -port 8080 -p %s",
    "app -u $USER -p %s",
    "app -u {unique} -p %s",
    "app -u shop -p 1883 -P %s",
    "app -u shop -p %s -P tcp",
    "python -u app.py -u shop -p %s",
    "sudo -u root env MODE=fast app -u shop -p %s",
    "docker run --rm -u 1000 -p 80:80 shop/app -u shop -p %s",
    "docker run --unknown-switch shop/app -u shop -p %s",
    "docker compose -p shop exec -u root app load -u shop -p %s",
    "./mysql-sink -usebastian -p %s",
    "app --mode docker -u shop -p %s",
    "cargo run -p billing -- -u shop -p %s",
    "timeout -k 5 1m app -u shop -p %s",
    "beeline -u jdbc:hive2://db:10000 -n shop -p %s",
]
SCRIPTS = [
    "mkdir -p out && app -u shop -p %s >log 2>&1; mkdir -p done",
    "app -u shop \\\n  -p %s|tee log",
    "app -u 'shop' -p '%s'",
    'app -u "$(whoami)" -p"%s"',
    "ID=$(app -u shop -p %s)",
    "sh -c 'app -u shop -p \"%s\"'",
    "app -u shop -p ${DB_LOGIN:-%s}",
    'sh -c "app -u shop -p \\"%s\\""',
    "./gradlew run --args='-u shop -p %s'",
]


@pytest.mark.parametrize("secret", [PASSWORD, "sunshine", "postgres", "123456", "ab1"])
@pytest.mark.parametrize(
    "command",
    [
        *map(shlex.split, LOGINS),
        *(["sh", "-c", script] for script in (*LOGINS, *SCRIPTS)),
        ["mvn", "exec:java", "-Dexec.args=-u shop -p %s"],
    ],
)
def test_password_after_a_user_is_saved_as_a_variable(monkeypatch, command, secret):
    program = {"run": [word.replace("%s", secret) for word in command]}
    saved = saved_program(program)
    assert saved["run"] == [word.replace("%s", "{env:PASSWORD}") for word in command]
    assert secret not in Mask.for_logs(program).in_text(f"app -u shop -p {secret}")
    monkeypatch.setenv("PASSWORD", secret)
    assert with_secrets(saved) == program and saved_program(saved) == saved


@pytest.mark.parametrize("user", ["acme:shop", "arn:aws:iam::1:user/shop"])
def test_password_after_a_user_with_a_colon_is_not_saved(user):
    assert PASSWORD not in str(saved_program({"run": ["app", "-u", user, "-p", PASSWORD]}))


@pytest.mark.parametrize(
    "secret",
    [AWKWARD, "correct horse", "a;b&c|d>e", "$ecret", "/Example+77=", "-Example+77x", "47114711", "1234-5678-9012"],
)
@pytest.mark.parametrize("has_shell", [False, True])
def test_password_after_a_user_may_have_any_characters(secret, has_shell):
    command = ["app", "-u", "shop", "-p", secret]
    program = {"run": ["sh", "-c", shlex.join(command)] if has_shell else command}
    assert re.search(r"-p '?\{env:PASSWORD\}'?$", " ".join(saved_program(program)["run"]))
    assert Mask.for_logs(program).in_text(f"using {secret}") == f"using {'*' * len(secret.encode())}"


@pytest.mark.parametrize(
    "command",
    [
        "app -p orders",
        "app -u shop -p 8080",
        "app -u shop -p8080 -p {port} -p $PORT -p 127.0.0.1:8080:80/tcp",
        "app -u shop -p ./profiles/dev -p {dir}/out",
        "app -u shop -p -v",
        'app -u shop -p "$PASSWORD"',
        "app -user shop -port 8080 -profile dev -pretty -partitions=3",
        "app -u http://localhost:8080 -p orders",
        "app -url localhost -p orders",
        "app --user-agent billing -p orders",
        "python -u app.py -p 8080",
        "python -u app.py -p orders",
        "python -u worker -p orders",
        "app -p '" + "\\" * 60 + "'x",
        "python -u -m app -p orders",
        "docker run -u 1000 -p 80:80 shop/app",
        "docker run -it -e MODE=fast -u app shop/app -p orders",
        "docker compose -p shop exec -u root db true",
        "timeout 5 docker compose -p shop exec -u root db true",
        "nice -n 5 sudo -u shop app -p orders",
        "app -u shop -p 65535 -p 9000-9010:9000-9010 -p 80,443",
        "app -u shop -p --verbose",
        "app -u shop -p -Xmx512m",
        "app -u http://localhost:8080 -n 5 -p orders",
        "app --topic gho_statistics --group sk_test_orders_reader",
        "app -u shop -p ${PORT:-8080}",
        "docker exec -u postgres db mkdir -p data",
        "sudo -u shop app -p orders",
        "psql -U shop -p 5432 -P pager=off",
        "mysql -u root -p shop",
        "mvn -U package -pl billing -Pprod",
        "kcat -C -u -p 0 -t orders",
        "app -u shop && mkdir -p out",
        "app sk-learn-pipeline-for-orders-v2 billing-1.0.0-SNAPSHOT.jar 0123456789abcdef0123456789abcdef ASIA hf_model",
    ],
)
def test_short_option_without_a_login_is_saved_as_it_is(monkeypatch, command):
    monkeypatch.delenv("PYTEST_CURRENT_TEST")  # it has the command
    programs = [{"run": ["sh", "-c", command]}]
    programs += [] if "&&" in command else [{"run": shlex.split(command)}]
    assert [saved_program(program) for program in programs] == programs


@pytest.mark.parametrize("argument", ["%s", "-t%s", "--login-with=%s", "https://example.com/?t=%s", "app -t '%s'"])
@pytest.mark.parametrize(
    "prefix",
    [
        "ghp_",
        "github_pat_",
        "glpat-",
        "xoxb-1-",
        "sk_live_",
        "sk-proj-",
        "npm_",
        "AIza",
        "eyJexample00.eyJexample.",
        "eyJexample00..Example0.Example0.",
        "ghs_1_eyJexample00.eyJexample.",
        "glcbt-eyJexample00example00.eyJexample.",
        "glpat-Example0Example0.01.",
        "glrt-t1_Example0Example0Example0.",
        "v4.local." + "Example0" * 7,
        f"v2.public.{'Example0' * 11}.",
        "gldt-",
        "glptt-",
        "gloas-",
        "ya29.",
        "ya29.c.",
        "xoxe.xoxp-1-",
        "sk-admin-",
        "hvs.",
        "dp.st.dev.",
        "SG.Example0Example0.",
    ],
)
def test_well_known_token_is_a_secret_in_any_argument(monkeypatch, prefix, argument):
    token = prefix + "Example0" * 4  # assembled, so that no scanner takes it for a real one
    program = {"run": ["app", argument % token]}
    saved = saved_program(program)
    assert saved["run"] == ["app", argument % "{env:TOKEN}"]
    assert Mask.for_logs(program).in_text(token) == "*" * len(token)
    monkeypatch.setenv("TOKEN", token)
    assert with_secrets(saved) == program


@pytest.mark.parametrize(
    "keys",
    [
        "command: app -u shop -p %s",
        "command: >\n      app -u shop\n      -p %s",
        'command: ["app", "-u", "shop", "-p", "%s"]',
        "command:\n      - --password\n      - %s",
        "entrypoint: [app, -u, shop]\n    command: [-p, '%s']",
        "command: [sh, -c, 'app -u shop -p %s']",
        "healthcheck: {test: [CMD, app, -u, shop, -p, '%s']}",
        "healthcheck: {test: 'app -u shop -p %s||exit 1'}",
    ],
)
def test_password_in_a_compose_command_is_masked(tmp_path, keys):
    (tmp_path / "compose.yaml").write_text("services:\n  app:\n    " + keys % "example$$77")
    mask = Mask.for_logs({"cwd": str(tmp_path), "compose": {"files": ["compose.yaml"], "services": ["app"]}})
    assert mask.in_text("shop example$77") == "shop **********"


@pytest.mark.parametrize(
    ("text", "saved"),
    [
        ("Use ya29.c.%s.", "Use {env:TOKEN}."),
        ("ghp_%s.txt", "{env:TOKEN}.txt"),
        ("own_eyJexample00.eyJexample.%s", "own_{env:TOKEN}"),
    ],
)
def test_text_beside_a_token_is_saved(text, saved):
    assert saved_program({"run": ["app", text % ("Example0" * 4)]})["run"] == ["app", saved]


@pytest.mark.parametrize(
    "name",
    [
        *("totals.2.csv", "glft-report.csv", "ya29.txt", "s.readTheNextBatchOfOrders", "dp.st.yaml", "4b1d" * 10),
        *("ATATT3-orders.csv", "NRAK-1234", "gsk_clinical_trial_results_by_site_2024", "sk-or-v1-routing-events"),
        *("EAAccessibilityReport.csv", "EAA" + "0F" * 30 + "0", "EAA" + "0F" * 62 + "0", "sq0csp-notes.txt"),
        *("runs/1//0001/orders.csv", "runs/1//0001-Orders-By-Customer-And-Region-Of-The-First-Quarter.csv"),
    ],
)
def test_name_that_begins_like_a_token_is_saved(name):
    assert saved_program({"run": ["app", name]})["run"] == ["app", name]


@pytest.mark.parametrize(
    "name",
    [
        "sk-admin-dashboard-events-topic",
        "rk_prod_orders_events_v2",
        "gldt-ledger-transactions-2024.avsc",
        "tk-us-east-1-orders-enriched-by-customer-and-region-v2",
        "sc_orders.prod.account-events-v1.dead-letter-queue-for-retries-v2",
    ],
)
def test_topic_name_with_the_prefix_of_a_token_is_saved(name):
    assert saved_program({"run": ["app", name]})["run"] == ["app", name]


@pytest.mark.parametrize(
    "token",
    [
        "sl." + "Example0" * 17,
        "sl.u." + "Example0" * 40,
        "sk.eyJ" + "Example0" * 8 + "." + "Example0" * 3,
        "00DExample00000!" + "Example." * 11 + "Example0",
        "MTxample0Example0Example.Exampl." + "Example00" * 3,
        "hvr." + "Example0" * 3,
        "glptt-" + "abcdef" * 7,
        "xoxb-" + "1234567890-" * 2 + "example",
        "ATATT3" + "Example0-_" * 17 + "Example=" + "0" * 8,
        "NRAK-" + "EXAMPLE00" * 3,
        "NRII-" + "Example-" * 3 + "Example0",
        "gsk_" + "Example0" * 6 + "0000",
        "sk-or-v1-" + "abcdef00" * 8,
        "1//0" + "Example0-_" * 10,
        "EAAG" + "Example0" * 22,
        "EAAA" + "Example0-_" * 6,
        "sq0atp-" + "Example0-_" * 2 + "00",
        "sq0csp-" + "Example0-_" * 4 + "000",
    ],
)
def test_token_is_masked_whole(token):
    assert saved_program({"run": ["app", token]})["run"] == ["app", "{env:TOKEN}"]


JAAS = 'PlainLoginModule required username="a" note="b;c" user_ann="%s" user_bob@shop=%s; user_id="customer17"'


@pytest.mark.parametrize(
    "text",
    [
        f"sasl.jaas.config={JAAS}",
        json.dumps({"jaas": JAAS}),
        "KafkaServer {\n" + JAAS.replace(" ", "\n  ") + "\n};",
        JAAS.replace(" ", " \\\n  "),
    ],
)
def test_passwords_of_jaas_users_are_masked(tmp_path, text):
    text %= ("example 77", "example88")
    (tmp_path / "jaas.conf").write_text(text)
    for program in ({"run": ["app", text]}, {"cwd": str(tmp_path), "config-files": ["jaas.conf"]}):
        assert Mask.for_logs(program).in_text("example 77,example88,customer17") == "**********,*********,customer17"


@pytest.mark.parametrize("kind", ["RSA PRIVATE KEY", "PGP PRIVATE KEY BLOCK"])
def test_private_key_is_masked(tmp_path, kind):
    line = "Example0" * 8
    key = f"-----BEGIN {kind}-----\n\n{line}\n-----END {kind}-----\n"
    (tmp_path / "key").write_text(key)
    assert line not in str(saved_program({"run": ["app", "-k", key]}))
    assert Mask.for_logs({"cwd": str(tmp_path), "config-files": ["key"]}).in_text(line) == "*" * len(line)


def test_number_just_above_the_last_port_is_a_password():
    assert saved_program({"run": ["app", "-u", "shop", "-p", "65536"]})["run"][-1] == "{env:PASSWORD}"
