"""Types into an interactive bash, zsh or fish on a pseudo-terminal, with the completion script of neuwerkctl loaded."""
import os
import pty
import select
import signal
import time
from pathlib import Path

from lab.appliance import BINARIES

PATIENCE_S = 30
PROMPT = "ready>"
START = {"bash": ["bash", "--norc", "--noprofile", "-i"], "zsh": ["zsh", "-f", "-i"], "fish": ["fish", "--no-config", "-i"]}
SETUP = {
    "bash": "PS1=ready'> '; source <(neuwerkctl completion bash)",
    "zsh": "PS1=ready'> '; bindkey -e; autoload -U compinit; compinit -u; source <(neuwerkctl completion zsh)",
    "fish": "function fish_prompt; echo -n ready'> '; end; fish_default_key_bindings; neuwerkctl completion fish | source",
}
# Prints its arguments as the shell has split them.
SEPARATOR = "\x1f"
SHOW = f"#!/bin/sh\nIFS='{SEPARATOR}'\nprintf 'words=%s=end\\n' \"$*\"\n"
TAB, START_OF_LINE = "\t", "\x01"


class Shell:
    def __init__(self, name: str, home: Path, wrapper: list[str], **variables: str) -> None:
        """`home` is also the working directory. `wrapper` starts the shell, for example in a namespace."""
        self.name, self.screen = name, ""
        (home / "show").write_text(SHOW)
        (home / "show").chmod(0o755)
        (home / ".local/share/fish/generated_completions").mkdir(parents=True, exist_ok=True)  # else fish reads all manual pages
        environment = {"PATH": f"{BINARIES.resolve()}:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(home), "TERM": "vt100", "LANG": "C.UTF-8",
                       "COLUMNS": "500", **variables}
        self._pid, self._terminal = pty.fork()
        if self._pid == 0:
            try:
                os.chdir(home)
                os.execvpe((wrapper + START[name])[0], wrapper + START[name], environment)
            finally:
                os._exit(127)
        self._type(SETUP[name] + "\n", until=PROMPT)

    def close(self) -> None:
        os.kill(self._pid, signal.SIGKILL)
        os.waitpid(self._pid, 0)
        os.close(self._terminal)

    def _type(self, keys: str, until: str) -> str:
        os.write(self._terminal, keys.encode())
        return self._read("", until, 0)

    def _read(self, shown: str, until: str, start: int) -> str:
        deadline = time.monotonic() + PATIENCE_S
        received = shown.encode()
        while until not in shown[start:]:
            if not select.select([self._terminal], [], [], max(0, deadline - time.monotonic()))[0]:
                raise AssertionError(f"{self.name} did not print {until!r}: {shown!r}")
            received += os.read(self._terminal, 65536)
            shown = received.decode(errors="replace")
        return shown

    def complete(self, line: str, then: str = "") -> list[str]:
        """Types `neuwerkctl LINE`, Tab and `then`. Returns the arguments that neuwerkctl would get, without running it."""
        shown = self._type(f"neuwerkctl {line}{TAB}{then}{START_OF_LINE}./show \n", until="=end")
        self.screen = self._read(shown, PROMPT, shown.index("=end"))
        return shown.partition("words=")[2].partition("=end")[0].split(SEPARATOR)[1:]
