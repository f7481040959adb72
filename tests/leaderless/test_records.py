"""Leaderless members keep their records through restarts, lost disks, wrong clocks, key changes and upgrades."""
import json
import secrets
import shutil
import tarfile
import time
from pathlib import Path

from lab.appliance import eventually, main, policy_of, rule
from lab.fabric_daemons import PATIENCE_S, Daemon, await_warning, await_whole, mint, seeded, status_at
from lab.leaderless import (
    KnotTest,
    accounts_of,
    allowing,
    await_equal,
    await_records_warning,
    change,
    new_token,
    ports_of,
    read,
    records_of,
)
from lab.surroundings import Surroundings

HERE = Path(__file__).parent


def unpack_state(archive: Path, node: Daemon) -> None:
    with tarfile.open(archive) as packed:
        packed.extractall(node.directory / "state", filter="tar")


def give_policy_file(node: Daemon, port: int) -> None:
    (path := node.directory / "policy.json").write_text(json.dumps(allowing(port)))
    node.config["policy"] = {"file": str(path)}


class InterceptionCa(KnotTest):
    def test_members_share_the_ca_and_its_rotation_and_a_later_member_can_sign(self) -> None:
        a, b = nodes = self.knots(2)
        a.up().ctl("intercept-ca", "generate")
        staged = a.ctl("intercept-ca", "generate", "--next")
        b.up()
        await_equal(nodes)
        self.assertEqual(b.ctl("intercept-ca", "show"), staged)
        activated = b.ctl("intercept-ca", "activate", "--wait")
        self.assertEqual((a.ctl("intercept-ca", "show"), activated["warnings"]), (activated, []))
        for node in nodes:
            eventually(lambda node=node: any(each["name"] == "interception_ca" and activated["not_after"] in each["detail"]
                                             for each in node.ctl("status")["checks"]), "it signs", PATIENCE_S)


class Policies(KnotTest):
    def test_any_member_confirms_and_the_others_roll_back_when_the_writer_dies(self) -> None:
        a, b, c = nodes = self.cluster(3)
        a.ctl("policy", "apply", "-", "--confirm", "1h", "--wait", input="# kept\n" + json.dumps(allowing(1)))
        b.ctl("policy", "confirm", "--wait")
        self.assertIn("no revision is awaiting", c.ctl_run("policy", "confirm").stderr)
        self.assertIn(b"# kept", read(c, "/policy?format=source"))
        c.ctl("policy", "rule", "set", "clients", "p2", "-", "--wait", input=json.dumps(allowing(2)["source_groups"][0]["rules"][1]))
        a.ctl("policy", "apply", "-", "--confirm", "3s", "--wait", input=json.dumps(allowing(3)))
        a.kill()
        eventually(lambda: ports_of(b) == ports_of(c) == [1, 2], "the rollback", PATIENCE_S)

        done = b.ctl_run("service-account", "create", "late", "--role", "admin", "--wait")
        self.assertEqual(done.returncode, 8)
        self.assertRegex(done.stderr, r"(?s)pending at n0 .*2 of 3 members have the write")
        await_records_warning(b, "it is down")
        self.assertIn("is up", b.ctl_run("cluster", "forget", "n2").stderr)
        self.assertIn("2 of 2 members", b.ctl_run("cluster", "forget", "n0", "--wait").stderr)
        a.up()
        await_equal(nodes)
        for node in nodes:
            self.assertEqual((ports_of(node), node.ctl("status")["enforced_revision"], records_of(node)["conflicts"]), ([1, 2], 4, []))

    def test_the_policy_file_of_a_new_node_never_replaces_the_clusters(self) -> None:
        a, b, c = nodes = self.knots(3)
        for port, node in enumerate(nodes, 1):
            give_policy_file(node, port)
        await_equal([a.up(), b.up()])
        self.assertEqual(ports_of(b), [1])
        self.lan.drop(2, "iifname eth0")
        token = mint(c.up())
        self.assertEqual(ports_of(c), [3])
        self.assertIn("none has answered yet", c.ctl_run("service-account", "create", "early", "--role", "admin").stderr)
        self.lan.drop(2)
        await_equal(nodes)
        self.assertEqual([c.ctl("status")[key] for key in ("enforced_revision", "generation")], [1, 2])  # compiled again
        self.assertEqual(status_at(a, token), 200)
        b.stop()
        await_equal([a, b.up(), c])
        self.assertEqual([ports_of(node) for node in nodes], [[1]] * 3)
        c.ctl("policy", "apply", "-", "--confirm", "1s", input=json.dumps(allowing(4)))
        eventually(lambda: all(node.ctl("status")["revision"] == 3 and ports_of(node) == [1] for node in nodes), "the rollback")

    def test_a_joining_node_never_replaces_the_policy_but_a_returning_one_does(self) -> None:
        a, b, spare = nodes = self.knots(3)
        give_policy_file(a, 1)
        await_equal([a.up(), b.up()])
        self.lan.drop(2, "iifname eth0")
        spare.up().apply(allowing(2))
        self.lan.drop(2)
        await_equal(nodes)
        self.assertEqual([ports_of(node) for node in nodes], [[1]] * 3)
        await_records_warning(a, "n2 gave up its own policy")
        self.assertIn("p2", b.ctl_run("policy", "get", "--revision", records_of(a)["conflicts"][0]["revision"]).stdout)
        self.lan.drop(2, "iifname eth0")
        for port, node in ((3, a), (4, spare)):
            node.apply(allowing(port))
        self.lan.drop(2)
        await_equal(nodes)
        self.assertEqual([ports_of(node) for node in nodes], [[4]] * 3)

    def test_both_sides_of_a_split_keep_their_edits_of_the_policy_file_unless_they_conflict(self) -> None:
        a, b = nodes = self.knots(2)
        give_policy_file(a, 1)
        await_equal([a.up(), b.up()])
        for ports, wanted in ((((1, 2), (1, 3)), [1, 3, 2]), (((1, 3, 4), (1, 3, 5)), [1, 3, 5])):
            self.lan.drop(1, "iifname eth0")
            for node, own in zip(nodes, ports, strict=True):
                node.apply(allowing(*own))
            self.lan.drop(1)
            eventually(lambda wanted=wanted: ports_of(a) == ports_of(b) == wanted, "both have the same policy", PATIENCE_S)
            await_equal(nodes)
        for node in nodes:
            await_records_warning(node, "No automatic merge: Both sides change rule 'clients/p2'")
            self.assertEqual([each["source"] for each in read(node, "/policy/history")].count("merge"), 1)
            self.assertEqual(len(records_of(node)["conflicts"]), 1)

    def test_an_unconfirmed_trial_at_an_isolated_node_does_not_undo_a_policy(self) -> None:
        a, b = nodes = self.cluster(2)
        a.ctl("policy", "apply", "-", "--wait", input=json.dumps(allowing(1)))
        self.lan.drop(1, "iifname eth0")
        a.apply(allowing(2))
        b.ctl("policy", "apply", "-", "--confirm", "1s", input=json.dumps(allowing(3)))
        eventually(lambda: ports_of(b) == [1], "the rollback")
        self.lan.drop(1)
        await_equal(nodes)
        self.assertEqual([ports_of(node) for node in nodes], [[2], [2]])


class Accidents(KnotTest):
    def test_revocations_survive_a_disk_rollback_a_new_key_and_a_reinstallation(self) -> None:
        a, b = nodes = self.cluster(2)
        (token, path), user = new_token(a, "ci"), mint(b)
        first = change(a, "POST", "/service-accounts?wait=required", {"name": "once", "role": "admin"}, Idempotency_Key="k")
        self.assertEqual(change(b, "POST", "/service-accounts?wait=required", {"name": "once", "role": "admin"}, Idempotency_Key="k"), first)
        b.kill()
        shutil.copytree(b.directory / "state", b.directory / "snapshot")
        await_equal([a, b.up()])
        change(b, "DELETE", path)
        b.ctl("auth", "key", "rotate", "--wait")
        key = secrets.token_hex(32)
        for node in nodes:
            node.kill()
            node.config["server"]["cluster"]["key"] = key
        shutil.rmtree(b.directory / "state")
        (b.directory / "snapshot").rename(b.directory / "state")
        new_token(b.up(), "after")
        await_equal([a.up(), b])
        a.stop()
        shutil.rmtree(a.directory / "state")
        await_equal([a.up(), b])
        for node in nodes:
            self.assertEqual([status_at(node, each) for each in (token, user, mint(a), mint(b))], [401, 200, 200, 200])
            self.assertEqual(accounts_of(node), ["after", "ci", "once"])
        eventually(lambda: len(records_of(b)["members"]) == 2, "the old installation is forgotten", PATIENCE_S)

    def test_a_clone_and_a_misspelt_wait_are_refused(self) -> None:
        a, b, clone = self.knots(3)
        await_equal([a.up(), b.up()])
        account = {"name": "ci", "role": "admin"}
        self.assertEqual(a.api("POST", "/api/v1/service-accounts?wait=requird", account)[0], 400)
        shutil.copytree(b.directory / "state/fabric", clone.directory / "state/fabric")
        await_warning(clone.up(), "reset-identity")
        self.assertEqual(clone.api("POST", "/api/v1/service-accounts", account)[0], 409)
        self.assertEqual(accounts_of(a) + accounts_of(clone), [])

    def test_a_write_from_the_future_is_held_and_a_revocation_is_not(self) -> None:
        a, b = nodes = self.prepare(*[{"fabrics": [seeded(records=True)]}] * 2)
        b.gate = Surroundings(b.gate.namespace)
        await_equal([a.up(), b.up()])
        token, path = new_token(a, "ci")
        await_equal(nodes)
        b.gate.turn_clock(86400)
        b.apply(allowing(1))
        change(b, "DELETE", path)
        await_records_warning(a, "are held")
        await_records_warning(b, "it holds writes")
        eventually(lambda: status_at(a, token) == 401, "revoked")
        self.assertEqual(ports_of(a), [])
        b.gate.turn_clock(0)
        await_equal(nodes)
        self.assertEqual(ports_of(a), [1])


class Separate(KnotTest):
    def test_an_upgraded_node_keeps_its_records_until_it_is_merged(self) -> None:
        new, old = nodes = self.knots(2)
        unpack_state(HERE.parent / "compatibility/069d3c9/member.tar.xz", old)
        await_whole([new.up(), old.up()], "default")
        policy = read(old, "/policy")
        tokens = [new_token(new, "new")[0], new_token(old, "old")[0]]
        new.apply(allowing(1))
        new.ctl_run("block", "198.51.100.10", "--for", "1h")
        old.stop()
        await_whole([new, old.up()], "default")
        self.assertRegex(old.ctl_run("status").stdout, "separate.*neuwerkctl cluster merge")
        await_records_warning(new, "neuwerkctl cluster merge")
        self.assertEqual([status_at(node, token) for node in nodes for token in tokens], [200, 401, 401, 200])
        self.assertEqual((read(old, "/policy"), read(old, "/blocks")), (policy, []))

        old.ctl("cluster", "merge")
        await_equal(nodes)
        self.assertEqual([status_at(node, token) for node in nodes for token in tokens], [200] * 4)
        self.assertEqual(read(old, "/policy"), read(new, "/policy"))
        self.assertEqual([each["name"] for each in read(new, "/secrets")], ["released-key"])
        (conflict,) = records_of(new)["conflicts"]
        winner = read(new, "/policy")
        new.ctl("policy", "rollback", conflict["revision"], "--wait")
        self.assertIn(policy, (winner, read(old, "/policy")))

    def test_a_node_that_ran_alone_on_its_policy_file_is_separate_and_then_loses_visibly(self) -> None:
        a, b, alone = nodes = self.knots(3)
        give_policy_file(a, 1)
        give_policy_file(alone, 2)
        alone.config["server"]["cluster"]["records"] = False
        alone.up().stop()
        del alone.config["server"]["cluster"]["records"]
        await_equal([a.up(), b.up()])
        self.assertEqual((records_of(alone.up())["mode"], ports_of(alone)), ("separate", [2]))
        alone.ctl("cluster", "merge")
        await_equal(nodes)
        self.assertEqual([(ports_of(node), len(records_of(node)["conflicts"])) for node in nodes], [([1], 1)] * 3)

    def test_the_example_key_carries_no_records(self) -> None:
        a, b = self.knots(2, "NDJuIFxrRbWLp6tKhVzyqNs5H5fCK1Cl")
        await_whole([a.up(), b.up()], "default")
        for words in (["service-account", "create", "ci", "--role", "admin", "--wait"], ["cluster", "merge"]):
            done = a.ctl_run(*words)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("carries no records", done.stderr)
        self.assertEqual((accounts_of(a), accounts_of(b), status_at(b, mint(a))), (["ci"], [], 401))

    def test_a_member_with_the_first_stored_format_passes_everything_on(self) -> None:
        recorded, new = self.knots(2)
        unpack_state(HERE / "format-1.tar.xz", recorded)  # written by record_format.py
        for node in (recorded, new):
            node.gate = Surroundings(node.gate.namespace)
            node.gate.turn_clock(int((recorded.directory / "state/recorded-at").read_text()) - int(time.time()))
        await_equal([recorded.up(), new.up()])
        self.assertEqual((ports_of(new), accounts_of(new), [each["revision"] for each in records_of(new)["conflicts"]]), ([2], ["kept"], [1]))
        self.assertEqual(status_at(recorded, mint(new)), 200)

    def test_a_member_that_is_down_holds_back_the_feature_level_until_it_is_forgotten(self) -> None:
        node, _ = self.knots(2)
        unpack_state(HERE / "format-1.tar.xz", node)  # Its peer n1 has recorded no feature level.
        node.gate = Surroundings(node.gate.namespace)
        node.gate.turn_clock(int((node.directory / "state/recorded-at").read_text()) - int(time.time()))
        node.up().apply(allowing(3))
        newer = policy_of({**rule("watch", "deny", dst_ips=["192.0.2.1"]), "mode": "audit"}) | {"language": 2}
        self.assertIn("upgrade the remaining members", node.ctl_run("policy", "apply", "-", input=json.dumps(newer)).stderr)
        node.ctl_run("cluster", "forget", "n1", check=True)
        node.apply(newer)


if __name__ == "__main__":
    main()
