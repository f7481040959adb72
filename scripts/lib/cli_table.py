"""Writes the declarations of neuwerkctl's commands as C++ tables, during the build: cli_table.py ROOT OUT"""
import json
import re
import sys
from collections.abc import Iterable
from pathlib import Path

from cli_declarations import FOLDER, Command, DeclarationError, Declarations, Option, read


def _string(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


def _prose(markdown: str) -> str:
    """A terminal follows no links, and neuwerkctl wraps the lines itself."""
    return _string(re.sub(r"\[([^]]+)\]\([^)]+\)", r"\1", " ".join(markdown.split())))


def _list(items: Iterable[str]) -> str:
    return "{" + ", ".join(items) + "}"


def _fields(**values: str) -> str:
    return _list(f".{name} = {value}" for name, value in values.items())


def _option(option: Option) -> str:
    unbounded = "0" if option.min is None else "UINT64_MAX"
    return _fields(name=_string(option.name), value=_string(option.value), help=_prose(option.text),
                   required=json.dumps(option.required), choices=_list(map(_string, option.choices)),
                   max=unbounded if option.max is None else str(option.max), min=str(option.min or 0),
                   repeated=json.dumps(option.repeated), completes=f"Completes::{option.completes}",
                   missing=_string(option.missing), key=_string(option.key), is_rest=json.dumps(option.rest))


def _command(command: Command) -> str:
    return _fields(words=_string(command.words), help=_string(command.summary), usage=_string(command.usage),
                   page=_string(command.page), options=_list(map(_option, command.options)),
                   examples=_list(map(_string, command.examples)))


def source(declarations: Declarations) -> str:
    rows = {
        "commands": map(_command, declarations.commands),
        "nouns": (_fields(words=_string(noun.words), help=_string(noun.summary)) for noun in declarations.nouns),
        "global_options": map(_option, declarations.global_options),
        "groups": (_fields(title=_string(group.title), guide=_prose(group.guide), examples=_list(map(_string, group.examples)),
                           words=_list(_string(each.words) for each in declarations.first_words() if each.group == group.name))
                   for group in declarations.groups),
    }
    body = "".join(f"\tall.{table}.push_back({row});\n" for table, each in rows.items() for row in each)
    return (f'// Generated from {FOLDER} by scripts/lib/cli_table.py.\n#include "parser/command.h"\n\n'
            f"neuwerk::cli::Declarations neuwerk::cli::read_declarations()\n{{\n\tDeclarations all;\n{body}\treturn all;\n}}\n")


if __name__ == "__main__":
    try:
        Path(sys.argv[2]).write_text(source(read(Path(sys.argv[1]))), encoding="utf-8")
    except DeclarationError as error:
        sys.exit(f"{FOLDER}: {error}")
