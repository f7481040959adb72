"""Tests that a deny by Kubernetes source outlasts an outage. The API server is a mock on the node's loopback."""
import contextlib
import json
import sqlite3
import threading
from typing import Any

from lab.appliance import Appliance, eventually, main, rule
from lab.certificates import Identity
from lab.cluster import PATIENCE_S
from lab.dns_proxy import SHUT_S, WEB, reaches, with_proxy
from lab.fleet import WEB as FLEET_WEB, FleetTest
from lab.hosts import CLIENT
from lab.policy_server import Reply, Request, serve
from publisher import Json, SetsTest, check_of, open_public_networks

OWN, DENIED, COMMON = "192.0.2.1", "192.0.2.2", "192.0.2.3"
CURRENT, STALE = [OWN, COMMON], [COMMON]
PODS = {"kind": "PodList", "metadata": {"resourceVersion": "1"},
        "items": [{"metadata": {"name": "web", "labels": {"app": "web"}}, "status": {"podIP": CLIENT}}]}


def policy_with(*rules: Json) -> Json:
    source = {"integration": "east", "pod_selector": {"namespace": "shop", "match_labels": {"app": "web"}}}
    return {"default_policy": "deny", "source_groups": [
        {"id": "pods", "mode": "enforce", "sources": {"kubernetes": [source]},
         "rules": [rule("own", "allow", dst_ips=[OWN]), rule("closed", "deny", dst_ips=[DENIED]), *rules]},
        {"id": "all", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/24"]},
         "rules": [rule("common", "allow", dst_ips=[DENIED, COMMON]), rule("named", "allow", hosts=["*.example.com"])]}]}


class MockServer:
    def __init__(self, stack: contextlib.ExitStack, node: Appliance) -> None:
        self.is_down = threading.Event()
        (folder := node.directory / "mock").mkdir()
        ca = Identity(folder)
        url = serve(stack, node.gate, self.answer, ca.issue("127.0.0.1"))
        node.ctl("integration", "create", "east", "--api-server-url", url, "--ca-file", ca.certificate, "--token-file", "-", input="token")

    def answer(self, request: Request) -> Reply:
        is_watch = "watch=true" in request.path
        if self.is_down.wait(2 if is_watch else 0):
            return 503, {}, b"{}"
        return 200, {}, b"" if is_watch else json.dumps(PODS).encode()


def await_open(node: Any, port: int, wanted: list[str]) -> None:
    def is_reached() -> bool:
        assert not reaches(node.client, DENIED, port, patience_s=SHUT_S), "the deny has ended"
        return [each for each in CURRENT if reaches(node.client, each, port, patience_s=SHUT_S)] == wanted
    eventually(is_reached, f"only {wanted} are open", PATIENCE_S)
    is_reached()


class OneNode(SetsTest):
    @classmethod
    def make(cls) -> Appliance:
        made = with_proxy("outage")
        made.config["runtime"] = {"kubernetes": {"stale_grace_secs": 1}}
        return made

    def test_stale_members_keep_their_denies_and_lose_their_allows(self) -> None:
        node = self.appliance
        server = MockServer(self.enterContext(contextlib.ExitStack()), node)
        node.apply(policy_with(rule("secret", "deny", hosts=["secret.example.com"])))
        for name in ("secret", "public"):
            self.upstream.add(f"{name}.example.com")
        await_open(node, WEB, CURRENT)
        server.is_down.set()
        await_open(node, WEB, STALE)
        self.assertEqual([bool(self.resolve(f"{name}.example.com").addresses) for name in ("secret", "public")], [False, True])
        explained = node.explain(DENIED, port=WEB)
        self.assertEqual((explained["group"], explained["rule"]), ("pods:stale", "closed"))
        self.assertIn("a last known member", str(explained))
        self.finding(source_group="pods:stale", dst_ip=DENIED)
        self.assertIn("keep only the denies", check_of(node, "kubernetes")["detail"])
        node.ctl("policy", "suggest")
        for words in (("validate",), ("diff",), ("apply", "--yes")):
            done = node.ctl_run("policy", *words, "-", input=json.dumps(policy_with()))
            self.assertNotIn("source_groups[2]", done.stdout + done.stderr)
        self.assertEqual(done.returncode, 0, done.stderr)
        node.stop()
        self.reboot()
        self.assert_shut(OWN)
        await_open(node, WEB, STALE)
        server.is_down.clear()
        await_open(node, WEB, CURRENT)

        node.stop()
        server.is_down.set()
        with contextlib.closing(sqlite3.connect(node.directory / "state" / "sets.db")) as cache, cache:
            cache.execute("UPDATE saved SET time_s = time_s - 3600")
        self.reboot()
        self.assert_shut(OWN)
        await_open(node, WEB, STALE)


class DataPlane(FleetTest):
    def test_a_data_plane_keeps_the_denies_without_the_api_server_and_without_its_control_plane(self) -> None:
        control = self.fleet.control_plane()
        node = self.fleet.data_plane(control, ports=True)
        for each in (control, node):
            each.config["runtime"] = {"kubernetes": {"stale_grace_secs": 2}}
            each.up()
        open_public_networks(node)
        server = MockServer(self.enterContext(contextlib.ExitStack()), control)
        control.push(policy_with())
        await_open(node, FLEET_WEB, CURRENT)
        server.is_down.set()
        await_open(node, FLEET_WEB, STALE)
        server.is_down.clear()
        await_open(node, FLEET_WEB, CURRENT)
        control.stop()
        await_open(node, FLEET_WEB, STALE)
        control.up()
        await_open(node, FLEET_WEB, CURRENT)


if __name__ == "__main__":
    main()
