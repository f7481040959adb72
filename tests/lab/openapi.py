"""Validates the answers of a real neuwerkd against the published OpenAPI document, with the jsonschema library."""
import functools
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from jsonschema import Draft202012Validator

DOCUMENT = Path(__file__).resolve().parents[2] / "docs/reference/openapi.json"


def closed(schema: dict[str, Any]) -> dict[str, Any]:
    """Makes a field that the schema does not describe an error."""
    return {"additionalProperties": False, **schema} if "properties" in schema and "type" in schema else schema


@functools.cache
def document() -> dict[str, Any]:
    return json.loads(DOCUMENT.read_text(), object_hook=closed)


def violations(method: str, path: str, body: Any) -> Iterator[str]:
    """Yields each difference between the JSON body of a successful answer and the schema of its route."""
    paths = document()["paths"]
    template = path if path in paths else next(each for each in paths if re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", each), path))
    success = next(response for status, response in paths[template][method.lower()]["responses"].items() if status.startswith("2"))
    schema = {**success["content"]["application/json"]["schema"], "components": document()["components"]}
    for error in Draft202012Validator(schema).iter_errors(body):
        for each in error.context or [error]:
            yield f"{method} {template}: {'.'.join(map(str, each.absolute_path))}: {each.message[:200]}"
