"""Runs real control planes and data planes on one management network, with a CA of the operator's.

    with Fleet("name") as fleet:
        control = fleet.control_plane().up()
        node = fleet.data_plane(control, ports=True).up()
        node.await_version(control.push(…))

Machine n has 192.168.100.10+n. Only one with `ports` has XDP and a poller.
"""
import contextlib
import http.client
import json
import resource
import secrets
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any, Self

from lab.appliance import BINARIES, Process, eventually, policy_of, rule, shell
from lab.certificates import certify, self_signed
from lab.cluster import PATIENCE_S, Node
from lab.hosts import FAR, Host, TcpServer, answer_lines, ask

WEB, OTHER = 80, 8000
Json = dict[str, Any]


def opening(*ports: int) -> Json:
    return policy_of(rule("ping", "allow", proto="icmp", icmp_types=[8], icmp_codes=[0]),
                     *(rule(f"tcp-{port}", "allow", proto="tcp", dst_ports=[port]) for port in ports))


class Machine(Node):
    daemon: Process

    @property
    def keys(self) -> Json:
        """Returns the configuration section of the machine's role."""
        return self.config["cluster"][self.config["cluster"]["role"]]

    @property
    def cache(self) -> Path:
        return self.directory / "state" / "cluster"

    @property
    def endpoint(self) -> str:
        return f"{self.address}:9443"

    def up(self) -> Self:
        """Starts the machine and waits for its API. For a control plane, it also waits for the port for data planes."""
        is_control_plane = self.config["cluster"]["role"] == "control_plane"
        begin = len(self.log())
        self.launch()
        words = ["serving https"] + ["serving data planes"] * (is_control_plane and "control_plane" in self.config["cluster"])
        with self._log_on_failure():
            eventually(lambda: all(each in self.log()[begin:] for each in words) and self.check("start")[0], "up", PATIENCE_S)
        return self

    def reboot(self) -> None:
        """Kills the daemon and removes its BPF pins, without starting it again."""
        self.daemon.kill()
        assert self.uninstall().returncode == 0

    def admin(self, method: str, path: str, body: str | None = None, token: str = "") -> tuple[int, str]:
        """Sends a plain HTTP request to the admin listener."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 8081, timeout=30)) as connection:
            with self.gate.entered():
                connection.connect()
            credentials = {"Authorization": f"Bearer {token}"} if token else {}
            connection.request(method, path, body, {"Content-Type": "application/yaml", "Prefer": "wait=20", **credentials})
            reply = connection.getresponse()
            return reply.status, reply.read().decode()

    def get(self, path: str) -> Any:
        status, body, _ = self.api("GET", path)
        assert status == 200, (path, status, body)
        return body

    def metric(self, name: str) -> float:
        return next(float(line.split()[-1]) for line in self.http("/metrics")[1].splitlines() if line.startswith(name + " "))

    # Control planes only

    def push(self, policy: Json, query: str = "") -> int:
        status, body, _ = self.api("POST", f"/api/v1/config?{query}", policy, {"Prefer": "wait=0"})
        assert status == 200, (status, body)
        return body["Version"]

    def listed(self, node_id: str) -> Json:
        return next((each for each in self.get("/cluster/nodes") if each["node_id"] == node_id), {})

    def progress(self) -> Json:
        return self.get("/api/v1/config/progress")

    def signing_key(self) -> str:
        return self.get("/api/v1/config/hash")["signing_key"]

    # Data planes only

    def status(self) -> Json:
        return self.get("/cluster/status")

    def await_status(self, **wanted: Any) -> Json:
        """A wanted string matches as a substring."""
        def holds() -> Json | None:
            status = self.status()
            return status if all(value in (status[key] or "") if isinstance(value, str) else value == status[key]
                                 for key, value in wanted.items()) else None
        with self._log_on_failure():
            return eventually(holds, f"{self.prefix}: {wanted}", PATIENCE_S)

    def await_version(self, version: int) -> Json:
        return self.await_status(config_version=version)

    def passes(self, port: int, patience_s: float) -> bool:
        with contextlib.suppress(OSError), self.client.connect((FAR, port), timeout_s=patience_s) as connection:
            return bool(ask(connection, "hello"))
        return False

    def send_denied(self, count: int, port: int = 9) -> None:
        """Sends UDP datagrams, which opening() does not allow."""
        with self.client.socket(socket.SOCK_DGRAM) as client:
            for _ in range(count):
                client.sendto(b"denied", (FAR, port))

    def lets_only(self, port: int) -> bool:
        """Checks with real connections that only this port of WEB and OTHER is open."""
        return self.passes(port, PATIENCE_S) and not self.passes(WEB + OTHER - port, 0.3)


class Fleet(contextlib.ExitStack):
    def __init__(self, name: str) -> None:
        super().__init__()
        self.name, self.switch, self.token = name, Host(f"nw-e2e-{name}-switch"), secrets.token_hex(32)
        self.machines: list[Machine] = []

    def __enter__(self) -> Self:
        switch = self.switch.namespace
        remove = f"ip netns pids {switch} 2>/dev/null | xargs -r kill -9 || true; ip netns delete {switch} 2>/dev/null || true"
        self.callback(shell, remove)
        shell(f"{remove}; nw_namespace {switch}; ip -n {switch} link add bridge address 02:00:00:00:64:01 type bridge; "
              f"ip -n {switch} link set bridge up; ip -n {switch} address add 192.168.100.1/24 dev bridge")
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self._issuer = self_signed(self.directory, "ca", days=365)
        self.ca = str(self._issuer.path)
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        return self

    def certify(self, address: str, node_id: str = "") -> tuple[str, str]:
        """Returns the paths of a new certificate and key, which replace those of the address."""
        names = [address, f"urn:neuwerk:node:{node_id}"] if node_id else [address]
        made = certify(self.directory, address, self._issuer, names, 365, extensions="basicConstraints=CA:FALSE")
        return str(made.path), str(made.key)

    def _machine(self, role: str, ca_key: str, ports: bool, node_id: str = "") -> Machine:
        machine = self.enter_context(Machine(self.name, len(self.machines) + 1, **({} if ports else {"ports": []})))
        self.machines.append(machine)
        machine.attach(self.switch.namespace, self.token)
        certificate, key = self.certify(machine.address, node_id)
        machine.config["admin"] = {"enabled": True, "port": 8081}
        machine.config["cluster"] = {"role": role, role: {
            "tls": {"enabled": True, "cert_file": certificate, "key_file": key, ca_key: self.ca}}}
        del machine.config["version"]
        if ports:
            for port in (WEB, OTHER):
                self.callback(TcpServer(machine.internet, port, answer_lines).close)
        return machine

    def control_plane(self, ports: bool = False) -> Machine:
        """Configures a control plane as a Runway file does: standalone and without a bootstrap token."""
        machine = self._machine("control_plane", "client_ca_file", ports)
        machine.keys["address"] = ":9443"
        (machine.directory / "state" / "bootstrap-token").unlink()
        return machine

    def member(self, seed: Machine | None = None, ports: bool = False) -> Machine:
        machine = self._machine("control_plane", "client_ca_file", ports)
        machine.config["cluster"] |= {"bind": f"{machine.address}:9600", "join_seed": seed and f"{seed.address}:9601"}
        return machine

    def three_members(self) -> list[Machine]:
        seed = self.member().up()
        members = [seed, self.member(seed).up(), self.member(seed).up()]
        eventually(lambda: all(each.info()["voter_count"] == 3 and each.info()["ha"] for each in members), "3 voters", PATIENCE_S)
        return members

    def data_plane(self, *parents: Machine, name: str = "", ports: bool = False, **keys: Any) -> Machine:
        """`name`: the node id in its certificate."""
        machine = self._machine("data_plane", "ca_file", ports, name)
        machine.keys.update({"address": [parent.endpoint for parent in parents], "node_id": "", "retry_interval": "200ms",
                             "heartbeat_interval": "1s", **keys})
        return machine

    def program(self, *words: Any) -> Path:
        """Runs a test program at 192.168.100.1 for the lifetime of the fleet, and returns its log."""
        log = self.directory / secrets.token_hex(4)
        self.callback(Process(self.switch, [BINARIES / words[0], *words[1:]], log).kill)
        return log

    def swarm(self, count: int, *parents: Machine, version: str = "") -> Path:
        return self.program("nw_swarm", count, version or parents[0].ctl("status")["version"],
                            *self.certify(f"10.{secrets.randbelow(256)}.{secrets.randbelow(256)}.1"), self.ca,
                            *(parent.endpoint for parent in parents))


def leader_of(members: list[Machine]) -> Machine:
    return eventually(lambda: next((each for each in members if each.is_running() and each.info()["is_leader"]), None),
                      "a leader", PATIENCE_S)


def policy_of_size(size: int) -> Json:
    """Rules for random networks and ports, which are about `size` bytes of YAML in a bundle."""
    return policy_of(*(rule(f"rule-{number}", "allow", proto="tcp", dst_ports=[1 + secrets.randbelow(65535)],
                            dst_cidrs=[".".join(map(str, [11 + number % 80, *secrets.token_bytes(3)])) + "/32"
                                       for _ in range(10)])
                       for number in range(size // 620)))


def memory_kib(pid: int, kind: str = "VmRSS") -> int:
    return int(Path(f"/proc/{pid}/status").read_text().split(f"{kind}:")[1].split()[0])


class FleetTest(unittest.TestCase):
    """A fleet for each test; the logs are printed after a failure."""

    def setUp(self) -> None:
        self.fleet = self.enterContext(Fleet(type(self).__name__.lower()))

    def tearDown(self) -> None:
        result = self._outcome.result
        if any(test is self for test, _ in result.failures + result.errors):
            for machine in self.fleet.machines:
                print(f"--- log of {machine.prefix}\n{machine.log()[-2500:]}---", flush=True)

    def push_by_command(self, control: Machine, policy: Json, *words: str) -> subprocess.CompletedProcess[str]:
        return control.ctl_run("config", "push", "--yes", *words, "-", input=json.dumps(policy))
