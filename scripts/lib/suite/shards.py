"""Lists the shards of the second tier, and puts them in the order in which CI runs them."""
from collections.abc import Callable, Collection, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from . import first_tier, fuzzing, sanitizers
from .runner import Batch, Runner

Action = Callable[[Runner], None]


class Stage(NamedTuple):
    name: str
    action: Action
    minutes: int  # on two cores, when ccache has the build
    paths: Sequence[str] = ()  # A change below one of these prefixes moves the shard to the front in CI.
    is_idle: bool = False  # It mostly waits, so `full` runs it beside the other shards. Its action is a Soak.


def command(*words: str) -> Action:
    def action(runner: Runner) -> None:
        runner.install("offline")
        runner.check(*words)
    return action


@dataclass(frozen=True)
class Soak:
    """An action that runs the tests with their long counts."""
    tests: Sequence[str]
    preset: str = "dev"
    target: str = "all"
    packages: str = "offline"  # a further group of scripts/install-deps

    def running(self, runner: Runner) -> AbstractContextManager[None]:
        """Installs and builds what the tests need. They run in the background of a `with` block."""
        first_tier.install(runner)
        if programs := runner.named(self.preset, self.tests):
            runner.install(self.packages)
            runner.build(self.preset, self.target)
        return runner.testing(Batch(f"soak-{self.tests[0]}", self.preset, programs, environment={"NW_SOAK": "1"}))

    def __call__(self, runner: Runner) -> None:
        with self.running(runner):
            pass


def images(*tests: str) -> Action:
    """The tests boot the packages and images of a release in QEMU. They share the images, so they run in turn."""
    def action(runner: Runner) -> None:
        first_tier.install(runner)
        if programs := runner.named("release", tests):
            runner.install("image-test")
            runner.build("release", "product")
            runner.test(Batch("images", "release", programs, jobs=1))
    return action


def in_generic_mode(*tests: str) -> Action:
    def action(runner: Runner) -> None:
        first_tier.install(runner)
        if programs := runner.named("dev", tests):
            runner.build("dev", "live_programs")
            runner.test(Batch("generic", "dev", programs, environment={"NW_PORT_MODE": "generic"}))
    return action


CODE = ("bpf/", "userspace/", "cli/", "proto/", "cmake/")
RAFT = ("userspace/store/consensus/", "userspace/store/state/", "userspace/cluster/raft/", "userspace/cluster/pki/",
        "userspace/cluster/enrolment/", "userspace/controller/modes/raft/", "userspace/base/storage/")
PACKAGING = ("userspace/packaging/", "vm-images/", "scripts/package", "cmake/install", "tests/images/")
PARSERS = ("tests/fuzz/", "bpf/path/", *(f"userspace/{module}/" for module in (
    "base", "policy", "features/dns", "proxy/protocols", "store/identity", "cluster",
    "api/http", "api/handling", "controller/config")))

TIDY = Stage("tidy", command("scripts/tidy"), 1)
SHARDS = [
    Stage("asan-unit", sanitizers.asan_unit, 9, CODE),
    Stage("asan-live", sanitizers.asan_live, 3, CODE),
    Stage("tsan", sanitizers.tsan, 3, ("userspace/",)),
    Stage("fuzz", fuzzing.fuzz, 4, PARSERS),
    Stage("soak-kernel", Soak(["qemu_virtio", "qemu_inspection"]), 8, ("bpf/", "userspace/dataplane/", "tests/qemu/")),
    Stage("soak-kernel-proxy", Soak(["qemu_proxy"], packages="clients"), 12,
          ("bpf/steer", "bpf/to_proxy", "userspace/features/service_plane/", "tests/qemu/", "tests/service/")),
    Stage("soak-xdp", Soak(["short_path_test", "flows_test"]), 3, ("bpf/", "tests/xdp/", "userspace/dataplane/flows/")),
    Stage("soak-fairness", Soak(["e2e_fairness"]), 7, ("bpf/", "userspace/dataplane/")),
    Stage("soak-capture", Soak(["capture_packets", "capture_members", "capture_rules"]), 2,
          ("bpf/capture", "userspace/features/capture/", "cli/capture/", "tests/capture/")),
    Stage("soak-cards", Soak(["qemu_cards"], packages="image-test"), 8, ("bpf/", "userspace/dataplane/", "tests/qemu/")),
    Stage("generic", in_generic_mode("e2e_both_forms", "e2e_closing", "e2e_fragments", "e2e_ipv6", "e2e_path", "e2e_links",
                                     "service_interception", "service_tls_rules"), 4,
          ("bpf/", "userspace/dataplane/")),
    Stage("mutants-policy", command("tests/properties/run-mutants"), 6, ("userspace/policy/", "tests/properties/")),
    Stage("mutants-nat", command("tests/properties/run-mutants", "--nat"), 6, ("userspace/dataplane/flows/",)),
    Stage("mutants-raft", command("tests/simulator/run-mutants"), 15, (*RAFT, "tests/simulator/")),
    Stage("soak-raft", Soak(["simulator_test", "cluster_simulator_test", "powerloss_test"]), 20,
          (*RAFT, "tests/simulator/", "tests/powerloss/")),
    Stage("soak-cluster", Soak(["e2e_cluster_nights", "e2e_cluster_changes"]), 30, RAFT, is_idle=True),
    Stage("soak-appliance", Soak(["e2e_links", "e2e_start"]), 10, ("userspace/controller/host/", "userspace/controller/supervision/")),
    # Its limit on CPU time is a promise about the release.
    Stage("soak-bodies", Soak(["e2e_hostile_bodies"], "release", "product"), 5,
          ("userspace/api/", "userspace/base/yaml/", "userspace/policy/node/")),
    Stage("soak-dns", Soak(["names_test", "names_lifetime", "hosts_property_test"]), 10, ("userspace/features/dns/",)),
    Stage("soak-proxy", Soak(["service_http", "service_real_clients", "engine_bounds", "engine_http2"], packages="clients"), 10,
          ("userspace/proxy/", "tests/proxy/", "userspace/features/service_plane/", "tests/service/")),
    Stage("soak-protocols", Soak(["service_protocols"], packages="clients"), 4,
          ("userspace/proxy/", "userspace/features/service_plane/", "tests/service/")),
    Stage("soak-console", Soak(["console_pages", "console_cluster", "console_feeds", "console_scale"], "release", "product"), 9,
          ("console/", "tests/console/")),
    Stage("soak-clients", Soak(["names_real_clients", "service_data_plane"], packages="clients"), 5,
          ("userspace/features/dns/", "tests/names/", "userspace/features/interception_ca/")),
    Stage("soak-distribution", Soak(["fleet_simulator_test", "e2e_distribution_outage", "e2e_distribution_scale"]), 5,
          ("userspace/cluster/distribution/",)),
    Stage("soak-kubernetes", Soak(["sets_kubernetes"], "release", "product", "kubernetes"), 8,
          ("userspace/features/kubernetes/", "userspace/controller/sets/named/", "tests/sets/")),
    Stage("soak-suggest", Soak(["suggest_routes"]), 3, ("userspace/features/suggest/", "userspace/telemetry/usage/")),
    Stage("soak-leaderless", Soak(["leaderless_simulator_test"]), 3, ("userspace/cluster/leaderless/",)),
    Stage("soak-gossip", Soak(["fabric_simulator_test"]), 20, ("userspace/cluster/fabric/",)),
    Stage("soak-logins", Soak(["fabric_shared_logins", "fabric_restrictions"]), 5, ("userspace/controller/modes/fabric/", "userspace/features/sessions/")),
    Stage("soak-kernel-volume", Soak(["qemu_proxy_volume"], packages="clients"), 15),
    Stage("soak-fabric", Soak(["fabric_state"]), 75, ("userspace/cluster/fabric/", "userspace/features/sessions/", "userspace/features/blocklist/"), is_idle=True),
    Stage("images-packages", images("images_debian_packages", "images_packages"), 10, PACKAGING),
    Stage("images-appliance", images("images_single", "images_same_bytes", "images_cluster"), 20, PACKAGING),
    Stage("images-platforms", images("images_formats", "images_platforms"), 20, (*PACKAGING, "userspace/dataplane/publish/")),
]


def in_rotation(shards: Sequence[Stage], changed: Collection[Path], turn: int) -> list[Stage]:
    """The shards whose paths changed come first, in their order. The others start at another one in every turn."""
    touched = [shard for shard in shards if any(str(path).startswith(tuple(shard.paths)) for path in changed)]
    others = [shard for shard in shards if shard not in touched]
    first = turn % len(others) if others else 0
    return touched + others[first:] + others[:first]
