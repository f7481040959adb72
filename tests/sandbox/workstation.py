"""Provides a machine without an appliance, on which an ordinary user calls `neuwerkctl run`."""
import contextlib
import os
import pwd
import re
import subprocess
import unittest
from pathlib import Path

from lab.appliance import BINARIES, Appliance, eventually
from lab.certificates import certify
from lab.dns_proxy import Upstream, open_world
from lab.guest_site import scratch
from lab.hosts import FAR
from lab.ipv6 import add_ipv6
from lab.real_programs import confined

USER, TIMEOUT_S = pwd.getpwnam("daemon"), 180
CANNOT_RESOLVE, CANNOT_CONNECT, HTTP_ERROR = 6, 7, 22  # exit codes of curl
CURL = "curl -qfgs -m 20 -o /dev/null"
OWN_ETC, FURTHER_GROUP = "mount -n --bind etc /etc", 4243


def offered(summary):
    return re.findall(r"--allow '?([^\s']+)", summary)


def replace(path, content):
    """Renames a new file over it, as network managers and editors do."""
    path.with_suffix(".new").write_text(content)
    path.with_suffix(".new").rename(path)


def descendants(pid):
    children = [int(each) for path in Path(f"/proc/{pid}/task").glob("*/children") for each in path.read_text().split()]
    return children + [each for child in children for each in descendants(child)]


def is_running(pid):
    """The init of a namespace has no command line while it waits for its orphans to be reaped."""
    with contextlib.suppress(OSError):
        return bool(Path(f"/proc/{pid}/cmdline").read_bytes())
    return False


class Terminal:
    """A shell under `run` that takes one line at a time."""

    def __init__(self, process):
        self.process = process

    def ask(self, line):
        print(f"({line}) </dev/null; printf '\\n\\f\\n'", file=self.process.stdin, flush=True)
        answer = ""
        while (more := self.process.stdout.readline()) != "\f\n":
            assert more, self.process.stderr.read()
            answer += more
        return answer.strip()

    def fetch(self, target):
        return int(self.ask(f"{CURL} {target}; echo $?"))

    def finish(self):
        """Returns the summary."""
        return self.process.communicate("", TIMEOUT_S)[1]


class WorkstationTest(unittest.TestCase):
    has_ipv6, further_names = False, ()

    @classmethod
    def setUpClass(cls):
        site = cls.enterClassContext(Appliance(f"run-{cls.__name__}", start=False))
        open_world(site)
        if cls.has_ipv6:
            add_ipv6(site)
        cls.machine, cls.internet, cls.folder = site.gate, site.internet, cls.enterClassContext(scratch())
        cls.upstream = cls.enterClassContext(contextlib.closing(Upstream(cls.internet)))
        cls.root = certify(cls.folder, "root")
        cls.leaf = certify(cls.folder, "origin", cls.root, ["*.origin.test", *cls.further_names])
        os.chown(cls.folder, USER.pw_uid, USER.pw_gid)

    def setUp(self):
        (self.folder / "resolv.conf").write_text(f"nameserver {FAR}\nsearch origin.test\n")

    def own_etc(self):
        """Returns a copy of /etc that the script OWN_ETC mounts."""
        subprocess.run(["sh", "-ec", "[ -d etc ] || cp -a /etc etc; rm etc/resolv.conf; cp resolv.conf etc"], cwd=self.folder, check=True)
        (self.folder / "etc/hosts").write_text("127.0.0.1 localhost\n::1 localhost\n")
        return self.folder / "etc"

    def start_server(self, host, port, *words):
        def listeners():
            return host.run("ss", "-Hltn", f"sport = {port}").stdout
        before, server = listeners(), self.enterContext(subprocess.Popen(host.command(*words)))
        self.addCleanup(server.kill)
        eventually(lambda: listeners() != before, f"{words[0]} listens")

    def start_resolver(self, host, address, records):
        self.start_server(host, 53, "dnsmasq", "-kRhz", "-C", "/dev/null", "--pid-file=", "--local=/#/", "-a", address,
                          *(f"--host-record={name},{value}" for name, value in records.items()))

    def on_machine(self, *words, before=":"):
        """The script `before` runs as root, among the mounts of the machine."""
        variables = [f"SUDO_UID={USER.pw_uid}", f"SUDO_GID={USER.pw_gid}", "PATH=/usr/bin:/usr/sbin:/usr/local/bin", f"SSL_CERT_FILE={self.root.path}"]
        return self.machine.command(*confined(self.folder, "env", *variables, "sh", "-ec", f'{before}; exec "$@"', "-", *words))

    def as_user(self, *words, before=":", sudoers="NOPASSWD: ALL"):
        """The user has a real sudo, whose settings remove as much as possible. `before` runs as root."""
        path, own = f"{self.folder}/bin:/usr/bin:/usr/sbin", self.own_etc() / "sudoers"
        own.write_text(f'Defaults env_reset, use_pty, !fqdn, umask=077, secure_path="/usr/bin:/usr/sbin"\n{USER.pw_name} ALL=(ALL) {sudoers}\n')
        (self.folder / "etc/hosts").write_text(f"127.0.0.1 localhost {os.uname().nodename}\n")
        (self.folder / "bin").mkdir(exist_ok=True)
        return self.on_machine("setpriv", f"--reuid={USER.pw_uid}", f"--regid={USER.pw_gid}", f"--groups={FURTHER_GROUP}", *words,
                               before=f"{OWN_ETC}; mount -n --bind {BINARIES} bin; unset SUDO_UID SUDO_GID; export PATH={path}; {before}")

    def words(self, *words, **more):
        return self.on_machine(BINARIES / "neuwerkctl", "run", *words, **more)

    def spawn(self, words):
        process = self.enterContext(subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def terminal(self, *options, **more):
        made = Terminal(self.spawn(self.words(*options, "--", "sh", **more)))
        made.ask(":")
        return made

    def terminal_outside(self, **more):
        made = Terminal(self.spawn(self.on_machine("setpriv", f"--reuid={USER.pw_uid}", f"--regid={USER.pw_gid}", "--clear-groups", "sh", **more)))
        made.ask(":")
        return made

    def run_words(self, *words, **more):
        return subprocess.run(self.words(*words, **more), capture_output=True, text=True, timeout=TIMEOUT_S, stdin=subprocess.DEVNULL)

    def shell(self, script, *options, **more):
        return self.run_words(*options, "--", "sh", "-c", script, **more)

    def fetch(self, targets, *options, **more):
        """Returns the exit code of curl for each target, and the summary. A timeout has the code 28."""
        done = self.shell("".join(f"{CURL} {each}; echo $?\n" for each in targets), *options, **more)
        self.assertEqual(done.returncode, 0, done.stderr)
        return [*map(int, done.stdout.split())], done.stderr
