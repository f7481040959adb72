"""Tests servers that the proxy must reach or verify in a special way."""
import contextlib
import socket
import tempfile
from pathlib import Path

from lab.appliance import eventually, main, rule
from lab.certificates import certify
from lab.hosts import CLIENT, FAR
from lab.ipv6 import CLIENT as CLIENT6, INSIDE as INSIDE6
from lab.origins import Origin, server_context
from lab.service import HTTP, HTTPS, NAME, OTHER_NAME, RESET, ServiceTest, intercept, request

INCOMPLETE = 3001


class Servers(ServiceTest):
    name = "servers"
    proxy = {"port": 3128, "deny_response": "forbidden"}

    @classmethod
    def make(cls):
        made = super().make()
        cls.host_ca = certify(Path(cls.enterClassContext(tempfile.TemporaryDirectory())), "of-one-host").path
        made.config["proxy"]["host_cas"] = [{"hosts": [OTHER_NAME], "path": str(cls.host_ca)}]
        return made

    def test_a_missing_intermediate_is_supplied_without_ending_connections(self):
        middle = certify(self.folder, "middle", self.root)
        self.serve(INCOMPLETE, server_context(certify(self.folder, "lone", middle, ["*.origin.test"])))
        self.enforce(intercept("web", ports=(HTTPS, INCOMPLETE)))
        kept = self.connect(OTHER_NAME)
        request(kept, host=OTHER_NAME)

        def page(name):
            return self.curl(f"https://{name}:{INCOMPLETE}/").stdout
        self.assertIn("proxy.host_cas", page(OTHER_NAME))
        self.host_ca.write_text(middle.path.read_text(), encoding="utf-16")
        eventually(lambda: "hello" in page(OTHER_NAME), "it counts for its host")
        self.assertIn("bad_certificate", page(NAME))
        self.host_ca.write_text("")
        eventually(lambda: "no PEM certificate" in str(self.readiness()), "a warning")
        self.assertIn("hello", page(OTHER_NAME))
        self.root.path.write_text(self.root.path.read_text() + middle.path.read_text())
        eventually(lambda: "hello" in page(NAME), "it counts for all hosts")
        self.assertEqual(request(kept, host=OTHER_NAME)[0], 200)

    def test_the_explicit_port_reaches_an_inside_server_that_a_rule_allows(self):
        self.enterContext(contextlib.closing(Origin(self.client, HTTP)))
        for own, server in (("10.0.0.1", CLIENT), (INSIDE6, f"[{CLIENT6}]")):
            self.enforce(default="allow")
            self.assertEqual(request(self.dial(3128, own), f"http://{server}/", server)[0], 403)
            self.enforce(rule("intranet", "allow", internal=True, proto="tcp", dst_ports=[HTTP]))
            self.assertEqual(request(self.dial(3128, own), f"http://{server}/", server), (200, f"hello {own}".encode()))

    def test_a_rule_for_a_proxy_on_port_80_allows_its_tunnels_except_to_denied_names(self):
        self.enforce(rule("ads", "deny", hosts=["ads.test"]), rule("provider", "allow", hosts=[NAME]))
        self.resolve()
        self.assertEqual(request(self.dial(HTTP), "far.test:443", "far.test:443", "CONNECT")[0], 200)
        for target, host, method in (("ads.test:443", "ads.test", "CONNECT"), ("http://far.test/", "far.test", "GET")):
            with contextlib.suppress(*RESET):
                request(self.dial(HTTP), target, host, method)
        self.assertEqual([visit.target for visit in self.plain.visits], ["far.test:443"])

    def test_no_server_is_contacted_for_a_connection_that_no_rule_can_allow(self):
        self.enforce(intercept("nothing", "deny"))
        self.dial(HTTPS, FAR)
        self.assertEqual(self.origin.peers, [])

    def test_the_hosts_own_connections_on_loopback_are_not_steered(self):
        gate = self.appliance.gate
        gate.run("ip", "address", "add", "192.0.2.77/32", "dev", "lo", check=True)
        self.enterContext(contextlib.closing(Origin(gate, 8099)))
        for source, address in (("127.0.0.1", "127.0.0.2"), ("192.0.2.77", "192.0.2.77"), ("192.0.2.77", "10.0.0.1"), (INSIDE6, "::1")):
            with gate.socket(socket.SOCK_STREAM, (source, 0), socket.AF_INET6 if ":" in source else socket.AF_INET) as own:
                own.connect((address, 8099))
                self.assertEqual(request(own)[0], 200)


if __name__ == "__main__":
    main()
