"""Gets the token for a SASL/OAUTHBEARER login, from librdkafka's `sasl.oauthbearer.*` properties.

    enable.sasl.oauthbearer.unsecure.jwt=true   an unsigned token for development, from sasl.oauthbearer.config
    sasl.oauthbearer.method=oidc                a token from an endpoint (KIP-768), in exchange for a client secret, for
                                                a signed assertion (KIP-1139), from Azure's metadata service or AWS

A command gets one token and does not refresh it.
"""

from __future__ import annotations

import base64
import json
import time
import uuid
from collections.abc import Mapping
from http.client import HTTPException
from importlib import import_module
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.parse import urlencode, urlsplit
from urllib.request import Request

from fencepost.client.security import BearerToken
from fencepost.lab.client.tls import flag, trusting_context
from fencepost.lab.http_proxy import open_url
from fencepost.lab.text_files import read_text
from fencepost.tools.errors import failure, usage

_PREFIX = "sasl.oauthbearer."
_JWT_BEARER = "urn:ietf:params:oauth:grant-type:jwt-bearer"
_AZURE_ENDPOINT = "http://169.254.169.254/metadata/identity/oauth2/token"
_AWS_PROVIDER = "confluent_kafka._oauthbearer.aws.aws_autowire"
_UNSIGNED_OPTIONS = {
    "principal": "",
    "principalClaimName": "sub",
    "scope": "",
    "scopeClaimName": "scope",
    "lifeSeconds": "3600",
}
_EXTENSION = "extension_"
_RESPONSE_BYTES_MAX = 1 << 20

_Options = Mapping[str, str]
"""The `sasl.oauthbearer.*` properties that have a value, without that prefix."""


def bearer_token(properties: Mapping[str, str], timeout_s: float) -> BearerToken:
    """Create or fetch the token. Raises LabError."""
    options = {
        name.removeprefix(_PREFIX).removeprefix("client.credentials."): value
        for name, value in properties.items()
        if name.startswith(_PREFIX) and value
    }
    if options.get("method", "").lower() == "oidc":
        if options.get("metadata.authentication.type", "").lower() == "aws_iam":
            return _aws_token(options)
        extensions = _pairs(options.get("extensions", "").split(","), "extensions")
        return BearerToken(_fetch(_token_request(options), properties, timeout_s), extensions)
    if flag(properties, "enable.sasl.oauthbearer.unsecure.jwt"):
        return _unsigned_token(_pairs(options.get("config", "").split(), "config"))
    remedy = f"Set {_PREFIX}method=oidc, or enable.sasl.oauthbearer.unsecure.jwt=true for an unsigned token."
    raise usage("OAUTHBEARER needs a source of tokens.", remedy)


def _unsigned_token(config: Mapping[str, str]) -> BearerToken:
    extensions = {name.removeprefix(_EXTENSION): value for name, value in config.items() if name.startswith(_EXTENSION)}
    for name in config:
        if name not in _UNSIGNED_OPTIONS and not name.startswith(_EXTENSION):
            raise usage(f"Unknown option {name} in {_PREFIX}config.", f"Use {', '.join(_UNSIGNED_OPTIONS)}.")
    config = {**_UNSIGNED_OPTIONS, **config}
    if not config["principal"]:
        raise usage("An unsigned token needs a principal.", f"For example: {_PREFIX}config=principal=alice")
    now_s = int(time.time())
    claims: dict[str, Any] = {config["principalClaimName"]: config["principal"], "iat": now_s}
    claims["exp"] = now_s + _seconds(config["lifeSeconds"], "lifeSeconds")
    if config["scope"]:
        claims[config["scopeClaimName"]] = config["scope"].split(",")
    parts = [base64.urlsafe_b64encode(json.dumps(part).encode()).decode() for part in ({"alg": "none"}, claims)]
    return BearerToken("".join(f"{part.rstrip('=')}." for part in parts), extensions)


def _aws_token(options: _Options) -> BearerToken:
    """Get a token from AWS STS with the provider that confluent-kafka's own clients use."""
    try:
        provider = import_module(_AWS_PROVIDER)
        token, _, _, extensions = provider.create_handler(options.get("config", ""), options.get("extensions"))("")
    except ImportError as error:
        remedy = "Install it with: pip install --upgrade 'confluent-kafka[oauthbearer-aws]'"
        raise usage(f"aws_iam needs a package that is missing: {error}.", remedy) from error
    except ValueError as error:
        raise usage(f"Invalid aws_iam settings: {error}", f"Check {_PREFIX}config.") from error
    except Exception as error:  # boto3 is optional, so its exception classes cannot be named here
        raise failure(f"AWS returned no token: {error}", "Check your AWS credentials and the region.") from error
    return BearerToken(token, extensions)


def _token_request(options: _Options) -> Request:
    source = options.get("metadata.authentication.type", "none").lower()
    if source == "azure_imds":
        return _azure_request(options)
    if source != "none":
        raise usage(f"The admin tools cannot get tokens from {source}.", f"Set {_PREFIX}token.endpoint.url instead.")
    url = _http_url(_required(options, "token.endpoint.url"))
    form = {"grant_type": options.get("grant.type", "client_credentials").lower()}
    if form["grant_type"] == _JWT_BEARER:
        form["assertion"] = _assertion(options)
    if "scope" in options:
        form["scope"] = options["scope"]
    request = Request(url, urlencode(form).encode(), {"Accept": "application/json"})
    if "assertion" not in form:
        login = f"{_required(options, 'client.id')}:{_required(options, 'client.secret')}"
        request.add_unredirected_header("Authorization", f"Basic {base64.b64encode(login.encode()).decode()}")
    return request


def _azure_request(options: _Options) -> Request:
    query = _pairs(options.get("config", "").split(","), "config").get("query")
    if not query:
        return Request(_http_url(_required(options, "token.endpoint.url")), headers={"Metadata": "true"})
    url = _http_url(options.get("token.endpoint.url", _AZURE_ENDPOINT))
    return Request(f"{url}{'&' if '?' in url else '?'}{query}", headers={"Metadata": "true"})


def _assertion(options: _Options) -> str:
    """Return the JWT that proves the client's identity to the endpoint: a given one, or a newly signed one."""
    if "assertion.file" in options:
        return read_text(Path(options["assertion.file"])).strip()
    import jwt
    from cryptography.hazmat.primitives.serialization import load_pem_private_key

    header, claims = _assertion_template(options)
    now_s = int(time.time())
    claims |= {name: value for name in ("sub", "iss", "aud") if (value := options.get(f"assertion.claim.{name}"))}
    claims["iat"] = now_s
    claims["exp"] = now_s + _seconds(options.get("assertion.claim.exp.seconds", "300"), "exp.seconds")
    claims["nbf"] = now_s - _seconds(options.get("assertion.claim.nbf.seconds", "60"), "nbf.seconds")
    if flag(options, "assertion.claim.jti.include"):
        claims["jti"] = str(uuid.uuid4())
    pem = options.get("assertion.private.key.pem") or read_text(Path(_required(options, "assertion.private.key.file")))
    passphrase = options.get("assertion.private.key.passphrase", "") if "ENCRYPTED" in pem else ""
    algorithm = options.get("assertion.algorithm", "RS256").upper()
    try:
        key: Any = load_pem_private_key(pem.encode(), passphrase.encode() or None)
        return jwt.encode(claims, key, headers={**header, "alg": algorithm, "typ": "JWT"})
    except (ValueError, TypeError, NotImplementedError, jwt.PyJWTError) as error:
        remedy = f"Check the private key, its passphrase and {_PREFIX}assertion.algorithm."
        raise usage(f"Cannot sign the assertion with {algorithm}: {error}", remedy) from error


def _assertion_template(options: _Options) -> tuple[dict[str, Any], dict[str, Any]]:
    path = options.get("assertion.jwt.template.file")
    if path is None:
        return {}, {}
    template = _json_object(read_text(Path(path)))
    header, payload = template.get("header"), template.get("payload")
    if not isinstance(header, dict) or not isinstance(payload, dict):
        raise usage(f"{path} is not a JWT template.", 'Write {"header": {...}, "payload": {...}}.')
    return header, payload


def _fetch(request: Request, properties: Mapping[str, str], timeout_s: float) -> str:
    endpoint = f"The token endpoint at {urlsplit(request.full_url).netloc}"
    context = trusting_context(properties, "https") if request.type == "https" else None
    try:
        with open_url(request, timeout_s, context) as response:
            body = _json_object(response.read(_RESPONSE_BYTES_MAX))
    except HTTPError as error:
        error.close()
        raise failure(f"{endpoint} responded with HTTP {error.code}.", "Check the client's credentials.") from error
    except (OSError, HTTPException, ValueError) as error:
        remedy = f"Check {_PREFIX}token.endpoint.url. For a private CA, set https.ca.location."
        raise failure(f"{endpoint} did not respond: {getattr(error, 'reason', error)}.", remedy) from error
    # With an assertion, some providers return an opaque access token beside an ID token.
    for token in (body.get("access_token"), body.get("id_token")):
        if isinstance(token, str) and token.count(".") == 2:
            return token
    raise failure(f"{endpoint} returned no JSON Web Token.", f"Check {_PREFIX}token.endpoint.url.")


def _json_object(text: str | bytes) -> dict[str, Any]:
    """Parse a JSON object. Anything else counts as an empty one, and the caller reports what it lacks."""
    try:
        parsed = json.loads(text)
    except (ValueError, RecursionError):
        return {}
    return parsed if isinstance(parsed, dict) else {}


def _http_url(url: str) -> str:
    """Return the URL without a user name and password, which urllib would look up and print as part of the host."""
    try:
        parts = urlsplit(url)
    except ValueError:
        parts = None
    if parts is None or parts.scheme not in ("http", "https"):
        raise usage(f"{_PREFIX}token.endpoint.url is not an HTTP URL.", "Begin it with https:// or http://.")
    return parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl()


def _required(options: _Options, name: str) -> str:
    if name not in options:
        raise usage(f"{_PREFIX}method=oidc needs {_PREFIX}{name}.", "Add it to the client properties.")
    return options[name]


def _pairs(items: list[str], name: str) -> dict[str, str]:
    parts = [item.strip().partition("=") for item in items if item.strip()]
    if not all(key and equals for key, equals, _ in parts):
        raise usage(f"{_PREFIX}{name} is malformed.", "Write each entry as name=value.")
    return {key: value for key, _, value in parts}


def _seconds(text: str, name: str) -> int:
    if not text.isdecimal() or len(text) > 10:
        raise usage(f"{name} is not a number of seconds: {text}.", "Write a whole number, such as 300.")
    return int(text)
