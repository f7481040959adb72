"""The connections that the proxy makes for a client leave from that client's external address."""
from lab.appliance import main, rule
from lab.dns_proxy import PROXY
from lab.hosts import APPLIANCE
from lab.service import FAR6, HTTP, NAME, ServiceTest, document, intercept, request, tls_rule

GROUP_ADDRESS, PORT = "203.0.113.5", 3128


class GroupAddress(ServiceTest):
    name = "proxy-source"
    dataplane = {"nat": {"groups": {"apps": [GROUP_ADDRESS]}}}
    proxy = {"port": PORT}

    def test_intercepted_and_explicit_connections_follow_the_group(self):
        policy = document(intercept("all"), rule("site", "allow", hosts=[NAME], dst_ports=[HTTP]))
        for group, address in (("apps", GROUP_ADDRESS), ("others", APPLIANCE)):
            policy["source_groups"][0]["id"] = group
            self.appliance.apply(policy)
            self.assertEqual(request(self.connect()), (200, f"hello {address}".encode()))
            self.assertEqual(self.curl(f"http://{NAME}/", "--proxy", f"http://{PROXY}:{PORT}", address=None).stdout, f"hello {address}")
            self.assertEqual(request(self.connect(address=FAR6))[0], 200)

    def test_a_certificate_probe_uses_the_address_too(self):
        self.enforce(tls_rule("checked", server_san=[NAME], tls13_uninspectable="probe", trust_anchors_pem=[self.root.path.read_text()]))
        self.assertEqual(request(self.connect(trust=self.root))[0], 200)
        self.assertEqual(self.origin.peers, [GROUP_ADDRESS] * 2)


if __name__ == "__main__":
    main()
