"""A model that is built on use behaves like any other nested model."""

from typing import Annotated

import pytest
from pydantic import ValidationError

from fencepost.lab.strict_models import BuiltOnUse, Strict


@pytest.fixture
def models():
    class Inner(Strict):
        record_size: int = 0

    class Eager(Strict):
        inner: Inner | None = None

    class Lazy(Strict):
        inner: Annotated[Inner, BuiltOnUse(Inner)] | None = None

    return Inner, Eager, Lazy


def test_validator_is_built_when_a_document_first_has_the_field(models):
    inner, _, lazy = models
    assert lazy.model_validate({}).inner is None
    assert not inner.__pydantic_complete__
    document = {"inner": {"record-size": 3}}
    assert lazy.model_validate(document).model_dump(by_alias=True) == document


@pytest.mark.parametrize("wrong", [5, {"record-size": "x"}, {"size": 1}])
def test_errors_are_those_of_a_nested_model(models, wrong):
    found = []
    for outer in models[1:]:
        with pytest.raises(ValidationError) as raised:
            outer.model_validate({"inner": wrong})
        found.append(raised.value.errors(include_context=False))
    assert found[0] == found[1]


def test_json_schema_refers_to_the_model(models):
    eager, lazy = (outer.model_json_schema() for outer in models[1:])
    assert lazy["$defs"] == eager["$defs"]
    assert lazy["properties"]["inner"]["anyOf"] == eager["properties"]["inner"]["anyOf"]
