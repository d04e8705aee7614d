"""What a config means to a client's library: its names, default, legal values and counterpart, and its support."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache

from fencepost.base.config.client_configs import BOOLEANS, NUMBERS, WORDS, WORDS_IN_ANY_CASE
from fencepost.client.consumer.config import ConsumerConfig, ShareConsumerConfig
from fencepost.client.producer.config import ProducerConfig
from fencepost.scenario.language.keys.client_configs import accepted_configs, prefixes_for, unmodeled_configs
from fencepost.scenario.language.keys.clients import Client, split_prefix
from fencepost.scenario.language.keys.librdkafka_configs import COUNTERPARTS, PROPERTIES, RELEASE

_JAVA_KINDS = (ProducerConfig, ConsumerConfig, ShareConsumerConfig)
_ON_LOCAL = "Run the scenario with --on local, which runs the real library"


@dataclass(frozen=True, slots=True)
class Definition:
    """One config of a library. Use `client_configs.check_client` to test a combination of them."""

    names: tuple[str, ...]
    """The usual name, and then its aliases."""
    default: str | None
    """None if there is none, or if it is not known, as for aiokafka."""
    lowest: int | None
    highest: int | None
    choices: tuple[str, ...]
    is_simulated: bool
    """Whether another value can change a simulated run. If not, the simulator ignores or refuses it."""


@cache
def definition(library: str, name: str) -> Definition | None:
    """Return a library's config by its name or an alias, or None if the built-in clients lack it."""
    _, name = split_prefix(name)
    if library == "librdkafka":
        if (own := PROPERTIES.get(name)) is None:
            return None
        lowest, highest = own.bounds or (None, None)
        return Definition(own.names, own.default, lowest, highest, own.choices, own.support == "modeled")
    roles = (Client(produce="any"), Client(consume="any"), Client.model_construct(consume="any", share_group="any"))
    if not any(name in accepted_configs(role, library) for role in roles):
        return None
    kind = next((kind for kind in _JAVA_KINDS if name in kind.names()), None)
    default = getattr(kind, name.replace(".", "_"), None) if library == "java" else None
    _, lowest, highest = NUMBERS.get(name, ("", None, None))
    words = WORDS.get(name) or tuple(word.lower() for word in WORDS_IN_ANY_CASE.get(name, ()))
    choices = ("true", "false") if name in BOOLEANS else words
    is_simulated = kind is not None or library != "java"
    return Definition((name,), _text(default), lowest, highest, choices, is_simulated)


def counterpart(library: str, java_name: str) -> str | None:
    """Return the config of a library that does the job of one of Java's, or None if it has none."""
    name = COUNTERPARTS.get(java_name, java_name) if library == "librdkafka" else java_name
    known = definition(library, name)
    return known.names[0] if known is not None and known.is_simulated else None


def spelling(client: Client, name: str) -> str:
    """Return the name under which a client states a config of its library, or else the usual name.

    A config that both sides of a copier have is one setting without a prefix, and another with each prefix.
    """
    alias = client.librdkafka.spelling(name) if client.library == "librdkafka" and name in PROPERTIES else name
    is_of_one_side = len(prefixes_for(client.library, alias)) == 1
    return client.stated_name(alias) if is_of_one_side else alias


def value_in_effect(client: Client, name: str) -> str | None:
    """Return the stated value of a config of the client's library, or else its default if that is known."""
    prefix, name = split_prefix(name)
    client = client.side(prefix) if prefix else client
    if name == "enable.auto.commit":
        return _text(client.commits_automatically)
    if name == "enable.idempotence":
        return _text(client.is_idempotent)
    if client.library == "librdkafka":
        return client.librdkafka.text(name) if name in PROPERTIES else None
    known = definition(client.library, name)
    return client.java_config.get(name, None if known is None else known.default)


def model_refusal(client: Client) -> tuple[str, str] | None:
    """Return the cause and the remedy if the simulator cannot run a client."""
    if client.library != "librdkafka":
        return None
    model = f"the simulator's model of librdkafka {RELEASE}"
    if client.is_transactional:
        return f"{model} has no transactions", f"{_ON_LOCAL}, or use library: java."
    if configs := unmodeled_configs(client):
        return f"{model} lacks {', '.join(configs)}", f"{_ON_LOCAL}, or leave that out."
    return None


def _text(value: object) -> str | None:
    if isinstance(value, bool):
        return str(value).lower()
    return None if value is None else str(value)
