"""Simulates the machine of a documentation reader: a network namespace with its own file system and a terminal.

Its root is an in-memory overlay over the host's, so changes do not reach the host. The few programs that a
namespace cannot run are replaced by the stubs in stand_ins/.
"""
import errno
import os
import re
import select
import shutil
import subprocess
import termios
import time
from dataclasses import dataclass
from pathlib import Path

from lab.appliance import BINARIES, ROOT, SCRATCH
from lab.hosts import Host

BUILD = BINARIES.parent
STAND_INS = Path(__file__).resolve().with_name("stand_ins")
ESCAPE = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")

# $1: directory, $2: what is installed, $3: the checkout, $4: stand-ins, $5: what was built, $6: the other machines
MAKE_ROOT = r"""
set -euo pipefail
mount -t tmpfs -o mode=755 machine "$1"
mkdir "$1"/{upper,work,root,tree,tree-work}
mount -t overlay machine -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$1/root"
cd "$1/root"
mount -t tmpfs -o mode=755 run run
mount -t proc proc proc
mount -t sysfs sysfs sys
mount -t bpf bpf sys/fs/bpf
mount --rbind /dev dev
rm -rf etc/neuwerk var/lib/neuwerk var/log/neuwerkd.log
mkdir -p ".$3" machines run/netns etc/network/interfaces.d
mount -t overlay tree -o "lowerdir=$3,upperdir=$1/tree,workdir=$1/tree-work" ".$3"
# An overlay lacks the mounts below its folder. In a Debian root, those are build/ and the compiler with its libstdc++.
mount --mkdir --bind -o ro "$5/bin" ".$5/bin"
cxx_library=$(realpath "$(ldd "$5/bin/neuwerkctl" | awk '/libstdc/ { print $3 }')")
[ -e ".$cxx_library" ] || mount --mkdir --bind -o ro "${cxx_library%/*}" ".${cxx_library%/*}"
mount --rbind "$6" machines
cp "$4"/* usr/local/bin/
[ -z "$2" ] || cp -a "$2/." .
if [ ! "$5" -ef "$3/build/release" ]; then
    rm -rf ".$3/build/release"
    ln -s "$5" ".$3/build/release"
fi
exec chroot . sh -c 'echo made; exec sleep infinity'
"""


@dataclass
class Answer:
    text: str
    code: int | None  # None: it went on until Ctrl-C


class Machine:
    """It has the files of this host, and those below `installed`. scp finds it at `address`."""

    def __init__(self, host: Host, address: str = "", installed: Path | None = None):
        self._host = host
        self.directory = SCRATCH / f"machine-{host.namespace}"
        self.machines = SCRATCH / "machines"  # every machine's root, by address
        for each in (self.directory, self.machines):
            each.mkdir(parents=True, exist_ok=True)
        self._holder = subprocess.Popen(
            host.command("unshare", "--mount", "--propagation", "private", "bash", "-c", MAKE_ROOT, "machine",
                         self.directory, installed or "", ROOT, STAND_INS, BUILD, self.machines),
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        assert self._holder.stdout and self._holder.stderr
        if self._holder.stdout.readline() != "made\n":
            raise RuntimeError(f"no machine: {self._holder.stderr.read()}")
        self.root = Path(f"/proc/{self._holder.pid}/root")
        if os.path.samefile(self.root, "/"):
            raise RuntimeError("its files would be those of this host")
        self._where = str(ROOT)
        self.address = address
        if address:
            self._link = self.machines / address
            self._link.unlink(missing_ok=True)
            self._link.symlink_to(self.root)

    def close(self) -> None:
        """Its processes end with the network namespace; the file system goes with the last of them."""
        self._holder.kill()
        self._holder.wait()
        for pipe in (self._holder.stdout, self._holder.stderr):
            if pipe:
                pipe.close()
        shutil.rmtree(self.directory, ignore_errors=True)

    def path(self, name: str) -> Path:
        """Returns the host's path to a file of the machine."""
        return self.root / os.path.join(self._where, name.replace("~", "/root", 1)).lstrip("/")

    def type(self, words: str, enough: re.Pattern[str] | None = None, patience_s: float = 60) -> Answer:
        """Runs a command in a terminal, and answers confirmation prompts with `y`. Sends Ctrl-C once the output matches `enough`."""
        keep = f'cd {self._where!r}; {words}\ncode=$?; pwd >/run/where; exit $code'
        command = ["nsenter", f"--target={self._holder.pid}", "--mount", "--net", "--root", "--wd",
                   "env", "-i", "HOME=/root", "USER=root", "TERM=xterm", "NO_COLOR=1", "LANG=C.UTF-8",
                   "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "bash", "-c", keep]
        answer = in_terminal(command, enough, patience_s)
        if (self.root / "run/where").exists():
            self._where = (self.root / "run/where").read_text().strip()
        return answer


def in_terminal(command: list[str], enough: re.Pattern[str] | None, patience_s: float) -> Answer:
    terminal, device = os.openpty()
    termios.tcsetwinsize(terminal, (50, 200))
    process = subprocess.Popen(["setsid", "--ctty", *command], stdin=device, stdout=device, stderr=device)
    os.close(device)
    try:
        text, is_ended = read_terminal(terminal, enough, patience_s)
        if not is_ended:
            os.write(terminal, b"\x03")
            more, is_ended = read_terminal(terminal, None, 5)
            text += more
            if not is_ended or enough is None:
                process.kill()
                process.wait()
                raise TimeoutError(f"still at work after {patience_s} s: {command[-1]}\n{as_shown(text)}")
        process.wait()
    finally:
        os.close(terminal)
    return Answer(as_shown(text), None if enough else process.returncode)


def read_terminal(terminal: int, enough: re.Pattern[str] | None, patience_s: float) -> tuple[bytes, bool]:
    """Returns the output, and whether the command has ended."""
    text, give_up = b"", time.monotonic() + patience_s
    while time.monotonic() < give_up:
        if enough and enough.search(as_shown(text)):
            return text, False
        if not select.select([terminal], [], [], 0.2)[0]:
            continue
        try:
            chunk = os.read(terminal, 65536)
        except OSError as error:
            if error.errno != errno.EIO:
                raise
            return text, True
        if not chunk:
            return text, True
        text += chunk
        if text.endswith((b"[y/N] ", b"[Y/n] ")):
            os.write(terminal, b"y\n")
    return text, False


def as_shown(output: bytes) -> str:
    """The text that a terminal shows at the end: what was overwritten is gone, and so are colours."""
    text = re.sub(r"\r+\n", "\n", ESCAPE.sub("", output.decode(errors="replace")))
    return "\n".join(line.rpartition("\r")[2] for line in text.split("\n"))
