"""The scenes of `scripts/demo cluster`: three appliances, one control plane; the leader dies under traffic and writes.

Called by scripts/demo with the binaries in NW_BIN_DIR and its directory in NW_TEST_DIRECTORY.
"""
import sys
import time

from lab.appliance import ALLOW_ALL, eventually, policy_of, rule
from lab.cluster import Cluster, Pings, Writer
from lab.hosts import FAR, TcpServer, answer_lines, ask

WEB, OTHER = 80, 8000
ONLY_WEB = policy_of(rule("web", "allow", proto="tcp", dst_ports=[WEB]),
                     rule("ping", "allow", proto="icmp", icmp_types=[8], icmp_codes=[0]))


class Demo:
    def __init__(self):
        self.kept = self.broken = self.scene_number = 0

    def scene(self, words):
        self.scene_number += 1
        print(f"\n{self.scene_number}. {words}", flush=True)

    def expect(self, what, holds):
        self.kept, self.broken = self.kept + bool(holds), self.broken + (not holds)
        print(f"  {'ok   ' if holds else 'WRONG'}   {what}", flush=True)

    def summary(self, seconds: float) -> int:
        """The exit code."""
        print(f"\n{self.kept} promises kept, {self.broken} broken, in {seconds:.0f} s. Everything is removed again.")
        return 1 if self.broken else 0

    def show(self, node, *words):
        print(f"    node{node.number}$ neuwerkctl {' '.join(words)}")
        done = node.ctl_run(*words)
        print("".join(f"      {line}\n" for line in (done.stdout + done.stderr).splitlines()), end="", flush=True)


def passes(node, port):
    try:
        with node.client.connect((FAR, port), timeout_s=1) as connection:
            return bool(ask(connection, "hello"))
    except OSError:
        return False


def enforced_everywhere(nodes):
    states = [node.ctl("policy", "status") for node in nodes]
    newest = max(state["revision"] for state in states)
    return all(state["enforced_revision"] == newest for state in states)


def names_on(node):
    status, accounts, _ = node.api("GET", "/api/v1/service-accounts")
    return {each["name"] for each in accounts} if status == 200 else set()


def play(demo, cluster):
    nodes = cluster.nodes
    demo.show(nodes[0], "cluster", "info")
    demo.expect("three voters, one leader, seen alike by all", len({node.info()["leader"] for node in nodes}) == 1)
    for node in nodes:
        for port in (WEB, OTHER):
            TcpServer(node.internet, port, answer_lines)

    follower = cluster.followers()[0]
    demo.scene(f"A policy is written on node {follower.number}, a follower. Every node compiles it into its own maps.")
    cluster.leader().apply(ALLOW_ALL)
    for node in nodes:
        node.warm_up()
    begin = time.monotonic()
    follower.apply(ONLY_WEB)
    eventually(lambda: enforced_everywhere(nodes), "enforced everywhere")
    print(f"    enforced on all three {time.monotonic() - begin:.2f} s after the command began")
    demo.show(nodes[2], "policy", "status")
    demo.expect("port 80 passes through every node", all(passes(node, WEB) for node in nodes))
    demo.expect("port 8000 passes through none", not any(passes(node, OTHER) for node in nodes))

    leader = cluster.leader()
    survivors = [node for node in nodes if node is not leader]
    demo.scene(f"Pings run through all three nodes, writes go to two of them; then node {leader.number}, the leader, "
               "gets kill -9.")
    pings, writer = [Pings(node) for node in nodes], Writer(survivors)
    eventually(lambda: len(writer.acknowledged) >= 20, "writes")
    leader.daemon.kill()
    begin = time.monotonic()
    heir = cluster.leader(among=survivors)
    print(f"    node {heir.number} leads {time.monotonic() - begin:.2f} s after the kill")
    before = len(writer.acknowledged)
    eventually(lambda: len(writer.acknowledged) >= before + 20, "writes go on")
    demo.show(heir, "cluster", "info")
    demo.expect("there is a new leader, and writes go on", heir is not leader)

    demo.scene(f"Node {leader.number} comes back by itself: no join, no seed; it enforces first and catches up then.")
    print(f"    ready {leader.start():.2f} s after its start")
    writer.end()
    cluster.await_voters(3)
    acknowledged = set(writer.acknowledged)
    print(f"    {len(acknowledged)} writes were acknowledged, {writer.refused} refused; the longest gap was "
          f"{writer.longest_gap_s:.2f} s")
    for node in nodes:
        eventually(lambda node=node: not acknowledged - names_on(node), "caught up")
    demo.expect("every acknowledged write is on every node", all(not acknowledged - names_on(node) for node in nodes))
    for node, ping in zip(nodes, pings):
        sent, lost = ping.end()
        whose = "the killed leader" if node is leader else "a survivor"
        demo.expect(f"node {node.number}, {whose}: {sent} pings, {lost} lost", sent > 0 and lost == 0)
    demo.show(leader, "cluster", "info")


def main():
    demo, started = Demo(), time.monotonic()
    demo.scene("Three appliances, each between its own client and internet; a management network joins them. Node 1 "
               "founds the cluster, nodes 2 and 3 enrol with a bootstrap token.")
    with Cluster("demo") as cluster:
        play(demo, cluster)
    return demo.summary(time.monotonic() - started)


if __name__ == "__main__":
    sys.exit(main())
