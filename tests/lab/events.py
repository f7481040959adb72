"""Reads the live events of an appliance."""
import json
import subprocess
import threading
import time


class Events:
    """neuwerkctl events, collected while the block runs. `read_s` is the monotonic time of an event's arrival."""

    def __init__(self, appliance):
        self._child = subprocess.Popen([*appliance.ctl_words(), "-o", "jsonl", "events"], stdout=subprocess.PIPE,
                                       stderr=subprocess.DEVNULL, text=True)
        self.seen = []
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self._child.stdout:
            self.seen.append(json.loads(line) | {"read_s": time.monotonic()})

    def find(self, **wanted):
        return [event for event in self.seen if all(event[key] == value for key, value in wanted.items())]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._child.kill()
        self._reader.join()
        self._child.stdout.close()
        self._child.wait()
