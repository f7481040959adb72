"""Real programs work through interception when they trust the CA, and many short connections get source ports."""
import base64
import functools
import hashlib
import os
import re
import ssl
import subprocess
import threading
import time
import unittest
import zipfile
from http.server import SimpleHTTPRequestHandler

from lab import NAME, ServiceTest, intercept
from origins import openssl, server_context

import real_programs
from appliance import eventually, main, measured
from hosts import FAR
from names import PROXY

FILES, GRPC, LOAD = 4443, 5443, 6443
PYTHON = "/usr/bin/python3"  # Debian's, which has python3-grpcio
GRPC_SERVER = """
import concurrent.futures, grpc, sys
def chat(requests, context):
    yield from (each.upper() for each in requests)
    context.set_trailing_metadata([("total", "all")])
server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [
    grpc.method_handlers_generic_handler("Echo", {"Chat": grpc.stream_stream_rpc_method_handler(chat)})])
server.add_secure_port("0.0.0.0:" + sys.argv[1], grpc.ssl_server_credentials([[open(path, "rb").read() for path in sys.argv[2:]]]))
server.start()
server.wait_for_termination()
"""
GRPC_CLIENT = """
import grpc, sys
channel = grpc.secure_channel(sys.argv[1], grpc.ssl_channel_credentials(open("web.crt", "rb").read()))
call = channel.stream_stream("/Echo/Chat")(iter([b"a", b"b"]), timeout=30)
print(list(call), dict(call.trailing_metadata()))
"""


class Files(SimpleHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass


@unittest.skipUnless(os.environ.get("NW_SOAK"), "runs nine real clients: scripts/test soak-proxy")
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
        allowed = intercept("all", ports=[443, FILES, GRPC, LOAD])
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

    def start_server(self, port, *words):
        server = self.enterContext(subprocess.Popen(self.appliance.internet.command(*words)))
        self.addCleanup(server.kill)
        eventually(lambda: f":{port} " in self.appliance.internet.run("ss", "-Hltn").stdout, "the server listens", 60)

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

    def test_a_grpc_stream_with_trailers(self):
        self.start_server(GRPC, PYTHON, "-c", GRPC_SERVER, GRPC, self.leaf.key, self.leaf.path)
        self.assertEqual(self.output_of(PYTHON, "-c", GRPC_CLIENT, f"{NAME}:{GRPC}"), "[b'A', b'B'] {'total': 'all'}\n")

    def test_more_short_connections_than_the_host_has_source_ports(self):
        (self.files / "index.html").write_text("page")
        self.start_server(LOAD, "nghttpd", "-d", self.files, LOAD, self.leaf.key, self.leaf.path)
        self.resolve()
        succeeded, begin = 0, time.monotonic()
        for _ in range(40):
            report = self.client.run("h2load", "-n", 500, "-c", 500, f"--connect-to={FAR}:{LOAD}", f"https://{NAME}:{LOAD}/").stdout
            succeeded += int(re.search(r"(\d+) succeeded", report)[1])
        measured(f"{succeeded} of 20,000 connections in {time.monotonic() - begin:.0f} s")
        self.assertEqual(succeeded, 20_000)


if __name__ == "__main__":
    main()
