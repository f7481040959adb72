"""Records the state of a leaderless member with a policy conflict and a disabled account. NW_ARCHIVE names the result."""
import os
import time
from pathlib import Path

from lab.appliance import main
from lab.leaderless import KnotTest, allowing, await_equal, change, new_token
from lab.released_files import pack


class Record(KnotTest):
    def test_the_member_stops_with_a_conflict(self) -> None:
        a, b = self.knots(2)
        a.up().apply(allowing(1))
        a.stop()
        b.up().apply(allowing(2))
        new_token(b, "kept")
        change(b, "DELETE", new_token(b, "disabled")[1].partition("/tokens")[0])
        await_equal([a.up(), b])
        self.assertEqual(a.stop(), 0)
        (a.directory / "state/recorded-at").write_text(str(int(time.time())))
        pack(Path(os.environ["NW_ARCHIVE"]), *(a.directory / "state").iterdir())


if __name__ == "__main__":
    main()
