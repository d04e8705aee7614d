"""Token claims, and security configs that must be rejected at startup."""

import json

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import rsa

from fencepost.base.config.configs import Configs
from fencepost.base.errors import KafkaError
from fencepost.base.security.listeners import SASL_SSL, SSL, Listener
from fencepost.server.broker.security.listener_configs import checked_configs
from fencepost.server.broker.security.oauthbearer import InvalidToken, TokenRules

JWKS = "sasl.oauthbearer.jwks.endpoint.url"
CLAIMS = {"sub": "alice", "iat": 1000, "exp": 2000}
NOW_MS = 1_000_000


@pytest.fixture(scope="module")
def check(tmp_path_factory):
    key, file = rsa.generate_private_key(65537, 2048), tmp_path_factory.mktemp("keys") / "jwks.json"
    public = jwt.algorithms.RSAAlgorithm.to_jwk(key.public_key(), as_dict=True)
    file.write_text(json.dumps({"keys": [{**public, "kid": "one"}]}))

    def check(claims, algorithm="RS256", kid="one", audience=""):
        rules = TokenRules.of(Configs.of({JWKS: f"file:{file}", "sasl.oauthbearer.expected.audience": audience}))
        return rules.check(jwt.encode({**CLAIMS, **claims}, key, algorithm, {"kid": kid}), NOW_MS)[0]

    return check


@pytest.mark.parametrize(
    "claims",
    [{"nbf": 1031}, {"iat": None}, {"aud": "mail"}, {"aud": 5}, {"exp": float("inf")}, {"iat": 3000}, {"sub": " "}],
)
def test_token_with_invalid_claims_is_rejected(check, claims):
    with pytest.raises(InvalidToken, match=next(iter(claims))):
        check(claims)


def test_valid_token_is_accepted_only_with_matching_key_id(check):
    assert check({"nbf": 1030}) == check({}, "PS512") == check({"aud": ["mail", "kafka"]}, audience="kafka") == "alice"
    with pytest.raises(InvalidToken, match="kid"):
        check({}, kid="two")


def test_unsigned_token_issued_in_the_future_is_rejected():
    with pytest.raises(InvalidToken, match="iat"):
        TokenRules().check(jwt.encode({**CLAIMS, "iat": 1500}, None, "none"), NOW_MS)


@pytest.mark.parametrize(
    ("given", "named"),
    [
        ({"sasl.enabled.mechanisms": "OAUTHBEARER,PLAIN", JWKS: "absent.json"}, "absent.json"),
        ({"sasl.enabled.mechanisms": "GSSAPI"}, "must include"),
        ({"ssl.principal.mapping.rules": "RULE:(/x/"}, "invalid pattern"),
        ({"listener.name.outside.ssl.client.auth": "yes"}, "must be one of"),
    ],
)
def test_invalid_security_config_is_rejected(given, named):
    with pytest.raises(KafkaError, match=named):
        checked_configs(Configs.of(given), Listener("OUTSIDE", 1, SASL_SSL))


def test_client_auth_applies_to_sasl_ssl_only_with_listener_prefix():
    given = {"ssl.client.auth": "required", "listener.name.own.ssl.client.auth": "requested"}
    configs = Configs.of({**given, "sasl.enabled.mechanisms": "PLAIN"})
    listeners = [Listener("A", 1, SSL), Listener("B", 2, SASL_SSL), Listener("OWN", 3, SASL_SSL)]
    assert [checked_configs(configs, each).text("ssl.client.auth") for each in listeners] == [
        "required",
        "none",
        "requested",
    ]
