"""Runs neuwerkd as a member of fabrics: without data ports on a Lan, or as a whole appliance of a cluster."""
import contextlib
import http.client
import json
import secrets
import shutil
import socket
import ssl
import unittest
from collections.abc import Iterable, Iterator
from typing import Any, Self

from lab.appliance import BINARIES, Process, eventually
from lab.cluster import NETWORK, Cluster, Node
from lab.fabric_members import PORT, SEED_COUNT, Lan, address_of
from lab.hosts import Host

Json = dict[str, Any]
KEY = secrets.token_hex(32)
PATIENCE_S = 60
API_PORT = 8443
CACHE = {"caches": [{"name": "data", "type": "cluster", "cluster": {"name": "f"}}, {"name": "own"}]}
SESSIONS = {"session": {"store": {"type": "cluster", "cluster": {"name": "f"}}}}
ETH_P_ALL = 3
UDP_PAYLOAD_AT = 14 + 20 + 8


def fabric(peers: Iterable[str], name: str = "f", port: int = PORT, psk: str | list[str] = KEY, **more: Any) -> Json:
    """An entry of `clusters`."""
    nodes = [{"endpoints": {"membership": f"/ip4/{peer}/tcp/{port}"}} for peer in peers]
    return {"name": name, "encryption": {"psk": psk}, "discovery": {"method": "static", "static": {"nodes": nodes}},
            "addresses": {"membership": f"/ip4/0.0.0.0/tcp/{port}", "data": f"/ip4/0.0.0.0/tcp/{port + 1}"}, **more}


def seeded(**more: Any) -> Json:
    return fabric(map(address_of, range(SEED_COUNT)), **more)


class Daemon(Node):
    """A standalone node without data ports."""
    daemon: Process

    def __init__(self, lan: Lan, index: int, **config: Any):  # sets only the fields that Appliance's queries need
        self.gate, self.address, self.prefix = lan.hosts[index], address_of(index), f"node {index}"
        self.directory = lan.folder / str(index)
        self.log_file, self.socket = self.directory / "log", self.directory / "run" / "neuwerkd.sock"
        self.directory.mkdir(exist_ok=True)
        self.config = {"paths": {part: str(self.directory / part) for part in ("state", "run", "bpffs")},
                       "server": {"name": f"n{index}"}, "storage": {"free_space_min_mib": 16},
                       "secrets": {"directory": str(self.directory)}, **config}
        self.config["http"] = {"bind": f"{self.address}:{API_PORT}", **config.get("http", {})}
        lan.callback(self.kill)

    def kill(self) -> None:
        if hasattr(self, "daemon"):
            self.daemon.kill()

    def up(self, *words: object) -> Self:
        """`words` precede the program on the command line. config.toml is used if it exists."""
        toml = self.directory / "config.toml"
        self.daemon = Process(self.gate, [*words, BINARIES / "neuwerkd", "--config", toml if toml.exists() else self.write_config()],
                              self.log_file)
        with self._log_on_failure():
            eventually(lambda: self.api("GET", "/api/v1/fabrics")[0] == 200 or not self.daemon.is_running(), "up", PATIENCE_S)
            assert self.daemon.is_running()
        return self

    def take_records_of(self, other: Daemon) -> Self:
        """Copies the store of the stopped node `other`, as if both were members of one cluster."""
        shutil.copytree(other.directory / "state", self.directory / "state",
                        ignore=shutil.ignore_patterns("fabric", "node_id", "http-tls"))
        return self


def cluster_in_fabric(name: str) -> Cluster:
    """Three appliances."""
    def prepare(node: Node) -> None:
        node.config |= {"clusters": [fabric(f"{NETWORK}.{10 + number}" for number in (1, 2, 3))], **SESSIONS, **CACHE,
                        "server": {"name": f"fw{node.number}", "zone": f"zone-{node.number}"}, "http": {"bind": f"{node.address}:{API_PORT}"}}
    return Cluster(name, 3, prepare)


def passes(node: Node, address: str, patience_s: float = 15) -> bool:
    """Returns whether the node's client reaches port 80 of the address."""
    with contextlib.suppress(OSError), node.client.connect((address, 80), timeout_s=patience_s):
        return True
    return False


def plane_of(node: Node) -> Json:
    return node.api("GET", "/api/v1/fabrics")[1] or {"fabrics": [], "warnings": []}


def view_of(node: Node, name: str = "f") -> Json:
    return next((each for each in plane_of(node)["fabrics"] if each["name"] == name), {"members": [], "state": ""})


def states_of(node: Node, name: str = "f") -> list[str]:
    return sorted(member["state"] for member in view_of(node, name)["members"])


def await_whole(nodes: list[Any], name: str = "f", patience_s: float = PATIENCE_S) -> None:
    """Waits until each node sees exactly these members alive, and has their records."""
    for node in nodes:
        with node._log_on_failure():
            eventually(lambda node=node: len(nodes) == sum(each["state"] == "alive" and each["name"] != ""
                                                           for each in view_of(node, name)["members"]),
                       f"{node.prefix} sees {len(nodes)} in {name}", patience_s)


def await_warning(node: Node, words: str) -> None:
    with node._log_on_failure():
        eventually(lambda: words in " ".join(plane_of(node)["warnings"]), f"a warning: {words}", PATIENCE_S)


def put(node: Node, key: str, value: str, query: str = "") -> None:
    status, body, _ = node.api("PUT", f"/api/v1/caches/data/{key}{query}", value)
    assert status == 204, (status, body)


def get(node: Node, key: str) -> Any:
    status, body, _ = node.api("GET", f"/api/v1/caches/data/{key}")
    return body if status == 200 else None


def await_value(nodes: list[Any], key: str, value: str | None, patience_s: float = 30) -> None:
    eventually(lambda: all(get(each, key) == value for each in nodes), f"all read {key}", patience_s)


def blocks_of(node: Node) -> list[str]:
    return [each["network"] for each in node.api("GET", "/api/v1/blocks")[1]]


def mint(node: Node, sub: str = "operator", roles: str = "admin") -> str:
    return node.ctl("auth", "token", "mint", "--sub", sub, "--roles", roles)["token"]


class Browser(contextlib.closing):
    """One HTTPS connection, made from `host`."""

    def __init__(self, host: Host, address: str, port: int = API_PORT):
        self._connection = http.client.HTTPSConnection(address, port, timeout=30, context=ssl._create_unverified_context())
        super().__init__(self._connection)
        with host.entered():
            self._connection.connect()

    def __enter__(self) -> Self:
        return self

    def ask(self, method: str, path: str, body: object = None, **headers: str) -> tuple[int, Any, http.client.HTTPMessage]:
        self._connection.request(method, "/api/v1" + path, None if body is None else json.dumps(body),
                                 {name.replace("_", "-"): value for name, value in headers.items()})
        reply = self._connection.getresponse()
        return reply.status, json.loads(reply.read() or "null"), reply.headers

    def log_in(self, token: str) -> str:
        status, body, headers = self.ask("POST", "/auth/token-login", {"token": token})
        assert status == 200, (status, body)
        return headers["set-cookie"].partition(";")[0]

    def status(self, token: str = "", cookie: str = "") -> int:
        return self.ask("GET", "/auth/whoami", **({"cookie": cookie} if cookie else {"authorization": f"Bearer {token}"}))[0]


def browser_at(node: Node) -> Browser:
    return Browser(node.gate, node.address)


def status_at(node: Node, token: str = "", cookie: str = "") -> int:
    with browser_at(node) as browser:
        return browser.status(token, cookie)


@contextlib.contextmanager
def capture(host: Host, interface: str) -> Iterator[list[bytes]]:
    """Captures frames. The result is complete when the block ends."""
    frames: list[bytes] = []
    with host.entered():
        tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
    with tap:
        tap.setsockopt(socket.SOL_SOCKET, 33, 64 << 20)  # SO_RCVBUFFORCE
        tap.bind((interface, ETH_P_ALL))
        yield frames
        with contextlib.suppress(BlockingIOError):
            while True:
                frames.append(tap.recv(1 << 16, socket.MSG_DONTWAIT))


def datagrams_to(frames: list[bytes], address: str, port: int = PORT) -> list[bytes]:
    wanted = socket.inet_aton(address)
    return [frame[UDP_PAYLOAD_AT:] for frame in frames if frame[12:14] == b"\x08\x00" and frame[23] == socket.IPPROTO_UDP
            and frame[30:34] == wanted and int.from_bytes(frame[36:38]) == port]


class LanTest(unittest.TestCase):
    """A Lan for each test; the logs are printed after a failure."""

    def start(self, *configs: Json, spare: int = 0) -> list[Daemon]:
        return [node.up() for node in self.prepare(*configs, spare=spare)]

    def prepare(self, *configs: Json, spare: int = 0) -> list[Daemon]:
        self.lan = self.enterContext(Lan(type(self).__name__.lower(), len(configs) + spare))
        self.nodes = [Daemon(self.lan, index, **config) for index, config in enumerate(configs)]
        return self.nodes

    def tearDown(self) -> None:
        result = self._outcome.result
        if any(test is self for test, _ in result.failures + result.errors):
            for node in self.nodes:
                print(f"--- log of {node.prefix}\n{node.log()[-2500:]}---", flush=True)
