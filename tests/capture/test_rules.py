"""Captures name the rules that the addresses of a packet do not reveal."""
import os
import unittest

from captures import Capture
from lab.appliance import main, rule
from lab.hosts import APPLIANCE, CLIENT, FAR, TcpServer, answer_lines, ask
from lab.service import HTTPS, NAME, ServiceTest, document, request, tls_rule


@unittest.skipUnless(os.environ.get("NW_SOAK"), "the shard soak-capture runs it")
class Rules(ServiceTest):
    name = "capture-rules"

    def test_a_flow_has_its_tls_rule_and_a_held_packet_appears_once(self):
        self.enforce(tls_rule("named", sni={"exact": [NAME]}))
        with Capture(self.appliance, "--port", HTTPS) as capture:
            self.assertEqual(request(self.connect(trust=self.root))[0], 200)
        packets = [each for each in capture.packets("tcp.len", "tls.handshake.type") if each["tcp.len"] != "0"]
        self.assertEqual({each.get("rule") for each in packets}, {"apps/named"})
        self.assertEqual([each["verdict"] for each in packets if each["tls.handshake.type"] == "1"], ["forwarded_by_poller"])

    def test_a_port_forward_and_a_reject_have_their_rules(self):
        forward = {"id": "shop", "from": ["any"], "proto": "tcp", "ports": [2222], "forward_to": f"{CLIENT}:7022"}
        self.appliance.apply(document(rule("mail", "reject", dst_ports=[25])) | {"inbound": [forward]})
        self.addCleanup(TcpServer(self.client, 7022, answer_lines).close)
        with Capture(self.appliance, f"host {CLIENT} and tcp port (25 or 7022)") as capture:
            ask(self.enterContext(self.appliance.internet.connect((APPLIANCE, 2222))), "hello")
            self.assertRaises(ConnectionRefusedError, self.client.connect, (FAR, 25))
        self.assertEqual({(each["verdict"], each.get("rule"), each.get("nat")) for each in capture.packets()}, {
            ("forwarded_by_poller", "inbound/shop", f"{APPLIANCE}:2222"), ("forwarded_in_xdp", "inbound/shop", f"{APPLIANCE}:2222"),
            ("denied_by_rule", "apps/mail", None), ("generated", None, None)})

    def test_both_directions_of_a_hairpin_have_the_rule_that_allows_the_client(self):
        forward = {"id": "staff", "from": [CLIENT], "proto": "tcp", "ports": [2223], "forward_to": f"{CLIENT}:7023"}
        self.appliance.apply(document() | {"inbound": [forward, {**forward, "id": "public", "from": ["any"]}]})
        self.addCleanup(TcpServer(self.client, 7023, answer_lines).close)
        with Capture(self.appliance, "tcp port (2223 or 7023)") as capture:
            ask(self.enterContext(self.client.connect((APPLIANCE, 2223))), "hello")
        self.assertEqual({each.get("rule") for each in capture.packets()}, {"inbound/staff"})


if __name__ == "__main__":
    main()
