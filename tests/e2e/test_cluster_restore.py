"""The restore drill: a cluster that lives on a new host, the last node of a lost one, and an appliance that stood alone."""
import contextlib
import json
import os
import unittest
from pathlib import Path

from lab.appliance import ALLOW_ALL, BINARIES, Appliance, eventually, main, measured, policy_of, rule
from lab.cluster import Cluster, Writer
from lab.hosts import FAR, TcpServer, answer_lines, ask

PORT, OTHER_PORT = 7500, 7501
ONE_PORT = policy_of(rule("one", "allow", proto="tcp", dst_ports=[PORT]))
RUNNING = 75  # exit code: another neuwerkd has the files


def opens(node, port):
    with contextlib.suppress(OSError), node.client.connect((FAR, port), timeout_s=1) as mine:
        return bool(ask(mine, "hello"))
    return False


def offline(node, *words):
    """neuwerkctl without any neuwerkd, as on a host that was just installed."""
    return node.gate.run(BINARIES / "neuwerkctl", *words, "--config", node.write_config())


def state_of(node):
    return Path(node.config["paths"]["state"])


def become_new_hardware(node):
    """Nothing is left but the configuration and the bootstrap-token file."""
    if node.is_running():
        node.daemon.kill()
    node.uninstall()
    node.wipe_disk()


def accounts(node):
    status, body, _ = node.api("GET", "/api/v1/service-accounts?consistency=local")
    return {each["name"] for each in body} if status == 200 else set()


def signing_keys(node):
    return {key["kid"] for key in node.ctl("auth", "key", "list")}


def mint(node):
    return node.ctl_run("auth", "token", "mint", "--sub", "drill", "--roles", "admin").stdout.strip()


class Drill(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster("rs"))
        cls.nodes = cls.cluster.nodes
        for node in cls.nodes:
            for port in (PORT, OTHER_PORT):
                cls.addClassCleanup(TcpServer(node.internet, port, answer_lines).close)

    def tearDown(self):
        result = self._outcome.result
        if any(test is self for test, _ in result.failures + result.errors):
            for node in self.nodes:
                print(f"--- log of {node.prefix}\n{node.log()[-3000:]}---", flush=True)

    def offline(self, node, *words):
        done = offline(node, *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def rejoin(self, node, seed):
        """An old member becomes a new one."""
        node.stop()
        self.offline(node, "node", "reset-identity")
        node.config["cluster"]["join_seed"] = f"{seed.address}:9601"
        node.start()

    def test_1_a_backup_of_a_live_cluster_is_a_cluster_on_new_hardware(self):
        host, *others = self.nodes
        self.cluster.leader().apply(ONE_PORT)
        revision = self.cluster.leader().ctl("policy", "status")["revision"]
        keys, token = signing_keys(host), mint(host)
        writer = Writer(self.nodes)
        eventually(lambda: len(writer.acknowledged) >= 50, "writes")
        acknowledged = list(writer.acknowledged)
        backup = host.directory.parent / "drill.tar"
        self.addCleanup(lambda: backup.unlink(missing_ok=True))
        taken = self.cluster.followers()[0].ctl("cluster", "backup", "--output", backup)
        self.assertEqual(taken["bytes"], backup.stat().st_size)
        more = len(writer.acknowledged)
        eventually(lambda: len(writer.acknowledged) > more + 10, "writes go on")
        writer.end()
        measured(f"longest gap between writes around the backup {writer.longest_gap_s:.2f} s, {writer.refused} refused")

        self.assertEqual(offline(host, "cluster", "restore", backup).returncode, RUNNING)
        become_new_hardware(host)
        self.cluster.leader(among=others)  # the old cluster lives on, and knows this address
        self.assertIn("intact, and the token file decrypts it", self.offline(host, "cluster", "restore", "--check", backup))
        self.assertIn("the only voter of epoch", self.offline(host, "cluster", "restore", backup))
        took = host.start()
        measured(f"{taken['bytes']} bytes of backup, ready {took:.2f} s after the start on the new host")

        info = host.info()
        epoch = info["epoch"]
        self.assertGreater(epoch, 1)
        self.assertEqual((info["voter_count"], info["is_leader"]), (1, True))
        self.assertEqual(info["cluster_id"], others[0].info()["cluster_id"])
        self.assertEqual(set(acknowledged) - accounts(host), set(), "acknowledged before the backup")
        self.assertEqual(signing_keys(host), keys)
        self.assertEqual((host.answer_to(token), host.answer_to(mint(host))), ("200", "200"))
        eventually(lambda: opens(host, PORT), "allowed")
        self.assertFalse(opens(host, OTHER_PORT), "denied")
        self.assertGreaterEqual(host.ctl("policy", "status")["revision"], revision)
        host.apply(ALLOW_ALL)
        self.assertGreater(host.ctl("policy", "status")["revision"], revision)

        # Old members dial this address, are refused on either side, and stay who they were.
        def refused():
            links = [each["last_error"] for node in others for each in node.info()["nodes"]
                     if each["endpoint"].startswith(host.address)]
            return len(links) == 2 and all(link and f"epoch {epoch}" in link for link in links)
        eventually(refused, "the old members are told of the newer epoch")
        self.assertEqual({node.info()["epoch"] for node in others}, {1})
        self.assertEqual((host.info()["voter_count"], host.info()["term"]), (1, info["term"]))
        self.assertFalse(opens(others[0], OTHER_PORT), "they enforce what they had")

        for number, node in enumerate(others, 2):
            self.rejoin(node, host)
            eventually(lambda number=number: host.info()["voter_count"] == number, f"{number} voters")
            self.assertEqual(node.info()["epoch"], epoch)
            eventually(lambda node=node: opens(node, OTHER_PORT), "the restored cluster's policy")
        self.cluster.await_voters(3)

    def test_2_the_last_node_of_a_lost_cluster_goes_on_alone(self):
        self.cluster.await_voters(3)
        epoch = self.nodes[0].info()["epoch"]
        writer = Writer(self.nodes)
        eventually(lambda: len(writer.acknowledged) >= 20, "writes")
        survivor, *lost = self.nodes
        for node in lost:
            node.daemon.kill()
        writer.end()
        self.assertEqual(survivor.api("POST", "/api/v1/service-accounts", {"name": "x", "role": "readonly"})[0] // 100, 5)
        survivor.stop()
        self.assertIn("the last entry of this node is of term",
                      self.offline(survivor, "cluster", "restore", "--from-state", "--check"))
        refused = offline(survivor, "cluster", "restore", "--from-state")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("loses later writes", refused.stderr)
        self.offline(survivor, "cluster", "restore", "--from-state", "--set-aside")
        survivor.start()
        info = survivor.info()
        self.assertGreater(info["epoch"], epoch)
        self.assertEqual(info["voter_count"], 1)
        missing = set(writer.acknowledged) - accounts(survivor)
        measured(f"{len(writer.acknowledged)} writes acknowledged by the lost cluster, {len(missing)} not on its last node")
        self.assertEqual(survivor.api("POST", "/api/v1/service-accounts", {"name": "y", "role": "readonly"})[0], 200)
        self.assertTrue(list(state_of(survivor).glob("store.before-restore-*")), "nothing was deleted")

        # Its secrets are the cluster's: another key beside them would lock them in.
        survivor.stop()
        section = survivor.config.pop("cluster")
        with self.assertRaisesRegex(AssertionError, "put the section `cluster` back"):
            survivor.start()
        survivor.config["cluster"] = section
        survivor.start()


class Alone(unittest.TestCase):
    def storage_fault(self, appliance):
        """What /ready says about the records, once it says that they are damaged."""
        def fault():
            status, body = appliance.http("/ready")
            checks = {each["name"]: each for each in json.loads(body)["checks"]} if status == 503 else {}
            return "store corrupt" in str(checks.get("storage", {}).get("detail")) and checks["storage"]["detail"]
        return eventually(fault, "the records are damaged")

    def test_damaged_records_name_the_way_back_and_it_leads_there(self):
        with Appliance("ra") as appliance:
            appliance.apply(ONE_PORT)
            self.addCleanup(TcpServer(appliance.internet, PORT, answer_lines).close)
            backup = appliance.directory / "backup.tar"
            refused = appliance.ctl_run("cluster", "backup", "--output", backup)
            self.assertEqual(refused.returncode, 5)
            self.assertIn("neuwerkctl cluster token create", refused.stderr)
            self.assertFalse(backup.exists())
            done = offline(appliance, "cluster", "token", "create", "--kid", "backup")
            self.assertEqual(done.returncode, 0, done.stderr)
            appliance.ctl("cluster", "backup", "--output", backup)
            token = mint(appliance)
            appliance.daemon.kill()
            records = state_of(appliance) / "store" / "state.db"
            records.write_bytes(os.urandom(1 << 16))
            for rest in ("state.db-wal", "state.db-shm"):
                records.with_name(rest).unlink(missing_ok=True)

            appliance.launch()
            self.assertIn("neuwerkctl cluster restore --set-aside FILE", self.storage_fault(appliance))
            eventually(lambda: opens(appliance, PORT), "new connections go on under the last policy")
            self.assertEqual(appliance.answer_to(token), "503")
            self.assertIn("store corrupt", appliance.ctl_run("ready").stdout)
            refused = appliance.ctl_run("policy", "get")
            self.assertEqual(refused.returncode, 8)
            self.assertIn("the records of this node are damaged", refused.stderr)
            self.assertIn("another neuwerkd is already running", offline(appliance, "cluster", "restore", "--set-aside", backup).stderr)
            self.assertEqual(appliance.daemon.stop(), 0)
            done = offline(appliance, "cluster", "restore", backup)
            self.assertIn("--set-aside", done.stderr)
            done = offline(appliance, "cluster", "restore", "--set-aside", backup)
            self.assertEqual(done.returncode, 0, done.stderr)
            appliance.start()
            eventually(lambda: opens(appliance, PORT), "allowed")
            self.assertEqual(appliance.answer_to(token), "200", "its signing keys open")


if __name__ == "__main__":
    main()
