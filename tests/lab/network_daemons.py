"""Runs third-party daemons in the namespaces of a live test, and reads the addresses that they assign."""
import json
import unittest
from pathlib import Path

from lab.appliance import Process
from lab.hosts import Host


def ip(host: Host, *commands: str) -> None:
    host.run("ip", "-batch", "-", input="\n".join(commands), check=True)


def addresses_of(host: Host, interface: str) -> set[str]:
    """Without those that duplicate address detection still tests."""
    links = json.loads(host.run("ip", "-j", "address", "show", "dev", interface, check=True).stdout)
    return {each["local"] for each in links[0]["addr_info"] if not each.get("tentative")}


def enable_ipv6(host: Host, *interfaces: str) -> None:
    """Link-local addresses are usable at once."""
    host.run("sysctl", "-w", "net.ipv6.conf.all.accept_dad=0", *(f"net.ipv6.conf.{name}.accept_dad=0" for name in interfaces),
             *(f"net.ipv6.conf.{name}.disable_ipv6=0" for name in ("lo", *interfaces)), check=True)


class Daemon(Process):
    """Stops at the end of the test at the latest."""

    def __init__(self, test: unittest.TestCase, host: Host, log: Path, *words: object):
        log.write_text("")
        super().__init__(host, words, log)
        self._log = log
        test.addCleanup(self.stop)

    def signal(self, number: int) -> None:
        self._child.send_signal(number)

    def said(self) -> str:
        return self._log.read_text(errors="replace")
