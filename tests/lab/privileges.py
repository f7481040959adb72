"""Lists the processes of an appliance with their users, capabilities and sockets. It needs only a shell there."""
from collections.abc import Callable
from dataclasses import dataclass

NET_BIND_SERVICE, NET_ADMIN, NET_RAW = (1 << bit for bit in (10, 12, 13))
# The capabilities of each process that is not root. Only these may have a socket that reaches a network.
UNPRIVILEGED = {"neuwerkd": NET_BIND_SERVICE | NET_RAW, "neuwerk-expiry": NET_BIND_SERVICE | NET_RAW,
                "neuwerk-datapla": 0, "neuwerk-proxy": 0, "nw-marks": NET_RAW}
PRIVILEGED = {"neuwerk-helper", "nw-neighbours"}
# Prints one line for each process in the network namespace of the daemon. A local socket is a Unix or netlink one.
SCRIPT = r"""daemon=%s; network=$(readlink /proc/$daemon/ns/net)
for process in /proc/[0-9]*; do
    read -r name 2>/dev/null <$process/comm || continue
    case $name in neuwerkctl) continue ;; neuwerk* | nw-*) ;; *) continue ;; esac
    [ "$(readlink $process/ns/net)" = "$network" ] || continue
    echo "$name" "${process#/proc/}" \
        $(cat $process/task/*/status | awk '/^Uid/ { print $2; print $3; print $4; print $5 }' | sort -u | tr '\n' ,) \
        $(cat $process/task/*/status | awk '/^CapPrm/ { print $2 }' | sort -u | tr '\n' ,) \
        $({ awk '{ print "local", $7 }' $process/net/unix; awk '{ print "local", $10 }' $process/net/netlink; ls -l $process/fd; } |
          awk '$1 == "local" { known["socket:[" $2 "]"] } $NF ~ /^socket:/ && !($NF in known) { count++ } END { print count + 0 }')
done; true"""


@dataclass(frozen=True)
class Process:
    pid: int
    users: frozenset[int]
    capabilities: frozenset[int]  # the permitted sets of its threads
    network_sockets: int


def list_processes(run: Callable[[str], str], daemon: int | str) -> dict[str, Process]:
    """`run` returns the output of a shell script. `daemon` is the pid, or a shell expression for it."""
    lines = [line.split() for line in run(SCRIPT % daemon).splitlines()]
    return {name: Process(int(pid), frozenset(map(int, users.split(",")[:-1])),
                          frozenset(int(each, 16) for each in sets.split(",")[:-1]), int(sockets))
            for name, pid, users, sets, sockets in (line for line in lines if len(line) == 5)}


def faults_of(processes: dict[str, Process]) -> list[str]:
    faults = [f"{name} is missing" for name in ("neuwerkd", "neuwerk-helper", "neuwerk-datapla") if name not in processes]
    for name, process in processes.items():
        if name in PRIVILEGED:
            is_right = process.network_sockets == 0
        else:
            is_right = name in UNPRIVILEGED and 0 not in process.users and not any(each & ~UNPRIVILEGED[name] for each in process.capabilities)
        if not is_right or (name == "neuwerkd" and process.network_sockets == 0):
            faults.append(f"{name}: {process}")
    return faults


def check_processes(run: Callable[[str], str], daemon: int | str) -> dict[str, Process]:
    """The helper opens sockets for a moment to inspect a port, so a fault counts only if it lasts."""
    for _ in range(5):
        if not (faults := faults_of(processes := list_processes(run, daemon))):
            for name, process in processes.items():
                print(f"    {name}: users {sorted(process.users)}, capabilities {[hex(each) for each in process.capabilities]}, "
                      f"{process.network_sockets} network sockets")
            return processes
    raise AssertionError(faults)
