"""Tests how a page is parsed into files, commands and expected output, and that no guide lacks a test."""
import tempfile
import unittest
from pathlib import Path

from guides import for_one_appliance, with_commands, with_untested_settings, without_test
from lab.machine import ROOT
from lab.pages import Command, File, Step, has_commands, steps_of
from lab.reader import pages


class Pages(unittest.TestCase):
    def steps(self, text: str) -> list[Step]:
        with tempfile.NamedTemporaryFile("w", suffix=".md") as page:
            page.write(text)
            page.flush()
            return steps_of(Path(page.name))

    def test_commands_have_a_host_and_an_answer_and_a_block_without_prompts_only_commands(self) -> None:
        steps = self.steps("# Top\n```\n$ one\nits answer\nclient$ two \\\n  more\n```\n## Next\n```\n# a remark\nthree\n```\n")
        self.assertEqual(steps, [Command(3, "", "Top", "one", ["its answer"]),
                                 Command(5, "client", "Top", "two \\\n  more", []),
                                 Command(11, "", "Next", "three", [])])

    def test_a_file_has_the_last_name_before_it_and_what_is_only_read_is_no_step(self) -> None:
        steps = self.steps("```text\nls\n```\nNot `a.yaml`, save `b.yaml`:\n\n```yaml\nx: 1\n```\n")
        self.assertEqual(steps, [File(7, "", "", "b.yaml", "x: 1\n")])
        with self.assertRaisesRegex(ValueError, "does not say where"):
            self.steps("Save it:\n```yaml\nx: 1\n```\n")

    def test_an_answer_is_the_promised_one_but_for_dots_and_the_width_of_columns(self) -> None:
        promised = Command(1, "", "", "x", ["CHECK  STATE", "...", "pid … ends", "…"])
        for answer in ("CHECK STATE\npid 7 ends\n", "CHECK      STATE\na\nb\npid 1 2 ends\nlast"):
            self.assertTrue(promised.is_kept_by(answer), answer)
        for answer in ("", "CHECK STATE\n", "CHECKS STATE\npid 7 ends\n", "before\nCHECK STATE\npid 7 ends\n"):
            self.assertFalse(promised.is_kept_by(answer), answer)

    def test_files_and_text_are_not_commands(self) -> None:
        page = Path(self.enterContext(tempfile.TemporaryDirectory())) / "page.md"
        page.write_text("```yaml\nx: 1\n```\n```text\n$ ls\n```\n")
        self.assertFalse(has_commands(page))
        page.write_text(page.read_text() + "```console\n$ ls\n```\n")
        self.assertTrue(has_commands(page))


class Guides(unittest.TestCase):
    def test_every_guide_with_commands_has_a_test(self) -> None:
        self.assertIn("docs/operate/logs.md", for_one_appliance())
        self.assertEqual(without_test(with_commands(), list(ROOT.glob("tests/*/test_*.py"))), [])

    def test_every_guide_with_a_policy_or_a_configuration_has_a_test(self) -> None:
        self.assertLessEqual({"docs/cluster/leaderless.md", "docs/policy/secrets.md"}, set(with_untested_settings([])))
        self.assertEqual(with_untested_settings(list(ROOT.glob("tests/*/test_*.py"))), [])

    def test_no_example_policy_sets_an_order_or_a_binding(self) -> None:
        guides = [page for page in pages() if page.parent.name != "migrate"]
        examples = [(page, block) for page in guides for block in page.read_text().split("```")[1::2]]
        examples += [(file, file.read_text()) for pattern in ("vm-images/examples/*/user-data", "userspace/packaging/**/policy.yaml")
                     for file in ROOT.glob(pattern)]
        policies = [(file, text) for file, text in examples if "source_groups:" in text]
        self.assertGreater(len(policies), 20)
        self.assertEqual([file.name for file, text in policies if "dns_order" in text or "dns_binding" in text], [])

    def test_the_readme_shows_a_run_of_the_quick_start(self) -> None:
        def runs(page: str) -> list[tuple[str, list[str]]]:
            return [(step.words, step.promised) for step in steps_of(ROOT / page)
                    if isinstance(step, Command) and step.words.startswith("neuwerkctl run ")]

        [shown] = runs("README.md")
        self.assertIn(shown, runs("docs/start/command.md"))
        self.assertIn("denied", shown[1][-1])

    def test_a_guide_that_no_test_names_is_reported(self) -> None:
        guides = ["docs/cluster/new.md", "docs/install/aws.md", "docs/operate/logs.md"]
        self.assertEqual(without_test(guides, [ROOT / "tests/docs/test_alone.py"]), ["docs/cluster/new.md"])


if __name__ == "__main__":
    unittest.main()
