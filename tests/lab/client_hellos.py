"""Builds a TLS ClientHello and the QUIC Initial packets that carry it."""
import hmac
import struct

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from lab.hosts import hello_for


def hello_of(name: str | None) -> bytes:
    """Returns a ClientHello that is too long for one packet. With a post-quantum key share, it would not fit into two."""
    return hello_for(name, [letter * 250 for letter in "abcdefg"], "prime256v1")


def initial_of(offset: int, data: bytes, connection_id: bytes) -> bytes:
    """Returns a QUIC Initial packet, protected as in RFC 9001 §5."""
    def expand(secret: bytes, label: bytes, size: int) -> bytes:
        return hmac.digest(secret, struct.pack("!HB", size, 6 + len(label)) + b"tls13 " + label + b"\0\1", "sha256")[:size]
    secret = expand(hmac.digest(bytes.fromhex("38762cf7f55934b34d179ae6a4c80cadccbb7f0a"), connection_id, "sha256"), b"client in", 32)
    frame = (struct.pack("!BHH", 6, 0x4000 | offset, 0x4000 | len(data)) + data).ljust(1200, b"\0")
    header = b"\xc0\0\0\0\1\x08" + connection_id + struct.pack("!HHB", 0, 0x4000 | len(frame) + 17, 0)
    sealed = AESGCM(expand(secret, b"quic key", 16)).encrypt(expand(secret, b"quic iv", 12), frame, header)
    mask = Cipher(algorithms.AES(expand(secret, b"quic hp", 16)), modes.ECB()).encryptor().update(sealed[3:19])
    return bytes([header[0] ^ mask[0] & 15]) + header[1:-1] + mask[1:2] + sealed
