"""Provides an HTTP/2 client that records the outcome of each stream, and can violate the protocol."""
import collections
import dataclasses
import socket

import h2.config
import h2.connection
import h2.events

from lab.proxy_lab import NAME


@dataclasses.dataclass
class Reply:
    headers: dict = dataclasses.field(default_factory=dict)
    trailers: dict = dataclasses.field(default_factory=dict)
    body: bytes = b""
    reset: int | None = None
    has_ended: bool = False


class Http2Client:
    def __init__(self, connection: socket.socket) -> None:
        self.socket, self.replies, self.goaway = connection, collections.defaultdict(Reply), None
        self.answered_pings = []
        self.paused = set()  # streams whose window is not opened again
        self.h2 = h2.connection.H2Connection(h2.config.H2Configuration(header_encoding="utf-8", validate_outbound_headers=False))
        self.h2.initiate_connection()

    def flush(self) -> None:
        self.socket.sendall(self.h2.data_to_send())

    def open(self, path: str, *fields: tuple[str, str], host: str = NAME, method: str = "GET", ends: bool = True) -> int:
        stream = self.h2.get_next_available_stream_id()
        self.h2.send_headers(stream, [(":method", method), (":scheme", "https"), (":authority", host), (":path", path), *fields], ends)
        return stream

    def read(self) -> None:
        self.flush()
        data = self.socket.recv(65536)
        if not data:
            raise ConnectionResetError
        for event in self.h2.receive_data(data):
            reply = self.replies[getattr(event, "stream_id", 0)]
            match event:
                case h2.events.ResponseReceived():
                    reply.headers = dict(event.headers)
                case h2.events.TrailersReceived():
                    reply.trailers = dict(event.headers)
                case h2.events.DataReceived():
                    reply.body += event.data
                    if event.stream_id not in self.paused:
                        self.h2.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
                case h2.events.PingAckReceived():
                    self.answered_pings.append(event.ping_data)
                case h2.events.StreamEnded():
                    reply.has_ended = True
                case h2.events.StreamReset():
                    reply.reset = event.error_code
                case h2.events.ConnectionTerminated():
                    self.goaway = event.error_code

    def wait(self, stream: int) -> Reply:
        while not self.replies[stream].has_ended and self.replies[stream].reset is None:
            self.read()
        return self.replies[stream]

    def get(self, path: str, *fields: tuple[str, str], **options) -> Reply:
        return self.wait(self.open(path, *fields, **options))
