"""Lists changes that administrators and other programs make to a gateway, and draws seeded sequences of them."""
import dataclasses
import random

from lab.hosts import CLIENT, FAR
from lab.routed_site import BACKUP, BACKUP_ROUTER, MODEM, MODEM_ROUTER, VPN_ROUTER

ACTIVE_LIMIT_COUNT = 4


@dataclasses.dataclass(frozen=True)
class Change:
    do: str
    undo: str
    cause: str = ""  # Traffic may differ from masquerade's while /ready has this text.
    is_for_control: bool = True


def added(*commands, cause=""):
    """Each command has the word `add`, and runs for both families if it starts with `46`."""
    lines = [line for each in commands for line in ([f"ip -4{each[2:]}", f"ip -6{each[2:]}"] if each.startswith("46") else [f"ip {each}"])]
    return Change("; ".join(lines), "; ".join(lines).replace(" add ", " delete "), cause)


def setting(name, value, usual, **more):
    return Change(f"sysctl -w net.{name}='{value}'", f"sysctl -w net.{name}='{usual}'", **more)


def wg_quick(table, **more):
    return added(f"46 rule add not fwmark {table} table {table}", "46 rule add table main suppress_prefixlength 0 protocol " + str(table), **more)


MARKS = "table ip marks { chain c { type filter hook prerouting priority mangle; iifname inside meta mark set 7; }; }"
CHANGES = {
    "a second address in the provider's network": added("address add 203.0.113.7/24 dev outside"),
    "a single address": added("address add 192.0.2.7/32 dev outside"),
    "a second network on the backup line": added("address add 198.18.7.1/24 dev backup"),
    "the modem's address moves to the end": Change(f"ip address delete {MODEM}/24 dev outside; ip address add {MODEM}/24 dev outside;"
                                                   f"ip route replace default via {MODEM_ROUTER} table 203", "true"),
    "a route through the modem": added(f"route add {FAR} via {MODEM_ROUTER} metric 3"),
    "a route through the backup line": added(f"route add {FAR} via {BACKUP_ROUTER} metric 2"),
    "a blackhole route": added(f"route add blackhole {FAR} metric 4"),
    "a route through the VPN": added(f"route add 198.51.100.0/24 via {VPN_ROUTER}", cause="vpn"),
    "OpenVPN's two halves": added(f"route add 0.0.0.0/1 via {VPN_ROUTER}", f"route add 128.0.0.0/1 via {VPN_ROUTER}", cause="vpn"),
    "a throw route": added("route add throw 198.51.100.0/24 table 201"),
    "a rule for one client": added(f"rule add priority 2000 from {CLIENT} table 201"),
    "a rule for half a network": added("rule add priority 100 from 10.0.0.128/25 table 203"),
    "a rule for an IPv6 network": added("-6 rule add priority 2100 from 2001:db8:1::/64 table 201"),
    "a rule for a port": added("46 rule add priority 1000 iif guest table 201"),
    "a rule for all but one network": added("rule add priority 2200 not from 10.0.0.0/24 table 201",
                                            "rule add priority 2199 table main suppress_prefixlength 0"),
    "a rule for HTTPS": added("rule add priority 2300 ipproto tcp dport 443 table 201"),
    "a rule for a destination": added(f"rule add priority 2400 to {FAR} table 203"),
    "a rule for the backup line's address": added(f"rule add priority 2500 from {BACKUP} table 201"),
    "a rule for the host's own traffic": added(f"rule add priority 2600 iif lo to {FAR} table 201"),
    "a rule to the VPN": added("46 rule add priority 300 iif guest table 202", cause="vpn"),
    "a rule to the VPN for a destination": added(f"rule add priority 2650 to {FAR} table 202", cause="vpn"),
    "a rule that prohibits": added("rule add priority 2700 from 10.0.0.128/25 prohibit"),
    "a jump over all rules": added("rule add priority 200 from 10.0.1.0/24 goto 32766"),
    "a rule without a priority": added("46 rule add table main protocol 9"),
    "a rule with priority 0": added("rule add priority 0 iif inside table main", cause="0: from all iif inside"),
    "a rule that takes the replies too": added("rule add priority 2800 table 201"),
    "a rule by firewall mark": Change(f"nft '{MARKS}'; ip rule add priority 2900 fwmark 7 table 201",
                                      "nft delete table ip marks; ip rule delete priority 2900", cause="fwmark 0x7"),
    "wg-quick on a data port": wg_quick(201),
    "wg-quick on another interface": wg_quick(202, cause="vpn"),
    "Tailscale": added(*(f"46 rule add priority {priority} fwmark 0x80000/0xff0000 {action}"
                         for priority, action in ((5210, "table main"), (5230, "table default"), (5250, "unreachable"))),
                       "46 rule add priority 5270 table 52"),
    "a cleanup of unknown rules": Change("for p in 1001 1002; do ip rule delete priority $p; done; ip rule delete table 20055", "true", is_for_control=False),
    "Docker's forwarding": setting("ipv4.ip_forward", 1, 0, is_for_control=False),
    "IPv6 forwarding": setting("ipv6.conf.all.forwarding", 1, 0, is_for_control=False),
    "a strict reverse path filter": setting("ipv4.conf.all.rp_filter", 1, 0, cause="rp_filter", is_for_control=False),
    "marks in the reverse path filter": setting("ipv4.conf.all.src_valid_mark", 1, 0),
    "a wide range of local ports": setting("ipv4.ip_local_port_range", "1024 65535", "32768 60999"),
}


def random_steps(seed, count):
    """Yields the name of a change that is made or reverted, and whether Neuwerk is uninstalled meanwhile."""
    draw, active = random.Random(seed), []
    for _ in range(count):
        name = draw.choice(active if len(active) == ACTIVE_LIMIT_COUNT else list(CHANGES))
        active = [each for each in active if each != name] if name in active else [*active, name]
        yield name, draw.random() < 0.15
