"""Follows the pages on hostnames, the history, troubleshooting, example policies, Terraform and monitoring on one appliance.

The numbered cases run in order, because each page continues from the one before.
"""
import json
import re
import subprocess
import unittest
from collections import defaultdict

from lab.appliance import eventually, main, shell
from lab.hosts import FAR, Host, TcpServer, echo
from lab.machine import ROOT
from lab.neighbourhood import CLIENT, Neighbourhood
from lab.reader import Reader, with_sections
from queries import GROUPING, LABEL, SELECTOR, all_queries

TIMEOUT_S = 120
UPSTREAM = "198.51.100.53"
CONTROL_PLANE = """cluster:
  bind: 127.0.0.1:9600
  role: control_plane
  control_plane: {address: "127.0.0.1:9443", tls: {enabled: true}}
"""
DATA_PLANE = """paths: {state: /var/lib/neuwerk/data-plane}
cluster:
  role: data_plane
  data_plane:
    address: 127.0.0.1:9443
    node_id: north
    tls:
      enabled: true
      cert_file: /var/lib/neuwerk/http-tls/node.crt
      key_file: /var/lib/neuwerk/http-tls/node.key
      ca_file: /var/lib/neuwerk/http-tls/ca.crt
"""


class Operations(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        around = cls.enterClassContext(Neighbourhood("ops"))
        cls.machine, cls.client = around.machine, around.client
        internet = Host(f"{around.prefix}-internet")
        shell(f"ip -n {internet.namespace} address add {UPSTREAM}/32 dev lo")
        upstream = cls.enterClassContext(subprocess.Popen(internet.command(
            "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--bind-interfaces",
            f"--listen-address={UPSTREAM}", "--local-ttl=3600", f"--address=/#/{FAR}",
            "--host-record=intranet.example.org,10.0.0.7",
            "--host-record=edge.cdn.test,198.51.100.11", "--cname=alias.example.org,edge.cdn.test"),
            stderr=subprocess.PIPE, text=True))
        cls.addClassCleanup(upstream.kill)
        cls.addClassCleanup(TcpServer(internet, 443, echo).close)
        assert "started" in upstream.stderr.readline()
        cls.run_command("systemctl start neuwerkd")
        eventually(lambda: cls.machine.type("neuwerkctl policy apply --yes policy.yaml").code == 0, "a policy", TIMEOUT_S)

    @classmethod
    def run_command(cls, words: str) -> str:
        answer = cls.machine.type(words, None, TIMEOUT_S)
        assert answer.code == 0, f"{words}: {answer.text}"
        return answer.text

    def follow(self, page: str, **options: dict) -> None:
        Reader(page, {"": self.machine, "client": self.client}, **options).follow()

    def await_ready(self) -> None:
        """Also waits for the newest policy: a write returns after two seconds even if it is not enforced yet."""
        def is_ready() -> bool:
            if self.machine.type("neuwerkctl ready").code:
                return False
            status = json.loads(self.run_command("neuwerkctl -o json policy status"))
            return status["revision"] == status["enforced_revision"]
        eventually(is_ready, "readiness", TIMEOUT_S)

    def await_finding(self, subject: str, attempt: str) -> None:
        def is_found() -> bool:
            self.client.type(attempt)
            return subject in self.run_command("neuwerkctl audit list")
        eventually(is_found, f"a finding for {subject}", TIMEOUT_S)

    def await_record(self, subject: str) -> None:
        eventually(lambda: subject in self.run_command("neuwerkctl history"), f"a record of {subject}", TIMEOUT_S)

    def restart_with(self, sections: str) -> None:
        config = self.machine.path("/etc/neuwerk/config.yaml")
        config.write_text(with_sections(config.read_text(), sections))
        self.run_command("systemctl restart neuwerkd")

    def resolve(self, name: str) -> str:
        return self.client.type(f"dig +timeout=20 @10.0.0.1 {name}").text

    def is_open(self, address: str, port: int) -> bool:
        question = f"neuwerkctl -o json explain --from {CLIENT} --to {address} --proto tcp --dport {port}"
        return json.loads(self.machine.type(question).text)["allowed"]

    def test_1_hostnames(self) -> None:
        self.follow("docs/policy/hostnames.md",
                    before={"2. Write the policy": self.await_ready, "3. Point the clients at the proxy": self.await_ready})
        self.assertFalse(self.is_open(FAR, 22))
        self.assertFalse(self.is_open("198.51.100.11", 443))
        self.assertIn("edge.cdn.test", self.resolve("alias.example.org"))
        self.assertTrue(self.is_open("198.51.100.11", 443), "an alias needs no rule for its target")
        loose = self.machine.type("sed 's/hosts: .example.com.,//' hostnames.yaml | neuwerkctl policy test -")
        self.assertEqual(loose.code, 3, f"the tests of the policy notice a rule without its names: {loose.text}")

    def test_2_history(self) -> None:
        self.addCleanup(self.run_command, f"neuwerkctl client label {CLIENT} ''")  # The other pages show no label.
        self.follow("docs/operate/history.md",
                    before={"neuwerkctl history --client 10.0.0.2 --since 1h": lambda: self.await_record("tracker.example.net")})
        self.assertIn("tracker.example.net", self.machine.path("week.csv").read_text())
        self.await_ready()

    def test_2_troubleshooting(self) -> None:
        self.await_finding("downloads.example.net", "dig downloads.example.net")
        self.await_finding("198.51.100.20:443", "curl --max-time 1 https://198.51.100.20/")
        self.follow("docs/operate/troubleshooting.md", before={
            "1. Look in the history": lambda: self.await_record("198.51.100.20"),
            "2. Check the appliance": self.await_ready,
            "neuwerkctl history --client 10.0.0.2 --verdict denied --port 443 --name other.example.net":
                lambda: self.await_record("other.example.net")})
        self.assertIn("dns.allow_private_answers", self.resolve("intranet.example.org"))
        self.await_finding("tls_deny", f"curl --max-time 1 --resolve other.test:80:{FAR} https://other.test:80/")

    def test_3_the_table_of_patterns(self) -> None:
        page = (ROOT / "docs/policy/dns.md").read_text().partition("## Entries")[2].partition("\n## ")[0]
        rows = re.findall(r"^\| `'?(.+?)'?` \|[^|]+\|([^|]+)\|([^|]+)\|$", page, re.MULTILINE)
        self.assertGreaterEqual(len(rows), 5)
        groups = [{"id": f"row{number}", "mode": "enforce", "sources": {"ips": [f"10.0.0.{number}"]},
                   "rules": [{"id": "name", "action": "allow", "match": {"hosts": [row[0]]}}]}
                  for number, row in enumerate(rows, 10)]
        self.machine.path("patterns.json").write_text(json.dumps({"source_groups": groups}))
        self.run_command("neuwerkctl policy apply --yes patterns.json")
        self.await_ready()
        for number, (pattern, matching, others) in enumerate(rows, 10):
            for name in re.findall(r"`(.+?)`", matching + others):
                answer = json.loads(self.run_command(f"neuwerkctl -o json dns explain --from 10.0.0.{number} {name}"))
                self.assertEqual(answer["allowed"], f"`{name}`" in matching, (pattern, name))

    def test_4_policy_examples(self) -> None:
        """`tests:` cannot cover hostname rules, so each example is also applied."""
        self.follow("docs/policy/examples.md",
                    before={"neuwerkctl dns explain --from 10.0.0.2 git.example.com": self.await_ready})
        for file, allowed, denied in (("ci.yaml", "npm.packages.example.com", "example.net"),
                                      ("office.yaml", "example.org", "www.paste.example.net"),
                                      ("servers.yaml", "api.payments.example.com", "payments.example.com")):
            with self.subTest(file):
                self.assertEqual(self.run_command(f"neuwerkctl policy validate {file}"), f"{file}: valid\n")
                self.run_command(f"neuwerkctl policy apply --yes {file}")
                self.await_ready()
                self.assertIn("NXDOMAIN", self.resolve(denied))
                self.assertIn(FAR, self.resolve(allowed))
                self.assertEqual([self.is_open(FAR, 443), self.is_open(FAR, 22)], [True, False])

    def test_5_terraform(self) -> None:
        """Sends the provider's request with the three files that the page creates."""
        self.follow("docs/operate/terraform.md",
                    elsewhere={f"terraform {verb}": "Debian has neither Terraform nor the provider" for verb in ("init", "apply")})
        policy = json.loads(self.machine.path("policy.json").read_text())
        self.machine.path("request.json").write_text(json.dumps({"name": "site", "mode": "enforce", "policy": policy}))
        before = json.loads(self.run_command("neuwerkctl -o json policy get"))
        record = json.loads(self.run_command('curl -sS --fail-with-body --cacert ca.crt --oauth2-bearer "$(cat token)" -X PUT '
                                             "--json @request.json https://127.0.0.1:8443/api/v1/policies/by-name/site"))
        self.assertEqual(record["policy"], before)
        self.assertNotIn("match_dns_binding", policy)

    def scrape(self, awaited: str, address: str = "10.0.0.1") -> str:
        def attempt() -> str:
            page = self.machine.type(f"curl --silent http://{address}:8080/metrics").text
            return page if f"\n{awaited}" in page else ""
        return eventually(attempt, awaited, TIMEOUT_S)

    def test_6_monitoring(self) -> None:
        self.machine.path("open.json").write_text(json.dumps({"default_policy": "allow", "source_groups": []}))
        self.run_command("neuwerkctl policy apply open.json")
        self.client.type(f"curl --max-time 1 http://{FAR}/")  # Under a hosts rule, the proxy would carry it, without a flow.
        pages = self.scrape('dp_flow_opens_total{proto="tcp"', "127.0.0.1")
        self.follow("docs/operate/monitoring.md",
                    before={"curl --silent http://10.0.0.1:8080/metrics | grep ^node_ready": self.await_ready},
                    elsewhere={"promtool check config prometheus.yml": "monitoring_test.py runs it",
                               "promtool test rules alerts_test.yaml": "monitoring_test.py runs it"})
        self.run_command("neuwerkctl cluster token create --kid k1")
        self.restart_with(CONTROL_PLANE)
        pages += self.scrape("dist_streams") + self.scrape("cluster_losses_survived") + self.scrape("dataplane_up 1")
        self.restart_with(DATA_PLANE)
        self.check_queries(pages + self.scrape("dist_connected"))

    def check_queries(self, pages: str) -> None:
        """Each metric, label and label value of the alerts and the dashboard is exported in some role."""
        exported = defaultdict(set, up=set())  # Prometheus adds `up`, and the labels `job` and `instance`.
        for metric, labels in re.findall(r"^(\w+)(.*)", pages, re.MULTILINE):
            exported[metric].update(LABEL.findall(labels))
        # A failure reason has no series until it occurs.
        documented = re.search(r"^\| `dns_queries_total`.*", (ROOT / "docs/reference/metrics.md").read_text(), re.MULTILINE)
        exported["dns_queries_total"].update(("reason", word) for word in re.findall(r"`(\w+)`", documented[0]))
        for query in (each for each in all_queries() if "pair_" not in each):  # tests/pair/test_setup.py has a pair.
            grouped = set(re.findall(r"\w+", " ".join(GROUPING.findall(query)))) - {"job", "instance"}
            for metric, labels in SELECTOR.findall(query):
                with self.subTest(query):
                    self.assertTrue(metric in exported, f"{metric} is not exported")
                    selected = {(label, value) for label, values in LABEL.findall(labels) for value in values.split("|")
                                if label not in ("job", "instance")}
                    self.assertEqual(selected - exported[metric], set())
                    self.assertEqual(grouped - {label for label, _ in exported[metric]}, set())


if __name__ == "__main__":
    main()
