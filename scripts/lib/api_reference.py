#!/usr/bin/env python3
"""Generates the OpenAPI file from the route declarations, and from that file the route tables and the console's types.

scripts/lib/api_reference.py builds nw_api_host and rewrites all three. In docs/reference/api.md, the table after
`<!-- routes: A, B -->` lists the routes with the tag or the path prefix A or B. The longest prefix wins over a tag.
"""
import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

DOCUMENT, PAGE, TYPES = "docs/reference/openapi.json", "docs/reference/api.md", "console/src/lib/api_types.ts"
HOST = "build/dev/bin/nw_api_host"
HOST_TIMEOUT_S = 60
TABLE = re.compile(r"(<!-- routes: (.+) -->\n\n)(?:\|.*\n)*")
HEAD = "| Method | Path | Caller | Query | Description |\n|---|---|---|---|---|\n"
GENERATOR = ["console/node_modules/.bin/json2ts", "--no-additionalProperties", "--maxItems=1", "--style.useTabs", "--bannerComment",
             f"// Declares the schemas of the HTTP API. scripts/tidy --fix generates this file from {DOCUMENT}."]


class GeneratorError(Exception):
    """A file cannot be generated. The message says what to do."""


def build(root: Path, program: str) -> bool:
    """Builds a program of the preset dev, because an older one would bring back older declarations."""
    return not subprocess.run(["bash", "-c", f". scripts/lib/build.sh; nw_build dev {Path(program).name}"], cwd=root,
                              env={**os.environ, "NW_IS_CONFIGURED": "1" if (root / program).exists() else ""},
                              stdout=subprocess.DEVNULL, check=False).returncode


def served_document(root: Path) -> str:
    if not build(root, HOST):
        raise GeneratorError(f"{HOST} does not build")
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
            [root / HOST, folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as host:
        if not (host.stdout and (listeners := host.stdout.readline())):
            raise GeneratorError(f"{HOST} does not start")
        served = subprocess.check_output(["curl", "--fail", "--silent", "--unix-socket", json.loads(listeners)["socket"],
                                          "http://localhost/api/v1/openapi.json"], timeout=HOST_TIMEOUT_S)
    return json.dumps(json.loads(served), indent="\t", ensure_ascii=False) + "\n"


def operations(document: dict[str, Any]) -> Iterator[tuple[str, str, dict[str, Any]]]:
    for path, methods in sorted({**document["paths"], **document["x-unix-socket-paths"]}.items()):
        for method, operation in methods.items():
            yield method.upper(), path, operation


def route_page(root: Path) -> str:
    """Keeps the prose of the page, and replaces its route tables."""
    page = (root / PAGE).read_text()
    rows = {selectors: "" for _, selectors in TABLE.findall(page)}
    table_of = {selector: selectors for selectors in rows for selector in selectors.split(", ")}
    for method, path, operation in operations(json.loads((root / DOCUMENT).read_text())):
        selector = max(filter(path.startswith, table_of), key=len, default=operation["tags"][0])
        if selector not in table_of:
            raise GeneratorError(f"no table takes {method} {path}: add `{selector}` to a `<!-- routes: … -->` line")
        query = "".join(f"`{each['name']}` " for each in operation.get("parameters", []) if each["in"] == "query")
        rows[table_of[selector]] += f"| {method} | `{path}` | {operation['x-caller']} | {query}| {operation['summary']} |\n"
    return TABLE.sub(lambda table: table[1] + HEAD + rows[table[2]], page)


def console_types(root: Path) -> str:
    """Returns one TypeScript type for each named schema."""
    if not (root / GENERATOR[0]).exists():
        raise GeneratorError("json-schema-to-typescript is missing: scripts/install-deps test")
    schemas = json.loads((root / DOCUMENT).read_text())["components"]["schemas"]
    index = {"title": "ApiSchemas", "properties": {name: {"$ref": f"#/components/schemas/{name}"} for name in sorted(schemas)},
             "components": {"schemas": {name: {**schema, "title": name} for name, schema in schemas.items()}}}
    done = subprocess.run(GENERATOR, cwd=root, input=json.dumps(index), capture_output=True, text=True, check=False)
    if done.returncode:
        raise GeneratorError(f"json-schema-to-typescript failed: {done.stderr.strip()}")
    return done.stdout


def findings(root: Path, *, should_fix: bool, should_build: bool) -> Iterator[tuple[str, str]]:
    """Yields each file that is stale or cannot be generated, with the reason. `should_fix` rewrites stale files."""
    steps = [(DOCUMENT, served_document, "the route declarations")] if should_build else []
    for name, render, source in [*steps, (PAGE, route_page, DOCUMENT), (TYPES, console_types, DOCUMENT)]:
        if not (root / name).exists():
            continue
        try:
            text = render(root)
        except GeneratorError as error:
            yield name, str(error)
            continue
        except json.JSONDecodeError as error:
            yield DOCUMENT, f"{error}: scripts/lib/api_reference.py rewrites the file"
            return
        if text == (root / name).read_text():
            continue
        if should_fix:
            (root / name).write_text(text)
        else:
            yield name, f"older than {source}: scripts/tidy --fix"


if __name__ == "__main__":
    sys.exit("\n".join(f"{name}: {what}" for name, what in
                       findings(Path(__file__).resolve().parents[2], should_fix=True, should_build=True)) or 0)
