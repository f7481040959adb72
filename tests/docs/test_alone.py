"""Follows the README and the guides that need one running appliance and have no test of their own."""
import re
import shutil
import unittest

from guides import for_one_appliance
from lab.appliance import eventually, main
from lab.machine import BUILD, ROOT
from lab.neighbourhood import Neighbourhood
from lab.reader import Reader, pages


class Alone(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        around = cls.enterClassContext(Neighbourhood("alone"))
        cls.machine, cls.hosts = around.machine, {"": around.machine, "client": around.client, "workstation": around.client}
        cls.run_all("systemctl start neuwerkd", "neuwerkctl policy apply policy.yaml",
                    "mkdir ~/initial && cp policy.yaml /etc/neuwerk/config.yaml ~/initial/")

    @classmethod
    def run_all(cls, *commands: str) -> None:
        for words in commands:
            answer = cls.machine.type(words)
            assert answer.code == 0, answer.text

    def reset(self) -> None:
        """Restores the first configuration and policy, so that no page depends on the page before it."""
        self.run_all("rm -rf ~/.config/neuwerk; neuwerkctl policy confirm >/dev/null 2>&1; cp ~/initial/policy.yaml .",
                     "cmp -s {~/initial,/etc/neuwerk}/config.yaml || "
                     "{ cp ~/initial/config.yaml /etc/neuwerk/ && systemctl restart neuwerkd; }",
                     "neuwerkctl policy apply --yes policy.yaml")

    def prepare_workstation(self) -> None:
        """The reader installs neuwerkctl on a client, and copies the token and the CA certificate to it."""
        workstation = self.hosts["workstation"]
        self.assertEqual(workstation.type(f"ln -sf {BUILD}/bin/neuwerkctl /usr/local/bin/").code, 0)
        for name in ("token", "/var/lib/neuwerk/http-tls/ca.crt"):
            shutil.copy(self.machine.path(name), workstation.path("."))

    def check_readme_policy(self) -> None:
        """A loose binding would open the port to every address, and a careless pattern would allow similar names."""
        names = ("api.example.com.example.net", "myapi.example.com", "api-example.com")
        for question in ("explain --to 198.51.100.10 --proto tcp --dport 443", *(f"dns explain {name}" for name in names)):
            self.assertIn("DENIED", self.machine.type(f"neuwerkctl {question} --from 10.0.0.2").text)

    def somebody_uses_the_old_service(self) -> None:
        self.hosts["client"].type("curl --silent --max-time 3 http://198.51.100.10:8000/")
        eventually(lambda: "old-service" in self.machine.type("neuwerkctl audit list").text, "a finding", 20)

    def test_readme_and_pages_about_one_appliance(self) -> None:
        reader_options = {
            "README.md": {"elsewhere": {
                "./scripts/demo": "it builds the programs and makes its own namespaces",
                "./scripts/test": "it runs this test",
                "neuwerkctl run --allow example.com -- curl --silent --show-error --head http://example.net/":
                    "pages_test.py finds it with its output in the quick start, which has its own test",
            }, "before": {"neuwerkctl dns explain --from 10.0.0.2 api.example.com": self.check_readme_policy}},
            "docs/policy/changes.md": {
                "before": {"Review the findings": self.somebody_uses_the_old_service},
                "instead": {"REVISION": "neuwerkctl policy history | awk '/no direct mail/ {print $1; exit}'"},
            },
            "docs/policy/kubernetes.md": {
                "elsewhere": dict.fromkeys(("kubectl apply -f /usr/share/doc/neuwerk/examples/kubernetes-rbac.yaml",
                                            "kubectl -n neuwerk create token neuwerk --duration 2160h >east.token"),
                                           "tests/sets/test_kubernetes.py has an API server"),
                "before": {"Connect a cluster": lambda: self.run_all("echo token >east.token; cat /var/lib/neuwerk/http-tls/ca.crt >east.crt")},
            },
            "docs/secure/tokens.md": {
                "before": {"Connect from your workstation": self.prepare_workstation},
                "instead": {"TOKEN_ID": "neuwerkctl -o json token list terraform | jq -r '.[0].id'",
                            "OLD_KID": "neuwerkctl -o json auth key list | jq -r '.[0].kid'"},
            },
        }
        self.assertLessEqual(set(reader_options), set(for_one_appliance()))
        for page in for_one_appliance():
            with self.subTest(page):
                Reader(page, self.hosts, **reader_options.get(page, {})).follow()
            self.reset()

    def test_commands_inside_sentences_are_ones_that_neuwerkctl_knows(self) -> None:
        """The commands run without a daemon, and exit code 2 means a usage error.

        A bare command name may lack its arguments, or the terminal on which it would ask for them.
        """
        said = {(str(page.relative_to(ROOT)), re.sub(r"<[^>]*>", "X", words).replace("REVISION", "1"))
                for page in pages()
                for words in re.findall(r"`(neuwerkctl [a-z][^`…|>]*)`", page.read_text())}
        self.assertGreater(len(said), 15)
        self.machine.path("asked").write_text("".join(f"{page}: {words}\n" for page, words in sorted(said)))
        wrong = self.machine.type("""export NEUWERK_SOCKET=/nowhere; while read -r page words; do
            said=$(bash -c "$words" 2>&1 </dev/null) || [ $? != 2 ] || grep -qE 'missing|without a terminal' <<<"$said" ||
                echo "$page $words"
            done <asked""", patience_s=300)
        self.assertEqual(wrong.text, "")


if __name__ == "__main__":
    main()
