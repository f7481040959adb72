"""Injects stored secrets into real requests, and searches all outputs for them."""
import base64
import json
import ssl
import subprocess

from lab.appliance import eventually, main, rule
from lab.hosts import CLIENT, FAR
from lab.injection import PLACEHOLDER, ROUTE, VALUE, files_with_value, has_value, injection, read_routes, status_with_placeholder
from lab.service import FAR6, HTTP, HTTPS, NAME, OTHER_NAME, ServiceTest, document, intercept
from lab.squid import PORT, squid

BEARER = ("-H", f"Authorization: Bearer {PLACEHOLDER}")
INJECTED, UNCHANGED = f"Bearer {VALUE}", f"Bearer {PLACEHOLDER}"
EXPLICIT = ("-x", "http://10.0.0.1:3128")
WEB = intercept("web", ports=(HTTP, HTTPS))
NODE_PORT = 8443
# It answers with what it has received, in a form that the proxy does not search for. It redirects /away, and accepts WebSockets.
NODE_SERVER = """const fs = require('fs'), http2 = require('http2'), [cert, key, port, other] = process.argv.slice(1);
const seen = (request) => JSON.stringify([request.httpVersion, Buffer.from(request.headers.authorization).toString('hex'), request.headers[http2.sensitiveHeaders] ?? []]);
http2.createSecureServer({cert: fs.readFileSync(cert), key: fs.readFileSync(key), allowHTTP1: true}, (request, response) => {
  if (request.url === '/away') response.writeHead(307, {location: `https://${other}:${port}/`});
  if (request.url.includes('?')) request.resume().on('end', () => response.end(`${request.httpVersion} ${request.url.toUpperCase()}`));
  else response.end(seen(request));
}).on('upgrade', (request, socket) => socket.end(
  `HTTP/1.1 101 Switching Protocols\\r\\nUpgrade: websocket\\r\\nConnection: Upgrade\\r\\n\\r\\n${seen(request)}`)).listen(port, '::')"""

# It repeats the last credentials in the place that the path names, and in the coding that the client accepts.
ECHO_SERVER = """const fs = require('fs'), zlib = require('zlib'), [cert, key, port] = process.argv.slice(1); let last;
require('http2').createSecureServer({cert: fs.readFileSync(cert), key: fs.readFileSync(key), allowHTTP1: true}, (request, response) => {
  const value = last = request.headers.authorization ?? last, coding = request.headers['accept-encoding'];
  const encode = {gzip: zlib.gzipSync, br: zlib.brotliCompressSync}[coding];
  const send = (text) => response.writeHead(200, encode && {'content-encoding': coding}).end(encode ? encode(text) : text);
  const filler = require('crypto').randomBytes(1e5).toString('hex');
  if (request.url === '/body') send(`before ${value} after`);
  if (request.url === '/late') send(`${filler} ${value} after`);
  if (request.url === '/clean') send(`${filler} ${value.slice(0, -1)}`);
  if (request.url === '/split') response.write(`before ${value.slice(0, -6)}`, () => setTimeout(() => response.end(value.slice(-6)), 50));
  if (request.url === '/stream') response.write('data: t');
  if (request.url === '/head') { response.writeHead(302, {location: `/?${value}`, trailer: 'late'}).addTrailers({late: value}); response.end('a'); }
}).listen(port, '::')"""


class InjectionTest(ServiceTest):
    name = "injection"
    proxy = {"port": 3128, "deny_response": "forbidden", "log_queries": True, "secret_parameters": ["api=key"]}

    def setUp(self):
        super().setUp()
        self.store("api", VALUE, NAME)

    def store(self, name, value, *hosts, check=True):
        return self.appliance.ctl_run("secret", "set", name, "-", *(f"--host={host}" for host in hosts), input=value + "\n", check=check)

    def inject(self, *rules, injections=None, **more):
        """Returns the output."""
        policy = document(*rules, **more) | {"inject": injections or [injection()]}
        done = self.appliance.ctl_run("policy", "apply", "--yes", "-", input=json.dumps(policy), check=True)
        return done.stdout + done.stderr

    def received(self, url, *options, header="authorization", **more):
        """The header as the server got it, or else the proxy's answer."""
        origin = self.origin if url.startswith("https") else self.plain
        origin.forget()
        done = self.curl(url, *options, **more)
        return origin.visits[-1].headers.get(header) if origin.visits else done.stdout + done.stderr


class Injection(InjectionTest):
    @classmethod
    def make(cls):
        made = super().make()
        made.config["log_export"] = {"outputs": [{"type": "file", "path": str(made.directory / "export.jsonl"), "records": ["requests", "flows"]}]}
        return made

    def test_only_the_named_host_gets_the_value_and_only_over_tls(self):
        self.inject(WEB)
        url = f"https://{NAME}/"
        for address in (FAR, FAR6):
            self.assertEqual(self.received(url, *BEARER, address=address), INJECTED)
        self.assertEqual(self.received(url, "-u", f"git:{PLACEHOLDER}"), "Basic " + base64.b64encode(f"git:{VALUE}".encode()).decode())
        self.assertEqual(self.received(url, "-H", f"X-API-Key: {PLACEHOLDER}", header="x-api-key"), VALUE)
        self.assertEqual(self.received(url, "-H", f"Origin: {PLACEHOLDER}", header="origin"), PLACEHOLDER)
        for other, *options in ((f"https://{OTHER_NAME}/",), (f"http://{NAME}/",), (url, "-X", "TRACE"),
                                (url, "-H", "X-HTTP-Method-Override: trace")):
            self.assertEqual(self.received(other, *BEARER, *options), UNCHANGED, (other, options))
        self.assertIn("host_mismatch", self.received(f"https://{OTHER_NAME}/", *BEARER, "-H", f"Host: {NAME}"))

    def test_http2_websockets_and_redirects(self):
        self.start_server(NODE_PORT, "node", "-e", NODE_SERVER, self.leaf.path, self.leaf.key, NODE_PORT, OTHER_NAME)
        self.inject(intercept("node", ports=[NODE_PORT]))
        url = f"https://{NAME}:{NODE_PORT}/"
        self.assertEqual(json.loads(self.curl(url, *BEARER).stdout), ["2.0", INJECTED.encode().hex(), ["authorization"]])
        self.assertEqual(json.loads(self.curl(url + "away", *BEARER, "--location-trusted").stdout)[1], UNCHANGED.encode().hex())
        connection = self.connect(port=NODE_PORT)
        connection.sendall(f"GET / HTTP/1.1\r\nHost: {NAME}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n{BEARER[1]}\r\n\r\n".encode())
        answer = connection.makefile().read()
        self.assertIn(" 101 ", answer)
        self.assertIn(INJECTED.encode().hex(), answer)

    def test_a_response_that_repeats_the_value_is_masked_or_ended(self):
        self.start_server(NODE_PORT, "node", "-e", ECHO_SERVER, self.leaf.path, self.leaf.key, NODE_PORT)
        self.inject(intercept("node", ports=[NODE_PORT]))
        url = f"https://{NAME}:{NODE_PORT}"
        for version in ("--http1.1", "--http2"):
            for path, *options in (("body", *BEARER), ("body",), ("split", *BEARER), ("body", "-u", f"git:{PLACEHOLDER}")):
                done = self.curl(f"{url}/{path}", version, *options)
                if version == "--http1.1" or done.stdout:  # curl discards the data that arrives together with the reset of a stream.
                    self.assertRegex(done.stdout, r"^before (Bearer |Basic \w{0,6})$", (version, path, done.stderr))
                self.assertNotEqual(done.returncode, 0)
            for coding in ([], *(["--compressed", "-H", f"Accept-Encoding: {each}"] for each in ("gzip", "br"))):
                late, clean = (self.curl(f"{url}/{path}", version, *BEARER, *coding) for path in ("late", "clean"))
                self.assertEqual((late.returncode != 0, VALUE[:4] in late.stdout), (True, False), (version, coding))
                self.assertEqual((clean.returncode, clean.stdout[200_000:]), (0, f" {INJECTED[:-1]}"), (version, coding))
            head = self.curl(f"{url}/head", version, "-D", "-", *BEARER).stdout
            self.assertEqual((head.count(UNCHANGED), has_value(head.encode())), (2, False), head)
        late = self.client.run("nghttp", "-t", 60, "-H", f":authority: {NAME}", f"https://{FAR}:{NODE_PORT}/late").stdout
        self.assertEqual(late[200_000:], " Bearer ")
        connection = self.connect(port=NODE_PORT)
        connection.sendall(f"GET /stream HTTP/1.1\r\nHost: {NAME}\r\n\r\n".encode())
        self.assertIn("data: t\n", iter(connection.makefile().readline, ""))
        self.findings([{"reason": "secret_echoed"}])

    def test_a_token_without_a_role_finds_no_client_in_any_route(self):
        self.inject(intercept("read", request={"methods": ["GET"]}), injections=[injection(hosts=["unused.test"])])
        self.resolve()
        self.assertEqual([self.curl(f"https://{NAME}/", *options).stdout[:5] for options in ((), ("-d", "a"))], ["hello", "Neuwe"])
        eventually(lambda: NAME in json.dumps(self.appliance.ctl("history", "--kind", "request")), "the history has the requests")
        self.appliance.ctl("service-account", "create", "probe", "--role", "monitor")
        tokens = [self.appliance.ctl("auth", "token", "mint", "--sub", "probe", *roles)["token"] for roles in ([], ["--roles", "readonly"])]
        tokens.insert(0, self.appliance.ctl("token", "mint", "probe")["token"])
        shown = [{path for path, answer in read_routes(self.appliance, token).items() if NAME.encode() in answer} for token in tokens]
        self.assertEqual(shown[:2], [set(), set()])
        self.assertGreater(shown[2], {"/api/v1/history", "/api/v1/audit/findings", "/api/v1/dns-cache"})
        self.enforce(default="allow")
        self.dial(HTTP)
        reviews = [json.loads(self.appliance.gate.run("curl", "-qsk", "--noproxy", "*", "--oauth2-bearer", token, "--json", json.dumps({"to": document()}),
                                                      "https://127.0.0.1:8443/api/v1/policy/diff").stdout) for token in tokens]
        self.assertEqual([(each["closes"] > 0, bool(each["flows"]), bool(each["ending_flows"])) for each in reviews],
                         [(True, False, False)] * 2 + [(True, True, True)])

    def test_a_listed_query_parameter_is_filled_and_another_place_is_logged(self):
        self.start_server(NODE_PORT, "node", "-e", NODE_SERVER, self.leaf.path, self.leaf.key, NODE_PORT, OTHER_NAME)
        self.inject(intercept("node", ports=[NODE_PORT]))
        for version, option in (("2.0", "--http2"), ("1.1", "--http1.1")):
            done = self.curl(f"https://{NAME}:{NODE_PORT}/?key={PLACEHOLDER}&q={PLACEHOLDER}", option, *(["-d", PLACEHOLDER] if version == "2.0" else []))
            self.assertEqual(done.stdout, f"{version} /?key={VALUE}&q={PLACEHOLDER}".upper())
        for place in ("query name=q", "body name="):
            self.assertEqual(self.appliance.log().count(f"unreplaced_placeholder rule=api host={NAME} place={place}\n"), 1)

    def test_the_explicit_port_injects_only_for_the_name_that_the_server_has_proved(self):
        self.inject(WEB)
        self.assertEqual(self.received(f"https://{NAME}/", *BEARER, *EXPLICIT, address=None), INJECTED)
        self.assertEqual(self.received(f"http://{NAME}/", *BEARER, *EXPLICIT, address=None), UNCHANGED)
        self.assertEqual(self.curl(f"http://{NAME}/", *BEARER, *EXPLICIT, "--request-target", f"https://{NAME}/", address=None).returncode, 0)
        self.assertEqual(self.origin.visits[-1].headers["authorization"], INJECTED)
        for tunnel_name, server_name in ((NAME, OTHER_NAME), (OTHER_NAME, NAME)):
            tunnel = self.dial(3128, "10.0.0.1")
            tunnel.sendall(f"CONNECT {tunnel_name}:443 HTTP/1.1\r\n\r\n".encode())
            tunnel.recv(100)
            context = ssl.create_default_context(cafile=self.ca.path)
            self.assertEqual(status_with_placeholder(self.enterContext(context.wrap_socket(tunnel, server_hostname=server_name)), tunnel_name), 200)
            self.assertEqual(self.origin.visits[-1].headers["authorization"], UNCHANGED)

    def test_the_rules_see_the_placeholder_and_keep_their_verdicts(self):
        self.store("second", "tok-2", "*.origin.test")
        read = intercept("read", request={"methods": ["GET"], "headers": {"exact": {"authorization": [UNCHANGED]}}})
        both = [injection(), injection("second", "placeholder-2", headers=["x-other"])]
        self.inject(read, injections=both)
        self.assertEqual(self.received(f"https://{NAME}/", *BEARER, "-H", "X-Other: placeholder-2", header="x-other"), "tok-2")
        self.assertEqual(self.origin.visits[-1].headers["authorization"], INJECTED)
        self.assertIn("reason: policy", self.received(f"https://{NAME}/", *BEARER, "-d", "a"))
        self.inject(read, mode="audit", default="allow")
        self.assertEqual(self.received(f"https://{NAME}/", *BEARER, "-d", "a"), INJECTED)

    def test_a_rule_that_denies_trace_in_an_earlier_group_intercepts_without_allowing(self):
        decrypt = rule("decrypt", "deny", hosts=[NAME], proto="tcp", tls={"mode": "intercept", "http": {"request": {"methods": ["TRACE"]}}})
        for later, expected in (([rule("host", "allow", hosts=[NAME])], INJECTED), ([intercept("put", request={"methods": ["PUT"]})], "reason: policy")):
            policy = document(*later) | {"inject": [injection(groups=["first"])]}
            policy["source_groups"].insert(0, document(decrypt)["source_groups"][0] | {"id": "first"})
            self.appliance.apply(policy)
            self.resolve()
            self.assertIn(expected, self.received(f"https://{NAME}/", *BEARER))

    def test_another_group_and_a_disabled_rule_get_nothing_and_explain_agrees(self):
        for changes, expected in (({}, INJECTED), ({"groups": ["others"]}, UNCHANGED), ({"enabled": False}, UNCHANGED)):
            policy = document(WEB) | {"inject": [injection(**changes)]}
            policy["source_groups"].append({"id": "others", "mode": "enforce", "sources": {"ips": ["10.9.0.1"]}, "rules": [WEB]})
            self.appliance.apply(policy)
            self.assertEqual(self.received(f"https://{NAME}/", *BEARER), expected)
            explained = self.appliance.ctl_run("explain", "--from", CLIENT, "--to", f"https://{NAME}/").stdout
            self.assertEqual("injection rule api" in explained, expected == INJECTED, explained)

    def test_a_policy_cannot_send_a_secret_to_a_host_that_was_not_stored_with_it(self):
        self.store("fabric", "key-of-a-fabric")
        for stolen in (injection(hosts=[OTHER_NAME]), injection("fabric", hosts=[OTHER_NAME])):
            self.assertIn(f"is stored for {OTHER_NAME}", self.inject(WEB, injections=[stolen]))
            self.assertIn("reason: no_secret", self.received(f"https://{OTHER_NAME}/", *BEARER))

    def test_a_wrong_write_changes_nothing(self):
        self.inject(WEB)
        for value, hosts, words in (("a\r\nHost: b", [NAME], "line break"), ("a\x7fb", [NAME], "control"), ("new", ["*"], "many owners"),
                                    ("new", [FAR], "hosts:"), ("new", [f"h{i}.test" for i in range(33)], "at most 32"), ("new", [], "give them again")):
            self.assertIn(words, self.store("api", value, *hosts, check=False).stderr)
        self.assertEqual(self.received(f"https://{NAME}/", *BEARER), INJECTED)
        self.assertEqual([each["hosts"] for each in self.appliance.ctl("secret", "list") if each["name"] == "api"], [[NAME]])

    def test_rotation_and_deletion_reach_an_open_connection_at_once(self):
        self.inject(WEB)
        connection = self.connect()
        for value in (VALUE, "tok-next"):
            self.store("api", value, NAME)
            status_with_placeholder(connection)
            self.assertEqual(self.origin.visits[-1].headers["authorization"], f"Bearer {value}")
        self.api("DELETE", ROUTE)
        self.assertEqual(status_with_placeholder(connection), 502)
        self.assertEqual(self.received(f"https://{NAME}/", "-H", "Authorization: own"), "own")
        self.assertIn("no secret api is stored", self.appliance.http("/ready")[1])

    def test_it_continues_without_neuwerkd_and_with_a_new_proxy(self):
        self.inject(WEB)
        self.appliance.daemon.kill()
        self.assertEqual(self.received(f"https://{NAME}/", *BEARER), INJECTED)
        self.kill(self.proxy_pid(), 9)
        self.appliance.start()
        eventually(lambda: self.received(f"https://{NAME}/", *BEARER) == INJECTED, "the new proxy has the secret")

    def test_no_output_file_or_answer_has_the_value(self):
        outputs = {"apply": self.inject(intercept("read", request={"methods": ["GET"]})).encode()}
        capture = self.enterContext(subprocess.Popen(self.appliance.ctl_words("capture", "-w", self.folder / "all.pcapng"),
                                                     stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(capture.terminate)
        eventually(lambda: self.received(f"https://{NAME}/searched?a=b", *BEARER) == INJECTED and (self.folder / "all.pcapng").exists() and
                   NAME.encode() in (self.folder / "all.pcapng").read_bytes(), "the capture has a request")
        for options in (("-u", f"git:{PLACEHOLDER}"), (*BEARER, "-d", "denied"), ("-H", "Authorization: " + PLACEHOLDER * 17)):
            done = self.curl(f"https://{NAME}/searched", "-v", *options)
            outputs[f"curl {options}"] = (done.stdout + done.stderr).encode()
        outputs["refused write"] = self.store("api", VALUE + "\r\nx", NAME, check=False).stderr.encode()
        eventually(lambda: "/searched" in json.dumps(self.appliance.ctl("history", "--kind", "request")), "the history has the requests")
        eventually(lambda: "/searched" in (self.folder / "export.jsonl").read_text(), "the access log has them")
        capture.terminate()
        outputs["capture"] = capture.communicate()[0]
        for words in (("sysdump", "--output", self.folder / "sysdump.tar.gz"), ("secret", "list"), ("status",), ("audit", "list")):
            outputs[words[0]] = self.appliance.ctl_run(*words, check=True).stdout.encode()
        outputs |= read_routes(self.appliance) | {"metrics": self.appliance.http("/metrics")[1].encode()}
        self.assertIn(PLACEHOLDER.encode(), outputs["/api/v1/policy"])
        self.assertEqual([name for name, content in outputs.items() if has_value(content)], [])
        self.assertEqual(files_with_value(self.folder), [])
        self.assertIn(self.folder / "sysdump.tar.gz", files_with_value(self.folder, "neuwerk"), "the search opens archives")
        self.assertTrue(any(has_value(visit.headers["authorization"].encode()) for visit in self.origin.visits if "Basic" in visit.headers["authorization"]))


class ThroughParent(InjectionTest):
    proxy = {"parent": {"address": f"{FAR}:{PORT}"}}

    def test_the_value_travels_in_the_tunnel_only(self):
        log = self.enterContext(squid(self.appliance.internet, "http_access allow all", {"hosts": f"{FAR} {NAME}\n"}))
        self.inject(WEB)
        eventually(lambda: self.received(f"https://{NAME}/", *BEARER) == INJECTED, "the parent is reached")
        self.assertEqual(self.received(f"http://{NAME}/", *BEARER), UNCHANGED)
        eventually(lambda: "CONNECT" in log.read_text(), "the parent has logged the tunnel")


class Unverified(InjectionTest):
    @classmethod
    def make(cls):
        made = super().make()
        made.config["tls_intercept"] = {"upstream_verify": "insecure"}
        return made

    def test_nothing_is_injected(self):
        self.assertIn("no secret is injected", self.inject(WEB))
        self.assertIn("was not verified", self.received(f"https://{NAME}/", *BEARER))


if __name__ == "__main__":
    main()
