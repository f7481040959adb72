"""Collects the path and type of every value that neuwerkctl prints with `-o json`, and compares them with a release's.

A line of a shape looks like `policy history: $[].revision number`.
"""
import json
import os
import subprocess
from collections.abc import Callable, Iterator

from lab.appliance import Appliance, eventually
from lab.released_files import Json

TYPES = {dict: "object", list: "array", str: "string", int: "number", float: "number", bool: "boolean", type(None): "null"}


def shape_of(value: Json, path: str) -> Iterator[str]:
    yield f"{path} {TYPES[type(value)]}"
    if isinstance(value, dict):
        for key, member in value.items():
            yield from shape_of(member, f"{path}.{key}")
    elif isinstance(value, list):
        for item in value:
            yield from shape_of(item, f"{path}[]")


def _types_by_path(shape: set[str]) -> dict[str, set[str]]:
    types: dict[str, set[str]] = {}
    for path, _, kind in (line.rpartition(" ") for line in shape):
        types.setdefault(path, set()).add(kind)
    return types


def changes(released: set[str], current: set[str]) -> list[str]:
    """Lists the keys that have vanished or changed their type.

    A key that was always null may have any type. A list of strings may be empty, because warnings depend on timing.
    """
    now, found = _types_by_path(current), []
    for path, types in sorted(_types_by_path(released).items()):
        if path not in now:
            if not (path.endswith("[]") and types == {"string"}):
                found.append(f"{path} has vanished")
        elif types != {"null"} and not (now[path] - {"null"} or now[path]) <= types:
            found.append(f"{path} was {sorted(types)}, and is {sorted(now[path])}")
    return found


class Session:
    """Runs commands on one node. Options that change the shape belong in `command`, and all others in `words`."""

    def __init__(self, node: Appliance) -> None:
        self.node = node
        self.shape: set[str] = set()

    def _command_line(self, command: str, words: tuple[object, ...]) -> list[str]:
        line = self.node.ctl_words("-o", "json", *command.split(), *words)
        return self.node.gate.command(*line) if command == "cluster preflight" else line

    def __call__(self, command: str, *words: object, stdin: Json = "", exit_code: int = 0,
                 until: Callable[[Json], object] = lambda _: True) -> Json:
        """Repeats the command until its output satisfies `until`, because an empty list hides the keys of its items."""
        def attempt() -> list[Json]:
            done = subprocess.run(self._command_line(command, words), input=stdin if isinstance(stdin, str) else json.dumps(stdin),
                                  capture_output=True, text=True, env={**os.environ, "XDG_CONFIG_HOME": str(self.node.directory)})
            assert done.returncode == exit_code, f"{command}: exit {done.returncode}: {done.stderr}"
            return [output] if until(output := json.loads(done.stdout)) else []
        output, = eventually(attempt, f"the expected output of {command}")
        self.shape.update(shape_of(output, f"{command}: $"))
        return output

    def stream(self, command: str, *words: object, cause: Callable[[], object] = lambda: None) -> None:
        """Repeats `cause` until a command that keeps running has printed its first value."""
        file = self.node.directory / "stream.json"

        def first_value() -> tuple[Json, int] | None:
            try:
                return json.JSONDecoder().raw_decode(file.read_text())
            except ValueError:
                cause()
                return None
        with file.open("w") as out, subprocess.Popen(self._command_line(command, words), stdout=out) as process:
            try:
                self.shape.update(shape_of(eventually(first_value, f"output of {command}", 120)[0], f"{command}: $"))
            finally:
                process.kill()
