"""Spec cases that no transcript shows on a real appliance, in both forms: 17 (scale), 39 (generations), 51 (time)."""
import socket
import time

from lab.appliance import ALLOW_ALL, Appliance, LiveTest, eventually, main, measured, policy_of, rule
from lab.hosts import FAR, TcpServer, answer_lines, ask

MANY_RULES, APPLY_SECONDS_GOAL = 5000, 2


class Flow:
    """A UDP flow with a socket at each end; nobody speaks unless told to."""

    def __init__(self, appliance, port):
        self._appliance = appliance
        self.inside = appliance.client.socket(socket.SOCK_DGRAM)
        self.outside = appliance.internet.socket(socket.SOCK_DGRAM, (FAR, port))
        self.inside.connect((FAR, port))
        self.inside.send(b"first")
        _, peer = self.outside.recvfrom(100)
        self.outside.connect(peer)

    def listed(self):
        """What `neuwerkctl flow list` says of it; None once it ended."""
        mine = self.inside.getsockname()[1]
        return next((flow for flow in self._appliance.flows()
                     if flow["protocol"] == "udp" and flow["inside_port"] == mine), None)

    def close(self):
        self.inside.close()
        self.outside.close()


class BothForms:
    """The tests; the form comes from the subclass."""
    form = None

    @classmethod
    def make(cls):
        return Appliance(f"forms-{cls.form}", cls.form, timeouts={"udp_secs": 2})

    def setUp(self):
        self.appliance.apply(ALLOW_ALL)

    def begin(self, port):
        flow = Flow(self.appliance, port)
        self.addCleanup(flow.close)
        return flow

    def test_the_last_of_5000_rules_decides(self):
        web = TcpServer(self.appliance.internet, 7400, answer_lines)
        self.addCleanup(web.close)
        rules = [rule(f"rule-{n}", "allow", proto="tcp", dst_ips=[f"192.0.{n >> 8}.{n & 255}"],
                      dst_ports=[1 + n % 6000]) for n in range(MANY_RULES - 1)]
        last = rule("last", "allow", proto="tcp", dst_ips=[FAR], dst_ports=[7400])
        self.appliance.apply(policy_of(*rules))
        self.assertRaises(TimeoutError, self.appliance.client.connect, (FAR, 7400), timeout_s=0.3)
        begin = time.monotonic()
        self.appliance.apply(policy_of(*rules, last))
        took = time.monotonic() - begin
        self.assertEqual(self.appliance.explain(FAR, port=7400)["rule"], "last")
        self.assertEqual(self.appliance.explain("192.0.9.196", port=2501)["rule"], "rule-2500")
        with self.appliance.client.connect((FAR, 7400)) as connection:
            ask(connection, "hello")
        measured(f"{self.form}: apply of {MANY_RULES} rules took {took:.2f} s "
                 f"(goal on a quiet machine: {APPLY_SECONDS_GOAL} s)")

    def test_a_flow_goes_on_under_an_equivalent_policy_and_takes_its_generation(self):
        flow = self.begin(7401)
        before = flow.listed()["generation"]
        generation = self.appliance.apply(policy_of(rule("udp", "allow", proto="udp")))
        self.assertGreater(generation, before)
        flow.inside.send(b"second")
        self.assertEqual(flow.outside.recv(100), b"second")
        now = flow.listed()
        self.assertEqual((now["generation"], now["packets_out"]), (generation, 2), "the same flow, judged again")

    def test_answers_alone_keep_a_flow_alive_and_silence_ends_it(self):
        kept, silent = self.begin(7402), self.begin(7403)  # left alone, `kept` would end first

        def silent_ended():
            kept.outside.send(b"answer")
            return not silent.listed()
        eventually(silent_ended, "the end of the silent flow")
        self.assertTrue(kept.listed())
        self.assertEqual(kept.inside.recv(100), b"answer")

        eventually(lambda: not kept.listed(), "the end of the other, once it is silent too")
        dropped = self.appliance.dropped_for_itself()
        kept.outside.send(b"too late")
        eventually(lambda: self.appliance.dropped_for_itself() > dropped, "nobody is behind its port any more")


class TwoArm(BothForms, LiveTest):
    form = "two-arm"


class OneArm(BothForms, LiveTest):
    form = "one-arm"


if __name__ == "__main__":
    main()
