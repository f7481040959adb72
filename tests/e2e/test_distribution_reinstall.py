"""Tests a control plane that is reinstalled, or restarted with an edited policy file."""
import json
import shutil
from collections.abc import Callable

from lab.appliance import eventually, main
from lab.cluster import PATIENCE_S, Pings
from lab.fleet import OTHER, WEB, FleetTest, Machine, opening


def reinstall(control: Machine, while_stopped: Callable[[], object] = lambda: None) -> None:
    control.stop()
    while_stopped()
    control.wipe_disk()
    shutil.rmtree(control.directory / "run")
    control.up()


def write_policy_file(control: Machine, content: str) -> None:
    (control.directory / "rules.json").write_text(content)
    control.config["policy"]["file"] = str(control.directory / "rules.json")


class Reinstall(FleetTest):
    def await_advice(self, control: Machine, node_id: str, words: str) -> None:
        eventually(lambda: words in (control.listed(node_id).get("why") or ""), words, PATIENCE_S)

    def test_one_command_adopts_the_fleet_with_the_same_certificate_only(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control, name="pinned", ports=True).up()
        configured = self.fleet.data_plane(control, name="configured", signing_key=control.signing_key()).up()
        control.push(opening())
        for each in (node, configured):
            each.await_version(control.push(opening(WEB)))
        node.warm_up()
        pings = Pings(node)

        reinstall(control)
        self.await_advice(control, "pinned", "nodes adopt")
        self.await_advice(control, "configured", "its configuration names another signing key")
        self.assertIn("has no policy yet", control.ctl_run("nodes", "adopt").stderr)
        done = self.push_by_command(control, opening(OTHER))
        self.assertRegex(done.stdout, r"(?s)but not its revocations.*1 of 2 data planes.*configured .* refused")
        self.assertTrue(node.lets_only(OTHER))
        self.assertEqual(configured.status()["config_version"], 2)
        configured.stop()

        control.ctl("nodes", "drain", "pinned")
        node.await_status(draining=True)
        write_policy_file(control, json.dumps(opening(WEB)))
        reinstall(control)
        self.await_advice(control, "pinned", "nodes adopt")
        self.assertTrue(node.lets_only(OTHER))
        control.ctl("nodes", "adopt")
        self.assertTrue(node.lets_only(WEB))
        self.assertTrue(node.status()["draining"])

        reinstall(control, lambda: self.fleet.certify(control.address))
        self.await_advice(control, "pinned", "does not know its parent's certificate")
        control.push(opening(OTHER))
        self.assertEqual(control.ctl_run("nodes", "adopt").returncode, 5)
        node.await_status(last_reload_error="bad_signature")
        self.assertTrue(node.lets_only(WEB))
        self.assertLessEqual(pings.end()[1], 1)  # the last may be under way

    def test_a_push_adopts_the_nodes_that_reconnect_after_it(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control).up()
        control.push(opening())
        node.await_version(control.push(opening(WEB)))
        node.stop()
        reinstall(control)
        control.stop()
        self.assertIn("no data plane has reconnected", control.up().api("POST", "/api/v1/config", opening(OTHER))[1]["Error"])
        node.up().await_version(1)

    def test_the_certificate_of_a_data_plane_introduces_no_first_key(self) -> None:
        control = self.fleet.control_plane()
        self.fleet.certify(control.address, "north")
        control.up().push(opening(WEB))
        self.fleet.data_plane(control).up().await_status(last_reload_error="unknown_key", has_config=False)
        self.assertIn("names a data plane", control.check("distribution")[1])

    def restart(self, control: Machine, content: str) -> tuple[int, str]:
        """Returns the revision and the warning after a restart with this policy file."""
        control.stop()
        write_policy_file(control, content)
        warning = (control.up().check("policy_file") or (True, ""))[1]
        self.assertIn(warning, control.log())
        return control.ctl("config", "hash")["version"], warning

    def test_an_edited_file_is_loaded_only_if_the_revision_came_from_it(self) -> None:
        control = self.fleet.member()
        first, second, third = (json.dumps(opening(port)) for port in (1, 2, 3))
        write_policy_file(control, first)
        self.assertEqual(self.restart(control.up(), second), (2, ""))
        self.assertRegex(str(self.restart(control, second.replace("dst_ports", "dst_prots"))), r"^\(2, .*dst_prots")
        control.push(opening(WEB))
        self.assertEqual(self.restart(control, second), (3, ""))
        (control.directory / "state" / "policy-file.digest").unlink()  # An earlier release wrote none.
        self.assertEqual(self.restart(control, second), (3, ""))
        self.assertRegex(str(self.restart(control, third)), r"^\(3, .*came from admin-api")
        self.assertEqual(control.api("POST", "/reload")[1]["Version"], 4)
        self.assertIsNone(control.check("policy_file"))

        outdated = self.fleet.member(control)
        write_policy_file(outdated, first)
        outdated.up()
        eventually(lambda: "revision 4, which came from another file" in str(outdated.check("policy_file")), "the warning")
        self.assertEqual(control.ctl("config", "hash")["version"], 4)


if __name__ == "__main__":
    main()
