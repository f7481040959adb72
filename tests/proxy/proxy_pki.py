"""Makes the CAs and certificates of the engine's tests."""
import datetime
import ipaddress
import itertools
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

NUMBERS = itertools.count()


def alternative_name(name: str) -> x509.GeneralName:
    return x509.IPAddress(ipaddress.ip_address(name)) if name[0].isdigit() else x509.DNSName(name)


class Identity:
    """A key and its certificate, as files. Without names it is a CA, and without an issuer it is self-signed."""

    def __init__(self, folder: Path, *names: str, issuer: "Identity | None" = None, days: int = 30) -> None:
        number = next(NUMBERS)
        self.folder, self.private = folder, ec.generate_private_key(ec.SECP256R1())
        self.subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, f"test {number}")])
        signer, now, is_ca = issuer or self, datetime.datetime.now(datetime.UTC), not names
        builder = x509.CertificateBuilder(signer.subject, self.subject, self.private.public_key(), x509.random_serial_number())
        builder = builder.not_valid_before(now - datetime.timedelta(10)).not_valid_after(now + datetime.timedelta(days))
        for extension, is_critical in (
                (x509.BasicConstraints(is_ca, None), True),
                (x509.KeyUsage(True, False, False, False, False, is_ca, is_ca, False, False), True),
                (x509.SubjectKeyIdentifier.from_public_key(self.private.public_key()), False),
                (x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.private.public_key()), False)):
            builder = builder.add_extension(extension, is_critical)
        if names:
            builder = builder.add_extension(x509.SubjectAlternativeName(map(alternative_name, names)), False)
        signed = builder.sign(signer.private, hashes.SHA256())
        self.fingerprint = signed.fingerprint(hashes.SHA256()).hex()
        self.certificate, self.key = folder / f"{number}.crt", folder / f"{number}.key"
        self.certificate.write_bytes(signed.public_bytes(serialization.Encoding.PEM))
        self.key.write_bytes(self.private.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8,
                                                        serialization.NoEncryption()))

    def issue(self, *names: str, days: int = 30) -> "Identity":
        return Identity(self.folder, *names, issuer=self, days=days)
