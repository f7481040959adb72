"""Runs BIRD and the ECMP services from the files that the packages ship."""
import contextlib
import os
import re
import signal
import subprocess
from pathlib import Path

from lab.appliance import ROOT, Process
from lab.hosts import Host

PACKAGING = ROOT / "userspace" / "packaging"
SHIPPED = PACKAGING / "ecmp"
URGENT = ("nice", "-n", "-15")  # Other tests share the CPUs, and BFD must not time out because of them.


def configuration(*names: str, **values: object) -> str:
    """Joins shipped files and sets their `define` lines, as an administrator does."""
    text = "".join((SHIPPED / name).read_text() for name in names)
    for name, value in values.items():
        text, count = re.subn(rf"^define {name} = [^;]+;", f"define {name} = {value};", text, flags=re.MULTILINE)
        assert count == 1, name
    return text.replace("log syslog all;", "log stderr all;")


class Bird(Process):
    def __init__(self, host: Host, directory: Path, text: str):
        self.socket, file = directory / "bird.ctl", directory / "bird.conf"
        file.write_text(text)
        super().__init__(host, [*URGENT, "bird", "-f", "-c", file, "-s", self.socket], directory / "bird.log")

    def ask(self, command: str) -> str:
        return subprocess.run(["birdc", "-s", self.socket, command], capture_output=True, text=True, check=False).stdout


class Service(Process):
    """Runs the commands of a shipped unit as systemd does, but does not restart it."""

    def __init__(self, host: Host, unit: Path, log: Path, **environment: object):
        def command(key: str) -> list[object]:
            program, *arguments = re.findall(rf"^{key}=-?(.*)$", unit.read_text(), re.MULTILINE)[0].split()
            return ["env", *(f"{name}={value}" for name, value in environment.items()), *URGENT, SHIPPED / Path(program).name, *arguments]

        self._host, self._stop_post = host, command("ExecStopPost")
        super().__init__(host, ["setsid", *command("ExecStart")], log)

    def end(self, number: int = signal.SIGTERM) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.pid, number)
        self._child.wait()
        self._host.run(*self._stop_post)
