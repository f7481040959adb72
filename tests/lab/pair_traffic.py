"""Keeps connections of every kind open through a pair, and reports those that break."""
import collections
import contextlib
import resource
import socket
import ssl
import threading
import time
from collections.abc import Callable

from lab import ipv6
from lab.appliance import rule
from lab.certificates import certify
from lab.dns_proxy import WORLD, Upstream, exchange, query
from lab.hosts import CLIENT, FAR, TcpServer, UdpServer, answer_lines, ask, ask_udp
from lab.network_daemons import ip
from lab.origins import Origin, server_context
from lab.pair import PUBLIC, Pair
from lab.service import HTTP, HTTPS, HTTPS12, NAME, document, request, tls_rule

LINES, PLAIN, FORWARDED = 7000, 7001, 2080
POLICY = document(rule("name", "allow", hosts=[NAME], dst_ports=[HTTP, HTTPS]), tls_rule("sni", ports=[HTTPS12], sni=[NAME]),
                  rule("ports", "allow", proto=["tcp", "udp"], dst_ports=[LINES, PLAIN]))
POLICY["inbound"] = [{"id": "in", "from": ["any"], "proto": "tcp", "ports": [FORWARDED], "forward_to": f"{CLIENT}:{LINES}"}]
BUSY_PERIOD_S, KEEPALIVE_PERIOD_S = 0.05, 4


class Repeater(threading.Thread):
    """Repeats an action until it fails, and keeps its longest duration."""

    def __init__(self, action: Callable[[], object], period_s: float = BUSY_PERIOD_S):
        super().__init__(daemon=True)
        self._action, self._period_s, self._ending = action, period_s, threading.Event()
        self.pause_s, self.error = 0.0, ""
        self.start()

    def run(self) -> None:
        try:
            while not self._ending.wait(self._period_s):
                start = time.monotonic()
                self._action()
                self.pause_s = max(self.pause_s, time.monotonic() - start)
        except Exception as error:
            self.error = repr(error)

    def close(self) -> None:
        self._ending.set()
        self.join()


class Traffic(contextlib.ExitStack):
    KINDS = ("tcp", "udp", "tls by name", "tls rule", "http", "ipv6", "port forward")

    def __init__(self, pair: Pair):
        super().__init__()
        resource.setrlimit(resource.RLIMIT_NOFILE, 2 * (resource.getrlimit(resource.RLIMIT_NOFILE)[1],))
        self._pair, internet, folder = pair, pair.internet, pair.first.directory
        ip(internet, f"route add local {WORLD} dev lo")
        root = certify(folder, "root")
        self._trust = ssl.create_default_context(cafile=root.path)
        tls = server_context(certify(folder, "origin", root, [NAME]))
        upstream = Upstream(internet)
        self._named = upstream.add(NAME, ttl_s=3600)
        for server in (upstream, TcpServer(internet, LINES, answer_lines), TcpServer(pair.client, LINES, answer_lines), UdpServer(internet, LINES),
                       TcpServer(internet, HTTPS, answer_lines, tls), TcpServer(internet, HTTPS12, answer_lines, tls),
                       Origin(internet, HTTP), Origin(internet, PLAIN)):
            self.callback(server.close)
        self.idle: list[tuple[str, Callable[[], None]]] = []
        self.busy: list[tuple[str, Repeater]] = []

    def _connect(self, kind: str) -> socket.socket:
        client = self._pair.client
        if kind == "udp":
            return client.socket(socket.SOCK_DGRAM)
        if kind == "port forward":
            return self._pair.internet.connect((PUBLIC, FORWARDED))
        made = client.socket(socket.SOCK_STREAM, family=socket.AF_INET6 if kind == "ipv6" else socket.AF_INET)
        made.connect({"tcp": (FAR, LINES), "tls by name": (self._named, HTTPS), "tls rule": (FAR, HTTPS12), "http": (self._named, HTTP),
                      "ipv6": (ipv6.FAR, PLAIN)}[kind])
        return self._trust.wrap_socket(made, server_hostname=NAME) if kind.startswith("tls") else made

    def open(self, kind: str, sends_keepalives: bool = False) -> Callable[[], None]:
        """Returns a round trip, which fails if the server sees another address or port than at first."""
        made = self.enter_context(self._connect(kind))
        if sends_keepalives:
            made.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL):
                made.setsockopt(socket.IPPROTO_TCP, option, KEEPALIVE_PERIOD_S)

        def round_trip() -> object:
            if kind == "udp":
                return ask_udp(made, (FAR, LINES), "hello", tries=30)
            return request(made) if kind in ("http", "ipv6") else ask(made, "hello")

        def check() -> None:
            assert round_trip() == first, "the source has changed"
        first = round_trip()
        return check

    def open_all(self, idle_count: int, busy_count: int) -> None:
        """The counts are for each kind."""
        exchange(self._pair.client, query(NAME))
        self.idle = [(kind, self.open(kind)) for kind in self.KINDS * idle_count]
        self.busy = [(kind, self.enter_context(contextlib.closing(Repeater(self.open(kind))))) for kind in self.KINDS * busy_count]

    def failures(self) -> dict[str, int]:
        found: collections.Counter[str] = collections.Counter()
        for kind, check in self.idle:
            try:
                check()
            except (OSError, AssertionError) as error:
                found[f"idle {kind}: {error!r}"] += 1
                if isinstance(error, TimeoutError):
                    break
        found.update(f"busy {kind}: {each.error}" for kind, each in self.busy if each.error)
        return dict(found)
