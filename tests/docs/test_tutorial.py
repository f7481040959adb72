"""Follows the pages that start on one fresh machine: two quick starts, the tutorial and the installation from source."""
import unittest

from lab.appliance import main
from lab.neighbourhood import Neighbourhood, write_packages
from lab.reader import Reader


class Tutorial(unittest.TestCase):
    def test_the_first_policy_from_the_first_line_to_the_last(self) -> None:
        with Neighbourhood("first", is_installed=False) as around:
            hosts = {"": around.machine, "client": around.client}
            write_packages(around.machine)
            readers = [Reader("docs/start/gateway.md", hosts, elsewhere={"./scripts/package": "write_packages() replaces it"}),
                       Reader("docs/start/tutorial.md", hosts)]
            for reader in readers:
                reader.follow()
            self.assertGreater(sum(reader.typed for reader in readers), 20)


class OtherStarts(unittest.TestCase):
    def setUp(self) -> None:
        self.machine = self.enterContext(Neighbourhood("other", is_installed=False)).machine

    def test_one_command_is_restricted(self) -> None:
        write_packages(self.machine)
        Reader("docs/start/command.md", {"": self.machine}, elsewhere={"sudo ./scripts/package": "write_packages() replaces it"}).follow()

    def start_gateway(self) -> None:
        answer = self.machine.type("ip address add 10.0.0.1/24 dev eth1 && neuwerkctl setup --inside eth1 --outside eth0 --yes && "
                                   "systemctl enable --now neuwerk.target")
        self.assertEqual(answer.code, 0, answer.text)

    def test_an_installation_from_source_is_removed_completely(self) -> None:
        Reader("docs/install/source.md", {"": self.machine}, elsewhere={"./scripts/build": "the programs are already built"},
               before={"Uninstall": self.start_gateway}).follow()
        self.assertNotIn("xdp", self.machine.type("ip link show").text, "it is a plain machine again")
        left = [path for path in self.machine.path("/usr/local").rglob("*neuwerk*") if path.is_file()]
        self.assertEqual(left, [])


if __name__ == "__main__":
    main()
