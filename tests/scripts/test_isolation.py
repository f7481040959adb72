"""Live tests that run at the same time do not see each other, and one that is killed leaves nothing behind."""
import subprocess
import unittest
from pathlib import Path

ISOLATED = Path(__file__).resolve().parents[1] / "isolated"
# The second command fails if the first call's namespace or file is visible. `sleep` holds the output open.
SCRIPT = "set -e; ip netns add nw-isolated; mkdir $NW_TEST_DIRECTORY/isolated; setsid sleep 600 & echo started; read -r"


class Isolation(unittest.TestCase):
    def start(self):
        child = self.enterContext(subprocess.Popen([ISOLATED, "bash", "-c", SCRIPT], stdin=subprocess.PIPE,
                                                   stdout=subprocess.PIPE, text=True))
        self.addCleanup(child.kill)
        self.assertEqual(child.stdout.readline(), "started\n")
        return child

    def test_two_tests_use_the_same_names_at_the_same_time(self):
        self.start()
        self.start()
        self.assertFalse(Path("/run/netns/nw-isolated").exists())

    def test_a_killed_test_takes_its_processes_along(self):
        child = self.start()
        child.kill()
        self.assertEqual(child.communicate(timeout=60)[0], "")

    def test_a_test_cannot_delete_the_null_device(self):
        script = f"mount -t tmpfs nw-test /dev; mknod /dev/null c 1 3; {ISOLATED} rm /dev/null || stat -c %F /dev/null"
        done = subprocess.run(["unshare", "--mount", "sh", "-ec", script], capture_output=True, text=True)
        self.assertEqual(done.stdout, "character special file\n", done.stderr)

    def test_the_exit_code_is_that_of_the_test(self):
        self.assertEqual(subprocess.run([ISOLATED, "sh", "-c", "exit 3"], capture_output=True).returncode, 3)


if __name__ == "__main__":
    unittest.main()
