"""Tests the routes of each role as Runway's clients call them, and which configurations start or are refused."""
import json
import os
import signal
import subprocess
import time
import uuid

from lab.appliance import BINARIES, eventually, main, measured, policy_of, rule
from lab.fleet import OTHER, WEB, FleetTest, opening

CONFIG = "/api/v1/config"


class Roles(FleetTest):
    def test_both_ends_report_the_same_and_the_hash_is_that_of_the_cached_file(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control, ports=True).up()
        self.assertFalse(node.await_status(connected=True)["has_config"])
        self.assertEqual(node.http("/ready/dataplane")[0], 503)
        node.await_version(control.push(opening(WEB)))
        self.assertTrue(node.lets_only(WEB))
        self.assertIn("as the control plane compiled it", node.log())
        self.assertEqual(node.explain("198.51.100.10", port=WEB)["rule"], "tcp-80")
        node_id = (node.cache / "node_id").read_text().strip()
        uuid.UUID(node_id)
        eventually(lambda: control.listed(node_id)["node_status"]["active_connections"], "the flow is reported")
        digest = subprocess.check_output(["xxhsum", "-q", "-H1", node.cache / "config.yaml"], text=True).split()[0]
        both = {"node_id": node_id, "config_version": 1, "config_hash": int(digest, 16), "config_hash_hex": digest}
        status = json.loads(node.admin("GET", "/cluster/status")[1])
        self.assertEqual(status, status | both | {"role": "data_plane", "cp_address": control.endpoint, "has_config": True})
        listed, = json.loads(control.admin("GET", "/cluster/nodes")[1])
        version = node.ctl("status")["version"]
        self.assertEqual(listed, listed | both | {"status": "connected", "hostname": os.uname().nodename, "version": version})
        self.assertRegex(listed["last_heartbeat"], r"^20\d\d-.*Z$")
        self.assertEqual(listed["node_status"], listed["node_status"] | {
            "runway_version": version, "last_reload_error": "", "last_successful_version": 1, "routes": 2, "healthy_routes": 2})
        hashed = json.loads(control.admin("GET", f"{CONFIG}/hash")[1])
        self.assertEqual((hashed["version"], hashed["hash"], hashed["source"]), (1, int(digest, 16), "admin-api"))
        self.assertEqual(control.admin("GET", CONFIG), (200, (node.cache / "config.yaml").read_text()))
        self.assertEqual(node.get("/api/v1/policy"), control.get("/api/v1/policy"))
        node.await_ready()
        node.await_ready("/ready/dataplane")
        self.assertEqual([control.http(path)[0] for path in ("/ready", "/ready/dataplane")], [200, 503])
        sent = control.metric("dist_bundle_bytes_total")
        self.assertEqual(node.stop(), 0)
        self.assertEqual(node.up().await_status(connected=True)["node_id"], node_id)
        self.assertEqual(control.metric("dist_bundle_bytes_total"), sent)
        self.assertEqual(control.stop(), 0)
        node.stop()
        node.reset_identity()
        self.assertNotEqual(node.up().await_version(1)["node_id"], node_id)

    def test_a_push_is_answered_by_what_is_wrong_with_it(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control).up()
        token = control.ctl("auth", "token", "mint", "--sub", "ci", "--roles", "admin")["token"]
        good = json.dumps(opening(WEB))
        failing_test = opening(WEB) | {"tests": [{"from": "10.0.0.2", "to": "198.51.100.10", "proto": "tcp", "dport": 1, "expect": "allow"}]}
        self.assertEqual(control.admin("POST", CONFIG, good)[0], 401)
        self.assertEqual(control.admin("GET", "/api/v1/service-accounts")[0], 401)
        self.assertEqual(control.admin("PUT", CONFIG, good, token)[0], 405)
        for query, body, status, words in [
                ("", "", 400, "empty body"), ("", "source_groups: [", 400, "line 1"), ("", "#" * (11 << 20), 413, "limit"),
                ("", "# nothing\n", 400, ""), ("", "{}", 400, ""),
                ("", json.dumps(policy_of(rule("a", "allow", dst_prots=[1]))), 400, "dst_prots"),
                ("", json.dumps(failing_test), 422, "fails"), ("", "routes: [{id: api}]", 400, "not an HTTP proxy"),
                ("", "cluster: {role: control_plane}", 400, "no policy"), ("?canery=a", good, 400, "canery"),
                ("?waves=ten", good, 400, "waves"), ("?waves=10", good, 409, "first policy")]:
            answer = control.admin("POST", CONFIG + query, body, token)
            self.assertEqual(answer[0], status, (body[:50], answer))
            self.assertIn(words, json.loads(answer[1])["Error"])
        node.await_version(control.push(opening(WEB)))
        foreign = {"cluster": {"data_plane": {"address": "elsewhere:1", "cache_dir": "/elsewhere"}}}
        begin = time.monotonic()
        answer = json.loads(control.admin("POST", CONFIG, json.dumps(opening(WEB, OTHER) | foreign), token)[1])
        self.assertEqual(node.await_version(2)["cp_address"], control.endpoint)
        measured(f"in force on the data plane {time.monotonic() - begin:.2f} s after the request began")
        self.assertEqual((answer["Success"], answer["Changes"]), (True, ["rule:clients/tcp-8000 added"]))
        self.assertNotIn("elsewhere", (node.cache / "config.yaml").read_text())

    def test_only_a_control_plane_reloads_and_each_role_has_its_routes(self) -> None:
        file = self.fleet.directory / "policy.json"
        file.write_text(json.dumps(opening(WEB)))
        control, alone = self.fleet.control_plane(ports=True), self.fleet.control_plane(ports=True)
        node = self.fleet.data_plane(control)
        alone.config |= {"version": 1, "cluster": {"role": "standalone"}}
        for machine in (control, node, alone):
            machine.config["policy"]["file"] = str(file)
            machine.up()
        node.await_version(1)
        self.assertEqual(control.ctl("config", "hash")["source"], "init")
        for method, path, statuses in [("GET", "/cluster/nodes", [404, 200, 404]), ("GET", CONFIG, [404, 200, 404]),
                                       ("POST", CONFIG, [404, 400, 404]), ("GET", f"{CONFIG}/hash", [404, 200, 404]),
                                       ("GET", "/cluster/status", [404, 404, 200]), ("POST", "/reload", [200, 200, 403]),
                                       ("GET", "/api/v1/stats", [200, 200, 200])]:
            self.assertEqual([each.api(method, path)[0] for each in (alone, control, node)], statuses, path)
        file.write_text(json.dumps(opening(OTHER)))
        os.kill(node.daemon.pid, signal.SIGHUP)
        status, body = node.admin("POST", "/reload")
        self.assertEqual((status, json.loads(body)["error"]), (403, "config changes must go through control plane"))
        eventually(lambda: node.log().count("reload refused") == 3, "the signal is logged")
        self.assertEqual(node.api("PUT", "/api/v1/policy", opening())[0], 403)
        self.assertEqual(node.ctl("policy", "status")["enforced_revision"], 1)
        revoked = node.ctl("fabric", "emit", "user.disabled", "leaver")
        self.assertIn("a data plane needs a fabric to share revocations", " ".join(revoked["warnings"]))
        self.assertEqual(revoked["scope"], "node")
        account = control.ctl("service-account", "create", "--role", "readonly", "leaver")["id"]
        self.assertEqual(control.ctl("fabric", "emit", "user.disabled", account)["warnings"], [])
        os.kill(control.daemon.pid, signal.SIGHUP)
        node.await_version(2)
        self.assertEqual(control.ctl("config", "hash")["source"], "file")
        self.assertTrue(control.lets_only(OTHER))
        node.await_version(control.push(opening(WEB)))
        self.assertIn("source of truth", control.log())
        self.assertEqual(control.api("POST", "/reload")[1]["Changes"], [])
        with open(control.config["policy"]["file"], "a") as file:
            file.write("\n")
        self.assertIn("rule:clients/tcp-8000 added", control.api("POST", "/reload")[1]["Changes"])
        node.await_version(4)

    def test_neither_role_starts_without_mutual_tls(self) -> None:
        control = self.fleet.control_plane()
        for machine in (control, self.fleet.data_plane(control)):
            whole = machine.keys["tls"]
            for key in whole:
                machine.keys["tls"] = whole | {key: False if key == "enabled" else None}
                done = machine.gate.run(BINARIES / "neuwerkd", "--config", machine.write_config(), timeout=30)
                self.assertEqual(done.returncode, 78)
                self.assertIn(f"cluster.{machine.config['cluster']['role']}.tls.{key}: ", done.stderr)

    def test_a_node_without_ports_leaves_its_host_alone_and_no_appliance_becomes_one_by_a_slip(self) -> None:
        control = self.fleet.control_plane()
        look = ("sh", "-c", "sysctl net.ipv4.ip_forward net.ipv4.ip_local_port_range; nft list ruleset; ip rule")
        control.gate.run("sysctl", "-w", "net.ipv4.ip_forward=1")
        before = control.gate.run(*look).stdout
        self.assertEqual(control.up().gate.run(*look).stdout, before)
        for path in control.get("/api/v1/openapi.json")["paths"]:
            if not any(word in path for word in ("{", "stream", "events")):
                self.assertNotIn(control.api("GET", path)[0], (0, 500), path)
        control.ctl("sysdump", "--output", self.fleet.directory / "sysdump.tar.gz")
        node = self.fleet.data_plane(control, ports=True).up()
        node.stop()
        del node.config["dataplane"]
        done = node.gate.run(BINARIES / "neuwerkd", "--config", node.write_config(), timeout=30)
        self.assertEqual(done.returncode, 78)
        self.assertIn("would keep enforcing an old policy", done.stderr)
        self.assertEqual((node.uninstall().returncode, node.attached()), (0, []))


if __name__ == "__main__":
    main()
