"""Tests that /ready succeeds only while packets pass. It must report each fault with its reason, and each recovery."""
import contextlib
import json
import time
from collections.abc import Callable, Iterator

from lab.appliance import ALLOW_ALL, Appliance, LiveTest, eventually, main, measured
from lab.hosts import APPLIANCE, FAR, SERVER

SAYS_SO_S = 5  # a busy machine; on an idle one it is below 2
NO_FLAP_S = 2
DENY_ALL = {"default_policy": "deny", "source_groups": []}
DEFAULT_ROUTE = ["ip", "route", "replace", "default", "via", SERVER]
SILENCE = "table arp silence { chain incoming { type filter hook input priority 0; drop; }; }"


class Ready(LiveTest):
    @classmethod
    def make(cls) -> Appliance:
        return Appliance("ready", start=False)

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.appliance.start()

    def faults(self, path: str = "/ready") -> dict[str, str]:
        """Failing check -> why. Empty when it answers 200."""
        status, body = self.appliance.http(path)
        failing = {check["name"]: check["detail"] for check in json.loads(body)["checks"] if not check["ok"]}
        self.assertEqual(status, 503 if failing else 200, body)
        return failing

    def gate(self, *words: str) -> None:
        self.appliance.gate.run(*words, check=True)

    def internet(self, *words: str) -> None:
        self.appliance.internet.run(*words, check=True)

    def pings(self) -> bool:
        return self.appliance.client.run("ping", "-c", "1", "-W", "1", FAR).returncode == 0

    def expect_no(self, name: str, why: str) -> None:
        """All readiness routes and commands report the fault, and `explain` does not predict that packets pass."""
        for path in ("/ready", "/ready/dataplane"):
            self.assertIn(why, self.faults(path)[name])
        status = self.appliance.ctl("status")
        self.assertIs(status["ready"], False)
        self.assertIn(why, next(check["detail"] for check in status["checks"] if check["name"] == name))
        self.assertEqual(self.appliance.ctl_run("ready").returncode, 8)
        metrics = self.appliance.http("/metrics")[1].splitlines()
        self.assertIn("node_ready 0", metrics)
        self.assertIn(f'node_check_ok{{check="{name}"}} 0', metrics)
        self.assertIs(self.appliance.explain(FAR, port=80)["allowed"], False)

    @contextlib.contextmanager
    def without(self, name: str, why: str, take: Callable[[], None], give: Callable[[], None]) -> Iterator[None]:
        """/ready fails during the fault. Before and after it, packets pass and /ready succeeds."""
        eventually(self.pings, f"a ping before {name} fails")
        self.assertEqual(self.faults(), {})
        begin = time.monotonic()
        take()
        try:
            eventually(lambda: why in self.faults().get(name, ""), f"{name}: {why}", SAYS_SO_S)
            said = time.monotonic() - begin
            self.expect_no(name, why)
            yield
        finally:
            give()
        begin = time.monotonic()
        eventually(lambda: not self.faults(), "ready again", SAYS_SO_S)
        measured(f"{why!r} {said:.2f} s after its cause, ready {time.monotonic() - begin:.2f} s after its end")
        eventually(self.pings, f"a ping after {name} is well again")

    def test_1_without_a_policy_it_is_not_ready_and_with_one_that_denies_all_it_is(self) -> None:
        why = "everything is dropped until a first policy is written"
        self.assertEqual(list(self.faults()), ["policy_ready"])
        self.expect_no("policy_ready", why)
        self.assertIn("no policy has been applied yet", self.appliance.explain(FAR, port=80)["why"])
        self.appliance.apply(DENY_ALL)
        self.assertEqual(self.faults(), {}, "somebody wants it so, and no packet has passed yet")
        self.appliance.apply(ALLOW_ALL)
        answer = self.appliance.explain(FAR, port=80)
        self.assertEqual([answer[key] for key in ("allowed", "ingress", "egress", "gateway", "external_address")],
                         [True, "inside", "outside", SERVER, APPLIANCE])

    def test_2_a_cable_is_pulled(self) -> None:
        with self.without("dataplane_config", "interface outside has no carrier",
                          lambda: self.internet("ip", "link", "set", "eth0", "down"),
                          lambda: self.internet("ip", "link", "set", "eth0", "up")):
            self.assertIn("no carrier", self.appliance.explain(FAR, port=80)["why"])

    def test_3_a_port_is_taken_down(self) -> None:
        def back() -> None:
            self.gate("ip", "link", "set", "outside", "up")
            self.gate(*DEFAULT_ROUTE)  # the kernel drops it with the link
        with self.without("dataplane_config", "interface outside is down",
                          lambda: self.gate("ip", "link", "set", "outside", "down"), back):
            pass

    def test_4_the_address_goes_away(self) -> None:
        def back() -> None:
            self.gate("ip", "address", "add", f"{APPLIANCE}/24", "dev", "outside")
            self.gate(*DEFAULT_ROUTE)
        with self.without("dataplane_config", "interface outside has no IPv4 address yet",
                          lambda: self.gate("ip", "address", "delete", f"{APPLIANCE}/24", "dev", "outside"), back):
            pass

    def test_5_the_route_goes_away(self) -> None:
        with self.without("next_hop", "no default route on outside",
                          lambda: self.gate("ip", "route", "delete", "default"), lambda: self.gate(*DEFAULT_ROUTE)):
            answer = self.appliance.explain(FAR, port=80)
            self.assertEqual((answer["verdict"], answer["why"], answer["policy_allows"]),
                             ("dropped_no_next_hop", f"no route to {FAR}", True))

    def test_6_the_gateway_goes_away(self) -> None:
        def take() -> None:
            self.appliance.internet.run("nft", "-f", "-", input=SILENCE, check=True)
        with self.without("next_hop", f"gateway {SERVER} does not answer ARP on outside", take,
                          lambda: self.internet("nft", "delete", "table", "arp", "silence")):
            end = time.monotonic() + NO_FLAP_S
            while time.monotonic() < end:  # the kernel goes on asking
                self.assertIn("next_hop", self.faults())

    def test_7_neighbours_that_are_looked_up_again_are_no_fault(self) -> None:
        eventually(self.pings, "a ping")
        for _ in range(50):
            self.appliance.gate.run("ip", "neigh", "flush", "dev", "outside")  # fails if the entries reappear too soon
            self.assertEqual(self.faults(), {})

    def test_8_a_detached_program_is_attached_again(self) -> None:
        for link in (pin for pin in self.appliance.pins() if "link" in pin):
            self.gate("bpftool", "link", "detach", "pinned", str(self.appliance.bpffs / link))
        eventually(lambda: not self.faults(), "every port has its program again", SAYS_SO_S)
        self.assertEqual(self.appliance.attached(), ["inside", "outside"])
        eventually(self.pings, "a ping")


if __name__ == "__main__":
    main()
