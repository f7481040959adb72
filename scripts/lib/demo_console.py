"""Runs `scripts/demo console`: an appliance with traffic, whose web console is reachable on loopback until Ctrl-C.

scripts/demo calls it with the binaries in NW_BIN_DIR and its directory in NW_TEST_DIRECTORY.
"""
import contextlib
import signal
import socket
import threading

from lab.hosts import Host
from lab.office import API, office, traffic

TRAFFIC_PAUSE_S = 0.05
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def relay(browser: socket.socket, appliance: Host) -> None:
    """Connects one browser connection to the API in the appliance's network namespace."""
    with contextlib.suppress(OSError), browser, appliance.connect(API) as api:
        for end in (browser, api):
            end.settimeout(None)
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        requests = threading.Thread(target=copy, args=(browser, api), daemon=True)
        requests.start()
        copy(api, browser)
        requests.join()


def listen() -> socket.socket:
    """Listens on the API's usual port, or on a free one if that is taken."""
    try:
        return socket.create_server(API)
    except OSError:
        return socket.create_server((API[0], 0))


def stop(*_: object) -> None:
    """Ignores further signals, so that a second Ctrl-C cannot interrupt the cleanup."""
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


def main() -> None:
    for number in STOP_SIGNALS:
        signal.signal(number, stop)
    print("Starting an appliance with clients and servers in network namespaces.", flush=True)
    with contextlib.suppress(KeyboardInterrupt), listen() as listener, office("console-demo") as appliance, \
            traffic(appliance, TRAFFIC_PAUSE_S):
        command = ["console", "--base-url", f"https://{API[0]}:{listener.getsockname()[1]}"]
        print(f"\nOpen this link, and accept the appliance's own certificate. The link logs in once, within 10 minutes.\n\n"
              f"    {appliance.ctl_run(*command, check=True).stdout}\n"
              "Under Activity, select the denied registry.example.com and choose \"Propose a rule\".\n"
              f"For another link, run as root: {' '.join(map(str, appliance.ctl_words(*command)))}\n"
              "Press Ctrl-C to stop.", flush=True)
        while True:
            threading.Thread(target=relay, args=(listener.accept()[0], appliance.gate), daemon=True).start()
    print("\nThe appliance and its namespaces are removed.")


if __name__ == "__main__":
    main()
