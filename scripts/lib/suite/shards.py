"""Lists the shards of the second tier. Each takes about ten minutes at most, so that CI can give it a turn."""
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from . import debian_13, first_tier, fuzzing, sanitizers
from .actions import Action, Computation, Soak, command, images, in_generic_mode, in_parallel, rolling_upgrade, simulation
from .commands import ROOT


class Stage(NamedTuple):
    name: str
    action: Action
    minutes: int  # on two cores, when ccache has the build
    paths: Sequence[str] = ()  # A change below one of these prefixes moves the shard forward in CI.
    is_idle: bool = False  # It mostly waits, so `full` runs it beside the other shards. Its action is a Soak.


CODE = ("bpf/", "userspace/", "cli/", "proto/", "cmake/")
RAFT = ("userspace/store/consensus/", "userspace/store/state/", "userspace/cluster/raft/", "userspace/cluster/pki/",
        "userspace/cluster/enrolment/", "userspace/controller/modes/raft/", "userspace/base/storage/")
FABRIC = ("userspace/cluster/fabric/", "userspace/controller/modes/fabric/", "userspace/features/sessions/", "userspace/features/blocklist/")
SIMULATORS = ["simulator_test", "cluster_simulator_test"]
SEEDED = [*SIMULATORS, "powerloss_test", "leaderless_simulator_test"]
PACKAGING = ("userspace/packaging/", "vm-images/", "scripts/package", "scripts/lib/packaging/", "cmake/install", "tests/images/")
PARSERS = ("tests/fuzz/", "bpf/path/", *(f"userspace/{module}/" for module in (
    "base", "policy", "dataplane/requests", "features/dns", "proxy/protocols", "store/identity", "cluster",
    "api/http", "api/handling", "controller/config")))
AWS_TESTS = sorted(program.stem.replace("test_", "aws_", 1) for program in ROOT.glob("tests/aws/test_*.py"))
RAFT_MUTANTS = sorted(script.stem for script in ROOT.glob("tests/simulator/mutants/*.sed") if not script.stem.startswith(("leaderless", "pair")))
# These run in native mode in the first tier. The tests of AF_XDP queues and of a dead poller apply only to that mode.
PACKET_TESTS = [
    *(f"e2e_{name}" for name in ("admission", "blocks", "both_forms", "closing", "explain", "first_burst", "flow_growth", "fragments",
                                 "gateway", "ipv6", "links", "nat", "path", "routes", "streams")),
    *(f"names_{name}" for name in ("bypass", "decisions", "hosts", "lifetime", "safe_defaults")), "sets_lists", "sets_policy",
    *(f"service_{name}" for name in ("admission", "any_resolver", "client_address", "external_address", "guards", "http", "interception",
                                     "lifecycle", "prefetch", "recovery", "safe_defaults", "tls_rules", "unrelated_rules")),
    "topology_second_router"]

TIDY = Stage("tidy", command("scripts/tidy"), 1)
TERRAFORM = Stage("terraform", command("scripts/lib/check_terraform.sh", packages="aws"), 1)
SYSTEM_PARTS = Stage("system-parts", debian_13.system_parts, 3)
# These leave a core idle or fill one, so shards run several of them at a time. Each is also a stage of its own.
PARTS = [
    Stage("soak-fabric-split", Soak(["fabric_state"], environment={"NW_CASES": "Caches.*"}), 11, FABRIC),
    Stage("soak-appliance", Soak(["e2e_links", "e2e_start"]), 6, ("userspace/controller/host/", "userspace/controller/supervision/")),
    Stage("soak-dns", Soak(["names_test", "names_lifetime", "hosts_property_test"]), 10, ("userspace/features/dns/", "userspace/policy/dns/")),
    Stage("soak-fabric-loss", Soak(["fabric_state"], environment={"NW_CASES": "Loss.*", "NW_LOSS_SECONDS": "180"}), 4, FABRIC),
    Stage("soak-logins", Soak(["fabric_shared_logins", "fabric_restrictions"]), 3, ("userspace/controller/modes/fabric/", "userspace/features/sessions/")),
    Stage("soak-releases", Soak([f"e2e_released_{name}" for name in ("data", "fabric", "fleet", "configs")]), 3,
          ("tests/compatibility/", "userspace/store/", "userspace/cluster/", "userspace/controller/")),
    Stage("soak-distribution", Soak(["e2e_distribution_outage", "e2e_distribution_scale"]), 4,
          ("userspace/cluster/distribution/", "userspace/controller/modes/distribution/", "userspace/features/fleet_reports/")),
    Stage("soak-fleet", simulation(["fleet_simulator_test"]), 6, ("userspace/cluster/distribution/",)),
    Stage("soak-cluster", Soak(["e2e_cluster_random_faults", "e2e_cluster_changes"], environment={"NW_ROUNDS": "20"}), 5, RAFT),
    Stage("soak-host", Soak(["transparency_host_changes", "transparency_host_changes_variants"]), 4,
          ("userspace/dataplane/routing/", "userspace/controller/host/", "userspace/features/host_conflicts/", "tests/transparency/")),
    Stage("soak-capture", Soak(["capture_packets", "capture_members", "capture_rules"]), 2,
          ("bpf/capture", "userspace/features/capture/", "cli/capture/", "tests/capture/")),
    Stage("soak-suggest", Soak(["suggest_routes"]), 1, ("userspace/features/suggest/", "userspace/telemetry/usage/")),
    Stage("soak-zone", Soak(["ecmp_availability"]), 9, ("userspace/features/dns/", "userspace/features/balancer/", "userspace/packaging/ecmp/", "tests/ecmp/")),
    Stage("soak-availability", Soak(["pair_availability"], environment={"NW_CASES": "*_at_both", "NW_OMITTED_CASES": "*_and_*"}), 7,
          ("userspace/features/pair/", "tests/pair/")),
    Stage("soak-memory", Soak(["service_memory"], "release", "product"), 11,
          ("tests/service/test_memory", "userspace/features/dns/", "userspace/dataplane/events/", "userspace/proxy/")),
    Stage("soak-gossip", simulation(*(["fabric_simulator_test", f"--{option}=members start*"] for option in ("test-case", "test-case-exclude"))),
          10, FABRIC[:1]),
    Stage("mutants-policy", Computation([["tests/properties/run-mutants"]]), 7, ("userspace/policy/", "tests/properties/")),
    Stage("mutants-nat", Computation([["tests/properties/run-mutants", "--nat"]]), 2, ("userspace/dataplane/flows/",)),
    Stage("mutants-raft", Computation([["tests/simulator/run-mutants", *RAFT_MUTANTS]]), 4, (*RAFT, "tests/simulator/")),
    Stage("mutants-pair", Computation([["tests/simulator/run-mutants", "pair"]]), 2, ("userspace/dataplane/sharing/", "tests/pair/")),
    Stage("mutants-leaderless", Computation([["tests/simulator/run-mutants", "leaderless"]]), 3, ("userspace/cluster/leaderless/", "tests/leaderless/")),
]


def parallel(name: str, minutes: int, background: Sequence[str], in_turn: Sequence[str]) -> Stage:
    """Makes one shard of PARTS."""
    parts = {part.name.removeprefix("soak-"): part for part in PARTS}
    actions = {key: part.action for key, part in parts.items() if isinstance(part.action, Soak | Computation)}
    paths = dict.fromkeys(path for key in (*background, *in_turn) for path in parts[key].paths)
    return Stage(name, in_parallel([actions[key] for key in background], [actions[key] for key in in_turn]), minutes, tuple(paths))


SHARDS = [
    Stage("variants-local", partial(first_tier.variants, in_qemu=False), 8, (*CODE, "tests/")),
    Stage("variants-qemu", partial(first_tier.variants, in_qemu=True), 2, (*CODE, "tests/qemu/", "tests/lab/")),
    Stage("asan-unit", sanitizers.asan_unit, 12, CODE),
    Stage("asan-live", sanitizers.asan_live, 3, CODE),
    Stage("tsan-unit", sanitizers.tsan_unit, 4, ("userspace/",)),
    Stage("tsan-proxy", sanitizers.tsan_proxy, 3, ("userspace/proxy/", "userspace/policy/inspection/")),
    Stage("tsan-poller", sanitizers.tsan_poller, 3, ("userspace/dataplane/",)),
    Stage("upgrade", rolling_upgrade, 5, CODE),
    parallel("parallel-1", 12, ["fabric-split", "appliance", "dns"], ["fabric-loss", "logins", "releases"]),
    parallel("parallel-2", 7, ["distribution", "cluster"], ["host", "capture", "suggest"]),
    parallel("parallel-3", 12, ["gossip"], ["zone"]),
    parallel("parallel-4", 11, ["fleet", "mutants-policy", "mutants-nat"], ["memory"]),
    parallel("parallel-5", 10, ["mutants-raft", "mutants-pair", "mutants-leaderless"], ["availability"]),
    Stage("fuzz", fuzzing.fuzz, 4, PARSERS),
    Stage("soak-kernel", Soak(["qemu_virtio", "qemu_inspection", "qemu_merged"]), 4, ("bpf/", "userspace/dataplane/", "tests/qemu/")),
    Stage("soak-kernel-proxy", Soak(["qemu_proxy"], packages="clients"), 10,
          ("bpf/steer", "bpf/hold_syn", "bpf/to_proxy", "userspace/proxy/steering/", "userspace/proxy/process/",
           "userspace/features/service_plane/", "tests/qemu/", "tests/service/", "tests/lab/service")),
    Stage("soak-site", Soak(["qemu_site", "qemu_wg_quick"], packages="tunnels"), 6,
          ("bpf/", "userspace/dataplane/", "userspace/controller/host/", "tests/qemu/")),
    Stage("soak-xdp", Soak(["short_path_test", "flows_test"]), 3, ("bpf/", "tests/xdp/", "userspace/dataplane/flows/")),
    Stage("soak-transparency", Soak(["transparency_masquerade", "transparency_masquerade_variants", "transparency_squid"]), 7,
          ("bpf/", "userspace/dataplane/", "userspace/proxy/", "tests/transparency/")),
    Stage("soak-fairness", Soak(["e2e_fairness"], environment={"NW_FLOOD_SECONDS": "20"}), 3, ("bpf/", "userspace/dataplane/")),
    Stage("soak-cards", Soak(["qemu_cards"], packages="image-test"), 8, ("bpf/", "userspace/dataplane/", "tests/qemu/")),
    Stage("generic", in_generic_mode(*PACKET_TESTS), 3, ("bpf/", "userspace/dataplane/")),
    Stage("soak-pair", Soak(["pair_simulator_test", "pair_connections", "pair_connections_variants"]), 4,
          ("userspace/dataplane/sharing/", "userspace/features/pair/", "tests/pair/")),
    Stage("soak-raft", Soak(SEEDED, "release", " ".join(SEEDED), environment={"NW_PART": "1/4"}), 10,
          (*RAFT, "userspace/cluster/leaderless/", "tests/simulator/", "tests/powerloss/")),
    # Its limit on CPU time is a promise about the release.
    Stage("soak-bodies", Soak(["e2e_hostile_bodies"], "release", "product"), 5,
          ("userspace/api/", "userspace/base/yaml/", "userspace/policy/node/")),
    Stage("soak-proxy", Soak(["service_http", "service_real_clients", "engine_bounds", "engine_http2"], packages="clients"), 10,
          ("userspace/proxy/", "tests/proxy/", "userspace/features/service_plane/", "tests/service/", "tests/lab/service")),
    Stage("soak-protocols", Soak(["service_protocols"], packages="clients"), 4,
          ("userspace/proxy/", "userspace/features/service_plane/", "tests/service/", "tests/lab/service")),
    Stage("soak-console", Soak(["console_pages", "console_cluster", "console_feeds", "console_scale"], "release", "product"), 9,
          ("console/", "tests/console/")),
    Stage("soak-console-forms", Soak(["console_forms", "console_form_edits", "console_clients"]), 6, ("console/", "tests/console/")),
    Stage("soak-clients", Soak(["names_real_clients", "service_data_plane"], packages="clients"), 5,
          ("userspace/features/dns/", "tests/names/", "userspace/features/interception_ca/")),
    Stage("soak-kubernetes", Soak(["sets_kubernetes"], "release", "product", "kubernetes"), 5,
          ("userspace/features/kubernetes/", "userspace/controller/sets/named/", "tests/sets/")),
    Stage("aws", Soak(AWS_TESTS, targets="product", packages="aws"), 7,
          ("terraform/", "tests/aws/", "userspace/controller/aws/", "userspace/features/pair/", "userspace/features/takeover/")),
    Stage("debian-13", debian_13.in_root("system-parts"), 3, debian_13.PATHS),
    Stage("run", Soak([f"sandbox_{name}" for name in ("advice", "ci", "company_proxy", "exits", "machine", "policies", "real_clients", "uplink")],
                      targets="product", packages="clients"), 2,
          ("cli/run", "cli/denials/", "cli/relay/", "cli/sandbox/", "tests/sandbox/", "userspace/proxy/", "userspace/telemetry/findings/")),
    Stage("images-packages", images("images_debian_packages", "images_packages"), 10, PACKAGING),
    Stage("images-portable", images("images_archive", "images_container"), 2, (*PACKAGING, "userspace/controller/supervision/")),
    Stage("images-appliance", images("images_single"), 10, PACKAGING),
    Stage("images-cluster", images("images_cluster"), 8, PACKAGING),
    Stage("images-formats", images("images_formats", "images_same_bytes"), 7, PACKAGING),
    *(Stage(f"images-platforms-{part}", images("images_platforms", part=f"{part}/2"), 10, (*PACKAGING, "userspace/dataplane/publish/"))
      for part in (1, 2)),
]
# No CI run has the time for a build for arm64, for Docker or two installations from user data in an emulator, or for the full
# length of the tests that a shard runs with fewer repetitions.
ENDURANCE = [
    Stage("arm64", images("images_arm64"), 30),
    Stage("docker", images("images_docker"), 20),
    Stage("images-aws", images("images_aws", packages=["aws"]), 30),
    Stage("images-aws-13", debian_13.in_root("images-aws"), 30),
    Stage("endurance-raft", Soak(SIMULATORS, "release", " ".join(SIMULATORS)), 20),
    Stage("endurance-kernel", Soak(["qemu_proxy_volume"], packages="clients"), 20),
    Stage("endurance-fairness", Soak(["e2e_fairness"]), 7),
    Stage("endurance-availability", Soak(["pair_availability"]), 33, is_idle=True),
    Stage("endurance-cluster", Soak(["e2e_cluster_random_faults"]), 35, is_idle=True),
    Stage("endurance-fabric", Soak(["fabric_state"], environment={"NW_CASES": "Loss.*"}), 62, is_idle=True),
]
