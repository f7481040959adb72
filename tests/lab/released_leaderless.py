"""Records a leaderless member with a policy conflict, an active account and a disabled one.

`write` leaves leaderless.tar.xz (the state directory) and leaderless.json (the tokens, and what its API answered).
"""
import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

from lab.fabric_daemons import Daemon
from lab.fabric_members import Lan, address_of
from lab.leaderless import PORT, allowing, await_equal, change, knot_section, new_token, read, records_of
from lab.released_files import Json, pack, state_of, write_json


@contextlib.contextmanager
def two_members() -> Iterator[list[Daemon]]:
    """Yields two members without data ports. They are not started yet."""
    addresses = [f"{address_of(index)}:{PORT}" for index in range(2)]
    with Lan("released", 2) as lan:
        yield [Daemon(lan, index, server=knot_section(f"n{index}", own, addresses)) for index, own in enumerate(addresses)]


def start_with_a_conflict(first: Daemon, second: Daemon) -> None:
    first.up().apply(allowing(1))
    first.stop()
    second.up().apply(allowing(2))
    await_equal([first.up(), second])


def shared_records(node: Daemon) -> Json:
    return {"conflicts": records_of(node)["conflicts"],
            **{path: read(node, path) for path in ("/policy", "/policy/history", "/service-accounts")}}


def write(folder: Path) -> None:
    with two_members() as (first, second):
        start_with_a_conflict(first, second)
        (good, _), (disabled, path) = new_token(second, "kept"), new_token(second, "disabled")
        change(second, "DELETE", path.partition("/tokens")[0])
        await_equal([first, second])
        write_json(folder / "leaderless.json", {"time_s": int(time.time()), "tokens": [good, disabled], "answers": shared_records(first)})
        assert first.stop() == 0
        pack(folder / "leaderless.tar.xz", *state_of(first).iterdir())
