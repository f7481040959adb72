"""A secret that is stored on one node is injected by another, in each cluster mode."""
import contextlib
import json
import ssl
import unittest

from lab.appliance import eventually, main
from lab.certificates import certify
from lab.cluster import PATIENCE_S, Cluster
from lab.fleet import Fleet
from lab.hosts import FAR
from lab.injection import ROUTE, VALUE, files_with_value, has_value, injection, read_routes, status_with_placeholder
from lab.leaderless import Knots, await_equal
from lab.origins import Origin, server_context
from lab.service import HTTPS, NAME, RESET, document, intercept

POLICY = document(intercept("api")) | {"inject": [injection()]}
NEXT_VALUE, REFUSED = "tok-of-the-next-rotation", 502


class Modes(unittest.TestCase):
    def prepare(self, gateway):
        """Puts a server behind the gateway. It applies from the next start."""
        root = certify(gateway.directory, "root")
        self.gateway = gateway
        self.origin = self.enterContext(contextlib.closing(Origin(
            gateway.internet, HTTPS, server_context(certify(gateway.directory, "origin", root, [NAME])))))
        gateway.config["proxy"] = {"upstream_ca": str(root.path), "threads": 1, "deny_response": "forbidden"}

    def result(self):
        """The token that the server got, or else the status."""
        context = ssl.create_default_context(cadata=self.bundle)
        with contextlib.suppress(OSError, *RESET), context.wrap_socket(self.gateway.client.connect((FAR, HTTPS)), server_hostname=NAME) as connection:
            status = status_with_placeholder(connection)
            return self.origin.visits[-1].headers["authorization"].removeprefix("Bearer ") if status == 200 else status
        return None

    def await_result(self, wanted):
        eventually(lambda: self.result() == wanted, f"the result {wanted}", PATIENCE_S)

    def store_and_rotate(self, writer):
        writer.ctl("intercept-ca", "generate")
        self.bundle = writer.ctl("intercept-ca", "export")["pem"]
        writer.ctl("policy", "apply", "-", input=json.dumps(POLICY))
        self.await_result(REFUSED)
        for value in (NEXT_VALUE, VALUE):
            self.assertEqual(writer.api("PUT", ROUTE, {"value": value, "hosts": [NAME]})[0], 204)
            self.await_result(value)

    def search_and_delete(self, writer, nodes):
        self.assertEqual([path for node in nodes for path in files_with_value(node.directory)], [])
        self.assertEqual([path for path, answer in read_routes(self.gateway).items() if has_value(answer)], [])
        self.assertEqual(writer.api("DELETE", ROUTE)[0], 204)
        self.await_result(REFUSED)

    def check_members(self, cluster):
        writer, gateway = cluster.nodes[1:]
        gateway.stop()
        self.prepare(gateway)
        gateway.launch()
        eventually(lambda: (gateway.check("start") or [False])[0], "the gateway has started", PATIENCE_S)
        self.store_and_rotate(writer)
        self.search_and_delete(writer, cluster.nodes)

    def test_raft(self):
        self.check_members(self.enterContext(Cluster("injraft")))

    def test_leaderless(self):
        knots = self.enterContext(Knots("injknot", "{}:3100"))
        await_equal(knots.nodes)
        self.check_members(knots)

    def test_a_data_plane_behind_a_relay_also_after_a_reboot_without_parents(self):
        fleet = self.enterContext(Fleet("inject"))
        control = fleet.control_plane().up()
        control.push(document())
        relay = fleet.data_plane(control, name="relay", relay={"enabled": True}).up()
        self.prepare(fleet.data_plane(relay, name="leaf", ports=True, signing_key=control.signing_key()))
        self.gateway.up()
        control.ctl("secret", "set", "fabric", "-", input="key-of-a-fabric")
        self.assertEqual(control.api("PUT", "/api/v1/secrets/unused", {"value": "no rule names it", "hosts": [NAME]})[0], 204)
        self.store_and_rotate(control)
        relay.daemon.kill()
        self.gateway.reboot()
        self.gateway.up()
        self.await_result(VALUE)
        self.assertEqual((self.gateway.cache / "secrets").stat().st_mode & 0o777, 0o600)
        relay.up()
        self.search_and_delete(control, fleet.machines)
        eventually(lambda: not any((node.cache / "secrets").exists() for node in (relay, self.gateway)), "no other secret is in a cache")
        for rules, is_cached in (([injection("unused")], True), ([], False)):
            control.ctl("policy", "apply", "-", input=json.dumps(POLICY | {"inject": rules}))
            eventually(lambda is_cached=is_cached: (self.gateway.cache / "secrets").exists() == is_cached, "the cache follows the policy", PATIENCE_S)


if __name__ == "__main__":
    main()
