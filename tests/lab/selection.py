"""Selects the cases of a live test by environment variables, so that tiers and shards can share a test file.

NW_CASES and NW_OMITTED_CASES are shell patterns for `Class.case`, separated by spaces. NW_PART=2/3 keeps the second third of
the remaining cases.
"""
import fnmatch
import os
import sys
import unittest
from collections.abc import Mapping


def selected(names: list[str], environment: Mapping[str, str]) -> list[str]:
    """Exits if a pattern matches nothing, because a renamed case would otherwise leave its shard unnoticed."""
    def matching(variable: str) -> set[str]:
        matches = {pattern: fnmatch.filter(names, pattern) for pattern in environment.get(variable, "").split()}
        if unmatched := [pattern for pattern, found in matches.items() if not found]:
            sys.exit(f"{variable}: no case matches {', '.join(unmatched)}")
        return {name for found in matches.values() for name in found}

    wanted = (matching("NW_CASES") or set(names)) - matching("NW_OMITTED_CASES")
    kept = [name for name in names if name in wanted]
    part, part_count = map(int, environment.get("NW_PART", "1/1").split("/"))
    return kept[(part - 1) * len(kept) // part_count:part * len(kept) // part_count]


def cases_of(test) -> list[unittest.TestCase]:
    return [case for each in test for case in cases_of(each)] if isinstance(test, unittest.TestSuite) else [test]


class SelectingLoader(unittest.TestLoader):
    def loadTestsFromModule(self, module, **options) -> unittest.TestSuite:
        suite = super().loadTestsFromModule(module, **options)
        if module.__name__ != "__main__":  # The test's load_tests() reads another module.
            return suite
        cases = {case.id().removeprefix("__main__."): case for case in cases_of(suite)}
        return unittest.TestSuite(cases[name] for name in selected(list(cases), os.environ))
