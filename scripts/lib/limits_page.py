"""Renders the tables of the two pages about limits from the file that quotes the constant of each limit."""
import re
from pathlib import Path

PAGE, INTERNAL_PAGE = "docs/reference/limits.md", "docs/internals/limits.md"
SOURCE = "scripts/data/limits.md"
# A heading, the prose below it, its first table, and the table of its internal bounds.
SECTION = re.compile(r"^(?P<heading>## .*\n)(?P<prose>(?:(?![#|]).*\n)*)(?P<table>(?:\|.*\n)+)"
                     r"(?:\n### Internal\n\n(?P<internal>(?:\|.*\n)+))?", re.MULTILINE)
LAST_CELL = re.compile(r"[^|\n]*\|$", re.MULTILINE)


def sections(root: Path) -> list[re.Match[str]]:
    """The links are relative to a folder of docs/."""
    return list(SECTION.finditer((root / SOURCE).read_text().replace("](../../docs/", "](../")))


def with_tables(page: Path, tables: dict[str, str]) -> str:
    """Keeps the prose of the page, and appends the sections that only `tables` has."""
    text = SECTION.sub(lambda section: section["heading"] + section["prose"] + tables.pop(section["heading"], ""), page.read_text())
    return text + "".join(f"\n{heading}\n{table}" for heading, table in tables.items())


def render(root: Path) -> str:
    return with_tables(root / PAGE, {section["heading"]: LAST_CELL.sub("", section["table"]) for section in sections(root)})


def render_internal(root: Path) -> str:
    return with_tables(root / INTERNAL_PAGE, {section["heading"]: section["internal"] for section in sections(root) if section["internal"]})
