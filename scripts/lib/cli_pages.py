"""Renders docs/reference/cli/*.md and two parts of docs/reference/cli.md from the declarations of the commands."""
import re
import textwrap
from collections.abc import Iterator
from pathlib import Path

from cli_declarations import FOLDER, Command, DeclarationError, Declarations, Option, Page, read

OVERVIEW, PAGES = "docs/reference/cli.md", "docs/reference/cli"
GENERATED_PART = re.compile(r"(<!-- generated: (commands|options) -->\n\n).*?(<!-- end -->)", re.DOTALL)
UNBROKEN = re.compile(r"\[[^]]*\]\(|`[^`]*`")  # Links and code stay on one line, where scripts/tidy checks them.
LINE_COLUMNS = 126


def _paragraphs(*parts: str) -> str:
    return "\n\n".join(part.strip("\n") for part in parts if part) + "\n"


def _option_list(options: list[Option]) -> str:
    items = (UNBROKEN.sub(lambda found: found[0].replace(" ", "\0"), f"- `{option.spelling}`: {option.text}") for option in options)
    return "\n".join(textwrap.fill(item, LINE_COLUMNS, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False)
                     for item in items).replace("\0", " ")


def _code_block(lines: list[str]) -> str:
    return "\n".join(["```", *lines, "```"])


def _section(command: Command) -> str:
    return _paragraphs(f"## neuwerkctl {command.words}", f"    {command.usage}", command.description, _option_list(command.options),
                       "Example:" if len(command.examples) == 1 else "Examples:", _code_block(command.examples), command.notes)


def _page(page: Page, declarations: Declarations) -> str:
    sections = (_section(command) for command in declarations.commands if command.page == page.name)
    return _paragraphs(f"# {page.title}", page.introduction, *sections, page.appendix,
                       f"<!-- Generated from {FOLDER}/{page.name}.toml by scripts/tidy. Edit that file. -->")


def _command_list(declarations: Declarations) -> Iterator[str]:
    titles = {page.title for page in declarations.pages}
    for group in declarations.groups:
        rows = []
        for each in (each for each in declarations.first_words() if each.group == group.name):
            if isinstance(each, Command):
                anchor = "" if f"neuwerkctl {each.words}" in titles else f"#neuwerkctl-{each.words}"  # The title has that anchor too.
                rows.append(f"- [`{each.words}`](cli/{each.page}.md{anchor}): {each.summary}")
                continue
            page, *others = dict.fromkeys(command.page for command in declarations.commands if command.words.split()[0] == each.words)
            more = "".join(f" (see also [{other}](cli/{other}.md))" for other in others)
            rows.append(f"- [`{each.words} …`](cli/{page}.md): {each.summary}{more}")
        yield _paragraphs(f"### {group.title}", "\n".join(rows), group.guide, _code_block(group.examples))


def render(root: Path) -> dict[str, str]:
    """Returns the text that each page should have, by its path."""
    declarations = read(root)
    parts = {"commands": _paragraphs(*_command_list(declarations)), "options": _paragraphs(_option_list(declarations.global_options))}
    overview = GENERATED_PART.sub(lambda found: f"{found[1]}{parts[found[2]]}\n{found[3]}", (root / OVERVIEW).read_text())
    return {OVERVIEW: overview, **{f"{PAGES}/{page.name}.md": _page(page, declarations) for page in declarations.pages}}


def findings(root: Path, fix: bool = False) -> Iterator[tuple[str, int, str]]:
    """Names wrong declarations and stale pages. With `fix`, it rewrites the stale pages instead."""
    if not (root / FOLDER).is_dir():
        return
    try:
        pages = render(root)
    except DeclarationError as error:
        yield FOLDER, 0, str(error)
        return
    for name, text in pages.items():
        if (root / name).exists() and (root / name).read_text() == text:
            continue
        if fix:
            (root / name).write_text(text)
        else:
            yield name, 0, f"older than {FOLDER}: scripts/tidy --fix"
    for name in sorted({str(path.relative_to(root)) for path in (root / PAGES).glob("*.md")} - set(pages)):
        yield name, 0, f"no file in {FOLDER} declares this page"
