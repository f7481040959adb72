"""Runs the cases for published clients (tests/lab/api_cases/test_clients.py) against a whole appliance."""
import unittest

from lab import api_target
from lab.api_cases.test_clients import Clients
from lab.appliance import main
from lab.live_target import LiveTarget

Clients.__module__ = __name__  # so that setUpModule is this file's


def setUpModule():
    api_target.use(unittest.enterModuleContext(LiveTarget("clients")))


if __name__ == "__main__":
    main()
