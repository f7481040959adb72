"""The conformance tests of the API (tests/lab/api_cases) once more, against a whole appliance with its dataplane."""
import unittest

from lab import api_target
from lab.api_cases import test_auth, test_http, test_nouns, test_settings, test_terraform
from lab.appliance import main
from lab.live_target import LiveTarget


def setUpModule():
    live = unittest.enterModuleContext(LiveTarget("api"))
    api_target.use(live)


def load_tests(loader, tests, _):
    for module in (test_http, test_auth, test_nouns, test_settings, test_terraform):
        for case in vars(module).values():
            if isinstance(case, type) and issubclass(case, unittest.TestCase):
                case.__module__ = __name__  # so that setUpModule is this file's
                tests.addTests(loader.loadTestsFromTestCase(case))
    return tests


if __name__ == "__main__":
    main()
