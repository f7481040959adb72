"""Provides an appliance with a DNS proxy, scripted upstreams, and a client with its own DNS parser."""
import contextlib
import itertools
import json
import socket
import ssl
import struct
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from lab.appliance import Appliance, LiveTest, eventually
from lab.hosts import CLIENT, FAR, PATIENCE_S, Host, TcpServer, answer_lines

Json = dict[str, Any]
PROXY, NEIGHBOUR = "10.0.0.1", "10.0.0.130"  # the client's second address, of another group
WORLD = "100.128.0.0/10"  # the internet host has all of it
A, CNAME, TXT, AAAA, OPT, HTTPS = 1, 5, 16, 28, 41, 65
OK, FORMERR, SERVFAIL, NXDOMAIN = range(4)
TRUNCATED, WEB, SHUT_S = 0x200, 80, 0.3
_addresses = (f"100.128.{number // 250}.{1 + number % 250}" for number in itertools.count())


def fresh_address() -> str:
    return next(_addresses)


def wire(name: str) -> bytes:
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".") if label) + b"\0"


def query(name: str, kind: int = A) -> bytes:
    return struct.pack("!6H", 0x4242, 0x100, 1, 0, 0, 1) + wire(name) + struct.pack("!HHBHHIH", kind, 1, 0, OPT, 1232, 0, 0)


def record(owner: str, kind: int, data: bytes, ttl_s: int = 0) -> bytes:
    return wire(owner) + struct.pack("!HHIH", kind, 1, ttl_s, len(data)) + data


def address_record(owner: str, address: str, ttl_s: int = 0) -> bytes:
    return record(owner, A, socket.inet_aton(address), ttl_s)


def past_name(message: bytes, at: int) -> int:
    while 0 < message[at] < 0xc0:
        at += message[at] + 1
    return at + (2 if message[at] else 1)


def response(asked: bytes, records: list[bytes], flags: int = 0) -> bytes:
    return asked[:2] + struct.pack("!5H", 0x8180 | flags, 1, len(records), 0, 0) + asked[12:past_name(asked, 12) + 4] + b"".join(records)


@dataclass
class Reply:
    message: bytes

    def __post_init__(self) -> None:
        flags, questions, *counts = struct.unpack("!5H", self.message[2:12])
        self.rcode, self.is_truncated = flags & 15, bool(flags & TRUNCATED)
        self.records: list[tuple[int, bytes]] = []
        at = past_name(self.message, 12) + 4 if questions else 12
        for _ in range(sum(counts)):
            at = past_name(self.message, at) + 10
            kind, _, _, size = struct.unpack("!HHIH", self.message[at - 10:at])
            self.records.append((kind, self.message[at:at + size]))
            at += size
        assert at == len(self.message)
        self.addresses = [socket.inet_ntoa(data) for kind, data in self.records if kind == A]
        self.why = "".join(data[6:].decode() for kind, data in self.records if kind == OPT)


def framed(message: bytes) -> bytes:
    return struct.pack("!H", len(message)) + message


def read_framed(connection: socket.socket) -> bytes:
    def exactly(count: int) -> bytes:
        found = b""
        while len(found) < count and (more := connection.recv(count - len(found))):
            found += more
        return found
    return exactly(int.from_bytes(exactly(2)))


class Upstream:
    """Answers from `zone`; `act` may send anything else instead."""

    def __init__(self, host: Host, port: int = 53, tls: ssl.SSLContext | None = None, address: str = FAR) -> None:
        self.zone: dict[str, list[bytes]] = {}
        self.act: Callable[[bytes, bytes], list[bytes]] = lambda _asked, answer: [answer]
        self.asked: list[tuple[str, str]] = []
        self.peer = ("", 0)  # of the last datagram
        self._socket = host.socket(socket.SOCK_DGRAM, (address, port))
        self._socket.settimeout(None)
        self._streams = TcpServer(host, port, self._serve_stream, tls)
        threading.Thread(target=self._serve, daemon=True).start()

    def add(self, name: str, address: str = "", ttl_s: int = 0) -> str:
        address = address or fresh_address()
        self.zone.setdefault(name, []).append(address_record(name, address, ttl_s))
        return address

    def _answers(self, asked: bytes, way: str) -> list[bytes]:
        name = next((each for each in list(self.zone) if asked[12:].lower().startswith(wire(each))), "")
        self.asked.append((way, name))
        answer = response(asked, self.zone.get(name, []), OK if name else NXDOMAIN)
        return self.act(asked, response(asked, [], TRUNCATED) if way == "udp" and len(answer) > 1232 else answer)

    def _serve(self) -> None:
        with contextlib.suppress(OSError):
            while (came := self._socket.recvfrom(4096))[1]:
                self.peer = came[1]
                for answer in self._answers(came[0], "udp"):
                    self._socket.sendto(answer, came[1])

    def _serve_stream(self, connection: socket.socket, _peer: object) -> None:
        while asked := read_framed(connection):
            connection.sendall(b"".join(map(framed, self._answers(asked, "stream"))))

    def close(self) -> None:
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        self._socket.close()
        self._streams.close()


def by_name(pattern: str, action: str = "allow", name: str = "", **more: Any) -> Json:
    selectors = {key: more.pop(key) for key in ("proto", "dst_ports") if key in more}
    return {"id": name or pattern, "action": action, "match": {"dns_hostname": pattern, **selectors}, **more}


def group(*rules: Json, name: str = "apps", network: str = "10.0.0.0/25", mode: str = "enforce") -> Json:
    return {"id": name, "mode": mode, "sources": {"cidrs": [network]}, "rules": list(rules)}


def document(*groups: Json, **keys: Json) -> Json:
    return {"default_policy": "deny", "source_groups": list(groups), **keys}


def open_world(appliance: Appliance) -> None:
    appliance.internet.run("ip", "route", "add", "local", WORLD, "dev", "lo", check=True)
    appliance.client.run("ip", "address", "add", f"{NEIGHBOUR}/24", "dev", "eth0", check=True)


def exchange(host: Host, message: bytes, source: str = CLIENT, server: str = PROXY, patience_s: float = PATIENCE_S) -> Reply:
    with host.socket(socket.SOCK_DGRAM, (source, 0)) as sender:
        sender.settimeout(patience_s)
        sender.connect((server, 53))
        sender.send(message)
        return Reply(sender.recv(65536))


def reaches(host: Host, address: str, port: int = WEB, source: str = CLIENT, patience_s: float = PATIENCE_S) -> bool:
    with contextlib.suppress(TimeoutError), host.connect((address, port), (source, 0), patience_s):
        return True
    return False


def with_proxy(name: str, form: str = "two-arm", dataplane: Json | None = None, **dns: Any) -> Appliance:
    appliance = Appliance(name, form, **(dataplane or {}))
    appliance.config["dns"] = {"upstreams": [FAR], **dns}
    return appliance


class NamesTest(LiveTest):
    """Runs a web server and an upstream on the internet host. The policy allows names that end in .allowed."""
    appliance: Appliance
    upstream: Upstream

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        open_world(cls.appliance)
        cls.upstream = cls.enterClassContext(contextlib.closing(Upstream(cls.appliance.internet)))
        cls.addClassCleanup(TcpServer(cls.appliance.internet, WEB, answer_lines).close)

    def setUp(self) -> None:
        self.upstream.act = lambda _asked, answer: [answer]
        self.enforce(group(by_name(r"\.allowed$")))

    def enforce(self, *groups: Json, **keys: Json) -> None:
        self.appliance.apply(document(*groups, **keys))

    def resolve(self, name: str, kind: int = A, source: str = CLIENT) -> Reply:
        return exchange(self.appliance.client, query(name, kind), source)

    def learn(self, name: str, address: str = "") -> str:
        address = self.upstream.add(name, address)
        self.assertIn(address, self.resolve(name).addresses)
        return address

    def assert_open(self, address: str, port: int = WEB, source: str = CLIENT) -> None:
        self.assertTrue(reaches(self.appliance.client, address, port, source), address)

    def assert_shut(self, address: str, port: int = WEB, source: str = CLIENT, verdict: str = "denied_by_default") -> None:
        before = self.appliance.count(verdict)
        self.assertFalse(reaches(self.appliance.client, address, port, source, SHUT_S), address)
        eventually(lambda: self.appliance.count(verdict) > before, f"XDP says {verdict}")

    def finding(self, **wanted: object) -> Json:
        def find() -> Json | None:
            found = self.appliance.ctl("audit", "list")
            return next((each for each in found["items"] if wanted.items() <= each.items()), None)
        return eventually(find, f"a finding {wanted}")

    def metric(self, name: str, **labels: str) -> float:
        return sum(float(line.rpartition(" ")[2]) for line in self.appliance.http("/metrics")[1].splitlines()
                   if line.startswith((name + "{", name + " ")) and all(f'{key}="{value}"' in line for key, value in labels.items()))

    def readiness(self) -> Json:
        return next(each for each in json.loads(self.appliance.http("/ready")[1])["checks"] if each["name"] == "dns_allowlist")
