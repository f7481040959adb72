"""Several real appliances as one cluster: a management network between them, each with its own client and internet.

    with Cluster("name", 3) as cluster:
        leader = cluster.leader()
        cluster.nodes[2].apply(…)
        cluster.cut(leader)

Node n has 192.168.100.10+n on the management network, a bridge in namespace nw-e2e-<name>-switch.
"""
import contextlib
import json
import secrets
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
import unittest
from pathlib import Path

from lab.appliance import BINARIES, PORTS, Appliance, eventually, shell
from lab.hosts import FAR, Host
from lab.slow_link import SlowLink

NETWORK = "192.168.100"
PATIENCE_S = 30


class Node(Appliance):
    """An appliance that is a member; its number is that of its address.

    Its ports use generic mode unless `ports` says otherwise, because the kernel then verifies one program instead of two.
    """

    def __init__(self, cluster, number, **dataplane):
        super().__init__(f"{cluster}{number}", start=False, **{"ports": [port | {"mode": "generic"} for port in PORTS["two-arm"]], **dataplane})
        self.number = number
        self.address = f"{NETWORK}.{10 + number}"
        self.config["cluster"] = {"bind": f"{self.address}:9600"}
        self.config["storage"] = {"free_space_min_mib": 16}
        self.config["integration"] = {"membership": {"desired_voters": 7}}  # a fourth member votes, too

    def attach(self, switch, token):
        shell(f"nw_cable {self.gate.namespace} mgmt - {switch} port{self.number} -; "
              f"ip -n {switch} link set port{self.number} master bridge; "
              f"ip -n {self.gate.namespace} address add {self.address}/24 dev mgmt")
        state = Path(self.config["paths"]["state"])
        state.mkdir(parents=True, exist_ok=True)
        file = state / "bootstrap-token"
        file.touch(0o600)
        file.write_text(json.dumps({"tokens": [{"kid": "k1", "token": f"hex:{token}"}]}))

    def info(self):
        status, body, _ = self.api("GET", "/api/v1/cluster/info")
        return body if status == 200 else None

    def identity(self, kind="node_id"):
        """What the cluster calls it: node_id, uuid or raft_id."""
        return next(each[kind] for each in self.info()["nodes"] if each["is_self"])

    def check(self, name):
        """A check of /ready: (ok, detail); None while nobody answers."""
        status, body = self.http("/ready")
        if not status:
            return None
        return next(((each["ok"], each["detail"]) for each in json.loads(body)["checks"] if each["name"] == name), None)

    def is_running(self):
        return bool(self.daemon) and self.daemon.is_running()

    def wipe_disk(self) -> None:
        """Leaves an empty disk, but for the token that an operator copies to it; neuwerkd must not run."""
        for entry in Path(self.config["paths"]["state"]).iterdir():
            if entry.is_dir():
                shutil.rmtree(entry)
            elif entry.name != "bootstrap-token":
                entry.unlink()

    def reset_identity(self):
        """Makes it a stranger to its cluster; neuwerkd must not run."""
        done = self.gate.run(BINARIES / "neuwerkd", "--config", self.write_config(), "node", "reset-identity")
        assert done.returncode == 0, done.stderr


class Writer(threading.Thread):
    """Creates service accounts one after the other on whichever of `nodes` answers; remembers what was acknowledged.

    `pause_s` between them keeps a long test below the limit of 4096 accounts.
    """

    def __init__(self, nodes, pause_s=0.0):
        super().__init__(daemon=True)
        self._nodes, self._pause_s, self._enough = nodes, pause_s, threading.Event()
        self._family = secrets.token_hex(4)  # nobody takes the accounts of another writer for this one's
        self.acknowledged, self.refusals, self.longest_gap_s = [], [], 0.0
        self.start()

    def run(self):
        number, last = 0, time.monotonic()
        while not self._enough.wait(self._pause_s):
            node = self._nodes[number % len(self._nodes)]
            name = f"account-{self._family}-{number}"
            number += 1
            status, body, _ = node.api("POST", "/api/v1/service-accounts", {"name": name, "role": "readonly"},
                                       timeout_s=10)
            if status == 200:
                now = time.monotonic()
                self.longest_gap_s = max(self.longest_gap_s, now - last)
                last = now
                self.acknowledged.append(name)
            else:
                self.refusals.append((node.number, status, body))

    @property
    def refused(self):
        return len(self.refusals)

    def end(self):
        self._enough.set()
        self.join(30)


class Pings:
    """One ping every 50 ms through an appliance."""

    def __init__(self, node):
        self._child = subprocess.Popen(node.client.command("ping", "-i", "0.05", "-W", "1", FAR),
                                       stdout=subprocess.PIPE, text=True)

    def end(self):
        """(sent, lost)"""
        self._child.send_signal(signal.SIGINT)
        words = next(line for line in self._child.communicate()[0].splitlines() if "transmitted" in line).split()
        return int(words[0]), int(words[0]) - int(words[3])


class Cluster:
    def __init__(self, name, count=3, prepare=lambda node: None, **dataplane):
        """`prepare` may change a node's configuration."""
        self.name, self.switch = name, f"nw-e2e-{name}-switch"
        self.token = secrets.token_hex(32)
        self.nodes = [Node(name, number, **dataplane) for number in range(1, count + 1)]
        for node in self.nodes:
            prepare(node)
        self._slow_links = {}
        self._stack = contextlib.ExitStack()

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self._remove_switch()
            stack.callback(self._remove_switch)
            shell(f"nw_namespace {self.switch}; ip -n {self.switch} link add bridge type bridge; "
                  f"ip -n {self.switch} link set bridge up")
            stack.callback(self._end_slow_links)
            for node in self.nodes:
                stack.enter_context(node)
                node.attach(self.switch, self.token)
            self._form()
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self._stack.close()

    def _remove_switch(self):
        subprocess.run(["ip", "netns", "delete", self.switch], capture_output=True)

    def _end_slow_links(self):
        while self._slow_links:
            self._slow_links.popitem()[1].end()

    def _form(self):
        seed, *others = self.nodes
        seed.start()
        for node in others:
            node.config["cluster"]["join_seed"] = f"{seed.address}:9601"
            node.start()
        self.await_voters(len(self.nodes))

    @contextlib.contextmanager
    def stranger(self, number, token=None, seed=None):
        """One more appliance on the network, configured to join through `seed`, not started."""
        with Node(self.name, number) as node:
            node.attach(self.switch, token or self.token)
            node.config["cluster"]["join_seed"] = f"{(seed or self.nodes[0]).address}:9601"
            self.nodes.append(node)
            try:
                yield node
            finally:
                self.nodes.remove(node)

    def start_all(self):
        """Starts the nodes at once, because none becomes ready without a majority."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: node.start(), self.nodes))
        self.leader()

    def running(self):
        return [node for node in self.nodes if node.is_running()]

    def await_voters(self, count, patience_s=PATIENCE_S, among=None):
        def all_see_them():
            infos = [node.info() for node in among or self.running()]
            return all(info and info["voter_count"] == count for info in infos)
        eventually(all_see_them, f"{count} voters everywhere", patience_s)

    def leader(self, among=None):
        """The node that leads, as it and at least one more of `among` see it."""
        def find():
            candidates = among or self.running()
            for node in candidates:
                info = node.info()
                if info and info["is_leader"] and all(
                        (seen := other.info()) and seen["leader"] == info["self"] for other in candidates):
                    return node
            return None
        return eventually(find, "a leader that all agree on", PATIENCE_S)

    def followers(self):
        leader = self.leader()
        return [node for node in self.running() if node is not leader]

    # Faults of the management network, at the node's end.

    def _nft(self, node, rules):
        node.gate.run("nft", "-f", "-", input=rules, check=True)

    def cut(self, node):
        """Nothing of the management network comes in or goes out."""
        self._nft(node, """
            table inet fault {
                chain incoming { type filter hook input priority 0
                    iifname "mgmt" drop
                }
                chain outgoing { type filter hook output priority 0
                    oifname "mgmt" drop
                }
            }""")

    def lose(self, node, percent):
        """That much of what comes in on the management network is lost."""
        self._nft(node, f"""
            table inet fault {{
                chain incoming {{ type filter hook input priority 0
                    iifname "mgmt" numgen random mod 100 < {percent} drop
                }}
            }}""")

    def deafen(self, node, to):
        """Nothing that `to` sends comes in; the other way is open."""
        self._nft(node, f"""
            table inet fault {{
                chain incoming {{ type filter hook input priority 0
                    iifname "mgmt" ip saddr {to.address} drop
                }}
            }}""")

    def shut(self, node, port, theirs=True):
        """Nobody on the management network reaches this port of it, nor it `theirs`."""
        answers = f'iifname "mgmt" tcp sport {port} drop' if theirs else ""
        self._nft(node, f"""
            table inet fault {{
                chain incoming {{ type filter hook input priority 0
                    iifname "mgmt" tcp dport {port} drop
                    {answers}
                }}
            }}""")

    def delay(self, node, ms, jitter_ms=0):
        """Frames take that long each way, give or take the jitter, and overtake each other."""
        self._slow_links[node] = SlowLink(Host(self.switch), f"port{node.number}", ms, jitter_ms)

    def heal(self, node):
        node.gate.run("nft", "delete", "table", "inet", "fault")
        if link := self._slow_links.pop(node, None):
            link.end()


class ClusterTest(unittest.TestCase):
    """Tests around one cluster; `make` says which. The logs are printed after a failure."""

    @classmethod
    def make(cls):
        raise NotImplementedError

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(cls.make())
        cls.nodes = cls.cluster.nodes

    def tearDown(self):
        result = self._outcome.result
        if any(test is self for test, _ in result.failures + result.errors):
            for node in self.cluster.nodes:
                print(f"--- log of {node.prefix}\n{node.log()[-4000:]}---", flush=True)

    def accounts(self, node):
        status, body, _ = node.api("GET", "/api/v1/service-accounts")
        self.assertEqual(status, 200, body)
        return {each["name"] for each in body}

    def await_writes_of(self, writer):
        """Every node has what was acknowledged."""
        for node in self.cluster.running():
            eventually(lambda node=node: not set(writer.acknowledged) - self.accounts(node),
                       f"node {node.number} has every acknowledged write")


