"""Tests that no released name is removed. The folder of the previous release lists the public names of its commit (`offered.py`).

If a name has only moved, change `offered.py` to find it. Never edit the lists.
"""
import re
import unittest
from pathlib import Path

from offered import OFFERED, needed, texts_of
from pinned_layout import Layouts
from reference_pages import Texts, rows

HERE = Path(__file__).resolve().parent
PREVIOUS, = (path.parent for path in HERE.glob("*/needed.txt"))
TEXTS = texts_of(HERE.parent.parent)
# The changelog names the metrics, which were always 0. No process of the previous release needs the others.
REMOVED = {"rocksdb_num_running_compactions", "rocksdb_num_immutable_memtables", "neuwerk_threat_enrichment_requests_total",
           "neuwerk_threat_enrichment_queue_depth", "Dataplane.Watch(WatchRequest)", "ProxySettings.further_egress_devices",
           "ProxyQuery.parent_port"}


def lines(path: Path) -> set[str]:
    return set(path.read_text().splitlines())


def owner(name: str) -> str:
    """`neuwerkctl explain` of `neuwerkctl explain --to`, `TokenLogin` of `TokenLogin.token`, nothing of `version`."""
    found = re.match(r"(.+?)( argument \d+| -\S+|\.\w+)( \w+)?$", name)
    return found[1] if found else ""


def broken(release: Path, texts: Texts) -> list[str]:
    """A line for each promise that `texts` break."""
    faults = [f"{release.name} offered '{name}' ({kind}.txt): a released name may not go, nor mean something else"
              for kind, offered in OFFERED.items() for name in sorted(lines(release / f"{kind}.txt") - set(offered(texts)))
              if name.split()[0] not in REMOVED]
    owners = {each for kind in ("commands", "config-keys", "fields", "policy-keys")
              for name in lines(release / f"{kind}.txt") for each in (name, owner(name))}
    return faults + [f"'{name}' is required now: what was written for {release.name} does without it (needed.txt)"
                     for name in sorted(set(needed(texts)) - lines(release / "needed.txt")) if owner(name) in owners]


# Each entry removes or changes a name: the file, the old text, the new text and the expected failure.
DOCTORED = [
    ("docs/reference/metrics.md", "| `member_settings`", "| `settings`", None),  # younger than the release
    ("docs/reference/metrics.md", "| `storage`", "| `disk`", "'storage' (checks.txt)"),
    ("docs/reference/cli/policy.md", "- `--message TEXT`", "- `--why TEXT`", "'neuwerkctl policy apply --message VALUE'"),
    ("docs/reference/cli/policy.md", "apply [--confirm DURATION]", "apply --confirm DURATION",
     "'neuwerkctl policy apply --confirm' is required now"),
    ("userspace/daemon/neuwerkd_main.cpp", '"--join"', '"--seed"', "'neuwerkd --join'"),
    ("docs/reference/config.md", "| `paths.bpffs`", "| `paths.maps`", "'paths.bpffs'"),
    ("userspace/controller/config/config_cluster_keys.cpp", '.node_id_path"', '.id_path"', "'cluster.store.node_id_path'"),
    ("docs/reference/config.md", "| `log.level` | `info`", "| `log.level` | required", "'log.level' is required now"),
    ("docs/reference/config.md", "| `version` | required |", "| `site` | required |", "'site' is required now"),
    ("docs/reference/cli/cluster.md", "cluster plan clear\n\n    neuwerkctl cluster plan clear", "cluster plan clear\n\n"
     "    neuwerkctl cluster plan clear PLAN", "'neuwerkctl cluster plan clear argument 1' is required now"),
    ("userspace/api/schemas.cpp", '"kid": {"type": "string"}', '"kid": {"type": "integer"}',
     "'ServiceAccountToken.kid string'"),
    ("userspace/api/schemas.cpp", '"required": ["name", "role"]', '"required": ["name", "role", "description"]',
     "'ServiceAccountFields.description' is required now"),
    ("proto/neuwerk/v1/state.proto", " = 2;", " = 99;", "(messages.txt)"),
    ("userspace/controller/diagnosis/metrics.cpp", 'counter("poller_restarts_total"', 'gauge("poller_restarts_total"',
     "'poller_restarts_total counter'"),
    ("bpf/abi/policy.h", "\t__u32 generation;", "\t__u64 generation;", "'policy_active ARRAY key 4 value 16'"),
    ("docs/reference/policy.md", "| `match.proto`", "| `match.protocol`", "'match.proto'"),
    ("docs/reference/api.md", "| POST | `/api/v1/policy/test`", "| PUT | `/api/v1/policy/test`", "'POST /api/v1/policy/test'"),
    ("docs/reference/cli.md", "| 5 | conflict", "| 12 | conflict", "'neuwerkctl 5 for 409'"),
    ("docs/reference/cli.md", "`NO_COLOR`", "`NO_COLOUR`", "'NO_COLOR'"),
    ("docs/reference/verdicts.md", "| `denied_by_rule` | 4 |", "| `denied_by_rule` | 40 |", "'denied_by_rule 4'"),
    ("docs/reference/config.md", "| `dataplane.ipv6`", "| `dataplane.v6`", "'dataplane.ipv6'"),
    ("docs/reference/config.md", "`dns.close.ech`", "`dns.close.hello`", "'dns.close.ech'"),
    ("userspace/features/dns/dns_config.cpp", '.cache_mib"', '.cache_size"', "'dns.cache_mib'"),
    ("userspace/controller/config/config_fabric.cpp", 'pollInterval"', 'poll"', "'clusters[].discovery.srvDNS.pollInterval'"),
    ("userspace/controller/config/config_fabric.cpp", 'bind_addr"', 'listen"', "'server.cluster.bind_addr'"),
    ("userspace/controller/config/config_distribution.cpp", '.max_offline"', '.offline"', "'cluster.data_plane.max_offline'"),
    ("docs/reference/config.md", "| `fabrics[].addresses.data` | none", "| `fabrics[].addresses.data` | required",
     "'fabrics[].addresses.data' is required now"),
    ("docs/cluster/fabric.md", "| `user.disabled`", "| `user.locked`", "'user.disabled' (topics.txt)"),
    ("docs/cluster/fabric.md", "$NEUWERK_SECRET_NAME", "$NEUWERK_KEY_NAME", "'NEUWERK_SECRET_NAME'"),
    ("docs/reference/api.md", "| GET | `/cluster/nodes`", "| GET | `/cluster/planes`", "'GET /cluster/nodes'"),
    ("docs/reference/metrics.md", "| `fabric_members`", "| `fabric_nodes`", "'fabric_members gauge'"),
    ("proto/neuwerk/v1/fabric.proto", "REST = 2", "REST = 3", "'fabric.Entries.Reason.REST 2'"),
    ("proto/neuwerk/v1/distribution.proto", "compiled_for = 7", "compiled_for = 17", "'Manifest.compiled_for 7 string'"),
    ("bpf/abi/block.h", "__be32 address_be;", "__be32 address_be[4];", "'nw_block_key.address_be at 4, 4 bytes'"),
]

# For each row of docs/reference/compatibility.md: the source that defines its format number, and the text before that number.
FORMATS = {
    "in a policy revision": ("userspace/features/policy_source/version.cpp", 'request_format = "url/'),
    "key `language`": ("userspace/policy/conversion.h", "language_version = "),
    "flow batches": ("userspace/dataplane/sharing/", "flow_batch_format = "), "`fallback`": ("userspace/cluster/distribution/confirm_timer.h", " format = "),
    "`pair-policy`": ("userspace/features/pair/policy_lead.cpp", 'format_prefix = "'),
    "`blocked-hosts`": ("userspace/features/blocklist/blocked_hosts.cpp", "neuwerk blocked hosts "),
    "`pair-priority-1`": ("userspace/features/pair/keepalived_config.cpp", "/pair-priority-"),
    "`keepalived.conf`": ("userspace/features/pair/keepalived_config.cpp", "file_format = "),
    "ipfix-flows": ("userspace/features/logs/records/flow_meter.cpp", "neuwerk ipfix flows "),
    "sock.position-1": ("userspace/controller/supervision/event_position.h", "position-"),
    "trust lists": ("userspace/cluster/distribution/trust_list", "neuwerk trust list "),
    "`key_changes`": ("userspace/cluster/distribution/key_changes", "neuwerk key change "),
    "former root keys": ("userspace/controller/modes/raft/root_keys", "neuwerk former root keys "),
    "`tls-flows/`": ("userspace/dataplane/inspector/", "slot_format = "),
    "`interception.key`": ("userspace/features/interception_ca/intermediates.h", "file_format = "),
    "secrets with hosts": ("userspace/store/records/secret_record", "injected_format = "),
    "`secrets`": ("userspace/features/injection/", '"neuwerk secrets '),
    "[report]": ("cli/denials/summary.cpp", '"version", std::uint64_t{'),
    "`sets.db`": ("userspace/controller/sets/named/list_cache.h", "cache_format = "), "`sets-1`": ("userspace/policy/sets/tables/set_file.h", '"sets-'),
    "list updates": ("userspace/cluster/distribution/list_updates", "neuwerk lists "),
    "`threat-findings.json`": ("userspace/features/threats/threats.h", "findings_format = "),
    "`history.db`": ("userspace/telemetry/history/", "history_format = "), "`changes.db`": ("userspace/features/changes/", "changes_format = "),
    "reports of members": ("userspace/features/member_reports/member_report.h", "int format = "),
    "blocks of a Raft cluster": ("userspace/features/blocklist/stored_blocks.cpp", "block_record_format = "),
    "`rule-hits`": ("userspace/telemetry/usage/rule_usage.cpp", "neuwerk rule-hits "),
    "store/state.db": ("userspace/store/state/", "schema_version = "), "store/raft.db": ("userspace/store/consensus/", "schema_version = "),
    "audit.db": ("userspace/telemetry/findings/", "schema_version = "), "pinned BPF maps": ("bpf/abi/", "#define NW_ABI_VERSION "),
    "config.yaml": ("userspace/controller/config/config", "' is not "), "[backups]": ("userspace/controller/recovery/backup", "backup_format = "),
    "bundles": ("userspace/cluster/distribution/", "bundle_format = "), "feature level": ("userspace/store/state/state.h", " command_version = "),
    "events.db": ("userspace/controller/modes/fabric/event_database", "int format = "), "`grants`": ("userspace/features/dns/proxy/journal", "int format = "), "frames": ("userspace/cluster/fabric/", '"neuwerk fabric '),
}


class Promises(unittest.TestCase):
    def test_every_released_name_is_still_offered(self) -> None:
        self.assertEqual(broken(PREVIOUS, TEXTS), [])

    def test_every_kind_of_name_is_missed(self) -> None:
        for path, old, new, promise in DOCTORED:
            with self.subTest(path=path, old=old):
                self.assertIn(old, TEXTS[path], "the example is gone: choose another")
                faults = broken(PREVIOUS, {**TEXTS, path: TEXTS[path].replace(old, new)})
                self.assertTrue(any(promise in fault for fault in faults) if promise else not faults, faults)
        seen = {kind for kind in OFFERED for *_, promise in DOCTORED if promise
                for name in lines(PREVIOUS / f"{kind}.txt") if promise in f"'{name}' ({kind}.txt)"}
        self.assertEqual(seen, set(OFFERED))

    def test_the_table_of_formats_says_what_the_program_writes(self) -> None:
        table = {cells[0]: cells[1] for cells in rows(TEXTS["docs/reference/compatibility.md"]) if cells[1].isdigit()}
        self.assertEqual(len(table), len(FORMATS))
        for stored, (place, before) in FORMATS.items():
            written = {number for path, text in TEXTS.items() if path.startswith(place)
                       for number in re.findall(rf"{re.escape(before)}(\d+)\b", text)}
            self.assertEqual([number for row, number in table.items() if stored in row], [*written], stored)

    def test_layouts_are_those_that_the_compiler_sees(self) -> None:
        headers = "\n".join(text for path, text in TEXTS.items() if path.startswith("bpf/abi/"))
        layouts = Layouts(headers)
        asserted = re.findall(r"static_assert\(sizeof\(struct (\w+)\) == (\d+),", headers)
        self.assertGreater(len(asserted), 5)
        for name, size in asserted:
            self.assertEqual(layouts.size(name)[0], int(size), name)


if __name__ == "__main__":
    unittest.main()
