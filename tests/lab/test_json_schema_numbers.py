"""A JSON Schema validates each number as it was written, and not as the nearest float."""

import json

import pytest

from fencepost.lab.schemas.json_format import JsonSchema
from fencepost.lab.schemas.numbers import read_decimals, write_decimals
from fencepost.lab.schemas.schema_files import load_schema_file
from fencepost.tools.schemas.registered_schemas import RegisteredSchema
from fencepost.tools.schemas.registry_store import SchemaStore

pytestmark = pytest.mark.thorough

DRAFT_4, DRAFT_7 = (f'"$schema": "http://json-schema.org/draft-0{draft}/schema#"' for draft in (4, 7))
CASES = [
    ('"multipleOf": 0.01', "19.99", "19.995"),
    ('"multipleOf": 0.01', "20", "19.990000000000000001"),
    ('"multipleOf": 0.01', "1e40", "1e-3"),
    ('"multipleOf": 0.01', f"{10**40}.07", f"{10**40}.071"),
    ('"multipleOf": 5', "15.0", "15.000000000000000001"),
    ('"multipleOf": 2.5', "5", "6"),
    ('"maximum": 99999999999999.99', "99999999999999.99", "99999999999999.991"),
    ('"minimum": 0.1', "0.10", "0.09999999999999999999"),
    ('"exclusiveMinimum": 0', "1e-400", "-0.0"),
    ('"exclusiveMaximum": 1', "0.99999999999999999999", "1.0"),
    ('"enum": [0.1, 2]', "2.00", "0.10000000000000000001"),
    ('"const": {"rate": 0.30}', '{"rate": 3e-1}', '{"rate": 0.30000000000000001}'),
    ('"const": 1', "1.0", "true"),
    ('"uniqueItems": true', "[0.1, 0.10000000000000000001]", "[0.1, 0.10]"),
    ('"type": "integer"', "1.0", "1.00000000000000000001"),
    ('"maxLength": 2.0', '"ab"', '"abc"'),
    (f'{DRAFT_4}, "type": "integer"', "1", "1.0"),
    (f'{DRAFT_7}, "multipleOf": 0.01, "items": {{"$ref": "#"}}', "[19.99]", "[19.995]"),
]


def assert_tells_apart(encode, valid, invalid):
    assert encode(valid).endswith(valid.encode())
    with pytest.raises(ValueError, match=r"^\$") as raised:
        encode(invalid)
    assert "Decimal" not in str(raised.value)


@pytest.mark.parametrize(("keywords", "valid", "invalid"), CASES)
def test_file_and_registry_validate_a_number_as_written(tmp_path, keywords, valid, invalid):
    (tmp_path / "price.json").write_text(f"{{{keywords}}}")
    tree, codec = load_schema_file(tmp_path / "price.json", "json", None)
    assert_tells_apart(lambda text: codec.encode(text, framed=True), valid, invalid)
    assert codec.decode(valid.encode(), framed=True) == valid.replace(" ", "")
    store = SchemaStore()
    stored = store.schema(store.register_tree("prices-value", "JSON", tree).schema_id)
    assert_tells_apart(RegisteredSchema(1, "json", stored.text, ()).encode, valid, invalid)


@pytest.mark.parametrize("cycle", ["", ', "items": {"$ref": "order.json"}'])
def test_number_of_a_referenced_file_keeps_its_digits(tmp_path, cycle):
    (tmp_path / "order.json").write_text('{"$ref": "price.json"}')
    (tmp_path / "price.json").write_text(f'{{{DRAFT_7}, "multipleOf": 0.01, "maximum": 9999999999999999.99{cycle}}}')
    _, codec = load_schema_file(tmp_path / "order.json", "json", None)
    assert_tells_apart(lambda text: codec.encode(text, framed=True), "9999999999999999.99", "10000000000000000")


@pytest.mark.parametrize("number", ["1e999999999", "1e-999999999", "1e99999999999999999999"])
def test_extreme_exponent_is_rejected_without_arithmetic(number):
    with pytest.raises(ValueError, match=r"to be checked|out of range"):
        JsonSchema('{"multipleOf": 0.01}', {}).encode(number, framed=False)


def test_nan_of_another_client_is_still_decoded():
    assert JsonSchema('{"minimum": 0.5}', {}).decode(b"NaN", framed=False) == "NaN"


def test_only_a_number_that_a_float_would_change_is_written_differently():
    text = '{"NaN": ["é \\" NaN", 1.50, 1e-5, 1e3, NaN, -Infinity, 7]}'
    assert write_decimals(read_decimals(text)) == json.dumps(json.loads(text))
    assert write_decimals(read_decimals("[NaN, 99999999999999.99, 0.10]")) == "[NaN, 99999999999999.99, 0.1]"
