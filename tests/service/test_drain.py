"""Probes a node as a load balancer does, and drains it under direct and proxied connections."""
import contextlib
import http.client
import json
import os
import signal
import socket
import subprocess
import unittest
import unittest.mock
from typing import Any

from lab.appliance import Appliance, eventually, main, rule
from lab.dns_proxy import exchange, query
from lab.fleet import Fleet, opening
from lab.hosts import APPLIANCE, CLIENT, FAR, TcpServer, answer_lines, ask
from lab.ipv6 import CLIENT as CLIENT6, INSIDE as INSIDE6, ip
from lab.service import NAME, ServiceTest, intercept, request

INSIDE, SHARED, SHARED6, STRANGER = "10.0.0.1", "10.0.0.100", "2001:db8:1::100", "10.0.0.3"
PROBE_PORT, ECHO = 8008, 7
READY, NOT_READY = (200, '{"ready":true}'), (503, '{"ready":false}')
BALANCER = {"probe_port": PROBE_PORT, "probe_sources": [CLIENT, CLIENT6], "addresses": [SHARED, SHARED6],
            "drain_delay_secs": 0, "drain_on_stop_secs": 600}


class Drain(ServiceTest):
    name = "drain"

    @classmethod
    def make(cls) -> Appliance:
        made: Appliance = super().make()
        made.config["balancer"] = dict(BALANCER)
        made.config["dataplane"]["timeouts"] = {"icmp_secs": 1}  # The pings of the setup are flows too.
        return made

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.addClassCleanup(TcpServer(cls.appliance.internet, ECHO, answer_lines).close)
        cls.addClassCleanup(lambda: cls.appliance.daemon.kill())
        ip(cls.client, f"route add {SHARED} via {INSIDE}")
        ip(cls.client, f"route add {SHARED6} via {INSIDE6}")

    def setUp(self) -> None:
        self.enforce(intercept("web"), rule("echo", "allow", proto="tcp", dst_ports=[ECHO]), rule("names", "allow", hosts=[NAME]))
        self.await_probe(READY)

    def probe(self, address: str = INSIDE, path: str = "/ready/dataplane") -> tuple[int, str]:
        """Returns the status and the body, or (0, "") without an answer."""
        connection = http.client.HTTPConnection(address, PROBE_PORT, timeout=2)
        with contextlib.suppress(OSError), contextlib.closing(connection):
            with self.client.entered():
                connection.connect()
            connection.request("GET", path)
            reply = connection.getresponse()
            return reply.status, reply.read().decode()
        return 0, ""

    def await_probe(self, wanted: tuple[int, str], address: str = INSIDE) -> None:
        eventually(lambda: self.probe(address) == wanted, f"a probe of {address} gets {wanted}")

    def await_open_flows(self, count: int) -> None:
        eventually(lambda: self.appliance.ctl("drain", "--status")["open_flows"] == count, f"{count} open flows")

    def loopback(self) -> str:
        return str(self.appliance.gate.run("ip", "-brief", "address", "show", "lo").stdout)

    def test_1_the_probe_port_shows_only_readiness_and_only_to_its_sources(self) -> None:
        for address in (INSIDE6, SHARED, SHARED6):
            self.await_probe(READY, address)
        for path in ("/metrics", "/ready", "/api/v1/status"):
            self.assertEqual(self.probe(path=path)[0], 404)
        self.assertGreater(self.metric("balancer_probes_total", result="ready"), 3)
        self.assertEqual(self.appliance.explain(SHARED, port=PROBE_PORT)["verdict"], "passed_to_kernel")
        ip(self.client, f"address add {STRANGER}/24 dev eth0")
        with self.assertRaises(TimeoutError):
            self.client.connect((INSIDE, PROBE_PORT), (STRANGER, 0), 0.3)
        self.assertEqual(self.appliance.explain(SHARED, port=PROBE_PORT, source=STRANGER)["verdict"], "dropped_own_address")
        unfiltered = self.appliance.gate.run("curl", "-s", f"http://{INSIDE}:{PROBE_PORT}/ready/dataplane")
        self.assertEqual(json.loads(unfiltered.stdout), {"error": "forbidden"})

    def test_2_the_shared_address_serves_dns_but_is_never_announced_or_a_source(self) -> None:
        self.assertEqual(exchange(self.client, query(NAME), server=SHARED).addresses, [FAR])
        self.assertEqual(ask(self.dial(ECHO), "who")[0], APPLIANCE)
        asking = self.client.command("busybox", "arping", "-c", "1", "-w", "1", "-I", "eth0")
        answered = [subprocess.Popen([*asking, address], stdout=subprocess.DEVNULL) for address in (INSIDE, SHARED)]
        self.assertEqual([each.wait() for each in answered], [0, 1])
        self.assertIn("deprecated", self.appliance.gate.run("ip", "address", "show", "to", SHARED6).stdout)
        ip(self.appliance.gate, f"address delete {SHARED}/32 dev lo")
        eventually(lambda: SHARED in self.loopback(), "the address is back")

    def test_3_a_drained_node_serves_and_the_wait_ends_with_its_last_connection(self) -> None:
        appliance = self.appliance
        direct, proxied = self.dial(ECHO), self.connect()
        self.assertEqual(request(proxied)[0], 200)
        self.assertEqual(appliance.ctl("drain")["reasons"], ["operator"])
        self.assertEqual((self.probe(), self.probe(SHARED)), (NOT_READY, NOT_READY))
        self.assertEqual(self.metric("node_drained", reason="operator"), 1)
        self.assertIn("until `neuwerkctl drain --undo`", appliance.ctl_run("status").stdout)
        self.assertIn("PUT /api/v1/node/drain", appliance.ctl_run("changes").stdout)
        with self.dial(ECHO) as new:
            self.assertEqual((ask(new, "new")[0], ask(direct, "old")[0], request(proxied)[0]), (APPLIANCE, APPLIANCE, 200))
        self.await_open_flows(2)
        direct.close()
        self.await_open_flows(1)
        late = appliance.ctl_run("drain", "--wait", "--timeout", "0")
        self.assertEqual(late.returncode, 8)
        self.assertIn("1 flow is open; the node stays drained", late.stderr)
        with subprocess.Popen(appliance.ctl_words("drain", "--wait", "--timeout", "30s"), stdout=subprocess.PIPE, text=True) as waiting:
            proxied.close()
            self.assertEqual((waiting.communicate()[0], waiting.returncode), ("drained: all flows have ended\n", 0))

        self.assertEqual(appliance.stop(), 0)
        appliance.launch()
        eventually(lambda: appliance.ctl_run("drain", "--status", "--wait").returncode == 0, "it is drained after a restart")
        self.assertEqual(self.probe(), NOT_READY)
        self.assertFalse(appliance.ctl("drain", "--undo")["drained"])
        self.await_probe(READY)
        self.assertEqual(appliance.ctl_run("drain", "--status", "--wait").returncode, 5)
        for words in (["--undo", "--wait"], ["--timeout", "5"], ["--wait", "--timeout", "soon"]):
            self.assertEqual(appliance.ctl_run("drain", *words).returncode, 2)
        self.assertEqual(self.probe(), READY)

    def test_3_a_silent_proxy_does_not_count_as_one_without_connections(self) -> None:
        self.addCleanup(self.appliance.ctl, "drain", "--undo")
        self.appliance.ctl("drain")
        self.await_open_flows(0)
        with self.connect() as proxied:
            self.assertEqual(request(proxied)[0], 200)
            os.kill(proxy := self.proxy_pid(), signal.SIGSTOP)
            self.addCleanup(os.kill, proxy, signal.SIGCONT)
            eventually(lambda: self.metric("proxy_up") == 0, "neuwerkd has noticed")
            self.assertIsNone(self.appliance.ctl("drain", "--status")["open_flows"])
            self.assertEqual(self.appliance.ctl_run("drain", "--wait", "--timeout", "0").returncode, 8)

    def begin_stop(self) -> socket.socket:
        """Returns a connection that the stop waits for."""
        held: socket.socket = self.dial(ECHO)
        os.kill(self.appliance.daemon.pid, signal.SIGTERM)
        self.await_probe(NOT_READY)
        return held

    def await_exit(self) -> None:
        eventually(lambda: self.appliance.daemon.exit_code() == 0, "neuwerkd has stopped")

    def test_4_a_stop_drains_first_and_the_next_start_is_ready(self) -> None:
        held = self.begin_stop()
        self.assertEqual(self.resolve().addresses, [FAR])
        with self.connect() as proxied:
            self.assertEqual(request(proxied)[0], 200)
        self.assertEqual(self.appliance.ctl_run("drain", "--undo").returncode, 5)
        held.close()
        self.await_exit()
        self.appliance.start()
        self.await_probe(READY)

        self.begin_stop()
        os.kill(self.appliance.daemon.pid, signal.SIGTERM)
        self.await_exit()
        self.appliance.config["balancer"] |= {"drain_on_stop_secs": 1, "addresses": [SHARED]}
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(str(self.folder / "notify"))
            (self.folder / "notify").chmod(0o777)  # as systemd does
            with unittest.mock.patch.dict(os.environ, NOTIFY_SOCKET=systemd.getsockname()):
                self.appliance.start()
            self.assertNotIn(SHARED6, self.loopback())
            self.assertEqual(self.appliance.stop(), 0)
            eventually(lambda: systemd.recv(4096, socket.MSG_DONTWAIT) == b"EXTEND_TIMEOUT_USEC=91000000", "the stop may take longer")
        self.assertIn("drain_on_stop_secs has passed; open flows: 1", self.appliance.log())
        self.appliance.uninstall()
        self.assertNotIn(SHARED, self.loopback())


class DataPlane(unittest.TestCase):
    def test_the_two_drains_are_independent_and_the_control_plane_lists_both(self) -> None:
        fleet = self.enterContext(Fleet("drain"))
        control = fleet.control_plane().up()
        node = fleet.data_plane(control, name="leaf").up()
        node.await_version(control.push(opening()))

        def reasons() -> Any:
            return node.ctl("drain", "--status")["reasons"]
        node.ctl("drain")
        eventually(lambda: control.listed("leaf")["draining"], "the control plane lists the drain")
        self.assertEqual(reasons(), ["operator"])
        control.ctl("nodes", "drain", "leaf")
        eventually(lambda: reasons() == ["operator", "control_plane"], "both drains apply")
        self.assertEqual(node.ctl_run("drain", "--undo").returncode, 5)
        self.assertFalse(node.check("draining")[0])
        control.ctl("nodes", "drain", "--undo", "leaf")
        eventually(lambda: node.http("/ready")[0] == 200 and not control.listed("leaf")["draining"], "it is ready")
        control.ctl("drain")
        self.assertFalse(control.check("draining")[0])
        self.assertTrue(node.check("draining")[0])


if __name__ == "__main__":
    main()
