"""Sends the client's traffic through active gateways, and records what happens to it."""
import collections
import contextlib
import json
import socket
import struct
import threading
import time
from typing import Self

from lab.active_gateways import ECHO, ActiveGateways, Gateway, address_of, fresh_name
from lab.hosts import FAR, ask

CLOSED_PORT = 8
TOTAL_RETRANSMISSIONS_AT = 100  # in struct tcp_info
TCP_ESTABLISHED = 1
RESET_TIMEOUT_S = 3


def is_open_by_first_syn(connection: socket.socket) -> bool:
    info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TOTAL_RETRANSMISSIONS_AT + 4)
    return info[0] == TCP_ESTABLISHED and struct.unpack_from("I", info, TOTAL_RETRANSMISSIONS_AT)[0] == 0


def visit(site: ActiveGateways, address: str) -> str:
    """Returns the source address that the server saw, or what went wrong."""
    try:
        with site.client.connect((address, ECHO), timeout_s=5) as connection:
            return ask(connection, "hello")[0] if is_open_by_first_syn(connection) else "lost SYN"
    except OSError as error:
        return type(error).__name__


def slow_members(site: ActiveGateways) -> list[float]:
    """Returns for each running node the number of members for which its DNS answers do not wait."""
    return [node.metric('dns_grant_members{state="slow"}') for node in site.nodes if node.is_running()]


def look_up_and_visit(site: ActiveGateways, count: int, failures_max: int = 10) -> collections.Counter[str]:
    """Resolves new names, and connects at once. The router chooses the node of each query and of each connection."""
    results: collections.Counter[str] = collections.Counter()
    publics = {node.public for node in site.nodes}
    while results.total() < count and sum(number for result, number in results.items() if result not in publics) < failures_max:
        result = visit(site, site.resolve(fresh_name()))
        if result not in publics:
            result += f" at lookup {results.total() + 1}, slow members: {slow_members(site)}"
        results[result] += 1
    return results


def send_syn(site: ActiveGateways, address: str, port: int) -> socket.socket:
    made = site.client.socket(socket.SOCK_STREAM)
    made.setblocking(False)
    made.connect_ex((address, port))
    return made


def outage_s(site: ActiveGateways, begin: float, duration_s: float = 1.5, interval_s: float = 0.01) -> float:
    """Opens connections at a fixed rate. Returns how long after `begin` the last one started that lost its SYN."""
    with contextlib.ExitStack() as stack:
        attempts = []
        while (now := time.monotonic() - begin) < duration_s:
            attempts.append((now, stack.enter_context(send_syn(site, FAR, ECHO))))
            time.sleep(interval_s)
        visit(site, FAR)  # The last attempts have had as much time as this one.
        return max((started for started, each in attempts if not is_open_by_first_syn(each)), default=0.0)


class OpenConnections(contextlib.ExitStack):
    """Holds connections, and knows the node of each."""

    def __init__(self, site: ActiveGateways, count: int, address: str = FAR):
        super().__init__()
        self.nodes: dict[socket.socket, Gateway] = {}
        for _ in range(count):
            connection = self.enter_context(site.client.connect((address, ECHO)))
            self.nodes[connection] = site.node_with(ask(connection, "hello")[0])

    def count_at(self, node: Gateway) -> int:
        return list(self.nodes.values()).count(node)

    def use(self) -> dict[str, collections.Counter[int]]:
        """Sends on each connection. Counts by node number those that are "alive", "reset", or "hanging", and keeps the first kind."""
        results: dict[str, collections.Counter[int]] = collections.defaultdict(collections.Counter)
        for connection, node in list(self.nodes.items()):
            connection.settimeout(RESET_TIMEOUT_S)
            try:
                ask(connection, "again")
                results["alive"][node.number] += 1
            except OSError as error:
                results["reset" if isinstance(error, ConnectionResetError) else "hanging"][node.number] += 1
                del self.nodes[connection]
        return dict(results)


class DeniedTraffic(threading.Thread):
    """Keeps sending SYNs that the policy denies, and counts at the server every packet of them that arrives."""

    def __init__(self, site: ActiveGateways, interval_s: float = 0.02):
        super().__init__(daemon=True)
        self._site, self._interval_s, self._enough, self.sent = site, interval_s, threading.Event(), 0
        denied = fresh_name("denied.test")
        assert not site.resolve(denied)
        self._targets = [(FAR, CLOSED_PORT), (site.resolve(fresh_name()), CLOSED_PORT), (address_of(denied), ECHO)]
        site.internet.run("nft", "-f", "-", check=True, input=f"""table ip leaks {{
            counter arrived {{}}
            chain input {{ type filter hook input priority 0
                tcp dport {CLOSED_PORT} counter name arrived
                ip daddr {address_of(denied)} counter name arrived
            }}
        }}""")

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._enough.set()
        self.join()

    def run(self) -> None:
        while not self._enough.wait(self._interval_s):
            for target in self._targets:
                send_syn(self._site, *target).close()
                self.sent += 1

    def arrived(self) -> int:
        listed = json.loads(self._site.internet.run("nft", "-j", "list", "counter", "ip", "leaks", "arrived", check=True).stdout)
        return listed["nftables"][-1]["counter"]["packets"]
