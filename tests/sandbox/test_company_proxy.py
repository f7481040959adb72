"""Tests `neuwerkctl run` on a machine whose environment names Squid as its proxy."""
from lab.appliance import eventually, main
from lab.certificates import openssl
from lab.hosts import FAR, SERVER
from lab.origins import Origin, server_context
from lab.service import NAME, OTHER_NAME
from lab.squid import PASSWORD_SETTINGS, PORT, squid
from workstation import WorkstationTest, offered

SQUID_HOSTS = {"hosts": f"{FAR} {NAME} {OTHER_NAME}\n"}  # Only the proxy resolves these names.
TARGETS = [f"{scheme}://{name}" for name in (NAME, OTHER_NAME) for scheme in ("http", "https")]


def environment(proxy):
    return f"export http_proxy=http://{proxy}:{PORT} https_proxy=http://{proxy}:{PORT}"


class CompanyProxy(WorkstationTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.upstream.add("proxy.corp.test", SERVER)
        for origin in (Origin(cls.internet, 80), Origin(cls.internet, 443, server_context(cls.leaf))):
            cls.addClassCleanup(origin.close)

    def check_filtering(self, before):
        codes, summary = self.fetch(TARGETS, "--allow", NAME, before=before)
        self.assertEqual([code == 0 for code in codes], [True, True, False, False], summary)
        self.assertEqual(sorted(offered(summary)), [f"{OTHER_NAME}:443", f"{OTHER_NAME}:80"])

    def test_destinations_behind_it_are_filtered_however_it_is_named(self):
        for host, spellings in ((self.internet, ["proxy.corp.test", SERVER]), (self.machine, ["localhost", "127.0.0.1"])):
            with squid(host, "http_access allow all", SQUID_HOSTS):
                for spelling in spellings:
                    with self.subTest(spelling):
                        self.check_filtering(environment(spelling))

    def test_the_option_for_a_denied_name_has_the_port_of_the_request(self):
        self.enterContext(squid(self.internet, "http_access allow all", SQUID_HOSTS))
        self.addCleanup(Origin(self.internet, 8080).close)
        target, before = f"{OTHER_NAME}:8080", environment(SERVER)
        self.assertEqual(offered(self.fetch([f"http://{target}"], before=before)[1]), [target])
        self.assertEqual(self.fetch([f"http://{target}"], "--allow", target, before=before)[0], [0])

    def test_the_password_reaches_the_proxy_and_not_the_command(self):
        users = {"users": "ci:" + openssl("passwd", "-apr1", "p@ss-word")}
        log = self.enterContext(squid(self.internet, PASSWORD_SETTINGS, SQUID_HOSTS | users))
        before = environment("ci:p%40ss-word@proxy.corp.test")
        self.check_filtering(before)
        eventually(lambda: f"{NAME}:443 ci" in log.read_text(), "Squid has logged the user")
        self.assertNotIn("ss-word", self.shell("env; cat /proc/*/environ /proc/*/cmdline", before=before).stdout)

    def test_no_proxy_names_direct_servers_that_still_need_an_option(self):
        self.enterContext(squid(self.internet, "http_access deny all", SQUID_HOSTS))
        names = ["wiki.lan.test", "git.lan.test"]
        for name in names:
            self.upstream.add(name)
        codes, summary = self.fetch(names, "--allow", names[0], before=f"{environment(SERVER)} no_proxy=.lan.test")
        self.assertEqual((codes[0], offered(summary)), (0, [names[1]]))

    def test_an_allowed_proxy_is_called_open(self):
        self.enterContext(squid(self.internet, "http_access allow all", SQUID_HOSTS))
        codes, summary = self.fetch([f"-x {SERVER}:{PORT} https://{OTHER_NAME}"], "--allow", f"{SERVER}:{PORT}")
        self.assertEqual(codes, [0])
        self.assertIn("is a proxy, so allowing it opens every destination", summary)


if __name__ == "__main__":
    main()
