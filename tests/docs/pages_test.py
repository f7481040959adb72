"""Tests how a page is parsed into files, commands and expected output."""
import tempfile
import unittest
from pathlib import Path

from lab.pages import Command, File, Step, steps_of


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


if __name__ == "__main__":
    unittest.main()
