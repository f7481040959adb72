"""Runs real package managers outside and inside `neuwerkctl run`, on machines with different network settings."""
import re
import shutil
import subprocess
from pathlib import Path

from lab import ipv6
from lab.appliance import ROOT, eventually, main
from lab.hosts import FAR, SERVER
from lab.squid import PORT, squid
from registries import publish_all, serve_files
from workstation import CURL, OWN_ETC, WorkstationTest, offered, replace

DOMAIN, SHORT_NAMES = ".origin.test", ("files", "git", "index", "registry")
HOSTS = FILES, GIT, _, REGISTRY = [name + DOMAIN for name in SHORT_NAMES]
SSH = "ssh" + DOMAIN
CLIENTS = ["pip", "uv", "npm", "git-https", "git-ssh", "go", "maven", "apt"]
TRUST = """export PIP_CERT=$SSL_CERT_FILE GIT_SSL_CAINFO=$SSL_CERT_FILE NODE_EXTRA_CA_CERTS=$SSL_CERT_FILE
    export JAVA_TOOL_OPTIONS="-Djavax.net.ssl.trustStore=$PWD/trust.p12 -Djavax.net.ssl.trustStorePassword=public\""""
PREPARE = """keytool -importcert -noprompt -file root.crt -keystore trust.p12 -storepass public
    dropbearkey -t ed25519 -f host-key; ssh-keygen -qt ed25519 -N '' -f ssh-key; chown daemon ssh-key
    install -Dm 600 ssh-key.pub home/.ssh/authorized_keys"""
NO_RESOLVER = "nameserver 127.0.0.99\n"


def allowing(*destinations):
    return [f"--allow={each}" for each in destinations]


class RealClients(WorkstationTest):
    has_ipv6, further_names = True, SHORT_NAMES

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        web = cls.folder / "web"
        publish_all(web, FILES)
        subprocess.run(["sh", "-ec", PREPARE], cwd=cls.folder, check=True, capture_output=True)
        (cls.folder / "bin").mkdir()
        shutil.copy(ROOT / "build/python/bin/uv", cls.folder / "bin")
        shutil.copy(Path(__file__).with_name("install.sh"), cls.folder)
        for name in ("go", "node", "npm", "mvn"):
            (cls.folder / "bin" / name).symlink_to(shutil.which(name))
        for name in [*HOSTS, "other" + DOMAIN]:
            cls.upstream.add(name, FAR)  # All names share it, as on a content delivery network.
        cls.enterClassContext(serve_files(cls.internet, web, 80))
        cls.enterClassContext(serve_files(cls.internet, web, 443, cls.leaf))

    def setUp(self):
        super().setUp()
        self.etc = self.own_etc()
        self.start_server(self.internet, 22, "unshare", "-m", "sh", "-ec",
                          f"cd {self.folder}; mount -n --bind home /root; exec dropbear -Fs -r host-key -P dropbear.pid")

    def install(self, terminal, suffix=DOMAIN):
        output = terminal.ask(f"./install.sh '{suffix}'")
        self.assertEqual(output.split(), CLIENTS, output)

    def compare(self, variables="", change=lambda _terminals: None):
        before = f"{OWN_ETC}; {TRUST} {variables}"
        inside = self.terminal(*allowing(FILES, f"{GIT}:22", *HOSTS), before=before)
        terminals = [self.terminal_outside(before=before), inside]
        change(terminals)
        for terminal in terminals:
            self.install(terminal)
        self.assertEqual(inside.finish(), "")

    def test_names_in_the_hosts_file(self):
        (self.etc / "resolv.conf").write_text("nameserver 127.0.0.53\n")
        self.start_resolver(self.machine, "127.0.0.53", {})
        (self.etc / "hosts").write_text(f"127.0.0.1 localhost\n{FAR} {' '.join(HOSTS)}\n")
        self.compare()

    def test_search_domains(self):
        self.start_resolver(self.machine, "127.0.0.53", dict.fromkeys(HOSTS, FAR))
        (self.etc / "resolv.conf").write_text("nameserver 127.0.0.53\nsearch first.test origin.test\noptions ndots:5\n")
        allowed, before = allowing(FILES, "git:22", *SHORT_NAMES), f"{OWN_ETC}; {TRUST}"
        self.install(self.terminal_outside(before=before), "")
        terminal = self.terminal(*allowed, before=before)
        self.assertRegex(terminal.ask("./install.sh ''"), r"(?s)^pip\s+uv\s+npm\s+git-https\s+git-ssh\s+go\s.*Could not transfer artifact.*apt\s*$")
        self.assertEqual(offered(terminal.finish()), [f"{FAR}:443"])  # Java sends no server name for a name without a dot.
        terminal = self.terminal(*allowed, *allowing(f"{FAR}:443"), before=before)
        self.install(terminal, "")
        self.assertEqual(terminal.finish(), "")

    def test_a_resolver_and_servers_with_ipv6_only(self):
        self.start_resolver(self.internet, ipv6.FAR, dict.fromkeys(HOSTS, ipv6.FAR))
        (self.etc / "resolv.conf").write_text(f"nameserver {ipv6.FAR}\n")
        self.compare()

    def test_a_new_address_and_a_replaced_resolver_file(self):
        def join_network(terminals):
            ipv6.ip(self.machine, "address add 203.0.113.77/32 dev lo")
            ipv6.ip(self.machine, f"route add {FAR} via {SERVER} src 203.0.113.77")
            self.addCleanup(ipv6.ip, self.machine, "address del 203.0.113.77/32 dev lo")
            replace(self.etc / "resolv.conf", f"nameserver {FAR}\n")
            eventually(lambda: all(each.fetch(FILES) == 0 for each in terminals), "the new resolver answers")
        (self.etc / "resolv.conf").write_text(NO_RESOLVER)
        self.compare(change=join_network)

    def test_a_company_proxy_without_dns(self):
        self.enterContext(squid(self.internet, "http_access allow all", {"hosts": f"{FAR} {' '.join(HOSTS)}\n"}))
        (self.etc / "resolv.conf").write_text(NO_RESOLVER)
        self.compare(variables=f"http_proxy=http://{SERVER}:{PORT} https_proxy=http://{SERVER}:{PORT}")

    def test_the_learned_policy_is_enough_and_opens_nothing_else(self):
        terminal = self.terminal("--learn", "learned.yaml", before=TRUST)
        self.install(terminal)
        terminal.finish()
        self.assertEqual({*re.findall(r"[\w.]+test:\d+", (self.folder / "learned.yaml").read_text())},
                         {f"{GIT}:22", f"{REGISTRY}:80", *(f"{name}:443" for name in HOSTS)})
        terminal = self.terminal("--policy", "learned.yaml", before=TRUST)
        self.install(terminal)
        terminal.ask(f"{CURL} https://other{DOMAIN}")
        self.assertEqual(offered(terminal.finish()), [f"other{DOMAIN}"])

    def test_a_wildcard_with_ports_is_enough(self):
        terminal = self.terminal(*allowing(f"*{DOMAIN}:443", f"{GIT}:22", f"{REGISTRY}:80"), before=TRUST)
        self.install(terminal)
        self.assertEqual(terminal.finish(), "")

    def test_ssh_on_port_443_passes_under_a_name_and_under_a_wildcard(self):
        address = "192.0.2.22"  # The web server has the port at every other address.
        self.upstream.add(SSH, address)
        ipv6.ip(self.internet, f"address add {address}/32 dev lo")
        self.internet.run("nft", f"add table ip ssh; add chain ip ssh in {{ type nat hook prerouting priority dstnat; }}; "
                                 f"add rule ip ssh in ip daddr {address} tcp dport 443 dnat to {address}:22", check=True)
        command = f"ssh -F none -i ssh-key -o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no -o BatchMode=yes -p 443 root@{SSH} echo welcome"
        for allowed in (SSH, f"*{DOMAIN}"):
            done = self.shell(command, *allowing(f"{allowed}:443"))
            self.assertEqual(done.stdout, "welcome\n", done.stderr)

    def test_every_client_trusts_the_temporary_ca(self):
        requests = [f"{method}=https://{name}/*" for name in HOSTS for method in ("GET", "HEAD")]
        self.install(self.terminal(*allowing(f"{GIT}:22", f"{REGISTRY}:80", *requests)))


if __name__ == "__main__":
    main()
