"""Manages the interception CA in the console, and reads the denials of real intercepted requests there."""
import contextlib
import json
import ssl
import subprocess

from browser import EDITOR, Browser, Keys
from lab.appliance import eventually, main
from lab.hosts import CLIENT
from lab.service import NAME, OTHER_NAME, RESET, ServiceTest, document, intercept, request, tls_rule


class Interception(ServiceTest):
    name = "console-tls"
    has_ca = False

    def setUp(self):
        super().setUp()
        self.browser = self.enterContext(Browser(self.appliance))
        self.browser.log_in()
        self.addCleanup(lambda: self.assertEqual(self.browser.errors(), []))

    def confirm(self, button, submit=None):
        self.browser.click(button)
        self.browser.click(submit or button, "[type=submit]")

    def import_into_stores(self, pem):
        """Returns what Java's store and a directory for -CApath trust afterwards. Both take one certificate from a file."""
        (folder := self.appliance.directory / "trust").mkdir()
        (folder / "next.crt").write_text(pem)
        java = "-alias neuwerk-2 -keystore trust.p12 -storepass public"
        kept = subprocess.run(f"openssl rehash . && keytool -importcert -noprompt -file next.crt {java} && keytool -exportcert -rfc {java}",
                              shell=True, cwd=folder, check=True, capture_output=True, text=True).stdout
        return {"cadata": kept}, {"capath": folder}

    def test_a_stale_dialog_replaces_no_ca(self):
        browser = self.browser
        self.appliance.ctl("intercept-ca", "delete")
        browser.go("/interception", "No interception CA")
        browser.click("Generate a CA")
        theirs = self.appliance.ctl("intercept-ca", "generate")
        browser.click("Generate", "[type=submit]")
        browser.see("the interception CA has changed since you read it")
        browser.inspect("interception-stale")
        self.assertEqual(self.appliance.ctl("intercept-ca", "show"), theirs)

    def test_a_ca_is_imported_and_rotated_and_a_read_only_user_can_only_download_it(self):
        browser = self.browser
        self.appliance.ctl("intercept-ca", "delete")
        browser.go("/interception", "No interception CA")
        browser.click("Import a CA")
        browser.fill(ca_cert_pem=self.ca.path.read_text(), ca_key_pem=self.root.key.read_text())
        browser.click("Import", "[type=submit]")
        browser.see("does not match the private key")
        browser.inspect("interception-import")
        browser.find("[type=file]", "private key").send_keys(str(self.ca.key))
        browser.wait(lambda: browser.find("[name=ca_key_pem]").get_property("value") == self.ca.key.read_text(), "the file is read")
        browser.click("Import", "[type=submit]")
        browser.row("active", "CN=interception", self.ca.fingerprint())
        self.confirm("Generate the next CA", "Generate")
        browser.row("next", "Neuwerk DPI Root CA")
        browser.see("warns the interception CA expires at")
        browser.inspect("interception-rotation")
        self.assertEqual(self.appliance.ctl("intercept-ca", "export")["pem"].count("BEGIN CERTIFICATE"), 2)
        download = browser.download("Download the next CA", "neuwerk-ca-*.crt").decode()
        self.assertEqual(download, self.appliance.ctl("intercept-ca", "export", "--only", "next")["pem"])
        stores = self.import_into_stores(download)
        self.confirm("Activate")
        browser.row("previous", "CN=interception")
        self.enforce(intercept("docs", request={"methods": ["GET"]}))
        for trust in stores:
            def passes(trust=trust):
                with contextlib.suppress(*RESET):
                    return request(self.enterContext(ssl.create_default_context(**trust).wrap_socket(self.dial(), server_hostname=NAME)))
            eventually(passes, f"a client with {trust} accepts the new CA", 60)

        browser.log_in("reader", "readonly")
        browser.go("/interception", "CN=interception", "Download for clients")
        self.assertEqual(browser.buttons(), set())
        browser.log_in()
        browser.go("/interception")
        self.confirm("Retire")
        browser.see_no("CN=interception")
        self.assertNotIn("previous", self.appliance.ctl("intercept-ca", "show"))

    def test_denials_show_their_reason_and_the_editor_keeps_tls_rules(self):
        browser = self.browser
        self.install_ca()
        policy = document(
            tls_rule("pinned", ports=[1443], sni=[NAME], trust_anchors_pem=[self.root.path.read_text()], tls13_uninspectable="probe"),
            intercept("docs", request={"methods": ["GET"], "path": {"prefix": ["/docs/"]}}))
        for rule in policy["source_groups"][0]["rules"]:
            rule["match"]["hosts"] = [NAME, OTHER_NAME]
        self.api("PUT", "/api/v1/policy", policy)
        for name in (NAME, OTHER_NAME):
            self.resolve(name)

        def has_reason(reason, send):
            with contextlib.suppress(*RESET):
                send()
            return any(each.get("reason") == reason for each in self.appliance.ctl("audit", "list")["items"])
        eventually(lambda: has_reason("policy", lambda: request(self.connect(), "/docs/a", method="POST")), "a denied POST", 60)
        eventually(lambda: has_reason("client_rejects_ca", lambda: self.connect(OTHER_NAME, trust=self.root)), "a pinning client", 60)
        for path in ("/<b>bold", "/docs/a"):
            self.assertRaises(RESET, request, self.connect(), path, method="POST")
            self.finding(detail=f"POST {path}: a rule or a default denies it")
        browser.go("/interception")
        browser.click("Refused connections")
        browser.row(OTHER_NAME, "client_rejects_ca")
        browser.open_row(NAME, "POST /docs/a")
        browser.see("Reason", "POST /<b>bold", "The proxy decides on each request")
        self.assertNotIn("Propose a rule", browser.buttons())
        browser.inspect("interception-denial")

        browser.go("/explain")
        browser.fill(**{"from": CLIENT, "to": f"https://{NAME}/docs/a"})
        for method, verdict in ("GET", "Allowed"), ("POST", "Denied"):
            browser.fill(method=method)
            browser.press(Keys.ENTER)
            browser.see(verdict)
        browser.inspect("interception-explain")

        expected = json.loads(self.api("GET", "/api/v1/policy"))
        expected["source_groups"][0]["rules"][1]["id"] = "docs2"
        browser.go("/policy", "HTTP methods", "probe")
        browser.inspect("interception-rules")
        browser.click("docs", "tbody a")
        browser.wait(lambda: browser.evaluate(f"{EDITOR}?.activeElement") and "id: docs" in browser.text(), "the editor")
        browser.press(Keys.END, "2")
        for button in "Review changes", "Apply", "Confirm":
            browser.click(button)
        browser.see("is confirmed")
        self.assertEqual(json.loads(self.api("GET", "/api/v1/policy")), expected)


if __name__ == "__main__":
    main()
