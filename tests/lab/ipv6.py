"""Adds IPv6 addresses and routes to an appliance and its hosts, and builds dual-stack policies."""
from typing import Any

from lab.appliance import Appliance
from lab.hosts import Host

CLIENT, INSIDE, OUTSIDE, ROUTER, FAR = "2001:db8:1::2", "2001:db8:1::1", "2001:db8:2::1", "2001:db8:2::10", "2001:db8:f::10"


def dual(*rules: Any) -> dict[str, Any]:
    return {"default_policy": "deny", "source_groups": [
        {"id": "clients", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/24", "2001:db8:1::/64"]}, "rules": list(rules)}]}


def ip(host: Host, words: str) -> None:
    host.run("ip", *words.split(), check=True)


def add_ipv6(appliance: Appliance) -> None:
    """The router outside is known by its link-local address, as advertisements make it."""
    client, gate, internet = appliance.client, appliance.gate, appliance.internet
    for host in (client, gate, internet):
        host.run("sysctl", "-w", "net.ipv6.conf.all.disable_ipv6=0", check=True)
    for host, address, port in ((client, CLIENT, "eth0"), (gate, INSIDE, appliance.interfaces[0]), (gate, OUTSIDE, appliance.outside),
                                (internet, ROUTER, "eth0"), (internet, "fe80::10", "eth0"), (gate, "fe80::1", appliance.outside)):
        ip(host, f"address add {address}/64 dev {port} nodad")
    ip(internet, f"address add {FAR}/128 dev lo nodad")
    ip(client, f"route add default via {INSIDE}")
    ip(gate, f"route add default via fe80::10 dev {appliance.outside}")
    ip(internet, f"route add 2001:db8:1::/64 via {OUTSIDE}")


def pings(host: Host, address: str, *more: object) -> bool:
    return bool(host.run("ping", "-c", "1", "-W", "2", *more, address).returncode == 0)
