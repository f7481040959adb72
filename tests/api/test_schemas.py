"""The OpenAPI document against the API: answers fit their schemas, and no request that it describes, however odd its
values, gets anything but a documented refusal."""
import json
import random
import re
import unittest
from pathlib import Path
from urllib.parse import quote

from json_schema import Document
from lab.api_target import main, target

V1 = "/api/v1"
ROUNDS = 25  # bodies per route
STREAMS = "text/event-stream"
# What must not be called with made-up values: they end the session of the test, or change who may do what.
SPARED = {("POST", f"{V1}/auth/logout"), ("POST", f"{V1}/auth/token-login")}
ODD_TEXTS = ["", " ", "x", "ü€😀", "\0", "\u2028", "a/b", "..", "%", "'\"<>\\", "\x7f", "0", "null", "-1", "*",
             "https://", "http://[", "https://a:99999999", "//", "javascript:x", "(", "x" * 5000, "\n-----BEGIN X-----"]
ODD_VALUES = [None, True, 0, -1, 1.5, 2**31, 2**63, -2**63 - 1, 2**64, 10**30, [], {}, [[]], [None], {"": 0}, "odd"]


class Schemas(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        client = target().client()
        cls.document = Document(client.get(f"{V1}/openapi.json").json())
        client.close()

    def setUp(self):
        self.admin = target().client(target().admin)

    def tearDown(self):
        self.admin.close()

    def check_answer(self, method, path, about, reply):
        """The status is documented, and the body fits what the document says of it."""
        responses = about["responses"]
        response = responses.get(str(reply.status)) or responses.get("default")
        self.assertIsNotNone(response, f"{method} {path}: {reply.status} is not documented")
        contents = response.get("content", {})
        if not contents or not reply.body:
            return
        kind = reply.headers.get_content_type()
        content = next((each for name, each in contents.items() if name.split(";")[0] == kind), None)
        self.assertIsNotNone(content, f"{method} {path}: {kind} is not documented for {reply.status}")
        if kind == "application/json":
            self.assertEqual(list(self.document.misfits(reply.json(), content["schema"], f"{method} {path}", True)), [])

    def fill(self):
        """Something for every list; the paths to remove it again."""
        made = []
        for path, body in (
                (f"{V1}/integrations", {"name": "schemas", "kind": "kubernetes", "api_server_url": "https://k",
                                        "ca_cert_pem": "x", "service_account_token": "t"}),
                (f"{V1}/settings/sso/providers", {"name": "s", "kind": "google", "client_id": "c",
                                                  "client_secret": "s"}),
                (f"{V1}/threats/silences", {"kind": "exact", "indicator_type": "ip", "value": "192.0.2.1"}),
                (f"{V1}/service-accounts", {"name": "schemas", "role": "readonly"})):
            reply = self.admin.post(path, body)
            self.check_answer("POST", path, self.document.tree["paths"][path]["post"], reply)
            view = reply.json()
            made.append(f"{path}/{'schemas' if path.endswith('integrations') else view['id']}")
        reply = self.admin.post(f"{made[-1]}/tokens", {})
        about = self.document.tree["paths"][f"{V1}/service-accounts/{{id}}/tokens"]["post"]
        self.check_answer("POST", "tokens", about, reply)
        return made

    def test_the_published_document_is_the_served_one(self) -> None:
        published = json.loads((Path(__file__).resolve().parents[2] / "docs/reference/openapi.json").read_text())
        self.assertTrue(published == self.document.tree, "docs/reference/openapi.json is stale: run scripts/lib/api_reference.py")

    def test_answers_fit_their_schemas(self):
        made = self.fill()
        seen = 0
        for method, path, about in self.document.operations():
            if method != "GET" or STREAMS in str(about):
                continue
            concrete = next((each + re.sub(r"^[^}]*}", "", path) for each in made
                             if path.startswith(each.rsplit("/", 1)[0] + "/{")), path)
            if "{" in concrete:
                continue
            with self.subTest(path=concrete):
                seen += 1
                self.check_answer(method, concrete, about, self.admin.get(concrete))
        for path in made:
            self.assertEqual(self.admin.delete(path).status, 204)
        self.assertGreater(seen, 20)

    def test_odd_values_are_refused_in_the_documented_way(self):
        chance = random.Random(4)
        for method, path, about in self.document.operations():
            if (method, path) in SPARED or STREAMS in str(about):
                continue
            schema = Document.body_of(about)
            for number in range(ROUNDS if schema else 5):
                filled = re.sub(r"\{\w+\}", lambda _: quote(chance.choice(ODD_TEXTS[:16]) or "-", safe=""), path)
                asked = [f"{each['name']}={quote(chance.choice(ODD_TEXTS[:16]))}"
                         for each in about.get("parameters", []) if each["in"] == "query" and chance.random() < 0.3]
                body = schema and json.dumps(self.document.make(schema, chance, number % 3 * 0.1, ODD_VALUES, ODD_TEXTS))
                with self.subTest(method=method, path=filled, query=asked, body=body):
                    reply = self.admin.request(method, "?".join([filled, "&".join(asked)]).rstrip("?"), body)
                    self.assertNotIn(reply.status, (500, 501, 502), reply)
                    self.check_answer(method, filled, about, reply)
                    if reply.status >= 400 and reply.headers.get_content_type() == "application/json":
                        self.assertTrue(reply.error)


if __name__ == "__main__":
    main()
