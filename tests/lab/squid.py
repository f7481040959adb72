"""Runs Squid without a cache in a network namespace of a test."""
import contextlib
import shutil
import subprocess
import tempfile
from pathlib import Path

from lab.appliance import eventually

PORT, DNS_TIMEOUT_S = 3128, 1
# It needs the file `users`. Like Squid's default configuration, it opens no tunnel to port 80.
PASSWORD_SETTINGS = """auth_param basic program /usr/lib/squid/basic_ncsa_auth FOLDER/users
    acl known proxy_auth REQUIRED
    acl plain port 80
    http_access deny CONNECT plain
    http_access allow known"""


@contextlib.contextmanager
def squid(host, settings, files):
    """`files` has the text of `hosts` and of other files. `settings` names their folder as FOLDER. Yields the access log."""
    with tempfile.TemporaryDirectory(dir="/tmp") as name:  # Squid reads and writes as another user.
        folder = Path(name)
        shutil.chown(folder, "proxy")
        configuration = f"""http_port {PORT}
            {settings}
            cache deny all
            logformat short %rm %ru %un
            access_log stdio:FOLDER/access.log short
            cache_log FOLDER/cache.log
            hosts_file FOLDER/hosts
            dns_nameservers 127.0.0.1
            dns_timeout {DNS_TIMEOUT_S} second
            pid_filename none
            pinger_enable off
            visible_hostname squid
            max_filedescriptors 4096\n"""
        for file, text in (files | {"squid.conf": configuration.replace("FOLDER", name)}).items():
            (folder / file).write_text(text)
            shutil.chown(folder / file, "proxy")
        words = host.command("unshare", "-m", "sh", "-ec", f"mount -t tmpfs none /dev/shm; exec squid -N -f {folder}/squid.conf")
        with subprocess.Popen(words) as process:
            try:
                eventually(lambda: f":{PORT} " in host.run("ss", "-Hltn").stdout, "Squid listens", 60)
                yield folder / "access.log"
            finally:
                process.kill()
