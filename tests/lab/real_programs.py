"""Builds and runs the clients of test_real_clients.py, and the web server that they visit."""
import contextlib
import os
import re
import socket
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from lab.certificates import self_signed

SOURCES = Path(__file__).resolve().parent / "clients"
CLIENT_TIMEOUT_S = 180
COMMANDS = {
    "glibc": "curl -q -sS --cacert web.crt --proto-default https",
    "musl": "./fetch-musl",
    "go": "env SSL_CERT_FILE=web.crt ./fetch-go",
    "java": "java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -Djavax.net.ssl.trustStore=trust.p12 "
            "-Djavax.net.ssl.trustStorePassword=public Fetch",
    "node": "env NODE_EXTRA_CA_CERTS=web.crt node sources/fetch.js",
    "chromium": "chromium-headless-shell --no-sandbox --no-zygote --disable-gpu --disable-background-networking --no-proxy-server "
                "--disable-dev-shm-usage --enable-features=AsyncDns --ignore-certificate-errors --dump-dom",
}
# An empty /run hides the machine's nscd, D-Bus and systemd-resolved. The working directory may be below /run.
CONFINE = """cd "$HOME"
mount -n --bind resolv.conf /etc/resolv.conf
mount -n -t tmpfs -o mode=755 nw-run /run
mkdir -p "$HOME"
mount -n --no-canonicalize --bind . "$HOME"
cd "$HOME"
target=$(readlink -m /etc/resolv.conf)
[ -e "$target" ] || install -D resolv.conf "$target"
exec "$@"
"""


def confined(folder, *words):
    """The command runs in `folder` with the resolv.conf there, and without the proxy settings of the environment."""
    return ["env", "-i", f"PATH={os.environ['PATH']}", f"HOME={folder}", f"TMPDIR={folder}",
            "unshare", "--mount", "sh", "-ec", CONFINE, "confine", *words]


def tool(folder, command):
    done = subprocess.run(command.split(), cwd=folder, capture_output=True, text=True)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout.strip()


def build(folder):
    (folder / "sources").symlink_to(SOURCES)
    self_signed(folder, "web", "*.shop.test", "*.cdn.test", subject="/CN=cdn", key="rsa:2048")
    tool(folder, "keytool -importcert -noprompt -file web.crt -keystore trust.p12 -storepass public")
    tool(folder, "javac -J-XX:TieredStopAtLevel=1 -d . sources/Fetch.java")
    tool(folder, "musl-gcc -static -o fetch-musl sources/fetch.c")
    tool(folder, "env CGO_ENABLED=0 GOPROXY=off GOTOOLCHAIN=local go build -o fetch-go sources/fetch.go")  # Go's own resolver


def fetch(host, folder, client, names):
    """Returns the names whose page the client received, and all its output."""
    arguments = [f"file://{folder}/sources/fetch.html#{','.join(names)}"] if client == "chromium" else names
    done = host.run(*confined(folder, *COMMANDS[client].split(), *arguments), timeout=CLIENT_TIMEOUT_S, stdin=subprocess.DEVNULL)
    return set(re.findall(r"welcome to (\S+)", done.stdout)), done.stdout + done.stderr


class Page(BaseHTTPRequestHandler):
    def do_GET(self):
        address = self.connection.getsockname()[0].removeprefix("::ffff:")
        self.server.visits.add((self.headers["Host"], getattr(self.connection, "sni", None), address))
        body = f"welcome to {self.headers['Host']}\n".encode()
        self.send_response_only(200)
        self.send_header("Access-Control-Allow-Origin", "*")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class DualStackServer(ThreadingHTTPServer):
    address_family = socket.AF_INET6

    def server_bind(self):
        self.socket.bind(self.server_address)  # The base class would also look up its own name.


@contextlib.contextmanager
def web_server(host, folder, port, visits):
    """Adds (Host header, SNI, server address) to `visits` for each request. Port 443 uses TLS."""
    with host.entered():
        server = DualStackServer(("::", port), Page)
    server.visits = visits
    if port == 443:
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(folder / "web.crt", folder / "web.key")
        context.sni_callback = lambda connection, name, _: setattr(connection, "sni", name)
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield
    finally:
        server.shutdown()
        server.server_close()
