"""Implements minimal FTP and DNS servers, with which curl and dig can test a gateway."""
import contextlib
import socket
import struct
import threading
from collections.abc import Callable
from typing import Any

from lab.hosts import Host


def in_background(task: Callable[..., None], *arguments: Any) -> None:
    threading.Thread(target=task, args=arguments, daemon=True).start()


class FtpServer:
    """Serves the same bytes for every file, in active or passive mode (RFC 959)."""

    def __init__(self, host: Host, address: str, content: bytes) -> None:
        self._host, self._address, self._content = host, address, content
        self._listener = host.socket(socket.SOCK_STREAM, (address, 21))
        self._listener.settimeout(None)
        self._listener.listen(8)
        in_background(self._accept)

    def _accept(self) -> None:
        while True:
            with contextlib.suppress(OSError):
                control, _ = self._listener.accept()
                in_background(self._serve, control)

    def _serve(self, control: socket.socket) -> None:
        open_data: Callable[[], socket.socket] | None = None
        with contextlib.suppress(OSError), control, control.makefile("rw", newline="\r\n") as stream:
            def say(line: str) -> None:
                stream.write(line + "\n")
                stream.flush()

            say("220 ready")
            for line in stream:
                verb, _, words = line.strip().partition(" ")
                match verb.upper():
                    case "USER":
                        say("230 welcome")
                    case "PWD":
                        say('257 "/"')
                    case "TYPE" | "CWD":
                        say("200 so be it")
                    case "SIZE":
                        say(f"213 {len(self._content)}")
                    case "EPSV":
                        waiting = self._host.socket(socket.SOCK_STREAM, (self._address, 0))
                        waiting.listen(1)
                        open_data = lambda waiting=waiting: waiting.accept()[0]  # noqa: E731
                        say(f"229 enter (|||{waiting.getsockname()[1]}|)")
                    case "EPRT":
                        _, _, address, port, _ = words.split("|")
                        open_data = lambda to=(address, int(port)): self._host.connect(to, timeout_s=3)  # noqa: E731
                        say("200 I shall call")
                    case "RETR" if open_data:
                        say("150 here it comes")
                        try:
                            with open_data() as data:
                                data.sendall(self._content)
                            say("226 done")
                        except OSError:
                            say("425 nobody is there")
                    case "QUIT":
                        say("221 bye")
                        return
                    case _:
                        say("502 no such verb")


class DnsServer:
    """Answers every query over UDP with one TXT record of `size` bytes, even if the path must fragment it."""

    def __init__(self, host: Host, address: str, size: int) -> None:
        self._text = b"".join(b"\xff" + bytes([97 + i % 26]) * 255 for i in range(size // 256))
        self._socket = host.socket(socket.SOCK_DGRAM, (address, 53))
        self._socket.settimeout(None)
        in_background(self._answer)

    def _answer(self) -> None:
        while True:
            with contextlib.suppress(OSError, ValueError, struct.error):
                question, peer = self._socket.recvfrom(4096)
                end = question.index(b"\0", 12) + 5  # the name, its type and class
                header = question[:2] + struct.pack("!HHHHH", 0x8580, 1, 1, 0, 0)
                record = struct.pack("!HHHIH", 0xc00c, 16, 1, 60, len(self._text)) + self._text
                self._socket.sendto(header + question[12:end] + record, peer)
