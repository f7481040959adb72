"""Tests that the last policy is enforced even if a late step of the start fails, and that a restart does not disturb traffic."""
import contextlib
import os
import random
import shutil
import socket
import sqlite3
import threading
import time
import unittest
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from lab.appliance import BINARIES, Appliance, eventually, main, measured, policy_of, rule, shell
from lab.hosts import FAR, SERVER, TcpServer, UdpServer, answer_lines, ask
from lab.surroundings import Disk

OPEN, CLOSED, ECHO = 7600, 7601, 7602
LAST_POLICY = policy_of(rule("one", "allow", proto="tcp", dst_ports=[OPEN]),
                        rule("echo", "allow", proto="udp", dst_ports=[ECHO]))
REBOOTS = 50 if os.environ.get("NW_SOAK") else 0  # besides one for each fault
SEED = int(os.environ.get("NW_SEED", "14"))
DISK_MIB = 96
API_PORT = 8443
EXIT_CONFIG = 78
GAP_LIMIT_S = 1.0  # on a busy machine; the measured values are printed


class NewFlows(threading.Thread):
    """Begins a flow every few milliseconds, each from a port of its own, and sees which ones get an answer."""

    def __init__(self, appliance: Appliance) -> None:
        super().__init__(daemon=True)
        self._client, self._enough = appliance.client, threading.Event()
        self._sent: dict[bytes, float] = {}
        self.answered: list[float] = []  # send times of the answered packets
        self.start()

    def run(self) -> None:
        waiting: list[socket.socket] = []
        for number in range(100_000):
            if self._enough.is_set():
                break
            flow = self._client.socket(socket.SOCK_DGRAM)
            flow.setblocking(False)
            self._sent[b"%d" % number] = time.monotonic()
            flow.sendto(b"%d" % number, (FAR, ECHO))
            waiting.append(flow)
            time.sleep(0.005)
            waiting = [each for each in waiting if not self._has_answer(each)]
            while len(waiting) > 400:
                waiting.pop(0).close()
        for each in waiting:
            each.close()

    def _has_answer(self, flow: socket.socket) -> bool:
        with contextlib.suppress(BlockingIOError):
            self.answered.append(self._sent[flow.recv(100).split()[0]])
            flow.close()
            return True
        return False

    def goes_on(self) -> None:
        now = time.monotonic()
        eventually(lambda: any(sent > now for sent in self.answered[-5:]), "new flows pass")

    def end(self) -> None:
        self._enough.set()
        self.join()

    def longest_gap_s(self) -> float:
        """Returns the longest time between two new flows that passed."""
        self.end()
        passed = sorted(self.answered)
        return max(after - before for before, after in zip(passed, passed[1:], strict=False))


class Systemd:
    """Receives the sd_notify messages of a service."""

    def __init__(self, path: Path) -> None:
        path.unlink(missing_ok=True)
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._socket.bind(str(path))
        path.chmod(0o777)  # as systemd does, for the services of all users
        self._socket.setblocking(False)
        self._notifications: list[str] = []
        os.environ.update(NOTIFY_SOCKET=str(path), WATCHDOG_USEC="3000000")

    def notifications(self) -> list[str]:
        with contextlib.suppress(BlockingIOError):
            while True:
                self._notifications.append(self._socket.recv(4096).decode())
        return self._notifications

    def close(self) -> None:
        for name in ("NOTIFY_SOCKET", "WATCHDOG_USEC"):
            del os.environ[name]
        self._socket.close()


@dataclass
class Fault:
    name: str
    says: str  # in the log, in /ready or to systemd
    make: Callable[[], contextlib.AbstractContextManager[None]]
    closes_https: bool = False


class Start(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.disk = Disk("nw-e2e-start", DISK_MIB)
        cls.addClassCleanup(cls.disk.close)
        cls.appliance = Appliance("start", policy=LAST_POLICY, start=False, timeouts={"udp_secs": 2})
        config = cls.appliance.config
        config["paths"]["state"] = str(cls.disk.path / "state")
        config["storage"] = {"free_space_min_mib": 16}
        config["http"] = {"bind": f"127.0.0.1:{API_PORT}"}
        cls.enterClassContext(cls.appliance)
        gate = cls.appliance.gate
        gate.run("ip", "link", "add", "mgmt", "type", "veth", "peer", "name", "mgmt0", check=True)
        gate.run("ip", "link", "set", "mgmt", "up", check=True)
        cls.systemd = Systemd(cls.appliance.directory / "notify")
        cls.addClassCleanup(cls.systemd.close)
        for server in (TcpServer(cls.appliance.internet, OPEN, answer_lines),
                       TcpServer(cls.appliance.internet, CLOSED, answer_lines),
                       UdpServer(cls.appliance.internet, ECHO)):
            cls.addClassCleanup(server.close)
        cls.appliance.start()
        cls.appliance.apply(LAST_POLICY)
        cls.state = Path(config["paths"]["state"])
        eventually(lambda: (cls.state / "policy.json").exists(), "the copy of the policy")

    def tearDown(self) -> None:
        result = self._outcome.result
        if any(test is self for test, _ in result.failures + result.errors):
            print(f"--- log\n{self.appliance.log()[-6000:]}---\n{self.appliance.http('/ready')}", flush=True)

    def passes(self, port: int) -> bool:
        with contextlib.suppress(OSError), self.appliance.client.connect((FAR, port), timeout_s=0.5) as connection:
            return bool(ask(connection, "hello"))
        return False

    def new_flows(self) -> NewFlows:
        flows = NewFlows(self.appliance)
        self.addCleanup(flows.end)
        flows.goes_on()
        return flows

    def power_off(self) -> None:
        """Everything that lives in memory is gone: processes, pins, /run."""
        appliance = self.appliance
        if appliance.daemon.is_running():
            appliance.daemon.kill()
        shell(f"nw_end_now() {{ local pids; pids=$(ip netns pids {appliance.gate.namespace}); [ -z \"$pids\" ] || "
              f"kill -KILL $pids; }}; nw_end_now; nw_bpffs_down {appliance.bpffs.parent}; "
              f"nw_bpffs_up {appliance.bpffs.parent}")
        shutil.rmtree(appliance.directory / "run", ignore_errors=True)
        eventually(lambda: not appliance.attached(), "no program is attached")

    def expect_last_policy(self, when: str) -> float:
        begin = time.monotonic()
        eventually(lambda: self.passes(OPEN), f"the last policy lets pass what it allows {when}")
        took = time.monotonic() - begin
        self.assertFalse(self.passes(CLOSED), f"it denies the rest {when}")
        self.assertTrue(self.appliance.daemon.is_running())
        return took

    @contextlib.contextmanager
    def log_on_failure(self, since: int) -> Iterator[None]:
        try:
            yield
        except AssertionError:
            print(f"--- log\n{self.appliance.log()[since:][-6000:]}---\n{self.appliance.daemon.exit_code()}", flush=True)
            raise

    # Faults. Each is repaired when its block ends.

    @contextlib.contextmanager
    def no_lease(self) -> Iterator[None]:
        self.appliance.gate.run("ip", "address", "flush", "dev", "mgmt", check=True)
        self.appliance.config["bootstrap"] = {"management_interface": "mgmt"}
        try:
            yield
            self.appliance.gate.run("ip", "address", "add", "192.0.2.7/24", "dev", "mgmt", check=True)
        finally:
            del self.appliance.config["bootstrap"]

    @contextlib.contextmanager
    def taken_port(self) -> Iterator[None]:
        with self.appliance.gate.socket(socket.SOCK_STREAM, ("127.0.0.1", API_PORT)) as taken:
            taken.listen()
            yield

    @contextlib.contextmanager
    def bad_page(self) -> Iterator[None]:
        file = self.state / "audit.db"
        with contextlib.closing(sqlite3.connect(file)) as database:
            database.execute("PRAGMA wal_checkpoint(TRUNCATE)")
            page, = database.execute("SELECT rootpage FROM sqlite_schema WHERE name = 'findings'").fetchone()
        with open(file, "r+b") as pages:
            pages.seek((page - 1) * 4096)
            pages.write(os.urandom(4096))
        yield

    @contextlib.contextmanager
    def full_disk(self) -> Iterator[None]:
        self.disk.fill()
        try:
            yield
        finally:
            self.disk.make_room()

    @contextlib.contextmanager
    def full_disk_without_logs(self) -> Iterator[None]:
        """No WAL file is left, as after a clean stop, so none has disk space allocated."""
        for file in self.state.glob("**/*.db"):
            with contextlib.closing(sqlite3.connect(file)) as database:
                database.execute("PRAGMA wal_checkpoint(TRUNCATE)")
        with self.full_disk():
            yield

    @contextlib.contextmanager
    def unreadable_certificate(self) -> Iterator[None]:
        certificate = self.state / "http-tls" / "node.crt"
        content = certificate.read_bytes()
        certificate.write_text("not a certificate")
        try:
            yield
        finally:
            certificate.write_bytes(content)

    def faults(self) -> list[Fault]:
        return [Fault("no lease", "mgmt has no IPv4 address yet", self.no_lease, closes_https=True),
                Fault("taken port", f"http bind 127.0.0.1:{API_PORT}: Address already in use", self.taken_port, closes_https=True),
                Fault("bad page", "set aside as", self.bad_page),
                Fault("full disk", "storage full", self.full_disk),
                Fault("full disk, empty logs", "free up space on this disk", self.full_disk_without_logs),
                Fault("unreadable certificate", "node.crt", self.unreadable_certificate, closes_https=True)]

    def says(self, words: str, since: int) -> bool:
        return (words in self.appliance.log()[since:] or words in self.appliance.http("/ready")[1]
                or any(words in each for each in self.systemd.notifications()))

    def reboot(self, fault: Fault, number: int) -> float:
        """Returns how long packets waited for the last policy."""
        self.power_off()
        seen = len(self.appliance.log())
        self.systemd.notifications().clear()
        with self.subTest(f"reboot {number}: {fault.name}"), self.log_on_failure(seen), fault.make():
            self.appliance.launch()
            took = self.expect_last_policy(f"with {fault.name}")
            eventually(lambda: self.says(fault.says, seen), f"it says {fault.says!r}")
            if fault.closes_https:
                eventually(lambda: self.appliance.ctl_run("policy", "get").returncode == 0, "the local socket answers")
            eventually(lambda: "READY=1" in self.systemd.notifications(), "the boot goes on")
            return took
        return 0.0

    # Tests

    def test_1_a_restart_is_not_noticed(self) -> None:
        flows = self.new_flows()
        poller = self.appliance.poller_pid()
        self.systemd.notifications().clear()
        self.assertEqual(self.appliance.stop(), 0)
        wrong = self.appliance.directory / "wrong.yaml"
        wrong.write_text("version: 1\nspeed: 1\n")
        self.assertEqual(self.appliance.gate.run(BINARIES / "neuwerkd", "--config", wrong).returncode, EXIT_CONFIG)
        flows.goes_on()  # only the poller runs
        took = self.appliance.start()
        self.assertEqual(self.appliance.poller_pid(), poller)
        flows.goes_on()
        eventually(lambda: "STATUS=serving" in self.systemd.notifications(), "systemd hears it")
        self.assertEqual([each for each in self.systemd.notifications() if each in ("STOPPING=1", "READY=1")], ["STOPPING=1", "READY=1"])
        eventually(lambda: "WATCHDOG=1" in self.systemd.notifications(), "it feeds the watchdog")
        gap = flows.longest_gap_s()
        measured(f"longest time without a new flow over a restart: {gap * 1000:.0f} ms; ready {took:.2f} s after its start")
        self.assertLess(gap, GAP_LIMIT_S)

    def test_3_a_poller_that_does_not_fit_any_more_is_replaced(self) -> None:
        flows = self.new_flows()
        poller = self.appliance.poller_pid()
        self.assertEqual(self.appliance.stop(), 0)
        self.appliance.config["log"] = {"level": "debug"}
        self.addCleanup(self.appliance.config.pop, "log")
        self.appliance.start()
        self.assertNotIn(self.appliance.poller_pid(), (0, poller))
        self.assertRegex(self.appliance.log(), "(?s)EAL: .*it is replaced", "the next was ready before that")
        flows.goes_on()
        gap = flows.longest_gap_s()
        measured(f"longest time without a new flow while the poller is replaced: {gap * 1000:.0f} ms")
        self.assertLess(gap, 5 * GAP_LIMIT_S)

    def test_2_after_both_were_killed_new_flows_wait_for_nothing_but_the_poller(self) -> None:
        flows = self.new_flows()
        poller = self.appliance.poller_pid()
        self.appliance.daemon.kill()
        os.kill(poller, 9)
        self.appliance.launch()
        flows.goes_on()
        gap = flows.longest_gap_s()
        measured(f"longest time without a new flow after both were killed: {gap * 1000:.0f} ms")
        self.assertLess(gap, 5 * GAP_LIMIT_S)
        eventually(lambda: self.appliance.http("/ready")[0] == 200, "ready")

    def test_4_after_a_reboot_the_last_policy_is_enforced_whatever_else_fails(self) -> None:
        chance = random.Random(SEED)
        faults = self.faults()
        plan = chance.sample(faults, len(faults)) + chance.choices(faults, k=REBOOTS)
        times = []
        for number, fault in enumerate(plan):
            times.append(self.reboot(fault, number))
            if number < len(faults):
                eventually(lambda: self.appliance.http("/ready")[0] == 200, f"{fault.name} goes away without a restart", 30)
        measured(f"{len(times)} reboots: the last policy was in force {min(times):.1f} to {max(times):.1f} s after the start")

    def test_5_a_port_that_comes_late_is_waited_for(self) -> None:
        gate = self.appliance.gate
        self.power_off()
        self.systemd.notifications().clear()
        for words in (["outside", "down"], ["outside", "name", "later"]):
            gate.run("ip", "link", "set", *words, check=True)
        self.appliance.launch()
        eventually(lambda: "interface outside does not exist" in self.appliance.http("/ready")[1], "it says for what it waits")
        eventually(lambda: "READY=1" in self.systemd.notifications(), "the boot goes on")
        eventually(lambda: any("waiting: interface outside does not exist" in each for each in self.systemd.notifications()), "status")
        for words in (["later", "name", "outside"], ["outside", "up"]):
            gate.run("ip", "link", "set", *words, check=True)
        gate.run("ip", "route", "replace", "default", "via", SERVER, check=True)
        took = self.expect_last_policy("on the port that came late")
        measured(f"a port that comes late serves {took:.1f} s later")
        eventually(lambda: self.appliance.http("/ready")[0] == 200, "ready")


if __name__ == "__main__":
    main()
