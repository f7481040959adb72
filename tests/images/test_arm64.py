"""Cross-compiles the packages for Debian 13 on arm64, and boots them with their declared dependencies in QEMU."""
import re
import shutil
import subprocess
import unittest

import built
from hostname_rule import POLICY, check_hostname_rule, check_http_rule, with_http_rule
from lab.appliance import ROOT, eventually, main
from lab.guest_site import Site, scratch
from lab.hosts import APPLIANCE, FAR, SERVER
from lab.neighbourhood import DnsServer, serve_page
from lab.qemu import ARM64, Qemu

TIMEOUT_S = 300
INIT = f"""#!/usr/bin/busybox sh
export PATH=/usr/sbin:/usr/bin
mount -t proc proc /proc; mount -t sysfs sysfs /sys; mount -t devtmpfs dev /dev; mount -t bpf bpf /sys/fs/bpf
mount -t tmpfs run /run; mount -t tmpfs state /var/lib
/usr/sbin/modprobe -a virtio_pci virtio_net virtio-rng sch_ingress cls_bpf
for link in lo eth0 eth1; do ip link set $link up; done
ip address add {APPLIANCE}/24 dev eth0; ip address add 10.0.0.1/24 dev eth1; ip route add default via {SERVER}
neuwerkd --config /$mode.yaml &
until neuwerkctl ready >/dev/null 2>&1; do sleep 2; done
echo "ready on $(uname -m)"
wait
"""
CONFIG = """version: 1
policy: {{file: /{mode}-policy.yaml}}
dns: {{upstreams: [{resolver}]}}
dataplane: {{flow_lines: 65536, ports: [{{interface: eth1, side: inside, mode: {mode}}}, {{interface: eth0, side: outside, mode: {mode}}}]}}
"""


def build_guest(folder):
    """Writes `kernel` and `initramfs`. The packages are unpacked without their maintainer scripts."""
    built.run(ROOT / "scripts/package", "--release", "trixie", "--arch", "arm64", "--out", folder)
    root, packages = folder / "root", list(folder.glob("*_arm64.deb"))
    needed = {name for each in packages for name in re.findall(r"(?:^|, )([\w.+-]+)", built.run("dpkg-deb", "--field", each, "Depends"))}
    built.run("mmdebstrap", "--mode=root", "--variant=extract", "--architectures=arm64", "trixie", root,
              f"--include=base-files,busybox,linux-image-cloud-arm64,{','.join(needed - {'neuwerkctl'})}")
    for each in packages:
        built.run("dpkg-deb", "--extract", each, root)
    kernel = next(root.glob("boot/vmlinuz-*"))
    built.run("depmod", "--basedir", root, kernel.name.removeprefix("vmlinuz-"))
    shutil.move(kernel, folder / "kernel")
    for mode, policy in (("native", POLICY), ("generic", with_http_rule(POLICY))):
        (root / f"{mode}.yaml").write_text(CONFIG.format(mode=mode, resolver=FAR))
        (root / f"{mode}-policy.yaml").write_text(policy)
    (root / "init").write_text(INIT)
    (root / "init").chmod(0o755)
    subprocess.run("rm -r usr/share var/cache var/lib/apt; find . | cpio --quiet -o -H newc >../initramfs", shell=True, cwd=root, check=True)


class Arm64(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(scratch())
        build_guest(cls.folder)

    def boot(self, mode):
        site = self.enterContext(Site("arm64", queues=2, serve_web=serve_page))
        self.addCleanup(DnsServer(site.internet).close)
        words = ["-smp", 2, "-kernel", self.folder / "kernel", "-initrd", self.folder / "initramfs", "-append", f"console=ttyAMA0 quiet mode={mode}"]
        guest = Qemu(self.folder / mode, 1, words, [site.outside, site.inside], 2048, machine=ARM64)
        self.addCleanup(guest.cut_power)
        self.addCleanup(lambda: print(guest.console()[-3000:]))
        site.plug_in()
        eventually(lambda: guest.check_running() or "ready on aarch64" in guest.console(), "the appliance is ready", TIMEOUT_S)
        return site.client

    def test_a_hostname_rule_in_native_mode(self):
        check_hostname_rule(self.boot("native"))

    def test_an_http_rule_in_generic_mode(self):
        check_http_rule(self.boot("generic"))


if __name__ == "__main__":
    main()
