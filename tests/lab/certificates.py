"""Makes the keys and certificates of tests and benchmarks with the openssl program."""
import hashlib
import itertools
import os
import ssl
import subprocess
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

CA_EXTENSIONS = "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign,cRLSign"
P256 = "ec -pkeyopt ec_paramgen_curve:P-256"


@dataclass
class Certificate:
    path: Path
    key: Path

    @classmethod
    def at(cls, folder: Path, name: str) -> Certificate:
        return cls(folder / f"{name}.crt", folder / f"{name}.key")

    def fingerprint(self) -> str:
        return hashlib.sha256(ssl.PEM_cert_to_DER_cert(self.path.read_text())).hexdigest()


def openssl(*words: object, **more) -> str:
    """Runs without the machine's trust store, which `openssl x509` would take longer to parse than to do its work."""
    environment = os.environ | {"SSL_CERT_FILE": os.devnull}
    return subprocess.run(["openssl", *map(str, words)], env=environment, capture_output=True, text=True, check=True, **more).stdout


def openssl_version() -> tuple[int, ...]:
    """The system's, which the product links. Python can have another."""
    return tuple(map(int, openssl("version").split()[1].split(".")[:2]))


def alternative_names(names: Sequence[str]) -> str:
    def typed(name: str) -> str:
        return f"{'IP' if name[0].isdigit() else 'URI' if name.startswith('urn:') else 'DNS'}:{name}"
    return "subjectAltName=" + ",".join(map(typed, names))


def validity(days: int) -> list[object]:
    """OpenSSL 3.4 takes dates instead of a negative number of days."""
    if days >= 0 or openssl_version() < (3, 4):
        return ["-days", days]
    return ["-not_before", "20200101000000Z", "-not_after", time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * 86400))]


def certify(folder: Path, name: str, issuer: Certificate | None = None, names: Sequence[str] = (), days: int = 30, *,
            subject: str = "", extensions: str = "", key: Path | str = P256) -> Certificate:
    """Writes NAME.crt. Without `names` and `extensions` it is a CA, and without `issuer` it is self-signed.

    A negative `days` makes it expired. `key` is the path of an existing key, or the algorithm of a new NAME.key.
    """
    made = Certificate.at(folder, name)
    if isinstance(key, Path):
        made.key, key_options = key, ["-key", key]
    else:
        key_options = ["-newkey", *key.split(), "-noenc", "-keyout", made.key]
    lines = f"{alternative_names(names)}\n{extensions}" if names else extensions or CA_EXTENSIONS
    request = openssl("req", "-new", *key_options, "-subj", subject or f"/CN={names[0] if names else name}")
    signer = ["-CA", issuer.path, "-CAkey", issuer.key] if issuer else ["-key", made.key]
    with tempfile.NamedTemporaryFile("w") as extension_file:
        print(lines, file=extension_file, flush=True)
        openssl("x509", "-req", *signer, *validity(days), "-extfile", extension_file.name, "-out", made.path, input=request)
    return made


def self_signed(folder: Path, name: str, *names: str, **more) -> Certificate:
    """Makes a certificate that a server can present and that its clients can trust as their CA."""
    return certify(folder, name, names=names, extensions="basicConstraints=critical,CA:TRUE", **more)


class Identity:
    """A certificate with a generated file name and subject, and with the extensions that strict verification requires."""
    _numbers = itertools.count()

    def __init__(self, folder: Path, *names: str, issuer: Identity | None = None, days: int = 30) -> None:
        number = next(self._numbers)
        usage = "basicConstraints=critical,CA:FALSE\nkeyUsage=critical" if names else CA_EXTENSIONS
        self._made = certify(folder, str(number), issuer._made if issuer else None, names, days, subject=f"/CN=test {number}",
                             extensions=f"{usage},digitalSignature\nsubjectKeyIdentifier=hash\nauthorityKeyIdentifier=keyid:always")
        self.certificate, self.key, self.fingerprint = self._made.path, self._made.key, self._made.fingerprint()

    def issue(self, *names: str, days: int = 30) -> Identity:
        return Identity(self.certificate.parent, *names, issuer=self, days=days)
