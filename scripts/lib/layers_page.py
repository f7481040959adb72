"""Renders the table of layers in docs/internals/architecture.md from LAYERS."""
import itertools
from collections.abc import Iterator
from pathlib import Path

import layers

PAGE = "docs/internals/architecture.md"
BEGIN = "<!-- Generated from LAYERS by scripts/tidy --fix; edit that file instead. -->\n"
END = "<!-- end -->\n"


def rows(root: Path) -> Iterator[str]:
    yield "| Layer | Purpose | Folders |\n|---|---|---|\n"
    for layer, modules in itertools.groupby(layers.read(root).values(), lambda module: module.layer):
        folders = dict.fromkeys(module.name.split("/")[1] for module in modules if "/" in module.name)
        path = layer.name if layer.name in layers.SOURCE_FOLDERS else f"userspace/{layer.name}"
        yield f"| `{path}/` | {layer.purpose} | {', '.join(folders)} |\n"


def render(root: Path) -> str:
    """Returns the page with the current table."""
    before, rest = (root / PAGE).read_text().split(BEGIN)
    return f"{before}{BEGIN}\n{''.join(rows(root))}\n{END}{rest.split(END)[1]}"
