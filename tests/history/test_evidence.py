"""Tests with real packets that the history has one verdict for a connection, and separates shown names from inferred ones."""
import contextlib
import csv
import datetime
import io
import json
import socket

from lab.appliance import eventually, main, rule
from lab.client_hellos import hello_of, initial_of
from lab.collectors import json_lines
from lab.dns_proxy import AAAA, CNAME, address_record, exchange, fresh_address, query, reaches, record, wire
from lab.hosts import CLIENT, FAR, TcpServer, echo
from lab.service import FAR6, HTTP, NAME, OTHER_NAME, ServiceTest, document, intercept, request

ECHO, QUIC, CLOSED = 7443, 443, 25
STRANGER, RESOLVER = "10.0.0.22", "10.0.0.53"
SITES = rule("sites", "allow", hosts=[".test"], proto="tcp", dst_ports=[ECHO, HTTP])


class Evidence(ServiceTest):
    name = "evidence"

    @classmethod
    def make(cls):
        made = super().make()
        cls.log = made.directory / "log.jsonl"
        made.config["log_export"] = {"outputs": [{"type": "file", "path": str(cls.log), "records": ["denials", "flows"]}]}
        made.config["dns"]["site_resolvers"] = [RESOLVER]
        return made

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.addClassCleanup(TcpServer(cls.appliance.internet, ECHO, echo).close)
        for address in (STRANGER, RESOLVER):
            cls.client.run("ip", "address", "add", f"{address}/24", "dev", "eth0", check=True)

    def shared_address(self, *names, client=CLIENT):
        """Returns a new address, to which the client has resolved these names in order."""
        address = fresh_address()
        for name in names:
            self.upstream.add(name, address, 300)
            self.assertEqual(exchange(self.client, query(name), client).addresses, [address])
        return address

    def send(self, address, data):
        connection = self.dial(ECHO, address)
        connection.sendall(data)
        self.assertEqual(connection.recv(len(data), socket.MSG_WAITALL)[:1], data[:1])
        return connection

    def connections(self, address, *words):
        return self.appliance.ctl("history", "--kind", "connection", "--address", address, *words)

    def assert_stored(self, address, *expected, words=()):
        """Waits until the connections to the address have exactly these verdicts, names, sources and counts."""
        seen = []

        def matches():
            counts = {}
            for each in self.connections(address, *words):
                key = each["verdict"], each["hostname"], each["hostname_source"]
                counts[key] = counts.get(key, 0) + each["count"]
            seen[:] = sorted((*key, count) for key, count in counts.items())
            return seen == sorted(expected)
        try:
            eventually(matches, "the records", self.patience_s)
        except AssertionError:
            self.assertEqual(seen, sorted(expected))

    def logged(self, **wanted):
        return eventually(lambda: [each for each in json_lines(self.log) if wanted.items() <= each.items()], f"a log record with {wanted}", 40)[0]

    def end_by_policy(self, connection, address):
        """A closed connection would keep its flow for a minute. Returns the log record of the end."""
        self.enforce(rule("none", "deny"))
        connection.close()
        return self.logged(kind="flow_ended", destination_address=address)

    def test_an_open_connection_has_its_server_name_and_its_current_bytes(self):
        self.enforce(SITES)
        address = self.shared_address("wiki.test", "casino.test")
        connection = self.send(address, hello_of("Wiki.test"))
        self.assert_stored(address, ("allowed", "wiki.test", "observed", 1))
        connection.sendall(bytes(50_000))
        eventually(lambda: 50_000 < sum(each["bytes_out"] for each in self.connections(address)) < 70_000, "the bytes so far", 10)
        self.assertNotIn("inferred", self.appliance.ctl_run("history", "--address", address).stdout)

    def test_a_restart_loses_no_byte_of_an_open_connection_and_counts_none_twice(self):
        self.enforce(SITES)
        address = self.shared_address("open.test")
        connection = self.send(address, hello_of("open.test"))
        self.assert_stored(address, ("allowed", "open.test", "observed", 1))
        connection.sendall(bytes(20_000))
        connection.recv(20_000, socket.MSG_WAITALL)
        self.appliance.stop()
        self.appliance.start()
        self.assertTrue(20_000 < sum(each["bytes_out"] for each in self.connections(address)) < 30_000)
        ended = self.end_by_policy(connection, address)
        self.assertAlmostEqual(sum(each["bytes_out"] for each in self.connections(address)), ended["bytes_out"], delta=1000)

    def test_a_connection_that_ends_before_any_search_has_its_server_name(self):
        self.enforce(SITES)
        address = self.shared_address("brief.test", "last.test")
        ended = self.end_by_policy(self.send(address, hello_of("brief.test")), address)
        self.assertEqual((ended["hostname"], ended["hostname_source"]), ("brief.test", "observed"))
        self.assert_stored(address, ("allowed", "brief.test", "observed", 1), words=("--verdict", "allowed"))
        self.assertEqual(sum(each["bytes_out"] for each in self.connections(address)), ended["bytes_out"])

    def test_a_host_and_quic_show_their_names(self):
        self.enforce(SITES, rule("quic", "allow", hosts=[".test"], proto="udp", dst_ports=[QUIC]))
        address = self.shared_address("plain.test", "h3.test", "unused.test")
        self.assertEqual(request(self.dial(HTTP, address), host="plain.test")[0], 200)
        with self.client.socket(socket.SOCK_DGRAM) as sender:
            hello = hello_of("h3.test")[5:]
            for offset in (0, 1100):
                sender.sendto(initial_of(offset, hello[offset:offset + 1100], b"quic id!"), (address, QUIC))
        self.assert_stored(address, ("allowed", "plain.test", "observed", 1), ("allowed", "h3.test", "observed", 1))

    def test_the_proxy_shows_the_name_also_over_ipv6(self):
        self.enforce(intercept("read", request={"methods": ["GET"]}))
        self.resolve("six.origin.test", AAAA)
        self.assertEqual(request(self.connect(NAME, FAR6))[0], 200)
        self.assert_stored(FAR6, ("allowed", NAME, "observed", 1), words=("--port", 443))

    def test_an_inferred_name_is_the_clients_own_and_is_marked_everywhere(self):
        self.enforce(SITES)
        address = self.shared_address("own.test")
        self.upstream.add("foreign.test", address, 300)
        exchange(self.client, query("foreign.test"), STRANGER)
        self.send(address, b"SSH-2.0-client\r\n")
        self.assertFalse(reaches(self.client, address, CLOSED, patience_s=0.3))
        self.assert_stored(address, ("allowed", "own.test", "client_lookup", 1), ("denied", "own.test", "client_lookup", 1))
        for words in (("history", "--address", address), ("client", "show", CLIENT), ("audit", "list")):
            self.assertIn("own.test (inferred)", self.appliance.ctl_run(*words).stdout, words)
        exported = csv.DictReader(io.StringIO(self.appliance.ctl_run("history", "--csv", "--address", address).stdout))
        self.assertEqual({each["hostname_source"] for each in exported}, {"client_lookup"})
        (flow,) = json.loads(self.api("GET", f"/api/v1/flows?address={address}"))
        self.assertEqual((flow["hostname"], flow["hostname_source"]), ("own.test", "client_lookup"))
        self.logged(kind="denied", destination_address=address, hostname="own.test", hostname_source="client_lookup")

    def test_an_inferred_name_comes_from_a_lookup_before_the_connection(self):
        self.enforce(SITES | {"match": {"proto": "tcp", "dst_ports": [ECHO]}}, rule("names", "allow", hosts=[".test"], proto="tcp", dst_ports=[HTTP]))
        address = self.shared_address("one.test", "two.test")
        sockets, connections = [], []
        for name in ("one.test", "two.test") * 10:
            exchange(self.client, query(name))
            sockets.append(self.send(address, b"SSH-2.0-client\r\n"))
            connections.append((sockets[-1].getsockname()[1], name))
            self.assertFalse(reaches(self.client, address, CLOSED, patience_s=0.01))
        self.assert_stored(address, *((verdict, name, "client_lookup", 10) for verdict in ("allowed", "denied") for name in ("one.test", "two.test")))
        flows = json.loads(self.api("GET", f"/api/v1/flows?address={address}"))
        self.assertCountEqual([(each["inside_port"], each["hostname"]) for each in flows], connections)
        self.enforce(rule("none", "deny"))
        for each in sockets:
            each.close()
        for port, name in connections:
            self.assertEqual(self.logged(kind="flow_ended", destination_address=address, source_port=port)["hostname"], name)

    def test_a_connection_has_the_rule_of_its_name_and_not_that_of_its_address(self):
        rules = [rule(name, "allow", hosts=[f"{name}.test"], proto="tcp", dst_ports=[ECHO]) for name in ("left", "right")]
        self.enforce(*rules)
        address = self.shared_address("right.test", "left.test")

        def assert_counted(count):
            self.send(address, hello_of("right.test"))
            self.assert_stored(address, ("allowed", "right.test", "observed", count), words=("--rule", "right"))
        assert_counted(1)
        # The hosts make the tables large, and so many rules let an edit change the tables in place.
        self.enforce(*rules, rule("large", "allow", hosts=[f"host-{number}.example" for number in range(20_000)], proto="tcp", dst_ports=[ECHO]),
                     *(rule(f"r{port}", "allow", proto="udp", dst_ports=[port], dst_ips=[f"203.0.{port // 100}.{port % 100 * 2}"]) for port in range(1, 701)))
        assert_counted(2)
        self.appliance.ctl("policy", "rule", "set", "apps", "mail", "-", "--yes", input=json.dumps(rule("mail", "deny", proto="tcp", dst_ports=[CLOSED])))
        self.assertIn("one rule changed", self.appliance.log())
        assert_counted(3)

    def test_a_review_knows_all_names_of_an_address_and_only_open_connections(self):
        self.enforce(default="allow")
        address = self.shared_address("kept.test", "dropped.test", client=STRANGER)
        self.send(address, b"SSH-2.0-client\r\n")
        for _ in range(3):
            self.assertTrue(reaches(self.client, address, HTTP))
        self.assert_stored(address, ("allowed", "", "", 4))

        def review(name):
            draft = document(rule("one", "allow", hosts=[name], proto="tcp", dst_ports=[ECHO]))
            report = self.appliance.ctl("policy", "diff", "-", input=json.dumps(draft))
            return [sorted(str(each.get("port", each.get("destination_port"))) for each in listed if address in each.values())
                    for listed in (report["replay"]["items"], report.get("ending_flows") or [])]
        eventually(lambda: review("kept.test") == [[str(HTTP)], []], "only the closed connections would be denied", self.patience_s)
        self.assertEqual(review("other.test"), [sorted([str(HTTP), str(ECHO)]), [str(ECHO)]])

    def test_explain_takes_the_name_of_an_address(self):
        self.enforce(SITES)
        address, other = self.shared_address("good.test", "bad.test"), self.shared_address("far.test")
        self.enforce(rule("bad", "deny", hosts=["bad.test"]), SITES, rule("apart", "allow", hosts=["apart.example"]))
        self.shared_address("apart.example")

        def explain(**question):
            return json.loads(self.api("POST", "/api/v1/policy/explain",
                                       {"source": CLIENT, "destination": address, "protocol": "tcp", "destination_port": ECHO} | question))
        for name, is_shown, expected in (("good.test", True, True), ("bad.test", True, False), ("far.test", True, True),
                                         ("apart.example", True, False), ("good.test", False, False)):
            with self.subTest(name=name, is_shown=is_shown):
                self.assertEqual(explain(hostname=name, shows_hostname=is_shown)["allowed"], expected)
                with contextlib.suppress(OSError), contextlib.closing(self.dial(ECHO, address)) as connection:
                    connection.sendall(hello_of(name) if is_shown else b"SSH-2.0-client\r\n")
                    self.assertEqual(bool(connection.recv(1)), expected)
                    continue
                self.assertFalse(expected)
        self.assertIn("no DNS answer", explain(hostname="apart.example", shows_hostname=True)["why"])
        self.assertTrue(explain(destination=other, hostname="far.test")["allowed"])
        words = "explain", "--from", CLIENT, "--to", address, "--proto", "tcp", "--dport", ECHO
        self.assertEqual([self.appliance.ctl(*words, option, "good.test")["allowed"] for option in ("--server-name", "--hostname")], [True, False])
        self.assertIn("either", self.appliance.ctl_run(*words, "--hostname", "a.test", "--server-name", "a.test").stderr)
        for bad in {"hostname": "*.test"}, {"hostname": 7}, {"shows_hostname": True}, {"hostname": "a.test", "destination": "b.test"}:
            self.assertRaisesRegex(AssertionError, "hostname: ", explain, **bad)

    def test_an_inferred_name_is_the_one_that_the_client_asked_for_and_not_its_cname(self):
        self.enforce(SITES)
        address = fresh_address()
        self.upstream.zone["shop.test"] = [record("shop.test", CNAME, wire("edge.cdn.example"), 60), address_record("edge.cdn.example", address, 60)]
        self.assertEqual(exchange(self.client, query("shop.test"), CLIENT).addresses, [address])
        self.send(address, b"SSH-2.0-client\r\n")
        self.assert_stored(address, ("allowed", "shop.test", "client_lookup", 1))

    def test_the_lookup_of_another_client_names_no_record_and_no_rule(self):
        self.enforce(SITES)
        private, public = self.shared_address("private.test"), self.shared_address("public.test", client=RESOLVER)
        for address in (private, public):
            self.assertFalse(reaches(self.client, address, CLOSED, STRANGER, 0.3))
        self.assertFalse(reaches(self.client, private, CLOSED + 1, CLIENT, 0.3))
        self.assert_stored(private, ("denied", "", "", 1), ("denied", "private.test", "client_lookup", 1))
        self.assert_stored(public, ("denied", "public.test", "resolver_lookup", 1))
        self.logged(source_address=STRANGER, hostname="private.test", hostname_source="other_lookup")
        self.assertNotIn("fqdn_resolved_by", self.finding(dst_ip=private, dst_port=CLOSED))
        self.finding(dst_ip=private, fqdn_resolved_by=[CLIENT])
        self.finding(dst_ip=public)
        suggested = {each["id"] for each in self.appliance.ctl("policy", "suggest", "--denied")["rules"]}
        self.assertLessEqual({f"{private}-tcp-25", "private.test-tcp-26", "public.test-tcp-25"}, suggested)

    def test_a_denied_server_name_or_host_is_not_also_allowed(self):
        self.enforce(SITES)
        address = self.shared_address("front.test")
        connection = self.dial(ECHO, address)
        connection.sendall(hello_of("hidden.example"))
        self.assertRaises(ConnectionResetError, connection.recv, 1)
        self.assertRaises(ConnectionError, request, self.dial(HTTP, address), host="plain.example")
        self.assert_stored(address, ("denied", "hidden.example", "observed", 1), ("denied", "plain.example", "observed", 1))

    def test_a_denied_request_does_not_hide_the_allowed_one_before_it(self):
        self.enforce(SITES)
        address = self.shared_address("first.test")
        connection = self.dial(HTTP, address)
        self.assertEqual(request(connection, host="first.test")[0], 200)
        self.assertRaises(ConnectionError, request, connection, host="second.example")
        self.assert_stored(address, ("allowed", "first.test", "observed", 1), ("denied", "second.example", "observed", 1))

    def test_a_connection_that_the_proxy_denies_is_not_also_allowed(self):
        self.enforce(rule("named", "allow", hosts=[NAME], proto="tcp", dst_ports=[443], tls={"mode": "intercept", "http": {"request": {}}}))
        self.resolve()
        self.assertRaises(OSError, self.connect, OTHER_NAME)
        self.assert_stored(FAR, ("denied", OTHER_NAME, "observed", 1), words=("--port", 443))

    def test_an_audited_connection_is_not_also_allowed(self):
        self.enforce(SITES, rule("rest", "deny"), mode="audit", default="allow")
        unnamed, named = fresh_address(), self.shared_address("listed.test")
        self.send(unnamed, b"hello")
        self.client.run("ping", "-c1", unnamed, check=True)
        self.send(named, hello_of("unlisted.example"))
        self.assert_stored(unnamed, ("audited", "", "", 2))
        self.assert_stored(named, ("audited", "unlisted.example", "observed", 1))
        eventually(lambda: all(each["bytes_in"] for each in self.connections(unnamed)), "the bytes, which follow the start of a flow", 10)

    def test_searches_find_labels_international_names_and_whole_days(self):
        self.enforce(SITES)
        self.shared_address("xn--bcher-kva.test", client=STRANGER)
        self.resolve("xn--bcher-kva.test")
        self.appliance.ctl("client", "label", STRANGER, "Ärzte / 2")
        self.addCleanup(self.appliance.ctl, "client", "label", STRANGER, "")

        def clients(*words):
            return {(each["client"], each["label"]) for each in self.appliance.ctl("history", "--name", "bücher.test", *words)}
        labelled, both = {(STRANGER, "Ärzte / 2")}, {(STRANGER, "Ärzte / 2"), (CLIENT, "")}
        self.assertEqual([clients("--client", "ärzte / 2"), clients("--search", "ÄRZ"), clients("--search", "BÜCH")], [labelled, labelled, both])
        self.assertEqual(self.appliance.ctl("client", "show", "Ärzte / 2")["client"]["address"], STRANGER)
        self.assertIn("label", self.appliance.ctl_run("history", "--client", "Ärzte").stderr)
        day = datetime.date.fromtimestamp(self.appliance.ctl("history", "--name", "bücher.test")[0]["time_ms"] // 1000)
        self.assertTrue(clients("--since", day, "--until", day))
        self.appliance.ctl("client", "label", RESOLVER, "ärzte / 2")
        self.addCleanup(self.appliance.ctl, "client", "label", RESOLVER, "")
        self.assertEqual(clients("--client", "Ärzte / 2"), labelled)
        self.assertIn("2 clients have the label", self.appliance.ctl_run("client", "show", "Ärzte / 2").stderr)


if __name__ == "__main__":
    main()
