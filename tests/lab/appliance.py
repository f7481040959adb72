"""A real appliance for tests: three hosts in namespaces, neuwerkd and its poller between them.

    with Appliance("name", "two-arm", policy=…, snat="none") as appliance:
        appliance.client.connect(…)
        appliance.ctl("status")

Everything of it lies in namespaces nw-e2e-<name>-* and in one directory, and is removed at the end, after a failure
and after SIGTERM too; what a killed run left is removed at the next start.
"""
import atexit
import contextlib
import fcntl
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
import unittest
from pathlib import Path

from lab.hosts import Host
from lab.selection import SelectingLoader

ROOT = Path(__file__).resolve().parents[2]
BINARIES = Path(os.environ.get("NW_BIN_DIR", ROOT / "build" / "dev" / "bin"))
SCRATCH = Path(os.environ.get("NW_TEST_DIRECTORY", "/run/neuwerk-test"))
TOPOLOGY = ROOT / "scripts" / "lib" / "topology.sh"
VERDICT_LIST = (ROOT / "bpf" / "abi" / "verdict.h").read_text()
VERDICTS = re.findall(r"^\tX\((\w+),", VERDICT_LIST, re.MULTILINE)  # in the order of their numbers
START_PATIENCE_S = 30
POLL_PAUSE_MIN_S, POLL_BACKOFF_MAX_S, POLL_ATTEMPTS_MIN = 0.02, 0.2, 80

ALLOW_ALL = {"default_policy": "allow", "source_groups": []}
MODE = {"mode": os.environ["NW_PORT_MODE"]} if "NW_PORT_MODE" in os.environ else {}  # The shard `generic` sets it.
PORTS = {
    "two-arm": [{"interface": "inside", "side": "inside", **MODE}, {"interface": "outside", "side": "outside", **MODE}],
    "one-arm": [{"interface": "data", "side": "both", **MODE}],
}
# neuwerkctl prints the bodies of these routes. Tests poll them, and starting it costs ten times as much as a request.
POLLED = {("status",): "status", ("counters",): "counters", ("counters", "--all"): "counters", ("flow", "list"): "flows",
          ("policy", "status"): "policy/status", ("cluster", "info"): "cluster/info", ("blocks",): "blocks"}

_alive = set()
atexit.register(lambda: [appliance.down() for appliance in list(_alive)])


def measured(text):
    print(f"    measured: {text}", flush=True)


def eventually(attempt, what, patience_s=20):
    """The first truthy answer; fails with `what` and the last answer.

    Polling takes CPU from the daemons under test, so the pause grows with the cost of an attempt and with the wait.
    """
    begin = attempted = time.monotonic()
    while not (answer := attempt()):
        now = time.monotonic()
        if now > begin + patience_s:
            raise AssertionError(f"not within {patience_s} s: {what}; last: {answer!r}")
        pause_s = max(2 * (now - attempted), min((now - begin) / 10, POLL_BACKOFF_MAX_S))
        time.sleep(max(POLL_PAUSE_MIN_S, min(pause_s, patience_s / POLL_ATTEMPTS_MIN)))
        attempted = time.monotonic()
    return answer


def policy_of(*rules, default="deny"):
    """A policy document with one group: the client's network."""
    return {"default_policy": default, "source_groups": [
        {"id": "clients", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/24"]}, "rules": list(rules)}]}


def rule(name, action, **match):
    return {"id": name, "action": action, "match": match}


def requested_mode(ports):
    """Returns None if there is no port, or if `auto` leaves the choice to neuwerkd."""
    modes = {port.get("mode", "native") for port in ports}
    return "generic" if "generic" in modes else "native" if modes == {"native"} else None


def shell(script):
    done = subprocess.run(["bash", "-euo", "pipefail", "-c", f'. "$0"; {script}', TOPOLOGY],
                          capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"{script}: {done.stderr or done.stdout}")
    return done.stdout


class UnixConnection(http.client.HTTPConnection):
    def __init__(self, path, timeout_s):
        super().__init__("localhost", timeout=timeout_s)
        self._path = str(path)

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


class Process:
    """A program in a namespace, its output in a log; ended by its id."""

    def __init__(self, host, words, log, descriptors=()):
        with open(log, "ab") as output:
            self._child = subprocess.Popen(host.command(*words), stdin=subprocess.DEVNULL, stdout=output, stderr=output, pass_fds=descriptors)
        self.pid = self._child.pid

    def is_running(self):
        return self._child.poll() is None

    def exit_code(self):
        """None while it runs; that of a signal is negative."""
        return self._child.poll()

    def kill(self):
        self._child.kill()
        self._child.wait()

    def stop(self):
        """Its exit code after SIGTERM."""
        self._child.terminate()
        try:
            return self._child.wait(15)
        except subprocess.TimeoutExpired:
            self.kill()
            return None


class Appliance:
    falls_back = False  # A test sets it if its ports ask for native mode and cannot have it.
    is_gateway = True  # With `ports=[]`, it has no client and no internet.
    _expected_mode = None

    def __init__(self, name, form="two-arm", policy=None, start=True, **dataplane):
        self.form = form
        self.prefix = f"nw-e2e-{name}"
        self.directory = SCRATCH / self.prefix
        self.bpffs = self.directory / "bpffs" / "neuwerk"
        self.log_file = self.directory / "log"
        self.socket = self.directory / "run" / "neuwerkd.sock"
        self.client, self.gate, self.internet = (
            Host(f"{self.prefix}-{host}") for host in ("client", "appliance", "internet"))
        self.outside = "data" if form == "one-arm" else "outside"
        self.interfaces = [port["interface"] for port in PORTS[form]]
        self.config = {
            "version": 1,
            "policy": {"internal_cidr": "10.0.0.0/8"},
            "dataplane": {"ports": PORTS[form], "snat": "auto", "flow_lines": 4096, **dataplane},
            "metrics": {"bind": "127.0.0.1:8080"},
            "paths": {"state": str(self.directory / "state"), "run": str(self.directory / "run"),
                      "bpffs": str(self.bpffs)},
        }
        if dataplane.get("ports") == []:
            self.is_gateway = False
            del self.config["dataplane"]
        self.daemon = None
        self._policy, self._start = policy or ALLOW_ALL, start

    def __enter__(self):
        SCRATCH.mkdir(parents=True, exist_ok=True)
        self._lock = open(SCRATCH / f"{self.prefix}.lock", "w")
        fcntl.flock(self._lock, fcntl.LOCK_EX)  # another run on this machine has the same names
        try:
            if self.directory.exists():  # A killed run has left it.
                self._remove()
            _alive.add(self)
            self.directory.mkdir()
            if self.is_gateway:
                shell(f"nw_topology_up {self.prefix} {self.form}; nw_bpffs_up {self.bpffs.parent}")
            else:
                shell(f"nw_namespace {self.gate.namespace}")
            if self._start:
                self.start()
                self.apply(self._policy)
                self.warm_up()
        except BaseException:
            self.down()
            raise
        return self

    def __exit__(self, *_):
        self.down()

    def _remove(self):
        shell(f"nw_topology_down {self.prefix}; nw_bpffs_down {self.bpffs.parent}")
        shutil.rmtree(self.directory, ignore_errors=True)

    def down(self):
        if self not in _alive:
            return
        _alive.discard(self)
        if self.daemon and self.daemon.is_running():
            self.daemon.stop()
        self._remove()
        self._lock.close()

    # Processes

    def write_config(self, config=None):
        path = self.directory / "config.yaml"
        path.write_text(json.dumps(config or self.config))  # JSON is YAML
        return path

    def answer_to(self, token):
        """The status with which its HTTPS API answers who has `token`; "000" while nobody answers."""
        return self.gate.run("curl", "-sk", "-o", "/dev/null", "-w", "%{http_code}", "-H", f"Authorization: Bearer {token}",
                             "https://127.0.0.1:8443/api/v1/auth/whoami").stdout

    def launch(self):
        """Starts neuwerkd, without waiting for it."""
        self._expected_mode = "generic" if self.falls_back else requested_mode(self._ports())
        self.daemon = self._start_process([BINARIES / "neuwerkd", "--config", self.write_config()])

    def _start_process(self, words):
        return Process(self.gate, words, self.log_file)

    def lacks_at_most_a_policy(self):
        """It is ready, or would be if somebody had ever written a policy."""
        status, body = self.http("/ready")
        if status != 503:
            return status == 200
        failing = [check for check in json.loads(body).get("checks", []) if not check["ok"]]
        return bool(failing) and all("until a first policy is written" in check["detail"] for check in failing)

    def start(self):
        """Starts neuwerkd and waits until it could do its work. Returns how long that took, in seconds."""
        begin = time.monotonic()
        self.launch()
        with self._log_on_failure():
            eventually(lambda: not self.daemon.is_running() or self.lacks_at_most_a_policy(), "ready", START_PATIENCE_S)
            if not self.daemon.is_running():
                raise AssertionError("neuwerkd ended")
            took_s = time.monotonic() - begin
            self.check_mode()
        return took_s

    def _ports(self):
        return (self.config.get("dataplane") or {}).get("ports") or []

    def check_mode(self):
        """Fails if a data port is attached in another mode than the one that neuwerkd was launched with."""
        if self._expected_mode and self.daemon and self.daemon.is_running():
            names = {port["interface"] for port in self._ports()}
            if wrong := {name: mode for name, mode in self.modes().items() if name in names and set(mode.split()) != {self._expected_mode}}:
                raise AssertionError(f"the test asks for {self._expected_mode} mode, but has {wrong}")

    def stop(self):
        return self.daemon.stop()

    def uninstall(self):
        """What `neuwerkd uninstall` said; harmless when nothing is installed."""
        return self.gate.run(BINARIES / "neuwerkd", "--config", self.write_config(), "uninstall")

    def warm_up(self):
        """Neighbours on both sides are resolved before a test counts packets."""
        with self._log_on_failure():
            eventually(lambda: self.client.run("ping", "-c", "1", "-W", "1", "198.51.100.10").returncode == 0, "a ping")

    @contextlib.contextmanager
    def _log_on_failure(self):
        try:
            yield
        except AssertionError as failure:
            raise AssertionError(f"{failure}; the log ends:\n{self.log()[-3000:]}") from failure

    def poller_pid(self):
        """0 while no poller answers."""
        status = self.ctl("status")
        return status["dataplane"]["pid"] if status["dataplane"] else 0

    def log(self):
        return self.log_file.read_text(errors="replace") if self.log_file.exists() else ""

    # What it says

    def http(self, path):
        """(status, body) of its loopback listener; (0, "") while nobody listens."""
        connection = http.client.HTTPConnection("127.0.0.1", 8080, timeout=5)
        try:
            with self.gate.entered():
                connection.connect()
            connection.request("GET", path)
            reply = connection.getresponse()
            return reply.status, reply.read().decode()
        except OSError:
            return 0, ""
        finally:
            connection.close()

    def await_ready(self, path="/ready"):
        """One request is not enough: on a busy machine the poller may miss the timeout of its readiness check."""
        try:
            eventually(lambda: self.http(path)[0] == 200, f"{path} answers 200")
        except AssertionError as timeout:
            raise AssertionError(f"{timeout}; now: {self.http(path)}") from None

    def api(self, method, path, body=None, headers=None, timeout_s=40):
        """(status, decoded body, headers) by the local socket; (0, None, {}) if the request fails."""
        connection = UnixConnection(self.socket, timeout_s)
        try:
            text = None if body is None else json.dumps(body)
            connection.request(method, path, text, {"Content-Type": "application/json", **(headers or {})})
            reply = connection.getresponse()
            content = reply.read()
            fields = {name: reply.getheader(name) for name, _ in reply.getheaders()}  # joins repeated headers
            with contextlib.suppress(ValueError):
                return reply.status, json.loads(content) if content else None, fields
            return reply.status, content, fields
        except OSError:
            return 0, None, {}
        finally:
            connection.close()

    def ctl_words(self, *words):
        return [BINARIES / "neuwerkctl", "--socket", self.socket, *map(str, words)]

    def ctl_run(self, *words, **more):
        return subprocess.run(self.ctl_words(*words), capture_output=True, text=True, **more)

    def ctl(self, *words, **more):
        if words in POLLED and not more and (answer := self.api("GET", f"/api/v1/{POLLED[words]}"))[0] == 200:
            return answer[1]
        done = self.ctl_run("-o", "json", *words, **more)
        if done.returncode:
            raise AssertionError(f"neuwerkctl {' '.join(map(str, words))}: exit {done.returncode}: {done.stderr}")
        return json.loads(done.stdout)

    def apply(self, policy):
        """Returns the generation. neuwerkctl sends a text, reports a refusal, and reaches a guest."""
        if not isinstance(policy, str):
            status, _, headers = self.api("PUT", "/api/v1/policy?wait=all", policy, {"Prefer": "handling=strict"}, 120)
            if status == 200:
                return int(next(value for name, value in headers.items() if name.lower() == "x-neuwerk-generation"))
            policy = json.dumps(policy)
        return self.ctl("policy", "apply", "-", input=policy)["generation"]

    def explain(self, destination, protocol="tcp", port=None, source="10.0.0.2"):
        if protocol in ("tcp", "udp") and port is not None:
            question = {"source": source, "destination": destination, "protocol": protocol, "destination_port": int(port)}
            if (answer := self.api("POST", "/api/v1/policy/explain", question))[0] == 200:
                return answer[1]
        more = [] if port is None else ["--dport", port]
        return self.ctl("explain", "--from", source, "--to", destination, "--proto", protocol, *more)

    def counters(self):
        """(stage, verdict) -> packets, all of them."""
        return {(each["stage"], each["verdict"]): each["packets"] for each in self.ctl("counters", "--all")["counters"]}

    def count(self, verdict, stage="xdp"):
        return self.counters()[stage, verdict]

    def dropped_for_itself(self):
        """Packets for its own addresses that nobody wanted. With one port the poller looks whether to tell the sender."""
        return self.count("dropped_own_address") + self.count("dropped_own_address", "poller")

    def flows(self):
        return self.ctl("flow", "list")

    # What the kernel says

    def dump(self, name):
        """A pinned map as bpftool shows it: the formatted elements, with BTF names."""
        done = subprocess.run(["bpftool", "-j", "map", "dump", "pinned", self.bpffs / name],
                              capture_output=True, text=True, check=True)
        return [element["formatted"] for element in json.loads(done.stdout)]

    def xdp_count_by_bpftool(self, verdict):
        """Needs no neuwerkd."""
        return sum(cpu["value"]["packets"] for cpu in self.dump("verdicts")[VERDICTS.index(verdict)]["values"])

    def live_lines(self):
        """Flow lines in use: a sequence, and not dead (protocol 255)."""
        return [line["value"] for line in self.dump("flow_table")
                if line["value"]["sequence"] and line["value"]["protocol"] != 255]

    def modes(self):
        """Interface -> "native" if it has an XDP program, "generic" if it has our tc program, or both words."""
        found = json.loads(self.gate.run("bpftool", "-j", "net", check=True).stdout)[0]
        hooks = [(each["devname"], "native") for each in found["xdp"]]
        hooks += [(each["devname"], "generic") for each in found["tc"] if each["name"].startswith("nw_generic")]
        return {name: " ".join(mode for other, mode in hooks if other == name) for name, _ in sorted(hooks)}

    def attached(self):
        """Data interfaces that have a program."""
        return list(self.modes())

    def pins(self):
        return sorted(path.name for path in self.bpffs.iterdir()) if self.bpffs.exists() else []


class LiveTest(unittest.TestCase):
    """Tests around one appliance; `make` says which. The log is printed after a failure."""

    @classmethod
    def make(cls):
        raise NotImplementedError

    @classmethod
    def setUpClass(cls):
        cls.appliance = cls.enterClassContext(cls.make())
        if isinstance(cls.appliance, Appliance):  # A port that appears later can change the mode of all.
            cls.addClassCleanup(cls.appliance.check_mode)

    def tearDown(self):
        result = self._outcome.result
        if any(test is self for test, _ in result.failures + result.errors):
            print(f"--- log of {self.appliance.prefix}\n{self.appliance.log()[-4000:]}---", flush=True)


def main():
    if os.geteuid():
        print("needs root: network namespaces, BPF")
        sys.exit(77)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # unwinds; unittest swallows SystemExit
    unittest.main(module="__main__", verbosity=2, testLoader=SelectingLoader())
