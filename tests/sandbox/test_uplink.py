"""Tests that the relay of `neuwerkctl run` carries allowed traffic as the machine would."""
import contextlib
import queue
import shlex
import socket
import subprocess
import threading

from lab import ipv6
from lab.appliance import eventually, main
from lab.hosts import FAR, TcpServer, UdpServer
from workstation import TIMEOUT_S, WorkstationTest

PORT = 7000
CONNECT = f"import socket; peer = socket.create_connection(('{FAR}', {PORT}), 20)"
# Sends until every buffer on the way is full, and prints the number of bytes.
FILL = f"""{CONNECT}; peer.settimeout(0.5); count = 0
try:
    while True:
        count += peer.send(bytes(65536))
except TimeoutError:
    print(count, flush=True)
"""
UDP = f"""import socket
def exchange(data, port={PORT}):
    with socket.socket(type=socket.SOCK_DGRAM) as peer:
        peer.settimeout(20); peer.connect(('{FAR}', port)); peer.send(data)
        return peer.recv(65536).startswith(data)"""


def python(source):
    return f"python3 -c {shlex.quote(source)} 2>&1 | tail -n 1"


class Uplink(WorkstationTest):
    has_ipv6 = True

    def sink(self):
        """Returns a queue with the size and the kind of end of each upload, and an event that lets the server read."""
        ends, may_read = queue.Queue(), threading.Event()
        self.machine.run("sysctl", "net.ipv4.tcp_wmem=4096 16384 65536")  # The relay's socket must not take a whole upload.

        def serve(connection, _peer):
            may_read.wait(TIMEOUT_S)
            count = 0
            try:
                while data := connection.recv(65536):
                    count += len(data)
            except ConnectionResetError:
                return ends.put((count, "reset"))
            ends.put((count, "end"))
            return connection.sendall(b"%d" % count)
        self.addCleanup(TcpServer(self.internet, PORT, serve).close)
        return ends, may_read

    def test_the_last_bytes_arrive_after_the_command_has_ended(self):
        ends, may_read = self.sink()
        run = self.spawn(self.words("--allow", f"{FAR}:{PORT}", "--", "python3", "-c", FILL))
        sent_bytes = int(run.stdout.readline())
        self.assertRaises(subprocess.TimeoutExpired, run.wait, 1)  # It waits for the server.
        may_read.set()
        self.assertEqual((run.wait(TIMEOUT_S), ends.get(timeout=TIMEOUT_S)), (0, (sent_bytes, "end")))

    def test_an_upload_gets_a_reset_when_run_is_killed_before_it_has_arrived(self):
        ends, may_read = self.sink()
        run = self.spawn(self.words("--allow", f"{FAR}:{PORT}", "--", "python3", "-c", f"{FILL}input()"))
        run.stdout.readline()
        run.kill()
        eventually(lambda: "neuwerkctl" not in self.machine.run("ss", "-Htnp").stdout, "the relay has ended")
        may_read.set()
        self.assertEqual(ends.get(timeout=TIMEOUT_S)[1], "reset")

    def test_the_results_are_those_of_the_machine(self):
        self.sink()[1].set()
        self.addCleanup(UdpServer(self.internet, PORT).close)
        expected = {
            python(f"{CONNECT}; peer.send(b'half'); peer.shutdown(socket.SHUT_WR); print(peer.makefile().read())"): "4",
            python(CONNECT.replace(str(PORT), str(PORT + 1))): "ConnectionRefusedError",
            python(f"{UDP}\nexchange(b'a', {PORT + 1})"): "ConnectionRefusedError",
            python(f"{UDP}\nprint([exchange(bytes(size)) for size in (0, 1472, 20000)])"): "[True, True, True]",
            python(f"{UDP}\nprint(sum(exchange(b'%d' % number) for number in range(10000)))"): "10000",
            **{f"ping -c 2 -i 0.2 -W 20 {address} | grep -o '. received'": "2 received" for address in (FAR, ipv6.FAR)},
        }
        for terminal in (self.terminal_outside(), self.terminal("--audit")):
            self.assertEqual({line: terminal.ask(line).partition(":")[0] for line in expected}, expected)

    def test_keepalives_reach_the_server(self):
        self.sink()
        options = "; ".join(f"peer.setsockopt({each}, 1)" for each in (
            f"6, {socket.TCP_KEEPIDLE}", f"6, {socket.TCP_KEEPINTVL}", f"{socket.SOL_SOCKET}, {socket.SO_KEEPALIVE}"))
        self.spawn(self.words("--allow", f"{FAR}:{PORT}", "--", "python3", "-uc", f"{CONNECT}; {options}; print(); input()")).stdout.readline()

        def received_segments():
            with contextlib.suppress(IndexError):
                return int(self.internet.run("ss", "-Hti", "state", "established").stdout.split("segs_in:")[1].split()[0])
            return 0
        eventually(lambda: received_segments() >= 4, "two probes follow the handshake")


if __name__ == "__main__":
    main()
