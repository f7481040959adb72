"""Runs servers that behave in many ways on one port. The address selects how a server begins, and the path how it answers."""
import contextlib
import hashlib
import queue
import socket
import struct
import threading

from lab.origins import CHUNK

ROLES = ("web", "banner", "echo", "refused", "silent")
OK, BODY = b"HTTP/1.1 200 OK\r\n", b"Content-Length: 6\r\n\r\nserved"
CHUNKED, CHUNKS = b"Transfer-Encoding: chunked\r\n", b"\r\n6\r\nserved\r\n0\r\n\r\n"
RESPONSES = {
    "tidy": OK + BODY,
    "download": OK + b"Content-Length: %d\r\n\r\n" % (32 * len(CHUNK)) + 32 * CHUNK,
    "bare-lf": (OK + BODY).replace(b"\r", b""),
    "blank-in-name": OK + b"Last Modified : today\r\n" + BODY,
    "chunked-and-length": OK + CHUNKED + b"Content-Length: 6\r\n" + CHUNKS,
    "chunked-twice": OK + 2 * CHUNKED + CHUNKS,
    "length-twice": OK + b"Content-Length: 6\r\n" + BODY,
    "control-byte": OK + b"Set-Cookie: a=b\x01c\r\n" + BODY,
    "blank-after-size": OK + CHUNKED + CHUNKS.replace(b"6", b"6  "),
    "folded": OK + b"X-Policy: a;\r\n b\r\n" + BODY,
    "close-identity": OK + b"Transfer-Encoding: identity\r\n" + BODY,
    "large-head": OK + 60 * (b"Set-Cookie: a=" + 1000 * b"b" + b"\r\n") + BODY,
    "early-hints": b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + OK + BODY,
    "no-reason": b"HTTP/1.1 200\r\n" + BODY,
    "close-chunked-1.0": b"HTTP/1.0 200 OK\r\n" + CHUNKED + CHUNKS,
    "close": b"HTTP/1.0 200 OK\r\n\r\nserved",
    "close-early": OK + BODY[:-2],
    "close-with-reset": b"",
}


def address_of(role, family):
    return f"{'198.51.100.' if family == 4 else '2001:db8:f::'}{20 + ROLES.index(role)}"


def digest(data):
    return data if len(data) < 200 else f"{len(data)} bytes, {hashlib.sha256(data).hexdigest()[:16]}"


def read_body(stream, head):
    if b"transfer-encoding" not in head:
        return stream.read(int((head.partition(b"content-length:")[2].split() or [0])[0]))
    body = b""
    while size := int(stream.readline(), 16):
        body += stream.read(size + 2)[:-2]
    return body + stream.readline()


def serve_http(connection, stream, received):
    while head := stream.readline():
        while (line := stream.readline()).strip():
            head += line
        if b"Expect:" in head:
            connection.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
        received += head + read_body(stream, head.lower())
        if b"Upgrade: echo" in head:
            connection.sendall(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: echo\r\n\r\n")
            serve_echo(connection, stream, received)
        path = head.split()[1][1:].decode("latin-1")
        connection.sendall(RESPONSES.get(path, RESPONSES["tidy"]))
        if path == "close-with-reset":
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if path.startswith("close"):
            return


def serve_echo(connection, stream, received):
    """Answers only after the client has closed its side."""
    received += (data := stream.read())
    connection.sendall(data)


class Servers(contextlib.ExitStack):
    """`observations` gets the source address, the received bytes and the error of each connection that has ended."""

    def __init__(self, host, tls_by_port):
        super().__init__()
        self.observations = queue.Queue()
        for family in (4, 6):
            for role in ROLES:
                host.run("ip", "address", "replace", address_of(role, family), "dev", "lo", *["nodad"] * (family == 6), check=True)
                for port, tls in tls_by_port.items() if role != "refused" else ():
                    listener = self.enter_context(host.socket(socket.SOCK_STREAM, (address_of(role, family), port),
                                                              socket.AF_INET if family == 4 else socket.AF_INET6))
                    listener.settimeout(None)
                    listener.listen()
                    self.callback(listener.shutdown, socket.SHUT_RDWR)
                    threading.Thread(target=self._accept, args=(listener, role, tls), daemon=True).start()
        host.run("nft", f"""add table inet silence; add chain inet silence in {{ type filter hook input priority 0; }}
                            add rule inet silence in ip daddr {address_of('silent', 4)} drop
                            add rule inet silence in ip6 daddr {address_of('silent', 6)} drop""", check=True)

    def _accept(self, listener, role, tls):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(*listener.accept(), role, tls, self.observations), daemon=True).start()

    @staticmethod
    def _serve(connection, peer, role, tls, observations):
        received = bytearray()
        errors = []
        with contextlib.suppress(OSError, ValueError), contextlib.ExitStack() as stack:
            stack.push(lambda kind, *_: errors.append(kind and kind.__name__))
            stack.enter_context(connection)
            if role == "web" and tls:
                connection = stack.enter_context(tls.wrap_socket(connection, server_side=True))
            if role == "banner":
                connection.sendall(b"220 ready\r\n")
            (serve_http if role == "web" else serve_echo)(connection, stack.enter_context(connection.makefile("rb")), received)
        observations.put((peer[0], digest(bytes(received)), *errors))
