"""Tests published clients that know only part of the policy format. Fields that they omit are kept, and names can change."""
import copy
import unittest

from lab.api_target import ApiTest, main, target

V1 = "/api/v1"
POLICY, LEGACY = f"{V1}/policy", f"{V1}/policies"
DNS = {"name": "dns", "from": "10.0.0.2", "to": "198.51.100.10", "proto": "udp", "dport": 53, "expect": "allow"}
RULES = [{"id": "dns", "action": "allow", "match": {"proto": "udp", "dst_ports": [53]}}]
# The keys that the published web UI reads and writes.
KNOWN = ("default_policy", "source_groups")


def document(**more):
    return {"default_policy": "deny", "source_groups": [
        {"id": "clients", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/24"]}, "rules": copy.deepcopy(RULES)}], **more}


class Clients(ApiTest):
    def put(self, body):
        reply = self.admin.put(POLICY, body)
        self.assertEqual(reply.status, 200, reply)
        return reply.json()

    def setUp(self):
        super().setUp()
        self.put({"default_policy": "deny", "source_groups": [], "tests": []})

    def saved_by_the_ui(self, change):
        read = self.admin.get(POLICY).json()
        change(read["source_groups"][0]["rules"][0])
        return self.admin.put(POLICY, {key: read[key] for key in KNOWN})

    def whole(self):
        if not target().is_whole:
            raise unittest.SkipTest("the pretended appliance completes no documents")

    def test_a_client_that_does_not_know_the_tests_keeps_them(self):
        self.whole()
        self.put(document(tests=[DNS], match_dns_binding="strict"))
        reply = self.saved_by_the_ui(lambda rule: rule["match"].update(dst_ports=[53, 853]))
        self.assertEqual(reply.status, 200, reply)
        saved = self.admin.get(POLICY).json()
        self.assertEqual((saved["tests"], saved["match_dns_binding"]), ([DNS], "strict"))
        self.assertEqual(saved["source_groups"][0]["rules"][0]["match"]["dst_ports"], [53, 853])
        self.assertEqual(self.put(document(tests=[]))["tests"], [])

    def test_tests_that_then_fail_refuse_the_write(self):
        self.whole()
        self.put(document(tests=[DNS]))
        read = self.admin.get(POLICY).json()
        read["source_groups"][0]["rules"][0]["action"] = "deny"
        reply = self.admin.put(POLICY, read)
        self.assertEqual(reply.status, 400)
        self.assertIn("policy test 'dns' fails: ", reply.error)
        self.assertEqual(self.admin.get(POLICY).json()["source_groups"][0]["rules"][0]["action"], "allow")

    def assert_warned(self, reply, status=200):
        self.assertEqual(reply.status, status, reply)
        self.assertIn("inherited policy test 'dns' fails: expected allow", reply.headers["X-Neuwerk-Warning"])
        self.assertFalse(self.admin.post(f"{POLICY}/test").json()["passed"])

    def test_inherited_tests_do_not_keep_a_program_from_closing_the_firewall(self):
        self.whole()
        self.put(document(tests=[DNS]))
        self.assert_warned(self.admin.put(POLICY, {"default_policy": "deny", "source_groups": []}))
        read = self.admin.get(POLICY).json()
        self.assertEqual((read["source_groups"], read["tests"]), ([], [DNS]))
        self.assert_warned(self.admin.put(POLICY, read))

    def test_inherited_tests_only_warn_on_the_routes_for_terraform_rules_and_rollback(self):
        self.whole()
        self.put(document(tests=[DNS]))
        deleted = self.admin.delete(f"{POLICY}/groups/clients/rules/dns")
        self.assert_warned(deleted, 204)
        self.put(document())
        self.assert_warned(self.admin.put(f"{LEGACY}/by-name/edge", {"policy": {"default_policy": "deny", "source_groups": []}}))
        self.assert_warned(self.admin.post(f"{POLICY}/rollback", {"revision": int(deleted.headers["X-Neuwerk-Revision"])}))

    def named(self, name, status=200, **change):
        """As the published Terraform provider writes its policy."""
        reply = self.admin.put(f"{LEGACY}/by-name/{name}", {"mode": "enforce", "name": name, "policy": document(), **change})
        self.assertEqual(reply.status, status, reply)
        return reply.json()

    def test_a_policy_is_renamed(self):
        old = self.named("old")
        new = self.named("new")
        self.assertEqual(new["name"], "new")
        self.assertEqual(self.admin.get(f"{LEGACY}/by-name/old").status, 404)
        # With create_before_destroy the old one is deleted now.
        self.assertEqual(self.admin.delete(f"{LEGACY}/{old['id']}").status, 404)
        self.assertEqual(self.admin.get(f"{LEGACY}/by-name/new").json(), new)
        self.assertEqual(self.admin.get(POLICY).json()["source_groups"], new["policy"]["source_groups"])

    def test_a_second_policy_does_not_take_the_place_of_the_first(self):
        self.named("first")
        refused = self.named("second", 409, policy={"default_policy": "allow"})
        self.assertTrue(refused["error"].startswith("policy name already exists: first"), refused)
        self.named("second", 409, mode="audit")
        self.assertEqual(self.admin.get(f"{LEGACY}/by-name/first").status, 200)


if __name__ == "__main__":
    main()
