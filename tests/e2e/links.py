"""Injects faults into the ports and neighbours of an appliance, in both forms. Each function causes one fault, holds it for a while
and reverts it. Packets must pass again after it returns."""
import json
import random
import time
from collections.abc import Callable

from lab.appliance import Appliance, shell
from lab.hosts import APPLIANCE, FAR, SERVER

OTHER_OUTSIDE = "203.0.113.77"
OTHER_GATEWAY = "203.0.113.20"  # the same server
INSIDE, CLIENT = "10.0.0.1", "10.0.0.2"
SILENCE = "table netdev silence { chain incoming { type filter hook ingress device eth0 priority 0; drop; }; }"


class Links:
    def __init__(self, appliance: Appliance, seed: int) -> None:
        self.appliance, self.gate = appliance, appliance.gate
        self.is_one_arm = appliance.form == "one-arm"
        self.port = appliance.outside
        self.address = APPLIANCE
        self.random = random.Random(seed)
        # The other end of the outside port's cable.
        self.peer = (f"{appliance.prefix}-switch", "appliance") if self.is_one_arm else (appliance.internet.namespace, "eth0")
        appliance.internet.run("ip", "address", "add", f"{OTHER_GATEWAY}/24", "dev", "eth0", check=True)
        self.ip("route", "add", "default", "via", OTHER_GATEWAY, "table", "100")
        self.all: dict[str, Callable[[], None]] = {
            "carrier": self.carrier, "flush": self.flush, "lease": self.lease, "new address": self.new_address,
            "port made anew": self.recreate_port, "new MAC": self.new_mac, "static neighbour": self.static_neighbour,
            "rule": self.rule, "silent gateway": self.silent_gateway, "detached program": self.detached_program}
        if not self.is_one_arm:
            self.all["inside port made anew"] = self.recreate_inside_port

    def ip(self, *words: str) -> str:
        return self.gate.run("ip", *words, check=True).stdout

    def hold(self, longest_s: float = 0.4) -> None:
        time.sleep(self.random.uniform(0, longest_s))

    def random_mac(self) -> str:
        return "02:00:00:" + bytes(self.random.randrange(256) for _ in range(3)).hex(":")

    def route(self) -> None:
        """Restores the route, as a DHCP client would. The kernel removes it with the last address or the link."""
        self.ip("route", "replace", "default", "via", SERVER)
        self.ip("route", "replace", "default", "via", OTHER_GATEWAY, "table", "100")

    def carrier(self) -> None:
        namespace, interface = self.peer
        shell(f"ip -n {namespace} link set {interface} down")
        self.hold()
        shell(f"ip -n {namespace} link set {interface} up; nw_enable_redirect {namespace}:{interface}")

    def flush(self) -> None:
        self.gate.run("ip", "neigh", "flush", "all")  # fails if the entries reappear too soon

    def lease(self) -> None:
        self.ip("address", "delete", f"{self.address}/24", "dev", self.port)
        self.hold()
        self.ip("address", "add", f"{self.address}/24", "dev", self.port)
        self.route()

    def new_address(self) -> None:
        self.ip("address", "delete", f"{self.address}/24", "dev", self.port)
        self.address = OTHER_OUTSIDE if self.address == APPLIANCE else APPLIANCE
        self.ip("address", "add", f"{self.address}/24", "dev", self.port)
        self.route()

    def recreate_port(self) -> None:
        """Recreates the port, as a driver reload does."""
        self.ip("link", "delete", self.port)
        self.hold()
        (namespace, interface), name = self.peer, self.gate.namespace
        mac = "-" if self.is_one_arm else "$nw_server_mac"
        script = f"nw_cable {name} {self.port} {self.random_mac()} {namespace} {interface} {mac}; "
        if self.is_one_arm:
            script += (f"ip -n {namespace} link set {interface} master bridge; nw_enable_transmit {namespace}:{interface}; "
                       f"ip -n {name} address add {INSIDE}/24 dev {self.port}; ")
        else:
            script += "".join(f"ip -n {namespace} address add {each}/24 dev {interface}; "
                              for each in (SERVER, OTHER_GATEWAY))
        shell(f"{script} nw_enable_redirect {name}:{self.port} {namespace}:{interface}")
        self.ip("address", "add", f"{self.address}/24", "dev", self.port)
        self.route()

    def recreate_inside_port(self) -> None:
        self.ip("link", "delete", "inside")
        self.hold()
        name, client = self.gate.namespace, self.appliance.client.namespace
        shell(f"nw_cable {client} eth0 $nw_client_mac {name} inside {self.random_mac()}; "
              f"nw_enable_redirect {name}:inside {client}:eth0; ip -n {name} address add {INSIDE}/24 dev inside; "
              f"ip -n {client} address add {CLIENT}/24 dev eth0; ip -n {client} route add default via {INSIDE}")

    def new_mac(self) -> None:
        self.ip("link", "set", self.port, "address", self.random_mac())

    def static_neighbour(self) -> None:
        """A static neighbour entry stays unchanged, and packets follow it."""
        mac = json.loads(self.appliance.internet.run("ip", "-j", "link", "show", "eth0", check=True).stdout)[0]["address"]
        words = (SERVER, "lladdr", mac, "dev", self.port)
        self.ip("neigh", "replace", *words, "nud", "permanent")
        self.flush()
        time.sleep(0.5)
        entry = self.ip("neigh", "show", SERVER, "dev", self.port)
        if "PERMANENT" not in entry or mac not in entry:
            raise AssertionError(f"the static neighbour is {entry!r} now")
        self.ip("neigh", "delete", SERVER, "dev", self.port)

    def rule(self) -> None:
        self.ip("rule", "add", "to", f"{FAR}/32", "lookup", "100")
        self.hold()
        self.ip("rule", "delete", "to", f"{FAR}/32", "lookup", "100")

    def silent_gateway(self) -> None:
        """The link stays up."""
        internet = self.appliance.internet
        internet.run("nft", "-f", "-", input=SILENCE, check=True)
        self.hold(2)
        internet.run("nft", "delete", "table", "netdev", "silence", check=True)

    def detached_program(self) -> None:
        self.gate.run("bpftool", "link", "detach", "pinned", self.appliance.bpffs / f"link_{self.port}")
