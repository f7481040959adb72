"""Serves OpenID Connect and GitHub's OAuth API over HTTPS, and misbehaves as a test asks. The openssl program signs."""
import base64
import contextlib
import hashlib
import hmac
import http.server
import json
import secrets
import ssl
import subprocess
import threading
import time
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, unquote_plus, urlencode, urlsplit

from lab.certificates import self_signed
from user_agent import Daemon, Json, add_provider, query_of

SECRET = "z/t+9:%41 &="  # Each of these characters needs encoding.


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def openssl(*words: object, data: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *map(str, words)], input=data, capture_output=True, check=True).stdout


def without_none(fields: Json) -> Json:
    return {name: value for name, value in fields.items() if value is not None}


class Key:
    def __init__(self, path: Path, kind: str = "RSA"):
        self.path = path
        openssl("genpkey", "-algorithm", kind, "-out", path, *(["-pkeyopt", "ec_paramgen_curve:P-256"] if kind == "EC" else []))
        der = openssl("pkey", "-in", path, "-pubout", "-outform", "DER")
        numbers = ({"crv": "P-256", "x": base64url(der[-64:-32]), "y": base64url(der[-32:])} if kind == "EC"
                   else {"n": base64url(der[-261:-5]), "e": "AQAB"})
        self.jwk = {"kty": kind, "kid": path.name, **numbers}

    def sign(self, algorithm: str, data: bytes) -> bytes:
        if algorithm == "none":
            return b""
        if algorithm == "HS256":
            return hmac.digest(json.dumps(self.jwk).encode(), data, "sha256")
        padding = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"] if algorithm[0] == "P" else []
        signature = openssl("dgst", f"-sha{algorithm[2:]}", "-sign", self.path, *padding, data=data)
        if algorithm != "ES256":
            return signature
        end_of_r = 4 + signature[3]  # a DER sequence of the integers r and s
        return b"".join(int.from_bytes(part).to_bytes(32) for part in (signature[4:end_of_r], signature[end_of_r + 2:]))


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self) -> None:
        form = dict(parse_qsl(self.rfile.read(int(self.headers.get("content-length", 0))).decode()))
        status, content = self.server.answer(urlsplit(self.path).path, query_of(self.path) | form, self.headers.get("authorization", ""))
        body = json.dumps(content).encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        if status == 302:
            self.send_header("Location", content)
        with contextlib.suppress(OSError):
            self.end_headers()
            self.wfile.write(body)

    do_GET = do_POST = answer


class MockProvider(http.server.ThreadingHTTPServer):
    """It listens on the address of `node`. In the overrides, None removes a field."""
    request_queue_size = 64

    def __init__(self, node: Daemon):
        with node.gate.entered():
            super().__init__((node.address, 0), Handler)
        self.first_key = Key(node.directory / "first")
        self.certificate = self_signed(node.directory, "provider", node.address, subject="/CN=provider", key=self.first_key.path).path
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, self.first_key.path)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.url = f"https://{node.address}:{self.socket.getsockname()[1]}"
        self.codes: dict[str, Json] = {}
        self.is_responsive = threading.Event()
        self.reset()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_bind(self) -> None:
        self.socket.bind(self.server_address)  # The base class also makes a reverse DNS lookup.

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()

    def reset(self) -> None:
        self.issuer, self.auth_method = self.url, "client_secret_post"
        self.key, self.published = self.first_key, [self.first_key.jwk]
        self.discovery, self.header, self.claims, self.userinfo = {}, {}, {}, {}
        self.github = {"emails": [], "orgs": [], "teams": []}
        self.is_responsive.set()

    def add_to(self, node: Daemon, **settings: object) -> str:
        return add_provider(node, **{"issuer_url": self.url, "client_secret": SECRET, "ca_cert_pem": self.certificate.read_text(), **settings})

    def id_token(self, nonce: str) -> str:
        header = {"alg": "RS256", "kid": self.key.jwk["kid"], **self.header}
        claims = {"iss": self.issuer, "aud": "neuwerk", "sub": "user-1", "nonce": nonce, "iat": int(time.time()),
                  "exp": time.time() + 300, **self.claims}
        signed = ".".join(base64url(json.dumps(without_none(part)).encode()) for part in (header, claims))
        return f"{signed}.{base64url(self.key.sign(header['alg'], signed.encode()))}"

    def token(self, fields: Json, authorization: str) -> tuple[int, Json]:
        basic = base64.b64decode(authorization.removeprefix("Basic ")).decode().split(":")
        presented = {"client_secret_basic": list(map(unquote_plus, basic)),
                     "client_secret_post": [fields.get("client_id"), fields.get("client_secret")]}
        if presented[self.auth_method] != ["neuwerk", SECRET]:
            return 401, {"error": "invalid_client"}
        request = self.codes.pop(fields["code"], {})
        challenge = base64url(hashlib.sha256(fields["code_verifier"].encode()).digest())
        if (request.get("code_challenge"), request.get("redirect_uri")) != (challenge, fields["redirect_uri"]):
            return 400, {"error": "invalid_grant"}
        return 200, {"access_token": "access", "id_token": self.id_token(request["nonce"])}

    def answer(self, path: str, fields: Json, authorization: str) -> tuple[int, Any]:
        self.is_responsive.wait()
        match path:
            case "/.well-known/openid-configuration":
                names = ("authorization_endpoint", "token_endpoint", "userinfo_endpoint", "end_session_endpoint", "jwks_uri")
                return 200, {"issuer": self.issuer, **{name: f"{self.url}/{name}?tenant=1" for name in names}, **self.discovery}
            case "/jwks_uri":
                return 200, {"keys": self.published}
            case "/authorization_endpoint" | "/login/oauth/authorize":
                self.codes[code := secrets.token_hex() + "+/"] = fields
                return 302, f"{fields['redirect_uri']}?{urlencode({'code': code, 'state': fields['state']})}"
            case "/token_endpoint":
                return self.token(fields, authorization)
            case "/login/oauth/access_token":
                return 200, without_none(self.token(fields, authorization)[1] | {"id_token": None})
            case _ if authorization != "Bearer access":
                return 404, {}
            case "/refusing":
                return 401, {}
            case "/userinfo_endpoint":
                return 200, {"sub": "user-1", **self.userinfo}
            case "/api/v3/user":
                return 200, {"id": 583231, "login": "operator", "email": "operator@corp.example"}
        count, page = int(fields.get("per_page", 30)), int(fields.get("page", 1))
        return 200, self.github[path.removeprefix("/api/v3/user/")][count * (page - 1):count * page]
