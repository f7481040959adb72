"""Builds the network around the machine of a documentation page: a client, and an internet host with DNS and web servers."""
import atexit
import contextlib
import functools
import os
import re
import shutil
import socket
import struct
import subprocess
import tarfile
import threading
from collections.abc import Iterator
from pathlib import Path

from lab.appliance import shell
from lab.hosts import FAR, Host, TcpServer
from lab.machine import BUILD, ROOT, SCRATCH, Machine
from lab.pages import File, steps_of

QUICK_START = ROOT / "docs/start/gateway.md"
SWITCH = "nw-docs-switch"
OUTSIDE, GATEWAY, CLIENT = "203.0.113.1", "203.0.113.10", "10.0.0.2"


def serve_page(connection: socket.socket, _peer: tuple[str, int]) -> None:
    body = b"" if connection.recv(65536).startswith(b"HEAD") else b"Hello from the internet.\n"
    connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\nConnection: close\r\n\r\n" % len(body) + body)


class DnsServer(threading.Thread):
    """Resolves every name to `result`, without IPv6."""

    def __init__(self, host: Host, address: str = FAR, result: str = FAR):
        super().__init__(daemon=True)
        self._socket, self._result = host.socket(socket.SOCK_DGRAM, (address, 53)), result
        self._socket.settimeout(None)
        self.start()

    def answer(self, question: bytes) -> bytes:
        end = question.index(b"\0", 12) + 5
        is_address = question[end - 4:end - 2] == b"\0\1"
        record = b"\xc0\x0c" + struct.pack("!HHIH4s", 1, 1, 60, 4, socket.inet_aton(self._result))
        return (question[:2] + struct.pack("!HHHHH", 0x8180, 1, is_address, 0, 0) + question[12:end]
                + record * is_address)

    def run(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                question, peer = self._socket.recvfrom(4096)
                if not peer:
                    return  # shut down
                self._socket.sendto(self.answer(question), peer)

    def close(self) -> None:
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        self._socket.close()


def start_machine(stack: contextlib.ExitStack, namespace: str, address: str = "", installed: Path | None = None) -> Machine:
    """Returns a machine whose resolver is the `DnsServer`."""
    machine = Machine(Host(namespace), address, installed)
    stack.callback(machine.close)
    resolver = machine.path("/etc/resolv.conf")
    resolver.unlink(missing_ok=True)
    resolver.write_text(f"nameserver {FAR}\n")
    return machine


class Neighbourhood:
    """`machine` has eth0 towards the internet and eth1 towards the client, as in the quick start. `client` is a Machine too.

    With an `address` it is also on the network of the `switch()`, where others are.
    """

    def __init__(self, name: str, address: str = "", is_installed: bool = True):
        self.prefix = f"nw-docs-{name}"
        self._address, self._is_installed = address, is_installed
        self._stack = contextlib.ExitStack()

    def __enter__(self) -> Neighbourhood:
        with contextlib.ExitStack() as stack:
            shell(f"nw_topology_down {self.prefix}")
            stack.callback(shell, f"nw_topology_down {self.prefix}")
            self._lay_cables()
            internet = Host(f"{self.prefix}-internet")
            stack.callback(TcpServer(internet, 80, serve_page).close)
            stack.callback(DnsServer(internet).close)
            self.client = start_machine(stack, f"{self.prefix}-client")
            self.machine = start_machine(stack, f"{self.prefix}-appliance", self._address, installation() if self._is_installed else None)
            if self._is_installed:
                self._configure()
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def _lay_cables(self) -> None:
        client, machine, internet = (f"{self.prefix}-{host}" for host in ("client", "appliance", "internet"))
        shell(f"""
            for host in {client} {machine} {internet}; do nw_namespace $host; done
            nw_cable {client} eth0 - {machine} eth1 -
            nw_cable {machine} eth0 - {internet} eth0 -
            nw_enable_redirect {client}:eth0 {machine}:eth1 {machine}:eth0 {internet}:eth0
            ip -n {client} address add {CLIENT}/24 dev eth0
            ip -n {client} route add default via 10.0.0.1
            ip -n {machine} address add {OUTSIDE}/24 dev eth0
            ip -n {machine} route add default via {GATEWAY}
            ip -n {internet} address add {GATEWAY}/24 dev eth0
            ip -n {internet} address add {FAR}/32 dev lo""")
        if self._address:
            port = f"port{self._address.rpartition('.')[2]}"
            shell(f"""
                nw_cable {machine} eth2 - {SWITCH} {port} -
                ip -n {SWITCH} link set {port} master bridge
                ip -n {machine} address add {self._address}/29 dev eth2""")

    def _configure(self) -> None:
        """Follows the quick start up to the start of neuwerkd."""
        for step in steps_of(QUICK_START):
            if isinstance(step, File):
                path = self.machine.path(step.name)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(step.text)
        answer = self.machine.type("ifup eth1 && neuwerkctl setup --inside eth1 --outside eth0 --yes")
        assert answer.code == 0, answer.text


@contextlib.contextmanager
def switch() -> Iterator[None]:
    """The network between several machines."""
    remove = ["ip", "netns", "delete", SWITCH]
    subprocess.run(remove, capture_output=True)
    shell(f"nw_namespace {SWITCH}; ip -n {SWITCH} link add bridge type bridge; ip -n {SWITCH} link set bridge up")
    try:
        yield
    finally:
        subprocess.run(remove, capture_output=True)


@functools.cache
def installation() -> Path:
    """Runs `cmake --install` once for all tests of a run."""
    directory = SCRATCH / "installation"
    shutil.rmtree(directory, ignore_errors=True)
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    done = subprocess.run(["cmake", "--install", BUILD, "--strip", "--prefix", "/usr/local"], capture_output=True, text=True,
                          env={**os.environ, "DESTDIR": str(directory)})
    if done.returncode:
        raise RuntimeError(done.stderr)
    return directory


def write_packages(machine: Machine) -> None:
    """Replaces `./scripts/package`. The file is a tar archive of the installation, which the stand-in for apt unpacks."""
    answer = machine.type("rm -rf build/packages && mkdir -p build/packages")
    assert answer.code == 0, answer.text
    tmpfiles = (ROOT / "userspace/packaging/debian/neuwerk.tmpfiles").read_text()
    with tarfile.open(machine.path("build/packages/neuwerk_test.deb"), "w") as package:
        package.add(installation() / "usr", "usr")
        shared = tarfile.TarInfo("usr/share/neuwerk")  # where the real package has these files
        shared.type, shared.linkname = tarfile.SYMTYPE, "../local/share/neuwerk"
        package.addfile(shared)
        for path, mode in re.findall(r"^d /(\S+) (\d+)", tmpfiles, re.MULTILINE):
            directory = tarfile.TarInfo(path)
            directory.type, directory.mode = tarfile.DIRTYPE, int(mode, 8)
            package.addfile(directory)
