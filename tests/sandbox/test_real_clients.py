"""Learns a policy from pip, npm and git, and runs them under it."""
import functools
import json
import re
import subprocess
import threading
import zipfile
from http.server import SimpleHTTPRequestHandler

from lab.appliance import main, policy_of
from lab.origins import server_context
from lab.real_programs import DualStackServer
from lab.service import intercept
from workstation import WorkstationTest

HOSTS = [f"{name}.origin.test" for name in ("files", "git", "index", "registry")]
WHEEL = "sample-1.0-py3-none-any.whl"
PUBLISH = """mkdir -p simple/sample package; echo '{"name": "sample", "version": "1.0.0"}' >package/package.json; tar czf sample.tgz package
    git init -q source; git -C source -c user.name=test -c user.email=test@origin.test commit -q --allow-empty -m first
    git -C source update-server-info"""
INSTALL = """set -e; export HOME=$(mktemp -d); cd
    python3 -m pip install -q --disable-pip-version-check --index-url https://index.origin.test/simple --target site sample
    npm install --silent --no-audit --no-update-notifier --prefix . --registry https://registry.origin.test sample
    git clone -q https://git.origin.test/source/.git
    ls -d node_modules/sample site/sample.py source
    curl -qs -o /dev/null https://other.origin.test || echo closed"""
TRUST = "export PIP_CERT=$SSL_CERT_FILE GIT_SSL_CAINFO=$SSL_CERT_FILE NODE_EXTRA_CA_CERTS=$SSL_CERT_FILE"
INSTALLED = ["node_modules/sample", "site/sample.py", "source"]


class Files(SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class RealClients(WorkstationTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        web = cls.folder / "web"
        web.mkdir()
        subprocess.run(["sh", "-ec", PUBLISH], cwd=web, check=True)
        with zipfile.ZipFile(web / WHEEL, "w") as wheel:
            wheel.writestr("sample.py", "")
            for name, content in (("METADATA", "Metadata-Version: 2.1\nName: sample\nVersion: 1.0\n"), ("WHEEL", "Wheel-Version: 1.0\n"), ("RECORD", "")):
                wheel.writestr(f"sample-1.0.dist-info/{name}", content)
        (web / "simple/sample/index.html").write_text(f'<!DOCTYPE html><a href="https://{HOSTS[0]}/{WHEEL}">{WHEEL}</a>')
        version = {"name": "sample", "version": "1.0.0", "dist": {"tarball": f"https://{HOSTS[0]}/sample.tgz"}}
        (web / "sample").write_text(json.dumps({"name": "sample", "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": version}}))
        address = cls.upstream.add("other.origin.test")  # All names share it, as on a content delivery network.
        for name in HOSTS:
            cls.upstream.add(name, address)
        with cls.internet.entered():
            server = cls.enterClassContext(DualStackServer(("::", 443), functools.partial(Files, directory=web)))
        server.socket = server_context(cls.leaf).wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.shutdown)

    def test_the_learned_policy_is_enough_and_opens_nothing_else(self):
        done = self.shell(INSTALL.rpartition("\n")[0], "--learn", "learned.yaml", before=TRUST)
        self.assertEqual(done.stdout.split(), INSTALLED, done.stderr)
        self.assertEqual(re.findall(r"[\w.]+:\d+", (self.folder / "learned.yaml").read_text()), [f"{name}:443" for name in HOSTS])
        done = self.shell(INSTALL, "--policy", "learned.yaml", before=TRUST)
        self.assertEqual(done.stdout.split(), [*INSTALLED, "closed"], done.stderr)

    def test_all_three_trust_the_temporary_ca(self):
        read = intercept("read", request={"methods": ["GET"]})
        read["match"]["hosts"] = HOSTS
        (self.folder / "read.json").write_text(json.dumps(policy_of(read)))
        done = self.shell(INSTALL, "--policy", "read.json")
        self.assertEqual(done.stdout.split(), [*INSTALLED, "closed"], done.stderr)


if __name__ == "__main__":
    main()
