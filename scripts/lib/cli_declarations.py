"""Reads and checks the declarations of neuwerkctl's commands. cli/declarations/README.md describes their format."""
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

FOLDER, INDEX = "cli/declarations", "neuwerkctl"
COMPLETIONS = ("nothing", "file", "context", "group", "rule", "group_and_rule", "feed")  # Completes in command.h
UNSTATED_MAX = 1_000_000_000  # From here on, a maximum only protects an integer type, and the help omits it.


class DeclarationError(Exception):
    """Says which declaration is wrong, and why."""


@dataclass(frozen=True)
class Option:
    spelling: str  # "-n, --limit LIMIT", "--watch" or "FILE"
    help: str
    required: bool = False
    repeated: bool = False
    choices: list[str] = field(default_factory=list)
    min: int | None = None
    max: int | None = None
    completes: str = "nothing"
    missing: str = ""
    key: str = ""
    rest: bool = False

    @property
    def name(self) -> str:
        """`-n,--limit`, as the parser spells it."""
        return self.spelling.replace(", ", ",").partition(" ")[0]

    @property
    def value(self) -> str:
        return self.spelling.replace(", ", ",").partition(" ")[2]

    @property
    def text(self) -> str:
        """The help, followed by what the other keys say about the value."""
        sentences = [" ".join(self.help.split())]
        if not all(f"`{choice}`" in self.help for choice in self.choices):
            *first, last = (f"`{choice}`" for choice in self.choices)
            sentences.append(f"The values are {', '.join(first)} and {last}.")
        if self.max is not None and self.max < UNSTATED_MAX:
            sentences.append(f"The range is {self.min or 0} to {self.max}.")
        if self.repeated and self.value:
            sentences.append("You can repeat this option.")
        return " ".join(sentences)

    @property
    def usage(self) -> str:
        word = self.spelling.rpartition(", ")[2]
        return ("-- " if self.rest else "") + (word if self.required else f"[{word}]")


@dataclass(frozen=True)
class Command:
    words: str
    page: str
    summary: str
    description: str
    examples: list[str]
    options: list[Option] = field(default_factory=list)
    notes: str = ""
    group: str = ""

    @property
    def usage(self) -> str:
        ordered = sorted(self.options, key=lambda option: not option.name.startswith("-"))
        return " ".join(["neuwerkctl", self.words, *(option.usage for option in ordered)])


@dataclass(frozen=True)
class Noun:
    words: str
    summary: str
    group: str = ""


@dataclass(frozen=True)
class Page:
    name: str
    title: str
    introduction: str
    appendix: str = ""


@dataclass(frozen=True)
class Group:
    name: str
    title: str
    examples: list[str]
    guide: str = ""


@dataclass
class Declarations:
    groups: list[Group]
    global_options: list[Option]
    pages: list[Page] = field(default_factory=list)
    nouns: list[Noun] = field(default_factory=list)
    commands: list[Command] = field(default_factory=list)

    def first_words(self) -> list[Command | Noun]:
        """What may follow `neuwerkctl`, in the order of the commands."""
        declared: list[Command | Noun] = [*self.commands, *self.nouns]
        by_words = {each.words: each for each in declared}
        return [by_words[word] for word in dict.fromkeys(command.words.split()[0] for command in self.commands)]


@contextmanager
def _reading(place: str) -> Iterator[None]:
    """Adds the place to an error. A dataclass raises TypeError for an unknown or a missing key."""
    try:
        yield
    except (DeclarationError, OSError, TypeError, tomllib.TOMLDecodeError) as error:
        raise DeclarationError(f"{place}: {error}") from error


def _option(spelling: str, declared: str | dict[str, Any], commands: dict[str, Any]) -> Option:
    with _reading(spelling):
        keys: dict[str, Any] = {"help": declared} if isinstance(declared, str) else dict(declared)
        if other := keys.pop("as_in", None):
            shared = commands.get(other, {}).get("options", {}).get(spelling)
            if shared is None or (isinstance(shared, dict) and "as_in" in shared):
                raise DeclarationError(f"`{other}` does not declare this option itself")
            return replace(_option(spelling, shared, commands), **keys)
        option = Option(spelling, **keys)
        if option.completes not in COMPLETIONS:
            raise DeclarationError(f"`completes` is one of {', '.join(COMPLETIONS)}")
        return option


def _check(declarations: Declarations) -> None:
    nouns = {noun.words for noun in declarations.nouns}
    for command in declarations.commands:
        words = command.words.split()
        if missing := {" ".join(words[:count]) for count in range(1, len(words))} - nouns:
            raise DeclarationError(f"{command.words}: declare the noun `{min(missing)}`")
        if not command.examples:
            raise DeclarationError(f"{command.words}: give at least one example")
    groups = [group.name for group in declarations.groups]
    for each in declarations.first_words():
        if each.group not in groups:
            raise DeclarationError(f"{each.words}: `group` is one of {', '.join(groups)}")


def read(root: Path) -> Declarations:
    files: dict[str, dict[str, Any]] = {}
    for path in sorted((root / FOLDER).glob("*.toml")):
        with _reading(path.name):
            files[path.stem] = tomllib.loads(path.read_text(encoding="utf-8"))
    index = files.pop(INDEX)
    if odd := set(index["pages"]) ^ set(files):
        raise DeclarationError(f"{min(odd)}.toml must both exist and appear under `pages` in {INDEX}.toml")
    commands = {words: keys for file in files.values() for words, keys in file.get("commands", {}).items()}
    with _reading(f"{INDEX}.toml"):
        found = Declarations([Group(name, **keys) for name, keys in index["groups"].items()],
                             [_option(spelling, keys, {}) for spelling, keys in index["options"].items()])
    for name in index["pages"]:
        for words, keys in files[name].pop("commands", {}).items():
            with _reading(f"{name}.toml: {words}"):
                if keys is not commands[words]:
                    raise DeclarationError("another file declares this command too")
                options = [_option(spelling, each, commands) for spelling, each in keys.get("options", {}).items()]
                found.commands.append(replace(Command(words, name, **keys), options=options))
        with _reading(f"{name}.toml"):
            found.nouns += [Noun(words, **keys) for words, keys in files[name].pop("nouns", {}).items()]
            found.pages.append(Page(name, **files[name]))
    _check(found)
    return found
