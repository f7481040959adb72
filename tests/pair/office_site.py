"""Provides a site with an office, a guest network and two uplinks, behind one gateway or behind a pair.

Both forms have the same wiring, so that a fault can be applied to either. The single gateway is node 1.
"""
import contextlib
import json
import socket
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor

from lab.appliance import eventually, rule, shell
from lab.dns_proxy import Upstream, exchange, query
from lab.hosts import CLIENT, FAR, SERVER, TcpServer, answer_lines, ask
from lab.network_daemons import ip
from lab.pair import GATEWAY, PUBLIC, Gateway, Pair
from lab.surroundings import Surroundings

NAME, PORT, WITHDRAWN_PORT = "www.shop.example", 7000, 7001
GUEST, GUEST_GATEWAY, BACKUP_ROUTER, BACKUP_PUBLIC = "10.0.1.2", "10.0.1.1", "198.18.0.10", "198.18.0.100"
PORTS = ("inside", "outside", "guest", "backup")
DEFAULT_ROUTES = {"outside": f"default via {SERVER} metric 100", "backup": f"default via {BACKUP_ROUTER} metric 200"}
PROBE_TIMEOUT_S = 2
Service = tuple[str, str]  # the network, and what its client tries
SERVICES = {(network, kind) for network in ("office", "guests") for kind in ("resolver", "dns", "new", "open")}


def policy(*ports: int) -> dict:
    rules = [rule("name", "allow", hosts=[NAME], dst_ports=[443]), rule("ports", "allow", proto="tcp", dst_ports=list(ports))]
    return {"default_policy": "deny", "source_groups": [{"id": "all", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/23"]}, "rules": rules}]}


class Site(Pair):
    def __init__(self, name: str, is_pair: bool):
        super().__init__(name)
        self.is_pair, self.guests = is_pair, self.second.client
        self.gateways = self.nodes if is_pair else [self.first]
        self.clients = {"office": (self.client, CLIENT, GATEWAY), "guests": (self.guests, GUEST, GUEST_GATEWAY)}
        self._open: dict[str, list[socket.socket]] = {}
        for node in self.nodes:
            node.gate = Surroundings(node.gate.namespace)
            node.floating = {"inside": (GATEWAY, GUEST_GATEWAY), "outside": (PUBLIC, BACKUP_PUBLIC)}
            mode = "native" if node is self.first else "generic"
            node.config["dataplane"] |= {"ipv6": False, "snat": PUBLIC}
            node.config["dataplane"]["ports"] += [{"interface": "guest", "side": "inside", "mode": mode},
                                                  {"interface": "backup", "side": "outside", "mode": mode, "snat": BACKUP_PUBLIC}]

    def __enter__(self):
        super().__enter__()
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self._wire()
            upstream = Upstream(self.internet)
            upstream.add(NAME, FAR)
            for server in (upstream, TcpServer(self.internet, PORT, answer_lines), TcpServer(self.internet, WITHDRAWN_PORT, answer_lines)):
                self.callback(server.close)
            self.callback(self.close_connections)
            if self.is_pair:
                self.start(policy(PORT))
            else:
                self.first.start()
                self.first.apply(policy(PORT))
            on_failure.pop_all()
        return self

    def _wire(self) -> None:
        ip(self.guests, "link add lan up type bridge mcast_snooping 0", f"address add {GUEST}/24 dev lan", f"route add default via {GUEST_GATEWAY}")
        ip(self.internet, "link add backup up type bridge mcast_snooping 0", f"address add {BACKUP_ROUTER}/24 dev backup")
        self.internet.run("sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1", check=True)
        for node in self.gateways:
            node.gate.run("sysctl", "-w", "net.ipv4.conf.all.ignore_routes_with_linkdown=1", check=True)
            ip(node.gate, "address flush dev inside", "route delete default")
            for port in ("guest", "backup"):
                self.add_cable(node, port)
            for port in PORTS:
                self.configure(node, port)

    def switch_port(self, node: Gateway, port: str):
        """Returns the host of the switch, the node's port on it, and its bridge."""
        if port in ("inside", "outside"):
            return self.client if port == "inside" else self.internet, f"eth{node.number - 1}", "lan"
        return (self.guests, f"guest{node.number}", "lan") if port == "guest" else (self.internet, f"backup{node.number}", "backup")

    def add_cable(self, node: Gateway, port: str) -> None:
        host, end, bridge = self.switch_port(node, port)
        shell(f"nw_cable {node.gate.namespace} {port} 02:00:00:00:1{PORTS.index(port)}:f{node.number} {host.namespace} {end} -; "
              f"nw_enable_redirect {host.namespace}:{end} {node.gate.namespace}:{port}")
        ip(host, f"link set {end} master {bridge} arp off")

    def own_address(self, node: Gateway, port: str) -> str:
        host = 250 + node.number if self.is_pair else 1
        return {"inside": f"10.0.0.{host}", "guest": f"10.0.1.{host}", "outside": f"203.0.113.{node.number}", "backup": f"198.18.0.{node.number}"}[port]

    def configure(self, node: Gateway, port: str) -> None:
        """Does what a network manager does when the port comes up."""
        address = self.own_address(node, port)
        ip(node.gate, f"address replace {address}/24 dev {port}", f"route replace {address.rpartition('.')[0]}.0/24 dev {port} src {address}",
           *([f"route replace {DEFAULT_ROUTES[port]}"] if port in DEFAULT_ROUTES else []))

    def active_nodes(self) -> list[int]:
        def addresses(node: Gateway) -> set[str]:
            return {each["local"] for link in json.loads(node.gate.run("ip", "-j", "address").stdout) for each in link["addr_info"]}
        return [node.number for node in self.nodes if addresses(node) & {GATEWAY, GUEST_GATEWAY, PUBLIC, BACKUP_PUBLIC}]

    def await_active(self, node: Gateway) -> None:
        eventually(lambda: self.active_nodes() == [node.number], f"only node {node.number} is active", 60)

    def open_connections(self, count: int) -> None:
        """Each probe of an open connection uses up one."""
        self.close_connections()
        for network, (host, _, _) in self.clients.items():
            self._open[network] = [host.connect((FAR, PORT)) for _ in range(count)]
            for connection in self._open[network]:
                ask(connection, "hello")

    def close_connections(self) -> None:
        for connections in self._open.values():
            while connections:
                connections.pop().close()

    def _attempt(self, service: Service) -> Callable[[], object]:
        network, kind = service
        host, source, resolver = self.clients[network]
        if kind in ("resolver", "dns"):  # The proxy answers a denied name itself.
            return lambda: exchange(host, query(NAME if kind == "dns" else "denied.example"), source, resolver, PROBE_TIMEOUT_S).addresses or kind == "resolver"

        def use() -> object:
            with self._open[network].pop() if kind == "open" else host.connect((FAR, PORT), timeout_s=PROBE_TIMEOUT_S) as connection:
                connection.settimeout(PROBE_TIMEOUT_S)
                return ask(connection, "hello")
        return use

    def working(self, services: Iterable[Service]) -> set[Service]:
        def works(service: Service) -> bool:
            with contextlib.suppress(OSError):
                return bool(self._attempt(service)())
            return False
        tried = list(services)
        with ThreadPoolExecutor(len(SERVICES)) as pool:
            return {service for service, result in zip(tried, pool.map(works, tried), strict=True) if result}

    def forget_neighbours(self) -> None:
        """Hosts do that within a minute."""
        for host in (self.client, self.guests, self.internet):
            ip(host, "neighbour flush all")
