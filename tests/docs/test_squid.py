"""Follows the guide for users of Squid, with real Squid as the parent proxy."""
import unittest

from lab.appliance import eventually, main
from lab.certificates import openssl
from lab.hosts import Host
from lab.neighbourhood import Neighbourhood
from lab.reader import Reader
from lab.squid import PASSWORD_SETTINGS, squid

TIMEOUT_S = 120
CURL, LOG = "curl -sS -x 10.0.0.1:3128 http://api.example.com", "/var/log/neuwerk/events.jsonl"


class ComingFromSquid(unittest.TestCase):
    def test_the_guide(self) -> None:
        around = self.enterContext(Neighbourhood("squid"))
        parent_log = self.enterContext(squid(Host(f"{around.prefix}-internet"), PASSWORD_SETTINGS,
                                             {"hosts": "198.51.100.10 api.example.com\n", "users": "site:" + openssl("passwd", "-6", "secret")}))

        def until(words):
            return lambda: eventually(lambda: around.machine.type(words, None, TIMEOUT_S).code == 0, words, TIMEOUT_S)

        def await_parent():
            eventually(lambda: around.client.type(f"{CURL}/") and " site" in parent_log.read_text(), "the parent is used", TIMEOUT_S)
        until("echo secret >password.txt && systemctl start neuwerkd && neuwerkctl policy apply --yes policy.yaml")()
        Reader("docs/migrate/squid.md", {"": around.machine, "client": around.client}, before={
            "Try it": until("curl -s 127.0.0.1:8080/metrics | grep '^proxy_up 1'"), f"{CURL}/through-parent": await_parent,
            f"jq -c '[.source_address, .method, .hostname, .path, .status, .rule_name]' {LOG}": until(f"grep SETUP {LOG}")}).follow()


if __name__ == "__main__":
    main()
