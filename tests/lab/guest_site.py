"""Provides a client and an internet host for a virtual appliance. Each is a network namespace at the end of a tap."""
import contextlib
import hashlib
import random
import shutil
import socket
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from lab.appliance import eventually, measured, policy_of, rule, shell
from lab.hosts import APPLIANCE, FAR, SERVER, Host, TcpServer, answer_lines, ask
from lab.qemu import Tap

ALLOWED, DENIED, DOWNLOAD = 80, 25, 443
POLICY = policy_of(rule("mail", "deny", proto="tcp", dst_ports=[DENIED]),
                   rule("web", "allow", proto="tcp", dst_ports=[ALLOWED, DOWNLOAD]))
BLOCK = random.Random(1).randbytes(1 << 16)
PATIENCE_S = 120
DOWNLOAD_S, DOWNLOAD_ROUNDS, DOWNLOAD_BLOCKS = 2, 3, 30_000
SHARE_MIN = 0.25  # of the speed of masquerade. Lost packets give far less, and a busy machine does not.
MASQUERADE = """echo 1 >/proc/sys/net/ipv4/ip_forward
                nft 'add table nat; add chain nat out { type nat hook postrouting priority 100; }; add rule nat out oif eth0 masquerade'"""


@contextlib.contextmanager
def scratch() -> Iterator[Path]:
    """The directory has a short path, because it holds Unix sockets."""
    folder = Path(tempfile.mkdtemp(prefix="nw-vm-"))
    try:
        yield folder
    finally:
        shutil.rmtree(folder)


@contextlib.contextmanager
def namespace(name: str) -> Iterator[Host]:
    shell(f"ip netns delete {name} 2>/dev/null || true; nw_namespace {name}")
    try:
        yield Host(name)
    finally:
        shell(f"ip netns delete {name}")


def block_number(number: int) -> bytes:
    return hashlib.sha256(b"%d" % number).digest() + BLOCK


def serve_blocks(connection: socket.socket, _peer: object) -> None:
    """Sends one block for each byte that the client has sent."""
    number = 0
    while connection.recv(1):
        connection.sendall(block_number(number))
        number += 1


class Download:
    """One connection, on which every block is compared with what was sent."""

    def __init__(self, client: Host):
        self._socket = client.connect((FAR, DOWNLOAD), timeout_s=PATIENCE_S)
        self._socket.settimeout(PATIENCE_S)
        self._stream = self._socket.makefile("rb")
        self.blocks = 0

    def fetch(self, count: int) -> None:
        self._socket.sendall(b"." * count)
        for _ in range(count):
            expected = block_number(self.blocks)
            assert self._stream.read(len(expected)) == expected, f"block {self.blocks} is not what was sent"
            self.blocks += 1

    def close(self) -> None:
        self._stream.close()
        self._socket.close()


class Site(contextlib.ExitStack):
    """The appliance is to be 10.0.0.1 inside and 203.0.113.1 outside."""

    def __init__(self, name: str, queues: int = 1, serve_web: Callable[[socket.socket, tuple[str, int]], None] = answer_lines):
        super().__init__()
        self.client = self.enter_context(namespace(f"nw-vm-{name}-client"))
        self.internet = self.enter_context(namespace(f"nw-vm-{name}-internet"))
        self.spare: Host | None = None
        self.inside, self.outside = (Tap(host, "eth0", queues) for host in (self.client, self.internet))
        shell(f"ip -n {self.internet.namespace} address add {FAR}/32 dev lo")
        self.mail_server = TcpServer(self.internet, DENIED, answer_lines)
        for server in (self.mail_server, TcpServer(self.internet, ALLOWED, serve_web),
                       TcpServer(self.internet, DOWNLOAD, serve_blocks)):
            self.callback(server.close)

    def spare_card(self) -> Tap:
        """The card connects to the host `spare`, 192.0.2.1."""
        self.spare = self.enter_context(namespace(f"{self.client.namespace}-spare"))
        return Tap(self.spare, "eth0")

    def plug_in(self, inside: str = "10.0.0") -> None:
        """Call this once QEMU runs. `inside` is the client's network."""
        if self.spare:
            shell(f"ip -n {self.spare.namespace} address add 192.0.2.1/24 dev eth0")
        shell(f"""ip -n {self.client.namespace} address add {inside}.2/24 dev eth0
                  ip -n {self.client.namespace} route add default via {inside}.1
                  ip -n {self.internet.namespace} address add {SERVER}/24 dev eth0""")

    def seen_as(self, port: int, patience_s: float = 3) -> str | None:
        """Returns the source address that the server sees for a new connection, or None if it fails."""
        try:
            with self.client.connect((FAR, port), timeout_s=patience_s) as connection:
                return ask(connection, "who am I")[0]
        except OSError:
            return None

    def check_policy(self) -> None:
        """The web passes, translated, and mail does not."""
        assert eventually(lambda: self.seen_as(ALLOWED), "a connection", PATIENCE_S) == APPLIANCE
        assert self.seen_as(DENIED, 1.5) is None and not self.mail_server.peers, "mail has passed"

    def download_mbit(self) -> float:
        """The best of several downloads, because other work on this machine can only slow one down."""
        def once() -> float:
            received, buffer = 0, bytearray(1 << 20)
            with self.client.connect((FAR, DOWNLOAD), timeout_s=PATIENCE_S) as connection:
                connection.sendall(b"." * DOWNLOAD_BLOCKS)
                start = time.monotonic()
                while time.monotonic() < start + DOWNLOAD_S and received < DOWNLOAD_BLOCKS * len(BLOCK):
                    received += connection.recv_into(buffer)
            return received * 8 / (time.monotonic() - start) / 1e6
        return max(once() for _ in range(DOWNLOAD_ROUNDS))

    def compare_with_masquerade(self, run_in_guest: Callable[[str], object], ours_mbit: float, setup: str) -> None:
        """Neuwerk must have been removed from the guest."""
        run_in_guest(MASQUERADE)
        eventually(lambda: self.seen_as(ALLOWED) == APPLIANCE, "a connection through masquerade", PATIENCE_S)
        share = ours_mbit / self.download_mbit()
        measured(f"{setup}: {ours_mbit:.0f} Mbit/s, {share:.2f} times masquerade")
        assert share > SHARE_MIN, share
