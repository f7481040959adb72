"""Tests roll-outs in stages with real processes and real denials."""
import socket

from lab.appliance import eventually, main, policy_of, rule
from lab.cluster import PATIENCE_S
from lab.fleet import OTHER, WEB, FleetTest, Machine, leader_of, opening, policy_of_size
from lab.hosts import FAR


class Rollout(FleetTest):
    def begin(self, control: Machine, canary: Machine) -> Machine:
        """Revision 1 is enforced on the canary and on one more node."""
        other = self.fleet.data_plane(control, name="other").up()
        for node in (canary.up(), other):
            node.await_version(control.push(opening(WEB)))
        return other

    def test_it_goes_back_automatically_and_only_the_canary_has_seen_the_revision(self) -> None:
        control = self.fleet.control_plane().up()
        canary = self.fleet.data_plane(control, name="canary", ports=True)
        canary.config["dataplane"]["policy_nodes"] = 1024
        other = self.begin(control, canary)

        done = self.push_by_command(control, policy_of_size(1_000_000), "--canary", "canary")
        self.assertEqual(done.returncode, 5, done.stderr)
        self.assertIn("refused by canary: not_loadable: the policy does not fit", done.stderr)
        self.assertIn("is already a rollback", control.ctl_run("config", "rollback").stderr)

        canary.await_version(control.push(policy_of(rule("slip", "deny", proto="udp")), "canary=canary"))
        self.assertEqual(control.api("POST", "/api/v1/config?waves=50", opening())[0], 409)
        with canary.client.socket(socket.SOCK_DGRAM) as client:
            def is_stopped() -> bool:
                for _ in range(20):
                    client.sendto(b"question", (FAR, 53))
                return "packets were denied" in control.progress()["message"]
            eventually(is_stopped, "the rise is noticed")
        canary.await_version(5)
        self.assertTrue(canary.lets_only(WEB))

        control.push(opening(OTHER), "canary=canary&soak=0&confirm=2")
        canary.await_version(7)
        self.assertEqual(control.progress()["source"], "confirm-timeout")

        canary.await_version(control.push(opening(OTHER), "canary=canary&soak=3&timeout=1"))
        canary.daemon.kill()
        other.await_version(9)
        self.assertIn("not confirmed by canary", control.progress()["message"])
        self.assertNotRegex(other.log(), "policy revision [2468] ")

    def test_an_idle_canary_holds_the_revision_and_one_lost_name_stops_it_after_restarts(self) -> None:
        control = self.fleet.control_plane().up()
        canary = self.fleet.data_plane(control, name="canary", ports=True)
        canary.config["dns"] = {"upstreams": [FAR]}
        other = self.begin(control, canary)
        with_shop = policy_of(rule("shop", "allow", hosts=["shop.example.org"]))

        def query(name: str) -> bool:
            return "NXDOMAIN" in canary.client.run("dig", "+tries=1", "@10.0.0.1", name).stdout

        control.push(with_shop, "canary=canary&soak=1")
        eventually(lambda: control.progress()["rollout"]["blocked"], "the roll-out waits", PATIENCE_S)
        self.assertIn("canary canary has had too little traffic", control.ctl_run("config", "progress").stdout)
        status, answer, _ = control.api("DELETE", "/api/v1/policy/groups/clients/rules/shop")
        self.assertEqual(status, 409)
        self.assertIn("would send it to all data planes", answer["error"])
        self.assertEqual(other.status()["config_version"], 1)
        self.assertFalse(control.api("POST", "/api/v1/config", with_shop)[1]["Success"])
        control.ctl("config", "promote")
        other.await_version(2)
        eventually(lambda: control.progress()["rollout"] is None, "the roll-out ends", PATIENCE_S)
        self.assertEqual(control.ctl_run("config", "promote").returncode, 5)

        canary.await_version(control.push(policy_of(rule("mail", "allow", hosts=["mail.example.org"])), "canary=canary&soak=1"))
        for machine in (canary, control):
            machine.stop()
            machine.up()
        for name in ("never-allowed.example.org", "shop.example.org"):
            eventually(lambda name=name: query(name), "the name is denied", PATIENCE_S)
        canary.await_version(4)
        self.assertIn("canary denies shop.example.org", control.progress()["message"])
        self.assertNotIn("policy revision 3 ", other.log())

        canary.await_version(control.push(opening(WEB), "canary=canary&soak=1"))
        eventually(lambda: canary.passes(WEB, 1) and control.progress()["rollout"] is None, "traffic passes the stage", PATIENCE_S)
        other.await_version(5)
        control.push(opening(OTHER), "canary=canary")
        self.assertIn("ends the roll-out of revision 6", self.push_by_command(control, opening(WEB, OTHER)).stdout)

    def test_the_next_leader_goes_on_and_an_operator_can_go_back(self) -> None:
        members = self.fleet.three_members()
        leader = leader_of(members)
        control = next(each for each in members if each is not leader)
        canary = self.fleet.data_plane(*members, name="canary")
        other = self.begin(control, canary)
        canary.await_version(control.push(opening(OTHER), "canary=canary&soak=1&confirm=300"))
        leader.daemon.kill()
        leader_of(members)
        eventually(lambda: "policy confirm" in control.progress()["rollout"]["waiting"], "the first stage is passed", PATIENCE_S)
        self.assertEqual((other.status()["config_version"], control.listed("other")["delivery"]), (1, "held"))
        control.ctl("policy", "confirm")
        other.await_version(2)
        eventually(lambda: control.progress()["rollout"] is None, "it is over", PATIENCE_S)
        done = control.ctl_run("config", "rollback")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("rule:clients/tcp-80 added", done.stdout)
        self.assertIn("revision 3: 2 of 2 data planes", done.stdout)


if __name__ == "__main__":
    main()
