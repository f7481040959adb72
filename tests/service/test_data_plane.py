"""A data plane intercepts real traffic with its intermediate CA. With NW_SOAK, Go and Java verify the chains too."""
import contextlib
import os
import ssl
import subprocess
import unittest

from lab.appliance import eventually, main
from lab.certificates import certify
from lab.cluster import PATIENCE_S
from lab.fleet import FleetTest
from lab.hosts import FAR
from lab.origins import Origin, server_context
from lab.service import HTTPS, NAME, RESET, document, intercept, request

GO_CLIENT = """package main
import ("crypto/tls"; "os")
func main() {
    if _, failure := tls.Dial("tcp", os.Args[1] + ":443", &tls.Config{ServerName: os.Args[2]}); failure != nil { panic(failure) }
}"""
JAVA_CLIENT = """import javax.net.ssl.*;
class Client {
    public static void main(String[] words) throws Exception {
        var socket = (SSLSocket) ((SSLSocketFactory) SSLSocketFactory.getDefault())
            .createSocket(new java.net.Socket(words[0], 443), words[1], 443, true);
        var parameters = socket.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        socket.setSSLParameters(parameters);
        socket.startHandshake();
    }
}"""


class DataPlane(FleetTest):
    def setUp(self):
        super().setUp()
        folder = self.fleet.directory
        root = certify(folder, "root")
        self.control = self.fleet.control_plane(ports=True)
        self.node = self.fleet.data_plane(self.control, ports=True)
        tls = server_context(certify(folder, "origin", root, [NAME]))
        for machine in (self.control, self.node):
            self.origin = self.enterContext(contextlib.closing(Origin(machine.internet, HTTPS, tls)))
            machine.config["proxy"] = {"upstream_ca": str(root.path), "threads": 1}
            machine.up()
        self.node.await_version(self.control.push(document(intercept("docs", request={"methods": ["GET"]}))))
        self.control.ctl("intercept-ca", "generate")

    def export(self):
        return self.control.ctl("intercept-ca", "export")["pem"]

    def connect(self, bundle, machine=None):
        context = ssl.create_default_context(cadata=bundle)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return self.enterContext(context.wrap_socket((machine or self.node).client.connect((FAR, HTTPS)), server_hostname=NAME))

    def passes(self, bundle, machine=None, method="GET"):
        with contextlib.suppress(OSError, *RESET):
            return request(self.connect(bundle, machine), method=method)[0] == 200
        return False

    def test_it_intercepts_through_a_rotation_and_a_reboot_without_its_control_plane(self):
        old = self.export()
        for machine in (self.control, self.node):
            eventually(lambda machine=machine: self.passes(old, machine), "a GET", PATIENCE_S)
        self.assertFalse(self.passes(old, method="POST"))
        self.assertEqual({visit.method for visit in self.origin.visits}, {"GET"})

        self.control.ctl("intercept-ca", "generate", "--next")
        both = self.export()
        new = both.removeprefix(old)
        kept = self.connect(both)
        self.assertFalse(self.passes(new))
        self.control.ctl("intercept-ca", "activate")
        eventually(lambda: self.assertTrue(self.passes(both), "a client with both CAs never fails") or self.passes(new), "the new CA")
        self.assertEqual(request(kept)[0], 200)
        self.assertFalse(self.passes(old))
        eventually(lambda: self.passes(new, self.control), "the control plane uses the new CA")

        self.control.daemon.kill()
        self.node.reboot()
        self.node.up()
        eventually(lambda: self.passes(new), "a GET without a control plane", PATIENCE_S)
        self.control.up().ctl("intercept-ca", "delete")
        eventually(lambda: not self.passes(new), "a reset without a CA", PATIENCE_S)

    @unittest.skipUnless(os.environ.get("NW_SOAK"), "soak-clients runs it")
    def test_go_and_java_accept_a_generated_ca_and_its_intermediate(self):
        folder, bundle = self.fleet.directory, self.export()
        for name, content in {"client.go": GO_CLIENT, "Client.java": JAVA_CLIENT, "bundle.crt": bundle}.items():
            (folder / name).write_text(content)
        subprocess.run("CGO_ENABLED=0 GOPROXY=off GOTOOLCHAIN=local go build client.go && javac Client.java && "
                       "keytool -importcert -noprompt -file bundle.crt -keystore trust.p12 -storepass public", shell=True, cwd=folder, check=True)
        java = ["java", "-cp", folder, f"-Djavax.net.ssl.trustStore={folder}/trust.p12", "-Djavax.net.ssl.trustStorePassword=public", "Client"]
        for machine in (self.control, self.node):
            eventually(lambda machine=machine: self.passes(bundle, machine), "a GET", PATIENCE_S)
            for client in (["env", f"SSL_CERT_FILE={folder}/bundle.crt", folder / "client"], java):
                done = machine.client.run(*client, FAR, NAME, timeout=300)
                self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    main()
