"""Reads each output format with another project's parser, while the policy has text that means something in those formats."""
import datetime
import json
import os
import subprocess
import unittest.mock

import yaml

from lab.alerts import PROMTOOL
from lab.appliance import Appliance, LiveTest, eventually, main, policy_of, rule

WORDS = ["no", "No", "NO", "True", "OFF", "Null", "~", "y", "=", "<<", "1e3", "1_000", "0o17", "017", "0x1f", "1:30", "2027-01-08", ".inf", "", " a ",
         "- a", "a: b", "#a", "*a", "%a", "k" * 1100]
CHARACTERS = "\"'\\\t\r\n\x1b\x7f\x85\x9f\xa0ü\u2028\u202e\ufeff\ufffe\uffff😀"
NOTE = {"words": WORDS, "keys": dict.fromkeys([*WORDS, CHARACTERS], 1), "text": CHARACTERS, "numbers": [0.5, 1e100, 1e-7, -3, 1 << 53],
        "empty": [[], {}, [[]], [{}]]}
RULE_ID, MESSAGE = 'a "rule" \\ ü', 'say "no": %M {} \\ ü'
POLICY = policy_of(rule(RULE_ID, "deny", proto="tcp", dst_ports=[443], tls={"sni": ["a.example"]}) | {"x-note": NOTE})
POLICY["source_groups"][0]["id"] = GROUP = 'a "group" \\ ü'
PROMTOOL_STYLE_ADVICE = 3  # Its exit code for a page that it has parsed, but whose names it would choose differently.


class Formats(LiveTest):
    @classmethod
    def make(cls):
        cls.enterClassContext(unittest.mock.patch.dict(os.environ, NEUWERK_LOG_FORMAT="json"))
        return Appliance("formats")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.appliance.ctl("policy", "apply", "-", "--yes", "--message", MESSAGE, input=json.dumps(POLICY))

    def printed(self, output_format, *words):
        done = subprocess.run(self.appliance.ctl_words("-o", output_format, *words), capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_yaml_and_json_lines_say_the_same_as_json(self):
        for words in (["policy", "get"], ["policy", "rule", "get", GROUP, RULE_ID], ["policy", "history"], ["policy", "schema"], ["feed", "catalogue"]):
            with self.subTest(" ".join(words)):
                expected = json.loads(self.printed("json", *words))
                self.assertEqual(yaml.safe_load(self.printed("yaml", *words)), expected)
                lines = [json.loads(line) for line in self.printed("jsonl", *words).splitlines()]
                self.assertEqual(lines, expected if isinstance(expected, list) else [expected])

    def test_the_yaml_of_a_rule_has_its_note_and_can_be_written_again(self):
        for output_format in ("table", "yaml"):
            with self.subTest(output_format):
                text = self.printed(output_format, "policy", "rule", "get", GROUP, RULE_ID)
                self.assertEqual(yaml.safe_load(text)["x-note"], NOTE)
                self.appliance.ctl("policy", "rule", "set", GROUP, RULE_ID, "-", "--yes", input=text.decode())
                self.assertEqual(self.appliance.ctl("policy", "rule", "get", GROUP, RULE_ID)["x-note"], NOTE)

    def test_every_log_line_of_every_process_is_json_with_a_time(self):
        def lines():
            return [json.loads(line) for line in self.appliance.log().splitlines()]
        eventually(lambda: {line["program"] for line in lines()} >= {"neuwerkd", "neuwerk-dataplane", "neuwerk-proxy"}, "all have written")
        for line in lines():
            self.assertIsNotNone(datetime.datetime.fromisoformat(line["time"]).tzinfo)

    @unittest.skipUnless(os.access(PROMTOOL, os.X_OK) or os.environ.get("CI") == "true", "needs promtool")
    def test_prometheus_parses_the_metrics(self):
        page = eventually(lambda: "a \\\"group" in (page := self.appliance.http("/metrics")[1]) and page, "a label has the group")
        done = subprocess.run([PROMTOOL, "check", "metrics"], input=page, capture_output=True, text=True, check=False)
        self.assertIn(done.returncode, (0, PROMTOOL_STYLE_ADVICE), done.stderr)


if __name__ == "__main__":
    main()
