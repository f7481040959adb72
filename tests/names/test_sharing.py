"""Tests how the members of a zone share DNS grants."""
import contextlib
import time

from lab import dns_proxy
from lab.appliance import PORTS, eventually, main, measured
from lab.cluster import NETWORK, Cluster, ClusterTest, Node
from lab.dns_proxy import Upstream, by_name, document, exchange, group, query, reaches
from lab.fabric_daemons import Json, LanTest, await_whole, fabric, seeded
from lab.fabric_members import address_of
from lab.hosts import FAR, TcpServer, answer_lines


def grants_of(node: Node) -> set[tuple[str, str]]:
    return {(each["hostname"], each["address"]) for each in node.ctl("dns", "grants")}


class Appliances(ClusterTest):
    """The third appliance is in another zone."""

    @classmethod
    def make(cls) -> Cluster:
        def prepare(node: Node) -> None:
            node.config |= {"clusters": [fabric(f"{NETWORK}.{10 + number}" for number in (1, 2, 3))], "dns": {"upstreams": [FAR]},
                            "server": {"name": f"fw{node.number}", "zone": "east" if node.number < 3 else "west"}}
        return Cluster("grants", 3, prepare, ports=PORTS["two-arm"])

    def test_a_client_that_fails_over_needs_no_new_lookup_and_a_removed_rule_ends_everywhere(self) -> None:
        a, b, far = self.nodes
        for node in self.nodes:
            dns_proxy.open_world(node)
            self.addCleanup(TcpServer(node.internet, dns_proxy.WEB, answer_lines).close)
        upstream = self.enterContext(contextlib.closing(Upstream(a.internet)))
        a.apply(document(group(by_name("^kept"), by_name("^gone"))))
        await_whole(self.nodes)
        kept, gone = upstream.add("kept.net"), upstream.add("gone.net")
        self.assertEqual([exchange(a.client, query(name)).addresses for name in ("kept.net", "gone.net")], [[kept], [gone]])
        eventually(lambda: len(grants_of(b)) == 2, "the other member of the zone has both")
        a.daemon.kill()
        self.assertTrue(reaches(b.client, kept) and reaches(b.client, gone))
        self.assertFalse(reaches(b.client, dns_proxy.fresh_address(), patience_s=dns_proxy.SHUT_S))
        self.assertEqual(grants_of(far), set())
        for file in [*(a.directory / "run").glob("grants*"), *(a.directory / "state").glob("grants*")]:
            file.unlink()
        a.start()
        eventually(lambda: len(grants_of(a)) == 2, "who has lost them gets them back")
        self.cluster.leader().apply(document(group(by_name("^kept"))))
        begin = time.monotonic()
        eventually(lambda: grants_of(a) == grants_of(b) == {("kept.net", kept)}, "the rule's grants end", 3)
        measured(f"gone everywhere {time.monotonic() - begin:.2f} s after the write")
        self.assertFalse(any(reaches(node.client, gone, patience_s=dns_proxy.SHUT_S) for node in (a, b)))
        self.assertTrue(reaches(a.client, kept))


class NewFabric(LanTest):
    def test_grants_that_are_older_than_the_fabric_are_shared(self) -> None:
        def config(index: int) -> Json:
            return {"clusters": [], "dns": {"upstreams": [f"{FAR}:5300"], "bind": [address_of(index)]}}
        first, second = self.prepare(config(0), config(1))
        first.up().apply(document(group(by_name("allowed$"), network="0.0.0.0/0")))
        first.daemon.stop()
        second.take_records_of(first)
        first.up().gate.run("ip", "address", "replace", FAR, "dev", "lo", check=True)
        with contextlib.closing(Upstream(first.gate, 5300)) as upstream:
            address = upstream.add("a.allowed")
            self.assertEqual(exchange(first.gate, query("a.allowed"), first.address, first.address).addresses, [address])
        first.daemon.stop()
        for node in self.nodes:
            node.config["clusters"] = [seeded()]
            node.launch()
        await_whole(self.nodes)
        eventually(lambda: grants_of(second) == {("a.allowed", address)}, "the second node has the grant")


class Forgers(LanTest):
    def test_neither_the_shared_key_nor_a_signer_opens_what_the_receiver_denies(self) -> None:
        """The victim, a node with its signer and another policy, and one with the shared key alone."""
        def config(index: int) -> Json:
            return {"clusters": [seeded()], "dns": {"upstreams": [f"{FAR}:5300"], "bind": [address_of(index)], "allow_private_answers": index > 0}}
        victim, signer, outsider = self.prepare(*map(config, range(3)))
        victim.up().daemon.stop()
        for node, pattern in ((signer.take_records_of(victim), "."), (outsider, "."), (victim, "allowed$")):
            node.up().apply(document(group(by_name(pattern), network="0.0.0.0/0")))
        await_whole(self.nodes)
        said = [(outsider, "a.allowed", "100.128.0.1"), (signer, "evil.net", "100.128.0.2"), (signer, "b.allowed", "169.254.169.254"),
                (signer, "c.allowed", "100.128.0.3")]
        for node, name, address in said:
            node.gate.run("ip", "address", "replace", FAR, "dev", "lo", check=True)
            with contextlib.closing(Upstream(node.gate, 5300)) as upstream:
                upstream.add(name, address)
                self.assertEqual(exchange(node.gate, query(name), node.address, node.address).addresses, [address])
        eventually(lambda: grants_of(victim) and "\ndns_shared_grants_refused_total 1\n" in victim.http("/metrics")[1], "all have come")
        eventually(lambda: ("c.allowed", "100.128.0.3") in grants_of(victim), "the last one counts")
        self.assertEqual(len(grants_of(victim)), 1)


if __name__ == "__main__":
    main()
