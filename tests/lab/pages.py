"""Parses a documentation page into ordered steps: files to save, and commands with their expected output.

- A block ```text is to be read; ```yaml and ```json are files, named in the text before (the last `name.yaml`
  since the heading); every other block is for a shell.
- A line `$ command` or `host$ command` is typed, and what follows it is its answer; `…` and `...` stand for anything,
  alone on a line for any number of lines. A block without such a line is commands only.
"""
import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

FENCE = re.compile(r"^```(\w*)\s*$")
PROMPT = re.compile(r"^([a-z][\w-]*)?\$ (.*)$")
FILE_KINDS = ("yaml", "json", "conf")
FILE_NAME = re.compile(r"`([\w./~-]+\.(?:ya?ml|json|conf)|/etc/[\w./-]+)`")


@dataclass
class Step:
    line: int
    host: str  # "" where the page names none
    heading: str


@dataclass
class Command(Step):
    words: str
    promised: list[str] = field(default_factory=list)

    def is_kept_by(self, answer: str) -> bool:
        """Returns whether the output matches the page. Column widths may differ."""
        if not self.promised:
            return True
        pattern = ""
        for line in self.promised:
            if line.strip() in ("…", "..."):
                pattern += r"(?:.*\n)*"
            else:
                words = [".*".join(map(re.escape, re.split(r"…|\.\.\.", word))) for word in line.split()]
                pattern += r"\s*" + r"\s+".join(words) + r"\s*\n"
        return re.fullmatch(pattern, answer.rstrip("\n") + "\n") is not None


@dataclass
class File(Step):
    name: str
    text: str


@dataclass
class Block:
    """A fenced code block."""
    kind: str
    lines: list[str]
    line: int  # the number of the first of `lines`
    heading: str
    text_before: str  # since the heading

    def commands(self) -> list[Command]:
        return [] if self.kind in (*FILE_KINDS, "text") else commands_of(self.lines, self.line, self.heading)


def commands_of(lines: list[str], first: int, heading: str) -> list[Command]:
    prompts = any(PROMPT.match(line) for line in lines)
    found: list[Command] = []
    for number, line in enumerate(lines, first):
        match = PROMPT.match(line)
        if found and found[-1].words.endswith("\\"):
            found[-1].words += "\n" + line
        elif match or (not prompts and line.strip() and not line.lstrip().startswith("#")):
            host, words = match.groups() if match else ("", line)
            found.append(Command(number, host or "", heading, words))
        elif prompts and found:
            found[-1].promised.append(line)
    for each in found:
        while each.promised and not each.promised[-1].strip():
            each.promised.pop()
    return found


def blocks_of(page: Path) -> Iterator[Block]:
    heading, said, kind = "", "", None
    lines: list[str] = []
    for number, line in enumerate(page.read_text().splitlines(), 1):
        fence = FENCE.match(line.strip())
        if kind is None and not fence:
            if line.startswith("#"):
                heading = line.strip("# ")
            said = line if line.startswith("#") else said + " " + line
        elif kind is None:
            kind, lines = fence[1], []
        elif not fence:
            lines.append(line)
        else:
            yield Block(kind, lines, number - len(lines), heading, said)
            kind = None


def example(page: Path, heading: str, number: int = 0) -> str:
    """Returns a block below the heading."""
    return textwrap.dedent("\n".join([block for block in blocks_of(page) if block.heading == heading][number].lines)) + "\n"


def has_settings(page: Path) -> bool:
    """Returns whether a block is a policy or a part of config.yaml."""
    return any(block.kind in ("yaml", "text") and re.match(r" *[a-z_]+:(?: \S+| \{.*)?$", block.lines[0]) for block in blocks_of(page))


def has_commands(page: Path) -> bool:
    """A page without commands is only read, so its YAML blocks need no file names."""
    return any(block.commands() for block in blocks_of(page))


def steps_of(page: Path) -> list[Step]:
    steps: list[Step] = []
    for block in blocks_of(page):
        if block.kind in FILE_KINDS:
            names = FILE_NAME.findall(block.text_before)
            if not names:
                raise ValueError(f"{page.name}:{block.line}: the text before this file does not say where to save it")
            steps.append(File(block.line, "", block.heading, names[-1], "\n".join(block.lines) + "\n"))
        steps += block.commands()
    return steps
