"""A property of `neuwerkctl run`: the offered options make the denied attempts pass, and no others."""
import contextlib
import random
import shutil
import socket
import threading
from pathlib import Path

from lab import ipv6
from lab.appliance import main
from lab.dns_proxy import fresh_address
from lab.hosts import APPLIANCE
from lab.origins import Origin, server_context
from workstation import WorkstationTest, offered

SEEDS, PORTS = range(6), (7000, 7001)
# The first names resolve from the start. A denied lookup shows no port, so the others have only their web servers.
KNOWN, UNKNOWN, API = ["a.origin.test", "b.origin.test"], ["c.origin.test", "d.origin.test"], "api.origin.test"
GRANTED = [*(f"{name}:{PORTS[0]}" for name in KNOWN), f"GET=https://{API}/"]
REQUESTS = [f"{method}=https://{API}{path}" for method in ("GET", "POST", "DELETE")
            for path in ("/", "/items", "/items/1", "/a%20b", "/x/$(id)", "/y/%2A", "/y/z")]


def echo_all(server):
    with contextlib.suppress(OSError):
        while True:
            if server.type == socket.SOCK_DGRAM:
                server.sendto(*server.recvfrom(100))
            else:
                with server.accept()[0] as connection:
                    connection.send(connection.recv(100))


class Advice(WorkstationTest):
    has_ipv6 = True

    def serve_echo(self, address, port):
        for kind in (socket.SOCK_DGRAM, socket.SOCK_STREAM):
            server = self.enterContext(self.internet.socket(kind, (address, port), socket.AF_INET6 if ":" in address else socket.AF_INET))
            server.settimeout(None)
            if kind == socket.SOCK_STREAM:
                server.listen()
            threading.Thread(target=echo_all, args=(server,), daemon=True).start()

    def attempt(self, targets, allowed):
        done = self.run_words(*(f"--allow={each}" for each in allowed), "--", "python3", "probe.py", *targets)
        return set(done.stdout.split()), done.stderr

    def test_following_the_advice_opens_exactly_what_was_denied(self):
        shutil.copy(Path(__file__).with_name("probe.py"), self.folder)
        addresses = {name: self.upstream.add(name) for name in [*KNOWN, *UNKNOWN, API]}
        bare = fresh_address()
        for address in (bare, ipv6.FAR, *(addresses[name] for name in KNOWN)):
            for port in PORTS:
                self.serve_echo(address, port)
        for origin in (Origin(self.internet, 80), Origin(self.internet, 443, server_context(self.leaf))):
            self.addCleanup(origin.close)
        services = ["ping", *(f"{port}{suffix}" for port in PORTS for suffix in ("", "/udp"))]
        everything = [*UNKNOWN, *REQUESTS, *(f"{host}:{service}" for host in (*KNOWN, bare, f"[{ipv6.FAR}]") for service in services)]
        for seed in SEEDS:
            with self.subTest(seed=seed):
                chosen = random.Random(seed).sample(everything, 12)
                passed, summary = self.attempt(chosen, GRANTED)
                self.assertEqual(passed, {*chosen} & {*GRANTED})
                self.assertEqual(self.attempt(everything, GRANTED + offered(summary))[0], {*chosen, *GRANTED}, summary)

    # GSA-TTS/agentic-coding-quickstart#402
    def test_advice_for_a_denied_lookup_has_the_port_of_ssh(self):
        for name, port in (("git", 22), ("ci", 2200), ("review", 2222), ("db", 5432)):
            self.serve_echo(self.upstream.add(f"{name}.ssh.test"), port)
        (self.folder / "ssh.conf").write_text("Host alias\nHostName review.ssh.test\nPort 2222\n")
        (self.folder / "job.sh").write_text("""export GIT_SSH_COMMAND='ssh -v -F ssh.conf'
            git ls-remote git@git.ssh.test:team/app.git; git ls-remote ssh://git@ci.ssh.test:2200/app.git; git ls-remote alias:app.git
            python3 -c 'import socket; socket.create_connection((__import__("sys").argv[1][11:-4], 5432))' postgres://db.ssh.test/app &&
                echo Connection established >&2""")
        summary = self.run_words("--", "sh", "job.sh").stderr
        self.assertEqual(offered(summary), ["ci.ssh.test:2200", "db.ssh.test:5432", "git.ssh.test:22", "review.ssh.test:2222"], summary)
        self.assertIn("denied git.ssh.test (guessed from ssh): --allow", summary)
        second = self.run_words(*(f"--allow={each}" for each in offered(summary)), "--", "sh", "job.sh").stderr
        self.assertEqual((second.count("Connection established"), "neuwerkctl" in second), (4, False), second)

    def test_no_option_is_offered_where_none_helps(self):
        ipv6.ip(self.machine, "address add 172.16.9.9 dev lo")
        self.upstream.add("own.wild.test", "172.16.9.9")
        self.upstream.add("loop.wild.test", "127.0.0.1")
        names = ["own.wild.test", "loop.wild.test", "app.localhost", "none.invalid"]
        script = "curl -qs -m 20 own.wild.test loop.wild.test; dig +short app.localhost none.invalid"
        summary = self.shell(script, "--allow", "*.wild.test").stderr
        self.assertEqual(([name for name in names if f"denied {name}" not in summary], offered(summary)), ([], []), summary)
        self.assertEqual(offered(self.shell("curl -qs -m 20 loop.wild.test", "--audit").stderr), [])

    def test_advice_for_the_machine_works_with_an_allowed_name(self):
        self.upstream.add("machine.origin.test", APPLIANCE)
        self.addCleanup(Origin(self.machine, 80).close)
        advice = offered(self.fetch(["machine.origin.test"], "--allow", "machine.origin.test")[1])
        self.assertEqual(self.fetch(["machine.origin.test"], *(f"--allow={each}" for each in ["machine.origin.test", *advice])), ([0], ""))


if __name__ == "__main__":
    main()
