"""wrk with api.lua as a function: what benchmarks of the API and of the cluster send, by one client."""
import json
import os
import subprocess
from pathlib import Path

SCRIPT = Path(__file__).parent / "api.lua"


def wrk(prefix, url, seconds, connections, may_fail=False, connect_s=0, **environment):
    """What api.lua printed, with per_s. `prefix`: words before the command; `environment`: NW_… in lower case.

    Requests that failed are an error unless they `may_fail`. With `connect_s`, all connections must open within that
    time, and the first request follows it.
    """
    words = [*prefix, "wrk", "-t", str(min(2, connections)), "-c", str(connections), "-d", f"{connect_s + seconds}s", "-s", SCRIPT, url]
    said = {**os.environ, "NW_CONNECT_S": str(connect_s), **{f"NW_{name.upper()}": str(value) for name, value in environment.items()}}
    done = subprocess.run(words, env=said, capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"wrk: {done.stderr or done.stdout}")
    result = json.loads(done.stdout.splitlines()[-1])
    if result["bad"] and not may_fail:
        raise RuntimeError(f"{url}: {result['bad']} of {result['requests']} requests failed")
    if connect_s and result["connected"] < connections:
        raise RuntimeError(f"{url}: only {result['connected']} of {connections} connections opened within {connect_s} s")
    return {**result, "per_s": result["requests"] / (result["us"] / 1e6)}


def goal(is_met):
    return "goal met" if is_met else "GOAL MISSED"
