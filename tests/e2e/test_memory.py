"""Tests that the memory of a large policy is released when a small policy replaces it."""
import json
from pathlib import Path

from lab.appliance import ALLOW_ALL, Appliance, LiveTest, eventually, main, measured, policy_of, rule

RULE_COUNT = 12_000
KEPT_MIB = 16  # names of its rules for events that are under way, and what the allocator cannot free


class Memory(LiveTest):
    @classmethod
    def make(cls):
        return Appliance("memory")

    def mib(self, name="VmRSS"):
        status = Path(f"/proc/{self.appliance.daemon.pid}/status").read_text()
        return int(status.partition(f"{name}:")[2].split()[0]) / 1024

    def test_memory_comes_back(self):
        large = json.dumps(policy_of(*(
            rule(f"a-rule-with-a-longer-name-{number}", "allow", proto="tcp", dst_ports=[1 + number],
                 dst_ips=[f"198.51.{number // 250}.{number % 250}"]) for number in range(RULE_COUNT))))
        before = self.mib()
        self.appliance.apply(large)
        for default in ("allow", "deny"):  # each generation is remembered
            self.appliance.apply(large.replace('"default_policy": "deny"', f'"default_policy": "{default}"'))
        needed = self.mib("VmHWM") - before
        self.assertGreater(needed, 2 * KEPT_MIB)
        self.appliance.apply(ALLOW_ALL)
        eventually(lambda: self.mib() < before + KEPT_MIB, f"at most {KEPT_MIB} MiB stay of {needed:.0f}")
        measured(f"{RULE_COUNT} rules needed {needed:.0f} MiB, {self.mib() - before:.0f} MiB stay")


if __name__ == "__main__":
    main()
