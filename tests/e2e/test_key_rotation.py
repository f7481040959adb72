"""Replaces the root key, the bundle signing key and the API's CA of running clusters."""
import contextlib
import http.client
import json
import socket
import sqlite3
import ssl
import threading

from lab.appliance import BINARIES, eventually, main
from lab.fabric_daemons import API_PORT, PATIENCE_S, mint
from lab.fleet import OTHER, WEB, FleetTest, leader_of, opening
from lab.leaderless import KnotTest, await_equal, change, listen_for_clients, read

HOST = "api.example.com"


def state_of(node):
    return node.directory / "state"


def published_ca(node):
    return (state_of(node) / "http-tls" / "ca.crt").read_text()


def accepts(node, ca, token):
    """Whether a client that trusts only this CA gets an answer with the token."""
    context = ssl.create_default_context(cadata=ca)
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    connection = http.client.HTTPSConnection(node.address, API_PORT, context=context, timeout=PATIENCE_S)
    with contextlib.closing(connection), contextlib.suppress(ssl.SSLCertVerificationError):
        with node.gate.entered():
            connection.connect()
        connection.request("GET", "/api/v1/auth/whoami", headers={"Authorization": f"Bearer {token}"})
        return connection.getresponse().status == http.client.OK
    return False


def set_secret(node, name):
    change(node, "PUT", f"/secrets/{name}", {"value": "a value of the test", "hosts": [HOST]})


def readable_secrets(node):
    """The hosts are sealed with the value."""
    return {each["name"] for each in read(node, "/secrets?consistency=local") if each["hosts"] == [HOST]}


def records_about(node, name):
    """The record, and its copy in each version of a leaderless cluster."""
    with contextlib.closing(sqlite3.connect(f"file:{state_of(node)}/store/state.db?mode=ro", uri=True)) as database:
        return dict(database.execute("SELECT key, value FROM kv WHERE CAST(key AS TEXT) LIKE ?", (f"%{name}",)))


class ControlPlanes(FleetTest):
    def start_members(self):
        members = []
        for _ in range(3):
            member = self.fleet.member(members[0] if members else None)
            listen_for_clients(member)
            members.append(member.up())
        eventually(lambda: all(each.info()["voter_count"] == 3 for each in members), "3 voters", PATIENCE_S)
        return members

    def rotate_root_key_during_writes(self, node, writer):
        """Returns the names of the secrets that were acknowledged."""
        names, enough = set(), threading.Event()

        def write():
            while not enough.is_set() and len(names) < 200:
                set_secret(writer, name := f"s{len(names)}")
                names.add(name)
        thread = threading.Thread(target=write)
        thread.start()
        try:
            eventually(lambda: names, "a write")
            self.assertEqual(node.ctl("rotate", "root-key")["dropped_tokens"], [])
        finally:
            enough.set()
            thread.join()
        return names

    def check_backup_restores(self, node, names):
        backup = self.fleet.directory / "backup"
        node.ctl_run("cluster", "backup", "--output", backup, check=True)
        spare = self.fleet.member()
        spare.gate.run(BINARIES / "neuwerkd", "--config", spare.write_config(), "restore", backup, check=True)
        self.assertEqual(readable_secrets(spare.up()), names)
        self.assertEqual(spare.signing_key(), node.signing_key())

    def test_all_three_keys_are_replaced_while_a_member_and_a_data_plane_are_off(self):
        members = self.start_members()
        first, second, absent = sorted(members, key=lambda each: each is not leader_of(members))
        version = first.push(opening(WEB))
        first_key = eventually(first.signing_key, "a signing key")
        gateway = self.fleet.data_plane(second, ports=True).up()
        configured = self.fleet.data_plane(first, signing_key=first_key).up()
        for plane in (gateway, configured):
            plane.await_version(version)
        eventually(lambda: first.progress()["nodes"]["applied"] == 2, "both are known")
        token, first_ca = mint(first), published_ca(first)
        connection = self.enterContext(gateway.client.connect(("198.51.100.10", WEB)))
        absent.stop()
        configured.stop()

        names = self.rotate_root_key_during_writes(second, first)
        second_key = second.ctl("rotate", "bundle-key")["signing_key"]
        second_ca = second.ctl("rotate", "api-ca")["certificate"]
        self.assertNotEqual(second_key, first_key)

        for machine in (absent, configured):
            machine.up()
        for node in members:
            eventually(lambda node=node: readable_secrets(node) == names, "all secrets open", PATIENCE_S)
            self.assertTrue(accepts(node, first_ca, token))
            eventually(lambda node=node: accepts(node, second_ca, mint(node)), "the new CA is in use", PATIENCE_S)
            self.assertTrue(accepts(node, first_ca, token))
            self.assertEqual(published_ca(node), second_ca)
        connection.sendall(b"still open\n")
        self.assertTrue(connection.recv(100, socket.MSG_PEEK))
        version = first.push(opening(OTHER))
        for plane in (gateway, configured):
            plane.await_version(version)
            self.assertEqual((plane.cache / "signing_key").read_text().strip(), second_key)
        self.assertTrue(gateway.lets_only(OTHER))
        eventually(lambda: not first.progress()["missing"], "no data plane is reported")

        newcomer = self.fleet.member(first).up()  # The cluster CA still signs, and the newcomer gets the new key.
        eventually(lambda: readable_secrets(newcomer) == names, "its secrets open", PATIENCE_S)
        self.check_backup_restores(first, names)

    def test_a_rotation_that_would_do_harm_is_refused(self):
        control = self.fleet.member().up()
        tokens = state_of(control) / "bootstrap-token"
        tokens.write_text(json.dumps({"tokens": [{"kid": "unsealed", "token": "hex:" + "ab" * 32}]}))
        self.assertIn("cluster token reseal", control.ctl_run("rotate", "root-key").stderr)
        control.ctl("cluster", "token", "reseal")
        self.assertIn("bootstrap token k1 opens no new backup", control.ctl_run("rotate", "root-key").stdout)

        control.push(opening(WEB))
        key = eventually(control.signing_key, "a signing key")
        control.ctl("policy", "apply", "--confirm", "10m", "-", input=json.dumps(opening(OTHER)))
        self.assertIn("policy confirm", control.ctl_run("rotate", "bundle-key").stderr)
        self.assertEqual(control.signing_key(), key)


class Leaderless(KnotTest):
    def test_a_node_replaces_its_own_root_key_and_the_shared_ca(self):
        nodes = first, second = self.cluster(2)
        set_secret(second, "before")
        await_equal(nodes)
        token, first_ca = mint(second), published_ca(first)
        key, records = (state_of(first) / "secret.key").read_bytes(), records_about(first, "secrets/before")
        listed, signer = read(first, "/secrets"), read(first, "/fabrics")["signer"]

        first.ctl("rotate", "root-key")
        self.assertNotEqual((state_of(first) / "secret.key").read_bytes(), key)
        first.stop()
        first.up()
        eventually(lambda: read(first, "/secrets") == listed, "the secret is as it was")
        self.assertEqual(read(first, "/fabrics")["signer"], signer)
        resealed = records_about(first, "secrets/before")
        self.assertEqual((len(resealed), resealed.keys()), (2, records.keys()), "no new version")
        self.assertFalse(set(resealed.values()) & set(records.values()))

        set_secret(first, "after")
        second_ca = first.ctl("rotate", "api-ca")["certificate"]
        await_equal(nodes)
        for node in nodes:
            self.assertEqual(readable_secrets(node), {"before", "after"})
            eventually(lambda node=node: accepts(node, second_ca, token), "the new CA is in use", PATIENCE_S)
        self.assertTrue(accepts(first, first_ca, token))
        self.assertIn("no control plane", first.ctl_run("rotate", "bundle-key").stderr)


if __name__ == "__main__":
    main()
