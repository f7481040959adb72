"""Runs `neuwerkctl capture`, and reads its files with tshark and tcpdump."""
import json
import signal
import subprocess
import uuid

from lab.appliance import eventually

TIMEOUT_S = 90


class Capture:
    """Captures during a `with` block, and then stops as Ctrl-C does."""

    def __init__(self, appliance, *words):
        self.path = appliance.directory / f"{uuid.uuid4()}.pcapng"
        self.process = subprocess.Popen(appliance.ctl_words("-o", "json", "capture", "-w", self.path, *words),
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.totals = self.errors = None
        eventually(lambda: self.process.poll() is not None or (self.path.exists() and self.path.stat().st_size), "it starts", TIMEOUT_S)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGINT)
        assert self.wait() == 0, self.errors
        assert "capturing for up to " in self.errors, self.errors

    def wait(self):
        output, self.errors = self.process.communicate(timeout=TIMEOUT_S)
        self.totals = json.loads(output or "null")
        return self.process.returncode

    def read_with(self, *words):
        with self.path.open("rb") as file:
            return subprocess.run(words, stdin=file, capture_output=True, text=True, check=True).stdout.splitlines()

    def packets(self, *fields):
        """Returns these fields of tshark, and those of the comment, for each packet."""
        rows = (line.split("\t") for line in self.read_with("tshark", "-nr-", "-Tfields", "-eframe.comment", *(f"-e{each}" for each in fields)))
        return [dict([*(pair.split("=", 1) for pair in comment.split()), *zip(fields, values, strict=True)]) for comment, *values in rows]

    def lines(self, *options):
        return self.read_with("tcpdump", "-tnr-", *options)


def program_ids(appliance):
    found = json.loads(appliance.gate.run("bpftool", "-j", "net", check=True).stdout)[0]
    return [each["id"] for each in found["xdp"] + found["tc"]]
