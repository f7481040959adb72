"""Gives the settings that other tests leave at their defaults another value, and checks the effect of each on real traffic."""
import socket
import struct

from lab.appliance import Appliance, eventually, main, rule
from lab.client_hellos import hello_for
from lab.dns_proxy import SERVFAIL, NamesTest, document, group, response, wire, with_proxy
from lab.hosts import FAR, TcpServer, echo

REFUSED, HTTPS, IPFIX, TEMPLATE_SET = 5, 443, 4739, 2
DOMAIN_ID, RECORD_LIMIT = 4_000_000_000, 10


class OtherValues(NamesTest):
    @classmethod
    def make(cls) -> Appliance:
        made = with_proxy("settings", randomize_case=False, deny_answer="refused", serve_stale_secs=0, check_server_names=False,
                          prefetch_queries_per_second=0)
        made.config["history"] = {"client_records_per_minute": RECORD_LIMIT}
        made.config["log_export"] = {"outputs": [{"type": "ipfix", "address": "127.0.0.1", "domain_id": DOMAIN_ID, "template_interval_s": 1}]}
        return made

    def test_randomize_case_off_keeps_the_name_in_lower_case(self) -> None:
        name, seen = "a-name-with-so-many-letters-that-chance-is-no-help.allowed", []
        self.upstream.act = lambda asked, answer: seen.append(asked) or [answer]
        self.learn(name)
        self.assertIn(wire(name), seen[0])

    def test_deny_answer_refused_is_the_code_of_a_denial(self) -> None:
        self.assertEqual(self.resolve("other.example").rcode, REFUSED)

    def test_serve_stale_secs_0_passes_on_the_failure_of_an_upstream(self) -> None:
        address, failures = self.upstream.add("brief.allowed", ttl_s=1), []
        self.assertEqual(self.resolve("brief.allowed").addresses, [address])
        self.upstream.act = lambda asked, _answer: failures.append(asked) or [response(asked, [], SERVFAIL)]
        reply = eventually(lambda: (reply := self.resolve("brief.allowed")) and failures and reply, "the cached answer expires")
        self.assertEqual((reply.rcode, reply.addresses), (SERVFAIL, []))

    def test_check_server_names_off_lets_the_address_decide(self) -> None:
        self.addCleanup(TcpServer(self.appliance.internet, HTTPS, echo).close)
        self.enforce(group(rule("site", "allow", hosts=["site.example"], proto="tcp", dst_ports=[HTTPS])))
        with self.appliance.client.connect((self.learn("site.example"), HTTPS)) as connection:
            connection.sendall(hello := hello_for("other.example"))
            self.assertEqual(connection.recv(5), hello[:5])

    def test_prefetch_queries_per_second_0_resolves_no_name_ahead_of_time(self) -> None:
        self.upstream.add("early.example")
        rules = (rule(name, "allow", hosts=[f"{name}.example"], proto="tcp", dst_ports=[22]) for name in ("early", "late"))
        self.appliance.apply(document(group(*rules) | {"any_resolver": True}))
        self.learn("late.example")
        self.assertNotIn("early.example", [name for _, name in self.upstream.asked])

    def test_client_records_per_minute_sums_the_further_records(self) -> None:
        with self.appliance.client.socket(socket.SOCK_DGRAM) as sender:
            for port in range(7000, 7000 + 4 * RECORD_LIMIT):
                sender.sendto(b"x", (FAR, port))
        eventually(lambda: any(each.get("aggregated") for each in self.appliance.ctl("history")), "a record sums the others")

    def test_ipfix_has_the_domain_id_and_repeats_its_templates(self) -> None:
        collector = self.enterContext(self.appliance.gate.socket(socket.SOCK_DGRAM, ("127.0.0.1", IPFIX)))
        address, export_times = self.learn("flows.allowed"), []

        def has_more_templates() -> bool:
            self.assert_open(address)
            export_s, _, domain_id, first_set = struct.unpack_from("!IIIH", collector.recv(65536), 4)
            self.assertEqual(domain_id, DOMAIN_ID)
            export_times.extend([export_s] * (first_set == TEMPLATE_SET))
            return len(export_times) == 3
        eventually(has_more_templates, "three messages have the templates")


if __name__ == "__main__":
    main()
