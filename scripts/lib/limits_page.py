"""Renders the tables of docs/reference/limits.md from the page that also quotes the constant of each limit."""
import re
from pathlib import Path

PAGE = "docs/reference/limits.md"
SOURCE = "docs/internals/limits.md"
# A heading, the prose below it, and the first table. A subheading ends the search, so internal bounds are left out.
SECTION = re.compile(r"^(?P<heading>## .*\n)(?P<prose>(?:(?![#|]).*\n)*)(?P<table>(?:\|.*\n)+)", re.MULTILINE)
LAST_CELL = re.compile(r"[^|\n]*\|$", re.MULTILINE)


def render(root: Path) -> str:
    """Keeps the prose of the page, and appends the sections that only the source has."""
    tables = {section["heading"]: LAST_CELL.sub("", section["table"]).replace("](../reference/", "](")
              for section in SECTION.finditer((root / SOURCE).read_text())}
    page = SECTION.sub(lambda section: section["heading"] + section["prose"] + tables.pop(section["heading"], ""),
                       (root / PAGE).read_text())
    return page + "".join(f"\n{heading}\n{table}" for heading, table in tables.items())
