"""Validates and generates values for the subset of JSON Schema that our OpenAPI document uses."""
import re
from ipaddress import IPv4Address, IPv6Address
from uuid import UUID

PYTHON_TYPES = {"object": dict, "array": list, "string": str, "boolean": bool, "null": type(None)}

def hostname(text):
    if not re.fullmatch(r"(?![\d.]+$)[\w-]+(\.[\w-]+)*\.?", text):
        raise ValueError(text)


FORMATS = {"idn-hostname": hostname, "ipv4": IPv4Address, "ipv6": IPv6Address, "uuid": UUID, "regex": re.compile}  # These raise ValueError. Other formats are not checked.


def is_of(value, name):
    if name == "integer":
        return isinstance(value, int) and not isinstance(value, bool)
    if name == "number":
        return isinstance(value, (int, float)) and not isinstance(value, bool)
    return isinstance(value, PYTHON_TYPES[name])


def has_format(value, name):
    try:
        FORMATS.get(name, str)(value.strip())
    except (ValueError, re.error):
        return False
    return True


class Document:
    """An OpenAPI document with its schemas."""

    def __init__(self, tree):
        self.tree = tree

    def resolve(self, schema):
        while "$ref" in schema:
            schema = self.tree["components"]["schemas"][schema["$ref"].rsplit("/", 1)[1]]
        return schema

    def operations(self):
        for path, methods in self.tree["paths"].items():
            for method, about in methods.items():
                yield method.upper(), path, about

    @staticmethod
    def body_of(about):
        """Returns the schema of the request body, or None if the route takes no body."""
        return about.get("requestBody", {}).get("content", {}).get("application/json", {}).get("schema")

    def misfits(self, value, schema, where="value", described_only=False):
        """Yields each violation of `schema`. With `described_only`, a key that an object's schema does not list is a violation too."""
        schema = self.resolve(schema)
        if "anyOf" in schema:
            each = [list(self.misfits(value, one, where, described_only)) for one in schema["anyOf"]]
            if all(each):
                yield from min(each, key=len)
            return
        if "enum" in schema and value not in schema["enum"]:
            yield f"{where}: {value!r} is none of {schema['enum']}"
        types = schema.get("type", [])
        types = [types] if isinstance(types, str) else types
        if types and not any(is_of(value, name) for name in types):
            yield f"{where}: {value!r} is not of type {types}"
        elif isinstance(value, dict):
            yield from self._misfits_of_object(value, schema, where, described_only)
        elif isinstance(value, list):
            if not schema.get("minItems", 0) <= len(value) <= schema.get("maxItems", len(value)):
                yield f"{where}: {len(value)} items"
            for number, item in enumerate(value):
                yield from self.misfits(item, schema.get("items", {}), f"{where}[{number}]", described_only)
        elif isinstance(value, str):
            if not schema.get("minLength", 0) <= len(value) <= schema.get("maxLength", len(value)):
                yield f"{where}: {len(value)} characters"
            if not re.search(schema.get("pattern", ""), value):
                yield f"{where}: {value!r} is not {schema['pattern']}"
            if not has_format(value, schema.get("format")):
                yield f"{where}: {value!r} is not {schema['format']}"
        elif is_of(value, "number") and not schema.get("minimum", value) <= value <= schema.get("maximum", value):
            yield f"{where}: {value} is out of range"

    def _misfits_of_object(self, value, schema, where, described_only):
        if len(value) < schema.get("minProperties", 0):
            yield f"{where}: only {len(value)} keys"
        for key in schema.get("required", []):
            if key not in value:
                yield f"{where}: no {key}"
        others = schema.get("additionalProperties", not (described_only and "properties" in schema))
        for key, item in value.items():
            patterns = [each for pattern, each in schema.get("patternProperties", {}).items() if re.search(pattern, key)]
            about = schema.get("properties", {}).get(key, patterns[0] if patterns else others)
            if about is False:
                yield f"{where}: {key} is not known"
            elif about is not True:
                yield from self.misfits(item, about, f"{where}.{key}", described_only)

    def make(self, schema, chance, oddness, odd_values, texts):
        """Generates a value for `schema`. Each part deviates from it with probability `oddness`."""
        schema = self.resolve(schema)
        if chance.random() < oddness:
            return chance.choice(odd_values)
        if "anyOf" in schema:
            return self.make(chance.choice(schema["anyOf"]), chance, oddness, odd_values, texts)
        if "enum" in schema:
            return chance.choice(schema["enum"])
        types = schema.get("type", "object")
        name = chance.choice(types) if isinstance(types, list) else types
        if name == "object":
            needed = schema.get("required", [])
            return {key: self.make(item, chance, oddness, odd_values, texts)
                    for key, item in schema.get("properties", {}).items() if key in needed or chance.random() < 0.5}
        if name == "array":
            return [self.make(schema.get("items", {"type": "string"}), chance, oddness, odd_values, texts)
                    for _ in range(chance.randrange(3))]
        if name == "string":
            return chance.choice(texts)
        return {"boolean": chance.random() < 0.5, "null": None, "integer": chance.randrange(-5, 100),
                "number": chance.random()}[name]
