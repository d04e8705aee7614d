"""The tokens that their issuers make recognizable, mostly by a prefix.

The forms were checked against the rules of gitleaks and other secret scanners, GitLab's table of token prefixes, and
GitHub's notice of `ghs_APPID_JWT`. Most lengths are only minimums, because issuers lengthen their tokens. A match must
be the whole token and no more: a program prints the token alone, and a longer text would not mask it.
"""

from __future__ import annotations

import re

_DOTTED = r"(?:\.[\w-]+)*"
_JWT = r"eyJ[\w-]{8,}(?:(?:\.[\w-]*){3}\.[\w-]{16,}|\.[\w-]{3,}\.[\w-]+={0,2}|\.eyJ[\w-]{8,}\.)"
"""Encrypted, with five parts; signed, with three; or unsigned."""

_BODIES = {
    r"[A-Za-z0-9]{20,}": (
        r"sk-",  # OpenAI
        r"LTAI",  # Alibaba
        r"NRAK-",  # New Relic
    ),
    r"[A-Za-z0-9]{30,}": (
        *("npm_", "hf_", "api_org_", "rubygems_", "CLOJARS_", "AKCp", "cmVmd"),  # package registries
        *("p8e-", "ico-", "lin_api_", "ntn_", "pplx-", "pnu_", "pul-", "rdme_", "sntryu_", "EZ[AT]K"),
        *("AGE-SECRET-KEY-1", "shippo_(?:live|test)_", "s-s4t2(?:ud|af)-"),
        r"gsk_",  # Groq
        r"sk-or-v1-",  # OpenRouter
        r"dp\.(?:ct|pt|sa|scim|audit|st(?:\.[a-z0-9_-]{2,35})?)\.",  # Doppler
        r"dt0c01\.[A-Za-z0-9]{24}\.",  # Dynatrace
        r"pat[A-Za-z0-9]{14}\.",  # Airtable
    ),
    r"\w{10,}": ("[sr]k_(?:live|test|prod)_", "whsec_"),  # Stripe
    r"[\w-]{10,}": ("gh[opur]_", "github_pat_", "dckr_[op]at_", "glsa_", "shp(?:at|ca|pa|ss)_", "do[opr]_v1_"),
    r"[\w-]{16,}": (
        r"sk-(?:proj|ant|svcacct|admin)-",  # OpenAI, Anthropic
        r"SG\.[\w-]{16,}\.",  # SendGrid
        r"[ps]at\.[\w-]{22}\.[A-Za-z0-9]{24}\.",  # Harness
    ),
    r"[\w-]{20,}": ("AIza", "GOCSPX-", "pypi-AgE", "GR1348941", "sq0(?:atp|csp)-", "NRII-"),
    r"[\w-]{40,}": ("fo1_", "HRKU-", "PMAK-", "sgp_", "sha256~", "tk-us-", "xkeysib-", r"v1\.0-[a-f0-9]{24}-"),
    r"[\w-]{130,}": (r"sl\.(?:u\.)?",),  # Dropbox
    r"[\w=-]{40,}": ("duffel_(?:live|test)_", "fio-u-", r"[A-Za-z0-9]{14}\.atlasv1\."),
    r"[\w=-]{100,}": (r"ATATT3",),  # Atlassian
    r"[A-Za-z0-9+/]{56,}={0,3}": (
        r"cflt",  # Confluent Cloud
        *("ABSK", "bedrock-api-key-", "fm(?:1[ar]|2)_", "ops_eyJ", "eyJrIjoi"),
    ),
    rf"[\w-]{{10,}}{_DOTTED}": (
        r"ghs_",  # GitHub's installation tokens may end with a JWT
        r"glpat-",  # GitLab's routable tokens end with a version and a checksum, and its job tokens with a JWT
    ),
    rf"[\w-]{{20,}}{_DOTTED}": (
        r"gl(?:oas|dt|rtr?|cbt|ptt|ft|imt|agent|wt|soat|ffct)-",
        r"ya29\.(?:[\w-]{1,19}\.)?",  # Google. A service account's token begins with `ya29.c.`
        r"hv[brs]\.",  # Vault
    ),
    # PASETO. A payload has at least 40 bytes, which sets it apart from a topic such as `v1.public.orders`.
    rf"[\w-]{{54,}}{_DOTTED}": (r"v[1-4]\.(?:local|public)\.",),
}
"""The prefixes that each kind of body may follow."""

_OTHER_FORMS = (
    r"(?:xoxe\.)?(?:xox[abeoprs]|xapp)-(?:\d[\w-]{9,}|[A-Za-z0-9]{16,})",  # Slack
    *(rf"(?<=hooks\.slack\.com/{kind}/)[\w/+]{{20,}}" for kind in ("services", "triggers", "workflows")),
    r"(?<=\.webhook\.office\.com/webhookb2/)[\w@/-]{40,}",  # Microsoft Teams
    r"(?:AKIA|ASIA|ABIA|ACCA|A3T[A-Z0-9])[A-Z0-9]{16}\b",  # AWS
    r"[\w~.]{3}\dQ~[\w~.-]{31,34}",  # Microsoft Entra
    r"dapi[A-Za-z0-9]{30,}(?:-\d\b)?",  # Databricks
    r"glc_[A-Za-z0-9+/]{32,}={0,3}",  # Grafana Cloud
    r"pscale_(?:tkn|oauth|pw)_[\w=.-]{31,}[\w=-]",  # PlanetScale
    r"sntrys_[A-Za-z0-9+/=]{20,}_[A-Za-z0-9+/]{40,}",  # Sentry
    r"A3-[A-Z0-9]{6}-[A-Z0-9-]{29,30}",  # 1Password
    r"(?:sc|ext|scauth|authress)_\w{5,30}\.\w{4,6}\.acc[\w-]{11,33}\.[\w+/=-]{30,}",  # Authress
    r"FLWSECK(?:_TEST)?-[a-h0-9]{12,}(?:-X)?",  # Flutterwave
    r"sm_[aps]at_[A-Za-z0-9]{16}\b",  # SettleMint
    r"(?<=_gitlab_session=)[a-z0-9]{32}\b",
    r"sk\.eyJ[\w-]{40,}\.[\w-]{20,}",  # Mapbox
    r"00[A-Za-z0-9]{13}![\w.]{95,}\w",  # Salesforce
    r"[MNO][DTjz][A-Za-z0-9]{22,24}\.[\w-]{6}\.[\w-]{27,}",  # Discord. The first part is a number in Base64
    r"(?<!/)1//0[\w-]{40,}",  # Google's refresh tokens. A path may have the same characters
    r"EAA(?![0-9A-F]+\b)(?:[\w-]{61}(?![\w-])|[A-Za-z0-9]{57,})",  # Square and Facebook, but not a hash in upper case
    # These prefixes also begin ordinary words and hashes, so the exact length counts.
    r"SK[0-9a-fA-F]{32}\b",  # Twilio
    r"API-[A-Z0-9]{26}\b",  # Octopus Deploy
    r"4b1d[A-Za-z0-9]{38}\b",  # ClickHouse Cloud
    r"[A-Za-z0-9]{6}_[A-Za-z0-9]{29}_mmk\b",  # MaxMind
    r"s\.(?=[A-Za-z]*\d)[A-Za-z0-9]{24}\b",  # earlier releases of Vault
)

_FORMS = (*_OTHER_FORMS, *(f"(?:{'|'.join(prefixes)}){body}" for body, prefixes in _BODIES.items()))
_START = r"(?:(?<![\w-])|(?<=(?<!\S)-[A-Za-z]))"
"""A token begins a word, or follows a short option."""
_WORD = r"(?:[a-z]{1,14}\d{0,2}|\d{1,4})"
_PLAIN_NAME = rf"[a-z_-]{{1,23}}(?![\w.+/~-])|{_WORD}(?:[._-]{_WORD}){{3,20}}(?!\.?[\w+/~-])"
"""A short name, or four or more words in lower case, as in a topic's name. A random text is neither."""
TOKEN = re.compile(rf"{_START}(?!{_PLAIN_NAME})(?:{'|'.join(_FORMS)})|(?:{_START}|(?<=[_-])){_JWT}", re.ASCII)
"""Matches a token, but not a name such as `gho_statistics`. A JWT may also follow a prefix that is not listed here."""
