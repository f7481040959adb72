"""Breaks each rule of scripts/tidy once, in a small tree of its own, and expects to be told."""
import json
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent.parent
LOCK_FILE = "cmake/rust/Cargo.lock"
LICENCES = "docs/reference/third-party.md"
HEADER = "// What this file is for.\n#pragma once\n"


class Tidy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tree = Path(cls.enterClassContext(tempfile.TemporaryDirectory())) / "tree"
        cls.make_tree()
        cls.clean = cls.tree.rename(cls.tree.with_name("clean"))

    def setUp(self):
        shutil.copytree(self.clean, self.tree)
        self.addCleanup(shutil.rmtree, self.tree)

    @classmethod
    def make_tree(cls):
        for name in ("scripts/tidy", "scripts/lib", "LAYERS", ".clang-format", "bpf/abi/verdict.h", LOCK_FILE, LICENCES):
            target = cls.tree / name
            target.parent.mkdir(parents=True, exist_ok=True)
            copy = shutil.copytree if (ROOT / name).is_dir() else shutil.copy
            copy(ROOT / name, target)
        cls.write("docs/internals/life-of-a-packet.md", "# Life of a packet\n")
        cls.write("docs/internals/life-of-a-policy-write.md", "# Life of a policy write\n")
        cls.write("userspace/base/base.h", HEADER)
        cls.write("userspace/policy/policy.h", HEADER)
        cls.write("userspace/policy/inner.h", HEADER)
        cls.tidy("--fix")

    @classmethod
    def write(cls, name, text):
        path = cls.tree / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    @classmethod
    def tidy(cls, *words, builds=False):
        done = subprocess.run([sys.executable, cls.tree / "scripts/tidy", *([] if builds else ["--no-lint"]), *words],
                              capture_output=True, text=True)
        return done.returncode, done.stdout + done.stderr

    def expect(self, finding):
        code, output = self.tidy()
        self.assertEqual(code, 1, output)
        self.assertIn(finding, output)

    def change(self, name, before, after):
        text = (self.tree / name).read_text()
        self.assertIn(before, text)
        self.write(name, text.replace(before, after))

    def test_a_clean_tree_has_no_findings(self):
        code, output = self.tidy()
        self.assertEqual((code, "0 findings" in output), (0, True), output)

    def test_a_room_may_not_include_one_that_layers_does_not_name(self):
        self.write("userspace/base/base.h", HEADER + '#include "policy/policy.h"\n')
        self.expect("userspace/base/base.h:3: base may not include policy")

    def test_a_room_is_entered_by_its_front_door(self):
        self.write("userspace/api/api.h", HEADER + '#include "policy/inner.h"\n')
        self.expect("userspace/api/api.h:3: userspace/policy/inner.h is inside policy")

    def test_a_door_may_open_to_one_room_only(self):
        self.change("LAYERS", " tls_image.h transfer.h", " tls_image.h transfer.h;\n\tpublic to tests inner.h")
        self.write("tests/some_test.cpp", '// Something.\n#include "policy/inner.h"\n')
        self.assertEqual(self.tidy()[0], 0)
        self.write("userspace/api/api.h", HEADER + '#include "policy/inner.h"\n')
        self.expect("userspace/api/api.h:3: userspace/policy/inner.h is inside policy")

    def test_a_folder_in_a_room_is_a_room(self):
        self.write("userspace/cluster/pki/names.h", HEADER)
        self.write("userspace/cluster/raft/raft.h", HEADER + '#include "cluster/pki/names.h"\n')
        self.expect("userspace/cluster/raft/raft.h:3: userspace/cluster/pki/names.h is inside cluster/pki")

    def test_tests_may_see_more(self):
        include = HEADER + '#include "cluster/enrolment/inner.h"\n'
        self.write("userspace/cluster/enrolment/inner.h", HEADER)
        self.write("userspace/cluster/pki/pki_fixture.h", include)
        self.assertEqual(self.tidy()[0], 0)
        self.write("userspace/cluster/pki/pki.h", include)
        self.expect("userspace/cluster/pki/pki.h:3: cluster/pki may not include cluster/enrolment")

    def test_not_even_a_test_includes_a_later_layer(self):
        self.write("userspace/base/base_test.cpp", '// Something.\n#include "policy/policy.h"\n')
        self.expect("userspace/base/base_test.cpp:2: base may not include policy: the layer policy comes later")

    def test_a_new_folder_needs_a_line(self):
        self.write("userspace/policy/new/new.h", HEADER)
        self.expect("userspace/policy/new/new.h:1: module policy/new has no line in LAYERS")

    def test_a_module_has_at_most_six_public_headers(self):
        self.change("LAYERS", " tls_image.h transfer.h", " tls_image.h transfer.h a.h")
        self.expect("LAYERS: module policy has 7 public headers")

    def test_a_module_uses_only_earlier_ones(self):
        self.change("LAYERS", "module model ", "module model uses .; ")
        self.expect("LAYERS: module policy/model uses policy, which is not listed before it")

    def test_folders_form_no_cycle_through_a_subfolder(self):
        modules = "module a/inner\nmodule b uses a/inner\nmodule c uses b\nmodule a uses a/inner"
        self.change("LAYERS", "module model ", modules + "\nmodule model ")
        self.assertEqual(self.tidy()[0], 0)
        self.change("LAYERS", "module a uses a/inner", "module a uses a/inner c")
        self.expect("LAYERS: a cycle between folders: policy/b uses policy/a uses policy/c uses policy/b")

    def test_a_folder_forms_no_cycle_with_its_subfolder(self):
        self.change("LAYERS", "module model ", "module a/b/c\nmodule a uses a/b/c\nmodule a/b uses a\nmodule model ")
        self.expect("LAYERS: a cycle between folders: policy/a uses policy/a/b uses policy/a")

    def test_a_misspelled_keyword_is_named(self):
        self.change("LAYERS", "module model ", "module model use hosts; ")
        self.expect("LAYERS: module policy/model: expected `uses` or `public`, but found `use`")

    def test_a_quoted_include_is_a_file_of_the_tree(self):
        self.write("userspace/base/base.h", HEADER + '#include "nowhere.h"\n')
        self.expect('"nowhere.h" is no file of the tree')

    def test_a_file_says_what_it_is_for(self):
        self.write("userspace/base/base.h", "#pragma once\n")
        self.expect("userspace/base/base.h:1: open the file")

    def test_a_file_of_bpf_names_its_licence(self):
        self.write("bpf/path/step.h", HEADER)
        self.expect("bpf/path/step.h:1: a file of bpf/ names its licence")

    def test_a_file_has_at_most_600_lines(self):
        self.write("userspace/base/base.h", HEADER + "int x;\n" * 600)
        self.expect("userspace/base/base.h: 602 lines")

    def test_a_function_has_fewer_than_70_lines(self):
        self.write("userspace/base/base.cpp", "// Something.\nvoid f()\n{\n" + "\tf();\n" * 70 + "}\n")
        self.expect("userspace/base/base.cpp:2: a function of 70 lines")

    @unittest.skipUnless(shutil.which("clang-format-16"), "Debian 13 has no clang-format-16")
    def test_the_format_is_the_house_format(self):
        self.write("userspace/base/base.cpp", "// Something.\nint  x;\n")
        self.expect("userspace/base/base.cpp:2: not in the house format")

    def test_nothing_is_left_for_later(self):
        self.write("userspace/base/base.cpp", "// Something.\n// TO" + "DO: more\nint x;\n")
        self.expect("userspace/base/base.cpp:2: TO" + "DO")

    def test_no_path_belongs_to_one_machine(self):
        self.write("docs/page.md", "see /ho" + "me/somebody/notes\n")
        self.expect("docs/page.md:1: an absolute path of one machine")

    def test_a_page_quotes_constants_as_they_are(self):
        self.write("userspace/base/base.h", HEADER + "constexpr int queue_limit_count = 4096;\n")
        self.write("docs/page.md", "at most `queue_limit_count = 4096` in `userspace/base/base.h`\n")
        self.assertEqual(self.tidy()[0], 0)
        self.write("docs/page.md", "at most `queue_limit_count = 64` in `userspace/base/base.h`\n")
        self.expect("docs/page.md:1: says `queue_limit_count = 64`, which is not in userspace/base/base.h")

    def test_each_limit_is_on_one_page_and_has_the_value_of_its_constant(self):
        page, internal, source = "docs/reference/limits.md", "docs/internals/limits.md", "scripts/data/limits.md"
        self.write("userspace/base/base.h", HEADER + "constexpr int chain_count = 16;\n")
        self.write(source, "## API\n\n| Body | 2 MiB | `a` |\n\n### Internal\n\n| Queue | 8 | `b` |\n\n"
                           "## DNS\n\n| [Chain](../../docs/internals/limits.md) | 16 | `chain_count = 16` in `userspace/base/base.h` |\n")
        self.write(page, "## API\n\nProse.\n\n| Body | 1 MiB |\n")
        self.write(internal, "# Bounds\n")
        self.expect(f"{page}: older than {source}")
        self.expect(f"{internal}: older than {source}")
        self.assertEqual(self.tidy("--fix")[0], 0)
        self.assertEqual((self.tree / page).read_text(),
                         "## API\n\nProse.\n\n| Body | 2 MiB |\n\n## DNS\n\n| [Chain](../internals/limits.md) | 16 |\n")
        self.assertEqual((self.tree / internal).read_text(), "# Bounds\n\n## API\n\n| Queue | 8 | `b` |\n")
        self.change("userspace/base/base.h", "16", "32")
        self.expect(f"{source}:11: says `chain_count = 16`, which is not in userspace/base/base.h")

    def test_the_command_reference_follows_the_declarations(self):
        page, source = "docs/reference/cli/feed.md", "cli/declarations/feed.toml"
        self.write("cli/declarations/neuwerkctl.toml", 'pages = ["feed"]\ngroups.all = {title = "All", examples = []}\n[options]\n')
        self.write(source, 'title = "Feeds"\nintroduction = "Lists."\n[commands.feeds]\nsummary = "List feeds"\ngroup = "all"\n'
                           'description = "Lists."\nexamples = ["neuwerkctl feeds"]\noptions."--limit N" = {help = "Rows.", max = 9}\n')
        self.write("docs/reference/cli.md", "Prose.\n\n<!-- generated: commands -->\n\n<!-- end -->\n")
        self.write(page, "")
        self.assertEqual(self.tidy("--fix")[0], 0)
        self.change(source, "max = 9", "max = 10")
        self.expect(f"{page}: older than cli/declarations")
        self.change(source, "List feeds", "Show feeds")
        self.expect("docs/reference/cli.md: older than cli/declarations")
        self.assertEqual(self.tidy("--fix")[0], 0)
        self.assertIn("- `--limit N`: Rows. The range is 0 to 10.\n", (self.tree / page).read_text())
        self.assertRegex((self.tree / "docs/reference/cli.md").read_text(), r"(?s)^Prose.*#neuwerkctl-feeds\): Show feeds")
        self.write("docs/reference/cli/old.md", "")
        self.expect("docs/reference/cli/old.md: no file in cli/declarations declares this page")
        for right, wrong, finding in (("max =", "most =", "feed.toml: feeds: --limit N: "), ('"all"', '"other"', "feeds: `group` is one of all"),
                                      ('["neuwerkctl feeds"]', "[]", "feeds: give at least one example")):
            self.change(source, right, wrong)
            self.expect(finding)
            self.change(source, wrong, right)

    def write_api(self, summary: str = "List", tag: str = "Auth", kind: str = "string") -> None:
        get = {"tags": [tag], "summary": summary, "x-caller": "admin",
               "parameters": [{"name": "limit", "in": "query"}, {"name": "X-Index", "in": "header"}]}
        thing = {"type": "object", "properties": {"id": {"type": kind}}, "required": ["id"]}
        self.write("docs/reference/openapi.json", json.dumps({
            "paths": {"/a": {"get": get}}, "x-unix-socket-paths": {"/b/c": {"get": get}}, "components": {"schemas": {"Thing": thing}}}))

    def test_the_route_tables_follow_the_openapi_file(self) -> None:
        page = "docs/reference/api.md"
        self.write_api()
        self.write(page, "<!-- routes: Auth -->\n\n| old |\n\nProse.\n\n<!-- routes: Feeds, /b -->\n\n")
        self.expect(f"{page}: older than docs/reference/openapi.json")
        self.assertEqual(self.tidy("--fix")[0], 0)
        self.assertRegex((self.tree / page).read_text(),
                         r"(?s)-\|\n\| GET \| `/a` \| admin \| `limit` \| List \|\n\nProse.*-\|\n\| GET \| `/b/c` [^\n]*\n$")
        self.write_api(summary="Show")
        self.expect(f"{page}: older than")
        self.write_api(tag="Other")
        self.expect("no table takes GET /a")

    def test_the_types_of_the_console_follow_the_openapi_file(self) -> None:
        types = "console/src/lib/api_types.ts"
        self.write_api()
        self.write(types, "")
        self.write("console/package-lock.json", "{}")  # The page of licences names it.
        self.expect("json-schema-to-typescript is missing")
        (self.tree / "console/node_modules").symlink_to(ROOT / "console/node_modules")
        self.assertEqual(self.tidy("--fix")[0], 0)
        self.assertIn("export interface Thing {\n\tid: string;\n}", (self.tree / types).read_text())
        self.write_api(kind="integer")
        self.expect(f"{types}: older than docs/reference/openapi.json")

    def test_the_config_page_and_the_schemas_follow_the_declarations(self) -> None:
        key = {"path": "log.size", "words": "1 to 9", "schema": {"maximum": 9}, "limit": 0, "value": "5", "fallback": "",
               "meaning": "Size of the log.", "aliases": [], "status": "current", "applied_by": "restart"}
        self.write("declared.json", json.dumps({"keys": [key], "policy": {"$schema": "draft", "description": "The name"}}))
        self.write("build/dev/bin/nw_declarations", f"#!/bin/sh\ncat {self.tree}/build/built.json\n")
        (self.tree / "build/dev/bin/nw_declarations").chmod(0o755)
        self.write("scripts/lib/build.sh", "# Replaces the compiler.\nnw_build() { cp declared.json build/built.json; }\n")
        self.write("scripts/lib/lint.py", '"""Replaces the linters."""\ndef findings(*_):\n    return []\n')
        self.write("docs/reference/config.md", "<!-- keys: log. -->\n\n")
        for name in ("config", "policy"):
            self.write(f"docs/reference/{name}.schema.json", "{}")
        for before, after, stale in (('"5"', '"6"', "config.md"), ("1 to 9", "1 to 8", "config.md"), ("log.size", "log.bytes", "config.md"),
                                     (": 9", ": 8", "config.schema.json"), ("The name", "The id", "policy.schema.json")):
            self.assertEqual(self.tidy("--fix", builds=True)[0], 0)
            self.change("declared.json", before, after)
            code, output = self.tidy(builds=True)
            self.assertEqual((code, f"docs/reference/{stale}: older than the declarations" in output), (1, True), output)
        (self.tree / "declared.json").unlink()
        self.assertIn("nw_declarations does not build", self.tidy(builds=True)[1])

    def test_a_page_names_only_files_that_exist(self):
        self.write("docs/internals/life-of-a-packet.md", "first `bpf/gone.h`, then [there](gone.md)\n")
        self.expect("names `bpf/gone.h`")
        self.expect("links to gone.md")

    def test_a_link_leads_to_exactly_one_heading(self):
        self.write("docs/other.md", "# Other\n\n## The `dns.cache` key\n\n## Limits\n\n### Limits\n\n```\n# Comment\n```\n")
        self.write("docs/page.md", "# Page\n\n[a](other.md#the-dnscache-key), [b](#page)\n")
        self.assertEqual(self.tidy()[0], 0)
        self.write("docs/page.md", "[a](other.md#comment), [b](other.md#limits), [c](#gone)\n")
        self.expect("links to other.md#comment, but the page has no such heading")
        self.expect("links to other.md#limits, but several headings have that name")
        self.expect("links to #gone")

    def test_a_living_page_exists(self):
        (self.tree / "docs/internals/life-of-a-packet.md").unlink()
        self.expect("docs/internals/life-of-a-packet.md: the living page is missing")

    def test_the_page_of_verdicts_follows_the_header(self):
        header = self.tree / "bpf/abi/verdict.h"
        header.write_text(header.read_text().replace('"a deny rule matched first"', '"something else"'))
        self.expect("docs/reference/verdicts.md: older than bpf/abi/verdict.h")

    def test_a_shell_script_parses(self):
        self.write("scripts/broken", "#!/usr/bin/env bash\n# Something.\nif true; then\n")
        self.expect("scripts/broken: ")

    def test_every_pinned_crate_stands_on_the_page_of_licences(self):
        self.change(LOCK_FILE, 'name = "prost"\nversion = "0.11.9"', 'name = "prost"\nversion = "0.12.0"')
        self.expect(LICENCES + ": prost 0.12.0 is missing")
        self.expect("prost 0.11.9 is not in " + LOCK_FILE)

    def test_a_crate_under_a_licence_that_is_not_allowed_is_named(self):
        self.change(LICENCES, "| `slog` | 2.8.3 | MPL-2.0 OR MIT OR Apache-2.0 |", "| `slog` | 2.8.3 | MPL-2.0 |")
        self.expect("slog: the licence MPL-2.0 is not in the list")
        self.change(LICENCES, "| 2.8.3 | MPL-2.0 |", "| 2.8.3 | MIT AND (GPL-2.0 OR MPL-2.0) |")
        self.expect("slog: the licence MIT AND (GPL-2.0 OR MPL-2.0) is not in the list")
        self.change(LICENCES, "MIT AND (GPL-2.0 OR MPL-2.0)", "GPL-2.0 OR MIT AND Zlib")
        self.assertEqual(self.tidy()[0], 0)


if __name__ == "__main__":
    unittest.main()
