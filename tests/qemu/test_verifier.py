"""The XDP program passes the verifiers of Debian's kernels with room to spare, and a broken one does not."""
import re
import subprocess
import unittest

from guest import Guest
from initramfs import kernel_of
from lab.appliance import BINARIES, main, measured
from lab.guest_site import scratch

KERNEL_LIMIT = 1_000_000  # instructions that a verifier walks
ARM64_BARRIERS = 100_000  # further instructions
# The first `if rX > rY goto` after `rX += 14` compares the end of the Ethernet header with that of the packet.
JUMP_IF_LESS = 0xAD
FIRST_BOUNDS_CHECK = re.compile(rb"\x07.\0\0\x0e\0\0\0(?:.{8}){0,8}?(\x2d)", re.DOTALL)


class StockKernel(unittest.TestCase):
    kernel = "stock"

    @classmethod
    def setUpClass(cls) -> None:
        cls.guest = Guest(cls.enterClassContext(scratch()) / "guest", 1, kernel=cls.kernel)
        cls.addClassCleanup(cls.guest.close)

    def verified_instructions(self, path: str) -> int:
        """test_virtio.py covers the program as neuwerkd loads it, with metadata and sockets."""
        code, said = self.guest.attempt(f"bpftool prog load {path} /sys/fs/bpf/loaded >/tmp/said 2>&1 || "
                                        "{ tail -n 12 /tmp/said; exit 1; }")
        self.assertEqual(code, 0, said)
        # The count is in the fdinfo of a program descriptor. bpftool holds one while it waits for its input.
        info = self.guest.run("""mkfifo /tmp/never
            bpftool prog run pinned /sys/fs/bpf/loaded data_in /tmp/never &
            until grep -hs verified_insns /proc/$!/fdinfo/*; do sleep 0.1; done
            kill $!; rm /tmp/never /sys/fs/bpf/loaded""")
        return int(info.split()[1])

    def test_the_program_needs_half_of_what_the_verifier_allows_at_most(self) -> None:
        for name in ("neuwerk", "generic", "xdp_capture", "tc_capture", "xdp_arm64", "tc_arm64"):
            count = self.verified_instructions(f"/{name}.bpf.o")
            measured(f"Linux {self.guest.run('uname -r').strip()} verified {count} instructions of {name}.bpf.o")
            self.assertLess(count, KERNEL_LIMIT / 2 + ARM64_BARRIERS * ("arm64" in name))

    def test_the_program_with_one_bounds_check_turned_round_is_refused(self) -> None:
        path = BINARIES.parent / "bpf" / "neuwerk.bpf.o"
        # The functions before the section `xdp` repeat checks that the verifier does not need.
        section = re.search(r"\] xdp +PROGBITS +\w+ (\w+)", subprocess.check_output(["readelf", "-SW", path], text=True))
        assert section
        check = FIRST_BOUNDS_CHECK.search(path.read_bytes(), int(section[1], 16))
        assert check
        self.guest.run(f"""cp /neuwerk.bpf.o /tmp/broken.o
            printf '\\{JUMP_IF_LESS:o}' | dd of=/tmp/broken.o bs=1 seek={check.start(1)} conv=notrunc""")
        with self.assertRaisesRegex(AssertionError, "invalid access to packet"):
            self.verified_instructions("/tmp/broken.o")


@unittest.skipUnless(kernel_of("newer"), "needs the newer kernel, which scripts/install-deps could not fetch")
class NewerKernel(StockKernel):
    kernel = "newer"


if __name__ == "__main__":
    main()
