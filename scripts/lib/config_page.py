#!/usr/bin/env python3
"""Writes the tables of docs/reference/config.md and the two JSON Schemas from the declarations in the source.

Run it after you have changed a key. It builds and runs `nw_declarations` (tests/docs/declarations_main.cpp), because only the
program knows the defaults and ranges. The table after `<!-- keys: PREFIX… -->` lists the keys for which that is the longest prefix.
"""
import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from api_reference import build

Json = dict[str, Any]
PAGE, CONFIG_SCHEMA, POLICY_SCHEMA = (f"docs/reference/{name}" for name in ("config.md", "config.schema.json", "policy.schema.json"))
PROGRAM = "build/dev/bin/nw_declarations"
TABLE = re.compile(r"(<!-- keys: (.+) -->\n\n)(?:\|.*\n)*")
HEADS = {"ignored": ["Ignored key", "Reason"], "aliases": ["Other name", "Key"]}
APPLIED_BY = {"restart": "", "reload": " A [reload](#what-takes-effect-when) applies a change.",
              "uninstall": " A change needs [`neuwerkd uninstall`](#what-takes-effect-when)."}


def plain(markdown: str) -> str:
    return re.sub(r"\[([^]]+)\]\([^)]+\)", r"\1", markdown).replace("`", "")


def default_of(key: Json) -> str:
    if fallback := key["fallback"]:
        is_prose = fallback in ("none", "required") or " " in fallback or "`" in fallback
        return str(fallback) if is_prose else f"`{fallback}`"
    value: str = key["value"].strip('"')
    return "none" if value in ("null", "[]", "{}") else value if value.isdigit() else f"`{value}`"


def meaning_of(key: Json) -> str:
    return f"It has no effect: {key['meaning']}." if key["status"] == "ignored" else str(key["meaning"] + APPLIED_BY[key["applied_by"]])


def aliases_of(keys: list[Json]) -> Iterator[tuple[str, Json]]:
    """Yields the other names that have no declaration of their own, each with its key."""
    declared = {key["path"] for key in keys}
    yield from ((alias, key) for key in keys for alias in key["aliases"] if alias not in declared)


def page_of(page: str, keys: list[Json]) -> str:
    """Returns the page with the current keys in its tables."""
    markers = [marker for _, marker in TABLE.findall(page)]
    rows: dict[str, list[list[str]]] = {marker: [] for marker in markers}
    for key in (key for key in keys if key["meaning"]):
        name, place = f"`{key['path']}`", ("earlier:" if key["status"] == "earlier" else "") + key["path"]
        fitting = [(len(prefix), marker) for marker in markers for prefix in marker.split() if place.startswith(prefix)]
        if key["status"] == "ignored":
            rows["ignored"].append([name, key["meaning"]])
        elif not fitting:
            raise SystemExit(f"{PAGE} has no table for {key['path']}: add its section to a comment `<!-- keys: … -->`")
        else:
            values = f"up to {key['limit']} {key['words']}" if key["limit"] and "`" not in key["words"] else key["words"]
            rows[max(fitting)[1]].append([name, default_of(key), values, meaning_of(key)])
    rows["aliases"] = [[f"`{alias}`", f"`{key['path']}`"] for alias, key in aliases_of(keys) if not alias.startswith("cluster.distribution")]

    def table(found: re.Match[str]) -> str:
        head = HEADS.get(found[2], ["Key", "Default", "Values", "Meaning"])
        first, *others = (f"| {' | '.join(row)} |\n" for row in [head, *rows[found[2]]])
        return found[1] + first + "|---" * len(head) + "|\n" + "".join(others)
    return TABLE.sub(table, page)


def schema_of(path: str, keys: dict[str, list[Json]]) -> Json:
    """Returns the schema of the key at `path`. `keys` has the declarations by all their names."""
    forms = [form_of(key, keys, path) for key in keys.get(path, [{"schema": {"type": "object"}, "limit": 0, "meaning": "", "path": path}])]
    return forms[0] if len(forms) == 1 else {"anyOf": forms}


def form_of(key: Json, keys: dict[str, list[Json]], path: str) -> Json:
    schema: Json = dict(key["schema"])
    has_entries = key["limit"] and schema.get("type") == "object"
    prefix = (key["path"] + "[]" if has_entries else path) + "." if path else ""
    names = dict.fromkeys(re.split(r"[.\[]", each[len(prefix):])[0] for each in keys if each.startswith(prefix))
    if names:
        schema["properties"] = schema.get("properties", {}) | {name: schema_of(prefix + name, keys) for name in names}
        schema["additionalProperties"] = False
        # Whether a key at the top is required depends on the dialect.
        if required := [name for name in names if path and all(each["fallback"] == "required" for each in keys.get(prefix + name, [{"fallback": ""}]))]:
            schema["required"] = required
    if key["limit"]:
        many = {"type": "array", "maxItems": key["limit"], "items": schema}
        schema = many if has_entries else {"anyOf": [schema, many, {"type": "null"}]}
    if "type" in schema:  # `null` selects the default.
        schema["type"] = [*([schema["type"]] if isinstance(schema["type"], str) else schema["type"]), "null"]
    elif "enum" in schema:
        schema["enum"] = [*schema["enum"], None]
    if key["meaning"]:
        schema["description"] = plain(meaning_of(key) + ("" if key["status"] != "current" else f" Default: {default_of(key)}."))
    return schema


def render(root: Path, program: Path) -> dict[str, str]:
    """Returns the content of each generated file."""
    declared = json.loads(subprocess.run([program], capture_output=True, check=True).stdout)
    names: dict[str, list[Json]] = {}
    for name, key in [*((key["path"], key) for key in declared["keys"]), *aliases_of(declared["keys"])]:
        names.setdefault(name, []).append(key)
    config = {"$schema": declared["policy"]["$schema"], "title": "config.yaml of Neuwerk", **schema_of("", names)}
    return {PAGE: page_of((root / PAGE).read_text(), declared["keys"]),
            **{name: json.dumps(schema, indent=1, ensure_ascii=False) + "\n"
               for name, schema in ((CONFIG_SCHEMA, config), (POLICY_SCHEMA, declared["policy"]))}}


def findings(root: Path, *, should_fix: bool) -> Iterator[tuple[str, str]]:
    """Yields each file that is stale, with the reason. `should_fix` rewrites stale files."""
    if not build(root, PROGRAM):
        yield PAGE, f"{PROGRAM} does not build"
        return
    for name, content in render(root, root / PROGRAM).items():
        if content == (root / name).read_text():
            continue
        if should_fix:
            (root / name).write_text(content)
        else:
            yield name, "older than the declarations of its keys: scripts/tidy --fix"


if __name__ == "__main__":
    sys.exit("\n".join(what for _, what in findings(Path(__file__).resolve().parents[2], should_fix=True)) or 0)
