"""Provides a failover pair with keepalived, between one client and one server.

Bridges in the client's and the server's namespace are the switches. Node 1 runs in native mode, and node 2 in generic mode.
"""
import contextlib
import json
import os
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Any, Self

from lab import ipv6
from lab.appliance import Appliance, Process, eventually, shell
from lab.hosts import CLIENT, FAR, SERVER
from lab.network_daemons import addresses_of, enable_ipv6, ip

GATEWAY, PUBLIC = "10.0.0.1", "203.0.113.100"
VIRTUAL = {"inside": (GATEWAY, ipv6.INSIDE), "outside": (PUBLIC, ipv6.OUTSIDE)}
TIMEOUT_S = 60


class Gateway(Appliance):
    keepalived: Process

    def __init__(self, name: str, number: int, **dataplane: Any):
        ports = [{"interface": side, "side": side, "mode": "native" if number == 1 else "generic"} for side in VIRTUAL]
        super().__init__(f"{name}-{number}", start=False, **{"ipv6": True, "ports": ports, "flow_lines": 1 << 16, **dataplane})
        self.number, self.floating = number, VIRTUAL
        self.config |= {"dns": {"upstreams": [FAR]}, "secrets": {"directory": str(self.directory / "secrets")},
                        "server": {"name": f"gate{number}"}, "storage": {"free_space_min_mib": 16}}
        self.keepalived_config = self.directory / "keepalived.conf"

    def write_config(self, config: Any = None) -> Path:
        """Keeps the section that `pair setup` has appended."""
        path = self.directory / "config.yaml"
        section = "".join(path.read_text().partition("pair:\n")[1:]) if path.exists() else ""
        path.write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in self.config.items()) + section)
        return path

    def set_up(self, *more: object) -> subprocess.CompletedProcess[str]:
        addresses = [f"--{side}-address={address}" for side, listed in self.floating.items() for address in listed]
        return self.gate.run(*self.ctl_words("pair", "setup", "--node", self.number, "--peer", f"10.0.0.{253 - self.number}", *addresses,
                                             "--config", self.write_config(), "--keepalived-config", self.keepalived_config, *more))

    def start_keepalived(self) -> None:
        run = self.directory / "run"
        run.mkdir(exist_ok=True)
        self.keepalived = Process(self.gate, ["keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp", "--use-file",
                                              self.keepalived_config, "--pid", run / "keepalived.pid", "--vrrp_pid", run / "vrrp.pid",
                                              "--bfd_pid", run / "bfd.pid", "--checkers_pid", run / "checkers.pid"], self.log_file)

    def virtual_addresses(self) -> set[str]:
        return {address for side in VIRTUAL for address in addresses_of(self.gate, side) & set(VIRTUAL[side])}

    def pair_status(self) -> dict[str, Any]:
        return json.loads(self.ctl_run("-o", "json", "pair", "status").stdout or "{}")

    def pids(self) -> list[int]:
        return [int(word) for word in shell(f"ip netns pids {self.gate.namespace}").split() if int(word) != os.getpid()]

    def power_off(self) -> None:
        """Only the disk keeps its content."""
        while pids := self.pids():
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
        for process in filter(None, (self.daemon, getattr(self, "keepalived", None))):
            process.kill()
        for folder in (self.bpffs, self.directory / "run"):
            shutil.rmtree(folder, ignore_errors=True)
        floating = [address for listed in self.floating.values() for address in listed]
        commands = [f"{command} dev {port['interface']}" for port in self.config["dataplane"]["ports"]
                    for command in ("neighbour flush", *(f"address flush to {address}" for address in floating if hasattr(self, "keepalived")))]
        self.gate.run("ip", "-force", "-batch", "-", input="\n".join([*commands, "address flush dev lo to 127.77.0.0/16"]))
        self.gate.run("tc", "-force", "-batch", "-", input="\n".join(f"qdisc delete dev {port['interface']} clsact" for port in self.config["dataplane"]["ports"]))


class Pair(contextlib.ExitStack):
    def __init__(self, name: str, **dataplane: Any):
        super().__init__()
        self.first, self.second = self.nodes = [Gateway(name, number, **dataplane) for number in (1, 2)]
        self.client, self.internet = self.first.client, self.first.internet

    def __enter__(self) -> Self:
        for node in self.nodes:
            self.enter_context(node)
            self.callback(node.power_off)
        for host, spare, addresses in ((self.client, self.second.client, (CLIENT, ipv6.CLIENT)), (self.internet, self.second.internet, (SERVER, ipv6.ROUTER))):
            ip(spare, f"link set eth0 netns {host.namespace} name eth1")
            ip(host, "address flush dev eth0", "link add lan address 02:00:00:00:03:01 up type bridge mcast_snooping 0",
               "link set eth0 master lan arp off", "link set eth1 master lan arp off up")
            enable_ipv6(host, "lan", "lo")
            ip(host, f"address add {addresses[0]}/24 dev lan", f"address add {addresses[1]}/64 dev lan")
            shell(f"nw_enable_redirect {host.namespace}:eth1")
        ip(self.client, f"route add default via {GATEWAY}", f"route add default via {ipv6.INSIDE}")
        ip(self.internet, f"address add {ipv6.FAR}/128 dev lo", f"route add 2001:db8:1::/64 via {ipv6.OUTSIDE}")
        for node in self.nodes:
            n = node.number
            ip(node.gate, f"link set inside address 02:00:00:00:01:f{n}", f"link set outside address 02:00:00:00:02:f{n}",
               "address flush dev inside", "address flush dev outside")
            enable_ipv6(node.gate, *VIRTUAL)
            ip(node.gate, f"address add 10.0.0.25{n}/24 dev inside", f"address add 2001:db8:1::25{n}/64 dev inside",
               f"address add 203.0.113.{n}/24 dev outside", f"address add 2001:db8:2::25{n}/64 dev outside",
               f"route add default via {SERVER}", f"route add default via {ipv6.ROUTER}")
        return self

    def set_up(self) -> None:
        for done in (self.first.set_up(), self.second.set_up("--key-file", self.first.directory / "secrets/pair")):
            assert done.returncode == 0, done.stderr

    def start(self, policy: Any = None) -> None:
        self.set_up()
        for node in self.nodes:
            self.boot(node)
        eventually(lambda: self.first.pair_status().get("in_sync"), "the nodes meet", TIMEOUT_S)
        if policy:
            self.first.apply(policy)
        self.await_healthy()
        for node in self.nodes:
            node.check_mode()

    def connect(self, node: Gateway, is_connected: bool) -> None:
        """The switches start or stop forwarding for the node. Its carrier stays."""
        for host in (self.client, self.internet):
            ip(host, f"link set eth{node.number - 1} {'master lan' if is_connected else 'nomaster'}")

    def boot(self, node: Gateway) -> None:
        self.connect(node, True)
        node.launch()
        node.start_keepalived()

    def await_active(self, node: Gateway) -> None:
        with node._log_on_failure():
            eventually(lambda: len(node.virtual_addresses()) == sum(map(len, VIRTUAL.values())), f"node {node.number} is active", TIMEOUT_S)

    def await_healthy(self) -> None:
        """Node 1 is active, node 2 can take over, and both say so."""
        def is_healthy(node: Gateway) -> bool:
            status, active = node.pair_status(), "self" if node is self.first else "peer"
            return bool(status.get("in_sync") and status["peer"]["ready"]
                        and [side for side in ("self", "peer") if status[side]["role"] == "active"] == [active])
        self.await_active(self.first)
        for node in self.nodes:
            try:
                eventually(lambda node=node: is_healthy(node), "in sync, with node 1 as the only active node", TIMEOUT_S)
            except AssertionError as failure:
                for each in self.nodes:
                    failure.add_note(f"node {each.number}: {each.pair_status()}\n{each.http('/ready')}\n{each.log()[-3000:]}")
                raise
        eventually(lambda: not self.second.virtual_addresses(), "node 2 is the standby")
