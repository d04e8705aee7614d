"""Finds a TLS listener's keystore and truststore where Kafka's configs or an image's scripts put them."""

from __future__ import annotations

import os
from pathlib import Path

from fencepost.base.config.configs import DEFINITIONS
from fencepost.base.security.listeners import Listener
from fencepost.cli.servers.kafka_image.keystores import to_pem
from fencepost.cli.servers.kafka_image.listeners import listener_names
from fencepost.cli.servers.kafka_image.logins import bitnami_file, bitnami_secret
from fencepost.cli.servers.kafka_image.settings import Settings, comma_separated
from fencepost.cli.show import say
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.private_files import write_privately
from fencepost.lab.text_files import read_text

_SECRETS = Path("/etc/kafka/secrets")
_VERSIONS = "ssl.enabled.protocols"
_INLINE = {
    "keystore": ("ssl.keystore.key", "ssl.keystore.certificate.chain"),
    "truststore": ("ssl.truststore.certificates",),
}


def take_tls(settings: Settings, listener: Listener, folder: Path) -> dict[str, str]:
    """Write a listener's stores into a folder as PEM, and return the configs that use them. Raises LabError."""
    own = {"ssl.client.auth": _client_auth(settings, listener), _VERSIONS: _versions(settings, listener)}
    for store in ("keystore",) if own["ssl.client.auth"] == "none" else ("keystore", "truststore"):
        file = folder / f"{listener.name}.{store}.pem"
        write_privately(file, _pem(settings, listener, store))
        own[f"ssl.{store}.location"] = str(file)
    configs = {listener_names(listener, name)[0]: value for name, value in own.items()}
    return configs | {"ssl.keystore.type": "PEM", "ssl.truststore.type": "PEM"}


def _take(settings: Settings, listener: Listener, config: str) -> str:
    return settings.take(*listener_names(listener, config), config)


def _client_auth(settings: Settings, listener: Listener) -> str:
    value = settings.take(*listener_names(listener, "ssl.client.auth"))
    value = value or settings.take_variable(f"KAFKA_TLS_{listener.name}_CLIENT_AUTH")
    if not value and not listener.uses_sasl:  # KIP-684
        default = "required" if settings.is_bitnami else "none"
        value = settings.take("ssl.client.auth") or settings.take_variable("KAFKA_TLS_CLIENT_AUTH", default=default)
    return value.lower() or "none"


def _versions(settings: Settings, listener: Listener) -> str:
    definition = DEFINITIONS[_VERSIONS]
    wanted = comma_separated(_take(settings, listener, _VERSIONS) or definition.default)
    supported = [version for version in wanted if version in definition.words]
    if not supported:
        raise settings.error(_VERSIONS, "has no supported version", f"Choose from {definition.default}.")
    if supported != wanted:
        say(f"Warning: of {settings.source(_VERSIONS)}, {listener.name} offers only {','.join(supported)}.")
    return ",".join(supported)


def _pem(settings: Settings, listener: Listener, store: str) -> str:
    what, with_key = f"The {store} of the listener {listener.name}", store == "keystore"
    _take(settings, listener, f"ssl.{store}.type")  # the content shows it
    inline = "\n".join(_take(settings, listener, config) for config in _INLINE[store]).replace("\\n", "\n").strip()
    files = [] if inline else _files(settings, listener, store)
    if not inline and not files:
        remedy = f"Mount a JKS, PKCS12 or PEM file, and set {settings.source(f'ssl.{store}.location')} to its path."
        raise LabError(f"{what} is missing, and TLS needs it.", remedy, USAGE)
    try:
        content = inline.encode() or b"\n".join(file.read_bytes() for file in files)
        key_password = _password(settings, listener, "key") if with_key else ""
        return to_pem(content, _password(settings, listener, store), key_password, with_key=with_key)
    except OSError as error:
        remedy = f"Mount the file, and let user {os.getuid()} read it."
        raise LabError(f"{what}, {error.filename}, cannot be read: {error.strerror}.", remedy, USAGE) from None
    except ValueError as error:
        remedy = f"Give a JKS, PKCS12 or PEM file, and check {settings.source(f'ssl.{store}.password')}."
        raise LabError(f"{what} cannot be used for TLS: {str(error).rstrip('.')}.", remedy, USAGE) from None


def _files(settings: Settings, listener: Listener, store: str) -> list[Path]:
    config = f"ssl.{store}.location"
    if location := settings.take(*listener_names(listener, config)):
        return [Path(location)]
    if name := settings.take(f"ssl.{store}.filename"):
        return [_SECRETS / name]
    if location := settings.take(config) or settings.take_variable(f"KAFKA_TLS_{store.upper()}_FILE"):
        return [bitnami_file(location) or Path(location)]
    is_pem = settings.take("tls.type").upper() == "PEM"
    paths = [bitnami_file(f"certs/kafka.{store}.{suffix}") for suffix in (("key", "pem") if is_pem else ("jks",))]
    return [file for file in paths if file is not None]


def _password(settings: Settings, listener: Listener, subject: str) -> str:
    config = f"ssl.{subject}.password"
    if password := settings.take(*listener_names(listener, config)):
        return password
    if name := settings.take(f"ssl.{subject}.credentials"):
        return read_text(_SECRETS / name).strip()
    return settings.take(config) or bitnami_secret(settings, "KAFKA_CERTIFICATE_PASSWORD")
