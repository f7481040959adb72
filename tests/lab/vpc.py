"""Imitates a cloud network in namespaces. It has no route to anything else.

    client 10.0.1.10 ────────────┐
    zone a 10.0.0.11, … ─────────┼─ [router] ── 1:1 NAT ── [internet] 198.51.100.10
    zone b 10.0.2.12, … ─────────┘  resolver 10.0.0.2

As in a real cloud, each instance has one card, and the router answers all ARP requests. Multicast goes nowhere, and
gratuitous ARP has no effect. Only `route`, `assign` and `associate` move traffic.
"""
import contextlib
import ipaddress
import os
import shutil
import signal
import socket
import ssl
from typing import Any, Self

import yaml

from lab import dns_proxy
from lab.appliance import ROOT, SCRATCH, Appliance, Process, shell
from lab.certificates import certify
from lab.hosts import FAR, Host, TcpServer, UdpServer, answer_lines, ask
from lab.network_daemons import ip
from lab.origins import Origin, server_context

NETWORK, CLIENTS, CLIENT, RESOLVER = "10.0.0.0/16", "10.0.1.0/24", "10.0.1.10", "10.0.0.2"
ZONES = {"10.0.0.0/24": "a", CLIENTS: "a", "10.0.2.0/24": "b"}
EVERYWHERE, CLIENT_TABLE = "0.0.0.0/0", 100
LINES, HTTP, HTTPS, NAME = 7, 80, 443, "www.allowed.test"
POLICY = {"default_policy": "deny", "source_groups": [{"id": "clients", "mode": "enforce", "sources": {"cidrs": [CLIENTS]}, "rules": [
    {"id": "servers", "action": "allow", "match": {"proto": ["tcp", "udp"], "dst_ports": [LINES, HTTP, HTTPS]}}]}]}
_ROUTER_OUTSIDE, _INTERNET = "203.0.113.253", "203.0.113.254"
_RULES = f"""table ip cloud {{
    map to_public {{ type ipv4_addr : ipv4_addr; }}
    map to_private {{ type ipv4_addr : ipv4_addr; }}
    set separated {{ type ipv4_addr . ipv4_addr; }}
    chain arriving {{ type filter hook prerouting priority raw; iifname internet ip daddr set ip daddr map @to_private; }}
    chain forwarded {{ type filter hook forward priority 0; ip saddr . ip daddr @separated drop; }}
    chain leaving {{ type filter hook postrouting priority 0
        oifname internet ip saddr set ip saddr map @to_public
        oifname internet ip saddr {NETWORK} drop
    }}
}}"""


def public_of(address: str) -> str:
    return f"203.0.113.{address.rpartition('.')[2]}"


def subnet_of(address: str) -> str:
    return str(ipaddress.ip_network(f"{address}/24", strict=False))


def router_of(address: str) -> str:
    return f"{address.rpartition('.')[0]}.1"


def mac_of(address: str) -> str:
    return f"02:00:{socket.inet_aton(address).hex(':')}"


def _remove(host: Host) -> None:
    if not os.path.exists(f"/run/netns/{host.namespace}"):
        return
    while pids := [int(word) for word in shell(f"ip netns pids {host.namespace}").split() if int(word) != os.getpid()]:
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
    shell(f"ip netns delete {host.namespace}")


class Gateway(Appliance):
    """An instance that runs neuwerkd on its one card."""

    def __init__(self, vpc: Vpc, name: str, address: str, mode: str, **dataplane: Any):
        super().__init__(f"{vpc.name}-{name}", "one-arm", start=False, **{
            "ports": [{"interface": "eth0", "side": "both", "mode": mode}], "flow_lines": 1 << 16, "host_services": [{"proto": "icmp"}], **dataplane})
        self.vpc, self.name, self.address, self.public, self.mac = vpc, name, address, public_of(address), mac_of(address)
        self.gate, self.client, self.internet = vpc.host(name, address), vpc.client, vpc.internet
        self.outside, self.interfaces = "eth0", ["eth0"]
        self.config |= {"server": {"name": name}, "policy": {"internal_cidr": CLIENTS}, "dns": {"upstreams": [RESOLVER]},
                        "secrets": {"directory": str(self.directory / "secrets")}, "storage": {"free_space_min_mib": 16}}
        self._processes: list[Process] = []
        self._is_terminated = False
        self._erase_disk()
        shell(f"nw_bpffs_up {self.bpffs.parent}")
        if mode == "native":
            shell(f"nw_enable_transmit {vpc.router.namespace}:to-{name}")

    def _erase_disk(self) -> None:
        shell(f"nw_bpffs_down {self.bpffs.parent}")
        shutil.rmtree(self.directory, ignore_errors=True)

    def configure_as_printed(self, *examples: str) -> None:
        """Replaces the lab's settings by those of the image's example `one-arm`, and then by the sections of `examples`."""
        config, policy = (each["content"] for each in yaml.safe_load((ROOT / "vm-images/examples/one-arm/user-data").read_text())["write_files"])
        (self.directory / "policy.yaml").write_text(policy)
        self.config = {key: self.config[key] for key in ("paths", "secrets")}
        for text in (config.replace("/etc/neuwerk", str(self.directory)), *examples):
            self.config |= yaml.safe_load(text.replace("ens5", "eth0"))
        self.falls_back = True  # The card is a veth.

    def admit(self, *host_services: dict[str, Any]) -> None:
        self.config["dataplane"]["host_services"] += host_services

    def put_secret(self, name: str, text: str) -> None:
        file = self.directory / "secrets" / name
        file.parent.mkdir(0o700, exist_ok=True)
        file.touch(0o600)
        file.write_text(text)

    def spawn(self, *words: object) -> Process:
        self._processes.append(Process(self.gate, words, self.log_file))
        return self._processes[-1]

    def terminate(self) -> None:
        """The instance vanishes without a packet. Its log stays readable until a replacement starts."""
        if self._is_terminated:
            return
        self._is_terminated = True
        self.vpc.unplug(self.address)
        _remove(self.gate)
        for process in filter(None, [self.daemon, *self._processes]):
            process.kill()

    def down(self) -> None:
        self.terminate()
        self._erase_disk()


class Vpc(contextlib.ExitStack):
    def __init__(self, name: str, mtu: int = 9001):
        super().__init__()
        self.name, self.mtu, self.directory = name, mtu, SCRATCH / f"nw-e2e-{name}"
        self.routes: dict[str, list[str]] = {}  # destination -> primary addresses
        self.secondaries: dict[str, str] = {}  # secondary -> primary address
        self.publics: dict[str, str] = {}  # public -> private address
        self._devices: dict[str, str] = {}  # primary address -> the router's device
        self._addressed: set[str] = set()

    def __enter__(self) -> Self:
        try:
            self.callback(shutil.rmtree, self.directory, ignore_errors=True)
            self.directory.mkdir(parents=True, exist_ok=True)
            self._build_network()
            self._start_servers()
        except BaseException:
            self.close()
            raise
        return self

    def _namespace(self, name: str) -> Host:
        host = Host(f"nw-e2e-{self.name}-{name}")
        _remove(host)
        self.callback(_remove, host)
        shell(f"nw_namespace {host.namespace}")
        return host

    def _build_network(self) -> None:
        self.router, self.internet = self._namespace("router"), self._namespace("internet")
        self.router.run("sysctl", "-w", "net.ipv4.ip_forward=1", "net.ipv4.conf.all.proxy_arp=1", "net.ipv4.fib_multipath_hash_policy=3",
                        "net.ipv4.fib_multipath_hash_fields=0x0037",  # addresses, protocol and ports
                        *(f"net.ipv4.conf.{which}.{key}=0" for which in ("all", "default") for key in ("rp_filter", "send_redirects")), check=True)
        shell(f"nw_cable {self.router.namespace} internet - {self.internet.namespace} eth0 -")
        ip(self.router, f"address add {_ROUTER_OUTSIDE}/30 dev internet", f"address add {RESOLVER}/32 dev lo", f"route add default via {_INTERNET}",
           f"route add unreachable {NETWORK}", f"route add throw {NETWORK} table {CLIENT_TABLE}",
           f"route add blackhole default metric 9 table {CLIENT_TABLE}", f"rule add iif to-client lookup {CLIENT_TABLE} priority 100")
        ip(self.internet, f"address add {_INTERNET}/30 dev eth0", f"address add {FAR}/32 dev lo", f"route add local {dns_proxy.WORLD} dev lo",
           f"route add default via {_ROUTER_OUTSIDE}")
        self._nft(_RULES)
        self.client = self.host("client", CLIENT)

    def _start_servers(self) -> None:
        root = certify(self.directory, "root")
        self.trust = ssl.create_default_context(cafile=root.path)
        tls = server_context(certify(self.directory, "origin", root, [NAME]))
        self.resolver = dns_proxy.Upstream(self.router, address=RESOLVER)
        self.named = self.resolver.add(NAME, ttl_s=3600)
        self.origin = Origin(self.internet, HTTP)
        for server in (self.resolver, self.origin, TcpServer(self.internet, LINES, answer_lines), UdpServer(self.internet, LINES),
                       TcpServer(self.internet, HTTPS, answer_lines, tls)):
            self.callback(server.close)

    def _nft(self, text: str) -> None:
        self.router.run("nft", "-f", "-", input=text, check=True)

    def host(self, name: str, address: str) -> Host:
        """Makes an instance with the card eth0. The router's device is called to-NAME."""
        host, device = self._namespace(name), f"to-{name}"
        shell(f"nw_cable {self.router.namespace} {device} - {host.namespace} eth0 {mac_of(address)}; "
              f"nw_enable_redirect {self.router.namespace}:{device} {host.namespace}:eth0")
        ip(host, f"link set eth0 mtu {self.mtu}", f"address add {address}/24 dev eth0", f"route add default via {router_of(address)}")
        self.plug_in(device, address, mac_of(address))
        return host

    def plug_in(self, device: str, address: str, mac: str) -> None:
        """The router's device leads to the card with this address and MAC."""
        self.router.run("sysctl", "-w", f"net.ipv4.neigh.{device}.proxy_delay=0", check=True)
        ip(self.router, f"link set {device} mtu {self.mtu} address {mac_of(router_of(address))}", f"address add {router_of(address)}/32 dev {device}",
           f"route add {address} dev {device}", f"neighbour replace {address} lladdr {mac} dev {device} nud permanent")
        self._devices[address] = device
        self._write_routes()

    def gateway(self, name: str, address: str, mode: str = "generic", **dataplane: Any) -> Gateway:
        """A replacement at the same address keeps what points at the card."""
        made = Gateway(self, name, address, mode, **dataplane)
        self.callback(made.down)
        if address not in self._addressed:
            self._addressed.add(address)
            self.associate(made.public, address)
        return made

    def unplug(self, address: str) -> None:
        ip(self.router, f"link delete {self._devices.pop(address)}")
        self._write_routes()

    def _write_routes(self) -> None:
        """A route to an instance that has ended is a black hole."""
        def command(destination: str, addresses: list[str], table: object) -> str:
            hops = [f"nexthop via {each} dev {self._devices[each]} onlink" for each in addresses if each in self._devices]
            return f"route replace {'' if hops else 'blackhole '}{destination} table {table} {' '.join(hops)}"
        ip(self.router, *(command(destination, addresses, CLIENT_TABLE) for destination, addresses in list(self.routes.items())),
           *(command(secondary, [primary], "main") for secondary, primary in list(self.secondaries.items())))

    def route(self, *gateways: Gateway, to: str = EVERYWHERE) -> None:
        """Sets a route of the clients' table. Several gateways share it by the 5-tuple, and none makes it a black hole."""
        self.routes[to] = [each.address for each in gateways]
        self._write_routes()

    def assign(self, secondary: str, gateway: Gateway) -> None:
        self.secondaries[secondary] = gateway.address
        self._write_routes()

    def associate(self, public: str, private: str) -> None:
        """Translates between the addresses without state, as an internet gateway does. `private` loses its earlier public address."""
        self.publics = {outer: inner for outer, inner in self.publics.items() if inner != private} | {public: private}
        self._nft("flush map ip cloud to_public\nflush map ip cloud to_private\n" + "".join(
            f"add element ip cloud to_public {{ {inner} : {outer} }}\nadd element ip cloud to_private {{ {outer} : {inner} }}\n"
            for outer, inner in self.publics.items()))

    def split(self, one: Gateway, other: Gateway) -> None:
        """The gateways lose each other. Both still reach everything else."""
        self._nft(f"add element ip cloud separated {{ {one.address} . {other.address}, {other.address} . {one.address} }}")

    def heal(self) -> None:
        self._nft("flush set ip cloud separated")

    def visit(self, address: str = FAR, timeout_s: float = 1) -> str:
        """Returns the source address that the server saw, or "" if the connection failed."""
        with contextlib.suppress(OSError), self.client.connect((address, LINES), timeout_s=timeout_s) as connection:
            connection.settimeout(timeout_s)
            return str(ask(connection, "hello")[0])
        return ""
