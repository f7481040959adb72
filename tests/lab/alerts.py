"""Evaluates the shipped alert rules with promtool, on the metrics of a running node."""
import json
import os
import re
import subprocess
import tempfile
from pathlib import Path

from lab.appliance import ROOT, Appliance, eventually, measured

RULES = ROOT / "monitoring/alerts.yaml"
PROMTOOL = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "neuwerk" / "promtool"
MINUTES, TIMEOUT_S = 20, 60

Scrape = dict[str, float]


def scrape(node: Appliance) -> Scrape:
    """Returns the series that the rules use, with the labels and the series `up` that Prometheus adds."""
    status, page = node.http("/metrics")
    used = set(re.findall(r"(\w+)\{", RULES.read_text()))
    samples = re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", f"{page}\nup {int(status == 200)}", re.MULTILINE)
    return {f'{name}{{job="neuwerk",instance="a",{labels}}}': float(value) for name, labels, value in samples if name in used}


def firing(now: Scrape, before: Scrape | None = None) -> list[dict[str, str]]:
    """Returns the labels of the alerts that fire if this state lasts. Each minute, a counter rises as it did since `before`."""
    def values(series: str) -> str:
        rises = before is not None and "_total{" in series
        return f"{now[series]:f}+{now[series] - before.get(series, 0) if rises else 0:f}x{MINUTES}"
    test = {"interval": "1m", "input_series": [{"series": series, "values": values(series)} for series in now],
            "promql_expr_test": [{"expr": 'ALERTS{alertstate="firing"}', "eval_time": f"{MINUTES}m", "exp_samples": []}]}
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump({"rule_files": [str(RULES)], "tests": [test]}, file)
        file.flush()
        done = subprocess.run([PROMTOOL, "test", "rules", file.name], capture_output=True, text=True, check=False)
    found = re.findall(r"\{(__name__=\"ALERTS\".*?)\}", (done.stdout + done.stderr).replace('\\"', '"'))
    assert found or not done.returncode, done.stdout + done.stderr
    return [dict(re.findall(r'(\w+)="(.*?)"', each)) for each in found]


def await_alert(node: Appliance, name: str, before: Scrape | None = None, **labels: str) -> None:
    """The alert must not fire for `before`, which is the control."""
    def fires(*scrapes: Scrape | None) -> bool:
        return any({"alertname": name, **labels}.items() <= each.items() for each in firing(*scrapes))
    if not os.access(PROMTOOL, os.X_OK) and os.environ.get("CI") != "true":
        measured(f"{name} is not checked: scripts/install-deps could not fetch promtool")
        return
    assert before is None or not fires(before), f"{name} fires without the fault"
    eventually(lambda: fires(scrape(node), before), f"{name} {labels} fires", TIMEOUT_S)
