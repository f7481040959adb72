"""Puts a gateway on a core of its own between a client and a server, and reads its CPU time."""
import contextlib
import os
import sys
import time
from pathlib import Path

from commands import run
from labs import DEVICE_CORE, GENERATOR_CORE, napi_threads
from modes import masquerade


def prepare_process(build: Path) -> None:
    """Call it before importing the package `lab`, which reads NW_BIN_DIR."""
    if os.geteuid() or (os.cpu_count() or 1) < 2:
        sys.exit("bench: needs root (network namespaces, BPF) and two cores")
    os.environ["NW_BIN_DIR"] = str(build.resolve() / "bin")
    os.sched_setaffinity(0, {GENERATOR_CORE})


class TimedGateway:
    """A client and a server on one core, and a gateway between them. It forwards nothing yet."""

    def __init__(self, hold: contextlib.ExitStack, topic: str, name: str, mode: str) -> None:
        from lab import appliance, hosts  # They read NW_BIN_DIR.
        self.name = name
        self.processes: list[str] = []
        self.node = node = appliance.Appliance(f"{topic}-{name}", start=False)
        node.config |= {"dns": {"upstreams": [hosts.FAR]},
                        "dataplane": {"ports": [port | {"mode": mode} for port in appliance.PORTS["two-arm"]]}}
        hold.enter_context(node)
        self.interfaces = ((node.client, "eth0"), (node.internet, "eth0"), (node.gate, "inside"), (node.gate, "outside"))
        for host, interface in self.interfaces:
            host.run("ethtool", "-K", interface, "tx", "on", "gro", "off", check=True)  # the defaults of a veth

    def masquerade(self, more_rules: str = "") -> None:
        self.node.gate.run("sysctl", "-qw", "net.ipv4.ip_forward=1", check=True)
        self.node.gate.run("nft", "-f", "-", input=masquerade() + more_rules, check=True)

    def pin_processes(self) -> None:
        """Moves the gateway's processes to its core, and counts their time from now on."""
        self.processes = run("ip", "netns", "pids", self.node.gate.namespace).split()
        for process in self.processes:
            run("taskset", "-apc", DEVICE_CORE, process, check=False)  # A thread may just have ended.

    def imitate_cards(self) -> None:
        """The hosts send frames of 1500 bytes. The gateway merges them in threads on its own core, which can be timed."""
        for host, interface in self.interfaces:
            is_gateway, before = host is self.node.gate, napi_threads()
            host.run("ethtool", "-K", interface, "tx", "on" if is_gateway else "off", "gro", "on", check=True)
            steering = 0 if is_gateway else 1 << GENERATOR_CORE  # Merged packets bypass a host's thread.
            run("ip", "netns", "exec", host.namespace, "sh", "-ec",
                f"cd /sys/class/net/{interface}; echo 1 >threaded; echo {steering} >queues/rx-0/rps_cpus")
            for thread in napi_threads().keys() - before.keys():
                os.sched_setaffinity(int(thread), {DEVICE_CORE if is_gateway else GENERATOR_CORE})
                self.processes += [thread] * is_gateway

    def cpu_s(self) -> float:
        return sum(time.clock_gettime(~int(process) << 3 | 2) for process in self.processes)  # as clock_getcpuclockid(3)
