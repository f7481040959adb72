"""Reads the PromQL queries of the alert rules and the dashboard in monitoring/."""
import json
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
MONITORING = ROOT / "monitoring"
SELECTOR = re.compile(r"(\w+)\{([^}]*)\}")
LABEL = re.compile(r'(\w+)(?:=|!=|=~|!~)"([^"]*)"')
GROUPING = re.compile(r"\b(?:by|without) \(([^)]*)\)")


def alerts() -> dict[str, str]:
    """The query of each alert, by its name."""
    text = (MONITORING / "alerts.yaml").read_text()
    found = dict(re.findall(r"- alert: (\w+)\s+expr: \|?(.*?)\n +(?:for|labels):", text, re.DOTALL))
    assert len(found) == text.count("expr:"), "each rule starts with `alert` and `expr`"
    return found


def dashboard_queries() -> list[str]:
    """The queries of panels and variables, as Prometheus receives them."""
    dashboard = json.loads((MONITORING / "dashboard.json").read_text())
    panels = [target["expr"].replace("$__rate_interval", "1m") for panel in dashboard["panels"] for target in panel["targets"]]
    return panels + [re.sub(r"label_values\((.*), \w+\)", r"\1", variable["query"])
                     for variable in dashboard["templating"]["list"] if variable["type"] == "query"]


def all_queries() -> list[str]:
    return [*alerts().values(), *dashboard_queries()]
