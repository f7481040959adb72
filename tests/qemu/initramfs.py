"""Builds the whole file system of a test guest: busybox, a few tools, our programs, their libraries, and modules of its kernel."""
import atexit
import functools
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from lab.appliance import BINARIES

KERNELS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "neuwerk" / "kernels"
MODULES = ["virtio_pci", "virtio_net", "virtio-rng", "8021q", "bonding", "sch_ingress", "cls_bpf"]
# These include the other cards. A kernel may lack some.
NAT_MODULES = ["vmxnet3", "e1000e", "crc32c_generic", "nft_chain_nat", "nft_masq", "nft_flow_offload", "nf_flow_table_inet"]
TOOL_MODULES = {"pppd": ["pppoe", "veth"], "wg": ["wireguard"], "iperf3": ["veth", "geneve"],
                "wg-quick": ["veth", "vrf", "xfrm_user", "nft_ct", "nft_fib_ipv4", "nft_fib_ipv6"]}
TOOLS = ["dash", "ip", "ethtool", "bpftool", "xdp-filter", "xdp-loader"]
OURS = ["neuwerkd", "neuwerk-dataplane", "neuwerk-proxy", "neuwerkctl"]
XDP_OBJECTS = Path("/usr/lib/x86_64-linux-gnu/bpf")  # of libxdp and xdp-filter


def output_of(*words: object) -> str:
    return subprocess.run([*map(str, words)], capture_output=True, text=True, check=True).stdout


def kernel_of(name: str) -> Path | None:
    """`stock`, `newer`, `full` or `image`, as scripts/install-deps has unpacked them."""
    return next((KERNELS / name / "boot").glob("vmlinuz-*"), None)


def put(root: Path, source: Path | str, target: Path | str) -> Path:
    path = root / str(target).lstrip("/")
    path.parent.mkdir(parents=True, exist_ok=True)
    return Path(shutil.copy(source, path))


def put_modules(root: Path, kernel: Path, names: list[str]) -> None:
    """The files are numbered in load order."""
    listing = output_of("modprobe", "--dirname", kernel.parents[1], "--set-version", kernel.name.removeprefix("vmlinuz-"),
                        "--show-depends", "--all", *names)
    for number, module in enumerate(dict.fromkeys(re.findall(r"^insmod (\S+)", listing, re.MULTILINE))):
        copy = put(root, module, f"modules/{number:02}-{Path(module).name}")
        if copy.suffix == ".xz":
            output_of("unxz", copy)


@functools.cache
def initramfs_for(kernel: Path, with_nat: bool, more_tools: tuple[str, ...] = ()) -> Path:
    folder = Path(tempfile.mkdtemp(prefix="nw-initramfs-"))
    atexit.register(shutil.rmtree, folder)
    root = folder / "root"
    for name in ("dev", "proc", "sys", "run", "tmp", "var/lib", "etc/neuwerk"):
        (root / name).mkdir(parents=True)
    (root / "var/run").symlink_to("../run")
    put(root, Path(__file__).with_name("guest_init.sh"), "init").chmod(0o755)
    put(root, "/bin/busybox", "bin/busybox")
    programs = [put(root, shutil.which(name) or name, f"usr/bin/{name}") for name in [*TOOLS, *more_tools] + ["nft"] * with_nat]
    (root / "usr/sbin").mkdir()
    if "bash" in more_tools:
        (root / "bin/bash").symlink_to("../usr/bin/bash")
    for name in OURS:
        programs.append(root / "usr/sbin" / name)
        output_of("strip", "-o", programs[-1], BINARIES / name)
    for library in set(re.findall(r"(/\S+) \(0x", output_of("ldd", *(each for each in programs if each.name != "wg-quick")))):
        if library.startswith(("/lib", "/usr/lib")):
            put(root, library, library)
        else:  # The compiler's own libraries. The guest has no ld.so.cache that would find them.
            (root / "usr/lib").mkdir(exist_ok=True)
            output_of("strip", "-o", root / "usr/lib" / Path(library).name, library)
    shutil.copytree(XDP_OBJECTS, root / XDP_OBJECTS.relative_to("/"))
    for path in BINARIES.parent.glob("bpf/*.bpf.o"):
        put(root, path, path.name)
    if "pppd" in more_tools:
        shutil.copytree("/usr/lib/pppd", root / "usr/lib/pppd")
    modules = MODULES + [name for tool in more_tools for name in TOOL_MODULES.get(tool, ())]
    put_modules(root, kernel, modules + [name for name in NAT_MODULES if with_nat and any(kernel.parents[1].rglob(f"{name}.ko*"))])
    subprocess.run("find . | cpio --quiet -o -H newc >../initramfs", shell=True, cwd=root, check=True)
    return folder / "initramfs"
