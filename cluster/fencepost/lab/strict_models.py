"""The base of the models that validate what users write, and value types that they share."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, get_args

from pydantic import AfterValidator, BaseModel, BeforeValidator, ConfigDict, GetJsonSchemaHandler, model_validator
from pydantic.fields import FieldInfo
from pydantic_core import CoreSchema, core_schema

from fencepost.base.config.configs import canonical_value
from fencepost.lab.selectors import did_you_mean


def _config_text(value: object) -> object:
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, float):
        return str(int(value) if value.is_integer() else value)  # 6e4 is a valid number of milliseconds
    if value is None or isinstance(value, str | int):
        return value if value is None else str(value)
    raise ValueError("write a word or a number")


def _lower_case_booleans(configs: dict[str, Any]) -> dict[str, Any]:
    return {
        name: canonical_value(name, value) if str(value).lower() in ("true", "false") else value
        for name, value in configs.items()
    }


def _text_list(value: object) -> object:
    return [value] if isinstance(value, str) else value


ConfigText = Annotated[str, BeforeValidator(_config_text, json_schema_input_type=str | int | float | bool)]
TextList = Annotated[list[str], BeforeValidator(_text_list, json_schema_input_type=str | list[str])]
ANY_CASE_BOOLEANS = AfterValidator(_lower_case_booleans)
"""Annotates a mapping of brokers' or topics' configs, so that it accepts `FALSE` as Kafka does."""


class UnknownKeyError(ValueError):
    """The mapping `given` has a `key` that its `model` lacks."""

    def __init__(self, key: str, given: Mapping[str, Any], model: type[Strict]) -> None:
        super().__init__(f"unknown key {key!r}{did_you_mean(str(key), model.known_keys())}")
        self.key, self.given, self.model = key, given, model


def _is_plain_number(field: FieldInfo) -> bool:
    """Whether a field takes a number, and has no parser of its own with a better message."""
    types = get_args(field.annotation) or (field.annotation,)
    has_parser = any(isinstance(item, BeforeValidator) for item in field.metadata)
    return (int in types or float in types) and bool not in types and not has_parser


class Strict(BaseModel):
    """A mapping whose keys are all known: a misspelled key must not be ignored silently."""

    model_config = ConfigDict(
        extra="forbid",
        frozen=True,
        alias_generator=lambda name: name.rstrip("_").replace("_", "-"),
        defer_build=True,  # nested models need no validator of their own
    )

    @classmethod
    def known_keys(cls) -> list[str]:
        """Return the keys as users write them."""
        return [field.alias or name for name, field in cls.model_fields.items()]

    @model_validator(mode="before")
    @classmethod
    def _only_known_keys(cls, given: Any) -> Any:
        if isinstance(given, Mapping):
            known_keys = cls.known_keys()
            for key in given:
                if key not in known_keys:
                    raise UnknownKeyError(key, given, cls)
        return given

    @model_validator(mode="before")
    @classmethod
    def _no_boolean_for_number(cls, given: Any) -> Any:
        """Pydantic would read `true` as 1. Its strict mode is no remedy, because that also rejects `"3"`."""
        if isinstance(given, Mapping) and any(isinstance(value, bool) for value in given.values()):
            for field in cls.model_fields.values():
                if isinstance(value := given.get(field.alias), bool) and _is_plain_number(field):
                    raise ValueError(f"{field.alias}: write a number, not {str(value).lower()}")
        return given


class BuiltOnUse:
    """Annotates a field whose type is a large model that most documents omit: `Annotated[Lesson, BuiltOnUse(Lesson)]`.

    pydantic would build the model's validator with that of its parent. This defers it until a document has the field.
    """

    def __init__(self, model: type[BaseModel]) -> None:
        self._model = model

    def __get_pydantic_core_schema__(self, _source: object, _handler: object) -> CoreSchema:
        return core_schema.no_info_plain_validator_function(self._model.model_validate)

    def __get_pydantic_json_schema__(self, _schema: CoreSchema, handler: GetJsonSchemaHandler) -> dict[str, Any]:
        self._model.model_rebuild()
        return handler(core_schema.chain_schema([self._model.__pydantic_core_schema__]))  # a chain keeps the `$ref`
