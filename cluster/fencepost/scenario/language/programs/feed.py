"""Scenario keys for input that is submitted to a program directly, instead of through a topic."""

from __future__ import annotations

import re
from itertools import dropwhile
from pathlib import PurePath

from pydantic import field_validator, model_validator

from fencepost.lab.strict_models import Strict
from fencepost.scenario.language.keys.field_types import Command

_SHELLS = ("sh", "bash", "dash", "ash", "ksh", "zsh", "fish")
_INPUT_PLACEHOLDER = re.compile(r"(?<!\$)\{(id|uuid|ref|n|key|value)\}")


class Feed(Strict):
    """A command or an HTTP request that submits one input. `url` may begin with a method, such as `PUT http://...`."""

    run: Command | None = None
    url: str | None = None

    @field_validator("run")
    @classmethod
    def _no_input_in_shell_text(cls, command: list[str] | None) -> list[str] | None:
        words = command or []
        start = next((index for index, word in enumerate(words) if PurePath(word).name in _SHELLS), len(words))
        after_flag = dropwhile(lambda word: not re.fullmatch(r"-[a-z]*c[a-z]*", word), words[start:])
        script = next((word for word in after_flag if not re.fullmatch(r"--?[a-z]*", word)), "")
        if placeholder := _INPUT_PLACEHOLDER.search(script):
            variable = f"$FENCEPOST_{placeholder[1].upper()}"
            raise ValueError(
                f'{placeholder[0]} would become shell text: write "{variable}", or give the command as a list'
            )
        return command

    @field_validator("url")
    @classmethod
    def _is_http(cls, text: str | None) -> str | None:
        if text is not None and not re.fullmatch(r"([A-Z]+ +)?https?://[^\s/]+(/\S*)?", text):
            raise ValueError(f"{text!r} is not a request: write [METHOD] URL, such as http://127.0.0.1:{{port}}/orders")
        return text

    @model_validator(mode="after")
    def _has_one_method(self) -> Feed:
        if (self.run is None) == (self.url is None):
            raise ValueError("give either a command or a URL")
        return self
