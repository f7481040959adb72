"""Tests DNS upstreams that send forged answers, do not answer, or use TLS."""
import contextlib
import json
import socket
import ssl
import tempfile
from pathlib import Path

from lab import dns_proxy
from lab.appliance import BINARIES, Appliance, eventually, main
from lab.certificates import self_signed
from lab.dns_proxy import NXDOMAIN, SERVFAIL, NamesTest, Upstream, with_proxy
from lab.hosts import FAR


def wrong_id(_asked: bytes, answer: bytes) -> list[bytes]:
    return [bytes([answer[0] ^ 1]) + answer[1:]]


def wrong_question(asked: bytes, _answer: bytes) -> list[bytes]:
    return [dns_proxy.response(asked[:2] + dns_proxy.query("else.allowed")[2:], [])]


def certificate_in(folder: Path) -> ssl.SSLContext:
    made = self_signed(folder, "ca", "dns.example")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(made.path, made.key)
    return context


class Two(NamesTest):
    @classmethod
    def make(cls) -> Appliance:
        return with_proxy("upstreams", upstreams=[f"{FAR}:5301", f"{FAR}:53"], upstream_timeout_ms=1500)

    def setUp(self) -> None:
        super().setUp()
        self.first = self.enterContext(contextlib.closing(Upstream(self.appliance.internet, 5301)))
        self.first.zone = self.upstream.zone
        eventually(lambda: self.resolve("probe.allowed") and self.metric("dns_upstreams_silent") == 0, "both answer")

    def test_90_the_second_makes_up_for_the_first(self) -> None:
        for reason, act in (("txid", wrong_id), ("question", wrong_question)):
            self.first.act = act
            before = self.metric("dns_upstream_mismatch_total", reason=reason)
            eventually(lambda reason=reason, before=before: self.learn(f"{reason}.allowed", "100.130.0.1")
                       and self.metric("dns_upstream_mismatch_total", reason=reason) > before, "it is counted")

    def test_90_lies_alone_are_nxdomain_and_silence_is_servfail(self) -> None:
        address = self.upstream.add("never.allowed")
        self.first.act = self.upstream.act = wrong_id
        self.assertEqual(self.resolve("never.allowed").rcode, NXDOMAIN)
        self.assertEqual(self.metric("dns_nxdomain_total", source="upstream_mismatch"), 1)
        self.first.act = self.upstream.act = lambda *_: []
        reply = self.resolve("never.allowed")
        self.assertEqual((reply.rcode, reply.why), (SERVFAIL, "no upstream answers"))
        self.assert_shut(address)

    def test_90_an_answer_from_another_source_never_arrives(self) -> None:
        forged = dns_proxy.fresh_address()
        def from_elsewhere(asked: bytes, answer: bytes) -> list[bytes]:
            with self.appliance.internet.socket(socket.SOCK_DGRAM) as outsider:
                outsider.sendto(dns_proxy.response(asked, [dns_proxy.address_record("source.allowed", forged)]), self.first.peer)
            return [answer]
        self.first.act = from_elsewhere
        self.assert_open(self.learn("source.allowed"))
        self.assert_shut(forged)

    def test_91_the_true_answer_behind_a_flood_of_forgeries_is_taken(self) -> None:
        self.upstream.act = lambda *_: []
        self.first.act = lambda asked, answer: [*wrong_id(asked, answer) * 200, b"", b"junk", answer[:-3], answer]
        self.assert_open(self.learn("spoofed.allowed"))

    def test_101_no_query_waits_for_a_dead_upstream_or_a_slow_name(self) -> None:
        self.first.act = lambda *_: []
        self.upstream.act = lambda asked, answer: [] if b"slow" in asked.lower() else [answer]
        self.learn("first.allowed")
        eventually(lambda: f"upstream {FAR}:5301 does not answer" in str(self.readiness()), "its timeout has passed")
        self.first.asked.clear()
        with self.appliance.client.socket(socket.SOCK_DGRAM) as waiting:
            waiting.sendto(dns_proxy.query("slow.allowed"), (dns_proxy.PROXY, 53))
            self.learn("quick.allowed")
            waiting.setblocking(False)
            self.assertRaises(BlockingIOError, waiting.recv, 512)
        for number in range(100):
            self.learn(f"h{number}.allowed")
        self.assertLess(len(self.first.asked), 50)  # probes
        self.assertIn(f"upstream {FAR}:5301 does not answer", self.readiness()["detail"])
        self.assertTrue(self.readiness()["ok"])


class Tls(NamesTest):
    folder: Path

    @classmethod
    def make(cls) -> Appliance:
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.context = certificate_in(cls.folder)
        return with_proxy("upstreams-tls", upstreams=[f"tls://{FAR}:8853#other.example", f"tls://{FAR}#dns.example"],
                          upstream_ca=str(cls.folder / "ca.crt"))

    def test_only_an_upstream_with_the_right_certificate_is_asked(self) -> None:
        wrong, right = (self.enterContext(contextlib.closing(Upstream(self.appliance.internet, port, self.context))) for port in (8853, 853))
        wrong.zone = right.zone = self.upstream.zone
        for number in range(5):
            self.assert_open(self.learn(f"secured{number}.allowed"))
        self.assertEqual((wrong.asked, self.upstream.asked, len(right.asked)), ([], [], 5))
        eventually(lambda: "hostname mismatch" in self.readiness()["detail"], "it says why")
        eventually(lambda: "hostname mismatch" in self.appliance.log(), "the log says why")

    def test_config_check_refuses_a_missing_ca_file(self) -> None:
        path = self.folder / "missing-ca.yaml"
        path.write_text(json.dumps({**self.appliance.config, "dns": {**self.appliance.config["dns"], "upstream_ca": "/nonexistent"}}))
        done = self.appliance.gate.run(BINARIES / "neuwerkd", "--config", path, "config", "check")
        self.assertEqual(done.returncode, 78)
        self.assertIn("dns.upstream_ca: /nonexistent", done.stderr)


if __name__ == "__main__":
    main()
