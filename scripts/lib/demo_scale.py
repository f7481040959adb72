"""Runs `scripts/demo scale`: three active gateways behind ECMP. One joins, one is drained, and one dies.

Called by scripts/demo with the binaries in NW_BIN_DIR and its directory in NW_TEST_DIRECTORY.
"""
import sys
import time

from demo_cluster import Demo
from lab.active_gateways import ActiveGateways, Gateway, policy
from lab.ecmp_traffic import DeniedTraffic, OpenConnections, look_up_and_visit, outage_s

CONNECTION_COUNT = 90


def show_traffic(demo: Demo, site: ActiveGateways, nodes: list[Gateway]) -> None:
    site.await_routes(nodes)
    print("    router$ ip nexthop")
    print("".join(f"      {line}\n" for line in site.router.run("ip", "nexthop").stdout.splitlines()), end="")
    results = look_up_and_visit(site, CONNECTION_COUNT)
    shares = ", ".join(f"{results[node.public]} through node {node.number}" for node in nodes)
    demo.expect(f"{CONNECTION_COUNT} new names, each followed at once by a connection: {shares}",
                set(results) == {node.public for node in nodes})


def expect_resets(demo: Demo, node: Gateway, held: OpenConnections) -> None:
    count = held.count_at(node)
    results = held.use()
    demo.expect(f"the {count} connections of node {node.number} are reset at once, and the other {len(held.nodes)} continue",
                sorted(results) == ["alive", "reset"] and results["reset"] == {node.number: count})


def play(demo: Demo, site: ActiveGateways) -> None:
    first, second, third = site.nodes
    demo.scene(f"Node 3 joins while {CONNECTION_COUNT} connections are open. It gets the policy from the others.")
    with OpenConnections(site, CONNECTION_COUNT) as held:
        third.boot()
        show_traffic(demo, site, site.nodes)
        demo.expect("every open connection continues", list(held.use()) == ["alive"])
    demo.show(third, "fabric", "members")

    demo.scene("Node 2 is drained, so BIRD withdraws its route. Then it returns.")
    with OpenConnections(site, CONNECTION_COUNT) as held:
        demo.show(second, "drain")
        show_traffic(demo, site, [first, third])
        expect_resets(demo, second, held)
    demo.show(second, "drain", "--undo")
    site.await_routes(site.nodes)

    demo.scene("Node 1 loses power. Its links keep their carrier, so only BFD tells the router.")
    with OpenConnections(site, CONNECTION_COUNT) as held:
        begin = time.monotonic()
        first.unplug()
        took_s = outage_s(site, begin)
        first.power_off()
        demo.expect(f"all new connections pass again after {took_s:.2f} s", took_s < 1)
        expect_resets(demo, first, held)
    show_traffic(demo, site, [second, third])


def main() -> int:
    demo, started = Demo(), time.monotonic()
    demo.scene("Two gateways form a leaderless cluster. BIRD announces each to a Linux router, which spreads the flows.")
    with ActiveGateways("demo") as site:
        site.start(policy(), count=2)
        show_traffic(demo, site, site.nodes[:2])
        with DeniedTraffic(site) as denied:
            play(demo, site)
        demo.scene("All the while, the client also tried connections that the policy denies.")
        demo.expect(f"{denied.sent} were tried, and {denied.arrived()} packets reached the server", denied.sent and not denied.arrived())
    return demo.summary(time.monotonic() - started)


if __name__ == "__main__":
    sys.exit(main())
