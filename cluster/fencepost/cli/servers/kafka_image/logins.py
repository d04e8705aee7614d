"""The mechanisms and users of a SASL listener, from JAAS or from Bitnami's variables."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from fencepost.base.security.listeners import Listener
from fencepost.base.security.scram import SCRAM_BY_NAME
from fencepost.cli.servers.kafka_image.listeners import brokers_need_sasl, listener_names
from fencepost.cli.servers.kafka_image.settings import Settings, comma_separated
from fencepost.cli.show import say
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.text_files import read_text

MECHANISMS = "sasl.enabled.mechanisms"

_INTER_BROKER_MECHANISM = "sasl.mechanism.inter.broker.protocol"
_REFERENCE = re.compile(r"\$\{.+\}")
_WITH_PASSWORDS = ("PLAIN", *SCRAM_BY_NAME)
_BITNAMI_CONFIG = "/opt/bitnami/kafka/config/"
_JAAS_OPTION = re.compile(r"""-Djava\.security\.auth\.login\.config==?["']?([^\s"']+)""")
_JAAS_TOKEN = re.compile(r"""//[^\n]*|/\*.*?\*/|("(?:\\.|[^"\\])*"|'[^']*'|[{};=]|[^\s{};="']+)""", re.DOTALL)


@dataclass(frozen=True, slots=True)
class Logins:
    """Passwords by user. Those for PLAIN belong to one listener, and those for SCRAM are stored in the metadata."""

    mechanisms: list[str]
    plain_users: dict[str, str]
    scram_users: dict[str, str]
    own_user: dict[str, str]
    """The broker's login at the inter-broker listener, if it is stated."""


def take_logins(settings: Settings, listener: Listener, *, is_inter_broker: bool) -> Logins:
    """Return who can log in at a listener. Raises LabError if that cannot be enforced as stated."""
    mechanisms = _mechanisms(settings, listener)
    plain_users: dict[str, str] = {}
    scram_users: dict[str, str] = {}
    tokens: list[str] = []
    if "PLAIN" in mechanisms:
        names = listener_names(listener, "plain.sasl.jaas.config")
        tokens = _tokens(settings.take(*names)) or _jaas_section(settings, listener)
        plain_users = _users(tokens) if tokens else _bitnami_users(settings, is_inter_broker)
        if not plain_users and mechanisms == ["PLAIN"]:
            module = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME="PASSWORD";'
            remedy = f"Set {settings.source(names[0])} to: {module}"
            raise LabError(f"The listener {listener.name} needs a SASL login, but has no users.", remedy, USAGE)
    if SCRAM_BY_NAME.keys() & mechanisms:
        brokers_use_scram = settings.values.get(_INTER_BROKER_MECHANISM) in SCRAM_BY_NAME
        scram_users = _bitnami_users(settings, brokers_use_scram)
        say(f"{listener.name}: SCRAM users are stored with the data. `kafka-configs` adds, changes and removes them.")
    own_user = _own_user(settings, listener, mechanisms, tokens) if is_inter_broker else {}
    return Logins(mechanisms, plain_users, scram_users, own_user)


def logins_of_brokers(settings: Settings) -> Logins | None:
    """Return the inter-broker listener's logins, if a separate controller has them, as from a shared YAML anchor.

    A JAAS file or Bitnami's defaults do not count, because the brokers may have others.
    """
    listener = Listener(settings.values.get("inter.broker.listener.name", "").upper(), 0)
    prefixes = listener_names(listener, "")
    has_jaas = any(name.startswith(prefixes) and name.endswith(".sasl.jaas.config") for name in settings.values)
    if not has_jaas or not brokers_need_sasl(settings):
        return None
    try:
        logins = take_logins(settings, listener, is_inter_broker=True)
    except LabError as error:  # the controller does not serve that listener, so it can still run
        say(f"Warning: {error.cause}")
        return None
    settings.take("inter.broker.listener.name")
    return logins if logins.own_user else None


def _own_user(settings: Settings, listener: Listener, mechanisms: list[str], plain_tokens: list[str]) -> dict[str, str]:
    """Return the `username` and `password` with which Kafka's broker would log in to the others."""
    mechanism = settings.values.get(_INTER_BROKER_MECHANISM, mechanisms[0]).upper()
    if mechanism in _WITH_PASSWORDS:
        settings.take(_INTER_BROKER_MECHANISM)
    tokens = plain_tokens
    if mechanism in SCRAM_BY_NAME:
        spellings = (mechanism.lower().replace("-", separator) for separator in "-._")
        names = [name for spelling in spellings for name in listener_names(listener, f"{spelling}.sasl.jaas.config")]
        try:
            tokens = _tokens(settings.take(*names)) or plain_tokens or _jaas_section(settings, listener)
        except LabError as error:  # SCRAM's users are stored elsewhere, so the listener works without this file
            say(f"Warning: {error.cause}")
    options = {name: value for _, name, value in reversed(list(_options(tokens)))}  # the first module has priority
    user, password = options.get("username"), options.get("password")
    return {user: password} if user and password and not _REFERENCE.fullmatch(password) else {}


def bitnami_file(path: str) -> Path | None:
    """Find a file of Bitnami's config folder, into which its scripts copy the mounted one."""
    folders = (_BITNAMI_CONFIG.removeprefix("/opt"), _BITNAMI_CONFIG)
    return next(filter(os.path.exists, (Path(folder, path.removeprefix(_BITNAMI_CONFIG)) for folder in folders)), None)


def bitnami_secret(settings: Settings, *variables: str, default: str = "") -> str:
    """Return the first of these variables. As in Bitnami's image, NAME_FILE names a file with the value."""
    if file := settings.take_variable(*(f"{name}_FILE" for name in variables)):
        return read_text(Path(file)).strip()
    return settings.take_variable(*variables, default=default)


def _mechanisms(settings: Settings, listener: Listener) -> list[str]:
    default = ",".join(_WITH_PASSWORDS) if settings.is_bitnami else "GSSAPI"
    wanted = comma_separated(settings.take(*listener_names(listener, MECHANISMS), MECHANISMS, default=default).upper())
    supported = [name for name in wanted if name in (*_WITH_PASSWORDS, "OAUTHBEARER")]
    if not supported:
        problem = f"gives the SASL listener {listener.name} no supported mechanism"
        raise settings.error(MECHANISMS, problem, f"Choose from {', '.join(_WITH_PASSWORDS)} and OAUTHBEARER.")
    if supported != wanted:
        say(f"Warning: of {settings.source(MECHANISMS)}, {listener.name} offers only {','.join(supported)}.")
    prefixes = listener_names(listener, "")
    for name, value in settings.values.items():
        # Without its validator, a listener would accept logins that Kafka rejects, such as unsigned tokens.
        is_handler = name.endswith("sasl.server.callback.handler.class") and name.startswith((*prefixes, "sasl."))
        own_config = next((name.removeprefix(prefix) for prefix in prefixes if name.startswith(prefix)), "")
        is_token_rule = own_config and ("sasl.oauthbearer." in own_config or "unsecuredValidator" in value)
        if value and (is_handler or is_token_rule):
            keys = settings.source("sasl.oauthbearer.jwks.endpoint.url")
            remedy = f"Remove it. List the users in JAAS, or set {keys} to a file with the keys that sign tokens."
            raise settings.error(name, "decides who can log in, and is not supported", remedy)
    return supported


def _jaas_section(settings: Settings, listener: Listener) -> list[str]:
    """Return the tokens of the JAAS file's section for a listener, or none if there is no such file."""
    file = bitnami_file("kafka_jaas.conf")
    for variable in ("EXTRA_ARGS", "KAFKA_OPTS"):
        if option := _JAAS_OPTION.search(settings.environment.get(variable, "")):
            file = bitnami_file(option[1]) or Path(option[1])
            if len(settings.take_variable(variable).split()) > 1:
                say(f"Warning: of {variable}, only the JAAS file has an effect.")
    if file is None:
        return []
    tokens = [*_tokens(read_text(file)), "}"]
    starts = {tokens[index - 1]: index for index, token in enumerate(tokens) if token == "{"}
    start = starts.get(f"{listener.name.lower()}.KafkaServer", starts.get("KafkaServer"))
    if start is None:
        raise LabError(f"{file} has no section KafkaServer.", "Add one with the users of SASL listeners.", USAGE)
    return tokens[start : tokens.index("}", start)]


def _tokens(jaas: str) -> list[str]:
    return [token for token in _JAAS_TOKEN.findall(jaas) if token and token != "\\"]


def _options(tokens: list[str]) -> Iterator[tuple[str, str, str]]:
    """Yield each option's login module, name and value."""
    module = ""
    for previous, token, following in zip(tokens, tokens[1:], tokens[2:], strict=False):
        if previous.endswith("LoginModule"):
            module = previous
        if token == "=":
            yield module, _unquoted(previous), _unquoted(following)


def _users(tokens: list[str]) -> dict[str, str]:
    """Return the `user_NAME` options of PLAIN's login module."""
    users = {
        name.removeprefix("user_"): password
        for module, name, password in _options(tokens)
        if name.startswith("user_") and module.endswith(".PlainLoginModule")
    }
    if any(map(_REFERENCE.fullmatch, users.values())):
        raise LabError("A JAAS password is a ${...} reference, which is not supported.", "Write it out.", USAGE)
    return users


def _unquoted(token: str) -> str:
    return re.sub(r"\\(.)", r"\1", token[1:-1]) if token[0] in "\"'" else token


def _bitnami_users(settings: Settings, with_broker: bool) -> dict[str, str]:
    if not settings.is_bitnami:
        return {}
    names = bitnami_secret(settings, "KAFKA_CLIENT_USERS", "KAFKA_CLIENT_USER", default="user")
    passwords = bitnami_secret(settings, "KAFKA_CLIENT_PASSWORDS", "KAFKA_CLIENT_PASSWORD", default="bitnami")
    try:
        users = dict(zip(re.findall(r"[^,;\s]+", names), re.findall(r"[^,;\s]+", passwords), strict=True))
    except ValueError:
        cause = "KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS differ in length."
        raise LabError(cause, "Give one password for each user.", USAGE) from None
    # Brokers do not log in, so their user exists only if it has a stated password that a client may use.
    if with_broker and (password := bitnami_secret(settings, "KAFKA_INTER_BROKER_PASSWORD")):
        users.setdefault(bitnami_secret(settings, "KAFKA_INTER_BROKER_USER", default="user"), password)
    return users
