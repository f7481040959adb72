"""Runs the OCI image under runc, with the capabilities, settings and policy of the Compose example."""
import json
import os
import shutil
import subprocess
import unittest

import built
from hostname_rule import MANUAL_REQUEST, check_hostname_rule, check_http_rule, fetch, with_http_rule
import yaml
from lab.appliance import ROOT, main, shell
from lab.guest_site import namespace, scratch
from lab.hosts import APPLIANCE, FAR, SERVER, TcpServer
from lab.neighbourhood import DnsServer, serve_page
from lab.privileges import check_processes

EXAMPLE = ROOT / "userspace/packaging/container/compose"
GATEWAY = "172.30.0.1"


def example_service():
    return yaml.safe_load((EXAMPLE / "compose.yaml").read_text())["services"]["neuwerk"]


class Container(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.image = cls.enterClassContext(scratch())
        built.run("tar", "-C", cls.image, "-xf", built.portable("oci.tar"))
        built.run("umoci", "unpack", "--image", f"{cls.image}:latest", cls.image / "bundle")

    def setUp(self):
        self.folder = self.enterContext(scratch())
        self.client, _, internet = (self.enterContext(namespace(f"nw-oci-{name}")) for name in ("client", "gate", "internet"))
        shell(f"""
            ip -n nw-oci-gate link add eth0 up type veth peer eth0 netns nw-oci-client
            ip -n nw-oci-gate link add eth1 up type veth peer eth0 netns nw-oci-internet
            configure() {{ printf '%s\\n' 'link set eth0 up' "${{@:2}}" | ip -n nw-oci-$1 -batch -; }}
            configure client 'address add 172.30.0.3/24 dev eth0' 'route add default via {GATEWAY}'
            configure internet 'address add {SERVER}/24 dev eth0' 'address add {FAR}/32 dev lo' 'route add default via {APPLIANCE}'
            configure gate 'address add 172.30.0.2/24 dev eth0' 'address add {APPLIANCE}/24 dev eth1' 'route add default via {SERVER}'""")
        self.addCleanup(TcpServer(internet, 80, serve_page).close)
        self.addCleanup(DnsServer(internet).close)
        self.policy = shutil.copytree(EXAMPLE / "neuwerk", self.folder / "etc") / "policy.yaml"
        (self.folder / "state").mkdir(0o700)
        (self.folder / "resolv.conf").write_text(f"nameserver {FAR}\n")
        self.runc, self.name = ["runc", "--root", self.folder / "runc"], self.folder.name

    def start(self, without=(), **environment):
        service, spec = example_service(), json.loads((self.image / "bundle/config.json").read_text())
        capabilities = [f"CAP_{name}" for name in service["cap_add"] if name not in without]
        spec["root"]["path"] = str(self.image / "bundle/rootfs")
        spec["process"] |= {"terminal": False, "capabilities": dict.fromkeys(("bounding", "effective", "permitted"), capabilities),
                            "rlimits": [{"type": "RLIMIT_MEMLOCK", "hard": 1 << 23, "soft": 1 << 23}]}
        spec["process"]["env"] += [f"{name}={value}" for name, value in (service["environment"] | environment).items()]
        spec["linux"]["sysctl"] = {name: str(value) for name, value in service["sysctls"].items()}
        next(each for each in spec["linux"]["namespaces"] if each["type"] == "network")["path"] = "/run/netns/nw-oci-gate"
        spec["mounts"] += [{"source": str(self.folder / source), "destination": target, "options": ["bind", mode]} for source, target, mode in (
            ("etc", "/etc/neuwerk", "ro"), ("state", "/var/lib/neuwerk", "rw"), ("resolv.conf", "/etc/resolv.conf", "ro"))]
        (self.folder / "config.json").write_text(json.dumps(spec))
        with open(self.folder / "log", "w") as log:
            process = subprocess.Popen([*self.runc, "run", "--bundle", self.folder, self.name], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.addCleanup(self.stop, process, "KILL")
        return process

    def stop(self, process, signal):
        subprocess.run([*self.runc, "kill", self.name, signal], capture_output=True)
        process.wait(30)
        print((self.folder / "log").read_text())

    def test_a_hostname_rule_holds_across_restarts_and_a_stopped_container_forwards_nothing(self):
        for signal, exit_code in (("KILL", 137), ("TERM", 0)):
            process = self.start()
            check_hostname_rule(self.client, GATEWAY)
            built.run(*self.runc, "exec", self.name, *example_service()["healthcheck"]["test"][1:])
            self.assertIn("failover", built.run("ip", "netns", "exec", "nw-oci-gate", *MANUAL_REQUEST.split()))
            self.stop(process, signal)
            self.assertEqual((process.returncode, fetch(self.client, "example.net")), (exit_code, ""))

    def test_a_reload_applies_an_http_rule(self):
        self.start()
        check_hostname_rule(self.client, GATEWAY)
        self.policy.write_text(with_http_rule(self.policy.read_text()))
        built.run(*self.runc, "kill", self.name, "HUP")
        check_http_rule(self.client, GATEWAY)
        check_processes(lambda script: built.run("sh", "-c", script), json.loads(built.run(*self.runc, "state", self.name))["pid"])

    def test_a_wrong_setup_names_its_cause(self):
        for options, cause in (({"without": ["SYS_ADMIN"]}, "SYS_ADMIN"), ({"NEUWERK_GATEWAY": ""}, "set NEUWERK_GATEWAY"),
                               ({"NEUWERK_GATEWAY": "172.31.0.1"}, "in none of"), ({"NEUWERK_GATEWAY": "172.30.0.3"}, "another machine has"),
                               ({"NEUWERK_GATEWAY": "203.0.113.7"}, "second network")):
            self.assertEqual(self.start(**options).wait(30), os.EX_CONFIG)
            self.assertIn(cause, (self.folder / "log").read_text())


if __name__ == "__main__":
    main()
