"""Certificates, CA, tokens and identities of real members: renewed, replaced, copied, recorded and ended."""
import contextlib
import json
import re
import secrets
import socket
import subprocess
import threading
import time
from pathlib import Path

from lab.alerts import await_alert
from lab.appliance import ALLOW_ALL, BINARIES, Process, eventually, main, measured
from lab.certificates import openssl
from lab.cluster import Cluster, ClusterTest, Pings, Writer
from lab.hosts import FAR, TcpServer, answer_lines, ask
from lab.surroundings import Surroundings

PORT = 7400
LIFE_S = 120  # of certificates, which begin five minutes before they are issued: two thirds are over within 10 s
WRITER_PAUSE_S = 0.05  # the writers of all tests together stay below the limit of 4096 accounts


def state_of(node):
    return Path(node.config["paths"]["state"])


def certificate(node):
    """Its serial number."""
    path = state_of(node) / "cluster" / "tls" / "node.crt"
    return openssl("x509", "-in", path, "-noout", "-serial").strip()


def uuid_of(node):
    return (state_of(node) / "node_id").read_text().strip()


def write_tokens(node, tokens):
    """`tokens`: kid -> hex. The last one is the current one."""
    days = [{"valid_from": f"2020-01-0{number + 1}T00:00:00Z"} for number in range(len(tokens))]
    (state_of(node) / "bootstrap-token").write_text(json.dumps(
        {"tokens": [{"kid": kid, "token": f"hex:{token}", **day} for (kid, token), day in zip(tokens.items(), days)]}))


def run(node):
    """neuwerkd as Appliance.start, but not waited for."""
    node.daemon = Process(node.gate, [BINARIES / "neuwerkd", "--config", node.write_config()], node.log_file)


class Tap:
    """A TCP relay in a namespace; remembers what each connection sent."""

    def __init__(self, host, port, target):
        self.sent, self._host, self._target = [], host, target
        self._server = TcpServer(host, port, self._relay)

    def _relay(self, connection, _peer):
        sent = bytearray()
        self.sent.append(sent)
        connection.settimeout(None)
        with self._host.connect(self._target) as there:
            there.settimeout(None)
            back = threading.Thread(target=self._copy, args=(there, connection), daemon=True)
            back.start()
            self._copy(connection, there, sent)

    @staticmethod
    def _copy(source, target, sent=None):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if sent is not None:
                    sent += data
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def close(self):
        self._server.close()


class ShortLives(ClusterTest):
    @classmethod
    def setUpClass(cls):
        def prepare(node):
            node.config["cluster"]["certificate_life_s"] = LIFE_S
        cls.cluster = cls.enterClassContext(Cluster("ce", prepare=prepare))
        cls.nodes = cls.cluster.nodes
        cls.cluster.leader().apply(ALLOW_ALL)
        for node in cls.nodes:
            cls.addClassCleanup(TcpServer(node.internet, PORT, answer_lines).close)
            node.warm_up()

    def setUp(self):
        for node in self.nodes:
            if not node.is_running():
                node.start()
        self.cluster.await_voters(3)

    def restart_all(self):
        """Also resets the pause between two renewals, which doubles up to a minute while each new certificate is due at once."""
        for node in self.nodes:
            node.stop()
        self.cluster.start_all()

    def remove(self, node):
        uuid = uuid_of(node)
        eventually(lambda: self.nodes[0].ctl_run("cluster", "members", "remove", uuid).returncode == 0, "removed")
        eventually(lambda: uuid not in {each["uuid"] for each in self.nodes[0].info()["nodes"]}, "it is gone")
        node.stop()

    @contextlib.contextmanager
    def undisturbed(self):
        """Streams and pings through every node, and writes; none of the first two may be lost."""
        streams = [node.client.connect((FAR, PORT)) for node in self.nodes]
        pings = [Pings(node) for node in self.nodes]
        writer = Writer(self.nodes, WRITER_PAUSE_S)
        yield writer
        writer.end()
        for node, stream, ping in zip(self.nodes, streams, pings):
            self.assertTrue(ask(stream, "still there"))
            stream.close()
            sent, lost = ping.end()
            self.assertEqual(lost, 0, f"{lost} of {sent} pings through node {node.number}")
        self.await_writes_of(writer)

    def test_certificates_are_renewed_twice_under_streams_and_writes(self):
        self.restart_all()
        with self.undisturbed() as writer:
            leader, term = self.cluster.leader(), self.nodes[0].info()["term"]
            begin = time.monotonic()
            for _ in range(2):
                before = [certificate(node) for node in self.nodes]
                eventually(lambda: all(certificate(node) != old for node, old in zip(self.nodes, before)),
                           "every certificate is renewed", LIFE_S)
            took = time.monotonic() - begin
            self.assertEqual(self.nodes[0].info()["term"], term, "nobody was elected meanwhile")
            self.assertIs(self.cluster.leader(), leader)
        self.assertEqual(writer.refusals, [])
        measured(f"renewed twice on three nodes in {took:.0f} s; {len(writer.acknowledged)} writes acknowledged, none "
                 f"refused, longest gap {writer.longest_gap_s:.2f} s")
        for node in self.nodes:
            is_ok, detail = node.check("certificates")
            self.assertTrue(is_ok)
            self.assertIn("expires", detail, "a warning: less than 14 days are left")

    def test_the_ca_is_replaced_although_its_leader_is_killed_in_the_middle(self):
        def authorities(node):
            return [each["fingerprint"] for each in node.ctl("cluster", "ca", "show")["authorities"]]
        self.restart_all()
        old = authorities(self.nodes[0])
        self.assertEqual(len(old), 1)
        with self.undisturbed() as writer:
            leader = self.cluster.leader()
            others = [node for node in self.nodes if node is not leader]
            begin = time.monotonic()
            uuid = uuid_of(leader)
            rotation = others[0].ctl("cluster", "ca", "rotate")["rotation"]
            leader.daemon.kill()
            self.assertEqual(rotation["phase"], "trust")
            self.cluster.leader(among=others)
            eventually(lambda: others[0].ctl("cluster", "ca", "show")["rotation"]["missing"] == [uuid],
                       "it waits for the node that was killed, and says so")
            self.assertIn(uuid, others[1].info()["plan"])
            self.assertEqual(len(authorities(others[0])), 2)
            leader.start()
            eventually(lambda: all(len(authorities(node)) == 1 for node in self.nodes), "the old CA left", 60)
            took = time.monotonic() - begin
        new = authorities(self.nodes[0])
        self.assertNotEqual(new, old)
        for node in self.nodes:
            tls = state_of(node) / "cluster" / "tls"
            eventually(lambda tls=tls: subprocess.run(["openssl", "verify", "-no-CApath", "-no-CAstore", "-CAfile", tls / "ca.crt", tls / "node.crt"],
                                                      capture_output=True).returncode == 0, "certificate and CA fit")
            eventually(lambda tls=tls: (tls / "ca.crt").read_text().count("BEGIN") == 1, "its file holds one CA too")
        measured(f"the CA was replaced in {took:.1f} s, its leader killed and back meanwhile; "
                 f"{len(writer.acknowledged)} writes acknowledged, {writer.refused} refused")

    def test_a_bootstrap_token_is_replaced(self):
        fresh = secrets.token_hex(32)
        for node in self.nodes:
            write_tokens(node, {"k1": self.cluster.token, "k2": fresh})
        leader = self.cluster.leader()
        self.assertNotEqual(leader.ctl_run("cluster", "token", "drop", "k1").returncode, 0)
        self.assertEqual(leader.ctl("cluster", "token", "reseal")["sealed"], ["k2"])
        self.assertEqual(leader.ctl("cluster", "token", "drop", "k1")["dropped"], "k1")
        for node in self.nodes:
            write_tokens(node, {"k2": fresh})
        self.restart_all()
        with self.cluster.stranger(7) as late:
            run(late)
            eventually(lambda: "the bootstrap token is not accepted" in late.log(), "the old token is refused")
            late.stop()
            write_tokens(late, {"k2": fresh})
            late.start()
            self.cluster.await_voters(4)
            self.remove(late)
        for node in self.nodes:  # as the other tests expect it
            write_tokens(node, {"k1": fresh})
        leader = self.cluster.leader()
        leader.ctl("cluster", "token", "reseal")
        leader.ctl("cluster", "token", "drop", "k2")
        self.cluster.token = fresh

    def test_a_copied_node_id_is_refused_and_the_original_stays(self):
        original = self.cluster.followers()[0]
        with self.cluster.stranger(8) as clone:
            (state_of(clone) / "node_id").write_text((state_of(original) / "node_id").read_text())
            run(clone)
            eventually(lambda: "was this machine cloned?" in clone.log(), "the clone is told")
            clone.stop()
        self.assertTrue(any("was this machine cloned?" in node.log() and "192.168.100.18" in node.log()
                            for node in self.nodes), "an alarm that names the address")
        original.await_ready()
        self.assertEqual(original.info()["voter_count"], 3)

    def test_a_recorded_join_is_refused_when_it_is_sent_again(self):
        seed = self.cluster.leader()
        with self.cluster.stranger(9, seed=seed) as joiner:
            tap = Tap(joiner.gate, 9609, (seed.address, 9601))
            self.addCleanup(tap.close)
            joiner.config["cluster"]["join_seed"] = "127.0.0.1:9609"
            joiner.start()
            self.cluster.await_voters(4)

            def nodes():
                return sorted((each["uuid"], each["raft_id"]) for each in seed.info()["nodes"])
            before = nodes()
            recorded = [bytes(sent) for sent in tap.sent if uuid_of(joiner).encode() in sent]
            with joiner.gate.connect((seed.address, 9601)) as again:
                again.sendall(recorded[-1])
                eventually(lambda: any("this request was sent before" in node.log() for node in self.nodes), "refused")
            self.assertEqual(nodes(), before)
            self.remove(joiner)

    def test_no_secret_lies_in_the_files_of_the_records(self):
        secret, shown = secrets.token_hex(24), secrets.token_hex(24)
        status, body, _ = self.nodes[0].api("POST", "/api/v1/integrations", {
            "name": shown, "kind": "kubernetes", "api_server_url": "https://10.0.0.10:6443",
            "ca_cert_pem": "-----BEGIN CERTIFICATE-----\nx\n-----END CERTIFICATE-----\n",
            "service_account_token": secret})
        self.assertEqual(status, 200, body)
        for node in self.nodes:
            eventually(lambda node=node: node.api("GET", f"/api/v1/integrations/{shown}")[0] == 200, "it is there")
        with self.cluster.stranger(6) as late:  # its records come as an image or as entries
            late.start()
            self.cluster.await_voters(4)
            found = {}
            for node in self.cluster.nodes:
                key = (state_of(node) / "cluster" / "tls" / "node.key").read_bytes()
                key = b"".join(key.splitlines()[1:-1])
                for path in (path for path in state_of(node).rglob("*") if path.is_file() and path.name != "node.key"):
                    content = path.read_bytes()
                    self.assertNotIn(secret.encode(), content, path)
                    self.assertNotIn(key, content.replace(b"\n", b"").replace(b"\\n", b""), path)
                    self.assertIsNone(re.search(rb"-----BEGIN [A-Z ]*PRIVATE KEY", content)
                                      if "tls" not in str(path.parent) else None, path)
                    if shown.encode() in content:
                        found.setdefault(node.number, set()).add(path.name)
            for node in self.cluster.nodes:  # what is no secret would have been found
                self.assertTrue(any("state.db" in name for name in found.get(node.number, ())), found)
            self.assertTrue(any("raft.db" in name for names in found.values() for name in names), found)
            self.remove(late)


class LongAway(ClusterTest):
    """Months pass between two starts."""

    @staticmethod
    def start_later(node, days):
        node.gate.turn_clock(days * 86400)
        run(node)

    @classmethod
    def make(cls):
        def prepare(node):
            node.gate = Surroundings(node.gate.namespace)
        return Cluster("cf", prepare=prepare)

    def test_a_cluster_that_was_off_for_a_hundred_days_comes_back(self):
        nodes = self.nodes
        self.cluster.leader().apply(ALLOW_ALL)
        writer = Writer(nodes)
        eventually(lambda: len(writer.acknowledged) >= 10, "writes")
        writer.end()
        self.await_writes_of(writer)
        for node in nodes:
            node.stop()
        begin = time.monotonic()
        for node in nodes[:2]:
            self.start_later(node, 100)
        self.cluster.leader(among=nodes[:2])
        measured(f"a leader {time.monotonic() - begin:.1f} s after the start of two")
        # Whom a leader refuses does not help itself.
        write_tokens(nodes[2], {"k1": secrets.token_hex(32)})
        self.start_later(nodes[2], 100)
        _, detail = eventually(lambda: (check := nodes[2].check("certificates")) and not check[0] and check,
                               "the check says that the certificate has expired")
        self.assertRegex(detail, r"has expired on 20\d\d-\d\d-\d\dT")
        await_alert(nodes[2], "NeuwerkCertificateExpiring")
        eventually(lambda: "the bootstrap token is not accepted" in nodes[2].log(), "refused")
        self.assertFalse(nodes[2].check("cluster")[0])
        write_tokens(nodes[2], {"k1": self.cluster.token})
        for node in nodes:
            eventually(lambda node=node: node.http("/ready")[0] == 200, "ready")
        self.await_writes_of(writer)
        self.assertTrue(any("this node issued its own" in node.log() for node in nodes))
        status, body, _ = nodes[2].api("POST", "/api/v1/service-accounts", {"name": "late", "role": "readonly"})
        self.assertEqual(status, 200, body)


if __name__ == "__main__":
    main()
