"""Follows a page literally: saves its files, types its commands in order, compares the answers with the promised ones."""
import os
import re
from collections.abc import Callable
from pathlib import Path

from lab.machine import ROOT, Machine
from lab.pages import Command, File, steps_of

WITHOUT_END = re.compile(r"neuwerkctl (?:.* )?(?:events|wiretap)\b|--watch\b|journalctl .*-f\b")
SECTION = re.compile(r"^(?=\w)", re.MULTILINE)  # a key at the left edge begins one


class Broken(AssertionError):
    """A page that does not do what it says."""


def with_sections(file: str, more: str) -> str:
    """A YAML file with the top-level sections of `more` in it, each in place of its own."""
    def sections(text: str) -> dict[str, str]:
        return {part.partition(":")[0]: part.rstrip("\n") + "\n" for part in SECTION.split(text) if part.strip()}
    return "".join({**sections(file), **sections(more)}.values())


class Reader:
    """`hosts` maps the name before `$` to a machine. "" is for commands without a name.

    `instead` maps a placeholder (`TOKEN_ID`, `<id>`) to a command that finds its value.
    `before` is done before the first command under a heading, or before a command that is named.
    `elsewhere` are commands that need no machine of ours, with the reason.
    """

    def __init__(self, page: str, hosts: dict[str, Machine], instead: dict[str, str] | None = None,
                 elsewhere: dict[str, str] | None = None, before: dict[str, Callable[[], None]] | None = None):
        self.path = ROOT / page
        self._hosts, self._instead, self._elsewhere = hosts, instead or {}, dict(elsewhere or {})
        self._before = dict(before or {})
        self.typed = 0

    def follow(self) -> None:
        """Continues after a failing command, and lists all failures at the end."""
        heading, broken = None, []
        for step in steps_of(self.path):
            if step.heading != heading:
                heading = step.heading
                self._before.pop(heading, lambda: None)()
            if isinstance(step, File):
                self._save(step)
            elif isinstance(step, Command) and not self._is_elsewhere(step.words):
                self._before.pop(step.words, lambda: None)()
                try:
                    self._type(step)
                except (Broken, TimeoutError) as error:
                    broken.append(str(error))
        if left := [*self._elsewhere, *self._before]:
            broken.append(f"{self._page()}: the test knows what the page has no more: {left}")
        if not self.typed:
            broken.append(f"{self._page()}: no command was found")
        if broken:
            raise Broken("\n\n".join(["", *broken]))

    def _page(self) -> str:
        return str(self.path.relative_to(ROOT))

    def _is_elsewhere(self, words: str) -> bool:
        return self._elsewhere.pop(re.sub(r"\s+#.*", "", words), None) is not None

    def _save(self, file: File) -> None:
        """Saves the file on the machine that it names or whose address it binds, or else on the default machine."""
        named = [host for host in self._hosts.values() if host.address and f"bind: {host.address}:" in file.text]
        named += [host for name, host in self._hosts.items() if name and file.text.startswith(f"# on {name}")]
        path = (named[0] if named else self._hosts[""]).path(file.name)
        path.parent.mkdir(parents=True, exist_ok=True)
        is_part = path.name == "config.yaml" and "version:" not in file.text
        path.write_text(with_sections(path.read_text(), file.text) if is_part else file.text)

    def _type(self, command: Command) -> None:
        at = f"{self._page()}:{command.line}"
        if command.host not in self._hosts:
            raise Broken(f"{at}: which host is {command.host!r}? The test knows {list(self._hosts)}")
        machine, words = self._hosts[command.host], command.words
        for name, finder in self._instead.items():
            if re.search(rf"(?<!\w){re.escape(name)}(?!\w)", words):
                found = machine.type(finder)
                if found.code or not found.text.strip():
                    raise Broken(f"{at}: nothing to type for {name}: {found.text}")
                words = words.replace(name, found.text.strip())
        enough = re.compile(r"\S.*\n") if WITHOUT_END.search(words) else None
        answer = machine.type(words, enough)
        self.typed += 1
        if os.environ.get("NW_SHOW_PAGES"):
            print(f"{at}: {command.host}$ {words}\n{answer.text}", flush=True)
        if not command.is_kept_by(answer.text):
            promised = "\n".join(command.promised)
            raise Broken(f"{at}: {words}\n--- promised\n{promised}\n--- came, exit {answer.code}\n{answer.text}")
        if answer.code and not command.promised:
            raise Broken(f"{at}: {words}\nexit {answer.code}, of which the page says nothing:\n{answer.text}")


def pages() -> list[Path]:
    """Returns the README and the guides. Every folder of docs/ has guides, except the reference and the internals."""
    guides = (page for page in ROOT.glob("docs/*/*.md") if page.parent.name not in ("reference", "internals"))
    return [ROOT / "README.md", *sorted(guides)]
