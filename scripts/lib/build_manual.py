"""Builds the static site of the manual from docs/ with MkDocs.

build/python/bin/python3 scripts/lib/build_manual.py OUTPUT_DIRECTORY
"""
import html
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import links

try:
    from mkdocs.commands.build import build
    from mkdocs.config import load_config
except ImportError:
    sys.exit("manual: MkDocs is missing: run scripts/install-deps manual")

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
THEME = ROOT / "console/src/manual"


def site_path(file: Path) -> Path:
    """A file outside docs/, such as the changelog, appears below project/."""
    path = file.relative_to(DOCS) if file.is_relative_to(DOCS) else "project" / file.relative_to(ROOT)
    return path if path.suffix else path.with_suffix(".txt")


def converted(page: Path, linked: list[Path]) -> str:
    """Returns the page with the links of the site, and adds their targets to `linked`."""
    def relink(link: re.Match[str]) -> str:
        if not link[1]:
            return link[0]
        linked.append((page.parent / link[1]).resolve())
        path = os.path.relpath(site_path(linked[-1]), site_path(page).parent)
        return f"]({path}{link.string[link.end(1):link.end()]}"

    lines = page.read_text().splitlines()
    for number, line in list(links.prose(lines)):
        lines[number - 1] = links.LINK.sub(relink, line)
        if line.startswith("|"):  # GitHub removes this escape from code in a table cell, and Python-Markdown does not.
            lines[number - 1] = re.sub(r"`[^`]*`", lambda code: str(code[0]).replace("\\|", "|"), lines[number - 1])
    return "\n".join(lines)


def stage(directory: Path) -> None:
    """Copies the files of docs/ and all that they link to."""
    ahead = sorted(file for file in DOCS.rglob("*") if file.is_file())
    while ahead:
        file = ahead.pop()
        target = directory / site_path(file)
        if not target.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(converted(file, ahead).encode() if file.suffix == ".md" else file.read_bytes())


def navigation(index: Path) -> list[object]:
    """Each heading of the index is a section of the menu, and each list item that starts with a link is a page."""
    sections: list[object] = []
    for section in index.read_text().split("\n## ")[1:]:
        pages = re.findall(r"^- \[([^]]+)\]\(([^)#]+)\)", section, re.MULTILINE)
        sections.append({section.partition("\n")[0]: [{title: path} for title, path in pages]})
    return sections


def write_search_data(site: Path) -> None:
    """Turns the search data into a script, which also loads from a file: URL. A page's entry repeats its sections."""
    data = site / "search/search_index.json"
    entries = json.loads(data.read_text())["docs"]
    titles = {entry["location"]: entry["title"] for entry in entries}
    sections = []
    for entry in entries:
        page, _, anchor = entry["location"].partition("#")
        if anchor and entry["text"].strip():
            title = " › ".join(dict.fromkeys([titles[page], entry["title"]]))
            sections.append({**entry, "title": html.unescape(title), "text": entry["text"].strip()})
    (site / "search/sections.js").write_text(f"var manualSections = {json.dumps(sections)};\n")
    data.unlink()


def main() -> None:
    site = Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory() as scratch:
        pages, theme, settings = Path(scratch, "pages"), Path(scratch, "theme"), Path(scratch, "mkdocs.yml")
        stage(pages)
        subprocess.run(["esbuild", THEME / "manual.ts", "--bundle", "--minify", "--log-level=warning", f"--outdir={theme}"], check=True)
        for file in (THEME / "main.html", THEME.parent / "icon.svg"):
            shutil.copy(file, theme)
        settings.write_text("site_name: Neuwerk manual")
        build(load_config(str(settings), docs_dir=str(pages), site_dir=str(site), use_directory_urls=False,
                          nav=navigation(pages / "README.md"), theme={"name": None, "custom_dir": str(theme)},
                          markdown_extensions=["pymdownx.superfences", {"pymdownx.highlight": {"use_pygments": False}},
                                               {"toc": {"slugify": links.slug}}]))
    write_search_data(site)
    for unused in ("sitemap.xml", "sitemap.xml.gz", "search/main.js", "search/worker.js"):
        (site / unused).unlink(missing_ok=True)


if __name__ == "__main__":
    main()
