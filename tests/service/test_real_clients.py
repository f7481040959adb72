"""Real programs work through interception when they trust the CA."""
import base64
import functools
import hashlib
import os
import ssl
import subprocess
import threading
import unittest
import zipfile
from http.server import SimpleHTTPRequestHandler

from lab import real_programs
from lab.appliance import eventually, main
from lab.certificates import openssl
from lab.dns_proxy import PROXY
from lab.origins import server_context
from lab.service import NAME, ServiceTest, intercept

FILES = 4443
PYTHON = "/usr/bin/python3"  # Debian's, which has pip


class Files(SimpleHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass


@unittest.skipUnless(os.environ.get("NW_SOAK"), "runs eight real clients: scripts/test soak-proxy")
class RealClients(ServiceTest):
    name = "proxy-clients"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.home, cls.files = cls.folder / "home", cls.folder / "files"
        for folder in (cls.home, cls.files):
            folder.mkdir()
        (cls.home / "resolv.conf").write_text(f"nameserver {PROXY}\n")
        (cls.home / "web.crt").write_text(cls.ca.path.read_text())  # The clients trust nothing else.
        (cls.home / "sources").symlink_to(real_programs.SOURCES)
        with cls.appliance.internet.entered():
            server = real_programs.DualStackServer(("::", FILES), functools.partial(Files, directory=cls.files))
        server.socket = server_context(cls.leaf).wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.server_close)
        cls.addClassCleanup(server.shutdown)

    def setUp(self):
        super().setUp()
        allowed = intercept("all", ports=[443, FILES])
        allowed["match"]["hosts"] = [NAME]
        self.enforce(allowed)
        self.url = f"https://{NAME}:{FILES}"

    def attempt(self, *words):
        return self.client.run(*real_programs.confined(self.home, *words), timeout=300, stdin=subprocess.DEVNULL)

    def output_of(self, *words):
        before = self.metric("proxy_requests_total", decision="allow")
        done = self.attempt(*words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        eventually(lambda: self.metric("proxy_requests_total", decision="allow") > before, "the proxy has read a request")
        return done.stdout

    def test_curl_go_java_and_node(self):
        for command in ("keytool -importcert -noprompt -file web.crt -keystore trust.p12 -storepass public",
                        "javac -J-XX:TieredStopAtLevel=1 -d . sources/Fetch.java",
                        "env CGO_ENABLED=0 GOPROXY=off GOTOOLCHAIN=local go build -o fetch-go sources/fetch.go"):
            real_programs.tool(self.home, command)
        for client in ("glibc", "go", "java", "node"):
            with self.subTest(client):
                self.assertIn("hello", self.output_of(*real_programs.COMMANDS[client].split(), NAME))

    def test_chromium(self):
        """It has no option for a CA file, so it accepts the key that all of the proxy's certificates have."""
        self.resolve()
        leaf = ssl.DER_cert_to_PEM_cert(self.connect().getpeercert(binary_form=True))
        key = base64.b64decode("".join(openssl("x509", "-pubkey", "-noout", input=leaf).splitlines()[1:-1]))
        trust = "--ignore-certificate-errors-spki-list=" + base64.b64encode(hashlib.sha256(key).digest()).decode()
        command = real_programs.COMMANDS["chromium"].replace("--ignore-certificate-errors", f"{trust} --user-data-dir=profile")
        self.assertIn("hello", self.output_of(*command.split(), f"https://{NAME}/"))

    def test_git(self):
        subprocess.run(["sh", "-ec", """git init -q source; echo content >source/file; git -C source add file
                        git -C source -c user.name=a -c user.email=a@origin.test commit -qm first
                        git clone -q --bare source project.git; git -C project.git update-server-info"""], cwd=self.files, check=True)
        self.output_of("git", "-c", "http.sslCAInfo=web.crt", "clone", f"{self.url}/project.git")
        self.assertEqual((self.home / "project/file").read_text(), "content\n")

    def test_pip(self):
        (self.files / "simple/sample").mkdir(parents=True)
        with zipfile.ZipFile(self.files / "simple/sample/sample-1-py3-none-any.whl", "w") as wheel:
            wheel.writestr("sample.py", "")
            wheel.writestr("sample-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: sample\nVersion: 1\n")
            wheel.writestr("sample-1.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
            wheel.writestr("sample-1.dist-info/RECORD", "")
        self.output_of("env", "PIP_CONFIG_FILE=/dev/null", PYTHON, "-m", "pip", "install", "--disable-pip-version-check",
                       "--cert", "web.crt", "--index-url", f"{self.url}/simple", "--target", "packages", "sample")
        self.assertTrue((self.home / "packages/sample.py").exists())

    def test_apt(self):
        content = os.urandom(1 << 20)
        (self.files / "sample.deb").write_bytes(content)
        (self.files / "Packages").write_text(f"Package: sample\nVersion: 1\nArchitecture: all\nFilename: ./sample.deb\n"
                                             f"Size: {len(content)}\nSHA256: {hashlib.sha256(content).hexdigest()}\n")
        root = self.home / "apt"
        for folder in ("etc/apt/apt.conf.d", "var/lib/apt/lists/partial", "var/cache/apt/archives/partial"):
            (root / folder).mkdir(parents=True)
        (root / "etc/apt/sources.list").write_text(f"deb [trusted=yes] {self.url}/ ./\n")
        (root / "config").write_text(f'Dir "{root}"; Acquire::https::CaInfo "{self.home}/web.crt"; APT::Sandbox::User "root";')
        for words in (["update"], ["download", "sample"]):
            self.output_of("env", f"APT_CONFIG={root}/config", "apt-get", *words)
        self.assertTrue((self.home / "sample_1_all.deb").read_bytes() == content)


if __name__ == "__main__":
    main()
