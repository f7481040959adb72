"""Tests that a DNS grant exists before the reply, lasts while a flow uses it, and survives restarts of either process."""
import array
import contextlib
import os
import signal
import socket
import subprocess
import time
import unittest

from lab import dns_proxy
from lab.appliance import BINARIES, Appliance, Process, eventually, main, measured
from lab.dns_proxy import PROXY, WEB, NamesTest, Reply, by_name, group, query, with_proxy
from lab.hosts import FAR, ask

SOAK = bool(os.environ.get("NW_SOAK"))
BRIEF_FLOWS = {"flow_lines": 1 << 18, "timeouts": {"tcp_established_secs": 2, "tcp_closing_secs": 1}}


class FirstPackets(NamesTest):
    @classmethod
    def make(cls) -> Appliance:
        return with_proxy("rounds", dataplane=BRIEF_FLOWS, upstreams=[f"{FAR}:5300"], client_queries_per_second=0)

    def test_89_no_first_packet_is_lost(self) -> None:
        """Each round uses a previously blocked address. Each of the ten parts ends the earlier grants, and every second part runs
        during policy writes."""
        self.addCleanup(Process(self.appliance.internet, [BINARIES / "nw_resolver", "serve", FAR, 5300], self.appliance.log_file).kill)
        eventually(lambda: self.resolve("0.allowed").addresses, "the upstream answers")
        count, swaps, begin = 100_000 if SOAK else 1000, 0, time.monotonic()
        for part in range(10):
            self.enforce(group(by_name(rf"\.part{part}$")))
            self.assertFalse(self.appliance.explain(socket.inet_ntoa((0x64800001 + part * count).to_bytes(4)), port=9)["allowed"])
            words = self.appliance.client.command(BINARIES / "nw_resolver", "rounds", PROXY, 1 + part * count, count, f"part{part}")
            with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as clients:
                while part % 2 and clients.poll() is None:
                    swaps += 1
                    self.enforce(group(by_name(rf"\.part{part}$"), name=f"renamed-{swaps}"))
                self.assertEqual(clients.communicate()[0].split(), [str(count), "0", "0"], self.appliance.ctl("counters"))
        self.assertEqual(self.appliance.count("denied_by_default"), 0)
        measured(f"{10 * count} rounds in {time.monotonic() - begin:.0f} s and under {swaps} further policies, no first packet lost")


@unittest.skipUnless(SOAK, "takes more than a minute: scripts/test soak-dns")
class NoRefresh(NamesTest):
    @classmethod
    def make(cls) -> Appliance:
        return with_proxy("no-refresh", grant_refresh_secs=0, grant_idle_secs=2, grant_sweep_secs=1, dataplane={"timeouts": {"tcp_closing_secs": 1}})

    def test_grant_refresh_secs_0_lets_a_used_grant_end_although_its_name_resolves(self) -> None:
        address = self.learn("used.allowed")
        with self.appliance.client.connect((address, WEB)):
            eventually(lambda: self.appliance.ctl("dns", "grants", "used.allowed")[0]["in_use"], "in use")
        eventually(lambda: not self.appliance.ctl("dns", "grants", "used.allowed"), "the grant ends", 90)
        self.assert_shut(address)
        self.assertEqual([name for _, name in self.upstream.asked].count("used.allowed"), 1)


class Restarts(NamesTest):
    @classmethod
    def make(cls) -> Appliance:
        return with_proxy("restarts", grant_idle_secs=2, grant_sweep_secs=1, dataplane={"timeouts": {"tcp_closing_secs": 1}})

    def granted(self) -> set[str]:
        return {each["address"] for each in self.appliance.ctl("dns", "grants")}

    def test_96_a_flow_holds_its_grant_and_nothing_else_does(self) -> None:
        """The test must outwait the minimum grant lifetime of 60 s."""
        if not SOAK:
            self.skipTest("takes more than a minute: scripts/test soak-dns")
        idle, used = self.learn("idle.allowed"), self.learn("used.allowed")
        for name in ("idle.allowed", "used.allowed"):  # The proxy would refresh a name that still resolves.
            del self.upstream.zone[name]
        with self.appliance.client.connect((used, WEB)) as connection:
            eventually(lambda: idle not in self.granted(), "the idle one ends", 90)
            self.assert_shut(idle)
            self.enforce(group(by_name("allowed")))
            ask(connection, "still")
            self.assert_open(used)
        eventually(lambda: used not in self.granted(), "the other ends after its flow", 60)
        self.assert_shut(used)

    def test_a_flow_is_seen_to_use_its_grant(self) -> None:
        with self.appliance.client.connect((self.learn("seen.allowed"), WEB)):
            eventually(lambda: self.appliance.ctl("dns", "grants", "seen.allowed")[0]["in_use"], "in use")

    def test_grants_outlive_both_processes(self) -> None:
        eventually(lambda: "allowed" in (self.appliance.directory / "state" / "policy.json").read_text(), "the policy's copy")
        with self.appliance.client.connect((self.learn("old.allowed"), WEB)) as connection:
            last = self.learn("last.allowed")
            self.appliance.daemon.kill()
            self.assert_open(last)
            self.appliance.start()
            ask(connection, "judged again")
            os.kill(self.appliance.poller_pid(), signal.SIGKILL)
            self.assert_open(last)
            self.enforce(group(by_name("^old")))
            ask(connection, "and again")
            self.assert_shut(last)

    def test_grants_outlive_a_reboot(self) -> None:
        address = self.learn("reboot.allowed")
        self.appliance.stop()
        self.assertEqual(self.appliance.uninstall().returncode, 0)
        for file in (self.appliance.directory / "run").glob("grants*"):
            file.unlink()
        self.appliance.start()
        self.assert_open(address)

    def test_a_port_that_is_taken_is_named_and_served_when_it_is_free(self) -> None:
        self.appliance.stop()
        with self.appliance.gate.socket(socket.SOCK_DGRAM, (PROXY, 53)):
            self.appliance.launch()
            eventually(lambda: "10.0.0.1:53: Address already in use" in self.appliance.http("/ready")[1], "it says why")
            self.assertFalse(self.readiness()["ok"])
        eventually(lambda: self.appliance.http("/ready")[0] == 200, "ready")
        self.learn("free.allowed")

    def spawn(self, notify: socket.socket, sockets: list[int]) -> int:
        """Starts the daemon as systemd does."""
        words = self.appliance.gate.command("sh", "-c", 'LISTEN_PID=$$ exec "$@"', "-", BINARIES / "neuwerkd", "--config", self.appliance.write_config())
        actions = [(os.POSIX_SPAWN_DUP2, each, 3 + place) for place, each in enumerate(sockets)]
        return os.posix_spawnp(words[0], words, {**os.environ, "NOTIFY_SOCKET": notify.getsockname(), "LISTEN_FDS": str(len(sockets))},
                               file_actions=[(os.POSIX_SPAWN_OPEN, 2, str(self.appliance.log_file), os.O_WRONLY | os.O_APPEND, 0), *actions])

    def test_no_query_is_lost_while_systemd_keeps_the_sockets(self) -> None:
        self.appliance.stop()
        self.addCleanup(self.appliance.start)
        notify = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        notify.bind(str(self.appliance.directory / "notify"))
        (self.appliance.directory / "notify").chmod(0o777)  # as systemd does
        notify.settimeout(30)
        address, pid, kept = self.upstream.add("meanwhile.allowed"), self.spawn(notify, []), array.array("i")
        while not kept:
            _, rights, _, _ = notify.recvmsg(4096, 4096, socket.MSG_CMSG_CLOEXEC)
            kept.frombytes(rights[0][2] if rights else b"")
        sockets = [os.dup2(each, 500 + place, inheritable=False) for place, each in enumerate(kept)]
        for each in (*kept, *sockets):
            self.addCleanup(os.close, each)
        for ending in (signal.SIGTERM, signal.SIGKILL):
            eventually(self.appliance.lacks_at_most_a_policy, "ready")
            with contextlib.ExitStack() as stack:
                senders = [stack.enter_context(self.appliance.client.socket(socket.SOCK_DGRAM)) for _ in range(50)]
                os.kill(pid, ending)
                os.waitpid(pid, 0)
                for sender in senders:
                    sender.sendto(query("meanwhile.allowed"), (PROXY, 53))
                connection = stack.enter_context(self.appliance.client.connect((PROXY, 53)))
                connection.sendall(dns_proxy.framed(query("meanwhile.allowed")))
                pid = self.spawn(notify, sockets)
                replies = [sender.recv(512) for sender in senders] + [dns_proxy.read_framed(connection)]
            self.assertEqual([Reply(each).addresses for each in replies], [[address]] * 51)
        os.kill(pid, signal.SIGTERM)
        os.waitpid(pid, 0)

    def test_a_stop_answers_what_it_was_asked(self) -> None:
        self.addCleanup(self.appliance.start)
        address = self.upstream.add("late.allowed")
        self.upstream.act = lambda _asked, answer: [answer] if self.upstream.asked.count(("udp", "late.allowed")) > 2 else []
        with self.appliance.client.socket(socket.SOCK_DGRAM) as sender:
            sender.sendto(query("late.allowed"), (PROXY, 53))
            eventually(lambda: ("udp", "late.allowed") in self.upstream.asked, "it is on its way")
            self.assertEqual(self.appliance.stop(), 0)
            self.assertEqual(Reply(sender.recv(512)).addresses, [address])


if __name__ == "__main__":
    main()
