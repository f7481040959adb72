"""Decides which test follows a guide. test_alone.py follows every guide with commands that this file does not exclude."""
from pathlib import Path

from lab.machine import ROOT
from lab.pages import has_commands, has_settings
from lab.reader import pages

# These guides need other machines or servers than test_alone.py has. pages_test.py checks that another test names each.
OWN_TEST = ("docs/start/", "docs/install/", "docs/cluster/", "docs/migrate/", "docs/secure/certificates.md",
            "docs/policy/hostnames.md", "docs/policy/examples.md", "docs/policy/interception.md",
            "docs/operate/backup.md", "docs/operate/history.md", "docs/operate/monitoring.md",
            "docs/operate/terraform.md", "docs/operate/troubleshooting.md")
# No test follows these guides, because their commands need a cloud account or a hypervisor.
NEEDS_HYPERVISOR = "docs/install/hypervisors.md"
NO_TEST = ("docs/install/aws.md", "docs/install/azure.md", "docs/install/gcp.md", NEEDS_HYPERVISOR)


def with_commands() -> list[str]:
    return [str(page.relative_to(ROOT)) for page in pages() if has_commands(page)]


def for_one_appliance() -> list[str]:
    return [page for page in with_commands() if not page.startswith(OWN_TEST)]


def with_untested_settings(tests: list[Path]) -> list[str]:
    """Returns the guides that show a policy or a configuration, and that no test follows or names."""
    sources, followed = "".join(test.read_text() for test in tests), for_one_appliance()
    guides = [str(page.relative_to(ROOT)) for page in pages() if has_settings(page)]
    return [page for page in guides if page not in (*followed, NEEDS_HYPERVISOR) and f'{page}"' not in sources]


def without_test(guides: list[str], tests: list[Path]) -> list[str]:
    """Returns the guides that need a test of their own, and whose path none of `tests` has as a string."""
    sources = "".join(test.read_text() for test in tests)
    return [page for page in guides if page.startswith(OWN_TEST) and page not in NO_TEST and f'{page}"' not in sources]
