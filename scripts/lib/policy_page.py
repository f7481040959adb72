"""Renders the tables of keys in docs/reference/policy.md from the table of the language.

The table after `<!-- keys: KIND… -->` lists the keys of those kinds of object.
"""
import re
from pathlib import Path

PAGE = "docs/reference/policy.md"
LANGUAGE, SCHEMA = "userspace/policy/language/language.cpp", "userspace/policy/language/schema.cpp"
OBJECT = re.compile(r'^\t\{(\w+), "([^"]*)", "Policy\w*", ', re.MULTILINE)
KEY = re.compile(r'^\t\{(\w+), "(\w+)", Absent::(\w+), (must|may), (?:Value::)?(\w+), \w+, "([^"]*)", "([^"]*)"\},$', re.MULTILINE)
VALUE = re.compile(r'^\t\{Value::(\w+), "([^"]*)", ', re.MULTILINE)
TABLE = re.compile(r"(<!-- keys: ([\w ]+) -->\n\n)(?:\|.*\n)*")
HEAD = "| Key | Type | Default | Meaning |\n|---|---|---|---|\n"


def tables(language: str, schema: str) -> dict[str, str]:
    """The rows of each kind of object."""
    places = {kind: shown.split(" ") for kind, shown in OBJECT.findall(language)}
    types = {"object": "object", "objects": "list", **dict(VALUE.findall(schema))}
    found = dict.fromkeys(places, "")
    for kind, name, absent, need, value, fallback, meaning in KEY.findall(language):
        if absent != "gone":
            keys = ", ".join(f"`{place}{name}`" for place in places[kind])
            found[kind] += f"| {keys} | {types[value]} | {'required' if need == 'must' else fallback} | {meaning} |\n"
    return found


def render(root: Path) -> str:
    """The page as it should be: what people wrote, with the keys of today."""
    rows = tables((root / LANGUAGE).read_text(), (root / SCHEMA).read_text())
    return TABLE.sub(lambda found: found[1] + HEAD + "".join(rows[kind] for kind in found[2].split()),
                     (root / PAGE).read_text())
