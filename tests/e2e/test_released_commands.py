"""Every command of neuwerkctl still prints the keys and types that the previous release printed with `-o json`."""
import re
import unittest

from lab.appliance import ROOT, main
from lab.released_commands import NOT_COVERED, SCENARIOS
from lab.released_files import PREVIOUS_RELEASE, Json
from lab.released_output import changes, shape_of


class ReleasedCommands(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.shapes = {scenario.__name__: scenario() for scenario in SCENARIOS}

    def test_no_key_has_vanished_or_changed_its_type(self) -> None:
        self.assertTrue(files := list(PREVIOUS_RELEASE.glob("output-*.txt")))
        faults = [f"{file.stem}, {change}" for file in files
                  for change in changes(set(file.read_text().splitlines()), self.shapes[file.stem.removeprefix("output-")])]
        self.assertFalse(faults)

    def test_a_revision_also_has_the_keys_of_a_policy_as_in_069d3c9(self) -> None:
        shape = self.shapes["gateway"]
        expected = {line.replace("policy get:", "policy get --revision:") for line in shape if line.startswith("policy get:")}
        self.assertTrue(expected)
        self.assertEqual(changes(expected, shape), [])

    def test_every_command_is_covered_or_listed_with_a_reason(self) -> None:
        # These pages and the program are generated from the same declarations.
        commands = {command for page in (ROOT / "docs/reference/cli").glob("*.md")
                    for command in re.findall(r"^## neuwerkctl (.+)", page.read_text(), re.MULTILINE)}
        lines_run = {line.partition(":")[0] + " " for shape in self.shapes.values() for line in shape}
        covered = {command for command in commands if any(line.startswith(command + " ") for line in lines_run)}
        self.assertEqual(commands - covered, set(NOT_COVERED))


class Comparison(unittest.TestCase):
    def test_only_a_lost_key_or_another_type_is_a_change(self) -> None:
        def changes_to(*items: Json) -> list[str]:
            return changes(set(shape_of([{"count": 1, "error": None}], "$")), set(shape_of(list(items), "$")))
        self.assertEqual(changes_to({"count": 0.5, "error": "failed", "new": True}), [])
        self.assertEqual(changes_to({"count": 1}), ["$[].error has vanished"])
        for value in ("1", True, None, [1]):
            self.assertEqual(len(changes_to({"count": value, "error": None})), 1)


if __name__ == "__main__":
    main()
