"""Runs the console demo, logs in with its link, and stops it with Ctrl-C."""
import os
import re
import signal
import socket
import subprocess
import sys
import unittest

from lab.appliance import ROOT, SCRATCH, main, shell
from lab.hosts import Host


class Demo(unittest.TestCase):
    def test_the_link_logs_in_although_the_usual_port_is_taken_and_ctrl_c_removes_everything(self):
        desktop = Host("nw-e2e-console-desktop")
        shell(f"nw_namespace {desktop.namespace}")
        self.addCleanup(shell, f"ip netns delete {desktop.namespace}")
        self.enterContext(desktop.socket(socket.SOCK_STREAM, ("127.0.0.1", 8443))).listen()
        demo = self.enterContext(subprocess.Popen(desktop.command(sys.executable, "-B", ROOT / "scripts/lib/demo_console.py"),
                                                  stdout=subprocess.PIPE, text=True, process_group=0))
        self.addCleanup(demo.terminate)
        link = next(filter(None, (re.search(r"(https://127\.0\.0\.1:\d+)/login#link=(\S+)", line) for line in demo.stdout)))
        login = desktop.run("curl", "-sk", "--noproxy", "*", "--json", f'{{"secret": "{link[2]}"}}', f"{link[1]}/api/v1/auth/link-login")
        self.assertIn('"admin"', login.stdout)
        os.killpg(demo.pid, signal.SIGINT)
        self.assertEqual(demo.wait(90), 0)
        self.assertNotIn("console-demo", shell("ip netns list"))
        self.assertFalse((SCRATCH / "nw-e2e-console-demo").exists())


if __name__ == "__main__":
    main()
