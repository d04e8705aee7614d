"""Principal names from client certificates."""

from __future__ import annotations

import pytest

from fencepost.base.errors import KafkaError
from fencepost.server.broker.security.principals import PrincipalMapping, distinguished_name

SUBJECT = ((("countryName", "DE"),), (("organizationName", "Shop, Inc."),), (("commonName", "Billing"),))


def test_distinguished_name_has_the_java_format() -> None:
    assert distinguished_name({"subject": SUBJECT}) == "CN=Billing,O=Shop\\, Inc.,C=DE"
    assert distinguished_name({"subject": [[("emailAddress", "a@b")]]}) == "1.2.840.113549.1.9.1=#1603614062"
    assert distinguished_name({}) == ""


@pytest.mark.parametrize(
    ("rules", "name"),
    [
        ("DEFAULT", "CN=Billing,OU=x"),
        ("RULE:^CN=(.*?),OU=.*$/$1/", "Billing"),
        ("RULE:^CN=(.*?),OU=.*$/$1@shop/L,DEFAULT", "billing@shop"),
        ("RULE:^UID=(.*)$/$1/, RULE:^CN=(\\w+).*/$1/U", "BILLING"),
        ("RULE:^CN=(?<user>\\w+).*/${user}\\/$2/", "Billing/$2"),
        ("RULE:^UID=(.*)$/$1/,DEFAULT", "CN=Billing,OU=x"),
    ],
)
def test_mapping_rules_derive_the_user_name(rules: str, name: str) -> None:
    assert PrincipalMapping(rules).name_of("CN=Billing,OU=x") == name


def test_malformed_mapping_rule_is_rejected() -> None:
    with pytest.raises(KafkaError, match=r"ssl\.principal\.mapping\.rules must be"):
        PrincipalMapping("RULE:only a pattern")
