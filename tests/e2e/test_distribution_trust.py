"""Tests which clients a control plane accepts, and what a data plane trusts."""
import shutil
import socket
import ssl
import time
from pathlib import Path

from lab.alerts import await_alert, scrape
from lab.appliance import ALLOW_ALL, eventually, main
from lab.fleet import OTHER, WEB, FleetTest, Machine, opening

REREAD_PERIOD_S = 1


class Trust(FleetTest):
    def handshake(self, control: Machine, version: ssl.TLSVersion, is_certified: bool = True) -> str:
        """Returns the serial number of the control plane's certificate if it accepts the client."""
        context = ssl.create_default_context(cafile=self.fleet.ca)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # The CA of the fleet has no key usage.
        context.maximum_version = version
        context.set_alpn_protocols(["h2"])
        if is_certified:
            context.load_cert_chain(*self.fleet.certify("10.0.0.9"))
        try:
            with context.wrap_socket(self.fleet.switch.connect((control.address, 9443)), server_hostname=control.address) as line:
                return line.getpeercert()["serialNumber"] if line.recv(1) else ""
        except OSError:
            return ""

    def test_the_port_speaks_tls_1_3_with_certified_clients_and_shows_a_new_certificate_without_a_restart(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control).up()
        node.await_status(connected=True)
        serial = self.handshake(control, ssl.TLSVersion.TLSv1_3)
        self.assertTrue(serial)
        self.assertFalse(self.handshake(control, ssl.TLSVersion.TLSv1_2))
        self.assertFalse(self.handshake(control, ssl.TLSVersion.TLSv1_3, is_certified=False))
        self.fleet.certify(control.address)
        eventually(lambda: self.handshake(control, ssl.TLSVersion.TLSv1_3) not in ("", serial), "the new certificate")
        node.await_version(control.push(opening()))
        self.assertEqual(node.log().count("connected to"), 1)

    def test_files_that_are_being_rewritten_leave_the_last_certificate_in_use(self) -> None:
        control = self.fleet.control_plane().up()
        other_key = Path(self.fleet.certify("10.0.0.8")[1]).read_text()
        for name, content in (("cert_file", ""), ("key_file", ""), ("key_file", other_key)):
            serial = self.handshake(control, ssl.TLSVersion.TLSv1_3)
            self.assertTrue(serial)
            Path(control.keys["tls"][name]).write_text(content)
            end = time.monotonic() + 1.5 * REREAD_PERIOD_S
            while time.monotonic() < end:
                self.assertEqual(self.handshake(control, ssl.TLSVersion.TLSv1_3), serial, name)
            self.fleet.certify(control.address)
            eventually(lambda serial=serial: self.handshake(control, ssl.TLSVersion.TLSv1_3) not in ("", serial), "the new certificate")

    def test_a_taken_port_and_wrong_files_are_named_and_fixed_without_a_restart(self) -> None:
        control = self.fleet.control_plane()
        node = self.fleet.data_plane(control)
        Path(node.keys["tls"]["key_file"]).write_text(Path(control.keys["tls"]["key_file"]).read_text())
        node.up().await_status(last_error="not the key of")
        self.fleet.certify(node.address)
        with control.gate.socket(socket.SOCK_STREAM, (control.address, 9443)) as squatter:
            squatter.listen()
            control.launch()
            eventually(lambda: "the port is taken" in str(control.check("distribution")), "the cause")
        node.await_status(connected=True)

    def test_fixed_files_end_the_pause_between_attempts(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control, retry_interval="60s")
        for _ in range(2):  # by chance one pause in twelve is over so soon
            Path(node.keys["tls"]["key_file"]).write_text("")
            node.up().await_status(last_error="not a private key")
            self.fleet.certify(node.address)
            eventually(lambda: node.status()["connected"], "the stream", 5)
            node.stop()

    def test_a_man_in_the_middle_changes_nothing(self) -> None:
        control, orders = self.fleet.control_plane().up(), self.fleet.directory / "orders"
        self.fleet.program("nw_meddler", "192.168.100.1:9443", control.endpoint, *self.fleet.certify("192.168.100.1"),
                           self.fleet.ca, orders)
        node = self.fleet.data_plane(ports=True, address="192.168.100.1", node_id="victim").up()
        node.await_version(control.push(ALLOW_ALL))
        node.await_version(control.push(opening(WEB)))
        before = scrape(control)
        for number, (deed, code) in enumerate([("flip", "hash_mismatch"), ("forge", "bad_signature"), ("cut", "hash_mismatch"),
                                               ("replay", "version_rollback")]):
            orders.write_text(deed)
            done = self.push_by_command(control, opening(OTHER, 1 + number))
            self.assertEqual(done.returncode, 5, done)
            self.assertRegex(done.stdout, f"victim .* refused +{code}: ")
            node.await_status(last_reload_error=code, config_version=2)
            self.assertTrue(node.lets_only(WEB))
        self.assertEqual(control.metric('dist_nacks_total{code="hash_mismatch"}'), 2)
        await_alert(control, "NeuwerkBundleRejected", before)
        orders.unlink()
        self.assertEqual(self.push_by_command(control, opening(OTHER)).returncode, 0)
        self.assertTrue(node.lets_only(OTHER))

    def test_a_wrong_node_id_a_clone_and_a_revoked_node_are_refused_and_keep_their_policy(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control, name="x", ports=True, heartbeat_interval="10s").up()
        node.await_version(control.push(opening(WEB)))
        clone = self.fleet.data_plane(control, name="x").up()
        clone.await_status(last_error="ALREADY_EXISTS", has_config=False)
        clone.stop()
        control.ctl("nodes", "revoke", "x")
        node.await_status(last_error="PERMISSION_DENIED: certificate", connected=False)
        control.ctl("nodes", "revoke", "--undo", "x")
        node.await_status(connected=True)
        node.stop()
        control.push(opening(OTHER))
        node.keys["node_id"] = "y"
        node.up().await_status(last_error="PERMISSION_DENIED: node_id y is not that of the certificate, x", config_version=1)
        self.assertTrue(node.lets_only(WEB))

    def test_another_minor_release_is_refused_and_another_patch_served(self) -> None:
        control = self.fleet.control_plane().up()
        ours = control.ctl("status")["version"]
        major, minor = map(int, ours.split(".")[:2])
        newer, patched = f"{major}.{minor + 1}.0", f"{major}.{minor}.99"
        log = self.fleet.swarm(1, control, version=newer)
        self.fleet.swarm(1, control, version=patched)
        words = f"version mismatch: CP={ours} DP={newer} (major.minor must match)"
        eventually(lambda: f"FAILED_PRECONDITION: {words}\n" in log.read_text(), "the refusal")
        eventually(lambda: {(each["version"], each["status"], each["last_error"]) for each in control.ctl("nodes", "list")}
                   == {(newer, "stale", words), (patched, "connected", None)}, "both are listed")

    def test_the_ca_of_the_cluster_certifies_data_planes_and_they_follow_its_rotation(self) -> None:
        control = self.fleet.member()
        control.keys["tls"] = {"enabled": True}
        enrolled = {"tls": {"enabled": True}, "join_seed": control.address}
        relay = self.fleet.data_plane(control, **enrolled)
        relay.keys["relay"] = {"enabled": True, "advertise": relay.address}
        relay.up().await_status(last_error="no seed answers")
        node = self.fleet.data_plane(relay, signing_key=control.up().signing_key(), **enrolled)
        relay.await_status(last_error="also admits voters")
        limited = self.fleet.directory / "data-plane-token"
        control.ctl_run("cluster", "token", "create", "--config", control.write_config(), "--kid", "planes", "--for-data-planes", limited, check=True)
        for machine in (relay, node):
            shutil.copy(limited, machine.directory / "state" / "bootstrap-token")
        node.up()
        node.await_version(control.push(opening(WEB)))
        self.assertEqual(len(control.info()["nodes"]), 1)
        old = (control.cache / "tls" / "ca.crt").read_text()
        control.ctl("cluster", "ca", "rotate")
        eventually(lambda: old not in (control.cache / "tls" / "ca.crt").read_text(), "the old CA is gone", 60)
        for machine in (control, node):
            machine.stop()
            machine.up()
        node.await_version(control.push(opening(OTHER)))


if __name__ == "__main__":
    main()
