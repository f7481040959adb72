"""Three appliances with only a knot file share policy and tokens, directly and over WebSockets behind nginx."""
import json
import os
import time

from lab.appliance import Process, eventually, main, measured
from lab.certificates import self_signed
from lab.cluster import ClusterTest, Node
from lab.fabric_daemons import API_PORT, PATIENCE_S, mint, states_of, status_at
from lab.hosts import FAR, TcpServer, answer_lines
from lab.leaderless import PORT, Knots, accounts_of, allowing, await_equal, change, new_token, read, records_of

PORTS = range(81, 86)
NGINX = """daemon off; master_process off; pid {folder}/nginx.pid; error_log stderr;
events {{}}
http {{ access_log off; server {{
    listen {address}:443 ssl; ssl_certificate {folder}/nginx.crt; ssl_certificate_key {folder}/nginx.key;
    location / {{
        proxy_pass https://{address}:{port}; proxy_http_version 1.1;
        proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;
    }}
}} }}
"""


class Direct(ClusterTest):
    make = classmethod(lambda _: Knots("knot", f"{{}}:{PORT}"))

    def assert_only_open(self, port: int, closed: int, nodes: list[Node]) -> None:
        for node in nodes:
            node.warm_up()
            node.client.connect((FAR, port), timeout_s=30).close()
            with self.assertRaises(OSError):
                node.client.connect((FAR, closed), timeout_s=0.3).close()

    def write_at_each_in_turn(self) -> list[tuple[str, str]]:
        tokens = []
        for node, port, before in zip(self.nodes, PORTS, (85, 81, 82), strict=False):
            done = node.ctl_run("policy", "apply", "-", "--wait", input=json.dumps(allowing(port)))
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("3 of 3 members have the write", done.stderr)
            self.assert_only_open(port, before, self.nodes)
            tokens.append(new_token(node, f"at-{node.number}"))
            await_equal(self.nodes)
            for token in (tokens[-1][0], mint(node)):
                self.assertEqual([status_at(each, token) for each in self.nodes], [200] * 3)
        return tokens

    def test_writes_at_each_node_and_on_both_sides_of_a_partition_converge(self) -> None:
        a, b, c = self.nodes
        for node in self.nodes:
            for port in PORTS:
                self.addCleanup(TcpServer(node.internet, port, answer_lines).close)
        await_equal(self.nodes)
        tokens = self.write_at_each_in_turn()

        self.cluster.cut(c)
        eventually(lambda: [states_of(node, "default").count("dead") for node in self.nodes] == [1, 1, 2], "split", PATIENCE_S)
        change(a, "DELETE", tokens[0][1])
        change(c, "DELETE", tokens[1][1])
        account = tokens[2][1].partition("/tokens")[0]
        change(b, "DELETE", account)
        change(c, "PUT", account, {"name": "edited-later", "role": "admin"})
        tokens += [new_token(a, "mainland"), new_token(c, "island")]
        a.apply(allowing(84))
        self.assertIn("1 of 3 members", c.ctl_run("policy", "apply", "-", input=json.dumps(allowing(85))).stderr)
        await_equal([a, b])
        self.assert_only_open(84, 85, [a, b])
        self.assert_only_open(85, 84, [c])

        self.cluster.heal(c)
        healed = time.monotonic()
        await_equal(self.nodes)
        measured(f"equal {(elapsed_s := time.monotonic() - healed):.1f} s after the partition")
        if "NW_SOAK" in os.environ:
            self.assertLess(elapsed_s, 10)
        self.assert_only_open(85, 84, self.nodes)
        for node in self.nodes:
            self.assertEqual([status_at(node, token) for token, _ in tokens], [401, 401, 401, 200, 200])
            self.assertEqual(accounts_of(node), ["at-1", "at-2", "island", "mainland"])
            self.assertEqual(read(node, "/policy/history"), read(a, "/policy/history"))
        self.resolve_the_conflict()
        eventually(lambda: len({(node.directory / "state/http-tls/ca.crt").read_text() for node in self.nodes}) == 1, "one CA", PATIENCE_S)

    def resolve_the_conflict(self) -> None:
        _, b, c = self.nodes
        c.ctl("policy", "rollback", 4, "--wait")
        self.assert_only_open(84, 85, self.nodes)
        for node in self.nodes:
            for words in (["status"], ["cluster", "info"]):
                self.assertIn("policy conflict: revision 4 from fw1", node.ctl_run(*words).stdout)
        b.ctl("cluster", "acknowledge", "--wait")
        eventually(lambda: not any(records_of(node)["conflicts"] for node in self.nodes), "acknowledged everywhere")


class BehindNginx(Direct):
    make = classmethod(lambda _: Knots("knotws", "wss://{}/"))

    def setUp(self) -> None:
        for node in self.nodes:
            self_signed(node.directory, "nginx")
            config = node.directory / "nginx.conf"
            config.write_text(NGINX.format(folder=node.directory, address=node.address, port=API_PORT))
            self.addCleanup(Process(node.gate, ["nginx", "-e", "stderr", "-c", config], node.directory / "nginx.log").kill)


if __name__ == "__main__":
    main()
