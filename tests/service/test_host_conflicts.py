"""Tests the appliance beside a container bridge, a host firewall and the proxy of its previous start."""
from lab.appliance import BINARIES, eventually, main
from lab.dns_proxy import PROXY
from lab.hosts import FAR
from lab.service import NAME, ServiceTest, intercept

FIREWALL = """table inet filter {
    chain input { type filter hook input priority 0; policy drop; iif lo accept; meta l4proto ipv6-icmp accept; ct state established accept; tcp dport 3128-3129 accept; }
}"""


class HostConflicts(ServiceTest):
    name = "conflicts"
    proxy = {"port": 3128}

    def config_check(self):
        return self.appliance.gate.run(BINARIES / "neuwerkd", "--config", self.appliance.write_config(), "config", "check", check=True).stdout

    def test_a_bridge_and_a_firewall_are_named_with_their_remedies(self):
        run = self.appliance.gate.run
        run("sh", "-c", "ip link add docker0 up type bridge && ip address add 172.17.0.1/16 dev docker0", check=True)
        run("nft", "-f", "-", input=FIREWALL, check=True)
        self.addCleanup(run, "sh", "-c", "nft flush ruleset; ip link delete docker0")
        self.enforce(intercept("all"))
        eventually(lambda: "block intercepted" in self.appliance.log(), "a warning in the log")
        for said in (self.config_check(), self.appliance.ctl_run("status").stdout):
            for words in ("{interface: docker0, side: inside}", "block the DNS proxy", "block intercepted", "`iifname inside accept`"):
                self.assertIn(words, said)
            self.assertNotIn("block proxy.port", said)
        (self.folder / "no-login-link").touch()
        setup = run(BINARIES / "neuwerkd", "--config", self.folder / "new.yaml", "setup", "--inside", "inside", "--outside", "outside", "--yes")
        self.assertRegex(setup.stdout + setup.stderr, "(?s)behind docker0.*block the DNS proxy")
        run("nft", "add rule inet filter input iifname inside accept", check=True)
        self.assertNotIn("firewall", self.config_check())
        self.assertIn("hello", self.curl(f"https://{NAME}/").stdout)

    def test_a_later_firewall_fails_readiness_once_it_has_cost_a_connection(self):
        run = self.appliance.gate.run
        self.enforce(intercept("all"))
        eventually(lambda: "host firewall" not in self.appliance.http("/ready")[1], "no warning")
        run("nft", "-f", "-", input=FIREWALL, check=True)
        self.addCleanup(run, "nft", "flush", "ruleset")
        eventually(lambda: "block intercepted" in self.appliance.http("/ready")[1], "a warning, without a policy write", 10)
        self.appliance.await_ready()
        self.assertRaises(TimeoutError, self.dial, timeout_s=1.5)
        eventually(lambda: "do not reach the proxy: the host firewall" in (self.readiness()["detail"] or ""), "the fault")
        self.assertEqual(self.appliance.http("/ready")[0], 503)
        run("nft", "add rule inet filter input iifname inside accept", check=True)
        self.appliance.await_ready()

    def test_the_next_start_serves_a_changed_proxy_port(self):
        def serves(port):
            return "hello" in self.curl(f"http://{FAR}/", "--proxy", f"http://{PROXY}:{port}", address=None).stdout
        self.enforce(default="allow")
        eventually(lambda: serves(3128), "the old port")
        self.appliance.stop()
        self.appliance.config["proxy"]["port"] = 3129
        self.appliance.start()
        eventually(lambda: serves(3129), "the new port")


if __name__ == "__main__":
    main()
