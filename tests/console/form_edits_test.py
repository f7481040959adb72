"""Tests random form edits against the same edits on the policy as PyYAML reads it, and tests the comments of a merge."""
import collections
import functools
import json
import operator
import os
import random
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

HERE = Path(__file__).parent
OFFICE, STYLES = (HERE.parent / "lab/office_policy.yaml").read_text(), (HERE / "styles.yaml").read_text()
ALIASES = """x-web: &web {proto: tcp, dst_ports: &ports [80, 443]}
source_groups:
  - &first
    id: one
    mode: enforce
    sources: &lan
      cidrs: [10.0.0.0/24]
    rules: &rules
      - &base {id: a, action: &verb allow, match: *web}
      - {<<: *base, id: b}
      - id: c
        action: *verb
        match:
          <<: [*web]
          src_ports: *ports
  - {id: two, mode: audit, sources: *lan, rules: *rules}
  - <<: *first
    id: three
"""
SEED_COUNT, EDIT_COUNT = 200 if os.environ.get("NW_SOAK") else 12, 12
TEXTS = ["", "plain words", "no", "12:30", "007", "a: b # c", "'\"\\", "*x, [y]", "grüße 😀", "$& \u2028.", "2030-01-01"]
NAMING = {"description": [(text, text or None) for text in TEXTS]}
# Each field has the texts that a user types, and their values.
FIELDS = {
    "RULE": NAMING | {"action": [("reject", "reject")], "match.proto": [("", None), ("udp", "udp"), ("tcp udp", ["tcp", "udp"])],
                      "match.hosts": [("", None), ("*.b.example; a.example", ["*.b.example", "a.example"])],
                      "match.dst_ports": [("", None), ("443, 22,1-9", [443, 22, "1-9"])]},
    "GROUP": NAMING | {"default_action": [("", None), ("allow", "allow")], "sources.cidrs": [("", None), ("10.0.1.0/24 ::/0", ["10.0.1.0/24", "::/0"])]},
    "SET": NAMING | {"entries": [("", None), ("192.0.2.2 192.0.2.1", ["192.0.2.2", "192.0.2.1"]), ("x.test 192.0.2.1", ["x.test", "192.0.2.1"])]},
    "FORWARD": NAMING | {"forward_to": [("10.0.0.5:22", "10.0.0.5:22")]}}
BLANKS = {"RULE": {"action": "allow", "match": {}}, "GROUP": {"mode": "enforce", "sources": {}, "default_action": "deny"}, "SET": {},
          "FORWARD": {"proto": "tcp"}}
RULES = ["source_groups", 0, "rules"]


def parsed(text):
    return json.loads(json.dumps(yaml.load(text, yaml.CSafeLoader)))  # Aliases become copies.


def at(root, path):
    return functools.reduce(operator.getitem, path, root)


def fill(item, kind, draw):
    """Changes one field of the item. Returns what the user types, and the path of the field."""
    key = draw.choice(list(FIELDS[kind]))
    (typed, value), (*parents, last) = draw.choice(FIELDS[kind][key]), key.split(".")
    if value:
        at(item, parents)[last] = value
    elif at(item, parents).get(last):
        del at(item, parents)[last]
    return {key: typed}, [*parents, last]


def random_edit(policy, draw):
    """Changes the policy. Returns the same edit for the console, and the path that it touches."""
    kind, path = draw.choice([("GROUP", ["source_groups"]), ("SET", ["sets"]), ("FORWARD", ["inbound"]),
                              *(("RULE", ["source_groups", index, "rules"]) for index in range(len(policy["source_groups"])))])
    owner = at(policy, path[:-1])
    items = owner[path[-1]] = owner.get(path[-1]) or []
    verb = draw.choice(["add", "edit", "edit", "edit", "move", "delete", "toggle"]) if items else "add"
    if verb == "add":
        items.append(json.loads(json.dumps({"id": f"n{draw.getrandbits(30)}", **BLANKS[kind]})))
        return [verb, path, kind, fill(items[-1], kind, draw)[0] | {"id": items[-1]["id"]}], [*path, len(items) - 1]
    index, target = draw.randrange(len(items)), draw.randrange(len(items))
    if verb == "edit":
        typed, field = fill(items[index], kind, draw)
        return [verb, [*path, index], kind, typed], [*path, index, *field]
    if verb == "toggle":
        if items[index].pop("enabled", True):
            items[index]["enabled"] = False
        return [verb, [*path, index]], [*path, index, "enabled"]
    item = items.pop(index)
    if verb == "delete":
        return [verb, path, index], [*path, index]
    items.insert(target, item)
    return [verb, path, index, target], [*path, -1]


def last_line(node):
    if isinstance(node, yaml.CollectionNode) and not node.flow_style:
        return last_line(node.value[-1][1] if isinstance(node, yaml.MappingNode) else node.value[-1])
    return node.end_mark.line - (node.end_mark.column == 0)


def touched_lines(text, path):
    """These are the lines of the entry at the path with the comments above it, or of the flow collection around it."""
    lines, node, first, owner = text.split("\n"), yaml.compose(text, yaml.CSafeLoader), 0, set()
    for key in path:
        if isinstance(node, yaml.ScalarNode) or node.flow_style:
            break
        entries = ({name.value: (name, value) for name, value in node.value} if isinstance(node, yaml.MappingNode)
                   else {index: (item, item) for index, item in enumerate(node.value)})
        if key not in entries:
            return set()
        owner = {first} if len(entries) == 1 else set()  # It becomes [] or {}.
        start, node = entries[key]
        first = start.start_mark.line
        if isinstance(key, str) and lines[first].lstrip().startswith("-"):
            owner.add(last_line(node) + 1)  # The next key takes over the dash.
    while first and (lines[first - 1].strip() in ("", "-") or lines[first - 1].lstrip().startswith("#")):
        first -= 1
    return owner | set(range(first, last_line(node) + 1))


class FormEdits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        bundle = f"{cls.enterClassContext(tempfile.TemporaryDirectory())}/edits.cjs"
        subprocess.run(["esbuild", HERE / "form_edits.ts", "--bundle", "--platform=node", "--log-level=warning", f"--outfile={bundle}"], check=True)
        cls.console = cls.enterClassContext(subprocess.Popen(["node", bundle], stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8"))

    def ask(self, *words):
        print(json.dumps(words), file=self.console.stdin, flush=True)
        return json.loads(self.console.stdout.readline())

    def edited(self, text, *edit):
        answer = self.ask(text, *edit)
        self.assertIn("text", answer, f"{edit}\n{text}")
        return answer["text"]

    def check_sequence(self, text, draw):
        policy, has_aliases = parsed(text), text == ALIASES
        for _ in range(EDIT_COUNT):
            edit, path = random_edit(policy, draw)
            after = self.edited(text, *edit)
            context = f"{edit}\n{text}\n{after}"
            self.assertEqual(parsed(after), policy, context)
            touched = touched_lines(text, path)
            kept = [line for number, line in enumerate(text.split("\n")) if number not in touched and not has_aliases]
            self.assertFalse(collections.Counter(kept) - collections.Counter(after.split("\n")), context)
            rest = iter(after.split("\n"))
            self.assertTrue(edit[0] == "move" or all(line in rest for line in kept), context)
            text = after

    def test_edits_give_the_same_policy_and_leave_other_lines_alone(self):
        for text in (OFFICE, OFFICE.rstrip(), STYLES, STYLES.replace("\n", "\r\n"), ALIASES, yaml.dump(parsed(OFFICE)),
                     json.dumps(parsed(OFFICE), indent=2), "default_policy: deny\nsource_groups: []\n"):
            with self.subTest(text[:30]):
                for seed in range(SEED_COUNT):
                    self.check_sequence(text, random.Random(seed))

    def test_aliases_stay_unless_their_value_changes(self):
        self.assertEqual(self.edited(ALIASES, "toggle", ["source_groups", 1]), ALIASES.replace("*rules}", "*rules, enabled: false}"))

    def test_comments_move_with_their_item_and_survive_a_rename(self):
        self.assertIn("packages.\n  - id: ci-runners", self.edited(OFFICE, "move", ["source_groups"], 0, 2))
        self.assertEqual(self.edited(OFFICE, "edit", [*RULES, 2], "RULE", {"id": "mirror"}), OFFICE.replace("old-mirror", "mirror"))
        self.assertEqual(self.edited(STYLES, "edit", ["sets", 0], "SET", {"entries": "192.0.2.2 192.0.2.3"}), STYLES.replace("    192.0.2.1,   # first\n", ""))

    def test_priorities_do_not_change_the_order_that_the_table_shows(self):
        text = "source_groups: [{id: a}, {id: b}, {id: c}, {id: d, priority: 1}]"
        for edit, order in (["delete", ["source_groups"], 0], "bdc"), (["move", ["source_groups"], 2, 0], "dabc"):
            groups = parsed(self.edited(text, *edit))["source_groups"]
            self.assertEqual("".join(each["id"] for each in sorted(groups, key=lambda each, groups=groups: each.get("priority", groups.index(each)))), order)

    def test_a_rename_reaches_every_key_that_names_a_set(self):
        schema = (HERE.parents[1] / "docs/reference/policy.schema.json").read_text()
        text = """sets: [{id: old}, {id: older}]
source_groups:
  - {id: a, sources: {sets: [older, old]}, rules: [{id: r, match: {dst_sets: [old], src_port_sets: [old], dst_port_sets: [old]}}]}
inbound: [{id: f, from_sets: [old]}]
"""
        self.assertEqual([key for key in re.findall(r'"(\w*sets)":', schema) if f"{key}: [" not in text], [])
        self.assertEqual(self.edited(text, "edit", ["sets", 0], "SET", {"id": "new"}), re.sub(r"\bold\b", "new", text))

    def test_a_rename_reaches_the_tests_that_can_only_mean_that_item(self):
        text = """source_groups: [{id: a, rules: [{id: web}, {id: mail}]}, {id: b, rules: [{id: web}]}]
inbound: [{id: ssh}]
tests: [{rule: a/web}, {rule: web}, {rule: mail}, {rule: a}, {rule: inbound/ssh}, {rule: gone}, {}]
"""
        before = [test.get("rule") for test in parsed(text)["tests"]]
        for path, kind, changes in ((["source_groups", 0], "GROUP", {"a/web": "x/web", "a": "x"}), ([*RULES, 0], "RULE", {"a/web": "a/x"}),
                                    ([*RULES, 1], "RULE", {"mail": "x"}), (["inbound", 0], "FORWARD", {"inbound/ssh": "inbound/x"})):
            tests = parsed(self.edited(text, "edit", path, kind, {"id": "x"}))["tests"]
            self.assertEqual([test.get("rule") for test in tests], [changes.get(rule, rule) for rule in before])

    def test_a_deny_that_gains_a_second_kind_of_destination_becomes_two_rules(self):
        by_name, by_address = {"hosts": ["a.test"], "proto": "tcp"}, {"dst_ips": ["192.0.2.1"], "proto": "tcp"}
        both = {"id": "r", "action": "deny", "match": by_name | by_address}
        for item, old, parts in ((both, by_name, {"r": by_name, "r-networks": by_address}), (both, by_address, {"r": by_address, "r-hostnames": by_name}),
                                 (both, both["match"], {"r": both["match"]}), (both | {"action": "allow"}, {}, {"r": both["match"]})):
            self.assertEqual({each["id"]: each["match"] for each in self.edited("", "split", item, {"match": old})}, parts)

    def test_messages_use_the_words_of_the_console(self):
        self.assertEqual(self.edited("a, b: see `neuwerkctl feed show x`, c, d, e, f", "toast", "a", "c, d", "e", "f"), "b: see the page Feeds")
        self.assertEqual(self.edited("--denied (denied=true) includes it", "toast"), "“Also denied traffic” includes it")
        for path, name in ("source_groups[1].rules[0].match.hosts", "Rule web-servers/no-mail"), ("source_groups[2]", "Group staging"), ("dns_order", "dns_order"):
            self.assertEqual(self.edited(OFFICE, "warning", f"{path}: words"), f"{name}: words")
        for message, kind, shown in (("match.dst_ports[1]: 'dst_ips' is no port", "RULE", "Ports: 'dst_ips' is no port"),
                                     ("tests[0]: the URL means TCP port 80: remove proto and dport", "TEST", "The URL means TCP port 80: remove “Protocol” and “Port”")):
            self.assertEqual(self.edited(message, "error", kind), shown)

    def test_injection_rules_are_edited_in_place_and_follow_a_renamed_group(self):
        text = """source_groups: [{id: old, rules: [{id: old2}]}]
inject: [{id: api, secret: api, placeholder: stand-in, hosts: [a.example], groups: [older, old]}]
"""
        self.assertEqual(self.edited(text, "edit", ["source_groups", 0], "GROUP", {"id": "new"}), re.sub(r"\bold\b", "new", text))
        self.assertEqual(self.edited(text, "edit", [*RULES, 0], "RULE", {"id": "web"}), text.replace("old2", "web"))
        self.assertEqual(self.edited(text, "edit", ["inject", 0], "INJECTION", {"hosts": "b.example"}), text.replace("a.example", "b.example"))

    def test_a_new_group_precedes_a_wider_one_and_never_a_narrower_one(self):
        text = """sets: [{id: lab, entries: [10.2.0.10-10.2.0.99, a.example]}]
source_groups: [{sources: {cidrs: [10.0.0.0/24, "2001:db8::/48"]}}, {sources: {sets: [lab]}}]
"""
        for cidrs, rank in ((["10.0.0.64/28"], 0), (["10.0.0.7", "10.9.0.0/16"], 0), (["2001:DB8:0:1::/64"], 0), (["10.0.0.0/24"], 0), (["10.2.0.16/28"], 1),
                            (["10.0.0.0/8"], 2), (["10.0.0.7", "::/0"], 2), (["::10.0.0.7"], 2), (["10.0.0.0/24", "2001:db8::/48"], 2), (["x/y", "1::2::3"], 2)):
            group = {"id": "new", "sources": {"cidrs": cidrs}}
            self.assertEqual(parsed(self.edited(text, "place", ["source_groups"], group))["source_groups"].index(group), rank, cidrs)

    def test_a_new_deny_precedes_what_passes_and_no_new_rule_bypasses_an_enforced_deny(self):
        port = {"match": {"dst_ports": [1]}}
        kinds = {"A": {"action": "allow", **port}, "D": {"action": "deny", **port}, "d": {"action": "deny", "mode": "audit", **port},
                 "o": {"action": "deny", "mode": "audit", "allow_in_audit": True, **port},
                 "*": {"action": "deny", "match": {}}, "?": {"action": "deny", "mode": "audit", "match": {}}}
        for rules, kind, rank in (("DAD", "D", 1), ("dA", "D", 1), ("ADA", "o", 2), ("A*", "A", 1), ("*", "D", 0), ("DA", "*", 2),
                                  ("DA", "A", 2), ("ADA", "d", 0), ("?D", "A", 2), ("oA", "D", 0)):
            text = json.dumps({"source_groups": [{"mode": "enforce", "rules": [{"id": f"r{index}", **kinds[each]} for index, each in enumerate(rules)]}]})
            rule = {"id": "new", **kinds[kind]}
            self.assertEqual(at(parsed(self.edited(text, "place", RULES, rule)), RULES).index(rule), rank, (rules, kind))

    def test_an_edit_keeps_the_keys_of_a_converted_rule(self):
        rule = {"id": "a", "action": "deny", "mode": "audit", "allow_in_audit": True, "match_dns_binding": "loose", "x-converted": True,
                "match": {"tls": {"mode": "intercept", "http": {"request": {"headers": {"require_absent": ["cookie"]}}}}}}
        text = json.dumps({"source_groups": [{"rules": [rule]}]})
        for typed, changed in (({"id": "b"}, {"id": "b"}), ({"allow_without_sni": "on"}, {"allow_without_sni": True})):
            self.assertEqual(at(parsed(self.edited(text, "edit", [*RULES, 0], "RULE", typed)), RULES), [rule | changed])
        del rule["allow_in_audit"]
        self.assertEqual(at(parsed(self.edited(text, "edit", [*RULES, 0], "RULE", {"allow_in_audit": ""})), RULES), [rule])

    def test_a_draft_marks_only_the_rows_that_were_touched(self):
        a, b, c, d = ({"id": name, "description": name} for name in "abcd")
        for draft, marks in (([b, c, d, a], [None, None, None, "moved"]), ([d, a, b, c], ["moved", None, None, None]),
                             ([{"id": "e"}, a, b | {"id": "x"}, d | {"enabled": False}], ["new", None, "changed", "changed"])):
            self.assertEqual(self.edited("", "marks", [a, b, c, d], draft), marks)

    def test_a_merged_document_keeps_the_comments_of_both_sides_or_names_the_lost_ones(self):
        mine, theirs = "# my note\n" + OFFICE, OFFICE + "# their note\n"
        wanted = self.edited(OFFICE, "toggle", [*RULES, 0])
        document = json.dumps(parsed(wanted))
        self.assertEqual(self.edited(document, "comments", ["# my note\n" + theirs, theirs, mine], OFFICE),
                         {"text": f"# my note\n{wanted}# their note\n", "lostComments": []})
        for base in ([OFFICE], []):
            self.assertEqual(self.edited(document, "comments", ["a: [", theirs, mine], *base),
                             {"text": f"{wanted}# their note\n", "lostComments": ["# my note"]})


if __name__ == "__main__":
    unittest.main()
