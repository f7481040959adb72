"""Runs nw_proxy_host between clients on 127.0.0.1 and servers on 127.0.0.2."""
import contextlib
import json
import os
import queue
import re
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Callable
from pathlib import Path

from lab.certificates import Identity

SERVER, NAME = "127.0.0.2", "origin.test"
TIMEOUT_S = 30
IS_SOAK = bool(os.environ.get("NW_SOAK"))


def eventually(condition: Callable, what: str):
    give_up = time.monotonic() + TIMEOUT_S
    while not (result := condition()):
        assert time.monotonic() < give_up, f"timed out: {what}"
        time.sleep(0.02)
    return result


def rule(rule_id: str, action: str = "allow", mode: str = "enforce", **match) -> dict:
    return {"id": rule_id, "action": action, "mode": mode, "match": {"proto": "tcp", **match}}


def intercept(rule_id: str = "web", action: str = "allow", mode: str = "enforce", response: dict | None = None, **request) -> dict:
    http = {"request": request, **({"response": response} if response else {})}
    return rule(rule_id, action, mode, tls={"mode": "intercept", "http": http})


def free_port() -> int:
    with socket.create_server((SERVER, 0)) as unused:
        return unused.getsockname()[1]


def accepts(address: str, port: int) -> bool:
    with contextlib.suppress(OSError), socket.create_connection((address, port), 1):
        return True
    return False


def cpu_s(pid: int) -> float:
    """Returns the user and system time of all threads."""
    return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def start(hold: contextlib.ExitStack, *words, **options) -> subprocess.Popen:
    process = hold.enter_context(subprocess.Popen([str(word) for word in words], **options))
    hold.callback(process.terminate)
    return process


class Host:
    """The commands are described in proxy_host.cpp."""

    def __init__(self, hold: contextlib.ExitStack, folder: Path, *arguments) -> None:
        self.folder, self.reports, self.answers = folder, [], queue.Queue()
        environment = {**os.environ, "SSL_CERT_FILE": os.devnull}  # Reading the system's CAs takes longer than most tests.
        self.process = subprocess.Popen([Path(os.environ["NW_BIN_DIR"]) / "nw_proxy_host", *map(str, arguments)], env=environment,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, errors="replace", bufsize=1)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()
        hold.callback(self.stop)

    def read(self) -> None:
        with self.process.stdout as lines:
            for line in lines:
                if line.startswith("= "):
                    self.answers.put(line[2:].strip())
                else:
                    self.reports.append(json.loads(line))

    def stop(self) -> None:
        self.process.stdin.close()
        assert self.process.wait(TIMEOUT_S) == 0, f"the engine ended with {self.process.returncode}"
        self.reader.join()

    def ask(self, *words) -> str:
        print(*words, file=self.process.stdin)
        answer = self.answers.get(timeout=TIMEOUT_S)
        assert not answer.startswith("error"), answer
        return answer

    def configure(self, **settings) -> None:
        for key, value in settings.items():
            self.ask("set", key, value)
        self.ask("configure")

    def policy(self, *rules: dict, **more: object) -> None:
        group = {"id": "g", "mode": "enforce", "sources": {"cidrs": ["127.0.0.1/32"]}, "rules": rules}
        path = self.folder / "policy.json"
        path.write_text(json.dumps({"default_policy": "deny", "source_groups": [group], **more}))
        self.ask("policy", path)

    def forward(self, port: int) -> int:
        return int(self.ask("forward", f"{SERVER}:{port}"))

    def count(self, name: str) -> int:
        return json.loads(self.ask("counters"))[name]

    def cpu_s(self) -> float:
        return cpu_s(self.process.pid)

    def memory_kb(self, field: str = "VmRSS") -> int:
        return int(re.search(rf"{field}:\s+(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())[1])


def read_until(connection: socket.socket, end: bytes) -> bytes:
    """Takes no byte beyond `end`. Returns less if the peer closes."""
    data = b""
    while not data.endswith(end) and (byte := connection.recv(1)):
        data += byte
    return data


def read_exactly(connection: socket.socket, count: int) -> bytes:
    data = bytearray()
    while len(data) < count and (part := connection.recv(count - len(data))):
        data += part
    return bytes(data)


def read_all(connection: socket.socket) -> bytes:
    return b"".join(iter(lambda: connection.recv(65536), b""))


def read_message(connection: socket.socket) -> bytes:
    message = read_until(connection, b"\r\n\r\n")
    if b"transfer-encoding: chunked" in message.lower():
        return message + read_until(connection, b"\r\n\r\n")
    length = re.search(rb"(?i)content-length: (\d+)", message)
    return message + read_exactly(connection, int(length[1]) if length else 0)


def request(path: str = "/", *fields: str, host: str = NAME, method: str = "GET") -> bytes:
    return "\r\n".join([f"{method} {path} HTTP/1.1", f"Host: {host}", *fields, "", ""]).encode()


def response(body: bytes = b"", status: str = "200 OK") -> bytes:
    return f"HTTP/1.1 {status}\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body


class Origin:
    """A server that calls `serve` for each connection. By default it answers each request with that request."""

    def __init__(self, hold: contextlib.ExitStack, serve: Callable | None = None, context: ssl.SSLContext | None = None) -> None:
        self.serve, self.context, self.requests, self.peers = serve or self.mirror, context, [], []
        self.listener = hold.enter_context(socket.create_server((SERVER, 0), backlog=1024))
        hold.callback(self.listener.shutdown, socket.SHUT_RDWR)
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def mirror(self, connection: socket.socket) -> None:
        while message := read_message(connection):
            self.requests.append(message)
            connection.sendall(response(message))

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                connection, peer = self.listener.accept()
                self.peers.append(peer[0])
                threading.Thread(target=self.run, args=[connection], daemon=True).start()

    def run(self, connection: socket.socket) -> None:
        with contextlib.suppress(OSError), connection:
            if self.context:
                connection = self.context.wrap_socket(connection, server_side=True, do_handshake_on_connect=False)
            with connection:
                if self.context:
                    connection.do_handshake()
                self.serve(connection)


def echo(connection: socket.socket) -> None:
    while data := connection.recv(65536):
        connection.sendall(data)


def start_nginx(hold: contextlib.ExitStack, folder: Path, http: str, main: str = "") -> subprocess.Popen:
    path = Path(tempfile.mkdtemp(dir=folder))
    temporary = "".join(f"{kind}_temp_path {path}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (path / "conf").write_text(f"""daemon off; master_process off; pid {path}/pid; {main} events {{ worker_connections 8192; }}
        http {{ access_log off; keepalive_requests 100000000; ssl_protocols TLSv1.2 TLSv1.3; {temporary} {http} }}""")
    return start(hold, "nginx", "-e", "stderr", "-c", path / "conf")


class EngineTest(unittest.TestCase):
    """Each test has an engine of its own. It signs with an intermediate CA, and trusts `self.public` for servers."""

    def setUp(self) -> None:
        self.hold = contextlib.ExitStack()
        self.addCleanup(self.hold.close)
        self.folder = Path(self.hold.enter_context(tempfile.TemporaryDirectory(dir=os.environ.get("NW_TEST_DIRECTORY"))))
        self.root, self.public = Identity(self.folder), Identity(self.folder)
        self.signer, self.identity = self.root.issue(), self.public.issue(NAME, "other.test", SERVER)
        self.host = Host(self.hold, self.folder, 2)
        self.host.configure(ca_chain=self.signer.certificate, ca_key=self.signer.key, upstream_ca=self.public.certificate)
        self.host.policy(intercept())

    def server_context(self, identity: Identity | None = None, newest: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.maximum_version = newest
        context.load_cert_chain((identity or self.identity).certificate, (identity or self.identity).key)
        return context

    def origin(self, serve: Callable | None = None, context: ssl.SSLContext | None = None) -> tuple[Origin, int]:
        """Returns the server, and the port that leads to it through the engine."""
        origin = Origin(self.hold, serve, context)
        return origin, self.host.forward(origin.port)

    def tls_origin(self, serve: Callable | None = None) -> tuple[Origin, int]:
        return self.origin(serve, self.server_context())

    def nginx(self, locations: str = "") -> int:
        port = free_port()
        start_nginx(self.hold, self.folder, f"""server {{ listen {SERVER}:{port} ssl http2 backlog=1024; root {self.folder};
            ssl_certificate {self.identity.certificate}; ssl_certificate_key {self.identity.key};
            location / {{ return 200 "$server_protocol $request_uri"; }} {locations} }}""")
        eventually(lambda: accepts(SERVER, port), "nginx listens")
        return self.host.forward(port)

    def nghttpd(self, *options) -> tuple[int, int]:
        """Returns its own port, and the one through the engine."""
        port = free_port()
        (self.folder / "index.html").write_text("hello\n" * 10)
        start(self.hold, "nghttpd", "-a", SERVER, "-d", self.folder, *options, port, self.identity.key, self.identity.certificate)
        eventually(lambda: accepts(SERVER, port), "nghttpd listens")
        return port, self.host.forward(port)

    def connect(self, port: int) -> socket.socket:
        return self.hold.enter_context(socket.create_connection(("127.0.0.1", port), TIMEOUT_S))

    def client_context(self, trusted: Identity | None = None, *alpn: str) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=(trusted or self.root).certificate)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        context.set_alpn_protocols(alpn)
        return context

    def secure(self, to: int | socket.socket, name: str = NAME, context: ssl.SSLContext | None = None) -> ssl.SSLSocket:
        connection = self.connect(to) if isinstance(to, int) else to
        return self.hold.enter_context((context or self.client_context()).wrap_socket(connection, server_hostname=name))

    def curl(self, port: int, path: str, *options, scheme: str = "https") -> subprocess.CompletedProcess:
        words = ["curl", "-qsS", "-m", TIMEOUT_S, "--noproxy", "*", "--path-as-is", "--cacert", self.root.certificate,
                 "--connect-to", f"::127.0.0.1:{port}", *options, f"{scheme}://{NAME}{path}"]
        return subprocess.run([str(word) for word in words], capture_output=True, text=True, check=False)

    def exchange(self, connection: socket.socket, message: bytes) -> bytes:
        connection.sendall(message)
        return read_message(connection)

    def assert_passes(self, connection: socket.socket, message: bytes = request()) -> None:
        self.assertEqual(self.exchange(connection, message), response(message))

    def assert_reset(self, connection: socket.socket, message: bytes = b"") -> None:
        """Nothing arrives, and the connection fails. Python's TLS shows a reset as an end."""
        try:
            connection.sendall(message)
            self.assertEqual(connection.recv(1000), b"")
            self.assertIsInstance(connection, ssl.SSLSocket, "it was closed, and not reset")
        except (ConnectionError, ssl.SSLError):
            pass

    def reported(self, reason: str) -> dict:
        """Takes the first report with this reason."""
        reports = self.host.reports
        try:
            found = eventually(lambda: next((each for each in reports if each["reason"] == reason), None), reason)
        except AssertionError:
            self.fail(f"no report of {reason} in {reports}")
        reports.remove(found)
        return found

    def denials(self) -> list[dict]:
        self.host.ask("counters")  # Its answer follows all reports so far.
        return [each for each in self.host.reports if not each["allowed"]]

    def advance_until(self, seconds: int, reason: str) -> dict:
        """A timeout starts when the engine has read the bytes, which a test cannot see. So the clock moves in steps."""
        def has_expired() -> bool:
            self.host.ask("advance", seconds)
            return any(each["reason"] == reason for each in self.host.reports)
        eventually(has_expired, reason)
        return self.reported(reason)

    def wait_for_tick(self) -> None:
        """Returns when each of the two threads has looked at the policy and the clock."""
        before = self.host.count("clock_reads")
        eventually(lambda: self.host.count("clock_reads") > before + 14, "the engine's timers run")
