"""Compares address sets with an nftables set (load, one change) and the kernel's LPM trie (lookup): scripts/bench sets."""
import argparse
import json
import random
import socket
import subprocess
import tempfile
from pathlib import Path

import chart

ROOT = Path(__file__).resolve().parents[2]
Figures = dict[str, float]


def invent(count: int, version: int) -> list[str]:
    """Returns hosts and networks in random order. They do not overlap, which nftables requires."""
    dice = random.Random(1)
    slots = dice.sample(range(1 << 16, 224 << 16), count)
    if version == 4:
        return [f"{socket.inet_ntoa((slot << 8).to_bytes(4))}/{dice.choice((24, 28, 32, 32))}" for slot in slots]
    return [f"2001:{slot >> 16:x}:{slot & 0xffff:x}::/{dice.choice((48, 64, 128, 128))}" for slot in slots]


def measure_nftables(prefixes: list[str], version: int) -> Figures:
    """Runs nft in a network namespace of its own. The times include parsing."""
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(f"table inet t {{ set s {{ type ipv{version}_addr; flags interval; elements = {{ {','.join(prefixes[1:])} }}; }}; }}\n")
        file.flush()
        script = 'TIMEFORMAT=%R; time nft -f "$0"; time nft add element inet t s "{ $1 }"'
        done = subprocess.run(["unshare", "--net", "bash", "-ec", script, file.name, prefixes[0]], capture_output=True, text=True, check=True)
    return dict(zip(("nft_load_s", "nft_update_s"), map(float, done.stderr.split()), strict=True))


def report(name: str, of: Figures) -> None:
    print(f"{name}\n  load        {of['load_s']:.3f} s, {of['load_s'] / of['nft_load_s']:.2f} of nft ({of['nft_load_s']} s)\n"
          f"  one change  {of['update_s'] * 1e6:.0f} µs, at worst {of['worst_update_s'] * 1e3:.0f} ms; nft {of['nft_update_s']} s\n"
          f"  memory      table {of['table_mib']} MiB, entries {of['heap_mib']} MiB, peak {of['peak_mib']} MiB")
    for keys in (4096, 131072):
        ours, trie = of[f"ns_{keys}"], of[f"trie_ns_{keys}"]
        print(f"  lookup      {ours} ns with {keys:,} keys, {ours / trie:.2f} of the LPM trie ({trie} ns)", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--prefixes", type=int, nargs="+", default=[100, 100_000, 1_000_000])
    chart.add_options(parser)
    options = parser.parse_args()
    words = [options.build / "bin" / "nw_sets", options.build / "bpf" / "bench_set_lookup.bpf.o"]
    results = {}
    for count in options.prefixes:
        for version in (4, 6):
            name, prefixes = f"{count:,} IPv{version} prefixes", invent(count, version)
            ours = subprocess.check_output(words, input="\n".join(prefixes), text=True)
            results[name] = json.loads(ours.splitlines()[-1]) | measure_nftables(prefixes, version)
            report(name, results[name])
    bars = {f"{table}, {name}": [of[figure]] for name, of in results.items() for table, figure in (("neuwerk", "ns_4096"), ("LPM trie", "trie_ns_4096"))}
    chart.write(options, [chart.Chart("Lookup time in XDP, 4,096 keys", "ns", bars)], {"sets": results})


if __name__ == "__main__":
    main()
