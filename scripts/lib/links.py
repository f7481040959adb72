"""Finds the links of a Markdown page that lead to a missing file or to a missing heading."""
import re
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path

LINK = re.compile(r"\]\(([^)#:\s]*)(?:#([^)\s]*))?\)")
HEADING = re.compile(r"#{1,6} (.*)")


def prose(lines: list[str]) -> Iterator[tuple[int, str]]:
    """Yields the lines outside of code blocks, with their numbers."""
    in_code = False
    for number, line in enumerate(lines, 1):
        if line.lstrip().startswith("```"):
            in_code = not in_code
        elif not in_code:
            yield number, line


def slug(heading: str, separator: str = "-") -> str:
    """Returns the anchor that GitHub gives to a heading. The site uses the same anchors."""
    return re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", separator)


@cache
def anchors(page: Path) -> Counter[str]:
    return Counter(slug(found[1]) for _, line in prose(page.read_text().splitlines()) if (found := HEADING.match(line)))


def fault(page: Path, anchor: str) -> str | None:
    """Says what is wrong with a link to this place, if anything."""
    if not page.exists():
        return "which does not exist"
    if not anchor or page.suffix != ".md":
        return None
    return {0: "but the page has no such heading", 1: None}.get(anchors(page.resolve())[anchor], "but several headings have that name")


def findings(page: Path, lines: list[str]) -> Iterator[tuple[int, str]]:
    for number, line in prose(lines):
        for link in LINK.finditer(re.sub(r"`[^`]*`", "", line)):
            if wrong := fault(page.parent / link[1] if link[1] else page, link[2]):
                yield number, f"links to {link[0][2:-1]}, {wrong}"
