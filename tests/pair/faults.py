"""Lists the faults of the availability suite. Each applies to one gateway of a site, and can heal."""
import contextlib
import os
import signal
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from lab.appliance import shell
from lab.network_daemons import ip
from lab.pair import Gateway
from office_site import DEFAULT_ROUTES, PORTS, Site

Step = Callable[[Site, Gateway], object]


class Fault(NamedTuple):
    part: str  # Two faults are combined only if their parts differ.
    apply: Step
    heal: Step


def set_carrier(port: str, is_up: bool, site: Site, node: Gateway) -> None:
    host, end, _ = site.switch_port(node, port)
    ip(host, f"link set {end} {'up' if is_up else 'down'}")
    if is_up:
        shell(f"nw_enable_redirect {host.namespace}:{end}")


def set_forwarding(port: str, forwards: bool, site: Site, node: Gateway) -> None:
    host, end, bridge = site.switch_port(node, port)
    host.run("ip", "link", "set", end, *(("master", bridge) if forwards else ("nomaster",)))


def run_ip(command: str, _site: Site, node: Gateway) -> None:
    ip(node.gate, command)


def configure(port: str, site: Site, node: Gateway) -> None:
    site.configure(node, port)


def bring_up(port: str, site: Site, node: Gateway) -> None:
    ip(node.gate, f"link set {port} up")
    set_carrier(port, True, site, node)
    site.configure(node, port)


def recreate(port: str, site: Site, node: Gateway) -> None:
    site.add_cable(node, port)
    site.configure(node, port)


def signal_all(name: str, number: int, _site: Site, node: Gateway) -> None:
    for pid in node.pids():
        with contextlib.suppress(OSError):
            if os.path.basename(os.readlink(f"/proc/{pid}/exe")) == name:
                os.kill(pid, number)


def start_keepalived(site: Site, node: Gateway) -> None:
    if site.is_pair:
        node.keepalived.stop()
        node.start_keepalived()


def power_on(site: Site, node: Gateway) -> None:
    node.launch()
    if site.is_pair:
        node.start_keepalived()


def boot_without_address(site: Site, node: Gateway) -> None:
    node.power_off()
    ip(node.gate, "address flush dev inside")
    power_on(site, node)


def nothing(_site: Site, _node: Gateway) -> None:
    pass


FAULTS = {
    **{f"{port}_carrier": Fault(port, partial(set_carrier, port, False), partial(set_carrier, port, True)) for port in PORTS},
    **{f"{port}_address": Fault(port, partial(run_ip, f"address flush dev {port}"), partial(configure, port)) for port in PORTS},
    **{f"{port}_route": Fault(port, partial(run_ip, f"route delete {route}"), partial(configure, port))
       for port, route in (*DEFAULT_ROUTES.items(), ("guest", "10.0.1.0/24"))},
    "inside_ifdown": Fault("inside", partial(run_ip, "link set inside down"), partial(bring_up, "inside")),
    **{f"{port}_device": Fault(port, partial(run_ip, f"link delete {port}"), partial(recreate, port)) for port in ("guest", "backup")},
    "outside_silence": Fault("outside", partial(set_forwarding, "outside", False), partial(set_forwarding, "outside", True)),
    "neuwerkd_killed": Fault("programs", partial(signal_all, "neuwerkd", signal.SIGKILL), lambda _, node: node.launch()),
    "poller_killed": Fault("programs", partial(signal_all, "neuwerk-dataplane", signal.SIGKILL), nothing),
    "keepalived_killed": Fault("programs", partial(signal_all, "keepalived", signal.SIGKILL), start_keepalived),
    "keepalived_stopped": Fault("programs", partial(signal_all, "keepalived", signal.SIGTERM), start_keepalived),
    "keepalived_suspended": Fault("programs", partial(signal_all, "keepalived", signal.SIGSTOP), partial(signal_all, "keepalived", signal.SIGCONT)),
    "clock": Fault("clock", lambda _, node: node.gate.turn_clock(86400), lambda _, node: node.gate.turn_clock(0)),
    "power": Fault("programs", lambda _, node: node.power_off(), power_on),
    "late_address": Fault("all", boot_without_address, partial(configure, "inside")),
}
