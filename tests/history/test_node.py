"""Tests what one node records of real traffic, and how it behaves on a full disk and after an upgrade."""
import contextlib
import csv
import gzip
import io
import json
import socket
import struct
import subprocess
import unittest

from lab.appliance import ALLOW_ALL, Appliance, LiveTest, eventually, main, policy_of, rule
from lab.dns_proxy import Upstream, exchange, query, wire, with_proxy
from lab.hosts import CLIENT, FAR
from lab.office import POLICY, Visit, office, passes


def send(appliance, ports, source=CLIENT, port=0):
    with appliance.client.socket(socket.SOCK_DGRAM, (source, port)) as sender:
        for each in ports:
            sender.sendto(bytes(1000), (FAR, each))


def await_records(appliance, *words):
    return eventually(lambda: appliance.ctl("history", *words), f"records for {words}")


class Office(LiveTest):
    @classmethod
    def make(cls):
        return office("history")

    def test_each_filter_finds_its_records(self):
        for words, expected in [
                ("--rule ci-runners/source-code --kind connection", {"client": CLIENT, "hostname": "git.example.com", "port": 443, "verdict": "allowed"}),
                ("--name *.Example.NET --verdict denied", {"client": "10.0.0.12", "kind": "dns", "detail": "A NXDOMAIN"}),
                ("--client 10.0.0.128/26 --port 25 --since 1h", {"client": "10.0.0.131", "rule": "no-mail", "verdict": "denied"}),
                ("--verdict audited", {"group": "staging"}), ("--search PAYMENTS", {"group": "web-servers"})]:
            for record in await_records(self.appliance, *words.split()):
                self.assertEqual(record, record | expected, words)
        self.assertEqual(self.appliance.ctl("history", "--until", "1h"), [])
        for words in ("--client 10.0.0.256", "--since soon", "--since 1h --until 2h", "--name a..b"):
            self.assertIn(words.split()[0][2:], self.appliance.ctl_run("history", *words.split()).stderr)

    def test_a_flood_keeps_its_count_and_hides_no_other_client(self):
        send(self.appliance, [9] * 100, "10.0.0.11")
        send(self.appliance, [9], "10.0.0.12")
        eventually(lambda: sum(each["count"] for each in self.appliance.ctl("history", "--port", 9)) == 101, "each packet counts once")
        await_records(self.appliance, "--port", 9, "--client", "10.0.0.12")

    def test_names_stay_text_in_an_export_and_out_of_a_sysdump(self):
        exchange(self.appliance.client, query("=1+1,x.example.com"))
        await_records(self.appliance, "--search", "=1+1")
        (row,) = csv.DictReader(io.StringIO(self.appliance.ctl_run("history", "--csv", "--search", "=1+1").stdout))
        self.assertEqual((row["hostname"], row["client"]), ("'=1+1,x.example.com", CLIENT))
        passes(self.appliance, Visit(CLIENT, "private.packages.example.org", 443))
        await_records(self.appliance, "--search", "private.")
        self.appliance.ctl("sysdump", "--output", archive := self.appliance.directory / "dump.tar.gz")
        self.assertNotIn(b"private.packages", gzip.decompress(archive.read_bytes()))

    def test_a_rollback_names_each_pending_change(self):
        before = self.appliance.ctl("policy", "status")["revision"]
        for port in ("81", "82"):
            self.appliance.ctl("policy", "apply", "-", "--confirm", "1h", "--message", port, input=POLICY.read_text().replace("[80]", f"[{port}]"))
        self.assertRegex(str(self.appliance.ctl("policy", "rollback", before)["warnings"]), "removes .* by local:root: 82.*removes .*: 81")


class Lifecycle(unittest.TestCase):
    def test_a_client_has_its_own_hostnames_its_bytes_and_a_name(self):
        appliance = self.enterContext(with_proxy("history-names", domains=[{"names": ["10.in-addr.arpa"], "upstreams": [FAR]}]))
        upstream = self.enterContext(contextlib.closing(Upstream(appliance.internet)))
        reverse, target = "2.0.0.10.in-addr.arpa", wire("printer.lan")
        upstream.zone[reverse] = [wire(reverse) + struct.pack("!HHIH", 12, 1, 60, len(target)) + target]
        appliance.client.run("ip", "address", "add", "10.0.0.3/24", "dev", "eth0", check=True)
        appliance.apply(policy_of(rule("names", "allow", hosts=[".example.com"])))
        for name, client in (("own.example.com", CLIENT), ("other.example.com", "10.0.0.3")):
            upstream.add(name, FAR, 60)
            exchange(appliance.client, query(name), client)
        send(appliance, [7], port=4000)
        await_records(appliance, "--port", 7)
        appliance.apply(policy_of(rule("none", "deny")))
        send(appliance, [7], port=4000)  # The denial ends the flow.
        (top,) = eventually(lambda: [each for each in appliance.ctl("client", "show", CLIENT)["destinations"] if each["bytes_out"] > 1000], "its bytes")
        self.assertEqual((top["name"], top["service"], top["count"], top["bytes_out"]), ("own.example.com", "udp/7", 1, 1042))
        for label, name in (("Second floor", "Second floor"), ("", "printer.lan")):
            appliance.ctl("client", "label", CLIENT, label)
            self.assertEqual(appliance.ctl("client", "show", CLIENT)["client"]["name"], name)

    def test_it_can_be_off_and_stays_off_after_an_upgrade(self):
        appliance = self.enterContext(Appliance("history-off", start=False))
        for section in ({"enabled": False}, {}):
            appliance.config["history"] = section
            appliance.start()
            self.assertIn("the history is off", appliance.ctl_run("history").stderr)
            appliance.stop()
        self.assertFalse((appliance.directory / "state/history.db").exists())

    def test_a_full_disk_stops_only_the_history(self):
        appliance = self.enterContext(Appliance("history-full", start=False))
        appliance.config["storage"] = {"free_space_min_mib": 16}
        (state := appliance.directory / "state").mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=192m,mode=700", "tmpfs", state], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", state])
        appliance.start()
        appliance.apply(policy_of(rule("none", "deny")))
        send(appliance, [7])
        await_records(appliance, "--port", 7)
        subprocess.run(["dd", "if=/dev/zero", f"of={state}/filler", "bs=1M"], capture_output=True)
        await_records(appliance, "--port", 7)
        subprocess.run(["truncate", "--size=-50M", state / "filler"], check=True)
        eventually(lambda: appliance.ctl_run("policy", "apply", "-", input=json.dumps(ALLOW_ALL)).returncode == 0, "a policy write")
        appliance.warm_up()
        appliance.await_ready()
        self.assertEqual(appliance.ctl("history", "--verdict", "allowed"), [])
        self.assertIn("the history is not recorded: the disk is nearly full", appliance.ctl_run("status").stdout)
        (state / "filler").unlink()
        send(appliance, [8])
        await_records(appliance, "--port", 8)


if __name__ == "__main__":
    main()
