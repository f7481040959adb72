"""Runs the cases of tests/lab/service_cases/ with the appliance on Debian's kernel and virtio cards.

    class Cases(InGuest, tls_rules.TwoArms):
        pass

All classes of a program share one guest. Each starts an appliance in it, between hosts of its own that have the names and
addresses of scripts/lib/topology.sh.
"""
import atexit
import base64
import contextlib
import functools
import os
import shlex
import shutil
import subprocess
import unittest
from pathlib import Path

from guest import PATIENCE_S, PINS, Guest
from lab.appliance import Appliance, eventually, shell
from lab.guest_site import namespace, scratch
from lab.hosts import APPLIANCE, FAR, SERVER
from lab.ipv6 import pings
from lab.qemu import Tap
from lab.service import document

CARDS = ("outside", "inside", "data")
# The namespace that the tap of each card moves to, and its name there.
TAPS = {"two-arm": {"inside": ("client", "eth0"), "outside": ("internet", "eth0")}, "one-arm": {"data": ("switch", "appliance")}}
SWITCH = """ip -n $prefix-switch link add bridge up type bridge
            for host in client internet; do nw_cable $prefix-$host eth0 - $prefix-switch $host -; done
            for port in client internet appliance; do ip -n $prefix-switch link set $port master bridge; done"""


@functools.cache
def shared_guest(counts_instructions):
    """Returns the guest, and the namespace that keeps its unused taps."""
    stack = contextlib.ExitStack()
    atexit.register(stack.close)
    shelf = stack.enter_context(namespace("nw-vm-service-taps"))
    guest = Guest(stack.enter_context(scratch()) / "guest", 1, [Tap(shelf, card) for card in CARDS], more_tools=("curl",),
                  counts_instructions=counts_instructions)
    stack.callback(guest.close)
    guest.run("; ".join(f"ip link set eth{number} name {card}" for number, card in enumerate(CARDS)))
    guest.run("echo 0 >/proc/sys/kernel/randomize_va_space")  # QEMU then translates a program once, and not at each start.
    return guest, shelf.namespace


class GuestHost:
    """Runs commands as a Host does."""

    def __init__(self, guest):
        self._guest = guest

    def run(self, *words, input="", check=False):
        feed = f"echo {base64.b64encode(input.encode()).decode()} | base64 -d | " if input else ""
        words = ["dash" if words[0] == "sh" else str(words[0]), *map(str, words[1:])]  # Busybox's shell would take its own ip.
        code, output = self._guest.attempt(f"set +e; {feed}{shlex.join(words)} 2>/tmp/errors; code=$?; printf '\\0'; cat /tmp/errors; exit $code")
        assert not (check and code), f"{words}: exit {code}: {output}"
        return subprocess.CompletedProcess(words, code, *output.rsplit("\0", 1))


class GuestProcess:
    def __init__(self, guest, command):
        self._guest, self.pid = guest, int(guest.run(f"{command} >>/tmp/log 2>&1 & echo $!"))

    def is_running(self):
        return self._guest.attempt(f"grep -q '^State:.[^Z]' /proc/{self.pid}/status")[0] == 0

    def stop(self):
        self._guest.attempt(f"kill {self.pid}")
        eventually(lambda: not self.is_running(), "the process ends", PATIENCE_S)


class GuestAppliance(Appliance):
    """`directory` exists on both machines. The guest gets its configuration and the CAs of servers at each start."""
    counts_instructions = False

    def __init__(self, name, form, **more):
        super().__init__(f"vm-{name}", form, flow_lines_max=8192, **more)
        self.guest, self._shelf = shared_guest(self.counts_instructions)
        self.gate, self.bpffs = GuestHost(self.guest), Path(PINS)
        self.config["paths"].update(state="/var/lib/neuwerk", bpffs=PINS)
        self.config["dataplane"]["ports"] = [{"mode": "native", **port} for port in self.config["dataplane"]["ports"]]
        self._undo = contextlib.ExitStack()

    def __enter__(self):
        with contextlib.ExitStack() as undo:
            self.directory.mkdir(parents=True)
            undo.callback(shutil.rmtree, self.directory)
            undo.callback(shell, f"nw_topology_down {self.prefix}")
            self._connect_hosts(undo)
            undo.callback(self._clear_guest)
            self.guest.run(f"""mkdir -p {self.directory}; : >/tmp/log
                               for port in {' '.join(self.interfaces)}; do ip link set $port up; done
                               ip address add {APPLIANCE}/24 dev {self.outside}; ip address add 10.0.0.1/24 dev {self.interfaces[0]}
                               ip route add default via {SERVER}""")
            self._undo = undo.pop_all()
        return self

    def down(self):
        self._undo.close()

    def _connect_hosts(self, undo):
        for host in {"client", "internet", *(host for host, _ in TAPS[self.form].values())}:
            shell(f"nw_namespace {self.prefix}-{host}")
        for card, (host, name) in TAPS[self.form].items():
            there = f"{self.prefix}-{host}"
            shell(f"ip -n {self._shelf} link set {card} netns {there}; ip -n {there} link set {card} name {name} up")
            undo.callback(shell, f"ip -n {there} link set {name} down; ip -n {there} link set {name} name {card} netns {self._shelf}")
        if self.form == "one-arm":
            shell(f"prefix={self.prefix}; {SWITCH}")
        shell(f"nw_hosts_addresses {self.prefix}")

    def _clear_guest(self):
        if self.daemon:
            self.stop()
            self.guest.await_success(f"neuwerkd --config {self.directory}/config.yaml uninstall")
        self.guest.run(f"""rm -rf /var/lib/neuwerk {self.directory}
                           for port in {' '.join(self.interfaces)}; do ip address flush dev $port; ip link set $port down; done""")

    def write_config(self, config=None):
        path = super().write_config(config)
        for each in (path, Path(self.config["proxy"]["upstream_ca"])):
            if self.guest.attempt(f"[ -e {each} ]")[0]:  # A new file of CAs would restart the proxy.
                self.guest.write(str(each), each.read_bytes())
        return path

    def launch(self):
        self.daemon = GuestProcess(self.guest, f"neuwerkd --config {self.write_config()}")

    def start(self):
        self.launch()
        with self._log_on_failure():
            eventually(lambda: not self.daemon.is_running() or self.lacks_at_most_a_policy(), "ready", PATIENCE_S)
            assert self.daemon.is_running(), "neuwerkd ended"

    def warm_up(self):
        with self._log_on_failure():
            eventually(lambda: pings(self.client, FAR), "a ping", PATIENCE_S)

    def explain(self, *words):
        """The first call loads a program, which can take longer than neuwerkctl waits."""
        def attempt():
            with contextlib.suppress(AssertionError):
                return Appliance.explain(self, *words)
        return eventually(attempt, "an answer of explain", PATIENCE_S)

    def log(self):
        return self.guest.run("tail -n 40 /tmp/log")

    def http(self, path):
        code, output = self.guest.attempt(f"printf 'GET {path} HTTP/1.0\\r\\n\\r\\n' | nc 127.0.0.1 8080")
        return (0, "") if code or not output else (int(output.split()[1]), output.partition("\r\n\r\n")[2])

    def ctl_run(self, *words, **more):
        return self.gate.run("neuwerkctl", "--socket", self.socket, *words, **more)

    def pins(self):
        return self.guest.run(f"ls {PINS}").split()


@unittest.skipUnless(os.environ.get("NW_SOAK"), "repeats the cases in QEMU: scripts/test soak-kernel soak-kernel-proxy")
class InGuest:
    """The times allow for an emulated processor."""
    appliance_class, binaries = GuestAppliance, Path("/usr/sbin")
    patience_s, deny_within_s, silence_s = 60, 5, 3

    @classmethod
    def await_own_address(cls):
        """The addresses precede the start. Asking `explain` would cost another run of the verifier."""

    def enforce(self, *rules, **more):
        """A write waits only briefly for a proxy that is starting, and its start takes longer here."""
        if not self.proxy_pid():
            self.appliance.apply(document(*rules, **more))
            eventually(lambda: "does not answer" not in (self.readiness()["detail"] or ""), "the proxy answers", self.patience_s)
        return super().enforce(*rules, **more)

    def kill(self, pid, number):
        self.appliance.guest.run(f"kill -{number:d} {pid}")

    def thread_stats(self, pid):
        return self.appliance.guest.attempt(f"cat /proc/{pid}/task/*/stat")[1].strip().splitlines()

    def proxy_pid(self):
        """pidof also lists the proxy's socket helper, which is its child."""
        return min(map(int, self.appliance.guest.attempt("pidof neuwerk-proxy")[1].split()), default=0)
