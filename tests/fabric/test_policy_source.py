"""Follows policy.url on real daemons. Every server is a mock in the test's own namespaces, which have no route out."""
import base64
import contextlib
import json
import os
import pty
import socket
import subprocess
import tarfile
import unittest
from typing import Any

from lab.appliance import BINARIES, eventually, main
from lab.certificates import Identity
from lab.cluster import Cluster, Node
from lab.fabric_daemons import PATIENCE_S, Daemon
from lab.fleet import OTHER, WEB, Fleet, opening
from lab.leaderless import KnotTest, allowing, await_equal, change, ports_of, read
from lab.policy_server import Aws, Document, Reply, serve

SECRET = "s3cr3t-value"


def sources_of(node: Node) -> list[str]:
    return [each["source"] for each in reversed(read(node, "/policy/history") or [])]


def await_ports(nodes: list[Any], *ports: int) -> None:
    eventually(lambda: all(read(node, "/policy") and ports_of(node) == list(ports) for node in nodes), f"ports {ports}", PATIENCE_S)


def await_detail(node: Node, words: str, check: str = "policy_source") -> None:
    with contextlib.suppress(AssertionError):
        eventually(lambda: words in str(node.check(check)), words)
    assert words in str(node.check(check)), (words, node.check(check))


def name_local_endpoints(node: Node) -> None:
    """For a node whose namespace does not exist yet. It has no policy.url, so nothing needs to listen there."""
    node.config["cloud"] = {"aws": {"endpoint": "http://127.0.0.1:8170", "metadata_endpoint": "http://127.0.0.1:8169"}}


class SourceTest(unittest.TestCase):
    def setUp(self) -> None:
        self.stack, self.document = self.enterContext(contextlib.ExitStack()), Document()
        self.aws = Aws(self.document)
        self.document.put(allowing(80))

    def follow(self, node: Node, url: str = "s3://policies/policy.yaml", **keys: object) -> None:
        node.config["cloud"] = self.aws.settings(self.stack, node.gate)
        node.config["metrics"] = {"bind": "127.0.0.1:8080"}
        node.config["policy"] = {**node.config.get("policy", {}), "url": url, "poll_secs": 1, **keys}

    def await_polls(self, count: int) -> None:
        wanted = len(self.document.requests) + count
        eventually(lambda: len(self.document.requests) >= wanted, f"{count} polls", PATIENCE_S)


class OneNode(SourceTest, KnotTest):
    def https_node(self, **keys: object) -> Daemon:
        """Its URL has a secret in the query. `ca` has issued the server's certificate."""
        node = self.knots(1)[0]
        self.ca = Identity(self.lan.folder)
        self.origin = serve(self.stack, node.gate, self.document.answer, self.ca.issue("127.0.0.1"))
        self.follow(node, f"{self.origin}/p.yaml?sig={SECRET}", url_ca_file=str(self.ca.certificate), **keys)
        return node

    def secret_file(self, node: Daemon, key: str, content: bytes) -> None:
        (node.directory / "access").write_bytes(content)
        node.config["policy"][key] = str(node.directory / "access")

    def test_a_new_node_waits_for_the_document_and_then_follows_it(self) -> None:
        node = self.https_node()
        self.secret_file(node, "url_token_file", f"\ufeff{SECRET}\r\n".encode())
        self.document.fault = 403, {}, b""
        await_detail(node.up(), "status 403", "policy_ready")
        self.assertEqual(node.http("/ready")[0], 503)
        self.assertIn("policy_source_failing 1", node.http("/metrics")[1])
        self.document.put(allowing(80))
        await_ports([node], 80)
        eventually(lambda: self.document.statuses[-1] == 304, "a conditional request")
        self.assertTrue(node.check("policy_ready")[0])
        self.assertIn("policy_source_failing 0", node.http("/metrics")[1])
        self.assertEqual(self.document.requests[-1].headers["Authorization"], f"Bearer {SECRET}")

        edit = node.ctl_run("policy", "apply", "-", input=json.dumps(allowing(22)))
        self.assertIn("whose next version overwrites this edit", edit.stdout)
        self.assertIn("revision 2 by", node.check("policy_source")[1])
        self.assertTrue(read(node, "/policy/status")["source"]["edited"])
        self.document.put(allowing(443))
        await_ports([node], 443)
        self.assertEqual(sources_of(node), ["url", "admin-api", "url"])
        shown = [node.log(), node.http("/metrics")[1], *(node.ctl_run(*words).stdout for words in (
            ["status"], ["policy", "status"], ["policy", "history"], ["config", "explain", "--config", node.write_config()]))]
        self.assertEqual([text for text in shown if SECRET in text or not text], [])

    def test_s3_is_read_with_the_role_and_the_metadata_service_without_a_proxy(self) -> None:
        node = self.knots(1)[0]
        self.aws.path = "/my.policies/eu/.././a b+c:ü@%41?.yaml"
        self.follow(node, f"s3:/{self.aws.path}")
        node.config["cloud"] = self.aws.settings(self.stack, node.gate, node.address)
        proxy = Document()
        await_ports([node.up("env", f"http_proxy={serve(self.stack, node.gate, proxy.answer)}")], 80)
        self.aws.rotate()
        self.document.put(allowing(443))
        await_ports([node], 443)
        self.assertEqual(proxy.requests, [])
        self.assertNotIn("was not applied", node.log())

    def test_a_pinned_version_is_loaded_instead_of_the_current_object(self) -> None:
        node, version = self.knots(1)[0], "3/L4kqtJl+rmSp.d3_"
        self.follow(node, f"s3://policies/policy.yaml?versionId={version}")
        await_detail(node.up(), "the object has no version with this id", "policy_ready")
        pinned = Document()
        pinned.put(allowing(22))
        self.aws.versions[version] = pinned
        await_ports([node], 22)
        self.assertEqual(self.document.requests, [])

    def test_slow_every_bad_document_keeps_the_policy_and_is_explained(self) -> None:
        node = self.https_node()
        await_ports([node.up()], 80)
        cut = b"default_policy: allow\nsource_groups: []\n"
        plain = Document()
        faults: list[tuple[Reply, str]] = [
            ((200, {}, b""), "the document is empty"),
            ((200, {"ETag": '"x"'}, b"source_groups: [{id: 7, rulez: []}]"), "rulez"),
            ((200, {"Content-Length": "900"}, cut), "bytes remaining"),
            ((200, {"Content-Length": ""}, cut), "may be truncated"),
            ((200, {"Transfer-Encoding": "chunked", "Content-Length": ""}, b"%x\r\n%s\r\n" % (len(cut), cut)), "outstanding read data"),
            ((206, {}, cut), "status 206"),
            ((200, {}, cut + b"#" * (32 << 20)), "exceeds 33554432 bytes"),
            ((302, {"Location": serve(self.stack, node.gate, plain.answer)}, b""), "not https"),
            ((302, {"Location": "/p.yaml"}, b""), "redirects followed"),
            ((302, {"Location": serve(self.stack, node.gate, plain.answer, Identity(self.lan.folder).issue("127.0.0.1"))}, b""),
             "certificate"),
            ((404, {}, cut), "not at this URL")]
        for self.document.fault, words in faults:
            await_detail(node, words)
        for body in (b"# only a comment\n", b"{}", b"null", b"---\n", b"<html>Log in</html>", b'{"default_policy": "allow", "sou'):
            self.document.fault = 200, {}, body
            self.await_polls(2)
            self.assertEqual(sources_of(node), ["url"], body)
        self.assertEqual((ports_of(node), plain.requests, node.check("policy_ready")[0]), ([80], [], True))
        self.assertNotIn(SECRET, node.log())

    def test_slow_a_redirect_to_another_server_carries_no_credentials(self) -> None:
        node = self.https_node()
        self.secret_file(node, "url_credentials_file", f"user:{SECRET}\n".encode("utf-16"))
        target = Document()
        target.put(allowing(443))
        self.document.fault = 302, {"Location": serve(self.stack, node.gate, target.answer, self.ca.issue("127.0.0.1"))}, b""
        await_ports([node.up()], 443)
        self.assertEqual(self.document.requests[0].headers["Authorization"], "Basic " + base64.b64encode(f"user:{SECRET}".encode()).decode())
        self.assertIsNone(target.requests[0].headers["Authorization"])
        self.assertEqual(node.ctl_run("sysdump", "--output", node.directory / "dump.tar.gz").returncode, 0)
        with tarfile.open(node.directory / "dump.tar.gz") as archive:
            texts = [file.read() for member in archive if (file := archive.extractfile(member))]
        self.assertTrue(any(b"poll_secs" in text for text in texts))
        self.assertFalse(any(SECRET.encode() in text for text in texts))

    def test_slow_an_edit_survives_a_restart_and_a_reload(self) -> None:
        node = self.https_node()
        await_ports([node.up()], 80)
        change(node, "PUT", "/policy", allowing(22))
        node.stop()
        node.up()
        self.await_polls(2)
        self.assertEqual(ports_of(node), [22])
        status, _, headers = node.api("POST", "/reload")
        self.await_polls(3)
        self.assertEqual((status, ports_of(node)), (200, [22]))
        for said in (headers["X-Neuwerk-Warning"], node.log(), str(node.check("policy_source"))):
            self.assertIn("run `neuwerkctl policy rollback 1`", said)
        node.ctl("policy", "rollback", 1)
        eventually(lambda: node.check("policy_source") == (True, None), "the warning ends")
        self.assertEqual((ports_of(node), sources_of(node)), ([80], ["url", "admin-api", "rollback"]))
        del node.config["policy"]["url"]
        node.write_config()
        node.api("POST", "/reload")
        self.assertIsNone(node.check("policy_source"))

    def test_slow_a_new_version_waits_for_a_pending_confirmation(self) -> None:
        node = self.https_node()
        await_ports([node.up()], 80)
        change(node, "PUT", "/policy?confirm=600", allowing(22))
        self.document.put(allowing(443))
        await_detail(node, "awaiting confirmation")
        change(node, "POST", "/policy/confirm")
        await_ports([node], 443)

    def test_slow_a_terminal_is_asked_before_each_kind_of_edit(self) -> None:
        node = self.https_node()
        await_ports([node.up()], 80)
        (file := node.directory / "edit.json").write_text(json.dumps(allowing(80, 22)))
        for reply, words, code in [("n", ["apply", file], 3), ("n", ["rollback", 1], 3), ("n", ["rule", "delete", "clients", "p80"], 3),
                                   ("y", ["apply", file], 0)]:
            own, other = pty.openpty()
            child = subprocess.Popen(["setsid", "--ctty", "--wait", *node.ctl_words("policy", *words)], stdin=other, stdout=other, stderr=other)
            os.close(other)
            seen = b""
            while b"[y/N]" not in seen:
                seen += os.read(own, 4096)
            self.assertIn(b"whose next version overwrites this edit", seen)
            self.assertEqual(ports_of(node), [80])
            os.write(own, f"{reply}\n".encode())
            self.assertEqual(child.wait(), code)
            os.close(own)
        self.assertEqual(ports_of(node), [80, 22])

    def test_slow_a_silent_server_delays_no_stop(self) -> None:
        node = self.https_node()
        listener = self.enterContext(node.gate.socket(socket.SOCK_STREAM, ("127.0.0.1", 8444)))
        listener.listen()
        node.config["policy"]["url"] = "https://127.0.0.1:8444/p.yaml"
        node.up()
        self.enterContext(listener.accept()[0])
        self.assertEqual(node.stop(), 0)

    def test_config_check_names_a_file_that_cannot_be_used(self) -> None:
        node = self.https_node()
        self.secret_file(node, "url_token_file", f"{SECRET}\nX-Other: 1\n".encode())
        done = node.gate.run(BINARIES / "neuwerkd", "config", "check", "--config", node.write_config())
        self.assertIn("policy.url_token_file: ", done.stderr)
        self.assertNotIn(SECRET, done.stderr)


class Clusters(SourceTest, KnotTest):
    def test_slow_leaderless_members_write_each_version_once_and_ignore_an_outdated_cache(self) -> None:
        first, *others = nodes = self.knots(3)
        for node in nodes:
            self.follow(node)
        del first.config["policy"]
        change(first.up(), "PUT", "/policy", allowing(22))
        cached = self.document.reply()
        await_ports([first, others[0].up()], 80)
        await_equal([first, others[0], others[1].up()])
        self.document.put(allowing(443))
        await_ports(nodes, 443)
        self.document.fault = cached
        for node in others:
            await_detail(node, "has replaced")
        self.assertEqual([sources_of(node) for node in nodes], [["admin-api", "url", "url"]] * 3)

    def test_slow_leaderless_members_that_start_together_write_one_revision(self) -> None:
        nodes = self.knots(4)
        for node in nodes:
            self.follow(node)
            node.launch()
        for port in (80, 81, 82):
            self.document.put(allowing(port))
            await_ports(nodes, port)
        await_equal(nodes)
        self.assertEqual(sources_of(nodes[0]), ["url"] * 3)


class Appliances(SourceTest):
    def test_slow_raft_members_write_each_version_once_and_wait_for_a_quorum(self) -> None:
        cluster = self.enterContext(Cluster("source", 3, name_local_endpoints))
        nodes = cluster.nodes
        nodes[0].apply(allowing(22))
        for node in nodes:
            self.follow(node)
            node.stop()
        for node in nodes:
            node.launch()
        await_ports(nodes, 80)
        self.document.put(allowing(81))
        await_ports(nodes, 81)
        for node in nodes[1:]:
            cluster.cut(node)
        eventually(lambda: not any(node.check("cluster")[0] for node in nodes), "no quorum", PATIENCE_S)
        self.document.put(allowing(82))
        for node in nodes:
            await_detail(node, "the cluster has no leader")
            node.await_ready("/ready/dataplane")
            self.assertEqual([node.explain("198.51.100.10", port=port)["allowed"] for port in (81, 82)], [True, False])
        for node in nodes[1:]:
            cluster.heal(node)
        await_ports(nodes, 82)
        self.await_polls(6)
        self.assertEqual(sources_of(nodes[0]), ["admin-api", "url", "url", "url"])

    def test_slow_data_planes_get_the_document_from_their_control_plane(self) -> None:
        fleet = self.enterContext(Fleet("source"))
        control = fleet.control_plane()
        plane = fleet.data_plane(control, ports=True)
        self.follow(control)
        unused = Document()
        self.follow(plane, serve(self.stack, plane.gate, unused.answer))
        control.up(), plane.up()
        for port in (WEB, OTHER):
            self.document.put(opening(port))
            eventually(lambda port=port: plane.passes(port, 1) and plane.lets_only(port), f"only port {port}", PATIENCE_S)
        await_detail(plane, "policy.url has no effect")
        self.assertEqual(unused.requests, [])


if __name__ == "__main__":
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    main()
