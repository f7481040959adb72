"""Tests policy distribution with many changes and many streams."""
import os
import time

from lab.appliance import eventually, main, measured
from lab.fleet import WEB, FleetTest, Machine, leader_of, memory_kib, opening, policy_of_size

STREAMS = 2000 if os.environ.get("NW_SOAK") else 300


def await_applied(control: Machine, version: int, count: int) -> float:
    """Returns the seconds until that many data planes report that they enforce the revision."""
    def holds() -> bool:
        time.sleep(0.1)  # each answer gathers the whole fleet
        progress = control.progress()
        return (progress["version"], progress["nodes"]["applied"]) == (version, count)
    begin = time.monotonic()
    eventually(holds, f"{count} data planes", 180)
    return time.monotonic() - begin


class Scale(FleetTest):
    def test_changes_of_200_ms_are_taken_together(self) -> None:
        control = self.fleet.control_plane().up()
        self.fleet.swarm(20, control)
        eventually(lambda: control.metric("dist_streams") == 20, "20 streams")
        begin = time.monotonic()
        for port in range(1, 51):
            control.push(opening(port))
        seconds = time.monotonic() - begin
        await_applied(control, 50, 20)
        most = max(each["bundles_sent"] for each in control.get("/cluster/nodes"))
        measured(f"50 changes in {seconds:.2f} s: at most {most} bundles for a node")
        self.assertLessEqual(most, seconds / 0.2 + 2)

    def test_a_large_policy_means_the_same_from_shipped_tables_from_the_cache_and_compiled_again(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control, ports=True).up()
        policy = policy_of_size(1_500_000)
        rules = policy["source_groups"][0]["rules"]
        rules += opening(WEB)["source_groups"][0]["rules"]

        def check() -> None:
            self.assertTrue(node.lets_only(WEB))
            for each in rules[:-2:200]:
                address, port = each["match"]["dst_cidrs"][0].removesuffix("/32"), each["match"]["dst_ports"][0]
                self.assertEqual(node.explain(address, port=port)["rule"], each["id"])
        node.await_version(control.push(policy))
        check()
        control.daemon.kill()
        for networks in ("10.0.0.0/8", "10.0.0.0/24"):
            node.reboot()
            node.config["policy"]["internal_cidr"] = networks
            begin = time.monotonic()
            node.up()
            measured(f"1.5 MB in force {time.monotonic() - begin:.2f} s after a start in {networks}")
            check()
        self.assertEqual(node.log().count("as the control plane compiled it"), 2)

    def test_2000_streams_get_150_kb_and_outlive_a_control_plane(self) -> None:
        members = self.fleet.three_members()
        self.fleet.swarm(STREAMS, *members)
        measured(f"{STREAMS} streams after {await_applied(members[0], 0, STREAMS):.1f} s")
        measured(f"pushed in {await_applied(members[0], members[0].push(policy_of_size(150_000)), STREAMS):.2f} s")
        lost, *others = members
        sent = [each.metric("dist_bundles_sent_total") for each in others]
        self.assertGreater(lost.metric("dist_streams"), STREAMS / 4)
        lost.daemon.kill()
        begin = time.monotonic()
        eventually(lambda: sum(each.metric("dist_streams") for each in others) == STREAMS, "all streams have moved", 180)
        measured(f"those of a killed control plane moved in {time.monotonic() - begin:.1f} s")
        await_applied(leader_of(others), 1, STREAMS)
        self.assertEqual([each.metric("dist_bundles_sent_total") for each in others], sent)
        self.assertLess(max(memory_kib(each.daemon.pid, "VmHWM") for each in others), 1 << 20)


if __name__ == "__main__":
    main()
