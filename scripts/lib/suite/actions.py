"""Defines the kinds of action that the shards of the second tier consist of."""
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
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

    def running(self, runner: Runner) -> AbstractContextManager[None]:
        return runner.testing(self.prepared(runner))

    def __call__(self, runner: Runner) -> None:
        runner.test(self.prepared(runner))


@dataclass(frozen=True)
class Computation:
    """An action of commands whose results do not depend on wall-clock time. They run at once, on CPU time that no other test uses."""
    commands: Sequence[Sequence[str]]
    release_targets: Sequence[str] = ()

    def running(self, runner: Runner) -> AbstractContextManager[None]:
        runner.install("offline")
        if self.release_targets:
            runner.build("release", *self.release_targets)
        return runner.checking_when_idle(self.commands)

    def __call__(self, runner: Runner) -> None:
        with self.running(runner):
            pass


def simulation(*runs: Sequence[str]) -> Computation:
    """Each run is a release program with its arguments, and gets its long counts."""
    return Computation([["env", "NW_SOAK=1", f"build/release/bin/{program}", *arguments] for program, *arguments in runs],
                       list(dict.fromkeys(run[0] for run in runs)))


Part = Soak | Computation


def in_parallel(background: Sequence[Part], in_turn: Sequence[Part]) -> Action:
    """Builds everything. Then runs all of `background` at once, and the others one after the other beside them."""
    def action(runner: Runner) -> None:
        waiting, others = ([part.running(runner) for part in parts] for parts in (background, in_turn))
        with ExitStack() as running:
            for each in waiting:
                running.enter_context(each)
            for each in others:
                with each:
                    pass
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


def rolling_upgrade(runner: Runner) -> None:
    first_tier.install(runner)
    if programs := runner.named("dev", ["names_upgrade", "names_upgrade_meanings", "pair_upgrade", "ecmp_upgrade"]):
        runner.require(f"the build of release {LAST_RELEASE}", "scripts/build", LAST_RELEASE)
        runner.build("dev", "live_programs")
        previous = BUILD / "against" / LAST_RELEASE / "build/release/bin"
        runner.test(Batch("upgrade", "dev", programs, environment={"NW_PREVIOUS_BIN_DIR": str(previous)}))
