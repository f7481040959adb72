"""Drives the console in headless Chromium, which runs in the network namespace of an appliance.

With NW_SCREENSHOTS=DIRECTORY, `inspect` saves a screenshot of everything that it checks.
The JSON answers that the console reads are validated against the OpenAPI document, from which its types come.
"""
import contextlib
import json
import os
import shutil

from selenium import webdriver
from selenium.common import exceptions
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from lab import openapi
from lab.appliance import ROOT, Appliance, LiveTest, eventually
from lab.office import office

IS_SOAK = bool(os.environ.get("NW_SOAK"))
TIMEOUT_S = 180 if IS_SOAK else 60
AXE = ROOT / "console" / "node_modules" / "axe-core" / "axe.min.js"
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--no-proxy-server",
         "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--ignore-certificate-errors", "--disable-lcd-text"]
LAYOUTS = [("light", 1440), ("dark", 1440), ("light", 380), ("dark", 380)]
# Only the topmost dialog takes input.
TOP = "([...document.querySelectorAll('dialog[open]')].at(-1) ?? document.body)"
EDITOR = "document.querySelector('.editor')?.shadowRoot"
# A separate mouse event could miss an element that live data has moved. The element must still be uncovered.
CLICK = """const [element] = arguments;
element.scrollIntoView({block: 'center'});
const [box] = element.getClientRects();
if (!box || !element.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2))) return false;
element.focus();
element.click();
return true;"""
# Keeps the last four different answers to each request. Large answers are left out, because they take long to validate.
RECORD_ANSWERS = """const plainFetch = fetch;
window.answers = {};
window.fetch = async (url, options) => {
    const response = await plainFetch(url, options);
    const key = `${options?.method ?? 'GET'} ${new URL(response.url).pathname}`;
    if (response.ok) response.json = async () => {
        const text = await response.text();
        if (text.length < 50000) answers[key] = [...new Set([...answers[key] ?? [], text])].slice(-4);
        return JSON.parse(text);
    };
    return response;
};"""
# The page can change between finding an element and using it.
TRANSIENT = (exceptions.StaleElementReferenceException, exceptions.ElementNotInteractableException,
             exceptions.JavascriptException)


class Browser(contextlib.ExitStack):
    def __init__(self, appliance, address="127.0.0.1"):
        super().__init__()
        self.appliance, self.origin = appliance, f"https://{address}:8443"

    def __enter__(self):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium-headless-shell")
        options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
        for flag in FLAGS + ["--no-sandbox"] * (os.geteuid() == 0):
            options.add_argument(flag)
        self.enter_context(self.appliance.gate.entered())
        self.driver = self.enter_context(webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options))
        self.driver.set_script_timeout(2 * TIMEOUT_S)
        self.set_layout(*LAYOUTS[0])
        self.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": RECORD_ANSWERS})
        self.push(lambda failure, *_: None if failure else self.check_answers())
        return self

    def check_answers(self) -> None:
        problems = {problem for request, texts in self.evaluate("window.answers ?? {}").items() for text in texts
                    for problem in openapi.violations(*request.split(), json.loads(text))}
        assert not problems, "\n".join(["answers differ from their schemas:", *sorted(problems)])

    def evaluate(self, expression, *arguments):
        return self.driver.execute_script(f"return {expression}", *arguments)

    def set_layout(self, theme, width):
        features = [{"name": "prefers-color-scheme", "value": theme}, {"name": "prefers-reduced-motion", "value": "reduce"}]
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": features})
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": width, "height": 940, "deviceScaleFactor": 1, "mobile": False})
        self.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")

    def load(self, path):
        self.check_answers()
        self.driver.get(self.origin + path)

    def go(self, path, *expected):
        """Changes the page as the Back button does, without loading the console again."""
        self.evaluate("history.pushState(null, '', arguments[0]), dispatchEvent(new Event('popstate'))", path)
        self.see(*expected)

    def log_in(self, name="operator", roles="admin"):
        self.load("/login")
        self.enter_token(name, roles)

    def enter_token(self, name="operator", roles="admin"):
        self.fill(token=self.appliance.ctl("auth", "token", "mint", "--sub", name, "--roles", roles)["token"])
        self.click("Log in")
        self.see("Overview")

    def text(self):
        return self.evaluate(f"document.body.innerText + ({EDITOR}?.textContent ?? '')")

    def wait(self, attempt, what):
        def tolerant():
            with contextlib.suppress(*TRANSIENT):
                return attempt()
        try:
            return eventually(tolerant, what, TIMEOUT_S)
        except AssertionError as timeout:
            raise AssertionError(f"{timeout}; errors: {self.errors()}; the page shows:\n{self.text()[-3000:]}") from None

    def see(self, *texts):
        self.wait(lambda: all(map(self.text().__contains__, texts)), f"the page shows {texts}")

    def see_no(self, text):
        self.wait(lambda: text not in self.text(), f"{text!r} disappears")

    def find(self, selector, *texts):
        return self.evaluate(f"""[...{TOP}.querySelectorAll(arguments[0])].find((each) => !each.disabled && each.ariaDisabled !== 'true' &&
            arguments[1].every((text) => (each.ariaLabel ?? each.innerText).includes(text)))""", selector, texts)

    def row(self, *texts):
        return self.wait(lambda: self.find("tbody tr", *texts), f"a row with {texts}")

    def click(self, text, selector="button, a"):
        self.wait(lambda: (found := self.find(selector, text)) and self.driver.execute_script(CLICK, found), f"a click on {text!r}")

    def open_row(self, *texts):
        self.wait(lambda: not self.row(*texts).find_element(By.TAG_NAME, "button").send_keys(Keys.ENTER), "the row opens")

    def fill(self, **values):
        for name, value in values.items():
            field = self.wait(lambda name=name: self.find(f"[name='{name}']"), f"the field {name}")
            self.evaluate("arguments[0].closest('details')?.setAttribute('open', '')", field)
            if field.tag_name == "select":
                self.evaluate("arguments[0].value = arguments[1], arguments[0].dispatchEvent(new Event('change'))", field, value)
                continue
            self.evaluate("arguments[0].focus(), arguments[0].select()", field)
            self.paste(value)

    def download(self, button, pattern):
        """Returns the content of the file that the button saves."""
        folder = self.appliance.directory
        self.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(folder)})
        self.click(button)
        return self.wait(lambda: b"".join(file.read_bytes() for file in folder.glob(pattern)), f"the file {pattern}")

    def paste(self, text):
        self.driver.execute_cdp_cmd("Input.insertText", {"text": text})

    def press(self, *keys):
        webdriver.ActionChains(self.driver).send_keys(*keys).perform()

    def buttons(self):
        return set(self.evaluate("""[...document.querySelectorAll('main button:not(.plain, .quiet, [aria-pressed])')]
            .map((button) => button.innerText)"""))

    def errors(self):
        """Returns new script errors and violations of the content security policy."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["source"] != "network"]

    def axe_violations(self):
        if not self.evaluate("'axe' in window"):
            self.driver.execute_script(AXE.read_text())
        return self.evaluate("""axe.run({resultTypes: ['violations'], preload: false}).then(({violations}) =>
            violations.map(({id, nodes}) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`))""")

    def inspect(self, name):
        """Requires that axe finds nothing and that the page fits the window. NW_SOAK checks all layouts."""
        self.wait(lambda: not self.find(".skeleton"), "everything has loaded")
        problems = []
        for theme, width in reversed(LAYOUTS if IS_SOAK else LAYOUTS[:1]):
            self.set_layout(theme, width)
            problems += [f"{theme} {width}: {violation}" for violation in self.axe_violations()]
            if self.evaluate(f"{TOP}.scrollWidth > {TOP}.clientWidth"):
                problems.append(f"the page is wider than {width} px")
            if folder := os.environ.get("NW_SCREENSHOTS"):
                self.driver.save_screenshot(f"{folder}/{name}-{theme}-{width}.png")
        assert not problems, f"{name}: {problems}"


class ConsoleTest(LiveTest):
    """Tests that share an office and a browser. A script error fails the test that caused it."""
    name: str  # of the appliance
    user: str | None = "operator"  # None leaves the browser logged out.

    @classmethod
    def make(cls) -> contextlib.AbstractContextManager[Appliance]:
        return office(cls.name)

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.browser = cls.enterClassContext(Browser(cls.appliance))
        if cls.user:
            cls.browser.log_in(cls.user)

    def setUp(self) -> None:
        self.addCleanup(lambda: self.assertEqual(self.browser.errors(), []))
