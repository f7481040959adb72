"""Defines the kinds of action that the shards of the second tier consist of."""
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field

from . import first_tier
from .commands import BUILD
from .runner import Batch, Runner

Action = Callable[[Runner], None]
LAST_RELEASE = "a7187f3e"


def command(*words: str, packages: str = "offline") -> Action:
    def action(runner: Runner) -> None:
        runner.install(packages)
        runner.check(*words)
    return action


@dataclass(frozen=True)
class Soak:
    """An action that runs the tests with their long counts."""
    tests: Sequence[str]
    preset: str = "dev"
    targets: str = "all"
    packages: str = "offline"  # a further group of scripts/install-deps
    environment: Mapping[str, str] = field(default_factory=dict)

    def prepared(self, runner: Runner) -> Batch:
        """Installs and builds what the tests need."""
        first_tier.install(runner)
        if programs := runner.named(self.preset, self.tests):
            runner.install(self.packages)
            runner.build(self.preset, *self.targets.split())
        name = re.sub(r"\W", "-", " ".join(["soak", self.tests[0], *self.environment.values()]))
        return Batch(name, self.preset, programs, environment={"NW_SOAK": "1", **self.environment})

    def __call__(self, runner: Runner) -> None:
        runner.test(self.prepared(runner))


def in_parallel(background: Sequence[Soak], in_turn: Sequence[Soak]) -> Action:
    """Runs all of `background` at once, and the others one after the other beside them."""
    def action(runner: Runner) -> None:
        waiting, others = ([soak.prepared(runner) for soak in soaks] for soaks in (background, in_turn))
        with ExitStack() as running:
            for batch in waiting:
                running.enter_context(runner.testing(batch))
            for batch in others:
                runner.test(batch)
    return action


def images(*tests: str, part: str = "1/1", packages: Sequence[str] = ()) -> Action:
    """The tests boot the packages and images of a release in QEMU. They share the images, so they run in turn."""
    def action(runner: Runner) -> None:
        first_tier.install(runner)
        if programs := runner.named("release", tests):
            for group in ("image-test", *packages):
                runner.install(group)
            runner.build("release", "product", "manual")
            runner.test(Batch("images", "release", programs, jobs=1, environment={"NW_PART": part}))
    return action


def in_generic_mode(*tests: str) -> Action:
    def action(runner: Runner) -> None:
        first_tier.install(runner)
        if programs := runner.named("dev", tests):
            runner.build("dev", "live_programs")
            for batch in first_tier.batches(programs):
                runner.test(batch._replace(name=f"generic-{batch.name}", environment={"NW_PORT_MODE": "generic"}))
    return action


def doctest_halves(program: str, pattern: str) -> Action:
    """Runs the matching cases of a release program beside its others, with their long counts."""
    def action(runner: Runner) -> None:
        runner.install("offline")
        runner.build("release", program)
        words = ["env", "NW_SOAK=1", f"build/release/bin/{program}"]
        with runner.commands.started([*words, f"--test-case={pattern}"]) as matching:
            runner.check(*words, f"--test-case-exclude={pattern}")
            runner.report.check(f"{program} {pattern}", runner.commands.succeeds(matching))
    return action


def rolling_upgrade(runner: Runner) -> None:
    first_tier.install(runner)
    if programs := runner.named("dev", ["names_upgrade", "names_upgrade_meanings", "pair_upgrade", "ecmp_upgrade"]):
        runner.require(f"the build of release {LAST_RELEASE}", "scripts/build", LAST_RELEASE)
        runner.build("dev", "live_programs")
        previous = BUILD / "against" / LAST_RELEASE / "build/release/bin"
        runner.test(Batch("upgrade", "dev", programs, environment={"NW_PREVIOUS_BIN_DIR": str(previous)}))
