"""Tests which tokens end together with the token that created them."""
import time
import unittest

from lab.appliance import eventually, main
from lab.cluster import Cluster
from lab.fabric_daemons import API_PORT, PATIENCE_S, Daemon, LanTest, await_whole, seeded
from lab.fabric_members import Lan
from user_agent import ALONE, UserAgent

ACCOUNTS = "/api/v1/service-accounts"


class Holder(UserAgent):
    """Has a token, and creates others with it."""

    def __init__(self, node: Daemon, token: str, meta: dict | None = None):
        super().__init__(node)
        self.token, self.ids = token, meta and (meta["service_account_id"], meta["id"])
        self.cookies["firewall.example"]["neuwerk_auth"] = token

    @classmethod
    def person(cls, node: Daemon, name: str, ttl: str = "1h") -> Holder:
        return cls(node, node.api("POST", "/api/v1/local/tokens", {"sub": name, "roles": ["admin"], "ttl": ttl})[1]["token"])

    def create(self, name: str) -> Holder:
        account = self.request(ACCOUNTS, "POST", {"name": name, "role": "admin"}).json()["id"]
        made = self.request(f"{ACCOUNTS}/{account}/tokens", "POST", {"name": name, "ttl": "365d"}).json()
        return Holder(self.nodes[0], made["token"], made["token_meta"])


def accepted(*holders: Holder, node: Daemon | None = None) -> list[bool]:
    return [Holder(node or each.nodes[0], each.token).role() is not None for each in holders]


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.node = Daemon(cls.enterClassContext(Lan("revoke", 1)), 0, **ALONE).up()

    def family(self, name: str) -> tuple[Holder, Holder, Holder]:
        person = Holder.person(self.node, name)
        child = person.create(f"child of {name}")
        return person, child, child.create(f"grandchild of {name}")

    def test_a_revoked_token_takes_its_own_descendants_and_lists_them(self) -> None:
        family, other = self.family("ann"), Holder.person(self.node, "ann")
        sibling = other.create("sibling")
        told = self.node.ctl_run("auth", "token", "revoke", "-", input=family[0].token, check=True).stdout
        self.assertEqual([each.ids[1] in told for each in (*family[1:], sibling)], [True, True, False])
        self.assertEqual(accepted(*family, other, sibling), [False, False, False, True, True])
        self.assertEqual([each["status"] for each in self.node.ctl("token", "list", family[2].ids[0])], ["revoked"])
        self.node.stop()
        self.node.up()
        self.assertEqual(accepted(*family, sibling), [False, False, False, True])

    def test_a_disabled_user_loses_them_and_can_create_new_ones_later(self) -> None:
        family = self.family("bob")
        event = self.node.ctl("fabric", "emit", "user.disabled", "bob")
        self.assertEqual([each["id"] for each in event["revoked_tokens"]], [each.ids[1] for each in family[1:]])
        self.assertEqual(accepted(*family), [False] * 3)
        again = eventually(lambda: (made := Holder.person(self.node, "bob")).role() and made, "a token of a later second")
        self.assertEqual(accepted(again.create("later")), [True])

    def test_a_user_who_is_disabled_at_the_end_of_a_second_has_no_token_that_cannot_create_others(self) -> None:
        people = []
        for lead_ms in (2, 4, 8, 16):
            time.sleep((-lead_ms / 1000 - time.time()) % 1)  # Tokens are dated by the real clock, in seconds.
            self.assertEqual(self.node.api("POST", "/api/v1/events", {"topic": "user.disabled", "subject": f"ian-{lead_ms}"})[0] // 100, 2)
            people.append(Holder.person(self.node, f"ian-{lead_ms}"))
        for index, person in enumerate(people):
            self.assertEqual(accepted(person), [bool(person.role()) and accepted(person.create(f"of ian {index}"))[0]])

    def test_an_option_keeps_them_and_a_second_revocation_ends_them(self) -> None:
        for name, command in (("cat", ["auth", "token", "revoke", "-"]), ("dan", ["auth", "session", "end-all", "dan"])):
            family = self.family(name)
            told = self.node.ctl_run(*command, "--keep-created", input=family[0].token, check=True).stderr
            self.assertIn(f"stays valid: `neuwerkctl token revoke {' '.join(family[2].ids)}`", told)
            self.assertEqual(accepted(*family), [False, True, True])
            self.node.ctl_run(*command, input=family[0].token, check=True)
            self.assertEqual(accepted(*family), [False] * 3)

    def test_the_token_of_an_account_takes_them_only_with_an_option(self) -> None:
        for name, words in (("eve", lambda ids: ["token", "revoke", *ids]), ("fay", lambda ids: ["service-account", "disable", ids[0]])):
            _, child, grandchild = self.family(name)
            self.assertIn(grandchild.ids[1], self.node.ctl_run(*words(child.ids), check=True).stderr)
            self.assertEqual(accepted(child, grandchild), [False, True])
            self.assertIn("revoked too: 1", self.node.ctl_run(*words(child.ids), "--revoke-created", check=True).stderr)
            self.assertEqual(accepted(grandchild), [False])
        self.assertEqual(self.node.api("DELETE", f"{ACCOUNTS}/{child.ids[0]}?revoke_created=yes")[0], 400)

    def test_a_logout_and_the_end_of_a_session_revoke_nothing_else(self) -> None:
        for ends_itself in (True, False):
            browser = Holder(self.node, "")
            browser.open_link(self.node.ctl("console", "--user", f"gil-{ends_itself}")["url"])
            child = browser.create("kept")
            if ends_itself:
                browser.log_out_keeping_cookie()
            else:
                (session,) = eventually(lambda: [each for each in self.node.ctl("auth", "session", "list") if each["sub"] == "link:gil-False"], "listed")
                self.node.ctl("auth", "session", "end", session["id"])
            self.assertEqual((browser.role(), accepted(child)), (None, [True]))

    def test_a_long_chain_ends_and_so_does_a_token_that_was_being_created(self) -> None:
        chain = [Holder.person(self.node, "hal")]
        for _ in range(18):
            chain.append(chain[-1].create("link"))
        finish = chain[-1].begin_request(f"{ACCOUNTS}/{chain[-1].ids[0]}/tokens")
        self.node.ctl("auth", "token", "revoke", "-", input=chain[0].token)
        late = Holder(self.node, finish({"name": "late"}).json()["token"])
        self.assertEqual(accepted(*chain, late), [False] * 20)


class Modes(LanTest):
    def check(self, nodes: list[Daemon]) -> None:
        person = Holder.person(nodes[0], "ann")
        child = person.create("child")
        eventually(lambda: all(accepted(person, child, node=node) == [True] * 2 for node in nodes), "all accept both", PATIENCE_S)
        self.assertEqual(len(nodes[1].ctl("auth", "token", "revoke", "-", input=person.token)["revoked_tokens"]), 1)
        eventually(lambda: not any(any(accepted(person, child, node=node)) for node in nodes), "all refuse both", PATIENCE_S)

    def test_raft(self) -> None:
        self.nodes = self.enterContext(Cluster("revoke", 2, lambda node: node.config.update(http={"bind": f"{node.address}:{API_PORT}"}))).nodes
        self.check(self.nodes)

    def test_leaderless(self) -> None:
        nodes = self.start(*[{"clusters": [seeded(records=True)]}] * 2)
        await_whole(nodes)
        self.check(nodes)


if __name__ == "__main__":
    main()
