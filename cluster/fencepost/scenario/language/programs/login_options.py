"""Finds the password in a login with short options, such as `app -u shop -p SECRET`.

`-p` is also a port, a profile or a project, so it counts only if the same command names a user. A launcher's options
are no part of the command that it starts: `sudo -u shop app -p orders` has no login.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

_USER_OPTION = re.compile(
    r"(?:-[uU]|--?(?:[\w.-]+[_.-])?(?i:(?:db)?user(?:[_.-]?(?:name|id))?|login))(?:=(?P<value>.+))?"
    r"|-[uU](?!r[il]|se\b|ser-|pdate|pload|pstream|ntil|nsafe|nique|nit|t[cf]|dp)(?P<attached>[\w.@-]{2,}|[$\"'{].+)"
)
"""The excluded endings are those of options with one dash, as in Go's `-url`."""
_NO_USER = re.compile(r"-.*|\.*/.*|[\w+.-]+://.*|[\w.-]*:(\d+|[${].*)(/.*)?|.*\.(py|sh|js|rb|php)")
"""Another option, a path, a URL, an address, or the script in `python -u app.py`. A JDBC URL does imply a login."""

_LONG_OPTION = re.compile(
    r"-(?:p[a-z_.-]+=[^=].*|pass|passwd|pwd?|pid|prod)"
    r"|-(?:parallel|partition|password|path|pattern|payload|peer|period|pid-?file|plain|plugin|policy|poll|pool|port"
    r"|prefetch|prefix|pretty|print|process|produce|profile|progress|project|propert|proto|provider|proxy|publish)"
    r"[a-z_.-]*"
)
"""An option with one dash, which is not `-p` with a password attached."""
_DASHED_PASSWORD = re.compile(r"-(?!-)(?=.*\d)[^=]{9,}=*")
"""A generated password can begin with a dash. Any shorter word, such as `-Xmx512m`, is the next option."""
_PORT_NUMBER = r"(?:0|[1-9]\d{0,3}|[1-5]\d{4}|6[0-4]\d{3}|65[0-4]\d\d|655[0-2]\d|6553[0-5])"
_PORT = rf"(?:{_PORT_NUMBER}|\$[A-Z_]+|\$\{{\w+(?::?-{_PORT_NUMBER})?\}}|\{{[\w.:-]+\}})"
_RANGE = rf"{_PORT}(?:-{_PORT})?"
_PORTS = re.compile(rf"(?:(?:\d+(?:\.\d+){{3}}|\[[\w:]*\]|localhost|):+)?{_RANGE}(?:[:,]{_RANGE})*(?:/(?:tcp|udp))?")
_RELATIVE_PATH = re.compile(r"(?:\.{1,2}|~|\{dir\})(?:/.*)?")

_PREFIX = re.compile(r"\w+=(?!-).*|[\w.-]+:|-|[\d.]+[smhd]?|exec|nohup|time|then|do|until|while|if|!|CMD(?:-SHELL)?")
"""A variable, a shell keyword, a YAML key or the time of `timeout`, which comes before a program's name."""
_INTERPRETER = re.compile(r"python[\d.]*|(?:ba|da|z)?sh")
_LAUNCHERS = ("sudo", "doas", "env", "runuser", "timeout", "nice")
_CONTAINER_TOOLS = ("docker", "docker-compose", "podman", "podman-compose", "nerdctl")
_CONTAINER_COMMANDS = ("compose", "container", "run", "exec")
_LAUNCHER_OPTION_WITH_VALUE = re.compile(
    r"-[efgpuvw]|--(?:env|env-file|file|name|net|network|platform|profile|project-name|publish|user|volume|workdir)"
)
_WITHOUT_PASSWORD_OPTION = re.compile(
    r"mkdir|cp|curl|rsync|ps|mvnw?|gradlew?|cargo|pip[\d.]*|gunicorn|psql|pg_(?:dump|restore|isready)"
    r"|(?:mysql|mariadb-?)(?:admin|dump|import)?"
)
"""MySQL's `-p shop` prompts for the password of the database `shop`. Its `-pSECRET` is found by the program's name."""

_SHELL_TOKEN = re.compile(
    r"""\\\n|\d*[<>]+&?|(?P<end>[;&|\n])"""
    r"""|(?P<word>(?:\\"[^"]*\\"|"(?:\\[\s\S]|[^"\\])*"|'[^']*'|\$\([^()]*\)|\\.|[^\s;&|<>\\])+)"""
)
_IN_QUOTES = r""""((?:\\.|[^"\\])*)"|'([^']*)'"""
_ENCLOSED = re.compile(rf'\\"([^"]*)\\"|{_IN_QUOTES}', re.DOTALL)
_INNER_COMMAND = re.compile(rf"{_IN_QUOTES}|\$\(([^()]*)\)", re.DOTALL)
_VARIABLE = re.compile(r"\$[A-Za-z_]\w*")
_ASSIGNED_OPTION = re.compile(r"^[\w.-]+=(?=-)")


class Word(NamedTuple):
    """`start` is its position in the text that it came from."""

    text: str
    start: int = 0

    def after(self, length: int) -> Word:
        """Return the word without its first characters."""
        return Word(self.text[length:], self.start + length)


def passwords_in_arguments(arguments: Sequence[str]) -> list[Word]:
    """Return the passwords in a command that no shell reads."""
    return _passwords([Word(argument) for argument in arguments])


def passwords_in_script(text: str, start: int = 0) -> Iterator[Word]:
    """Yield the passwords in shell commands, and in the commands that those have in quotes."""
    if "-p" not in text and "-P" not in text:
        return
    tokens = (token for token in _SHELL_TOKEN.finditer(text) if token.lastgroup)
    for _, command in groupby(tokens, key=lambda token: token.lastgroup):
        words = [Word(token[0], start + token.start()) for token in command]
        for password in _passwords(words):
            if not _VARIABLE.fullmatch(password.text.strip('"')):
                yield _unquoted(password)
        for word in words:
            for inner in _INNER_COMMAND.finditer(word.text):
                yield from passwords_in_script(*_inside(word, inner))


def _passwords(words: list[Word]) -> list[Word]:
    """Return the values of `-p`. Without one, return those of `-P`, which some programs use because `-p` is a port."""
    words = _without_launchers(words)
    if words and _WITHOUT_PASSWORD_OPTION.fullmatch(os.path.basename(words[0].text)):
        words = _after_separator(words)
    texts = [_ASSIGNED_OPTION.sub("", _unquoted(word).text) for word in words]  # as in ARGS=-u shop
    if not any(map(_names_user, texts, [*texts[1:], ""])):
        return []
    return list(_values("-p", words)) or list(_values("-P", words))


def _without_launchers(words: list[Word]) -> list[Word]:
    """An unknown option ends a launcher too early, which can mask too much, but never too little."""
    position = 0
    while position < len(words):
        word = words[position].text
        if os.path.basename(word) in _LAUNCHERS:
            position = _after_options(words, position + 1)
        elif os.path.basename(word) in _CONTAINER_TOOLS:
            position = _after_options(words, position + 1)
            while position < len(words) and words[position].text in _CONTAINER_COMMANDS:
                position = _after_options(words, position + 1)
            position += 1  # the image, or a command such as `login`
        elif _INTERPRETER.fullmatch(os.path.basename(word)):
            has_switch = position + 1 < len(words) and words[position + 1].text == "-u"
            return words[position + 2 :] if has_switch else words[position:]
        elif _PREFIX.fullmatch(word):
            position += 1
        else:
            break
    return words[position:]


def _after_options(words: list[Word], position: int) -> int:
    while position < len(words) and words[position].text.startswith("-"):
        position += 2 if _LAUNCHER_OPTION_WITH_VALUE.fullmatch(words[position].text) else 1
    return position


def _after_separator(words: list[Word]) -> list[Word]:
    """Return the arguments that a tool passes on, as in `cargo run -p billing -- -u shop`."""
    texts = [word.text for word in words]
    return words[texts.index("--") + 1 :] if "--" in texts else []


def _names_user(option: str, following: str) -> bool:
    if (match := _USER_OPTION.fullmatch(option)) is None:
        return False
    user = match["value"] or match["attached"] or following
    is_explicit = "user" in option.lower()
    return bool(user) and (is_explicit or not _NO_USER.fullmatch(user))


def _values(option: str, words: list[Word]) -> Iterator[Word]:
    """Yield an option's values that can be passwords."""
    for word, following in zip(words, [*words[1:], Word("")], strict=True):
        bare = _unquoted(word)
        if bare.text == option:
            is_option = following.text.startswith("-") and not _DASHED_PASSWORD.fullmatch(following.text)
            value = Word("") if is_option else following
        elif bare.text.startswith(f"{option}="):
            value = bare.after(len(option) + 1)
        elif bare.text.startswith(option) and not _LONG_OPTION.fullmatch(bare.text):
            value = bare.after(len(option))
        else:
            continue
        if _can_be_password(_unquoted(value).text):
            yield value


def _can_be_password(value: str) -> bool:
    is_path = _RELATIVE_PATH.fullmatch(value) or (value.startswith("/") and os.path.exists(value))
    return bool(value) and not is_path and not _PORTS.fullmatch(value)


def _unquoted(word: Word) -> Word:
    enclosed = _ENCLOSED.fullmatch(word.text)
    return word if enclosed is None else _inside(word, enclosed)


def _inside(word: Word, match: re.Match[str]) -> Word:
    """Return the part of a word that one of a pattern's alternatives has captured."""
    assert match.lastindex is not None, "each alternative has a group"
    return Word(match[match.lastindex], word.start + match.start(match.lastindex))
