"""Three machines from the examples seed, joiner and data-plane find each other, and obey a neuwerkctl on this machine."""
import json
import secrets
import unittest

import built
from image_vm import EXAMPLES, PATIENCE_S, ImageVm, Seed
from lab.appliance import BINARIES, eventually, main, measured, shell
from lab.guest_site import ALLOWED, DENIED, Site, namespace, scratch
from lab.qemu import Tap

ROLES = ["seed", "joiner", "data-plane"]
MAIL_ONLY = {"default_policy": "deny", "source_groups": [
    {"id": "all", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/16"]},
     "rules": [{"id": "mail", "action": "allow", "match": {"proto": "tcp", "dst_ports": [DENIED]}}]}]}


class Cluster(unittest.TestCase):
    def setUp(self) -> None:
        self.image, self.folder = built.appliance_image(), self.enterContext(scratch())
        self.admin = self.enterContext(namespace("nw-vm-admin"))
        shell("""ip -n nw-vm-admin link add switch up type bridge; ip -n nw-vm-admin address add 192.168.100.1/24 dev switch""")
        self.secrets = {name: secrets.token_hex(32) for name in ("MEMBER_SECRET", "DATA_PLANE_SECRET")}
        self.sites: list[Site] = []
        self.machines = [self.launch(number, role) for number, role in enumerate(ROLES)]

    def launch(self, number: int, role: str) -> ImageVm:
        user_data = (EXAMPLES / role / "user-data").read_text()
        for name, secret in self.secrets.items():
            user_data = user_data.replace(name, secret)
        seed = Seed(self.folder / role).no_cloud(user_data, (EXAMPLES / role / "network-config").read_text())
        site = self.enterContext(Site(role))
        vm = ImageVm(self.image, seed, number, [site.outside, site.inside, Tap(self.admin, role)], self.admin,
                     f"192.168.100.{11 + number}")
        self.addCleanup(vm.cut_power)
        site.plug_in(f"10.0.{number}")
        shell(f"ip -n nw-vm-admin link set {role} master switch")
        self.sites.append(site)
        return vm

    def await_only(self, port: int, closed: int) -> None:
        for number, site in enumerate(self.sites):
            seen = eventually(lambda site=site: site.seen_as(port), f"port {port} through {ROLES[number]}", PATIENCE_S)
            self.assertEqual(seen, f"203.0.113.{number + 1}")
            self.assertIsNone(site.seen_as(closed))

    def test_user_data_alone_makes_a_cluster_and_a_policy_from_outside_reaches_every_node(self) -> None:
        times = [vm.await_console(r"Neuwerk .*: ready") for vm in self.machines]
        measured(f"three machines at once are ready after {max(times):.0f} s")
        self.await_only(ALLOWED, closed=DENIED)

        seed = self.machines[0]
        (self.folder / "ca.crt").write_text(seed.run("cat /var/lib/neuwerk/http-tls/ca.crt"))
        token = seed.run("neuwerkctl auth token mint --sub test --roles admin").strip()

        def ask_joiner(*words: str, given: str = "") -> str:
            done = self.admin.run(BINARIES / "neuwerkctl", "--server", "https://192.168.100.12:8443", "--ca", self.folder / "ca.crt",
                                  "--token", token, "-o", "json", *words, input=given)
            return done.stdout if done.returncode == 0 else print(done.stderr) or ""
        eventually(lambda: ask_joiner("policy", "apply", "-", given=json.dumps(MAIL_ONLY)), "the policy is written", 120)
        self.await_only(DENIED, closed=ALLOWED)
        members = json.loads(eventually(lambda: ask_joiner("cluster", "info"), "the members"))["nodes"]
        self.assertEqual(len(members), 2)
        self.assertEqual([each["hostname"] for each in json.loads(ask_joiner("nodes", "list"))], ["data-plane"])


if __name__ == "__main__":
    main()
