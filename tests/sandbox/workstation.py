"""Provides a machine without an appliance, on which an ordinary user calls `sudo neuwerkctl run`."""
import contextlib
import os
import pwd
import subprocess
import unittest

from lab.appliance import BINARIES, Appliance
from lab.certificates import certify
from lab.dns_proxy import Upstream, open_world
from lab.guest_site import scratch
from lab.hosts import FAR
from lab.real_programs import confined

USER, TIMEOUT_S = pwd.getpwnam("daemon"), 180


class WorkstationTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        site = cls.enterClassContext(Appliance(f"run-{cls.__name__}", start=False))
        open_world(site)
        cls.machine, cls.internet, cls.folder = site.gate, site.internet, cls.enterClassContext(scratch())
        cls.upstream = cls.enterClassContext(contextlib.closing(Upstream(cls.internet)))
        cls.root = certify(cls.folder, "root")
        cls.leaf = certify(cls.folder, "origin", cls.root, ["*.origin.test"])
        os.chown(cls.folder, USER.pw_uid, USER.pw_gid)

    def setUp(self):
        (self.folder / "resolv.conf").write_text(f"nameserver {FAR}\nsearch origin.test\n")

    def words(self, *words, before=":"):
        """The script `before` runs as root, among the mounts of the machine."""
        variables = [f"SUDO_UID={USER.pw_uid}", f"SUDO_GID={USER.pw_gid}", "PATH=/usr/bin:/usr/sbin:/usr/local/bin", f"SSL_CERT_FILE={self.root.path}"]
        return self.machine.command(*confined(self.folder, "env", *variables, "sh", "-ec", f'{before}; exec "$@"', "-", BINARIES / "neuwerkctl", "run", *words))

    def run_words(self, *words, **more):
        return subprocess.run(self.words(*words, **more), capture_output=True, text=True, timeout=TIMEOUT_S, stdin=subprocess.DEVNULL)

    def shell(self, script, *options, **more):
        return self.run_words(*options, "--", "sh", "-c", script, **more)
