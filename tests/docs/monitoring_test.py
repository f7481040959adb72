"""Checks the alert rules and the dashboard with promtool. test_operations.py compares them with a running appliance."""
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from lab.pages import File, steps_of
from queries import GROUPING, MONITORING, ROOT, SELECTOR, alerts, all_queries, dashboard_queries

PAGE = ROOT / "docs/operate/monitoring.md"
PROMTOOL = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "neuwerk" / "promtool"
ALWAYS_ZERO = r"dp_tls_decisions_total|pending_tls|dhcp_lease_|neuwerk_threat_enrichment_|rocksdb_num_"


class Files(unittest.TestCase):
    def test_each_alert_fires_in_a_test_and_is_documented(self) -> None:
        tests = (MONITORING / "alerts_test.yaml").read_text()
        firing = re.findall(r"alertname: (\w+)\s+eval_time: \w+\s+exp_alerts:\s+- exp_labels", tests)
        self.assertEqual(set(firing), set(alerts()))
        self.assertEqual(re.findall(r"^\| `(Neuwerk\w+)`", PAGE.read_text(), re.MULTILINE), list(alerts()))

    def test_a_live_test_sees_each_alert_fire(self) -> None:
        sources = "".join(test.read_text() for test in ROOT.glob("tests/*/test_*.py"))
        self.assertEqual(set(re.findall(r'await_alert\([^,]+, "(\w+)"', sources)), set(alerts()))

    def test_no_query_uses_a_constant(self) -> None:
        for query in all_queries():
            self.assertNotRegex(query, ALWAYS_ZERO)

    def test_each_metric_is_limited_to_the_job(self) -> None:
        """Other programs also export names such as http_requests_total."""
        for query in all_queries():
            for _, labels in SELECTOR.findall(query):
                self.assertRegex(labels, r"\bjob\b", query)
            rest = GROUPING.sub("", SELECTOR.sub("", query))
            self.assertNotRegex(rest, r"\b(?!(?:and|or|unless)\b)[a-z]\w*\b(?!\s*\()", f"a metric without labels in {query}")


@unittest.skipUnless(os.access(PROMTOOL, os.X_OK) or os.environ.get("CI") == "true",
                     "needs promtool, which scripts/install-deps could not fetch")
class Promtool(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(MONITORING, self.folder, dirs_exist_ok=True)

    def promtool(self, *words: str) -> str:
        done = subprocess.run([PROMTOOL, *words], cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_alerts_fire_and_resolve(self) -> None:
        self.promtool("test", "rules", "alerts_test.yaml")

    def test_the_configuration_of_the_page_loads_all_rules(self) -> None:
        [config] = [step for step in steps_of(PAGE) if isinstance(step, File) and step.name == "prometheus.yml"]
        (self.folder / config.name).write_text(config.text)
        self.assertIn(f" {len(alerts())} rules found", self.promtool("check", "config", config.name))

    def test_the_queries_of_the_dashboard_are_valid(self) -> None:
        rules = [{"record": f"query_{number}", "expr": query} for number, query in enumerate(dashboard_queries())]
        (self.folder / "rules.json").write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
        self.promtool("check", "rules", "rules.json")


if __name__ == "__main__":
    unittest.main(verbosity=2)
