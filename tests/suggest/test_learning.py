"""Runs real curl, git, pip and apt in audit mode, applies the suggested rules, and enforces them."""
import functools
import hashlib
import shlex
import ssl
import threading
import zipfile
from http.server import SimpleHTTPRequestHandler

from advisor import AUDITED
from lab.appliance import eventually, main
from lab.certificates import self_signed
from lab.dns_proxy import NEIGHBOUR, NXDOMAIN, PROXY, NamesTest, fresh_address, with_proxy
from lab.real_programs import CLIENT_TIMEOUT_S, DualStackServer, confined, tool

CURL = "curl -q -fsS --cacert web.crt"
CDN, FORGE, LITERAL = fresh_address(), fresh_address(), fresh_address()
CLIENTS = [
    f"{CURL} https://api.shop.test/hello | grep -q hello",
    f"{CURL} http://{LITERAL}:8080/hello | grep -q hello",
    "git -c http.sslCAInfo=web.crt clone -q https://git.forge.test:8443/repo/.git out/repo && git -C out/repo log -1",
    "/usr/bin/python3 -m pip download -q --no-cache-dir --disable-pip-version-check --cert web.crt -d out "
    "--index-url https://index.python.test/simple demo && test -s out/demo-1-py3-none-any.whl",
    "export APT_CONFIG=$HOME/apt.conf; mkdir -p out/lists/partial; cd out; apt-get -qq update && apt-get -qq download demo && test -s demo_1_all.deb",
]


class Files(SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


def publish(folder):
    """Writes a file, a Git repository, a Python index and a Debian repository to `folder`/www."""
    control = "Package: demo\nVersion: 1\nArchitecture: all\nMaintainer: test\nDescription: demo\n"
    for name, content in {
        "www/hello": "hello", "demo/DEBIAN/control": control, "resolv.conf": f"nameserver {PROXY}\n",
        "www/simple/demo/index.html": '<!DOCTYPE html><a href="https://files.python.test/demo-1-py3-none-any.whl">demo</a>',
        "apt/sources.list": "deb [trusted=yes] http://deb.mirror.test:8080/ ./\n",
        "apt.conf": f'Dir::Etc "{folder}/apt"; Dir::State "{folder}/out"; Dir::Cache "{folder}/out"; Dir::State::status "/dev/null";',
    }.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content)
    self_signed(folder, "web", "*.shop.test", "*.forge.test", "*.python.test", subject="/CN=cdn")
    for command in ("git init -q www/repo", "git -C www/repo -c user.name=test -c user.email=test@forge.test commit -qm first --allow-empty",
                    "git -C www/repo update-server-info", "dpkg-deb --nocheck -b demo www/demo.deb"):
        tool(folder, f"env -i PATH=/usr/bin {command}")
    package = (folder / "www/demo.deb").read_bytes()
    (folder / "www/Packages").write_text(f"{control}Filename: demo.deb\nSize: {len(package)}\nSHA256: {hashlib.sha256(package).hexdigest()}\n")
    with zipfile.ZipFile(folder / "www/demo-1-py3-none-any.whl", "w") as wheel:
        wheel.writestr("demo-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: demo\nVersion: 1\n")
        wheel.writestr("demo-1.dist-info/WHEEL", "Wheel-Version: 1.0\n")


class Learning(NamesTest):
    @classmethod
    def make(cls):
        return with_proxy("learning")

    def setUp(self):
        self.folder = self.appliance.directory / "clients"
        publish(self.folder)
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(self.folder / "web.crt", self.folder / "web.key")
        for port in (443, 8443, 8080):
            with self.appliance.internet.entered():
                server = self.enterContext(DualStackServer(("::", port), functools.partial(Files, directory=self.folder / "www")))
            if port != 8080:
                server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.addCleanup(server.shutdown)
        for name in ("api.shop.test", "other.shop.test", "index.python.test", "files.python.test", "deb.mirror.test"):
            self.upstream.add(name, CDN)
        self.upstream.add("git.forge.test", FORGE)
        self.upstream.add("idle.shop.test")

    def run_clients(self):
        for command in CLIENTS:
            done = self.appliance.client.run(*confined(self.folder, "sh", "-c", f"rm -rf out; {command}"), timeout=CLIENT_TIMEOUT_S)
            self.assertEqual(done.returncode, 0, f"{command}: {done.stdout}{done.stderr}")

    def test_the_clients_work_under_the_suggested_rules_and_nothing_else_is_open(self):
        appliance = self.appliance
        appliance.apply(AUDITED)
        self.resolve("idle.shop.test")
        self.run_clients()
        self.finding(fqdn="deb.mirror.test", dst_port=8080)
        print(appliance.ctl_run("policy", "suggest", "--since", "7d", "--group", "build", check=True).stdout)
        self.assertCountEqual([each["id"] for each in appliance.ctl("policy", "suggest")["rules"]], [
            "api.shop.test-tcp-443", "git.forge.test-tcp-8443", "python.test-tcp-443", "deb.mirror.test-tcp-8080", f"{LITERAL}-tcp-8080"])
        self.assertEqual(len(appliance.ctl("policy", "suggest", "--only", "build/python.test-tcp-443")["tests"]), 2)
        document = appliance.ctl_run("policy", "suggest", "--document", check=True).stdout
        self.assertTrue(document.startswith(AUDITED), document)

        appliance.apply(document.replace("mode: audit", "mode: enforce"))
        self.run_clients()
        for name in ("other.shop.test", "idle.shop.test"):
            self.assertEqual(self.resolve(name).rcode, NXDOMAIN)
        for address, port in ((CDN, 8443), (CDN, 80), (FORGE, 443), (LITERAL, 443), (fresh_address(), 8080)):
            self.assert_shut(address, port, verdict="denied_by_group")
        self.assert_shut(CDN, 443, NEIGHBOUR)
        other = shlex.split(f"{CURL} --max-time 3 --resolve other.shop.test:443:{CDN} https://other.shop.test/hello")
        self.assertNotEqual(appliance.client.run(*confined(self.folder, *other)).returncode, 0)
        self.finding(sni="other.shop.test")
        eventually(lambda: [each["rule"] for each in appliance.ctl("policy", "suggest")["unused"]] == ["old"], "only one rule is unused")
        self.assertEqual(appliance.ctl("policy", "suggest")["rules"], [])


if __name__ == "__main__":
    main()
