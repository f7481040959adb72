"""Tests the access log, rule hits, and the way from audited requests to HTTP rules."""
import json

from lab.appliance import eventually, main, rule
from lab.hosts import CLIENT, FAR, SERVER
from lab.origins import CHUNK
from lab.service import FAR6, NAME, OTHER_NAME, ServiceTest, document, intercept, request

READ, WRITE = intercept("read", request={"methods": ["GET"]}), intercept("write", request={"methods": ["POST"]})


class AccessLog(ServiceTest):
    name = "access-log"
    proxy = {"port": 3128, "deny_response": "forbidden"}

    @classmethod
    def make(cls):
        made = super().make()
        cls.log = made.directory / "access.jsonl"
        made.config["log_export"] = {"outputs": [{"type": "file", "path": str(cls.log), "records": ["requests", "flows", "denials"]}]}
        return made

    def record(self, kind="request", **wanted):
        def matching():
            return [each for each in map(json.loads, self.log.read_text().split("\n")[:-1]) if (wanted | {"kind": kind}).items() <= each.items()]
        eventually(lambda: self.log.exists() and matching(), f"a record with {wanted}", self.patience_s)
        (found,) = matching()
        return found

    def test_each_request_has_a_record_and_is_a_hit_of_its_rule(self):
        self.enforce(READ | {"id": "fetch"}, WRITE)
        connection = self.connect()
        request(connection, "/bytes/2")
        request(connection, '/a"b;jsessionid=hidden?token=hidden', method="POST", body=b"12345")
        request(connection, "/gone", method="DELETE")
        self.record(path="/bytes/2", result="allowed", source_address=CLIENT, hostname=NAME, status=200, bytes_in=2 * len(CHUNK), rule_name="fetch")
        self.record(path='/a"b', method="POST", bytes_out=5, group_name="apps", rule_name="write")
        self.record(path="/gone", result="denied", status=403, reason="policy")
        self.assertNotIn("hidden", self.log.read_text())
        stored = [("GET /bytes/2: 200", 1), ('POST /a"b: 200', 1), ("DELETE /gone: policy", 1)]
        eventually(lambda: set(stored) <= {(each["detail"], each["count"]) for each in self.appliance.ctl("history", "--kind", "request")}, "the history")
        eventually(lambda: [self.metric("neuwerk_rule_hits_total", rule=name) for name in ("fetch", "write")] == [1, 1], "one hit each")

    def test_http2_streams_have_records(self):
        self.start_server(8443, "nghttpd", "--echo-upload", "8443", self.leaf.key, self.leaf.path)
        self.enforce(intercept("h2", ports=[8443], request={"path": {"prefix": ["/h2/1"]}}))
        self.curl(f"https://{NAME}:8443/h2/[1-2]", "-d", "abc", address=FAR6)
        self.record(path="/h2/1", status=200, bytes_out=3, bytes_in=3, destination_address=FAR6, rule_name="h2")
        self.record(path="/h2/2", status=403, result="denied")

    def test_tunnels_and_their_flows_name_their_own_host_and_rule(self):
        self.enforce(rule("ads", "deny", hosts=["ads.test"]), rule("web", "allow", hosts=[".origin.test"]))
        tunnel = self.dial(3128, "10.0.0.1")
        tunnel.sendall(f"CONNECT {OTHER_NAME}:443 HTTP/1.1\r\n\r\n".encode())
        tunnel.recv(100)
        port = tunnel.getsockname()[1]
        for name in (NAME, "ads.test"):
            self.curl(f"https://{name}/bytes/1", "-x", "10.0.0.1:3128", "-o", "/dev/null", address=None, trust=self.root)
        tunnel.close()
        self.assertGreater(self.record(method="CONNECT", hostname=NAME, status=200, rule_name="web")["bytes_in"], len(CHUNK))
        self.record(method="CONNECT", hostname="ads.test", status=403, rule_name="ads")
        self.record("flow_ended", source_port=port, hostname=OTHER_NAME)

    def test_the_explicit_port_records_a_denial_as_the_direct_path_does(self):
        for mode, kind in ("enforce", "denied"), ("audit", "audited"):
            policy = document(rule("ads", "deny", hosts=[f"{mode}.test"]), rule("web", "allow", hosts=[NAME], proto="tcp", dst_ports=[443]), mode=mode)
            policy["source_groups"][0] |= {"id": mode, "default_action": "deny"}
            self.appliance.apply(policy)
            for host in (f"{mode}.test", SERVER, NAME):
                self.curl(f"http://{host}/", "-x", "10.0.0.1:3128", address=None)
            self.record(f"dns_{kind}", hostname=f"{mode}.test", rule_name="ads")
            self.finding(finding_type="dns_deny", hostname=f"{mode}.test", count=1, sample_ports=[80])
            self.record(kind, group_name=mode, destination_address=FAR, hostname=NAME, hostname_source="observed", packets=1)
            for wanted in {"dst_ip": FAR, "sni": NAME, "fqdn": NAME}, {"dst_ip": SERVER, "fqdn": None}:
                self.finding(finding_type="l4_deny", source_group=mode, audited=mode == "audit", count=1, **wanted)
            eventually(lambda mode=mode, kind=kind: self.appliance.ctl("history", "--group", mode, "--kind", "dns", "--verdict", kind), "the query")
        self.assertFalse([each for each in self.appliance.ctl("audit", "list")["items"] if each["sni"] == "enforce.test"])
        self.assertIn(f"{SERVER}-tcp-80", [each["id"] for each in self.appliance.ctl("policy", "suggest")["rules"]])

    def test_records_wait_for_a_restart_which_can_turn_queries_on(self):
        self.enforce(READ)
        connection = self.connect()
        self.appliance.stop()
        request(connection, "/meanwhile")
        self.appliance.config["proxy"]["log_queries"] = True
        self.appliance.start()
        self.record(path="/meanwhile", rule_name="read")
        eventually(lambda: request(connection, "/search?q=1") and '"query":"q=1"' in self.log.read_text(), "a query is logged")

    def test_suggested_rules_allow_the_audited_requests_and_no_others(self):
        self.resolve(OTHER_NAME)
        for default in ("deny", "allow"):
            policy = document(READ, mode="audit")
            policy["source_groups"][0] |= {"id": default, "default_action": default}
            self.appliance.apply(policy)
            connection = self.connect(OTHER_NAME)
            for method, path in [*(("PUT", f"/v1/orders/{number}") for number in range(40)), ("POST", "/my%20cart"), ("DELETE", f"/{default}")]:
                self.assertEqual(request(connection, path, OTHER_NAME, method)[0], 200)
            self.record(path=f"/{default}", result="audited", status=200)
            self.finding(source_group=default, count=42)
            self.assertIn("  POST /my%20cart\n", self.appliance.ctl_run("audit", "list").stdout)
            suggested = json.loads(self.api("GET", "/api/v1/policy/suggestions"))["document"]
            self.appliance.ctl_run("policy", "apply", "--yes", "-", input=suggested.replace("audit", "enforce"), check=True)
            self.resolve(OTHER_NAME)
            for method, path, status in (("PUT", "/v1/orders/99", 200), ("POST", "/my%20cart", 200), ("GET", "/", 200),
                                         ("PUT", "/v1/users", 403), ("DELETE", "/my%20cart", 403)):
                self.assertEqual(request(self.connect(OTHER_NAME), path, OTHER_NAME, method)[0], status, (method, path, suggested))


if __name__ == "__main__":
    main()
