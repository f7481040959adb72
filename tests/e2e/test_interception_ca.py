"""Imports and rotates the interception CA on real nodes, and follows it to data planes and through a backup."""
import base64
import json
import shutil
import ssl
import subprocess
import tarfile
import time
from datetime import datetime
from pathlib import Path

from lab.appliance import BINARIES, eventually, main
from lab.certificates import P256, Certificate, certify, openssl
from lab.cluster import PATIENCE_S
from lab.fleet import WEB, FleetTest, Machine, leader_of, opening
from lab.released_files import set_clock, state_of

ROUTE = "/api/v1/settings/tls-intercept-ca"
EXPIRY = "tls_intercept_ca_expiry_timestamp_seconds"
DAY_S = 86_400
USAGE = "keyUsage=critical,keyCertSign"
CA = f"basicConstraints=critical,CA:TRUE\n{USAGE}"
FORMAT_1 = Path(__file__).with_name("interception-format-1.json")  # a data plane's interception.key


def expiry_of(node: Machine) -> int | None:
    lines = node.http("/metrics")[1].splitlines()
    return next((int(float(line.split()[-1])) for line in lines if line.startswith(EXPIRY + " ")), None)


def saved_by(node: Machine) -> dict[str, str]:
    return json.loads((node.cache / "interception.key").read_text())


class InterceptionTest(FleetTest):
    def openssl(self, *words: object, **more: str) -> str:
        return openssl(*words, cwd=self.fleet.directory, **more)

    def file(self, name: str, *parts: str | bytes) -> Path:
        path = self.fleet.directory / name
        if parts:
            path.write_bytes(b"".join(part.encode() if isinstance(part, str) else part for part in parts))
        return path

    def certify(self, name: str, extensions: str = CA, issuer: str = "", days: int = 400, key: str = P256) -> str:
        """Writes NAME.crt and NAME.key, and returns the certificate."""
        signer = Certificate.at(self.fleet.directory, issuer) if issuer else None
        return certify(self.fleet.directory, name, signer, days=days, extensions=extensions, key=key).path.read_text()

    def run_import(self, node: Machine, name: str, certificates: Path | None = None) -> subprocess.CompletedProcess[str]:
        return node.ctl_run("intercept-ca", "import", "--replace", "--key", self.file(f"{name}.key"), certificates or self.file(f"{name}.crt"))

    def await_intermediate(self, control: Machine, node: Machine) -> dict[str, str]:
        wanted = control.get(ROUTE)["fingerprint_sha256"]
        eventually(lambda: control.listed(node.status()["node_id"]).get("interception_ca") == wanted, "an intermediate", PATIENCE_S)
        return saved_by(node)

    def await_detail(self, node: Machine, words: str) -> bool:
        """Returns whether the check passes."""
        return eventually(lambda: (check := node.check("interception_ca")) and words in (check[1] or "") and check, words, PATIENCE_S)[0]

    def is_trusted(self, saved: dict[str, str], bundle: str) -> bool:
        """Signs a leaf with a data plane's intermediate, and makes a handshake with a strict client."""
        self.file("signer.crt", saved["chain_pem"])
        self.file("signer.key", saved["key_pem"])
        leaf = self.certify("leaf", "subjectAltName=DNS:a.test\nauthorityKeyIdentifier=keyid", "signer", 1)
        server, client = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.create_default_context(cadata=bundle)
        server.load_cert_chain(self.file("served.crt", leaf, saved["chain_pem"]), self.file("leaf.key"))
        client.verify_flags |= ssl.VERIFY_X509_STRICT
        up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
        ends = [client.wrap_bio(down, up, server_hostname="a.test"), server.wrap_bio(up, down, server_side=True)]
        for end in ends * 2:
            try:
                end.do_handshake()
                return True
            except ssl.SSLWantReadError:
                continue
            except ssl.SSLCertVerificationError:
                return False
        raise AssertionError("the handshake did not end")


class Imports(InterceptionTest):
    def test_mistakes_are_named_and_unusual_files_are_read(self) -> None:
        control = self.fleet.control_plane().up()
        active = control.ctl("intercept-ca", "generate")
        self.assertIn("--next", control.ctl_run("intercept-ca", "generate").stderr)
        root = self.certify("root")
        self.certify("server", "subjectAltName=DNS:a.test", "root")
        self.certify("expired", days=-1)  # https://github.com/mitmproxy/mitmproxy/issues/1987
        self.certify("weak", key="rsa:1024")
        self.certify("clients", f"{CA}\nextendedKeyUsage=clientAuth")
        narrow = self.certify("narrow", f"basicConstraints=critical,CA:TRUE,pathlen:0\n{USAGE}")
        too_deep = self.file("chain.crt", self.certify("deep", issuer="narrow"), narrow)
        self.openssl("pkey", "-in", "root.key", "-aes256", "-passout", "pass:x", "-out", "pkcs8.key")
        self.openssl("ec", "-in", "root.key", "-aes256", "-passout", "pass:x", "-out", "legacy.key")
        self.openssl("x509", "-in", "root.crt", "-outform", "der", "-out", "root.der")
        self.openssl("crl2pkcs7", "-nocrl", "-certfile", "root.crt", "-out", "root.p7b")
        for name, certificates, words in [
                ("root", self.file("root.p7b"), "is PKCS#7"),
                ("server", None, "is not a CA"), ("expired", None, "expired at"), ("weak", None, "too weak"),
                ("clients", None, "without serverAuth"), ("deep", too_deep, "path length"), ("ca", None, "cluster CA"),
                ("narrow", self.file("root.crt"), "does not match"), ("pkcs8", self.file("root.crt"), "is encrypted"),
                ("legacy", self.file("root.crt"), "is encrypted"), ("root", self.file("root.der"), "is not PEM"),
                ("root", self.file("root.key"), "has no certificate"), ("root", self.file("cut.crt", root[:300]), "is damaged")]:
            with self.subTest(words):
                done = self.run_import(control, name, certificates)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(words, done.stderr)
        self.assertEqual(control.get(ROUTE), active)

        self.certify("loose", "basicConstraints=critical,CA:TRUE")
        issuing = self.certify("issuing", issuer="root")
        for name, words in ("narrow", "intermediates of data planes"), ("loose", "Python 3.13"), ("issuing", "without its issuer"):
            done = self.run_import(control, name)
            self.assertEqual((done.returncode, words in done.stderr), (0, True), done.stderr)

        key = self.file("issuing.key").read_text()
        windows = "".join("\ufeff" + pem.strip().replace("\n", "\r\n") for pem in (root, issuing))
        status, body, _ = control.api("PUT", ROUTE, {"ca_cert_pem": windows, "ca_key_pem": "\ufeff" + key.replace("\n", "\r\n")})
        self.assertEqual((status, body.get("subject"), body.get("warnings")), (200, "CN=issuing", []), body)
        # One file with the key and the chain, as in https://github.com/mitmproxy/mitmproxy/issues/3185.
        control.ctl("intercept-ca", "import", "--replace", self.file("all.pem", (key + issuing + root).encode("utf-16")))
        self.assertEqual(control.ctl_run("intercept-ca", "export").stdout, root)
        node = self.fleet.data_plane(control).up()
        self.assertTrue(self.is_trusted(self.await_intermediate(control, node), root))
        self.assertIn("control plane", node.ctl_run("intercept-ca", "generate").stderr)

        self.run_import(control, "narrow")
        self.assertTrue(self.await_detail(node, "path length"), "the old intermediate still signs")
        eventually(lambda: "path length" in str(control.listed(node.status()["node_id"])["warnings"]), "the control plane warns")


class Rotation(InterceptionTest):
    def test_data_planes_follow_a_rotation_and_outlast_their_control_plane(self) -> None:
        control = self.fleet.control_plane().up()
        version = control.push(opening(WEB))
        relay = self.fleet.data_plane(control, name="relay", relay={"enabled": True}).up()
        node = self.fleet.data_plane(relay, name="leaf", signing_key=control.signing_key())
        set_clock(node, time.time())
        node.up().await_version(version)
        self.assertIsNone(node.check("interception_ca"))

        control.ctl("intercept-ca", "generate")
        old, old_root = self.await_intermediate(control, node), control.ctl("intercept-ca", "export")["pem"]
        self.assertNotEqual(old["key_pem"], self.await_intermediate(control, relay)["key_pem"])
        self.assertEqual((node.cache / "interception.key").stat().st_mode & 0o777, 0o600)
        control.ctl("intercept-ca", "generate", "--next")
        both = control.ctl("intercept-ca", "export")["pem"]
        control.ctl("intercept-ca", "activate")
        new = self.await_intermediate(control, node)
        control.ctl("intercept-ca", "retire")
        new_root = control.ctl("intercept-ca", "export")["pem"]
        self.assertEqual([self.is_trusted(saved, bundle) for saved in (old, new) for bundle in (old_root, both, new_root)],
                         [True, True, False, False, True, True])

        control.daemon.kill()
        node.daemon.kill()
        set_clock(node, time.time() + 5 * DAY_S)
        self.assertTrue(self.await_detail(node.up(), "expires at"))
        self.assertAlmostEqual(expiry_of(node), time.time() + 7 * DAY_S, delta=3600)
        set_clock(node, time.time() + 8 * DAY_S)
        self.assertFalse(self.await_detail(node, "expired at"))
        self.assertEqual(node.http("/ready")[0], 200)
        set_clock(control, time.time() + 8 * DAY_S)
        control.up()
        self.assertTrue(self.await_detail(node, "valid until"))
        self.assertNotEqual(saved_by(node)["key_pem"], new["key_pem"])

        control.ctl("intercept-ca", "delete")
        eventually(lambda: expiry_of(node) is None and not (node.cache / "interception.key").exists(), "it is deleted", PATIENCE_S)

    def test_every_member_signs_also_without_a_quorum_and_warns_before_the_end(self) -> None:
        members = self.fleet.three_members()
        leader = leader_of(members)
        follower = next(each for each in members if each is not leader)
        self.certify("short", days=20)
        self.assertIn("rotate it", self.run_import(follower, "short").stderr)
        for member in members:
            self.assertTrue(self.await_detail(member, "rotate it"))
            self.assertEqual(expiry_of(member), datetime.fromisoformat(leader.get(ROUTE)["not_after"]).timestamp())
        for member in members:
            if member is not follower:
                member.daemon.kill()
        node = self.fleet.data_plane(follower).up()
        self.await_detail(node, "valid until")
        self.assertTrue(self.is_trusted(saved_by(node), self.file("short.crt").read_text()))

    def test_a_data_plane_reads_format_1(self) -> None:
        node = self.fleet.data_plane(self.fleet.control_plane())
        node.cache.mkdir(parents=True)
        shutil.copy(FORMAT_1, node.cache / "interception.key")
        until_s = ssl.cert_time_to_seconds(self.openssl("x509", "-noout", "-enddate", input=saved_by(node)["chain_pem"]).strip().split("=")[1])
        set_clock(node, until_s - 6 * DAY_S)
        self.assertTrue(self.await_detail(node.up(), "valid until"))
        self.assertEqual(expiry_of(node), until_s)


class Secrecy(InterceptionTest):
    def spellings(self, key_pem: str) -> list[bytes]:
        """The private scalar as bytes, as hex, and as Base64 at each alignment."""
        der = base64.b64decode("".join(self.openssl("pkey", input=key_pem).splitlines()[1:-1]))
        scalar = der[36:68]
        self.assertEqual(der[34:36], b"\x04\x20")
        return [scalar, scalar.hex().encode(), *(base64.b64encode(scalar[skip:skip + 18]) for skip in range(3))]

    def output_of(self, node: Machine) -> dict[str, bytes]:
        node.ctl("sysdump", "--output", archive := node.directory / "support.tar.gz")
        with tarfile.open(archive) as files:
            found = {each.name: files.extractfile(each).read() for each in files if each.isfile()}
        self.assertGreater(len(found), 5)
        return {**found, "log": node.log_file.read_bytes(),
                **{path: repr(node.api("GET", path)).encode() for path in (ROUTE, f"{ROUTE}/cert", f"{ROUTE}/bundle", "/cluster/nodes")}}

    def test_keys_are_in_no_archive_log_or_answer_and_a_backup_restores_them(self) -> None:
        control = self.fleet.member().up()
        node = self.fleet.data_plane(control).up()
        for each in (control, node):
            each.ctl("settings", "log-level", "debug")
        control.push(opening(WEB))
        first, second = self.certify("first"), self.certify("second")
        self.run_import(control, "first")
        status = control.ctl("intercept-ca", "import", "--next", "--key", self.file("second.key"), self.file("second.crt"))
        own_key = self.await_intermediate(control, node)["key_pem"]
        control.ctl("cluster", "backup", "--output", backup := self.file("backup.tar"))
        output = {f"{each.prefix} {name}": content for each in (control, node) for name, content in self.output_of(each).items()}
        self.assertTrue(any(first.splitlines()[1].encode() in content for name, content in output.items() if "/api/" not in name))
        stored = {str(path): path.read_bytes() for each in (control, node) for path in state_of(each).rglob("*") if path.is_file()}
        for key, places in [(own_key, output), *((self.file(f"{name}.key").read_text(), output | stored) for name in ("first", "second"))]:
            secrets = self.spellings(key)
            self.assertEqual([name for name, content in places.items() if any(each in content for each in secrets)], [])

        control.daemon.kill()
        control.wipe_disk()
        done = control.gate.run(BINARIES / "neuwerkctl", "cluster", "restore", backup, "--config", control.write_config())
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(control.up().get(ROUTE), status)
        control.ctl("intercept-ca", "activate")
        self.assertTrue(self.is_trusted(self.await_intermediate(control, node), second))


if __name__ == "__main__":
    main()
