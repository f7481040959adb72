"""Checks that a program fits the stack limit of Linux 6.1. Newer kernels count less strictly and would accept more.

stack_test.py OBJECT PROGRAM
"""
import re
import subprocess
import sys
from pathlib import Path

LIMIT_BYTES, FRAME_STEP_BYTES = 512, 32
FUNCTION = re.compile(r"^\w+ <(?!LBB)(\w+)>:$", re.MULTILINE)
ON_STACK = re.compile(r"r10 - (\w+)|(r\d) = r10\n.*\2 \+= -(\w+)")
CALL = re.compile(r"^ *(\d+):\t85 10 .*\tcall (\S+)\n(?:.*R_BPF_64_32\t(\S+))?", re.MULTILINE)  # 85 00 calls a helper.


def main(path: str, program: str) -> int:
    listing = subprocess.check_output([Path(__file__).parents[2] / "scripts/lib/llvm", "llvm-objdump", "-dr", path], text=True)
    parts = FUNCTION.split(listing)
    bodies = dict(zip(parts[1::2], parts[2::2], strict=True))
    starts = {int(body.partition(":")[0]): name for name, body in bodies.items() if name != program}

    def callees(name: str) -> set[str]:
        """A call is relative to its section, or to itself, or names its function."""
        found = set()
        for place, offset, symbol in CALL.findall(bodies[name]):
            if symbol:
                found.add(starts[int(offset, 0) + 1] if symbol == ".text" else symbol)
            elif name != program and (callee := starts.get(int(place) + int(offset, 0) + 1)):
                found.add(callee)
        return found

    def deepest(name: str) -> list[tuple[str, int]]:
        used = max((int(direct or taken, 0) for direct, _, taken in ON_STACK.findall(bodies[name])), default=1)
        below = max(map(deepest, callees(name)), key=lambda chain: sum(size for _, size in chain), default=[])
        return [(name, -(-used // FRAME_STEP_BYTES) * FRAME_STEP_BYTES), *below]

    chain = deepest(program)
    total = sum(size for _, size in chain)
    print(f"{total} of {LIMIT_BYTES} bytes: {chain}")
    return 0 if len(chain) > 1 and total <= LIMIT_BYTES else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
