"""Tests commit-confirm at a Raft member and a data plane that the confirmation does not reach."""
from lab.appliance import eventually, main
from lab.fleet import OTHER, WEB, FleetTest, leader_of, opening

CUT = "add table inet cut; add chain inet cut in { type filter hook input priority 0; }; add rule inet cut in iif != lo drop"


def enforced(nodes):
    return [(node.api("GET", "/api/v1/policy/status")[1] or {}).get("enforced_revision") for node in nodes]


class Unreached(FleetTest):
    def test_they_are_named_roll_back_over_a_restart_and_converge(self):
        members = self.fleet.three_members()
        leader = leader_of(members)
        near, far = (self.fleet.data_plane(leader, name=name).up() for name in ("near", "far"))
        lost = [far, next(each for each in members if each is not leader)]
        for policy, query, revision in ((opening(WEB), "", 1), (opening(OTHER), "confirm=15", 2)):
            leader.push(policy, query)
            eventually(lambda revision=revision: enforced([near, *lost]) == [revision] * 3, "all enforce it")
        for node in lost:
            node.gate.run("nft", CUT, check=True)
        unreached = leader.ctl("policy", "confirm")["unreached"]
        self.assertRegex("; ".join(unreached), rf"^data plane far [^;]*; member [^;]*{lost[1].address}[^;]*$")
        for node in lost:
            node.daemon.kill()
            node.launch()
        eventually(lambda: enforced([near, *lost]) == [2, 1, 1], "both roll back", 60)
        eventually(lambda: "unknown (last 2)" in leader.ctl_run("nodes", "list").stdout, "the list doubts the revision", 60)
        for node in lost:
            node.gate.run("nft", "delete table inet cut", check=True)
        eventually(lambda: enforced([near, *lost]) == [2, 2, 2], "both converge", 60)
        self.assertNotIn("not confirmed", near.log())


if __name__ == "__main__":
    main()
