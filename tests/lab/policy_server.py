"""Serves a policy as a web server or S3 does, and imitates the instance metadata service."""
import contextlib
import hashlib
import hmac
import http.server
import json
import re
import secrets
import socket
import ssl
import threading
import time
import urllib.parse
from collections.abc import Callable
from email.message import Message
from email.utils import formatdate
from typing import Any

from lab.certificates import Identity
from lab.hosts import Host

Reply = tuple[int, dict[str, str], bytes]
REGION = "eu-west-1"


class Request:
    def __init__(self, method: str, path: str, headers: Message, body: bytes) -> None:
        self.method, self.path, self.headers, self.body = method, path, headers, body


def serve(stack: contextlib.ExitStack, host: Host, answer: Callable[[Request], Reply], identity: Identity | None = None,
          address: str = "127.0.0.1", port: int = 0) -> str:
    """Returns the URL of a new server in the namespace. A header with an empty value is omitted."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            content = self.rfile.read(int(self.headers["Content-Length"] or 0))
            status, headers, body = answer(Request(self.command, self.path, self.headers, content))
            self.send_response(status)
            for name, value in {"Content-Length": str(len(body)), **headers}.items():
                if value:
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        do_PUT = do_POST = do_HEAD = do_DELETE = do_GET

        def log_message(self, *_: object) -> None:
            pass

    class Server(http.server.ThreadingHTTPServer):
        def handle_error(self, *_: object) -> None:
            """A client may refuse the certificate or the body."""

        def server_bind(self) -> None:
            """Omits the reverse lookup of the base class."""
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self.socket.bind(self.server_address)

    with host.entered():
        server = stack.enter_context(Server((address, port), Handler))
    if identity:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(identity.certificate, identity.key)
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    stack.callback(server.shutdown)
    return f"{'https' if identity else 'http'}://{address}:{server.socket.getsockname()[1]}"


class Document:
    """One file. `fault` replaces every reply, and `statuses` lists those that were sent."""

    def __init__(self) -> None:
        self.fault: Reply | None = None
        self.requests: list[Request] = []
        self.statuses: list[int] = []
        self._version, self._modified_s = (b"", 0), 1_700_000_000

    def put(self, content: Any) -> None:
        self._modified_s += 60
        self._version = (content if isinstance(content, bytes) else json.dumps(content).encode(), self._modified_s)
        self.fault = None

    def reply(self) -> Reply:
        body, modified_s = self._version
        return 200, {"ETag": f'"{hashlib.sha256(body).hexdigest()}"', "Last-Modified": formatdate(modified_s, usegmt=True)}, body

    def answer(self, request: Request) -> Reply:
        reply = self.fault or self.reply()
        if "ETag" in reply[1] and request.headers["If-None-Match"] == reply[1]["ETag"]:
            reply = 304, {}, b""  # Some servers omit the ETag here.
        self.requests.append(request)
        self.statuses.append(reply[0])
        return reply


def metadata_reply(request: Request, values: dict[str, str]) -> Reply:
    """Answers as version 2 of the metadata service does. The keys of `values` are paths below /latest/meta-data/."""
    if (request.method, request.path) == ("PUT", "/latest/api/token"):
        return (200, {}, b"session") if request.headers["X-aws-ec2-metadata-token-ttl-seconds"] else (400, {}, b"")
    if request.headers["X-aws-ec2-metadata-token"] != "session":
        return 401, {}, b""
    value = values.get(request.path.removeprefix("/latest/meta-data/"))
    return (200, {}, value.encode()) if value else (404, {}, b"")


class Aws:
    """The metadata service, and S3 with one object. S3 verifies Signature Version 4."""

    def __init__(self, document: Document, path: str = "/policies/policy.yaml") -> None:
        self.document, self.path = document, path
        self.versions: dict[str, Document] = {}  # the earlier ones, by their id
        self.rotate()

    def rotate(self) -> None:
        """Makes the credentials that were handed out invalid."""
        self.role = {"AccessKeyId": secrets.token_hex(8), "SecretAccessKey": f"a+/:{secrets.token_hex(8)}", "Token": secrets.token_hex(32),
                     "Expiration": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3600))}

    def settings(self, stack: contextlib.ExitStack, host: Host, metadata_address: str = "127.0.0.1") -> dict[str, Any]:
        """Returns the section `cloud`, with both endpoints at new servers in the namespace."""
        return {"aws": {"endpoint": serve(stack, host, self.s3),
                        "metadata_endpoint": serve(stack, host, self.metadata, address=metadata_address)}}

    def metadata(self, request: Request) -> Reply:
        return metadata_reply(request, {"placement/region": REGION, "iam/security-credentials/": "node",
                                        "iam/security-credentials/node": json.dumps(self.role)})

    def s3(self, request: Request) -> Reply:
        token = request.headers["x-amz-security-token"]
        if token != self.role["Token"]:
            return 400, {}, f"<Error><Code>ExpiredToken</Code><Token-0>{token}</Token-0></Error>".encode()
        if not self._is_signed(request):
            return 403, {}, b"<Error><Code>SignatureDoesNotMatch</Code></Error>"
        path, _, query = request.path.partition("?")
        if urllib.parse.unquote(path) != self.path:
            return 404, {}, b"<Error><Code>NoSuchKey</Code></Error>"
        document = self.versions.get(dict(urllib.parse.parse_qsl(query))["versionId"]) if query else self.document
        return document.answer(request) if document else (404, {}, b"<Error><Code>NoSuchVersion</Code></Error>")

    def _is_signed(self, request: Request) -> bool:
        found = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=(\w+)/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)",
                             request.headers["Authorization"] or "")
        if not found or found[1] != self.role["AccessKeyId"] or f"/{REGION}/s3/" not in found[2]:
            return False
        _, scope, names, signature = found.groups()
        if not {name.lower() for name in request.headers if name.lower().startswith("x-amz-")} <= set(names.split(";")):
            return False
        path, _, query = request.path.partition("?")
        canonical = "\n".join(["GET", urllib.parse.quote(urllib.parse.unquote(path)),
                               urllib.parse.urlencode(sorted(urllib.parse.parse_qsl(query)), quote_via=urllib.parse.quote),
                               *(f"{name}:{request.headers[name]}" for name in names.split(";")), "", names,
                               request.headers["x-amz-content-sha256"] or ""])
        key = f"AWS4{self.role['SecretAccessKey']}".encode()
        for part in scope.split("/"):
            key = hmac.digest(key, part.encode(), "sha256")
        signed = f"AWS4-HMAC-SHA256\n{request.headers['x-amz-date']}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"
        return hmac.digest(key, signed.encode(), "sha256").hex() == signature
