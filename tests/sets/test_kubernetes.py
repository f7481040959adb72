"""Tests Kubernetes sources against a real API server, with traffic from the addresses of pods."""
import contextlib
import itertools
import json
import os
import re
import select
import signal
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from api_server import PROGRAMS, URL, ApiServer
from lab.appliance import ROOT, Appliance, eventually, main, measured, rule
from lab.dns_proxy import SHUT_S, WEB, reaches, with_proxy
from lab.hosts import FAR, TcpServer, ask, echo
from lab.ipv6 import CLIENT as CLIENT6, FAR as FAR6, add_ipv6, pings
from lab.traffic import Background
from publisher import Json, SetsTest, check_of

PODS, GRACE_S, PROBE_PORT = "10.64.0.0/16", 40, 7000
LATENCY_LIMIT_S, LATENCY_SAMPLE_COUNT = 0.1, 300
POD_COUNT, CHANGES_PER_S, CHURN_S = 10_000, 100, 20
RECOVERY_TIMEOUT_S = 60  # A watch ends after 30 s, and the longest pause between two attempts is 15 s.
addresses = (f"10.64.{number // 250}.{1 + number % 250}" for number in itertools.count())


def selecting(namespace: str, *more: Json) -> Json:
    source = {"integration": "east", "pod_selector": {"namespace": namespace, "match_labels": {"app": "web"}}}
    return {"id": namespace, "mode": "enforce", "sources": {"kubernetes": [source]},
            "rules": [*more, rule("all", "allow", dst_cidrs=[FAR + "/32", FAR6 + "/128"])]}


@unittest.skipUnless(os.environ.get("NW_SOAK"), "starts kube-apiserver: scripts/test soak-kubernetes")
@unittest.skipUnless((PROGRAMS / "kube-apiserver").exists(), "needs kube-apiserver: install micromamba, then scripts/install-deps kubernetes")
class Kubernetes(SetsTest):
    server: ApiServer

    @classmethod
    def make(cls) -> Appliance:
        made = with_proxy("pods", dataplane={"ipv6": True, "flow_lines": 1 << 17})
        made.config["policy"]["internal_cidr"] = ["10.0.0.0/8", "2001:db8:1::/48"]
        made.config["runtime"] = {"kubernetes": {"stale_grace_secs": GRACE_S}}
        made.config["log_export"] = {"outputs": [{"type": "file", "path": str(made.directory / "denials.jsonl"), "records": ["denials"]}]}
        return made

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        add_ipv6(cls.appliance)
        cls.appliance.client.run("ip", "route", "add", "local", PODS, "dev", "lo", check=True)
        cls.appliance.gate.run("ip", "route", "add", PODS, "via", "10.0.0.2", check=True)
        cls.server = cls.enterClassContext(ApiServer(cls.appliance.gate))
        cls.connect("create", "east")

    @classmethod
    def connect(cls, verb: str, name: str) -> None:
        cls.appliance.ctl("integration", verb, name, "--api-server-url", URL, "--ca-file", cls.server.ca_file, "--token-file", "-",
                          input=cls.server.kubectl("-n", "neuwerk", "create", "token", "neuwerk"))

    def begin(self, namespace: str) -> str:
        """Returns the address of the namespace's first pod, which the policy allows."""
        self.server.add_namespace(namespace)
        self.server.add_pod(f"{namespace}/first", address := next(addresses))
        self.enforce(selecting(namespace))
        self.assert_open(FAR, source=address)
        return address

    def await_member(self, address: str, is_member: bool = True, timeout_s: float = 5) -> None:
        eventually(lambda: reaches(self.appliance.client, FAR, WEB, address, SHUT_S) == is_member, f"{address}: {is_member}", timeout_s)

    def await_watch(self, state: str, error: str = "") -> Json:
        def found() -> Json | None:
            return next((each for each in self.appliance.ctl("integration", "status") if each["state"] == state and error in each["error"]), None)
        return eventually(found, f"a watch is {state}", GRACE_S + RECOVERY_TIMEOUT_S)

    def test_the_example_of_the_reference_selects_pods_and_nodes(self) -> None:
        example = next(each for each in re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/reference/policy.md").read_text(), re.DOTALL)
                       if "integration: west" in each)
        self.connect("create", "west")
        pod, other, node = itertools.islice(addresses, 3)
        self.server.add_namespace("shop")
        self.server.add_pod("shop/web", pod)
        self.server.add_pod("shop/db", other, app="db")
        self.server.request("POST", "/api/v1/nodes", {"metadata": {"name": "n1", "labels": {"zone": "a"}},
                                                      "status": {"addresses": [{"type": "InternalIP", "address": node}]}})
        self.appliance.apply(example)
        api = self.upstream.add("api.example.com")
        self.assertEqual([bool(self.resolve("api.example.com", source=each).addresses) for each in (pod, node, other)], [True, True, False])
        self.assert_shut(api, source=other)
        self.assert_open(api, source=node)
        with contextlib.closing(TcpServer(self.appliance.internet, PROBE_PORT, echo)), self.appliance.client.connect((api, PROBE_PORT), (pod, 0)):
            self.assertIn("shop/web", self.appliance.ctl_run("flow", "list", "--address", pod).stdout)
        self.finding(sample_workloads=["shop/db"])
        self.assertIn("shop/web", str(self.appliance.explain("api.example.com", port=WEB, source=pod)))
        self.assertRegex(self.appliance.ctl("integration", "get", "east")["token_expires_at"], r"^\d{4}-")
        self.assertIn("expires at", check_of(self.appliance, "kubernetes")["detail"])
        self.assertIn("the policy still uses this integration", self.appliance.ctl_run("integration", "delete", "West").stderr)

    def test_membership_follows_the_lifecycle_of_a_pod(self) -> None:
        """See https://github.com/antrea-io/antrea/issues/6507, where a finished pod hid a new one with its address."""
        first = self.begin("life")
        connection = self.enterContext(self.appliance.client.connect((FAR, WEB), (first, 0)))
        self.enforce(selecting("life", rule("mail", "deny", dst_ports=[25])))
        ask(connection, "after a policy change")
        self.server.change_pod("life/first", {"status": {"phase": "Succeeded"}}, "/status")
        self.await_member(first, False)
        connection.settimeout(SHUT_S)
        self.assertRaises(OSError, ask, connection, "after the end")
        self.server.add_pod("life/second", first, CLIENT6, nodeName="n1")
        self.await_member(first)
        eventually(lambda: pings(self.appliance.client, FAR6), "IPv6 passes")
        self.server.delete_pod("life/first")
        self.server.delete_pod("life/second", grace_s=300)
        self.server.add_pod("life/host", node := next(addresses), hostNetwork=True)
        self.server.add_pod("life/last", last := next(addresses))
        self.await_member(last)
        self.assert_open(FAR, source=first)
        self.assert_shut(FAR, source=node)
        self.server.add_pod("life/heir", first, app="db")
        self.await_member(first, False)
        self.server.set_app("life/last", "db")
        self.server.delete_pod("life/second")
        for address in (first, last):
            self.await_member(address, False)
        self.assertFalse(pings(self.appliance.client, FAR6))

    def test_records_name_the_pod_that_had_the_address_at_the_time(self) -> None:
        address = self.begin("turns")
        self.enforce(selecting("turns", rule("mail", "deny", dst_ports=[25, 587])))
        self.assertFalse(reaches(self.appliance.client, FAR, 25, address, SHUT_S))
        self.server.delete_pod("turns/first")
        self.await_member(address, False)
        self.server.add_pod("turns/second", address)
        self.await_member(address)
        self.assertFalse(reaches(self.appliance.client, FAR, 587, address, SHUT_S))
        expected = {(25, "turns/first"), (587, "turns/second")}

        def stored() -> set[tuple[int, str]]:
            return {(each["port"], each["workload"]) for each in self.appliance.ctl("history", "--client", address) if each["rule"] == "mail"}

        def exported() -> set[tuple[int, str]]:
            records = map(json.loads, (self.appliance.directory / "denials.jsonl").read_text().splitlines())
            return {(each["destination_port"], each["workload"]) for each in records if each.get("source_address") == address and each.get("rule_name") == "mail"}
        for found in (stored, exported):
            eventually(lambda found=found: len(found()) >= len(expected), f"both denials are {found.__name__}")
            self.assertEqual(found(), expected)

    def test_a_mistyped_namespace_gets_a_warning(self) -> None:
        done = self.appliance.ctl_run("policy", "apply", "-", input=json.dumps({"source_groups": [selecting("shpo")]}))
        self.assertIn("selects no pod in shpo", done.stdout)

    def test_members_outlast_a_reboot_and_an_outage_until_the_grace_time_ends(self) -> None:
        first = self.begin("outage")
        self.server.server.stop()
        self.assertIsNotNone(self.await_watch("failing")["members_expire_at"])
        self.appliance.stop()
        self.reboot()
        self.assert_open(FAR, source=first)
        self.await_watch("expired")
        self.await_member(first, False)
        self.server.start()
        self.await_member(first, timeout_s=RECOVERY_TIMEOUT_S)

    def test_a_restart_a_compaction_and_a_restore_of_etcd_drop_no_member(self) -> None:
        first = self.begin("history")
        with self.steady_traffic([first]):
            self.server.save_etcd()
            self.server.add_pod("history/undone", undone := next(addresses))
            self.await_member(undone, timeout_s=RECOVERY_TIMEOUT_S)
            self.server.restore_etcd()
            self.await_member(undone, False, RECOVERY_TIMEOUT_S)
            self.server.server.stop()
            self.server.start("--watch-cache=false")
            self.await_watch("watching")
            for name in ("one", "two"):  # The watch of a quiet namespace starts again from a compacted version.
                self.server.add_namespace(name)
            self.server.compact()
            time.sleep(32)
            self.server.add_pod("history/late", late := next(addresses))
            self.await_member(late)
            self.server.server.stop()
            self.server.start()

    def test_a_revoked_account_is_reported_and_a_new_token_repairs_it(self) -> None:
        first = self.begin("revoked")
        self.server.kubectl("delete", "clusterrolebinding", "neuwerk")
        self.await_watch("failing", "status 403")
        self.server.kubectl("-n", "neuwerk", "delete", "serviceaccount", "neuwerk")
        self.server.kubectl("apply", "-f", ROOT / "userspace/packaging/kubernetes-rbac.yaml")
        self.assert_open(FAR, source=first)
        self.await_watch("failing", "status 401")
        self.connect("update", "east")
        self.server.add_pod("revoked/late", late := next(addresses))
        self.await_member(late)

    def test_a_server_that_hangs_is_noticed(self) -> None:
        first = self.begin("hanging")
        os.kill(self.server.server.pid, signal.SIGSTOP)
        with contextlib.ExitStack() as stack:
            stack.callback(os.kill, self.server.server.pid, signal.SIGCONT)
            self.await_watch("failing")
            self.assert_open(FAR, source=first)
        self.await_watch("watching")

    @contextlib.contextmanager
    def steady_traffic(self, sources: list[str], pause_s: float = 0.01):
        """Sends datagrams that each begin a flow, and expects all of them at the server."""
        background, sent, arrived = Background(), [], []
        sink = self.enterContext(self.appliance.internet.socket(socket.SOCK_DGRAM, (FAR, PROBE_PORT + 1)))
        sink.setsockopt(socket.SOL_SOCKET, 33, 1 << 24)  # SO_RCVBUFFORCE

        def send() -> None:
            for source in itertools.cycle(sources):
                if background.is_over(pause_s):
                    return
                with self.appliance.client.socket(socket.SOCK_DGRAM, (source, 0)) as sender:
                    sent.append(sender.sendto(b"steady", (FAR, PROBE_PORT + 1)))
                receive()

        def receive() -> bool:
            while select.select([sink], [], [], 0)[0]:
                arrived.append(sink.recv(16))
            return len(arrived) == len(sent)
        background.run(send)
        try:
            yield
        finally:
            background.end()
        eventually(receive, f"all {len(sent)} datagrams arrive", 5)
        measured(f"{len(arrived)} of {len(sent)} first packets of unchanged pods arrived")
        sink.close()

    def first_packet_s(self, pod: str, sink: socket.socket) -> float:
        """Returns the time from before the request that gives a pod its address."""
        self.server.add_pod(pod)
        with self.appliance.client.socket(socket.SOCK_DGRAM, (address := next(addresses), 0)) as sender:
            start = time.monotonic()
            self.server.set_addresses(pod, address)
            while time.monotonic() < start + 5:
                sender.sendto(address.encode(), (FAR, PROBE_PORT))
                if select.select([sink], [], [], 0.001)[0] and sink.recv(64) == address.encode():
                    break
            return time.monotonic() - start

    def test_many_pods_and_changes(self) -> None:
        self.server.add_namespace("many")
        pods = {f"many/pod-{number}": next(addresses) for number in range(POD_COUNT)}
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda each: self.server.add_pod(*each), pods.items()))
        self.enforce(selecting("many"))
        self.assertEqual(self.await_watch("watching")["objects"], POD_COUNT)
        changing, unchanged = list(pods)[:CHANGES_PER_S * CHURN_S // 2], list(pods.values())[CHANGES_PER_S * CHURN_S // 2:]
        self.await_member(unchanged[-1])
        with self.steady_traffic(unchanged, 0.001):
            start = time.monotonic()
            for number in range(CHANGES_PER_S * CHURN_S):
                time.sleep(max(0.0, start + number / CHANGES_PER_S - time.monotonic()))
                pod = changing[number // 2]
                self.server.delete_pod(pod) if number % 2 else self.server.set_addresses(pod, next(addresses))
            rate = CHANGES_PER_S * CHURN_S / (time.monotonic() - start)
        measured(f"{rate:.0f} changes a second among {POD_COUNT} pods")
        self.assertGreater(rate, 0.95 * CHANGES_PER_S)
        self.await_member(pods[changing[-1]], False)
        with self.appliance.internet.socket(socket.SOCK_DGRAM, (FAR, PROBE_PORT)) as sink:
            times = sorted(self.first_packet_s(f"many/new-{number}", sink) for number in range(LATENCY_SAMPLE_COUNT))
        p99_s = times[len(times) * 99 // 100]
        measured(f"address to first packet: median {times[len(times) // 2] * 1e3:.1f} ms, p99 {p99_s * 1e3:.1f} ms")
        self.assertLess(p99_s, LATENCY_LIMIT_S)


if __name__ == "__main__":
    main()
