"""Follows the pages about several machines: a pair, a cluster with its fabric and certificates, data planes, a backup, a migration."""
import contextlib
import json
import re
import shutil
import unittest
from concurrent.futures import ThreadPoolExecutor

from lab.appliance import eventually, main, policy_of, rule
from lab.earlier import EarlierNode
from lab.fleet import Fleet
from lab.hosts import FAR
from lab.machine import ROOT, Machine
from lab.neighbourhood import Neighbourhood, switch, write_packages
from lab.pages import File, steps_of
from lab.reader import Reader, with_sections
from shared_site import Everywhere, SharedSite

POLICY = policy_of(rule("web", "allow", proto="tcp", dst_ports=[80]))
TIMEOUT_S = 60


class Several(unittest.TestCase):
    def machines(self, count: int) -> list[Machine]:
        """The addresses start at 192.0.2.11. neuwerkd is configured but not started."""
        stack = self.enterContext(contextlib.ExitStack())
        stack.enter_context(switch())
        return [stack.enter_context(Neighbourhood(f"n{n}", f"192.0.2.{10 + n}")).machine for n in range(1, count + 1)]

    def run_on(self, machine: Machine, words: str) -> str:
        answer = machine.type(words)
        self.assertEqual(answer.code, 0, f"{words}: {answer.text}")
        return answer.text

    def await_voters(self, machine: Machine, count: int) -> None:
        def voters() -> bool:
            info = machine.type("neuwerkctl -o json cluster info")
            return info.code == 0 and json.loads(info.text)["voter_count"] == count
        eventually(voters, f"{count} voters", 30)

    def test_a_pair_keeps_a_connection_when_the_active_node_is_unplugged(self) -> None:
        site = self.enterContext(SharedSite(["10.0.0.251", "10.0.0.252"]))
        self.run_on(site.client, "ip route add default via 10.0.0.1")
        first, second = site.nodes

        def await_roles(machine: Machine) -> None:
            def is_settled() -> bool:
                answer = machine.type("neuwerkctl -o json pair status")
                pair = json.loads(answer.text) if answer.code == 0 else {}
                return bool(pair.get("in_sync")) and not pair["warnings"] and all(
                    each["ready"] and each["role"] == ("active" if each["node"] == 1 else "standby") for each in (pair["self"], pair["peer"]))
            eventually(is_settled, "node 1 is active, and node 2 is ready", TIMEOUT_S)

        def unplug_during_the_connection() -> None:
            eventually(lambda: f"{FAR}:80" in second.type("neuwerkctl flow list").text, "the standby has the connection", TIMEOUT_S)
            site.plug(first, is_plugged=False)
            self.assertLess(site.request_count, 15, "several requests must follow the failure")

        def plug_in() -> None:
            unplugging.pop().result()
            site.plug(first, is_plugged=True)
            await_roles(first)

        executor, unplugging = self.enterContext(ThreadPoolExecutor()), []
        hosts = {"": first, "gate1": first, "gate2": second, "both": Everywhere(first, second), "client": site.client}
        Reader("docs/start/pair.md", hosts, elsewhere={"./scripts/package": "write_packages() replaces it"}, before={
            "1. Install": lambda: write_packages(first),
            "3. Apply a policy": lambda: eventually(lambda: "2 of 2 members" in first.type("neuwerkctl cluster info").text, "the nodes meet", TIMEOUT_S),
            "neuwerkctl pair status": lambda: await_roles(second),
            "4. Unplug the active node": lambda: unplugging.append(executor.submit(unplug_during_the_connection)),
            "5. Plug it in again": plug_in,
        }).follow()

    def follow_cluster_quick_start(self, site: SharedSite, hosts: dict[str, Machine]) -> None:
        first, second, third, *_ = site.nodes

        def await_revision(machine: Machine, revision: int) -> None:
            eventually(lambda: re.search(rf'"enforced_revision": *{revision}\b', machine.type("neuwerkctl -o json policy status").text),
                       f"revision {revision} is enforced", TIMEOUT_S)

        def await_members() -> None:
            self.await_voters(third, 3)
            await_revision(second, 1)
            eventually(lambda: "the loss of 1 more" in third.type("neuwerkctl cluster info").text, "all are connected", TIMEOUT_S)

        def plug_in() -> None:
            site.plug(first, is_plugged=True)
            await_revision(first, 2)

        Reader("docs/start/cluster.md", hosts, elsewhere={"./scripts/package": "write_packages() replaces it"}, before={
            "1. Install": lambda: write_packages(first),
            "neuwerkctl cluster info": await_members,
            "4. Unplug the leader": lambda: site.plug(first, is_plugged=False),
            "5. Plug it in again": plug_in,
        }).follow()

    def follow_fabric_guide(self, hosts: dict[str, Machine]) -> None:
        first, *others = hosts["node1"], hosts["node2"], hosts["node3"]

        def configure_the_others() -> None:
            """The page's file is for every node, and the reader has saved it on the first."""
            section = next(step.text for step in steps_of(ROOT / "docs/cluster/fabric.md") if isinstance(step, File))
            for config in (machine.path("/etc/neuwerk/config.yaml") for machine in others):
                config.write_text(with_sections(config.read_text(), section))

        def await_output(words: str, wanted: str, count: int) -> None:
            eventually(lambda: others[-1].type(words).text.count(wanted) == count, f"{wanted} in {words}", TIMEOUT_S)

        Reader("docs/cluster/fabric.md", hosts, before={
            "systemctl restart neuwerkd": configure_the_others,
            "neuwerkctl fabric members": lambda: await_output("neuwerkctl fabric members", "alive", 3),
            "neuwerkctl blocks": lambda: await_output("neuwerkctl blocks", "203.0.113.9/32", 1),
        }).follow()
        self.assertIn("203.0.113.9/32", self.run_on(first, "neuwerkctl blocks"))

    def test_a_cluster_and_its_certificates(self) -> None:
        site = self.enterContext(SharedSite([f"10.0.0.{n}" for n in range(11, 15)], has_management=True))
        first, second, third, fourth = site.nodes
        hosts = {"": first, "node1": first, "node2": second, "node3": third, "all": Everywhere(first, second, third), "client": site.client}
        self.follow_cluster_quick_start(site, hosts)
        self.follow_fabric_guide(hosts)
        write_packages(fourth)
        self.run_on(fourth, "apt install ./build/packages/neuwerk*.deb")

        def replace_the_third() -> None:
            """The third node fails and a new one joins, as the page describes."""
            self.await_voters(first, 3)
            self.assertIn("web", self.run_on(third, "neuwerkctl policy get"))
            self.run_on(third, "systemctl stop neuwerkd")
            config = third.path("/etc/neuwerk/config.yaml").read_text()
            fourth.path("/etc/neuwerk/config.yaml").write_text(config.replace(third.address, fourth.address))
            self.run_on(first, f"scp -p /var/lib/neuwerk/bootstrap-token {fourth.address}:/var/lib/neuwerk/")
            self.run_on(fourth, "systemctl start neuwerkd")

        Reader("docs/cluster/raft.md", hosts, before={"Losing and replacing a node": replace_the_third}, instead={
            "NODE_ID": "neuwerkctl -o json cluster info | "
                       f"jq -r '.nodes[] | select(.endpoint | startswith(\"{third.address}:\")) | .uuid'",
        }).follow()
        self.await_voters(first, 3)

        def only_one_is_missing() -> None:
            eventually(lambda: self.run_on(first, "neuwerkctl cluster ca show").count("waits for") == 1, "one missing", 30)

        Reader("docs/secure/certificates.md", hosts, before={
            "Replace the CA": lambda: self.run_on(fourth, "systemctl stop neuwerkd") and None,
            "neuwerkctl cluster ca rotate --without-missing": only_one_is_missing,
        }).follow()

    def add_active_gateway(self, member: Machine, new: Machine) -> None:
        """The new node gets no setting but the lines of `member-config`."""
        write_packages(new)
        self.run_on(new, "apt install ./build/packages/neuwerk*.deb && install -d -m 700 /var/lib/neuwerk && "
                         "neuwerkctl setup --inside eth1 --outside eth0 --management eth2 --yes")
        self.run_on(member, f"neuwerkctl cluster member-config {new.address} >member.yaml && scp member.yaml {new.address}: && "
                            f"scp -p /var/lib/neuwerk/bootstrap-token {new.address}:/var/lib/neuwerk/")
        self.run_on(new, "cat ~/member.yaml >>/etc/neuwerk/config.yaml && ip route add 10.0.1.0/24 via 10.0.0.1 && systemctl start neuwerkd && "
                         "sed s/10.0.0.11/10.0.0.14/ /usr/share/neuwerk/ecmp/node.conf >/etc/bird/bird.conf && "
                         "systemctl restart bird && systemctl enable --now neuwerk-announce")

    def test_a_cluster_becomes_active_gateways(self) -> None:
        """The client of the first page becomes the router."""
        site = self.enterContext(SharedSite([f"10.0.0.{n}" for n in range(11, 15)], has_management=True))
        first, second, third, fourth = site.nodes
        hosts = {"": first, "node1": first, "node2": second, "node3": third, "all": Everywhere(first, second, third), "client": site.client}
        self.follow_cluster_quick_start(site, hosts)
        router, client = site.add_client_network()

        def await_output(machine: Machine, words: str, wanted: str, count: int) -> None:
            try:
                eventually(lambda: machine.type(words).text.count(wanted) == count, f"{count} times {wanted} in {words}", TIMEOUT_S)
            except AssertionError as failure:
                failure.add_note("".join(each.type("birdc show protocols; ip route; tail /var/log/neuwerk*.log").text for each in (*site.nodes, router)))
                raise

        Reader("docs/start/active-gateways.md", hosts | {"router": router, "client": client}, before={
            "neuwerkctl fabric members": lambda: await_output(third, "neuwerkctl fabric members", "alive", 3),
            "ip nexthop | grep -o 'via [0-9.]*' | sort -u": lambda: await_output(router, "ip nexthop", " via ", 6),
            "neuwerkctl cluster info | grep ^drained": lambda: await_output(first, "neuwerkctl cluster info", "\ndrained", 1),
        }).follow()
        self.add_active_gateway(first, fourth)
        await_output(fourth, "neuwerkctl fabric members", "alive", 4)
        await_output(router, "ip nexthop", " via ", 8)
        self.run_on(client, "curl --fail --fail-early --silent --max-time 10 -H 'Connection: close' 'http://example.com/[1-60]'")
        for node in site.nodes:
            await_output(node, "neuwerkctl status", "FAILS", 0)
            self.assertNotIn("member_settings", self.run_on(node, "neuwerkctl status"))

    def test_a_control_plane_and_a_data_plane(self) -> None:
        control, north = self.machines(2)
        with Fleet("pages") as fleet:  # for its CA
            for machine, name, node_id in ((control, "cp", ""), (north, "dp", "north")):
                files = (*fleet.certify(machine.address, node_id), fleet.ca)
                for source, file in zip(files, (f"{name}.crt", f"{name}.key", "ca.crt"), strict=True):
                    shutil.copy(source, machine.path(f"/etc/neuwerk/{file}"))
        control.path("next.yaml").write_text(json.dumps(POLICY))
        Reader("docs/cluster/distribution.md", {"": control, "control": control, "north": north}, before={
            "neuwerkctl nodes list": lambda: eventually(lambda: "north" in control.type("neuwerkctl nodes list").text, "north", 60),
        }).follow()

    def test_a_backup_comes_back_on_a_new_host_and_the_old_one_joins_it(self) -> None:
        old, new = self.machines(2)
        hosts = {"": old, "other": new}
        self.run_on(old, "systemctl start neuwerkd && neuwerkctl policy apply policy.yaml")

        def give_the_tokens() -> None:
            self.run_on(new, "mkdir -p -m 700 /var/lib/neuwerk")
            self.run_on(old, f"scp -p /var/lib/neuwerk/bootstrap-token {new.address}:/var/lib/neuwerk/")

        def lose_everything() -> None:
            """Leaves only what a new host gets: the configuration with the section `cluster`, the token file and the backup."""
            self.run_on(old, "systemctl stop neuwerkd")
            with new.path("/etc/neuwerk/config.yaml").open("a") as config:
                config.write(f"cluster: {{bind: '{new.address}:9600'}}\n")
            self.run_on(new, "rm -r /var/lib/neuwerk")
            self.run_on(old, f"scp neuwerk.tar /var/lib/neuwerk/bootstrap-token {new.address}:$PWD/")
            hosts[""] = new

        def go_back_to_the_old_host() -> None:
            self.assertIn("web", self.run_on(new, "neuwerkctl policy get"))
            hosts[""] = old

        def be_the_last() -> None:
            self.run_on(new, "neuwerkctl cluster info")
            hosts[""] = new

        Reader("docs/operate/backup.md", hosts, before={
            "neuwerkctl cluster restore --check /tmp/neuwerk.tar": give_the_tokens,
            "Restore a backup": lose_everything,
            "Rejoin the other nodes": go_back_to_the_old_host,
            "Recover from a surviving node": be_the_last,
        }).follow()
        self.assertIn("web", self.run_on(new, "neuwerkctl policy get"))

    def test_an_earlier_installation_is_taken_over(self) -> None:
        machine, other = self.machines(2)
        self.run_on(other, "systemctl start neuwerkd")
        state = machine.path("/var/lib/neuwerk")
        state.mkdir(mode=0o700)
        EarlierNode(state, POLICY)
        Reader("docs/migrate/earlier-products.md", {"": machine, "other": other}).follow()
        self.assertIn("web", self.run_on(machine, "neuwerkctl policy get"))


if __name__ == "__main__":
    main()
