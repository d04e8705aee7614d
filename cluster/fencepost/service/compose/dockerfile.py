"""Replace the images that a Dockerfile starts from or copies from."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping

_INSTRUCTION = re.compile(
    r"""^([ \t]*(\w+)[ \t])
        ((?: <<-?["']?(\w+) (?s:.*?) \n\t*\4$      # a here-document
           | \\[ \t]*\n (?:[ \t]*(?:\#.*)?\n)*     # a line continuation, and comments after it
           | .
        )*)""",
    re.MULTILINE | re.VERBOSE,
)
_FLAGS_AND_WORD = re.compile(r"((?:[\s\\]|--\S+)*)([^\s\\]*)(.*)", re.DOTALL)
_FROM_OPTION = re.compile(r"(?<=[-=,]from=)[^\s,\\]+")
_VARIABLE = re.compile(r"\$(\w+)|\$\{(\w+)(?::?-([^}]*))?\}")


def rename_images(
    text: str, arguments: Mapping[str, str | None], contexts: Collection[str], rename: Callable[[str], str]
) -> str:
    """Apply `rename` to the images in FROM, COPY --from and RUN --mount. Stages and `contexts` are not images."""
    variables: dict[str, str] = {}
    stages: list[str] = []

    def expand(word: str) -> str:
        return _VARIABLE.sub(lambda match: variables.get(match[1] or match[2]) or match[3] or "", word.strip("\"'"))

    def renamed(word: str) -> str:
        image = expand(word)
        if image.lower() in stages or image in contexts:
            return word
        new_image = rename(image)
        return word if new_image == image else new_image

    def rewrite(instruction: re.Match[str]) -> str:
        keyword, body = instruction[2].upper(), instruction[3]
        ((flags, word, rest), *_) = _FLAGS_AND_WORD.findall(body)
        if keyword == "ARG" and not stages:  # FROM sees only the arguments before the first stage
            for name, default in re.findall(r"(\w+)(?:=(\S*))?", body):
                given = arguments.get(name)
                variables[name] = expand(default) if given is None else given
        elif keyword == "FROM":
            word = renamed(word)
            stages.append(rest.split()[-1].lower() if rest.split() else "")
        elif keyword in ("COPY", "RUN"):
            flags = _FROM_OPTION.sub(lambda match: renamed(match[0]), flags)
        return f"{instruction[1]}{flags}{word}{rest}"

    return _INSTRUCTION.sub(rewrite, text)
