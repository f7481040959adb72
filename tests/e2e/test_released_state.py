"""This tree reads the files that an earlier release wrote as a gateway and as a leaderless member."""
import json
import os
import shutil
import signal
import unittest

from lab.appliance import ALLOW_ALL, eventually, main, policy_of
from lab.fabric_daemons import status_at
from lab.leaderless import await_equal
from lab.released_files import COMPLETE_RELEASES, lost, read_json, set_clock, state_of, unpack
from lab.released_gateway import LISTED, UNLISTED, answers_of, gateway, send_datagram
from lab.released_leaderless import shared_records, two_members
from lab.released_runtime import RECORDED_NAME, files_after_a_udp_flow, inspected_connection, running_gateway, server_rule


class ReleasedState(unittest.TestCase):
    def setUp(self) -> None:
        self.assertTrue(COMPLETE_RELEASES)

    def test_a_gateway_keeps_its_feeds_findings_rule_hits_cas_and_login_links(self) -> None:
        for release in COMPLETE_RELEASES:
            with self.subTest(release.name), gateway() as node:
                recorded = read_json(release / "gateway.json")
                unpack(release / "gateway.tar.xz", state_of(node))
                unpack(release / "login-links.tar.xz", node.directory / "run")
                (state_of(node) / "sets.db").unlink()  # The feed must come from the records.
                set_clock(node, recorded["time_s"] + 10)
                node.start()
                eventually(lambda: node.explain(LISTED, port=80)["rule"] == "listed", "the feed is enforced")
                self.assertEqual(lost(recorded["answers"], answers_of(node)), [])
                self.assertNotIn("was not loaded", node.log(), "policy-file.digest shows that the file is unchanged")
                login = node.gate.run("curl", "-sk", "--noproxy", "*", "--json", json.dumps({"secret": recorded["link"]}),
                                      "https://127.0.0.1:8443/api/v1/auth/link-login")
                self.assertEqual(lost({"sub": "link:auditor", "roles": ["readonly", "session"]}, json.loads(login.stdout)), [])
                node.ctl("intercept-ca", "activate")

    def test_the_cache_of_feeds_is_enforced_without_the_records(self) -> None:
        for release in COMPLETE_RELEASES:
            with self.subTest(release.name), gateway() as node:
                unpack(release / "gateway.tar.xz", state_of(node))
                (state_of(node) / "store/state.db").write_bytes(b"x" * 8192)
                node.launch()
                eventually(lambda: "the last policy stays active" in node.log(), "the start has ended")
                for address, verdict in ((LISTED, "handed_to_poller"), (UNLISTED, "denied_by_default")):
                    eventually(lambda to=address, verdict=verdict: send_datagram(node, to) or node.xdp_count_by_bpftool(verdict), verdict)

    def test_runtime_files_keep_their_layout_and_the_facts_of_a_tls_connection(self) -> None:
        for release in COMPLETE_RELEASES:
            recorded = read_json(release / "runtime.json")
            with self.subTest(release.name), running_gateway(bytes.fromhex(recorded["files"]["sets-1"]["seed"])) as node:
                self.assertEqual(lost(recorded["files"], files_after_a_udp_flow(node)), [])
                # Only the recorded files can give this connection the name and the certificate that the last policy denies.
                with inspected_connection(node, "other.origin.test"):
                    node.apply(ALLOW_ALL)
                    shutil.rmtree(node.directory / "run/tls-flows")
                    unpack(release / "tls-flows.tar.xz", node.directory / "run")
                    node.gate.run("chown", "-R", "--reference", node.directory / "run", node.directory / "run/tls-flows", check=True)  # as a start does
                    pid = eventually(node.poller_pid, "the poller answers")
                    os.kill(pid, signal.SIGKILL)
                    eventually(lambda old=pid: node.poller_pid() not in (0, old), "another poller")
                    node.apply(policy_of(server_rule("deny", RECORDED_NAME, recorded["root_pem"]), default="allow"))
                    findings = eventually(lambda: [each for each in node.ctl("audit", "list")["items"] if each["sni"]], "a TLS denial")
                    self.assertEqual(lost([{"sni": RECORDED_NAME, "rule": "named", "reason": "policy"}], findings), [])

    def test_a_leaderless_member_passes_its_records_to_a_new_one(self) -> None:
        for release in COMPLETE_RELEASES:
            with self.subTest(release.name), two_members() as members:
                recorded = read_json(release / "leaderless.json")
                unpack(release / "leaderless.tar.xz", state_of(members[0]))
                for member in members:
                    set_clock(member, recorded["time_s"] + 60)
                await_equal([member.up() for member in members])
                for member in members:
                    self.assertEqual(lost(recorded["answers"], shared_records(member)), [])
                    self.assertEqual([status_at(member, token) for token in recorded["tokens"]], [200, 401])


if __name__ == "__main__":
    main()
