"""Tests the first start: the administrator is not locked out, the host reaches the internet, and a former router forwards nothing past
the policy."""
import contextlib
import re
import shlex
import socket
import time

from lab.appliance import BINARIES, ROOT, Appliance, LiveTest, eventually, main, measured, shell
from lab.hosts import APPLIANCE, CLIENT, FAR, SERVER, TcpServer, UdpServer, answer_lines, ask, ask_udp

EXIT_CONFIG = 78  # userspace/base/error_codes.h
HOST_PORTS = range(28672, 32768)  # bpf/abi/config.h
SSH = 22


class FirstStart(LiveTest):
    """An administrator is logged in through the outside port when neuwerkd starts for the first time."""

    @classmethod
    def make(cls):
        return Appliance("lockout", start=False)

    def start_once(self, **dataplane):
        """Runs neuwerkd for a start that it should refuse, and returns the result."""
        config = {**self.appliance.config, "dataplane": {**self.appliance.config["dataplane"], **dataplane}}
        path = self.appliance.write_config(config)
        return self.appliance.gate.run(BINARIES / "neuwerkd", "--config", path, timeout=30)

    def test_a_session_on_a_data_port_is_named_kept_and_asked_for_once(self):
        sshd = TcpServer(self.appliance.gate, SSH, answer_lines)
        self.addCleanup(sshd.close)
        person = self.appliance.internet.connect((APPLIANCE, SSH))
        self.addCleanup(person.close)
        ask(person, "hello")

        # A management port does not lift the lockout check for a session on another port.
        gate = self.appliance.gate.namespace
        shell(f"nw_cable {gate} mgmt - {self.appliance.client.namespace} mgmt -; "
              f"ip -n {gate} address add 192.0.2.2/24 dev mgmt")
        refused = self.start_once()
        self.assertEqual(refused.returncode, EXIT_CONFIG, refused.stderr)
        self.assertRegex(refused.stderr, rf"tcp {SSH} \(python[.0-9]*\) with a session from {SERVER}\.")
        self.assertIn("`host_services: [{proto: tcp, port: 22}]`", refused.stderr)
        self.assertEqual((self.appliance.attached(), self.appliance.pins()), ([], []))
        ask(person, "still there")

        self.appliance.config["dataplane"]["host_services"] = [{"proto": "tcp", "port": SSH}]
        self.appliance.start()
        ask(person, "still there")
        with self.appliance.internet.connect((APPLIANCE, SSH)) as another:
            ask(another, "hello")

        # Without the host service the lockout check runs again. With it, the earlier result still applies.
        self.assertEqual(self.appliance.stop(), 0)
        self.assertEqual(self.start_once(host_services=[]).returncode, EXIT_CONFIG)
        self.appliance.start()
        ask(person, "still there")

        # Removing the service keeps the existing session, like any other connection of the host.
        self.assertEqual(self.appliance.stop(), 0)
        self.appliance.config["dataplane"].update(host_services=[], allow_lockout=True)
        self.appliance.start()
        self.assertIn(f"not reachable through the data ports: tcp {SSH}", self.appliance.log())
        ask(person, "still there")
        with self.assertRaises(TimeoutError):
            self.appliance.internet.connect((APPLIANCE, SSH), timeout_s=0.3)


class OwnTraffic(LiveTest):
    """apt, DNS, NTP and ping of the host itself, through the outside port, while clients talk to the same servers."""

    @classmethod
    def make(cls):
        return Appliance("own", host_services=[{"proto": "udp", "from_port": 319}])

    def test_tcp_of_the_host_and_of_clients_to_one_server_do_not_meet(self):
        server = TcpServer(self.appliance.internet, 80, answer_lines)
        self.addCleanup(server.close)
        with contextlib.ExitStack() as everything:
            seen = {"host": set(), "clients": set()}
            connections = []
            for number in range(100):
                for who, host in (("host", self.appliance.gate), ("clients", self.appliance.client)):
                    # The first clients use the same source ports as the host.
                    source = (CLIENT, HOST_PORTS[number]) if who == "clients" and number < 50 else None
                    connection = everything.enter_context(host.connect((FAR, 80), source))
                    connections.append((who, f"{who} {number}", connection))
            for who, words, connection in connections:
                address, port = ask(connection, words)
                self.assertEqual(address, APPLIANCE)
                seen[who].add(port)
            self.assertTrue(seen["host"] <= set(HOST_PORTS), seen["host"])
            self.assertTrue(seen["clients"].isdisjoint(HOST_PORTS), seen["clients"])
            self.assertEqual([len(ports) for ports in seen.values()], [100, 100])

    def test_a_download_of_the_host_arrives_whole(self):
        size = 4 << 20
        server = TcpServer(self.appliance.internet, 8000, lambda connection, _: connection.sendall(bytes(size)))
        self.addCleanup(server.close)
        begin = time.monotonic()
        with self.appliance.gate.connect((FAR, 8000)) as connection:
            received = 0
            while chunk := connection.recv(1 << 16):
                received += len(chunk)
        self.assertEqual(received, size)
        measured(f"{size >> 20} MiB to the host in {time.monotonic() - begin:.2f} s")

    def test_names_time_and_ping(self):
        for port in (53, 123):
            self.addCleanup(UdpServer(self.appliance.internet, port).close)
        with self.appliance.gate.socket(socket.SOCK_DGRAM) as resolver, \
                self.appliance.client.socket(socket.SOCK_DGRAM) as client:
            resolver.connect((FAR, 53))
            resolver.settimeout(5)
            resolver.send(b"name")
            self.assertIn(APPLIANCE.encode(), resolver.recv(100))
            self.assertEqual(ask_udp(client, (FAR, 53), "name")[0], APPLIANCE)
        with self.appliance.gate.socket(socket.SOCK_DGRAM) as clock:  # as systemd-timesyncd: it never connects
            self.assertIn(ask_udp(clock, (FAR, 123), "time")[1], HOST_PORTS)
        self.assertEqual(self.appliance.gate.run("ping", "-c", "1", "-W", "5", FAR).returncode, 0)

    def test_an_unconnected_socket_hears_only_the_servers_that_it_asked_and_the_configured_port(self):
        gate, internet = self.appliance.gate, self.appliance.internet
        asking, listening = (self.enterContext(gate.socket(socket.SOCK_DGRAM)) for _ in range(2))
        asked, other, configured = (self.enterContext(internet.socket(socket.SOCK_DGRAM)) for _ in range(3))
        for each, address in ((asking, ("", 0)), (listening, ("", 0)), (asked, (FAR, 123)), (other, (FAR, 124)), (configured, (FAR, 319))):
            each.bind(address)
            each.settimeout(5)
        asking.sendto(b"request", (FAR, 123))
        with self.appliance.client.socket(socket.SOCK_DGRAM) as stranger:  # The same port in another namespace asks for nothing.
            stranger.bind(listening.getsockname())
            stranger.sendto(b"request", (FAR, 124))
        for receiver, expected in ((asking, [b"asked", b"configured"]), (listening, [b"configured"])):
            for sender, words in ((other, b"other"), (asked, b"asked"), (configured, b"configured")):
                sender.sendto(words, (APPLIANCE, receiver.getsockname()[1]))
            self.assertCountEqual([receiver.recv(100) for _ in expected], expected)

    def test_nothing_that_listens_on_the_host_is_reachable(self):
        service = TcpServer(self.appliance.gate, HOST_PORTS[7], answer_lines)
        self.addCleanup(service.close)
        dropped = self.appliance.count("dropped_own_address")
        for host, address in ((self.appliance.internet, APPLIANCE), (self.appliance.client, "10.0.0.1")):
            with self.assertRaises(TimeoutError):
                host.connect((address, HOST_PORTS[7]), timeout_s=0.3)
        self.assertGreaterEqual(self.appliance.count("dropped_own_address"), dropped + 2)
        self.assertEqual(service.peers, [])


FORWARD, RANGE = "net.ipv4.ip_forward", "net.ipv4.ip_local_port_range"


class FormerRouter(LiveTest):
    """A Linux router with masquerading becomes an appliance, with all the mistakes on the way, and a router again."""

    @classmethod
    def make(cls):
        return Appliance("router", start=False)

    def setUp(self):
        self.gate = self.appliance.gate
        self.server = TcpServer(self.appliance.internet, 7500, answer_lines)
        self.addCleanup(self.server.close)
        self.gate.run("sysctl", "-w", f"{FORWARD}=1", f"{RANGE}=20000 50001", check=True)
        self.gate.run("nft", "-f", "-", check=True, input="""table ip nat { chain postrouting {
            type nat hook postrouting priority srcnat; oifname "outside" masquerade; }; }""")

    def passes(self):
        with contextlib.suppress(TimeoutError, OSError):
            with self.appliance.client.connect((FAR, 7500), timeout_s=0.4) as connection:
                return ask(connection, "hello")[0]
        return None

    def setting(self, name):
        return self.gate.run("sysctl", "-n", name, check=True).stdout.split()

    def rules(self):
        return self.gate.run("ip", "rule", check=True).stdout + self.gate.run("ip", "-6", "rule", check=True).stdout

    def test_an_error_starts_with_the_name_of_the_program_that_the_user_ran(self):
        missing = self.appliance.directory / "missing.yaml"
        for program, *words in (("neuwerkctl", "setup", "--inside", "nw-none", "--yes"), ("neuwerkctl", "config", "check"),
                                ("neuwerkctl", "cluster", "restore", "--check", missing), ("neuwerkd", "config", "check")):
            done = self.gate.run(BINARIES / program, *words, "--config", missing)
            self.assertNotEqual(done.returncode, 0)
            self.assertRegex(done.stderr, f"^{program}: ")

    def test_from_router_to_appliance_and_back(self):
        self.assertEqual(self.passes(), APPLIANCE, "it is a router")
        rules = self.rules()

        # Checking a configuration changes nothing; a start with a wrong one stops kernel forwarding.
        wrong = self.appliance.directory / "wrong.yaml"
        wrong.write_text("version: 1\ndataplane: {port: []}\n")
        self.assertEqual(self.gate.run(BINARIES / "neuwerkd", "--config", wrong, "config", "check").returncode, EXIT_CONFIG)
        self.assertEqual(self.passes(), APPLIANCE)
        self.assertEqual(self.gate.run(BINARIES / "neuwerkd", "--config", wrong).returncode, EXIT_CONFIG)
        self.assertIsNone(self.passes(), "a client reaches the outside past a neuwerkd that did not start")
        self.assertEqual(self.appliance.client.run("ping", "-c", "1", "-W", "2", "10.0.0.1").returncode, 0)
        closed = self.rules()

        # A start that is killed, and another one.
        self.appliance.start()
        self.appliance.daemon.kill()
        self.appliance.start()
        self.appliance.apply({"default_policy": "allow", "source_groups": []})
        self.assertEqual(eventually(self.passes, "a connection through XDP"), APPLIANCE)
        self.assertEqual((self.setting(FORWARD), self.setting(RANGE)), (["0"], ["28672", "32767"]))

        # Between two starts, with every program gone as after a reboot, and sysctl.d at work.
        self.assertEqual(self.appliance.stop(), 0)
        self.gate.run("sysctl", "-w", f"{FORWARD}=1", check=True)
        shell(f"nw_end_processes {self.gate.namespace}; nw_bpffs_down {self.appliance.bpffs.parent}; nw_bpffs_up {self.appliance.bpffs.parent}")
        eventually(lambda: not self.appliance.attached(), "the programs are gone")
        self.assertIsNone(self.passes(), "a client reaches the outside between two starts")

        # At boot the unit does what neuwerkd does.
        self.gate.run("ip", "rule", "del", "pref", "1002", check=True)
        self.assertIsNone(self.passes(), "the IPsec policy blocks forwarding without the rule")
        self.gate.run("ip", "xfrm", "policy", "flush", check=True)
        self.assertEqual(self.passes(), APPLIANCE, "only the rule and the IPsec policy were in the way")
        for command in re.findall(r"^ExecStart=-(.*)$", (ROOT / "userspace/packaging/neuwerk-closed.service").read_text(),
                                  re.MULTILINE):
            self.gate.run(*shlex.split(command))
        self.assertEqual(self.rules(), closed)
        self.assertIsNone(self.passes(), "a client reaches the outside before neuwerkd runs")

        done = self.appliance.uninstall()
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((self.setting(FORWARD), self.setting(RANGE), self.rules()),
                         (["1"], ["20000", "50001"], rules))
        self.assertEqual(self.passes(), APPLIANCE, "it is a router again")


if __name__ == "__main__":
    main()
