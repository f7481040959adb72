"""Provides several active gateways behind a Linux router, with BIRD and the configuration that the packages ship.

    client 10.0.1.10 ── [router] 10.0.0.1 ─┬─ 10.0.0.11 [node 1] 203.0.113.11 ─┬─ 203.0.113.1 [internet]
                                           └─ 10.0.0.12 [node 2] 203.0.113.12 ─┘

    with ActiveGateways("name", "leaderless", count=3) as site:
        site.start(policy)
        site.client.connect((site.resolve(fresh_name()), ECHO))

Odd nodes run in native mode and even nodes in generic mode, unless NW_PORT_MODE or `ports` says otherwise.
"""
import contextlib
import itertools
import json
import os
import secrets
import shutil
import signal
import socket
from collections.abc import Iterable
from typing import Any, Self

from lab import dns_proxy
from lab.appliance import MODE, SCRATCH, Process, eventually, shell
from lab.bird import PACKAGING, SHIPPED, Bird, Service, configuration
from lab.certificates import certify, self_signed
from lab.fabric_daemons import await_whole, fabric
from lab.fleet import Machine
from lab.hosts import FAR, Host, TcpServer, answer_lines
from lab.network_daemons import enable_ipv6, ip
from lab.socket_store import SocketStore

Json = dict[str, Any]
MODES = ("raft", "leaderless", "data-planes")
CLIENT, CLIENTS, ROUTER, NODES, UPLINK = "10.0.1.10", "10.0.1.0/24", "10.0.0.1", "10.0.0.0/24", "203.0.113.1"
CLIENT6, CLIENTS6, ROUTER6, UPLINK6, FAR6 = "2001:db8:1::10", "2001:db8:1::/64", "2001:db8::1", "2001:db8:2::1", "2001:db8:f::10"
RESOLVER = "10.0.53.53"  # Every node has this address, and the router's default route leads to it.
ECHO, FABRIC_PORT, TIMEOUT_S = 7, 9450, 60
CONTROL_PLANE_NUMBER = 90
RESILIENT_PROTOCOL = "78"  # marks the route of neuwerk-resilient-ecmp
_names = itertools.count(1)


def fresh_name(domain: str = "allowed.test") -> str:
    """Returns a name with an address that no earlier name had."""
    return f"n{next(_names)}.{domain}"


def address_of(name: str) -> str:
    return socket.inet_ntoa((0x64800000 + int(name.partition(".")[0][1:])).to_bytes(4))  # in dns_proxy.WORLD


def _answer(asked: bytes, _unknown: bytes) -> list[bytes]:
    address = address_of(asked[13:13 + asked[12]].decode())
    return [dns_proxy.response(asked, [b"\xc0\x0c" + dns_proxy.address_record("", address, 3600)[1:]])]


def policy(default_action: str = "deny", *more: Json) -> Json:
    """Allows the port ECHO of the names below allowed.test, and of FAR and FAR6."""
    rules = [{"id": "names", "action": "allow", "match": {"proto": "tcp", "dst_ports": [ECHO], "hosts": ["*.allowed.test"]}},
             {"id": "far", "action": "allow", "match": {"proto": "tcp", "dst_ports": [ECHO], "dst_cidrs": [f"{FAR}/32", f"{FAR6}/128"]}}]
    return {"default_policy": "deny", "source_groups": [{
        "id": "clients", "mode": "enforce", "sources": {"cidrs": [CLIENTS, CLIENTS6]}, "rules": [*rules, *more], "default_action": default_action}]}


def _kill_processes(host: Host) -> None:
    while pids := [int(word) for word in shell(f"ip netns pids {host.namespace}").split() if int(word) != os.getpid()]:
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)


class Gateway(Machine):
    """Node n has the addresses that end in 10+n."""
    bird: Bird
    announcer: Service
    _sockets: SocketStore | None = None

    def __init__(self, site: ActiveGateways, number: int, **dataplane: Any):
        mode = MODE or {"mode": "native" if number % 2 else "generic"}
        services = [("tcp", 179), ("udp", 3784), ("tcp", FABRIC_PORT), ("udp", FABRIC_PORT), ("tcp", 9600), ("tcp", 9601)]
        host_services = [{"proto": proto, "port": port, "side": "inside", "sources": [NODES]} for proto, port in services]
        if site.has_ipv6:
            host_services += [{"proto": proto, "port": port, "sources": [ROUTER6, UPLINK6]} for proto, port in services[:2]]
        super().__init__(f"{site.name}-", number, **{
            "ports": [{"interface": side, "side": side, **mode} for side in ("inside", "outside")], "flow_lines": 1 << 16,
            "host_services": host_services, "ipv6": site.has_ipv6, **dataplane})
        self.site, self.client, self.internet = site, site.client, site.internet
        self.address, self.public = f"10.0.0.{10 + number}", f"203.0.113.{10 + number}"
        del self.config["cluster"], self.config["integration"]
        self.config |= {"server": {"name": f"gate{number}", "zone": "site"}, "secrets": {"directory": str(self.directory / "secrets")},
                        "policy": {"internal_cidr": "10.0.0.0/8"},
                        "balancer": {"addresses": [RESOLVER], "drain_idle_secs": 5, "drain_delay_secs": 1},
                        "dns": {"upstreams": [FAR], "client_queries_per_second": 0}}

    def plug_in(self) -> None:
        last, here = 10 + self.number, self.gate.namespace
        self.site.add_host(self.gate)
        self.site.callback(shell, f"nw_bpffs_down {self.bpffs.parent}")
        shell(f"nw_bpffs_down {self.bpffs.parent}; rm -rf {self.directory}; nw_bpffs_up {self.bpffs.parent}")
        for side, switch, address in (("inside", self.site.router, self.address), ("outside", self.internet, self.public)):
            shell(f"nw_cable {here} {side} - {switch.namespace} node{self.number} -; "
                  f"nw_enable_redirect {here}:{side} {switch.namespace}:node{self.number}")
            ip(switch, f"link set node{self.number} master lan")
            ip(self.gate, f"address add {address}/24 dev {side}")
        ip(self.gate, f"route add {CLIENTS} via {ROUTER}", f"route add default via {UPLINK}")
        if self.site.has_ipv6:
            enable_ipv6(self.gate, "inside", "outside")
            ip(self.gate, f"address add 2001:db8::{last}/64 dev inside", f"address add 2001:db8:2::{last}/64 dev outside",
               f"route add {CLIENTS6} via {ROUTER6}", f"route add default via {UPLINK6}")

    def _start_process(self, words: list[object]) -> Process:
        self._sockets = self._sockets or self.site.enter_context(contextlib.closing(SocketStore(self.directory / "notify")))
        return self._sockets.start(self.gate, words, self.log_file)

    def start_bird(self) -> None:
        more = {"PRIORITY": self.number} if self.site.has_ipv6 else {}
        self.bird = Bird(self.gate, self.directory, configuration("node.conf", *["node-ipv6.conf"] * self.site.has_ipv6, NODE=self.address, **more))

    def start_announcer(self, **more: object) -> None:
        environment = {"NEUWERK_ANNOUNCE_PREFIXES": f"0.0.0.0/0 ::/0 {CLIENTS6}"} if self.site.has_ipv6 else {}
        self.announcer = Service(self.gate, PACKAGING / "neuwerk-announce.service", self.directory / "announce.log",
                                 NEUWERK_SOCKET=self.socket, **environment, **more)

    def boot(self) -> None:
        self._connect("master lan")
        self.start_bird()
        self.start_announcer()
        self.launch()

    def restart(self) -> None:
        assert self.stop() == 0
        self.launch()

    def upgrade(self) -> None:
        (self.directory / "run/poller-for").unlink()  # The poller then counts as one of another version.
        self.restart()

    def await_forwarding(self) -> None:
        with self._log_on_failure():
            eventually(lambda: not self.is_running() or self.http("/ready/dataplane")[0] == 200, f"node {self.number} is ready", 2 * TIMEOUT_S)
            assert self.is_running(), f"neuwerkd has ended with {self.daemon.exit_code()}"

    def unplug(self) -> None:
        """The node falls silent. Its links keep their carrier, so only BFD can tell the router."""
        self._connect("nomaster")

    def power_off(self) -> None:
        self.unplug()
        _kill_processes(self.gate)
        for process in (self.daemon, self.bird, self.announcer):
            process.kill()
        if self._sockets:
            self._sockets.close()
        self._sockets = None
        self.gate.run("tc", "-force", "-batch", "-", input="qdisc delete dev inside clsact\nqdisc delete dev outside clsact")
        for family in ("-4", "-6"):
            self.gate.run("ip", family, "route", "flush", "table", "20179")
        for folder in (self.bpffs, self.directory / "run"):
            shutil.rmtree(folder, ignore_errors=True)

    def _connect(self, how: str) -> None:
        for switch in (self.site.router, self.internet):
            ip(switch, f"link set node{self.number} {how}")


class ActiveGateways(contextlib.ExitStack):
    """`mode` is one of MODES. `router_settings` is the environment of neuwerk-resilient-ecmp."""
    control_plane: Gateway
    resilient: Service

    def __init__(self, name: str, mode: str = "leaderless", count: int = 3, has_ipv6: bool = False,
                 router_settings: Json | None = None, **dataplane: Any):
        super().__init__()
        self.name, self.mode, self.has_ipv6, self._router_settings = name, mode, has_ipv6, router_settings or {}
        self.directory = SCRATCH / f"nw-e2e-{name}"
        self.client, self.router, self.internet = (Host(f"nw-e2e-{name}-{host}") for host in ("client", "router", "internet"))
        self.nodes = [Gateway(self, number, **dataplane) for number in range(1, count + 1)]

    def __enter__(self) -> Self:
        try:
            self._build_network()
            for node in self.nodes:
                self._plug_in(node)
            {"raft": self._configure_raft, "leaderless": self._configure_leaderless, "data-planes": self._configure_data_planes}[self.mode]()
            self._start_routers()
            self.upstream = self.enter_context(contextlib.closing(dns_proxy.Upstream(self.internet)))
            self.upstream.act = _answer
            self.server = self.enter_context(contextlib.closing(TcpServer(self.internet, ECHO, answer_lines)))
        except BaseException:
            self.close()
            raise
        return self

    def add_host(self, host: Host) -> None:
        def remove() -> None:
            if os.path.exists(f"/run/netns/{host.namespace}"):
                _kill_processes(host)
                shell(f"ip netns delete {host.namespace}")
        remove()
        self.callback(remove)
        shell(f"nw_namespace {host.namespace}")

    def _plug_in(self, node: Gateway) -> None:
        self.callback(shutil.rmtree, node.directory, ignore_errors=True)
        self.callback(lambda: [getattr(node, name).kill() for name in ("daemon", "bird", "announcer") if getattr(node, name, None)])
        node.plug_in()

    def _build_network(self) -> None:
        self.callback(shutil.rmtree, self.directory, ignore_errors=True)
        (self.directory / "outside").mkdir(parents=True, exist_ok=True)
        for host in (self.client, self.router, self.internet):
            self.add_host(host)
        shell(f"nw_cable {self.client.namespace} eth0 - {self.router.namespace} clients -")
        for number, (host, address) in enumerate(((self.router, ROUTER), (self.internet, UPLINK))):
            ip(host, f"link add lan address 02:00:00:00:04:0{number} up type bridge mcast_snooping 0", f"address add {address}/24 dev lan")
        ip(self.router, "address add 10.0.1.1/24 dev clients")
        ip(self.client, f"address add {CLIENT}/24 dev eth0", "route add default via 10.0.1.1")
        ip(self.internet, f"address add {FAR}/32 dev lo", f"route add local {dns_proxy.WORLD} dev lo")
        self.router.run("sysctl", "-w", "net.ipv4.ip_forward=1", check=True)
        if self.has_ipv6:
            for host, *interfaces in ((self.client, "eth0"), (self.router, "clients", "lan"), (self.internet, "lan")):
                enable_ipv6(host, *interfaces)
            self.router.run("sysctl", "-w", "net.ipv6.conf.all.forwarding=1", check=True)
            ip(self.router, "address add 2001:db8:1::1/64 dev clients", f"address add {ROUTER6}/64 dev lan")
            ip(self.client, f"address add {CLIENT6}/64 dev eth0", "route add default via 2001:db8:1::1")
            ip(self.internet, f"address add {UPLINK6}/64 dev lan", f"address add {FAR6}/128 dev lo")

    def _start_routers(self) -> None:
        files = ["router.conf", *["router-ipv6.conf"] * self.has_ipv6]
        self.bird = Bird(self.router, self.directory, configuration(*files))
        self.callback(self.bird.kill)
        self.start_resilient_hashing()
        if self.has_ipv6:
            outside = configuration(*files, ROUTER=UPLINK, ROUTER_AS=65002, NODES6="2001:db8:2::/64", ROUTED6=CLIENTS6)
            self.callback(Bird(self.internet, self.directory / "outside", outside).kill)

    def start_resilient_hashing(self) -> None:
        self.resilient = Service(self.router, SHIPPED / "neuwerk-resilient-ecmp.service", self.directory / "resilient.log", **self._router_settings)
        self.callback(self.resilient.kill)

    def _join_fabric(self, **more: Any) -> None:
        entry = fabric([node.address for node in self.nodes[:2]], port=FABRIC_PORT, **more)
        del entry["addresses"]["data"]
        for node in self.nodes:
            node.config["fabrics"] = [entry]

    def _configure_leaderless(self) -> None:
        if len(self.nodes) > 1:
            self._join_fabric(records=True)

    def _configure_raft(self) -> None:
        self._join_fabric()
        tokens = json.dumps({"tokens": [{"kid": "k1", "token": f"hex:{secrets.token_hex(32)}"}]})
        for node in self.nodes:
            node.config["cluster"] = {"bind": f"{node.address}:9600"}
            if node is not self.nodes[0]:
                node.config["cluster"]["join_seed"] = f"{self.nodes[0].address}:9601"
            file = node.directory / "state" / "bootstrap-token"
            file.parent.mkdir()
            file.touch(0o600)
            file.write_text(tokens)

    def _configure_data_planes(self) -> None:
        self._join_fabric(event_acl=["members"])
        self.control_plane = control = Gateway(self, CONTROL_PLANE_NUMBER)
        self._plug_in(control)
        del control.config["dataplane"], control.config["dns"], control.config["balancer"]
        ca = self_signed(self.directory, "ca", days=365)
        for node, role, ca_key, address in ((control, "control_plane", "client_ca_file", ":9443"),
                                            *((node, "data_plane", "ca_file", [control.endpoint]) for node in self.nodes)):
            made = certify(self.directory, node.address, ca, [node.address], 365, extensions="basicConstraints=CA:FALSE")
            node.config["cluster"] = {"role": role, role: {
                "address": address, "tls": {"enabled": True, "cert_file": str(made.path), "key_file": str(made.key), ca_key: str(ca.path)}}}
            del node.config["version"]

    def start(self, document: Json, count: int | None = None) -> None:
        """Starts the first `count` nodes, or all. The others can boot() later."""
        nodes = self.nodes[:count]
        if self.mode == "data-planes":
            self.control_plane.up()
        for node in nodes:
            node.boot()
        for node in nodes:
            with node._log_on_failure():
                eventually(lambda node=node: node.http("/health")[0] or not node.is_running(), "started", TIMEOUT_S)
                assert node.is_running(), "neuwerkd ended"
        if len(self.nodes) > 1:
            await_whole(nodes)
        eventually(lambda: all(node.lacks_at_most_a_policy() for node in nodes) or self.mode == "data-planes", "started", TIMEOUT_S)
        self.apply(document)
        self.await_routes(nodes)
        for node in nodes:
            node.check_mode()

    def apply(self, document: Json) -> None:
        """Returns when every running node enforces the policy."""
        running = [node for node in self.nodes if node.is_running()]
        if self.mode == "data-planes":
            version = self.control_plane.push(document)
            for node in running:
                node.await_version(version)
            return
        running[0].apply(document)
        revision = running[0].ctl("policy", "status")["revision"]
        for node in running:
            eventually(lambda node=node: node.ctl("policy", "status")["enforced_revision"] >= revision, "the policy is enforced", TIMEOUT_S)

    def next_hops(self, *selector: str) -> set[str]:
        """Returns the gateways of the default route that the router uses, or of the one that `selector` matches."""
        routes = json.loads(self.router.run("ip", "-4", "-j", "route", "show", "default", *selector, check=True).stdout)
        return {hop["gateway"] for route in routes[:1] for hop in route.get("nexthops", [route]) if "gateway" in hop}

    def await_routes(self, nodes: Iterable[Gateway], timeout_s: float = TIMEOUT_S) -> None:
        """Also waits for the resilient group. BIRD's own route comes first, and its connections move when the group replaces it."""
        wanted = {node.address for node in nodes}
        selector = ("proto", RESILIENT_PROTOCOL) if wanted and self.resilient.is_running() else ()
        try:
            eventually(lambda: self.next_hops(*selector) == wanted, f"the router uses {sorted(wanted)}", timeout_s)
        except AssertionError as failure:
            failure.add_note(f"it uses {sorted(self.next_hops())}\n{self.logs()}")
            raise

    def resolve(self, name: str, server: str = RESOLVER, timeout_s: float = 15) -> str:
        """Returns the address of a name, or "" if the policy denies it."""
        return "".join(dns_proxy.exchange(self.client, dns_proxy.query(name), CLIENT, server, timeout_s).addresses)

    def node_with(self, public: str) -> Gateway:
        return next(node for node in self.nodes if node.public == public)

    def logs(self) -> str:
        files = [*sorted(self.directory.rglob("*.log")), *(file for node in self.nodes for file in sorted(node.directory.glob("*log")))]
        return "".join(f"--- {file}\n{file.read_text(errors='replace')[-1500:]}" for file in files)
