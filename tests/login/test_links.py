"""Tests the one-time login links of `neuwerkctl console`, `setup` and the image's banner."""
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.appliance import BINARIES, main
from lab.fabric_daemons import LanTest, mint
from user_agent import ALONE, Daemon, UserAgent

BANNER_SCRIPT = Path(__file__).resolve().parents[2] / "vm-images/overlay/usr/local/sbin/neuwerk-banner"


def banner_link(node: Daemon) -> str | None:
    """Runs the image's script with its files in the node's directory, and without the host's services."""
    stubs = "".join(f"{program}() {{ :; }}\n" for program in ("systemctl", "journalctl", "agetty"))
    script = BANNER_SCRIPT.read_text().replace("/run/", f"{node.directory}/").replace("/etc/neuwerk", f"{node.directory}/etc")
    ctl = f'neuwerkctl() {{ {BINARIES}/neuwerkctl --socket {node.socket} "$@"; }}\n'
    subprocess.run(["sh", "-c", stubs + ctl + script.replace("/lib/netplan/generate", "true")], check=True, capture_output=True)
    banner = node.directory / "neuwerk-banner"
    assert os.stat(banner).st_mode & 0o077 == 0, "other users can read the banner"
    return next((word for word in banner.read_text().split() if "#link=" in word), None)


class Links(LanTest):
    def test_a_link_logs_in_once(self) -> None:
        (node,) = self.start(ALONE)
        url = node.ctl_run("console").stdout
        self.assertRegex(url, rf"^https://{node.address}:8443/login#link=[0-9a-f]{{32}}\n$")
        agents = [UserAgent(node) for _ in range(8)]
        with ThreadPoolExecutor(8) as pool:
            self.assertEqual(sorted(pool.map(lambda agent: agent.open_link(url).status, agents)), [200] + [401] * 7)
        (admin,) = [agent for agent in agents if agent.role() == "admin"]
        self.assertEqual(admin.request("/api/v1/local/login-links", "POST", {}).status, 404)
        admin.log_out_keeping_cookie()
        self.assertIsNone(admin.role())
        self.assertNotIn(url.strip()[-32:], node.log())

        second = node.ctl("console", "--user", "auditor", "--role", "readonly", "--base-url", "https://firewall.example/")["url"]
        self.assertTrue(second.startswith("https://firewall.example/login#"))
        node.kill()
        agent = UserAgent(node.up())
        self.assertIn("neuwerkctl console", agent.open_link(url).error)
        self.assertEqual((agent.open_link(second).json()["sub"], agent.role()), ("link:auditor", "readonly"))
        for option, value in (("--base-url", "http://firewall.example"), ("--user", "a\nb")):
            self.assertIn("must have", node.ctl_run("console", option, value).stderr)

    def test_setup_prints_a_link_before_neuwerkd_has_ever_run(self) -> None:
        (node,) = self.prepare(ALONE)
        setup = node.gate.run("unshare", "--mount", "sh", "-ec", f"""
            mount -t tmpfs none /run; mkdir {node.directory}/run; ln -s {node.directory}/run /run/neuwerk
            ip link add outside type veth
            {BINARIES}/neuwerkctl setup --inside eth0 --outside outside --api --yes --config /run/config.yaml
            touch /run/no-login-link
            {BINARIES}/neuwerkctl setup --inside eth0 --outside outside --api --yes --config /run/config.yaml""", check=True)
        (url,) = [word for word in setup.stdout.split() if word.startswith(f"https://{node.address}:8443/login#link=")]
        agent = UserAgent(node.up())
        self.assertEqual((agent.open_link(url).status, agent.role()), (200, "admin"))

    def test_the_link_leaves_the_banner_after_the_first_login(self) -> None:
        by_link, by_token = self.start(ALONE, ALONE)
        url = banner_link(by_link)
        self.assertEqual(banner_link(by_link), url)
        self.assertEqual(UserAgent(by_link).open_link(url).status, 200)
        self.assertIsNone(banner_link(by_link))

        url, agent = banner_link(by_token), UserAgent(by_token)
        agent.request("/api/v1/auth/token-login", "POST", {"token": mint(by_token)})
        by_token.ctl("auth", "key", "rotate")  # This write is committed after the record of the login.
        by_token.daemon.stop()
        self.assertIsNone(banner_link(by_token.up()))
        self.assertEqual(agent.open_link(url).status, 401)


if __name__ == "__main__":
    main()
