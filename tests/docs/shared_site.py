"""Builds the site of a quick start with several gateways: fresh machines that share a client and an internet host."""
import contextlib
import socket
from typing import Self

from lab.appliance import shell
from lab.guest_site import namespace
from lab.hosts import FAR, TcpServer
from lab.machine import Answer, Machine
from lab.neighbourhood import CLIENT, GATEWAY, DnsServer, start_machine

PREFIX = "nw-docs-site"
SWITCH = f"{PREFIX}-switch"
OUTSIDE, INSIDE, MANAGEMENT = "eth0", "eth1", "eth2"  # Each is also the name of its network's bridge.


class Everywhere(Machine):
    """Stands for a prompt such as `all$`: it types each command on several machines, one after the other."""

    def __init__(self, *machines: Machine):
        self._machines, self.address = machines, ""

    def type(self, *arguments, **options) -> Answer:
        """Returns the first failure, or else the last answer."""
        answers = [machine.type(*arguments, **options) for machine in self._machines]
        return next((answer for answer in answers if answer.code), answers[-1])


class SharedSite(contextlib.ExitStack):
    """Node n has 203.0.113.n outside, and 192.168.9.(10 + n) on the management network. Neuwerk is not installed.

    The client has no route. `request_count` counts the requests that the web server has answered.
    """

    def __init__(self, inside_addresses: list[str], has_management: bool = False):
        super().__init__()
        self._inside_addresses, self._has_management = inside_addresses, has_management
        self._ports: dict[Machine, list[str]] = {}
        self.request_count = 0

    def __enter__(self) -> Self:
        self.enter_context(namespace(SWITCH))
        shell(f"for name in {OUTSIDE} {INSIDE} {MANAGEMENT}; do ip -n {SWITCH} link add $name up type bridge; done")
        internet = self.enter_context(namespace(f"{PREFIX}-internet"))
        self._connect("internet", OUTSIDE, f"{GATEWAY}/24")
        shell(f"ip -n {internet.namespace} address add {FAR}/32 dev lo")
        self.callback(TcpServer(internet, 80, self._serve_requests).close)
        self.callback(DnsServer(internet).close)
        self.enter_context(namespace(f"{PREFIX}-client"))
        self._connect("client", INSIDE, f"{CLIENT}/24")
        self.client = start_machine(self, f"{PREFIX}-client")
        self.nodes = [self._add_node(number, inside) for number, inside in enumerate(self._inside_addresses, 1)]
        return self

    def plug(self, node: Machine, is_plugged: bool) -> None:
        """Plugs in or pulls all cables of the node."""
        shell("; ".join(f"ip -n {SWITCH} link set {port} {'up' if is_plugged else 'down'}" for port in self._ports[node]))

    def add_client_network(self) -> tuple[Machine, Machine]:
        """Gives the client's machine the addresses of a router. Returns it, and a new client behind it."""
        router, client = f"{PREFIX}-client", f"{PREFIX}-routed"
        self.enter_context(namespace(client))
        self.callback(shell, f"nw_end_processes {router}")
        shell(f"""
            ip -n {router} address flush dev {INSIDE}; ip -n {router} address add 10.0.0.1/24 dev {INSIDE}
            nw_cable {client} eth0 - {router} clients -
            ip -n {router} address add 10.0.1.1/24 dev clients
            ip -n {client} address add 10.0.1.10/24 dev eth0; ip -n {client} route add default via 10.0.1.1""")
        routed = start_machine(self, client)
        routed.path("/etc/resolv.conf").write_text("nameserver 10.0.53.53\n")
        return start_machine(self, router, "10.0.0.1"), routed

    def _add_node(self, number: int, inside: str) -> Machine:
        host, management = f"node{number}", f"192.168.9.{10 + number}"
        self.enter_context(namespace(f"{PREFIX}-{host}"))
        self.callback(shell, f"nw_end_processes {PREFIX}-{host}")
        ports = [self._connect(host, OUTSIDE, f"203.0.113.{number}/24"), self._connect(host, INSIDE, f"{inside}/24")]
        if self._has_management:
            ports.append(self._connect(host, MANAGEMENT, f"{management}/24"))
        shell(f"ip -n {PREFIX}-{host} route add default via {GATEWAY}")
        node = start_machine(self, f"{PREFIX}-{host}", management if self._has_management else inside)
        self._ports[node] = ports
        return node

    @staticmethod
    def _connect(host: str, interface: str, address: str) -> str:
        """Returns the port of the switch."""
        port = f"{host}-{interface}"
        shell(f"""
            nw_cable {PREFIX}-{host} {interface} - {SWITCH} {port} -
            ip -n {SWITCH} link set {port} master {interface}
            ip -n {PREFIX}-{host} address add {address} dev {interface}""")
        return port

    def _serve_requests(self, connection: socket.socket, _peer: tuple[str, int]) -> None:
        """Keeps the connection open for further requests."""
        connection.settimeout(None)
        while connection.recv(65536):
            self.request_count += 1
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
