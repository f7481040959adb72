#!/usr/bin/env python3
"""Makes a manual page of a page of docs/reference, by go-md2man: man_page.py PAGE NAME SECTION OUT

A terminal follows no links: they become words, and the pages that they led to are listed under SEE ALSO. Tables that are
wider than a terminal become lists. Paths are those of an installation under /usr; `cmake --install` puts in the others.
"""
import re
import subprocess
import sys
from pathlib import Path

DOCS = "/usr/share/doc/neuwerk"
TABLE_COLUMNS = 76
SOURCE = re.compile(r"`(?:bpf|cli|cmake|proto|scripts|tests|userspace)/")
LINK = re.compile(r"\[([^]]+)\]\(([^)\s]+)\)")


def manual_name(page: Path) -> str | None:
    """`neuwerkctl-policy(1)` for docs/reference/cli/policy.md; None for a page that is none."""
    if page.parent.name == "cli":
        return f"neuwerkctl-{page.stem}(1)"
    return {"cli": "neuwerkctl(1)", "config": "neuwerk-config(5)", "policy": "neuwerk-policy(5)"}.get(
        page.stem if page.parent.name == "reference" else "")


def without_links(text: str, page: Path) -> tuple[str, list[str]]:
    """The text, and what SEE ALSO names: manual pages first."""
    manuals: set[str] = set()
    others: set[str] = set()
    for target in LINK.findall(text):
        path = target[1].partition("#")[0]
        if "://" in path:
            others.add(target[1])
        elif path and (leads_to := (page.parent / path).resolve()) != page:
            root = next(folder for folder in page.parents if folder.name == "docs").parent
            name = manual_name(leads_to)
            (manuals if name else others).add(name or f"{DOCS}/{leads_to.relative_to(root)}")
    return LINK.sub(r"\1", text), sorted(manuals) + sorted(others)


def cells(row: str) -> list[str]:
    return [cell.strip().replace(r"\|", "|") for cell in re.split(r"(?<!\\)\|", row.strip())[1:-1]]


def definition(head: list[str], row: list[str], widest: int) -> str:
    """A row as a term and what it means: the widest column; the others carry their names."""
    described = [cell if column == widest else f"{head[column]}: {cell}"
            for column, cell in enumerate(row) if column and cell not in ("", "–")]
    return f"{row[0]}\n: {'. '.join(described)}\n"


def narrow_tables(text: str) -> str:
    def table(match: re.Match[str]) -> str:
        head, _, *rows = map(cells, match.group().strip().splitlines())
        widths = [max(len(row[column]) for row in [head, *rows]) for column in range(len(head))]
        if sum(widths) + 3 * len(widths) <= TABLE_COLUMNS:
            return match.group()
        widest = max(range(1, len(head)), key=lambda column: widths[column])
        return "\n".join(definition(head, row, widest) for row in rows)
    return re.sub(r"(?:^\|.*\n)+", table, text, flags=re.MULTILINE)


def without_sources(text: str) -> str:
    """Drops the sentences about source files, which an installation lacks."""
    lines = []
    for line in text.splitlines():
        sentences = re.split(r"(?<=[.:]) (?=[A-Z`])", line)
        lines.append(" ".join(each for each in sentences if not SOURCE.search(each)))
    return "\n".join(lines) + "\n"


def purpose_of(text: str) -> str:
    """The first sentence, without its parentheses."""
    sentence = re.split(r"[.:?](?:\s|$)", text, maxsplit=1)[0]
    return re.sub(r"`|\s*\([^)]*\)", "", sentence).replace("\n", " ")


def main() -> None:
    page, name, section, out = Path(sys.argv[1]).resolve(), sys.argv[2], sys.argv[3], Path(sys.argv[4])
    text = page.read_text().partition("\n")[2].strip() + "\n"
    text, see_also = without_links(text, page)
    text = text.replace("userspace/packaging/config.yaml", f"{DOCS}/examples/config.yaml")
    text = re.sub(r"^##(#*) ", r"#\1 ", narrow_tables(without_sources(text)), flags=re.MULTILINE)
    see_also = [each for each in see_also if each != f"{name}({section})"]
    tail = f"\n# SEE ALSO\n\n{', '.join(see_also)}\n" if see_also else ""
    source = f"% {name.upper()} {section}\n\n# NAME\n\n{name} - {purpose_of(text)}\n\n# DESCRIPTION\n\n{text}{tail}"
    out.parent.mkdir(parents=True, exist_ok=True)
    done = subprocess.run(["go-md2man"], input=source, capture_output=True, text=True, check=True)
    out.write_text(done.stdout)


main()
