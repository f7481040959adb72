"""A data directory as the earlier implementation leaves it (spec/cluster.md §2.14, http-api §13), with its secrets sealed.

    earlier = EarlierNode(state)      # writes it
    earlier.token                     # of a service account, without end; earlier.human of a person
"""
import base64
import datetime
import ipaddress
import json
import os
import secrets
import time
import uuid

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

CREATED = "2026-01-02T03:04:05.123456789Z"
DER = (serialization.Encoding.DER, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
NAME = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "rcgen self signed cert")])


def unpadded(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def envelope(key, secret):
    salt, nonce = os.urandom(32), os.urandom(12)
    derived = HKDF(hashes.SHA256(), 32, salt, b"neuwerk-ca-envelope").derive(key)
    return {"kid": "local-v1", "salt": list(salt), "nonce": list(nonce),
            "ciphertext": list(ChaCha20Poly1305(derived).encrypt(nonce, secret.encode(), b""))}


def certificate(key, signer, is_ca):
    """Subject and issuer are the same, of the leaf too: OpenSSL takes it for self-signed and refuses it."""
    builder = (x509.CertificateBuilder().subject_name(NAME).issuer_name(NAME).public_key(key.public_key())
               .serial_number(x509.random_serial_number())
               .not_valid_before(datetime.datetime(1975, 1, 1)).not_valid_after(datetime.datetime(4096, 1, 1)))
    if is_ca:
        builder = builder.add_extension(x509.BasicConstraints(True, None), True).add_extension(
            x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
    else:
        names = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])
        builder = builder.add_extension(names, False)
    return builder.sign(signer, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


class EarlierNode:
    def __init__(self, state, policy):
        self.state = state
        self.node_id = str(uuid.uuid4())
        self.write("node_id", self.node_id.encode())
        self.write("local-policy-store/policy.json", {
            "policy": policy, "compat": {"id": str(uuid.UUID(int=0)), "created_at": CREATED, "mode": "enforce", "active": True}})
        self._write_certificates()
        self._write_accounts()
        self._write_sealed()
        self.write("settings/performance-mode.json", {"enabled": True})
        self.write("settings/threat-intel-silences.json", {"items": []})
        self.write("audit-store/snapshot.json", {"findings": []})

    def write(self, name, content):
        path = self.state / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content if isinstance(content, bytes) else json.dumps(content, indent=2).encode())
        path.chmod(0o644 if name.endswith(".crt") else 0o600)

    def contents(self):
        """Of the files that only the earlier implementation has."""
        own = ("local-policy-store", "service-accounts", "integrations", "sso", "settings", "http-tls")
        return {str(path): path.read_bytes() for name in own
                for path in (self.state / name).rglob("*") if path.is_file()}

    def sign(self, **claims):
        """A token as the earlier implementation minted it."""
        head = {"alg": "EdDSA", "kid": self._kid, "typ": "JWT"}
        body = {"iss": "neuwerk-api", "aud": "neuwerk-api", "iat": int(time.time()) - 3600, "jti": str(uuid.uuid4()), **claims}
        text = ".".join(unpadded(json.dumps(part).encode()) for part in (head, body))
        return f"{text}.{unpadded(self._key.sign(text.encode()))}"

    def _write_certificates(self):
        authority, leaf, intercept = (ec.generate_private_key(ec.SECP256R1()) for _ in range(3))
        self.write("http-tls/ca.crt", certificate(authority, authority, True))
        self.write("http-tls/ca.key", authority.private_bytes(*DER))
        self.write("http-tls/node.crt", certificate(leaf, authority, False))
        self.write("http-tls/node.key", leaf.private_bytes(serialization.Encoding.PEM, *DER[1:]))
        self.write("http-tls/intercept-ca.crt", certificate(intercept, intercept, True))
        self.write("http-tls/intercept-ca.key", intercept.private_bytes(*DER))

    def _write_accounts(self):
        self._key, self._kid = ed25519.Ed25519PrivateKey.generate(), str(uuid.uuid4())
        public = self._key.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
        self.write("http-tls/api-auth.json", {"active_kid": self._kid, "keys": [{
            "kid": self._kid, "public_key": base64.b64encode(public).decode(),
            "private_key": base64.b64encode(self._key.private_bytes(*DER)).decode(),
            "created_at": CREATED, "status": "active"}]})
        account, token, revoked = (str(uuid.uuid4()) for _ in range(3))
        self.account = account
        self.write("service-accounts/index.json", {"accounts": [account]})
        self.write(f"service-accounts/accounts/{account}.json", {
            "id": account, "name": "deploy", "description": None, "created_at": CREATED, "created_by": "admin",
            "role": "admin", "status": "active"})
        self.write(f"service-accounts/tokens/index/{account}.json", {"tokens": [token, revoked]})
        for number, status in ((token, "active"), (revoked, "revoked")):
            self.write(f"service-accounts/tokens/{number}.json", {
                "id": number, "service_account_id": account, "name": None, "created_at": CREATED, "created_by": "admin",
                "expires_at": None, "revoked_at": CREATED if status == "revoked" else None, "last_used_at": None,
                "kid": self._kid, "role": "admin", "status": status})
        self.token, self.revoked = (
            self.sign(sub=account, sa_id=account, jti=number, roles=["admin"]) for number in (token, revoked))
        self.human = self.sign(sub="alice", exp=int(time.time()) + 3600, roles=["admin"])

    def _write_sealed(self):
        integration, provider = str(uuid.uuid4()), str(uuid.uuid4())
        self.integration_token, self.client_secret = secrets.token_hex(16), secrets.token_hex(16)
        for directory in ("integrations", "sso"):
            self.write(f"{directory}/secret.key", os.urandom(32))
        self.write("integrations/index.json", {"integrations": [
            {"id": integration, "created_at": CREATED, "name": "prod", "kind": "kubernetes"}]})
        self.write(f"integrations/integrations/{integration}.json", {
            "id": integration, "created_at": CREATED, "name": "prod", "kind": "kubernetes",
            "api_server_url": "https://10.0.0.9:6443", "ca_cert_pem": "PEM",
            "service_account_token_envelope": envelope((self.state / "integrations/secret.key").read_bytes(),
                                                       self.integration_token)})
        self.write("sso/index.json", {"providers": [provider]})
        self.write("sso/state-key.bin", os.urandom(32))
        self.write(f"sso/providers/{provider}.json", {
            "id": provider, "created_at": CREATED, "updated_at": CREATED, "name": "Corp", "kind": "google",
            "enabled": True, "display_order": 0, "client_id": "c", "scopes": [], "pkce_required": True,
            "subject_claim": "sub", "default_role": "readonly", "session_ttl_secs": 28800,
            "client_secret_envelope": envelope((self.state / "sso/secret.key").read_bytes(), self.client_secret)})
