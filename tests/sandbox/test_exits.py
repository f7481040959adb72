"""Tests that `neuwerkctl run` hides the sockets and files that lead outside the run."""
import os

from lab.appliance import eventually, main
from workstation import USER, WorkstationTest

RUNTIME = f"/run/user/{USER.pw_uid}"
SOCKETS = {"/run/docker.sock": "docker", "/run/containerd/containerd.sock": "containerd", f"{RUNTIME}/podman/podman.sock": "podman",
           f"{RUNTIME}/bus": "bus", f"{RUNTIME}/systemd/private": "bus", "/run/own/docker": "docker"}
SERVER = """import os, socket, sys
for path in sys.argv[1:]:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    listener = globals()[path] = socket.socket(socket.AF_UNIX)
    listener.bind(path); os.chmod(path, 0o666); listener.listen(100)
if not os.fork():
    os.closerange(0, 3); __import__("time").sleep(600)
"""
CLIENT = "import socket, sys; print(*(path for path in sys.argv[1:] if socket.socket(socket.AF_UNIX).connect_ex(path) == 0))"
STEP_FILES = "export GITHUB_ENV=$PWD/runner/files/env GITHUB_PATH=runner/files/path"


class Exits(WorkstationTest):
    def setUp(self):
        super().setUp()
        (self.folder / "server.py").write_text(SERVER)
        (self.folder / "client.py").write_text(CLIENT)

    def test_a_socket_opens_only_by_its_name_and_a_failure_names_the_option(self):
        before = f"python3 server.py {' '.join(SOCKETS)} /run/other.sock; export DOCKER_HOST=unix:///run/own/docker"
        for exposed, code in (([], 0), (["docker"], 1), (["containerd", "podman", "bus"], 1)):
            done = self.shell(f"python3 client.py {' '.join(SOCKETS)} /run/other.sock; exit {code}", *(f"--expose={each}" for each in exposed), before=before)
            self.assertEqual(done.stdout.split(), [*(path for path, name in SOCKETS.items() if name in exposed), "/run/other.sock"])
            offered = {line.rpartition("--expose ")[2] for line in done.stderr.splitlines()}
            self.assertEqual(offered, set(SOCKETS.values()) - set(exposed) if code else set())
        self.assertEqual(self.shell("exit 1", before=before).stderr, "")

    def test_a_socket_that_appears_later_is_hidden_too(self):
        terminal = self.terminal()
        self.machine.run("nsenter", f"--mount=/proc/{terminal.process.pid}/ns/mnt", "/usr/bin/python3", "-c", SERVER, "/run/docker.sock", "/run/other.sock", check=True)
        eventually(lambda: terminal.ask("python3 client.py /run/docker.sock /run/other.sock") == "/run/other.sock", "only the other socket is open")

    def test_later_steps_get_nothing_unless_the_file_is_exposed(self):
        files = self.folder / "runner/files"
        files.mkdir(parents=True)
        (files / "env").write_text("OWN=1\n")
        for path in (files.parent, files, files / "env"):
            os.chown(path, USER.pw_uid, USER.pw_gid)
        append = "echo A=1 >>$GITHUB_ENV; echo /bin >>$GITHUB_PATH"
        for script, options, path, warning_count in (
                (append, [], "", 2), ("mv runner moved; mkdir -p runner/files; " + append, [], "", 2), (append, ["--expose=github-path"], "/bin\n", 1)):
            done = self.shell(script, *options, before=STEP_FILES)
            self.assertEqual(((files / "env").read_text(), (files / "path").read_text(), done.returncode), ("OWN=1\n", path, 0))
            self.assertEqual(done.stderr.count("later steps do not get"), warning_count, done.stderr)


if __name__ == "__main__":
    main()
