"""Tests data planes while control planes, relays and disks fail."""
import json
import os
import shutil
import signal
import time
import unittest
from datetime import datetime

from lab.alerts import await_alert
from lab.appliance import eventually, main, measured
from lab.cluster import Pings
from lab.fleet import OTHER, WEB, FleetTest, leader_of, opening, policy_of_size


class Outage(FleetTest):
    def test_a_data_plane_boots_alone_with_its_cache_an_older_generation_or_the_boot_policy(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control, ports=True).up()
        node.await_version(control.push(opening(OTHER)))
        node.await_version(control.push(opening(WEB)))
        control.daemon.kill()
        node.await_status(connected=False, has_config=True)
        await_alert(node, "NeuwerkDataPlaneDisconnected")
        self.assertTrue(node.lets_only(WEB))
        node.await_ready()
        node.reboot()
        begin = time.monotonic()
        node.launch()
        eventually(lambda: node.passes(WEB, 0.1), "a connection")
        measured(f"the first connection passes {time.monotonic() - begin:.2f} s after the start")
        node.reboot()
        cached = node.cache / "config.yaml"
        cached.write_text(cached.read_text().replace("tcp-80", "tcp-81"))
        node.keys["max_offline"] = "1s"
        node.up().await_status(config_version=1, last_reload_error="config.yaml was not loaded: hash_mismatch")
        eventually(lambda: "beyond max_offline" in node.check("distribution")[1], "not ready")
        self.assertTrue(node.lets_only(OTHER))
        node.await_ready("/ready/dataplane")
        self.assertEqual(node.http("/ready")[0], 503)
        node.stop()
        shutil.rmtree(node.cache)
        self.assertFalse(node.up().status()["has_config"])
        self.assertFalse(node.explain("198.51.100.10", port=OTHER)["policy_allows"])
        node.stop()
        (node.directory / "boot.json").write_text(json.dumps(opening(OTHER)))
        node.keys["boot_policy"] = str(node.directory / "boot.json")
        self.assertTrue(node.up().lets_only(OTHER))
        control.up()
        node.await_status(config_version=2, last_reload_error=None)
        self.assertTrue(node.lets_only(WEB))

    def test_a_stopped_process_is_stale_after_three_heartbeats_and_not_before(self) -> None:
        interval_s = 10 if os.environ.get("NW_SOAK") else 1
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control, name="a", heartbeat_interval=f"{interval_s}s",
                                     retry_interval=f"{interval_s * 500}ms").up()
        node.await_status(connected=True)
        os.kill(node.daemon.pid, signal.SIGSTOP)
        eventually(lambda: control.listed("a")["status"] == "stale", "stale", 3 * interval_s + 5)
        silent_s = time.time() - datetime.fromisoformat(control.listed("a")["last_heartbeat"]).timestamp()
        os.kill(node.daemon.pid, signal.SIGCONT)
        measured(f"stale {silent_s:.2f} s after the last of heartbeats {interval_s} s apart")
        self.assertGreater(silent_s, 3 * interval_s - 0.1)
        eventually(lambda: control.listed("a")["status"] == "connected", "connected", 15)

    @unittest.skipUnless(os.environ.get("NW_SOAK"), "takes two minutes of real keepalives: scripts/test soak-distribution")
    def test_keepalives_end_neither_a_quiet_stream_nor_a_slow_one(self) -> None:
        control = self.fleet.control_plane().up()
        nodes = [self.fleet.data_plane(control, heartbeat_interval=interval).up() for interval in ("10s", "1h")]
        time.sleep(60)
        for node in nodes:
            self.fleet.switch.run(*f"tc qdisc add dev port{node.number} root tbf rate 128kbit burst 4k latency 500ms".split(),
                                  check=True)
        control.push(policy_of_size(2_000_000))
        eventually(lambda: all(node.status()["has_config"] for node in nodes), "the bundle", 100)
        self.assertEqual([node.log().count("connected to") for node in nodes], [1, 1])

    def test_the_death_of_the_leader_moves_its_own_data_planes_only(self) -> None:
        members = self.fleet.three_members()
        leader = leader_of(members)
        follower, other = (each for each in members if each is not leader)
        staying = self.fleet.data_plane(follower, name="staying").up()
        staying.await_version(other.push(opening(WEB)))
        eventually(lambda: other.listed("staying")["delivery"] == "applied", "every member answers for all")
        leader.daemon.kill()
        leader_of(members)
        self.assertEqual((staying.log().count("connected to"), follower.listed("staying")["bundles_sent"]), (1, 1))
        leader.up()
        moving = self.fleet.data_plane(*members, ports=True).up()
        first = moving.await_version(1)["cp_address"]
        moving.warm_up()
        pings = Pings(moving)
        next(each for each in members if each.endpoint == first).daemon.kill()
        eventually(lambda: moving.status()["cp_address"] != first, "another control plane")
        moving.await_version(leader_of(members).push(opening(OTHER)))
        self.assertTrue(moving.lets_only(OTHER))
        self.assertLessEqual(pings.end()[1], 1)  # the last may be under way

    def test_a_member_serves_data_planes_although_its_leader_does_not(self) -> None:
        seed = self.fleet.member(ports=True)
        del seed.config["cluster"]["control_plane"]
        seed.config["version"] = 1
        seed.config["dataplane"] = {"ports": [{"interface": "inside", "side": "both"}], "flow_lines": 4096}
        node = self.fleet.data_plane(self.fleet.member(seed.up()).up()).up()
        node.await_version(seed.push(opening(WEB)))
        self.assertEqual(self.push_by_command(seed, opening(OTHER), "--soak", "1s").returncode, 0)

    def test_relays_substitute_for_each_other_and_for_a_control_plane_that_is_down(self) -> None:
        control = self.fleet.control_plane().up()
        key = control.signing_key()
        relays = [self.fleet.data_plane(control, name=name, relay={"enabled": True}).up() for name in ("left", "right")]
        node = self.fleet.data_plane(*relays, name="leaf", signing_key=key).up()
        first = node.await_version(control.push(opening(WEB)))["cp_address"]
        spare, used = sorted(relays, key=lambda relay: relay.endpoint == first)
        used.daemon.kill()
        begin = time.monotonic()
        node.await_status(connected=True, cp_address=spare.endpoint)
        measured(f"at the other relay after {time.monotonic() - begin:.2f} s")
        node.await_version(control.push(opening(OTHER)))
        eventually(lambda: control.listed("leaf").get("via") == spare.status()["node_id"], "the relay reports it")
        control.ctl("nodes", "drain", "leaf")
        eventually(lambda: not node.check("draining")[0], "it drains")
        control.ctl("nodes", "drain", "--undo", "leaf")
        eventually(lambda: node.http("/ready")[0] == 200, "it is ready")
        self.assertEqual(control.ctl_run("nodes", "drain", "leef").returncode, 4)
        control.daemon.kill()
        fresh = self.fleet.data_plane(control, ports=True, peers=[each.endpoint for each in relays], signing_key=key).up()
        fresh.await_status(has_config=True, connected=False, config_version=2)
        self.assertTrue(fresh.lets_only(OTHER))

    def test_a_control_plane_from_an_old_snapshot_is_followed_when_an_operator_says_so(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control, name="a").up()
        state, snapshot = control.directory / "state", self.fleet.directory / "snapshot"
        control.push(opening(WEB))
        control.stop()
        shutil.copytree(state, snapshot)
        node.await_version(control.up().push(opening(OTHER)))
        control.stop()
        for gone in (state, control.directory / "run"):
            shutil.rmtree(gone)
        shutil.copytree(snapshot, state)
        control.up()
        eventually(lambda: "--overrule" in (control.listed("a").get("why") or ""), "it is ahead")
        eventually(lambda: "data plane a: ahead" in str(control.check("distribution")), "the status names the node")
        self.assertFalse(control.api("POST", "/api/v1/config", opening(WEB))[1]["Success"])
        self.assertEqual(node.status()["config_version"], 2)
        control.ctl("config", "rollback", "--overrule")
        node.await_version(1)

    def test_data_planes_follow_a_control_plane_that_was_restored_from_a_backup(self) -> None:
        control, backup = self.fleet.control_plane().up(), self.fleet.directory / "backup.tar"
        node = self.fleet.data_plane(control).up()
        control.push(opening(WEB))
        control.ctl("cluster", "backup", "--output", backup)
        control.ctl("nodes", "revoke", "stolen")
        node.await_version(control.push(opening(OTHER)))
        control.stop()
        control.wipe_disk()
        done = control.ctl_run("cluster", "restore", "--config", control.write_config(), backup)
        self.assertEqual(done.returncode, 0, done.stderr)
        control.up()
        self.assertGreater(node.await_version(1)["epoch"], 1)
        self.assertIn("repeat `neuwerkctl nodes revoke`", done.stdout)
        self.assertIn("restored at", control.check("distribution")[1])
        eventually(lambda: "node stolen is revoked again" in control.log(), "the data plane returns the revocation")
        stolen = self.fleet.data_plane(control, name="stolen").up()
        stolen.await_status(last_error="node stolen is revoked")
        control.ctl("nodes", "revoke", "--undo", "stolen")
        stolen.await_version(1)


if __name__ == "__main__":
    main()
