"""Recognizes passwords and tokens in text: by their setting's name, their place, as in a URL, or their form."""

from __future__ import annotations

import base64
import json
import os
import re
import shlex
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote, unquote_plus

PLACEHOLDER = re.compile(r"\{[\w.:-]+\}")

_CREDENTIAL_NAME = re.compile(
    r"(pass(word|wd|phrase)|pwd|secret|token|(api|access|account|secret|private)[_.-]?key|authorization|cookie"
    r"|credentials?|(^|[/_.-])(pass|pw|pin|jwt|bearer)|(db|store|key|require|admin|root|user)pass|(?-i:[a-z]Pass))"
    r"([_.-]?\d+|[_.-](prod|production|staging|dev|test|value|base))?$",
    re.IGNORECASE,
)
_POSSIBLE_NAME = re.compile(r"passw|secret|token|(key|auth|salt|sig|signature|_pat)$", re.IGNORECASE)
"""Such a name, as in `STRIPE_KEY` or `--routing-key`, counts only if its value looks generated."""
_GENERATED = re.compile(r"(?=.*\d)(?=.*[A-Za-z])[\w+/=.~!#$%&*@^-]{16,}")
_PASSWORD_IN_NAME = re.compile("passw", re.IGNORECASE)
_CHOSEN = re.compile(r"(?=.*[A-Za-z])(?=.*[\d!#$%&*@^])[^\s/]{8,}")
"""A password that a person has chosen, for a name such as `PASSWORD_DB`."""
_PROPERTY_NAME = re.compile(
    r"(name|file|path|dir|ur[il]|encoder|algorithm|type|policy|pattern|regex|topic|group|queue|table|column|field"
    r"|(partition|message|record|sort)[_.-]?key)$",
    re.IGNORECASE,
)
"""Such a name, as in `SECRET_NAME`, describes a credential and does not hold it."""
_LOGIN_NAME = re.compile(r"(auth|user[_.-]?info)$", re.IGNORECASE)
_LOGIN = re.compile(r"[\w.@-]+:(?!/|\d+(/|$))(?P<password>\S{6,})")
_CANDIDATE_NAMES = (_CREDENTIAL_NAME, _POSSIBLE_NAME, _LOGIN_NAME)
_SWITCH_NAME = re.compile(r"-+(no|ask|use|with|without|skip|require|print|show)-")
_SWITCHES = ("true", "false", "yes", "no", "on", "off", "none", "null")
_SHELL_DEFAULT = re.compile(r"\$\{\w+:?-(?P<value>[^}]+)\}?")
_SHELL_REFERENCE = re.compile(r"\$[A-Z0-9_]+$|\$[{(]|`|.*\{env:")

_NAME = r"(?<![\w.-])(?P<name>[\w.-]{1,100})"
_BEFORE_VALUES = (
    re.compile(rf"""{_NAME}(?:\\?["'])?[ \t]*(?:=>?|(?<=["']):|:[ \t])[ \t]*"""),
    re.compile(r"(?<![\w/-])(?P<name>X-[\w-]{1,100}|Authorization|Api-?Key):(?=\S)", re.IGNORECASE),
    re.compile(r"(?<!\S)/(?P<name>\w{1,100}):(?![\s/])"),  # an option in the style of Windows
    re.compile(r"(?<!\S)(?P<name>--?[\w.-]{1,100})[ \t]+(?![-<>|&=])"),
    re.compile(r"(?i:\b(?P<name>password)|\bidentified by) +(?=')"),  # SQL
    re.compile(r"""\b(?:mysql|mariadb)[\w-]*\b[^|;&\n]{0,500}? -p(?=\S)"""),
    re.compile(r"\b(?:redis-cli\b[^|;&\n]{0,500}? -a|(?:sqlcmd|mosquitto_[ps]ub)\b[^|;&\n]{0,500}? -P) +"),
    re.compile(r"\b(?:mongo\w*|cqlsh|sshpass|(?:docker|podman) login)\b[^|;&\n]{0,500}? -p +(?!\d+\b)"),
)
_SCHEME = r"(?i:(?:Bearer|Basic|Token) +)"
_QUOTED = re.compile(rf"""(?P<quote>\\?["']){_SCHEME}?(?P<value>(?:\\.|[^\\\n]){{0,4096}}?)(?P=quote)""")
_BRACED = re.compile(r"(?<==)\{(?P<value>[^}\n]{0,256}[^\w.:}-][^}\n]{0,256})\}")  # ODBC
_IN_QUERY = re.compile(r"""(?P<value>[^\s"'&#]+)""")
_AFTER_EQUALS = re.compile(rf"""(?<==){_SCHEME}?(?P<value>(?:\\;|[^\s"';])*[^\s"';,)\\])""")
_BARE = re.compile(rf"""(?![\[{{]){_SCHEME}?(?P<value>[^\s"';]*[^\s"';,)\]}}\\])""")
_WITH_VALUES = (
    re.compile(rf"^{_SCHEME}(?P<value>\S+)$"),
    re.compile(
        r"""(?:://[^:/\s"'=]*:|^(?!mailto:|npm:)[^:/@\s"'=]*:(?!/))"""
        r"""(?!//|\d+/|\{[\w.]+\}/)(?P<value>[^\s"'@]{1,256}(?:@[^\s"'@/?]*)*)@(?!sha)"""
    ),
    re.compile(r"""\w:(?P<value>[^\s"':]{1,256})@(?:tcp|unix)\("""),  # Go's MySQL driver
    re.compile(r"""(?:oracle:\w+:|sqlplus +)\w+/(?P<value>[^\s"']{1,256})@"""),
    re.compile(r"://(?P<value>[\w-]{16,})@"),
    re.compile(r"""(?<!\S)(?:-u|--user)[ =]["']?(?!\d+:|jdbc:)[^\s:"']+:(?!//)(?P<value>[^\s"']+)"""),
    re.compile(r"""\bcurl\b[^|;&\n]{0,500}? -u[\w.@-]+:(?P<value>[^\s"']+)"""),
    re.compile(r"<(?P<name>[\w.-]{1,100})>(?P<value>[^<\n]+)</"),
)
_LOGIN_MODULE = re.compile(r"LoginModule[\s\\]+(?:required|requisite|sufficient|optional)\b", re.IGNORECASE)
_JAAS_OPTION_OR_END = re.compile(r"(?:\\[nt])?(?P<name>[\w.@-]{1,100})\s*=\s*|;|LoginModule\b")
_SETTING = re.compile(rf"""\s*(?:export |- )?{_NAME}(?:\s*=|:\s)\s*{_SCHEME}?(?P<value>[^\s"'].*?)\s*""")
_PRIVATE_KEY = re.compile(r"PRIVATE KEY(?: BLOCK)?-----(.*?)-----END", re.DOTALL)
_BASE64 = re.compile(r"[A-Za-z0-9+/]{10,}={0,2}")


class Credential(NamedTuple):
    """`label` is the name of its setting, and `start` its position in the text in which it was found."""

    label: str
    text: str
    start: int = 0


def is_credential(name: str, value: str) -> bool:
    """Whether a variable, an option or a setting holds a password or a token."""
    if _CREDENTIAL_NAME.search(name):
        is_path = value.startswith(("/", "./", "../")) and os.path.exists(value)
        return not is_path and not _SWITCH_NAME.match(name)
    if _PROPERTY_NAME.search(name):
        return False
    is_login = _LOGIN_NAME.search(name) and _LOGIN.fullmatch(value)
    is_chosen = _PASSWORD_IN_NAME.search(name) and _CHOSEN.fullmatch(value)
    is_generated = _POSSIBLE_NAME.search(name) and _GENERATED.fullmatch(value)
    return bool(is_login or is_chosen or is_generated)


def is_switch(value: str) -> bool:
    """Whether a value only turns something on or off."""
    return value.lower() in _SWITCHES


def credentials_in(text: str) -> Iterator[Credential]:
    """Yield the credentials in any text, such as a shell command, a connection string or JSON."""
    # Their patterns take long to compile, and most commands never search a text.
    from fencepost.scenario.language.programs.login_options import passwords_in_script  # noqa: PLC0415
    from fencepost.scenario.language.programs.token_forms import TOKEN  # noqa: PLC0415

    yield from _labeled_credentials(text)
    for password in passwords_in_script(text):
        yield from _checked(None, *password)
    yield from (Credential("token", token[0], token.start()) for token in TOKEN.finditer(text))
    yield from _jaas_passwords(text)


def _jaas_passwords(text: str) -> Iterator[Credential]:
    """In a JAAS entry, `user_NAME` has that user's password. Elsewhere, `user_id` and the like are no secrets."""
    for module in _LOGIN_MODULE.finditer(text):
        position = module.end()
        while (option := _JAAS_OPTION_OR_END.search(text, position)) and option["name"]:
            value = _value_after(option)
            position = (value or option).end()
            if value and option["name"].startswith("user_"):
                yield from _checked(None, value["value"], value.start("value"))


def _private_key_lines(text: str) -> Iterator[Credential]:
    for key in _PRIVATE_KEY.findall(text):
        yield from (Credential("private-key", line) for line in _BASE64.findall(key.replace("\\n", "\n")))


def _labeled_credentials(text: str) -> Iterator[Credential]:
    for pattern in _WITH_VALUES:
        for match in pattern.finditer(text):
            yield from _checked(match.groupdict().get("name"), match["value"], match.start("value"))
    for pattern in _BEFORE_VALUES:
        for before in pattern.finditer(text):
            name = before.groupdict().get("name")
            is_candidate = name is None or any(known.search(name) for known in _CANDIDATE_NAMES)
            if is_candidate and (value := _value_after(before)):
                yield from _checked(name, value["value"], value.start("value"))


def credentials_in_command(words: Sequence[str]) -> Iterator[Credential]:
    """Yield the credentials in a command's arguments. No character ends a value before its argument does."""
    from fencepost.scenario.language.programs.login_options import passwords_in_arguments  # noqa: PLC0415

    for option, word in pairwise(["", *words]):
        if re.fullmatch(r"--?[\w.-]+", option) and not word.startswith("-"):
            yield from _checked(option, word)
        if word.startswith("-") or " " not in word:
            yield from _whole_setting(word)
        yield from credentials_in(word)
        yield from _private_key_lines(word)
    yield from _labeled_credentials(" ".join(words))
    for password in passwords_in_arguments(words):
        yield from _checked(None, password.text)


def credentials_in_file(text: str) -> Iterator[Credential]:
    """Yield the credentials in a config file. A value without quotes may extend to the end of its line."""
    for line in text.splitlines():
        yield from _whole_setting(line)
        yield from credentials_in(line)
    yield from _private_key_lines(text)
    yield from _jaas_passwords(text)  # an entry may span lines


def readable_text(path: Path) -> str:
    """Return the text of a config file, or none if it cannot be read. A run reports such a file."""
    is_readable = os.path.isfile(path) and os.access(path, os.R_OK)
    return path.read_text("utf-8-sig", "surrogateescape") if is_readable else ""


def decoded_forms(credential: str) -> list[str]:
    """Return what a program may hold after it has parsed a credential, such as `p@ss` for `p%40ss`."""
    forms = [unquote(credential), unquote_plus(credential), re.sub(r"\\(.)", r"\1", credential)]
    with suppress(ValueError):  # most credentials are not JSON
        forms.append(json.loads(f'"{credential}"'))
    with suppress(ValueError):  # nor text in base64, as in HTTP's basic authentication
        text = base64.b64decode(credential, validate=True).decode("ascii").strip()
        if _BASE64.fullmatch(credential) and text.isprintable():
            forms += [text, text.partition(":")[2]]
    if login := _LOGIN.fullmatch(credential):
        forms.append(login["password"])
    with suppress(ValueError):  # nor a shell word with quotes inside, as in 'it'\''s'
        forms += words if len(words := shlex.split(credential)) == 1 else []
    return [form for form in dict.fromkeys(forms) if form and form != credential]


def _value_after(before: re.Match[str]) -> re.Match[str] | None:
    text, start = before.string, before.end()
    is_in_query = text.endswith(("?", "&"), 0, before.start())
    patterns = (_QUOTED, _IN_QUERY) if is_in_query else (_QUOTED, _BRACED, _AFTER_EQUALS, _BARE)
    return next(filter(None, (pattern.match(text, start) for pattern in patterns)), None)


def _whole_setting(text: str) -> Iterator[Credential]:
    if setting := _SETTING.fullmatch(text):
        yield from _checked(setting["name"], setting["value"])


def _checked(name: str | None, value: str, start: int = 0) -> Iterator[Credential]:
    """Yield a value unless its name or its text shows that it is no credential. Without a name, its place decides."""
    if default := _SHELL_DEFAULT.fullmatch(value):
        value, start = default["value"], start + default.start("value")
    has_own_text = any(map(str.isalnum, PLACEHOLDER.sub("", value))) and not _SHELL_REFERENCE.match(value)
    if has_own_text and not is_switch(value) and (name is None or is_credential(name, value)):
        yield Credential(name or "password", value, start)
