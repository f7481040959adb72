"""Reads the tables of the reference pages and the string literals of the source."""
import re
from collections.abc import Iterator

Texts = dict[str, str]  # by path
REFERENCE = "docs/reference"


def rows(page: str) -> Iterator[list[str]]:
    """The cells of every table."""
    for line in page.splitlines():
        if line.startswith("| "):
            yield [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def table(page: str, heading: str) -> Iterator[list[str]]:
    """The rows of every table whose first column has this heading."""
    for body in re.findall(rf"^\| {re.escape(heading)} \|.*\n((?:\|.*\n?)+)", page, re.MULTILINE):
        yield from rows(body)


def codes(cell: str) -> list[str]:
    return re.findall(r"`([^`\n]+)`", cell)


def spelled(texts: Texts, mark: str) -> set[str]:
    """The words in quotes of every source file that has `mark`."""
    return {word for path, text in texts.items() if path.endswith(".cpp") and mark in text
            for word in re.findall(r'"([\w.\[\]]+)"', text)}
