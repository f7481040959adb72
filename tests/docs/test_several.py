"""Follows the how-to pages about several machines: a cluster, its certificates, data planes, a backup, a migration."""
import contextlib
import json
import shutil
import unittest

from lab.appliance import eventually, main, policy_of, rule
from lab.earlier import EarlierNode
from lab.fleet import Fleet
from lab.machine import Machine
from lab.neighbourhood import Neighbourhood, switch
from lab.reader import Reader

POLICY = policy_of(rule("web", "allow", proto="tcp", dst_ports=[80]))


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

    def test_a_cluster_and_its_certificates(self) -> None:
        first, second, third, fourth = machines = self.machines(4)
        for machine in machines[:3]:  # as the tutorial leaves them
            self.run_on(machine, "systemctl enable --now neuwerk.target")
        self.run_on(first, "neuwerkctl policy apply policy.yaml")
        self.run_on(fourth, "mkdir -p -m 700 /var/lib/neuwerk")

        def replace_the_third() -> None:
            """The third node fails and a new one joins, as the page describes."""
            self.await_voters(first, 3)
            self.assertIn("web", self.run_on(third, "neuwerkctl policy get"))
            self.run_on(third, "systemctl stop neuwerkd")
            config = third.path("/etc/neuwerk/config.yaml").read_text()
            fourth.path("/etc/neuwerk/config.yaml").write_text(config.replace(third.address, fourth.address))
            self.run_on(first, f"scp -p /var/lib/neuwerk/bootstrap-token {fourth.address}:/var/lib/neuwerk/")
            self.run_on(fourth, "systemctl start neuwerkd")

        hosts = {"": first, "node1": first, "node2": second, "node3": third}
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
