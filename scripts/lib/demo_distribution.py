"""Runs `scripts/demo distribution`: two data planes keep forwarding traffic while their control plane is down.

Called by scripts/demo with the binaries in NW_BIN_DIR and its directory in NW_TEST_DIRECTORY.
"""
import json
import os
import sys
import time

from demo_cluster import Demo
from lab.appliance import eventually
from lab.cluster import Pings
from lab.fleet import OTHER, WEB, Fleet, opening


def play(demo: Demo, fleet: Fleet) -> None:
    demo.scene("Node 1 is a control plane. Nodes 2 and 3 are data planes, each between its own client and internet.")
    control = fleet.control_plane().up()
    north, south = nodes = [fleet.data_plane(control, name=name, ports=True).up() for name in ("north", "south")]
    for node in nodes:
        node.await_status(connected=True)
    demo.expect("without a policy nothing passes", not any(node.passes(WEB, 0.3) for node in nodes))

    def push(name: str, port: int, *words: str) -> None:
        (fleet.directory / name).write_text(json.dumps(opening(port)))
        demo.show(control, "config", "push", "--yes", *words, name)
        demo.expect(f"port {port} passes through both, port {WEB + OTHER - port} through neither",
                    all(node.lets_only(port) for node in nodes))

    demo.scene("A policy is pushed. Each data plane checks its signature, enforces it and keeps it on disk.")
    push("web.json", WEB)

    demo.scene("The control plane gets kill -9.")
    control.daemon.kill()
    north.await_status(connected=False)
    demo.expect("both data planes go on as before", all(node.lets_only(WEB) for node in nodes))
    demo.expect("and say that they are ready", all(node.http("/ready")[0] == 200 for node in nodes))

    demo.scene("South reboots alone: its processes, programs and maps are gone.")
    south.reboot()
    begin = time.monotonic()
    south.launch()
    eventually(lambda: south.passes(WEB, 0.1), "a connection")
    print(f"    the first connection passes {time.monotonic() - begin:.2f} s after its start")
    demo.expect("it enforces the same policy, from its disk", south.lets_only(WEB))

    demo.scene("The control plane comes back.")
    control.up()
    for node in nodes:
        node.await_status(connected=True)
    demo.show(control, "nodes", "list")
    demo.expect("nothing is sent to data planes that have it", control.metric("dist_bundles_sent_total") == 0)

    demo.scene("The next policy goes to north first, and to south when north has carried traffic with it for two seconds.")
    pings = Pings(north)
    push("other.json", OTHER, "--canary", "north", "--soak", "2s")
    pings.end()


def main() -> int:
    demo, started = Demo(), time.monotonic()
    with Fleet("demo") as fleet:
        os.chdir(fleet.directory)
        play(demo, fleet)
        os.chdir("/")
    return demo.summary(time.monotonic() - started)


if __name__ == "__main__":
    sys.exit(main())
